//! Follows users through configuration changes: it reserves the names of those who are deleted, ends
//! the credentials of those who leave, and audits changes of their rights (ADR 0165). It also applies
//! the log entries for TOTP seeds and activity.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use api_types::TenantName;
use auth::{API_TOKEN_USER_PREFIX, WALLBOARD_USER_PREFIX};
use cluster_version::Feature;
use config::DocumentStore;
use proto::v1::{
    Agent, Audit, Document, LoginPolicy, RecordActivity, Rejection, RejectionCode, SetTotpSeed,
    TotpSeed, UserActivity, UserRole, document,
};

use super::{Directory, gateway_config_view::GatewayConfigPart, reject};

/// A change of more users than this lists several of them in each audit record.
const SINGLE_RECORDS_MAX: usize = 100;
const USERS_PER_RECORD: usize = 15;
const DESCRIPTION_CHARS_MAX: usize = 250;

/// An Agent document before and after a change within one tenant. At least one is set.
#[derive(Debug)]
pub(super) struct UserChange {
    before: Option<Arc<Document>>,
    after: Option<Arc<Document>>,
}

impl UserChange {
    /// Returns the changes between two versions of a document. A move to another tenant is a deletion
    /// and a creation.
    pub(super) fn between(
        before: Option<&Arc<Document>>,
        after: Option<&Arc<Document>>,
    ) -> Vec<Self> {
        let [before, after] =
            [before, after].map(|it| it.filter(|it| agent_in(it).is_some()).cloned());
        match (&before, &after) {
            (None, None) => Vec::new(),
            (Some(old), Some(new)) if old.tenant != new.tenant => {
                vec![Self { before, after: None }, Self { before: None, after }]
            }
            _ => vec![Self { before, after }],
        }
    }

    fn agents(&self) -> [Option<&Agent>; 2] {
        [&self.before, &self.after].map(|document| document.as_deref().and_then(agent_in))
    }

    fn tenant_and_name(&self) -> (&str, &str) {
        let document = self.after.as_deref().or(self.before.as_deref());
        let name = document.and_then(agent_in).map_or("", |agent| agent.name.as_str());
        (document.map_or("", |document| document.tenant.as_str()), name)
    }

    /// Says how the user's rights have changed, unless they have not or a plain agent was added.
    fn describe(&self, was_deleted: bool) -> Option<String> {
        let [before, after] = [&self.before, &self.after].map(|user| rights(user.as_deref()));
        let text = match self.agents() {
            [None, Some(new)] if was_deleted && new.deactivated => {
                format!("restored as {after}, but deactivated")
            }
            [None, Some(_)] if was_deleted => format!("restored as {after}"),
            [None, Some(_)] if after != before => format!("created as {after}"),
            [Some(_), None] => format!("deleted, was {before}"),
            [Some(old), Some(new)] => {
                let status = if new.deactivated { "deactivated" } else { "reactivated" };
                let status = (old.deactivated != new.deactivated).then_some(status);
                match (status, before, after) {
                    (None, old, new) if old == new => return None,
                    (Some(status), old, new) if old == new => format!("{status} as {new}"),
                    (None, old, new) => format!("role changed from {old} to {new}"),
                    (Some(status), old, new) => {
                        format!("{status}, role changed from {old} to {new}")
                    }
                }
            }
            [None, _] => return None,
        };
        let text = format!("agent {}: {text}", self.tenant_and_name().1);
        Some(text.chars().take(DESCRIPTION_CHARS_MAX).collect())
    }
}

/// Describes a user's role, such as `supervisor of north, south` or `admin for the unit claims`.
fn rights(user: Option<&Document>) -> String {
    let Some((user, agent)) = user.and_then(|it| Some((it, agent_in(it)?))) else {
        return "agent".to_owned();
    };
    let role = if agent.role() == UserRole::Unspecified { UserRole::Agent } else { agent.role() };
    let mut text = match agent.custom_role.as_str() {
        "" => role.word().to_owned(),
        custom => format!("{custom} (based on {})", role.word()),
    };
    if !agent.leads.is_empty() {
        text += &format!(" of {}", agent.leads.join(", "));
    }
    if !config::granted_units(user).is_empty() {
        text += &format!(" for the unit {}", config::granted_units(user).join(", "));
    }
    text
}

/// Describes a login policy, such as `(SSO required, idle timeout 15 min)`.
fn rules(policy: Option<&LoginPolicy>) -> String {
    let Some(policy) = policy else { return "none".to_owned() };
    let rules = [
        (policy.require_sso, "SSO required".to_owned()),
        (
            !policy.emergency_accounts.is_empty(),
            format!("emergency accounts {}", policy.emergency_accounts.join(" ")),
        ),
        (true, format!("TOTP {}", if policy.require_totp { "required" } else { "not required" })),
        (policy.allow_sip_passwords, "SIP passwords allowed".to_owned()),
        (policy.allow_common_passwords, "common passwords allowed".to_owned()),
        (
            policy.idle_timeout_minutes > 0,
            format!("idle timeout {} min", policy.idle_timeout_minutes),
        ),
        (policy.session_hours_max > 0, format!("sessions of {} h", policy.session_hours_max)),
    ];
    let rules: Vec<String> =
        rules.into_iter().filter_map(|(is_set, text)| is_set.then_some(text)).collect();
    format!("({})", rules.join(", "))
}

fn agent_in(document: &Document) -> Option<&Agent> {
    if let Some(document::Kind::Agent(agent)) = &document.kind { Some(agent) } else { None }
}

impl Directory {
    /// Returns the deleted users.
    pub const fn former_users(&self) -> &auth::FormerUsers {
        &self.accounts.former_users
    }

    /// Updates the tables about users after the configuration change that `by` has made.
    pub(super) fn follow_users(&mut self, changes: &[UserChange], by: &str) {
        if !Feature::UserIdentities.is_enabled(self.cluster_version) {
            return;
        }
        let mut descriptions: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for change in changes {
            let (tenant, name) = change.tenant_and_name();
            let was_deleted = self.accounts.former_users.get(tenant, name).is_some();
            self.follow_user(change);
            if let Some(description) = change.describe(was_deleted) {
                descriptions.entry(tenant).or_default().push(description);
            }
        }
        self.follow_reactivations(changes);
        self.audit_users(by, descriptions);
    }

    fn audit_users(&mut self, by: &str, descriptions: BTreeMap<&str, Vec<String>>) {
        for (tenant, all) in descriptions {
            let tenant = TenantName::new(tenant).display_name();
            for users in
                all.chunks(if all.len() > SINGLE_RECORDS_MAX { USERS_PER_RECORD } else { 1 })
            {
                self.audit_access(by, format!("tenant {tenant}, {}", users.join("; ")));
            }
        }
    }

    /// Ends the credentials of the provisioned users whom a unit's admins no longer manage. Returns what
    /// the gateways must reload.
    pub(super) fn follow_unit_leavers(
        &mut self,
        before: &DocumentStore,
        changes: &[UserChange],
        by: &str,
    ) -> Vec<GatewayConfigPart> {
        let after = Arc::clone(&self.documents);
        let changed = changes.iter().filter_map(|change| change.after.as_ref());
        let mut parts = Vec::new();
        let mut descriptions: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        let departures = config::unit_departures(before, &after, changed);
        // The unit's admins may know each earlier SIP password, and an old export may have it.
        let earlier = self.earlier_versions(departures.iter().map(|it| it.0));

        for (new, reason) in departures {
            let old = config::key(new).and_then(|key| agent_in(before.get(&key)?));
            let Some(old @ Agent { name, .. }) = old else { continue };
            let has_login_password = self.login_passwords.get(&new.tenant, name).is_some()
                && !self.login_passwords.is_locked(name);

            self.login_passwords.end(&new.tenant, name, self.at_ms);
            self.password_links.remove(name);
            self.accounts.totp_seeds.remove(name);
            self.revoked_sessions.revoke(name.clone(), 0, self.at_ms);
            let versions = earlier[name.as_str()].iter().filter_map(|it| agent_in(it));
            self.end_phone_credentials(old, &Vec::from_iter(versions.chain([old])), new);
            parts.push(GatewayConfigPart::Agent(name.clone()));

            let ended = match (has_login_password, !old.ha1_md5.is_empty()) {
                (true, true) => "login password, SIP password and sessions",
                (true, false) => "login password and sessions",
                (false, true) => "SIP password and sessions",
                (false, false) => "sessions",
            };
            let text = format!("agent {name}: {ended} ended, because the user {reason}");
            descriptions.entry(&new.tenant).or_default().push(text);
        }
        self.audit_users(by, descriptions);
        parts
    }

    /// Returns the versions that the configuration history has of some users, oldest first.
    fn earlier_versions<'a>(
        &self,
        users: impl Iterator<Item = &'a Arc<Document>>,
    ) -> BTreeMap<&'a str, Vec<Arc<Document>>> {
        let names = users.filter_map(|user| Some((agent_in(user)?.name.as_str(), Vec::new())));
        let mut earlier: BTreeMap<_, _> = names.collect();
        let is_wanted = !earlier.is_empty();
        for document in self.config_history.earlier_documents().take_while(|_| is_wanted) {
            let versions = agent_in(document).and_then(|it| earlier.get_mut(it.name.as_str()));
            versions.into_iter().for_each(|it| it.push(Arc::clone(document)));
        }
        earlier
    }

    /// Ends the browser phones' passwords of the reactivated users. If the change has dropped a user's SIP
    /// password, all their earlier ones end too.
    fn follow_reactivations(&mut self, changes: &[UserChange]) {
        let returned = changes.iter().filter_map(|change| match change.agents() {
            [Some(old), Some(new)] if old.deactivated && !new.deactivated => {
                Some((old, new, change.after.as_ref()?))
            }
            _ => None,
        });
        let earlier = self.earlier_versions(returned.clone().map(|(.., user)| user));
        for (old, new, user) in returned {
            let versions = earlier[new.name.as_str()].iter().filter_map(|it| agent_in(it));
            let dropped = versions.chain([old]).filter(|_| new.ha1_md5.is_empty());
            self.end_phone_credentials(old, &Vec::from_iter(dropped), user);
        }
    }

    fn end_phone_credentials(&mut self, old: &Agent, earlier: &[&Agent], new: &Document) {
        let document = config::end_credentials(old, earlier, new, self.at_ms);
        Arc::make_mut(&mut self.documents).put(&Arc::new(document));
    }

    /// Audits the changes of login policies, which auditors cannot read in the configuration.
    pub(super) fn follow_policies(&mut self, before: &DocumentStore, by: &str) {
        let centres = before.of_kind_named("Centre").chain(self.documents.of_kind_named("Centre"));
        let tenants: BTreeSet<String> = centres.map(|centre| centre.tenant.clone()).collect();
        for tenant in tenants {
            let [old, new] = [before, &self.documents].map(|it| it.login_policy_of(&tenant));
            if old != new {
                let tenant = TenantName::new(&tenant).display_name();
                let subject = format!(
                    "tenant {tenant}, login policy: changed from {} to {}",
                    rules(old),
                    rules(new)
                );
                self.audit_access(by, subject);
            }
        }
    }

    /// Audits the changes of custom roles, and the moves of queues and teams between business units.
    pub(super) fn follow_roles_and_units(&mut self, before: &DocumentStore, by: &str) {
        let after = Arc::clone(&self.documents);
        for document in
            ["Role", "Queue", "Team"].into_iter().flat_map(|kind| after.of_kind_named(kind))
        {
            let Some(key) = config::key(document) else { continue };
            let old = before.get(&key).filter(|old| !Arc::ptr_eq(old, document));
            let describe = |it: &Document| match &it.kind {
                Some(document::Kind::Role(role)) => format!("the scopes {}", role.scopes.join(" ")),
                _ if it.unit.is_empty() => "no unit".to_owned(),
                _ => format!("the unit {}", it.unit),
            };
            let Some((old, new)) =
                old.map(|old| (describe(old), describe(document))).filter(|(old, new)| old != new)
            else {
                continue;
            };
            let tenant = TenantName::new(&document.tenant).display_name();
            let noun = config::kind_noun(key.kind.name);
            self.audit_access(
                by,
                format!("tenant {tenant}, {noun} {}: changed from {old} to {new}", key.name),
            );
        }
    }

    fn audit_access(&mut self, by: &str, subject: String) {
        let method = "Users.ChangeAccess".to_owned();
        self.write_own_audit(Audit {
            who: by.to_owned(),
            method,
            subject,
            outcome: "done".to_owned(),
            ..Audit::default()
        });
    }

    fn follow_user(&mut self, change: &UserChange) {
        let (tenant, name) = change.tenant_and_name();
        match (change.agents(), &change.before) {
            ([_, None], Some(deleted)) => {
                self.accounts.former_users.insert(deleted, self.at_ms);
                self.accounts.totp_seeds.remove(name);
                self.revoked_sessions.revoke(name.to_owned(), 0, self.at_ms);
            }
            ([None, _], _) => self.accounts.former_users.remove(tenant, name),
            ([Some(old), Some(new)], _) => {
                // One who returns may have left before the tenant had a policy.
                let has_policy = self.documents.login_policy_of(tenant).is_some();
                if new.deactivated != old.deactivated && has_policy {
                    self.login_passwords.end(tenant, name, self.at_ms);
                    self.accounts.totp_seeds.remove(name);
                }
            }
            ([Some(_), None], None) => {}
        }
    }

    /// Reserves the names of the users who were deleted before cluster version 16, as far as the
    /// configuration history goes back.
    pub(super) fn adopt_former_users(&mut self) {
        if Feature::UserIdentities.is_enabled(self.cluster_version) {
            for deleted in self.config_history.deleted_documents(&self.documents).into_values() {
                self.accounts.former_users.insert(deleted, 0);
            }
        }
    }

    /// Ends the login passwords of the users whom an identity provider manages, after a restore. It
    /// does not report again who has left since the backup.
    pub(super) fn end_provisioned_passwords(&mut self) {
        for user in self.documents.of_kind_named("Agent") {
            let agent = agent_in(user).filter(|_| config::scim_record(user).is_some());
            if let Some(Agent { name, .. }) = agent
                && !self.documents.is_emergency_account(&user.tenant, name)
            {
                self.login_passwords.end(&user.tenant, name, self.at_ms);
            }
        }
    }

    pub(super) fn set_totp_seed(&mut self, set: SetTotpSeed) -> Result<(), Rejection> {
        let why = "authenticator apps require cluster version 16; run `cordctl upgrade finish`";
        self.require(Feature::UserIdentities, why)?;
        let SetTotpSeed { tenant, agent, value, step, by_operator } = set;
        self.password_owner(&tenant, &agent, by_operator)?;

        let Some(value) = value else {
            self.accounts.totp_seeds.remove(&agent);
            self.revoked_sessions.revoke(agent, 0, self.at_ms);
            return Ok(());
        };
        if self.accounts.totp_seeds.get(&agent).is_some() {
            let why = "an authenticator app has already been set up for this user; log in again";
            return Err(reject(RejectionCode::WrongState, why));
        }
        self.note_stored_value(&value);
        let value = Some(value);
        let enrolled_at_ms = self.at_ms;
        self.accounts.totp_seeds.insert(TotpSeed { agent, value, enrolled_at_ms, last_step: step });
        Ok(())
    }

    pub(super) fn record_activity(&mut self, record: RecordActivity) -> Result<(), Rejection> {
        self.require(Feature::UserIdentities, "activity requires cluster version 16")?;
        for UserActivity { tenant, name, at_ms, totp_step } in record.users {
            let exists = if let Some(token) = name.strip_prefix(API_TOKEN_USER_PREFIX) {
                self.api_tokens.contains(&tenant, token)
            } else if let Some(link) = name.strip_prefix(WALLBOARD_USER_PREFIX) {
                self.desk_displays.wallboards(&tenant).any(|it| it.name == link)
            } else {
                self.documents.find("Agent", &tenant, &name).is_some()
            };
            if totp_step > 0
                && let Some(seed) = self.accounts.totp_seeds.get_mut(&name)
            {
                seed.last_step = seed.last_step.max(totp_step);
            }
            if exists {
                self.accounts.activity.set(tenant, name, at_ms);
            }
        }
        Ok(())
    }
}
