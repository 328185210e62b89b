//! Metrics about the node's role in the cluster: idle shards, heartbeats, snapshots, tenant moves,
//! placement steps and connections. Labels come from small fixed sets and contain no personal data.

use std::{
    sync::{
        Arc,
        atomic::{AtomicI64, AtomicU64, Ordering},
    },
    time::Duration,
};

use cluster::{
    RaftHostCounters,
    peer_transport::{PeerClientCounters, PeerServiceCounters},
    replica_placement::PlacementStep,
};
use mtls::GrpcListenerCounters;
use prometheus_client::{
    metrics::{counter::Counter, gauge::Gauge},
    registry::Registry,
};

use super::LabelledCounters;
use crate::{
    poll_timer::next_poll,
    resource_limits::{self, ResourceLimit},
};

/// How often the transport's counters are copied into the metrics.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The node's metrics about Raft, snapshots, placement and peer connections.
#[derive(Debug, Clone, Default)]
pub struct ClusterMetrics {
    /// The number of replicas that were idle, with their Raft heartbeats paused, at the last
    /// scrape.
    pub shards_idle: Gauge<i64, AtomicI64>,
    /// Nodes that belong to the cluster, up or not.
    pub members: Gauge<i64, AtomicI64>,
    idle_transitions: Counter,
    wakes_by_silence: Counter,
    heartbeats_sent: Counter,
    invalid_messages: Counter,
    snapshots_taken: Counter,
    snapshots_restored: Counter,
    snapshots_sent: Counter,
    snapshots_abandoned: Counter,
    snapshots_sent_bytes: Counter,
    snapshots_received: Counter,
    snapshots_refused: Counter,
    peer_connects: Counter,
    peer_connection_failures: Counter,
    peer_batches_refused: Counter,
    handshakes: Counter,
    unauthenticated: Counter,
    moves: LabelledCounters,
    steps: LabelledCounters,
    steps_failed: LabelledCounters,
}

impl ClusterMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        registry.register(
            "shards_asleep",
            "Shard replicas on this node that are idle and have paused their own Raft heartbeats",
            self.shards_idle.clone(),
        );
        registry.register(
            "members",
            "Nodes that are members of the cluster, whether they are up or down",
            self.members.clone(),
        );

        let mut counter = |name: &str, help: &str, counter: &Counter| {
            registry.register(name, help, counter.clone())
        };

        // Idle shards.
        counter(
            "shard_sleeps",
            "Number of times that a shard (Raft group) on this node became idle and paused its Raft heartbeats",
            &self.idle_transitions,
        );
        counter(
            "shard_wakes_by_silence",
            "Number of times that an idle shard (Raft group) on this node resumed Raft activity because another node \
             stopped sending heartbeats",
            &self.wakes_by_silence,
        );
        counter(
            "beats_sent",
            "Heartbeat messages sent to other nodes on behalf of idle shards (Raft groups). To save traffic, a node \
             sends one combined heartbeat instead of a separate Raft heartbeat for each idle shard",
            &self.heartbeats_sent,
        );

        // Raft messages and snapshots.
        counter(
            "peer_messages_refused",
            "Raft messages that were rejected because they were invalid or for a shard that has no replica on this \
             node",
            &self.invalid_messages,
        );
        counter(
            "snapshots_taken",
            "Raft snapshots taken to compact a shard's log",
            &self.snapshots_taken,
        );
        counter(
            "snapshots_restored",
            "Number of times that this node replaced a shard replica's state with a snapshot from the Raft leader",
            &self.snapshots_restored,
        );
        counter("snapshots_sent", "Raft snapshots sent to other nodes", &self.snapshots_sent);
        counter(
            "snapshots_given_up",
            "Outgoing Raft snapshots that the receiving node rejected or did not finish receiving",
            &self.snapshots_abandoned,
        );
        counter(
            "snapshots_sent_bytes",
            "Bytes of Raft snapshots sent to other nodes",
            &self.snapshots_sent_bytes,
        );
        counter(
            "snapshots_received",
            "Raft snapshots received from other nodes",
            &self.snapshots_received,
        );
        counter(
            "snapshots_refused",
            "Incoming Raft snapshots that were rejected, corrupt or interrupted",
            &self.snapshots_refused,
        );

        // Connections between nodes.
        counter(
            "peer_connects",
            "Connections opened to other nodes, excluding snapshot transfers. This counter increases while a node is \
             down or the network is unstable",
            &self.peer_connects,
        );
        counter(
            "peer_connection_failures",
            "Raft connections to other nodes that could not be opened or broke",
            &self.peer_connection_failures,
        );
        counter(
            "peer_batches_refused",
            "Batches of Raft messages that this node rejected because the sender belongs to another cluster, the \
             sender's data directory is not the one registered for it, or the batch was addressed to another node",
            &self.peer_batches_refused,
        );
        counter(
            "handshakes",
            "Connections accepted with a valid client certificate",
            &self.handshakes,
        );
        counter(
            "strangers",
            "Unauthenticated connections accepted without a client certificate",
            &self.unauthenticated,
        );

        // Create each series at 0, so that operators can discover the label values.
        for outcome in [ARRIVED, FAILED] {
            self.moves.get_or_create_owned(&[("outcome", outcome)]);
        }
        registry.register(
            "tenant_moves",
            "Moves of a tenant to another shard (Raft group) that this node coordinated, by outcome: `arrived` \
             (succeeded) or `failed`",
            self.moves.clone(),
        );

        // The placement scheduler's steps.
        for step in STEPS {
            self.steps.get_or_create_owned(&[("step", step)]);
            self.steps_failed.get_or_create_owned(&[("step", step)]);
        }
        registry.register(
            "steward_steps",
            "Shard (Raft group) management operations that this node completed while it was the cluster's \
             coordinator. The `step` label names the operation: `open` (create a replica), `drop` (delete a replica), \
             `change` (change Raft membership), `lead` (transfer leadership) or `born` (mark a new shard as started)",
            self.steps.clone(),
        );
        let help = "Operations on shard replicas (such as creating a replica or transferring leadership) that failed \
            and will be retried. The `step` label has the same values as in `cordboard_node_steward_steps_total`";
        registry.register("steward_steps_failed", help, self.steps_failed.clone());
    }

    /// Adds a shard actor's Raft activity since the last call to the metrics. `now` holds the
    /// actor's current counters. `before` holds the previous ones and is updated for the next call.
    pub fn add_raft_counters(&self, before: &mut RaftHostCounters, now: RaftHostCounters) {
        self.idle_transitions.inc_by(now.quiesces - before.quiesces);
        self.wakes_by_silence.inc_by(now.wakes_by_silence - before.wakes_by_silence);
        self.heartbeats_sent.inc_by(now.host_heartbeats - before.host_heartbeats);
        self.invalid_messages.inc_by(now.invalid_messages - before.invalid_messages);
        self.snapshots_taken.inc_by(now.snapshots_taken - before.snapshots_taken);
        self.snapshots_restored.inc_by(now.snapshots_restored - before.snapshots_restored);
        *before = now;
    }

    /// Counts a finished move of a tenant between shards. `arrived` is true if the move succeeded.
    pub fn count_move(&self, arrived: bool) {
        let outcome = if arrived { ARRIVED } else { FAILED };
        self.moves.get_or_create_owned(&[("outcome", outcome)]).inc();
    }

    /// Counts a completed or failed step of the placement scheduler.
    pub fn count_step(&self, step: &PlacementStep, done: bool) {
        let family = if done { &self.steps } else { &self.steps_failed };
        family.get_or_create_owned(&[("step", step_label(step))]).inc();
    }
}

const ARRIVED: &str = "arrived";
const FAILED: &str = "failed";
const STEPS: [&str; 5] = ["open", "drop", "change", "lead", "born"];

const fn step_label(step: &PlacementStep) -> &'static str {
    match step {
        PlacementStep::CreateReplica { .. } => STEPS[0],
        PlacementStep::DeleteReplica { .. } => STEPS[1],
        PlacementStep::ChangeMembers { .. } => STEPS[2],
        PlacementStep::TransferLeader { .. } => STEPS[3],
        PlacementStep::MarkBootstrapped { .. } => STEPS[4],
    }
}

/// The atomic counters of the Raft transport and the gRPC listener, which are periodically copied
/// into the Prometheus metrics.
pub(crate) struct TransportCounters {
    pub(crate) sent: Arc<PeerClientCounters>,
    pub(crate) received: Arc<PeerServiceCounters>,
    pub(crate) listener: Arc<GrpcListenerCounters>,
}

impl TransportCounters {
    /// Copies the counters into the metrics until the node stops.
    pub(crate) async fn run(self, metrics: ClusterMetrics) {
        loop {
            self.copy_into(&metrics);
            next_poll(POLL_INTERVAL).await;
        }
    }

    fn copy_into(&self, metrics: &ClusterMetrics) {
        let Self { sent, received, listener } = self;
        for (counter, count) in [
            (&metrics.snapshots_sent, &sent.snapshots),
            (&metrics.snapshots_abandoned, &sent.snapshots_abandoned),
            (&metrics.snapshots_sent_bytes, &sent.snapshot_bytes),
            (&metrics.peer_connects, &sent.connects),
            (&metrics.peer_connection_failures, &sent.connection_failures),
            (&metrics.snapshots_received, &received.snapshots),
            (&metrics.snapshots_refused, &received.snapshots_failed),
            (&metrics.peer_batches_refused, &received.refused),
            (&metrics.handshakes, &listener.authenticated),
            (&metrics.unauthenticated, &listener.anonymous),
        ] {
            telemetry::raise_counter(counter, value(count));
        }
        for (limit, count) in [
            (ResourceLimit::PeerQueue, &sent.dropped),
            (ResourceLimit::Handshakes, &listener.handshakes_limit),
            (ResourceLimit::UnauthenticatedConnections, &listener.anonymous_limit),
        ] {
            resource_limits::raise_to(limit, value(count));
        }
    }
}

fn value(count: &AtomicU64) -> u64 {
    count.load(Ordering::Relaxed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metrics::NodeMetrics;

    /// Returns the value of the series with this name and labels in the `/metrics` text.
    fn series_value(text: &str, name: &str) -> Option<u64> {
        let found = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        found.and_then(|value| value.parse().ok())
    }

    #[test]
    fn counters_are_exported_without_double_counting() {
        let metrics = NodeMetrics::default();
        let mut before = RaftHostCounters::default();
        for quiesces in [3, 5] {
            let now = RaftHostCounters {
                quiesces,
                wakes_by_silence: 1,
                host_heartbeats: 40,
                invalid_messages: 2,
                ..before
            };
            metrics.cluster.add_raft_counters(&mut before, now);
        }
        let transport = TransportCounters {
            sent: Arc::default(),
            received: Arc::default(),
            listener: Arc::default(),
        };
        transport.sent.snapshots.store(2, Ordering::Relaxed);
        transport.sent.snapshot_bytes.store(900, Ordering::Relaxed);
        transport.sent.dropped.store(5, Ordering::Relaxed);
        transport.received.snapshots_failed.store(4, Ordering::Relaxed);
        transport.listener.authenticated.store(6, Ordering::Relaxed);
        transport.listener.anonymous_limit.store(7, Ordering::Relaxed);
        transport.listener.handshakes_limit.store(8, Ordering::Relaxed);
        for _ in 0..2 {
            transport.copy_into(&metrics.cluster);
        }
        metrics.cluster.count_move(true);
        metrics.cluster.count_step(&PlacementStep::DeleteReplica { node: 1, shard: 2 }, true);
        metrics.cluster.count_step(&PlacementStep::MarkBootstrapped { shard: 2 }, false);
        let text = metrics.text();
        for (name, expected) in [
            ("shards_asleep", 0),
            ("shard_sleeps_total", 5),
            ("shard_wakes_by_silence_total", 1),
            ("beats_sent_total", 40),
            ("peer_messages_refused_total", 2),
            ("snapshots_sent_total", 2),
            ("snapshots_sent_bytes_total", 900),
            ("snapshots_refused_total", 4),
            ("handshakes_total", 6),
            ("limit_reached_total{limit=\"peer_queue\"}", 5),
            ("limit_reached_total{limit=\"strangers\"}", 7),
            ("limit_reached_total{limit=\"handshakes\"}", 8),
            ("tenant_moves_total{outcome=\"arrived\"}", 1),
            ("tenant_moves_total{outcome=\"failed\"}", 0),
            ("steward_steps_total{step=\"drop\"}", 1),
            ("steward_steps_total{step=\"born\"}", 0),
            ("steward_steps_failed_total{step=\"born\"}", 1),
        ] {
            assert_eq!(
                series_value(&text, &format!("cordboard_node_{name}")),
                Some(expected),
                "{name}: {text}"
            );
        }
    }
}
