//! Computes a configuration change on a copy of the configuration. A large change is processed in
//! small batches so that calls are not delayed, and none of it is visible until it is applied.

use std::{collections::BTreeSet, sync::Arc, vec::IntoIter};

use cluster_version::Feature;
use config::{ConfigKey, DocumentStore, PrunableDocuments};
use proto::v1::{ConfigVersion, Document, DocumentKey, PruneMark, PutDocuments, document};

use super::{
    ConfigHistory, Directory, ProvisionedChanges,
    config_history::{ReplacedDocuments, key_from_proto},
    gateway_config_view::{GatewayConfigPart, changed_part, view_part},
    password_links::ChangedAccount,
    secret_protection::{DestinationsBySecret, add_destinations},
    tenant_registry::tenant_row_name,
    user_accounts::UserChange,
};

/// Number of configuration documents that are processed in one batch, which takes a few
/// milliseconds.
pub(super) const DOCUMENTS_PER_SLICE: usize = 1_000;

/// A configuration change whose result is computed in small batches before it is applied at once.
#[derive(Debug)]
pub struct StagedConfigChange {
    removals: IntoIter<DocumentKey>,
    upserts: IntoIter<Document>,
    prune_marks: IntoIter<PruneMark>,
    result: ConfigChangeResult,
}

/// The complete result of a configuration change.
#[derive(Debug)]
pub(super) struct ConfigChangeResult {
    pub(super) documents: DocumentStore,
    /// The parts of the gateways' configuration, such as DIDs or prompts, that this change affects.
    pub(super) parts: Vec<GatewayConfigPart>,
    /// The changed documents for which the tenant registry or the report delivery statuses must
    /// also be updated. The list holds one document per affected tenant, plus every changed time
    /// zone, country, tenant, report, webhook, campaign and inbox.
    pub(super) follow_up_documents: Vec<Arc<Document>>,
    changed_tenants: BTreeSet<String>,
    /// The keys of the removed documents.
    pub(super) removed: Vec<DocumentKey>,
    /// The users whose password links the change invalidates.
    pub(super) changed_accounts: Vec<ChangedAccount>,
    pub(super) changed_users: Vec<UserChange>,
    /// Where the previous versions of the documents sent their secrets.
    pub(super) replaced_destinations: DestinationsBySecret,
    /// The number of documents that are written or removed.
    pub(super) count: usize,
    /// The configuration documents that are managed by `cordctl apply --prune`.
    pub(super) prune_marks: PrunableDocuments,
    /// The history entry, with the author and note of the change.
    pub(super) history_entry: ConfigVersion,
    /// The previous contents of the changed documents, or `None` if the cluster version has no
    /// configuration history.
    pub(super) replaced: Option<ReplacedDocuments>,
    /// The records that a change by provisioning updates, or `None` for any other change.
    pub(super) provisioning: Option<(ConfigHistory, ProvisionedChanges)>,
    /// The configuration version that the change creates.
    version: u64,
}

impl StagedConfigChange {
    /// Prepares to compute a configuration change on a copy of the current configuration. The
    /// changed documents are moved out of `put`.
    pub(super) fn new(directory: &Directory, put: &mut PutDocuments) -> Self {
        let PutDocuments {
            removals,
            upserts,
            by,
            note,
            brought: mut prune_marks,
            is_provisioning,
            ..
        } = std::mem::take(put);
        let has_history = Feature::ConfigHistory.is_enabled(directory.cluster_version);
        if !has_history {
            prune_marks.clear();
        }
        let result = ConfigChangeResult {
            documents: DocumentStore::clone(directory.document_store()),
            parts: Vec::new(),
            follow_up_documents: Vec::new(),
            changed_tenants: BTreeSet::new(),
            removed: removals.clone(),
            changed_accounts: Vec::new(),
            changed_users: Vec::new(),
            replaced_destinations: DestinationsBySecret::new(),
            count: removals.len() + upserts.len(),
            prune_marks: directory.prune_marks.clone(),
            history_entry: ConfigVersion { by, note, ..ConfigVersion::default() },
            replaced: has_history.then(ReplacedDocuments::default),
            provisioning: is_provisioning
                .then(|| (directory.config_history.clone(), directory.provisioned.clone())),
            version: directory.version + 1,
        };
        Self {
            removals: removals.into_iter(),
            upserts: upserts.into_iter(),
            prune_marks: prune_marks.into_iter(),
            result,
        }
    }

    /// Processes up to `limit` documents of the change without altering the live configuration.
    /// Returns true when none remain.
    pub(super) fn advance(&mut self, limit: usize) -> bool {
        for _ in 0..limit {
            if let Some(key) = self.removals.next() {
                self.result.remove(key);
            } else if let Some(document) = self.upserts.next() {
                self.result.put(document);
            } else if let Some(prune_marks) = self.prune_marks.next() {
                self.result.mark_managed(prune_marks);
            } else {
                return true;
            }
        }
        self.removals.len() + self.upserts.len() + self.prune_marks.len() == 0
    }

    /// Processes all remaining documents and returns the result.
    pub(super) fn finish(mut self) -> ConfigChangeResult {
        while !self.advance(usize::MAX) {}
        self.result
    }
}

impl ConfigChangeResult {
    fn remove(&mut self, proto_key: DocumentKey) {
        self.parts.extend(view_part(&proto_key.kind, &proto_key.tenant, &proto_key.name));
        let Some(key) = key_from_proto(proto_key) else { return };
        self.prune_marks.unmark(&key);
        if let Some(removed) = self.documents.remove(&key) {
            self.changed_accounts.extend(ChangedAccount::between(&removed, None));
            self.changed_users.extend(UserChange::between(Some(&removed), None));
            add_destinations(&mut self.replaced_destinations, &removed);
            if !config::is_mobile_change(Some(&*removed), None) {
                self.save_previous(key, Some(&removed));
            }
            self.queue_follow_up(removed);
        }
    }

    fn put(&mut self, document: Document) {
        let document = Arc::new(document);
        let before = self.documents.put(&document);
        self.parts.extend(changed_part(before.as_deref(), &document));
        let account = before.as_deref().and_then(|it| ChangedAccount::between(it, Some(&document)));
        self.changed_accounts.extend(account);
        self.changed_users.extend(UserChange::between(before.as_ref(), Some(&document)));
        before.iter().for_each(|before| add_destinations(&mut self.replaced_destinations, before));
        // Temporary assignments and agents' mobiles change often, and would push real versions out
        // of the history.
        let is_temporary =
            before.as_ref().is_some_and(|before| config::is_temporary_change(before, &document))
                || config::is_mobile_change(before.as_deref(), Some(&*document));
        if let Some(key) = config::key(&document).filter(|_| !is_temporary) {
            self.save_previous(key, before.as_ref());
        }
        self.queue_follow_up(document);
    }

    fn mark_managed(&mut self, PruneMark { key: proto_key, digest }: PruneMark) {
        proto_key
            .and_then(key_from_proto)
            .into_iter()
            .for_each(|key| self.prune_marks.mark(key, digest));
    }

    /// Saves a configuration document's previous content, so that the change can be rolled back.
    /// Generated documents, such as time zones, are skipped because they can be recreated.
    fn save_previous(&mut self, key: ConfigKey, before: Option<&Arc<Document>>) {
        if let Some((history, provisioned)) = &mut self.provisioning {
            history.supersede(&key, before);
            provisioned.add(key, self.version);
        } else if let Some(replaced) = self.replaced.as_mut().filter(|_| key.kind.is_user_kind()) {
            replaced.push(key, before.cloned());
        }
    }

    fn queue_follow_up(&mut self, document: Arc<Document>) {
        use document::Kind::{Campaign, Country, Inbox, Report, TenantItself, Webhook, Zone};
        let has_wider_effects = matches!(
            document.kind,
            Some(
                Zone(_)
                    | Country(_)
                    | TenantItself(_)
                    | Report(_)
                    | Webhook(_)
                    | Campaign(_)
                    | Inbox(_)
            )
        );
        // The default tenant's Centre document has the emergency numbers of all tenants.
        let has_wider_effects =
            has_wider_effects || matches!(document.kind, Some(document::Kind::Centre(_)));
        let name = tenant_row_name(&document);
        if !self.changed_tenants.contains(name) {
            self.changed_tenants.insert(name.to_owned());
            self.follow_up_documents.push(document);
        } else if has_wider_effects {
            self.follow_up_documents.push(document);
        }
    }
}
