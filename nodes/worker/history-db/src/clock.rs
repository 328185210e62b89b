//! A worker's time, which is the cluster's even if its machine's clock is wrong (ADR 0058).
//!
//! Leases, expiry and stored times are shared between workers, so one wrong clock would spoil them
//! for all. A worker therefore keeps the last time that a node has sent, and advances it with the
//! monotonic clock. It uses its system clock only while that agrees.

use std::{
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant, SystemTime},
};

/// Two times agree if they differ by no more than this.
const TOLERANCE_MS: u64 = 2_000;
/// How long the readings must stay behind before the time goes back. A single one may only be late,
/// for example because the worker was paused.
const SETBACK_DELAY: Duration = Duration::from_secs(10);

static CLOCK: Mutex<ClusterClock> = Mutex::new(ClusterClock::UNSET);

/// Who has sent a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Source {
    /// The directory's leader, which has compared its time with the other nodes'.
    Leader,
    /// Any node, including one that has just started with a wrong clock.
    AnyNode,
}

struct ClusterClock {
    /// The last accepted reading in Unix milliseconds, and when it arrived.
    reading: Option<(u64, Instant)>,
    /// Since when the leader's readings have been behind.
    behind_since: Option<Instant>,
    has_heard_leader: bool,
}

/// Returns the current time in Unix milliseconds.
#[must_use]
pub fn now_ms() -> u64 {
    clock().read(Instant::now(), system_ms())
}

/// Takes note of the time at which a node has sent a message. An earlier release sends 0.
pub fn observe(sent_at_ms: u64, source: Source) {
    if sent_at_ms != 0 {
        clock().observe(sent_at_ms, source, Instant::now(), system_ms());
    }
}

impl ClusterClock {
    const UNSET: Self = Self { reading: None, behind_since: None, has_heard_leader: false };

    fn read(&self, now: Instant, system_ms: u64) -> u64 {
        let Some((reading_ms, at)) = self.reading else { return system_ms };
        let cluster_ms = reading_ms.saturating_add(millis(now.saturating_duration_since(at)));
        if cluster_ms.abs_diff(system_ms) <= TOLERANCE_MS { system_ms } else { cluster_ms }
    }

    fn observe(&mut self, sent_at_ms: u64, source: Source, now: Instant, system_ms: u64) {
        let is_confirmed = sent_at_ms.abs_diff(system_ms) <= TOLERANCE_MS;
        let is_accepted = match source {
            _ if is_confirmed => true,
            Source::AnyNode => self.reading.is_none(),
            Source::Leader => {
                !self.has_heard_leader
                    || sent_at_ms >= self.read(now, system_ms)
                    || now - *self.behind_since.get_or_insert(now) >= SETBACK_DELAY
            }
        };
        if is_accepted {
            self.reading = Some((sent_at_ms, now));
            self.behind_since = None;
            self.has_heard_leader |= source == Source::Leader;
        }
    }
}

fn clock() -> MutexGuard<'static, ClusterClock> {
    CLOCK.lock().unwrap_or_else(PoisonError::into_inner)
}

fn system_ms() -> u64 {
    millis(SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default())
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_wrong_clock_or_late_message_does_not_move_the_time() {
        let start = Instant::now();
        let mut clock = ClusterClock::UNSET;
        clock.observe(100_000, Source::Leader, start, 100_005);
        assert_eq!(clock.read(start, 100_005), 100_005);
        assert_eq!(clock.read(start + Duration::from_secs(1), 900_000), 101_000);

        clock.observe(900_000, Source::AnyNode, start, 100_005);
        clock.observe(50_000, Source::Leader, start, 100_005);
        assert_eq!(clock.read(start, 100_005), 100_005);

        // A leader that stays behind has corrected its time.
        clock.observe(60_000, Source::Leader, start + SETBACK_DELAY, 110_005);
        assert_eq!(clock.read(start + SETBACK_DELAY, 110_005), 60_000);
    }
}
