//! Begins and ends the segments of a call's timeline, and writes the call's events.
//!
//! A call that began before [`Feature::CallTimelines`] has no timeline, and these functions ignore
//! it. Its CDR therefore lists no segments instead of only the later ones.

use cluster_version::Feature;
use core_types::v1::{CallDirection, CallEventKind, CallEventRecord, SegmentKind};

use crate::Name;
use crate::call_store::{
    CallState, CallStore, CallTimeline, ConnectedParty, Segment, SegmentResult, TransferKind,
};
use crate::config_document::Target;
use crate::context::Context;
use crate::figures::{self, VisitEnd};
use crate::slab_table::{AgentKey, CallKey, QueueKey};
use crate::state_machine_output::{CallOutcome, RecordKind};

/// The target of a transfer to voicemail, and of an IVR segment for voicemail.
pub(crate) const VOICEMAIL: &str = "voicemail";

/// Gives a campaign call its timeline and writes its `offered` event.
pub(crate) fn begin_outbound_timeline(cx: &mut Context, key: CallKey, agent: Option<AgentKey>) {
    let timeline = CallTimeline::new(CallDirection::Outbound, String::new());
    cx.calls[key].timeline = Some(Box::new(timeline));
    write_call_event(cx, key, CallEventKind::Offered, agent);
}

/// Adds the queue that a new call has joined to its `offered` event. The event is written
/// before routing, so that it precedes all other records of the call.
pub(crate) fn add_queue_to_event(cx: &mut Context, key: CallKey, index: Option<usize>) {
    if let Some(index) = index
        && let Some(queue) = latest_queue_name(cx, key).map(Name::to_string)
        && let Some(RecordKind::CallEvent(event)) = &mut cx.out.records[index].kind
    {
        event.queue = queue;
    }
}

/// Ends the segments that are still in progress when the call ends.
pub(crate) fn end_timeline(cx: &mut Context, key: CallKey, outcome: CallOutcome) {
    end_segments(cx, key, SegmentKind::Ring, SegmentResult::Cancelled);
    if let Some(timeline) = &mut cx.calls[key].timeline {
        timeline.end(cx.now, outcome.into(), |_| true);
    }
    figures::end_visit(cx, key, VisitEnd::Other);

    // A wait that the call has taken over from a callback, or has spent on hold, is not its own.
    if figures::counts_contact(cx, cx.calls[key].arrived_at) {
        let call = &mut cx.calls[key];
        let queued_ms = call.timeline.as_ref().map_or(call.waited_ms, |it| it.queued_ms());
        // Nor is the time before a scheduled callback was due, which only the timeline contains.
        call.waited_ms = if call.called_back { queued_ms.min(call.waited_ms) } else { queued_ms };
    }
}

/// Ends the call's segments of one kind that are in progress.
pub(crate) fn end_segments(
    cx: &mut Context,
    key: CallKey,
    kind: SegmentKind,
    result: SegmentResult,
) {
    if let Some(timeline) = &mut cx.calls[key].timeline {
        timeline.end(cx.now, result, |segment| segment.kind == kind);
    }
}

/// Returns the call's segment of this kind that is in progress.
pub(crate) fn current_segment(
    calls: &mut CallStore,
    key: CallKey,
    kind: SegmentKind,
) -> Option<&mut Segment> {
    calls[key].timeline.as_mut()?.current_mut(kind)
}

/// Begins a segment for the IVR flow that the call has entered or returned to.
pub(crate) fn begin_ivr_segment(cx: &mut Context, key: CallKey) {
    let call = &cx.calls[key];
    if call.timeline.is_none() {
        return;
    }
    let flow = call.execution.as_ref().map(|it| it.flow.clone()).filter(|it| !it.is_empty());
    let flow = flow.unwrap_or_else(|| VOICEMAIL.into());
    end_segments(cx, key, SegmentKind::Ivr, SegmentResult::Completed);
    begin_segment(cx, key, SegmentKind::Ivr, None, Some(flow));
}

/// Begins an IVR segment for voicemail. Before [`Feature::QueueVisits`], voicemail that is a step of
/// a flow belongs to the flow's segment.
pub(crate) fn begin_voicemail_segment(cx: &mut Context, key: CallKey) {
    figures::end_visit(cx, key, VisitEnd::Voicemail);
    if Feature::QueueVisits.is_enabled(cx.cluster_version) {
        end_segments(cx, key, SegmentKind::Ivr, SegmentResult::Completed);
    }
    if cx.calls[key].timeline.is_some()
        && current_segment(&mut cx.calls, key, SegmentKind::Ivr).is_none()
    {
        begin_segment(cx, key, SegmentKind::Ivr, None, Some(VOICEMAIL.into()));
    }
}

/// Begins a stay in a queue. `requeued` is true if the statistics do not count the call as
/// offered to the queue again.
pub(crate) fn begin_queue_segment(cx: &mut Context, key: CallKey, queue: QueueKey, requeued: bool) {
    let Some(timeline) = &mut cx.calls[key].timeline else { return };
    timeline.end(cx.now, SegmentResult::Completed, |it| it.kind == SegmentKind::Ivr);
    timeline.end(cx.now, SegmentResult::Overflowed, |it| it.kind == SegmentKind::Queue);
    if !requeued {
        figures::end_visit(cx, key, VisitEnd::NextQueue);
    }

    let mut segment = Segment::new(SegmentKind::Queue, cx.now);
    (segment.queue, segment.requeued) = (Some(cx.router[queue].name().clone()), requeued);
    if let Some(timeline) = &mut cx.calls[key].timeline {
        timeline.begin(segment);
    }
    match requeued {
        true => figures::continue_visit(cx, key),
        false => figures::begin_visit(cx, key, queue),
    }
}

/// Begins a ring segment for an agent, however many phones the agent has, and writes the
/// `ringing` event.
pub(crate) fn begin_agent_ring(cx: &mut Context, key: CallKey, agent: AgentKey) {
    begin_ring(cx, key, &ConnectedParty::Agent(agent));
    write_call_event(cx, key, CallEventKind::Ringing, Some(agent));
}

/// Begins a ring segment, unless the party is ringing already.
pub(crate) fn begin_ring(cx: &mut Context, key: CallKey, party: &ConnectedParty) {
    let Some(timeline) = &cx.calls[key].timeline else { return };
    let (agent, target) = party_columns(cx, party);
    if !timeline.in_progress().any(|segment| is_ring_of(segment, &agent, &target)) {
        begin_segment(cx, key, SegmentKind::Ring, agent, target);
        let call = &cx.calls[key];
        if let Some(agent) = party.agent().filter(|_| !call.is_internal())
            && figures::counts_contact(cx, call.arrived_at)
        {
            let row = &mut cx.router[agent];
            row.counts.offered += 1;
            if let Some(ring) = current_segment(&mut cx.calls, key, SegmentKind::Ring) {
                ring.offer_team = Some(row.policy.team.clone());
            }
        }
    }
}

/// Ends the ring segment of one party.
pub(crate) fn end_ring(
    cx: &mut Context,
    key: CallKey,
    party: &ConnectedParty,
    result: SegmentResult,
) {
    let (agent, target) = party_columns(cx, party);
    if let Some(timeline) = &mut cx.calls[key].timeline {
        timeline.end(cx.now, result, |segment| is_ring_of(segment, &agent, &target));
    }
}

/// Begins a conversation between the caller and `party`.
pub(crate) fn begin_talk_segment(cx: &mut Context, key: CallKey, party: &ConnectedParty) {
    figures::end_visit(cx, key, VisitEnd::Talk);
    let (agent, target) = match party {
        ConnectedParty::Agent(agent) => (Some(*agent), None),
        ConnectedParty::External(name) => (cx.calls[key].calling_agent, Some(name.clone())),
    };
    let name = agent.map(|agent| cx.router[agent].name().clone());
    begin_segment(cx, key, SegmentKind::Talk, name, target);
}

/// Writes the `answered` event of a conversation with `party`, if an agent takes part in it.
pub(crate) fn write_answered_event(cx: &mut Context, key: CallKey, party: &ConnectedParty) {
    if let Some(agent) = party.agent().or(cx.calls[key].calling_agent) {
        write_call_event(cx, key, CallEventKind::Answered, Some(agent));
    }
}

/// Writes the `answered` event of a consulted agent. Before [`Feature::CallData`], it is written only
/// if the transfer is completed.
pub(crate) fn write_consulted_event(cx: &mut Context, key: CallKey, agent: AgentKey) {
    if Feature::CallData.is_enabled(cx.cluster_version) {
        write_call_event(cx, key, CallEventKind::Answered, Some(agent));
    }
}

/// Begins a hold, consultation or conference by the agent who controls the conversation.
/// `other` is the third party, if there is one.
pub(crate) fn begin_segment_in_talk(
    cx: &mut Context,
    key: CallKey,
    kind: SegmentKind,
    other: Option<&ConnectedParty>,
) {
    let CallState::Talking(conversation) = &cx.calls[key].state else { return };
    let (agent, _) = party_columns(cx, &conversation.party);
    let target = other.map(|party| cx.party_name(party));
    let is_same = |it: &Segment| it.kind == kind && it.target == target;
    if !cx.calls[key].timeline.iter().flat_map(|it| it.in_progress()).any(is_same) {
        begin_segment(cx, key, kind, agent, target);
    }
}

/// Ends the consultation or conference segment of one of several consulted parties.
pub(crate) fn end_segment_with(
    cx: &mut Context,
    key: CallKey,
    (kind, party): (SegmentKind, &ConnectedParty),
    result: SegmentResult,
) {
    let target = Some(cx.party_name(party));
    if let Some(timeline) = &mut cx.calls[key].timeline {
        timeline.end(cx.now, result, |segment| segment.kind == kind && segment.target == target);
    }
}

/// Begins the consultation of a warm transfer. Its target is the queue until a member answers.
pub(crate) fn begin_queue_consult_segment(cx: &mut Context, key: CallKey, queue: QueueKey) {
    begin_segment_in_talk(cx, key, SegmentKind::Consult, None);
    if let Some(segment) = current_segment(&mut cx.calls, key, SegmentKind::Consult) {
        segment.target = Some(cx.router[queue].name().clone());
    }
}

/// Ends a consultation together with its conference.
pub(crate) fn end_consult_segment(cx: &mut Context, key: CallKey, result: SegmentResult) {
    end_segments(cx, key, SegmentKind::Conference, SegmentResult::Completed);
    end_segments(cx, key, SegmentKind::Consult, result);
}

/// Ends the call's stay in its flow or queue, and begins the transfer that the call's state
/// describes. A call that an agent dials is routed like a transfer, but gets no such segment.
pub(crate) fn begin_transfer_segment(cx: &mut Context, key: CallKey) {
    let call = &cx.calls[key];
    let (CallState::Transferring(transfer), Some(_)) = (&call.state, &call.timeline) else {
        return;
    };
    let left_queue = match transfer.kind {
        TransferKind::Dialled => return,
        TransferKind::Forward | TransferKind::EmergencyCallback => SegmentResult::Forwarded,
        TransferKind::Blind | TransferKind::Overflow => SegmentResult::Overflowed,
    };
    let agent = transfer.return_to.filter(|_| transfer.kind == TransferKind::Blind);
    let agent = agent.and_then(|agent| cx.router.agents().get(agent)).map(|it| it.name().clone());
    let target = match (transfer.ringing.first(), transfer.remaining_targets.first()) {
        (Some((party, _)), _) => Some(cx.party_name(party)),
        (None, next) => next.map(|(target, _)| target_name(target).into()),
    };
    end_segments(cx, key, SegmentKind::Ivr, SegmentResult::Completed);
    end_segments(cx, key, SegmentKind::Queue, left_queue);
    begin_segment(cx, key, SegmentKind::Transfer, agent, target);
}

/// Ends a transfer. If `target` is not empty, it is the destination that took the call.
pub(crate) fn end_transfer_segment(cx: &mut Context, key: CallKey, target: &str, result: &str) {
    if let Some(segment) = current_segment(&mut cx.calls, key, SegmentKind::Transfer) {
        if !target.is_empty() {
            segment.target = Some(target.into());
        }
        end_segments(cx, key, SegmentKind::Transfer, SegmentResult::of_transfer(result));
    }
}

/// Adds the segment of an attended transfer. It takes no time, because `target` has answered
/// already.
pub(crate) fn add_attended_transfer(cx: &mut Context, key: CallKey, agent: &Name, target: &Name) {
    begin_segment(cx, key, SegmentKind::Transfer, Some(agent.clone()), Some(target.clone()));
    end_segments(cx, key, SegmentKind::Transfer, SegmentResult::Completed);
}

fn begin_segment(
    cx: &mut Context,
    key: CallKey,
    kind: SegmentKind,
    agent: Option<Name>,
    target: Option<Name>,
) {
    let queue = latest_queue_name(cx, key).cloned();
    if let Some(timeline) = &mut cx.calls[key].timeline {
        let mut segment = Segment::new(kind, cx.now);
        (segment.queue, segment.agent, segment.target) = (queue, agent, target);
        timeline.begin(segment);
    }
}

pub(crate) fn write_call_event(
    cx: &mut Context,
    key: CallKey,
    kind: CallEventKind,
    agent: Option<AgentKey>,
) {
    let call = &cx.calls[key];
    let Some(timeline) = &call.timeline else { return };
    let text = |name: Option<&Name>| name.map(|name| String::from(&**name)).unwrap_or_default();
    let event = CallEventRecord {
        call: call.id(),
        kind: kind.into(),
        caller: text(Some(call.caller())),
        caller_normal: text(call.caller_e164.as_ref()),
        number: text(Some(&call.number)),
        queue: text(latest_queue_name(cx, key)),
        agent: text(agent.map(|agent| cx.router[agent].name())),
        direction: timeline.direction().into(),
        sip_call_id: timeline.sip_call_id().to_owned(),
        variables: match call.attributes {
            Some(_) if Feature::CallData.is_enabled(cx.cluster_version) => call.public_variables(),
            _ => Vec::new(),
        },
    };
    cx.write_record(RecordKind::CallEvent(event));
}

/// Returns the name of the call's current or most recent queue.
fn latest_queue_name(cx: &Context, key: CallKey) -> Option<&Name> {
    Some(cx.router.queues().get(cx.calls.get(key)?.queue()?)?.name())
}

/// Returns a party as the `agent` and `target` of a segment.
fn party_columns(cx: &Context, party: &ConnectedParty) -> (Option<Name>, Option<Name>) {
    match party {
        ConnectedParty::Agent(agent) => (Some(cx.router[*agent].name().clone()), None),
        ConnectedParty::External(name) => (None, Some(name.clone())),
    }
}

fn is_ring_of(segment: &Segment, agent: &Option<Name>, target: &Option<Name>) -> bool {
    segment.kind == SegmentKind::Ring && segment.agent == *agent && segment.target == *target
}

fn target_name(target: &Target) -> &str {
    match target {
        Target::Agent(name)
        | Target::Queue(name)
        | Target::Number(name)
        | Target::Sip(name)
        | Target::Flow(name) => name,
        Target::Message(_) => VOICEMAIL,
    }
}
