//! Implements `cordctl agent activity`, which lists logins, logouts and breaks.

use clap::Args;
use proto::v1::{AgentActivity, ListAgentActivityRequest, history_client::HistoryClient};

use super::history_queries::{self, DATABASE_TIMEOUT, LimitArgs, PeriodArgs};
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::impl_to_json,
    list_rendering::TableRow,
    output_rendering::{OutputRenderer, non_zero},
    table_columns::TableColumn,
};

/// List agents' login, logout and break times, newest first.
///
/// A session lasts from login to logout, and a break is time in the state `not-ready`. The period
/// applies to their start. This command needs a history database. It covers one tenant, which is
/// `main` unless you pass --tenant.
///
/// JSON output is an array with one object for each session or break, with these fields:
///
/// - `tenant`, `agent`, `team`: The agent, and the agent's tenant and team.
///
/// - `kind`, `reason`: `session` or `break`, and the reason code of a break.
///
/// - `started_at_ms`, `ended_at_ms`, `duration_ms`: The start, the end (`null` while it continues)
///   and the duration so far.
///
/// - `break_ms`: The total duration of a session's breaks.
#[derive(Debug, Args)]
pub(crate) struct AgentActivityArgs {
    /// Show only this agent.
    name: Option<String>,
    /// Show only agents who were in this team.
    #[arg(long)]
    team: Option<String>,
    /// Show only sessions or only breaks.
    #[arg(long, value_parser = ["session", "break"])]
    kind: Option<String>,
    #[command(flatten)]
    period: PeriodArgs,
    #[command(flatten)]
    rows: LimitArgs,
}

impl_to_json! { AgentActivity as it =>
    tenant, agent, team: Nullable, kind, reason: Nullable, started_at_ms, ended_at_ms: Nullable,
    duration_ms, break_ms = break_ms(it),
}

pub(super) async fn run(
    args: AgentActivityArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let what = "agent activity";
    cluster.extend_timeout(DATABASE_TIMEOUT);
    let [from, until, date] = args.period.into_fields();
    let first_page = ListAgentActivityRequest {
        agent: args.name.unwrap_or_default(),
        team: args.team.unwrap_or_default(),
        kind: args.kind.unwrap_or_default(),
        from,
        until,
        date,
        ..ListAgentActivityRequest::default()
    };
    let fetch = async |page_size: u32, page_token: String| {
        let request = ListAgentActivityRequest { page_size, page_token, ..first_page.clone() };
        let page = cluster.send(what, request, HistoryClient::list_agent_activity).await?;
        Ok::<_, CliError>((page.activities, page.next_page_token))
    };
    history_queries::list(what, args.rows, output, fetch).await
}

impl TableRow for AgentActivity {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("AGENT", |it| it.agent.clone()),
        TableColumn::<Self>::text("TEAM", |it| it.team.clone()).wide(),
        TableColumn::text("KIND", |it| it.kind.clone()),
        TableColumn::text("REASON", |it| it.reason.clone()),
        TableColumn::timestamp("STARTED", |it| Some(it.started_at_ms)),
        TableColumn::timestamp("ENDED", |it| non_zero(it.ended_at_ms)),
        TableColumn::duration("DURATION", |it| Some(it.duration_ms)),
        TableColumn::duration("BREAKS", break_ms),
    ];
    const HAS_TENANT: bool = true;

    fn tenant(&self) -> &str {
        &self.tenant
    }
}

/// Returns the time spent on breaks, which only a login session has.
fn break_ms(activity: &AgentActivity) -> Option<u64> {
    (activity.kind == "session").then_some(activity.break_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_login_session_has_break_time() {
        let activity =
            |kind: &str| AgentActivity { kind: kind.to_owned(), ..AgentActivity::default() };
        assert_eq!(break_ms(&activity("session")), Some(0));
        assert_eq!(break_ms(&activity("break")), None);
    }
}
