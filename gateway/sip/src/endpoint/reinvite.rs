//! Outgoing re-INVITE and UPDATE requests on established legs, for media changes and session
//! refreshes.

use super::in_dialog_requests::{emit_dialog_state, update_remote_media};
use super::invite_routing::CALLER_LEG;
use super::shared_endpoint_state::{OutgoingRequest, SharedEndpointState};
use super::{Endpoint, failover, session_timer};
use crate::call_leg::{CallLeg, LegEventOutcome, LegState, PendingReinvite};
use crate::message_parser::{Method, Response};
use crate::message_writer;
use crate::public_types::{
    Codec, LegEndCause, LegId, LocalMedia, TimestampMs, TransportFlow, UnknownLegError,
};
use crate::timer_heap::LegTimer;
use crate::transaction::{
    ClientTransaction, ClientTransactionState, OutgoingRequestPurpose, SentInviteFields,
};

/// Delay before a re-INVITE or UPDATE is tried again because another transaction is in progress in
/// the dialog.
const BUSY_RETRY_MS: u64 = 500;
/// Delay between re-INVITE attempts while the remote party is unreachable after a gateway failover.
const UNREACHABLE_RETRY_MS: u64 = 1_000;
/// The delays before the first retries of a failover's re-INVITE that the remote party was too busy for.
/// It has usually overtaken the previous gateway's ACK, and the call lacks audio until it succeeds.
const QUICK_RETRIES_MS: [u64; 4] = [40, 80, 160, 320];

impl Endpoint {
    /// Sends a re-INVITE that changes the local media of an established call leg. Nothing is sent
    /// if the leg already uses `media`. The result is reported later by the `MediaChanged` and
    /// `Confirmed` effects.
    pub fn reoffer(
        &mut self,
        now: TimestampMs,
        leg: LegId,
        media: LocalMedia,
    ) -> Result<(), UnknownLegError> {
        let call_leg = self.legs.get_mut(&leg).ok_or(UnknownLegError(leg))?;
        let LegState::Established(established) = &mut call_leg.state else {
            return Err(UnknownLegError(leg));
        };
        // A re-INVITE must not change the encryption: an SRTP leg keeps its current key, and a
        // plain RTP leg gets no key.
        let secure = call_leg.audio.remote.is_some_and(|remote| remote.crypto.is_some());
        let key = call_leg.audio.local.and_then(|local| local.crypto).or(media.crypto);
        let media = LocalMedia { crypto: key.filter(|_| secure), ..media };
        if established.pending_request.is_some_and(|pending| pending.media == Some(media)) {
            established.pending_media = None;
        } else if established.media_stale || call_leg.audio.local != Some(media) {
            established.pending_media = Some(media);
            // Send the re-INVITE now, unless the leg was just answered after a failover and its 2xx
            // has no ACK yet. In that case, the retry timer sends it later.
            if !(established.media_stale && established.unacked.is_some()) {
                send_reinvite_or_refresh(&mut self.core, now, call_leg);
            }
        }
        Ok(())
    }

    /// Asks an established WebRTC leg to use `codec`, which is that of the leg it is bridged with.
    /// Does nothing for other legs.
    ///
    /// The browser is asked once for each change of `codec`. It may keep another codec, as it does
    /// while its network is poor.
    pub fn prefer_codec(&mut self, now: TimestampMs, leg: LegId, codec: Codec) {
        let Some(call_leg) = self.legs.get_mut(&leg) else { return };
        let LegState::Established(established) = &mut call_leg.state else { return };
        // After a failover, the leg's local media is still that of the previous gateway.
        if established.media_stale || self.core.is_fenced(leg) {
            return;
        }
        if !call_leg.audio.prefer_for_webrtc(codec, &self.core.config) {
            return;
        }

        // An offer that is in progress may still replace the current codec.
        let offered = established.pending_request.and_then(|pending| pending.media);
        let is_in_use = call_leg.audio.remote.is_some_and(|remote| remote.codec == codec);
        if is_in_use && offered.is_none() {
            return;
        }

        established.pending_media = established.pending_media.or(offered).or(call_leg.audio.local);
        send_reinvite_or_refresh(&mut self.core, now, call_leg);
    }

    pub(super) fn on_reinvite_response(
        &mut self,
        now: TimestampMs,
        flow: TransportFlow,
        key: u64,
        mut tx: ClientTransaction,
        response: &Response,
    ) {
        let id = tx.leg;
        match (tx.state, response.status) {
            (
                ClientTransactionState::Trying { .. } | ClientTransactionState::Proceeding { .. },
                100..=199,
            ) => {
                let until = now.plus(self.core.config.timers.transaction_timeout_ms());
                self.core.enter_proceeding(key, &mut tx, until);
                self.core.client_transactions.insert(key, tx);
            }
            (
                ClientTransactionState::Trying { .. } | ClientTransactionState::Proceeding { .. },
                200..=299,
            ) => {
                let cseq = tx
                    .invite_parts
                    .as_ref()
                    .map_or(response.cseq, |invite_parts| invite_parts.cseq);
                if let Some(leg) = self.legs.get(&id) {
                    tx.bytes = self.core.ack_with_credentials(id, &leg.dialog, cseq, &tx.bytes);
                    tx.flow = leg.dialog.flow;
                    self.core.enter_accepted(now, key, tx);
                }
                let outcome = self.on_reinvite_accepted(now, flow, id, key, response);
                self.apply_outcome(id, outcome);
            }
            (
                ClientTransactionState::Trying { .. } | ClientTransactionState::Proceeding { .. },
                _,
            ) => {
                let ack = super::outgoing_call::build_from_invite(
                    &tx.bytes,
                    "ACK",
                    Some(&response.to),
                    |_| {},
                );
                self.core.send(tx.flow, ack.clone());
                tx.bytes = ack;
                self.core.enter_completed(now, key, tx);
                let outcome = self.on_reinvite_rejected(now, id, key, response.status);
                self.apply_outcome(id, outcome);
            }
            (ClientTransactionState::Completed, 300..)
            | (ClientTransactionState::Accepted, 200..=299) => {
                self.core.send(tx.flow, tx.bytes.clone());
                self.core.client_transactions.insert(key, tx);
            }
            (ClientTransactionState::Completed | ClientTransactionState::Accepted, _) => {
                self.core.client_transactions.insert(key, tx);
            }
        }
    }

    pub(super) fn on_update_response(
        &mut self,
        now: TimestampMs,
        flow: TransportFlow,
        key: u64,
        tx: &ClientTransaction,
        response: &Response,
    ) {
        let outcome = match response.status {
            200..=299 => self.on_reinvite_accepted(now, flow, tx.leg, key, response),
            status => self.on_reinvite_rejected(now, tx.leg, key, status),
        };
        self.apply_outcome(tx.leg, outcome);
    }

    fn on_reinvite_accepted(
        &mut self,
        now: TimestampMs,
        flow: TransportFlow,
        id: LegId,
        key: u64,
        response: &Response,
    ) -> LegEventOutcome {
        let core = &mut self.core;
        let Some(leg) = self.legs.get_mut(&id) else { return LegEventOutcome::Continues };
        let LegState::Established(established) = &mut leg.state else {
            return LegEventOutcome::Continues;
        };
        let Some(pending) = established.pending_request.take_if(|pending| pending.key == key)
        else {
            return LegEventOutcome::Continues;
        };
        let stale = established.media_stale && pending.media.is_some();
        if stale {
            established.media_stale = false;
            // Stop waiting for the ACK of the initial INVITE. The caller has accepted a re-INVITE,
            // so it must have received the original 2xx.
            established.confirmed = true;
            established.unacked = None;
            let termination = established.termination.take();
            leg.deadlines[LegTimer::Retransmit2xx as usize] = TimestampMs(0);
            // Forget the remote media from before the gateway failover, so that the SDP in this
            // response is reported as a media change even if it is identical.
            if !response.body.is_empty() {
                leg.audio.remote = None;
            }
            if let Some(termination) = termination {
                core.hang_up(now, id, &mut leg.dialog, termination.status, &termination.reason);
                return LegEventOutcome::Ended(LegEndCause::Ordered, 200);
            }
        }
        let refreshed = leg.dialog.refresh_target(&response.fields, flow);
        // RFC 4028 7.2: a response without Session-Expires turns the session timer off.
        let session_timer = session_timer::from_response(&response.fields);
        let timer_changed = leg.session_timer != session_timer;
        leg.session_timer = session_timer;
        session_timer::start(core, now, leg);
        if let Some(media) = pending.media {
            leg.audio.local = Some(media);
        }
        if !response.body.is_empty() {
            match leg.audio.parse_answer(&response.body, &core.config) {
                Ok(media) => {
                    update_remote_media(core, leg, media);
                }
                Err(_) => {
                    core.hang_up(now, id, &mut leg.dialog, 488, "no common codec");
                    return LegEventOutcome::Ended(LegEndCause::Media, response.status);
                }
            }
        }
        if refreshed || timer_changed || pending.media.is_some() {
            emit_dialog_state(core, leg);
        }
        if let LegState::Established(established) = &leg.state
            && established.pending_media.is_some()
        {
            send_reinvite_or_refresh(core, now, leg);
        }
        LegEventOutcome::Continues
    }

    fn on_reinvite_rejected(
        &mut self,
        now: TimestampMs,
        id: LegId,
        key: u64,
        status: u16,
    ) -> LegEventOutcome {
        // 430 Flow Failed (RFC 5626 11): the gateway that held the phone's connection has lost it.
        if status == 430 && self.await_new_flow(now, key, id, OutgoingRequestPurpose::Reinvite) {
            return LegEventOutcome::Continues;
        }
        // These statuses mean that the remote party is unreachable or no longer knows the dialog
        // (RFC 3261 12.2.1.2).
        if matches!(status, 408 | 430 | 481) {
            return self.on_in_dialog_failure(now, id, key, status);
        }
        let core = &mut self.core;
        let Some(leg) = self.legs.get_mut(&id) else { return LegEventOutcome::Continues };
        let LegState::Established(established) = &mut leg.state else {
            return LegEventOutcome::Continues;
        };
        let Some(pending) = established.pending_request.take_if(|pending| pending.key == key)
        else {
            return LegEventOutcome::Continues;
        };
        // After a gateway failover, the leg has no audio until this re-INVITE succeeds. Retry after
        // a temporary error, and end the leg after any other error.
        let may_return = established.may_return && now < established.reconnect_deadline;
        let is_temporary = matches!(status, 491 | 500)
            || (established.media_stale && (may_return || matches!(status, 501..=599)));
        if established.media_stale && !is_temporary {
            let cause = if status == 488 { LegEndCause::Media } else { LegEndCause::Failed };
            if !core.is_fenced(id) {
                core.hang_up(now, id, &mut leg.dialog, status, "not taken over");
            }
            return LegEventOutcome::Ended(cause, status);
        }
        if is_temporary {
            // RFC 3261 14.1: before retrying a re-INVITE, the side that created the Call-ID waits
            // 2.1 to 4 s and the other side up to 2 s. The jitter is deterministic.
            let jitter_ms = core.keys.keyed_hash(b'D', &[&key.to_le_bytes()]) % 1_900;
            let mut wait_ms = if id.leg == CALLER_LEG { jitter_ms } else { 2_100 + jitter_ms };
            if established.media_stale
                && matches!(status, 491 | 500)
                && let Some(&quick_ms) =
                    QUICK_RETRIES_MS.get(usize::from(established.quick_retries))
            {
                established.quick_retries += 1;
                wait_ms = quick_ms;
            }

            established.pending_media = established.pending_media.or(pending.media);
            if established.media_stale {
                failover::ack_for_previous_gateway(core, leg);
            }
            core.set_leg_timer(leg, LegTimer::Retry, now.plus(wait_ms));
        } else if pending.media.is_none() {
            // Restart the session timer, because even a rejected refresh shows that the remote
            // party is alive (RFC 4028 10). If the refresh was an UPDATE, repeat it as a re-INVITE,
            // because some devices advertise UPDATE but reject it.
            session_timer::start(core, now, leg);
            if std::mem::take(&mut leg.dialog.supports_update) {
                send_reinvite_or_refresh(core, now, leg);
            }
        }
        LegEventOutcome::Continues
    }

    /// Handles the failure of an in-dialog request, and hangs up unless a retry can help.
    pub(super) fn on_in_dialog_failure(
        &mut self,
        now: TimestampMs,
        id: LegId,
        key: u64,
        status: u16,
    ) -> LegEventOutcome {
        let Some(leg) = self.legs.get_mut(&id) else { return LegEventOutcome::Continues };

        // 503 stands for a transport failure here, after which another address may work.
        let is_failover_request = matches!(&leg.state, LegState::Established(it)
            if it.media_stale && it.pending_request.is_some_and(|pending| pending.key == key));
        let has_untried_address =
            status == 503 && is_failover_request && self.core.use_next_flow(leg);

        match &mut leg.state {
            LegState::Established(established) if has_untried_address => {
                established.requeue_request(key);
                self.core.set_leg_timer(leg, LegTimer::Retry, now.plus(1));
                LegEventOutcome::Continues
            }
            // The 2xx that was sent after the failover has no ACK yet, so the remote party may not
            // know the dialog. Retry the re-INVITE later.
            LegState::Established(established)
                if established.media_stale && established.unacked.is_some() =>
            {
                if let Some(pending) =
                    established.pending_request.take_if(|pending| pending.key == key)
                {
                    established.pending_media = established.pending_media.or(pending.media);
                    let retry_at = now.plus(self.core.config.timers.t1_ms.saturating_mul(4));
                    self.core.set_leg_timer(leg, LegTimer::Retry, retry_at);
                }
                LegEventOutcome::Continues
            }
            // After a failover, the phone may still reconnect through another gateway, so retry
            // until the reconnect deadline.
            LegState::Established(established)
                if established.media_stale
                    && status != 481
                    && now < established.reconnect_deadline =>
            {
                if let Some(pending) =
                    established.pending_request.take_if(|pending| pending.key == key)
                {
                    established.pending_media = established.pending_media.or(pending.media);
                    let retry_at =
                        now.plus(UNREACHABLE_RETRY_MS).min(established.reconnect_deadline);
                    self.core.set_leg_timer(leg, LegTimer::Retry, retry_at);
                }
                LegEventOutcome::Continues
            }
            LegState::Established(established)
                if established.pending_request.is_some_and(|pending| pending.key == key) =>
            {
                // A caller who no longer knows the call has sent their BYE to the failed gateway.
                // In a drain, that BYE would have arrived. An agent's phone is not taken to have
                // hung up, because its caller would then not return to the queue.
                let missed_bye = status == 481
                    && is_failover_request
                    && !established.may_return
                    && id.leg == CALLER_LEG;
                let cause = if missed_bye { LegEndCause::Hangup } else { LegEndCause::Failed };

                if !self.core.is_fenced(id) {
                    self.core.hang_up(now, id, &mut leg.dialog, status, "dialog broken");
                }
                LegEventOutcome::Ended(cause, status)
            }
            LegState::Established(_) | LegState::Incoming(_) | LegState::Outgoing(_) => {
                LegEventOutcome::Continues
            }
        }
    }
}

/// Sends a re-INVITE if a media change is pending, and a session refresh otherwise.
pub(super) fn send_reinvite_or_refresh(
    core: &mut SharedEndpointState,
    now: TimestampMs,
    leg: &mut CallLeg,
) {
    let LegState::Established(established) = &mut leg.state else { return };
    let awaits_ack =
        (established.unacked.is_some() || !established.confirmed) && !established.media_stale;
    if established.pending_request.is_some() || awaits_ack {
        return core.set_leg_timer(leg, LegTimer::Retry, now.plus(BUSY_RETRY_MS));
    }
    if now < established.dns_deadline {
        let deadline = established.dns_deadline;
        return core.set_leg_timer(leg, LegTimer::Retry, deadline);
    }

    leg.deadlines[LegTimer::Retry as usize] = TimestampMs(0);
    let media = established.pending_media.take();
    let update = media.is_none() && leg.dialog.supports_update;
    leg.dialog.local_cseq += 1;
    let cseq = leg.dialog.local_cseq;
    let (method, purpose) = if update {
        (Method::Update, OutgoingRequestPurpose::Update)
    } else {
        (Method::Invite, OutgoingRequestPurpose::Reinvite)
    };
    let branch = core.branch(leg.id, method.name(), cseq, &leg.dialog.remote_tag);
    let key = core.method_key(&branch, method);
    let mut out = leg.dialog.request(method.name(), cseq, &core.host_port, &branch);
    core.write_dialog_contact(&leg.dialog, &mut out, &leg.token, leg.dialog.flow.transport);
    message_writer::field(&mut out, "Supported", message_writer::SUPPORTED);
    message_writer::field(&mut out, "Allow", message_writer::ALLOW);
    message_writer::field(&mut out, "User-Agent", &core.config.user_agent);
    if let Some(session) = leg.session_timer {
        message_writer::field(
            &mut out,
            "Min-SE",
            &core.config.limits.session_seconds_min.to_string(),
        );
        message_writer::field(
            &mut out,
            "Session-Expires",
            &format!(
                "{};refresher={}",
                session.seconds,
                if session.local_refresher { "uac" } else { "uas" }
            ),
        );
    }
    let bytes = if update {
        message_writer::finish(out)
    } else {
        // Generate new SDP only if the media changes or no SDP is stored. A session refresh resends
        // the previous SDP unchanged (RFC 4028 7.4).
        let new_media = if leg.audio.sdp.is_empty() { media.or(leg.audio.local) } else { media };
        if let Some(local) = new_media {
            leg.audio.offer(local, &core.config);
        }
        message_writer::finish_sdp(out, &leg.audio.sdp)
    };
    established.pending_request = Some(PendingReinvite { key, media });
    let remaining_ms = if established.media_stale {
        established.reconnect_deadline.0.saturating_sub(now.0)
    } else {
        0
    };
    let invite_parts = (!update).then(|| Box::new(reinvite_parts(leg, cseq)));
    let timeout_ms = core.config.timers.transaction_timeout_ms();
    // After a failover, the request must time out no later than the remote party's deadline for
    // reconnecting.
    let timeout_ms = if remaining_ms > 0 { timeout_ms.min(remaining_ms) } else { timeout_ms };
    core.send_request(
        now,
        key,
        OutgoingRequest {
            purpose,
            leg: leg.id,
            flow: leg.dialog.flow,
            bytes,
            invite_parts,
            timeout_ms,
        },
    );
}

fn reinvite_parts(leg: &CallLeg, cseq: u32) -> SentInviteFields {
    let dialog = &leg.dialog;
    SentInviteFields {
        uri: dialog.target.clone(),
        local: dialog.local.clone(),
        remote: dialog.remote.clone(),
        call_id: dialog.call_id.clone(),
        cseq,
        tag: dialog.remote_tag.clone(),
        abandoned: false,
        cancelled: false,
    }
}
