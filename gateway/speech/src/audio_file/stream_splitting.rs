//! Splits a compressed file that consists of several files joined end to end. Demuxers stop at the
//! end of the first one.

use memchr::memmem;

use super::format_detection::{Container, EBML_SIGNATURE};
use super::{AudioFileError, mp3_frames, ogg_pages, tags};

/// How many bytes at the start of a WebM file contain the segment's header.
const WEBM_HEADER_BYTES_MAX: usize = 128;
const WEBM_SEGMENT_ID: &[u8] = b"\x18\x53\x80\x67";
const WEBM_CUES_ID: &[u8] = b"\x1C\x53\xBB\x6B";
/// How many bytes may follow a packet in its block, for fields such as its duration.
const WEBM_BLOCK_TRAILER_BYTES_MAX: usize = 32;

/// Returns the first stream, and the rest of the file from the start of the next stream. The rest
/// is always shorter than `bytes`.
pub(super) fn split_first(
    container: Container,
    bytes: &[u8],
) -> Result<(&[u8], &[u8]), AudioFileError> {
    match container {
        Container::Mp3 => mp3_frames::split_first(bytes),
        Container::Ogg => ogg_pages::split_first(bytes),
        Container::Mp4 => split_mp4(bytes),
        Container::Flac => {
            // The signature is followed by the header of the 34-byte STREAMINFO block.
            let (stream, rest) = split_at_next(bytes, b"fLaC", |file| {
                matches!(file.get(4..8), Some([0 | 0x80, 0, 0, 34]))
            });
            // Symphonia would take a tag for part of the last frame, and drop that frame.
            Ok((tags::without_id3v1(stream), rest))
        }
        Container::WebM => split_webm(bytes),
    }
}

/// Returns true if a WebM stream does not declare its size, as in recordings from a browser.
pub(super) fn is_live_webm(stream: &[u8]) -> bool {
    declared_webm_size(stream).is_none()
}

/// Returns true if no incomplete or skipped block follows the last packet of a live WebM stream.
pub(super) fn is_end_of_live_webm(stream: &[u8], last_packet: &[u8]) -> bool {
    memmem::rfind(stream, last_packet).is_some_and(|offset| {
        let rest = &stream[offset + last_packet.len()..];
        rest.get(..WEBM_BLOCK_TRAILER_BYTES_MAX)
            .is_none_or(|start| memmem::find(start, WEBM_CUES_ID).is_some())
    })
}

fn split_webm(bytes: &[u8]) -> Result<(&[u8], &[u8]), AudioFileError> {
    let Some(size) = declared_webm_size(bytes) else {
        return Ok(split_at_next(bytes, EBML_SIGNATURE, |file| {
            memmem::find(webm_header(file), WEBM_SEGMENT_ID).is_some()
        }));
    };
    let (stream, rest) = bytes.split_at_checked(size).ok_or(AudioFileError::Truncated)?;
    match tags::skip_tags(rest) {
        next if next.starts_with(EBML_SIGNATURE) => Ok((stream, next)),
        trailer if tags::is_short_trailer(trailer) => Ok((stream, &[])),
        _ => Err(AudioFileError::Corrupt("WebM")),
    }
}

/// Returns the size of a WebM file according to its segment's header (RFC 8794, section 6).
fn declared_webm_size(file: &[u8]) -> Option<usize> {
    let offset = memmem::find(webm_header(file), WEBM_SEGMENT_ID)? + WEBM_SEGMENT_ID.len();
    // The leading zeros of the first byte give the width, and all ones mean an unknown size.
    let width = (file.get(offset)?.leading_zeros() as usize + 1).min(8);
    let unknown = (1_u64 << (7 * width)) - 1;
    let field = file.get(offset..offset + width)?;
    let size = field.iter().fold(0_u64, |size, octet| size << 8 | u64::from(*octet)) & unknown;
    (size != unknown).then(|| (offset + width).saturating_add(size as usize))
}

fn webm_header(file: &[u8]) -> &[u8] {
    &file[..file.len().min(WEBM_HEADER_BYTES_MAX)]
}

/// Splits before the next `signature` for which `is_file` confirms the start of a file.
fn split_at_next<'a>(
    bytes: &'a [u8],
    signature: &[u8],
    is_file: impl Fn(&[u8]) -> bool,
) -> (&'a [u8], &'a [u8]) {
    let next = memmem::find_iter(bytes, signature).find(|at| *at > 0 && is_file(&bytes[*at..]));
    bytes.split_at(next.unwrap_or(bytes.len()))
}

/// Walks the top-level boxes (ISO/IEC 14496-12, section 4.2) up to the next `ftyp` box.
fn split_mp4(bytes: &[u8]) -> Result<(&[u8], &[u8]), AudioFileError> {
    let mut rest = bytes;
    while let [a, b, c, d, _, _, _, _, body @ ..] = rest {
        let (stream, kind) = (&bytes[..bytes.len() - rest.len()], &rest[4..8]);
        if kind == b"ftyp" && !stream.is_empty() {
            return Ok((stream, rest));
        }
        let size = match u32::from_be_bytes([*a, *b, *c, *d]) {
            0 => rest.len() as u64,
            1 => body.first_chunk().map_or(u64::MAX, |size| u64::from_be_bytes(*size)),
            size => size.into(),
        };
        rest = match usize::try_from(size).ok().and_then(|size| rest.get(size.max(8)..)) {
            Some(after) => after,
            None if [&b"ftyp"[..], b"moov", b"moof", b"mdat"].contains(&kind) => {
                return Err(AudioFileError::Truncated);
            }
            None if tags::is_short_trailer(tags::skip_tags(rest)) => return Ok((stream, &[])),
            None => return Err(AudioFileError::Corrupt("MP4")),
        };
    }
    Ok((&bytes[..bytes.len() - rest.len()], &[]))
}
