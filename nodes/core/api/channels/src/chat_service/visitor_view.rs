//! Copies from a conversation the few fields that its chat visitor may see.

use prost::Message as _;
use proto::v1::{
    ChatAttachment, ChatMessage, ChatStatus, ChatUpdate, ConversationAttachment,
    ConversationChange, ConversationCursor, ConversationMessage, ConversationMessageKind as Kind,
    ConversationState as State,
};

use super::visitor_messages::own_id;

/// A response ends with the message that reaches this size, so that small requests cannot keep a desk busy.
const PAGE_BYTES: usize = 32 << 10;

/// Returns the visitor's view of a change. `title_of` returns an agent's display name.
pub(super) fn update(change: ConversationChange, title_of: impl Fn(&str) -> String) -> ChatUpdate {
    let live = change.live.unwrap_or_default();
    let status = match live.state() {
        _ if live.customer_left => ended(),
        _ if !live.flow.is_empty() => {
            ChatStatus { state: "menu".to_owned(), ..ChatStatus::default() }
        }
        // An agent who has only been offered the chat is not named.
        State::Queued | State::Offered => ChatStatus {
            state: "queued".to_owned(),
            position: change.queue_position,
            after_hours: change.queue_closed,
            ..ChatStatus::default()
        },
        State::Active | State::WaitingForCustomer => ChatStatus {
            state: "active".to_owned(),
            agent: title_of(&live.agent),
            typing: change.agent_typing,
            agent_busy: live.agent_on_call,
            ..ChatStatus::default()
        },
        State::WrapUp | State::Closed | State::Unspecified => ended(),
    };
    let ConversationCursor { mut after, mut revision, .. } = change.cursor.unwrap_or_default();
    let conversation = change.conversation.unwrap_or_default();

    let (mut messages, mut bytes) = (Vec::new(), 0);
    for shown in conversation.messages.into_iter().filter_map(|it| message(it, &title_of)) {
        if bytes >= PAGE_BYTES {
            after = shown.number - 1;
            break;
        }
        bytes += shown.encoded_len();
        messages.push(shown);
    }
    // An empty revision tells the client that more follows.
    if after < conversation.last_message {
        revision.clear();
    }
    ChatUpdate { messages, after, revision, status: Some(status) }
}

/// Returns the visitor's view of a file.
pub(super) fn attachment(file: ConversationAttachment) -> ChatAttachment {
    let ConversationAttachment { name, content_type, size, data, .. } = file;
    ChatAttachment { name, content_type, size, data }
}

fn ended() -> ChatStatus {
    ChatStatus { state: "ended".to_owned(), ..ChatStatus::default() }
}

fn message(stored: ConversationMessage, title_of: &impl Fn(&str) -> String) -> Option<ChatMessage> {
    let (kind, id) = match stored.kind() {
        Kind::Customer => ("visitor", own_id(&stored.id)),
        Kind::CustomerLeft => ("ended", own_id(&stored.id)),
        Kind::Rating => ("rating", ""),
        Kind::Reply | Kind::AutoReply => ("agent", ""),
        Kind::Note | Kind::Forward | Kind::Automatic | Kind::Unspecified => return None,
    };
    if stored.removed {
        return None;
    }
    Some(ChatMessage {
        number: stored.number,
        kind: kind.to_owned(),
        id: id.to_owned(),
        agent: title_of(&stored.author),
        sent_ms: stored.sent_ms,
        text: stored.text,
        buttons: stored.buttons,
        attachments: stored.attachments.into_iter().map(attachment).collect(),
    })
}

#[cfg(test)]
mod tests {
    use proto::v1::Conversation;

    use super::*;

    #[test]
    fn long_history_is_returned_in_pages_without_its_notes() {
        let stored = |number: u32| ConversationMessage {
            number,
            kind: i32::from(if number == 2 { Kind::Note } else { Kind::Reply }),
            text: "x".repeat(20_000),
            ..ConversationMessage::default()
        };
        let page = |after: u32| {
            let messages = (after + 1..=5).map(stored).collect();
            let conversation = Conversation { messages, last_message: 5, ..Default::default() };
            let cursor = ConversationCursor { after: 5, revision: "r".into(), conversation_id: 1 };
            let (conversation, cursor) = (Some(conversation), Some(cursor));
            let change = ConversationChange { conversation, cursor, ..Default::default() };
            let page = update(change, |_| String::new());
            let numbers: Vec<u32> = page.messages.iter().map(|it| it.number).collect();
            (numbers, page.after, page.revision)
        };
        assert_eq!(page(0), (vec![1, 3], 3, String::new()));
        assert_eq!(page(3), (vec![4, 5], 5, "r".to_owned()));
    }
}
