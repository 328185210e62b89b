//! Implements `cordctl backup`. A backup file is a sequence of length-prefixed protobuf messages.
//! Damaged or truncated files are rejected before the cluster is contacted.

use std::{
    fs,
    io::{BufReader, BufWriter, Read, Write},
    path::{Path, PathBuf},
};

use clap::Subcommand;
use cluster_version::Feature;
use prost::Message as _;
use proto::v1::{
    BackupFrame, BackupHeader, BackupPart, ConfirmBackupRequest, SaveRequest,
    backup_client::BackupClient, backup_frame::Kind,
};
use serde::Serialize;
use sha2::{Digest as _, Sha256};
use tempfile::TempDir;
use tonic::{Code, Request, Response, transport::Channel};

use crate::{
    backup_store::BackupLocation,
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    output_rendering::{OutputRenderer, number_cell, text_cell},
    terminal_text::sanitize,
};

/// Save, inspect and restore cluster backups for disaster recovery.
///
/// The JSON output of each `cordctl backup` subcommand describes the backup with these fields:
///
/// - `cluster`, `at_ms`: The random ID (not the name) of the cluster that was backed up, and
///   the time of the backup.
///
/// - `release`: The software release that created the backup.
///
/// - `rules`: The cluster version (the feature level that all nodes use) at the time of the
///   backup.
///
/// - `directory_version`: The version number of the cluster metadata in the backup.
///
/// - `parts`: The sections of the backup, each with its `name`, its size in `bytes` and its
///   number of active `calls`.
///
/// - `lacks`: The prompts and voicemails whose audio is missing from the backup.
#[derive(Debug, Subcommand)]
pub(crate) enum BackupCommand {
    /// Back up the whole cluster to a file or to object storage.
    ///
    /// The backup is not encrypted. Object storage credentials are read from the provider's
    /// standard environment variables, such as `AWS_ACCESS_KEY_ID`.
    Save {
        /// Where to save the backup: a new file, or a directory (ending in `/`) in which cordctl
        /// creates a file with a timestamped name. The backup destination can be a local path or an
        /// object storage URL (`s3://`, `gs://` or `az://`).
        file: PathBuf,
        /// When saving to a directory, keep only this cluster's N most recent backups there. If
        /// --keep is 0 or omitted, no backups are deleted.
        #[arg(long, default_value_t = 0, hide_default_value = true, value_name = "N")]
        keep: usize,
    },
    /// Verify a backup's checksums and list its contents. You can run this command without a
    /// connection to a cluster.
    Inspect {
        /// Path or URL of the backup. If the path is a directory (ending in `/`), cordctl uses the
        /// most recent backup in that directory.
        file: PathBuf,
    },
    /// Restore a backup into a new cluster that has no configuration yet.
    Restore {
        /// Path or URL of the backup. If the path is a directory (ending in `/`), cordctl uses the
        /// most recent backup in that directory.
        file: PathBuf,
        /// Make the cluster a rehearsal, which registers no trunk, reads no mailbox, and sends and
        /// deletes nothing. It stays one until its disks are wiped.
        #[arg(long)]
        rehearsal: bool,
    },
}

pub(crate) const EXAMPLES: &str = "\
cordctl backup save centre.backup
cordctl backup save s3://backups/acme/ --keep 30
cordctl backup inspect centre.backup
cordctl backup restore centre.backup
";

/// The only backup format version that this release reads.
const FORMAT: u32 = 1;
/// Maximum size of one message in a backup file. A larger length means that the file is not a
/// backup.
const PIECE_BYTES_MAX: usize = 64 << 20;

#[derive(Debug, Serialize)]
struct BackupSummary {
    cluster: String,
    release: String,
    rules: u32,
    at_ms: u64,
    directory_version: u64,
    parts: Vec<BackupSectionView>,
    /// The prompts and voicemails whose audio is missing from the backup.
    lacks: Vec<String>,
}

#[derive(Debug, Serialize)]
struct BackupSectionView {
    name: String,
    bytes: u64,
    calls: u64,
}

pub(crate) async fn run(
    command: BackupCommand,
    cluster: impl Fn() -> Result<ClusterConnection, CliError>,
    output: OutputRenderer,
) -> Result<String, CliError> {
    match command {
        BackupCommand::Save { file, keep } => {
            let location = BackupLocation::parse(&file)?;
            let mut cluster = cluster()?;
            let Some(location) = location else {
                save(&file, &mut cluster).await?;
                let view = inspect(&file)?;
                confirm(view.at_ms, &mut cluster).await;
                return show(&view, output);
            };
            let local_backup = LocalBackup::temporary()?;
            save(&local_backup.path, &mut cluster).await?;
            // Verify the backup first, so that a damaged one is never uploaded.
            let view = inspect(&local_backup.path)?;
            let name = location.upload(&local_backup.path, &view.cluster, keep).await?;
            eprintln!("backup saved as {name}");
            confirm(view.at_ms, &mut cluster).await;
            show(&view, output)
        }
        BackupCommand::Inspect { file } => {
            show(&inspect(&LocalBackup::fetch(file).await?.path)?, output)
        }
        BackupCommand::Restore { file, rehearsal } => {
            let local_backup = LocalBackup::fetch(file).await?;
            let view = inspect(&local_backup.path)?;
            let mut cluster = cluster()?;
            restore(&local_backup.path, rehearsal, &mut cluster).await?;

            super::token_command::warn_of_restored(&mut cluster).await;
            eprintln!(
                "warning: users and their rights are as they were in the backup. Compare `cordctl \
                 agent access` with who has left since."
            );
            if rehearsal {
                eprintln!(
                    "This cluster is now a rehearsal. Give its workers and gateways copies of the \
                     database and the stores, never the originals."
                );
            }
            show(&view, output)
        }
    }
}

/// A backup file on the local disk. If the file is temporary, dropping this value deletes the file
/// and its directory.
struct LocalBackup {
    path: PathBuf,
    _folder: Option<TempDir>,
}

impl LocalBackup {
    /// Creates a path in a private temporary directory, because backups contain secrets.
    fn temporary() -> Result<Self, CliError> {
        let folder = tempfile::tempdir().map_err(|error| {
            CliError::Local(format!("cannot create a temporary directory for the backup: {error}"))
        })?;
        Ok(Self { path: folder.path().join("backup"), _folder: Some(folder) })
    }

    /// Uses a local file directly, or downloads a remote backup to a temporary file.
    async fn fetch(file: PathBuf) -> Result<Self, CliError> {
        let Some(location) = BackupLocation::parse(&file)? else {
            return Ok(Self { path: file, _folder: None });
        };
        let local_backup = Self::temporary()?;
        location.download(&local_backup.path).await?;
        Ok(local_backup)
    }
}

/// Downloads a backup from the cluster to `file`. The data goes to a `.part` file that is renamed
/// at the end, so an interrupted download never leaves an incomplete `file`.
async fn save(file: &Path, cluster: &mut ClusterConnection) -> Result<(), CliError> {
    if file.exists() {
        return Err(CliError::Usage(format!(
            "{} already exists; choose another file name",
            file.display()
        )));
    }
    let local = |error: std::io::Error| {
        CliError::Local(format!("cannot write the backup file {}: {error}", file.display()))
    };
    let what = "backup save";
    let rpc = async |channel: &mut Channel, request| {
        BackupClient::new(channel.clone())
            .max_decoding_message_size(PIECE_BYTES_MAX)
            .save(request)
            .await
    };
    let mut pieces = cluster.open_service_stream(what, SaveRequest {}, rpc).await?;
    let mut partial_path = file.as_os_str().to_owned();
    partial_path.push(".part");
    let partial_path = Path::new(&partial_path);
    let mut written = BufWriter::new(fs::File::create(partial_path).map_err(local)?);
    let mut complete = false;
    loop {
        match pieces.message().await {
            Ok(Some(piece)) => {
                complete = matches!(piece.kind, Some(Kind::End(_)));
                written.write_all(&piece.encode_length_delimited_to_vec()).map_err(local)?;
            }
            Ok(None) if complete => break,
            Ok(None) => {
                return Err(CliError::Local(
                    "backup save: the node closed the stream before the backup was complete; try again".to_owned(),
                ));
            }
            Err(status) => return Err(CliError::from_status(what, "the cluster", &status)),
        }
    }
    let done = written.into_inner().map_err(|error| local(error.into_error()))?;
    done.sync_all().map_err(local)?;
    fs::rename(partial_path, file).map_err(local)
}

/// Tells the cluster that the backup taken at `at_ms` is stored. A failure is only a warning,
/// because the backup is usable anyway.
async fn confirm(at_ms: u64, cluster: &mut ClusterConnection) {
    let rpc = async |channel: &mut Channel, request: Request<ConfirmBackupRequest>| {
        match BackupClient::new(channel.clone()).confirm(request).await {
            // An earlier release does not record backups. With mTLS, it denies unknown methods.
            Err(status)
                if [Code::Unimplemented, Code::PermissionDenied].contains(&status.code()) =>
            {
                Ok(Response::new(()))
            }
            reply => reply.map(|_| Response::new(())),
        }
    };
    let request = ConfirmBackupRequest { at_ms };
    if let Err(error) = cluster.send("backup save", request, rpc).await {
        eprintln!(
            "warning: the backup is saved, but the cluster's metrics do not show it: {error}"
        );
    }
}

async fn restore(
    file: &Path,
    is_rehearsal: bool,
    cluster: &mut ClusterConnection,
) -> Result<(), CliError> {
    // An earlier release would ignore the option, and go live.
    if is_rehearsal {
        let view = super::node_command::fetch_cluster_view("backup restore", cluster).await?;
        if !Feature::Rehearsals.is_enabled(view.rules) {
            let why =
                "a rehearsal needs cluster version 16; restore into a cluster of this release";
            return Err(CliError::Local(why.to_owned()));
        }
    }

    let rpc = async |channel: &mut Channel, request: Request<()>| {
        let mut reader = BackupReader::open(file)
            .map_err(|error| tonic::Status::invalid_argument(error.to_string()))?;
        let (pieces, receiver) = tokio::sync::mpsc::channel(4);
        tokio::task::spawn_blocking(move || {
            while let Ok(Some(mut piece)) = reader.next() {
                if matches!(piece.kind, Some(Kind::Header(_))) {
                    piece.by = current_user();
                    piece.is_rehearsal = is_rehearsal;
                }
                if pieces.blocking_send(piece).is_err() {
                    return;
                }
            }
        });
        let stream = tokio_stream::wrappers::ReceiverStream::new(receiver);
        let (metadata, extensions, ()) = request.into_parts();
        let request = Request::from_parts(metadata, extensions, stream);
        BackupClient::new(channel.clone())
            .max_encoding_message_size(PIECE_BYTES_MAX)
            .restore(request)
            .await
    };
    cluster.send_long_running("backup restore", (), rpc).await.map(drop)
}

/// Verifies the whole backup file and returns a summary of its contents.
fn inspect(file: &Path) -> Result<BackupSummary, CliError> {
    let mut reader = BackupReader::open(file)?;
    let Some(Kind::Header(header)) = reader.next()?.and_then(|piece| piece.kind) else {
        return Err(reader.error("the file is not a Cordboard backup"));
    };
    if header.format != FORMAT {
        return Err(reader.error(&format!(
            "the backup has format version {}, but this cordctl reads only version {FORMAT}; use a matching release",
            header.format
        )));
    }
    let mut parts: Vec<(BackupPart, u64, Sha256)> = Vec::new();
    let missing_audio = loop {
        match reader.next()?.and_then(|piece| piece.kind) {
            Some(Kind::Part(part)) => parts.push((part, 0, Sha256::new())),
            Some(Kind::Data(data)) => {
                let Some((_, bytes, digest)) = parts.last_mut() else {
                    return Err(reader.error(
                        "the backup file is damaged (data outside any section); use another copy",
                    ));
                };
                *bytes += data.len() as u64;
                digest.update(&data);
            }
            Some(Kind::End(end)) if end.parts as usize == parts.len() => break end.lacks,
            Some(Kind::End(_)) => {
                return Err(reader.error(
                    "the backup file is damaged (some sections are missing); use another copy",
                ));
            }
            Some(Kind::Header(_)) => {
                return Err(reader.error(
                    "the backup file is damaged (it has a second header); use another copy",
                ));
            }
            None => {
                return Err(
                    reader.error("the file is truncated; use a complete copy of the backup")
                );
            }
        }
    };
    if reader.next()?.is_some() {
        return Err(reader.error(
            "the file has unexpected data after the end of the backup; use an undamaged copy",
        ));
    }
    let mut sections = Vec::new();
    for (part, bytes, digest) in parts {
        let name = match (part.sound, part.message) {
            (true, true) => VOICEMAIL_AUDIO_SECTION.to_owned(),
            (true, false) => PROMPT_AUDIO_SECTION.to_owned(),
            _ if part.statistics => "statistics".to_owned(),
            _ => tenant_section_name(&header, part.tenant),
        };
        if bytes != part.bytes || digest.finalize().as_slice() != part.sha256 {
            return Err(reader.error(&format!(
                "the backup section \"{}\" is damaged (checksum mismatch); use another copy",
                label(&name)
            )));
        }
        match sections.last_mut().filter(|last: &&mut BackupSectionView| {
            (part.sound || part.statistics) && last.name == name
        }) {
            Some(section) => section.bytes += bytes,
            None => sections.push(BackupSectionView { name, bytes, calls: part.calls }),
        }
    }
    let BackupHeader { cluster, at_ms, release, rules, directory_version, .. } = header;
    Ok(BackupSummary {
        cluster,
        release,
        rules,
        at_ms,
        directory_version,
        parts: sections,
        lacks: missing_audio,
    })
}

/// Name of the entry in the backup summary that reports the total size of the prompt audio.
const PROMPT_AUDIO_SECTION: &str = "sounds of prompts";
const VOICEMAIL_AUDIO_SECTION: &str = "sounds of messages";

/// Returns the text-output label for an entry in the backup summary, such as `prompt audio` for
/// `sounds of prompts`. JSON output does not use these labels, so that existing scripts keep
/// working.
fn label(name: &str) -> &str {
    match name {
        PROMPT_AUDIO_SECTION => "prompt audio",
        VOICEMAIL_AUDIO_SECTION => "voicemail audio",
        name => name,
    }
}

fn tenant_section_name(header: &BackupHeader, tenant: u32) -> String {
    match header.tenants.iter().find(|row| row.number == tenant) {
        Some(row) => format!("tenant {}", row.name),
        None if tenant == 0 => "directory".to_owned(),
        None => format!("tenant number {tenant}"),
    }
}

fn show(view: &BackupSummary, output: OutputRenderer) -> Result<String, CliError> {
    output.show(view, |page| {
        page.table(
            ["PART", "BYTES", "LIVE CALLS"],
            view.parts.iter().map(|part| {
                [text_cell(label(&part.name)), number_cell(part.bytes), number_cell(part.calls)]
            }),
        );
        page.line(format_args!(
            "created by release {} at cluster version {}",
            view.release, view.rules
        ));
        for missing_audio in &view.lacks {
            page.line(format_args!(
                "warning: the backup is missing the audio of {}",
                sanitize(missing_audio)
            ));
        }
    })
}

/// Reads the length-prefixed messages of a backup file in order.
struct BackupReader {
    file: String,
    bytes: BufReader<fs::File>,
}

impl BackupReader {
    fn open(file: &Path) -> Result<Self, CliError> {
        let opened = fs::File::open(file);
        let opened = opened.map_err(|error| {
            CliError::Local(format!("cannot read the backup file {}: {error}", file.display()))
        })?;
        Ok(Self { file: file.display().to_string(), bytes: BufReader::new(opened) })
    }

    fn next(&mut self) -> Result<Option<BackupFrame>, CliError> {
        let Some(length) = self.read_length()? else { return Ok(None) };
        if length > PIECE_BYTES_MAX {
            return Err(self.error("the file is not a Cordboard backup"));
        }
        let mut piece = vec![0; length];
        self.bytes
            .read_exact(&mut piece)
            .map_err(|_| self.error("the file is truncated; use a complete copy of the backup"))?;
        BackupFrame::decode(piece.as_slice())
            .map(Some)
            .map_err(|_| self.error("the file is damaged or is not a Cordboard backup"))
    }

    /// Reads a varint length prefix. Returns `None` at the end of the file.
    fn read_length(&mut self) -> Result<Option<usize>, CliError> {
        let (mut length, mut shift) = (0_usize, 0);
        loop {
            let mut byte = [0];
            match self.bytes.read(&mut byte) {
                Ok(0) if shift == 0 => return Ok(None),
                Ok(0) => {
                    return Err(
                        self.error("the file is truncated; use a complete copy of the backup")
                    );
                }
                Ok(_) if shift > 28 => return Err(self.error("the file is not a Cordboard backup")),
                Ok(_) => {
                    length |= usize::from(byte[0] & 0x7f) << shift;
                    if byte[0] & 0x80 == 0 {
                        return Ok(Some(length));
                    }
                    shift += 7;
                }
                Err(error) => return Err(self.error(&error.to_string())),
            }
        }
    }

    fn error(&self, why: &str) -> CliError {
        CliError::Local(format!("cannot use the backup {}: {why}", self.file))
    }
}

#[cfg(test)]
mod tests {
    use proto::v1::{BackupEnd, TenantRow};

    use super::*;

    fn sample_backup() -> Vec<u8> {
        let tenants = vec![TenantRow { number: 1, name: "main".into(), ..TenantRow::default() }];
        let header = BackupHeader {
            format: FORMAT,
            cluster: "c".into(),
            tenants,
            ..BackupHeader::default()
        };
        let mut kinds = vec![Kind::Header(header)];
        for (tenant, state) in [(0, b"the directory".as_slice()), (1, b"the main tenant")] {
            let sha256 = Sha256::digest(state).to_vec();
            kinds.push(Kind::Part(BackupPart {
                tenant,
                bytes: state.len() as u64,
                sha256,
                calls: tenant.into(),
                ..BackupPart::default()
            }));
            kinds.extend(state.chunks(5).map(|data| Kind::Data(data.to_vec())));
        }
        let missing_audio = vec!["message 3 of tenant main".to_owned()];
        kinds.push(Kind::End(BackupEnd { parts: 2, lacks: missing_audio, ..BackupEnd::default() }));
        let pieces = kinds
            .into_iter()
            .map(|kind| BackupFrame { kind: Some(kind), ..BackupFrame::default() });
        pieces.flat_map(|piece| piece.encode_length_delimited_to_vec()).collect()
    }

    fn inspect_bytes(bytes: &[u8]) -> Result<BackupSummary, String> {
        let dir = tempfile::tempdir().expect("a temporary directory is created");
        let file = dir.path().join("backup");
        fs::write(&file, bytes).expect("the write succeeds");
        inspect(&file).map_err(|failure| failure.to_string())
    }

    #[test]
    fn complete_backup_is_summarised() {
        let view = inspect_bytes(&sample_backup()).expect("the data is complete and valid");
        let parts: Vec<_> =
            view.parts.iter().map(|part| (part.name.as_str(), part.bytes, part.calls)).collect();
        assert_eq!(parts, [("directory", 13, 0), ("tenant main", 15, 1)]);
        assert_eq!(view.lacks, ["message 3 of tenant main"]);
    }

    #[test]
    fn truncated_or_extended_backup_is_rejected() {
        let complete = sample_backup();
        for length in 0..complete.len() {
            inspect_bytes(&complete[..length]).expect_err("a truncated backup is rejected");
        }
        inspect_bytes(&[complete.as_slice(), &complete].concat())
            .expect_err("two concatenated backups are rejected");
        let error_text = inspect_bytes(b"apiVersion: v1\nkind: Secret\n")
            .expect_err("a file that is not a backup is rejected");
        assert!(
            error_text.contains("not a Cordboard backup") || error_text.contains("truncated"),
            "{error_text}"
        );
    }

    #[test]
    fn flipped_bit_is_detected() {
        let complete = sample_backup();
        let parts = [b"the directory".as_slice(), b"the main tenant"];
        let at = |part: &[u8]| {
            complete
                .windows(3)
                .position(|bytes| bytes == &part[..3])
                .expect("the backup contains the section's data")
        };
        for part in parts {
            let mut damaged = complete.clone();
            damaged[at(part) + 1] ^= 0x10;
            let error_text = inspect_bytes(&damaged).expect_err("a corrupt backup is rejected");
            assert!(error_text.contains("is damaged"), "{error_text}");
        }
    }
}
