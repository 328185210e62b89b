//! The rows of one tenant that a transaction reads and changes. They are loaded and written in a few
//! statements, however many attempts the transaction handles.

use std::collections::{BTreeMap, BTreeSet};

use api_types::{
    TenantName, WebhookEventType,
    v1::{
        Campaign, CampaignHolidays, CampaignTask, ContactPurpose, DateHours, DoNotCallEntry,
        JournalCampaignState, WebhookSubscription, journal_change,
    },
};
use serde_json::json;

use super::{
    attempt_row::Attempt,
    campaign_row::{CampaignRow, CampaignState, creation_time},
    contact_row::{Contact, ContactKey, ContactState},
    sms_attempts,
};
use crate::{
    Error, Transaction, do_not_call,
    webhook_outbox::{self, WorkerEvent, short_hash},
};

/// Rows by key, together with their stored values, so that only changed rows are written.
pub(super) struct Rows<K, V> {
    pub(super) current: BTreeMap<K, V>,
    stored: BTreeMap<K, V>,
}

impl<K: Ord + Copy, V: Clone + PartialEq> Rows<K, V> {
    const fn new() -> Self {
        Self { current: BTreeMap::new(), stored: BTreeMap::new() }
    }

    /// Adds a row as it was read, unless it is already present.
    fn add_stored(&mut self, key: K, row: V) {
        self.current.entry(key).or_insert_with(|| row.clone());
        self.stored.entry(key).or_insert(row);
    }

    fn changed(&self) -> Vec<&V> {
        let changed = self.current.iter().filter(|(key, row)| self.stored.get(key) != Some(row));
        changed.map(|(_, row)| row).collect()
    }
}

pub(super) struct WorkingSet<'a> {
    pub(super) tenant: TenantName<&'a str>,
    /// All of the tenant's campaigns.
    pub(super) campaigns: Rows<i64, CampaignRow>,
    pub(super) contacts: Rows<ContactKey, Contact>,
    pub(super) attempts: Rows<u64, Attempt>,
    /// The entries to add to the do-not-call list.
    pub(super) opt_outs: Vec<DoNotCallEntry>,
    pub(super) events: Vec<WorkerEvent>,
    /// The campaigns' current holidays. Only a lease knows them.
    pub(super) holidays: &'a [CampaignHolidays],
}

impl<'a> WorkingSet<'a> {
    /// Loads the campaigns of a tenant whose lock the transaction holds.
    pub(super) async fn load(
        tx: &mut Transaction,
        tenant: TenantName<&'a str>,
    ) -> Result<Self, Error> {
        let mut campaigns = Rows::new();
        for campaign in CampaignRow::load_all(tx, tenant).await? {
            campaigns.add_stored(campaign.id, campaign);
        }
        let (contacts, attempts) = (Rows::new(), Rows::new());
        Ok(Self {
            tenant,
            campaigns,
            contacts,
            attempts,
            opt_outs: Vec::new(),
            events: Vec::new(),
            holidays: &[],
        })
    }

    /// Stores a campaign's current document, creating its row if necessary, and returns that row.
    /// A document that replaces a deleted one inherits its contacts, but must be started again.
    pub(super) async fn confirm(
        &mut self,
        tx: &mut Transaction,
        document: &Campaign,
        task: &CampaignTask,
    ) -> Result<CampaignRow, Error> {
        let created_ms = creation_time(task, &document.name);
        let replaced = self.campaign_named(&document.name).filter(|it| it.created_ms != created_ms);
        if let Some(id) = replaced.map(|campaign| campaign.id) {
            self.stop(tx, id, task.now_ms).await?;
        }
        let mut campaign = match self.campaign_named(&document.name).cloned() {
            Some(campaign) => campaign,
            None => CampaignRow::create(tx, self.tenant, &document.name).await?,
        };
        campaign.confirm(document, task);
        self.campaigns.current.insert(campaign.id, campaign.clone());
        Ok(campaign)
    }

    pub(super) fn campaign_named(&self, name: &str) -> Option<&CampaignRow> {
        self.campaigns.current.values().find(|campaign| campaign.name == name)
    }

    pub(super) fn holidays_of(&self, campaign: &CampaignRow) -> Vec<DateHours> {
        let holidays = self.holidays.iter().find(|it| it.campaign == campaign.name);
        holidays.map(|it| it.dates.clone()).unwrap_or_default()
    }

    pub(super) async fn load_contacts(
        &mut self,
        tx: &mut Transaction,
        mut keys: BTreeSet<ContactKey>,
    ) -> Result<(), Error> {
        keys.retain(|key| !self.contacts.current.contains_key(key));
        for contact in Contact::load(tx, keys).await? {
            self.contacts.add_stored(contact.key, contact);
        }
        Ok(())
    }

    /// Adds attempts that were just read, and loads their contacts and those contacts' other
    /// attempts, which the retry rules count.
    pub(super) async fn add_attempts(
        &mut self,
        tx: &mut Transaction,
        attempts: Vec<Attempt>,
    ) -> Result<(), Error> {
        let contacts: BTreeSet<ContactKey> = attempts.iter().map(|it| it.contact).collect();
        let others = Attempt::load_for_contacts(tx, contacts.clone()).await?;
        for attempt in attempts.into_iter().chain(others) {
            self.attempts.add_stored(attempt.id, attempt);
        }
        self.load_contacts(tx, contacts).await
    }

    /// Changes a campaign's state, and announces the change to webhooks.
    pub(super) fn set_state(&mut self, id: i64, state: CampaignState, reason: &str, at_ms: u64) {
        let Some(campaign) = self.campaigns.current.get_mut(&id) else { return };
        if campaign.state == state {
            return;
        }
        self.events.push(WorkerEvent {
            event_type: WebhookEventType::CampaignStateChanged,
            subject: short_hash(&format!("campaign/{}", campaign.name)),
            at_ms,
            data: json!({
                "call_id": null,
                "campaign": campaign.name,
                "state": state.name(),
                "previous_state": campaign.state.name(),
                "reason": reason,
            }),
        });
        (campaign.state, campaign.state_changed_ms) = (state, at_ms);
        (campaign.carrier_failures, campaign.invalid_numbers) = (0, 0);
        reason.clone_into(&mut campaign.pause_reason);
    }

    /// Stops a campaign whose document was deleted.
    pub(super) async fn stop(
        &mut self,
        tx: &mut Transaction,
        id: i64,
        at_ms: u64,
    ) -> Result<(), Error> {
        self.set_state(id, CampaignState::Stopped, "", at_ms);
        let Some(campaign) = self.campaigns.current.get(&id) else { return Ok(()) };
        sms_attempts::withdraw(tx, self.tenant, &campaign.name, at_ms).await
    }

    /// Makes a finished campaign run again, because one of its contacts has become pending.
    pub(super) fn resume_if_finished(&mut self, id: i64, at_ms: u64) {
        if self.campaigns.current.get(&id).is_some_and(|it| it.state == CampaignState::Finished) {
            self.set_state(id, CampaignState::Running, "", at_ms);
        }
    }

    /// Stores the new opt-outs, and closes each loaded contact that has a listed number. A person who
    /// opted out on one number is not called on another.
    pub(super) async fn apply_do_not_call(&mut self, tx: &mut Transaction) -> Result<(), Error> {
        let opt_outs = std::mem::take(&mut self.opt_outs);
        do_not_call::add(tx, self.tenant, &opt_outs).await?;
        for purpose in [ContactPurpose::Marketing, ContactPurpose::Service] {
            let is_affected = |(campaign, _): &ContactKey, contact: &Contact| {
                let row = self.campaigns.current.get(campaign);
                let is_service =
                    row.is_some_and(|it| it.document.purpose() == ContactPurpose::Service);
                is_closable(contact) && is_service == (purpose == ContactPurpose::Service)
            };
            let affected = self.contacts.current.iter().filter(|(key, it)| is_affected(key, it));
            let numbers = affected.flat_map(|(_, contact)| &contact.numbers);
            let numbers: Vec<&str> = numbers.map(String::as_str).collect();
            let listed =
                do_not_call::scopes::blocked_among(tx, self.tenant, &numbers, purpose).await?;

            for (key, contact) in &mut self.contacts.current {
                if is_affected(key, contact) && contact.numbers.iter().any(|it| listed.contains(it))
                {
                    contact.close(ContactState::DoNotCall);
                }
            }
        }
        Ok(())
    }

    /// Writes all changes, and queues their webhook events.
    pub(super) async fn save(
        mut self,
        tx: &mut Transaction,
        webhooks: &[WebhookSubscription],
    ) -> Result<(), Error> {
        self.save_contacts(tx).await?;
        Attempt::save(tx, self.tenant, &self.attempts.changed()).await?;
        for campaign in self.campaigns.changed() {
            campaign.save(tx).await?;
            let stored = self.campaigns.stored.get(&campaign.id);
            if stored.map_or(CampaignState::Stopped, |it| it.state) != campaign.state {
                let change = JournalCampaignState {
                    campaign: campaign.name.clone(),
                    created_ms: campaign.created_ms,
                    state: campaign.state.name().to_owned(),
                    pause_reason: campaign.pause_reason.clone(),
                    at_ms: campaign.state_changed_ms,
                };
                tx.record(self.tenant, journal_change::Kind::CampaignState(change));
            }
        }
        webhook_outbox::enqueue_worker_events(tx, webhooks, self.tenant, self.events).await
    }

    /// Writes the changes to contacts, so that later statements see them.
    pub(super) async fn save_contacts(&mut self, tx: &mut Transaction) -> Result<(), Error> {
        if !self.opt_outs.is_empty() {
            self.apply_do_not_call(tx).await?;
        }
        Contact::update(tx, self.tenant, &self.contacts.changed()).await?;
        self.contacts.stored.clone_from(&self.contacts.current);
        Ok(())
    }
}

fn is_closable(contact: &Contact) -> bool {
    matches!(contact.state, ContactState::Pending | ContactState::Done)
}
