//! Tests how the gateway syncs the cluster configuration, with large, incremental and invalid
//! updates.

use proto::v1::{Credential, DirectoryView, NumberRoute, PromptAudioFiles};

use crate::{
    config, gateway, mock_cluster::MockCluster, monitoring_and_lifecycle::http_get, ready_gateway,
    test_sip_peer::SipPeer, wait_until,
};

async fn version(gateway: &gateway::Gateway) -> Option<u64> {
    let text = http_get(gateway.http().unwrap(), "/ready").await;
    text.lines().find_map(|line| line.strip_prefix("directory version "))?.parse().ok()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn configuration_with_100_000_agents_is_loaded() {
    let cluster = MockCluster::start(1).await;
    cluster.edit_config(|view| {
        let agents = (0..100_000).map(|number| Credential {
            agent: format!("agent{number}"),
            shard: 1,
            ha1_md5: vec![1; 16],
            ha1_sha256: vec![2; 32],
            ..Credential::default()
        });
        view.credentials = agents.collect();
    });
    let gateway = gateway(&cluster).await;
    assert_eq!(version(&gateway).await, Some(1));
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn incrementally_added_number_becomes_callable() {
    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("early", "5001")).await;
    caller.expect("SIP/2.0 404").await;
    let change = DirectoryView {
        version: 4,
        at_ms: 77,
        secret: vec![9; 32],
        since: 1,
        names_only: true,
        numbers: vec![NumberRoute { number: "5001".into(), shard: 1 }],
        ..DirectoryView::default()
    };
    cluster.send_config_update(&change);
    wait_until("the incremental configuration update", || {
        (gateway.directory_version() == 4).then_some(())
    })
    .await;
    assert!(gateway.is_ready(), "the gateway stays ready after an incremental update");
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("later", "5001")).await;
    assert_eq!(cluster.wait_for_offer().await.number, "5001");
    let text = http_get(gateway.http().unwrap(), "/metrics").await;
    assert!(text.contains("cordboard_gateway_directory_version 4"), "{text}");

    // After reconnecting, the gateway sends its configuration version, so that the node sends only
    // newer changes.
    cluster.close_follow_streams();
    let again =
        wait_until("a new Follow stream", || cluster.follow_requests().get(1).cloned()).await;
    assert_eq!((again.takes_changes, again.version, again.at_ms), (true, 4, 77));
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn version_gap_or_foreign_cluster_restarts_the_sync() {
    let cluster = MockCluster::start(1).await;
    let gateway = ready_gateway(config(&cluster)).await;
    let gap = DirectoryView {
        version: 9,
        secret: vec![9; 32],
        since: 8,
        names_only: true,
        ..DirectoryView::default()
    };
    cluster.edit_config(|view| view.version = 9);
    cluster.send_config_update(&gap);
    wait_until("the full configuration", || (gateway.directory_version() == 9).then_some(())).await;
    assert_eq!(cluster.follow_requests().len(), 2);
    let foreign = DirectoryView { version: 10, secret: vec![8; 32], ..DirectoryView::default() };
    cluster.send_config_update(&foreign);
    wait_until("a new Follow stream", || cluster.follow_requests().get(2).cloned()).await;
    assert_eq!(gateway.directory_version(), 9, "another cluster's configuration is ignored");
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn prompt_counts_as_missing_while_it_is_downloaded() {
    // The mock node has no audio, so the gateway then asks this one, which never answers.
    let silent_node = tokio::net::TcpListener::bind(crate::INTERNAL_ADDRESS).await.unwrap();
    let silent_endpoint = silent_node.local_addr().unwrap().to_string();
    let cluster = MockCluster::start(1).await;
    cluster.edit_config(|view| view.shards[0].endpoints.push(silent_endpoint));
    let gateway = gateway(&cluster).await;

    let mut change = DirectoryView {
        version: 2,
        secret: vec![9; 32],
        since: 1,
        names_only: true,
        ..DirectoryView::default()
    };
    let wordings = vec![Default::default()];
    change.prompts.push(PromptAudioFiles { shard: 1, name: "hello".into(), wordings });
    change.prompts[0].wordings[0].sound = "ab".repeat(32);
    cluster.send_config_update(&change);
    wait_until("the new prompt", || (gateway.directory_version() == 2).then_some(())).await;

    let metrics = http_get(gateway.http().unwrap(), "/metrics").await;
    assert!(metrics.lines().any(|line| line == "cordboard_gateway_prompts_missing 1"), "{metrics}");
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn starting_gateway_takes_no_call_before_it_has_its_prompts() {
    let silent_node = tokio::net::TcpListener::bind(crate::INTERNAL_ADDRESS).await.unwrap();
    let cluster = MockCluster::start(1).await;
    cluster.edit_config(|view| {
        view.shards[0].endpoints.push(silent_node.local_addr().unwrap().to_string());
        for index in 0..20 {
            let wordings = vec![Default::default()];
            view.prompts.push(PromptAudioFiles { shard: 1, name: format!("p{index}"), wordings });
            view.prompts[index].wordings[0].sound = format!("{index:064}");
        }
    });
    cluster.set_other_gateways(1);
    let gateway = gateway::Gateway::start(config(&cluster)).await.unwrap();
    wait_until("the Watch stream", || cluster.watches().pop()).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("early", "5000")).await;
    caller.expect("SIP/2.0 503").await;
    let metrics = http_get(gateway.http().unwrap(), "/metrics").await;
    assert!(metrics.contains("cordboard_gateway_calls_offered_total 0"), "{metrics}");

    drop(silent_node);
    wait_until("the gateway is ready", || gateway.is_ready().then_some(())).await;
    caller.send(&caller.invite("later", "5000")).await;
    assert_eq!(cluster.wait_for_offer().await.number, "5000");
    gateway.stop().await;
}
