//! Plans the changes for `cordctl apply`. It never deletes a document.

use std::{collections::BTreeSet, sync::Arc};

use api_types::v1::{Country, Document, DocumentError, document};

use super::{ConfigChangePlan, config_diff, ended_credentials, scim_ownership, user_status};
use crate::checks::{
    self, config_submitter::ConfigSubmitter, pending_change::PendingConfigChange, secret_references,
};
use crate::limits;
use crate::model::{
    document_store::DocumentStore, parsed_document::ParsedDocument, temporary_assignments,
};
use crate::values::{
    country_dial_plans::find_country,
    time_zones::{compile_zone, tzdb_version},
};

/// Plans the writes needed to apply the `incoming` documents to the configuration `before`.
///
/// On failure, it returns the parse errors passed in as `errors`, together with any errors found
/// between documents, such as broken references.
pub(crate) fn plan(
    before: &DocumentStore,
    mut incoming: Vec<ParsedDocument>,
    mut errors: Vec<DocumentError>,
    author: &ConfigSubmitter,
) -> Result<ConfigChangePlan, Vec<DocumentError>> {
    incoming.iter_mut().for_each(|document| temporary_assignments::keep(before, document));
    let user_findings = checks::user_safety::find(before, &incoming);
    errors.extend(user_findings.errors);
    let set_by_scim = scim_ownership::keep(before, &mut incoming, author);
    let still_deactivated = user_status::keep_deactivated(before, &mut incoming);
    let ended_passwords = ended_credentials::keep(before, &mut incoming);
    let (mut change, duplicates) = PendingConfigChange::new(before, &incoming);
    errors.extend(duplicates);

    // The country and time zone documents are generated from settings that the checks validate,
    // and the warnings about phone numbers need them.
    let early_warnings = checks::find_errors(&change, author, errors)?;
    let mut generated = required_zones(before, &change.after);
    generated.extend(required_countries(before, &change.after));
    for document in &generated {
        change.after.put(&Arc::new(document.clone()));
    }
    let mut warnings = checks::find_warnings(&change, author, early_warnings);
    warnings.extend(still_deactivated);
    warnings.extend(set_by_scim);
    warnings.extend(ended_passwords);
    warnings.extend(ended_credentials::warning(before, &change.after, &incoming));
    warnings.extend(user_findings.warnings);

    // `change` shares the submitted documents. Without it, they move into the plan uncopied.
    drop(change);
    let secrets = secret_references::find_uses(&incoming);
    let mut plan = ConfigChangePlan { warnings, secrets, ..ConfigChangePlan::default() };
    for ParsedDocument { document, key, .. } in incoming {
        let stored = before.get(&key);
        let action = match stored {
            None => "created",
            Some(stored) if *stored == document => "unchanged",
            Some(_) => "changed",
        };

        // A diff prints both documents, so a large change shows the fields of the first ones only.
        let changed = stored
            .filter(|_| action == "changed" && plan.upserts.len() < limits::DIFFED_DOCUMENTS_MAX);
        let fields =
            changed.map(|stored| config_diff::field_changes(stored, &document)).unwrap_or_default();
        plan.changes.push(config_diff::document_change(action, &key, &document, fields));
        if action != "unchanged" {
            plan.upserts.push(Arc::unwrap_or_clone(document));
        }
    }

    plan.upserts.extend(generated);
    Ok(plan)
}

/// Generates a `Zone` document, which lists UTC offset changes, for each time zone that the new
/// configuration `after` uses. A zone is skipped if the old configuration `before` already has it
/// from the same version of the IANA database.
fn required_zones(before: &DocumentStore, after: &DocumentStore) -> Vec<Document> {
    let is_current =
        |name: &&str| match before.find("Zone", "", name).and_then(|zone| zone.kind.as_ref()) {
            Some(document::Kind::Zone(zone)) => zone.tzdb == tzdb_version(),
            _ => false,
        };
    after.zones().filter(|name| !is_current(name)).filter_map(compile_zone).collect()
}

/// Generates a `Country` document, which holds dialling rules, for each country that the new
/// configuration `after` uses. A country is skipped if the current configuration `before` already
/// has the same rules.
fn required_countries(before: &DocumentStore, after: &DocumentStore) -> Vec<Document> {
    let named: BTreeSet<&str> = after.countries().collect();
    let known = |country: &Country| match before
        .find("Country", "", &country.name)
        .and_then(|it| it.kind.as_ref())
    {
        Some(document::Kind::Country(known)) => known == country,
        _ => false,
    };
    let required = named.into_iter().filter_map(find_country).filter(|country| !known(country));
    required
        .map(|country| Document {
            kind: Some(document::Kind::Country(country)),
            ..Document::default()
        })
        .collect()
}
