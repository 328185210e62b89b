//! Speech recognition at an `ask` step: tells the gateway when to listen, and acts on its reports.
//!
//! A worker transcribes each utterance and matches it with the grammar, so this module sees only
//! the result. Its handlers change the step's state, and `run_flow` then asks again or moves on.
//! Every attempt has a new number, so reports about earlier attempts are ignored.

use cluster_version::Feature;
use core_types::v1::flow_step::Kind as ActionKind;
use core_types::v1::{
    Question, RecognitionOutcome, RecognitionResult, RecognizeSpeech, ReportSpeech, SlotType,
    SpeechCommand, StepRecord, Utterance,
};

use super::dtmf_input::{end_entry, handle_invalid_input};
use super::flow_steps::{follow_branch, take_fallback};
use super::prompt_playback::play_flow_parts;
use super::secret_dtmf_input::is_handling_secret;
use super::slot_input::{note_mentioned_times, offer_mentioned_time, offer_value, today};
use super::speech_commands::{ask_again, execute_command};
use super::speech_confirmation::{
    NO, YES, accepts_spoken_reply, answer_confirmation, begin_confirmation, question_parts,
};
use super::speech_grammar::{current_grammar, digit_range};
use super::{
    HasIvr, IvrHooks, IvrStore, await_digit, await_stage, continue_flow, flow_definition, steps,
};
use crate::call_store::{Call, CallLeg, CallStore, DialogueContext, IvrStepStage, SpokenAnswer};
use crate::commands::{CommandAccepted, CommandReply};
use crate::config_document::{Documents, action};
use crate::context::Context;
use crate::dtmf_rules::{self, Entry, is_placeholder, slot_type};
use crate::invariants::ensure;
use crate::slab_table::CallKey;
use crate::{announcements, caller_details};

/// How long a step waits for a result after speech has begun. It covers the longest utterance (15
/// seconds) and the gateway's timeout for the engine.
const RESULT_TIMEOUT_MS: u64 = 25_000;
/// How long a step listens in silence after the caller has asked it to wait.
const WAIT_MS: u64 = 20_000;
/// The number of noises that use no attempt. After them, barge-in is disabled for the step, so that
/// a caller on a noisy line hears the whole prompt.
const FREE_NOISES_MAX: u8 = 2;
/// The maximum number of utterances in a call's CDR.
const RECORDED_UTTERANCES_MAX: usize = 32;
/// The maximum length of an utterance's text, in characters.
const TEXT_CHARS_MAX: usize = 200;
/// The call variable that holds what the caller last said to a step with intents.
const TEXT_VARIABLE: &str = "speech-text";
/// The call variable that holds the last intent that the caller chose by speech.
const INTENT_VARIABLE: &str = "speech-intent";

/// Returns true if the caller may answer the question by speech.
pub(super) fn accepts_speech(question: &Question) -> bool {
    let has_answers = !question.intents.is_empty()
        || digit_range(question).is_some()
        || slot_type(question).is_some();
    has_answers && !question.secret
}

/// Plays a question, or the request to confirm an answer to it, and listens for an utterance.
pub(super) fn ask_for_speech(cx: &mut Context<impl IvrHooks>, key: CallKey, question: &Question) {
    debug_assert!(!question.secret, "a secret must never reach the speech engine");

    cx.calls.stop_listening(key);
    if cx.calls.speech_mut(key).is_waiting {
        start_listening(cx, key);
        return await_digit(cx, key, WAIT_MS);
    }
    offer_mentioned_time(cx, key, question);

    let notice = std::mem::take(&mut cx.calls.speech_mut(key).notice);
    let mut parts = question_parts(cx, key, question);
    if !notice.is_empty() {
        parts.insert(0, notice);
    }
    play_flow_parts(cx, key, parts);
    // The echo of a secret that the prompt reads aloud must not reach the engine.
    if cx.calls.speech_mut(key).noises < FREE_NOISES_MAX && !is_handling_secret(cx, key) {
        start_listening(cx, key);
    }
}

/// Has the gateway listen for an utterance, if the step accepts one and the gateway is not
/// listening yet.
pub(super) fn start_listening(cx: &mut Context, key: CallKey) {
    let call = &cx.calls[key];
    let Some(speech) = call.speech().filter(|speech| speech.number == 0) else { return };
    let needs_keys = speech.confirmation.is_some() && !accepts_spoken_reply(cx, call);
    if speech.is_dtmf_only || needs_keys || call.is_reading_back() {
        return;
    }
    let language = spoken_language(cx, call);
    let dialogue =
        Feature::SpeechDialogue.is_enabled(cx.cluster_version).then(|| DialogueContext {
            today: today(cx),
            country: cx.centre.country.clone(),
            accepts_wait: Feature::PatientSpeech.is_enabled(cx.cluster_version),
        });
    let attributes = cx.calls.attributes_mut(key);
    attributes.recognitions = attributes.recognitions.saturating_add(1);
    let number = attributes.recognitions;
    let speech = cx.calls.speech_mut(key);
    (speech.number, speech.language, speech.dialogue) = (number, language, dialogue);
    cx.calls.resend_caller_order(key);
}

/// Returns the language in which the caller is expected to speak.
pub(super) fn spoken_language(cx: &Context, call: &Call) -> String {
    let languages = [caller_details::language_of(cx, call), cx.centre.language.clone()];
    languages.into_iter().find(|language| !language.is_empty()).unwrap_or_else(|| "en".to_owned())
}

/// Returns what the gateway must listen for on a leg.
pub(crate) fn recognition_order(
    ivr: &IvrStore,
    documents: &Documents,
    call: &Call,
    leg: &CallLeg,
) -> Option<RecognizeSpeech> {
    let speech = call.speech().filter(|speech| speech.number != 0)?;
    let question =
        spoken_question(ivr, documents, call).filter(|_| leg.number() == call.caller_leg)?;
    Some(RecognizeSpeech {
        number: speech.number,
        grammar: Some(current_grammar(question, speech)),
    })
}

/// Handles a gateway's report that the caller has begun to speak, or of what they said.
pub(crate) fn report_speech(
    cx: &mut Context<impl IvrHooks>,
    report: &ReportSpeech,
) -> CommandReply {
    let (key, leg) = cx.calls.resolve_leg(report.call, report.leg, report.owner_epoch)?;
    let call = &cx.calls[key];
    let is_current = report.number != 0
        && leg == call.caller_leg
        && call.speech().is_some_and(|speech| speech.number == report.number);
    let Some(question) =
        spoken_question(cx.parts.ivr(), &cx.documents, call).filter(|_| is_current).cloned()
    else {
        return Ok(CommandAccepted);
    };
    announcements::stop_prompt(cx, key);
    if let Some(result) = &report.result {
        handle_recognition(cx, key, &question, result);
        continue_flow(cx, key);
    } else if cx.calls.execution_mut(key).stage != IvrStepStage::AwaitingSpeech {
        await_stage(cx, key, IvrStepStage::AwaitingSpeech, RESULT_TIMEOUT_MS);
    }
    Ok(CommandAccepted)
}

/// Treats an utterance whose result is overdue as a failure of the engine.
pub(super) fn recognition_timed_out(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    question: &Question,
) {
    let outcome = RecognitionOutcome::EngineFailed.into();
    let result = RecognitionResult { outcome, ..RecognitionResult::default() };
    handle_recognition(cx, key, question, &result);
}

/// Runs the action of an intent, stores a slot's value, or stores spoken digits as if they had been
/// pressed.
pub(super) fn accept_answer(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    question: &Question,
    answer: &SpokenAnswer,
) {
    if let Some(step) = cx.calls.current_step_record(key) {
        // Free text is personal data, which only the variable holds without redaction.
        let is_text = slot_type(question) == Some(SlotType::Text);
        (if is_text { "" } else { answer.value() }).clone_into(&mut step.pressed);
    }
    match answer {
        SpokenAnswer::Intent(name) => {
            cx.calls.attributes_mut(key).set_variable(INTENT_VARIABLE, name, false);
            let intent = question.intents.iter().find(|intent| intent.name == *name);
            follow_branch(cx, key, intent.and_then(|intent| action(&intent.action)));
        }
        SpokenAnswer::Digits(digits) => {
            cx.calls.execution_mut(key).typed.clone_from(digits);
            end_entry(cx, key, question);
        }
        SpokenAnswer::Value(value) => {
            cx.calls.attributes_mut(key).set_variable(&question.keep, value, false);
            cx.calls.next_step(key);
        }
    }
}

/// Uses one of the caller's attempts, and plays `not-understood` if another one is left.
pub(super) fn reject_utterance(cx: &mut Context<impl IvrHooks>, key: CallKey, question: &Question) {
    "not-understood".clone_into(&mut cx.calls.speech_mut(key).notice);
    handle_invalid_input(cx, key, question);
}

/// Verifies that a call listens only at a step that accepts speech, which a secret step never
/// does, and only with the latest number.
pub(crate) fn check_speech_input(cx: &Context<impl HasIvr>) -> Result<(), String> {
    for (_, call) in cx.calls.iter().filter(|(_, call)| call.is_in_flow()) {
        let Some(speech) = call.speech().filter(|speech| speech.number != 0) else { continue };
        let (id, latest) = (call.id(), call.attributes.as_deref().map(|it| it.recognitions));
        ensure!(
            spoken_question(cx.parts.ivr(), &cx.documents, call).is_some(),
            "call {id}: listens at the wrong step"
        );
        ensure!(latest == Some(speech.number), "call {id}: listens with an outdated number");
        ensure!(!speech.is_dtmf_only, "call {id}: listens although the engine has failed");
        ensure!(!call.is_reading_back(), "call {id}: listens while it reads a value back");
    }
    Ok(())
}

fn handle_recognition(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    question: &Question,
    result: &RecognitionResult,
) {
    cx.calls.stop_listening(key);
    cx.calls.record_utterance(key, question, result);
    let speech = cx.calls.speech_mut(key);
    let was_waiting = std::mem::take(&mut speech.is_waiting);
    let (is_confirming, is_dialogue) = (speech.confirmation.is_some(), speech.dialogue.is_some());
    match result.outcome() {
        RecognitionOutcome::Match | RecognitionOutcome::Uncertain
            if is_dialogue && result.command() != SpeechCommand::Unspecified =>
        {
            execute_command(cx, key, question, result.command());
        }
        RecognitionOutcome::Match | RecognitionOutcome::Uncertain
            if is_dialogue && is_confirming =>
        {
            handle_reply(cx, key, question, result);
        }
        RecognitionOutcome::Match if is_confirming && [YES, NO].contains(&&*result.intent) => {
            answer_confirmation(cx, key, question, result.intent == YES);
        }
        RecognitionOutcome::Match | RecognitionOutcome::Uncertain if !is_confirming => {
            handle_match(cx, key, question, result);
        }
        RecognitionOutcome::Match | RecognitionOutcome::Uncertain | RecognitionOutcome::NoMatch => {
            reject_utterance(cx, key, question)
        }
        RecognitionOutcome::NoSpeech if speech.noises < FREE_NOISES_MAX => {
            speech.noises += 1;
            speech.is_waiting = was_waiting;
        }
        RecognitionOutcome::NoSpeech => handle_invalid_input(cx, key, question),
        RecognitionOutcome::EngineFailed | RecognitionOutcome::Unspecified => {
            handle_engine_failure(cx, key, question);
        }
    }
}

/// Asks for keys instead of speech. After a single failure, the next attempt listens again.
fn handle_engine_failure(cx: &mut Context<impl IvrHooks>, key: CallKey, question: &Question) {
    let is_counted = Feature::PatientSpeech.is_enabled(cx.cluster_version);
    let has_spoken = cx.calls.execution_mut(key).stage == IvrStepStage::AwaitingSpeech;
    let speech = cx.calls.speech_mut(key);
    speech.failures = speech.failures.saturating_add(is_counted.into());

    let takes_keys = speech.confirmation.is_some() || accepts_dtmf(question);
    if !takes_keys && has_spoken && speech.failures == 1 {
        return "not-understood".clone_into(&mut speech.notice);
    }
    speech.is_dtmf_only = true;
    "use-keypad".clone_into(&mut speech.notice);
    if !takes_keys {
        take_fallback(cx, key);
    }
}

/// Handles a spoken reply to a confirmation. Only a clear yes accepts the offered answer.
fn handle_reply(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    question: &Question,
    result: &RecognitionResult,
) {
    let is_certain = result.outcome() == RecognitionOutcome::Match;
    match result.intent.as_str() {
        YES if is_certain => answer_confirmation(cx, key, question, true),
        YES => ask_again(cx, key, question),
        NO => answer_confirmation(cx, key, question, false),
        _ => {
            cx.calls.speech_mut(key).confirmation = None;
            match cx.calls.use_repeat(key) {
                true => handle_match(cx, key, question, result),
                false => reject_utterance(cx, key, question),
            }
        }
    }
}

/// Accepts a match, or asks the caller to confirm it. A result that is not a valid answer to the
/// question counts as no match.
fn handle_match(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    question: &Question,
    result: &RecognitionResult,
) {
    if let Some(slot_type) = slot_type(question) {
        note_mentioned_times(cx, key, result);
        let value = if slot_type == SlotType::Choice { &result.intent } else { &result.value };
        return offer_value(cx, key, question, vec![value.clone(), result.alternative.clone()]);
    }
    let intent = question.intents.iter().find(|intent| intent.name == result.intent);
    let answer = match intent {
        _ if are_valid_digits(question, &result.digits) => {
            SpokenAnswer::Digits(result.digits.clone())
        }
        Some(intent) => SpokenAnswer::Intent(intent.name.clone()),
        None => return reject_utterance(cx, key, question),
    };
    let is_certain = result.outcome() == RecognitionOutcome::Match;
    if is_certain && !intent.map_or(question.always_confirm, |intent| intent.always_confirm) {
        accept_answer(cx, key, question, &answer);
    } else {
        begin_confirmation(cx, key, question, answer, &result.alternative);
    }
}

/// Returns the question of the call's current step, if that step accepts speech.
fn spoken_question<'a>(
    ivr: &'a IvrStore,
    documents: &'a Documents,
    call: &Call,
) -> Option<&'a Question> {
    let execution = call.execution.as_deref().filter(|execution| execution.repeat.is_none())?;
    let flow = flow_definition(ivr, documents, &execution.flow, execution.retired_flow)
        .filter(|_| call.is_in_flow())?;
    match steps(flow)?.get(usize::from(execution.step))?.kind.as_ref()? {
        ActionKind::Ask(question) if accepts_speech(question) => Some(question),
        _ => None,
    }
}

impl CallStore {
    /// Adds an utterance to the CDR, and shows it to the agent if it says what the caller wants.
    fn record_utterance(&mut self, key: CallKey, question: &Question, result: &RecognitionResult) {
        let speech = self.speech_mut(key);
        let (is_confirmation, is_dialogue) =
            (speech.confirmation.is_some(), speech.dialogue.is_some());
        let is_answer = question.intents.iter().any(|intent| intent.name == result.intent)
            || question.choices.iter().any(|choice| choice.value == result.intent);
        let is_reply = is_confirmation && [YES, NO].contains(&&*result.intent);
        let is_correction = is_confirmation && is_dialogue && is_answer && !is_reply;
        let intent = match result.command() {
            command if is_dialogue && command != SpeechCommand::Unspecified => command.word(),
            _ if is_reply || is_correction || (is_answer && !is_confirmation) => {
                result.intent.as_str()
            }
            _ => "",
        };
        let intent = intent.to_owned();

        let text = result.text.chars().filter(|it| !it.is_control() && !is_placeholder(*it));
        let text: String = text.take(TEXT_CHARS_MAX).collect();
        let attributes = self.attributes_mut(key);
        let is_speech = result.outcome() != RecognitionOutcome::NoSpeech && !text.is_empty();
        let is_request = is_speech && (!is_confirmation || is_correction);
        let is_repeat =
            is_dialogue && matches!(result.command(), SpeechCommand::Repeat | SpeechCommand::Wait);
        if is_request && !is_repeat && !question.intents.is_empty() {
            attributes.set_variable(TEXT_VARIABLE, &text, false);
        }
        let count: usize = attributes.steps.iter().map(|step| step.utterances.len()).sum();
        if count < RECORDED_UTTERANCES_MAX
            && let Some(step) = self.current_step_record(key)
        {
            let outcome = result.outcome().into();
            step.utterances.push(Utterance { text, outcome, intent, is_confirmation });
        }
    }

    /// Returns the CDR's entry for the current step, unless the CDR's list of steps is full.
    fn current_step_record(&mut self, key: CallKey) -> Option<&mut StepRecord> {
        let execution = self.execution_mut(key);
        let (flow, step) = (execution.flow.clone(), u32::from(execution.step) + 1);
        let record = self.attributes_mut(key).steps.last_mut();
        record.filter(|record| record.step == step && record.flow == *flow)
    }
}

/// Returns true if the question has an answer that the caller can give with keys.
pub(super) fn accepts_dtmf(question: &Question) -> bool {
    "0123456789*#".chars().any(|digit| dtmf_rules::accepts(question, digit))
}

fn are_valid_digits(question: &Question, digits: &str) -> bool {
    digit_range(question).is_some_and(|(_, max)| digits.len() <= max as usize)
        && digits.bytes().all(|digit| digit.is_ascii_digit())
        && matches!(dtmf_rules::read_entry(question, digits), Entry::Digits | Entry::Score(_))
}
