//! The rows that `cordctl webhook list` and `cordctl webhook deliveries` print.

use api_types::TenantName;
use proto::v1::{WebhookDelivery, WebhookStatus};
use serde_json::Value;

use crate::{
    json_output::impl_to_json, list_rendering::TableRow, output_rendering::non_zero,
    table_columns::TableColumn,
};

impl_to_json! { WebhookStatus as it =>
    tenant: Tenant, name, url, events, state = it.state().word(), error: Nullable, backlog,
    oldest_queued_at_ms: Nullable = it.oldest_queued_ms,
    last_success_at_ms: Nullable = it.last_success_ms,
    queues, has_signing_key, authorization_origin: Nullable,
}

impl_to_json! { WebhookDelivery as it =>
    id, event, call_id: Nullable, occurred_at_ms = it.occurred_ms, state = it.state().word(),
    attempts, last_attempt_at_ms: Nullable = it.last_attempt_ms, http_status: Nullable,
    error: Nullable, next_attempt_at_ms: Nullable = it.next_attempt_ms,
    body = serde_json::from_str::<Value>(&it.body).ok(),
}

impl TableRow for WebhookStatus {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("NAME", |it| it.name.clone()),
        TableColumn::state("STATE", |it| it.state().word().to_owned()),
        TableColumn::count("BACKLOG", |it| Some(it.backlog)),
        TableColumn::timestamp("OLDEST", |it| non_zero(it.oldest_queued_ms)),
        TableColumn::timestamp("LAST SUCCESS", |it| non_zero(it.last_success_ms)),
        TableColumn::<Self>::text("URL", |it| it.url.clone()).wide(),
        TableColumn::<Self>::text("EVENTS", |it| it.events.join(",")).wide(),
        TableColumn::text("ERROR", |it| it.error.clone()),
    ];
    const HAS_TENANT: bool = true;

    fn tenant(&self) -> &str {
        TenantName::new(&self.tenant).display_name()
    }
}

impl TableRow for WebhookDelivery {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("ID", |it| it.id.clone()),
        TableColumn::timestamp("OCCURRED", |it| Some(it.occurred_ms)),
        TableColumn::text("EVENT", |it| it.event.clone()),
        TableColumn::text("CALL", |it| it.call_id.clone()),
        TableColumn::state("STATE", |it| it.state().word().to_owned()),
        TableColumn::count("ATTEMPTS", |it| Some(it.attempts.into())),
        TableColumn::<Self>::timestamp("LAST ATTEMPT", |it| non_zero(it.last_attempt_ms)).wide(),
        TableColumn::<Self>::timestamp("NEXT ATTEMPT", |it| non_zero(it.next_attempt_ms)).wide(),
        TableColumn::count("HTTP STATUS", |it| non_zero(it.http_status)),
        TableColumn::text("ERROR", |it| it.error.clone()),
    ];
}
