//! Reads what a single document says about business units, without looking at other documents.

use std::borrow::Cow;

use api_types::v1::{Agent, CustomerHistoryAudience, Document, UserRole, document::Kind};

use super::document_kinds::agent_in;

/// Returns the team under which an agent's calls are recorded, or an empty string. The agents of a
/// unit who have no team form one, whose name no Team document can have.
#[must_use]
pub fn recorded_team<'a>(user: &Document, agent: &'a Agent) -> Cow<'a, str> {
    match agent.team.is_empty() && !user.unit.is_empty() {
        true => Cow::Owned(team_without_document(&user.unit)),
        false => Cow::Borrowed(&agent.team),
    }
}

pub(super) fn team_without_document(unit: &str) -> String {
    format!("{unit} (no team)")
}

/// Returns the name of a queue, live or deleted, and who sees its contacts in a customer's history.
pub(super) fn history_audience(document: &Document) -> Option<(&str, CustomerHistoryAudience)> {
    let (name, audience) = match document.kind.as_ref()? {
        Kind::Queue(queue) => (queue.name.as_str(), queue.customer_history()),
        Kind::RetiredName(it) => (it.name.strip_prefix("Queue/")?, it.customer_history()),
        _ => return None,
    };
    let audience = match (audience, document.unit.is_empty()) {
        (CustomerHistoryAudience::Unspecified, true) => CustomerHistoryAudience::Tenant,
        (CustomerHistoryAudience::Unspecified, false) => CustomerHistoryAudience::Unit,
        (audience, _) => audience,
    };
    Some((name, audience))
}

/// Returns whether a role has any permission that an agent lacks.
#[must_use]
pub const fn is_above_agent(role: UserRole) -> bool {
    !matches!(role, UserRole::Unspecified | UserRole::Agent)
}

/// Returns the units that a user's document names for their role.
#[must_use]
pub fn granted_units(user: &Document) -> &[String] {
    match agent_in(user).filter(|agent| is_above_agent(agent.role())) {
        Some(agent) if !agent.role_units.is_empty() => &agent.role_units,
        Some(_) if !user.unit.is_empty() => std::slice::from_ref(&user.unit),
        Some(_) | None => &[],
    }
}
