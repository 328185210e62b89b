//! Decides which calls are recorded, and reports the start and the end of each recording.
//! `docs/guides/managers/recording.md` states the rules for users.
//!
//! The code that routes and transfers calls knows nothing about recordings. After each command,
//! [`update_recordings`] compares the state of each changed call with the open entries of
//! its recording's timeline. The leg orders are derived from those entries, so the timeline always
//! agrees with what gateways were told to capture.

mod leg_controls;
mod recording_controls;
mod recording_pauses;
mod recording_policies;
mod recording_timeline;
mod required_recordings;

pub(crate) use recording_controls::{
    can_start_recording, control_recording, end_pause_of_previous_agent, execute_recording_action,
    execute_recording_code, merge_recordings, recording_star_code,
};
pub(crate) use recording_pauses::{
    expire_recording_pause, has_recorded_calls, note_outage_for_recording,
    pause_recording_if_in_doubt, report_recording_code,
};

use std::collections::BTreeSet;

use core_types::v1::RecordingRecord;

use crate::call_store::{ActiveRecording, Call, CallState, DesiredLegState, RecordingRequest};
use crate::context::Context;
use crate::invariants::ensure;
use crate::monitoring::HasMonitoring;
use crate::slab_table::CallKey;
use crate::state_machine_output::RecordKind;
use crate::{Timestamp, call_legs, caller_details};
use leg_controls::{announce_recording, update_leg_controls};
use recording_policies::{RecordingDecision, is_left_with_external_party, recording_decision};
use recording_timeline::current_spans;
use required_recordings::apply_recording_requirement;
use router::Rng;

/// The number of bits that the tenant's sequence counter contributes to a recording ID.
const ID_SEQUENCE_BITS: u32 = 22;

/// Applies changed recording policies to the calls in progress.
pub(crate) fn mark_all_for_recording_update(cx: &mut Context) {
    let calls = cx.calls.iter().filter(|(_, call)| call.may_be_recorded());
    cx.recording_worklist.extend(calls.map(|(key, _)| key));
}

/// Starts, updates and ends the recordings of the calls that the current command has changed.
/// It runs before the orders are built, so a pause reaches the gateway in the same order as
/// the prompt that needs it.
pub(crate) fn update_recordings(cx: &mut Context<impl HasMonitoring>) {
    let mut keys = std::mem::take(&mut cx.recording_worklist);
    let may_be_recorded = |key: &CallKey| cx.calls.get(*key).is_some_and(Call::may_be_recorded);
    keys.extend(cx.calls.calls_with_changed_legs());
    keys.retain(may_be_recorded);
    keys.sort_unstable();
    keys.dedup();
    for key in keys.drain(..) {
        update_recording(cx, key);
    }
    cx.recording_worklist = keys;
}

/// Ends all recordings, although their calls continue.
pub(crate) fn end_all_recordings(cx: &mut Context) {
    for key in cx.calls.keys() {
        end_call_recording(cx, key, false);
    }
}

/// Ends the recording of a call that ends. Returns the CDR's `recording_missed_reason`.
pub(crate) fn close_recording(cx: &mut Context, key: CallKey) -> String {
    let Some(state) = cx.calls[key].recording.take() else { return String::new() };
    let missed_reason = state.missed_reason().to_owned();
    if let Some(active) = state.active {
        // A flow may have changed the language since the recording began.
        let language = caller_details::language_of(cx, &cx.calls[key]);
        let record = RecordingRecord { language, ..active.finish(cx.now) };
        cx.write_record(RecordKind::Recording(record));
    }
    missed_reason
}

/// Verifies the recording state of all calls.
pub(crate) fn check_recordings(cx: &Context) -> Result<(), String> {
    ensure!(cx.recording_worklist.is_empty(), "the scratch buffer is not empty");
    let mut ids = BTreeSet::new();
    for (_, call) in cx.calls.iter() {
        let id = call.id();
        ensure!(
            call.recording.is_none() || !call.is_ended(),
            "call {id}: has recording state although it has ended"
        );
        if let Some(active) = call.active_recording() {
            ensure!(ids.insert(active.id()), "call {id}: its recording ID is not unique");
            active.check(cx.now).map_err(|what| format!("call {id}: {what}"))?;
        }
    }
    Ok(())
}

/// Verifies that no change of a call has escaped [`update_recordings`].
#[cfg(test)]
pub(crate) fn check_recordings_are_current(cx: &Context<impl HasMonitoring>) -> Result<(), String> {
    for (key, call) in cx.calls.iter().filter(|(_, call)| !call.is_ended()) {
        let (id, decision) = (call.id(), recording_decision(cx, call));
        let controls = leg_controls::current_leg_controls(cx, call);
        ensure!(controls == call.leg_controls(), "call {id}: should have {controls:?}");
        let is_left = is_left_with_external_party(cx, call);
        let Some(active) = call.active_recording() else {
            let is_due = !is_left && start_trigger(call, decision).is_some();
            ensure!(!is_due, "call {id}: is not recorded");
            continue;
        };
        ensure!(!is_left, "call {id}: is recorded after its last agent has left");
        ensure!(!call.awaits_callback(), "call {id}: is recorded without a customer");
        let mut updated = active.clone();
        updated.update(current_spans(cx, key, decision), cx.now);
        ensure!(updated == *active, "call {id}: {active:?} should be {updated:?}");
    }
    Ok(())
}

fn update_recording(cx: &mut Context<impl HasMonitoring>, key: CallKey) {
    apply_recording_requirement(cx, key);
    update_timeline(cx, key);
    announce_recording(cx, key);
    update_leg_controls(cx, key);
}

fn update_timeline(cx: &mut Context<impl HasMonitoring>, key: CallKey) {
    let call = &cx.calls[key];
    // The customer can be away for days, so a callback gets a recording of its own.
    if call.awaits_callback() || is_left_with_external_party(cx, call) {
        return end_call_recording(cx, key, false);
    }
    let decision = recording_decision(cx, call);
    let is_new = call.active_recording().is_none();
    if is_new {
        let Some(trigger) = start_trigger(call, decision) else { return };
        begin_call_recording(cx, key, trigger);
    }
    let spans = current_spans(cx, key, decision);
    // Agents are listed during a stop too, but not while `never` or a refusal exempts them.
    let lists_agents = cx.has_recording_safeguards() && decision != RecordingDecision::Forbidden;
    let queue = cx.calls[key].queue().and_then(|queue| cx.router.queues().get(queue));
    let Some(active) = cx.calls[key].active_recording_mut() else { return };
    if let Some(queue) = queue {
        active.add_queue(queue.name());
    }
    let changed_legs = active.update(spans, cx.now);
    if lists_agents {
        active.add_connected_agents();
    }
    if is_new {
        let start = RecordKind::Recording(active.start_record());
        cx.write_record(start);
    }
    refresh_orders(cx, key, changed_legs);
}

fn begin_call_recording(cx: &mut Context, key: CallKey, trigger: &str) {
    debug_assert!(cx.calls[key].active_recording().is_none(), "a call has one recording at a time");

    let id = recording_id(cx.now, cx.router.next_sequence());
    let language = caller_details::language_of(cx, &cx.calls[key]);
    let call = &mut cx.calls[key];
    let mut active = ActiveRecording::new(RecordingRecord {
        recording: id,
        call: call.id(),
        call_started_at_ms: call.arrived_at,
        started_at_ms: cx.now,
        trigger: trigger.to_owned(),
        direction: call.recording_direction().word().to_owned(),
        caller: call.caller().to_string(),
        caller_normal: call.caller_e164.as_deref().unwrap_or_default().to_owned(),
        number: call.number.to_string(),
        language,
        ..RecordingRecord::default()
    });
    call.timeline.iter().flat_map(|it| it.queues()).for_each(|queue| active.add_queue(queue));
    call.recording.get_or_insert_default().active = Some(Box::new(active));
}

/// Ends the recording of a call that continues. With `discard`, its audio is to be deleted.
fn end_call_recording(cx: &mut Context, key: CallKey, discard: bool) {
    let Some(state) = cx.calls[key].recording.as_deref_mut() else { return };
    let Some(active) = state.active.take() else { return };
    state.is_announced = false;
    refresh_orders(cx, key, active.legs().collect());
    let language = caller_details::language_of(cx, &cx.calls[key]);
    let record = RecordingRecord { discard, language, ..active.finish(cx.now) };
    cx.write_record(RecordKind::Recording(record));
}

/// Sends new orders for the legs whose part in the recording has changed.
fn refresh_orders(cx: &mut Context, key: CallKey, legs: BTreeSet<u32>) {
    for number in legs {
        if let Some(leg) = cx.calls[key].leg(number).filter(|leg| !leg.is_released()) {
            let desired = leg.desired.clone();
            call_legs::set_leg_state(cx, key, number, desired);
        }
    }
}

impl Call {
    /// Returns the ID of the recording in progress.
    pub(crate) fn recording_id(&self) -> Option<u64> {
        self.active_recording().map(ActiveRecording::id)
    }

    /// Returns the value of `CallDetail.recording_state`.
    pub(crate) fn recording_state_name(&self) -> &'static str {
        let Some(state) = &self.recording else { return "" };
        match &state.active {
            _ if state.is_refused => "refused",
            _ if state.request == RecordingRequest::Stopped => "stopped",
            Some(active) if active.is_stopped() => "stopped",
            Some(active) if active.is_paused() => "paused",
            Some(_) => "recording",
            None if state.pause.is_some() => "paused",
            None => "",
        }
    }

    fn active_recording_mut(&mut self) -> Option<&mut ActiveRecording> {
        self.recording.as_mut()?.active.as_deref_mut()
    }

    /// Returns false for the calls that need no update, which include almost all waiting calls.
    fn may_be_recorded(&self) -> bool {
        self.recording.is_some() || self.conversation().is_some()
    }
}

/// Returns the `trigger` of the recording that a call should begin now, if any. A policy waits for
/// a conversation, so that a flow can ask for consent first.
fn start_trigger(call: &Call, decision: RecordingDecision) -> Option<&'static str> {
    let request = call.recording.as_ref().map(|state| state.request).unwrap_or_default();
    let trigger = match (request, decision) {
        (RecordingRequest::Stopped, _) | (_, RecordingDecision::Forbidden) => None,
        (RecordingRequest::StartedByFlow, _) => Some("flow"),
        (RecordingRequest::StartedByUser, _) => Some("on-demand"),
        (RecordingRequest::None, RecordingDecision::Record { trigger }) => {
            matches!(call.state, CallState::Talking(_)).then_some(trigger)
        }
        (RecordingRequest::None, RecordingDecision::NoPolicy | RecordingDecision::OnDemand) => None,
    }?;
    let is_answered = matches!(call.caller_leg()?.desired, DesiredLegState::Hear(_));
    (is_answered && !call.awaits_callback()).then_some(trigger)
}

/// Derives a recording ID from the time and the tenant's sequence counter, because a SIP peer can
/// cause a call ID to repeat. The time keeps IDs unique when a restored backup resets the counter.
/// The generator's first output is a bijection of its seed, so scrambling creates no duplicates.
fn recording_id(now: Timestamp, sequence: u64) -> u64 {
    let seed = (now << ID_SEQUENCE_BITS) | (sequence & ((1 << ID_SEQUENCE_BITS) - 1));
    Rng(seed).next_u64().max(1)
}
