//! Stores the drafts of IVR flows. They are no part of the configuration, so no shard or gateway
//! learns of them.

use std::{collections::BTreeMap, sync::Arc};

use api_types::TenantName;
use cluster_version::Feature;
use config::draft_bytes;
use proto::v1::{ChangeFlowDraft, DirectorySnapshot, FlowDraft, Rejection, RejectionCode};

use super::{Directory, reject};

/// Maximum number of drafts per tenant.
const DRAFTS_MAX: usize = 100;
/// Maximum size of all drafts of a tenant.
const TENANT_BYTES_MAX: usize = 4 << 20;

/// The message for a request whose `etag` is outdated.
pub const DRAFT_CHANGED: &str =
    "another client has saved, published or discarded the draft; read it again and retry";

/// The drafts, by the tenant's wire name and the flow's name.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct FlowDrafts(BTreeMap<(String, String), Arc<FlowDraft>>);

impl FlowDrafts {
    pub(super) fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let drafts = std::mem::take(&mut snapshot.flow_drafts).into_iter();
        Self(drafts.map(|it| ((it.tenant.clone(), it.flow.clone()), Arc::new(it))).collect())
    }

    pub fn get(&self, tenant: TenantName<&str>, flow: &str) -> Option<&Arc<FlowDraft>> {
        self.0.get(&(tenant.wire_name().to_owned(), flow.to_owned()))
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Arc<FlowDraft>> {
        self.0.values()
    }

    /// Returns a tenant's drafts, sorted by the names of their flows.
    pub fn of_tenant<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
    ) -> impl Iterator<Item = &'a FlowDraft> {
        let first = (tenant.wire_name().to_owned(), String::new());
        let drafts = self.0.range(first..).map(|(_, draft)| &**draft);
        drafts.take_while(move |draft| draft.tenant == tenant.wire_name())
    }

    /// Forgets a deleted tenant.
    pub(super) fn remove_tenant(&mut self, tenant: &str) {
        self.0.retain(|key, _| key.0 != tenant);
    }
}

impl Directory {
    /// Returns the drafts of all tenants.
    pub const fn flow_drafts(&self) -> &FlowDrafts {
        &self.flow_drafts
    }

    pub(super) fn change_flow_draft(&mut self, change: ChangeFlowDraft) -> Result<(), Rejection> {
        let why = "drafts of IVR flows require cluster version 15; run `cordctl upgrade finish`";
        self.require(Feature::FlowDrafts, why)?;
        let draft = FlowDraft { saved_at_ms: self.at_ms, ..change.draft.unwrap_or_default() };
        let key = (draft.tenant.clone(), draft.flow.clone());
        let stored_etag = self.flow_drafts.0.get(&key).map_or("", |stored| stored.etag.as_str());
        if stored_etag != change.previous_etag {
            return Err(reject(RejectionCode::WrongState, DRAFT_CHANGED));
        }

        if draft.documents.is_empty() {
            self.flow_drafts.0.remove(&key);
        } else {
            self.check_room_for(&draft)?;
            self.flow_drafts.0.insert(key, Arc::new(draft));
        }
        Ok(())
    }

    fn check_room_for(&self, draft: &FlowDraft) -> Result<(), Rejection> {
        if !self.tenants().any(|row| row.tenant_name().wire_name() == draft.tenant) {
            let why = "the tenant does not exist; run `cordctl tenant list` to see the tenants";
            return Err(reject(RejectionCode::Invalid, why));
        }
        // The check above admits only wire names, so the conversion does not change the text.
        let drafts = self.flow_drafts.of_tenant(TenantName::new(&draft.tenant));
        let others = drafts.filter(|it| it.flow != draft.flow);
        let sizes: Vec<usize> =
            others.chain([draft]).map(|it| draft_bytes(&it.documents)).collect();
        if sizes.len() > DRAFTS_MAX || sizes.iter().sum::<usize>() > TENANT_BYTES_MAX {
            let why = format!(
                "a tenant may have {DRAFTS_MAX} drafts of IVR flows, with {} MiB in total; publish \
                 or discard another draft first",
                TENANT_BYTES_MAX >> 20
            );
            return Err(reject(RejectionCode::LimitReached, &why));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proto::v1::{DirectoryEntry, DraftDocument, RestoreDirectory, directory_entry::Kind};

    use super::*;
    use crate::directory::tests::{at_cluster_version, put, tenant};

    fn draft(flow: &str, etag: &str, bytes: usize) -> FlowDraft {
        let document = DraftDocument { json: "x".repeat(bytes), ..DraftDocument::default() };
        let (flow, etag) = (flow.to_owned(), etag.to_owned());
        FlowDraft { flow, etag, documents: vec![document], ..FlowDraft::default() }
    }

    fn apply(directory: &mut Directory, kind: Kind) -> Result<(), RejectionCode> {
        let entry = DirectoryEntry { at_ms: 9, id: None, kind: Some(kind) };
        directory.apply(entry).map_err(|rejection| rejection.code())
    }

    fn save(directory: &mut Directory, draft: FlowDraft, etag: &str) -> Result<(), RejectionCode> {
        let change = ChangeFlowDraft { draft: Some(draft), previous_etag: etag.to_owned() };
        apply(directory, Kind::ChangeFlowDraft(change))
    }

    #[test]
    fn draft_changes_only_with_its_current_etag() {
        let mut directory = at_cluster_version(15);
        let versions = (directory.version(), directory.view_version());
        assert_eq!(save(&mut directory, draft("front", "a", 1), ""), Ok(()));
        assert_eq!(
            save(&mut directory, draft("front", "b", 1), ""),
            Err(RejectionCode::WrongState)
        );
        assert_eq!(save(&mut directory, draft("front", "b", 1), "a"), Ok(()));

        let removal = || FlowDraft { flow: "front".to_owned(), ..FlowDraft::default() };
        assert_eq!(save(&mut directory, removal(), "a"), Err(RejectionCode::WrongState));
        assert_eq!(save(&mut directory, removal(), "b"), Ok(()));
        assert_eq!(
            save(&mut directory, draft("front", "c", 1), "b"),
            Err(RejectionCode::WrongState)
        );
        assert_eq!(directory.flow_drafts, FlowDrafts::default());
        assert_eq!((directory.version(), directory.view_version()), versions);
    }

    #[test]
    fn each_tenant_has_its_own_limits() {
        let mut directory = at_cluster_version(15);
        for number in 0..DRAFTS_MAX {
            assert_eq!(save(&mut directory, draft(&number.to_string(), "a", 1), ""), Ok(()));
        }
        let full = Err(RejectionCode::LimitReached);
        assert_eq!(save(&mut directory, draft("more", "a", 1), ""), full);
        assert_eq!(save(&mut directory, draft("0", "b", TENANT_BYTES_MAX), "a"), full);
        assert_eq!(save(&mut directory, draft("0", "b", 2), "a"), Ok(()));

        let of_acme = || FlowDraft { tenant: "acme".to_owned(), ..draft("0", "a", 1) };
        assert_eq!(save(&mut directory, of_acme(), ""), Err(RejectionCode::Invalid));
        let version = directory.version();
        directory.apply(put(version, vec![tenant("acme", "")])).expect("the tenant is created");
        assert_eq!(save(&mut directory, of_acme(), ""), Ok(()));
        assert_eq!(directory.flow_drafts.of_tenant(TenantName::DEFAULT).count(), DRAFTS_MAX);
    }

    #[test]
    fn drafts_and_their_audio_are_in_snapshots_and_backups() {
        let mut directory = at_cluster_version(15);
        let recorded = FlowDraft { audio_files: vec!["aa".to_owned()], ..draft("front", "a", 1) };
        assert_eq!(save(&mut directory, recorded, ""), Ok(()));
        assert!(directory.required_audio().files.contains("aa"));
        assert!(directory.describe_prompt_audio().contains_key("aa"));
        let restored = Directory::restore(&directory.save()).expect("the snapshot is restored");
        assert_eq!(restored.flow_drafts, directory.flow_drafts);

        let snapshot = directory.begin_backup(|_| String::new()).finish();
        let mut new = at_cluster_version(15);
        let restore = Kind::Restore(RestoreDirectory { snapshot, ..RestoreDirectory::default() });
        assert_eq!(apply(&mut new, restore), Ok(()));
        assert_eq!(new.flow_drafts, directory.flow_drafts);
    }

    #[test]
    fn old_cluster_version_rejects_drafts() {
        let saved = save(&mut at_cluster_version(14), draft("front", "a", 1), "");
        assert_eq!(saved, Err(RejectionCode::WrongState));
    }
}
