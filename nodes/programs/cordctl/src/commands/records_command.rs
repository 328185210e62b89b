//! Implements `cordctl records`, which prints call detail records (CDRs) and events, one per line.
//!
//! The position to resume from (the cursor) is saved only after the records are printed, so that
//! none are skipped after a restart.

use std::{
    fs::{self, File},
    io::{self, Read as _, Write as _},
    os::fd::AsFd as _,
    path::{Path, PathBuf},
};

use clap::{Args, ValueEnum};
use proto::v1::{Record, RecordBatch};
use tokio::signal::unix::{SignalKind, signal};

use super::record_stream::RecordStream;
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::{format_id, json_object},
    output_rendering::{OutputFormat, json_line, non_empty, or_dash, time_of_day},
    record_views::{describe_record, record_call_id},
    terminal_text::sanitize,
    time_zone,
};

/// Stream call detail records (CDRs) and other events.
///
/// With `-o json`, each record is one line of JSON. The default output is readable text; YAML
/// and CSV are not supported. Each CDR or event is printed once, and records from the same
/// shard (Raft group) are printed in order. You can connect to any node to read the records of
/// the whole cluster. If all replicas of a shard (Raft group) are unreachable, `cordctl
/// records` exits with code 3. Each node limits how many clients can stream records at once;
/// cordctl tries the next node when one is full, and fails if all nodes are full.
///
/// CDRs and events are printed in batches. The last JSON line of each batch has a `cursor`
/// field, which marks the current position in the record stream; on other lines, `cursor` is
/// `null`. To resume reading where an earlier run of `cordctl records` stopped, pass the last
/// printed cursor to `--cursor`. If unread records were deleted because their retention period
/// ended, cordctl prints a warning and marks the next record with `after_gap: true`.
///
/// With `--cursor-file`, cordctl saves its position in the record stream atomically after it
/// writes each batch of records. If stdout is a file, cordctl syncs that file to disk before
/// updating the cursor file. On SIGINT or SIGTERM, `cordctl records` stops between batches, so
/// restarting it with `--cursor-file` neither loses nor repeats records. After SIGKILL or a
/// power failure, a restarted `cordctl records` may print the last batch of records again. To
/// avoid duplicate records after a crash, delete everything in your output file after the last
/// line with a `cursor` value, and pass that value to `--cursor`.
///
/// Every JSON record has a `type` field, such as `call` for a CDR, and a timestamp in `at_ms`.
/// A JSON record also has a `tenant` field, unless the record belongs to the default tenant,
/// `main`. If a newer release wrote a type of record that cordctl does not recognise, cordctl
/// prints the type as `unknown`. The manual page "Call detail records (CDRs) and events"
/// (`docs/reference/records.md`) describes every field of each record type.
#[derive(Debug, Args)]
pub(crate) struct RecordsArgs {
    /// Resume reading after this cursor, a position marker printed by an earlier run of `cordctl
    /// records`. Without --cursor, `cordctl records` starts at the oldest record that the cluster
    /// still stores.
    #[arg(long, conflicts_with = "cursor_file")]
    cursor: Option<String>,
    /// Resume reading from the stream position (cursor) stored in this file, and update the file
    /// after each batch of records.
    #[arg(long, value_name = "FILE")]
    cursor_file: Option<PathBuf>,
    /// Output only these record types (comma-separated). Without --kind, cordctl outputs records of
    /// every type.
    #[arg(long, value_enum, value_delimiter = ',', ignore_case = true)]
    kind: Vec<RecordKind>,
    /// Keep running and print new records as they arrive, reconnecting if a node fails.
    #[arg(long)]
    follow: bool,
}

/// The record types that `--kind` selects.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum RecordKind {
    /// Call detail record (CDR), written when a call ends.
    Call,
    /// Event of a call in progress: it arrived, rings an agent or was answered. In JSON output,
    /// call events have the `type` value `call_event`.
    #[value(alias = "call_event")]
    CallEvent,
    /// Start or end of a call recording.
    Recording,
    /// Record of a change in an agent's state, such as from ready to talking.
    Agent,
    /// Routing decision that offered a call to an agent.
    Decision,
    /// Record of the call statistics for one 15-minute interval.
    Interval,
    /// Outcome of a call transfer.
    Transfer,
    /// Audit log entry.
    Audit,
    /// Media quality (packet loss and jitter) for one party of a call. In JSON output, media
    /// quality records have the `type` value `sound`.
    #[value(name = "media-quality", alias = "sound")]
    Sound,
    /// New voicemail, or a change to a voicemail's state. In JSON output, voicemail records have
    /// the `type` value `message`.
    #[value(name = "voicemail", alias = "message")]
    Message,
    /// Final delivery status of a voicemail-to-e-mail notification.
    Mail,
    /// Text message requested by an IVR flow.
    SmsRequest,
    /// Step of an outbound campaign's attempt to call a contact.
    CampaignAttempt,
    /// Customer's request not to be called again.
    DoNotCall,
    /// Alert about a queue or an agent that was raised, escalated or resolved.
    Alert,
    /// Call disposition set by an agent. In JSON output, disposition records have the `type` value
    /// `result`.
    #[value(name = "disposition", alias = "result")]
    Result,
    /// Change in the state of a chat, SMS or e-mail conversation. It is shown only on request.
    ConversationEvent,
    /// Contact in chat, SMS or e-mail, written after its wrap-up. It is shown only on request.
    ConversationContact,
    /// Statistics of chat, SMS or e-mail for one 15-minute interval. They are shown only on request,
    /// and have the `type` value `interval` in JSON output.
    ConversationInterval,
    /// The visits and work that are added to an interval after its end. They are shown only on request,
    /// and have the `type` value `interval` in JSON output.
    LateInterval,
}

pub(crate) const EXAMPLES: &str = "\
cordctl records --follow
cordctl records -o json --cursor-file consumer.cursor --kind call,agent
";

/// Maximum size of a cursor file. A cursor contains one position per shard.
const CURSOR_BYTES_MAX: u64 = 1024 * 1024;

impl RecordKind {
    fn api_name(self) -> &'static str {
        match self {
            Self::Call => "call",
            Self::CallEvent => "call_event",
            Self::Recording => "recording",
            Self::Agent => "agent",
            Self::Decision => "decision",
            Self::Interval => "interval",
            Self::Transfer => "transfer",
            Self::Audit => "audit",
            Self::Sound => "sound",
            Self::Result => "result",
            Self::Message => "message",
            Self::Mail => "mail",
            Self::SmsRequest => "sms_request",
            Self::CampaignAttempt => "campaign_attempt",
            Self::DoNotCall => "do_not_call",
            Self::Alert => "alert",
            Self::ConversationEvent => "conversation_event",
            Self::ConversationContact => "conversation_contact",
            Self::ConversationInterval => "conversation_interval",
            Self::LateInterval => "late_interval",
        }
    }
}

pub(crate) async fn run(
    args: RecordsArgs,
    cluster: &mut ClusterConnection,
    format: OutputFormat,
) -> Result<String, CliError> {
    let saved_cursor = args.cursor_file.map(CursorFile);
    let cursor = match &saved_cursor {
        Some(saved_cursor) => saved_cursor.read()?,
        None => args.cursor.unwrap_or_default(),
    };
    let kinds: Vec<&str> = args.kind.into_iter().map(RecordKind::api_name).collect();
    if args.follow {
        cluster.randomize_first_node();
    }
    let mut records = RecordStream::after("records", cursor, &kinds, args.follow);
    let signal_error = |error: io::Error| {
        CliError::Local(format!("records: cannot install a signal handler: {error}"))
    };
    let mut interrupt = signal(SignalKind::interrupt()).map_err(signal_error)?;
    let mut terminate = signal(SignalKind::terminate()).map_err(signal_error)?;
    let (mut gap, mut head) = (false, (format != OutputFormat::Json).then(table_heading));
    loop {
        // SIGINT and SIGTERM are handled only while waiting for the next batch, so a batch is
        // always written in full and its cursor saved.
        let batch = tokio::select! {
            batch = records.next(cluster) => batch?,
            _ = interrupt.recv() => None,
            _ = terminate.recv() => None,
        };
        let Some(batch) = batch else { return Ok(String::new()) };
        if batch.pruned {
            gap = true;
            eprintln!(
                "cordctl: records: some records after the cursor expired before they were read, so the output has a gap"
            );
        }
        let cursor = batch.cursor.clone();
        let text = head.take_if(|_| !batch.records.is_empty()).unwrap_or_default()
            + &format_batch(batch, format, &mut gap)?;
        match write_durably(&text) {
            Ok(()) => {}
            // The reader closed the pipe. Do not advance the cursor past records that it did not
            // receive.
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(String::new()),
            Err(error) => {
                return Err(CliError::Local(format!("records: cannot write to stdout: {error}")));
            }
        }
        if let (Some(saved_cursor), false) = (&saved_cursor, cursor.is_empty()) {
            saved_cursor.write(&cursor)?;
        }
    }
}

fn format_batch(
    batch: RecordBatch,
    format: OutputFormat,
    gap: &mut bool,
) -> Result<String, CliError> {
    let mut text = String::new();
    let last = batch.records.len().saturating_sub(1);
    for (at, record) in batch.records.into_iter().enumerate() {
        let cursor = (at == last).then(|| batch.cursor.clone()).and_then(non_empty);
        match format {
            OutputFormat::Json => {
                // Only the last record of a batch has a cursor, and `after_gap` marks the first
                // record after some that expired.
                let line = json_object! { record =>
                    cursor = cursor, after_gap: OmitEmpty = *gap, tenant: OmitEmpty,
                    record: Flatten = record,
                };
                text.push_str(&json_line(&line)?);
                text.push('\n');
            }
            _ => append_text(&record, &mut text),
        }
        *gap = false;
    }
    Ok(text)
}

/// Returns the table heading, which names the time zone.
fn table_heading() -> String {
    format!("{:12}  {:16}  EVENT\n", time_zone::name(), "CALL")
}

fn append_text(record: &Record, text: &mut String) {
    let tenant_prefix =
        non_empty(&record.tenant).map(|tenant| format!("{tenant}: ")).unwrap_or_default();

    let call = or_dash(record_call_id(record).map(format_id));
    for (at, line) in describe_record(record).into_iter().enumerate() {
        let (head, tenant_prefix) = match at {
            0 => (format!("{}  {call:16}", time_of_day(record.at_ms)), tenant_prefix.as_str()),
            _ => (" ".repeat(30), ""),
        };
        text.push_str(&sanitize(&format!("{head}  {tenant_prefix}{line}")));
        text.push('\n');
    }
}

/// Writes `text` to stdout and flushes it. If stdout is redirected to a file, the file is also
/// synced to disk. Otherwise, after a crash, `--cursor-file` could point past records that were
/// never stored.
fn write_durably(text: &str) -> io::Result<()> {
    let mut stdout = io::stdout().lock();
    stdout.write_all(text.as_bytes())?;
    stdout.flush()?;
    let file = File::from(stdout.as_fd().try_clone_to_owned()?);
    if file.metadata()?.is_file() {
        file.sync_data()?;
    }
    Ok(())
}

/// The `--cursor-file`, which stores the position from which the record stream resumes. It is
/// replaced atomically.
struct CursorFile(PathBuf);

impl CursorFile {
    /// Returns the saved cursor, or an empty string if the file does not exist yet.
    fn read(&self) -> Result<String, CliError> {
        let name = self.0.display();
        let file = match File::open(&self.0) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(String::new()),
            Err(error) => {
                return Err(CliError::Usage(format!(
                    "records: cannot read the cursor file {name}: {error}"
                )));
            }
        };
        let mut text = String::new();
        let read = file.take(CURSOR_BYTES_MAX + 1).read_to_string(&mut text);
        let read = read.map_err(|error| {
            CliError::Usage(format!("records: cannot read the cursor file {name}: {error}"))
        })?;
        if u64::try_from(read).unwrap_or(u64::MAX) > CURSOR_BYTES_MAX {
            return Err(CliError::Usage(format!(
                "records: {name} is not a cursor file (larger than {CURSOR_BYTES_MAX} bytes); check --cursor-file"
            )));
        }
        Ok(text.trim().to_owned())
    }

    fn write(&self, cursor: &str) -> Result<(), CliError> {
        self.replace(cursor).map_err(|error| {
            CliError::Local(format!(
                "records: cannot save the read position to the cursor file {}: {error}",
                self.0.display()
            ))
        })
    }

    fn replace(&self, cursor: &str) -> io::Result<()> {
        let mut temporary = self.0.clone().into_os_string();
        temporary.push(".next");
        let temporary = PathBuf::from(temporary);
        let mut file = File::create(&temporary)?;
        writeln!(file, "{cursor}")?;
        file.sync_all()?;
        fs::rename(&temporary, &self.0)?;
        // The rename is durable only after the directory has been synced.
        let dir =
            self.0.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
        File::open(dir)?.sync_all()
    }
}
