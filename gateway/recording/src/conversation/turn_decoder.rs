//! Cuts the audio of turns out of a recording's file, as a stream.

use std::collections::VecDeque;

use api_types::v1::RecordingChannel;

use super::Turn;
use crate::frame::{NARROW_RATE_HZ, SAMPLE_RATE_HZ};
use crate::g711_file::G711FileReader;
use crate::{DecodeError, FileFormat, WavDecoder};

const WAV_HEADER_BYTES: usize = 44;
/// The most input that is decoded at once. Silence expands to 200 times its size.
const SLICE_BYTES: usize = 8 << 10;

/// Collects the samples of turns at [`Self::sample_rate_hz`], and discards all other audio. It
/// skips the part of an Ogg file before the earliest turn without decoding it.
pub struct TurnDecoder {
    decoder: FileDecoder,
    /// The number of the next sample.
    position: u64,
    turns: VecDeque<(Turn, Vec<i16>)>,
}

enum FileDecoder {
    Opus { decoder: WavDecoder, header_bytes_left: usize },
    G711(G711FileReader),
}

impl std::fmt::Debug for TurnDecoder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "TurnDecoder({} turns)", self.turns.len())
    }
}

impl TurnDecoder {
    /// Takes the file's format and duration, and the turns in the order in which they will be taken.
    pub fn new(
        format: FileFormat,
        duration_ms: u64,
        turns: impl IntoIterator<Item = Turn>,
    ) -> TurnDecoder {
        let turns: VecDeque<_> = turns.into_iter().map(|turn| (turn, Vec::new())).collect();
        let from_ms = turns.iter().map(|(turn, _)| turn.time_ms(0)).min().unwrap_or_default();

        let (decoder, position) = match format {
            FileFormat::Ogg => {
                let decoder = WavDecoder::starting_at(duration_ms, from_ms);
                let decoder = FileDecoder::Opus { decoder, header_bytes_left: WAV_HEADER_BYTES };
                (decoder, samples(from_ms, SAMPLE_RATE_HZ))
            }
            FileFormat::Wav => (FileDecoder::G711(G711FileReader::new(duration_ms)), 0),
        };
        TurnDecoder { decoder, position, turns }
    }

    /// Returns the rate of the samples.
    pub fn sample_rate_hz(&self) -> u32 {
        match self.decoder {
            FileDecoder::Opus { .. } => SAMPLE_RATE_HZ,
            FileDecoder::G711(_) => NARROW_RATE_HZ,
        }
    }

    /// Takes the next bytes of the file.
    pub fn push(&mut self, file: &[u8]) -> Result<(), DecodeError> {
        let mut stereo = Vec::new();
        for slice in file.chunks(SLICE_BYTES) {
            stereo.clear();
            self.decoder.push(slice, &mut stereo)?;
            self.collect(&stereo);
        }
        Ok(())
    }

    /// Returns the samples of the next `count` turns, or `None` if they need more of the file.
    pub fn take(&mut self, count: usize) -> Option<Vec<Vec<i16>>> {
        let count = count.min(self.turns.len());
        let rate_hz = self.sample_rate_hz();
        let mut next = self.turns.range(..count);
        let is_complete = next.all(|(turn, _)| samples(turn.end_ms(), rate_hz) <= self.position);
        is_complete.then(|| self.turns.drain(..count).map(|(_, audio)| audio).collect())
    }

    /// Takes the next stereo samples.
    fn collect(&mut self, stereo: &[[i16; 2]]) {
        let (start, end) = (self.position, self.position + stereo.len() as u64);
        let rate_hz = self.sample_rate_hz();
        let index = |ms: u64| (samples(ms, rate_hz).clamp(start, end) - start) as usize;
        for (turn, audio) in &mut self.turns {
            let channel = usize::from(turn.channel != RecordingChannel::Customer);
            for clip in &turn.clips_ms {
                let part = stereo.get(index(clip.start)..index(clip.end)).unwrap_or_default();
                audio.extend(part.iter().map(|pair| pair[channel]));
            }
        }
        self.position = end;
    }
}

impl FileDecoder {
    fn push(&mut self, file: &[u8], stereo: &mut Vec<[i16; 2]>) -> Result<(), DecodeError> {
        match self {
            FileDecoder::G711(reader) => reader.push(file, stereo),
            FileDecoder::Opus { decoder, header_bytes_left } => {
                let mut wav = Vec::new();
                decoder.push(file, &mut wav)?;
                let header_bytes = wav.len().min(*header_bytes_left);
                *header_bytes_left -= header_bytes;

                let pairs = wav[header_bytes..].as_chunks::<2>().0.as_chunks::<2>().0;
                stereo.extend(pairs.iter().map(|pair| pair.map(i16::from_le_bytes)));
                Ok(())
            }
        }
    }
}

const fn samples(ms: u64, rate_hz: u32) -> u64 {
    ms.saturating_mul(rate_hz as u64 / 1_000)
}
