//! Decides on which nodes each shard's replicas and leader should run. A plan depends only on the
//! observed cluster state, and nothing is kept between plans.
//!
//! Shard 0, called the directory, stores the configuration and the cluster membership, so every
//! node should have a replica of it. Up to [`PlacementLimits::directory_voters`] of these replicas
//! are voters and the rest are learners.
//!
//! Every other shard should have [`PlacementLimits::replicas`] replicas, in different failure zones
//! where possible.

mod leader_balancing;
mod replica_move_steps;
mod target_voters;
#[cfg(test)]
mod tests;

pub use target_voters::round_down_to_odd;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The observed state of the cluster, which is the input of the placement planner.
#[derive(Debug, Clone, Default)]
pub struct ObservedClusterState {
    /// All known nodes, by ID.
    pub nodes: BTreeMap<u64, ObservedNode>,
    /// All shards, by number.
    pub shards: BTreeMap<u32, ObservedShard>,
    /// Whether the planner may transfer leadership merely to spread leaders evenly over the nodes.
    /// This is true only once all nodes have been up for a while.
    pub balance_leaders: bool,
}

/// The state that an operator has requested for a node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum DesiredNodeState {
    /// The node stays in service and gets its share of shard replicas.
    #[default]
    Stay,
    /// The node gives up all replicas except that of shard 0, which stores the cluster's
    /// configuration and membership.
    Drain,
    /// The node holds no replicas.
    Leave,
}

/// The observed state of a node.
#[derive(Debug, Clone, Default)]
pub struct ObservedNode {
    /// The node's failure zone, such as an availability zone. All nodes with an empty zone count as
    /// being in the same one.
    pub zone: String,
    /// The state that an operator has requested for the node.
    pub desired_state: DesiredNodeState,
    /// The node that should preferably take over this node's replicas.
    pub replacement: Option<u64>,
    /// True if the node responds and still has the disk ID that the cluster has registered for it.
    pub up: bool,
    /// Time for which the node has been down, in milliseconds.
    pub down_ms: u64,
    /// True if the node's disk is much slower than those of the other nodes.
    pub slow: bool,
    /// True if a majority of the nodes agree that this node's system clock is wrong.
    pub has_wrong_clock: bool,
    /// True if the node is out of file descriptors, so that gateways cannot connect to it.
    pub lacks_file_descriptors: bool,
    /// The shards of which the node stores a replica, whether or not it is a member of their Raft
    /// groups.
    pub replicas: BTreeSet<u32>,
}

/// The observed state of a shard, as reported by its leader.
#[derive(Debug, Clone, Default)]
pub struct ObservedShard {
    /// The leader's node ID. Without a leader, the planner can only wait or bootstrap the shard.
    pub leader: Option<u64>,
    /// The voters' node IDs.
    pub voters: BTreeSet<u64>,
    /// The previous voters during a joint membership change; otherwise empty.
    pub outgoing: BTreeSet<u64>,
    /// The learners' node IDs.
    pub learners: BTreeSet<u64>,
    /// Members that are responding to the leader, including the leader.
    pub active: BTreeSet<u64>,
    /// Active members whose log is nearly as long as the leader's, including the leader.
    pub caught_up: BTreeSet<u64>,
    /// The initial voters while the shard is bootstrapping; otherwise empty.
    pub initial_voters: BTreeSet<u64>,
}

/// Replica counts and limits for the placement planner.
#[derive(Debug, Clone)]
pub struct PlacementLimits {
    /// Target number of voters per shard.
    pub replicas: usize,
    /// The maximum number of voters in shard 0, which stores the cluster's configuration and
    /// membership.
    pub directory_voters: usize,
    /// Downtime in milliseconds after which a node is replaced, if another node is available.
    pub replace_after_ms: u64,
    /// Maximum shards whose replicas move concurrently, excluding shard 0.
    pub moves_max: usize,
}

impl Default for PlacementLimits {
    fn default() -> Self {
        Self { replicas: 3, directory_voters: 5, replace_after_ms: 300_000, moves_max: 4 }
    }
}

/// One idempotent action of a placement plan.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum PlacementStep {
    /// Creates a replica on a node.
    CreateReplica {
        /// The node that gets the replica.
        node: u64,
        /// The shard number.
        shard: u32,
        /// The initial voters, if the shard is new. The list is empty if the replica joins an
        /// existing shard, in which case it waits to be contacted by the leader.
        initial_voters: Vec<u64>,
    },
    /// Deletes a node's replica of a shard after the node has been removed from the shard's Raft
    /// group.
    DeleteReplica {
        /// The node that has the replica.
        node: u64,
        /// The shard number.
        shard: u32,
    },
    /// Changes a shard's membership by joint consensus.
    ChangeMembers {
        /// The shard number.
        shard: u32,
        /// Nodes to add as learners or demote to learners.
        learn: Vec<u64>,
        /// Nodes to promote to voters.
        vote: Vec<u64>,
        /// Nodes to remove.
        leave: Vec<u64>,
    },
    /// Transfers leadership to another voter.
    TransferLeader {
        /// The shard number.
        shard: u32,
        /// The new leader's node ID.
        to: u64,
    },
    /// Records that a new shard has finished starting, because it now has a leader and a quorum.
    /// This clears the shard's list of initial voters, so that it is never bootstrapped again.
    MarkBootstrapped {
        /// The shard number.
        shard: u32,
    },
}

impl PlacementStep {
    /// Returns the shard that this step affects.
    #[must_use]
    pub const fn shard(&self) -> u32 {
        match self {
            Self::CreateReplica { shard, .. }
            | Self::DeleteReplica { shard, .. }
            | Self::ChangeMembers { shard, .. }
            | Self::TransferLeader { shard, .. }
            | Self::MarkBootstrapped { shard } => *shard,
        }
    }
}

impl fmt::Display for PlacementStep {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |nodes: &[u64]| {
            nodes.iter().map(|node| format!("n{node}")).collect::<Vec<_>>().join(", ")
        };
        match self {
            Self::CreateReplica { node, shard, initial_voters } if initial_voters.is_empty() => {
                write!(out, "add a replica of shard {shard} on n{node}")
            }
            Self::CreateReplica { node, shard, .. } => {
                write!(out, "bootstrap shard {shard} on n{node}")
            }
            Self::DeleteReplica { node, shard } => {
                write!(out, "delete the replica of shard {shard} on n{node}")
            }
            Self::ChangeMembers { shard, learn, vote, leave } => {
                write!(out, "shard {shard}:")?;
                let mut comma = "";
                for (nodes, what) in
                    [(vote, "add voter"), (learn, "add learner"), (leave, "remove")]
                {
                    if !nodes.is_empty() {
                        write!(out, "{comma} {what} {}", list(nodes))?;
                        comma = ",";
                    }
                }
                Ok(())
            }
            Self::TransferLeader { shard, to } => {
                write!(out, "transfer leadership of shard {shard} to n{to}")
            }
            Self::MarkBootstrapped { shard } => write!(out, "mark shard {shard} as bootstrapped"),
        }
    }
}

/// Returns the steps to run now. The plan is empty if placement is complete or cannot make
/// progress.
#[must_use]
pub fn plan(state: &ObservedClusterState, limits: &PlacementLimits) -> Vec<PlacementStep> {
    let wanted = target_voters::voters(state, limits);
    let mut steps = replica_move_steps::plan_membership(state, &wanted, limits);
    let transfers = leader_balancing::plan_transfers(state, &wanted, &steps);
    steps.extend(transfers);
    steps
}

/// Returns the shard and the node of each running learner that is to become a voter but has not caught
/// up yet. A plan has no step for it meanwhile, although placement is not complete.
#[must_use]
pub fn awaited_learners(state: &ObservedClusterState, limits: &PlacementLimits) -> Vec<(u32, u64)> {
    let mut awaited = Vec::new();
    for (number, wanted) in target_voters::voters(state, limits) {
        let Some(shard) = state.shards.get(&number) else { continue };
        let behind = shard.learners.difference(&shard.caught_up);
        let behind = behind.filter(|node| wanted.contains(node) && state.is_up(**node));
        awaited.extend(behind.map(|node| (number, *node)));
    }
    awaited
}

/// Chooses the initial voters of a new shard from the live nodes, preferring different zones and
/// then nodes with fewer replicas.
#[must_use]
pub fn choose_initial_voters(state: &ObservedClusterState, replicas: usize) -> Vec<u64> {
    let mut chosen: Vec<u64> = Vec::new();
    while chosen.len() < replicas {
        let candidates = state
            .nodes
            .iter()
            .filter(|(node, _)| state.may_receive_replicas(**node) && !chosen.contains(node));
        let best = candidates.min_by_key(|(node, observed)| {
            let same_zone =
                chosen.iter().filter(|other| state.zone(**other) == observed.zone).count();
            let votes = state.shards.values().filter(|shard| shard.voters.contains(node)).count();
            (same_zone, observed.slow, votes, **node)
        });
        let Some((node, _)) = best else { break };
        chosen.push(*node);
    }
    chosen.sort_unstable();
    chosen
}

impl ObservedClusterState {
    fn desired_state(&self, node: u64) -> DesiredNodeState {
        // A node with no known state, such as an initial voter that has never started, counts as
        // staying in the cluster. Only an operator can remove it.
        self.nodes.get(&node).map_or(DesiredNodeState::Stay, |node| node.desired_state)
    }

    fn is_up(&self, node: u64) -> bool {
        self.nodes.get(&node).is_some_and(|node| node.up)
    }

    fn is_slow(&self, node: u64) -> bool {
        self.nodes.get(&node).is_some_and(|node| node.slow)
    }

    fn zone(&self, node: u64) -> &str {
        self.nodes.get(&node).map_or("", |node| node.zone.as_str())
    }

    fn has_replica(&self, node: u64, shard: u32) -> bool {
        self.nodes.get(&node).is_some_and(|node| node.replicas.contains(&shard))
    }

    /// Returns whether a node may keep its replicas. It may unless an operator is draining or
    /// removing it, or it has been down for `replace_after_ms` or longer.
    fn may_keep_replicas(&self, node: u64, limits: &PlacementLimits) -> bool {
        self.desired_state(node) == DesiredNodeState::Stay
            && self
                .nodes
                .get(&node)
                .is_none_or(|node| node.up || node.down_ms < limits.replace_after_ms)
    }

    /// Returns whether a node may receive more replicas.
    fn may_receive_replicas(&self, node: u64) -> bool {
        self.desired_state(node) == DesiredNodeState::Stay && self.is_up(node)
    }
}
