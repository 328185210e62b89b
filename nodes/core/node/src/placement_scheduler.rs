//! The scheduler that places shard replicas and leaders on nodes. It runs on the leader of the
//! cluster directory (shard 0), polls all nodes, plans with `cluster::replica_placement`, and executes a
//! few steps at a time. It has no durable state, so a new leader simply polls again.

mod cluster_status_view;
mod node_polling;

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use cluster::replica_placement::{
    DesiredNodeState, ObservedClusterState, PlacementLimits, PlacementStep, awaited_learners, plan,
};
use futures::future::join_all;
use proto::v1::{
    ChangeMembers, CreateShard, DropReplica, NodeDescription, OpenReplica, ReplicaChangeRequest,
    TransferLeadership, directory_entry, replica_change_request::ReplicaChange,
    steward_client::StewardClient,
};
use tokio::{
    sync::{Notify, watch},
    time::{Instant, timeout},
};

use crate::{
    cluster_members::node_id, grpc_metadata::call_with_timeout, membership_view::MembershipView,
    metrics::cluster_metrics::ClusterMetrics, poll_timer::next_poll, shard_router::ShardRouter,
};

pub use cluster_status_view::next_shard;
pub(crate) use node_polling::describe_nodes;

/// Poll interval while placement changes are in progress.
const BUSY_POLL_INTERVAL: Duration = Duration::from_millis(150);
/// Poll interval while placement is stable.
const IDLE_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum time that a request waits for the placement scheduler to poll the status of all nodes
/// again.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(4);
/// Timeout for one placement step on a node, such as creating a replica or transferring leadership.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);
/// How long all nodes must have been up before Raft leaders are rebalanced across them. The delay
/// lets elections finish after a restart.
const BALANCE_DELAY: Duration = Duration::from_secs(10);

/// The placement scheduler's latest observations of the cluster. Clones share the same state.
#[derive(Clone, Default)]
pub struct PlacementObservations {
    state: Arc<Mutex<PlacementObservationState>>,
    /// The number of times that the scheduler has finished polling all nodes.
    polls: Arc<watch::Sender<u64>>,
    /// Wakes the scheduler when a request is waiting for the next poll.
    poll_now: Arc<Notify>,
}

#[derive(Default)]
struct PlacementObservationState {
    /// When this node became the leader of the cluster directory (shard 0).
    leader_since: Option<Instant>,
    /// When each node last answered a status poll. An answer counts only if it carries the disk ID
    /// that the node registered with.
    last_response: BTreeMap<u64, Instant>,
    /// A score per node that rises with each poll that finds its disk slow, and falls otherwise.
    slow_disk_score: BTreeMap<u64, u32>,
    /// The time since which all nodes have been up.
    all_up_since: Option<Instant>,
    cluster: ObservedClusterState,
    descriptions: BTreeMap<u64, NodeDescription>,
    next_steps: Vec<String>,
}

impl PlacementObservations {
    fn with<T>(&self, access: impl FnOnce(&mut PlacementObservationState) -> T) -> T {
        access(&mut self.state.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Waits until the scheduler has polled all nodes afresh. Returns false on a timeout, or if
    /// this node does not lead the cluster directory (shard 0).
    pub async fn refresh(&self) -> bool {
        let mut polls = self.polls.subscribe();
        // Wait until two more polls of the nodes have finished. The first may have started before
        // this request, so its data may be stale.
        let wanted = *polls.borrow_and_update() + 2;
        let waiting = async {
            while *polls.borrow_and_update() < wanted {
                self.poll_now.notify_one();
                if polls.changed().await.is_err() {
                    break;
                }
            }
        };
        timeout(REFRESH_TIMEOUT, waiting).await.is_ok() && self.has_polled()
    }

    /// Returns whether this node has polled the other nodes since it became the leader of the
    /// cluster directory (shard 0).
    pub fn has_polled(&self) -> bool {
        self.with(|state| !state.cluster.shards.is_empty())
    }

    /// Returns the time since `node` last answered a status poll. If it has not answered yet,
    /// returns the time since the local node became the leader.
    pub(crate) fn silent_for(&self, node: u64) -> Duration {
        self.with(|state| {
            state
                .last_response
                .get(&node)
                .copied()
                .or(state.leader_since)
                .map_or(Duration::ZERO, |at| at.elapsed())
        })
    }
}

/// The background task that places replicas and leaders. It runs on every node but acts only on the
/// leader of the cluster directory (shard 0).
pub(crate) struct PlacementScheduler {
    pub(crate) shards: ShardRouter,
    pub(crate) limits: PlacementLimits,
    pub(crate) observations: PlacementObservations,
    pub(crate) metrics: ClusterMetrics,
}

/// Logs each node that has gone down or come back between two polls. A node that is missing from
/// `before` counts as having been up. A removed or replaced node is expected to be down.
fn log_availability(before: &ObservedClusterState, now: &ObservedClusterState) {
    for (number, node) in &now.nodes {
        let id = crate::cluster_members::node_id(*number);
        match (before.nodes.get(number).is_none_or(|node| node.up), node.up) {
            (true, false) if node.desired_state != DesiredNodeState::Leave => {
                tracing::warn!(
                    node = id,
                    "the node is down: it does not answer health checks, or its disk is stalled"
                )
            }
            (false, true) => tracing::info!(node = id, "the node is up"),
            _ => {}
        }
    }
}

impl PlacementScheduler {
    /// Polls the cluster and executes placement steps until the node stops.
    pub(crate) async fn run(self) {
        let mut logged_steps = Vec::new();
        loop {
            // Read the membership with a linearizable read. A former leader that was paused then
            // notices that it was replaced, and does not plan from stale data.
            let current = self.shards.queries().read_directory_as_leader(MembershipView::of).await;
            let Ok(membership) = current else {
                self.observations.with(|state| *state = PlacementObservationState::default());
                // This node is not the leader. Count a poll anyway to wake the requests that wait
                // for one, so that they can retry at the leader.
                self.observations.polls.send_modify(|polls| *polls += 1);
                next_poll(IDLE_POLL_INTERVAL / 2).await;
                continue;
            };
            let term = self.shards.queries().term_of(0).await;
            let observed = self.poll_cluster(&membership).await;
            self.observations.with(|state| log_availability(&state.cluster, &observed));
            let steps = if membership.supports_node_registry() {
                plan(&observed, &self.limits)
            } else {
                Vec::new()
            };
            tracing::debug!(?observed, "checking shard placement");
            let waits = awaited_learners(&observed, &self.limits).into_iter();
            let waits =
                waits.map(|(shard, node)| format!("shard {shard}: let learner n{node} catch up"));
            let step_texts: Vec<String> =
                steps.iter().map(ToString::to_string).chain(waits).collect();
            self.observations.with(|state| {
                (state.cluster, state.next_steps) = (observed.clone(), step_texts.clone())
            });
            self.observations.polls.send_modify(|polls| *polls += 1);
            for step_text in
                step_texts.iter().filter(|step_text| !logged_steps.contains(*step_text))
            {
                tracing::info!(step = step_text, "starting a shard placement step");
            }
            logged_steps = step_texts;
            let done =
                join_all(steps.iter().map(|step| self.execute_step(step, &observed, term))).await;
            let mut failed = false;
            for (step, outcome) in steps.iter().zip(done) {
                self.metrics.count_step(step, outcome.is_ok());
                if let Err(why) = outcome {
                    failed = true;
                    tracing::debug!(%step, why, "a shard placement step failed; retrying");
                }
            }
            let moving = observed.shards.values().any(|shard| {
                !shard.outgoing.is_empty()
                    || shard.leader.is_none()
                    || shard.learners.difference(&shard.caught_up).next().is_some()
            });
            let pause = if failed {
                IDLE_POLL_INTERVAL / 2
            } else if steps.is_empty() && !moving {
                IDLE_POLL_INTERVAL
            } else {
                BUSY_POLL_INTERVAL
            };
            let _ = timeout(pause, self.observations.poll_now.notified()).await;
        }
    }

    async fn execute_step(
        &self,
        step: &PlacementStep,
        observed: &ObservedClusterState,
        term: u64,
    ) -> Result<(), String> {
        let shard = step.shard();
        let leader = observed.shards.get(&shard).and_then(|shard| shard.leader);
        let at_leader = leader.ok_or_else(|| "the shard has no leader".to_owned());
        let (node, action) = match step.clone() {
            PlacementStep::CreateReplica { node, initial_voters, .. } => {
                (node, ReplicaChange::Open(OpenReplica { born_with: initial_voters }))
            }
            PlacementStep::DeleteReplica { node, .. } => {
                let seen = observed.shards.get(&shard).ok_or("unknown shard")?;
                let members = seen.voters.union(&seen.learners).copied().collect();
                (
                    node,
                    ReplicaChange::Drop(DropReplica {
                        term: self.term_at(shard, at_leader?),
                        members,
                    }),
                )
            }
            PlacementStep::ChangeMembers { learn, vote, leave, .. } => {
                (at_leader?, ReplicaChange::Change(ChangeMembers { learn, vote, leave }))
            }
            PlacementStep::TransferLeader { to, .. } => {
                (at_leader?, ReplicaChange::Transfer(TransferLeadership { to }))
            }
            PlacementStep::MarkBootstrapped { .. } => {
                let kind = directory_entry::Kind::CreateShard(CreateShard {
                    shard,
                    born_with: Vec::new(),
                });
                let outcome = self.shards.propose(kind, STEP_TIMEOUT).await;
                return outcome
                    .map_err(|error| error.to_string())?
                    .map_err(|rejection| rejection.detail);
            }
        };
        let endpoint = self
            .shards
            .members()
            .get(node)
            .ok_or_else(|| format!("unknown node {}", node_id(node)))?
            .endpoint;
        let mut client = StewardClient::new(self.shards.channels().channel(&endpoint));
        let request = ReplicaChangeRequest { shard, what: Some(action), directory_term: term };
        let reply = call_with_timeout(STEP_TIMEOUT, client.steer(request))
            .await
            .map_err(|status| status.message().to_owned())?;
        if reply.refused.is_empty() { Ok(()) } else { Err(reply.refused) }
    }

    /// Returns the shard's Raft term as the node `leader` reported it in the latest poll, or 0 if
    /// it reported none.
    fn term_at(&self, shard: u32, leader: u64) -> u64 {
        self.observations.with(|state| {
            let replicas =
                state.descriptions.get(&leader).map(|description| description.replicas.as_slice());
            let of_shard =
                replicas.unwrap_or_default().iter().find(|replica| replica.shard == shard);
            of_shard.map_or(0, |replica| replica.term)
        })
    }
}
