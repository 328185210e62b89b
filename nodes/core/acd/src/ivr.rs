//! Executes IVR flows step by step. A step never blocks: the flow resumes when a gateway reports an
//! event, such as the end of a prompt, or when a timer expires.
//!
//! Each call stores its position in a [`FlowExecution`], and [`IvrStore`] holds the state that
//! calls share. `dtmf_masking.rs` explains how secret DTMF digits are kept out of the Raft log.

mod callback_steps;
mod computed_steps;
mod dtmf_failover;
mod dtmf_input;
mod flow_lookahead;
mod flow_steps;
mod http_lookups;
mod ivr_hooks;
mod ivr_store;
mod missing_audio;
mod prompt_playback;
pub(crate) mod secret_dtmf_input;
mod slot_input;
mod slot_values;
mod sms_steps;
mod speech_commands;
mod speech_confirmation;
mod speech_grammar;
mod speech_input;
mod spoken_variables;
mod sub_flows;
mod type_ahead;
mod voice_bots;

pub(crate) use computed_steps::{split_branch, with_results};
pub(crate) use dtmf_failover::expect_stray_digits;
pub use flow_steps::RECORDED_STEPS_MAX;
pub(crate) use http_lookups::{handle_lookup_response, pending_lookups, set_caller_name};
pub(crate) use ivr_hooks::{HasIvr, IvrHooks};
pub(crate) use ivr_store::IvrStore;
pub(crate) use missing_audio::{note_missing_audio, prompt_failed, withhold_recording};
pub(crate) use prompt_playback::{await_digit, await_prompt_end, await_stage, current_flow_prompt};
pub(crate) use secret_dtmf_input::{
    accepts_masked_digits, has_secret_question, is_recording_paused, lookup_uses_variable,
    lose_digits, patterns_for, queue_digit,
};
pub use speech_grammar::question_grammar;
pub(crate) use speech_input::{check_speech_input, recognition_order, report_speech};
pub(crate) use spoken_variables::fill_text;
pub(crate) use type_ahead::{
    KeyTiming, TYPE_AHEAD_END, note_key_held, note_key_press, take_terminator,
};
pub(crate) use voice_bots::{bot_for_leg, end_bot_session};

use std::sync::Arc;

use cluster_version::Feature;
use core_types::v1::FlowStep;
use core_types::v1::flow_step::Kind as ActionKind;

use crate::call_store::{
    CallAttributes, CallState, CallStore, DesiredLegState, FlowExecution, IvrStepStage, PromptKind,
    ReleaseReason, SegmentResult,
};
use crate::calls::{self, CallHooks};
use crate::config_document::{Action, Condition, Document, Documents, key_of};
use crate::context::Context;
use crate::dtmf_rules::{INTER_DIGIT_TIMEOUT_MS, accepts};
use crate::slab_table::CallKey;
use crate::state_machine_output::CallOutcome;
use crate::{Timestamp, announcements, call_legs, call_timeline, call_timers, queues};
use dtmf_failover::{discards_digit, interrupt_input};
use dtmf_input::{end_entry, handle_question_digit, input_timed_out};
use flow_steps::{INSTANT_JUMPS_MAX, execute_flow_action, execute_step, fail_step, take_fallback};
use http_lookups::lookup_failed;
use prompt_playback::replays_flow_prompt;
use secret_dtmf_input::{is_handling_secret, repeat_lost_question, waits_for_matches};
use speech_input::{recognition_timed_out, start_listening};
use sub_flows::return_from_sub_flow;
use type_ahead::{ignores_key, note_question_heard};
use voice_bots::{reconnect_bot, route_after_bot};

/// The maximum number of CSAT scores that are listed in a call's CDR.
const RECORDED_SURVEYS_MAX: usize = 16;

/// A special IVR step index for a flow that has not started its first step yet. Advancing from it
/// wraps around to step 0.
const STEP_BEFORE_FIRST: u16 = u16::MAX;
/// A marker value for `FlowExecution::tries`. It means that the current IVR step has already run
/// its fallback (`otherwise`) action, which must not run twice.
const TRIES_EXHAUSTED: u8 = u8::MAX;

/// Starts an IVR flow from its first step, and answers the caller if necessary.
pub(crate) fn begin_flow(cx: &mut Context<impl IvrHooks>, key: CallKey, flow: &str) {
    begin_flow_with(cx, key, flow, None);
}

/// Starts an IVR flow for a call. If `first` is given, that action runs before the flow's first
/// step, and the flow continues only if the call is still in the IVR afterwards.
pub(crate) fn begin_flow_with(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    flow: &str,
    first: Option<&Action>,
) {
    if cx.calls[key].caller_leg().is_none() {
        call_legs::add_leg(cx, key, None, DesiredLegState::play(PromptKind::Announcement));
    }
    call_legs::set_caller_leg_state(cx, key, DesiredLegState::play(PromptKind::Announcement));
    let mut execution = FlowExecution::begin(flow.into(), cx.now);
    if let Some(previous) = cx.calls[key].execution.as_deref() {
        (execution.jumps, execution.ignore_digits_until) =
            (previous.jumps, previous.ignore_digits_until);
        (execution.called_at, execution.instant_calls) =
            (previous.called_at, previous.instant_calls);
    }
    if first.is_some() {
        execution.step = STEP_BEFORE_FIRST;
    }
    let call = &mut cx.calls[key];
    (call.state, call.execution) = (CallState::InFlow, Some(Box::new(execution)));
    call_timeline::begin_ivr_segment(cx, key);
    if let Some(first) = first {
        execute_flow_action(cx, key, first);
    }
    continue_flow(cx, key);
}

/// Starts the queue's `while_waiting` flow for a queued caller.
pub(crate) fn begin_waiting_flow(cx: &mut Context<impl IvrHooks>, key: CallKey) {
    let Some(call) = cx.calls.get(key) else { return };
    let is_connected = call.caller_leg().is_some_and(|leg| leg.desired.is_music())
        && call.waiting_agent().is_none();
    let Some(entry) =
        call.active_queue_entry().filter(|entry| is_connected && entry.callback.is_none())
    else {
        return;
    };
    let flow = cx.router[entry.queue].policy.document.while_waiting.clone();
    // The nesting limit stops an endless loop in which the queue's IVR flow transfers the call,
    // the transfer fails at once, and the call re-enters the queue and restarts the flow.
    if flow.is_empty()
        || !Feature::Flows.is_enabled(cx.cluster_version)
        || cx.parts.ivr().nested_waiting_flows() >= INSTANT_JUMPS_MAX
    {
        return;
    }
    cx.calls.disconnect_bot(key);
    cx.calls.end_speech_input(key);
    cx.calls[key].execution = Some(Box::new(FlowExecution::begin(flow.into(), cx.now)));
    cx.parts.ivr_mut().enter_waiting_flow();
    run_flow(cx, key);
    cx.parts.ivr_mut().leave_waiting_flow();
}

/// Returns true if a queued caller's `while_waiting` flow waits for a deadline that has passed.
pub(crate) fn waiting_flow_is_due(calls: &CallStore, now: Timestamp, key: CallKey) -> bool {
    calls.get(key).is_some_and(|call| {
        call.active_queue_entry().is_some()
            && call.execution.as_deref().is_some_and(|execution| execution.until <= now)
    })
}

/// Starts the queue's `after_talk` flow after the agent has hung up. Returns false if no flow
/// applies.
pub(crate) fn begin_post_call_flow(cx: &mut Context<impl IvrHooks>, key: CallKey) -> bool {
    let call = &cx.calls[key];
    let queue = call.queue_entry().and_then(|entry| cx.router.queues().get(entry.queue));
    let flow = queue.map(|queue| queue.policy.document.after_talk.clone()).unwrap_or_default();
    let is_connected = call.caller_leg().is_some_and(|leg| leg.answered && !leg.is_released());
    if flow.is_empty()
        || !is_connected
        || call.placed_by.is_some()
        || !Feature::Flows.is_enabled(cx.cluster_version)
    {
        return false;
    }
    calls::end_call_part(cx, key, SegmentResult::AgentLeft);
    begin_flow(cx, key, &flow);
    true
}

/// Resumes the flow after a transfer that no target accepted.
pub(crate) fn return_to_flow(cx: &mut Context<impl IvrHooks>, key: CallKey) {
    debug_assert!(cx.calls[key].execution.is_some(), "a transfer keeps the position in the flow");

    cx.calls[key].state = CallState::InFlow;
    call_timeline::begin_ivr_segment(cx, key);
    call_legs::set_caller_leg_state(cx, key, DesiredLegState::play(PromptKind::Announcement));
    take_fallback(cx, key);
    continue_flow(cx, key);
}

/// Resumes an IVR flow after the call has moved to another gateway, which replays the current
/// prompt. The input timeout restarts.
pub(crate) fn resume_flow_after_handover(cx: &mut Context<impl IvrHooks>, key: CallKey) {
    if IvrHooks::is_in_voicemail(cx, key) {
        return IvrHooks::resume_voicemail(cx, key);
    }
    interrupt_input(cx, key);
    let awaits_matches = cx.calls[key]
        .execution
        .as_deref()
        .is_some_and(|execution| execution.stage == IvrStepStage::AwaitingMatches);
    let playing = replays_flow_prompt(cx, key) && !awaits_matches;
    if playing
        && cx.calls.is_in_flow(key)
        && cx.calls.execution_mut(key).typed.is_empty()
        && cx.calls.execution_mut(key).lookup_id == 0
    {
        await_prompt_end(cx, key);
    }
    reconnect_bot(cx, key);
}

/// Executes steps until one has to wait or the call leaves the flow.
pub(crate) fn run_flow(cx: &mut Context<impl IvrHooks>, key: CallKey) {
    while !IvrHooks::is_in_voicemail(cx, key) {
        let Some(flow) = flow_of(cx, key) else { return end_flow(cx, key) };
        let Some(step) = cx.calls.current_step(&flow, key) else {
            if return_from_sub_flow(cx, key) {
                continue;
            }
            return end_flow(cx, key);
        };
        if waits_for_matches(cx, key) {
            return;
        }
        if repeat_lost_question(cx, key, step) {
            continue;
        }

        let when = step.when.as_ref().filter(|when| !cx.calls.has_begun_step(key, when));
        match queues::check_step_condition(cx, key, when) {
            Ok(true) if execute_step(cx, key, step) => return,
            Ok(true) => {}
            Ok(false) => cx.calls.next_step(key),
            Err(error) => fail_step(cx, key, &error),
        }
        if !cx.calls.is_in_flow(key) {
            return;
        }
    }
}

/// Handles the timeout of whatever the call's current IVR step is waiting for, such as a
/// prompt, DTMF input or a voice bot.
pub(crate) fn expire_flow_stage(cx: &mut Context<impl IvrHooks>, key: CallKey) {
    debug_assert!(!IvrHooks::is_in_voicemail(cx, key), "a voicemail dialogue suspends the flow");

    let stage = cx.calls.execution_mut(key).stage;
    match stage {
        IvrStepStage::PlayingPrompt => return prompt_finished(cx, key),
        IvrStepStage::AwaitingMatches => return lose_digits(cx, key),
        _ => {}
    }
    let flow = flow_of(cx, key);
    match cx.calls.step_kind(&flow, key) {
        _ if cx.calls.execution_mut(key).bot.is_some() => route_after_bot(cx, key, None, "late"),
        Some(ActionKind::Ask(question)) if stage == IvrStepStage::AwaitingSpeech => {
            recognition_timed_out(cx, key, question)
        }
        Some(ActionKind::Ask(question)) => input_timed_out(cx, key, question),
        Some(ActionKind::LookUp(lookup)) => lookup_failed(cx, key, lookup),
        _ => cx.calls.next_step(key),
    }
    continue_flow(cx, key);
}

/// Continues the IVR flow after a prompt has finished playing.
pub(crate) fn prompt_finished(cx: &mut Context<impl IvrHooks>, key: CallKey) {
    debug_assert!(!IvrHooks::is_in_voicemail(cx, key), "a voicemail dialogue suspends the flow");

    let flow = flow_of(cx, key);
    if let Some(ActionKind::Ask(question)) = cx.calls.step_kind(&flow, key) {
        if cx.calls[key].is_reading_back() {
            cx.calls.set_reading_back(key, false);
            return continue_flow(cx, key);
        }
        if Feature::InputRestart.is_enabled(cx.cluster_version)
            && !cx.calls.execution_mut(key).typed.is_empty()
        {
            if cx.calls[key].needs_leader() {
                return await_digit(cx, key, INTER_DIGIT_TIMEOUT_MS);
            }
            // The gateway has confirmed that the caller pressed nothing after the last DTMF
            // digit, so the answer is complete.
            end_entry(cx, key, question);
            return continue_flow(cx, key);
        }
        cx.calls.execution_mut(key).ignore_digits_until = 0;
        note_question_heard(&mut cx.calls, key);
        start_listening(cx, key);
        return await_digit(cx, key, u64::from(question.wait_seconds) * 1000);
    }
    if cx.calls[key].recording.is_some() && is_handling_secret(cx, key) {
        // After a failover, the new gateway would play the secret again, outside the pause.
        announcements::stop_prompt(cx, key);
    }
    cx.calls.next_step(key);
    run_flow(cx, key);
}

/// Handles a DTMF digit from a caller who is in a flow.
pub(crate) fn handle_flow_digit(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    digit: char,
    timing: KeyTiming,
) {
    debug_assert!(!IvrHooks::is_in_voicemail(cx, key), "a voicemail dialogue suspends the flow");

    let flow = flow_of(cx, key);
    let interrupted = cx.calls.playing_announcement(key);
    let step = cx.calls.step_kind(&flow, key);
    if cx.calls[key].is_reading_back()
        || discards_digit(cx, key, step, digit)
        || ignores_key(cx, key, step, digit)
    {
        return;
    }
    match step {
        Some(ActionKind::Ask(question)) => handle_question_digit(cx, key, question, digit, timing),
        // The gateway passes DTMF digits directly to the voice bot, so there is nothing to do here.
        Some(ActionKind::Robot(_)) => {}
        _ => cx.calls.buffer_type_ahead(key, digit),
    }
    continue_flow(cx, key);
    // Stop the interrupted prompt, unless a new prompt has already replaced it.
    let still_playing = |playing| {
        cx.calls.playing_announcement(key).is_none() && cx.calls[key].announcement.number == playing
    };
    if Feature::ResumableFlows.is_enabled(cx.cluster_version)
        && cx.calls.is_in_flow(key)
        && interrupted.is_some_and(still_playing)
    {
        announcements::stop_prompt(cx, key);
    }
}

/// Continues the call's IVR flow, unless the call has left it.
fn continue_flow(cx: &mut Context<impl IvrHooks>, key: CallKey) {
    if cx.calls.is_in_flow(key) {
        run_flow(cx, key);
    }
}

/// Ends the flow. A queued caller keeps waiting; any other call ends as completed.
pub(crate) fn end_flow(cx: &mut Context<impl CallHooks>, key: CallKey) {
    if !cx.calls.is_in_flow(key) {
        return;
    }
    cx.calls.disconnect_bot(key);
    cx.calls.end_speech_input(key);
    cx.calls[key].execution = None;
    if !cx.calls.is_queued(key) {
        calls::end_call(cx, key, CallOutcome::Completed, "system", ReleaseReason::Done);
    }
    call_timers::set_call_timer(cx, key);
}

/// Returns true if the call's current IVR step prompts the caller for DTMF input, such as a
/// menu choice or an account number.
pub(crate) fn is_at_question(cx: &Context<impl HasIvr>, key: CallKey) -> bool {
    let flow = flow_of(cx, key);
    let step = cx.calls.step_kind(&flow, key);
    matches!(step, Some(ActionKind::Ask(_)))
}

/// Returns true if the call is at a question that has no use for `digit` as the first key of an
/// answer.
pub(crate) fn question_rejects(cx: &Context<impl HasIvr>, key: CallKey, digit: char) -> bool {
    let flow = flow_of(cx, key);
    let step = cx.calls.step_kind(&flow, key);
    let is_first_key =
        cx.calls[key].execution.as_deref().is_some_and(|execution| execution.typed.is_empty());
    is_first_key
        && !cx.calls[key].is_confirmation_key(digit)
        && matches!(step, Some(ActionKind::Ask(question)) if !accepts(question, digit))
}

/// Returns the definition of the IVR flow that the call is executing.
pub(crate) fn flow_of(cx: &Context<impl HasIvr>, key: CallKey) -> Option<Arc<Document>> {
    let call = cx.calls.get(key).filter(|call| call.is_in_flow())?;
    let execution = call.execution.as_deref()?;
    execution
        .repeat
        .as_ref()
        .or_else(|| {
            flow_definition(cx.parts.ivr(), &cx.documents, &execution.flow, execution.retired_flow)
        })
        .cloned()
}

/// Returns the version of the IVR flow that a call is executing, which is an old one if the
/// flow has been changed since the call entered it.
fn flow_definition<'a>(
    ivr: &'a IvrStore,
    documents: &'a Documents,
    name: &str,
    retired_flow: u64,
) -> Option<&'a Arc<Document>> {
    match retired_flow {
        0 => documents.get(&key_of("Flow", name)?),
        key => ivr.retired_flows().get(&key),
    }
}

impl CallStore {
    /// Returns the sequence number of the announcement whose end the IVR flow is waiting for.
    pub(crate) fn playing_announcement(&self, key: CallKey) -> Option<u32> {
        let call = self.get(key).filter(|call| call.is_in_flow())?;
        call.execution
            .as_deref()
            .filter(|execution| execution.stage == IvrStepStage::PlayingPrompt)
            .map(|_| call.announcement.number)
    }

    /// Returns the current step, or `None` after the last step.
    fn current_step<'a>(&self, flow: &'a Document, key: CallKey) -> Option<&'a FlowStep> {
        let execution = self[key].execution.as_deref()?;
        steps(flow)?.get(if execution.repeat.is_some() { 0 } else { usize::from(execution.step) })
    }

    /// Returns what the current step does, or `None` outside a flow and after the last step.
    pub(crate) fn step_kind<'a>(
        &self,
        flow: &'a Option<Arc<Document>>,
        key: CallKey,
    ) -> Option<&'a ActionKind> {
        self.current_step(flow.as_ref()?, key)?.kind.as_ref()
    }

    pub(crate) fn attributes_mut(&mut self, key: CallKey) -> &mut CallAttributes {
        self[key].attributes.get_or_insert_default()
    }

    /// Returns true if the current step runs again in the middle of its work, which its condition must not
    /// cancel. An utterance changes call variables, and an expression can change at any moment.
    fn has_begun_step(&self, key: CallKey, when: &Condition) -> bool {
        let Some(it) = self[key].execution.as_deref() else { return false };
        let is_busy = !it.typed.is_empty() || it.tries > 0 || it.lookup_id > 0 || it.bot.is_some();
        it.speech.is_some() || is_busy && !when.expr.is_empty()
    }

    pub(crate) fn next_step(&mut self, key: CallKey) {
        self.disconnect_bot(key);
        self.end_speech_input(key);
        let Some(execution) = self[key].execution.as_deref_mut() else { return };
        // If the caller has just re-entered a secret, such as a PIN, that was lost in a Raft leader
        // failover, run the current step again, because it was waiting for that secret.
        let step = if execution.repeat.take().is_some() {
            execution.step
        } else {
            execution.step.wrapping_add(1)
        };
        (execution.step, execution.tries, execution.repeats, execution.lookup_id) = (step, 0, 0, 0);
        execution.typed.clear();
        execution.is_typed_ahead = false;
    }
}

fn steps(flow: &Document) -> Option<&[FlowStep]> {
    if let Document::Flow(flow) = flow { Some(&flow.steps) } else { None }
}
