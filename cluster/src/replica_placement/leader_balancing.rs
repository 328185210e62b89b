//! Plans leadership transfers, which move leaders off nodes that are draining or impaired, and
//! balance them across the rest.

use std::collections::{BTreeMap, BTreeSet};

use super::{DesiredNodeState, ObservedClusterState, ObservedShard, PlacementStep};

/// Maximum leadership transfers in one plan.
const TRANSFERS_MAX: usize = 8;

/// Returns the leadership transfers for shards whose membership is not changing.
pub(super) fn plan_transfers(
    state: &ObservedClusterState,
    wanted: &BTreeMap<u32, BTreeSet<u64>>,
    changes: &[PlacementStep],
) -> Vec<PlacementStep> {
    let mut leader_counts: BTreeMap<u64, usize> = BTreeMap::new();
    for node in state.nodes.keys().filter(|node| may_lead(state, **node)) {
        leader_counts.insert(*node, 0);
    }
    for (_, shard) in state.shards.iter().filter(|(number, _)| **number != 0) {
        if let Some(leader) = shard.leader {
            *leader_counts.entry(leader).or_default() += 1;
        }
    }
    let mut steps = Vec::new();
    for (&number, shard) in &state.shards {
        let (Some(leader), Some(set)) = (shard.leader, wanted.get(&number)) else { continue };
        let changes_now =
            !shard.outgoing.is_empty() || changes.iter().any(|step| step.shard() == number);
        if steps.len() >= TRANSFERS_MAX || changes_now {
            continue;
        }
        let others = set
            .intersection(&shard.voters)
            .copied()
            .filter(|node| *node != leader && may_lead(state, *node));
        let others =
            others.filter(|node| shard.caught_up.contains(node) && shard.active.contains(node));
        let leader_count = |node: u64| leader_counts.get(&node).copied().unwrap_or(0);
        let Some(to) = others.min_by_key(|node| (leader_count(*node), *node)) else { continue };
        let unfit = !may_lead(state, leader);
        // Shard 0 (configuration and membership) has little load, so its leader is never moved just
        // for balance.
        let uneven = number != 0
            && changes.is_empty()
            && state.balance_leaders
            && leader_count(leader) > leader_count(to) + 1;
        if unfit || uneven {
            if number != 0 {
                leader_counts.entry(leader).and_modify(|count| *count -= 1);
                *leader_counts.entry(to).or_default() += 1;
            }
            steps.push(PlacementStep::TransferLeader { shard: number, to });
        }
    }
    steps
}

/// Chooses the next leader of a shard from `voters`. The node must be up and caught up with the
/// current leader, and impaired nodes are chosen last.
pub(super) fn best_successor(
    state: &ObservedClusterState,
    shard: &ObservedShard,
    voters: impl Iterator<Item = u64>,
) -> Option<u64> {
    voters
        .filter(|node| shard.leader != Some(*node) && state.is_up(*node))
        .filter(|node| shard.caught_up.contains(node) && shard.active.contains(node))
        .min_by_key(|node| (is_impaired(state, *node), *node))
}

fn may_lead(state: &ObservedClusterState, node: u64) -> bool {
    state.is_up(node)
        && state.desired_state(node) == DesiredNodeState::Stay
        && !is_impaired(state, node)
}

fn is_impaired(state: &ObservedClusterState, node: u64) -> bool {
    state.is_slow(node)
        || state
            .nodes
            .get(&node)
            .is_some_and(|node| node.has_wrong_clock || node.lacks_file_descriptors)
}
