//! Stores finished transcripts, indexes them and announces them to webhooks, in batches.

use api_types::{
    TenantName, WebhookEventType,
    v1::{ConversationMetrics, Transcript, WebhookSubscription},
};
use futures::future::BoxFuture;
use serde_json::{Value as Json, json};

use super::{TranscriptJob, jobs};
use crate::{
    Database, Error, Transaction, Value, columns,
    contacts::change_feed,
    database::batches::Batched,
    transcript_queries::text_index,
    value::time_text,
    webhook_outbox::{self, WorkerEvent},
};

/// A finished transcript. Its result is false if the job has lost its lease.
struct Publication {
    job: TranscriptJob,
    transcript: Transcript,
    webhooks: Vec<WebhookSubscription>,
    now_ms: u64,
}

sql_row! {
    struct PublishedRow {
        started_at_ms: u64 as Time = "started_at",
        call_id: String,
        source: String,
        recording_id: Option<String>,
        voicemail_id: Option<i64>,
        queue: Option<String>,
        agent: Option<String>,
    }
}

impl Database {
    /// Completes a job with the language, segments, categories and metrics of `transcript`, and
    /// queues the webhook event `transcript.ready`. Returns false and changes nothing if the lease
    /// has been lost, for example because the audio has been deleted.
    #[async_macros::boxed]
    pub async fn publish_transcript(
        &self,
        job: &TranscriptJob,
        transcript: &Transcript,
        webhooks: &[WebhookSubscription],
        now_ms: u64,
    ) -> Result<bool, Error> {
        let transcript = transcript.clone();
        let webhooks = webhooks.to_vec();
        let publication = Publication { job: job.clone(), transcript, webhooks, now_ms };
        self.run_batched(job.tenant.as_ref(), publication).await
    }
}

impl Batched for Publication {
    type Output = bool;

    fn run_all<'a>(
        db: &'a Database,
        tenant: TenantName<&'a str>,
        publications: &'a [Self],
    ) -> BoxFuture<'a, Result<Vec<bool>, Error>> {
        Box::pin(async move {
            let mut tx = db.begin_for(tenant).await?.with_cached_plans();
            let all_jobs: Vec<_> = publications.iter().map(|it| &it.job).collect();
            let results = jobs::remove(&mut tx, &all_jobs).await?;
            let leased = publications.iter().zip(&results).filter(|(_, is_leased)| **is_leased);
            let leased: Vec<_> = leased.map(|(publication, _)| publication).collect();

            publish(&mut tx, tenant, &leased).await?;
            tx.commit().await.map(|()| results)
        })
    }
}

async fn publish(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    publications: &[&Publication],
) -> Result<(), Error> {
    let sql = "UPDATE stored_transcripts SET state = 'ready', error = NULL, language = $2,
            conversation_ms = $3, customer_talk_ms = $4, agent_talk_ms = $5, silence_ms = $6,
            customer_interruptions = $7, agent_interruptions = $8
        WHERE transcript_id = $1
        RETURNING @columns";
    let params: Vec<_> = publications.iter().map(|publication| publication.params()).collect();
    let rows: Vec<Vec<PublishedRow>> = tx.fetch_pipelined(sql, params).await?;
    let published: Vec<_> = publications
        .iter()
        .zip(&rows)
        .filter_map(|(it, rows)| Some((*it, rows.first()?)))
        .collect();

    let mut ids = Vec::new();
    let mut with_categories = Vec::new();
    for (Publication { job, transcript, .. }, row) in &published {
        insert_text(tx, job, transcript, row.started_at_ms).await?;
        if row.recording_id.is_some() {
            crate::assist::live_transcripts::complete(tx, tenant, job.source_id, transcript)
                .await?;
        }
        ids.push(job.transcript_id);
        with_categories.extend((!transcript.categories.is_empty()).then(|| row.call_id.clone()));
    }
    text_index::insert(tx, &ids).await?;
    change_feed::record_calls(tx, tenant, with_categories).await?;

    // The lists of webhooks differ only just after a change.
    for group in published.chunk_by(|one, other| one.0.webhooks == other.0.webhooks) {
        let events = group.iter().map(|(publication, row)| WorkerEvent {
            event_type: WebhookEventType::TranscriptReady,
            subject: row.call_id.clone(),
            at_ms: publication.now_ms,
            data: event_data(row, &publication.transcript),
        });
        let events = events.collect();
        webhook_outbox::enqueue_worker_events(tx, &group[0].0.webhooks, tenant, events).await?;
    }
    Ok(())
}

impl Publication {
    fn params(&self) -> Vec<Value> {
        let mut params =
            vec![self.job.transcript_id.into(), columns::name(&self.transcript.language)];
        params.extend(metric_columns(self.transcript.metrics.as_ref()));
        params
    }
}

fn metric_columns(metrics: Option<&ConversationMetrics>) -> [Value; 6] {
    let Some(metrics) = metrics else { return [const { Value::Null }; 6] };
    [
        metrics.conversation_ms,
        metrics.customer_talk_ms,
        metrics.agent_talk_ms,
        metrics.silence_ms,
        metrics.customer_interruptions.into(),
        metrics.agent_interruptions.into(),
    ]
    .map(columns::duration)
}

async fn insert_text(
    tx: &mut Transaction,
    job: &TranscriptJob,
    transcript: &Transcript,
    started_ms: u64,
) -> Result<(), Error> {
    let id = job.transcript_id;
    let tenant = job.tenant.as_ref();
    let segments = transcript.segments.iter().zip(1_i64..).map(|(segment, position)| {
        vec![
            ("transcript_id", id.into()),
            ("tenant", tenant.into()),
            ("position", position.into()),
            ("offset_ms", columns::duration(segment.offset_ms)),
            ("duration_ms", columns::duration(segment.duration_ms)),
            ("speaker", segment.speaker.as_str().into()),
            ("party", columns::name(&segment.party)),
            ("text", columns::stored_text(&segment.text).into()),
        ]
    });
    tx.insert("stored_transcript_segments", segments.collect(), "").await?;

    let category = |name: &String| {
        vec![
            ("transcript_id", id.into()),
            ("tenant", tenant.into()),
            ("started_at", Value::Time(started_ms)),
            ("category", columns::name(name)),
        ]
    };
    let categories = transcript.categories.iter().map(category).collect();
    tx.insert("stored_transcript_categories", categories, "").await
}

/// Returns the webhook's payload. It has no text, because receivers have no access rules.
fn event_data(row: &PublishedRow, transcript: &Transcript) -> Json {
    json!({
        "started_at": time_text(row.started_at_ms),
        "call_id": row.call_id,
        "source": row.source,
        "recording_id": row.recording_id,
        "voicemail_id": row.voicemail_id.map(|id| id.cast_unsigned().to_string()),
        "queue": row.queue,
        "agent": row.agent,
        "language": transcript.language,
        "categories": transcript.categories,
    })
}
