//! Removes the content of one message, one attachment, or the address of one recipient (ADR 0176).
//!
//! The removal is a journal entry, so a rewind cannot undo it. `cleanup` rewrites the message's own
//! entry, as it does after an erasure.

use api_types::{
    TenantName,
    v1::{
        AttachmentObject, Conversation, ConversationAttachment, ConversationMessage,
        JournalConversation, JournalMessage, MessageRemoval,
    },
};
use prost::Message as _;

use super::{
    cleanup, other_writers,
    rows::{ConversationRow, MESSAGE_RANGE, MessageRow, public_message, range_params},
    text_index,
};
use crate::{
    Error, Transaction, Value,
    columns::{call_id, signed},
    erased_calls, sms,
    value::to_hex,
    webhook_outbox,
};

pub(super) const REMOVED_UNSENT: &str = "it was removed before it was sent";
/// Takes the place of a recipient's address, so that the other recipients keep their indexes.
pub(super) const ERASED_RECIPIENT: &str = "(erased)";
const MESSAGE: &str = "tenant || '' = $1 AND conversation_id = $2 AND number = $3";

/// Applies a removal. The transaction must hold the tenant's lock.
pub(super) async fn apply(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    &MessageRemoval { conversation: id, number, attachment, recipient }: &MessageRemoval,
) -> Result<(), Error> {
    let params = range_params(tenant, id, number, number);
    let row: Option<MessageRow> = tx.fetch_optional(MESSAGE_RANGE, &params).await?;
    let sql = "SELECT @columns FROM stored_conversations
        WHERE tenant || '' = $1 AND conversation_id = $2";
    let header: Option<ConversationRow> = tx.fetch_optional(sql, &params[..2]).await?;
    let Some((row, header)) = row.zip(header) else { return Ok(()) };
    let header = JournalConversation::from(header).conversation.unwrap_or_default();

    let mut stored = JournalMessage::from(row);
    let is_whole = attachment.is_none() && recipient.is_none();
    if is_whole {
        let text = stored.message.as_ref().map_or("", |message| &message.text);
        sms::conversations::erase_texts(tx, tenant, &header, &[text]).await?;
    }
    match recipient {
        Some(index) => erase_recipient(&mut stored, index as usize),
        None => cleanup::queue_attachments(tx, tenant, &remove(&mut stored, attachment), 0).await?,
    }
    store(tx, &params[..3], stored).await?;

    // Any entry of the conversation can name the person as its customer, or in a delivery error.
    let (first, last) = if recipient.is_some() { (1, u32::MAX) } else { (number, number) };
    for column in ["position", "delivery_position"] {
        let sql = format!(
            "UPDATE message_journal_entries SET redact_at = $5 WHERE tenant = $1 AND position IN
                (SELECT {column} FROM stored_conversation_messages
                WHERE tenant || '' = $1 AND conversation_id = $2 AND number BETWEEN $3 AND $4)"
        );
        let params = [range_params(tenant, id, first, last), vec![Value::Time(0)]];
        tx.execute(&sql, &params.concat()).await?;
    }
    reindex(tx, tenant, &header).await?;
    erased_calls::request_vacuum(tx, tenant).await?;
    if attachment.is_none() {
        // A provider's error can quote the text or the address.
        let sql = format!(
            "UPDATE stored_conversation_messages SET delivery_error = NULL
            WHERE {MESSAGE} AND delivery_error <> '{REMOVED_UNSENT}'"
        );
        tx.execute(&sql, &params[..3]).await?;
    }
    if is_whole {
        crate::assist::delete_for_conversations(tx, tenant, &[id]).await?;
        webhook_outbox::erase_message(tx, tenant, &call_id(id), number).await?;
    }
    Ok(())
}

/// Returns true if a delivery error of this reply could bring back what has been removed from it.
pub(super) fn hides_delivery_error(reply: &ConversationMessage, error: &str) -> bool {
    let has_erased_recipient = other_writers::recipients(reply).any(|it| it == ERASED_RECIPIENT);
    (reply.removed || has_erased_recipient) && !["", REMOVED_UNSENT].contains(&error)
}

/// Takes from a journalled message what has been removed from its row.
pub(super) fn follow(journalled: &mut JournalMessage, current: &ConversationMessage) {
    if current.removed {
        remove(journalled, None);
    }
    for (index, _) in (0..).zip(&current.attachments).filter(|(_, file)| file.removed) {
        remove(journalled, Some(index));
    }
    let recipients = other_writers::recipients(current).enumerate();
    for (index, _) in recipients.filter(|(_, address)| *address == ERASED_RECIPIENT) {
        erase_recipient(journalled, index);
    }
}

fn erase_recipient(stored: &mut JournalMessage, index: usize) {
    let email = stored.message.iter_mut().filter_map(|message| message.email.as_mut());
    if let Some(address) = email.flat_map(|it| it.to.iter_mut().chain(&mut it.cc)).nth(index) {
        ERASED_RECIPIENT.clone_into(address);
    }
}

/// Removes one attachment, or else everything but its time, its agent and its recipients. Returns the objects to delete.
fn remove(stored: &mut JournalMessage, attachment: Option<u32>) -> Vec<u64> {
    let message = stored.message.get_or_insert_default();
    let mut objects = Vec::new();
    if let Some(index) = attachment.map(|it| it as usize) {
        if let Some(file) = message.attachments.get_mut(index) {
            *file = ConversationAttachment { removed: true, ..Default::default() };
        }
        objects.extend(stored.objects.get_mut(index).map(std::mem::take));
    } else {
        message.removed = true;
        (message.text, message.attachments, message.notices) = Default::default();
        if let Some(email) = &mut message.email {
            (email.subject, email.html, email.quoted_text) = Default::default();
            (email.from, email.reply_to) = Default::default();
        }
        objects = std::mem::take(&mut stored.objects);
    }
    objects.iter().map(|object: &AttachmentObject| object.id).filter(|id| *id != 0).collect()
}

async fn store(
    tx: &mut Transaction,
    key: &[Value],
    mut stored: JournalMessage,
) -> Result<(), Error> {
    let size_bytes = signed(stored.encoded_len() as u64);
    let ids = stored.objects.iter().filter(|it| it.id != 0).map(|it| call_id(it.id));
    let ids = Some(Vec::from_iter(ids).join(" ")).filter(|ids| !ids.is_empty());

    // These values have columns of their own.
    let message = stored.message.get_or_insert_default();
    let text = std::mem::take(&mut message.text);
    (message.author, message.delivery_error) = Default::default();

    let sql = format!(
        "UPDATE stored_conversation_messages
        SET text = $4, details = $5, object_ids = $6, size_bytes = $7 WHERE {MESSAGE}"
    );
    let values =
        [text.into(), to_hex(&stored.encode_to_vec()).into(), ids.into(), size_bytes.into()];
    tx.execute(&sql, &[key, &values].concat()).await.map(drop)
}

/// The index does not know which message a row belongs to, so the conversation is indexed again.
async fn reindex(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    conversation: &Conversation,
) -> Result<(), Error> {
    let sql = "DELETE FROM conversation_text_index WHERE conversation_id = $1";
    tx.execute(sql, &[call_id(conversation.id).into()]).await?;

    let params = range_params(tenant, conversation.id, 1, u32::MAX);
    let messages: Vec<MessageRow> = tx.fetch_all(MESSAGE_RANGE, &params).await?;
    let messages = Vec::from_iter(messages.into_iter().map(public_message));
    other_writers::forget_removed(tx, tenant, conversation.id, &messages).await?;
    let index = |message| text_index::index_row(tenant, conversation, message);
    let rows = messages.iter().filter_map(index).collect();
    text_index::insert(tx, rows).await
}
