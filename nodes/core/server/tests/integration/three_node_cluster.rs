//! Tests of an in-process three-node cluster with real disks and gRPC. The tests use it through the
//! same APIs as a SIP gateway and an administrator.

use std::{sync::Arc, time::Duration};

use crate::in_process_node::{InProcessNode, TEST_TIMEOUT, free_addresses, wait_until};
use node::NodeConfig;
use proto::v1::{
    AgentChange, AnswerLeg, ApplyRequest, CallOutcome, ChangeAgentRequest, Command, CommandId,
    EndCause, EndLeg, GetCallRequest, GetDocumentsRequest, GetQueueRequest, GetStatusRequest,
    ListShardsRequest, OfferCall, Order, PeerQueryRequest, SourceFile, Submission, SubmitRequest,
    WatchRequest, admin_client::AdminClient, command, document, order, outcome, peer_query_reply,
    peer_query_request, query_client::QueryClient, record, shard_client::ShardClient, watch_reply,
};
use tokio::{sync::mpsc, time::timeout};
use tokio_stream::{StreamExt as _, wrappers::ReceiverStream};
use tonic::transport::Channel;

mod agent_calls;
mod agent_desktop_api;
mod api_tokens;
mod call_actions;
mod cdr_streaming;
mod config_history;
mod desk_tabs;
mod external_routing;
mod gateway_config_updates;
mod ivr_http_lookups;
mod live_cluster_status;
mod login_passwords;
mod multi_tenancy;
mod plain_queries;
mod recordings;
mod slow_gateway_limits;
mod sso;
mod team_access;
mod transcript_access;

const CONFIG_YAML: &str = "
kind: Number
name: '5000'
route: { queue: support }
---
kind: Queue
name: support
answer: on-entry
---
kind: Agent
name: anna
contact: sip:anna@127.0.0.1:15080
queues: [{ name: support }]
start: ready
";

struct TestClusterNode {
    endpoint: String,
    running: Option<InProcessNode>,
}

struct ThreeNodeCluster {
    nodes: Vec<TestClusterNode>,
    peers: Vec<String>,
    dir: Arc<tempfile::TempDir>,
    config: NodeConfig,
}

impl ThreeNodeCluster {
    async fn start() -> Self {
        Self::start_with(NodeConfig::default()).await
    }

    /// Starts the cluster with the settings in `config`.
    async fn start_with(config: NodeConfig) -> Self {
        let endpoints = free_addresses(3);
        let peers: Vec<_> =
            (1..).zip(&endpoints).map(|(number, at)| format!("n{number}={at}")).collect();
        let dir = Arc::new(tempfile::tempdir().expect("the temporary directory is created"));
        let nodes = (0..3)
            .map(|index| start(&config, index, &peers, &dir, endpoints[index].clone()))
            .collect();
        let led = config.tenant_shards + 1;
        let cluster = Self { nodes, peers, dir, config };
        wait_until("all shards have leaders", async || {
            let status =
                cluster.admin(0).await?.get_status(GetStatusRequest {}).await.ok()?.into_inner();
            (status.shards_led == led && !status.cluster.is_empty()).then_some(())
        })
        .await;
        cluster
    }

    async fn admin(&self, index: usize) -> Option<AdminClient<Channel>> {
        AdminClient::connect(format!("http://{}", self.nodes[index].endpoint)).await.ok()
    }

    async fn leader(&self, among: &[usize]) -> usize {
        wait_until("shard 1 has a leader", async || {
            for &index in among {
                let Some(mut admin) = self.admin(index).await else { continue };
                let Ok(shards) = admin.list_shards(ListShardsRequest {}).await else { continue };
                let leader =
                    shards.into_inner().shards.into_iter().find(|shard| shard.id == 1)?.leader;
                let found =
                    leader.strip_prefix('n').and_then(|number| number.parse::<usize>().ok())? - 1;
                if among.contains(&found) {
                    return Some(found);
                }
            }
            None
        })
        .await
    }

    async fn stop(&mut self, index: usize) {
        self.nodes[index].running.take().expect("the node is running").stop().await;
    }

    fn restart(&mut self, index: usize) {
        let endpoint = self.nodes[index].endpoint.clone();
        self.nodes[index] = start(&self.config, index, &self.peers, &self.dir, endpoint);
    }
}

fn start(
    config: &NodeConfig,
    index: usize,
    peers: &[String],
    dir: &Arc<tempfile::TempDir>,
    endpoint: String,
) -> TestClusterNode {
    let id = format!("n{}", index + 1);
    let config =
        NodeConfig { dir: dir.path().join(&id), id, peers: peers.to_vec(), ..config.clone() };
    TestClusterNode { endpoint, running: Some(InProcessNode::start_in(config, dir)) }
}

/// A mock SIP gateway that submits commands and receives the leader's instructions for each call
/// leg (`Order` messages).
struct MockGateway {
    requests: mpsc::Sender<SubmitRequest>,
    outcomes: tonic::Streaming<proto::v1::SubmitReply>,
    orders: tonic::Streaming<proto::v1::WatchReply>,
    number: u64,
}

const INCARNATION: u64 = 77;

impl MockGateway {
    async fn attach(endpoint: &str, number: u64) -> Option<(Self, Vec<Order>)> {
        let mut client = ShardClient::connect(format!("http://{endpoint}")).await.ok()?;
        let watch = WatchRequest {
            shard: 1,
            gateway: "g1".into(),
            incarnation: INCARNATION,
            sip: "127.0.0.1:5060".into(),
        };
        let mut orders = client.watch(watch).await.ok()?.into_inner();
        let mut initial_orders = Vec::new();
        loop {
            match timeout(Duration::from_secs(3), orders.next()).await.ok()??.ok()?.kind? {
                watch_reply::Kind::Orders(more) => initial_orders.extend(more.orders),
                watch_reply::Kind::InSync(_) => break,
                watch_reply::Kind::KeepAlive(_) => {}
                watch_reply::Kind::NotLeader(_) => return None,
            }
        }
        let (requests, receiver) = mpsc::channel(16);
        let outcomes = client.submit(ReceiverStream::new(receiver)).await.ok()?.into_inner();
        Some((Self { requests, outcomes, orders, number }, initial_orders))
    }

    async fn submit(&mut self, kind: command::Kind) -> outcome::Result {
        self.number += 1;
        let id = Some(CommandId { sender: 9, number: self.number });
        let submission = Submission {
            shard: 1,
            id,
            settled_below: 0,
            command: Some(Command { kind: Some(kind) }),
            trace: None,
        };
        self.requests
            .send(SubmitRequest { submissions: vec![submission] })
            .await
            .expect("the stream is open");
        let reply = timeout(TEST_TIMEOUT, self.outcomes.next())
            .await
            .expect("the command is answered before the timeout")
            .expect("the stream is open")
            .expect("the Submit stream returns no error");
        reply
            .outcomes
            .into_iter()
            .next()
            .and_then(|outcome| outcome.result)
            .expect("the reply contains an outcome")
    }

    async fn submit_accepted(&mut self, kind: command::Kind) {
        let result = self.submit(kind).await;
        assert!(matches!(result, outcome::Result::Accepted(_)), "{result:?}");
    }

    async fn next_order(&mut self, call: u64, leg: u32) -> order::LegInstruction {
        loop {
            let reply = timeout(TEST_TIMEOUT, self.orders.next())
                .await
                .expect("a leg order arrives before the timeout")
                .expect("the stream is open")
                .expect("the Watch stream returns no error");
            if let Some(watch_reply::Kind::Orders(orders)) = reply.kind
                && let Some(order) =
                    orders.orders.into_iter().find(|order| order.call == call && order.leg == leg)
            {
                return order.want.expect("the leg order has a desired state");
            }
        }
    }
}

fn offer(call: u64) -> command::Kind {
    offer_to("5000", call)
}

fn offer_to(number: &str, call: u64) -> command::Kind {
    command::Kind::OfferCall(OfferCall {
        call,
        gateway: "g1".into(),
        incarnation: INCARNATION,
        number: number.into(),
        caller: format!("caller{call}"),
        ..OfferCall::default()
    })
}

fn end(call: u64, leg: u32, cause: EndCause) -> command::Kind {
    command::Kind::EndLeg(EndLeg { call, leg, cause: cause.into(), ..EndLeg::default() })
}

async fn waiting_callers(cluster: &ThreeNodeCluster, index: usize) -> Vec<String> {
    wait_until("the queue can be read", async || {
        let request = GetQueueRequest { name: "support".into(), limit: 0 };
        let queue = cluster.admin(index).await?.get_queue(request).await.ok()?.into_inner();
        Some(queue.waiting.into_iter().map(|call| call.caller).collect())
    })
    .await
}

async fn apply(cluster: &ThreeNodeCluster, text: &str) {
    let file = SourceFile { name: "centre.yaml".into(), text: text.into() };
    let request = ApplyRequest { files: vec![file], by: "test".into(), ..ApplyRequest::default() };
    // Any node accepts the request, because a follower forwards it to the leader.
    let reply = cluster
        .admin(1)
        .await
        .expect("the node is reachable")
        .apply(request)
        .await
        .expect("the configuration is applied")
        .into_inner();
    assert!(reply.errors.is_empty(), "{:?}", reply.errors);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn call_is_answered_ended_and_explained() {
    let mut cluster = ThreeNodeCluster::start().await;
    apply(&cluster, CONFIG_YAML).await;
    let leader = cluster.leader(&[0, 1, 2]).await;
    let (mut gateway, initial_orders) = MockGateway::attach(&cluster.nodes[leader].endpoint, 0)
        .await
        .expect("the stream is attached");
    assert!(initial_orders.is_empty());
    gateway.submit_accepted(offer(1)).await;
    // The gateway is told to ring anna's phone (leg 2 of call 1) as soon as the call is queued.
    let ring = gateway.next_order(1, 2).await;
    assert!(matches!(&ring, order::LegInstruction::Ring(ring) if ring.agent == "anna"), "{ring:?}");
    gateway
        .submit_accepted(command::Kind::AnswerLeg(AnswerLeg {
            call: 1,
            leg: 2,
            passport: vec![1],
            ..AnswerLeg::default()
        }))
        .await;
    gateway.submit_accepted(end(1, 1, EndCause::Hangup)).await;
    gateway.submit_accepted(end(1, 2, EndCause::Ordered)).await;
    let mut admin = cluster.admin((leader + 1) % 3).await.expect("the node is reachable");
    let request = GetCallRequest { call: format!("{:016x}", 1) };
    let explained = admin
        .explain_call(request.clone())
        .await
        .expect("the call explanation is returned")
        .into_inner();
    let kinds: Vec<_> =
        explained.records.iter().filter_map(|record| record.kind.as_ref()).collect();
    assert!(
        kinds.iter().any(
            |kind| matches!(kind, record::Kind::Decision(decision) if decision.chosen == "anna")
        )
    );
    let ended: Vec<_> = kinds.iter().filter(|kind| matches!(kind, record::Kind::Call(_))).collect();
    assert_eq!(ended.len(), 1, "the call has exactly one CDR");
    let call = admin.get_call(request).await.expect("the lookup succeeds").into_inner();
    assert_eq!(call.record.expect("the ended call has a CDR").outcome(), CallOutcome::Completed);
    for index in 0..3 {
        cluster.stop(index).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn apply_stores_time_zones_but_hides_them() {
    let mut cluster = ThreeNodeCluster::start().await;
    apply(
        &cluster,
        "kind: Schedule\nname: office\nzone: Europe/Berlin\nhours: mon-fri 09:00-17:00\n",
    )
    .await;
    let present = wait_until("the leader of shard 0 answers", async || {
        for node in &cluster.nodes {
            let about =
                Some(peer_query_request::PeerQuery::Documents(GetDocumentsRequest::default()));
            let mut query = QueryClient::connect(format!("http://{}", node.endpoint)).await.ok()?;
            if let Ok(reply) = query.ask(PeerQueryRequest { shard: 0, about }).await {
                return reply.into_inner().about;
            }
        }
        None
    })
    .await;
    let peer_query_reply::PeerQueryResult::Documents(present) = present else {
        panic!("{present:?}")
    };
    let zones: Vec<_> = present
        .documents
        .iter()
        .filter_map(|document| match &document.kind {
            Some(document::Kind::Zone(zone)) => Some((zone.name.as_str(), zone.changes.len())),
            _ => None,
        })
        .collect();
    assert_eq!(zones, [("Europe/Berlin", 160)]);
    let mut admin = cluster.admin(0).await.expect("the node is reachable");
    let shown = admin
        .get_documents(GetDocumentsRequest::default())
        .await
        .expect("the configuration is returned")
        .into_inner();
    assert_eq!(shown.documents.len(), 1, "{:?}", shown.documents);
    assert!(
        shown.yaml.contains("kind: Schedule") && !shown.yaml.contains("kind: Zone"),
        "{}",
        shown.yaml
    );
    for index in 0..3 {
        cluster.stop(index).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn large_invalid_file_is_rejected_without_blocking_requests() {
    const INVALID_DOCUMENTS: usize = 40_000;
    let mut cluster = ThreeNodeCluster::start().await;
    let text = "kind: Queue\nname: q\nstrategy: fastest\n---\n".repeat(INVALID_DOCUMENTS);
    let file = SourceFile { name: "wrong.yaml".into(), text };
    let request = ApplyRequest { files: vec![file], by: "test".into(), ..ApplyRequest::default() };
    let mut admin = cluster.admin(0).await.expect("the node is reachable");
    let mut applied = tokio::spawn(async move { admin.apply(request).await });
    // Check that the nodes keep answering while the large YAML file is validated. Each node has
    // only one gRPC thread, which validation must not block.
    let mut answers = vec![0; 3];
    let refused = loop {
        for (index, answers) in answers.iter_mut().enumerate() {
            let mut admin = cluster.admin(index).await.expect("the node is reachable");
            admin.list_shards(ListShardsRequest {}).await.expect("the request succeeds");
            *answers += 1;
        }
        if applied.is_finished() {
            break (&mut applied)
                .await
                .expect("the apply task does not panic")
                .expect("the request succeeds")
                .into_inner();
        }
    };
    assert_eq!(refused.errors.len().min(INVALID_DOCUMENTS), refused.errors.len());
    assert!(
        refused.errors.iter().any(|error| error.message.contains("fastest")),
        "{:?}",
        refused.errors.first()
    );
    assert!(answers.iter().all(|answers| *answers > 2), "{answers:?}");
    for index in 0..3 {
        cluster.stop(index).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn queue_survives_failover_and_full_restart() {
    let mut cluster = ThreeNodeCluster::start().await;
    apply(&cluster, CONFIG_YAML).await;
    let change = ChangeAgentRequest {
        name: "anna".into(),
        change: AgentChange::NotReady.into(),
        reason: "lunch".into(),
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
    let (mut gateway, _) = MockGateway::attach(&cluster.nodes[leader].endpoint, 0)
        .await
        .expect("the stream is attached");
    for call in 1..=20 {
        gateway.submit_accepted(offer(call)).await;
    }
    let before = waiting_callers(&cluster, 0).await;
    assert_eq!(before.len(), 20);

    cluster.stop(leader).await;
    let others: Vec<_> = (0..3).filter(|&index| index != leader).collect();
    let next = cluster.leader(&others).await;
    assert_eq!(waiting_callers(&cluster, next).await, before);
    let (mut gateway, initial_orders) =
        wait_until("the gateway attaches to the new leader", async || {
            MockGateway::attach(&cluster.nodes[next].endpoint, 100).await
        })
        .await;
    assert_eq!(initial_orders.len(), 20, "the new leader resends the order of every leg");
    // Retrying the first command returns its original outcome and does not create a second call.
    gateway.number = 0;
    gateway.submit_accepted(offer(1)).await;
    gateway.number = 200;
    gateway.submit_accepted(end(3, 1, EndCause::Hangup)).await;
    let mut expected = before;
    expected.retain(|caller| caller != "caller3");

    for index in others {
        cluster.stop(index).await;
    }
    for index in 0..3 {
        cluster.restart(index);
    }
    let found = cluster.leader(&[0, 1, 2]).await;
    assert_eq!(waiting_callers(&cluster, found).await, expected);
    for index in 0..3 {
        cluster.stop(index).await;
    }
}
