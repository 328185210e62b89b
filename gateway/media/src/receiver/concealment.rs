//! Packet loss concealment for linear PCM. As in ITU-T G.711 Appendix I, it repeats the last pitch
//! period and fades out. It smooths the joins without that method's delay of 3.75 ms.

use std::ops::RangeInclusive;

use crate::transcoding::SampleRate;

/// The pitch periods of 200 to 67 Hz. Those of a higher voice have a multiple in this range.
pub(super) const PERIOD_MS: RangeInclusive<usize> = 5..=15;
/// The length of the audio that is compared to find the pitch.
const COMPARED_MS: usize = 10;
const HISTORY_MS: usize = *PERIOD_MS.end() + COMPARED_MS;
/// The replacement keeps its volume for this long, and then fades out until `SILENT_MS`.
const FULL_VOLUME_MS: usize = 10;
const SILENT_MS: usize = 60;
/// The length of the crossfade from the replacement to the audio after it.
const RECOVERY_MS: usize = 4;

/// Follows one stream of audio, and fills its holes.
#[derive(Debug)]
pub(super) struct Concealer {
    samples_per_ms: usize,
    /// The latest audio, oldest first.
    history: Vec<i16>,
    hole: Option<Hole>,
}

/// The replacement for the audio that is missing now.
#[derive(Debug)]
struct Hole {
    period: Vec<i16>,
    /// The number of samples that have been replaced.
    position: usize,
}

impl Concealer {
    pub(super) fn new(rate: SampleRate) -> Concealer {
        let samples_per_ms = rate.samples_per_ms();
        Concealer { samples_per_ms, history: vec![0; HISTORY_MS * samples_per_ms], hole: None }
    }

    /// Notes real audio. After a hole, it changes the first samples so that they continue the replacement.
    pub(super) fn pass(&mut self, samples: &mut [i16]) {
        if let Some(mut hole) = self.hole.take_if(|_| !samples.is_empty()) {
            let length = samples.len().min(RECOVERY_MS * self.samples_per_ms);
            for (n, sample) in samples[..length].iter_mut().enumerate() {
                *sample = crossfade(hole.next_sample(self.samples_per_ms), *sample, n, length);
            }
        }
        self.remember(samples);
    }

    /// Writes a replacement for missing audio.
    pub(super) fn conceal(&mut self, out: &mut [i16]) {
        if out.is_empty() {
            return;
        }
        let hole = self.hole.get_or_insert_with(|| Hole::after(&self.history, self.samples_per_ms));
        out.fill_with(|| hole.next_sample(self.samples_per_ms));
        self.remember(out);
    }

    fn remember(&mut self, samples: &[i16]) {
        let length = self.history.len();
        let added = samples.len().min(length);
        self.history.copy_within(added.., 0);
        self.history[length - added..].copy_from_slice(&samples[samples.len() - added..]);
    }
}

impl Hole {
    fn after(history: &[i16], samples_per_ms: usize) -> Hole {
        let end = history.len();
        let compared = COMPARED_MS * samples_per_ms;
        let lengths = PERIOD_MS.start() * samples_per_ms..=PERIOD_MS.end() * samples_per_ms;
        let earlier = |length| &history[end - compared - length..end - length];
        let length = most_similar(&history[end - compared..], lengths, earlier);

        // The period follows the history, and then itself. Both end in the same sample, so one
        // correction of its start removes the step from both joins.
        let mut period = history[end - length..].to_vec();
        let step = i32::from(history[end - 1]) - i32::from(history[end - length - 1]);
        let smoothed = length / 4;
        for (n, sample) in period[..smoothed].iter_mut().enumerate() {
            let corrected = i32::from(*sample) + step * (smoothed - n) as i32 / smoothed as i32;
            *sample = corrected.clamp(i16::MIN.into(), i16::MAX.into()) as i16;
        }
        Hole { period, position: 0 }
    }

    fn next_sample(&mut self, samples_per_ms: usize) -> i16 {
        if self.position >= SILENT_MS * samples_per_ms {
            return 0;
        }
        let sample = self.period[self.position % self.period.len()];
        let faded = self.position.saturating_sub(FULL_VOLUME_MS * samples_per_ms);
        self.position += 1;
        crossfade(sample, 0, faded, (SILENT_MS - FULL_VOLUME_MS) * samples_per_ms)
    }
}

/// Returns the shift at which audio has the highest normalised correlation with `reference`.
pub(super) fn most_similar<'a>(
    reference: &[i16],
    shifts: RangeInclusive<usize>,
    shifted: impl Fn(usize) -> &'a [i16],
) -> usize {
    let dot = |left: &[i16], right: &[i16]| {
        let products =
            left.iter().zip(right).map(|(left, right)| i32::from(*left) * i32::from(*right));
        products.map(i64::from).sum::<i64>() as f64
    };
    let longest = *shifts.end();
    let scores = shifts.map(|shift| {
        let audio = shifted(shift);
        (dot(reference, audio) / (dot(audio, audio) + 1.0).sqrt(), shift)
    });
    scores.max_by(|left, right| left.0.total_cmp(&right.0)).map_or(longest, |(_, shift)| shift)
}

/// Returns the sample at `position` of a linear crossfade.
pub(super) fn crossfade(from: i16, to: i16, position: usize, length: usize) -> i16 {
    let difference = i32::from(to) - i32::from(from);
    (i32::from(from) + difference * position as i32 / length as i32) as i16
}

#[cfg(test)]
mod tests {
    use std::f64::consts::TAU;

    use super::*;

    #[test]
    fn hole_in_any_tone_causes_no_click_and_a_long_one_ends_in_silence() {
        for hz in (70..400).step_by(7) {
            let sample =
                |n: usize| (8_000.0 * (TAU * f64::from(hz) * n as f64 / 8_000.0).sin()) as i16;
            let mut audio: Vec<i16> = (0..2_400).map(sample).collect();
            let steepest = |audio: &[i16]| audio.windows(2).map(|it| it[0].abs_diff(it[1])).max();
            let limit = steepest(&audio).map(|step| step + 500);

            let mut concealer = Concealer::new(SampleRate::Narrow);
            for (number, frame) in audio.chunks_mut(160).enumerate() {
                match number {
                    3 | 7..=11 => concealer.conceal(frame),
                    _ => concealer.pass(frame),
                }
            }
            assert!(steepest(&audio) <= limit, "{hz} Hz");
            assert!(audio[10 * 160..12 * 160].iter().all(|sample| *sample == 0), "{hz} Hz");
            assert_eq!(audio[2_399], sample(2_399));
        }
    }
}
