//! Generates the timestamps of a tenant's Raft log entries, so that a leader change or a clock jump
//! does not expire ring timeouts.
//!
//! Timestamps continue from the last entry at the rate of the node's clock, and may therefore lag
//! behind it. They catch up only in a `TakeLead` command, which extends the ring timeouts by the
//! same amount.

use crate::monotonic_clock::SLEW_DIVISOR;

/// The clock that timestamps a tenant's Raft log entries, in Unix microseconds.
#[derive(Debug, Default)]
pub(super) struct LogTimestampClock {
    /// Log time minus the node's system time, in microseconds. It is negative after a leader change
    /// or a clock jump, until `release` lets log time catch up.
    ahead_us: i64,
    /// The node's clock at the last reading, in Unix microseconds.
    read_us: u64,
    /// The negative offset (`ahead_us`) that the last `release` cleared. `undo_release` restores it
    /// if Raft refuses the log entry.
    released_us: i64,
}

impl LogTimestampClock {
    /// Starts a leader's term. Time continues from `log_us`, the time of the last entry, which is 0
    /// for an empty log.
    pub(super) fn begin(&mut self, now_us: u64, log_us: u64) {
        let ahead_us = if log_us == 0 { 0 } else { signed(log_us).saturating_sub(signed(now_us)) };
        *self = Self { ahead_us, read_us: now_us, released_us: 0 };
    }

    /// Returns the timestamp for a log entry proposed at system time `now_us`.
    ///
    /// If log time is ahead of system time, it runs slightly slower until the two agree, like NTP
    /// slewing. Stopping it instead would delay every timeout.
    pub(super) fn read(&mut self, now_us: u64) -> u64 {
        self.ahead_us = self.slewed_ahead_us(now_us);
        self.read_us = self.read_us.max(now_us);
        now_us.saturating_add_signed(self.ahead_us)
    }

    /// Returns what [`Self::read`] would return.
    pub(super) fn peek(&self, now_us: u64) -> u64 {
        now_us.saturating_add_signed(self.slewed_ahead_us(now_us))
    }

    fn slewed_ahead_us(&self, now_us: u64) -> i64 {
        let slew_us = signed(now_us.saturating_sub(self.read_us) / SLEW_DIVISOR);
        if self.ahead_us > 0 { (self.ahead_us - slew_us).max(0) } else { self.ahead_us }
    }

    /// Excludes a forward jump of `jump_us` in the system clock from log time. Returns true if log
    /// time is now behind system time.
    pub(super) fn hold(&mut self, jump_us: u64) -> bool {
        self.read_us = self.read_us.saturating_add(jump_us);
        self.ahead_us = self.ahead_us.saturating_sub(signed(jump_us));
        self.ahead_us < 0
    }

    /// Lets log timestamps jump forward to the node's clock if they were held back.
    pub(super) fn release(&mut self) {
        self.released_us = self.ahead_us.min(0);
        self.ahead_us = self.ahead_us.max(0);
    }

    /// Returns to the node's clock at once if log time is ahead, for a `RepairTime` command.
    pub(super) fn set_back(&mut self) {
        self.ahead_us = self.ahead_us.min(0);
    }

    /// Reverts `release`, so that log time lags behind system time again. Call it if the `TakeLead`
    /// command that was to apply the time jump was refused.
    pub(super) fn undo_release(&mut self) {
        self.ahead_us = self.ahead_us.saturating_add(std::mem::take(&mut self.released_us));
    }
}

fn signed(us: u64) -> i64 {
    i64::try_from(us).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn started(now_us: u64, log_us: u64) -> LogTimestampClock {
        let mut time = LogTimestampClock::default();
        time.begin(now_us, log_us);
        time
    }

    #[test]
    fn leaderless_time_is_held_back_until_released() {
        let mut time = started(9_000_000, 2_000_000);
        assert_eq!(time.read(9_500_000), 2_500_000);
        time.release();
        assert_eq!(time.read(9_600_000), 9_600_000);
        time.undo_release();
        assert_eq!(
            time.read(9_700_000),
            2_700_000,
            "time is held back again after the TakeLead entry is refused"
        );
        time.release();
        assert_eq!(time.read(9_800_000), 9_800_000);
    }

    #[test]
    fn previous_leaders_fast_clock_does_not_stop_time() {
        let mut time = started(1_000_000, 3_000_000);
        let mut now_us = 1_000_000;
        let mut last = 3_000_000;
        for _ in 0..100 {
            now_us += 100_000;
            let read = time.read(now_us);
            assert_eq!(read, last + 90_000);
            last = read;
        }
        assert_eq!(
            time.read(now_us + 12_000_000),
            now_us + 12_000_000,
            "log time follows the node's clock once the two agree"
        );
    }

    #[test]
    fn clock_jump_beyond_log_time_is_held_back() {
        let mut time = started(1_000_000, 6_000_000);
        assert!(!time.hold(3_000_000), "a 3 s jump is not held back when log time is 5 s ahead");
        assert_eq!(time.read(4_000_000), 6_000_000);
        assert!(time.hold(10_000_000));
        assert_eq!(time.read(14_000_000), 6_000_000);
        time.release();
        assert_eq!(time.read(14_000_000), 14_000_000);
    }
}
