//! Checks expressions against the tables and the secret variables that they would read, and limits the
//! size of a tenant's tables.

use std::collections::{BTreeMap, BTreeSet};

use api_types::v1::{Document, DocumentError, Table, document::Kind, flow_step};

use super::{ivr_extension_checks::documents, pending_change::PendingConfigChange};
use crate::documents::tables::table_bytes;
use crate::limits::TENANT_TABLE_BYTES_MAX;
use crate::model::{
    document_index::IndexTerm,
    document_kinds::DocumentKind,
    document_references::{ExpressionUse, expressions_of},
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
};

pub(crate) fn find_errors(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let mut secrets = BTreeMap::new();
    let mut measured_tenants = BTreeSet::new();
    let mut errors = Vec::new();
    for parsed in change.incoming {
        let tenant = parsed.document.tenant.as_str();
        for used in expressions_of(&parsed.document) {
            let secrets = secrets.entry(tenant).or_insert_with(|| {
                documents(&change.after, "Flow", tenant).flat_map(secret_variables).collect()
            });
            errors.extend(secret_error(parsed, &used, secrets));
            errors.extend(message_error(parsed, &used));
            let mistake = table_mistake(&change.after, tenant, &used);
            errors.extend(mistake.map(|it| field_error(parsed, &used.field, it, "")));
        }

        errors.extend(secret_text_errors(&change.after, parsed));
        if let Some(table) = table_in(&parsed.document) {
            errors.extend(broken_reader_error(change, parsed, table));
            if measured_tenants.insert(tenant) {
                errors.extend(size_error(&change.after, parsed));
            }
        }
    }
    errors
}

pub(crate) fn find_warnings(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let mut warnings = new_secret_warnings(change);
    warnings.extend(change.incoming.iter().filter_map(address_key_warning));
    warnings
}

/// Warns about an e-mail address with capitals, which no sender would match.
fn address_key_warning(parsed: &ParsedDocument) -> Option<DocumentError> {
    let keys = table_in(&parsed.document)?.rows.iter().map(|row| &row.key);
    let mut keys = keys.filter(|key| key.contains('@') && key.contains(char::is_uppercase));
    let first = keys.next()?;
    let others = keys.count();
    let subject = if others == 0 {
        format!("the key {first}")
    } else {
        format!("{first} and {others} other keys")
    };
    let message = format!("a message's addresses have no capitals, so none matches {subject}");
    Some(field_error(parsed, "rows", message, "e-mail addresses in lower case"))
}

/// Warns if a submitted flow makes a variable secret that a stored expression reads.
fn new_secret_warnings(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let warnings = change.incoming.iter().filter_map(|parsed| {
        let known =
            change.before.get(&parsed.key).map(|it| secret_variables(it)).unwrap_or_default();
        let mut secrets = secret_variables(&parsed.document);
        secrets.retain(|name, _| !known.contains_key(name));
        let kinds = if secrets.is_empty() { &[][..] } else { &["Flow", "Queue"] };
        let tenant = &parsed.document.tenant;
        kinds.iter().flat_map(|kind| documents(&change.after, kind, tenant)).find_map(|reader| {
            let uses = expressions_of(reader);
            let mut variables = uses.iter().flat_map(|it| &it.expression.reads().variables);
            let name = variables.find(|name| secrets.contains_key(name.as_str()))?;
            let (kind, reader) = DocumentKind::of(reader)?;
            let message = format!(
                "the variable {name} is secret, so the expression in {} {reader} cannot read it",
                kind.name
            );
            Some(field_error(parsed, "steps", message, "another name for the secret variable"))
        })
    });
    warnings.collect()
}

/// Returns the variables that a flow collects with `secret: true`, each with the flow's name.
fn secret_variables(document: &Document) -> BTreeMap<&str, &str> {
    let Some(Kind::Flow(flow)) = &document.kind else { return BTreeMap::new() };
    let secrets = flow.steps.iter().filter_map(|step| match &step.kind {
        Some(flow_step::Kind::Ask(ask)) if ask.secret => Some((&*ask.keep, &*flow.name)),
        _ => None,
    });
    secrets.collect()
}

fn secret_error(
    parsed: &ParsedDocument,
    used: &ExpressionUse,
    secrets: &BTreeMap<&str, &str>,
) -> Option<DocumentError> {
    let variables = &used.expression.reads().variables;
    let (name, flow) = variables.iter().find_map(|it| secrets.get_key_value(it.as_str()))?;
    let message = format!(
        "an expression cannot read the variable {name}, which Flow {flow} collects as a secret that \
         only the leader holds"
    );
    let allowed = "a `kept` condition, or an `http-lookup` step that checks the secret";
    Some(field_error(parsed, &used.field, message, allowed))
}

/// A text goes to the text-to-speech engine and into its cache.
fn secret_text_errors(store: &DocumentStore, parsed: &ParsedDocument) -> Vec<DocumentError> {
    let Some(Kind::Flow(flow)) = &parsed.document.kind else { return Vec::new() };
    let mut secrets = None;
    let errors = flow.steps.iter().enumerate().filter_map(|(index, step)| {
        let texts = step.speech_parts().iter().filter(|part| !part.text.is_empty());
        let name = texts.flat_map(|part| part.variables()).find(|name| {
            let flows = || documents(store, "Flow", &parsed.document.tenant);
            let collect = || flows().flat_map(secret_variables).collect::<BTreeMap<_, _>>();
            secrets.get_or_insert_with(collect).contains_key(name)
        })?;
        let message = format!("a text cannot contain the secret variable {name}");
        Some(field_error(
            parsed,
            &format!("steps[{index}]"),
            message,
            format!("{{ digits: {name} }}"),
        ))
    });
    errors.collect()
}

/// Keeps what customers write out of the replicated state.
fn message_error(parsed: &ParsedDocument, used: &ExpressionUse) -> Option<DocumentError> {
    let (message, allowed) = match &parsed.document.kind {
        _ if !used.expression.reads().has_message => return None,
        Some(Kind::Flow(_)) if !used.field.contains(".set.data.") => return None,
        Some(Kind::Flow(_)) => (
            "a variable cannot be computed from a customer's message, because variables are replicated",
            "a step with the expression in `when`, which sets a constant",
        ),
        _ => (
            "only a flow can read a customer's message",
            "a flow in the inbox's `route` that sets a variable",
        ),
    };
    Some(field_error(parsed, &used.field, message, allowed))
}

fn table_mistake(store: &DocumentStore, tenant: &str, used: &ExpressionUse) -> Option<String> {
    let table_named = |name: &str| table_in(store.find("Table", tenant, name)?);
    used.expression.check(used.purpose, &table_named).err().map(|error| error.to_string())
}

/// Refuses columns with which a stored expression would fail.
fn broken_reader_error(
    change: &PendingConfigChange<'_>,
    parsed: &ParsedDocument,
    table: &Table,
) -> Option<DocumentError> {
    let before = change.before.get(&parsed.key).and_then(|it| table_in(it))?;
    if before.columns == table.columns {
        return None;
    }

    let tenant = parsed.document.tenant.as_str();
    let term =
        IndexTerm::Reference { tenant: tenant.into(), kind: "Table", name: table.name.clone() };
    let mut readers = change.after.indexed(term).filter(|(_, it)| !change.is_incoming(it));
    readers.find_map(|(key, reader)| {
        let uses = expressions_of(reader);
        let mut mistakes = uses
            .iter()
            .filter_map(|it| Some((&it.field, table_mistake(&change.after, tenant, it)?)));
        let (field, mistake) = mistakes.next()?;
        let message =
            format!("this would break {field} of {} {}: {mistake}", key.kind.name, key.name);
        let allowed = "the same columns with the same types, which `columns` can declare";
        Some(field_error(parsed, "columns", message, allowed))
    })
}

fn size_error(store: &DocumentStore, parsed: &ParsedDocument) -> Option<DocumentError> {
    let tables = documents(store, "Table", &parsed.document.tenant).filter_map(table_in);
    let bytes: usize = tables.map(table_bytes).sum();
    (bytes > TENANT_TABLE_BYTES_MAX).then(|| {
        let message = format!("the tenant's tables would have {bytes} bytes");
        field_error(parsed, "rows", message, format!("up to {} MiB", TENANT_TABLE_BYTES_MAX >> 20))
    })
}

fn table_in(document: &Document) -> Option<&Table> {
    if let Some(Kind::Table(table)) = &document.kind { Some(table) } else { None }
}
