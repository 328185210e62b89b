//! Runs the OIDC requests of a single sign-on (SSO) login on workers. There are two steps: building
//! the login URL and redeeming the authorization code.

use api_types::worker_tasks::{BeginSso, FinishSso, SSO_TIMEOUT, WorkerTask};
use auth::PendingSsoLogin;
use proto::v1::{OidcAccount, Provider, SsoTask, Task};
use tokio::time::timeout;

use crate::{
    outbound_http_context::OutboundHttpContextBuilder,
    task_dispatcher::{TaskDispatcher, WorkerTaskError},
};

/// The client for the OIDC providers of all tenants.
pub(crate) struct SsoClient {
    dispatcher: TaskDispatcher,
    contexts: OutboundHttpContextBuilder,
}

impl SsoClient {
    pub(crate) fn new(dispatcher: TaskDispatcher, contexts: OutboundHttpContextBuilder) -> Self {
        Self { dispatcher, contexts }
    }

    /// Returns the URL of the provider's login page for a tenant's user.
    pub(crate) async fn authorization_url(
        &self,
        tenant: u32,
        provider: &Provider,
        login: &PendingSsoLogin,
    ) -> Result<String, WorkerTaskError> {
        self.run(tenant, BeginSso, login_task(provider, login), Vec::new()).await
    }

    /// Exchanges an authorization code for the user's account. `issuer` is the redirect's `iss`
    /// parameter, or empty.
    pub(crate) async fn redeem_code(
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
        self.run(tenant, FinishSso, task, secrets.into_iter().collect()).await
    }

    /// Runs one step of an SSO login on a worker, passing it the values of the named `secrets`.
    /// Failures are logged without personal data.
    async fn run<T: WorkerTask<Context = Task>>(
        &self,
        tenant: u32,
        step: fn(SsoTask) -> T,
        mut task: SsoTask,
        secrets: Vec<String>,
    ) -> Result<T::Output, WorkerTaskError> {
        let issuer = task.provider.as_ref().map(|it| it.issuer.clone()).unwrap_or_default();
        // The timeout also covers the wait for the secrets.
        let output = timeout(SSO_TIMEOUT, async {
            task.context = Some(self.contexts.request_context(tenant, secrets).await?);
            self.dispatcher.run(step(task)).await
        });
        let output = output.await.unwrap_or(Err(WorkerTaskError::TimedOut));
        output.inspect_err(|error| {
            self.contexts.log_throttled(&format!("{issuer}: {error}"), || {
                tracing::warn!(issuer, why = error.to_string(), "SSO login failed");
            });
        })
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
