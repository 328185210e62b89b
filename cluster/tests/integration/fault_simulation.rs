//! Deterministic fault-injection simulations of a Raft group. Run more seeds with
//! `CLUSTER_SEEDS=2000 cargo nextest run -p cluster`, or a single one with `CLUSTER_SEED=42`.

use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::sim_cluster::{InjectedBug, SimCluster};

/// The number of seeds in `make nightly`, and in the search for an injected bug.
const SEEDS: u64 = 200;
const QUICK_SEEDS: u64 = 50;

#[test]
fn acknowledged_commands_survive_random_faults() {
    run_seeds(QUICK_SEEDS);
}

#[test]
#[ignore = "`make nightly` runs it; the first seeds check the same invariants"]
fn acknowledged_commands_survive_random_faults_for_more_seeds() {
    run_seeds(SEEDS);
}

fn run_seeds(seed_count: u64) {
    let number = |name: &str| std::env::var(name).ok().and_then(|value| value.parse::<u64>().ok());
    let seeds = match number("CLUSTER_SEED") {
        Some(seed) => seed..seed + 1,
        None => 0..number("CLUSTER_SEEDS").unwrap_or(seed_count),
    };
    let mut sums = [0u64; 12];
    let mut more = [0u64; 10];
    for seed in seeds {
        let sim = run_with_random_faults(seed, InjectedBug::None);
        let counts = [
            sim.counts.crashes,
            sim.counts.wipes,
            sim.counts.elections,
            sim.counts.snapshots,
            sim.oracle.acknowledged() as u64,
            sim.oracle.answered_reads() as u64,
            sim.counts.during_snapshot.applied,
            sim.counts.during_snapshot.crashes,
            sim.counts.during_snapshot.elections,
            sim.counts.during_snapshot.restored,
            sim.counts.during_snapshot.offered,
            1,
        ];
        sums.iter_mut().zip(counts).for_each(|(sum, counts)| *sum += counts);
        let quiesced = sim.counts.quiesced;
        let counts = [
            sim.counts.pauses,
            sim.counts.changes,
            quiesced.quiesces,
            quiesced.crashes,
            quiesced.proposals,
            quiesced.reads,
            quiesced.silences,
            sim.clients.answered,
            sim.clients.unknown,
            sim.clients.undecided,
        ];
        more.iter_mut().zip(counts).for_each(|(sum, counts)| *sum += counts);
    }
    let [crashes, wipes, elections, snapshots, acknowledged, reads, during_snapshot @ .., seeds] =
        sums;
    eprintln!(
        "{seeds} seeds: {crashes} crashes, {wipes} wipes, {elections} elections, {snapshots} snapshots received, \
         {acknowledged} commands acknowledged, {reads} reads"
    );
    let [applied, crashed, elected, restored, offered] = during_snapshot;
    eprintln!(
        "during incremental snapshots: {applied} entries applied, {crashed} crashes, {elected} elections, {restored} snapshots received; {offered} created for followers"
    );
    let [
        pauses,
        changes,
        quiesces,
        quiesced_crashes,
        quiesced_proposals,
        quiesced_reads,
        silences,
        answered,
        unknown,
        undecided,
    ] = more;
    eprintln!(
        "{pauses} pauses, {changes} membership changes; {quiesces} replicas quiesced, and while quiesced: \
         {quiesced_crashes} crashes, {quiesced_proposals} commands, {quiesced_reads} reads, {silences} silences"
    );
    eprintln!(
        "{answered} client operations answered, {unknown} with unknown outcome; {undecided} histories undecided"
    );
    if seeds >= QUICK_SEEDS {
        assert!(
            pauses > seeds && changes > seeds && quiesces > seeds && quiesced_crashes > seeds / 10
        );
        assert!(
            quiesced_proposals > seeds / 10 && quiesced_reads > seeds / 20 && silences > seeds / 10
        );
        assert!(answered > 50 * seeds && unknown > seeds && undecided * 50 < seeds);
        assert!(
            crashes > seeds
                && wipes > seeds / 10
                && snapshots > seeds
                && acknowledged > 50 * seeds
                && reads > seeds
        );
        assert!(
            applied > 50 * seeds
                && crashed > seeds
                && elected > seeds / 10
                && restored > 0
                && offered > seeds / 10
        );
    }
}

#[test]
fn same_seed_gives_same_trace() {
    for seed in [1, 7, 1234] {
        assert_eq!(
            run_with_random_faults(seed, InjectedBug::None).trace(),
            run_with_random_faults(seed, InjectedBug::None).trace(),
            "seed {seed}"
        );
    }
}

#[test]
fn acknowledging_before_flush_is_detected() {
    let caught = (0..SEEDS).find(|seed| {
        let result = catch_unwind(AssertUnwindSafe(|| {
            run_with_random_faults(*seed, InjectedBug::AcknowledgeBeforeDurable).trace()
        }));
        result.is_err()
    });
    eprintln!("caught by seed {caught:?}");
    assert!(caught.is_some());
}

#[test]
fn snapshot_with_later_entries_is_detected() {
    let caught = (0..SEEDS).find(|seed| {
        let result = catch_unwind(AssertUnwindSafe(|| {
            run_with_random_faults(*seed, InjectedBug::SaveTooMuch).trace()
        }));
        result.is_err()
    });
    eprintln!("caught by seed {caught:?}");
    assert!(caught.is_some());
}

#[test]
fn stale_leader_read_is_detected() {
    assert_not_linearizable(InjectedBug::ReadWithoutQuorum);
}

#[test]
fn follower_read_is_detected() {
    assert_not_linearizable(InjectedBug::ReadAnywhere);
}

#[test]
fn acknowledging_before_commit_is_detected() {
    assert_not_linearizable(InjectedBug::AnswerBeforeCommit);
}

/// Asserts that the linearizability checker catches `bug` for at least one seed. The bug must be
/// one that gives clients wrong answers without breaking Raft's other invariants.
fn assert_not_linearizable(bug: InjectedBug) {
    let caught = (0..SEEDS).find(|seed| {
        let result = catch_unwind(AssertUnwindSafe(|| run_with_random_faults(*seed, bug).trace()));
        let Err(panic) = result else { return false };
        let text = panic.downcast_ref::<String>().expect("the panic has a message");
        assert!(text.contains("is not linearizable"), "{text}");
        true
    });
    eprintln!("caught by seed {caught:?}");
    assert!(caught.is_some());
}

#[test]
fn healthy_group_elects_once_and_commits() {
    for seed in 0..20 {
        let mut sim = SimCluster::new(seed, 3, InjectedBug::None);
        sim.run(1_000);
        let leader = sim.leader().expect("a leader is elected within a second");
        for _ in 0..100 {
            sim.propose(leader);
            sim.run(1);
        }
        sim.run(5_000);
        assert_eq!(sim.oracle.acknowledged(), 100);
        assert_eq!(sim.counts.elections, 1, "seed {seed}");
        sim.heal_and_converge();
    }
}

#[test]
fn crashed_leader_is_replaced_within_500_ms() {
    for seed in 0..20 {
        let mut sim = SimCluster::new(seed, 3, InjectedBug::None);
        sim.run(1_000);
        let first = sim.leader().expect("the group has a leader");
        sim.crash(first);
        let mut waited_ms = 0;
        while sim.leader().is_none() {
            sim.run(1);
            waited_ms += 1;
            assert!(waited_ms < 500, "seed {seed}: still no leader");
        }
        sim.heal_and_converge();
    }
}

#[test]
fn leadership_transfer_completes_within_50_ms() {
    for seed in 0..20 {
        let mut sim = SimCluster::new(seed, 3, InjectedBug::None);
        sim.run(1_000);
        let first = sim.leader().expect("the group has a leader");
        sim.propose(first);
        sim.transfer_leadership(first);
        sim.run(50);
        assert!(sim.leader().is_some_and(|leader| leader != first), "seed {seed}");
        sim.heal_and_converge();
    }
}

#[test]
fn corrupt_messages_do_not_panic() {
    for seed in 0..SEEDS {
        let mut sim = SimCluster::new(seed, 3, InjectedBug::None);
        sim.run(1_000);
        sim.network.corrupt_messages = true;
        for _ in 0..200 {
            let at = sim.leader().unwrap_or(0);
            sim.propose(at);
            sim.run(25);
        }
    }
}

/// Returns a simulation that has elected one leader and then idled until all replicas have quiesced
/// (stopped their heartbeats).
fn quiesced_simulation(seed: u64, size: usize) -> SimCluster {
    let mut sim = SimCluster::new(seed, size, InjectedBug::None);
    sim.enable_quiescence();
    sim.run(4_000);
    assert!((0..size).all(|at| sim.is_quiesced(at)), "seed {seed}");
    assert_eq!(sim.counts.elections, 1, "seed {seed}");
    sim
}

#[test]
fn idle_group_stays_quiesced_until_a_proposal_and_serves_reads() {
    for seed in 0..6 {
        let size = [1, 3, 5][(seed % 3) as usize];
        let mut sim = quiesced_simulation(seed, size);
        let sent = sim.counts.messages;
        sim.run(60_000);
        assert!((0..size).all(|at| sim.is_quiesced(at)), "seed {seed}");
        let per_second = (sim.counts.messages - sent) / 60;
        let pairs = (size * (size - 1)) as u64;
        assert!(
            per_second <= 25 * pairs,
            "seed {seed}: {per_second} messages per second for {pairs} pairs of nodes"
        );
        let leader = sim.leader().expect("the quiesced group has a leader");
        sim.propose(leader);
        sim.run(60);
        assert_eq!(sim.oracle.acknowledged(), 1, "seed {seed}");
        sim.run(4_000);
        assert!((0..size).all(|at| sim.is_quiesced(at)), "seed {seed}");
        let before = sim.oracle.answered_reads();
        sim.read(leader);
        sim.run(60);
        assert_eq!(sim.oracle.answered_reads(), before + 1, "seed {seed}");
        assert!((0..size).all(|at| sim.is_quiesced(at)), "seed {seed}");
        assert_eq!(sim.counts.elections, 1, "seed {seed}");
        sim.heal_and_converge();
    }
}

#[test]
fn misdirected_request_does_not_wake_follower() {
    let mut sim = quiesced_simulation(1, 3);
    let leader = sim.leader().expect("the group has a leader");
    let follower = (leader + 1) % 3;
    sim.propose(follower);
    sim.read(follower);
    sim.transfer_leadership(follower);
    sim.run(5_000);
    assert!((0..3).all(|at| sim.is_quiesced(at)));
    assert_eq!(sim.counts.elections, 1);
}

#[test]
fn quiescence_does_not_delay_failover() {
    for seed in 0..40 {
        let mut sim = quiesced_simulation(seed, 3);
        let first = sim.leader().expect("the group has a leader");
        let others = [(first + 1) % 3, (first + 2) % 3];
        match seed % 4 {
            0 => sim.crash(first),
            1 => others.iter().for_each(|other| sim.partition(first, *other, true)),
            // Only the leader's outgoing messages are lost; it still receives everything.
            2 => others.iter().for_each(|other| sim.partition(first, *other, false)),
            _ => sim.pause(first, 3_000),
        }
        let mut waited_ms = 0;
        while !others.iter().any(|other| sim.is_leader(*other)) {
            sim.run(1);
            waited_ms += 1;
            assert!(waited_ms < 600, "seed {seed}: still no leader");
        }
        // A new leader has been elected. Give the old leader time to notice the failure and step
        // down.
        sim.run(4_000);
        assert!(!sim.is_leader(first), "seed {seed}");
        sim.heal_and_converge();
    }
}

#[test]
fn quiesced_follower_restarts_without_election() {
    for seed in 0..20 {
        let mut sim = quiesced_simulation(seed, 3);
        let leader = sim.leader().expect("the group has a leader");
        let follower = (leader + 1) % 3;
        sim.crash(follower);
        sim.run(2_000);
        assert!(
            sim.is_leader(leader) && !sim.is_quiesced(leader),
            "seed {seed}: the leader stays active while a follower is down"
        );
        sim.start(follower);
        sim.run(5_000);
        assert!((0..3).all(|at| sim.is_quiesced(at)), "seed {seed}");
        assert_eq!(sim.counts.elections, 1, "seed {seed}");
    }
}

/// Simulates several seconds of random faults, and then lets the cluster recover.
fn run_with_random_faults(seed: u64, bug: InjectedBug) -> SimCluster {
    let size = if seed.is_multiple_of(3) { 5 } else { 3 };
    let spares = if seed % 4 >= 2 { 2 } else { 0 };
    let mut sim = SimCluster::with_spares(seed, size, spares, bug);
    if seed % 2 == 1 {
        sim.enable_quiescence();
    }
    if seed.is_multiple_of(5) {
        sim.skew_clocks();
    }
    sim.run(600);
    sim.network.loss_percent = [0, 2, 10][(seed / 3 % 3) as usize];
    let mut quiet_ms = 0;
    for _ in 0..8_000 {
        sim.step();
        quiet_ms -= i64::from(quiet_ms > 0);
        if sim.may_quiesce && quiet_ms == 0 && sim.chance(1) && sim.chance(10) {
            // Begin a period without proposals, which is usually long enough for the idle group to
            // quiesce.
            quiet_ms = 300 + sim.random_below(2_000) as i64;
            if sim.chance(50) {
                sim.heal();
            }
        }
        if quiet_ms == 0 && sim.chance(12) {
            let at = sim.leader().unwrap_or(0);
            let at = if sim.chance(10) { sim.random_node() } else { at };
            (0..1 + u64::from(sim.chance(20)) * 5).for_each(|_| sim.propose(at));
            if sim.chance(30) {
                sim.read(at);
            }
            let at = if sim.chance(30) { sim.random_node() } else { at };
            sim.client_request(at);
        }
        if quiet_ms > 0 && sim.chance(1) && sim.chance(20) {
            let at = sim.leader().unwrap_or(0);
            sim.read(at);
        }
        if let Some(leader) = sim.leader().filter(|leader| quiet_ms > 0 && sim.is_quiesced(*leader))
            && sim.chance(1)
            && sim.chance(25)
        {
            let other = sim.random_node();
            match sim.random_below(4) {
                0 => sim.crash(leader),
                1 => sim.pause(leader, 700),
                2 => sim.partition(leader, other, false),
                _ => sim.partition(other, leader, false),
            }
        }
        // Inject fewer faults during a period without proposals, or the group would never quiesce.
        if !sim.chance(1) || (quiet_ms > 0 && !sim.chance(30)) {
            continue;
        }
        if sim.changes_members && sim.chance(40) {
            sim.random_member_change();
            continue;
        }
        let (one, other) = (sim.random_node(), sim.random_node());
        match sim.random_below(14) {
            0..=1 if sim.is_up(one) => sim.crash(one),
            0..=4 => (0..sim.size())
                .filter(|at| !sim.is_up(*at))
                .collect::<Vec<_>>()
                .into_iter()
                .for_each(|at| sim.start(at)),
            5..=6 => sim.partition(one, other, true),
            7 => sim.partition(one, other, false),
            8..=9 => sim.heal(),
            10 => sim.transfer_leadership(one),
            // All nodes lose power at once.
            11 => (0..sim.size())
                .filter(|at| sim.is_up(*at))
                .collect::<Vec<_>>()
                .into_iter()
                .for_each(|at| sim.crash(at)),
            12 if sim.is_up(one) => {
                let ms = 50 + sim.random_below(1_500);
                sim.pause(one, ms);
            }
            _ if sim.may_wipe() => {
                sim.wipe(one);
                sim.start(one);
            }
            _ => {}
        }
    }
    sim.heal_and_converge();
    sim
}
