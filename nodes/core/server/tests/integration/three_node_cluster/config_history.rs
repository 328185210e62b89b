//! Tests of `apply --prune`, the configuration version history, and restoring an earlier version.
//! Requests go to a follower.

use proto::v1::{ApplyReply, GetVersionChangesRequest, ListVersionsRequest, RestoreVersionRequest};

use super::*;

/// A variant of the test's base configuration, in which the queue `support` is replaced by a queue
/// named `other`.
const OTHER_QUEUE_CONFIG_YAML: &str = "
kind: Number
name: '5000'
route: { queue: other }
---
kind: Queue
name: other
---
kind: Agent
name: anna
contact: sip:anna@127.0.0.1:15080
queues: [{ name: other }]
start: ready
";

fn pruning(text: &str, remove: u32) -> ApplyRequest {
    let files = vec![SourceFile { name: "centre.yaml".into(), text: text.into() }];
    ApplyRequest {
        files,
        prune: true,
        remove,
        by: "anna".into(),
        note: "tidy".into(),
        ..ApplyRequest::default()
    }
}

fn summary(reply: tonic::Response<ApplyReply>) -> String {
    let ApplyReply { errors, changes, .. } = reply.into_inner();
    let changes = changes.iter().filter(|change| change.action != "unchanged");
    let changes =
        changes.map(|change| format!("{} {} {}", change.action, change.kind, change.name));
    errors.iter().map(config::format_error).chain(changes).collect::<Vec<_>>().join("; ")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn prune_removes_empty_queue_and_restore_recreates_it() {
    let mut cluster = ThreeNodeCluster::start().await;
    let leader = cluster.leader(&[0, 1, 2]).await;
    let mut admin = cluster.admin((leader + 1) % 3).await.expect("the node is reachable");
    admin.apply(pruning(CONFIG_YAML, 0)).await.expect("the configuration is applied");
    let change = ChangeAgentRequest {
        name: "anna".into(),
        change: AgentChange::NotReady.into(),
        ..ChangeAgentRequest::default()
    };
    admin.change_agent(change).await.expect("the change is accepted");
    let (mut gateway, _) = MockGateway::attach(&cluster.nodes[leader].endpoint, 0)
        .await
        .expect("the stream is attached");
    gateway.submit_accepted(offer(1)).await;

    let callers_waiting = "Queue support: callers are still waiting: 1 \
                   (allowed: an empty queue; move the callers with `cordctl delete queue support --move-to QUEUE`)";
    assert_eq!(
        summary(
            admin
                .apply(pruning(OTHER_QUEUE_CONFIG_YAML, 1))
                .await
                .expect("the apply request returns a reply")
        ),
        callers_waiting
    );
    gateway.submit_accepted(end(1, 1, EndCause::Hangup)).await;
    let miscounted = summary(
        admin
            .apply(pruning(OTHER_QUEUE_CONFIG_YAML, 0))
            .await
            .expect("the apply request returns a reply"),
    );
    assert!(
        miscounted.contains("Queue support") && miscounted.contains("--remove 1"),
        "{miscounted}"
    );
    let changed =
        "changed Number 5000; created Queue other; changed Agent anna; removed Queue support";
    assert_eq!(
        summary(
            admin
                .apply(pruning(OTHER_QUEUE_CONFIG_YAML, 1))
                .await
                .expect("the apply request returns a reply")
        ),
        changed
    );

    let versions = admin
        .list_versions(ListVersionsRequest::default())
        .await
        .expect("the list request succeeds")
        .into_inner()
        .versions;
    let lines: Vec<_> =
        versions.iter().map(|it| (it.by.as_str(), it.documents, it.note.as_str())).collect();
    assert_eq!(lines, [("anna", 4, "tidy"), ("anna", 3, "tidy"), ("", 0, "")]);
    assert!(versions[0].at_ms >= versions[1].at_ms && versions[1].at_ms > 0, "{versions:?}");
    let since = GetVersionChangesRequest { from: versions[1].number, to: 0 };
    let compared = admin.get_version_changes(since).await.expect("the version diff is returned");
    let fields: Vec<_> =
        compared.get_ref().changes[0].fields.iter().map(|it| (&*it.before, &*it.after)).collect();
    assert_eq!(fields, [("support", "other")]);
    assert_eq!(
        summary(compared),
        "changed Number 5000; created Queue other; removed Queue support; changed Agent anna"
    );

    let restore = |number, dry_run| RestoreVersionRequest {
        number,
        dry_run,
        ..RestoreVersionRequest::default()
    };
    let unknown = summary(
        admin
            .restore_version(restore(99, false))
            .await
            .expect("the restore request returns a reply"),
    );
    assert!(unknown.starts_with("version 99: is not in the configuration history"), "{unknown}");
    for dry_run in [true, false] {
        let back = summary(
            admin
                .restore_version(restore(versions[1].number, dry_run))
                .await
                .expect("the restore request returns a reply"),
        );
        assert_eq!(
            back,
            "changed Number 5000; created Queue support; changed Agent anna; removed Queue other"
        );
    }
    gateway.submit_accepted(offer(2)).await;
    assert_eq!(waiting_callers(&cluster, leader).await, ["caller2"]);
    for index in 0..3 {
        cluster.stop(index).await;
    }
}
