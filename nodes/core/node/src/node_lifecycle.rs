//! Starts and stops a node. It opens the disk (`node_startup.rs`), starts the shard threads
//! (`shard_threads.rs`) and background tasks (`background_tasks.rs`), and prepares the internal gRPC
//! services (`internal_routes.rs`) for the server (`grpc_connections.rs`).

mod background_tasks;
mod grpc_connections;
mod internal_routes;
mod shard_threads;

use std::{sync::Arc, time::Duration};

use anyhow::Context as _;
use audio::LocalAudioFiles;
use auth::Authenticator;
use cluster::{peer_transport::PeerClient, replica_placement::PlacementLimits};
use futures::future::LocalBoxFuture;
use history::RecordStore;
use mtls::AccessRole;
use proto::v1::ExternalServiceRequest;
use tokio::{
    net::TcpListener,
    runtime::Handle,
    sync::{mpsc, oneshot, watch},
    task::JoinSet,
    time::timeout,
};
use tonic::service::RoutesBuilder;

use crate::{
    actor::TransferAllLeaderships,
    audio_store::AudioStore,
    call_traces::{CallTraceBuffer, CallTraceExporter},
    clock_monitor::ClockMonitor,
    cluster_join::NodeRejected,
    cluster_members::ClusterMembers,
    dependency_health::DependencyHealth,
    directory::GatewayConfigRevision,
    health_server::{HealthServer, MonitoredNode},
    local_erasure::LocalErasure,
    local_queries::LocalReplicaQueries,
    membership_view::MembershipView,
    metrics::NodeMetrics,
    node_config::NodeConfig,
    node_startup::{NodeStartupState, prepare_startup, random_u64},
    placement_scheduler,
    readiness_check::{JoinTime, ReadinessCheck},
    replica_manager::ReplicaManager,
    secret_encryption::SecretEncryption,
    shard_actor_map::ShardActorMap,
    shard_router::ShardRouter,
    task_dispatcher::{EmbeddedWorkerStream, TaskDispatcher},
    voicemail_store::VoicemailObjectStore,
};
use shard_threads::{ShardActorEvents, ShardThreads};

pub use grpc_connections::{GrpcServer, GrpcService};

/// Maximum time that a graceful stop waits for each actor's leadership transfers.
const LEADERSHIP_TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);

/// The components that the gRPC services and background tasks share. Every clone of them must be
/// dropped before the shard threads stop.
pub struct NodeContext {
    own_node: u64,
    members: ClusterMembers,
    /// The actor that hosts each replica of this node.
    pub owners: ShardActorMap,
    /// The CDRs and events on this node's disk.
    pub records: RecordStore,
    replicas: ReplicaManager,
    /// Reads this node's replicas.
    pub queries: LocalReplicaQueries,
    /// Reaches the leader of any shard.
    pub shards: ShardRouter,
    peers: Arc<PeerClient>,
    /// Announces each change of this node's directory replica.
    pub directory: watch::Receiver<GatewayConfigRevision>,
    membership: watch::Receiver<Arc<MembershipView>>,
    /// What the placement scheduler has last observed about the nodes.
    pub cluster_state: placement_scheduler::PlacementObservations,
    /// The limits within which replicas are placed.
    pub limits: PlacementLimits,
    /// The metrics of this process.
    pub metrics: Arc<NodeMetrics>,
    traces: CallTraceBuffer,
    /// Checks logins, sessions and tokens against the directory.
    pub authenticator: Authenticator,
    /// Encrypts and decrypts secrets.
    pub encryption: SecretEncryption,
    /// The audio of prompts and voicemail.
    pub audio_store: AudioStore,
    /// Erases personal data from this node's disk.
    pub erasure: LocalErasure,
    /// Runs tasks on workers.
    pub dispatcher: TaskDispatcher,
    /// The health of the cluster's external dependencies.
    pub dependencies: DependencyHealth,
    /// The runtime for work that copies, encodes or encrypts bulk data.
    pub io_runtime: Handle,
}

/// A node whose replicas are running.
pub struct Node {
    /// The components that further services and tasks are built from.
    pub context: NodeContext,
    /// The background tasks, which end when the node stops.
    pub tasks: JoinSet<()>,
    rejections: mpsc::Receiver<NodeRejected>,
    http: HealthServer,
    threads: ShardThreads,
}

/// A node that has started, and does not serve gRPC yet.
pub struct StartedNode {
    /// The node itself.
    pub node: Node,
    /// The bound gRPC port.
    pub listener: TcpListener,
    /// The address at which the other nodes reach the port.
    pub endpoint: String,
    /// The services for gateways, workers and other nodes. They still lack authorization.
    pub routes: RoutesBuilder,
    /// The lookups, e-mails and routing requests of the tenants that this node leads.
    pub external_requests: mpsc::Receiver<(u32, ExternalServiceRequest)>,
}

impl Node {
    /// Opens the disk, joins the cluster and starts the replicas. Returns `None` if `stop` resolves
    /// before a replica runs.
    ///
    /// # Errors
    ///
    /// Fails if the node cannot start or the cluster rejects it.
    // An `async fn` is compiled in each crate that awaits it, together with everything that it awaits.
    #[inline(never)]
    pub fn start<'a>(
        config: &'a NodeConfig,
        embedded_worker: Vec<EmbeddedWorkerStream>,
        stop: &'a mut LocalBoxFuture<'_, ()>,
    ) -> LocalBoxFuture<'a, anyhow::Result<Option<StartedNode>>> {
        Box::pin(start(config, embedded_worker, stop))
    }

    /// Waits until the cluster rejects this node. Returns `None` if nothing can reject it any more.
    pub async fn rejection(&mut self) -> Option<NodeRejected> {
        self.rejections.recv().await
    }

    /// Hands this node's Raft leaderships to other nodes.
    pub async fn transfer_leaderships(&self) {
        if self.context.members.numbers().len() > 1 {
            transfer_leaderships(&self.context.owners).await;
        }
    }

    /// Finishes the node's work while `server` still runs, and then stops everything.
    pub async fn stop(self, server: GrpcServer) {
        let Self { context, mut tasks, http, threads, .. } = self;
        context.dispatcher.close();
        context.traces.finish().await;

        // End the CDR and event streams cleanly, so that their consumers resume at another node.
        // Closing the server then aborts the gateways' streams.
        context.records.end_streams();
        server.close().await;

        tasks.shutdown().await;
        http.close().await;
        drop(context);
        threads.stop().await;
    }
}

async fn start(
    config: &NodeConfig,
    embedded_worker: Vec<EmbeddedWorkerStream>,
    stop: &mut LocalBoxFuture<'_, ()>,
) -> anyhow::Result<Option<StartedNode>> {
    telemetry::init_log(config.log_format);
    check_certificate(config)?;
    let http = HealthServer::open(config.http).await?;

    let startup = tokio::select! {
        startup = prepare_startup(config) => startup?,
        // A stop request during startup needs no graceful shutdown, because no shard replica is
        // running yet.
        () = stop => return Ok(None),
    };
    let NodeStartupState { own_node, members, addresses, boot, disk, join_client, bootstrap } =
        startup;
    let listener = TcpListener::bind(&addresses.listen)
        .await
        .with_context(|| format!("cannot listen for gRPC on {}", addresses.listen))?;

    let collector = telemetry::TraceExporter::open(
        telemetry::ServiceInstance::node(&config.id),
        config.otlp.as_deref(),
    );
    let traces =
        if collector.is_some() { CallTraceBuffer::enabled() } else { CallTraceBuffer::default() };
    let metrics = Arc::new(NodeMetrics::default());
    metrics.set_build_info(&config.id);

    // If other nodes are running, this corrects a wrong clock before anything uses it.
    let clock_monitor = ClockMonitor {
        own_node,
        members: members.clone(),
        channels: join_client.channels.clone(),
        vitals: boot.vitals.clone(),
    };
    clock_monitor.compare().await;

    let replicas: Vec<u32> = disk.initial.replicas.iter().map(|row| row.shard).collect();
    let stored = disk.initial.stored.clone();
    let (shard_runtime, events) =
        shard_threads::start(config, &members, own_node, disk, &boot, &metrics, &traces).await?;

    let ShardThreads { actors, placement, records, writer, counters, .. } = &shard_runtime;
    let owners = ShardActorMap::new(actors.clone(), replicas, placement.clone());
    let queries =
        LocalReplicaQueries::new(owners.clone(), records.clone(), members.clone(), own_node, boot);
    let channels = join_client.channels.clone();
    let shards =
        ShardRouter::new(owners.clone(), queries, members, own_node, random_u64()?, channels);
    let replicas =
        ReplicaManager::new(own_node, writer.handle(), owners.clone(), records.clone(), stored);
    let context =
        NodeContext::new(config, &shard_runtime, owners, shards, replicas, metrics, traces)?;

    // Attach the embedded worker first, because a task fails immediately if the dispatcher has no
    // worker for it.
    let attach = |stream| context.dispatcher.attach_embedded(stream);
    let embedded_results: Vec<_> = embedded_worker.into_iter().map(attach).collect();
    let joined = JoinTime::default();
    http.attach(context.monitored_node(config, Arc::clone(&joined)));

    let counters = Arc::clone(counters);
    let ShardActorEvents { leadership_gained, external_requests } = events;
    let (mut tasks, rejections) =
        background_tasks::spawn(config, &context, leadership_gained, join_client, counters, joined);
    tasks.spawn(clock_monitor.run());
    for results in embedded_results {
        tasks.spawn_on(results, &context.io_runtime);
    }
    let routes = internal_routes::build(config, &context, &mut tasks).await?;
    if let Some(collector) = collector {
        tasks.spawn(context.trace_exporter(collector).run());
    }
    if let Some(bootstrap) = bootstrap {
        tasks.spawn(bootstrap.run(context.replicas.clone()));
    }

    let node = Node { context, tasks, rejections, http, threads: shard_runtime };
    let endpoint = addresses.advertise;
    Ok(Some(StartedNode { node, listener, endpoint, routes, external_requests }))
}

impl NodeContext {
    fn new(
        config: &NodeConfig,
        threads: &ShardThreads,
        owners: ShardActorMap,
        shards: ShardRouter,
        replicas: ReplicaManager,
        metrics: Arc<NodeMetrics>,
        traces: CallTraceBuffer,
    ) -> anyhow::Result<Self> {
        let queries = shards.queries().clone();
        let dispatcher =
            TaskDispatcher::new(metrics.workers.clone(), config.voicemail_store.as_deref())
                .with_rehearsal(threads.is_rehearsal.clone());
        let audio_files = LocalAudioFiles::open(&config.dir)
            .context("cannot create the audio directory in --dir")?;
        let io_runtime = config.io_runtime.clone().unwrap_or_else(Handle::current);

        Ok(Self {
            own_node: shards.own_node(),
            members: shards.members().clone(),
            replicas,
            encryption: SecretEncryption::new(config, shards.clone()),
            erasure: LocalErasure::new(
                queries.clone(),
                threads.records.clone(),
                audio_files.clone(),
            ),
            audio_store: AudioStore {
                local_files: audio_files,
                shards: shards.clone(),
                object_store: VoicemailObjectStore(dispatcher.clone()),
            },
            dependencies: DependencyHealth::new(shards.clone(), dispatcher.clone()),
            dispatcher,
            shards,
            owners,
            records: threads.records.clone(),
            queries,
            peers: Arc::clone(&threads.peers),
            directory: threads.directory.clone(),
            membership: threads.membership.clone(),
            cluster_state: placement_scheduler::PlacementObservations::default(),
            limits: PlacementLimits {
                replace_after_ms: config.replace_after_ms,
                ..PlacementLimits::default()
            },
            metrics,
            traces,
            authenticator: threads.authenticator.clone(),
            io_runtime,
        })
    }

    fn monitored_node(&self, config: &NodeConfig, joined: JoinTime) -> MonitoredNode {
        MonitoredNode {
            metrics: Arc::clone(&self.metrics),
            worker_metrics: config.worker_metrics.clone(),
            dependencies: self.dependencies.clone(),
            queries: self.queries.clone(),
            readiness: ReadinessCheck::new(self.shards.clone(), joined),
            dir: config.dir.clone(),
            tls: config.trust.clone(),
        }
    }

    fn trace_exporter(&self, exporter: telemetry::TraceExporter) -> CallTraceExporter {
        CallTraceExporter {
            traces: self.traces.clone(),
            exporter,
            records: self.records.clone(),
            members: self.members.clone(),
            channels: self.shards.channels().clone(),
        }
    }
}

/// Checks that the certificate names this node. Otherwise the mistake would show only as rejections
/// by its peers.
fn check_certificate(config: &NodeConfig) -> anyhow::Result<()> {
    let Some(own_node) = config.trust.identity() else {
        tracing::warn!(
            "cluster mTLS is disabled, so any client that can reach this node has full access; set --cluster-ca, \
             --cluster-certificate and --cluster-key"
        );
        return Ok(());
    };
    let (id, cluster) = (&config.id, &config.cluster);
    let matches_node =
        own_node.role == AccessRole::Node && own_node.name == *id && own_node.cluster == *cluster;
    anyhow::ensure!(
        matches_node,
        "the certificate identifies {own_node}, but this node is cordboard://{cluster}/node/{id}; check \
         --cluster-certificate, --cluster and --id"
    );
    Ok(())
}

async fn transfer_leaderships(owners: &ShardActorMap) {
    for owner in owners.all() {
        let (done, transferred) = oneshot::channel();
        // Past the mailbox's limit is safe here: each actor gets this message only once, at
        // shutdown.
        owner.do_send(TransferAllLeaderships { done });
        if timeout(LEADERSHIP_TRANSFER_TIMEOUT, transferred).await.is_err() {
            tracing::warn!(
                "transferring Raft leadership to another node timed out; shutting down anyway"
            );
        }
    }
}
