//! Saves and restores Raft snapshots of the cluster directory (shard 0). Snapshots are written in
//! small batches, so that a large configuration does not block the actor.

use std::sync::Arc;

use auth::{ApiTokenStore, LoginPasswords, NoticesAndWallboards, RevokedSessions, SsoBindings};
use cluster_version::Feature;
use config::{ConfigKey, DocumentStore, PrunableDocuments};
use journal::{Journal, JournalParts};
use prost::Message as _;
use proto::v1::{DirectorySnapshot, FlowDraft, PruneMark, Tombstone, UserPreferences, Wallboard};

use super::{
    ClusterIdentity, Directory, Tombstones, audit_log,
    config_history::{ConfigHistory, key_from_proto, key_to_proto},
    config_version_cache::ConfigVersionCache,
    creation_times::CreationTimes,
    flow_drafts::FlowDrafts,
    gateway_config_view::GatewayConfigChangeLog,
    idempotency_records::IdempotencyRecords,
    node_registry,
    password_links::PasswordLinks,
    prompt_audio::TtsResults,
    proposal_deduplication,
    recording_keys::RecordingKeyStore,
    report_deliveries::ReportDeliveries,
    retention_changes::RetentionChanges,
    secret_protection::SecretProtection,
    secret_store::SecretStore,
    staged_config_change::DOCUMENTS_PER_SLICE,
    tenant_registry,
    user_preferences::PreferenceStore,
    webhook_registry::WebhookRegistry,
};

/// Incrementally serialises the cluster directory (the state of shard 0) as it was when the
/// snapshot began.
#[derive(Debug)]
pub struct DirectorySnapshotWriter {
    /// The part of the snapshot that has been encoded so far. Each batch is appended as a separate
    /// protobuf message, which works because concatenated messages decode as one.
    bytes: Vec<u8>,
    documents: Arc<DocumentStore>,
    prune_marks: PrunableDocuments,
    versions: ConfigHistory,
    /// The drafts of IVR flows that have not been written yet.
    flow_drafts: Vec<Arc<FlowDraft>>,
    /// The tombstones that have not been written yet, newest first.
    tombstones: Vec<Arc<Tombstone>>,
    /// The preferences that have not been written yet.
    preferences: Vec<Arc<UserPreferences>>,
    /// The idempotency records that have not been written yet.
    idempotency: IdempotencyRecords,
    journal: JournalParts,
    /// Where the next batch resumes. The tuple holds:
    ///
    /// - the key of the last configuration document written
    /// - the key of the last entry written from `prune_marks`
    /// - the number of documents written from the configuration history
    progress: (Option<ConfigKey>, Option<ConfigKey>, usize),
}

impl DirectorySnapshotWriter {
    /// Writes the next batch of documents. Returns the complete snapshot when nothing remains to be
    /// written.
    pub(super) fn write_slice(&mut self) -> Option<Vec<u8>> {
        let Some(section) = self
            .next_documents()
            .or_else(|| self.next_prune_marks())
            .or_else(|| self.next_history())
            .or_else(|| self.next_flow_draft())
            .or_else(|| self.next_tombstones())
            .or_else(|| self.next_preferences())
            .or_else(|| self.next_idempotency_records())
            .or_else(|| self.next_journal_part())
        else {
            return Some(std::mem::take(&mut self.bytes));
        };
        section.encode(&mut self.bytes).expect("encoding into a Vec cannot fail");
        None
    }

    fn next_documents(&mut self) -> Option<DirectorySnapshot> {
        let batch: Vec<_> =
            self.documents.after(self.progress.0.as_ref()).take(DOCUMENTS_PER_SLICE).collect();
        let last = batch.last().map(|(key, _)| ConfigKey::clone(key))?;
        let documents = batch.into_iter().map(|(_, document)| (**document).clone()).collect();
        self.progress.0 = Some(last);
        Some(DirectorySnapshot { documents, ..DirectorySnapshot::default() })
    }

    fn next_prune_marks(&mut self) -> Option<DirectorySnapshot> {
        let batch: Vec<_> =
            self.prune_marks.after(self.progress.1.as_ref()).take(DOCUMENTS_PER_SLICE).collect();
        let last = batch.last().map(|(key, _)| ConfigKey::clone(key))?;
        let mark =
            |(key, digest): (&ConfigKey, u64)| PruneMark { key: Some(key_to_proto(key)), digest };
        let prune_marks = batch.into_iter().map(mark).collect();
        self.progress.1 = Some(last);
        Some(DirectorySnapshot { brought: prune_marks, ..DirectorySnapshot::default() })
    }

    fn next_history(&mut self) -> Option<DirectorySnapshot> {
        let replaced = self.versions.snapshot_slice(self.progress.2, DOCUMENTS_PER_SLICE);
        self.progress.2 += replaced.len();
        (!replaced.is_empty())
            .then(|| DirectorySnapshot { replaced, ..DirectorySnapshot::default() })
    }

    fn next_flow_draft(&mut self) -> Option<DirectorySnapshot> {
        let flow_drafts = vec![Arc::unwrap_or_clone(self.flow_drafts.pop()?)];
        Some(DirectorySnapshot { flow_drafts, ..DirectorySnapshot::default() })
    }

    fn next_tombstones(&mut self) -> Option<DirectorySnapshot> {
        let (mut tombstones, mut size) = (Vec::new(), 0);
        while size < DOCUMENTS_PER_SLICE
            && let Some(tombstone) = self.tombstones.pop()
        {
            size += 1 + tombstone.calls.len();
            tombstones.push(Tombstone::clone(&tombstone));
        }
        (size > 0).then(|| DirectorySnapshot { tombstones, ..DirectorySnapshot::default() })
    }

    fn next_preferences(&mut self) -> Option<DirectorySnapshot> {
        let (mut preferences, mut size) = (Vec::new(), 0);
        while size < DOCUMENTS_PER_SLICE
            && let Some(row) = self.preferences.pop()
        {
            size += 1 + row.reports.len();
            preferences.push(UserPreferences::clone(&row));
        }
        (size > 0).then(|| DirectorySnapshot { preferences, ..DirectorySnapshot::default() })
    }

    fn next_idempotency_records(&mut self) -> Option<DirectorySnapshot> {
        let idempotency_records: Vec<_> =
            std::iter::from_fn(|| self.idempotency.pop()).take(DOCUMENTS_PER_SLICE).collect();
        (!idempotency_records.is_empty())
            .then(|| DirectorySnapshot { idempotency_records, ..DirectorySnapshot::default() })
    }

    fn next_journal_part(&mut self) -> Option<DirectorySnapshot> {
        Some(DirectorySnapshot {
            journal: vec![self.journal.next()?],
            ..DirectorySnapshot::default()
        })
    }

    /// Writes the rest of the snapshot at once. Call it only on a thread that may block.
    #[must_use]
    pub fn finish(mut self) -> Vec<u8> {
        loop {
            if let Some(bytes) = self.write_slice() {
                return bytes;
            }
        }
    }
}

impl Directory {
    /// Begins a snapshot of the current state.
    #[must_use]
    pub fn begin_save(&self) -> DirectorySnapshotWriter {
        let mut writer = self.begin_common(self.journal.save());
        writer.tombstones = self.tombstones.list().iter().rev().cloned().collect();
        writer.idempotency = self.idempotency.clone();
        for section in [
            self.secrets.save(),
            self.secret_protection.save(),
            self.revoked_sessions.save(),
            self.password_links.save(),
            self.desk_displays.save(),
            self.report_deliveries.save(),
            DirectorySnapshot {
                last_backup_ms: self.last_backup_ms,
                history_database: self.history_database.clone(),
                database_copy: self.database_copy.clone(),
                losses: self.losses.clone(),
                is_rehearsal: self.is_rehearsal,
                totp_seeds: self.accounts.totp_seeds.save(),
                ..DirectorySnapshot::default()
            },
        ] {
            section.encode(&mut writer.bytes).expect("encoding into a Vec cannot fail");
        }
        writer
    }

    /// Begins serialising the directory for a backup. Secrets, revoked sessions, supervisor notices
    /// and report delivery statuses are left out.
    ///
    /// `token` returns the signed token of a wallboard link. The backup stores these tokens,
    /// because a restored cluster has a different signing secret and could not recreate them.
    #[must_use]
    pub fn begin_backup(&self, token: impl Fn(&Wallboard) -> String) -> DirectorySnapshotWriter {
        let mut writer = self.begin_common(self.journal.back_up());
        let screens = self
            .desk_displays
            .save()
            .screens
            .into_iter()
            .map(|screen| Wallboard { token: token(&screen), ..screen });
        let links = DirectorySnapshot {
            screens: screens.collect(),
            totp_seeds: self.accounts.totp_seeds.back_up(),
            ..DirectorySnapshot::default()
        };
        links.encode(&mut writer.bytes).expect("encoding into a Vec cannot fail");
        writer
    }

    fn begin_common(&self, journal: JournalParts) -> DirectorySnapshotWriter {
        let mut snapshot = DirectorySnapshot {
            version: self.version,
            at_ms: self.at_ms,
            time_jump: self.time_jump.saved(),
            changes: self.changes,
            rules: self.cluster_version,
            decided: self.proposal_results.save(),
            view_version: self.revision().version,
            view_at_ms: self.revision().at_ms,
            versions: self.config_history.list().rev().cloned().collect(),
            sounds: self.prompt_audio.save(),
            webhooks: self.webhooks.save(),
            campaigns: self.campaigns.save(),
            inboxes: self.inboxes.save(),
            recording_keys: self.recording_keys.save(),
            retention_changes: self.retention_changes.save(),
            login_passwords: self.login_passwords.save(),
            sso_bindings: self.sso.save(),
            former_users: self.accounts.former_users.save(),
            user_activity: self.accounts.activity.save(),
            api_tokens: self.api_tokens.save(),
            statistics_gaps: self.statistics_gaps.clone(),
            deleted_tenants: self.deleted_tenants.clone(),
            ..DirectorySnapshot::default()
        };
        self.nodes.save(&mut snapshot);
        if Feature::NodeRegistry.is_enabled(self.cluster_version) {
            self.tenants.save(&mut snapshot);
        }
        self.audit.save(&mut snapshot);
        if let Some(identity) = self.identity.clone() {
            snapshot.cluster = identity.cluster;
            snapshot.secret = identity.secret;
            snapshot.realm = identity.realm;
            snapshot.shards = identity.shards;
        }
        DirectorySnapshotWriter {
            bytes: snapshot.encode_to_vec(),
            documents: Arc::clone(&self.documents),
            prune_marks: self.prune_marks.clone(),
            versions: self.config_history.clone(),
            flow_drafts: self.flow_drafts.all().cloned().collect(),
            tombstones: Vec::new(),
            idempotency: IdempotencyRecords::default(),
            preferences: self.preferences.rows(),
            journal,
            progress: Default::default(),
        }
    }

    /// Serialises the whole state at once.
    #[must_use]
    pub fn save(&self) -> Vec<u8> {
        self.begin_save().finish()
    }

    /// Restores the state from the output of `save`.
    ///
    /// # Errors
    ///
    /// Fails if the bytes are not a directory snapshot.
    pub fn restore(bytes: &[u8]) -> Result<Self, prost::DecodeError> {
        DirectorySnapshot::decode(bytes).map(Self::from_snapshot)
    }

    pub(super) fn from_snapshot(mut snapshot: DirectorySnapshot) -> Self {
        let documents = Arc::new(std::mem::take(&mut snapshot.documents).into_iter().collect());

        // The fields are evaluated in this order, and each takes its own rows from the snapshot.
        let mut directory = Self {
            revisions: GatewayConfigChangeLog::restore(&snapshot),
            nodes: node_registry::NodeRegistry::restore(&mut snapshot),
            tenants: tenant_registry::TenantRegistry::restore(&mut snapshot),
            audit: audit_log::AuditLog::restore(&mut snapshot),
            secrets: SecretStore::restore(&mut snapshot),
            secret_protection: SecretProtection::restore(&mut snapshot),
            accounts: restore_accounts(&mut snapshot),
            revoked_sessions: RevokedSessions::restore(&mut snapshot),
            desk_displays: NoticesAndWallboards::restore(&mut snapshot),
            preferences: PreferenceStore::restore(&mut snapshot),
            report_deliveries: ReportDeliveries::restore(&mut snapshot),
            webhooks: WebhookRegistry::restore(&mut snapshot),
            campaigns: CreationTimes::restore(&mut snapshot.campaigns),
            inboxes: CreationTimes::restore(&mut snapshot.inboxes),
            recording_keys: RecordingKeyStore::restore(&mut snapshot),
            retention_changes: RetentionChanges::restore(&mut snapshot),
            login_passwords: LoginPasswords::restore(&mut snapshot),
            password_links: PasswordLinks::restore(&mut snapshot),
            sso: SsoBindings::restore(&mut snapshot),
            api_tokens: ApiTokenStore::restore(&mut snapshot),
            prune_marks: restore_prune_marks(&mut snapshot),
            config_history: ConfigHistory::restore(&mut snapshot),
            flow_drafts: FlowDrafts::restore(&mut snapshot),
            proposal_results: proposal_deduplication::ProposalResults::restore(snapshot.decided),
            prompt_audio: TtsResults::restore(snapshot.sounds),
            identity: (!snapshot.cluster.is_empty()).then_some(ClusterIdentity {
                cluster: snapshot.cluster,
                secret: snapshot.secret,
                realm: snapshot.realm,
                shards: snapshot.shards,
            }),
            version: snapshot.version,
            changes: snapshot.changes,
            cluster_version: snapshot.rules,
            provisioned: super::ProvisionedChanges::default(),
            recent_configs: ConfigVersionCache::starting_at(snapshot.version, &documents),
            documents,
            statistics_gaps: snapshot.statistics_gaps,
            deleted_tenants: snapshot.deleted_tenants,
            last_backup_ms: snapshot.last_backup_ms,
            tombstones: Tombstones::restore(snapshot.tombstones),
            idempotency: IdempotencyRecords::restore(snapshot.idempotency_records),
            history_database: snapshot.history_database,
            database_copy: snapshot.database_copy,
            losses: snapshot.losses,
            is_rehearsal: snapshot.is_rehearsal,
            journal: Journal::restore(snapshot.journal),
            at_ms: snapshot.at_ms,
            time_jump: snapshot.time_jump.unwrap_or_default(),
        };
        directory.ensure_main_tenant();
        directory
    }
}

pub(super) fn restore_accounts(snapshot: &mut DirectorySnapshot) -> auth::UserAccounts {
    auth::UserAccounts {
        former_users: auth::FormerUsers::restore(snapshot),
        totp_seeds: auth::TotpSeeds::restore(snapshot),
        activity: auth::LastActivity::restore(snapshot),
    }
}

/// Restores the list of configuration documents that are managed by `cordctl apply --prune`.
pub(super) fn restore_prune_marks(snapshot: &mut DirectorySnapshot) -> PrunableDocuments {
    let mut prune_marks = PrunableDocuments::default();
    for PruneMark { key: proto_key, digest } in std::mem::take(&mut snapshot.brought) {
        proto_key
            .and_then(key_from_proto)
            .into_iter()
            .for_each(|key| prune_marks.mark(key, digest));
    }
    prune_marks
}
