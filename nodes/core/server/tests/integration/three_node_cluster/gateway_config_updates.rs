//! Tests the stream of configuration updates (SIP credentials, phone numbers and shard locations)
//! to gateways. A gateway must receive each relevant change exactly once, and no other changes.

use proto::v1::{DirectoryView, FollowRequest};
use tonic::Streaming;

use super::*;

fn agent(name: &str, password: &str) -> String {
    format!("kind: Agent\nname: {name}\npassword: {password}\nqueues: [{{ name: support }}]\n")
}

async fn follow(
    cluster: &ThreeNodeCluster,
    index: usize,
    request: FollowRequest,
) -> Streaming<DirectoryView> {
    let endpoint = format!("http://{}", cluster.nodes[index].endpoint);
    let mut shard = ShardClient::connect(endpoint).await.expect("the node accepts connections");
    shard.follow(request).await.expect("the Follow stream opens").into_inner()
}

async fn next(views: &mut Streaming<DirectoryView>) -> DirectoryView {
    timeout(TEST_TIMEOUT, views.message())
        .await
        .expect("an update arrives before the timeout")
        .expect("the stream is still open")
        .expect("another item is available")
}

/// Returns the first directory update that contains the agent's SIP credentials, skipping the
/// updates for earlier changes.
async fn next_view_with(views: &mut Streaming<DirectoryView>, agent: &str) -> DirectoryView {
    loop {
        let view = next(views).await;
        if view.credentials.iter().any(|credential| credential.agent == agent) {
            return view;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gateways_receive_only_relevant_changes() {
    let cluster = ThreeNodeCluster::start().await;
    apply(&cluster, CONFIG_YAML).await;
    apply(&cluster, &agent("boris", "one")).await;
    let takes_changes =
        FollowRequest { gateway: "g1".into(), takes_changes: true, ..FollowRequest::default() };
    let mut views = follow(&cluster, 0, takes_changes.clone()).await;
    let mut known = next_view_with(&mut views, "boris").await;

    let mut names = (1..).map(|turn| format!("clara{turn}"));
    let change = loop {
        let name = names.next().expect("the sequence of names is infinite");
        apply(&cluster, "kind: Queue\nname: support\nring_seconds: 17\n").await;
        apply(&cluster, "kind: Queue\nname: support\nanswer: on-entry\n").await;
        apply(&cluster, &agent(&name, "two")).await;
        let change = next_view_with(&mut views, &name).await;
        // The agent's update must directly follow the last known version, which shows that the
        // queue changes sent nothing to the gateway. Otherwise retry, because a starting node can
        // cause an unrelated update.
        if change.since == known.version {
            break change;
        }
        assert!(name != "clara9", "queue changes keep producing updates for the gateway");
        known = change;
    };
    assert_eq!(change.credentials.len(), 1);
    assert!(change.names_only && change.numbers.is_empty() && change.endpoints.is_empty());

    // Resume the subscription at another node from the version already received, so that the node
    // has nothing newer to send.
    let resume_request =
        FollowRequest { version: change.version, at_ms: change.at_ms, ..takes_changes };
    let first_update = next(&mut follow(&cluster, 1, resume_request).await).await;
    assert_eq!((first_update.since, first_update.names_only), (change.version, true));
    assert!(first_update.credentials.is_empty() && first_update.version <= change.version);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn older_gateway_receives_full_view_on_each_change() {
    let cluster = ThreeNodeCluster::start().await;
    apply(&cluster, CONFIG_YAML).await;
    let mut views =
        follow(&cluster, 0, FollowRequest { gateway: "g1".into(), ..FollowRequest::default() })
            .await;
    next(&mut views).await;
    for name in ["boris", "clara"] {
        apply(&cluster, &agent(name, "one")).await;
        let view = next_view_with(&mut views, name).await;
        assert!(
            view.since == 0
                && view.endpoints.is_empty()
                && view.numbers.len() == 1
                && !view.realm.is_empty()
        );
        assert!(view.shards.iter().all(|place| place.endpoints.len() == 3), "{:?}", view.shards);
    }
}
