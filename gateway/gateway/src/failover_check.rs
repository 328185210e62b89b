//! Tests for `cordctl doctor` whether a trunk's calls could fail over, by opening a new connection to
//! where one of its recent calls came from. It sends no SIP message.

use std::{sync::Arc, time::Duration};

use futures::future::join_all;
use health::{
    DependencyKind,
    checks::{Check, within},
};
use proto::v1::CheckResult;
use sip::{DialogPeer, Transport, TransportFlow};

use crate::{
    dns::{DnsResolver, SipHost},
    egress_policy::{ClusterOwnAddresses, EgressPolicy},
    readiness::GatewayStatus,
    startup_config::GatewayLimits,
    tcp_transport::outbound_connection::{connect_tcp, connect_tls},
    trunks::lock_trunks,
};

const CHECK: Check = Check::Dependency(DependencyKind::Trunk);
const REMEDY: &str = "Let the carrier accept connections from every gateway. For TLS, set the trunk's \
                      `domain` to a name in the carrier's certificate. See docs/guides/telephony/trunks.md#calls-that-fail-over.";

/// What the check needs to connect as a call would.
pub(crate) struct FailoverCheck {
    pub(crate) resolver: Option<DnsResolver>,
    pub(crate) own_addresses: Arc<ClusterOwnAddresses>,
    pub(crate) limits: GatewayLimits,
}

impl FailoverCheck {
    /// Returns a result for each trunk that has sent this gateway a call over TCP or TLS.
    pub(crate) async fn run(&self, status: &GatewayStatus, limit: Duration) -> Vec<CheckResult> {
        let peers = lock_trunks(&status.trunks).recent_peers();
        let checks = peers.into_iter().map(|(trunk, peer)| async move {
            let result = match within(limit, self.reach(status, &trunk, &peer)).await {
                Ok(flow) => {
                    CHECK.ok(format_args!("calls can fail over through {}", describe(flow)))
                }
                Err(error) => {
                    CHECK.warning(format_args!("calls could not fail over: {error}"), REMEDY)
                }
            };
            CheckResult { target: trunk, ..result }
        });
        join_all(checks).await
    }

    /// Returns an address that accepts a connection, or else why the best one does not.
    async fn reach(
        &self,
        status: &GatewayStatus,
        trunk: &str,
        peer: &DialogPeer,
    ) -> Result<TransportFlow, String> {
        let name = SipHost { host: peer.host.clone(), port: peer.port, transport: peer.transport };
        let mut resolved = Vec::new();
        if let Some(resolver) = self.resolver.as_ref().filter(|_| peer.is_named())
            && let Ok(found) = resolver.lookup(&name).await
        {
            resolved.extend(found.addresses.iter().map(|hop| hop.address));
        }

        let hosts = lock_trunks(&status.trunks).hosts_of(status.clock.now_ms(), trunk);
        let flows = peer.flows(&resolved, &hosts);
        let attempts = flows.iter().map(|flow| self.connect(status, peer, *flow));
        let mut best_error = None;
        for (flow, result) in flows.iter().zip(join_all(attempts).await) {
            match result {
                Ok(()) => return Ok(*flow),
                Err(error) => best_error.get_or_insert(format!("{}: {error}", describe(*flow))),
            };
        }
        Err(best_error.unwrap_or_else(|| format!("{} has no address", peer.host)))
    }

    async fn connect(
        &self,
        status: &GatewayStatus,
        peer: &DialogPeer,
        flow: TransportFlow,
    ) -> Result<(), String> {
        let view = status.directory.load_full().ok_or("the configuration is not loaded")?;
        if !EgressPolicy::from_view(&view, &self.own_addresses).allows(flow.remote) {
            return Err("the egress rules block it".into());
        }

        let connected = match (flow.transport, &status.sip_tls) {
            (Transport::Tls, Some(tls)) => {
                let host = peer.certificate_host(flow.remote);
                let names =
                    lock_trunks(&status.trunks).certificate_names(host, peer.trunk.as_deref());
                connect_tls(tls, flow.remote, &names, &self.limits).await.map(drop)
            }
            (Transport::Tcp, _) => connect_tcp(flow.remote, &self.limits).await.map(drop),
            // UDP needs no connection.
            (Transport::Udp, _) => Ok(()),
            (Transport::Tls, None) => return Err("this gateway has no --tls-certificate".into()),
            (Transport::Ws | Transport::Wss, _) => {
                return Err("a gateway opens no WebSocket".into());
            }
        };
        connected.map_err(|error| error.to_string())
    }
}

fn describe(flow: TransportFlow) -> String {
    format!("{} {}", flow.transport.via_name(), flow.remote)
}
