//! Outbound registration (RFC 3261 section 10.2): creates, refreshes and removes bindings at an
//! external registrar. The gateway supplies the registrar's address.

use super::Endpoint;
use super::shared_endpoint_state::OutgoingRequest;
use crate::endpoint_config::SipLimits;
use crate::message_parser::{Method, Response, SipHeaderName};
use crate::public_types::{
    EndpointEffect, LegId, OutboundRegistrationId, OutboundRegistrationParams, RegistrarDetails,
    TimestampMs,
};
use crate::raw_headers;
use crate::timer_heap::SipTimerId;
use crate::transaction::{ClientTransaction, OutgoingRequestPurpose};
use crate::uri::{Uri, UriScheme, sanitize};
use crate::{digest_client, message_writer};

/// Initial delay before a failed registration is retried. It doubles with each failure, up to
/// `BACKOFF_MS_MAX`.
const BACKOFF_MS: u64 = 5_000;
const BACKOFF_MS_MAX: u64 = 300_000;
/// Maximum registration interval that is requested or accepted (one day).
const EXPIRES_SECONDS_MAX: u32 = 86_400;
/// Percentage of the granted interval after which a registration is refreshed.
const REFRESH_PERCENT: u64 = 80;

/// Placeholder leg ID for REGISTER and OPTIONS requests that belong to no call.
pub(super) const NO_LEG: LegId = LegId { tenant: 0, call: 0, leg: 0 };

/// State of one outbound registration.
#[derive(Debug)]
pub(super) struct ClientRegistration {
    params: OutboundRegistrationParams,
    aor: Uri,
    cseq: u32,
    /// Transaction key of the pending REGISTER.
    pending_key: Option<u64>,
    /// Time of the next REGISTER, or zero if none is scheduled.
    due: TimestampMs,
    failures: u32,
    /// True while the registration is being removed.
    unregistering: bool,
    details: RegistrarDetails,
}

impl Endpoint {
    /// Registers with an external SIP registrar and keeps refreshing the registration until
    /// `unbind` is called. The result of each attempt is reported as `EndpointEffect::Bound`.
    ///
    /// Calling `bind` again with different parameters updates the registration immediately.
    pub fn bind(
        &mut self,
        now: TimestampMs,
        id: OutboundRegistrationId,
        params: OutboundRegistrationParams,
    ) {
        if self
            .registrations
            .get(&id)
            .is_some_and(|binding| binding.params == params && !binding.unregistering)
        {
            return;
        }
        let aor =
            Uri::parse(params.aor.as_bytes()).filter(|uri| uri.is_sip() && !uri.user.is_empty());
        let has_capacity = self.registrations.contains_key(&id)
            || self.registrations.len() < self.core.config.limits.bindings_max;
        let (Some(aor), true) = (aor, has_capacity) else {
            return self.core.emit(EndpointEffect::Bound { id, status: 503, expires_seconds: 0 });
        };
        // RFC 3261 10.2.4: the CSeq must increase even across restarts, so it starts at the current
        // time in seconds.
        let initial_cseq = ((now.0 / 1_000) & 0x7fff_ffff) as u32;
        let old = self.registrations.remove(&id);
        if let Some(key) = old.as_ref().and_then(|old| old.pending_key) {
            self.core.client_transactions.remove(&key);
        }
        let cseq = old.map_or(initial_cseq, |old| old.cseq.max(initial_cseq));
        let binding = ClientRegistration {
            params,
            aor,
            cseq,
            pending_key: None,
            due: TimestampMs(0),
            failures: 0,
            unregistering: false,
            details: RegistrarDetails::default(),
        };
        self.registrations.insert(id, binding);
        self.send_register(now, id);
    }

    /// Removes a registration by sending REGISTER with `Expires: 0`. `EndpointEffect::Bound`
    /// reports the result.
    pub fn unbind(&mut self, now: TimestampMs, id: OutboundRegistrationId) {
        let Some(binding) =
            self.registrations.get_mut(&id).filter(|binding| !binding.unregistering)
        else {
            return;
        };
        binding.unregistering = true;
        binding.due = TimestampMs(0);
        if let Some(key) = binding.pending_key.take() {
            self.core.client_transactions.remove(&key);
        }
        self.send_register(now, id);
    }

    /// Returns what the registrar has said in its latest response.
    #[must_use]
    pub fn registrar_details(&self, id: OutboundRegistrationId) -> Option<&RegistrarDetails> {
        self.registrations.get(&id).map(|binding| &binding.details)
    }

    fn send_register(&mut self, now: TimestampMs, id: OutboundRegistrationId) {
        let core = &mut self.core;
        let Some(binding) = self.registrations.get_mut(&id) else { return };
        binding.due = TimestampMs(0);
        binding.cseq = binding.cseq.saturating_add(1);
        let expires = if binding.unregistering {
            0
        } else {
            binding.params.expires_seconds.clamp(1, EXPIRES_SECONDS_MAX)
        };
        let flow = binding.params.registrar;
        let branch = core.branch(NO_LEG, "REGISTER", binding.cseq, &id.0.to_le_bytes());
        let key = core.client_key(branch.as_bytes(), Method::Register);
        // Several gateways can register the same address of record. Include this gateway's address
        // in the hash, so that each one gets its own Call-ID and From tag.
        let parts: [&[u8]; 3] =
            [binding.aor.text.as_ref(), core.host_port.as_bytes(), &id.0.to_le_bytes()];
        let (call_id, tag) =
            (core.keys.keyed_hash(b'R', &parts), core.keys.keyed_hash(b'r', &parts));
        let mut out = b"REGISTER ".to_vec();
        out.extend_from_slice(if binding.aor.scheme == UriScheme::Sips {
            b"sips:"
        } else {
            b"sip:"
        });
        out.extend_from_slice(binding.aor.host_text().as_bytes());
        if let Some(port) = binding.aor.port {
            out.push(b':');
            message_writer::number(&mut out, u64::from(port));
        }
        out.extend_from_slice(b" SIP/2.0\r\n");
        message_writer::via(&mut out, flow.transport, &core.host_port, &branch);
        message_writer::field(&mut out, "Max-Forwards", "70");
        let aor = String::from_utf8_lossy(&binding.aor.text).into_owned();
        message_writer::field(&mut out, "From", &format!("<{aor}>;tag={tag:016x}"));
        message_writer::field(&mut out, "To", &format!("<{aor}>"));
        message_writer::field(&mut out, "Call-ID", &format!("{call_id:016x}"));
        message_writer::field(&mut out, "CSeq", &format!("{} REGISTER", binding.cseq));
        core.write_contact(&mut out, &contact_user(&binding.aor), flow.transport);
        message_writer::field(&mut out, "Expires", &expires.to_string());
        message_writer::field(&mut out, "Supported", "path");
        message_writer::field(&mut out, "User-Agent", &core.config.user_agent);
        let bytes = message_writer::finish(out);
        let login = binding.params.login.clone();
        binding.pending_key = Some(key);
        let timeout_ms = core.config.timers.transaction_timeout_ms();
        core.send_request(
            now,
            key,
            OutgoingRequest {
                purpose: OutgoingRequestPurpose::Register(id),
                leg: NO_LEG,
                flow,
                bytes,
                invite_parts: None,
                timeout_ms,
            },
        );
        if let Some(tx) = core.client_transactions.get_mut(&key) {
            tx.credentials = login.map(std::sync::Arc::new);
        }
    }

    /// Records the new transaction key and CSeq of a REGISTER that was retried after a challenge.
    pub(super) fn on_register_retried(&mut self, id: OutboundRegistrationId, key: u64, cseq: u32) {
        if let Some(binding) = self.registrations.get_mut(&id) {
            binding.pending_key = Some(key);
            binding.cseq = binding.cseq.max(cseq);
        }
    }

    /// Returns whether `key` identifies the REGISTER transaction whose response registration `id`
    /// is waiting for.
    pub(super) fn is_pending_register(&self, id: OutboundRegistrationId, key: u64) -> bool {
        self.registrations.get(&id).is_some_and(|binding| binding.pending_key == Some(key))
    }

    /// Handles the registrar's final response.
    pub(super) fn on_register_response(
        &mut self,
        now: TimestampMs,
        key: u64,
        id: OutboundRegistrationId,
        response: &Response,
    ) {
        if !self.is_pending_register(id, key) {
            return;
        }
        let Some(binding) = self.registrations.get_mut(&id) else { return };
        binding.details = details_of(binding, response, &self.core.config.limits);
        match response.status {
            200..=299 => {
                let granted = granted_expires(binding, response);
                self.on_registration_success(now, id, response.status, granted);
            }
            // RFC 3261 10.2.8: retry immediately with the registrar's Min-Expires, if that is
            // longer.
            423 if !binding.unregistering => {
                let min_expires = response
                    .fields
                    .first(SipHeaderName::MinExpires)
                    .and_then(|value| value.trim().parse::<u32>().ok());
                let longer = min_expires.filter(|min_expires| {
                    (binding.params.expires_seconds + 1..=EXPIRES_SECONDS_MAX).contains(min_expires)
                });
                match longer {
                    Some(min_expires) => {
                        binding.params.expires_seconds = min_expires;
                        self.send_register(now, id);
                    }
                    None => self.on_registration_failure(now, id, 423),
                }
            }
            status => self.on_registration_failure(now, id, status),
        }
    }

    /// Handles a REGISTER without a response. The status is 408 for a timeout and 503 for a
    /// transport error.
    pub(super) fn on_register_unanswered(
        &mut self,
        now: TimestampMs,
        key: u64,
        id: OutboundRegistrationId,
        status: u16,
    ) {
        if self.is_pending_register(id, key) {
            self.on_registration_failure(now, id, status);
        }
    }

    fn on_registration_success(
        &mut self,
        now: TimestampMs,
        id: OutboundRegistrationId,
        status: u16,
        granted: u32,
    ) {
        let Some(binding) = self.registrations.get_mut(&id) else { return };
        binding.pending_key = None;
        if binding.unregistering || granted == 0 {
            return self.on_registration_failure(now, id, status);
        }
        binding.failures = 0;
        let wait_ms = (u64::from(granted) * 1_000 * REFRESH_PERCENT / 100).max(1_000);
        self.schedule_register(id, now.plus(wait_ms));
        self.core.emit(EndpointEffect::Bound { id, status, expires_seconds: granted });
    }

    fn on_registration_failure(
        &mut self,
        now: TimestampMs,
        id: OutboundRegistrationId,
        status: u16,
    ) {
        let Some(binding) = self.registrations.get_mut(&id) else { return };
        binding.pending_key = None;
        if binding.unregistering {
            self.registrations.remove(&id);
        } else {
            let backoff_ms =
                BACKOFF_MS.saturating_mul(1 << binding.failures.min(10)).min(BACKOFF_MS_MAX);
            binding.failures = binding.failures.saturating_add(1);
            // Deterministic jitter keeps registrations that failed together from retrying together.
            let jitter_ms =
                self.core.keys.keyed_hash(b'P', &[&id.0.to_le_bytes()]) % (backoff_ms / 10);
            self.schedule_register(id, now.plus(backoff_ms - jitter_ms));
        }
        self.core.emit(EndpointEffect::Bound { id, status, expires_seconds: 0 });
    }

    fn schedule_register(&mut self, id: OutboundRegistrationId, at: TimestampMs) {
        if let Some(binding) = self.registrations.get_mut(&id) {
            binding.due = at;
            self.core.timers.arm(at, SipTimerId::Registration(id.0));
        }
    }

    /// Sends the next REGISTER when the registration's timer expires.
    pub(super) fn on_registration_timer(
        &mut self,
        now: TimestampMs,
        id: OutboundRegistrationId,
        at: TimestampMs,
    ) {
        if self
            .registrations
            .get(&id)
            .is_some_and(|binding| binding.due == at && binding.pending_key.is_none())
        {
            self.send_register(now, id);
        }
    }

    /// Schedules a new REGISTER for each registration whose connection was lost (RFC 5626 4.4).
    pub(super) fn reregister_after_flow_failure(
        &mut self,
        now: TimestampMs,
        is_affected: impl Fn(&crate::public_types::TransportFlow) -> bool,
    ) {
        let lost = |binding: &ClientRegistration| {
            let flow = &binding.params.registrar;
            flow.transport.is_reliable()
                && is_affected(flow)
                && binding.pending_key.is_none()
                && !binding.unregistering
        };
        let ids: Vec<OutboundRegistrationId> =
            self.registrations.iter().filter(|(_, b)| lost(b)).map(|(id, _)| *id).collect();
        for id in ids {
            if let Some(binding) = self.registrations.get_mut(&id)
                && binding.failures == 0
            {
                binding.failures = 1;
                self.schedule_register(id, now.plus(BACKOFF_MS));
            }
        }
    }

    /// Handles the final response to an outgoing REGISTER, OPTIONS, BYE or presence NOTIFY.
    pub(super) fn on_non_invite_final(
        &mut self,
        now: TimestampMs,
        key: u64,
        tx: &ClientTransaction,
        response: &Response,
    ) {
        match tx.purpose {
            OutgoingRequestPurpose::Register(id) => {
                self.on_register_response(now, key, id, response)
            }
            OutgoingRequestPurpose::Options(id) => self.on_ping_result(id, response.status),
            // 430 Flow Failed (RFC 5626 11) means that the phone's connection to another gateway
            // was lost. Wait for the phone to reconnect, if possible.
            OutgoingRequestPurpose::LivenessProbe | OutgoingRequestPurpose::Bye
                if response.status == 430 && self.await_new_flow(now, key, tx.leg, tx.purpose) => {}
            OutgoingRequestPurpose::PresenceNotify => {
                self.on_notify_response(now, tx.leg, response.status)
            }
            OutgoingRequestPurpose::LivenessProbe => {
                self.on_liveness_result(now, tx.leg, response.status)
            }
            OutgoingRequestPurpose::Bye => self.on_bye_result(key, tx.leg, true),
            OutgoingRequestPurpose::DtmfInfo => self.on_info_response(now, tx.leg),
            OutgoingRequestPurpose::Refer => self.on_refer_response(tx.leg, response.status),
            _ => {}
        }
    }
}

/// Reads the route from a success response, and the realm from a challenge.
fn details_of(
    binding: &ClientRegistration,
    response: &Response,
    limits: &SipLimits,
) -> RegistrarDetails {
    let mut service_route = response.fields.list(SipHeaderName::ServiceRoute);
    service_route.retain(|hop| {
        hop.len() <= limits.uri_bytes_max && Uri::from_header_value(hop.as_bytes()).is_some()
    });
    service_route.truncate(limits.routes_max);

    let realms = digest_client::challenged_realms(&response.fields);
    let own = binding.params.login.as_ref().map(|login| &login.realm);
    let is_known = own.is_some_and(|own| realms.contains(own));
    let other_realm = realms.first().filter(|_| !is_known);
    let other_realm = other_realm.map(|realm| sanitize(realm, limits.name_bytes_max));
    RegistrarDetails { service_route, other_realm }
}

/// Returns the user part for the local Contact, taken from the address of record.
fn contact_user(aor: &Uri) -> String {
    let mut out = Vec::with_capacity(32);
    message_writer::user(&mut out, &String::from_utf8_lossy(&aor.user));
    String::from_utf8_lossy(&out).into_owned()
}

/// Returns the granted interval (RFC 3261 10.2.4): `expires` of the local Contact, else Expires,
/// else the requested value.
fn granted_expires(binding: &ClientRegistration, response: &Response) -> u32 {
    let seconds = |text: &str| text.trim().parse::<u32>().ok();
    let ours = response.fields.list(SipHeaderName::Contact).into_iter().find(|value| {
        Uri::from_header_value(value.as_bytes()).is_some_and(|uri| uri.user == binding.aor.user)
    });
    let own = ours.and_then(|value| {
        seconds(&String::from_utf8_lossy(raw_headers::param(value.as_bytes(), b"expires")))
    });
    let expires_header =
        || response.fields.first(SipHeaderName::Expires).and_then(|value| seconds(&value));
    own.or_else(expires_header).unwrap_or(binding.params.expires_seconds).min(EXPIRES_SECONDS_MAX)
}
