//! Checks that a file does not hand one person's account to another, and the settings of the login
//! policy and the audit log that depend on other documents.

use api_types::v1::{Agent, Document, DocumentError, document::Kind};

use crate::model::{
    document_kinds::agent_in,
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
    scim_keys::scim_record,
    scim_rules::is_more_powerful,
};
use crate::values::{generated_names::comparable, login_names::fold_login_name};

/// What [`find`] reports.
#[derive(Default)]
pub(crate) struct Findings {
    pub(crate) errors: Vec<DocumentError>,
    pub(crate) warnings: Vec<DocumentError>,
}

/// Checks the documents as they were submitted, before they get what SCIM has stored.
pub(crate) fn find(stored: &DocumentStore, incoming: &[ParsedDocument]) -> Findings {
    let mut findings = Findings::default();
    for parsed in incoming {
        match &parsed.document.kind {
            Some(Kind::Agent(agent)) => check_user(stored, parsed, agent, &mut findings),
            Some(Kind::Centre(centre))
                if centre.audit_retention_days > 0 && !parsed.document.tenant.is_empty() =>
            {
                let message = "all tenants share one audit log, and so one retention period";
                let allowed = "only in the Centre document of the tenant main";
                findings.errors.push(field_error(parsed, "audit_retention_days", message, allowed));
            }
            _ => {}
        }
    }
    findings
}

fn check_user(stored: &DocumentStore, parsed: &ParsedDocument, new: &Agent, found: &mut Findings) {
    // A rollback, which has no lines, restores what the same person had.
    let Some(before) = stored.get(&parsed.key).filter(|_| parsed.source.first_line > 0) else {
        return;
    };
    let Some(old) = agent_in(before) else { return };
    let Some(field) = sign_of_another_person((before, old), (&parsed.document, new)) else {
        return;
    };

    let allowed = "another `name` for a new user";
    // Where groups decide the role, the file's is ignored. It may just be an old export.
    let sets_role = new.ignore_groups || !scim_record(before).is_some_and(|it| it.role_from_groups);
    if sets_role && is_more_powerful(new.role(), old.role()) {
        let message = "the document seems to describe another person than the stored user, who \
                       would get its role; if it is the same person, change the role separately";
        found.errors.push(field_error(parsed, field, message, allowed));
    } else if scim_record(before).is_none() {
        let message = "the display name changes too; if this is another person, they get the \
                       previous user's history";
        found.warnings.push(field_error(parsed, field, message, allowed));
    }
}

/// Returns the field that contradicts the stored user.
fn sign_of_another_person(
    (before, old): (&Document, &Agent),
    (after, new): (&Document, &Agent),
) -> Option<&'static str> {
    let differs = |old: &str, new: &str| {
        !old.is_empty() && !new.is_empty() && fold_login_name(old) != fold_login_name(new)
    };
    // Only the identity provider renames its users. Anybody else may just have a new address.
    let is_renamed = differs(&comparable(&before.title), &comparable(&after.title));
    let fields = [
        ("login_name", &old.login_name, &new.login_name, scim_record(before).is_some()),
        ("email", &old.email, &new.email, false),
    ];
    let mut changed = fields.into_iter().filter(|(_, old, new, _)| differs(old, new));
    changed.find(|(.., is_decisive)| *is_decisive || is_renamed).map(|(field, ..)| field)
}
