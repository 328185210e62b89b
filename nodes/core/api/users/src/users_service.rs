//! The `Users` gRPC service, which invites, deactivates and reactivates users, resets forgotten
//! passwords, and manages how users log in.

mod invitations;
mod link_tokens;
mod login_settings;
mod password_resets;

use std::sync::Arc;

use api_types::TenantName;
use auth::{AuthenticatedUser, Authenticator};
use cluster_version::Feature;
use config::{ConfigChangePlan, ConfigKey, DocumentKind, DocumentStore};
use node::{
    rbac::requester_name,
    shard_router::{ELECTION_WAIT, ShardRouter},
};
use node_api::{
    feature_gates::{VersionedFeature, require_cluster_feature},
    grpc_errors::not_found_status,
    tenant_scope::TenantScope,
};
use node_api_config::{
    config_change::{ConfigChangeOptions, CurrentConfig},
    config_edit_permissions::ConfigEditPermissions,
    config_manager::ConfigManager,
    user_changes::DeletedUsers,
};
use proto::v1::{
    AccessList, Agent, ApplyReply, Document, DocumentError, FormerUser, GetPasswordLinkRequest,
    Invitation, InviteUserRequest, ListAccessRequest, PasswordLinkUser, PasswordResetReply,
    PasswordResetRequest, ResetTotpReply, ResetTotpRequest, ScimAccess, SetSsoSecretRequest,
    SourceFile, SsoSecretSet, SsoTestResult, TestSsoRequest, UnlinkSsoReply, UnlinkSsoRequest,
    UsePasswordLinkRequest, UserStatusRequest, document::Kind, users_client::UsersClient,
    users_server,
};
use tokio::sync::Semaphore;
use tonic::{Request, Response, Status, transport::Channel};

use crate::desk_service::DeskService;

const STATUS_FEATURE: VersionedFeature =
    VersionedFeature("deactivating a user", Feature::UserAccounts);
/// Maximum number of password reset requests that a node works on at once.
const CONCURRENT_RESETS_MAX: usize = 32;

/// The implementation of the `Users` gRPC service.
#[derive(Clone)]
pub(crate) struct UsersService {
    config: ConfigManager,
    desk: DeskService,
    authenticator: Authenticator,
    resets: Arc<Semaphore>,
}

#[async_macros::grpc_service]
impl users_server::Users for UsersService {
    async fn invite_user(
        &self,
        request: Request<InviteUserRequest>,
    ) -> Result<Response<Invitation>, Status> {
        Box::pin(self.invite(request)).await.map(Response::new)
    }

    async fn deactivate_user(
        &self,
        request: Request<UserStatusRequest>,
    ) -> Result<Response<ApplyReply>, Status> {
        let user = request.extensions().get::<Arc<AuthenticatedUser>>();
        if user.is_some_and(|user| user.name == request.get_ref().name) {
            return Err(Status::failed_precondition(
                "you cannot deactivate your own account; ask another admin",
            ));
        }
        Box::pin(self.set_status(request, true)).await
    }

    async fn reactivate_user(
        &self,
        request: Request<UserStatusRequest>,
    ) -> Result<Response<ApplyReply>, Status> {
        Box::pin(self.set_status(request, false)).await
    }

    async fn list_access(
        &self,
        request: Request<ListAccessRequest>,
    ) -> Result<Response<AccessList>, Status> {
        Box::pin(self.review_access(request)).await.map(Response::new)
    }

    async fn reset_totp(
        &self,
        request: Request<ResetTotpRequest>,
    ) -> Result<Response<ResetTotpReply>, Status> {
        Box::pin(self.remove_totp_seed(request)).await?;
        Ok(Response::new(ResetTotpReply {}))
    }

    async fn set_sso_secret(
        &self,
        request: Request<SetSsoSecretRequest>,
    ) -> Result<Response<SsoSecretSet>, Status> {
        Box::pin(self.store_sso_secret(request)).await.map(Response::new)
    }

    async fn test_sso(
        &self,
        request: Request<TestSsoRequest>,
    ) -> Result<Response<SsoTestResult>, Status> {
        Box::pin(self.try_provider(TenantScope::tenant_of(&request)?)).await.map(Response::new)
    }

    async fn unlink_sso(
        &self,
        request: Request<UnlinkSsoRequest>,
    ) -> Result<Response<UnlinkSsoReply>, Status> {
        Box::pin(self.remove_sso_bindings(request)).await?;
        Ok(Response::new(UnlinkSsoReply {}))
    }

    async fn request_password_reset(
        &self,
        request: Request<PasswordResetRequest>,
    ) -> Result<Response<PasswordResetReply>, Status> {
        Box::pin(self.begin_reset(request)).await?;
        Ok(Response::new(PasswordResetReply {}))
    }

    async fn get_password_link(
        &self,
        request: Request<GetPasswordLinkRequest>,
    ) -> Result<Response<PasswordLinkUser>, Status> {
        let (_, user) = self.check_link(&request, &request.get_ref().token).await?;
        let documents = self.local_documents().await?;
        Ok(Response::new(link_tokens::link_user(&documents, &user)))
    }

    async fn use_password_link(
        &self,
        request: Request<UsePasswordLinkRequest>,
    ) -> Result<Response<PasswordLinkUser>, Status> {
        Box::pin(self.set_password_with_link(request)).await.map(Response::new)
    }
}

impl UsersService {
    pub(crate) fn new(
        config: ConfigManager,
        desk: DeskService,
        authenticator: Authenticator,
    ) -> Self {
        Self {
            config,
            desk,
            authenticator,
            resets: Arc::new(Semaphore::new(CONCURRENT_RESETS_MAX)),
        }
    }

    const fn shards(&self) -> &ShardRouter {
        &self.config.querier.shards
    }

    /// Deactivates or reactivates a user with a configuration change on the directory's leader.
    async fn set_status(
        &self,
        mut request: Request<UserStatusRequest>,
        deactivated: bool,
    ) -> Result<Response<ApplyReply>, Status> {
        // A leader of the previous release would not know the service.
        require_cluster_feature(self.shards(), STATUS_FEATURE).await?;
        let (scope, editor) = (TenantScope::of(&request)?, ConfigEditPermissions::of(&mut request));
        let by = requester_name(&request, &request.get_ref().by);
        request.get_mut().by = by;

        let local = |request| async move {
            let change = self.set_status_as_leader(request, deactivated, scope, editor);
            Box::pin(change).await.map(Response::new)
        };
        let remote = |channel: Channel, request: Request<UserStatusRequest>| async move {
            let mut leader = UsersClient::new(channel);
            if deactivated {
                leader.deactivate_user(request).await
            } else {
                leader.reactivate_user(request).await
            }
        };
        self.shards().run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }

    async fn set_status_as_leader(
        &self,
        UserStatusRequest { name, note, by }: UserStatusRequest,
        deactivated: bool,
        scope: TenantScope,
        editor: ConfigEditPermissions,
    ) -> Result<ApplyReply, Status> {
        let key =
            DocumentKind::from_name("Agent").map(|kind| ConfigKey::new(kind, "", name.clone()));
        let deleted = name.clone();
        let plan = move |current: &CurrentConfig| {
            let user = key.and_then(|key| current.documents.get(&key));
            let is_in_scope = |tenant: &str| scope.includes(TenantName::new(tenant));
            let Some(user) = user.filter(|it| is_in_scope(&it.tenant)) else {
                let former =
                    current.users.iter().flat_map(|it| it.accounts.former_users.named(&deleted));
                let former: Vec<_> =
                    former.filter(|it| !deactivated && is_in_scope(&it.tenant)).collect();
                let message = match former.as_slice() {
                    [] => "",
                    [only] if user.is_none() => return plan_return(current, only),
                    [_] => {
                        "the deleted user cannot return, because another tenant now uses the name"
                    }
                    _ => {
                        "several tenants have a deleted user of this name; select one with --tenant"
                    }
                };
                return Err(vec![DocumentError {
                    message: message.to_owned(),
                    ..DocumentError::default()
                }]);
            };
            let mut plan = config::plan_user_status(&current.documents, user, deactivated);
            if !deactivated {
                plan.warnings.extend(reactivation_warning(&current.documents, user));
            }
            Ok(plan)
        };
        let options = ConfigChangeOptions {
            by,
            editor,
            note,
            deleted_users: DeletedUsers::Reactivated,
            ..ConfigChangeOptions::default()
        };
        let reply = Box::pin(self.config.change_as_leader(options, plan)).await?;

        // A client must not have to look into a successful response to learn that nothing happened.
        match reply.errors.first() {
            None => Ok(reply),
            Some(error) if error.message.is_empty() => {
                Err(not_found_status("agent", &name, "agent list"))
            }
            Some(error) => Err(Status::permission_denied(error.message.clone())),
        }
    }
}

/// Plans the return of a deleted user, as an agent without settings or credentials.
fn plan_return(
    current: &CurrentConfig,
    former: &FormerUser,
) -> Result<ConfigChangePlan, Vec<DocumentError>> {
    let FormerUser { tenant, name, title, email, login_name, .. } = former.clone();
    let warning = current.documents.login_owner(&tenant, &login_name).map(|_| DocumentError {
        document: format!("Agent {name}"),
        field: "login_name".to_owned(),
        message: "another user has taken this user's login name, so they have none now".to_owned(),
        ..DocumentError::default()
    });

    let agent = Agent { name, email, login_name, ..Agent::default() };
    let user = Document { tenant, title, kind: Some(Kind::Agent(agent)), ..Document::default() };
    let text = config::to_yaml(&[config::restored_user(&current.documents, &user, &user)]);
    let file = SourceFile { name: "deleted user".to_owned(), text };
    let mut plan = config::check(&current.documents, current.cluster_version, &[file])?;
    plan.warnings.extend(warning);
    Ok(plan)
}

/// Warns that reactivating a provisioned user overrides the identity provider, which does not send an
/// unchanged status again. It is no error, because an admin may have deactivated the user by mistake.
fn reactivation_warning(documents: &DocumentStore, user: &Document) -> Option<DocumentError> {
    let Some(Kind::Agent(agent)) = &user.kind else { return None };
    let is_managed = agent.scim.is_some()
        && config::scim_access(documents, &user.tenant) != ScimAccess::Disabled;
    let message = if config::scim_record(user).is_some() {
        "the identity provider manages this user, and will not deactivate them again if it already \
         has; check that they are active there"
    } else {
        "the identity provider has deleted this user, and can no longer deactivate them; do that in \
         Cordboard when they leave"
    };
    (is_managed && agent.deactivated).then(|| DocumentError {
        document: format!("Agent {}", agent.name),
        field: "deactivated".to_owned(),
        message: message.to_owned(),
        ..DocumentError::default()
    })
}

#[cfg(test)]
mod tests {
    use proto::v1::Agent;

    use super::*;

    #[test]
    fn only_reactivating_a_provisioned_user_warns() {
        let warns = |is_provisioned: bool, deactivated: bool| {
            let scim = is_provisioned.then(Default::default);
            let agent = Agent { name: "lena".into(), scim, deactivated, ..Agent::default() };
            let user = Document { kind: Some(Kind::Agent(agent)), ..Document::default() };
            reactivation_warning(&DocumentStore::default(), &user).is_some()
        };
        assert!(warns(true, true));
        assert!(!warns(false, true) && !warns(true, false));
    }
}
