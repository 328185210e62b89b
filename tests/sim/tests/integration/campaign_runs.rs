//! Simulates outbound campaigns under faults. `cargo run -p sim -- --campaigns --seed N` replays one
//! seed.

use std::ops::RangeInclusive;

use sim::{CampaignCounts, Mutant, SimulationLength, SimulationScenario};

fn scenario(seed: u64) -> SimulationScenario {
    SimulationScenario::generate(seed, SimulationLength::Short).with_campaigns()
}

/// The three seeds cover preview, predictive and progressive mode.
#[test]
fn campaign_invariants_hold_for_seeds_1_to_3() {
    run_seeds(1..=3);
}

#[test]
#[ignore = "`make nightly` runs it; seeds 1 to 3 check the same invariants"]
fn campaign_invariants_hold_for_seeds_4_to_30() {
    run_seeds(4..=30);
}

#[test]
#[ignore = "`make nightly` runs it; another test checks that runs without campaigns repeat"]
fn campaign_run_repeats_exactly() {
    assert_eq!(sim::run(&scenario(1), None), sim::run(&scenario(1), None));
}

#[test]
fn each_campaign_mutant_is_caught() {
    for mutant in Mutant::CAMPAIGN {
        let failure = (1..=20).find_map(|seed| sim::run(&scenario(seed), Some(mutant)).err());
        assert_eq!(failure.map(|it| it.invariant), mutant.target_invariant(), "{mutant:?}");
    }
}

/// The mutant's first failure can also be a call that the database does not report.
#[test]
#[ignore = "`make nightly` runs it; another test checks that the mutant is caught"]
fn rewind_that_loses_attempts_calls_a_contact_twice() {
    let run = |seed| sim::run(&scenario(seed), Some(Mutant::AttemptsLostInRewind)).err();
    assert!(
        (1..=20).filter_map(run).any(|failure| failure.detail.contains("after [CarrierInvite"))
    );
}

fn run_seeds(seeds: RangeInclusive<u64>) {
    let run = |seed| match sim::run(&scenario(seed), None) {
        Ok(statistics) => statistics.campaigns,
        Err(failure) => panic!("{failure}; run `cargo run -p sim -- --campaigns --seed {seed}`"),
    };
    let counts: Vec<CampaignCounts> = seeds.map(run).collect();
    let mean = |count: fn(&CampaignCounts) -> u64| {
        counts.iter().map(count).sum::<u64>() / counts.len() as u64
    };
    // These minimum counts ensure that the scenarios really dial, and that faults affect attempts.
    assert!(mean(|it| it.dialled) >= 30 && mean(|it| it.connected) >= 3, "{counts:?}");
    assert!(mean(|it| it.unknown) >= 1 && mean(|it| it.not_dialled) >= 5, "{counts:?}");
    assert!(mean(|it| it.do_not_call) >= 5 && mean(|it| it.rewinds) >= 1, "{counts:?}");
    assert!(counts.iter().any(|it| it.stops > 0), "{counts:?}");
}
