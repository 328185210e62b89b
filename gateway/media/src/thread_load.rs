//! Measures how busy a media thread is, and decides when it is too busy for new calls.
//!
//! The load is the share of time that the thread does not spend waiting. Unlike CPU time, it also
//! grows when other processes or a container's CPU limit interrupt the thread's work.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};
use std::time::Duration;

/// The load is the mean of the last two windows, so that a single stall is not an overload.
const WINDOW: Duration = Duration::from_millis(500);
/// An overload ends when the load has fallen to this share of the limit.
const RECOVERY_SHARE: f32 = 0.875;

/// The latest load of one media thread, which other threads read.
#[derive(Debug, Default)]
pub(crate) struct ThreadLoad {
    ratio_bits: AtomicU32,
    is_overloaded: AtomicBool,
}

impl ThreadLoad {
    /// Returns the load, from 0 to 1.
    pub(crate) fn ratio(&self) -> f32 {
        f32::from_bits(self.ratio_bits.load(Relaxed))
    }

    pub(crate) fn is_overloaded(&self) -> bool {
        self.is_overloaded.load(Relaxed)
    }
}

/// Computes a [`ThreadLoad`] on its media thread.
#[derive(Debug)]
pub(crate) struct LoadMeter {
    published: Arc<ThreadLoad>,
    limit: f32,
    busy: Duration,
    elapsed: Duration,
    previous: f32,
}

impl LoadMeter {
    pub(crate) fn new(published: Arc<ThreadLoad>, limit_percent: u8) -> Self {
        let (limit, zero) = (f32::from(limit_percent) / 100.0, Duration::ZERO);
        Self { published, limit, busy: zero, elapsed: zero, previous: 0.0 }
    }

    /// Adds one iteration of the event loop.
    pub(crate) fn record(&mut self, waited: Duration, worked: Duration) {
        self.busy += worked;
        self.elapsed += waited + worked;
        if self.elapsed >= WINDOW {
            let current = self.busy.div_duration_f32(self.elapsed);
            self.publish(f32::midpoint(self.previous, current), current);
        }
    }

    /// Clears the load of a thread that has no legs, and may therefore not run again.
    pub(crate) fn reset(&mut self) {
        self.publish(0.0, 0.0);
    }

    fn publish(&mut self, load: f32, previous: f32) {
        (self.busy, self.elapsed, self.previous) = (Duration::ZERO, Duration::ZERO, previous);
        let was_overloaded = self.published.is_overloaded();
        let is_overloaded = load > self.limit * if was_overloaded { RECOVERY_SHARE } else { 1.0 };
        self.published.ratio_bits.store(load.to_bits(), Relaxed);
        self.published.is_overloaded.store(is_overloaded, Relaxed);
        if is_overloaded && !was_overloaded {
            tracing::warn!(
                load,
                limit = self.limit,
                "a media thread is overloaded, so new calls get 503; add gateways or cores"
            );
        } else if was_overloaded && !is_overloaded {
            tracing::info!(load, "the media thread is no longer overloaded");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns whether the thread is overloaded after each window with these percentages of work.
    fn overloads(percentages: &[u64]) -> Vec<bool> {
        let load = Arc::new(ThreadLoad::default());
        let mut meter = LoadMeter::new(Arc::clone(&load), 80);
        let window = |percent: &u64| {
            let worked = Duration::from_micros(percent * 20);
            (0..250).for_each(|_| meter.record(Duration::from_millis(2) - worked, worked));
            load.is_overloaded()
        };
        percentages.iter().map(window).collect()
    }

    #[test]
    fn overload_starts_above_the_limit_and_ends_well_below_it() {
        assert_eq!(overloads(&[78, 78, 86, 74, 74, 60]), [false, false, true, true, true, false]);
    }

    #[test]
    fn one_stall_is_no_overload_and_an_idle_thread_has_no_load() {
        let load = Arc::new(ThreadLoad::default());
        let mut meter = LoadMeter::new(Arc::clone(&load), 80);
        meter.record(Duration::ZERO, Duration::from_secs(10));
        assert!(!load.is_overloaded());
        meter.record(Duration::ZERO, WINDOW);
        assert!(load.is_overloaded() && load.ratio() > 0.99);
        meter.reset();
        assert!(!load.is_overloaded() && load.ratio() < 0.01);
    }
}
