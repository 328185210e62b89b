//! Applies a tenant's login policy to ways of logging in, to sessions and to new passwords.

use proto::v1::{Document, LoginPolicy};
use tonic::Status;

use crate::{AuthConfigSnapshot, SESSION_LIFETIME_MS, agent_in, session_tokens::verify_password};

const MINUTE_MS: u64 = 60_000;
const HOUR_MS: u64 = 3_600_000;
const SESSION_HOURS_DEFAULT: u32 = 7 * 24;
/// A password is refused if a cracker is expected to find it with fewer than 100 million guesses.
const GUESSES_LOG10_MIN: f64 = 8.0;
/// The library's dictionaries are English. These are common in the web application's other languages.
const COMMON_WORDS: &str = "cordboard changeme passwort kennwort geheim willkommen hallo frühling sommer herbst \
                            winter fruehling januar februar märz april mai juni juli august september \
                            oktober november dezember пароль привет parol privet";
/// The estimate is slow for long texts, and the start of a password decides whether it is common.
const ESTIMATED_CHARS_MAX: usize = 48;

/// How a session began.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LoginMethod {
    /// With the password of the user's SIP phones.
    SipPassword,
    /// With the user's login password.
    Password,
    /// With a password and a code from an authenticator app.
    Totp,
    /// At the tenant's identity provider.
    Sso,
}

/// How long a tenant's sessions last.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SessionLimits {
    /// The time for which a session outlasts the user's last activity, if that is limited.
    pub(crate) idle_ms: Option<u64>,
    /// The time after the login.
    pub(crate) total_ms: u64,
}

impl LoginMethod {
    /// Returns the word in session tokens and lists. It is never a hexadecimal number.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::SipPassword => "sip-password",
            Self::Password => "password",
            Self::Totp => "totp",
            Self::Sso => "sso",
        }
    }

    pub(crate) fn parse(word: &str) -> Option<Self> {
        [Self::SipPassword, Self::Password, Self::Totp, Self::Sso]
            .into_iter()
            .find(|method| method.word() == word)
    }
}

impl SessionLimits {
    pub(crate) fn of(policy: Option<&LoginPolicy>) -> Self {
        let idle_minutes = policy.map(|it| it.idle_timeout_minutes).filter(|minutes| *minutes > 0);
        let hours = policy.map(|it| it.session_hours_max).filter(|hours| *hours > 0);
        Self {
            idle_ms: idle_minutes.map(|minutes| u64::from(minutes) * MINUTE_MS),
            total_ms: u64::from(hours.unwrap_or(SESSION_HOURS_DEFAULT)) * HOUR_MS,
        }
    }

    /// Returns how long a token is valid without a renewal.
    pub(crate) fn token_ms(self) -> u64 {
        self.idle_ms.map_or(SESSION_LIFETIME_MS, |idle_ms| idle_ms.min(SESSION_LIFETIME_MS))
    }
}

/// Returns whether a policy lets a user keep a session. Its method is `None` if it began before cluster
/// version 16.
pub(crate) fn allows_session(
    policy: Option<&LoginPolicy>,
    agent: &str,
    method: Option<LoginMethod>,
) -> bool {
    let Some(policy) = policy else { return true };
    match method {
        Some(LoginMethod::Sso) => true,
        _ if !allows_passwords(policy, agent) => false,
        Some(LoginMethod::Totp) => true,
        Some(LoginMethod::SipPassword) => policy.allow_sip_passwords && !policy.require_totp,
        Some(LoginMethod::Password) | None => !policy.require_totp,
    }
}

/// Returns false if a user must log in with SSO.
#[must_use]
pub fn allows_passwords(policy: &LoginPolicy, agent: &str) -> bool {
    !policy.require_sso || policy.emergency_accounts.iter().any(|name| name == agent)
}

impl AuthConfigSnapshot {
    /// Returns whether a policy requires SSO, and none of its emergency accounts could log in without it.
    pub fn lacks_emergency_access(&self, tenant: &str, policy: &LoginPolicy) -> bool {
        let users = policy
            .emergency_accounts
            .iter()
            .filter_map(|name| self.documents.find("Agent", tenant, name));
        let mut active = users.filter(|user| !config::is_deactivated(user));
        policy.require_sso && !active.any(|user| self.password_method(user, Some(policy)).is_some())
    }

    /// Returns how a session from before cluster version 16 must have begun, if only one way is possible.
    pub(crate) fn only_method(&self, user: &Document, name: &str) -> Option<LoginMethod> {
        (self.login_password(user).is_none() && !self.sso.is_bound(name))
            .then_some(LoginMethod::SipPassword)
    }

    /// Returns the kind of password with which a user can log in under a policy, if there is one.
    pub fn password_method(
        &self,
        user: &Document,
        policy: Option<&LoginPolicy>,
    ) -> Option<LoginMethod> {
        let agent = agent_in(user)?;
        if policy.is_some_and(|policy| !allows_passwords(policy, &agent.name)) {
            return None;
        }
        if self.login_password(user).is_some() {
            return (!self.login_passwords.is_locked(&agent.name)).then_some(LoginMethod::Password);
        }
        let has_sip_password = !agent.ha1_md5.is_empty() || !agent.ha1_sha256.is_empty();
        let is_allowed = policy.is_none_or(|policy| policy.allow_sip_passwords);
        (has_sip_password && is_allowed).then_some(LoginMethod::SipPassword)
    }
}

/// Refuses a new password that is common, or that is made of the user's own names.
pub(crate) fn refuse_common_password(user: &Document, password: &str) -> Result<(), Status> {
    let names = agent_in(user).into_iter().flat_map(|it| [&it.name, &it.login_name, &it.email]);
    let names = names.chain([&user.title, &user.tenant]).map(String::as_str).chain([COMMON_WORDS]);
    let words: Vec<&str> = names.flat_map(|it| it.split(|c: char| !c.is_alphanumeric())).collect();

    let own = agent_in(user);
    if verify_password(own, own.map_or("", |agent| &agent.name), password) {
        return Err(Status::invalid_argument(
            "this is the password of the user's SIP phones; choose another one",
        ));
    }
    let start: String = password.chars().take(ESTIMATED_CHARS_MAX).collect();
    if zxcvbn::zxcvbn(&start, &words).guesses_log10() >= GUESSES_LOG10_MIN {
        return Ok(());
    }
    Err(Status::invalid_argument(
        "this password is too common or too easy to guess; choose a longer one, such as several \
         unrelated words",
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_and_personal_passwords_are_refused() {
        let user = Document { title: "Jolanda Przybylski".into(), ..Document::default() };
        let common = [
            "12345678",
            "Password1!",
            "qwertyuiop",
            "Summer2026",
            "Sommer2027!",
            "Oktober2026!",
            "Passwort123!",
            "przybylski1",
            "aaaaaaaaaaaa",
        ];
        for password in common {
            assert!(refuse_common_password(&user, password).is_err(), "{password}");
        }
        for password in ["lantern gravel oboe", "x7#kQ9!vTz", "Zwölf Boxkämpfer jagen"] {
            assert!(refuse_common_password(&user, password).is_ok(), "{password}");
        }
    }
}
