//! Enforces a trunk's limits on concurrent calls and calls per second. A call stops counting when
//! its `TrunkCallSlot` is dropped, so that the count cannot leak.

use std::sync::{
    Arc,
    atomic::{AtomicU32, Ordering},
};

use crate::{token_bucket::TokenBucket, trunk_config::TrunkConfig};

/// The call count and rate limiter of one trunk on this gateway.
#[derive(Debug)]
pub(super) struct TrunkCallLimiter {
    calls: Arc<AtomicU32>,
    bucket: Option<TokenBucket>,
}

/// One call's share of a trunk's concurrent call limit, released on drop.
#[derive(Debug)]
#[must_use = "dropping this guard releases the call's slot in the trunk limit"]
pub(crate) struct TrunkCallSlot {
    calls: Arc<AtomicU32>,
}

/// The reason why a trunk cannot take a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum TrunkLimitError {
    #[error("the trunk has reached its concurrent call limit")]
    Calls,
    #[error("the trunk has reached its limit of calls per second")]
    Rate,
    #[error("the trunk no longer exists")]
    Removed,
}

impl TrunkCallLimiter {
    pub(super) fn new() -> Self {
        Self { calls: Arc::new(AtomicU32::new(0)), bucket: None }
    }

    pub(super) fn calls(&self) -> u32 {
        self.calls.load(Ordering::Relaxed)
    }

    /// Reserves a slot for a new call if the trunk is below `percent` of its limits. The share is
    /// rounded down, but always allows one call.
    pub(super) fn reserve(
        &mut self,
        now_us: u64,
        trunk: &TrunkConfig,
        percent: u32,
    ) -> Result<TrunkCallSlot, TrunkLimitError> {
        let share = |limit: u32| (limit.saturating_mul(percent) / 100).max(1);
        if trunk.calls_max.is_some_and(|limit| self.calls() >= share(limit)) {
            return Err(TrunkLimitError::Calls);
        }
        if let Some(limit) = trunk.calls_per_second_max {
            let bucket = self.bucket.get_or_insert_with(|| TokenBucket::full(now_us, limit));
            if !bucket.take_above(now_us, limit, limit, limit.saturating_sub(share(limit))) {
                return Err(TrunkLimitError::Rate);
            }
        }
        Ok(self.force_reserve())
    }

    /// Reserves a slot regardless of the trunk's limits.
    pub(super) fn force_reserve(&self) -> TrunkCallSlot {
        self.calls.fetch_add(1, Ordering::Relaxed);
        TrunkCallSlot { calls: Arc::clone(&self.calls) }
    }
}

impl Drop for TrunkCallSlot {
    fn drop(&mut self) {
        self.calls.fetch_sub(1, Ordering::Relaxed);
    }
}
