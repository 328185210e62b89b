//! Keeps count of the time that a log has skipped (ADR 0156).

use crate::v1::TimeJump;

impl TimeJump {
    /// The longest time between two entries that is not a jump. An idle log gets one every 15 minutes.
    pub const STEP_MS_MAX: u64 = 3_600_000;

    /// Returns the jumps after the log's time has moved from `from_ms`, which is 0 in a new log, to `to_ms`.
    #[must_use]
    pub const fn after_step(self, from_ms: u64, to_ms: u64) -> Self {
        let step_ms = to_ms.saturating_sub(from_ms);
        if from_ms == 0 || step_ms <= Self::STEP_MS_MAX {
            return self;
        }
        Self {
            from_ms: if self.skipped_ms == 0 { from_ms } else { self.from_ms },
            skipped_ms: self.skipped_ms.saturating_add(step_ms),
        }
    }

    /// Returns the latest time that a repair to `now_ms` takes to be right. If the jump is not known,
    /// because an earlier release made it or an admin confirmed it, that is an hour ago.
    #[must_use]
    pub fn last_right_ms(self, now_ms: u64) -> u64 {
        match self.skipped_ms {
            0 => now_ms.saturating_sub(Self::STEP_MS_MAX),
            _ => self.from_ms.min(now_ms),
        }
    }

    /// Returns the value for a snapshot, which has none unless time was skipped.
    #[must_use]
    pub fn saved(self) -> Option<Self> {
        (self.skipped_ms > 0).then_some(self)
    }
}
