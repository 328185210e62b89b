use std::{fs, path::Path, time::Instant};

use super::*;

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("the target directory is created");
    for entry in fs::read_dir(from).expect("the source directory is readable") {
        let entry = entry.expect("the directory entry is readable");
        let target = to.join(entry.file_name());
        if entry.file_type().expect("the file type is readable").is_dir() {
            copy(&entry.path(), &target);
        } else {
            fs::copy(entry.path(), target).expect("the file is copied");
        }
    }
}

/// Waits until the cluster has registered this start of a node, or a later one. A node is up and
/// votes before that.
async fn wait_for_registration(cluster: &ResizableTestCluster, id: &str, boot_count: u64) {
    let is_registered = |view: &ClusterView| {
        let mut rows = view.nodes.iter().filter_map(|node| node.row.as_ref());
        rows.any(|row| row.id == id && row.life >= boot_count).then_some(())
    };
    cluster
        .wait_for_view(&format!("start {boot_count} of {id} is registered"), is_registered)
        .await;
}

/// Waits until all nodes are up, and n1, n2 and n3 have registered and vote in every shard.
async fn wait_until_healthy(cluster: &ResizableTestCluster, what: &str) {
    for id in ["n1", "n2", "n3"] {
        wait_for_registration(cluster, id, 1).await;
    }
    cluster
        .wait_for_view(what, |view| {
            let up = view.nodes.iter().all(|node| node.up);
            (up && is_stable(view) && view.shards.iter().all(|shard| shard.voters == [1, 2, 3]))
                .then_some(())
        })
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn wiped_node_rejoins_and_survives_restarts() {
    let mut cluster = ResizableTestCluster::bootstrap(
        3,
        NodeConfig { snapshot_entries: 5, ..NodeConfig::default() },
    )
    .await;
    wait_until_healthy(&cluster, "three nodes are registered").await;
    let before = wait_until("n3 reports its status", async || cluster.describe(3).await).await;
    cluster.stop(3).await;
    fs::remove_dir_all(cluster.disk(3)).expect("the data directory is deleted");
    // Restart the wiped node with the original bootstrap peer list. It must learn from its peers
    // that the cluster already exists.
    cluster.start(3);
    for shard in [0, 1] {
        // Check that n3 stops being a voter while its replica is rebuilt. This state lasts long
        // enough to observe, because a wiped replica ignores Raft leaders for one second.
        cluster
            .wait_for_view(
                "the voter with the lost disk is removed and its replacement is a learner",
                |view| {
                    let shard = view.shards.iter().find(|seen| seen.shard == shard)?;
                    (shard.voters == [1, 2] || shard.learners == [3]).then_some(())
                },
            )
            .await;
    }
    wait_until("n3 has all its replicas again on the new disk", async || {
        let now = cluster.describe(3).await?;
        let all = before.shards.iter().all(|had| {
            now.shards
                .iter()
                .any(|has| has.id == had.id && has.applied >= had.applied && !has.leader.is_empty())
        });
        (all && now.seal != before.seal && now.life == 1).then_some(())
    })
    .await;
    wait_until_healthy(&cluster, "n3 is a voter again").await;
    for boot_count in 2..=3 {
        cluster.stop(3).await;
        cluster.start(3);
        wait_until("n3 has restarted", async || {
            cluster.describe(3).await.filter(|now| now.life == boot_count && now.shards.len() == 2)
        })
        .await;
        wait_until_healthy(&cluster, "n3 is a voter").await;
    }
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_disk_at_new_address_waits_for_silence_timeout() {
    const SILENCE_MS: u64 = 6_000;
    // The minimum expected delay between stopping n3 and the cluster accepting its new address. It
    // is less than `SILENCE_MS`, because the cluster counts from n3's last response, which precedes
    // the stop.
    const AFTER: Duration = Duration::from_millis(SILENCE_MS / 2);
    let mut cluster = ResizableTestCluster::prepare(3, NodeConfig::default());
    cluster.config.silence_ms = SILENCE_MS;
    (1..=3).for_each(|number| cluster.start(number));
    wait_until_healthy(&cluster, "three nodes are registered").await;
    let endpoint = |view: &ClusterView| {
        let mut rows = view.nodes.iter().filter_map(|node| node.row.clone());
        rows.find(|row| row.id == "n3").map(|row| row.endpoint)
    };
    cluster.stop(3).await;
    let stopped = Instant::now();
    // Start n3 with a new disk at a new address. The cluster must wait before it accepts this,
    // because the old n3 might be partitioned but still running.
    let elsewhere = NodeConfig {
        id: "n3".into(),
        dir: cluster.dir.path().join("elsewhere"),
        grpc: cluster.endpoint(6).to_owned(),
        join: vec![cluster.endpoint(1).to_owned()],
        peers: Vec::new(),
        ..cluster.config.clone()
    };
    let new = InProcessNode::start(elsewhere);
    cluster
        .wait_for_view("n3 has its new address", |view| {
            (endpoint(view)? == cluster.endpoint(6)).then_some(())
        })
        .await;
    assert!(
        stopped.elapsed() > AFTER,
        "the new disk was accepted too early, after {:?}",
        stopped.elapsed()
    );
    wait_until_healthy(&cluster, "n3 is a voter again").await;
    new.stop().await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn duplicate_foreign_and_stale_disks_are_rejected() {
    let mut world = ResizableTestCluster::bootstrap(3, NodeConfig::default()).await;
    wait_until_healthy(&world, "three nodes are registered").await;

    // A second process claims to be n3, with its own disk.
    let grpc = world.endpoint(6).to_owned();
    let join = vec![world.endpoint(1).to_owned()];
    let other = |id: &str, dir: &str, cluster: &str| NodeConfig {
        id: id.into(),
        dir: world.dir.path().join(dir),
        cluster: cluster.into(),
        peers: Vec::new(),
        join: join.clone(),
        grpc: grpc.clone(),
        ..world.config.clone()
    };
    let reason =
        InProcessNode::start(other("n3", "second", "cordboard")).wait_for_rejection().await;
    assert!(reason.contains("is already running"), "{reason}");
    let reason = InProcessNode::start(other("n6", "foreign", "another")).wait_for_rejection().await;
    assert!(reason.contains("this cluster is named"), "{reason}");
    // Starting n6 on the data directory that was created for n3 is rejected.
    let reason =
        InProcessNode::start(other("n6", "second", "cordboard")).wait_for_rejection().await;
    assert!(reason.contains("created for node 3"), "{reason}");

    // Copy n3's disk, let n3 run on the original, and then start it from the outdated copy, which
    // is rejected.
    world.stop(3).await;
    copy(&world.disk(3), &world.dir.path().join("copy"));
    world.start(3);
    wait_until("n3 has restarted", async || world.describe(3).await.filter(|now| now.life == 2))
        .await;
    wait_until_healthy(&world, "n3 is registered").await;
    world.stop(3).await;
    world.start(3);
    wait_for_registration(&world, "n3", 3).await;
    world.stop(3).await;
    fs::rename(world.disk(3), world.dir.path().join("good"))
        .expect("the current data directory is moved aside");
    fs::rename(world.dir.path().join("copy"), world.disk(3)).expect("the data directory is moved");
    world.start(3);
    let reason = world.nodes[2].take().expect("the node was started").wait_for_rejection().await;
    assert!(reason.contains("an old copy"), "{reason}");
    fs::remove_dir_all(world.disk(3)).expect("the removal succeeds");
    fs::rename(world.dir.path().join("good"), world.disk(3))
        .expect("the original data directory is restored");
    world.start(3);
    wait_until_healthy(&world, "n3 is registered again with its original disk").await;
    world.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn duplicate_of_a_peer_that_has_not_registered_is_rejected() {
    let mut cluster = ResizableTestCluster::prepare(3, NodeConfig::default());
    cluster.start(1);
    cluster.start(2);
    // n3 runs at its address, but cannot register, because its only seed does not exist.
    cluster.join(3, &[8]);
    wait_until("n3 is running", async || cluster.describe(3).await).await;
    wait_for_registration(&cluster, "n1", 1).await;
    wait_for_registration(&cluster, "n2", 1).await;

    let duplicate = InProcessNode::start(NodeConfig {
        id: "n3".into(),
        dir: cluster.dir.path().join("second"),
        peers: Vec::new(),
        join: vec![cluster.endpoint(1).to_owned()],
        grpc: cluster.endpoint(6).to_owned(),
        ..cluster.config.clone()
    });

    let reason = duplicate.wait_for_rejection().await;
    assert!(reason.contains(&format!("already running at {}", cluster.endpoint(3))), "{reason}");
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_node_cannot_rejoin() {
    let mut cluster = ResizableTestCluster::bootstrap(3, NodeConfig::default()).await;
    cluster.join(4, &[2]);
    cluster
        .wait_for_view("n4 has joined", |view| {
            (state_of(view, "n4") == "active" && is_stable(view)).then_some(())
        })
        .await;
    cluster.stop(4).await;
    cluster
        .wait_for_view("n4 is no longer in the cluster", |view| {
            (state_of(view, "n4") == "gone").then_some(())
        })
        .await;
    let held = cluster
        .change_node(1, "n4", NodeDesiredState::Removed, false)
        .await
        .expect_err("removing a member without --force is rejected");
    assert!(held.message().contains("--force"), "{held}");
    cluster
        .change_node(1, "n4", NodeDesiredState::Removed, true)
        .await
        .expect("the forced removal is accepted");
    cluster
        .wait_for_view("n4 is removed", |view| {
            (state_of(view, "n4") == "removed" && is_stable(view)).then_some(())
        })
        .await;
    cluster.restart_from_disk(4);
    let reason = cluster.nodes[3].take().expect("the node was started").wait_for_rejection().await;
    assert!(reason.contains("was permanently removed"), "{reason}");
    fs::remove_dir_all(cluster.disk(4)).expect("the data directory is deleted");
    cluster.join(4, &[1]);
    let reason = cluster.nodes[3].take().expect("the node was started").wait_for_rejection().await;
    assert!(reason.contains("another ID"), "{reason}");
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lost_node_is_replaced_by_named_node() {
    let mut cluster = ResizableTestCluster::bootstrap(3, NodeConfig::default()).await;
    cluster.join(4, &[1]);
    cluster.join(5, &[2]);
    cluster
        .wait_for_view("the directory has five voters", |view| {
            (voters(view, 0) == [1, 2, 3, 4, 5] && voters(view, 1) == [1, 2, 3] && is_stable(view))
                .then_some(())
        })
        .await;
    cluster.stop(2).await;
    fs::remove_dir_all(cluster.disk(2)).expect("the data directory is deleted");
    let replace = |with: &str| ChangeNodeRequest {
        id: "n2".into(),
        wish: NodeDesiredState::Replaced.into(),
        replacement: with.into(),
        ..ChangeNodeRequest::default()
    };
    for invalid_id in ["n2", "n7"] {
        let error = cluster
            .cluster(1)
            .await
            .expect("the node is reachable")
            .change_node(replace(invalid_id))
            .await
            .expect_err("the replacement must be another existing node");
        assert!(error.message().contains("cannot replace"), "{error}");
    }
    cluster
        .cluster(3)
        .await
        .expect("the node is reachable")
        .change_node(replace("n5"))
        .await
        .expect("the request is accepted");
    // Check that the named replacement, n5, takes over. Without that name, the scheduler would
    // choose n4, which has the same capacity and a lower ID.
    let view = cluster
        .wait_for_view("n5 has replaced n2 as a voter", |view| {
            (voters(view, 1) == [1, 3, 5] && state_of(view, "n2") == "drained" && is_stable(view))
                .then(|| view.clone())
        })
        .await;
    assert!(
        view.shards.iter().all(|shard| !shard.voters.contains(&2) && !shard.learners.contains(&2)),
        "{view:?}"
    );
    let has = wait_until("n5 reports its status", async || cluster.describe(5).await).await;
    assert_eq!(has.replicas.iter().map(|replica| replica.shard).collect::<Vec<_>>(), [0, 1]);
    cluster
        .change_node(1, "n2", NodeDesiredState::Removed, false)
        .await
        .expect("a node without replicas can be removed");
    cluster
        .wait_for_view("n2 is removed", |view| {
            (state_of(view, "n2") == "removed" && is_stable(view)).then_some(())
        })
        .await;
    cluster.stop_all().await;
}
