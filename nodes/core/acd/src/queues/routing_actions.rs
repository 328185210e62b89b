//! Executes routing actions, such as moving a call to another queue, forwarding it or hanging up.
//! They are triggered by routing rules, queue overflow or a waiting caller's DTMF input.

use cluster_version::Feature;
use core_types::v1::SegmentKind;
use router::TIERS;

use super::begin_callback;
use super::call_queueing::{enter_queue_redirected, join_queue, move_to_queue, reprioritise};
use super::callbacks::callback_refusal;
use super::routing_conditions::{check_condition, leaving_calls};
use crate::call_store::{CallState, ReleaseReason, SegmentResult, TransferKind};
use crate::calls::{self, CallHooks};
use crate::config_document::{self, Action, AnswerMode, HangUp};
use crate::context::Context;
use crate::slab_table::{CallKey, QueueKey};
use crate::tenant_limits::{CONDITION_RECHECK_SECONDS, FINAL_PROMPT_SECONDS};
use crate::{announcements, call_timeline, call_timers, statistics, waiting_calls};

/// The point at which a routing action is applied to a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RoutingActionContext {
    /// The call is about to join `queue` and has been redirected `redirects` times so far. If the
    /// action rejects the call, `release` is given as the reason.
    Arrival {
        queue: QueueKey,
        release: ReleaseReason,
        redirects: usize,
    },
    Queued,
}

/// Runs a waiting call's next overflow step, which is an action that the queue takes after a
/// set waiting time. If the step's condition is false, schedules another check instead.
pub(crate) fn run_overflow_step(cx: &mut Context<impl CallHooks>, key: CallKey) {
    let entry = cx.calls.queue_entry(key);
    let queue = entry.queue;
    let index = entry.step;
    let joined = entry.joined_at;
    let mut steps = cx.router[queue].policy.document.overflow.iter().skip(index.into());
    let Some(step) = steps.next() else { return cx.calls.schedule_overflow_step(key, index, None) };
    let holds = check_condition(cx, Some(queue), Some(key), step.when.as_ref());
    if holds != Ok(true) {
        let name = cx.router[queue].name();
        let notice = holds
            .err()
            .map(|it| format!("queue {name}: overflow rule {} is held up: {it}", index + 1));
        cx.calls.add_notices(key, notice);
        let next_at = cx.now + u64::from(CONDITION_RECHECK_SECONDS) * 1000;
        return cx.calls.schedule_overflow_step(key, index, Some(next_at));
    }
    let action = config_document::action(&step.action).cloned();
    let next = steps.next().map(|step| joined + u64::from(step.after_seconds) * 1000);
    cx.calls.schedule_overflow_step(key, index + 1, next);
    if let Some(action) = action {
        execute_action(cx, key, RoutingActionContext::Queued, &action);
    }
}

/// Executes the action of a routing rule, an overflow step or a DTMF option.
pub(crate) fn execute_action(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    at: RoutingActionContext,
    action: &Action,
) {
    let queued = cx.calls.is_queued(key);
    if at == RoutingActionContext::Queued && !queued {
        return;
    }

    match (action, at) {
        // Do nothing for a queued callback, which has no connected caller to forward or disconnect.
        (Action::Forward(_) | Action::HangUp(_), RoutingActionContext::Queued)
            if cx.calls.queue_entry(key).callback.is_some() => {}
        (Action::Forward(_) | Action::HangUp(_), _) if cx.calls[key].waiting_agent().is_some() => {
            calls::fail_warm_transfer(cx, key);
        }
        (Action::Forward(core_types::v1::Target { kind: Some(target) }), _) => {
            match at {
                RoutingActionContext::Queued => statistics::count_overflow(cx, key),
                RoutingActionContext::Arrival { queue, .. } => {
                    statistics::count_offered(cx, key, queue);
                    calls::add_caller_leg(cx, key, queue);
                    cx.router[queue].counts.overflowed += 1;
                }
            }
            calls::transfer_to(cx, key, &[(target.clone(), 0)], TransferKind::Overflow, None);
        }
        (Action::HangUp(HangUp { prompt, sip_status }), _) => {
            let (queue, release) = match at {
                RoutingActionContext::Queued => {
                    statistics::count_overflow(cx, key);
                    waiting_calls::withdraw_all(cx, key, "let go");
                    cx.router.dequeue(key);
                    (cx.calls.queue_entry(key).queue, ReleaseReason::Overflow)
                }
                RoutingActionContext::Arrival { queue, release, .. } => {
                    statistics::count_offered(cx, key, queue);
                    (queue, release)
                }
            };
            disconnect_caller(cx, key, queue, prompt, *sip_status as u16, release);
        }
        (Action::MoveTo(name), RoutingActionContext::Arrival { queue, release, redirects }) => {
            match cx.find_voice_queue(name) {
                Some(next) => enter_queue_redirected(cx, key, next, redirects + 1),
                None => calls::reject_call(cx, key, Some(queue), release, 0),
            }
        }
        // All other actions apply only to queued calls, so the arriving call joins the queue first.
        (_, RoutingActionContext::Arrival { queue, .. }) => {
            if join_queue(cx, key, queue) {
                execute_action(cx, key, RoutingActionContext::Queued, action);
            }
        }
        (_, RoutingActionContext::Queued) => execute_queued_action(cx, key, action),
    }
}

fn execute_queued_action(cx: &mut Context<impl CallHooks>, key: CallKey, action: &Action) {
    match action {
        Action::OpenTier(tier) => {
            let tier = (*tier).clamp(1, TIERS as u32 - 1) as u8;
            waiting_calls::update_queue_entry(cx, key, |entry| entry.tier = entry.tier.max(tier));
        }
        Action::Relax(required) => relax_skill(cx, key, required),
        Action::AddQueue(name) => {
            let Ok(queue) = cx.queue_key(name) else { return };
            let max = cx.limits.queues_per_call_max;
            let entry = cx.calls.queue_entry(key);
            if entry.queue != queue
                && !entry.extra_queues.contains(&queue)
                && entry.extra_queues.len() + 1 < max
            {
                waiting_calls::update_queue_entry(cx, key, |entry| entry.extra_queues.push(queue));
            }
        }
        Action::MoveTo(name) => {
            // Count and limit the moves between queues, so that two queues cannot pass a call
            // back and forth forever.
            if calls::may_hop(&cx.calls, &cx.centre, key)
                && let Ok(queue) = cx.queue_key(name)
            {
                cx.calls[key].hops += 1;
                move_to_queue(cx, key, queue);
            }
        }
        Action::Priority(priority) => reprioritise(cx, key, Some((*priority).clamp(1, 9) as u8), 0),
        Action::BoostSeconds(seconds) => reprioritise(cx, key, None, *seconds),
        Action::OfferCallback(_) if callback_refusal(cx, key, cx.calls[key].caller()).is_some() => {
        }
        Action::OfferCallback(_) => {
            calls::announce_over_music(cx, key, vec!["callback-offer".to_owned()])
        }
        Action::Announce(prompt) => calls::announce_over_music(cx, key, vec![prompt.clone()]),
        Action::TakeCallback(_) => {
            let caller = cx.calls[key].caller().clone();
            // If the callback is rejected, the caller keeps waiting.
            let _ = begin_callback(cx, key, &caller);
        }
        Action::DoNotCall(_) => CallHooks::opt_out_in_flow(cx, key),
        // Nothing is left to do for these actions:
        // - `execute_action` has already handled `Forward` and `HangUp`.
        // - `Go` is replaced by another action when the configuration is loaded.
        // - The others apply only to IVR flows.
        Action::Forward(_)
        | Action::HangUp(_)
        | Action::Go(_)
        | Action::Jump(_)
        | Action::Call(_)
        | Action::ReturnToFlow(_)
        | Action::Computed(_)
        | Action::ScheduledCallback(_)
        | Action::Recording(_) => {}
        Action::CallBack(name) => {
            execute_queued_action(cx, key, &Action::MoveTo(name.clone()));
            execute_queued_action(cx, key, &Action::TakeCallback(true));
        }
    }
}

/// Replaces the level at which a queued call requires a skill. Level 0 drops the requirement.
fn relax_skill(cx: &mut Context, key: CallKey, required: &config_document::RequiredSkill) {
    let skills = cx.router.skills();
    let Some(skill) = skills.find(&required.skill) else { return };

    let mut levels = skills.levels(cx.calls.queue_entry(key).requirements).to_vec();
    levels.retain(|(other, _)| *other != skill);
    if required.level > 0 {
        levels.push((skill, required.level.min(100) as u8));
        levels.sort_unstable();
    }

    let relaxed = cx.router.requirements_id(&levels);
    waiting_calls::update_queue_entry(cx, key, |entry| entry.requirements = relaxed);
}

/// Hangs up on a caller who has been removed from `queue`. The caller hears `prompt` first if
/// the call is already answered, or if the queue is configured to answer calls on arrival.
fn disconnect_caller(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    queue: QueueKey,
    prompt: &str,
    status: u16,
    release: ReleaseReason,
) {
    let answered = cx.calls[key].caller_leg().map(|leg| leg.desired.is_music());
    let can_hear =
        answered.unwrap_or(cx.router[queue].policy.document.answer() == AnswerMode::OnEntry);
    if prompt.is_empty() || !can_hear {
        cx.calls.unindex_callback(key, &mut cx.router);
        calls::reject_call(cx, key, Some(queue), release, status);
        cx.calls.drop_call_without_legs(key);
        call_timers::set_call_timer(cx, key);
        return waiting_calls::drop_queue_when_done(cx, queue);
    }

    calls::report_release(cx, key, release);
    calls::add_caller_leg(cx, key, queue);
    cx.router[queue].counts.refused += 1;
    call_timeline::end_segments(cx, key, SegmentKind::Queue, SegmentResult::Refused);

    if Feature::Flows.is_enabled(cx.cluster_version) {
        return announcements::play_final_prompt(cx, key, prompt, false);
    }

    // Before IVR flows, gateways did not report the end of a prompt, so it gets a fixed time.
    let until = cx.now + u64::from(FINAL_PROMPT_SECONDS) * 1000;
    cx.calls[key].state = CallState::FinalPrompt { until, done: false };
    calls::announce_over_music(cx, key, vec![prompt.to_owned()]);
    call_timers::set_call_timer(cx, key);
}

/// Applies the queue's `leave` rule, which removes waiting callers while a configured condition
/// is true. The rule's action runs for every waiting call.
pub(super) fn apply_leave_rule(cx: &mut Context<impl CallHooks>, key: QueueKey) {
    let Some((when, action)) = cx.router[key].policy.leave_rule() else { return };
    let Some(leaves) = leaving_calls(cx, key, when) else { return };
    let action = action.clone();
    for (_, call) in cx.router[key].items_in_order() {
        // Skip a call that no longer exists. Handling an earlier call in this loop can end
        // another call from the same caller.
        let Some(row) = cx.calls.get(call) else { continue };
        let entry = row.active_queue_entry().filter(|it| it.queue == key && !it.is_scheduled());
        if entry.is_some_and(|entry| leaves(entry.requirements)) && row.state == CallState::Waiting
        {
            execute_action(cx, call, RoutingActionContext::Queued, &action);
        }
    }
}

/// Returns the action that the queue in which the call waits assigns to a DTMF key.
pub(crate) fn queue_option(cx: &Context, key: CallKey, digit: char) -> Option<&Action> {
    let call = &cx.calls[key];
    let queue = call.active_queue_entry().filter(|_| call.waiting_agent().is_none())?.queue;
    let keys = &cx.router[queue].policy.document.keys;
    config_document::action(&keys.iter().find(|option| option.key.starts_with(digit))?.action)
}
