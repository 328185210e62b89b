//! Handles the cluster's replies to the commands that the leg reconciler submitted, such as a new
//! call, an answer or a transfer.

use bytes::Bytes;
use media::MediaLegId;
use proto::v1::{self, RejectionCode};
use sip::{LegId, RegisterOutcome, RegisteredContact, TimestampMs, TransportFlow};

use super::{CallLegPhase, LegAcceptanceStatus, LegReconciler, StraySipMessage};
use crate::{
    refused_calls::RefusalReason,
    shard_messages::{CommandOutcome, CommandReplyTag},
};

impl LegReconciler {
    pub(crate) fn on_outcome(
        &mut self,
        now_ms: u64,
        ticket: CommandReplyTag,
        reply: CommandOutcome,
    ) {
        self.now_ms = now_ms;
        match ticket {
            CommandReplyTag::Offer { call, generation, .. } => {
                self.on_offer_outcome(now_ms, MediaLegId { call, leg: 1 }, generation, &reply)
            }
            CommandReplyTag::Answer { call, leg, generation, .. } => {
                self.on_answer_outcome(now_ms, MediaLegId { call, leg }, generation, &reply)
            }
            CommandReplyTag::End { call, leg, generation, .. } => {
                self.tombstone_leg(now_ms, MediaLegId { call, leg }, generation)
            }
            CommandReplyTag::Lost { call, leg, generation } => {
                self.on_lost_outcome(now_ms, MediaLegId { call, leg }, generation, &reply)
            }
            CommandReplyTag::Refer { call, leg, generation, .. } => {
                self.on_refer_outcome(now_ms, MediaLegId { call, leg }, generation, &reply)
            }
            // The leg's next order acknowledges the report.
            CommandReplyTag::RecordingCode { .. } => {}
            CommandReplyTag::Register(id) => {
                let outcome = match reply {
                    CommandOutcome::Accepted(registered) => {
                        RegisterOutcome::Accepted(registered.into_iter().map(sip_binding).collect())
                    }
                    CommandOutcome::Rejected(
                        RejectionCode::LimitReached | RejectionCode::UnknownGateway,
                    ) => RegisterOutcome::Unavailable,
                    CommandOutcome::Rejected(_) => RegisterOutcome::Refused,
                };
                self.endpoint.answer_register(TimestampMs(now_ms), id, outcome);
            }
        }
        self.process_effects(now_ms);
    }

    fn on_offer_outcome(
        &mut self,
        now_ms: u64,
        key: MediaLegId,
        generation: u32,
        reply: &CommandOutcome,
    ) {
        // The reply may be for an earlier leg that had the same key.
        let Some(tenant) =
            self.legs.get(&key).filter(|leg| leg.generation == generation).map(|leg| leg.tenant)
        else {
            return;
        };

        let invite = self.pending_invites.remove(&key);
        self.settle_refused_offer(key, matches!(reply, CommandOutcome::Accepted(_)));
        if self.emergency_calls.is_standalone(key.call) {
            if matches!(reply, CommandOutcome::Rejected(_)) {
                self.on_standalone_offer_rejected(key.call);
            }
            return;
        }

        let epoch = self.sync_epoch(tenant);
        let Some(leg) = self.legs.get_mut(&key) else { return };

        match reply {
            CommandOutcome::Accepted(_) => {
                leg.acceptance = LegAcceptanceStatus::Accepted;
                leg.sync_epoch = epoch;
                self.endpoint.mark_committed(LegId { tenant, call: key.call, leg: key.leg });
                // The first order may have arrived before this reply. Otherwise, limit the wait for
                // it.
                if leg.revision == 0 {
                    self.first_order_deadlines.push_back((
                        now_ms + self.config.first_order_timeout_ms,
                        key,
                        generation,
                    ));
                }
            }

            // The leg has already ended and that end was reported, so the rejection of the call
            // needs no action.
            CommandOutcome::Rejected(_) if !leg.is_active() => {}

            // The cluster rejected the new call as a duplicate, but it has already sent this
            // gateway a desired state for the leg (`revision > 0`). The existing call must
            // therefore be this one, so treat it as accepted.
            CommandOutcome::Rejected(RejectionCode::WrongState) if leg.revision > 0 => {
                leg.acceptance = LegAcceptanceStatus::Accepted
            }

            // Another gateway has the call already, and this INVITE is a retransmission of its
            // INVITE.
            CommandOutcome::Rejected(RejectionCode::WrongState) if invite.is_some() => {
                leg.acceptance = LegAcceptanceStatus::Unknown;
                self.forward_invite(key, tenant, invite);
            }

            // Record the refusal here, because the cluster keeps no call for it.
            CommandOutcome::Rejected(code) => {
                leg.acceptance = LegAcceptanceStatus::Unknown;
                if self.dial_standalone(now_ms, key.call) {
                    return;
                }
                self.config.metrics.calls_refused.inc();
                if let Some((flow, invite)) = invite {
                    let reason = RefusalReason::of_rejection(*code);
                    self.log_unaccepted_offer(tenant, flow, &invite, sip_status(*code), reason);
                }
                self.end_leg(now_ms, key, v1::EndCause::Rejected, sip_status(*code), "");
            }
        }
    }

    /// Forwards an INVITE to the gateway that owns its call. The INVITE is rejected if the call no
    /// longer exists.
    fn forward_invite(
        &mut self,
        key: MediaLegId,
        tenant: u32,
        invite: Option<(TransportFlow, Bytes)>,
    ) {
        let Some((flow, bytes)) = invite else { return };
        self.endpoint.forget_leg(LegId { tenant, call: key.call, leg: key.leg });
        self.set_phase(key, CallLegPhase::Ended);
        self.remove_leg(key);
        self.locate_stray(StraySipMessage { tenant: Some(tenant), call: key.call, flow, bytes });
    }

    /// Answers a phone's REFER according to the cluster's decision about the transfer.
    fn on_refer_outcome(
        &mut self,
        now_ms: u64,
        key: MediaLegId,
        generation: u32,
        reply: &CommandOutcome,
    ) {
        let Some(leg) =
            self.legs.get_mut(&key).filter(|leg| leg.generation == generation && leg.is_active())
        else {
            return;
        };
        let id = LegId { tenant: leg.tenant, call: key.call, leg: key.leg };
        leg.referring &= matches!(reply, CommandOutcome::Accepted(_));
        let status = match reply {
            CommandOutcome::Accepted(_) => 202,
            CommandOutcome::Rejected(
                RejectionCode::UnknownAgent | RejectionCode::UnknownNumber,
            ) => 404,
            // A withdrawn request names no leg.
            CommandOutcome::Rejected(RejectionCode::LimitReached | RejectionCode::UnknownLeg) => {
                503
            }
            CommandOutcome::Rejected(_) => 603,
        };
        // Answering the REFER fails only if the leg has just ended, so the error is ignored.
        let _ = self.endpoint.answer_refer(TimestampMs(now_ms), id, status);
    }

    /// Hangs up an outbound leg if the cluster rejected its answer, because the call has ended or
    /// went to another agent.
    fn on_answer_outcome(
        &mut self,
        now_ms: u64,
        key: MediaLegId,
        generation: u32,
        reply: &CommandOutcome,
    ) {
        let is_active =
            self.legs.get(&key).is_some_and(|leg| leg.generation == generation && leg.is_active());
        let is_standalone = self.emergency_calls.is_standalone(key.call);
        if is_active && !is_standalone && matches!(reply, CommandOutcome::Rejected(_)) {
            self.end_leg(now_ms, key, v1::EndCause::Ordered, 480, "Too late");
        }
    }
}

fn sip_binding(registered: v1::Registered) -> RegisteredContact {
    let v1::Registered { contact, expires_seconds, reg_id } = registered;
    RegisteredContact { contact, expires_seconds, reg_id }
}

/// Returns the SIP status for a call that the cluster has rejected.
fn sip_status(code: RejectionCode) -> u16 {
    match code {
        RejectionCode::UnknownNumber => 404,
        RejectionCode::Unspecified
        | RejectionCode::UnknownCall
        | RejectionCode::UnknownLeg
        | RejectionCode::UnknownAgent
        | RejectionCode::UnknownGateway
        | RejectionCode::WrongState
        | RejectionCode::LimitReached
        | RejectionCode::Stale
        | RejectionCode::Duplicate
        | RejectionCode::Unavailable
        | RejectionCode::Invalid => 503,
    }
}
