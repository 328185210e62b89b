//! Applies the log entries that set and clear login passwords.

use cluster_version::Feature;
use config::{ConfigKey, DocumentKind};
use proto::v1::{
    Agent, DocumentKey, LoginPassword, Rejection, RejectionCode, SetLoginPassword, UserRole,
    document,
};

use super::{Directory, INVALID_LINK, gateway_config_view::GatewayConfigPart, reject};

/// The reason for refusing an operator's change of a privileged user's login password.
pub const OPERATOR_REFUSAL: &str = "only an admin may change the password of a supervisor, auditor or admin, or of an emergency account";

/// Returns whether a role has permissions that an operator lacks. Only an admin may grant such a
/// role, or change the password of a user who has it.
pub const fn is_privileged(role: UserRole) -> bool {
    matches!(role, UserRole::Supervisor | UserRole::Auditor | UserRole::Admin)
}

impl Directory {
    /// Sets or clears a login password and ends the user's sessions. The permissions are checked
    /// here, because the replica of the node that proposed the entry may have been out of date. Returns
    /// what the gateways must reload.
    pub(super) fn set_login_password(
        &mut self,
        set: SetLoginPassword,
    ) -> Result<Vec<GatewayConfigPart>, Rejection> {
        let why = "login passwords require cluster version 14; run `cordctl upgrade finish`";
        self.require(Feature::LoginPasswords, why)?;
        let SetLoginPassword {
            tenant,
            agent,
            hash,
            by_operator,
            session,
            session_epoch,
            link_sha256,
        } = set;
        self.password_owner(&tenant, &agent, by_operator)?;
        if !link_sha256.is_empty() && self.link_owner(&agent, &link_sha256, self.at_ms).is_none() {
            return Err(reject(RejectionCode::WrongState, INVALID_LINK));
        }
        if session == 0 {
            self.revoked_sessions.revoke(agent.clone(), 0, self.at_ms);
        } else if self.revoked_sessions.is_revoked(&agent, session_epoch, session) {
            return Err(reject(RejectionCode::WrongState, "the session has ended; log in again"));
        } else {
            self.revoked_sessions.revoke_with_grace(&agent, session, self.at_ms);
        }
        self.password_links.remove(&agent);

        let last_reset_ms = self.login_passwords.reset_at_ms(&agent);
        let ends_phones = Feature::UserIdentities.is_enabled(self.cluster_version);
        if hash.is_empty() {
            self.login_passwords.remove(&agent);
        } else {
            self.login_passwords.insert(LoginPassword {
                tenant,
                agent: agent.clone(),
                hash,
                set_at_ms: self.at_ms,
                reset_at_ms: if ends_phones { self.at_ms } else { last_reset_ms },
            });
        }
        if self.login_passwords.reset_at_ms(&agent) == last_reset_ms {
            return Ok(Vec::new());
        }
        self.changes += 1;
        Ok(vec![GatewayConfigPart::Agent(agent)])
    }

    /// Returns the user whose password a client wants to set, if the client may set it.
    pub(super) fn password_owner(
        &self,
        tenant_key: &str,
        agent: &str,
        by_operator: bool,
    ) -> Result<&Agent, Rejection> {
        let found = self.documents.find("Agent", tenant_key, agent);
        let Some(document::Kind::Agent(user)) = found.and_then(|it| it.kind.as_ref()) else {
            return Err(reject(RejectionCode::UnknownAgent, "there is no such agent"));
        };
        if by_operator
            && (is_privileged(user.role())
                || self.documents.is_emergency_account(tenant_key, agent))
        {
            return Err(reject(RejectionCode::Invalid, OPERATOR_REFUSAL));
        }
        Ok(user)
    }

    /// Locks the login passwords of deleted agents and ends their sessions. An agent who is created
    /// later under the same name must not inherit the password. Merely removing it would let a
    /// rollback revive the document's password, which the login password had replaced.
    pub(super) fn lock_login_passwords(&mut self, removed: &[DocumentKey]) {
        let mut has_locked = false;
        for key in removed.iter().filter(|key| key.kind == "Agent") {
            if self.login_passwords.lock(&key.name, self.at_ms) {
                self.revoked_sessions.revoke(key.name.clone(), 0, self.at_ms);
                has_locked = true;
            }
        }
        if has_locked {
            self.login_passwords.expire_locks(self.at_ms, |agent| {
                agent_key(agent).is_some_and(|key| self.documents.get(&key).is_some())
            });
        }
    }
}

pub(super) fn agent_key(agent: &str) -> Option<ConfigKey> {
    DocumentKind::from_name("Agent").map(|kind| ConfigKey::new(kind, "", agent.to_owned()))
}

#[cfg(test)]
mod tests {
    use proto::v1::{
        DirectoryEntry, Document, PutDocuments, RestoreDirectory, directory_entry::Kind,
    };

    use super::*;
    use crate::directory::tests::{at_cluster_version, put};

    fn apply(directory: &mut Directory, kind: Kind) -> Result<(), RejectionCode> {
        let entry = DirectoryEntry { at_ms: 9, id: None, kind: Some(kind) };
        directory.apply(entry).map_err(|rejection| rejection.code())
    }

    fn put_anna(directory: &mut Directory, role: UserRole) {
        let anna = Agent { name: "anna".into(), role: role.into(), ..Agent::default() };
        let anna = Document { kind: Some(document::Kind::Agent(anna)), ..Document::default() };
        directory.apply(put(directory.version(), vec![anna])).expect("the write is accepted");
    }

    fn set(hash: &str) -> SetLoginPassword {
        SetLoginPassword { agent: "anna".into(), hash: hash.into(), ..SetLoginPassword::default() }
    }

    fn with_password() -> Directory {
        let mut directory = at_cluster_version(Feature::LoginPasswords.since());
        put_anna(&mut directory, UserRole::Agent);
        apply(&mut directory, Kind::SetLoginPassword(set("first"))).expect("the password is set");
        directory
    }

    fn hash_of_anna(directory: &Directory) -> Option<&str> {
        directory.login_passwords.get("", "anna").map(|row| row.hash.as_str())
    }

    #[test]
    fn password_survives_document_changes_snapshots_and_backups() {
        let mut directory = with_password();
        put_anna(&mut directory, UserRole::Viewer);
        assert_eq!(Directory::restore(&directory.save()).ok().as_ref(), Some(&directory));
        let snapshot = directory.begin_backup(|_| String::new()).finish();
        let mut restored = at_cluster_version(Feature::LoginPasswords.since());
        let restore = RestoreDirectory { snapshot, ..RestoreDirectory::default() };
        apply(&mut restored, Kind::Restore(restore)).expect("the backup is restored");
        assert_eq!(hash_of_anna(&restored), Some("first"));
        apply(&mut restored, Kind::SetLoginPassword(set(""))).expect("the password is cleared");
        assert_eq!(hash_of_anna(&restored), None);
    }

    #[test]
    fn reset_and_own_change_end_the_browser_phones_password() {
        let mut directory = at_cluster_version(Feature::UserIdentities.since());
        put_anna(&mut directory, UserRole::Agent);
        directory.at_ms = 1_000;
        let base = directory.revision();
        let parts = directory.execute_and_track(Some(Kind::SetLoginPassword(set("first"))), None);
        parts.expect("the password is set");
        let ended_at_ms = |view: Option<proto::v1::DirectoryView>| {
            let view = view.expect("there is a view");
            view.credentials.iter().chain(&view.passwordless_agents).map(|it| it.ended_at_ms).max()
        };
        assert_eq!(ended_at_ms(directory.view_since(base, &[])), Some(1_000));

        directory.at_ms = 2_000;
        let session_epoch = directory.revoked_sessions.epoch("anna");
        let own = SetLoginPassword { session: 7, session_epoch, ..set("second") };
        assert_eq!(directory.set_login_password(own).expect("the password is set").len(), 1);
        assert_eq!(ended_at_ms(directory.view(&[])), Some(2_000));
    }

    #[test]
    fn later_agent_of_the_same_name_inherits_neither_password_nor_sessions() {
        let mut directory = with_password();
        let epoch = directory.revoked_sessions.epoch("anna");
        let removals =
            vec![DocumentKey { kind: "Agent".into(), name: "anna".into(), tenant: String::new() }];
        let removal =
            PutDocuments { base_version: directory.version(), removals, ..PutDocuments::default() };
        apply(&mut directory, Kind::PutDocuments(removal)).expect("the agent is removed");
        put_anna(&mut directory, UserRole::Agent);
        assert_eq!(hash_of_anna(&directory), Some("!"));
        assert!(directory.revoked_sessions.is_revoked("anna", epoch, 7));
        for (now_ms, exists, hash) in
            [(10, false, Some("!")), (u64::MAX, true, Some("!")), (u64::MAX, false, None)]
        {
            directory.login_passwords.expire_locks(now_ms, |_| exists);
            assert_eq!(hash_of_anna(&directory), hash);
        }
    }

    #[test]
    fn entry_is_rejected_for_another_tenant_an_operator_an_ended_session_or_an_old_cluster() {
        let mut directory = with_password();
        put_anna(&mut directory, UserRole::Admin);
        for (entry, code) in [
            (SetLoginPassword { tenant: "acme".into(), ..set("x") }, RejectionCode::UnknownAgent),
            (SetLoginPassword { by_operator: true, ..set("x") }, RejectionCode::Invalid),
            (SetLoginPassword { session: 7, ..set("x") }, RejectionCode::WrongState),
        ] {
            assert_eq!(apply(&mut directory, Kind::SetLoginPassword(entry)), Err(code));
        }
        assert_eq!(hash_of_anna(&directory), Some("first"));

        let mut old = at_cluster_version(Feature::LoginPasswords.since() - 1);
        put_anna(&mut old, UserRole::Agent);
        assert_eq!(
            apply(&mut old, Kind::SetLoginPassword(set("x"))),
            Err(RejectionCode::WrongState)
        );
    }

    #[test]
    fn restore_ends_a_provisioned_users_password() {
        let version = Feature::UserIdentities.since();
        let [mut saved, mut restored] = [version; 2].map(at_cluster_version);
        let scim = Some(Box::new(proto::v1::ScimRecord { id: "1".into(), ..Default::default() }));
        let anna = Agent { name: "anna".into(), scim, ..Agent::default() };
        let anna = Document { kind: Some(document::Kind::Agent(anna)), ..Document::default() };
        saved.apply(put(saved.version(), vec![anna])).expect("the write is accepted");
        apply(&mut saved, Kind::SetLoginPassword(set("first"))).expect("the password is set");
        let snapshot = saved.begin_backup(|_| String::new()).finish();
        let restore = proto::v1::RestoreDirectory { snapshot, ..Default::default() };
        apply(&mut restored, Kind::Restore(restore)).expect("the backup is restored");
        assert_eq!(hash_of_anna(&restored), Some("!"));
    }
}
