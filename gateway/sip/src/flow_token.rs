//! Encodes and verifies flow tokens (RFC 5626 section 5.2). A flow token is placed in a Path,
//! Record-Route or Via header and tells the gateway which connection or NAT address leads to a
//! phone.
//!
//! Only the gateway that issued a token accepts it, and a token for a connection becomes invalid
//! when that gateway restarts. Requests with a valid token need no other authorization, because
//! tokens cannot be guessed and each leads to only one phone.

use std::net::{IpAddr, SocketAddr};

use crate::leg_tag::ClusterSecretKeys;
use crate::public_types::{Transport, TransportFlow};
use crate::uri::Uri;

/// Prefix of every flow token.
const PREFIX: &str = "cbf.";

/// Encodes and verifies the flow tokens (RFC 5626) of one run of a gateway process.
#[derive(Clone)]
pub(crate) struct FlowTokenCodec {
    pub(crate) keys: ClusterSecretKeys,
    /// `host:port` of the gateway.
    pub(crate) host_port: String,
    pub(crate) incarnation: u64,
}

impl FlowTokenCodec {
    /// Encodes a flow as a token.
    pub(crate) fn encode(&self, flow: TransportFlow) -> String {
        let TransportFlow { transport, remote, connection } = flow;
        let ip = match remote.ip() {
            IpAddr::V4(ip) => format!("{:08x}", u32::from(ip)),
            IpAddr::V6(ip) => format!("{:032x}", u128::from(ip)),
        };
        let head = format!("{:x}.{connection:x}.{ip}.{:x}", transport as u8, remote.port());
        let mac = self.mac(&head, transport);
        format!("{PREFIX}{head}.{mac:016x}")
    }

    /// Decodes a flow token. Returns `None` if it is forged, belongs to another gateway, or names a
    /// connection from before a restart.
    pub(crate) fn decode(&self, token: &[u8]) -> Option<TransportFlow> {
        let text = std::str::from_utf8(token).ok()?.strip_prefix(PREFIX)?;
        let (head, mac) = text.rsplit_once('.')?;
        let mut parts = head.split('.');
        let transport = transport(parts.next()?.as_bytes())?;
        if mac.len() != 16 || u64::from_str_radix(mac, 16).ok()? ^ self.mac(head, transport) != 0 {
            return None;
        }
        let connection = u64::from_str_radix(parts.next()?, 16).ok()?;
        let ip = parts.next()?;
        let ip = match ip.len() {
            8 => IpAddr::from(u32::from_str_radix(ip, 16).ok()?.to_be_bytes()),
            _ => IpAddr::from(u128::from_str_radix(ip, 16).ok()?.to_be_bytes()),
        };
        let port = u16::from_str_radix(parts.next()?, 16).ok()?;
        Some(TransportFlow { transport, remote: SocketAddr::new(ip, port), connection })
    }

    /// Returns a Route, Path or Record-Route value that makes this gateway forward requests over
    /// `flow`.
    pub(crate) fn route(&self, flow: TransportFlow, params: &str) -> String {
        format!("<sip:{}@{}{params};lr>", self.encode(flow), self.host_port)
    }

    fn mac(&self, head: &str, transport: Transport) -> u64 {
        let token_scope = if transport.is_reliable() { self.incarnation } else { 0 };
        self.keys.keyed_hash(
            b'F',
            &[self.host_port.as_bytes(), &token_scope.to_le_bytes(), head.as_bytes()],
        )
    }
}

/// Returns whether a user part has the prefix of a flow token.
pub(crate) fn is_flow_token(user: &[u8]) -> bool {
    user.starts_with(PREFIX.as_bytes())
}

/// Returns whether a Route value has the flow token of a phone that is connected over TLS or secure
/// WebSocket, at any gateway. The token is not verified, which only its issuer can do.
pub(crate) fn leads_to_secure_flow(route: &[u8]) -> bool {
    let Some(uri) = Uri::from_header_value(route) else { return false };
    let number = uri.user.strip_prefix(PREFIX.as_bytes()).and_then(|head| head.first());
    number.and_then(|number| transport(&[*number])).is_some_and(Transport::is_secure)
}

/// Reads the first part of a flow token.
fn transport(number: &[u8]) -> Option<Transport> {
    match number {
        b"0" => Some(Transport::Udp),
        b"1" => Some(Transport::Tcp),
        b"2" => Some(Transport::Tls),
        b"3" => Some(Transport::Ws),
        b"4" => Some(Transport::Wss),
        _ => None,
    }
}

/// Extracts the flow token from a Route header value, without verifying it. Returns `None` unless
/// the URI points to one of `local_addresses` (`host:port`). A URI with a different port belongs to
/// another gateway on the same host.
pub(crate) fn from_route<'a>(value: &'a [u8], local_addresses: [&str; 2]) -> Option<&'a [u8]> {
    let start = value.iter().position(|&b| b == b'<').map_or(0, |at| at + 1);
    let uri = value[start..].split(|&b| b == b'>').next()?;
    let rest = uri.strip_prefix(b"sip:").or_else(|| uri.strip_prefix(b"sips:"))?;
    let at = rest.iter().position(|&b| b == b'@')?;
    let (token, host_part) = (&rest[..at], &rest[at + 1..]);
    let host_part = host_part.split(|b| matches!(b, b';' | b'?')).next()?;
    let is_local = local_addresses.iter().any(|own| {
        let host = own.rsplit_once(':').map_or(*own, |(host, _)| host);
        host_part == own.as_bytes() || host_part == host.as_bytes()
    });
    (is_local && is_flow_token(token)).then_some(token)
}

/// Decodes a phone's UDP address from the flow token in a Path header, whichever gateway issued the
/// token. This allows the phone to be contacted directly when the issuing gateway is down.
pub(crate) fn udp_flow_from_path(keys: &ClusterSecretKeys, route: &[u8]) -> Option<TransportFlow> {
    let host_part = |value: &[u8]| {
        let at = value.iter().position(|&b| b == b'@')? + 1;
        let end = value[at..].iter().position(|b| matches!(b, b';' | b'?' | b'>'))?;
        std::str::from_utf8(&value[at..at + end]).ok().map(str::to_owned)
    };
    let host_port = host_part(route)?;
    let token = from_route(route, [&host_port, ""])?;
    let token_scope = FlowTokenCodec { keys: *keys, host_port: host_port.clone(), incarnation: 0 };
    token_scope.decode(token).filter(|flow| !flow.transport.is_reliable())
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    fn codec(incarnation: u64) -> FlowTokenCodec {
        FlowTokenCodec {
            keys: ClusterSecretKeys::new(&[7; 32]),
            host_port: "192.0.2.1:5060".to_owned(),
            incarnation,
        }
    }

    fn flows() -> [TransportFlow; 3] {
        let flow = |transport, remote: &str, connection| TransportFlow {
            transport,
            remote: remote.parse().unwrap(),
            connection,
        };
        [
            flow(Transport::Tcp, "198.51.100.20:41000", 3),
            flow(Transport::Wss, "[2001:db8::7]:443", u64::MAX),
            flow(Transport::Udp, "0.0.0.0:0", 0),
        ]
    }

    #[test]
    fn token_is_valid_for_one_gateway_incarnation() {
        for flow in flows() {
            let token = codec(1).encode(flow);
            assert_eq!(codec(1).decode(token.as_bytes()), Some(flow), "{token}");
            assert_eq!(codec(2).decode(token.as_bytes()).is_none(), flow.transport.is_reliable());
            assert_eq!(
                FlowTokenCodec { host_port: "192.0.2.2:5060".to_owned(), ..codec(1) }
                    .decode(token.as_bytes()),
                None
            );
            assert_eq!(
                FlowTokenCodec { keys: ClusterSecretKeys::new(&[8; 32]), ..codec(1) }
                    .decode(token.as_bytes()),
                None
            );
            let route = codec(1).route(flow, ";transport=tcp");
            let of = |host_part| from_route(route.as_bytes(), ["192.0.2.9:5060", host_part]);
            assert_eq!(of("192.0.2.1:5060"), Some(token.as_bytes()), "{route}");
            assert_eq!([of("192.0.2.1:5061"), of("192.0.2.2:5060"), of("192.0.2:5060")], [None; 3]);
            let short = route.replace(":5060", "");
            assert_eq!(
                from_route(short.as_bytes(), ["192.0.2.1:5060", ""]),
                Some(token.as_bytes()),
                "{short}"
            );
        }
    }

    #[test]
    fn forged_token_is_rejected() {
        let token = codec(1).encode(flows()[0]).into_bytes();
        for at in 0..token.len() {
            let mut forged = token.clone();
            forged[at] = if forged[at] == b'1' { b'2' } else { b'1' };
            assert_eq!(codec(1).decode(&forged), None, "a token altered at byte {at} is rejected");
        }
        for malformed in ["", "cbf.", "cbf.1.2.3.4.0123456789abcdef", "cbf.9.1.c0000201.1.0"] {
            assert_eq!(codec(1).decode(malformed.as_bytes()), None);
        }
    }
}
