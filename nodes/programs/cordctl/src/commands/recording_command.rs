//! Implements `cordctl recording`, which finds, downloads, deletes and protects stored call
//! recordings.

mod download;
mod export;
mod export_index;
pub(crate) mod key_command;
mod missed;
pub(crate) mod quarantine;
mod recording_views;
mod reindex;
mod retention;

use clap::{Args, Subcommand};
use proto::v1::{
    CallRecording, DeleteRecordingRequest, GetRecordingRequest, ListRecordingsRequest,
    ListRecordingsResponse, ReleaseLegalHoldRequest, SetLegalHoldRequest,
    recordings_client::RecordingsClient,
};
use serde_json::json;

use super::{
    confirmation_prompt::{confirm, is_interactive},
    history_queries::{self, DATABASE_TIMEOUT, LimitArgs, PeriodArgs},
};
use crate::{
    cli_error::CliError, cluster_connection::ClusterConnection, json_output::ToJson as _,
    output_rendering::OutputRenderer,
};
use download::AudioFile;

/// Find, download, export and delete call recordings, and manage their keys.
///
/// Most commands cover one tenant, which is `main` unless you pass --tenant. To start or pause the
/// recording of a call in progress, use `cordctl call record`.
#[derive(Debug, Subcommand)]
pub(crate) enum RecordingCommand {
    /// Search recordings, newest first.
    ///
    /// A recording must match all filters. JSON output is an array with one object for each
    /// recording, with these fields:
    ///
    /// - `id`, `call_id`, `tenant`: The recording's ID, its call and its tenant.
    ///
    /// - `state`: `recording` during the call, then `processing`, and `ready` when it can be played.
    ///
    /// - `started_at_ms`, `duration_ms`, `direction`, `caller`, `number`, `queues`, `agents`: The
    ///   recorded part of the call.
    ///
    /// - `size_bytes`, `sha256`: The size and hash of the stored file.
    ///
    /// - `format`: `wav` for a recording that kept its codec. It is absent for Ogg Opus.
    ///
    /// - `gaps`: The periods whose audio is missing, each with `offset_ms`, `duration_ms` and `cause`.
    ///
    /// - `stopped_ms`, `paused_ms`, `one_way_ms`: The time for which recording was stopped or paused,
    ///   and for which a party's audio did not reach the gateway. Each is null while it is unknown.
    ///
    /// - `legal_hold`, `error`: The reasons for its legal holds, and why processing has failed.
    ///
    /// - `legal_holds`: Each hold's `reason`, and its `hold_id` if `cordctl legal-hold` placed it.
    List {
        #[command(flatten)]
        filter: Box<RecordingFilter>,
        #[command(flatten)]
        rows: LimitArgs,
    },
    /// Show a recording with its gaps and its timeline of speakers, holds and pauses.
    ///
    /// JSON output is one object with the fields of `cordctl recording list`, and with `timeline`.
    /// CSV output is the timeline.
    Show(RecordingId),
    /// Download a recording, with the customer on the left channel and our side on the right.
    ///
    /// The download is written to the audit log, and its hash is verified. Gaps play as silence and
    /// are reported on stderr. JSON output is the recording's object, with the field `file`.
    Get {
        #[command(flatten)]
        recording: RecordingId,
        /// File to write: FILE.ogg for Ogg Opus, or FILE.wav for 16-bit PCM. A recording that is stored
        /// as WAV is written to FILE.wav unchanged, as G.711.
        #[arg(long, value_name = "FILE", value_parser = AudioFile::parse)]
        to: AudioFile,
    },
    Export(Box<export::ExportArgs>),
    Missed(Box<missed::MissedArgs>),
    /// Permanently delete a recording. A legal hold or the minimum retention period prevents this.
    ///
    /// JSON output is an object with the recording's `id` and the field `done`.
    Delete {
        #[command(flatten)]
        recording: RecordingId,
        /// Do not ask for confirmation in a terminal.
        #[arg(long, short)]
        yes: bool,
    },
    /// Place a legal hold, which protects a recording from deletion, retention and `cordctl forget`.
    ///
    /// Each reason is a hold of its own. To hold all recordings of a customer, an agent or a period,
    /// use `cordctl legal-hold`.
    ///
    /// JSON output is an object with the recording's `id` and the field `done`.
    Hold {
        #[command(flatten)]
        recording: RecordingId,
        /// Why the recording must be kept, such as a case number. It is written to the audit log.
        #[arg(long, value_name = "TEXT", default_value = "no reason given")]
        reason: String,
    },
    /// Release one legal hold. After the last, a recording that has expired or been erased is deleted.
    ///
    /// JSON output is an object with the recording's `id`, the field `done`, and the `legal_holds` that remain.
    Release {
        #[command(flatten)]
        recording: RecordingId,
        /// The reason of the hold to release. It is required if the recording has several holds.
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
    },
    /// Show the retention periods, and the shorter ones that wait for the end of their grace period.
    ///
    /// JSON output is an object with these fields:
    ///
    /// - `rules`: The `days` and `minimum_days` that are in force for each `queue`, which is null for
    ///   the Centre. 0 `days` means no limit.
    ///
    /// - `rules[].pending`: The shorter `days` and `minimum_days`, with `effective_at_ms` and the
    ///   configuration `version` that introduced them.
    ///
    /// - `affected_recordings`, `expiring_recordings`: The recordings whose retention the pending
    ///   changes shorten, and those that are deleted when they take effect.
    ///
    /// - `grace_days`: The length of the grace period.
    Retention,
    /// Show how many recordings still need their manifest in the recording store.
    ///
    /// It covers all tenants, or the one in --tenant. When none is pending, the store and the master
    /// key are enough to restore every recording. JSON output is an array with one object for each
    /// tenant, with these fields:
    ///
    /// - `tenant`: The tenant's name.
    ///
    /// - `pending_manifests`: The recordings whose manifest or deletion marker has yet to be written,
    ///   or to be encrypted with the current keys.
    ///
    /// - `failing_manifests`: Those for which an attempt has failed. The workers' logs say why.
    ///
    /// - `locked_recordings`: The recordings with objects that should be deleted, but that S3 Object
    ///   Lock still protects.
    ///
    /// - `pending_reindexes`: The periods that a restored database has lost, and that the workers have
    ///   yet to reindex.
    Status,
    /// Rebuild the index of recordings from the recording store.
    ///
    /// From cluster version 16, the cluster does this by itself for the period that a restored database
    /// has lost. The command covers a period or else everything, newest first, for all tenants or the
    /// one in --tenant. It is safe to repeat. It restores keys, recordings and legal holds, and
    /// removes recordings that had been deleted. Progress goes to stderr. JSON output is an object
    /// with the numbers of recordings that were `added`, `updated`, `removed`, `unchanged` and `failed`.
    Reindex(PeriodArgs),
    #[command(subcommand)]
    Quarantine(quarantine::QuarantineCommand),
    #[command(subcommand)]
    Key(key_command::KeyCommand),
}

/// The argument that names a recording.
#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct RecordingId {
    /// Recording ID, as `cordctl recording list` shows it.
    #[arg(value_name = "ID", value_parser = hex_id)]
    id: u64,
}

/// The filters of `cordctl recording list` and `cordctl recording export`.
#[derive(Debug, Args)]
pub(crate) struct RecordingFilter {
    /// Select the recordings of this call.
    #[arg(long, value_name = "ID", value_parser = hex_id)]
    call: Option<u64>,
    /// Select calls from this complete phone number, in national or international format.
    #[arg(long, value_name = "NUMBER")]
    caller: Option<String>,
    /// Select calls to this complete phone number: a DID, or a number that an agent called.
    #[arg(long)]
    number: Option<String>,
    /// Select calls in which this agent talked.
    #[arg(long)]
    agent: Option<String>,
    /// Select calls that were in this queue.
    #[arg(long)]
    queue: Option<String>,
    /// Select calls in this direction.
    #[arg(long, value_parser = ["inbound", "outbound", "internal"])]
    direction: Option<String>,
    /// Select recordings in which audio is missing.
    #[arg(long)]
    with_gaps: bool,
    /// Select recordings that were stopped for some time.
    #[arg(long)]
    with_stops: bool,
    /// Select recordings that were paused for some time.
    #[arg(long)]
    with_pauses: bool,
    /// Select recordings with one-way audio.
    #[arg(long)]
    with_one_way_audio: bool,
    /// Select recordings that have a legal hold.
    #[arg(long)]
    with_legal_hold: bool,
    #[command(flatten)]
    period: PeriodArgs,
}

pub(crate) const EXAMPLES: &str = "\
cordctl recording list --agent anna --date yesterday
cordctl recording get 5f0c1d2e3a4b6978 --to call.wav
cordctl recording show 5f0c1d2e3a4b6978
cordctl recording export --to may --queue support --from 2026-05-01 --until 2026-06-01
cordctl recording hold 5f0c1d2e3a4b6978 --reason case-4711
cordctl recording list --with-gaps --from=-1d
cordctl recording missed --date yesterday               # calls that were not recorded completely
cordctl recording export --to request --caller +493055500 --format wav
cordctl recording release 5f0c1d2e3a4b6978 --reason case-4711
cordctl recording retention
cordctl recording delete 5f0c1d2e3a4b6978
cordctl recording status
cordctl recording reindex                               # after restoring the database
cordctl recording quarantine list                       # audio whose call records were lost
cordctl recording quarantine release 5f0c1d2e3a4b6978
cordctl recording quarantine delete --date yesterday
cordctl recording key list
cordctl recording key rotate
cordctl recording key reencrypt                         # after giving the workers a new master key
";

pub(crate) async fn run(
    command: RecordingCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    cluster.extend_timeout(DATABASE_TIMEOUT);
    let (id, done) = match command {
        RecordingCommand::List { filter, rows } => {
            let first_page = filter.into_request();
            let fetch = async |page_size: u32, page_token: String| {
                let request = ListRecordingsRequest { page_size, page_token, ..first_page.clone() };
                let page = fetch_page("recording list", request, cluster).await?;
                Ok::<_, CliError>((page.recordings, page.next_page_token))
            };
            return history_queries::list("recording list", rows, output, fetch).await;
        }
        RecordingCommand::Show(RecordingId { id }) => {
            let recording = fetch(&format!("recording show {id:016x}"), id, cluster).await?;
            return recording_views::show(&recording, output);
        }
        RecordingCommand::Get { recording, to } => {
            return Box::pin(download::run(recording.id, &to, cluster, output)).await;
        }
        RecordingCommand::Export(args) => {
            return Box::pin(export::run(*args, cluster, output)).await;
        }
        RecordingCommand::Retention => return retention::run(cluster, output).await,
        RecordingCommand::Missed(args) => return missed::run(*args, cluster, output).await,
        RecordingCommand::Status => return reindex::status(cluster, output).await,
        RecordingCommand::Reindex(period) => return reindex::run(period, cluster, output).await,
        RecordingCommand::Quarantine(command) => {
            return Box::pin(quarantine::run(command, cluster, output)).await;
        }
        RecordingCommand::Key(command) => return key_command::run(&command, cluster, output).await,
        RecordingCommand::Delete { recording: RecordingId { id }, yes } => {
            let what = format!("recording delete {id:016x}");
            if !yes && is_interactive() && !confirm(&format!("Delete recording {id:016x}?")) {
                return Err(CliError::Local(format!("{what}: cancelled; nothing was deleted")));
            }
            cluster
                .send_change(
                    &what,
                    DeleteRecordingRequest { id },
                    RecordingsClient::delete_recording,
                )
                .await?;
            (id, "deleted")
        }
        RecordingCommand::Hold { recording: RecordingId { id }, reason } => {
            let what = format!("recording hold {id:016x}");
            cluster
                .send(&what, SetLegalHoldRequest { id, reason }, RecordingsClient::set_legal_hold)
                .await?;
            (id, "held")
        }
        RecordingCommand::Release { recording: RecordingId { id }, reason } => {
            let what = format!("recording release {id:016x}");
            let request = ReleaseLegalHoldRequest { id, reason: reason.unwrap_or_default() };
            let recording =
                cluster.send(&what, request, RecordingsClient::release_legal_hold).await?;
            return show_release(&recording, output);
        }
    };
    let id = format!("{id:016x}");
    output.show(&json!({ "id": id, "done": done }), |page| {
        page.line(format!("recording {id} is {done}"));
    })
}

/// Confirms a release, and names the legal holds that remain.
fn show_release(recording: &CallRecording, output: OutputRenderer) -> Result<String, CliError> {
    let id = format!("{:016x}", recording.id);

    output.show(
        &json!({ "id": id, "done": "released", "legal_holds": recording.legal_holds.to_json() }),
        |page| {
            page.line(release_message(recording));
        },
    )
}

fn release_message(recording: &CallRecording) -> String {
    let id = recording.id;
    match recording.legal_hold.as_str() {
        "" => format!("recording {id:016x} is released"),
        reasons => {
            format!("recording {id:016x} is still held; its remaining legal holds are: {reasons}")
        }
    }
}

impl RecordingFilter {
    fn into_request(self) -> ListRecordingsRequest {
        let [from, until, date] = self.period.into_fields();
        ListRecordingsRequest {
            call_id: self.call.unwrap_or_default(),
            caller: self.caller.unwrap_or_default(),
            number: self.number.unwrap_or_default(),
            agent: self.agent.unwrap_or_default(),
            queue: self.queue.unwrap_or_default(),
            direction: self.direction.unwrap_or_default(),
            from,
            until,
            date,
            with_gaps: self.with_gaps,
            with_stops: self.with_stops,
            with_pauses: self.with_pauses,
            with_one_way_audio: self.with_one_way_audio,
            with_legal_hold: self.with_legal_hold,
            ..ListRecordingsRequest::default()
        }
    }
}

async fn fetch(
    what: &str,
    id: u64,
    cluster: &mut ClusterConnection,
) -> Result<CallRecording, CliError> {
    let request = GetRecordingRequest { id, original: true };
    cluster.send(what, request, RecordingsClient::get_recording).await
}

async fn fetch_page(
    what: &str,
    request: ListRecordingsRequest,
    cluster: &mut ClusterConnection,
) -> Result<ListRecordingsResponse, CliError> {
    let request = ListRecordingsRequest { original: true, ..request };
    cluster.send(what, request, RecordingsClient::list_recordings).await
}

/// Parses the ID of a recording or a call. 0 is not an ID, and as a filter it would select all.
pub(super) fn hex_id(text: &str) -> Result<u64, String> {
    let is_hex = text.len() <= 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    u64::from_str_radix(text, 16).ok().filter(|id| is_hex && *id > 0).ok_or_else(|| {
        "an ID has up to 16 hex digits; `cordctl recording list` shows the IDs".to_owned()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn release_names_the_remaining_legal_holds() {
        for (remaining, expected) in [
            ("", "is released"),
            ("c2", "is still held; its remaining legal holds are: c2"),
            ("c2; c3", "is still held; its remaining legal holds are: c2; c3"),
        ] {
            let legal_hold = remaining.to_owned();
            let recording = CallRecording { id: 10, legal_hold, ..CallRecording::default() };
            assert_eq!(
                release_message(&recording),
                format!("recording 000000000000000a {expected}")
            );
        }
    }
}
