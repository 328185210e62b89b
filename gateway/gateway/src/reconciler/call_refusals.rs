//! Adds the calls that the SIP endpoint, the leg reconciler or the shard turns away to the refused
//! call log.

use media::MediaLegId;
use proto::v1::{self, Order, order::LegInstruction};
use sip::{DidAndAuthLookup as _, LegId, MessageHead, TransportFlow, WorkerThreadRoute};

use super::{LegAcceptanceStatus, LegReconciler, desired_leg_state::CALLER_LEG};
use crate::refused_calls::{OTHER_NUMBERS, Refusal, RefusalReason, RefusedInvite};

impl LegReconciler {
    /// Logs an error response to the INVITE that is being processed, unless its call was submitted
    /// to the shard.
    pub(super) fn log_error_response(&self, status: u16) {
        let Some(inbound) = &self.inbound else { return };
        let Some(invite) = &inbound.invite else { return };

        // Challenging an agent is normal authentication. A challenge to anyone else usually means
        // that a carrier's address matches no trunk.
        let is_stranger = |caller: &str| self.view.tenant_of_sip_user(caller).is_none();
        let status = match status {
            401 | 407 if sip::caller_of(invite).is_some_and(is_stranger) => 403,
            401 | 407 => return,
            status => status,
        };

        let leg = match sip::peek(&self.view.keys, invite) {
            WorkerThreadRoute::Call(call) => self.legs.get(&MediaLegId { call, leg: CALLER_LEG }),
            WorkerThreadRoute::Unroutable => None,
        };

        // The SIP endpoint has reached one of its own limits, so the call never got a leg.
        let is_at_limit = status == 503 && leg.is_none() && inbound.refusal_reason.is_none();
        if is_at_limit && self.view.trunk_of(inbound.flow.remote.ip()).is_some() {
            self.config.metrics.calls_refused.inc();
        }

        if leg.is_none_or(|leg| leg.acceptance == LegAcceptanceStatus::Unknown) {
            let refused = RefusedInvite {
                source: inbound.flow.remote.ip(),
                head: &MessageHead::read(invite),
                status,
                reason: inbound.refusal_reason,
                tenant: leg.map(|leg| leg.tenant),
            };
            self.config.refused_calls.record_invite(self.now_ms, Some(&*self.view), &refused);
        }
    }

    /// Logs an INVITE whose call was submitted to the shard, which has not accepted it.
    pub(super) fn log_unaccepted_offer(
        &self,
        tenant: u32,
        flow: TransportFlow,
        invite: &[u8],
        status: u16,
        reason: RefusalReason,
    ) {
        let refused = RefusedInvite {
            source: flow.remote.ip(),
            head: &MessageHead::read(invite),
            status,
            reason: Some(reason),
            tenant: Some(tenant),
        };
        self.config.refused_calls.record_invite(self.now_ms, Some(&*self.view), &refused);
    }

    /// Logs a call that got a 503 response while it was still waiting for the shard's reply.
    pub(super) fn log_offer_timeout(&self, key: MediaLegId) {
        let leg = self.legs.get(&key).filter(|leg| leg.acceptance == LegAcceptanceStatus::Pending);
        if let Some((leg, (flow, invite))) = leg.zip(self.pending_invites.get(&key)) {
            self.config.metrics.calls_refused.inc();
            let reason = RefusalReason::CLUSTER_UNAVAILABLE;
            self.log_unaccepted_offer(leg.tenant, *flow, invite, 503, reason);
        }
    }

    /// Logs the call of an order, if the order says that the shard turns it away.
    pub(super) fn log_routing_refusal(&self, key: MediaLegId, order: &Order) {
        let Some(refusal) = &order.refusal else { return };

        // A caller who has been answered, or is answered for a prompt, gets no error response.
        let is_answered = self.legs.get(&key).is_some_and(|leg| leg.answered);
        let status = match &order.want {
            Some(LegInstruction::Gone(gone)) if !is_answered => gone.sip_status,
            _ => 0,
        };

        let status = u16::try_from(status).unwrap_or_default();
        let reason = RefusalReason::of_routing(&refusal.cause);
        self.log_routed_call(key, Some(&refusal.number), status, reason);
    }

    /// Rejects an incoming call that the shard has accepted, because no RTP port is free.
    pub(super) fn refuse_without_rtp_port(&mut self, now_ms: u64, key: MediaLegId) {
        self.config.metrics.calls_refused.inc();
        self.log_routed_call(key, None, 503, RefusalReason::NO_RTP_PORT);
        self.end_leg(now_ms, key, v1::EndCause::Media, 503, "");
    }

    /// Logs a call for which the shard writes a call detail record. Without the shard's `number`, the
    /// To header is used if it names a DID.
    fn log_routed_call(
        &self,
        key: MediaLegId,
        number: Option<&str>,
        status: u16,
        reason: RefusalReason,
    ) {
        let Some(tenant) = self.legs.get(&key).map(|leg| leg.tenant) else { return };
        let id = LegId { tenant, call: key.call, leg: key.leg };
        let Some(flow) = self.endpoint.flow(id) else { return };

        let source = flow.remote.ip();
        let is_did = |user: &&str| self.view.resolve_did(user, source).is_some();
        let number = number.or_else(|| self.endpoint.called_user(id).filter(is_did));
        let number = number.unwrap_or(OTHER_NUMBERS);

        let trunk = self.view.trunk_of(source).map_or("", |trunk| trunk.name.as_str());
        let refusal = Refusal { tenant, trunk, source, number, status, reason, has_cdr: true };
        self.config.refused_calls.record(self.now_ms, refusal);
    }
}
