//! Walks the frame headers of an MP3 file (ISO/IEC 11172-3 and 13818-3) to find its streams.
//!
//! Symphonia's reader silently skips whatever it cannot parse, and applies the first stream's
//! length and sample rate to the whole file. It is therefore given only unbroken runs of frames.

use super::{AudioFileError, tags};

/// The Layer III bit rates in kbit/s for the bit rate indexes 1 to 14.
const MPEG1_KBITS: [usize; 14] = [32, 40, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320];
const MPEG2_KBITS: [usize; 14] = [8, 16, 24, 32, 40, 48, 56, 64, 80, 96, 112, 128, 144, 160];
const MPEG1_RATES_HZ: [usize; 3] = [44_100, 48_000, 32_000];
const HEADER_BYTES: usize = 4;
const VBRI_OFFSET: usize = 36;

#[derive(Clone, Copy)]
struct Frame {
    bytes: usize,
    rate: usize,
    is_mono: bool,
    /// True if the frame holds a Xing, Info or VBRI header, which begins a stream.
    is_stream_header: bool,
}

impl Frame {
    fn parse(bytes: &[u8]) -> Option<Frame> {
        let &[0xFF, second, third, fourth] = bytes.first_chunk::<4>()? else { return None };
        // The second byte holds the rest of the sync word, the MPEG version and the layer.
        let rate_divisor: usize = match second & 0xFE {
            0xFA => 1,
            0xF2 => 2,
            0xE2 => 4,
            _ => return None,
        };
        let is_mono = fourth >> 6 == 3;
        let (kbits, samples, side_info_bytes) = match rate_divisor {
            1 => (&MPEG1_KBITS, 1_152_usize, if is_mono { 17 } else { 32 }),
            _ => (&MPEG2_KBITS, 576, if is_mono { 9 } else { 17 }),
        };
        let kbits = kbits.get(usize::from(third >> 4).checked_sub(1)?)?;
        let rate = MPEG1_RATES_HZ.get(usize::from(third >> 2 & 3))? / rate_divisor;
        let has = |offset: usize, id: &[u8]| bytes.get(offset..offset + 4) == Some(id);
        let xing_offset = HEADER_BYTES + side_info_bytes;
        Some(Frame {
            bytes: samples * kbits * 125 / rate + usize::from(third >> 1 & 1),
            rate,
            is_mono,
            is_stream_header: has(xing_offset, b"Xing")
                || has(xing_offset, b"Info")
                || has(VBRI_OFFSET, b"VBRI"),
        })
    }

    fn continues(self, first: Frame) -> bool {
        !self.is_stream_header && (self.rate, self.is_mono) == (first.rate, first.is_mono)
    }
}

/// Returns true if the bytes start with an MP3 frame header.
pub(super) fn starts_with_frame(bytes: &[u8]) -> bool {
    Frame::parse(bytes).is_some()
}

/// Returns the first stream, and the rest of the file from the start of the next stream.
pub(super) fn split_first(bytes: &[u8]) -> Result<(&[u8], &[u8]), AudioFileError> {
    const CORRUPT: AudioFileError = AudioFileError::Corrupt("MP3");
    let first = Frame::parse(bytes).ok_or(CORRUPT)?;
    let (mut end, mut next) = (0, Some(first));
    while let Some(frame) = next {
        if end + frame.bytes > bytes.len() {
            // A stream header gives the length, which later shows whether audio is missing.
            let is_checked_later = first.is_stream_header && end > 0;
            return is_checked_later
                .then(|| bytes[..end].split_at(end))
                .ok_or(AudioFileError::Truncated);
        }
        end += frame.bytes;
        next = Frame::parse(&bytes[end..]).filter(|frame| frame.continues(first));
    }
    let (stream, rest) = (&bytes[..end], tags::skip_tags(&bytes[end..]));
    if starts_with_frame(rest) {
        return Ok((stream, rest));
    }
    if !first.is_stream_header && rest.len() < HEADER_BYTES && rest.starts_with(&[0xFF]) {
        return Err(AudioFileError::Truncated);
    }
    let is_padding = (first.is_stream_header && tags::is_zero_padding(rest))
        || (tags::is_short_trailer(rest) && !contains_frames(rest));
    if is_padding { Ok((stream, &[])) } else { Err(CORRUPT) }
}

/// Returns true if two consecutive frame headers occur anywhere in `bytes`.
fn contains_frames(bytes: &[u8]) -> bool {
    (0..bytes.len()).any(|offset| {
        Frame::parse(&bytes[offset..])
            .and_then(|frame| bytes.get(offset + frame.bytes..))
            .is_some_and(starts_with_frame)
    })
}
