//! Connects the SMS outbox with the conversations of SMS inboxes.

use api_types::{
    TenantName,
    sms::{count_segments, recipient_problem},
    v1::{Conversation, ErasedCall, MessageDeliveryState},
};

use super::{SmsScope, SmsTransaction, inbound::CONVERSATION_MS, outbox::LIFETIME_MS};
use crate::{
    Database, Error, Transaction, Value, columns, do_not_call, message_delivery::set_delivery,
    value::random_id, webhook_outbox::short_hash,
};

/// True for a message `due` unless an earlier reply of its conversation is still unsent. A session
/// submits several messages at once, so a later reply could otherwise arrive first.
pub(super) const IS_NEXT_IN_CONVERSATION: &str = "(due.conversation_id IS NULL OR NOT EXISTS (
    SELECT 1 FROM sms_messages earlier
    WHERE earlier.tenant = due.tenant AND earlier.conversation_id = due.conversation_id
        AND earlier.conversation_message < due.conversation_message
        AND earlier.state || '' IN ('queued', 'sending')))";

/// How far the time of a message in the SMS log may be from that in its conversation.
const LOG_LEAD_MS: u64 = 600_000;

/// A reply in a conversation of an SMS inbox.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SmsReply<'a> {
    pub(crate) conversation: u64,
    /// The reply's number in its conversation.
    pub(crate) number: u32,
    pub(crate) provider: &'a str,
    /// The recipient in E.164 format.
    pub(crate) to: &'a str,
    pub(crate) text: &'a str,
    pub(crate) author: &'a str,
    pub(crate) sent_ms: u64,
}

sql_row! {
    struct ReplyOutcome {
        conversation: u64 as Hex = "conversation_id",
        number: u32 = "conversation_message",
        state: String,
        error: String as OrDefault,
    }
}

/// Returns why a text cannot be sent to a number, or `None` if it can.
pub(crate) async fn check_reply(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    number: &str,
    text: &str,
) -> Result<Option<String>, Error> {
    if let Some(problem) = recipient_problem(number) {
        return Ok(Some(problem.to_owned()));
    }
    if let Err(problem) = count_segments(text) {
        return Ok(Some(problem));
    }
    let opted_out = "the customer is on the do-not-call list, so no SMS may be sent to them";
    Ok((!do_not_call::scopes::may_reply(tx, tenant, number).await?).then(|| opted_out.to_owned()))
}

/// Adds a reply to the outbox, unless it is there. After a rewind, the journal of submissions keeps
/// a reply that is added again from being sent again.
pub(crate) async fn queue_reply(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    reply: &SmsReply<'_>,
) -> Result<(), Error> {
    let SmsReply { conversation, number, sent_ms, .. } = *reply;
    let sql = "SELECT local_number FROM sms_messages WHERE tenant = $1 AND number = $2
        AND provider || '' = $3 AND direction = 'inbound' ORDER BY created_at DESC LIMIT 1";
    let key = [tenant.into(), columns::name(reply.to), columns::name(reply.provider)];
    let written_to = tx.fetch_all::<Option<String>>(sql, &key).await?.pop().flatten();
    let row = vec![
        ("tenant", tenant.into()),
        ("message_id", columns::call_id(random_id()?).into()),
        ("direction", "outbound".into()),
        ("state", "queued".into()),
        ("number", columns::name(reply.to)),
        ("local_number", written_to.into()),
        ("text", columns::text(reply.text)),
        ("provider", columns::name(reply.provider)),
        ("segments", i64::from(count_segments(reply.text).unwrap_or(1)).into()),
        ("sent_by", columns::name(reply.author)),
        ("conversation_id", columns::call_id(conversation).into()),
        ("conversation_message", i64::from(number).into()),
        ("request_key", short_hash(&format!("conversation/{conversation}/{number}")).into()),
        ("created_at", Value::Time(sent_ms)),
        ("updated_at", Value::Time(sent_ms)),
        ("due_at", Value::Time(sent_ms.min(crate::clock::now_ms()))),
        ("expires_at", Value::Time(sent_ms.saturating_add(LIFETIME_MS))),
    ];
    tx.insert("sms_messages", vec![row], "ON CONFLICT DO NOTHING").await
}

/// Erases the copies that the SMS log has of some messages of a conversation.
pub(crate) async fn erase_texts(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    conversation: &Conversation,
    texts: &[&str],
) -> Result<(), Error> {
    sql_row! { struct Logged { id: u64 as Hex = "message_id", text: String as OrDefault } }

    let number = conversation.customer.as_ref().map_or("", |customer| &customer.address);
    let sql = "SELECT @columns FROM sms_messages WHERE tenant = $1 AND number = $2
        AND created_at BETWEEN $3 AND $4";
    let [from, until] = [
        conversation.started_ms.saturating_sub(LOG_LEAD_MS),
        conversation.updated_ms + LOG_LEAD_MS,
    ];
    let params = [tenant.into(), columns::name(number), Value::Time(from), Value::Time(until)];
    let logged = tx.fetch_all::<Logged>(sql, &params).await?.into_iter();
    let copies = logged.filter(|it| !it.text.is_empty() && texts.contains(&it.text.as_str()));
    let erased = |it: Logged| ErasedCall { call: it.id, variables: true, ..ErasedCall::default() };
    super::cleanup::erase(tx, tenant, &Vec::from_iter(copies.map(erased))).await
}

/// Copies the states of replies to their conversations. `column` is a unique key of `sms_messages`,
/// and messages that are not replies are skipped.
pub(super) async fn copy_outcomes(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    column: &str,
    keys: Vec<Value>,
) -> Result<(), Error> {
    if !tx.has_journal_tables() || keys.is_empty() {
        return Ok(());
    }
    let sql = format!(
        "SELECT @columns FROM sms_messages
         WHERE tenant = $1 AND {column} BETWEEN $2 AND $2 AND conversation_message > 0
         ORDER BY {column}"
    );
    let keys = keys.into_iter().map(|key| vec![tenant.into(), key]).collect();
    for reply in tx.fetch_each::<ReplyOutcome>(&sql, keys).await? {
        let state = match reply.state.as_str() {
            "queued" | "sending" => continue,
            "sent" => MessageDeliveryState::Sent,
            "delivered" => MessageDeliveryState::Delivered,
            "unknown" => MessageDeliveryState::Unknown,
            _ => MessageDeliveryState::Failed,
        };
        set_delivery(tx, tenant, reply.conversation, reply.number, state, &reply.error).await?;
    }
    Ok(())
}

impl SmsTransaction<'_> {
    /// Shows the outcomes of this transaction's replies in their conversations.
    pub(super) async fn update_conversations(&mut self) -> Result<(), Error> {
        let replies = self.changed.iter().filter(|it| !it.sent_by.is_empty());
        let ids = replies.map(|it| columns::call_id(it.id).into()).collect();
        copy_outcomes(&mut self.tx, self.scope.tenant.as_ref(), "message_id", ids).await
    }
}

impl Database {
    /// Returns those of these inbound messages whose sender was erased while they were on their way.
    #[async_macros::boxed]
    pub async fn erased_sms(&self, scope: &SmsScope, ids: &[u64]) -> Result<Vec<u64>, Error> {
        let sql = "SELECT call_id FROM erased_calls
            WHERE call_id = $2 AND tenant || '' = $1 AND caller";
        let key = |id: &u64| vec![scope.tenant.as_ref().into(), columns::call_id(*id).into()];
        let erased: Vec<String> = self.fetch_each(sql, ids.iter().map(key).collect()).await?;
        Ok(erased.iter().map(|id| columns::parse_id(id)).collect())
    }

    /// Returns the text that a new message from this number answers, if that text is the latest
    /// message of the two and belongs to no conversation.
    #[async_macros::boxed]
    pub async fn answered_sms(
        &self,
        scope: &SmsScope,
        number: &str,
        now_ms: u64,
    ) -> Result<Option<String>, Error> {
        let sql =
            "SELECT CASE WHEN direction = 'outbound' AND conversation_id IS NULL THEN text END
            FROM sms_messages WHERE tenant = $1 AND number = $2 AND created_at >= $3
                AND state || '' IN ('received', 'sending', 'sent', 'delivered', 'unknown')
            ORDER BY position DESC LIMIT 1";
        let since = Value::Time(now_ms.saturating_sub(CONVERSATION_MS));
        let params = [scope.tenant.as_ref().into(), columns::stored_name(number).into(), since];
        Ok(self.fetch_all::<Option<String>>(sql, &params).await?.pop().flatten())
    }
}
