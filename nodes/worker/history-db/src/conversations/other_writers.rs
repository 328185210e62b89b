//! Finds the e-mails that a person has written or got in other people's conversations, so that an erasure can
//! remove the first and the address in the second. Such a person was copied, got a forward, or was the customer before a correction.

use api_types::{
    TenantName,
    v1::{
        Conversation, ConversationMessage, ConversationMessageKind, ConversationNoteEvent,
        JournalConversation, MessageJournalEntry, MessageRemoval, NewMessage,
    },
};

use super::{
    MessageStore,
    removal::ERASED_RECIPIENT,
    rows::{ConversationRow, MESSAGE_RANGE, MessageRow, public_message, range_params},
    validation::{email_key, is_inbound, is_outbound},
};
use crate::{
    Error, Transaction,
    columns::{call_id, parse_id},
    webhook_outbox,
};

/// Lists the other writers and recipients of an entry whose messages have been stored.
pub(super) async fn apply(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    entry: &MessageJournalEntry,
) -> Result<(), Error> {
    let mut rows = Vec::new();
    for stored in &entry.messages {
        let Some(message) = &stored.message else { continue };
        let mut writers = people(message);
        if message.event() == ConversationNoteEvent::CustomerChanged {
            let params = range_params(tenant, stored.conversation, 1, message.number);
            let earlier: Vec<MessageRow> = tx.fetch_all(MESSAGE_RANGE, &params).await?;
            writers.extend(earlier.into_iter().flat_map(|row| people(&public_message(row))));
        }

        let is_customer = |email: &String| {
            let mut headers = entry.conversations.iter().filter_map(|it| it.conversation.as_ref());
            let header: Option<&Conversation> = headers.find(|it| it.id == stored.conversation);
            header.and_then(|it| it.customer.as_ref()).is_some_and(|it| it.email == *email)
        };
        for email in writers.into_iter().filter(|email| !is_customer(email)) {
            let id = call_id(stored.conversation).into();
            rows.push(vec![
                ("conversation_id", id),
                ("email", email.into()),
                ("tenant", tenant.into()),
            ]);
        }
    }
    if rows.is_empty() || !tx.has_conversation_turns() {
        return Ok(());
    }
    tx.insert("conversation_writers", rows, "ON CONFLICT DO NOTHING").await
}

impl MessageStore {
    /// Returns the removals of what these addresses have written and got in other people's conversations.
    pub(super) async fn removals_of_writers(
        &self,
        tenant: TenantName<&str>,
        emails: &[String],
    ) -> Result<Vec<MessageRemoval>, Error> {
        let mut tx = self.db.begin().await?;
        let mut removals = Vec::new();
        let emails = if tx.has_conversation_turns() { emails } else { &[] };
        for email in emails.iter().map(|email| email_key(email)) {
            let sql =
                "SELECT conversation_id FROM conversation_writers WHERE tenant = $1 AND email = $2";
            let ids: Vec<String> =
                tx.fetch_all(sql, &[tenant.into(), email.as_str().into()]).await?;
            for conversation in ids.iter().map(|id| parse_id(id)) {
                removals.extend(removals_in(&mut tx, tenant, conversation, &email).await?);
            }
        }
        tx.commit().await.map(|()| removals)
    }
}

/// Returns the removals of one person's e-mails, of their address in replies, and of the later bounces, which
/// return those replies.
async fn removals_in(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    conversation: u64,
    email: &str,
) -> Result<Vec<MessageRemoval>, Error> {
    let params = range_params(tenant, conversation, 1, u32::MAX);
    let rows: Vec<MessageRow> = tx.fetch_all(MESSAGE_RANGE, &params).await?;
    let sql = "SELECT @columns FROM stored_conversations
        WHERE tenant || '' = $1 AND conversation_id = $2";
    let header: Option<ConversationRow> = tx.fetch_optional(sql, &params[..2]).await?;
    let customer = header.and_then(|row| JournalConversation::from(row).conversation?.customer);
    let customer = customer.map(|it| it.email);

    let is_own = |message: &ConversationMessage| writer(message).as_deref() == Some(email);
    // The e-mails of a blocked customer are automatic too.
    let may_be_bounce = |message: &ConversationMessage| {
        let is_automatic = message.kind() == ConversationMessageKind::Automatic;
        is_automatic && !message.removed && writer(message) != customer
    };
    let is_involved = |message: &ConversationMessage| people(message).iter().any(|it| it == email);

    let mut removals = Vec::new();
    for message in rows.into_iter().map(public_message).skip_while(|it| !is_involved(it)) {
        let removal = MessageRemoval { conversation, number: message.number, ..Default::default() };
        if is_own(&message) || may_be_bounce(&message) {
            removals.push(removal);
        }
        let own = (0..).zip(recipients(&message)).filter(|(_, it)| email_key(it) == email);
        removals.extend(own.map(|(index, _)| MessageRemoval { recipient: Some(index), ..removal }));
    }
    Ok(removals)
}

/// Returns the note that removes a message for an erasure.
pub(super) fn removal_note(
    &MessageRemoval { conversation, number, recipient, .. }: &MessageRemoval,
) -> NewMessage {
    let (id, part) = match recipient {
        Some(index) => (format!("erased-{number}-{index}"), "a recipient of "),
        None => (format!("erased-{number}"), ""),
    };
    let note = ConversationMessage {
        id,
        kind: ConversationMessageKind::Note.into(),
        event: ConversationNoteEvent::ContentRemoved.into(),
        refers_to: number,
        text: format!("Removed {part}message {number}, because it had a person's erased data."),
        ..ConversationMessage::default()
    };
    NewMessage {
        conversation,
        message: Some(note),
        removed_recipient: recipient,
        ..NewMessage::default()
    }
}

/// Forgets the other writers whose e-mails and addresses have all been removed, also in the webhook log.
pub(super) async fn forget_removed(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    conversation: u64,
    remaining: &[ConversationMessage],
) -> Result<(), Error> {
    let sql = "SELECT email FROM conversation_writers WHERE conversation_id = $1";
    let listed: Vec<String> = tx.fetch_all(sql, &[call_id(conversation).into()]).await?;
    for email in listed {
        if remaining.iter().all(|message| !people(message).contains(&email)) {
            webhook_outbox::erase_customer(tx, tenant, &call_id(conversation), &email).await?;
            let sql = "DELETE FROM conversation_writers WHERE conversation_id = $1 AND email = $2";
            tx.execute(sql, &[call_id(conversation).into(), email.into()]).await?;
        }
    }
    Ok(())
}

/// Returns the recipients of an outbound e-mail, in the order in which a removal counts them.
pub(super) fn recipients(message: &ConversationMessage) -> impl Iterator<Item = &String> {
    let email = message.email.iter().filter(|_| is_outbound(message.kind()));
    email.flat_map(|email| email.to.iter().chain(&email.cc))
}

/// Returns who has written an inbound e-mail, or got an outbound one.
fn people(message: &ConversationMessage) -> Vec<String> {
    let recipients = recipients(message).filter(|it| *it != ERASED_RECIPIENT);
    recipients.map(|it| email_key(it)).chain(writer(message)).collect()
}

/// Returns who has written an inbound e-mail. A contact form names that person in `Reply-To`.
fn writer(message: &ConversationMessage) -> Option<String> {
    let email = message.email.as_ref().filter(|_| is_inbound(message.kind()))?;
    [&email.reply_to, &email.from].into_iter().find(|it| !it.is_empty()).map(|it| email_key(it))
}
