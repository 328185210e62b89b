//! Counts a campaign's answered and abandoned calls of one day, and derives how many more calls may
//! be abandoned. A cap that holds on every day also holds over any longer period.

use crate::Timestamp;
use crate::snapshot_encoding::{Result, SnapshotValue};

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct AbandonmentBudget {
    /// The calls that a person answered, including the abandoned ones.
    pub(super) answered: u32,
    pub(super) abandoned: u32,
    /// The end of the day that the counts cover.
    pub(super) day_ends: Timestamp,
}

impl AbandonmentBudget {
    pub(super) fn count_answer(&mut self, is_abandoned: bool) {
        self.answered = self.answered.saturating_add(1);
        self.abandoned = self.abandoned.saturating_add(is_abandoned.into());
    }

    /// Returns how many more calls can be answered and abandoned without exceeding the cap.
    pub(super) fn remaining(self, cap_percent: u32) -> usize {
        self.remaining_fraction(cap_percent) as usize
    }

    /// Returns the remaining budget without rounding it down to whole calls.
    pub(super) fn remaining_fraction(self, cap_percent: u32) -> f64 {
        let cap = u64::from(cap_percent.min(99));
        let allowed = cap * u64::from(self.answered);
        allowed.saturating_sub(100 * u64::from(self.abandoned)) as f64 / (100 - cap) as f64
    }
}

stored! {
    AbandonmentBudget as SavedBudget {
        answered: uint32 = 1,
        abandoned: uint32 = 2,
        day_ends: uint64 = 3 as time,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remaining_budget_is_the_most_that_keeps_the_rate_within_the_cap() {
        for (answered, abandoned) in [(0, 0), (32, 0), (33, 0), (100, 3), (1_000, 7), (5_000, 149)]
        {
            let budget = AbandonmentBudget { answered, abandoned, day_ends: 0 };
            let is_within_cap = |more: u32| 100 * (abandoned + more) <= 3 * (answered + more);
            let remaining = budget.remaining(3) as u32;
            assert!(is_within_cap(remaining) && !is_within_cap(remaining + 1), "{budget:?}");
        }
    }
}
