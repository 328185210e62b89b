//! Stores revoked login sessions by user. Sessions are self-contained signed tokens, so only
//! revocations need storage. A revocation is dropped once the sessions that it covers have expired.

use imbl::{OrdMap, OrdSet};
use proto::v1::{DirectorySnapshot, EndedSessions};

/// The lifetime of a session that is not renewed, in milliseconds.
pub const SESSION_LIFETIME_MS: u64 = 12 * 3_600_000;
/// Maximum assumed clock difference between nodes, in milliseconds.
pub const CLOCK_SKEW_MS: u64 = 600_000;
/// The maximum number of a user's sessions that can be revoked one by one. If the limit is
/// exceeded, all of that user's sessions are revoked instead, which keeps the list small.
pub const SINGLE_REVOCATIONS_MAX: usize = 16;
/// How long the session in which a user changed their password stays valid, in milliseconds. The
/// browser's other requests use the old token until the reply with the new one arrives.
const GRACE_PERIOD_MS: u64 = 30_000;

/// Revoked sessions by agent name. A clone is an immutable snapshot.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct RevokedSessions {
    rows: OrdMap<String, EndedSessions>,
    /// The expiry time and the name of each row.
    expiries: OrdSet<(u64, String)>,
}

impl RevokedSessions {
    /// Returns the revoked sessions as part of a Raft snapshot of the cluster configuration.
    pub fn save(&self) -> DirectorySnapshot {
        DirectorySnapshot {
            ended_sessions: self.rows.values().cloned().collect(),
            ..DirectorySnapshot::default()
        }
    }

    /// Moves the revoked sessions out of a Raft snapshot of the cluster configuration.
    pub fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let rows = std::mem::take(&mut snapshot.ended_sessions);
        Self {
            expiries: rows.iter().map(|row| (row.until_ms, row.name.clone())).collect(),
            rows: rows.into_iter().map(|row| (row.name.clone(), row)).collect(),
        }
    }

    /// Returns the user's revocation epoch, a number that increases whenever all of the user's
    /// sessions are revoked at once. A session records the epoch at login, and becomes invalid when
    /// the epoch increases.
    pub fn epoch(&self, name: &str) -> u64 {
        self.rows.get(name).map_or(0, |row| row.before)
    }

    /// Returns whether a login session is revoked. `epoch` is the value of the user's revocation
    /// counter when the session began.
    pub fn is_revoked(&self, name: &str, epoch: u64, session: u64) -> bool {
        self.rows.get(name).is_some_and(|row| epoch < row.before || row.sessions.contains(&session))
    }

    /// Revokes one session, or all of the user's sessions if `session` is 0.
    pub fn revoke(&mut self, name: String, session: u64, now_ms: u64) {
        let row = self
            .rows
            .entry(name.clone())
            .or_insert_with(|| EndedSessions { name: name.clone(), ..EndedSessions::default() });
        self.expiries.remove(&(row.until_ms, name.clone()));
        // After the time was set back, the row must stay until the time has passed its epoch again.
        row.until_ms = row.until_ms.max(now_ms + SESSION_LIFETIME_MS + CLOCK_SKEW_MS);
        self.expiries.insert((row.until_ms, name));

        if session == 0 || session == row.grace_session {
            (row.grace_session, row.grace_until_ms) = (0, 0);
        }
        if session != 0 && row.sessions.len() < SINGLE_REVOCATIONS_MAX {
            row.sessions.push(session);
        } else {
            row.before = now_ms.max(row.before + 1);
            row.sessions.clear();
        }
    }

    /// Revokes all of the user's sessions, but `session` only after a short grace period.
    pub fn revoke_with_grace(&mut self, name: &str, session: u64, now_ms: u64) {
        self.revoke(name.to_owned(), 0, now_ms);
        if let Some(row) = self.rows.get_mut(name) {
            (row.grace_session, row.grace_until_ms) = (session, now_ms + GRACE_PERIOD_MS);
        }
    }

    /// Returns whether a revoked session is still accepted after a password change.
    pub(crate) fn is_in_grace_period(&self, name: &str, session: u64, now_ms: u64) -> bool {
        self.rows
            .get(name)
            .is_some_and(|row| row.grace_session == session && now_ms < row.grace_until_ms)
    }

    /// Removes the revocations whose sessions have all expired.
    pub fn expire(&mut self, now_ms: u64) {
        while self.expiries.get_min().is_some_and(|(until_ms, _)| *until_ms <= now_ms)
            && let Some((_, name)) = self.expiries.remove_min()
        {
            self.rows.remove(&name);
        }
    }
}
