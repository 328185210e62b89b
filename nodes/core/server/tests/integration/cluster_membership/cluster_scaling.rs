use super::*;

fn config_with_shards(tenant_shards: u32) -> NodeConfig {
    NodeConfig { tenant_shards, ..NodeConfig::default() }
}

/// Returns the number of tenant shards in which each node votes.
fn loads(view: &ClusterView) -> Vec<usize> {
    let of = |number: &u64| {
        view.shards.iter().filter(|shard| shard.shard != 0 && shard.voters.contains(number)).count()
    };
    (1..=5).map(|number| of(&number)).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cluster_scales_out_drains_and_undrains() {
    let mut cluster = ResizableTestCluster::bootstrap(3, config_with_shards(4)).await;
    cluster.join(4, &[1, 2]);
    cluster.join(5, &[3]);
    let view = cluster
        .wait_for_view("the directory has five voters and the shards are balanced", |view| {
            let even = loads(view).into_iter().all(|load| (2..=3).contains(&load));
            (voters(view, 0) == [1, 2, 3, 4, 5] && even && is_stable(view)).then(|| view.clone())
        })
        .await;
    assert!(
        view.shards.iter().all(|shard| shard.shard == 0 || shard.voters.len() == 3),
        "{:?}",
        view.shards
    );
    assert!((1..=5).all(|number| state_of(&view, &format!("n{number}")) == "active"));

    // A node that has joined no longer needs seed nodes.
    cluster.stop(4).await;
    cluster.restart_from_disk(4);
    cluster
        .wait_for_view("n4 is back on the same disk", |view| {
            let row = view
                .nodes
                .iter()
                .filter_map(|node| node.row.as_ref())
                .find(|row| row.id == "n4")?;
            (row.life == 2 && is_stable(view)).then_some(())
        })
        .await;

    cluster
        .change_node(2, "n1", NodeDesiredState::Drained, false)
        .await
        .expect("n1 can be drained because four nodes remain");
    let view = cluster
        .wait_for_view("n1 is drained", |view| {
            (state_of(view, "n1") == "drained" && is_stable(view)).then(|| view.clone())
        })
        .await;
    assert!(
        voters(&view, 0).len() == 3 && !voters(&view, 0).contains(&1),
        "three of the four remaining nodes vote in shard 0: {view:?}"
    );
    assert!(view.shards.iter().all(|shard| !shard.voters.contains(&1)), "{:?}", view.shards);
    let held = wait_until("n1 reports its status", async || cluster.describe(1).await).await;
    let held: Vec<u32> = held.replicas.iter().map(|replica| replica.shard).collect();
    assert_eq!(held, [0], "the drained node keeps only its replica of shard 0");
    // The node stays drained after a restart.
    cluster.stop(1).await;
    cluster.start(1);
    wait_until("n1 reports its status", async || cluster.describe(1).await).await;
    cluster
        .wait_for_view("n1 is still drained", |view| {
            (state_of(view, "n1") == "drained").then_some(())
        })
        .await;

    cluster
        .change_node(3, "n1", NodeDesiredState::Unspecified, false)
        .await
        .expect("the node request is cancelled");
    cluster
        .wait_for_view("n1 hosts its share of the replicas again", |view| {
            (voters(view, 0).len() == 5 && loads(view)[0] >= 2 && is_stable(view)).then_some(())
        })
        .await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn absent_node_is_replaced_and_deletes_its_replicas() {
    let config = NodeConfig { replace_after_ms: 1_500, ..NodeConfig::default() };
    let mut cluster = ResizableTestCluster::bootstrap(3, config).await;
    cluster.join(4, &[1]);
    cluster
        .wait_for_view("n4 is a learner of the directory", |view| {
            let learns = view.shards.iter().any(|shard| shard.shard == 0 && shard.learners == [4]);
            (learns && is_stable(view)).then_some(())
        })
        .await;
    cluster.stop(2).await;
    cluster
        .wait_for_view("n4 has replaced n2 as a voter", |view| {
            (voters(view, 0) == [1, 3, 4] && voters(view, 1) == [1, 3, 4] && is_stable(view))
                .then_some(())
        })
        .await;
    // Restart n2, whose disk still holds replicas of Raft groups from which it has been removed.
    cluster.start(2);
    cluster
        .wait_for_view("n2 is a learner of the directory", |view| {
            let learns = view.shards.iter().any(|shard| shard.shard == 0 && shard.learners == [2]);
            (learns && is_stable(view)).then_some(())
        })
        .await;
    wait_until("n2 has deleted its tenant shard replicas", async || {
        let held = cluster.describe(2).await?;
        (held.replicas.iter().map(|replica| replica.shard).collect::<Vec<_>>() == [0]).then_some(())
    })
    .await;
    // Restart twice to verify that the deleted replicas do not reappear from disk.
    for _ in 0..2 {
        cluster.stop(2).await;
        cluster.start(2);
        let held = wait_until("n2 reports its status", async || cluster.describe(2).await).await;
        assert_eq!(held.replicas.iter().map(|replica| replica.shard).collect::<Vec<_>>(), [0]);
    }
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn shards_can_be_added_and_leaders_moved() {
    let mut cluster = ResizableTestCluster::bootstrap(3, NodeConfig::default()).await;
    cluster
        .wait_for_view("the placement scheduler reports a stable cluster", |view| {
            is_stable(view).then_some(())
        })
        .await;
    let request = proto::v1::AddShardsRequest { count: 2, by: "test".into() };
    cluster
        .cluster(2)
        .await
        .expect("the node is reachable")
        .add_shards(request)
        .await
        .expect("adding the shard succeeds");
    cluster
        .wait_for_view("shards 2 and 3 have leaders and three voters", |view| {
            let has_voters = view.shards.iter().all(|shard| shard.voters == [1, 2, 3]);
            (view.shards.len() == 4 && has_voters && is_stable(view)).then_some(())
        })
        .await;
    for to in ["n1", "n2", "n3"] {
        let request = proto::v1::MoveLeaderRequest { shard: 3, to: to.into(), by: "test".into() };
        cluster
            .cluster(1)
            .await
            .expect("the node is reachable")
            .move_lead(request)
            .await
            .expect("the leadership transfer is accepted");
        let number: u64 = to[1..].parse().expect("the node ID ends in a number");
        let led = |view: &ClusterView| {
            view.shards.iter().any(|shard| shard.shard == 3 && shard.leader == number)
        };
        cluster
            .wait_for_view("the target node leads the shard", |view| led(view).then_some(()))
            .await;
    }
    // The new shards survive a restart of the whole cluster.
    cluster.stop_all().await;
    (1..=3).for_each(|number| cluster.restart_from_disk(number));
    cluster
        .wait_for_view("all four shards have recovered", |view| {
            (view.shards.len() == 4 && is_stable(view)).then_some(())
        })
        .await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unsafe_drain_and_removal_are_rejected() {
    let mut cluster = ResizableTestCluster::bootstrap(3, NodeConfig::default()).await;
    cluster
        .wait_for_view("all nodes are up and placement is stable", |view| {
            (view.nodes.iter().all(|node| node.up) && is_stable(view)).then_some(())
        })
        .await;
    let few = cluster
        .change_node(1, "n3", NodeDesiredState::Drained, false)
        .await
        .expect_err("a drain that would leave only two nodes is rejected");
    assert!(few.message().contains("only 2 other nodes"), "{few}");
    let alive = cluster
        .change_node(1, "n3", NodeDesiredState::Removed, true)
        .await
        .expect_err("removing a running node is rejected");
    assert!(alive.message().contains("drain"), "{alive}");
    let unknown = cluster
        .change_node(1, "n7", NodeDesiredState::Drained, false)
        .await
        .expect_err("the request for an unknown name or identity is rejected");
    assert_eq!(unknown.code(), tonic::Code::NotFound);
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_started_before_bootstrap_still_joins() {
    let mut cluster = ResizableTestCluster::prepare(3, NodeConfig::default());
    cluster.join(4, &[1, 2]);
    wait_until("n4 reports its status while waiting for the bootstrap", async || {
        cluster.describe(4).await
    })
    .await;
    (1..=3).for_each(|number| cluster.start(number));
    cluster
        .wait_for_view("n4 has joined", |view| {
            (state_of(view, "n4") == "active" && is_stable(view)).then_some(())
        })
        .await;
    cluster
        .change_node(1, "n2", NodeDesiredState::Drained, false)
        .await
        .expect("n2 can be drained because three nodes remain");
    cluster
        .wait_for_view("n4 hosts the former replicas of n2", |view| {
            (voters(view, 1) == [1, 3, 4] && is_stable(view)).then_some(())
        })
        .await;
    cluster.stop_all().await;
}
