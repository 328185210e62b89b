//! Warns if emergency calls would fail, carry no location, or be reported to nobody.

use std::sync::Arc;

use api_types::TenantName;
use config::{ConfigChangePlan, DocumentStore};
use proto::v1::{Centre, Document, DocumentError, document::Kind};

/// Returns the warnings for a plan that includes a Trunk, a Site or a Centre document. The default
/// tenant's Centre document has the emergency numbers of all tenants.
pub(crate) fn emergency_warnings(
    stored: &DocumentStore,
    plan: &ConfigChangePlan,
) -> Vec<DocumentError> {
    let tenants_of = |kind: &'static str| {
        let changes = plan.changes.iter().filter(move |change| change.kind == kind);
        changes.map(|change| TenantName::new(&change.tenant))
    };
    if ["Trunk", "Site", "Centre"].into_iter().all(|kind| tenants_of(kind).next().is_none()) {
        return Vec::new();
    }
    let after = documents_after(stored, plan);
    let Some(main) = centre(&after, "").filter(|it| !it.emergency.is_empty()) else {
        return Vec::new();
    };

    let mut warnings = Vec::new();
    let changes_route = tenants_of("Trunk").next().is_some()
        || tenants_of("Centre").any(|tenant| tenant.is_default());
    let can_dial_out = after
        .of_kind_named("Trunk")
        .any(|it| matches!(&it.kind, Some(Kind::Trunk(trunk)) if !trunk.hosts.is_empty()));
    if changes_route && !can_dial_out {
        let message =
            "emergency calls will fail, because no trunk can dial out; add a Trunk with `hosts`";
        warnings.push(warning(format!("Centre {}", main.name), "emergency", message));
    }

    for centre in tenants_of("Centre").filter_map(|tenant| centre(&after, tenant.wire_name())) {
        if centre.site.is_empty() {
            let message = "the emergency calls of agents without a site carry no location, and \
                           cannot be called back; add a Site, and name it in `site`";
            warnings.push(warning(format!("Centre {}", centre.name), "site", message));
        }
    }
    warnings.extend(plan.upserts.iter().filter_map(|document| site_warning(&after, document)));
    warnings
}

fn site_warning(after: &DocumentStore, document: &Document) -> Option<DocumentError> {
    let Some(Kind::Site(site)) = &document.kind else { return None };
    let centre = centre(after, &document.tenant);
    let recipients = centre.and_then(|centre| centre.alerts.as_ref()).map(|it| &it.mail_to);
    let (field, message) = if centre.is_some_and(|centre| centre.number == site.callback_number) {
        let message = "after an emergency call, every call to the main number would ring that agent \
                       for an hour; use a number that customers do not call";
        ("callback_number", message)
    } else if site.notify.is_empty() && recipients.is_none_or(Vec::is_empty) {
        ("notify", "nobody gets an email about an emergency call from this site; add an address")
    } else {
        return None;
    };
    Some(warning(format!("Site {}", site.name), field, message))
}

/// Returns the stored documents with the plan's Trunk and Centre documents.
fn documents_after(stored: &DocumentStore, plan: &ConfigChangePlan) -> DocumentStore {
    let mut after = stored.clone();
    for key in &plan.removals {
        after.remove(key);
    }
    let is_read = |it: &&Document| matches!(it.kind, Some(Kind::Trunk(_) | Kind::Centre(_)));
    for document in plan.upserts.iter().filter(is_read) {
        after.put(&Arc::new(document.clone()));
    }
    after
}

fn centre<'a>(documents: &'a DocumentStore, tenant: &str) -> Option<&'a Centre> {
    let Some(Kind::Centre(centre)) = &documents.centre_of(tenant)?.kind else { return None };
    Some(centre)
}

fn warning(document: String, field: &str, message: &str) -> DocumentError {
    DocumentError {
        document,
        field: field.to_owned(),
        message: message.to_owned(),
        ..DocumentError::default()
    }
}
