//! Remembers when each Webhook document was created. A webhook receives no earlier events, however
//! long they waited for the history database. The time also distinguishes a webhook from a deleted
//! one with the same name.

use std::collections::BTreeMap;

use api_types::TenantName;
use proto::v1::{
    DirectorySnapshot, Document, SecretRow, Webhook, WebhookRow, WebhookSubscription, document,
};

use super::Directory;

/// The creation times in Unix milliseconds, by tenant and name.
#[derive(Debug, Default, Clone, PartialEq)]
pub(super) struct WebhookRegistry(BTreeMap<(TenantName, String), u64>);

/// A Webhook document and its identity in the history database.
#[derive(Debug, Clone, PartialEq)]
pub struct ConfiguredWebhook {
    /// The webhook's identity and events, as the outbox needs them.
    pub subscription: WebhookSubscription,
    /// The webhook's configuration.
    pub document: Webhook,
    /// The `Authorization` header, which may have been entered for an earlier URL.
    pub authorization: Option<SecretRow>,
}

impl WebhookRegistry {
    pub(super) fn save(&self) -> Vec<WebhookRow> {
        let rows = self.0.iter().map(|((tenant, name), &created_ms)| WebhookRow {
            tenant: tenant.wire_name().to_owned(),
            name: name.clone(),
            created_ms,
        });
        rows.collect()
    }

    pub(super) fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let rows = std::mem::take(&mut snapshot.webhooks).into_iter();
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
    /// Returns whether any tenant has a webhook.
    pub fn has_webhooks(&self) -> bool {
        !self.webhooks.0.is_empty()
    }

    /// Returns the webhooks of one tenant or of all tenants.
    pub fn webhooks(&self, tenant: Option<TenantName<&str>>) -> Vec<ConfiguredWebhook> {
        let first = (tenant.unwrap_or_default().into_owned(), String::new());
        let keys = self.webhooks.0.range(first..).map(|(key, _)| key);
        keys.take_while(|(owner, _)| tenant.is_none_or(|tenant| owner.as_ref() == tenant))
            .filter_map(|(owner, name)| self.webhook(owner.as_ref(), name))
            .collect()
    }

    /// Returns one webhook of a tenant.
    pub fn webhook(&self, tenant: TenantName<&str>, name: &str) -> Option<ConfiguredWebhook> {
        let document = self.webhook_document(tenant.wire_name(), name)?.clone();
        let key = (tenant.into_owned(), name.to_owned());
        let created_ms = *self.webhooks.0.get(&key)?;
        let (events, queues) = (document.events.clone(), document.queues.clone());
        let authorization = self.webhook_authorization(tenant.wire_name(), name).cloned();
        let tenant = tenant.wire_name().to_owned();
        let subscription = WebhookSubscription { tenant, name: key.1, events, queues, created_ms };
        Some(ConfiguredWebhook { subscription, document, authorization })
    }

    /// Records the creation or the deletion of a document, if it is a Webhook.
    pub(super) fn track_webhook(&mut self, changed: &Document) {
        let Some(document::Kind::Webhook(webhook)) = &changed.kind else { return };
        let key = (TenantName::new(&changed.tenant).into_owned(), webhook.name.clone());
        if self.webhook_document(&changed.tenant, &webhook.name).is_some() {
            self.webhooks.0.entry(key).or_insert(self.at_ms);
        } else {
            self.webhooks.0.remove(&key);
            self.remove_webhook_authorization(&changed.tenant, &webhook.name);
        }
    }

    pub(super) fn webhook_document(&self, tenant_key: &str, name: &str) -> Option<&Webhook> {
        match &self.documents.find("Webhook", tenant_key, name)?.kind {
            Some(document::Kind::Webhook(webhook)) => Some(webhook),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use proto::v1::{DirectoryEntry, DocumentKey, PutDocuments, directory_entry::Kind};

    use super::*;
    use crate::directory::tests::{at_cluster_version, tenant};

    fn webhook(tenant: &str, url: &str) -> Document {
        let webhook = Webhook { name: "crm".into(), url: url.into(), ..Webhook::default() };
        let kind = Some(document::Kind::Webhook(webhook));
        Document { kind, tenant: tenant.into(), ..Document::default() }
    }

    fn change(directory: &mut Directory, at_ms: u64, put: PutDocuments) {
        let put = PutDocuments { base_version: directory.version(), ..put };
        let entry = DirectoryEntry { at_ms, id: None, kind: Some(Kind::PutDocuments(put)) };
        directory.apply(entry).expect("the change is accepted");
    }

    fn created(directory: &Directory, tenant: Option<&str>) -> Vec<u64> {
        directory
            .webhooks(tenant.map(TenantName::new))
            .iter()
            .map(|it| it.subscription.created_ms)
            .collect()
    }

    #[test]
    fn creation_time_survives_changes_and_snapshots_but_not_a_deletion() {
        let upsert = |upserts| PutDocuments { upserts, ..PutDocuments::default() };
        let mut directory = at_cluster_version(14);
        change(&mut directory, 100, upsert(vec![tenant("acme", ""), webhook("acme", "a")]));
        change(&mut directory, 200, upsert(vec![webhook("", "a"), webhook("acme", "b")]));
        assert_eq!(created(&directory, None), [200, 100]);
        assert_eq!(created(&directory, Some("")), [200]);
        let restored = Directory::restore(&directory.save()).expect("the snapshot is valid");
        assert_eq!(restored.webhooks(None), directory.webhooks(None));

        let key = DocumentKey { kind: "Webhook".into(), name: "crm".into(), tenant: "acme".into() };
        change(&mut directory, 300, PutDocuments { removals: vec![key], ..upsert(Vec::new()) });
        assert_eq!(created(&directory, None), [200]);
        change(&mut directory, 400, upsert(vec![webhook("acme", "b")]));
        assert_eq!(created(&directory, Some("acme")), [400]);
    }
}
