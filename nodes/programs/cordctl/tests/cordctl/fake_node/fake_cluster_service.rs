//! The fake node's `Cluster` gRPC service, which reports three nodes and two shards. Requested
//! changes take effect immediately, except that changes to node n3 never finish.

use proto::v1::{
    cluster_server::{Cluster, ClusterServer},
    *,
};
use tonic::{Request, Response, Status as GrpcStatus};

use super::{FakeNode, RpcResult, expect_name};

/// Returns the fake Cluster service.
pub(super) fn server(fake: FakeNode) -> ClusterServer<FakeNode> {
    ClusterServer::new(fake)
}

impl FakeNode {
    /// Returns the cluster's state after all requests received so far.
    async fn view(&self) -> ClusterView {
        let received = self.received.lock().await;
        let state = |id: &str| {
            let last = received
                .nodes
                .iter()
                .rev()
                .find(|received| received.id == id)
                .map(ChangeNodeRequest::wish);
            match last {
                Some(_) if id == "n3" => "draining",
                Some(NodeDesiredState::Drained | NodeDesiredState::Replaced) => "drained",
                Some(NodeDesiredState::Removed) => "removed",
                _ => "active",
            }
        };
        let node = |number: u64, up: bool| {
            let id = format!("n{number}");
            let state = state(&id).to_owned();
            let (release, zone) =
                ("0.1.0".to_owned(), if number == 1 { "east".to_owned() } else { String::new() });
            let row = NodeRow { number, id, zone, release, rules_max: 4, ..NodeRow::default() };
            NodeView {
                row: Some(row),
                up,
                replicas: 2,
                leads: 1,
                state,
                slow: number == 1,
                ..NodeView::default()
            }
        };
        let lead = received
            .leader_transfers
            .last()
            .and_then(|received| received.to.strip_prefix('n')?.parse().ok())
            .unwrap_or(1);
        let added: u32 = received.shards.iter().map(|received| received.count).sum();
        let shard = |shard, leader| ShardView {
            shard,
            leader,
            voters: vec![1, 2, 3],
            ..ShardView::default()
        };
        let next_steps = if received.nodes.iter().any(|received| received.id == "n3") {
            vec!["shard 1: n1 to vote, n3 to leave".to_owned()]
        } else {
            Vec::new()
        };
        ClusterView {
            rules: received
                .upgrades
                .last()
                .map_or(3, |received| if received.version == 0 { 4 } else { received.version }),
            rules_possible: 4,
            nodes: vec![node(1, true), node(2, !self.is_n2_down), node(3, true)],
            shards: (0..2 + added).map(|number| shard(number, lead)).collect(),
            next_steps,
            ..ClusterView::default()
        }
    }
}

#[tonic::async_trait]
impl Cluster for FakeNode {
    async fn get_cluster(&self, _: Request<GetClusterRequest>) -> RpcResult<ClusterView> {
        Ok(Response::new(self.view().await))
    }
    async fn change_node(&self, request: Request<ChangeNodeRequest>) -> RpcResult<ClusterView> {
        let request = request.into_inner();
        if request.wish() == NodeDesiredState::Drained && request.id == "n2" && !request.force {
            return Err(GrpcStatus::failed_precondition(
                "only 1 other nodes are up. Add a node first, or say --force",
            ));
        }
        if request.wish() != NodeDesiredState::Added {
            ["n1", "n2", "n3"]
                .iter()
                .find(|id| **id == request.id)
                .map_or_else(|| expect_name(&request.id, "n1"), |_| Ok(()))?;
        }
        self.received.lock().await.nodes.push(request);
        Ok(Response::new(self.view().await))
    }
    async fn add_shards(&self, request: Request<AddShardsRequest>) -> RpcResult<ClusterView> {
        self.received.lock().await.shards.push(request.into_inner());
        Ok(Response::new(self.view().await))
    }
    async fn move_lead(&self, request: Request<MoveLeaderRequest>) -> RpcResult<ClusterView> {
        let request = request.into_inner();
        if request.to == "n4" {
            return Err(GrpcStatus::failed_precondition(
                "n4 does not vote in shard 1; n1, n2, n3 do",
            ));
        }
        self.received.lock().await.leader_transfers.push(request);
        Ok(Response::new(self.view().await))
    }
    async fn raise_rules(
        &self,
        request: Request<RaiseClusterVersionRequest>,
    ) -> RpcResult<ClusterView> {
        let request = request.into_inner();
        if request.version > 4 {
            return Err(GrpcStatus::failed_precondition(
                "not every node can follow rules 9: n1 knows rules up to 4",
            ));
        }
        self.received.lock().await.upgrades.push(request);
        Ok(Response::new(self.view().await))
    }
    async fn move_tenant(&self, _: Request<MoveTenantRequest>) -> RpcResult<ClusterView> {
        Ok(Response::new(self.view().await))
    }
    async fn recover_tenant(
        &self,
        _: Request<RecoverTenantRequest>,
    ) -> RpcResult<RecoverTenantReply> {
        Ok(Response::new(RecoverTenantReply::default()))
    }
    async fn confirm_clock(
        &self,
        _: Request<proto::v1::ConfirmClockRequest>,
    ) -> RpcResult<proto::v1::ClockChangeReply> {
        Ok(Response::new(Default::default()))
    }
    async fn repair_clock(
        &self,
        _: Request<proto::v1::RepairClockRequest>,
    ) -> RpcResult<proto::v1::ClockChangeReply> {
        Ok(Response::new(Default::default()))
    }
    async fn detach_database(
        &self,
        _: Request<proto::v1::DetachDatabaseRequest>,
    ) -> RpcResult<proto::v1::DetachDatabaseReply> {
        Ok(Response::new(proto::v1::DetachDatabaseReply::default()))
    }
}
