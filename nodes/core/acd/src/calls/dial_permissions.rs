//! Decides which destinations an agent may dial or transfer to, and with which caller ID.

use cluster_version::Feature;
use core_types::dial_policy::{e164_form, is_denied, is_premium_rate};

use crate::Name;
use crate::call_store::{Call, ReleaseReason};
use crate::commands::{CommandRejection, wrong_state};
use crate::config_document::{self, Centre, Target};
use crate::context::Context;
use crate::slab_table::{AgentKey, CallKey};
use crate::tenant_limits::CAPACITY_MAX;

/// The minimum length of a mobile's number. Emergency and service numbers are shorter.
const MOBILE_DIGITS_MIN: usize = 7;

pub(super) const AT_OUTBOUND_LIMIT: &str =
    "the agent has reached their limit of external calls or of daily minutes";

/// Returns the caller ID for an agent's external calls: the agent's own number, or else the tenant's.
pub(crate) fn outbound_caller_id(cx: &Context, agent: AgentKey) -> Name {
    match cx.router[agent].policy.number.as_str() {
        // A replica that has restored a snapshot no longer has the settings of a deleted agent.
        number if number.is_empty() || cx.router[agent].status().is_retired => tenant_caller_id(cx),
        number => number.into(),
    }
}

/// Returns the tenant's main number, or else its lowest DID.
pub(crate) fn tenant_caller_id(cx: &Context) -> Name {
    if !cx.centre.number.is_empty() {
        return cx.centre.number.as_str().into();
    }
    let dids = cx.numbers.values().filter(|row| !row.removed).map(|row| &row.name);
    dids.min().unwrap_or(&cx.empty_name).clone()
}

/// Returns the reason why the agent may not call the target, or `None` if the call is allowed.
/// The agent's dial permissions must allow the number either as dialled or in E.164 form.
pub(crate) fn dial_refusal(
    cx: &Context,
    agent: AgentKey,
    target: &Target,
    e164: &str,
) -> Option<ReleaseReason> {
    let row = &cx.router[agent];
    if row.assigned().len() >= usize::from(CAPACITY_MAX) {
        return Some(ReleaseReason::OutboundLimit);
    }
    let external = external_address(cx, target)?;
    let permissions = dial_permissions(cx, agent);
    let forms = [external, e164];
    let is_allowed = forms.iter().any(|it| is_allowed_destination(&permissions.calls_out, it))
        && !forms.iter().any(|it| is_denied(&cx.centre, it));
    if !is_allowed && !is_destination(cx, external) {
        return Some(ReleaseReason::Forbidden);
    }
    let is_at_limit =
        is_at_outbound_limit(cx, agent, &permissions, 0) || is_at_party_limit(cx, agent, target);
    is_at_limit.then_some(ReleaseReason::OutboundLimit)
}

/// Returns true if a call to this address counts towards the tenant's `external_parties_max`.
pub(super) fn is_counted(cx: &Context, address: &str) -> bool {
    cx.centre.external_parties_max > 0
        && !is_emergency_number(cx, address)
        && !is_destination(cx, address)
}

fn is_at_party_limit(cx: &Context, agent: AgentKey, target: &Target) -> bool {
    if !external_address(cx, target).is_some_and(|address| is_counted(cx, address)) {
        return false;
    }
    let name = Some(cx.router[agent].name());
    let legs = cx.calls.iter().flat_map(|(_, call)| call.legs());
    let own = legs.filter(|leg| leg.dialled_by.as_ref() == name && !leg.is_released());
    own.count() >= cx.centre.external_parties_max as usize
}

/// Returns true if the agent's limits leave room for a call to `address` that grows out of another.
pub(super) fn has_room_for_own_call(cx: &Context, agent: AgentKey, address: &str) -> bool {
    !Feature::PlacedCallLimits.is_enabled(cx.cluster_version)
        || is_emergency_number(cx, address)
        || !is_at_outbound_limit(cx, agent, &dial_permissions(cx, agent), 0)
}

/// Returns true if the agent's permissions and outbound limits allow another call to their mobile.
pub(super) fn may_dial_mobile(cx: &Context, agent: AgentKey, number: &str) -> bool {
    let permissions = dial_permissions(cx, agent);
    let name: &str = cx.router[agent].name();
    let forwarded =
        cx.calls.iter().filter(|(_, call)| call.mobile_owner() == Some(name) && call.is_external());
    may_forward_to(&cx.centre, &permissions.calls_out, number)
        && !is_at_outbound_limit(cx, agent, &permissions, forwarded.count())
}

/// Returns true if an agent with the effective permission `calls_out` may forward calls to `number`.
/// Premium-rate and short numbers are never allowed, because forwarding invites toll fraud.
#[must_use]
pub fn may_forward_to(centre: &Centre, calls_out: &[String], number: &str) -> bool {
    let digits = number.strip_prefix('+').unwrap_or(number);
    let e164 = e164_form(centre, number).unwrap_or_else(|| number.to_owned());
    digits.len() >= MOBILE_DIGITS_MIN
        && digits.bytes().all(|digit| digit.is_ascii_digit())
        && !(e164.starts_with('+') && is_premium_rate(&e164))
        && !is_denied(centre, number)
        && (is_allowed_destination(calls_out, number) || is_allowed_destination(calls_out, &e164))
}

/// Returns true if the agent has used up their daily minutes or their simultaneous external calls,
/// of which `forwarded` go to their mobile.
fn is_at_outbound_limit(
    cx: &Context,
    agent: AgentKey,
    permissions: &config_document::Agent,
    forwarded: usize,
) -> bool {
    let row = &cx.router[agent];
    let external = row
        .assigned()
        .iter()
        .filter(|assigned| assigned.is_outbound && cx.calls[assigned.item].is_external())
        .count();

    // The calls that the agent has placed and then passed on count until they end.
    let is_passed_on = |key: &CallKey| {
        let call = &cx.calls[*key];
        counts_for_placer(cx, call) && call.assigned_agents().all(|other| other != agent)
    };
    let passed_on: Vec<CallKey> = cx.calls.placed_by(row.name()).filter(is_passed_on).collect();
    let running_ms: u64 =
        passed_on.iter().map(|key| ms_since_placer_left(cx, &cx.calls[*key])).sum();

    let used_ms = row.status().day.outbound_ms + running_ms;
    used_ms >= u64::from(permissions.minutes_out_max) * 60_000
        || external + forwarded + passed_on.len() >= permissions.calls_out_max as usize
}

/// Returns true if a live call has an external party at the cost of the agent who placed it.
fn counts_for_placer(cx: &Context, call: &Call) -> bool {
    Feature::PlacedCallLimits.is_enabled(cx.cluster_version)
        && call.placed_by.is_some()
        && call.was_answered()
        && !call.is_ended()
        && (call.is_outbound() || call.is_internal() && call.is_external())
}

fn ms_since_placer_left(cx: &Context, call: &Call) -> u64 {
    let last = call.parts.iter().rfind(|part| call.placed_by.as_deref() == Some(&part.agent));
    last.map_or(0, |part| cx.now.saturating_sub(part.until_ms))
}

/// Adds the rest of an ending call to the daily minutes of the agent who placed it and then left.
pub(super) fn charge_placing_agent(cx: &mut Context, key: CallKey) {
    let call = &cx.calls[key];
    let name = call.placed_by.as_ref().filter(|_| counts_for_placer(cx, call));
    let rest_ms = ms_since_placer_left(cx, call);
    if let Some(agent) = name.and_then(|name| cx.router.agents().find(name)).filter(|_| rest_ms > 0)
    {
        cx.router[agent].count_outbound(rest_ms);
    }
}

/// Returns true if calls to this number take the path of emergency calls.
pub(super) fn is_emergency_number(cx: &Context, number: &str) -> bool {
    Feature::EmergencyCalls.is_enabled(cx.cluster_version)
        && cx.centre.emergency.iter().any(|emergency| emergency == number)
}

/// Returns true if a Destination document has this address, which every agent may therefore call.
fn is_destination(cx: &Context, address: &str) -> bool {
    let documents = cx.documents.range(config_document::keys_of("Destination"));
    let mut destinations = documents.filter_map(|(_, it)| config_document::destination(it));
    destinations.any(|it| it.number == address || it.sip == address)
}

/// Returns true if the tenant's deny list covers a target.
fn is_denied_target(cx: &Context, target: &Target) -> bool {
    external_address(cx, target).is_some_and(|address| {
        is_denied(&cx.centre, address)
            && !is_emergency_number(cx, address)
            && !is_destination(cx, address)
    })
}

fn dial_permissions(cx: &Context, agent: AgentKey) -> config_document::Agent {
    let mut permissions = cx.agent_document(agent).cloned().unwrap_or_default();
    core_types::fill_defaults(&mut permissions);
    permissions
}

/// Rejects a transfer or a consultation to an external destination that the agent may not dial.
/// Customers' calls are exempt unless the tenant sets `restrict_transfers`.
pub(crate) fn check_transfer_allowed(
    cx: &Context,
    key: CallKey,
    agent: AgentKey,
    target: &Target,
) -> Result<(), CommandRejection> {
    // A deactivated or deleted agent may pass their last customer on, but not to an external number.
    let row = &cx.router[agent];
    let has_left = (row.policy.is_deactivated || row.is_retired())
        && Feature::UserAccounts.is_enabled(cx.cluster_version);
    let is_restricted = cx.centre.restrict_transfers || cx.calls[key].is_internal() || has_left;
    if is_restricted && !may_transfer_to(cx, agent, target) || is_denied_target(cx, target) {
        return wrong_state("the agent is not allowed to call this destination");
    }
    if is_at_party_limit(cx, agent, target) {
        return wrong_state(
            "too many external parties that the agent has called or transferred to are still \
             connected; wait, or raise the centre's external_parties_max",
        );
    }

    // An emergency call has not been checked against the limits, and must not be a way round them.
    let call = &cx.calls[key];
    let is_unchecked = call.placed_by.is_some() && is_emergency_number(cx, &call.number);
    let external = external_address(cx, target).filter(|_| is_unchecked);
    if external.is_some_and(|address| !has_room_for_own_call(cx, agent, address)) {
        return wrong_state(AT_OUTBOUND_LIMIT);
    }
    Ok(())
}

/// Drops the targets of a SIP 3xx response that the redirecting phone's agent may not dial.
pub(crate) fn restrict_redirect(
    cx: &Context,
    key: CallKey,
    leg: u32,
    targets: &mut Vec<(Target, u64)>,
) {
    targets.retain(|(target, _)| !is_denied_target(cx, target));
    let party = cx.calls[key].leg(leg).and_then(|leg| leg.party.as_ref());
    let Some(agent) = party.and_then(|name| cx.router.agents().find(name)) else { return };

    targets.retain(|(target, _)| !is_at_party_limit(cx, agent, target));
    if cx.centre.restrict_transfers {
        targets.retain(|(target, _)| may_transfer_to(cx, agent, target));
    }
}

pub(super) fn may_transfer_to(cx: &Context, agent: AgentKey, target: &Target) -> bool {
    let Some(external) = external_address(cx, target) else { return true };
    let permissions = dial_permissions(cx, agent);
    let e164 = e164_form(&cx.centre, external)
        .filter(|_| Feature::TransferPermissions.is_enabled(cx.cluster_version));
    let is_allowed = cx.centre.emergency.iter().any(|number| number == external)
        || is_allowed_destination(&permissions.calls_out, external)
        || e164.is_some_and(|e164| is_allowed_destination(&permissions.calls_out, &e164))
        || is_destination(cx, external);
    is_allowed && !is_denied_target(cx, target)
}

/// Returns the external number or URI of a target, or `None` for an internal target.
pub(crate) fn external_address<'a>(cx: &Context, target: &'a Target) -> Option<&'a str> {
    match target {
        Target::Number(number) => {
            Some(number.as_str()).filter(|number| !is_internal_number(cx, number))
        }
        Target::Sip(uri) => Some(uri),
        Target::Agent(_) | Target::Queue(_) | Target::Flow(_) | Target::Message(_) => None,
    }
}

/// Returns true if the number is one of the tenant's DIDs or extensions.
pub(crate) fn is_internal_number(cx: &Context, number: &str) -> bool {
    cx.numbers.is_did(number) || cx.agent_directory.agent_by_extension(number).is_some()
}

fn is_allowed_destination(calls_out: &[String], external: &str) -> bool {
    calls_out.iter().any(|prefix| prefix == "all" || external.starts_with(prefix.as_str()))
}
