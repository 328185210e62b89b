//! Copies one shard's records to the history database, in log order and exactly once.
//!
//! The database holds the only durable cursor, and accepts a batch only from a sender that knows it.
//! An exporter therefore needs no state of its own. After a leader change, a lost reply or a restore
//! of the database, its next batch is refused, and it continues from the cursor in the reply.

use std::time::Duration;

use cluster::RaftStoreError;
use history::{ExportCursor, RecordChunk, RecordStore};
use proto::v1::{DataLoss, DatabaseRewind, Record, record::Kind};
use tokio::{sync::watch, task::spawn_blocking, time::Instant};

use super::backlog::{Backlog, pruned_until};

/// The most chunks of the record store in one batch, about 3 MiB. A larger batch has more of each
/// call's records, so the database updates fewer rows and catches up faster. But a batch locks its
/// tenants, and a campaign's request for dial permits can wait only four seconds.
const CHUNKS_PER_BATCH: usize = 12;
/// Pause after a failed attempt.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// Interval at which a leader reads the cursor of an idle shard, in case the database was restored
/// from a backup.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// Interval at which a follower reads the cursor of a busy shard. A follower that becomes the leader
/// during an outage can then still tell how full its buffer is.
const FOLLOWER_INTERVAL: Duration = Duration::from_secs(10);
/// How long the export waits for records that no node has. A node may still be replaying its log.
const GAP_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the export waits for missing records if a node that might have them is down.
const GAP_TIMEOUT_WITH_NODE_DOWN: Duration = Duration::from_secs(600);

/// The database and the other nodes, as one shard's exporter uses them.
pub(super) trait ExportEnvironment {
    /// Writes records and `cursor` if the database holds `previous`, and returns the cursor that it
    /// then holds. With a default `cursor`, it only reads. `follows_gap` says that records between
    /// `previous` and these were lost.
    async fn store(
        &self,
        previous: ExportCursor,
        cursor: ExportCursor,
        records: Vec<Record>,
        follows_gap: bool,
    ) -> Result<ExportCursor, String>;

    /// Asks the other nodes for the earliest records of the log entries `(after, until]`.
    async fn fetch(&self, after: u64, until: u64) -> PeerRecords;

    /// Returns the applied log index, if a quorum confirms that this node leads the shard.
    async fn confirmed_applied_index(&self) -> Option<u64>;

    /// Reports a range of records that will never reach the database.
    async fn report_loss(&self, loss: DataLoss) -> Result<(), String>;

    /// Reports that the database has lost records that it had stored.
    async fn report_rewind(&self, rewind: DatabaseRewind);
}

/// The answer of the other nodes to a request for records.
pub(super) struct PeerRecords {
    pub(super) chunk: Option<RecordChunk>,
    /// True if a node did not answer.
    pub(super) is_node_down: bool,
}

/// The role of this node's replica of a shard.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ReplicaRole {
    Leader { applied: u64 },
    Follower,
}

/// The state of one shard's export, for the metrics and `cordctl status`.
#[derive(Debug, Clone, Default)]
pub(super) struct ExportProgress {
    pub(super) backlog: Backlog,
    /// Why the last attempt failed.
    pub(super) error: Option<String>,
}

/// Exports one shard while this node leads it, and follows its cursor otherwise.
pub(super) struct ShardExporter {
    shard: u32,
    records: RecordStore,
    /// The cursor that the database last returned.
    cursor: Option<ExportCursor>,
    /// The log index up to which nothing remains to be exported. It is `None` until a leader has
    /// found the cursor in its log.
    position: Option<u64>,
    is_leader: bool,
    /// When the cursor must be read again, even if there are no new records.
    cursor_expires: Instant,
    not_before: Instant,
    /// The log index after which the export is waiting for missing records, and since when.
    gap: Option<(u64, Instant)>,
    /// True from the loss of records until the database has been told of it.
    follows_gap: bool,
    /// The cursor that the database had before it went back in time, until the export has passed it.
    rewound_from: Option<ExportCursor>,
    /// What has become of the records that the database lost.
    rewind: DatabaseRewind,
    progress: watch::Sender<ExportProgress>,
}

impl ShardExporter {
    pub(super) fn new(shard: u32, records: RecordStore) -> Self {
        Self {
            shard,
            records,
            cursor: None,
            position: None,
            is_leader: false,
            cursor_expires: Instant::now(),
            not_before: Instant::now(),
            gap: None,
            follows_gap: false,
            rewound_from: None,
            rewind: DatabaseRewind::default(),
            progress: watch::Sender::default(),
        }
    }

    /// Returns a view of the progress, which stays current while `run` is writing.
    pub(super) fn progress(&self) -> watch::Receiver<ExportProgress> {
        self.progress.subscribe()
    }

    /// Makes the next attempt read the cursor first. The database may have been restored while it
    /// was unavailable.
    pub(super) fn expire_cursor(&mut self) {
        self.cursor_expires = Instant::now();
    }

    /// Returns whether `run` has anything to do. It does not read the disk.
    pub(super) fn is_due(&self, role: ReplicaRole) -> bool {
        let (now, is_leader) = (Instant::now(), role != ReplicaRole::Follower);
        let has_new_records =
            || self.exported().is_none_or(|index| self.records.last_index(self.shard) > index);
        is_leader != self.is_leader
            || now >= self.not_before
                && (has_new_records() || is_leader && now >= self.cursor_expires)
    }

    /// Exports everything that the replica has applied, or as much as the database accepts.
    pub(super) async fn run(&mut self, environment: &impl ExportEnvironment, role: ReplicaRole) {
        let is_leader = role != ReplicaRole::Follower;
        if is_leader != self.is_leader {
            (self.is_leader, self.position, self.gap) = (is_leader, None, None);
        }
        let (result, pause) = match role {
            ReplicaRole::Leader { applied } => {
                let result = self.export(environment, applied).await;
                let pause = if result.is_ok() { Duration::ZERO } else { RETRY_DELAY };
                (result, pause)
            }
            // The leader reports a database that cannot be read.
            ReplicaRole::Follower => {
                let _ = self.read_cursor(environment).await;
                (Ok(()), FOLLOWER_INTERVAL)
            }
        };
        let result = result.and(self.measure_backlog().await);
        self.progress.send_modify(|progress| progress.error = result.err());
        self.not_before = Instant::now() + pause;
    }

    /// Returns the log index up to which the records are known to be in the database.
    fn exported(&self) -> Option<u64> {
        self.position.or(self.cursor.map(|cursor| cursor.index))
    }

    async fn export(
        &mut self,
        environment: &impl ExportEnvironment,
        applied: u64,
    ) -> Result<(), String> {
        if self.position.is_none() || Instant::now() >= self.cursor_expires {
            self.read_cursor(environment).await?;
        }
        loop {
            let previous = self.cursor.unwrap_or_default();
            let after = match self.position {
                Some(position) => position,
                None => self.locate(environment, previous).await?,
            };
            self.position = Some(after);
            if self.rewound_from.take_if(|from| after >= from.index.min(applied)).is_some() {
                self.report_rewind(environment).await;
            }
            if after >= applied {
                return Ok(());
            }
            let chunk = self.next_chunk(environment, after, applied).await?;
            let through = chunk.through;
            if let Some(cursor) = ExportCursor::after(&chunk) {
                self.measure_backlog().await?;
                let records = chunk.entries.into_iter().flat_map(|(_, records)| records);
                let records = records.filter(is_exported).collect();
                let stored = environment.store(previous, cursor, records, self.follows_gap);
                // If the reply is lost, the batch may or may not have been committed.
                let stored = stored.await.inspect_err(|_| self.expire_cursor())?;
                self.accept_cursor(stored);
                self.progress.send_modify(|progress| progress.error = None);
                if stored != cursor {
                    // Another leader may be writing, so the caller must check this node's role.
                    self.position = None;
                    self.expire_cursor();
                    return Ok(());
                }
                self.follows_gap = false;
            }
            self.position = Some(through);
        }
    }

    async fn read_cursor(&mut self, environment: &impl ExportEnvironment) -> Result<(), String> {
        let none = ExportCursor::default();
        let stored = environment.store(none, none, Vec::new(), false).await?;
        self.accept_cursor(stored);
        Ok(())
    }

    /// Reports a rewind once the export has written again whatever the nodes still had.
    async fn report_rewind(&mut self, environment: &impl ExportEnvironment) {
        let mut rewind = std::mem::take(&mut self.rewind);
        let which = if rewind.lost.is_empty() { "all" } else { "the later" };
        rewind.recovered.push(format!(
            "{which} CDRs and events of shard {}; their webhooks may repeat",
            self.shard
        ));
        environment.report_rewind(rewind).await;
    }

    fn accept_cursor(&mut self, stored: ExportCursor) {
        // After a quorum recovery, a cursor can have a lower index, but not an earlier time.
        let is_rewound =
            |known: &ExportCursor| stored.index < known.index && stored.at_ms <= known.at_ms;
        if !self.is_leader {
            self.rewound_from = None;
        } else if self.rewound_from.is_none() && self.cursor.as_ref().is_some_and(is_rewound) {
            self.rewound_from = self.cursor;
            self.rewind =
                DatabaseRewind { last_change_ms: stored.at_ms, ..DatabaseRewind::default() };
        }
        if self.cursor != Some(stored) {
            (self.cursor, self.position) = (Some(stored), None);
        }
        self.cursor_expires = Instant::now() + IDLE_CHECK_INTERVAL;
    }

    /// Returns the log index after which the export continues. That is the cursor's index, unless a
    /// quorum recovery has discarded the cursor's entry.
    async fn locate(
        &mut self,
        environment: &impl ExportEnvironment,
        cursor: ExportCursor,
    ) -> Result<u64, String> {
        let Some(before) = cursor.index.checked_sub(1) else { return Ok(0) };
        if ExportCursor::after(&self.read_local(before, cursor.index).await?) == Some(cursor) {
            return Ok(cursor.index);
        }
        // A deposed leader also lacks the entries that its successor has exported.
        let applied = environment.confirmed_applied_index().await;
        let applied = applied.ok_or("the shard's leader is changing")?;
        if applied >= cursor.index {
            let local = self.read_local(before, cursor.index).await?;
            let entry = match local.from == before && local.through == cursor.index {
                true => Some(local),
                false => environment.fetch(before, cursor.index).await.chunk,
            };
            // An entry that no node has any more is too old to have been lost in a recovery.
            if entry.is_none_or(|entry| ExportCursor::after(&entry) == Some(cursor)) {
                return Ok(cursor.index);
            }
        }
        let index =
            self.read(move |it, shard| it.last_index_before_recovery(shard, cursor)).await?;
        tracing::warn!(
            shard = self.shard,
            cursor = cursor.index,
            index,
            "the history database has records that the cluster lost in a quorum recovery; keeping \
             them, and exporting the records that were written after the recovery"
        );
        self.follows_gap = true;
        Ok(index)
    }

    /// Returns the next records of the log entries `(after, until]`. They come from another node if
    /// this node lacks them. A range that no node has is skipped with an empty chunk.
    async fn next_chunk(
        &mut self,
        environment: &impl ExportEnvironment,
        after: u64,
        until: u64,
    ) -> Result<RecordChunk, String> {
        let local = self.read_local(after, until).await?;
        if local.from == after && local.through > after {
            return self.extend_chunk(local, until).await;
        }
        let is_gap = local.from > after;
        let missing_until = if is_gap { local.from.min(until) } else { until };
        let PeerRecords { chunk, is_node_down } = environment.fetch(after, missing_until).await;
        let lost_until = match chunk {
            Some(chunk) if chunk.from == after => return Ok(chunk),
            _ if !is_gap => return Err("cannot read the records on the shard's leader".into()),
            Some(chunk) => chunk.from,
            None => missing_until,
        };

        // Waiting for pruned records would only let more of them be pruned.
        let pruned_until = pruned_until(&self.records, self.shard);
        let through = if pruned_until > after {
            lost_until.min(pruned_until)
        } else {
            self.wait_for_gap(after, is_node_down)?;
            lost_until
        };

        if self.rewound_from.is_some() && self.rewind.lost.is_empty() {
            let lost = format!(
                "the earlier CDRs and events of shard {}, which the nodes no longer hold",
                self.shard
            );
            self.rewind.lost.push(lost);
        }
        // The first export starts with the oldest record that the nodes still hold, so it has lost
        // only what it was already waiting to write.
        let was_waiting = self.progress.borrow().backlog.records > self.records.stored(self.shard);
        if self.cursor != Some(ExportCursor::default()) || was_waiting {
            self.report_loss(environment, after, through, through == pruned_until).await?;
        }
        self.follows_gap = true;
        Ok(RecordChunk { from: through, through, entries: Vec::new() })
    }

    /// Reports the loss of the log entries `(after, through]`. The export passes them only once that
    /// has succeeded. `is_all_pruned` is true if they include all that this node has dropped.
    async fn report_loss(
        &self,
        environment: &impl ExportEnvironment,
        after: u64,
        through: u64,
        is_all_pruned: bool,
    ) -> Result<(), String> {
        let backlog = self.progress.borrow().backlog;
        let dropped = self.read(move |it, shard| backlog.dropped(it, shard, after)).await?;
        // Only a node that had counted the records before it dropped them knows their number.
        let (amount, what) = match is_all_pruned && dropped > 0 {
            true => (dropped, "CDRs and events"),
            false => (through - after, "Raft log entries with their CDRs and events"),
        };
        let from_ms = self.cursor.unwrap_or_default().at_ms;
        let next_ms = self.read(move |it, shard| it.first_time_after(shard, through)).await?;
        let gaps = self.records.gaps(self.shard);
        let until_ms =
            next_ms.or_else(|| gaps.iter().map(|gap| gap.until_ms).max()).unwrap_or(from_ms);

        let source = format!("shard {}", self.shard);
        let loss = DataLoss {
            source,
            what: what.into(),
            amount,
            from_ms,
            until_ms,
            ..DataLoss::default()
        };
        environment.report_loss(loss).await?;
        tracing::error!(
            shard = self.shard,
            from_ms,
            until_ms,
            "records were lost before they reached the history database; if the database was \
             down, give the nodes larger disks or more memory"
        );
        Ok(())
    }

    /// Appends the records that follow on this node, up to a full batch or the log index `until`.
    async fn extend_chunk(
        &self,
        mut batch: RecordChunk,
        until: u64,
    ) -> Result<RecordChunk, String> {
        for _ in 1..CHUNKS_PER_BATCH {
            if batch.through >= until {
                break;
            }
            let next = self.read_local(batch.through, until).await?;
            if next.from != batch.through {
                break;
            }
            batch.through = next.through;
            batch.entries.extend(next.entries);
        }
        Ok(batch)
    }

    /// Fails until the export has waited long enough for the records after the log index `after`.
    fn wait_for_gap(&mut self, after: u64, is_node_down: bool) -> Result<(), String> {
        let (_, since) = match self.gap {
            Some(gap) if gap.0 == after => gap,
            _ => *self.gap.insert((after, Instant::now())),
        };
        let timeout = if is_node_down { GAP_TIMEOUT_WITH_NODE_DOWN } else { GAP_TIMEOUT };
        if since.elapsed() >= timeout {
            return Ok(());
        }
        Err(format!(
            "no running node has the next records of shard {}; start the nodes that are down",
            self.shard
        ))
    }

    async fn measure_backlog(&self) -> Result<(), String> {
        let Some(after) = self.exported() else { return Ok(()) };
        // A cursor that is ahead of this node's log may be from before a quorum recovery.
        let cursor = self.cursor.unwrap_or_default().index;
        let newest = cursor.min(after).min(self.records.last_index(self.shard));
        // The newest exported entry is kept. The pruned range ends only at the next stored record, so
        // the entries without records in between would otherwise look lost.
        self.records.mark_exported(self.shard, newest.saturating_sub(1));

        let known = self.progress.borrow().backlog;
        let backlog = self.read(move |store, shard| known.updated(store, shard, after)).await?;
        self.progress.send_modify(|progress| progress.backlog = backlog);
        Ok(())
    }

    async fn read_local(&self, after: u64, until: u64) -> Result<RecordChunk, String> {
        self.read(move |store, shard| store.read_chunk(shard, after, until)).await
    }

    /// Reads the record store without blocking an async thread.
    async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&RecordStore, u32) -> Result<T, RaftStoreError> + Send + 'static,
    ) -> Result<T, String> {
        let (records, shard) = (self.records.clone(), self.shard);
        let result = spawn_blocking(move || read(&records, shard)).await;
        let result = result.map_err(|_| "this node is stopping")?;
        result.map_err(|error| format!("cannot read the records on the shard's leader: {error}"))
    }
}

/// Returns false for the 15-minute statistics. They are the largest records, and the database
/// computes its totals from the contacts.
const fn is_exported(record: &Record) -> bool {
    !matches!(record.kind, Some(Kind::Interval(_)))
}

#[cfg(test)]
mod tests;
