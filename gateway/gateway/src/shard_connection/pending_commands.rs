//! Tracks the commands that await a reply from one Raft shard: their IDs, ordering, retries and
//! batching. It performs no I/O and reads no clock.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use proto::v1::{self, command::Kind, outcome::Result as OutcomeResult};

use crate::{
    observability::call_tracing::CallTraceSampler,
    shard_messages::{CommandOutcome, CommandReplyTag, CommandUrgency, ShardCommand},
};

/// An urgent command is sent without a batching delay if at most this many earlier commands still
/// await a reply.
const IDLE_COMMANDS_MAX: usize = 1;
/// Maximum batching delay of an urgent command in milliseconds.
const BATCH_DELAY_MS_MAX: u64 = 5;
/// Maximum time in milliseconds that a non-urgent command waits to share a batch with an urgent
/// one.
const DEFERRED_MS_MAX: u64 = 50;
/// Maximum number of commands per batch.
const BATCH_MAX: usize = 512;
/// Maximum size of `slow_calls`, the set of calls that are selected for OpenTelemetry tracing
/// because the cluster was slow to answer one of their commands.
const SLOW_CALLS_MAX: usize = 10_000;
/// Maximum number of retries of a command that the shard rejected because this gateway was not
/// registered (attached) with it.
const REATTACH_MAX: u8 = 3;
/// How long a phone's transfer request waits for a leader. That is longer than a failover. Later, the
/// agent has gone on talking, and no longer expects the customer to leave.
const TRANSFER_WAIT_MS_MAX: u64 = 10_000;

/// The commands that this gateway process has submitted to one shard and that have no final reply
/// yet.
pub(super) struct PendingCommands {
    tenant: u32,
    sender: u64,
    next_number: u64,
    unsettled: BTreeMap<u64, PendingCommand>,
    /// The sequence numbers of the commands that wait to be sent to the Raft leader, oldest first.
    unsent: VecDeque<u64>,
    /// Commands that the shard rejected because this gateway was not registered (attached) with it.
    /// They are retried with new IDs after the gateway has attached again.
    parked: Vec<PendingCommand>,
    traces: CallTraceSampler,
    /// The IDs of the calls that must be traced in OpenTelemetry because the cluster was slow to
    /// answer one of their commands. Tracing starts with the call's next command.
    slow_calls: BTreeSet<u64>,
    urgent_since_ms: Option<u64>,
    deferred_since_ms: Option<u64>,
}

struct PendingCommand {
    request: ShardCommand,
    submitted_ms: u64,
    trace: Option<v1::TraceContext>,
    reattached: u8,
}

impl PendingCommand {
    /// Returns the command as it is sent at this time.
    fn command_at(&self, now_ms: u64) -> v1::Command {
        let mut command = self.request.command.clone();
        // `submitted_ms` can be later than these times, because commands are not read during a leader
        // search.
        match (&mut command.kind, &self.request.ticket) {
            (
                Some(Kind::ReportRecordingCode(report)),
                Some(CommandReplyTag::RecordingCode { pressed_at_ms }),
            ) => report.delay_ms = now_ms.saturating_sub(*pressed_at_ms),
            (
                Some(Kind::EndLeg(v1::EndLeg { report: Some(report), .. })),
                Some(CommandReplyTag::End { ended_at_ms, .. }),
            ) => report.delay_ms = now_ms.saturating_sub(*ended_at_ms),
            (
                Some(Kind::AnswerLeg(answer)),
                Some(CommandReplyTag::Answer { connected_at_ms: Some(at_ms), .. }),
            ) => answer.connected_ms = now_ms.saturating_sub(*at_ms),
            (kind, Some(CommandReplyTag::Offer { call, refused_at_ms: Some(at_ms), .. }))
                if *at_ms < now_ms =>
            {
                *kind = Some(withdrawal(*call));
            }
            (kind, Some(CommandReplyTag::Refer { call, requested_at_ms, .. }))
                if requested_at_ms + TRANSFER_WAIT_MS_MAX < now_ms =>
            {
                *kind = Some(withdrawal(*call));
            }
            _ => {}
        }
        command
    }
}

/// Returns what is sent in place of a command that is no longer wanted. If an earlier attempt was applied,
/// the shard repeats its reply for the ID. Otherwise it rejects this, because no leg has the number 0.
///
/// The command must be well formed: the shard rejects a malformed one before it looks up the ID, and the
/// gateway would then forget a call that the shard has accepted.
fn withdrawal(call: u64) -> Kind {
    let cause = v1::EndCause::Cancelled.into();
    Kind::EndLeg(v1::EndLeg { call, cause, ..v1::EndLeg::default() })
}

/// What the shard connection must do after a reply to a command.
#[derive(Debug)]
pub(super) enum CommandReplyAction {
    /// The command is complete and will not be retried. The fields are the command, its outcome,
    /// its latency in milliseconds and its OpenTelemetry span ID.
    Final(Box<ShardCommand>, CommandOutcome, u64, u64),
    /// The command will be sent again with the same ID.
    Retry,
    /// The node is no longer the Raft leader, so the gateway must connect to the node that it
    /// names.
    NotLeader(v1::NotLeader),
    /// The shard does not know this gateway. Open a new `Watch` stream to register it again, then
    /// call `reattached`.
    Unattached,
    /// The reply matches no pending command.
    Unknown,
}

impl PendingCommands {
    pub(super) fn new(tenant: u32, sender: u64, traces: CallTraceSampler) -> Self {
        Self {
            tenant,
            sender,
            next_number: 1,
            unsettled: BTreeMap::new(),
            unsent: VecDeque::new(),
            parked: Vec::new(),
            traces,
            slow_calls: BTreeSet::new(),
            urgent_since_ms: None,
            deferred_since_ms: None,
        }
    }

    pub(super) fn submit(&mut self, now_ms: u64, request: ShardCommand) {
        let trace = self.traces.offer_context(&request.command).or_else(|| {
            let call =
                request.command.kind.as_ref().filter(|_| !self.slow_calls.is_empty())?.call()?;
            self.slow_calls
                .remove(&call)
                .then(|| v1::TraceContext { traceparent: telemetry::traceparent(call, true) })
        });
        self.enqueue(
            now_ms,
            PendingCommand { request, submitted_ms: now_ms, trace, reattached: 0 },
        );
    }

    fn enqueue(&mut self, now_ms: u64, entry: PendingCommand) {
        let since = match entry.request.urgency {
            CommandUrgency::Urgent => &mut self.urgent_since_ms,
            CommandUrgency::Deferred => &mut self.deferred_since_ms,
        };
        since.get_or_insert(now_ms);
        self.unsettled.insert(self.next_number, entry);
        self.unsent.push_back(self.next_number);
        self.next_number += 1;
    }

    /// Returns the time at which to send the next batch of commands, which may be in the past.
    /// Returns `None` if no command is waiting to be sent.
    pub(super) fn due_ms(&self, now_ms: u64) -> Option<u64> {
        let unanswered = self.unsettled.len() - self.unsent.len();
        let urgent = self.urgent_since_ms.map(|since| match unanswered {
            0..=IDLE_COMMANDS_MAX => now_ms.min(since),
            _ => since + BATCH_DELAY_MS_MAX,
        });
        let deferred = self.deferred_since_ms.map(|since| since + DEFERRED_MS_MAX);
        if self.unsent.len() >= BATCH_MAX {
            return Some(now_ms);
        }
        urgent.into_iter().chain(deferred).min()
    }

    /// Returns the next batch in submission order, or `None` if nothing is unsent.
    pub(super) fn next_batch(&mut self, now_ms: u64) -> Option<v1::SubmitRequest> {
        let settled_below = self.settled_below();
        let mut submissions = Vec::with_capacity(self.unsent.len().min(BATCH_MAX));
        while submissions.len() < BATCH_MAX {
            let Some(number) = self.unsent.pop_front() else { break };
            let Some(entry) = self.unsettled.get(&number) else { continue };
            submissions.push(v1::Submission {
                shard: self.tenant,
                id: Some(v1::CommandId { sender: self.sender, number }),
                settled_below,
                command: Some(entry.command_at(now_ms)),
                trace: entry.trace.clone(),
            });
        }
        (self.urgent_since_ms, self.deferred_since_ms) =
            if self.unsent.is_empty() { (None, None) } else { (Some(now_ms), None) };
        (!submissions.is_empty()).then_some(v1::SubmitRequest { submissions })
    }

    fn settled_below(&self) -> u64 {
        self.unsettled.keys().next().copied().unwrap_or(self.next_number)
    }

    pub(super) fn on_outcome(&mut self, now_ms: u64, outcome: v1::Outcome) -> CommandReplyAction {
        let number = match outcome.id {
            Some(id) if id.sender == self.sender => id.number,
            _ => return CommandReplyAction::Unknown,
        };
        let Some(answer) = outcome.result else { return CommandReplyAction::Unknown };
        match answer {
            OutcomeResult::NotLeader(not_leader) => CommandReplyAction::NotLeader(not_leader),
            OutcomeResult::Unavailable(_) => self.retry(now_ms, number),
            OutcomeResult::Accepted(accepted) => {
                self.finish(now_ms, number, CommandOutcome::Accepted(accepted.registered))
            }
            OutcomeResult::Rejection(rejection)
                if rejection.code() == v1::RejectionCode::UnknownGateway =>
            {
                self.park(now_ms, number)
            }
            OutcomeResult::Rejection(rejection) => {
                self.finish(now_ms, number, CommandOutcome::Rejected(rejection.code()))
            }
        }
    }

    fn retry(&mut self, now_ms: u64, number: u64) -> CommandReplyAction {
        if !self.unsettled.contains_key(&number) {
            return CommandReplyAction::Unknown;
        }
        if !self.unsent.contains(&number) {
            // Requeue the command at its original position, so that the cluster receives a call's
            // events in the order in which they happened.
            let index = self.unsent.partition_point(|other| *other < number);
            self.unsent.insert(index, number);
        }
        // Retry as a non-urgent command, so that an unavailable shard is not called in a tight
        // loop.
        self.deferred_since_ms.get_or_insert(now_ms);
        CommandReplyAction::Retry
    }

    fn finish(&mut self, now_ms: u64, number: u64, outcome: CommandOutcome) -> CommandReplyAction {
        let Some(entry) = self.unsettled.remove(&number) else {
            return CommandReplyAction::Unknown;
        };
        let took_ms = now_ms.saturating_sub(entry.submitted_ms);
        // Bound the set of slow calls that wait to be traced. A call is only removed from the set
        // by its next command, so calls that have ended would otherwise accumulate.
        if self.slow_calls.len() == SLOW_CALLS_MAX {
            self.slow_calls.clear();
        }
        self.slow_calls.extend(self.traces.slow_call(&entry.request.command, took_ms));
        CommandReplyAction::Final(
            Box::new(entry.request),
            outcome,
            took_ms,
            telemetry::command_span_id(self.sender, number),
        )
    }

    fn park(&mut self, now_ms: u64, number: u64) -> CommandReplyAction {
        let outcome = CommandOutcome::Rejected(v1::RejectionCode::UnknownGateway);
        match self.unsettled.get(&number) {
            None => CommandReplyAction::Unknown,
            Some(entry) if entry.reattached >= REATTACH_MAX => self.finish(now_ms, number, outcome),
            Some(_) => {
                let parked = self
                    .unsettled
                    .remove(&number)
                    .map(|entry| PendingCommand { reattached: entry.reattached + 1, ..entry });
                self.parked.extend(parked);
                CommandReplyAction::Unattached
            }
        }
    }

    /// Retries the commands that were rejected because this gateway was not registered with the
    /// shard. Call this once the gateway has registered again.
    ///
    /// The commands get new IDs, because the shard would answer the old IDs with the cached
    /// rejection.
    pub(super) fn reattached(&mut self, now_ms: u64) {
        for entry in std::mem::take(&mut self.parked) {
            self.enqueue(now_ms, entry);
        }
    }

    /// Requeues all pending commands after connecting to a leader, with the same IDs and in the
    /// same order.
    pub(super) fn resend_all(&mut self, now_ms: u64) {
        self.unsent = self.unsettled.keys().copied().collect();
        self.deferred_since_ms = None;
        self.urgent_since_ms =
            (!self.unsent.is_empty()).then_some(now_ms.saturating_sub(BATCH_DELAY_MS_MAX));
    }
}

#[cfg(test)]
mod tests;
