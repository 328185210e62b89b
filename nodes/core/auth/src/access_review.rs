//! Lists who has which rights in a tenant, for an auditor's access review.

use proto::v1::{AccessEntry, AccessKind, AccessStatus, Agent, Document};

use crate::{
    API_TOKEN_USER_PREFIX, AuthConfigSnapshot, LoginMethod, WALLBOARD_USER_PREFIX, agent_in,
    api_token_role, role_in, tenant_settings,
};

impl AuthConfigSnapshot {
    /// Returns a tenant's users, deleted users, API tokens and wallboard links.
    pub fn access_review(&self, tenant: &str, now_ms: u64) -> Vec<AccessEntry> {
        let users = self.documents.of_kind_named("Agent").filter(|user| user.tenant == tenant);
        let users = users.filter_map(|user| Some(self.user_entry(user, agent_in(user)?)));
        let deleted = self.accounts.former_users.of_tenant(tenant).map(|user| AccessEntry {
            kind: AccessKind::User.into(),
            name: user.name.clone(),
            title: user.title.clone(),
            status: AccessStatus::Deleted.into(),
            last_active_at_ms: self.accounts.activity.get(tenant, &user.name),
            ..AccessEntry::default()
        });
        users.chain(deleted).chain(self.tokens_and_links(tenant, now_ms)).collect()
    }

    /// Returns a tenant's API tokens and wallboard links.
    pub fn tokens_and_links(&self, tenant: &str, now_ms: u64) -> Vec<AccessEntry> {
        let entry = |kind: AccessKind, prefix: &str, name: &str, creator: &str| AccessEntry {
            kind: kind.into(),
            name: name.to_owned(),
            status: AccessStatus::Active.into(),
            last_active_at_ms: self.accounts.activity.get(tenant, &format!("{prefix}{name}")),
            created_by: creator.to_owned(),
            creator_has_left: self.has_left(tenant, creator),
            ..AccessEntry::default()
        };

        let tokens = self.api_tokens.of_tenant(tenant).map(|token| {
            let has_expired = (1..=now_ms).contains(&token.expires_at_ms);
            AccessEntry {
                status: if has_expired { AccessStatus::Expired } else { AccessStatus::Active }
                    .into(),
                role: api_token_role(token).to_owned(),
                scopes: token.scopes.clone(),
                role_units: token.units.clone(),
                expires_at_ms: token.expires_at_ms,
                ..entry(AccessKind::ApiToken, API_TOKEN_USER_PREFIX, &token.name, &token.created_by)
            }
        });
        let links = self.desk_displays.wallboards(tenant).map(|link| AccessEntry {
            role: "viewer".to_owned(),
            ..entry(AccessKind::WallboardLink, WALLBOARD_USER_PREFIX, &link.name, &link.by)
        });
        tokens.chain(links).collect()
    }

    fn has_left(&self, tenant: &str, name: &str) -> bool {
        let is_deleted = || self.accounts.former_users.get(tenant, name).is_some();
        self.documents.find("Agent", tenant, name).map_or_else(is_deleted, config::is_deactivated)
    }

    fn user_entry(&self, user: &Document, agent: &Agent) -> AccessEntry {
        let centre = tenant_settings(&self.documents, api_types::TenantName::new(&user.tenant));
        let password = self.password_method(user, centre.and_then(|it| it.login_policy.as_ref()));
        let requires_totp =
            centre.and_then(|it| it.login_policy.as_ref()).is_some_and(|it| it.require_totp);
        let has_totp = requires_totp && self.accounts.totp_seeds.get(&agent.name).is_some();
        let methods = [
            centre.and_then(|centre| centre.log_in.as_ref()).map(|_| LoginMethod::Sso),
            password,
            password.filter(|_| has_totp).map(|_| LoginMethod::Totp),
        ];
        let methods = methods.into_iter().flatten().filter(|_| !agent.deactivated);

        let status =
            if agent.deactivated { AccessStatus::Deactivated } else { AccessStatus::Active };
        let record = config::scim_record(user);
        AccessEntry {
            kind: AccessKind::User.into(),
            name: agent.name.clone(),
            title: user.title.clone(),
            status: status.into(),
            role: role_in(user).to_string(),
            supervised_teams: agent.leads.clone(),
            role_units: config::RoleLimits::of_user(&self.documents, user).units,
            custom_role: agent.custom_role.clone(),
            scopes: self.documents.scopes_of(user).to_vec(),
            login_methods: methods.map(|method| method.word().to_owned()).collect(),
            is_provisioned: record.is_some(),
            is_emergency_account: self.documents.is_emergency_account(&user.tenant, &agent.name),
            last_active_at_ms: self.accounts.activity.get(&user.tenant, &agent.name),
            refused_action: record.map(|it| it.refused_action.clone()).unwrap_or_default(),
            ..AccessEntry::default()
        }
    }
}
