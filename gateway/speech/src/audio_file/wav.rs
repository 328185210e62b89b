//! Finds the format and the samples in WAV files. Declared lengths are checked against the file's
//! contents, because recorders that crash or write to a pipe leave them wrong.

use super::sample_encoding::{EncodedSamples, SampleEncoding};
use super::{AudioFileError, STREAMS_MAX, tags};

/// A declared WAV data length of this many bytes or more is treated as unknown. Programs that write
/// WAV to a pipe cannot know the length in advance and declare a huge value instead.
const LENGTH_KNOWN_MAX: usize = 0x7FFF_0000;
const RIFF_HEADER_BYTES: usize = 12;
const CHUNK_HEADER_BYTES: usize = 8;
/// The common metadata chunks, which are recognised even if their length is wrong.
const METADATA_CHUNKS: [&[u8]; 7] = [b"LIST", b"id3 ", b"ID3 ", b"cue ", b"smpl", b"bext", b"JUNK"];

const PCM: u16 = 1;
const MICROSOFT_ADPCM: u16 = 2;
const FLOAT: u16 = 3;
const A_LAW: u16 = 6;
const MU_LAW: u16 = 7;
const IMA_ADPCM: u16 = 0x11;
const GSM: u16 = 0x31;
const G722: u16 = 0x28F;
/// The WAV format tag `WAVE_FORMAT_EXTENSIBLE`, which means that the actual format tag comes later
/// in the `fmt ` chunk.
const EXTENSIBLE: u16 = 0xFFFE;

/// The contents of a WAV `fmt ` chunk.
#[derive(Clone, Copy, Debug)]
pub struct WavFormat {
    format_tag: u16,
    block_bytes: u16,
    /// The number of channels.
    pub channels: u16,
    /// The sample rate in Hz.
    pub rate: u32,
    /// The number of bits per sample.
    pub bits: u16,
}

/// A WAV file whose samples have not been decoded yet.
#[derive(Debug)]
pub struct WavFile<'a> {
    /// The format of the samples.
    pub format: WavFormat,
    /// The encoded samples, or `None` if the file is shorter than its header declares.
    pub data: Option<&'a [u8]>,
    /// Another audio file or `data` chunk that follows the samples. It is usually empty.
    pub appended: &'a [u8],
}

impl<'a> WavFile<'a> {
    /// Finds the format and the samples. Returns `None` if the bytes do not start with a complete
    /// WAV header.
    pub fn parse(bytes: &'a [u8]) -> Option<Self> {
        let mut format = None;
        let mut rest = bytes.get(RIFF_HEADER_BYTES..).filter(|_| is_wav(bytes))?;
        loop {
            let (header, body) = rest.split_at_checked(CHUNK_HEADER_BYTES)?;
            let length = read_u32(header, 4) as usize;
            match &header[..4] {
                b"fmt " => format = WavFormat::parse(body),
                b"data" => {
                    let (data, appended) = split_data(body, length);
                    return Some(Self { format: format?, data, appended });
                }
                _ => {}
            }
            // Chunks start at even offsets.
            rest = body.get(length.saturating_add(length % 2)..)?;
        }
    }
}

pub(super) fn is_wav(bytes: &[u8]) -> bool {
    bytes.starts_with(b"RIFF") && bytes.get(8..12) == Some(b"WAVE")
}

/// Returns the samples of a WAV file, and of any WAV files that are appended to it.
pub(super) fn read(mut bytes: &[u8]) -> Result<Vec<EncodedSamples<'_>>, AudioFileError> {
    let mut streams = Vec::new();
    while !bytes.is_empty() {
        if streams.len() == STREAMS_MAX {
            return Err(AudioFileError::TooManyStreams);
        }
        if !is_wav(bytes) {
            return Err(AudioFileError::Corrupt("WAV"));
        }
        let Some(WavFile { format, data: Some(data), appended }) = WavFile::parse(bytes) else {
            return Err(AudioFileError::Truncated);
        };
        let encoding = format.encoding().ok_or(AudioFileError::UnsupportedEncoding("WAV"))?;
        streams.push(EncodedSamples::new(encoding, format.rate, format.channels.into(), data)?);
        bytes = appended;
    }
    Ok(streams)
}

/// Splits everything after the header of the `data` chunk into the samples and any appended audio.
fn split_data(body: &[u8], length: usize) -> (Option<&[u8]>, &[u8]) {
    let Some((data, rest)) = body.split_at_checked(length) else {
        return ((length >= LENGTH_KNOWN_MAX).then_some(body), &[]);
    };
    // Not every program writes the padding byte after a chunk of odd length.
    let appended = skip_metadata(rest).or_else(|| skip_metadata(rest.get(length % 2..)?));
    match appended {
        Some(appended) if length > 0 || !tags::is_zero_padding(rest) => (Some(data), appended),
        // The declared length is too small, and the rest of the file is audio too.
        _ => (Some(body), &[]),
    }
}

/// Skips the metadata after the samples, and returns any appended audio. Returns `None` if `rest`
/// is neither, which means that the samples continue.
fn skip_metadata(mut rest: &[u8]) -> Option<&[u8]> {
    let mut has_metadata = false;
    loop {
        let after_tags = tags::skip_tags(rest);
        has_metadata |= after_tags.len() < rest.len();
        rest = after_tags;
        if rest.len() < CHUNK_HEADER_BYTES || tags::is_zero_padding(rest) {
            return Some(&[]);
        }
        let (id, length) = (&rest[..4], read_u32(rest, 4) as usize);
        if audio::has_file_signature(rest) || id == b"data" {
            return Some(rest);
        }
        let is_id = id.iter().all(|letter| letter.is_ascii_graphic() || *letter == b' ');
        rest = match rest[CHUNK_HEADER_BYTES..].get(length..) {
            Some([0, after @ ..]) if is_id && length % 2 == 1 => after,
            Some(after) if is_id => after,
            _ if METADATA_CHUNKS.contains(&id) => &[],
            _ => return (has_metadata && tags::is_short_trailer(rest)).then_some(&rest[..0]),
        };
        has_metadata = true;
    }
}

impl WavFormat {
    /// Returns true if the samples are linear integers.
    pub fn is_integer_pcm(&self) -> bool {
        self.format_tag == PCM
    }

    fn parse(body: &[u8]) -> Option<WavFormat> {
        let fields = body.get(..16)?;
        let kind = read_u32(fields, 0) as u16;
        let format_tag =
            if kind == EXTENSIBLE { read_u32(body.get(..28)?, 24) as u16 } else { kind };
        let [channels, block_bytes, bits] =
            [2, 12, 14].map(|offset| read_u32(fields, offset) as u16);
        Some(WavFormat { format_tag, block_bytes, channels, rate: read_u32(fields, 4), bits })
    }

    fn encoding(&self) -> Option<SampleEncoding> {
        let block_bytes = usize::from(self.block_bytes);
        let decode: fn(&[u8]) -> f32 = match (self.format_tag, self.bits) {
            // The header does not say which three of the four bytes hold a sample.
            (PCM, 24) if block_bytes == 4 * usize::from(self.channels) => return None,
            (PCM, 8) => |octet| (f32::from(octet[0]) - 128.0) / 128.0,
            (PCM, 16 | 24 | 32) => |octets| read_signed(octets) as f32 / 2_147_483_648.0,
            (FLOAT, 32) => |octets| f32::from_bits(read_u32(octets, 0)),
            (FLOAT, 64) => |octets| octets.try_into().map_or(0.0, f64::from_le_bytes) as f32,
            (A_LAW, 8) => |octet| a_law(octet[0]) as f32 / 32_768.0,
            (MU_LAW, 8) => |octet| mu_law(octet[0]) as f32 / 32_768.0,
            (IMA_ADPCM | MICROSOFT_ADPCM, 4) => {
                let is_ima = self.format_tag == IMA_ADPCM;
                return Some(SampleEncoding::Adpcm { is_ima, block_bytes });
            }
            (GSM, _) if block_bytes == oxideav_gsm::MSGSM_BLOCK_LEN => {
                return Some(SampleEncoding::MicrosoftGsm);
            }
            (G722, _) if self.rate == 16_000 => return Some(SampleEncoding::G722),
            _ => return None,
        };
        Some(SampleEncoding::Plain { bytes: usize::from(self.bits / 8), decode })
    }
}

/// Reads up to four little-endian bytes at `offset`. Bytes beyond the end count as 0.
fn read_u32(octets: &[u8], offset: usize) -> u32 {
    octets
        .iter()
        .skip(offset)
        .take(4)
        .rev()
        .fold(0, |number, octet| number << 8 | u32::from(*octet))
}

/// Reads a signed sample of one to four bytes and scales it to 32 bits.
fn read_signed(octets: &[u8]) -> i32 {
    (read_u32(octets, 0) << (32 - 8 * octets.len().clamp(1, 4))) as i32
}

/// Decodes an A-law sample (ITU-T G.711).
fn a_law(octet: u8) -> i32 {
    let code = octet ^ 0x55;
    let (exponent, mantissa) = (i32::from(code >> 4 & 7), i32::from(code & 15));
    let magnitude = if exponent == 0 {
        (mantissa << 4) + 8
    } else {
        ((mantissa << 4) + 0x108) << (exponent - 1)
    };
    if code & 0x80 != 0 { magnitude } else { -magnitude }
}

fn mu_law(octet: u8) -> i32 {
    let code = !octet;
    let (exponent, mantissa) = (i32::from(code >> 4 & 7), i32::from(code & 15));
    let magnitude = (((mantissa << 3) + 0x84) << exponent) - 0x84;
    if code & 0x80 != 0 { -magnitude } else { magnitude }
}
