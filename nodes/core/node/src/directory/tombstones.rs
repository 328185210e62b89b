//! Stores the tombstones of `cordctl forget`. Every node replicates the directory, so a node that
//! was down learns from them what it must erase.

use std::sync::Arc;

use api_types::TenantName;
use cluster_version::Feature;
use proto::v1::{Rejection, Tombstone};

use super::Directory;

/// The number of calls and audio files that a tenant's tombstones may name. The oldest tombstones
/// are dropped beyond it.
const ITEMS_PER_TENANT_MAX: usize = 50_000;

/// The names of the erased audio files, with the time of their latest erasure.
pub type ErasedAudio = imbl::OrdMap<String, u64>;

/// The tombstones of all tenants. Cloning is cheap.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct Tombstones {
    /// The tombstones, oldest first.
    list: Arc<Vec<Arc<Tombstone>>>,
    audio: ErasedAudio,
}

impl Tombstones {
    pub(super) fn restore(saved: Vec<Tombstone>) -> Self {
        let mut tombstones = Self::default();
        saved.into_iter().for_each(|tombstone| tombstones.push(Arc::new(tombstone)));
        tombstones
    }

    /// Returns the tombstones, oldest first.
    pub fn list(&self) -> &[Arc<Tombstone>] {
        &self.list
    }

    pub const fn audio(&self) -> &ErasedAudio {
        &self.audio
    }

    fn push(&mut self, tombstone: Arc<Tombstone>) {
        for name in &tombstone.audio_files {
            self.audio.insert(name.clone(), tombstone.at_ms);
        }
        Arc::make_mut(&mut self.list).push(tombstone);
    }

    /// Drops a tenant's oldest tombstones until the others are within the limit. The newest one is
    /// always kept.
    fn trim(&mut self, tenant_key: &str) {
        let size = |it: &Tombstone| (it.calls.len() + it.audio_files.len()).max(1);
        let own = self.list.iter().filter(|it| it.tenant == tenant_key);
        let (mut total, last) = (own.map(|it| size(it)).sum::<usize>(), self.list.len() - 1);
        let (audio, mut position) = (&mut self.audio, 0);
        Arc::make_mut(&mut self.list).retain(|it| {
            let is_dropped =
                total > ITEMS_PER_TENANT_MAX && it.tenant == tenant_key && position < last;
            position += 1;
            if is_dropped {
                total -= size(it);
                for name in &it.audio_files {
                    if audio.get(name) == Some(&it.at_ms) {
                        audio.remove(name);
                    }
                }
            }
            !is_dropped
        });
    }
}

impl Directory {
    /// Returns the erasures that the nodes and the database must apply.
    pub const fn tombstones(&self) -> &Tombstones {
        &self.tombstones
    }

    pub(super) fn add_tombstone(&mut self, tombstone: Tombstone) -> Result<(), Rejection> {
        let why = "erasure needs cluster version 14: run `cordctl upgrade finish`";
        self.require(Feature::Erasure, why)?;
        // Times must increase, because nodes recognise dropped tombstones by their age.
        let after_ms = self.tombstones.list.last().map_or(0, |last| last.at_ms.saturating_add(1));
        let at_ms = tombstone.at_ms.max(self.at_ms).max(after_ms);
        let tenant = tombstone.tenant.clone();
        self.journal.erase_buffered_sms(TenantName::new(&tenant).display_name(), &tombstone.calls);
        self.tombstones.push(Arc::new(Tombstone { at_ms, ..tombstone }));
        self.tombstones.trim(&tenant);
        self.erase_idempotent_results(TenantName::new(&tenant));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proto::v1::{DirectoryEntry, ErasedCall, directory_entry::Kind};

    use super::*;
    use crate::directory::tests::at_cluster_version;

    fn entry(id: u64, tenant: &str, calls: usize) -> DirectoryEntry {
        let tombstone = Tombstone {
            id,
            tenant: tenant.to_owned(),
            at_ms: 0,
            calls: vec![ErasedCall::default(); calls],
            audio_files: vec![format!("audio{id}")],
            is_whole_tenant: false,
        };
        DirectoryEntry { at_ms: 9_000, id: None, kind: Some(Kind::AddTombstone(tombstone)) }
    }

    #[test]
    fn tombstones_are_limited_per_tenant_and_left_out_of_backups() {
        at_cluster_version(13).apply(entry(1, "", 1)).expect_err("version 13 has no tombstones");
        let mut directory = at_cluster_version(14);
        for (id, tenant, calls) in
            [(1, "acme", 1), (2, "", 2), (3, "", 1), (4, "", ITEMS_PER_TENANT_MAX - 3)]
        {
            directory.apply(entry(id, tenant, calls)).expect("the entry is accepted");
        }
        let tombstones = directory.tombstones();
        let kept: Vec<_> = tombstones.list().iter().map(|it| (it.id, it.at_ms)).collect();
        assert_eq!(kept, [(1, 9_000), (3, 9_002), (4, 9_003)]);
        assert_eq!(tombstones.audio().keys().collect::<Vec<_>>(), ["audio1", "audio3", "audio4"]);
        let restore = |bytes: &[u8]| Directory::restore(bytes).expect("the snapshot is valid");
        assert_eq!(restore(&directory.save()).tombstones(), tombstones);
        let backup = directory.begin_backup(|_| String::new()).finish();
        assert!(restore(&backup).tombstones().list().is_empty());
    }
}
