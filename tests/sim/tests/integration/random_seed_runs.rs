//! Simulates one virtual minute of faults for each of 200 random seeds: 5 in `make test`, and all
//! in `make nightly`. `SIM_SEEDS=1000` changes the total. `make sim SEED=n` runs one seed and,
//! if it fails, minimises the scenario and prints its event log.

use sim::{RaftQuiescenceCounts, SimulationLength, SimulationScenario};

/// Number of random seeds that each of the four nightly tests simulates. They run in parallel.
const SEEDS: u64 = 50;

#[test]
fn invariants_hold_for_seeds_1_to_5() {
    run_seeds(0, 5);
}

#[test]
#[ignore = "`make nightly` runs it; seeds 1 to 5 check the same invariants"]
fn invariants_hold_for_seeds_1_to_50() {
    run_quarter(0);
}

#[test]
#[ignore = "`make nightly` runs it; seeds 1 to 5 check the same invariants"]
fn invariants_hold_for_seeds_51_to_100() {
    run_quarter(1);
}

#[test]
#[ignore = "`make nightly` runs it; seeds 1 to 5 check the same invariants"]
fn invariants_hold_for_seeds_101_to_150() {
    run_quarter(2);
}

#[test]
#[ignore = "`make nightly` runs it; seeds 1 to 5 check the same invariants"]
fn invariants_hold_for_seeds_151_to_200() {
    run_quarter(3);
}

#[test]
fn same_seed_gives_an_identical_run() {
    assert_runs_repeat(&[1]);
}

#[test]
#[ignore = "`make nightly` runs it; seed 1 checks the same property"]
fn more_seeds_give_identical_runs() {
    assert_runs_repeat(&[7, 1234]);
}

fn assert_runs_repeat(seeds: &[u64]) {
    for &seed in seeds {
        let run_once = || {
            sim::run(&SimulationScenario::generate(seed, SimulationLength::Short), None)
                .expect("the run should pass")
        };
        let (one, other) = (run_once(), run_once());
        assert_eq!(one, other, "two runs of seed {seed} must be identical");
        let (logged_result, event_log) =
            sim::run_with_trace(&SimulationScenario::generate(seed, SimulationLength::Short), None);
        assert_eq!(
            logged_result.expect("the run should pass").trace_hash,
            one.trace_hash,
            "recording the trace must not change the run"
        );
        assert!(event_log.len() > 100);
    }
}

#[test]
fn different_seeds_give_different_runs() {
    let trace = |seed| {
        sim::run(&SimulationScenario::generate(seed, SimulationLength::Short), None)
            .expect("the run should pass")
            .trace_hash
    };
    assert_ne!(trace(1), trace(2));
}

#[test]
fn a_fault_that_cannot_happen_fails_the_run() {
    let mut scenario = SimulationScenario::generate(1, SimulationLength::Short);
    let fault = |at_us, for_us, kind| sim::ScheduledFault { at_us, duration_us: for_us, kind };
    scenario.faults = vec![
        fault(5_000_000, 20_000_000, sim::FaultKind::Crash(0)),
        fault(10_000_000, 0, sim::FaultKind::SetClock(0, 500)),
    ];
    let failure =
        sim::run(&scenario, None).expect_err("setting a crashed node's clock should fail");
    assert_eq!(failure.invariant, sim::Invariant::FaultsInjected, "{failure}");
}

/// Runs the random seeds that have exposed bugs in longer simulation runs.
#[test]
fn regression_seeds_pass() {
    for seed in [64, 111, 201, 231, 252, 345, 406, 523] {
        sim::run(&SimulationScenario::generate(seed, SimulationLength::Short), None)
            .unwrap_or_else(|failure| panic!("seed {seed}: {failure}"));
    }
}

fn run_quarter(quarter: u64) {
    let number = |name: &str| std::env::var(name).ok().and_then(|value| value.parse::<u64>().ok());
    let seeds = number("SIM_SEEDS").map_or(SEEDS, |seeds| seeds.div_ceil(4));
    run_seeds(quarter * seeds, seeds);
}

/// Simulates `seeds` seeds, starting after the seed `after`.
fn run_seeds(after: u64, seeds: u64) {
    let (mut calls, mut decisions, mut leaders, mut faults) =
        (0, 0, 0, std::collections::BTreeMap::new());
    let (mut orphaned, mut orphans_failed) = (0, 0);
    let (mut recordings, mut recording_gaps) = (0, 0);
    let (mut flow_calls, mut steps, mut voicemails, mut cards, mut dispositions) = (0, 0, 0, 0, 0);
    let (
        mut moves_completed,
        mut moves_rolled_back,
        mut movers,
        mut reads_answered,
        mut unavailable_us,
    ) = (0, 0, 0, 0, 0);
    let mut quiescence = [RaftQuiescenceCounts::default(); 2];
    for seed in after + 1..=after + seeds {
        let result = sim::run(&SimulationScenario::generate(seed, SimulationLength::Short), None);
        let statistics = result.unwrap_or_else(|failure| {
            panic!("{failure}; run `make sim SEED={seed}` for the event trace")
        });
        calls += statistics.calls as u64;
        flow_calls += statistics.flow_calls;
        steps += statistics.steps;
        voicemails += statistics.voicemails;
        cards += statistics.cards;
        recordings += statistics.recordings;
        recording_gaps += statistics.recording_gaps;
        dispositions += statistics.dispositions;
        decisions += statistics.decisions;
        leaders += statistics.leaders;
        orphaned += statistics.orphaned;
        orphans_failed += statistics.orphans_failed;
        moves_completed += statistics.moves_completed;
        moves_rolled_back += statistics.moves_rolled_back;
        movers += statistics.movers;
        reads_answered += statistics.reads_answered;
        unavailable_us = statistics.unavailable_us.max(unavailable_us);
        for (sum, one) in quiescence.iter_mut().zip(statistics.quiescence) {
            (sum.sleeps, sum.wakes) = (sum.sleeps + one.sleeps, sum.wakes + one.wakes);
        }
        statistics
            .faults
            .into_iter()
            .for_each(|(name, count)| *faults.entry(name).or_insert(0) += count);
    }
    eprintln!(
        "{seeds} seeds: {calls} calls, {flow_calls} IVR calls with {steps} steps, {voicemails} voicemails, \
         {decisions} routing decisions, {leaders} leader elections, {orphaned} calls without a gateway ({orphans_failed} failed); \
         {moves_completed} tenant moves completed and {moves_rolled_back} rolled back by {movers} movers, longest outage {unavailable_us} us; \
         quiescence {quiescence:?}, {reads_answered} reads served; faults {faults:?}"
    );
    // These minimum counts ensure that the generated scenarios really exercise calls, IVR flows,
    // elections and faults.
    assert!(calls > 20 * seeds && decisions > 20 * seeds && leaders > 2 * seeds);
    assert!(
        flow_calls > 5 * seeds && steps > 2 * flow_calls,
        "too little IVR coverage: {flow_calls} calls, {steps} steps"
    );
    assert!(voicemails > seeds / 2, "too few voicemails: {voicemails}");
    assert!(
        cards > seeds && dispositions > 5 * seeds,
        "too few cards or dispositions: {cards}, {dispositions}"
    );
    assert!(seeds < 50 || faults.len() >= 17, "too few kinds of fault were injected: {faults:?}");
    if seeds < 50 {
        return;
    }
    assert!(orphaned > seeds / 5, "too few calls were left without a gateway");
    assert!(
        recordings > 2 * seeds && recording_gaps > 0,
        "too few call recordings or gaps: {recordings}, {recording_gaps}"
    );
    assert!(
        moves_completed > seeds / 2 && moves_rolled_back > seeds / 10,
        "too few tenant moves: {moves_completed} completed, {moves_rolled_back} rolled back"
    );
    assert!(
        movers > moves_completed + moves_rolled_back + seeds / 10,
        "too few tenant-moving tasks were replaced during a move"
    );
    assert!(reads_answered > 20 * seeds, "too few reads were served");
    let slept = |quiescence: &RaftQuiescenceCounts| {
        quiescence.sleeps > 4 * seeds && quiescence.wakes > 4 * seeds
    };
    assert!(quiescence.iter().all(slept), "a shard quiesced or woke up too rarely: {quiescence:?}");
}
