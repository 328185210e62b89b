//! Transfers audio files in chunks over gRPC, to and from other nodes and clients.

use std::{pin::Pin, time::Duration};

use audio::audio_hash;
use futures::{Stream, stream};
use proto::v1::{AudioFileChunk, FetchAudioRequest, sounds_client::SoundsClient};
use tokio::time::timeout;
use tokio_stream::StreamExt as _;
use tonic::{Code, Response, Status, transport::Channel};

/// Maximum size of a stored audio file in bytes, which is ten minutes of audio.
pub const STORED_BYTES_MAX: usize = 600 * 8_000 * 2 + 1_024;
const CHUNK_BYTES: usize = 256 << 10;
/// Timeout for transferring an audio file to or from another node.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(10);

/// An audio file as the response to a gRPC request.
pub type AudioChunkStream = Pin<Box<dyn Stream<Item = Result<AudioFileChunk, Status>> + Send>>;

/// Streams a file in chunks.
pub fn audio_response(file: &[u8]) -> Response<AudioChunkStream> {
    Response::new(Box::pin(stream::iter(split_chunks(file).into_iter().map(Ok))))
}

/// Reads a whole audio file of at most `bytes_max` bytes from a stream.
pub async fn collect_chunks(
    mut chunks: impl Stream<Item = Result<AudioFileChunk, Status>> + Unpin,
    bytes_max: usize,
) -> Result<Vec<u8>, Status> {
    let mut bytes = Vec::new();
    while let Some(chunk) = chunks.next().await {
        bytes.extend_from_slice(&chunk?.data);
        if bytes.len() > bytes_max {
            return Err(Status::invalid_argument(format!(
                "the audio file is larger than {} MB",
                bytes_max >> 20
            )));
        }
    }
    Ok(bytes)
}

/// Splits an audio file into the messages of a stream.
fn split_chunks(bytes: &[u8]) -> Vec<AudioFileChunk> {
    bytes
        .chunks(CHUNK_BYTES)
        .map(|data| AudioFileChunk { data: data.to_vec(), ..AudioFileChunk::default() })
        .collect()
}

/// Fetches an audio file from another node. `None` means that the node answered and does not have
/// it.
pub(crate) async fn fetch(channel: Channel, file_name: &str) -> Result<Option<Vec<u8>>, Status> {
    let fetched = async {
        let request = FetchAudioRequest { sound: file_name.to_owned() };
        collect_chunks(
            SoundsClient::new(channel).fetch(request).await?.into_inner(),
            STORED_BYTES_MAX,
        )
        .await
    };
    match timeout(TRANSFER_TIMEOUT, fetched).await.map_err(|_| {
        Status::deadline_exceeded("fetching an audio file from another node timed out")
    })? {
        Ok(bytes) => Ok(Some(bytes).filter(|bytes| audio_hash(bytes) == file_name)),
        Err(status) if status.code() == Code::NotFound => Ok(None),
        Err(status) => Err(status),
    }
}

/// Stores an audio file on another node.
pub(crate) async fn store(channel: Channel, bytes: &[u8]) -> Result<(), Status> {
    let request = stream::iter(split_chunks(bytes));
    let stored = timeout(TRANSFER_TIMEOUT, SoundsClient::new(channel).store(request)).await;
    stored
        .map_err(|_| Status::deadline_exceeded("sending an audio file to another node timed out"))?
        .map(drop)
}
