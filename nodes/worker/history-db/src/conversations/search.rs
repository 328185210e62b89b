//! Lists and searches conversations, newest first.
//!
//! One filter selects the index: the customer, or else the text, the agent, the queue, the state,
//! the inbox or the channel. The others are written so that no planner can use theirs.

use std::collections::BTreeSet;

use api_types::{
    TenantName,
    message_limits::CONVERSATIONS_PER_TASK_MAX,
    v1::{Conversation, ConversationSearch, HistoryPagePosition, HistoryVisibility},
    worker_tasks::NextPage,
};

use super::{
    MessageStore,
    customers::{CustomerKey, id_of},
    journal::Freshness,
    reading::is_visible,
    rows::RoutedConversation,
    text_index::matching_conversations,
};
use crate::{
    Error, Value,
    columns::call_id,
    statement::{Statement, hex_id_list},
};

const PAGE_SIZE_DEFAULT: usize = 50;
/// A search by customer considers this many of the latest conversations for each address.
const CONVERSATIONS_PER_ADDRESS_MAX: usize = 1_000;
const ADDRESSES_MAX: usize = 20;

impl MessageStore {
    pub(super) async fn search(
        &self,
        tenant: TenantName<&str>,
        visibility: Option<&HistoryVisibility>,
        search: &ConversationSearch,
    ) -> Result<(Vec<Conversation>, NextPage), Error> {
        self.ensure_current(tenant, 0, Freshness::Recent).await?;
        let candidates = self.customer_conversations(tenant, search).await?;
        if candidates.as_ref().is_some_and(Vec::is_empty) {
            return Ok((Vec::new(), None));
        }

        let page_size = match search.page_size as usize {
            0 => PAGE_SIZE_DEFAULT,
            size => size.min(CONVERSATIONS_PER_TASK_MAX),
        };
        let mut statement = Statement::new(&self.db, tenant);
        let mut sets: Vec<String> = candidates.iter().map(|ids| hex_id_list(ids)).collect();
        if !search.text.trim().is_empty() {
            let dialect = self.db.dialect();
            sets.push(matching_conversations(&mut statement, dialect, tenant, &search.text)?);
        }
        let source = source(&mut statement, visibility, search, &sets);
        let sql = format!("SELECT c.@columns FROM {source} LIMIT {}", page_size + 1);
        let rows: Vec<RoutedConversation> = statement.fetch_all(&sql).await?;

        let has_more = rows.len() > page_size;
        let page: Vec<Conversation> = rows.into_iter().take(page_size).map(Into::into).collect();
        let next = page.last().filter(|_| has_more).map(|last| HistoryPagePosition {
            started_ms: last.started_ms,
            contact_id: last.id,
            ..HistoryPagePosition::default()
        });
        Ok((page, next))
    }

    /// Returns the IDs that pass all filters on the customer, or `None` if there is no such filter.
    async fn customer_conversations(
        &self,
        tenant: TenantName<&str>,
        search: &ConversationSearch,
    ) -> Result<Option<Vec<u64>>, Error> {
        let mut filters = Vec::new();
        if let Some(addresses) = &search.customer {
            filters.push((CustomerKey::requested(addresses), search.verified_only));
        }
        if !search.address.is_empty() {
            let (inbox, address) = (search.inbox.clone(), search.address.clone());
            filters.push((vec![CustomerKey::Sender { inbox, address }], search.verified_only));
        }
        if search.same_customer_as != 0 {
            let stored = self.stored_conversation(tenant, search.same_customer_as).await?;
            filters.push((stored.as_ref().map(CustomerKey::verified).unwrap_or_default(), true));
        }

        let mut passed: Option<Vec<u64>> = None;
        for (keys, is_verified_only) in filters {
            if keys.len() > ADDRESSES_MAX {
                let reason = format!("search for at most {ADDRESSES_MAX} addresses at a time");
                return Err(Error::InvalidRequest(reason));
            }
            let mut ids = BTreeSet::new();
            for key in &keys {
                let found =
                    self.conversations_with(tenant, key, CONVERSATIONS_PER_ADDRESS_MAX).await?;
                let trusted = found.iter().filter(|it| !is_verified_only || key.is_verified_in(it));
                ids.extend(trusted.map(id_of));
            }
            ids.remove(&search.same_customer_as);
            passed = Some(match passed {
                Some(earlier) => earlier.into_iter().filter(|id| ids.contains(id)).collect(),
                None => ids.into_iter().collect(),
            });
        }
        Ok(passed)
    }
}

/// Returns the statement from its tables to its order. Each of `sets` must have the conversation's ID.
fn source(
    statement: &mut Statement<'_>,
    visibility: Option<&HistoryVisibility>,
    search: &ConversationSearch,
    sets: &[String],
) -> String {
    let channel = search.channel.map_or("", |_| search.channel().word());
    let filters = [
        ("s", "agent", search.agent.as_str()),
        ("s", "queue", search.queue.as_str()),
        ("s", "state", search.state().word()),
        ("c", "inbox", search.inbox.as_str()),
        ("c", "channel", channel),
    ];

    let mut conditions = vec![is_visible(statement, visibility)];
    conditions.extend(sets.iter().map(|set| format!("c.conversation_id IN {set}")));
    let mut indexed = None;
    for (table, column, value) in filters.into_iter().filter(|(.., value)| !value.is_empty()) {
        let is_indexed = sets.is_empty() && indexed.is_none();
        let disabled = if is_indexed { "" } else { " || ''" };
        conditions.push(format!("{table}.{column}{disabled} = {}", statement.bind(value)));
        if is_indexed {
            indexed = Some((table, column));
        }
    }

    let (first, column) = indexed.unwrap_or(("c", "time"));
    let (conversations, states) = ("stored_conversations c", "conversation_states s");
    let (tables, tenant) = if !sets.is_empty() {
        (format!("{conversations} CROSS JOIN {states}"), "c.tenant || ''")
    } else if first == "c" {
        let index = statement.indexed_by(&format!("conversations_by_{column}"));
        (format!("{conversations} {index} CROSS JOIN {states}"), "c.tenant")
    } else {
        let index = statement.indexed_by(&format!("conversation_states_by_{column}"));
        (format!("{states} {index} CROSS JOIN {conversations}"), "s.tenant")
    };

    let (time, id) = (format!("{first}.started_at"), format!("{first}.conversation_id"));
    let after =
        search.after.as_ref().map(|it| (it.started_ms, Value::from(call_id(it.contact_id))));
    conditions.push(statement.page_bounds((&time, &id), search.from_ms, search.until_ms, after));
    format!(
        "{tables} WHERE {tenant} = $1 AND s.conversation_id = c.conversation_id AND {}
        ORDER BY {time} DESC, {id} DESC",
        conditions.join(" AND ")
    )
}
