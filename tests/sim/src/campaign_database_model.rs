//! A model of the SQL database's rules for leasing dial permits and ingesting attempt records
//! (`docs/adr/0082`). Each method is one transaction.

use std::collections::{BTreeMap, BTreeSet};

use proto::v1::{
    AttemptOutcome, AttemptStage, CampaignAttemptRecord, DialPermit, PermitDemand, record,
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

#[derive(Debug)]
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

#[derive(Debug)]
pub(crate) struct CampaignDatabase {
    /// The contacts, of whom those whose calling hours end first are leased first.
    contacts: Vec<ContactRow>,
    /// The attempts in progress, each with the index of its contact.
    open: BTreeMap<u64, (usize, AttemptState)>,
    outcomes: BTreeMap<u64, AttemptOutcome>,
    do_not_call: BTreeSet<String>,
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
        Self {
            contacts,
            open: BTreeMap::new(),
            outcomes: BTreeMap::new(),
            do_not_call: BTreeSet::new(),
            next_attempt: FIRST_ATTEMPT,
            mutant,
        }
    }

    /// Stores an attempt for each permit that it returns. `now_ms` is the leader's time.
    pub(crate) fn lease(&mut self, now_ms: u64, demand: &PermitDemand) -> Vec<DialPermit> {
        let allowed = self.contacts.iter_mut().enumerate().filter(|(_, contact)| {
            contact.is_due
                && contact.campaign == demand.campaign
                && (contact.opens_ms..contact.closes_ms).contains(&now_ms)
                && !self.do_not_call.contains(&contact.number)
        });
        let mut permits = Vec::new();
        for (index, contact) in allowed.take(demand.permits as usize) {
            contact.is_due = false;
            self.next_attempt += 1;
            let offer_by_ms = now_ms + OFFER_MS;
            self.open.insert(self.next_attempt, (index, AttemptState::Leased { offer_by_ms }));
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
        permits
    }

    /// Returns the leased attempts whose time to be offered has passed.
    pub(crate) fn expired_leases(&self, now_ms: u64) -> Vec<u64> {
        let is_expired = |state: AttemptState| match state {
            AttemptState::Leased { offer_by_ms } => offer_by_ms <= now_ms,
            AttemptState::Accepted => false,
        };
        self.open.iter().filter(|(_, (_, state))| is_expired(*state)).map(|(id, _)| *id).collect()
    }

    pub(crate) fn add_do_not_call(&mut self, number: String) {
        self.do_not_call.insert(number);
    }

    pub(crate) fn ingest(&mut self, record: &record::Kind) {
        match record {
            record::Kind::CampaignAttempt(attempt) => self.ingest_attempt(attempt),
            record::Kind::PermitWatermark(watermark) => {
                for attempt in self.expired_leases(watermark.at_ms) {
                    self.end_attempt(attempt, AttemptOutcome::NotDialled);
                }
            }
            _ => {}
        }
    }

    /// Handles lost records. Any attempt in progress may have been dialled meanwhile.
    pub(crate) fn ingest_gap(&mut self) {
        for attempt in self.open.keys().copied().collect::<Vec<_>>() {
            self.end_attempt(attempt, AttemptOutcome::Unknown);
        }
    }

    /// Returns the outcome of each attempt that has ended.
    pub(crate) const fn outcomes(&self) -> &BTreeMap<u64, AttemptOutcome> {
        &self.outcomes
    }

    pub(crate) fn open_attempts(&self) -> impl Iterator<Item = u64> + '_ {
        self.open.keys().copied()
    }

    fn ingest_attempt(&mut self, record: &CampaignAttemptRecord) {
        if record.stage() == AttemptStage::Ended {
            self.end_attempt(record.attempt, record.outcome());
        } else if let Some((_, state)) = self.open.get_mut(&record.attempt) {
            *state = AttemptState::Accepted;
        }
    }

    fn end_attempt(&mut self, attempt: u64, outcome: AttemptOutcome) {
        let Some((index, _)) = self.open.remove(&attempt) else { return };
        self.outcomes.insert(attempt, outcome);
        let contact = &mut self.contacts[index];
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
