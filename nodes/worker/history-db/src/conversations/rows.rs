//! The rows of conversations and messages, and their conversion to and from protobuf messages.

use api_types::{
    EnumValue, TenantName,
    v1::{
        Channel, Conversation, ConversationMessage, ConversationMessageKind, ConversationState,
        Customer, InboxType, JournalConversation, JournalMessage, MessageDeliveryState,
    },
};
use prost::Message as _;

use crate::{
    Value,
    columns::{call_id, signed},
    row::{self, NamedValues},
};

/// The tables behind a [`RoutedConversation`].
pub(super) const ROUTED_CONVERSATIONS: &str = "stored_conversations c LEFT JOIN conversation_states s ON s.conversation_id = c.conversation_id";

/// Selects the messages of the conversation `$2` with the numbers from `$3` to `$4`.
pub(super) const MESSAGE_RANGE: &str = "SELECT @columns FROM stored_conversation_messages
    WHERE tenant || '' = $1 AND conversation_id = $2 AND number BETWEEN $3 AND $4
    ORDER BY number";

sql_row! {
    pub(super) struct ConversationRow: Encode {
        id: u64 as Hex = "conversation_id",
        inbox: String,
        inbox_type: String,
        channel: String,
        address: String,
        name: String as OrDefault,
        email: String as OrDefault,
        phone: String as OrDefault,
        external_id: String as OrDefault,
        verified: bool,
        subject: String as OrDefault,
        started_ms: u64 as Time = "started_at",
        updated_ms: u64 as Time = "updated_at",
        last_message: u32,
        last_replier: String as OrDefault,
        attachment_bytes: u64,
        acknowledged: bool,
        rated: bool,
    }

    pub(super) struct RoutedConversation {
        row: ConversationRow,
        state: String as OrDefault = "s.state",
        queue: String as OrDefault = "s.queue",
        agent: String as OrDefault = "s.agent",
        pub(super) changed_ms: u64 as OrDefault<Time> = "s.changed_at",
    }

    pub(super) struct MessageRow: Encode {
        pub(super) conversation: u64 as Hex = "conversation_id",
        pub(super) number: u32,
        kind: String,
        author: String as OrDefault,
        sent_ms: u64 as Time = "sent_at",
        text: String,
        rating: u32,
        delivery: String as OrDefault,
        delivery_error: String as OrDefault,
        details: JournalMessage as Protobuf,
    }
}

impl From<ConversationRow> for JournalConversation {
    fn from(row: ConversationRow) -> Self {
        let ConversationRow { address, name, email, phone, external_id, verified, .. } = row;
        let conversation = Conversation {
            id: row.id,
            inbox: row.inbox,
            channel: value_of(Channel::WORDS, &row.channel),
            customer: Some(Customer { address, name, email, phone, external_id, verified }),
            subject: row.subject,
            started_ms: row.started_ms,
            updated_ms: row.updated_ms,
            last_message: row.last_message,
            ..Conversation::default()
        };
        Self {
            conversation: Some(conversation),
            inbox_type: value_of(InboxType::WORDS, &row.inbox_type),
            last_replier: row.last_replier,
            attachment_bytes: row.attachment_bytes,
            is_acknowledged: row.acknowledged,
            is_rated: row.rated,
        }
    }
}

impl From<RoutedConversation> for JournalConversation {
    fn from(routed: RoutedConversation) -> Self {
        let mut stored = Self::from(routed.row);
        let conversation = stored.conversation.get_or_insert_default();
        conversation.state = value_of(ConversationState::WORDS, &routed.state);
        (conversation.queue, conversation.agent) = (routed.queue, routed.agent);
        stored
    }
}

impl From<RoutedConversation> for Conversation {
    fn from(routed: RoutedConversation) -> Self {
        JournalConversation::from(routed).conversation.unwrap_or_default()
    }
}

impl From<MessageRow> for JournalMessage {
    fn from(row: MessageRow) -> Self {
        let mut stored = row.details;
        let message = ConversationMessage {
            number: row.number,
            kind: value_of(ConversationMessageKind::WORDS, &row.kind),
            author: row.author,
            sent_ms: row.sent_ms,
            text: row.text,
            rating: row.rating,
            delivery: value_of(MessageDeliveryState::WORDS, &row.delivery),
            delivery_error: row.delivery_error,
            ..stored.message.take().unwrap_or_default()
        };
        Self { conversation: row.conversation, message: Some(message), ..stored }
    }
}

/// Returns the row of `stored_conversations`.
pub(super) fn conversation_values(
    tenant: TenantName<&str>,
    stored: &JournalConversation,
) -> NamedValues {
    let conversation = stored.conversation.clone().unwrap_or_default();
    let channel = conversation.channel().word().to_owned();
    let Customer { address, name, email, phone, external_id, verified } =
        conversation.customer.unwrap_or_default();
    let row = ConversationRow {
        id: conversation.id,
        inbox: conversation.inbox,
        inbox_type: stored.inbox_type().word().to_owned(),
        channel,
        address,
        name,
        email,
        phone,
        external_id,
        verified,
        subject: conversation.subject,
        started_ms: conversation.started_ms,
        updated_ms: conversation.updated_ms,
        last_message: conversation.last_message,
        last_replier: stored.last_replier.clone(),
        attachment_bytes: stored.attachment_bytes,
        acknowledged: stored.is_acknowledged,
        rated: stored.is_rated,
    };
    row::encode(&row, [("tenant", tenant.into())])
}

/// Returns the row of `stored_conversation_messages` for a message at its place in a journal entry.
pub(super) fn message_values(
    tenant: TenantName<&str>,
    (position, sequence): (u64, i64),
    stored: &JournalMessage,
) -> NamedValues {
    let mut details = stored.clone();
    let message = details.message.get_or_insert_default();
    let row = MessageRow {
        conversation: stored.conversation,
        number: message.number,
        kind: message.kind().word().to_owned(),
        author: std::mem::take(&mut message.author),
        sent_ms: message.sent_ms,
        text: std::mem::take(&mut message.text),
        rating: message.rating,
        delivery: message.delivery().word().to_owned(),
        delivery_error: String::new(),
        details,
    };

    let object_ids: Vec<String> = stored.objects.iter().map(|object| call_id(object.id)).collect();
    let others = [
        ("tenant", tenant.into()),
        ("position", signed(position).into()),
        ("sequence", sequence.into()),
        ("size_bytes", signed(stored.encoded_len() as u64).into()),
        ("object_ids", (!object_ids.is_empty()).then(|| object_ids.join(" ")).into()),
    ];
    row::encode(&row, others)
}

/// Returns the parameters of [`MESSAGE_RANGE`].
pub(super) fn range_params(
    tenant: TenantName<&str>,
    conversation: u64,
    first: u32,
    last: u32,
) -> Vec<Value> {
    let numbers = [first, last].map(|number| Value::Int(number.into()));
    [tenant.into(), call_id(conversation).into()].into_iter().chain(numbers).collect()
}

/// Returns a message as the API shows it.
pub(super) fn public_message(row: MessageRow) -> ConversationMessage {
    JournalMessage::from(row).message.unwrap_or_default()
}

/// Returns the enum value with this name, or 0.
pub(super) fn value_of(values: &[EnumValue], word: &str) -> i32 {
    values.iter().find(|value| value.word == word).map_or(0, |value| value.value)
}
