//! Tests of API tokens across nodes: permissions, forwarding, rate limits, auditing and revocation.

use proto::v1::{
    CreateTokenRequest, GetSessionRequest, ListAuditRequest, ListTokensRequest,
    ListWallboardsRequest, RevokeTokenRequest, Session, StreamRecordsRequest, WatchDeskRequest,
    audit_trail_client::AuditTrailClient, tokens_client::TokensClient,
};
use tonic::{Code, Response, Status, Streaming};

use super::{
    agent_desktop_api::{desk, with_session},
    *,
};

async fn channel(cluster: &ThreeNodeCluster, index: usize) -> Channel {
    let endpoint = Channel::from_shared(format!("http://{}", cluster.nodes[index].endpoint));
    endpoint.expect("the address is a valid URI").connect().await.expect("the node is running")
}

fn code<T>(result: Result<Response<T>, Status>) -> Code {
    result.err().map_or(Code::Ok, |status| status.code())
}

fn admin_token(name: &str, requests_per_minute: u32) -> CreateTokenRequest {
    CreateTokenRequest {
        name: name.into(),
        role: "admin".into(),
        requests_per_minute,
        ..CreateTokenRequest::default()
    }
}

/// Creates a token, and returns it in the form that `with_session` takes.
async fn create(cluster: &ThreeNodeCluster, request: CreateTokenRequest) -> Session {
    let created = TokensClient::new(channel(cluster, 0).await).create_token(request).await;
    let token = created.expect("the token is created").into_inner().token;
    Session { token, ..Session::default() }
}

/// Lists the tokens at a node, which forwards the request unless it is the directory's leader.
async fn list(cluster: &ThreeNodeCluster, index: usize, token: &Session) -> Code {
    let mut client = TokensClient::new(channel(cluster, index).await);
    code(client.list_tokens(with_session(token, ListTokensRequest {})).await)
}

/// Reads a stream to its end, and returns the status with which it ended.
async fn final_code<T>(mut stream: Streaming<T>) -> Code {
    let read = async {
        loop {
            match stream.message().await {
                Ok(Some(_)) => {}
                Ok(None) => return Code::Ok,
                Err(status) => return status.code(),
            }
        }
    };
    timeout(TEST_TIMEOUT, read).await.expect("the stream ends before the timeout")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn token_works_on_every_node_until_it_is_revoked() {
    let mut cluster = ThreeNodeCluster::start().await;
    let token = create(&cluster, admin_token("crm", 0)).await;
    for index in 0..3 {
        wait_until("the node accepts the token", async || {
            (list(&cluster, index, &token).await == Code::Ok).then_some(())
        })
        .await;
    }
    Box::pin(check_rate_limit(&cluster)).await;
    Box::pin(check_that_no_credentials_are_issued(&cluster, &token)).await;
    Box::pin(check_audit_log(&cluster, &token)).await;
    Box::pin(check_revocation(&cluster, &token)).await;

    // A node that is down does not prevent a revocation, and is named in the response.
    cluster.stop(2).await;
    let mut client = TokensClient::new(channel(&cluster, 0).await);
    wait_until("the directory has a leader", async || {
        client.list_tokens(ListTokensRequest {}).await.ok()
    })
    .await;
    let request = RevokeTokenRequest { name: "slow".into(), ..RevokeTokenRequest::default() };
    let revoked = client.revoke_token(request).await.expect("the token is revoked").into_inner();
    assert!(revoked.unconfirmed_nodes.iter().any(|node| node == "n3"), "{revoked:?}");
}

/// Each node allows the token's one request, so the leader does not count forwarded requests.
async fn check_rate_limit(cluster: &ThreeNodeCluster) {
    let token = create(cluster, admin_token("slow", 1)).await;
    for index in 0..3 {
        let first = wait_until("the node knows the token", async || {
            Some(list(cluster, index, &token).await).filter(|code| *code != Code::Unauthenticated)
        });
        assert_ne!(first.await, Code::ResourceExhausted);
        assert_eq!(list(cluster, index, &token).await, Code::ResourceExhausted);
    }
}

async fn check_that_no_credentials_are_issued(cluster: &ThreeNodeCluster, token: &Session) {
    let mut tokens = TokensClient::new(channel(cluster, 1).await);
    let created = tokens.create_token(with_session(token, admin_token("copy", 0))).await;
    assert_eq!(code(created), Code::PermissionDenied);
    let mut client = desk(cluster, 1).await;
    let links = client.list_screens(with_session(token, ListWallboardsRequest {})).await;
    assert_eq!(code(links), Code::PermissionDenied);
    let session = client.get_session(with_session(token, GetSessionRequest::default())).await;
    let session = session.expect("the token is valid").into_inner();
    assert_eq!((session.name.as_str(), session.role.as_str()), ("token:crm", "admin"));
    assert!(session.token.is_empty() && session.phone.is_none());
}

/// The audit log names the token, and omits its value even if a client sends it as a name.
async fn check_audit_log(cluster: &ThreeNodeCluster, token: &Session) {
    let mut tokens = TokensClient::new(channel(cluster, 1).await);
    for (name, expected) in
        [(token.token.as_str(), Code::InvalidArgument), ("other", Code::NotFound)]
    {
        let request = RevokeTokenRequest { name: name.into(), by: "anna".into() };
        assert_eq!(code(tokens.revoke_token(with_session(token, request)).await), expected);
    }
    let mut audit = AuditTrailClient::new(channel(cluster, 1).await);
    let listed = audit.list(ListAuditRequest::default()).await.expect("the audit log is readable");
    let lines = listed.into_inner().lines;
    let has = |who: &str, subject: &str| {
        lines.iter().any(|line| line.who == who && line.subject == subject)
    };
    assert!(has("somebody", "API token crm: create with role admin"), "{lines:?}");
    assert!(has("token:crm", "tenant main, API token other: revoke"), "{lines:?}");
    assert!(!format!("{lines:?}").contains(&token.token));
}

async fn check_revocation(cluster: &ThreeNodeCluster, token: &Session) {
    let follow = StreamRecordsRequest { follow: true, ..StreamRecordsRequest::default() };
    let mut admin = AdminClient::new(channel(cluster, 1).await);
    let records = admin.stream_records(with_session(token, follow)).await;
    let records = records.expect("the record stream opens").into_inner();
    let mut client = desk(cluster, 2).await;
    let updates = client.watch_desk(with_session(token, WatchDeskRequest::default())).await;
    let updates = updates.expect("the update stream opens").into_inner();

    let request = RevokeTokenRequest { name: "crm".into(), ..RevokeTokenRequest::default() };
    let revoked = TokensClient::new(channel(cluster, 0).await).revoke_token(request).await;
    let unconfirmed = revoked.expect("the token is revoked").into_inner().unconfirmed_nodes;
    assert!(unconfirmed.len() < 3, "no node confirmed the revocation");
    // On a busy machine, a node may miss the deadline. All others must refuse the token at once.
    for index in (0..3_usize).filter(|index| !unconfirmed.contains(&format!("n{}", index + 1))) {
        let request = with_session(token, GetSessionRequest::default());
        let session = desk(cluster, index).await.get_session(request).await;
        assert_eq!(code(session), Code::Unauthenticated);
    }
    assert_eq!(final_code(records).await, Code::Unauthenticated);
    assert_eq!(final_code(updates).await, Code::Unauthenticated);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_with_an_empty_replica_does_not_ask_for_an_upgrade() {
    let mut cluster = ThreeNodeCluster::start().await;
    create(&cluster, admin_token("first", 0)).await;
    cluster.stop(0).await;
    std::fs::remove_dir_all(cluster.dir.path().join("n1")).expect("the data folder exists");
    cluster.restart(0);
    wait_until("the node listens", async || cluster.admin(0).await).await;
    let mut attempt = 0;
    wait_until("the node creates a token", async || {
        attempt += 1;
        let mut client = TokensClient::new(channel(&cluster, 0).await);
        let code = code(client.create_token(admin_token(&format!("t{attempt}"), 0)).await);
        assert_ne!(code, Code::FailedPrecondition);
        (code == Code::Ok).then_some(())
    })
    .await;
}
