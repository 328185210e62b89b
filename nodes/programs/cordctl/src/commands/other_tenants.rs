//! Finds the configuration changes that reach beyond `--tenant`. Files and versions cover the whole
//! cluster, so the node does not limit them to the tenant of a request.

use api_types::TenantName;
use proto::v1::{ApplyReply, DocumentChange};

use crate::{cluster_connection::ClusterConnection, terminal_text::sanitize};

/// Describes the changes outside the connection's tenant, if it has one and there are any.
pub(super) fn describe_changes(reply: &ApplyReply, cluster: &ClusterConnection) -> Option<String> {
    let selected = Some(cluster.tenant()).filter(|name| !name.is_empty())?;
    let mut outside = reply
        .changes
        .iter()
        .filter(|change| !matches!(change.action.as_str(), "unchanged" | "kept"))
        .filter(|change| owner(change) != TenantName::new(&selected));
    let first = outside.next()?;

    let more = match outside.count() {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    let tenant = owner(first).display_name();
    Some(sanitize(&format!(
        "documents outside the tenant {selected}: {} {} of {tenant}{more}",
        first.kind, first.name
    )))
}

/// A `Tenant` document counts as its tenant's. The default tenant manages the other shared ones.
fn owner(change: &DocumentChange) -> TenantName<&str> {
    TenantName::new(if change.kind == "Tenant" { &change.name } else { &change.tenant })
}
