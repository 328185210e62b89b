//! Defines a tenant's replicated ACD state and `Tenant::apply`, which executes one Raft log entry.
//! It only dispatches commands and timers. The business rules are in the modules below it.

mod command_dispatch;
mod timer_dispatch;

use std::sync::Arc;

use cluster_version::Feature;

use crate::command_deduplication::ReplyCache;
use crate::commands::{
    self, Command, CommandAccepted, CommandEntry, CommandId, CommandRejection, CommandReply,
    invalid, stale,
};
use crate::config_document::{DocumentId, Documents};
use crate::context::Context;
use crate::parts::Parts;
use crate::state_machine_output::StateMachineOutput;
use crate::tenant_limits::{TIME_MAX, TenantLimits};
use crate::{
    Timestamp, call_control, call_recording, campaigns, gateways, leg_orders, monitoring, queues,
    statistics,
};

/// The maximum number of extra passes that one command makes to fire due timers and route calls.
/// Each pass can make more timers due, so the loop needs a limit. Any work left over is done by the
/// next command.
const ROUNDS_MAX: usize = 16;

/// The complete replicated state of one tenant.
#[derive(Clone, Debug)]
pub struct Tenant {
    pub(crate) cx: Context<Parts>,
    pub(crate) reply_cache: ReplyCache,
    /// The incremental snapshot that is in progress, if any.
    pub(crate) snapshot_progress: Option<Box<SnapshotProgress>>,
}

impl Default for Tenant {
    fn default() -> Self {
        Self::new()
    }
}

impl Tenant {
    /// Creates an empty tenant.
    pub fn new() -> Self {
        Self::with_limits(TenantLimits::default())
    }

    /// Creates an empty tenant with custom limits, which must be the same on all replicas.
    pub fn with_limits(limits: TenantLimits) -> Self {
        Tenant {
            cx: Context::new(limits, Parts::default()),
            reply_cache: ReplyCache::default(),
            snapshot_progress: None,
        }
    }

    /// Applies one Raft log entry and appends the results to `out`. This is the only place where
    /// state changes.
    ///
    /// # Errors
    /// A rejected command changes nothing, except that the state machine's clock advances and due
    /// timers fire.
    pub fn apply(
        &mut self,
        entry: CommandEntry,
        out: &mut StateMachineOutput,
    ) -> Result<CommandAccepted, CommandRejection> {
        std::mem::swap(&mut self.cx.out, out);
        let loan = OutputLoan { tenant: self, out };
        loan.tenant.apply_entry(entry)
    }

    fn apply_entry(&mut self, entry: CommandEntry) -> CommandReply {
        // A malformed or repeated command must not even advance the clock.
        let CommandEntry { at: leader_time, id, acknowledged_below, trace, command } = entry;
        commands::check(&command, self.cx.cluster_version)?;
        let at = leader_time.min(TIME_MAX).max(self.cx.now);
        if id.sender == 0 {
            if !commands::allows_anonymous_sender(&command) {
                return invalid(
                    "the ID of the client that sends the command (id.sender) must not be 0",
                );
            }
        } else if let Some(reply) =
            self.reply_cache.lookup(id, acknowledged_below, at, &self.cx.limits)
        {
            return reply;
        }

        // Nobody could answer a call while the shard had no leader, so that time does not count.
        if matches!(command, Command::TakeLead(_)) {
            if Feature::TimeRepair.is_enabled(self.cx.cluster_version) {
                self.skip_time(at);
            }
            self.extend_all_deadlines(at - self.cx.now);
        }

        // The command must find the state as it is at its own time.
        self.cx.now = at;
        statistics::begin_interval(&mut self.cx);
        self.fire_timers();

        self.cx.calls.swapped_for_control = None;
        let reply = self.execute(command, trace, leader_time);
        if reply.is_err() {
            self.cx.calls.undo_take_control(self.cx.cluster_version);
        }
        self.finish_command();

        self.cache_reply(id, acknowledged_below, &reply);
        self.prune_timers();
        reply
    }

    /// Does the work that a command has made due, and builds the orders.
    pub(crate) fn finish_command(&mut self) {
        self.run_follow_up_work();

        // Orders are built last, so that a gateway receives only the final state of each leg.
        gateways::hand_over_stable_calls(&mut self.cx);
        call_recording::update_recordings(&mut self.cx);
        leg_orders::emit_orders(&mut self.cx);
    }

    /// Handles the DTMF digits, timers and routing work that a command has made due.
    fn run_follow_up_work(&mut self) {
        call_control::drain_input(&mut self.cx);
        self.fire_timers();
        campaigns::update_campaigns(&mut self.cx);
        queues::distribute(&mut self.cx);

        // One pass is not always enough. Routing a call can make another timer due immediately,
        // and the end of monitoring can free an agent for routing.
        for _ in 0..ROUNDS_MAX {
            monitoring::update_monitoring(&mut self.cx);
            if self.next_deadline().is_none_or(|at| at > self.cx.now)
                && !call_control::has_input_to_drain(&self.cx)
                && !self.cx.router.needs_distribution()
                && self.cx.conversations.agents_to_review.is_empty()
            {
                break;
            }

            self.fire_timers();
            call_control::drain_input(&mut self.cx);
            campaigns::update_campaigns(&mut self.cx);
            queues::distribute(&mut self.cx);
        }
        debug_assert!(
            !self.cx.router.needs_distribution(),
            "call distribution must finish within one command"
        );
    }

    /// Returns when the earliest timer is due. At that time the Raft leader should propose an
    /// `AdvanceClock` command, so that the timer fires.
    pub fn next_deadline(&self) -> Option<Timestamp> {
        self.cx.timers.first().map(|(at, _)| at)
    }

    /// Caches a rejection for a command that panicked, so that its sender's retries are answered
    /// without executing it. It is meant for a copy of the state that then replaces every replica.
    pub fn reject_retries_of(&mut self, id: CommandId) {
        if id.sender != 0 && self.reply_cache.lookup(id, 0, self.cx.now, &self.cx.limits).is_none()
        {
            let rejection = invalid("the command caused an internal error and was not applied");
            self.cache_reply(id, 0, &rejection);
        }
    }

    /// Raises the cluster version.
    pub(crate) fn set_cluster_version(&mut self, version: u32) -> CommandReply {
        if version < self.cx.cluster_version {
            return stale(
                "the cluster version is already higher than the requested version and cannot be lowered",
            );
        }
        if version > crate::LATEST_VERSION {
            return invalid(
                "this release does not support the requested cluster version; upgrade the node",
            );
        }
        let had_safeguards = self.cx.has_recording_safeguards();
        let has_figures = |version| Feature::VisitsAndWork.is_enabled(version);
        if has_figures(version) && !has_figures(self.cx.cluster_version) {
            crate::statistics::begin_figures(&mut self.cx);
        }
        let had_half_days = Feature::YearlyHalfDays.is_enabled(self.cx.cluster_version);
        self.cx.set_cluster_version(version);
        if Feature::YearlyHalfDays.is_enabled(version) && !had_half_days {
            crate::config_changes::reload_schedules(&mut self.cx);
        }
        if self.cx.has_recording_safeguards() && !had_safeguards {
            call_recording::mark_all_for_recording_update(&mut self.cx);
        }
        if Feature::IncrementalConfig.is_enabled(version) {
            self.cx.documents_as_json = Arc::default();
        }
        Ok(CommandAccepted)
    }

    fn cache_reply(&mut self, id: CommandId, acknowledged_below: u64, reply: &CommandReply) {
        if id.sender == 0 {
            return;
        }
        if let Some(check_at) = self.reply_cache.store(id, acknowledged_below, self.cx.now, reply) {
            self.cx.timers.set(check_at, crate::timer_queue::TenantTimer::Sender(id.sender));
        }
    }
}

/// The progress of an incremental snapshot.
#[derive(Clone, Debug)]
pub(crate) struct SnapshotProgress {
    pub(crate) bytes: Vec<u8>,
    /// The tenant's configuration documents as they were when the snapshot began.
    pub(crate) documents: Arc<Documents>,
    pub(crate) last_document: Option<DocumentId>,
    pub(crate) agents_done: bool,
}

/// Returns the output buffer that [`Tenant::apply`] has borrowed. It does so after a panic too,
/// because the buffer can hold the outputs of earlier entries.
struct OutputLoan<'a> {
    tenant: &'a mut Tenant,
    out: &'a mut StateMachineOutput,
}

impl Drop for OutputLoan<'_> {
    fn drop(&mut self) {
        std::mem::swap(&mut self.tenant.cx.out, self.out);
    }
}
