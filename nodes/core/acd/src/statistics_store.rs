//! Tracks when the current statistics interval and the current day end, and holds the call counts
//! for each caller region.

use std::collections::BTreeMap;

use crate::business_hours::midnight_after;
use crate::call_statistics::Counts;
use crate::commands::{CommandRejection, wrong_state};
use crate::config_document::Zone;
use crate::tenant_limits::INTERVAL_MS;
use crate::timer_queue::{TenantTimer, TimerQueue};
use crate::{Name, Timestamp};

/// The tenant-wide statistics state. Agents, queues and DIDs keep their own counts.
#[derive(Clone, Debug, Default)]
pub(crate) struct StatisticsStore {
    /// The end of the current statistics interval, or 0 before the first Raft log entry is applied.
    interval_ends: Timestamp,
    /// The end of the current day in the tenant's time zone.
    day_ends: Timestamp,
    /// The current interval's statistics, by the caller's region.
    region_counts: BTreeMap<Name, Counts>,
    /// The progress of importing statistics from a backup: the backup's timestamp and the number of
    /// chunks imported so far.
    imported: (Timestamp, u32),
}

impl StatisticsStore {
    /// Creates the statistics state from the values in a snapshot.
    pub(crate) fn restore(
        interval_ends: Timestamp,
        day_ends: Timestamp,
        region_counts: BTreeMap<Name, Counts>,
        imported: (Timestamp, u32),
    ) -> Self {
        StatisticsStore { interval_ends, day_ends, region_counts, imported }
    }

    pub(crate) fn interval_ends(&self) -> Timestamp {
        self.interval_ends
    }

    pub(crate) fn day_ends(&self) -> Timestamp {
        self.day_ends
    }

    /// Starts the interval that contains `now`.
    pub(crate) fn begin_interval(&mut self, now: Timestamp, timers: &mut TimerQueue) {
        debug_assert!(self.interval_ends <= now, "the previous interval must have ended");
        self.interval_ends = now - now % INTERVAL_MS + INTERVAL_MS;
        timers.set(self.interval_ends, TenantTimer::Interval);
    }

    /// Starts a day that lasts until the next midnight in `zone`.
    pub(crate) fn begin_day(
        &mut self,
        now: Timestamp,
        zone: Option<&Zone>,
        timers: &mut TimerQueue,
    ) {
        self.day_ends = midnight_after(zone, now);
        timers.set(self.day_ends, TenantTimer::Interval);
    }

    pub(crate) fn region_counts(&self) -> &BTreeMap<Name, Counts> {
        &self.region_counts
    }

    pub(crate) fn region_counts_mut(&mut self, region: Name) -> &mut Counts {
        self.region_counts.entry(region).or_default()
    }

    pub(crate) fn take_region_counts(&mut self) -> BTreeMap<Name, Counts> {
        std::mem::take(&mut self.region_counts)
    }

    pub(crate) fn imported(&self) -> (Timestamp, u32) {
        self.imported
    }

    /// Returns false for a chunk that has been imported before.
    pub(crate) fn count_import(
        &mut self,
        backup_ms: u64,
        chunk: u32,
    ) -> Result<bool, CommandRejection> {
        let next = if self.imported.0 == backup_ms { self.imported.1 } else { 0 };
        if chunk > next {
            return wrong_state(
                "cannot restore statistics from the backup: an earlier chunk of the data is missing",
            );
        }
        self.imported = (backup_ms, next.max(chunk.saturating_add(1)));
        Ok(chunk == next)
    }
}
