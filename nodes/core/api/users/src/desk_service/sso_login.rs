//! Implements the `Desk` gRPC methods for single sign-on (SSO): redirecting to the OIDC provider
//! and completing the login.

use std::net::IpAddr;

use api_types::TenantName;
use auth::SsoAgentMatch;
use cluster_version::Feature;
use node::task_dispatcher::WorkerTaskError;
use node_api::{grpc_errors::not_found_status, tenant_scope::TenantScope};
use proto::v1::{
    BeginLogInReply, BeginLogInRequest, EndLogInRequest, ListLogInsRequest, LogInList, Provider,
    ProviderInfo, ResetSsoReply, ResetSsoRequest, Session, SsoBinding, directory_entry::Kind,
};
use tonic::{Code, Request, Response, Status};
use url::Url;

use super::{COMMIT_TIMEOUT, DeskService, browser_address, now_ms};
use crate::login_audit::Failure;

impl DeskService {
    pub(super) async fn list_log_ins(
        self,
        request: Request<ListLogInsRequest>,
    ) -> Result<Response<LogInList>, Status> {
        let tenant = TenantName::new(&request.get_ref().tenant);
        let provider = self.authenticator.provider(tenant)?;
        let providers =
            provider.iter().map(|provider| ProviderInfo { title: title(provider) }).collect();
        let embed_origins = self.authenticator.embed_origins(tenant)?;
        let users = self.authenticator.current()?;
        let requires_sso =
            users.documents.login_policy_of(tenant.wire_name()).is_some_and(|it| it.require_sso);
        Ok(Response::new(LogInList { providers, embed_origins, requires_sso }))
    }

    pub(super) async fn begin_log_in(
        self,
        request: Request<BeginLogInRequest>,
    ) -> Result<Response<BeginLogInReply>, Status> {
        let BeginLogInRequest { tenant, back } = request.into_inner();
        let is_http_url =
            Url::parse(&back).is_ok_and(|url| matches!(url.scheme(), "http" | "https"));
        if !is_http_url {
            return Err(Status::invalid_argument(
                "`back`, the return address after SSO login, must be an HTTP or HTTPS URL of the web application",
            ));
        }
        let tenant = TenantName::new(&tenant);
        let provider = self.provider_of(tenant)?;
        let begun = self.begin_sso(tenant, &provider, &back).await?;
        let begun =
            begun.map_err(|_| Status::unavailable("cannot reach the SSO identity provider"))?;
        Ok(Response::new(begun))
    }

    /// Returns the address of the provider's login page, or why a worker could not get it.
    pub(crate) async fn begin_sso(
        &self,
        tenant: TenantName<&str>,
        provider: &Provider,
        back: &str,
    ) -> Result<Result<BeginLogInReply, WorkerTaskError>, Status> {
        let number = self.authenticator.tenant_number(tenant)?;
        // Without this check, the user would learn of it only after they have logged in there.
        if let Some(why) = self.sso.secret_error(number, provider).await {
            return Err(Status::failed_precondition(why));
        }
        let login = self.authenticator.begin_sso(tenant, back, now_ms())?;
        let url = self.sso.authorization_url(number, provider, &login).await;
        Ok(url.map(|url| BeginLogInReply { url, state: login.state }))
    }

    pub(super) async fn end_log_in(
        self,
        request: Request<EndLogInRequest>,
    ) -> Result<Response<Session>, Status> {
        let from = browser_address(&request);
        self.authenticator.begin_attempt(from, now_ms())?;
        let ended = self.complete_sso(request.into_inner(), from).await;

        // Successful and expired logins, and those that found no worker, are not attempts to guess
        // credentials, so they do not count against the login rate limit.
        let code = ended.as_ref().map_or_else(Status::code, |_| Code::Ok);
        if matches!(code, Code::Ok | Code::FailedPrecondition | Code::Unavailable) {
            self.authenticator.refund_attempt(from);
        }
        if let Ok(session) = &ended {
            self.authenticator.record_sso_success(&session.name, from, now_ms());
        }
        ended.map(Response::new)
    }

    async fn complete_sso(
        &self,
        ended: EndLogInRequest,
        from: Option<IpAddr>,
    ) -> Result<Session, Status> {
        let EndLogInRequest { state, code, issuer } = ended;
        let login = self.authenticator.resume_sso(&state, now_ms())?;
        let tenant = login.tenant.as_ref();
        let provider = self.provider_of(tenant)?;
        let refuse = |user: &str, cause: &'static str, status: Status| {
            self.audit.fail(&Failure { tenant, user, cause, from });
            status
        };
        let account = self
            .sso
            .redeem_code(
                self.authenticator.tenant_number(tenant)?,
                &provider,
                &login,
                &code,
                &issuer,
            )
            .await;
        let account = account.map_err(|error| match error {
            WorkerTaskError::Permanent(_) => refuse(
                "",
                "the SSO provider did not confirm the user",
                Status::unauthenticated(
                    "SSO login failed: the identity provider did not confirm the user's identity",
                ),
            ),
            // No worker was available, so the single-use OIDC authorization code is still valid.
            // `Unavailable` lets the web server retry the login on another node.
            WorkerTaskError::NoWorker => Status::unavailable(error.to_string()),
            // The single-use OIDC authorization code may already be spent, so return a status that
            // the desk web server does not retry on another node.
            _ => Status::failed_precondition(
                "the SSO identity provider did not respond; log in again",
            ),
        })?;
        let SsoAgentMatch { agent, binding } = self
            .authenticator
            .match_account(tenant, &provider, &account)
            .map_err(|status| refuse("", "the SSO account matches no user", status))?;
        if let Some(binding) = binding {
            let outcome = self.querier.shards.propose(Kind::BindSso(binding), COMMIT_TIMEOUT).await;
            // The OIDC authorization code is spent, so return a status that the desk web server
            // does not retry on another node.
            let outcome = outcome.map_err(|_| {
                Status::failed_precondition("the cluster did not respond; log in again")
            })?;
            outcome.map_err(|it| {
                refuse(
                    &agent,
                    "another SSO account is linked to the user",
                    Status::permission_denied(it.detail),
                )
            })?;
        }
        let (user, token) = self
            .authenticator
            .log_in_as(tenant, &agent, now_ms())
            .map_err(|status| refuse(&agent, "the user is deactivated", status))?;
        self.authenticator.note_activity(&user, 0, now_ms());
        self.audit.succeed(&user, "log in with SSO", from);
        let until_ms = user.session.until_ms;
        self.session(&user, token, until_ms)
    }

    pub(super) async fn reset_sso(
        self,
        request: Request<ResetSsoRequest>,
    ) -> Result<Response<ResetSsoReply>, Status> {
        self.unlink_sso(&TenantScope::of(&request)?, request.into_inner().name).await?;
        Ok(Response::new(ResetSsoReply {}))
    }

    /// Removes the binding between a user and their SSO account.
    pub(crate) async fn unlink_sso(
        &self,
        scope: &TenantScope,
        agent: String,
    ) -> Result<(), Status> {
        let tenant =
            self.authenticator.tenant_of(&agent)?.filter(|tenant| scope.includes(tenant.as_ref()));
        let tenant = tenant.ok_or_else(|| not_found_status("agent", &agent, "agent list"))?;
        if !Feature::SsoBindings.is_enabled(self.querier.directory_rows().await?.rules) {
            let why =
                "single sign-on bindings need cluster version 14: run `cordctl upgrade finish`";
            return Err(Status::failed_precondition(why));
        }
        let tenant = tenant.wire_name().to_owned();
        self.querier
            .commit(Kind::BindSso(SsoBinding { tenant, agent, ..SsoBinding::default() }))
            .await
    }

    fn provider_of(&self, tenant: TenantName<&str>) -> Result<Provider, Status> {
        let provider = self.authenticator.provider(tenant)?;
        provider.ok_or_else(|| {
            Status::failed_precondition(
                "SSO is not configured for this tenant; log in with a user name and password",
            )
        })
    }
}

/// Returns a provider's display name, which defaults to the issuer's host.
fn title(provider: &Provider) -> String {
    if !provider.title.is_empty() {
        return provider.title.clone();
    }
    let issuer = Url::parse(&provider.issuer).ok();
    issuer.and_then(|url| url.host_str().map(str::to_owned)).unwrap_or_default()
}
