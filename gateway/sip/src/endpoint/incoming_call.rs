//! Incoming calls (UAS): validates the initial INVITE, reports it with `EndpointEffect::Offered`
//! and sends its final response.

use std::net::IpAddr;

use super::replaces_header::REPLACES;
use super::request_validation::{RequestRejection, validate_invite};
use super::shared_endpoint_state::SharedEndpointState;
use super::{Endpoint, NO_TIMERS, agent_dialled_calls, session_timer};
use crate::call_leg::{
    CallLeg, EstablishedLeg, IncomingInvite, LegEventOutcome, LegState, ReliableProvisionals,
    TerminationReason, Unacked2xx,
};
use crate::dialog::Dialog;
use crate::media_session::MediaSession;
use crate::message_parser::{Method, Request, SipHeaderName};
use crate::public_types::{
    DidAndAuthLookup, EndpointEffect, LegEndCause, LegId, LocalMedia, SrtpPolicy, TimestampMs,
    TransportFlow, UnknownLegError,
};
use crate::sdp::{self, SdpError};
use crate::timer_heap::{LegTimer, SipTimerId};
use crate::transaction::ServerTransaction;
use crate::uri::Uri;
use crate::{caller_identity, forwarding_party, leg_tag, message_writer};

/// The longest time for which 100 Trying is held back while a new call is committed to the Raft
/// log. RFC 3261 17.2.1 allows 200 ms.
///
/// Until the caller gets that response, it keeps retransmitting and can still try another gateway
/// if this one fails.
const TRYING_DELAY_MS: u64 = 180;

impl Endpoint {
    pub(super) fn on_invite(
        &mut self,
        now: TimestampMs,
        flow: TransportFlow,
        key: u64,
        request: &Request,
        access: &dyn DidAndAuthLookup,
    ) {
        if self.accept_retried_invite(now, flow, key, request, access) {
            return;
        }
        if let Err(rejection) = self.accept_invite(now, flow, key, request, access) {
            rejection.send(&mut self.core, request);
        }
    }

    fn accept_invite(
        &mut self,
        now: TimestampMs,
        flow: TransportFlow,
        key: u64,
        request: &Request,
        access: &dyn DidAndAuthLookup,
    ) -> Result<(), RequestRejection> {
        let phone = self.identify_agent(now, flow, request, access)?;

        if self.is_looped(request) {
            return Err(482.into());
        }
        let merge_key = self.core.merge_key(request);
        // RFC 3261 8.2.2.2: this is a merged request, which has already arrived over another path.
        if self.core.merge_keys.contains_key(&merge_key) {
            return Err(482.into());
        }

        let limits = self.core.config.limits;
        let replaces_leg =
            agent_dialled_calls::replaced_leg(&self.core, request, phone.is_some(), access);
        validate_invite(request, if matches!(replaces_leg, Ok(Some(_))) { REPLACES } else { "" })?;
        let replaces_leg = replaces_leg?;

        // A phone dials within its own tenant. For any other caller, the DID selects the tenant.
        let (number, tenant) = match &phone {
            Some(phone) => {
                (agent_dialled_calls::dialled_target(&self.core, request, access)?, phone.tenant)
            }
            None => dialled_number(request, flow.remote.ip(), limits.name_bytes_max, access)
                .ok_or(404)?,
        };
        let agent = phone.map(|phone| phone.agent);

        // The call ID derives from the INVITE, so every gateway that receives it computes the same
        // one.
        let call = self.core.keys.call_id(&request.call_id, &request.from.tag, request.cseq);
        let id = LegId { tenant, call, leg: 1 };
        if self.legs.contains_key(&id) {
            return Err(482.into());
        }

        let (session, session_headers) =
            session_timer::negotiate_as_uas(request, &self.core.config)
                .map_err(|min| RequestRejection::with_header(422, "Min-SE", min.to_string()))?;

        // Negotiate the media. An INVITE without a body asks for an offer in the response.
        let source = flow.remote.ip();
        let caller =
            agent.clone().unwrap_or_else(|| request.from.uri.user_text(limits.name_bytes_max));
        let srtp = access.srtp(source, &caller);
        let mut audio = MediaSession::new(
            id,
            self.core.config.usable_codecs(&access.codecs(source, &caller)),
            srtp,
        );
        if srtp == SrtpPolicy::Required
            && !self.core.config.allows_srtp_keys(flow)
            && !self.core.config.supports_webrtc()
        {
            return Err(488.into());
        }
        let offer = match request.body.is_empty() {
            true => None,
            false => Some(self.parse_offer(&request.body, flow, &audio).map_err(
                |error| match error {
                    SdpError::Malformed => 400u16,
                    SdpError::NotAcceptable => 488,
                },
            )?),
        };

        // These are the last checks that can reject the INVITE, so a rejection leaves no state
        // behind.
        if !self.has_room_for_leg() {
            return Err(503.into());
        }
        let token = leg_tag::encode(&self.core.keys, id);
        let mut dialog =
            Dialog::from_request(request, flow, &token, limits.routes_max).ok_or(400)?;
        dialog.trunk = if agent.is_none() { access.trunk_name(source) } else { None };

        // The transaction absorbs retransmissions while the cluster routes the call.
        let tx = ServerTransaction::proceeding(request.template.flow, Some(id));
        self.core.insert_server_transaction(key, ServerTransaction { merge_key, ..tx });

        let media = offer.as_ref().map(|offer| offer.media);
        audio.remote = media;
        audio.webrtc = media.and_then(|media| media.webrtc).map(|_| 0);
        let reliable = ReliableProvisionals {
            required: request.fields.contains_token(SipHeaderName::Require, "100rel"),
            ..ReliableProvisionals::default()
        };
        let offered = IncomingInvite {
            key,
            cseq: request.cseq,
            template: request.template.clone(),
            offer,
            alerted: false,
            early_media_sent: false,
            deferred_answer: None,
            session_headers,
            from_agent: agent.is_some(),
            reliable,
            adopted: false,
            committed: false,
        };
        let state = LegState::Incoming(Box::new(offered));
        let hops = Some(request.max_forwards);
        let mut leg = Box::new(CallLeg {
            id,
            token,
            state,
            dialog,
            audio,
            session_timer: session,
            max_forwards: hops,
            deadlines: NO_TIMERS,
        });

        self.core.set_leg_timer(
            &mut leg,
            LegTimer::Setup,
            now.plus(self.core.config.setup_timeout_ms),
        );
        self.core.set_leg_timer(&mut leg, LegTimer::Trying, now.plus(TRYING_DELAY_MS));
        // RFC 3261 13.3.1: the Expires header limits how long the caller waits for an answer.
        let expires = request
            .fields
            .first(SipHeaderName::Expires)
            .and_then(|value| value.trim().parse::<u32>().ok());
        if let Some(seconds) = expires.filter(|seconds| *seconds > 0) {
            self.core.set_leg_timer(
                &mut leg,
                LegTimer::InviteExpiry,
                now.plus(u64::from(seconds) * 1_000),
            );
        }

        // The saved dialog lets another gateway answer the call if this one fails.
        let dialog_state = self.core.dialog_state(&leg).unwrap_or_default();
        self.legs.insert(id, leg);

        // Only a trusted trunk may assert the caller's identity (RFC 3325).
        let trusted = agent.is_none() && access.trusts_identity(source);
        let caller_identity::CallerId {
            number: caller,
            number_in_context: caller_in_context,
            name: caller_name,
            withheld,
        } = caller_identity::read_caller_id(request, trusted, &limits);
        let forwarded_by =
            if agent.is_none() { forwarding_party::read(request, &limits) } else { None };
        self.core.emit(EndpointEffect::Offered {
            leg: id,
            sip_call_id: str::from_utf8(&request.call_id).unwrap_or_default().to_owned(),
            number,
            agent,
            caller,
            caller_in_context,
            caller_name,
            withheld,
            forwarded_by,
            replaces_leg,
            media,
            dialog_state,
        });
        Ok(())
    }

    /// Returns true if this is an INVITE that the cluster itself sent and that has looped back (RFC
    /// 3261 16.3 step 4). Such an INVITE is recognised by its signed From tag and Via branch.
    ///
    /// If the called user was changed on the way, the request is a legitimate spiral and not a
    /// loop.
    fn is_looped(&self, request: &Request) -> bool {
        if request.uri.user != request.to.uri.user {
            return false;
        }
        let Some(leg) = leg_tag::decode(&self.core.keys, &request.from.tag) else { return false };
        let expected_branch = self.core.branch(leg, "INVITE", request.cseq, b"");
        let mut vias = request.fields.list(SipHeaderName::Via).into_iter();
        vias.any(|via| {
            crate::raw_headers::param(via.as_bytes(), b"branch") == expected_branch.as_bytes()
        })
    }

    /// Answers an incoming call with 200 and SDP, which is retransmitted until the ACK arrives.
    pub fn answer(
        &mut self,
        now: TimestampMs,
        leg: LegId,
        media: LocalMedia,
    ) -> Result<(), UnknownLegError> {
        let call_leg = self.legs.get_mut(&leg).ok_or(UnknownLegError(leg))?;
        let Some(media) = media_for_answer(&self.core, call_leg, media) else {
            self.reject_without_srtp_key(now, leg);
            return Ok(());
        };
        match &mut call_leg.state {
            // RFC 3262 section 3: the 2xx must wait for the PRACK of a provisional response that
            // carried SDP.
            LegState::Incoming(offered)
                if offered.early_media_sent && offered.reliable.awaiting_prack.is_some() =>
            {
                offered.deferred_answer = Some(media);
            }
            LegState::Incoming(_) | LegState::Outgoing(_) | LegState::Established(_) => {
                answer(&mut self.core, now, call_leg, media)
            }
        }
        Ok(())
    }

    pub(super) fn reject_without_srtp_key(&mut self, now: TimestampMs, leg: LegId) {
        let Some(call_leg) = self.legs.get_mut(&leg) else { return };
        reject_invite(&mut self.core, now, call_leg, 488, "no key for SRTP");
        self.apply_outcome(leg, LegEventOutcome::Ended(LegEndCause::Media, 488));
    }

    fn parse_offer(
        &self,
        body: &[u8],
        flow: TransportFlow,
        audio: &MediaSession,
    ) -> Result<sdp::RemoteSdp, SdpError> {
        let config = &self.core.config;
        let offer = sdp::parse(
            body,
            &config.limits,
            &self.core.accepted_media(config.allows_srtp_keys(flow), audio.srtp, &audio.codecs),
        )?;
        if config.can_reach(&offer.media) { Ok(offer) } else { Err(SdpError::NotAcceptable) }
    }

    pub(super) fn on_cancel(&mut self, now: TimestampMs, request: &Request) {
        let key = self.core.server_key(request, Method::Invite);
        let Some(tx) = self.core.server_transactions.get(&key) else {
            return self.core.respond_stateless(&request.template, 481, &[]);
        };
        let leg = tx.leg;
        // RFC 3261 9.2: CANCEL always gets 200, but affects only an INVITE without a final
        // response.
        let token = leg.map(|leg| leg_tag::encode(&self.core.keys, leg)).unwrap_or_default();
        let mut out = request.template.response(200, &token);
        message_writer::field(&mut out, "Server", &self.core.config.user_agent);
        self.core.send(request.template.flow, message_writer::finish(out));
        let Some(id) = leg else { return };
        if let Some(leg) = self.legs.get_mut(&id)
            && let LegState::Incoming(offered) = &leg.state
            && offered.key == key
        {
            reject_invite(&mut self.core, now, leg, 487, "");
            self.apply_outcome(id, LegEventOutcome::Ended(LegEndCause::Cancelled, 487));
        }
    }

    pub(super) fn on_ack(&mut self, now: TimestampMs, key: u64, request: &Request) {
        if let Some(tx) = self.core.server_transactions.get_mut(&key) {
            // The ACK for a failure response has the INVITE's branch and belongs to its
            // transaction.
            if tx.acknowledge(now, &self.core.config.timers) {
                let gone = tx.due <= now;
                if gone {
                    self.core.remove_server_transaction(key)
                } else {
                    self.core.rearm_server_timer(key)
                }
                return;
            }
        }
        // RFC 6026: the ACK for a 2xx belongs to the dialog.
        if let Some(id) = self.find_leg(request) {
            self.on_2xx_ack(now, id, request);
        }
    }
}

/// Returns the number that the caller dialled and the tenant that owns it.
///
/// The number normally comes from the Request-URI, because the To header of a forwarded call holds
/// the original number. On a trunk that registers, the Request-URI holds the account name (RFC 3261
/// 16.5), so P-Called-Party-ID or To is used instead.
pub(super) fn dialled_number(
    request: &Request,
    source: IpAddr,
    bytes_max: usize,
    access: &dyn DidAndAuthLookup,
) -> Option<(String, u32)> {
    let known = |uri: &Uri| {
        let number = uri.user_text(bytes_max);
        // A DID that is configured exactly as it was dialled takes precedence.
        let in_context =
            uri.number_in_context.as_deref().filter(|_| access.tenant_of_number(&number).is_none());
        let forms = in_context.into_iter().chain([number.as_str()]);
        forms.filter(|form| !form.is_empty()).find_map(|form| access.resolve_did(form, source))
    };
    let called = request.uri.user_text(bytes_max);
    if !called.is_empty() && access.is_trunk_account(&called, source) {
        // RFC 7315 4.2: P-Called-Party-ID holds the Request-URI from before the registrar
        // retargeted the call.
        let called_party = request
            .fields
            .first(SipHeaderName::CalledParty)
            .and_then(|value| Uri::from_header_value(value.as_bytes()));
        let mut uris = [called_party.as_ref(), Some(&request.to.uri)].into_iter().flatten();
        if let Some(found) = uris.find_map(known) {
            return Some(found);
        }
    }
    known(&request.uri)
}

/// Sends 100 Trying, unless the INVITE has had a response.
pub(super) fn send_trying(core: &mut SharedEndpointState, leg: &mut CallLeg) {
    leg.deadlines[LegTimer::Trying as usize] = TimestampMs(0);
    let LegState::Incoming(offered) = &leg.state else { return };
    let Some(tx) =
        core.server_transactions.get_mut(&offered.key).filter(|tx| tx.response.is_empty())
    else {
        return;
    };
    tx.response = message_writer::finish(offered.template.response(100, ""));
    let response = tx.response.clone();
    core.send(offered.template.flow, response);
}

/// Adapts the local media to the caller's SDP offer, by removing the SRTP key if the caller offered
/// plain RTP. Returns `None` if SRTP is required but `media` has no key.
pub(super) fn media_for_answer(
    core: &SharedEndpointState,
    leg: &CallLeg,
    media: LocalMedia,
) -> Option<LocalMedia> {
    let LegState::Incoming(offered) = &leg.state else { return Some(media) };
    match &offered.offer {
        Some(offer) if offer.media.crypto.is_some() => media.crypto.map(|_| media),
        Some(_) => Some(LocalMedia { crypto: None, ..media }),
        None => leg.audio.srtp.offer(media, core.config.allows_srtp_keys(offered.template.flow)),
    }
}

pub(super) fn answer(
    core: &mut SharedEndpointState,
    now: TimestampMs,
    leg: &mut CallLeg,
    media: LocalMedia,
) {
    let LegState::Incoming(offered) = &leg.state else { return };
    // RFC 3261 13.2.1: the 200 must repeat the SDP answer that was sent for early media.
    if !offered.early_media_sent {
        leg.audio.local = Some(media);
        match &offered.offer {
            Some(offer) => leg.audio.answer(media, offer, &core.config),
            None => leg.audio.offer(media, &core.config),
        }
    }
    let mut out = offered.template.response(200, &leg.token);
    out.extend_from_slice(offered.template.routes());
    core.write_dialog_contact(&leg.dialog, &mut out, &leg.token, offered.template.flow.transport);
    out.extend_from_slice(offered.session_headers.as_bytes());
    write_capabilities_with(
        core,
        &mut out,
        if offered.from_agent {
            message_writer::SUPPORTED_FOR_PHONES
        } else {
            message_writer::SUPPORTED
        },
    );
    let ok = message_writer::finish_sdp(out, &leg.audio.sdp);
    let (key, flow, cseq, offered_by_us) =
        (offered.key, offered.template.flow, offered.cseq, offered.offer.is_none());
    leg.deadlines[LegTimer::Setup as usize] = TimestampMs(0);
    leg.deadlines[LegTimer::Alert as usize] = TimestampMs(0);
    leg.deadlines[LegTimer::RetransmitProvisional as usize] = TimestampMs(0);
    leg.deadlines[LegTimer::InviteExpiry as usize] = TimestampMs(0);
    if let Some(tx) = core.server_transactions.get_mut(&key) {
        tx.accept(now, &core.config.timers);
        core.timers.arm(tx.due, SipTimerId::Server(key));
    }
    let adopted = offered.adopted;
    // If the leg was taken over in a failover, schedule a re-INVITE. The previous gateway may
    // already have answered, so the caller may be sending audio to that gateway.
    leg.state = LegState::Established(EstablishedLeg {
        media_stale: adopted,
        pending_media: adopted.then_some(media),
        ..EstablishedLeg::default()
    });
    if adopted {
        core.set_leg_timer(
            leg,
            LegTimer::Retry,
            now.plus(core.config.timers.t1_ms.saturating_mul(2)),
        );
    }
    send_2xx(
        core,
        now,
        leg,
        InviteSuccessResponse {
            flow,
            response: ok,
            cseq,
            carries_offer: offered_by_us,
            state_changed: true,
        },
    );
    session_timer::start(core, now, leg);
}

/// Writes the Allow, Supported and Server headers for a 2xx that creates or refreshes a dialog.
pub(super) fn write_capabilities(core: &SharedEndpointState, out: &mut Vec<u8>) {
    write_capabilities_with(core, out, message_writer::SUPPORTED);
}

fn write_capabilities_with(core: &SharedEndpointState, out: &mut Vec<u8>, supported: &str) {
    message_writer::field(out, "Allow", message_writer::ALLOW);
    message_writer::field(out, "Supported", supported);
    message_writer::field(out, "Server", &core.config.user_agent);
}

/// A 2xx response to an INVITE or re-INVITE.
pub(super) struct InviteSuccessResponse {
    pub(super) flow: TransportFlow,
    pub(super) response: bytes::Bytes,
    pub(super) cseq: u32,
    pub(super) carries_offer: bool,
    pub(super) state_changed: bool,
}

/// Sends a 2xx and retransmits it on any transport until the ACK arrives (RFC 3261 13.3.1.4).
pub(super) fn send_2xx(
    core: &mut SharedEndpointState,
    now: TimestampMs,
    leg: &mut CallLeg,
    invite_ok: InviteSuccessResponse,
) {
    core.send(invite_ok.flow, invite_ok.response.clone());
    let interval_ms = core.config.timers.t1_ms;
    let until = now.plus(core.config.timers.transaction_timeout_ms());
    let InviteSuccessResponse { flow, response: ok, cseq, carries_offer: offered, state_changed } =
        invite_ok;
    if let LegState::Established(established) = &mut leg.state {
        established.unacked = Some(Box::new(Unacked2xx {
            flow,
            response: ok,
            cseq,
            interval_ms,
            until,
            carries_offer: offered,
            state_changed,
        }));
    }
    core.set_leg_timer(leg, LegTimer::Retransmit2xx, now.plus(interval_ms));
}

/// Sends a final failure response to an incoming INVITE.
pub(super) fn reject_invite(
    core: &mut SharedEndpointState,
    now: TimestampMs,
    leg: &mut CallLeg,
    status: u16,
    reason: &str,
) {
    respond_finally(core, now, leg, status, |out| {
        if !reason.is_empty() {
            message_writer::reason(out, status, reason);
        }
    });
}

/// Sends a final response other than 2xx to an incoming INVITE.
pub(super) fn respond_finally(
    core: &mut SharedEndpointState,
    now: TimestampMs,
    leg: &CallLeg,
    status: u16,
    write_headers: impl FnOnce(&mut Vec<u8>),
) {
    let LegState::Incoming(offered) = &leg.state else { return };
    let mut out = offered.template.response(status, &leg.token);
    write_headers(&mut out);
    core.write_status_headers(&mut out, status);
    let bytes = message_writer::finish(out);
    core.send(offered.template.flow, bytes.clone());
    if let Some(tx) = core.server_transactions.get_mut(&offered.key) {
        tx.reject(now, &core.config.timers, bytes);
        core.timers.arm(tx.due, SipTimerId::Server(offered.key));
    }
}

/// Ends an incoming call that has no final response yet.
pub(super) fn end(
    core: &mut SharedEndpointState,
    now: TimestampMs,
    leg: &mut CallLeg,
    termination: &TerminationReason,
) -> LegEventOutcome {
    let status = if (300..700).contains(&termination.status) { termination.status } else { 480 };
    reject_invite(core, now, leg, status, &termination.reason);
    if let LegState::Incoming(offered) = &leg.state
        && offered.adopted
    {
        // After a failover, the previous gateway may already have answered, in which case the
        // caller ignores the rejection and needs a BYE.
        core.hang_up(now, leg.id, &mut leg.dialog, termination.status, &termination.reason);
    }
    LegEventOutcome::Ended(LegEndCause::Ordered, status)
}
