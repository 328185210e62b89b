//! The unit in which a recording is mixed and written: 60 ms of one channel.

use media::decoding::SampleRate;

/// The rate of wideband audio. Positions in a recording count samples at this rate, and Ogg Opus
/// files are decoded to it.
pub const SAMPLE_RATE_HZ: u32 = 16_000;
pub(crate) const SAMPLES_PER_MS: i64 = SAMPLE_RATE_HZ as i64 / 1_000;
/// The length of a frame: 60 ms, the longest and most compact that Opus has for speech.
pub(crate) const FRAME_SAMPLES: usize = 60 * SAMPLES_PER_MS as usize;

/// The rate of narrowband audio, such as G.711, and the number of its samples in a frame.
pub(crate) const NARROW_RATE_HZ: u32 = 8_000;
pub(crate) const NARROW_FRAME_SAMPLES: usize = FRAME_SAMPLES / 2;

/// One channel's audio, at the rate of its codec.
#[derive(Clone)]
pub(crate) struct Frame {
    rate: SampleRate,
    /// A narrowband frame uses the first half.
    samples: [i16; FRAME_SAMPLES],
}

/// The left and the right channel.
pub(crate) type StereoFrame = [Frame; 2];

impl Frame {
    pub(crate) const fn silent(rate: SampleRate) -> Frame {
        Frame { rate, samples: [0; FRAME_SAMPLES] }
    }

    pub(crate) fn rate(&self) -> SampleRate {
        self.rate
    }

    pub(crate) fn samples(&self) -> &[i16] {
        &self.samples[..FRAME_SAMPLES / stride(self.rate)]
    }

    pub(crate) fn samples_mut(&mut self) -> &mut [i16] {
        &mut self.samples[..FRAME_SAMPLES / stride(self.rate)]
    }

    /// Mixes in audio of the same rate.
    pub(crate) fn add(&mut self, audio: &[i16]) {
        debug_assert_eq!(audio.len(), self.samples().len());

        for (sum, sample) in self.samples_mut().iter_mut().zip(audio) {
            *sum = sum.saturating_add(*sample);
        }
    }
}

/// Returns how many positions of a recording one sample at this rate covers.
pub(crate) const fn stride(rate: SampleRate) -> usize {
    match rate {
        SampleRate::Narrow => 2,
        SampleRate::Wide => 1,
    }
}

/// Returns the mean square of the samples.
pub(crate) fn power(samples: &[i16]) -> f32 {
    let square = |sample: &i16| u64::from(i32::from(*sample).pow(2).cast_unsigned());
    samples.iter().map(square).sum::<u64>() as f32 / samples.len().max(1) as f32
}
