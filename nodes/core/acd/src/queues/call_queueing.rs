//! Lets calls join queues, and changes their positions. `call_distribution.rs` chooses the agents.

use cluster_version::Feature;
use core_types::v1::ChangeCall;
use router::{
    AgentPreference, AssignmentCause, PreferredAgent, RequirementsId, merge_requirements,
};

use super::call_distribution::offer_call;
use super::callbacks::inherit_callback;
use super::skilled_staff::own_skills;
use super::wait_estimate::schedule_wait_sample;
use super::{condition_holds, execute_action, first_matching_rule, update_caller_audio};
use crate::call_store::{CallState, QueueEntry, ReleaseReason};
use crate::calls::{self, CallHooks};
use crate::commands::{CommandAccepted, CommandRejection, CommandReply, invalid, wrong_state};
use crate::config_document::{self, Action};
use crate::context::Context;
use crate::queues::routing_actions::RoutingActionContext;
use crate::router_state::VOICE;
use crate::slab_table::{CallKey, QueueKey};
use crate::{CallId, Timestamp, caller_details, statistics, waiting_calls};

/// The maximum number of times that a new call can be redirected from one queue to another on
/// arrival. The limit prevents routing loops.
pub(crate) const REDIRECTS_MAX: usize = 8;

/// Sends a call to a queue. The queue's `join` rules run first and may redirect or reject the call.
pub(crate) fn enter_queue(cx: &mut Context<impl CallHooks>, key: CallKey, queue: QueueKey) {
    enter_queue_redirected(cx, key, queue, 0);
}

/// Works like `enter_queue` for a call that has already been redirected `redirects` times.
pub(super) fn enter_queue_redirected(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    queue: QueueKey,
    redirects: usize,
) {
    if redirects == REDIRECTS_MAX {
        return calls::reject_call(cx, key, Some(queue), ReleaseReason::Overflow, 0);
    }
    if cx.router[queue].policy.document.going {
        return calls::reject_call(cx, key, Some(queue), ReleaseReason::Closed, 0);
    }

    let row = &mut cx.router[queue];
    row.counts.out_of_hours +=
        u64::from(!row.open && Feature::OutOfHoursCounter.is_enabled(cx.cluster_version));

    let row = &cx.router[queue];
    let ((action, notices), release) = if row.open {
        let rules = &row.policy.document.join;
        let list = format_args!("queue {}: join rule", row.name());
        (first_matching_rule(cx, Some(queue), key, rules, list), ReleaseReason::Overflow)
    } else {
        ((Some(row.policy.closed_action()), Vec::new()), ReleaseReason::Closed)
    };
    cx.calls.add_notices(key, notices);

    // Remember which schedule closed the queue, unless a manual closure did.
    if !row.open
        && row.closed_until == 0
        && Feature::CallerIdNormalisation.is_enabled(cx.cluster_version)
    {
        cx.calls[key].closed_by = Some(row.policy.document.schedule.as_str().into());
    }

    match action {
        Some(action) => execute_action(
            cx,
            key,
            RoutingActionContext::Arrival { queue, release, redirects },
            &action,
        ),
        None => drop(join_queue(cx, key, queue)),
    }
}

/// Returns the action of the queue's first `join` rule whose condition holds for the call.
pub(super) fn join_action(cx: &Context, key: CallKey, queue: QueueKey) -> Option<&Action> {
    let mut rules = cx.router[queue].policy.document.join.iter();
    let rule = rules.find(|rule| condition_holds(cx, queue, Some(key), rule.when.as_ref()))?;
    config_document::action(&rule.action)
}

/// Returns true if the queue would reject a call that is transferred to it. In that case the
/// transfer is not made.
fn rejects_transfer(cx: &Context, key: CallKey, queue: QueueKey) -> bool {
    let row = &cx.router[queue];
    if row.policy.document.going {
        return true;
    }
    if !row.open {
        return matches!(row.policy.closed_action(), Action::HangUp(_));
    }
    match join_action(cx, key, queue) {
        Some(Action::HangUp(_)) => true,
        Some(Action::MoveTo(_) | Action::Forward(_)) => false,
        Some(_) | None => is_full(cx, queue),
    }
}

/// Returns true if the queue would reject a new call. That happens if the queue is being
/// deleted, or if it is full and none of its `join` rules handles the call.
pub(crate) fn rejects_new_call(cx: &Context, key: CallKey, queue: QueueKey) -> bool {
    let document = &cx.router[queue].policy.document;
    let mut rules = document.join.iter();
    let full = || cx.router[queue].open && is_full(cx, queue);
    document.going
        || full() && !rules.any(|rule| condition_holds(cx, queue, Some(key), rule.when.as_ref()))
}

pub(super) fn is_full(cx: &Context, queue: QueueKey) -> bool {
    let row = &cx.router[queue];
    let own_max = row.policy.document.waiting_max as usize;
    let limit = cx.limits.waiting_per_queue_max;
    let waiting_max = if own_max == 0 { limit } else { own_max.min(limit) };
    // A queue with a ready agent is not full, because the caller does not have to wait.
    row.waiting_count() >= waiting_max && row.ready_agents().next().is_none()
}

/// Adds the call to the queue. Returns false, and rejects the call, if the queue is full.
pub(super) fn join_queue(cx: &mut Context<impl CallHooks>, key: CallKey, queue: QueueKey) -> bool {
    statistics::count_offered(cx, key, queue);
    if is_full(cx, queue) {
        calls::reject_call(cx, key, Some(queue), ReleaseReason::QueueFull, 0);
        return false;
    }
    calls::add_caller_leg(cx, key, queue);
    let now = cx.now;
    let entry = new_queue_entry(cx, key, queue, now);
    cx.calls.set_queue_entry(key, Some(entry), &mut cx.router);
    cx.calls[key].state = CallState::Waiting;
    inherit_callback(cx, key, queue, None);
    waiting_calls::enqueue(cx, key);
    schedule_wait_sample(cx, key, queue);
    if cx.router[queue].policy.leave_rule().is_some() {
        cx.router.schedule_queue_review(queue);
    }
    CallHooks::begin_waiting_flow(cx, key);
    true
}

/// Builds the queue entry for a call that joins a queue.
pub(crate) fn new_queue_entry(
    cx: &mut Context,
    key: CallKey,
    queue: QueueKey,
    joined: Timestamp,
) -> QueueEntry {
    let (call_priority, boost_ms) = priority_and_boost(cx, key);
    let mut item = cx.router.new_item(queue, call_priority, joined);
    cx.router.boost(&mut item, boost_ms);
    item.requirements = requirements_of(cx, key, queue);
    item.preferred_agent = preferred_agent(cx, key, queue, joined);

    let policy = &cx.router[queue].policy;
    let after = |seconds: u32| joined + u64::from(seconds) * 1000;
    let announcements = policy.document.announcements.iter();
    QueueEntry {
        tier_at: cx.router.next_tier_at(&item),
        item,
        boost_ms,
        excluded_until: None,
        step: 0,
        step_at: policy.document.overflow.first().map(|step| after(step.after_seconds)),
        announce_at: announcements.map(|it| Some(after(it.after_seconds))).collect(),
        wait_until: policy.wait_until(joined),
        callback: None,
        earlier_callback: None,
    }
}

/// Returns the call's priority and its boost (extra waiting time credited to it) in
/// milliseconds, as set by the IVR flow, the caller's settings and the DID.
pub(crate) fn priority_and_boost(cx: &Context, key: CallKey) -> (u8, u64) {
    let call = &cx.calls[key];
    let number = cx.numbers.get(&call.number).map(|row| &row.policy);
    let caller = caller_details::caller_document(cx, call);
    let attributes = call.attributes.as_deref();

    // The flow's priority overrides the caller's, which overrides the DID's. Both use 0 for unset.
    let overrides = [attributes.map(|it| u32::from(it.priority)), caller.map(|it| it.priority)];
    let of_number = number.map_or(crate::tenant_limits::PRIORITY_DEFAULT, |it| it.priority);
    let call_priority = overrides.into_iter().flatten().find(|it| *it > 0).unwrap_or(of_number);

    let boost = number.map_or(0, |number| u64::from(number.boost_seconds))
        + caller.map_or(0, |caller| u64::from(caller.boost_seconds))
        + attributes.map_or(0, |attributes| u64::from(attributes.boost_seconds));
    (call_priority.min(9) as u8, boost * 1000)
}

/// Returns the agent for whom the call is reserved at first, if any. This is the agent whose
/// personal DID was dialled, or the agent whom sticky routing assigns to this caller.
fn preferred_agent(
    cx: &Context,
    key: CallKey,
    queue: QueueKey,
    joined: Timestamp,
) -> Option<PreferredAgent> {
    let call = &cx.calls[key];
    let number = cx.numbers.get(&call.number).map(|row| &row.policy);

    // Only a new call waits for the owner of a personal DID, not one that was transferred.
    if let Some(number) = number.filter(|number| !number.agent.is_empty())
        && call.parts.is_empty()
        && call.history.is_empty()
        && let Ok(agent) = cx.active_agent_key(&number.agent)
    {
        let until =
            (number.direct_seconds > 0).then(|| joined + u64::from(number.direct_seconds) * 1000);
        return Some(PreferredAgent { agent, until, preference: AgentPreference::Direct });
    }

    // A caller's configured agent takes precedence over the one who last served them.
    let policy = &cx.router[queue].policy;
    let sticky = policy.document.sticky?;
    let preferred = caller_details::caller_document(cx, call)
        .map(|caller| &caller.agent)
        .filter(|agent| !agent.is_empty());
    let name = match preferred {
        Some(name) => name.as_str(),
        None => cx.sticky_agents.agent_of(call.caller(), policy.sticky_window_ms()?, cx.now)?,
    };
    let agent = cx.agent_key(name).ok()?;
    let row = &cx.router[agent];
    row.membership(queue)?;

    // The call does not wait for a sticky agent who is logged out or unreachable.
    let is_present = !row.is_logged_out() && row.reachable();
    if !is_present || (sticky.wait_seconds == 0 && !row.is_available(VOICE)) {
        return None;
    }
    let until = Some(cx.now + u64::from(sticky.wait_seconds) * 1000);
    Some(PreferredAgent { agent, until, preference: AgentPreference::Sticky })
}

/// Returns the ID of the set of skills that an agent needs to take this call. The set combines
/// the skills required by the queue, the DID, the caller's language and the IVR flow.
fn requirements_of(cx: &mut Context, key: CallKey, queue: QueueKey) -> RequirementsId {
    let call = &cx.calls[key];
    let skills = cx.router.skills();
    let from_flow = call.attributes.as_deref().map_or(&[][..], |attributes| &attributes.skills);
    let language =
        caller_details::caller_document(cx, call).and_then(|caller| skills.find(&caller.language));
    let number = cx.numbers.get(&call.number);

    // The skill requirements cached for a DID cover only the DID and the queue. Skip the cache
    // if the IVR flow or the caller's language requires a further skill.
    let cache = number.filter(|_| from_flow.is_empty() && language.is_none());
    let cached = cache.and_then(|row| row.cached_requirements.iter().find(|(of, _)| *of == queue));
    if let Some((_, requirements)) = cached {
        return *requirements;
    }
    let cache_for = cache.map(|_| call.number.clone());

    let mut all = cx.router[queue].policy.skills.clone();
    if number.is_some() || !from_flow.is_empty() {
        all = merge_requirements(&own_skills(cx, key), &all);
    }

    let requirements = cx.router.requirements_id(&all);
    if let Some(number) = cache_for {
        cx.numbers.cache_requirements(&number, queue, requirements);
    }
    requirements
}

/// Widens the group of agents who may take a waiting call. Agents are grouped into priority
/// tiers, and each tier becomes eligible after the call has waited for a configured time.
pub(crate) fn open_tiers(cx: &mut Context, key: CallKey) {
    let now = cx.now;
    let entry = cx.calls.queue_entry(key);
    if entry.tier_at.is_none_or(|at| at > now) {
        return;
    }

    let tier = cx.router.due_tier(entry, now);
    waiting_calls::update_queue_entry(cx, key, |entry| entry.tier = tier);

    let next = cx.router.next_tier_at(cx.calls.queue_entry(key)).filter(|at| *at > now);
    cx.calls.schedule_next_tier(key, next);
}

/// Moves a queued call to another queue, preserving its wait time.
pub(super) fn move_to_queue(cx: &mut Context<impl CallHooks>, key: CallKey, queue: QueueKey) {
    let previous = cx.calls.queue_entry(key).clone();
    if previous.queue == queue {
        return;
    }

    waiting_calls::withdraw_all(cx, key, "call moved");
    cx.router.dequeue(key);

    let mut entry = new_queue_entry(cx, key, queue, previous.joined_at);
    entry.sort_key.priority = previous.sort_key.priority.min(entry.sort_key.priority);
    entry.sort_key.sequence = previous.sort_key.sequence;
    entry.exclude_agent(previous.excluded_agent, previous.excluded_until);

    // A call to an agent's own DID stops waiting for that agent when it is moved, so any member
    // of the new queue can take it.
    entry.preferred_agent = entry
        .preferred_agent
        .filter(|preferred_agent| preferred_agent.preference != AgentPreference::Direct);

    // Restart the timers for overflow actions and announcements, so that they run from the time
    // at which the call enters the new queue.
    let document = &cx.router[queue].policy.document;
    entry.step_at =
        document.overflow.first().map(|step| cx.now + u64::from(step.after_seconds) * 1000);
    entry.announce_at = document
        .announcements
        .iter()
        .map(|announcement| Some(cx.now + u64::from(announcement.after_seconds) * 1000))
        .collect();
    entry.callback = previous.callback;
    entry.earlier_callback = previous.earlier_callback;
    entry.wait_until = cx.router[queue].policy.wait_until(cx.now);

    cx.calls.set_queue_entry(key, Some(entry), &mut cx.router);
    cx.calls[key].state = CallState::Waiting;
    cx.router[previous.item.queue].counts.overflowed += 1;
    statistics::count_offered(cx, key, queue);
    waiting_calls::enqueue(cx, key);
    open_tiers(cx, key);
    schedule_wait_sample(cx, key, queue);

    // The audio and the flow of the old queue end.
    update_caller_audio(cx, key);
    cx.calls.disconnect_bot(key);
    cx.calls.end_speech_input(key);
    cx.calls[key].execution = None;
    CallHooks::begin_waiting_flow(cx, key);
    waiting_calls::drop_queue_when_done(cx, previous.item.queue);
}

/// Sets a queued call's priority and credits it with extra waiting time.
pub(super) fn reprioritise(
    cx: &mut Context,
    key: CallKey,
    call_priority: Option<u8>,
    boost_seconds: u32,
) {
    let boost_ms = u64::from(boost_seconds) * 1000;
    let mut item = cx.calls.queue_entry(key).item.clone();
    item.sort_key.priority = call_priority.unwrap_or(item.sort_key.priority);
    cx.router.boost(&mut item, boost_ms);

    waiting_calls::update_queue_entry(cx, key, |entry| {
        entry.item = item;
        entry.boost_ms += boost_ms;
    });
}

/// Checks a change of a waiting call's priority or queue, and returns the new queue, if any.
pub(crate) fn check_call_change(
    cx: &Context,
    key: CallKey,
    change: &ChangeCall,
) -> Result<Option<QueueKey>, CommandRejection> {
    if change.priority > 9 || change.boost_seconds > 86_400 {
        return invalid("priority must be 1 to 9, and boost_seconds at most 86400");
    }
    if cx.calls[key].active_queue_entry().is_none() {
        return wrong_state("the call is not waiting in a queue");
    }
    (!change.move_to.is_empty()).then(|| cx.queue_key(&change.move_to)).transpose()
}

/// Applies a change that [`check_call_change`] has accepted.
pub(crate) fn apply_call_change(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    change: &ChangeCall,
    queue: Option<QueueKey>,
) {
    let ChangeCall { priority, boost_seconds, .. } = *change;
    if priority > 0 || boost_seconds > 0 {
        reprioritise(cx, key, (priority > 0).then_some(priority as u8), boost_seconds);
    }
    if let Some(queue) = queue {
        move_to_queue(cx, key, queue);
    }
}

/// Clears the call's preferred agent, so that any eligible agent can take it.
pub(crate) fn clear_preferred_agent(cx: &mut Context, key: CallKey) {
    waiting_calls::update_queue_entry(cx, key, |entry| entry.preferred_agent = None);
}

/// Offers a waiting call to a specific agent, bypassing the routing order.
pub(crate) fn pull_call(
    cx: &mut Context<impl CallHooks>,
    id: CallId,
    agent: &str,
    by: &str,
) -> CommandReply {
    let key = cx.calls.live_call_key(id)?;
    cx.check_name("by", by)?;
    let agent = cx.agent_key(agent)?;

    let row = &cx.router[agent];
    let is_available = !row.is_logged_out()
        && row.assigned().len() < usize::from(row.config().capacity[VOICE.index()])
        && row.reserved_item().is_none()
        && !row.status().is_monitoring
        && row.reachable();
    let may_be_target = row.is_available(VOICE);
    if cx.calls[key].has_as_caller(agent) {
        return wrong_state("an agent cannot answer a call that the same agent placed");
    }
    if !is_available {
        return wrong_state("the agent is unavailable or has no reachable phone");
    }

    match cx.calls[key].state {
        CallState::Waiting if cx.calls[key].orphaned_since.is_some() => {
            return wrong_state("the call is waiting for a gateway failover; try again");
        }
        CallState::Waiting => {}
        CallState::ExternalRouting { .. } => waiting_calls::requeue(cx, key),
        CallState::Offered(_) if Feature::AgentCalls.is_enabled(cx.cluster_version) => {
            let release = ReleaseReason::picked_up(cx.cluster_version);
            waiting_calls::withdraw_offer(cx, key, release, "picked up");
            waiting_calls::requeue(cx, key);
        }
        CallState::Transferring(_)
            if Feature::AgentCalls.is_enabled(cx.cluster_version) && may_be_target =>
        {
            calls::pull_transfer(cx, key, agent);
            return Ok(CommandAccepted);
        }
        _ => {
            return wrong_state("the call is no longer waiting");
        }
    }

    let queue = cx.calls.queue_entry(key).queue;
    let cause = AssignmentCause::Preference(AgentPreference::Pull);
    let assignment = cx.router.choose_agent(key, queue, agent, cause);
    offer_call(cx, assignment);
    Ok(CommandAccepted)
}

/// Completes a transfer to a queue. Returns false if the queue would reject the call.
pub(crate) fn transfer_to_queue(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    queue: QueueKey,
) -> bool {
    // Fail the transfer if the target queue would reject a caller who has already
    // talked or waited. The caller then goes to the next target or back to their queue
    // instead of being disconnected.
    let was_served = !cx.calls[key].parts.is_empty() || cx.calls[key].queue_entry().is_some();
    if was_served && rejects_transfer(cx, key, queue) {
        return false;
    }

    let name = cx.router[queue].name().clone();
    calls::write_transfer_result(cx, key, &name, "done");
    let return_to = match &cx.calls[key].state {
        CallState::Transferring(transfer) => transfer.return_to,
        _ => None,
    };
    let previous_queue = cx.calls[key].queue();
    cx.calls.set_queue_entry(key, None, &mut cx.router);
    cx.calls[key].state = CallState::Waiting;
    // A flow that has dialled one of the tenant's own numbers would otherwise repeat that step in the queue.
    if Feature::FlowEndsAtOwnNumber.is_enabled(cx.cluster_version) {
        cx.calls[key].execution = None;
    }
    enter_queue(cx, key, queue);
    if cx.calls.is_queued(key) {
        let (return_to, until) = waiting_calls::transfer_exclusion(cx, queue, return_to);
        waiting_calls::update_queue_entry(cx, key, |entry| entry.exclude_agent(return_to, until));
        update_caller_audio(cx, key);
    }
    if let Some(previous_queue) = previous_queue {
        waiting_calls::drop_queue_when_done(cx, previous_queue);
    }
    true
}
