//! Decodes an Ogg Opus recording to WAV while the client reads it.
//!
//! A download holds one block of the stored file and one piece of WAV, however long the call was.

use axum::{body::Body, http::StatusCode};
use bytes::Bytes;
use futures::stream;
use recording::{DecodeError, WavRangeDecoder};
use tokio::sync::Semaphore;

use super::{Download, abort};
use crate::rest_api::{convert, errors::ApiError};

/// The amount of Ogg Opus that is decoded at once. Silence expands to 200 times its size.
const SLICE_BYTES: usize = 4 << 10;
/// The amount of WAV after which a piece is sent.
const PIECE_BYTES: usize = 256 << 10;

/// Limits the threads that decode, so that downloads leave CPU time for the live updates.
static DECODING_THREADS: Semaphore = Semaphore::const_new(2);

/// The rest of a range of a WAV file.
pub(super) struct WavDownload {
    stored: Download,
    /// The part of the stored file that has been read but not decoded.
    ogg: Bytes,
    decoder: WavRangeDecoder,
}

/// Returns the error for a node that does not report the length of the audio.
pub(super) fn unsupported() -> ApiError {
    let message = "the node runs an earlier release that cannot serve WAV; try again after the \
                   upgrade, or omit format";
    ApiError::new(StatusCode::NOT_IMPLEMENTED, message)
}

impl WavDownload {
    /// Takes the first block of the stored file, and the download of the others.
    pub(super) fn new(stored: Download, ogg: Vec<u8>, decoder: WavRangeDecoder) -> Self {
        Self { stored, ogg: ogg.into(), decoder }
    }

    pub(super) fn into_body(self) -> Body {
        let next = |download: Self| async { Box::pin(download.next_piece()).await.map_err(abort) };
        Body::from_stream(stream::try_unfold(self, next))
    }

    async fn next_piece(mut self) -> Result<Option<(Vec<u8>, Self)>, ApiError> {
        while !self.decoder.is_done() {
            if self.ogg.is_empty() {
                if self.stored.remaining.is_empty() {
                    return Err(ApiError::internal(DecodeError::Truncated.to_string()));
                }
                self.ogg = self.stored.read_with_retries().await?.into();
            }

            let _thread = DECODING_THREADS.acquire().await;
            let (wav, rest) = convert(move || Ok((self.decode()?, self))).await?;
            if !wav.is_empty() {
                return Ok(Some((wav, rest)));
            }
            self = rest;
        }
        Ok(None)
    }

    /// Decodes until a piece is full or the block is used up. Audio before the range yields nothing.
    fn decode(&mut self) -> Result<Vec<u8>, ApiError> {
        let mut wav = Vec::new();
        while !self.ogg.is_empty() && wav.len() < PIECE_BYTES && !self.decoder.is_done() {
            let slice = self.ogg.split_to(self.ogg.len().min(SLICE_BYTES));
            let pushed = self.decoder.push(&slice, &mut wav);
            pushed.map_err(|error| ApiError::internal(error.to_string()))?;
        }
        Ok(wav)
    }
}
