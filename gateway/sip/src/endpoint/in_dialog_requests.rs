//! Handles incoming in-dialog requests: BYE, re-INVITE, UPDATE, INFO, OPTIONS and ACK.

use super::incoming_call::{InviteSuccessResponse, reject_invite, send_2xx, write_capabilities};
use super::message_dispatch::ACCEPT;
use super::outgoing_call::set_early_media;
use super::request_validation::{RequestRejection, has_content_type, validate_in_dialog};
use super::shared_endpoint_state::SharedEndpointState;
use super::{Endpoint, dtmf_info, hand_back, prack, refer_transfer, session_timer};
use crate::call_leg::{CallLeg, LegEventOutcome, LegState};
use crate::message_parser::{Method, Request};
use crate::public_types::{EndpointEffect, LegEndCause, LegId, TimestampMs, TransportFlow};
use crate::sdp;
use crate::timer_heap::LegTimer;
use crate::transaction::{ServerTransaction, ServerTransactionState};
use crate::{message_writer, stateless_proxy};

/// How long to wait before sending a re-INVITE when an ACK arrives without the required SDP answer.
/// The delay lets the remote party send its own offer first.
const MISSING_ANSWER_DELAY_MS: u64 = 1_000;

impl Endpoint {
    pub(super) fn on_in_dialog_request(
        &mut self,
        now: TimestampMs,
        flow: TransportFlow,
        key: u64,
        request: &Request,
    ) {
        let Some(id) = self.find_leg(request) else {
            // The request matches no local dialog, so respond with 481 (RFC 3261 12.2.2). Its
            // dialog belongs to another gateway, or its tag is forged.
            return self.core.respond_stateless(&request.template, 481, &[]);
        };
        let core = &mut self.core;
        let Some(leg) = self.legs.get_mut(&id) else { return };
        // If another gateway relayed the request, use its original source.
        let flow = stateless_proxy::original_source(&core.keys, request).unwrap_or(flow);
        // RFC 3261 12.2.2: a lower CSeq means that the request is out of order.
        if request.cseq < leg.dialog.remote_cseq {
            return core.respond_stateless(&request.template, 500, &[]);
        }
        leg.dialog.remote_cseq = request.cseq;
        if request.method != Method::Bye
            && let Err(rejection) = validate_in_dialog(request)
        {
            return reject(core, now, key, request, leg, &rejection);
        }
        if matches!(request.method, Method::Invite | Method::Update) && core.is_fenced(id) {
            return reject(core, now, key, request, leg, &RequestRejection::retry_later(500));
        }
        let mut leg_outcome = LegEventOutcome::Continues;
        let outcome = match request.method {
            Method::Bye => {
                leg_outcome = on_bye(core, now, key, request, leg);
                Ok(())
            }
            Method::Invite => on_reinvite(core, now, flow, key, request, leg),
            Method::Update => on_update(core, now, flow, key, request, leg),
            Method::Info => dtmf_info::on_info(core, now, key, request, leg),
            Method::Options => {
                let mut out = request.template.response(200, &leg.token);
                write_capabilities(core, &mut out);
                message_writer::field(&mut out, "Accept", ACCEPT);
                core.reply(now, key, request.template.flow, message_writer::finish(out));
                Ok(())
            }
            Method::Refer => refer_transfer::on_refer(core, now, key, request, leg),
            Method::Prack => prack::on_prack(core, now, key, request, leg),
            Method::Notify => hand_back::on_notify(core, now, key, request, leg),
            Method::Unsupported | Method::Subscribe => Err(405.into()),
            Method::Unknown | Method::Register | Method::Ack | Method::Cancel => Err(501.into()),
        };
        if let Err(rejection) = outcome {
            reject(core, now, key, request, leg, &rejection);
        } else if matches!(request.method, Method::Invite | Method::Update) {
            // A successful re-INVITE or UPDATE shows that the remote party is reachable, so any
            // search for a new route to it can stop.
            self.on_remote_reachable(now, id);
        }
        self.apply_outcome(id, leg_outcome);
    }

    /// Handles the ACK for a 2xx that this side sent.
    pub(super) fn on_2xx_ack(&mut self, now: TimestampMs, id: LegId, request: &Request) {
        let Some(leg) = self.legs.get_mut(&id) else { return };
        let leg_outcome = on_2xx_ack(&mut self.core, now, leg, request);
        self.apply_outcome(id, leg_outcome);
    }
}

/// Rejects an in-dialog request and stores the response for retransmissions. A rejected INVITE
/// waits for its ACK.
fn reject(
    core: &mut SharedEndpointState,
    now: TimestampMs,
    key: u64,
    request: &Request,
    leg: &CallLeg,
    rejection: &RequestRejection,
) {
    let mut out = request.template.response(rejection.status, &leg.token);
    for (name, value) in &rejection.fields {
        message_writer::field(&mut out, name, value);
    }
    core.write_status_headers(&mut out, rejection.status);
    let bytes = message_writer::finish(out);
    let flow = request.template.flow;
    if request.method != Method::Invite {
        return core.reply(now, key, flow, bytes);
    }
    core.send(flow, bytes.clone());
    let mut tx = ServerTransaction::proceeding(flow, Some(leg.id));
    tx.response = bytes.clone();
    tx.reject(now, &core.config.timers, bytes);
    core.insert_server_transaction(key, tx);
}

fn on_bye(
    core: &mut SharedEndpointState,
    now: TimestampMs,
    key: u64,
    request: &Request,
    leg: &mut CallLeg,
) -> LegEventOutcome {
    let mut out = request.template.response(200, &leg.token);
    message_writer::field(&mut out, "Server", &core.config.user_agent);
    core.reply(now, key, request.template.flow, message_writer::finish(out));
    match &leg.state {
        // RFC 3261 15.1.2: a BYE before the final response also terminates the INVITE.
        LegState::Incoming(_) => {
            reject_invite(core, now, leg, 487, "");
            LegEventOutcome::Ended(LegEndCause::Cancelled, 487)
        }
        LegState::Outgoing(_) | LegState::Established(_) => {
            LegEventOutcome::Ended(LegEndCause::Hangup, 200)
        }
    }
}

fn on_reinvite(
    core: &mut SharedEndpointState,
    now: TimestampMs,
    flow: TransportFlow,
    key: u64,
    request: &Request,
    leg: &mut CallLeg,
) -> Result<(), RequestRejection> {
    apply_implicit_ack(core, leg, request.cseq);
    let LegState::Established(established) = &leg.state else {
        // Ask the remote party to retry this re-INVITE later, because the initial INVITE has no
        // final response yet (RFC 3261 14.2).
        return Err(RequestRejection::retry_later(500));
    };
    if established.pending_request.is_some() {
        return Err(491.into());
    }
    // Ask the remote party to retry its re-INVITE later in two cases: the gateway's last 2xx
    // response is still unacknowledged, or this gateway has not yet renegotiated the media after a
    // failover.
    if established.unacked.is_some() || established.media_stale {
        return Err(RequestRejection::retry_later(500));
    }
    let (session, session_headers) = negotiate_session_timer(core, request)?;
    let changed = answer_offer(core, request, leg)?;
    let offered = request.body.is_empty();
    if offered {
        regenerate_offer(core, leg);
    }
    let refreshed = leg.dialog.refresh_target(&request.fields, flow);
    let mut out = request.template.response(200, &leg.token);
    core.write_dialog_contact(&leg.dialog, &mut out, &leg.token, request.template.flow.transport);
    out.extend_from_slice(session_headers.as_bytes());
    write_capabilities(core, &mut out);
    let ok = message_writer::finish_sdp(out, &leg.audio.sdp);
    let state = ServerTransactionState::Accepted;
    let due = now.plus(core.config.timers.transaction_timeout_ms());
    let tx = ServerTransaction::proceeding(request.template.flow, Some(leg.id));
    core.insert_server_transaction(key, ServerTransaction { state, due, ..tx });
    let state_changed = changed || refreshed || leg.session_timer != session;
    send_2xx(
        core,
        now,
        leg,
        InviteSuccessResponse {
            flow: request.template.flow,
            response: ok,
            cseq: request.cseq,
            carries_offer: offered,
            state_changed,
        },
    );
    leg.session_timer = session;
    session_timer::start(core, now, leg);
    Ok(())
}

/// Treats a new re-INVITE as an implicit ACK of the previous 2xx (RFC 5407 3.1.4), unless that ACK
/// must carry an SDP answer.
fn apply_implicit_ack(core: &mut SharedEndpointState, leg: &mut CallLeg, cseq: u32) {
    let LegState::Established(established) = &mut leg.state else { return };
    let implied = |unacked: &mut Box<crate::call_leg::Unacked2xx>| {
        !unacked.carries_offer && unacked.cseq < cseq
    };
    if established.termination.is_some()
        || established.media_stale
        || established.unacked.take_if(implied).is_none()
    {
        return;
    }
    established.confirmed = true;
    leg.deadlines[LegTimer::Retransmit2xx as usize] = TimestampMs(0);
    emit_dialog_state(core, leg);
}

fn on_update(
    core: &mut SharedEndpointState,
    now: TimestampMs,
    flow: TransportFlow,
    key: u64,
    request: &Request,
    leg: &mut CallLeg,
) -> Result<(), RequestRejection> {
    if !request.body.is_empty() {
        // RFC 3311 5.2: only one offer may be outstanding.
        match &leg.state {
            LegState::Established(established) if established.pending_request.is_some() => {
                return Err(491.into());
            }
            LegState::Established(established) if established.media_stale => {
                return Err(RequestRejection::retry_later(500));
            }
            LegState::Established(established)
                if established.unacked.as_ref().is_none_or(|unacked| !unacked.carries_offer) => {}
            // RFC 3262 section 5: once the initial offer has been answered in a reliable
            // provisional response, the remote party may send a new offer.
            LegState::Outgoing(outgoing) if outgoing.early_media.is_some() => {}
            LegState::Incoming(offered)
                if offered.reliable.sdp_answered && offered.reliable.awaiting_prack.is_none() => {}
            LegState::Established(_) | LegState::Incoming(_) | LegState::Outgoing(_) => {
                return Err(RequestRejection::retry_later(500));
            }
        }
    }
    // RFC 4028 section 4: session timers are negotiated only for established sessions.
    let (session, session_headers) = match &leg.state {
        LegState::Established(_) => negotiate_session_timer(core, request)?,
        LegState::Incoming(_) | LegState::Outgoing(_) => (None, String::new()),
    };
    let changed = answer_offer(core, request, leg)?;
    let refreshed = leg.dialog.refresh_target(&request.fields, flow);
    let mut out = request.template.response(200, &leg.token);
    core.write_dialog_contact(&leg.dialog, &mut out, &leg.token, request.template.flow.transport);
    out.extend_from_slice(session_headers.as_bytes());
    write_capabilities(core, &mut out);
    let ok = match request.body.is_empty() {
        true => message_writer::finish(out),
        false => message_writer::finish_sdp(out, &leg.audio.sdp),
    };
    core.reply(now, key, request.template.flow, ok);
    if let LegState::Established(_) = leg.state {
        let timer_changed = leg.session_timer != session;
        leg.session_timer = session;
        session_timer::start(core, now, leg);
        if changed || refreshed || timer_changed {
            emit_dialog_state(core, leg);
        }
    }
    Ok(())
}

fn negotiate_session_timer(
    core: &SharedEndpointState,
    request: &Request,
) -> Result<(Option<crate::call_leg::SessionTimer>, String), RequestRejection> {
    session_timer::negotiate_as_uas(request, &core.config)
        .map_err(|min| RequestRejection::with_header(422, "Min-SE", min.to_string()))
}

/// Generates the answer to the request's SDP offer, if it has one. Returns whether the remote media
/// changed.
fn answer_offer(
    core: &mut SharedEndpointState,
    request: &Request,
    leg: &mut CallLeg,
) -> Result<bool, RequestRejection> {
    let (Some(local), false) = (leg.audio.local, request.body.is_empty()) else { return Ok(false) };
    if !has_content_type(request, "application/sdp") {
        return Err(415.into());
    }
    let allows_keys = core.route_allows_srtp_keys(leg.dialog.flow, &leg.dialog.routes);
    let mut accepted = core.accepted_media(allows_keys, leg.audio.srtp, &leg.audio.codecs);
    accepted.sdes &= local.crypto.is_some();
    accepted.plain &= leg.audio.webrtc.is_none();
    accepted.webrtc &= leg.audio.webrtc.is_some();
    let offer =
        sdp::parse(&request.body, &core.config.limits, &accepted).map_err(|error| match error {
            sdp::SdpError::Malformed => 400u16,
            sdp::SdpError::NotAcceptable => 488,
        })?;
    if !core.config.can_reach(&offer.media) {
        return Err(488.into());
    }
    leg.audio.answer(local, &offer, &core.config);
    if let LegState::Established(established) = &mut leg.state
        && established.pending_media == Some(local)
    {
        // The SDP answer already carries the local media that was waiting to be offered, so the
        // scheduled re-INVITE is not needed.
        established.pending_media = None;
        leg.deadlines[LegTimer::Retry as usize] = TimestampMs(0);
    }
    Ok(update_remote_media(core, leg, offer.media))
}

/// Generates a full offer for a re-INVITE that has no SDP.
fn regenerate_offer(core: &SharedEndpointState, leg: &mut CallLeg) {
    if let Some(local) = leg.audio.local {
        leg.audio.offer(local, &core.config);
    }
}

/// Stores the remote media and reports it if it changed.
pub(super) fn update_remote_media(
    core: &mut SharedEndpointState,
    leg: &mut CallLeg,
    media: crate::public_types::RemoteMedia,
) -> bool {
    if leg.audio.remote == Some(media) {
        return false;
    }
    if let LegState::Outgoing(outgoing) = &mut leg.state {
        set_early_media(core, leg.id, outgoing, media);
        return false;
    }
    leg.audio.set_remote(media);
    core.emit(EndpointEffect::MediaChanged { leg: leg.id, media });
    true
}

/// Emits `EndpointEffect::Confirmed` with the leg's current dialog state, so that the gateway saves
/// it for failover.
pub(super) fn emit_dialog_state(core: &mut SharedEndpointState, leg: &CallLeg) {
    if let Some(dialog_state) = core.dialog_state(leg) {
        core.emit(EndpointEffect::Confirmed { leg: leg.id, dialog_state });
    }
}

fn on_2xx_ack(
    core: &mut SharedEndpointState,
    now: TimestampMs,
    leg: &mut CallLeg,
    request: &Request,
) -> LegEventOutcome {
    let LegState::Established(established) = &mut leg.state else {
        return LegEventOutcome::Continues;
    };
    let Some(unacked) = established.unacked.take_if(|unacked| unacked.cseq == request.cseq) else {
        return LegEventOutcome::Continues;
    };
    established.confirmed = true;
    let termination = established.termination.take();
    leg.deadlines[LegTimer::Retransmit2xx as usize] = TimestampMs(0);
    if let Some(termination) = termination {
        core.hang_up(now, leg.id, &mut leg.dialog, termination.status, &termination.reason);
        return LegEventOutcome::Ended(LegEndCause::Ordered, 200);
    }
    if unacked.carries_offer && request.body.is_empty() {
        // The ACK lacks the SDP answer that RFC 3261 13.2.1 requires, as happens with some
        // third-party call controllers. Schedule a re-INVITE to obtain an answer.
        established.pending_media = leg.audio.local;
        core.set_leg_timer(leg, LegTimer::Retry, now.plus(MISSING_ANSWER_DELAY_MS));
    } else if unacked.carries_offer {
        // Late offer: the answer is in the ACK, and the only way to reject it is to hang up.
        match leg.audio.parse_answer(&request.body, &core.config) {
            Ok(media) => {
                update_remote_media(core, leg, media);
            }
            Err(_) => {
                core.hang_up(now, leg.id, &mut leg.dialog, 488, "no common codec");
                return LegEventOutcome::Ended(LegEndCause::Media, 200);
            }
        }
    }
    if unacked.state_changed || unacked.carries_offer {
        emit_dialog_state(core, leg);
    }
    if let LegState::Established(established) = &leg.state
        && established.media_stale
        && established.pending_media.is_some()
    {
        // After a failover, this ACK may acknowledge the previous gateway's 2xx, in which case the
        // remote party still sends audio there. Send a re-INVITE with this gateway's media address.
        super::reinvite::send_reinvite_or_refresh(core, now, leg);
    }
    LegEventOutcome::Continues
}
