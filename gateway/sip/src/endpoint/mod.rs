//! The SIP endpoint of one gateway worker thread. Inputs are method calls and outputs are
//! `EndpointEffect` values; it never blocks or reads a clock.
//!
//! `message_dispatch` routes incoming messages, `incoming_call` and `outgoing_call` set up calls,
//! and `in_dialog_requests` handles requests within dialogs.

mod agent_dialled_calls;
mod blf_mwi_subscriptions;
mod client_transactions;
mod connection_recovery;
mod dns_lookup;
mod dtmf_info;
mod failover;
mod failover_cancel;
mod failover_fencing;
mod hand_back;
mod in_dialog_requests;
mod incoming_call;
mod invite_routing;
mod liveness_probe;
mod login_throttle;
mod message_dispatch;
mod options_ping;
mod outgoing_call;
mod peer_search;
mod prack;
mod provisional_responses;
mod redirect_responses;
mod refer_transfer;
mod registrar;
mod registration_client;
mod reinvite;
mod replaces_header;
mod request_authentication;
mod request_retry;
mod request_validation;
mod session_timer;
mod shared_endpoint_state;
mod stray_messages;
mod timer_dispatch;
mod unsolicited_mwi;

use std::collections::{BTreeMap, BTreeSet};

pub use self::blf_mwi_subscriptions::VOICEMAIL_PREFIX;
pub use self::failover::RECONNECT_TIMEOUT_MS;
use self::registrar::PendingRegister;
use self::registration_client::ClientRegistration;
use self::shared_endpoint_state::SharedEndpointState;
pub use self::unsolicited_mwi::RegisteredPhone;
use crate::call_leg::{CallLeg, LegEventOutcome, LegState};
use crate::endpoint_config::EndpointConfig;
use crate::public_types::{
    EndpointEffect, IceCredentials, LegId, LocalMedia, OptionsPingId, OutboundRegistrationId,
    PendingRegisterId, RemoteMedia, TimestampMs, TransportFlow,
};
use crate::timer_heap::LEG_TIMER_COUNT;

/// All SIP state of one gateway worker thread: call legs, transactions, registrations and
/// subscriptions.
pub struct Endpoint {
    core: SharedEndpointState,
    legs: BTreeMap<LegId, Box<CallLeg>>,
    pending_registers: BTreeMap<PendingRegisterId, PendingRegister>,
    last_register_id: u64,
    registrations: BTreeMap<OutboundRegistrationId, ClientRegistration>,
    pings: BTreeSet<OptionsPingId>,
    login_throttle: login_throttle::LoginThrottle,
    /// Legs that wait for a DNS lookup of their next hop.
    pending_lookups: BTreeMap<LegId, dns_lookup::PendingDnsLookup>,
    /// Legs whose remote party does not respond on its current route.
    flow_recoveries: BTreeMap<LegId, connection_recovery::ConnectionRecovery>,
    /// Ended legs whose BYE has no response yet.
    pending_byes: BTreeMap<LegId, Box<connection_recovery::PendingBye>>,
    /// BLF and MWI subscriptions.
    subscriptions: BTreeMap<LegId, Box<blf_mwi_subscriptions::PresenceSubscription>>,
    /// Phones that receive MWI notifications without a subscription.
    unsolicited_mwi: BTreeMap<LegId, Box<unsolicited_mwi::UnsolicitedMwi>>,
}

impl std::fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Endpoint").field("legs", &self.legs.len()).finish_non_exhaustive()
    }
}

impl Endpoint {
    /// Creates an endpoint without legs.
    #[must_use]
    pub fn new(config: EndpointConfig) -> Self {
        Self {
            core: SharedEndpointState::new(config),
            legs: BTreeMap::new(),
            pending_registers: BTreeMap::new(),
            last_register_id: 0,
            registrations: BTreeMap::new(),
            pings: BTreeSet::new(),
            login_throttle: login_throttle::LoginThrottle::default(),
            pending_lookups: BTreeMap::new(),
            flow_recoveries: BTreeMap::new(),
            pending_byes: BTreeMap::new(),
            subscriptions: BTreeMap::new(),
            unsolicited_mwi: BTreeMap::new(),
        }
    }

    /// Sets the additional host names that the endpoint recognises as addressing this cluster in a
    /// SIP URI.
    pub fn set_host_aliases(&mut self, names: Vec<String>) {
        self.core.config.host_aliases = names;
    }

    /// Sets the cluster version, which determines the enabled features.
    pub fn set_cluster_version(&mut self, cluster_version: u32) {
        self.core.keys = self.core.keys.for_cluster_version(cluster_version);
        self.core.config.cluster_version = cluster_version;
    }

    /// Returns the next action or event for the gateway to handle, such as a message to send or a
    /// call that was answered.
    pub fn poll(&mut self) -> Option<EndpointEffect> {
        self.core.effects.pop_front()
    }

    /// Returns when `timeout` must be called next. The time may be early, but is never late.
    #[must_use]
    pub fn next_timeout(&self) -> Option<TimestampMs> {
        self.core.timers.next()
    }

    /// Returns the remote party's negotiated media.
    #[must_use]
    pub fn remote_media(&self, leg: LegId) -> Option<&RemoteMedia> {
        self.legs.get(&leg)?.audio.remote.as_ref()
    }

    /// Returns the early media of an outgoing call that has not been answered.
    #[must_use]
    pub fn early_media(&self, leg: LegId) -> Option<&RemoteMedia> {
        match &self.legs.get(&leg)?.state {
            LegState::Outgoing(outgoing) => outgoing.early_media.as_ref(),
            LegState::Incoming(_) | LegState::Established(_) => None,
        }
    }

    /// Returns the local media as offered or answered, including the key if SRTP was negotiated.
    #[must_use]
    pub fn local_media(&self, leg: LegId) -> Option<&LocalMedia> {
        self.legs.get(&leg)?.audio.local.as_ref()
    }

    /// Returns the local ICE credentials of a WebRTC leg.
    #[must_use]
    pub fn ice(&self, leg: LegId) -> Option<IceCredentials> {
        self.legs.get(&leg)?.audio.ice(&self.core.config)
    }

    /// Serializes the state that another gateway needs to take over an established leg or an
    /// unanswered incoming call in a failover.
    #[must_use]
    pub fn dialog_state(&self, leg: LegId) -> Option<Vec<u8>> {
        self.legs.get(&leg).and_then(|leg| self.core.dialog_state(leg))
    }

    /// Returns the user part of an incoming call's To header.
    #[must_use]
    pub fn called_user(&self, leg: LegId) -> Option<&str> {
        crate::message_head::user_of_address(&self.legs.get(&leg)?.dialog.local)
    }

    /// Returns the flow on which a leg's requests are sent.
    #[must_use]
    pub fn flow(&self, leg: LegId) -> Option<TransportFlow> {
        self.legs.get(&leg).map(|leg| leg.dialog.flow)
    }

    /// Returns the IDs of all legs in order, except those that wait for a DNS lookup.
    pub fn legs(&self) -> impl Iterator<Item = LegId> + '_ {
        self.legs.keys().copied()
    }

    /// Returns the number of transactions, including those that only absorb retransmissions.
    #[must_use]
    pub fn transaction_count(&self) -> usize {
        self.core.transaction_count() + self.pending_registers.len()
    }

    /// If `outcome` says that the call leg has ended, removes the leg and emits
    /// `EndpointEffect::Ended`. Every leg ends through this function.
    fn apply_outcome(&mut self, leg: LegId, outcome: LegEventOutcome) {
        if let LegEventOutcome::Ended(cause, status) = outcome
            && let Some(removed) = self.legs.remove(&leg)
        {
            refer_transfer::reject_after_hangup(&mut self.core, &removed);
            self.core.credentials.remove(&leg);
            self.track_pending_bye(leg, removed.dialog);
            self.core.emit(EndpointEffect::Ended { leg, cause, status });
        }
    }

    fn has_room_for_leg(&self) -> bool {
        self.legs.len() + self.pending_lookups.len() < self.core.config.limits.legs_max
    }
}

/// Timer deadlines of a leg with no timer set.
const NO_TIMERS: [TimestampMs; LEG_TIMER_COUNT] = [TimestampMs(0); LEG_TIMER_COUNT];
