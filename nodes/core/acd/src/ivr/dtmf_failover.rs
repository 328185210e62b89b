//! Keeps a gateway failover from corrupting the digits that a caller enters in an IVR.
//!
//! DTMF digits that are pressed while no gateway has the call are lost, and nobody can tell how
//! many. Input that a failover interrupts is therefore discarded as a whole, including the digits
//! that follow, and the question is asked again.

use cluster_version::Feature;
use core_types::v1::flow_step::Kind as ActionKind;
use core_types::v1::{Question, SpeechPart};

use super::prompt_playback::{play_speech, replays_flow_prompt};
use super::speech_input::ask_for_speech;
use super::{IvrHooks, await_stage, flow_of};
use crate::call_store::{CallStore, IvrStepStage};
use crate::context::Context;
use crate::dtmf_rules::{INTER_DIGIT_TIMEOUT_MS, TERMINATOR};
use crate::ivr::speech_input::accepts_speech;
use crate::slab_table::CallKey;
use crate::{Timestamp, announcements};

/// How long the IVR waits, in milliseconds, for the gateway to confirm that a caller has finished
/// entering digits.
///
/// It is longer than the time needed to detect a dead gateway, so that a failover happens before
/// incomplete input is accepted. Older gateways never confirm, so their callers wait the full time.
const CONFIRM_MS: u64 = 5_000;

/// Discards the DTMF digits that the caller has entered so far, after the call has moved to
/// another gateway.
pub(super) fn interrupt_input(cx: &mut Context<impl IvrHooks>, key: CallKey) {
    if !Feature::InputRestart.is_enabled(cx.cluster_version) || !cx.calls.is_in_flow(key) {
        return;
    }
    let until = cx.now + INTER_DIGIT_TIMEOUT_MS;
    let execution = cx.calls.execution_mut(key);
    execution.typed.clear();
    execution.type_ahead.clear();
    execution.ignore_digits_until = until;
    let awaits_matches = execution.stage == IvrStepStage::AwaitingMatches;
    if let Some(attributes) = cx.calls[key].attributes.as_deref_mut() {
        attributes.input.clear();
    }
    let flow = flow_of(cx, key).filter(|_| !awaits_matches);
    let step = cx.calls.step_kind(&flow, key);
    let Some(ActionKind::Ask(question)) = step else { return };
    // Restart the IVR prompt only if it has finished. If it was still playing, the new gateway
    // replays it anyway, but speech recognition needs a new number.
    if !replays_flow_prompt(cx, key) {
        repeat_question(cx, key, question);
    } else if cx.calls[key].speech().is_some() {
        ask_for_speech(cx, key, question);
    }
}

/// Extends the time for which DTMF digits are ignored after a failover has interrupted a
/// caller's IVR input. Call this when the new gateway starts to receive the caller's audio,
/// because the remaining digits can arrive only from then on.
pub(crate) fn expect_stray_digits(calls: &mut CallStore, now: Timestamp, key: CallKey) {
    let until = now + INTER_DIGIT_TIMEOUT_MS;
    if let Some(execution) =
        calls[key].execution.as_deref_mut().filter(|execution| execution.ignore_digits_until != 0)
    {
        execution.ignore_digits_until = until;
    }
}

/// Returns true if `digit` must be ignored because it may be the rest of IVR input whose
/// beginning was lost in a gateway failover. Digits are accepted again after `#`, after a
/// pause, or once the prompt has been replayed in full.
pub(super) fn discards_digit(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    step: Option<&ActionKind>,
    digit: char,
) -> bool {
    let now = cx.now;
    let is_confirmation = cx.calls[key].is_confirmation_key(digit);
    let execution = cx.calls.execution_mut(key);
    let is_whole_answer = match step {
        _ if is_confirmation => true,
        Some(ActionKind::Ask(question)) => {
            question.keep.is_empty() && question.extensions == 0 && question.marks < 10
        }
        Some(ActionKind::Robot(_)) => true,
        _ => false,
    };
    if now >= execution.ignore_digits_until || is_whole_answer {
        execution.ignore_digits_until = 0;
        return false;
    }
    execution.ignore_digits_until =
        if digit == TERMINATOR { 0 } else { now + INTER_DIGIT_TIMEOUT_MS };
    if let Some(ActionKind::Ask(question)) = step {
        repeat_question(cx, key, question);
    }
    true
}

/// Asks the gateway to confirm an inter-digit timeout, because a failed gateway would look the same
/// as a caller who has stopped typing. Returns true if the IVR now waits for the confirmation.
///
/// The request is an empty announcement. A working gateway reports its end after delivering any
/// pending DTMF digits.
pub(super) fn await_pause_confirmation(cx: &mut Context, key: CallKey) -> bool {
    if !Feature::InputRestart.is_enabled(cx.cluster_version) {
        return false;
    }
    announcements::set_announcement(cx, key, Vec::new(), true);
    let leg = cx.calls[key].caller_leg;
    cx.calls.resend_order(key, leg);
    await_stage(cx, key, IvrStepStage::PlayingPrompt, CONFIRM_MS);
    true
}

/// Asks the caller to enter their input again, by playing "not understood" followed by the
/// original prompt. Together they last longer than a pause between digits, so the rest of the
/// old input is not mistaken for new input.
fn repeat_question(cx: &mut Context<impl IvrHooks>, key: CallKey, question: &Question) {
    if accepts_speech(question) {
        "not-understood".clone_into(&mut cx.calls.speech_mut(key).notice);
        return ask_for_speech(cx, key, question);
    }
    let mut speech = question.prompt.clone().unwrap_or_default();
    speech
        .parts
        .insert(0, SpeechPart { prompt: "not-understood".to_owned(), ..SpeechPart::default() });
    play_speech(cx, key, &speech);
}
