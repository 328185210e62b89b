//! Spawns the background tasks that keep the replicas in order, which all end when their `JoinSet` is dropped.
//!
//! A task that handles audio runs on the I/O runtime, so that it does not delay calls.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use cluster::LogWriterCounters;
use history::RecordStore;
use mtls::GrpcListenerCounters;
use proto::v1::{AdvanceClock, directory_entry};
use tokio::{sync::mpsc, task::JoinSet};

use super::NodeContext;
use crate::{
    audio_sync::AudioSync,
    cluster_join::{JoinClient, NodeRejected},
    config_distributor::ConfigDistributor,
    directory::Directory,
    membership_sync::MembershipSync,
    metrics::{NodeMetrics, gauge_value},
    monotonic_clock::now_ms,
    node_config::NodeConfig,
    node_vitals::NodeVitals,
    placement_scheduler::PlacementScheduler,
    poll_timer::next_poll,
    readiness_check::JoinTime,
    record_backfill::RecordBackfill,
    shard_router::{ELECTION_WAIT, ShardRouter},
    tenant_moves::TenantMover,
};

/// Spawns all background tasks. The returned channel receives the reason if the cluster rejects
/// this node.
pub(super) fn spawn(
    config: &NodeConfig,
    context: &NodeContext,
    leadership_gained: mpsc::UnboundedReceiver<u32>,
    join_client: JoinClient,
    counters: Arc<LogWriterCounters>,
    joined: JoinTime,
) -> (JoinSet<()>, mpsc::Receiver<NodeRejected>) {
    let NodeContext {
        own_node,
        members,
        owners,
        records,
        replicas,
        shards,
        peers,
        directory,
        membership,
        metrics,
        ..
    } = context;

    // Dropping the set at shutdown ensures that no task outlives the node.
    let mut tasks = JoinSet::new();

    // These tasks keep the members, the replicas and the tenants as the directory says.
    let (rejections, rejection_receiver) = mpsc::channel(1);
    let membership_sync = MembershipSync {
        own_node: *own_node,
        membership: membership.clone(),
        members: members.clone(),
        peers: Arc::clone(peers),
        replicas: replicas.clone(),
        rejections: rejections.clone(),
    };
    let scheduler = PlacementScheduler {
        shards: shards.clone(),
        limits: context.limits.clone(),
        observations: context.cluster_state.clone(),
        metrics: metrics.cluster.clone(),
    };
    let distributor = ConfigDistributor {
        shards: shards.clone(),
        owners: owners.clone(),
        directory: directory.clone(),
        leadership_gained,
        tenant_shards: config.tenant_shards,
        cluster_version: config.rules,
        delivered: BTreeMap::new(),
    };
    let mover = TenantMover {
        shards: shards.clone(),
        owners: owners.clone(),
        directory: directory.clone(),
        metrics: metrics.cluster.clone(),
        arrival_timeout: Duration::from_millis(config.arrival_max_ms),
    };
    tasks.spawn(membership_sync.run());
    tasks.spawn(scheduler.run());
    tasks.spawn(join_client.run(
        membership.clone(),
        replicas.clone(),
        Arc::clone(peers),
        rejections,
        joined,
    ));
    tasks.spawn(distributor.run());
    tasks.spawn(mover.run());
    tasks.spawn_on(context.encryption.clone().run(), &context.io_runtime);
    tasks.spawn(config.trust.clone().watch());
    tasks.spawn(follow_directory_time(shards.clone(), records.clone()));

    // Records are copied between the nodes.
    if config.fill_every_ms > 0 {
        let backfill = RecordBackfill {
            own_node: *own_node,
            records: records.clone(),
            owners: owners.clone(),
            members: members.clone(),
            channels: shards.channels().clone(),
            scan_interval: Duration::from_millis(config.fill_every_ms),
        };
        tasks.spawn(backfill.run());
    }

    // Audio files and erasures must reach every node's disk.
    let audio = AudioSync {
        audio_store: context.audio_store.clone(),
        directory: directory.clone(),
        metrics: Arc::clone(metrics),
    };
    tasks.spawn_on(audio.run(), &context.io_runtime);
    tasks.spawn(context.erasure.clone().run());

    tasks.spawn_on(context.dependencies.clone().run(), &context.io_runtime);

    // Other threads only count, so these tasks copy their counters.
    let listener = config.trust.counters();
    tasks.spawn(export_counters(
        Arc::clone(&counters),
        listener,
        records.clone(),
        Arc::clone(metrics),
    ));
    tasks.spawn(watch_disk(counters, context.queries.vitals().clone()));
    (tasks, rejection_receiver)
}

/// Keeps the time of an idle directory current, and passes the time for retention to the record store.
async fn follow_directory_time(shards: ShardRouter, records: RecordStore) {
    loop {
        next_poll(Duration::from_secs(1)).await;
        let read =
            |it: &Directory| (it.needs_heartbeat(now_ms()), it.retention_time_ms(it.now_ms()));
        let Some((is_idle, retention_ms)) = shards.queries().read_local_directory(read).await
        else {
            continue;
        };

        records.set_retention_time(retention_ms);
        if is_idle && shards.queries().read_directory_as_leader(|_| ()).await.is_ok() {
            // After a failure, the next round tries again.
            let heartbeat = directory_entry::Kind::AdvanceClock(AdvanceClock {});
            let _ = shards.propose(heartbeat, ELECTION_WAIT).await;
        }
    }
}

/// Periodically stores the mean duration of Raft log flushes, by which the placement scheduler
/// detects slow disks, and logs when the disk stalls or recovers.
async fn watch_disk(counters: Arc<LogWriterCounters>, vitals: NodeVitals) {
    let now =
        || (counters.flushes.load(Ordering::Relaxed), counters.flush_us.load(Ordering::Relaxed));
    let mut before = now();
    let mut was_stalled = false;
    loop {
        next_poll(Duration::from_secs(2)).await;
        let after = now();
        // Keep the previous value if there were no flushes.
        if let Some(mean) = (after.1 - before.1).checked_div(after.0 - before.0) {
            vitals.set_mean_flush_us(mean);
        }
        before = after;

        let is_stalled = vitals.disk_stall().is_some();
        if is_stalled && !was_stalled {
            tracing::warn!(
                "the disk does not finish a write of the Raft log, so this node leaves its shards to \
                 the others; check the volume of --dir"
            );
        } else if was_stalled && !is_stalled {
            tracing::info!("the disk responds again");
        }
        was_stalled = is_stalled;
    }
}

async fn export_counters(
    counters: Arc<LogWriterCounters>,
    listener: Arc<GrpcListenerCounters>,
    records: RecordStore,
    metrics: Arc<NodeMetrics>,
) {
    let value = |count: &AtomicU64| count.load(Ordering::Relaxed);
    loop {
        metrics.log_flushes.set(value(&counters.flushes));
        metrics.machine.set_flush_time_us(value(&counters.flush_us));
        metrics.log_batches.set(value(&counters.batches));
        metrics.records_buffered.set(gauge_value(records.buffered()));
        metrics.connections_refused.set(value(&listener.refused));
        next_poll(Duration::from_secs(1)).await;
    }
}
