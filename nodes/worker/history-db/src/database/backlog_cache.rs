//! Remembers the size of a large backlog of jobs, which is expensive to count.
//!
//! Workers look for due jobs twice a second, and report the backlog for the metrics. Counting one
//! tenant's large backlog each time would delay the jobs of all others.

use std::sync::{Arc, Mutex, PoisonError};

use crate::Error;

/// A smaller backlog is counted every time.
const CACHED_JOBS_MIN: u64 = 1_000;
const LIFETIME_MS: u64 = 10_000;

/// The number of jobs, and details such as since when the oldest has waited.
type Backlog<T> = (u64, T);

/// The latest count with its time. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct BacklogCache<T = u64>(Arc<Mutex<(Backlog<T>, u64)>>);

impl<T: Clone + Send> BacklogCache<T> {
    /// Returns a recent count of a large backlog, or else awaits `count`.
    pub(crate) async fn get(
        &self,
        now_ms: u64,
        count: impl Future<Output = Result<Backlog<T>, Error>>,
    ) -> Result<Backlog<T>, Error> {
        let latest = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (backlog, counted_ms) = latest().clone();
        if backlog.0 >= CACHED_JOBS_MIN && now_ms.abs_diff(counted_ms) < LIFETIME_MS {
            return Ok(backlog);
        }

        let backlog = count.await?;
        *latest() = (backlog.clone(), now_ms);
        Ok(backlog)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_a_large_backlog_is_reused_and_not_for_long() {
        let cache = BacklogCache::default();
        for (now_ms, jobs, reported) in
            [(0, 999, 999), (1, 1_000, 1_000), (10_000, 5, 1_000), (10_001, 5, 5), (10_002, 0, 0)]
        {
            assert_eq!(cache.get(now_ms, async { Ok((jobs, 0)) }).await, Ok((reported, 0)));
        }
    }
}
