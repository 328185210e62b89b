//! Handles the prompts that a gateway could not play, so that two tones never count as a notice.

use core_types::v1::RecordingAction;
use core_types::v1::flow_step::Kind as ActionKind;

use super::flow_steps::take_fallback;
use super::{IvrHooks, continue_flow, flow_of, prompt_finished, steps};
use crate::config_document::Action;
use crate::context::Context;
use crate::slab_table::CallKey;

/// Notes in the call's record that the caller has not heard all of the current announcement.
pub(crate) fn note_missing_audio(cx: &mut Context<impl IvrHooks>, key: CallKey) {
    // The other parts have the caller's data.
    let parts = &cx.calls[key].announcement.parts;
    let prompts: Vec<&str> =
        parts.iter().filter(|it| !it.starts_with(['=', '@', '#'])).map(String::as_str).collect();
    let is_notice = prompts.contains(&cx.centre.recording_announcement.as_str());
    let notice = match prompts.join(", ").as_str() {
        "" => "the caller did not hear a text, because text-to-speech failed".to_owned(),
        names => format!(
            "the caller did not hear all of the announcement with {names}, because audio was missing"
        ),
    };

    cx.calls.add_notices(key, [notice]);
    if is_notice {
        withhold_recording(cx, key);
    }
}

/// Stops the recording of a call whose customer has not been told about it.
pub(crate) fn withhold_recording(cx: &mut Context<impl IvrHooks>, key: CallKey) {
    let notice = "the call is not recorded, because the recording announcement could not be played";
    cx.calls.add_notices(key, [notice.to_owned()]);
    IvrHooks::execute_recording_action(cx, key, RecordingAction::Stop);
}

/// Continues a flow after an incomplete prompt. A `say` step has failed, and a recording that would begin directly
/// after it does not.
pub(crate) fn prompt_failed(cx: &mut Context<impl IvrHooks>, key: CallKey) {
    let flow = flow_of(cx, key);
    let index = usize::from(cx.calls.execution_mut(key).step);
    let steps = flow.as_deref().and_then(steps).unwrap_or_default();
    if !matches!(cx.calls.step_kind(&flow, key), Some(ActionKind::Say(_))) {
        return prompt_finished(cx, key);
    }

    let start = Some(Action::Recording(RecordingAction::Start.into()));
    let next = steps.get(index + 1).and_then(|step| step.kind.as_ref());
    if steps.get(index).is_some_and(|step| step.otherwise.is_some()) {
        take_fallback(cx, key);
        continue_flow(cx, key);
    } else if matches!(next, Some(ActionKind::Act(action)) if action.kind == start) {
        withhold_recording(cx, key);
        cx.calls.next_step(key);
        cx.calls.next_step(key);
        continue_flow(cx, key);
    } else {
        prompt_finished(cx, key);
    }
}
