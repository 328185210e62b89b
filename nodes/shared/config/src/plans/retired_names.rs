//! Remembers the business unit of each deleted queue, team, number and campaign. Their history is found
//! by name, so it stays with that unit, and no other unit may take the name (ADR 0168).

use std::collections::BTreeMap;

use api_types::v1::{CustomerHistoryAudience, Document, RetiredName, document::Kind};

use super::ConfigChangePlan;
use crate::model::{
    business_units::{KINDS_IN_HISTORY, retired_name},
    document_kinds::{DocumentKind, key},
    document_store::DocumentStore,
};

/// Adds a RetiredName document for each deletion that needs one. A tenant's first unit also retires
/// the documents that `deleted_earlier` returns.
pub fn retire_names<'a>(
    stored: &'a DocumentStore,
    deleted_earlier: impl FnOnce() -> Vec<&'a Document>,
    plan: &mut ConfigChangePlan,
) {
    let is_first_unit = |it: &&Document| {
        matches!(it.kind, Some(Kind::UnitItself(_))) && !stored.has_units(&it.tenant)
    };
    let starting: Vec<&str> =
        plan.upserts.iter().filter(is_first_unit).map(|it| &*it.tenant).collect();
    let mut deleted = if starting.is_empty() { Vec::new() } else { deleted_earlier() };
    deleted.retain(|document| starting.contains(&document.tenant.as_str()));
    deleted.extend(plan.removals.iter().filter_map(|key| stored.get(key)).map(|it| &**it));

    let retired = deleted.into_iter().filter_map(|document| {
        let has_units = stored.has_units(&document.tenant) || starting.contains(&&*document.tenant);
        let retired = retire(document, has_units)?;
        Some((key(&retired)?, retired))
    });
    let retired: BTreeMap<_, _> = retired.collect();

    // A queue that has been public since an earlier deletion must not stay private.
    let outdated = plan.removals.iter().filter_map(|removed| {
        let name = retired_name(removed.kind.name, &removed.name);
        key(stored.find("RetiredName", &stored.get(removed)?.tenant, &name)?)
    });
    let outdated: Vec<_> = outdated.filter(|key| !retired.contains_key(key)).collect();
    plan.removals.extend(outdated);
    plan.upserts.extend(retired.into_values());
}

fn retire(deleted: &Document, has_units: bool) -> Option<Document> {
    let (kind, name) = DocumentKind::of(deleted)?;
    let audience = match &deleted.kind {
        Some(Kind::Queue(queue)) => queue.customer_history(),
        _ => CustomerHistoryAudience::Unspecified,
    };
    let is_needed = has_units || audience > CustomerHistoryAudience::Tenant;
    (is_needed && KINDS_IN_HISTORY.contains(&kind.name)).then(|| {
        let name = retired_name(kind.name, name);
        Document {
            kind: Some(Kind::RetiredName(RetiredName { name, customer_history: audience.into() })),
            tenant: deleted.tenant.clone(),
            unit: deleted.unit.clone(),
            ..Document::default()
        }
    })
}
