//! Adds the settings, keys and secrets to a job's task. Every task reads the directory as its leader,
//! so a corrected retention period or a changed secret applies to the next batch.

use std::sync::Arc;

use api_types::TenantName;
use proto::v1::{
    ExpireHistoryTask, RecordingExpiry, RecordingTask, ScheduledJob, ScheduledJobKind, Task,
    WebhookCleanup, WebhookTask, recording_task, task::Kind, webhook_task,
};

use super::{JobCoordinator, job_list};
use crate::{
    directory::Directory,
    evaluation_sampling,
    monotonic_clock::{DAY_MS, now_us},
    recording_archive::task_for,
    task_dispatcher::WorkerTaskError,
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
                self.read(job, history_expiry).await.map(Kind::ExpireHistory)
            }
            Some(Kind::Recording(task)) => {
                self.read(job, |it, job| recording_task(it, job, task)).await.map(Kind::Recording)
            }
            Some(Kind::Transcription(task)) => {
                self.transcriptions.add_settings(&job.tenant, task).await.map(Kind::Transcription)
            }
            Some(Kind::Webhook(task)) => self.webhook_task(job, task).await?.map(Kind::Webhook),
            Some(Kind::Sms(_)) => {
                self.sms.next_poll(&job.tenant).await?.map(|it| Kind::Sms(it.into()))
            }
            Some(Kind::Quality(_)) => {
                let documents = self.read(job, |it, _| Some(Arc::clone(it.document_store()))).await;
                let tenant = TenantName::new(&job.tenant).wire_name();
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

    async fn webhook_task(
        &self,
        job: &ScheduledJob,
        task: WebhookTask,
    ) -> Result<Option<WebhookTask>, WorkerTaskError> {
        let Some(webhook_task::Operation::Deliver(requested)) = task.operation else {
            let cleanup = self.read(job, |directory, _| Some(existing_webhooks(directory))).await;
            let operation = cleanup.map(webhook_task::Operation::CleanUp);
            return Ok(operation.map(|it| WebhookTask { webhook: None, operation: Some(it) }));
        };

        let found = self
            .read(job, |it, job| it.webhook(TenantName::new(&job.tenant).wire_name(), &job.name));
        let Some(webhook) = found.await else { return Ok(None) };
        let endpoint = self.webhooks.endpoint(&webhook, requested.sending_ms).await?;
        let operation = Some(webhook_task::Operation::Deliver(endpoint));
        Ok(Some(WebhookTask { webhook: Some(webhook.subscription), operation }))
    }
}

fn history_expiry(directory: &Directory, job: &ScheduledJob) -> Option<ExpireHistoryTask> {
    let (_, days) = job_list::history_retention_days(directory).find(|it| it.0 == job.tenant)?;
    let before_ms = (now_us() / 1_000).saturating_sub(u64::from(days) * DAY_MS);
    Some(ExpireHistoryTask { before_ms_by_tenant: [(job.tenant.clone(), before_ms)].into() })
}

fn recording_task(
    directory: &Directory,
    job: &ScheduledJob,
    requested: RecordingTask,
) -> Option<RecordingTask> {
    // The database can know tenants of an earlier cluster, whose keys this one does not have.
    let tenant = directory.recording_tenant(&job.tenant)?;

    // A round must use the same keys throughout, so a change of keys makes it start again.
    let depends_on_keys = matches!(
        job.kind(),
        ScheduledJobKind::RecordingKeyRotation | ScheduledJobKind::RecordingManifests
    );
    if depends_on_keys && job.revision != job_list::key_revision(&tenant.keys) {
        return None;
    }

    let mut operation = requested.operation?;
    if let recording_task::Operation::Expire(batch) = &mut operation {
        let policy = directory.retention_policy(&job.tenant, now_us() / 1_000);
        let rules = config::recording_expiry(directory.document_store(), &job.tenant, &policy);
        *batch = RecordingExpiry { cursor: std::mem::take(&mut batch.cursor), ..rules };
    }
    let subscriptions = subscriptions(directory, [TenantName::new(&job.tenant).wire_name()]);
    Some(RecordingTask { operation: Some(operation), ..task_for(&tenant, subscriptions) })
}

/// Lists the webhooks, ordered by tenant and name.
pub(super) fn existing_webhooks(directory: &Directory) -> WebhookCleanup {
    let existing = directory.webhooks(None).into_iter().map(|it| it.subscription).collect();
    // A cluster without any configuration may be waiting for its backup to be restored, so no
    // webhook counts as deleted.
    let as_of_ms = if directory.document_store().is_empty() { 0 } else { directory.now_ms() };
    WebhookCleanup { existing, as_of_ms }
}
