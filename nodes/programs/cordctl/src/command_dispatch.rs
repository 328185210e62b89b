//! Dispatches a parsed command line to the module that implements the command.

use api_types::TenantName;

mod watch_mode;

use std::time::Duration;

use crate::{
    cli_args::{self, Args, CliCommand},
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    commands::{
        agent_command, alert_command, apply_command, audio_prompt_command, audit_command,
        backup_command, call_command, campaign_command, clock_command, cluster_readiness,
        config_history_command, contact_command, context_command, conversation_command,
        database_command, delete_command, describe_command, do_not_call_command, doctor_command,
        edit_command, evaluation_command, explain_config_field, forecast_command, forget_command,
        gateway_command, get_config_command, import_command, ivr_flow_command, legal_hold_command,
        list_command, man_pages, node_command, queue_command, recording_command, records_command,
        report_command, schedule_command, secret_command, shard_command, shell_completion,
        shift_command, simulate_command, sms_command, stats_command, status_command,
        switch_command, table_command, tenant_command, token_command, top_dashboard,
        transcript_command, upgrade_command, version_command, voicemail_command, webhook_command,
    },
    connection_contexts::apply_context,
    object_name_lookup::add_suggestion,
    object_names::NamedObjectKind,
    output_rendering::{OutputFormat, OutputRenderer},
};

/// Default timeout for commands that change or compare the configuration.
const APPLY_TIMEOUT: Duration = Duration::from_secs(30);

/// Default timeout for commands that change nodes, shards or the cluster version. They poll every
/// node afterwards, which takes over a second if one of them hangs.
const CLUSTER_CHANGE_TIMEOUT: Duration = Duration::from_secs(30);

/// Default timeout for backup commands.
const BACKUP_TIMEOUT: Duration = Duration::from_secs(600);

/// Runs one command and returns the text to print on stdout.
///
/// `typed` holds the queue, agent and other names that the user typed. If one of them is not found,
/// the error suggests a similar name.
pub(crate) async fn dispatch(
    args: Args,
    typed: &[(NamedObjectKind, String)],
) -> Result<String, CliError> {
    args.check()?;
    let Args { output, reach: mut connection, look: display, command, .. } = args;
    let is_watched = display.watch;
    let output = OutputRenderer::new(output, display);

    // Contexts are stored locally, so this command needs no connection.
    if let CliCommand::Context(command) = command {
        return context_command::run(command, connection, output);
    }

    // With `status --wait`, `--timeout` limits the whole wait instead of each request.
    let waits = matches!(&command, CliCommand::Status(status) if status.wait);
    let wait_timeout = if waits { connection.timeout.take() } else { None };
    let timeout = default_timeout(&command);

    let default_tenant =
        names_documents(&command).then(|| TenantName::DEFAULT.display_name().to_owned());
    let connect = move || {
        let mut connection = apply_context(&connection)?;
        connection.tenant =
            connection.tenant.filter(|name| !name.is_empty()).or_else(|| default_tenant.clone());
        let mut cluster = ClusterConnection::from_options(&connection)?;
        cluster.is_export = matches!(output.format, OutputFormat::Csv);
        Ok(cluster.with_default_timeout(timeout))
    };

    if waits {
        cluster_readiness::wait(
            &connect,
            wait_timeout.map_or(cluster_readiness::DEFAULT_TIMEOUT, Duration::from_secs_f64),
        )
        .await?;
    }
    let result = match is_watched {
        true => watch_mode::run(command, connect.clone(), output).await,
        false => Box::pin(run(command, connect.clone(), output)).await,
    };

    // The suggestion needs the names of all objects, so they are fetched only after a failure.
    match result {
        Err(CliError::NotFound { what, why }) => {
            Err(CliError::NotFound { what, why: add_suggestion(why, typed, connect).await })
        }
        result => result,
    }
}

/// Returns true for a command that names documents on its command line. Without `--tenant`, it applies to
/// the default tenant, so that it never changes all tenants at once.
fn names_documents(command: &CliCommand) -> bool {
    match command {
        CliCommand::Delete(args) => args.files.is_empty(),
        CliCommand::Describe(_) | CliCommand::Edit(_) | CliCommand::Patch(_) => true,
        _ => false,
    }
}

/// Returns the longer default timeout of a slow command, such as `apply` or `backup`, or `None` if
/// the command uses the standard timeout.
fn default_timeout(command: &CliCommand) -> Option<Duration> {
    match command {
        CliCommand::Apply(_)
        | CliCommand::Diff(_)
        | CliCommand::Edit(_)
        | CliCommand::Patch(_)
        | CliCommand::Import(_)
        | CliCommand::Table(_)
        | CliCommand::Delete(_)
        | CliCommand::Audit(audit_command::AuditArgs { verify: true, .. })
        | CliCommand::History(_) => Some(APPLY_TIMEOUT),
        CliCommand::Backup(_) => Some(BACKUP_TIMEOUT),
        CliCommand::Node(node_command::NodeCommand::List)
        | CliCommand::Shard(shard_command::ShardCommand::List) => None,
        CliCommand::Node(_)
        | CliCommand::Shard(_)
        | CliCommand::Clock(_)
        | CliCommand::Tenant(tenant_command::TenantCommand::Move { .. })
        | CliCommand::Upgrade(upgrade_command::UpgradeCommand::Finish { .. }) => {
            Some(CLUSTER_CHANGE_TIMEOUT)
        }
        _ => None,
    }
}

/// Runs a command once. `cluster` creates the connection.
async fn run(
    command: CliCommand,
    cluster: impl Fn() -> Result<ClusterConnection, CliError> + Clone + Send + 'static,
    output: OutputRenderer,
) -> Result<String, CliError> {
    match command {
        // The cluster and its members.
        CliCommand::Status(_) => status_command::show(&mut cluster()?, output).await,
        CliCommand::Version(args) => version_command::run(&args, cluster, output).await,
        CliCommand::Doctor(args) => doctor_command::run(&args, &mut cluster()?, output).await,
        CliCommand::Node(args) => node_command::run(args, &mut cluster()?, output).await,
        CliCommand::Shard(args) => shard_command::run(args, &mut cluster()?, output).await,
        CliCommand::Tenant(args) => tenant_command::run(args, &mut cluster()?, output).await,
        CliCommand::Backup(args) => backup_command::run(args, cluster, output).await,
        CliCommand::Database(args) => database_command::run(&args, &mut cluster()?, output).await,
        CliCommand::Clock(args) => clock_command::run(&args, &mut cluster()?, output).await,
        CliCommand::Upgrade(args) => upgrade_command::run(&args, &mut cluster()?, output).await,
        CliCommand::Gateway(args) => gateway_command::run(args, &mut cluster()?, output).await,

        // Live queues, agents and calls.
        CliCommand::Queue(args) => queue_command::run(args, &mut cluster()?, output).await,
        CliCommand::Agent(args) => agent_command::run(args, &mut cluster()?, output).await,
        CliCommand::Alert(args) => alert_command::run(args, &mut cluster()?, output).await,
        CliCommand::Call(args) => call_command::run(args, &mut cluster()?, output).await,
        CliCommand::Schedule(args) => schedule_command::run(args, &mut cluster()?, output).await,
        CliCommand::Flow(args) => Box::pin(ivr_flow_command::run(args, cluster, output)).await,
        CliCommand::Switch(args) => switch_command::run(args, &mut cluster()?, output).await,
        CliCommand::Table(args) => table_command::run(args, &mut cluster()?, output).await,
        CliCommand::Voicemail(args) => voicemail_command::run(args, &mut cluster()?, output).await,
        CliCommand::Top(args) => top_dashboard::run(args.once, cluster).await,

        // Outbound calls and messages. Large futures are boxed to keep this one small.
        CliCommand::Campaign(args) => {
            Box::pin(campaign_command::run(args, &mut cluster()?, output)).await
        }
        CliCommand::DoNotCall(args) => {
            Box::pin(do_not_call_command::run(args, &mut cluster()?, output)).await
        }
        CliCommand::Conversation(args) => {
            Box::pin(conversation_command::run(args, &mut cluster()?, output)).await
        }
        CliCommand::Sms(args) => sms_command::run(args, &mut cluster()?, output).await,
        CliCommand::Webhook(args) => webhook_command::run(args, &mut cluster()?, output).await,

        // Past calls, their recordings and reports.
        CliCommand::Contact(args) => contact_command::run(args, &mut cluster()?, output).await,
        CliCommand::Evaluation(args) => {
            Box::pin(evaluation_command::run(args, &mut cluster()?, output)).await
        }
        CliCommand::Recording(args) => recording_command::run(args, &mut cluster()?, output).await,
        CliCommand::LegalHold(args) => {
            Box::pin(legal_hold_command::run(args, &mut cluster()?, output)).await
        }
        CliCommand::Transcript(args) => {
            transcript_command::run(args, &mut cluster()?, output).await
        }
        CliCommand::Report(args) => report_command::run(args, &mut cluster()?, output).await,
        CliCommand::List(args) => list_command::run(args, &mut cluster()?, output).await,
        CliCommand::Stats(args) => stats_command::run(args, &mut cluster()?, output).await,
        CliCommand::Records(args) => {
            records_command::run(args, &mut cluster()?, output.format).await
        }
        CliCommand::Audit(args) => audit_command::run(args, &mut cluster()?, output).await,
        CliCommand::Forget(args) => forget_command::run(args, &mut cluster()?, output).await,

        // Workforce planning.
        CliCommand::Forecast(args) => {
            Box::pin(forecast_command::run(args, &mut cluster()?, output)).await
        }
        CliCommand::Shift(args) => {
            Box::pin(shift_command::run(args, &mut cluster()?, output)).await
        }

        // Configuration and credentials. Commands that read files connect only afterwards, so that
        // an unreadable file is reported even without a cluster.
        CliCommand::Apply(args) => apply_command::run(args, cluster, output).await,
        CliCommand::Diff(args) => apply_command::diff(args, cluster, output).await,
        CliCommand::Edit(args) => edit_command::edit(args, &mut cluster()?, output).await,
        CliCommand::Patch(args) => edit_command::patch(args, &mut cluster()?, output).await,
        CliCommand::Describe(args) => describe_command::run(args, &mut cluster()?, output).await,
        CliCommand::Import(args) => import_command::run(args, cluster, output).await,
        CliCommand::Simulate(args) => simulate_command::run(args, cluster, output).await,
        CliCommand::History(args) => {
            config_history_command::run(args, &mut cluster()?, output).await
        }
        CliCommand::Delete(args) => delete_command::run(args, &mut cluster()?, output).await,
        CliCommand::Get(args) => get_config_command::run(args, &mut cluster()?, output).await,
        CliCommand::Prompt(args) => audio_prompt_command::run(args, &mut cluster()?, output).await,
        CliCommand::Secret(args) => secret_command::run(args, &mut cluster()?, output).await,
        CliCommand::Token(args) => token_command::run(args, &mut cluster()?, output).await,

        // Help and shell integration, which need the definition of the whole command line.
        CliCommand::Explain(args) => explain_config_field::run(&args.what, output),
        CliCommand::Completion(args) => shell_completion::script(args.shell, cli_args::command()),
        CliCommand::NamesAt(args) => {
            shell_completion::complete_names(&args.line, cli_args::command()).await
        }
        CliCommand::Man(args) => man_pages::run(&args, cli_args::manual()),

        // `dispatch` has already handled `cordctl context`, which needs no cluster connection.
        CliCommand::Context(_) => Ok(String::new()),
    }
}
