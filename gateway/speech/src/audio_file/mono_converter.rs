//! Converts decoded audio to 8 kHz mono as it streams in, and enforces the duration limit.

use super::downmix::Downmix;
use super::{AudioFileError, SECONDS_MAX};
use crate::resample::Resampler;
use crate::{SAMPLE_RATE_HZ, loudness};

/// The supported sample rates in Hz.
const RATES: std::ops::RangeInclusive<u32> = 4_000..=192_000;
/// Maximum number of audio channels in an input file.
const CHANNELS_MAX: usize = 32;
/// The audio is converted in blocks of 100 ms, which is long enough to compare channels.
const BLOCKS_PER_SECOND: usize = 10;
/// The fraction of a file's energy (-30 dB) below which resampling has removed its content.
const REMAINING_ENERGY_MIN: f64 = 0.001;

/// Collects the audio of a file whose sample rate and channel count may change between streams.
#[derive(Default)]
pub(super) struct MonoConverter {
    stage: Option<ConversionStage>,
    output: Vec<f32>,
    /// The integral of the squared signal over time, before resampling.
    input_energy: f64,
    is_input_audible: bool,
}

/// The conversion of audio with one sample rate and channel count.
struct ConversionStage {
    rate: u32,
    channels: usize,
    downmix: Downmix,
    resampler: Resampler,
    /// Interleaved samples that do not fill a block yet.
    pending: Vec<f32>,
}

/// Checks that a sample rate and a channel count are supported.
pub(super) fn check_layout(rate: u32, channels: usize) -> Result<(), AudioFileError> {
    if !RATES.contains(&rate) {
        return Err(AudioFileError::UnsupportedRate(rate));
    }
    if !(1..=CHANNELS_MAX).contains(&channels) {
        return Err(AudioFileError::UnsupportedChannels(channels));
    }
    Ok(())
}

impl MonoConverter {
    /// Adds interleaved samples, whose full scale is 1.
    pub(super) fn feed(
        &mut self,
        rate: u32,
        channels: usize,
        samples: &[f32],
    ) -> Result<(), AudioFileError> {
        // Some programs write floating-point samples on the scale of 16-bit integers, which
        // normalisation corrects. Anything larger, or NaN, is not audio.
        if !samples.iter().all(|sample| sample.abs() <= 65_536.0) {
            return Err(AudioFileError::Corrupt("floating-point"));
        }
        let mut stage = match self.stage.take() {
            Some(stage) if (stage.rate, stage.channels) == (rate, channels) => stage,
            previous => {
                check_layout(rate, channels)?;
                self.flush(previous);
                let (downmix, resampler) = (Downmix::new(channels), Resampler::new(rate));
                ConversionStage { rate, channels, downmix, resampler, pending: Vec::new() }
            }
        };
        stage.pending.extend_from_slice(samples);
        if stage.pending.len() >= rate as usize / BLOCKS_PER_SECOND * channels {
            self.convert_pending(&mut stage);
        }
        self.stage = Some(stage);
        self.check_duration()
    }

    pub(super) fn finish(mut self) -> Result<Vec<f32>, AudioFileError> {
        let stage = self.stage.take();
        self.flush(stage);
        self.check_duration()?;
        if self.output.is_empty() {
            return Err(AudioFileError::Empty);
        }
        let is_lost = self.is_input_audible
            && energy(&self.output, SAMPLE_RATE_HZ) < self.input_energy * REMAINING_ENERGY_MIN
            && !loudness::has_sustained_sound(&self.output);
        if is_lost { Err(AudioFileError::Inaudible) } else { Ok(self.output) }
    }

    fn convert_pending(&mut self, stage: &mut ConversionStage) {
        let mono = stage.downmix.mix(&stage.pending);
        stage.pending.clear();
        let energy = energy(&mono, stage.rate);
        let mean_square = energy * f64::from(stage.rate) / mono.len().max(1) as f64;
        self.input_energy += energy;
        self.is_input_audible |= mean_square.sqrt() > f64::from(loudness::SILENCE_LEVEL);
        stage.resampler.feed(&mono, &mut self.output);
    }

    fn flush(&mut self, stage: Option<ConversionStage>) {
        if let Some(mut stage) = stage {
            self.convert_pending(&mut stage);
            stage.resampler.finish(&mut self.output);
        }
    }

    fn check_duration(&self) -> Result<(), AudioFileError> {
        let is_too_long = self.output.len() > (SECONDS_MAX * SAMPLE_RATE_HZ) as usize;
        if is_too_long { Err(AudioFileError::TooLong) } else { Ok(()) }
    }
}

/// Returns the integral of the squared signal over time, without its DC offset.
fn energy(samples: &[f32], rate: u32) -> f64 {
    let (sum, squares) = samples.iter().fold((0.0, 0.0), |(sum, squares), sample| {
        let sample = f64::from(*sample);
        (sum + sample, squares + sample * sample)
    });
    (squares - sum * sum / samples.len().max(1) as f64).max(0.0) / f64::from(rate)
}
