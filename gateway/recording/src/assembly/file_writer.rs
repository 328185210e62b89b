//! Passes the mixed audio to the writer of the file's format.

use api_types::v1::{RecordingChannel, RecordingTrack};

use super::AssemblyError;
use super::mixer::codec_named;
use crate::FileFormat;
use crate::frame::StereoFrame;
use crate::g711_file::{G711_DURATION_MS_MAX, G711FileWriter};
use crate::opus_file::OpusFileWriter;

/// The most audio that a WAV file may grow by at once: 5 minutes. Silence is not compressed there,
/// so a longer period without chunks would take too much memory.
const G711_STEP_MS_MAX: i64 = 5 * 60_000;

pub(super) enum FileWriter {
    Opus(Box<OpusFileWriter>),
    G711(G711FileWriter),
}

impl FileWriter {
    pub(super) fn new(
        format: FileFormat,
        recording: u64,
        duration_ms: u64,
    ) -> Result<FileWriter, AssemblyError> {
        match format {
            FileFormat::Ogg => {
                let writer = OpusFileWriter::new(recording as u32, duration_ms);
                Ok(FileWriter::Opus(Box::new(writer.map_err(AssemblyError::Encoder)?)))
            }
            FileFormat::Wav if (1..=G711_DURATION_MS_MAX).contains(&duration_ms) => {
                Ok(FileWriter::G711(G711FileWriter::new(duration_ms)))
            }
            FileFormat::Wav => Err(AssemblyError::NeedsOpus),
        }
    }

    /// Checks that the file can hold these tracks. A WAV file takes the law of its first audio, and
    /// prefers the customer's.
    pub(super) fn admit(&mut self, tracks: &[RecordingTrack]) -> Result<(), AssemblyError> {
        let FileWriter::G711(writer) = self else { return Ok(()) };

        let mut tracks: Vec<_> = tracks.iter().filter(|it| !it.arrivals_ms.is_empty()).collect();
        tracks.sort_by_key(|track| track.channel() != RecordingChannel::Customer);
        for track in tracks {
            let law = codec_named(&track.codec).filter(|codec| codec.is_g711());
            writer.propose_law(law.ok_or(AssemblyError::NeedsOpus)?);
        }
        Ok(())
    }

    /// Returns whether the writer can take the audio that is due, or must first see a track.
    pub(super) fn is_ready(&self, due_ms: i64) -> Result<bool, AssemblyError> {
        match self {
            FileWriter::Opus(_) => Ok(true),
            FileWriter::G711(_) if due_ms > G711_STEP_MS_MAX => Err(AssemblyError::NeedsOpus),
            FileWriter::G711(writer) => Ok(writer.has_law()),
        }
    }

    pub(super) fn push(
        &mut self,
        frame: StereoFrame,
        out: &mut Vec<u8>,
    ) -> Result<(), AssemblyError> {
        match self {
            FileWriter::Opus(writer) => writer.push(frame, out).map_err(AssemblyError::Encoder)?,
            FileWriter::G711(writer) => writer.push(&frame, out),
        }
        Ok(())
    }

    pub(super) fn finish(self, out: &mut Vec<u8>) -> Result<(), AssemblyError> {
        match self {
            FileWriter::Opus(writer) => writer.finish(out).map_err(AssemblyError::Encoder),
            FileWriter::G711(writer) if writer.has_law() => Ok(()),
            // A recording without any audio has no codec to keep.
            FileWriter::G711(_) => Err(AssemblyError::NeedsOpus),
        }
    }
}
