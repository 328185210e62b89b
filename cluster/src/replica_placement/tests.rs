use super::*;

/// A model cluster that executes placement steps immediately and asserts that each one is safe.
#[derive(Clone)]
struct SimulatedPlacementCluster {
    state: ObservedClusterState,
    limits: PlacementLimits,
}

impl SimulatedPlacementCluster {
    fn new(nodes: u64, zones: &[&str], shards: u32) -> Self {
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

    fn node(&mut self, number: u64) -> &mut ObservedNode {
        self.state.nodes.get_mut(&number).expect("the node exists")
    }

    fn join(&mut self, number: u64, zone: &str) {
        self.state.nodes.insert(
            number,
            ObservedNode { up: true, zone: zone.into(), ..ObservedNode::default() },
        );
    }

    fn fail_node(&mut self, number: u64) {
        let node = self.node(number);
        (node.up, node.down_ms) = (false, 600_000);
    }

    fn has_live_replica(&self, node: u64, shard: u32) -> bool {
        self.state.is_up(node) && self.state.has_replica(node, shard)
    }

    /// Simulates elections, heartbeats and replication.
    fn simulate_raft(&mut self) {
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

    fn execute(&mut self, step: &PlacementStep) {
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
    fn converge(&mut self) {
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

    fn voters(&self, shard: u32) -> Vec<u64> {
        self.state.shards[&shard].voters.iter().copied().collect()
    }

    fn all_shards_have_leaders(&self) -> bool {
        self.state.shards.values().all(|shard| shard.leader.is_some())
    }

    /// Asserts the invariants of a cluster whose placement is complete.
    fn check(&self) {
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

#[test]
fn replicas_rebalance_onto_new_nodes() {
    let mut cluster = SimulatedPlacementCluster::new(3, &[], 10);
    assert_eq!(plan(&cluster.state, &cluster.limits), leader_transfers(&cluster));
    cluster.join(4, "");
    cluster.join(5, "");
    cluster.converge();
    cluster.check();
    assert_eq!(cluster.voters(0), [1, 2, 3, 4, 5]);
    let load = |node: u64| (1..=10).filter(|shard| cluster.voters(*shard).contains(&node)).count();
    assert_eq!((1..=5).map(load).collect::<Vec<_>>(), [6; 5]);
    let leads = |node| {
        cluster.state.shards.values().skip(1).filter(|shard| shard.leader == Some(node)).count()
    };
    let leads: Vec<_> = (1..=5).map(leads).collect();
    assert!(leads.iter().all(|count| (1..=3).contains(count)), "{leads:?}");
}

/// Runs the placement planner and returns only the leadership transfers that it proposes.
fn leader_transfers(cluster: &SimulatedPlacementCluster) -> Vec<PlacementStep> {
    plan(&cluster.state, &cluster.limits)
        .into_iter()
        .filter(|step| matches!(step, PlacementStep::TransferLeader { .. }))
        .collect()
}

#[test]
fn fourth_node_is_directory_learner() {
    let mut cluster = SimulatedPlacementCluster::new(3, &[], 1);
    cluster.join(4, "");
    cluster.converge();
    cluster.check();
    assert_eq!(cluster.voters(0), [1, 2, 3]);
    assert_eq!(cluster.state.shards[&0].learners, BTreeSet::from([4]));
}

#[test]
fn concurrent_moves_are_limited() {
    let mut cluster = SimulatedPlacementCluster::new(3, &[], 50);
    cluster.join(4, "");
    cluster.node(1).desired_state = DesiredNodeState::Drain;
    let started_moves = |cluster: &SimulatedPlacementCluster| -> BTreeSet<u32> {
        let steps = plan(&cluster.state, &cluster.limits);
        let opened = steps.iter().filter(
            |step| matches!(step, PlacementStep::CreateReplica { shard, .. } if *shard != 0),
        );
        opened.map(PlacementStep::shard).collect()
    };
    assert_eq!(started_moves(&cluster).len(), 4);
    // Run until four replica moves are in progress, after which no further move may start.
    let learning = |cluster: &SimulatedPlacementCluster| {
        cluster
            .state
            .shards
            .iter()
            .filter(|(number, shard)| **number != 0 && !shard.learners.is_empty())
            .count()
    };
    while learning(&cluster) < 4 {
        for step in plan(&cluster.state, &cluster.limits) {
            cluster.execute(&step);
            cluster.simulate_raft();
        }
    }
    let mut slow = cluster.clone();
    slow.state.shards.values_mut().for_each(|shard| shard.caught_up = shard.voters.clone());
    assert_eq!(started_moves(&slow), BTreeSet::new());
    cluster.converge();
    cluster.check();
}

#[test]
fn replacement_is_chosen_directly_from_missing_zone() {
    let mut cluster = SimulatedPlacementCluster::new(3, &["a", "b", "c"], 1);
    cluster.join(4, "a");
    cluster.join(5, "c");
    cluster.converge();
    assert_eq!(cluster.voters(1), [1, 2, 3]);
    cluster.fail_node(3);
    cluster.simulate_raft();
    let steps = plan(&cluster.state, &cluster.limits);
    let opened = steps.iter().find_map(|step| match step {
        PlacementStep::CreateReplica { node, shard: 1, .. } => Some(*node),
        _ => None,
    });
    assert_eq!(opened, Some(5), "{steps:?}");
}

#[test]
fn leadership_transfers_only_to_active_voter() {
    let mut cluster = SimulatedPlacementCluster::new(3, &[], 1);
    let leader = cluster.state.shards[&1].leader.expect("the shard has a leader");
    cluster.node(leader).slow = true;
    let others: Vec<u64> = (1..=3).filter(|node| *node != leader).collect();
    for (active, to) in [(vec![leader, others[1]], Some(others[1])), (vec![leader], None)] {
        cluster.state.shards.get_mut(&1).expect("the shard exists").active =
            active.iter().copied().collect();
        let steps = plan(&cluster.state, &cluster.limits);
        let new_leader = steps.iter().find_map(|step| match step {
            PlacementStep::TransferLeader { shard: 1, to } => Some(*to),
            _ => None,
        });
        assert_eq!(new_leader, to, "leader n{leader} reaches {active:?}: {steps:?}");
    }
}

#[test]
fn voter_change_requires_active_quorum_of_new_voters() {
    let mut cluster = SimulatedPlacementCluster::new(4, &[], 1);
    cluster.node(3).desired_state = DesiredNodeState::Drain;
    let vote_changes = |cluster: &SimulatedPlacementCluster| {
        let of_shard = |step: &PlacementStep| matches!(step, PlacementStep::ChangeMembers { shard: 1, vote, .. } if !vote.is_empty());
        plan(&cluster.state, &cluster.limits).iter().any(of_shard)
    };
    while !vote_changes(&cluster) {
        for step in plan(&cluster.state, &cluster.limits) {
            cluster.execute(&step);
            cluster.simulate_raft();
        }
    }
    // The planner must change the voters only if the leader can reach enough members. Try several
    // sets of reachable members, while every node still counts as up.
    let leader = cluster.state.shards[&1].leader.expect("the shard has a leader");
    assert!([1, 2].contains(&leader), "the leader is not the draining node");
    for (active, enough) in
        [(vec![leader, 4], true), (vec![leader, 3], false), (vec![leader], false)]
    {
        cluster.state.shards.get_mut(&1).expect("the shard exists").active =
            active.iter().copied().collect();
        assert_eq!(vote_changes(&cluster), enough, "leader n{leader} reaches {active:?}");
    }
}

#[test]
fn failed_node_is_replaced_only_after_timeout() {
    let mut cluster = SimulatedPlacementCluster::new(4, &[], 3);
    cluster.converge();
    cluster.fail_node(2);
    cluster.node(2).down_ms = 60_000;
    cluster.simulate_raft();
    cluster.converge();
    assert!(
        (0..=3).any(|shard| cluster.voters(shard).contains(&2)),
        "the failed node remains a voter until the timeout"
    );
    cluster.node(2).down_ms = 300_000;
    cluster.converge();
    assert!((0..=3).all(|shard| !cluster.voters(shard).contains(&2)));
    assert!(
        cluster.state.shards[&0].learners.contains(&2),
        "the replaced node remains a learner of shard 0"
    );
    // The replaced node comes back, still storing replicas of shards from which it has been
    // removed.
    cluster.node(2).up = true;
    cluster.simulate_raft();
    cluster.converge();
    cluster.check();
}

#[test]
fn failed_node_stays_voter_without_replacement() {
    let mut cluster = SimulatedPlacementCluster::new(3, &[], 2);
    cluster.converge();
    cluster.fail_node(3);
    cluster.simulate_raft();
    cluster.converge();
    assert_eq!(
        [cluster.voters(0), cluster.voters(1), cluster.voters(2)],
        [[1, 2, 3]; 3].map(Vec::from)
    );
}

#[test]
fn named_replacement_takes_over_replicas() {
    let mut cluster = SimulatedPlacementCluster::new(6, &[], 6);
    cluster.converge();
    let held: Vec<u32> = (1..=6).filter(|shard| cluster.voters(*shard).contains(&1)).collect();
    let before: Vec<Vec<u64>> = (0..=6).map(|shard| cluster.voters(shard)).collect();
    let node = cluster.node(1);
    (node.desired_state, node.replacement) = (DesiredNodeState::Drain, Some(6));
    cluster.converge();
    for shard in held.iter().filter(|shard| !before[**shard as usize].contains(&6)) {
        assert!(
            cluster.voters(*shard).contains(&6)
                || before[*shard as usize] != cluster.voters(*shard)
        );
    }
    assert!(held.iter().all(|shard| !cluster.voters(*shard).contains(&1)));
    cluster.check();
}

#[test]
fn wiped_voter_is_removed_and_rejoins() {
    let mut cluster = SimulatedPlacementCluster::new(3, &[], 2);
    cluster.converge();
    cluster.node(3).replicas.clear();
    cluster.simulate_raft();
    let leave =
        |shard| PlacementStep::ChangeMembers { shard, learn: vec![], vote: vec![], leave: vec![3] };
    let steps = plan(&cluster.state, &cluster.limits);
    assert_eq!(
        steps,
        [leave(0), leave(1), leave(2)],
        "the wiped node is removed as a voter before any replica is created"
    );
    for step in &steps {
        cluster.execute(step);
        cluster.simulate_raft();
    }
    assert!((0..=2).all(|shard| cluster.voters(shard) == [1, 2]));
    cluster.converge();
    cluster.check();
    assert!((0..=2).all(|shard| cluster.voters(shard) == [1, 2, 3]));
}

#[test]
fn wiped_voter_is_not_removed_without_quorum() {
    let mut cluster = SimulatedPlacementCluster::new(3, &[], 1);
    cluster.converge();
    cluster.node(3).replicas.clear();
    cluster.simulate_raft();
    // The leader also loses contact with node 2. It now lacks a quorum, but has not stepped down
    // yet.
    for shard in cluster.state.shards.values_mut() {
        shard.active.remove(&2);
    }
    assert_eq!(plan(&cluster.state, &cluster.limits), []);
    cluster.fail_node(2);
    cluster.simulate_raft();
    assert_eq!(
        plan(&cluster.state, &cluster.limits),
        [],
        "no step is planned while the shards have no leader"
    );
    cluster.node(2).up = true;
    cluster.simulate_raft();
    cluster.converge();
    cluster.check();
}

#[test]
fn slow_node_loses_leadership_but_stays_voter() {
    let mut cluster = SimulatedPlacementCluster::new(3, &[], 4);
    cluster.converge();
    cluster.node(1).slow = true;
    cluster.converge();
    assert!(cluster.state.shards.values().all(|shard| shard.leader != Some(1)));
    assert!((0..=4).all(|shard| cluster.voters(shard).contains(&1)));
}

#[test]
fn shard_bootstraps_only_once() {
    let mut cluster = SimulatedPlacementCluster::new(4, &[], 1);
    cluster.converge();
    let initial_voters = BTreeSet::from([2, 3, 4]);
    cluster.state.shards.insert(2, ObservedShard { initial_voters, ..ObservedShard::default() });
    cluster.converge();
    cluster.check();
    assert!(cluster.state.shards[&2].initial_voters.is_empty());
    // Node 3, an initial voter of shard 2, loses its replica. The planner must remove it from the
    // group instead of bootstrapping the shard on it again.
    cluster.node(3).replicas.remove(&2);
    let steps = plan(&cluster.state, &cluster.limits);
    let leave =
        PlacementStep::ChangeMembers { shard: 2, learn: vec![], vote: vec![], leave: vec![3] };
    assert!(steps.contains(&leave), "{steps:?}");
    cluster.converge();
    cluster.check();
}

/// Tries every combination of node states in one, two and three zones. Placement must converge on
/// the target using only safe steps.
#[test]
fn every_small_cluster_converges() {
    let mut checked = 0;
    for zones in [&["", "", "", "", ""], &["a", "a", "b", "b", "b"], &["a", "b", "c", "a", "c"]] {
        for states in 0..4_u32.pow(5) {
            let mut cluster = SimulatedPlacementCluster::new(3, zones, 3);
            cluster.join(4, zones[3]);
            cluster.join(5, zones[4]);
            for number in 1..=5 {
                match states / 4_u32.pow(number - 1) % 4 {
                    0 => {}
                    1 => cluster.node(number.into()).desired_state = DesiredNodeState::Drain,
                    2 => cluster.fail_node(number.into()),
                    _ => {
                        cluster.fail_node(number.into());
                        cluster.node(number.into()).desired_state = DesiredNodeState::Leave;
                    }
                }
            }
            cluster.simulate_raft();
            if cluster.all_shards_have_leaders() {
                checked += 1;
                cluster.converge();
                cluster.check();
            }
        }
    }
    assert!(checked > 1_000, "{checked}");
}

#[test]
fn placement_converges_after_random_faults() {
    check_convergence(60);
}

#[test]
#[ignore = "`make nightly` runs it; the first seeds check the same invariants"]
fn placement_converges_after_random_faults_for_more_seeds() {
    check_convergence(300);
}

fn check_convergence(seed_count: u64) {
    for seed in 1..=seed_count {
        let mut rng_state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1;
        let mut roll = move |sides: u64| {
            rng_state ^= rng_state << 13;
            rng_state ^= rng_state >> 7;
            rng_state ^= rng_state << 17;
            rng_state % sides
        };
        let mut cluster = SimulatedPlacementCluster::new(5, &["a", "b", "c", "a", "b"], 6);
        for _ in 0..60 {
            let node = roll(7) + 1;
            match roll(9) {
                0 if !cluster.state.nodes.contains_key(&node) => {
                    cluster.join(node, ["a", "b", "c"][roll(3) as usize])
                }
                // Simulate a node failure. Try it on a copy first, and keep the result only if
                // every shard still has a quorum.
                1 if cluster.state.nodes.contains_key(&node) => {
                    let mut without = cluster.clone();
                    without.fail_node(node);
                    without.simulate_raft();
                    if without.all_shards_have_leaders() {
                        cluster = without;
                    }
                }
                2 | 3 => cluster
                    .state
                    .nodes
                    .values_mut()
                    .for_each(|node| (node.up, node.down_ms) = (true, 0)),
                4 if cluster.state.nodes.contains_key(&node) => {
                    let stay = cluster.state.nodes.keys().filter(|other| {
                        cluster.state.desired_state(**other) == DesiredNodeState::Stay
                    });
                    if stay.count() > 3 {
                        cluster.node(node).desired_state = DesiredNodeState::Drain;
                    }
                }
                5 => cluster
                    .state
                    .nodes
                    .values_mut()
                    .for_each(|node| node.desired_state = DesiredNodeState::Stay),
                // Simulate the loss of a node's disk. Try it on a copy first, and keep the result
                // only if every shard still has a quorum.
                6 if cluster.state.nodes.contains_key(&node) => {
                    let mut without = cluster.clone();
                    without.node(node).replicas.clear();
                    without.simulate_raft();
                    if without.all_shards_have_leaders() {
                        cluster = without;
                    }
                }
                _ => {}
            }
            cluster.simulate_raft();
            let steps = plan(&cluster.state, &cluster.limits);
            let done = roll(steps.len() as u64 + 1) as usize;
            for step in &steps[..done] {
                cluster.execute(step);
                cluster.simulate_raft();
            }
        }
        cluster.converge();
        assert!(cluster.all_shards_have_leaders(), "seed {seed}");
        cluster.check();
    }
}
