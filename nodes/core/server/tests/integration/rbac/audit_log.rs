//! Tests of the audit log. Each administrative change is recorded twice, as a request and as an
//! outcome, with the user's name and role. A change fails if it cannot be recorded.

use proto::v1::{
    AgentChange, ApplyRequest, AuditLine, ChangeAgentRequest, JoinRequest, ListAuditRequest,
    SourceFile, StreamRecordsRequest, audit_trail_client::AuditTrailClient, record::Kind,
    steward_client::StewardClient,
};
use tokio_stream::StreamExt as _;

use super::*;

const QUEUE: &str =
    "kind: Queue\nname: support\n---\nkind: Caller\nname: '015112345'\nnumber: '015112345'\n";

fn apply(text: &str, dry_run: bool) -> ApplyRequest {
    let file = SourceFile { name: "centre.yaml".into(), text: text.into() };
    ApplyRequest {
        files: vec![file],
        dry_run,
        by: "somebody else".into(),
        ..ApplyRequest::default()
    }
}

impl MtlsTestNode {
    async fn admin(&self, name: &str, role: AccessRole) -> AdminClient<Channel> {
        AdminClient::new(
            self.connect(&self.certificate(name, role)).await.expect("the client connects"),
        )
    }
}

fn audit_fields(line: &AuditLine) -> (u64, &str, &str, &str, &str, u64) {
    let AuditLine { number, who, role, method, outcome, of, .. } = line;
    (*number, who, role, method, outcome, *of)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_are_audited_with_user_and_outcome() {
    let node = MtlsTestNode::start().await;
    let mut carla = node.admin("carla", AccessRole::Supervisor).await;
    let login = |name: &str| ChangeAgentRequest {
        name: name.into(),
        change: AgentChange::LogIn.into(),
        ..ChangeAgentRequest::default()
    };
    let not_found =
        carla.change_agent(login("nobody")).await.expect_err("logging in an unknown agent fails");
    assert_eq!(not_found.code(), Code::NotFound, "{not_found:?}");
    // Denied requests and dry runs are not audited.
    let refused = node
        .admin("vera", AccessRole::Viewer)
        .await
        .change_agent(login("nobody"))
        .await
        .expect_err("a viewer cannot change an agent");
    assert_eq!(refused.code(), Code::PermissionDenied, "{refused:?}");
    let mut root = node.admin("root", AccessRole::Admin).await;
    root.apply(apply(QUEUE, true)).await.expect("the dry run succeeds");
    root.apply(apply("kind: Queue\nname: ''\n", false))
        .await
        .expect("an invalid file returns a reply with errors");
    let reply = root
        .apply(apply("kind: Queue\nname: support\n", false))
        .await
        .expect("the configuration is applied")
        .into_inner();
    assert!(reply.errors.is_empty(), "{reply:?}");

    let otto = node
        .connect(&node.certificate("otto", AccessRole::Auditor))
        .await
        .expect("the client connects");
    let list = AuditTrailClient::new(otto.clone())
        .list(ListAuditRequest::default())
        .await
        .expect("the list request succeeds")
        .into_inner();
    assert!(list.chain_whole);
    let done = format!("done: version {}: Queue support", reply.version);
    let (agent, documents) = ("Admin.ChangeAgent", "Admin.Apply");
    assert_eq!(
        list.lines.iter().map(audit_fields).collect::<Vec<_>>(),
        [
            (1, "carla", "supervisor", agent, "", 0),
            (2, "carla", "supervisor", agent, "failed: NotFound", 1),
            (3, "root", "admin", documents, "", 0),
            (4, "root", "admin", documents, "refused, errors: 1", 3),
            (5, "root", "admin", documents, "", 0),
            (6, "root", "admin", documents, done.as_str(), 5),
        ]
    );
    assert_eq!(list.lines[0].subject, "agent nobody: log in");
    assert!(list.lines.iter().all(|line| line.from == "127.0.0.1" && !line.hash.is_empty()));

    let request =
        StreamRecordsRequest { kinds: vec!["audit".into()], ..StreamRecordsRequest::default() };
    let batches = AdminClient::new(otto)
        .stream_records(request)
        .await
        .expect("the record stream opens")
        .into_inner();
    let batches: Vec<_> = timeout(TEST_TIMEOUT, batches.collect::<Vec<_>>())
        .await
        .expect("the record stream ends before the timeout");
    let records = batches
        .into_iter()
        .flat_map(|batch| batch.expect("the record stream returns no error").records);
    let hashes: Vec<_> = records
        .filter_map(|record| match record.kind {
            Some(Kind::Audit(audit)) => Some(audit.hash),
            _ => None,
        })
        .collect();
    // The record of this very search may follow.
    let listed: Vec<_> = list.lines.into_iter().map(|line| line.hash).collect();
    assert!(hashes.starts_with(&listed) && hashes.len() <= listed.len() + 1, "{hashes:?}");
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn change_fails_if_it_cannot_be_audited() {
    // With one of three nodes running, gRPC requests are served, but shard 0, which stores the
    // audit log, has no quorum.
    let node = MtlsTestNode::start_first_of(3, acd::LATEST_VERSION).await;
    let mut root = node.admin("root", AccessRole::Admin).await;
    let refusal = loop {
        match root.apply(apply("kind: Queue\nname: support\n", false)).await {
            Ok(reply) => panic!("the change was applied without a quorum: {reply:?}"),
            Err(status) if status.message().contains("transport") => {
                sleep(Duration::from_millis(50)).await
            }
            Err(status) => break status,
        }
    };
    assert_eq!(refusal.code(), Code::Unavailable, "{refusal:?}");
    assert!(refusal.message().starts_with("nothing was changed"), "{refusal:?}");
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn old_cluster_version_applies_changes_without_auditing() {
    let node = MtlsTestNode::start_at_version(3).await;
    let mut root = node.admin("root", AccessRole::Admin).await;
    let reply = root
        .apply(apply("kind: Queue\nname: support\n", false))
        .await
        .expect("the configuration is applied")
        .into_inner();
    assert!(reply.errors.is_empty() && reply.version > 1, "{reply:?}");
    let otto = node
        .connect(&node.certificate("otto", AccessRole::Auditor))
        .await
        .expect("the client connects");
    let list = AuditTrailClient::new(otto)
        .list(ListAuditRequest::default())
        .await
        .expect("the list request succeeds")
        .into_inner();
    assert!(list.lines.is_empty(), "{list:?}");
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn join_with_mismatched_certificate_is_rejected_and_audited() {
    let node = MtlsTestNode::start().await;
    let n2 =
        node.connect(&node.certificate("n2", AccessRole::Node)).await.expect("the client connects");
    let mut client = StewardClient::new(n2);
    let join = |id: &str| JoinRequest {
        cluster: "cordboard".into(),
        id: id.into(),
        endpoint: "127.0.0.1:1".into(),
        seal: 7,
        life: 1,
        empty: true,
        process: 9,
        ..JoinRequest::default()
    };
    for _ in 0..3 {
        let refusal = client.join(join("n3")).await.expect_err("n2 cannot join as n3");
        assert_eq!(refusal.code(), Code::PermissionDenied, "{refusal:?}");
        assert!(refusal.message().contains("the certificate identifies n2"), "{refusal:?}");
    }
    let reply = client.join(join("n2")).await.expect("n2 can join under its own ID").into_inner();
    assert!(reply.refused.is_empty() && reply.nodes.iter().all(|row| row.id != "n3"), "{reply:?}");
    let otto = node
        .connect(&node.certificate("otto", AccessRole::Auditor))
        .await
        .expect("the client connects");
    let mut audit_log = AuditTrailClient::new(otto);
    let written = async {
        loop {
            let list = audit_log
                .list(ListAuditRequest::default())
                .await
                .expect("the list request succeeds")
                .into_inner();
            if !list.lines.is_empty() {
                return list;
            }
            sleep(Duration::from_millis(20)).await;
        }
    };
    let list =
        timeout(TEST_TIMEOUT, written).await.expect("the denied join appears in the audit log");
    let refused = (1, "n2", "node", "Steward.Join", "refused: the certificate is of another", 0);
    assert_eq!(
        list.lines.iter().map(audit_fields).collect::<Vec<_>>(),
        [refused],
        "repeated denied joins are audited once"
    );
    assert_eq!(
        (list.lines[0].subject.as_str(), list.lines[0].from.as_str()),
        ("join as n3", "127.0.0.1")
    );
    node.stop().await;
}
