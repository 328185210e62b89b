//! Skips the ID3, APE and Lyrics3 tags that programs put before, between and after audio streams.

const ID3V1_BYTES: usize = 128;
const APE_HEADER_BYTES: usize = 32;
/// The number of unrecognised bytes that may follow the last stream. More could be damaged audio.
const TRAILER_BYTES_MAX: usize = 1_024;

/// Skips leading tags and the zero padding after them.
pub(super) fn skip_tags(mut bytes: &[u8]) -> &[u8] {
    while let Some(length) = tag_length(bytes) {
        let rest = bytes.get(length..).unwrap_or_default();
        bytes = &rest[rest.iter().take_while(|octet| **octet == 0).count()..];
    }
    bytes
}

/// Removes an ID3v1 tag from the end of a file.
pub(super) fn without_id3v1(bytes: &[u8]) -> &[u8] {
    let (audio, tag) = bytes.split_at(bytes.len().saturating_sub(ID3V1_BYTES));
    if tag.starts_with(b"TAG") { audio } else { bytes }
}

/// Returns true if unrecognised bytes at the end of a file are too few to be lost audio.
pub(super) fn is_short_trailer(bytes: &[u8]) -> bool {
    bytes.len() <= TRAILER_BYTES_MAX
}

pub(super) fn is_zero_padding(bytes: &[u8]) -> bool {
    bytes.iter().all(|octet| *octet == 0)
}

/// Returns the length of the tag at the start of `bytes`, if there is one.
pub(super) fn tag_length(bytes: &[u8]) -> Option<usize> {
    match bytes {
        [b'I', b'D', b'3', 2..=4, _, flags, a, b, c, d, ..] => {
            let body = [a, b, c, d]
                .into_iter()
                .fold(0, |length, octet| length << 7 | usize::from(octet & 0x7F));
            let has_footer = flags & 0x10 != 0;
            Some(body + if has_footer { 20 } else { 10 })
        }
        [b'T', b'A', b'G', ..] if bytes.len() >= ID3V1_BYTES => Some(ID3V1_BYTES),
        _ if bytes.starts_with(b"APETAGEX") => {
            let body = u32::from_le_bytes(*bytes.get(12..)?.first_chunk()?);
            Some(APE_HEADER_BYTES.saturating_add(body as usize))
        }
        _ if bytes.starts_with(b"LYRICSBEGIN") => {
            let is_end = |end: &[u8]| end == b"LYRICS200" || end == b"LYRICSEND";
            Some(bytes.windows(9).position(is_end)? + 9)
        }
        _ => None,
    }
}
