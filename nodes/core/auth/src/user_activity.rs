//! When each user, API token and wallboard link was last active. A node collects what it sees, and
//! the directory stores it at most once an hour for each.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use imbl::OrdMap;
use proto::v1::{DirectorySnapshot, UserActivity};
use tokio::sync::Notify;

use crate::{AuthenticatedUser, Authenticator};

const PRECISION_MS: u64 = 3_600_000;

/// A tenant's wire name and a user's name.
type UserKey = (String, String);

/// The replicated times. A clone is cheap.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct LastActivity(OrdMap<UserKey, u64>);

/// What this node has seen and the directory does not have yet. Clones share the state.
#[derive(Clone, Default)]
pub(crate) struct PendingActivity(Arc<(Mutex<BTreeMap<UserKey, UserActivity>>, Notify)>);

impl LastActivity {
    /// Returns the rows for a snapshot or a backup.
    pub fn save(&self) -> Vec<UserActivity> {
        let rows = self.0.clone().into_iter();
        rows.map(|((tenant, name), at_ms)| UserActivity { tenant, name, at_ms, totp_step: 0 })
            .collect()
    }

    /// Moves the rows out of a snapshot or a backup.
    pub fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let rows = std::mem::take(&mut snapshot.user_activity).into_iter();
        Self(rows.map(|row| ((row.tenant, row.name), row.at_ms)).collect())
    }

    /// Returns when a user was last active, or 0.
    pub fn get(&self, tenant: &str, name: &str) -> u64 {
        self.0.get(&(tenant.to_owned(), name.to_owned())).copied().unwrap_or(0)
    }

    /// Stores when a user was last active.
    pub fn set(&mut self, tenant: String, name: String, at_ms: u64) {
        self.0.insert((tenant, name), at_ms);
    }

    /// Forgets a token or a link, whose name may be used again.
    pub fn remove(&mut self, tenant: &str, name: String) {
        self.0.remove(&(tenant.to_owned(), name));
    }

    /// Forgets a deleted tenant.
    pub fn remove_tenant(&mut self, tenant: &str) {
        self.0 =
            std::mem::take(&mut self.0).into_iter().filter(|(key, _)| key.0 != tenant).collect();
    }
}

impl PendingActivity {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<UserKey, UserActivity>> {
        self.0.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Authenticator {
    /// Notes a user's request. `totp_step` is that of the code with which they have just logged in, or 0.
    pub fn note_activity(&self, user: &AuthenticatedUser, totp_step: u64, now_ms: u64) {
        let Ok(snapshot) = self.current() else { return };
        let (tenant, name) = (user.tenant.wire_name(), &user.name);
        let is_known = snapshot.accounts.activity.get(tenant, name).abs_diff(now_ms) < PRECISION_MS;
        if !snapshot.has_identities() || (is_known && totp_step == 0) {
            return;
        }

        let key = (tenant.to_owned(), name.clone());
        let mut pending = self.activity.lock();
        let row = pending.entry(key.clone()).or_default();
        let totp_step = totp_step.max(row.totp_step);
        *row = UserActivity { tenant: key.0, name: key.1, at_ms: now_ms, totp_step };
        self.activity.0.1.notify_one();
    }

    /// Waits until [`Self::take_activity`] may return something.
    pub async fn activity_noted(&self) {
        self.activity.0.1.notified().await;
    }

    /// Removes and returns the activity that this node has noted.
    pub fn take_activity(&self) -> Vec<UserActivity> {
        std::mem::take(&mut *self.activity.lock()).into_values().collect()
    }
}
