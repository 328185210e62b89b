//! Tests of how a node handles the placement scheduler's requests to create or delete a shard
//! replica, including requests from a former leader.

use proto::v1::{
    DropReplica, OpenReplica, ReplicaChangeRequest, replica_change_request::ReplicaChange,
    steward_client::StewardClient,
};

use super::*;

/// A Raft term that is higher than any real term of shard 0 in these tests. A node therefore treats
/// a request with this term as coming from the current leader.
const TERM: u64 = 1_000;
const SHARD: u32 = 9;

async fn send_to_first_node(
    cluster: &ResizableTestCluster,
    directory_term: u64,
    what: ReplicaChange,
) -> String {
    let mut client = StewardClient::connect(format!("http://{}", cluster.endpoint(1)))
        .await
        .expect("the node is reachable");
    send_placement_request(&mut client, SHARD, directory_term, what).await
}

async fn send_placement_request(
    client: &mut StewardClient<Channel>,
    shard: u32,
    directory_term: u64,
    what: ReplicaChange,
) -> String {
    let request = ReplicaChangeRequest { shard, what: Some(what), directory_term };
    client
        .steer(request)
        .await
        .expect("the node answers the placement request")
        .into_inner()
        .refused
}

fn open() -> ReplicaChange {
    ReplicaChange::Open(OpenReplica { born_with: vec![1] })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stale_or_unsafe_placement_requests_are_rejected() {
    let mut cluster = ResizableTestCluster::bootstrap(1, NodeConfig::default()).await;
    assert_eq!(send_to_first_node(&cluster, TERM, open()).await, "");
    let drop_replica = |term, members| ReplicaChange::Drop(DropReplica { term, members });
    let refused = send_to_first_node(&cluster, TERM - 1, drop_replica(u64::MAX, vec![2])).await;
    assert_eq!(
        refused,
        "the request was rejected because its sender is no longer the leader of shard 0, which manages the cluster"
    );
    // Even the current leader of shard 0 cannot delete a replica that is still a member of its Raft
    // group.
    let is_member = "cannot delete the replica: n1 is still a member of shard 9";
    assert_eq!(
        send_to_first_node(&cluster, TERM, drop_replica(u64::MAX, vec![1])).await,
        is_member
    );
    assert_eq!(
        send_to_first_node(&cluster, TERM, drop_replica(u64::MAX, Vec::new())).await,
        is_member
    );
    wait_until("n1 leads the new shard", async || {
        let described = cluster.describe(1).await?;
        described
            .replicas
            .iter()
            .any(|replica| replica.shard == SHARD && replica.leads)
            .then_some(())
    })
    .await;
    let refused = send_to_first_node(&cluster, TERM, drop_replica(u64::MAX, vec![2])).await;
    assert_eq!(refused, "cannot delete the replica: n1 has seen a newer leader of shard 9");
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cancelled_request_leaves_no_partial_replica() {
    let mut cluster = ResizableTestCluster::bootstrap(1, NodeConfig::default()).await;
    let shards = SHARD..SHARD + 60;
    let mut client = StewardClient::connect(format!("http://{}", cluster.endpoint(1)))
        .await
        .expect("the node is reachable");
    // Send requests to open replicas, and cancel each one a little later than the previous one, to
    // interrupt them at different stages.
    for shard in shards.clone() {
        let cancel_after = Duration::from_micros(200) * (shard - SHARD);
        let _ =
            timeout(cancel_after, send_placement_request(&mut client, shard, TERM, open())).await;
    }
    for shard in shards.clone() {
        assert_eq!(
            send_placement_request(&mut client, shard, TERM, open()).await,
            "",
            "the replica of shard {shard} opens"
        );
    }
    let all_led = async |cluster: &ResizableTestCluster| {
        let described = cluster.describe(1).await?;
        let led = |shard: u32| {
            let found: Vec<_> =
                described.replicas.iter().filter(|replica| replica.shard == shard).collect();
            assert!(found.len() <= 1, "{found:?}");
            found.first().is_some_and(|replica| replica.leads)
        };
        shards.clone().all(led).then_some(())
    };
    wait_until("n1 leads all new shards", async || all_led(&cluster).await).await;
    cluster.stop(1).await;
    cluster.restart_from_disk(1);
    wait_until("n1 leads all new shards after a restart", async || all_led(&cluster).await).await;
    cluster.stop_all().await;
}
