//! Defines cordctl's global options and lists its top-level commands. Each command's arguments,
//! help text and examples are in its module under `commands`.

#[cfg(test)]
mod cli_manual_generator;
mod command_groups;
mod output_option_checks;
mod usage_examples;

use clap::{ArgMatches, CommandFactory as _, FromArgMatches as _, Parser, Subcommand};

use crate::{
    cli_error::EXIT_CODES,
    commands::{
        agent_command, alert_command, apply_command, audio_prompt_command, audit_command,
        backup_command, call_command, campaign_command, clock_command, config_history_command,
        contact_command, context_command, conversation_command, database_command, delete_command,
        describe_command, do_not_call_command, doctor_command, edit_command, evaluation_command,
        explain_config_field, forecast_command, forget_command, gateway_command,
        get_config_command, import_command, ivr_flow_command, legal_hold_command, list_command,
        man_pages, node_command, queue_command, recording_command, records_command, report_command,
        schedule_command, secret_command, shard_command, shell_completion, shift_command,
        simulate_command, sms_command, stats_command, status_command, switch_command,
        table_command, tenant_command, token_command, top_dashboard, transcript_command,
        upgrade_command, version_command, voicemail_command, webhook_command,
    },
    connection_options::ConnectionOptions,
    object_name_args,
    object_names::NamedObjectKind,
    output_rendering::{DisplayOptions, OutputFormat},
};

/// Manage a Cordboard contact-centre cluster.
#[derive(Debug, Parser)]
#[command(name = "cordctl", version = env!("BUILD_VERSION_TEXT"))]
#[command(after_help = EXIT_CODES, propagate_version = true)]
pub struct Args {
    /// Output format.
    #[arg(short, long, global = true, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Table)]
    #[arg(help_heading = "Output options")]
    pub output: OutputFormat,
    #[command(flatten)]
    /// Options that select the cluster and authenticate to it.
    pub reach: ConnectionOptions,
    #[command(flatten)]
    /// Options that sort the output or refresh it continuously.
    pub look: DisplayOptions,
    /// The subcommand to run.
    #[command(subcommand)]
    pub(crate) command: CliCommand,
    /// The name of the command's subcommand, such as `list`. It is empty if there is none.
    #[arg(skip)]
    subcommand_name: String,
}

impl Args {
    fn from_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let name = matches.subcommand().and_then(|(_, command)| command.subcommand_name());
        let subcommand_name = name.unwrap_or_default().to_owned();
        Ok(Self { subcommand_name, ..Self::from_arg_matches(matches)? })
    }
}

/// Returns the clap definition of all commands, with examples in the help text.
pub fn command() -> clap::Command {
    usage_examples::add_to_help(Args::command())
}

/// Returns the clap definition for man pages, which have the examples at the end.
pub fn manual() -> clap::Command {
    usage_examples::add_to_manual(Args::command())
}

/// Parses the command line, or exits the process after printing help or a usage error.
///
/// Also returns the queue, agent and other object names that the user typed, so that a "not found"
/// error can suggest a similar name.
pub fn read() -> (Args, Vec<(NamedObjectKind, String)>) {
    // Adding the examples takes longer than parsing. Only help needs them, which clap returns as an error.
    let matches = Args::command()
        .try_get_matches()
        .or_else(|_| command_groups::add_to_help(command()).try_get_matches());
    let matches = matches.unwrap_or_else(|error| with_standard_names(error).exit());
    let names = object_name_args::names(&matches);
    (Args::from_matches(&matches).unwrap_or_else(|error| error.exit()), names)
}

/// Rewrites clap's suggestions for a mistyped command so that they show each command's documented
/// name, such as `voicemail`, instead of a hidden alias, such as `message`.
fn with_standard_names(mut error: clap::Error) -> clap::Error {
    use clap::error::{ContextKind, ContextValue};

    if let Some(ContextValue::Strings(suggested)) = error.get(ContextKind::SuggestedSubcommand) {
        let standard = suggested.iter().map(|name| match name.as_str() {
            "message" => "voicemail",
            "snapshot" => "backup",
            "events" => "records",
            other => other,
        });
        let mut names: Vec<String> = standard.map(str::to_owned).collect();
        names.dedup();
        error.insert(ContextKind::SuggestedSubcommand, ContextValue::Strings(names));
    }
    error
}

/// The top-level commands, in the order of the help text. The variants have no doc comments,
/// because clap would show those instead of the help text on each variant's type.
#[derive(Debug, Subcommand)]
pub(crate) enum CliCommand {
    Status(status_command::StatusArgs),
    Doctor(doctor_command::DoctorArgs),
    #[command(subcommand)]
    Context(context_command::ContextCommand),
    #[command(subcommand)]
    Node(node_command::NodeCommand),
    #[command(subcommand)]
    Shard(shard_command::ShardCommand),
    #[command(subcommand)]
    Tenant(tenant_command::TenantCommand),
    #[command(subcommand, alias = "snapshot")]
    Backup(backup_command::BackupCommand),
    #[command(subcommand)]
    Database(database_command::DatabaseCommand),
    #[command(subcommand)]
    Upgrade(upgrade_command::UpgradeCommand),
    #[command(subcommand)]
    Clock(clock_command::ClockCommand),
    #[command(subcommand)]
    Gateway(gateway_command::GatewayCommand),
    #[command(subcommand)]
    Queue(queue_command::QueueCommand),
    #[command(subcommand)]
    Agent(agent_command::AgentCommand),
    #[command(subcommand)]
    Alert(alert_command::AlertCommand),
    #[command(subcommand)]
    Call(call_command::CallCommand),
    #[command(subcommand)]
    Contact(contact_command::ContactCommand),
    #[command(subcommand)]
    Evaluation(evaluation_command::EvaluationCommand),
    #[command(subcommand)]
    Forecast(forecast_command::ForecastCommand),
    #[command(subcommand)]
    Shift(shift_command::ShiftCommand),
    #[command(subcommand)]
    Schedule(schedule_command::ScheduleCommand),
    #[command(subcommand)]
    Flow(ivr_flow_command::FlowCommand),
    #[command(subcommand)]
    Switch(switch_command::SwitchCommand),
    #[command(subcommand)]
    Table(table_command::TableCommand),
    #[command(subcommand)]
    Prompt(audio_prompt_command::PromptCommand),
    #[command(subcommand)]
    Secret(secret_command::SecretCommand),
    #[command(subcommand)]
    Token(token_command::TokenCommand),
    #[command(subcommand, alias = "message")]
    Voicemail(voicemail_command::VoicemailCommand),
    #[command(subcommand)]
    Recording(recording_command::RecordingCommand),
    #[command(subcommand)]
    LegalHold(legal_hold_command::LegalHoldCommand),
    #[command(subcommand)]
    Transcript(transcript_command::TranscriptCommand),
    #[command(subcommand)]
    Report(report_command::ReportCommand),
    #[command(subcommand)]
    Webhook(webhook_command::WebhookCommand),
    #[command(subcommand)]
    Campaign(campaign_command::CampaignCommand),
    #[command(subcommand)]
    DoNotCall(do_not_call_command::DoNotCallCommand),
    #[command(subcommand)]
    Sms(sms_command::SmsCommand),
    #[command(subcommand)]
    Conversation(conversation_command::ConversationCommand),
    Apply(apply_command::ApplyArgs),
    Diff(apply_command::DiffArgs),
    Edit(edit_command::EditArgs),
    Patch(edit_command::PatchArgs),
    History(config_history_command::ConfigHistoryArgs),
    Import(import_command::ImportArgs),
    Delete(delete_command::DeleteArgs),
    Forget(forget_command::ForgetArgs),
    Get(get_config_command::GetArgs),
    Describe(describe_command::DescribeArgs),
    Explain(explain_config_field::ExplainArgs),
    List(list_command::ListArgs),
    Stats(stats_command::StatsArgs),
    #[command(alias = "events")]
    Records(records_command::RecordsArgs),
    Audit(audit_command::AuditArgs),
    Simulate(simulate_command::SimulateArgs),
    Top(top_dashboard::TopDashboardArgs),
    Version(version_command::VersionArgs),
    Completion(shell_completion::CompletionArgs),
    #[command(hide = true)]
    Man(man_pages::ManPagesArgs),
    #[command(hide = true)]
    NamesAt(shell_completion::NameCompletionArgs),
}

/// The example command lines that `--help` shows, with one string per command module and one
/// example per line. A parent command's help shows only the first few, so each module lists its
/// most useful examples first.
const EXAMPLES: &[&str] = &[
    status_command::EXAMPLES,
    doctor_command::EXAMPLES,
    context_command::EXAMPLES,
    node_command::EXAMPLES,
    shard_command::EXAMPLES,
    tenant_command::EXAMPLES,
    backup_command::EXAMPLES,
    database_command::EXAMPLES,
    upgrade_command::EXAMPLES,
    clock_command::EXAMPLES,
    gateway_command::EXAMPLES,
    queue_command::EXAMPLES,
    agent_command::EXAMPLES,
    alert_command::EXAMPLES,
    call_command::EXAMPLES,
    call_command::call_control::EXAMPLES,
    call_command::call_monitoring::EXAMPLES,
    contact_command::EXAMPLES,
    evaluation_command::EXAMPLES,
    forecast_command::EXAMPLES,
    shift_command::EXAMPLES,
    schedule_command::EXAMPLES,
    ivr_flow_command::EXAMPLES,
    switch_command::EXAMPLES,
    table_command::EXAMPLES,
    audio_prompt_command::EXAMPLES,
    secret_command::EXAMPLES,
    token_command::EXAMPLES,
    voicemail_command::EXAMPLES,
    recording_command::EXAMPLES,
    legal_hold_command::EXAMPLES,
    transcript_command::EXAMPLES,
    report_command::EXAMPLES,
    webhook_command::EXAMPLES,
    campaign_command::EXAMPLES,
    do_not_call_command::EXAMPLES,
    sms_command::EXAMPLES,
    conversation_command::EXAMPLES,
    apply_command::EXAMPLES,
    config_history_command::EXAMPLES,
    import_command::EXAMPLES,
    delete_command::EXAMPLES,
    forget_command::EXAMPLES,
    get_config_command::EXAMPLES,
    describe_command::EXAMPLES,
    edit_command::EXAMPLES,
    version_command::EXAMPLES,
    explain_config_field::EXAMPLES,
    list_command::EXAMPLES,
    stats_command::EXAMPLES,
    records_command::EXAMPLES,
    audit_command::EXAMPLES,
    simulate_command::EXAMPLES,
    top_dashboard::EXAMPLES,
    shell_completion::EXAMPLES,
];
