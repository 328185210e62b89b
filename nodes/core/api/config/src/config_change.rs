//! Implements the steps that all configuration changes share. They run on the leader of the cluster
//! directory (shard 0):
//!
//! 1. Plan the change with the `config` crate.
//! 2. Check for callers in the queues that would be deleted.
//! 3. Commit the change.
//! 4. Wait for the tenants to apply it.

use std::{mem, sync::Arc, time::Duration};

use api_types::TenantName;
use auth::{AuthConfigSnapshot, SecretSlot};
use cluster_version::Feature;
use config::{
    ConfigChangePlan, ConfigKey, DocumentStore, PrunableDocuments, SecretReference,
    ShortenedRetention,
};
use futures::future::BoxFuture;
use node::{
    config_distributor,
    directory::{ConfigHistory, DestinationsBySecret, Directory, ProvisionedChanges, key_to_proto},
    idempotent_attempt,
};
use node_api::{
    audit_layer::{AuditOutcome, ChangedTenants},
    audit_records::sanitise,
    cluster_querier::LEADER_TIMEOUT,
    feature_gates::{VersionedFeature, require_feature},
};
use proto::v1::{
    ApplyReply, Document, DocumentChange, DocumentError, PruneMark, PutDocuments,
    admin_client::AdminClient, directory_entry, document,
};
use tokio::time::{Instant, sleep};
use tonic::{Response, Status, transport::Channel};

use crate::{
    config_edit_permissions::ConfigEditPermissions,
    config_manager::ConfigManager,
    config_precondition::ConfigPrecondition,
    config_validation_limiter::ConfigChangeTurn,
    emergency_warnings::emergency_warnings,
    secret_destinations::new_destinations,
    user_changes::{DeletedUsers, UserChecks},
};

/// Maximum number of documents named in an audit record.
const AUDITED_DOCUMENTS_MAX: usize = 10;
/// Maximum length of a change note in characters.
const NOTE_CHARS_MAX: usize = 200;

/// The author and options of a configuration change.
#[derive(Debug, Default)]
pub struct ConfigChangeOptions {
    /// True if the change is only checked.
    pub dry_run: bool,
    /// The author, for the configuration history.
    pub by: String,
    /// What the author may change.
    pub editor: ConfigEditPermissions,
    /// The author's note in the configuration history.
    pub note: String,
    /// The feature that the change needs the cluster to have.
    pub feature: Option<VersionedFeature>,
    /// The configuration version that the change is based on. The change is rejected if there is a
    /// later version, unless that only provisioned other documents. The value 0 disables this check.
    pub base: u64,
    /// The conditions of `If-Match` and `If-None-Match`.
    pub precondition: Option<ConfigPrecondition>,
    /// The queues that the request explicitly deletes. They can be checked for waiting callers even
    /// if the change is invalid and has no plan.
    pub queues: Vec<ConfigKey>,
    /// Whether deleting a queue with waiting callers is postponed until the queue is empty. If
    /// false, the deletion fails.
    pub may_defer: bool,
    /// The name of the queue that takes over the waiting callers of deleted queues. If no name is
    /// given, a queue with waiting callers cannot be deleted.
    pub move_to: String,
    /// Whether an identity provider makes the change. It then adds no version to the configuration
    /// history, and the reply does not wait for the tenant's shard. It requires cluster version 15.
    pub is_provisioning: bool,
    /// What it means if the change creates a user who was deleted.
    pub deleted_users: DeletedUsers,
}

/// The configuration against which a change is planned.
pub struct CurrentConfig {
    /// The cluster version, which decides what a document may contain.
    pub cluster_version: u32,
    /// The documents of all tenants.
    pub documents: Arc<DocumentStore>,
    /// The users' credentials and the deleted users. It is unset before the bootstrap.
    pub users: Option<AuthConfigSnapshot>,
    former_destinations: DestinationsBySecret,
    pub(crate) prune_marks: PrunableDocuments,
    version: u64,
    pub(crate) versions: ConfigHistory,
    provisioned: ProvisionedChanges,
    deleted_tenants: Vec<String>,
}

/// The plan for a configuration change, or all of its errors.
pub(crate) type ConfigPlanResult = Result<ConfigChangePlan, Vec<DocumentError>>;

/// Plans a change. It is boxed, so that the code that commits a change is compiled only once.
type Planner = Box<dyn FnOnce(&CurrentConfig) -> ConfigPlanResult + Send>;

impl CurrentConfig {
    fn of(directory: &Directory) -> Self {
        Self {
            cluster_version: directory.cluster_version(),
            documents: Arc::clone(directory.document_store()),
            users: directory.auth_snapshot(),
            former_destinations: directory.former_secret_destinations().clone(),
            prune_marks: directory.prune_marks().clone(),
            version: directory.version(),
            versions: directory.config_history().clone(),
            provisioned: directory.provisioned_changes().clone(),
            deleted_tenants: directory.deleted_tenants().map(|(row, _)| row.name.clone()).collect(),
        }
    }

    /// Plans a change on the condition that no conflicting change was made after the version `base`.
    fn plan_from(
        &self,
        base: u64,
        plan: impl FnOnce(&Self) -> ConfigPlanResult,
    ) -> ConfigPlanResult {
        if base == 0 || base == self.version {
            return plan(self);
        }
        let conflict = || vec![changed_since(base, self.version)];
        if !self.provisioned.covers(base, self.version) {
            return Err(conflict());
        }
        let plan = plan(self)?;
        let mut keys = plan.upserts.iter().filter_map(config::key).chain(plan.removals.clone());
        let has_conflict = keys.any(|key| self.provisioned.has_changed(&key, base));
        if has_conflict { Err(conflict()) } else { Ok(plan) }
    }

    /// Refuses a plan that hands a secret or a deleted user's name to somebody else.
    fn check_access(
        &self,
        editor: &ConfigEditPermissions,
        deleted_users: DeletedUsers,
        mut plan: ConfigChangePlan,
    ) -> ConfigPlanResult {
        let new = new_destinations(&self.documents, &self.former_destinations, &plan.upserts);
        if !new.is_empty() && !editor.is_admin() {
            let allowed = "a secret with another name, or a change made by an admin";
            return Err(new
                .into_iter()
                .map(|it| DocumentError { allowed: allowed.to_owned(), ..it })
                .collect());
        }
        plan.warnings.extend(new);

        let Some(users) = &self.users else { return Ok(plan) };
        let is_for_units = !editor.author.units().is_empty();
        UserChecks { users, person: editor.person.as_deref(), deleted_users, is_for_units }
            .check(plan)
    }

    fn retire_names(&self, plan: &mut ConfigChangePlan) {
        let deleted_earlier = || {
            let deleted = self.versions.deleted_documents(&self.documents).into_values();
            deleted.map(|document| &**document).collect()
        };
        config::retire_names(&self.documents, deleted_earlier, plan);
    }

    /// Refuses a plan that creates a tenant with the name of a deleted one, whose data may come back
    /// with a restored database.
    fn check_tenant_names(&self, plan: ConfigChangePlan) -> ConfigPlanResult {
        let reused = plan.upserts.iter().find_map(|it| match &it.kind {
            Some(document::Kind::TenantItself(tenant)) => {
                self.deleted_tenants.iter().find(|name| **name == tenant.name)
            }
            _ => None,
        });
        let Some(name) = reused else { return Ok(plan) };
        Err(vec![DocumentError {
            document: format!("Tenant {name}"),
            field: "name".to_owned(),
            message: "the name belongs to a deleted tenant, and stays reserved".to_owned(),
            allowed: "another name".to_owned(),
            ..DocumentError::default()
        }])
    }

    /// Returns the last version before a time, or 0 if none is stored.
    pub(crate) fn version_before(&self, at_ms: u64) -> u64 {
        let mut newest_first = self.versions.list();
        newest_first.find(|version| version.at_ms < at_ms).map_or(0, |version| version.number)
    }

    /// Returns the documents of a configuration version. Version 0 means the current one.
    pub(crate) fn documents_at(&self, number: u64) -> Result<DocumentStore, Vec<DocumentError>> {
        if number == 0 || number == self.version {
            return Ok(DocumentStore::clone(&self.documents));
        }
        let known = Some(number).filter(|number| *number < self.version);
        known.and_then(|number| self.versions.documents_at(number, &self.documents)).ok_or_else(
            || {
                let oldest =
                    self.versions.list().next_back().map_or(self.version, |oldest| oldest.number);
                vec![DocumentError {
                    document: format!("version {number}"),
                    message: "is not in the configuration history".to_owned(),
                    allowed: format!("{oldest} to {}", self.version),
                    ..DocumentError::default()
                }]
            },
        )
    }
}

fn changed_since(base: u64, version: u64) -> DocumentError {
    DocumentError {
        document: format!("version {base}"),
        message: "is no longer current: the configuration has changed since then".to_owned(),
        allowed: format!("version {version}; review the changes against it and apply again"),
        ..DocumentError::default()
    }
}

/// Returns the error for a document that cannot work in a cluster without a history database.
fn missing_database_error(document: &Document) -> Option<DocumentError> {
    use document::Kind::{Campaign, Category, EvaluationForm, SamplingRule, SmsProvider, Webhook};
    if !matches!(
        document.kind,
        Some(
            Campaign(_)
                | Webhook(_)
                | SmsProvider(_)
                | EvaluationForm(_)
                | SamplingRule(_)
                | Category(_)
        )
    ) {
        return None;
    }
    let (kind, name) = config::DocumentKind::of(document)?;
    let nouns = kind.cli_names[1].replace('-', " ");
    Some(DocumentError {
        document: format!("{} {name}", kind.name),
        message: format!("{nouns} need a history database; start a worker with --database"),
        ..DocumentError::default()
    })
}

impl ConfigManager {
    /// Plans and commits a configuration change on this node, which must be the leader of the
    /// cluster directory (shard 0).
    pub fn change_as_leader(
        &self,
        options: ConfigChangeOptions,
        plan: impl FnOnce(&CurrentConfig) -> ConfigPlanResult + Send + 'static,
    ) -> BoxFuture<'_, Result<ApplyReply, Status>> {
        self.plan_and_commit(options, Box::new(plan))
    }

    #[async_macros::boxed]
    async fn plan_and_commit(
        &self,
        options: ConfigChangeOptions,
        plan: Planner,
    ) -> Result<ApplyReply, Status> {
        if let Some(reply) = idempotent_attempt::saved_result::<ApplyReply>()? {
            self.wait_until_configured(reply.version).await;
            return Ok(reply);
        }
        let turn = if options.dry_run { None } else { Some(self.validation.take_turn().await?) };
        let (mut version, mut planned) = self.plan_change(&options, plan).await?;
        let mut waiting_errors = Box::pin(self.check_waiting_callers(&options, &planned)).await?;
        if options.may_defer && planned.is_ok() && !waiting_errors.is_empty() {
            let (queues, errors) = (options.queues.clone(), mem::take(&mut waiting_errors));
            let defer = move |current: &CurrentConfig| {
                let is_supported =
                    Feature::DeferredQueueDeletion.is_enabled(current.cluster_version);
                if is_supported {
                    Ok(config::plan_queue_drain(&current.documents, &queues))
                } else {
                    Err(errors)
                }
            };
            (version, planned) = self.plan_change(&options, Box::new(defer)).await?;
        }
        let mut plan = match planned {
            Ok(plan) if waiting_errors.is_empty() => plan,
            planned => {
                let errors = planned.err().into_iter().flatten().chain(waiting_errors).collect();
                return Ok(ApplyReply { version, errors, ..ApplyReply::default() });
            }
        };
        let mut errors = Box::pin(self.check_prompt_budgets(&mut plan)).await?;
        if !self.dispatcher.has_database() {
            errors.extend(plan.upserts.iter().filter_map(missing_database_error));
        }
        errors.extend(self.check_recording_worker(&plan.upserts).await);
        errors.extend(Box::pin(self.check_prompt_ownership(&options.editor.author, &plan)).await?);
        if !errors.is_empty() {
            return Ok(ApplyReply { version, errors, ..ApplyReply::default() });
        }
        let (changes, mut warnings) = (mem::take(&mut plan.changes), mem::take(&mut plan.warnings));
        warnings.extend(self.missing_secrets(mem::take(&mut plan.secrets)).await);
        warnings.extend(Box::pin(self.prompt_voice_warnings(&plan.upserts)).await);
        warnings.extend(Box::pin(self.missing_audio_warnings(&plan.upserts)).await);
        warnings.extend(self.inbox_warnings(&plan.upserts));
        let etag = if options.dry_run { String::new() } else { mem::take(&mut plan.etag) };
        let mut reply = ApplyReply { version, changes, warnings, etag, errors: Vec::new() };
        let is_empty =
            plan.upserts.is_empty() && plan.removals.is_empty() && plan.prune_marks.is_empty();
        let retention = Box::pin(self.retention_warnings(mem::take(&mut plan.shortened_retention)));
        let retention = idempotent_attempt::repeatable(retention);
        if options.dry_run || is_empty {
            reply.warnings.extend(retention.await);
        } else {
            reply.version += 1;
            save_for_retry(&reply);
            let commit = Box::pin(self.commit(entry(version, plan, &options), turn));
            let (committed, warnings) = tokio::join!(commit, retention);
            committed?;
            reply.warnings.extend(warnings);
        }
        Ok(reply)
    }

    /// Returns a warning for each secret that the configuration refers to but the tenant has not
    /// stored, or whose value is unusable. It is not an error, because the secret may be a file in
    /// the nodes' `--secrets` directory.
    async fn missing_secrets(&self, uses: Vec<SecretReference>) -> Vec<DocumentError> {
        if uses.is_empty() {
            return Vec::new();
        }
        let keys = self.encryption.keys.clone();
        let missing = move |directory: &Directory| {
            let warning = |used: &SecretReference| {
                let value = directory.secret(TenantName::new(&used.tenant), &used.name).value;
                let slot = SecretSlot::Secret { tenant: &used.tenant, name: &used.name };
                used.warning_for(value.and_then(|it| keys.decrypt(slot, &it).ok()).as_deref())
            };
            uses.iter().filter_map(warning).collect()
        };
        self.querier.shards.queries().read_directory_as_leader(missing).await.unwrap_or_default()
    }

    /// Plans a change against the current configuration, and returns that configuration's version
    /// with the plan.
    async fn plan_change(
        &self,
        options: &ConfigChangeOptions,
        plan: Planner,
    ) -> Result<(u64, ConfigPlanResult), Status> {
        if options.note.chars().count() > NOTE_CHARS_MAX {
            return Err(Status::invalid_argument(format!(
                "a note can have at most {NOTE_CHARS_MAX} characters"
            )));
        }
        let permit = self.validation.acquire().await?;
        let current =
            self.querier.shards.queries().read_directory_as_leader(CurrentConfig::of).await;
        let current = current
            .map_err(|_| Status::unavailable("a leader election is in progress; try again"))?;
        options.feature.map_or(Ok(()), |what| require_feature(current.cluster_version, what))?;
        if let Some(precondition) = &options.precondition {
            precondition.check(&current.documents)?;
        }

        let editor = options.editor.clone();
        let base = options.base;
        let deleted_users = options.deleted_users;
        let plan = move || {
            let version = current.version;
            let planned = current.plan_from(base, plan);
            if let Ok(plan) = &planned {
                let scopes = &editor.token_scopes;
                crate::config_scopes::authorize_change(scopes, &current.documents, plan)?;
            }
            let planned = planned.and_then(|it| editor.authorize(&current.documents, it));
            let planned = planned.and_then(|it| current.check_tenant_names(it));
            let planned = planned.and_then(|it| current.check_access(&editor, deleted_users, it));
            let complete = |mut plan: ConfigChangePlan| {
                plan.etag = config::etag_after(&current.documents, &plan);
                plan.shortened_retention = ShortenedRetention::by_plan(&current.documents, &plan);
                plan.warnings.extend(emergency_warnings(&current.documents, &plan));
                current.retire_names(&mut plan);
                plan
            };
            Ok::<_, Status>((version, planned.map(complete)))
        };
        permit.run(plan).await?
    }

    async fn commit(
        &self,
        put: PutDocuments,
        turn: Option<ConfigChangeTurn>,
    ) -> Result<(), Status> {
        let (version, is_provisioning) = (put.base_version + 1, put.is_provisioning);
        self.querier.commit(directory_entry::Kind::PutDocuments(put)).await?;
        drop(turn);
        if !is_provisioning {
            self.wait_until_configured(version).await;
        }
        Ok(())
    }

    /// Waits a limited time for the tenants to apply a configuration version. A timeout is not an
    /// error, because the change is committed and slow tenants receive it later.
    async fn wait_until_configured(&self, version: u64) {
        let deadline = Instant::now() + LEADER_TIMEOUT;
        let Ok(current) = self.querier.directory_rows().await else { return };
        for row in current.tenants.iter().filter(|row| row.documents >= version) {
            while Instant::now() < deadline
                && !config_distributor::config_version(
                    &self.querier.shards,
                    row.number,
                    LEADER_TIMEOUT,
                )
                .await
                .is_ok_and(|known| known >= row.documents)
            {
                sleep(Duration::from_millis(10)).await;
            }
        }
    }
}

/// Saves a change's reply for the retry of an interrupted request, if necessary without its lists.
fn save_for_retry(reply: &ApplyReply) {
    if !idempotent_attempt::save_result(reply) {
        let message = "the change was applied, but the request was interrupted; the configuration \
                       history lists what has changed";
        idempotent_attempt::save_result(&ApplyReply {
            version: reply.version,
            etag: reply.etag.clone(),
            warnings: vec![DocumentError { message: message.to_owned(), ..Default::default() }],
            ..ApplyReply::default()
        });
    }
}

/// Converts a planned configuration change into a Raft log entry for the cluster directory.
fn entry(base_version: u64, plan: ConfigChangePlan, options: &ConfigChangeOptions) -> PutDocuments {
    let mark =
        |(key, digest): (ConfigKey, u64)| PruneMark { key: Some(key_to_proto(&key)), digest };
    PutDocuments {
        base_version,
        upserts: plan.upserts,
        removals: plan.removals.iter().map(key_to_proto).collect(),
        by: sanitise(&options.by),
        brought: plan.prune_marks.into_iter().map(mark).collect(),
        note: sanitise(&options.note),
        is_provisioning: options.is_provisioning,
    }
}

/// Returns an `Admin` client for the leader, without message size limits.
pub(crate) fn leader_client(channel: Channel) -> AdminClient<Channel> {
    AdminClient::new(channel)
        .max_encoding_message_size(usize::MAX)
        .max_decoding_message_size(usize::MAX)
}

/// Attaches the outcome of a configuration change to the reply, for the audit log. The gRPC status
/// alone is not enough, because it is OK even when validation fails.
///
/// The names of `Caller` documents are omitted, because they may be phone numbers.
pub(crate) fn with_audit_outcome(mut reply: Response<ApplyReply>) -> Response<ApplyReply> {
    let ApplyReply { version, changes, errors, .. } = reply.get_ref();
    let name = |change: &DocumentChange| match change.kind.as_str() {
        "Caller" => "a Caller".to_owned(),
        kind => format!("{kind} {}", change.name),
    };
    let changed =
        changes.iter().filter(|change| !["unchanged", "kept"].contains(&change.action.as_str()));
    let changed: Vec<String> = changed.take(AUDITED_DOCUMENTS_MAX).map(name).collect();
    let outcome = match errors.len() {
        0 => format!("done: version {version}: {}", changed.join(", ")),
        count => format!("refused, errors: {count}"),
    };
    let tenants = ChangedTenants(
        changes.iter().map(|change| TenantName::new(&change.tenant).into_owned()).collect(),
    );
    reply.extensions_mut().insert(AuditOutcome(outcome));
    reply.extensions_mut().insert(tenants);
    reply
}
