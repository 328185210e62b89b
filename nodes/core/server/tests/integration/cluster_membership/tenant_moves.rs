//! Tests of moving data while calls are in progress: a tenant's move to another shard that fails
//! halfway, and a replica that is removed from a node and later returns.

use proto::v1::{
    AddShardsRequest, ApplyRequest, Command, CommandId, DropTenant, EndCause, EndLeg, FreezeTenant,
    GetQueueRequest, InstallTenant, ListCallsRequest, MoveLeaderRequest, MoveTenantRequest,
    OfferCall, SourceFile, StreamRecordsRequest, Submission, SubmitRequest, TenancyReply,
    TenancyRequest, TenantRow, TenantShardStatus, WatchRequest, command, outcome, record,
    shard_client::ShardClient, tenancy_client::TenancyClient, tenancy_request::Change, watch_reply,
};

use tokio::task::JoinHandle;

use super::*;

const CONFIG_YAML: &str = "
kind: Number
name: '5000'
route: { queue: support }
---
kind: Queue
name: support
answer: on-entry
";

/// Sends one step of a tenant move to a shard, trying each node until the shard's leader answers.
/// If `change` is `None`, it only queries the tenant's status.
async fn tenancy_request(
    cluster: &ResizableTestCluster,
    among: &[usize],
    shard: u32,
    change: Option<Change>,
) -> TenancyReply {
    wait_until("the shard's leader answers", async || {
        for number in among {
            let Ok(mut client) =
                TenancyClient::connect(format!("http://{}", cluster.endpoint(*number))).await
            else {
                continue;
            };
            let request = TenancyRequest { shard, tenant: 1, change: change.clone() };
            if let Ok(reply) = client.change(request).await {
                return Some(reply.into_inner());
            }
        }
        None
    })
    .await
}

/// Repeats a step of a tenant move until the shard reports the tenant's state as `wanted`.
async fn wait_for_tenant_state(
    cluster: &ResizableTestCluster,
    among: &[usize],
    shard: u32,
    change: Option<Change>,
    wanted: TenantShardStatus,
) {
    wait_until("the tenant reaches the expected status", async || {
        let reply = tenancy_request(cluster, among, shard, change.clone()).await;
        (reply.standing() == wanted).then_some(())
    })
    .await;
}

async fn move_main(cluster: &ResizableTestCluster, to: u32) -> Result<(), Status> {
    let request = MoveTenantRequest { tenant: "main".into(), to, ..MoveTenantRequest::default() };
    cluster.cluster(1).await.expect("the node is reachable").move_tenant(request).await.map(drop)
}

fn main_row(view: &ClusterView) -> Option<TenantRow> {
    view.tenants.iter().find(|row| row.number == 1).cloned()
}

/// Returns the callers in the queue, on whichever shard hosts the tenant.
async fn waiting_callers(cluster: &ResizableTestCluster) -> Vec<String> {
    wait_until("the queue can be read", async || {
        let mut admin =
            AdminClient::connect(format!("http://{}", cluster.endpoint(2))).await.ok()?;
        let queue = admin
            .get_queue(GetQueueRequest { name: "support".into(), limit: 0 })
            .await
            .ok()?
            .into_inner();
        Some(queue.waiting.into_iter().map(|call| call.caller).collect())
    })
    .await
}

/// Spawns a mock gateway that keeps a `Watch` gRPC stream open to the current leader of the
/// tenant's shard, so that the leader treats it as connected.
fn spawn_mock_gateway(cluster: &ResizableTestCluster) -> JoinHandle<()> {
    let endpoints: Vec<_> =
        (1..=5).map(|number| format!("http://{}", cluster.endpoint(number))).collect();
    tokio::spawn(async move {
        for endpoint in endpoints.iter().cycle() {
            sleep(Duration::from_millis(10)).await;
            let Ok(mut client) = ShardClient::connect(endpoint.clone()).await else { continue };
            let watch = WatchRequest {
                shard: 1,
                gateway: "g1".into(),
                incarnation: 7,
                sip: "127.0.0.1:5060".into(),
            };
            let Ok(orders) = client.watch(watch).await else { continue };
            let mut orders = orders.into_inner();
            while let Ok(Some(reply)) = orders.message().await {
                if matches!(reply.kind, Some(watch_reply::Kind::NotLeader(_))) {
                    break;
                }
            }
        }
    })
}

/// Submits a command as the mock gateway, retrying until it is accepted.
///
/// The shard rejects commands until the gateway's `Watch` stream is open. After a rejection the
/// retry uses a new command ID, because the old ID would return the same rejection.
async fn submit_until_accepted(
    cluster: &ResizableTestCluster,
    among: &[usize],
    number: u64,
    kind: command::Kind,
) {
    let mut number = number * 1_000;
    wait_until("the command is accepted", async || {
        for node in among {
            let Ok(mut client) =
                ShardClient::connect(format!("http://{}", cluster.endpoint(*node))).await
            else {
                continue;
            };
            match submit_once(&mut client, number, kind.clone()).await {
                Some(outcome::Result::Accepted(_)) => return Some(()),
                Some(outcome::Result::Rejection(_)) => number += 1,
                _ => {}
            }
        }
        None
    })
    .await;
}

async fn submit_once(
    client: &mut ShardClient<Channel>,
    number: u64,
    kind: command::Kind,
) -> Option<outcome::Result> {
    let id = Some(CommandId { sender: 9, number });
    let submission = Submission {
        shard: 1,
        id,
        command: Some(Command { kind: Some(kind) }),
        ..Submission::default()
    };
    let request = SubmitRequest { submissions: vec![submission] };
    let open =
        tokio_stream::StreamExt::chain(tokio_stream::iter([request]), tokio_stream::pending());
    let mut replies = client.submit(open).await.ok()?.into_inner();
    let reply = timeout(Duration::from_secs(2), replies.message()).await.ok()?.ok()??;
    reply.outcomes.into_iter().next()?.result
}

async fn offer_call(cluster: &ResizableTestCluster, among: &[usize], call: u64) {
    let offer = OfferCall {
        call,
        gateway: "g1".into(),
        incarnation: 7,
        number: "5000".into(),
        caller: format!("caller{call}"),
        ..OfferCall::default()
    };
    submit_until_accepted(cluster, among, call, command::Kind::OfferCall(offer)).await;
}

async fn apply_config(cluster: &ResizableTestCluster) {
    let file = SourceFile { name: "centre.yaml".into(), text: CONFIG_YAML.into() };
    let mut admin = AdminClient::connect(format!("http://{}", cluster.endpoint(1)))
        .await
        .expect("the node is reachable");
    let request = ApplyRequest { files: vec![file], by: "test".into(), ..ApplyRequest::default() };
    let applied = admin.apply(request).await.expect("the configuration is applied").into_inner();
    assert!(applied.errors.is_empty(), "{:?}", applied.errors);
}

async fn hang_up(cluster: &ResizableTestCluster, among: &[usize], call: u64) {
    let end = EndLeg { call, leg: 1, cause: EndCause::Hangup.into(), ..EndLeg::default() };
    submit_until_accepted(cluster, among, 100 + call, command::Kind::EndLeg(end)).await;
}

/// Waits until a node streams `count` CDRs from `cursor`. Returns their calls and the final cursor.
async fn streamed_calls(
    cluster: &ResizableTestCluster,
    number: usize,
    cursor: &str,
    count: usize,
) -> (Vec<u64>, String) {
    wait_until("the record stream has the calls", async || {
        let mut admin =
            AdminClient::connect(format!("http://{}", cluster.endpoint(number))).await.ok()?;
        let request = StreamRecordsRequest {
            cursor: cursor.into(),
            kinds: vec!["call".into()],
            ..StreamRecordsRequest::default()
        };
        let mut batches = admin.stream_records(request).await.ok()?.into_inner();
        let (mut calls, mut last) = (Vec::new(), cursor.to_owned());
        while let Some(batch) = batches.message().await.ok()? {
            assert!(!batch.pruned, "no records are missing");
            calls.extend(batch.records.into_iter().filter_map(|record| match record.kind {
                Some(record::Kind::Call(call)) => Some(call.call),
                _ => None,
            }));
            last = batch.cursor;
        }
        (calls.len() >= count).then_some((calls, last))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn move_to_failed_shard_is_rolled_back_and_retried() {
    let config = NodeConfig { arrival_max_ms: 1_500, ..NodeConfig::default() };
    let mut cluster = ResizableTestCluster::bootstrap(3, config).await;
    cluster.join(4, &[1]);
    cluster.join(5, &[2]);
    cluster
        .wait_for_view("the directory has five voters", |view| {
            (voters(view, 0).len() == 5 && is_stable(view)).then_some(())
        })
        .await;
    cluster
        .cluster(1)
        .await
        .expect("the node is reachable")
        .add_shards(AddShardsRequest { count: 1, by: "test".into() })
        .await
        .expect("adding the shard succeeds");
    // Wait for the new shard 2 to be placed on n1, n4 and n5. Stopping n4 and n5 later breaks its
    // quorum without affecting the tenant's shard 1.
    cluster
        .wait_for_view("shard 2 exists", |view| {
            (voters(view, 1) == [1, 2, 3] && voters(view, 2) == [1, 4, 5] && is_stable(view))
                .then_some(())
        })
        .await;
    apply_config(&cluster).await;
    let gateway = spawn_mock_gateway(&cluster);
    for call in 1..=3 {
        offer_call(&cluster, &[1, 2, 3], call).await;
    }
    let before = waiting_callers(&cluster).await;
    assert_eq!(before, ["caller1", "caller2", "caller3"]);

    // Simulate an interrupted move: only the first chunk of the tenant's state reaches the target
    // shard, which then loses its quorum.
    let chunk = InstallTenant {
        r#move: 1,
        bytes_total: 1_000,
        data: vec![7; 100],
        ..InstallTenant::default()
    };
    wait_for_tenant_state(
        &cluster,
        &[1, 4, 5],
        2,
        Some(Change::Install(chunk)),
        TenantShardStatus::Arriving,
    )
    .await;
    cluster.stop(4).await;
    cluster.stop(5).await;
    wait_until("the leader of shard 0 accepts the move", async || {
        move_main(&cluster, 2).await.ok()
    })
    .await;
    wait_for_tenant_state(
        &cluster,
        &[1, 2, 3],
        1,
        Some(Change::Seal(FreezeTenant { r#move: 1 })),
        TenantShardStatus::Sealed,
    )
    .await;

    // The move times out. The tenant stays on its shard and serves its callers while the target is
    // still down.
    cluster
        .wait_for_view("the move has failed", |view| {
            main_row(view).filter(|row| row.failing && row.shard == 1).map(drop)
        })
        .await;
    wait_for_tenant_state(&cluster, &[1, 2, 3], 1, None, TenantShardStatus::Lives).await;
    assert_eq!(waiting_callers(&cluster).await, before);
    offer_call(&cluster, &[1, 2, 3], 4).await;
    let moving = move_main(&cluster, 2)
        .await
        .expect_err("a second move is rejected while the first is unfinished");
    assert!(moving.message().contains("is already moving"), "{moving}");
    // Send a delayed request to freeze the tenant (`Seal`) for the failed move, as a paused former
    // leader might. The tenant must stay active.
    let late =
        tenancy_request(&cluster, &[1, 2, 3], 1, Some(Change::Seal(FreezeTenant { r#move: 1 })))
            .await;
    assert_eq!((late.standing(), late.r#move), (TenantShardStatus::Lives, 1));

    // When the target shard regains its quorum, it discards the partial copy of the tenant, and the
    // move can be retried.
    cluster.restart_from_disk(4);
    cluster.restart_from_disk(5);
    cluster
        .wait_for_view("no move is in progress", |view| {
            main_row(view)
                .filter(|row| !row.failing && row.moving_to == 0 && row.shard == 1)
                .map(drop)
        })
        .await;
    let target_status = tenancy_request(&cluster, &[1, 4, 5], 2, None).await;
    assert_eq!((target_status.standing(), target_status.r#move), (TenantShardStatus::Gone, 1));
    hang_up(&cluster, &[1, 2, 3], 1).await;
    wait_until("the retried move is accepted", async || move_main(&cluster, 2).await.ok()).await;
    cluster
        .wait_for_view("the tenant has moved to shard 2", |view| {
            main_row(view)
                .filter(|row| row.shard == 2 && row.moving_from == 0 && row.moving_to == 0)
                .map(drop)
        })
        .await;
    assert_eq!(waiting_callers(&cluster).await, ["caller2", "caller3", "caller4"]);
    let gone = tenancy_request(
        &cluster,
        &[1, 2, 3],
        1,
        Some(Change::Drop(DropTenant { r#move: 1, undo: true })),
    )
    .await;
    assert_eq!(
        (gone.standing(), gone.r#move),
        (TenantShardStatus::Gone, 2),
        "a late undo does not reactivate the tenant"
    );

    // The tenant's call detail records are now split over two shards. n2 and n4 each host only one
    // of these shards, but both must stream all records.
    hang_up(&cluster, &[1, 4, 5], 2).await;
    let mut cursors = Vec::new();
    for number in [2, 4] {
        let (mut calls, cursor) = streamed_calls(&cluster, number, "", 2).await;
        calls.sort_unstable();
        assert_eq!(calls, [1, 2], "n{number} streams the records of both shards");
        cursors.push(cursor);
    }
    hang_up(&cluster, &[1, 4, 5], 3).await;
    // A record stream cursor from one node can be used to resume at another node.
    assert_eq!(streamed_calls(&cluster, 4, &cursors[0], 1).await.0, [3]);
    assert_eq!(streamed_calls(&cluster, 2, &cursors[1], 1).await.0, [3]);
    gateway.abort();
    cluster.stop_all().await;
}

async fn wait_for_voters(cluster: &ResizableTestCluster, nodes: &[u64]) {
    cluster
        .wait_for_view("the shard has moved", |view| {
            (voters(view, 1) == nodes && is_stable(view)).then_some(())
        })
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn returning_replica_has_earlier_records() {
    let mut cluster = ResizableTestCluster::bootstrap(3, NodeConfig::default()).await;
    cluster.join(4, &[1]);
    cluster
        .wait_for_view("n4 has joined", |view| {
            (state_of(view, "n4") == "active" && is_stable(view)).then_some(())
        })
        .await;
    apply_config(&cluster).await;
    let gateway = spawn_mock_gateway(&cluster);
    offer_call(&cluster, &[1, 2, 3], 1).await;
    hang_up(&cluster, &[1, 2, 3], 1).await;
    // Move n2's replica to n4 and back. In between, n2 restarts without the replica.
    cluster
        .change_node(1, "n2", NodeDesiredState::Drained, false)
        .await
        .expect("n2 can be drained because three nodes remain");
    wait_for_voters(&cluster, &[1, 3, 4]).await;
    wait_until("n2 has deleted its tenant shard replica", async || {
        let description = cluster.describe(2).await?;
        description.replicas.iter().all(|replica| replica.shard == 0).then_some(())
    })
    .await;
    cluster.stop(2).await;
    cluster.start(2);
    wait_until("n2 has restarted", async || cluster.describe(2).await.filter(|now| now.life == 2))
        .await;
    cluster
        .wait_for_view("n2 is registered", |view| {
            (view.nodes.iter().all(|node| node.up) && is_stable(view)).then_some(())
        })
        .await;
    cluster
        .change_node(1, "n2", NodeDesiredState::Unspecified, false)
        .await
        .expect("the node request is cancelled");
    cluster
        .change_node(1, "n4", NodeDesiredState::Drained, false)
        .await
        .expect("n4 can be drained because three nodes remain");
    wait_for_voters(&cluster, &[1, 2, 3]).await;
    let lead = MoveLeaderRequest { shard: 1, to: "n2".into(), by: "test".into() };
    cluster
        .cluster(1)
        .await
        .expect("the node is reachable")
        .move_lead(lead)
        .await
        .expect("the leadership transfer to n2 is accepted");
    // Ask n2, the new leader, for the ended calls. Its local records must still include the call
    // from before its replica was removed.
    let ended = wait_until("n2 leads shard 1", async || {
        let about = ListCallsRequest { ended: true, limit: 10, ..ListCallsRequest::default() };
        let about = Some(proto::v1::peer_query_request::PeerQuery::Calls(about));
        let mut query =
            QueryClient::connect(format!("http://{}", cluster.endpoint(2))).await.ok()?;
        let reply =
            query.ask(proto::v1::PeerQueryRequest { shard: 1, about }).await.ok()?.into_inner();
        match reply.about {
            Some(proto::v1::peer_query_reply::PeerQueryResult::Calls(list)) => Some(list.calls),
            _ => None,
        }
    })
    .await;
    assert_eq!(ended.iter().map(|call| call.caller.as_str()).collect::<Vec<_>>(), ["caller1"]);
    gateway.abort();
    cluster.stop_all().await;
}
