//! The timeline of a recording: who is on which channel, who monitors the call, and when the call
//! is on hold or the recording is paused.

use std::collections::BTreeSet;

use core_types::v1::{RecordingChannel, RecordingRecord, RecordingSpan, RecordingSpanKind};

use super::recording_policies::RecordingDecision;
use crate::call_store::{ActiveRecording, Call, ConnectedParty, OpenSpan, RecordingRequest};
use crate::context::Context;
use crate::invariants::ensure;
use crate::monitoring::{self, HasMonitoring};
use crate::slab_table::CallKey;
use crate::{Timestamp, ivr};

/// The number of finished entries from which a timeline keeps only pauses, which explain silence.
const ALL_KINDS_UP_TO: usize = 128;
/// The maximum number of entries in the timeline of a recording.
const SPANS_MAX: usize = 256;
/// The maximum number of queues, and of agents, that a recording lists.
const NAMES_MAX: usize = 64;
/// The `detail` of a pause that is due to a stop or to the policy `never`.
const STOPPED: &str = "stopped";
/// The `detail` of a pause that a user has asked for.
const MANUAL: &str = "manual";
/// The `detail` of a pause that a lost gateway may have received.
const FAILOVER: &str = "failover";

/// Returns the timeline entries that describe the call as it is now, without their times. Only
/// the legs of the `PARTY` entries are recorded.
pub(super) fn current_spans(
    cx: &Context<impl HasMonitoring>,
    key: CallKey,
    decision: RecordingDecision,
) -> Vec<OpenSpan> {
    let call = &cx.calls[key];
    let Some(state) = &call.recording else { return Vec::new() };
    let mut spans = party_spans(cx, call);
    spans.extend(monitor_spans(cx, call));
    if call.conversation().is_some_and(|it| it.held_since.is_some()) {
        spans.push(OpenSpan::new(RecordingSpanKind::Hold, "", ""));
    }
    if state.request == RecordingRequest::Stopped || decision == RecordingDecision::Forbidden {
        let by = state.stopped_by.as_deref().unwrap_or_default();
        spans.push(OpenSpan::new(RecordingSpanKind::Pause, by, STOPPED));
    }
    if ivr::is_recording_paused(cx, key) {
        spans.push(match &state.pause {
            Some(pause) if pause.is_precaution => {
                OpenSpan::new(RecordingSpanKind::Pause, "", FAILOVER)
            }
            Some(pause) => OpenSpan::new(RecordingSpanKind::Pause, &pause.by, MANUAL),
            None => OpenSpan::new(RecordingSpanKind::Pause, "", "secret"),
        });
    }
    spans
}

/// Returns an entry for each connected supervisor. Only one who barges in is also recorded.
fn monitor_spans(cx: &Context<impl HasMonitoring>, call: &Call) -> Vec<OpenSpan> {
    let mut spans = Vec::new();
    for monitor in monitoring::connected_monitors(cx, call) {
        let (name, mode) = (monitor.supervisor, monitor.mode);
        spans.push(OpenSpan::new(RecordingSpanKind::Monitor, name, mode.word()));
        if monitor.is_barging() {
            let mut open = OpenSpan::new(RecordingSpanKind::Party, name, "");
            (open.leg, open.span.leg) = (monitor.leg.number(), call.gateway_leg_id(monitor.leg).1);
            open.span.set_channel(RecordingChannel::Agent);
            spans.push(open);
        }
    }
    spans
}

fn party_spans(cx: &Context, call: &Call) -> Vec<OpenSpan> {
    let left_leg = left_channel_leg(call);
    let caller = call.calling_agent.map(ConnectedParty::Agent);
    let answered = call.answered_parties().map(|(party, leg)| (Some(party), leg));
    let parties = std::iter::once((caller.as_ref(), call.caller_leg)).chain(answered);
    let span = |(party, number): (Option<&ConnectedParty>, u32)| {
        let leg = call.leg(number).filter(|leg| !leg.is_released())?;
        let name: &str = match party {
            Some(ConnectedParty::Agent(agent)) => cx.router[*agent].name(),
            Some(ConnectedParty::External(address)) if number != left_leg => address,
            Some(ConnectedParty::External(_)) | None => "",
        };
        let mut open = OpenSpan::new(RecordingSpanKind::Party, name, "");
        (open.leg, open.span.leg) = (number, call.gateway_leg_id(leg).1);
        open.is_agent = matches!(party, Some(ConnectedParty::Agent(_)));
        open.span.set_channel(match number == left_leg {
            true => RecordingChannel::Customer,
            false => RecordingChannel::Agent,
        });
        Some(open)
    };
    parties.filter_map(span).collect()
}

/// Returns the customer's leg. In a call between two agents, it is the leg of the agent who called.
fn left_channel_leg(call: &Call) -> u32 {
    let (Some(conversation), Some(_)) = (call.conversation(), call.calling_agent) else {
        return call.caller_leg;
    };
    // The calling agent swaps roles with the other party in order to hold or transfer the call,
    // which must not swap the channels.
    let order = call.active_recording().and_then(|active| active.order(conversation.leg));
    let was_left = order.is_some_and(|order| order.channel() == RecordingChannel::Customer);
    match conversation.party {
        ConnectedParty::Agent(_) if !was_left => call.caller_leg,
        ConnectedParty::Agent(_) | ConnectedParty::External(_) => conversation.leg,
    }
}

impl ActiveRecording {
    pub(super) fn new(record: RecordingRecord) -> Self {
        Self { record, open: Vec::new() }
    }

    /// Returns the numbers of the recorded legs.
    pub(super) fn legs(&self) -> impl Iterator<Item = u32> {
        self.spans(RecordingSpanKind::Party).map(|open| open.leg)
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.spans(RecordingSpanKind::Pause).any(|open| open.span.detail == STOPPED)
    }

    pub(super) fn add_queue(&mut self, queue: &str) {
        add_name(&mut self.record.queues, queue);
    }

    /// Ends the entries that are not in `current`, and begins those that are new. Returns the legs
    /// whose order has changed.
    pub(super) fn update(&mut self, mut current: Vec<OpenSpan>, now: Timestamp) -> BTreeSet<u32> {
        let legs: BTreeSet<u32> = self.legs().chain(current.iter().map(|open| open.leg)).collect();
        let orders: Vec<_> = legs.into_iter().map(|leg| (leg, self.order(leg))).collect();
        for open in std::mem::take(&mut self.open) {
            match current.iter().position(|other| other.is_same(&open)) {
                Some(at) => {
                    current.remove(at);
                    self.open.push(open);
                }
                None => self.add_finished(open.span, now),
            }
        }
        current.iter_mut().for_each(|open| open.span.from_ms = now);
        self.open.append(&mut current);
        if !self.is_stopped() {
            self.add_connected_agents();
        }
        let changed = orders.into_iter().filter(|(leg, before)| self.order(*leg) != *before);
        changed.map(|(leg, _)| leg).collect()
    }

    pub(super) fn add_connected_agents(&mut self) {
        for open in self.open.iter().filter(|open| open.is_agent) {
            add_name(&mut self.record.agents, &open.span.party);
        }
    }

    /// Moves the start of the pause in progress back to `at`, but not into an earlier pause.
    pub(super) fn backdate_pause(&mut self, at: Timestamp) {
        let earlier = self.record.timeline.iter().filter(|span| is_resumable_pause(span));
        let earliest = earlier.map(|span| span.until_ms).fold(self.record.started_at_ms, u64::max);
        if let Some(open) = self.open.iter_mut().find(|open| is_resumable_pause(&open.span)) {
            open.span.from_ms = open.span.from_ms.min(at.max(earliest));
        }
    }

    /// Moves the end of the pause that has ended `now` back to `at`.
    pub(super) fn backdate_resume(&mut self, at: Timestamp, now: Timestamp) {
        let latest = self.record.timeline.iter_mut().rfind(|span| is_resumable_pause(span));
        if let Some(span) = latest.filter(|span| span.until_ms == now) {
            span.until_ms = at.max(span.from_ms + 1).min(now);
        }
    }

    pub(super) fn start_record(&self) -> RecordingRecord {
        debug_assert!(self.record.timeline.is_empty(), "a new recording has no finished entries");
        self.record.clone()
    }

    /// Returns the record of the end.
    pub(super) fn finish(mut self, now: Timestamp) -> RecordingRecord {
        self.update(Vec::new(), now);
        self.record.timeline.sort_by_key(|span| span.from_ms);
        RecordingRecord { ended_at_ms: now, ..self.record }
    }

    pub(super) fn check(&self, now: Timestamp) -> Result<(), String> {
        let RecordingRecord { started_at_ms, timeline, .. } = &self.record;
        ensure!(timeline.len() <= SPANS_MAX, "the recording's timeline is too long");
        let mut spans = timeline.iter().chain(self.open.iter().map(|open| &open.span));
        ensure!(
            spans
                .all(|span| (*started_at_ms..=now).contains(&span.from_ms) && span.until_ms <= now),
            "a timeline entry is outside the recording"
        );
        let parties = self.spans(RecordingSpanKind::Party);
        ensure!(
            parties.filter(|open| open.span.channel() == RecordingChannel::Customer).count() <= 1,
            "several legs are on the customer's channel"
        );
        Ok(())
    }

    fn add_finished(&mut self, span: RecordingSpan, now: Timestamp) {
        if span.from_ms == now {
            return;
        }
        let is_pause = span.kind() == RecordingSpanKind::Pause;
        if self.record.timeline.len() < if is_pause { SPANS_MAX } else { ALL_KINDS_UP_TO } {
            self.record.timeline.push(RecordingSpan { until_ms: now, ..span });
        } else {
            self.record.spans_omitted = self.record.spans_omitted.saturating_add(1);
        }
    }
}

impl OpenSpan {
    fn new(kind: RecordingSpanKind, party: &str, detail: &str) -> Self {
        let (party, detail) = (party.to_owned(), detail.to_owned());
        let span = RecordingSpan { kind: kind.into(), party, detail, ..RecordingSpan::default() };
        Self { span, leg: 0, is_agent: false }
    }

    /// Returns true if the entries differ only in their times.
    fn is_same(&self, other: &Self) -> bool {
        let (one, two) = (&self.span, &other.span);
        (self.leg, one.kind, one.channel, &one.party, &one.detail)
            == (other.leg, two.kind, two.channel, &two.party, &two.detail)
    }
}

fn is_resumable_pause(span: &RecordingSpan) -> bool {
    span.kind() == RecordingSpanKind::Pause && [MANUAL, FAILOVER].contains(&span.detail.as_str())
}

fn add_name(names: &mut Vec<String>, name: &str) {
    if names.len() < NAMES_MAX && !names.iter().any(|known| known == name) {
        names.push(name.to_owned());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_timeline_drops_holds_before_pauses_and_counts_them() {
        let mut active = ActiveRecording::new(RecordingRecord::default());
        let mut now = 0;
        for kind in [RecordingSpanKind::Hold, RecordingSpanKind::Pause] {
            for _ in 0..300 {
                active.update(vec![OpenSpan::new(kind, "", "")], now);
                active.update(Vec::new(), now + 1);
                now += 2;
            }
        }
        let record = active.finish(now);
        let pauses = record.timeline.iter().filter(|span| span.kind() == RecordingSpanKind::Pause);
        assert_eq!((record.timeline.len(), pauses.count()), (SPANS_MAX, 128));
        assert_eq!(record.spans_omitted, 600 - 256);
    }
}
