//! Decides which users an identity provider manages, and which team and role their groups give them
//! (ADR 0134).

use std::collections::BTreeSet;

use api_types::v1::{Agent, Group, ScimAccess, ScimRecord, UserRole, document::Kind};

use super::document_store::{DocumentStore, tenant_settings};

/// The roles from the least to the most powerful. A user in several groups gets the last that applies.
const ROLES_BY_POWER: [UserRole; 6] = [
    UserRole::Agent,
    UserRole::Viewer,
    UserRole::Auditor,
    UserRole::Supervisor,
    UserRole::Operator,
    UserRole::Admin,
];
/// The maximum length of an Agent document's `leads` and `role_units`.
const LEADS_MAX: usize = 64;

/// Returns which users of a tenant an identity provider may manage.
#[must_use]
pub fn scim_access(store: &DocumentStore, tenant: &str) -> ScimAccess {
    match tenant_settings(store, tenant).map(|centre| centre.scim_access()) {
        None | Some(ScimAccess::Unspecified) => ScimAccess::ExceptAdmins,
        Some(access) => access,
    }
}

/// Returns whether the identity provider must not change how a user logs in. That is so if the user
/// has a powerful role that no group has given them, unless the tenant has chosen otherwise.
#[must_use]
pub fn is_protected_from_scim(store: &DocumentStore, tenant: &str, agent: &Agent) -> bool {
    let is_powerful = power(agent.role()) > power(UserRole::Viewer);
    let is_from_groups = agent.scim.as_ref().is_some_and(|record| record.role_from_groups);
    is_powerful && !is_from_groups && scim_access(store, tenant) != ScimAccess::AllUsers
}

/// Gives a user the team and the role that follow from their groups, and forgets the groups that no
/// longer exist.
pub fn follow_groups(store: &DocumentStore, tenant: &str, agent: &mut Agent) {
    if agent.ignore_groups
        && let Some(record) = &mut agent.scim
    {
        (record.team_from_groups, record.role_from_groups) = (false, false);
    }
    let is_protected = is_protected_from_scim(store, tenant, agent);
    let Some(mut record) = agent.scim.take() else { return };

    let find = |name: &String| match &store.find("Group", tenant, name)?.kind {
        Some(Kind::Group(group)) if group.scim.is_some() => Some(group),
        _ => None,
    };
    record.groups.retain(|name| find(name).is_some());
    let groups: Vec<&Group> = record.groups.iter().filter_map(find).collect();
    if !agent.ignore_groups && scim_access(store, tenant) != ScimAccess::Disabled {
        follow_team(agent, &mut record, &groups);
        follow_role(agent, &mut record, &groups, is_protected);
    }
    agent.scim = Some(record);
}

/// Returns whether two roles are the same. An unset role is that of an agent.
pub(crate) fn is_same_role(one: UserRole, other: UserRole) -> bool {
    power(one) == power(other)
}

/// Returns whether the first role comes later in the order in which groups' roles prevail.
pub(crate) fn is_more_powerful(one: UserRole, other: UserRole) -> bool {
    power(one) > power(other)
}

fn power(role: UserRole) -> usize {
    ROLES_BY_POWER.iter().position(|known| *known == role).unwrap_or_default()
}

fn follow_team(agent: &mut Agent, record: &mut ScimRecord, groups: &[&Group]) {
    let with_team = || groups.iter().filter(|group| !group.team.is_empty());
    let priority = with_team().map(|group| group.priority).max().unwrap_or_default();
    let candidates = with_team().filter(|group| group.priority == priority);
    let teams: Vec<&String> = candidates.map(|group| &group.team).collect();
    let is_assigned_by_hand = !record.team_from_groups && !agent.team.is_empty();

    match teams.first() {
        None if record.team_from_groups => agent.team.clear(),
        None => {}
        Some(_) if teams.contains(&&agent.team) => record.team_from_groups = true,
        // Otherwise, provisioning a group of all employees would empty every existing team.
        Some(_) if is_assigned_by_hand && priority == 0 => {}
        Some(joined_first) => {
            agent.team.clone_from(joined_first);
            record.team_from_groups = true;
        }
    }
}

fn follow_role(agent: &mut Agent, record: &mut ScimRecord, groups: &[&Group], is_protected: bool) {
    let roles = groups.iter().map(|group| group.role());
    let role = roles.filter(|role| *role != UserRole::Unspecified).max_by_key(|role| power(*role));
    if role.is_none() && !record.role_from_groups {
        return;
    }
    let role = role.unwrap_or(UserRole::Unspecified);

    // A group takes over a role that was assigned by hand only if it grants the same one. It never
    // takes over an admin, whom the holder of the token could then impersonate.
    if is_protected && (role != agent.role() || role == UserRole::Admin) {
        return;
    }
    record.role_from_groups = true;
    if !is_same_role(role, agent.role()) {
        agent.set_role(role);
    }

    let granting = groups.iter().copied().filter(|group| group.role() == role);
    follow_limits(agent, granting.filter(|_| role != UserRole::Unspecified).collect());
}

/// Gives a user the widest limits among the groups that grant their role. Limits of different kinds
/// are not combined, because the result could exceed what any of the groups grants.
fn follow_limits(agent: &mut Agent, mut groups: Vec<&Group>) {
    let custom_role = groups.iter().map(|group| &group.custom_role).min().cloned();
    agent.custom_role = custom_role.unwrap_or_default();
    groups.retain(|group| group.custom_role == agent.custom_role);
    if groups.iter().any(|group| group.leads.is_empty()) {
        groups.retain(|group| group.leads.is_empty());
    }

    let union = |names: fn(&Group) -> &[String]| {
        if groups.iter().any(|group| names(group).is_empty()) {
            return Vec::new();
        }
        let all: BTreeSet<&String> = groups.iter().flat_map(|group| names(group)).collect();
        all.into_iter().take(LEADS_MAX).cloned().collect()
    };
    agent.leads = union(|group| &group.leads);
    agent.role_units = union(|group| &group.role_units);
}
