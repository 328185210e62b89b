//! Implements the node's readiness probe.
//!
//! A rolling update stops the next node as soon as this one is ready. The node therefore reports
//! ready only when every shard can survive the loss of another node.

use std::{
    collections::BTreeMap,
    fmt::Write as _,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use cluster::{BOOTSTRAP_INDEX, replica_placement::round_down_to_odd};
use proto::v1::{NodeDescription, ReplicaInfo};

use crate::{
    cluster_members::node_number, placement_scheduler::describe_nodes, shard_router::ShardRouter,
};

/// How long after a node has registered with the cluster missing shard replicas keep it from being
/// ready. This is long enough to rebuild the replicas of a node that lost its disk.
const REPLICA_WAIT: Duration = Duration::from_secs(60);

/// The time at which this node process registered with the cluster.
pub(crate) type JoinTime = Arc<OnceLock<Instant>>;

/// The check behind the node's `/ready` endpoint.
pub(crate) struct ReadinessCheck {
    shards: ShardRouter,
    joined: JoinTime,
    /// True once the other nodes' status reports show that this node is not missing any shard
    /// replica that it should have.
    has_all_replicas: AtomicBool,
}

impl ReadinessCheck {
    pub(crate) fn new(shards: ShardRouter, joined: JoinTime) -> Self {
        Self { shards, joined, has_all_replicas: AtomicBool::new(false) }
    }

    /// Returns the reasons why the node is not ready, one per line, or no text if it is ready.
    pub(crate) async fn unready_reasons(&self) -> String {
        // This comes first, because a stalled disk can also block the shard actors.
        if let Some(stall) = self.shards.queries().vitals().disk_stall() {
            return format!("the disk has not finished a write for {} s\n", stall.as_secs());
        }

        let Some(description) = self.shards.queries().describe().await else {
            return "this node is overloaded or shutting down\n".to_owned();
        };
        let joined = self.joined.get().map(Instant::elapsed);
        let reasons = local_reasons(&description, joined);
        if !reasons.is_empty()
            || joined.is_some_and(|joined| joined >= REPLICA_WAIT)
            || self.has_all_replicas.load(Ordering::Relaxed)
        {
            return reasons;
        }
        // Ask the other nodes which shard replicas this node should have. If it has lost its disk,
        // it cannot know that itself.
        let peers = describe_nodes(&self.shards, &self.shards.members().all()).await;
        let peers: Vec<_> = peers.into_values().collect();
        let reasons = missing_replicas(&description, &peers);
        self.has_all_replicas.fetch_or(reasons.is_empty(), Ordering::Relaxed);
        reasons
    }
}

/// Returns the reasons why this node is not ready, one per line, using only local information.
/// `joined` is the time since the node registered with the cluster.
fn local_reasons(description: &NodeDescription, joined: Option<Duration>) -> String {
    let mut text = String::new();
    let Some(joined) = joined else {
        return "this node has not registered with the cluster since it started\n".into();
    };
    if description.replicas.is_empty() && joined < REPLICA_WAIT {
        text.push_str("this node has no shard replica yet\n");
    }
    // Writing to a String cannot fail.
    for shard in &description.shards {
        if shard.leader.is_empty() {
            let _ = writeln!(text, "shard {} has no leader", shard.id);
        } else if shard.committed <= BOOTSTRAP_INDEX {
            // An initial voter that starts late cannot vote until it has received the log.
            let _ = writeln!(text, "this node has not received the log of shard {} yet", shard.id);
        }
    }
    let own = own_number(description);
    // A learner normally keeps the node from being ready, but shard 0 is an exception. All nodes
    // replicate shard 0, and no more learners are promoted once it has an odd number of voters, at
    // least three.
    let has_enough = |replica: &ReplicaInfo| {
        replica.voters.len() >= 3 && round_down_to_odd(replica.voters.len()) == replica.voters.len()
    };
    let is_permanent_learner = |replica: &ReplicaInfo| {
        replica.shard == 0 && replica.learners.contains(&own) && has_enough(replica)
    };
    for replica in description
        .replicas
        .iter()
        .filter(|replica| !has_full_vote(own, replica) && !is_permanent_learner(replica))
    {
        let _ = writeln!(text, "this node is not yet a voting member of shard {}", replica.shard);
    }
    if text.is_empty() && description.replicas.iter().any(|replica| replica.audio_pending) {
        text.push_str("this node is still copying prompts and voicemails\n");
    }
    text
}

/// Returns whether the node `own` is a full Raft voter of the shard. During joint consensus, it
/// must be in both the old and the new set of voters.
fn has_full_vote(own: u64, replica: &ReplicaInfo) -> bool {
    replica.voters.contains(&own)
        && (replica.voters_outgoing.is_empty() || replica.voters_outgoing.contains(&own))
}

/// Returns a line of text for each shard that may be waiting for a replica on this node.
///
/// A shard without a local replica is reported if it lists this node as a member. It is also
/// reported if it is replacing a lost voter, which shows as joint consensus or an even number of
/// voters.
fn missing_replicas(description: &NodeDescription, peers: &[NodeDescription]) -> String {
    let mut reports: Vec<_> = peers.iter().flat_map(|peer| &peer.replicas).collect();
    reports.sort_by_key(|replica| (replica.term, replica.last));
    let mut latest: BTreeMap<u32, &ReplicaInfo> =
        reports.into_iter().map(|replica| (replica.shard, replica)).collect();
    for replica in &description.replicas {
        latest.remove(&replica.shard);
    }
    let own = own_number(description);
    let mut text = String::new();
    for (shard, replica) in latest {
        let members = [&replica.voters, &replica.voters_outgoing, &replica.learners];
        if members.iter().any(|nodes| nodes.contains(&own))
            || !replica.voters_outgoing.is_empty()
            || replica.voters.len().is_multiple_of(2)
        {
            let _ = writeln!(text, "shard {shard} is waiting for a replica to be restored");
        }
    }
    text
}

fn own_number(description: &NodeDescription) -> u64 {
    description.info.as_ref().and_then(|info| node_number(&info.id)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use proto::v1::{NodeInfo, ShardInfo};

    use super::*;

    fn node(leader: &str, voters: &[u64]) -> NodeDescription {
        let replica = ReplicaInfo { shard: 1, voters: voters.to_vec(), ..ReplicaInfo::default() };
        NodeDescription {
            info: Some(NodeInfo { id: "n2".into(), ..NodeInfo::default() }),
            shards: vec![ShardInfo {
                id: 1,
                leader: leader.into(),
                committed: 9,
                ..ShardInfo::default()
            }],
            replicas: vec![replica],
            ..NodeDescription::default()
        }
    }

    #[test]
    fn readiness_requires_registration_leaders_and_votes() {
        let (soon, late) = (Some(Duration::from_secs(1)), Some(REPLICA_WAIT));
        assert_eq!(local_reasons(&node("n1", &[1, 2, 3]), soon), "");
        assert!(local_reasons(&node("n1", &[1, 2, 3]), None).contains("has not registered"));
        assert_eq!(local_reasons(&node("", &[1, 2, 3]), soon), "shard 1 has no leader\n");
        assert_eq!(
            local_reasons(&node("n1", &[1, 3]), soon),
            "this node is not yet a voting member of shard 1\n",
            "a learner is not ready"
        );
        let mut empty = node("n1", &[1, 2, 3]);
        empty.shards[0].committed = BOOTSTRAP_INDEX;
        assert!(local_reasons(&empty, soon).contains("has not received the log"));
        let mut copying = node("n1", &[1, 2, 3]);
        copying.replicas[0].audio_pending = true;
        assert!(local_reasons(&copying, soon).contains("voicemails"));
        let directory = |voters: &[u64], learners: &[u64]| {
            let mut node = node("n1", voters);
            (node.replicas[0].shard, node.replicas[0].learners) = (0, learners.to_vec());
            local_reasons(&node, soon)
        };
        assert_eq!(
            directory(&[1, 3, 4], &[2]),
            "",
            "a learner is ready when shard 0 has three voters"
        );
        assert!(
            directory(&[1, 3], &[2]).contains("not yet a voting member"),
            "a learner is not ready while it must replace one of three voters"
        );
        assert!(
            directory(&[1, 3, 4, 5], &[2]).contains("not yet a voting member"),
            "a learner is not ready while it must replace one of five voters"
        );
        assert!(
            directory(&[1, 3, 4], &[]).contains("not yet a voting member"),
            "a node that is not a member is not ready"
        );
        let empty = NodeDescription::default();
        assert_eq!(
            local_reasons(&empty, soon),
            "this node has no shard replica yet\n",
            "a newly registered node without replicas is not ready"
        );
        assert_eq!(
            local_reasons(&empty, late),
            "",
            "a node without replicas is ready after the waiting period"
        );
    }

    #[test]
    fn promoted_node_is_ready_only_after_joint_consensus_ends() {
        let joint = |voters: &[u64], outgoing: &[u64]| {
            let mut node = node("n1", voters);
            node.replicas[0].voters_outgoing = outgoing.to_vec();
            local_reasons(&node, Some(Duration::ZERO))
        };
        assert!(joint(&[1, 2, 3], &[1, 3]).contains("not yet a voting member of shard 1"));
        assert_eq!(
            joint(&[1, 2, 4], &[1, 2, 3]),
            "",
            "a voter stays ready while another node is replaced"
        );
    }

    #[test]
    fn wiped_node_is_not_ready_at_any_step_of_a_shard_repair() {
        let mut wiped = node("n1", &[1, 2, 3]);
        wiped.replicas[0].shard = 0;
        let peer = |term, voters: &[u64], outgoing: &[u64], learners: &[u64]| {
            let mut peer = node("n1", voters);
            let replica = &mut peer.replicas[0];
            (replica.term, replica.voters_outgoing) = (term, outgoing.to_vec());
            replica.learners = learners.to_vec();
            peer
        };
        let repair = [
            peer(1, &[1, 2, 3], &[], &[]),
            peer(1, &[1, 3], &[1, 2, 3], &[]),
            peer(1, &[1, 3], &[], &[]),
            peer(1, &[1, 3], &[], &[2]),
            peer(1, &[1, 3], &[], &[4]),
            peer(1, &[1, 3, 4], &[1, 3], &[]),
        ];
        for step in repair.chunks(1) {
            let reasons = missing_replicas(&wiped, step);
            assert_eq!(reasons, "shard 1 is waiting for a replica to be restored\n", "{step:?}");
        }
        let repaired_elsewhere = [peer(2, &[1, 3, 4], &[], &[]), peer(1, &[1, 2, 3], &[], &[])];
        assert_eq!(missing_replicas(&wiped, &repaired_elsewhere), "");
        assert_eq!(
            missing_replicas(&node("n1", &[1, 2, 3]), &repair),
            "",
            "a shard with a local replica is not reported as missing"
        );
    }
}
