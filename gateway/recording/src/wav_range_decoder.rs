//! Decodes a recording's Ogg Opus file to any range of bytes of a WAV file, as a stream.
//!
//! An Opus decoder's output depends on everything that it has decoded before, but the ranges of one
//! file must fit together. Each segment of about 15 seconds therefore gets a new decoder, which
//! first converges on the packets before it. Segments before the range are not decoded at all.

use std::{collections::VecDeque, ops::Range};

use opus_rs::multistream::MultistreamDecoder;

use crate::frame::{FRAME_SAMPLES, SAMPLES_PER_MS};
use crate::ogg::Page;
use crate::opus_file::{PRE_SKIP_SAMPLES, identification_header};
use crate::wav_decoder::{BLOCK_BYTES, DecodeError, decode_frame, new_opus_decoder, write_header};

const HEADER_BYTES: u64 = 44;
const PACKET_BYTES: u64 = FRAME_SAMPLES as u64 * BLOCK_BYTES as u64;
/// The decoded audio that precedes the first sample of the WAV file.
const PRE_SKIP_BYTES: u64 = PRE_SKIP_SAMPLES as u64 * BLOCK_BYTES as u64;
const SEGMENT_PACKETS: u64 = 256;
/// The packets on which a new decoder converges: about a second.
const PRE_ROLL_PACKETS: usize = 16;

/// Produces a range of the 16-bit stereo WAV file of a recording. A byte has the same value in
/// every range that contains it.
pub struct WavRangeDecoder {
    /// The part of the WAV header that is in the range and has not been written yet.
    header: Vec<u8>,
    /// The bytes that remain to be written, counted from the start of the decoded audio.
    remaining: Range<u64>,
    /// The bytes that do not make a complete page yet.
    input: Vec<u8>,
    next_page: u32,
    next_packet: u64,
    recent_packets: VecDeque<Vec<u8>>,
    /// Unset in the segments before the range.
    decoder: Option<Box<MultistreamDecoder>>,
}

impl std::fmt::Debug for WavRangeDecoder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "WavRangeDecoder(page {})", self.next_page)
    }
}

impl WavRangeDecoder {
    /// Returns the size of the whole WAV file of a recording.
    pub const fn file_bytes(duration_ms: u64) -> u64 {
        samples(duration_ms).saturating_mul(BLOCK_BYTES as u64).saturating_add(HEADER_BYTES)
    }

    /// Takes the recording's duration, and a range within [`Self::file_bytes`].
    pub fn new(duration_ms: u64, range: Range<u64>) -> WavRangeDecoder {
        let mut header = Vec::new();
        write_header(samples(duration_ms), &mut header);
        header.truncate(range.end.min(HEADER_BYTES) as usize);
        header.drain(..range.start.min(header.len() as u64) as usize);

        let decoded = |at: u64| at.saturating_sub(HEADER_BYTES).saturating_add(PRE_SKIP_BYTES);
        WavRangeDecoder {
            header,
            remaining: decoded(range.start)..decoded(range.end),
            input: Vec::new(),
            next_page: 0,
            next_packet: 0,
            recent_packets: VecDeque::new(),
            decoder: None,
        }
    }

    /// Returns whether the whole range has been written.
    pub fn is_done(&self) -> bool {
        self.header.is_empty() && self.remaining.is_empty()
    }

    /// Takes the next bytes of the Ogg file, from its start, and appends the next bytes of the range
    /// to `wav`. Silence expands to 200 times its size.
    pub fn push(&mut self, ogg: &[u8], wav: &mut Vec<u8>) -> Result<(), DecodeError> {
        wav.append(&mut self.header);

        let mut input = std::mem::take(&mut self.input);
        input.extend_from_slice(ogg);
        let mut consumed = 0;
        while let Some(page) = Page::parse(&input[consumed..]).map_err(|_| DecodeError::Damaged)? {
            match page.sequence {
                sequence if sequence != self.next_page => return Err(DecodeError::Damaged),
                0 if page.packets != [identification_header()] => {
                    return Err(DecodeError::UnknownFormat);
                }
                // The first two pages hold the headers.
                0 | 1 => {}
                _ => page.packets.iter().try_for_each(|packet| self.push_packet(packet, wav))?,
            }
            self.next_page = self.next_page.saturating_add(1);
            consumed += page.size_bytes;
        }
        input.drain(..consumed);
        self.input = input;
        Ok(())
    }

    fn push_packet(&mut self, packet: &[u8], wav: &mut Vec<u8>) -> Result<(), DecodeError> {
        if self.remaining.is_empty() {
            return Ok(());
        }
        let start = self.next_packet * PACKET_BYTES;
        let starts_segment = self.next_packet.is_multiple_of(SEGMENT_PACKETS);
        if starts_segment && self.remaining.start < start + SEGMENT_PACKETS * PACKET_BYTES {
            let mut decoder = new_opus_decoder().ok_or(DecodeError::UnknownFormat)?;
            for earlier in &self.recent_packets {
                decode_frame(&mut decoder, earlier)?;
            }
            self.decoder = Some(decoder);
        }

        if let Some(decoder) = &mut self.decoder {
            let audio = decode_frame(decoder, packet)?;
            let offset = |at: u64| at.saturating_sub(start).min(PACKET_BYTES) as usize;
            let wanted = offset(self.remaining.start)..offset(self.remaining.end);
            self.remaining.start += wanted.len() as u64;
            wav.extend_from_slice(&audio.as_flattened().as_flattened()[wanted]);
        }

        if self.recent_packets.len() == PRE_ROLL_PACKETS {
            self.recent_packets.pop_front();
        }
        self.recent_packets.push_back(packet.to_vec());
        self.next_packet += 1;
        Ok(())
    }
}

const fn samples(duration_ms: u64) -> u64 {
    duration_ms.saturating_mul(SAMPLES_PER_MS as u64)
}

#[cfg(test)]
mod tests {
    use media::decoding::SampleRate;

    use super::*;
    use crate::{WavDecoder, frame::Frame, opus_file::OpusFileWriter};

    /// A little more than two segments.
    const DURATION_MS: u64 = 32_010;

    /// Returns a file with a swelling tone on each channel.
    fn ogg_file() -> Vec<u8> {
        let mut writer = OpusFileWriter::new(1, DURATION_MS).expect("the encoder starts");
        let mut ogg = Vec::new();
        for index in 0..DURATION_MS as usize / 60 {
            let stereo = [0.3_f64, 0.5].map(|step| {
                let mut frame = Frame::silent(SampleRate::Narrow);
                let first = index * frame.samples().len();
                for (at, sample) in frame.samples_mut().iter_mut().enumerate() {
                    let time = (first + at) as f64;
                    let level = 6_000.0 + 4_000.0 * (time / 700.0).sin();
                    *sample = (level * (time * step).sin()) as i16;
                }
                frame
            });
            writer.push(stereo, &mut ogg).expect("the frame is encoded");
        }
        writer.finish(&mut ogg).expect("the file is finished");
        ogg
    }

    fn decode(ogg: &[u8], range: Range<u64>) -> Vec<u8> {
        let (mut decoder, mut wav) = (WavRangeDecoder::new(DURATION_MS, range), Vec::new());
        for piece in ogg.chunks(999) {
            decoder.push(piece, &mut wav).expect("the file is valid");
        }
        assert!(decoder.is_done());
        wav
    }

    #[test]
    fn ranges_fit_together_and_sound_like_a_continuous_decoding() {
        let (ogg, size) = (ogg_file(), WavRangeDecoder::file_bytes(DURATION_MS));
        let whole = decode(&ogg, 0..size);
        assert_eq!(whole.len() as u64, size);

        let boundary = SEGMENT_PACKETS * PACKET_BYTES + HEADER_BYTES - PRE_SKIP_BYTES;
        let edges = [0..1, 3..44, 43..47, boundary - 1..boundary + 1, boundary..boundary + 9];
        for range in edges.into_iter().chain([1_200_001..1_300_002, size - 1..size]) {
            let expected = &whole[range.start as usize..range.end as usize];
            assert!(decode(&ogg, range.clone()) == expected, "{range:?}");
        }

        let mut continuous = Vec::new();
        WavDecoder::new(DURATION_MS).push(&ogg, &mut continuous).expect("the file is valid");
        assert_eq!(continuous.len(), whole.len());
        let pairs = whole.as_chunks::<2>().0.iter().zip(continuous.as_chunks::<2>().0);
        let errors = pairs.map(|(a, b)| i16::from_le_bytes(*a).abs_diff(i16::from_le_bytes(*b)));
        let worst = errors.max().unwrap_or_default();
        assert!(worst < 100, "a sample differs by {worst}, which could be heard as a click");
    }
}
