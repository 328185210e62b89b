//! Remembers when each Campaign and Inbox document was created.
//!
//! The history database uses that time to distinguish a campaign from a deleted one with the same
//! name, which may have been running. A mailbox is imported from that time if the database has no
//! cursor for it, as after a restore.

use std::{collections::BTreeMap, mem::take};

use api_types::TenantName;
use proto::v1::{CampaignCreationRow, Document, document};

use super::Directory;

/// The creation times of one kind of document in Unix milliseconds, by tenant and name.
#[derive(Debug, Default, Clone, PartialEq)]
pub(super) struct CreationTimes(BTreeMap<(TenantName, String), u64>);

impl CreationTimes {
    pub(super) fn save(&self) -> Vec<CampaignCreationRow> {
        let rows = self.0.iter().map(|((tenant, name), &created_ms)| CampaignCreationRow {
            tenant: tenant.wire_name().to_owned(),
            name: name.clone(),
            created_ms,
        });
        rows.collect()
    }

    pub(super) fn restore(rows: &mut Vec<CampaignCreationRow>) -> Self {
        let rows = take(rows).into_iter();
        Self(
            rows.map(|row| ((TenantName::new(&row.tenant).into_owned(), row.name), row.created_ms))
                .collect(),
        )
    }

    /// Forgets a deleted tenant.
    pub(super) fn remove_tenant(&mut self, tenant: TenantName<&str>) {
        self.0.retain(|key, _| key.0.as_ref() != tenant);
    }
}

impl Directory {
    /// Returns the creation times of the campaigns of a tenant, by name.
    pub fn campaign_creation_times(&self, tenant: TenantName<&str>) -> Vec<(String, u64)> {
        let rows = self.campaigns.0.range((tenant.into_owned(), String::new())..);
        rows.take_while(|((owner, _), _)| owner.as_ref() == tenant)
            .map(|((_, name), created_ms)| (name.clone(), *created_ms))
            .collect()
    }

    /// Returns when an inbox was created, or `None` if it does not exist.
    pub fn inbox_creation_time(&self, tenant: TenantName<&str>, name: &str) -> Option<u64> {
        self.inboxes.0.get(&(tenant.into_owned(), name.to_owned())).copied()
    }

    /// Records the creation or the deletion of a document, if it is a Campaign or an Inbox.
    pub(super) fn track_creation_time(&mut self, changed: &Document) {
        let (times, kind, name) = match &changed.kind {
            Some(document::Kind::Campaign(it)) => (&mut self.campaigns, "Campaign", &it.name),
            Some(document::Kind::Inbox(it)) => (&mut self.inboxes, "Inbox", &it.name),
            _ => return,
        };
        let key = (TenantName::new(&changed.tenant).into_owned(), name.clone());
        if self.documents.find(kind, &changed.tenant, name).is_some() {
            times.0.entry(key).or_insert(self.at_ms);
        } else {
            times.0.remove(&key);
        }
    }
}

#[cfg(test)]
mod tests {
    use proto::v1::{
        Campaign, DirectoryEntry, DocumentKey, Inbox, PutDocuments, directory_entry::Kind,
    };

    use super::*;
    use crate::directory::tests::at_cluster_version;

    fn upsert(calls_max: u32) -> PutDocuments {
        let campaign = Campaign { name: "renewals".into(), calls_max, ..Campaign::default() };
        let kind = Some(document::Kind::Campaign(Box::new(campaign)));
        PutDocuments {
            upserts: vec![Document { kind, ..Document::default() }],
            ..Default::default()
        }
    }

    fn change(directory: &mut Directory, at_ms: u64, put: PutDocuments) {
        let put = PutDocuments { base_version: directory.version(), ..put };
        let entry = DirectoryEntry { at_ms, id: None, kind: Some(Kind::PutDocuments(put)) };
        directory.apply(entry).expect("the change is accepted");
    }

    #[test]
    fn every_inbox_of_a_change_gets_a_creation_time() {
        let mut directory = at_cluster_version(15);
        let upserts = ["sales", "support"].map(|name| {
            let inbox = Inbox { name: name.into(), ..Inbox::default() };
            Document { kind: Some(document::Kind::Inbox(inbox.into())), ..Document::default() }
        });
        change(&mut directory, 100, PutDocuments { upserts: upserts.into(), ..Default::default() });

        let restored = Directory::restore(&directory.save()).expect("the snapshot is valid");
        for name in ["sales", "support"] {
            assert_eq!(restored.inbox_creation_time(TenantName::DEFAULT, name), Some(100));
        }
    }

    #[test]
    fn campaign_creation_time_survives_changes_and_snapshots_but_not_a_deletion() {
        let mut directory = at_cluster_version(14);
        change(&mut directory, 100, upsert(1));
        change(&mut directory, 200, upsert(2));
        let restored = Directory::restore(&directory.save()).expect("the snapshot is valid");
        assert_eq!(
            restored.campaign_creation_times(TenantName::DEFAULT),
            [("renewals".to_owned(), 100)]
        );
        assert_eq!(restored.campaign_creation_times(TenantName::new("acme")), []);

        let key =
            DocumentKey { kind: "Campaign".into(), name: "renewals".into(), tenant: String::new() };
        change(&mut directory, 300, PutDocuments { removals: vec![key], ..Default::default() });
        assert_eq!(directory.campaign_creation_times(TenantName::DEFAULT), []);
        change(&mut directory, 400, upsert(2));
        assert_eq!(
            directory.campaign_creation_times(TenantName::DEFAULT),
            [("renewals".to_owned(), 400)]
        );
    }
}
