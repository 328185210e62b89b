//! Retries an outgoing request a limited number of times after a digest challenge (RFC 3261 22.2)
//! or a 422 response (RFC 4028 7.3). The `registration_client` module handles 423.

use bytes::Bytes;

use super::Endpoint;
use super::outgoing_call::build_from_invite;
use super::shared_endpoint_state::OutgoingRequest;
use crate::call_leg::LegState;
use crate::digest_client;
use crate::message_parser::{Method, Response, SipHeaderName};
use crate::message_writer;
use crate::public_types::TimestampMs;
use crate::raw_headers;
use crate::transaction::{ClientTransaction, ClientTransactionState, OutgoingRequestPurpose};

/// Maximum number of retries of one request, for all reasons together.
const RETRIES_MAX: u8 = 3;

/// The header changes that a retried request needs.
struct RetryHeaderChange {
    /// Header lines to add.
    lines: Vec<u8>,
    /// Names of the headers to remove.
    replaced: &'static [&'static [u8]],
}

const AUTHORIZATION_HEADERS: &[&[u8]] = &[b"Authorization"];
const PROXY_AUTHORIZATION_HEADERS: &[&[u8]] = &[b"Proxy-Authorization"];
const SESSION_TIMER_HEADERS: &[&[u8]] = &[b"Session-Expires", b"Min-SE"];

impl Endpoint {
    /// Resends the request and returns `None` if the response is a 401, 407 or 422 that a retry can
    /// satisfy. Otherwise returns the transaction for normal response handling.
    pub(super) fn retry_if_possible(
        &mut self,
        now: TimestampMs,
        key: u64,
        tx: ClientTransaction,
        response: &Response,
    ) -> Option<ClientTransaction> {
        let is_pending = matches!(
            tx.state,
            ClientTransactionState::Trying { .. } | ClientTransactionState::Proceeding { .. }
        );
        if !is_pending || tx.retries >= RETRIES_MAX || !self.is_still_needed(now, key, &tx) {
            return Some(tx);
        }
        let cseq = self.next_cseq(&tx);
        let change = match response.status {
            401 | 407 => self.answer_challenge(&tx, response, cseq),
            422 => raise_session_interval(&tx, response),
            _ => None,
        };
        let Some(change) = change else { return Some(tx) };
        self.resend_with_change(now, key, tx, response, cseq, &change);
        None
    }

    /// Returns whether a rejected request is still worth retrying. For example, an INVITE is
    /// retried only if its leg is still unanswered and is not being hung up.
    fn is_still_needed(&self, now: TimestampMs, key: u64, tx: &ClientTransaction) -> bool {
        let state = self.legs.get(&tx.leg).map(|leg| &leg.state);
        match tx.purpose {
            OutgoingRequestPurpose::Invite => {
                matches!(state, Some(LegState::Outgoing(outgoing)) if outgoing.key == key && outgoing.may_retry(now))
            }
            OutgoingRequestPurpose::Reinvite | OutgoingRequestPurpose::Update => {
                matches!(state, Some(LegState::Established(established)) if established.pending_request.is_some_and(|pending| pending.key == key))
            }
            OutgoingRequestPurpose::Bye => true,
            OutgoingRequestPurpose::Register(id) => self.is_pending_register(id, key),
            OutgoingRequestPurpose::ReferNotify
            | OutgoingRequestPurpose::Prack
            | OutgoingRequestPurpose::Refer
            | OutgoingRequestPurpose::DtmfInfo => state.is_some(),
            // These requests are never retried: CANCEL cannot be resubmitted (RFC 3261 22.1), and
            // any response to OPTIONS already proves reachability.
            OutgoingRequestPurpose::Cancel
            | OutgoingRequestPurpose::Options(_)
            | OutgoingRequestPurpose::LivenessProbe
            | OutgoingRequestPurpose::PresenceNotify => false,
        }
    }

    fn next_cseq(&self, tx: &ClientTransaction) -> u32 {
        let request_cseq = cseq_of(&tx.bytes);
        self.legs
            .get(&tx.leg)
            .map_or(request_cseq, |leg| leg.dialog.local_cseq.max(request_cseq))
            .saturating_add(1)
    }

    /// Builds the authorization header that answers a digest challenge (RFC 3261 22.2, 22.3).
    /// Returns `None` if the request already had that header, unless the challenge reports a stale
    /// nonce.
    fn answer_challenge(
        &self,
        tx: &ClientTransaction,
        response: &Response,
        cseq: u32,
    ) -> Option<RetryHeaderChange> {
        let credentials = tx.credentials.as_ref()?;
        let challenge = digest_client::select_challenge(&response.fields, credentials)?;
        let replaced =
            if challenge.proxy { PROXY_AUTHORIZATION_HEADERS } else { AUTHORIZATION_HEADERS };
        let answered = raw_headers::fields(&tx.bytes).any(|(name, _)| replaced.contains(&name));
        if answered && !challenge.stale {
            return None;
        }
        let (method, uri) = start_line(&tx.bytes)?;
        let lines =
            challenge.authorization_header(credentials, &self.core.keys, method, uri, cseq)?;
        Some(RetryHeaderChange { lines, replaced })
    }

    fn resend_with_change(
        &mut self,
        now: TimestampMs,
        key: u64,
        mut tx: ClientTransaction,
        response: &Response,
        cseq: u32,
        change: &RetryHeaderChange,
    ) {
        let method = response.method;
        let remote_tag = raw_headers::fields(&tx.bytes)
            .find(|(name, _)| *name == b"To")
            .map_or(&b""[..], |(_, to)| raw_headers::tag(to));
        let salt = match tx.purpose {
            OutgoingRequestPurpose::Register(id) => id.0.to_le_bytes().to_vec(),
            _ => remote_tag.to_vec(),
        };
        let branch = self.core.branch(tx.leg, method.name(), cseq, &salt);
        let bytes = rewrite(&tx.bytes, cseq, &branch, change);
        let (purpose, leg, flow, retries, credentials) =
            (tx.purpose, tx.leg, tx.flow, tx.retries + 1, tx.credentials.clone());
        let invite_parts = tx.invite_parts.as_ref().map(|invite_parts| {
            Box::new(crate::transaction::SentInviteFields { cseq, ..(**invite_parts).clone() })
        });
        if method == Method::Invite {
            let ack = build_from_invite(&tx.bytes, "ACK", Some(&response.to), |_| {});
            self.core.send(flow, ack.clone());
            tx.bytes = ack;
            self.core.enter_completed(now, key, tx);
        }
        let next = self.core.client_key(branch.as_bytes(), method);
        self.replace_transaction(leg, purpose, next, cseq);
        let timeout_ms = match purpose {
            OutgoingRequestPurpose::Invite => self
                .core
                .config
                .provisional_timeout_ms
                .min(self.core.config.timers.transaction_timeout_ms()),
            _ => self.core.config.timers.transaction_timeout_ms(),
        };
        self.core.send_request(
            now,
            next,
            OutgoingRequest { purpose, leg, flow, bytes, invite_parts, timeout_ms },
        );
        if let Some(tx) = self.core.client_transactions.get_mut(&next) {
            tx.retries = retries;
            tx.credentials = credentials;
        }
    }

    /// Stores the transaction key and CSeq of a retried request in the call leg or registration
    /// that sent it, so that the response to the retry is recognised.
    fn replace_transaction(
        &mut self,
        leg: crate::public_types::LegId,
        purpose: OutgoingRequestPurpose,
        key: u64,
        cseq: u32,
    ) {
        if let OutgoingRequestPurpose::Register(id) = purpose {
            self.on_register_retried(id, key, cseq);
        }
        let Some(leg) = self.legs.get_mut(&leg) else { return };
        leg.dialog.local_cseq = leg.dialog.local_cseq.max(cseq);
        match (&mut leg.state, purpose) {
            (LegState::Outgoing(outgoing), OutgoingRequestPurpose::Invite) => {
                outgoing.key = key;
                outgoing.got_provisional = false;
            }
            (
                LegState::Established(established),
                OutgoingRequestPurpose::Reinvite | OutgoingRequestPurpose::Update,
            ) => {
                if let Some(pending) = established.pending_request.as_mut() {
                    pending.key = key;
                }
            }
            _ => {}
        }
    }
}

/// Raises the session interval to the remote party's Min-SE (RFC 4028 7.3). The interval never
/// decreases.
fn raise_session_interval(
    tx: &ClientTransaction,
    response: &Response,
) -> Option<RetryHeaderChange> {
    let requested = raw_headers::fields(&tx.bytes)
        .find(|(name, _)| *name == b"Session-Expires")
        .map(|(_, value)| value)?;
    let requested = std::str::from_utf8(requested).ok()?;
    let (seconds, parameters) = requested
        .split_once(';')
        .map_or((requested, ""), |(seconds, parameters)| (seconds, parameters));
    let seconds: u32 = seconds.trim().parse().ok()?;
    let min_se: u32 =
        response.fields.first(SipHeaderName::MinSe)?.split(';').next()?.trim().parse().ok()?;
    if min_se <= seconds || min_se > super::session_timer::INTERVAL_SECONDS_MAX {
        return None;
    }
    let parameters = if parameters.is_empty() { String::new() } else { format!(";{parameters}") };
    let mut lines = Vec::with_capacity(64);
    message_writer::field(&mut lines, "Session-Expires", &format!("{min_se}{parameters}"));
    message_writer::field(&mut lines, "Min-SE", &min_se.to_string());
    Some(RetryHeaderChange { lines, replaced: SESSION_TIMER_HEADERS })
}

/// Returns the method and Request-URI of an outgoing request.
fn start_line(bytes: &[u8]) -> Option<(&str, &str)> {
    let line = bytes.split(|&b| b == b'\r').next()?;
    let mut words = std::str::from_utf8(line).ok()?.split(' ');
    Some((words.next()?, words.next()?))
}

/// Returns the CSeq number of an outgoing request.
fn cseq_of(bytes: &[u8]) -> u32 {
    let value = raw_headers::fields(bytes)
        .find(|(name, _)| *name == b"CSeq")
        .map(|(_, value)| value)
        .unwrap_or_default();
    let digits = value.split(|&b| b == b' ').next().unwrap_or_default();
    std::str::from_utf8(digits).ok().and_then(|digits| digits.parse().ok()).unwrap_or(0)
}

/// Copies a request with a new CSeq number, a new branch and the given header changes.
fn rewrite(bytes: &[u8], cseq: u32, branch: &str, change: &RetryHeaderChange) -> Bytes {
    let head_end = bytes.windows(4).position(|w| w == b"\r\n\r\n").map_or(bytes.len(), |at| at + 4);
    let (head, body) = bytes.split_at(head_end);
    let line_end = head.iter().position(|&b| b == b'\r').unwrap_or(head.len());
    let mut out = Vec::with_capacity(bytes.len() + 256);
    out.extend_from_slice(&head[..line_end]);
    out.extend_from_slice(b"\r\n");
    for (name, value) in raw_headers::fields(head) {
        if change.replaced.contains(&name) {
            continue;
        }
        out.extend_from_slice(name);
        out.extend_from_slice(b": ");
        match name {
            b"Via" => {
                let sent_by = value.split(|&b| b == b';').next().unwrap_or_default();
                out.extend_from_slice(sent_by);
                out.extend_from_slice(format!(";branch={branch};rport").as_bytes());
            }
            b"CSeq" => {
                let method = value.splitn(2, |&b| b == b' ').nth(1).unwrap_or_default();
                message_writer::number(&mut out, u64::from(cseq));
                out.push(b' ');
                out.extend_from_slice(method);
                out.extend_from_slice(b"\r\n");
                out.extend_from_slice(change.lines.strip_suffix(b"\r\n").unwrap_or(&change.lines));
            }
            _ => out.extend_from_slice(value),
        }
        out.extend_from_slice(b"\r\n");
    }
    out.extend_from_slice(b"\r\n");
    out.extend_from_slice(body);
    Bytes::from(out)
}
