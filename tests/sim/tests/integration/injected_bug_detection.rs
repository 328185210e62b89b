//! Tests that each deliberately injected bug in `mutants.md` is caught by the listed seed and
//! invariant.

use std::collections::BTreeMap;

use sim::{Mutant, SimulationLength, SimulationScenario};

const MUTANTS_PAGE: &str = include_str!("../../mutants.md");

#[test]
fn one_mutant_is_caught_by_its_seed() {
    let (seed, invariant) = &parse_mutant_table()["IgnoredNotReady"];
    let scenario = SimulationScenario::generate(*seed, SimulationLength::Short);
    let failure = sim::run(&scenario, Some(Mutant::IgnoredNotReady)).expect_err("it is detected");
    assert_eq!(format!("{:?}", failure.invariant), *invariant, "{failure}");
}

#[test]
#[ignore = "`make nightly` runs it; one mutant checks the detection"]
fn each_mutant_is_caught_by_its_seed() {
    let table = parse_mutant_table();
    for mutant in Mutant::ALL {
        let name = format!("{mutant:?}");
        let (seed, invariant) =
            table.get(&name).unwrap_or_else(|| panic!("{name} is not in mutants.md"));
        assert!((1..=100).contains(seed), "{name} must be caught within a hundred seeds");
        let scenario = SimulationScenario::generate(*seed, SimulationLength::Short);
        let failure = sim::run(&scenario, Some(mutant)).expect_err(&name);
        assert_eq!(format!("{:?}", failure.invariant), *invariant, "{name}: {failure}");
    }
    assert_eq!(table.len(), Mutant::ALL.len(), "mutants.md lists a mutant that no longer exists");
}

#[test]
#[ignore = "`make nightly` runs it; one mutant checks the detection"]
fn failing_scenario_is_shrunk() {
    let (mutant, seed) = (Some(Mutant::IgnoredNotReady), parse_mutant_table()["IgnoredNotReady"].0);
    let scenario = SimulationScenario::generate(seed, SimulationLength::Short);
    let failure = sim::run(&scenario, mutant).expect_err("the mutant should be detected");
    let shrunk = sim::shrink(&scenario, &failure, mutant);
    assert_eq!(shrunk.failure.invariant, failure.invariant);
    assert!(
        shrunk.scenario.faults.is_empty(),
        "the minimised scenario should have no faults: {:?}",
        shrunk.scenario.faults
    );
    assert!(
        shrunk.scenario.callers.len() <= 8 && shrunk.scenario.agents.len() <= 2,
        "the minimised scenario should have at most 8 callers and 2 agents"
    );
    let replayed =
        sim::run(&shrunk.scenario, mutant).expect_err("the minimised scenario should fail too");
    assert_eq!(replayed, shrunk.failure);
}

#[test]
#[ignore = "`make nightly` runs it; one mutant checks the detection"]
fn each_recording_mutant_is_caught() {
    for mutant in Mutant::RECORDING {
        let scenarios =
            (1..=200).map(|it| SimulationScenario::generate(it, SimulationLength::Short));
        let mut scenarios = scenarios.filter(SimulationScenario::records_calls);
        let failure = scenarios.find_map(|scenario| sim::run(&scenario, Some(mutant)).err());
        assert_eq!(failure.map(|it| it.invariant), mutant.target_invariant(), "{mutant:?}");
    }
}

/// Parses the table in `mutants.md` into a seed and an invariant for each mutant name.
fn parse_mutant_table() -> BTreeMap<String, (u64, String)> {
    let rows = MUTANTS_PAGE.lines().filter(|line| line.starts_with("| `"));
    rows.map(|row| {
        let cells: Vec<_> =
            row.split('|').map(|cell| cell.trim().trim_matches('`').to_owned()).collect();
        (
            cells[1].clone(),
            (cells[2].parse().expect("the seed column should be a number"), cells[3].clone()),
        )
    })
    .collect()
}
