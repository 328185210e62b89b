//! Registers this node with the cluster each time it starts. The contents of its data directory
//! determine whether it resumes its replicas, bootstraps a new cluster, or waits to be assigned
//! replicas.
//!
//! While running, the node periodically checks that it is still a member, because it may have been
//! removed while it was unreachable.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use anyhow::Context as _;
use cluster::{RaftDiskStore, RaftStore as _, RaftStoreError, peer_transport::PeerClient};
use prost::Message as _;
use proto::v1::{
    JoinReply, JoinRequest, ShardRow, StoredMembership, steward_client::StewardClient,
};
use tokio::{
    sync::{mpsc, watch},
    time::{sleep, timeout},
};
use tonic::Code;

use crate::{
    cluster_members::{ClusterMembers, node_id, set_peers},
    local_queries::NodeBootInfo,
    membership_view::MembershipView,
    node_config::NodeConfig,
    readiness_check::JoinTime,
    replica_manager::{REPLICA_LIST_KEY, ReplicaManager},
};

/// Timeout for one node's response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);
/// Pause between registration attempts.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// How often a running node checks that it is still a member.
const MEMBERSHIP_CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// The exit code of a node that the cluster has rejected (`EX_CONFIG`). Restarting it does not
/// help.
pub const EXIT_REFUSED: u8 = 78;

/// The error that explains to the operator why the cluster rejected this node.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct NodeRejected(pub String);

/// Returns whether the error means that the cluster rejected the node, or that the disk belongs to
/// another node.
#[must_use]
pub fn is_refusal(error: &anyhow::Error) -> bool {
    error.chain().any(|cause| {
        cause.is::<NodeRejected>()
            || matches!(
                cause.downcast_ref::<RaftStoreError>(),
                Some(RaftStoreError::Foreign { .. })
            )
    })
}

/// The replicas and membership with which a node starts.
pub(crate) struct InitialReplicaState {
    /// The membership and replica list stored on disk.
    pub stored: StoredMembership,
    /// The replicas to start, with the initial voters of any new shards.
    pub replicas: Vec<ShardRow>,
    /// Whether the disk holds no shard data.
    pub empty: bool,
    /// The ID of the cluster that the disk belongs to, or empty.
    pub cluster_id: String,
}

impl InitialReplicaState {
    /// Reads the initial state from disk, and finishes deleting replicas whose removal was
    /// interrupted.
    pub(crate) fn read(
        store: &mut RaftDiskStore,
        config: &NodeConfig,
        peers: &ClusterMembers,
    ) -> anyhow::Result<Self> {
        let on_disk = store.replicas()?;
        let founded = store.cluster_id()?.unwrap_or_default();
        let metadata = store.get_metadata(REPLICA_LIST_KEY)?;
        let stored = match &metadata {
            Some(bytes) => StoredMembership::decode(bytes.as_slice())
                .context("cannot decode the cluster membership stored in --dir")?,
            None => StoredMembership::default(),
        };
        let empty = on_disk.is_empty();
        let replicas = if metadata.is_some() {
            for shard in on_disk
                .iter()
                .filter(|shard| stored.replicas.iter().all(|row| row.shard != **shard))
            {
                store.destroy(*shard)?;
            }
            stored.replicas.clone()
        } else {
            // The data directory has no replica list, because it is new or was written by an
            // earlier release. Plan a replica of every shard, with the initial peers as its voters.
            let initial_voters = peers.numbers();
            let shards = if initial_voters.is_empty() { 0..0 } else { 0..config.tenant_shards + 1 };
            shards.map(|shard| ShardRow { shard, born_with: initial_voters.clone() }).collect()
        };
        Ok(Self { stored, replicas, empty, cluster_id: founded })
    }

    /// Clears the list of replicas to start. A node that joins an existing cluster must wait for
    /// the cluster to assign it replicas.
    pub(crate) fn await_assignment(&mut self) {
        self.replicas.clear();
    }
}

/// The cluster's response to a node's join request.
#[derive(Debug)]
pub(crate) enum JoinOutcome {
    /// The cluster has registered this node with its disk ID and boot count.
    Registered(JoinReply),
    /// The cluster version is too old to support node registration. This node is one of the initial
    /// members and may run without registering.
    RegistrationUnsupported,
    /// The cluster cannot answer the join request yet, so it must be retried.
    Deferred {
        /// The reason why the node cannot join yet.
        why: String,
        /// Whether the cluster is bootstrapped.
        is_bootstrapped: bool,
    },
    /// The node must not run.
    Rejected(NodeRejected),
}

/// Sends this node's join requests to the cluster.
pub(crate) struct JoinClient {
    /// The join request that identifies this node.
    pub join_request: JoinRequest,
    /// The endpoints from `--join`.
    pub seeds: Vec<String>,
    /// All known nodes.
    pub members: ClusterMembers,
    /// The gRPC channels to other nodes.
    pub channels: mtls::GrpcChannelPool,
}

impl JoinClient {
    /// Sends the join request to each known node in turn, until one gives a definite answer.
    pub(crate) async fn try_join(&self, include_self: bool) -> JoinOutcome {
        let mut endpoints = self.seeds.clone();
        endpoints.extend(self.members.endpoints());
        let own = &self.join_request.endpoint;
        let mut tried: Vec<String> = Vec::new();
        let (mut why, mut founded) = ("none of the known nodes responds".to_owned(), false);
        let mut access_error = None;
        for endpoint in endpoints {
            if (!include_self && endpoint == *own) || tried.contains(&endpoint) {
                continue;
            }
            tried.push(endpoint.clone());
            let mut client = StewardClient::new(self.channels.channel(&endpoint));
            let reply = match timeout(RESPONSE_TIMEOUT, client.join(self.join_request.clone()))
                .await
            {
                Ok(Ok(reply)) => reply.into_inner(),
                // Treat an authentication or authorization error as temporary and try the next
                // node, because the TLS certificate may be renewed in the meantime.
                Ok(Err(status))
                    if matches!(status.code(), Code::Unauthenticated | Code::PermissionDenied) =>
                {
                    access_error = Some(format!(
                        "{endpoint} denied access to this node: {}",
                        status.message()
                    ));
                    continue;
                }
                Ok(Err(_)) | Err(_) => continue,
            };
            if !reply.refused.is_empty() {
                return JoinOutcome::Rejected(NodeRejected(reply.refused));
            }
            if reply.early {
                return JoinOutcome::RegistrationUnsupported;
            }
            if reply.later.is_empty() {
                return JoinOutcome::Registered(reply);
            }
            founded |= !reply.founded.is_empty();
            why = reply.later;
        }
        // If a node denied access, report that, because it is more informative than the other
        // reasons for waiting.
        JoinOutcome::Deferred { why: access_error.unwrap_or(why), is_bootstrapped: founded }
    }

    /// Registers the node, and then checks its membership periodically until it stops.
    pub(crate) async fn run(
        self,
        membership: watch::Receiver<Arc<MembershipView>>,
        replicas: ReplicaManager,
        peers: Arc<PeerClient>,
        rejections: mpsc::Sender<NodeRejected>,
        joined: JoinTime,
    ) {
        self.register(membership.clone(), replicas, peers, &rejections, joined).await;
        loop {
            sleep(MEMBERSHIP_CHECK_INTERVAL).await;
            let known = membership.borrow().clone();
            if known.supports_node_registry()
                && let Some(why) = self.check_membership(&known).await
            {
                drop(rejections.send(why).await);
            }
        }
    }

    /// Asks the other nodes whether this node is still a member, and returns the rejection if it is
    /// not. Replies from a different cluster are ignored, because that cluster may have reused a
    /// peer's address.
    async fn check_membership(&self, known: &MembershipView) -> Option<NodeRejected> {
        let own = &self.join_request;
        let zone = known.nodes.iter().find(|row| row.id == own.id).map(|row| row.zone.clone());
        let request = JoinRequest {
            // This request only checks membership, so it must not claim that the disk is empty.
            // Otherwise, a node that has been replaced would be registered again and displace its
            // replacement.
            empty: false,
            founded: known.cluster_id.clone(),
            zone: zone.unwrap_or_else(|| own.zone.clone()),
            ..own.clone()
        };
        for endpoint in
            self.members.endpoints().into_iter().filter(|endpoint| *endpoint != own.endpoint)
        {
            let mut client = StewardClient::new(self.channels.channel(&endpoint));
            let Ok(Ok(reply)) = timeout(RESPONSE_TIMEOUT, client.join(request.clone())).await
            else {
                continue;
            };
            let reply = reply.into_inner();
            if reply.founded == known.cluster_id && reply.later.is_empty() {
                return Some(NodeRejected(reply.refused)).filter(|why| !why.0.is_empty());
            }
        }
        None
    }

    /// Retries the join request until the cluster has registered this node process.
    async fn register(
        &self,
        mut membership: watch::Receiver<Arc<MembershipView>>,
        replicas: ReplicaManager,
        peers: Arc<PeerClient>,
        rejections: &mpsc::Sender<NodeRejected>,
        joined: JoinTime,
    ) {
        // Only the first call of this closure records the join time. Later calls are ignored.
        let mark_joined = || {
            let _ = joined.set(Instant::now());
        };
        let mut last_logged = String::new();
        let mut is_unsupported = false;
        loop {
            let known = membership.borrow_and_update().clone();
            if self.is_registered(&known) {
                return mark_joined();
            }
            // If the cluster version is too old for node registration, do not ask again until it
            // has been raised.
            if !is_unsupported || known.supports_node_registry() {
                match self.try_join(true).await {
                    JoinOutcome::Registered(reply) => {
                        self.members.merge_from_leader(&reply.nodes);
                        // Give the Raft transport the other nodes' addresses immediately. The
                        // leader of shard 0 cannot replicate to this node until this node can reply
                        // to it.
                        set_peers(&peers, &self.members);
                        if let Err(error) =
                            replicas.save_membership(&reply.nodes, &reply.founded).await
                        {
                            tracing::warn!(%error, "cannot save the list of cluster members to disk");
                        }
                        tracing::info!(
                            node = self.join_request.id,
                            boot_count = self.join_request.life,
                            "this node has registered with the cluster"
                        );
                        return mark_joined();
                    }
                    // This cluster version has no registration, so the node counts as joined.
                    JoinOutcome::RegistrationUnsupported => {
                        is_unsupported = true;
                        mark_joined();
                    }
                    JoinOutcome::Rejected(why) => drop(rejections.send(why).await),
                    JoinOutcome::Deferred { why, .. } if why != last_logged => {
                        tracing::info!(why, "this node cannot join the cluster yet; retrying");
                        last_logged = why;
                    }
                    JoinOutcome::Deferred { .. } => {}
                }
            }
            let _ = timeout(RETRY_INTERVAL, membership.changed()).await;
        }
    }

    fn is_registered(&self, membership: &MembershipView) -> bool {
        let JoinRequest { id, seal, life, endpoint, release, .. } = &self.join_request;
        membership.nodes.iter().any(|row| {
            row.id == *id
                && (row.seal, row.life) == (*seal, *life)
                && row.endpoint == *endpoint
                && row.release == *release
        })
    }
}

/// Builds the join request that identifies this node.
pub(crate) fn join_request(
    config: &NodeConfig,
    own: u64,
    endpoint: &str,
    initial: &InitialReplicaState,
    boot: &NodeBootInfo,
) -> JoinRequest {
    JoinRequest {
        cluster: config.cluster.clone(),
        id: node_id(own),
        endpoint: endpoint.to_owned(),
        zone: config.zone.clone(),
        seal: boot.disk_id,
        life: boot.boot_count,
        release: telemetry::release().to_owned(),
        rules_max: acd::LATEST_VERSION,
        empty: initial.empty,
        founded: initial.cluster_id.clone(),
        process: boot.process,
    }
}
