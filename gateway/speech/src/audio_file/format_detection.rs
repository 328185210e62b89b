//! Detects a file's type from its first bytes.

use audio::{NON_AUDIO_SIGNATURES, UNSUPPORTED_SIGNATURES};
use oxideav_gsm::{GSM_BYTE_FRAME_LEN, GSM_BYTE_FRAME_MAGIC};

use super::{AudioFileError, mp3_frames, wav};

/// The start of a WebM or Matroska file.
pub(super) const EBML_SIGNATURE: &[u8] = b"\x1A\x45\xDF\xA3";
/// How many frames must start with GSM's four-bit signature for a file to count as GSM.
const GSM_FRAMES_CHECKED: usize = 4;

/// A supported audio file format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AudioFormat {
    Wav,
    /// GSM 06.10 frames without a header.
    Gsm,
    Compressed(Container),
}

/// A file format that divides compressed audio into packets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Container {
    Mp3,
    Flac,
    Ogg,
    /// MP4, including M4A.
    Mp4,
    /// WebM or Matroska.
    WebM,
}

impl Container {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Container::Mp3 => "MP3",
            Container::Flac => "FLAC",
            Container::Ogg => "Ogg",
            Container::Mp4 => "MP4",
            Container::WebM => "WebM",
        }
    }
}

impl AudioFormat {
    /// Detects the format of a file whose tags have been skipped.
    pub(super) fn detect(bytes: &[u8]) -> Option<AudioFormat> {
        let container = match bytes {
            _ if wav::is_wav(bytes) => return Some(AudioFormat::Wav),
            [b'f', b'L', b'a', b'C', ..] => Container::Flac,
            [b'O', b'g', b'g', b'S', ..] => Container::Ogg,
            [_, _, _, _, b'f', b't', b'y', b'p', ..] => Container::Mp4,
            _ if bytes.starts_with(EBML_SIGNATURE) => Container::WebM,
            _ if mp3_frames::starts_with_frame(bytes) => Container::Mp3,
            _ => return is_gsm(bytes).then_some(AudioFormat::Gsm),
        };
        Some(AudioFormat::Compressed(container))
    }
}

/// Returns true if the first frames start with GSM's signature. So does quiet A-law audio, in which
/// far more of the other bytes do too.
fn is_gsm(bytes: &[u8]) -> bool {
    let has_signature = |octet: &u8| octet >> 4 == GSM_BYTE_FRAME_MAGIC;
    bytes.get(..GSM_FRAMES_CHECKED * GSM_BYTE_FRAME_LEN).is_some_and(|start| {
        start.iter().step_by(GSM_BYTE_FRAME_LEN).all(has_signature)
            && start.iter().filter(|octet| has_signature(octet)).count() < start.len() / 3
    })
}

fn match_signature(table: &[(&[u8], &'static str)], bytes: &[u8]) -> Option<&'static str> {
    table.iter().find(|(start, _)| bytes.starts_with(start)).map(|(_, name)| *name)
}

/// Returns the error that best describes a file in no supported format.
pub(super) fn describe_unsupported(bytes: &[u8]) -> AudioFileError {
    if let Some(name) = match_signature(&UNSUPPORTED_SIGNATURES, bytes) {
        return AudioFileError::UnsupportedFormat(name);
    }
    match_signature(&NON_AUDIO_SIGNATURES, bytes)
        .or_else(|| is_text(bytes).then_some("a text file"))
        .map_or(AudioFileError::UnknownFormat, AudioFileError::NotAudio)
}

/// Returns true if the file's first 64 bytes are printable UTF-8, allowing for a character that is
/// cut off at the end.
fn is_text(bytes: &[u8]) -> bool {
    let start = &bytes[..bytes.len().min(64)];
    let readable = start.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    readable.len() + 4 > start.len()
        && !readable.chars().any(|letter| letter.is_control() && !letter.is_whitespace())
}
