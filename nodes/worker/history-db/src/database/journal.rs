//! Keeps the database in step with the journal in the cluster's directory (ADR 0083).
//!
//! ```text
//! begin_for: lock the tenant ──> compare positions ──> the caller's statements
//!                                      │ differ                  │
//!                                   recovery      commit: append ──> COMMIT ──> confirm
//! ```
//!
//! An entry is appended before its transaction commits, and nothing is acknowledged, dialled or
//! submitted before the commit. The journal therefore knows everything that the world has seen.
//! Before schema version 2, and without a [`JournalService`], every function here has no effect.

mod commit;
mod position_check;
mod position_row;

use std::{collections::BTreeMap, sync::Arc};

use api_types::{
    TenantName,
    v1::{
        DatabaseCopy, JournalChange, JournalEntry, JournalHead, JournalRead, JournalReply,
        JournalSms, JournalTotal, JournalWrite, RetentionPolicy, journal_change, journal_request,
        journal_total, journal_write,
    },
};
use futures::future::BoxFuture;
use ring::hmac;

pub(crate) use self::{
    commit::commit,
    position_row::{AwaitedRecords, PositionRow},
};
use crate::{Error, Transaction, value::system_time_ms};

/// The length of a phone number's keyed hash.
const HASH_BYTES: usize = 16;
/// The longest that a tenant's records are stored without an entry in the journal.
const CHECKPOINT_INTERVAL_MS: u64 = 60_000;

/// A worker's connection to the journal.
pub trait JournalService: Send + Sync {
    /// Sends a request to the directory. The error says why it failed. After an error, a write may
    /// or may not have been made.
    fn request(
        &self,
        request: journal_request::Kind,
    ) -> BoxFuture<'_, Result<JournalReply, String>>;
}

/// What a transaction knows about the journal, and what it will append.
pub(crate) struct TransactionJournal {
    pub(crate) client: JournalClient,
    /// The tenants that the transaction has locked.
    pub(crate) tenants: BTreeMap<TenantName, TenantJournal>,
}

/// Sends requests on behalf of one database.
#[derive(Clone)]
pub(crate) struct JournalClient {
    pub(crate) service: Arc<dyn JournalService>,
    pub(crate) database: String,
}

pub(crate) struct TenantJournal {
    pub(crate) row: PositionRow,
    pub(crate) head: JournalHead,
    /// The entry to append. Until the commit, its totals hold the amounts to add.
    pub(crate) entry: JournalEntry,
    /// The reasons for which the commit suspends the tenant.
    pub(crate) suspension_reasons: Vec<String>,
    /// True while a recovery applies entries that the journal already has.
    pub(crate) is_replaying: bool,
}

impl Transaction {
    /// Adds a change to the journal when the transaction commits.
    pub(crate) fn record(&mut self, tenant: TenantName<&str>, change: journal_change::Kind) {
        if let Some(entry) = self.entry(tenant) {
            entry.changes.push(JournalChange { kind: Some(change) });
        }
    }

    /// Adds a text message to the journal when the transaction commits.
    pub(crate) fn record_submission(&mut self, tenant: TenantName<&str>, message: JournalSms) {
        if let Some(entry) = self.entry(tenant) {
            entry.messages.push(message);
        }
    }

    /// Counts writes that the journal cannot apply again, so that their loss can be reported.
    pub(crate) fn count(
        &mut self,
        tenant: TenantName<&str>,
        kind: journal_total::Kind,
        subject: &str,
        amount: usize,
    ) {
        let total = JournalTotal {
            kind: kind.into(),
            subject: subject.to_owned(),
            total: amount as u64,
            ..JournalTotal::default()
        };
        self.add_to_total(tenant, total);
    }

    /// Counts writes like [`Self::count`]. The amount is in `total`.
    pub(crate) fn add_to_total(&mut self, tenant: TenantName<&str>, amount: JournalTotal) {
        let Some(entry) = self.entry(tenant).filter(|_| amount.total > 0) else { return };
        let is_same =
            |it: &&mut JournalTotal| it.kind == amount.kind && it.subject == amount.subject;
        match entry.totals.iter_mut().find(is_same) {
            Some(total) => total.total += amount.total,
            None => entry.totals.push(amount),
        }
    }

    /// Advances the tenant's position if it has not moved for a while. The restore of an older backup
    /// is then noticed even if it loses only call records, and the nodes have restarted meanwhile.
    pub(crate) fn record_checkpoint(&mut self, tenant: TenantName<&str>) {
        if let Some(journal) = self.tenant_journal_mut(tenant)
            && journal.row.written_ms + CHECKPOINT_INTERVAL_MS < system_time_ms()
        {
            journal.advance();
        }
    }

    /// Returns true if the tenant's campaigns, SMS and retention wait for `cordctl database resume`.
    pub(crate) fn is_suspended(&self, tenant: TenantName<&str>) -> bool {
        self.tenant_journal(tenant)
            .is_some_and(|it| it.head.suspension.is_some() || !it.suspension_reasons.is_empty())
    }

    /// Returns true if the tenant may send text messages and lease contacts. It may not while it is
    /// suspended, or while opt-outs wait in the directory's buffer.
    pub(crate) fn may_contact(&self, tenant: TenantName<&str>) -> bool {
        !self.is_suspended(tenant)
            && self.tenant_journal(tenant).is_none_or(|it| !it.head.has_buffered_sms)
    }

    /// Suspends the tenant before the transaction commits.
    pub(crate) fn suspend(&mut self, tenant: TenantName<&str>, reason: String) {
        let Some(journal) = self.tenant_journal_mut(tenant) else { return };
        let known =
            journal.head.suspension.as_ref().map_or(&[][..], |suspension| &suspension.reasons);
        let is_new = !known.contains(&reason) && !journal.suspension_reasons.contains(&reason);
        if is_new && known.len() + journal.suspension_reasons.len() < ::journal::REASONS_MAX {
            journal.suspension_reasons.push(reason);
            journal.advance();
        }
    }

    /// Reads the tenant's retention policy from the directory, so that no rewind can outdate it.
    pub(crate) async fn retention_policy(
        &mut self,
        tenant: TenantName<&str>,
    ) -> Result<RetentionPolicy, Error> {
        let Some(journal) = &self.journal else { return Ok(RetentionPolicy::default()) };
        let JournalClient { service, database } = journal.client.clone();
        let tenants = vec![tenant.display_name().to_owned()];
        let read = JournalRead { database, tenants, after: None, with_retention_policy: true };
        let reply = service.request(journal_request::Kind::Read(read)).await;
        let policy = reply.map_err(Error::Journal)?.retention_policy;
        policy.ok_or_else(|| Error::Journal("the node returned no retention policy".into()))
    }

    /// Returns the keyed hash of a phone number in E.164 format, or `None` without a journal.
    pub(crate) fn number_hasher(&self, tenant: TenantName<&str>) -> Option<NumberHasher> {
        let key = &self.tenant_journal(tenant)?.row.number_key;
        Some(NumberHasher(Box::new(hmac::Key::new(hmac::HMAC_SHA256, key))))
    }

    /// Returns true if the tenant may have rows in `do_not_call_hashes`.
    pub(crate) fn has_number_hashes(&self, tenant: TenantName<&str>) -> bool {
        self.tenant_journal(tenant).is_some_and(|it| it.row.has_number_hashes || it.is_replaying)
    }

    /// Returns the records for which the tenant's campaigns wait after a rewind.
    pub(crate) fn awaited_records(&self, tenant: TenantName<&str>) -> Option<&AwaitedRecords> {
        self.tenant_journal(tenant)?.row.awaited.as_ref()
    }

    /// Lets the tenant's campaigns lease contacts again.
    pub(crate) async fn stop_awaiting_records(
        &mut self,
        tenant: TenantName<&str>,
    ) -> Result<(), Error> {
        let Some(journal) = self.tenant_journal_mut(tenant) else { return Ok(()) };
        journal.row.awaited = None;
        journal.row.clone().write(self, tenant).await
    }

    /// Returns true if the transaction has compared the tenant's position with the journal's.
    pub(crate) fn has_journal(&self, tenant: TenantName<&str>) -> bool {
        self.tenant_journal(tenant).is_some()
    }

    pub(crate) fn outdated_tenants(&self) -> Vec<TenantName> {
        let tenants = self.journal.iter().flat_map(|journal| &journal.tenants);
        let outdated =
            tenants.filter(|(_, it)| it.row.position == 0 || it.row.position != it.head.position);
        outdated.map(|(tenant, _)| tenant.clone()).collect()
    }

    fn entry(&mut self, tenant: TenantName<&str>) -> Option<&mut JournalEntry> {
        let journal = self.journal.as_mut()?.tenants.get_mut(&tenant.into_owned());
        debug_assert!(journal.is_some(), "the transaction has locked the tenant");
        journal.filter(|journal| !journal.is_replaying).map(|journal| &mut journal.entry)
    }

    fn tenant_journal(&self, tenant: TenantName<&str>) -> Option<&TenantJournal> {
        self.journal.as_ref()?.tenants.get(&tenant.into_owned())
    }

    pub(crate) fn tenant_journal_mut(
        &mut self,
        tenant: TenantName<&str>,
    ) -> Option<&mut TenantJournal> {
        self.journal.as_mut()?.tenants.get_mut(&tenant.into_owned())
    }
}

impl TenantJournal {
    /// Makes the commit append an entry even if it is empty. The commit replaces the ID.
    pub(crate) const fn advance(&mut self) {
        self.entry.id = 1;
    }
}

/// Hashes phone numbers with one tenant's key.
pub(crate) struct NumberHasher(Box<hmac::Key>);

impl NumberHasher {
    pub(crate) fn hash(&self, number: &str) -> Vec<u8> {
        hmac::sign(&self.0, number.as_bytes()).as_ref()[..HASH_BYTES].to_vec()
    }
}

impl JournalClient {
    pub(crate) async fn read(
        &self,
        tenants: &[TenantName<&str>],
        after: Option<u64>,
    ) -> Result<JournalReply, Error> {
        let count = tenants.len();
        let tenants = tenants.iter().map(|tenant| tenant.display_name().to_owned()).collect();
        let database = self.database.clone();
        let read = JournalRead { database, tenants, after, with_retention_policy: false };
        let reply = self.service.request(journal_request::Kind::Read(read)).await;
        let reply = reply.map_err(Error::Journal)?;
        if reply.heads.len() != count {
            return Err(Error::Journal("the node returned an invalid reply".into()));
        }
        Ok(reply)
    }

    pub(crate) async fn write(
        &self,
        tenant: TenantName<&str>,
        kind: journal_write::Kind,
    ) -> Result<(), Error> {
        self.send_write(Some(tenant), kind).await
    }

    /// Reports that the whole database has been copied, which concerns no single tenant.
    pub(crate) async fn report_copy(&self, copy: DatabaseCopy) -> Result<(), Error> {
        self.send_write(None, journal_write::Kind::Copied(copy)).await
    }

    async fn send_write(
        &self,
        tenant: Option<TenantName<&str>>,
        kind: journal_write::Kind,
    ) -> Result<(), Error> {
        let write = JournalWrite {
            database: self.database.clone(),
            tenant: tenant.map_or("", |tenant| tenant.display_name()).to_owned(),
            kind: Some(kind),
        };
        let reply = self.service.request(journal_request::Kind::Write(write)).await;
        reply.map(drop).map_err(Error::Journal)
    }
}
