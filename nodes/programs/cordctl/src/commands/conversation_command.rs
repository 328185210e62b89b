//! Implements `cordctl conversation`, which lists, reads, answers and routes conversations.

mod conversation_views;
mod supervision;

use std::{
    fs,
    hash::{BuildHasher as _, RandomState},
    path::PathBuf,
};

use clap::{ArgGroup, Args, Subcommand, builder::PossibleValuesParser};
use proto::v1::{
    ActOnConversationRequest, Channel, Conversation, ConversationAction, ConversationAttachment,
    ConversationState, GetConversationAttachmentRequest, GetConversationRequest,
    ListOpenConversationsRequest, MessageReceipt, PostInboxMessageRequest,
    SearchConversationsRequest, SendConversationMessageRequest, StartConversationRequest,
    conversations_client::ConversationsClient,
};

use super::history_queries::{self, DATABASE_TIMEOUT, LimitArgs, PeriodArgs};
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::{ToJson as _, format_id, json_object},
    local_time_parsing::{TimeArg, parse_time},
    output_rendering::OutputRenderer,
};

/// List, read, answer and route chats, SMS exchanges, e-mail threads and the conversations of API
/// inboxes.
///
/// These commands need a history database and a recording store. They cover one tenant, which is
/// `main` unless you pass --tenant. `cordctl call explain ID` shows why a conversation waits.
#[derive(Debug, Subcommand)]
pub(crate) enum ConversationCommand {
    /// List the open conversations. The one that has been in its state longest is first.
    ///
    /// JSON output is an array with one object for each conversation, with these fields:
    ///
    /// - `id`, `inbox`, `channel`, `customer`, `subject`, `last_message`: As for `cordctl conversation
    ///   show`.
    ///
    /// - `state`, `queue`, `agent`, `priority`, `position`: Where it is in its routing.
    ///
    /// - `started_at_ms`, `since_ms`, `unanswered_since_ms`: When it was opened, when it entered its
    ///   state, and since when the centre owes the customer a message.
    ///
    /// - `follow_up_at_ms`, `customer_away`: When it returns to its queue, and whether a chat's visitor
    ///   is not connected.
    List(ListArgs),
    /// Search the open and closed conversations, newest first.
    ///
    /// A search for words is written to the audit log, without the words. JSON output is an array
    /// with the fields of `cordctl conversation show`, except `messages`.
    Search(Box<SearchArgs>),
    /// Show a conversation with its messages and notes.
    ///
    /// Reading is written to the audit log. JSON output is one object with these fields:
    ///
    /// - `id`, `inbox`, `channel`, `subject`, `started_at_ms`, `updated_at_ms`: The conversation.
    ///
    /// - `state`, `queue`, `agent`: Where it is in its routing.
    ///
    /// - `customer`: The `address`, `name`, `email`, `phone`, `external_id` and `verified`.
    ///
    /// - `last_message`, `messages`: The number of the last message, and each message's `number`,
    ///   `id`, `kind`, `author`, `sent_at_ms`, `text`, `attachments`, `notices`, `delivery`,
    ///   `delivery_error`, `rating`, `event` and `removed`.
    Show(ConversationId),
    /// Post a customer's message to an API inbox, as its connector would.
    ///
    /// JSON output is an object with the `conversation_id` and the message's `number`.
    Post {
        /// Name of an inbox of the type `api`.
        inbox: String,
        /// The customer's ID in the messenger.
        #[arg(long, value_name = "ID")]
        customer: String,
        #[command(flatten)]
        message: MessageArgs,
    },
    /// Write to a customer first, by e-mail, SMS or an API inbox.
    ///
    /// JSON output is an object with the `conversation_id` and the message's `number`.
    Start(StartArgs),
    /// Send a reply to the customer, forward an e-mail, or add a note.
    ///
    /// JSON output is an object with the `conversation_id` and the message's `number`.
    Reply(ReplyArgs),
    /// Save an attachment in a file.
    ///
    /// JSON output is an object with the `file` and its `size` in bytes.
    Download {
        #[command(flatten)]
        conversation: ConversationId,
        /// The message's number.
        message: u32,
        /// The attachment's position in the message, from 0.
        #[arg(long, value_name = "N", default_value_t = 0)]
        index: u32,
        /// The file to write.
        #[arg(long, value_name = "FILE")]
        into: PathBuf,
    },
    /// Accept a conversation for the agent to whom it is offered.
    ///
    /// JSON output is an object with the fields of `cordctl conversation search`.
    Accept(ConversationId),
    /// Transfer a conversation to a queue or an agent of the same channel.
    ///
    /// JSON output is an object with the fields of `cordctl conversation search`.
    Transfer(TransferArgs),
    /// Close a conversation. The customer's next message reopens it or starts a new one.
    ///
    /// JSON output is an object with the fields of `cordctl conversation search`.
    Close {
        #[command(flatten)]
        conversation: ConversationId,
        /// Fail if the customer has written after the message with this number.
        #[arg(long, value_name = "N")]
        last_message: Option<u32>,
    },
    /// End the wrap-up of a conversation, which frees its agent.
    ///
    /// JSON output is an object with the fields of `cordctl conversation search`.
    EndWrapUp(ConversationId),
    /// Free a conversation's agent until a time, or until the customer writes again.
    ///
    /// JSON output is an object with the fields of `cordctl conversation search`.
    FollowUp {
        #[command(flatten)]
        conversation: ConversationId,
        /// When it returns to its queue, such as `+2d` or `2026-05-04T09:00` in the tenant's time zone.
        #[arg(long, value_name = "TIME", value_parser = parse_time, allow_hyphen_values = true)]
        at: TimeArg,
    },
    /// Give a queued conversation at once to an agent of its queue.
    ///
    /// JSON output is an object with the fields of `cordctl conversation search`.
    Pick {
        #[command(flatten)]
        conversation: ConversationId,
        /// The agent, who must be logged in.
        #[arg(long)]
        agent: String,
    },
    /// Reopen a closed conversation, which returns it to its last queue.
    ///
    /// JSON output is an object with the fields of `cordctl conversation search`.
    Reopen(ConversationId),
    /// Close a conversation, and route no further message from its customer's address.
    ///
    /// JSON output is an object with the fields of `cordctl conversation search`.
    Block(ConversationId),
    #[command(flatten)]
    Supervision(supervision::SupervisionCommand),
}

#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct ConversationId {
    /// The conversation's ID, as `cordctl conversation list` shows it.
    #[arg(value_parser = parse_id)]
    id: u64,
}

#[derive(Debug, Args)]
pub(crate) struct ListArgs {
    /// Show only the conversations of this queue. Repeat it for several.
    #[arg(long)]
    queue: Vec<String>,
    /// Show only the conversations that this agent has or is offered.
    #[arg(long)]
    agent: Option<String>,
    /// Show only the conversations in this state. Repeat it for several.
    #[arg(long, value_parser = state_words())]
    state: Vec<String>,
    #[command(flatten)]
    rows: LimitArgs,
}

#[derive(Debug, Args)]
pub(crate) struct SearchArgs {
    /// Words that one message must contain, as for `cordctl transcript search`.
    #[arg(value_name = "QUERY")]
    query: Vec<String>,
    /// Search only for the customer with this e-mail address, phone number or ID.
    #[arg(long, value_name = "ADDRESS")]
    customer: Option<String>,
    /// Search only this inbox.
    #[arg(long, value_name = "NAME")]
    inbox: Option<String>,
    /// Search only this channel.
    #[arg(long, value_parser = ["chat", "sms", "email"])]
    channel: Option<String>,
    /// Search only the conversations that are or last were in this queue.
    #[arg(long)]
    queue: Option<String>,
    /// Search only the conversations that this agent has or last had.
    #[arg(long)]
    agent: Option<String>,
    /// Search only the conversations in this state.
    #[arg(long, value_parser = state_words())]
    state: Option<String>,
    #[command(flatten)]
    period: PeriodArgs,
    #[command(flatten)]
    rows: LimitArgs,
}

#[derive(Debug, Args)]
pub(crate) struct MessageArgs {
    /// The message's text.
    #[arg(required_unless_present = "attach")]
    text: Option<String>,
    /// Attach this file. Repeat it for several.
    #[arg(long, value_name = "FILE")]
    attach: Vec<PathBuf>,
    /// The message's ID, which makes the command safe to repeat. The default is a random one.
    #[arg(long, value_name = "ID")]
    message_id: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct StartArgs {
    /// Name of an inbox of the type `email`, `sms` or `api`.
    inbox: String,
    /// The customer's e-mail address, phone number or ID in the messenger.
    #[arg(long, value_name = "ADDRESS")]
    to: String,
    /// The subject, which an e-mail needs.
    #[arg(long, value_name = "TEXT")]
    subject: Option<String>,
    /// Send a copy of an e-mail to this address. Repeat it for several.
    #[arg(long, value_name = "ADDRESS")]
    cc: Vec<String>,
    #[command(flatten)]
    message: MessageArgs,
}

#[derive(Debug, Args)]
pub(crate) struct ReplyArgs {
    #[command(flatten)]
    conversation: ConversationId,
    #[command(flatten)]
    message: MessageArgs,
    /// Add a note for colleagues, which the customer never sees.
    #[arg(long, conflicts_with_all = ["to", "cc", "forward"])]
    note: bool,
    /// Send an e-mail to this address instead of the customer's. Repeat it for several.
    #[arg(long, value_name = "ADDRESS")]
    to: Vec<String>,
    /// Send a copy of an e-mail to this address. Repeat it for several.
    #[arg(long, value_name = "ADDRESS")]
    cc: Vec<String>,
    /// Forward the e-mail with this number, including its attachments.
    #[arg(long, value_name = "N", requires = "to")]
    forward: Option<u32>,
}

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("target").required(true)))]
pub(crate) struct TransferArgs {
    #[command(flatten)]
    conversation: ConversationId,
    /// The queue in which the conversation waits next.
    #[arg(long, group = "target")]
    queue: Option<String>,
    /// The agent who is offered the conversation next.
    #[arg(long, group = "target")]
    agent: Option<String>,
    /// A note for the next agent, which the customer never sees.
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
}

pub(crate) const EXAMPLES: &str = "\
cordctl conversation list --state queued
cordctl conversation show 5f3a9c0e12b47d68
cordctl conversation reply 5f3a9c0e12b47d68 'Your parcel arrives tomorrow.'
cordctl conversation search refund --channel email --from monday
cordctl conversation post messenger --customer customer-7 Hello
cordctl conversation accept 5f3a9c0e12b47d68
cordctl conversation transfer 5f3a9c0e12b47d68 --queue billing --note 'Asks about the May invoice.'
cordctl conversation close 5f3a9c0e12b47d68
cordctl conversation end-wrap-up 5f3a9c0e12b47d68
cordctl conversation download 5f3a9c0e12b47d68 3 --into invoice.pdf
cordctl conversation start support --to ada@example.com --subject 'Your order' 'It ships today.'
cordctl conversation follow-up 5f3a9c0e12b47d68 --at 2030-05-06T09:00
cordctl conversation pick 5f3a9c0e12b47d68 --agent anna
cordctl conversation reopen 5f3a9c0e12b47d68
cordctl conversation block 5f3a9c0e12b47d68
cordctl conversation blocked
cordctl conversation unblock support spam@example.com
cordctl conversation erase 5f3a9c0e12b47d68
cordctl conversation transfer-many 5f3a9c0e12b47d68 6a4b0d1f23c58e79 --queue billing
cordctl conversation close-many 5f3a9c0e12b47d68 6a4b0d1f23c58e79
cordctl conversation remove 5f3a9c0e12b47d68 3 --attachment 0 --yes
";

pub(crate) async fn run(
    command: ConversationCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    cluster.extend_timeout(DATABASE_TIMEOUT);
    let (verb, request) = match command {
        ConversationCommand::List(args) => return list(args, cluster, output).await,
        ConversationCommand::Search(args) => return search(*args, cluster, output).await,
        ConversationCommand::Show(ConversationId { id }) => {
            return conversation_views::show(&read(id, cluster).await?, output);
        }
        ConversationCommand::Post { inbox, customer: from, message } => {
            let (id, text, attachments) = message.into_fields()?;
            let request = PostInboxMessageRequest {
                inbox,
                from,
                id,
                text,
                attachments,
                ..Default::default()
            };
            let rpc = ConversationsClient::post_inbox_message;
            return show_receipt(cluster.send("conversation post", request, rpc).await?, output);
        }
        ConversationCommand::Start(args) => return start(args, cluster, output).await,
        ConversationCommand::Reply(args) => return reply(args, cluster, output).await,
        ConversationCommand::Supervision(it) => return supervision::run(it, cluster, output).await,
        ConversationCommand::Download { conversation, message: number, index, into } => {
            let conversation_id = conversation.id;
            let request = GetConversationAttachmentRequest { conversation_id, number, index };
            return download(request, into, cluster, output).await;
        }
        ConversationCommand::Accept(it) => ("accept", it.request(ConversationAction::Accept)),
        ConversationCommand::Transfer(TransferArgs { conversation, queue, agent, note }) => {
            let [to_queue, to_agent, note] = [queue, agent, note].map(Option::unwrap_or_default);
            let request = conversation.request(ConversationAction::Transfer);
            ("transfer", ActOnConversationRequest { to_queue, to_agent, note, ..request })
        }
        ConversationCommand::Close { conversation, last_message } => {
            let last_message = last_message.unwrap_or(0);
            let request = conversation.request(ConversationAction::Close);
            ("close", ActOnConversationRequest { last_message, ..request })
        }
        ConversationCommand::EndWrapUp(it) => {
            ("end-wrap-up", it.request(ConversationAction::EndWrapUp))
        }
        ConversationCommand::FollowUp { conversation, at } => {
            let follow_up_at = at.text();
            let request = conversation.request(ConversationAction::FollowUp);
            ("follow-up", ActOnConversationRequest { follow_up_at, ..request })
        }
        ConversationCommand::Pick { conversation, agent } => {
            let request = conversation.request(ConversationAction::Pick);
            ("pick", ActOnConversationRequest { agent, ..request })
        }
        ConversationCommand::Reopen(it) => ("reopen", it.request(ConversationAction::Reopen)),
        ConversationCommand::Block(it) => ("block", it.request(ConversationAction::BlockSender)),
    };
    let what = format!("conversation {verb} {}", format_id(request.conversation_id));
    let changed =
        cluster.send_once(&what, request, ConversationsClient::act_on_conversation).await?;
    output.show(&changed.to_json(), |page| page.line(conversation_views::describe_state(&changed)))
}

impl ConversationId {
    fn request(self, action: ConversationAction) -> ActOnConversationRequest {
        let (conversation_id, action) = (self.id, action.into());
        ActOnConversationRequest { conversation_id, action, ..Default::default() }
    }
}

impl MessageArgs {
    /// Returns the message's ID, text and attachments. With the ID, a request may be repeated on
    /// another node.
    fn into_fields(self) -> Result<(String, String, Vec<ConversationAttachment>), CliError> {
        let mut attachments = Vec::new();
        for path in &self.attach {
            let data = fs::read(path).map_err(|error| {
                CliError::Local(format!("cannot read the attachment {}: {error}", path.display()))
            })?;
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            attachments.push(ConversationAttachment { name, data, ..Default::default() });
        }
        let random = || format!("cordctl-{:016x}", RandomState::new().hash_one(0));
        Ok((self.message_id.unwrap_or_else(random), self.text.unwrap_or_default(), attachments))
    }
}

async fn start(
    StartArgs { inbox, to, subject, cc, message }: StartArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let (id, text, attachments) = message.into_fields()?;
    let subject = subject.unwrap_or_default();
    let name = String::new();
    let request = StartConversationRequest { inbox, to, id, text, attachments, name, subject, cc };
    let rpc = ConversationsClient::start_conversation;
    show_receipt(cluster.send("conversation start", request, rpc).await?, output)
}

async fn reply(
    ReplyArgs { conversation, message, note, to, cc, forward }: ReplyArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let (id, text, attachments) = message.into_fields()?;
    let conversation_id = conversation.id;
    let forward = forward.unwrap_or(0);
    let request = SendConversationMessageRequest {
        conversation_id,
        id,
        text,
        note,
        attachments,
        to,
        cc,
        forward,
    };
    let rpc = ConversationsClient::send_conversation_message;
    show_receipt(cluster.send("conversation reply", request, rpc).await?, output)
}

async fn list(
    args: ListArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let what = "conversation list";
    let first_page = ListOpenConversationsRequest {
        queues: args.queue,
        agent: args.agent.unwrap_or_default(),
        states: args.state.iter().map(|word| state_value(word)).collect(),
        ..ListOpenConversationsRequest::default()
    };
    let fetch = async |page_size: u32, page_token: String| {
        let request = ListOpenConversationsRequest { page_size, page_token, ..first_page.clone() };
        let page =
            cluster.send(what, request, ConversationsClient::list_open_conversations).await?;
        Ok::<_, CliError>((page.conversations, page.next_page_token))
    };
    history_queries::list(what, args.rows, output, fetch).await
}

async fn search(
    args: SearchArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let what = "conversation search";
    let [from, until, date] = args.period.into_fields();
    let first_page = SearchConversationsRequest {
        text: args.query.join(" "),
        customer: args.customer.unwrap_or_default(),
        inbox: args.inbox.unwrap_or_default(),
        channel: args.channel.as_deref().and_then(Channel::from_word).map(i32::from),
        queue: args.queue.unwrap_or_default(),
        agent: args.agent.unwrap_or_default(),
        state: args.state.as_deref().map_or(0, state_value),
        from,
        until,
        date,
        ..SearchConversationsRequest::default()
    };
    let fetch = async |page_size: u32, page_token: String| {
        let request = SearchConversationsRequest { page_size, page_token, ..first_page.clone() };
        let page = cluster.send(what, request, ConversationsClient::search_conversations).await?;
        Ok::<_, CliError>((page.conversations, page.next_page_token))
    };
    history_queries::list(what, args.rows, output, fetch).await
}

/// Reads a conversation with all its messages, which may take several requests.
async fn read(id: u64, cluster: &mut ClusterConnection) -> Result<Conversation, CliError> {
    let (what, mut messages, mut after) = (format!("conversation show {id:016x}"), Vec::new(), 0);
    loop {
        let request = GetConversationRequest { conversation_id: id, after };
        let mut page = cluster.send(&what, request, ConversationsClient::get_conversation).await?;
        after = page.messages.last().map_or(page.last_message, |message| message.number);
        messages.append(&mut page.messages);
        if after >= page.last_message {
            return Ok(Conversation { messages, ..page });
        }
    }
}

async fn download(
    request: GetConversationAttachmentRequest,
    file: PathBuf,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let rpc = ConversationsClient::get_conversation_attachment;
    let attachment = cluster.send("conversation download", request, rpc).await?;
    fs::write(&file, &attachment.data).map_err(|error| {
        CliError::Local(format!("cannot write the attachment to {}: {error}", file.display()))
    })?;
    let (line, size) =
        (format!("saved {} in {}", attachment.name, file.display()), attachment.size);
    output.show(&json_object! { () => file = file, size = size }, |page| page.line(line))
}

fn show_receipt(receipt: MessageReceipt, output: OutputRenderer) -> Result<String, CliError> {
    let MessageReceipt { conversation_id, number } = receipt;
    output.show(&receipt.to_json(), |page| {
        page.line(format!("stored message {number} of conversation {conversation_id:016x}"));
    })
}

fn state_words() -> PossibleValuesParser {
    PossibleValuesParser::new(ConversationState::ALL.iter().map(|state| state.word()))
}

fn state_value(word: &str) -> i32 {
    ConversationState::WORDS.iter().find(|known| known.word == word).map_or(0, |known| known.value)
}

fn parse_id(text: &str) -> Result<u64, String> {
    super::recording_command::hex_id(text).map_err(|_| {
        "write the 16 hexadecimal digits that `cordctl conversation list` shows".to_owned()
    })
}
