//! Sets the signing keys and `Authorization` headers of webhooks.
//!
//! Unlike the `Secrets` service, this is open to the operators of every tenant, because it reaches
//! only the secrets of one webhook.

use std::time::Duration;

use api_types::TenantName;
use auth::SecretSlot;
use cluster_version::Feature;
use node::{
    directory::{ConfiguredWebhook, Directory, SecretAccess, authorization_name},
    idempotent_attempt,
    rbac::requester_name,
};
use node_api::{
    audit_records::sanitise,
    feature_gates::{VersionedFeature, require_cluster_feature},
    grpc_errors::rejection_status,
};
use proto::v1::{
    SecretValue, SetWebhookSecret, SetWebhookSigningKeyRequest, WebhookSigningKey,
    directory_entry::Kind, set_webhook_secret::Secret,
};
use tokio::time::{Instant, sleep};
use tonic::{Code, Request, Status};

use super::{WebhooksService, require_event_scopes};

const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a request waits for this node's replica to show a committed change. A client creates a
/// webhook, sets its secrets and tests it without a pause.
const APPLY_TIMEOUT: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
const GENERATED_KEY_BYTES: usize = 32;

impl WebhooksService {
    /// Stores the requested key or a new one, and returns it.
    pub(super) async fn set_signing_key(
        &self,
        request: &Request<SetWebhookSigningKeyRequest>,
    ) -> Result<WebhookSigningKey, Status> {
        let SetWebhookSigningKeyRequest { name, key, keep_current, by } = request.get_ref();
        let key = if key.is_empty() { generate_key()? } else { validate_key(key)? };
        let webhook = self.find_for_change(request, name).await?;
        let tenant = TenantName::new(&webhook.subscription.tenant).into_owned();
        let secret = webhook.document.secret.clone();

        let only_file = SecretAccess { value: None, may_use_shared_file: tenant.is_default() };
        if self.tasks.contexts.secret(tenant.as_ref(), &secret, only_file).await.is_some() {
            return Err(Status::failed_precondition(format!(
                "the secret {secret} is a file in the nodes' --secrets folder; change that file"
            )));
        }

        let value = self.signing_keys(tenant.as_ref(), &secret, &key, *keep_current).await?;
        let change = match *keep_current && value.key_id.is_empty() {
            true => Secret::AdditionalSigningKey(value.clone()),
            false => Secret::SigningKey(value.clone()),
        };
        let is_applied = move |directory: &Directory| {
            let stored = directory.secret(tenant.as_ref(), &secret).value.unwrap_or_default();
            stored.ciphertext == value.ciphertext && stored.text.starts_with(&value.text)
        };
        let reply = WebhookSigningKey { key };
        idempotent_attempt::save_result(&reply);
        self.commit(&webhook, &requester_name(request, by), change, is_applied).await?;
        Ok(reply)
    }

    /// Returns the value to propose. The directory cannot add a key to an encrypted value, so this does.
    async fn signing_keys(
        &self,
        tenant: TenantName<&str>,
        name: &str,
        key: &str,
        keep_current: bool,
    ) -> Result<SecretValue, Status> {
        let slot = SecretSlot::Secret { tenant: tenant.wire_name(), name };
        let mut text = key.to_owned();
        if keep_current && self.encryption.is_active().await {
            let tenant = tenant.into_owned();
            let name = name.to_owned();
            let read = move |directory: &Directory| directory.secret(tenant.as_ref(), &name).value;
            let stored = self.tasks.shards.queries().read_local_directory(read).await.flatten();
            text = config::with_signing_key(
                &self.encryption.keys.decrypt(slot, &stored.unwrap_or_default())?,
                key,
            );
        }
        self.encryption.protect(slot, text).await
    }

    /// Stores a header, or removes it if `value` is empty. Returns the origin of the webhook's URL.
    pub(super) async fn set_authorization<T: Sync>(
        &self,
        request: &Request<T>,
        name: &str,
        by: &str,
        value: &str,
    ) -> Result<String, Status> {
        let webhook = self.find_for_change(request, name).await?;
        let origin = config::webhook_origin(&webhook.document);

        let subscription = webhook.subscription.clone();
        let slot = SecretSlot::Secret {
            tenant: &subscription.tenant,
            name: &authorization_name(&subscription.name),
        };
        let value = match value {
            "" => SecretValue::default(),
            text => self.encryption.protect(slot, text.to_owned()).await?,
        };
        let expected = value.clone();
        let is_applied = move |directory: &Directory| {
            directory
                .webhook(TenantName::new(&subscription.tenant), &subscription.name)
                .is_some_and(|webhook| {
                    let origin = config::webhook_origin(&webhook.document);
                    match webhook.authorization {
                        Some(row) => row.origin == origin && row.value.as_ref() == Some(&expected),
                        None => expected == SecretValue::default(),
                    }
                })
        };
        let change = Secret::Authorization(value);
        self.commit(&webhook, &requester_name(request, by), change, is_applied).await?;
        Ok(origin)
    }

    /// Returns a webhook whose secrets the client may change.
    async fn find_for_change<T: Sync>(
        &self,
        request: &Request<T>,
        name: &str,
    ) -> Result<ConfiguredWebhook, Status> {
        let feature = VersionedFeature("setting a webhook's secrets", Feature::WebhookSecrets);
        require_cluster_feature(&self.tasks.shards, feature).await?;

        let deadline = Instant::now() + APPLY_TIMEOUT;
        let webhook = loop {
            match self.find(request, name).await {
                Err(status) if status.code() == Code::NotFound && Instant::now() < deadline => {}
                found => break found?,
            }
            sleep(POLL_INTERVAL).await;
        };
        require_event_scopes(request, &webhook)?;
        Ok(webhook)
    }

    async fn commit(
        &self,
        webhook: &ConfiguredWebhook,
        by: &str,
        secret: Secret,
        is_applied: impl Fn(&Directory) -> bool + Clone + Send + Sync + 'static,
    ) -> Result<(), Status> {
        let set = SetWebhookSecret {
            tenant: webhook.subscription.tenant.clone(),
            webhook: webhook.subscription.name.clone(),
            by: sanitise(by),
            secret: Some(secret),
        };
        let shards = &self.tasks.shards;
        let outcome = shards.propose(Kind::SetWebhookSecret(set), COMMIT_TIMEOUT).await?;
        outcome.map_err(|rejection| rejection_status(&rejection))?;

        let deadline = Instant::now() + APPLY_TIMEOUT;
        while Instant::now() < deadline
            && shards.queries().read_local_directory(is_applied.clone()).await != Some(true)
        {
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }
}

fn generate_key() -> Result<String, Status> {
    let mut random = [0; GENERATED_KEY_BYTES];
    getrandom::fill(&mut random)
        .map_err(|_| Status::internal("cannot get random bytes from the operating system"))?;
    Ok(config::format_signing_key(&random))
}

/// Checks that a text is one signing key. The error does not repeat it.
fn validate_key(key: &str) -> Result<String, Status> {
    let problem = match config::signing_keys(key) {
        Ok(keys) if keys.len() == 1 => return Ok(key.trim().to_owned()),
        Ok(_) => "contains several keys; give one, and set keep_current to rotate".to_owned(),
        Err(problem) => problem,
    };
    Err(Status::invalid_argument(format!("key: the value {problem}")))
}
