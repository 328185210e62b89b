//! Tests of external routers, the gRPC services that select an agent for queues with `strategy:
//! external`. The mock router answers correctly, times out, fails, or returns invalid agents.

use std::net::SocketAddr;

use proto::v1::{
    AgentChoice, ExternalServiceRequest,
    agent_chooser_server::{AgentChooser, AgentChooserServer},
};
use tonic::{Request, Response, Status, transport::server::TcpIncoming};

use super::*;

/// A mock agent selection service whose behaviour depends on the queue's name.
struct MockRoutingService;

#[tonic::async_trait]
impl AgentChooser for MockRoutingService {
    async fn choose(
        &self,
        request: Request<ExternalServiceRequest>,
    ) -> Result<Response<AgentChoice>, Status> {
        let ask = request.into_inner();
        let agents = match ask.queue.as_str() {
            // Prefer the agent that the built-in strategy would choose last.
            "good" => ask.candidates.into_iter().rev().map(|candidate| candidate.agent).collect(),
            "nonsense" => vec![String::new(), "nobody".into(), "x".repeat(10_000), "anna\0".into()],
            "broken" => return Err(Status::internal("no")),
            _ => std::future::pending().await,
        };
        Ok(Response::new(AgentChoice { agents }))
    }
}

async fn serve() -> SocketAddr {
    let listener =
        tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a loopback port is free");
    let address = listener.local_addr().expect("the socket has a local address");
    let server = tonic::transport::Server::builder()
        .add_service(AgentChooserServer::new(MockRoutingService))
        .serve_with_incoming(TcpIncoming::from(listener));
    tokio::spawn(server);
    address
}

fn config_yaml(address: SocketAddr) -> String {
    let mut text = String::new();
    let queues = ["good", "silent", "nonsense", "broken"];
    for (number, queue) in (5001..).zip(queues) {
        text += &format!(
            "kind: Number\nname: '{number}'\nroute: {{ queue: {queue} }}\n---\nkind: Queue\nname: {queue}\n\
             strategy: external\nchooser: {{ endpoint: 'http://{address}', deadline_ms: 1000 }}\n---\n"
        );
    }
    let member = queues.map(|queue| format!("{{ name: {queue} }}")).join(", ");
    for agent in ["anna", "bert"] {
        text += &format!(
            "kind: Agent\nname: {agent}\ncontact: sip:{agent}@127.0.0.1:15080\nqueues: [{member}]\nstart: ready\n---\n"
        );
    }
    text
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn external_router_chooses_agent_with_builtin_fallback() {
    let mut cluster = ThreeNodeCluster::start().await;
    apply(&cluster, config_yaml(serve().await).trim_end_matches("---\n")).await;
    let leader = cluster.leader(&[0, 1, 2]).await;
    let (mut gateway, _) = MockGateway::attach(&cluster.nodes[leader].endpoint, 0)
        .await
        .expect("the stream is attached");
    for (call, number, agent, cause) in [
        (1, "5001", "bert", "chooser"),
        (2, "5002", "anna", ""),
        (3, "5003", "anna", ""),
        (4, "5004", "anna", ""),
    ] {
        gateway.submit_accepted(offer_to(number, call)).await;
        let ring = gateway.next_order(call, 2).await;
        assert!(
            matches!(&ring, order::LegInstruction::Ring(ring) if ring.agent == agent),
            "call {call} rings the expected agent: {ring:?}"
        );
        gateway.submit_accepted(end(call, 1, EndCause::Hangup)).await;
        gateway.submit_accepted(end(call, 2, EndCause::Ordered)).await;
        let request = GetCallRequest { call: format!("{call:016x}") };
        let explained = cluster
            .admin(leader)
            .await
            .expect("the node is reachable")
            .explain_call(request)
            .await
            .expect("the call explanation is returned");
        let causes: Vec<_> = explained
            .into_inner()
            .records
            .into_iter()
            .filter_map(|record| match record.kind {
                Some(record::Kind::Decision(decision)) => Some(decision.cause),
                _ => None,
            })
            .collect();
        assert_eq!(causes, [cause], "call {call} records the expected routing cause");
    }
    for index in 0..3 {
        cluster.stop(index).await;
    }
}
