//! Finds the names of which a TLS server's certificate must match one: the name that was resolved to
//! the server's address (RFC 5922 section 7.1), or those of the dialog that needs the connection.

use std::{net::SocketAddr, num::NonZeroUsize};

use lru::LruCache;

use crate::trunks::{SharedTrunks, lock_trunks};

/// The TLS server names by address.
pub(super) struct TlsServerNames {
    /// The names of trunk hosts are read from the trunk table, so that they are never evicted.
    trunks: SharedTrunks,
    /// The names that were resolved for individual calls.
    recent: LruCache<SocketAddr, Vec<String>>,
}

impl TlsServerNames {
    pub(super) fn new(trunks: SharedTrunks, recent_max: usize) -> Self {
        let capacity = NonZeroUsize::new(recent_max).unwrap_or(NonZeroUsize::MIN);
        Self { trunks, recent: LruCache::new(capacity) }
    }

    /// Stores a server's names. At the limit, the least recently used server is evicted.
    pub(super) fn insert(&mut self, address: SocketAddr, names: Vec<String>) {
        self.recent.put(address, names);
    }

    /// Returns at least one name, which is the IP address if no other is known.
    pub(super) fn get(&mut self, address: SocketAddr) -> Vec<String> {
        let trunk_host = lock_trunks(&self.trunks).tls_server_name(address).map(str::to_owned);
        let names =
            trunk_host.map(|name| vec![name]).or_else(|| self.recent.get(&address).cloned());
        names.unwrap_or_else(|| vec![address.ip().to_string()])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dns::{ResolvedAddress, SipHost};

    #[test]
    fn old_names_are_evicted_but_trunk_names_stay() {
        let address = |last: u8| SocketAddr::from(([192, 0, 2, last], 5061));
        let trunks = SharedTrunks::default();
        let host =
            SipHost { host: "trunk.example".into(), port: 0, transport: sip::Transport::Tls };
        let resolved = ResolvedAddress { address: address(100), priority: 0, weight: 0 };
        lock_trunks(&trunks).set_resolved(0, host, vec![resolved]);
        let mut names = TlsServerNames::new(trunks, 2);
        for last in 1..=3 {
            names.insert(address(last), vec![format!("host{last}.example")]);
        }
        assert_eq!(names.get(address(1)), ["192.0.2.1"]);
        assert_eq!(names.get(address(3)), ["host3.example"]);
        assert_eq!(names.get(address(100)), ["trunk.example"]);
    }
}
