//! Erases one person's conversations from the database, the message journal and the attachments.
//!
//! The erasure is a journal entry, so a rewind cannot undo it. Its transaction also lists the
//! earlier entries that have the messages, and `cleanup` rewrites those without them.

use std::{collections::BTreeSet, time::Duration};

use api_types::{
    TenantName,
    v1::{
        CustomerAddresses, EraseConversations, ErasedCall, ErasedConversations,
        JournalConversation, MessageJournalEntry,
    },
};
use tokio::time::timeout;

use super::{
    MessageStore, cleanup,
    customers::{CustomerKey, id_of},
    journal::{ATTEMPTS_MAX, Freshness, Lock, keeps_rewinding},
    other_writers::removal_note,
    rows::ConversationRow,
};
use crate::{
    Error, Transaction, Value,
    columns::{call_id, parse_id, signed},
    erased_calls,
    statement::hex_id_list,
    value::{DAY_MS, system_time_ms},
    webhook_outbox,
};

/// The most conversations that one erasure finds. More suggest an address that many people share.
const CONVERSATIONS_MAX: usize = 10_000;
/// The most conversations that one transaction deletes.
pub(super) const CONVERSATIONS_PER_STEP: usize = 50;
const OPTIONAL_CHECK_TIMEOUT: Duration = Duration::from_secs(5);

impl MessageStore {
    pub(super) async fn erase(
        &self,
        tenant: TenantName<&str>,
        request: &EraseConversations,
    ) -> Result<ErasedConversations, Error> {
        // Every erasure begins with a search, which a tenant with only calls must pass without the store.
        let is_search = request.dry_run && self.db.has_journal_tables().await?;
        if !is_search || Box::pin(self.has_known_entries(tenant)).await? {
            self.ensure_current(tenant, 0, Freshness::Current).await?;
        }
        let (ids, keys) = Box::pin(self.find_person(tenant, request)).await?;
        let emails = request.customer.as_ref().map_or(&[][..], |it| &it.emails);
        let mut removals = Box::pin(self.removals_of_writers(tenant, emails)).await?;
        let own = BTreeSet::from_iter(ids.iter().copied());
        removals.retain(|it| !own.contains(&it.conversation));
        let others = BTreeSet::from_iter(removals.iter().map(|it| it.conversation));
        let mut result = ErasedConversations {
            other_conversations: others.len().try_into().unwrap_or(u32::MAX),
            contacts: self.contacts_of(&ids).await?,
            conversations: ids,
            customer: Some(addresses_of(keys)),
            store_error: String::new(),
        };
        if request.dry_run {
            return Ok(result);
        }

        // A note tells the open pages about each removal. A full conversation takes no note.
        let notes = self.append(tenant, &[], removals.iter().map(removal_note).collect()).await?;
        for (removal, _) in removals.iter().zip(notes).filter(|(_, it)| !it.refusal.is_empty()) {
            let entry = MessageJournalEntry { removals: vec![*removal], ..Default::default() };
            Box::pin(self.commit_erasure(tenant, &entry)).await?;
        }

        // The first conversations lead to the others, so they go last, and a repetition finds the rest.
        for ids in result.conversations.rchunks(CONVERSATIONS_PER_STEP) {
            let entry = MessageJournalEntry { erased: ids.to_vec(), ..Default::default() };
            Box::pin(self.commit_erasure(tenant, &entry)).await?;
        }
        if let Err(error) = Box::pin(self.delete_erased_copies(tenant)).await {
            result.store_error = error.to_string();
        }
        Ok(result)
    }

    /// Returns true if the database has a journal entry of the tenant, or the store lists one in time.
    async fn has_known_entries(&self, tenant: TenantName<&str>) -> Result<bool, Error> {
        if self.position(tenant).await? > 0 {
            return Ok(true);
        }
        let first = timeout(OPTIONAL_CHECK_TIMEOUT, self.next_entry(tenant, 0)).await;
        Ok(matches!(first, Ok(Ok(Some(_)))))
    }

    /// Returns the conversations in the order of their discovery, and all keys that were followed.
    async fn find_person(
        &self,
        tenant: TenantName<&str>,
        request: &EraseConversations,
    ) -> Result<(Vec<u64>, BTreeSet<CustomerKey>), Error> {
        let mut pending = request.customer.as_ref().map(CustomerKey::requested).unwrap_or_default();
        // Each conversation comes with whether it is certainly the person's. One in which somebody
        // has only typed the address is erased, but must not lead to that somebody's others.
        let mut found = Vec::new();
        for id in &request.conversations {
            let stored = self.stored_conversation(tenant, *id).await?;
            found.extend(stored.map(|it| (!request.is_exact, it)));
        }

        let (mut ids, mut seen, mut keys) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
        loop {
            for (is_certain, stored) in std::mem::take(&mut found) {
                if seen.insert(id_of(&stored)) {
                    ids.push(id_of(&stored));
                }
                if is_certain {
                    pending.extend(CustomerKey::verified(&stored));
                }
            }
            if ids.len() > CONVERSATIONS_MAX {
                return Err(Error::InvalidRequest(format!(
                    "more than {CONVERSATIONS_MAX} conversations share these addresses, so nothing \
                     was erased; check whether an inbox gives all customers the same address"
                )));
            }
            let Some(key) = pending.pop() else { return Ok((ids, keys)) };
            if keys.insert(key.clone()) {
                let matching = self.conversations_with(tenant, &key, CONVERSATIONS_MAX + 1).await?;
                found.extend(matching.into_iter().map(|it| (key.is_verified_in(&it), it)));
            }
        }
    }

    /// Returns the erasures of the conversations' contacts. A first contact has its conversation's ID.
    async fn contacts_of(&self, ids: &[u64]) -> Result<Vec<ErasedCall>, Error> {
        let sql = "SELECT name FROM conversation_participants
            WHERE conversation_id = $1 AND kind = 'contact'";
        let keys = ids.iter().map(|id| vec![call_id(*id).into()]).collect();
        let recorded: Vec<String> = self.db.fetch_each(sql, keys).await?;
        let mut contacts: BTreeSet<u64> = recorded.iter().map(|id| parse_id(id)).collect();
        contacts.extend(ids);

        // An open contact gets its record later.
        let until_ms = system_time_ms() + DAY_MS;
        let erased = |call| ErasedCall {
            call,
            until_ms,
            notes_until_ms: until_ms,
            caller: true,
            number: true,
            variables: true,
            ..ErasedCall::default()
        };
        Ok(contacts.into_iter().map(erased).collect())
    }

    async fn commit_erasure(
        &self,
        tenant: TenantName<&str>,
        entry: &MessageJournalEntry,
    ) -> Result<(), Error> {
        for _ in 0..ATTEMPTS_MAX {
            let journal = self.begin(tenant, Lock::Tenant).await?;
            if self.commit(journal, entry.clone()).await? {
                return Ok(());
            }
        }
        Err(keeps_rewinding())
    }
}

/// Applies the erasures of an entry. The transaction must hold the tenant's lock.
pub(super) async fn apply(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    entry: &MessageJournalEntry,
) -> Result<(), Error> {
    let sql = format!(
        "UPDATE message_journal_entries SET redact_at = $2 WHERE tenant = $1 AND position IN
            (SELECT position FROM stored_conversation_messages WHERE conversation_id IN {})",
        hex_id_list(&entry.erased)
    );
    tx.execute(&sql, &[tenant.into(), Value::Time(0)]).await?;
    erase_sms_texts(tx, tenant, &entry.erased).await?;
    delete_conversations(tx, tenant, &entry.erased).await?;

    let ids: Vec<String> = entry.erased.iter().map(|id| call_id(*id)).collect();
    let mut rows = Vec::new();
    for id in &ids {
        rows.push(vec![
            ("tenant", tenant.into()),
            ("position", signed(entry.position).into()),
            ("conversation_id", id.as_str().into()),
        ]);
    }
    tx.insert("erased_conversations", rows, "ON CONFLICT DO NOTHING").await?;
    erased_calls::request_vacuum(tx, tenant).await?;
    webhook_outbox::erase_calls(tx, tenant, &ids).await.map(drop)
}

/// The SMS log has a copy of each message. The erasure of a single conversation does not search it.
async fn erase_sms_texts(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    ids: &[u64],
) -> Result<(), Error> {
    let sql = format!(
        "SELECT @columns FROM stored_conversations WHERE conversation_id IN {} AND inbox_type = 'sms'",
        hex_id_list(ids)
    );
    for row in tx.fetch_all::<ConversationRow>(&sql, &[]).await? {
        let header = JournalConversation::from(row).conversation.unwrap_or_default();
        let sql = "SELECT text FROM stored_conversation_messages WHERE conversation_id = $1";
        let texts: Vec<String> = tx.fetch_all(sql, &[call_id(header.id).into()]).await?;
        let texts: Vec<&str> = texts.iter().map(String::as_str).collect();
        crate::sms::conversations::erase_texts(tx, tenant, &header, &texts).await?;
    }
    Ok(())
}

/// Deletes a tenant's conversations with all of their rows except the fingerprints, and queues the
/// deletion of their attachments. The transaction must hold the tenant's lock.
pub(super) async fn delete_conversations(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    ids: &[u64],
) -> Result<(), Error> {
    let condition = format!("conversation_id IN {}", hex_id_list(ids));
    let sql = format!(
        "SELECT object_ids FROM stored_conversation_messages
        WHERE {condition} AND object_ids IS NOT NULL"
    );
    let lists: Vec<String> = tx.fetch_all(&sql, &[]).await?;
    let objects: Vec<u64> = lists.iter().flat_map(|list| list.split(' ')).map(parse_id).collect();
    cleanup::queue_attachments(tx, tenant, &objects, 0).await?;

    crate::assist::delete_for_conversations(tx, tenant, ids).await?;
    if tx.has_conversation_turns() {
        tx.execute(&format!("DELETE FROM conversation_writers WHERE {condition}"), &[]).await?;
    }
    for table in [
        "email_outbox",
        "conversation_text_index",
        "stored_conversation_messages",
        "conversation_participants",
        "conversation_states",
        "stored_conversations",
    ] {
        tx.execute(&format!("DELETE FROM {table} WHERE {condition}"), &[]).await?;
    }
    Ok(())
}

fn addresses_of(keys: BTreeSet<CustomerKey>) -> CustomerAddresses {
    let mut addresses = CustomerAddresses::default();
    for key in keys {
        match key {
            CustomerKey::Email(email) => addresses.emails.push(email),
            CustomerKey::Phone(phone) => addresses.phones.push(phone),
            CustomerKey::ExternalId(id) => addresses.external_ids.push(id),
            CustomerKey::ApiSender(_) | CustomerKey::Sender { .. } => {}
        }
    }
    addresses
}
