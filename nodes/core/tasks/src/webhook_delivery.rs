//! Prepares the tasks that queue and send webhook events. The workers schedule the deliveries.

use std::collections::BTreeSet;

use api_types::TenantName;
use health::DependencyKind;
use node::{
    directory::{ConfiguredWebhook, Directory},
    node_config::NodeConfig,
    shard_router::ShardRouter,
    task_dispatcher::{TaskDispatcher, WorkerTaskError},
};
use proto::v1::{WebhookEndpoint, WebhookSubscription};

use crate::outbound_http_context::OutboundHttpContextBuilder;

/// Prepares webhook tasks for the background jobs and for the `Webhooks` service.
pub struct WebhookTasks {
    /// Reaches the directory, which has the webhooks.
    pub shards: ShardRouter,
    /// Runs the tasks.
    pub dispatcher: TaskDispatcher,
    /// Supplies the secrets and the egress rules.
    pub contexts: OutboundHttpContextBuilder,
}

impl WebhookTasks {
    /// Creates the builder of webhook tasks.
    pub fn new(config: &NodeConfig, shards: &ShardRouter, dispatcher: &TaskDispatcher) -> Self {
        let contexts = OutboundHttpContextBuilder::new(config, shards.clone());
        Self { shards: shards.clone(), dispatcher: dispatcher.clone(), contexts }
    }

    /// Collects what a worker needs to send a webhook's events. The error is `Permanent` if the
    /// webhook is misconfigured.
    pub async fn endpoint(
        &self,
        webhook: &ConfiguredWebhook,
        sending_ms: u32,
    ) -> Result<WebhookEndpoint, WorkerTaskError> {
        let tenant = TenantName::new(&webhook.subscription.tenant);
        let name = &webhook.document.secret;
        let (owner, secret) = (tenant.into_owned(), name.clone());
        let read = move |directory: &Directory| {
            let row = directory.tenants().find(|row| row.tenant_name() == owner.as_ref())?;
            Some((row.number, directory.secret(owner.as_ref(), &secret)))
        };
        let found = self.shards.queries().read_local_directory(read).await.flatten();
        let (number, access) = found.ok_or_else(|| {
            WorkerTaskError::Temporary("this node has not loaded the configuration yet".into())
        })?;
        let value = self.contexts.secret(tenant, name, access).await;
        if let Some(error) = secret_error(webhook, value.as_deref()) {
            self.record_attempt(tenant, &webhook.subscription.name, &error);
            return Err(WorkerTaskError::Permanent(error));
        }
        let decrypt = |row: &proto::v1::SecretRow| {
            let text =
                row.value.as_ref().and_then(|it| self.contexts.decrypt(tenant, &row.name, it));
            let text = text.ok_or_else(|| {
                WorkerTaskError::Temporary(
                    "this node cannot decrypt the Authorization header".into(),
                )
            })?;
            Ok::<_, WorkerTaskError>(proto::v1::SecretValue { text, ..Default::default() })
        };
        let authorization = webhook.authorization.as_ref().map(decrypt).transpose()?;
        let mut context = self.contexts.request_context(number, Vec::new()).await?;
        context.secrets.extend(value.map(|value| (name.clone(), value)));
        let mut document = webhook.document.clone();
        api_types::fill_defaults(&mut document);
        Ok(WebhookEndpoint {
            document: Some(document),
            context: Some(context),
            authorization,
            sending_ms,
        })
    }

    /// Records the outcome of an attempt in the webhook's health. The error is empty for a success.
    pub fn record_attempt(&self, tenant: TenantName<&str>, webhook: &str, error: &str) {
        let dependency = DependencyKind::Webhook.of_tenant(tenant.display_name(), webhook);
        match error {
            "" => self.dispatcher.health().record_success(dependency),
            error => self.dispatcher.health().record_failure(dependency, error),
        }
    }
}

/// Returns why a webhook cannot send with this value of its signing secret, and what to do about it.
pub fn secret_error(webhook: &ConfiguredWebhook, value: Option<&str>) -> Option<String> {
    signing_key_error(webhook, value).or_else(|| authorization_error(webhook))
}

/// Keeps the `Authorization` header from any host other than the one for which it was entered.
fn authorization_error(webhook: &ConfiguredWebhook) -> Option<String> {
    let entered_for = &webhook.authorization.as_ref()?.origin;
    let origin = config::webhook_origin(&webhook.document);
    (*entered_for != origin).then(|| {
        format!(
            "the Authorization header was entered for {entered_for}, so it is not sent to \
             {origin}; enter it again, or remove it"
        )
    })
}

/// Returns why the value of a webhook's secret cannot sign its deliveries, if it cannot.
pub fn signing_key_error(webhook: &ConfiguredWebhook, value: Option<&str>) -> Option<String> {
    let problem = match value {
        Some(value) => config::signing_keys(value).err()?,
        None => "does not exist".to_owned(),
    };
    let (tenant, secret) = (&webhook.subscription.tenant, &webhook.document.secret);
    let flag = if tenant.is_empty() { String::new() } else { format!("--tenant {tenant} ") };
    Some(format!(
        "the secret {secret} {problem}; generate a signing key for the webhook, or set it with \
         `cordctl {flag}secret set {secret}`"
    ))
}

/// Returns the webhooks of these tenants, for a batch of their records.
pub(crate) fn subscriptions<'a>(
    directory: &Directory,
    tenants: impl IntoIterator<Item = TenantName<&'a str>>,
) -> Vec<WebhookSubscription> {
    let tenants: BTreeSet<_> = tenants.into_iter().collect();
    let webhooks = tenants.into_iter().flat_map(|tenant| directory.webhooks(Some(tenant)));
    webhooks.map(|webhook| webhook.subscription).collect()
}
