//! Rewinds the database model, and recovers it from the journal as `history-db` does.

use proto::v1::{
    DatabaseRewind, JournalChange, JournalEntry, JournalRead, JournalRecovery, JournalReply,
    JournalTotal, journal_change::Kind as Change, journal_total,
};

use super::{CampaignDatabase, Tables};
use crate::injected_bugs::Mutant;

/// The tenant's name in the journal.
const TENANT: &str = "main";
/// No run lasts long enough for the journal to expire an entry, so its clock stands still.
const JOURNAL_TIME_MS: u64 = 0;

impl CampaignDatabase {
    pub(crate) fn back_up(&mut self) {
        self.backup.clone_from(&self.tables);
    }

    /// Takes the tables back to the last backup. Only the next transaction can notice that.
    pub(crate) fn rewind(&mut self) {
        self.tables.clone_from(&self.backup);
    }

    /// Returns true if the campaigns wait for an admin, who never comes in a simulation.
    pub(crate) fn is_suspended(&self) -> bool {
        self.journal.is_suspended(TENANT)
    }

    pub(super) fn suspend(&mut self) {
        let suspension_reasons = vec!["the records of campaign calls are missing".to_owned()];
        let rewind = Some(DatabaseRewind { suspension_reasons, ..DatabaseRewind::default() });
        let recovery = JournalRecovery { rewind, ..JournalRecovery::default() };
        self.journal.recover(TENANT, recovery, JOURNAL_TIME_MS);
    }

    pub(super) fn commit_change(&mut self, change: Change) {
        self.recover();
        self.tables.apply(&change);
        let changes = vec![JournalChange { kind: Some(change) }];
        self.commit(JournalEntry { changes, ..JournalEntry::default() });
    }

    pub(super) fn commit_permits(&mut self, count: usize, valid_until_ms: u64) {
        self.tables.permits_total += count as u64;
        let total = JournalTotal {
            kind: journal_total::Kind::DialPermits.into(),
            total: self.tables.permits_total,
            valid_until_ms,
            ..JournalTotal::default()
        };
        self.commit(JournalEntry { totals: vec![total], ..JournalEntry::default() });
    }

    /// Applies the journal's entries that the tables lack. Every transaction starts with this.
    pub(super) fn recover(&mut self) {
        let head = self.journal.position(TENANT);
        if self.tables.journal_position == head {
            return;
        }

        let mut page = self.read_after(self.tables.journal_position);
        for permits in &page.totals {
            self.tables.permits_total = permits.total;
            if self.mutant != Some(Mutant::AttemptsLostInRewind) {
                let awaited_ms = &mut self.tables.awaited_watermark_ms;
                *awaited_ms = Some(permits.valid_until_ms).max(*awaited_ms);
            }
        }

        while let Some(last) = page.entries.last().map(|entry| entry.position) {
            let changes = page.entries.into_iter().flat_map(|entry| entry.changes);
            for change in changes.filter_map(|change| change.kind) {
                let is_lost = matches!(
                    (&change, self.mutant),
                    (Change::DoNotCall(_), Some(Mutant::DoNotCallLostInRewind))
                        | (Change::CampaignState(_), Some(Mutant::StopLostInRewind))
                );
                if !is_lost {
                    self.tables.apply(&change);
                }
            }
            page = self.read_after(last);
        }
        self.tables.journal_position = head;
    }

    fn commit(&mut self, entry: JournalEntry) {
        self.tables.journal_position += 1;
        let position = self.tables.journal_position;
        let entry = JournalEntry { position, id: position, ..entry };
        let appended = self.journal.append(TENANT, entry, JOURNAL_TIME_MS);
        appended.expect("the transaction has recovered the tables");
        self.journal.confirm(TENANT, position);
    }

    fn read_after(&self, position: u64) -> JournalReply {
        let tenants = vec![TENANT.to_owned()];
        self.journal.read(&JournalRead { tenants, after: Some(position), ..JournalRead::default() })
    }
}

impl Tables {
    fn apply(&mut self, change: &Change) {
        match change {
            Change::DoNotCall(entry) => _ = self.do_not_call.insert(entry.number.clone()),
            Change::CampaignState(it) => _ = self.stopped_campaigns.insert(it.campaign.clone()),
            other => unreachable!("the model makes no change like {other:?}"),
        }
    }
}
