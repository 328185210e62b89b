//! Records the results of the jobs' tasks in the metrics, the log and the directory.

use std::{fmt::Display, time::Duration};

use api_types::TenantName;
use cluster_version::Feature;
use node::{directory::Directory, monotonic_clock::now_us, task_dispatcher::WorkerTaskError};
use proto::v1::{
    AuditLine, RecordingResult, ScheduledJob, ScheduledJobKind as Kind, TaskResult, TenantStore,
    TranscriptionResult, WebhookStatus, WriteAuditRequest, change_recording_keys::Change,
    change_tenant_deletion::Step, quality_result, sms_result, task_result::Output, webhook_result,
};

use super::{JobCoordinator, job_list, task_settings::existing_webhooks};
use crate::tenant_deletion;

const AUDIT_TIMEOUT: Duration = Duration::from_secs(30);

impl JobCoordinator {
    /// Returns an error if the task has failed, or if its result could not be recorded.
    pub(super) async fn record(
        &self,
        job: &ScheduledJob,
        result: TaskResult,
    ) -> anyhow::Result<()> {
        if let Some(error) = result.output.as_ref().and_then(WorkerTaskError::reported_in) {
            return Err(error.into());
        }
        match result.output {
            Some(Output::RecordingResult(result)) => self.record_recordings(job, result).await?,
            Some(Output::DatabaseResult(result)) if !result.has_more => {
                self.record_emptied(job, TenantStore::Database).await?
            }
            Some(Output::TranscriptionResult(result)) if job.kind() == Kind::LiveTranscription => {
                self.record_live_transcripts(job, result).await
            }
            Some(Output::TranscriptionResult(result)) => self.record_transcripts(job, &result),
            Some(Output::WebhookResult(result)) => self.record_webhooks(job, result.kind).await,
            Some(Output::MailboxResult(result)) => self.record_mailbox(job, &result),
            Some(Output::SmsResult(result)) => {
                if let Some(sms_result::Kind::Status(status)) = result.kind
                    && let Some(tenant) = job_list::tenant_of(job)
                {
                    self.sms.record(tenant, status).await;
                }
            }
            Some(Output::QualityResult(result))
                if result.reply == Some(quality_result::Reply::HasMore(false))
                    && !job_list::has_sampling_rules(job) =>
            {
                self.state().sampled_tenants.remove(&TenantName::new(&job.tenant).into_owned());
            }
            _ => {}
        }
        Ok(())
    }

    /// Counts failures, and logs them at a limited rate.
    pub(super) fn record_failure(&self, job: &ScheduledJob, count: u64, error: &dyn Display) {
        let recordings = &self.metrics.recordings;
        match job.kind() {
            Kind::MessageCleanup => _ = self.metrics.history.retention_failures.inc_by(count),
            // Any other job without a tenant only looks for work, and the export reports a database that is down.
            _ if job.tenant.is_empty() => {}
            Kind::HistoryRetention => _ = self.metrics.history.retention_failures.inc_by(count),
            Kind::RecordingProcessing => recordings.count_failures("process", count),
            Kind::RecordingRetention => recordings.count_failures("expire", count),
            Kind::RecordingKeyRotation => recordings.count_failures("rewrap", count),
            Kind::RecordingManifests => recordings.count_failures("manifests", count),
            Kind::Transcription | Kind::LiveTranscription => {
                _ = self.metrics.transcripts.failures.inc_by(count)
            }
            Kind::SmsOutbox => self.sms.record_failure(TenantName::new(&job.tenant)),
            _ => {}
        }

        let Some(kind) = jobs::KINDS.iter().find(|kind| kind.id == job.kind()) else { return };
        let webhook = (kind.id == Kind::WebhookDelivery).then_some(&job.name);
        let problem = format!("{} {} {webhook:?}", kind.name, job.tenant);
        self.webhooks.contexts.log_throttled(&problem, || {
            let tenant = &job.tenant;
            tracing::warn!(job = kind.name, tenant, webhook, %error, "a background job failed; retrying");
        });
    }

    async fn record_recordings(
        &self,
        job: &ScheduledJob,
        result: RecordingResult,
    ) -> anyhow::Result<()> {
        if job.tenant.is_empty() {
            let since_ms = Some(result.backlog_since_ms).filter(|since_ms| *since_ms > 0);
            self.state().recordings_waiting_since_ms = since_ms.or(Some(now_us() / 1_000));
            self.metrics.recordings.set_backlog(result.backlog);
            self.dispatcher.set_quarantined_audio(result.quarantined_audio);
            return Ok(());
        }
        let progress = result.progress.unwrap_or_default();
        if progress.failed > 0 {
            self.record_failure(job, progress.failed, &progress.error);
        }

        // A result for earlier keys changes nothing, because the job then has a new revision.
        let tenant = || {
            self.read(job, |directory, job| {
                let tenant = directory.recording_tenant(job_list::tenant_of(job)?)?;
                (job.revision == job_list::key_revision(&tenant.keys)).then_some(tenant)
            })
        };
        match job.kind() {
            Kind::TenantRecordingsDeletion if !progress.has_more => {
                self.record_emptied(job, TenantStore::Recordings).await?
            }
            Kind::RecordingRetention if progress.done > 0 => {
                self.audit_expiry(job, progress.done).await?
            }
            Kind::RecordingKeyRotation if !progress.has_more && progress.failed == 0 => {
                let tenant = tenant().await.filter(|it| it.rewrapped_version < it.active_version());
                let Some(tenant) = tenant else { return Ok(()) };
                let version = tenant.active_version();
                self.recordings.commit(&tenant, Change::FinishRotation(version)).await?;
                tracing::info!(
                    tenant = tenant.name.display_name(),
                    version,
                    "rotated the recording key"
                );
            }
            // The recording store can have keys that a restore of the cluster has lost.
            Kind::RecordingManifests if !result.keys.is_empty() => {
                if let Some(mut tenant) = tenant().await.filter(|it| it.keys != result.keys) {
                    self.recordings.sync_keys(&mut tenant).await?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Records that a store has nothing of a deleted tenant, unless the directory knows that.
    async fn record_emptied(&self, job: &ScheduledJob, store: TenantStore) -> anyhow::Result<()> {
        let is_pending = self.read(job, move |directory, job| {
            let (_, deleted) =
                directory.deleted_tenants().find(|(row, _)| row.name == job.tenant)?;
            deleted.pending().find(|pending| *pending == store)
        });
        if is_pending.await.is_some() {
            tenant_deletion::commit(&self.shards, &job.tenant, Step::Emptied(store.into())).await?;
        }
        Ok(())
    }

    /// Audits a batch after its deletion. From cluster version 15, the directory does so instead,
    /// before the deletion commits.
    async fn audit_expiry(&self, job: &ScheduledJob, count: u64) -> anyhow::Result<()> {
        let version = self.shards.queries().read_local_directory(Directory::cluster_version).await;
        if Feature::RetentionSafeguards.is_enabled(version.unwrap_or_default()) {
            return Ok(());
        }

        let tenant = &job.tenant;
        let line = AuditLine {
            who: "cordboard".to_owned(),
            role: "node".to_owned(),
            method: "Recordings.Expire".to_owned(),
            subject: format!(
                "tenant {tenant}, recordings that had passed their retention period: {count} deleted"
            ),
            outcome: "done".to_owned(),
            ..AuditLine::default()
        };
        let name = getrandom::u64().unwrap_or_else(|_| now_us()).max(1);
        let request = WriteAuditRequest { line: Some(line), name, of_name: 0 };
        let written = self.shards.write_audit(request, AUDIT_TIMEOUT).await;
        anyhow::ensure!(
            matches!(written, Ok(Ok(_))),
            "cannot write the expiry of {count} recordings to the audit log"
        );
        Ok(())
    }

    fn record_transcripts(&self, job: &ScheduledJob, result: &TranscriptionResult) {
        let metrics = &self.metrics.transcripts;
        if job.tenant.is_empty() && self.state().has_seen_engine {
            let delay_ms = (now_us() / 1_000).saturating_sub(result.backlog_since_ms);
            metrics.set_backlog(result.backlog, if result.backlog > 0 { delay_ms } else { 0 });
        } else if !job.tenant.is_empty() {
            metrics.completed.inc_by(result.done);
        }
        if result.failed > 0 {
            self.record_failure(job, result.failed, &result.error);
        }
    }

    async fn record_live_transcripts(&self, job: &ScheduledJob, result: TranscriptionResult) {
        if result.failed > 0 {
            self.record_failure(job, result.failed, &result.error);
        }
        if let Some(tenant) = job_list::tenant_of(job).filter(|_| !result.matches.is_empty()) {
            self.transcriptions.raise_alerts(tenant, result.matches).await;
        }
    }

    async fn record_webhooks(&self, job: &ScheduledJob, result: Option<webhook_result::Kind>) {
        match result {
            Some(webhook_result::Kind::Attempts(attempts)) => {
                let tenant = TenantName::new(&job.tenant);
                self.metrics.webhooks.count(&attempts);
                if !attempts.last_error.is_empty() {
                    self.record_failure(job, attempts.failed, &attempts.last_error);
                    self.webhooks.record_attempt(tenant, &job.name, &attempts.last_error);
                }
                if attempts.succeeded > 0 {
                    self.webhooks.record_attempt(tenant, &job.name, "");
                }
            }

            // The outbox also lists deleted webhooks until their rows are cleaned up.
            Some(webhook_result::Kind::Webhooks(mut list))
                if job.kind() == Kind::WebhookCleanup =>
            {
                let Some(cleanup) = self.read(job, |it, _| Some(existing_webhooks(it))).await
                else {
                    return;
                };
                list.webhooks.retain(|WebhookStatus { tenant, name, created_ms, .. }| {
                    let key = (tenant, name, created_ms);
                    cleanup
                        .existing
                        .binary_search_by(|it| (&it.tenant, &it.name, &it.created_ms).cmp(&key))
                        .is_ok()
                });
                self.metrics.webhooks.set(&list.webhooks, now_us() / 1_000);
            }
            Some(webhook_result::Kind::Batch(batch)) if batch.count > 0 => {
                self.webhooks.contexts.log_throttled("webhook expiry", || {
                    tracing::warn!(
                        events = batch.count,
                        "gave up on webhook events after three days; see `cordctl webhook list`"
                    );
                });
            }
            _ => {}
        }
    }
}
