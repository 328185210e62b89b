//! Implements `cordctl describe`.

use clap::Args;

use super::{
    agent_command,
    get_config_command::{self, DocumentKindArg, GetArgs},
    queue_command, schedule_command,
};
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    output_rendering::{OutputFormat, OutputRenderer},
    terminal_text::sanitize_lines,
};

const WAITING_CALLS_MAX: u32 = 20;

/// Show a configuration document, with the live state of a queue, an agent or a schedule.
///
/// The layout is for people and may change. With `-o json` or `-o yaml`, the command prints only the
/// document, like `cordctl get`.
#[derive(Debug, Args)]
pub(crate) struct DescribeArgs {
    /// Kind of the configuration document, such as `queue` or `agent`.
    #[arg(value_enum, ignore_case = true)]
    kind: DocumentKindArg,
    /// Name of the configuration document.
    name: String,
}

pub(crate) const EXAMPLES: &str = "\
cordctl describe queue support
cordctl describe number 5000
";

pub(crate) async fn run(
    DescribeArgs { kind, name }: DescribeArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    if matches!(output.format, OutputFormat::Json | OutputFormat::Yaml) {
        return get_config_command::run(
            GetArgs { kind: Some(kind), name: Some(name) },
            cluster,
            output,
        )
        .await;
    }

    let settings =
        sanitize_lines(&get_config_command::fetch_yaml("describe", kind, &name, cluster).await?);
    let state = match kind.name() {
        "Queue" => queue_command::show(name, WAITING_CALLS_MAX, cluster, output).await,
        "Agent" => agent_command::show(name, cluster, output).await,
        "Schedule" => schedule_command::show(name, None, cluster, output).await,
        _ => return Ok(settings),
    };
    match state {
        Ok(state) => Ok(format!("{settings}\n{state}")),
        // A user who takes no calls has no live state.
        Err(CliError::NotFound { .. }) => Ok(settings),
        Err(error) => Err(error),
    }
}
