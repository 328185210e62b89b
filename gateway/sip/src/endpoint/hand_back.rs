//! Asks the remote party to call another target itself: with REFER in an answered call (RFC 3515), and
//! with a 302 response before that.

use super::request_validation::RequestRejection;
use super::shared_endpoint_state::{OutgoingRequest, SharedEndpointState};
use super::{Endpoint, incoming_call};
use crate::call_leg::{CallLeg, LegEventOutcome, LegState};
use crate::message_head::StartLine;
use crate::message_parser::{Method, Request, SipHeaderName};
use crate::message_writer;
use crate::public_types::{
    ClientCredentials, EndpointEffect, LegEndCause, LegId, ReferProgress, TimestampMs,
};
use crate::transaction::OutgoingRequestPurpose;

impl Endpoint {
    /// Sends a REFER on an answered leg, and returns false if the leg cannot send one now. `headers`
    /// are for the remote party's INVITE to `target`. `EndpointEffect::ReferProgressed` follows.
    pub fn refer(
        &mut self,
        now: TimestampMs,
        id: LegId,
        target: &str,
        headers: &[(String, String)],
        login: Option<ClientCredentials>,
    ) -> bool {
        let Some(leg) = self.legs.get_mut(&id) else { return false };
        if !matches!(&leg.state, LegState::Established(it) if it.confirmed) {
            return false;
        }

        let core = &mut self.core;
        core.credentials.extend(login.map(|login| (id, login.into())));
        leg.dialog.local_cseq += 1;
        let cseq = leg.dialog.local_cseq;
        let branch = core.branch(id, "REFER", cseq, &leg.dialog.remote_tag);
        let key = core.client_key(branch.as_bytes(), Method::Refer);

        let mut out = leg.dialog.request("REFER", cseq, &core.host_port, &branch);
        core.write_dialog_contact(&leg.dialog, &mut out, &leg.token, leg.dialog.flow.transport);
        message_writer::line(&mut out, "Refer-To", &address(target, headers));
        message_writer::field(&mut out, "User-Agent", &core.config.user_agent);
        let request = OutgoingRequest {
            purpose: OutgoingRequestPurpose::Refer,
            leg: id,
            flow: leg.dialog.flow,
            bytes: message_writer::finish(out),
            invite_parts: None,
            // The caller waits in silence, so a trunk that ignores REFER must be noticed soon.
            timeout_ms: core.config.provisional_timeout_ms,
        };
        core.send_request(now, key, request);
        true
    }

    /// Returns true if the leg has been answered, but cannot send a request before the ACK.
    #[must_use]
    pub fn awaits_ack(&self, id: LegId) -> bool {
        let state = self.legs.get(&id).map(|leg| &leg.state);
        matches!(state, Some(LegState::Established(it)) if !it.confirmed)
    }

    /// Ends an unanswered incoming call with a 302 response. Returns false if it is too late for that,
    /// or if the gateway that had the leg before may have answered.
    pub fn redirect(
        &mut self,
        now: TimestampMs,
        id: LegId,
        target: &str,
        headers: &[(String, String)],
    ) -> bool {
        let Some(leg) = self.legs.get(&id) else { return false };
        if !matches!(&leg.state, LegState::Incoming(it) if !it.adopted) {
            return false;
        }
        incoming_call::respond_finally(&mut self.core, now, leg, 302, |out| {
            message_writer::line(out, "Contact", &address(target, headers));
        });
        self.apply_outcome(id, LegEventOutcome::Ended(LegEndCause::Ordered, 302));
        true
    }

    pub(super) fn on_refer_response(&mut self, leg: LegId, status: u16) {
        let progress = match status {
            ..300 => ReferProgress::Accepted,
            491 => ReferProgress::AnotherPending,
            _ => ReferProgress::Refused,
        };
        self.core.emit(EndpointEffect::ReferProgressed { leg, progress });
    }
}

/// Handles a NOTIFY about a REFER. Every one in a trunk's dialog is accepted, because the REFER may
/// have come from a gateway that has failed since.
pub(super) fn on_notify(
    core: &mut SharedEndpointState,
    now: TimestampMs,
    key: u64,
    request: &Request,
    leg: &CallLeg,
) -> Result<(), RequestRejection> {
    let event = request.fields.first(SipHeaderName::Event).unwrap_or_default();
    let is_refer =
        event.split(';').next().is_some_and(|it| it.trim().eq_ignore_ascii_case("refer"));
    if !is_refer || leg.dialog.trunk.is_none() {
        return Err(405.into());
    }

    let out = request.template.response(200, &leg.token);
    core.reply(now, key, request.template.flow, message_writer::finish(out));
    let progress = match StartLine::read(&request.body).status() {
        Some(status @ 200..) => ReferProgress::Finished(status),
        _ => ReferProgress::Accepted,
    };
    core.emit(EndpointEffect::ReferProgressed { leg: leg.id, progress });
    Ok(())
}

/// Formats a URI with header components (RFC 3261 19.1.1) in angle brackets.
fn address(target: &str, headers: &[(String, String)]) -> Vec<u8> {
    let mut out = vec![b'<'];
    out.extend(target.bytes().filter(|b| b.is_ascii_graphic() && !b"<>".contains(b)));
    for (at, (name, value)) in headers.iter().enumerate() {
        out.push(if at == 0 { b'?' } else { b'&' });
        message_writer::escaped(&mut out, name, HEADER_COMPONENT_MARKS);
        out.push(b'=');
        message_writer::escaped(&mut out, value, HEADER_COMPONENT_MARKS);
    }
    out.push(b'>');
    out
}

/// The punctuation that needs no escape in a header component.
const HEADER_COMPONENT_MARKS: &[u8] = b"-_.";
