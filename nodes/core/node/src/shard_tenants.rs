//! Holds the tenants of one shard, including those that are being moved here or have moved away. It
//! is part of the deterministic Raft state machine; the cluster directory (shard 0) decides where
//! tenants are placed.
//!
//! A move has four steps: freeze the tenant on the source shard, copy its state to the target in
//! chunks, activate it there with an empty final chunk, and drop it from the source. Each log entry
//! carries the move's ID and is idempotent.
//!
//! `tenant_quarantine` keeps a command that panics from affecting the shard's other tenants.

#[cfg(any(test, debug_assertions))]
mod injected_panic;
mod panic_boundary;
mod rollback_journal;
mod tenant_command_batches;
mod tenant_quarantine;
mod tenant_snapshots;
#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, sync::Arc};

use api_types::TenantName;
use cluster::SnapshotRestoreError;
use prost::Message as _;
use proto::v1::{
    Batch, Command, DropTenant, FreezeTenant, InstallTenant, Quarantine, batch, command, document,
};

pub use panic_boundary::catch_tenant_panic;
pub use panic_boundary::is_tenant_panic;
use rollback_journal::RollbackJournal;
pub use tenant_command_batches::TenantBatchOutput;
use tenant_command_batches::assert_supported_version;
use tenant_quarantine::RecoveryState;
pub use tenant_quarantine::next_recovery;
use tenant_snapshots::SnapshotInProgress;

/// The number of the default tenant, which starts on the shard with the same number.
pub const DEFAULT_TENANT: u32 = 1;
/// The lowest number for a tenant that is created by an `InstallTenant` Raft log entry. Lower
/// numbers are reserved, because every shard starts with a built-in tenant that has the shard's own
/// number.
pub const FIRST_INSTALLED_TENANT: u32 = 1 << 16;

/// Maximum number of tenants that a shard tracks, including those that have moved away. Attempts to
/// create or move in further tenants are ignored.
pub const TENANTS_PER_SHARD_MAX: usize = 10_000;
/// The ID of the move that drops a deleted tenant. No later move can install it again.
pub const DELETION_MOVE: u64 = u64::MAX;
/// Maximum size in bytes of a tenant's state that can be moved.
pub const STATE_BYTES_MAX: u64 = 1 << 30;

/// All tenants hosted on one shard.
#[derive(Debug)]
pub struct ShardTenants {
    shard: u32,
    hosted: BTreeMap<u32, HostedTenant>,
    saving: Option<SnapshotInProgress>,
    /// Derived from `hosted`. Raft asks for it after every entry.
    deletions: u64,
}

/// One tenant's entry on a shard.
#[derive(Debug)]
struct HostedTenant {
    /// The tenant's wire name.
    name: String,
    /// The ID of the tenant's latest move that this shard knows of.
    move_id: u64,
    state: HostedTenantState,
    /// Set while this replica applies none of the tenant's commands. The state stays readable.
    quarantine: Option<Quarantine>,
    recovery: RecoveryState,
    journal: RollbackJournal,
}

#[derive(Debug)]
enum HostedTenantState {
    /// The tenant is being moved to this shard. `bytes` is the serialized state received so far,
    /// and `total` is its full size.
    Arriving {
        total: u64,
        bytes: Vec<u8>,
    },
    /// The tenant's complete state has been copied to this shard and validated, but the tenant is
    /// not active yet. `bytes` keeps the serialized state for Raft snapshots.
    Arrived {
        tenant: Box<acd::Tenant>,
        bytes: Vec<u8>,
    },
    Active(Box<acd::Tenant>),
    /// The tenant is frozen for a move to another shard. It is immutable, so it can be copied while
    /// other log entries are applied.
    Frozen(Arc<acd::Tenant>),
    Gone,
}

/// A tenant's status on a shard, as reported to the task that moves it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TenantHostingStatus {
    /// The shard has no entry for the tenant.
    Unknown,
    /// This many bytes of the tenant's state have arrived.
    Arriving(u64),
    /// The whole state, of this many bytes, has arrived and awaits activation.
    Arrived(u64),
    /// The tenant is active on this shard.
    Active,
    /// The tenant is frozen for a move to another shard.
    Frozen,
    /// The tenant has left this shard, or its move here was abandoned.
    Gone,
}

/// The effect of a log entry on whether a tenant is active on a shard.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TenantHostingChange {
    /// The tenant became active on this shard.
    Activated,
    /// The tenant stopped being active on this shard, possibly temporarily.
    Deactivated,
    /// The Raft log entry neither activated nor deactivated the tenant on this shard.
    Unchanged,
}

impl ShardTenants {
    /// Creates the state of a new shard, which hosts the tenant with the same number.
    #[must_use]
    pub fn new(shard: u32) -> Self {
        Self {
            shard,
            hosted: BTreeMap::from([(shard, HostedTenant::new_active())]),
            saving: None,
            deletions: 0,
        }
    }

    /// Returns the state of a tenant that is active on this shard, even if it is quarantined.
    #[must_use]
    pub fn active(&self, tenant: u32) -> Option<&acd::Tenant> {
        match &self.hosted.get(&tenant)?.state {
            HostedTenantState::Active(running) => Some(running),
            HostedTenantState::Arriving { .. }
            | HostedTenantState::Arrived { .. }
            | HostedTenantState::Frozen(_)
            | HostedTenantState::Gone => None,
        }
    }

    /// Returns the numbers of the active tenants, in order.
    pub fn active_tenants(&self) -> impl Iterator<Item = u32> + '_ {
        self.hosted
            .iter()
            .filter(|(_, hosted)| matches!(hosted.state, HostedTenantState::Active(_)))
            .map(|(&tenant, _)| tenant)
    }

    /// Returns the state of a frozen tenant, for copying.
    #[must_use]
    pub fn frozen(&self, tenant: u32) -> Option<Arc<acd::Tenant>> {
        match &self.hosted.get(&tenant)?.state {
            HostedTenantState::Frozen(frozen) => Some(Arc::clone(frozen)),
            HostedTenantState::Arriving { .. }
            | HostedTenantState::Arrived { .. }
            | HostedTenantState::Active(_)
            | HostedTenantState::Gone => None,
        }
    }

    /// Returns a tenant's status and the ID of its latest move that this shard knows of.
    #[must_use]
    pub fn status(&self, tenant: u32) -> (TenantHostingStatus, u64) {
        let Some(hosted) = self.hosted.get(&tenant) else {
            return (TenantHostingStatus::Unknown, 0);
        };
        let status = match &hosted.state {
            HostedTenantState::Arriving { bytes, .. } => {
                TenantHostingStatus::Arriving(bytes.len() as u64)
            }
            HostedTenantState::Arrived { bytes, .. } => {
                TenantHostingStatus::Arrived(bytes.len() as u64)
            }
            HostedTenantState::Active(_) => TenantHostingStatus::Active,
            HostedTenantState::Frozen(_) => TenantHostingStatus::Frozen,
            HostedTenantState::Gone => TenantHostingStatus::Gone,
        };
        (status, hosted.move_id)
    }

    /// Returns the number of tenants that were deleted from this shard.
    #[must_use]
    pub const fn deletions(&self) -> u64 {
        self.deletions
    }

    fn count_deletions(&mut self) {
        let is_deleted = |it: &&HostedTenant| {
            it.move_id == DELETION_MOVE && matches!(it.state, HostedTenantState::Gone)
        };
        self.deletions = self.hosted.values().filter(is_deleted).count() as u64;
    }

    /// Returns whether this shard has an entry for the tenant, even one that has left.
    #[must_use]
    pub fn knows(&self, tenant: u32) -> bool {
        self.hosted.contains_key(&tenant)
    }

    /// Returns the tenant's name. Until it is configured, that is the default tenant's name.
    #[must_use]
    pub fn name(&self, tenant: u32) -> TenantName<&str> {
        TenantName::new(self.stored_name(tenant))
    }

    /// Returns the text with which the state machine marks the tenant's CDRs and events.
    fn stored_name(&self, tenant: u32) -> &str {
        self.hosted.get(&tenant).map_or("", |hosted| &hosted.name)
    }

    /// Returns the shard's logical time in Unix milliseconds. It is the latest time that any active
    /// tenant has reached, or 0 if there is none.
    #[must_use]
    pub fn now(&self) -> u64 {
        self.active_tenants()
            .filter_map(|tenant| self.active(tenant))
            .map(acd::Tenant::now)
            .max()
            .unwrap_or(0)
    }

    /// Applies the log entry with this index.
    pub(crate) fn apply_entry(&mut self, index: u64, entry: &[u8]) -> TenantBatchOutput {
        let mut batch =
            Batch::decode(entry).expect("a committed log entry of a tenant shard can be decoded");
        let tenant = if batch.tenant == 0 { self.shard } else { batch.tenant };
        let placed = TenantBatchOutput::of_placement;
        let mut output = match batch.tenancy.take() {
            None => self.apply_commands(tenant, index, batch, entry),
            Some(batch::Tenancy::Install(chunk)) => placed(self.install(tenant, chunk)),
            Some(batch::Tenancy::Seal(FreezeTenant { r#move })) => {
                placed(self.freeze(tenant, r#move))
            }
            Some(batch::Tenancy::Drop(DropTenant { r#move, undo: false })) => {
                placed(self.drop_tenant(tenant, r#move))
            }
            Some(batch::Tenancy::Drop(DropTenant { r#move, undo: true })) => {
                placed(self.undo_move(tenant, r#move))
            }
            Some(batch::Tenancy::Recover(step)) => self.recover(tenant, index, &step),
        };

        output.tenant = tenant;
        for record in &mut output.records {
            self.stored_name(tenant).clone_into(&mut record.tenant);
        }
        output
    }

    fn apply_commands(
        &mut self,
        tenant: u32,
        index: u64,
        batch: Batch,
        entry: &[u8],
    ) -> TenantBatchOutput {
        // Discard the commands if the tenant is not active on this shard. This happens when they
        // were proposed just before the tenant was frozen for a move to another shard.
        let Some(hosted @ HostedTenant { state: HostedTenantState::Active(_), .. }) =
            self.hosted.get_mut(&tenant)
        else {
            return TenantBatchOutput::default();
        };
        assert_supported_version(&batch);
        if let Some(given) =
            batch.commands.iter().find_map(|logged| configured_name(logged.command.as_ref()?))
        {
            given.clone_into(&mut hosted.name);
        }
        hosted.apply_commands(index, batch, entry)
    }

    fn install(&mut self, tenant: u32, chunk: InstallTenant) -> TenantHostingChange {
        let InstallTenant { r#move: move_id, offset, bytes_total: total, data, crc, name } = chunk;
        if total > STATE_BYTES_MAX || data.len() as u64 > total.saturating_sub(offset) {
            return TenantHostingChange::Unchanged;
        }
        let known = self.hosted.len();
        let starts_install = match self.hosted.get(&tenant) {
            None => known < TENANTS_PER_SHARD_MAX,
            // Never let incoming state overwrite a tenant that is active or frozen on this shard,
            // even if it belongs to a newer move.
            Some(HostedTenant {
                state: HostedTenantState::Active(_) | HostedTenantState::Frozen(_),
                ..
            }) => return TenantHostingChange::Unchanged,
            Some(hosted) => move_id > hosted.move_id,
        };
        if starts_install && offset == 0 {
            self.finish_save_of(tenant);
            let state = HostedTenantState::Arriving { total, bytes: Vec::new() };
            self.hosted.insert(tenant, HostedTenant::new(name, move_id, state));
        }
        let Some(hosted) = self.hosted.get_mut(&tenant).filter(|hosted| hosted.move_id == move_id)
        else {
            return TenantHostingChange::Unchanged;
        };
        hosted.receive_chunk(total, offset, &data, crc)
    }

    fn freeze(&mut self, tenant: u32, move_id: u64) -> TenantHostingChange {
        self.finish_save_of(tenant);
        let Some(hosted) = self.hosted.get_mut(&tenant).filter(|hosted| hosted.move_id < move_id)
        else {
            return TenantHostingChange::Unchanged;
        };
        match std::mem::replace(&mut hosted.state, HostedTenantState::Gone) {
            HostedTenantState::Active(running) => {
                (hosted.state, hosted.move_id) =
                    (HostedTenantState::Frozen(Arc::from(running)), move_id);
                TenantHostingChange::Deactivated
            }
            other => {
                hosted.state = other;
                TenantHostingChange::Unchanged
            }
        }
    }

    /// Discards a tenant that has moved away, or an abandoned copy of it. An active tenant is never
    /// dropped.
    fn drop_tenant(&mut self, tenant: u32, move_id: u64) -> TenantHostingChange {
        let full = self.hosted.len() >= TENANTS_PER_SHARD_MAX;
        match self.hosted.get_mut(&tenant) {
            None if !full => {
                // Leave a tombstone for the tenant. If a chunk of its state arrives late from the
                // abandoned move, the shard then ignores it.
                self.hosted.insert(
                    tenant,
                    HostedTenant::new(String::new(), move_id, HostedTenantState::Gone),
                );
            }
            Some(hosted)
                if hosted.move_id <= move_id
                    && !matches!(hosted.state, HostedTenantState::Active(_)) =>
            {
                let name = std::mem::take(&mut hosted.name);
                *hosted = HostedTenant::new(name, move_id, HostedTenantState::Gone);
            }
            None | Some(_) => {}
        }
        self.count_deletions();
        TenantHostingChange::Unchanged
    }

    /// Rolls back a failed tenant move on the source shard by unfreezing the tenant.
    ///
    /// If the tenant was not frozen yet, it records `move_id`, so that a delayed freeze request for
    /// that move is ignored.
    fn undo_move(&mut self, tenant: u32, move_id: u64) -> TenantHostingChange {
        let Some(hosted) = self.hosted.get_mut(&tenant).filter(|hosted| hosted.move_id <= move_id)
        else {
            return TenantHostingChange::Unchanged;
        };
        match std::mem::replace(&mut hosted.state, HostedTenantState::Gone) {
            HostedTenantState::Frozen(frozen) if hosted.move_id == move_id => {
                hosted.state = HostedTenantState::Active(Box::new(Arc::unwrap_or_clone(frozen)));
                TenantHostingChange::Activated
            }
            HostedTenantState::Active(running) => {
                (hosted.state, hosted.move_id) = (HostedTenantState::Active(running), move_id);
                TenantHostingChange::Unchanged
            }
            other => {
                hosted.state = other;
                TenantHostingChange::Unchanged
            }
        }
    }
}

impl HostedTenant {
    fn new(name: String, move_id: u64, state: HostedTenantState) -> Self {
        Self {
            name,
            move_id,
            state,
            quarantine: None,
            recovery: RecoveryState::default(),
            journal: RollbackJournal::default(),
        }
    }

    fn new_active() -> Self {
        Self::new(String::new(), 0, HostedTenantState::Active(Box::new(acd::Tenant::new())))
    }

    /// Appends one chunk of a tenant's state that is being moved to this shard. The empty final
    /// chunk activates the tenant.
    fn receive_chunk(
        &mut self,
        total: u64,
        offset: u64,
        data: &[u8],
        crc: u32,
    ) -> TenantHostingChange {
        match &mut self.state {
            HostedTenantState::Arriving { total: known, bytes }
                if *known == total && bytes.len() as u64 == offset =>
            {
                bytes.extend_from_slice(data);
                if bytes.len() as u64 == total {
                    let bytes = std::mem::take(bytes);
                    self.state = decode_arrived(bytes, crc);
                    if total == 0 {
                        return self.activate();
                    }
                }
                TenantHostingChange::Unchanged
            }
            HostedTenantState::Arrived { bytes, .. }
                if data.is_empty() && offset == total && bytes.len() as u64 == total =>
            {
                self.activate()
            }
            _ => TenantHostingChange::Unchanged,
        }
    }

    fn activate(&mut self) -> TenantHostingChange {
        match std::mem::replace(&mut self.state, HostedTenantState::Gone) {
            HostedTenantState::Arrived { tenant: running, bytes } => {
                self.state = HostedTenantState::Active(running);
                self.journal = RollbackJournal::starting_at(bytes);
                TenantHostingChange::Activated
            }
            other => {
                self.state = other;
                TenantHostingChange::Unchanged
            }
        }
    }
}

/// Verifies and decodes the state of a tenant that has been copied to this shard. Returns `Gone` if
/// the data is corrupt, which tells the task that runs the move that the copy failed.
fn decode_arrived(bytes: Vec<u8>, crc: u32) -> HostedTenantState {
    if bytes.is_empty() {
        return HostedTenantState::Arrived { tenant: Box::new(acd::Tenant::new()), bytes };
    }
    if crc32fast::hash(&bytes) != crc {
        return HostedTenantState::Gone;
    }
    match acd::Tenant::restore(&bytes) {
        Ok(running) => HostedTenantState::Arrived { tenant: Box::new(running), bytes },
        Err(_) => HostedTenantState::Gone,
    }
}

/// Returns the tenant's name if the command configures it. A tenant's name never changes.
fn configured_name(command: &Command) -> Option<&str> {
    let documents = match command.kind.as_ref()? {
        command::Kind::Configure(configure) => &configure.documents,
        command::Kind::ChangeDocuments(change) => &change.upserts,
        _ => return None,
    };
    documents.iter().find_map(|document| match &document.kind {
        Some(document::Kind::TenantItself(tenant))
            if !TenantName::new(&tenant.name).is_default() =>
        {
            Some(tenant.name.as_str())
        }
        _ => None,
    })
}

fn restore_error(error: impl std::fmt::Display) -> SnapshotRestoreError {
    SnapshotRestoreError(error.to_string())
}
