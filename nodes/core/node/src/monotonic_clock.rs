//! Provides the node with Unix time that does not follow the system clock blindly (ADR 0058).
//!
//! This clock starts at the system time, and then advances with the machine's monotonic clock.
//! `clock_monitor` steers it towards the time on which the nodes agree. It then runs slightly faster
//! or slower (slews), because pausing would delay every timer, and jumping forward would make ring
//! and queue timeouts expire early. It jumps only if catching up would take most of an hour.

use std::{
    sync::{Mutex, PoisonError},
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

/// The length of a day without a change of daylight saving time, in milliseconds.
pub const DAY_MS: u64 = 24 * 3_600_000;

/// Sets how quickly the node's clock converges on its target. A value of 10 makes it run 10% faster
/// or slower until the two agree.
pub(crate) const SLEW_DIVISOR: u64 = 10;

/// The largest error that the node's clock corrects gradually, in microseconds.
pub const SLEW_US_MAX: u64 = 300_000_000;

/// A difference of up to this many microseconds between two clocks is harmless.
pub const TOLERANCE_US: u64 = 5_000_000;

static CLOCK: Mutex<Option<SlewingClock>> = Mutex::new(None);

#[derive(Debug, Clone, Copy)]
struct SlewingClock {
    at: Instant,
    unix_us: u64,
    /// The time at `at` on the clock that this one converges on.
    target_us: u64,
}

/// Returns the current Unix time in microseconds. It goes backwards only if the other nodes have
/// shown that it was wrong.
#[must_use]
pub fn now_us() -> u64 {
    with_clock(SlewingClock::read)
}

/// Returns the current Unix time in milliseconds.
#[must_use]
pub fn now_ms() -> u64 {
    now_us() / 1_000
}

/// Corrects the clock by `by_us`: at once if that exceeds `slew_us_max`, and otherwise gradually. It
/// replaces any correction that is still in progress.
pub(crate) fn steer(by_us: i64, slew_us_max: u64) {
    with_clock(|clock, at| clock.steer(at, by_us, slew_us_max));
}

/// Returns the next reading of a slewing clock. It advances the previous reading `last_us` by the
/// elapsed time `passed_us`, and corrects the result towards `target_us`.
#[must_use]
pub fn slew(last_us: u64, passed_us: u64, target_us: u64) -> u64 {
    let own_us = last_us.saturating_add(passed_us);
    let ahead_us = target_us.saturating_sub(own_us);
    if ahead_us > SLEW_US_MAX {
        return target_us;
    }
    let slewed_us = passed_us / SLEW_DIVISOR;
    own_us + ahead_us.min(slewed_us) - own_us.saturating_sub(target_us).min(slewed_us)
}

/// Returns the time of the machine's clock in Unix microseconds, which may be wrong.
pub(crate) fn system_us() -> u64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |since| u64::try_from(since.as_micros()).unwrap_or(u64::MAX))
}

/// Returns how far `time_us` is after `reference_us`, or before it if the result is negative.
#[must_use]
pub const fn difference_us(time_us: u64, reference_us: u64) -> i64 {
    time_us.wrapping_sub(reference_us).cast_signed()
}

fn with_clock<T>(access: impl FnOnce(&mut SlewingClock, Instant) -> T) -> T {
    let mut clock = CLOCK.lock().unwrap_or_else(PoisonError::into_inner);
    let at = Instant::now();
    access(clock.get_or_insert_with(|| SlewingClock::new(at, system_us())), at)
}

impl SlewingClock {
    const fn new(at: Instant, unix_us: u64) -> Self {
        Self { at, unix_us, target_us: unix_us }
    }

    fn read(&mut self, at: Instant) -> u64 {
        let elapsed_us =
            u64::try_from(at.saturating_duration_since(self.at).as_micros()).unwrap_or(u64::MAX);
        // The clock is corrected by 1 µs per `SLEW_DIVISOR` µs elapsed, so carry the remainder of
        // that division over to the next reading. Otherwise very frequent readings would round
        // every correction down to zero.
        let rest_us = elapsed_us % SLEW_DIVISOR;
        let passed_us = elapsed_us - rest_us;
        self.target_us = self.target_us.saturating_add(passed_us);
        self.unix_us = slew(self.unix_us, passed_us, self.target_us);
        self.at += Duration::from_micros(passed_us);
        self.unix_us.saturating_add(rest_us)
    }

    fn steer(&mut self, at: Instant, by_us: i64, slew_us_max: u64) {
        self.read(at);
        self.target_us = self.unix_us.saturating_add_signed(by_us);
        if by_us.unsigned_abs() > slew_us_max {
            self.unix_us = self.target_us;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_forward_step_slews_and_large_step_jumps() {
        assert_eq!(slew(1_000, 100, 1_100), 1_100);
        assert_eq!(slew(1_000, 100, 1_105), 1_105);
        assert_eq!(slew(1_000, 100, 9_000), 1_110);
        assert_eq!(slew(1_000, 0, SLEW_US_MAX + 1_000), 1_000);
        assert_eq!(slew(1_000, 0, SLEW_US_MAX + 1_001), SLEW_US_MAX + 1_001);
    }

    #[test]
    fn backward_step_is_slewed_without_stopping() {
        let (mut clock_us, mut system) = (10_000_000, 9_000_000);
        let mut steps = 0;
        while clock_us != system {
            let before = clock_us;
            system += 1_000;
            clock_us = slew(clock_us, 1_000, system);
            assert!(clock_us >= before + 900, "the clock runs at no less than 90% of real time");
            steps += 1;
        }
        assert_eq!(steps, 10_000, "a one-second offset is corrected in ten seconds");
        assert_eq!(slew(clock_us, 1_000, system + 1_000), clock_us + 1_000);
    }

    #[test]
    fn continuously_read_clock_still_slews() {
        let started = Instant::now();
        let mut clock = SlewingClock::new(started, 1_000_000);
        clock.steer(started, 50_000, SLEW_US_MAX);
        let (mut last, step_us) = (0, 3);
        for us in (0..=1_000_000).step_by(step_us) {
            let read = clock.read(started + Duration::from_micros(us));
            assert!(read >= last, "the clock never goes backwards");
            last = read;
        }
        assert!(
            last.abs_diff(2_050_000) < 20,
            "a 50 ms offset is corrected within a second, but the clock reads {last}"
        );
    }

    #[test]
    fn large_correction_applies_at_once_in_both_directions() {
        let started = Instant::now();
        let mut clock = SlewingClock::new(started, 900_000_000);
        for (by_us, expected_us) in [(-400_000_000, 500_000_000), (301_000_000, 801_000_000)] {
            clock.steer(started, by_us, SLEW_US_MAX);
            assert_eq!(clock.read(started), expected_us);
        }
        assert_eq!(clock.read(started + Duration::from_secs(1)), 802_000_000);
    }

    #[test]
    fn clock_is_monotonic() {
        let mut last = now_us();
        for _ in 0..10_000 {
            let now = now_us();
            assert!(now >= last);
            last = now;
        }
    }
}
