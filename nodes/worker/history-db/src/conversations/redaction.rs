//! Takes from an entry of the message journal what has since been erased or removed from the database.

use std::collections::{BTreeMap, BTreeSet};

use api_types::{
    TenantName,
    v1::{ConversationMessage, InboxType, MessageJournalEntry},
};

use super::{
    customers::id_of,
    removal,
    rows::{MESSAGE_RANGE, MessageRow, public_message, range_params},
};
use crate::{Error, Transaction, columns::call_id};

sql_row! { struct Person { conversation: u64 as Hex = "conversation_id", email: String as OrDefault } }

/// What the database still has of the conversations in some entries.
pub(super) struct CurrentRows {
    /// The e-mail addresses of each conversation's customer, and of its other writers and recipients.
    people: BTreeMap<u64, BTreeSet<String>>,
    messages: BTreeMap<(u64, u32), ConversationMessage>,
}

impl CurrentRows {
    pub(super) async fn read(
        tx: &mut Transaction,
        tenant: TenantName<&str>,
        entries: Vec<&MessageJournalEntry>,
    ) -> Result<Self, Error> {
        let mut ids = Vec::new();
        let mut keys = Vec::new();
        for entry in entries {
            ids.extend(entry.conversations.iter().map(|it| vec![call_id(id_of(it)).into()]));
            for stored in &entry.messages {
                let number = stored.message.as_ref().map_or(0, |it| it.number);
                keys.push(range_params(tenant, stored.conversation, number, number));
            }
            for change in &entry.deliveries {
                keys.push(range_params(tenant, change.conversation, change.number, change.number));
            }
        }

        let mut people = BTreeMap::<u64, BTreeSet<String>>::new();
        let others = tx.has_conversation_turns().then_some("conversation_writers");
        for table in ["stored_conversations"].into_iter().chain(others) {
            let sql = format!("SELECT @columns FROM {table} WHERE conversation_id = $1");
            for person in tx.fetch_each::<Person>(&sql, ids.clone()).await? {
                people.entry(person.conversation).or_default().insert(person.email);
            }
        }

        let rows: Vec<MessageRow> = tx.fetch_each(MESSAGE_RANGE, keys).await?;
        let messages =
            rows.into_iter().map(|it| ((it.conversation, it.number), public_message(it)));
        Ok(Self { people, messages: messages.collect() })
    }

    /// Returns true if the entry has changed.
    pub(super) fn redact(&self, entry: &mut MessageJournalEntry) -> bool {
        let before = entry.clone();
        entry.conversations.retain(|stored| self.people.contains_key(&id_of(stored)));
        entry.messages.retain(|stored| self.people.contains_key(&stored.conversation));

        // Only an e-mail thread can have had another customer.
        for stored in
            entry.conversations.iter_mut().filter(|it| it.inbox_type() == InboxType::Email)
        {
            let people = self.people.get(&id_of(stored));
            if let Some(customer) = stored.conversation.as_mut().and_then(|it| it.customer.as_mut())
                && people
                    .is_some_and(|it| !customer.email.is_empty() && !it.contains(&customer.email))
            {
                *customer = Default::default();
            }
        }
        for stored in &mut entry.messages {
            let key = (stored.conversation, stored.message.as_ref().map_or(0, |it| it.number));
            if let Some(current) = self.messages.get(&key) {
                removal::follow(stored, current);
            }
        }
        for change in &mut entry.deliveries {
            let reply = self.messages.get(&(change.conversation, change.number));
            if reply.is_none_or(|reply| removal::hides_delivery_error(reply, &change.error)) {
                change.error.clear();
            }
        }
        *entry != before
    }
}
