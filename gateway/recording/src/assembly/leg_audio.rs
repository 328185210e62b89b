//! The buffer that holds a leg's decoded audio until it is mixed.

use std::collections::VecDeque;

use media::decoding::{SampleRate, Upsampler};

use crate::frame::{Frame, stride};

/// A leg's audio from the start of the next frame. Offsets and lengths count positions of the
/// recording, whatever the rate of the samples. What follows the buffer is silence.
pub(super) struct LegAudio {
    rate: SampleRate,
    samples: VecDeque<i16>,
}

impl Default for LegAudio {
    fn default() -> LegAudio {
        LegAudio { rate: SampleRate::Narrow, samples: VecDeque::new() }
    }
}

impl LegAudio {
    pub(super) fn rate(&self) -> SampleRate {
        self.rate
    }

    pub(super) fn length(&self) -> i64 {
        (self.samples.len() * stride(self.rate)) as i64
    }

    /// Changes the rate, except that wideband audio stays wideband until it has been mixed.
    pub(super) fn request_rate(&mut self, rate: SampleRate) {
        if self.samples.is_empty() {
            self.rate = rate;
        } else if (self.rate, rate) == (SampleRate::Narrow, SampleRate::Wide) {
            let mut wide = Vec::new();
            Upsampler::default().upsample(self.samples.make_contiguous(), &mut wide);
            *self = LegAudio { rate, samples: wide.into() };
        }
    }

    /// Overwrites the audio at an offset with samples at the buffer's rate. Those that belong before
    /// the buffer are dropped.
    pub(super) fn write(&mut self, offset: i64, samples: &[i16]) {
        let index = offset / stride(self.rate) as i64;
        let samples = samples.get((-index).max(0) as usize..).unwrap_or_default();
        let index = index.max(0) as usize;

        self.samples.resize(self.samples.len().max(index), 0);
        let (overlapping, new) = samples.split_at(samples.len().min(self.samples.len() - index));
        self.samples.range_mut(index..).zip(overlapping).for_each(|(old, new)| *old = *new);
        self.samples.extend(new);
    }

    /// Returns the samples from an offset, at 8 kHz.
    pub(super) fn narrowband_at<const N: usize>(&self, offset: i64) -> [f32; N] {
        let index = offset as usize / stride(self.rate);
        match self.rate {
            SampleRate::Narrow => {
                let mut samples = [0; N];
                self.read(index, &mut samples);
                samples.map(f32::from)
            }
            SampleRate::Wide => {
                let mut pairs = [[0; 2]; N];
                self.read(index, pairs.as_flattened_mut());
                pairs.map(|[first, second]| 0.5 * (f32::from(first) + f32::from(second)))
            }
        }
    }

    /// Removes the next frame. Returns `None` if the buffer is empty.
    pub(super) fn take_frame(&mut self) -> Option<Frame> {
        if self.samples.is_empty() {
            self.samples.shrink_to_fit();
            return None;
        }

        let mut frame = Frame::silent(self.rate);
        self.read(0, frame.samples_mut());
        self.samples.drain(..self.samples.len().min(frame.samples().len()));
        Some(frame)
    }

    /// Copies as many samples from an index as the buffer has.
    fn read(&self, mut index: usize, mut out: &mut [i16]) {
        let (front, back) = self.samples.as_slices();
        for slice in [front, back] {
            let available = slice.get(index..).unwrap_or_default();
            let (filled, rest) = out.split_at_mut(available.len().min(out.len()));
            filled.copy_from_slice(&available[..filled.len()]);
            index = index.saturating_sub(slice.len());
            out = rest;
        }
    }
}
