//! A model of the cluster for the planner's tests.

use super::*;

/// A model cluster that executes placement steps immediately and asserts that each one is safe.
#[derive(Clone)]
pub(super) struct SimulatedPlacementCluster {
    pub(super) state: ObservedClusterState,
    pub(super) limits: PlacementLimits,
}

impl SimulatedPlacementCluster {
    pub(super) fn new(nodes: u64, zones: &[&str], shards: u32) -> Self {
        let mut state =
            ObservedClusterState { balance_leaders: true, ..ObservedClusterState::default() };
        for number in 1..=nodes {
            let zone = zones.get(number as usize - 1).copied().unwrap_or_default().to_owned();
            state.nodes.insert(number, ObservedNode { zone, up: true, ..ObservedNode::default() });
        }
        let first: BTreeSet<u64> = (1..=nodes.min(3)).collect();
        for number in 0..=shards {
            for node in &first {
                state.nodes.get_mut(node).expect("the node exists").replicas.insert(number);
            }
            state.shards.insert(
                number,
                ObservedShard { voters: first.clone(), ..ObservedShard::default() },
            );
        }
        let mut cluster = Self { state, limits: PlacementLimits::default() };
        cluster.simulate_raft();
        cluster
    }

    pub(super) fn node(&mut self, number: u64) -> &mut ObservedNode {
        self.state.nodes.get_mut(&number).expect("the node exists")
    }

    pub(super) fn join(&mut self, number: u64, zone: &str) {
        self.state.nodes.insert(
            number,
            ObservedNode { up: true, zone: zone.into(), ..ObservedNode::default() },
        );
    }

    pub(super) fn fail_node(&mut self, number: u64) {
        let node = self.node(number);
        (node.up, node.down_ms) = (false, 600_000);
    }

    pub(super) fn has_live_replica(&self, node: u64, shard: u32) -> bool {
        self.state.is_up(node) && self.state.has_replica(node, shard)
    }

    /// Simulates elections, heartbeats and replication.
    pub(super) fn simulate_raft(&mut self) {
        let before = self.state.clone();
        for (&number, shard) in &mut self.state.shards {
            let is_live = |node: &u64| before.is_up(*node) && before.has_replica(*node, number);
            let voters =
                if shard.voters.is_empty() { &shard.initial_voters } else { &shard.voters };
            let live_nodes: BTreeSet<u64> = voters.iter().copied().filter(is_live).collect();
            if live_nodes.len() * 2 <= voters.len() {
                shard.leader = None;
                continue;
            }
            shard.voters = voters.clone();
            if shard.leader.is_none_or(|leader| !live_nodes.contains(&leader)) {
                shard.leader = live_nodes.first().copied();
            }
            shard.active = shard.voters.union(&shard.learners).copied().filter(is_live).collect();
            shard.caught_up = shard.active.clone();
        }
    }

    pub(super) fn execute(&mut self, step: &PlacementStep) {
        match step.clone() {
            PlacementStep::CreateReplica { node, shard, initial_voters } => {
                assert!(self.state.is_up(node), "{step}: the node is down");
                assert!(
                    initial_voters.is_empty()
                        || !self.state.shards[&shard].initial_voters.is_empty()
                );
                let votes =
                    initial_voters.is_empty() && self.state.shards[&shard].voters.contains(&node);
                assert!(
                    !votes,
                    "{step}: the empty replica would inherit the vote of the lost replica"
                );
                self.node(node).replicas.insert(shard);
            }
            PlacementStep::DeleteReplica { node, shard } => {
                let members = &self.state.shards[&shard];
                assert!(
                    !members.voters.contains(&node) && !members.learners.contains(&node),
                    "{step}: the node is still a member"
                );
                self.node(node).replicas.remove(&shard);
            }
            PlacementStep::ChangeMembers { shard: number, learn, vote, leave } => {
                let mut shard = self.state.shards[&number].clone();
                let leader = shard.leader.expect("the shard has a leader");
                assert!(
                    !leave.contains(&leader) && !learn.contains(&leader),
                    "{step}: the leader would lose its vote"
                );
                for node in leave {
                    shard.voters.remove(&node);
                    shard.learners.remove(&node);
                }
                for node in learn {
                    assert!(
                        shard.voters.remove(&node) || self.has_live_replica(node, number),
                        "{step}: the new learner has no replica"
                    );
                    shard.learners.insert(node);
                }
                for node in vote {
                    assert!(
                        shard.learners.remove(&node) && self.has_live_replica(node, number),
                        "{step}: the new voter is not a learner with a live replica"
                    );
                    shard.voters.insert(node);
                }
                let live_nodes = shard
                    .voters
                    .iter()
                    .filter(|node| self.has_live_replica(**node, number))
                    .count();
                assert!(
                    live_nodes * 2 > shard.voters.len(),
                    "{step}: the shard would lose its quorum"
                );
                self.state.shards.insert(number, shard);
            }
            PlacementStep::TransferLeader { shard, to } => {
                assert!(
                    self.state.shards[&shard].voters.contains(&to)
                        && self.has_live_replica(to, shard),
                    "{step}"
                );
                self.state.shards.get_mut(&shard).expect("the shard exists").leader = Some(to);
            }
            PlacementStep::MarkBootstrapped { shard } => {
                self.state.shards.get_mut(&shard).expect("the shard exists").initial_voters.clear()
            }
        }
    }

    /// Executes plans until the planner returns no more steps.
    pub(super) fn converge(&mut self) {
        for _ in 0..400 {
            let steps = plan(&self.state, &self.limits);
            if steps.is_empty() {
                return;
            }
            // Let the simulated Raft groups react after every step. A real cluster may carry out
            // only part of a plan, so each intermediate state must be safe.
            for step in &steps {
                self.execute(step);
                self.simulate_raft();
            }
        }
        panic!("placement does not converge: {:?}", plan(&self.state, &self.limits));
    }

    pub(super) fn voters(&self, shard: u32) -> Vec<u64> {
        self.state.shards[&shard].voters.iter().copied().collect()
    }

    pub(super) fn all_shards_have_leaders(&self) -> bool {
        self.state.shards.values().all(|shard| shard.leader.is_some())
    }

    /// Asserts the invariants of a cluster whose placement is complete.
    pub(super) fn check(&self) {
        let staying: Vec<u64> = self
            .state
            .nodes
            .keys()
            .copied()
            .filter(|node| self.state.desired_state(*node) == DesiredNodeState::Stay)
            .collect();
        let live_nodes: Vec<u64> =
            staying.iter().copied().filter(|node| self.state.is_up(*node)).collect();
        let zones: BTreeSet<&str> = live_nodes.iter().map(|node| self.state.zone(*node)).collect();
        for (number, shard) in &self.state.shards {
            let wanted = if *number == 0 { 5 } else { 3 };
            let healthy = shard.voters.iter().filter(|node| live_nodes.contains(node)).count();
            if live_nodes.len() >= 3 {
                assert!(
                    healthy >= wanted.min(live_nodes.len()).min(3),
                    "shard {number} has too few live voters: {shard:?}, live nodes {live_nodes:?}"
                );
            }
            if *number != 0 && live_nodes.len() >= 3 {
                let used: BTreeSet<&str> =
                    shard.voters.iter().map(|node| self.state.zone(*node)).collect();
                assert_eq!(
                    used.len(),
                    zones.len().min(3),
                    "shard {number} is spread across the zones: {shard:?}"
                );
                assert!(shard.learners.is_empty(), "{shard:?}");
            }
            for (node, held) in &self.state.nodes {
                let member = shard.voters.contains(node) || shard.learners.contains(node);
                if held.up {
                    assert_eq!(
                        member,
                        held.replicas.contains(number),
                        "n{node} has a replica of shard {number} exactly if it is a member: {shard:?}"
                    );
                }
                if held.up && *number == 0 {
                    assert_eq!(
                        member,
                        held.desired_state != DesiredNodeState::Leave,
                        "n{node} is a member of shard 0 unless it is leaving"
                    );
                }
                if held.desired_state != DesiredNodeState::Stay
                    && live_nodes.len() >= staying.len().clamp(1, 3)
                {
                    assert!(
                        !shard.voters.contains(node),
                        "n{node} is draining or leaving, but is still a voter: {:?}",
                        self.state
                    );
                }
            }
            assert!(
                live_nodes.is_empty() || shard.voters.iter().any(|voter| staying.contains(voter))
            );
        }
    }
}
