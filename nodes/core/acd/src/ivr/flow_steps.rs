//! Executes one step of an IVR flow, or the action that a step has chosen.

use std::sync::Arc;

use cluster_version::Feature;
use core_types::v1::flow_step::Kind as ActionKind;
use core_types::v1::{FlowStep, Question, RecordingAction, Speech, StepRecord};
use expressions::Error;

use super::callback_steps::take_callback;
use super::computed_steps::{apply_set_step, resolve_action, split_branch};
use super::dtmf_input::handle_question_digit;
use super::http_lookups::start_lookup;
use super::prompt_playback::play_speech;
use super::secret_dtmf_input::unmask_type_ahead;
use super::sms_steps::request_sms;
use super::speech_input::{accepts_speech, ask_for_speech};
use super::spoken_variables::fall_back_if_unspeakable;
use super::steps;
use super::sub_flows::{call_sub_flow, calling_steps};
use super::type_ahead::{discard_unwanted_type_ahead, note_lookup, requeue_type_ahead};
use super::voice_bots::connect_bot;
use super::{
    HasIvr, IvrHooks, KeyTiming, TRIES_EXHAUSTED, await_digit, begin_flow, end_flow, flow_of,
};
use crate::call_store::{DesiredLegState, TransferKind};
use crate::calls::{self, CallHooks};
use crate::config_document::{Action, Document, Target};
use crate::context::Context;
use crate::queues::{self, RoutingActionContext};
use crate::slab_table::CallKey;
use crate::{announcements, call_legs};

/// The maximum number of jumps that an IVR flow may make without time passing. A flow that exceeds
/// it is in a loop and is ended.
pub(super) const INSTANT_JUMPS_MAX: u16 = 20;

/// The maximum number of IVR steps that are listed in a call's CDR.
pub const RECORDED_STEPS_MAX: usize = 100;

/// An IVR step index beyond the end of any flow. Jumping to it ends the flow, or returns from a sub-flow.
const STEP_END: u16 = u16::MAX - 1;

/// Executes one step. Returns true if the flow now has to wait.
pub(super) fn execute_step(cx: &mut Context<impl IvrHooks>, key: CallKey, step: &FlowStep) -> bool {
    debug_assert!(cx.calls.is_in_flow(key), "the call must be in a flow");

    note_executed_step(cx, key);
    discard_unwanted_type_ahead(cx, key, step);
    if fall_back_if_unspeakable(cx, key, step) {
        return false;
    }

    // Type-ahead skips prompts and pauses. A key can also make a waiting step run again, which must
    // not repeat its HTTP lookup or its bot session.
    let execution = cx.calls.execution_mut(key);
    let has_type_ahead = !execution.type_ahead.is_empty();
    match &step.kind {
        Some(ActionKind::Say(_) | ActionKind::WaitSeconds(_)) if has_type_ahead => {}
        Some(ActionKind::LookUp(_)) if execution.lookup_id > 0 => return true,
        Some(ActionKind::Robot(_)) if execution.bot.is_some() => return true,
        Some(ActionKind::Ask(question)) => return ask_question(cx, key, question),
        Some(ActionKind::Say(speech)) => {
            record_step(cx, key);
            play_speech(cx, key, speech);
            return true;
        }
        Some(ActionKind::WaitSeconds(seconds)) => {
            record_step(cx, key);
            await_digit(cx, key, u64::from(*seconds) * 1000);
            return true;
        }
        Some(ActionKind::LookUp(lookup)) => {
            record_step(cx, key);
            note_lookup(&mut cx.calls, key);
            start_lookup(cx, key, lookup);
            return true;
        }
        Some(ActionKind::Robot(bot)) => {
            record_step(cx, key);
            connect_bot(cx, key, bot);
            return true;
        }
        Some(ActionKind::Act(core_types::v1::Action { kind: Some(action) })) => {
            record_step(cx, key);
            execute_flow_action(cx, key, action);
            return false;
        }
        Some(ActionKind::Sms(sms)) => {
            record_step(cx, key);
            request_sms(cx, key, sms);
        }
        Some(ActionKind::Split(split)) => {
            record_step(cx, key);
            let call = cx.calls[key].id();
            let execution = cx.calls.execution_mut(key);
            let branch = split_branch(split, call, &execution.flow, execution.step.into());
            follow_branch(cx, key, branch);
            return false;
        }
        Some(ActionKind::Set(set)) => {
            if let Err(error) = apply_set_step(cx, key, set) {
                fail_step(cx, key, &error);
                return false;
            }
        }
        Some(ActionKind::Act(_)) | None => {}
    }

    cx.calls.next_step(key);
    false
}

fn note_executed_step(cx: &mut Context, key: CallKey) {
    if let Some(steps) = &mut cx.out.executed_steps
        && let Some(execution) = &cx.calls[key].execution
    {
        steps.insert((execution.flow.to_string(), execution.step.into()));
    }
}

/// Executes an `ask` step. Returns false if a key that was typed ahead has been used instead.
fn ask_question(cx: &mut Context<impl IvrHooks>, key: CallKey, question: &Question) -> bool {
    unmask_type_ahead(cx.parts.ivr_mut(), &mut cx.calls, key, question);
    let execution = cx.calls.execution_mut(key);
    if !execution.type_ahead.is_empty() {
        let digit = execution.type_ahead.remove(0);
        record_step(cx, key);
        handle_question_digit(cx, key, question, digit, KeyTiming::TypedAhead);
        return false;
    }

    // A caller who has entered some digits of the answer does not hear the prompt again.
    if execution.typed.is_empty() {
        record_step(cx, key);
        if accepts_speech(question) {
            ask_for_speech(cx, key, question);
        } else {
            play_speech(cx, key, question.prompt.as_ref().unwrap_or(&Speech::default()));
        }
    }
    true
}

/// Executes the action that a step has chosen, or advances to the next step if there is none.
pub(super) fn follow_branch(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    action: Option<&Action>,
) {
    match action {
        Some(action) => execute_flow_action(cx, key, action),
        None => cx.calls.next_step(key),
    }
}

/// Executes a flow action. If its destination does not accept the call, the flow continues with
/// the next step.
pub(super) fn execute_flow_action(cx: &mut Context<impl IvrHooks>, key: CallKey, action: &Action) {
    cx.calls.disconnect_bot(key);
    cx.calls.end_speech_input(key);
    if !matches!(action, Action::Call(_) | Action::ReturnToFlow(_)) && detect_loop(cx, key) {
        if Feature::StepFallbacks.is_enabled(cx.cluster_version) {
            let notice = format!(
                "flow {} was left, because it is in a loop",
                cx.calls.execution_mut(key).flow
            );
            cx.calls.add_notices(key, [notice]);
        }
        return end_flow(cx, key);
    }
    let action = match resolve_action(cx, key, action) {
        Ok(action) => action,
        Err(error) => return fail_step(cx, key, &error),
    };
    let action = &*action;

    if take_callback(cx, key, action) {
        return;
    }

    // These actions keep the call in this flow, so its type-ahead stays where it is.
    match action {
        Action::Jump(label) => return jump(cx, key, label),
        Action::Call(flow) => {
            return call_sub_flow(cx, key, flow).unwrap_or_else(|error| fail_step(cx, key, &error));
        }
        Action::ReturnToFlow(_) => {
            cx.calls.next_step(key);
            return cx.calls.execution_mut(key).step = STEP_END;
        }
        Action::Recording(action) => {
            let action = RecordingAction::try_from(*action).unwrap_or_default();
            IvrHooks::execute_recording_action(cx, key, action);
            return cx.calls.next_step(key);
        }
        Action::DoNotCall(_) => {
            CallHooks::opt_out_in_flow(cx, key);
            return cx.calls.next_step(key);
        }
        _ => {}
    }

    // Any other action can take the call elsewhere, and the caller's keys must follow it.
    if cx.has_dtmf_rules() {
        requeue_type_ahead(cx.parts.ivr_mut(), &mut cx.calls, key);
    }

    // In a `while_waiting` flow, an action means the same as in the queue's own rules.
    if cx.calls.is_queued(key) {
        cx.calls.next_step(key);
        return queues::execute_action(cx, key, RoutingActionContext::Queued, action);
    }

    match action {
        Action::MoveTo(queue) => leave_for_queue(cx, key, queue, false),
        Action::CallBack(queue) => leave_for_queue(cx, key, queue, true),
        Action::Forward(core_types::v1::Target { kind: Some(target) }) => forward(cx, key, target),
        Action::HangUp(refusal) if !refusal.prompt.is_empty() => {
            announcements::play_final_prompt(cx, key, &refusal.prompt, true)
        }
        Action::HangUp(_) => end_flow(cx, key),
        // Skip all other actions, because they apply only to a call that is waiting in a queue.
        _ => cx.calls.next_step(key),
    }
}

/// Ends the flow and queues the call, unless the queue would reject it and the flow has a fallback.
fn leave_for_queue(cx: &mut Context<impl IvrHooks>, key: CallKey, queue: &str, as_callback: bool) {
    let Ok(queue) = cx.queue_key(queue) else { return cx.calls.next_step(key) };
    if Feature::ResumableFlows.is_enabled(cx.cluster_version)
        && queues::rejects_new_call(cx, key, queue)
        && has_fallback(cx, key)
    {
        return take_fallback(cx, key);
    }

    announcements::stop_prompt(cx, key);
    cx.calls[key].execution = None;
    call_legs::set_caller_leg_state(cx, key, DesiredLegState::music());
    queues::enter_queue(cx, key, queue);

    // If the callback is rejected, the caller waits in the queue.
    if as_callback && cx.calls.is_queued(key) {
        let caller = cx.calls[key].caller().clone();
        let _ = queues::begin_callback(cx, key, &caller);
    }
}

fn forward(cx: &mut Context<impl IvrHooks>, key: CallKey, target: &Target) {
    match target {
        Target::Flow(flow) => begin_flow(cx, key, flow),
        Target::Message(mailbox) => {
            if !CallHooks::begin_voicemail(cx, key, mailbox) {
                cx.calls.next_step(key);
            }
        }
        // The call keeps its place in the flow, to which it returns if nobody answers.
        Target::Agent(_) | Target::Queue(_) | Target::Number(_) | Target::Sip(_) => {
            announcements::stop_prompt(cx, key);
            let flow = flow_of(cx, key);
            let step = flow.as_ref().and_then(|flow| cx.calls.current_step(flow, key));
            let ring_ms = step.map_or(0, |step| u64::from(step.ring_seconds) * 1000);
            cx.calls.execution_mut(key).requires_confirmation = step.is_some_and(|step| step.key);
            calls::transfer_to(cx, key, &[(target.clone(), ring_ms)], TransferKind::Overflow, None);
        }
    }
}

fn jump(cx: &mut Context<impl HasIvr>, key: CallKey, label: &str) {
    let flow = flow_of(cx, key);
    let at = flow
        .as_deref()
        .and_then(steps)
        .and_then(|steps| steps.iter().position(|step| step.label == label));
    cx.calls.next_step(key);
    cx.calls.execution_mut(key).step = at.map_or(STEP_END, |at| at as u16);
}

/// Counts a jump between IVR steps, and returns true if the flow is in an endless loop. That is
/// assumed after more than `INSTANT_JUMPS_MAX` jumps without any time passing.
fn detect_loop(cx: &mut Context, key: CallKey) -> bool {
    let now = cx.now;
    let jumps = &mut cx.calls.execution_mut(key).jumps;
    *jumps = if jumps.0 == now { (now, jumps.1.saturating_add(1)) } else { (now, 1) };
    jumps.1 > INSTANT_JUMPS_MAX
}

/// Notes in the call's record that an expression or a sub-flow has failed, and takes the step's fallback.
pub(super) fn fail_step(cx: &mut Context<impl IvrHooks>, key: CallKey, error: &Error) {
    let execution = cx.calls.execution_mut(key);
    let notice =
        format!("flow {}: step {} failed: {error}", execution.flow, u32::from(execution.step) + 1);
    cx.calls.add_notices(key, [notice]);
    record_step(cx, key);

    let otherwise = untried_fallback(cx, key, |_| true);
    run_fallback(cx, key, otherwise);
}

/// Handles a failed IVR step: runs its `otherwise` action once, or else advances to the next step.
pub(super) fn take_fallback(cx: &mut Context<impl IvrHooks>, key: CallKey) {
    let otherwise = fallback_action(cx, key);
    run_fallback(cx, key, otherwise);
}

fn run_fallback(cx: &mut Context<impl IvrHooks>, key: CallKey, otherwise: Option<Action>) {
    match otherwise {
        Some(otherwise) => {
            cx.calls.execution_mut(key).tries = TRIES_EXHAUSTED;
            execute_flow_action(cx, key, &otherwise);
        }
        None => cx.calls.next_step(key),
    }
}

/// Returns what follows if a destination does not take the call. A lookup has no destination except its
/// `otherwise` action, which is the one that has failed.
fn fallback_action(cx: &Context<impl HasIvr>, key: CallKey) -> Option<Action> {
    untried_fallback(cx, key, |step| !matches!(step.kind, Some(ActionKind::LookUp(_))))
}

fn untried_fallback(
    cx: &Context<impl HasIvr>,
    key: CallKey,
    applies: fn(&FlowStep) -> bool,
) -> Option<Action> {
    let flow = flow_of(cx, key)?;
    let is_untried = cx.calls[key].execution.as_deref()?.tries != TRIES_EXHAUSTED;
    let step = cx.calls.current_step(&flow, key).filter(|step| is_untried && applies(step))?;
    step.fallback()?.kind.clone()
}

/// Returns true if the flow has a next step or an `otherwise` action to use if the current step
/// fails.
fn has_fallback(cx: &Context<impl HasIvr>, key: CallKey) -> bool {
    let next = cx.calls[key]
        .execution
        .as_deref()
        .map(|execution| usize::from(execution.step.wrapping_add(1)));
    let flow = flow_of(cx, key);
    let steps = flow.as_deref().and_then(steps).unwrap_or_default();
    let has_later_step = |(flow, step): &(Arc<Document>, usize)| {
        super::steps(flow).is_some_and(|it| step + 1 < it.len())
    };
    next.is_some_and(|next| next < steps.len())
        || fallback_action(cx, key).is_some()
        || calling_steps(cx, key).iter().any(has_later_step)
}

/// Adds the current IVR step to the list of steps in the call's CDR.
pub(super) fn record_step(cx: &mut Context, key: CallKey) {
    let execution = cx.calls.execution_mut(key);
    let (flow, step) = (execution.flow.to_string(), u32::from(execution.step) + 1);
    let now = cx.now;
    let steps = &mut cx.calls.attributes_mut(key).steps;
    let is_repeated = steps.last().is_some_and(|last| last.flow == flow && last.step == step);
    if !is_repeated && steps.len() < RECORDED_STEPS_MAX {
        steps.push(StepRecord { flow, step, from_ms: now, ..StepRecord::default() });
    }
}
