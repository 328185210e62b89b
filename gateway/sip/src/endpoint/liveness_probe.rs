//! Checks with an in-dialog OPTIONS (RFC 3261 11) whether a silent remote party is still present.
//! Any response except 408 and 481 counts as success.

use super::Endpoint;
use super::failover::RECONNECT_TIMEOUT_MS;
use super::shared_endpoint_state::OutgoingRequest;
use crate::call_leg::{CallLeg, LegEventOutcome, LegState};
use crate::message_parser::Method;
use crate::message_writer;
use crate::public_types::{LegEndCause, LegId, TimestampMs};
use crate::transaction::OutgoingRequestPurpose;

/// Timeout of a liveness probe. Over UDP the request is sent six times within it.
pub(super) const PROBE_TIMEOUT_MS: u64 = 15_000;

/// Returns the timeout of the OPTIONS liveness probe for a leg. A WebRTC leg gets the longer
/// failover timeout, because the browser may be reloading its page.
pub(super) fn probe_timeout_ms(leg: &CallLeg) -> u64 {
    if leg.audio.webrtc.is_some() { RECONNECT_TIMEOUT_MS } else { PROBE_TIMEOUT_MS }
}

impl Endpoint {
    /// Sends a liveness probe on an established leg. If there is no response, the leg ends with
    /// `EndCause::Failed`.
    pub fn probe_liveness(&mut self, now: TimestampMs, leg: LegId) {
        let Some(call_leg) = self.legs.get_mut(&leg) else { return };
        // Probe only a confirmed leg that has finished any failover. If a re-INVITE or UPDATE is
        // pending, that request serves as the probe.
        if !matches!(&call_leg.state, LegState::Established(established) if established.confirmed && !established.media_stale && established.pending_request.is_none())
        {
            return;
        }
        let core = &mut self.core;
        call_leg.dialog.local_cseq += 1;
        let cseq = call_leg.dialog.local_cseq;
        let branch = core.branch(leg, "OPTIONS", cseq, &call_leg.dialog.remote_tag);
        let key = core.client_key(branch.as_bytes(), Method::Options);
        let mut out = call_leg.dialog.request("OPTIONS", cseq, &core.host_port, &branch);
        message_writer::field(&mut out, "Accept", "application/sdp");
        message_writer::field(&mut out, "User-Agent", &core.config.user_agent);
        let (flow, bytes, timeout_ms) =
            (call_leg.dialog.flow, message_writer::finish(out), probe_timeout_ms(call_leg));
        core.send_request(
            now,
            key,
            OutgoingRequest {
                purpose: OutgoingRequestPurpose::LivenessProbe,
                leg,
                flow,
                bytes,
                invite_parts: None,
                timeout_ms,
            },
        );
    }

    /// Handles the result of a liveness probe. A timeout is reported as 408.
    pub(super) fn on_liveness_result(&mut self, now: TimestampMs, id: LegId, status: u16) {
        if !matches!(status, 408 | 481) || self.core.is_fenced(id) {
            return;
        }
        let Some(leg) =
            self.legs.get_mut(&id).filter(|leg| matches!(leg.state, LegState::Established(_)))
        else {
            return;
        };
        self.core.hang_up(now, id, &mut leg.dialog, status, "no sign of life");
        self.apply_outcome(id, LegEventOutcome::Ended(LegEndCause::Failed, status));
    }
}
