//! Handles `POST /api/import/KIND?options=JSON`, which converts an uploaded spreadsheet or calendar
//! into documents. It changes nothing: the browser passes the documents to `Admin/Apply`.
//! The kinds `CampaignContacts` and `DoNotCall` yield rows for the `Campaigns` service instead,
//! `ForecastHistory` for `Forecasts/ImportForecastHistory`, and `Shifts` for `Shifts/ImportShifts`.
//! `Table` yields the rows of one document.
//!
//! The file is parsed in a child process, so that a damaged or hostile workbook that crashes the
//! parser, loops or exhausts its memory cannot affect the desk server.

use std::{
    io::{self, Read as _, Write as _},
    path::PathBuf,
    process::Stdio,
    time::{Duration, UNIX_EPOCH},
};

use anyhow::Context as _;
use axum::{
    body::{Body, to_bytes},
    http::uri::PathAndQuery,
};
use bytes::Bytes;
use jiff::tz::Offset;
use prost::Message;
use proto::v1::{Country, DocumentList, GetDocumentsRequest, Session, document};
use serde_json::{Value, json};
use spreadsheet_import::{
    ImportFile, ImportKind, ImportOptions,
    phone_list::{ListKind, list_preview},
    planning_files::{FileColumns, PlanningFileError, ReadOptions, read_history, read_shifts},
};
use tokio::{io::AsyncWriteExt as _, process::Command, time::timeout};
use tonic::Status;

use crate::{
    WebServerState,
    client_limits::{LARGE_BODY_TIMEOUT, LARGE_REQUEST_BYTES_MAX},
    node_client::GrpcRequest,
};

/// What follows `/api/` in the path, before the document kind.
pub(crate) const PATH_PREFIX: &str = "import/";
/// The method that an import calls, and whose permissions it therefore requires. Supervisors may
/// not call it, but can upload contact lists, do-not-call lists, history files and shift files.
pub(crate) const METHOD: &str = "Admin/GetDocuments";
/// The hidden `cordboard` command that runs [`run_import_parser`].
pub const IMPORT_PARSER_COMMAND: &str = "parse-import";
/// The kind of a history file.
const HISTORY_KIND: &str = "ForecastHistory";
/// The kind of a file with the rows of a Table document.
const TABLE_KIND: &str = "Table";
/// The kinds that `planning_files` reads.
const PLANNING_KINDS: [&str; 2] = [HISTORY_KIND, "Shifts"];
/// Maximum time to parse one file.
const PARSE_TIMEOUT: Duration = Duration::from_secs(30);

/// The input of the parser process.
#[derive(Message)]
struct ParseJob {
    /// The kind of the documents to create, such as `Agent`.
    #[prost(string, tag = "1")]
    kind: String,
    /// The `ImportOptions` as JSON.
    #[prost(string, tag = "2")]
    options: String,
    /// Encoded `DocumentList` messages with the user's existing documents, in the order in which
    /// they were read.
    #[prost(bytes = "bytes", repeated, tag = "3")]
    existing: Vec<Bytes>,
    #[prost(bytes = "bytes", tag = "4")]
    file: Bytes,
}

/// Returns the JSON reply to an upload. `get_documents` is the user's request for [`METHOD`].
pub(crate) async fn import(
    desk: &WebServerState,
    mut get_documents: GrpcRequest,
    kind: &str,
    query: &str,
    file: Body,
) -> Result<Vec<u8>, Status> {
    let is_planning = PLANNING_KINDS.contains(&kind);
    let is_supervisor =
        (is_planning || list_kind(kind).is_some()) && is_supervisor(desk, &get_documents).await?;
    let needed_kinds = match ImportKind::from_document_kind(kind) {
        Some(import_kind) => [&[import_kind.document_kind()], import_kind.related_kinds()].concat(),
        None if kind == TABLE_KIND => Vec::new(),
        None if is_supervisor || is_planning => Vec::new(),
        None if list_kind(kind).is_some() => vec!["Centre"],
        None => {
            return Err(Status::invalid_argument(
                "only Agent, Caller, Number, Region, Calendar, Table, CampaignContacts, DoNotCall, ForecastHistory and Shifts can be imported",
            ));
        }
    };
    let mut parameters = url::form_urlencoded::parse(query.as_bytes());
    let options = parameters.find(|(name, _)| name == "options");
    let options = options.map_or_else(|| "{}".to_owned(), |(_, value)| value.into_owned());
    serde_json::from_str::<ImportOptions>(&options)
        .map_err(|error| Status::invalid_argument(format!("invalid options: {error}")))?;
    let _slot = if is_supervisor {
        desk.limits.acquire_large_request().map_err(|limit| desk.too_many_requests(limit))?
    } else {
        desk.admit_large_request(&get_documents).await?
    };
    let command = cli_command(kind);
    let file = timeout(LARGE_BODY_TIMEOUT, to_bytes(file, LARGE_REQUEST_BYTES_MAX)).await;
    let file = file.ok().and_then(Result::ok).ok_or_else(|| {
        Status::invalid_argument(format!(
            "the file is larger than {} MiB or was not received completely; use `{command}`",
            LARGE_REQUEST_BYTES_MAX >> 20
        ))
    })?;
    let _parser = desk.limits.wait_for_import_parser().await;
    let mut existing = Vec::new();
    for kind in needed_kinds {
        let request = GetDocumentsRequest { kind: kind.to_owned(), name: String::new() };
        get_documents.message = request.encode_to_vec().into();
        existing.push(desk.nodes.send(&get_documents).await?.into_single_message().await?);
    }
    parse_in_child_process(&ParseJob { kind: kind.to_owned(), options, existing, file }).await
}

/// Asks a node whether the user of `request` is a supervisor.
async fn is_supervisor(desk: &WebServerState, request: &GrpcRequest) -> Result<bool, Status> {
    let get_session = GrpcRequest {
        path: PathAndQuery::from_static("/cordboard.v1.Desk/GetSession"),
        message: Bytes::new(),
        is_mutating: false,
        session: request.session.clone(),
        browser: request.browser,
        metadata: Vec::new(),
    };
    let reply = desk.nodes.send(&get_session).await?.into_single_message().await?;
    Ok(Session::decode(reply).is_ok_and(|session| session.role == "supervisor"))
}

fn list_kind(kind: &str) -> Option<ListKind> {
    match kind {
        "CampaignContacts" => Some(ListKind::Contacts),
        "DoNotCall" => Some(ListKind::DoNotCall),
        _ => None,
    }
}

/// Returns the command that imports larger files of this kind.
fn cli_command(kind: &str) -> &'static str {
    match kind {
        HISTORY_KIND => "cordctl forecast import",
        "Shifts" => "cordctl shift import",
        TABLE_KIND => "cordctl table import",
        _ => "cordctl import",
    }
}

/// Returns the JSON reply for a history file or shift file. The rows are serialized directly,
/// because 400,000 of them would take hundreds of MiB as a `Value`.
fn read_planning_file(
    kind: &str,
    bytes: &[u8],
    options: &ImportOptions,
) -> serde_json::Result<Vec<u8>> {
    let file = match ImportFile::read(&options.file_name, bytes, None) {
        Ok(file) => file,
        Err(why) => return serde_json::to_vec(&PlanningFileError::from(why)),
    };
    let options = ReadOptions { date_order: options.date_order, ..options.planning.clone() };
    let columns = FileColumns::of(&file, kind == HISTORY_KIND, &options);
    match kind {
        HISTORY_KIND => columns.reply(read_history(&file, &options)),
        _ => columns.reply(read_shifts(&file, &options)),
    }
}

async fn parse_in_child_process(job: &ParseJob) -> Result<Vec<u8>, Status> {
    let run = async {
        let mut child = Command::new(own_executable()?)
            .arg(IMPORT_PARSER_COMMAND)
            .env_clear()
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            // A panic message could quote a cell, which may be personal data.
            .stderr(Stdio::null())
            .kill_on_drop(true)
            .spawn()?;
        if let Some(mut input) = child.stdin.take() {
            // If the parser has already failed, its exit status reports that.
            let _ = input.write_all(&job.encode_to_vec()).await;
        }
        child.wait_with_output().await
    };
    match timeout(PARSE_TIMEOUT, run).await {
        Ok(Ok(output)) if output.status.success() => Ok(output.stdout),
        Ok(Err(error)) => Err(Status::internal(format!("cannot run the import parser: {error}"))),
        Ok(Ok(_)) | Err(_) => Err(Status::invalid_argument(format!(
            "the file is damaged or too large; save it again, split it, or use `{}`",
            cli_command(&job.kind)
        ))),
    }
}

/// Returns a path to the running program that also works after an upgrade has replaced its file.
fn own_executable() -> io::Result<PathBuf> {
    let link = PathBuf::from("/proc/self/exe");
    if link.exists() { Ok(link) } else { std::env::current_exe() }
}

/// Parses one uploaded file: reads the job from stdin and writes the reply to stdout.
///
/// # Errors
/// Fails if the input is not a job from a desk server.
pub fn run_import_parser() -> anyhow::Result<()> {
    let mut input = Vec::new();
    io::stdin().read_to_end(&mut input)?;
    let job = ParseJob::decode(Bytes::from(input))?;
    let (mut version, mut existing) = (None, DocumentList::default());
    let reply = |json: Value| {
        let mut output = io::stdout();
        output.write_all(json.to_string().as_bytes()).and_then(|()| output.flush())
    };
    for encoded in job.existing {
        let length = encoded.len();
        let list = DocumentList::decode(encoded)?;
        if list.encoded_len() < length {
            // Applying documents that lack a later release's settings would remove those settings.
            let error = "the configuration uses settings of a later release; upgrade the desk";
            return Ok(reply(json!({ "refusal": error }))?);
        }
        // The earliest version is the base, so that any later change is detected.
        version.get_or_insert(list.version);
        existing.documents.extend(list.documents);
        existing.deleted_agents.extend(list.deleted_agents);
    }

    let options: ImportOptions = serde_json::from_str(&job.options)?;
    if PLANNING_KINDS.contains(&job.kind.as_str()) {
        io::stdout().write_all(&read_planning_file(&job.kind, &job.file, &options)?)?;
        return Ok(io::stdout().flush()?);
    }
    if job.kind == TABLE_KIND {
        let table = ImportFile::read(&options.file_name, &job.file, None)
            .and_then(ImportFile::into_lookup_table);
        return Ok(reply(table.map_or_else(|why| json!({ "error": why }), |it| json!(it)))?);
    }
    if let Some(kind) = list_kind(&job.kind) {
        let country = match existing.documents.first().and_then(|document| document.kind.as_ref()) {
            Some(document::Kind::Centre(centre)) => config::find_country(&centre.country),
            // The Centre document was not read, so only the node can convert national numbers.
            _ if version.is_none() => Some(Country::default()),
            _ => None,
        };
        return Ok(reply(list_preview(kind, &job.file, &options, country.as_ref()))?);
    }
    let now = jiff::Timestamp::from_second(UNIX_EPOCH.elapsed()?.as_secs().try_into()?);
    let year = now.map_or(0, |now| Offset::UTC.to_datetime(now).year().unsigned_abs().into());
    let import_kind = ImportKind::from_document_kind(&job.kind).context("unknown kind")?;
    let preview = spreadsheet_import::preview(import_kind, &job.file, &options, existing, year);
    Ok(reply(json!({ "version": version, "preview": preview }))?)
}
