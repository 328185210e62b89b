//! Records the outcomes of one process's uses of its dependencies.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use api_types::v1::{DependencyObservation, DependencyReport};
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};

use crate::{
    Dependency,
    observation::{Outcome, UseHistory, is_failing, used_at_ms},
};

/// The interval at which a process repeats its report while no state changes.
pub const REPORT_INTERVAL: Duration = Duration::from_secs(10);
/// The shortest time between two reports.
const REPORT_INTERVAL_MIN: Duration = Duration::from_millis(500);
/// Maximum number of dependencies that one process tracks.
pub const DEPENDENCIES_MAX: usize = 4_000;
/// Maximum number of one tenant's dependencies that one process tracks.
const TENANT_DEPENDENCIES_MAX: usize = 100;

/// The observations of one process. Clones share them.
#[derive(Debug, Clone)]
pub struct HealthTracker(Arc<TrackerState>);

#[derive(Debug)]
struct TrackerState {
    started: Instant,
    histories: Mutex<BTreeMap<Dependency, UseHistory>>,
    store_markers: watch::Sender<Vec<String>>,
    /// Signals a change that should not wait for the next regular report.
    changes: watch::Sender<()>,
}

/// Records a failure if it is dropped late. A use that times out is cancelled, so it has no outcome
/// that its caller could record.
#[derive(Debug)]
#[must_use = "the guard must live as long as the use"]
pub struct TimeoutGuard<'a> {
    tracker: &'a HealthTracker,
    /// `None` once the use has an outcome.
    dependency: Option<Dependency>,
    started: Instant,
    threshold: Duration,
}

impl Default for HealthTracker {
    fn default() -> Self {
        Self(Arc::new(TrackerState {
            started: Instant::now(),
            histories: Mutex::default(),
            store_markers: watch::Sender::default(),
            changes: watch::Sender::new(()),
        }))
    }
}

impl HealthTracker {
    /// Lists a configured dependency before its first use.
    pub fn declare(&self, dependency: Dependency) {
        self.update(dependency, None);
    }

    /// Records that a use has succeeded.
    pub fn record_success(&self, dependency: Dependency) {
        self.update(dependency, Some(Outcome::Success));
    }

    /// Records that a use has failed. The error must contain no personal data and no secret.
    pub fn record_failure(&self, dependency: Dependency, error: &str) {
        self.update(dependency, Some(Outcome::Failure(error)));
    }

    /// Records that only a part of the dependency works, such as one of a trunk's hosts.
    pub fn record_partial_failure(&self, dependency: Dependency, error: &str) {
        self.update(dependency, Some(Outcome::PartialFailure(error)));
    }

    /// Records why the process reaches the wrong system, or that it does not. Until then, each use of the
    /// wrong system counts as failed.
    pub fn record_mismatch(&self, dependency: Dependency, cause: Option<&str>) {
        self.update(dependency, Some(Outcome::Mismatch(cause)));
    }

    /// Returns why the process reaches the wrong system, if it does.
    #[must_use]
    pub fn mismatch(&self, dependency: &Dependency) -> Option<String> {
        self.histories().get(dependency)?.mismatch.clone()
    }

    /// Adds the [markers](crate::store_markers) of a worker's stores to its reports.
    pub fn set_store_markers(&self, markers: &[String]) {
        if self.0.store_markers.send_replace(markers.to_vec()) != markers {
            self.request_report();
        }
    }

    /// Begins a use that counts as failed if it is cancelled after `threshold`.
    pub fn watch_timeout(&self, dependency: Dependency, threshold: Duration) -> TimeoutGuard<'_> {
        let dependency = Some(dependency);
        TimeoutGuard { tracker: self, dependency, started: Instant::now(), threshold }
    }

    /// Forgets the dependencies for which `keep` returns false.
    pub fn retain(&self, mut keep: impl FnMut(&Dependency) -> bool) {
        let mut histories = self.histories();
        let count = histories.len();
        histories.retain(|dependency, _| keep(dependency));
        if histories.len() < count {
            self.0.changes.send_replace(());
        }
    }

    /// Returns all observations, without the ID of the process.
    #[must_use]
    pub fn report(&self) -> DependencyReport {
        let histories = self.histories();
        let observations = histories.values().map(|it| it.observation().clone()).collect();
        let store_markers = self.0.store_markers.borrow().clone();
        DependencyReport {
            process: String::new(),
            at_ms: self.now_ms(),
            observations,
            store_markers,
        }
    }

    /// Returns a future that completes when the next report is due. It notices every change after
    /// this call, so call it before taking the current report.
    pub fn next_report_due(&self) -> impl Future<Output = ()> + use<> {
        let mut changes = self.0.changes.subscribe();
        async move {
            sleep(REPORT_INTERVAL_MIN).await;
            let _ = timeout(REPORT_INTERVAL - REPORT_INTERVAL_MIN, changes.changed()).await;
        }
    }

    /// Makes the next report due, because observations that are sent with it have changed.
    pub fn request_report(&self) {
        self.0.changes.send_replace(());
    }

    fn update(&self, dependency: Dependency, outcome: Option<Outcome<'_>>) {
        let mut histories = self.histories();
        let now_ms = self.now_ms();
        let is_new = !histories.contains_key(&dependency);
        if is_new {
            make_room(&mut histories, &dependency.tenant_name, now_ms);
        }

        let history = histories.entry(dependency).or_insert_with_key(UseHistory::new);
        let summary = |observation: &DependencyObservation| {
            (used_at_ms(observation) != 0, is_failing(observation, now_ms), observation.is_degraded)
        };
        let before = summary(history.observation());
        if let Some(outcome) = outcome {
            history.record(outcome, now_ms);
        }

        if is_new || summary(history.observation()) != before {
            self.request_report();
        }
    }

    /// Returns the time since the tracker was created. It starts at 1, because 0 means never.
    fn now_ms(&self) -> u64 {
        u64::try_from(self.0.started.elapsed().as_millis() + 1).unwrap_or(u64::MAX)
    }

    fn histories(&self) -> MutexGuard<'_, BTreeMap<Dependency, UseHistory>> {
        self.0.histories.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl TimeoutGuard<'_> {
    /// Ends a use that has not timed out. The caller records its outcome.
    pub fn finish(mut self) {
        self.dependency = None;
    }
}

impl Drop for TimeoutGuard<'_> {
    fn drop(&mut self) {
        let elapsed = self.started.elapsed();
        if let Some(dependency) = self.dependency.take().filter(|_| elapsed >= self.threshold) {
            let title = dependency.kind.declaration().title;
            let error = format!("the {title} did not answer within {:.0} s", elapsed.as_secs_f64());
            self.tracker.record_failure(dependency, &error);
        }
    }
}

/// Evicts one dependency if a new one of this tenant would exceed a limit. Failing dependencies go
/// last, and otherwise the one that was used least recently goes first.
fn make_room(histories: &mut BTreeMap<Dependency, UseHistory>, tenant_name: &str, now_ms: u64) {
    let is_same_tenant = |dependency: &Dependency| dependency.tenant_name == tenant_name;
    let is_tenant_full = !tenant_name.is_empty()
        && histories.keys().filter(|it| is_same_tenant(it)).count() >= TENANT_DEPENDENCIES_MAX;
    if !is_tenant_full && histories.len() < DEPENDENCIES_MAX {
        return;
    }

    let candidates = histories.iter().filter(|(it, _)| !is_tenant_full || is_same_tenant(it));
    let evicted = candidates.min_by_key(|(dependency, history)| {
        let observation = history.observation();
        let is_shared = dependency.tenant_name.is_empty();
        (is_shared, is_failing(observation, now_ms), used_at_ms(observation))
    });
    if let Some(evicted) = evicted.map(|(dependency, _)| dependency.clone()) {
        histories.remove(&evicted);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::DependencyKind::{Lookup, Smtp};

    #[test]
    fn one_tenant_cannot_evict_the_dependencies_of_others() {
        let tracker = HealthTracker::default();
        tracker.declare(Smtp.single());
        tracker.record_success(Lookup.of_tenant("", "crm.example"));
        tracker.record_failure(Lookup.of_tenant("acme", "broken.example"), "refused");
        for host in 0..3 * TENANT_DEPENDENCIES_MAX {
            tracker.record_success(Lookup.of_tenant("acme", &format!("{host}.example")));
        }

        let observations = tracker.report().observations;
        assert_eq!(observations.len(), 2 + TENANT_DEPENDENCIES_MAX);
        for name in ["", "crm.example", "broken.example"] {
            assert!(observations.iter().any(|it| it.name == name), "{name} was evicted");
        }
    }

    #[test]
    fn only_a_use_that_is_cancelled_late_counts_as_a_timeout() {
        let tracker = HealthTracker::default();
        drop(tracker.watch_timeout(Smtp.single(), Duration::from_secs(3_600)));
        tracker.watch_timeout(Smtp.single(), Duration::ZERO).finish();
        assert!(tracker.report().observations.is_empty());

        drop(tracker.watch_timeout(Smtp.single(), Duration::ZERO));
        let error = &tracker.report().observations[0].error;
        assert!(error.starts_with("the SMTP server did not answer within"), "{error}");
    }

    #[test]
    fn only_a_change_of_state_makes_a_report_due() {
        let tracker = HealthTracker::default();
        let mut changes = tracker.0.changes.subscribe();
        let mut is_due_after = |outcome| {
            changes.mark_unchanged();
            tracker.update(Smtp.single(), outcome);
            changes.has_changed().expect("the tracker exists")
        };

        let (success, failure) = (Some(Outcome::Success), Some(Outcome::Failure("refused")));
        let due = [None, None, success, success, failure, failure, success].map(&mut is_due_after);
        assert_eq!(due, [true, false, true, false, true, false, true]);
    }
}
