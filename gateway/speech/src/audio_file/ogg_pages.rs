//! Walks the pages of an Ogg file (RFC 3533) to find chained streams, and to find the damaged or
//! missing pages that Symphonia's reader silently skips.

use std::collections::HashMap;

use symphonia::core::checksum::Crc32;
use symphonia::core::io::Monitor as _;

use super::{AudioFileError, tags};

const CORRUPT: AudioFileError = AudioFileError::Corrupt("Ogg");
const SIGNATURE: &[u8] = b"OggS";
const HEADER_BYTES: usize = 27;
const FLAGS_OFFSET: usize = 5;
const SERIAL_OFFSET: usize = 14;
const SEQUENCE_OFFSET: usize = 18;
const CHECKSUM_OFFSET: usize = 22;
const BEGINNING_OF_STREAM: u8 = 2;

/// Returns the first link of a chain of streams, and the rest of the file from the next link.
pub(super) fn split_first(bytes: &[u8]) -> Result<(&[u8], &[u8]), AudioFileError> {
    let (mut end, mut has_data) = (0, false);
    while bytes[end..].starts_with(SIGNATURE) {
        let page = first_page(&bytes[end..]).ok_or(AudioFileError::Truncated)?;
        let begins_stream = page[FLAGS_OFFSET] & BEGINNING_OF_STREAM != 0;
        if begins_stream && has_data {
            break;
        }
        has_data |= !begins_stream;
        end += page.len();
    }
    let (stream, rest) = (&bytes[..end], tags::skip_tags(&bytes[end..]));
    if rest.starts_with(SIGNATURE) {
        Ok((stream, rest))
    } else if tags::is_short_trailer(rest) || tags::is_zero_padding(rest) {
        Ok((stream, &[]))
    } else {
        Err(CORRUPT)
    }
}

/// Checks the checksums and sequence numbers of the pages in a stream from [`split_first`].
pub(super) fn verify(mut stream: &[u8]) -> Result<(), AudioFileError> {
    let mut last_sequences = HashMap::new();
    while let Some(page) = first_page(stream) {
        let field =
            |offset: usize| u32::from_le_bytes(std::array::from_fn(|index| page[offset + index]));
        let mut checksum = Crc32::new(0);
        for part in [&page[..CHECKSUM_OFFSET], &[0; 4], &page[CHECKSUM_OFFSET + 4..]] {
            checksum.process_buf_bytes(part);
        }
        let sequence = field(SEQUENCE_OFFSET);
        let previous = last_sequences.insert(field(SERIAL_OFFSET), sequence);
        if checksum.crc() != field(CHECKSUM_OFFSET)
            || previous.is_some_and(|previous| previous.wrapping_add(1) != sequence)
        {
            return Err(CORRUPT);
        }
        stream = &stream[page.len()..];
    }
    Ok(())
}

/// Returns the page at the start of `bytes`, or `None` if it is incomplete.
fn first_page(bytes: &[u8]) -> Option<&[u8]> {
    let segments = usize::from(*bytes.get(HEADER_BYTES - 1)?);
    let lengths = bytes.get(HEADER_BYTES..HEADER_BYTES + segments)?;
    let body: usize = lengths.iter().map(|length| usize::from(*length)).sum();
    bytes.get(..HEADER_BYTES + segments + body)
}
