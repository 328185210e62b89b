//! Answers the conversation hub: stores its messages, and lists what follows its position.

use std::collections::BTreeMap;

use api_types::{
    TenantName,
    v1::{
        ApplyConversationUpdates, Conversation, ConversationMessage,
        ConversationMessageKind as Kind, ConversationNoteEvent as NoteEvent, ConversationUpdate,
        ConversationUpdateKind, JournalMessage, SyncConversations, SyncConversationsResult,
        WebhookSubscription,
    },
};

use super::{
    MessageStore,
    journal::Freshness,
    reading::PAGE_BYTES_MAX,
    rows::{MessageRow, public_message},
};
use crate::{
    Error, Value,
    columns::{parse_id, signed},
};

/// A page ends before the entry that would exceed this number of messages.
const PAGE_MESSAGES_MAX: usize = 1_000;
/// The most entries that one page covers, which limits the search through closed conversations.
const PAGE_ENTRIES_MAX: u64 = 20_000;
/// Changes of delivery states only wake readers, and a hub that is far behind has none.
const PAGE_DELIVERIES_MAX: usize = 256;

/// Selects the messages in the entries after `$2` up to `$3`. One that precedes the closing of its
/// conversation has been routed, and only a restored shard could ask for it.
const NEW_MESSAGES: &str = "SELECT m.@columns FROM stored_conversation_messages m
    WHERE m.tenant = $1 AND m.position > $2 AND m.position <= $3
        AND m.number > COALESCE((SELECT s.closed_message FROM conversation_states s
            WHERE s.conversation_id = m.conversation_id), 0)
    ORDER BY m.position";

sql_row! {
    struct MessageSize { position: u64, size_bytes: usize }

    struct NewRow { position: u64, sequence: usize, message: MessageRow }
}

impl MessageStore {
    pub(super) async fn sync(
        &self,
        tenant: TenantName<&str>,
        subscriptions: &[WebhookSubscription],
        SyncConversations { messages, after }: SyncConversations,
    ) -> Result<SyncConversationsResult, Error> {
        let mut head = self.ensure_current(tenant, after, Freshness::Recent).await?;
        let stored = Box::pin(self.append_checked(tenant, subscriptions, messages)).await?;
        let mut result = SyncConversationsResult { stored, ..SyncConversationsResult::default() };

        // The next task repeats this, so its failure must not hide that the messages are stored.
        let has_outcomes = Box::pin(self.journal_sms_outcomes(tenant)).await.unwrap_or(false);
        if has_outcomes || !result.stored.is_empty() {
            head = self.position(tenant).await?;
        }

        let mut updates = ApplyConversationUpdates { after, position: after, updates: Vec::new() };
        if head > after {
            updates.position = self.end_of_page(tenant, after, head).await?;
            (updates.updates, result.changed) =
                Box::pin(self.changes(tenant, after, updates.position)).await?;
            result.has_more = updates.position < head;
        }
        result.updates = Some(updates);
        Ok(result)
    }

    /// Returns the position of the last entry in the page that follows `after`.
    async fn end_of_page(
        &self,
        tenant: TenantName<&str>,
        after: u64,
        head: u64,
    ) -> Result<u64, Error> {
        let end = head.min(after + PAGE_ENTRIES_MAX);
        if end == after + 1 {
            return Ok(end);
        }

        let sql = format!("{NEW_MESSAGES} LIMIT {}", PAGE_MESSAGES_MAX + 1);
        let sizes: Vec<MessageSize> =
            self.db.fetch_each(&sql, vec![range(tenant, after, end)]).await?;
        let mut bytes = 0;
        for (count, message) in sizes.iter().enumerate() {
            bytes += message.size_bytes;
            if count == PAGE_MESSAGES_MAX || bytes > PAGE_BYTES_MAX {
                return Ok((message.position - 1).max(sizes[0].position));
            }
        }
        Ok(end)
    }

    /// Returns the updates for the shard and the changed conversations, for a range of entries.
    async fn changes(
        &self,
        tenant: TenantName<&str>,
        after: u64,
        until: u64,
    ) -> Result<(Vec<ConversationUpdate>, Vec<Conversation>), Error> {
        let params = vec![range(tenant, after, until)];
        let new: Vec<NewRow> = self.db.fetch_each(NEW_MESSAGES, params.clone()).await?;
        let sql = format!(
            "SELECT @columns FROM stored_conversation_messages
            WHERE tenant = $1 AND delivery_position > $2 AND delivery_position <= $3
            ORDER BY delivery_position DESC LIMIT {PAGE_DELIVERIES_MAX}"
        );
        let delivered: Vec<MessageRow> = self.db.fetch_each(&sql, params.clone()).await?;
        let sql = "SELECT conversation_id FROM erased_conversations
            WHERE tenant = $1 AND position > $2 AND position <= $3";
        let erased: Vec<String> = self.db.fetch_by_key(sql, &params[0]).await?;

        let mut routed = Vec::new();
        let mut messages = BTreeMap::<u64, BTreeMap<u32, ConversationMessage>>::new();
        for NewRow { position, sequence, message } in new {
            let JournalMessage { conversation, message, last_replier, .. } = message.into();
            let message = message.unwrap_or_default();
            routed.push(((position, sequence), update(conversation, &message, last_replier)));
            messages.entry(conversation).or_default().insert(message.number, message);
        }
        for row in delivered {
            let changed = messages.entry(row.conversation).or_default();
            let message = public_message(row);
            changed.insert(message.number, message);
        }

        let ids: Vec<u64> = messages.keys().copied().collect();
        let (mut changed, mut inboxes) = (self.headers(tenant, None, &ids).await?, BTreeMap::new());
        for conversation in &mut changed {
            let messages = messages.remove(&conversation.id).unwrap_or_default();
            conversation.messages = messages.into_values().collect();
            let Conversation { id, inbox, queue, started_ms, .. } = conversation;
            inboxes.insert(*id, (inbox.clone(), queue.clone(), *started_ms));
        }

        // The rows of one entry come in any order. A conversation that is gone was just erased.
        routed.sort_by_key(|(arrival, _)| *arrival);
        let mut updates = Vec::new();
        for (_, mut update) in routed {
            let Some((inbox, queue, started_ms)) = inboxes.get(&update.conversation) else {
                continue;
            };
            update.inbox.clone_from(inbox);
            if update.number > 1 && update.kind() != ConversationUpdateKind::Reply {
                (update.queue, update.started_ms) = (queue.clone(), *started_ms);
            }
            updates.push(update);
        }
        updates.extend(erased.iter().map(|id| ConversationUpdate {
            conversation: parse_id(id),
            kind: ConversationUpdateKind::Erased.into(),
            ..ConversationUpdate::default()
        }));
        Ok((updates, changed))
    }
}

fn range(tenant: TenantName<&str>, after: u64, until: u64) -> Vec<Value> {
    vec![tenant.into(), signed(after).into(), signed(until).into()]
}

/// Returns a message's effect on routing, without the inbox.
fn update(
    conversation: u64,
    message: &ConversationMessage,
    last_replier: String,
) -> ConversationUpdate {
    let (kind, agent) = match message.kind() {
        Kind::Customer => (ConversationUpdateKind::CustomerMessage, last_replier),
        Kind::Reply if message.number == 1 => {
            (ConversationUpdateKind::Started, message.author.clone())
        }
        Kind::Reply => (ConversationUpdateKind::Reply, message.author.clone()),
        Kind::Note if message.event() == NoteEvent::ReplyFailed => {
            (ConversationUpdateKind::ReplyFailed, last_replier)
        }
        Kind::Note if message.event() == NoteEvent::Reopened => {
            (ConversationUpdateKind::Reopened, message.author.clone())
        }
        Kind::CustomerLeft => (ConversationUpdateKind::CustomerLeft, String::new()),
        Kind::Note
        | Kind::AutoReply
        | Kind::Automatic
        | Kind::Forward
        | Kind::Rating
        | Kind::Unspecified => (ConversationUpdateKind::Other, String::new()),
    };
    ConversationUpdate {
        conversation,
        number: message.number,
        kind: kind.into(),
        at_ms: message.sent_ms,
        agent,
        ..ConversationUpdate::default()
    }
}
