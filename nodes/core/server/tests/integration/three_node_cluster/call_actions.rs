//! Tests of supervisor and agent actions on calls, and of the resulting statistics. Requests go to
//! a follower.

use proto::v1::{
    ActOnCallRequest, ChangeCall, Configure, Counts, DeleteRequest, GetAgentRequest,
    GetQueueRequest, IntervalRecord, PullCall, RejectionCode, StatsRequest,
    act_on_call_request::Action,
};
use tokio::time::sleep;
use tonic::Code;

use super::*;

fn change(change: AgentChange, seconds: u32) -> ChangeAgentRequest {
    ChangeAgentRequest {
        name: "anna".into(),
        change: change.into(),
        reason: "lunch".into(),
        seconds,
        command: None,
    }
}

fn stats(subject: &str, intervals: bool) -> StatsRequest {
    StatsRequest { subject: subject.into(), intervals, ..StatsRequest::default() }
}

fn counts_of(rows: &[IntervalRecord], name: &str) -> Counts {
    rows.iter()
        .find(|row| row.name == name)
        .and_then(|row| row.counts.clone())
        .expect("the statistics have a row with this name")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn supervisor_reorders_queue_and_statistics_match() {
    let mut cluster = ThreeNodeCluster::start().await;
    apply(&cluster, CONFIG_YAML).await;
    let leader = cluster.leader(&[0, 1, 2]).await;
    let other = (leader + 1) % 3;
    let mut admin = cluster.admin(other).await.expect("the node is reachable");
    admin.change_agent(change(AgentChange::NotReady, 0)).await.expect("the change is accepted");
    let (mut gateway, _) = MockGateway::attach(&cluster.nodes[leader].endpoint, 0)
        .await
        .expect("the stream is attached");
    for call in 1..=3 {
        gateway.submit_accepted(offer(call)).await;
    }
    assert_eq!(waiting_callers(&cluster, other).await, ["caller1", "caller2", "caller3"]);
    let act = |action| ActOnCallRequest { action: Some(action) };
    let first = ChangeCall { call: 3, priority: 1, by: "boss".into(), ..ChangeCall::default() };
    let response = admin
        .act_on_call(act(Action::Change(first)))
        .await
        .expect("the change is accepted")
        .into_inner();
    assert_eq!(response.info.expect("the response describes the call").call, format!("{:016x}", 3));
    assert_eq!(waiting_callers(&cluster, other).await, ["caller3", "caller1", "caller2"]);

    // An agent may pick a specific waiting call from the queue, even if she is not ready and the
    // call is not first in line.
    let pull =
        |call, agent: &str| Action::Pull(PullCall { call, agent: agent.into(), by: "boss".into() });
    let response = admin
        .act_on_call(act(pull(1, "anna")))
        .await
        .expect("the agent picks up the call")
        .into_inner();
    assert_eq!(
        response.info.map(|call| (call.state, call.agent)),
        Some(("offered".into(), "anna".into()))
    );

    // Each rejection has the gRPC status code that matches its cause.
    for (action, code) in [
        (pull(9, "anna"), Code::NotFound),
        (pull(1, "nobody"), Code::NotFound),
        (pull(1, ""), Code::InvalidArgument),
        (pull(1, "anna"), Code::FailedPrecondition),
    ] {
        let refused =
            admin.act_on_call(act(action.clone())).await.expect_err("the request is rejected");
        assert_eq!(refused.code(), code, "{action:?}: {refused}");
    }
    let extend = AgentChange::ExtendWrapUp;
    let refused = admin
        .change_agent(change(extend, 0))
        .await
        .expect_err("extending wrap-up by zero seconds is rejected");
    assert!(
        refused.code() == Code::InvalidArgument && refused.message().contains("seconds"),
        "{refused}"
    );
    let refused = admin
        .change_agent(change(extend, 30))
        .await
        .expect_err("extending wrap-up is rejected for an agent who is not in wrap-up");
    assert_eq!(refused.code(), Code::FailedPrecondition, "{refused}");
    // A gateway may not submit internal commands, which change the configuration or report the
    // result of a request to an external service.
    for internal in [
        command::Kind::Configure(Configure { version: 99, documents: Vec::new() }),
        command::Kind::ChangeDocuments(Default::default()),
        command::Kind::SetRules(Default::default()),
        command::Kind::ImportStatistics(Default::default()),
        command::Kind::ChooseAgents(Default::default()),
        command::Kind::AnswerLookUp(Default::default()),
        command::Kind::EndMail(Default::default()),
        command::Kind::ResendMail(Default::default()),
        command::Kind::ForgetCaller(Default::default()),
    ] {
        match gateway.submit(internal).await {
            outcome::Result::Rejection(rejection) => {
                assert_eq!(
                    (rejection.code(), rejection.detail.as_str()),
                    (
                        RejectionCode::Invalid,
                        "this command is internal to the cluster; clients cannot submit it"
                    )
                );
            }
            result => panic!("{result:?}"),
        }
    }

    gateway.submit_accepted(end(1, 1, EndCause::Hangup)).await;
    let reply = admin
        .get_stats(stats("queue", false))
        .await
        .expect("the statistics are returned")
        .into_inner();
    let support = counts_of(&reply.rows, "support");
    assert_eq!((support.offered, support.abandoned, reply.complete), (3, 1, true));
    let by_interval = admin
        .get_stats(stats("queue", true))
        .await
        .expect("the statistics are returned")
        .into_inner();
    assert_eq!(
        by_interval
            .rows
            .iter()
            .map(|row| row.counts.as_ref().map_or(0, |counts| counts.offered))
            .sum::<u64>(),
        3
    );
    let agents = admin
        .get_stats(stats("agent", false))
        .await
        .expect("the statistics are returned")
        .into_inner();
    assert!(counts_of(&agents.rows, "anna").state_ms.iter().sum::<u64>() > 0);
    let refused = admin
        .get_stats(stats("agents", false))
        .await
        .expect_err("an unknown statistics subject is rejected");
    assert!(
        refused.code() == Code::InvalidArgument && refused.message().starts_with("subject"),
        "{refused}"
    );
    for index in 0..3 {
        cluster.stop(index).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deleting_documents_keeps_waiting_callers() {
    let mut cluster = ThreeNodeCluster::start().await;
    apply(&cluster, CONFIG_YAML).await;
    let leader = cluster.leader(&[0, 1, 2]).await;
    let mut admin = cluster.admin((leader + 1) % 3).await.expect("the node is reachable");
    admin.change_agent(change(AgentChange::NotReady, 0)).await.expect("the change is accepted");
    let (mut gateway, _) = MockGateway::attach(&cluster.nodes[leader].endpoint, 0)
        .await
        .expect("the stream is attached");
    gateway.submit_accepted(offer(1)).await;

    let mut delete = async |kind: &str, name: &str, dry_run| {
        let names = vec![name.to_owned()];
        let request =
            DeleteRequest { kind: kind.to_owned(), names, dry_run, ..DeleteRequest::default() };
        let reply =
            admin.delete(request).await.expect("the delete request returns a reply").into_inner();
        let errors = reply.errors.iter().map(config::format_error);
        let changes = reply
            .changes
            .iter()
            .map(|change| format!("{} {} {}", change.action, change.kind, change.name));
        errors.chain(changes).collect::<Vec<_>>().join("; ")
    };
    let needed = "Number 5000: route.queue: still refers to queue support, which would be deleted; \
                  remove this reference first";
    assert_eq!(delete("Queue", "support", false).await, needed);
    for dry_run in [true, false] {
        assert_eq!(delete("Number", "5000", dry_run).await, "removed Number 5000");
    }
    gateway.submit_accepted(offer(2)).await;
    assert_eq!(
        waiting_callers(&cluster, leader).await,
        ["caller1"],
        "the deleted DID accepts no new calls, and the waiting caller stays queued"
    );
    for dry_run in [true, false] {
        assert_eq!(
            delete("Queue", "support", dry_run).await,
            "changed Queue support",
            "a queue with waiting callers is only marked for deletion"
        );
    }
    assert_eq!(waiting_callers(&cluster, leader).await, ["caller1"]);
    gateway.submit_accepted(end(1, 1, EndCause::Hangup)).await;
    let mut reader = cluster.admin(leader).await.expect("the node is reachable");
    let queue = GetQueueRequest { name: "support".into(), limit: 1 };
    while reader.get_queue(queue.clone()).await.is_ok() {
        sleep(Duration::from_millis(50)).await;
    }
    let anna = reader
        .get_agent(GetAgentRequest { name: "anna".into() })
        .await
        .expect("the agent still exists after her queue is deleted")
        .into_inner();
    assert_eq!(anna.queues, Vec::<String>::new());
    assert_eq!(delete("Agent", "anna", false).await, "removed Agent anna");
    let gone = admin
        .get_agent(GetAgentRequest { name: "anna".into() })
        .await
        .expect_err("the deleted agent is not found");
    assert_eq!(gone.code(), Code::NotFound, "{gone}");
    for index in 0..3 {
        cluster.stop(index).await;
    }
}
