//! Lists the jobs of the e-mail inboxes, prepares their tasks and records the results (ADR 0144).

use api_types::TenantName;
use config::DocumentStore;
use health::DependencyKind;
use node::{
    directory::{Directory, SecretAccess, document_tenant},
    task_dispatcher::WorkerTaskError,
};
use proto::v1::{
    MailProtocol, MailboxOperation, MailboxResult, MailboxTask, ScheduledJob,
    ScheduledJobKind as Kind, document,
};

use super::JobCoordinator;
use crate::webhook_delivery::subscriptions;

/// What the directory knows about a mailbox.
struct MailboxConfig {
    operation: MailboxOperation,
    tenant_number: u32,
    secrets: Vec<(String, SecretAccess)>,
}

/// Returns the two jobs of each e-mail inbox.
pub(super) fn jobs(documents: &DocumentStore) -> Vec<ScheduledJob> {
    let mut jobs = Vec::new();
    for document in documents.of_kind_named("Inbox") {
        if let Some(document::Kind::Inbox(inbox)) = &document.kind
            && inbox.email.is_some()
        {
            jobs.extend([Kind::MailboxImport, Kind::MailboxDelivery].map(|kind| ScheduledJob {
                kind: kind.into(),
                tenant: document_tenant(document).display_name().to_owned(),
                name: inbox.name.clone(),
                revision: 0,
            }));
        }
    }
    jobs
}

impl JobCoordinator {
    /// Returns `None` if this node is not the leader, or if the inbox no longer exists.
    pub(super) async fn mailbox_task(
        &self,
        job: &ScheduledJob,
    ) -> Result<Option<MailboxTask>, WorkerTaskError> {
        let Some(mailbox) = self.read(job, mailbox_config).await else { return Ok(None) };
        let contexts = &self.webhooks.contexts;
        let mut context = contexts.request_context(mailbox.tenant_number, Vec::new()).await?;
        // The worker reports a missing secret as a failure of the server that needs it.
        for (name, access) in mailbox.secrets {
            let value =
                contexts.secret(TenantName::new(&mailbox.operation.tenant), &name, access).await;
            context.secrets.extend(value.map(|value| (name, value)));
        }
        Ok(Some(MailboxTask { operation: Some(mailbox.operation), context: Some(context) }))
    }

    pub(super) fn record_mailbox(&self, job: &ScheduledJob, result: &MailboxResult) {
        for (outcome, count) in &result.counts {
            self.metrics.mailboxes.count(outcome, *count);
        }

        let kind = match result.protocol() {
            MailProtocol::Imap => DependencyKind::InboxImap,
            MailProtocol::Smtp => DependencyKind::InboxSmtp,
        };
        let ScheduledJob { tenant, name: inbox, .. } = job;
        let (dependency, error) = (kind.of_tenant(tenant, inbox), &result.error);
        if !error.is_empty() {
            self.dispatcher.health().record_failure(dependency, error);
            self.webhooks.contexts.log_throttled(&format!("{kind:?} {tenant} {inbox}"), || {
                tracing::warn!(tenant, inbox, error, "cannot use an inbox's mail server; retrying");
            });
        } else if result.is_working {
            self.dispatcher.health().record_success(dependency);
        }
    }
}

fn mailbox_config(directory: &Directory, job: &ScheduledJob) -> Option<MailboxConfig> {
    let tenant = super::job_list::tenant_of(job)?;
    let found = directory.document_store().find("Inbox", tenant.wire_name(), &job.name)?;
    let Some(document::Kind::Inbox(inbox)) = &found.kind else { return None };
    let mut settings = inbox.email.clone()?;
    api_types::fill_defaults(&mut settings);

    let protocol =
        if job.kind() == Kind::MailboxImport { MailProtocol::Imap } else { MailProtocol::Smtp };
    let secrets = config::inbox_secrets(inbox).into_iter();
    Some(MailboxConfig {
        tenant_number: directory.tenants().find(|row| row.tenant_name() == tenant)?.number,
        secrets: secrets
            .map(|(_, name)| (name.to_owned(), directory.secret(tenant, name)))
            .collect(),
        operation: MailboxOperation {
            protocol: protocol.into(),
            tenant: tenant.wire_name().to_owned(),
            inbox: job.name.clone(),
            created_ms: directory.inbox_creation_time(tenant, &job.name)?,
            settings: Some(settings),
            queue: inbox.route.as_ref()?.queue.clone(),
            subscriptions: subscriptions(directory, [tenant]),
            masks_card_data: inbox.mask_card_data,
            has_flow: !inbox.route.as_ref()?.flow.is_empty(),
        },
    })
}
