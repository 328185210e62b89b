//! Decodes audio files into an [`AudioClip`] and encodes clips as WAV, without any file I/O.
//!
//! A file is decoded completely or rejected. Decoding has two passes. The first splits the file
//! into streams, because files are often concatenated, and measures them without decoding, so that
//! a file that is too long is rejected quickly. Lengths in headers serve only to notice that audio
//! is missing. The second pass decodes the streams into a `MonoConverter`.

mod compressed_stream;
mod downmix;
mod format_detection;
mod mono_converter;
mod mp3_frames;
mod ogg_pages;
mod sample_encoding;
mod stream_splitting;
mod tags;
mod wav;

pub use audio::{encode_wav, parse_stored_wav};

use crate::AudioClip;
use crate::loudness::{self, SilenceTrimming};
use compressed_stream::CompressedStream;
use format_detection::{AudioFormat, Container};
use mono_converter::MonoConverter;
use sample_encoding::{EncodedSamples, SampleEncoding};
pub use wav::{WavFile, WavFormat};

/// Maximum duration of an audio file in seconds.
pub const SECONDS_MAX: u32 = 600;
/// Maximum number of concatenated streams in one file.
const STREAMS_MAX: usize = 1_000;
/// By how many seconds the first pass may overestimate a duration, because of encoder padding.
const ESTIMATE_TOLERANCE_SECONDS: f64 = 0.1;

/// The reason why an audio file cannot be decoded. The messages omit their subject, as in "is ...,
/// not an audio file", so that the caller can put the file name in front.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AudioFileError {
    /// The file is of a known type that is not audio.
    #[error("is {0}, not an audio file")]
    NotAudio(&'static str),
    /// The file's type is not recognised.
    #[error(
        "is not in a recognised audio format; convert it to WAV or MP3, or if it has no header, \
         give it Asterisk's extension for its format, such as .ulaw, .alaw, .sln16 or .g722"
    )]
    UnknownFormat,
    /// The file is audio in an unsupported format.
    #[error("is {0} file, which is not supported; convert it with `ffmpeg -i FILE out.wav`")]
    UnsupportedFormat(&'static str),
    /// The format is supported, but its encoding is not.
    #[error("has an unsupported encoding inside {0}; convert it with `ffmpeg -i FILE out.wav`")]
    UnsupportedEncoding(&'static str),
    /// The file contains no samples.
    #[error("contains no audio")]
    Empty,
    /// The audio is longer than [`SECONDS_MAX`].
    #[error("is longer than {SECONDS_MAX} s; shorten it")]
    TooLong,
    /// The file consists of too many concatenated streams.
    #[error(
        "consists of more than {STREAMS_MAX} concatenated streams; convert it with \
         `ffmpeg -i FILE out.wav`"
    )]
    TooManyStreams,
    /// The file has alternative audio tracks, and it is not clear which one is wanted.
    #[error("has {0} audio tracks; extract one with `ffmpeg -i FILE -map 0:a:0 out.wav`")]
    SeveralTracks(usize),
    /// The file ends early, or has less audio than its header declares.
    #[error("is truncated, so part of its audio is missing; copy or export it again")]
    Truncated,
    /// Part of the file cannot be decoded.
    #[error("has corrupt {0} data; export it again, or repair it with `ffmpeg -i FILE out.wav`")]
    Corrupt(&'static str),
    /// The audio has only frequencies that a telephone cannot carry.
    #[error("would be silent on a telephone, because it has no audio below 4 kHz")]
    Inaudible,
    /// The sample rate is outside the supported range.
    #[error("has an unsupported sample rate of {0} Hz")]
    UnsupportedRate(u32),
    /// The number of channels is outside the supported range.
    #[error("has an unsupported number of channels ({0})")]
    UnsupportedChannels(usize),
}

/// Decodes an audio file to 8 kHz mono, normalises its loudness and trims long silence at both
/// ends. Ten minutes take seconds of CPU time, so call this on a blocking thread.
///
/// A file without a header, other than GSM, needs [`audio::add_missing_header`] first.
pub fn decode(bytes: &[u8]) -> Result<AudioClip, AudioFileError> {
    Ok(loudness::normalize(decode_samples(bytes)?, SilenceTrimming::Prompt).into())
}

/// Decodes a clip that will be concatenated with others. Unlike [`decode`], it leaves almost no
/// silence at the ends.
pub fn decode_fragment(bytes: &[u8]) -> Result<AudioClip, AudioFileError> {
    Ok(loudness::normalize(decode_samples(bytes)?, SilenceTrimming::Fragment).into())
}

fn decode_samples(bytes: &[u8]) -> Result<Vec<f32>, AudioFileError> {
    if bytes.is_empty() {
        return Err(AudioFileError::Empty);
    }
    let audio = tags::skip_tags(bytes);
    let mut converter = MonoConverter::default();
    match AudioFormat::detect(audio).ok_or_else(|| format_detection::describe_unsupported(bytes))? {
        AudioFormat::Wav => decode_uncompressed(&wav::read(audio)?, &mut converter)?,
        AudioFormat::Gsm => {
            let samples = EncodedSamples::new(SampleEncoding::Gsm, 8_000, 1, audio)?;
            decode_uncompressed(&[samples], &mut converter)?;
        }
        AudioFormat::Compressed(container) => decode_compressed(container, audio, &mut converter)?,
    }
    converter.finish()
}

fn decode_uncompressed(
    streams: &[EncodedSamples<'_>],
    converter: &mut MonoConverter,
) -> Result<(), AudioFileError> {
    check_estimate(streams.iter().map(EncodedSamples::seconds).sum())?;
    streams.iter().try_for_each(|stream| stream.decode(converter))
}

fn decode_compressed(
    container: Container,
    bytes: &[u8],
    converter: &mut MonoConverter,
) -> Result<(), AudioFileError> {
    let (mut streams, mut seconds, mut rest) = (Vec::new(), 0.0, bytes);
    while !rest.is_empty() {
        if streams.len() == STREAMS_MAX {
            return Err(AudioFileError::TooManyStreams);
        }
        let first;
        (first, rest) = stream_splitting::split_first(container, rest)?;
        let stream = CompressedStream::demux(container, first, seconds)?;
        seconds += stream.seconds();
        streams.push((first, stream));
    }
    for (bytes, stream) in streams {
        // Checksums are slow, so they are verified only once the duration is known to be allowed.
        if container == Container::Ogg {
            ogg_pages::verify(bytes)?;
        }
        stream.decode(converter)?;
    }
    Ok(())
}

/// Rejects a file whose duration, as measured without decoding, is clearly too long.
fn check_estimate(seconds: f64) -> Result<(), AudioFileError> {
    let is_too_long = seconds > f64::from(SECONDS_MAX) + ESTIMATE_TOLERANCE_SECONDS;
    if is_too_long { Err(AudioFileError::TooLong) } else { Ok(()) }
}
