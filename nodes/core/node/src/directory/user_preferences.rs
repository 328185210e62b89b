//! Stores each user's saved reports and wallboard settings, and removes them with the user.

use std::sync::Arc;

use api_types::TenantName;
use auth::API_TOKEN_USER_PREFIX;
use cluster_version::Feature;
use prost::Message as _;
use proto::v1::{
    ChangePreferences, DirectorySnapshot, DocumentKey, Rejection, RejectionCode, SavedReport,
    UserPreferences, WallboardSettings, change_preferences::Change,
};

use super::{Directory, reject};

const REPORTS_PER_USER_MAX: usize = 100;
const SHARED_REPORTS_PER_TENANT_MAX: usize = 200;
/// Every node keeps the directory in memory, so the preferences of a tenant are limited in size.
const BYTES_PER_TENANT_MAX: usize = 8 << 20;

/// The preferences by tenant and user. Cloning is cheap.
#[derive(Debug, Default, Clone, PartialEq)]
pub(super) struct PreferenceStore(imbl::OrdMap<(String, String), Arc<UserPreferences>>);

impl PreferenceStore {
    pub(super) fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let mut store = Self::default();
        std::mem::take(&mut snapshot.preferences).into_iter().for_each(|row| store.put(row));
        store
    }

    /// Returns all rows, for a snapshot.
    pub(super) fn rows(&self) -> Vec<Arc<UserPreferences>> {
        self.0.values().cloned().collect()
    }

    fn get(&self, tenant_key: &str, user: &str) -> Option<&UserPreferences> {
        self.0.get(&(tenant_key.to_owned(), user.to_owned())).map(|row| &**row)
    }

    fn of_tenant<'a>(&'a self, tenant_key: &'a str) -> impl Iterator<Item = &'a UserPreferences> {
        let rows = self.0.range((tenant_key.to_owned(), String::new())..).map(|(_, row)| &**row);
        rows.take_while(move |row| row.tenant == tenant_key)
    }

    fn put(&mut self, row: UserPreferences) {
        let key = (row.tenant.clone(), row.user.clone());
        if row.reports.is_empty() && row.wallboard.is_none() {
            self.0.remove(&key);
        } else {
            self.0.insert(key, Arc::new(row));
        }
    }

    /// Checks that the tenant stays within its limits if `row` replaces its user's preferences.
    fn check_limits(&self, row: &UserPreferences) -> Result<(), Rejection> {
        let (mut bytes, mut shared) = (0, 0);
        for row in self.of_tenant(&row.tenant).filter(|it| it.user != row.user).chain([row]) {
            bytes += row.encoded_len();
            shared += row.reports.iter().filter(|report| report.shared).count();
        }
        let why = if row.reports.len() > REPORTS_PER_USER_MAX {
            format!(
                "you have the maximum of {REPORTS_PER_USER_MAX} saved reports; delete one first"
            )
        } else if shared > SHARED_REPORTS_PER_TENANT_MAX {
            format!(
                "the tenant has the maximum of {SHARED_REPORTS_PER_TENANT_MAX} shared reports; \
                 delete one, or save this report without sharing it"
            )
        } else if bytes > BYTES_PER_TENANT_MAX {
            "the tenant's storage for saved reports and wallboard settings is full; delete some \
             saved reports"
                .to_owned()
        } else {
            return Ok(());
        };
        Err(reject(RejectionCode::LimitReached, &why))
    }

    /// Forgets a deleted tenant.
    pub(super) fn remove_tenant(&mut self, tenant: &str) {
        self.0 =
            std::mem::take(&mut self.0).into_iter().filter(|(key, _)| key.0 != tenant).collect();
    }
}

impl Directory {
    /// Returns a user's own reports, and those that the tenant's other users have shared.
    pub fn saved_reports(&self, tenant: TenantName<&str>, user: &str) -> Vec<SavedReport> {
        let mut reports = Vec::new();
        for row in self.preferences.of_tenant(tenant.wire_name()) {
            let title = self.documents.title("Agent", tenant.wire_name(), &row.user);
            let visible = row.reports.iter().filter(|report| report.shared || row.user == user);
            reports.extend(visible.map(|report| SavedReport {
                owner: row.user.clone(),
                owner_title: title.to_owned(),
                ..report.clone()
            }));
        }
        reports
    }

    /// Returns a user's wallboard settings, if they have saved any.
    pub fn wallboard_settings(
        &self,
        tenant: TenantName<&str>,
        user: &str,
    ) -> Option<WallboardSettings> {
        self.preferences.get(tenant.wire_name(), user)?.wallboard.clone()
    }

    /// The rejection has the code `Invalid` only if the user or the report does not exist.
    pub(super) fn change_preferences(
        &mut self,
        ChangePreferences { tenant, user, change }: ChangePreferences,
    ) -> Result<(), Rejection> {
        let why = "saved reports and wallboard settings require cluster version 15; run `cordctl \
                   upgrade finish`";
        self.require(Feature::Preferences, why)?;
        // The user may have been deleted since their session was checked.
        if !self.has_user(&tenant, &user) {
            return Err(reject(RejectionCode::Invalid, "there is no such user"));
        }

        let stored = self.preferences.get(&tenant, &user).cloned();
        let mut row = UserPreferences { tenant, user, ..stored.unwrap_or_default() };
        match change {
            Some(Change::SaveReport(report)) => {
                row.reports.retain(|other| other.name != report.name);
                row.reports.push(SavedReport { saved_at_ms: self.at_ms, ..report });
            }
            Some(Change::DeleteReport(name)) => delete_report(&mut row, |it| it.name == name)?,
            Some(Change::DeleteSharedReport(name)) => {
                delete_report(&mut row, |it| it.name == name && it.shared)?;
            }
            Some(Change::SetWallboard(settings)) => row.wallboard = Some(settings),
            None => {}
        }
        self.preferences.check_limits(&row)?;
        self.preferences.put(row);
        Ok(())
    }

    /// Removes the preferences of deleted users, if `removed` contains one.
    pub(super) fn remove_preferences_of(&mut self, removed: &[DocumentKey]) {
        if removed.iter().any(|key| key.kind == "Agent") {
            self.remove_orphaned_preferences();
        }
    }

    /// Removes the preferences whose user or API token no longer exists. A new user or token of the
    /// same name must not inherit them.
    pub(super) fn remove_orphaned_preferences(&mut self) {
        let keys = self.preferences.0.keys();
        let orphaned: Vec<_> =
            keys.filter(|(tenant, user)| !self.has_user(tenant, user)).cloned().collect();
        for key in &orphaned {
            self.preferences.0.remove(key);
        }
    }

    fn has_user(&self, tenant_key: &str, user: &str) -> bool {
        match user.strip_prefix(API_TOKEN_USER_PREFIX) {
            Some(token) => self.api_tokens.contains(tenant_key, token),
            None => self.documents.find("Agent", tenant_key, user).is_some(),
        }
    }
}

fn delete_report(
    row: &mut UserPreferences,
    is_selected: impl Fn(&SavedReport) -> bool,
) -> Result<(), Rejection> {
    let at = row.reports.iter().position(is_selected).ok_or_else(|| {
        reject(RejectionCode::Invalid, "there is no such saved report; it may have been deleted")
    })?;
    row.reports.remove(at);
    Ok(())
}

#[cfg(test)]
mod tests {
    use proto::v1::{
        Agent, DirectoryEntry, Document, PutDocuments, RestoreDirectory, directory_entry::Kind,
        document,
    };

    use super::*;
    use crate::directory::tests::{at_cluster_version, put, tenant};

    fn apply(directory: &mut Directory, kind: Kind) -> Result<(), RejectionCode> {
        let entry = DirectoryEntry { at_ms: 9, id: None, kind: Some(kind) };
        directory.apply(entry).map_err(|rejection| rejection.code())
    }

    fn user(tenant: &str, name: &str) -> Document {
        let kind = Some(document::Kind::Agent(Agent { name: name.into(), ..Agent::default() }));
        Document { kind, tenant: tenant.into(), ..Document::default() }
    }

    fn with_users(cluster_version: u32) -> Directory {
        let mut directory = at_cluster_version(cluster_version);
        let mut users = ["kim", "lee", "max"].map(|name| user("", name)).to_vec();
        users.extend([tenant("acme", ""), user("acme", "zoe")]);
        directory.apply(put(directory.version(), users)).expect("the users are created");
        directory
    }

    fn change(user: &str, change: Change) -> Kind {
        let (user, change) = (user.to_owned(), Some(change));
        Kind::ChangePreferences(ChangePreferences { tenant: String::new(), user, change })
    }

    fn save(user: &str, name: &str, shared: bool) -> Kind {
        let report = SavedReport { name: name.into(), shared, ..SavedReport::default() };
        change(user, Change::SaveReport(report))
    }

    fn names(directory: &Directory, tenant: &str, user: &str) -> Vec<String> {
        let reports = directory.saved_reports(TenantName::new(tenant), user).into_iter();
        reports.map(|report| format!("{}/{}", report.owner, report.name)).collect()
    }

    #[test]
    fn reports_are_private_unless_shared_and_disappear_with_their_user() {
        let mut directory = with_users(15);
        for kind in
            [save("kim", "mine", false), save("kim", "ours", true), save("kim", "ours", true)]
        {
            assert_eq!(apply(&mut directory, kind), Ok(()));
        }
        assert_eq!(names(&directory, "", "kim"), ["kim/mine", "kim/ours"]);
        assert_eq!(names(&directory, "", "lee"), ["kim/ours"]);
        assert!(names(&directory, "acme", "zoe").is_empty());
        assert_eq!(apply(&mut directory, save("zoe", "x", true)), Err(RejectionCode::Invalid));
        let delete_private = change("kim", Change::DeleteSharedReport("mine".into()));
        assert_eq!(apply(&mut directory, delete_private), Err(RejectionCode::Invalid));

        let key = DocumentKey { kind: "Agent".into(), name: "kim".into(), tenant: String::new() };
        let removal = PutDocuments {
            base_version: directory.version(),
            removals: vec![key],
            ..PutDocuments::default()
        };
        assert_eq!(apply(&mut directory, Kind::PutDocuments(removal)), Ok(()));
        assert_eq!(directory.preferences, PreferenceStore::default());
    }

    #[test]
    fn preferences_survive_a_snapshot_and_a_backup() {
        let mut directory = with_users(15);
        let settings = WallboardSettings { queues: vec!["sales".into()], thresholds: None };
        for kind in
            [save("kim", "mine", false), change("lee", Change::SetWallboard(settings.clone()))]
        {
            assert_eq!(apply(&mut directory, kind), Ok(()));
        }
        let copy = Directory::restore(&directory.save()).expect("the snapshot is valid");
        assert_eq!(copy.preferences, directory.preferences);

        let snapshot = directory.begin_backup(|_| String::new()).finish();
        let mut restored = at_cluster_version(15);
        let restore = RestoreDirectory { snapshot, ..RestoreDirectory::default() };
        assert_eq!(apply(&mut restored, Kind::Restore(restore)), Ok(()));
        assert_eq!(names(&restored, "", "kim"), ["kim/mine"]);
        assert_eq!(restored.wallboard_settings(TenantName::DEFAULT, "lee"), Some(settings));
    }

    #[test]
    fn limits_and_the_cluster_version_are_enforced() {
        let refused = apply(&mut with_users(14), save("kim", "early", false));
        assert_eq!(refused, Err(RejectionCode::WrongState));

        let mut directory = with_users(15);
        for number in 0..REPORTS_PER_USER_MAX {
            for user in ["kim", "lee"] {
                assert_eq!(apply(&mut directory, save(user, &number.to_string(), true)), Ok(()));
            }
        }
        let full = Err(RejectionCode::LimitReached);
        assert_eq!(apply(&mut directory, save("kim", "more", false)), full);
        assert_eq!(
            apply(&mut directory, save("kim", "0", true)),
            Ok(()),
            "replacing needs no room"
        );
        assert_eq!(apply(&mut directory, save("max", "more", true)), full);
        assert_eq!(apply(&mut directory, save("max", "more", false)), Ok(()));
        let huge =
            SavedReport { query: "x".repeat(BYTES_PER_TENANT_MAX), ..SavedReport::default() };
        assert_eq!(apply(&mut directory, change("max", Change::SaveReport(huge))), full);
    }
}
