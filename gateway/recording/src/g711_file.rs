//! Writes and reads recordings that keep the call's own codec: stereo G.711 in a WAV file.
//!
//! Every byte after the header is one sample, so a position in time is a position in the file.

use media::decoding::SampleRate;
use media::{Codec, g711};

use crate::DecodeError;
use crate::frame::{Frame, NARROW_FRAME_SAMPLES, NARROW_RATE_HZ, StereoFrame};
use crate::opus_file::OpusFileWriter;

/// The longest recording that keeps its codec: 2 hours. It bounds the time and the memory that a
/// conversion to Ogg Opus takes.
pub(crate) const G711_DURATION_MS_MAX: u64 = 2 * 3_600_000;

const HEADER_BYTES: usize = 58;
const CHANNELS: u16 = 2;
const BYTES_PER_MS: u64 = CHANNELS as u64 * NARROW_RATE_HZ as u64 / 1_000;
const FRAME_BYTES: usize = CHANNELS as usize * NARROW_FRAME_SAMPLES;

pub(crate) struct G711FileWriter {
    duration_ms: u64,
    /// A-law or mu-law, once the first audio has decided it.
    law: Option<Codec>,
    written_bytes: u64,
}

/// Decodes a file as a stream.
pub(crate) struct G711FileReader {
    duration_ms: u64,
    /// Known once the header has been read.
    law: Option<Codec>,
    /// The bytes that do not make a header or a pair of samples yet.
    input: Vec<u8>,
    remaining_bytes: u64,
}

/// Converts a G.711 file to Ogg Opus as a stream, for clients that expect that format.
pub struct OpusConverter {
    reader: G711FileReader,
    writer: OpusFileWriter,
    /// The samples that do not make a frame yet.
    samples: Vec<[i16; 2]>,
}

impl G711FileWriter {
    pub(crate) fn new(duration_ms: u64) -> G711FileWriter {
        debug_assert!(duration_ms <= G711_DURATION_MS_MAX);
        G711FileWriter { duration_ms, law: None, written_bytes: 0 }
    }

    /// Sets the file's law, unless it has one.
    pub(crate) fn propose_law(&mut self, law: Codec) {
        debug_assert!(law.is_g711());
        self.law.get_or_insert(law);
    }

    pub(crate) fn has_law(&self) -> bool {
        self.law.is_some()
    }

    /// Appends a narrowband frame to `out`. Samples that were decoded from the file's law and not
    /// changed become the same bytes again.
    pub(crate) fn push(&mut self, [left, right]: &StereoFrame, out: &mut Vec<u8>) {
        debug_assert!([left.rate(), right.rate()] == [SampleRate::Narrow; 2]);
        debug_assert!(self.has_law());
        let Some(law) = self.law else { return };
        if self.written_bytes == 0 {
            out.extend(header(law, self.duration_ms));
        }

        let mut octets = [[0; 2]; NARROW_FRAME_SAMPLES];
        for (pair, (left, right)) in
            octets.iter_mut().zip(left.samples().iter().zip(right.samples()))
        {
            *pair = [g711::encode(law, *left), g711::encode(law, *right)];
        }

        let remaining_bytes = self.duration_ms * BYTES_PER_MS - self.written_bytes;
        let length = remaining_bytes.min(FRAME_BYTES as u64);
        out.extend_from_slice(&octets.as_flattened()[..length as usize]);
        self.written_bytes += length;
    }
}

impl G711FileReader {
    pub(crate) fn new(duration_ms: u64) -> G711FileReader {
        // The header of a longer file cannot match, because none is written.
        let duration_ms = duration_ms.min(G711_DURATION_MS_MAX + 1);
        let remaining_bytes = duration_ms * BYTES_PER_MS;
        G711FileReader { duration_ms, law: None, input: Vec::new(), remaining_bytes }
    }

    /// Takes the next bytes of the file, and appends their stereo samples at 8 kHz to `out`.
    pub(crate) fn push(&mut self, file: &[u8], out: &mut Vec<[i16; 2]>) -> Result<(), DecodeError> {
        self.input.extend_from_slice(file);
        if self.law.is_none() && self.input.len() >= HEADER_BYTES {
            let is_law = |law: &Codec| self.input.starts_with(&header(*law, self.duration_ms));
            let law = [Codec::Pcma, Codec::Pcmu].into_iter().find(is_law);
            self.law = Some(law.ok_or(DecodeError::UnknownFormat)?);
            self.input.drain(..HEADER_BYTES);
        }
        let Some(law) = self.law else { return Ok(()) };

        let (pairs, _) = self.input.as_chunks::<2>();
        let length = pairs.as_flattened().len();
        let remaining_bytes = self.remaining_bytes.checked_sub(length as u64);
        self.remaining_bytes = remaining_bytes.ok_or(DecodeError::Damaged)?;
        out.extend(pairs.iter().map(|pair| pair.map(|octet| g711::decode(law, octet))));
        self.input.drain(..length);
        Ok(())
    }
}

impl std::fmt::Debug for OpusConverter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "OpusConverter({} bytes left)", self.reader.remaining_bytes)
    }
}

impl OpusConverter {
    /// Takes the recording's ID and its duration.
    pub fn new(recording: u64, duration_ms: u64) -> Result<OpusConverter, DecodeError> {
        let reader = G711FileReader::new(duration_ms);
        let writer = OpusFileWriter::new(recording as u32, reader.duration_ms);
        let writer = writer.map_err(DecodeError::Encoder)?;
        Ok(OpusConverter { reader, writer, samples: Vec::new() })
    }

    /// Takes the next bytes of the WAV file, and appends the next bytes of the Ogg file to `ogg`.
    pub fn push(&mut self, wav: &[u8], ogg: &mut Vec<u8>) -> Result<(), DecodeError> {
        self.reader.push(wav, &mut self.samples)?;

        let (frames, _) = self.samples.as_chunks::<NARROW_FRAME_SAMPLES>();
        for samples in frames {
            self.writer.push(stereo_frame(samples), ogg).map_err(DecodeError::Encoder)?;
        }
        self.samples.drain(..frames.len() * NARROW_FRAME_SAMPLES);
        Ok(())
    }

    /// Checks that the WAV file was complete, and appends the rest of the Ogg file to `ogg`.
    pub fn finish(mut self, ogg: &mut Vec<u8>) -> Result<(), DecodeError> {
        if self.reader.remaining_bytes > 0 {
            return Err(DecodeError::Truncated);
        }
        if !self.samples.is_empty() {
            self.writer.push(stereo_frame(&self.samples), ogg).map_err(DecodeError::Encoder)?;
        }
        self.writer.finish(ogg).map_err(DecodeError::Encoder)
    }
}

/// Returns a frame that starts with the samples and ends with silence.
fn stereo_frame(samples: &[[i16; 2]]) -> StereoFrame {
    [0, 1].map(|channel| {
        let mut frame = Frame::silent(SampleRate::Narrow);
        for (sample, pair) in frame.samples_mut().iter_mut().zip(samples) {
            *sample = pair[channel];
        }
        frame
    })
}

/// Returns the RIFF header, with the `fact` chunk that formats other than PCM need.
fn header(law: Codec, duration_ms: u64) -> Vec<u8> {
    const A_LAW: u16 = 6;
    const MU_LAW: u16 = 7;
    let format_tag = if law == Codec::Pcma { A_LAW } else { MU_LAW };
    let data_bytes = (duration_ms * BYTES_PER_MS) as u32;
    let (block_bytes, bits_per_sample, extension_bytes) = (CHANNELS, 8, 0);

    let mut header = Vec::with_capacity(HEADER_BYTES);
    header.extend(b"RIFF");
    header.extend((data_bytes + HEADER_BYTES as u32 - 8).to_le_bytes());
    header.extend(b"WAVEfmt ");
    header.extend(18u32.to_le_bytes());
    header.extend([format_tag, CHANNELS].map(u16::to_le_bytes).as_flattened());
    header.extend(NARROW_RATE_HZ.to_le_bytes());
    header.extend((NARROW_RATE_HZ * u32::from(block_bytes)).to_le_bytes());
    header.extend([block_bytes, bits_per_sample, extension_bytes].map(u16::to_le_bytes).concat());
    header.extend(b"fact");
    header.extend([4, data_bytes / u32::from(block_bytes)].map(u32::to_le_bytes).as_flattened());
    header.extend(b"data");
    header.extend(data_bytes.to_le_bytes());

    debug_assert_eq!(header.len(), HEADER_BYTES);
    header
}
