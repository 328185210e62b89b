//! Stores the hashes of login passwords. They are kept outside the configuration documents, so that
//! neither an apply nor a rollback undoes a password change.

use imbl::OrdMap;
use proto::v1::{DirectorySnapshot, LoginPassword};

/// The hash of a locked account. As in `/etc/shadow`, no password matches it.
const LOCKED: &str = "!";
/// How long the name of a deleted agent stays locked if it is not used again.
const LOCK_RETENTION_MS: u64 = 90 * 24 * 3_600_000;

/// The login passwords by agent name. A clone is cheap.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct LoginPasswords(OrdMap<String, LoginPassword>);

impl LoginPasswords {
    /// Returns all rows, for a snapshot or a backup of the directory.
    pub fn save(&self) -> Vec<LoginPassword> {
        self.0.values().cloned().collect()
    }

    /// Moves the rows out of a snapshot or a backup of the directory.
    pub fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let rows = std::mem::take(&mut snapshot.login_passwords).into_iter();
        Self(rows.map(|row| (row.agent.clone(), row)).collect())
    }

    /// Returns an agent's login password. One that was set while the name belonged to another
    /// tenant does not count.
    pub fn get(&self, tenant: &str, agent: &str) -> Option<&LoginPassword> {
        self.0.get(agent).filter(|row| row.tenant == tenant)
    }

    /// Returns whether an agent's login password is locked, because an agent of that name was deleted.
    pub fn is_locked(&self, agent: &str) -> bool {
        self.0.get(agent).is_some_and(|row| row.hash == LOCKED)
    }

    /// Returns when an agent's login password was last reset or changed, or 0.
    pub fn reset_at_ms(&self, agent: &str) -> u64 {
        self.0.get(agent).map_or(0, |row| row.reset_at_ms)
    }

    /// Adds a login password, which replaces the agent's previous one.
    pub fn insert(&mut self, row: LoginPassword) {
        self.0.insert(row.agent.clone(), row);
    }

    /// Removes an agent's login password, and returns whether there was one.
    pub fn remove(&mut self, agent: &str) -> bool {
        self.0.remove(agent).is_some()
    }

    /// Replaces an agent's login password with one that matches nothing, and returns whether there
    /// was one. The password in the agent's document then does not log in either.
    pub fn lock(&mut self, agent: &str, now_ms: u64) -> bool {
        let row = self.0.get_mut(agent);
        row.map(|row| (row.hash, row.set_at_ms) = (LOCKED.into(), now_ms)).is_some()
    }

    /// Keeps an agent from logging in with any password until a new one is set.
    pub fn end(&mut self, tenant: &str, agent: &str, now_ms: u64) {
        self.insert(LoginPassword {
            tenant: tenant.to_owned(),
            agent: agent.to_owned(),
            hash: LOCKED.into(),
            set_at_ms: now_ms,
            reset_at_ms: self.reset_at_ms(agent),
        });
    }

    /// Removes the old locks of agents who no longer exist.
    pub fn expire_locks(&mut self, now_ms: u64, agent_exists: impl Fn(&str) -> bool) {
        let is_expired = |row: &&LoginPassword| {
            row.hash == LOCKED
                && now_ms.saturating_sub(row.set_at_ms) > LOCK_RETENTION_MS
                && !agent_exists(&row.agent)
        };
        for row in self.0.clone().values().filter(is_expired) {
            self.0.remove(&row.agent);
        }
    }

    /// Forgets a deleted tenant.
    pub fn remove_tenant(&mut self, tenant: &str) {
        self.0 = std::mem::take(&mut self.0)
            .into_iter()
            .filter(|(_, row)| row.tenant != tenant)
            .collect();
    }
}
