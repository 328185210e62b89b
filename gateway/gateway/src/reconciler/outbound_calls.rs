//! Places outbound calls to SIP URIs and phone numbers. The cluster chooses the destination. For a
//! phone number, `TrunkTable` chooses the trunk and host, and the next one is tried if the attempt
//! fails.
//!
//! This module also sends the trunks' OPTIONS health checks and REGISTER requests, which only SIP
//! worker 0 does.

use std::collections::VecDeque;

use media::MediaLegId;
use proto::v1;
use sip::{
    DidAndAuthLookup as _, DiversionReason, InviteParams, LegEndCause, LegId, LocalMedia,
    OptionsPingId, OutboundRegistrationId, TimestampMs, TransportFlow,
};

use super::{LegReconciler, early_media::Ringback};
use crate::egress_policy::uri_address;
use crate::trunks::{
    OutboundCall, OutboundRoute, TrunkCallSlot, TrunkLimitError, TrunkMaintenanceRequest,
    is_called_party_cause, is_definite_rejection, is_rejection, lock_trunks, should_retry,
};

/// Index of the SIP worker that sends the trunks' OPTIONS and REGISTER requests.
const TRUNK_WORKER: usize = 0;
/// How long a carrier may take to report progress on an emergency call before another host gets it.
/// An analogue trunk to an answering point can need ten seconds.
const EMERGENCY_PROGRESS_MS: u64 = 15_000;
/// The headers that ask a phone to answer by itself. Phones differ in which one they honour. The
/// syntax requires a URI, which phones do not use.
const AUTO_ANSWER_HEADERS: [(&str, &str); 2] = [
    ("Call-Info", "<sip:cordboard.invalid>;answer-after=0"),
    ("Alert-Info", "<sip:cordboard.invalid>;info=alert-autoanswer"),
];

/// The rules for trunk limits and retries that apply to an outbound call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DialPolicy {
    Normal,
    /// The call ignores the trunk's limits, and tries the next route after any rejection.
    Emergency,
    /// The call uses only the campaigns' share of a trunk. It is retried only after a definite
    /// rejection, and only until `dial_by_ms`.
    Campaign {
        dial_by_ms: u64,
    },
}

/// The state of a ringing outbound leg, including the routes that remain to be tried.
pub(super) struct OutboundCallAttempt {
    call: OutboundCall,
    remaining_routes: VecDeque<OutboundRoute>,
    destination: TransportFlow,
    rang: bool,
    policy: DialPolicy,
}

impl LegReconciler {
    /// Calls a SIP URI, or a phone number over the first usable trunk route.
    pub(super) fn dial(&mut self, now_ms: u64, key: MediaLegId, tenant: u32, dial: &v1::DialOut) {
        if let Some(campaign) = &dial.campaign {
            return self.dial_campaign_leg(now_ms, key, dial, campaign.dial_by_ms);
        }
        if dial.reserve_trunk_channel && !self.reserve_trunk_channel(now_ms, key, &dial.number) {
            return;
        }
        let emergency = self.view.is_emergency(&dial.target);
        if !self.may_ring(key, emergency) {
            return;
        }

        let by_number = !is_uri(&dial.target);
        if !by_number && !self.egress.allows_uri(&dial.target) {
            tracing::info!(
                call = format!("{:016x}", key.call),
                leg = key.leg,
                "blocked a call to a destination that is not allowed"
            );
            return self.on_leg_ended(key, v1::EndCause::Rejected, 403);
        }
        if !emergency && self.hand_back(now_ms, key, tenant, dial) {
            return;
        }

        let Some(media) = self.open_rtp_port(key) else {
            return self.on_leg_ended(key, v1::EndCause::Media, 0);
        };
        if let Some(leg) = self.legs.get_mut(&key) {
            leg.early_media_listener = dial.heard_by;
        }
        let mut call = self.outbound_call(tenant, dial, media);
        let mut routes = self.routes_to(now_ms, key, &dial.target);
        if !by_number && routes.is_empty() {
            return self.dial_uri(now_ms, LegId { tenant, call: key.call, leg: key.leg }, call);
        }

        if emergency {
            self.prepare_emergency_call(key, tenant, dial, &mut call, &mut routes);
        }
        let policy = if emergency { DialPolicy::Emergency } else { DialPolicy::Normal };
        if !self.try_next_route(now_ms, key, (call, policy), routes.into()) {
            self.on_leg_ended(key, v1::EndCause::Unreachable, 503);
        }
    }

    /// Returns the trunks' routes to a phone number, or to a SIP URI with a host name.
    pub(super) fn routes_to(
        &self,
        now_ms: u64,
        key: MediaLegId,
        target: &str,
    ) -> Vec<OutboundRoute> {
        let trunks = lock_trunks(&self.config.trunks);
        match is_uri(target) {
            true => trunks.routes_to_uri(now_ms, target, route_seed(key)),
            false => trunks.routes_for(now_ms, target, route_seed(key)),
        }
    }

    /// Calls a SIP URI. It gets the headers of the trunk that has its host, if there is one.
    fn dial_uri(&mut self, now_ms: u64, id: LegId, mut call: OutboundCall) {
        let address = uri_address(&call.invite.target);
        let trunk = address.and_then(|it| lock_trunks(&self.config.trunks).trunk_with_host(it));
        if let Some(headers) = trunk.map(|trunk| trunk.headers.write(&call.variables)) {
            call.invite.headers.extend(headers.kept);
            self.report_dropped_headers(id, headers.dropped);
        }
        self.endpoint.invite(TimestampMs(now_ms), id, call.invite);
    }

    /// Describes the call that an order asks for.
    pub(super) fn outbound_call(
        &self,
        tenant: u32,
        dial: &v1::DialOut,
        media: LocalMedia,
    ) -> OutboundCall {
        let mut invite = dial_invite(dial, media);

        // A carrier accepts another party's caller ID only in a call that one of its own numbers has
        // diverted.
        let own = |number: &str| self.view.internal_number(number, tenant);
        let is_passed_on = !dial.is_caller_chosen && !dial.caller.is_empty();
        if is_passed_on
            && dial.history.is_empty()
            && !is_uri(&dial.target)
            && own(&dial.caller).is_none()
        {
            invite.history.extend(own(&dial.number).or_else(|| self.view.main_number(tenant)));
        }
        OutboundCall {
            invite,
            variables: dial.variables.clone(),
            is_caller_unverified: dial.is_caller_unverified,
        }
    }

    /// Reconstructs the INVITE of an outbound call that was still ringing when its gateway failed,
    /// so that this gateway can cancel it. The route that was actually used is unknown, so the
    /// first trunk route is assumed.
    pub(super) fn first_route_invite(
        &self,
        now_ms: u64,
        key: MediaLegId,
        tenant: u32,
        dial: &v1::DialOut,
        media: LocalMedia,
    ) -> InviteParams {
        let call = self.outbound_call(tenant, dial, media);
        match self.routes_to(now_ms, key, &dial.target).first() {
            Some(route) => route.invite(&call).0,
            None => call.invite,
        }
    }

    /// Sends the INVITE over the first route that is allowed and has capacity. Returns false if
    /// there is none.
    pub(super) fn try_next_route(
        &mut self,
        now_ms: u64,
        key: MediaLegId,
        (call, policy): (OutboundCall, DialPolicy),
        mut remaining_routes: VecDeque<OutboundRoute>,
    ) -> bool {
        let Some(leg) = self.legs.get_mut(&key) else { return true };

        while let Some(route) = remaining_routes.pop_front() {
            if !self.egress.allows(route.destination.remote) {
                tracing::warn!(
                    trunk = route.trunk.name,
                    "skipping a trunk host that is not an allowed destination"
                );
                continue;
            }

            // Release the channel of the previous attempt first, because this route may use the
            // same trunk.
            leg.trunk_slot = None;
            let mut trunks = lock_trunks(&self.config.trunks);
            let slot = match policy {
                DialPolicy::Campaign { .. } => {
                    let reserved = self.campaign_legs.take_channel(key.call, &route.trunk.name);
                    reserved.map_or_else(|| trunks.reserve_campaign_slot(now_ms, &route.trunk), Ok)
                }
                DialPolicy::Normal | DialPolicy::Emergency => {
                    trunks.reserve_slot(now_ms, &route.trunk)
                }
            };
            match slot {
                Ok(slot) => leg.trunk_slot = Some(slot),
                // An emergency call may exceed the trunk's limits.
                Err(_) if policy == DialPolicy::Emergency => {
                    leg.trunk_slot = trunks.force_slot(&route.trunk.name)
                }
                Err(error) => {
                    tracing::debug!(
                        trunk = route.trunk.name,
                        %error,
                        "a trunk cannot take this outbound call; trying the next trunk, if any"
                    );
                    continue;
                }
            }

            drop(trunks);

            // Keep the call and the remaining routes, so that a failure can continue on the next one.
            let (mut invite, dropped) = route.invite(&call);
            let has_other_host = remaining_routes.iter().any(|it| !it.omits_location);
            if policy == DialPolicy::Emergency && has_other_host {
                invite.progress_timeout_ms = Some(EMERGENCY_PROGRESS_MS);
            }
            leg.dtmf_mode = route.trunk.dtmf_mode;
            let details = leg.details.get_or_insert_default();
            details.trunk = Some(route.trunk.name.as_str().into());
            details.ringback = Ringback::default();
            let id = LegId { tenant: leg.tenant, call: key.call, leg: key.leg };
            let attempt = OutboundCallAttempt {
                call,
                remaining_routes,
                destination: route.destination,
                rang: false,
                policy,
            };
            leg.outbound = Some(Box::new(attempt));
            self.endpoint.invite(TimestampMs(now_ms), id, invite);
            self.report_dropped_headers(id, dropped);
            return true;
        }
        false
    }

    pub(super) fn on_outbound_ringing(&mut self, key: MediaLegId) {
        if let Some(attempt) = self.legs.get_mut(&key).and_then(|leg| leg.outbound.as_mut()) {
            attempt.rang = true;
        }
    }

    /// Marks the route of an answered outbound leg as healthy.
    pub(super) fn on_outbound_answered(&mut self, key: MediaLegId) {
        if let Some(attempt) = self.legs.get_mut(&key).and_then(|leg| leg.outbound.take()) {
            lock_trunks(&self.config.trunks).on_call_succeeded(attempt.destination);
        }
    }

    /// Retries a failed outbound leg on the next route. Returns true if another attempt was
    /// started.
    pub(super) fn retry_on_next_route(
        &mut self,
        now_ms: u64,
        key: MediaLegId,
        cause: LegEndCause,
        status: u16,
    ) -> bool {
        let Some(leg) = self.legs.get_mut(&key).filter(|leg| leg.is_active()) else { return false };
        let Some(attempt) = leg.outbound.take() else { return false };
        // Some carriers report a dead number as 503, and a list must not mark their hosts as down.
        let q850_cause = self.inbound.as_ref().and_then(|inbound| inbound.q850_cause);
        let concerns_contact = matches!(attempt.policy, DialPolicy::Campaign { .. })
            && q850_cause.is_some_and(is_called_party_cause);
        let failed = should_retry(cause, status, attempt.rang) && !concerns_contact;
        if failed {
            let retry_after_seconds =
                self.inbound.as_ref().map_or(0, |inbound| inbound.retry_after_seconds);
            lock_trunks(&self.config.trunks).on_call_failed(
                now_ms,
                attempt.destination,
                status,
                retry_after_seconds,
            );
        } else if status != 0 && cause != LegEndCause::Ordered {
            lock_trunks(&self.config.trunks).on_call_succeeded(attempt.destination);
        }

        let OutboundCallAttempt { mut call, mut remaining_routes, destination, rang, policy } =
            *attempt;
        if let DialPolicy::Campaign { dial_by_ms } = policy {
            let response = self.inbound.as_ref().and_then(|inbound| inbound.status);
            if failed && response.is_none() {
                lock_trunks(&self.config.trunks).on_no_response(now_ms, destination);
            }
            if now_ms >= dial_by_ms || !is_definite_rejection(response, rang) {
                return false;
            }
        }

        // A trunk that is healthy may still not know an emergency number.
        let tries_next = failed || policy == DialPolicy::Emergency && is_rejection(cause, status);
        // Do not retry a leg that is being ended.
        if !tries_next || leg.cause.is_some() {
            return false;
        }

        // A server that works may have rejected only the location.
        let is_repeat = |it: &OutboundRoute| it.omits_location && it.destination == destination;
        if !failed && let Some(at) = remaining_routes.iter().position(is_repeat) {
            remaining_routes.make_contiguous()[..=at].rotate_right(1);
        }

        self.stop_early_media(key);
        call.invite.attempt = call.invite.attempt.saturating_add(1);
        self.try_next_route(now_ms, key, (call, policy), remaining_routes)
    }

    /// Returns the cause and the SIP status to report for an ended leg. Those of an unanswered
    /// campaign leg must show whether the contact's phone may have rung.
    pub(super) fn end_to_report(
        &self,
        key: MediaLegId,
        cause: v1::EndCause,
        status: u16,
    ) -> (v1::EndCause, u16) {
        use v1::EndCause::{Moved, NoAnswer, Rejected, Unreachable};
        let attempt = self.legs.get(&key).and_then(|leg| leg.outbound.as_deref());
        let Some(OutboundCallAttempt { policy: DialPolicy::Campaign { .. }, rang, .. }) = attempt
        else {
            return (cause, status);
        };
        let failed_after_ringing = *rang && matches!(cause, Rejected | Unreachable | Moved);
        // The SIP endpoint treats a timeout as 408 and a transport failure as 503, but the shard
        // must not mistake them for the carrier's response.
        let response = self.inbound.as_ref().and_then(|inbound| inbound.status);
        let status = if response == Some(status) { status } else { 0 };
        (if failed_after_ringing { NoAnswer } else { cause }, status)
    }

    /// Counts an inbound call against the limits of the trunk that its source address belongs to.
    /// Returns `None` if the source is not a trunk.
    pub(super) fn reserve_inbound_slot(
        &self,
        now_ms: u64,
    ) -> Result<Option<TrunkCallSlot>, TrunkLimitError> {
        let Some(inbound) = &self.inbound else { return Ok(None) };
        let mut trunks = lock_trunks(&self.config.trunks);
        match trunks.trunk_of(inbound.flow.remote.ip()) {
            Some(trunk) => trunks.reserve_slot(now_ms, &trunk).map(Some),
            None => Ok(None),
        }
    }

    // Returns when the next trunk health check or registration is due. It returns `None` on every
    // SIP worker except `TRUNK_WORKER`, which sends them all.

    pub(super) fn trunks_due_ms(&self) -> Option<u64> {
        (self.config.worker == TRUNK_WORKER)
            .then(|| lock_trunks(&self.config.trunks).next_due_ms())
            .flatten()
    }

    pub(super) fn run_trunk_timers(&mut self, now_ms: u64) {
        if self.trunks_due_ms().is_some_and(|due_ms| due_ms <= now_ms) {
            let due = lock_trunks(&self.config.trunks).poll_requests(now_ms);
            self.send_trunk_requests(now_ms, due);
        }
    }

    /// Removes all trunk registrations.
    pub(super) fn unregister_trunks(&mut self, now_ms: u64) {
        if self.config.worker == TRUNK_WORKER {
            let due = lock_trunks(&self.config.trunks).unregister_all();
            self.send_trunk_requests(now_ms, due);
        }
    }

    fn send_trunk_requests(&mut self, now_ms: u64, due: Vec<TrunkMaintenanceRequest>) {
        for due in due {
            match due {
                TrunkMaintenanceRequest::Options { flow, .. }
                    if !self.egress.allows(flow.remote) => {}
                TrunkMaintenanceRequest::Register { bind, .. }
                    if !self.egress.allows(bind.registrar.remote) => {}
                TrunkMaintenanceRequest::Options { id, flow, host } => {
                    self.endpoint.ping(TimestampMs(now_ms), OptionsPingId(id), flow, &host)
                }
                TrunkMaintenanceRequest::Register { id, bind } => {
                    self.endpoint.bind(TimestampMs(now_ms), OutboundRegistrationId(id), bind)
                }
                TrunkMaintenanceRequest::Unregister { id } => {
                    self.endpoint.unbind(TimestampMs(now_ms), OutboundRegistrationId(id))
                }
            }
        }
    }

    pub(super) fn on_options_response(&self, now_ms: u64, id: OptionsPingId, status: u16) {
        let retry_after_seconds =
            self.inbound.as_ref().map_or(0, |inbound| inbound.retry_after_seconds);
        lock_trunks(&self.config.trunks).on_options_response(
            now_ms,
            id.0,
            status,
            retry_after_seconds,
        );
    }

    pub(super) fn on_register_response(
        &self,
        now_ms: u64,
        id: OutboundRegistrationId,
        status: u16,
        expires_seconds: u32,
    ) {
        let details = self.endpoint.registrar_details(id).cloned().unwrap_or_default();
        let mut trunks = lock_trunks(&self.config.trunks);
        trunks.set_registrar_details(id.0, details);
        trunks.on_register_response(now_ms, id.0, status, expires_seconds);
    }
}

/// Returns the headers that request auto-answer if `auto_answer` is set, and otherwise none.
pub(super) fn auto_answer_headers(auto_answer: bool) -> impl Iterator<Item = (String, String)> {
    let headers = AUTO_ANSWER_HEADERS.into_iter().filter(move |_| auto_answer);
    headers.map(|(name, value)| (name.to_owned(), value.to_owned()))
}

pub(super) fn is_uri(target: &str) -> bool {
    ["sip:", "sips:"].iter().any(|scheme| {
        target.get(..scheme.len()).is_some_and(|text| text.eq_ignore_ascii_case(scheme))
    })
}

fn dial_invite(dial: &v1::DialOut, media: LocalMedia) -> InviteParams {
    let mut invite = InviteParams::to(&dial.target, media);
    invite.caller.clone_from(&dial.caller);
    invite.caller_name.clone_from(&dial.caller_name);
    invite.identity.withheld = dial.hidden;
    invite.history.clone_from(&dial.history);
    invite.replaces.clone_from(&dial.replaces);
    invite.number.clone_from(&dial.number);
    invite.headers.extend(auto_answer_headers(dial.auto_answer));
    invite.diverted = match dial.diverted() {
        v1::DiversionInfo::Unspecified => DiversionReason::Unknown,
        v1::DiversionInfo::Always => DiversionReason::Always,
        v1::DiversionInfo::Busy => DiversionReason::Busy,
        v1::DiversionInfo::NoAnswer => DiversionReason::NoAnswer,
        v1::DiversionInfo::Unreachable => DiversionReason::Unreachable,
        v1::DiversionInfo::Deflected => DiversionReason::Deflected,
    };
    invite
}

/// Returns the random seed for choosing among weighted trunks. It is the same on every gateway, so
/// that after a failover the new gateway knows which route was tried first.
pub(super) fn route_seed(key: MediaLegId) -> u64 {
    key.call ^ u64::from(key.leg).rotate_right(16)
}
