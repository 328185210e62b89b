//! Turns an entry of the message journal into rows. Everything that it writes follows from the
//! entry, so a replay gives the same rows and the same webhook events.

use std::collections::HashMap;

use api_types::{
    TenantName, WebhookEventType,
    v1::{
        Conversation, ConversationMessage, ConversationMessageKind as Kind, Customer, InboxType,
        JournalMessage, MessageDeliveryState, MessageFingerprint, MessageJournalEntry,
        WebhookSubscription,
    },
};
use serde_json::json;

use super::{blocked_senders, delivery, erasure, other_writers, removal, rows, states, text_index};
use crate::{
    Error, Transaction, Value,
    columns::{call_id, signed},
    row::NamedValues,
    sms::conversations::{SmsReply, queue_reply},
    statement::hex_id_list,
    value::to_hex,
    webhook_outbox::{WorkerEvent, enqueue_worker_events},
};

const IGNORE_CONFLICTS: &str = "ON CONFLICT DO NOTHING";
const MESSAGE_EVENTS: [(Kind, WebhookEventType); 2] = [
    (Kind::Customer, WebhookEventType::ConversationMessageReceived),
    (Kind::Reply, WebhookEventType::ConversationReplyCreated),
];

/// Returns the webhooks that subscribe to the events of messages.
pub(super) fn message_subscriptions(all: &[WebhookSubscription]) -> Vec<WebhookSubscription> {
    let is_message_event = |name: &String| MESSAGE_EVENTS.iter().any(|(_, it)| it.name() == name);
    all.iter().filter(|webhook| webhook.events.iter().any(is_message_event)).cloned().collect()
}

/// Applies an entry. The transaction must have locked the tenant's position.
pub(super) async fn apply(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    entry: &MessageJournalEntry,
    is_replay: bool,
) -> Result<(), Error> {
    let row = vec![
        ("tenant", tenant.into()),
        ("position", signed(entry.position).into()),
        ("written_at", Value::Time(entry.at_ms)),
    ];
    tx.insert("message_journal_entries", vec![row], IGNORE_CONFLICTS).await?;
    let rows = entry.fingerprints.iter().map(|it| fingerprint_values(tenant, entry.at_ms, it));
    let rows = rows.collect();
    tx.insert("message_fingerprints", rows, IGNORE_CONFLICTS).await?;

    let events = Box::pin(insert_messages(tx, tenant, entry, is_replay)).await?;
    for change in &entry.deliveries {
        delivery::apply(tx, tenant, entry.position, change).await?;
    }
    blocked_senders::apply(tx, tenant, entry).await?;
    Box::pin(other_writers::apply(tx, tenant, entry)).await?;
    for removal in &entry.removals {
        Box::pin(removal::apply(tx, tenant, removal)).await?;
    }
    if !entry.erased.is_empty() {
        Box::pin(erasure::apply(tx, tenant, entry)).await?;
    }

    // This comes last, because deliveries wait for the rows that it locks.
    Box::pin(enqueue_worker_events(tx, &entry.subscriptions, tenant, events)).await
}

/// Stores the entry's messages, hands its replies to their outboxes, and returns its events.
async fn insert_messages(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    entry: &MessageJournalEntry,
    is_replay: bool,
) -> Result<Vec<WorkerEvent>, Error> {
    let mut conversations = HashMap::new();
    for stored in &entry.conversations {
        if let Some(conversation) = &stored.conversation {
            conversations.insert(conversation.id, (conversation, stored.inbox_type()));
        }
    }

    let (mut started, mut tokens, mut emails) = (HashMap::new(), Vec::new(), Vec::new());
    let (mut object_ids, mut events) = (Vec::new(), Vec::new());
    for stored in &entry.messages {
        let JournalMessage { conversation: id, message: Some(message), .. } = stored else {
            continue;
        };
        let Some(&(conversation, inbox_type)) = conversations.get(id) else { continue };

        // After a gap in the journal, a replay can meet a conversation without its first message.
        if message.number == 1 || is_replay {
            started.insert(*id, conversation);
        }
        tokens.extend(text_index::index_row(tenant, conversation, message));
        object_ids.extend(stored.objects.iter().map(|object| object.id));
        if !entry.subscriptions.is_empty() {
            events.extend(webhook_event(conversation, message));
        }

        if message.delivery() != MessageDeliveryState::Queued {
            continue;
        }
        if inbox_type == InboxType::Sms {
            let reply = SmsReply {
                conversation: *id,
                number: message.number,
                provider: &stored.sms_provider,
                to: conversation.customer.as_ref().map_or("", |it| it.address.as_str()),
                text: &message.text,
                author: &message.author,
                sent_ms: message.sent_ms,
            };
            queue_reply(tx, tenant, &reply).await?;
        } else {
            emails.push(delivery::outbox_values(tenant, conversation, message));
        }
    }

    let rows = entry.conversations.iter().map(|it| rows::conversation_values(tenant, it)).collect();
    tx.upsert("stored_conversations", &["conversation_id"], &["tenant"], rows).await?;
    let started: Vec<&Conversation> = started.into_values().collect();
    states::insert_first(tx, tenant, &started).await?;
    let mut rows = Vec::new();
    for (sequence, stored) in (0..).zip(&entry.messages) {
        rows.push(rows::message_values(tenant, (entry.position, sequence), stored));
    }
    tx.insert("stored_conversation_messages", rows, IGNORE_CONFLICTS).await?;
    text_index::insert(tx, tokens).await?;
    tx.insert("email_outbox", emails, IGNORE_CONFLICTS).await?;
    for stored in &entry.messages {
        if stored.message.as_ref().is_some_and(|message| message.kind() == Kind::Rating) {
            Box::pin(crate::text_contacts::add_rating(tx, tenant, stored.conversation)).await?;
        }
    }

    if !object_ids.is_empty() {
        let ids = hex_id_list(&object_ids);
        tx.execute(&format!("DELETE FROM unused_attachments WHERE object_id IN {ids}"), &[])
            .await?;
    }
    Ok(events)
}

fn fingerprint_values(
    tenant: TenantName<&str>,
    at_ms: u64,
    fingerprint: &MessageFingerprint,
) -> NamedValues {
    vec![
        ("fingerprint", to_hex(&fingerprint.hash).into()),
        ("tenant", tenant.into()),
        ("conversation_id", call_id(fingerprint.conversation).into()),
        ("number", i64::from(fingerprint.number).into()),
        ("created_at", (!fingerprint.is_permanent).then_some(Value::Time(at_ms)).into()),
    ]
}

/// Returns a message's event. `customer` and `attachments` look as they do in the REST API.
fn webhook_event(
    conversation: &Conversation,
    message: &ConversationMessage,
) -> Option<WorkerEvent> {
    let (_, event_type) = MESSAGE_EVENTS.into_iter().find(|(kind, _)| *kind == message.kind())?;
    let Customer { address, name, email, phone, external_id, verified } =
        conversation.customer.as_ref()?;
    let attachments = message.attachments.iter().map(|file| {
        json!({
            "name": file.name,
            "content_type": file.content_type,
            "size": file.size,
            "data": "",
            "content_id": file.content_id,
            "removed": file.removed,
        })
    });
    let attachments: Vec<serde_json::Value> = attachments.collect();

    let subject = call_id(conversation.id);
    let data = json!({
        "call_id": null,
        "conversation_id": subject,
        "inbox": conversation.inbox,
        "channel": conversation.channel().word(),
        "queue": conversation.queue,
        "customer": {
            "address": address,
            "name": name,
            "email": email,
            "phone": phone,
            "external_id": external_id,
            "verified": verified,
        },
        "subject": conversation.subject,
        "number": message.number,
        "message_id": message.id,
        "author": message.author,
        "text": message.text,
        "attachments": attachments,
    });
    Some(WorkerEvent { event_type, subject, at_ms: message.sent_ms, data })
}
