//! Quarantines a tenant whose command panics, and resumes it from the state that a recovery
//! delivers through the log (ADR 0085).
//!
//! A panic is local to one replica, so a quarantine is too. A quarantined replica never skips an
//! entry and continues: it keeps the state before the entry and applies nothing more. The states of
//! all replicas therefore lie on one history until a recovery makes them equal again.

use cluster_version::Feature;
use prost::Message as _;
use proto::v1::{
    Batch, ClearCall, Command, CommandId, LoggedCommand, Quarantine, RecoveryProgress,
    RecoveryStep, command,
};

use super::{
    HostedTenant, HostedTenantState, STATE_BYTES_MAX, ShardTenants, TenantBatchOutput,
    TenantHostingChange,
    panic_boundary::catch_tenant_panic,
    rollback_journal::RollbackJournal,
    tenant_command_batches::{RunningCommand, apply_batch},
};

/// The replicated progress of a tenant's recoveries.
#[derive(Debug, Default)]
pub(super) struct RecoveryState {
    /// The sequence number, which is odd while a recovery is in progress and even after its end.
    pub(super) number: u64,
    /// The part of the new state that has arrived.
    pub(super) received: Vec<u8>,
}

/// Returns the sequence number for a new recovery, which supersedes an unfinished one.
pub const fn next_recovery(last: u64) -> u64 {
    (last + 1) | 1
}

impl ShardTenants {
    /// Returns why this replica has quarantined the tenant, if it has.
    #[must_use]
    pub fn quarantine(&self, tenant: u32) -> Option<&Quarantine> {
        self.hosted.get(&tenant)?.quarantine.as_ref()
    }

    /// Returns the progress of a tenant's latest recovery.
    pub(crate) fn recovery_progress(&self, tenant: u32) -> RecoveryProgress {
        self.hosted.get(&tenant).map_or_else(RecoveryProgress::default, |hosted| RecoveryProgress {
            recovery: hosted.recovery.number,
            received: hosted.recovery.received.len() as u64,
            quarantine: hosted.quarantine.clone(),
        })
    }

    /// Applies one step of a recovery. What it does depends only on replicated state, and never on
    /// whether this replica has panicked.
    pub(super) fn recover(
        &mut self,
        tenant: u32,
        index: u64,
        step: &RecoveryStep,
    ) -> TenantBatchOutput {
        self.finish_save_of(tenant);
        let unchanged = TenantBatchOutput::of_placement(TenantHostingChange::Unchanged);
        let Some(hosted) = self.hosted.get_mut(&tenant) else { return unchanged };
        if !matches!(hosted.state, HostedTenantState::Active(_)) {
            return unchanged;
        }

        if step.bytes_total == 0 {
            return TenantBatchOutput::of_placement(hosted.begin_recovery(index, step.recovery));
        }
        match hosted.recovery.receive(step) {
            Some(bytes) => hosted.resume(index, bytes, step).unwrap_or(unchanged),
            None => unchanged,
        }
    }
}

impl RecoveryState {
    /// Appends the next chunk, and returns the state once it is complete and intact.
    fn receive(&mut self, step: &RecoveryStep) -> Option<Vec<u8>> {
        let is_next = step.recovery == self.number
            && !self.number.is_multiple_of(2)
            && step.offset == self.received.len() as u64
            && step.bytes_total <= STATE_BYTES_MAX;
        if !is_next {
            return None;
        }

        self.received.extend_from_slice(&step.data);
        if (self.received.len() as u64) < step.bytes_total {
            return None;
        }
        Some(std::mem::take(&mut self.received)).filter(|bytes| crc32fast::hash(bytes) == step.crc)
    }
}

impl HostedTenant {
    /// Applies a batch of commands, which `entry` encodes. If one of them panics, the whole batch is
    /// undone and the tenant is quarantined.
    pub(super) fn apply_commands(
        &mut self,
        index: u64,
        batch: Batch,
        entry: &[u8],
    ) -> TenantBatchOutput {
        let (HostedTenantState::Active(running), None) = (&mut self.state, &self.quarantine) else {
            return TenantBatchOutput::default();
        };

        // An earlier release would ignore a quarantine in a snapshot, and continue without the
        // entries that it held back.
        let mut command = RunningCommand::default();
        let applied = if Feature::TenantQuarantine.is_enabled(running.cluster_version()) {
            catch_tenant_panic(|| apply_batch(running, batch, &mut command))
        } else {
            Some(apply_batch(running, batch, &mut command))
        };
        if let Some(output) = applied {
            self.journal.push(entry);
            return output;
        }

        let rebuilt = self.journal.replay().expect("the tenant's last snapshot can be read");
        **running = rebuilt.tenant;
        self.quarantine = Some(Quarantine {
            index,
            command: command.name.to_owned(),
            id: command.id,
            is_damaged: rebuilt.is_damaged,
        });
        TenantBatchOutput {
            quarantine: self.quarantine.clone(),
            ..TenantBatchOutput::of_placement(TenantHostingChange::Deactivated)
        }
    }

    /// Stops the tenant on the replicas that have not panicked too, so that no state can change
    /// while one of them is copied.
    fn begin_recovery(&mut self, index: u64, number: u64) -> TenantHostingChange {
        if number <= self.recovery.number {
            return TenantHostingChange::Unchanged;
        }
        self.recovery = RecoveryState { number, received: Vec::new() };
        self.quarantine.get_or_insert_with(|| Quarantine { index, ..Quarantine::default() });
        TenantHostingChange::Deactivated
    }

    /// Replaces the state and ends the quarantine. Returns `None` if the new state is invalid.
    fn resume(
        &mut self,
        index: u64,
        bytes: Vec<u8>,
        step: &RecoveryStep,
    ) -> Option<TenantBatchOutput> {
        let tenant = acd::Tenant::restore(&bytes).ok()?;
        let calls = if step.end_calls { tenant.live_call_ids() } else { Vec::new() };
        self.state = HostedTenantState::Active(Box::new(tenant));
        self.journal = RollbackJournal::starting_at(bytes);
        self.quarantine = None;
        self.recovery.number += 1;

        let mut output = TenantBatchOutput::default();
        if !calls.is_empty() {
            let batch = clear_calls(&calls, step);
            let entry = batch.encode_to_vec();
            output = self.apply_commands(index, batch, &entry);
        }
        output.placement_change.get_or_insert(TenantHostingChange::Activated);
        Some(output)
    }
}

/// Returns a batch that ends these calls. It has no timestamp, so the tenant's clock stands still
/// and their timers do not fire.
fn clear_calls(calls: &[u64], step: &RecoveryStep) -> Batch {
    let sender = u64::MAX - step.recovery;
    let clear = |(&call, number): (&u64, u64)| {
        let kind = command::Kind::ClearCall(ClearCall { call, by: step.by.clone() });
        LoggedCommand {
            id: Some(CommandId { sender, number }),
            settled_below: number,
            trace: None,
            command: Some(Command { kind: Some(kind) }),
        }
    };
    Batch { commands: calls.iter().zip(1..).map(clear).collect(), ..Batch::default() }
}
