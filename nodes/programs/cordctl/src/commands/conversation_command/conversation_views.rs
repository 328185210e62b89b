//! The rows and the pages that `cordctl conversation` prints.

use std::slice;

use proto::v1::{
    Conversation, ConversationAttachment, ConversationMessage, Customer, LiveConversation,
    MessageReceipt, OpenConversation,
};

use crate::{
    cli_error::CliError,
    json_output::{Json, ToJson, format_id, impl_to_json, json_object},
    list_rendering::TableRow,
    output_rendering::{
        OutputRenderer, TextOutputBuffer, non_empty, non_zero, or_dash, state_cell, text_cell,
    },
    table_columns::TableColumn,
    time_zone,
};

impl_to_json! { MessageReceipt => conversation_id: Hex, number }

impl_to_json! { Customer =>
    address, name: Nullable, email: Nullable, phone: Nullable, external_id: Nullable, verified,
}

impl_to_json! { ConversationAttachment => name, content_type: Nullable, size, removed }

impl_to_json! { ConversationMessage as it =>
    number, id, kind = it.kind().word(), author: Nullable, sent_at_ms = it.sent_ms, text,
    attachments, notices, delivery: Nullable = it.delivery().word(), delivery_error: Nullable,
    rating: Nullable, event: Nullable = it.event().word(), removed,
}

impl_to_json! { Conversation as it =>
    id: Hex, inbox, channel = it.channel().word(), state = it.state().word(), queue: Nullable,
    agent: Nullable, customer, subject: Nullable, started_at_ms = it.started_ms,
    updated_at_ms = it.updated_ms, last_message, messages: OmitEmpty,
}

impl ToJson for OpenConversation {
    fn to_json(&self) -> Json {
        let it = live(self);
        json_object! { it =>
            id: Hex, inbox, channel = it.channel().word(), state = it.state().word(), queue,
            agent: Nullable, priority, position: Nullable, customer = self.customer,
            subject: Nullable = self.subject, last_message, started_at_ms = it.started_ms, since_ms,
            unanswered_since_ms: Nullable, follow_up_at_ms: Nullable = it.follow_up_ms, customer_away,
        }
    }
}

impl TableRow for OpenConversation {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("ID", |it| format_id(live(it).id)),
        TableColumn::text("CHANNEL", |it| live(it).channel().word().to_owned()),
        TableColumn::<Self>::text("INBOX", |it| live(it).inbox).wide(),
        TableColumn::state("STATE", |it| live(it).state().word().to_owned()),
        TableColumn::timestamp("SINCE", |it| Some(live(it).since_ms)),
        TableColumn::text("QUEUE", |it| live(it).queue),
        TableColumn::count("POSITION", |it| non_zero(live(it).position)),
        TableColumn::text("AGENT", |it| live(it).agent),
        TableColumn::text("CUSTOMER", |it| customer_name(it.customer.as_ref())),
        TableColumn::<Self>::count("MESSAGES", |it| Some(live(it).last_message.into())).wide(),
        TableColumn::<Self>::text("SUBJECT", |it| it.subject.clone()).wide(),
    ];
}

impl TableRow for Conversation {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("ID", |it| format_id(it.id)),
        TableColumn::timestamp("STARTED", |it| Some(it.started_ms)),
        TableColumn::text("CHANNEL", |it| it.channel().word().to_owned()),
        TableColumn::<Self>::text("INBOX", |it| it.inbox.clone()).wide(),
        TableColumn::state("STATE", |it| it.state().word().to_owned()),
        TableColumn::text("QUEUE", |it| it.queue.clone()),
        TableColumn::text("AGENT", |it| it.agent.clone()),
        TableColumn::text("CUSTOMER", |it| customer_name(it.customer.as_ref())),
        TableColumn::count("MESSAGES", |it| Some(it.last_message.into())),
        TableColumn::<Self>::text("SUBJECT", |it| it.subject.clone()).wide(),
    ];
}

pub(super) fn show(
    conversation: &Conversation,
    output: OutputRenderer,
) -> Result<String, CliError> {
    output.show_rows(&conversation.to_json(), slice::from_ref(conversation), |page| {
        let text = |text: &str| text_cell(or_dash(non_empty(text)));
        page.pairs([
            ("ID", text(&format_id(conversation.id))),
            ("Inbox", text(&format!("{} ({})", conversation.inbox, conversation.channel().word()))),
            ("State", state_cell(conversation.state().word())),
            ("Queue", text(&conversation.queue)),
            ("Agent", text(&conversation.agent)),
            ("Customer", text(&customer_name(conversation.customer.as_ref()))),
            ("Subject", text(&conversation.subject)),
        ]);
        conversation.messages.iter().for_each(|message| draw_message(message, page));
    })
}

/// Says where a conversation is after an action.
pub(super) fn describe_state(conversation: &Conversation) -> String {
    let Conversation { id, queue, agent, .. } = conversation;
    let agent = non_empty(agent).map(|agent| format!(", agent {agent}")).unwrap_or_default();
    format!("conversation {id:016x} is {} (queue {queue}{agent})", conversation.state().word())
}

/// Draws a message. Its text is indented, so that a customer cannot imitate another message's heading.
fn draw_message(message: &ConversationMessage, page: &mut TextOutputBuffer) {
    let (number, time) = (message.number, time_zone::format_timestamp(message.sent_ms));
    let details = [message.kind().word(), message.author.as_str(), message.delivery().word()];
    let details: Vec<&str> = details.into_iter().filter(|text| !text.is_empty()).collect();
    page.line("");
    page.line(format!("{number}. {time}  {}", details.join(", ")));

    message.text.lines().for_each(|line| page.line(format!("    {line}")));
    if message.removed {
        page.line("  Notice: This message has been removed.");
    }
    if message.rating > 0 {
        page.line(format!("  Rating: {} of 5", message.rating));
    }
    for (index, file) in message.attachments.iter().enumerate() {
        page.line(match file.removed {
            true => format!("  Attachment {index} was removed"),
            false => format!("  Attachment {index}: {} ({} bytes)", file.name, file.size),
        });
    }
    for notice in message.notices.iter().chain(non_empty(&message.delivery_error)) {
        page.line(format!("  Notice: {notice}"));
    }
}

fn live(row: &OpenConversation) -> LiveConversation {
    row.live.clone().unwrap_or_default()
}

fn customer_name(customer: Option<&Customer>) -> String {
    let Some(Customer { address, name, .. }) = customer else { return String::new() };
    if name.is_empty() { address.clone() } else { format!("{name} ({address})") }
}
