//! Tests that login passwords take effect on every node at once, and that every node keeps the SIP
//! passwords that a logged-in user omits.

use proto::v1::{
    ApplyRequest, ChangePasswordRequest, GetDocumentsRequest, GetSessionRequest, LogInRequest,
    Session, SetPasswordRequest, SourceFile, admin_client::AdminClient,
};
use tonic::Code;

use super::{
    ThreeNodeCluster,
    agent_desktop_api::{apply_and_sync, desk, with_session},
};

const CONFIG_YAML: &str = "\
--- { kind: Agent, name: anna, password: sip-secret }
--- { kind: Agent, name: ada, password: sip-secret, role: admin }
";

async fn log_in(
    cluster: &ThreeNodeCluster,
    index: usize,
    name: &str,
    password: &str,
) -> Result<Session, Code> {
    let request =
        LogInRequest { name: name.into(), password: password.into(), ..LogInRequest::default() };
    let reply = desk(cluster, index).await.log_in(request).await;
    reply.map(tonic::Response::into_inner).map_err(|status| status.code())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn password_changes_work_at_once_on_every_node() -> Result<(), Box<dyn std::error::Error>> {
    let cluster = ThreeNodeCluster::start().await;
    apply_and_sync(&cluster, CONFIG_YAML, "known").await;
    let ada = log_in(&cluster, 0, "ada", "sip-secret").await.expect("the login succeeds");
    let mut current = "sip-secret".to_owned();
    for index in 0..3 {
        let (next, password) = ((index + 1) % 3, format!("password {index}"));
        let own = log_in(&cluster, index, "anna", &current).await.expect("the login succeeds");
        let other = log_in(&cluster, next, "anna", &current).await.expect("the login succeeds");
        let change =
            ChangePasswordRequest { current_password: current, new_password: password.clone() };
        let mut client = desk(&cluster, index).await;
        let renewed = client.change_password(with_session(&own, change.clone())).await?;
        let mut client = desk(&cluster, next).await;
        client.get_session(with_session(renewed.get_ref(), GetSessionRequest::default())).await?;
        let ended = client.get_session(with_session(&other, GetSessionRequest::default())).await;
        assert_eq!(ended.err().map(|status| status.code()), Some(Code::Unauthenticated));
        let old = log_in(&cluster, next, "anna", &change.current_password).await;
        assert_eq!(old.err(), Some(Code::Unauthenticated));
        current = password;

        // Followers forward an apply to the leader, which must also treat it as a user's.
        let endpoint = format!("http://{}", cluster.nodes[index].endpoint);
        let mut admin = AdminClient::connect(endpoint).await?;
        let filter = GetDocumentsRequest { kind: "Agent".into(), name: "anna".into() };
        let text = admin.get_documents(with_session(&ada, filter)).await?.into_inner().yaml;
        assert!(!text.contains("ha1_"), "{text}");
        let files = vec![SourceFile { name: "anna".into(), text }];
        let apply = ApplyRequest { files, ..ApplyRequest::default() };
        let reply = admin.apply(with_session(&ada, apply)).await?.into_inner();
        assert_eq!(reply.changes[0].action, "unchanged", "{reply:?}");
    }

    let clear = SetPasswordRequest { name: "anna".into(), clear: true, password: String::new() };
    let reply = desk(&cluster, 1).await.set_password(with_session(&ada, clear)).await?;
    assert_eq!(reply.get_ref().unconfirmed_nodes, [""; 0]);
    for index in 0..3 {
        assert!(log_in(&cluster, index, "anna", "sip-secret").await.is_ok());
    }
    Ok(())
}
