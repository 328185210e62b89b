//! Implements `cordctl alert`, which lists the active alerts about queues and agents.

use api_types::TenantName;
use clap::Subcommand;
use proto::v1::{ActiveAlert, AlertMetric, ListAlertsRequest, alerts_client::AlertsClient};

use crate::{
    cli_error::CliError, cluster_connection::ClusterConnection, json_output::impl_to_json,
    list_rendering::TableRow, output_rendering::OutputRenderer, table_columns::TableColumn,
};

/// Show the alerts about queues and agents. Their thresholds are in the field `alerts` of the Queue
/// and Centre documents.
#[derive(Debug, Clone, Copy, Subcommand)]
pub(crate) enum AlertCommand {
    /// List the queues and agents that are beyond an alert threshold, the critical ones first.
    ///
    /// JSON output is an array with one object for each alert, with these fields:
    ///
    /// - `tenant`: The alert's tenant.
    ///
    /// - `queue`, `agent`, `title`: The queue or the agent, and its display name.
    ///
    /// - `metric`: `waiting-calls`, `longest-wait`, `service-level`, `ready-agents`, `talk-time`,
    ///   `wrap-up-time`, `not-ready-time`, `emergency-call` or `category`.
    ///
    /// - `severity`: `warning` or `critical`.
    ///
    /// - `value`, `threshold`: The current value and the level that it has reached. Times are in
    ///   seconds, and the service level is in percent.
    ///
    /// - `raised_at_ms`: When the alert was raised.
    ///
    /// - `emergency_call`: For such a call, its ID, the dialled `number`, the agent's `location`, the
    ///   `callback_number` and `dialled_at_ms`.
    ///
    /// - `category_match`: The `call` whose live transcript matches, and the `categories`.
    List,
}

pub(crate) const EXAMPLES: &str = "\
cordctl alert list
";

impl_to_json! { ActiveAlert as it =>
    tenant: Tenant, queue: Nullable, agent: Nullable, title: Nullable, metric = it.metric().word(),
    severity = it.severity().word(), value, threshold, raised_at_ms,
    emergency_call: OmitEmpty = it.emergency_call.as_deref(),
    category_match: OmitEmpty = it.category_match.as_deref(),
}

pub(crate) async fn run(
    AlertCommand::List: AlertCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let list = cluster.send("alert list", ListAlertsRequest {}, AlertsClient::list_alerts).await?;
    output.list(cluster.tenant_scope(), list.alerts)
}

impl TableRow for ActiveAlert {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("QUEUE", |it| it.queue.clone()),
        TableColumn::text("AGENT", |it| it.agent.clone()),
        TableColumn::text("METRIC", |it| it.metric().word().to_owned()),
        TableColumn::text("SEVERITY", |it| it.severity().word().to_owned()),
        TableColumn::text("VALUE", |it| match (&it.emergency_call, &it.category_match) {
            (Some(call), _) => format!("{} {}", call.number, call.location).trim_end().to_owned(),
            (_, Some(found)) => found.categories.join(", "),
            (None, None) => with_unit(it, it.value),
        }),
        TableColumn::text("THRESHOLD", |it| with_unit(it, it.threshold)),
        TableColumn::timestamp("RAISED", |it| Some(it.raised_at_ms)),
    ];
    const HAS_TENANT: bool = true;

    fn tenant(&self) -> &str {
        TenantName::new(&self.tenant).display_name()
    }
}

fn with_unit(alert: &ActiveAlert, value: u32) -> String {
    match alert.metric() {
        AlertMetric::WaitingCalls | AlertMetric::ReadyAgents => value.to_string(),
        AlertMetric::ServiceLevel => format!("{value}%"),
        AlertMetric::EmergencyCall | AlertMetric::Category => String::new(),
        _ => format!("{value}s"),
    }
}
