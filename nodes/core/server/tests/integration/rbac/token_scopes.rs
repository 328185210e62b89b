//! Calls every gRPC method with an admin token of every scope.

use api_types::{
    rpc_policies::{METHODS, Method, Role},
    token_scopes::{Scope, ScopeAccess, access_of},
};
use proto::v1::{CreateTokenRequest, tokens_client::TokensClient};

use super::*;

impl MtlsTestNode {
    async fn create_token(&self, role: &str, scope: Scope) -> Result<String, Status> {
        let request = CreateTokenRequest {
            name: format!("{role}-{}", scope.name().replace(':', "-")),
            role: role.into(),
            scopes: vec![scope.name().into()],
            requests_per_minute: 1_000_000,
            ..CreateTokenRequest::default()
        };
        let admin = self.connect(&self.certificate("root", AccessRole::Admin)).await?;
        Ok(TokensClient::new(admin).create_scoped_token(request).await?.into_inner().token)
    }
}

/// Returns why the authorization layer refuses a method. A handler's own refusal does not count.
async fn refusal(channel: Channel, method: &str, token: &str) -> Option<String> {
    let status =
        denial_with_session(channel, &format!("/cordboard.v1.{method}"), Some(token)).await?;
    assert_eq!(status.code(), Code::PermissionDenied, "{status}");
    Some(status.message().to_owned()).filter(|message| message.contains(method))
}

/// Returns whether a token with one scope may call a method, and otherwise the reason that it gets.
fn expected_refusal(method: &Method, scope: Scope) -> Option<String> {
    match access_of(method.name) {
        _ if method.certificate_only => Some("requires a client certificate".to_owned()),
        _ if method.returns_credentials => Some("returns a credential".to_owned()),
        ScopeAccess::AnyToken => None,
        ScopeAccess::AnyOf(any) if any.iter().any(|needed| scope.includes(*needed)) => None,
        ScopeAccess::AnyOf(any) => Some(format!("needs the scope {} ", any[0])),
        ScopeAccess::UnscopedOnly => Some("use a token or a role without scopes".to_owned()),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_scope_opens_exactly_its_methods() {
    let node = MtlsTestNode::start().await;
    let desk = node.certificate("d1", AccessRole::Desk);
    let channel = node.connect(&desk).await.expect("the client connects");

    let mut calls = JoinSet::new();
    for &scope in Scope::ALL {
        let token = node.create_token("admin", scope).await.expect("the token is created");
        for method in METHODS.iter().filter(|method| method.roles.contains(&Role::Admin)) {
            let (channel, token) = (channel.clone(), token.clone());
            calls
                .spawn(async move { (scope, method, refusal(channel, method.name, &token).await) });
        }
    }
    let (mut mismatches, mut allowed) = (Vec::new(), BTreeSet::new());
    while let Some(answer) = calls.join_next().await {
        let (scope, method, refusal) = answer.expect("the request task does not panic");
        match (&refusal, expected_refusal(method, scope)) {
            (None, None) => _ = allowed.insert((scope, method.name)),
            (Some(message), Some(reason)) if message.contains(&reason) => {}
            _ => mismatches.push(format!("{scope} {}: {refusal:?}", method.name)),
        }
    }
    assert!(mismatches.is_empty(), "{mismatches:#?}");

    // These promises hold whatever the table of scopes says.
    let methods_of = |wanted: Scope| -> Vec<&str> {
        allowed.iter().filter(|(scope, _)| *scope == wanted).map(|(_, method)| *method).collect()
    };
    assert_eq!(methods_of(Scope::Scim), ["Desk/GetSession", "Scim/ReadScim", "Scim/WriteScim"]);
    let of_calls = methods_of(Scope::Calls);
    assert!(of_calls.contains(&"Calls/PlaceCall") && of_calls.contains(&"Admin/ActOnCall"));
    for closed in
        ["Recording", "Transcript", "Messages/", "Sounds/", "Monitor", "Follow", "Records"]
    {
        assert!(!of_calls.iter().any(|method| method.contains(closed)), "{closed}: {of_calls:?}");
    }

    // A scope does not widen a role.
    let viewer = node.create_token("viewer", Scope::Calls).await.expect("the token is created");
    let refused = refusal(channel, "Admin/HangUpCall", &viewer).await;
    assert!(refused.is_some_and(|message| message.contains("has the role viewer")));
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn scopes_wait_until_no_earlier_release_can_run() {
    let node = MtlsTestNode::start_at_version(14).await;
    let status = node.create_token("admin", Scope::Scim).await.expect_err("scopes are too new");
    assert!(status.message().contains("cluster version 15"), "{status}");
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn conversations_wait_until_no_earlier_release_can_run() {
    let node = MtlsTestNode::start_at_version(14).await;
    let admin = node.certificate("root", AccessRole::Admin);
    let channel = node.connect(&admin).await.expect("the client connects");
    let mut client = proto::v1::conversations_client::ConversationsClient::new(channel);
    let posted = client.post_inbox_message(proto::v1::PostInboxMessageRequest::default()).await;
    let status = posted.expect_err("conversations are too new");
    assert!(status.message().contains("cluster version 15"), "{status}");
    node.stop().await;
}
