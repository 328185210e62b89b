//! Turns each period of a conversation into segments and statistics, and writes the contact's record.

use core_types::v1::{
    CallDirection, CallPart, CallRecord, CallSegment, ConversationContactRecord, SegmentKind,
    Visit, VisitCounts, VisitOutcome,
};

use super::flows::ENDED_BY_FLOW;
use crate::call_statistics::Counts;
use crate::context::Context;
use crate::conversation_store::{Contact, OpenConversation, RoutingState};
use crate::slab_table::{AgentKey, ConversationKey, QueueKey};
use crate::state_machine_output::{CallOutcome, RecordKind};
use crate::tenant_limits::{CONVERSATION_PARTS_MAX, CONVERSATION_SEGMENTS_MAX};
use crate::{Timestamp, figures, statistics};

/// Why a conversation leaves its state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    /// This agent handles it from now on.
    TakenBy(AgentKey),
    Transferred,
    AgentLeft,
    CustomerLeft,
    /// It is closed, or continues with the next state of its usual course.
    Completed,
}

/// Records the state that a conversation is about to leave. For an offer, that includes the wait in
/// the queue.
pub(super) fn end_period(cx: &mut Context, key: ConversationKey, ending: Ending) {
    match cx.conversations[key].state {
        RoutingState::Queued { .. } => end_queue_visit(cx, key, ending),
        RoutingState::Offered { agent, .. } => {
            let is_accepted = ending == Ending::TakenBy(agent);
            end_offer(cx, key, if is_accepted { "answered" } else { "cancelled" });
            end_queue_visit(cx, key, ending);
        }
        RoutingState::Active { agent, .. } => end_handling(cx, key, agent, ending),
        RoutingState::WaitingForCustomer { .. }
            if cx.conversations[key].current_flow().is_some() =>
        {
            let now = cx.now;
            end_flow(cx, key, now, ending);
        }
        RoutingState::WaitingForCustomer { .. } => {
            let wait = segment(cx, key, SegmentKind::Hold, "completed");
            cx.conversations.contact_mut(key).add_segment(wait);
        }
        RoutingState::WrapUp { agent, .. } => {
            let wrap_up = part(cx, key, agent);
            let spent_ms = wrap_up.until_ms - wrap_up.from_ms;
            count_for_both(cx, key, agent, |counts| counts.wrap_up_ms += spent_ms);
            add_bounded(&mut cx.conversations.contact_mut(key).wrap_ups, wrap_up);
        }
    }
}

/// Records the time that a conversation has spent in its flow.
pub(super) fn end_flow(
    cx: &mut Context,
    key: ConversationKey,
    until_ms: Timestamp,
    ending: Ending,
) {
    let result = if ending == Ending::CustomerLeft { "abandoned" } else { "completed" };
    let target = cx.conversations[key].current_flow().unwrap_or_default().to_owned();
    let spent = segment(cx, key, SegmentKind::Ivr, result);
    let spent = CallSegment { until_ms, target, queue: String::new(), ..spent };
    cx.conversations.contact_mut(key).add_segment(spent);
}

/// Records the end of a conversation's offer.
pub(super) fn end_offer(cx: &mut Context, key: ConversationKey, result: &str) {
    let RoutingState::Offered { since, .. } = cx.conversations[key].state else { return };
    let offer = CallSegment { from_ms: since, ..segment(cx, key, SegmentKind::Ring, result) };
    cx.conversations.contact_mut(key).add_segment(offer);
}

/// Counts a conversation that arrives in a queue.
pub(super) fn count_arrival(cx: &mut Context, queue: QueueKey, is_transfer: bool) {
    let row = &mut cx.router[queue];
    let is_closed = !row.open;
    row.totals.offered += 1;
    row.today.offered += 1;
    row.counts.offered += 1;
    row.counts.transferred_in += u64::from(is_transfer);
    row.counts.out_of_hours += u64::from(is_closed);
}

/// Counts an agent who begins to handle a conversation. An agent answers each contact only once.
pub(super) fn count_handling(cx: &mut Context, key: ConversationKey, agent: AgentKey) {
    let row = &cx.conversations[key];
    let name: &str = cx.router[agent].name();
    if !row.contact.parts.iter().any(|part| part.agent == name) {
        let counts = cx.router[agent].conversation_counts_mut(row.channel);
        counts.answered += 1;
        counts.transferred_in += u64::from(!row.contact.parts.is_empty());
    }
    cx.conversations.contact_mut(key).answered_at.get_or_insert(cx.now);
}

/// Counts a reply. `author` is `None` for an API client.
pub(super) fn count_reply(
    cx: &mut Context,
    key: ConversationKey,
    author: Option<AgentKey>,
    at: Timestamp,
) {
    let contact = cx.conversations.contact_mut(key);
    let is_first = contact.replies == 0 && !contact.is_outbound;
    let first_reply_ms = is_first.then(|| at.saturating_sub(contact.started_at));
    contact.replies += 1;
    if !contact.is_outbound {
        contact.first_reply_at.get_or_insert(at.max(contact.started_at));
    }

    let count = |counts: &mut Counts| {
        counts.messages_sent += 1;
        counts.first_replies += u64::from(first_reply_ms.is_some());
        counts.first_reply_ms += first_reply_ms.unwrap_or(0);
    };
    count_for_both(cx, key, author, count);
}

/// Takes a reply out of the contact's record. The reply may belong to an earlier contact.
pub(super) fn count_failed_reply(cx: &mut Context, key: ConversationKey) {
    let contact = cx.conversations.contact_mut(key);
    contact.failed_replies = contact.replies.min(contact.failed_replies + 1);
    if contact.failed_replies == contact.replies {
        contact.first_reply_at = None;
    }
}

pub(super) fn count_customer_message(cx: &mut Context, key: ConversationKey) {
    cx.conversations.contact_mut(key).customer_messages += 1;
    let agent = match cx.conversations[key].state {
        RoutingState::Active { agent, .. } => Some(agent),
        _ => None,
    };
    count_for_both(cx, key, agent, |counts| counts.messages_received += 1);
}

/// Applies `count` to the statistics of a conversation's queue, and to the agent's in its channel.
pub(super) fn count_for_both(
    cx: &mut Context,
    key: ConversationKey,
    agent: impl Into<Option<AgentKey>>,
    count: impl Fn(&mut Counts),
) {
    let row = &cx.conversations[key];
    count(&mut cx.router[row.item.queue].counts);
    if let Some(agent) = agent.into() {
        count(cx.router[agent].conversation_counts_mut(row.channel));
    }
}

fn end_queue_visit(cx: &mut Context, key: ConversationKey, ending: Ending) {
    let row = &cx.conversations[key];
    let (queue, is_return) = (row.item.queue, row.is_return);
    let was_accepted = row.contact.answered_at.is_some();

    // A supervisor or an API client can reply to a conversation and close it without accepting it.
    let replied_at =
        row.contact.first_reply_at.filter(|_| ending == Ending::Completed && !was_accepted);
    let waited_ms = replied_at.unwrap_or(cx.now).saturating_sub(row.since);
    let policy = &cx.router[queue].policy;
    let is_in_time = waited_ms <= policy.service_level_ms();
    let is_short = waited_ms <= policy.short_abandon_ms();

    let mut counts = Counts::default();
    let mut agent = String::new();
    let mut count_answer = || {
        (counts.answered, counts.wait_ms) = (1, waited_ms);
        counts.within_threshold = u64::from(is_in_time);
        counts.waits.get_or_insert_default().add(waited_ms);
        "answered"
    };
    let result = match ending {
        Ending::TakenBy(taker) => {
            agent = cx.router[taker].name().to_string();
            count_answer()
        }
        Ending::Completed if replied_at.is_some() => count_answer(),
        Ending::CustomerLeft => {
            (counts.abandoned, counts.abandon_ms) = (1, waited_ms);
            counts.abandoned_short = u64::from(is_short);
            counts.abandoned_within_threshold = u64::from(is_in_time);
            "abandoned"
        }
        Ending::Transferred | Ending::AgentLeft => {
            counts.overflowed = 1;
            "overflowed"
        }
        Ending::Completed => {
            counts.refused = 1;
            // The history would take `refused` as the result of the whole contact.
            if was_accepted { "cancelled" } else { "refused" }
        }
    };

    // The queue has counted a returning conversation at its first visit.
    if is_return {
        counts = Counts::default();
    }
    let visit = CallSegment {
        agent,
        within_threshold: counts.within_threshold > 0,
        short_abandon: counts.abandoned_short > 0,
        requeued: is_return,
        wait_ms: counts.wait_ms + counts.abandon_ms,
        visit: count_visit(cx, key, (result, waited_ms), &counts),
        ..segment(cx, key, SegmentKind::Queue, result)
    };

    let row = &mut cx.router[queue];
    if !is_return {
        row.counts.add(&counts);
    }
    row.totals.answered += counts.answered;
    row.totals.abandoned += counts.abandoned;
    row.totals.wait_ms += counts.wait_ms;
    row.today.answered += counts.answered;
    row.today.within_threshold += counts.within_threshold;
    row.today.abandoned += counts.abandoned;
    row.today.abandoned_short += counts.abandoned_short;

    cx.conversations.update(key, |row| {
        row.overdue_at = None;
        row.contact.answered_at = row.contact.answered_at.or(replied_at);
        row.contact.waited_ms += waited_ms;
        row.contact.add_segment(visit);
    });
}

/// Counts the visit whose queue segment ends with `result`. `released` has its released counters.
fn count_visit(
    cx: &mut Context,
    key: ConversationKey,
    (result, waited_ms): (&str, u64),
    released: &Counts,
) -> Option<Visit> {
    let row = &cx.conversations[key];
    let queue = row.item.queue;
    let began_at = row.since;
    if !figures::counts_contact(cx, row.contact.started_at) {
        // The arrival has been counted in the released way, so its end is too.
        if figures::counts_contact(cx, cx.now) && !released.is_empty() {
            let count = |visits: &mut VisitCounts| visits.add(&released.visits());
            cx.figures.count_visit(cx.router[queue].name(), row.channel, cx.now, count);
        }
        return None;
    }

    let mut visits = row.contact.segments.iter().filter_map(|segment| segment.visit);
    let moved = visits.next_back().filter(|visit| visit.outcome() == VisitOutcome::Moved);
    let hours = cx.router[queue].policy.opening_hours.as_ref();
    let was_closed = hours.is_some_and(|hours| !hours.is_open(began_at));
    let outcome = match result {
        _ if row.is_return => VisitOutcome::Continued,
        "answered" => VisitOutcome::Answered,
        "overflowed" => VisitOutcome::Moved,
        "cancelled" => VisitOutcome::Cancelled,
        _ if moved.is_none() && was_closed => VisitOutcome::Closed,
        "abandoned" => VisitOutcome::Abandoned,
        _ => VisitOutcome::Refused,
    };
    let wait_ms = waited_ms + moved.map_or(0, |visit| visit.wait_ms);
    let wait = (wait_ms, row.closed_ms);
    Some(figures::count_conversation_visit(cx, (queue, began_at), outcome, wait))
}

fn end_handling(cx: &mut Context, key: ConversationKey, agent: AgentKey, ending: Ending) {
    let result = match ending {
        Ending::Transferred | Ending::TakenBy(_) => "transferred",
        Ending::AgentLeft => "agent-left",
        Ending::CustomerLeft | Ending::Completed => "completed",
    };
    let (handling, part) = (segment(cx, key, SegmentKind::Talk, result), part(cx, key, agent));
    let spent_ms = part.until_ms - part.from_ms;
    let is_transfer = ending == Ending::Transferred;
    count_for_both(cx, key, agent, |counts| {
        counts.talk_ms += spent_ms;
        counts.transferred_out += u64::from(is_transfer);
    });
    let queue = cx.conversations[key].item.queue;
    cx.router[queue].totals.talk_ms += spent_ms;

    let transfer = is_transfer.then(|| CallSegment {
        from_ms: cx.now,
        ..segment(cx, key, SegmentKind::Transfer, "completed")
    });
    let contact = cx.conversations.contact_mut(key);
    add_bounded(&mut contact.parts, part);
    [handling].into_iter().chain(transfer).for_each(|segment| contact.add_segment(segment));
}

/// Returns a segment that covers the conversation's current state until now.
fn segment(cx: &Context, key: ConversationKey, kind: SegmentKind, result: &str) -> CallSegment {
    let row = &cx.conversations[key];
    CallSegment {
        kind: kind.into(),
        from_ms: row.since,
        until_ms: cx.now,
        queue: cx.router[row.item.queue].name().to_string(),
        agent: row.shown_agent().to_owned(),
        result: result.to_owned(),
        ..CallSegment::default()
    }
}

/// Returns the period that an agent has spent in the conversation's current state.
fn part(cx: &Context, key: ConversationKey, agent: AgentKey) -> CallPart {
    let row = &cx.conversations[key];
    CallPart {
        agent: cx.router[agent].name().to_string(),
        queue: cx.router[row.item.queue].name().to_string(),
        from_ms: row.since,
        until_ms: cx.now,
        team: statistics::team_of(cx, agent),
        ..CallPart::default()
    }
}

/// Adds an entry to a list of a contact. In a full list it replaces the last one, so that the list
/// still names the first and the last agent.
pub(super) fn add_bounded<T>(list: &mut Vec<T>, entry: T) {
    list.truncate(CONVERSATION_PARTS_MAX - 1);
    list.push(entry);
}

impl Contact {
    fn add_segment(&mut self, segment: CallSegment) {
        // Missed offers must leave room for the segments from which reports count.
        let is_missed_offer = segment.kind() == SegmentKind::Ring && segment.result != "answered";
        let segments_max = CONVERSATION_SEGMENTS_MAX / if is_missed_offer { 2 } else { 1 };
        if self.segments.len() >= segments_max {
            self.segments_omitted += 1;
            return;
        }

        // A wait in the queue ends after its offers, but is listed before them.
        let offers = self.segments.iter().rev().take_while(|it| it.kind() == SegmentKind::Ring);
        let later = if segment.kind() == SegmentKind::Queue { offers.count() } else { 0 };
        self.segments.insert(self.segments.len() - later, segment);
    }

    /// Returns the handle time of the agents for whom `is_included` is true.
    fn handle_ms(&self, is_included: impl Fn(&str) -> bool) -> u64 {
        let periods = self.parts.iter().chain(&self.wrap_ups).filter(|it| is_included(&it.agent));
        periods.map(|it| it.until_ms - it.from_ms).sum()
    }
}

/// Writes the record of a conversation that has left the store, and counts its handle time.
pub(super) fn write_contact(cx: &mut Context, row: OpenConversation) {
    count_handle_time(cx, &row);

    let id = row.contact_id();
    let outcome = match &row.contact {
        Contact { answered_at: Some(_), .. } => CallOutcome::Completed,
        Contact { ended_by: Some(by), .. } if **by == *ENDED_BY_FLOW => CallOutcome::Completed,
        _ if row.has_customer_left => CallOutcome::Abandoned,
        _ => CallOutcome::Refused,
    };
    let is_wrapped_up = matches!(row.state, RoutingState::WrapUp { .. });
    // Like a call that ends in the IVR, it has been in no queue.
    let queue = if row.current_flow().is_some() { "" } else { cx.router[row.item.queue].name() };
    let queue = queue.to_owned();
    let contact = row.contact;
    let work = figures::count_conversation_work(cx, row.channel, &contact);

    let direction =
        if contact.is_outbound { CallDirection::Outbound } else { CallDirection::Inbound };
    let last_part = contact.parts.last().cloned().unwrap_or_default();
    let cdr = CallRecord {
        call: id,
        queue,
        notices: row.rules.map(|rules| rules.notices).unwrap_or_default(),
        agent: last_part.agent,
        team: last_part.team,
        direction: direction.into(),
        offered_ms: contact.started_at,
        answered_ms: contact.answered_at.unwrap_or_default(),
        ended_ms: if is_wrapped_up { row.since } else { cx.now },
        outcome: outcome as i32,
        ended_by: contact.ended_by.as_deref().unwrap_or("system").to_owned(),
        offers: contact.offers,
        priority: row.item.sort_key.priority.into(),
        skills: cx.router.skills().text(row.item.requirements).to_owned(),
        waited_ms: contact.waited_ms,
        parts: contact.parts,
        segments: contact.segments,
        segments_omitted: contact.segments_omitted,
        work,
        ..CallRecord::default()
    };
    let record = ConversationContactRecord {
        contact: Some(cdr),
        conversation: row.id,
        inbox: row.inbox.to_string(),
        channel: row.channel.into(),
        first_message: contact.first_message,
        last_message: row.last_message,
        customer_messages: contact.customer_messages,
        replies: contact.replies - contact.failed_replies,
        first_reply_ms: contact.first_reply_at.unwrap_or_default(),
        dispositions: contact.dispositions,
        wrap_ups: contact.wrap_ups,
    };
    cx.write_record(RecordKind::ConversationContact(Box::new(record)));
}

fn count_handle_time(cx: &mut Context, row: &OpenConversation) {
    let mut names: Vec<&str> = row.contact.parts.iter().map(|part| part.agent.as_str()).collect();
    if names.is_empty() {
        return;
    }
    let handles = cx.router[row.item.queue].counts.handles.get_or_insert_default();
    handles.add(row.contact.handle_ms(|_| true));

    names.sort_unstable();
    names.dedup();
    for name in names {
        let Some(agent) = cx.router.agents().find(name) else { continue };
        let counts = cx.router[agent].conversation_counts_mut(row.channel);
        counts.handles.get_or_insert_default().add(row.contact.handle_ms(|it| it == name));
    }
}
