//! Finds the cluster's processes, and sends tasks to them.

use std::{collections::BTreeSet, time::Duration};

use futures::future::join_all;
use health::checks::{Check, system_time_us};
use node::{
    cluster_members::ClusterMember, grpc_metadata::call_with_timeout, shard_router::ShardRouter,
};
use proto::v1::{
    CheckProcessRequest, CheckResult, ConnectedProcess, DoctorResult, DoctorTask,
    ListProcessesRequest, ProcessRole, doctor_client::DoctorClient, doctor_task::Step,
};
use tokio::time::Instant;
use tonic::{Code, Status};

use super::comparisons::ClockOffset;

const LIST_TIMEOUT: Duration = Duration::from_secs(2);
/// The time that a process gets beyond its own limits, so that it can name the dependency that hangs.
const RESPONSE_MARGIN: Duration = Duration::from_secs(2);

pub(super) const UPGRADE_REMEDY: &str = "Upgrade all processes, and run the checks again.";
pub(super) const UNRESPONSIVE_REMEDY: &str = "Check that the process is running, is not starved of \
    CPU or memory, and can reach the nodes. Its log may name the cause.";
const EARLIER_RELEASE: &str = "not checked, because it runs an earlier release";
const DISCONNECTED_REMEDY: &str = "Let the worker reach the gRPC address of every node, as in \
    `cordctl node list`. The worker's log names the cause.";

/// A node with the processes that it has listed, or with why it has not.
pub(super) type NodeListing = (ClusterMember, Result<Vec<ConnectedProcess>, Status>);

/// A process, and the node through which it is reached.
#[derive(Debug, Clone)]
pub(super) struct Process {
    pub(super) connected: ConnectedProcess,
    pub(super) node_endpoint: String,
}

/// What the nodes know about the cluster's processes.
#[derive(Debug, Default)]
pub(super) struct Discovery {
    /// Each process once, including the workers that have no checks.
    pub(super) processes: Vec<Process>,
    /// The processes that cannot be checked, or that lack a connection.
    pub(super) results: Vec<CheckResult>,
}

/// Returns how results name a process.
pub(super) fn process_name(role: ProcessRole, id: &str) -> String {
    let role = match role {
        ProcessRole::Node => "node",
        ProcessRole::Gateway => "gateway",
        ProcessRole::Worker => "worker",
        ProcessRole::EmbeddedWorker => "worker in",
        ProcessRole::Unspecified => "process",
    };
    format!("{role} {id}")
}

impl Process {
    pub(super) fn name(&self) -> String {
        process_name(self.connected.role(), &self.connected.id)
    }

    /// Attributes a result to this process.
    pub(super) fn attribute(&self, result: CheckResult) -> CheckResult {
        CheckResult { process: self.name(), ..result }
    }

    /// Runs a step for which the process allows itself `limit`. Returns the result with the offset
    /// of the process's clock, or the failure to report.
    pub(super) async fn ask(
        &self,
        shards: &ShardRouter,
        step: Step,
        limit: Duration,
    ) -> Result<(DoctorResult, ClockOffset), Box<CheckResult>> {
        let task = Some(DoctorTask { step: Some(step) });
        let request = CheckProcessRequest { process: Some(self.connected.clone()), task };
        let mut node = DoctorClient::new(shards.channels().channel(&self.node_endpoint));

        let (sent_us, sent) = (system_time_us(), Instant::now());
        let asking = Box::pin(node.check_process(request));
        match call_with_timeout(limit + RESPONSE_MARGIN, asking).await {
            Ok(result) => {
                let offset = ClockOffset::measure(sent_us, sent.elapsed(), &result);
                Ok((result, offset))
            }
            Err(status) => Err(Box::new(self.attribute(unresponsive(&status)))),
        }
    }
}

impl Discovery {
    /// Asks all nodes for their processes.
    pub(super) async fn run(shards: &ShardRouter) -> Self {
        let listings = shards.members().all().into_iter().map(|(_, member)| {
            let mut node = DoctorClient::new(shards.channels().channel(&member.endpoint));
            async move {
                let listing = node.list_processes(ListProcessesRequest {});
                let list = call_with_timeout(LIST_TIMEOUT, listing).await;
                (member, list.map(|list| list.processes))
            }
        });
        Self::merge(&join_all(listings).await)
    }

    /// Assigns each process to the first node that lists it.
    pub(super) fn merge(listings: &[NodeListing]) -> Self {
        let mut discovery = Self::default();
        for (node, listing) in listings {
            match listing {
                Ok(listed) => discovery.add_processes(node, listed),
                Err(status) => {
                    // With mTLS, a node denies the methods that it does not know.
                    let result = match status.code() {
                        Code::Unimplemented | Code::PermissionDenied => earlier_release(),
                        _ => unresponsive(status),
                    };
                    let process = process_name(ProcessRole::Node, &node.id);
                    discovery.results.push(CheckResult { process, ..result });
                }
            }
        }

        for process in &discovery.processes {
            let outdated = (!process.connected.supports_checks).then(earlier_release);
            let results = outdated.into_iter().chain(check_connections(process, listings));
            discovery.results.extend(results.map(|result| process.attribute(result)));
        }
        discovery
    }

    /// Adds the processes that no earlier node has listed. Workers that share an ID are all added.
    fn add_processes(&mut self, node: &ClusterMember, listed: &[ConnectedProcess]) {
        let known: BTreeSet<String> = self.processes.iter().map(Process::name).collect();
        let processes = listed.iter().map(|connected| Process {
            connected: connected.clone(),
            node_endpoint: node.endpoint.clone(),
        });
        self.processes.extend(processes.filter(|process| !known.contains(&process.name())));
    }
}

/// Warns about a separate worker that some of the responding nodes cannot give tasks to.
fn check_connections(process: &Process, listings: &[NodeListing]) -> Option<CheckResult> {
    let worker = Some(&process.connected).filter(|it| it.role() == ProcessRole::Worker)?;
    let is_missing = |listed: &Vec<ConnectedProcess>| {
        !listed.iter().any(|other| other.role == worker.role && other.id == worker.id)
    };
    let nodes = listings.iter().filter(|(_, listing)| listing.as_ref().is_ok_and(is_missing));
    let nodes: Vec<&str> = nodes.map(|(node, _)| node.id.as_str()).collect();

    let message = format!("is not connected to {}", nodes.join(", "));
    (!nodes.is_empty()).then(|| Check::Process.warning(message, DISCONNECTED_REMEDY))
}

fn earlier_release() -> CheckResult {
    Check::Process.warning(EARLIER_RELEASE, UPGRADE_REMEDY)
}

fn unresponsive(status: &Status) -> CheckResult {
    Check::Process
        .failed(format_args!("does not respond: {}", status.message()), UNRESPONSIVE_REMEDY)
}
