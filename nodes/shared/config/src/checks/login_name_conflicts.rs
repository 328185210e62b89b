//! Checks that a login name identifies only one user of its tenant.

use api_types::v1::{Agent, DocumentError};

use super::pending_change::PendingConfigChange;
use crate::model::{
    document_index::reserved_login, document_kinds::agent_in, parsed_document::field_error,
};
use crate::yaml::parse_diagnostics::QuotedInput;

/// Reports each submitted agent whose new username another agent of the tenant uses. The names of
/// two agents without a `login_name` may differ only in case, because they are compared exactly.
pub(super) fn find_errors(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let mut errors = Vec::new();
    for parsed in change.incoming {
        let Some(agent) = agent_in(&parsed.document) else { continue };
        let Some(login) = reserved_login(agent) else { continue };

        // A reactivation runs no checks. A conflict that it has left must not block other changes.
        let stored = change.before.get(&parsed.key).and_then(|it| agent_in(it));
        if stored.is_some_and(|it| it.login_name == agent.login_name) {
            continue;
        }

        let conflicts = |other: &&Agent| {
            other.name != agent.name
                && !(other.login_name.is_empty() && agent.login_name.is_empty())
        };
        let mut owners = change.after.tenant_login_owners(&parsed.document.tenant, login);
        if let Some(other) = owners.find(conflicts) {
            let field = if agent.login_name.is_empty() { "name" } else { "login_name" };
            let message = format!("Agent {} already logs in as {}", other.name, QuotedInput(login));
            let allowed = "a login_name that no other user of the tenant has, in any case";
            errors.push(field_error(parsed, field, message, allowed));
        }
    }
    errors
}
