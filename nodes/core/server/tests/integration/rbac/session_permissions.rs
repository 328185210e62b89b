//! RBAC tests for users who are logged in to the desk web application. Their role limits which
//! methods they may call, and their team and tenant limit what they may act on.

use proto::v1::{
    AgentChange, ApplyRequest, ChangeAgentRequest, EndSessionRequest, GetAgentRequest,
    GetSessionRequest, ListAgentsRequest, ListAuditRequest, LogInRequest, SourceFile,
    WatchDeskRequest, audit_trail_client::AuditTrailClient, desk_client::DeskClient,
};
use tonic::Request as Asked;

use super::*;

const SESSION_ENDED_ERROR: &str = "the session has ended";

fn agent_yaml(name: &str, role: AccessRole, more: &str) -> String {
    format!("---\nkind: Agent\nname: {name}\npassword: {name}-secret\nrole: {role}\n{more}")
}

impl MtlsTestNode {
    async fn apply(&self, session: Option<&str>, text: &str) -> Result<Vec<String>, Status> {
        let files = vec![SourceFile { name: "people.yaml".into(), text: text.into() }];
        let request = ApplyRequest { files, ..ApplyRequest::default() };
        let reply = match session {
            Some(session) => {
                AdminClient::new(self.desk().await).apply(with_session(session, request)).await?
            }
            None => {
                let admin = self.certificate("root", AccessRole::Admin);
                AdminClient::new(self.connect(&admin).await?).apply(request).await?
            }
        };
        Ok(reply
            .into_inner()
            .errors
            .into_iter()
            .map(|error| format!("{}: {}", error.document, error.field))
            .collect())
    }

    async fn desk(&self) -> Channel {
        self.connect(&self.certificate("d1", AccessRole::Desk)).await.expect("the client connects")
    }

    async fn log_in(&self, name: &str) -> String {
        let password = format!("{}-secret", name.split('@').next().unwrap_or_default());
        let asked = LogInRequest { name: name.into(), password, ..LogInRequest::default() };
        DeskClient::new(self.desk().await)
            .log_in(asked)
            .await
            .expect("the login succeeds")
            .into_inner()
            .token
    }
}

fn with_session<T>(session: &str, asked: T) -> Asked<T> {
    let mut request = Asked::new(asked);
    request.metadata_mut().insert(
        SESSION_HEADER,
        session.parse().expect("the session token is a valid header value"),
    );
    request
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn session_roles_match_permission_table() {
    let node = MtlsTestNode::start().await;
    let users_yaml: String =
        USER_ROLES.into_iter().map(|role| agent_yaml(role.as_str(), role, "")).collect();
    assert!(node.apply(None, &users_yaml).await.expect("the configuration is applied").is_empty());
    let channel = node.desk().await;
    let mut asked = JoinSet::new();
    let mut mismatches = Vec::new();
    // Skip `EndSession`, because it would end the login session that the other gRPC calls use.
    let ends = |path: &str| path.ends_with("Desk/EndSession");
    for role in USER_ROLES {
        let session = node.log_in(role.as_str()).await;
        for path in methods().into_iter().filter(|path| !ends(path)) {
            let (channel, session) = (channel.clone(), session.clone());
            asked.spawn(async move {
                (role, denial_with_session(channel, &path, Some(&session)).await, path)
            });
        }
    }
    while let Some(answer) = asked.join_next().await {
        let (role, refused, path) = answer.expect("the request task does not panic");
        let by_certificate = path.contains("Backup/")
            || path.ends_with("Admin/WatchStatus")
            || path.ends_with("Admin/AddStatistics");
        // Compute the expected result. A logged-in user may call any method that the web server
        // (`Desk`) may call. They may also call their own role's methods, unless those require a
        // client certificate.
        let allowed = rbac::allowed_roles(&path).is_some_and(|roles| {
            roles.contains(AccessRole::Desk) || roles.contains(role) && !by_certificate
        });
        if refused.as_ref().map(Status::code) != (!allowed).then_some(Code::PermissionDenied) {
            mismatches.push(format!("{role} {path}: {refused:?}"));
        }
    }
    assert!(mismatches.is_empty(), "{mismatches:#?}");

    // Only a desk web server may pass a session token, and a missing or invalid token grants
    // nothing.
    let session = node.log_in("admin").await;
    let viewer = node
        .connect(&node.certificate("vera", AccessRole::Viewer))
        .await
        .expect("the client connects");
    let status = AdminClient::new(viewer)
        .get_status(with_session(&session, GetStatusRequest {}))
        .await
        .expect_err("only a desk certificate may forward a session");
    assert!(
        status.code() == Code::PermissionDenied && status.message().contains("desk"),
        "{status}"
    );
    for invalid_token in ["", "admin:1:2:3:4:ab"] {
        let status = AdminClient::new(channel.clone())
            .get_status(with_session(invalid_token, GetStatusRequest {}))
            .await;
        assert_eq!(
            status.expect_err("the request for an unknown name or identity is rejected").code(),
            Code::Unauthenticated
        );
    }
    let status = AdminClient::new(channel)
        .get_status(GetStatusRequest {})
        .await
        .expect_err("a desk certificate without a session is denied");
    assert_eq!(status.code(), Code::PermissionDenied, "{status}");
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn user_changes_are_scoped_and_audited() {
    let node = MtlsTestNode::start().await;
    let config_yaml =
        "kind: Queue\nname: support\n---\nkind: Team\nname: day\n---\nkind: Tenant\nname: acme\n"
            .to_owned()
            + &agent_yaml("anna", AccessRole::Agent, "queues: [support]\nteam: day\n")
            + &agent_yaml("ben", AccessRole::Agent, "queues: [support]\n")
            + &agent_yaml("kim", AccessRole::Supervisor, "leads: day\n")
            + &agent_yaml("olga", AccessRole::Operator, "")
            + &agent_yaml("eve", AccessRole::Admin, "tenant: acme\n");
    assert_eq!(
        node.apply(None, &config_yaml).await.expect("the configuration is applied"),
        Vec::<String>::new()
    );
    let mut admin = AdminClient::new(node.desk().await);
    let log_in = |name: &str| ChangeAgentRequest {
        name: name.into(),
        change: AgentChange::LogIn.into(),
        ..ChangeAgentRequest::default()
    };
    let (anna, kim, olga, eve) = (
        node.log_in("anna").await,
        node.log_in("kim").await,
        node.log_in("olga").await,
        node.log_in("eve@acme").await,
    );
    assert_eq!(
        admin
            .change_agent(with_session(&anna, log_in("anna")))
            .await
            .expect("the agent may change her own state")
            .into_inner()
            .state,
        "not-ready"
    );
    admin
        .change_agent(with_session(&kim, log_in("anna")))
        .await
        .expect("a supervisor can change an agent in her team");
    for (session, name) in [(&anna, "ben"), (&kim, "ben"), (&olga, "ben")] {
        let refused = admin
            .change_agent(with_session(session, log_in(name)))
            .await
            .expect_err("a user cannot change an agent outside their team");
        assert_eq!(refused.code(), Code::PermissionDenied, "{refused}");
    }
    let refused = admin
        .change_agent(with_session(&eve, log_in("ben")))
        .await
        .expect_err("an admin cannot change an agent of another tenant");
    assert_eq!(refused.code(), Code::NotFound, "{refused}");
    let colleagues = admin
        .list_agents(with_session(&anna, ListAgentsRequest::default()))
        .await
        .expect("the list request succeeds")
        .into_inner();
    let listed: Vec<_> =
        colleagues.agents.iter().map(|agent| (agent.name.as_str(), agent.queues.len())).collect();
    assert_eq!(listed, [("anna", 1), ("ben", 0), ("kim", 0), ("olga", 0)]);
    admin
        .get_agent(with_session(&anna, GetAgentRequest { name: "ben".into() }))
        .await
        .expect_err("an agent cannot read a colleague's details");

    // Users can neither raise their own role nor change another tenant.
    let theirs = agent_yaml("olga", AccessRole::Admin, "");
    assert_eq!(
        node.apply(Some(&olga), &theirs).await.expect("the apply request returns a reply"),
        ["Agent olga: role"]
    );
    let foreign = "kind: Queue\nname: mine\ntenant: main\n";
    assert_eq!(
        node.apply(Some(&eve), foreign).await.expect("the apply request returns a reply"),
        ["Queue mine: tenant"]
    );
    let own = "kind: Queue\nname: mine\n";
    assert_eq!(
        node.apply(Some(&eve), own).await.expect("the apply request returns a reply"),
        Vec::<String>::new()
    );

    // Role changes and ended sessions take effect immediately.
    assert!(
        node.apply(None, &agent_yaml("ben", AccessRole::Supervisor, "queues: [support]\n"))
            .await
            .expect("the configuration is applied")
            .is_empty()
    );
    let ben = node.log_in("ben").await;
    assert!(
        node.apply(None, &agent_yaml("ben", AccessRole::Agent, "queues: [support]\n"))
            .await
            .expect("the configuration is applied")
            .is_empty()
    );
    admin
        .change_agent(with_session(&ben, log_in("anna")))
        .await
        .expect_err("a demoted supervisor cannot change other agents");
    let mut desk = DeskClient::new(node.desk().await);
    desk.end_session(with_session(&ben, EndSessionRequest { name: "kim".into() }))
        .await
        .expect_err("an agent cannot end another user's session");
    desk.end_session(with_session(&kim, EndSessionRequest { name: "anna".into() }))
        .await
        .expect("a supervisor can end the session of an agent in her team");
    let ended = desk
        .get_session(with_session(&anna, GetSessionRequest::default()))
        .await
        .expect_err("the ended session is rejected");
    assert!(ended.message().contains(SESSION_ENDED_ERROR), "{ended}");
    desk.watch_desk(with_session(&anna, WatchDeskRequest::default()))
        .await
        .expect_err("the ended session is rejected");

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
            let theirs = list.lines.into_iter().filter(|line| line.method == "Admin.ChangeAgent");
            let theirs: Vec<_> =
                theirs.map(|line| (line.who, line.role, line.subject, line.outcome)).collect();
            if theirs.iter().any(|(who, ..)| who == "anna") {
                return theirs;
            }
            sleep(Duration::from_millis(20)).await;
        }
    };
    let written =
        timeout(TEST_TIMEOUT, written).await.expect("the change appears in the audit log");
    let line = |who: &str, role: &str, outcome: &str| {
        let subject = "tenant main, agent anna: log in".to_owned();
        (who.to_owned(), role.to_owned(), subject, outcome.to_owned())
    };
    for expected in [
        line("anna", "agent", "done"),
        line("kim", "supervisor", ""),
        line("kim", "supervisor", "done"),
    ] {
        assert!(written.contains(&expected), "{expected:?} is not in {written:#?}");
    }
    node.stop().await;
}
