//! Plans the change that an agent makes to their own `Forwarding` document.

use api_types::v1::{
    Document, DocumentError, Forwarding, SetMobileForwardingRequest, SourceFile, document::Kind,
};

use super::document_deletion::plan_removal;
use super::{ConfigChangePlan, apply_planner, submitted_files::parse_restricted};
use crate::checks::config_submitter::ConfigSubmitter;
use crate::documents::yaml_printer::to_yaml;
use crate::model::{document_kinds::DocumentKind, document_store::DocumentStore};

/// Sets the `mobile` settings of an agent's `Forwarding` document, and leaves its `rules` alone.
/// The document is created if it is missing, and deleted if nothing remains in it.
///
/// # Errors
///
/// Returns the errors that applying the changed document would return.
pub fn plan_mobile_forwarding(
    stored: &DocumentStore,
    cluster_version: u32,
    tenant: &str,
    request: &SetMobileForwardingRequest,
) -> Result<ConfigChangePlan, Vec<DocumentError>> {
    let is_off = request.number.is_empty();
    let mut document = match stored.forwarding_of(tenant, &request.name) {
        Some(document) => document.clone(),
        None if is_off => return Ok(ConfigChangePlan::default()),
        None => new_document(stored, tenant, &request.name),
    };
    let kind = DocumentKind::of(&document).map(|(kind, _)| kind);
    if let (Some(Kind::Forwarding(forwarding)), Some(kind)) = (&mut document.kind, kind) {
        if is_off && forwarding.rules.is_empty() {
            return plan_removal(stored, kind, tenant, std::slice::from_ref(&forwarding.name));
        }
        forwarding.mobile.clone_from(&request.number);
        (forwarding.mobile_when, forwarding.mobile_after_seconds) =
            if is_off { (0, 0) } else { (request.when, request.after_seconds) };
    }

    // The printed document passes through the same checks as one that an admin applies.
    let files = [SourceFile { name: "forwarding".to_owned(), text: to_yaml(&[document]) }];
    let author = ConfigSubmitter::Tenant(tenant.to_owned());
    let (documents, errors) = parse_restricted(&author, stored, cluster_version, &files);
    apply_planner::plan(stored, documents, errors, &author)
}

/// Returns true if a change to a document concerns only an agent's forwarding to a mobile. `None`
/// stands for a document that does not exist.
#[must_use]
pub fn is_mobile_change(before: Option<&Document>, after: Option<&Document>) -> bool {
    let has_mobile = |document| forwarding(document).is_some_and(|it| !it.mobile.is_empty());
    let without_mobile = |document| with_mobile_of(document, None);
    (before.is_some_and(has_mobile) || after.is_some_and(has_mobile))
        && before.and_then(without_mobile) == after.and_then(without_mobile)
}

/// Returns a document with the `mobile` settings of `source`, or `None` if nothing remains in it.
/// Documents of other kinds stay unchanged.
pub(super) fn with_mobile_of(document: &Document, source: Option<&Document>) -> Option<Document> {
    let mut document = document.clone();
    if let Some(Kind::Forwarding(changed)) = &mut document.kind {
        let source = source.and_then(forwarding).filter(|it| it.agent == changed.agent);
        (changed.mobile, changed.mobile_when, changed.mobile_after_seconds) = source
            .map(|it| (it.mobile.clone(), it.mobile_when, it.mobile_after_seconds))
            .unwrap_or_default();
        if changed.mobile.is_empty() && changed.rules.is_empty() {
            return None;
        }
    }
    Some(document)
}

fn forwarding(document: &Document) -> Option<&Forwarding> {
    match &document.kind {
        Some(Kind::Forwarding(forwarding)) => Some(forwarding),
        _ => None,
    }
}

/// Returns an empty document that is named after the agent, unless another one has that name.
fn new_document(stored: &DocumentStore, tenant: &str, agent: &str) -> Document {
    let mut name = agent.to_owned();
    let mut number = 1;
    while stored.find("Forwarding", tenant, &name).is_some() {
        number += 1;
        name = format!("mobile-{number}");
    }
    let forwarding = Forwarding { name, agent: agent.to_owned(), ..Forwarding::default() };
    Document {
        kind: Some(Kind::Forwarding(forwarding)),
        tenant: tenant.to_owned(),
        ..Document::default()
    }
}
