//! Handles `POST /api/import/KIND?options=JSON`, which converts an uploaded spreadsheet or calendar
//! into documents. It changes nothing: the browser passes the documents to `Admin/Apply`.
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
use axum::body::{Body, to_bytes};
use bytes::Bytes;
use jiff::tz::Offset;
use prost::Message;
use proto::v1::{DocumentList, GetDocumentsRequest};
use serde_json::{Value, json};
use spreadsheet_import::{ImportKind, ImportOptions};
use tokio::{io::AsyncWriteExt as _, process::Command, time::timeout};
use tonic::Status;

use crate::{
    WebServerState,
    client_limits::{LARGE_BODY_TIMEOUT, LARGE_REQUEST_BYTES_MAX},
    node_client::GrpcRequest,
};

/// What follows `/api/` in the path, before the document kind.
pub(crate) const PATH_PREFIX: &str = "import/";
/// The method that an import calls, and whose permissions it therefore requires.
pub(crate) const METHOD: &str = "Admin/GetDocuments";
/// The hidden `cordboard` command that runs [`run_import_parser`].
pub const IMPORT_PARSER_COMMAND: &str = "parse-import";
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
    let import_kind = ImportKind::from_document_kind(kind).ok_or_else(|| {
        Status::invalid_argument("only Agent, Caller, Number, Region and Calendar can be imported")
    })?;
    let mut parameters = url::form_urlencoded::parse(query.as_bytes());
    let options = parameters.find(|(name, _)| name == "options");
    let options = options.map_or_else(|| "{}".to_owned(), |(_, value)| value.into_owned());
    serde_json::from_str::<ImportOptions>(&options)
        .map_err(|error| Status::invalid_argument(format!("invalid options: {error}")))?;
    let _slot = desk.admit_large_request(&get_documents).await?;
    let file = timeout(LARGE_BODY_TIMEOUT, to_bytes(file, LARGE_REQUEST_BYTES_MAX)).await;
    let file = file.ok().and_then(Result::ok).ok_or_else(|| {
        Status::invalid_argument(format!(
            "the file is larger than {} MiB or was not received completely; use `cordctl import`",
            LARGE_REQUEST_BYTES_MAX >> 20
        ))
    })?;
    let _parser = desk.limits.wait_for_import_parser().await;
    let mut existing = Vec::new();
    for kind in [&import_kind.document_kind()].into_iter().chain(import_kind.related_kinds()) {
        let request = GetDocumentsRequest { kind: (*kind).to_owned(), name: String::new() };
        get_documents.message = request.encode_to_vec().into();
        existing.push(desk.nodes.send(&get_documents).await?.into_single_message().await?);
    }
    parse_in_child_process(&ParseJob { kind: kind.to_owned(), options, existing, file }).await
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
        Ok(Ok(_)) | Err(_) => Err(Status::invalid_argument(
            "the file is damaged or too large; save it again, split it, or use `cordctl import`",
        )),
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
    let import_kind = ImportKind::from_document_kind(&job.kind).context("unknown kind")?;
    let (mut version, mut documents) = (None, Vec::new());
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
        documents.extend(list.documents);
    }
    let now = jiff::Timestamp::from_second(UNIX_EPOCH.elapsed()?.as_secs().try_into()?);
    let year = now.map_or(0, |now| Offset::UTC.to_datetime(now).year().unsigned_abs().into());
    let options = serde_json::from_str(&job.options)?;
    let preview = spreadsheet_import::preview(import_kind, &job.file, &options, documents, year);
    Ok(reply(json!({ "version": version, "preview": preview }))?)
}
