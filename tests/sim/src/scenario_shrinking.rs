//! Reduces a failing simulation scenario to a minimal one that still violates the same invariant.
//! It tries removing faults, callers, agents and contacts, first in large groups and then one at a time.

use crate::{Invariant, InvariantViolation, Mutant, SimulationScenario, run};

/// A minimised scenario that violates the same invariant as the original.
#[derive(Debug, Clone)]
pub struct ShrunkScenario {
    /// The minimised scenario.
    pub scenario: SimulationScenario,
    /// The violation that the minimised scenario produces.
    pub failure: InvariantViolation,
    /// Number of simulation runs that it took to minimise the scenario.
    pub runs: u32,
}

/// Maximum number of simulation runs to spend on minimising a failing scenario.
const RUNS_MAX: u32 = 400;

/// Removes everything from a scenario that the failure does not need.
#[must_use]
pub fn shrink(
    scenario: &SimulationScenario,
    failure: &InvariantViolation,
    mutant: Option<Mutant>,
) -> ShrunkScenario {
    let mut best = ShrunkScenario { scenario: scenario.clone(), failure: failure.clone(), runs: 0 };
    loop {
        let size = item_count(&best.scenario);
        remove_items(&mut best, mutant, |scenario| &mut scenario.faults);
        remove_items(&mut best, mutant, |scenario| &mut scenario.callers);
        remove_items(&mut best, mutant, |scenario| &mut scenario.agents);
        remove_items(&mut best, mutant, |scenario| &mut scenario.contacts);
        if item_count(&best.scenario) == size || best.runs >= RUNS_MAX {
            return best;
        }
    }
}

fn item_count(scenario: &SimulationScenario) -> usize {
    scenario.faults.len() + scenario.callers.len() + scenario.agents.len() + scenario.contacts.len()
}

fn remove_items<T>(
    best: &mut ShrunkScenario,
    mutant: Option<Mutant>,
    part: impl Fn(&mut SimulationScenario) -> &mut Vec<T>,
) {
    let mut size = part(&mut best.scenario).len().div_ceil(2);
    while size > 0 {
        let mut from = 0;
        while from < part(&mut best.scenario).len() && best.runs < RUNS_MAX {
            let mut smaller = best.scenario.clone();
            let rows = part(&mut smaller);
            rows.drain(from..(from + size).min(rows.len()));
            best.runs += 1;
            match run(&smaller, mutant) {
                Err(failure) if same(failure.invariant, best.failure.invariant) => {
                    best.scenario = smaller;
                    best.failure = failure;
                }
                Ok(_) | Err(_) => from += size,
            }
        }
        size /= 2;
    }
}

fn same(one: Invariant, other: Invariant) -> bool {
    one == other
}
