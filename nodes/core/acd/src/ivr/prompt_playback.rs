//! Plays prompts and text-to-speech values in IVR flows, and selects their language.

use cluster_version::Feature;
use core_types::v1::flow_step::Kind as ActionKind;
use core_types::v1::{Speech, SpeechPart};

use super::speech_confirmation::question_parts;
use super::spoken_variables::spoken_variable;
use super::{HasIvr, flow_of};
use crate::announcements::{self, SPEECH_MS_MAX};
use crate::call_store::IvrStepStage;
use crate::call_timers;
use crate::context::Context;
use crate::slab_table::CallKey;

/// Plays speech to a caller in a flow, replacing the current announcement.
pub(super) fn play_speech(cx: &mut Context, key: CallKey, speech: &Speech) {
    let parts = speech_parts(cx, key, Some(speech));
    play_flow_parts(cx, key, parts);
}

/// Plays announcement parts to a caller in a flow, and waits until they have finished.
pub(super) fn play_flow_parts(cx: &mut Context, key: CallKey, parts: Vec<String>) {
    if parts.is_empty() {
        // The announcement is empty, so the gateway would never report that it has finished
        // playing. Wait for DTMF with a zero timeout instead, which lets the IVR flow continue
        // at once.
        announcements::stop_prompt(cx, key);
        return await_digit(cx, key, 0);
    }
    announcements::play_parts(cx, key, parts);
    await_prompt_end(cx, key);
}

/// Returns the announcement parts that the flow is currently playing.
pub(crate) fn current_flow_prompt(cx: &Context<impl HasIvr>, key: CallKey) -> Option<Vec<String>> {
    cx.calls.playing_announcement(key)?;

    // During an entry, the flow only waits for the gateway to confirm a pause.
    if cx.has_dtmf_rules() && !cx.calls[key].execution.as_ref()?.typed.is_empty() {
        return None;
    }

    let flow = flow_of(cx, key);
    let step = cx.calls.step_kind(&flow, key);
    Some(match step {
        Some(ActionKind::Say(speech)) => speech_parts(cx, key, Some(speech)),
        Some(ActionKind::Ask(question)) => question_parts(cx, key, question),
        _ => Vec::new(),
    })
}

/// Returns true if a gateway that takes over the call replays a prompt of the flow and reports its
/// end. A gateway replays a queue announcement too, but reports nothing.
pub(super) fn replays_flow_prompt(cx: &Context, key: CallKey) -> bool {
    let announcement = &cx.calls[key].announcement;
    !announcement.parts.is_empty()
        && (announcement.tell || !Feature::InQueueFlowFailover.is_enabled(cx.cluster_version))
}

/// Converts prompts and variables to announcement parts.
pub(super) fn speech_parts(cx: &Context, key: CallKey, speech: Option<&Speech>) -> Vec<String> {
    let parts = speech.iter().flat_map(|speech| &speech.parts);
    parts.filter_map(|part| announcement_part(cx, key, part)).collect()
}

/// Waits for the current announcement to finish.
pub(crate) fn await_prompt_end(cx: &mut Context, key: CallKey) {
    await_stage(cx, key, IvrStepStage::PlayingPrompt, SPEECH_MS_MAX);
}

/// Waits up to `ms` for a DTMF digit.
pub(crate) fn await_digit(cx: &mut Context, key: CallKey, ms: u64) {
    await_stage(cx, key, IvrStepStage::AwaitingDigit, ms);
}

pub(crate) fn await_stage(cx: &mut Context, key: CallKey, stage: IvrStepStage, ms: u64) {
    if stage != IvrStepStage::AwaitingBot {
        // A bot session from an earlier step may still be active.
        cx.calls.disconnect_bot(key);
    }
    let until = cx.now + ms;
    let execution = cx.calls.execution_mut(key);
    (execution.stage, execution.until) = (stage, until);
    call_timers::set_call_timer(cx, key);
}

/// Converts one part of an IVR announcement to the string that the gateway plays: a prompt
/// name, or `=style:value` for a variable that is read aloud.
///
/// Returns `None` if the variable is unset or cannot be read aloud.
fn announcement_part(cx: &Context, key: CallKey, part: &SpeechPart) -> Option<String> {
    if !part.prompt.is_empty() {
        return Some(part.prompt.clone());
    }
    spoken_variable(cx, key, part).ok()
}
