//! Compares documents field by field, using their YAML names and values. For passwords, a diff
//! shows only that they changed.

use std::collections::BTreeMap;

use api_types::v1::{Document, DocumentChange, FieldChange};

use crate::documents::yaml_printer::print_document;
use crate::limits;
use crate::model::temporary_assignments::is_temporary_change;
use crate::model::{document_kinds::ConfigKey, document_store::DocumentStore};
use crate::yaml::yaml_builder::YamlOutput;

/// The prefix of the fields that hold password digests.
const DIGEST_PREFIX: &str = "ha1_";

/// Lists the documents that differ between the configurations `before` and `after`, in key order.
/// Generated documents, such as time zone rules, are left out.
#[must_use]
pub fn compare(before: &DocumentStore, after: &DocumentStore) -> Vec<DocumentChange> {
    compare_visible(before, after, |_| true)
}

/// Runs [`compare`] as if both configurations had only the documents for which `is_visible` holds.
#[must_use]
pub fn compare_visible(
    before: &DocumentStore,
    after: &DocumentStore,
    is_visible: impl Fn(&Document) -> bool,
) -> Vec<DocumentChange> {
    let differing = after
        .changes_since(before)
        .map(|(key, before, after)| {
            (key, before.filter(|it| is_visible(it)), after.filter(|it| is_visible(it)))
        })
        .filter(|(key, before, after)| key.kind.is_user_kind() && before.or(*after).is_some());
    let changes =
        differing.enumerate().filter_map(|(index, (key, before, after))| match (before, after) {
            (Some(before), Some(after)) if is_temporary_change(before, after) => None,
            (Some(before), Some(after)) => {
                let fields = if index < limits::DIFFED_DOCUMENTS_MAX {
                    field_changes(before, after)
                } else {
                    Vec::new()
                };
                Some(document_change("changed", key, after, fields))
            }
            (None, Some(after)) => Some(document_change("created", key, after, Vec::new())),
            (Some(before), None) => Some(document_change("removed", key, before, Vec::new())),
            (None, None) => None,
        });
    changes.collect()
}

/// Builds the `DocumentChange` that reports an action on a document.
pub(crate) fn document_change(
    action: &str,
    key: &ConfigKey,
    document: &Document,
    fields: Vec<FieldChange>,
) -> DocumentChange {
    let (kind, name, tenant) =
        (key.kind.name.to_owned(), key.name.clone(), document.tenant.clone());
    let title = document.title.clone();
    DocumentChange { action: action.to_owned(), kind, name, fields, tenant, title }
}

/// Returns the fields that differ between two versions of a document, sorted by YAML path. An empty
/// value in the result means that the field has its default.
pub(crate) fn field_changes(before: &Document, after: &Document) -> Vec<FieldChange> {
    // Some YAML keys have an old and a new name, such as `results` and `dispositions`. Compare both
    // versions of the document under the same names, so that a renamed key does not show up as a
    // removed value.
    let standard_keys = before.standard_keys || after.standard_keys;
    let renamed = (before.standard_keys != after.standard_keys).then(|| FieldChange {
        field: "key names".to_owned(),
        before: key_names(before),
        after: key_names(after),
    });
    let (before, after) = (flatten(before, standard_keys), flatten(after, standard_keys));
    let mut changes: BTreeMap<String, FieldChange> = BTreeMap::new();
    for field in
        before.keys().chain(after.keys()).filter(|field| before.get(*field) != after.get(*field))
    {
        let shown = |all: &BTreeMap<String, String>| all.get(field).cloned().unwrap_or_default();
        let change = match field.split_once(DIGEST_PREFIX) {
            // `ha1_md5` and `ha1_sha256` are derived from one password, so they are reported as a
            // single `password` change with masked values.
            Some((path, _)) => {
                let masked = |all: &BTreeMap<String, String>, label: &str| {
                    all.get(field).map_or("", |_| label).to_owned()
                };
                let label = if before.contains_key(field) { "(changed)" } else { "(set)" };
                FieldChange {
                    field: format!("{path}password"),
                    before: masked(&before, "(set)"),
                    after: masked(&after, label),
                }
            }
            None => {
                FieldChange { field: field.clone(), before: shown(&before), after: shown(&after) }
            }
        };
        changes.insert(change.field.clone(), change);
    }
    if changes.is_empty() { renamed.into_iter().collect() } else { changes.into_values().collect() }
}

fn key_names(document: &Document) -> String {
    let names = if document.standard_keys { "standard" } else { "former" };
    names.to_owned()
}

/// Flattens a document into a map from each field's YAML path to its value as text. A whole list is
/// treated as a single value.
fn flatten(document: &Document, standard_keys: bool) -> BTreeMap<String, String> {
    let mut found = BTreeMap::new();
    if let Some(printed) = print_document(document, standard_keys) {
        collect("", &printed, &mut found);
    }
    found
}

fn collect(path: &str, value: &YamlOutput, found: &mut BTreeMap<String, String>) {
    let (YamlOutput::Map(entries) | YamlOutput::UserMap(entries)) = value else {
        return drop(found.insert(path.to_owned(), format_inline(value)));
    };
    for (key, value) in entries {
        let path = if path.is_empty() { key.clone() } else { format!("{path}.{key}") };
        collect(&path, value, found);
    }
}

fn format_inline(value: &YamlOutput) -> String {
    match value {
        YamlOutput::Text(text) => text.clone(),
        YamlOutput::Number(number) => number.to_string(),
        YamlOutput::Ratio(hundredths) => (f64::from(*hundredths) / 100.0).to_string(),
        YamlOutput::Bool(flag) => flag.to_string(),
        YamlOutput::List(items) => {
            format!("[{}]", items.iter().map(format_inline).collect::<Vec<_>>().join(", "))
        }
        YamlOutput::Map(entries) | YamlOutput::UserMap(entries) => {
            let shown = entries.iter().filter(|(key, _)| !key.starts_with(DIGEST_PREFIX));
            let shown = shown.map(|(key, value)| format!("{key}: {}", format_inline(value)));
            format!("{{ {} }}", shown.collect::<Vec<_>>().join(", "))
        }
    }
}
