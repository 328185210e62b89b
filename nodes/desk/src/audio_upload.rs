//! Handles `POST /api/Sounds/Keep`, which streams an uploaded audio file to a node while buffering
//! only a few chunks.

use std::time::Duration;

use axum::body::{Body, HttpBody as _};
use bytes::Bytes;
use futures::{StreamExt as _, stream};
use prost::Message as _;
use proto::{SOUND_FILE_BYTES_MAX, v1::AudioFileChunk};
use tokio::{sync::mpsc, time::timeout};
use tonic::Status;

use crate::node_client::{GrpcRequest, GrpcResponse, NodeConnectionPool};

/// The only API method whose request body is a file.
pub(crate) const METHOD: &str = "Sounds/Keep";
/// The content type required for audio uploads. An HTML form on another site cannot send it, which
/// prevents CSRF.
pub(crate) const CONTENT_TYPE: &str = "application/octet-stream";
/// Maximum time to receive and store the whole file.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(600);
/// Maximum number of chunks buffered between the browser and the node.
const BUFFERED_CHUNKS_MAX: usize = 8;

/// Streams the file to a node and returns the node's response. The URL's `query` may give the
/// extension of the file's name, as in `extension=ulaw`.
pub(crate) async fn upload(
    nodes: &NodeConnectionPool,
    grpc_request: &GrpcRequest,
    query: &str,
    file: Body,
) -> Result<GrpcResponse, Status> {
    if file.size_hint().lower() > SOUND_FILE_BYTES_MAX as u64 {
        let megabytes = SOUND_FILE_BYTES_MAX >> 20;
        return Err(Status::invalid_argument(format!(
            "the audio file is larger than {megabytes} MB"
        )));
    }
    let (sender, mut receiver) = mpsc::channel(BUFFERED_CHUNKS_MAX);
    let response = nodes
        .send_stream(grpc_request, stream::poll_fn(move |context| receiver.poll_recv(context)));
    let extension = query.split('&').find_map(|parameter| parameter.strip_prefix("extension="));
    let extension = extension.unwrap_or_default().to_owned();
    let both = async { tokio::try_join!(response, send_chunks(file, extension, sender)) };
    let result = timeout(UPLOAD_TIMEOUT, both)
        .await
        .map_err(|_| Status::invalid_argument("the upload timed out"))?;
    Ok(result?.0)
}

/// Sends the file as protobuf chunks until it ends or the node stops reading.
async fn send_chunks(
    file: Body,
    mut extension: String,
    chunks: mpsc::Sender<Bytes>,
) -> Result<(), Status> {
    let mut file = file.into_data_stream();
    while let Some(data) = file.next().await {
        let data = data
            .map_err(|_| Status::invalid_argument("the upload was interrupted; try again"))?
            .into();
        let chunk =
            AudioFileChunk { is_exported: false, data, extension: std::mem::take(&mut extension) };
        if chunks.send(chunk.encode_to_vec().into()).await.is_err() {
            break;
        }
    }
    Ok(())
}
