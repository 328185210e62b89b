//! Opens and closes the connection to each tenant's Raft shard as the cluster configuration
//! changes, and passes the new configuration to the SIP workers and the trunk table.

use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering},
};

use arc_swap::ArcSwap;
use mtls::GrpcChannelPool;
use tokio::{runtime::Handle, sync::watch};

use crate::{
    cluster_config::ClusterConfigView,
    dns::SipHost,
    monotonic_clock::MonotonicClock,
    observability::{call_tracing::CallTraceSampler, metrics::GatewayMetrics},
    own_faults::OwnFaults,
    shard_connection::{OverloadCheck, ShardConnection, ShardConnectionConfig},
    shard_messages::GatewayIdentity,
    sip_trace::SipTraceBuffer,
    trunks::{SharedTrunks, lock_trunks},
    worker_router::{SipWorkerMessage, SipWorkerRouter},
};

/// ID of the Raft shard that stores the cluster configuration. Gateways read from it but submit no
/// commands to it.
pub(crate) const DIRECTORY_SHARD: u32 = 0;

/// The connection to each tenant's Raft shard, by tenant ID. The SIP workers share this map.
pub(crate) type ShardConnections = Arc<ArcSwap<BTreeMap<u32, ShardConnection>>>;

/// Returns true if the gateway is in contact with the leader of any tenant.
pub(crate) fn has_any_leader(shards: &ShardConnections) -> bool {
    shards.load().values().any(ShardConnection::in_sync)
}

/// Returns true if the gateway is faulty or starting, and leaves new calls to another that can take them.
pub(crate) fn has_healthier_peer(shards: &ShardConnections, faults: &OwnFaults) -> bool {
    let shards = shards.load();
    let is_starting = !faults.has_prompts.load(Ordering::Relaxed);
    if is_starting && !shards.values().any(ShardConnection::is_only_gateway) {
        return true;
    }

    let mut connected = shards.values().filter(|shard| shard.in_sync()).peekable();
    match connected.peek() {
        Some(_) => connected.all(ShardConnection::has_healthier_peer),
        None => faults.is_cut_off.load(Ordering::Relaxed),
    }
}

/// Maintains one connection to a Raft shard for each tenant in the cluster configuration.
pub(crate) struct ShardConnector {
    pub(crate) trunks: SharedTrunks,
    /// Publishes the trunk host names that must be resolved in DNS.
    pub(crate) dns_names: watch::Sender<Vec<SipHost>>,
    /// Maximum number of pending commands per shard connection.
    pub(crate) pending_max: usize,
    pub(crate) identity: GatewayIdentity,
    pub(crate) clock: MonotonicClock,
    /// The Tokio runtime and the gRPC channel pool of each SIP worker thread.
    pub(crate) threads: Vec<(Handle, GrpcChannelPool)>,
    pub(crate) shards: ShardConnections,
    pub(crate) metrics: Arc<GatewayMetrics>,
    pub(crate) sip_trace: Arc<SipTraceBuffer>,
    pub(crate) traces: CallTraceSampler,
    pub(crate) router: SipWorkerRouter,
    pub(crate) is_overloaded: OverloadCheck,
}

impl ShardConnector {
    /// Applies a new cluster configuration: updates the trunks, notifies the SIP workers, and opens
    /// or closes shard connections.
    ///
    /// The workers are notified first, so that they know a new tenant before its shard sends them
    /// any instruction.
    pub(crate) fn on_config_changed(
        &self,
        view: &Arc<ClusterConfigView>,
        before: Option<&ClusterConfigView>,
    ) {
        if before.is_some_and(|before| view.has_same_settings(before)) {
            return self.router.broadcast(|| SipWorkerMessage::DirectoryChanged);
        }
        let mut trunks = lock_trunks(&self.trunks);
        trunks.apply_config(self.clock.now_ms(), view);
        self.dns_names.send_replace(trunks.dns_hosts());
        drop(trunks);
        self.router.broadcast(|| SipWorkerMessage::DirectoryChanged);
        let mut shards = BTreeMap::clone(&self.shards.load());
        for &tenant in view.tenants.iter().filter(|tenant| **tenant != DIRECTORY_SHARD) {
            match shards.get(&tenant) {
                Some(connection) => connection.set_endpoints(&view.endpoints),
                None => match self.connect(tenant, view.endpoints.clone()) {
                    Ok(connection) => drop(shards.insert(tenant, connection)),
                    Err(error) => {
                        tracing::error!(
                            %error,
                            tenant,
                            "cannot create the connection to the nodes that host the tenant's shard"
                        );
                    }
                },
            }
        }
        shards.retain(|tenant, _| view.tenants.contains(tenant));
        self.shards.store(Arc::new(shards));
    }

    fn connect(&self, tenant: u32, endpoints: Vec<String>) -> anyhow::Result<ShardConnection> {
        // Run the shard connection on the thread of a SIP worker. A gateway with only one worker
        // then exchanges all messages with the cluster without switching threads.
        let (handle, nodes) = &self.threads[tenant as usize % self.threads.len()];
        let config = ShardConnectionConfig {
            tenant,
            identity: self.identity.clone(),
            endpoints,
            nodes: nodes.clone(),
            pending_max: self.pending_max,
            router: self.router.clone(),
            metrics: Arc::clone(&self.metrics),
            sip_trace: Arc::clone(&self.sip_trace),
            traces: self.traces,
            clock: self.clock,
            is_overloaded: Arc::clone(&self.is_overloaded),
        };
        ShardConnection::start(config, handle)
    }
}
