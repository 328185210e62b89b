//! Tracks the source addresses and connections from which agents' phones have registered, so that a
//! call from one of them is attributed to the agent. The table is in memory, so after a gateway
//! restart a phone is unknown until its next REGISTER.

use std::{
    collections::{HashMap, hash_map::Entry},
    net::{IpAddr, SocketAddr},
    sync::{Arc, PoisonError, RwLock},
};

use sip::{
    Codec, DidAndAuthLookup, DigestHa1, RegisteredAgent, SrtpPolicy, TemporarySipLogin,
    TransportFlow,
};

use crate::cluster_config::ClusterConfigView;

/// Maximum number of tracked phones. Further phones must authenticate each call.
const PHONES_MAX: usize = 200_000;

/// A phone's source address and its connection ID, which is 0 for UDP.
type FlowKey = (SocketAddr, u64);

/// The registered phones, shared by all SIP workers because a phone's REGISTER and INVITE rarely
/// reach the same worker.
#[derive(Default)]
pub(crate) struct RegisteredPhones(RwLock<HashMap<FlowKey, PhoneRegistration>>);

struct PhoneRegistration {
    until_ms: u64,
    /// The Contact URI that the phone registered. An unregistration of a different Contact from the
    /// same address does not remove this entry.
    contact: String,
    phone: RegisteredAgent,
}

impl RegisteredPhones {
    /// Records that an agent's phone has registered over `flow`, valid until `until_ms`. If
    /// `until_ms` has already passed, the phone is unregistering and its entry is removed.
    pub(crate) fn update(
        &self,
        now_ms: u64,
        flow: TransportFlow,
        (until_ms, contact): (u64, &str),
        phone: RegisteredAgent,
    ) {
        let mut phones = self.0.write().unwrap_or_else(PoisonError::into_inner);
        if phones.len() >= PHONES_MAX {
            phones.retain(|_, known| known.until_ms > now_ms);
        }
        let has_room = phones.len() < PHONES_MAX;
        let is_expired = until_ms <= now_ms;
        let registered = PhoneRegistration { until_ms, contact: contact.to_owned(), phone };
        match phones.entry((flow.remote, flow.connection)) {
            Entry::Occupied(known) if is_expired => {
                if contact == "*" || known.get().contact == contact {
                    drop(known.remove());
                }
            }
            Entry::Occupied(mut known) => drop(known.insert(registered)),
            Entry::Vacant(free) if !is_expired && has_room => drop(free.insert(registered)),
            Entry::Vacant(_) => {}
        }
    }

    /// Removes the registration of a closed connection.
    pub(crate) fn remove(&self, flow: TransportFlow) {
        self.0
            .write()
            .unwrap_or_else(PoisonError::into_inner)
            .remove(&(flow.remote, flow.connection));
    }

    fn lookup(&self, now_ms: u64, flow: TransportFlow) -> Option<RegisteredAgent> {
        let phones = self.0.read().unwrap_or_else(PoisonError::into_inner);
        let known = phones.get(&(flow.remote, flow.connection))?;
        (known.until_ms > now_ms).then(|| known.phone.clone())
    }
}

/// Answers the SIP endpoint's routing and authorization queries from the cluster configuration and
/// the registered phones.
pub(crate) struct SipAccessLookup {
    pub(crate) view: Arc<ClusterConfigView>,
    pub(crate) phones: Arc<RegisteredPhones>,
    pub(crate) now_ms: u64,
    /// How far the time of the nodes, which issue temporary logins, is ahead of `now_ms`.
    pub(crate) time_offset_ms: i64,
}

impl DidAndAuthLookup for SipAccessLookup {
    fn phone_owner(&self, flow: TransportFlow) -> Option<RegisteredAgent> {
        // An SBC may send everything from one port, which then identifies nobody.
        let trunk = self.view.trunk_of(flow.remote.ip());
        let is_shared = trunk.is_some_and(|trunk| !trunk.agent_domain.is_empty());
        self.phones.lookup(self.now_ms, flow).filter(|_| !is_shared)
    }

    fn is_emergency(&self, number: &str) -> bool {
        self.view.is_emergency(number)
    }

    fn default_emergency_number(&self) -> Option<String> {
        self.view.default_emergency_number()
    }

    fn is_agent_domain(&self, source: IpAddr, host: &str) -> bool {
        self.view.is_agent_domain(source, host)
    }

    fn tenant_of_number(&self, number: &str) -> Option<u32> {
        self.view.tenant_of_number(number)
    }

    fn resolve_did(&self, dialled: &str, source: IpAddr) -> Option<(String, u32)> {
        self.view.resolve_did(dialled, source)
    }

    fn is_trunk_account(&self, user: &str, source: IpAddr) -> bool {
        self.view.is_trunk_account(user, source)
    }

    fn trunk_allows(&self, ip: IpAddr) -> bool {
        self.view.trunk_allows(ip)
    }

    fn trunk_name(&self, source: IpAddr) -> Option<Arc<str>> {
        self.view.trunk_of(source).map(|trunk| trunk.name.as_str().into())
    }

    fn credential(&self, agent: &str) -> Option<DigestHa1> {
        self.view.credential(agent)
    }

    fn temporary_login(&self, user: &str) -> Option<TemporarySipLogin> {
        let mut login = self.view.temporary_login(user)?;
        login.expires_at.0 =
            login.expires_at.0.saturating_add_signed(self.time_offset_ms.saturating_neg());
        Some(login)
    }

    fn trusts_identity(&self, ip: IpAddr) -> bool {
        self.view.trusts_identity(ip)
    }

    fn codecs(&self, source: IpAddr, caller: &str) -> Vec<Codec> {
        self.view.codecs(source, caller)
    }

    fn srtp(&self, source: IpAddr, caller: &str) -> SrtpPolicy {
        self.view.srtp(source, caller)
    }
}

#[cfg(test)]
mod tests {
    use sip::Transport;

    use super::*;

    #[test]
    fn phone_is_recognised_on_its_flow_until_registration_expires() {
        let phones = RegisteredPhones::default();
        let flow = |port, connection| TransportFlow {
            transport: Transport::Udp,
            remote: SocketAddr::from(([192, 0, 2, 1], port)),
            connection,
        };
        let phone = |agent: &str| RegisteredAgent { agent: agent.to_owned(), tenant: 1 };
        phones.update(0, flow(5060, 0), (1_000, "sip:anna"), phone("anna"));
        phones.update(0, flow(5060, 7), (9_000, "sip:boris"), phone("boris"));
        let at = |now_ms, flow| phones.lookup(now_ms, flow).map(|phone| phone.agent);
        assert_eq!(at(999, flow(5060, 0)).as_deref(), Some("anna"));
        assert_eq!(at(999, flow(5060, 7)).as_deref(), Some("boris"));
        assert_eq!((at(1_000, flow(5060, 0)), at(0, flow(5061, 0))), (None, None));
        phones.update(2_000, flow(5060, 7), (2_000, "sip:old"), phone("boris"));
        assert!(
            at(2_000, flow(5060, 7)).is_some(),
            "unregistering another contact keeps the registration"
        );
        phones.update(2_000, flow(5060, 7), (2_000, "sip:boris"), phone("boris"));
        assert_eq!(at(2_000, flow(5060, 7)), None);
    }
}
