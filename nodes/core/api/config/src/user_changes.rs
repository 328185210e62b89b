//! Checks what a configuration change means for the people who log in (ADR 0165): that nobody gets a
//! deleted user's name, what a leaver has left behind, and whom a login policy locks out.

use auth::{AuthConfigSnapshot, AuthenticatedUser, LoginMethod, allows_passwords, differing_field};
use config::ConfigChangePlan;
use node::monotonic_clock::now_ms;
use proto::v1::{
    AccessKind, AccessStatus, Centre, Document, DocumentError, FormerUser, document::Kind,
};

/// The most users whom one warning names.
const NAMES_MAX: usize = 10;

/// What it means if a change creates a user who was deleted.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub enum DeletedUsers {
    /// It may be another person.
    #[default]
    Unknown,
    /// It is the same person, but a rollback may have been meant for something else.
    RolledBack,
    /// It is the same person, and somebody has decided that they return.
    Reactivated,
}

/// What one change is checked against.
pub(crate) struct UserChecks<'a> {
    pub(crate) users: &'a AuthConfigSnapshot,
    /// The person who makes the change, unless a token or a certificate does.
    pub(crate) person: Option<&'a AuthenticatedUser>,
    pub(crate) deleted_users: DeletedUsers,
    /// True if the author is limited to business units. A deleted user may have been in any unit.
    pub(crate) is_for_units: bool,
}

impl UserChecks<'_> {
    pub(crate) fn check(
        &self,
        mut plan: ConfigChangePlan,
    ) -> Result<ConfigChangePlan, Vec<DocumentError>> {
        let mut errors = Vec::new();
        for document in &mut plan.upserts {
            let checked = match &document.kind {
                Some(Kind::Agent(_)) => self.check_name(document),
                Some(Kind::Centre(centre)) => self.check_policy(document, centre),
                _ => continue,
            };
            match checked {
                Ok(warnings) => plan.warnings.extend(warnings),
                Err(error) => errors.push(*error),
            }
        }

        let stored = &self.users.documents;
        let centres = plan
            .removals
            .iter()
            .filter(|key| key.kind.name == "Centre")
            .filter_map(|key| stored.get(key));
        let removed: Vec<_> = centres
            .flat_map(|it| self.check_policy(it, &Centre::default()).unwrap_or_default())
            .collect();
        plan.warnings.extend(removed);
        let deactivated =
            plan.upserts.iter().filter(|it| config::is_deactivated(it)).filter_map(config::key);
        let leavers =
            deactivated.chain(plan.removals.iter().cloned()).filter_map(|key| stored.get(&key));
        let left_behind: Vec<_> = leavers.filter_map(|user| self.left_behind(user)).collect();
        plan.warnings.extend(left_behind);
        if errors.is_empty() { Ok(plan) } else { Err(errors) }
    }

    /// Without a login policy, a file may bring a deleted user back as they were, so that a released
    /// pipeline keeps working.
    fn check_name(&self, user: &mut Document) -> Result<Vec<DocumentError>, Box<DocumentError>> {
        let former = self.users.accounts.former_users.get(&user.tenant, name_of(user));
        let Some(former) = former.filter(|_| self.deleted_users != DeletedUsers::Reactivated)
        else {
            return Ok(Vec::new());
        };
        let FormerUser { name, had_left, .. } = former;

        let difference = differing_field(former, user);
        let has_policy = self.users.documents.login_policy_of(&user.tenant).is_some();
        let is_doubtful =
            difference.is_some() || self.person.is_some() || has_policy || self.is_for_units;
        if is_doubtful && self.deleted_users == DeletedUsers::Unknown {
            let detail =
                difference.map(|field| format!(", who had another {field}")).unwrap_or_default();
            let message = format!("the name and its history belong to a deleted user{detail}");
            let allowed = format!(
                "another name for a new user; for the same person, reactivate them in the access \
                 review or with `cordctl agent reactivate {name}`"
            );
            return Err(Box::new(DocumentError { allowed, ..about(user, "name", message) }));
        }

        let mut message = "this brings a deleted user back, with their history".to_owned();
        if let Some(Kind::Agent(agent)) = &mut user.kind
            && (*had_left || has_policy)
        {
            agent.deactivated = true;
            message += "; they stay deactivated until you reactivate them";
        }
        Ok(vec![about(user, "name", message)])
    }

    /// Lists a leaver's API tokens and wallboard links. They stay valid, because integrations use them.
    fn left_behind(&self, user: &Document) -> Option<DocumentError> {
        let name =
            Some(name_of(user)).filter(|name| !name.is_empty() && !config::is_deactivated(user))?;
        let all = self.users.tokens_and_links(&user.tenant, now_ms()).into_iter();
        let own = all.filter(|it| it.created_by == name && it.status() == AccessStatus::Active);
        let names = own.map(|it| match it.kind() {
            AccessKind::WallboardLink => format!("the wallboard link {}", it.name),
            _ => format!("the API token {}", it.name),
        });
        let names = Some(names.collect::<Vec<_>>().join(", ")).filter(|names| !names.is_empty())?;
        let message = format!(
            "the user may know what they have created, which stays valid until you revoke it: {names}"
        );
        Some(about(user, "", message))
    }

    fn check_policy(
        &self,
        document: &Document,
        centre: &Centre,
    ) -> Result<Vec<DocumentError>, Box<DocumentError>> {
        let stored = &self.users.documents;
        let tenant = document.tenant.as_str();
        let old = stored.login_policy_of(tenant);
        let new = centre.login_policy.as_ref();
        let about = |message: String| about(document, "login_policy", message);
        let Some(policy) = new.filter(|_| old != new) else {
            let message = "this removes the login policy, so SIP passwords log in again without SSO or a code";
            return Ok(old
                .filter(|_| new.is_none())
                .map(|_| about(message.to_owned()))
                .into_iter()
                .collect());
        };
        let loses_password = |user: &Document| {
            self.users.password_method(user, old).is_some()
                && self.users.password_method(user, new).is_none()
        };

        let person = self.person.filter(|it| {
            it.tenant.wire_name() == tenant && it.session.method != Some(LoginMethod::Sso)
        });
        if let Some(own) = person.and_then(|it| stored.find("Agent", tenant, &it.name))
            && loses_password(own)
        {
            let allowed = match allows_passwords(policy, name_of(own)) {
                true => "the same change after you have set a login password",
                false => {
                    "the same change after you have logged in with SSO, or with your name in emergency_accounts"
                }
            };
            let message = "you could not log in with your password any more".to_owned();
            return Err(Box::new(DocumentError { allowed: allowed.to_owned(), ..about(message) }));
        }

        let mut warnings = Vec::new();
        if self.users.lacks_emergency_access(tenant, policy) {
            let message = "no emergency account has a login password, so only cordctl works while the SSO provider is down";
            warnings.push(about(message.to_owned()));
        }
        let users = stored
            .of_kind_named("Agent")
            .filter(|it| it.tenant == tenant && !config::is_deactivated(it));
        let locked_out = users.filter(|user| centre.log_in.is_none() && loses_password(user));
        let names: Vec<&str> = locked_out.map(|user| name_of(user)).collect();
        if !names.is_empty() {
            let count = names.len();
            let first = names[..names.len().min(NAMES_MAX)].join(", ");
            warnings.push(about(format!(
                "users who have only a SIP password cannot log in until you invite them ({count} in all): {first}"
            )));
        }
        Ok(warnings)
    }
}

fn name_of(user: &Document) -> &str {
    if let Some(Kind::Agent(agent)) = &user.kind { &agent.name } else { "" }
}

fn about(document: &Document, field: &str, message: String) -> DocumentError {
    let document = config::key(document).map(|key| format!("{} {}", key.kind.name, key.name));
    DocumentError {
        document: document.unwrap_or_default(),
        field: field.to_owned(),
        message,
        ..DocumentError::default()
    }
}
