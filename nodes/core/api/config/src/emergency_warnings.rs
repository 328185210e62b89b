//! Warns if the cluster has emergency numbers, but no trunk over which they can be called.

use std::sync::Arc;

use api_types::TenantName;
use config::{ConfigChangePlan, DocumentStore};
use proto::v1::{Document, DocumentChange, DocumentError, document::Kind};

/// Returns the warning for a plan that includes a trunk or the default tenant's Centre document, which
/// has the emergency numbers of all tenants.
pub(crate) fn emergency_warning(
    stored: &DocumentStore,
    plan: &ConfigChangePlan,
) -> Option<DocumentError> {
    let is_relevant = |change: &DocumentChange| {
        change.kind == "Trunk"
            || change.kind == "Centre" && TenantName::new(&change.tenant).is_default()
    };
    if !plan.changes.iter().any(is_relevant) {
        return None;
    }

    let mut after = stored.clone();
    for key in &plan.removals {
        after.remove(key);
    }
    let is_read = |it: &&Document| matches!(it.kind, Some(Kind::Trunk(_) | Kind::Centre(_)));
    for document in plan.upserts.iter().filter(is_read) {
        after.put(&Arc::new(document.clone()));
    }

    let Some(Kind::Centre(centre)) = &after.centre_of("")?.kind else { return None };
    let can_dial_out = after
        .of_kind_named("Trunk")
        .any(|it| matches!(&it.kind, Some(Kind::Trunk(trunk)) if !trunk.hosts.is_empty()));
    (!centre.emergency.is_empty() && !can_dial_out).then(|| DocumentError {
        document: format!("Centre {}", centre.name),
        field: "emergency".to_owned(),
        message:
            "emergency calls will fail, because no trunk can dial out; add a Trunk with `hosts`"
                .to_owned(),
        ..DocumentError::default()
    })
}
