//! Sends voicemails by e-mail or to an inbox, through workers, for the shards that this node leads. Each result is
//! reported to the tenant's state machine, which schedules the retries.

mod alert_emails;
mod report_lists;
mod report_rows;
mod scheduled_reports;
mod voicemail_inboxes;

use std::{sync::Arc, time::Duration};

use api_types::worker_tasks::{TaskRequest, VoicemailEmail};
use fair_share::{FairSemaphore, Limits, Permit};
use node::{
    audio_store::AudioStore,
    metrics::email_metrics::EmailMetrics,
    task_dispatcher::{TaskDispatcher, WorkerTaskError},
};
use proto::v1::{
    ExternalServiceRequest, MailState, ReportEmailResult, TaskPriority, VoicemailEmailOrder,
    VoicemailEmailTask, WorkerCapability, command,
};
use telemetry::{Span, TraceSpanKind};
use tokio::{
    sync::{Semaphore, SemaphorePermit},
    task::JoinSet,
    time::{Instant, timeout, timeout_at},
};

use crate::conversation_hub::ConversationHubs;
use crate::transcription::{TranscriptionTasks, VoicemailText, VoicemailTexts};

pub(crate) use self::alert_emails::AlertMailer;
pub(crate) use self::scheduled_reports::ReportMailer;

/// The e-mails that are sent concurrently. They are few, because each is held in memory.
const CONCURRENT_EMAILS: Limits = Limits::new(8, 4);
/// An attempt to send an e-mail is stopped this long before its deadline, which leaves time to
/// report the result to the tenant's shard.
const RESULT_TIME_RESERVE: Duration = Duration::from_secs(30);
/// How long to keep trying to report an e-mail's delivery result to the tenant's shard. The e-mail
/// is not sent again in the meantime, because an unavailable shard cannot schedule a retry.
const RESULT_TIMEOUT: Duration = Duration::from_secs(600);
/// Maximum time that a stopping node waits for e-mails in progress.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

/// Converts the result of a delivery attempt into the e-mail's new state and the reason for it.
fn delivery_state(result: Result<(), WorkerTaskError>) -> (MailState, String) {
    match result {
        Ok(()) => (MailState::Sent, String::new()),
        Err(WorkerTaskError::Permanent(why)) => (MailState::Refused, why),
        Err(WorkerTaskError::TimedOut) => {
            (MailState::Waiting, "sending the e-mail timed out".to_owned())
        }
        Err(error) => (MailState::Waiting, error.to_string()),
    }
}

/// Limits the number of e-mails in progress.
#[derive(Clone)]
pub(crate) struct EmailPermits {
    shares: FairSemaphore,
    /// Has a permit for each of `shares`. A stopping node takes them all.
    in_progress: Arc<Semaphore>,
}

impl Default for EmailPermits {
    fn default() -> Self {
        Self {
            shares: FairSemaphore::new("emails", CONCURRENT_EMAILS),
            in_progress: Arc::new(Semaphore::new(CONCURRENT_EMAILS.capacity())),
        }
    }
}

impl EmailPermits {
    /// Waits until a tenant may send an e-mail. Returns `None` if the node is stopping.
    async fn acquire(&self, tenant: u32) -> Option<(Permit, SemaphorePermit<'_>)> {
        let share = self.shares.acquire(&tenant.to_string()).await.ok()?;
        Some((share, self.in_progress.acquire().await.ok()?))
    }

    /// Waits for the e-mails in progress to be sent and reported, and prevents new ones from
    /// starting.
    pub(crate) async fn finish(&self) {
        let all = u32::try_from(CONCURRENT_EMAILS.capacity()).unwrap_or(u32::MAX);
        let taken = timeout(SHUTDOWN_TIMEOUT, self.in_progress.acquire_many(all)).await;
        if let Ok(Ok(permits)) = taken {
            permits.forget();
        }
        self.in_progress.close();
    }
}

/// Sends voicemail e-mails as concurrent tasks.
pub(crate) struct VoicemailMailer {
    sender: Arc<VoicemailSender>,
    /// The running deliveries. Dropping the set aborts them, so a stopped node sends nothing.
    tasks: JoinSet<()>,
    texts: VoicemailTexts,
}

pub(crate) struct VoicemailSender {
    pub(crate) dispatcher: TaskDispatcher,
    pub(crate) audio_store: AudioStore,
    pub(crate) hubs: ConversationHubs,
    pub(crate) permits: EmailPermits,
    pub(crate) metrics: EmailMetrics,
}

impl VoicemailMailer {
    pub(crate) fn new(sender: VoicemailSender) -> Self {
        Self { sender: Arc::new(sender), tasks: JoinSet::new(), texts: VoicemailTexts::default() }
    }

    /// Starts sending a tenant's voicemail e-mail.
    pub(crate) fn send(
        &mut self,
        tenant: u32,
        request: ExternalServiceRequest,
        mail: VoicemailEmailOrder,
    ) {
        while self.tasks.try_join_next().is_some() {}
        let (sender, text) = (Arc::clone(&self.sender), self.texts.get(tenant, mail.message));
        let span = Span::of_call(request.call, "voicemail e-mail", TraceSpanKind::Internal);
        let sending = async move { sender.send_and_report(tenant, &request, &mail, &text).await };
        self.tasks.spawn(span.scope(sending));
    }
}

impl VoicemailSender {
    async fn send_and_report(
        &self,
        tenant: u32,
        request: &ExternalServiceRequest,
        mail: &VoicemailEmailOrder,
        text: &VoicemailText,
    ) {
        let until = Instant::now()
            + Duration::from_millis(request.deadline_ms.into()).saturating_sub(RESULT_TIME_RESERVE);
        // Wait until the limit on concurrent e-mails allows another one. If that takes too long,
        // give up: the tenant's state machine treats the attempt as timed out and retries later.
        let Ok(Some(_permit)) = timeout_at(until, self.permits.acquire(tenant)).await else {
            return;
        };
        let sent =
            timeout_at(until, Box::pin(self.attempt(tenant, request, mail, text, until))).await;
        let sent = sent.unwrap_or(Err(WorkerTaskError::TimedOut));
        if let Err(error) = &sent {
            error.record_in(&Span::current());
        }

        let (state, why) = delivery_state(sent);
        self.metrics.count(state);
        tracing::debug!(
            tenant,
            message = mail.message,
            why,
            "voicemail e-mail delivery attempt finished: {}",
            state.word()
        );
        let end = ReportEmailResult {
            message: mail.message,
            ask: request.ask,
            to: mail.to.clone(),
            state: state.into(),
            why,
        };
        match self
            .audio_store
            .shards
            .submit(tenant, command::Kind::EndMail(end), RESULT_TIMEOUT)
            .await
        {
            Ok(Ok(())) => {}
            // A rejection is harmless: the voicemail was deleted, or the shard has already timed
            // this attempt out.
            Ok(Err(rejection)) => tracing::debug!(
                tenant,
                detail = rejection.detail,
                "cannot save the delivery status of a voicemail e-mail: the shard leader rejected the update"
            ),
            Err(error) => {
                tracing::warn!(%error, "cannot save the delivery status of a voicemail e-mail; it may be sent twice")
            }
        }
    }

    async fn attempt(
        &self,
        tenant: u32,
        request: &ExternalServiceRequest,
        mail: &VoicemailEmailOrder,
        text: &VoicemailText,
        until: Instant,
    ) -> Result<(), WorkerTaskError> {
        if mail.inbox.is_empty() {
            self.dispatcher.check(WorkerCapability::Smtp, TaskPriority::Background)?;
        }
        let recording = self.audio_store.concatenate(&mail.sounds).await;
        let recording = recording.ok_or_else(|| {
            WorkerTaskError::Temporary(
                "the voicemail audio is currently not available from any node".to_owned(),
            )
        })?;
        let (dispatcher, audio_store) = (self.dispatcher.clone(), self.audio_store.clone());
        let transcript =
            text.wait(&TranscriptionTasks { dispatcher, audio_store }, mail, &recording).await;
        if !mail.inbox.is_empty() {
            return voicemail_inboxes::deliver(
                &self.hubs,
                tenant,
                (request, mail),
                recording,
                transcript,
            )
            .await;
        }

        let task = VoicemailEmail(VoicemailEmailTask {
            call: request.call,
            queue: request.queue.clone(),
            caller: request.caller.clone(),
            mail: Some(mail.clone()),
            audio: recording.into(),
            transcript,
        });
        let time_limit = until.saturating_duration_since(Instant::now());
        self.dispatcher.run(TaskRequest::from(task).with_timeout(time_limit)).await
    }
}
