//! Runs the OIDC requests of a single sign-on (SSO) login on workers. There are two steps: building
//! the login URL and redeeming the authorization code.

use api_types::worker_tasks::{BeginSso, FinishSso, SSO_TIMEOUT, WorkerTask};
use auth::PendingSsoLogin;
use health::DependencyKind;
use node::{
    dependency_health::server_name,
    task_dispatcher::{TaskDispatcher, WorkerTaskError},
};
use proto::v1::{OidcAccount, Provider, SsoTask, Task};
use tokio::time::timeout;

use crate::outbound_http_context::OutboundHttpContextBuilder;

/// The client for the OIDC providers of all tenants.
pub struct SsoClient {
    dispatcher: TaskDispatcher,
    contexts: OutboundHttpContextBuilder,
}

impl SsoClient {
    /// Creates a client that runs the steps of a login on workers.
    pub fn new(dispatcher: TaskDispatcher, contexts: OutboundHttpContextBuilder) -> Self {
        Self { dispatcher, contexts }
    }

    /// Returns the URL of the provider's login page for a tenant's user.
    pub async fn authorization_url(
        &self,
        tenant: u32,
        provider: &Provider,
        login: &PendingSsoLogin,
    ) -> Result<String, WorkerTaskError> {
        self.run(tenant, BeginSso, login_task(provider, login), Vec::new(), false).await
    }

    /// Returns why the provider's client secret cannot be used, if it cannot.
    pub async fn secret_error(&self, tenant: u32, provider: &Provider) -> Option<String> {
        let secrets = (!provider.secret.is_empty()).then(|| vec![provider.secret.clone()])?;
        let error = self.contexts.request_context(tenant, secrets).await.err()?;
        let WorkerTaskError::Http(_, why) = error else { return None };
        Some(format!("SSO is not set up completely: {why}; an admin must store the client secret"))
    }

    /// Exchanges an authorization code for the user's account. `issuer` is the redirect's `iss`
    /// parameter, or empty.
    pub async fn redeem_code(
        &self,
        tenant: u32,
        provider: &Provider,
        login: &PendingSsoLogin,
        code: &str,
        issuer: &str,
    ) -> Result<OidcAccount, WorkerTaskError> {
        let task = SsoTask {
            code: code.to_owned(),
            issuer: issuer.to_owned(),
            ..login_task(provider, login)
        };
        let secrets = Some(provider.secret.clone()).filter(|secret| !secret.is_empty());
        self.run(tenant, FinishSso, task, secrets.into_iter().collect(), true).await
    }

    /// Runs one step of an SSO login on a worker, passing it the values of the named `secrets`.
    /// `has_code` is true for the step that redeems a code. Failures are logged without personal data.
    async fn run<T: WorkerTask<Context = Task>>(
        &self,
        tenant: u32,
        step: fn(SsoTask) -> T,
        mut task: SsoTask,
        secrets: Vec<String>,
        has_code: bool,
    ) -> Result<T::Output, WorkerTaskError> {
        let issuer = task.provider.as_ref().map(|it| it.issuer.clone()).unwrap_or_default();
        // The timeout also covers the wait for the secrets.
        let output = timeout(SSO_TIMEOUT, async {
            task.context = Some(self.contexts.request_context(tenant, secrets).await?);
            self.dispatcher.run(step(task)).await
        });
        let output = output.await.unwrap_or(Err(WorkerTaskError::TimedOut));

        if let Some(tenant_name) = self.contexts.tenant_name(tenant).await {
            let provider = DependencyKind::IdentityProvider
                .of_tenant(tenant_name.display_name(), &server_name(&issuer));
            match &output {
                Ok(_) => self.dispatcher.health().record_success(provider),
                Err(error) if concerns_every_login(error, has_code) => {
                    self.dispatcher.health().record_failure(provider, &error.to_string());
                }
                Err(_) => {}
            }
        }

        output.inspect_err(|error| {
            self.contexts.log_throttled(&format!("{issuer}: {error}"), || {
                tracing::warn!(issuer, why = error.to_string(), "SSO login failed");
            });
        })
    }
}

/// Returns true if a failure shows that the provider or its configuration is broken. Anybody can
/// present an invalid code, so its rejection counts only if the provider blames itself or the client.
fn concerns_every_login(error: &WorkerTaskError, has_code: bool) -> bool {
    match error {
        WorkerTaskError::Http(..) | WorkerTaskError::TimedOut => true,
        WorkerTaskError::Permanent(reason) => {
            let causes = ["invalid_client", "unauthorized_client", "HTTP status 5"];
            !has_code || causes.iter().any(|cause| reason.contains(cause))
        }
        _ => false,
    }
}

fn login_task(provider: &Provider, login: &PendingSsoLogin) -> SsoTask {
    SsoTask {
        provider: Some(provider.clone()),
        redirect_url: login.redirect_url.clone(),
        state: login.state.clone(),
        verifier: login.verifier.clone(),
        nonce: login.nonce.clone(),
        ..SsoTask::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_code_does_not_count_against_the_provider() {
        let counts = |reason: &str| {
            let reason = format!("the identity provider returned HTTP status {reason}");
            concerns_every_login(&WorkerTaskError::Permanent(reason), true)
        };
        assert!(!counts("400 Bad Request, invalid_grant"));
        assert!(counts("401 Unauthorized, invalid_client, AADSTS7000222"));
        assert!(counts("503 Service Unavailable"));
    }
}
