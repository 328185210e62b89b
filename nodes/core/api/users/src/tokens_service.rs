//! The `Tokens` gRPC service, which creates, lists and revokes API tokens. A token's value exists
//! only in the response that creates it.

use std::{collections::BTreeSet, time::Duration};

use api_types::{
    TenantName,
    token_scopes::{self, Scope},
};
use auth::{Authenticator, api_token_role, generate_api_token, is_api_token_name};
use cluster_version::Feature;
use config::DocumentStore;
use config::limits::NAME_ALLOWED;
use futures::future::join_all;
use mtls::{API_TOKEN_PREFIX, AccessRole, GrpcCaller};
use node::{
    directory::Directory,
    grpc_metadata::{call_with_timeout, forwarded_not_leader_status},
    idempotent_attempt,
    monotonic_clock::now_ms,
    rbac::requester_name,
    shard_router::{ELECTION_WAIT, ShardRouter},
};
use node_api::{
    access_control::TenantAccessLevel,
    audit_records::sanitise,
    cluster_querier::ClusterQuerier,
    feature_gates::{VersionedFeature, require_cluster_feature},
    grpc_errors::not_loaded_status,
    grpc_errors::{not_found_status, rejection_status},
    request_times::RequestTimes,
    tenant_scope::TenantScope,
};
use proto::v1::{
    ApiToken, AwaitTokenReply, AwaitTokenRequest, CreateTokenRequest, CreatedToken,
    GetDocumentsRequest, ListTokensRequest, Rejection, RejectionCode, RevokeApiToken,
    RevokeTokenRequest, RevokedToken, TokenInfo, TokenList, directory_entry::Kind,
    tokens_client::TokensClient, tokens_server,
};
use tokio::time::{Instant, sleep};
use tonic::{Request, Response, Status};

/// Timeout for committing a change to the directory.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum wait for a node to apply a committed change.
const APPLY_TIMEOUT: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(5);
const REQUESTS_PER_MINUTE_DEFAULT: u32 = 6_000;
const REQUESTS_PER_MINUTE_MAX: u32 = 1_000_000;

/// The implementation of the `Tokens` gRPC service.
#[derive(Clone)]
pub(crate) struct TokensService {
    pub(crate) shards: ShardRouter,
    pub(crate) authenticator: Authenticator,
}

#[async_macros::grpc_service]
impl tokens_server::Tokens for TokensService {
    async fn create_token(
        &self,
        mut request: Request<CreateTokenRequest>,
    ) -> Result<Response<CreatedToken>, Status> {
        let tenant = TenantScope::tenant_of(&request)?;
        if let Some(created) = idempotent_attempt::saved_result()? {
            return Ok(Response::new(created));
        }
        let wanted = request.get_mut();
        let times = RequestTimes::new(&self.shards, tenant.as_ref());
        wanted.expires_at_ms =
            times.future("expires_at", &wanted.expires_at, wanted.expires_at_ms).await?;

        // Without authentication, every client has full access.
        let caller = request.extensions().get::<GrpcCaller>().filter(|caller| caller.auth_required);
        let creator = caller.map_or(AccessRole::Admin, GrpcCaller::role);
        let settings = validate(request.get_ref(), creator, now_ms())?;
        if !settings.scopes.is_empty() {
            let feature = VersionedFeature("an API token with scopes", Feature::TokenScopes);
            require_cluster_feature(&self.shards, feature).await?;
        }
        let (value, sha256) = generate_api_token()?;
        let token = ApiToken {
            units: self.units_of_new_token(&request, tenant.as_ref()).await?,
            tenant: tenant.wire_name().to_owned(),
            sha256,
            created_by: sanitise(&requester_name(&request, &request.get_ref().by)),
            ..settings
        };
        let info = token_info(&token);
        let created = CreatedToken { token: value, info: Some(info.clone()) };
        idempotent_attempt::save_result(&created);
        self.commit(Kind::CreateApiToken(token))
            .await?
            .map_err(|rejection| rejection_status(&rejection))?;
        // The client may use the token on any node with its next request.
        self.await_all_nodes(tenant.as_ref(), &info.name, true).await;
        Ok(Response::new(created))
    }

    async fn create_scoped_token(
        &self,
        request: Request<CreateTokenRequest>,
    ) -> Result<Response<CreatedToken>, Status> {
        if request.get_ref().scopes.is_empty() {
            return Err(Status::invalid_argument("scopes: give at least one scope"));
        }
        tokens_server::Tokens::create_token(self, request).await
    }

    async fn list_tokens(
        &self,
        request: Request<ListTokensRequest>,
    ) -> Result<Response<TokenList>, Status> {
        let scope = TenantScope::of(&request)?;
        let access = TenantAccessLevel::of(&request);
        let local = |_| async {
            let read = move |directory: &Directory| list_tokens(directory, &scope, access.units());
            let listed = self.shards.queries().read_directory_as_leader(read).await;
            listed.map_err(|leader| forwarded_not_leader_status(&leader))?.map(Response::new)
        };
        let remote =
            |channel, request| async move { TokensClient::new(channel).list_tokens(request).await };
        self.shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }

    async fn revoke_token(
        &self,
        request: Request<RevokeTokenRequest>,
    ) -> Result<Response<RevokedToken>, Status> {
        let tenant = TenantScope::tenant_of(&request)?;
        let units = TenantAccessLevel::of(&request).units().to_vec();
        let name = request.into_inner().name;
        validate_name(&name)?;
        if !units.is_empty() {
            let scope = TenantScope::for_tenant(tenant.as_ref());
            let read = move |directory: &Directory| list_tokens(directory, &scope, &units);
            let own = self
                .shards
                .queries()
                .read_local_directory(read)
                .await
                .ok_or_else(not_loaded_status)??;
            if own.tokens.iter().all(|token| token.name != name) {
                return Err(not_found_status("API token", &name, "token list"));
            }
        }
        let revoke = RevokeApiToken { tenant: tenant.wire_name().to_owned(), name: name.clone() };
        self.commit(Kind::RevokeApiToken(revoke)).await?.map_err(|rejection| {
            if rejection.code() == RejectionCode::Invalid {
                not_found_status("API token", &name, "token list")
            } else {
                rejection_status(&rejection)
            }
        })?;
        let unconfirmed_nodes = self.await_all_nodes(tenant.as_ref(), &name, false).await;
        Ok(Response::new(RevokedToken { unconfirmed_nodes }))
    }

    async fn await_token(
        &self,
        request: Request<AwaitTokenRequest>,
    ) -> Result<Response<AwaitTokenReply>, Status> {
        let AwaitTokenRequest { tenant, name, exists } = request.into_inner();
        let deadline = Instant::now() + APPLY_TIMEOUT;
        while self.authenticator.has_api_token(TenantName::new(&tenant), &name) != exists {
            if Instant::now() >= deadline {
                return Err(Status::deadline_exceeded("this node has not applied the change yet"));
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(Response::new(AwaitTokenReply {}))
    }
}

impl TokensService {
    /// Returns the business units that a request names, or else those of its sender.
    async fn units_of_new_token(
        &self,
        request: &Request<CreateTokenRequest>,
        tenant: TenantName<&str>,
    ) -> Result<Vec<String>, Status> {
        let access = TenantAccessLevel::of(request);
        let named: BTreeSet<&String> = request.get_ref().units.iter().collect();
        if named.is_empty() {
            return Ok(access.units().to_vec());
        }

        let feature = VersionedFeature("a business unit", Feature::BusinessUnits);
        require_cluster_feature(&self.shards, feature).await?;
        // The leader is asked, because the client may have created the unit a moment ago.
        let filter = GetDocumentsRequest { kind: "Unit".to_owned(), name: String::new() };
        let units =
            ClusterQuerier { shards: self.shards.clone() }.documents(filter).await?.documents;
        let units: DocumentStore = units.into_iter().collect();
        for unit in &named {
            access.require(access.units().contains(unit), "that business unit")?;
            if units.find("Unit", tenant.wire_name(), unit).is_none() {
                return Err(not_found_status("business unit", unit, "get units"));
            }
        }
        Ok(named.into_iter().cloned().collect())
    }

    /// Commits a change to the directory, unless the cluster may still have nodes of a release that
    /// cannot apply it.
    async fn commit(&self, kind: Kind) -> Result<Result<(), Rejection>, Status> {
        let feature = VersionedFeature("an API token", Feature::ApiTokens);
        require_cluster_feature(&self.shards, feature).await?;
        self.shards.propose(kind, COMMIT_TIMEOUT).await.map_err(Status::from)
    }

    /// Waits until every node has applied the creation or revocation of a token, because each node
    /// authenticates against its own replica. Returns the nodes that did not confirm in time.
    async fn await_all_nodes(
        &self,
        tenant: TenantName<&str>,
        name: &str,
        exists: bool,
    ) -> Vec<String> {
        let replies = self.shards.members().all().into_iter().map(|(_, member)| {
            let mut client = TokensClient::new(self.shards.channels().channel(&member.endpoint));
            let request =
                AwaitTokenRequest { tenant: tenant.wire_name().into(), name: name.into(), exists };
            async move {
                let reply = call_with_timeout(APPLY_TIMEOUT, client.await_token(request)).await;
                reply.is_err().then_some(member.id)
            }
        });
        join_all(replies).await.into_iter().flatten().collect()
    }
}

/// Checks a request by a user with the role `creator`, and returns the new token's settings.
fn validate(
    request: &CreateTokenRequest,
    creator: AccessRole,
    now_ms: u64,
) -> Result<ApiToken, Status> {
    validate_name(&request.name)?;
    let role = AccessRole::parse_user_role(&request.role).ok_or_else(|| {
        let roles = AccessRole::USER_ROLES.map(AccessRole::as_str).join(", ");
        Status::invalid_argument(format!("role: an API token must have one of the roles {roles}"))
    })?;
    if !may_grant(creator, role) {
        return Err(Status::permission_denied(format!(
            "the role {creator} may not create a token with the role {role}; ask an admin"
        )));
    }
    if (1..=now_ms).contains(&request.expires_at_ms) {
        return Err(Status::invalid_argument(
            "expires_at_ms: the time has passed; use a future Unix time in milliseconds, or 0 for no expiry",
        ));
    }
    let requests_per_minute = match request.requests_per_minute {
        0 => REQUESTS_PER_MINUTE_DEFAULT,
        limit @ 1..=REQUESTS_PER_MINUTE_MAX => limit,
        _ => {
            return Err(Status::invalid_argument(format!(
                "requests_per_minute: the rate limit is too high; use at most {REQUESTS_PER_MINUTE_MAX}"
            )));
        }
    };
    let scopes = validate_scopes(&request.scopes)?;
    let (role, scoped_role) = match scopes.is_empty() {
        true => (role.to_string(), String::new()),
        false => (String::new(), role.to_string()),
    };
    Ok(ApiToken {
        name: request.name.clone(),
        role,
        scoped_role,
        scopes,
        created_at_ms: now_ms,
        expires_at_ms: request.expires_at_ms,
        requests_per_minute,
        ..ApiToken::default()
    })
}

/// Returns the names of the requested scopes in their usual order, each once.
fn validate_scopes(names: &[String]) -> Result<Vec<String>, Status> {
    if let Some(at) = names.iter().position(|name| Scope::parse(name).is_none()) {
        let allowed = token_scopes::names().join(", ");
        let why = format!("scopes[{at}]: there is no such scope (allowed: {allowed})");
        return Err(Status::invalid_argument(why));
    }
    let all = token_scopes::names().into_iter().map(str::to_owned);
    Ok(all.filter(|name| names.contains(name)).collect())
}

/// Checks a token's name. The error does not repeat it, because it may be a token's value.
fn validate_name(name: &str) -> Result<(), Status> {
    if is_api_token_name(name) {
        return Ok(());
    }
    Err(Status::invalid_argument(format!(
        "name: give the token's name, not its value; a name has {NAME_ALLOWED}, and cannot contain {API_TOKEN_PREFIX}"
    )))
}

/// Returns whether a user with the role `creator` has every permission of `role`.
fn may_grant(creator: AccessRole, role: AccessRole) -> bool {
    matches!(
        (creator, role),
        (AccessRole::Admin, _) | (AccessRole::Operator, AccessRole::Operator | AccessRole::Viewer)
    )
}

/// Lists the tokens. A client that is limited to `units` gets those that reach no further.
fn list_tokens(
    directory: &Directory,
    scope: &TenantScope,
    units: &[String],
) -> Result<TokenList, Status> {
    let is_within = |token: &&ApiToken| {
        units.is_empty()
            || !token.units.is_empty() && token.units.iter().all(|unit| units.contains(unit))
    };
    let mut tokens = Vec::new();
    for tenant in scope.filter(directory.tenants().cloned().collect())? {
        let all = directory.api_tokens().of_tenant(tenant.tenant_name().wire_name());
        tokens.extend(all.filter(is_within).map(token_info));
    }
    Ok(TokenList { tokens })
}

fn token_info(token: &ApiToken) -> TokenInfo {
    TokenInfo {
        name: token.name.clone(),
        tenant: token.tenant.clone(),
        role: api_token_role(token).to_owned(),
        scopes: token.scopes.clone(),
        units: token.units.clone(),
        created_at_ms: token.created_at_ms,
        created_by: token.created_by.clone(),
        expires_at_ms: token.expires_at_ms,
        requests_per_minute: token.requests_per_minute,
    }
}

#[cfg(test)]
mod tests {
    use tonic::Code;

    use super::*;
    use node::rbac;

    const NOW: u64 = 1_766_620_800_000;

    fn request(name: &str, role: &str) -> CreateTokenRequest {
        CreateTokenRequest { name: name.into(), role: role.into(), ..CreateTokenRequest::default() }
    }

    #[test]
    fn no_role_grants_a_method_that_it_may_not_call() {
        for creator in AccessRole::ALL {
            for role in AccessRole::USER_ROLES {
                if validate(&request("crm", role.as_str()), creator, NOW).is_err() {
                    assert_ne!(creator, AccessRole::Admin, "an admin may grant the role {role}");
                    continue;
                }
                for (method, roles) in rbac::method_roles() {
                    assert!(
                        roles.contains(creator) || !roles.contains(role),
                        "the role {creator} gains {method} through a token with the role {role}"
                    );
                }
            }
        }
    }

    #[test]
    fn scoped_token_has_no_role_that_an_earlier_release_accepts() {
        let scopes = ["history:read", "calls", "calls"].map(str::to_owned).into();
        let request = CreateTokenRequest { scopes, ..request("crm", "admin") };
        let token = validate(&request, AccessRole::Admin, NOW).expect("the request is valid");
        assert_eq!(AccessRole::parse_user_role(&token.role), None);

        let info = token_info(&token);
        assert_eq!(info.role, "admin");
        assert_eq!(info.scopes, ["calls", "history:read"]);
    }

    #[test]
    fn invalid_settings_are_refused_with_the_name_of_the_field() {
        let valid = || request("crm", "viewer");
        let (value, _) = generate_api_token().expect("random bytes are available");
        for (field, request) in [
            ("name", request("", "viewer")),
            ("name", request("token:crm", "viewer")),
            ("name", request(&value, "viewer")),
            ("role", request("crm", "")),
            ("role", request("crm", "agent")),
            ("role", request("crm", "node")),
            ("scopes[0]", CreateTokenRequest { scopes: vec![value.clone()], ..valid() }),
            ("scopes[0]", CreateTokenRequest { scopes: vec![String::new()], ..valid() }),
            ("expires_at_ms", CreateTokenRequest { expires_at_ms: NOW, ..valid() }),
            (
                "requests_per_minute",
                CreateTokenRequest { requests_per_minute: REQUESTS_PER_MINUTE_MAX + 1, ..valid() },
            ),
        ] {
            let status = validate(&request, AccessRole::Admin, NOW).expect_err(field);
            assert_eq!(status.code(), Code::InvalidArgument, "{status}");
            assert!(status.message().starts_with(field), "{status}");
            assert!(!status.message().contains(&value), "{status}");
        }
        let token = validate(&valid(), AccessRole::Operator, NOW).expect("the request is valid");
        assert_eq!((token.expires_at_ms, token.requests_per_minute), (0, 6_000));
    }
}
