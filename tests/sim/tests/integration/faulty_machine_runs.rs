//! Simulates stalled disks and a wrong clock, together with the other faults.

use sim::{Mutant, SimulationLength, SimulationScenario};

fn scenario(seed: u64) -> SimulationScenario {
    SimulationScenario::generate(seed, SimulationLength::Short).with_faulty_machines()
}

fn run_seeds(count: u64) {
    let mut stalls = 0;
    for seed in 1..=count {
        let statistics = sim::run(&scenario(seed), None).unwrap_or_else(|failure| {
            panic!("{failure}; replay it with `sim --faulty-machines --seed {seed}`")
        });
        assert!(statistics.faults["wrong clock"] >= 2);
        stalls += statistics.faults.get("stalled disk").unwrap_or(&0);
    }
    assert!(stalls >= count / 2, "only {stalls} disks have stalled");
}

#[test]
fn invariants_hold_on_faulty_machines() {
    run_seeds(4);
}

#[test]
#[ignore = "`make nightly` runs it; the first seeds check the same invariants"]
fn invariants_hold_on_faulty_machines_for_100_seeds() {
    run_seeds(100);
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn node_that_ignores_its_fault_is_detected() {
    for mutant in Mutant::MACHINE {
        let mut failures =
            (1..=20).filter_map(|seed| sim::run(&scenario(seed), Some(mutant)).err());
        let is_detected = failures.any(|it| Some(it.invariant) == mutant.target_invariant());
        assert!(is_detected, "no seed detects {mutant:?}");
    }
}
