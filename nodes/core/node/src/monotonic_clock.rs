//! Provides the node with Unix time that never goes backwards.
//!
//! When the system clock is adjusted, this clock runs slightly faster or slower (slews) until the
//! two agree. Pausing instead would delay every timer, and jumping forward would make ring and
//! queue timeouts expire early. The clock jumps only if it is so far behind that catching up would
//! take most of an hour.

use std::{
    sync::{Mutex, PoisonError},
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

/// The length of a day without a change of daylight saving time, in milliseconds.
pub const DAY_MS: u64 = 24 * 3_600_000;

/// Sets how quickly the monotonic clock converges on the system clock. A value of 10 makes it run
/// 10% faster or slower until the two agree.
pub(crate) const SLEW_DIVISOR: u64 = 10;

/// How far the system clock may be ahead, in microseconds, for the monotonic clock to catch up
/// gradually. If it is further ahead, the monotonic clock jumps forward.
const AHEAD_US_MAX: u64 = 300_000_000;

static CLOCK: Mutex<Option<SlewingClock>> = Mutex::new(None);

#[derive(Debug, Clone, Copy)]
struct SlewingClock {
    at: Instant,
    unix_us: u64,
}

/// Returns the current Unix time in microseconds.
#[must_use]
pub fn now_us() -> u64 {
    let (at, system_us) = (Instant::now(), system_us());
    let mut clock = CLOCK.lock().unwrap_or_else(PoisonError::into_inner);
    clock.get_or_insert(SlewingClock { at, unix_us: system_us }).read(at, system_us)
}

/// Returns the current Unix time in milliseconds.
#[must_use]
pub fn now_ms() -> u64 {
    now_us() / 1_000
}

impl SlewingClock {
    fn read(&mut self, at: Instant, system_us: u64) -> u64 {
        let elapsed_us =
            u64::try_from(at.saturating_duration_since(self.at).as_micros()).unwrap_or(u64::MAX);
        // The clock is corrected by 1 µs per `SLEW_DIVISOR` µs elapsed, so carry the remainder of
        // that division over to the next reading. Otherwise very frequent readings would round
        // every correction down to zero.
        let rest_us = elapsed_us % SLEW_DIVISOR;
        let passed_us = elapsed_us - rest_us;
        self.unix_us = slew(self.unix_us, passed_us, system_us.saturating_sub(rest_us));
        self.at += Duration::from_micros(passed_us);
        self.unix_us.saturating_add(rest_us)
    }
}

/// Returns the next reading of the monotonic clock. It advances the previous reading `last_us` by
/// the elapsed time `passed_us`, and corrects the result towards the system time `system_us`.
#[must_use]
pub fn slew(last_us: u64, passed_us: u64, system_us: u64) -> u64 {
    let own_us = last_us.saturating_add(passed_us);
    let ahead_us = system_us.saturating_sub(own_us);
    if ahead_us > AHEAD_US_MAX {
        return system_us;
    }
    let slewed_us = passed_us / SLEW_DIVISOR;
    own_us + ahead_us.min(slewed_us) - own_us.saturating_sub(system_us).min(slewed_us)
}

fn system_us() -> u64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |since| u64::try_from(since.as_micros()).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_forward_step_slews_and_large_step_jumps() {
        assert_eq!(slew(1_000, 100, 1_100), 1_100);
        assert_eq!(slew(1_000, 100, 1_105), 1_105);
        assert_eq!(slew(1_000, 100, 9_000), 1_110);
        assert_eq!(slew(1_000, 0, AHEAD_US_MAX + 1_000), 1_000);
        assert_eq!(slew(1_000, 0, AHEAD_US_MAX + 1_001), AHEAD_US_MAX + 1_001);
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
        let mut clock = SlewingClock { at: started, unix_us: 1_000_000 };
        let (mut last, step_us) = (0, 3);
        for us in (0..=1_000_000).step_by(step_us) {
            let read = clock.read(started + Duration::from_micros(us), 1_050_000 + us);
            assert!(read >= last, "the clock never goes backwards");
            last = read;
        }
        assert!(
            last.abs_diff(2_050_000) < 20,
            "a 50 ms offset is corrected within a second, but the clock reads {last}"
        );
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
