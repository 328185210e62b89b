//! A model of the SQL database's rules for leasing dial permits and ingesting attempt records
//! (`docs/adr/0082`), and for recovering from a rewind (`docs/adr/0083`). Each method is one
//! transaction. The journal is the real one.

mod recovery;

use std::collections::{BTreeMap, BTreeSet};

use journal::Journal;
use proto::v1::{
    AttemptOutcome, AttemptStage, CampaignAttemptRecord, DialPermit, JournalCampaignState,
    JournalDoNotCall, PermitDemand, journal_change, record,
};

use crate::{
    injected_bugs::Mutant,
    simulation_scenario::{ContactBehaviour, unix_ms},
};

/// A contact is dialled again after a busy line or a carrier failure, up to this many attempts. No
/// other outcome is retried.
pub(crate) const ATTEMPTS_MAX: usize = 2;
/// How long the shard may accept a permit.
const OFFER_MS: u64 = 5_000;
/// How long a permit may be dialled, unless the calling hours end earlier.
const DIAL_MS: u64 = 30_000;
/// The first attempt ID, which is above the IDs of inbound calls.
const FIRST_ATTEMPT: u64 = 0xa77e_0000_0000;

#[derive(Clone, Debug)]
struct ContactRow {
    campaign: String,
    number: String,
    opens_ms: u64,
    closes_ms: u64,
    /// False while an attempt is in progress, and once the contact is done.
    is_due: bool,
    attempts: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum AttemptState {
    Leased { offer_by_ms: u64 },
    Accepted,
}

/// Everything that a rewind takes back in time.
#[derive(Clone, Debug, Default)]
struct Tables {
    /// The contacts, of whom those whose calling hours end first are leased first.
    contacts: Vec<ContactRow>,
    /// The attempts in progress, each with the index of its contact.
    open: BTreeMap<u64, (usize, AttemptState)>,
    outcomes: BTreeMap<u64, AttemptOutcome>,
    do_not_call: BTreeSet<String>,
    stopped_campaigns: BTreeSet<String>,
    /// The number of the shard's records that have been stored or skipped.
    export_cursor: usize,
    journal_position: u64,
    /// The number of permits that have been leased.
    permits_total: u64,
    /// After a rewind has lost permits, nothing is leased until a watermark of this time is stored.
    awaited_watermark_ms: Option<u64>,
}

#[derive(Debug)]
pub(crate) struct CampaignDatabase {
    tables: Tables,
    /// The state of a lagging standby, or of the latest backup.
    backup: Tables,
    journal: Journal,
    /// Real attempt IDs are random, so they are not issued again after a rewind.
    next_attempt: u64,
    mutant: Option<Mutant>,
}

impl CampaignDatabase {
    pub(crate) fn new(contacts: &[ContactBehaviour], mutant: Option<Mutant>) -> Self {
        let row = |contact: &ContactBehaviour| ContactRow {
            campaign: contact.campaign.clone(),
            number: contact.number.clone(),
            opens_ms: unix_ms(contact.calling_hours_us.start) + 1,
            closes_ms: unix_ms(contact.calling_hours_us.end),
            is_due: true,
            attempts: 0,
        };
        let mut contacts: Vec<_> = contacts.iter().map(row).collect();
        contacts.sort_by_key(|contact| contact.closes_ms);
        let tables = Tables { contacts, ..Tables::default() };
        let backup = tables.clone();
        Self { tables, backup, journal: Journal::default(), next_attempt: FIRST_ATTEMPT, mutant }
    }

    /// Stores an attempt for each permit that it returns. `now_ms` is the leader's time.
    pub(crate) fn lease(&mut self, now_ms: u64, demand: &PermitDemand) -> Vec<DialPermit> {
        self.recover();
        if self.is_suspended()
            || self.tables.awaited_watermark_ms.is_some()
            || self.tables.stopped_campaigns.contains(&demand.campaign)
        {
            return Vec::new();
        }

        let Tables { contacts, open, do_not_call, .. } = &mut self.tables;
        let allowed = contacts.iter_mut().enumerate().filter(|(_, contact)| {
            contact.is_due
                && contact.campaign == demand.campaign
                && (contact.opens_ms..contact.closes_ms).contains(&now_ms)
                && !do_not_call.contains(&contact.number)
        });
        let offer_by_ms = now_ms + OFFER_MS;
        let mut permits = Vec::new();
        for (index, contact) in allowed.take(demand.permits as usize) {
            contact.is_due = false;
            self.next_attempt += 1;
            open.insert(self.next_attempt, (index, AttemptState::Leased { offer_by_ms }));
            let ignores_hours = self.mutant == Some(Mutant::PermitOutlivesHours);
            let closes_ms = if ignores_hours { u64::MAX } else { contact.closes_ms };
            permits.push(DialPermit {
                attempt: self.next_attempt,
                campaign: contact.campaign.clone(),
                contact: index as u64 + 1,
                number: contact.number.clone(),
                offer_by_ms,
                dial_by_ms: closes_ms.min(now_ms + DIAL_MS),
                ..DialPermit::default()
            });
        }
        if !permits.is_empty() {
            self.commit_permits(permits.len(), offer_by_ms);
        }
        permits
    }

    /// Returns true if only a watermark of the shard can tell what has become of some permits.
    pub(crate) fn needs_watermark(&mut self, now_ms: u64) -> bool {
        self.recover();
        self.tables.awaited_watermark_ms.is_some() || !self.expired_leases(now_ms).is_empty()
    }

    pub(crate) fn add_do_not_call(&mut self, number: String) {
        let entry = JournalDoNotCall { number, ..JournalDoNotCall::default() };
        self.commit_change(journal_change::Kind::DoNotCall(entry));
    }

    pub(crate) fn stop_campaign(&mut self, campaign: String) {
        let state =
            JournalCampaignState { campaign, state: "stopped".into(), ..Default::default() };
        self.commit_change(journal_change::Kind::CampaignState(state));
    }

    /// Returns the index of the next record that the database needs.
    pub(crate) const fn export_cursor(&self) -> usize {
        self.tables.export_cursor
    }

    /// Stores the shard's records after the export cursor. The nodes no longer hold those before
    /// the index `first_held`.
    pub(crate) fn ingest(&mut self, records: &[record::Kind], first_held: usize) {
        self.recover();
        if self.tables.export_cursor < first_held {
            self.ingest_gap();
        }
        for record in &records[self.tables.export_cursor.max(first_held)..] {
            match record {
                record::Kind::CampaignAttempt(attempt) => self.ingest_attempt(attempt),
                record::Kind::PermitWatermark(watermark) => self.ingest_watermark(watermark.at_ms),
                _ => {}
            }
        }
        self.tables.export_cursor = records.len();
    }

    /// Returns the outcome of each attempt that has ended.
    pub(crate) const fn outcomes(&self) -> &BTreeMap<u64, AttemptOutcome> {
        &self.tables.outcomes
    }

    pub(crate) fn open_attempts(&self) -> impl Iterator<Item = u64> + '_ {
        self.tables.open.keys().copied()
    }

    /// Returns the leased attempts whose time to be offered has passed.
    fn expired_leases(&self, now_ms: u64) -> Vec<u64> {
        let is_expired = |state: AttemptState| match state {
            AttemptState::Leased { offer_by_ms } => offer_by_ms <= now_ms,
            AttemptState::Accepted => false,
        };
        let expired = self.tables.open.iter().filter(|(_, (_, state))| is_expired(*state));
        expired.map(|(id, _)| *id).collect()
    }

    /// Handles lost records. Any attempt in progress may have been dialled meanwhile, and so may
    /// any contact whose attempt a rewind has lost.
    fn ingest_gap(&mut self) {
        if self.tables.awaited_watermark_ms.is_some() {
            self.suspend();
        }
        for attempt in self.open_attempts().collect::<Vec<_>>() {
            self.end_attempt(attempt, AttemptOutcome::Unknown);
        }
    }

    fn ingest_watermark(&mut self, at_ms: u64) {
        for attempt in self.expired_leases(at_ms) {
            self.end_attempt(attempt, AttemptOutcome::NotDialled);
        }
        self.tables.awaited_watermark_ms.take_if(|awaited_ms| at_ms >= *awaited_ms);
    }

    fn ingest_attempt(&mut self, record: &CampaignAttemptRecord) {
        // A record restores an attempt that a rewind has lost.
        let Tables { contacts, open, outcomes, .. } = &mut self.tables;
        let index = record.contact as usize - 1;
        if contacts[index].is_due && !outcomes.contains_key(&record.attempt) {
            contacts[index].is_due = false;
            open.insert(record.attempt, (index, AttemptState::Accepted));
        }

        if record.stage() == AttemptStage::Ended {
            self.end_attempt(record.attempt, record.outcome());
        } else if let Some((_, state)) = open.get_mut(&record.attempt) {
            *state = AttemptState::Accepted;
        }
    }

    fn end_attempt(&mut self, attempt: u64, outcome: AttemptOutcome) {
        let Some((index, _)) = self.tables.open.remove(&attempt) else { return };
        self.tables.outcomes.insert(attempt, outcome);
        let contact = &mut self.tables.contacts[index];
        contact.attempts += usize::from(outcome != AttemptOutcome::NotDialled);
        contact.is_due = match outcome {
            AttemptOutcome::NotDialled => true,
            AttemptOutcome::Busy | AttemptOutcome::CarrierFailure => {
                contact.attempts < ATTEMPTS_MAX
            }
            AttemptOutcome::Unknown => self.mutant == Some(Mutant::UnknownAttemptRetried),
            _ => false,
        };
    }
}
