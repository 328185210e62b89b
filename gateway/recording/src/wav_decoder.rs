//! Decodes a recording's Ogg Opus file to a WAV file, as a stream.

use opus_rs::multistream::{ChannelMappingTable, MultistreamDecoder};

use crate::frame::{FRAME_SAMPLES, SAMPLE_RATE_HZ, SAMPLES_PER_MS};
use crate::ogg::Page;
use crate::opus_file::{CHANNEL_MAPPING, PRE_SKIP_SAMPLES, identification_header};

const CHANNELS: u16 = 2;
/// The size of one sample of both channels.
pub(crate) const BLOCK_BYTES: u16 = 2 * CHANNELS;
/// The audio that is decoded and dropped before a later start, so that the decoder has converged.
/// RFC 7845, section 4.6, asks for at least 80 ms.
const PRE_ROLL_SAMPLES: usize = 3 * FRAME_SAMPLES;

/// Converts an Ogg file that [`crate::Assembler`] wrote to 16-bit stereo PCM at [`SAMPLE_RATE_HZ`]. The
/// output is about 15 times as large as the input, and up to 200 times for silence.
pub struct WavDecoder {
    /// The bytes that do not make a complete page yet.
    input: Vec<u8>,
    next_page: u32,
    has_ended: bool,
    decoder: Option<Box<MultistreamDecoder>>,
    samples_to_skip: usize,
    remaining_samples: u64,
}

/// Why a file cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The file has a different format.
    #[error(
        "the audio is not in a recording format that this version knows; upgrade cordctl, or save \
         the recording as an .ogg file"
    )]
    UnknownFormat,
    /// A page is damaged or out of order.
    #[error("the recording's audio is damaged; download it again")]
    Damaged,
    /// The file is shorter than the recording.
    #[error("the recording's audio ends too early; download it again")]
    Truncated,
    /// The Opus encoder refused the decoded audio during a conversion.
    #[error("the Opus encoder failed: {0}; please report this as a bug")]
    Encoder(&'static str),
}

impl std::fmt::Debug for WavDecoder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "WavDecoder(page {})", self.next_page)
    }
}

impl WavDecoder {
    /// Takes the recording's duration, so that the WAV header can be written first.
    pub fn new(duration_ms: u64) -> WavDecoder {
        WavDecoder::starting_at(duration_ms, 0)
    }

    /// Like [`Self::new`], but the output leaves out the audio before `from_ms`.
    pub(crate) fn starting_at(duration_ms: u64, from_ms: u64) -> WavDecoder {
        let samples = |ms: u64| ms.saturating_mul(SAMPLES_PER_MS as u64);
        WavDecoder {
            input: Vec::new(),
            next_page: 0,
            has_ended: false,
            decoder: None,
            samples_to_skip: PRE_SKIP_SAMPLES.saturating_add(samples(from_ms) as usize),
            remaining_samples: samples(duration_ms.saturating_sub(from_ms)),
        }
    }

    /// Takes the next bytes of the Ogg file, and appends the next bytes of the WAV file to `wav`.
    pub fn push(&mut self, ogg: &[u8], wav: &mut Vec<u8>) -> Result<(), DecodeError> {
        let mut input = std::mem::take(&mut self.input);
        input.extend_from_slice(ogg);
        let mut consumed = 0;
        while let Some(page) = Page::parse(&input[consumed..]).map_err(|_| self.invalid_page())? {
            self.decode_page(&page, wav)?;
            consumed += page.size_bytes;
        }
        input.drain(..consumed);
        self.input = input;
        Ok(())
    }

    /// Checks that the file was complete. [`Self::push`] has already appended all of the audio.
    pub fn finish(self, _wav: &mut Vec<u8>) -> Result<(), DecodeError> {
        if !self.has_ended || self.remaining_samples > 0 {
            return Err(DecodeError::Truncated);
        }
        if self.input.is_empty() { Ok(()) } else { Err(DecodeError::Damaged) }
    }

    fn invalid_page(&self) -> DecodeError {
        if self.next_page == 0 { DecodeError::UnknownFormat } else { DecodeError::Damaged }
    }

    fn decode_page(&mut self, page: &Page<'_>, wav: &mut Vec<u8>) -> Result<(), DecodeError> {
        if page.sequence != self.next_page || self.has_ended {
            return Err(DecodeError::Damaged);
        }
        match page.sequence {
            0 if page.packets != [identification_header()] => {
                return Err(DecodeError::UnknownFormat);
            }
            0 => {
                self.decoder = new_opus_decoder();
                write_header(self.remaining_samples, wav);
            }
            // The second page holds only comments.
            1 => {}
            _ => page.packets.iter().try_for_each(|packet| self.decode_packet(packet, wav))?,
        }
        (self.next_page, self.has_ended) = (page.sequence.saturating_add(1), page.is_last);
        Ok(())
    }

    fn decode_packet(&mut self, packet: &[u8], wav: &mut Vec<u8>) -> Result<(), DecodeError> {
        let decoder = self.decoder.as_mut().ok_or(DecodeError::UnknownFormat)?;
        if self.samples_to_skip >= FRAME_SAMPLES + PRE_ROLL_SAMPLES {
            self.samples_to_skip -= FRAME_SAMPLES;
            return Ok(());
        }
        let audio = decode_frame(decoder, packet)?;
        let skipped = self.samples_to_skip.min(FRAME_SAMPLES);
        self.samples_to_skip -= skipped;
        let audio = &audio[skipped..];
        let length = self.remaining_samples.min(audio.len() as u64);
        self.remaining_samples -= length;
        wav.extend_from_slice(audio[..length as usize].as_flattened().as_flattened());
        Ok(())
    }
}

pub(crate) fn new_opus_decoder() -> Option<Box<MultistreamDecoder>> {
    let table = ChannelMappingTable::parse(1, CHANNELS as u8, &CHANNEL_MAPPING)?;
    MultistreamDecoder::new(SAMPLE_RATE_HZ as i32, table).ok().map(Box::new)
}

/// Decodes a packet to the bytes of each channel's samples, in the order of a WAV file.
pub(crate) fn decode_frame(
    decoder: &mut MultistreamDecoder,
    packet: &[u8],
) -> Result<[[[u8; 2]; CHANNELS as usize]; FRAME_SAMPLES], DecodeError> {
    let mut audio = [[0.0_f32; CHANNELS as usize]; FRAME_SAMPLES];
    if decoder.decode(packet, FRAME_SAMPLES, audio.as_flattened_mut()) != Ok(FRAME_SAMPLES) {
        return Err(DecodeError::Damaged);
    }
    // The cast from float to integer saturates.
    Ok(audio.map(|pair| pair.map(|sample| ((sample * 32_768.0) as i16).to_le_bytes())))
}

/// Writes the RIFF header. Beyond 4 GiB, about 18 hours, the sizes have their highest value, which
/// tells players to read to the end of the file.
pub(crate) fn write_header(samples: u64, wav: &mut Vec<u8>) {
    const PCM: u16 = 1;
    let data_bytes = u32::try_from(samples.saturating_mul(BLOCK_BYTES.into())).unwrap_or(u32::MAX);
    wav.extend(b"RIFF");
    wav.extend(data_bytes.saturating_add(36).to_le_bytes());
    wav.extend(b"WAVEfmt ");
    wav.extend(16u32.to_le_bytes());
    wav.extend([PCM, CHANNELS].map(u16::to_le_bytes).as_flattened());
    wav.extend(SAMPLE_RATE_HZ.to_le_bytes());
    wav.extend((SAMPLE_RATE_HZ * u32::from(BLOCK_BYTES)).to_le_bytes());
    wav.extend([BLOCK_BYTES, 16].map(u16::to_le_bytes).as_flattened());
    wav.extend(b"data");
    wav.extend(data_bytes.to_le_bytes());
}
