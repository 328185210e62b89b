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
