//! Polls all nodes and builds the cluster state that the placement planner needs.

use std::{collections::BTreeMap, time::Duration};

use cluster::replica_placement::{
    DesiredNodeState, ObservedClusterState, ObservedNode, ObservedShard,
};
use futures::future::join_all;
use proto::v1::{
    DescribeRequest, NodeDescription, NodeDesiredState, ReplicaInfo, query_client::QueryClient,
};
use tokio::time::Instant;

use super::{BALANCE_DELAY, PlacementScheduler};
use crate::{
    cluster_members::{ClusterMember, node_number},
    grpc_metadata::call_with_timeout,
    membership_view::MembershipView,
    shard_router::ShardRouter,
};

/// Timeout for a node's `Describe` response, after which the node counts as down.
const DESCRIBE_TIMEOUT: Duration = Duration::from_millis(500);
/// Maximum lag, in log entries, of a follower that counts as caught up.
const LAG_ENTRIES_MAX: u64 = 1_000;
/// A disk is slow if its flush time exceeds the median of the other disks by this factor.
const SLOW_FACTOR: u64 = 4;
/// Flush time in microseconds below which a disk is never considered slow.
const SLOW_FLUSH_US: u64 = 20_000;
/// Number of polls that must find a disk slow before the planner treats it as slow.
const SLOW_POLLS: u32 = 5;

/// Asks these nodes to describe their replicas. Nodes that do not answer in time are left out.
pub(crate) async fn describe_nodes(
    shards: &ShardRouter,
    members: &[(u64, ClusterMember)],
) -> BTreeMap<u64, NodeDescription> {
    let requests = members.iter().map(|(number, member)| async move {
        let mut query = QueryClient::new(shards.channels().channel(&member.endpoint))
            .max_decoding_message_size(crate::grpc_metadata::MESSAGE_BYTES_MAX);
        let request = query.describe(DescribeRequest::default());
        Some((*number, call_with_timeout(DESCRIBE_TIMEOUT, request).await.ok()?))
    });
    join_all(requests).await.into_iter().flatten().collect()
}

impl PlacementScheduler {
    pub(super) async fn poll_cluster(&self, membership: &MembershipView) -> ObservedClusterState {
        let members = self.shards.members().all();
        let descriptions = describe_nodes(&self.shards, &members).await;
        let now = Instant::now();
        self.observations.with(|state| {
            let since = *state.leader_since.get_or_insert(now);
            let mut nodes = BTreeMap::new();
            let mut known: Vec<u64> = members.iter().map(|(number, _)| *number).collect();
            known.extend(membership.nodes.iter().map(|row| row.number));
            known.sort_unstable();
            known.dedup();
            let verified_description = |number: u64| {
                let disk_id = membership.row(number).map_or(0, |row| row.seal);
                descriptions.get(&number).filter(|description| {
                    claimed_number(description) == Some(number)
                        && (disk_id == 0 || description.seal == disk_id)
                })
            };
            let slow: Vec<u64> =
                known.iter().copied().filter(|node| is_slow(&descriptions, *node)).collect();
            for number in known {
                let row = membership.row(number);
                // A node that cannot write is as useless as one that is down, and is replaced too.
                let description = verified_description(number).filter(|it| it.disk_stalled_ms == 0);
                if description.is_some() {
                    state.last_response.insert(number, now);
                }
                let score = state.slow_disk_score.entry(number).or_default();
                *score = if slow.contains(&number) {
                    score.saturating_add(1).min(2 * SLOW_POLLS)
                } else {
                    score.saturating_sub(1)
                };
                let last_response = state.last_response.get(&number).copied().unwrap_or(since);
                nodes.insert(
                    number,
                    ObservedNode {
                        zone: row.map(|row| row.zone.clone()).unwrap_or_default(),
                        desired_state: row.map_or(DesiredNodeState::Stay, |row| match row.wish() {
                            NodeDesiredState::Unspecified | NodeDesiredState::Added => {
                                DesiredNodeState::Stay
                            }
                            NodeDesiredState::Drained => DesiredNodeState::Drain,
                            NodeDesiredState::Replaced | NodeDesiredState::Removed => {
                                DesiredNodeState::Leave
                            }
                        }),
                        replacement: row.and_then(|row| node_number(&row.replacement)),
                        up: description.is_some(),
                        down_ms: u64::try_from((now - last_response).as_millis())
                            .unwrap_or(u64::MAX),
                        slow: *score >= SLOW_POLLS,
                        has_wrong_clock: description
                            .and_then(|description| description.clock)
                            .is_some_and(|clock| clock.is_wrong),
                        lacks_file_descriptors: description
                            .is_some_and(|it| it.lacks_file_descriptors),
                        replicas: description
                            .map(|description| {
                                description.replicas.iter().map(|replica| replica.shard).collect()
                            })
                            .unwrap_or_default(),
                    },
                );
            }
            let all_up =
                nodes.values().all(|node| node.up || node.desired_state == DesiredNodeState::Leave);
            state.all_up_since = if all_up { state.all_up_since.or(Some(now)) } else { None };
            let balance_leaders =
                state.all_up_since.is_some_and(|since| now - since >= BALANCE_DELAY);
            let shards = std::iter::once(0).chain(membership.shards.iter().copied());
            let of_shard = |shard: u32| {
                let replicas =
                    nodes.iter().filter(|(_, node)| node.up).filter_map(|(number, _)| {
                        let replicas = &descriptions.get(number)?.replicas;
                        Some((*number, replicas.iter().find(|replica| replica.shard == shard)?))
                    });
                observed_shard(&replicas.collect::<Vec<_>>())
            };
            let mut shards: BTreeMap<u32, ObservedShard> =
                shards.map(|shard| (shard, of_shard(shard))).collect();
            for row in &membership.added_shards {
                if let Some(shard) = shards.get_mut(&row.shard) {
                    shard.initial_voters = row.born_with.iter().copied().collect();
                }
            }
            state.descriptions = descriptions;
            ObservedClusterState { nodes, shards, balance_leaders }
        })
    }
}

/// Returns the node number that a node reports in its `Describe` response.
fn claimed_number(descriptions: &NodeDescription) -> Option<u64> {
    node_number(&descriptions.info.as_ref()?.id)
}

fn observed_shard(replicas: &[(u64, &ReplicaInfo)]) -> ObservedShard {
    // Find the replica that claims to be the leader in the highest Raft term. A replaced leader may
    // still claim leadership in an older term.
    let leader = replicas
        .iter()
        .filter(|(_, replica)| replica.leads)
        .max_by_key(|(_, replica)| replica.term);
    let latest = replicas.iter().map(|(_, replica)| replica.term).max().unwrap_or_default();
    let leader = leader.filter(|(_, replica)| replica.term == latest);
    let Some((number, replica)) =
        leader.or_else(|| replicas.iter().max_by_key(|(_, replica)| (replica.term, replica.last)))
    else {
        return ObservedShard::default();
    };
    let mut shard = ObservedShard {
        leader: leader.map(|(number, _)| *number),
        voters: replica.voters.iter().copied().collect(),
        outgoing: replica.voters_outgoing.iter().copied().collect(),
        learners: replica.learners.iter().copied().collect(),
        ..ObservedShard::default()
    };
    if shard.leader.is_some() {
        // A follower has caught up if it is close to the end of the leader's log. It must have
        // acknowledged at least one entry, or an empty follower would qualify while the log is
        // short.
        let is_caught_up = |matched: u64| matched > 0 && matched + LAG_ENTRIES_MAX >= replica.last;
        let others = || replica.progress.iter().filter(|other| other.active);
        shard.active = others().map(|other| other.node).chain([*number]).collect();
        shard.caught_up = others()
            .filter(|other| is_caught_up(other.matched))
            .map(|other| other.node)
            .chain([*number])
            .collect();
        // A learner has not caught up while it is still copying the audio files of prompts and
        // voicemails. Otherwise it could replace a voter that has those files.
        for (node, _) in
            replicas.iter().filter(|(node, own)| own.audio_pending && shard.learners.contains(node))
        {
            shard.caught_up.remove(node);
        }
    }
    shard
}

fn is_slow(descriptions: &BTreeMap<u64, NodeDescription>, node: u64) -> bool {
    let Some(own) = descriptions
        .get(&node)
        .map(|description| description.flush_us)
        .filter(|us| *us > SLOW_FLUSH_US)
    else {
        return false;
    };
    let mut others: Vec<u64> = descriptions
        .iter()
        .filter(|(number, description)| **number != node && description.flush_us > 0)
        .map(|(_, description)| description.flush_us)
        .collect();
    others.sort_unstable();
    others.get(others.len() / 2).is_some_and(|median| own > SLOW_FACTOR * median)
}

#[cfg(test)]
mod tests {
    use proto::v1::Progress;

    use super::*;

    #[test]
    fn stale_leader_is_ignored() {
        let replica = |leads, term, voters: &[u64]| ReplicaInfo {
            leads,
            term,
            voters: voters.to_vec(),
            ..ReplicaInfo::default()
        };
        let (old, new) = (replica(true, 5, &[1, 2, 3]), replica(false, 6, &[1, 2, 4]));
        assert_eq!(observed_shard(&[(1, &old), (2, &new)]).leader, None);
        assert_eq!(observed_shard(&[(1, &old)]).leader, Some(1));
    }

    #[test]
    fn lagging_or_inactive_follower_is_not_caught_up() {
        let progress = |node, matched, active| Progress { node, matched, active };
        let progress =
            vec![progress(2, 4_999, true), progress(3, 100, true), progress(4, 5_000, false)];
        let leader = ReplicaInfo { leads: true, last: 5_000, progress, ..ReplicaInfo::default() };
        let shard = observed_shard(&[(1, &leader)]);
        assert_eq!(shard.caught_up.into_iter().collect::<Vec<_>>(), [1, 2]);
        assert_eq!(shard.active.into_iter().collect::<Vec<_>>(), [1, 2, 3]);
        let with_learner = ReplicaInfo { learners: vec![2], ..leader.clone() };
        let copying = ReplicaInfo { audio_pending: true, ..ReplicaInfo::default() };
        assert!(
            !observed_shard(&[(1, &with_learner), (2, &copying)]).caught_up.contains(&2),
            "a learner that is still copying audio is not caught up"
        );
        let new = ReplicaInfo {
            last: 5,
            progress: vec![Progress { node: 2, matched: 0, active: true }],
            ..leader
        };
        assert_eq!(
            observed_shard(&[(1, &new)]).caught_up.into_iter().collect::<Vec<_>>(),
            [1],
            "a follower that has acknowledged nothing is not caught up, even with a short log"
        );
    }

    #[test]
    fn disk_is_slow_only_relative_to_others() {
        let node = |flush_us| NodeDescription { flush_us, ..NodeDescription::default() };
        let disks = BTreeMap::from([(1, node(2_000)), (2, node(3_000)), (3, node(90_000))]);
        assert_eq!([1, 2, 3].map(|number| is_slow(&disks, number)), [false, false, true]);
        let all = BTreeMap::from([(1, node(80_000)), (2, node(70_000)), (3, node(90_000))]);
        assert!(!is_slow(&all, 3), "no disk is slow when all have similar flush times");
    }
}
