mod model;

use self::model::SimulatedPlacementCluster;
use super::*;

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
fn unfinished_placement_has_a_step_or_an_awaited_learner() {
    let mut waits = 0;
    for joining in 0..=3 {
        let mut cluster = SimulatedPlacementCluster::new(3, &[], 4);
        cluster.converge();
        // A node that is late for a new shard's first election joins it in the same way.
        cluster.node(3).replicas.remove(&1);
        cluster.simulate_raft();
        (4..4 + joining).for_each(|node| cluster.join(node, ""));

        for _ in 0..100 {
            let mut lagging = cluster.state.clone();
            lagging.shards.values_mut().for_each(|shard| shard.caught_up = shard.voters.clone());
            let is_waiting = !awaited_learners(&lagging, &cluster.limits).is_empty();
            let has_steps = !plan(&lagging, &cluster.limits).is_empty();
            waits += u32::from(is_waiting && !has_steps);

            let steps = plan(&cluster.state, &cluster.limits);
            assert_eq!(is_waiting || has_steps, !steps.is_empty(), "{lagging:?}");
            steps.iter().for_each(|step| cluster.execute(step));
            cluster.simulate_raft();
        }
        cluster.check();
    }
    assert!(waits > 0, "some plan was empty while a learner lagged");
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
