//! Coordinates one run of the checks.
//!
//! Every process first tries its own dependencies, and writes a probe to its recording store. Every
//! worker then looks for all probes, and last they are deleted. The processes take each step at the
//! same time, and one that fails a step is left out of the later ones.

use std::collections::BTreeMap;

use api_types::TenantName;
use futures::future::join_all;
use health::{
    DependencyKind,
    checks::{CHECK_TIMEOUT, Check, PROBE_TIMEOUT, system_time_us},
};
use node::directory::Directory;
use proto::v1::{
    CheckResult, DoctorResult, LocalChecks, ProcessRole, StoreProbe, StoreProbeList,
    doctor_task::Step,
};

use super::{
    DoctorService,
    comparisons::{
        ClockOffset, StoreUser, compare_clocks, compare_master_keys, compare_recording_stores,
    },
    processes::{Discovery, Process},
};

/// A process that has run its checks.
pub(super) struct CheckedProcess<'a> {
    pub(super) process: &'a Process,
    pub(super) result: DoctorResult,
    pub(super) clock: ClockOffset,
}

/// Returns what workers must know about the cluster. One tenant key stands for all that have the same
/// master key, so the task does not grow with the number of tenants.
pub(super) fn worker_checks(directory: &Directory) -> LocalChecks {
    let (mut active, mut retired) = (BTreeMap::new(), BTreeMap::new());
    for (_, versions) in directory.recording_keys() {
        let Some((newest, earlier)) = versions.keys.split_last() else { continue };
        active.insert(&newest.master_key_id, newest);
        retired.extend(earlier.iter().map(|key| (&key.master_key_id, key)));
    }
    retired.retain(|master_key, _| !active.contains_key(master_key));

    LocalChecks {
        probe: None,
        database_id: directory.history_database().unwrap_or_default().to_owned(),
        language: directory.tenant_language(TenantName::DEFAULT),
        active_keys: active.into_values().cloned().collect(),
        retired_keys: retired.into_values().cloned().collect(),
    }
}

impl DoctorService {
    /// Runs all checks, and returns their results in the order in which they are shown.
    pub(super) async fn run(&self, checks: LocalChecks) -> Vec<CheckResult> {
        let Discovery { processes, mut results } = Discovery::run(&self.querier.shards).await;

        let checking = async {
            let mut results = Vec::new();
            let checked = self.check_processes(&processes, &checks, &mut results).await;
            results.extend(compare_clocks(&checked));
            results.extend(compare_master_keys(&checked));
            self.exchange_probes(&checked, &mut results).await;
            results
        };
        let (of_processes, of_cluster) =
            tokio::join!(Box::pin(checking), Box::pin(self.check_cluster(&processes)));
        results.extend(of_cluster);
        results.extend(of_processes);
        results.extend(Box::pin(self.check_data()).await);
        results.extend(Box::pin(self.check_security()).await);
        let documents = self.querier.shards.queries().document_store().await;
        let has_inboxes = documents.is_some_and(|it| it.of_kind_named("Inbox").next().is_some());
        results.extend(self.check_required_workers(&processes, &checks, &results, has_inboxes));
        results.extend(unused_dependencies(&results));
        if self.dispatcher.is_rehearsal() {
            // A gateway takes all of a rehearsal's trunks for inbound ones.
            let checks = [Check::Dependency(DependencyKind::Trunk), Check::Emergency];
            let needs_trunk = |it: &&mut CheckResult| checks.iter().any(|c| it.check == c.label());
            for result in results.iter_mut().filter(needs_trunk) {
                result.message = "this cluster is a rehearsal, which contacts no trunk".to_owned();
                if !result.remedy.is_empty() {
                    result.remedy = "Let nobody rely on this cluster's phones.".to_owned();
                }
            }
        }

        results
            .sort_by_cached_key(|it| (position(&it.check), it.target.clone(), it.process.clone()));
        results
    }

    /// Lets each process try its dependencies. Returns those that have responded.
    async fn check_processes<'a>(
        &self,
        processes: &'a [Process],
        checks: &LocalChecks,
        results: &mut Vec<CheckResult>,
    ) -> Vec<CheckedProcess<'a>> {
        let processes: Vec<_> =
            processes.iter().filter(|it| it.connected.supports_checks).collect();
        let has_reader = processes.iter().any(|process| process.connected.has_recording_store);
        let created_s = system_time_us() / 1_000_000;

        let mut asking = Vec::new();
        for (index, process) in (0_u64..).zip(&processes) {
            // The index keeps the IDs of one run apart even without random bytes.
            let id = getrandom::u64().unwrap_or(index);
            let probe = |is_from_gateway| Some(StoreProbe { created_s, id, is_from_gateway });
            let checks = match process.connected.role() {
                ProcessRole::Worker | ProcessRole::EmbeddedWorker => {
                    LocalChecks { probe: probe(false), ..checks.clone() }
                }
                ProcessRole::Gateway if has_reader => {
                    LocalChecks { probe: probe(true), ..LocalChecks::default() }
                }
                ProcessRole::Gateway | ProcessRole::Node | ProcessRole::Unspecified => {
                    LocalChecks::default()
                }
            };
            asking.push(process.ask(&self.querier.shards, Step::Check(checks), CHECK_TIMEOUT));
        }

        let mut checked = Vec::new();
        for (process, response) in processes.into_iter().zip(join_all(asking).await) {
            let Some((result, clock)) = take_results(process, response, results) else { continue };
            let name = process.name();
            if !results.iter().any(|it| it.process == name && it.check == Check::Process.label()) {
                results.push(process.attribute(Check::Process.ok("responds")));
            }
            checked.push(CheckedProcess { process, result, clock });
        }
        checked
    }

    /// Lets the workers read all probes, and then delete them.
    async fn exchange_probes(
        &self,
        checked: &[CheckedProcess<'_>],
        results: &mut Vec<CheckResult>,
    ) {
        let mut users = Vec::new();
        for CheckedProcess { process, result, .. } in checked {
            let probe = result.probes.as_ref().and_then(|list| list.probes.first());
            users.extend(probe.map(|probe| StoreUser { process, probe: *probe, found: None }));
        }

        let probes: Vec<StoreProbe> = users.iter().map(|user| user.probe).collect();
        let workers: Vec<_> = users.iter_mut().filter(|user| !user.probe.is_from_gateway).collect();
        let mut reading = Vec::new();
        for worker in &workers {
            let step = Step::ReadProbes(StoreProbeList { probes: probes.clone() });
            reading.push(worker.process.ask(&self.querier.shards, step, PROBE_TIMEOUT));
        }
        for (worker, response) in workers.into_iter().zip(join_all(reading).await) {
            let result = take_results(worker.process, response, results);
            worker.found = result.and_then(|(result, _)| result.probes).map(|list| list.probes);
        }

        // Each worker deletes its own probe, which proves its permission. A gateway's probe goes to
        // the first worker that has found it.
        let mut unassigned: Vec<_> = probes.into_iter().filter(|it| it.is_from_gateway).collect();
        let (mut deleters, mut deleting) = (Vec::new(), Vec::new());
        for worker in &users {
            let Some(found) = &worker.found else { continue };
            let mut probes = vec![worker.probe];
            probes.extend(unassigned.extract_if(.., |probe| found.contains(probe)));

            let step = Step::DeleteProbes(StoreProbeList { probes });
            deleters.push(worker.process);
            deleting.push(worker.process.ask(&self.querier.shards, step, PROBE_TIMEOUT));
        }
        for (process, response) in deleters.into_iter().zip(join_all(deleting).await) {
            take_results(process, response, results);
        }

        results.extend(compare_recording_stores(&users));
    }
}

/// Moves a process's results, or its failure to respond, to `results`, and returns the rest.
fn take_results(
    process: &Process,
    response: Result<(DoctorResult, ClockOffset), Box<CheckResult>>,
    results: &mut Vec<CheckResult>,
) -> Option<(DoctorResult, ClockOffset)> {
    let (mut result, clock) = response.map_err(|failure| results.push(*failure)).ok()?;
    results.extend(result.checks.drain(..).map(|check| process.attribute(check)));
    Some((result, clock))
}

/// Lists the shared dependencies without a result, so that a forgotten setting is visible.
fn unused_dependencies(results: &[CheckResult]) -> Vec<CheckResult> {
    let shared = DependencyKind::ALL.iter().filter(|kind| !kind.declaration().is_per_tenant);
    let checks = shared.map(|kind| Check::Dependency(*kind));
    let unused = checks.filter(|check| !results.iter().any(|it| it.check == check.label()));
    unused.map(|check| check.skipped("not configured in any process that was checked")).collect()
}

/// Returns a check's place in the output. The checks of a later release come last.
fn position(label: &str) -> usize {
    let of_processes = [Check::Cluster, Check::Process, Check::Clock, Check::Certificate];
    let dependencies = DependencyKind::ALL.iter().map(|kind| Check::Dependency(*kind));
    let mut all = of_processes.into_iter().chain(dependencies);
    all.position(|check| check.label() == label).unwrap_or(usize::MAX)
}
