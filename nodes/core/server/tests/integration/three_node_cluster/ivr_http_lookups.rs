//! Tests of an IVR flow's HTTP lookup, with a secret header and with a service that times out.

use std::net::SocketAddr;

use axum::{Router, extract::Path as Caller, http::HeaderMap, routing::get};
use proto::v1::{ListSecretsRequest, SecretValue, SetSecretRequest, secrets_client::SecretsClient};

use super::*;

/// The mock CRM's HTTP handler. It returns the customer tier `gold` if the `X-Key` header holds the
/// secret, and never responds for `caller2`.
async fn customer(Caller(caller): Caller<String>, headers: HeaderMap) -> String {
    if caller == "caller2" {
        std::future::pending::<()>().await;
    }
    let has_secret = headers.get("x-key").is_some_and(|key| key == "hush");
    format!(r#"{{ "tier": "{}", "name": "Ada" }}"#, if has_secret { "gold" } else { "none" })
}

async fn serve() -> SocketAddr {
    let listener =
        tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a loopback port is free");
    let address = listener.local_addr().expect("the socket has a local address");
    let router = Router::new().route("/callers/{caller}", get(customer));
    tokio::spawn(async move { axum::serve(listener, router).await });
    address
}

fn config_yaml(address: SocketAddr) -> String {
    let mut text = format!(
        "kind: Number\nname: '5001'\nroute: {{ flow: front }}\n---\nkind: Flow\nname: front\nsteps:\n\
         - look-up: http://{address}/callers/{{caller}}\n  headers: {{ X-Key: {{ secret: crm }} }}\n  within: 1s\n  \
         keep: {{ tier: tier, caller-name: name }}\n  otherwise: {{ queue: late }}\n\
         - {{ when: {{ kept: {{ tier: gold }} }}, queue: gold }}\n- queue: late\n"
    );
    for (queue, agent) in [("gold", "anna"), ("late", "bert")] {
        text += &format!(
            "---\nkind: Queue\nname: {queue}\n---\nkind: Agent\nname: {agent}\ncontact: sip:{agent}@127.0.0.1:15080\n\
             queues: [{queue}]\nstart: ready\n"
        );
    }
    text
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn http_lookup_routes_call_and_falls_back_on_timeout() {
    let mut cluster = ThreeNodeCluster::start().await;
    let mut secrets = SecretsClient::connect(format!("http://{}", cluster.nodes[2].endpoint))
        .await
        .expect("the node is reachable");
    let value = Some(SecretValue { text: "hush".into(), ..SecretValue::default() });
    secrets
        .set(SetSecretRequest { name: "crm".into(), value, by: "anna".into() })
        .await
        .expect("the secret is set");
    let listed = secrets
        .list(ListSecretsRequest {})
        .await
        .expect("the list request succeeds")
        .into_inner()
        .secrets;
    assert_eq!(
        listed.iter().map(|row| (row.name.as_str(), row.by.as_str())).collect::<Vec<_>>(),
        [("crm", "anna")]
    );
    apply(&cluster, &config_yaml(serve().await)).await;

    let leader = cluster.leader(&[0, 1, 2]).await;
    let (mut gateway, _) = MockGateway::attach(&cluster.nodes[leader].endpoint, 0)
        .await
        .expect("the stream is attached");
    for (call, agent, name) in [(1, "anna", "Ada"), (2, "bert", "")] {
        gateway.submit_accepted(offer_to("5001", call)).await;
        let ring = gateway.next_order(call, 2).await;
        assert!(
            matches!(&ring, order::LegInstruction::Ring(ring) if ring.agent == agent && ring.caller_name == name),
            "{ring:?}"
        );
    }
    for index in 0..3 {
        cluster.stop(index).await;
    }
}
