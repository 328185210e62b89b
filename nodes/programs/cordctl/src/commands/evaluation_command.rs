//! Implements `cordctl evaluation`, which manages quality evaluations and reports their scores.

mod evaluation_changes;
mod evaluation_report;
mod evaluation_views;

use clap::{Args, Subcommand};
use proto::v1::{
    Evaluation, GetEvaluationRequest, ListEvaluationsRequest, StartEvaluationRequest,
    quality_client::QualityClient,
};

use super::{
    call_command::call_id,
    history_queries::{self, ChannelArgs, DATABASE_TIMEOUT, LimitArgs, PeriodArgs},
};
use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    output_rendering::OutputRenderer,
};

/// Evaluate calls with scorecards, and report the scores.
///
/// An EvaluationForm document defines the questions, and a SamplingRule document assigns calls to
/// evaluators. These commands need a history database. They cover one tenant, which is `main` unless
/// you pass --tenant. Every command that changes an evaluation has the JSON output of `cordctl
/// evaluation show`.
#[derive(Debug, Subcommand)]
pub(crate) enum EvaluationCommand {
    /// List evaluations, starting with the newest call.
    ///
    /// An evaluation must match all filters. The period applies to the start of the call.
    ///
    /// JSON output is an array with one object for each evaluation, with these fields:
    ///
    /// - `id`, `tenant`, `version`, `state`: The evaluation, and whether it is `pending`, a `draft`
    ///   or `submitted`.
    ///
    /// - `call_id`, `contact_id`, `call_started_at_ms`, `call_duration_ms`, `agent`, `team`, `queue`,
    ///   `channel`: The contact and the agent.
    ///
    /// - `form`, `form_version`, `evaluator`, `rule`, `created_at_ms`, `due_at_ms`, `overdue`: The
    ///   assignment.
    ///
    /// - `score`, `critical_failure`, `passed`, `submitted_at_ms`, `submitted_by`: The result. The
    ///   score is a percentage.
    List(Box<EvaluationFilter>),
    /// Show an evaluation with its questions, answers and notes.
    ///
    /// JSON output is one object with the fields of `cordctl evaluation list`, and with `questions`,
    /// `sections`, `notes`, `recording_id` and `recording_offset_ms`. CSV output is the questions.
    Show {
        /// ID of the evaluation.
        id: u64,
    },
    /// Start an evaluation of an ended call, or assign one to another evaluator.
    Start(StartArgs),
    #[command(flatten)]
    Change(evaluation_changes::EvaluationChange),
    Report(Box<evaluation_report::EvaluationReportArgs>),
}

/// The filters that lists and reports share.
#[derive(Debug, Args)]
pub(crate) struct SubjectFilter {
    /// Include only evaluations of this agent.
    #[arg(long)]
    agent: Option<String>,
    /// Include only agents who were in this team at the time of the call.
    #[arg(long)]
    team: Option<String>,
    /// Include only calls that the agent took from this queue.
    #[arg(long)]
    queue: Option<String>,
    /// Include only evaluations with this form.
    #[arg(long)]
    form: Option<String>,
    /// Include only evaluations by this evaluator.
    #[arg(long, value_name = "USER")]
    evaluator: Option<String>,
}

/// The filters of `cordctl evaluation list`.
#[derive(Debug, Args)]
pub(crate) struct EvaluationFilter {
    #[command(flatten)]
    subject: SubjectFilter,
    /// Include only evaluations of this call.
    #[arg(long, value_name = "ID", value_parser = call_id)]
    call: Option<String>,
    /// Include only evaluations in this state. `open` means not submitted, and `unassigned` means
    /// that a sampling rule found no evaluator.
    #[arg(long, value_parser = ["pending", "draft", "submitted", "open", "overdue", "unassigned"])]
    state: Option<String>,
    #[command(flatten)]
    channel: ChannelArgs,
    #[command(flatten)]
    period: PeriodArgs,
    #[command(flatten)]
    rows: LimitArgs,
}

/// The arguments of `cordctl evaluation start`.
#[derive(Debug, Args)]
pub(crate) struct StartArgs {
    /// Call ID, as `cordctl contact list` shows it.
    #[arg(value_parser = call_id)]
    call: String,
    /// Name of the evaluation form.
    #[arg(long)]
    form: String,
    /// Agent to evaluate. The default is the call's last agent.
    #[arg(long)]
    agent: Option<String>,
    /// Supervisor or admin who evaluates. The default is you.
    #[arg(long, value_name = "USER")]
    evaluator: Option<String>,
    /// Number of days until the evaluation is due. By default, it has no due date.
    #[arg(long, value_name = "N")]
    due_days: Option<u32>,
    /// Select among calls that share a call ID. The default is the latest.
    #[arg(long, value_name = "N")]
    contact_id: Option<u64>,
}

pub(crate) const EXAMPLES: &str = "\
cordctl evaluation list --evaluator maria --state open
cordctl evaluation start 5f0c1d2e3a4b6978 --form support-call
cordctl evaluation report --group-by team --interval week
cordctl evaluation show 12
cordctl evaluation answer 12 greeting=yes advice=partly
cordctl evaluation note 12 --at 1:35 Interrupted
cordctl evaluation delete-note 12 40
cordctl evaluation submit 12
cordctl evaluation reopen 12
cordctl evaluation reassign 12 maria --due-days 3
cordctl evaluation delete 12 --yes
cordctl evaluation report --group-by question --form support-call --from 2026-05-01 -o csv > scores.csv
";

pub(crate) async fn run(
    command: EvaluationCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    cluster.extend_timeout(DATABASE_TIMEOUT);
    match command {
        EvaluationCommand::List(filter) => list(*filter, cluster, output).await,
        EvaluationCommand::Show { id } => {
            let evaluation = get(&format!("evaluation show {id}"), id, cluster).await?;
            evaluation_views::show(&evaluation, output)
        }
        EvaluationCommand::Start(args) => {
            let what = format!("evaluation start {}", args.call);
            let request = StartEvaluationRequest {
                call_id: args.call,
                contact_id: args.contact_id.unwrap_or(0),
                form: args.form,
                agent: args.agent.unwrap_or_default(),
                evaluator: args.evaluator.unwrap_or_default(),
                due_days: args.due_days.unwrap_or(0),
                by: current_user(),
            };
            let evaluation =
                cluster.send_change(&what, request, QualityClient::start_evaluation).await?;
            evaluation_views::show(&evaluation, output)
        }
        EvaluationCommand::Change(change) => {
            Box::pin(evaluation_changes::run(change, cluster, output)).await
        }
        EvaluationCommand::Report(args) => evaluation_report::run(*args, cluster, output).await,
    }
}

async fn get(what: &str, id: u64, cluster: &mut ClusterConnection) -> Result<Evaluation, CliError> {
    cluster.send(what, GetEvaluationRequest { id }, QualityClient::get_evaluation).await
}

async fn list(
    filter: EvaluationFilter,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let what = "evaluation list";
    let [from, until, date] = filter.period.into_fields();
    let [agent, team, queue, form, evaluator] = filter.subject.into_fields();
    let first_page = ListEvaluationsRequest {
        agent,
        team,
        queue,
        form,
        evaluator,
        call_id: filter.call.unwrap_or_default(),
        state: filter.state.unwrap_or_default(),
        channel: filter.channel.filter().into(),
        from,
        until,
        date,
        ..ListEvaluationsRequest::default()
    };
    let fetch = async |page_size: u32, page_token: String| {
        let request = ListEvaluationsRequest { page_size, page_token, ..first_page.clone() };
        let page = cluster.send(what, request, QualityClient::list_evaluations).await?;
        Ok::<_, CliError>((page.evaluations, page.next_page_token))
    };
    history_queries::list(what, filter.rows, output, fetch).await
}

impl SubjectFilter {
    /// Returns the request fields `agent`, `team`, `queue`, `form` and `evaluator`.
    fn into_fields(self) -> [String; 5] {
        [self.agent, self.team, self.queue, self.form, self.evaluator]
            .map(Option::unwrap_or_default)
    }
}
