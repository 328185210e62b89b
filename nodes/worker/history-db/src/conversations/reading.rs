//! Reads conversations, their messages and their attachments.

use std::collections::HashMap;

use api_types::{
    TenantName,
    message_limits::CONVERSATIONS_PER_TASK_MAX,
    v1::{
        AttachmentAddress, Conversation, ConversationAttachment, HistoryVisibility, JournalMessage,
        MessageRange,
    },
};

use super::{
    MessageStore,
    journal::Freshness,
    rows::{
        MESSAGE_RANGE, MessageRow, ROUTED_CONVERSATIONS, RoutedConversation, public_message,
        range_params,
    },
};
use crate::{Error, Value, columns::call_id, statement::Statement, visibility::call_agents};

/// The size of the messages in one result, unless its first message or entry is larger.
pub(super) const PAGE_BYTES_MAX: usize = 3 << 20;

sql_row! {
    struct MessageSize { conversation: u64 as Hex = "conversation_id", number: u32, size_bytes: usize }
}

impl MessageStore {
    pub(super) async fn read(
        &self,
        tenant: TenantName<&str>,
        visibility: Option<&HistoryVisibility>,
        ranges: &[MessageRange],
    ) -> Result<Vec<Conversation>, Error> {
        if ranges.len() > CONVERSATIONS_PER_TASK_MAX {
            let reason = format!("ask for at most {CONVERSATIONS_PER_TASK_MAX} conversations");
            return Err(Error::InvalidRequest(reason));
        }
        let (mut ids, mut wanted) = (Vec::new(), HashMap::new());
        for range in ranges {
            if wanted.insert(range.conversation, *range).is_none() {
                ids.push(range.conversation);
            }
        }

        // A reader who knows more than the database does may have noticed a rewind.
        let position = self.ensure_current(tenant, 0, Freshness::Recent).await?;
        let mut found = self.headers(tenant, visibility, &ids).await?;
        let is_behind = found.len() < ids.len()
            || found.iter().any(|it| wanted.get(&it.id).is_some_and(|r| r.after > it.last_message));
        if is_behind && self.ensure_current(tenant, 0, Freshness::Current).await? != position {
            found = self.headers(tenant, visibility, &ids).await?;
        }

        let mut keys = Vec::new();
        for conversation in &found {
            let Some(range) = wanted.get(&conversation.id) else { continue };
            let last = conversation.last_message.min(range.after.saturating_add(range.limit));
            if last > range.after {
                keys.push(range_params(tenant, conversation.id, range.after + 1, last));
            }
        }
        let sizes: Vec<MessageSize> = self.db.fetch_each(MESSAGE_RANGE, keys).await?;
        let keys = ranges_within_page(tenant, &sizes);
        for row in self.db.fetch_each::<MessageRow>(MESSAGE_RANGE, keys).await? {
            if let Some(conversation) = found.iter_mut().find(|it| it.id == row.conversation) {
                conversation.messages.push(public_message(row));
            }
        }
        Ok(found)
    }

    pub(super) async fn attachment(
        &self,
        tenant: TenantName<&str>,
        visibility: Option<&HistoryVisibility>,
        AttachmentAddress { conversation, number, index }: AttachmentAddress,
    ) -> Result<Option<ConversationAttachment>, Error> {
        let range = MessageRange { conversation, after: number, limit: 0 };
        if Box::pin(self.read(tenant, visibility, &[range])).await?.is_empty() {
            return Ok(None);
        }
        let stored = self.message(tenant, conversation, number).await?.unwrap_or_default();
        let file = stored.message.unwrap_or_default().attachments.into_iter().nth(index as usize);
        let file = file.filter(|file| !file.removed);
        let Some((file, object)) = file.zip(stored.objects.get(index as usize)) else {
            return Ok(None);
        };
        let data = self.objects.read_attachment(tenant, object).await?;
        Ok(data.map(|data| ConversationAttachment { data, ..file }))
    }

    /// Returns the visible ones of these conversations in the same order, without messages.
    pub(super) async fn headers(
        &self,
        tenant: TenantName<&str>,
        visibility: Option<&HistoryVisibility>,
        ids: &[u64],
    ) -> Result<Vec<Conversation>, Error> {
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        let mut statement = Statement::new(&self.db, tenant);
        let is_visible = is_visible(&mut statement, visibility);
        let sql = format!(
            "SELECT c.@columns FROM {ROUTED_CONVERSATIONS}
            WHERE c.conversation_id = {} AND c.tenant || '' = $1 AND {is_visible}",
            statement.key_placeholder()
        );
        let keys: Vec<Value> = ids.iter().map(|id| call_id(*id).into()).collect();
        let rows: Vec<RoutedConversation> = statement.fetch_each(&sql, keys.into_iter()).await?;
        Ok(rows.into_iter().map(Conversation::from).collect())
    }

    pub(super) async fn message(
        &self,
        tenant: TenantName<&str>,
        conversation: u64,
        number: u32,
    ) -> Result<Option<JournalMessage>, Error> {
        let params = range_params(tenant, conversation, number, number);
        let row: Option<MessageRow> = self.db.fetch_optional(MESSAGE_RANGE, &params).await?;
        Ok(row.map(JournalMessage::from))
    }
}

/// Returns the condition that the user may see the conversation `c` with the state `s`. The rule is
/// that of calls: its agents and their teams see it, and without an agent, its queue does.
pub(super) fn is_visible(
    statement: &mut Statement<'_>,
    visibility: Option<&HistoryVisibility>,
) -> String {
    let Some(visible) = visibility else { return "TRUE".to_owned() };
    let agents = statement.bind_list(call_agents(visible));
    let teams = statement.bind_list(&visible.teams);
    let queues = statement.bind_list(&visible.queues);
    let mut by_queue = format!("s.agent || '' IS NULL AND s.queue || '' IN {queues}");
    if !visible.unit_queues.is_empty() {
        by_queue += &format!(" OR s.queue || '' IN {}", statement.bind_list(&visible.unit_queues));
    }
    if !visible.pickable_queues.is_empty() {
        let queues = statement.bind_list(&visible.pickable_queues);
        by_queue += &format!(" OR s.state || '' = 'queued' AND s.queue || '' IN {queues}");
    }
    if let Some(hidden) = &visible.all_except {
        let queues = statement.bind_list(&hidden.queues);
        // A conversation's contacts know the queues that it has left.
        by_queue += &format!(
            " OR (s.queue || '' IN {queues}) IS NOT TRUE AND NOT EXISTS (SELECT 1 FROM stored_contacts k
                WHERE k.tenant = $1 AND k.conversation_id = c.conversation_id AND (k.queue || '' IN {queues}
                    OR EXISTS (SELECT 1 FROM contact_participants v WHERE v.contact_id = k.contact_id
                        AND v.kind || '' = 'queue' AND v.name IN {queues})))"
        );
    }
    format!(
        "({by_queue}
            OR EXISTS (SELECT 1 FROM conversation_participants v
                WHERE v.conversation_id = c.conversation_id
                    AND (v.kind || '' = 'agent' AND v.name IN {agents}
                        OR v.kind || '' = 'team' AND v.name IN {teams}) LIMIT 1 OFFSET 0))"
    )
}

/// Returns the parameters of [`MESSAGE_RANGE`] for the first messages that fit into a page.
fn ranges_within_page(tenant: TenantName<&str>, sizes: &[MessageSize]) -> Vec<Vec<Value>> {
    let mut bytes = 0;
    let fitting = sizes.iter().take_while(|message| {
        bytes += message.size_bytes;
        bytes <= PAGE_BYTES_MAX
    });
    let page = &sizes[..fitting.count().max(1).min(sizes.len())];
    let conversations = page.chunk_by(|a, b| a.conversation == b.conversation);
    let params = |it: &[MessageSize]| {
        range_params(tenant, it[0].conversation, it[0].number, it[it.len() - 1].number)
    };
    conversations.map(params).collect()
}
