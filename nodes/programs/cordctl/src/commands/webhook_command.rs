//! Implements `cordctl webhook`, which shows the status and the delivery log of webhooks, sets
//! their secrets, replays events and sends test events.

mod webhook_secrets;
mod webhook_views;

use std::{path::PathBuf, time::Duration};

use clap::{ArgGroup, Subcommand, ValueEnum};
use proto::v1::{
    EnableWebhookRequest, ListWebhookDeliveriesRequest, ListWebhooksRequest, ReplayWebhookRequest,
    TestWebhookRequest, WebhookDelivery, WebhookDeliveryState, webhooks_client::WebhooksClient,
};
use serde_json::json;

use super::call_command::call_id;
use crate::{
    cli_error::{CliError, pluralize},
    cluster_connection::ClusterConnection,
    local_time_parsing::{TimeArg, parse_time},
    output_rendering::OutputRenderer,
};

/// The extra time for a request that reads the history database or waits for an endpoint.
const EXTRA_TIMEOUT: Duration = Duration::from_secs(35);

/// Check, test and replay webhooks, and set their secrets. A Webhook document configures each one.
#[derive(Debug, Subcommand)]
pub(crate) enum WebhookCommand {
    /// List webhooks with their state and backlog.
    ///
    /// JSON output is an array with one object for each webhook, with these fields:
    ///
    /// - `tenant`, `name`, `url`, `events`, `queues`: The webhook's configuration.
    ///
    /// - `has_signing_key`: True if the webhook's secret holds a valid key.
    ///
    /// - `authorization_origin`: The host for which the Authorization header was entered, or null.
    ///
    /// - `state`: `active`, `failing`, `disabled` (by HTTP status 410) or `misconfigured` (the
    ///   signing secret is missing or invalid, or the Authorization header belongs to another host).
    ///
    /// - `error`: Why the webhook is not active.
    ///
    /// - `backlog`, `oldest_queued_at_ms`: The number of undelivered events, and when the oldest
    ///   was queued.
    ///
    /// - `last_success_at_ms`: When an event was last delivered.
    List,
    /// Show a webhook's delivery log, newest first.
    ///
    /// JSON output is an array with one object for each event, with these fields:
    ///
    /// - `id`, `event`, `call_id`, `occurred_at_ms`: The event's ID, type, call and time.
    ///
    /// - `state`, `attempts`: The delivery's state, as for --state, and its number of attempts.
    ///
    /// - `last_attempt_at_ms`, `http_status`, `error`: The time and result of the latest attempt.
    ///
    /// - `next_attempt_at_ms`: The earliest time of the next retry.
    ///
    /// - `body`: The request's body.
    Deliveries {
        /// Name of the webhook.
        name: String,
        /// Show only deliveries in this state.
        #[arg(long)]
        state: Option<DeliveryStateArg>,
        /// Show only the call, disposition and voicemail events of this call.
        #[arg(long, value_name = "ID", value_parser = call_id)]
        call: Option<String>,
        /// Maximum number of deliveries to show.
        #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
    },
    /// Send delivered or failed events again, with their original IDs.
    ///
    /// JSON output is an object with the webhook's `name` and the number of events in `replayed`.
    #[command(group(ArgGroup::new("selection").required(true).multiple(true)))]
    Replay {
        /// Name of the webhook.
        name: String,
        /// ID of the one event to replay.
        #[arg(group = "selection", conflicts_with_all = ["failed", "from"])]
        id: Option<String>,
        /// Replay the events that were given up after three days.
        #[arg(long, group = "selection")]
        failed: bool,
        /// Replay the events since this time, such as `yesterday`, `2026-05-04T09:00` or `-2h`.
        #[arg(long, value_name = "TIME", group = "selection", value_parser = parse_time, allow_hyphen_values = true)]
        from: Option<TimeArg>,
    },
    /// Generate a signing key for a webhook and print it. It cannot be shown again.
    ///
    /// JSON output is an object with the webhook's `name` and the `key`.
    SetSigningKey {
        /// Name of the webhook.
        name: String,
        /// Store the key in this file instead of generating one.
        #[arg(long, value_name = "FILE")]
        from_file: Option<PathBuf>,
        /// Also keep signing with the current key, until you set the new key again without this flag.
        #[arg(long)]
        keep_current: bool,
    },
    /// Set the Authorization header of a webhook's requests, reading its value from stdin or a file.
    ///
    /// The header is sent only to the scheme, host and port of the webhook's current URL.
    ///
    /// JSON output is an object with the webhook's `name` and that `origin`, which is null after
    /// --remove.
    SetAuthorization {
        /// Name of the webhook.
        name: String,
        /// Read the value, such as `Bearer 4f9a`, from this file instead of stdin.
        #[arg(long, value_name = "FILE")]
        from_file: Option<PathBuf>,
        /// Stop sending the header.
        #[arg(long, conflicts_with = "from_file")]
        remove: bool,
    },
    /// Send a signed `webhook.test` event now. The command fails unless the response has a 2xx status.
    ///
    /// JSON output is an object with the webhook's `name`, the event's `id`, the `http_status` and
    /// the `duration_ms`.
    Test {
        /// Name of the webhook.
        name: String,
    },
    /// Resume a webhook that HTTP status 410 disabled, and retry its events now.
    ///
    /// JSON output is an object with the webhook's `name` and the field `done`, whose value is
    /// always `enabled`.
    Enable {
        /// Name of the webhook.
        name: String,
    },
}

/// The values of `--state`.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum DeliveryStateArg {
    /// Waiting for an earlier event of the same call or agent.
    Blocked,
    /// Waiting for the first attempt.
    Pending,
    /// Being sent.
    Sending,
    /// Waiting for another attempt.
    Retrying,
    /// Accepted by the endpoint.
    Delivered,
    /// Given up after three days.
    Failed,
}

pub(crate) const EXAMPLES: &str = "\
cordctl webhook list
cordctl webhook set-signing-key crm
cordctl webhook set-authorization crm --from-file crm.header
cordctl webhook test crm
cordctl webhook deliveries crm --state retrying
cordctl webhook replay crm --failed
cordctl webhook replay crm --from -2h
cordctl webhook enable crm
";

pub(crate) async fn run(
    command: WebhookCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    match command {
        WebhookCommand::List => {
            let list = cluster
                .send("webhook list", ListWebhooksRequest {}, WebhooksClient::list_webhooks)
                .await?;
            output.list(cluster.tenant_scope(), list.webhooks)
        }
        WebhookCommand::Deliveries { name, state, call, limit } => {
            let request = ListWebhookDeliveriesRequest {
                name,
                state: state.map(WebhookDeliveryState::from).unwrap_or_default().into(),
                call_id: call.unwrap_or_default(),
                page_size: limit,
                page_token: String::new(),
            };
            let rows = deliveries(cluster, request).await?;
            output.list(cluster.tenant_scope(), rows)
        }
        WebhookCommand::Replay { name, id, failed, from } => {
            let (from_ms, from) =
                from.map(|from| (from.past_ms(""), from.text())).unwrap_or_default();
            let (id, what) = (id.unwrap_or_default(), format!("webhook replay {name}"));
            let request = ReplayWebhookRequest { name: name.clone(), id, failed, from_ms, from };
            let replayed = cluster
                .send_long_running(&what, request, WebhooksClient::replay_webhook)
                .await?
                .replayed;
            let events = pluralize(usize::try_from(replayed).unwrap_or(usize::MAX), "event");
            output.show(&json!({ "name": name, "replayed": replayed }), |page| {
                page.line(format!("queued {events} again for webhook {name}"));
            })
        }
        WebhookCommand::SetSigningKey { name, from_file, keep_current } => {
            let file = from_file.as_deref();
            webhook_secrets::set_signing_key(cluster, output, &name, file, keep_current).await
        }
        WebhookCommand::SetAuthorization { name, remove: true, .. } => {
            webhook_secrets::remove_authorization(cluster, output, &name).await
        }
        WebhookCommand::SetAuthorization { name, from_file, remove: false } => {
            webhook_secrets::set_authorization(cluster, output, &name, from_file.as_deref()).await
        }
        WebhookCommand::Test { name } => test(cluster, output, name).await,
        WebhookCommand::Enable { name } => {
            let request = EnableWebhookRequest { name: name.clone() };
            cluster
                .send(&format!("webhook enable {name}"), request, WebhooksClient::enable_webhook)
                .await?;
            output.show(&json!({ "name": name, "done": "enabled" }), |page| {
                page.line(format!("webhook {name} is enabled"));
            })
        }
    }
}

/// Reads pages until it has `request.page_size` deliveries or the log ends.
async fn deliveries(
    cluster: &mut ClusterConnection,
    mut request: ListWebhookDeliveriesRequest,
) -> Result<Vec<WebhookDelivery>, CliError> {
    cluster.extend_timeout(EXTRA_TIMEOUT);
    let (what, mut rows) = (format!("webhook deliveries {}", request.name), Vec::new());
    loop {
        let page =
            cluster.send(&what, request.clone(), WebhooksClient::list_webhook_deliveries).await?;
        let count = u32::try_from(page.deliveries.len()).unwrap_or(u32::MAX);
        rows.extend(page.deliveries);
        if page.next_page_token.is_empty() || count >= request.page_size {
            return Ok(rows);
        }
        request.page_size -= count;
        request.page_token = page.next_page_token;
    }
}

async fn test(
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
    name: String,
) -> Result<String, CliError> {
    cluster.extend_timeout(EXTRA_TIMEOUT);
    let what = format!("webhook test {name}");
    let result = cluster
        .send(&what, TestWebhookRequest { name: name.clone() }, WebhooksClient::test_webhook)
        .await?;
    if !result.error.is_empty() {
        return Err(CliError::Incomplete { what, left: result.error });
    }
    let (id, status, duration_ms) = (result.id, result.http_status, result.duration_ms);
    let view = json!({ "name": name, "id": id, "http_status": status, "duration_ms": duration_ms });
    output.show(&view, |page| {
        page.line(format!("webhook {name} answered with HTTP status {status} in {duration_ms} ms"));
    })
}

impl From<DeliveryStateArg> for WebhookDeliveryState {
    fn from(state: DeliveryStateArg) -> Self {
        match state {
            DeliveryStateArg::Blocked => Self::Blocked,
            DeliveryStateArg::Pending => Self::Pending,
            DeliveryStateArg::Sending => Self::Sending,
            DeliveryStateArg::Retrying => Self::Retrying,
            DeliveryStateArg::Delivered => Self::Delivered,
            DeliveryStateArg::Failed => Self::Failed,
        }
    }
}
