//! Adds the settings, keys and secrets to a job's task. Every task reads the directory as its leader,
//! so a corrected retention period or a changed secret applies to the next batch.

use std::sync::Arc;

use api_types::TenantName;
use node::{
    directory::Directory,
    monotonic_clock::{DAY_MS, now_us},
    shard_router::ELECTION_WAIT,
    task_dispatcher::WorkerTaskError,
};
use proto::v1::{
    ConversationTask, DatabaseTask, ExpireHistoryTask, MessageCleanup, RecordingExpiry,
    RecordingFormat, RecordingTask, ScheduledJob, ScheduledJobKind, Task, TenantRow,
    TranscriptionTask, WebhookCleanup, WebhookTask, conversation_task, database_task,
    directory_entry, document, recording_task, task::Kind, webhook_task,
};

use super::{JobCoordinator, job_list};
use crate::{
    evaluation_sampling, recording_archive::task_for, transcription::documents_of,
    webhook_delivery::subscriptions,
};

impl JobCoordinator {
    /// Returns `None` if this node is not the leader, or if the job no longer exists.
    pub(super) async fn add_settings(
        &self,
        job: &ScheduledJob,
        task: Task,
    ) -> Result<Option<Task>, WorkerTaskError> {
        let kind = match task.kind {
            Some(Kind::ExpireHistory(_)) => {
                self.history_expiry(job).await?.map(Kind::ExpireHistory)
            }
            Some(Kind::Conversations(_)) => {
                let task = self.read(job, |directory, _| Some(message_cleanup(directory))).await;
                task.map(|task| Kind::Conversations(task.into()))
            }
            Some(Kind::Database(_)) => {
                let operation =
                    self.read(job, |it, job| Some(deleted_tenant(it, job)?.name.clone())).await;
                let operation = operation.map(database_task::Operation::DeleteTenant);
                operation.map(|it| Kind::Database(DatabaseTask { operation: Some(it) }))
            }
            Some(Kind::Recording(task)) => {
                self.read(job, |it, job| recording_task(it, job, task)).await.map(Kind::Recording)
            }
            Some(Kind::Transcription(task)) => {
                let tenant = job_list::tenant_of(job);
                let task = TranscriptionTask { gateway: job.name.clone(), ..task };
                self.transcriptions.add_settings(tenant, task).await.map(Kind::Transcription)
            }
            Some(Kind::Webhook(task)) => self.webhook_task(job, task).await?.map(Kind::Webhook),
            Some(Kind::Sms(_)) => {
                let Some(tenant) = job_list::tenant_of(job) else { return Ok(None) };
                self.sms.next_poll(tenant).await?.map(|it| Kind::Sms(it.into()))
            }
            Some(Kind::Mailbox(_)) => {
                self.mailbox_task(job).await?.map(|it| Kind::Mailbox(it.into()))
            }
            Some(Kind::Quality(_)) => {
                let documents = self.read(job, |it, _| Some(Arc::clone(it.document_store()))).await;
                let tenant = TenantName::new(&job.tenant);
                let task =
                    documents.map(|it| evaluation_sampling::task(&it, tenant, now_us() / 1_000));
                task.map(|task| Kind::Quality(task.into()))
            }
            _ => None,
        };
        Ok(kind.map(|kind| Task { kind: Some(kind), ..Task::default() }))
    }

    /// Reads the directory for a job, if this node leads it.
    pub(super) async fn read<T: Send + 'static>(
        &self,
        job: &ScheduledJob,
        read: impl FnOnce(&Directory, &ScheduledJob) -> Option<T> + Send + 'static,
    ) -> Option<T> {
        let job = job.clone();
        self.shards.queries().read_directory_as_leader(move |it| read(it, &job)).await.ok()?
    }

    /// The directory learns of the audit log's limit first, so that a verification accepts the gap.
    async fn history_expiry(
        &self,
        job: &ScheduledJob,
    ) -> Result<Option<ExpireHistoryTask>, WorkerTaskError> {
        let read = |it: &Directory, job: &_| {
            Some((history_expiry(it, job)?, it.audit_expired_before_ms()))
        };
        let Some((task, known_ms)) = self.read(job, read).await else { return Ok(None) };
        if task.audit_before_ms > known_ms {
            let entry = directory_entry::Kind::ExpireAuditBeforeMs(task.audit_before_ms);
            if !matches!(self.shards.propose(entry, ELECTION_WAIT).await, Ok(Ok(()))) {
                return Err(WorkerTaskError::Temporary("the directory has no leader".into()));
            }
        }
        Ok(Some(task))
    }

    async fn webhook_task(
        &self,
        job: &ScheduledJob,
        task: WebhookTask,
    ) -> Result<Option<WebhookTask>, WorkerTaskError> {
        let Some(webhook_task::Operation::Deliver(requested)) = task.operation else {
            // After a jump, the clean-up would give up all pending events as too old.
            let is_steady = |it: &Directory| it.skipped_ms(now_us() / 1_000) == 0;
            let cleanup =
                self.read(job, move |it, _| is_steady(it).then(|| existing_webhooks(it))).await;
            let operation = cleanup.map(webhook_task::Operation::CleanUp);
            return Ok(operation.map(|it| WebhookTask { webhook: None, operation: Some(it) }));
        };

        let found = self.read(job, |it, job| it.webhook(TenantName::new(&job.tenant), &job.name));
        let Some(webhook) = found.await else { return Ok(None) };
        let endpoint = self.webhooks.endpoint(&webhook, requested.sending_ms).await?;
        let operation = Some(webhook_task::Operation::Deliver(endpoint));
        Ok(Some(WebhookTask { webhook: Some(webhook.subscription), operation }))
    }
}

fn history_expiry(directory: &Directory, job: &ScheduledJob) -> Option<ExpireHistoryTask> {
    let tenant = job_list::tenant_of(job)?;
    let days = job_list::history_retention_days(directory).find(|it| it.0 == tenant);
    let limit = days.map(|(_, days)| (job.tenant.clone(), days_ago_ms(directory, days)));
    let audit_days = job_list::audit_retention_days(directory).filter(|_| tenant.is_default());
    let audit_ms = audit_days.map(|days| days_ago_ms(directory, days) / DAY_MS * DAY_MS);
    (limit.is_some() || audit_ms.is_some()).then(|| ExpireHistoryTask {
        before_ms_by_tenant: limit.into_iter().collect(),
        audit_before_ms: audit_ms.unwrap_or(0),
    })
}

/// Conversations expire with the history.
fn message_cleanup(directory: &Directory) -> ConversationTask {
    let periods = job_list::history_retention_days(directory);
    let limits = periods
        .map(|(tenant, days)| (tenant.display_name().to_owned(), days_ago_ms(directory, days)));
    let cleanup = MessageCleanup { before_ms_by_tenant: limits.collect() };
    let operation = Some(conversation_task::Operation::CleanUp(cleanup));
    ConversationTask { operation, ..ConversationTask::default() }
}

fn days_ago_ms(directory: &Directory, days: u32) -> u64 {
    directory.retention_time_ms(now_us() / 1_000).saturating_sub(u64::from(days) * DAY_MS)
}

fn deleted_tenant<'a>(directory: &'a Directory, job: &ScheduledJob) -> Option<&'a TenantRow> {
    directory.deleted_tenants().map(|(row, _)| row).find(|row| row.name == job.tenant)
}

fn recording_task(
    directory: &Directory,
    job: &ScheduledJob,
    requested: RecordingTask,
) -> Option<RecordingTask> {
    // Only the directory says which tenant is deleted, whatever a worker asks for.
    if let Some(recording_task::Operation::DeleteTenant(_)) = requested.operation {
        let TenantRow { name, number, .. } = deleted_tenant(directory, job)?;
        let operation = requested.operation;
        return Some(RecordingTask {
            tenant: name.clone(),
            tenant_number: *number,
            operation,
            ..Default::default()
        });
    }

    let name = job_list::tenant_of(job)?;
    // The database can know tenants of an earlier cluster, whose keys this one does not have.
    let tenant = directory.recording_tenant(name)?;

    // A round must use the same keys throughout, so a change of keys makes it start again.
    let depends_on_keys = matches!(
        job.kind(),
        ScheduledJobKind::RecordingKeyRotation | ScheduledJobKind::RecordingManifests
    );
    if depends_on_keys && job.revision != job_list::key_revision(&tenant.keys) {
        return None;
    }

    let now_ms = match job.kind() {
        ScheduledJobKind::RecordingRetention => directory.retention_time_ms(now_us() / 1_000),
        _ => now_us() / 1_000,
    };
    let mut operation = requested.operation?;
    if let recording_task::Operation::Expire(batch) = &mut operation {
        let policy = directory.retention_policy(name, now_ms);
        let rules = config::recording_expiry(directory.document_store(), name.wire_name(), &policy);
        *batch = RecordingExpiry { cursor: std::mem::take(&mut batch.cursor), ..rules };
    }
    let subscriptions = subscriptions(directory, [name]);
    Some(RecordingTask {
        operation: Some(operation),
        keeps_codec: keeps_codec(directory, name),
        now_ms,
        ..task_for(&tenant, subscriptions)
    })
}

/// Returns whether a tenant's Centre asks for recordings in the call's own codec.
fn keeps_codec(directory: &Directory, tenant: TenantName<&str>) -> bool {
    documents_of(directory.document_store(), "Centre", tenant).any(|kind| {
        matches!(kind, document::Kind::Centre(it) if it.recording_format() == RecordingFormat::Original)
    })
}

/// Lists the webhooks, ordered by tenant and name.
pub(super) fn existing_webhooks(directory: &Directory) -> WebhookCleanup {
    let existing = directory.webhooks(None).into_iter().map(|it| it.subscription).collect();
    // A cluster without any configuration may be waiting for its backup to be restored, so no
    // webhook counts as deleted.
    let as_of_ms = if directory.document_store().is_empty() { 0 } else { directory.now_ms() };
    WebhookCleanup { existing, as_of_ms }
}

#[cfg(test)]
mod tests {
    use proto::v1::{
        BootstrapCluster, Centre, ChangeRecordingKeys, DirectoryEntry, Document, PutDocuments,
        RecordingKey, RecordingPublicKey, Tenant, change_recording_keys::Change, directory_entry,
    };

    use super::*;

    /// An older log would look like a jump of the time, which stops retention.
    static START_MS: std::sync::LazyLock<u64> =
        std::sync::LazyLock::new(|| now_us() / 1_000 - 1_000);

    fn apply(directory: &mut Directory, at_ms: u64, kind: directory_entry::Kind) {
        let entry = DirectoryEntry { at_ms, id: None, kind: Some(kind) };
        directory.apply(entry).expect("the entry is accepted");
    }

    fn bootstrapped() -> Directory {
        let cluster = BootstrapCluster {
            cluster: "c".into(),
            secret: vec![7; 32],
            realm: "cordboard".into(),
            shards: vec![1],
            rules: 16,
        };
        let mut directory = Directory::default();
        apply(&mut directory, *START_MS, directory_entry::Kind::Found(cluster));
        directory
    }

    fn put(directory: &mut Directory, upserts: Vec<Document>) {
        let put = PutDocuments { base_version: directory.version(), upserts, ..Default::default() };
        apply(directory, *START_MS + 100, directory_entry::Kind::PutDocuments(put));
    }

    fn tenant(name: &str) -> Document {
        let tenant = Tenant { name: name.into(), ..Tenant::default() };
        Document { kind: Some(document::Kind::TenantItself(tenant)), ..Document::default() }
    }

    fn centre(tenant: &str, history_retention_days: u32) -> Document {
        let centre = Centre { name: "main".into(), history_retention_days, ..Centre::default() };
        let kind = Some(document::Kind::Centre(centre.into()));
        Document { kind, tenant: tenant.into(), ..Document::default() }
    }

    fn add_key(directory: &mut Directory, version: u32) {
        let key = RecordingKey {
            public: Some(RecordingPublicKey { tenant: 1, version, key: vec![7; 32] }),
            encrypted_private_key: vec![7],
            master_key_id: "master".into(),
            created_at_ms: 5,
        };
        let change = ChangeRecordingKeys { tenant: 1, change: Some(Change::Add(key)) };
        apply(directory, *START_MS + 9, directory_entry::Kind::ChangeRecordingKeys(change));
    }

    fn jobs(directory: &Directory, kind: ScheduledJobKind) -> Vec<ScheduledJob> {
        let mut jobs = job_list::schedule(directory, Default::default()).jobs;
        jobs.retain(|job| job.kind() == kind);
        jobs
    }

    #[test]
    fn history_of_a_tenant_without_a_retention_period_never_expires() {
        let mut directory = bootstrapped();
        let documents = vec![tenant("acme"), centre("", 0), centre("acme", 7)];
        put(&mut directory, documents);

        let listed = jobs(&directory, ScheduledJobKind::HistoryRetention);
        let [job] = &listed[..] else { panic!("{listed:?}") };
        let expiry = history_expiry(&directory, job).expect("the tenant has a retention period");
        assert_eq!(Vec::from_iter(expiry.before_ms_by_tenant.keys()), ["acme"]);
        let age_ms = now_us() / 1_000 - expiry.before_ms_by_tenant["acme"];
        assert_eq!(age_ms / DAY_MS, 7);

        let other = ScheduledJob { tenant: "main".into(), ..job.clone() };
        assert_eq!(history_expiry(&directory, &other), None);
    }

    #[test]
    fn key_rotation_is_refused_once_the_keys_have_changed() {
        let mut directory = bootstrapped();
        add_key(&mut directory, 1);
        assert_eq!(jobs(&directory, ScheduledJobKind::RecordingKeyRotation), []);

        add_key(&mut directory, 2);
        let job = jobs(&directory, ScheduledJobKind::RecordingKeyRotation).remove(0);
        let operation = Some(recording_task::Operation::RewrapDataKeys(true));
        let requested = RecordingTask { operation, ..RecordingTask::default() };
        let task = recording_task(&directory, &job, requested.clone());
        assert_eq!(task.map(|task| (task.tenant, task.keys.len())), Some(("main".into(), 2)));

        add_key(&mut directory, 3);
        assert_eq!(recording_task(&directory, &job, requested), None);
    }

    #[test]
    fn only_the_tenant_that_asks_for_it_keeps_its_codec() {
        let mut directory = bootstrapped();
        let recording_format = RecordingFormat::Original.into();
        let original = Centre { name: "main".into(), recording_format, ..Centre::default() };
        let kind = Some(document::Kind::Centre(original.into()));
        let documents = vec![tenant("acme"), centre("", 0), Document { kind, ..centre("acme", 0) }];
        put(&mut directory, documents);

        assert!(keeps_codec(&directory, TenantName::new("acme")));
        assert!(!keeps_codec(&directory, TenantName::DEFAULT));
    }

    #[test]
    fn no_webhook_counts_as_deleted_in_a_cluster_without_configuration() {
        let mut directory = bootstrapped();
        add_key(&mut directory, 1);
        assert_eq!(existing_webhooks(&directory).as_of_ms, 0);

        put(&mut directory, vec![centre("", 0)]);
        assert_eq!(existing_webhooks(&directory).as_of_ms, *START_MS + 100);
    }

    #[test]
    fn audit_log_expires_after_its_period() {
        let mut directory = bootstrapped();
        let main = Centre { name: "main".into(), audit_retention_days: 30, ..Centre::default() };
        let kind = Some(document::Kind::Centre(main.into()));
        put(&mut directory, vec![Document { kind, ..Document::default() }]);
        let job = jobs(&directory, ScheduledJobKind::HistoryRetention).remove(0);
        let task = history_expiry(&directory, &job).expect("the audit log has a period");
        assert_eq!((now_us() / 1_000 - task.audit_before_ms) / DAY_MS, 30);
    }
}
