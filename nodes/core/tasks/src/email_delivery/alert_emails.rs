//! Sends the alert e-mails that a tenant's state machine asks for, and reports each attempt's result.

use std::{sync::Arc, time::Duration};

use api_types::worker_tasks::{AlertEmail, TaskRequest};
use node::{
    directory::Directory,
    metrics::email_metrics::EmailMetrics,
    shard_router::ShardRouter,
    task_dispatcher::{TaskDispatcher, WorkerTaskError},
};
use proto::v1::{
    AlertDigest, AlertEmailTask, ExternalServiceRequest, MailState, ReportAlertEmail, TaskPriority,
    WorkerCapability, command,
};
use tokio::time::{Instant, timeout_at};

use super::{EmailPermits, RESULT_TIME_RESERVE, RESULT_TIMEOUT, delivery_state};

/// Sends alert e-mails through workers.
#[derive(Clone)]
pub(crate) struct AlertMailer {
    pub(crate) dispatcher: TaskDispatcher,
    pub(crate) shards: ShardRouter,
    pub(crate) permits: EmailPermits,
    pub(crate) metrics: EmailMetrics,
}

impl AlertMailer {
    /// Makes one attempt. If it reports nothing, the state machine retries after the deadline.
    pub(crate) async fn send(
        self,
        tenant: u32,
        request: ExternalServiceRequest,
        digest: AlertDigest,
    ) {
        let time_limit = Duration::from_millis(request.deadline_ms.into());
        let until = Instant::now() + time_limit.saturating_sub(RESULT_TIME_RESERVE);
        let Ok(Some(_permit)) = timeout_at(until, self.permits.acquire(tenant)).await else {
            return;
        };

        let to = digest.to.clone();
        let (state, why) = delivery_state(Box::pin(self.attempt(tenant, digest, until)).await);
        self.metrics.count(state);
        if state != MailState::Sent {
            // The SMTP server's response may contain the recipient's address.
            tracing::debug!(tenant, why, "result of an alert e-mail's delivery attempt");
            tracing::warn!(
                tenant,
                "cannot send an alert e-mail; run `cordctl doctor` to check SMTP"
            );
        }

        let report = ReportAlertEmail { to, ask: request.ask, retry: state == MailState::Waiting };
        let report = command::Kind::ReportAlertEmail(report);
        if let Err(error) = self.shards.submit(tenant, report, RESULT_TIMEOUT).await {
            tracing::warn!(%error, "cannot save the result of an alert e-mail; it may be sent twice");
        }
    }

    async fn attempt(
        &self,
        tenant: u32,
        digest: AlertDigest,
        until: Instant,
    ) -> Result<(), WorkerTaskError> {
        self.dispatcher.check(WorkerCapability::Smtp, TaskPriority::Background)?;
        let read = move |directory: &Directory| {
            let row = directory.tenants().find(|row| row.number == tenant)?;
            let cluster = directory.identity()?.cluster.clone();
            let name = row.tenant_name().into_owned();
            Some((cluster, name, Arc::clone(directory.document_store())))
        };
        let Some((cluster, tenant, documents)) =
            self.shards.queries().read_local_directory(read).await.flatten()
        else {
            let why = "this node has not loaded the tenant's configuration yet";
            return Err(WorkerTaskError::Temporary(why.to_owned()));
        };

        let titles = digest.lines.iter().map(|line| {
            let Some(record) = &line.record else { return String::new() };
            let (kind, name) = match record.metric().is_of_agent() {
                true => ("Agent", &record.agent),
                false => ("Queue", &record.queue),
            };
            match documents.title(kind, tenant.wire_name(), name) {
                "" => name.clone(),
                title => title.to_owned(),
            }
        });
        let titles = titles.collect();
        let task = AlertEmail(AlertEmailTask {
            language: documents.language_of(tenant.wire_name()),
            zone: documents.zone_of(tenant.wire_name()),
            public_url: documents.public_url_of(tenant.wire_name()).unwrap_or_default(),
            email: Some(digest),
            titles,
            cluster,
            tenant: tenant.wire_name().to_owned(),
        });
        let time_limit = until.saturating_duration_since(Instant::now());
        self.dispatcher.run(TaskRequest::from(task).with_timeout(time_limit)).await
    }
}
