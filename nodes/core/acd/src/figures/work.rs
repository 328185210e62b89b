//! Counts each piece of an agent's work, with its wrap-up, in the interval in which the agent left the
//! conversation.

use core_types::v1::{CallPart, Channel, Work, WorkCounts, WorkKind};
use router::{AgentState, StateChange};

use super::counts_contact;
use super::visits::{VisitEnd, end_visit};
use crate::context::Context;
use crate::conversation_store::Contact;
use crate::figure_store::Subject;
use crate::slab_table::{AgentKey, CallKey};

/// Counts a conversation that has just ended. `agent` is its connected party, unless that is external.
pub(crate) fn count_call_part(
    cx: &mut Context,
    key: CallKey,
    agent: Option<AgentKey>,
    part: &CallPart,
) {
    let call = &mut cx.calls[key];
    let consult_ms = call.timeline.as_mut().map_or(0, |it| std::mem::take(&mut it.briefing_ms));
    // A call that is lost with its gateway has been silent since then.
    let ended_at = part.until_ms.saturating_sub(cx.hang_up_delay_ms);
    let until_ms = call.orphaned_since.map_or(ended_at, |since| since.min(ended_at));
    let connected_ms = until_ms.saturating_sub(part.from_ms);
    let hold_ms = part.hold_ms.min(connected_ms);
    let times = Work { talk_ms: connected_ms - hold_ms, hold_ms, ..Work::default() };

    let kind = match call.is_internal() {
        false => WorkKind::Customer,
        true if call.calling_agent.is_none() && call.is_outbound() => WorkKind::Outbound,
        true => WorkKind::Internal,
    };
    let calling_agent = call.calling_agent.filter(|it| cx.router.agents().get(*it).is_some());
    if let Some(agent) = agent {
        let work = Work { queue: part.queue.clone(), consult_ms, ..times.clone() };
        count_call_work(cx, key, (agent, kind), work);
    }
    if let Some(caller) = calling_agent {
        let kind = if agent.is_some() { WorkKind::Internal } else { WorkKind::Outbound };
        count_call_work(cx, key, (caller, kind), times);
    }
}

/// Notes since when the party who now takes over the call has been consulted.
pub(crate) fn note_briefing(cx: &mut Context, key: CallKey, since: crate::Timestamp) {
    if counts_contact(cx, cx.calls[key].arrived_at)
        && let Some(timeline) = &mut cx.calls[key].timeline
    {
        timeline.briefing_ms = cx.now - since;
    }
}

/// Counts a consulted agent who leaves without having taken over. It is a queue's work if they have
/// answered for that queue.
pub(crate) fn count_consultation(cx: &mut Context, key: CallKey, agent: AgentKey, consult_ms: u64) {
    let visit = cx.calls[key].timeline.as_ref().and_then(|it| it.current_visit(cx.now));
    let visit = visit.filter(|visit| visit.agent.as_ref() == Some(cx.router[agent].name()));
    let queue = visit.map(|visit| visit.queue.to_string()).unwrap_or_default();
    if !queue.is_empty() {
        end_visit(cx, key, VisitEnd::Other);
    }
    let work = Work { queue, consult_ms, ..Work::default() };
    count_call_work(cx, key, (agent, WorkKind::Consultation), work);
}

/// Adds the wrap-up that a state change ends to the work before it, and returns it as a piece of that
/// work.
pub(crate) fn count_wrap_up(cx: &mut Context, change: &StateChange) -> Option<Box<Work>> {
    let agent = &mut cx.router[change.agent];
    let has_ended =
        change.from == AgentState::WrapUp && (change.to != change.from || change.presence_changed);
    let mut wrap_up = has_ended.then(|| agent.last_work.clone()).flatten();
    if matches!(change.to, AgentState::LoggedOut | AgentState::NotReady | AgentState::Ready) {
        agent.last_work = None;
    }

    let work = wrap_up.as_mut()?;
    work.wrap_up_ms = change.spent_ms;
    count(cx, Channel::Voice, work, WorkCounts::count_time);
    wrap_up
}

/// Counts the work on a contact in chat, SMS or e-mail that has ended, and returns it. All periods of
/// one agent for one queue are one piece.
pub(crate) fn count_conversation_work(
    cx: &mut Context,
    channel: Channel,
    contact: &Contact,
) -> Vec<Work> {
    let mut pieces: Vec<Work> = Vec::new();
    if !counts_contact(cx, contact.started_at) {
        return pieces;
    }

    let talks = contact.parts.iter().map(|part| (part, false));
    for (part, is_wrap_up) in talks.chain(contact.wrap_ups.iter().map(|part| (part, true))) {
        let known = pieces.iter().position(|it| it.agent == part.agent && it.queue == part.queue);
        let index = known.unwrap_or_else(|| {
            let CallPart { agent, team, queue, until_ms, .. } = part.clone();
            let kind = if contact.is_outbound { WorkKind::Outbound } else { WorkKind::Customer };
            let kind = kind.into();
            pieces.push(Work { kind, agent, team, queue, until_ms, ..Work::default() });
            pieces.len() - 1
        });
        let piece = &mut pieces[index];
        if is_wrap_up {
            piece.wrap_up_ms += part.until_ms - part.from_ms;
        } else {
            piece.talk_ms += part.until_ms - part.from_ms;
            piece.until_ms = part.until_ms;
        }
    }

    pieces.iter().for_each(|work| count(cx, channel, work, WorkCounts::count));
    pieces
}

/// Completes, counts and records a piece of work, of which `times` has the queue and the times.
fn count_call_work(
    cx: &mut Context,
    key: CallKey,
    (agent, kind): (AgentKey, WorkKind),
    times: Work,
) {
    let call = &cx.calls[key];
    if call.timeline.is_none() || !counts_contact(cx, call.arrived_at) {
        return;
    }
    let until_ms = cx.now.saturating_sub(cx.hang_up_delay_ms).max(call.arrived_at);
    let row = &mut cx.router[agent];
    let work = Work {
        kind: kind.into(),
        agent: row.name().to_string(),
        team: if row.is_retired() { String::new() } else { row.policy.team.to_string() },
        until_ms,
        ..times
    };

    // A colleague's call or question can interrupt the wrap-up of other work.
    let is_interruption =
        kind == WorkKind::Internal || kind == WorkKind::Consultation && row.last_work.is_some();
    if !is_interruption {
        let without_times = Work { talk_ms: 0, hold_ms: 0, consult_ms: 0, ..work.clone() };
        row.last_work = Some(Box::new(without_times));
    }

    count(cx, Channel::Voice, &work, WorkCounts::count);
    if let Some(timeline) = &mut cx.calls[key].timeline {
        timeline.add_work(work);
    }
}

fn count(cx: &mut Context, channel: Channel, work: &Work, add: fn(&mut WorkCounts, &Work)) {
    let subjects = [(Subject::Agent, &work.agent, &*work.team), (Subject::Queue, &work.queue, "")];
    for (subject, name, team) in subjects.into_iter().filter(|(_, name, _)| !name.is_empty()) {
        let figures =
            cx.figures.entry(subject, &name.as_str().into(), channel, team, work.until_ms);
        add(&mut figures.work, work);
    }
}
