//! The `Cluster` gRPC service, through which operators inspect and change nodes and shards.
//!
//! Requests are forwarded to the leader of the cluster directory (shard 0). The placement scheduler
//! on that node carries them out.

mod log_time;
mod move_tenant;
mod recover_tenant;

use std::{sync::Arc, time::Duration};

use cluster::replica_placement::PlacementLimits;
use node::{
    cluster_members::{node_id, node_number},
    directory::Directory,
    grpc_metadata::{call_with_timeout, forwarded_not_leader_status},
    membership_view::MembershipView,
    placement_scheduler::{PlacementObservations, next_shard},
    rbac::requester_name,
    shard_router::{ELECTION_WAIT, ShardRouter},
    task_dispatcher::TaskDispatcher,
};
use node_api::{
    cluster_querier::ClusterQuerier,
    grpc_errors::{not_found_status, rejection_status},
};
use proto::v1::{
    AddShardsRequest, ChangeNodeRequest, ClockChangeReply, ClusterView, ConfirmClockRequest,
    CreateShard, DetachDatabaseReply, DetachDatabaseRequest, GetClusterRequest, MoveLeaderRequest,
    MoveTenantRequest, NodeDesiredState, NotLeader, RaiseClusterVersion,
    RaiseClusterVersionRequest, RecoverTenantReply, RecoverTenantRequest, RejectionCode,
    RepairClockRequest, ReplicaChangeRequest, SetNode, TransferLeadership,
    cluster_client::ClusterClient, cluster_server, directory_entry::Kind,
    replica_change_request::ReplicaChange, steward_client::StewardClient,
};
use tokio::time::{Instant, sleep};
use tonic::{Request, Response, Status};

/// Timeout for committing a change to the replicated cluster directory (shard 0).
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause before retrying a cluster operation while a Raft leader change is in progress.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// Maximum number of shards added by one request.
const SHARDS_PER_REQUEST_MAX: u32 = 256;

/// The implementation of the `Cluster` gRPC service.
#[derive(Clone)]
pub(crate) struct ClusterService {
    pub(crate) shards: ShardRouter,
    pub(crate) cluster_state: PlacementObservations,
    pub(crate) limits: Arc<PlacementLimits>,
    pub(crate) dispatcher: TaskDispatcher,
}

/// Builds a closure that forwards a request to the same gRPC method on the leader of the cluster
/// directory (shard 0).
macro_rules! there {
    ($method:ident) => {
        |channel, request| async move { ClusterClient::new(channel).$method(request).await }
    };
}

#[async_macros::grpc_service]
impl cluster_server::Cluster for ClusterService {
    async fn get_cluster(
        &self,
        request: Request<GetClusterRequest>,
    ) -> Result<Response<ClusterView>, Status> {
        let local = |_| async { Ok(Response::new(self.view(&self.membership().await?))) };
        self.shards
            .run_at_directory_leader(request, ELECTION_WAIT, local, there!(get_cluster))
            .await
    }

    async fn change_node(
        &self,
        mut request: Request<ChangeNodeRequest>,
    ) -> Result<Response<ClusterView>, Status> {
        request.get_mut().by = requester_name(&request, &request.get_ref().by);
        let local =
            |params| async { self.apply_node_change(&self.membership().await?, params).await };
        self.shards
            .run_at_directory_leader(request, ELECTION_WAIT, local, there!(change_node))
            .await
    }

    async fn add_shards(
        &self,
        request: Request<AddShardsRequest>,
    ) -> Result<Response<ClusterView>, Status> {
        let local = |params: AddShardsRequest| async move {
            self.create_shards(&self.membership().await?, params.count).await
        };
        self.shards.run_at_directory_leader(request, ELECTION_WAIT, local, there!(add_shards)).await
    }

    async fn move_lead(
        &self,
        request: Request<MoveLeaderRequest>,
    ) -> Result<Response<ClusterView>, Status> {
        let local = |params| async move {
            self.transfer_leadership(&self.membership().await?, &params).await
        };
        self.shards.run_at_directory_leader(request, ELECTION_WAIT, local, there!(move_lead)).await
    }

    async fn raise_rules(
        &self,
        mut request: Request<RaiseClusterVersionRequest>,
    ) -> Result<Response<ClusterView>, Status> {
        request.get_mut().by = requester_name(&request, &request.get_ref().by);
        let local =
            |params| async { self.raise_cluster_version(&self.membership().await?, params).await };
        self.shards
            .run_at_directory_leader(request, ELECTION_WAIT, local, there!(raise_rules))
            .await
    }

    async fn move_tenant(
        &self,
        request: Request<MoveTenantRequest>,
    ) -> Result<Response<ClusterView>, Status> {
        let local = |params| async { self.begin_move(&self.membership().await?, params).await };
        self.shards
            .run_at_directory_leader(request, ELECTION_WAIT, local, there!(move_tenant))
            .await
    }

    async fn recover_tenant(
        &self,
        mut request: Request<RecoverTenantRequest>,
    ) -> Result<Response<RecoverTenantReply>, Status> {
        request.get_mut().by = requester_name(&request, &request.get_ref().by);
        Box::pin(recover_tenant::run(&self.querier(), request.into_inner()))
            .await
            .map(Response::new)
    }

    async fn confirm_clock(
        &self,
        _: Request<ConfirmClockRequest>,
    ) -> Result<Response<ClockChangeReply>, Status> {
        Box::pin(log_time::confirm(&self.querier())).await.map(Response::new)
    }

    async fn repair_clock(
        &self,
        _: Request<RepairClockRequest>,
    ) -> Result<Response<ClockChangeReply>, Status> {
        Box::pin(log_time::repair(&self.querier(), &self.dispatcher)).await.map(Response::new)
    }

    async fn detach_database(
        &self,
        request: Request<DetachDatabaseRequest>,
    ) -> Result<Response<DetachDatabaseReply>, Status> {
        let local = |_| self.detach_history_database();
        self.shards
            .run_at_directory_leader(request, ELECTION_WAIT, local, there!(detach_database))
            .await
    }
}

impl ClusterService {
    /// Returns the cluster's nodes and shards. This node must be the leader of the cluster
    /// directory (shard 0).
    ///
    /// A new leader first waits until it has polled all nodes, because validating a request
    /// requires knowing which nodes are up.
    async fn membership(&self) -> Result<MembershipView, Status> {
        let membership = self.shards.queries().read_directory_as_leader(MembershipView::of).await;
        let membership = membership.map_err(|leader| forwarded_not_leader_status(&leader))?;
        if !self.cluster_state.has_polled() && !self.cluster_state.refresh().await {
            return Err(Status::unavailable(
                "a new leader was just elected and has not checked the nodes yet; try again",
            ));
        }
        Ok(membership)
    }

    fn view(&self, membership: &MembershipView) -> ClusterView {
        self.cluster_state.view(membership, self.shards.members())
    }

    /// Returns the state of the nodes and shards after a change. If the change moved the leadership
    /// of shard 0 to another node, it asks that node.
    async fn current_view(&self) -> Result<Response<ClusterView>, Status> {
        let deadline = Instant::now() + COMMIT_TIMEOUT;
        let local = |_| async {
            if !self.cluster_state.refresh().await {
                return Err(forwarded_not_leader_status(&NotLeader::default()));
            }
            Ok(Response::new(self.view(&self.membership().await?)))
        };
        loop {
            let request = Request::new(GetClusterRequest {});
            let answer = self
                .shards
                .run_at_directory_leader(request, ELECTION_WAIT, local, there!(get_cluster))
                .await;
            if answer.is_ok() {
                return answer;
            }
            if Instant::now() > deadline {
                // The change is committed, but the new cluster state could not be read in time. Do
                // not return a not-leader error, because the client would then repeat the change.
                return Err(Status::unavailable(
                    "the leader changed while handling the request; check the result with `cordctl node list`",
                ));
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    fn querier(&self) -> ClusterQuerier {
        ClusterQuerier { shards: self.shards.clone() }
    }

    async fn detach_history_database(&self) -> Result<Response<DetachDatabaseReply>, Status> {
        let read = |directory: &Directory| directory.history_database().map(str::to_owned);
        let attached = self.shards.queries().read_directory_as_leader(read).await;
        let Some(id) = attached.map_err(|leader| forwarded_not_leader_status(&leader))? else {
            return Ok(Response::new(DetachDatabaseReply::default()));
        };
        if self.dispatcher.offered_databases().contains(&id) {
            return Err(Status::failed_precondition(
                "a worker still uses the history database, so the cluster would attach it again; \
                 stop that worker or change its --database first",
            ));
        }
        self.querier().commit(Kind::DetachDatabase(id.clone())).await?;
        Ok(Response::new(DetachDatabaseReply { id }))
    }

    async fn apply_node_change(
        &self,
        membership: &MembershipView,
        params: ChangeNodeRequest,
    ) -> Result<Response<ClusterView>, Status> {
        require_node_registry(membership)?;
        let desired_state = params.wish();
        let number = node_number(&params.id).ok_or_else(|| {
            Status::invalid_argument(format!("invalid node ID {:?}: use n1, n2, ...", params.id))
        })?;
        let view = self.view(membership);
        let node = view
            .nodes
            .iter()
            .find(|node| node.row.as_ref().is_some_and(|row| row.number == number));
        if let Some(node) = node {
            self.check_node_change(&view, node, &params)?;
        } else if desired_state != NodeDesiredState::Added {
            return Err(not_found_status("node", &params.id, "node list"));
        }
        let set = SetNode {
            id: params.id,
            wish: desired_state.into(),
            replacement: params.replacement,
            endpoint: params.endpoint,
            zone: params.zone,
            by: params.by,
        };
        self.querier().commit(Kind::SetNode(set)).await?;
        self.current_view().await
    }

    /// Checks that draining, replacing or removing a node leaves enough replicas.
    fn check_node_change(
        &self,
        view: &ClusterView,
        node: &proto::v1::NodeView,
        params: &ChangeNodeRequest,
    ) -> Result<(), Status> {
        let row = node.row.clone().unwrap_or_default();
        let stays = |row: &proto::v1::NodeRow| {
            matches!(row.wish(), NodeDesiredState::Unspecified | NodeDesiredState::Added)
        };
        let others =
            view.nodes.iter().filter_map(|other| other.row.as_ref().map(|row| (other, row)));
        let left = others.filter(|(other, other_row)| {
            stays(other_row) && other.up && other_row.number != row.number
        });
        let (left, replicas) = (left.count(), self.limits.replicas);
        match params.wish() {
            NodeDesiredState::Drained | NodeDesiredState::Replaced
                if stays(&row) && left < replicas && !params.force =>
            {
                Err(Status::failed_precondition(format!(
                    "only {left} other nodes are up, so shards would have {left} replicas instead of {replicas}; add \
                     a node first, or use --force"
                )))
            }
            NodeDesiredState::Removed
                if node.state != "drained" && row.wish() != NodeDesiredState::Removed =>
            {
                if node.up {
                    Err(Status::failed_precondition(format!(
                        "{} is running and is not drained; run `cordctl node drain {}` first",
                        row.id, row.id
                    )))
                } else if node.replicas > 0 && !params.force {
                    Err(Status::failed_precondition(format!(
                        "{} is down but is still a member of {} shards; run `cordctl node replace {}` to move its \
                         replicas first, or use --force",
                        row.id, node.replicas, row.id
                    )))
                } else {
                    Ok(())
                }
            }
            _ => Ok(()),
        }
    }

    async fn create_shards(
        &self,
        membership: &MembershipView,
        count: u32,
    ) -> Result<Response<ClusterView>, Status> {
        if count == 0 || count > SHARDS_PER_REQUEST_MAX {
            return Err(Status::invalid_argument(format!(
                "the number of shards to add must be 1 to {SHARDS_PER_REQUEST_MAX}"
            )));
        }
        require_node_registry(membership)?;
        for _ in 0..count {
            self.create_shard().await?;
        }
        self.current_view().await
    }

    /// Creates one shard and returns its number.
    pub(crate) async fn create_shard(&self) -> Result<u32, Status> {
        loop {
            let membership =
                self.shards.queries().read_directory_as_leader(MembershipView::of).await;
            let membership = membership
                .map_err(|_| Status::unavailable("a leader election is in progress; try again"))?;
            let initial_voters = self.cluster_state.choose_initial_voters(self.limits.replicas);
            if initial_voters.is_empty() {
                return Err(Status::unavailable(
                    "cannot choose nodes for the new shard: no node is known to be up yet; try again",
                ));
            }
            let shard = next_shard(&membership);
            let entry = Kind::CreateShard(CreateShard { shard, born_with: initial_voters });
            match self.shards.propose(entry, COMMIT_TIMEOUT).await? {
                Ok(()) => return Ok(shard),
                // A concurrent request created a shard with this number first, so retry with the
                // next number.
                Err(rejection) if rejection.code() == RejectionCode::WrongState => {}
                Err(rejection) => return Err(rejection_status(&rejection)),
            }
        }
    }

    /// Transfers a shard's Raft leadership to the requested node, retrying until a timeout. Retries
    /// are needed because Raft may abandon a transfer, or the request may reach a former leader.
    async fn transfer_leadership(
        &self,
        membership: &MembershipView,
        params: &MoveLeaderRequest,
    ) -> Result<Response<ClusterView>, Status> {
        let deadline = Instant::now() + COMMIT_TIMEOUT;
        loop {
            let view = self.view(membership);
            let shard = view.shards.iter().find(|shard| shard.shard == params.shard);
            let shard = shard.ok_or_else(|| {
                not_found_status("shard", &params.shard.to_string(), "shard list")
            })?;
            let to = node_number(&params.to).filter(|to| shard.voters.contains(to));
            let to = to.ok_or_else(|| {
                let voters: Vec<_> = shard.voters.iter().map(|voter| node_id(*voter)).collect();
                Status::failed_precondition(format!(
                    "{} is not a voting member of shard {}; choose one of {}",
                    params.to,
                    params.shard,
                    voters.join(", ")
                ))
            })?;
            if shard.leader == to {
                return self.current_view().await;
            }
            if Instant::now() > deadline {
                return Err(Status::unavailable(format!(
                    "{} has not become the leader of shard {} yet; try again",
                    params.to, params.shard
                )));
            }
            if let Some(leader) = self.shards.members().get(shard.leader) {
                let mut client =
                    StewardClient::new(self.shards.channels().channel(&leader.endpoint));
                let what = Some(ReplicaChange::Transfer(TransferLeadership { to }));
                let directory_term = self.shards.queries().term_of(0).await;
                let request = ReplicaChangeRequest { shard: params.shard, what, directory_term };
                let reply = call_with_timeout(COMMIT_TIMEOUT, client.steer(request)).await?;
                if !reply.refused.is_empty() {
                    return Err(Status::failed_precondition(reply.refused));
                }
            }
            sleep(RETRY_INTERVAL).await;
            if !self.cluster_state.refresh().await {
                // This node no longer leads the cluster directory (shard 0), so get the result from
                // the new leader.
                return self.current_view().await;
            }
        }
    }

    async fn raise_cluster_version(
        &self,
        membership: &MembershipView,
        params: RaiseClusterVersionRequest,
    ) -> Result<Response<ClusterView>, Status> {
        let view = self.view(membership);
        let version =
            if params.version == 0 { view.rules_possible.max(view.rules) } else { params.version };
        if params.dry_run || version == view.rules {
            return Ok(Response::new(view));
        }
        let unsupported_nodes =
            self.cluster_state.upgrade_blockers(version, membership, self.shards.members());
        if !unsupported_nodes.is_empty() || version > acd::LATEST_VERSION {
            return Err(Status::failed_precondition(format!(
                "not every node supports cluster version {version}: {}. Upgrade all nodes first",
                if unsupported_nodes.is_empty() {
                    "this release does not support it".to_owned()
                } else {
                    unsupported_nodes.join(", ")
                }
            )));
        }
        if self.dispatcher.has_database_worker_below(version) {
            return Err(Status::failed_precondition(format!(
                "a worker with --database does not support cluster version {version}. Upgrade all workers first"
            )));
        }
        let raise = RaiseClusterVersion { version, by: params.by };
        self.querier().commit(Kind::RaiseRules(raise)).await?;
        tracing::info!(cluster_version = version, "cluster version raised");
        self.current_view().await
    }
}

fn require_node_registry(membership: &MembershipView) -> Result<(), Status> {
    if membership.supports_node_registry() {
        return Ok(());
    }
    Err(Status::failed_precondition(
        "changing nodes or shards requires a newer cluster version; check `cordctl upgrade status`, then run `cordctl \
         upgrade finish`",
    ))
}
