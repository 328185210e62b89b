//! Implements `cordctl voicemail`, which lists, downloads and updates voicemails.

use std::{fs, path::PathBuf};

use api_types::TenantName;
use clap::Subcommand;
use proto::v1::{
    ChangeVoicemail, ChangeVoicemailRequest, GetVoicemailAudioRequest, ListVoicemailsRequest,
    MailState, ResendEmailRequest, VoicemailEmailStatus, VoicemailInfo, VoicemailState,
    messages_client::MessagesClient,
};
use tonic::{Request, transport::Channel};

use super::audio_files::collect_chunks;
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::impl_to_json,
    list_rendering::TableRow,
    output_rendering::{OutputRenderer, non_empty},
    record_views::word_or_unknown,
    table_columns::TableColumn,
};

/// List, download and manage voicemails.
///
/// Subcommands that change a voicemail's state print the voicemail in the same format as
/// `cordctl voicemail list`.
#[derive(Debug, Subcommand)]
pub(crate) enum VoicemailCommand {
    /// List voicemails, newest first.
    ///
    /// JSON output is an array with one object for each voicemail, with these fields:
    ///
    /// - `tenant`, `id`: The voicemail's tenant and ID.
    ///
    /// - `queue`, `agent`: The queue or the agent for whom the voicemail was left.
    ///
    /// - `caller`, `call`: The caller's phone number, and the ID of the call in which the voicemail
    ///   was left.
    ///
    /// - `left_at_ms`, `length_ms`: When the voicemail was left, and the length of the recording.
    ///
    /// - `state`: The voicemail's status: `new`, `taken` (assigned to an agent), `called-back`,
    ///   `done` or `deleted`.
    ///
    /// - `taken_by`: The agent to whom the voicemail is assigned.
    ///
    /// - `mails`: The voicemail's e-mail notifications, each with the recipient's address in the
    ///   field `to`.
    ///
    /// - `mails[].state`: The e-mail's delivery status: `waiting`, `sent`, `refused` (by the SMTP
    ///   server) or `given-up` (no more retries).
    ///
    /// - `mails[].tries`, `mails[].due_at_ms`: The number of attempts to send the e-mail, and the
    ///   time of the next attempt.
    ///
    /// - `mails[].why`: The reason why the last attempt to send the e-mail failed.
    List,
    /// Download a voicemail as a WAV file.
    Save {
        /// Voicemail ID, as shown by `cordctl voicemail list`.
        id: u64,
        /// Path of the WAV file to write.
        #[arg(value_name = "FILE")]
        into: PathBuf,
    },
    /// Assign a voicemail to an agent, so that no other agent calls the same caller back.
    Take {
        /// Voicemail ID, as shown by `cordctl voicemail list`.
        id: u64,
        /// Agent who will handle the voicemail.
        agent: String,
    },
    /// Record that an agent has called back the caller who left a voicemail.
    CalledBack {
        /// Voicemail ID, as shown by `cordctl voicemail list`.
        id: u64,
        /// Agent who returned the call.
        agent: String,
    },
    /// Mark a voicemail as handled.
    Done {
        /// Voicemail ID, as shown by `cordctl voicemail list`.
        id: u64,
    },
    /// Mark a voicemail as new and unassigned again.
    Reopen {
        /// Voicemail ID, as shown by `cordctl voicemail list`.
        id: u64,
    },
    /// Send a voicemail's e-mail again to the recipients for whom it was refused or given up.
    ///
    /// Run this command after you have corrected the cause, which `cordctl voicemail list -o json`
    /// shows. Recipients who have received the e-mail do not get it again.
    Resend {
        /// Voicemail ID, as shown by `cordctl voicemail list`.
        #[arg(required_unless_present = "all")]
        id: Option<u64>,
        /// Resend the failed e-mails of all voicemails.
        #[arg(long, conflicts_with = "id")]
        all: bool,
    },
    /// Delete a voicemail and its recording.
    Delete {
        /// Voicemail ID, as shown by `cordctl voicemail list`.
        id: u64,
    },
}

pub(crate) const EXAMPLES: &str = "\
cordctl voicemail list
cordctl voicemail save 12 voicemail.wav
cordctl voicemail take 12 anna                          # assign voicemail 12 to the agent anna
cordctl voicemail called-back 12 anna
cordctl voicemail done 12
cordctl voicemail reopen 12
cordctl voicemail resend --all                          # after correcting the SMTP settings
cordctl voicemail delete 12
";

impl_to_json! { VoicemailInfo as it =>
    tenant: Tenant, id, queue: Nullable, agent: Nullable, caller, left_at_ms = it.left_ms,
    length_ms, state = word_or_unknown(it.state().word()), taken_by: Nullable = it.by, call: Hex,
    mails,
}

impl_to_json! { VoicemailEmailStatus as it =>
    to, state = it.state().word(), tries, due_at_ms: Nullable = it.due_ms, why: Nullable,
}

pub(crate) async fn run(
    command: VoicemailCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let (verb, id, state, agent) = match command {
        VoicemailCommand::List => return list(cluster, output).await,
        VoicemailCommand::Resend { id, all } => {
            let request = ResendEmailRequest { message: id.unwrap_or_default(), all };
            return resend(request, cluster, output).await;
        }
        VoicemailCommand::Save { id, into } => {
            let what = format!("voicemail save {id}");
            let rpc = async |channel: &mut Channel, request: Request<GetVoicemailAudioRequest>| {
                collect_chunks(MessagesClient::new(channel.clone()).listen_to(request).await?).await
            };
            let bytes = cluster.send(&what, GetVoicemailAudioRequest { message: id }, rpc).await?;
            fs::write(&into, bytes).map_err(|error| {
                CliError::Local(format!(
                    "{what}: cannot write the WAV file {}: {error}",
                    into.display()
                ))
            })?;
            return Ok(String::new());
        }
        VoicemailCommand::Take { id, agent } => ("take", id, VoicemailState::Taken, agent),
        VoicemailCommand::CalledBack { id, agent } => {
            ("called-back", id, VoicemailState::CalledBack, agent)
        }
        VoicemailCommand::Done { id } => ("done", id, VoicemailState::Done, String::new()),
        VoicemailCommand::Reopen { id } => ("reopen", id, VoicemailState::New, String::new()),
        VoicemailCommand::Delete { id } => ("delete", id, VoicemailState::Deleted, String::new()),
    };
    let change = ChangeVoicemail { message: id, state: state.into(), agent, by: String::new() };
    let request = ChangeVoicemailRequest { change: Some(change) };
    let changed =
        cluster.send(&format!("voicemail {verb} {id}"), request, MessagesClient::change).await?;
    output.list(cluster.tenant_scope(), vec![changed])
}

async fn list(cluster: &mut ClusterConnection, output: OutputRenderer) -> Result<String, CliError> {
    let found = cluster
        .send("voicemail list", ListVoicemailsRequest::default(), MessagesClient::list_messages)
        .await?;
    output.list(cluster.tenant_scope(), found.messages)
}

async fn resend(
    request: ResendEmailRequest,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let resent = cluster
        .send_change("voicemail resend", request, MessagesClient::resend_email)
        .await?
        .messages;
    output.list(cluster.tenant_scope(), resent)
}

impl TableRow for VoicemailInfo {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("ID", |it| it.id.to_string()),
        TableColumn::<Self>::text("FOR", |it| non_empty(&it.queue).unwrap_or(&it.agent).clone())
            .titled("MAILBOX"),
        TableColumn::text("FROM", |it| it.caller.clone()),
        TableColumn::<Self>::timestamp("LEFT", |it| Some(it.left_ms)).titled("RECEIVED"),
        TableColumn::duration("LENGTH", |it| Some(it.length_ms)),
        TableColumn::state("STATE", |it| word_or_unknown(it.state().word()).to_owned()),
        TableColumn::<Self>::text("BY", |it| it.by.clone()).titled("TAKEN BY"),
        TableColumn::text("MAIL", email_status),
    ];
    const HAS_TENANT: bool = true;

    fn tenant(&self) -> &str {
        TenantName::new(&self.tenant).display_name()
    }
}

/// Summarises the delivery status of the voicemail's e-mails, listing each address that failed.
fn email_status(voicemail: &VoicemailInfo) -> String {
    let in_state =
        |state: MailState| voicemail.mails.iter().filter(move |mail| mail.state() == state);
    let failed = in_state(MailState::Refused).chain(in_state(MailState::GivenUp));
    let failed: Vec<String> =
        failed.map(|mail| format!("{} {}", mail.state().word(), mail.to)).collect();
    match (failed.is_empty(), in_state(MailState::Waiting).next(), voicemail.mails.first()) {
        (false, ..) => failed.join(", "),
        (true, Some(mail), _) | (true, None, Some(mail)) => mail.state().word().to_owned(),
        (true, None, None) => String::new(),
    }
}
