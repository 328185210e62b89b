//! Tests that a node limits the data it buffers for a gateway that stops reading its gRPC stream.
//! At the limit, the node disconnects the gateway and increments a metric.

use node::resource_limits::{ResourceLimit, times_reached};
use tonic::transport::Endpoint;

use super::*;

/// An upper bound on the calls that the test places, which is enough to fill even a large gRPC
/// transport buffer.
const CALLS_MAX: u64 = 5_000;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gateway_that_stops_reading_is_disconnected_at_limit() {
    let cluster = ThreeNodeCluster::start().await;
    apply(&cluster, CONFIG_YAML).await;
    let leader = cluster.leader(&[0, 1, 2]).await;
    let (mut gateway, _) = wait_until("a gateway attaches", async || {
        MockGateway::attach(&cluster.nodes[leader].endpoint, 0).await
    })
    .await;
    // Replace the gateway's `Watch` stream with one that has a tiny HTTP/2 flow-control window, and
    // do not read from it, so that the node's buffer fills quickly.
    let endpoint = Endpoint::from_shared(format!("http://{}", cluster.nodes[leader].endpoint))
        .expect("the leader's address is a valid URI");
    let channel = endpoint
        .initial_stream_window_size(1_024)
        .connect()
        .await
        .expect("the leader accepts connections");
    let watch = WatchRequest {
        shard: 1,
        gateway: "g1".into(),
        incarnation: INCARNATION,
        sip: "127.0.0.1:5060".into(),
    };
    gateway.orders =
        ShardClient::new(channel).watch(watch).await.expect("the stream is open").into_inner();

    let before = times_reached(ResourceLimit::WatchOrders);
    let mut call = 0;
    while times_reached(ResourceLimit::WatchOrders) == before {
        call += 1;
        assert!(
            call <= CALLS_MAX,
            "the node buffered the orders of {CALLS_MAX} calls for a gateway that does not read"
        );
        gateway.submit(offer(call)).await;
        gateway.submit(end(call, 1, EndCause::Hangup)).await;
    }
    // Read the messages that were already buffered. The stream must then end, which tells the
    // gateway that it was disconnected.
    let drained = async {
        let mut replies = 0;
        while let Some(Ok(_)) = gateway.orders.next().await {
            replies += 1;
        }
        replies
    };
    let replies =
        timeout(TEST_TIMEOUT, drained).await.expect("the Watch stream ends before the timeout");
    eprintln!("{call} calls, {replies} replies were kept for it");
    assert!(
        replies <= node::actor::STREAM_QUEUE_MAX + 200,
        "the node buffered too many replies for the gateway: {replies}"
    );
    // Other clients are still served.
    assert!(waiting_callers(&cluster, leader).await.is_empty());
}
