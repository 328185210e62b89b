//! Limits the memory of voice bot sessions, so that one tenant's bot cannot exhaust a gateway that
//! other tenants share.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// The memory that every session may use, which holds about a minute of audio.
const GUARANTEED_BYTES: usize = 1 << 20;
/// The most memory that one session may use. It holds the largest message and full playback
/// buffers.
const SESSION_BYTES_MAX: usize = 20 << 20;
/// The memory that all sessions together may use beyond their `GUARANTEED_BYTES`.
const SHARED_BYTES_MAX: usize = 256 << 20;

/// Counts the bytes of `SHARED_BYTES_MAX` that are in use.
#[derive(Default)]
pub(super) struct BotMemoryBudget(AtomicUsize);

/// One session's share of the budget, which is returned on drop.
pub(super) struct BotMemoryLease<'a> {
    budget: &'a BotMemoryBudget,
    shared_bytes: usize,
}

impl BotMemoryBudget {
    pub(super) const fn lease(&self) -> BotMemoryLease<'_> {
        BotMemoryLease { budget: self, shared_bytes: 0 }
    }
}

impl BotMemoryLease<'_> {
    /// Records that the session now uses `bytes`. Returns false if it has grown beyond a limit, in
    /// which case the session must end.
    pub(super) fn resize(&mut self, bytes: usize) -> bool {
        let wanted = bytes.saturating_sub(GUARANTEED_BYTES);
        let held = std::mem::replace(&mut self.shared_bytes, wanted);
        if wanted <= held {
            self.budget.0.fetch_sub(held - wanted, Relaxed);
            return true;
        }
        let total = self.budget.0.fetch_add(wanted - held, Relaxed) + (wanted - held);
        bytes <= SESSION_BYTES_MAX && total <= SHARED_BYTES_MAX
    }
}

impl Drop for BotMemoryLease<'_> {
    fn drop(&mut self) {
        self.resize(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exhausted_budget_affects_only_sessions_that_grow_beyond_the_guarantee() {
        let budget = BotMemoryBudget::default();
        assert!(!budget.lease().resize(SESSION_BYTES_MAX + 1));
        let mut large: Vec<_> = (0..16).map(|_| budget.lease()).collect();
        assert!(large.iter_mut().all(|lease| lease.resize(17 << 20)));
        assert!(!budget.lease().resize(GUARANTEED_BYTES + 1));
        assert!(budget.lease().resize(GUARANTEED_BYTES));
        assert!(large[0].resize(17 << 20));
        large.pop();
        assert!(budget.lease().resize(17 << 20));
        drop(large);
        assert_eq!(budget.0.load(Relaxed), 0);
    }
}
