//! Writes a recording's audio as Ogg Opus (RFC 7845).
//!
//! Opus's joint stereo codes the sum and the difference of the channels, which lets one party bleed
//! into the other's channel. Each channel is therefore its own mono stream (mapping family 1).
//!
//! Released versions of `cordctl` decode only this header and packets of 60 ms. Within those limits,
//! a stream may use any mode of Opus.

mod channel_encoder;
mod noise_gate;

use media::decoding::SampleRate;

use self::channel_encoder::ChannelEncoder;
use self::noise_gate::NoiseGate;
use crate::frame::{FRAME_SAMPLES, Frame, SAMPLE_RATE_HZ, SAMPLES_PER_MS, StereoFrame};
use crate::ogg::PageWriter;

/// The delay of the encoder and the decoder together, which players skip: 6.5 ms.
pub(crate) const PRE_SKIP_SAMPLES: usize = 104;
/// The number of streams, the number of stereo streams, and the stream of each channel.
pub(crate) const CHANNEL_MAPPING: [u8; 4] = [2, 0, 0, 1];
/// Ogg Opus counts samples at 48 kHz.
const GRANULES_PER_SAMPLE: u64 = 48_000 / SAMPLE_RATE_HZ as u64;

/// A page holds about two seconds, which is the granularity of seeking.
const FRAMES_PER_PAGE: u64 = 32;

pub(crate) struct OpusFileWriter {
    pages: PageWriter,
    gates: [NoiseGate; 2],
    channels: [ChannelEncoder; 2],
    frames: u64,
    /// The length of the audio with the pre-skip.
    total_samples: u64,
}

/// Returns the identification header (RFC 7845 5.1), which is the same for all recordings.
pub(crate) fn identification_header() -> Vec<u8> {
    let (version, channels, output_gain, mapping_family) = (1, 2, [0, 0], 1);
    let pre_skip = (PRE_SKIP_SAMPLES as u16 * GRANULES_PER_SAMPLE as u16).to_le_bytes();
    let fields: [&[u8]; 7] = [
        b"OpusHead",
        &[version, channels],
        &pre_skip,
        &SAMPLE_RATE_HZ.to_le_bytes(),
        &output_gain,
        &[mapping_family],
        &CHANNEL_MAPPING,
    ];
    fields.concat()
}

impl OpusFileWriter {
    pub(crate) fn new(serial: u32, duration_ms: u64) -> Result<OpusFileWriter, &'static str> {
        Ok(OpusFileWriter {
            pages: PageWriter::new(serial),
            gates: Default::default(),
            channels: [
                ChannelEncoder::new(SampleRate::Narrow)?,
                ChannelEncoder::new(SampleRate::Narrow)?,
            ],
            frames: 0,
            total_samples: duration_ms * SAMPLES_PER_MS as u64 + PRE_SKIP_SAMPLES as u64,
        })
    }

    /// Takes the next frame, and appends the completed pages to `out`.
    pub(crate) fn push(
        &mut self,
        [left, right]: StereoFrame,
        out: &mut Vec<u8>,
    ) -> Result<(), &'static str> {
        let gated = (self.gates[0].push(left), self.gates[1].push(right));
        let (Some(left), Some(right)) = gated else { return Ok(()) };

        if self.frames == 0 {
            self.write_headers(out);
        } else if self.frames.is_multiple_of(FRAMES_PER_PAGE) {
            self.pages.flush(self.encoded_samples() * GRANULES_PER_SAMPLE, false, out);
        }

        let mut packet = self_delimited(self.channels[0].encode(&left)?)?;
        packet.extend_from_slice(self.channels[1].encode(&right)?);
        self.pages.push(&packet);
        self.frames += 1;
        Ok(())
    }

    /// Appends the last page, whose granule position trims the audio to its exact length.
    pub(crate) fn finish(mut self, out: &mut Vec<u8>) -> Result<(), &'static str> {
        while self.encoded_samples() < self.total_samples {
            let silence = self.channels.each_ref().map(|channel| Frame::silent(channel.rate()));
            self.push(silence, out)?;
        }
        self.pages.flush(self.total_samples * GRANULES_PER_SAMPLE, true, out);
        Ok(())
    }

    fn encoded_samples(&self) -> u64 {
        self.frames * FRAME_SAMPLES as u64
    }

    fn write_headers(&mut self, out: &mut Vec<u8>) {
        let (vendor, comment_count) = (b"Cordboard", [0; 4]);
        let vendor_length = (vendor.len() as u32).to_le_bytes();
        let comment_header = [&b"OpusTags"[..], &vendor_length, vendor, &comment_count].concat();
        for header in [identification_header(), comment_header] {
            self.pages.push(&header);
            self.pages.flush(0, false, out);
        }
    }
}

/// Adds the length of the last frame, which every stream's packet except the last needs (RFC 6716
/// appendix B).
fn self_delimited(packet: &[u8]) -> Result<Vec<u8>, &'static str> {
    const THREE_FRAMES_OF_ANY_SIZE: u8 = 0x80 | 3;
    const UNEXPECTED: &str = "a packet has neither one frame nor three";
    let (mut header_bytes, known_lengths) = match packet {
        [toc, ..] if toc & 3 == 0 => (1, 0),
        [toc, THREE_FRAMES_OF_ANY_SIZE, ..] if toc & 3 == 3 => (2, 2),
        _ => return Err(UNEXPECTED),
    };

    let mut known_bytes = 0;
    for _ in 0..known_lengths {
        let (length, length_bytes) = match packet[header_bytes..] {
            [first @ ..252, ..] => (usize::from(first), 1),
            [first, second, ..] => (usize::from(first) + 4 * usize::from(second), 2),
            _ => return Err(UNEXPECTED),
        };
        known_bytes += length;
        header_bytes += length_bytes;
    }

    let (header, frames) = packet.split_at(header_bytes);
    let mut delimited = Vec::with_capacity(2 * packet.len());
    delimited.extend_from_slice(header);
    match frames.len().checked_sub(known_bytes).ok_or(UNEXPECTED)? {
        length @ ..252 => delimited.push(length as u8),
        length => delimited.extend([252 + (length % 4) as u8, ((length - 252) / 4) as u8]),
    }
    delimited.extend_from_slice(frames);
    Ok(delimited)
}
