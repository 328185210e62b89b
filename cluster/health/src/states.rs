//! Derives the state of a dependency from the observations of all processes.

use api_types::v1::{DependencyObservation, DependencyReport, DependencyState, DependencyStatus};

use crate::{
    Dependency,
    observation::{INTERMITTENT_FAILURE_TTL_MS, is_failing, used_at_ms},
};

/// Maximum number of failing processes that a status names.
const PROCESSES_MAX: usize = 20;

/// Converts the times in a report that has just arrived to the receiver's clock, so that the clocks
/// of the processes need not agree.
#[must_use]
pub fn to_local_clock(mut report: DependencyReport, now_ms: u64) -> DependencyReport {
    for observation in &mut report.observations {
        let times = [
            &mut observation.succeeded_at_ms,
            &mut observation.failed_at_ms,
            &mut observation.failing_since_ms,
            &mut observation.recovered_at_ms,
        ];
        for time_ms in times.into_iter().filter(|time_ms| **time_ms != 0) {
            let age_ms = report.at_ms.saturating_sub(*time_ms);
            *time_ms = now_ms.saturating_sub(age_ms).max(1);
        }
    }
    DependencyReport { at_ms: now_ms, ..report }
}

/// Returns the status of a dependency. Each observation comes with the ID of its process, and has
/// the times of the local clock.
#[must_use]
pub fn merge(
    dependency: &Dependency,
    mut observations: &[(&str, &DependencyObservation)],
    now_ms: u64,
) -> DependencyStatus {
    // A tenant's dependency is observed by whichever node leads, so only the latest node matters.
    let declaration = dependency.kind.declaration();
    let latest = observations.iter().max_by_key(|(_, it)| used_at_ms(it));
    if let Some(latest) = latest.filter(|_| declaration.is_per_tenant) {
        observations = std::slice::from_ref(latest);
    }

    let newest = |time_ms: fn(&DependencyObservation) -> u64| {
        observations.iter().map(|(_, it)| time_ms(it)).max().unwrap_or(0)
    };
    let succeeded_at_ms = newest(|it| it.succeeded_at_ms);
    let recovered_at_ms = newest(|it| it.recovered_at_ms);
    let is_working = observations.iter().any(|(_, it)| is_successful(it));

    // A process may not need the dependency again for a long time. Its failure ends when another
    // process sees the dependency recover, and fades when another process merely succeeds.
    let is_affected = |observation: &DependencyObservation| {
        let failed_at_ms = observation.failed_at_ms;
        let is_recent = now_ms.saturating_sub(failed_at_ms) < INTERMITTENT_FAILURE_TTL_MS;
        let is_superseded =
            recovered_at_ms > failed_at_ms || (succeeded_at_ms > failed_at_ms && !is_recent);
        (is_failing(observation, now_ms) && !is_superseded)
            || (observation.is_degraded && is_recent)
    };
    let affected: Vec<_> = observations.iter().filter(|(_, it)| is_affected(it)).collect();

    // The newest run of failures is compared, because one process may have had its own problem
    // before the dependency failed for all of them.
    let starts = || affected.iter().map(|(_, it)| it.failing_since_ms).filter(|since| *since != 0);
    let is_down = starts().max().is_some_and(|since_ms| since_ms >= succeeded_at_ms)
        && affected.iter().all(|(_, it)| !is_successful(it));
    let state = match (affected.is_empty(), is_down, is_working) {
        (false, true, _) => DependencyState::Down,
        (false, false, _) => DependencyState::Degraded,
        (true, _, true) if succeeded_at_ms >= newest(|it| it.failed_at_ms) => DependencyState::Up,
        (true, _, _) => DependencyState::Unknown,
    };

    let last_failed = match state {
        DependencyState::Unknown => observations.iter().max_by_key(|(_, it)| it.failed_at_ms),
        _ => affected.iter().copied().max_by_key(|(_, it)| it.failed_at_ms),
    };
    let named = affected.iter().filter(|_| !declaration.is_per_tenant);
    let mut processes: Vec<String> = named.map(|(process, _)| (*process).to_owned()).collect();
    processes.sort_unstable();
    processes.dedup();
    processes.truncate(PROCESSES_MAX);

    DependencyStatus {
        kind: declaration.label.to_owned(),
        tenant_name: dependency.tenant_name.clone(),
        name: dependency.name.clone(),
        state: state.into(),
        error: last_failed.map(|(_, it)| it.error.clone()).unwrap_or_default(),
        processes,
        failing_since_ms: starts().min().unwrap_or(0),
        used_at_ms: newest(used_at_ms),
    }
}

/// Returns the word for a state in the output of `cordctl`.
#[must_use]
pub const fn state_name(state: DependencyState) -> &'static str {
    match state {
        DependencyState::Unspecified | DependencyState::Unknown => "unknown",
        DependencyState::Up => "up",
        DependencyState::Degraded => "degraded",
        DependencyState::Down => "down",
    }
}

/// Returns true if the latest use succeeded.
pub(crate) const fn is_successful(observation: &DependencyObservation) -> bool {
    observation.succeeded_at_ms != 0 && observation.failing_since_ms == 0
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::{
        DependencyKind::{Lookup, Smtp},
        observation::{Outcome, UseHistory},
    };

    const MINUTE_MS: u64 = 60_000;
    const OK: Outcome<'_> = Outcome::Success;
    const FAILED: Outcome<'_> = Outcome::Failure("refused");

    /// One dependency, and the processes that use it.
    struct Scenario {
        dependency: Dependency,
        processes: BTreeMap<&'static str, UseHistory>,
        now_ms: u64,
    }

    impl Scenario {
        fn new(dependency: Dependency) -> Self {
            Self { dependency, processes: BTreeMap::new(), now_ms: 1 }
        }

        fn uses(&mut self, uses: &[(&'static str, Outcome<'_>)]) -> &mut Self {
            for (process, outcome) in uses {
                self.now_ms += 1_000;
                let new = UseHistory::new(&self.dependency);
                self.processes.entry(*process).or_insert(new).record(*outcome, self.now_ms);
            }
            self
        }

        fn wait(&mut self, minutes: u64) -> &mut Self {
            self.now_ms += minutes * MINUTE_MS;
            self
        }

        fn status(&self) -> DependencyStatus {
            let all: Vec<_> =
                self.processes.iter().map(|(id, it)| (*id, it.observation())).collect();
            merge(&self.dependency, &all, self.now_ms)
        }

        fn state(&self) -> &'static str {
            state_name(self.status().state())
        }
    }

    #[test]
    fn first_failure_is_down_and_first_success_ends_the_outage() {
        let mut smtp = Scenario::new(Smtp.single());
        assert_eq!(smtp.state(), "unknown");
        assert_eq!(smtp.uses(&[("w1", OK), ("w2", OK), ("w1", FAILED)]).state(), "down");
        assert_eq!(smtp.uses(&[("w2", FAILED); 50]).status().processes, ["w1", "w2"]);

        let status = smtp.uses(&[("w2", OK)]).status();
        assert_eq!((status.state(), status.error.as_str()), (DependencyState::Up, ""));
    }

    #[test]
    fn failure_that_is_not_repeated_becomes_unknown_and_keeps_its_error() {
        let mut smtp = Scenario::new(Smtp.single());
        assert_eq!(smtp.uses(&[("w2", OK), ("w1", FAILED)]).wait(14).state(), "down");

        let status = smtp.wait(1).status();
        assert_eq!((status.state(), status.error.as_str()), (DependencyState::Unknown, "refused"));
    }

    #[test]
    fn failure_lasts_between_retries_that_back_off() {
        let mut smtp = Scenario::new(Smtp.single());
        for minutes in [1, 2, 4, 8, 16, 32, 64, 128, 256] {
            assert_eq!(smtp.uses(&[("w1", FAILED)]).wait(minutes).state(), "down", "{minutes}");
        }
    }

    #[test]
    fn one_failing_worker_of_three_is_degraded_and_named() {
        let mut smtp = Scenario::new(Smtp.single());
        smtp.uses(&[("w2", FAILED)]);
        for process in ["w3", "w1", "w2"].repeat(20) {
            let status =
                smtp.uses(&[(process, if process == "w2" { FAILED } else { OK })]).status();
            assert_eq!(status.state(), DependencyState::Degraded);
            assert_eq!(status.processes, ["w2"]);
        }

        assert_eq!(smtp.uses(&[("w1", FAILED)]).state(), "down");
    }

    #[test]
    fn failure_of_an_idle_worker_fades_while_others_succeed() {
        let mut smtp = Scenario::new(Smtp.single());
        assert_eq!(smtp.uses(&[("w1", FAILED), ("w2", OK)]).wait(4).state(), "degraded");
        assert_eq!(smtp.wait(1).state(), "up");
    }

    #[test]
    fn intermittent_failures_stay_degraded_between_failures() {
        let mut crm = Scenario::new(Lookup.of_tenant("acme", "crm.example"));
        let one_in_four = [("n1", FAILED), ("n1", OK), ("n1", OK), ("n1", OK)];
        assert_eq!(crm.uses(&one_in_four).uses(&one_in_four).state(), "up");
        for _ in 0..20 {
            assert_eq!(crm.uses(&one_in_four).state(), "degraded");
        }

        assert_eq!(crm.uses(&[("n1", OK); 32]).state(), "up");
    }

    #[test]
    fn new_leader_replaces_the_observation_of_the_former_leader() {
        let mut crm = Scenario::new(Lookup.of_tenant("acme", "crm.example"));
        assert!(crm.uses(&[("n1", FAILED)]).status().processes.is_empty());
        assert_eq!(crm.uses(&[("n2", OK)]).state(), "up");
    }

    #[test]
    fn partial_failure_is_degraded_until_a_full_success() {
        let mut smtp = Scenario::new(Smtp.single());
        assert_eq!(smtp.uses(&[("g1", Outcome::PartialFailure("one host"))]).state(), "degraded");
        assert_eq!(smtp.uses(&[("g1", OK)]).state(), "up");
    }

    #[test]
    fn every_failure_shows_at_once_and_no_state_is_stuck() {
        for seed in 0..300 {
            let mut random = fastrand::Rng::with_seed(seed);
            let mut smtp = Scenario::new(Smtp.single());
            for _ in 0..60 {
                let process = ["w1", "w2", "w3"][random.usize(..3)];
                smtp.wait([0, 0, 0, 3, 20][random.usize(..5)]);
                if random.bool() {
                    let status = smtp.uses(&[(process, FAILED)]).status();
                    assert!(status.processes.iter().any(|it| it == process), "seed {seed}");
                    assert!(status.state() >= DependencyState::Degraded, "seed {seed}");
                } else {
                    let state = smtp.uses(&[(process, OK)]).state();
                    assert!(matches!(state, "up" | "degraded"), "seed {seed}: {state}");
                }
            }

            let state = smtp.wait(24 * 60).state();
            assert!(matches!(state, "up" | "unknown"), "seed {seed}: {state}");
        }
    }

    #[test]
    fn times_keep_their_age_on_the_local_clock() {
        let observation = DependencyObservation { failed_at_ms: 700, ..Default::default() };
        let report = DependencyReport {
            at_ms: 1_000,
            observations: vec![observation],
            ..Default::default()
        };

        let converted = &to_local_clock(report, 50_000).observations[0];
        assert_eq!((converted.failed_at_ms, converted.succeeded_at_ms), (49_700, 0));
    }
}
