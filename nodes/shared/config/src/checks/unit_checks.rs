//! Checks that business units, custom roles and the users who have them fit together.

use api_types::v1::{Document, DocumentError, ReportListKind, Role, UserRole, document::Kind};

use super::pending_change::PendingConfigChange;
use crate::model::{
    document_index::IndexTerm,
    document_kinds::agent_in,
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
    scim_rules::is_same_role,
    unit_fields::{granted_units, is_above_agent},
};

/// The field, the message and the allowed values of an error.
type Problem = (&'static str, String, String);

/// The fields with which an Agent or a Group document grants a role.
struct Grant<'a> {
    role: UserRole,
    custom_role: &'a str,
    units: &'a [String],
    leads: &'a [String],
}

pub(crate) fn find_errors(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    // What has become inconsistent through another document must not block an unchanged file.
    let is_changed = |it: &&ParsedDocument| change.before.get(&it.key) != Some(&it.document);
    let errors = change.incoming.iter().filter(is_changed).filter_map(|parsed| {
        let (field, message, allowed) = problem(&change.after, &parsed.document)?;
        Some(field_error(parsed, field, message, allowed))
    });
    errors.collect()
}

/// Warns about each user of a unit who gets a role beyond it, or who loses a custom role.
pub(crate) fn find_warnings(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let warnings = change.incoming.iter().filter_map(|parsed| {
        let new = agent_in(&parsed.document).filter(|it| is_above_agent(it.role()))?;
        let before = change.before.get(&parsed.key);
        let old = before.and_then(|it| agent_in(it));
        let role = new.role().word();
        let is_for_tenant = granted_units(&parsed.document).is_empty() && new.leads.is_empty();
        let is_new_role = old.is_none_or(|old| old.role() != new.role());
        let was_limited = before.is_some_and(|it| !granted_units(it).is_empty());
        let is_in_unit = || !change.after.unit_of(&parsed.document).is_empty();
        // A provisioned user's passwords end instead.
        let keeps_password = new.scim.is_none() || change.after.is_emergency_account(&parsed.document.tenant, &new.name);
        let message = if is_for_tenant && (was_limited || is_new_role && is_in_unit()) {
            format!("the user now has the role {role} for the whole tenant, not only for a unit")
        } else if keeps_password && change.after.outgrows_unit(before?, &parsed.document) {
            format!("the user gets the role {role} beyond their unit, whose admins may know their password")
        } else if new.custom_role.is_empty() && !old?.custom_role.is_empty() {
            format!("the user loses the custom role, and now has the whole role {role}")
        } else {
            return None;
        };
        Some(field_error(parsed, "role", message, ""))
    });
    warnings.collect()
}

fn problem(store: &DocumentStore, document: &Document) -> Option<Problem> {
    match document.kind.as_ref()? {
        Kind::Agent(agent) => team_problem(store, document).or_else(|| {
            let units = if agent.role_units.is_empty() {
                granted_units(document)
            } else {
                &agent.role_units
            };
            let grant = Grant {
                role: agent.role(),
                custom_role: &agent.custom_role,
                units,
                leads: &agent.leads,
            };
            grant.problem(store, &document.tenant)
        }),
        Kind::Group(it) => {
            let grant = Grant {
                role: it.role(),
                custom_role: &it.custom_role,
                units: &it.role_units,
                leads: &it.leads,
            };
            grant.problem(store, &document.tenant)
        }
        Kind::Role(role) => base_problem(store, &document.tenant, role),

        Kind::Report(report)
            if !document.unit.is_empty() && report.list() > ReportListKind::None =>
        {
            Some((
                "list",
                "a list would include the other units".to_owned(),
                "a report of figures, or one that belongs to no unit".to_owned(),
            ))
        }
        Kind::Report(report) if !document.unit.is_empty() && report.only.is_empty() => Some((
            "only",
            "a unit's report would include the other units".to_owned(),
            "a list of the unit's own queues, numbers, agents or teams".to_owned(),
        )),
        _ => None,
    }
}

fn team_problem(store: &DocumentStore, user: &Document) -> Option<Problem> {
    let team = store.find("Team", &user.tenant, &agent_in(user)?.team)?;
    let place = match team.unit.as_str() {
        unit if user.unit.is_empty() || unit == user.unit => return None,
        "" => "no unit".to_owned(),
        unit => format!("the unit {unit}"),
    };
    let allowed = "the team's unit; to grant a role for another unit, use role_units";
    Some(("unit", format!("the user's team belongs to {place}"), allowed.to_owned()))
}

/// Refuses a new base role while users have the old one, whose rights would change unnoticed.
fn base_problem(store: &DocumentStore, tenant: &str, role: &Role) -> Option<Problem> {
    let term =
        IndexTerm::Reference { tenant: tenant.to_owned(), kind: "Role", name: role.name.clone() };
    let (key, _) = store.indexed(term).find(|(_, holder)| match &holder.kind {
        Some(Kind::Agent(agent)) => !is_same_role(agent.role(), role.base()),
        Some(Kind::Group(group)) => !is_same_role(group.role(), role.base()),
        _ => false,
    })?;
    let message = format!("{} {} has this custom role with another base", key.kind.name, key.name);
    Some(("base", message, "the same base, or a new Role document".to_owned()))
}

impl Grant<'_> {
    fn problem(&self, store: &DocumentStore, tenant: &str) -> Option<Problem> {
        let problem = |field, message: &str, allowed: &str| {
            Some((field, message.to_owned(), allowed.to_owned()))
        };
        let custom = store.find("Role", tenant, self.custom_role).and_then(|it| it.kind.as_ref());
        if let Some(Kind::Role(custom)) = custom
            && !is_same_role(custom.base(), self.role)
        {
            let base = custom.base().word();
            let message = format!("the custom role {} is based on {base}", custom.name);
            return problem("role", &message, &format!("{base}, or no `role`"));
        }
        if custom.is_some() && !self.leads.is_empty() && self.role != UserRole::Supervisor {
            let allowed = "only with a custom role that is based on supervisor";
            return problem("leads", "only supervisors are limited to teams", allowed);
        }
        if !self.units.is_empty() && !is_above_agent(self.role) {
            let message = "an agent's role covers only their own work, in any unit";
            return problem("role_units", message, "only with a role other than agent");
        }

        let is_outside = |team: &&String| {
            store.find("Team", tenant, team).is_some_and(|team| !self.units.contains(&team.unit))
        };
        let team = self.leads.iter().filter(|_| !self.units.is_empty()).find(is_outside)?;
        let message = format!("the team {team} is outside the units for which the role is granted");
        problem("leads", &message, &format!("teams of {}", self.units.join(", ")))
    }
}
