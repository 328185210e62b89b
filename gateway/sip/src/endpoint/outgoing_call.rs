//! Outgoing calls (UAC): sends the initial INVITE, handles its responses and cancels it.

use std::sync::Arc;

use bytes::Bytes;

use super::shared_endpoint_state::{OutgoingRequest, SharedEndpointState};
use super::{Endpoint, NO_TIMERS, prack, redirect_responses, session_timer};
use crate::call_leg::{
    CallLeg, EstablishedLeg, InviteAttempt, LegEventOutcome, LegState, OutgoingInvite,
    TerminationReason,
};
use crate::dialog::Dialog;
use crate::leg_tag;
use crate::media_session::MediaSession;
use crate::message_parser::{Method, Response};
use crate::public_types::{
    EndpointEffect, InviteParams, LegEndCause, LegId, LocalMedia, RemoteMedia, SrtpPolicy,
    TimestampMs, TransportFlow,
};
use crate::raw_headers;
use crate::timer_heap::LegTimer;
use crate::transaction::{
    ClientTransaction, ClientTransactionState, OutgoingRequestPurpose, SentInviteFields,
};
use crate::uri::Uri;
use crate::{caller_identity, geolocation, message_writer};

/// Only the caller gives up an emergency call. This limit merely frees an abandoned transaction.
const EMERGENCY_RING_MS_MAX: u64 = 86_400_000;

/// Headers that `InviteParams::headers` must not set.
const RESERVED_HEADERS: &[&str] = &[
    "via",
    "from",
    "to",
    "call-id",
    "cseq",
    "contact",
    "max-forwards",
    "route",
    "record-route",
    "content-type",
    "content-length",
    "require",
    "supported",
    "allow",
    "authorization",
    "proxy-authorization",
    "session-expires",
    "min-se",
    "p-asserted-identity",
    "p-preferred-identity",
    "privacy",
    "history-info",
    "diversion",
    "replaces",
    "rack",
    "rseq",
];

impl Endpoint {
    /// Sends an INVITE for a new leg. Does nothing if the leg exists or a transaction for the same
    /// INVITE is still known.
    #[allow(clippy::needless_pass_by_value)] // `InviteParams` is passed by value because the new call leg stores it.
    pub fn invite(&mut self, now: TimestampMs, leg: LegId, invite: InviteParams) {
        if self.legs.contains_key(&leg) || self.pending_lookups.contains_key(&leg) {
            return;
        }
        if let Some(attempt) = self.resolve_next_hop(now, leg, InviteAttempt::new(invite), None) {
            self.send_invite(now, leg, attempt);
        }
    }

    pub(super) fn send_invite(&mut self, now: TimestampMs, leg: LegId, attempt: InviteAttempt) {
        let invite = &attempt.invite;
        let branch = self.core.branch(leg, "INVITE", attempt.cseq(), b"");
        let key = self.core.client_key(branch.as_bytes(), Method::Invite);
        // Orders are repeated, and must not send a second INVITE.
        if self.legs.contains_key(&leg) || self.core.client_transactions.contains_key(&key) {
            return;
        }

        let (Some((target, flow, route)), true) =
            (self.route_invite(invite), self.has_room_for_leg())
        else {
            return self.core.emit(EndpointEffect::Ended {
                leg,
                cause: LegEndCause::Unreachable,
                status: 0,
            });
        };

        // A retry after a rejected offer leaves out WebRTC or SRTP. A browser gets its keys from
        // DTLS, so its offer has none in the SDP.
        let srtp = if attempt.without_srtp { SrtpPolicy::Disabled } else { invite.srtp };
        let to_browser = self.core.may_be_browser(&target, flow)
            && !attempt.without_webrtc
            && !attempt.without_srtp;
        let media = match to_browser {
            true => Some(LocalMedia { crypto: None, ..invite.media }),
            false => srtp.offer(invite.media, self.core.route_allows_srtp_keys(flow, route)),
        };
        let Some(media) = media else {
            return self.core.emit(EndpointEffect::Ended {
                leg,
                cause: LegEndCause::Media,
                status: 0,
            });
        };

        let token = leg_tag::encode(&self.core.keys, leg);
        let invite_parts = self.build_invite_parts(leg, &token, &target, invite, attempt.cseq());
        let mut audio =
            MediaSession::new(leg, self.core.config.usable_codecs(&invite.codecs), srtp);
        audio.local = Some(media);
        audio.webrtc = to_browser.then_some(0);
        if let Some(codec) = invite.bridged_codec {
            audio.prefer_for_webrtc(codec, &self.core.config);
        }
        audio.offer(media, &self.core.config);
        let dialog = early_dialog(&invite_parts, flow, route);
        let bytes = self.build_initial_invite((leg, &token), &dialog, &branch, invite, &audio.sdp);

        // Keep the credentials for a challenge to this request or to a later one in the dialog.
        if let Some(login) = invite.login.clone() {
            self.core.credentials.insert(leg, Arc::new(login));
        }

        let outgoing = OutgoingInvite {
            key,
            rang: attempt.rang,
            got_provisional: false,
            termination: None,
            early_media: None,
            forks: Vec::new(),
            attempt: Box::new(attempt),
        };
        let state = LegState::Outgoing(Box::new(outgoing));
        self.legs.insert(
            leg,
            Box::new(CallLeg {
                id: leg,
                token,
                state,
                dialog,
                audio,
                session_timer: None,
                max_forwards: None,
                deadlines: NO_TIMERS,
            }),
        );

        // Give up on a silent peer before Timer B, so that the next address can still be tried.
        let timeout_ms = self
            .core
            .config
            .provisional_timeout_ms
            .min(self.core.config.timers.transaction_timeout_ms());
        let request = OutgoingRequest {
            purpose: OutgoingRequestPurpose::Invite,
            leg,
            flow,
            bytes,
            invite_parts: Some(Box::new(invite_parts)),
            timeout_ms,
        };
        self.core.send_request(now, key, request);
    }

    pub(super) fn build_invite_parts(
        &self,
        leg: LegId,
        token: &str,
        target: &Uri,
        invite: &InviteParams,
        cseq: u32,
    ) -> SentInviteFields {
        let mut local = caller_identity::from_header(invite, &self.core.host_port);
        local.extend_from_slice(b";tag=");
        local.extend_from_slice(token.as_bytes());
        let uri = caller_identity::request_uri(invite, target);
        let remote = [b"<", uri.as_slice(), b">"].concat();
        // Derive the Call-ID from the leg's ID and the cluster secret, so that another gateway can
        // compute it and cancel this INVITE after a failover.
        let call_id = format!(
            "{:016x}{:016x}-{}",
            leg.call,
            self.core.keys.keyed_hash(b'I', &[token.as_bytes()]),
            leg.leg
        );
        SentInviteFields {
            uri: Bytes::from(uri),
            local: Bytes::from(local),
            remote: Bytes::from(remote),
            call_id: Bytes::from(call_id),
            cseq,
            tag: Bytes::new(),
            abandoned: false,
            cancelled: false,
        }
    }

    fn build_initial_invite(
        &self,
        (leg, token): (LegId, &str),
        dialog: &Dialog,
        branch: &str,
        invite: &InviteParams,
        sdp: &[u8],
    ) -> Bytes {
        let max_forwards =
            if invite.max_forwards == 0 { self.max_forwards_for(leg) } else { invite.max_forwards };
        let mut out = dialog.request_with_max_forwards(
            max_forwards,
            "INVITE",
            dialog.local_cseq,
            &self.core.host_port,
            branch,
        );
        self.core.write_dialog_contact(dialog, &mut out, token, dialog.flow.transport);
        message_writer::field(&mut out, "Allow", message_writer::ALLOW);
        message_writer::field(&mut out, "Supported", message_writer::SUPPORTED);
        message_writer::field(&mut out, "User-Agent", &self.core.config.user_agent);
        session_timer::write_request_headers(&mut out, &self.core.config);
        caller_identity::write_headers(
            &mut out,
            invite,
            &dialog.target,
            &self.core.host_port,
            &self.core.config.limits,
        );
        for (name, value) in &invite.headers {
            let token = !name.is_empty() && name.bytes().all(raw_headers::is_token);
            let reserved =
                RESERVED_HEADERS.iter().any(|reserved| name.eq_ignore_ascii_case(reserved))
                    || name.len() == 1;
            if token && !reserved && !value.chars().any(char::is_control) {
                message_writer::field(&mut out, name, value);
            }
        }
        match &invite.location {
            Some(address) => geolocation::finish_invite(out, sdp, address, token),
            None => message_writer::finish_sdp(out, sdp),
        }
    }

    /// Handles a response to an initial INVITE. `tx` has been removed from `client_transactions`,
    /// and this function reinserts it if it is still needed.
    pub(super) fn on_invite_response(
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
                self.await_final_response(now, key, &mut tx, response.status);
                let core = &mut self.core;
                let pending_cancel = self.legs.get_mut(&id).and_then(|leg| {
                    let is_in_order = prack::prack_if_reliable(
                        core,
                        now,
                        flow,
                        leg,
                        tx.invite_parts.as_deref(),
                        response,
                    );
                    if is_in_order { on_provisional(core, leg, response) } else { None }
                });

                // RFC 3261 9.1: a CANCEL may be sent only after a provisional response, so send it
                // now.
                let abandoned =
                    tx.invite_parts.as_ref().is_some_and(|invite_parts| invite_parts.abandoned);
                if abandoned || pending_cancel.is_some() {
                    let first =
                        cancel(&mut self.core, now, &mut tx, &pending_cancel.unwrap_or_default());
                    if let Some(leg) = self.legs.get_mut(&id).filter(|_| first && !abandoned) {
                        start_cancel_timeout(&mut self.core, now, leg);
                    }
                }
                self.core.client_transactions.insert(key, tx);
            }

            (
                ClientTransactionState::Trying { .. } | ClientTransactionState::Proceeding { .. },
                200..=299,
            ) => {
                self.on_invite_accepted(now, flow, key, tx, response);
            }

            // RFC 3261 17.1.1.3: the transaction acknowledges a failure response, and keeps the ACK
            // for retransmissions.
            (
                ClientTransactionState::Trying { .. } | ClientTransactionState::Proceeding { .. },
                _,
            ) => {
                let ack = build_from_invite(&tx.bytes, "ACK", Some(&response.to), |_| {});
                self.core.send(tx.flow, ack.clone());
                tx.bytes = ack;
                self.core.enter_completed(now, key, tx);

                // The leg fails only if neither another address (RFC 3263 4.3) nor a simpler offer
                // is left.
                let tried_next_address =
                    response.status == 503 && self.try_next_address(now, id, key);
                if tried_next_address || self.try_media_fallback(now, id, key, response.status) {
                    return;
                }
                let outcome = self.legs.get(&id).map_or(LegEventOutcome::Continues, |leg| {
                    on_rejected(&mut self.core, leg, key, response)
                });
                self.apply_outcome(id, outcome);
            }

            // RFC 3261 17.1.1.2: a retransmitted failure response gets the ACK again.
            (ClientTransactionState::Completed, 300..) => {
                self.core.send(tx.flow, tx.bytes.clone());
                self.core.client_transactions.insert(key, tx);
            }

            // RFC 6026: a retransmitted 2xx gets the ACK again. A 2xx from another fork gets ACK
            // and BYE.
            (ClientTransactionState::Accepted, 200..=299) => {
                match tx
                    .invite_parts
                    .as_ref()
                    .filter(|invite_parts| invite_parts.tag != response.to_tag)
                {
                    None => self.core.send(tx.flow, tx.bytes.clone()),
                    Some(invite_parts) => {
                        let mut fork = Dialog::from_response(
                            invite_parts,
                            response,
                            flow,
                            self.core.config.limits.routes_max,
                        );
                        self.core.ack(id, &fork, invite_parts.cseq);
                        let (status, reason) = message_writer::COMPLETED_ELSEWHERE;
                        self.core.hang_up(now, id, &mut fork, status, reason);
                    }
                }
                self.core.client_transactions.insert(key, tx);
            }

            // Any other response is late, and changes nothing.
            (ClientTransactionState::Completed | ClientTransactionState::Accepted, _) => {
                self.core.client_transactions.insert(key, tx);
            }
        }
    }

    /// Sets the time by which an INVITE that has got a provisional response must get more.
    fn await_final_response(
        &mut self,
        now: TimestampMs,
        key: u64,
        tx: &mut ClientTransaction,
        status: u16,
    ) {
        let attempt = match self.legs.get(&tx.leg).map(|leg| &leg.state) {
            Some(LegState::Outgoing(it)) if it.key == key => Some((&it.attempt.invite, it.rang)),
            _ => None,
        };
        let ring_ms = match attempt {
            Some((invite, _)) if invite.is_emergency => EMERGENCY_RING_MS_MAX,
            _ => self.core.config.ring_ms_max,
        };
        match attempt.and_then(|(invite, rang)| invite.progress_timeout_ms.filter(|_| !rang)) {
            Some(_) if status > 100 => self.core.proceed_until(key, tx, now.plus(ring_ms)),
            wait_ms => self.core.enter_proceeding(key, tx, now.plus(wait_ms.unwrap_or(ring_ms))),
        }
    }

    fn on_invite_accepted(
        &mut self,
        now: TimestampMs,
        flow: TransportFlow,
        key: u64,
        mut tx: ClientTransaction,
        response: &Response,
    ) {
        let id = tx.leg;
        let Some(invite_parts) = tx.invite_parts.as_mut() else { return };
        let mut dialog =
            Dialog::from_response(invite_parts, response, flow, self.core.config.limits.routes_max);
        tx.bytes = self.core.ack_with_credentials(id, &dialog, invite_parts.cseq, &tx.bytes);
        tx.flow = dialog.flow;
        invite_parts.tag = response.to_tag.clone();
        let abandoned = invite_parts.abandoned;
        self.core.enter_accepted(now, key, tx);
        match self.legs.get_mut(&id).filter(|_| !abandoned) {
            Some(leg) => {
                if let LegState::Outgoing(outgoing) = &leg.state {
                    dialog.trunk.clone_from(&outgoing.attempt.invite.trunk);
                }
                let outcome = on_answered(&mut self.core, now, leg, dialog, response);
                self.apply_outcome(id, outcome);
            }
            None => self.core.hang_up(now, id, &mut dialog, 487, "too late"),
        }
    }
}

/// Returns the dialog state of an INVITE that has no response yet.
pub(super) fn early_dialog(
    invite_parts: &SentInviteFields,
    flow: TransportFlow,
    route: &[String],
) -> Dialog {
    Dialog {
        call_id: invite_parts.call_id.clone(),
        local: invite_parts.local.clone(),
        remote: invite_parts.remote.clone(),
        remote_tag: Bytes::new(),
        local_cseq: invite_parts.cseq,
        remote_cseq: 0,
        routes: route
            .iter()
            .filter(|value| !value.chars().any(char::is_control))
            .cloned()
            .map(Bytes::from)
            .collect(),
        target: invite_parts.uri.clone(),
        trunk: None,
        search: None,
        flow,
        supports_update: false,
    }
}

/// Handles a provisional response to an outgoing INVITE.
///
/// If a hangup was waiting for this response, its reason is returned and the CANCEL can now be
/// sent. SIP forbids a CANCEL before the first provisional response.
fn on_provisional(
    core: &mut SharedEndpointState,
    leg: &mut CallLeg,
    response: &Response,
) -> Option<TerminationReason> {
    let LegState::Outgoing(outgoing) = &mut leg.state else { return None };
    outgoing.got_provisional = true;
    let early = if response.body.is_empty() || response.status == 100 {
        None
    } else {
        leg.audio.parse_answer(&response.body, &core.config).ok()
    };
    // 181 (forwarded) and 199 (early dialog terminated, RFC 6228) do not mean that a phone is
    // ringing.
    if !matches!(response.status, 100 | 181 | 199)
        && !outgoing.rang
        && outgoing.termination.is_none()
    {
        outgoing.rang = true;
        core.emit(EndpointEffect::Ringing { leg: leg.id });
    }
    if let Some(media) = early {
        set_early_media(core, leg.id, outgoing, media);
    }
    outgoing.termination.clone()
}

/// Stores and reports the remote party's early media, which also applies if the 2xx has no SDP.
pub(super) fn set_early_media(
    core: &mut SharedEndpointState,
    leg: LegId,
    outgoing: &mut OutgoingInvite,
    media: RemoteMedia,
) {
    if outgoing.early_media.replace(media) != Some(media) && outgoing.termination.is_none() {
        core.emit(EndpointEffect::EarlyMedia { leg, media });
    }
}

/// Validates the first 2xx, whose ACK was already sent, and establishes the leg.
fn on_answered(
    core: &mut SharedEndpointState,
    now: TimestampMs,
    leg: &mut CallLeg,
    mut dialog: Dialog,
    response: &Response,
) -> LegEventOutcome {
    let LegState::Outgoing(outgoing) = &leg.state else { return LegEventOutcome::Continues };
    // Keep the higher CSeq, because PRACK requests in the early dialog may have used numbers after
    // the INVITE's.
    dialog.local_cseq = dialog.local_cseq.max(leg.dialog.local_cseq);
    // The callee answered while the call was being cancelled, so end it with BYE.
    if let Some(termination) = &outgoing.termination {
        core.hang_up(now, leg.id, &mut dialog, termination.status, &termination.reason);
        return LegEventOutcome::Ended(LegEndCause::Ordered, response.status);
    }
    let media = match response.body.is_empty() {
        true => outgoing.early_media,
        false => leg.audio.parse_answer(&response.body, &core.config).ok(),
    };
    let Some(media) = media else {
        core.hang_up(now, leg.id, &mut dialog, 488, "no common codec");
        return LegEventOutcome::Ended(LegEndCause::Media, response.status);
    };
    leg.dialog = dialog;
    leg.audio.set_remote(media);
    leg.state =
        LegState::Established(EstablishedLeg { confirmed: true, ..EstablishedLeg::default() });
    leg.session_timer = session_timer::from_response(&response.fields);
    session_timer::start(core, now, leg);
    let dialog_state = core.dialog_state(leg).unwrap_or_default();
    core.emit(EndpointEffect::Answered { leg: leg.id, media, dialog_state });
    LegEventOutcome::Continues
}

/// Handles a final failure response to an outgoing INVITE.
fn on_rejected(
    core: &mut SharedEndpointState,
    leg: &CallLeg,
    key: u64,
    response: &Response,
) -> LegEventOutcome {
    let status = response.status;
    match &leg.state {
        LegState::Outgoing(outgoing) if outgoing.key == key => {
            if outgoing.termination.is_some() {
                LegEventOutcome::Ended(LegEndCause::Ordered, status)
            } else if redirect_responses::report_redirect(core, leg.id, response) {
                LegEventOutcome::Ended(LegEndCause::Moved, status)
            } else {
                LegEventOutcome::Ended(end_cause_for(status, outgoing.rang), status)
            }
        }
        LegState::Outgoing(_) | LegState::Incoming(_) | LegState::Established(_) => {
            LegEventOutcome::Continues
        }
    }
}

/// Maps the SIP status of a failed outgoing call to the cause with which its leg ends. The cause is
/// `NoAnswer` only if the phone rang. For example, a 480 without ringing usually means do not
/// disturb, and counts as `Busy`.
fn end_cause_for(status: u16, rang: bool) -> LegEndCause {
    match status {
        486 | 600 => LegEndCause::Busy,
        480 if !rang => LegEndCause::Busy,
        408 if !rang => LegEndCause::Unreachable,
        408 | 480 => LegEndCause::NoAnswer,
        404 | 410 | 500..=599 => LegEndCause::Unreachable,
        _ => LegEndCause::Rejected,
    }
}

/// Ends an outgoing call that has no final response yet.
pub(super) fn end(
    core: &mut SharedEndpointState,
    now: TimestampMs,
    leg: &mut CallLeg,
    termination: &TerminationReason,
) -> LegEventOutcome {
    let LegState::Outgoing(outgoing) = &mut leg.state else { return LegEventOutcome::Continues };
    if outgoing.termination.is_some() {
        return LegEventOutcome::Continues;
    }
    outgoing.termination = Some(termination.clone());
    let (key, provisional) = (outgoing.key, outgoing.got_provisional);
    // RFC 3261 9.1: CANCEL must wait for the first provisional response.
    if provisional {
        if let Some(mut tx) = core.client_transactions.remove(&key) {
            cancel(core, now, &mut tx, termination);
            core.client_transactions.insert(key, tx);
        }
        start_cancel_timeout(core, now, leg);
    }
    LegEventOutcome::Continues
}

/// Starts the timer that ends the leg if the callee ignores CANCEL. It is as long as the timeout
/// for a first response to INVITE.
fn start_cancel_timeout(core: &mut SharedEndpointState, now: TimestampMs, leg: &mut CallLeg) {
    core.set_leg_timer(leg, LegTimer::Setup, now.plus(core.config.provisional_timeout_ms));
}

/// Ends a leg whose remote party ignores CANCEL. The transaction remains, so that a late 2xx gets a
/// BYE.
pub(super) fn on_cancel_timeout(
    core: &mut SharedEndpointState,
    now: TimestampMs,
    leg: &CallLeg,
) -> LegEventOutcome {
    let LegState::Outgoing(outgoing) = &leg.state else { return LegEventOutcome::Continues };
    core.abandon_invite(now, outgoing.key);
    LegEventOutcome::Ended(LegEndCause::Ordered, 0)
}

/// Sends CANCEL unless it was already sent. Returns whether it was sent now.
pub(super) fn cancel(
    core: &mut SharedEndpointState,
    now: TimestampMs,
    tx: &mut ClientTransaction,
    termination: &TerminationReason,
) -> bool {
    let Some(invite_parts) =
        tx.invite_parts.as_mut().filter(|invite_parts| !invite_parts.cancelled)
    else {
        return false;
    };
    invite_parts.cancelled = true;
    let branch = core.branch(tx.leg, "INVITE", invite_parts.cseq, b"");
    let key = core.client_key(branch.as_bytes(), Method::Cancel);
    let bytes = build_from_invite(&tx.bytes, "CANCEL", None, |out| {
        message_writer::reason(out, termination.status, &termination.reason)
    });
    let timeout_ms = core.config.timers.transaction_timeout_ms();
    core.send_request(
        now,
        key,
        OutgoingRequest {
            purpose: OutgoingRequestPurpose::Cancel,
            leg: tx.leg,
            flow: tx.flow,
            bytes,
            invite_parts: None,
            timeout_ms,
        },
    );
    true
}

/// Builds a CANCEL or a non-2xx ACK by copying the INVITE's Request-URI, Via, Route, From, Call-ID
/// and CSeq number (RFC 3261 9.1, 17.1.1.3). `to` replaces the To value.
pub(super) fn build_from_invite(
    invite: &[u8],
    method: &str,
    to: Option<&[u8]>,
    write_extra_headers: impl FnOnce(&mut Vec<u8>),
) -> Bytes {
    let mut out = Vec::with_capacity(512);
    let line = invite.split(|&b| b == b'\r').next().unwrap_or_default();
    out.extend_from_slice(method.as_bytes());
    out.extend_from_slice(line.strip_prefix(b"INVITE").unwrap_or(line));
    out.extend_from_slice(b"\r\nMax-Forwards: 70\r\n");
    for (name, value) in raw_headers::fields(invite) {
        match name {
            b"Via" | b"Route" | b"From" | b"Call-ID" => message_writer::line(&mut out, name, value),
            b"To" => message_writer::line(&mut out, name, to.unwrap_or(value)),
            b"CSeq" => {
                let sequence = value.split(|&b| b == b' ').next().unwrap_or_default();
                message_writer::line(&mut out, name, &[sequence, b" ", method.as_bytes()].concat());
            }
            _ => {}
        }
    }
    write_extra_headers(&mut out);
    message_writer::finish(out)
}
