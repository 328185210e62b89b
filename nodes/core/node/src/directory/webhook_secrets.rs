//! Stores the signing keys and `Authorization` headers of webhooks among the secrets (ADR 0131).
//!
//! A header's secret has a name that no document can refer to, so no HTTP lookup can send it
//! elsewhere. It also stores the origin of the URL for which it was entered.

use cluster_version::Feature;
use proto::v1::{
    Rejection, RejectionCode, SecretRow, SecretValue, SetWebhookSecret, set_webhook_secret::Secret,
};

use super::{Directory, reject};

impl Directory {
    pub(super) fn set_webhook_secret(&mut self, set: SetWebhookSecret) -> Result<(), Rejection> {
        let why = "webhook secrets require cluster version 15; run `cordctl upgrade finish`";
        self.require(Feature::WebhookSecrets, why)?;
        let SetWebhookSecret { tenant, webhook, by, secret } = set;
        let document = self.webhook_document(&tenant, &webhook).ok_or_else(|| {
            reject(RejectionCode::WrongState, "the webhook has been deleted; create it again")
        })?;
        let (key_name, origin) = (document.secret.clone(), config::webhook_origin(document));
        let row = SecretRow { tenant, by, ..SecretRow::default() };

        match secret {
            Some(Secret::SigningKey(key)) => self.set_signing_keys(key_name, key, row),
            Some(Secret::AdditionalSigningKey(key)) => {
                let stored = self.stored_secret(&row.tenant, &key_name).value.unwrap_or_default();
                let text = config::with_signing_key(&stored.text, &key.text);
                self.set_signing_keys(key_name, SecretValue { text, ..SecretValue::default() }, row)
            }
            Some(Secret::Authorization(value)) if value != SecretValue::default() => {
                let name = authorization_name(&webhook);
                self.store_secret(SecretRow { name, value: Some(value), origin, ..row })
            }
            Some(Secret::Authorization(_)) => {
                self.remove_webhook_authorization(&row.tenant, &webhook);
                Ok(())
            }
            None => Err(reject(RejectionCode::Invalid, "the request contains no secret")),
        }
    }

    pub(super) fn webhook_authorization(
        &self,
        tenant_key: &str,
        webhook: &str,
    ) -> Option<&SecretRow> {
        self.secrets.get(tenant_key, &authorization_name(webhook))
    }

    pub(super) fn remove_webhook_authorization(&mut self, tenant_key: &str, webhook: &str) {
        self.secrets.remove(tenant_key, &authorization_name(webhook));
    }

    /// Replaces a webhook's signing secret, unless that would change another document's secret.
    fn set_signing_keys(
        &mut self,
        name: String,
        keys: SecretValue,
        row: SecretRow,
    ) -> Result<(), Rejection> {
        let own = (row.tenant.as_str(), name.as_str());
        if config::secrets_in_use(&self.documents).filter(|used| *used == own).count() > 1 {
            let why = format!(
                "another document also uses the secret {name}; give the webhook a secret of its \
                 own, or change the shared one with `cordctl secret set`"
            );
            return Err(reject(RejectionCode::WrongState, &why));
        }
        self.store_secret(SecretRow { name, value: Some(keys), ..row })
    }
}

/// Returns the name of the secret that holds a webhook's `Authorization` header.
pub fn authorization_name(webhook: &str) -> String {
    format!("webhook:{webhook}:authorization")
}

#[cfg(test)]
mod tests {
    use api_types::TenantName;
    use proto::v1::{
        DirectoryEntry, Document, DocumentKey, PutDocuments, Webhook, directory_entry::Kind,
        document,
    };

    use super::*;
    use crate::directory::tests::{at_cluster_version, put};

    fn webhook(name: &str) -> Document {
        let (url, secret) = ("https://crm.example/calls".into(), "key".into());
        let webhook = Webhook { name: name.into(), url, secret, ..Webhook::default() };
        Document { kind: Some(document::Kind::Webhook(webhook)), ..Document::default() }
    }

    fn with_webhook(cluster_version: u32) -> Directory {
        let mut directory = at_cluster_version(cluster_version);
        directory.apply(put(directory.version(), vec![webhook("crm")])).expect("it is created");
        directory
    }

    fn set(directory: &mut Directory, kind: fn(SecretValue) -> Secret, text: &str) -> bool {
        let secret = Some(kind(SecretValue { text: text.into(), ..SecretValue::default() }));
        let set = SetWebhookSecret { webhook: "crm".into(), secret, ..SetWebhookSecret::default() };
        let kind = Some(Kind::SetWebhookSecret(set));
        directory.apply(DirectoryEntry { at_ms: 9, id: None, kind }).is_ok()
    }

    #[test]
    fn rotation_keeps_one_earlier_key_and_a_shared_secret_is_not_replaced() {
        let [a, b, c] = [1_u8, 2, 3].map(|byte| config::format_signing_key(&[byte; 32]));
        assert!(!set(&mut with_webhook(14), Secret::SigningKey, &a));

        let mut directory = with_webhook(15);
        for (key, expected) in [(&a, a.clone()), (&b, format!("{b} {a}")), (&c, format!("{c} {b}"))]
        {
            assert!(set(&mut directory, Secret::AdditionalSigningKey, key));
            assert_eq!(
                directory.secret(TenantName::DEFAULT, "key").value.map(|it| it.text),
                Some(expected)
            );
        }
        assert!(set(&mut directory, Secret::SigningKey, &c));

        directory.apply(put(directory.version(), vec![webhook("other")])).expect("it is created");
        assert!(!set(&mut directory, Secret::SigningKey, &a));
        assert_eq!(directory.secret(TenantName::DEFAULT, "key").value.map(|it| it.text), Some(c));
    }

    #[test]
    fn header_survives_a_snapshot_but_neither_a_backup_nor_its_webhook() {
        let mut directory = with_webhook(15);
        assert!(!set(&mut directory, Secret::Authorization, "Bearer a\r\nHost: b"));
        assert!(set(&mut directory, Secret::Authorization, "Bearer hush"));
        let restored = Directory::restore(&directory.save()).expect("the snapshot is valid");
        let row = restored.webhook_authorization("", "crm").expect("the header is stored");
        assert_eq!(row.origin, "https://crm.example");
        assert!(!config::limits::is_name(&row.name), "no document can name the secret");

        let backup = directory.begin_backup(|_| String::new()).finish();
        assert!(!backup.windows(4).any(|bytes| bytes == b"hush"));

        let key = DocumentKey { kind: "Webhook".into(), name: "crm".into(), tenant: String::new() };
        let base_version = directory.version();
        let delete = PutDocuments { base_version, removals: vec![key], ..PutDocuments::default() };
        let kind = Some(Kind::PutDocuments(delete));
        directory.apply(DirectoryEntry { at_ms: 9, id: None, kind }).expect("it is deleted");
        assert_eq!(directory.webhook_authorization("", "crm"), None);
    }
}
