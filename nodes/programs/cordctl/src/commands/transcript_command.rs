//! Implements `cordctl transcript`, which searches and shows transcripts, and reports on speech.

mod live_transcript;
mod speech_reports;
pub(super) mod transcript_views;

use clap::{Args, Subcommand};
use proto::v1::{
    GetRecordingTranscriptRequest, GetVoicemailTranscriptRequest, SearchTranscriptsRequest,
    Transcript, transcripts_client::TranscriptsClient,
};

use super::{
    history_queries::{self, DATABASE_TIMEOUT, LimitArgs, PeriodArgs},
    recording_command::hex_id,
};
use crate::{
    cli_error::CliError, cluster_connection::ClusterConnection, output_rendering::OutputRenderer,
};

/// Search and read the transcripts of calls and voicemail, and report on what callers said.
///
/// These commands need a history database. They cover one tenant, which is `main` unless you pass
/// --tenant. Transcripts are created by a worker that has a speech-to-text (STT) engine.
#[derive(Debug, Subcommand)]
pub(crate) enum TranscriptCommand {
    /// Search transcripts, newest first.
    ///
    /// A transcript must match the query and all filters. The search is written to the audit log,
    /// without its query. The table and CSV output show each transcript's first match.
    ///
    /// JSON output is an array with one object for each transcript. It has the fields of `cordctl
    /// transcript get`, but only the first five `segments` that match, each with the matching words
    /// in `highlights`.
    Search(Box<TranscriptFilter>),
    /// Show the transcript of a call recording or a voicemail.
    ///
    /// Reading a recording's transcript is written to the audit log. CSV output is the segments.
    /// JSON output is one object with these fields:
    ///
    /// - `source`, `recording_id`, `voicemail_id`, `call_id`, `tenant`: What was transcribed.
    ///
    /// - `state`, `error`: `pending`, `ready` or `failed`, and why the last attempt failed.
    ///
    /// - `started_at_ms`, `duration_ms`, `language`, `caller`, `queue`, `agent`: The audio and its
    ///   call.
    ///
    /// - `segments`: What was said, each with `offset_ms`, `duration_ms`, `speaker`, `party` and
    ///   `text`.
    ///
    /// - `categories`: The categories whose rules matched.
    ///
    /// - `metrics`: The fields `conversation_ms`, `customer_talk_ms`, `agent_talk_ms`,
    ///   `agent_talk_share`, `silence_ms`, `customer_interruptions` and `agent_interruptions`.
    #[command(visible_alias = "show")]
    Get {
        /// Recording ID, as `cordctl recording list` shows it, or the ID of a call with one recording.
        #[arg(value_name = "RECORDING_ID", value_parser = hex_id, required_unless_present = "voicemail")]
        recording: Option<u64>,
        /// Show the transcript of this voicemail instead.
        #[arg(long, value_name = "ID", conflicts_with = "recording")]
        voicemail: Option<u64>,
    },
    /// Show what has been said so far in a call that has a live transcript.
    ///
    /// The access is written to the audit log. CSV output is the segments. JSON output is one object
    /// with these fields:
    ///
    /// - `state`, `problem`: `off`, `live`, `delayed`, `finishing` or `complete`, and why it is delayed.
    ///
    /// - `recording_id`, `started_at_ms`: The call's recording.
    ///
    /// - `segments`, `categories`: As in `cordctl transcript get`.
    ///
    /// - `has_gaps`: True if some speech is missing.
    Live {
        /// Call ID, as `cordctl call list` shows it.
        #[arg(value_name = "CALL_ID", value_parser = hex_id)]
        call: u64,
    },
    Categories(Box<speech_reports::CategoryReportArgs>),
    Unmatched(Box<speech_reports::UnmatchedReportArgs>),
}

/// The query and the filters of `cordctl transcript search`.
#[derive(Debug, Args)]
pub(crate) struct TranscriptFilter {
    /// The words that must all occur, in any grammatical form. Put a phrase in double quotes, OR
    /// between alternatives, and a minus sign before a word to exclude it. Put a query with double
    /// quotes or a minus sign in single quotes, and begin it with a word to search for.
    #[arg(value_name = "QUERY")]
    query: Vec<String>,
    /// Search only what this side said.
    #[arg(long, value_parser = ["customer", "agent"])]
    speaker: Option<String>,
    /// Search only call recordings or only voicemail.
    #[arg(long, value_parser = ["recording", "voicemail"])]
    source: Option<String>,
    /// Search only calls in this category.
    #[arg(long, value_name = "NAME")]
    category: Option<String>,
    /// Search only calls in which this agent talked, and this agent's voicemail.
    #[arg(long)]
    agent: Option<String>,
    /// Search only calls that were in this queue, and this queue's voicemail.
    #[arg(long)]
    queue: Option<String>,
    /// Search only the transcripts of this call.
    #[arg(long, value_name = "ID", value_parser = hex_id)]
    call: Option<u64>,
    #[command(flatten)]
    period: PeriodArgs,
    #[command(flatten)]
    rows: LimitArgs,
}

pub(crate) const EXAMPLES: &str = "\
cordctl transcript search cancel --speaker customer --from monday
cordctl transcript get 5f0c1d2e3a4b6978
cordctl transcript categories --from=-4w --queue support
cordctl transcript unmatched --flow main-menu --date yesterday
cordctl transcript search refund invoice --agent anna
cordctl transcript search 'cancel OR refund -appointment'
cordctl transcript get --voicemail 12
cordctl transcript live 5f0c1d2e3a4b6978
";

pub(crate) async fn run(
    command: TranscriptCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    cluster.extend_timeout(DATABASE_TIMEOUT);
    let transcript = match command {
        TranscriptCommand::Search(filter) => return search(*filter, cluster, output).await,
        TranscriptCommand::Live { call } => {
            return live_transcript::show(call, cluster, output).await;
        }
        TranscriptCommand::Categories(args) => {
            return speech_reports::categories(*args, cluster, output).await;
        }
        TranscriptCommand::Unmatched(args) => {
            return speech_reports::unmatched(*args, cluster, output).await;
        }
        TranscriptCommand::Get { voicemail: Some(id), .. } => {
            let what = format!("transcript get --voicemail {id}");
            let request = GetVoicemailTranscriptRequest { id };
            cluster.send(&what, request, TranscriptsClient::get_voicemail_transcript).await?
        }
        TranscriptCommand::Get { recording, voicemail: None } => {
            let id = recording.unwrap_or_default();
            match get_by_recording(id, cluster).await {
                Err(error @ CliError::NotFound { .. }) => {
                    let recording = recording_of_call(id, cluster).await?.ok_or(error)?;
                    get_by_recording(recording, cluster).await?
                }
                result => result?,
            }
        }
    };
    transcript_views::show(&transcript, output)
}

async fn get_by_recording(
    id: u64,
    cluster: &mut ClusterConnection,
) -> Result<Transcript, CliError> {
    let what = format!("transcript get {id:016x}");
    let request = GetRecordingTranscriptRequest { id };
    cluster.send(&what, request, TranscriptsClient::get_recording_transcript).await
}

/// Returns the ID of a call's only transcribed recording.
async fn recording_of_call(
    call_id: u64,
    cluster: &mut ClusterConnection,
) -> Result<Option<u64>, CliError> {
    let source = "recording".to_owned();
    let request = SearchTranscriptsRequest { call_id, source, ..Default::default() };
    let found = cluster
        .send("transcript get", request, TranscriptsClient::search_transcripts)
        .await?
        .transcripts;
    match found.as_slice() {
        [] => Ok(None),
        [only] => Ok(Some(only.recording_id)),
        _ => Err(CliError::Usage(format!(
            "the call has several recordings; list them with `cordctl transcript search --call \
             {call_id:016x}`"
        ))),
    }
}

async fn search(
    filter: TranscriptFilter,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let what = "transcript search";
    let [from, until, date] = filter.period.into_fields();
    let first_page = SearchTranscriptsRequest {
        query: filter.query.join(" "),
        speaker: filter.speaker.unwrap_or_default(),
        source: filter.source.unwrap_or_default(),
        category: filter.category.unwrap_or_default(),
        agent: filter.agent.unwrap_or_default(),
        queue: filter.queue.unwrap_or_default(),
        call_id: filter.call.unwrap_or_default(),
        from,
        until,
        date,
        ..SearchTranscriptsRequest::default()
    };
    let fetch = async |page_size: u32, page_token: String| {
        let request = SearchTranscriptsRequest { page_size, page_token, ..first_page.clone() };
        let page = cluster.send(what, request, TranscriptsClient::search_transcripts).await?;
        Ok::<_, CliError>((page.transcripts, page.next_page_token))
    };
    history_queries::list(what, filter.rows, output, fetch).await
}
