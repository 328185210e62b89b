//! Tracks phones that can be reached only through this gateway, because they registered over a
//! connection such as TCP or from behind NAT. When a connection closes, its phones are
//! unregistered. Phones behind NAT are sent keep-alives.

use std::{
    collections::{BTreeMap, HashMap, VecDeque, hash_map::Entry},
    net::SocketAddr,
};

use cluster_version::Feature;
use media::MediaLegId;
use proto::v1::{self, command::Kind};
use sip::{TimestampMs, TransportFlow};

use super::{LegAcceptanceStatus, LegReconciler, desired_leg_state::CALLER_LEG};
use crate::shard_messages::CommandUrgency;

/// Maximum number of tracked contacts per connection. Further contacts expire normally.
const CONTACTS_MAX: usize = 64;
/// Maximum number of phones per worker that get NAT keep-alives. Further phones must send their
/// own.
const NAT_PHONES_MAX: usize = 50_000;

/// Registered contacts by connection and by NAT address.
#[derive(Default)]
pub(super) struct SipFlowRegistrations {
    by_connection: BTreeMap<u64, Vec<ConnectionContact>>,
    /// Registration expiry and contact of each phone behind NAT, by its public address.
    behind_nat: HashMap<SocketAddr, (u64, String)>,
    /// Time of the next keep-alive for each phone behind NAT.
    keepalive_queue: VecDeque<(u64, SocketAddr)>,
}

/// A contact that is reachable only over its connection.
struct ConnectionContact {
    tenant: u32,
    expires_at_ms: u64,
    /// The command that removes the registration.
    unbinding: v1::RegisterContact,
}

impl SipFlowRegistrations {
    /// Records that a contact was registered or unregistered over a connection.
    fn update(&mut self, now_ms: u64, connection: u64, tenant: u32, binding: &v1::RegisterContact) {
        let bound = self.by_connection.entry(connection).or_default();
        let same = |other: &v1::RegisterContact| {
            other.agent == binding.agent
                && (other.contact == binding.contact || binding.contact == "*")
        };
        bound.retain(|other| !same(&other.unbinding));
        if binding.expires_seconds > 0 && bound.len() < CONTACTS_MAX {
            bound.push(ConnectionContact {
                tenant,
                expires_at_ms: now_ms + u64::from(binding.expires_seconds) * 1_000,
                unbinding: v1::RegisterContact { expires_seconds: 0, ..binding.clone() },
            });
        }
        if bound.is_empty() {
            self.by_connection.remove(&connection);
        }
    }
}

impl LegReconciler {
    /// Remembers the contact of the REGISTER that is being processed if it arrived over a
    /// connection, so that it can be unregistered when the connection closes.
    pub(super) fn track_connection_registration(
        &mut self,
        now_ms: u64,
        tenant: u32,
        binding: &v1::RegisterContact,
    ) {
        if let Some(inbound) =
            self.inbound.as_ref().filter(|inbound| binding.flow && inbound.flow.connection != 0)
        {
            self.flow_registrations.update(now_ms, inbound.flow.connection, tenant, binding);
        }
    }

    /// Registers the phones of the open connections again, newest first, after the shard has lost this
    /// gateway. The phones have noticed nothing, and would stay unreachable until their next refresh.
    pub(crate) fn restore_registrations(&mut self, now_ms: u64, tenant: u32) {
        let contacts = self.flow_registrations.by_connection.values().rev().flatten();
        let restore = |contact: &ConnectionContact| {
            let left_ms = contact.expires_at_ms.checked_sub(now_ms)?;
            let expires_seconds = u32::try_from(left_ms / 1_000 + 1).ok()?;
            Some(v1::RegisterContact {
                expires_seconds,
                is_restored: true,
                ..contact.unbinding.clone()
            })
        };
        let bindings: Vec<_> =
            contacts.filter(|it| it.tenant == tenant).filter_map(restore).collect();
        for binding in bindings {
            self.submit(tenant, Kind::RegisterContact(binding), CommandUrgency::Urgent, None);
        }
    }

    /// Starts, extends or ends the keep-alives for a phone that registered over UDP from behind
    /// NAT.
    pub(super) fn track_nat_registration(&mut self, now_ms: u64, binding: &v1::RegisterContact) {
        let Some(remote) = self.inbound.as_ref().map(|inbound| inbound.flow.remote) else { return };
        let SipFlowRegistrations { behind_nat, keepalive_queue, .. } = &mut self.flow_registrations;
        let until_ms = now_ms + u64::from(binding.expires_seconds) * 1_000;
        let has_room = behind_nat.len() < NAT_PHONES_MAX;
        match behind_nat.entry(remote) {
            Entry::Occupied(mut occupied) => {
                drop(occupied.insert((until_ms, binding.contact.clone())))
            }
            Entry::Vacant(free) if binding.expires_seconds > 0 && has_room => {
                free.insert((until_ms, binding.contact.clone()));
                keepalive_queue.push_back((now_ms + self.config.nat_keepalive_ms, remote));
            }
            Entry::Vacant(_) => {}
        }
    }

    pub(super) fn next_keepalive_ms(&self) -> Option<u64> {
        self.flow_registrations.keepalive_queue.front().map(|(due_ms, _)| *due_ms)
    }

    /// Sends the NAT keep-alives that are due.
    pub(super) fn send_nat_keepalives(&mut self, now_ms: u64) {
        let SipFlowRegistrations { behind_nat, keepalive_queue, .. } = &mut self.flow_registrations;
        while keepalive_queue.front().is_some_and(|(due_ms, _)| *due_ms <= now_ms)
            && let Some((_, remote)) = keepalive_queue.pop_front()
        {
            match behind_nat.get(&remote) {
                Some((until_ms, contact)) if *until_ms > now_ms => {
                    self.endpoint.send_nat_keepalive(TimestampMs(now_ms), remote, contact);
                    keepalive_queue.push_back((now_ms + self.config.nat_keepalive_ms, remote));
                }
                _ => drop(behind_nat.remove(&remote)),
            }
        }
    }

    /// Asks the cluster for the current registrations of an agent whose phone does not respond on
    /// its known route.
    pub(super) fn request_phone_routes(&mut self, key: MediaLegId) {
        let Some(leg) = self
            .legs
            .get(&key)
            .filter(|leg| leg.acceptance == LegAcceptanceStatus::Accepted && !leg.tombstoned)
        else {
            return;
        };
        if (key.leg == CALLER_LEG && !leg.is_agent_phone)
            || !Feature::PhoneRecovery.is_enabled(self.view.cluster_version)
        {
            return;
        }
        let (tenant, owner_epoch) = (leg.tenant, leg.owner_epoch);
        let command = Kind::ConfirmLeg(v1::ConfirmLeg {
            call: key.call,
            leg: key.leg,
            passport: Vec::new(),
            tenure: owner_epoch,
        });
        self.submit(tenant, command, CommandUrgency::Urgent, None);
    }

    /// Unregisters the contacts of a closed connection. The commands are queued behind any
    /// registration that is still pending, so they cannot overtake it.
    pub(super) fn unregister_flow(&mut self, flow: TransportFlow) {
        self.config.phones.remove(flow);
        for ConnectionContact { tenant, unbinding, .. } in
            self.flow_registrations.by_connection.remove(&flow.connection).into_iter().flatten()
        {
            self.config.metrics.flows_lost.inc();
            self.submit(tenant, Kind::RegisterContact(unbinding), CommandUrgency::Urgent, None);
        }
    }
}
