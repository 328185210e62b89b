//! Tests of nodes whose disks finish no write, although their processes run.

use proto::v1::{CommandId, LogInAgent, command};

use super::{
    configured_cluster,
    in_memory_cluster::{InMemoryCluster, SHARD, accepted, limits, submission},
};

fn log_in() -> command::Kind {
    command::Kind::LogInAgent(LogInAgent { agent: "a1".into() })
}

fn term(cluster: &mut InMemoryCluster, at: usize) -> u64 {
    cluster.core(at).host().status(SHARD).expect("the node has the shard").term
}

#[test]
fn leader_with_a_stalled_disk_hands_over_within_three_seconds() {
    let mut cluster = configured_cluster(limits(), 1);
    let stalled = cluster.leader();
    let command = || submission(CommandId { sender: 9, number: 1 }, log_in());
    cluster.stall_disk(stalled);
    cluster.submit(5, command());
    cluster.run_ms(1_500);
    assert_eq!(cluster.leader(), stalled, "a slow write is no reason for an election");
    assert!(cluster.outcomes(5).is_empty());

    cluster.run_ms(1_000);
    assert_ne!(cluster.leader(), stalled);
    assert_eq!(cluster.outcomes(5).len(), 1, "the client is told to try again");
    cluster.submit(6, command());
    cluster.run_ms(100);
    assert!(accepted(&cluster.outcomes(6)));

    // The node returns as a follower, without another election.
    let leader = cluster.leader();
    let term_before = term(&mut cluster, leader);
    cluster.heal();
    cluster.run_ms(2_000);
    assert_eq!(term(&mut cluster, stalled), term_before);
    cluster.assert_replicas_agree();
}

#[test]
fn follower_with_a_stalled_disk_stops_collecting_writes_and_names_no_leader() {
    let mut cluster = configured_cluster(limits(), 1);
    let leader = cluster.leader();
    let stalled = (leader + 1) % 3;
    let term_before = term(&mut cluster, leader);
    cluster.stall_disk(stalled);

    let mut waiting_writes = Vec::new();
    for _ in 0..2 {
        for _ in 0..30 {
            cluster.submit_accepted(log_in());
            cluster.run_ms(100);
        }
        waiting_writes.push(cluster.waiting_writes(stalled));
    }
    assert_eq!(waiting_writes[0], waiting_writes[1]);
    assert_eq!(cluster.core(stalled).leader_of(SHARD).leader, "");

    cluster.heal();
    cluster.run_ms(2_000);
    assert_eq!((cluster.leader(), term(&mut cluster, stalled)), (leader, term_before));
    cluster.assert_replicas_agree();
}

#[test]
fn cluster_recovers_after_any_set_of_disks_has_stalled() {
    for stalled in 1..8_usize {
        let mut cluster = configured_cluster(limits(), 1);
        (0..3).filter(|at| stalled & (1 << at) != 0).for_each(|at| cluster.stall_disk(at));
        cluster.submit(5, submission(CommandId { sender: 9, number: 1 }, log_in()));
        cluster.run_ms(6_000);

        cluster.heal();
        cluster.run_ms(2_000);
        cluster.submit_accepted(log_in());
        cluster.assert_replicas_agree();
    }
}
