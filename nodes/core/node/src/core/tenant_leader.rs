//! Holds the unreplicated state that a Raft leader keeps for each tenant. Losing it is safe,
//! because clients resubmit their commands and gateways reconnect.
//!
//! This module tracks pending commands. Its submodules batch those commands, timestamp the log
//! entries, and track the gateways' gRPC Watch streams.

mod command_batching;
mod gateway_watch_streams;
mod log_timestamps;

use std::collections::BTreeMap;

use prost::Message as _;
use proto::v1::{
    AdvanceClock, Batch, Command, CommandId, EndCause, ExternalServiceRequest, LoggedCommand,
    NotLeader, Outcome, RejectionCode, SetClusterVersion, StartLeadership, Submission,
    TraceContext, Unavailable, WatchRequest, command, outcome,
};

use super::{
    CompletedCommand, ShardIoEffects, SubmitStreamKey, WatchStreamKey,
    stream_replies::{outcome_of, rejected},
};
use crate::shard_tenants::TenantBatchOutput;
use command_batching::{BatchPosition, CommandBatcher};
use gateway_watch_streams::GatewayWatchStreams;
use log_timestamps::LogTimestampClock;

/// Limits and timeouts that apply to a tenant's leader.
#[derive(Debug, Clone, Copy)]
pub struct TenantLeaderLimits {
    /// Maximum number of pending commands. Further commands get the outcome Unavailable.
    pub pending_max: usize,
    /// Maximum size of one command in bytes.
    pub command_bytes_max: usize,
    /// Maximum number of gRPC Watch streams from gateways. Further streams are closed immediately.
    pub watchers_max: usize,
    /// Maximum number of commands in one log entry.
    pub batch_commands_max: usize,
    /// Maximum total size of the commands in one log entry, in bytes.
    pub batch_bytes_max: usize,
    /// Maximum number of command batches that are proposed but not yet applied. At the limit, new
    /// commands accumulate, so a low value produces fewer and larger batches under load.
    pub batches_in_flight_max: usize,
    /// Minimum time between Raft proposals of command batches, in microseconds. It limits CPU use,
    /// because each batch costs about 1 ms across three nodes. A command that arrives after an idle
    /// period is proposed immediately.
    pub batch_window_us: u64,
    /// The window grows up to this length while commits are slow, which they are when the nodes
    /// lack CPU or the disks are busy.
    pub batch_window_us_max: u64,
    /// How long a gateway has to reconnect after its gRPC Watch stream ends, in microseconds. After
    /// that, it is considered failed.
    pub lease_us: u64,
    /// Time that gateways have to reconnect after a Raft leader change before they are considered
    /// failed, in microseconds.
    pub find_leader_us: u64,
    /// Interval between keep-alives on a gateway's Watch stream, in microseconds.
    pub keep_alive_us: u64,
}

impl Default for TenantLeaderLimits {
    fn default() -> Self {
        Self {
            pending_max: 20_000,
            command_bytes_max: 16 << 20,
            watchers_max: 1_000,
            batch_commands_max: 512,
            batch_bytes_max: 1 << 20,
            batches_in_flight_max: 2,
            batch_window_us: 8_000,
            batch_window_us_max: 20_000,
            lease_us: 700_000,
            find_leader_us: 3_000_000,
            keep_alive_us: 200_000,
        }
    }
}

/// This exceeds the time for which an idle actor skips ticks.
const DEADLINE_NEAR_US: u64 = 100_000;
/// The longest time without a log entry while a call is recorded. The next leader measures an outage
/// from the last entry, to decide whether a lost gateway may have confirmed a pause (ADR 0088).
const RECORDING_HEARTBEAT_US: u64 = 1_000_000;

/// The rejection message for a client that submits an internal command.
pub(crate) const INTERNAL_COMMAND_ERROR: &str =
    "this command is internal to the cluster; clients cannot submit it";

/// The leg end causes that indicate a failure, so that the call's trace is exported.
const FAILURE_CAUSES: [EndCause; 6] = [
    EndCause::NoAnswer,
    EndCause::Unreachable,
    EndCause::Media,
    EndCause::NoMedia,
    EndCause::Failed,
    EndCause::Lost,
];

type CommandKey = (u64, u64);

/// A command that is waiting for its outcome.
#[derive(Debug)]
struct PendingCommand {
    origin: CommandOrigin,
    since_us: u64,
    call_trace: Option<CallTraceInfo>,
    in_flight: bool,
}

/// Tracing data for a command that concerns a call.
#[derive(Debug, Clone, Copy)]
struct CallTraceInfo {
    call: u64,
    command: &'static str,
    sampled: bool,
    is_failover: bool,
    /// The `submit` span of a node that sent the command.
    node_span: Option<telemetry::SpanContext>,
}

impl CallTraceInfo {
    fn of(command: &command::Kind, trace: Option<&TraceContext>) -> Option<Self> {
        let call = command.call()?;
        // `tenure` counts the gateways that have handled the call.
        let (is_failover, failed) = match command {
            command::Kind::EndLeg(end) => (end.tenure > 1, FAILURE_CAUSES.contains(&end.cause())),
            command::Kind::ConfirmLeg(confirm) => (confirm.tenure > 1, false),
            _ => (false, false),
        };

        // A gateway sends the context of the call's root span, and only it decides on sampling.
        let context = trace.and_then(|trace| telemetry::SpanContext::parse(&trace.traceparent));
        let is_offer = matches!(command, command::Kind::OfferCall(_));
        let node_span = context.filter(|context| context.span_id != call && !is_offer);
        let sampled = failed || (node_span.is_none() && context.is_some_and(|it| it.is_sampled));
        Some(Self { call, command: command.field(), sampled, is_failover, node_span })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CommandOrigin {
    Client(SubmitStreamKey),
    /// An internal `AttachGateway` command. Once it is applied, this Watch stream receives the
    /// desired state of all the gateway's legs.
    Attach(WatchStreamKey),
    /// The leader's own `StartLeadership` command, which moves the tenant's clock forward to the node's
    /// time after a leader change or a clock jump.
    ShardClock,
    /// The leader's own `SetClusterVersion` command, which sets the initial cluster version of a new tenant.
    ClusterVersion,
    /// A `ResolveDigits` command that the leader generated. Secret DTMF digits, such as a PIN, are
    /// masked in the Raft log. This command gives the state machine what it needs from them, such
    /// as the result of a comparison.
    Digits,
    /// A command whose outcome is not needed, such as an internal `LoseGateway`.
    Unobserved,
}

#[derive(Debug, Default)]
struct InternalCommandRetries {
    take_lead_due: bool,
    cluster_version: bool,
}

/// An encoded log entry to propose, and the IDs of its commands.
#[derive(Debug)]
pub(super) struct BatchProposal {
    pub(super) data: Vec<u8>,
    pub(super) commands: Vec<CommandKey>,
}

#[derive(Debug)]
pub(super) struct TenantLeaderState {
    tenant: u32,
    /// The shard that hosts the tenant and whose log receives its commands.
    shard: u32,
    limits: TenantLeaderLimits,
    is_leader: bool,
    sender: u64,
    last_command_number: u64,
    pending: BTreeMap<CommandKey, PendingCommand>,
    time: LogTimestampClock,
    /// Internal commands that failed to enter the log and are queued again at the next tick.
    retries: InternalCommandRetries,
    batches: CommandBatcher,
    watchers: GatewayWatchStreams,
    /// The callers' real DTMF digits, which may be secret (such as PINs) and so must not enter the
    /// Raft log.
    digit_vault: acd::SecretDtmfStore,
    /// The number of internal `ResolveDigits` commands that have no outcome yet.
    resolving: usize,
    /// True if the last tick found a deadline within [`DEADLINE_NEAR_US`].
    is_deadline_near: bool,
    /// The tenant's time at which it was last found idle without a recorded call.
    idle_checked_us: u64,
    /// The proposed `RepairTime` command for which `time` has been set back.
    time_repair: Option<CommandKey>,
}

impl TenantLeaderState {
    pub(super) fn new(tenant: u32, sender: u64, limits: TenantLeaderLimits) -> Self {
        Self {
            tenant,
            shard: 0,
            limits,
            is_leader: false,
            sender,
            last_command_number: 0,
            pending: BTreeMap::new(),
            time: LogTimestampClock::default(),
            retries: InternalCommandRetries::default(),
            batches: CommandBatcher::new(limits),
            watchers: GatewayWatchStreams::new(limits),
            digit_vault: acd::SecretDtmfStore::default(),
            resolving: 0,
            is_deadline_near: false,
            idle_checked_us: 0,
            time_repair: None,
        }
    }

    pub(super) const fn shard(&self) -> u32 {
        self.shard
    }

    pub(super) const fn leads(&self) -> bool {
        self.is_leader
    }

    /// Starts acting as the tenant's leader. Each known gateway gets a grace period to reconnect to
    /// this node before it is considered failed.
    pub(super) fn become_leader(&mut self, now_us: u64, shard: u32, state: &acd::Tenant) {
        (self.is_leader, self.shard) = (true, shard);
        self.watchers.start_all_leases(now_us, state);
        self.time.begin(now_us, state.now().saturating_mul(1_000));
        self.enqueue_take_lead(now_us);
        self.resolve_digits(now_us, state);
        // Raise a new, unconfigured tenant to the base cluster version, which is always safe. Later
        // versions come from the cluster directory, which knows what every node supports.
        if state.config_version() == 0 && state.cluster_version() < acd::BASE_VERSION {
            self.enqueue_initial_version(now_us);
        }
    }

    /// Handles a process stall or a forward jump of the node's clock by `by_us` microseconds.
    /// Agents' ring timeouts and gateway leases are extended by that time, so that the jump does
    /// not expire them.
    pub(super) fn on_clock_jump(&mut self, now_us: u64, by_us: u64) {
        self.watchers.extend_leases(by_us);
        let held = self.time.hold(by_us);
        let is_queued = |pending: &PendingCommand| {
            pending.origin == CommandOrigin::ShardClock && !pending.in_flight
        };
        if held && !self.retries.take_lead_due && !self.pending.values().any(is_queued) {
            // Split the elapsed time across two commands. `AdvanceClock` applies the time before
            // the clock jump normally. `StartLeadership` then applies the jump itself and extends the ring
            // timeouts by only that amount.
            self.enqueue_internal(
                now_us,
                CommandOrigin::Unobserved,
                command::Kind::AdvanceClock(AdvanceClock {}),
            );
            self.enqueue_take_lead(now_us);
        }
    }

    /// Returns whether anything is waiting to be proposed.
    pub(super) fn is_busy(&self) -> bool {
        self.batches.is_busy()
    }

    /// Stops leading the tenant. The next leader may or may not commit proposed commands, so
    /// clients retry with the same IDs.
    pub(super) fn step_down(&mut self, next: &NotLeader, effects: &mut ShardIoEffects) {
        effects.changed_tenants.push(self.tenant);
        for (id, pending) in std::mem::take(&mut self.pending) {
            if let CommandOrigin::Client(client) = pending.origin {
                let result = if pending.in_flight {
                    outcome::Result::Unavailable(Unavailable {
                        detail: "the leader changed before the command was confirmed".into(),
                    })
                } else {
                    outcome::Result::NotLeader(next.clone())
                };
                effects.outcomes.entry(client).or_default().push(outcome_of(
                    Some(to_command_id(id)),
                    self.tenant,
                    result,
                ));
            }
        }
        self.watchers.close_all(next, effects);
        *self = Self {
            last_command_number: self.last_command_number,
            ..Self::new(self.tenant, self.sender, self.limits)
        };
    }

    /// Queues a client's command for the next batch.
    ///
    /// # Errors
    ///
    /// Returns the outcome if the command is refused immediately.
    pub(super) fn submit(
        &mut self,
        now_us: u64,
        client: SubmitStreamKey,
        submission: Submission,
        state: Option<&acd::Tenant>,
    ) -> Result<(), Outcome> {
        let Submission { id, settled_below, command, trace, .. } = submission;
        let (Some(id), Some(mut command)) = (id, command) else {
            return Err(rejected(
                id,
                self.tenant,
                RejectionCode::Invalid,
                "invalid Submit request: the request must contain a command and a command ID",
            ));
        };
        if !may_be_submitted(&command) {
            return Err(rejected(
                Some(id),
                self.tenant,
                RejectionCode::Invalid,
                INTERNAL_COMMAND_ERROR,
            ));
        }

        if let Some(known) = self.pending.get_mut(&(id.sender, id.number)) {
            // This is a retry, possibly on another stream. The latest submitter receives the
            // outcome.
            known.origin = CommandOrigin::Client(client);
            return Ok(());
        }

        // Unlike a rejection, `Unavailable` makes the gateway send the command again.
        if self.pending.len() >= self.limits.pending_max {
            let detail = format!(
                "the shard is overloaded: {} commands are already pending",
                self.limits.pending_max
            );
            let result = outcome::Result::Unavailable(Unavailable { detail });
            return Err(outcome_of(Some(id), self.tenant, result));
        }

        // Secret digits, such as a PIN, must never reach the Raft log.
        if let Some(command::Kind::PressDigits(press)) = &mut command.kind {
            let Some(state) = state else {
                let result = outcome::Result::Unavailable(Unavailable {
                    detail: "the tenant is moving to another shard; try again".into(),
                });
                return Err(outcome_of(Some(id), self.tenant, result));
            };
            self.digit_vault.mask(state, press);
        }

        // The size is checked last, on the command as it will be logged.
        let trace = trace.filter(|trace| !trace.traceparent.is_empty());
        let logged = LoggedCommand { id: Some(id), settled_below, trace, command: Some(command) };
        if logged.encoded_len() > self.limits.command_bytes_max {
            return Err(rejected(
                Some(id),
                self.tenant,
                RejectionCode::LimitReached,
                "command_bytes_max",
            ));
        }
        self.enqueue(now_us, CommandOrigin::Client(client), logged);
        Ok(())
    }

    fn enqueue(&mut self, now_us: u64, origin: CommandOrigin, logged: LoggedCommand) {
        let id = logged.id.as_ref().map_or((0, 0), |id| (id.sender, id.number));
        let kind = logged.command.as_ref().and_then(|command| command.kind.as_ref());
        let call_trace = kind.and_then(|kind| CallTraceInfo::of(kind, logged.trace.as_ref()));
        self.pending
            .insert(id, PendingCommand { origin, since_us: now_us, call_trace, in_flight: false });
        self.batches.push(
            logged,
            if origin == CommandOrigin::ShardClock {
                BatchPosition::First
            } else {
                BatchPosition::Any
            },
        );
    }

    fn enqueue_take_lead(&mut self, now_us: u64) {
        self.enqueue_internal(
            now_us,
            CommandOrigin::ShardClock,
            command::Kind::TakeLead(StartLeadership {}),
        );
    }

    fn enqueue_initial_version(&mut self, now_us: u64) {
        let version = acd::BASE_VERSION;
        self.enqueue_internal(
            now_us,
            CommandOrigin::ClusterVersion,
            command::Kind::SetRules(SetClusterVersion { version }),
        );
    }

    /// Proposes `ResolveDigits` commands for calls that are waiting on secret DTMF digits, which
    /// only the leader holds. It does nothing while earlier `ResolveDigits` commands are pending.
    fn resolve_digits(&mut self, now_us: u64, state: &acd::Tenant) {
        if self.resolving > 0 {
            return;
        }
        for answer in self.digit_vault.resolve(state) {
            self.resolving += 1;
            self.enqueue_internal(
                now_us,
                CommandOrigin::Digits,
                command::Kind::ResolveDigits(answer),
            );
        }
    }

    /// Queues routing requests, HTTP lookups and e-mails for sending, after filling in the masked
    /// DTMF digits that they need.
    pub(super) fn send_external_requests(
        &self,
        mut requests: Vec<ExternalServiceRequest>,
        effects: &mut ShardIoEffects,
    ) {
        requests.retain_mut(|request| self.digit_vault.unmask_request(request));
        effects
            .external_requests
            .extend(requests.into_iter().map(|request| (self.tenant, request)));
    }

    fn enqueue_internal(&mut self, now_us: u64, origin: CommandOrigin, kind: command::Kind) {
        self.last_command_number += 1;
        // Setting `settled_below` to this command's own number lets the state machine forget the
        // leader's earlier command IDs. It does not need them for deduplication, because the leader
        // never sends the same ID twice.
        let (id, settled_below) = (
            CommandId { sender: self.sender, number: self.last_command_number },
            self.last_command_number,
        );
        let command = Some(Command { kind: Some(kind) });
        self.enqueue(
            now_us,
            origin,
            LoggedCommand { id: Some(id), settled_below, trace: None, command },
        );
    }

    pub(super) fn forget_client(&mut self, client: SubmitStreamKey) {
        for pending in self
            .pending
            .values_mut()
            .filter(|pending| pending.origin == CommandOrigin::Client(client))
        {
            pending.origin = CommandOrigin::Unobserved;
        }
    }

    pub(super) fn watch(
        &mut self,
        now_us: u64,
        key: WatchStreamKey,
        request: WatchRequest,
        effects: &mut ShardIoEffects,
    ) {
        match self.watchers.open(now_us, key, request) {
            Some(attach) => self.enqueue_internal(
                now_us,
                CommandOrigin::Attach(key),
                command::Kind::AttachGateway(attach),
            ),
            None => effects.unwatch.push(key),
        }
    }

    pub(super) fn unwatch(&mut self, now_us: u64, key: WatchStreamKey) {
        self.watchers.end(now_us, key);
    }

    /// Handles the tenant's deadlines, gateway leases and keep-alives.
    pub(super) fn tick(&mut self, now_us: u64, state: &acd::Tenant, effects: &mut ShardIoEffects) {
        let retries = std::mem::take(&mut self.retries);
        if retries.take_lead_due {
            self.enqueue_take_lead(now_us);
        }
        if retries.cluster_version {
            self.enqueue_initial_version(now_us);
        }
        self.finish_time_repair(now_us, state);
        self.digit_vault.prune(state);
        self.resolve_digits(now_us, state);
        let shard_us = self.time.read(now_us);
        let deadline_us = state.next_deadline().map_or(u64::MAX, |ms| ms.saturating_mul(1_000));
        if deadline_us <= shard_us || self.is_heartbeat_due(shard_us, state) {
            self.batches.request_clock_entry();
        }
        self.is_deadline_near = deadline_us <= shard_us.saturating_add(DEADLINE_NEAR_US);
        for lose in self.watchers.expired_leases(now_us, state) {
            effects.failed_gateways.push(lose.gateway.clone());
            self.enqueue_internal(
                now_us,
                CommandOrigin::Unobserved,
                command::Kind::LoseGateway(lose),
            );
        }
        self.watchers.keep_alive(now_us, self.time.peek(now_us) / 1_000, state, effects);
    }

    /// Continues from the log's time if a repair has failed, because no timer would fire otherwise.
    fn finish_time_repair(&mut self, now_us: u64, state: &acd::Tenant) {
        if self.time_repair.take_if(|id| !self.pending.contains_key(id)).is_none() {
            return;
        }
        self.idle_checked_us = 0;
        let log_us = state.now().saturating_mul(1_000);
        if log_us > now_us {
            self.time.begin(now_us, log_us);
        }
    }

    /// Returns true if the tenant has recorded calls and its log has been idle for too long.
    fn is_heartbeat_due(&mut self, shard_us: u64, state: &acd::Tenant) -> bool {
        let idle_since_us = state.now().saturating_mul(1_000).max(self.idle_checked_us);
        if shard_us < idle_since_us.saturating_add(RECORDING_HEARTBEAT_US) {
            return false;
        }
        let is_due = state.has_recorded_calls();
        if !is_due {
            self.idle_checked_us = shard_us;
        }
        is_due
    }

    /// Returns true if a late tick could delay a timeout of a call or a gateway's failover.
    pub(super) fn needs_every_tick(&self) -> bool {
        self.is_leader && (self.is_deadline_near || self.watchers.has_leases())
    }

    /// Returns the next encoded log entry, if one is due.
    pub(super) fn take_batch(&mut self, now_us: u64) -> Option<BatchProposal> {
        let taken = self.batches.take(now_us)?;
        let commands: Vec<CommandKey> = taken
            .iter()
            .filter_map(|logged| logged.id.as_ref())
            .map(|id| (id.sender, id.number))
            .collect();
        for id in &commands {
            if let Some(pending) = self.pending.get_mut(id) {
                pending.in_flight = true;
                if pending.origin == CommandOrigin::ShardClock {
                    self.time.release();
                }
            }
        }

        // The entries that follow a repair must not move the time ahead again.
        if let Some(repair) = taken.iter().rfind(|logged| is_time_repair(logged)) {
            self.time_repair = repair.id.map(|id| (id.sender, id.number));
            self.time.set_back();
        }

        let at_ms = self.time.read(now_us) / 1_000;
        // In the log entry, tenant 0 stands for the tenant that has the same number as the shard.
        // Use that form where possible, for compatibility with earlier releases.
        let tenant = if self.tenant == self.shard { 0 } else { self.tenant };
        Some(BatchProposal {
            data: Batch { at_ms, commands: taken, tenant, ..Batch::default() }.encode_to_vec(),
            commands,
        })
    }

    /// Returns the time at which the next batch of commands should be proposed. Returns `None` if
    /// no commands are waiting or too many batches are in flight.
    pub(super) fn next_wake(&self) -> Option<u64> {
        self.batches.next_wake()
    }

    /// Handles a batch that Raft refused, for example during a leadership transfer. Clients and
    /// internal commands must retry.
    pub(super) fn on_batch_refused(
        &mut self,
        now_us: u64,
        refused: Vec<CommandKey>,
        effects: &mut ShardIoEffects,
    ) {
        self.batches.on_batch_finished(now_us);
        for id in refused {
            match self.pending.remove(&id).map(|pending| pending.origin) {
                Some(CommandOrigin::Client(client)) => {
                    let detail = "a leadership transfer is in progress; try again".into();
                    let result = outcome::Result::Unavailable(Unavailable { detail });
                    effects.outcomes.entry(client).or_default().push(outcome_of(
                        Some(to_command_id(id)),
                        self.tenant,
                        result,
                    ));
                }
                // The gateway could not be registered with the tenant. Close its stream so that it
                // reconnects instead of waiting forever.
                Some(CommandOrigin::Attach(key)) => {
                    self.watchers.end(now_us, key);
                    effects.unwatch.push(key);
                }
                Some(CommandOrigin::ShardClock) => {
                    self.time.undo_release();
                    self.retries.take_lead_due = true;
                }
                Some(CommandOrigin::ClusterVersion) => self.retries.cluster_version = true,
                Some(CommandOrigin::Digits) => self.resolving -= 1,
                Some(CommandOrigin::Unobserved) | None => {}
            }
        }
    }

    /// Processes the result of a log entry that this node applied as leader: it replies to clients
    /// and sends call leg changes to gateways. `state` is `None` if the tenant has since been
    /// frozen for a move to another shard.
    pub(super) fn on_applied(
        &mut self,
        now_us: u64,
        mut output: TenantBatchOutput,
        state: Option<&acd::Tenant>,
        effects: &mut ShardIoEffects,
    ) {
        self.batches.on_batch_finished(now_us);
        effects.changed_tenants.push(self.tenant);
        self.send_external_requests(output.external_requests, effects);
        let speech_errors = output.speech_errors.into_iter();
        effects.speech_errors.extend(speech_errors.map(|error| (self.tenant, error)));

        // The log has only masked digits, so restore them before the orders leave this node.
        if let Some(state) = state {
            output
                .orders
                .iter_mut()
                .for_each(|(_, order)| self.digit_vault.unmask_order(state, order));
            self.watchers.send_changed_orders(output.orders, state, effects);
        }

        // Reply to each command's submitter. A command that an earlier leader proposed has none
        // here.
        let all_accepted = output.outcomes.iter().all(|(_, result)| result.is_ok());
        for (id, result) in output.outcomes {
            let Some(pending) = self.pending.remove(&id) else { continue };
            if let Some(trace) = pending.call_trace {
                let refused = result.as_ref().err().map(proto::v1::Rejection::code);
                let exported = trace.node_span.filter(|span| span.is_sampled);
                let sender_span = telemetry::command_span_id(id.0, id.1);
                effects.completed_commands.push(CompletedCommand {
                    call: trace.call,
                    shard: self.shard,
                    command: trace.command,
                    id: trace
                        .node_span
                        .map_or(sender_span, |_| exported.map_or(0, |it| it.span_id)),
                    is_parent_exported: exported.is_some(),
                    is_failover: trace.is_failover,
                    from_us: pending.since_us,
                    until_us: now_us,
                    rejection: refused,
                    sampled: trace.sampled,
                });
            }

            match pending.origin {
                CommandOrigin::Client(client) => {
                    let result =
                        result.map_or_else(outcome::Result::Rejection, outcome::Result::Accepted);
                    effects.outcomes.entry(client).or_default().push(outcome_of(
                        Some(to_command_id(id)),
                        self.tenant,
                        result,
                    ));
                }
                CommandOrigin::Attach(key) => {
                    self.watchers.attached(
                        now_us,
                        key,
                        state.filter(|_| result.is_ok()),
                        &self.digit_vault,
                        effects,
                    );
                }
                // The `StartLeadership` command, which moves the tenant's clock forward, was rejected
                // because the deduplication cache is full. Restore the previous clock offset and
                // retry the command.
                CommandOrigin::ShardClock if result.is_err() => {
                    self.time.undo_release();
                    self.retries.take_lead_due = true;
                }
                CommandOrigin::ClusterVersion if result.is_err() => {
                    self.retries.cluster_version = true
                }
                CommandOrigin::Digits => self.resolving -= 1,
                CommandOrigin::ShardClock
                | CommandOrigin::ClusterVersion
                | CommandOrigin::Unobserved => {}
            }
        }

        // Resolve masked DTMF digits now only if no command was rejected. Otherwise wait for the
        // next tick, so that a command that is always rejected cannot flood the log.
        if let Some(state) = state.filter(|_| all_accepted) {
            self.resolve_digits(now_us, state);
        }
    }
}

/// Returns whether a client may submit this command.
///
/// Commands that only the leader generates, such as `LoseGateway`, are refused. So is a command
/// that sets an unsupported cluster version, because applying it would stop the replicas.
const fn may_be_submitted(command: &Command) -> bool {
    match &command.kind {
        None
        | Some(
            command::Kind::AttachGateway(_)
            | command::Kind::LoseGateway(_)
            | command::Kind::TakeLead(_)
            | command::Kind::ResolveDigits(_)
            | command::Kind::AdvanceClock(_),
        ) => false,
        Some(command::Kind::SetRules(set)) => set.version <= acd::LATEST_VERSION,
        Some(_) => true,
    }
}

const fn is_time_repair(logged: &LoggedCommand) -> bool {
    matches!(logged.command, Some(Command { kind: Some(command::Kind::RepairTime(_)) }))
}

const fn to_command_id((sender, number): CommandKey) -> CommandId {
    CommandId { sender, number }
}
