//! The arithmetic of the estimated wait time (EWT): a queueing formula, and the multipliers with which
//! each queue calibrates it (ADR 0146). It uses only integers, so that all replicas agree.

use crate::Timestamp;
use crate::snapshot_encoding::{Result, SnapshotValue};

/// The multiplier 1 in fixed point. Multipliers and their steps are in millionths.
const ONE: u64 = 1_000_000;
const MULTIPLIER_MIN: u64 = ONE / 64;
const MULTIPLIER_MAX: u64 = ONE * 64;
/// The rise and the fall of the upper bound. Nine falls undo one rise, so it settles where it holds for
/// nine callers in ten.
const HIGH_STEPS: (u64, u64) = (46_000, 5_000);
/// The rise and the fall of the median, which undo each other.
const MEDIAN_STEPS: (u64, u64) = (10_000, 9_901);
/// The position bands are 1, 2 to 3, 4 to 7 and so on. The last one begins at 64.
const LAST_BAND: u8 = 6;
/// The last band that learns with full steps, which ends at position 15.
const LAST_FULL_STEP_BAND: u8 = 3;
/// The number of samples at which a band's counts are halved, so that they reflect recent callers.
const SAMPLES_MAX: u32 = 256;
const HIGH_MS_MIN: u64 = 1_000;

/// The expected remaining wait time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct WaitEstimate {
    pub(crate) low_ms: u64,
    pub(crate) median_ms: u64,
    /// The upper bound. After calibration, it is the 90th percentile.
    pub(crate) high_ms: u64,
}

/// The ratio of the calls in all queues of a queue's agents to those in the queue itself.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LoadFactor {
    pub(crate) total: u64,
    pub(crate) own: u64,
    pub(crate) computed_at: Timestamp,
}

/// The callers who overtake others, and are overtaken, to the same degree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PriorityClass {
    pub(crate) priority: u8,
    pub(crate) is_boosted: bool,
}

/// The estimate for a caller who joined a queue, which is compared with the wait at the answer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WaitSample {
    class: PriorityClass,
    band: u8,
    pub(crate) median_ms: u64,
    pub(crate) high_ms: u64,
}

/// What a queue has learned about its waits.
#[derive(Clone, Debug, Default)]
pub(crate) struct WaitCalibration {
    /// One row for each class and band that has had a sample: at most 9 × 2 × 7.
    rows: Vec<Multipliers>,
}

#[derive(Clone, Debug)]
struct Multipliers {
    class: PriorityClass,
    band: u8,
    median: u64,
    high: u64,
    recent_samples: u32,
}

impl WaitEstimate {
    /// Returns the uncalibrated estimate if an agent becomes free every `gap_ms` on average. Completions
    /// are modelled as a Poisson process, and the range covers two standard deviations on each side.
    pub(crate) fn from_gap(gap_ms: u64, calls_ahead: usize) -> Self {
        let completions = calls_ahead as u64 + 1;
        let spread = 2 * completions.isqrt();
        Self {
            low_ms: gap_ms.saturating_mul(completions.saturating_sub(spread)),
            median_ms: gap_ms.saturating_mul(completions),
            high_ms: gap_ms.saturating_mul(completions + spread).max(HIGH_MS_MIN),
        }
    }

    /// Returns the number that a caller hears: the upper bound, rounded up to minutes.
    pub(crate) fn announced_minutes(self) -> u64 {
        self.high_ms.div_ceil(60_000).max(1)
    }
}

impl WaitSample {
    pub(crate) fn new(estimate: WaitEstimate, class: PriorityClass, calls_ahead: usize) -> Self {
        let WaitEstimate { median_ms, high_ms, .. } = estimate;
        Self { class, band: band_of(calls_ahead), median_ms, high_ms }
    }
}

impl WaitCalibration {
    /// Returns the calibrated estimate. Without a class, it assumes the one that has recently been the
    /// most common at this position.
    pub(crate) fn estimate(
        &self,
        gap_ms: u64,
        calls_ahead: usize,
        class: Option<PriorityClass>,
    ) -> WaitEstimate {
        let formula = WaitEstimate::from_gap(gap_ms, calls_ahead);
        let band = band_of(calls_ahead);
        let mut rows = self.rows.iter().filter(|row| row.band == band);
        let row = match class {
            Some(class) => rows.find(|row| row.class == class),
            None => rows.max_by_key(|row| row.recent_samples),
        };
        let Some(row) = row else { return formula };

        let high_ms = scale(formula.high_ms, row.high).max(HIGH_MS_MIN);
        WaitEstimate {
            low_ms: scale(formula.low_ms, row.median).min(high_ms),
            median_ms: scale(formula.median_ms, row.median).min(high_ms),
            high_ms,
        }
    }

    /// Moves the sample's multipliers one step towards the actual wait. The size of the error does not
    /// matter, so an extreme wait has no more effect than any other.
    pub(crate) fn learn(&mut self, sample: &WaitSample, waited_ms: u64) {
        let WaitSample { class, band, .. } = *sample;
        let index = self.rows.iter().position(|row| (row.class, row.band) == (class, band));
        let index = index.unwrap_or_else(|| {
            self.rows.push(Multipliers { class, band, median: ONE, high: ONE, recent_samples: 0 });
            self.rows.len() - 1
        });

        // In a long queue, many callers get the same error before the first of them is answered.
        // Smaller steps keep their corrections from overshooting.
        let damping = band.clamp(LAST_FULL_STEP_BAND, LAST_BAND) - LAST_FULL_STEP_BAND;
        let step = |multiplier: u64, estimate_ms: u64, (rise, fall): (u64, u64)| {
            let factor = match waited_ms > estimate_ms {
                true => ONE + (rise >> damping),
                false => ONE - (fall >> damping),
            };
            scale(multiplier, factor).clamp(MULTIPLIER_MIN, MULTIPLIER_MAX)
        };
        let row = &mut self.rows[index];
        row.median = step(row.median, sample.median_ms, MEDIAN_STEPS);
        row.high = step(row.high, sample.high_ms, HIGH_STEPS);

        row.recent_samples = row.recent_samples.saturating_add(1);
        if row.recent_samples >= SAMPLES_MAX {
            for row in self.rows.iter_mut().filter(|row| row.band == band) {
                row.recent_samples /= 2;
            }
        }
    }
}

fn band_of(calls_ahead: usize) -> u8 {
    (calls_ahead.saturating_add(1).ilog2() as u8).min(LAST_BAND)
}

fn scale(value: u64, multiplier: u64) -> u64 {
    value.saturating_mul(multiplier) / ONE
}

/// A queue that has learned nothing adds no bytes to a snapshot.
impl SnapshotValue<Vec<SavedMultipliers>> for WaitCalibration {
    fn save(&self) -> Vec<SavedMultipliers> {
        self.rows.save()
    }

    fn restore(saved: Vec<SavedMultipliers>) -> Result<Self> {
        Ok(Self { rows: SnapshotValue::restore(saved)? })
    }
}

stored! {
    Multipliers as SavedMultipliers {
        class: required message<SavedPriorityClass> = 1,
        band: uint32 = 2,
        median: uint64 = 3,
        high: uint64 = 4,
        recent_samples: uint32 = 5,
    }
}

stored! {
    WaitSample as SavedWaitSample {
        class: required message<SavedPriorityClass> = 1,
        band: uint32 = 2,
        median_ms: uint64 = 3,
        high_ms: uint64 = 4,
    }
}

stored! {
    PriorityClass as SavedPriorityClass {
        priority: uint32 = 1,
        is_boosted: bool = 2,
    }
}

stored! {
    LoadFactor as SavedLoadFactor {
        total: uint64 = 1,
        own: uint64 = 2,
        computed_at: uint64 = 3 as time,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GAP_MS: u64 = 64_000;
    const REGULAR: PriorityClass = PriorityClass { priority: 5, is_boosted: false };
    const BOOSTED: PriorityClass = PriorityClass { priority: 5, is_boosted: true };

    fn answer(queue: &mut WaitCalibration, class: PriorityClass, ahead: usize, waited_ms: u64) {
        let estimate = queue.estimate(GAP_MS, ahead, Some(class));
        assert!(estimate.low_ms <= estimate.median_ms && estimate.median_ms <= estimate.high_ms);
        queue.learn(&WaitSample::new(estimate, class, ahead), waited_ms);
    }

    #[test]
    fn multipliers_and_rows_are_bounded() {
        let mut queue = WaitCalibration::default();
        for (waited_ms, high_ms) in [(u64::MAX, 3 * GAP_MS * 64), (0, 3 * GAP_MS / 64)] {
            (0..5_000).for_each(|_| answer(&mut queue, REGULAR, 0, waited_ms));
            assert_eq!(queue.estimate(GAP_MS, 0, None).high_ms, high_ms);
        }
        (0..100_000).for_each(|ahead| answer(&mut queue, REGULAR, ahead, 0));
        assert_eq!(queue.rows.len(), 7);
    }

    #[test]
    fn one_late_queue_of_callers_at_most_about_doubles_the_bound() {
        let mut queue = WaitCalibration::default();
        let formula = |ahead| WaitEstimate::from_gap(GAP_MS, ahead);
        for ahead in [0, 14, 30, 62, 127] {
            let sample = WaitSample::new(formula(ahead), REGULAR, ahead);
            (0..=ahead).for_each(|_| queue.learn(&sample, u64::MAX));
            let percent = queue.estimate(GAP_MS, ahead, None).high_ms * 100 / sample.high_ms;
            assert!((104..210).contains(&percent), "{ahead} ahead: {percent}%");
        }
    }

    #[test]
    fn estimate_without_a_class_follows_the_recent_majority() {
        let mut queue = WaitCalibration::default();
        (0..5_000).for_each(|_| answer(&mut queue, REGULAR, 0, 600_000));
        for (calls, majority) in [(10, REGULAR), (300, BOOSTED)] {
            (0..calls).for_each(|_| answer(&mut queue, BOOSTED, 0, 1_000));
            assert_eq!(queue.estimate(GAP_MS, 0, None), queue.estimate(GAP_MS, 0, Some(majority)));
        }
        assert_eq!(queue.estimate(GAP_MS, 1, None), WaitEstimate::from_gap(GAP_MS, 1));
    }
}
