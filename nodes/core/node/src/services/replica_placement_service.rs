//! The gRPC service for joining the cluster and for placing shard replicas (`Steward`).
//!
//! The placement scheduler calls it to open, delete and reconfigure replicas on this node. If a
//! request is refused, the reason is in the reply and not in the gRPC status.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use cluster::MembershipChange;
use proto::v1::{
    ChangeMembers, DescribeRequest, JoinReply, JoinRequest, NodeDescription, NodeRow, ProposeReply,
    ProposeRequest, RegisterNode, ReplicaChangeReply, ReplicaChangeRequest, TransferLeadership,
    directory_entry, query_client::QueryClient, replica_change_request::ReplicaChange,
    steward_client::StewardClient, steward_server,
};
use tokio::{
    sync::{oneshot, watch},
    time::timeout,
};
use tonic::{Request, Response, Status};

use super::join_identity_guard::JoinIdentityGuard;
use crate::{
    actor,
    cluster_members::node_number,
    directory::disk_rejection_reason,
    grpc_metadata::{
        FORWARDED_HEADER, call_with_timeout, forwarded_not_leader_status, not_leader_status,
    },
    membership_view::MembershipView,
    placement_scheduler::PlacementObservations,
    replica_manager::ReplicaManager,
    shard_actor_map::ShardActorMap,
    shard_router::ShardRouter,
};

/// Timeout for probing whether a node is running.
const DESCRIBE_TIMEOUT: Duration = Duration::from_millis(500);
/// Timeout for committing a node's registration to the replicated cluster directory (shard 0).
const REGISTER_TIMEOUT: Duration = Duration::from_secs(3);
/// Timeout for opening, deleting or reconfiguring a replica.
const REPLICA_CHANGE_TIMEOUT: Duration = Duration::from_secs(10);

/// The implementation of the `Steward` (placement) gRPC service.
#[derive(Clone)]
pub(crate) struct ReplicaPlacementService {
    pub(crate) cluster: String,
    pub(crate) shards: ShardRouter,
    pub(crate) owners: ShardActorMap,
    pub(crate) replicas: ReplicaManager,
    pub(crate) membership: watch::Receiver<Arc<MembershipView>>,
    pub(crate) cluster_state: PlacementObservations,
    /// How long a node must have been unreachable before a process with the same node ID and a new
    /// disk may join in its place.
    pub(crate) silence_timeout: Duration,
    /// The highest Raft term of shard 0 seen in a request to change replicas. Requests with a lower
    /// term come from a deposed leader and are rejected.
    pub(crate) term: Arc<AtomicU64>,
    /// Rejects join requests from nodes that claim another node's ID.
    pub(crate) join_guard: JoinIdentityGuard,
}

#[async_macros::grpc_service]
impl steward_server::Steward for ReplicaPlacementService {
    async fn join(&self, request: Request<JoinRequest>) -> Result<Response<JoinReply>, Status> {
        // Check the joining node's certificate, unless another node has already checked it and
        // forwarded the request.
        if !request.metadata().contains_key(FORWARDED_HEADER) {
            self.join_guard.check(&request, &self.shards)?;
        }
        self.handle_join(request).await.map(Response::new)
    }

    async fn steer(
        &self,
        request: Request<ReplicaChangeRequest>,
    ) -> Result<Response<ReplicaChangeReply>, Status> {
        let service = self.clone();
        // Run in a separate task, so that a disconnect or timeout cannot leave a replica half
        // created.
        let result = tokio::spawn(async move { service.execute_step(request.into_inner()).await });
        let refused = match timeout(REPLICA_CHANGE_TIMEOUT, result).await {
            Ok(Ok(result)) => result.err().unwrap_or_default(),
            Ok(Err(error)) => error.to_string(),
            Err(_) => "timed out while creating, moving or deleting a shard replica".to_owned(),
        };
        Ok(Response::new(ReplicaChangeReply { refused }))
    }

    async fn propose(
        &self,
        request: Request<ProposeRequest>,
    ) -> Result<Response<ProposeReply>, Status> {
        let entry = request.into_inner().entry.ok_or_else(|| {
            Status::invalid_argument("invalid Raft proposal: the request contains no log entry")
        })?;
        match self.shards.propose_local(entry).await {
            Ok(decided) => Ok(Response::new(ProposeReply { rejection: decided.err() })),
            Err(leader) => Err(not_leader_status(&leader)),
        }
    }
}

impl ReplicaPlacementService {
    async fn handle_join(&self, incoming: Request<JoinRequest>) -> Result<JoinReply, Status> {
        let (membership, request) = (self.membership.borrow().clone(), incoming.get_ref());
        // Fall back to the cluster ID stored on disk, because this node's replica of the cluster
        // directory (shard 0) may not be loaded yet.
        let cluster_id = if membership.cluster_id.is_empty() {
            self.replicas.cluster_id().await
        } else {
            membership.cluster_id.clone()
        };
        let reply = JoinReply { founded: cluster_id, ..JoinReply::default() };
        let refuse = |reason: String| Ok(JoinReply { refused: reason, ..reply.clone() });
        let later = |reason: &str| Ok(JoinReply { later: reason.to_owned(), ..reply.clone() });
        let Some(number) = node_number(&request.id) else {
            return refuse(format!("invalid node ID {:?}: use n1, n2, ...", request.id));
        };
        if request.cluster != self.cluster {
            return refuse(format!(
                "this cluster is named {:?}, but {} was started for cluster {:?}; check --cluster and --join",
                self.cluster, request.id, request.cluster
            ));
        }
        if !request.founded.is_empty()
            && !membership.cluster_id.is_empty()
            && request.founded != membership.cluster_id
        {
            return refuse(format!(
                "the data directory of {} belongs to another cluster with the same name; join that cluster, or start \
                 with an empty --dir",
                request.id
            ));
        }
        // Reject the join early if the node's disk conflicts with its registration. This uses the
        // local copy of the registration, which may be stale, so the leader checks again.
        if let Some(row) = membership.row(number)
            && let Some(reason) = disk_rejection_reason(row, request.seal, request.life, true)
        {
            return refuse(reason);
        }
        if membership.cluster_id.is_empty()
            && self.shards.queries().read_directory_as_leader(|_| ()).await.is_err()
        {
            return later(
                "the cluster is not bootstrapped yet; start a quorum of nodes and try again",
            );
        }
        let local =
            |request| async move { self.join_as_leader(request, number).await.map(Response::new) };
        let remote = |channel, request| async move {
            let answer = timeout(REGISTER_TIMEOUT, StewardClient::new(channel).join(request)).await;
            answer.unwrap_or_else(|_| {
                Err(Status::unavailable(
                    "the leader of shard 0, which manages the cluster, does not respond; try again",
                ))
            })
        };
        // Pass the join request to the leader of shard 0, but do not wait for an election, which
        // may need the joining node's own vote. The joining node retries if there is no leader.
        match self.shards.run_at_directory_leader(incoming, Duration::ZERO, local, remote).await {
            Ok(reply) => Ok(reply.into_inner()),
            Err(status) => later(status.message()),
        }
    }

    /// Handles a join request on this node, which must be the leader of the cluster directory
    /// (shard 0).
    async fn join_as_leader(&self, request: JoinRequest, number: u64) -> Result<JoinReply, Status> {
        let rows = self.shards.queries().read_directory_as_leader(MembershipView::of).await;
        let rows = rows.map_err(|leader| forwarded_not_leader_status(&leader))?;
        let reply = JoinReply { founded: rows.cluster_id.clone(), ..JoinReply::default() };
        if rows.cluster_id.is_empty() {
            return Ok(JoinReply {
                later: "the cluster is not bootstrapped yet; start a quorum of nodes and try again"
                    .to_owned(),
                ..reply
            });
        }
        if !rows.supports_node_registry() {
            let reason =
                "nodes cannot join at the current cluster version; run `cordctl upgrade finish`";
            let early = self.shards.members().get(number).is_some();
            let later = if early { String::new() } else { reason.to_owned() };
            return Ok(JoinReply { early, later, ..reply });
        }
        self.evaluate_join(&request, number, &rows, reply).await
    }

    /// Accepts, defers or rejects a node's request to join, based on the cluster's current list of
    /// nodes.
    async fn evaluate_join(
        &self,
        request: &JoinRequest,
        number: u64,
        rows: &MembershipView,
        reply: JoinReply,
    ) -> Result<JoinReply, Status> {
        let known = rows.row(number);
        if known.is_none_or(|row| row.seal == 0)
            && let Some(endpoint) = self.find_unregistered_duplicate(request, number).await
        {
            return Ok(JoinReply { refused: already_running(&request.id, &endpoint), ..reply });
        }
        if let Some(row) = known {
            if let Some(reason) =
                disk_rejection_reason(row, request.seal, request.life, request.empty)
            {
                return Ok(JoinReply { refused: reason, ..reply });
            }
            if row.seal != 0 && (row.seal != request.seal || row.endpoint != request.endpoint) {
                let remote = self.describe(&row.endpoint).await;
                let other = remote.as_ref().is_some_and(|remote| {
                    remote.seal == row.seal && remote.process != request.process
                });
                if other {
                    let reason = already_running(&request.id, &row.endpoint);
                    return Ok(JoinReply { refused: reason, ..reply });
                }
                let has_same_endpoint =
                    remote.is_some_and(|remote| remote.process == request.process);
                let silent = self.cluster_state.silent_for(number);
                if row.seal != request.seal && !has_same_endpoint && silent < self.silence_timeout {
                    let reason = format!(
                        "{} was active with its previous disk {} s ago; waiting to confirm that it has stopped",
                        request.id,
                        silent.as_secs()
                    );
                    return Ok(JoinReply { later: reason, ..reply });
                }
            }
        }
        let node = NodeRow {
            number,
            id: request.id.clone(),
            endpoint: request.endpoint.clone(),
            zone: request.zone.clone(),
            seal: request.seal,
            life: request.life,
            release: request.release.clone(),
            rules_max: request.rules_max,
            ..NodeRow::default()
        };
        let nodes = |rows: &[NodeRow]| self.with_unregistered_members(rows);
        if known.is_some_and(|row| is_up_to_date(row, &node)) {
            return Ok(JoinReply { nodes: nodes(&rows.nodes), ..reply });
        }
        let kind = directory_entry::Kind::Announce(RegisterNode {
            node: Some(node),
            empty: request.empty,
        });
        match self.shards.propose(kind, REGISTER_TIMEOUT).await {
            Ok(Ok(())) => {
                tracing::info!(
                    node = request.id,
                    endpoint = request.endpoint,
                    life = request.life,
                    "a node started and registered with the cluster"
                );
                let current =
                    self.shards.queries().read_directory_as_leader(MembershipView::of).await;
                Ok(JoinReply {
                    nodes: nodes(&current.map_or(rows.nodes.clone(), |rows| rows.nodes)),
                    ..reply
                })
            }
            Ok(Err(rejection)) => Ok(JoinReply { refused: rejection.detail, ..reply }),
            Err(error) => Ok(JoinReply { later: error.to_string(), ..reply }),
        }
    }

    /// Returns the address of another process that runs under the joining node's ID. A node from
    /// `--peers` votes before it has registered, so its disk ID may not be known yet.
    async fn find_unregistered_duplicate(
        &self,
        request: &JoinRequest,
        number: u64,
    ) -> Option<String> {
        let member = self.shards.members().get(number);
        let endpoint = member.filter(|member| member.endpoint != request.endpoint)?.endpoint;
        let remote = self.describe(&endpoint).await?;
        (remote.process != request.process && remote.info?.id == request.id).then_some(endpoint)
    }

    /// Returns the registered nodes together with the known cluster members that have not
    /// registered yet.
    fn with_unregistered_members(&self, rows: &[NodeRow]) -> Vec<NodeRow> {
        let mut nodes = rows.to_vec();
        for (number, member) in self.shards.members().all() {
            if nodes.iter().all(|row| row.number != number) {
                nodes.push(NodeRow {
                    number,
                    id: member.id,
                    endpoint: member.endpoint,
                    ..NodeRow::default()
                });
            }
        }
        nodes
    }

    async fn describe(&self, endpoint: &str) -> Option<NodeDescription> {
        let mut query = QueryClient::new(self.shards.channels().channel(endpoint));
        call_with_timeout(DESCRIBE_TIMEOUT, query.describe(DescribeRequest::default())).await.ok()
    }

    async fn execute_step(&self, request: ReplicaChangeRequest) -> Result<(), String> {
        let ReplicaChangeRequest { shard, what, directory_term } = request;
        if self.term.fetch_max(directory_term, Ordering::Relaxed) > directory_term {
            return Err("the request was rejected because its sender is no longer the leader of shard 0, which \
                manages the cluster"
                .to_owned());
        }
        match what {
            Some(ReplicaChange::Open(open)) => self.replicas.open(shard, open.born_with).await,
            Some(ReplicaChange::Drop(drop)) => {
                self.replicas.delete(shard, drop.term, &drop.members).await
            }
            Some(ReplicaChange::Change(change)) => self.change(shard, change).await,
            Some(ReplicaChange::Transfer(TransferLeadership { to })) => {
                let owner = self.owners.of(shard).ok_or_else(|| no_replica(shard))?;
                owner
                    .try_send(actor::TransferLead { shard, to })
                    .map_err(|_| "this node is overloaded".to_owned())
            }
            None => Err(
                "invalid request to change shard replicas: the request does not specify an action"
                    .to_owned(),
            ),
        }
    }

    async fn change(&self, shard: u32, change: ChangeMembers) -> Result<(), String> {
        let owner = self.owners.of(shard).ok_or_else(|| no_replica(shard))?;
        let learn = change.learn.into_iter().map(MembershipChange::AddLearner);
        let vote = change.vote.into_iter().map(MembershipChange::AddVoter);
        let leave = change.leave.into_iter().map(MembershipChange::Remove);
        let steps = learn.chain(vote).chain(leave).collect();
        let (done, result) = oneshot::channel();
        let incoming = owner.try_send(actor::ChangeMembers { shard, steps, done });
        incoming.map_err(|_| "this node is overloaded".to_owned())?;
        result.await.map_err(|_| "the shard threads have stopped".to_owned())?
    }
}

fn already_running(id: &str, endpoint: &str) -> String {
    format!(
        "{id} is already running at {endpoint}; give this node another --id, or stop the other node"
    )
}

fn no_replica(shard: u32) -> String {
    format!("this node has no replica of shard {shard}")
}

/// Returns whether a node's stored registration already matches what the node reports, so that
/// nothing needs to be committed.
fn is_up_to_date(row: &NodeRow, node: &NodeRow) -> bool {
    let reported = |row: &NodeRow| {
        (row.seal, row.life, row.endpoint.clone(), row.release.clone(), row.rules_max)
    };
    reported(row) == reported(node) && (node.zone.is_empty() || row.zone == node.zone)
}
