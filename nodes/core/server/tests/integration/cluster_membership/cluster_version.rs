use proto::v1::{
    ApplyRequest, ListVersionsRequest, PeerQueryRequest, RaiseClusterVersionRequest,
    RestoreVersionRequest, TotalsRequest, peer_query_reply, peer_query_request,
};

use super::*;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn membership_changes_require_finished_upgrade() {
    // Bootstrap at cluster version 0, which does not support membership changes.
    let mut cluster =
        ResizableTestCluster::bootstrap(3, NodeConfig { rules: 0, ..NodeConfig::default() }).await;
    let raise =
        |version, dry_run| RaiseClusterVersionRequest { version, dry_run, by: "test".into() };
    let view = cluster
        .wait_for_view("all nodes report support for the latest cluster version", |view| {
            (view.rules_possible == acd::LATEST_VERSION).then(|| view.clone())
        })
        .await;
    assert_eq!((view.rules, view.nodes.len()), (0, 3));
    let early = cluster
        .change_node(1, "n4", NodeDesiredState::Added, false)
        .await
        .expect_err("adding a node is rejected before the upgrade is finished");
    assert!(early.message().contains("upgrade finish"), "{early}");
    let mut admin = AdminClient::connect(format!("http://{}", cluster.endpoint(2)))
        .await
        .expect("the node is reachable");
    let pruning = ApplyRequest { prune: true, ..ApplyRequest::default() };
    let unknown = [
        admin.apply(pruning).await.map(drop),
        admin.list_versions(ListVersionsRequest::default()).await.map(drop),
        admin.restore_version(RestoreVersionRequest::default()).await.map(drop),
    ];
    for refused in unknown.map(|answer| {
        answer.expect_err(
            "configuration history requests are rejected before the upgrade is finished",
        )
    }) {
        assert!(refused.message().contains("upgrade finish"), "{refused}");
    }
    // Node n4 asks to join now, but has to wait until the cluster version is raised below.
    cluster.join(4, &[1]);

    cluster.stop(3).await;
    cluster
        .wait_for_view("n3 is unreachable", |view| {
            view.nodes.iter().any(|node| !node.up).then_some(())
        })
        .await;
    let node_down = cluster
        .cluster(1)
        .await
        .expect("the node is reachable")
        .raise_rules(raise(4, false))
        .await
        .expect_err("raising the cluster version fails while n3 is down");
    assert!(node_down.message().contains("n3 does not respond"), "{node_down}");
    let unsupported = cluster
        .cluster(1)
        .await
        .expect("the node is reachable")
        .raise_rules(raise(9, false))
        .await
        .expect_err("raising the cluster version to 9 is rejected");
    assert!(unsupported.message().contains("cluster version 9"), "{unsupported}");
    cluster.start(3);
    cluster
        .wait_for_view("n3 is up again", |view| view.nodes.iter().all(|node| node.up).then_some(()))
        .await;

    let dry_run_reply = cluster
        .cluster(2)
        .await
        .expect("the node is reachable")
        .raise_rules(raise(0, true))
        .await
        .expect("the dry run succeeds");
    assert_eq!(dry_run_reply.into_inner().rules, 0);
    let raised = cluster
        .cluster(2)
        .await
        .expect("the node is reachable")
        .raise_rules(raise(0, false))
        .await
        .expect("the cluster version is raised");
    assert_eq!(raised.into_inner().rules, acd::LATEST_VERSION);
    cluster
        .wait_for_view("the initial nodes are registered and n4 has joined", |view| {
            let known =
                view.nodes.iter().all(|node| node.row.as_ref().is_some_and(|row| row.seal != 0));
            (known && view.nodes.len() == 4 && is_stable(view)).then_some(())
        })
        .await;
    wait_until("the tenant reaches the latest cluster version", async || {
        for number in 1..=3 {
            let mut query =
                QueryClient::connect(format!("http://{}", cluster.endpoint(number))).await.ok()?;
            let about = Some(peer_query_request::PeerQuery::Totals(TotalsRequest::default()));
            let Ok(reply) = query.ask(PeerQueryRequest { shard: 1, about }).await else { continue };
            if let Some(peer_query_reply::PeerQueryResult::Totals(totals)) =
                reply.into_inner().about
            {
                return (totals.rules == acd::LATEST_VERSION).then_some(());
            }
        }
        None
    })
    .await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tenant_cannot_overwrite_shared_secret_before_upgrade() {
    use proto::v1::{SecretValue, SetSecretRequest, secrets_client::SecretsClient};

    let cluster =
        ResizableTestCluster::bootstrap(1, NodeConfig { rules: 13, ..NodeConfig::default() }).await;
    cluster
        .wait_for_view("the cluster is bootstrapped", |view| (view.rules == 13).then_some(()))
        .await;
    let mut secrets = SecretsClient::connect(format!("http://{}", cluster.endpoint(1)))
        .await
        .expect("the node is reachable");
    let mut set = async |tenant: &str| {
        let value = Some(SecretValue { text: "a-secret".into(), ..SecretValue::default() });
        let mut request =
            tonic::Request::new(SetSecretRequest { name: "crm".into(), value, by: "test".into() });
        request
            .metadata_mut()
            .insert("cordboard-tenant", tenant.parse().expect("the text is ASCII"));
        secrets.set(request).await
    };
    set("main").await.expect("main owns the shared secrets");
    let refused = set("acme").await.expect_err("another tenant cannot overwrite the shared secret");
    assert!(refused.message().contains("upgrade finish"), "{refused}");
}
