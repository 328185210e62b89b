//! Estimates a shard's clock from the timestamps in its leader's keep-alives.
//!
//! The shard stamps a recording's start, end and pauses with the time of its log. Chunks must use the
//! same clock, or clock skew would make a worker mute and cut off the wrong audio.

use std::collections::VecDeque;

/// The number of keep-alives that the estimate uses, which covers about five seconds.
const SAMPLES_MAX: usize = 25;
/// A shard's time goes back by more than this only when an admin repairs it.
const STEP_BACK_MS_MAX: u64 = 5_000;

/// The recent differences between a shard's clock and the gateway's monotonic clock.
#[derive(Debug, Default)]
pub(super) struct LogClock {
    offsets_ms: VecDeque<i64>,
    latest_ms: u64,
}

impl LogClock {
    /// Adds a keep-alive. Its time is 0 if the leader runs an older release.
    pub(super) fn observe(&mut self, now_ms: u64, log_time_ms: u64) {
        if log_time_ms == 0 {
            return self.offsets_ms.clear();
        }
        if self.latest_ms.saturating_sub(log_time_ms) > STEP_BACK_MS_MAX {
            self.offsets_ms.clear();
        }
        self.latest_ms = log_time_ms;
        if self.offsets_ms.len() == SAMPLES_MAX {
            self.offsets_ms.pop_front();
        }
        self.offsets_ms.push_back(log_time_ms.wrapping_sub(now_ms).cast_signed());
    }

    /// Returns how far the shard's clock is ahead. A delay only ever lowers a sample, so the highest is
    /// the best, as in the clock filter of NTP.
    pub(super) fn offset_ms(&self) -> Option<i64> {
        self.offsets_ms.iter().copied().max()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn estimate_ignores_delays_and_follows_the_leader() {
        let mut clock = LogClock::default();
        assert_eq!(clock.offset_ms(), None);
        for (sent_ms, delay_ms) in [(10_000, 400), (10_300, 1), (10_600, 250)] {
            clock.observe(sent_ms + delay_ms, sent_ms - 3_000);
        }
        assert_eq!(clock.offset_ms(), Some(-3_001));

        (0..SAMPLES_MAX).for_each(|_| clock.observe(20_000, 15_000));
        assert_eq!(clock.offset_ms(), Some(-5_000));
        clock.observe(20_200, 1_200);
        assert_eq!(clock.offset_ms(), Some(-19_000), "a repair applies at once");
        clock.observe(21_000, 0);
        assert_eq!(clock.offset_ms(), None);
    }
}
