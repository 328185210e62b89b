//! The subcommands of `cordctl conversation` that clear a backlog, unblock senders and remove content.

use clap::{Args, Subcommand};
use proto::v1::{
    ActOnConversationsRequest, BlockedSender, ConversationAction, EraseConversationRequest,
    ListBlockedSendersRequest, RemoveMessageContentRequest, SkippedConversation,
    UnblockSenderRequest, conversations_client::ConversationsClient, erasure_client::ErasureClient,
};

use super::{ConversationId, parse_id};
use crate::{
    cli_error::{CliError, pluralize},
    cluster_connection::ClusterConnection,
    commands::{
        confirmation_prompt, forget_command,
        history_queries::{self, LimitArgs},
    },
    json_output::{ToJson as _, impl_to_json, json_object},
    list_rendering::TableRow,
    output_rendering::OutputRenderer,
    table_columns::TableColumn,
};

/// The most conversations that a node accepts in one request.
const BATCH_SIZE: usize = 1_000;

#[derive(Debug, Subcommand)]
pub(crate) enum SupervisionCommand {
    /// Close several open conversations.
    ///
    /// The exit code is 1 if one was skipped. JSON output is an object with the number `changed`, and
    /// the `conversation_id` and `reason` of each one in `skipped`.
    CloseMany(ConversationIds),
    /// Transfer several open conversations to a queue.
    ///
    /// JSON output and the exit code are the same as for `cordctl conversation close-many`.
    TransferMany {
        #[command(flatten)]
        conversations: ConversationIds,
        /// The queue in which the conversations wait next.
        #[arg(long)]
        queue: String,
    },
    /// List the blocked senders.
    ///
    /// JSON output is an array with one object for each sender, with its `inbox`, `address`,
    /// `blocked_by` and `blocked_at_ms`.
    Blocked(LimitArgs),
    /// Route a blocked sender's messages again.
    ///
    /// JSON output is an object with the `inbox` and the `address`.
    Unblock {
        /// Name of the inbox.
        inbox: String,
        /// The address, as `cordctl conversation blocked` shows it.
        address: String,
    },
    /// Remove the content of a message, or one of its attachments, for good.
    ///
    /// JSON output is an object with the `conversation_id` and the `number` of the note that records
    /// the removal.
    Remove {
        #[command(flatten)]
        conversation: ConversationId,
        /// The message's number.
        message: u32,
        /// Remove only the attachment at this position, from 0.
        #[arg(long, value_name = "N")]
        attachment: Option<u32>,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Erase one conversation, and nothing else of its customer.
    ///
    /// JSON output and the exit code are the same as for `cordctl forget`.
    Erase {
        #[command(flatten)]
        conversation: ConversationId,
        #[command(flatten)]
        confirmation: Confirmation,
    },
}

#[derive(Debug, Args)]
pub(crate) struct ConversationIds {
    /// The conversations' IDs.
    #[arg(value_name = "ID", required = true, value_parser = parse_id)]
    ids: Vec<u64>,
}

#[derive(Debug, Args)]
pub(crate) struct Confirmation {
    /// Do not ask for confirmation. You must pass --yes in scripts.
    #[arg(short, long)]
    yes: bool,
}

impl_to_json! { SkippedConversation => conversation_id: Hex, reason }

impl_to_json! { BlockedSender as it => inbox, address, blocked_by, blocked_at_ms = it.blocked_ms }

impl TableRow for BlockedSender {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("ADDRESS", |it| it.address.clone()),
        TableColumn::text("INBOX", |it| it.inbox.clone()),
        TableColumn::timestamp("BLOCKED", |it| Some(it.blocked_ms)),
        TableColumn::text("BLOCKED BY", |it| it.blocked_by.clone()),
    ];
}

pub(super) async fn run(
    command: SupervisionCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    match command {
        SupervisionCommand::CloseMany(it) => act_on_many(&it.ids, None, cluster, output).await,
        SupervisionCommand::TransferMany { conversations, queue } => {
            act_on_many(&conversations.ids, Some(queue), cluster, output).await
        }
        SupervisionCommand::Blocked(rows) => {
            let what = "conversation blocked";
            let rpc = ConversationsClient::list_blocked_senders;
            let fetch = async |_: u32, page_token: String| {
                let page = cluster
                    .send(what, ListBlockedSendersRequest { page_token, page_size: 0 }, rpc)
                    .await?;
                Ok::<_, CliError>((page.senders, page.next_page_token))
            };
            history_queries::list(what, rows, output, fetch).await
        }
        SupervisionCommand::Unblock { inbox, address } => {
            let request = UnblockSenderRequest { inbox, address };
            let json = json_object! { request => inbox, address };
            let line = format!("unblocked {} in the inbox {}", request.address, request.inbox);
            let rpc = ConversationsClient::unblock_sender;
            cluster.send("conversation unblock", request, rpc).await?;
            output.show(&json, |page| page.line(line))
        }

        SupervisionCommand::Remove { conversation, message: number, attachment, confirmation } => {
            let what = "conversation remove";
            let conversation_id = conversation.id;
            let file = attachment.map(|it| format!("attachment {it} of ")).unwrap_or_default();
            let content = format!("{file}message {number} of conversation {conversation_id:016x}");
            confirmation.ask(what, &format!("Remove {content}?"))?;
            let request = RemoveMessageContentRequest { conversation_id, number, attachment };
            let rpc = ConversationsClient::remove_message_content;
            let receipt = cluster.send(what, request, rpc).await?;
            output.show(&receipt.to_json(), |page| page.line(format!("removed {content}")))
        }
        SupervisionCommand::Erase { conversation, confirmation } => {
            let what = "conversation erase";
            let conversation_id = conversation.id;
            let name = format!("conversation {conversation_id:016x}");
            confirmation.ask(what, &format!("Erase {name}?"))?;
            let request = EraseConversationRequest { conversation_id };
            let rpc = ErasureClient::erase_conversation;
            let reply = cluster.send_long_running(what, request, rpc).await?;
            forget_command::report(what, &reply, &name, output)
        }
    }
}

impl Confirmation {
    fn ask(&self, what: &str, question: &str) -> Result<(), CliError> {
        if self.yes {
            Ok(())
        } else if !confirmation_prompt::is_interactive() {
            let why = format!("{what}: cannot ask for confirmation without a terminal; use --yes");
            Err(CliError::Usage(why))
        } else if confirmation_prompt::confirm(&format!("{question} This cannot be undone.")) {
            Ok(())
        } else {
            Err(CliError::Local(format!("{what}: cancelled; nothing was changed")))
        }
    }
}

/// Transfers the conversations to `queue`, or closes them if there is none.
async fn act_on_many(
    ids: &[u64],
    queue: Option<String>,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let (what, verb, action) = match queue {
        Some(_) => ("conversation transfer-many", "transferred", ConversationAction::Transfer),
        None => ("conversation close-many", "closed", ConversationAction::Close),
    };
    let mut changed = 0;
    let mut skipped = Vec::new();
    for batch in ids.chunks(BATCH_SIZE) {
        let request = ActOnConversationsRequest {
            conversation_ids: batch.to_vec(),
            action: action.into(),
            to_queue: queue.clone().unwrap_or_default(),
        };
        let reply =
            cluster.send_once(what, request, ConversationsClient::act_on_conversations).await?;
        changed += reply.changed;
        skipped.extend(reply.skipped);
    }

    let text =
        output.show(&json_object! { () => changed = changed, skipped = skipped }, |page| {
            page.line(format!("{verb} {}", pluralize(changed as usize, "conversation")));
            for it in &skipped {
                page.line(format!("skipped {:016x}: {}", it.conversation_id, it.reason));
            }
        })?;
    if skipped.is_empty() {
        return Ok(text);
    }
    crate::write_stdout(&text)?;
    let left = format!("skipped {}", pluralize(skipped.len(), "conversation"));
    Err(CliError::Incomplete { what: what.to_owned(), left })
}
