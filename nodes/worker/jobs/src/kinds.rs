//! Declares each kind of job: when it is due, which workers run it, and what one round does.

use std::time::Duration;

use api_types::{
    TenantName,
    v1::{
        RecordingExpiry, RecordingTask, ScheduledJob, ScheduledJobKind as Id, TranscriptionResult,
        TranscriptionTask, VoicemailAudio, WebhookEndpoint, WebhookState, WebhookStatus,
        WebhookTask, WorkerCapability,
    },
    worker_tasks::{
        ExpireHistory, Mailbox, conversations, database, quality, recordings, sms, transcription,
        webhooks,
    },
};
use cluster_version::Feature;
use futures::future::BoxFuture;
use tokio::time::{Instant, sleep};

use crate::round::{Round, RoundError};

type Outcome<T = ()> = Result<T, RoundError>;
type RoundFn<T> = fn(Round) -> BoxFuture<'static, Outcome<T>>;

/// A kind of job.
pub struct JobKind {
    /// The kind in messages.
    pub id: Id,
    /// The kind's name in the queue and in logs.
    pub name: &'static str,
    /// What a worker must be configured for.
    pub capability: WorkerCapability,
    /// The most rounds that one worker runs at once.
    pub rounds_max: usize,
    /// How many of those one tenant leaves to the others (ADR 0111).
    pub reserve: usize,
    /// How often a worker looks for due jobs.
    pub(crate) poll_ms: u64,
    /// The time from the start of a successful round to the next one.
    pub(crate) interval_ms: u64,
    /// The time from the end of a failed round to the next one.
    pub(crate) retry_ms: u64,
    /// The least time between the starts of two rounds of one job that overlap.
    pub(crate) stagger_ms: u64,
    /// Asks the database which jobs have work. Without it, the jobs are those in the schedule.
    pub(crate) find: Option<RoundFn<Vec<DueJob>>>,
    pub(crate) run: RoundFn<()>,
}

/// A job that may need a round.
pub(crate) struct DueJob {
    pub(crate) job: ScheduledJob,
    /// The most rounds that all workers run at once. If there are several, each of them leases single
    /// events or recordings from their own table.
    pub(crate) slots: u32,
    /// True for a job that is known to fail. Such jobs get only half of a worker's rounds.
    pub(crate) is_failing: bool,
}

/// How long one task starts new requests. A changed URL or secret takes effect within this time.
const WEBHOOK_SENDING_MS: u32 = 2_000;
/// The longest that a round cleans up the webhook outbox, because it also updates the metrics.
const WEBHOOK_CLEANUP_TIME: Duration = Duration::from_secs(5);
/// How long a failed transcription keeps its place, which limits the attempts during an outage.
const TRANSCRIPTION_FAILURE_PAUSE: Duration = Duration::from_secs(2);
/// The time for workers to write a batch of manifests before more are queued.
const MANIFEST_BATCH_PAUSE: Duration = Duration::from_secs(1);

/// The first kind, whose settings are the defaults of the others.
const HISTORY_RETENTION: JobKind = JobKind {
    id: Id::HistoryRetention,
    name: "history_retention",
    capability: WorkerCapability::Database,
    rounds_max: 2,
    reserve: 1,
    poll_ms: 1_000,
    interval_ms: 3_600_000,
    retry_ms: 60_000,
    stagger_ms: 0,
    find: None,
    run: |round| Box::pin(expire_history(round)),
};

/// A round lasts until it fails, so that one worker keeps the mailbox's connection.
const MAILBOX_IMPORT: JobKind = JobKind {
    id: Id::MailboxImport,
    name: "mailbox_import",
    capability: WorkerCapability::Recordings,
    rounds_max: 500,
    reserve: 250,
    poll_ms: 500,
    interval_ms: 0,
    retry_ms: 1_000,
    run: |round| Box::pin(serve_mailbox(round)),
    ..HISTORY_RETENTION
};

/// All kinds of job.
pub static KINDS: [JobKind; 17] = [
    HISTORY_RETENTION,
    JobKind {
        id: Id::RecordingProcessing,
        name: "recording_processing",
        capability: WorkerCapability::Recordings,
        rounds_max: 96,
        reserve: 16,
        poll_ms: 500,
        interval_ms: 0,
        retry_ms: 500,
        find: Some(|round| Box::pin(find_recordings(round))),
        run: |mut round| {
            Box::pin(async move { round.run(recordings::Process(true)).await.map(drop) })
        },
        ..HISTORY_RETENTION
    },
    JobKind {
        id: Id::RecordingRetention,
        name: "recording_retention",
        capability: WorkerCapability::Recordings,
        run: |round| Box::pin(expire_recordings(round)),
        ..HISTORY_RETENTION
    },
    // It repeats hourly, because a recording that was assembled during a rotation has the old key.
    JobKind {
        id: Id::RecordingKeyRotation,
        name: "recording_key_rotation",
        capability: WorkerCapability::Recordings,
        retry_ms: 30_000,
        run: |round| Box::pin(rewrap_data_keys(round)),
        ..HISTORY_RETENTION
    },
    // It repeats in case the recording store was restored.
    JobKind {
        id: Id::RecordingManifests,
        name: "recording_manifests",
        capability: WorkerCapability::Recordings,
        rounds_max: 16,
        interval_ms: 600_000,
        retry_ms: 10_000,
        run: |round| Box::pin(refresh_manifests(round)),
        ..HISTORY_RETENTION
    },
    // A worker derives its own limit on the rounds from `--stt-backlog-concurrency`.
    JobKind {
        id: Id::Transcription,
        name: "transcription",
        capability: WorkerCapability::Transcription,
        rounds_max: 7,
        reserve: 4,
        poll_ms: 500,
        interval_ms: 0,
        retry_ms: 500,
        find: Some(|round| Box::pin(find_transcripts(round))),
        run: |round| Box::pin(transcribe(round)),
        ..HISTORY_RETENTION
    },
    // A round lasts while its gateway has calls, so that one worker keeps their audio.
    JobKind {
        id: Id::LiveTranscription,
        name: "live_transcription",
        capability: WorkerCapability::Transcription,
        rounds_max: 256,
        reserve: 128,
        poll_ms: 500,
        interval_ms: 0,
        retry_ms: 500,
        find: Some(|round| Box::pin(find_live_calls(round))),
        run: |round| Box::pin(follow_calls(round)),
        ..HISTORY_RETENTION
    },
    // Old transcripts must expire, and the backlog must be measured, even if no worker has an engine.
    JobKind {
        id: Id::TranscriptExpiry,
        name: "transcript_expiry",
        poll_ms: 10_000,
        interval_ms: 60_000,
        run: |round| Box::pin(expire_transcripts(round)),
        ..HISTORY_RETENTION
    },
    // The next round starts sending while the previous one still waits for slow responses.
    JobKind {
        id: Id::WebhookDelivery,
        name: "webhook_delivery",
        rounds_max: 1_000,
        reserve: 128,
        poll_ms: 250,
        interval_ms: 0,
        retry_ms: 2_000,
        stagger_ms: WEBHOOK_SENDING_MS as u64,
        find: Some(|round| Box::pin(find_webhooks(round))),
        run: |round| Box::pin(deliver_webhook_events(round)),
        ..HISTORY_RETENTION
    },
    JobKind {
        id: Id::WebhookCleanup,
        name: "webhook_cleanup",
        interval_ms: 10_000,
        retry_ms: 10_000,
        run: |round| Box::pin(clean_up_webhooks(round)),
        ..HISTORY_RETENTION
    },
    // The interval is shorter than a poll, so that even a single worker runs a round every second.
    JobKind {
        id: Id::SmsOutbox,
        name: "sms_outbox",
        rounds_max: 4,
        interval_ms: 750,
        retry_ms: 500,
        run: |round| Box::pin(poll_sms_outbox(round)),
        ..HISTORY_RETENTION
    },
    MAILBOX_IMPORT,
    JobKind { id: Id::MailboxDelivery, name: "mailbox_delivery", ..MAILBOX_IMPORT },
    // Besides retention, it finishes erasures and follows a change of the master key.
    JobKind {
        id: Id::MessageCleanup,
        name: "message_cleanup",
        capability: WorkerCapability::Recordings,
        poll_ms: 5_000,
        interval_ms: 60_000,
        run: |round| Box::pin(clean_up_messages(round)),
        ..HISTORY_RETENTION
    },
    JobKind {
        id: Id::EvaluationSampling,
        name: "evaluation_sampling",
        interval_ms: 3_000,
        retry_ms: 3_000,
        run: |round| Box::pin(sample_calls(round)),
        ..HISTORY_RETENTION
    },
    // These two repeat for ever, because a restore can bring a deleted tenant's data back.
    JobKind {
        id: Id::TenantHistoryDeletion,
        name: "tenant_history_deletion",
        interval_ms: 60_000,
        retry_ms: 10_000,
        run: |round| Box::pin(delete_tenant_history(round)),
        ..HISTORY_RETENTION
    },
    JobKind {
        id: Id::TenantRecordingsDeletion,
        name: "tenant_recordings_deletion",
        capability: WorkerCapability::Recordings,
        run: |round| Box::pin(delete_tenant_recordings(round)),
        ..HISTORY_RETENTION
    },
];

impl DueJob {
    fn new(kind: Id, tenant: String, name: String, slots: u32) -> Self {
        let job = ScheduledJob { kind: kind.into(), tenant, name, revision: 0 };
        Self { job, slots, is_failing: false }
    }
}

async fn expire_history(mut round: Round) -> Outcome {
    while !round.run(ExpireHistory(Default::default())).await? {
        round.pause().await;
    }
    Ok(())
}

async fn delete_tenant_history(mut round: Round) -> Outcome {
    while round.run(database::DeleteTenant(String::new())).await? {
        round.pause().await;
    }
    Ok(())
}

async fn delete_tenant_recordings(mut round: Round) -> Outcome {
    while round.run(recordings::DeleteTenant(true)).await?.has_more {
        round.pause().await;
    }
    Ok(())
}

async fn find_recordings(mut round: Round) -> Outcome<Vec<DueJob>> {
    let context = RecordingTask { now_ms: round.host.now_ms(), ..Default::default() };
    let (tenants, ..) = round.poll(recordings::ListDue(true), context).await?;
    // A busy worker holds about four slots, so one tenant can keep 16 workers busy.
    let job = |tenant| DueJob::new(Id::RecordingProcessing, tenant, String::new(), 64);
    Ok(tenants.into_iter().map(job).collect())
}

async fn expire_recordings(mut round: Round) -> Outcome {
    if Feature::RetentionSafeguards.is_enabled(round.cluster_version) {
        // The legal holds that only the recording store has must be back before anything is deleted.
        round.run(recordings::SyncScopedHolds(true)).await?;

        let mut progress = round.run(recordings::ResumeErasures(String::new())).await?;
        while progress.has_more {
            round.pause().await;
            progress = round.run(recordings::ResumeErasures(progress.next_cursor)).await?;
        }
    }

    let mut cursor = String::new();
    loop {
        let batch = RecordingExpiry { cursor, ..Default::default() };
        let progress = round.run(recordings::Expire(batch)).await?;
        if progress.failed > 0 {
            return Err(RoundError::Failed);
        }
        if !progress.has_more {
            return Ok(());
        }
        cursor = progress.next_cursor;
        round.pause().await;
    }
}

async fn rewrap_data_keys(mut round: Round) -> Outcome {
    loop {
        let progress = round.run(recordings::RewrapDataKeys(true)).await?;
        match progress.has_more {
            true if progress.done > 0 => round.pause().await,
            false if progress.failed == 0 => return Ok(()),
            true | false => return Err(RoundError::Failed),
        }
    }
}

async fn refresh_manifests(mut round: Round) -> Outcome {
    // The keys come first, so that a finished refresh means that the store needs no earlier master key.
    round.run(recordings::SyncKeys(true)).await?;
    while round.run(recordings::RefreshManifests(true)).await?.has_more {
        sleep(MANIFEST_BATCH_PAUSE).await;
    }
    Ok(())
}

async fn list_due_transcripts(round: &mut Round) -> Outcome<TranscriptionResult> {
    let context = TranscriptionTask { now_ms: round.host.now_ms(), ..Default::default() };
    round.poll(transcription::ListDue(true), context).await
}

async fn find_transcripts(mut round: Round) -> Outcome<Vec<DueJob>> {
    let due = list_due_transcripts(&mut round).await?;
    let job = |tenant, name, slots| DueJob::new(Id::Transcription, tenant, name, slots);
    let voicemails = due.due_voicemails.into_iter().map(|it| job(it.tenant, it.id.to_string(), 1));
    let recordings = due.due_tenants.into_iter().map(|tenant| job(tenant, String::new(), 48));
    Ok(voicemails.chain(recordings).collect())
}

async fn transcribe(mut round: Round) -> Outcome {
    let result = match round.job.name.parse() {
        Ok(id) => {
            let voicemail = VoicemailAudio { id, ..Default::default() };
            round.run(transcription::TranscribeVoicemail(voicemail)).await
        }
        Err(_) => round.run(transcription::TranscribeRecordings(true)).await,
    };
    if !result.as_ref().is_ok_and(|result| result.failed == 0) {
        sleep(TRANSCRIPTION_FAILURE_PAUSE).await;
    }
    result.map(drop)
}

async fn find_live_calls(mut round: Round) -> Outcome<Vec<DueJob>> {
    let jobs = round.run(transcription::ListLiveJobs(Default::default())).await?;
    Ok(jobs
        .into_iter()
        .map(|it| DueJob::new(Id::LiveTranscription, it.tenant, it.gateway, 1))
        .collect())
}

async fn follow_calls(mut round: Round) -> Outcome {
    while round.run(transcription::FollowCalls(Default::default())).await?.has_more {}
    Ok(())
}

async fn expire_transcripts(mut round: Round) -> Outcome {
    while list_due_transcripts(&mut round).await?.has_more {
        round.pause().await;
    }
    Ok(())
}

async fn find_webhooks(mut round: Round) -> Outcome<Vec<DueJob>> {
    let due = round.poll(webhooks::ListDue(true), WebhookTask::default()).await?;
    let job = |webhook: WebhookStatus| {
        let is_failing = webhook.state() == WebhookState::Failing;
        let tenant = TenantName::new(&webhook.tenant).display_name().to_owned();
        // The slots cover all rounds that can start within the longest timeout of a request.
        DueJob { is_failing, ..DueJob::new(Id::WebhookDelivery, tenant, webhook.name, 32) }
    };
    Ok(due.webhooks.into_iter().map(job).collect())
}

async fn deliver_webhook_events(mut round: Round) -> Outcome {
    let endpoint = WebhookEndpoint { sending_ms: WEBHOOK_SENDING_MS, ..Default::default() };
    round.run(webhooks::Deliver(endpoint)).await.map(drop)
}

async fn clean_up_webhooks(mut round: Round) -> Outcome {
    let deadline = Instant::now() + WEBHOOK_CLEANUP_TIME;
    let statuses = round.poll(webhooks::ListStatus(true), WebhookTask::default()).await?;

    let mut has_more = !statuses.webhooks.is_empty();
    while has_more && Instant::now() < deadline {
        round.pause().await;
        has_more = round.run(webhooks::CleanUp(Default::default())).await?.has_more;
    }
    Ok(())
}

async fn poll_sms_outbox(mut round: Round) -> Outcome {
    let status = round.run(sms::Poll(Default::default())).await?;
    // A new message need not wait a whole interval for its template.
    if !status.templates_needed.is_empty() {
        round.run(sms::Poll(Default::default())).await?;
    }
    Ok(())
}

async fn serve_mailbox(mut round: Round) -> Outcome {
    loop {
        round.run(Mailbox(Box::default())).await?;
    }
}

async fn clean_up_messages(mut round: Round) -> Outcome {
    while round.run(conversations::CleanUp(Default::default())).await? {
        round.pause().await;
    }
    Ok(())
}

async fn sample_calls(mut round: Round) -> Outcome {
    while round.run(quality::Sample(Default::default())).await? {
        round.pause().await;
    }
    Ok(())
}
