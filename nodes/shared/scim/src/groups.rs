//! Creates, changes and deletes groups, which are Group documents.
//!
//! A membership is stored in the member's Agent document, so a request reads and writes only the
//! members whom it names, unless it replaces them all.

use std::collections::BTreeMap;

use api_types::v1::{Document, Group, Team, document::Kind};
use config::ScimKey;
use serde_json::{Map, Value};

use crate::{
    change::{Change, title_from, unique_name},
    error::{Result, ScimError, quoted},
    patch::{Action, Operation},
    resources::{Context, name_of, record_of},
    schema::{GROUP, USER},
    users::agent_of,
};

/// The maximum number of groups of one user.
const GROUPS_PER_USER_MAX: usize = 200;

/// The changes to a group's members.
#[derive(Default)]
struct MemberChanges<'a> {
    /// True if all members whom `users` does not name leave the group.
    replaces_all: bool,
    /// The Agent documents by name, each with true if the user is a member afterwards.
    users: BTreeMap<&'a str, (&'a Document, bool)>,
}

/// Creates a group, or links the Group document that an admin has written for its name. A new Group
/// document gets the team of the same name, and never a role.
pub(crate) fn create(change: &mut Change<'_>, operations: &[Operation]) -> Result<Document> {
    let context = change.before;
    let (attributes, members) = apply(context, Map::new(), operations, true)?;
    let title = title_from(unique_name(&GROUP, &attributes)?);

    let declared = context.first(ScimKey::UnlinkedGroupTitle, &title);
    let stored = match declared.and_then(|name| context.by_name(&GROUP, name)) {
        Some(declared) => declared.clone(),
        None => {
            let name = change.new_name("Group", &title)?;
            let team = find_or_create_team(change, &title)?;
            change.document(title, Kind::Group(Group { name, team, ..Group::default() }))
        }
    };
    save(change, &stored, attributes, members)
}

/// Applies operations to `attributes`, which are the group's for PATCH and empty for PUT. A PUT
/// request without `members` keeps them, because some clients rename a group that way.
pub(crate) fn update(
    change: &mut Change<'_>,
    stored: &Document,
    attributes: Map<String, Value>,
    operations: &[Operation],
) -> Result<Document> {
    let (attributes, members) = apply(change.before, attributes, operations, false)?;
    let document = save(change, stored, attributes, members)?;

    // A team that bears the group's name is renamed with it.
    let Context { store, tenant, .. } = change.before;
    if let Some(team) = store.find("Team", tenant, &group_of(stored)?.team)
        && team.title == stored.title
    {
        change.put(&Document { title: document.title.clone(), ..team.clone() });
    }
    Ok(document)
}

/// Deletes a group. Its team stays, because it has a manager's settings and appears in reports.
pub(crate) fn delete(change: &mut Change<'_>, stored: &Document) -> Result<()> {
    change.remove(stored);
    for member in change.before.members(name_of(stored)) {
        set_membership(change, member, name_of(stored), false)?;
    }
    Ok(())
}

fn group_of(document: &Document) -> Result<&Group> {
    match &document.kind {
        Some(Kind::Group(group)) => Ok(group),
        _ => Err(ScimError::no_such_resource(GROUP.name)),
    }
}

fn find_or_create_team(change: &mut Change<'_>, title: &str) -> Result<String> {
    if let Some(name) = change.before.first(ScimKey::TeamTitle, title) {
        return Ok(name.to_owned());
    }
    let name = change.new_name("Team", title)?;
    let team = Kind::Team(Team { name: name.clone(), ..Team::default() });
    let team = change.document(title.to_owned(), team);
    change.put(&team);
    Ok(name)
}

fn apply<'a>(
    context: Context<'a>,
    mut attributes: Map<String, Value>,
    operations: &[Operation],
    is_new: bool,
) -> Result<(Map<String, Value>, MemberChanges<'a>)> {
    let mut members = MemberChanges::default();
    for operation in operations {
        if operation.changes("members") {
            members.apply(context, operation, is_new)?;
        } else {
            operation.apply(&mut attributes)?;
        }
    }
    Ok((attributes, members))
}

fn save<'a>(
    change: &mut Change<'a>,
    stored: &Document,
    attributes: Map<String, Value>,
    mut members: MemberChanges<'a>,
) -> Result<Document> {
    let mut group = group_of(stored)?.clone();
    if members.replaces_all {
        for member in change.before.members(&group.name) {
            members.users.entry(name_of(member)).or_insert((member, false));
        }
    }
    members
        .users
        .retain(|_, (user, is_member)| record_of(user).groups.contains(&group.name) != *is_member);

    let mut record = change.record(&GROUP, stored, attributes)?;
    if !members.users.is_empty() {
        record.modified_at_ms = change.now_ms;
    }
    let title = title_from(&record.unique_name);
    group.scim = Some(Box::new(record));
    let document = Document { kind: Some(Kind::Group(group)), title, ..stored.clone() };
    change.put(&document);

    for (user, is_member) in members.users.into_values() {
        set_membership(change, user, name_of(stored), is_member)?;
    }
    Ok(document)
}

/// Adds a user to a group or removes them, and updates their team and role.
fn set_membership(
    change: &mut Change<'_>,
    user: &Document,
    group: &str,
    is_member: bool,
) -> Result<()> {
    let mut record = record_of(user).clone();
    record.groups.retain(|name| name != group);
    record.groups.extend(is_member.then(|| group.to_owned()));
    record.modified_at_ms = change.now_ms;
    if record.groups.len() > GROUPS_PER_USER_MAX {
        return Err(ScimError::invalid_value(format!(
            "the user {} would be in more than {GROUPS_PER_USER_MAX} groups; provision fewer groups",
            record.id
        )));
    }

    let mut agent = agent_of(user)?.clone();
    agent.scim = Some(Box::new(record));
    config::follow_groups(change.after().store, change.before.tenant, &mut agent);
    change.put(&Document { kind: Some(Kind::Agent(agent)), ..user.clone() });
    Ok(())
}

impl<'a> MemberChanges<'a> {
    fn apply(&mut self, context: Context<'a>, operation: &Operation, is_new: bool) -> Result<()> {
        let Operation { action, path, filter, sub_attribute, value } = operation;
        let (Some(attribute), None) = (path.first(), sub_attribute) else {
            let detail = "a member cannot be changed; remove it and add another one";
            return Err(ScimError::new(400, "mutability", detail));
        };

        // Okta names the member to remove in a filter, and Microsoft Entra ID in the value.
        match (filter, action) {
            (Some(filter), _) => {
                let ids = filter.required_values("value").ok_or_else(|| {
                    ScimError::invalid_filter("select members with `members[value eq \"ID\"]`")
                })?;
                for user in ids.into_iter().filter_map(|id| context.by_id(&USER, id)) {
                    self.users.insert(name_of(user), (user, false));
                }
            }
            (None, Action::Replace) => *self = Self { replaces_all: true, ..Self::default() },
            (None, Action::Remove) if value.is_null() => {
                *self = Self { replaces_all: true, ..Self::default() };
            }
            (None, Action::Add | Action::Remove) => {}
        }

        for item in operation.items(attribute)? {
            let Some(id) = item["value"].as_str() else {
                return Err(ScimError::invalid_value(
                    "each member needs a user's id as its `value`",
                ));
            };
            match context.by_id(&USER, id) {
                Some(user) => {
                    self.users.insert(name_of(user), (user, *action != Action::Remove));
                }
                // Entra ID sends nested groups, whose members it does not provision.
                None if context.by_id(&GROUP, id).is_some() => {}
                None if is_new || *action == Action::Add => {
                    return Err(ScimError::invalid_value(format!(
                        "there is no user with the id {}; create the user first",
                        quoted(id)
                    )));
                }
                // A deleted user in a complete list must not prevent the removal of other members.
                None => {}
            }
        }
        Ok(())
    }
}
