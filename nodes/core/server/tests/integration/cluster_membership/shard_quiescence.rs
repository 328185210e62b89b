use super::*;

const QUIESCE_TIMEOUT: Duration = Duration::from_secs(20);

async fn wait_until_quiesced(cluster: &ResizableTestCluster, nodes: &[usize], what: &str) {
    for number in nodes {
        let last = std::cell::RefCell::new(None);
        let result = timeout(QUIESCE_TIMEOUT, async {
            loop {
                if let Some(held) = cluster.describe(*number).await {
                    let mut tenants = held.replicas.iter().filter(|replica| replica.shard != 0);
                    if held.replicas.len() > 1 && tenants.all(|replica| replica.asleep) {
                        return;
                    }
                    last.replace(Some(held.replicas));
                }
                sleep(Duration::from_millis(50)).await;
            }
        });
        if result.await.is_ok() {
            continue;
        }
        let mut active = Vec::new();
        for other in nodes {
            let held = cluster.describe(*other).await.map(|held| held.replicas).unwrap_or_default();
            let held = held.into_iter().filter(|replica| !replica.asleep);
            active.extend(held.map(|replica| (*other, replica.shard, replica.leads, replica.last)));
        }
        panic!(
            "{what}: the shards of n{number} did not quiesce: {:?}; active replicas (node, shard, leads, last index): {active:?}",
            last.borrow()
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn idle_shards_quiesce_again_after_node_restart() {
    let mut cluster = ResizableTestCluster::bootstrap(
        3,
        NodeConfig { tenant_shards: 8, ..NodeConfig::default() },
    )
    .await;
    wait_until_quiesced(&cluster, &[1, 2, 3], "after bootstrap").await;
    cluster.stop(2).await;
    cluster
        .wait_for_view("the other nodes lead all shards", |view| {
            view.shards.iter().all(|shard| shard.leader != 0 && shard.leader != 2).then_some(())
        })
        .await;
    cluster.start(2);
    wait_until_quiesced(&cluster, &[1, 2, 3], "after the node returns").await;
    cluster.stop_all().await;
}
