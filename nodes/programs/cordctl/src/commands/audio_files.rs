//! Uploads and downloads audio files, and replaces the file names in `kind: Prompt` YAML
//! configuration with the IDs of the uploaded audio.

mod file_references;

use std::path::{Path, PathBuf};

use futures::stream;
use proto::v1::{
    AudioFileChunk, FetchAudioRequest, SourceFile, StoredAudioFile, sounds_client::SoundsClient,
};
use sha2::{Digest as _, Sha256};
use tonic::{Request, Response, Status, Streaming, transport::Channel};

use self::file_references::FileReference;
use super::config_files;
use crate::{cli_error::CliError, cluster_connection::ClusterConnection, terminal_text::sanitize};

const CHUNK_BYTES: usize = 256 << 10;

/// Uploads an audio file to the cluster.
pub(super) async fn upload(
    what: &str,
    path: &Path,
    cluster: &mut ClusterConnection,
) -> Result<StoredAudioFile, CliError> {
    let (name, bytes) =
        config_files::read_bytes(what, path, api_types::SOUND_FILE_BYTES_MAX as u64)?;
    let mut extension = path.extension().unwrap_or_default().to_string_lossy().into_owned();
    let is_exported = path.file_stem().is_some_and(|stem| *stem == *hash_of(&bytes));
    let chunks: Vec<AudioFileChunk> = bytes
        .chunks(CHUNK_BYTES)
        .map(|data| AudioFileChunk {
            data: data.to_vec(),
            extension: std::mem::take(&mut extension),
            is_exported,
        })
        .collect();
    drop(bytes);
    let rpc = async |channel: &mut Channel, request: Request<Vec<AudioFileChunk>>| {
        SoundsClient::new(channel.clone()).keep(request.map(stream::iter)).await
    };
    let what = sanitize(&format!("{what}: {name}"));
    cluster.send(&what, chunks, rpc).await
}

/// Returns the SHA-256 hash by which a cluster knows a file that it stores.
fn hash_of(bytes: &[u8]) -> String {
    Sha256::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Downloads the audio with the given ID.
pub(super) async fn fetch(
    what: &str,
    audio_id: &str,
    cluster: &mut ClusterConnection,
) -> Result<Vec<u8>, CliError> {
    let rpc = async |channel: &mut Channel, request: Request<FetchAudioRequest>| {
        collect_chunks(SoundsClient::new(channel.clone()).fetch(request).await?).await
    };
    cluster.send(what, FetchAudioRequest { sound: audio_id.to_owned() }, rpc).await
}

/// Collects a stream of audio chunks into one buffer.
pub(super) async fn collect_chunks(
    response: Response<Streaming<AudioFileChunk>>,
) -> Result<Response<Vec<u8>>, Status> {
    let mut chunks = response.into_inner();
    let mut bytes = Vec::new();
    while let Some(chunk) = chunks.message().await? {
        bytes.extend_from_slice(&chunk.data);
    }
    Ok(Response::new(bytes))
}

/// Uploads the audio files named in the `file` fields of `kind: Prompt` YAML configuration, and
/// replaces each file name with the ID of the uploaded audio.
pub(super) async fn upload_referenced(
    what: &str,
    files: &mut [SourceFile],
    cluster: &mut ClusterConnection,
) -> Result<(), CliError> {
    for file in files {
        let mut hashes = Vec::new();
        for path in referenced_paths(file) {
            hashes.push(upload(what, &path, cluster).await?.sound);
        }
        replace_references(file, hashes);
    }
    Ok(())
}

/// Like [`upload_referenced`], but only checks that the files can be read.
pub(super) fn read_referenced(what: &str, files: &mut [SourceFile]) -> Result<(), CliError> {
    let hash = |path: &PathBuf| {
        let (_, bytes) =
            config_files::read_bytes(what, path, api_types::SOUND_FILE_BYTES_MAX as u64)?;
        Ok(hash_of(&bytes))
    };
    for file in files {
        let hashes = referenced_paths(file).iter().map(hash).collect::<Result<_, CliError>>()?;
        replace_references(file, hashes);
    }
    Ok(())
}

fn referenced_paths(file: &SourceFile) -> Vec<PathBuf> {
    let directory = Path::new(&file.name).parent().unwrap_or(Path::new(""));
    let paths = file_references::find(&file.text).into_iter().filter_map(|(_, it)| match it {
        FileReference::Name(name) => Some(directory.join(name)),
        FileReference::Key => None,
    });
    paths.collect()
}

fn replace_references(file: &mut SourceFile, hashes: Vec<String>) {
    let mut hashes = hashes.into_iter();
    let (mut text, mut copied) = (String::new(), 0);
    for (range, reference) in file_references::find(&file.text) {
        let replacement = match reference {
            FileReference::Key => "sound".to_owned(),
            FileReference::Name(_) => hashes.next().unwrap_or_default(),
        };
        // JSON allows a value directly after the colon only if the key is quoted.
        text.extend([&file.text[copied..range.start], "\"", &replacement, "\""]);
        copied = range.end;
    }
    file.text.replace_range(..copied, &text);
}
