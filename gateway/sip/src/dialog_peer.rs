//! Finds the addresses at which a dialog's remote party accepts a new TCP or TLS connection, after
//! its own connection was lost or stayed with another gateway (ADR 0153).

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use crate::flow_token;
use crate::public_types::{Transport, TransportFlow};
use crate::uri::{Uri, UriScheme, is_behind_nat};

/// What a dialog over TCP or TLS knows about the way to its remote party.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DialogPeer {
    /// The name of the trunk that carries the call, if one does.
    pub trunk: Option<Arc<str>>,
    /// The next hop's host name in lower case, or its IP address.
    pub host: String,
    /// The next hop's port, or 0 if its URI has none.
    pub port: u16,
    /// The transport to the next hop.
    pub transport: Transport,
    /// The connection that carried the dialog. If the remote party opened it, nothing may be
    /// listening on its port.
    pub origin: TransportFlow,
    /// True if the next hop is a proxy from the route set.
    has_route: bool,
}

/// The progress of a search for a working connection to a [`DialogPeer`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PeerSearch {
    pub(crate) peer: DialogPeer,
    /// The addresses of the next hop's host name, in the order of RFC 3263.
    pub(crate) resolved: Vec<SocketAddr>,
    /// The servers to which the trunk sends its outbound calls.
    pub(crate) trunk_hosts: Vec<TransportFlow>,
    failed: Vec<TransportFlow>,
}

impl DialogPeer {
    /// Returns `None` unless `origin` uses TCP or TLS and a server can connect to the next hop.
    pub(crate) fn new(
        hop: Uri,
        has_route: bool,
        origin: TransportFlow,
        trunk: Option<Arc<str>>,
    ) -> Option<Self> {
        if !matches!(origin.transport, Transport::Tcp | Transport::Tls)
            || flow_token::is_flow_token(&hop.user)
        {
            return None;
        }

        let transport = match hop.transport {
            // RFC 7118 5: a server cannot open a WebSocket connection to a client.
            Some(Transport::Ws | Transport::Wss) => return None,
            _ if hop.scheme == UriScheme::Sips => Transport::Tls,
            Some(transport) => transport,
            // RFC 3263 4.1 chooses UDP for an address or a port, and leaves a bare name to NAPTR
            // records. A party that omits the transport from its own Contact has only forgotten it.
            None if has_route && (hop.ip.is_some() || hop.port.is_some()) => Transport::Udp,
            None => origin.transport,
        };
        Some(Self {
            trunk,
            host: hop.host?.to_ascii_lowercase(),
            port: hop.port.unwrap_or(0),
            transport,
            origin: TransportFlow { connection: 0, ..origin },
            has_route,
        })
    }

    /// Returns whether the next hop is a host name, which needs a DNS lookup.
    #[must_use]
    pub fn is_named(&self) -> bool {
        self.ip().is_none()
    }

    /// Returns the addresses to try, best first. `resolved` has those of the next hop's host name.
    #[must_use]
    pub fn flows(
        &self,
        resolved: &[SocketAddr],
        trunk_hosts: &[TransportFlow],
    ) -> Vec<TransportFlow> {
        let origin_ip = self.origin.remote.ip();
        let flow = |remote| TransportFlow { transport: self.transport, remote, connection: 0 };
        let at_port = |ip| flow(SocketAddr::new(ip, self.port_or_default()));

        // A trunk's own server that has carried the dialog so far is known to listen and to know it.
        let mut flows = Vec::new();
        flows.extend(trunk_hosts.iter().filter(|host| **host == self.origin));

        // Of several servers with one name, only the one that sent the call may know its dialog.
        let (same, others): (Vec<_>, Vec<_>) = resolved.iter().partition(|it| it.ip() == origin_ip);
        flows.extend(same.into_iter().chain(others).map(flow));
        flows.extend(self.ip().filter(|ip| !is_behind_nat(*ip, origin_ip)).map(at_port));

        // Unlike a phone behind NAT, a server can be expected to listen where it sends from. That
        // also works while DNS is down.
        if self.trunk.is_some() || self.has_route {
            flows.push(at_port(origin_ip));
            let is_usable = |ip: &IpAddr| !ip.is_unspecified() && !ip.is_multicast();
            flows.extend(self.ip().filter(is_usable).map(at_port));

            // The fallbacks must not send the SRTP keys of an encrypted dialog in plain text.
            let is_safe = |host: &&TransportFlow| {
                host.transport.is_secure() || !self.origin.transport.is_secure()
            };
            flows.extend(trunk_hosts.iter().filter(is_safe));
            flows.push(self.origin);
        }

        let mut distinct = Vec::with_capacity(flows.len());
        for flow in flows {
            if !distinct.contains(&flow) {
                distinct.push(flow);
            }
        }
        distinct
    }

    /// Returns the host for which the TLS certificate at `address` may be issued, besides the names
    /// of the trunk (RFC 5922 7.2).
    #[must_use]
    pub fn certificate_host(&self, address: SocketAddr) -> String {
        if self.is_named() { self.host.clone() } else { address.ip().to_string() }
    }

    fn ip(&self) -> Option<IpAddr> {
        self.host.parse().ok()
    }

    const fn port_or_default(&self) -> u16 {
        match (self.port, self.transport) {
            (0, Transport::Tls) => 5061,
            (0, _) => 5060,
            (port, _) => port,
        }
    }
}

impl PeerSearch {
    pub(crate) const fn new(peer: DialogPeer) -> Self {
        Self { peer, resolved: Vec::new(), trunk_hosts: Vec::new(), failed: Vec::new() }
    }

    /// Returns the best address that has not failed.
    pub(crate) fn best(&self) -> Option<TransportFlow> {
        let flows = self.peer.flows(&self.resolved, &self.trunk_hosts);
        flows.into_iter().find(|flow| !self.failed.contains(flow))
    }

    /// Records that a request on `flow` was not delivered, and returns whether an address is left.
    /// If none is, the search starts again from the best one.
    pub(crate) fn record_failure(&mut self, flow: TransportFlow) -> bool {
        // The loss of an established connection says nothing about a new one to the same address.
        if flow.connection == 0 && !self.failed.contains(&flow) {
            self.failed.push(flow);
        }
        let has_untried = self.best().is_some();
        if !has_untried {
            self.failed.clear();
        }
        has_untried
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Lists the addresses for a dialog that came over TLS from 198.51.100.7, port 40000.
    fn flows(hop: &str, is_trunk: bool, resolved: &[&str], hosts: &[(Transport, &str)]) -> String {
        let flow = |transport, address: &str| TransportFlow {
            transport,
            remote: address.parse().expect("the address is valid"),
            connection: 0,
        };
        let uri = Uri::parse(hop.as_bytes()).expect("the URI is valid");
        let origin = flow(Transport::Tls, "198.51.100.7:40000");
        let trunk = is_trunk.then(|| "carrier".into());
        let Some(peer) = DialogPeer::new(uri, hop.ends_with(";lr"), origin, trunk) else {
            return "none".into();
        };

        let resolved: Vec<_> =
            resolved.iter().map(|it| it.parse().expect("the address is valid")).collect();
        let hosts: Vec<_> = hosts.iter().map(|(transport, it)| flow(*transport, it)).collect();
        let text = |it: TransportFlow| format!("{} {}", it.transport.via_name(), it.remote);
        peer.flows(&resolved, &hosts).into_iter().map(text).collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn named_hop_prefers_the_server_that_sent_the_call_and_survives_a_dns_outage() {
        let hop = "sip:sbc.example;transport=tls;lr";
        assert_eq!(
            flows(hop, true, &["198.51.100.6:5071", "198.51.100.7:5071"], &[]),
            "TLS 198.51.100.7:5071, TLS 198.51.100.6:5071, TLS 198.51.100.7:5061, TLS 198.51.100.7:40000"
        );
        assert_eq!(flows(hop, true, &[], &[]), "TLS 198.51.100.7:5061, TLS 198.51.100.7:40000");
    }

    #[test]
    fn private_contact_is_tried_for_a_trunk_but_not_for_a_phone() {
        let hop = "sip:caller@10.0.0.9:5081;transport=tls";
        assert_eq!(
            flows(hop, true, &[], &[]),
            "TLS 198.51.100.7:5081, TLS 10.0.0.9:5081, TLS 198.51.100.7:40000"
        );
        assert_eq!(flows(hop, false, &[], &[]), "");
        assert_eq!(flows("sip:anna@x.invalid;transport=ws", false, &[], &[]), "none");
    }

    #[test]
    fn encrypted_dialog_falls_back_only_to_encrypted_trunk_hosts() {
        let hosts = [(Transport::Udp, "203.0.113.1:5060"), (Transport::Tls, "203.0.113.2:5061")];
        for hop in
            ["sips:198.51.100.7;lr", "sips:198.51.100.7;transport=tcp;lr", "sip:sbc.example;lr"]
        {
            assert_eq!(
                flows(hop, true, &[], &hosts),
                "TLS 198.51.100.7:5061, TLS 203.0.113.2:5061, TLS 198.51.100.7:40000",
                "{hop}"
            );
        }
    }

    #[test]
    fn outbound_call_returns_to_the_trunk_host_that_carried_it() {
        let hosts = [(Transport::Tls, "198.51.100.7:40000")];
        let flows = flows("sip:203.0.113.5;transport=tls;lr", true, &[], &hosts);
        assert!(flows.starts_with("TLS 198.51.100.7:40000, TLS 203.0.113.5:5061"), "{flows}");
    }
}
