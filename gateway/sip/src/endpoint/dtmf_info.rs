//! Receives and sends DTMF digits in SIP INFO requests (RFC 6086 calls this legacy INFO usage).

use super::Endpoint;
use super::request_validation::{RequestRejection, has_content_type};
use super::shared_endpoint_state::{OutgoingRequest, SharedEndpointState};
use crate::call_leg::{CallLeg, EstablishedLeg, LegState};
use crate::message_parser::{Method, Request};
use crate::message_writer;
use crate::public_types::{EndpointEffect, LegId, TimestampMs};
use crate::transaction::OutgoingRequestPurpose;

/// The DTMF digits in the order of their RFC 4733 event codes.
const DIGITS: &[u8; 16] = b"0123456789*#ABCD";
/// The number of digits that can wait to be sent on one leg.
const QUEUED_DIGITS_MAX: usize = 32;
const DTMF_RELAY: &str = "application/dtmf-relay";

/// The content of an INFO request.
struct InfoSignal {
    /// The digit, or `None` for another signal such as hook flash.
    digit: Option<char>,
    duration_ms: u16,
    has_ended: bool,
}

impl Endpoint {
    /// Sends a DTMF digit by INFO on an established leg. Each request waits for the response to the
    /// previous one, because a request that overtakes another gets that one rejected (RFC 3261
    /// 12.2.2).
    pub fn send_info_digit(&mut self, now: TimestampMs, leg: LegId, digit: char, duration_ms: u16) {
        let Some(established) = self.established_leg(leg) else { return };
        let queued = established.info_digits.len();
        if queued < QUEUED_DIGITS_MAX && digit.is_ascii() && DIGITS.contains(&(digit as u8)) {
            established.info_digits.push_back((digit, duration_ms));
        }
        if queued == 0 {
            self.send_first_info_digit(now, leg);
        }
    }

    /// Handles the final response to an INFO by sending the next digit.
    pub(super) fn on_info_response(&mut self, now: TimestampMs, leg: LegId) {
        if let Some(established) = self.established_leg(leg) {
            established.info_digits.pop_front();
            self.send_first_info_digit(now, leg);
        }
    }

    /// Discards the waiting digits after an INFO got no response, because they would be too late.
    pub(super) fn discard_info_digits(&mut self, leg: LegId) {
        if let Some(established) = self.established_leg(leg) {
            established.info_digits.clear();
        }
    }

    fn established_leg(&mut self, leg: LegId) -> Option<&mut EstablishedLeg> {
        match &mut self.legs.get_mut(&leg)?.state {
            LegState::Established(established) => Some(established),
            LegState::Incoming(_) | LegState::Outgoing(_) => None,
        }
    }

    fn send_first_info_digit(&mut self, now: TimestampMs, id: LegId) {
        let first = self.established_leg(id).and_then(|leg| leg.info_digits.front().copied());
        let (Some((digit, duration_ms)), Some(leg)) = (first, self.legs.get_mut(&id)) else {
            return;
        };
        let core = &mut self.core;
        leg.dialog.local_cseq += 1;
        let cseq = leg.dialog.local_cseq;
        let branch = core.branch(id, "INFO", cseq, &leg.dialog.remote_tag);
        let key = core.client_key(branch.as_bytes(), Method::Info);
        let mut out = leg.dialog.request("INFO", cseq, &core.host_port, &branch);
        message_writer::field(&mut out, "User-Agent", &core.config.user_agent);
        let body = format!("Signal={digit}\r\nDuration={duration_ms}\r\n");
        let request = OutgoingRequest {
            purpose: OutgoingRequestPurpose::DtmfInfo,
            leg: id,
            flow: leg.dialog.flow,
            bytes: message_writer::finish_body(out, DTMF_RELAY, body.as_bytes()),
            invite_parts: None,
            timeout_ms: core.config.timers.transaction_timeout_ms(),
        };
        core.send_request(now, key, request);
    }
}

/// Answers an INFO request and reports its digit.
pub(super) fn on_info(
    core: &mut SharedEndpointState,
    now: TimestampMs,
    key: u64,
    request: &Request,
    leg: &CallLeg,
) -> Result<(), RequestRejection> {
    let body = &request.body[..];
    let signal = if body.is_empty() {
        Some(InfoSignal { digit: None, duration_ms: 0, has_ended: true })
    } else if [DTMF_RELAY, "application/dtmf"].iter().any(|kind| has_content_type(request, kind)) {
        parse_text(body)
    } else if has_content_type(request, "audio/telephone-event") {
        // The body should be binary, but some phones send text under this type too.
        let text = body.first().is_some_and(u8::is_ascii_graphic).then(|| parse_text(body));
        text.flatten().or_else(|| parse_event(body))
    } else {
        return Err(415.into());
    };
    let InfoSignal { digit, duration_ms, has_ended } = signal.ok_or(400u16)?;
    let mut out = request.template.response(200, &leg.token);
    message_writer::field(&mut out, "Server", &core.config.user_agent);
    core.reply(now, key, request.template.flow, message_writer::finish(out));
    if let Some(digit) = digit {
        core.emit(EndpointEffect::Digit { leg: leg.id, digit, duration_ms, has_ended });
    }
    Ok(())
}

/// Parses `Signal=` and `Duration=` lines, or a bare digit. Phones use both forms under both
/// content types.
fn parse_text(body: &[u8]) -> Option<InfoSignal> {
    let text = String::from_utf8_lossy(body);
    let value_of = |wanted: &str| {
        text.lines().find_map(|line| {
            let (name, value) = line.split_once('=')?;
            name.trim().eq_ignore_ascii_case(wanted).then(|| value.trim())
        })
    };
    let signal = value_of("signal").unwrap_or_else(|| text.trim()).to_ascii_uppercase();
    let digit = match signal.as_bytes() {
        [digit] if DIGITS.contains(digit) => Some(char::from(*digit)),
        // Some phones send the event code, such as 10 for `*`. Code 16 is a hook flash.
        [b'1', units @ b'0'..=b'6'] => digit_of(10 + (units - b'0')),
        // An empty signal only updates the duration of the previous digit.
        b"" | b"!" | b"FLASH" | b"HF" => None,
        _ => return None,
    };
    let duration_ms = value_of("duration").and_then(|value| value.parse().ok()).unwrap_or(0);
    Some(InfoSignal { digit, duration_ms, has_ended: true })
}

/// Parses a binary telephone event (RFC 4733, 2.3), whose duration is in 8 kHz samples.
fn parse_event(body: &[u8]) -> Option<InfoSignal> {
    let [event, flags, high, low] = *body.first_chunk::<4>()?;
    Some(InfoSignal {
        digit: digit_of(event),
        duration_ms: u16::from_be_bytes([high, low]) / 8,
        has_ended: flags & 0x80 != 0,
    })
}

fn digit_of(event: u8) -> Option<char> {
    DIGITS.get(usize::from(event)).copied().map(char::from)
}
