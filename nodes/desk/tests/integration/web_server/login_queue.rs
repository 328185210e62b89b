//! Tests the logins of a whole office, which all come from one address.

use std::collections::BTreeSet;

use futures::future::join_all;
use tokio::sync::Semaphore;

use super::*;

/// Gets a permit for each login with the password `slow`, which the fake nodes never answer.
pub(super) static SLOW_LOGINS_STARTED: Semaphore = Semaphore::const_new(0);

/// Sends a request without a session, and returns its HTTP status and its body.
async fn anonymous(desk: SocketAddr, method: &str, body: Value) -> (String, Value) {
    let headers = same_origin_headers(desk, "");
    let (head, body) = post(desk, method, &body, &headers).await;
    (head.split(' ').nth(1).unwrap_or_default().to_owned(), body)
}

async fn log_in(desk: SocketAddr, name: &str, password: &str) -> (String, Value) {
    anonymous(desk, "Desk/LogIn", json!({ "name": name, "password": password })).await
}

async fn start_cluster() -> (SocketAddr, [RunningFakeNode; 2]) {
    let addresses = [unused_address(), unused_address()];
    let nodes = [start_node("n1", addresses[0]), start_node("n2", addresses[1])];
    for address in addresses {
        drop(connect(address).await);
    }
    (start_desk(&addresses).await, nodes)
}

#[tokio::test]
async fn office_logs_in_at_once_on_all_nodes() {
    let (desk, _nodes) = start_cluster().await;
    let agents = (0..400).map(async |number| {
        let name = format!("agent{number}");
        assert_eq!(anonymous(desk, "Desk/ListLogIns", json!({})).await.0, "200");
        assert_eq!(anonymous(desk, "Desk/BeginLogIn", json!({})).await.0, "200");
        if number % 10 == 0 {
            assert_eq!(log_in(desk, &name, "typo").await.0, "401");
        }
        let (status, session) = log_in(desk, &name, "which node").await;
        assert_eq!(status, "200", "{session}");
        session["title"].to_string()
    });
    let nodes: BTreeSet<_> = join_all(agents).await.into_iter().collect();
    assert_eq!(nodes.len(), 2);

    // The failures of one user must add up on one node, however the name is written.
    let mut nodes = BTreeSet::new();
    for name in ["anna", " anna", "anna ", "anna@default", "anna@a", "anna@b", "anna@c"] {
        nodes.insert(log_in(desk, name, "which node").await.1["title"].to_string());
    }
    assert_eq!(nodes.len(), 1);
}

#[tokio::test]
async fn address_that_the_nodes_throttle_is_refused_by_the_desk() {
    let (desk, _nodes) = start_cluster().await;
    for number in 0..300 {
        let (_, error) = log_in(desk, &format!("agent{number}"), "throttled").await;
        assert_eq!(error["message"], "too many failed logins");
    }
    assert_eq!(log_in(desk, "anna", "secret").await.0, "429");
}

#[tokio::test]
async fn login_that_is_too_large_to_queue_is_rejected() {
    let (desk, _nodes) = start_cluster().await;
    let (status, error) = log_in(desk, "anna", &"x".repeat(8 << 10)).await;
    assert_eq!(status, "400", "{error}");
}

#[tokio::test]
async fn tenant_logs_in_while_another_has_a_backlog() {
    let (desk, _nodes) = start_cluster().await;
    for number in 0..200 {
        tokio::spawn(async move { log_in(desk, &format!("agent{number}@large"), "slow").await });
    }
    let started = timeout(TIMEOUT, SLOW_LOGINS_STARTED.acquire_many(12)).await;
    started.expect("six logins reach each node").expect("the semaphore is open").forget();

    // The backlog would take minutes, because each of its logins must time out.
    let (status, _) =
        timeout(TIMEOUT, log_in(desk, "anna@small", "secret")).await.expect("in time");
    assert_eq!(status, "200");
    assert!(SLOW_LOGINS_STARTED.available_permits() < 100, "the others wait in the desk");
}
