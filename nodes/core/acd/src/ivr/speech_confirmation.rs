//! Asks a caller to confirm a slot's value, or a spoken answer that is uncertain or has
//! `always-confirm`.
//!
//! The caller says yes or no, presses 1 or 2, or says another answer (a correction). Any other key
//! ends the confirmation and answers the question itself.

use cluster_version::Feature;
use core_types::v1::Question;

use super::IvrHooks;
use super::dtmf_input::handle_invalid_input;
use super::flow_steps::take_fallback;
use super::prompt_playback::speech_parts;
use super::slot_values::read_back_parts;
use super::speech_commands::ask_again;
use super::speech_input::{accept_answer, accepts_dtmf, reject_utterance, spoken_language};
use super::type_ahead::expect_terminator;
use crate::call_store::{Call, Confirmation, IvrStepStage, SpokenAnswer};
use crate::context::Context;
use crate::dtmf_rules::{PAUSE, PreviousAnswer};
use crate::slab_table::CallKey;

/// The intents of a confirmation, whose phrases are built in for each language.
pub(super) const YES: &str = "yes";
pub(super) const NO: &str = "no";
/// The languages in which workers of every release understand yes and no.
const UNDERSTOOD_LANGUAGES: [&str; 4] = ["de", "en", "fr", "ru"];
const YES_KEY: char = '1';
const NO_KEY: char = '2';
/// A key that arrives this soon after a confirmation has begun was pressed before the caller could
/// hear it, so it is meant for the menu.
const REACTION_MS: u64 = 500;

impl SpokenAnswer {
    /// Returns the announcement parts that ask about this answer, or `None` if there is no way to
    /// name it.
    fn request_parts(&self, question: &Question, is_dtmf_only: bool) -> Option<Vec<String>> {
        let subject = match self {
            // The value has already been read back.
            Self::Value(_) => return Some(reply_parts(is_dtmf_only).collect()),
            Self::Digits(score) if question.keep.is_empty() => format!("=number:{score}"),
            Self::Digits(digits) => format!("=digits:{digits}"),
            Self::Intent(name) => {
                let intent = question.intents.iter().find(|intent| intent.name == *name)?;
                if !intent.confirm_prompt.is_empty() {
                    let keys = is_dtmf_only.then(|| "confirm-keys".to_owned());
                    return Some([intent.confirm_prompt.clone()].into_iter().chain(keys).collect());
                }
                // The gateway has the phrase synthesised while `did-you-mean` plays, and caches it.
                let phrase = intent.phrases.iter().find(|it| core_types::is_speakable_name(it))?;
                format!("=name:{phrase}")
            }
        };
        let offer = ["did-you-mean".to_owned(), subject];
        Some(offer.into_iter().chain(reply_parts(is_dtmf_only)).collect())
    }
}

/// Returns the prompts that explain how to reply to a confirmation.
fn reply_parts(is_dtmf_only: bool) -> impl Iterator<Item = String> {
    let speech = (!is_dtmf_only).then_some("say-yes-or-no");
    speech.into_iter().chain(["confirm-keys"]).map(str::to_owned)
}

/// Returns false if the caller must reply to a confirmation with keys, because yes and no are not
/// understood in their language.
pub(super) fn accepts_spoken_reply(cx: &Context, call: &Call) -> bool {
    let tag = spoken_language(cx, call);
    let language = core_types::language_tags::primary(&tag);
    !Feature::SpeechDialogue.is_enabled(cx.cluster_version)
        || UNDERSTOOD_LANGUAGES.contains(&language)
        || language == "es" && Feature::LanguageTags.is_enabled(cx.cluster_version)
}

impl Call {
    /// Returns true if the caller is being asked to confirm an answer, and `digit` means yes or no.
    pub(super) fn is_confirmation_key(&self, digit: char) -> bool {
        [YES_KEY, NO_KEY].contains(&digit)
            && self.speech().is_some_and(|speech| speech.confirmation.is_some())
    }
}

/// Returns the announcement parts of a question, or of the request to confirm an answer to it.
pub(super) fn question_parts(cx: &Context, key: CallKey, question: &Question) -> Vec<String> {
    let call = &cx.calls[key];
    let is_dtmf_only = call.speech().is_some_and(|speech| speech.is_dtmf_only);
    if let Some(confirmation) = call.speech().and_then(|speech| speech.confirmation.as_ref()) {
        let answer = &confirmation.answer;
        if confirmation.is_reading_back {
            return read_back_parts(question, answer.value(), &cx.centre.country);
        }
        let needs_keys = is_dtmf_only || !accepts_spoken_reply(cx, call);
        if let Some(parts) = answer.request_parts(question, needs_keys) {
            return parts;
        }
    }

    let mut parts = speech_parts(cx, key, question.prompt.as_ref());
    let has_failed = call.execution.as_deref().is_some_and(|execution| execution.tries > 0);
    if !question.keypad_prompt.is_empty() && (is_dtmf_only || has_failed) {
        parts.push(question.keypad_prompt.clone());
    }
    parts
}

/// Makes the step ask about `answer` next. After an unclear yes or no, it asks for a plain one. Any
/// other answer that cannot be named counts as not understood.
pub(super) fn begin_confirmation(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    question: &Question,
    answer: SpokenAnswer,
    alternative: &str,
) {
    let can_name = |answer: &SpokenAnswer| answer.request_parts(question, false).is_some();
    if !can_name(&answer) {
        if Feature::SpeechDialogue.is_enabled(cx.cluster_version)
            && [YES, NO].contains(&answer.value())
        {
            "say-yes-or-no".clone_into(&mut cx.calls.speech_mut(key).notice);
            return ask_again(cx, key, question);
        }
        return reject_utterance(cx, key, question);
    }
    let other = SpokenAnswer::Intent(alternative.to_owned());
    let alternative = if other != answer && can_name(&other) { alternative } else { "" };
    let (alternative, keys_from) = (alternative.to_owned(), cx.now + REACTION_MS);
    cx.calls.speech_mut(key).confirmation = Some(Confirmation::new(answer, alternative, keys_from));
}

/// Accepts the answer, offers the alternative, or returns to the question, which uses an attempt.
pub(super) fn answer_confirmation(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    question: &Question,
    is_confirmed: bool,
) {
    let speech = cx.calls.speech_mut(key);
    let Some(Confirmation { answer, alternative, .. }) = speech.confirmation.take() else { return };
    if is_confirmed {
        accept_answer(cx, key, question, &answer);
    } else if !alternative.is_empty() {
        let answer = match answer {
            SpokenAnswer::Value(_) => SpokenAnswer::Value(alternative),
            SpokenAnswer::Intent(_) | SpokenAnswer::Digits(_) => SpokenAnswer::Intent(alternative),
        };
        speech.confirmation = Some(Confirmation::new(answer, String::new(), 0));
    } else if speech.is_dtmf_only && !accepts_dtmf(question) {
        take_fallback(cx, key);
    } else {
        handle_invalid_input(cx, key, question);
    }
}

/// Stops speech recognition because the caller has pressed a key. Returns true if the key
/// answered a confirmation, and false if it is for the question itself.
pub(super) fn interrupt_speech_with_key(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    question: &Question,
    digit: char,
) -> bool {
    if digit == PAUSE || cx.calls[key].speech().is_none() {
        return false;
    }
    cx.calls.stop_listening(key);
    cx.calls.speech_mut(key).is_waiting = false;
    let (now, is_yes_or_no) = (cx.now, cx.calls[key].is_confirmation_key(digit));
    let is_playing = cx.calls.execution_mut(key).stage == IvrStepStage::PlayingPrompt;
    let confirmation = &mut cx.calls.speech_mut(key).confirmation;
    let is_early = is_playing && confirmation.as_ref().is_some_and(|it| now < it.keys_from);
    if !is_yes_or_no || is_early {
        *confirmation = None;
        return false;
    }
    expect_terminator(cx, key, PreviousAnswer::MayBeTerminated);
    answer_confirmation(cx, key, question, digit == YES_KEY);
    true
}
