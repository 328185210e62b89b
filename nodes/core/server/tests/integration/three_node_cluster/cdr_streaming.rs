//! Tests that a consumer of CDRs can resume from its cursor at any node, whichever node leads.

use proto::v1::{
    CallRecord, ChangeAgentRequest, EndCause, RecordBatch, StreamRecordsRequest, record::Kind,
};
use tonic::Code;

use super::*;

fn request(cursor: &str, kinds: &[&str], follow: bool) -> StreamRecordsRequest {
    let kinds = kinds.iter().map(ToString::to_string).collect();
    StreamRecordsRequest {
        cursor: cursor.into(),
        kinds,
        follow,
        batch_max: 3,
        ..StreamRecordsRequest::default()
    }
}

async fn open(
    cluster: &ThreeNodeCluster,
    index: usize,
    request: StreamRecordsRequest,
) -> tonic::Streaming<RecordBatch> {
    wait_until("the node opens a record stream", async || {
        Some(cluster.admin(index).await?.stream_records(request.clone()).await.ok()?.into_inner())
    })
    .await
}

fn calls(batch: &RecordBatch) -> Vec<u64> {
    let call = |kind: &Kind| match kind {
        Kind::Call(CallRecord { call, .. }) => Some(*call),
        _ => None,
    };
    batch.records.iter().filter_map(|record| record.kind.as_ref().and_then(call)).collect()
}

/// Returns all call detail records and events that one node currently has, without waiting for new
/// ones.
async fn read_all(cluster: &ThreeNodeCluster, index: usize) -> Vec<RecordBatch> {
    let mut stream = open(cluster, index, request("", &[], false)).await;
    let mut batches = Vec::new();
    while let Some(batch) =
        timeout(TEST_TIMEOUT, stream.next()).await.expect("a batch arrives before the timeout")
    {
        batches.push(batch.expect("the record stream returns no error"));
    }
    batches
}

async fn run_abandoned_calls(gateway: &mut MockGateway, calls: std::ops::RangeInclusive<u64>) {
    for call in calls {
        gateway.submit_accepted(offer(call)).await;
        gateway.submit_accepted(end(call, 1, EndCause::Hangup)).await;
    }
}

/// A client of the call detail record stream, which stores its cursor and the IDs of the calls that
/// it received.
#[derive(Default)]
struct CdrStreamConsumer {
    cursor: String,
    calls: Vec<u64>,
}

impl CdrStreamConsumer {
    async fn follow(&mut self, cluster: &ThreeNodeCluster, index: usize, enough: usize) {
        let mut stream = open(cluster, index, request(&self.cursor, &["call"], true)).await;
        while self.calls.len() < enough {
            let batch = match timeout(TEST_TIMEOUT, stream.next())
                .await
                .expect("a batch arrives before the timeout")
                .expect("the stream is open")
            {
                // Retry, because a node that has just started opens its replicas one at a time.
                Err(status) if status.code() == Code::Unavailable => {
                    stream = open(cluster, index, request(&self.cursor, &["call"], true)).await;
                    continue;
                }
                batch => batch.expect("the record stream returns no error"),
            };
            assert!(!batch.pruned);
            self.calls.extend(calls(&batch));
            self.cursor = batch.cursor;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn consumer_switches_nodes_without_loss_or_duplicates() {
    let mut cluster = ThreeNodeCluster::start().await;
    apply(&cluster, CONFIG_YAML).await;
    let log_out = AgentChange::LogOut.into();
    let change = ChangeAgentRequest {
        name: "anna".into(),
        change: log_out,
        ..ChangeAgentRequest::default()
    };
    cluster
        .admin(0)
        .await
        .expect("the node is reachable")
        .change_agent(change)
        .await
        .expect("the change is accepted");
    let leader = cluster.leader(&[0, 1, 2]).await;
    let (second, third) = ((leader + 1) % 3, (leader + 2) % 3);
    let (mut gateway, _) = MockGateway::attach(&cluster.nodes[leader].endpoint, 0)
        .await
        .expect("the stream is attached");

    let mut consumer = CdrStreamConsumer::default();
    run_abandoned_calls(&mut gateway, 1..=10).await;
    consumer.follow(&cluster, leader, 7).await;
    consumer.follow(&cluster, second, 10).await;
    // A stream that is waiting for new records ends without an error when its node stops.
    let mut waiting = open(&cluster, third, request(&consumer.cursor, &["call"], true)).await;
    cluster.stop(third).await;
    assert!(
        timeout(TEST_TIMEOUT, waiting.next())
            .await
            .expect("the record stream ends before the timeout")
            .is_none(),
        "the record stream ends without an error"
    );
    run_abandoned_calls(&mut gateway, 11..=20).await;
    consumer.follow(&cluster, second, 14).await;
    // The restarted node recreates the records that it missed from the Raft log, at the same cursor
    // positions.
    cluster.restart(third);
    consumer.follow(&cluster, third, 20).await;
    cluster.stop(second).await;
    cluster.restart(second);
    run_abandoned_calls(&mut gateway, 21..=25).await;
    consumer.follow(&cluster, second, 25).await;
    assert_eq!(consumer.calls, (1..=25).collect::<Vec<_>>());

    let expected = read_all(&cluster, leader).await;
    assert_eq!(expected.iter().flat_map(calls).count(), 25);
    for index in [second, third] {
        wait_until("every node has the same records at the same cursor positions", async || {
            (read_all(&cluster, index).await == expected).then_some(())
        })
        .await;
    }
    let mut admin = cluster.admin(third).await.expect("the node is reachable");
    for (invalid, field) in
        [(request("x", &[], false), "cursor"), (request("", &["calls"], false), "kinds")]
    {
        let refused = admin.stream_records(invalid).await.expect_err("the request is rejected");
        assert_eq!(refused.code(), Code::InvalidArgument);
        assert!(refused.message().starts_with(field), "{refused}");
    }
    for index in 0..3 {
        cluster.stop(index).await;
    }
}

/// Builds a cluster in which one node lacks CDRs, and returns it with a gateway and that node's
/// index.
///
/// The node is down during calls 4 to 200 and catches up from a Raft snapshot, which contains no
/// CDRs. `fill_every_ms` is the interval at which nodes copy missing CDRs from their peers.
async fn cluster_with_lagging_node(
    fill_every_ms: u64,
    consumer: &mut CdrStreamConsumer,
) -> (ThreeNodeCluster, MockGateway, usize) {
    let small = NodeConfig {
        snapshot_entries: 20,
        snapshot_bytes: 2_000,
        fill_every_ms,
        ..NodeConfig::default()
    };
    let mut cluster = ThreeNodeCluster::start_with(small).await;
    apply(&cluster, CONFIG_YAML).await;
    let log_out = AgentChange::LogOut.into();
    let change = ChangeAgentRequest {
        name: "anna".into(),
        change: log_out,
        ..ChangeAgentRequest::default()
    };
    cluster
        .admin(0)
        .await
        .expect("the node is reachable")
        .change_agent(change)
        .await
        .expect("the change is accepted");
    let leader = cluster.leader(&[0, 1, 2]).await;
    let third = (leader + 2) % 3;
    let (mut gateway, _) = MockGateway::attach(&cluster.nodes[leader].endpoint, 0)
        .await
        .expect("the stream is attached");
    run_abandoned_calls(&mut gateway, 1..=3).await;
    consumer.follow(&cluster, leader, 3).await;
    cluster.stop(third).await;
    run_abandoned_calls(&mut gateway, 4..=200).await;
    cluster.restart(third);
    (cluster, gateway, third)
}

/// Returns the calls in a node's local records, and whether the node reports missing records.
async fn local_calls(cluster: &ThreeNodeCluster, index: usize) -> (Vec<u64>, bool) {
    // Retry, because a starting node ends its open record streams each time that it opens another
    // shard replica.
    wait_until("the restarted node streams its records", async || {
        let mut request = tonic::Request::new(request("", &["call"], false));
        request.metadata_mut().insert(
            node::grpc_metadata::FROM_NODE_HEADER,
            tonic::metadata::MetadataValue::from_static("1"),
        );
        let mut stream =
            cluster.admin(index).await?.stream_records(request).await.ok()?.into_inner();
        let (mut found, mut pruned) = (Vec::new(), false);
        while let Some(batch) =
            timeout(TEST_TIMEOUT, stream.next()).await.expect("a batch arrives before the timeout")
        {
            let batch = batch.ok()?;
            found.extend(calls(&batch));
            pruned |= batch.pruned;
        }
        Some((found, pruned))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn records_skipped_by_snapshot_are_read_from_peer() {
    let mut consumer = CdrStreamConsumer::default();
    let (mut cluster, mut gateway, third) = cluster_with_lagging_node(0, &mut consumer).await;
    consumer.follow(&cluster, third, 200).await;
    run_abandoned_calls(&mut gateway, 201..=203).await;
    consumer.follow(&cluster, third, 203).await;
    assert_eq!(consumer.calls, (1..=203).collect::<Vec<_>>());
    // Check that the restarted node really lacks CDRs locally. Otherwise the test did not exercise
    // fetching them from other nodes.
    assert!(local_calls(&cluster, third).await.1);
    for index in 0..3 {
        cluster.stop(index).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn records_skipped_by_snapshot_are_backfilled() {
    let (mut cluster, mut gateway, third) =
        cluster_with_lagging_node(200, &mut CdrStreamConsumer::default()).await;
    run_abandoned_calls(&mut gateway, 201..=203).await;
    wait_until("the node has backfilled all records that it missed", async || {
        (local_calls(&cluster, third).await == ((1..=203).collect(), false)).then_some(())
    })
    .await;
    for index in 0..3 {
        cluster.stop(index).await;
    }
}
