//! Summarises the outcomes of one process's uses of one dependency.

use api_types::v1::DependencyObservation;

use crate::Dependency;

/// How long failures count after the dependency has worked again, or has worked for another process.
pub(crate) const INTERMITTENT_FAILURE_TTL_MS: u64 = 5 * 60_000;
/// The shortest and the longest time for which a failure counts if the dependency is not used again.
const FAILURE_TTL_MIN_MS: u64 = 15 * 60_000;
const FAILURE_TTL_MAX_MS: u64 = 24 * 3_600_000;
/// The number of separate runs of failures among the last 32 uses that make a dependency degraded.
/// An outage is one run however long it is, so the first success ends it.
const FAILURE_RUNS_MIN: u32 = 3;
/// Maximum length of an error in characters.
const ERROR_CHARS_MAX: usize = 600;

/// The outcome of one use.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Outcome<'a> {
    Success,
    /// A part of the dependency has failed with this error, and the rest works.
    PartialFailure(&'a str),
    Failure(&'a str),
    /// A check has shown why this is the wrong system, or that it is the right one.
    Mismatch(Option<&'a str>),
}

/// The observation of a dependency, with the recent outcomes from which it is derived.
#[derive(Debug)]
pub(crate) struct UseHistory {
    observation: DependencyObservation,
    /// One bit for each of the last 32 uses, which is set for a failure. The lowest is the latest.
    failures: u32,
    pub(crate) mismatch: Option<String>,
}

impl UseHistory {
    pub(crate) fn new(dependency: &Dependency) -> Self {
        let observation = DependencyObservation {
            kind: dependency.kind.declaration().label.to_owned(),
            tenant_name: dependency.tenant_name.clone(),
            name: dependency.name.clone(),
            ..DependencyObservation::default()
        };
        Self { observation, failures: 0, mismatch: None }
    }

    pub(crate) const fn observation(&self) -> &DependencyObservation {
        &self.observation
    }

    pub(crate) fn record(&mut self, outcome: Outcome<'_>, now_ms: u64) {
        debug_assert!(now_ms > 0, "a time of 0 means never");
        if let Outcome::Mismatch(cause) = outcome {
            if cause.is_none() && self.mismatch.is_none() {
                return;
            }
            self.mismatch = cause.map(str::to_owned);
        }
        let outcome = self.mismatch.as_deref().map_or(outcome, Outcome::Failure);

        let observation = &mut self.observation;
        if now_ms.saturating_sub(observation.failed_at_ms) >= INTERMITTENT_FAILURE_TTL_MS {
            self.failures = 0;
        }

        self.failures <<= 1;
        if let Outcome::Failure(_) = outcome {
            self.failures |= 1;
            if !is_failing(observation, now_ms) {
                observation.failing_since_ms = now_ms;
            }
        } else {
            observation.succeeded_at_ms = now_ms;
            if std::mem::take(&mut observation.failing_since_ms) != 0 {
                observation.recovered_at_ms = now_ms;
            }
        }

        if let Outcome::Failure(error) | Outcome::PartialFailure(error) = outcome {
            observation.failed_at_ms = now_ms;
            observation.error = one_line(error);
        }

        // The first failure of a run is the one that does not follow another failure.
        let runs = (self.failures & !(self.failures >> 1)).count_ones();
        observation.is_degraded =
            runs >= FAILURE_RUNS_MIN || matches!(outcome, Outcome::PartialFailure(_));
    }
}

/// Returns true if the latest use failed, and was recent enough to rely on.
///
/// Retries back off exponentially, so the next one comes within twice the time for which the
/// dependency has been failing. A failure counts until then, which keeps its alert from flapping.
pub(crate) fn is_failing(observation: &DependencyObservation, now_ms: u64) -> bool {
    let duration_ms = observation.failed_at_ms.saturating_sub(observation.failing_since_ms);
    let ttl_ms = duration_ms.saturating_mul(2).clamp(FAILURE_TTL_MIN_MS, FAILURE_TTL_MAX_MS);
    observation.failing_since_ms != 0 && now_ms.saturating_sub(observation.failed_at_ms) < ttl_ms
}

pub(crate) fn used_at_ms(observation: &DependencyObservation) -> u64 {
    observation.succeeded_at_ms.max(observation.failed_at_ms)
}

/// Shortens an error, and removes the control characters with which a server could affect a terminal.
fn one_line(error: &str) -> String {
    let letters = error.chars().take(ERROR_CHARS_MAX);
    letters.map(|letter| if letter.is_control() { ' ' } else { letter }).collect()
}
