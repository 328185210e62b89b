//! Counts call events per 15-minute interval and writes the statistics records. Ratios such as the
//! service level are computed later from these counts.

use cluster_version::Feature;
use core_types::v1::{Channel, ImportStatistics, SegmentKind};
use router::{AgentState, StateChange};

use crate::Timestamp;
use crate::call_statistics::Counts;
use crate::call_store::{Call, CallState, ConnectedParty, ReleaseReason, SegmentResult};
use crate::commands::{CommandAccepted, CommandReply};
use crate::context::Context;
use crate::figure_store::{FigureStore, Subject};
use crate::router_state::{channel_of, occupying_channel};
use crate::slab_table::{AgentKey, CallKey, QueueKey};
use crate::state_machine_output::{CallOutcome, IntervalRecord, RecordKind};
use crate::tenant_limits::INTERVAL_MS;
use crate::{Name, call_timeline, figures, wait_accuracy};

/// Returns the statistics counter for a call that ended with `outcome` without being answered. The
/// outcome `Completed` counts as overflow, because it means that another call took over, as when a
/// caller with a pending callback rings again.
fn outcome_counter(counts: &mut Counts, outcome: CallOutcome) -> &mut u64 {
    match outcome {
        CallOutcome::Abandoned => &mut counts.abandoned,
        CallOutcome::Refused | CallOutcome::Failed => &mut counts.refused,
        CallOutcome::Completed => &mut counts.overflowed,
    }
}

/// Applies `count` to the statistics of the call's DID and of the caller's region. A call that
/// was already answered once is skipped, so that it is not counted twice.
pub(crate) fn count_caller(cx: &mut Context, key: CallKey, count: impl Fn(&mut Counts)) {
    let call = &cx.calls[key];
    let first = !call.was_answered() && call.placed_by.is_none();
    let number = call.number.clone();
    let region = call.region.clone();
    if let Some(counts) = cx
        .numbers
        .counts_mut(&number)
        .filter(|_| first || !Feature::SingleCountPerNumber.is_enabled(cx.cluster_version))
    {
        count(counts);
    }
    if let Some(region) = region.filter(|_| first) {
        count(cx.statistics.region_counts_mut(region));
    }
}

/// Returns the team under which the agent's records and statistics are reported, or an empty
/// string.
pub(crate) fn team_of(cx: &Context, key: AgentKey) -> String {
    let agent = &cx.router[key];
    // A deleted agent has no team, because a replica restored from a snapshot would no longer
    // know it.
    if Feature::GroupStatistics.is_enabled(cx.cluster_version) && !agent.is_retired() {
        agent.policy.team.to_string()
    } else {
        String::new()
    }
}

/// Writes the statistics that the agent has accumulated so far. Call this before the agent
/// changes team or is deleted, so that they count towards the old team.
pub(crate) fn flush_team_statistics(cx: &mut Context, key: AgentKey) {
    if Feature::GroupStatistics.is_enabled(cx.cluster_version) {
        count_agent_time(cx, key);
        write_agent_interval(cx, key);
    }
}

/// Adds the time that the agent has spent in their current state to the statistics.
pub(crate) fn count_agent_time(cx: &mut Context, key: AgentKey) {
    let agent = &mut cx.router[key];
    let state = agent.state();
    let spent_ms = agent.count_time(cx.now);
    agent.count_state_time(state, spent_ms);
}

/// Counts the agent's time so far, and chooses the text channel for which it counts from now on.
pub(crate) fn update_occupying_channel(cx: &mut Context, key: AgentKey) {
    count_agent_time(cx, key);
    let channel = occupying_channel(&cx.router[key]);
    cx.router[key].occupying_channel = channel;
}

/// Counts a call that an agent or an external party answered outside a queue.
pub(crate) fn count_direct_answer(cx: &mut Context, key: CallKey, party: &ConnectedParty) {
    let agent = matches!(party, ConnectedParty::Agent(_));
    if Feature::SingleCountPerNumber.is_enabled(cx.cluster_version) {
        count_caller(cx, key, |counts| {
            *(if agent { &mut counts.answered } else { &mut counts.overflowed }) += 1
        });
    }
}

/// Counts a call that ended outside a queue.
pub(crate) fn count_unqueued_end(cx: &mut Context, key: CallKey, outcome: CallOutcome) {
    let call = &cx.calls[key];
    let ended_in_ivr = Feature::QueueVisits.is_enabled(cx.cluster_version)
        && matches!(call.state, CallState::InFlow | CallState::FinalPrompt { .. })
        && matches!(outcome, CallOutcome::Abandoned | CallOutcome::Completed);
    let has_queued = call.timeline.as_ref().is_some_and(|it| it.queues().next().is_some());

    if ended_in_ivr && has_queued {
        count_caller(cx, key, |counts| counts.overflowed += 1);
    } else if ended_in_ivr {
        count_caller(cx, key, |counts| counts.ended_in_ivr += 1);
    } else if Feature::SingleCountPerNumber.is_enabled(cx.cluster_version) {
        count_caller(cx, key, |counts| *outcome_counter(counts, outcome) += 1);
    }
}

/// Returns the time from which a call's wait in a queue counts. A call keeps that time when it
/// overflows to another queue, but a conversation is not part of any wait.
pub(crate) fn waiting_since(cx: &Context, call: &Call, joined_at: Timestamp) -> Timestamp {
    if call.queue_entry().is_some_and(|entry| entry.is_scheduled()) {
        return cx.now;
    }
    match call.parts.last().filter(|_| Feature::QueueVisits.is_enabled(cx.cluster_version)) {
        Some(part) => joined_at.max(part.until_ms),
        None => joined_at,
    }
}

/// Updates the queue's statistics for the current day, which the web application for agents and
/// supervisors shows.
fn count_day(cx: &mut Context, key: QueueKey, count: impl FnOnce(&mut Counts)) {
    if Feature::DailyStatistics.is_enabled(cx.cluster_version) {
        count(&mut cx.router[key].today);
    }
}

/// Counts a call that arrived at a queue, and begins the queue segment of its timeline.
pub(crate) fn count_offered(cx: &mut Context, key: CallKey, queue: QueueKey) {
    begin_visit(cx, key, queue);
    if cx.calls[key].was_answered() {
        cx.router[queue].counts.transferred_in += 1;
    }
    let caller = cx.calls[key].caller();
    if cx.sticky_agents.served().contains_key(caller) && !cx.calls[key].was_answered() {
        cx.router[queue].counts.repeated_callers += 1;
    }
}

/// Counts a call that returns to its queue after a failed transfer or the loss of the agent's phone.
/// A conversation has ended the earlier visit, so that no visit is answered twice.
pub(crate) fn count_return(cx: &mut Context, key: CallKey, queue: QueueKey) {
    let has_talked = cx.calls[key].timeline.as_ref().is_some_and(|it| it.has_talked_since_queue());
    if has_talked && Feature::QueueVisits.is_enabled(cx.cluster_version) {
        begin_visit(cx, key, queue);
    } else {
        call_timeline::begin_queue_segment(cx, key, queue, true);
    }
}

fn begin_visit(cx: &mut Context, key: CallKey, queue: QueueKey) {
    call_timeline::begin_queue_segment(cx, key, queue, false);
    let row = &mut cx.router[queue];
    row.totals.offered += 1;
    row.counts.offered += 1;
    count_day(cx, queue, |counts| counts.offered += 1);
}

/// Counts a queued call that a member of `queue` answered, and ends its queue segment.
pub(crate) fn count_answer(cx: &mut Context, key: CallKey, queue: QueueKey, agent: AgentKey) {
    let entry = cx.calls.queue_entry(key);
    let waited = cx.now - waiting_since(cx, &cx.calls[key], entry.joined_at);
    let primary = entry.queue;

    // The call counts in its own queue, even if a member of an extra queue answered it.
    let row = &mut cx.router[primary];
    row.totals.answered += 1;
    row.totals.wait_ms += waited;
    let counts = &mut row.counts;
    counts.answered += 1;
    counts.wait_ms += waited;
    counts.waits.get_or_insert_default().add(waited);
    let within = waited <= row.policy.service_level_ms();
    row.counts.within_threshold += u64::from(within);
    if queue != primary {
        row.counts.overflowed += 1;
    }

    let name = cx.router[agent].name().clone();
    if let Some(segment) = call_timeline::current_segment(&mut cx.calls, key, SegmentKind::Queue) {
        segment.agent = Some(name);
        segment.within_threshold = within;
    }
    end_visit(cx, key, SegmentResult::Answered, waited);
    figures::count_callback(cx, key);

    count_day(cx, primary, |counts| {
        counts.answered += 1;
        counts.within_threshold += u64::from(within);
    });

    cx.calls[key].waited_ms += waited;
    count_caller(cx, key, |counts| {
        counts.answered += 1;
        counts.wait_ms += waited;
        counts.waits.get_or_insert_default().add(waited);
        counts.within_threshold += u64::from(within);
    });
}

/// Ends the call's queue segment, and adds the waiting time that the statistics have counted.
fn end_visit(cx: &mut Context, key: CallKey, result: SegmentResult, waited: u64) {
    wait_accuracy::count_visit(cx, key, result);
    if Feature::QueueVisits.is_enabled(cx.cluster_version)
        && let Some(segment) =
            call_timeline::current_segment(&mut cx.calls, key, SegmentKind::Queue)
    {
        segment.wait_ms = waited;
    }
    call_timeline::end_segments(cx, key, SegmentKind::Queue, result);
}

/// Counts a call that ended while it was queued.
pub(crate) fn count_queued_end(
    cx: &mut Context,
    key: CallKey,
    outcome: CallOutcome,
    release: ReleaseReason,
) {
    let Some(entry) = cx.calls[key].queue_entry() else { return };
    let queue = entry.queue;
    let waited = cx.now - waiting_since(cx, &cx.calls[key], entry.joined_at);
    cx.calls[key].waited_ms += waited;

    // After a conversation, the outcome of the whole call is `Completed`. The visit is abandoned
    // nevertheless.
    let has_given_up = outcome == CallOutcome::Completed
        && matches!(release, ReleaseReason::CallerLeft | ReleaseReason::Cleared)
        && Feature::QueueVisits.is_enabled(cx.cluster_version);
    let outcome = if has_given_up { CallOutcome::Abandoned } else { outcome };

    let row = &mut cx.router[queue];
    let short_ms = row.policy.short_abandon_ms();
    let within_ms = row.policy.service_level_ms();
    let count = |counts: &mut Counts| match outcome {
        CallOutcome::Abandoned => {
            counts.abandoned += 1;
            counts.abandon_ms += waited;
            counts.abandoned_short += u64::from(waited <= short_ms);
            counts.abandoned_within_threshold += u64::from(waited <= within_ms);
        }
        CallOutcome::Refused => counts.refused += 1,
        CallOutcome::Completed | CallOutcome::Failed => {}
    };
    count(&mut row.counts);
    row.totals.abandoned += u64::from(outcome == CallOutcome::Abandoned);

    if outcome == CallOutcome::Abandoned {
        if let Some(segment) =
            call_timeline::current_segment(&mut cx.calls, key, SegmentKind::Queue)
        {
            segment.short_abandon = waited <= short_ms;
        }
        end_visit(cx, key, SegmentResult::Abandoned, waited);
        count_day(cx, queue, |counts| {
            counts.abandoned += 1;
            counts.abandoned_short += u64::from(waited <= short_ms);
        });
    }

    // From this feature on, every call of a DID ends in exactly one of its counters.
    let once = Feature::SingleCountPerNumber.is_enabled(cx.cluster_version);
    count_caller(cx, key, |counts| match outcome {
        CallOutcome::Refused | CallOutcome::Completed | CallOutcome::Failed if once => {
            *outcome_counter(counts, outcome) += 1
        }
        _ => count(counts),
    });
}

/// Counts an agent's offer of a call from a queue or a campaign. From cluster version 16, each of their
/// rings counts instead, so that no agent answers more calls than they were offered.
pub(crate) fn count_released_offer(cx: &mut Context, key: CallKey, agent: AgentKey) {
    if !figures::counts_contact(cx, cx.calls[key].arrived_at) {
        cx.router[agent].counts.offered += 1;
    }
}

/// Counts a call that an agent transferred to another party.
pub(crate) fn count_transfer_out(cx: &mut Context, key: CallKey, agent: AgentKey) {
    if let Some(queue) = cx.calls[key].queue() {
        cx.router[queue].counts.transferred_out += 1;
    }
    cx.router[agent].counts.transferred_out += 1;
}

/// Counts a call that a rule removed from its queue.
pub(crate) fn count_overflow(cx: &mut Context, key: CallKey) {
    let entry = cx.calls.queue_entry(key);
    cx.router[entry.queue].counts.overflowed += 1;
    let waited_ms = cx.now - waiting_since(cx, &cx.calls[key], entry.joined_at);
    cx.calls[key].waited_ms += waited_ms;
}

/// Records the handle time of the agent's last conversation, unless the agent is still in wrap-up.
pub(crate) fn count_handle_time(cx: &mut Context, key: AgentKey) {
    let Some(agent) = cx.router.agent_mut(key) else { return };
    if agent.is_in_wrap_up() && agent.assigned().is_empty() {
        return;
    }
    let Some((queue, handle_ms)) = agent.last_conversation.take() else { return };
    agent.counts.handles.get_or_insert_default().add(handle_ms);
    if let Some(row) = cx.router.queue_mut(queue) {
        row.counts.handles.get_or_insert_default().add(handle_ms);
        row.add_handle_time(handle_ms);
    }
}

/// Returns the queue whose handle time includes the state that the agent is leaving, or an empty
/// string.
pub(crate) fn wrap_up_queue(cx: &Context, key: AgentKey, from: AgentState) -> String {
    if from != AgentState::WrapUp || !Feature::QueueVisits.is_enabled(cx.cluster_version) {
        return String::new();
    }
    let queue = cx.router[key].last_conversation.and_then(|(it, _)| cx.router.queues().get(it));
    queue.map(|queue| queue.name().to_string()).unwrap_or_default()
}

/// Adds the wrap-up that a state change ends to the handle time of the preceding conversation.
pub(crate) fn count_wrap_up(cx: &mut Context, change: &StateChange) {
    // Another call can interrupt a wrap-up. Only the time in the state `wrap-up` counts.
    let is_wrap_up_time = match Feature::QueueVisits.is_enabled(cx.cluster_version) {
        true => {
            change.from == AgentState::WrapUp
                && (change.to != change.from || change.presence_changed)
        }
        false => change.ended_wrap_up,
    };
    let agent = &mut cx.router[change.agent];
    if is_wrap_up_time && let Some((queue, handle_ms)) = agent.last_conversation.as_mut() {
        *handle_ms += change.spent_ms;
        let queue = *queue;
        if let Some(row) = cx.router.queue_mut(queue) {
            row.counts.wrap_up_ms += change.spent_ms;
        }
    }
    if change.ended_wrap_up {
        count_handle_time(cx, change.agent);
    }
}

/// Schedules the end of the first statistics interval and the first day.
pub(crate) fn begin_interval(cx: &mut Context) {
    if cx.statistics.interval_ends() == 0 && cx.now > 0 {
        cx.statistics.begin_interval(cx.now, &mut cx.timers);
        begin_day(cx);
    }
}

pub(crate) fn begin_day(cx: &mut Context) {
    cx.statistics.begin_day(cx.now, cx.zone.as_ref(), &mut cx.timers);
}

/// Writes and resets the statistics of a finished interval. At midnight, it also resets the
/// daily counters.
pub(crate) fn end_interval(cx: &mut Context) {
    let now = cx.now;
    if cx.statistics.day_ends() <= now {
        if Feature::VisitsAndWork.is_enabled(cx.cluster_version) {
            cx.figures.begin_day(cx.statistics.day_ends());
        }
        begin_day(cx);
        for key in cx.router.queues().keys() {
            count_day(cx, key, |counts| *counts = Counts::default());
            cx.router[key].wait_accuracy = None;
        }
        for key in cx.router.agents().keys() {
            count_agent_time(cx, key);
            cx.router.begin_day(key, now);
        }
    }

    // The timer also fires at a midnight that is not the end of an interval.
    if cx.statistics.interval_ends() > now {
        return;
    }
    write_all_counts(cx);
    cx.statistics.begin_interval(now, &mut cx.timers);
}

/// Accepts a chunk of past statistics, which the node stores, and adds its visits of today to the live
/// figures.
pub(crate) fn import(cx: &mut Context, request: &ImportStatistics) -> CommandReply {
    let is_new = cx.statistics.count_import(request.backup_ms, request.chunk)?;
    if is_new && Feature::VisitsAndWork.is_enabled(cx.cluster_version) {
        // Before its first midnight, a tenant knows only when its day ends.
        let midnight = cx.statistics.day_ends().saturating_sub(96 * INTERVAL_MS);
        for row in request.recent.iter().filter(|row| row.from_ms >= midnight) {
            if let (Some(queue), Some(visits)) = (cx.router.queues().find(&row.queue), &row.visits)
            {
                cx.figures.add_to_today(cx.router[queue].name(), visits);
            }
        }
    }
    Ok(CommandAccepted)
}

/// Prepares for cluster version 16. What has been counted so far is written without visits and work, so
/// that readers derive them from the released counters.
pub(crate) fn begin_figures(cx: &mut Context) {
    write_all_counts(cx);
    let queues = cx.router.queues().iter().filter(|(_, queue)| !queue.today.is_empty());
    let today = queues.map(|(_, queue)| (queue.name().clone(), queue.today.visits()));
    cx.figures = FigureStore::begin(cx.now, today.collect());
}

fn write_all_counts(cx: &mut Context) {
    for key in cx.router.queues().keys() {
        write_queue_counts(cx, key);
    }
    for key in cx.router.agents().keys() {
        count_agent_time(cx, key);
        write_agent_interval(cx, key);
    }

    // Write records only for the DIDs that received calls, because most receive none in a
    // 15-minute interval.
    for (name, counts) in cx.numbers.take_counts() {
        write_interval(cx, (Subject::Number, &name), Channel::Voice, *counts, String::new());
    }
    for (name, counts) in cx.statistics.take_region_counts() {
        write_interval(cx, (Subject::Region, &name), Channel::Voice, counts, String::new());
    }

    for record in cx.figures.take_records(cx.now) {
        cx.write_record(RecordKind::Interval(record));
    }
}

/// Writes the final statistics of a deleted queue.
pub(crate) fn write_final_queue_interval(cx: &mut Context, key: QueueKey) {
    if Feature::GroupStatistics.is_enabled(cx.cluster_version) {
        write_queue_counts(cx, key);
    }
}

fn write_queue_counts(cx: &mut Context, key: QueueKey) {
    let counts = std::mem::take(&mut *cx.router[key].counts);
    let name = cx.router[key].name().clone();
    let channel = channel_of(&cx.router[key]);
    write_interval(cx, (Subject::Queue, &name), channel, counts, String::new());
}

pub(crate) fn write_agent_interval(cx: &mut Context, key: AgentKey) {
    let counts = std::mem::take(&mut *cx.router[key].counts);
    let name = cx.router[key].name().clone();
    let team = team_of(cx, key);
    for (channel, counts) in std::mem::take(&mut cx.router[key].conversation_counts) {
        write_interval(cx, (Subject::Agent, &name), channel, counts, team.clone());
    }
    write_interval(cx, (Subject::Agent, &name), Channel::Voice, counts, team);
}

fn write_interval(
    cx: &mut Context,
    (subject, name): (Subject, &Name),
    channel: Channel,
    counts: Counts,
    team: String,
) {
    if counts.is_empty() {
        return;
    }

    let from_ms = cx.statistics.interval_ends().saturating_sub(INTERVAL_MS);
    let counts = match Feature::VisitsAndWork.is_enabled(cx.cluster_version) {
        true => cx.figures.take((subject, name), channel, &team, from_ms).added_to(counts),
        false => counts,
    };
    let record = IntervalRecord {
        subject: subject.name().to_owned(),
        name: name.to_string(),
        from_ms,
        until_ms: cx.now,
        channel: channel.into(),
        counts: Some(counts),
        team,
        ..IntervalRecord::default()
    };
    cx.write_record(RecordKind::Interval(record));
}
