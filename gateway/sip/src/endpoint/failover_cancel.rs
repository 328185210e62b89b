//! Cancels an INVITE that another gateway sent before a failover (RFC 3261 9.1). Every gateway
//! derives the same Via branch, so the CANCEL matches the callee's transaction. No call leg is
//! created, so a 2xx that still arrives is handled as a stray response.

use super::Endpoint;
use super::outgoing_call::early_dialog;
use super::shared_endpoint_state::OutgoingRequest;
use crate::call_leg::{InviteAttempt, TerminationReason};
use crate::message_parser::Method;
use crate::public_types::{
    EndpointEffect, InviteParams, LegEndCause, LegId, SrtpPolicy, TimestampMs,
};
use crate::transaction::OutgoingRequestPurpose;
use crate::{leg_tag, message_writer};

/// The details of a CANCEL that is sent on behalf of a failed gateway.
#[derive(Debug, Clone)]
pub(super) struct ForeignCancel {
    /// The `host:port` in the failed gateway's Via header.
    gateway: String,
    reason: TerminationReason,
}

impl Endpoint {
    /// Stops a phone from ringing after a failover, by cancelling the INVITE that the failed
    /// gateway sent. `previous_gateway` is the `host:port` from that gateway's Via header.
    /// `status` and `reason` go into the Reason header, as in `Endpoint::end`.
    ///
    /// `EndpointEffect::Ended` is emitted immediately, because the 487 response goes to the failed
    /// gateway. The CANCEL is retransmitted until it is answered.
    #[allow(clippy::needless_pass_by_value)] // `InviteParams` is passed by value for consistency with `Endpoint::invite`.
    pub fn cancel_foreign_invite(
        &mut self,
        now: TimestampMs,
        leg: LegId,
        invite: InviteParams,
        previous_gateway: &str,
        (status, reason): (u16, &str),
    ) {
        if self.legs.contains_key(&leg) || self.pending_lookups.contains_key(&leg) {
            // This gateway sent the INVITE itself, so the leg is cancelled in the normal way.
            let _ = self.end(now, leg, status, reason);
            return;
        }
        let reason = TerminationReason { status, reason: reason.to_owned() };
        let cancel = ForeignCancel { gateway: previous_gateway.to_owned(), reason };
        let attempt = InviteAttempt::new(invite);
        if let Some(attempt) = self.resolve_next_hop(now, leg, attempt, Some(cancel.clone())) {
            self.cancel_as_gateway(now, leg, &attempt.invite, &cancel);
        }
        self.core.emit(EndpointEffect::Ended { leg, cause: LegEndCause::Ordered, status: 0 });
    }

    pub(super) fn cancel_as_gateway(
        &mut self,
        now: TimestampMs,
        leg: LegId,
        invite: &InviteParams,
        cancel: &ForeignCancel,
    ) {
        // The CANCEL must carry the previous gateway's address to match its INVITE.
        let local_host_port = std::mem::replace(&mut self.core.host_port, cancel.gateway.clone());
        self.cancel_all_attempts(now, leg, invite, &cancel.reason);
        self.core.host_port = local_host_port;
    }

    fn cancel_all_attempts(
        &mut self,
        now: TimestampMs,
        leg: LegId,
        invite: &InviteParams,
        reason: &TerminationReason,
    ) {
        let Some((target, flow, route)) = self.route_invite(invite) else { return };
        let token = leg_tag::encode(&self.core.keys, leg);
        let invite_parts = self.build_invite_parts(leg, &token, &target, invite, invite.cseq());
        let dialog = early_dialog(&invite_parts, flow, route);
        // A CANCEL must have its INVITE's CSeq, but the previous gateway may have resent the INVITE
        // with a higher one. Send a CANCEL for each possible retry: with digest credentials,
        // without SRTP and without WebRTC.
        let attempt = InviteAttempt::new(invite.clone());
        let without_srtp = (invite.srtp == SrtpPolicy::Optional)
            .then(|| InviteAttempt { without_srtp: true, ..attempt.clone() });
        let without_webrtc = self
            .core
            .may_be_browser(&target, flow)
            .then(|| InviteAttempt { without_webrtc: true, ..attempt.clone() });
        let first_cseqs = std::iter::once(attempt)
            .chain(without_srtp)
            .chain(without_webrtc)
            .map(|attempt| attempt.cseq());
        for cseq in
            first_cseqs.flat_map(|first| first..=first + 2 * u32::from(invite.login.is_some()))
        {
            let branch = self.core.branch(leg, "INVITE", cseq, b"");
            let key = self.core.client_key(branch.as_bytes(), Method::Cancel);
            if self.core.client_transactions.contains_key(&key) {
                continue;
            }
            let mut out = dialog.request("CANCEL", cseq, &self.core.host_port, &branch);
            message_writer::reason(&mut out, reason.status, &reason.reason);
            let (purpose, bytes) = (OutgoingRequestPurpose::Cancel, message_writer::finish(out));
            let timeout_ms = self.core.config.timers.transaction_timeout_ms();
            self.core.send_request(
                now,
                key,
                OutgoingRequest { purpose, leg, flow, bytes, invite_parts: None, timeout_ms },
            );
        }
    }
}
