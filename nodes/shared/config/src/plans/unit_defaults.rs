//! Fills in what a submitted document may leave out: its author's business unit, and the base of its
//! custom role.

use std::sync::Arc;

use api_types::v1::{Document, DocumentError, UserRole, document::Kind};

use crate::model::{
    document_kinds::agent_in,
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
    unit_fields::is_above_agent,
};

/// Completes the documents of an author who is limited to `units`, unless there are none.
pub(super) fn fill(
    stored: &DocumentStore,
    units: &[String],
    documents: &mut [ParsedDocument],
) -> Vec<DocumentError> {
    let mut roles = stored.clone();
    for parsed in documents.iter().filter(|parsed| parsed.key.kind.name == "Role") {
        roles.put(&parsed.document);
    }
    for parsed in documents.iter_mut() {
        fill_base_role(&roles, &mut parsed.document);
    }
    if units.is_empty() {
        return Vec::new();
    }

    // Teams come first, because their members follow them.
    let (teams, others): (Vec<_>, Vec<_>) =
        documents.iter_mut().partition(|parsed| parsed.key.kind.name == "Team");
    let mut known = stored.clone();
    let mut errors = Vec::new();
    for parsed in teams.into_iter().chain(others) {
        if !parsed.key.kind.can_join_unit() {
            continue;
        }
        if parsed.document.unit.is_empty() {
            let before = stored.get(&parsed.key).map(|it| &**it);
            match default_unit(&known, units, before, &parsed.document) {
                Some(unit) => Arc::make_mut(&mut parsed.document).unit = unit,
                None => {
                    let message = "required field is missing, because you manage several units";
                    errors.push(field_error(parsed, "unit", message, units.join(", ")));
                }
            }
        }
        if parsed.key.kind.name == "Team" {
            known.put(&parsed.document);
        }
    }
    errors
}

/// Returns the documents that are stored or submitted, as far as they decide other documents' units.
pub(super) fn with_teams_and_agents(
    stored: &DocumentStore,
    documents: &[ParsedDocument],
) -> DocumentStore {
    let has_forwarding = documents.iter().any(|parsed| parsed.key.kind.name == "Forwarding");
    let mut known = stored.clone();
    for ParsedDocument { key, document, .. } in documents {
        if key.kind.name == "Team" || key.kind.name == "Agent" && has_forwarding {
            known.put(document);
        }
    }
    known
}

fn default_unit(
    known: &DocumentStore,
    units: &[String],
    before: Option<&Document>,
    document: &Document,
) -> Option<String> {
    // A member of a team needs no unit of their own, except to limit a new role.
    if let Some(agent) = agent_in(document).filter(|agent| !agent.team.is_empty()) {
        let had_role = before.and_then(agent_in).is_some_and(|old| old.role() == agent.role());
        let needs_unit = before.is_some_and(|before| !before.unit.is_empty())
            || is_above_agent(agent.role()) && !had_role;
        return Some(if needs_unit { known.unit_of(document) } else { "" }.to_owned());
    }

    match (before, units) {
        (Some(before), _) => Some(known.unit_of(before).to_owned()),
        (None, [only]) => Some(only.clone()),
        (None, _) => None,
    }
}

fn fill_base_role(roles: &DocumentStore, document: &mut Arc<Document>) {
    let custom_role = match &document.kind {
        Some(Kind::Agent(it)) if it.role() == UserRole::Unspecified => &it.custom_role,
        Some(Kind::Group(it)) if it.role() == UserRole::Unspecified => &it.custom_role,
        _ => return,
    };
    if custom_role.is_empty() {
        return;
    }
    let found = roles.find("Role", &document.tenant, custom_role).and_then(|it| it.kind.as_ref());
    match (found, &mut Arc::make_mut(document).kind) {
        (Some(Kind::Role(role)), Some(Kind::Agent(agent))) => agent.role = role.base,
        (Some(Kind::Role(role)), Some(Kind::Group(group))) => group.role = role.base,
        _ => {}
    }
}
