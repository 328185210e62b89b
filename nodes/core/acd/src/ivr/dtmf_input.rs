//! Handles IVR steps that prompt the caller for DTMF input: menus, multi-digit entry, dial by
//! extension and satisfaction (CSAT) surveys. It also handles invalid input and timeouts.
//! `dtmf_rules.rs` decides what each key means.

use cluster_version::Feature;
use core_types::v1::{FlowKey, Question, SurveyAnswer};

use super::dtmf_failover::await_pause_confirmation;
use super::flow_steps::{execute_flow_action, follow_branch};
use super::secret_dtmf_input::mark_masked;
use super::slot_input::offer_keyed_value;
use super::speech_confirmation::interrupt_speech_with_key;
use super::type_ahead::{KeyTiming, await_next_digit, expect_terminator};
use super::{IvrHooks, RECORDED_SURVEYS_MAX, TRIES_EXHAUSTED};
use crate::announcements;
use crate::call_store::CallStore;
use crate::config_document::{Action, Target, action};
use crate::context::Context;
use crate::dtmf_rules::{self, Entry, KeyEffect, PAUSE, PreviousAnswer};
use crate::slab_table::CallKey;

/// The maximum number of times that a caller can have a question replayed, or correct an answer,
/// without using an attempt.
const REPEATS_MAX: u8 = 10;
/// The maximum number of DTMF digits that the CDR stores for one IVR step.
const RECORDED_DIGITS_MAX: usize = 32;

/// Handles a DTMF digit at an IVR step that prompts for input.
pub(super) fn handle_question_digit(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    question: &Question,
    digit: char,
    timing: KeyTiming,
) {
    if interrupt_speech_with_key(cx, key, question, digit) {
        return;
    }
    let has_rules = cx.has_dtmf_rules();
    let execution = cx.calls.execution_mut(key);
    if execution.typed.is_empty() {
        if digit == PAUSE {
            return;
        }
        execution.is_typed_ahead = has_rules && timing == KeyTiming::TypedAhead;
    }
    let effect = match has_rules {
        true => dtmf_rules::key_effect(question, &execution.typed, digit),
        false => dtmf_rules::legacy::key_effect(question, &execution.typed, digit),
    };
    if digit != PAUSE {
        cx.calls.record_digit(key, digit, question.secret);
    }
    match effect {
        KeyEffect::Append => {
            append_digit(cx, key, digit);
            await_next_digit(cx, key);
        }
        KeyEffect::Complete => {
            append_digit(cx, key, digit);
            expect_terminator(cx, key, PreviousAnswer::Unterminated);
            end_entry(cx, key, question);
        }
        KeyEffect::Terminate => end_entry(cx, key, question),
        KeyEffect::Clear => cx.calls.execution_mut(key).typed.clear(),
        KeyEffect::Score(score) => {
            expect_terminator(cx, key, PreviousAnswer::Unterminated);
            accept_score(cx, key, score);
        }
        KeyEffect::Select(option) => {
            expect_terminator(cx, key, PreviousAnswer::MayBeTerminated);
            select_option(cx, key, question, option);
        }
        KeyEffect::Invalid => {
            expect_terminator(cx, key, PreviousAnswer::MayBeTerminated);
            handle_invalid_input(cx, key, question);
        }
    }
}

fn select_option(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    question: &Question,
    option: &FlowKey,
) {
    if option.again && cx.calls.use_repeat(key) {
        return;
    }
    match action(&option.action) {
        Some(action) => execute_flow_action(cx, key, action),
        None => handle_invalid_input(cx, key, question),
    }
}

/// Ends the caller's entry, and stores its digits, counts its score or dials its extension.
pub(super) fn end_entry(cx: &mut Context<impl IvrHooks>, key: CallKey, question: &Question) {
    let typed = cx.calls.execution_mut(key).typed.clone();
    match dtmf_rules::read_entry(question, &typed) {
        Entry::Digits if dtmf_rules::slot_type(question).is_some() => {
            offer_keyed_value(cx, key, question)
        }
        Entry::Digits => {
            let attributes = cx.calls.attributes_mut(key);
            attributes.set_variable(&question.keep, &typed, question.secret);
            mark_masked(cx, key, question);
            cx.calls.next_step(key);
        }
        Entry::Score(score) => accept_score(cx, key, score),
        Entry::Extension => match cx.agent_directory.agent_by_extension(&typed) {
            Some(agent) => {
                let ring = Action::Forward(Target::Agent(agent.to_owned()).into());
                execute_flow_action(cx, key, &ring);
            }
            None => handle_invalid_input(cx, key, question),
        },
        Entry::Invalid => handle_invalid_input(cx, key, question),
    }
}

/// Appends a digit to the entry. The first digit stops the prompt.
fn append_digit(cx: &mut Context, key: CallKey, digit: char) {
    if cx.calls.execution_mut(key).typed.is_empty() {
        announcements::stop_prompt(cx, key);
    }
    cx.calls.execution_mut(key).typed.push(digit);
}

/// Handles the timeout for the first digit, or the inter-digit timeout.
pub(super) fn input_timed_out(cx: &mut Context<impl IvrHooks>, key: CallKey, question: &Question) {
    let speech = cx.calls.execution_mut(key).speech.as_deref_mut();
    if speech.is_some_and(|speech| std::mem::take(&mut speech.is_waiting)) {
        // The caller has asked for time, so the question is repeated without using an attempt.
        return cx.calls.set_reading_back(key, true);
    }

    let pause_ends_entry = cx.has_dtmf_rules() || !question.keep.is_empty();
    if !pause_ends_entry || cx.calls.execution_mut(key).typed.is_empty() {
        return handle_invalid_input(cx, key, question);
    }
    if !await_pause_confirmation(cx, key) {
        end_entry(cx, key, question);
    }
}

/// Handles missing or invalid input in an IVR step by prompting the caller again. After
/// the last allowed attempt, the step's fallback (`otherwise`) action runs instead.
pub(super) fn handle_invalid_input(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    question: &Question,
) {
    cx.calls.set_reading_back(key, true);
    let execution = cx.calls.execution_mut(key);
    execution.typed.clear();
    if std::mem::take(&mut execution.is_typed_ahead) {
        // The caller has not heard the question yet, so this was not an attempt.
        return;
    }
    if let Some(speech) = execution.speech.as_deref_mut().filter(|speech| speech.failures == 1) {
        speech.is_dtmf_only = false;
    }
    execution.tries = execution.tries.saturating_add(1);
    if u32::from(execution.tries) < question.tries {
        return;
    }
    if Feature::SingleMenuFallback.is_enabled(cx.cluster_version) {
        execution.tries = TRIES_EXHAUSTED;
    }
    follow_branch(cx, key, action(&question.otherwise));
}

/// Counts a caller's CSAT score for the queue and for the last agent, and ends the step.
fn accept_score(cx: &mut Context, key: CallKey, score: u32) {
    let call = &cx.calls[key];
    let queue = call.queue();
    let agent = call.parts.last().and_then(|part| cx.router.agents().find(&part.agent));
    if let Some(queue) = queue.and_then(|queue| cx.router.queue_mut(queue)) {
        queue.counts.add_csat_score(score);
    }
    if let Some(agent) = agent.and_then(|agent| cx.router.agent_mut(agent)) {
        agent.counts.add_csat_score(score);
    }
    if Feature::CallTimelines.is_enabled(cx.cluster_version) {
        let queue = queue.and_then(|queue| cx.router.queues().get(queue));
        let answer = SurveyAnswer {
            queue: queue.map(|queue| queue.name().to_string()).unwrap_or_default(),
            agent: agent.map(|agent| cx.router[agent].name().to_string()).unwrap_or_default(),
            score,
            at_ms: cx.now,
        };
        let surveys = &mut cx.calls.attributes_mut(key).surveys;
        if surveys.len() < RECORDED_SURVEYS_MAX {
            surveys.push(answer);
        }
    }
    cx.calls.next_step(key);
}

impl CallStore {
    /// Counts a turn that uses no attempt. Returns false if the step has none left.
    pub(super) fn use_repeat(&mut self, key: CallKey) -> bool {
        let repeats = &mut self.execution_mut(key).repeats;
        let is_left = *repeats < REPEATS_MAX;
        *repeats += u8::from(is_left);
        is_left
    }

    fn record_digit(&mut self, key: CallKey, digit: char, secret: bool) {
        if let Some(step) = self
            .attributes_mut(key)
            .steps
            .last_mut()
            .filter(|step| step.pressed.len() < RECORDED_DIGITS_MAX)
        {
            step.pressed.push(if secret { '•' } else { digit });
        }
    }
}
