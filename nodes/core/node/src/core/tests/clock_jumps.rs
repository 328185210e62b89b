//! Tests of clock jumps on a leader, and of taking over from a leader whose clock was wrong.

use proto::v1::{CommandId, LogInAgent, MakeAgentReady, RepairTime, SetClusterVersion, command};

use super::{
    GATEWAY, INCARNATION, configured_cluster,
    in_memory_cluster::{InMemoryCluster, accepted, limits, submission},
    lease_ms, offer,
};

const JUMP_MS: u64 = 600_000;
const RING_MS: u64 = 15_000;

/// Returns a cluster in which one call rings one agent, and the time at which the ringing expires.
fn ringing() -> (InMemoryCluster, u64) {
    let mut cluster = configured_cluster(limits(), 1);
    cluster.submit_accepted(command::Kind::LogInAgent(LogInAgent { agent: "a1".into() }));
    cluster.submit_accepted(command::Kind::MakeAgentReady(MakeAgentReady { agent: "a1".into() }));
    cluster.submit_accepted(offer(0xc1));
    let due_ms = cluster.next_deadline().expect("the ringing call has a deadline");
    (cluster, due_ms)
}

fn is_ringing(cluster: &InMemoryCluster) -> bool {
    cluster.agent_of(0xc1) == "a1"
}

#[test]
fn clock_jump_does_not_shorten_ring_time() {
    let (mut cluster, due_ms) = ringing();
    cluster.run_ms(RING_MS - 3_000);
    cluster.jump_clock_ms(cluster.leader(), JUMP_MS);
    cluster.run_ms(2_000);
    assert!(is_ringing(&cluster), "the call still rings after 14 of its 15 seconds");
    let due_now_ms = cluster.next_deadline().expect("the ringing call still has a deadline");
    assert!(
        (due_ms + JUMP_MS - 50..=due_ms + JUMP_MS + 50).contains(&due_now_ms),
        "the deadline moves forward by the length of the clock jump"
    );
    cluster.run_ms(1_500);
    assert!(!is_ringing(&cluster), "the ringing stops after its 15 seconds");
    cluster.assert_replicas_agree();
}

#[test]
fn repeated_pauses_do_not_extend_ringing_forever() {
    let (mut cluster, _) = ringing();
    for _ in 0..RING_MS / 1_000 {
        cluster.jump_clock_ms(cluster.leader(), 1_500);
        cluster.run_ms(1_000);
    }
    cluster.run_ms(500);
    assert!(!is_ringing(&cluster));
}

#[test]
fn gap_up_to_one_second_is_not_a_jump() {
    let (mut cluster, _) = ringing();
    for (jump_ms, commands) in [(1_000, 0), (1_001, 2)] {
        let before = cluster.commands_applied();
        cluster.jump_clock_ms(cluster.leader(), jump_ms);
        cluster.drain_only(cluster.leader());
        cluster.run_ms(200);
        assert_eq!(cluster.commands_applied() - before, commands);
    }
}

#[test]
fn pending_commands_are_applied_before_clock_jump() {
    let (mut cluster, _) = ringing();
    let leader = cluster.leader();
    let now_ms = cluster.shard_now_ms();
    // Propose one command first, so that the next two have to wait for the next batch. The clock
    // jumps between the arrival of those two commands.
    cluster.submit(5, submission(CommandId { sender: 9, number: 1 }, offer(0xc2)));
    cluster.drain_only(leader);
    cluster.submit(6, submission(CommandId { sender: 9, number: 2 }, offer(0xc3)));
    cluster.jump_clock_ms(leader, JUMP_MS);
    cluster.submit(7, submission(CommandId { sender: 9, number: 3 }, offer(0xc4)));
    cluster.run_ms(200);
    assert!((5..8).all(|client| accepted(&cluster.outcomes(client))));
    assert_eq!(cluster.calls().len(), 4);
    assert!(is_ringing(&cluster));
    assert!(cluster.shard_now_ms() >= now_ms + JUMP_MS);
    cluster.assert_replicas_agree();
}

#[test]
fn rejected_clock_jump_is_proposed_again() {
    let (mut cluster, _) = ringing();
    let (leader, before_ms) = (cluster.leader(), cluster.shard_now_ms());
    cluster.stall_leadership_transfer();
    cluster.jump_clock_ms(leader, JUMP_MS);
    cluster.run_ms(100);
    cluster.heal();
    cluster.run_ms(1_500);
    assert_eq!(
        cluster.leader(),
        leader,
        "the stalled leadership transfer leaves the leader unchanged"
    );
    assert!(is_ringing(&cluster));
    cluster.submit(5, submission(CommandId { sender: 9, number: 1 }, offer(0xc2)));
    cluster.run_ms(100);
    assert!(accepted(&cluster.outcomes(5)));
    assert!(is_ringing(&cluster), "a later command does not expire the ring timeout early");
    assert!(cluster.shard_now_ms() >= before_ms + JUMP_MS, "the shard's clock includes the jump");
}

#[test]
fn consecutive_clock_jumps_are_merged() {
    let (mut cluster, due_ms) = ringing();
    let (leader, before) = (cluster.leader(), cluster.commands_applied());
    // Propose one command first, so that the following commands and clock jumps are collected
    // before the leader proposes again.
    cluster.submit(5, submission(CommandId { sender: 9, number: 1 }, offer(0xc2)));
    cluster.drain_only(leader);
    for number in 2..4 {
        cluster.jump_clock_ms(leader, JUMP_MS);
        cluster.submit(5, submission(CommandId { sender: 9, number }, offer(0xc1 + number)));
    }
    cluster.run_ms(200);
    assert!(is_ringing(&cluster));
    assert!(cluster.next_deadline().is_some_and(|at_ms| at_ms >= due_ms + 2 * JUMP_MS));
    assert_eq!(
        cluster.commands_applied() - before,
        5,
        "the leader applies three calls, one clock advance and one merged clock jump"
    );
}

#[test]
fn clock_jump_does_not_expire_gateway_lease() {
    let (mut cluster, _) = ringing();
    cluster.unwatch(1);
    cluster.jump_clock_ms(cluster.leader(), JUMP_MS);
    cluster.run_ms(lease_ms() - 60);
    assert!(cluster.gateway_is_up(GATEWAY));
    cluster.run_ms(120);
    assert!(!cluster.gateway_is_up(GATEWAY));
}

#[test]
fn time_advances_after_leader_with_fast_clock() {
    let mut cluster = configured_cluster(limits(), 1);
    let old = cluster.leader();
    cluster.jump_clock_ms(old, 60_000);
    cluster.submit_accepted(command::Kind::LogInAgent(LogInAgent { agent: "a1".into() }));
    cluster.submit_accepted(command::Kind::MakeAgentReady(MakeAgentReady { agent: "a1".into() }));
    cluster.submit_accepted(offer(0xc1));
    cluster.partition(old);
    cluster.elect_other_than(old);
    cluster.watch(2, GATEWAY, INCARNATION);
    cluster.run_ms(RING_MS - 2_000);
    assert!(is_ringing(&cluster));
    cluster.run_ms(6_000);
    assert!(
        !is_ringing(&cluster),
        "the ring times out on schedule although the old leader's clock was a minute fast"
    );
}

#[test]
fn leader_with_an_unchecked_clock_writes_no_time() {
    let (mut cluster, _) = ringing();
    let old = cluster.leader();
    let before_ms = cluster.shard_now_ms();
    let others = [(old + 1) % 3, (old + 2) % 3];
    for at in others {
        cluster.core(at).set_clock_checked(false);
        cluster.jump_clock_ms(at, JUMP_MS);
    }
    cluster.partition(old);
    cluster.run_ms(2_000);
    assert!(others.iter().all(|at| !cluster.core(*at).leads_any()));

    // The check finds both clocks wrong, and corrects them.
    for at in others {
        cluster.set_clock_back_ms(at, JUMP_MS);
        cluster.drain_only(at);
        cluster.core(at).set_clock_checked(true);
    }
    cluster.run_ms(200);
    assert_ne!(cluster.leader(), old);
    assert!((before_ms..before_ms + 3_000).contains(&cluster.shard_now_ms()));
}

#[test]
fn leader_keeps_working_after_its_clock_is_set_back() {
    let (mut cluster, _) = ringing();
    let leader = cluster.leader();
    cluster.jump_clock_ms(leader, JUMP_MS);
    cluster.run_ms(200);
    cluster.set_clock_back_ms(leader, JUMP_MS);
    cluster.run_ms(200);
    cluster.submit_accepted(offer(0xc2));
    assert!(is_ringing(&cluster));

    // No gateway has reconnected, and its lease runs on the corrected clock.
    cluster.run_ms(4_000);
    assert!(!cluster.gateway_is_up(GATEWAY));
}

/// Returns a cluster with a ringing call, whose log time is ahead of every clock.
fn ringing_in_the_future() -> InMemoryCluster {
    let (mut cluster, _) = ringing();
    let version = acd::LATEST_VERSION;
    cluster.submit_accepted(command::Kind::SetRules(SetClusterVersion { version }));
    cluster.jump_clock_ms(cluster.leader(), JUMP_MS);
    cluster.run_ms(200);
    cluster.set_clock_back_ms(cluster.leader(), JUMP_MS);
    cluster.run_ms(200);
    cluster.watch(2, GATEWAY, INCARNATION);
    cluster.run_ms(200);
    cluster
}

fn submit_repair(cluster: &mut InMemoryCluster) {
    let repair = command::Kind::RepairTime(RepairTime {});
    cluster.submit(5, submission(CommandId { sender: 9, number: 1 }, repair));
    cluster.drain_only(cluster.leader());
}

fn assert_ring_time_is_kept(cluster: &mut InMemoryCluster) {
    cluster.run_ms(RING_MS - 4_000);
    assert!(is_ringing(cluster));
    cluster.run_ms(6_000);
    assert!(!is_ringing(cluster));
    cluster.assert_replicas_agree();
}

#[test]
fn commands_after_a_repair_do_not_move_the_time_ahead_again() {
    let mut cluster = ringing_in_the_future();
    let wrong_ms = cluster.shard_now_ms();
    submit_repair(&mut cluster);
    cluster.submit(6, submission(CommandId { sender: 9, number: 2 }, offer(0xc2)));
    cluster.run_ms(200);
    assert!((5..7).all(|client| accepted(&cluster.outcomes(client))));
    assert!(cluster.shard_now_ms().abs_diff(wrong_ms - JUMP_MS) < 1_000);
    assert_ring_time_is_kept(&mut cluster);
}

#[test]
fn refused_repair_stops_no_timer() {
    let mut cluster = ringing_in_the_future();
    cluster.stall_leadership_transfer();
    submit_repair(&mut cluster);
    cluster.run_ms(100);
    cluster.heal();
    assert!(!accepted(&cluster.outcomes(5)));
    assert_ring_time_is_kept(&mut cluster);
}
