//! Keeps a tenant's previous retention policy in force for a grace period after a configuration
//! change has shortened it (ADR 0090).
//!
//! From cluster version 15, the directory stores these changes. Before that, they are derived from
//! the configuration history, which loses them if it overflows within the grace period.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use api_types::TenantName;
use cluster_version::Feature;
use config::{DEFAULT_GRACE_DAYS, DocumentStore, ShortenedRetention, format_local_minute};
use proto::v1::{
    DirectorySnapshot, Document, ExpiredRecordings, JournalEntry, RetentionChange, RetentionPolicy,
    journal_change,
};

use super::{Directory, tenant_registry::tenant_row_name};
use crate::monotonic_clock::DAY_MS;

/// The most changes that are kept apart for one tenant.
const CHANGES_MAX: usize = 16;

/// The changes by tenant, oldest first.
#[derive(Debug, Default, Clone, PartialEq)]
pub(super) struct RetentionChanges(BTreeMap<String, Vec<RetentionChange>>);

impl RetentionChanges {
    pub(super) fn save(&self) -> Vec<RetentionChange> {
        self.0.values().flatten().cloned().collect()
    }

    pub(super) fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let mut changes = Self::default();
        for change in std::mem::take(&mut snapshot.retention_changes) {
            changes.0.entry(change.tenant.clone()).or_default().push(change);
        }
        changes
    }

    fn add(&mut self, mut change: RetentionChange, now_ms: u64) {
        let changes = self.0.entry(change.tenant.clone()).or_default();
        changes.retain(|earlier| earlier.effective_at_ms > now_ms);
        // Merging with the latest change can only prolong that one's grace period.
        if changes.len() >= CHANGES_MAX
            && let Some(latest) = changes.pop()
        {
            let previous = latest.previous.unwrap_or_default();
            change.previous = change.previous.map(|policy| policy.longest(&previous));
            change.effective_at_ms = change.effective_at_ms.max(latest.effective_at_ms);
            change.version = latest.version;
        }
        changes.push(change);
    }

    /// Forgets a deleted tenant.
    pub(super) fn remove_tenant(&mut self, tenant: &str) {
        self.0.remove(tenant);
    }
}

impl Directory {
    /// Returns the retention policy that is in force for a tenant.
    pub fn retention_policy(&self, tenant: TenantName<&str>, now_ms: u64) -> RetentionPolicy {
        let configured = config::retention_policy(&self.documents, tenant.wire_name());
        let previous =
            self.retention_changes(tenant, now_ms).into_iter().flat_map(|it| it.previous);
        previous.fold(configured, |policy, previous| policy.longest(&previous))
    }

    /// Returns a tenant's changes whose grace period has not ended, oldest first. They include those
    /// that have been undone.
    pub fn retention_changes(&self, tenant: TenantName<&str>, now_ms: u64) -> Vec<RetentionChange> {
        let mut changes = match Feature::RetentionSafeguards.is_enabled(self.cluster_version) {
            true => {
                self.retention_changes.0.get(tenant.display_name()).cloned().unwrap_or_default()
            }
            false => self.retention_changes_in_history(now_ms),
        };
        changes.retain(|change| {
            change.tenant == tenant.display_name() && change.effective_at_ms > now_ms
        });
        changes
    }

    /// Records what the latest configuration version has shortened. `changed` has a document of each
    /// tenant that it affects.
    pub(super) fn track_retention(&mut self, previous: &DocumentStore, changed: &[Arc<Document>]) {
        if !Feature::RetentionSafeguards.is_enabled(self.cluster_version) {
            return;
        }
        let now_ms = self.retention_time_ms(self.at_ms);
        let tenants: BTreeSet<&str> = changed.iter().map(|it| tenant_row_name(it)).collect();
        for tenant in tenants {
            if let Some(shortened) = ShortenedRetention::between(previous, &self.documents, tenant)
            {
                self.retention_changes.add(to_change(shortened, self.version, self.at_ms), now_ms);
            }
        }
    }

    /// Stores the changes that were made under an earlier cluster version, which did not store them.
    pub(super) fn adopt_retention_history(&mut self, earlier_version: u32) {
        let feature = Feature::RetentionSafeguards;
        if feature.is_enabled(self.cluster_version) && !feature.is_enabled(earlier_version) {
            for change in self.retention_changes_in_history(self.at_ms) {
                self.retention_changes.add(change, self.at_ms);
            }
        }
    }

    fn retention_changes_in_history(&self, now_ms: u64) -> Vec<RetentionChange> {
        // The grace period cannot be configured before cluster version 15.
        let since_ms = now_ms.saturating_sub(u64::from(DEFAULT_GRACE_DAYS) * DAY_MS);
        let found = self.config_history.shortened_retention(&self.documents, since_ms).into_iter();
        found.map(|(version, it)| to_change(it, version.number, version.at_ms)).collect()
    }
}

/// Returns the method and the subject of an audit record for each batch of deletions in an entry.
pub(super) fn expiry_records(
    tenant_key: &str,
    entry: &JournalEntry,
) -> Vec<(&'static str, String)> {
    let record = |batch: &ExpiredRecordings| {
        let (method, cause) = match batch.is_deferred_erasure {
            true => ("Recordings.Erase", "with a refusal of consent or a deferred erasure"),
            false => ("Recordings.Expire", "that had passed their retention period"),
        };
        let mut ids: Vec<String> = batch.ids.iter().map(|id| format!("{id:016x}")).collect();
        if batch.count > ids.len() as u64 {
            ids.push(format!("and {} more", batch.count - ids.len() as u64));
        }
        let subject = format!(
            "tenant {tenant_key}, recordings {cause}: {} deleted, ended from {} to {} UTC: {}",
            batch.count,
            format_local_minute(batch.first_ended_at_ms, 0),
            format_local_minute(batch.last_ended_at_ms, 0),
            ids.join(", ")
        );
        (method, subject)
    };
    let records = entry.changes.iter().filter_map(|change| match &change.kind {
        Some(journal_change::Kind::RecordingsExpired(batch)) => Some(record(batch)),
        _ => None,
    });
    records.collect()
}

fn to_change(shortened: ShortenedRetention, version: u64, at_ms: u64) -> RetentionChange {
    let effective_at_ms = shortened.effective_at_ms(at_ms);
    let ShortenedRetention { tenant, before, .. } = shortened;
    RetentionChange { tenant, version, effective_at_ms, previous: Some(before) }
}

#[cfg(test)]
mod tests {
    use proto::v1::{
        Centre, DirectoryEntry, DocumentKey, JournalChange, JournalRead, JournalWrite,
        PutDocuments, Queue, RaiseClusterVersion, directory_entry::Kind, document, journal_write,
    };

    use super::*;
    use crate::directory::tests::at_cluster_version;

    fn apply(directory: &mut Directory, day: u64, kind: Kind) {
        let entry = DirectoryEntry { at_ms: day * DAY_MS, id: None, kind: Some(kind) };
        directory.apply(entry).expect("the entry is accepted");
    }

    fn put(directory: &mut Directory, day: u64, kind: document::Kind) {
        let upserts = vec![Document { kind: Some(kind), ..Document::default() }];
        let put = PutDocuments { base_version: directory.version(), upserts, ..Default::default() };
        apply(directory, day, Kind::PutDocuments(put));
    }

    fn centre(recording_retention_days: u32) -> document::Kind {
        let centre = Centre { name: "main".into(), recording_retention_days, ..Centre::default() };
        document::Kind::Centre(centre.into())
    }

    fn trades(recording_retention_days: u32) -> document::Kind {
        let queue = Queue { name: "trades".into(), recording_retention_days, ..Queue::default() };
        document::Kind::Queue(queue.into())
    }

    /// Returns the period of the queue `trades` on each of these days, after a restart.
    fn periods<const N: usize>(directory: &Directory, days: [u64; N]) -> [u32; N] {
        let restored = Directory::restore(&directory.save()).expect("the snapshot is valid");
        days.map(|day| {
            restored.retention_policy(TenantName::DEFAULT, day * DAY_MS).of_queue("trades").days
        })
    }

    #[test]
    fn shorter_period_waits_for_its_grace_period_before_and_after_the_upgrade() {
        for cluster_version in [14, 15] {
            let mut directory = at_cluster_version(cluster_version);
            put(&mut directory, 10, centre(90));
            put(&mut directory, 10, trades(1_825));
            assert_eq!(periods(&directory, [16, 17]), [0, 1_825], "it was unlimited at first");
            put(&mut directory, 20, trades(0));
            assert_eq!(periods(&directory, [26, 27]), [1_825, 90]);
            assert_eq!(
                directory
                    .retention_policy(TenantName::new("acme"), 20 * DAY_MS)
                    .of_queue("trades")
                    .days,
                0
            );

            // Undoing the change cancels it, and repeating it starts a new grace period.
            put(&mut directory, 22, trades(1_825));
            assert_eq!(periods(&directory, [22, 40]), [1_825, 1_825]);
            let key =
                DocumentKey { kind: "Queue".into(), name: "trades".into(), ..Default::default() };
            let base_version = directory.version();
            let removal = PutDocuments { base_version, removals: vec![key], ..Default::default() };
            apply(&mut directory, 24, Kind::PutDocuments(removal));
            put(&mut directory, 26, centre(30));
            assert_eq!(periods(&directory, [30, 31, 33]), [1_825, 90, 30]);
            assert_eq!(directory.retention_changes.save().is_empty(), cluster_version == 14);

            let raise = RaiseClusterVersion { version: 15, ..RaiseClusterVersion::default() };
            apply(&mut directory, 27, Kind::RaiseRules(raise));
            assert_eq!(periods(&directory, [30, 31, 33]), [1_825, 90, 30]);
        }
    }

    #[test]
    fn flood_of_changes_neither_ends_a_grace_period_nor_grows_the_directory() {
        let mut directory = at_cluster_version(15);
        put(&mut directory, 1, trades(1_825));
        for days in (1..=1_100).rev() {
            put(&mut directory, 10, trades(days));
        }
        assert_eq!(directory.retention_changes.save().len(), CHANGES_MAX);
        assert_eq!(periods(&directory, [16, 17]), [1_825, 1]);
    }

    #[test]
    fn journal_supplies_the_policy_and_audits_an_expiry_once() {
        let mut directory = at_cluster_version(15);
        apply(&mut directory, 1, Kind::AttachDatabase("db".into()));
        put(&mut directory, 1, centre(90));
        put(&mut directory, 10, centre(30));
        let (database, tenant) = ("db".to_owned(), "main".to_owned());
        let tenants = vec![tenant.clone()];
        let read = JournalRead {
            database: database.clone(),
            tenants,
            after: None,
            with_retention_policy: true,
        };
        let policy = directory.read_journal(&read).retention_policy;
        assert_eq!(policy.map(|it| it.of_queue("").days), Some(90));

        let batch = ExpiredRecordings {
            count: 3,
            ids: vec![0xa, 0xb],
            last_ended_at_ms: DAY_MS,
            ..ExpiredRecordings::default()
        };
        let change = JournalChange { kind: Some(journal_change::Kind::RecordingsExpired(batch)) };
        let entry =
            JournalEntry { position: 1, id: 1, changes: vec![change], ..Default::default() };
        assert_eq!(
            expiry_records("main", &entry)[0].1,
            "tenant main, recordings that had passed their retention period: 3 deleted, ended from \
             1970-01-01 00:00 to 1970-01-02 00:00 UTC: 000000000000000a, 000000000000000b, and 1 more"
        );
        let write =
            JournalWrite { database, tenant, kind: Some(journal_write::Kind::Append(entry)) };
        let audited = directory.audit_count();
        for _ in 0..2 {
            apply(&mut directory, 10, Kind::WriteJournal(write.clone()));
            assert_eq!(directory.audit_count(), audited + 1);
        }
    }
}
