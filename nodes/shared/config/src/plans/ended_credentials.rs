//! Decides when a change ends a user's credentials, and keeps files and rollbacks from bringing an
//! ended SIP password back (ADR 0165).

use std::{fmt, sync::Arc};

use api_types::v1::{Agent, Document, DocumentError, document::Kind};

use crate::model::{
    document_kinds::{agent_in, key},
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
};

/// Each SIP password has two digests, so a user's last 16 ended passwords are recognised.
const FINGERPRINTS_MAX: usize = 32;
/// The most users whom one warning names.
const NAMES_MAX: usize = 10;

/// Why a unit's admins may no longer know the passwords of a provisioned user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnitDeparture<'a> {
    /// The user or their team has left this unit.
    Left(&'a str),
    /// The user has a role above `agent`, and that role or its units are new.
    NewRights,
}

impl fmt::Display for UnitDeparture<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Left(unit) => write!(formatter, "left the unit {unit}"),
            Self::NewRights => formatter.write_str("got a new role, or new units for it"),
        }
    }
}

/// Returns the provisioned users whose credentials a change ends. `changed` must have the users whose
/// own documents have changed. A unit's admins may have set their passwords, even before the users
/// were provisioned, and groups grant roles without a review.
pub fn unit_departures<'a>(
    before: &'a DocumentStore,
    after: &'a DocumentStore,
    changed: impl Iterator<Item = &'a Arc<Document>>,
) -> Vec<(&'a Arc<Document>, UnitDeparture<'a>)> {
    let has_team_moved = after.of_kind_named("Team").any(|team| {
        let old = key(team).and_then(|key| before.get(&key));
        old.is_some_and(|old| old.unit != team.unit)
    });
    let users: Vec<&Arc<Document>> = match has_team_moved {
        true => after.of_kind_named("Agent").collect(),
        false => changed.collect(),
    };
    users.into_iter().filter_map(|user| Some((user, departure(before, after, user)?))).collect()
}

fn departure<'a>(
    before: &'a DocumentStore,
    after: &DocumentStore,
    new: &Document,
) -> Option<UnitDeparture<'a>> {
    let Agent { name, .. } = agent_in(new).filter(|agent| agent.scim.is_some())?;
    let old = before.find("Agent", &new.tenant, name)?;
    let unit = before.unit_of(old);
    if !unit.is_empty() && unit != after.unit_of(new) {
        return Some(UnitDeparture::Left(unit));
    }

    let grant = after.grant_of(new);
    let has_new_rights = grant.is_some()
        && grant != before.grant_of(old)
        && after.has_units(&new.tenant)
        && !after.is_emergency_account(&new.tenant, name);
    has_new_rights.then_some(UnitDeparture::NewRights)
}

/// Returns a user with their browser phones' passwords ended, and the SIP passwords of some `earlier`
/// versions, which are oldest first. `old` is the version before this change.
#[must_use]
pub fn end_credentials(old: &Agent, earlier: &[&Agent], new: &Document, now_ms: u64) -> Document {
    let mut ended = old.ended_credentials.clone().unwrap_or_default();
    ended.at_ms = now_ms.max(ended.at_ms + 1);
    for fingerprint in earlier.iter().flat_map(|it| fingerprints(it)) {
        ended.sip_passwords.retain(|it| *it != fingerprint);
        ended.sip_passwords.push(fingerprint);
    }
    ended.sip_passwords.drain(..ended.sip_passwords.len().saturating_sub(FINGERPRINTS_MAX));

    let mut document = new.clone();
    if let Some(Kind::Agent(agent)) = &mut document.kind {
        agent.ended_credentials = Some(ended);
        if has_ended_password(agent) {
            (agent.ha1_md5, agent.ha1_sha256) = Default::default();
        }
    }
    document
}

/// Gives the `incoming` users their stored record of ended credentials. Returns a warning for each
/// ended SIP password, which is not applied.
pub(super) fn keep(stored: &DocumentStore, incoming: &mut [ParsedDocument]) -> Vec<DocumentError> {
    let mut warnings = Vec::new();
    for parsed in incoming {
        let Some(new) = agent_in(&parsed.document) else { continue };
        let old = stored.get(&parsed.key).and_then(|it| agent_in(it));
        let has_record =
            |old: &&Agent| old.ended_credentials.is_some() || new.ended_credentials.is_some();
        let Some(old) = old.filter(has_record) else { continue };
        let Some(Kind::Agent(agent)) = &mut Arc::make_mut(&mut parsed.document).kind else {
            continue;
        };

        agent.ended_credentials.clone_from(&old.ended_credentials);
        if has_ended_password(agent) {
            (agent.ha1_md5, agent.ha1_sha256) = (old.ha1_md5.clone(), old.ha1_sha256.clone());
            let message = "this SIP password has ended, so it is not set again; choose a new one";
            warnings.push(field_error(parsed, "password", message, ""));
        }
    }
    warnings
}

/// Gives an earlier version of a user their current SIP password, if their credentials have ended since.
pub(super) fn keep_current_password(then: &mut Document, now: Option<&Document>) {
    if let (Some(Kind::Agent(then)), Some(now)) = (&mut then.kind, now.and_then(agent_in))
        && then.ended_credentials != now.ended_credentials
    {
        (then.ha1_md5, then.ha1_sha256) = (now.ha1_md5.clone(), now.ha1_sha256.clone());
    }
}

/// Returns a warning that names the users whose credentials a change ends.
pub(super) fn warning(
    before: &DocumentStore,
    after: &DocumentStore,
    incoming: &[ParsedDocument],
) -> Option<DocumentError> {
    let departures = unit_departures(before, after, incoming.iter().map(|it| &it.document));
    let users = departures.iter().filter_map(|(user, _)| agent_in(user));
    let names: Vec<&str> = users.take(NAMES_MAX).map(|user| user.name.as_str()).collect();
    let message = format!(
        "the passwords, sessions and phone registrations of provisioned users end, because they \
         leave a unit or get new rights ({} in all): {}",
        departures.len(),
        names.join(", ")
    );
    (!names.is_empty()).then(|| DocumentError { message, ..DocumentError::default() })
}

fn has_ended_password(agent: &Agent) -> bool {
    let ended = agent.ended_credentials.as_ref();
    ended.is_some_and(|ended| fingerprints(agent).any(|it| ended.sip_passwords.contains(&it)))
}

/// Returns the start of each digest, which is too short to log in with.
fn fingerprints(agent: &Agent) -> impl Iterator<Item = u32> {
    let starts = [&agent.ha1_md5, &agent.ha1_sha256].into_iter().filter_map(|it| it.first_chunk());
    starts.map(|start| u32::from_be_bytes(*start))
}

#[cfg(test)]
mod tests {
    use api_types::v1::SourceFile;
    use cluster_version::LATEST_VERSION;

    use super::*;
    use crate::{ConfigChangePlan, check, plan_rollback};

    fn apply(stored: &DocumentStore, fields: &str) -> ConfigChangePlan {
        let text = format!("{{ kind: Agent, name: tom, {fields} }}");
        let files = [SourceFile { name: "test".into(), text }];
        check(stored, LATEST_VERSION, &files).expect("the document is valid")
    }

    fn with_password(stored: &DocumentStore, password: &str) -> DocumentStore {
        apply(stored, &format!("password: {password}")).upserts.into_iter().collect()
    }

    fn tom(store: &DocumentStore) -> (&Document, &Agent) {
        let document = store.find("Agent", "", "tom").expect("the user exists");
        (document, agent_in(document).expect("it is an agent"))
    }

    fn ended(store: &DocumentStore) -> DocumentStore {
        let (document, agent) = tom(store);
        [end_credentials(agent, &[agent], document, 1_000)].into_iter().collect()
    }

    #[test]
    fn neither_an_old_file_nor_a_rollback_brings_a_password_back() {
        let first = with_password(&DocumentStore::default(), "the-first-one");
        let second = with_password(&first, "the-second-one");
        let without = ended(&second);
        assert!(tom(&without).1.ha1_md5.is_empty() && tom(&without).1.ha1_sha256.is_empty());

        for stored in [&without, &with_password(&without, "the-third-one")] {
            let old_file = apply(stored, "password: the-second-one");
            assert_eq!(old_file.upserts, []);
            assert!(old_file.warnings.iter().any(|it| it.message.contains("has ended")));
            for then in [&first, &second] {
                assert_eq!(plan_rollback(stored, then, 1).expect("it is valid").upserts, []);
            }
        }
    }

    #[test]
    fn passwords_from_after_the_end_can_be_set_and_rolled_back() {
        let without = ended(&with_password(&DocumentStore::default(), "the-first-one"));
        let second = with_password(&without, "the-second-one");
        let third = with_password(&second, "the-third-one");
        assert_eq!(tom(&third).1.ended_credentials, tom(&without).1.ended_credentials);

        let rollback = plan_rollback(&third, &second, 1).expect("it is valid");
        assert_eq!(rollback.upserts, [tom(&second).0.clone()]);
    }

    #[test]
    fn each_end_has_a_later_time_and_the_record_stays_small() {
        let mut store = DocumentStore::default();
        for round in 0..20 {
            store = ended(&with_password(&store, &format!("password-number-{round}")));
            let record = tom(&store).1.ended_credentials.as_ref().expect("they have ended");
            assert_eq!(record.at_ms, 1_000 + round);
            assert!(record.sip_passwords.len() <= FINGERPRINTS_MAX);
        }
    }
}
