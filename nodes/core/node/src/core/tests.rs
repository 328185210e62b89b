//! Tests of three `ShardCore` instances on one thread, with in-memory Raft logs, a network that can
//! be partitioned and a manual clock.

mod clock_jumps;
mod gateway_failover;
mod in_memory_cluster;
mod stalled_disks;

use std::collections::BTreeSet;

use in_memory_cluster::{
    InMemoryCluster, SHARD, accepted, external_router_queue, limits, rejection, submission,
};
use proto::v1::{
    AdvanceClock, AnswerLeg, ChooseAgents, CommandId, EndCause, EndLeg, LogInAgent, LoseGateway,
    MakeAgentReady, OfferCall, RejectionCode, SetClusterVersion, StartLeadership, command, outcome,
    watch_reply,
};

use super::TenantLeaderLimits;

const GATEWAY: &str = "g1";
const INCARNATION: u64 = 77;

fn offer(call: u64) -> command::Kind {
    command::Kind::OfferCall(OfferCall {
        call,
        gateway: GATEWAY.into(),
        incarnation: INCARNATION,
        number: "5000".into(),
        caller: "100".into(),
        ..OfferCall::default()
    })
}

fn answer(call: u64, leg: u32, dialog_state_bytes: usize) -> command::Kind {
    command::Kind::AnswerLeg(AnswerLeg {
        call,
        leg,
        passport: vec![7; dialog_state_bytes],
        ..AnswerLeg::default()
    })
}

/// Returns a three-node cluster with a leader, a queue and a gateway whose Watch stream has the key
/// `key`.
fn configured_cluster(limits: TenantLeaderLimits, key: u64) -> InMemoryCluster {
    let mut test_cluster = InMemoryCluster::new(limits);
    test_cluster.elect();
    test_cluster.configure();
    test_cluster.watch(key, GATEWAY, INCARNATION);
    test_cluster.run_ms(40);
    assert!(test_cluster.in_sync(key));
    test_cluster
}

#[test]
fn retry_after_leader_change_returns_original_outcome() {
    let mut test_cluster = configured_cluster(limits(), 1);
    let id = CommandId { sender: 9, number: 1 };
    test_cluster.submit(5, submission(id, offer(0xc1)));
    test_cluster.run_ms(40);
    assert!(accepted(&test_cluster.outcomes(5)));
    // The reply is lost and the leader fails, so the client sends the same command to the next
    // leader.
    let old = test_cluster.leader();
    test_cluster.partition(old);
    test_cluster.elect_other_than(old);
    test_cluster.watch(2, GATEWAY, INCARNATION);
    test_cluster.submit(6, submission(id, offer(0xc1)));
    test_cluster.run_ms(60);
    assert!(
        accepted(&test_cluster.outcomes(6)),
        "the retry returns the original outcome instead of a rejection"
    );
    assert_eq!(test_cluster.calls().len(), 1);
}

#[test]
fn in_flight_command_is_applied_once_across_leader_change() {
    let mut test_cluster = configured_cluster(limits(), 1);
    let old = test_cluster.leader();
    let id = CommandId { sender: 9, number: 1 };
    // Partition the leader first, so that the command enters its log but is not replicated.
    test_cluster.partition(old);
    test_cluster.submit_at(old, 5, submission(id, offer(0xc1)));
    test_cluster.run_ms(40);
    test_cluster.elect_other_than(old);
    test_cluster.watch(2, GATEWAY, INCARNATION);
    test_cluster.submit(6, submission(id, offer(0xc1)));
    test_cluster.run_ms(60);
    test_cluster.heal();
    test_cluster.run_ms(1_000);
    let received = test_cluster.outcomes(5);
    assert!(
        matches!(
            received[0].result,
            Some(outcome::Result::Unavailable(_) | outcome::Result::NotLeader(_))
        ),
        "{received:?}"
    );
    assert!(accepted(&test_cluster.outcomes(6)));
    assert_eq!(test_cluster.calls().len(), 1);
    test_cluster.assert_replicas_agree();
}

#[test]
fn watch_receives_full_state_then_each_change() {
    let mut test_cluster = configured_cluster(limits(), 1);
    for agent in ["a1", "a2", "a3"] {
        test_cluster.submit_accepted(command::Kind::LogInAgent(LogInAgent { agent: agent.into() }));
        test_cluster
            .submit_accepted(command::Kind::MakeAgentReady(MakeAgentReady { agent: agent.into() }));
    }
    let mut rng = fastrand::Rng::with_seed(11);
    let mut number = 0;
    let mut key = 1;
    // Track the legs whose end the gateway has reported, because it receives no further
    // instructions for those.
    let mut ended = BTreeSet::new();
    for round in 0..300_u64 {
        // Submit commands just before a gateway opens a Watch stream, so that one log entry
        // contains both these and the `AttachGateway` command.
        for _ in 0..rng.usize(0..6) {
            number += 1;
            let call = rng.u64(1..40);
            let kind = match rng.u8(0..4) {
                0 | 1 => offer(call),
                2 => answer(call, rng.u32(1..4), 3),
                _ => {
                    let (leg, cause) = (rng.u32(1..3), EndCause::Hangup.into());
                    ended.insert((call, leg));
                    command::Kind::EndLeg(EndLeg { call, leg, cause, ..EndLeg::default() })
                }
            };
            test_cluster.submit(5, submission(CommandId { sender: 9, number }, kind));
        }
        if round % 7 == 0 {
            key += 1;
            test_cluster.watch(key, GATEWAY, INCARNATION);
        }
        test_cluster.run_ms(20 * rng.u64(0..3));
        if round % 50 == 49 {
            let old = test_cluster.leader();
            test_cluster.partition(old);
            test_cluster.elect_other_than(old);
            test_cluster.heal();
            test_cluster.run_ms(20);
            key += 1;
            test_cluster.watch(key, GATEWAY, INCARNATION);
        }
        if rng.u8(0..4) == 0 {
            test_cluster.run_ms(60);
            if test_cluster.closed(key) {
                // The Watch stream was opened at a node that had lost leadership, so open a new
                // one.
                key += 1;
                test_cluster.watch(key, GATEWAY, INCARNATION);
                test_cluster.run_ms(60);
            }
            let (mut received, expected) =
                (test_cluster.received_orders(key), test_cluster.leg_orders(GATEWAY, INCARNATION));
            received.retain(|leg, _| expected.contains_key(leg) || !ended.contains(leg));
            assert_eq!(
                received, expected,
                "the gateway's leg orders match the tenant's in round {round}"
            );
        }
    }
    test_cluster.run_ms(1_000);
    test_cluster.assert_replicas_agree();
}

#[test]
fn gateway_is_lost_only_after_its_lease_expires() {
    let mut test_cluster = configured_cluster(limits(), 1);
    test_cluster.submit_accepted(offer(0xc1));
    test_cluster.unwatch(1);
    test_cluster.run_ms(lease_ms() - 60);
    assert!(test_cluster.gateway_is_up(GATEWAY));
    test_cluster.run_ms(120);
    assert!(!test_cluster.gateway_is_up(GATEWAY));
    assert_eq!(
        test_cluster.calls().len(),
        1,
        "the call is kept until another gateway takes it over"
    );
}

#[test]
fn gateway_reconnecting_within_lease_keeps_its_calls() {
    let mut test_cluster = configured_cluster(limits(), 1);
    test_cluster.submit_accepted(offer(0xc1));
    test_cluster.unwatch(1);
    test_cluster.run_ms(lease_ms() - 60);
    test_cluster.watch(2, GATEWAY, INCARNATION);
    test_cluster.run_ms(3 * lease_ms());
    assert!(test_cluster.gateway_is_up(GATEWAY));
    assert_eq!(test_cluster.calls().len(), 1);
}

#[test]
fn new_leader_grants_every_gateway_a_full_lease() {
    let mut test_cluster = configured_cluster(limits(), 1);
    test_cluster.submit_accepted(offer(0xc1));
    let old = test_cluster.leader();
    test_cluster.partition(old);
    test_cluster.elect_other_than(old);
    test_cluster.run_ms(lease_ms() - 100);
    assert!(test_cluster.gateway_is_up(GATEWAY));
    test_cluster.run_ms(200);
    assert!(
        !test_cluster.gateway_is_up(GATEWAY),
        "a gateway that does not reconnect is lost after its lease expires"
    );
}

#[test]
fn old_incarnation_does_not_renew_the_current_lease() {
    let mut test_cluster = configured_cluster(limits(), 1);
    test_cluster.watch(2, GATEWAY, INCARNATION + 1);
    test_cluster.run_ms(40);
    test_cluster.unwatch(2);
    // The gateway's earlier process reconnects repeatedly and is rejected each time.
    for key in 10..10 + lease_ms() / 20 + 5 {
        test_cluster.watch(key, GATEWAY, INCARNATION);
        test_cluster.run_ms(20);
    }
    test_cluster.run_ms(lease_ms());
    assert!(!test_cluster.gateway_is_up(GATEWAY));
}

#[test]
fn watch_is_closed_when_raft_refuses_its_attachment() {
    let mut test_cluster = configured_cluster(limits(), 1);
    test_cluster.stall_leadership_transfer();
    test_cluster.watch(2, "g2", 5);
    test_cluster.run_ms(100);
    assert!(
        test_cluster.closed(2),
        "the Watch stream is closed when its AttachGateway command is refused"
    );
    test_cluster.heal();
    test_cluster.run_ms(600);
    test_cluster.watch(3, "g2", 5);
    test_cluster.run_ms(60);
    assert!(test_cluster.in_sync(3));
}

#[test]
fn lease_expiry_is_retried_when_raft_is_busy() {
    let mut test_cluster = configured_cluster(limits(), 1);
    let leader = test_cluster.leader();
    test_cluster.unwatch(1);
    test_cluster.run_ms(lease_ms() - 40);
    test_cluster.stall_leadership_transfer();
    test_cluster.run_ms(100);
    test_cluster.heal();
    test_cluster.run_ms(1_500);
    assert_eq!(
        test_cluster.leader(),
        leader,
        "the stalled leadership transfer leaves the leader unchanged"
    );
    assert!(!test_cluster.gateway_is_up(GATEWAY));
}

#[test]
fn refused_batch_does_not_affect_batch_in_flight() {
    let mut test_cluster = configured_cluster(limits(), 1);
    let leader = test_cluster.leader();
    // One batch is in flight when the leadership transfer begins, and the next batch is refused.
    test_cluster.submit(5, submission(CommandId { sender: 9, number: 1 }, offer(0xc1)));
    test_cluster.drain_only(leader);
    test_cluster.stall_leadership_transfer();
    test_cluster.submit(6, submission(CommandId { sender: 9, number: 2 }, offer(0xc2)));
    test_cluster.run_ms(40);
    assert!(matches!(test_cluster.outcomes(6)[0].result, Some(outcome::Result::Unavailable(_))));
    test_cluster.heal();
    test_cluster.run_ms(100);
    assert!(accepted(&test_cluster.outcomes(5)));
}

#[test]
fn a_deadline_fires_within_two_ticks() {
    let mut test_cluster = configured_cluster(limits(), 1);
    test_cluster.submit_accepted(command::Kind::LogInAgent(LogInAgent { agent: "a1".into() }));
    test_cluster
        .submit_accepted(command::Kind::MakeAgentReady(MakeAgentReady { agent: "a1".into() }));
    test_cluster.submit_accepted(offer(0xc1));
    let due_ms = test_cluster.next_deadline().expect("the ringing agent has a ring timeout");
    test_cluster.run_until_ms(due_ms - 1);
    assert_eq!(test_cluster.next_deadline(), Some(due_ms));
    test_cluster.run_ms(41);
    assert_ne!(test_cluster.next_deadline(), Some(due_ms), "the deadline fires within two ticks");
}

#[test]
fn a_lone_command_does_not_wait_for_the_next_tick() {
    let mut test_cluster = configured_cluster(limits(), 1);
    test_cluster.submit(5, submission(CommandId { sender: 9, number: 1 }, offer(0xc1)));
    test_cluster.run_until_idle();
    assert!(accepted(&test_cluster.outcomes(5)));
}

#[test]
fn large_commands_are_split_across_batches() {
    let mut test_cluster = configured_cluster(limits(), 1);
    // The commands total 40 MB, which is more than Raft accepts at once.
    for number in 1..=400 {
        test_cluster
            .submit(5, submission(CommandId { sender: 9, number }, answer(0xdead, 1, 100_000)));
    }
    test_cluster.run_ms(200);
    let received = test_cluster.outcomes(5);
    assert_eq!(received.len(), 400);
    assert!(
        received.iter().all(|outcome| rejection(outcome) == Some(RejectionCode::UnknownCall)),
        "{:?}",
        received[0].result
    );
}

#[test]
fn requests_over_the_limits_are_rejected() {
    let mut test_cluster = configured_cluster(
        TenantLeaderLimits {
            pending_max: 3,
            watchers_max: 2,
            command_bytes_max: 1_000,
            ..limits()
        },
        1,
    );
    test_cluster.submit(5, submission(CommandId { sender: 9, number: 1 }, answer(1, 1, 1_000)));
    test_cluster.run_until_idle();
    assert_eq!(rejection(&test_cluster.outcomes(5)[0]), Some(RejectionCode::LimitReached));
    for number in 2..=5 {
        test_cluster.submit(6, submission(CommandId { sender: 9, number }, offer(number)));
    }
    test_cluster.run_ms(40);
    let unavailable = |received: &proto::v1::Outcome| {
        matches!(received.result, Some(outcome::Result::Unavailable(_)))
    };
    assert_eq!(test_cluster.outcomes(6).iter().filter(|received| unavailable(received)).count(), 1);
    test_cluster.watch(4, &"g".repeat(2_000), 1);
    test_cluster.run_until_idle();
    assert!(test_cluster.closed(4));
    test_cluster.watch(2, "g2", 1);
    test_cluster.watch(3, "g3", 1);
    test_cluster.run_ms(40);
    assert!(test_cluster.in_sync(2) && test_cluster.closed(3));
}

#[test]
fn idle_watch_receives_keep_alives() {
    let mut test_cluster = configured_cluster(limits(), 1);
    let before = test_cluster.replies(1).len();
    test_cluster.run_ms(1_000);
    let alive = |reply: &&proto::v1::WatchReply| {
        matches!(reply.kind, Some(watch_reply::Kind::KeepAlive(_)))
    };
    assert!(test_cluster.replies(1)[before..].iter().filter(alive).count() >= 3);
}

#[test]
fn keep_alives_carry_the_time_of_the_log() {
    let mut test_cluster = configured_cluster(limits(), 1);
    test_cluster.run_ms(1_000);
    let times_ms: Vec<u64> = (test_cluster.replies(1).iter())
        .filter_map(|reply| match &reply.kind {
            Some(watch_reply::Kind::KeepAlive(keep_alive)) => Some(keep_alive.log_time_ms),
            _ => None,
        })
        .collect();
    let [.., previous_ms, latest_ms] = times_ms[..] else { panic!("{times_ms:?}") };
    assert!(previous_ms < latest_ms, "{times_ms:?}");
    assert!(
        (test_cluster.shard_now_ms()..test_cluster.shard_now_ms() + 2_000).contains(&latest_ms),
        "{times_ms:?}"
    );
}

fn lease_ms() -> u64 {
    limits().lease_us / 1_000
}

#[test]
fn follower_replies_with_a_leader_hint() {
    let mut test_cluster = configured_cluster(limits(), 1);
    let other = (test_cluster.leader() + 1) % 3;
    test_cluster.submit_at(other, 5, submission(CommandId { sender: 9, number: 1 }, offer(1)));
    test_cluster.run_until_idle();
    let leader = format!("n{}", test_cluster.leader() + 1);
    match &test_cluster.outcomes(5)[0].result {
        Some(outcome::Result::NotLeader(not_leader)) => assert_eq!(not_leader.leader, leader),
        received => panic!("expected NotLeader, but received {received:?} on shard {SHARD}"),
    }
}

#[test]
fn first_leader_of_empty_shard_sets_cluster_version_once() {
    let mut test_cluster = InMemoryCluster::new(limits());
    test_cluster.elect();
    test_cluster.run_ms(60);
    assert_eq!(test_cluster.cluster_versions(), [acd::BASE_VERSION; 3]);
    // A shard that was created with an earlier cluster version must keep it across leader changes.
    let mut test_cluster = InMemoryCluster::at_initial_version(limits());
    test_cluster.elect();
    test_cluster.run_ms(60);
    let old = test_cluster.leader();
    test_cluster.partition(old);
    test_cluster.elect_other_than(old);
    test_cluster.run_ms(60);
    test_cluster.heal();
    test_cluster.run_ms(1_000);
    assert_eq!(test_cluster.cluster_versions(), [1; 3]);
    test_cluster.assert_replicas_agree();
}

#[test]
fn internal_commands_from_clients_are_rejected() {
    let mut test_cluster = configured_cluster(limits(), 1);
    let kinds = [
        command::Kind::SetRules(SetClusterVersion { version: acd::LATEST_VERSION + 1 }),
        command::Kind::TakeLead(StartLeadership {}),
        command::Kind::AdvanceClock(AdvanceClock {}),
        command::Kind::LoseGateway(LoseGateway {
            are_all_cut_off: false,
            gateway: GATEWAY.into(),
            incarnation: INCARNATION,
        }),
    ];
    for (number, kind) in (1..).zip(kinds) {
        test_cluster.submit(number + 100, submission(CommandId { sender: 9, number }, kind));
        test_cluster.run_until_idle();
        let received = test_cluster.outcomes(number + 100);
        assert_eq!(rejection(&received[0]), Some(RejectionCode::Invalid), "{received:?}");
    }
    assert!(test_cluster.gateway_is_up(GATEWAY));
}

#[test]
fn new_leader_repeats_pending_external_routing_request() {
    let mut test_cluster = configured_cluster(limits(), 1);
    test_cluster.configure_with(2, external_router_queue());
    for agent in ["a1", "a2"] {
        test_cluster.submit_accepted(command::Kind::LogInAgent(LogInAgent { agent: agent.into() }));
        test_cluster
            .submit_accepted(command::Kind::MakeAgentReady(MakeAgentReady { agent: agent.into() }));
    }
    test_cluster.submit_accepted(offer(0xc1));
    let requests = test_cluster.external_requests();
    let first = requests.last().expect("an external routing request is sent").clone();
    assert_eq!((requests.len(), first.1, first.2.call), (1, SHARD, 0xc1));
    assert_eq!(first.0, test_cluster.leader(), "only the leader sends external requests");
    let names: Vec<_> =
        first.2.candidates.iter().map(|candidate| candidate.agent.as_str()).collect();
    assert_eq!(names, ["a1", "a2"]);

    let old = test_cluster.leader();
    test_cluster.partition(old);
    test_cluster.elect_other_than(old);
    test_cluster.run_ms(60);
    let again: Vec<_> =
        test_cluster.external_requests().into_iter().filter(|(at, ..)| *at != old).collect();
    assert_eq!(again.len(), 1);
    assert_eq!((again[0].2.ask, again[0].2.call), (first.2.ask, 0xc1));
    test_cluster.watch(2, GATEWAY, INCARNATION);
    let choice = ChooseAgents { call: 0xc1, ask: first.2.ask, agents: vec!["a2".into()] };
    test_cluster.submit_accepted(command::Kind::ChooseAgents(choice.clone()));
    assert_eq!(test_cluster.agent_of(0xc1), "a2");
    test_cluster.submit(
        9,
        submission(CommandId { sender: 8, number: 1 }, command::Kind::ChooseAgents(choice)),
    );
    test_cluster.run_ms(40);
    assert_eq!(
        rejection(&test_cluster.outcomes(9)[0]),
        Some(RejectionCode::WrongState),
        "a second answer to the same routing request is rejected"
    );
}

#[test]
fn lagging_replica_restores_an_incrementally_written_snapshot() {
    // Disable batching to get one log entry per command, so that entries are applied while an
    // incremental snapshot is being written.
    let mut test_cluster = InMemoryCluster::with_snapshots(
        TenantLeaderLimits { batch_window_us: 0, batch_window_us_max: 0, ..limits() },
        40,
    );
    test_cluster.elect();
    test_cluster.configure();
    test_cluster.watch(1, GATEWAY, INCARNATION);
    test_cluster.run_ms(40);
    let lagging = (test_cluster.leader() + 1) % 3;
    test_cluster.partition(lagging);
    // Submit a call every 3 ms. The snapshot is written in steps, one per 20 ms tick, so log
    // entries are applied between those steps.
    for call in 1..=300 {
        test_cluster.submit(5, submission(CommandId { sender: 9, number: call }, offer(call)));
        test_cluster.run_ms(3);
    }
    assert!(
        test_cluster.saved_between_entries(),
        "log entries are applied while a snapshot is being written"
    );
    test_cluster.heal();
    test_cluster.run_ms(2_000);
    assert!(test_cluster.restored(lagging), "the lagging replica catches up from a snapshot");
    test_cluster.assert_replicas_agree();
    assert_eq!(test_cluster.calls().len(), 300);
}
