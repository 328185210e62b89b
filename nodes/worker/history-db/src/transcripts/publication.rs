//! Stores a finished transcript, indexes it and announces it to webhooks, in one transaction.

use api_types::{
    WebhookEventType,
    v1::{ConversationMetrics, Transcript, WebhookSubscription},
};
use serde_json::{Value as Json, json};

use super::TranscriptJob;
use crate::{
    Database, Error, Transaction, Value, columns, contacts::change_feed,
    transcript_queries::text_index, value::time_text, webhook_outbox,
};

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
        let mut tx = self.begin_for(job.tenant.as_ref()).await?;
        if !job.remove(&mut tx).await? {
            return tx.rollback().await.map(|()| false);
        }
        let sql = "UPDATE stored_transcripts SET state = 'ready', error = NULL, language = $2,
                conversation_ms = $3, customer_talk_ms = $4, agent_talk_ms = $5, silence_ms = $6,
                customer_interruptions = $7, agent_interruptions = $8
            WHERE transcript_id = $1
            RETURNING @columns";
        let mut params = vec![job.transcript_id.into(), columns::name(&transcript.language)];
        params.extend(metric_columns(transcript.metrics.as_ref()));
        for row in tx.fetch_all::<PublishedRow>(sql, &params).await? {
            insert_text(&mut tx, job, transcript, row.started_at_ms).await?;
            text_index::insert(&mut tx, job.transcript_id).await?;
            if !transcript.categories.is_empty() {
                change_feed::record_calls(&mut tx, job.tenant.as_ref(), vec![row.call_id.clone()])
                    .await?;
            }
            let event = (WebhookEventType::TranscriptReady, event_data(&row, transcript));
            webhook_outbox::enqueue_worker_event(
                &mut tx,
                webhooks,
                job.tenant.as_ref(),
                &row.call_id,
                event,
                now_ms,
            )
            .await?;
        }
        tx.commit().await.map(|()| true)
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
