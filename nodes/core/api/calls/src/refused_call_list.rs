//! Builds the list of rejected calls that a client may see (ADR 0117).

use std::collections::BTreeMap;

use api_types::{RefusalCause, TenantName};
use node::directory::Directory;
use node_api::{
    access_control::TenantAccessLevel, cluster_querier::ClusterQuerier, tenant_scope::TenantScope,
};
use proto::v1::{RefusedCall, TenantRow};
use tonic::Status;

/// Maximum number of rows in one response.
const ROWS_MAX: usize = 10_000;

/// Returns the rejected calls that a client may see, newest first. An empty `cause` matches all.
pub(crate) async fn list(
    querier: &ClusterQuerier,
    scope: &TenantScope,
    access: &TenantAccessLevel,
    cause: &str,
) -> Result<Vec<RefusedCall>, Status> {
    if !cause.is_empty() && RefusalCause::from_name(cause).is_none() {
        let causes = RefusalCause::ALL.map(RefusalCause::name).join(", ");
        return Err(Status::invalid_argument(format!("cause must be one of {causes}")));
    }

    // Rejected calls belong to no team, so a supervisor of teams does not see them.
    if !matches!(access, TenantAccessLevel::All) {
        return Ok(Vec::new());
    }

    // This node's own replica comes first, because the list is needed most when there is no quorum.
    let read = |directory: &Directory| directory.tenants().cloned().collect::<Vec<_>>();
    let tenants = match querier.shards.queries().read_local_directory(read).await {
        Some(tenants) => tenants,
        None => querier.tenants(&TenantScope::CLUSTER).await?,
    };

    let mut rows = querier.refused_calls().await;
    rows.retain(|row| cause.is_empty() || row.cause == cause);
    Ok(truncate_fairly(restrict(rows, &tenants, scope), ROWS_MAX))
}

/// Names the tenant of each row, and removes what a client in `scope` may not see.
fn restrict(
    mut rows: Vec<RefusedCall>,
    tenants: &[TenantRow],
    scope: &TenantScope,
) -> Vec<RefusedCall> {
    // A call without a tenant is listed for `main`, which configures the trunks.
    let mut names: BTreeMap<u32, TenantName<&str>> =
        tenants.iter().map(|row| (row.number, row.tenant_name())).collect();
    names.insert(0, TenantName::DEFAULT);

    rows.retain_mut(|row| {
        // The calls of a deleted tenant are not listed.
        let Some(&name) = names.get(&row.tenant_number) else { return false };
        row.tenant = name.wire_name().to_owned();
        let Some(viewer) = scope.tenant() else { return true };

        if !viewer.is_default() {
            row.trunk.clear();
            row.source.clear();
        }
        // A row without a cause comes from an earlier release, and may be any tenant's.
        viewer == name && !row.cause.is_empty()
    });
    rows
}

/// Shortens a list that is sorted newest first by dropping the oldest rows of the tenants and causes
/// that have the most.
fn truncate_fairly(rows: Vec<RefusedCall>, rows_max: usize) -> Vec<RefusedCall> {
    let mut group_sizes: BTreeMap<(u32, String), usize> = BTreeMap::new();
    let mut ranked = Vec::with_capacity(rows.len());
    for (position, row) in rows.into_iter().enumerate() {
        let size = group_sizes.entry((row.tenant_number, row.cause.clone())).or_default();
        *size += 1;
        ranked.push((*size, position, row));
    }

    ranked.sort_unstable_by_key(|(rank, position, _)| (*rank, *position));
    ranked.truncate(rows_max);
    ranked.sort_unstable_by_key(|(_, position, _)| *position);
    ranked.into_iter().map(|(_, _, row)| row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(number: &str, tenant_number: u32, cause: &str) -> RefusedCall {
        RefusedCall {
            number: number.to_owned(),
            source: "192.0.2.1".to_owned(),
            trunk: "carrier".to_owned(),
            cause: cause.to_owned(),
            tenant_number,
            ..RefusedCall::default()
        }
    }

    fn numbers(rows: &[RefusedCall]) -> Vec<&str> {
        rows.iter().map(|row| row.number.as_str()).collect()
    }

    #[test]
    fn tenant_sees_only_its_own_calls() {
        let tenants = [(1, "main"), (2, "acme")].map(|(number, name)| TenantRow {
            number,
            name: name.to_owned(),
            ..TenantRow::default()
        });
        let rows = vec![
            row("of nobody", 0, "unknown-number"),
            row("of main", 1, "overload"),
            row("of acme", 2, "overload"),
            row("of a deleted tenant", 3, "overload"),
            row("of an earlier release", 0, ""),
        ];
        let visible = |scope: &TenantScope| restrict(rows.clone(), &tenants, scope);

        let all = visible(&TenantScope::CLUSTER);
        assert_eq!(numbers(&all), ["of nobody", "of main", "of acme", "of an earlier release"]);
        assert_eq!((all[2].tenant.as_str(), all[2].trunk.as_str()), ("acme", "carrier"));

        let main = visible(&TenantScope::for_tenant(TenantName::DEFAULT));
        assert_eq!(numbers(&main), ["of nobody", "of main"]);
        assert_eq!(main[0].source, "192.0.2.1");

        let acme = visible(&TenantScope::for_tenant(TenantName::new("acme")));
        assert_eq!(numbers(&acme), ["of acme"]);
        assert_eq!((acme[0].trunk.as_str(), acme[0].source.as_str()), ("", ""));
    }

    #[test]
    fn long_list_keeps_the_older_rows_of_other_tenants_and_causes() {
        let mut rows: Vec<_> = (0..10).map(|at| row(&at.to_string(), 1, "overload")).collect();
        rows.extend([row("other cause", 1, "media"), row("other tenant", 2, "overload")]);

        assert_eq!(numbers(&truncate_fairly(rows, 4)), ["0", "1", "other cause", "other tenant"]);
    }
}
