//! Implements `cordctl switch`, which lists and sets emergency switches.

use clap::Subcommand;
use proto::v1::{
    ListSwitchesRequest, SetSwitchRequest, SwitchInfo, switches_client::SwitchesClient,
};

use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    json_output::{ToJson as _, impl_to_json},
    list_rendering::TableRow,
    output_rendering::{OutputRenderer, non_zero},
    table_columns::TableColumn,
    terminal_text::sanitize,
};

/// Turn emergency switches on and off. Flows and routing rules test them with `when: { switch: NAME }`.
#[derive(Debug, Subcommand)]
pub(crate) enum SwitchCommand {
    /// List the switches.
    ///
    /// JSON output is an array with one object for each switch, with these fields:
    ///
    /// - `name`, `title`: The switch's name and display name.
    ///
    /// - `on`: Whether it is on.
    ///
    /// - `by`, `since_ms`: Who turned it on, and when.
    List,
    /// Turn a switch on. It stays on until it is turned off, also if its document is applied again.
    On {
        /// Switch name.
        name: String,
    },
    /// Turn a switch off.
    Off {
        /// Switch name.
        name: String,
    },
}

pub(crate) const EXAMPLES: &str = "\
cordctl switch list
cordctl switch on evacuation
cordctl switch off evacuation
";

impl_to_json! { SwitchInfo => name, title: Nullable, on, by: Nullable, since_ms: Nullable }

pub(crate) async fn run(
    command: SwitchCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let (name, on, what) = match command {
        SwitchCommand::List => {
            let list = cluster
                .send("switch list", ListSwitchesRequest {}, SwitchesClient::list_switches)
                .await?;
            return output.list(cluster.tenant_scope(), list.switches);
        }
        SwitchCommand::On { name } => (name, true, "switch on"),
        SwitchCommand::Off { name } => (name, false, "switch off"),
    };
    let request = SetSwitchRequest { name, on, by: current_user() };
    let switch = cluster.send(what, request, SwitchesClient::set_switch).await?;
    output.show(&switch.to_json(), |page| {
        page.line(format!("switch {} is {}", sanitize(&switch.name), state(&switch)))
    })
}

fn state(switch: &SwitchInfo) -> &'static str {
    if switch.on { "on" } else { "off" }
}

impl TableRow for SwitchInfo {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("NAME", |it| it.name.clone()),
        TableColumn::text("TITLE", |it| it.title.clone()),
        TableColumn::text("STATE", |it| state(it).to_owned()),
        TableColumn::text("BY", |it| it.by.clone()),
        TableColumn::timestamp("SINCE", |it| non_zero(it.since_ms)),
    ];
}
