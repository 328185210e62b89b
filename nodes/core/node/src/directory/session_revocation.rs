//! Applies the log entries that revoke login sessions, and provides the replicated data that
//! authentication needs.

use std::sync::Arc;

use auth::{AuthConfigSnapshot, TokenSigningKeys};
use cluster_version::Feature;
use config::{ConfigKey, DocumentKind};
use proto::v1::{EndSessions, Rejection, RejectionCode};

use super::{Directory, reject};

impl Directory {
    /// Returns the data that authentication needs, or `None` before bootstrap.
    pub fn auth_snapshot(&self) -> Option<AuthConfigSnapshot> {
        Some(AuthConfigSnapshot {
            keys: TokenSigningKeys::derive(&self.identity()?.secret),
            documents: Arc::clone(&self.documents),
            revoked_sessions: self.revoked_sessions.clone(),
            desk_displays: self.desk_displays.clone(),
            login_passwords: self.login_passwords.clone(),
            sso: self.sso.clone(),
            accounts: self.accounts.clone(),
            api_tokens: self.api_tokens.clone(),
            cluster_version: self.cluster_version,
            suspended_tenants: self
                .suspended_tenants()
                .map(|row| row.tenant_name().into_owned())
                .collect(),
            tenants: self
                .tenants()
                .map(|row| (row.tenant_name().into_owned(), row.number))
                .collect(),
        })
    }

    pub(super) fn end_sessions(&mut self, end: EndSessions) -> Result<(), Rejection> {
        let EndSessions { name, session, .. } = end;
        let why = "ending login sessions requires cluster version 12; run `cordctl upgrade finish`";
        self.require(Feature::Desk, why)?;
        let agent =
            DocumentKind::from_name("Agent").map(|kind| ConfigKey::new(kind, "", name.clone()));
        if agent.and_then(|key| self.documents.get(&key)).is_none() {
            return Err(reject(RejectionCode::UnknownAgent, "there is no such agent"));
        }
        self.revoked_sessions.revoke(name, session, self.at_ms);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use auth::{CLOCK_SKEW_MS, RevokedSessions, SESSION_LIFETIME_MS, SINGLE_REVOCATIONS_MAX};
    use proto::v1::{Agent, DirectoryEntry, Document, directory_entry, document};

    use super::*;
    use crate::directory::tests::{at_cluster_version, put};

    fn end(
        directory: &mut Directory,
        at_ms: u64,
        name: &str,
        session: u64,
    ) -> Result<(), Rejection> {
        let end = EndSessions { name: name.into(), session, by: "kim".into() };
        directory.apply(DirectoryEntry {
            at_ms,
            id: None,
            kind: Some(directory_entry::Kind::EndSessions(end)),
        })
    }

    fn with_anna(cluster_version: u32) -> Directory {
        let mut directory = at_cluster_version(cluster_version);
        let anna = document::Kind::Agent(Agent { name: "anna".into(), ..Agent::default() });
        let version = directory.version();
        directory
            .apply(put(version, vec![Document { kind: Some(anna), ..Document::default() }]))
            .expect("the write is accepted");
        directory
    }

    #[test]
    fn revoking_one_or_all_sessions_spares_later_ones() {
        let mut directory = with_anna(12);
        end(&mut directory, 100, "anna", 7).expect("the operation ends successfully");
        let revoked = &directory.revoked_sessions;
        assert!(
            revoked.is_revoked("anna", 0, 7)
                && !revoked.is_revoked("anna", 0, 8)
                && !revoked.is_revoked("ben", 0, 7)
        );
        end(&mut directory, 200, "anna", 0).expect("the operation ends successfully");
        let revoked = &directory.revoked_sessions;
        let epoch = revoked.epoch("anna");
        assert!(revoked.is_revoked("anna", 0, 8) && !revoked.is_revoked("anna", epoch, 9));
        end(&mut directory, 200, "anna", 0)
            .expect("sessions can be revoked twice at the same timestamp");
        assert!(directory.revoked_sessions.is_revoked("anna", epoch, 9));
        assert_eq!(
            Directory::restore(&directory.save()).expect("the snapshot is restored"),
            directory
        );
    }

    #[test]
    fn revocations_are_bounded_and_expire() {
        let mut directory = with_anna(12);
        for session in 1..=100 {
            end(&mut directory, 100, "anna", session).expect("the operation ends successfully");
        }
        let row = directory.revoked_sessions.save().ended_sessions.remove(0);
        assert!(row.sessions.len() <= SINGLE_REVOCATIONS_MAX, "{row:?}");
        assert!((1..=100).all(|session| directory.revoked_sessions.is_revoked("anna", 0, session)));
        end(&mut directory, 100 + SESSION_LIFETIME_MS + CLOCK_SKEW_MS, "ben", 1)
            .expect_err("revoking an unknown agent's session is rejected");
        assert_eq!(directory.revoked_sessions, RevokedSessions::default());
        assert_eq!(
            end(&mut with_anna(11), 1, "anna", 0)
                .expect_err("the entry is rejected at an older cluster version")
                .code(),
            RejectionCode::WrongState
        );
    }
}
