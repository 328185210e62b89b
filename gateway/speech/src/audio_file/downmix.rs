//! Mixes channels down to mono without letting channels of opposite polarity cancel each other.

/// A channel is inverted if its correlation with the mix of the earlier channels is below this. A
/// value of -1 means complete cancellation. Wide stereo music stays well above the threshold.
const INVERT_BELOW: f32 = -0.9;
/// Number of samples over which a change of polarity is faded, to avoid a click.
const FADE_SAMPLES: usize = 64;

/// The state of the downmix between blocks.
pub(super) struct Downmix {
    /// The polarity of each channel, 1 or -1.
    polarities: Vec<f32>,
}

impl Downmix {
    pub(super) fn new(channels: usize) -> Downmix {
        Downmix { polarities: vec![1.0; channels] }
    }

    /// Returns the sum of the channels in a block of interleaved samples. An average would make a
    /// recording with unused channels quieter.
    pub(super) fn mix(&mut self, block: &[f32]) -> Vec<f32> {
        let channels = self.polarities.len();
        let mut mix: Vec<f32> = block.chunks_exact(channels).map(|frame| frame[0]).collect();
        for (index, polarity) in self.polarities.iter_mut().enumerate().skip(1) {
            let channel = || block.chunks_exact(channels).map(|frame| frame[index]);
            let (mut product, mut energy) = (0.0, f32::MIN_POSITIVE);
            for (mixed, sample) in mix.iter().zip(channel()) {
                product += mixed * sample;
                energy += mixed * mixed + sample * sample;
            }
            let (correlation, previous) = (2.0 * product / energy, *polarity);
            if correlation < INVERT_BELOW {
                *polarity = -1.0;
            } else if correlation > 0.0 {
                *polarity = 1.0;
            }
            for (position, (mixed, sample)) in mix.iter_mut().zip(channel()).enumerate() {
                let progress = position.min(FADE_SAMPLES) as f32 / FADE_SAMPLES as f32;
                *mixed += sample * (previous + (*polarity - previous) * progress);
            }
        }
        mix
    }
}
