//! The delivery states of replies, the outbox of e-mail inboxes, and their mailbox cursors.
//!
//! ```text
//! queued <──> sending ──> sent ──> delivered ──> read
//!                │          └────> failed
//!                └──> unknown
//! ```
//!
//! A claim is journalled before the reply is sent. A reply that was claimed and has no outcome
//! becomes `unknown`, so neither a crash nor a rewind sends it again.

use std::collections::HashMap;

use api_types::{
    TenantName,
    v1::{
        Conversation, ConversationMessage, ConversationMessageKind, DeliveryChange, InboxType,
        JournalMessage, MailboxCursor, MessageDeliveryState as State,
    },
};
use futures::future::BoxFuture;

use super::{
    MessageStore,
    append::plan_deliveries,
    email_threads::{ReplyId, reply_id_left},
    journal::{ATTEMPTS_MAX, Freshness, Lock, keeps_rewinding},
    rows::{MESSAGE_RANGE, MessageRow, public_message, range_params, value_of},
};
use crate::{
    Error, Transaction, Value,
    columns::{self, call_id, signed},
    message_delivery::{NOT_JOURNALLED, may_follow},
    row::{self, NamedValues},
    value::system_time_ms,
};

/// The most earlier messages that accompany a claimed reply.
const EARLIER_MESSAGES_MAX: usize = 20;
/// The most outcomes of text messages in one journal entry.
const OUTCOMES_MAX: usize = 100;
const INTERRUPTED: &str = "the worker stopped while it was sending the reply";
const MISSING_ATTACHMENT: &str = "an attachment is missing from the recording store";
const JOURNAL_GAP: &str =
    "the history database went back in time, and the reply may have been sent already";

/// Selects the claims in the inbox `$2` that have no outcome.
const UNFINISHED: &str = "FROM email_outbox WHERE tenant = $1 AND inbox = $2 AND is_sending = TRUE";
/// Selects the replies that are due at `$3`, and that no earlier reply of their conversation precedes.
const DUE: &str = "FROM email_outbox o
    WHERE tenant = $1 AND inbox = $2 AND is_sending = FALSE AND due_at <= $3
        AND NOT EXISTS (SELECT 1 FROM email_outbox e WHERE e.conversation_id = o.conversation_id
            AND e.number < o.number AND NOT e.is_sending LIMIT 1 OFFSET 0)";

/// True for the reply `o` if it is an acknowledgement for which no agent's reply waits. Those go last.
const IS_ONLY_ACKNOWLEDGED: &str = "NOT EXISTS (SELECT 1 FROM stored_conversation_messages m
    WHERE m.conversation_id = o.conversation_id AND m.number >= o.number
        AND m.kind IN ('reply', 'forward') LIMIT 1 OFFSET 0)";

sql_row! {
    struct ReplyKey { conversation: u64 as Hex = "conversation_id", number: u32 }

    struct ReplyState { key: ReplyKey, delivery: String as OrDefault, delivery_error: String as OrDefault }

    struct CursorRow: Encode { cursor: MailboxCursor as Protobuf }
}

/// A reply by e-mail that its claimant may send once.
#[derive(Debug, Clone, PartialEq)]
pub struct ClaimedReply {
    /// The reply's conversation, without messages. Its customer is the recipient, unless the reply has its own.
    pub conversation: Conversation,
    /// The reply, with the contents of its attachments.
    pub reply: ConversationMessage,
    /// The part of the reply's `Message-ID` before the `@`.
    pub id_left: String,
    /// The customer's messages and the replies that precede it, oldest first.
    pub earlier: Vec<ConversationMessage>,
    /// The message that a forward contains, with the contents of its attachments.
    pub forwarded: Option<ConversationMessage>,
}

impl MessageStore {
    /// Returns true if [`Self::claim_replies`] has something to do.
    #[async_macros::boxed]
    pub async fn has_due_replies(
        &self,
        tenant: TenantName<&str>,
        inbox: &str,
    ) -> Result<bool, Error> {
        self.ensure_current(tenant, 0, Freshness::Recent).await?;
        let sql = format!("SELECT EXISTS (SELECT 1 {UNFINISHED}) OR EXISTS (SELECT 1 {DUE})");
        self.db.fetch_one(&sql, &[tenant.into(), inbox.into(), Value::Time(system_time_ms())]).await
    }

    /// Claims the oldest due replies of an e-mail inbox, at most one for each conversation. The
    /// caller must finish them before it claims again, because earlier claims become `unknown`.
    pub fn claim_replies<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        inbox: &'a str,
        limit: usize,
    ) -> BoxFuture<'a, Result<Vec<ClaimedReply>, Error>> {
        Box::pin(async move {
            if !self.has_due_replies(tenant, inbox).await? {
                return Ok(Vec::new());
            }
            for _ in 0..ATTEMPTS_MAX {
                if let Some(claimed) = Box::pin(self.try_claim(tenant, inbox, limit)).await? {
                    return Ok(claimed);
                }
            }
            Err(keeps_rewinding())
        })
    }

    /// Records the outcome of an attempt to send a reply. `QUEUED` asks for another attempt, and is
    /// only for a reply that has certainly not been sent.
    pub fn finish_reply<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        change: DeliveryChange,
    ) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(async move {
            let changes = [change];
            self.ensure_current(tenant, 0, Freshness::Recent).await?;
            for _ in 0..ATTEMPTS_MAX {
                let mut journal = self.begin(tenant, Lock::Messages).await?;
                let deliveries = forward_changes(&mut journal.tx, tenant, &changes).await?;
                let entry = plan_deliveries(&mut journal, deliveries).await?;
                if self.commit(journal, entry).await? {
                    return Ok(());
                }
            }
            Err(keeps_rewinding())
        })
    }

    /// Records what the connector of an API inbox reports about a reply.
    pub(super) async fn report_delivery(
        &self,
        tenant: TenantName<&str>,
        change: DeliveryChange,
    ) -> Result<(), Error> {
        self.ensure_current(tenant, 0, Freshness::Current).await?;
        let conversation = self.stored_conversation(tenant, change.conversation).await?;
        let stored = self.message(tenant, change.conversation, change.number).await?;
        let is_reply = |it: ConversationMessage| it.kind() == ConversationMessageKind::Reply;
        if conversation.is_none_or(|it| it.inbox_type() != InboxType::Api)
            || !stored.and_then(|it| it.message).is_some_and(is_reply)
        {
            return Err(Error::InvalidRequest("that is not a reply in an API inbox".into()));
        }
        self.finish_reply(tenant, change).await
    }

    /// Returns the reply that has this `Message-ID`, if it is one of the tenant's.
    #[async_macros::boxed]
    pub async fn referenced_reply(
        &self,
        tenant: TenantName<&str>,
        message_id: &str,
    ) -> Result<Option<ConversationMessage>, Error> {
        let Some(id) = ReplyId::parse(message_id) else { return Ok(None) };
        let stored = self.message(tenant, id.conversation, id.number).await?;
        Ok(stored.and_then(|stored| stored.message).filter(|reply| id.names(reply)))
    }

    /// Journals the states that the SMS outbox has set, and returns true if there were any.
    pub(super) async fn journal_sms_outcomes(
        &self,
        tenant: TenantName<&str>,
    ) -> Result<bool, Error> {
        let sql = format!(
            "SELECT @columns FROM stored_conversation_messages
            WHERE tenant = $1 AND delivery_position = {NOT_JOURNALLED} LIMIT {OUTCOMES_MAX}"
        );
        if self.db.fetch_by_key::<ReplyState>(&sql, &[tenant.into()]).await?.is_empty() {
            return Ok(false);
        }
        let mut journal = self.begin(tenant, Lock::TenantUnchecked).await?;
        let replies: Vec<ReplyState> = journal.tx.fetch_all(&sql, &[tenant.into()]).await?;
        let changes = replies.iter().map(|it| it.key.change(it.state(), &it.delivery_error));
        let entry = plan_deliveries(&mut journal, changes.collect()).await?;
        self.commit(journal, entry).await.map(|_| true)
    }

    /// Returns how far an inbox's mailbox has been imported.
    #[async_macros::boxed]
    pub async fn mailbox_cursor(
        &self,
        tenant: TenantName<&str>,
        inbox: &str,
    ) -> Result<Option<MailboxCursor>, Error> {
        self.ensure_current(tenant, 0, Freshness::Recent).await?;
        let sql = "SELECT @columns FROM mailbox_cursors WHERE tenant = $1 AND inbox = $2";
        let row: Option<CursorRow> =
            self.db.fetch_optional(sql, &[tenant.into(), inbox.into()]).await?;
        Ok(row.map(|row| row.cursor))
    }

    /// Stores a mailbox's cursor, after its mail. A rewind moves it back, which only causes duplicates.
    #[async_macros::boxed]
    pub async fn set_mailbox_cursor(
        &self,
        tenant: TenantName<&str>,
        inbox: &str,
        cursor: &MailboxCursor,
    ) -> Result<(), Error> {
        let key = [("tenant", tenant.into()), ("inbox", inbox.into())];
        let row = row::encode(&CursorRow { cursor: *cursor }, key);
        let mut tx = self.db.begin().await?;
        tx.upsert("mailbox_cursors", &["tenant", "inbox"], &[], vec![row]).await?;
        tx.commit().await
    }

    /// Returns `None` if the database was behind. The replies are read before they are claimed, so
    /// that a store which is down makes none of them `unknown`.
    async fn try_claim(
        &self,
        tenant: TenantName<&str>,
        inbox: &str,
        limit: usize,
    ) -> Result<Option<Vec<ClaimedReply>>, Error> {
        let params = [tenant.into(), inbox.into(), Value::Time(system_time_ms())];
        let sql =
            format!("SELECT @columns {DUE} ORDER BY {IS_ONLY_ACKNOWLEDGED}, due_at LIMIT {limit}");
        let (mut replies, mut changes) = (Vec::new(), Vec::new());
        for key in self.db.fetch_all::<ReplyKey>(&sql, &params).await? {
            let reply = Box::pin(self.read_reply(tenant, &key)).await?;
            changes.push(match reply {
                Some(_) => key.change(State::Sending, ""),
                None => key.change(State::Failed, MISSING_ATTACHMENT),
            });
            replies.extend(reply);
        }

        let mut journal = self.begin(tenant, Lock::Messages).await?;
        let sql = format!("SELECT @columns {UNFINISHED}");
        let unfinished: Vec<ReplyKey> = journal.tx.fetch_all(&sql, &params[..2]).await?;
        let mut deliveries = forward_changes(&mut journal.tx, tenant, &changes).await?;
        replies.retain(|it| {
            let key = (it.conversation.id, it.reply.number);
            deliveries.iter().any(|claim| (claim.conversation, claim.number) == key)
        });
        deliveries.extend(unfinished.iter().map(|key| key.change(State::Unknown, INTERRUPTED)));

        let entry = plan_deliveries(&mut journal, deliveries).await?;
        Ok(self.commit(journal, entry).await?.then_some(replies))
    }

    /// Returns `None` if a part of the reply no longer exists.
    async fn read_reply(
        &self,
        tenant: TenantName<&str>,
        key: &ReplyKey,
    ) -> Result<Option<ClaimedReply>, Error> {
        let conversation = self.headers(tenant, None, &[key.conversation]).await?.pop();
        let reply = self.message_with_files(tenant, key.conversation, key.number).await?;
        let (Some(conversation), Some(reply)) = (conversation, reply) else { return Ok(None) };
        let mut forwarded = None;
        if reply.kind() == ConversationMessageKind::Forward && reply.refers_to != 0 {
            forwarded = self.message_with_files(tenant, key.conversation, reply.refers_to).await?;
            if forwarded.is_none() {
                return Ok(None);
            }
        }

        let [customer, answer] =
            [ConversationMessageKind::Customer.word(), ConversationMessageKind::Reply.word()];
        let sql = format!(
            "SELECT @columns FROM stored_conversation_messages
            WHERE conversation_id = $1 AND number < $2 AND kind IN ('{customer}', '{answer}')
            ORDER BY number DESC LIMIT {EARLIER_MESSAGES_MAX}"
        );
        let params = [call_id(key.conversation).into(), i64::from(key.number).into()];
        let earlier: Vec<MessageRow> = self.db.fetch_all(&sql, &params).await?;
        let earlier = earlier.into_iter().rev().map(public_message).collect();
        let id_left = reply_id_left(key.conversation, &reply);
        Ok(Some(ClaimedReply { conversation, reply, id_left, earlier, forwarded }))
    }

    /// Returns a message with the contents of its attachments, unless any of that is missing.
    async fn message_with_files(
        &self,
        tenant: TenantName<&str>,
        conversation: u64,
        number: u32,
    ) -> Result<Option<ConversationMessage>, Error> {
        let stored = self.message(tenant, conversation, number).await?;
        let Some(JournalMessage { message: Some(mut message), objects, .. }) = stored else {
            return Ok(None);
        };
        for (file, object) in message.attachments.iter_mut().zip(&objects) {
            if file.removed {
                continue;
            }
            let Some(data) = self.objects.read_attachment(tenant, object).await? else {
                return Ok(None);
            };
            file.data = data;
        }
        message.attachments.retain(|file| !file.removed);
        Ok(Some(message))
    }
}

impl ReplyState {
    fn state(&self) -> State {
        State::try_from(value_of(State::WORDS, &self.delivery)).unwrap_or_default()
    }
}

impl ReplyKey {
    fn change(&self, state: State, error: &str) -> DeliveryChange {
        DeliveryChange {
            conversation: self.conversation,
            number: self.number,
            state: state.into(),
            error: error.to_owned(),
            ..DeliveryChange::default()
        }
    }
}

/// Returns the row of `email_outbox` for a new reply.
pub(super) fn outbox_values(
    tenant: TenantName<&str>,
    conversation: &Conversation,
    reply: &ConversationMessage,
) -> NamedValues {
    vec![
        ("conversation_id", call_id(conversation.id).into()),
        ("number", i64::from(reply.number).into()),
        ("due_at", Value::Time(reply.sent_ms.min(system_time_ms()))),
        ("is_sending", false.into()),
        ("tenant", tenant.into()),
        ("inbox", conversation.inbox.as_str().into()),
    ]
}

/// Applies a change of the journal entry at `position`.
pub(super) async fn apply(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    position: u64,
    change: &DeliveryChange,
) -> Result<(), Error> {
    let reply = "tenant || '' = $1 AND conversation_id = $2 AND number = $3";
    let key: [Value; 3] =
        [tenant.into(), call_id(change.conversation).into(), i64::from(change.number).into()];
    let with_key = |others: &[Value]| [&key[..], others].concat();

    let sql = format!(
        "UPDATE stored_conversation_messages
        SET delivery = $4, delivery_error = $5, delivery_position = $6 WHERE {reply}"
    );
    let state = change.state();
    let values = [state.word().into(), columns::name(&change.error), signed(position).into()];
    tx.execute(&sql, &with_key(&values)).await?;

    if matches!(state, State::Queued | State::Sending) {
        let sql = format!("UPDATE email_outbox SET is_sending = $4, due_at = $5 WHERE {reply}");
        let values = [(state == State::Sending).into(), Value::Time(change.retry_at_ms)];
        tx.execute(&sql, &with_key(&values)).await.map(drop)
    } else {
        tx.execute(&format!("DELETE FROM email_outbox WHERE {reply}"), &key).await.map(drop)
    }
}

/// Makes all unsent e-mails `unknown`, because the journal has lost the entries that may claim them.
/// The hub's next task journals that, as it does for text messages.
pub(super) async fn give_up_unsent(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
) -> Result<(), Error> {
    let sql = "SELECT @columns FROM email_outbox WHERE tenant = $1";
    for key in tx.fetch_all::<ReplyKey>(sql, &[tenant.into()]).await? {
        apply(tx, tenant, NOT_JOURNALLED, &key.change(State::Unknown, JOURNAL_GAP)).await?;
    }
    Ok(())
}

/// Returns those of the changes that the states of their replies allow, one after the other.
async fn forward_changes(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    changes: &[DeliveryChange],
) -> Result<Vec<DeliveryChange>, Error> {
    let params = |it: &DeliveryChange| range_params(tenant, it.conversation, it.number, it.number);
    let keys = changes.iter().map(params).collect();
    let mut states = HashMap::new();
    for reply in tx.fetch_each::<ReplyState>(MESSAGE_RANGE, keys).await? {
        states.insert((reply.key.conversation, reply.key.number), reply.state());
    }

    let mut allowed = Vec::new();
    for change in changes {
        if let Some(state) = states.get_mut(&(change.conversation, change.number))
            && may_follow(*state, change.state())
        {
            *state = change.state();
            allowed.push(change.clone());
        }
    }
    Ok(allowed)
}
