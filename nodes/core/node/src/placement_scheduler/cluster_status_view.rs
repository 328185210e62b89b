//! Converts the placement scheduler's observations into admin API responses.

use cluster::replica_placement::ObservedShard;
use proto::v1::{ClusterView, NodeDesiredState, NodeRow, NodeView, ShardView};

use super::{PlacementObservationState, PlacementObservations};
use crate::{
    cluster_members::node_id, membership_view::MembershipView, node_vitals::clock_error_ms,
};

/// Downtime in milliseconds after which a node is reported as `gone`.
const GONE_AFTER_MS: u64 = 3_000;

impl PlacementObservationState {
    fn node_view(&self, mut row: NodeRow) -> NodeView {
        let number = row.number;
        let seen = self.cluster.nodes.get(&number);
        let up = seen.is_some_and(|node| node.up);
        let gone_ms = seen.map_or(0, |node| if node.up { 0 } else { node.down_ms });

        // A node that has not registered its release still reports it when it is polled.
        if let Some(description) = self.descriptions.get(&number).filter(|_| row.release.is_empty())
        {
            row.release =
                description.info.as_ref().map(|info| info.version.clone()).unwrap_or_default();
            row.rules_max = description.rules_max;
        }

        let shards = &self.cluster.shards;
        let is_member = |shard: &ObservedShard| {
            [&shard.voters, &shard.learners, &shard.outgoing]
                .iter()
                .any(|set| set.contains(&number))
        };
        let replicas = shards.values().filter(|shard| is_member(shard)).count();
        let leads = shards.values().filter(|shard| shard.leader == Some(number)).count();

        // A drained node stays a learner of the directory, so only a vote counts there.
        let has_replicas = shards
            .iter()
            .any(|(id, shard)| shard.voters.contains(&number) || (*id != 0 && is_member(shard)));
        let state = match row.wish() {
            NodeDesiredState::Removed if replicas > 0 => "leaving",
            NodeDesiredState::Removed => "removed",
            NodeDesiredState::Drained | NodeDesiredState::Replaced if has_replicas => "draining",
            NodeDesiredState::Drained | NodeDesiredState::Replaced => "drained",
            NodeDesiredState::Added => "expected",
            NodeDesiredState::Unspecified if !up && gone_ms > GONE_AFTER_MS => "gone",
            NodeDesiredState::Unspecified if replicas == 0 => "new",
            NodeDesiredState::Unspecified => "active",
        };

        let description = self.descriptions.get(&number);
        NodeView {
            disk_stalled_ms: description.map_or(0, |it| it.disk_stalled_ms),
            clock_error_ms: description.map_or(0, clock_error_ms),
            up,
            gone_ms,
            replicas: count(replicas),
            leads: count(leads),
            state: state.into(),
            slow: seen.is_some_and(|node| node.slow),
            row: Some(row),
        }
    }

    fn shard_view(&self, number: u32, shard: &ObservedShard) -> ShardView {
        let leader = shard.leader.and_then(|leader| self.descriptions.get(&leader));
        let asleep = leader.is_some_and(|leader| {
            leader.replicas.iter().any(|replica| replica.shard == number && replica.asleep)
        });
        ShardView {
            shard: number,
            leader: shard.leader.unwrap_or_default(),
            voters: shard.voters.iter().copied().collect(),
            learners: shard.learners.iter().copied().collect(),
            changing: !shard.outgoing.is_empty(),
            asleep,
        }
    }
}

impl PlacementObservations {
    /// Combines the registered nodes and tenants with the state that the scheduler has observed,
    /// for the admin API.
    pub fn view(
        &self,
        membership: &MembershipView,
        members: &crate::cluster_members::ClusterMembers,
    ) -> ClusterView {
        self.with(|state| {
            // Also list the peers that have not registered in the directory.
            let mut rows = membership.nodes.clone();
            for (number, member) in members.all() {
                if rows.iter().all(|row| row.number != number) {
                    rows.push(NodeRow {
                        number,
                        id: member.id,
                        endpoint: member.endpoint,
                        ..NodeRow::default()
                    });
                }
            }
            rows.sort_by_key(|row| row.number);
            let nodes: Vec<NodeView> = rows.into_iter().map(|row| state.node_view(row)).collect();

            // The cluster can be upgraded only as far as its oldest node allows.
            let remaining_nodes = nodes
                .iter()
                .filter_map(|node| node.row.as_ref())
                .filter(|row| row.wish() != NodeDesiredState::Removed);
            let max_version = remaining_nodes.map(|row| row.rules_max).min().unwrap_or_default();

            let shards = state.cluster.shards.iter();
            ClusterView {
                tenants: membership.tenants.clone(),
                rules: membership.cluster_version,
                rules_possible: max_version,
                nodes,
                shards: shards.map(|(number, shard)| state.shard_view(*number, shard)).collect(),
                next_steps: state.next_steps.clone(),
                ..ClusterView::default()
            }
        })
    }

    /// Returns the reasons why the cluster cannot be upgraded to `cluster_version`: one message for
    /// each node that does not support that version or does not respond.
    pub fn upgrade_blockers(
        &self,
        cluster_version: u32,
        membership: &MembershipView,
        members: &crate::cluster_members::ClusterMembers,
    ) -> Vec<String> {
        self.with(|state| {
            let removed = |number: u64| {
                membership.row(number).is_some_and(|row| row.wish() == NodeDesiredState::Removed)
            };
            let remaining_members =
                members.all().into_iter().filter(|(number, _)| !removed(*number));
            let blockers =
                remaining_members.filter_map(|(number, _)| match state.descriptions.get(&number) {
                    Some(description) if description.rules_max >= cluster_version => None,
                    Some(description) => Some(format!(
                        "{} supports only up to version {}",
                        node_id(number),
                        description.rules_max
                    )),
                    None => Some(format!("{} does not respond", node_id(number))),
                });
            blockers.collect()
        })
    }

    /// Chooses the initial voters of a new shard from the live nodes, preferring different zones
    /// and fewer replicas.
    pub fn choose_initial_voters(&self, replicas: usize) -> Vec<u64> {
        self.with(|state| {
            cluster::replica_placement::choose_initial_voters(&state.cluster, replicas)
        })
    }
}

/// Returns the number for a new shard. A number is skipped if a tenant on another shard has the
/// same number.
pub fn next_shard(membership: &MembershipView) -> u32 {
    let taken = |shard: &u32| {
        membership.tenants.iter().any(|row| row.number == *shard && row.shard != *shard)
    };
    let last = membership.shards.iter().copied().max().unwrap_or_default();
    (last + 1..).find(|shard| !taken(shard)).unwrap_or(last)
}

fn count(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}
