//! Uploads and downloads audio files, and replaces the file names in `kind: Prompt` YAML
//! configuration with the IDs of the uploaded audio.

mod file_references;

use std::path::Path;

use futures::stream;
use proto::v1::{
    AudioFileChunk, FetchAudioRequest, SourceFile, StoredAudioFile, sounds_client::SoundsClient,
};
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
    let chunks: Vec<AudioFileChunk> = bytes
        .chunks(CHUNK_BYTES)
        .map(|data| AudioFileChunk {
            data: data.to_vec(),
            extension: std::mem::take(&mut extension),
        })
        .collect();
    drop(bytes);
    let rpc = async |channel: &mut Channel, request: Request<Vec<AudioFileChunk>>| {
        SoundsClient::new(channel.clone()).keep(request.map(stream::iter)).await
    };
    let what = sanitize(&format!("{what}: {name}"));
    cluster.send(&what, chunks, rpc).await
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
        let directory = Path::new(&file.name).parent().map(Path::to_path_buf).unwrap_or_default();
        let (mut text, mut copied) = (String::new(), 0);
        for (range, reference) in file_references::find(&file.text) {
            let replacement = match reference {
                FileReference::Key => "sound".to_owned(),
                FileReference::Name(name) => {
                    upload(what, &directory.join(name), cluster).await?.sound
                }
            };
            // JSON allows a value directly after the colon only if the key is quoted.
            text.extend([&file.text[copied..range.start], "\"", &replacement, "\""]);
            copied = range.end;
        }
        file.text.replace_range(..copied, &text);
    }
    Ok(())
}
