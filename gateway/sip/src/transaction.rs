//! SIP transaction state machines (RFC 3261 section 17, RFC 6026). Each holds a state, a deadline
//! and the bytes to retransmit. ADR 0010 in docs/adr explains why the transactions of the
//! `sipx-sip` crate are not used.

use std::collections::HashMap;
use std::hash::{BuildHasherDefault, Hasher};
use std::sync::Arc;

use bytes::Bytes;

use crate::endpoint_config::SipTimers;
use crate::public_types::{
    ClientCredentials, LegId, OptionsPingId, OutboundRegistrationId, TimestampMs, TransportFlow,
};

/// A pass-through hasher for keys that are already keyed hashes.
#[derive(Default)]
pub(crate) struct IdentityHasher(u64);

impl Hasher for IdentityHasher {
    fn finish(&self) -> u64 {
        self.0
    }
    fn write(&mut self, bytes: &[u8]) {
        for &b in bytes {
            self.0 = self.0.rotate_left(8) ^ u64::from(b);
        }
    }
    fn write_u64(&mut self, value: u64) {
        self.0 = value;
    }
}

/// A hash map that uses its `u64` keys directly as hash values, because they are already SipHash
/// outputs.
pub(crate) type PrehashedMap<T> = HashMap<u64, T, BuildHasherDefault<IdentityHasher>>;

/// The transaction of a received request.
#[derive(Debug)]
pub(crate) struct ServerTransaction {
    pub(crate) state: ServerTransactionState,
    pub(crate) flow: TransportFlow,
    /// The last response, or empty if none needs to be retransmitted.
    pub(crate) response: Bytes,
    pub(crate) due: TimestampMs,
    /// Hash of an INVITE's Call-ID, From tag and CSeq, for detecting merged requests.
    pub(crate) merge_key: u64,
    pub(crate) leg: Option<LegId>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ServerTransactionState {
    /// There is no final response yet. Retransmitted requests get the last provisional response.
    Proceeding,
    /// The INVITE was rejected. The response is retransmitted (timer G) until the ACK or timer H.
    Completed { interval_ms: u64, until: TimestampMs },
    /// The ACK has arrived. Retransmissions are absorbed until timer I.
    Confirmed,
    /// A 2xx was sent for the INVITE (RFC 6026). Retransmitted INVITEs are ignored until timer L
    /// fires. The call leg, not the transaction, retransmits the 2xx.
    Accepted,
    /// A non-INVITE request was answered. Retransmissions get the same response until timer J.
    Answered,
}

/// The action that a transaction requests when its timer fires.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum TransactionTimerAction {
    Nothing,
    Send(TransportFlow, Bytes),
    Remove,
    /// No final response arrived in time.
    TimedOut,
}

impl ServerTransaction {
    /// Creates the transaction of a request that has no response yet.
    pub(crate) fn proceeding(flow: TransportFlow, leg: Option<LegId>) -> Self {
        let state = ServerTransactionState::Proceeding;
        Self { state, flow, response: Bytes::new(), due: TimestampMs(0), merge_key: 0, leg }
    }

    pub(crate) fn retransmission(&self) -> Option<(TransportFlow, Bytes)> {
        match self.state {
            ServerTransactionState::Proceeding
            | ServerTransactionState::Completed { .. }
            | ServerTransactionState::Answered
                if !self.response.is_empty() =>
            {
                Some((self.flow, self.response.clone()))
            }
            _ => None,
        }
    }

    /// Moves an INVITE transaction to Completed with the given failure response.
    pub(crate) fn reject(&mut self, now: TimestampMs, timers: &SipTimers, response: Bytes) {
        let until = now.plus(timers.transaction_timeout_ms());
        self.response = response;
        self.state = ServerTransactionState::Completed { interval_ms: timers.t1_ms, until };
        self.due = if self.flow.transport.is_reliable() { until } else { now.plus(timers.t1_ms) };
    }

    pub(crate) fn accept(&mut self, now: TimestampMs, timers: &SipTimers) {
        self.response = Bytes::new();
        self.state = ServerTransactionState::Accepted;
        self.due = now.plus(timers.transaction_timeout_ms());
    }

    pub(crate) fn acknowledge(&mut self, now: TimestampMs, timers: &SipTimers) -> bool {
        if !matches!(self.state, ServerTransactionState::Completed { .. }) {
            return false;
        }
        self.response = Bytes::new();
        self.state = ServerTransactionState::Confirmed;
        self.due = if self.flow.transport.is_reliable() { now } else { now.plus(timers.t4_ms) };
        true
    }

    pub(crate) fn on_timer(
        &mut self,
        now: TimestampMs,
        timers: &SipTimers,
    ) -> TransactionTimerAction {
        match &mut self.state {
            ServerTransactionState::Completed { interval_ms, until } if now < *until => {
                *interval_ms = interval_ms.saturating_mul(2).min(timers.t2_ms);
                self.due = now.plus(*interval_ms).min(*until);
                TransactionTimerAction::Send(self.flow, self.response.clone())
            }
            ServerTransactionState::Completed { .. }
            | ServerTransactionState::Proceeding
            | ServerTransactionState::Confirmed
            | ServerTransactionState::Accepted
            | ServerTransactionState::Answered => TransactionTimerAction::Remove,
        }
    }
}

/// The purpose of an outgoing request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OutgoingRequestPurpose {
    Invite,
    Reinvite,
    Update,
    Bye,
    Cancel,
    ReferNotify,
    /// A NOTIFY for BLF or MWI.
    PresenceNotify,
    Prack,
    Register(OutboundRegistrationId),
    Options(OptionsPingId),
    /// An in-dialog OPTIONS that checks whether a silent remote party is still present.
    LivenessProbe,
    /// An INFO that carries a DTMF digit.
    DtmfInfo,
    /// A REFER that hands the call back to its trunk.
    Refer,
}

/// The transaction of an outgoing request.
#[derive(Debug)]
pub(crate) struct ClientTransaction {
    pub(crate) purpose: OutgoingRequestPurpose,
    pub(crate) leg: LegId,
    pub(crate) flow: TransportFlow,
    pub(crate) state: ClientTransactionState,
    /// The message to retransmit. This is the request at first. Once an INVITE has a final
    /// response, it is the ACK.
    pub(crate) bytes: Bytes,
    pub(crate) due: TimestampMs,
    /// For an INVITE, the header values that are needed later to build a CANCEL, an ACK or a BYE
    /// for it.
    pub(crate) invite_parts: Option<Box<SentInviteFields>>,
    /// Credentials for digest challenges. They are stored here because a BYE can be challenged
    /// after its leg has ended.
    pub(crate) credentials: Option<Arc<ClientCredentials>>,
    /// Number of retries after a challenge or a 422.
    pub(crate) retries: u8,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ClientTransactionState {
    /// The request is retransmitted (timers A and E) until any response arrives or `until` passes
    /// (timers B and F).
    Trying { interval_ms: u64, until: TimestampMs },
    /// A provisional response has arrived. An INVITE times out at `until`, although RFC 3261 sets
    /// no such limit. Other requests are retransmitted every T2.
    Proceeding { until: TimestampMs },
    /// The request was rejected. Retransmitted responses get the ACK again (timers D and K).
    Completed,
    /// The INVITE got a 2xx (RFC 6026). Until timer M fires, a retransmitted 2xx is acknowledged
    /// again, and a 2xx from another fork is hung up with BYE.
    Accepted,
}

/// The values that identify an outgoing INVITE and its dialog.
#[derive(Debug, Clone)]
pub(crate) struct SentInviteFields {
    pub(crate) uri: Bytes,
    pub(crate) local: Bytes,
    pub(crate) remote: Bytes,
    pub(crate) call_id: Bytes,
    pub(crate) cseq: u32,
    /// To tag of the 2xx that created the dialog.
    pub(crate) tag: Bytes,
    /// True if the call is no longer wanted: the first provisional response gets a CANCEL, and a
    /// 2xx gets a BYE.
    pub(crate) abandoned: bool,
    pub(crate) cancelled: bool,
}

impl ClientTransaction {
    /// Returns whether the request has had no response for so long that its retransmission interval
    /// has reached T2.
    pub(crate) fn is_overdue(&self, timers: &SipTimers) -> bool {
        matches!(self.state, ClientTransactionState::Trying { interval_ms, .. } if interval_ms >= timers.t2_ms)
    }

    pub(crate) fn on_timer(
        &mut self,
        now: TimestampMs,
        timers: &SipTimers,
    ) -> TransactionTimerAction {
        let reliable = self.flow.transport.is_reliable();
        let invite = self.invite_parts.is_some();
        match &mut self.state {
            ClientTransactionState::Trying { until, .. }
            | ClientTransactionState::Proceeding { until }
                if now >= *until =>
            {
                TransactionTimerAction::TimedOut
            }
            ClientTransactionState::Trying { interval_ms, until } if reliable => {
                *interval_ms = timers.t2_ms;
                self.due = now.plus(timers.t2_ms).min(*until);
                TransactionTimerAction::Nothing
            }
            ClientTransactionState::Trying { interval_ms, until } => {
                // RFC 3261 17.1.1.2 and 17.1.2.2: the retransmission interval doubles without limit
                // for INVITE, and up to T2 for other methods.
                *interval_ms = interval_ms.saturating_mul(2);
                if !invite {
                    *interval_ms = (*interval_ms).min(timers.t2_ms);
                }
                self.due = now.plus(*interval_ms).min(*until);
                TransactionTimerAction::Send(self.flow, self.bytes.clone())
            }
            ClientTransactionState::Proceeding { until } if invite || reliable => {
                self.due = *until;
                TransactionTimerAction::Nothing
            }
            ClientTransactionState::Proceeding { until } => {
                self.due = now.plus(timers.t2_ms).min(*until);
                TransactionTimerAction::Send(self.flow, self.bytes.clone())
            }
            ClientTransactionState::Completed | ClientTransactionState::Accepted => {
                TransactionTimerAction::Remove
            }
        }
    }
}
