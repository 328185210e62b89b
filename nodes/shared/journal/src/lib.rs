//! The journal of the history database, which is part of the directory (ADR 0083).
//!
//! Each tenant has its own sequence of entries. A worker appends an entry before its transaction
//! commits, and stores the entry's position in that transaction. The journal accepts only the
//! position after its head, so a database that has gone back in time cannot add to it until the
//! crate `history-db` has applied the entries that it lacks.
//!
//! This crate is deterministic. The directory passes in the time of each Raft log entry.

mod sms_buffer;
mod snapshot;
mod tenant_journal;
#[cfg(test)]
mod tests;

use api_types::v1::{
    BufferedSms, DatabaseRewind, DatabaseSuspension, JournalEntry, JournalHead, JournalReach,
    JournalRead, JournalRecovery, JournalReply,
};
pub use sms_buffer::BufferFull;
pub use snapshot::JournalParts;
use tenant_journal::{Size, TenantJournal};

const HOUR_MS: u64 = 3_600_000;
/// How long entries are kept. It covers the restore of a backup that is 35 days old.
pub const RETENTION_MS: u64 = 36 * 24 * HOUR_MS;
/// How long a rewind is reported unless an admin acknowledges it.
const REPORT_MS: u64 = 24 * HOUR_MS;
/// The most reports of rewinds that are kept for one tenant. The audit log has all of them.
const REPORTS_PER_TENANT_MAX: usize = 5;
/// The most reports about the call records of shards.
const SHARD_REPORTS_MAX: usize = 100;
/// The most reasons that a suspension lists.
pub const REASONS_MAX: usize = 10;

/// Returns the position at which a journal continues after the cluster has lost entries. It exceeds
/// every earlier position, because no cluster appends 65,536 entries in a millisecond.
#[must_use]
pub const fn position_after_loss(now_ms: u64) -> u64 {
    now_ms.saturating_mul(1 << 16)
}

/// Another transaction has changed the tenant's journal since the sender read it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Conflict;

/// The journals of all tenants. Cloning is cheap.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct Journal {
    tenants: imbl::OrdMap<String, TenantJournal>,
    /// The replies that wait for the database, by tenant. No buffer is empty.
    sms_buffers: imbl::OrdMap<String, imbl::Vector<BufferedSms>>,
    /// The reports of rewinds, oldest first.
    rewinds: imbl::Vector<DatabaseRewind>,
    /// The hour since 1970 in which old entries were last dropped.
    expired_hour: u64,
}

impl Journal {
    /// Returns the requested heads, and if asked, what the first tenant has after a position.
    #[must_use]
    pub fn read(&self, read: &JournalRead) -> JournalReply {
        let heads = read.tenants.iter().map(|tenant| JournalHead {
            has_buffered_sms: self.sms_buffers.contains_key(tenant),
            ..self.tenants.get(tenant).map(|it| it.head().clone()).unwrap_or_default()
        });
        let mut reply = JournalReply { heads: heads.collect(), ..JournalReply::default() };

        let first = read.tenants.first().and_then(|tenant| self.tenants.get(tenant));
        if let (Some(journal), Some(after)) = (first, read.after) {
            reply.totals = journal.totals().filter(|it| it.position > after).cloned().collect();
            reply.legal_holds = journal.legal_holds();
            reply.entries = journal.page_after(after);
        }
        reply
    }

    /// Returns the position of a tenant's last entry, or 0.
    #[must_use]
    pub fn position(&self, tenant: &str) -> u64 {
        self.tenants.get(tenant).map_or(0, |journal| journal.head().position)
    }

    /// Returns the shortest reach among the selected tenants, unless none of them has a journal.
    #[must_use]
    pub fn reach(&self, is_selected: impl Fn(&str) -> bool, now_ms: u64) -> Option<JournalReach> {
        let in_cluster = self.size();
        let selected = self.tenants.iter().filter(|(name, _)| is_selected(name));
        selected.flat_map(|(_, journal)| journal.reach(in_cluster, now_ms)).reduce(|one, other| {
            JournalReach {
                current_ms: one.current_ms.min(other.current_ms),
                forecast_ms: one.forecast_ms.min(other.forecast_ms),
            }
        })
    }

    /// Returns true while a tenant's campaigns, SMS and retention are suspended.
    #[must_use]
    pub fn is_suspended(&self, tenant: &str) -> bool {
        self.tenants.get(tenant).is_some_and(|journal| journal.head().suspension.is_some())
    }

    /// Appends an entry. Appending the last entry again changes nothing.
    ///
    /// # Errors
    /// Fails unless the entry's position follows the tenant's head.
    pub fn append(
        &mut self,
        tenant: &str,
        entry: JournalEntry,
        now_ms: u64,
    ) -> Result<(), Conflict> {
        let head = self.tenants.get(tenant).map(TenantJournal::head);
        if head.is_some_and(|head| head.position == entry.position && head.entry_id == entry.id) {
            return Ok(());
        }
        if entry.position != self.position(tenant) + 1 {
            return Err(Conflict);
        }
        let has_items = !entry.changes.is_empty() || !entry.messages.is_empty();
        self.tenant(tenant).append(JournalEntry { at_ms: now_ms, ..entry });
        if has_items {
            let in_cluster = self.size();
            self.tenant(tenant).trim(in_cluster);
        }
        Ok(())
    }

    /// Records that the transaction at a position has committed.
    pub fn confirm(&mut self, tenant: &str, position: u64) {
        if let Some(journal) = self.tenants.get_mut(tenant) {
            journal.confirm(position);
        }
    }

    /// Records a rewind, and suspends the tenant if the report gives a reason. Returns the completed
    /// report, if there is one. An empty tenant means that only call records are concerned.
    pub fn recover(
        &mut self,
        tenant: &str,
        recovery: JournalRecovery,
        now_ms: u64,
    ) -> Option<DatabaseRewind> {
        let JournalRecovery { position, number_key, rewind } = recovery;
        if !tenant.is_empty() {
            self.tenant(tenant).adopt(position, number_key, now_ms);
        }
        let rewind = DatabaseRewind { tenant: tenant.to_owned(), at_ms: now_ms, ..rewind? };
        if !tenant.is_empty() {
            self.tenant(tenant).suspend(&rewind);
        }

        // The suspension has its reasons, so they need not push out a report that names losses.
        if rewind.recovered.is_empty() && rewind.lost.is_empty() {
            return Some(rewind);
        }
        let reports_max =
            if tenant.is_empty() { SHARD_REPORTS_MAX } else { REPORTS_PER_TENANT_MAX };
        let own = |report: &DatabaseRewind| report.tenant == tenant;
        if self.rewinds.iter().filter(|report| own(report)).count() >= reports_max
            && let Some(oldest) = self.rewinds.iter().position(own)
        {
            self.rewinds.remove(oldest);
        }
        self.rewinds.push_back(rewind.clone());
        Some(rewind)
    }

    /// Ends the suspension of one tenant or of all, and drops their reports.
    pub fn resume(&mut self, tenant: Option<&str>) {
        let is_selected = |name: &str| tenant.is_none_or(|tenant| tenant == name);
        let suspended = self.suspensions().map(|suspension| suspension.tenant.clone());
        for name in suspended.filter(|name| is_selected(name)).collect::<Vec<_>>() {
            self.tenant(&name).resume();
        }
        self.rewinds.retain(|report| !is_selected(&report.tenant));
    }

    /// Returns the suspensions, ordered by tenant.
    pub fn suspensions(&self) -> impl Iterator<Item = &DatabaseSuspension> {
        self.tenants.values().filter_map(|journal| journal.head().suspension.as_ref())
    }

    /// Returns the recent rewinds that no admin has acknowledged, oldest first.
    pub fn rewinds(&self, now_ms: u64) -> impl Iterator<Item = &DatabaseRewind> {
        self.rewinds.iter().filter(move |report| report.at_ms + REPORT_MS > now_ms)
    }

    /// Drops what has passed its retention period. It does so at most once an hour.
    pub fn expire(&mut self, now_ms: u64) {
        if self.tenants.is_empty() || now_ms / HOUR_MS == self.expired_hour {
            return;
        }
        self.expired_hour = now_ms / HOUR_MS;
        self.rewinds.retain(|report| report.at_ms + REPORT_MS > now_ms);
        for name in self.tenants.keys().cloned().collect::<Vec<_>>() {
            self.tenant(&name).expire(now_ms.saturating_sub(RETENTION_MS));
        }
    }

    /// Continues a journal that came from a backup of the cluster. The original cluster may have
    /// added any number of entries after that backup, so each tenant moves to a position beyond all
    /// of them. Every database is then behind, and its recovery suspends the tenant.
    pub fn continue_after_restore<'a>(
        &mut self,
        tenants: impl Iterator<Item = &'a str>,
        now_ms: u64,
    ) {
        self.rewinds.clear();
        let mut names: Vec<String> = self.tenants.keys().cloned().collect();
        names.extend(tenants.filter(|name| !self.tenants.contains_key(*name)).map(str::to_owned));
        for name in names {
            self.tenant(&name).continue_after_restore(now_ms);
        }
    }

    /// Moves on the positions that an earlier restore took from a clock that was ahead. The time cannot put
    /// them beyond those of the original cluster, so a database could seem to be current.
    pub fn leave_future_positions(&mut self, now_ms: u64) {
        for name in self.tenants.keys().cloned().collect::<Vec<_>>() {
            let position = self.position(&name);
            if position >= position_after_loss(now_ms) {
                self.tenant(&name).adopt(position.saturating_add(now_ms), Vec::new(), now_ms);
            }
        }
    }

    fn size(&self) -> Size {
        self.tenants.values().map(TenantJournal::size).fold(Size::default(), Size::plus)
    }

    fn tenant(&mut self, name: &str) -> &mut TenantJournal {
        self.tenants.entry(name.to_owned()).or_default()
    }

    /// Forgets a deleted tenant.
    pub fn remove_tenant(&mut self, tenant: &str) {
        self.tenants.remove(tenant);
        self.sms_buffers.remove(tenant);
        self.rewinds.retain(|rewind| rewind.tenant != tenant);
    }
}
