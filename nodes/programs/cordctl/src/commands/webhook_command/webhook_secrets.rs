//! Implements `cordctl webhook set-signing-key` and `cordctl webhook set-authorization`.

use std::path::Path;

use proto::v1::{
    DeleteWebhookAuthorizationRequest, SetWebhookAuthorizationRequest, SetWebhookSigningKeyRequest,
    webhooks_client::WebhooksClient,
};
use serde_json::json;

use super::EXTRA_TIMEOUT;
use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    commands::secret_command::read_value,
    output_rendering::OutputRenderer,
};

pub(super) async fn set_signing_key(
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
    name: &str,
    file: Option<&Path>,
    keep_current: bool,
) -> Result<String, CliError> {
    let what = format!("webhook set-signing-key {name}");
    let key = file.map(|path| read_value(Some(path))).transpose()?;
    if key.as_deref() == Some("") {
        let why = format!("{what}: the file is empty; omit --from-file to generate a key");
        return Err(CliError::Local(why));
    }
    let (key, by) = (key.unwrap_or_default(), current_user());
    let request = SetWebhookSigningKeyRequest { name: name.to_owned(), key, keep_current, by };

    cluster.extend_timeout(EXTRA_TIMEOUT);
    let key =
        cluster.send_change(&what, request, WebhooksClient::set_webhook_signing_key).await?.key;
    output.show(&json!({ "name": name, "key": key }), |page| page.line(&key))
}

pub(super) async fn set_authorization(
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
    name: &str,
    file: Option<&Path>,
) -> Result<String, CliError> {
    let (value, by) = (read_value(file)?, current_user());
    let request = SetWebhookAuthorizationRequest { name: name.to_owned(), value, by };
    let what = format!("webhook set-authorization {name}");

    cluster.extend_timeout(EXTRA_TIMEOUT);
    let reply = cluster.send(&what, request, WebhooksClient::set_webhook_authorization).await?;
    output.show(&json!({ "name": name, "origin": reply.origin }), |page| {
        page.line(format!("webhook {name} sends the Authorization header to {}", reply.origin));
    })
}

pub(super) async fn remove_authorization(
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
    name: &str,
) -> Result<String, CliError> {
    let request = DeleteWebhookAuthorizationRequest { name: name.to_owned(), by: current_user() };
    let what = format!("webhook set-authorization {name}");

    cluster.extend_timeout(EXTRA_TIMEOUT);
    cluster.send(&what, request, WebhooksClient::delete_webhook_authorization).await?;
    output.show(&json!({ "name": name, "origin": null }), |page| {
        page.line(format!("webhook {name} sends no Authorization header"));
    })
}
