//! Keeps a change within its author's business units (ADR 0168).
//!
//! A document can give access to what it names, so its new references are checked too. Those that it
//! already has were made by somebody who was allowed to.

use std::{collections::BTreeSet, sync::Arc};

use api_types::v1::{Document, DocumentError, document::Kind};

use super::{ConfigChangePlan, document_deletion::is_cleanup};
use crate::checks::caller_id_ownership::{number_of, presented_number};
use crate::checks::secret_references::{documents_with_secrets, secret_destinations};
use crate::documents::audio_prompt_yaml::is_built_in;
use crate::model::{
    business_units::retired_name,
    document_kinds::agent_in,
    document_kinds::{ConfigKey, DocumentKind, key, kind_noun},
    document_references::{DocumentReference, references},
    document_store::DocumentStore,
    effective_config::e164_number,
    user_rights::DocumentAccess,
};

/// A longer extension could stand for an external number, and would catch the calls to it.
const EXTENSION_DIGITS_MAX: usize = 6;
const ASK_AN_ADMIN: &str = "a change made by an admin of the whole tenant";

/// The field, the message and the allowed values of an error.
type Problem = (String, String, String);

/// The configuration before and after a change, and the units of its author.
struct Boundary<'a> {
    before: &'a DocumentStore,
    after: DocumentStore,
    units: &'a [String],
}

/// Returns the plan if it stays within `units`, or else an error for each document that does not. No
/// units means the whole tenant.
pub fn keep_within_units(
    stored: &DocumentStore,
    units: &[String],
    mut plan: ConfigChangePlan,
) -> Result<ConfigChangePlan, Vec<DocumentError>> {
    if units.is_empty() {
        return Ok(plan);
    }
    let mut after = stored.clone();
    plan.removals.iter().for_each(|key| drop(after.remove(key)));
    plan.upserts.iter().for_each(|document| drop(after.put(&Arc::new(document.clone()))));
    let boundary = Boundary { before: stored, after, units };

    let upserts = plan.upserts.iter().filter_map(|document| Some((key(document)?, Some(document))));
    let removals = plan.removals.iter().map(|key| (key.clone(), None));
    let mut errors = Vec::new();
    for (key, new) in upserts.chain(removals).filter(|(key, _)| key.kind.is_user_kind()) {
        let old = stored.get(&key).map(|document| &**document);
        // Deleting a queue or a skill also takes it from other units' agents.
        if old.zip(new).is_some_and(|(old, new)| is_cleanup(stored, &plan.removals, old, new)) {
            continue;
        }
        errors.extend(boundary.problem(&key, old, new).map(|(field, message, allowed)| {
            let document = format!("{} {}", key.kind.name, key.name);
            DocumentError { document, field, message, allowed, ..DocumentError::default() }
        }));
    }

    plan.changes.retain(|change| {
        let old = stored.find(&change.kind, &change.tenant, &change.name);
        old.is_none_or(|old| stored.access_to(units, old) > DocumentAccess::Hidden)
    });
    if errors.is_empty() { Ok(plan) } else { Err(errors) }
}

fn problem(field: &str, message: impl Into<String>, allowed: impl Into<String>) -> Option<Problem> {
    Some((field.to_owned(), message.into(), allowed.into()))
}

impl Boundary<'_> {
    fn problem(
        &self,
        key: &ConfigKey,
        old: Option<&Document>,
        new: Option<&Document>,
    ) -> Option<Problem> {
        if let Some(old) =
            old.filter(|old| self.before.access_to(self.units, old) < DocumentAccess::Change)
        {
            let message = match self.has(self.before.unit_of(old)) {
                true => "the user has rights outside your business unit",
                false => "the document does not belong to your business unit",
            };
            return problem("", message, ASK_AN_ADMIN);
        }

        let new = new?;
        let known = old.map(references).unwrap_or_default();
        let known: BTreeSet<_> = known.iter().map(|it| (purpose(it), it.kind, it.name)).collect();
        let mut added = references(new)
            .into_iter()
            .filter(|it| !known.contains(&(purpose(it), it.kind, it.name)));
        added
            .find_map(|reference| self.reference_problem(key.kind, new, &reference))
            .or_else(|| self.ownership_problem(key.kind, new))
            .or_else(|| old.is_none().then(|| self.name_problem(key, &new.tenant))?)
            .or_else(|| self.extension_problem(old, new))
            .or_else(|| self.caller_id_problem(old, new))
            .or_else(|| sso_problem(old, new))
            .or_else(|| self.secret_problem(new))
    }

    fn has(&self, unit: &str) -> bool {
        self.units.iter().any(|own| own == unit)
    }

    fn ownership_problem(&self, kind: DocumentKind, new: &Document) -> Option<Problem> {
        let own = self.units.join(", ");
        match self.after.access_to(self.units, new) {
            DocumentAccess::Change => None,
            _ if self.has(self.after.unit_of(new)) => {
                problem("role_units", "you cannot grant a role beyond your business unit", own)
            }
            _ if kind.can_join_unit() => {
                problem("unit", "the document would not belong to your business unit", own)
            }
            _ => problem("kind", "this kind of document applies to the whole tenant", ASK_AN_ADMIN),
        }
    }

    fn reference_problem(
        &self,
        owner: DocumentKind,
        new: &Document,
        reference: &DocumentReference<'_>,
    ) -> Option<Problem> {
        let DocumentReference { field, kind, name, .. } = reference;
        let named = self.after.find(kind, &new.tenant, name)?;
        let access = self.after.access_to(self.units, named);
        let is_own = self.has(self.after.unit_of(named));
        let what = format!("the {} {name}", kind_noun(kind));

        let is_allowed = match (owner.name, purpose(reference), *kind) {
            ("Agent" | "Team" | "RoutingProfile", "queues", _)
                if !is_own && !self.may_staff(named) =>
            {
                let allowed =
                    "your own queues, and those that list one of your teams in staffing_teams";
                return problem(field, format!("{what} is not open to your agents"), allowed);
            }
            // An inbox receives all messages of its provider.
            ("Inbox", _, "SmsProvider") => {
                return problem(field, format!("{what} belongs to the whole tenant"), ASK_AN_ADMIN);
            }
            ("Report" | "SamplingRule" | "Campaign", _, "Queue" | "Agent")
            | ("Report", ..)
            | ("Forwarding", "agent", _) => is_own,
            ("Site", _, "Number") => is_own || named.unit.is_empty(),
            // A sub-flow returns what it has looked up with its own unit's secrets.
            (_, "call", "Flow") => access > DocumentAccess::Hidden,
            // Calls may be sent anywhere, and any team may be invited to help.
            (_, _, "Queue" | "Agent" | "Flow" | "Number" | "Inbox") | (_, "staffing_teams", _) => {
                true
            }
            (_, _, "Caller" | "Category" | "SmsProvider") => true,
            _ => access > DocumentAccess::Hidden,
        };
        let message = format!("{what} does not belong to your business unit");
        if is_allowed { None } else { problem(field, message, ASK_AN_ADMIN) }
    }

    fn may_staff(&self, queue: &Document) -> bool {
        let Some(Kind::Queue(settings)) = &queue.kind else { return false };
        let mut teams = settings.staffing_teams.iter();
        teams.any(|team| self.has(self.after.unit_named("Team", &queue.tenant, team)))
    }

    /// Refuses the name of a new document if it would take over something of the whole tenant.
    fn name_problem(&self, key: &ConfigKey, tenant: &str) -> Option<Problem> {
        let retired =
            self.before.find("RetiredName", tenant, &retired_name(key.kind.name, &key.name));
        let noun = kind_noun(key.kind.name);
        match (key.kind.name, retired) {
            (_, Some(retired)) if self.has(&retired.unit) => None,
            (_, Some(_)) => {
                let message = format!(
                    "the name and its history belong to a deleted {noun} outside your business unit"
                );
                problem("name", message, "another name")
            }
            ("Prompt", None) if is_built_in(&key.name) => problem(
                "name",
                "this would replace a built-in prompt for the whole tenant",
                "another name",
            ),
            ("Number", None) if !self.has_number(tenant, &key.name) => problem(
                "name",
                "the phone number has not been given to your business unit",
                "the `numbers` of your Unit document, which an admin of the whole tenant can extend",
            ),
            _ => None,
        }
    }

    fn extension_problem(&self, old: Option<&Document>, new: &Document) -> Option<Problem> {
        let extension = &agent_in(new)?.extension;
        let is_allowed = extension.len() <= EXTENSION_DIGITS_MAX
            || old.and_then(agent_in).is_some_and(|old| old.extension == *extension)
            || self.has_number(&new.tenant, extension);
        let allowed =
            format!("up to {EXTENSION_DIGITS_MAX} digits, or the `numbers` of your Unit document");
        if is_allowed {
            None
        } else {
            problem("extension", "the extension could be an external number", allowed)
        }
    }

    fn caller_id_problem(&self, old: Option<&Document>, new: &Document) -> Option<Problem> {
        let (field, caller_id) =
            presented_number(new).filter(|it| old.and_then(presented_number) != Some(*it))?;
        let is_foreign = match number_of(&self.after, &new.tenant, caller_id) {
            Some(it) => it.tenant == new.tenant && !it.unit.is_empty() && !self.has(&it.unit),
            None => {
                let mut units = self.before.units(&new.tenant);
                !self.has_number(&new.tenant, caller_id)
                    && units.any(|unit| self.is_given_to(unit, &new.tenant, caller_id))
            }
        };
        if !is_foreign {
            return None;
        }
        problem(field, "the phone number belongs to another business unit", ASK_AN_ADMIN)
    }

    fn has_number(&self, tenant: &str, number: &str) -> bool {
        self.units.iter().any(|unit| self.is_given_to(unit, tenant, number))
    }

    fn is_given_to(&self, unit: &str, tenant: &str, number: &str) -> bool {
        let plain = api_types::without_separators(number);
        let spellings = [Some(number.to_owned()), plain, e164_number(&self.after, tenant, number)];
        let matches = |pattern: &String| {
            spellings.iter().flatten().any(|it| match pattern.strip_suffix('*') {
                Some(prefix) => it.starts_with(prefix),
                None => it == pattern,
            })
        };
        let unit = self.before.find("Unit", tenant, unit).and_then(|it| it.kind.as_ref());
        matches!(unit, Some(Kind::UnitItself(it)) if it.numbers.iter().any(matches))
    }

    /// Refuses a secret that the units do not use yet. It could open another unit's mailbox.
    fn secret_problem(&self, new: &Document) -> Option<Problem> {
        let is_known = |secret: &str| {
            let all = documents_with_secrets(self.before);
            let mut own = all.filter(|it| it.tenant == new.tenant && self.has(&it.unit));
            own.any(|document| secret_destinations(document).iter().any(|it| it.secret == secret))
        };
        let used = secret_destinations(new).into_iter().find(|it| !is_known(it.secret))?;
        let message = format!("your business unit does not use the secret {} yet", used.secret);
        problem(&used.field, message, ASK_AN_ADMIN)
    }
}

/// Refuses a new SSO identity, which could be that of somebody outside the unit.
fn sso_problem(old: Option<&Document>, new: &Document) -> Option<Problem> {
    let name = &agent_in(new)?.sso_name;
    if name.is_empty() || old.and_then(agent_in).is_some_and(|old| old.sso_name == *name) {
        return None;
    }
    problem(
        "sso_name",
        "SSO applies to the whole tenant",
        format!("a login_name, or {ASK_AN_ADMIN}"),
    )
}

/// Returns the top-level field of a reference, or `call`. It stays the same when a list is reordered.
fn purpose<'a>(reference: &'a DocumentReference<'_>) -> &'a str {
    if reference.is_sub_flow() {
        return "call";
    }
    reference.field.split(['.', '[']).next().unwrap_or_default()
}
