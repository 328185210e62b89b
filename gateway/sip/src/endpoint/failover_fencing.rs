//! Implements fencing, which prevents two gateways from controlling the same call.
//!
//! A gateway that has lost contact with a tenant's Raft shard cannot know whether its calls have
//! failed over, so it initiates no SIP requests for them. If they did fail over, it drops them
//! without sending any SIP message.

use super::incoming_call::send_trying;
use super::shared_endpoint_state::SharedEndpointState;
use super::{Endpoint, refer_transfer};
use crate::call_leg::LegState;
use crate::public_types::{LegId, TimestampMs};
use crate::timer_heap::{LegTimer, SipTimerId};
use crate::transaction::{ClientTransactionState, OutgoingRequestPurpose};

/// How long a SIP timer is postponed at a time while the gateway is out of contact with the
/// tenant's Raft leader (see `set_fenced`).
pub(super) const FENCE_RECHECK_MS: u64 = 500;

impl Endpoint {
    /// Fences or unfences a tenant's calls. They must be fenced while this gateway cannot tell
    /// whether they have failed over to another gateway.
    ///
    /// For fenced calls, timers do not send a BYE, rejection, re-INVITE or CANCEL, and the remote
    /// party is told to retry its re-INVITEs and UPDATEs later. Remote hangups and methods that the
    /// gateway calls explicitly still take effect.
    pub fn set_fenced(&mut self, tenant: u32, fenced: bool) {
        if fenced {
            self.core.fenced_tenants.insert(tenant);
        } else {
            self.core.fenced_tenants.remove(&tenant);
        }
    }

    /// Exempts a call that no other gateway can take over from fencing, or ends its exemption.
    pub fn set_unfenced(&mut self, call: u64, is_exempt: bool) {
        if is_exempt {
            self.core.unfenced_calls.insert(call);
        } else {
            self.core.unfenced_calls.remove(&call);
        }
    }

    /// Records that this incoming call is committed to the Raft log, and sends 100 Trying.
    ///
    /// Only a committed call can fail over to another gateway. An uncommitted call is therefore
    /// rejected after `setup_timeout_ms`, even while this gateway is out of contact with the Raft
    /// leader.
    pub fn mark_committed(&mut self, leg: LegId) {
        if let Some(leg) = self.legs.get_mut(&leg)
            && let LegState::Incoming(incoming) = &mut leg.state
        {
            incoming.committed = true;
            send_trying(&mut self.core, leg);
        }
    }

    /// Discards a call leg that has failed over to another gateway, together with its pending
    /// transactions. No SIP message is sent and no `Ended` event is emitted. Transactions that only
    /// retransmit an ACK are left to time out.
    pub fn forget_leg(&mut self, leg: LegId) {
        self.cancel_lookup(leg);
        self.flow_recoveries.remove(&leg);
        self.pending_byes.remove(&leg);
        let Some(removed) = self.legs.remove(&leg) else { return };
        if let LegState::Incoming(incoming) = &removed.state {
            self.core.remove_server_transaction(incoming.key);
        }
        refer_transfer::forget(&mut self.core, &removed);
        self.core.credentials.remove(&leg);
        let only_resends_ack = |state| {
            matches!(state, ClientTransactionState::Completed | ClientTransactionState::Accepted)
        };
        self.core.client_transactions.retain(|_, tx| tx.leg != leg || only_resends_ack(tx.state));
    }

    /// Postpones a call leg's timer while this gateway is out of contact with the tenant's Raft
    /// leader, because another gateway may have taken over the leg. Returns whether the timer was
    /// postponed.
    pub(super) fn postpone_if_fenced(
        &mut self,
        now: TimestampMs,
        id: LegId,
        timer: LegTimer,
    ) -> bool {
        if !self.core.is_fenced(id) || timer == LegTimer::Trying {
            return false;
        }
        let Some(leg) = self.legs.get_mut(&id) else { return false };
        if matches!((&leg.state, timer), (LegState::Incoming(incoming), LegTimer::Setup) if !incoming.committed)
        {
            return false;
        }
        // Do not postpone the retransmission of a 2xx response, which is harmless even if another
        // gateway now owns the leg. Postpone only its final timeout, which would hang up the call.
        let is_retransmission = match (&leg.state, timer) {
            (LegState::Established(established), LegTimer::Retransmit2xx) => {
                established.unacked.as_ref().is_some_and(|unacked| now < unacked.until)
            }
            _ => false,
        };
        if !is_retransmission {
            self.core.set_leg_timer(leg, timer, now.plus(FENCE_RECHECK_MS));
        }
        !is_retransmission
    }
}

impl SharedEndpointState {
    pub(super) fn is_fenced(&self, leg: LegId) -> bool {
        self.fenced_tenants.contains(&leg.tenant) && !self.unfenced_calls.contains(&leg.call)
    }

    /// Postpones the timeout of an unanswered INVITE or UPDATE while this gateway is out of contact
    /// with the tenant's Raft leader, because another gateway may have taken over the call. Returns
    /// whether the timeout was postponed.
    pub(super) fn extend_timeout_if_fenced(&mut self, now: TimestampMs, key: u64) -> bool {
        let is_fenced = self.client_transactions.get(&key).is_some_and(|tx| self.is_fenced(tx.leg));
        let Some(tx) = self.client_transactions.get_mut(&key) else { return false };
        let is_fenceable = matches!(
            tx.purpose,
            OutgoingRequestPurpose::Invite
                | OutgoingRequestPurpose::Reinvite
                | OutgoingRequestPurpose::Update
        );
        if !is_fenceable || !is_fenced {
            return false;
        }
        tx.due = now.plus(FENCE_RECHECK_MS);
        self.timers.arm(tx.due, SipTimerId::Client(key));
        true
    }
}
