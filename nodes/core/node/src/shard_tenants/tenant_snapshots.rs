//! Writes the Raft snapshot of a shard's tenants in short steps (slices), so that log entries can
//! be applied in between.
//!
//! There are two formats. A shard that holds only its initial tenant uses the single-tenant format,
//! which older releases can read. Other shards use the multi-tenant format, which starts with a
//! four-byte marker.

use std::{mem, sync::Arc};

use cluster::SnapshotRestoreError;
use prost::Message as _;
use proto::v1::{TenantState, TenantsSnapshot};

use super::{
    HostedTenant, HostedTenantState, RecoveryState, ShardTenants, decode_arrived, restore_error,
    rollback_journal::{RollbackJournal, SalvagedTenant},
};

/// The marker at the start of a multi-tenant snapshot.
const MULTI_TENANT_MARKER: &[u8; 4] = b"CBT1";
/// Maximum number of configuration documents, agents or calls serialized in one step of writing a
/// snapshot. A step then takes a few milliseconds.
const ROWS_PER_SLICE: usize = 4_096;
/// Maximum number of tenants serialized in one step of writing a snapshot.
const TENANTS_PER_SLICE: usize = 32;
/// Number of bytes after which one step of writing a snapshot ends, so that the shard is not
/// blocked for long.
const BYTES_PER_SLICE: usize = 512 << 10;

/// A snapshot of a shard's tenants that is in progress.
#[derive(Debug)]
pub(super) enum SnapshotInProgress {
    /// A snapshot of a shard that holds only the tenant it was created with, in the format that
    /// earlier releases read.
    SingleTenant,
    /// A snapshot in the multi-tenant format. `parts` holds the tenants that are still to be
    /// serialized, in reverse order, and `done` holds the finished ones.
    MultiTenant { parts: Vec<TenantSnapshotPart>, done: Vec<TenantState> },
}

#[derive(Debug)]
pub(super) struct TenantSnapshotPart {
    row: TenantState,
    source: SnapshotStateSource,
}

/// The source from which a Raft snapshot in progress reads one tenant's state.
#[derive(Debug)]
enum SnapshotStateSource {
    /// The tenant's state has already been serialized for the snapshot, in
    /// `TenantSnapshotPart::row`.
    Saved,
    /// The snapshot reads from the running tenant, which keeps a copy-on-write view of its state
    /// from when the snapshot began.
    ActiveTenant,
    FrozenTenant(Arc<acd::Tenant>),
}

impl ShardTenants {
    pub(crate) fn begin_save(&mut self) {
        // A shard with only its built-in tenant keeps the snapshot format of a single tenant.
        if self.is_single_tenant()
            && let Some((own, journal)) = self.own_tenant()
        {
            own.begin_save();
            journal.begin_checkpoint();
            self.saving = Some(SnapshotInProgress::SingleTenant);
            return;
        }

        // Capture every tenant now, because entries are applied while the slices are serialized.
        let mut parts = Vec::with_capacity(self.hosted.len());
        for (&tenant, hosted) in &mut self.hosted {
            let HostedTenant { name, move_id, state, quarantine, recovery, journal } = hosted;
            let row = TenantState {
                tenant,
                r#move: *move_id,
                name: name.clone(),
                quarantine: quarantine.clone(),
                recovery: recovery.number,
                recovery_state: recovery.received.clone(),
                ..TenantState::default()
            };

            // Only an active tenant can still change. The others are immutable or already
            // serialized.
            parts.push(match state {
                HostedTenantState::Active(running) => {
                    running.begin_save();
                    journal.begin_checkpoint();
                    TenantSnapshotPart { row, source: SnapshotStateSource::ActiveTenant }
                }
                HostedTenantState::Frozen(state) => TenantSnapshotPart {
                    row: TenantState { sealed: true, ..row },
                    source: SnapshotStateSource::FrozenTenant(Arc::clone(state)),
                },
                HostedTenantState::Arriving { total, bytes } => {
                    let row = TenantState { arriving_total: *total, state: bytes.clone(), ..row };
                    TenantSnapshotPart { row, source: SnapshotStateSource::Saved }
                }
                HostedTenantState::Arrived { bytes, .. } => {
                    let row = TenantState {
                        arriving_total: bytes.len() as u64,
                        state: bytes.clone(),
                        ..row
                    };
                    TenantSnapshotPart { row, source: SnapshotStateSource::Saved }
                }
                HostedTenantState::Gone => TenantSnapshotPart {
                    row: TenantState { gone: true, ..row },
                    source: SnapshotStateSource::Saved,
                },
            });
        }

        // The parts are taken from the end of the list.
        parts.reverse();
        self.saving = Some(SnapshotInProgress::MultiTenant { parts, done: Vec::new() });
    }

    pub(crate) fn save_slice(&mut self) -> Option<Vec<u8>> {
        match self.saving.as_mut()? {
            SnapshotInProgress::SingleTenant => {
                let (own, journal) = self.own_tenant()?;
                let saved = own.save_slice(ROWS_PER_SLICE)?;
                journal.finish_checkpoint(&saved);
                self.saving = None;
                Some(saved)
            }
            SnapshotInProgress::MultiTenant { parts, done } => {
                let mut bytes = 0;
                for _ in 0..TENANTS_PER_SLICE {
                    let Some(part) = parts.last_mut() else {
                        let snapshot = TenantsSnapshot { tenants: mem::take(done) };
                        self.saving = None;
                        return Some(
                            [MULTI_TENANT_MARKER.as_slice(), &snapshot.encode_to_vec()].concat(),
                        );
                    };
                    let hosted = self.hosted.get_mut(&part.row.tenant);
                    if !part.write(hosted) {
                        return None;
                    }
                    bytes += part.row.state.len();
                    done.extend(parts.pop().map(|part| part.row));
                    if bytes > BYTES_PER_SLICE {
                        return None;
                    }
                }
                None
            }
        }
    }

    /// Finishes writing one tenant to the Raft snapshot in progress, if there is one. Call this
    /// before moving or replacing the tenant, so that the snapshot gets its earlier state.
    pub(super) fn finish_save_of(&mut self, tenant: u32) {
        let Some(saving) = self.saving.as_mut() else { return };
        let Some(hosted_tenant) = self.hosted.get_mut(&tenant) else { return };
        if matches!(saving, SnapshotInProgress::SingleTenant) {
            // Switch the snapshot in progress to the multi-tenant format. Only that format can hold
            // the tenant's serialized state until the snapshot is complete.
            let row = TenantState { tenant, r#move: 0, ..TenantState::default() };
            *saving = SnapshotInProgress::MultiTenant {
                parts: vec![TenantSnapshotPart { row, source: SnapshotStateSource::ActiveTenant }],
                done: Vec::new(),
            };
        }
        let SnapshotInProgress::MultiTenant { parts, .. } = saving else { return };
        if let Some(part) = parts.iter_mut().find(|part| part.row.tenant == tenant) {
            while !part.write(Some(hosted_tenant)) {}
        }
    }

    pub(crate) fn restore(&mut self, data: &[u8]) -> Result<(), SnapshotRestoreError> {
        let mut tenants = Self::new(self.shard);
        match data.strip_prefix(MULTI_TENANT_MARKER.as_slice()) {
            None => {
                let state = HostedTenantState::Active(Box::new(
                    acd::Tenant::restore(data).map_err(restore_error)?,
                ));
                let journal = RollbackJournal::starting_at(data.to_vec());
                let hosted = HostedTenant { journal, ..HostedTenant::new(String::new(), 0, state) };
                tenants.hosted.insert(self.shard, hosted);
            }
            Some(data) => {
                let snapshot = TenantsSnapshot::decode(data).map_err(restore_error)?;
                tenants.hosted.clear();
                for row in snapshot.tenants {
                    tenants.hosted.insert(row.tenant, restore_tenant(row)?);
                }
            }
        }
        tenants.count_deletions();
        *self = tenants;
        Ok(())
    }

    /// Returns whether the shard fits the single-tenant format that earlier releases read.
    fn is_single_tenant(&self) -> bool {
        let own = |(&tenant, hosted_tenant): (&u32, &HostedTenant)| {
            tenant == self.shard
                && hosted_tenant.name.is_empty()
                && hosted_tenant.move_id == 0
                && hosted_tenant.quarantine.is_none()
                && hosted_tenant.recovery.number == 0
                && matches!(hosted_tenant.state, HostedTenantState::Active(_))
        };
        self.hosted.len() == 1 && self.hosted.iter().all(own)
    }

    fn own_tenant(&mut self) -> Option<(&mut acd::Tenant, &mut RollbackJournal)> {
        let HostedTenant { state, journal, .. } = self.hosted.get_mut(&self.shard)?;
        match state {
            HostedTenantState::Active(running) => Some((running, journal)),
            HostedTenantState::Arriving { .. }
            | HostedTenantState::Arrived { .. }
            | HostedTenantState::Frozen(_)
            | HostedTenantState::Gone => None,
        }
    }
}

impl TenantSnapshotPart {
    /// Serializes the next portion of this tenant's state for the snapshot, and returns true when
    /// the state is complete.
    fn write(&mut self, hosted_tenant: Option<&mut HostedTenant>) -> bool {
        let state = match (&self.source, hosted_tenant) {
            (SnapshotStateSource::Saved, _) => return true,
            (SnapshotStateSource::FrozenTenant(state), _) => Some(state.save()),
            (
                SnapshotStateSource::ActiveTenant,
                Some(HostedTenant { state: HostedTenantState::Active(running), journal, .. }),
            ) => {
                // Serialize up to two slices of the tenant. Even a small tenant needs two, one for
                // its agents and one for its calls, and can thus finish in a single call.
                running
                    .save_slice(ROWS_PER_SLICE)
                    .or_else(|| running.save_slice(ROWS_PER_SLICE))
                    .inspect(|saved| journal.finish_checkpoint(saved))
            }
            // This arm is unreachable, because `finish_save_of` writes a tenant to the snapshot
            // before the tenant is deactivated.
            (SnapshotStateSource::ActiveTenant, _) => Some(Vec::new()),
        };
        let Some(state) = state else { return false };
        (self.row.state, self.source) = (state, SnapshotStateSource::Saved);
        true
    }
}

fn restore_tenant(row: TenantState) -> Result<HostedTenant, SnapshotRestoreError> {
    let TenantState {
        r#move: move_id,
        sealed: is_frozen,
        state: bytes,
        arriving_total: total,
        gone,
        name,
        mut quarantine,
        recovery,
        recovery_state,
        ..
    } = row;
    let mut journal = RollbackJournal::default();
    let state = if gone {
        HostedTenantState::Gone
    } else if total > 0 && bytes.len() as u64 == total {
        let crc = crc32fast::hash(&bytes);
        decode_arrived(bytes, crc)
    } else if total > 0 {
        HostedTenantState::Arriving { total, bytes }
    } else {
        let state = match &mut quarantine {
            None => acd::Tenant::restore(&bytes).map_err(restore_error)?,
            Some(quarantine) => {
                let salvaged = SalvagedTenant::restore(&bytes).map_err(restore_error)?;
                quarantine.is_damaged |= salvaged.is_damaged;
                salvaged.tenant
            }
        };
        journal = RollbackJournal::starting_at(bytes);
        if is_frozen {
            HostedTenantState::Frozen(Arc::new(state))
        } else {
            HostedTenantState::Active(Box::new(state))
        }
    };
    let recovery = RecoveryState { number: recovery, received: recovery_state };
    Ok(HostedTenant { name, move_id, state, quarantine, recovery, journal })
}
