//! Exports the records of the shards that this node leads to the history database.
//!
//! The export only reads the node's record store, which is also its buffer, so calls never wait for
//! the database. This module attaches the cluster's database, runs a `ShardExporter` for each local
//! replica whenever it has work, and publishes their progress.

mod backlog;
mod cluster_environment;
mod shard_exporter;

use std::{collections::BTreeMap, time::Duration};

use cluster::RaftGroupStatus;
use cluster_version::Feature;
use health::BufferForecast;
use history::RecordStore;
use node::{
    directory::Directory,
    metrics::{campaign_metrics::CampaignMetrics, history_metrics::HistoryMetrics},
    monotonic_clock::now_us,
    poll_timer::next_poll,
    shard_router::ShardRouter,
    task_dispatcher::{DatabaseAttachment, TaskDispatcher},
};
use proto::v1::{HistoryExportStatus, TaskPriority, WorkerCapability, directory_entry::Kind};
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{Instant, sleep},
};

use cluster_environment::ClusterEnvironment;
use shard_exporter::{ExportProgress, ReplicaRole, ShardExporter};

/// Interval between two batches of a shard. It bounds both the delay of a record and the number of
/// commits.
const BATCH_INTERVAL: Duration = Duration::from_millis(250);
/// Interval at which leadership and the database's state are checked while no records are written.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);
/// Interval at which the directory is read while the node starts or a database is being attached.
const STARTUP_INTERVAL: Duration = Duration::from_millis(50);
/// Timeout for committing the database's ID to the directory.
const ATTACH_TIMEOUT: Duration = Duration::from_secs(5);
/// Duration after which an outage is logged. Shorter ones are normal at a restart or an election.
const OUTAGE_LOG_DELAY: Duration = Duration::from_secs(3);

const NEEDS_UPGRADE: &str =
    "a history database requires cluster version 14; run `cordctl upgrade finish`";

/// The background task that exports records.
#[derive(Clone)]
pub(crate) struct HistoryExport {
    pub(crate) shards: ShardRouter,
    pub(crate) records: RecordStore,
    pub(crate) dispatcher: TaskDispatcher,
    pub(crate) metrics: HistoryMetrics,
    pub(crate) campaign_metrics: CampaignMetrics,
}

/// The exporters of this node's replicas for one database.
#[derive(Default)]
struct Exporters {
    cluster: String,
    attachment: DatabaseAttachment,
    shards: BTreeMap<u32, ExporterSlot>,
    running: JoinSet<(u32, ShardExporter)>,
}

struct ExporterSlot {
    /// The exporter, unless it is running.
    idle: Option<ShardExporter>,
    progress: watch::Receiver<ExportProgress>,
    role: ReplicaRole,
}

impl HistoryExport {
    pub(crate) async fn run(self) {
        let (mut exporters, mut written) = (Exporters::default(), self.records.written());
        let (mut outage, mut forecast) = (Outage::default(), BufferForecast::default());
        loop {
            written.mark_unchanged();
            if let Some(replicas) = self.shards.queries().replica_statuses().await {
                self.follow_directory(&mut exporters, replicas.get(&0)).await;
                if matches!(exporters.attachment, DatabaseAttachment::Attached(_)) {
                    self.start_due_exporters(&mut exporters, &replicas);
                }
            }
            let status = self.status(&exporters, &mut forecast);
            outage.update(status.as_ref());
            self.metrics.set(status.as_ref());
            self.shards.queries().set_history_status(status);
            self.wait_for_work(&exporters, &written).await;
        }
    }

    /// Waits for the next batch interval, and then until there may be something to do.
    async fn wait_for_work(&self, exporters: &Exporters, written: &watch::Receiver<Option<u64>>) {
        let deadline = Instant::now() + IDLE_INTERVAL;
        let is_attached = matches!(exporters.attachment, DatabaseAttachment::Attached(_));
        let is_starting = || match exporters.attachment {
            DatabaseAttachment::Unknown => true,
            DatabaseAttachment::Detached => self.dispatcher.has_database(),
            DatabaseAttachment::NeedsUpgrade | DatabaseAttachment::Attached(_) => false,
        };
        loop {
            // An idle node sleeps through the batch intervals.
            if !is_starting() && exporters.running.is_empty() {
                let mut written = written.clone();
                tokio::select! {
                    Ok(()) = written.changed(), if is_attached => {}
                    () = next_poll(IDLE_INTERVAL) => return,
                }
            }
            next_poll(if is_starting() { STARTUP_INTERVAL } else { BATCH_INTERVAL }).await;
            // An exporter that was running could not take the records that arrived meanwhile.
            let is_busy = !exporters.running.is_empty() || written.has_changed().unwrap_or(false);
            if is_starting() || is_attached && is_busy || Instant::now() >= deadline {
                return;
            }
        }
    }

    /// Learns from the directory which database the cluster has. If it has none, proposes the first
    /// one that a worker offers.
    async fn follow_directory(&self, exporters: &mut Exporters, replica: Option<&RaftGroupStatus>) {
        // A replica that is still replaying its log may not know the database or the webhooks.
        let is_caught_up = replica.is_some_and(|replica| {
            replica.leader.is_some()
                && replica.initial_sync_done
                && replica.applied >= replica.committed
        });
        if exporters.attachment == DatabaseAttachment::Unknown && !is_caught_up {
            return;
        }
        let read = self.shards.queries().read_local_directory(database_of);
        let Some(DatabaseView { cluster, cluster_version, attachment, rewinds, suspended_tenants }) =
            read.await.flatten()
        else {
            return;
        };
        self.dispatcher.set_cluster_version(cluster_version);
        self.metrics.set_rewinds(rewinds, suspended_tenants);
        if attachment != exporters.attachment {
            self.dispatcher.set_database(attachment.clone());
            self.records.expect_export(matches!(attachment, DatabaseAttachment::Attached(_)));
            *exporters = Exporters { cluster, attachment, ..Exporters::default() };
        }
        if exporters.attachment == DatabaseAttachment::Detached
            && let Some(id) = self.dispatcher.offered_databases().into_iter().next()
        {
            match self.shards.propose(Kind::AttachDatabase(id.clone()), ATTACH_TIMEOUT).await {
                Ok(Ok(())) => tracing::info!(id, "attached the history database"),
                // Another node may have attached another database first.
                Ok(Err(_)) | Err(_) => sleep(IDLE_INTERVAL).await,
            }
        }
    }

    fn start_due_exporters(
        &self,
        exporters: &mut Exporters,
        replicas: &BTreeMap<u32, RaftGroupStatus>,
    ) {
        while let Some(finished) = exporters.running.try_join_next() {
            if let Ok((shard, exporter)) = finished
                && let Some(slot) = exporters.shards.get_mut(&shard)
            {
                slot.idle = Some(exporter);
            }
        }
        exporters.shards.retain(|shard, slot| replicas.contains_key(shard) || slot.idle.is_none());
        let is_available = self.database_error().is_none();
        for (&shard, replica) in replicas {
            let role = match replica.established {
                true => ReplicaRole::Leader { applied: replica.applied },
                false => ReplicaRole::Follower,
            };
            let slot = exporters.shards.entry(shard).or_insert_with(|| {
                let exporter = ShardExporter::new(shard, self.records.clone());
                ExporterSlot { progress: exporter.progress(), idle: Some(exporter), role }
            });
            slot.role = role;
            if !is_available && let Some(exporter) = &mut slot.idle {
                exporter.expire_cursor();
            }
            let Some(mut exporter) = slot.idle.take_if(|exporter| exporter.is_due(role)) else {
                continue;
            };
            let cluster = exporters.cluster.clone();
            let environment = ClusterEnvironment { export: self.clone(), cluster, shard };
            exporters.running.spawn(async move {
                Box::pin(exporter.run(&environment, role)).await;
                (shard, exporter)
            });
        }
    }

    fn database_error(&self) -> Option<String> {
        let checked = self.dispatcher.check(WorkerCapability::Database, TaskPriority::Background);
        checked.err().map(|error| error.to_string())
    }

    /// Sums up the progress of all exporters, or returns `None` if there is no database.
    fn status(
        &self,
        exporters: &Exporters,
        forecast: &mut BufferForecast,
    ) -> Option<HistoryExportStatus> {
        let is_offered = || !self.dispatcher.offered_databases().is_empty();
        let error = match exporters.attachment {
            DatabaseAttachment::Attached(_) => self.database_error(),
            DatabaseAttachment::Detached if self.dispatcher.has_database() => self.database_error(),
            DatabaseAttachment::NeedsUpgrade if is_offered() => Some(NEEDS_UPGRADE.to_owned()),
            _ => return None,
        };
        let refused_workers = self.dispatcher.refused_database_workers();
        let usage = self.records.usage();
        let backlogs = exporters.shards.values().map(|it| it.progress.borrow().backlog.records);
        let unexported: u64 = backlogs.sum();
        let room = usage.room_beside(unexported);
        let percent = unexported * 100 / (unexported + room).max(1);
        let time_left = forecast.time_left(Instant::now(), room, usage.added);
        let mut status = HistoryExportStatus {
            buffer_percent: percent.min(100) as u32,
            buffer_left_ms: time_left.and_then(|left| left.as_millis().try_into().ok()),
            error: error.unwrap_or_default(),
            quarantined_audio: self.dispatcher.quarantined_audio(),
            refused_workers: u32::try_from(refused_workers).unwrap_or(u32::MAX),
            ..HistoryExportStatus::default()
        };
        let now_ms = now_us() / 1_000;
        for slot in exporters.shards.values().filter(|slot| slot.role != ReplicaRole::Follower) {
            let progress = slot.progress.borrow();
            let lag_ms = progress.backlog.oldest_ms.map_or(0, |at_ms| now_ms.saturating_sub(at_ms));
            status.lag_ms = status.lag_ms.max(lag_ms);
            if let Some(error) = progress.error.as_ref().filter(|_| status.error.is_empty()) {
                status.error.clone_from(error);
            }
        }
        Some(status)
    }
}

/// What the directory says about the history database.
struct DatabaseView {
    cluster: String,
    cluster_version: u32,
    attachment: DatabaseAttachment,
    /// The number of recent rewinds that no admin has acknowledged.
    rewinds: usize,
    suspended_tenants: usize,
}

/// Returns `None` before the cluster is bootstrapped.
fn database_of(directory: &Directory) -> Option<DatabaseView> {
    let attachment = match directory.history_database() {
        Some(id) => DatabaseAttachment::Attached(id.to_owned()),
        None if Feature::HistoryDatabase.is_enabled(directory.cluster_version()) => {
            DatabaseAttachment::Detached
        }
        None => DatabaseAttachment::NeedsUpgrade,
    };
    Some(DatabaseView {
        cluster: directory.identity()?.cluster.clone(),
        cluster_version: directory.cluster_version(),
        attachment,
        rewinds: directory.journal().rewinds(now_us() / 1_000).count(),
        suspended_tenants: directory.journal().suspensions().count(),
    })
}

/// Logs when the export stops or resumes, instead of logging every failed attempt.
#[derive(Default)]
struct Outage {
    since: Option<Instant>,
    logged_error: Option<String>,
}

impl Outage {
    fn update(&mut self, status: Option<&HistoryExportStatus>) {
        let Some(error) = status.map(|status| &status.error).filter(|it| !it.is_empty()) else {
            if std::mem::take(self).logged_error.is_some() && status.is_some() {
                tracing::info!("the history database is available again");
            }
            return;
        };
        let since = self.since.get_or_insert_with(Instant::now);
        if since.elapsed() >= OUTAGE_LOG_DELAY && self.logged_error.as_ref() != Some(error) {
            tracing::warn!(%error, "cannot write to the history database; buffering the records");
            self.logged_error = Some(error.clone());
        }
    }
}
