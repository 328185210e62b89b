//! Remembers what provisioning has changed since the last other configuration change.
//!
//! A client can apply a change on the condition that the configuration is still at a base version.
//! While an identity provider sends thousands of users, no version lasts that long. So provisioning
//! counts as a conflict only for the documents that it has changed.
//!
//! The record is local to each node. It is not part of the replicated state or of Raft snapshots.

use config::ConfigKey;
use imbl::OrdMap;

/// An unbroken series of configuration versions that provisioning has made. A clone is cheap.
#[derive(Debug, Default, Clone)]
pub struct ProvisionedChanges {
    /// The version before the series.
    base: u64,
    /// The last version of the series.
    latest: u64,
    /// The version that last changed each document.
    changed_at: OrdMap<ConfigKey, u64>,
}

impl ProvisionedChanges {
    /// Records that provisioning has changed a document in `version`. A gap starts a new series.
    pub(super) fn add(&mut self, key: ConfigKey, version: u64) {
        if version > self.latest + 1 || self.latest == 0 {
            *self = Self { base: version.saturating_sub(1), ..Self::default() };
        }
        self.latest = version;
        self.changed_at.insert(key, version);
    }

    /// Returns whether provisioning has made every version after `base`, up to `current`.
    #[must_use]
    pub fn covers(&self, base: u64, current: u64) -> bool {
        self.latest == current && (self.base..=current).contains(&base)
    }

    /// Returns whether provisioning has changed a document after a version of the series.
    #[must_use]
    pub fn has_changed(&self, key: &ConfigKey, base: u64) -> bool {
        self.changed_at.get(key).is_some_and(|version| *version > base)
    }
}

/// Any two records compare as equal, because they must not affect comparisons between replicas.
impl PartialEq for ProvisionedChanges {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}
