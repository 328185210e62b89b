//! Keeps a worker attached to every node of the cluster.
//!
//! The worker connects to the nodes in `--nodes`, and to every node that a connected node lists. It
//! opens a separate connection for each priority, so that a large background payload never delays a
//! live task. A node that is down, or that runs a release without workers, is retried with
//! exponential back-off.

use std::{
    collections::{BTreeMap, BTreeSet},
    future::pending,
    pin::pin,
    sync::Arc,
    time::Duration,
};

use anyhow::Context as _;
use mtls::{ClusterTls, ExpectedServerIdentity};
use proto::v1::{
    ClusterNodes, NodeMessage, TaskPriority, WorkerMessage, node_message, worker_message::Kind,
    workers_client::WorkersClient,
};
use telemetry::HealthEndpointSource;
use tokio::{
    sync::{mpsc, watch},
    task::JoinSet,
    time::{Instant, sleep, timeout},
};
use tokio_stream::{StreamExt as _, wrappers::ReceiverStream};
use tonic::{Streaming, transport::Endpoint};

use crate::{
    metrics::WorkerMetrics,
    task_executor::{PRIORITIES, STREAM_CAPACITY, TaskExecutor},
    worker_config::WorkerConfig,
};

/// Timeout for connecting to a node and opening a stream.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Interval of HTTP/2 pings, and the timeout for their acknowledgement.
const PING_INTERVAL: Duration = Duration::from_secs(2);
/// The first delay before a reconnection. It doubles after each failure.
const RETRY_DELAY_MIN: Duration = Duration::from_millis(50);
/// The longest delay before a reconnection. It is short, because a restarted node may have no
/// other worker.
const RETRY_DELAY_MAX: Duration = Duration::from_secs(1);
/// Maximum time that a stopping worker keeps its streams open for its jobs, which need the nodes.
const JOBS_STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum time that a stopping worker then waits for its tasks. The sum is below the 30 seconds that
/// Kubernetes allows by default.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(20);
/// Maximum number of node addresses that are learned from other nodes.
const LEARNED_NODES_MAX: usize = 256;
/// Maximum size of a task in bytes. The largest task contains an uploaded audio file.
const TASK_BYTES_MAX: usize = proto::SOUND_FILE_BYTES_MAX + (1 << 20);

/// A node's address and the priority of a stream to it.
type NodeStreamKey = (String, TaskPriority);

/// The worker's streams to the nodes.
pub(crate) struct NodeConnections {
    id: String,
    /// The node addresses from `--nodes`. The worker keeps connecting to them even if they are not
    /// in the cluster's member list.
    seeds: BTreeSet<String>,
    tls: ClusterTls,
    executor: Arc<TaskExecutor>,
    metrics: WorkerMetrics,
    /// The open streams to nodes, each with the list of cluster members that its node last sent.
    streams: watch::Sender<BTreeMap<NodeStreamKey, ClusterNodes>>,
    is_draining: watch::Sender<bool>,
    /// Set when a node tells the worker to exit, to the reason.
    refusal: watch::Sender<Option<String>>,
}

impl NodeConnections {
    pub(crate) fn new(
        config: &WorkerConfig,
        executor: TaskExecutor,
        metrics: WorkerMetrics,
    ) -> anyhow::Result<Self> {
        for address in &config.nodes {
            check_seed(address)?;
        }
        Ok(Self {
            id: config.id.clone(),
            seeds: config.nodes.iter().cloned().collect(),
            tls: config.trust.clone(),
            executor: Arc::new(executor),
            metrics,
            streams: watch::Sender::default(),
            is_draining: watch::Sender::default(),
            refusal: watch::Sender::default(),
        })
    }

    /// Keeps the worker connected to every cluster node until `stop` completes. It then finishes
    /// the running tasks and closes the streams. It fails if a node refuses the worker.
    pub(crate) async fn run(self: Arc<Self>, stop: impl Future<Output = ()>) -> anyhow::Result<()> {
        // The connection tasks for each node, by address. Removing an entry aborts its tasks, which
        // closes the streams to that node.
        let mut nodes: BTreeMap<String, JoinSet<()>> = BTreeMap::new();
        let (mut stop, mut changes) = (pin!(stop), self.streams.subscribe());
        let mut refusals = self.refusal.subscribe();
        let _jobs = JoinSet::from_iter([Arc::clone(&self.executor).run_jobs()]);
        let _probes = JoinSet::from_iter([Arc::clone(&self).run_probes()]);
        loop {
            let learned = self.learned_addresses();
            // Forget nodes that have left the cluster. Skip this while no node is connected,
            // because there is then no member list, and any known node may be the first to come
            // back.
            if !learned.is_empty() {
                nodes.retain(|known, _| learned.contains(known) || self.seeds.contains(known));
            }
            for address in self.seeds.union(&learned) {
                nodes.entry(address.clone()).or_insert_with(|| {
                    let keys = PRIORITIES.map(|priority| (address.clone(), priority));
                    keys.map(|key| Arc::clone(&self).stay_attached(key)).into_iter().collect()
                });
            }
            tokio::select! {
                () = &mut stop => break,
                _ = refusals.changed() => break,
                _ = changes.changed() => {}
            }
        }

        tracing::info!("stopping the worker after the tasks in progress");
        self.executor.sms.begin_stop();
        let _ = timeout(JOBS_STOP_TIMEOUT, self.executor.jobs.scheduler.stop()).await;

        self.is_draining.send_replace(true);
        let drained = async {
            for streams in nodes.values_mut() {
                while streams.join_next().await.is_some() {}
            }
            self.executor.jobs.scheduler.stop().await;
            self.executor.sms.stop().await;
        };
        if timeout(SHUTDOWN_TIMEOUT, drained).await.is_err() {
            tracing::warn!("some tasks did not finish in time; stopping the worker anyway");
        }
        self.refusal.send_replace(None).map_or(Ok(()), |reason| Err(anyhow::Error::msg(reason)))
    }

    async fn run_probes(self: Arc<Self>) {
        Box::pin(self.executor.run_probes(&|| self.other_workers())).await;
    }

    /// Combines what the connected nodes say about their other workers.
    fn other_workers(&self) -> ClusterNodes {
        let mut combined = ClusterNodes::default();
        for nodes in self.streams.borrow().values() {
            combined.working_dependencies.extend_from_slice(&nodes.working_dependencies);
            combined.store_markers.extend_from_slice(&nodes.store_markers);
            combined.sender.clone_from(&nodes.sender);
            if combined.language.is_empty() {
                combined.language.clone_from(&nodes.language);
            }
        }
        combined
    }

    fn learned_addresses(&self) -> BTreeSet<String> {
        let streams = self.streams.borrow();
        let addresses: BTreeSet<&String> =
            streams.values().flat_map(|nodes| &nodes.endpoints).collect();
        addresses.into_iter().take(LEARNED_NODES_MAX).cloned().collect()
    }

    /// Counts the nodes to which streams of all priorities are open. A node may have several
    /// addresses.
    fn nodes_connected(&self) -> usize {
        let streams = self.streams.borrow();
        let [live, background] = PRIORITIES.map(|wanted| {
            let streams = streams.iter().filter(|((_, priority), _)| *priority == wanted);
            streams.map(|(_, nodes)| &nodes.sender).collect::<BTreeSet<_>>()
        });
        live.intersection(&background).count()
    }

    /// Reopens one stream whenever it ends, until the worker stops.
    async fn stay_attached(self: Arc<Self>, key: NodeStreamKey) {
        // The worker has two streams to each node, and they usually fail together. To avoid
        // duplicate messages, only the stream with `Live` priority logs.
        let (node, logs) = (key.0.as_str(), key.1 == TaskPriority::Live);
        let (mut delay, mut has_warned) = (RETRY_DELAY_MIN, false);
        loop {
            let (results, outgoing) = mpsc::channel(STREAM_CAPACITY);
            let hello = self.executor.hello(&self.id, key.1);
            let _ = results.try_send(WorkerMessage { kind: Some(Kind::Hello(hello)) });
            let opened = tokio::select! {
                () = self.draining() => return,
                opened = timeout(CONNECT_TIMEOUT, Box::pin(self.open(node, outgoing))) => opened,
            };
            match opened.context("the connection timed out").and_then(|opened| opened) {
                Ok(incoming) => {
                    if logs {
                        tracing::info!(node, "connected to a node");
                    }
                    let started = Instant::now();
                    self.serve(&key, incoming, results).await;
                    if started.elapsed() > RETRY_DELAY_MAX {
                        (delay, has_warned) = (RETRY_DELAY_MIN, false);
                    }
                }
                Err(error) if logs && !has_warned => {
                    has_warned = true;
                    tracing::warn!(
                        node,
                        error = mtls::describe_transport_error(&*error),
                        "cannot connect to a node; retrying. Check the address, the worker's \
                         certificate, and that the node is running and supports workers"
                    );
                }
                Err(_) => {}
            }
            tokio::select! {
                () = self.draining() => return,
                () = sleep(delay) => delay = (delay * 2).min(RETRY_DELAY_MAX),
            }
        }
    }

    async fn open(
        &self,
        address: &str,
        outgoing: mpsc::Receiver<WorkerMessage>,
    ) -> anyhow::Result<Streaming<NodeMessage>> {
        let channel =
            self.tls.connect(&endpoint(address)?, ExpectedServerIdentity::AnyNode).await?;
        let mut client = WorkersClient::new(channel).max_decoding_message_size(TASK_BYTES_MAX);
        Ok(client.work(ReceiverStream::new(outgoing)).await?.into_inner())
    }

    /// Runs the tasks that a node sends on one stream, until the stream ends.
    ///
    /// At shutdown, the worker asks the node to stop sending tasks. The node closes the stream once
    /// it has all results.
    async fn serve(
        &self,
        key: &NodeStreamKey,
        incoming: Streaming<NodeMessage>,
        results: mpsc::Sender<WorkerMessage>,
    ) {
        let _registration = NodeStreamGuard { connections: self, key };
        let messages = incoming.map_while(Result::ok).map(|message| {
            match &message.kind {
                Some(node_message::Kind::Nodes(nodes)) => {
                    self.streams
                        .send_modify(|streams| _ = streams.insert(key.clone(), nodes.clone()));
                }
                Some(node_message::Kind::DatabaseRefusal(refusal)) if refusal.must_exit => {
                    self.refusal.send_replace(Some(refusal.reason.clone()));
                }
                Some(node_message::Kind::DatabaseRefusal(refusal)) => {
                    tracing::error!(node = key.0, "{}", refusal.reason);
                }
                _ => {}
            }
            message
        });
        let drain = async {
            self.draining().await;
            let _ = results.send(WorkerMessage { kind: Some(Kind::Draining(true)) }).await;
            pending::<()>().await;
        };
        tokio::select! {
            () = Arc::clone(&self.executor).serve(messages, results.clone()) => {}
            () = drain => {}
        }
    }

    /// Completes when the worker begins to stop.
    async fn draining(&self) {
        let _ = self.is_draining.subscribe().wait_for(|is_draining| *is_draining).await;
    }
}

impl HealthEndpointSource for NodeConnections {
    async fn metrics(&self) -> Result<String, String> {
        let connected = i64::try_from(self.nodes_connected()).unwrap_or(i64::MAX);
        self.metrics.nodes_connected.set(connected);
        self.metrics.certificates.set(self.tls.expiry_times());
        Ok(self.metrics.text())
    }

    /// The worker is ready if it is connected to a node and is not shutting down. A refused database
    /// login, or a dependency that only other workers can use, also makes it unready. That halts a
    /// rolling update, although the worker runs its other tasks.
    async fn readiness(&self) -> Result<String, String> {
        if *self.is_draining.borrow() {
            return Err("this worker is shutting down\n".to_owned());
        }
        if let Some(error) = self.executor.database_misconfiguration() {
            return Err(error + "\n");
        }
        if self.nodes_connected() == 0 {
            return Err("this worker is not connected to any node\n".to_owned());
        }

        let working = self.other_workers().working_dependencies;
        let fault = working.iter().find_map(|dependency| self.executor.own_fault(dependency));
        match self.executor.wrong_store().or(fault) {
            Some(fault) => Err(fault + "\n"),
            None => Ok("ready\n".to_owned()),
        }
    }
}

/// Removes a stream from the list of open streams when it ends or is aborted.
struct NodeStreamGuard<'a> {
    connections: &'a NodeConnections,
    key: &'a NodeStreamKey,
}

impl Drop for NodeStreamGuard<'_> {
    fn drop(&mut self) {
        self.connections.streams.send_modify(|streams| _ = streams.remove(self.key));
    }
}

fn endpoint(address: &str) -> anyhow::Result<Endpoint> {
    let url =
        if address.contains("://") { address.to_owned() } else { format!("http://{address}") };
    let endpoint = Endpoint::from_shared(url)
        .with_context(|| format!("{address} is not a valid address; use HOST:PORT"))?;
    Ok(endpoint.http2_keep_alive_interval(PING_INTERVAL).keep_alive_timeout(PING_INTERVAL))
}

/// Checks an address in `--nodes`, so that a mistake stops the worker instead of being retried.
fn check_seed(address: &str) -> anyhow::Result<()> {
    let is_valid = !address.contains(['=', '/'])
        && endpoint(address).is_ok_and(|endpoint| endpoint.uri().port().is_some());
    anyhow::ensure!(is_valid, "invalid --nodes: {address} is not of the form HOST:PORT");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_address_must_be_a_host_and_a_port() {
        for valid in ["127.0.0.1:7000", "[::1]:7000", "node-1.example:7000"] {
            assert!(check_seed(valid).is_ok(), "{valid}");
        }
        for invalid in ["127.0.0.1", "n1=127.0.0.1:7000", "https://127.0.0.1:7000", "a b:1", ""] {
            assert!(check_seed(invalid).is_err(), "{invalid}");
        }
    }
}
