//! The gateway's clock, which gives Unix time that never goes backwards within a process.

use std::{
    sync::{
        Arc,
        atomic::{AtomicI64, Ordering},
    },
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use tokio::time::Instant;

/// Returns the system time in Unix milliseconds, which jumps when the clock is corrected.
pub(crate) fn system_time_ms() -> u64 {
    let unix = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(unix.as_millis()).unwrap_or(u64::MAX / 2)
}

/// A clock that adds elapsed monotonic time to the wall-clock time at startup.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MonotonicClock {
    started: Instant,
    started_unix_ms: u64,
}

impl MonotonicClock {
    pub(crate) fn start() -> Self {
        Self { started: Instant::now(), started_unix_ms: system_time_ms() }
    }

    pub(crate) fn now_ms(&self) -> u64 {
        let elapsed = u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX / 2);
        self.started_unix_ms.saturating_add(elapsed)
    }

    /// Returns the microseconds since startup.
    pub(crate) fn now_us(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_micros()).unwrap_or(u64::MAX / 2)
    }

    /// Returns the Unix time in microseconds.
    pub(crate) fn unix_us(&self) -> u64 {
        self.started_unix_ms.saturating_mul(1_000).saturating_add(self.now_us())
    }

    /// Converts a Unix time in milliseconds on this clock to an `Instant`, for use as a timer
    /// deadline.
    pub(crate) fn instant_of(&self, unix_ms: u64) -> Instant {
        // Cap the offset at 100 years, which exceeds every timer, so that the addition cannot
        // overflow.
        let ahead_ms = unix_ms.saturating_sub(self.started_unix_ms);
        self.started + Duration::from_millis(ahead_ms.min(100 * 365 * 86_400_000))
    }
}

/// How far the nodes' time is ahead of the [`MonotonicClock`], which is wrong if the system clock was
/// wrong at startup. Clones share the value.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClusterTimeOffset(Arc<AtomicI64>);

impl ClusterTimeOffset {
    /// Takes the median of the nodes' offsets, if there are any.
    pub(crate) fn update(&self, mut offsets_ms: Vec<i64>) {
        offsets_ms.sort_unstable();
        if let Some(&median) = offsets_ms.get(offsets_ms.len() / 2) {
            self.0.store(median, Ordering::Relaxed);
        }
    }

    pub(crate) fn ms(&self) -> i64 {
        self.0.load(Ordering::Relaxed)
    }
}
