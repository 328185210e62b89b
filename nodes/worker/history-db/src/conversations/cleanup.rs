//! Deletes expired conversations, old journal entries and unused attachments, and removes erased
//! messages from the journal.
//!
//! A rewound database would name attachments as unused that a lost message has claimed, and
//! conversations as expired that a lost message has continued. Each deletion therefore first checks,
//! under the lock, that no entry follows the database's position.

use api_types::{
    TenantName,
    v1::{ConversationState, MessageCleanup, MessageJournalEntry},
};
use futures::future::try_join_all;
use prost::Message as _;

use super::{
    MessageStore,
    erasure::{CONVERSATIONS_PER_STEP, delete_conversations},
    journal::{Freshness, Lock},
    objects::entry_name,
    redaction::CurrentRows,
};
use crate::{
    Error, Transaction, Value,
    columns::{call_id, parse_id, signed},
    database::transaction::ROWS_PER_STEP,
    value::{DAY_MS, system_time_ms},
};

/// The most requests that one step sends to the recording store at the same time.
const OBJECTS_PER_STEP: usize = 16;
/// The most steps of each kind that one task takes for a tenant.
const STEPS_MAX: usize = 50;
/// How much longer than the retention period an open conversation is kept. It expires at all only
/// because the record of its closing can be lost.
const OPEN_GRACE_MS: u64 = 90 * DAY_MS;

sql_row! { struct EntryRow { position: u64, written_ms: u64 as Time = "written_at" } }

impl MessageStore {
    /// Does a bounded amount of work for each tenant. Returns true if more remains.
    pub(super) async fn clean_up(&self, cleanup: &MessageCleanup) -> Result<bool, Error> {
        if !self.db.has_journal_tables().await? {
            return Ok(false);
        }
        let sql = "SELECT tenant FROM message_positions WHERE position > 0";
        let (mut has_more, mut failure) = (false, None);
        for tenant in self.db.fetch_all::<TenantName>(sql, &[]).await? {
            let before_ms =
                cleanup.before_ms_by_tenant.get(tenant.display_name()).copied().unwrap_or(0);
            match Box::pin(self.clean_up_tenant(tenant.as_ref(), before_ms)).await {
                Ok(more) => has_more |= more,
                // One tenant's damaged object must not stop the retention of the others.
                Err(error) => failure = Some(error),
            }
        }
        failure.filter(|_| !has_more).map_or(Ok(has_more), Err)
    }

    /// Deletes what the recording store has of erased conversations. Fails if a readable copy remains.
    pub(super) async fn delete_erased_copies(&self, tenant: TenantName<&str>) -> Result<(), Error> {
        // Once the journal has lost its keys, an attachment that remains is unreadable.
        let mut deleted = Ok(true);
        while deleted == Ok(true) {
            deleted = Box::pin(self.delete_attachments(tenant)).await;
        }
        while Box::pin(self.redact_entries(tenant)).await? {}

        let sql = "SELECT 1 FROM message_journal_entries
            WHERE tenant = $1 AND redact_at IS NOT NULL LIMIT 1";
        if self.db.query(sql, &[tenant.into()]).await?.is_empty() {
            return deleted.map(drop);
        }
        Err(Error::RecordingStore(
            "Object Lock keeps erased messages in the message journal until their lock ends; give \
             the workers a --recording-chunk-store without Object Lock for future messages"
                .into(),
        ))
    }

    async fn clean_up_tenant(
        &self,
        tenant: TenantName<&str>,
        mut before_ms: u64,
    ) -> Result<bool, Error> {
        self.objects.refresh_key(tenant).await?;
        self.ensure_current(tenant, 0, Freshness::Current).await?;

        let mut has_more = false;
        if before_ms > 0 {
            match Box::pin(self.expire_conversations(tenant, before_ms)).await? {
                Some(more) => has_more = more,
                None => before_ms = 0,
            }
        }

        // The journal must not keep a message for longer than the database does.
        let before_ms = before_ms.max(system_time_ms().saturating_sub(::journal::RETENTION_MS));
        for _ in 0..STEPS_MAX {
            let mut is_busy = Box::pin(self.delete_attachments(tenant)).await?;
            is_busy |= Box::pin(self.redact_entries(tenant)).await?;
            is_busy |= Box::pin(self.expire_entries(tenant, before_ms)).await?;
            if !is_busy {
                return Ok(has_more);
            }
        }
        Ok(true)
    }

    /// Deletes a batch of expired conversations, and returns whether more remain. Returns `None`
    /// if retention must wait, as it does while the tenant is suspended.
    async fn expire_conversations(
        &self,
        tenant: TenantName<&str>,
        before_ms: u64,
    ) -> Result<Option<bool>, Error> {
        let mut journal = self.begin(tenant, Lock::Tenant).await?;
        if journal.tx.is_suspended(tenant) || !self.is_current(&journal).await? {
            return journal.tx.rollback().await.map(|()| None);
        }
        let tx = &mut journal.tx;

        // The search starts from the states, because late records leave some without a conversation.
        let sql = format!(
            "SELECT s.conversation_id FROM conversation_states s
            WHERE s.tenant = $1 AND s.state = $2 AND s.started_at < $3 AND s.changed_at < $3
                AND NOT EXISTS (SELECT 1 FROM stored_conversations c
                    WHERE c.conversation_id = s.conversation_id AND c.updated_at >= $3
                    LIMIT 1 OFFSET 0)
            ORDER BY s.started_at LIMIT {CONVERSATIONS_PER_STEP}"
        );
        let mut has_more = false;
        for state in ConversationState::ALL {
            let grace_ms = if *state == ConversationState::Closed { 0 } else { OPEN_GRACE_MS };
            let before = Value::Time(before_ms.saturating_sub(grace_ms));
            let ids: Vec<String> =
                tx.fetch_all(&sql, &[tenant.into(), state.word().into(), before]).await?;
            let ids: Vec<u64> = ids.iter().map(|id| parse_id(id)).collect();
            if !ids.is_empty() {
                delete_conversations(tx, tenant, &ids).await?;
            }
            has_more |= ids.len() == CONVERSATIONS_PER_STEP;
        }

        let old = "tenant = $1 AND created_at < $2 ORDER BY created_at";
        let params = [tenant.into(), Value::Time(before_ms)];
        let deleted = tx.delete_some("message_fingerprints", old, &params, ROWS_PER_STEP).await?;
        journal.tx.commit().await?;
        Ok(Some(has_more || deleted == ROWS_PER_STEP))
    }

    /// Deletes some unused attachments. Returns false if none was due.
    async fn delete_attachments(&self, tenant: TenantName<&str>) -> Result<bool, Error> {
        let sql = format!(
            "SELECT object_id FROM unused_attachments WHERE tenant = $1 AND due_at <= $2
            ORDER BY due_at LIMIT {OBJECTS_PER_STEP}"
        );
        let params = [tenant.into(), Value::Time(system_time_ms())];
        if self.db.query(&sql, &params).await?.is_empty() {
            return Ok(false);
        }
        let mut journal = self.begin(tenant, Lock::Messages).await?;
        let ids: Vec<String> = journal.tx.fetch_all(&sql, &params).await?;
        if !self.commit(journal, MessageJournalEntry::default()).await? {
            return Ok(true);
        }

        let mut deletions = Vec::new();
        for id in &ids {
            deletions.push(self.objects.delete_attachment(tenant, parse_id(id)));
        }
        let outcomes = try_join_all(deletions).await?;
        let mut tx = self.db.begin().await?;
        for (id, is_deleted) in ids.iter().zip(outcomes) {
            if is_deleted {
                let sql = "DELETE FROM unused_attachments WHERE object_id = $1";
                tx.execute(sql, &[id.as_str().into()]).await?;
            } else {
                queue_attachments(&mut tx, tenant, &[parse_id(id)], after_lock_ms()).await?;
            }
        }
        tx.commit().await.map(|()| true)
    }

    /// Rewrites some entries without what has been erased or removed. Returns false if none was
    /// due. The lock keeps two erasures from restoring each other's messages.
    async fn redact_entries(&self, tenant: TenantName<&str>) -> Result<bool, Error> {
        let sql = format!(
            "SELECT position FROM message_journal_entries WHERE tenant = $1 AND redact_at <= $2
            ORDER BY redact_at LIMIT {OBJECTS_PER_STEP}"
        );
        let params = [tenant.into(), Value::Time(system_time_ms())];
        if self.db.query(&sql, &params).await?.is_empty() {
            return Ok(false);
        }
        let mut journal = self.begin(tenant, Lock::Messages).await?;
        let positions: Vec<u64> = journal.tx.fetch_all(&sql, &params).await?;
        let mut reads = Vec::new();
        for position in &positions {
            reads.push(self.read_entry(tenant, *position));
        }
        let entries = try_join_all(reads).await?;

        let current =
            CurrentRows::read(&mut journal.tx, tenant, entries.iter().flatten().collect());
        let current = Box::pin(current).await?;

        let mut rewrites = Vec::new();
        for (position, entry) in positions.iter().zip(entries) {
            rewrites.push(self.rewrite_entry(tenant, *position, entry, &current));
        }
        let outcomes = try_join_all(rewrites).await?;
        for (position, is_clean) in positions.iter().zip(outcomes) {
            let sql = "UPDATE message_journal_entries SET redact_at = $3
                WHERE tenant = $1 AND position = $2";
            let retry = Value::from((!is_clean).then(|| Value::Time(after_lock_ms())));
            journal.tx.execute(sql, &[tenant.into(), signed(*position).into(), retry]).await?;
        }
        journal.tx.commit().await.map(|()| true)
    }

    /// Returns false if a lock keeps the entry's earlier contents.
    async fn rewrite_entry(
        &self,
        tenant: TenantName<&str>,
        position: u64,
        entry: Option<MessageJournalEntry>,
        current: &CurrentRows,
    ) -> Result<bool, Error> {
        let Some(mut entry) = entry else { return Ok(true) };
        if current.redact(&mut entry) {
            self.objects.write(tenant, entry_name(position), entry.encode_to_vec()).await?;
        }
        self.objects.delete_old_versions(tenant, entry_name(position)).await
    }

    /// Deletes some of the oldest entries. Returns false if none has expired or a lock keeps them.
    async fn expire_entries(
        &self,
        tenant: TenantName<&str>,
        before_ms: u64,
    ) -> Result<bool, Error> {
        let sql = format!(
            "SELECT @columns FROM message_journal_entries WHERE tenant = $1
            ORDER BY position LIMIT {OBJECTS_PER_STEP}"
        );
        let oldest: Vec<EntryRow> = self.db.fetch_each(&sql, vec![vec![tenant.into()]]).await?;
        let expired = oldest.iter().take_while(|entry| entry.written_ms < before_ms);
        let expired: Vec<u64> = expired.map(|entry| entry.position).collect();
        let Some(&last) = expired.last() else { return Ok(false) };

        // The journal always keeps its head, which tells an older database that it is behind.
        if last >= self.position(tenant).await? {
            let journal = self.begin(tenant, Lock::Messages).await?;
            if !Box::pin(self.write_entry(journal, MessageJournalEntry::default())).await? {
                return Ok(false);
            }
        }

        let mut deletions = Vec::new();
        for position in &expired {
            deletions.push(self.objects.delete(tenant, entry_name(*position)));
        }
        if try_join_all(deletions).await?.contains(&false) {
            return Ok(false);
        }
        let mut tx = self.db.begin().await?;
        let sql = "DELETE FROM message_journal_entries WHERE tenant = $1 AND position <= $2";
        tx.execute(sql, &[tenant.into(), signed(last).into()]).await?;
        tx.commit().await.map(|()| true)
    }
}

/// Has attachments deleted at a time, unless a message claims them first.
pub(super) async fn queue_attachments(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    ids: &[u64],
    due_ms: u64,
) -> Result<(), Error> {
    let mut rows = Vec::new();
    for id in ids {
        rows.push(vec![
            ("object_id", call_id(*id).into()),
            ("due_at", Value::Time(due_ms)),
            ("tenant", tenant.into()),
        ]);
    }
    tx.upsert("unused_attachments", &["object_id"], &["tenant"], rows).await
}

/// Returns the time of the next attempt to delete a locked object.
fn after_lock_ms() -> u64 {
    system_time_ms() + DAY_MS
}
