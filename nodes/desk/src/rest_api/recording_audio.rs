//! Serves a call recording as an Ogg Opus or WAV file, with range requests and conditional
//! requests (RFC 9110, sections 13 and 14).
//!
//! A block is requested from a node only when the client has read the previous one. A paused player
//! therefore holds one block, and no stream that could stall the connection to the node.

pub(super) mod links;
mod wav_download;

use std::ops::Range;

use axum::{
    body::Body,
    http::{HeaderMap, HeaderName, StatusCode, header},
    response::{IntoResponse as _, Response},
};
use futures::{StreamExt as _, stream};
use prost::Message as _;
use prost_reflect::DynamicMessage;
use proto::v1::{GetRecordingAudioRequest, RecordingAudioBlock, RecordingAudioFormat};
use recording::WavRangeDecoder;

use super::{audio::WAV, errors::ApiError, rpc_caller::RpcCaller};
use wav_download::WavDownload;

pub(super) const OGG: &str = "audio/ogg";
/// The size of the blocks in which the file is read.
const BLOCK_BYTES: u32 = 256 << 10;

/// The bytes that remain to be sent.
struct Download {
    caller: RpcCaller,
    id: u64,
    original: bool,
    sha256: String,
    remaining: Range<u64>,
}

pub(super) async fn serve(
    caller: RpcCaller,
    request: &DynamicMessage,
    headers: &HeaderMap,
    is_head: bool,
) -> Result<Response, ApiError> {
    let wanted: GetRecordingAudioRequest = request.transcode_to()?;
    if wanted.original && wanted.format() != RecordingAudioFormat::Unspecified {
        return Err(ApiError::invalid("format cannot be combined with original; remove one"));
    }
    let wants_wav = wanted.format() == RecordingAudioFormat::Wav;
    let (id, original) = (wanted.id, wanted.original || wants_wav);

    // This request has no length, so the reply only describes the file.
    let mut download = Download { caller, id, original, sha256: String::new(), remaining: 0..0 };
    let request = download.next_request(false)?;
    let file = RecordingAudioBlock::decode(download.caller.call(&request).await?)?;
    let decoded_ms = match wants_wav && file.format != "wav" {
        true => Some(file.duration_ms.ok_or_else(wav_download::unsupported)?),
        false => None,
    };
    let (size_bytes, etag) = match decoded_ms {
        Some(ms) => (WavRangeDecoder::file_bytes(ms), format!("\"{}-wav\"", file.sha256)),
        None => (file.size_bytes, format!("\"{}\"", file.sha256)),
    };
    let is_wav = wants_wav || file.format == "wav";
    let (media_type, extension) = if is_wav { (WAV, "wav") } else { (OGG, "ogg") };
    download.sha256 = file.sha256;

    let text = |name: HeaderName| headers.get(name).and_then(|value| value.to_str().ok());
    if text(header::IF_NONE_MATCH).is_some_and(|tags| matches_any(tags, &etag)) {
        return Ok((StatusCode::NOT_MODIFIED, [(header::ETAG, etag)]).into_response());
    }
    let is_unchanged = text(header::IF_RANGE).is_none_or(|tag| tag.trim() == etag);
    let range = text(header::RANGE).filter(|_| is_unchanged && !is_head);
    let range = range.and_then(|range| parse_range(range, size_bytes));
    let mut response = Response::builder()
        .header(header::CONTENT_TYPE, media_type)
        .header(header::CONTENT_DISPOSITION, format!("inline; filename=\"{id:016x}.{extension}\""))
        .header(header::ACCEPT_RANGES, "bytes")
        .header(header::ETAG, etag);
    if let Some(range) = &range {
        if range.is_empty() {
            return Err(ApiError::range_not_satisfiable(size_bytes));
        }
        let content_range = format!("bytes {}-{}/{size_bytes}", range.start, range.end - 1);
        response = response
            .status(StatusCode::PARTIAL_CONTENT)
            .header(header::CONTENT_RANGE, content_range);
    }
    let (is_whole_file, remaining) = (range.is_none(), range.unwrap_or(0..size_bytes));
    response = response.header(header::CONTENT_LENGTH, remaining.end - remaining.start);
    let body = if is_head || remaining.is_empty() {
        Body::empty()
    } else if let Some(duration_ms) = decoded_ms {
        download.remaining = 0..file.size_bytes;
        let ogg = download.read_first(is_whole_file).await?;
        WavDownload::new(download, ogg, WavRangeDecoder::new(duration_ms, remaining)).into_body()
    } else {
        download.remaining = remaining;
        let first = download.read_first(is_whole_file).await?;
        let rest = stream::try_unfold(download, Download::next_block);
        Body::from_stream(stream::iter([Ok(first)]).chain(rest))
    };
    response.body(body).map_err(|error| ApiError::internal(format!("cannot respond: {error}")))
}

impl Download {
    /// Reads the first block before the response begins, so that a failure becomes an HTTP status.
    async fn read_first(&mut self, starts_download: bool) -> Result<Vec<u8>, ApiError> {
        let request = self.next_request(starts_download)?;
        let reply = self.caller.call(&request).await?;
        self.advance(&reply)
    }

    /// Returns the next block. After an error, the connection is closed before the body is complete.
    async fn next_block(mut self) -> anyhow::Result<Option<(Vec<u8>, Self)>> {
        if self.remaining.is_empty() {
            return Ok(None);
        }
        let block = self.read_with_retries().await.map_err(abort)?;
        Ok(Some((block, self)))
    }

    async fn read_with_retries(&mut self) -> Result<Vec<u8>, ApiError> {
        let request = self.next_request(false)?;
        let reply = self.caller.call_with_retries(&request).await?;
        self.advance(&reply)
    }

    fn next_request(&self, starts_download: bool) -> Result<DynamicMessage, ApiError> {
        let (id, offset, sha256) = (self.id, self.remaining.start, self.sha256.clone());
        let length = self.next_length();
        let mut request = DynamicMessage::new(self.caller.route.rpc.input());
        request.transcode_from(&GetRecordingAudioRequest {
            id,
            offset,
            length,
            sha256,
            starts_download,
            original: self.original,
            ..GetRecordingAudioRequest::default()
        })?;
        Ok(request)
    }

    fn next_length(&self) -> u32 {
        let remaining = self.remaining.end - self.remaining.start;
        u32::try_from(remaining).map_or(BLOCK_BYTES, |remaining| remaining.min(BLOCK_BYTES))
    }

    /// Takes the audio out of a node's reply, and moves past it.
    fn advance(&mut self, reply: &[u8]) -> Result<Vec<u8>, ApiError> {
        let (data, length) = (RecordingAudioBlock::decode(reply)?.data, self.next_length());
        if u32::try_from(data.len()) != Ok(length) {
            return Err(ApiError::internal("the node returned an incomplete block of audio"));
        }
        self.remaining.start += u64::from(length);
        Ok(data)
    }
}

/// Logs an error after the response has begun, and returns it for the body's stream.
fn abort(error: ApiError) -> anyhow::Error {
    let status = error.status.as_u16();
    tracing::warn!(status, "the download of a recording failed before its end");
    anyhow::Error::msg(error.message)
}

/// Returns whether an `If-None-Match` header names the entity tag.
fn matches_any(tags: &str, etag: &str) -> bool {
    tags.split(',').map(str::trim).any(|tag| tag == "*" || tag.trim_start_matches("W/") == etag)
}

/// Returns the bytes that a `Range` header selects, which are none if it lies outside the file.
/// Returns `None` for a header that is ignored because it is malformed or has several ranges.
fn parse_range(header: &str, size_bytes: u64) -> Option<Range<u64>> {
    let (unit, range) = header.split_once('=')?;
    let (first, last) =
        range.trim().split_once('-').filter(|_| unit.eq_ignore_ascii_case("bytes"))?;
    let number = |digits: &str| {
        let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
        is_number.then(|| digits.parse().unwrap_or(u64::MAX))
    };
    if first.is_empty() {
        return Some(size_bytes.saturating_sub(number(last)?)..size_bytes);
    }
    let (first, last) = (number(first)?, if last.is_empty() { u64::MAX } else { number(last)? });
    (first <= last).then(|| first.min(size_bytes)..last.saturating_add(1).min(size_bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_clamped_to_the_file_and_malformed_ones_are_ignored() {
        for (header, expected) in [
            ("bytes=0-", Some(0..100)),
            ("Bytes=10-19", Some(10..20)),
            ("bytes=99-99999999999999999999999", Some(99..100)),
            ("bytes=-30", Some(70..100)),
            ("bytes=-300", Some(0..100)),
            ("bytes=-0", Some(100..100)),
            ("bytes=100-", Some(100..100)),
            ("bytes=200-300", Some(100..100)),
            ("bytes=20-10", None),
            ("bytes=0-1,5-6", None),
            ("bytes=+1-2", None),
            ("bytes=-", None),
            ("seconds=0-1", None),
        ] {
            assert_eq!(parse_range(header, 100), expected, "{header}");
        }
    }
}
