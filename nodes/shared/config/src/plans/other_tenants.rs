//! Finds the changes that reach beyond the tenant that a client has selected. Files and versions
//! cover the whole cluster.

use api_types::{TenantName, v1::DocumentChange};

/// Describes the changes outside a tenant, if there are any.
#[must_use]
pub fn describe_changes_outside(
    selected: TenantName<&str>,
    changes: &[DocumentChange],
) -> Option<String> {
    let mut outside = changes
        .iter()
        .filter(|change| !matches!(change.action.as_str(), "unchanged" | "kept"))
        .filter(|change| owner(change) != selected);
    let first = outside.next()?;

    let more = match outside.count() {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    Some(format!(
        "documents outside the tenant {}: {} {} of {}{more}",
        selected.display_name(),
        first.kind,
        first.name,
        owner(first).display_name(),
    ))
}

/// A `Tenant` document counts as its tenant's. The default tenant manages the other shared ones.
fn owner(change: &DocumentChange) -> TenantName<&str> {
    TenantName::new(if change.kind == "Tenant" { &change.name } else { &change.tenant })
}
