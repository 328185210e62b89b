//! The audit log: numbered, hash-chained records of the changes that users request.

use std::collections::VecDeque;

use cluster_version::Feature;
use mtls::audit_hash::AuditHashInput;
use proto::v1::{
    Audit, AuditLine, AuditList, AuditRecord, DirectorySnapshot, ListAuditRequest, Rejection,
    RejectionCode,
};

use super::{Directory, reject};
use crate::monotonic_clock::DAY_MS;

/// Maximum number of audit records in the replicated cluster directory. Older ones remain in the
/// nodes' stores of CDRs and events until they are pruned.
pub(super) const AUDIT_RECORDS_MAX: usize = 10_000;
/// Default number of audit records in one response.
const LIST_DEFAULT: usize = 100;
/// Maximum total length of one record's text fields in bytes.
const TEXT_BYTES_MAX: usize = 4_096;

/// The most recent audit records, oldest first.
#[derive(Debug, Default, Clone, PartialEq)]
pub(super) struct AuditLog {
    latest: VecDeque<AuditRecord>,
    /// The total number of records ever written, which is the last record's number.
    written: u64,
    /// The history database may delete the records from before this time.
    expired_before_ms: u64,
    /// The number of the last record from a backup, which is not exported again. It is not replicated.
    restored: NotCompared,
}

#[derive(Debug, Default, Clone, Copy)]
struct NotCompared(u64);

impl PartialEq for NotCompared {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl AuditLog {
    pub(super) fn save(&self, snapshot: &mut DirectorySnapshot) {
        snapshot.audit = self.latest.iter().cloned().collect();
        snapshot.audit_next = self.written;
        snapshot.audit_expired_before_ms = self.expired_before_ms;
    }

    pub(super) fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        Self {
            latest: std::mem::take(&mut snapshot.audit).into(),
            written: snapshot.audit_next,
            expired_before_ms: snapshot.audit_expired_before_ms,
            restored: NotCompared(0),
        }
    }

    /// Inserts the audit log from a backup before the existing records. The existing records are
    /// renumbered and rehashed to continue the restored hash chain.
    pub(super) fn prepend(&mut self, restored: Self) {
        let backed_up = restored.written;
        for record in std::mem::replace(self, restored).latest {
            self.write(record.at_ms, record.what.unwrap_or_default());
        }
        self.restored = NotCompared(backed_up.max(self.restored.0));
    }

    fn write(&mut self, at_ms: u64, mut audit: Audit) {
        if audit.of_name != 0 {
            // This record reports the outcome of a request, so link it to that request's audit
            // record. The link is 0 if that record is no longer stored.
            let request_record =
                self.latest.iter().rev().find(|record| audit_id(record) == audit.of_name);
            audit.of = request_record.map_or(0, |record| record.number);
        }
        let before = self.latest.back().map(|last| last.hash.clone()).unwrap_or_default();
        let mut record = AuditRecord {
            number: self.written + 1,
            at_ms,
            what: Some(audit),
            before,
            hash: Vec::new(),
        };
        record.hash = hash(&record).to_vec();
        self.written = record.number;
        self.latest.push_back(record);
        while self.latest.len() > AUDIT_RECORDS_MAX {
            self.latest.pop_front();
        }
    }
}

impl Directory {
    /// Returns the stored audit records, oldest first.
    pub fn audit(&self) -> impl DoubleEndedIterator<Item = &AuditRecord> {
        self.audit.latest.iter()
    }

    /// Returns the records that follow the one with this number, without those of a backup.
    pub fn audit_written_after(&self, number: u64) -> impl Iterator<Item = &AuditRecord> {
        let count = self.audit.written.saturating_sub(number.max(self.audit.restored.0));
        let latest = &self.audit.latest;
        latest.range(latest.len().saturating_sub(count as usize)..)
    }

    /// Returns the time before which the history database may have deleted audit records.
    #[must_use]
    pub const fn audit_expired_before_ms(&self) -> u64 {
        self.audit.expired_before_ms
    }

    /// Lets the history database delete older records, and says so in the log itself.
    pub(super) fn expire_audit(&mut self, before_ms: u64) -> Result<(), Rejection> {
        self.require(Feature::AuditReview, "audit retention requires cluster version 16")?;
        if before_ms <= self.audit.expired_before_ms {
            return Ok(());
        }
        self.audit.expired_before_ms = before_ms;
        let days = self.at_ms.saturating_sub(before_ms) / DAY_MS;
        let subject = format!("audit records that are older than {days} days: delete");
        self.audit_own_action("AuditLog.Expire", &subject)
    }

    /// Returns the total number of audit records ever written.
    #[must_use]
    pub const fn audit_count(&self) -> u64 {
        self.audit.written
    }

    /// Returns up to `limit` audit records: those after the requested number, or else the most
    /// recent ones.
    #[must_use]
    pub fn audit_list(&self, request: &ListAuditRequest) -> AuditList {
        let requested = usize::try_from(request.limit).unwrap_or(AUDIT_RECORDS_MAX);
        let limit = if requested == 0 { LIST_DEFAULT } else { requested.min(AUDIT_RECORDS_MAX) };
        let mut records: Vec<&AuditRecord> =
            self.audit().filter(|record| record.number > request.after).collect();
        match request.after {
            0 => drop(records.drain(..records.len().saturating_sub(limit))),
            _ => records.truncate(limit),
        }
        // `chain_whole` says whether the hash chain is intact. The caller must set it, because
        // verifying the hashes here would block the Raft actor's thread.
        AuditList { lines: records.into_iter().map(to_audit_line).collect(), chain_whole: false }
    }

    /// Writes a record whose texts the directory has limited itself.
    pub(super) fn write_own_audit(&mut self, audit: Audit) {
        self.audit.write(self.at_ms, audit);
    }

    pub(super) fn write_audit(&mut self, audit: Audit) -> Result<(), Rejection> {
        if texts(&audit).iter().map(|text| text.len()).sum::<usize>() > TEXT_BYTES_MAX {
            return Err(reject(
                RejectionCode::LimitReached,
                "cannot write to the audit log: the audit record exceeds the size limit",
            ));
        }
        self.audit.write(self.at_ms, audit);
        Ok(())
    }
}

/// Returns whether every record matches its hash and links to the record before it.
#[must_use]
pub fn is_chain_intact(lines: &[AuditLine]) -> bool {
    let follows =
        |pair: &[AuditLine]| pair[1].before == pair[0].hash && pair[1].number == pair[0].number + 1;
    let hash = |line: &AuditLine| {
        let AuditLine { number, at_ms, of, before, .. } = line;
        let texts = [&line.who, &line.role, &line.method, &line.subject, &line.outcome, &line.from];
        AuditHashInput {
            previous_hash: before,
            number: *number,
            at_ms: *at_ms,
            request_number: *of,
            texts: texts.map(String::as_str),
        }
        .hash()
    };
    lines.windows(2).all(follows) && lines.iter().all(|line| line.hash == hash(line))
}

fn audit_id(record: &AuditRecord) -> u64 {
    record.what.as_ref().map_or(0, |audit| audit.name)
}

fn texts(audit: &Audit) -> [&str; 6] {
    [&audit.who, &audit.role, &audit.method, &audit.subject, &audit.outcome, &audit.from]
}

fn hash(record: &AuditRecord) -> [u8; 32] {
    let none = Audit::default();
    let audit = record.what.as_ref().unwrap_or(&none);
    let (number, at_ms, of) = (record.number, record.at_ms, audit.of);
    AuditHashInput {
        previous_hash: &record.before,
        number,
        at_ms,
        request_number: of,
        texts: texts(audit),
    }
    .hash()
}

fn to_audit_line(record: &AuditRecord) -> AuditLine {
    let audit = record.what.clone().unwrap_or_default();
    AuditLine {
        number: record.number,
        at_ms: record.at_ms,
        who: audit.who,
        role: audit.role,
        method: audit.method,
        subject: audit.subject,
        outcome: audit.outcome,
        of: audit.of,
        from: audit.from,
        before: record.before.clone(),
        hash: record.hash.clone(),
    }
}

#[cfg(test)]
mod tests {
    use proto::v1::{BootstrapCluster, CommandId, DirectoryEntry, directory_entry::Kind};

    use super::*;

    fn bootstrapped(cluster_version: u32) -> Directory {
        let mut directory = Directory::default();
        let found = BootstrapCluster {
            cluster: "c".into(),
            secret: vec![7; 32],
            rules: cluster_version,
            ..BootstrapCluster::default()
        };
        directory
            .apply(DirectoryEntry { at_ms: 1, id: None, kind: Some(Kind::Found(found)) })
            .expect("the cluster is bootstrapped");
        directory
    }

    fn write(
        directory: &mut Directory,
        at_ms: u64,
        name: u64,
        audit: Audit,
    ) -> Result<(), Rejection> {
        let id = Some(CommandId { sender: 0, number: name });
        directory.apply(DirectoryEntry {
            at_ms,
            id,
            kind: Some(Kind::Audit(Audit { name, ..audit })),
        })
    }

    fn audit(who: &str) -> Audit {
        Audit {
            who: who.into(),
            role: "admin".into(),
            method: "Admin.Apply".into(),
            ..Audit::default()
        }
    }

    #[test]
    fn records_are_chained_and_outcomes_link_to_requests() {
        let mut directory = bootstrapped(4);
        write(&mut directory, 10, 77, audit("anna")).expect("the write succeeds");
        write(&mut directory, 11, 78, audit("bert")).expect("the write succeeds");
        // A record that is retried under another leader is not written twice.
        write(&mut directory, 12, 78, audit("bert"))
            .expect("a retried entry returns the original result");
        let done = Audit { of_name: 77, outcome: "done".into(), ..audit("anna") };
        write(&mut directory, 13, 79, done).expect("the write succeeds");
        let list = directory.audit_list(&ListAuditRequest::default());
        assert!(is_chain_intact(&list.lines));
        let actual: Vec<_> = list
            .lines
            .iter()
            .map(|line| (line.number, line.who.as_str(), line.of, line.at_ms))
            .collect();
        assert_eq!(actual, [(1, "anna", 0, 10), (2, "bert", 0, 11), (3, "anna", 1, 13)]);
        assert!(list.lines[0].before.is_empty() && list.lines[2].before == list.lines[1].hash);
        assert_eq!(directory.version(), 1, "audit records do not change the configuration version");
        assert_eq!(
            Directory::restore(&directory.save()).expect("the snapshot is restored"),
            directory
        );
        let after = directory.audit_list(&ListAuditRequest { after: 1, limit: 1 });
        assert_eq!(after.lines.iter().map(|line| line.number).collect::<Vec<_>>(), [2]);
    }

    #[test]
    fn changed_or_removed_record_breaks_the_chain() {
        let mut directory = bootstrapped(4);
        (1..=5).for_each(|name| {
            write(&mut directory, name, name, audit("anna")).expect("the write succeeds")
        });
        let is_intact = |directory: &Directory| {
            is_chain_intact(&directory.audit_list(&ListAuditRequest::default()).lines)
        };
        assert!(is_intact(&directory));
        let mut changed = directory.clone();
        changed.audit.latest[2].what.as_mut().expect("the audit record has content").who =
            "bert".into();
        assert!(!is_intact(&changed));
        // If a tampered record's hash is recomputed, the next record's link reveals the change.
        changed.audit.latest[2].hash = hash(&changed.audit.latest[2]).to_vec();
        assert!(!is_intact(&changed));
        let mut missing = directory.clone();
        missing.audit.latest.remove(2);
        assert!(!is_intact(&missing));
        directory.audit.latest.swap(1, 2);
        assert!(!is_intact(&directory));
    }

    #[test]
    fn oldest_records_are_dropped_and_numbering_continues() {
        let mut directory = bootstrapped(4);
        let many = AUDIT_RECORDS_MAX as u64 + 10;
        (1..=many).for_each(|name| {
            write(&mut directory, name, name, audit("a")).expect("the write succeeds")
        });
        assert_eq!((directory.audit().count(), directory.audit_count()), (AUDIT_RECORDS_MAX, many));
        assert_eq!(directory.audit().next().map(|record| record.number), Some(11));
        let all = directory.audit_list(&ListAuditRequest { after: 0, limit: u32::MAX });
        assert!(is_chain_intact(&all.lines) && all.lines.len() == AUDIT_RECORDS_MAX);
        // Log the outcome of request 1, whose own audit record has been evicted. The link to that
        // record must be 0.
        let done = Audit { of_name: 1, outcome: "done".into(), ..audit("a") };
        write(&mut directory, many, many + 1, done).expect("the write succeeds");
        assert_eq!(
            directory.audit().last().and_then(|record| record.what.as_ref()).map(|what| what.of),
            Some(0)
        );
    }

    #[test]
    fn old_cluster_version_and_oversized_record_are_rejected() {
        let refused = write(&mut bootstrapped(3), 1, 1, audit("anna"))
            .expect_err("the entry is rejected at an older cluster version");
        assert_eq!(refused.code(), RejectionCode::WrongState);
        let oversized = Audit { subject: "x".repeat(TEXT_BYTES_MAX + 1), ..Audit::default() };
        let mut directory = bootstrapped(4);
        assert_eq!(
            write(&mut directory, 1, 1, oversized)
                .expect_err("an oversized audit record is rejected")
                .code(),
            RejectionCode::LimitReached
        );
        assert_eq!(directory.audit_count(), 0);
    }
}
