//! Implements `cordctl transcript categories` and `cordctl transcript unmatched`.

use clap::Args;
use proto::v1::{
    CategoryReportRow, GetCategoryReportRequest, GetUnmatchedSpeechReportRequest,
    UnmatchedSpeechRow, transcripts_client::TranscriptsClient,
};

use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    commands::history_queries::PeriodArgs,
    json_output::{impl_to_json, json_object},
    list_rendering::TableRow,
    output_rendering::{OutputRenderer, TenantScope},
    table_columns::{TableColumn, scaled},
};

/// Report how many transcribed calls are in each category, with talk share, silence and
/// interruptions.
///
/// The report covers the recordings that started in the period, which is today unless you choose
/// another. A call can be in several categories.
///
/// JSON output is an object with an array of `rows`, and the `total` of all transcribed calls. Each
/// row has `category`, `calls`, their `share` of the total, and the sums of their `metrics`.
#[derive(Debug, Args)]
pub(crate) struct CategoryReportArgs {
    /// Count only calls that were in this queue.
    #[arg(long)]
    queue: Option<String>,
    /// Count only calls in which this agent talked.
    #[arg(long)]
    agent: Option<String>,
    #[command(flatten)]
    period: PeriodArgs,
}

/// Report what callers said to IVR flows without matching an intent, most frequent first.
///
/// Use the report to find the phrases that your intents lack. It covers the calls that started in
/// the period, which is today unless you choose another.
///
/// JSON output is an array of objects with `flow`, `step`, `text`, `count` and `last_at_ms`.
#[derive(Debug, Args)]
pub(crate) struct UnmatchedReportArgs {
    /// Show only what callers said to this IVR flow.
    #[arg(long, value_name = "NAME")]
    flow: Option<String>,
    /// Maximum number of rows to show.
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    limit: u32,
    #[command(flatten)]
    period: PeriodArgs,
}

impl_to_json! { CategoryReportRow => category, calls, share, metrics }

impl_to_json! { UnmatchedSpeechRow => flow, step, text, count, last_at_ms, declined_intent: Nullable }

pub(super) async fn categories(
    args: CategoryReportArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let [from, until, date] = args.period.into_fields();
    let (queue, agent) = (args.queue.unwrap_or_default(), args.agent.unwrap_or_default());
    let request = GetCategoryReportRequest { queue, agent, from, until, date };
    let report = cluster
        .send("transcript categories", request, TranscriptsClient::get_category_report)
        .await?;

    let rows = output.sorted(report.rows)?;
    let total = report.total.unwrap_or_default();
    let json = json_object! { report => rows = rows, total = total };
    output.show_rows(&json, &rows, |page| {
        let mut rows = rows.clone();
        rows.push(CategoryReportRow { category: "(all calls)".to_owned(), ..total });
        page.row_table(TenantScope::One, &rows);
    })
}

pub(super) async fn unmatched(
    args: UnmatchedReportArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let [from, until, date] = args.period.into_fields();
    let (flow, limit) = (args.flow.unwrap_or_default(), args.limit);
    let request = GetUnmatchedSpeechReportRequest { flow, from, until, date, limit };
    let report = cluster
        .send("transcript unmatched", request, TranscriptsClient::get_unmatched_speech_report)
        .await?;

    output.list(TenantScope::One, report.rows)
}

impl TableRow for CategoryReportRow {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("CATEGORY", |it| it.category.clone()),
        TableColumn::count("CALLS", |it| Some(it.calls)),
        TableColumn::percentage("SHARE", |it| scaled(it.share, 1_000.0)),
        TableColumn::duration("CONVERSATION", |it| Some(it.metrics?.conversation_ms)),
        TableColumn::percentage("AGENT TALK", |it| scaled(it.metrics?.agent_talk_share, 1_000.0)),
        TableColumn::duration("SILENCE", |it| Some(it.metrics?.silence_ms)),
        TableColumn::count("CUSTOMER INTERRUPTIONS", |it| {
            Some(it.metrics?.customer_interruptions.into())
        }),
        TableColumn::count("AGENT INTERRUPTIONS", |it| {
            Some(it.metrics?.agent_interruptions.into())
        }),
    ];
}

impl TableRow for UnmatchedSpeechRow {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("FLOW", |it| it.flow.clone()),
        TableColumn::count("STEP", |it| Some(it.step.into())),
        TableColumn::count("COUNT", |it| Some(it.count)),
        TableColumn::timestamp("LAST CALL", |it| Some(it.last_at_ms)),
        TableColumn::text("TEXT", |it| it.text.clone()),
        TableColumn::text("DECLINED", |it| it.declined_intent.clone()),
    ];
}
