//! Downloads prompt, voicemail and caller name audio from a node.

use std::time::Duration;

use mtls::GrpcChannelPool;
use proto::v1::{AudioFileChunk, FetchAudioRequest, sounds_client::SoundsClient};
use speech::{AudioClip, audio_file::parse_stored_wav};
use tokio::time::timeout;
use tonic::{Response, Status, Streaming};

/// Maximum size of an audio file in bytes (ten minutes).
const BYTES_MAX: usize = 10 << 20;

/// Downloads an audio file from one node.
pub(crate) async fn download_audio(
    channels: &GrpcChannelPool,
    endpoint: &str,
    audio_id: &str,
    time_limit: Duration,
) -> Result<AudioClip, Status> {
    let request = FetchAudioRequest { sound: audio_id.to_owned() };
    receive_audio(SoundsClient::new(channels.channel(endpoint)).fetch(request), time_limit).await
}

/// Awaits a node's response, and parses the audio file that it streams.
pub(crate) async fn receive_audio(
    response: impl Future<Output = Result<Response<Streaming<AudioFileChunk>>, Status>>,
    time_limit: Duration,
) -> Result<AudioClip, Status> {
    let download = timeout(time_limit, async { collect_audio(response.await?.into_inner()).await });
    let file = download.await.map_err(|_| Status::deadline_exceeded("the request timed out"))??;
    parse_stored_wav(&file).ok_or_else(|| Status::data_loss("the audio file is damaged"))
}

/// Collects a stream of audio chunks into one file.
async fn collect_audio(mut chunks: Streaming<AudioFileChunk>) -> Result<Vec<u8>, Status> {
    let mut bytes = Vec::new();
    while let Some(chunk) = chunks.message().await? {
        bytes.extend_from_slice(&chunk.data);
        if bytes.len() > BYTES_MAX {
            return Err(Status::out_of_range(
                "the audio file downloaded from the node exceeds the gateway's size limit",
            ));
        }
    }
    Ok(bytes)
}
