//! Authorizes configuration changes. A logged-in user may change only their own tenant and the
//! tenants that the change creates. An operator may not grant more than an operator's permissions.

use std::{collections::BTreeSet, sync::Arc};

use api_types::{TenantName, token_scopes::Scope};
use auth::AuthenticatedUser;
use config::{ConfigChangePlan, ConfigSubmitter, DocumentStore, retention_settings};
use mtls::{AccessRole, GrpcCaller};
use node::{directory, grpc_metadata::ROLE_HEADER, rbac};
use proto::v1::{
    Centre, Document, DocumentError, ScimAccess, TranscriptionPolicy, UserRole, document,
};
use tonic::{Request, metadata::MetadataValue};

/// The permissions of a user who changes the configuration. The default value may change every
/// configuration document.
#[derive(Debug, Clone, Default)]
pub struct ConfigEditPermissions {
    pub(crate) author: ConfigSubmitter,
    is_operator: bool,
    /// The scopes of the API token or custom role, which `config_scopes` checks.
    pub(crate) token_scopes: Vec<String>,
    /// The logged-in user, unless a token or a certificate makes the change.
    pub(crate) person: Option<Arc<AuthenticatedUser>>,
}

impl ConfigEditPermissions {
    /// Returns the requesting client's permissions to edit the configuration.
    ///
    /// For a client with the operator role, it also adds that role to the request's metadata. If
    /// the request is forwarded, the leader cannot see the client's certificate and relies on this
    /// metadata.
    pub fn of<T>(request: &mut Request<T>) -> Self {
        let author = submitter_of(request);
        let caller = request.extensions().get::<GrpcCaller>().filter(|caller| caller.auth_required);
        let is_operator = match caller.map(GrpcCaller::role) {
            Some(AccessRole::Node) => request
                .metadata()
                .get(ROLE_HEADER)
                .is_some_and(|role| role == AccessRole::Operator.as_str()),
            role => role == Some(AccessRole::Operator),
        };
        if is_operator {
            request
                .metadata_mut()
                .insert(ROLE_HEADER, MetadataValue::from_static(AccessRole::Operator.as_str()));
        }
        let person = request.extensions().get::<Arc<AuthenticatedUser>>();
        let person = person.filter(|user| !user.is_api_token()).cloned();
        Self { author, is_operator, token_scopes: rbac::scopes_of(request).to_vec(), person }
    }

    /// Returns whether the client has all permissions of an admin.
    pub(crate) fn is_admin(&self) -> bool {
        let is_admin = |person: &Arc<AuthenticatedUser>| person.role == AccessRole::Admin;
        !self.is_operator
            && self.token_scopes.is_empty()
            && self.author.units().is_empty()
            && self.person.as_ref().is_none_or(is_admin)
    }

    /// Returns the client as the author of one tenant's documents, even if it has a certificate.
    pub(crate) fn author_in(&self, tenant: TenantName<&str>) -> ConfigSubmitter {
        ConfigSubmitter::within(tenant.wire_name(), self.author.units())
    }

    /// Returns the permissions of a tenant's SCIM client. The `scim` crate limits what it changes.
    pub fn of_identity_provider(tenant: TenantName<&str>) -> Self {
        Self { author: ConfigSubmitter::Tenant(tenant.wire_name().to_owned()), ..Self::default() }
    }

    /// Checks a planned configuration change against the user's permissions. Returns the plan, or
    /// an error for each document that the user may not change.
    pub(crate) fn authorize(
        &self,
        current: &DocumentStore,
        plan: ConfigChangePlan,
    ) -> Result<ConfigChangePlan, Vec<DocumentError>> {
        let new_tenants = self.author.new_tenants(current, plan.upserts.iter());
        let upserts = plan
            .upserts
            .iter()
            .filter_map(|document| Some((config::key(document)?, Some(document))));
        let removals = plan.removals.iter().map(|key| (key.clone(), None));
        // Check only the configuration documents that users write. Generated ones, such as time
        // zone rules, are derived from those.
        let all = upserts.chain(removals).filter(|(key, _)| key.kind.is_user_kind());
        let violations = all.filter_map(|(key, after)| {
            let before = current.get(&key).map(|document| &**document);
            let is_emergency_account = key.kind.name == "Agent"
                && before
                    .or(after)
                    .is_some_and(|it| current.is_emergency_account(&it.tenant, &key.name));
            self.violation(&new_tenants, before, after, is_emergency_account).map(
                |(field, message, allowed)| DocumentError {
                    document: format!("{} {}", key.kind.name, key.name),
                    field: field.to_owned(),
                    message,
                    allowed,
                    ..DocumentError::default()
                },
            )
        });
        let violations: Vec<DocumentError> = violations.collect();
        if !violations.is_empty() {
            return Err(violations);
        }
        config::keep_within_units(current, self.author.units(), plan)
    }

    fn violation(
        &self,
        new_tenants: &BTreeSet<String>,
        before: Option<&Document>,
        after: Option<&Document>,
        is_emergency_account: bool,
    ) -> Option<(&'static str, String, String)> {
        let is_foreign = |document: &Document| {
            !self.author.may_access(&document.tenant) && !new_tenants.contains(&document.tenant)
        };
        if let Some(own) = self.author.tenant()
            && before.into_iter().chain(after).any(is_foreign)
        {
            let message = "you cannot change the documents of another tenant".to_owned();
            return Some(("tenant", message, TenantName::new(own).display_name().to_owned()));
        }
        if !self.is_operator {
            return None;
        }
        if let Some((field, what)) = changed_admin_setting(before, after) {
            let message = format!("only an admin may change {what}");
            return Some((field, message, "a change made by an admin".to_owned()));
        }

        let (before, after) = (before.and_then(access_fields), after.and_then(access_fields));
        let is_privileged = |access: &Option<UserAccessFields<'_>>| {
            access.as_ref().is_some_and(|access| directory::is_privileged(access.role))
        };
        let is_protected = is_emergency_account || is_privileged(&before) || is_privileged(&after);
        let whom = if is_emergency_account {
            "an emergency account"
        } else {
            "a supervisor, auditor or admin"
        };
        let escalates = is_protected && before != after;
        escalates.then(|| {
            let (field, what) = match before.zip(after) {
                Some((old, new)) if old.deactivated != new.deactivated => {
                    ("deactivated", "deactivate or reactivate")
                }
                Some((old, new)) if old.role == new.role && old.email != new.email => {
                    ("email", "change the e-mail address of")
                }
                Some((old, new)) if old.role == new.role && old.login_name != new.login_name => {
                    ("login_name", "change the login name of")
                }
                _ => ("role", "change the role or password of"),
            };
            let message = format!("only an admin may {what} {whom}");
            (field, message, "a change made by an admin".to_owned())
        })
    }
}

/// Returns whether a request comes from a user of one tenant or from a client with a certificate.
pub fn submitter_of<T>(request: &Request<T>) -> ConfigSubmitter {
    let user = request.extensions().get::<Arc<AuthenticatedUser>>();
    user.map_or(ConfigSubmitter::Cluster, |user| {
        ConfigSubmitter::within(user.tenant.wire_name(), user.units())
    })
}

/// The fields that decide who can log in as a user, and with which rights.
#[derive(PartialEq)]
struct UserAccessFields<'a> {
    role: UserRole,
    custom_role: &'a str,
    units: &'a [String],
    leads: &'a [String],
    password_digests: [&'a [u8]; 2],
    sso_name: &'a str,
    login_name: &'a str,
    /// The address for password resets.
    email: &'a str,
    deactivated: bool,
}

fn access_fields(document: &Document) -> Option<UserAccessFields<'_>> {
    let Some(document::Kind::Agent(agent)) = &document.kind else { return None };
    Some(UserAccessFields {
        role: agent.role(),
        custom_role: &agent.custom_role,
        units: config::granted_units(document),
        leads: &agent.leads,
        password_digests: [&agent.ha1_md5, &agent.ha1_sha256],
        sso_name: &agent.sso_name,
        login_name: &agent.login_name,
        email: &agent.email,
        deactivated: agent.deactivated,
    })
}

/// Returns the field that a change touches, if it decides what an identity provider controls.
fn changed_scim_setting(
    before: Option<&Document>,
    after: Option<&Document>,
) -> Option<&'static str> {
    let setting = |document: Option<&Document>| match document?.kind.as_ref()? {
        document::Kind::Agent(agent) if agent.ignore_groups => Some(("ignore_groups", 1)),
        document::Kind::Centre(centre) if centre.scim_access() > ScimAccess::ExceptAdmins => {
            Some(("scim_access", centre.scim_access))
        }
        _ => None,
    };
    if matches!(before.or(after)?.kind, Some(document::Kind::Group(_))) {
        return Some("kind");
    }
    let (old, new) = (setting(before), setting(after));
    old.or(new).filter(|_| old != new).map(|(field, _)| field)
}

/// Returns a changed field that only an admin may change, with its description and the reason.
fn changed_admin_setting(
    before: Option<&Document>,
    after: Option<&Document>,
) -> Option<(&'static str, &'static str)> {
    let unset = Centre::default();
    let [old, new] =
        [before, after].map(|document| match document.and_then(|it| it.kind.as_ref()) {
            Some(document::Kind::Centre(centre)) => &**centre,
            _ => &unset,
        });
    let transcription = |centre: &Centre| match centre.transcription() {
        TranscriptionPolicy::Unspecified => TranscriptionPolicy::All,
        policy => policy,
    };
    let scim = changed_scim_setting(before, after);
    let mut periods = retention_settings(before).into_iter().zip(retention_settings(after));
    let period = periods.rfind(|(old, new)| old != new).map(|((field, _), _)| field);
    let gets_audit_log = |document: Option<&Document>| {
        let is_audit = |event: &String| Scope::of_event(event) == Some(Scope::Audit);
        matches!(document.and_then(|it| it.kind.as_ref()), Some(document::Kind::Webhook(it)) if it.events.iter().any(is_audit))
    };

    let is_role =
        matches!(before.or(after).and_then(|it| it.kind.as_ref()), Some(document::Kind::Role(_)));
    let changes_unit = before.zip(after).is_some_and(|(old, new)| {
        old.unit != new.unit && !matches!(new.kind, Some(document::Kind::Agent(_)))
    });
    let numbers = "which numbers stay in transcripts";
    let settings = [
        ("kind", is_role, "a custom role, because it grants permissions"),
        ("unit", changes_unit, "the unit of a document, because its history moves with it"),
        ("sso", old.log_in != new.log_in, "SSO settings, because they control who can log in"),
        (
            "login_policy",
            old.login_policy != new.login_policy,
            "the login policy, because it controls who can log in",
        ),
        (
            scim.unwrap_or_default(),
            scim.is_some(),
            "what an identity provider controls, because its groups grant roles",
        ),
        (
            "public_url",
            old.public_url != new.public_url,
            "the public URL, because password reset links lead to it",
        ),
        (
            "embed_origins",
            old.embed_origins != new.embed_origins,
            "which origins embed the phone, because they can act as agents",
        ),
        (
            "history_retention_days",
            period == Some("history_retention_days"),
            "the retention period, because it deletes history",
        ),
        (
            period.unwrap_or_default(),
            period.is_some(),
            "the retention period, because it deletes recordings",
        ),
        (
            "audit_retention_days",
            old.audit_retention_days != new.audit_retention_days,
            "the retention period, because it deletes audit records",
        ),
        (
            "events",
            gets_audit_log(before) || gets_audit_log(after),
            "a webhook that receives the audit log",
        ),
        (
            "transcription",
            transcription(old) != transcription(new),
            "which audio is transcribed, because the speech-to-text engine receives it",
        ),
        (
            "summaries",
            old.summaries != new.summaries,
            "whether contacts are summarised, because the language model receives their text",
        ),
        (
            "transcripts_keep_phone_numbers",
            old.transcripts_keep_phone_numbers != new.transcripts_keep_phone_numbers,
            numbers,
        ),
        (
            "transcripts_keep_order_numbers",
            old.transcripts_keep_order_numbers != new.transcripts_keep_order_numbers,
            numbers,
        ),
    ];
    settings.into_iter().find_map(|(field, is_changed, what)| is_changed.then_some((field, what)))
}

#[cfg(test)]
mod tests {
    use proto::v1::{Agent, Centre, Queue, Tenant};

    use super::*;

    fn agent(name: &str, role: UserRole, password: u8, tenant: &str) -> Document {
        let agent = Agent {
            name: name.into(),
            role: role.into(),
            ha1_md5: vec![password; 16],
            ..Agent::default()
        };
        Document {
            kind: Some(document::Kind::Agent(agent)),
            tenant: tenant.into(),
            ..Document::default()
        }
    }

    fn denied_fields(
        editor: &ConfigEditPermissions,
        current: &[Document],
        upserts: Vec<Document>,
    ) -> Vec<String> {
        let documents: DocumentStore = current.iter().cloned().collect();
        let planned = editor
            .authorize(&documents, ConfigChangePlan { upserts, ..ConfigChangePlan::default() });
        planned
            .err()
            .into_iter()
            .flatten()
            .map(|error| format!("{}: {}", error.document, error.field))
            .collect()
    }

    #[test]
    fn operator_cannot_grant_or_take_over_privileged_roles() {
        let operator =
            ConfigEditPermissions { is_operator: true, ..ConfigEditPermissions::default() };
        let boss = agent("boss", UserRole::Admin, 1, "");
        let current = [boss.clone(), agent("anna", UserRole::Unspecified, 1, "")];
        let upserts = vec![
            agent("boss", UserRole::Admin, 2, ""),
            agent("anna", UserRole::Supervisor, 1, ""),
            agent("new", UserRole::Auditor, 1, ""),
            agent("ben", UserRole::Operator, 1, ""),
        ];
        assert_eq!(
            denied_fields(&operator, &current, upserts.clone()),
            ["Agent boss: role", "Agent anna: role", "Agent new: role"]
        );
        assert!(denied_fields(&ConfigEditPermissions::default(), &current, upserts).is_empty());
        let mut titled = boss;
        titled.title = "The boss".into();
        assert!(
            denied_fields(&operator, &current, vec![titled, agent("anna", UserRole::Agent, 9, "")])
                .is_empty()
        );
    }

    #[test]
    fn operator_cannot_change_sso_settings() {
        let centre = |issuer: &str, zone: &str| {
            let log_in = (!issuer.is_empty())
                .then_some(proto::v1::Provider { issuer: issuer.into(), ..Default::default() });
            let centre =
                Centre { name: "main".into(), zone: zone.into(), log_in, ..Centre::default() };
            Document { kind: Some(document::Kind::Centre(centre.into())), ..Document::default() }
        };
        let operator =
            ConfigEditPermissions { is_operator: true, ..ConfigEditPermissions::default() };
        let current = [centre("https://login.example", "")];
        for foreign in [centre("https://evil.example", ""), centre("", "")] {
            assert_eq!(
                denied_fields(&operator, &current, vec![foreign.clone()]),
                ["Centre main: sso"]
            );
            assert!(
                denied_fields(&ConfigEditPermissions::default(), &current, vec![foreign])
                    .is_empty()
            );
        }
        assert!(
            denied_fields(&operator, &current, vec![centre("https://login.example", "UTC")])
                .is_empty()
        );
    }

    #[test]
    fn operator_cannot_change_what_an_identity_provider_controls() {
        let changes = "{kind: Group, name: admins, role: admin}\n---\n\
                       {kind: Centre, name: main, scim_access: all-users}\n---\n\
                       {kind: Agent, name: anna, ignore_groups: true}";
        let files = [proto::v1::SourceFile { name: "scim.yaml".into(), text: changes.into() }];
        let plan =
            config::check(&DocumentStore::default(), cluster_version::LATEST_VERSION, &files);
        let upserts = plan.expect("the documents are valid").upserts;
        let operator =
            ConfigEditPermissions { is_operator: true, ..ConfigEditPermissions::default() };
        assert_eq!(
            denied_fields(&operator, &[], upserts.clone()),
            ["Group admins: kind", "Centre main: scim_access", "Agent anna: ignore_groups"]
        );
        assert!(denied_fields(&ConfigEditPermissions::default(), &[], upserts).is_empty());
    }

    #[test]
    fn operator_cannot_keep_numbers_in_transcripts() {
        let centre = |centre: Centre| {
            let centre = Centre { name: "main".into(), ..centre };
            Document { kind: Some(document::Kind::Centre(centre.into())), ..Document::default() }
        };
        let keeping = centre(Centre { transcripts_keep_order_numbers: true, ..Centre::default() });
        let operator =
            ConfigEditPermissions { is_operator: true, ..ConfigEditPermissions::default() };
        assert_eq!(
            denied_fields(&operator, &[centre(Centre::default())], vec![keeping]),
            ["Centre main: transcripts_keep_order_numbers"]
        );
    }

    #[test]
    fn operator_cannot_change_the_transcription_policy() {
        use TranscriptionPolicy::{All, Never, Unspecified};
        let centre = |policy: TranscriptionPolicy| {
            let transcription = policy.into();
            let centre = Centre { name: "main".into(), transcription, ..Centre::default() };
            Document { kind: Some(document::Kind::Centre(centre.into())), ..Document::default() }
        };
        let operator =
            ConfigEditPermissions { is_operator: true, ..ConfigEditPermissions::default() };
        assert_eq!(
            denied_fields(&operator, &[centre(Never)], vec![centre(Unspecified)]),
            ["Centre main: transcription"]
        );
        assert!(denied_fields(&operator, &[centre(Unspecified)], vec![centre(All)]).is_empty());
        let admin = ConfigEditPermissions::default();
        assert!(denied_fields(&admin, &[centre(Never)], vec![centre(All)]).is_empty());
    }

    #[test]
    fn operator_cannot_change_a_retention_period() {
        let centre = |history_retention_days| {
            let centre =
                Centre { name: "main".into(), history_retention_days, ..Centre::default() };
            Document { kind: Some(document::Kind::Centre(centre.into())), ..Document::default() }
        };
        let operator =
            ConfigEditPermissions { is_operator: true, ..ConfigEditPermissions::default() };
        assert_eq!(
            denied_fields(&operator, &[centre(400)], vec![centre(1)]),
            ["Centre main: history_retention_days"]
        );
        let admin = ConfigEditPermissions::default();
        assert!(denied_fields(&admin, &[centre(400)], vec![centre(1)]).is_empty());

        let queue = |recording_retention_days| {
            let queue =
                Queue { name: "sales".into(), recording_retention_days, ..Queue::default() };
            Document { kind: Some(document::Kind::Queue(queue.into())), ..Document::default() }
        };
        assert_eq!(
            denied_fields(&operator, &[queue(400)], vec![queue(0)]),
            ["Queue sales: recording_retention_days"]
        );

        let minimum = Centre {
            name: "main".into(),
            recording_minimum_retention_days: 9,
            ..Centre::default()
        };
        let grace =
            Centre { name: "main".into(), recording_retention_grace_days: 1, ..Centre::default() };
        for changed in [minimum, grace] {
            let kind = Some(document::Kind::Centre(changed.into()));
            let changed = Document { kind, ..Document::default() };
            assert_eq!(denied_fields(&operator, &[centre(0)], vec![changed]).len(), 1);
        }
    }

    #[test]
    fn only_an_admin_of_main_gives_a_new_tenant_its_first_admin() {
        let editor = |tenant: &str, is_operator| ConfigEditPermissions {
            author: ConfigSubmitter::Tenant(tenant.into()),
            is_operator,
            ..ConfigEditPermissions::default()
        };
        let tenant = Tenant { name: "acme".into(), ..Tenant::default() };
        let tenant =
            Document { kind: Some(document::Kind::TenantItself(tenant)), ..Document::default() };
        let change = vec![tenant, agent("boss", UserRole::Admin, 1, "acme")];

        assert!(denied_fields(&editor("", false), &[], change.clone()).is_empty());
        assert_eq!(denied_fields(&editor("", true), &[], change.clone()), ["Agent boss: role"]);
        assert_eq!(
            denied_fields(&editor("", false), &change[..1], change.clone()),
            ["Agent boss: tenant"]
        );
        assert_eq!(
            denied_fields(&editor("other", false), &[], change),
            ["Tenant acme: tenant", "Agent boss: tenant"]
        );
    }

    #[test]
    fn logged_in_user_changes_only_their_own_tenant() {
        let of = |tenant: &str| ConfigEditPermissions {
            author: ConfigSubmitter::Tenant(tenant.into()),
            is_operator: false,
            ..ConfigEditPermissions::default()
        };
        let foreign = agent("anna", UserRole::Unspecified, 1, "acme");
        let own_agent = agent("ben", UserRole::Unspecified, 1, "");
        let trunk =
            Document { kind: Some(document::Kind::Trunk(Box::default())), ..Document::default() };
        let all = vec![foreign, own_agent.clone(), trunk];
        assert_eq!(
            denied_fields(&of("acme"), &[], all.clone()),
            ["Agent ben: tenant", "Trunk : tenant"]
        );
        assert_eq!(denied_fields(&of(""), &[], all), ["Agent anna: tenant"]);
        let taken = agent("ben", UserRole::Unspecified, 1, "acme");
        assert_eq!(denied_fields(&of("acme"), &[own_agent], vec![taken]), ["Agent ben: tenant"]);
    }
}
