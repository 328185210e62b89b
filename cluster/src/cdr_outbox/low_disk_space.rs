//! Decides which records to delete while disk space is low, even if they have not been exported.

use std::{
    sync::PoisonError,
    time::{Duration, Instant},
};

use super::{CdrOutbox, PRUNE_SLACK_MAX, PSEUDO_SHARD_MIN};
use crate::disk_space::DiskSpace;

/// Minimum number of records pruned at once when disk space is low, to avoid frequent scans.
const PRUNE_BATCH_MIN: u64 = 1_000;
/// When disk space becomes low, the number of stored records is divided by this value to decide how
/// many to delete. A value of 4 deletes a quarter of them.
pub(super) const LOW_SPACE_PRUNE_DIVISOR: u64 = 4;
/// Interval between checks of free disk space. Heavy write traffic triggers extra checks.
const SPACE_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Tracks whether disk space is low, and how many records must be pruned as a result.
#[derive(Default)]
pub(super) struct LowDiskSpaceState {
    checked_at: Option<Instant>,
    /// Records added since the last disk space check.
    added_since_check: u64,
    is_low: bool,
    prune_backlog: u64,
}

impl CdrOutbox {
    /// Returns the shard from which old records should be deleted to save disk space, and how many,
    /// or `None` if no deletion is due. `added` is the number of records that were just stored.
    /// While disk space is low, each new record causes an old one to be deleted.
    pub fn records_to_prune(&self, added: u64) -> Option<(u32, u64)> {
        let mut low_space = self.low_space.lock().unwrap_or_else(PoisonError::into_inner);
        low_space.added_since_check += added;
        if low_space.added_since_check >= PRUNE_BATCH_MIN
            || low_space
                .checked_at
                .is_none_or(|checked_at| checked_at.elapsed() >= SPACE_CHECK_INTERVAL)
        {
            // If free space cannot be measured, assume that there is enough. If the disk is broken,
            // a write will soon report that anyway.
            let is_low = self.measure_disk().is_some_and(DiskSpace::is_low);
            // When disk space has just become low, prune a large share of the records at once,
            // because the database needs free space to reclaim deleted rows.
            let became_low = is_low && !low_space.is_low;
            let prune_backlog = if became_low {
                self.stored() / LOW_SPACE_PRUNE_DIVISOR
            } else {
                low_space.prune_backlog
            };
            *low_space = LowDiskSpaceState {
                checked_at: Some(Instant::now()),
                added_since_check: 0,
                is_low,
                prune_backlog,
            };
        }

        low_space.prune_backlog =
            if low_space.is_low { low_space.prune_backlog + added } else { 0 };
        if low_space.prune_backlog < PRUNE_BATCH_MIN {
            return None;
        }

        // Choose the shard with the most records, preferring ordinary shards to long-term
        // statistics. Delete at most half of its records now, and leave the other pending deletions
        // for the next call.
        let counts = self.counts();
        let many = counts.iter().filter(|(_, total)| total.records > 2 * PRUNE_BATCH_MIN);
        let (shard, total) =
            many.max_by_key(|(shard, total)| (**shard < PSEUDO_SHARD_MIN, total.records))?;
        let now = low_space.prune_backlog.min(total.records / 2).min(PRUNE_SLACK_MAX);
        low_space.prune_backlog -= now;
        Some((*shard, now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cdr_outbox::{CdrOutboxLimits, OutboxUsage, TaggedOutboxRecord};

    fn on_full_disk() -> (tempfile::TempDir, CdrOutbox) {
        let folder = tempfile::tempdir().expect("the temporary directory is created");
        let limits = CdrOutboxLimits {
            disk_space: |_| Ok(DiskSpace { size: 100, free: 1 }),
            ..CdrOutboxLimits::default()
        };
        let outbox =
            CdrOutbox::open(&folder.path().join("outbox"), limits).expect("the storage opens");
        (folder, outbox)
    }

    #[test]
    fn a_large_outbox_is_pruned_in_bounded_steps() {
        let (_folder, outbox) = on_full_disk();
        let many = vec![TaggedOutboxRecord { tag: b"", record: b"." }; 10_000];
        for index in 0..30 {
            outbox.put(1, index, &many).expect("the records are stored");
        }
        let steps = [(); 3].map(|()| outbox.records_to_prune(0));
        assert_eq!(steps, [Some((1, 62_500)), Some((1, 12_500)), None]);
        assert_eq!([225_000, 300_000].map(|it| outbox.usage().room_beside(it)), [75_000, 0]);
        let before = OutboxUsage { room: 4, ..outbox.usage() };
        assert_eq!([200_000, 300_000].map(|it| before.room_beside(it)), [25_003, 4]);
    }

    #[test]
    fn low_space_pruning_spreads_across_shards() {
        const SHARDS: u64 = 10;
        let (_folder, outbox) = on_full_disk();
        let many = vec![TaggedOutboxRecord { tag: b"", record: b"." }; 100];
        for index in 0..SHARDS * 30 {
            outbox.put((index % SHARDS) as u32, index, &many).expect("the records are stored");
        }
        while let Some((shard, prune_backlog)) = outbox.records_to_prune(0) {
            outbox.prune(shard, prune_backlog).expect("the records are pruned");
        }
        let kept: u64 = (0..SHARDS as u32).map(|shard| outbox.len(shard)).sum();
        assert!(
            (20_000..=24_000).contains(&kept),
            "about a quarter of the 30,000 records is pruned, but {kept} remain"
        );
    }
}
