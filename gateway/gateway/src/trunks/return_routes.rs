//! What a gateway needs from a trunk to open a new connection for one of its calls (ADR 0153).

use std::{net::IpAddr, sync::Arc};

use sip::{DialogPeer, TransportFlow};

use super::TrunkTable;
use crate::trunk_config::TrunkConfig;

/// How often the way back to a trunk's callers is noted for `cordctl doctor`.
const PEER_SAMPLE_INTERVAL_MS: u64 = 60_000;
/// The most names against which a certificate is checked, each of which may need a handshake.
const CERTIFICATE_NAMES_MAX: usize = 4;

impl TrunkTable {
    /// Returns the addresses of a trunk's servers, those that are up first.
    pub(crate) fn hosts_of(&self, now_ms: u64, trunk: &str) -> Vec<TransportFlow> {
        let Some(trunk) = self.trunk(trunk) else { return Vec::new() };
        let mut hosts: Vec<_> = self.trunk_flows(&trunk).collect();
        hosts.sort_by_key(|host| !self.is_up(now_ms, *host));
        hosts
    }

    /// Returns the trunk that has a server at this address, or accepts calls from it.
    pub(crate) fn trunk_at(&self, flow: TransportFlow) -> Option<Arc<TrunkConfig>> {
        self.trunk_with_host(flow.remote).or_else(|| self.trunk_of(flow.remote.ip()))
    }

    /// Returns the names of which a server's certificate must match one, the most likely first. `host`
    /// is the name or the address by which a dialog knows the server.
    pub(crate) fn certificate_names(&self, host: String, trunk: Option<&str>) -> Vec<String> {
        let is_address = |name: &str| name.parse::<IpAddr>().is_ok();
        let mut names = vec![host];
        if let Some(trunk) = trunk.and_then(|name| self.trunk(name)) {
            let hosts = trunk.hosts.iter().map(|host| host.name.host.as_str());
            for name in [trunk.domain.as_str()].into_iter().chain(hosts) {
                let name = name.to_ascii_lowercase();
                if !name.is_empty() && !is_address(&name) && !names.contains(&name) {
                    names.push(name);
                }
            }
        }

        names.truncate(CERTIFICATE_NAMES_MAX);
        names.sort_by_key(|name| is_address(name));
        names
    }

    /// Notes the way back to a caller of this trunk, unless a recent one is known.
    pub(crate) fn sample_peer(
        &mut self,
        now_ms: u64,
        trunk: &str,
        peer: impl FnOnce() -> Option<DialogPeer>,
    ) {
        let known = self.recent_peers.get(trunk);
        if known.is_none_or(|(at_ms, _)| now_ms >= at_ms + PEER_SAMPLE_INTERVAL_MS)
            && let Some(peer) = peer()
        {
            self.recent_peers.insert(trunk.to_owned(), (now_ms, peer));
        }
    }

    /// Returns each trunk that has had a call over TCP or TLS, with the way back to that caller.
    pub(crate) fn recent_peers(&self) -> Vec<(String, DialogPeer)> {
        self.recent_peers.iter().map(|(trunk, (_, peer))| (trunk.clone(), peer.clone())).collect()
    }
}
