//! Stores the keys that encrypt each tenant's call recordings. Nodes cannot use them, because the
//! private keys are encrypted with a master key that only workers have.
//!
//! Only a tenant's deletion removes a version, because a gateway's spool or a backup of the database may need it.
//! A key is bound to its tenant's number, which is permanent and which a restore preserves.
//! The recording store has a copy of each version, from which a restored cluster adds those it lacks.

use std::collections::BTreeMap;

use api_types::TenantName;
use cluster_version::Feature;
use proto::v1::{
    ChangeRecordingKeys, DirectorySnapshot, RecordingKey, RecordingPublicKey, Rejection,
    RejectionCode, TenantRecordingKeys, change_recording_keys::Change,
};

use super::{Directory, reject};

/// Maximum number of versions of a tenant's key. Every task for a worker carries all of them.
const VERSIONS_MAX: usize = 256;
/// Maximum size of one encoded version in bytes.
const KEY_BYTES_MAX: usize = 512;

/// The keys by tenant number. Every entry has at least one version.
#[derive(Debug, Default, Clone, PartialEq)]
pub(super) struct RecordingKeyStore(BTreeMap<u32, TenantRecordingKeys>);

/// A tenant with the versions of its recording key.
#[derive(Debug, Clone, PartialEq)]
pub struct RecordingTenant {
    /// The tenant's name.
    pub name: TenantName,
    /// The tenant's number.
    pub number: u32,
    /// All versions, oldest first. The list is empty if the tenant has never recorded.
    pub keys: Vec<RecordingKey>,
    /// The version with which all data keys were wrapped when the last rotation finished.
    pub rewrapped_version: u32,
}

impl RecordingTenant {
    /// Returns the newest version, or 0 if the tenant has no key.
    pub fn active_version(&self) -> u32 {
        self.keys.last().map_or(0, key_version)
    }
}

impl RecordingKeyStore {
    pub(super) fn save(&self) -> Vec<TenantRecordingKeys> {
        self.0.values().cloned().collect()
    }

    pub(super) fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let rows = std::mem::take(&mut snapshot.recording_keys).into_iter();
        Self(rows.filter(|row| !row.keys.is_empty()).map(|row| (row.tenant, row)).collect())
    }

    /// Returns each tenant's newest public key.
    pub(super) fn public_keys(&self) -> Vec<RecordingPublicKey> {
        self.0.values().filter_map(|row| row.keys.last()?.public.clone()).collect()
    }

    fn add(&mut self, tenant: u32, key: RecordingKey) -> Result<(), Rejection> {
        let count = self.0.get(&tenant).map_or(0, |row| row.keys.len());
        if !is_valid(tenant, &key) {
            return Err(invalid_key());
        }
        if usize::try_from(key_version(&key)) != Ok(count + 1) {
            let why = "the recording key was changed at the same time; check `cordctl recording \
                       key list`";
            return Err(reject(RejectionCode::Stale, why));
        }
        if count >= VERSIONS_MAX {
            let why = format!(
                "the tenant's recording key has the maximum of {VERSIONS_MAX} versions; you can \
                 still change the master key with `cordctl recording key reencrypt`"
            );
            return Err(reject(RejectionCode::LimitReached, &why));
        }
        let first = || TenantRecordingKeys { tenant, keys: Vec::new(), rewrapped_version: 1 };
        self.0.entry(tenant).or_insert_with(first).keys.push(key);
        Ok(())
    }

    /// Replaces the encrypted private keys. A rotation may have added versions in the meantime.
    fn reencrypt(&mut self, tenant: u32, keys: Vec<RecordingKey>) -> Result<(), Rejection> {
        let stored = &mut self.0.get_mut(&tenant).ok_or_else(invalid_key)?.keys;
        let is_same_pair = |(new, old): (&RecordingKey, &RecordingKey)| {
            is_valid(tenant, new) && new.public == old.public
        };
        if keys.len() > stored.len() || !keys.iter().zip(stored.iter()).all(is_same_pair) {
            return Err(invalid_key());
        }
        stored.iter_mut().zip(keys).for_each(|(old, new)| *old = new);
        Ok(())
    }

    fn finish_rotation(&mut self, tenant: u32, version: u32) -> Result<(), Rejection> {
        let has_version = |row: &&mut TenantRecordingKeys| {
            row.keys.last().is_some_and(|newest| version <= key_version(newest))
        };
        let row = self.0.get_mut(&tenant).filter(has_version).ok_or_else(invalid_key)?;
        row.rewrapped_version = row.rewrapped_version.max(version);
        Ok(())
    }

    /// Forgets a deleted tenant.
    pub(super) fn remove_tenant(&mut self, tenant: u32) {
        self.0.remove(&tenant);
    }
}

impl Directory {
    /// Returns whether any tenant has a recording key.
    pub fn has_recording_keys(&self) -> bool {
        !self.recording_keys.0.is_empty()
    }

    /// Returns the tenant with this name.
    pub fn recording_tenant(&self, name: TenantName<&str>) -> Option<RecordingTenant> {
        let number = self.tenants().find(|row| row.tenant_name() == name)?.number;
        let stored = self.recording_keys.0.get(&number).cloned().unwrap_or_default();
        let TenantRecordingKeys { keys, rewrapped_version, .. } = stored;
        Some(RecordingTenant { name: name.into_owned(), number, keys, rewrapped_version })
    }

    /// Returns the name and the stored keys of each tenant that has a recording key.
    pub fn recording_keys(&self) -> impl Iterator<Item = (TenantName<&str>, &TenantRecordingKeys)> {
        self.tenants()
            .filter_map(|row| Some((row.tenant_name(), self.recording_keys.0.get(&row.number)?)))
    }

    pub(super) fn change_recording_keys(
        &mut self,
        ChangeRecordingKeys { tenant, change }: ChangeRecordingKeys,
    ) -> Result<(), Rejection> {
        let why = "call recording needs cluster version 14: run `cordctl upgrade finish`";
        self.require(Feature::CallRecording, why)?;
        if self.tenants().all(|row| row.number != tenant) {
            return Err(reject(RejectionCode::Invalid, "there is no such tenant"));
        }
        match change.ok_or_else(invalid_key)? {
            Change::Add(key) => {
                self.recording_keys.add(tenant, key)?;
                // Counting the change sends the new public key to the gateways.
                self.changes += 1;
                Ok(())
            }
            Change::Reencrypt(list) => self.recording_keys.reencrypt(tenant, list.keys),
            Change::FinishRotation(version) => self.recording_keys.finish_rotation(tenant, version),
        }
    }
}

/// Returns the version of a key.
pub fn key_version(key: &RecordingKey) -> u32 {
    key.public.as_ref().map_or(0, |public| public.version)
}

fn is_valid(tenant: u32, key: &RecordingKey) -> bool {
    key.public.as_ref().is_some_and(|public| public.tenant == tenant && !public.key.is_empty())
        && !key.encrypted_private_key.is_empty()
        && prost::Message::encoded_len(key) <= KEY_BYTES_MAX
}

fn invalid_key() -> Rejection {
    let why = "the recording key does not match the tenant's stored keys; check that all workers \
               run this release";
    reject(RejectionCode::Invalid, why)
}

#[cfg(test)]
mod tests {
    use proto::v1::{DirectoryEntry, RestoreDirectory, directory_entry::Kind};

    use super::*;
    use crate::directory::tests::{at_cluster_version, put, tenant};

    fn key(tenant: u32, version: u32, master: &str) -> RecordingKey {
        RecordingKey {
            public: Some(RecordingPublicKey { tenant, version, key: vec![7; 32] }),
            encrypted_private_key: master.as_bytes().to_vec(),
            master_key_id: master.to_owned(),
            created_at_ms: 5,
        }
    }

    fn apply(directory: &mut Directory, kind: Kind) -> Result<(), RejectionCode> {
        let entry = DirectoryEntry { at_ms: 9, id: None, kind: Some(kind) };
        directory.apply(entry).map_err(|rejection| rejection.code())
    }

    fn change(tenant: u32, change: Change) -> Kind {
        Kind::ChangeRecordingKeys(ChangeRecordingKeys { tenant, change: Some(change) })
    }

    fn add(tenant: u32, version: u32) -> Kind {
        change(tenant, Change::Add(key(tenant, version, "old")))
    }

    fn main(directory: &Directory) -> RecordingTenant {
        directory.recording_tenant(TenantName::DEFAULT).expect("the default tenant exists")
    }

    #[test]
    fn versions_are_added_in_order_and_gateways_get_the_newest() {
        assert_eq!(apply(&mut at_cluster_version(13), add(1, 1)), Err(RejectionCode::WrongState));
        let mut directory = at_cluster_version(14);
        assert_eq!(apply(&mut directory, add(9, 1)), Err(RejectionCode::Invalid));
        let foreign = change(1, Change::Add(key(2, 1, "old")));
        assert_eq!(apply(&mut directory, foreign), Err(RejectionCode::Invalid));
        assert_eq!(apply(&mut directory, add(1, 2)), Err(RejectionCode::Stale));
        assert!(!directory.has_recording_keys());

        assert_eq!(apply(&mut directory, add(1, 1)), Ok(()));
        assert_eq!(apply(&mut directory, add(1, 1)), Err(RejectionCode::Stale));
        let revision = directory.revision();
        assert_eq!(apply(&mut directory, add(1, 2)), Ok(()));
        let newest: Vec<_> = key(1, 2, "old").public.into_iter().collect();
        for view in [directory.view(&[]), directory.view_since(revision, &[])] {
            let view = view.expect("the cluster is bootstrapped");
            assert_eq!((view.names_only, &view.recording_keys), (false, &newest));
        }

        for version in 3..=256 {
            assert_eq!(apply(&mut directory, add(1, version)), Ok(()));
        }
        assert_eq!(apply(&mut directory, add(1, 257)), Err(RejectionCode::LimitReached));
    }

    #[test]
    fn an_unfinished_rotation_survives_a_snapshot() {
        let mut directory = at_cluster_version(14);
        (1..=3).for_each(|version| assert_eq!(apply(&mut directory, add(1, version)), Ok(())));
        assert_eq!(apply(&mut directory, change(1, Change::FinishRotation(2))), Ok(()));
        assert_eq!(apply(&mut directory, change(1, Change::FinishRotation(1))), Ok(()));
        let too_new = change(1, Change::FinishRotation(4));
        assert_eq!(apply(&mut directory, too_new), Err(RejectionCode::Invalid));
        let restored = Directory::restore(&directory.save()).expect("the snapshot is valid");
        assert_eq!(restored, directory);
        assert_eq!((main(&restored).rewrapped_version, main(&restored).active_version()), (2, 3));
    }

    #[test]
    fn reencryption_cannot_replace_a_key_pair_or_drop_a_version() {
        let reencrypt =
            |keys| change(1, Change::Reencrypt(TenantRecordingKeys { keys, ..Default::default() }));
        let mut directory = at_cluster_version(14);
        (1..=2).for_each(|version| assert_eq!(apply(&mut directory, add(1, version)), Ok(())));
        let out_of_order = reencrypt(vec![key(1, 2, "new")]);
        assert_eq!(apply(&mut directory, out_of_order), Err(RejectionCode::Invalid));
        assert_eq!(apply(&mut directory, reencrypt(vec![key(1, 1, "new")])), Ok(()));
        assert_eq!(main(&directory).keys, [key(1, 1, "new"), key(1, 2, "old")]);
    }

    #[test]
    fn a_restore_keeps_each_key_with_its_tenant_and_never_overwrites_one() {
        let mut saved = at_cluster_version(14);
        let tenants = vec![tenant("zeta", ""), tenant("acme", "")];
        saved.apply(put(saved.version(), tenants)).expect("the tenants are created");
        let name = TenantName::new("acme");
        let acme = saved.recording_tenant(name).expect("the tenant exists").number;
        assert_eq!(apply(&mut saved, add(acme, 1)), Ok(()));
        let snapshot = saved.begin_backup(|_| String::new()).finish();
        let restore = Kind::Restore(RestoreDirectory { snapshot, ..RestoreDirectory::default() });

        let mut restored = at_cluster_version(14);
        assert_eq!(apply(&mut restored, restore.clone()), Ok(()));
        assert_eq!(restored.recording_tenant(name), saved.recording_tenant(name));
        assert_eq!(
            restored.recording_keys().map(|(name, _)| name.wire_name()).collect::<Vec<_>>(),
            ["acme"]
        );

        let mut in_use = at_cluster_version(14);
        assert_eq!(apply(&mut in_use, add(1, 1)), Ok(()));
        assert_eq!(apply(&mut in_use, restore), Err(RejectionCode::WrongState));
    }
}
