//! Implements `cordctl version`.

use clap::Args;
use serde::Serialize;

use super::{
    node_command,
    upgrade_command::{NodeReleaseView, UpgradeStatusView},
};
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    output_rendering::{OutputRenderer, text_cell},
};

/// Print the release of cordctl and of each node.
///
/// JSON output is an object with `client`, the release of cordctl. Without --client, it also has
/// `cluster_version`, and `nodes` as in `cordctl upgrade status`.
#[derive(Debug, Args)]
pub(crate) struct VersionArgs {
    /// Print only the release of cordctl, without connecting to a cluster.
    #[arg(long)]
    client: bool,
}

pub(crate) const EXAMPLES: &str = "\
cordctl version
cordctl version --client
";

#[derive(Serialize)]
struct Versions {
    client: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster_version: Option<u32>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    nodes: Vec<NodeReleaseView>,
}

pub(crate) async fn run(
    args: &VersionArgs,
    cluster: impl Fn() -> Result<ClusterConnection, CliError>,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let mut versions =
        Versions { client: env!("BUILD_RELEASE"), cluster_version: None, nodes: Vec::new() };
    if !args.client {
        let status = UpgradeStatusView::from(
            node_command::fetch_cluster_view("version", &mut cluster()?).await?,
        );
        versions.cluster_version = Some(status.rules);
        versions.nodes = status.nodes;
    }

    output.show(&versions, |page| {
        let labels = Vec::from_iter(versions.nodes.iter().map(|node| format!("node {}", node.id)));
        let nodes = labels.iter().zip(&versions.nodes).map(|(label, node)| {
            let state = if node.up { "" } else { " (down)" };
            (label.as_str(), text_cell(format!("{}{state}", node.release)))
        });
        let cluster_version = versions.cluster_version.map(|it| ("cluster version", text_cell(it)));
        page.pairs(
            [("cordctl", text_cell(versions.client))]
                .into_iter()
                .chain(nodes)
                .chain(cluster_version),
        );
    })
}
