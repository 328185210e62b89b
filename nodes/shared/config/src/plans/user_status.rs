//! Plans the deactivation and reactivation of users.
//!
//! Any change can deactivate a user, but only [`plan_user_status`] reactivates one. An old file or a
//! rollback therefore cannot give access back to somebody who has left.

use std::sync::Arc;

use api_types::v1::{Agent, Document, DocumentError, document::Kind};

use super::{ConfigChangePlan, config_diff, scim_ownership::is_provisioned};
use crate::model::{
    document_kinds::key,
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
};

/// Returns whether a document is that of a deactivated user.
#[must_use]
pub fn is_deactivated(document: &Document) -> bool {
    matches!(&document.kind, Some(Kind::Agent(agent)) if agent.deactivated)
}

/// Returns a copy of a user's document that is deactivated or active.
fn with_user_status(user: &Document, deactivated: bool) -> Document {
    let mut changed = user.clone();
    if let Some(Kind::Agent(agent)) = &mut changed.kind {
        agent.deactivated = deactivated;
    }
    changed
}

/// Returns the document with which a rollback restores a deleted user, who was `then` in the restored
/// version and `deleted` at the deletion.
///
/// The user comes back deactivated if they were, or if an identity provider managed them, because it
/// could not report that they have left meanwhile. A login name that somebody else has taken is dropped.
#[must_use]
pub fn restored_user(stored: &DocumentStore, then: &Document, deleted: &Document) -> Document {
    let mut user = then.clone();
    if let Some(Kind::Agent(agent)) = &mut user.kind {
        agent.deactivated |= is_deactivated(deleted) || is_provisioned(deleted);
        if stored.login_owner(&then.tenant, &agent.login_name).is_some() {
            agent.login_name.clear();
        }
    }
    user
}

/// Plans deactivating or reactivating a stored user. It runs no checks, so that nothing else in the
/// configuration can prevent a deactivation. Under a login policy, the SIP password does not return.
#[must_use]
pub fn plan_user_status(
    stored: &DocumentStore,
    user: &Document,
    deactivated: bool,
) -> ConfigChangePlan {
    let mut changed = with_user_status(user, deactivated);
    if is_deactivated(user) && !deactivated && stored.login_policy_of(&user.tenant).is_some() {
        crate::remove_password_digests(&mut changed);
    }
    if let Some(Kind::Agent(Agent { scim: Some(record), .. })) = &mut changed.kind {
        record.refused_action.clear();
    }

    let action = if changed == *user { "unchanged" } else { "changed" };
    let fields = config_diff::field_changes(user, &changed);
    let change = key(user).map(|key| config_diff::document_change(action, &key, user, fields));
    ConfigChangePlan {
        upserts: (changed != *user).then_some(changed).into_iter().collect(),
        changes: change.into_iter().collect(),
        ..ConfigChangePlan::default()
    }
}

/// Keeps deactivated users deactivated, and returns a warning for each whom `incoming` describes as
/// active.
pub(super) fn keep_deactivated(
    stored: &DocumentStore,
    incoming: &mut [ParsedDocument],
) -> Vec<DocumentError> {
    let mut warnings = Vec::new();
    for parsed in incoming.iter_mut().filter(|parsed| parsed.key.kind.name == "Agent") {
        let was_deactivated = stored.get(&parsed.key).is_some_and(|it| is_deactivated(it));
        if was_deactivated && !is_deactivated(&parsed.document) {
            parsed.document = Arc::new(with_user_status(&parsed.document, true));
            let is_provisioned =
                stored.get(&parsed.key).is_some_and(|it| crate::scim_record(it).is_some());
            let message = if is_provisioned {
                "the user stays deactivated; reactivate them at the identity provider".to_owned()
            } else {
                format!(
                    "the user stays deactivated; reactivate them in Users, or run `cordctl agent reactivate {}`",
                    parsed.key.name
                )
            };
            warnings.push(field_error(parsed, "deactivated", message, ""));
        }
    }
    warnings
}

#[cfg(test)]
mod tests {
    use api_types::v1::SourceFile;
    use cluster_version::LATEST_VERSION;

    use super::*;
    use crate::{check, effective_document, plan_rollback};

    const ACTIVE: &str =
        "{kind: Agent, name: tom, role: supervisor, phone: '+4930123', calls_out: all}";

    fn apply(stored: &DocumentStore, text: &str) -> ConfigChangePlan {
        let files = [SourceFile { name: "users.yaml".into(), text: text.into() }];
        check(stored, LATEST_VERSION, &files).expect("the documents are valid")
    }

    fn active_and_deactivated() -> (DocumentStore, DocumentStore) {
        let active = apply(&DocumentStore::default(), ACTIVE).upserts;
        let deactivated = plan_user_status(&DocumentStore::default(), &active[0], true).upserts;
        (active.into_iter().collect(), deactivated.into_iter().collect())
    }

    #[test]
    fn neither_an_old_file_nor_a_rollback_reactivates_a_user() {
        let (active, deactivated) = active_and_deactivated();
        let rollback = plan_rollback(&deactivated, &active, 1).expect("the rollback is valid");
        let explicit = ACTIVE.replace('}', ", deactivated: false}");
        for plan in [apply(&deactivated, ACTIVE), apply(&deactivated, &explicit), rollback] {
            assert_eq!(plan.upserts, []);
            assert!(plan.warnings.iter().any(|it| it.message.contains("stays deactivated")));
        }

        let renamed = apply(&deactivated, &ACTIVE.replace('}', ", title: Tom}")).upserts;
        assert!(is_deactivated(&renamed[0]) && renamed[0].title == "Tom");
    }

    #[test]
    fn rollback_restores_a_provisioned_user_without_access_or_a_reused_login_name() {
        let with_login = ACTIVE.replace('}', ", login_name: t@example.com}");
        let tom = apply(&DocumentStore::default(), &with_login).upserts.remove(0);
        assert_eq!(restored_user(&DocumentStore::default(), &tom, &tom), tom);

        let mut provisioned = tom.clone();
        if let Some(Kind::Agent(agent)) = &mut provisioned.kind {
            agent.scim.get_or_insert_default();
        }
        let successor = apply(&DocumentStore::default(), &with_login.replace("tom", "tom-2"));
        let restored = restored_user(&successor.upserts.into_iter().collect(), &tom, &provisioned);
        let Some(Kind::Agent(agent)) = restored.kind else { panic!("the document is an agent") };
        assert!(agent.deactivated && agent.login_name.is_empty());
    }

    #[test]
    fn reactivation_restores_the_settings_that_calls_ignore_meanwhile() {
        let (active, deactivated) = active_and_deactivated();
        let tom = deactivated.documents().next().expect("the user exists");
        let Some(Kind::Agent(routed)) = effective_document(&deactivated, tom).kind.clone() else {
            panic!("the document is an agent");
        };
        assert!(routed.deactivated && routed.phone.is_empty() && routed.calls_out.is_empty());
        assert!(!routed.role().may_monitor());

        assert_eq!(plan_user_status(&DocumentStore::default(), tom, true).upserts, []);
        let reactivated = plan_user_status(&DocumentStore::default(), tom, false).upserts;
        assert_eq!(reactivated.first(), active.find("Agent", "", "tom"));
    }
}
