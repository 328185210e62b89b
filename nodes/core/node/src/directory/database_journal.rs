//! Applies workers' writes to the journal of the history database, and audits its rewinds. The
//! crate `journal` has the rules (ADR 0083).

use api_types::TenantName;
use cluster_version::Feature;
use journal::Journal;
use proto::v1::{
    Audit, DatabaseCopy, DatabaseRewind, JournalRead, JournalRecovery, JournalReply, JournalWrite,
    Rejection, RejectionCode, journal_write::Kind,
};

use super::{Directory, reject, retention_changes::expiry_records};

/// The most bytes of a rewind's description that the audit log keeps.
const AUDIT_BYTES_MAX: usize = 4_000;

/// This many rewinds of one tenant within the window mean that workers write to two servers.
const SPLIT_BRAIN_REWINDS: usize = 5;
const SPLIT_BRAIN_WINDOW_MS: u64 = 20_000;
/// The least time between two recoveries of a tenant that is suspended for that reason.
const SPLIT_BRAIN_REFUSAL_MS: u64 = 600_000;
const SPLIT_BRAIN: &str = "the database went back in time again and again, so workers may be writing to \
    two primaries (split brain); stop the old one";

impl Directory {
    /// Returns the journal of the history database.
    pub const fn journal(&self) -> &Journal {
        &self.journal
    }

    /// Returns the copy by which the history database became the cluster's, if there was one.
    pub const fn database_copy(&self) -> Option<&DatabaseCopy> {
        self.database_copy.as_ref()
    }

    pub(crate) fn read_journal(&self, read: &JournalRead) -> JournalReply {
        match self.check_journal_access(&read.database) {
            Ok(()) => {
                let tenant = read.tenants.first().filter(|_| read.with_retention_policy);
                let retention_policy = tenant.map(|it| self.protecting_policy(TenantName::new(it)));
                JournalReply { retention_policy, ..self.journal.read(read) }
            }
            Err(rejection) => JournalReply {
                error: rejection.detail,
                is_rejected: true,
                ..JournalReply::default()
            },
        }
    }

    pub(super) fn write_journal(&mut self, write: JournalWrite) -> Result<(), Rejection> {
        let JournalWrite { database, tenant, kind } = write;
        if matches!(&kind, Some(Kind::Copied(copy)) if self.database_copy.as_ref() == Some(copy)) {
            return Ok(());
        }
        self.check_journal_access(&database)?;
        match kind {
            Some(Kind::Append(entry)) if !tenant.is_empty() => {
                let conflict =
                    "another transaction changed the journal at the same time; try again";
                let is_repeated = entry.position == self.journal.position(&tenant);
                let expiries =
                    if is_repeated { Vec::new() } else { expiry_records(&tenant, &entry) };
                let appended = self.journal.append(&tenant, entry, self.at_ms);
                appended.map_err(|_| reject(RejectionCode::Stale, conflict))?;
                expiries
                    .iter()
                    .try_for_each(|(method, subject)| self.audit_own_action(method, subject))
            }
            Some(Kind::Confirm(position)) => {
                self.journal.confirm(&tenant, position);
                Ok(())
            }
            Some(Kind::BufferSms(reply)) => {
                let full = "the tenant's buffer of SMS opt-outs is full";
                let buffered = self.journal.buffer_sms(&tenant, reply);
                buffered.map_err(|_| reject(RejectionCode::WrongState, full))
            }
            Some(Kind::ReleaseSms(release)) => {
                self.journal.release_sms(&tenant, &release.ids);
                Ok(())
            }
            Some(Kind::Recover(mut recovery)) => {
                self.check_split_brain(&tenant, &mut recovery)?;
                match self.journal.recover(&tenant, recovery, self.at_ms) {
                    Some(rewind) => {
                        self.audit_own_action("HistoryDatabase.Rewind", &describe(&rewind))
                    }
                    None => Ok(()),
                }
            }
            Some(Kind::Copied(copy)) if !copy.target_id.is_empty() => {
                let subject = format!("switched to the verified copy of {} rows", copy.rows_copied);
                self.history_database.clone_from(&copy.target_id);
                self.database_copy = Some(copy);
                self.audit_own_action("HistoryDatabase.Switch", &subject)
            }
            Some(Kind::Append(_) | Kind::Copied(_)) | None => {
                Err(reject(RejectionCode::Invalid, "the write to the journal is incomplete"))
            }
        }
    }

    /// Ends the suspension of the tenant with this display name, or of all if it is empty.
    pub(super) fn resume_database(&mut self, selection: &str) -> Result<(), Rejection> {
        self.check_journal_version()?;
        self.journal.resume(Some(selection).filter(|name| !name.is_empty()));
        self.acknowledge_losses(selection);
        Ok(())
    }

    /// Continues the journal of a backup whose tenants have been restored.
    pub(super) fn restore_journal(&mut self, mut journal: Journal) {
        if self.check_journal_version().is_ok() {
            if Feature::TimeRepair.is_enabled(self.cluster_version) {
                journal.leave_future_positions(self.at_ms);
            }
            journal.continue_after_restore(self.tenants().map(|row| row.name.as_str()), self.at_ms);
            self.journal = journal;
        }
    }

    /// Suspends a tenant whose database keeps going back in time, and then refuses further recoveries
    /// for a while. With two primaries, each recovery of one would otherwise rewind the other.
    fn check_split_brain(
        &self,
        tenant_key: &str,
        recovery: &mut JournalRecovery,
    ) -> Result<(), Rejection> {
        let Some(rewind) = recovery.rewind.as_mut().filter(|_| recovery.position != 0) else {
            return Ok(());
        };
        let mut suspensions = self.journal.suspensions();
        let is_split = suspensions
            .any(|it| it.tenant == tenant_key && it.reasons.iter().any(|it| it == SPLIT_BRAIN));
        let window_ms = if is_split { SPLIT_BRAIN_REFUSAL_MS } else { SPLIT_BRAIN_WINDOW_MS };
        let is_recent =
            |it: &&DatabaseRewind| it.tenant == tenant_key && it.at_ms + window_ms > self.at_ms;
        let recent = self.journal.rewinds(self.at_ms).filter(is_recent).count();

        if is_split && recent > 0 {
            return Err(reject(RejectionCode::WrongState, SPLIT_BRAIN));
        }
        if recent + 1 >= SPLIT_BRAIN_REWINDS {
            rewind.suspension_reasons.push(SPLIT_BRAIN.to_owned());
        }
        Ok(())
    }

    fn check_journal_version(&self) -> Result<(), Rejection> {
        let why = "the journal needs cluster version 15; run `cordctl upgrade finish`";
        self.require(Feature::DatabaseJournal, why)
    }

    /// Fences a database that has been detached or replaced by its copy.
    fn check_journal_access(&self, database: &str) -> Result<(), Rejection> {
        self.check_journal_version()?;
        if self.history_database() != Some(database) {
            let why = "the worker's --database is not the cluster's history database";
            return Err(reject(RejectionCode::WrongState, why));
        }
        Ok(())
    }

    pub(super) fn audit_own_action(
        &mut self,
        method: &str,
        subject: &str,
    ) -> Result<(), Rejection> {
        self.write_audit(Audit {
            who: "cordboard".into(),
            role: "node".into(),
            method: method.into(),
            subject: subject
                .char_indices()
                .take_while(|(at, _)| *at < AUDIT_BYTES_MAX)
                .map(|it| it.1)
                .collect(),
            outcome: "done".into(),
            ..Audit::default()
        })
    }
}

/// Describes a rewind, starting with what matters most.
fn describe(rewind: &DatabaseRewind) -> String {
    let mut parts = vec![match rewind.tenant.as_str() {
        "" => "the history database went back in time".to_owned(),
        tenant => format!("tenant {tenant}: the history database went back in time"),
    }];
    for (label, items) in [
        ("suspended", &rewind.suspension_reasons),
        ("lost", &rewind.lost),
        ("recovered", &rewind.recovered),
    ] {
        if !items.is_empty() {
            parts.push(format!("{label}: {}", items.join(", ")));
        }
    }
    parts.join(". ")
}

#[cfg(test)]
mod tests {
    use proto::v1::{DirectoryEntry, JournalEntry, RestoreDirectory, directory_entry};

    use super::*;
    use crate::directory::tests::at_cluster_version;

    fn apply(directory: &mut Directory, kind: directory_entry::Kind) -> Result<(), Rejection> {
        directory.apply(DirectoryEntry { at_ms: 9_000, id: None, kind: Some(kind) })
    }

    fn write(directory: &mut Directory, database: &str, kind: Kind) -> Result<(), Rejection> {
        let write =
            JournalWrite { database: database.into(), tenant: "main".into(), kind: Some(kind) };
        apply(directory, directory_entry::Kind::WriteJournal(write))
    }

    fn attached(version: u32) -> Directory {
        let mut directory = at_cluster_version(version);
        apply(&mut directory, directory_entry::Kind::AttachDatabase("a".into()))
            .expect("it is attached");
        directory
    }

    fn append(position: u64) -> Kind {
        Kind::Append(JournalEntry { position, id: position, ..JournalEntry::default() })
    }

    #[test]
    fn journal_waits_for_its_cluster_version() {
        let mut directory = attached(14);
        let before = directory.save();
        write(&mut directory, "a", append(1)).expect_err("version 14 has no journal");
        assert_eq!(directory.save(), before);
    }

    #[test]
    fn copy_fences_its_source() {
        let mut directory = attached(15);
        write(&mut directory, "a", append(1)).expect("the database is attached");
        let copy = Kind::Copied(DatabaseCopy { target_id: "b".into(), ..DatabaseCopy::default() });
        write(&mut directory, "a", copy.clone()).expect("the source is attached");
        let mut directory = Directory::restore(&directory.save()).expect("the snapshot is valid");
        write(&mut directory, "a", copy).expect("a repeated switch changes nothing");
        write(&mut directory, "a", append(2)).expect_err("the source is fenced");
        write(&mut directory, "b", append(2)).expect("the copy continues the journal");
    }

    #[test]
    fn repeated_rewinds_suspend_the_tenant_and_fence_the_other_server() {
        let mut directory = attached(15);
        write(&mut directory, "a", append(1)).expect("the database is attached");
        let rewind =
            Some(DatabaseRewind { recovered: vec!["1 erasure".into()], ..Default::default() });
        let recover = Kind::Recover(JournalRecovery { position: 1, rewind, ..Default::default() });
        for _ in 0..SPLIT_BRAIN_REWINDS {
            assert!(!directory.journal().is_suspended("main"));
            write(&mut directory, "a", recover.clone()).expect("the recovery is accepted");
        }
        assert!(directory.journal().is_suspended("main"));
        write(&mut directory, "a", recover.clone())
            .expect_err("the server that is behind stays behind");
        apply(&mut directory, directory_entry::Kind::ResumeDatabase(String::new()))
            .expect("it is resumed");
        write(&mut directory, "a", recover).expect("the remaining server can be recovered");
    }

    #[test]
    fn restore_passes_the_original_cluster_even_after_a_clock_was_ahead() {
        let mut directory = attached(16);
        let mut journal = Journal::default();
        journal.continue_after_restore(["main"].into_iter(), 200 * 86_400_000);
        let saved = journal.position("main");

        directory.restore_journal(journal);
        assert!(directory.journal().position("main") > saved + 1_000);
    }

    #[test]
    fn rewind_is_audited_and_a_restore_moves_the_journal_ahead() {
        let mut directory = attached(15);
        write(&mut directory, "a", append(1)).expect("the database is attached");
        let rewind =
            Some(DatabaseRewind { lost: vec!["2 imported contacts".into()], ..Default::default() });
        write(&mut directory, "a", Kind::Recover(JournalRecovery { rewind, ..Default::default() }))
            .expect("the report is accepted");
        let audited =
            directory.audit().last().and_then(|record| record.what.clone()).unwrap_or_default();
        assert_eq!(
            audited.subject,
            "tenant main: the history database went back in time. lost: 2 imported contacts"
        );

        let snapshot = directory.begin_backup(|_| String::new()).finish();
        let mut restored = at_cluster_version(15);
        apply(
            &mut restored,
            directory_entry::Kind::Restore(RestoreDirectory { snapshot, ..Default::default() }),
        )
        .expect("the backup is restored");
        assert!(restored.journal().position("main") > 1_000_000);
    }
}
