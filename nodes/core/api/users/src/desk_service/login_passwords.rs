//! Implements the methods that change, reset and describe login passwords.

use std::time::Duration;

use api_types::{TenantName, token_scopes::Scope};
use auth::password_fingerprint;
use cluster_version::Feature;
use futures::future::join_all;
use mtls::{AccessRole, GrpcCaller};
use node::{
    directory::{Directory, OPERATOR_REFUSAL},
    grpc_metadata::call_with_timeout,
};
use node_api::{
    access_control::TenantAccessLevel,
    feature_gates::{VersionedFeature, require_cluster_feature},
    grpc_errors::{not_found_status, rejection_status},
    tenant_scope::TenantScope,
};
use proto::v1::{
    AwaitPasswordReply, AwaitPasswordRequest, ChangePasswordRequest, Document, GetDocumentsRequest,
    GetPasswordStatusRequest, PasswordStatus, Rejection, Session, SetLoginPassword,
    SetPasswordReply, SetPasswordRequest, desk_client::DeskClient, directory_entry::Kind,
};
use tokio::time::{Instant, sleep};
use tonic::{Request, Response, Status};

use super::{COMMIT_TIMEOUT, DeskService, POLL_INTERVAL, browser_address, logged_in, now_ms};

/// Maximum wait for a node to apply a committed password change.
const APPLY_TIMEOUT: Duration = Duration::from_secs(2);

impl DeskService {
    pub(super) async fn change_password(
        self,
        request: Request<ChangePasswordRequest>,
    ) -> Result<Response<Session>, Status> {
        let (user, from) = (logged_in(&request)?, browser_address(&request));
        let ChangePasswordRequest { current_password, new_password } = request.into_inner();
        let change = self
            .authenticator
            .prepare_password_change(&user, &current_password, &new_password, from, now_ms())
            .await?;
        let fingerprint = password_fingerprint(&change.hash);
        self.commit_password(change).await?;
        let session = self.authenticator.log_in_after_password_change(
            &user.session,
            &fingerprint,
            now_ms(),
        )?;
        let (user, token) = session.ok_or_else(|| {
            Status::unauthenticated("the password was changed; log in again with the new password")
        })?;
        self.session(&user, token, user.session.until_ms).map(Response::new)
    }

    pub(super) async fn set_password(
        self,
        request: Request<SetPasswordRequest>,
    ) -> Result<Response<SetPasswordReply>, Status> {
        let role = caller_role(&request);
        let user = self.managed_user(&request, &request.get_ref().name).await?;
        let SetPasswordRequest { name, password, clear } = request.into_inner();
        let hash = match (clear, password.is_empty()) {
            (false, _) => self.authenticator.hash_new_password(&user, &password).await?,
            (true, true) => String::new(),
            (true, false) => {
                return Err(Status::invalid_argument("set either password or clear, not both"));
            }
        };
        let by_operator = role == AccessRole::Operator;
        let set = SetLoginPassword {
            tenant: user.tenant,
            agent: name,
            hash,
            by_operator,
            ..Default::default()
        };
        Ok(Response::new(SetPasswordReply { unconfirmed_nodes: self.commit_password(set).await? }))
    }

    pub(super) async fn get_password_status(
        self,
        request: Request<GetPasswordStatusRequest>,
    ) -> Result<Response<PasswordStatus>, Status> {
        let name = match request.get_ref().name.as_str() {
            "" => logged_in(&request)?.name.clone(),
            name if matches!(caller_role(&request), AccessRole::Operator | AccessRole::Admin) => {
                let action = "see which passwords another user has";
                node::rbac::require_scopes(
                    node::rbac::scopes_of(&request),
                    &[Scope::UsersRead],
                    action,
                )?;
                self.managed_user(&request, name).await?;
                name.to_owned()
            }
            _ => {
                let why = "only operators and admins may see which passwords another user has";
                return Err(Status::permission_denied(why));
            }
        };
        let status = self.authenticator.password_status(&name)?;
        let status = status.ok_or_else(|| not_found_status("agent", &name, "agent list"))?;
        let read = move |directory: &Directory| directory.link_expiry_ms(&name);
        let expiry = self.querier.shards.queries().read_local_directory(read).await;
        Ok(Response::new(PasswordStatus { link_expires_at_ms: expiry.unwrap_or(0), ..status }))
    }

    pub(super) async fn await_password(
        self,
        request: Request<AwaitPasswordRequest>,
    ) -> Result<Response<AwaitPasswordReply>, Status> {
        self.await_local_password(request.get_ref()).await.map(Response::new)
    }

    async fn await_local_password(
        &self,
        AwaitPasswordRequest { name, fingerprint }: &AwaitPasswordRequest,
    ) -> Result<AwaitPasswordReply, Status> {
        if fingerprint.is_empty() {
            return Err(Status::invalid_argument("fingerprint: the field is required"));
        }
        let deadline = Instant::now() + APPLY_TIMEOUT;
        while !self.authenticator.has_login_password(name, fingerprint) {
            if Instant::now() >= deadline {
                return Err(Status::deadline_exceeded("this node has not applied the change yet"));
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(AwaitPasswordReply {})
    }

    /// Returns the document of a user whose account the client's tenant and units let it manage.
    pub(crate) async fn managed_user<T: Sync>(
        &self,
        request: &Request<T>,
        name: &str,
    ) -> Result<Document, Status> {
        let user = self.user_in_scope(&TenantScope::of(request)?, name).await?;
        TenantAccessLevel::of(request).require_account(&user).map(|()| user)
    }

    /// Returns the document of an agent whom the client may see. It asks the leader, because the
    /// client may have created the agent a moment ago.
    pub(crate) async fn user_in_scope(
        &self,
        scope: &TenantScope,
        name: &str,
    ) -> Result<Document, Status> {
        let not_found = || not_found_status("agent", name, "agent list");
        if name.is_empty() {
            return Err(not_found());
        }
        let filter = GetDocumentsRequest { kind: "Agent".into(), name: name.into() };
        let documents = self.querier.documents(filter).await?.documents.into_iter();
        let mut agents = documents.filter(|document| {
            config::key(document).is_some_and(|key| key.kind.name == "Agent" && key.name == name)
        });
        let is_in_scope = |user: &Document| scope.includes(TenantName::new(&user.tenant));
        agents.next().filter(is_in_scope).ok_or_else(not_found)
    }

    /// Commits a password change and waits until every node has applied it, because each node
    /// checks logins against its own replica. Returns the nodes that did not confirm in time.
    pub(crate) async fn commit_password(
        &self,
        set: SetLoginPassword,
    ) -> Result<Vec<String>, Status> {
        let shards = &self.querier.shards;
        let feature = VersionedFeature("a login password", Feature::LoginPasswords);
        require_cluster_feature(shards, feature).await?;
        let fingerprint = password_fingerprint(&set.hash);
        let applied = AwaitPasswordRequest { name: set.agent.clone(), fingerprint };
        let outcome = shards.propose(Kind::SetLoginPassword(set), COMMIT_TIMEOUT).await?;
        outcome.map_err(|rejection| password_rejection_status(&rejection))?;
        let replies = self.querier.shards.members().all().into_iter().map(|(_, member)| {
            let mut client = DeskClient::new(shards.channels().channel(&member.endpoint));
            let applied = applied.clone();
            async move {
                let reply = call_with_timeout(APPLY_TIMEOUT, client.await_password(applied)).await;
                reply.is_err().then_some(member.id)
            }
        });
        let (replies, _) = tokio::join!(join_all(replies), self.await_local_password(&applied));
        Ok(replies.into_iter().flatten().collect())
    }
}

/// Converts the reason why the directory refused to set a password or to create a link.
pub(crate) fn password_rejection_status(rejection: &Rejection) -> Status {
    match rejection.detail.as_str() {
        OPERATOR_REFUSAL => Status::permission_denied(OPERATOR_REFUSAL),
        _ => rejection_status(rejection),
    }
}

/// Returns the role of a client. Without mTLS, a client that has no session has full access.
pub(crate) fn caller_role<T>(request: &Request<T>) -> AccessRole {
    let caller = request.extensions().get::<GrpcCaller>().filter(|caller| caller.auth_required);
    caller.map_or(AccessRole::Admin, GrpcCaller::role)
}
