//! Marks agents' emergency calls, tells people about them, and routes a call back to the agent (ADR 0157).

use cluster_version::Feature;
use core_types::trunk_variables::EMERGENCY_CALL;
use core_types::v1::{EmergencyCall, ReportEmergencyCall};
use router::AssignmentStage;

use crate::call_store::{Call, CallState, DesiredLegState, ReleaseReason, TransferKind};
use crate::commands::{CommandAccepted, CommandReply};
use crate::config_document::{self, Target};
use crate::context::Context;
use crate::parts::{self, Parts};
use crate::slab_table::CallKey;
use crate::state_machine_output::id_to_hex;
use crate::tenant_limits::EMERGENCY_CALLBACK_RING_MS;
use crate::{Timestamp, agents, alerts, call_legs, calls};

/// The forwards that a DID takes: the number, its agent, and its queue or flow.
const AGENT_AND_ROUTE_HOPS: usize = 3;
/// A time of dialling that is older than this comes from a wrong clock.
const STANDALONE_AGE_MS_MAX: u64 = 4 * 3_600_000;

/// Marks a new call that an agent has dialled to an emergency number.
pub(super) fn begin_emergency_call(cx: &mut Context, key: CallKey) {
    if Feature::EmergencyCalls.is_enabled(cx.cluster_version) {
        let number = cx.calls[key].number.clone();
        cx.calls[key].may_be_standalone = true;
        cx.calls.attributes_mut(key).set_variable(EMERGENCY_CALL, &number, false);
    }
}

/// Raises the alert about an emergency call. The shard may not have the call, or no longer.
pub(crate) fn report_emergency_call(
    cx: &mut Context<Parts>,
    report: ReportEmergencyCall,
) -> CommandReply {
    let ReportEmergencyCall {
        call,
        agent,
        number,
        site,
        callback_number,
        dialled_at_ms,
        is_standalone,
    } = report;
    for text in [&agent, &number, &callback_number] {
        cx.check_name("a field of the report", text)?;
    }

    if let Ok(key) = cx.calls.live_call_key(call) {
        if is_standalone && cx.now.saturating_sub(dialled_at_ms) <= STANDALONE_AGE_MS_MAX {
            backdate_dialling(cx, key, dialled_at_ms);
        }
        cx.calls[key].may_be_standalone = is_standalone;
        cx.gateways.mark_for_handover(key, &cx.calls);
        let attributes = cx.calls.attributes_mut(key);
        attributes.set_variable(EMERGENCY_CALL, &number, false);
        if is_standalone {
            attributes.add_notice("the gateway dialled this emergency call without the cluster");
        }
    }

    let site = cx.document("Site", &site).and_then(config_document::site);
    let location = site.map(|site| site.address()).unwrap_or_default();
    let notify = site.map(|site| site.notify.clone()).unwrap_or_default();
    let call =
        EmergencyCall { call: id_to_hex(call), number, location, callback_number, dialled_at_ms };
    alerts::raise_emergency_alert(cx, agent, call, notify);
    Ok(CommandAccepted)
}

/// Lets a standalone call that has just reached the shard begin when it was dialled.
fn backdate_dialling(cx: &mut Context<Parts>, key: CallKey, dialled_at: Timestamp) {
    let call = &mut cx.calls[key];
    if is_only_dialled(call) && matches!(call.state, CallState::Transferring(_)) {
        call.arrived_at = call.arrived_at.min(dialled_at);
        call.timeline.iter_mut().for_each(|timeline| timeline.backdate(dialled_at));
    }
}

/// Lets the conversation of a standalone call that has just been answered begin when its gateway
/// connected it.
pub(super) fn backdate_answer(cx: &mut Context<Parts>, key: CallKey, connected_ms: u64) {
    let now = cx.now;
    let call = &mut cx.calls[key];
    let since = now.saturating_sub(connected_ms).max(call.arrived_at);
    if is_only_dialled(call)
        && let CallState::Talking(conversation) = &mut call.state
        && conversation.since == now
    {
        conversation.since = since;
        call.timeline.iter_mut().for_each(|timeline| timeline.backdate(since));
    }
}

/// Returns whether a call may be standalone, and has no earlier conversation or wait to overlap with.
fn is_only_dialled(call: &Call) -> bool {
    let has_waited = call.timeline.as_ref().is_some_and(|it| it.queues().next().is_some());
    call.may_be_standalone && call.parts.is_empty() && !has_waited
}

/// Rings the agents whom a new call may be calling back, the latest caller first, and then routes it as
/// usual. `is_marked` is true if the INVITE says that it is such a call. Returns false if it is none.
pub(super) fn route_emergency_callback(
    cx: &mut Context<Parts>,
    key: CallKey,
    is_marked: bool,
) -> bool {
    let number = cx.calls[key].number.clone();
    let owner = &cx.numbers[&number].policy.agent;

    // Without a site, the call has presented a number that customers call too.
    let recent = cx.parts.alerts.recent_emergency_calls(cx.now);
    let called_back = recent.into_iter().filter(|(agent, call)| {
        let is_presented = call.callback_number == *number;
        agent == owner || is_presented && !call.location.is_empty() || is_marked
    });
    let agents =
        called_back.map(|(agent, _)| (Target::Agent(agent.to_owned()), EMERGENCY_CALLBACK_RING_MS));

    // The number's own route must remain within the limit of forwards.
    let agents_max = (cx.centre.hops_max as usize).saturating_sub(AGENT_AND_ROUTE_HOPS).max(1);
    let mut targets: Vec<_> = agents.take(agents_max).collect();
    let Some((Target::Agent(first), _)) = targets.first() else { return false };
    withdraw_queue_offer(cx, first);

    targets.push((Target::Number(number.to_string()), 0));
    call_legs::add_leg(cx, key, None, DesiredLegState::Alert);
    calls::transfer_to(cx, key, &targets, TransferKind::EmergencyCallback, None);
    true
}

/// Frees an agent's phone if it is ringing for a queue, because only one call can ring it.
fn withdraw_queue_offer(cx: &mut Context<Parts>, name: &str) {
    let Ok(agent) = cx.agent_key(name) else { return };
    let mut assigned = cx.router[agent].assigned().iter();
    let ringing = assigned.find(|it| it.stage == AssignmentStage::Reserved).map(|it| it.item);
    if let Some(call) = ringing.filter(|it| matches!(cx.calls[*it].state, CallState::Offered(_))) {
        parts::stop_ringing_agent(cx, call, agent, ReleaseReason::Withdrawn);
        agents::unassign_call(cx, agent, call, "withdrawn");
    }
}
