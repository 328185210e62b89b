//! The cluster directory: the state machine of Raft shard 0, which stores the cluster's identity,
//! configuration, nodes, shards, tenant placement and audit log. It performs no IO, reads no clock
//! and parses no YAML.
//!
//! Read methods take a `TenantName`. The code that applies log entries compares and stores the
//! entry's own text instead (`tenant_key`), because every release must decide alike even if an
//! entry spells the default tenant the other way.

mod api_tokens;
pub mod audit_log;
mod backup_status;
mod config_history;
mod config_version_cache;
mod creation_times;
mod data_losses;
mod database_journal;
mod directory_snapshot;
mod directory_state_machine;
mod flow_drafts;
mod gateway_config_view;
mod history_database;
mod idempotency_records;
mod log_time;
mod login_passwords;
mod node_registry;
mod notices_and_wallboards;
mod password_links;
mod prompt_audio;
mod proposal_deduplication;
mod provisioned_changes;
mod recording_keys;
mod report_deliveries;
mod retention_changes;
mod secret_protection;
mod secret_store;
mod session_revocation;
mod sso_bindings;
mod staged_config_change;
mod tenant_deletion;
mod tenant_registry;
mod tombstones;
mod user_accounts;
mod user_preferences;
mod webhook_registry;
mod webhook_secrets;

use std::sync::Arc;

use auth::{ApiTokenStore, LoginPasswords, NoticesAndWallboards, RevokedSessions, SsoBindings};
use cluster_version::Feature;
use config::{DocumentStore, PrunableDocuments};
pub use config_history::ConfigHistory;
pub use config_history::{VersionFilter, key_to_proto};
pub use config_version_cache::{ChangedDocument, ConfigVersionRange};
pub use data_losses::describe_loss;
pub(crate) use data_losses::loss_audit;
pub use directory_snapshot::DirectorySnapshotWriter;
pub use directory_state_machine::DirectoryStateMachine;
pub use flow_drafts::DRAFT_CHANGED;
pub use gateway_config_view::GatewayConfigRevision;
use gateway_config_view::{GatewayConfigChangeLog, GatewayConfigPart};
pub use idempotency_records::can_resume;
pub use login_passwords::OPERATOR_REFUSAL;
pub use login_passwords::is_privileged;
pub use node_registry::{disk_rejection_reason, removed_node_message};
pub use password_links::{INVALID_LINK, link_lifetime_ms};
pub use prompt_audio::DEFAULT_LANGUAGE;
pub use prompt_audio::{PendingTtsSynthesis, RequiredPromptAudio};
use proto::v1::{
    BootstrapCluster, CommandId, ConfigVersion, DatabaseCopy, DirectoryEntry, Document,
    PutDocuments, Rejection, RejectionCode, TimeSpan, directory_entry,
};
pub use provisioned_changes::ProvisionedChanges;
pub use recording_keys::{RecordingTenant, key_version};
pub use report_deliveries::{RESEND_NEEDS_UPGRADE, ReportDeliveries};
pub use secret_protection::{DestinationsBySecret, add_destinations};
pub use secret_store::{SecretAccess, secret_text_error};
use staged_config_change::ConfigChangeResult;
pub use staged_config_change::StagedConfigChange;
pub use tenant_registry::RESTORE_MOVE_INCREMENT;
pub use tenant_registry::{apply_move_step, document_tenant};
pub use tombstones::ErasedAudio;
pub(crate) use tombstones::Tombstones;
pub use webhook_registry::ConfiguredWebhook;
pub use webhook_secrets::authorization_name;

/// The replicated state of shard 0: cluster configuration and membership.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct Directory {
    /// The configuration version, which increases with each configuration change.
    version: u64,
    /// The number of changes to nodes, shards and tenants.
    changes: u64,
    cluster_version: u32,
    identity: Option<ClusterIdentity>,
    /// The configuration documents (YAML resources such as queues and agents) of all tenants.
    /// Readers hold an immutable snapshot through the `Arc`.
    documents: Arc<DocumentStore>,
    prune_marks: PrunableDocuments,
    config_history: ConfigHistory,
    provisioned: ProvisionedChanges,
    recent_configs: config_version_cache::ConfigVersionCache,
    nodes: node_registry::NodeRegistry,
    tenants: tenant_registry::TenantRegistry,
    deleted_tenants: Vec<proto::v1::DeletedTenant>,
    audit: audit_log::AuditLog,
    proposal_results: proposal_deduplication::ProposalResults,
    prompt_audio: prompt_audio::TtsResults,
    flow_drafts: flow_drafts::FlowDrafts,
    revisions: GatewayConfigChangeLog,
    secrets: secret_store::SecretStore,
    secret_protection: secret_protection::SecretProtection,
    revoked_sessions: RevokedSessions,
    desk_displays: NoticesAndWallboards,
    preferences: user_preferences::PreferenceStore,
    report_deliveries: ReportDeliveries,
    webhooks: webhook_registry::WebhookRegistry,
    campaigns: creation_times::CreationTimes,
    inboxes: creation_times::CreationTimes,
    recording_keys: recording_keys::RecordingKeyStore,
    retention_changes: retention_changes::RetentionChanges,
    login_passwords: LoginPasswords,
    password_links: password_links::PasswordLinks,
    sso: SsoBindings,
    accounts: auth::UserAccounts,
    api_tokens: ApiTokenStore,
    /// The periods whose call statistics are missing because a restore from a backup could not
    /// bring them back.
    statistics_gaps: Vec<TimeSpan>,
    last_backup_ms: u64,
    tombstones: Tombstones,
    idempotency: idempotency_records::IdempotencyRecords,
    /// The ID of the history database, or empty if the cluster has none.
    history_database: String,
    database_copy: Option<DatabaseCopy>,
    journal: journal::Journal,
    /// The reports of lost data, oldest first.
    losses: Vec<proto::v1::DataLoss>,
    is_rehearsal: bool,
    at_ms: u64,
    time_jump: proto::v1::TimeJump,
}

/// The values that are chosen when a cluster is bootstrapped.
#[derive(Debug, Clone, PartialEq)]
pub struct ClusterIdentity {
    /// The random ID of the cluster.
    pub cluster: String,
    /// The 32-byte secret from which SIP tags, nonces and call IDs are derived.
    pub secret: Vec<u8>,
    /// The realm for SIP digest authentication.
    pub realm: String,
    /// The numbers of the shards that host tenants.
    pub shards: Vec<u32>,
}

impl Directory {
    /// Applies one Raft log entry, which is the only way to change the cluster directory. A
    /// duplicate entry changes nothing and returns the original result.
    ///
    /// # Errors
    /// Returns a rejection, which is the same on every replica and leaves the state unchanged.
    pub fn apply(&mut self, entry: DirectoryEntry) -> Result<(), Rejection> {
        self.apply_staged(entry, None)
    }

    /// Applies a Raft log entry. If the entry changes the configuration, `staged` can supply a
    /// precomputed result, so that applying a large change does not block the thread.
    fn apply_staged(
        &mut self,
        entry: DirectoryEntry,
        staged: Option<StagedConfigChange>,
    ) -> Result<(), Rejection> {
        self.advance_time(entry.at_ms);
        if let Some(first) = self.proposal_results.get(entry.id.as_ref()) {
            return first;
        }
        // Deduplicate entries only once the cluster version shows that every node is upgraded.
        // Earlier releases apply duplicates, so the replicas would otherwise diverge.
        let deduplicates = Feature::NodeRegistry.is_enabled(self.cluster_version);
        let outcome = match entry.kind {
            Some(directory_entry::Kind::RepairTime(_)) => self.repair_time(entry.at_ms),
            kind => self.execute_and_track(kind, staged),
        };
        if deduplicates {
            self.proposal_results.remember(entry.id, &outcome);
        }
        outcome
    }

    /// Starts precomputing the result of a configuration change, without modifying the directory.
    /// Returns `None` if the change is a duplicate or will be rejected.
    fn stage_change(
        &self,
        id: Option<&CommandId>,
        put: &mut PutDocuments,
    ) -> Option<StagedConfigChange> {
        let is_accepted = self.proposal_results.get(id).is_none() && self.check_put(put).is_none();
        is_accepted.then(|| StagedConfigChange::new(self, put))
    }

    /// Executes a Raft log entry. Returns the changed parts of the gateways' configuration, such as
    /// DIDs or prompts.
    fn execute(
        &mut self,
        kind: Option<directory_entry::Kind>,
        staged: Option<StagedConfigChange>,
    ) -> Result<Vec<GatewayConfigPart>, Rejection> {
        use directory_entry::Kind;
        let needs_node_registry = !matches!(
            kind,
            None | Some(Kind::Found(_) | Kind::PutDocuments(_) | Kind::RaiseRules(_))
        );
        if needs_node_registry {
            let why =
                "this operation requires a newer cluster version; run `cordctl upgrade finish`";
            self.require(Feature::NodeRegistry, why)?;
        }
        match kind {
            Some(Kind::PutDocuments(put)) => return self.put_documents(put, staged),
            Some(Kind::ChangeIdempotencyRecord(change)) => {
                return self.change_idempotency_record(change, staged);
            }
            Some(Kind::ChangeTenantDeletion(change)) => return self.change_tenant_deletion(change),
            Some(Kind::NoteSounds(results)) => return self.record_tts_results(results),
            Some(Kind::Found(bootstrap_entry)) => {
                self.bootstrap(bootstrap_entry)?;
                return Ok(vec![GatewayConfigPart::Rest]);
            }
            Some(Kind::RaiseRules(raise)) => self.raise_cluster_version(&raise),
            Some(Kind::Announce(announce)) => self.register_node(announce),
            Some(Kind::SetNode(set)) => self.set_node(set),
            Some(Kind::CreateShard(create)) => self.create_shard(create),
            Some(Kind::MoveTenant(step)) => self.move_tenant(&step),
            Some(Kind::SetSecret(set)) => self.set_secret(set),
            Some(Kind::SetWebhookSecret(set)) => self.set_webhook_secret(set),
            Some(Kind::ChangeFlowDraft(change)) => self.change_flow_draft(change),
            Some(Kind::EndSessions(end)) => self.end_sessions(end),
            Some(Kind::SetNotice(notice)) => self.set_notice(notice),
            Some(Kind::SetScreen(set)) => self.set_wallboard(set),
            Some(Kind::ChangePreferences(change)) => self.change_preferences(change),
            Some(Kind::NoteReport(note)) => self.record_report_attempt(&note),
            Some(Kind::ResendReport(resend)) => self.resend_report(&resend),
            Some(Kind::SetLoginPassword(set)) => return self.set_login_password(set),
            Some(Kind::CreatePasswordLink(create)) => self.create_password_link(create),
            Some(Kind::BindSso(binding)) => self.bind_sso(binding),
            Some(Kind::CreateApiToken(token)) => self.create_api_token(token),
            Some(Kind::RevokeApiToken(revoke)) => self.revoke_api_token(&revoke),
            Some(Kind::SetTotpSeed(set)) => self.set_totp_seed(set),
            Some(Kind::RecordActivity(record)) => self.record_activity(record),
            Some(Kind::EncryptSecrets(encrypt)) => self.encrypt_secrets(encrypt),
            Some(Kind::ExpireAuditBeforeMs(before_ms)) => self.expire_audit(before_ms),
            Some(Kind::ConfirmBackupMs(taken_ms)) => self.confirm_backup(taken_ms),
            Some(Kind::AttachDatabase(id)) => self.attach_database(id),
            Some(Kind::DetachDatabase(id)) => self.detach_database(&id),
            Some(Kind::WriteJournal(write)) => self.write_journal(write),
            Some(Kind::ResumeDatabase(selection)) => self.resume_database(&selection),
            Some(Kind::ReportLoss(loss)) => self.report_loss(loss),
            Some(Kind::ChangeRecordingKeys(change)) => self.change_recording_keys(change),
            Some(Kind::AddTombstone(tombstone)) => self.add_tombstone(tombstone),
            Some(Kind::ConfirmTime(_)) => self.confirm_time(),
            // These need the entry's time, so the caller has handled them.
            Some(Kind::AdvanceClock(_) | Kind::RepairTime(_)) => Ok(()),
            Some(Kind::Audit(audit)) => self.write_audit(audit),
            Some(Kind::Restore(restore)) => self.restore_backup(&restore),
            None => Err(reject(
                RejectionCode::Invalid,
                "cannot apply a Raft log entry: the entry contains no command",
            )),
        }?;
        Ok(Vec::new())
    }

    fn bootstrap(&mut self, bootstrap_entry: BootstrapCluster) -> Result<(), Rejection> {
        if self.identity.is_some() {
            return Err(reject(RejectionCode::WrongState, "the cluster is already bootstrapped"));
        }
        assert!(
            bootstrap_entry.rules <= acd::LATEST_VERSION,
            "the cluster version is newer than this release supports; upgrade this node"
        );
        self.version += 1;
        self.cluster_version = bootstrap_entry.rules;
        self.identity = Some(ClusterIdentity {
            cluster: bootstrap_entry.cluster,
            secret: bootstrap_entry.secret,
            realm: bootstrap_entry.realm,
            shards: bootstrap_entry.shards,
        });
        self.recent_configs.remember(self.version, &self.documents, 0);
        self.ensure_main_tenant();
        Ok(())
    }

    /// Rejects an entry, for this reason, until the cluster version enables its feature.
    fn require(&self, feature: Feature, why: &str) -> Result<(), Rejection> {
        let is_enabled = feature.is_enabled(self.cluster_version);
        if is_enabled { Ok(()) } else { Err(reject(RejectionCode::WrongState, why)) }
    }

    fn check_put(&self, put: &PutDocuments) -> Option<Rejection> {
        if put.base_version != self.version {
            return Some(reject(
                RejectionCode::Stale,
                "another client changed the configuration at the same time; try again",
            ));
        }
        let lacks_kind = put.upserts.iter().any(|document| document.kind.is_none());
        lacks_kind.then(|| {
            reject(
                RejectionCode::Invalid,
                "a configuration document has no kind; set a kind such as Queue or Agent",
            )
        })
    }

    fn put_documents(
        &mut self,
        mut put: PutDocuments,
        staged: Option<StagedConfigChange>,
    ) -> Result<Vec<GatewayConfigPart>, Rejection> {
        let staged = match staged {
            Some(staged) => staged,
            None => match self.check_put(&put) {
                Some(refusal) => return Err(refusal),
                None => StagedConfigChange::new(self, &mut put),
            },
        };
        let ConfigChangeResult {
            documents: document_store,
            mut parts,
            follow_up_documents: touching,
            removed,
            count,
            changed_accounts,
            changed_users,
            replaced_destinations,
            prune_marks: managed,
            history_entry,
            replaced,
            provisioning,
            ..
        } = staged.finish();
        self.version += 1;
        let previous = std::mem::replace(&mut self.documents, Arc::new(document_store));
        self.track_retention(&previous, &touching);
        self.prune_marks = managed;
        self.follow_users(&changed_users, &history_entry.by);
        self.follow_policies(&previous, &history_entry.by);
        if provisioning.is_none() {
            self.follow_roles_and_units(&previous, &history_entry.by);
        }
        parts.extend(self.follow_unit_leavers(&previous, &changed_users, &history_entry.by));
        self.remember_destinations(replaced_destinations);
        if let Some(records) = provisioning {
            (self.config_history, self.provisioned) = records;
        }
        if let Some(replaced) = replaced.filter(|replaced| replaced.len() > 0) {
            let documents = u32::try_from(replaced.len()).unwrap_or(u32::MAX);
            let history_entry = ConfigVersion {
                number: self.version,
                at_ms: self.at_ms,
                documents,
                ..history_entry
            };
            self.config_history.add_version(history_entry, replaced);
        }
        // Delete the SSO bindings of removed agents and the text-to-speech audio of removed
        // prompts. Earlier releases do not delete them, so this is enabled only after every node is
        // upgraded.
        if !removed.is_empty() && Feature::SsoBindings.is_enabled(self.cluster_version) {
            self.unbind_removed_agents(&removed);
            self.prune_tts_results();
        }
        self.lock_login_passwords(&removed);
        self.revoke_changed_accounts(changed_accounts);
        self.remove_preferences_of(&removed);
        if touching.iter().any(|document| report_deliveries::is_report(document)) {
            self.sync_report_deliveries();
        }
        touching.iter().for_each(|document| self.track_webhook(document));
        touching.iter().for_each(|document| self.track_creation_time(document));
        touching.iter().for_each(|document| self.mark_tenants_changed(document));
        self.recent_configs.remember(self.version, &self.documents, count);
        Ok(parts)
    }

    /// Returns the configuration version, which increases with each configuration change.
    #[must_use]
    pub const fn version(&self) -> u64 {
        self.version
    }

    /// Returns the version of the directory data that gateways receive, which increases with each
    /// change to the configuration, nodes, shards or tenants.
    #[must_use]
    pub const fn view_version(&self) -> u64 {
        self.version + self.changes
    }

    /// Returns when the last entry was proposed, in Unix milliseconds.
    #[must_use]
    pub const fn now_ms(&self) -> u64 {
        self.at_ms
    }

    /// Returns the cluster version, or 0 if the cluster was bootstrapped by a release without
    /// cluster versions.
    #[must_use]
    pub const fn cluster_version(&self) -> u32 {
        self.cluster_version
    }

    /// Returns the cluster's identity, or `None` before bootstrap.
    #[must_use]
    pub const fn identity(&self) -> Option<&ClusterIdentity> {
        self.identity.as_ref()
    }

    /// Returns all configuration documents, ordered by kind and name.
    pub fn documents(&self) -> impl Iterator<Item = &Document> {
        self.documents.documents().map(|document| &**document)
    }

    /// Returns the configuration documents as a shareable snapshot.
    #[must_use]
    pub const fn document_store(&self) -> &Arc<DocumentStore> {
        &self.documents
    }

    /// Returns the set of configuration documents that `cordctl apply --prune` may delete when its
    /// input files no longer contain them.
    #[must_use]
    pub const fn prune_marks(&self) -> &PrunableDocuments {
        &self.prune_marks
    }

    /// Returns whether a restore from a backup has left call statistics missing anywhere in this
    /// period.
    #[must_use]
    pub fn lacks_statistics(&self, from_ms: u64, until_ms: u64) -> bool {
        self.statistics_gaps.iter().any(|gap| gap.from_ms < until_ms && gap.until_ms > from_ms)
    }

    /// Returns the configuration history.
    #[must_use]
    pub const fn config_history(&self) -> &ConfigHistory {
        &self.config_history
    }

    /// Returns what provisioning has changed since the last other configuration change.
    #[must_use]
    pub const fn provisioned_changes(&self) -> &ProvisionedChanges {
        &self.provisioned
    }
}

fn reject(code: RejectionCode, detail: &str) -> Rejection {
    Rejection { code: code.into(), detail: detail.to_owned() }
}

#[cfg(test)]
mod tests;
