//! Tests in which nodes join, leave, return and are rejected. They run in one process with real
//! disks and gRPC.

use std::{path::PathBuf, sync::Arc, time::Duration};

use crate::in_process_node::{InProcessNode, TEST_TIMEOUT, free_addresses, wait_until};
use node::NodeConfig;
use proto::v1::{
    ChangeNodeRequest, ClusterView, DescribeRequest, GetClusterRequest, GetStatusRequest,
    NodeDescription, NodeDesiredState, admin_client::AdminClient, cluster_client::ClusterClient,
    query_client::QueryClient,
};
use tokio::time::{sleep, timeout};
use tonic::{Status, transport::Channel};

mod cluster_scaling;
mod cluster_version;
mod disk_replacement;
mod replica_placement_requests;
mod shard_quiescence;
mod tenant_moves;

/// An in-process test cluster whose nodes can be started, stopped and added individually. Node `n1`
/// has the number 1, and so on.
struct ResizableTestCluster {
    nodes: Vec<Option<InProcessNode>>,
    endpoints: Vec<String>,
    dir: Arc<tempfile::TempDir>,
    config: NodeConfig,
}

impl ResizableTestCluster {
    /// Bootstraps a cluster from the first `count` nodes. More nodes can join later.
    async fn bootstrap(count: usize, config: NodeConfig) -> Self {
        let mut cluster = Self::prepare(count, config);
        (1..=count).for_each(|number| cluster.start(number));
        let shards = cluster.config.tenant_shards + 1;
        wait_until("the cluster is bootstrapped", async || {
            let mut admin =
                AdminClient::connect(format!("http://{}", cluster.endpoint(1))).await.ok()?;
            let status = admin.get_status(GetStatusRequest {}).await.ok()?.into_inner();
            (status.shards_led == shards && !status.cluster.is_empty()).then_some(())
        })
        .await;
        cluster
    }

    /// Configures the first `count` nodes as bootstrap peers, without starting them.
    fn prepare(count: usize, config: NodeConfig) -> Self {
        let dir = Arc::new(tempfile::tempdir().expect("the temporary directory is created"));
        let config = NodeConfig { silence_ms: 1_000, ..config };
        let mut cluster = Self {
            nodes: (0..8).map(|_| None).collect(),
            endpoints: free_addresses(8),
            dir,
            config,
        };
        cluster.config.peers =
            (1..=count).map(|number| format!("n{number}={}", cluster.endpoint(number))).collect();
        cluster
    }

    fn endpoint(&self, number: usize) -> &str {
        &self.endpoints[number - 1]
    }

    fn disk(&self, number: usize) -> PathBuf {
        self.dir.path().join(format!("n{number}"))
    }

    /// Starts a node with the bootstrap peer list.
    fn start(&mut self, number: usize) {
        self.run(number, self.config.clone());
    }

    /// Starts a node that joins through seed nodes, without the bootstrap peer list.
    fn join(&mut self, number: usize, seeds: &[usize]) {
        let join = seeds.iter().map(|seed| self.endpoint(*seed).to_owned()).collect();
        self.run(number, NodeConfig { peers: Vec::new(), join, ..self.config.clone() });
    }

    /// Restarts a node with neither seeds nor a peer list, so that it relies on its disk.
    fn restart_from_disk(&mut self, number: usize) {
        self.join(number, &[]);
    }

    fn run(&mut self, number: usize, config: NodeConfig) {
        let grpc =
            if config.peers.is_empty() { self.endpoint(number).to_owned() } else { String::new() };
        let config =
            NodeConfig { id: format!("n{number}"), dir: self.disk(number), grpc, ..config };
        assert!(self.nodes[number - 1].is_none(), "n{number} is already running");
        self.nodes[number - 1] = Some(InProcessNode::start_in(config, &self.dir));
    }

    async fn stop(&mut self, number: usize) {
        self.nodes[number - 1].take().expect("the node is running").stop().await;
    }

    async fn stop_all(&mut self) {
        for number in 1..=self.nodes.len() {
            if self.nodes[number - 1].is_some() {
                self.stop(number).await;
            }
        }
    }

    async fn cluster(&self, number: usize) -> Option<ClusterClient<Channel>> {
        ClusterClient::connect(format!("http://{}", self.endpoint(number))).await.ok()
    }

    async fn describe(&self, number: usize) -> Option<NodeDescription> {
        let mut query =
            QueryClient::connect(format!("http://{}", self.endpoint(number))).await.ok()?;
        query.describe(DescribeRequest::default()).await.ok().map(tonic::Response::into_inner)
    }

    /// Waits until a running node's view of the cluster satisfies `check`.
    async fn wait_for_view<T>(&self, what: &str, check: impl Fn(&ClusterView) -> Option<T>) -> T {
        let last = std::cell::RefCell::new(None);
        let waiting = timeout(TEST_TIMEOUT, async {
            loop {
                for number in
                    (1..=self.nodes.len()).filter(|number| self.nodes[number - 1].is_some())
                {
                    let Some(mut client) = self.cluster(number).await else { continue };
                    let Ok(view) = client.get_cluster(GetClusterRequest {}).await else { continue };
                    let view = view.into_inner();
                    if let Some(found) = check(&view) {
                        return found;
                    }
                    last.replace(Some(view));
                }
                sleep(Duration::from_millis(50)).await;
            }
        });
        let found = waiting.await;
        found.unwrap_or_else(|_| {
            panic!("timed out waiting until {what}\nlast seen: {:#?}", last.borrow())
        })
    }

    async fn change_node(
        &self,
        via_node: usize,
        id: &str,
        desired_state: NodeDesiredState,
        force: bool,
    ) -> Result<ClusterView, Status> {
        let request = ChangeNodeRequest {
            id: id.into(),
            wish: desired_state.into(),
            force,
            ..ChangeNodeRequest::default()
        };
        let mut client = self.cluster(via_node).await.expect("the node is reachable");
        client.change_node(request).await.map(tonic::Response::into_inner)
    }
}

fn voters(view: &ClusterView, shard: u32) -> Vec<u64> {
    view.shards
        .iter()
        .find(|seen| seen.shard == shard)
        .map(|seen| seen.voters.clone())
        .unwrap_or_default()
}

fn state_of<'a>(view: &'a ClusterView, id: &str) -> &'a str {
    let node = view.nodes.iter().find(|node| node.row.as_ref().is_some_and(|row| row.id == id));
    node.map_or("", |node| &node.state)
}

/// Returns whether every shard has a leader and no replica move is in progress or planned.
fn is_stable(view: &ClusterView) -> bool {
    view.next_steps.is_empty()
        && view.shards.iter().all(|shard| !shard.changing && shard.leader != 0)
}
