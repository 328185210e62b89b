//! Applies agents' call forwarding rules: always, busy, unreachable and no answer. A rule for an
//! agent's mobile applies only while the agent may dial that number, and no rule applies to a
//! deactivated agent.

use router::AgentPreference;

use super::dial_permissions::may_dial_mobile;
use super::transfer_targets::{ring_group, stop_ringing_targets, try_next_target};
use super::transfers::begin_transfer;
use super::{CallHooks, transfer_to};
use crate::call_store::{Call, CallState, ConnectedParty, ReleaseReason, TransferKind};
use crate::calls::transfers::TimedTargets;
use crate::commands::DiversionInfo;
use crate::config_document::{ForwardWhen, Target};
use crate::context::Context;
use crate::router_state::{ForwardingRule, VOICE};
use crate::slab_table::{AgentKey, CallKey};
use crate::tenant_limits::{FORWARD_SECONDS_DEFAULT, NO_ANSWER_SECONDS_DEFAULT};

/// Applies call forwarding to a direct call that is waiting for one specific agent. The call is
/// forwarded immediately if that agent has an "always", "busy" or "unreachable" rule that
/// currently applies.
pub(crate) fn forward_direct(cx: &mut Context<impl CallHooks>, key: CallKey) {
    let Some(entry) = cx.calls.get(key).and_then(|call| call.active_queue_entry()) else { return };
    if entry.callback.is_some() {
        return;
    }
    let Some(preferred) =
        entry.preferred_agent.filter(|preferred| preferred.preference == AgentPreference::Direct)
    else {
        return;
    };
    if let Some((targets, is_ring_group, reason)) = active_forwarding(cx, preferred.agent) {
        forward(cx, key, (preferred.agent, reason), targets, is_ring_group);
    }
}

/// Forwards a call from `agent` to `targets`. The targets ring one after another, or all at
/// once if `is_ring_group` is true.
pub(crate) fn forward(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    (agent, reason): (AgentKey, DiversionInfo),
    targets: Vec<(Target, u64)>,
    is_ring_group: bool,
) {
    let name = cx.router[agent].name().to_string();
    cx.calls[key].divert(name, reason, cx.cluster_version);
    if !is_ring_group {
        return transfer_to(cx, key, &targets, TransferKind::Forward, None);
    }
    begin_transfer(cx, key, &[], TransferKind::Forward, None);
    cx.calls[key].hops = cx.calls[key].hops.saturating_add(1);
    let mut reason = "unreachable";
    if !ring_group(cx, key, targets, &mut reason) {
        try_next_target(cx, key, reason);
    }
}

/// Stops the calls that are ringing an agent's mobile, which continue with their next target. Scans all
/// calls.
pub(crate) fn stop_ringing_mobile(cx: &mut Context<impl CallHooks>, agent: AgentKey) {
    let name = cx.router[agent].name().clone();
    let forwarded = cx.calls.iter().filter(|(_, call)| call.mobile_owner() == Some(&*name));
    for key in forwarded.map(|(key, _)| key).collect::<Vec<_>>() {
        let CallState::Transferring(transfer) = &mut cx.calls[key].state else { continue };
        if transfer.ringing.iter().any(|(party, _)| matches!(party, ConnectedParty::External(_))) {
            let ringing = std::mem::take(&mut transfer.ringing);
            cx.calls[key].is_forwarded_to_mobile = false;
            stop_ringing_targets(cx, key, &ringing, None, ReleaseReason::Withdrawn, "withdrawn");
            try_next_target(cx, key, "unreachable");
        }
    }
}

fn with_default_ring_times(targets: &[(Target, u64)]) -> Vec<(Target, u64)> {
    let default = u64::from(FORWARD_SECONDS_DEFAULT) * 1000;
    targets
        .iter()
        .map(|(target, ms)| (target.clone(), if *ms == 0 { default } else { *ms }))
        .collect()
}

/// Finds the agent's call forwarding rule (always, busy or unreachable) that applies now.
/// Returns its targets, whether they ring as a group, and the diversion reason.
pub(super) fn active_forwarding(
    cx: &Context,
    key: AgentKey,
) -> Option<(TimedTargets, bool, DiversionInfo)> {
    let agent = &cx.router[key];
    let unreachable = agent.is_logged_out() || !agent.reachable();
    let busy = !unreachable && !agent.is_available(VOICE);
    agent.policy.forwarding_rules.iter().find_map(|rule| {
        let reason = match rule.when {
            ForwardWhen::Always => Some(DiversionInfo::Always),
            ForwardWhen::Busy => busy.then_some(DiversionInfo::Busy),
            ForwardWhen::Unreachable => unreachable.then_some(DiversionInfo::Unreachable),
            ForwardWhen::Unspecified | ForwardWhen::NoAnswer => None,
        }?;
        is_permitted(cx, key, rule)
            .then(|| (with_default_ring_times(&rule.targets), rule.is_ring_group, reason))
    })
}

/// Returns the agent's rule for forwarding unanswered calls: the delay in milliseconds, the targets,
/// and whether they ring as a group.
pub(crate) fn no_answer_rule(cx: &Context, agent: AgentKey) -> Option<(u64, TimedTargets, bool)> {
    let mut rules = cx.router[agent].policy.forwarding_rules.iter();
    let rule = rules.find(|it| it.when == ForwardWhen::NoAnswer && is_permitted(cx, agent, it))?;
    let after_ms = if rule.after_ms == 0 {
        u64::from(NO_ANSWER_SECONDS_DEFAULT) * 1000
    } else {
        rule.after_ms
    };
    Some((after_ms, with_default_ring_times(&rule.targets), rule.is_ring_group))
}

/// Returns true if `number` is the mobile of the agent who has just forwarded the call.
pub(super) fn is_forwarders_mobile(cx: &Context, call: &Call, number: &str) -> bool {
    let agent = call.history.last().and_then(|name| cx.agent_key(name).ok());
    agent.is_some_and(|agent| {
        cx.router[agent].policy.forwarding_rules.iter().any(|rule| rule.mobile() == Some(number))
    })
}

fn is_permitted(cx: &Context, agent: AgentKey, rule: &ForwardingRule) -> bool {
    !cx.router[agent].policy.is_deactivated
        && rule.mobile().is_none_or(|number| may_dial_mobile(cx, agent, number))
}
