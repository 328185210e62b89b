//! Reads whole transcripts with their segments, categories and conversation metrics.

use std::collections::BTreeMap;

use api_types::v1::{ConversationMetrics, Transcript, TranscriptQueryTask, TranscriptSegment};

use super::{is_visible, tenant_of};
use crate::{
    Database, Error, Value,
    statement::{Statement, id_list},
};

sql_row! {
    impl ConversationMetrics {
        conversation_ms: u64,
        customer_talk_ms: u64,
        agent_talk_ms: u64,
        silence_ms: u64,
        customer_interruptions: u32,
        agent_interruptions: u32,
        ..Self::default()
    }

    impl Transcript {
        tenant: String,
        source: String,
        recording_id: u64 as OrDefault<Hex>,
        voicemail_id: u64 as OrDefault<Wrapping>,
        call_id: u64 as Hex,
        state: String,
        error: String as OrDefault,
        started_at_ms: u64 as Time = "started_at",
        duration_ms: u64,
        language: String as OrDefault,
        caller: String as OrDefault,
        queue: String as OrDefault,
        agent: String as OrDefault,
        metrics: Option<ConversationMetrics>,
        ..Self::default()
    }

    impl TranscriptSegment {
        offset_ms: u64,
        duration_ms: u64,
        speaker: String,
        party: String as OrDefault,
        text: String,
        ..Self::default()
    }

    struct TranscriptRow { transcript_id: i64, transcript: Transcript }

    struct SegmentRow { transcript_id: i64, segment: TranscriptSegment }

    struct CategoryRow { transcript_id: i64, category: String }
}

/// Returns the transcript that has an ID in `column`, if the user may see it.
pub(super) async fn find(
    db: &Database,
    task: &TranscriptQueryTask,
    column: &'static str,
    id: Value,
) -> Result<Option<Transcript>, Error> {
    let mut statement = Statement::new(db, tenant_of(task));
    let (id, is_visible) =
        (statement.bind(id), is_visible(&mut statement, task.visibility.as_ref()));
    let sql = format!(
        "SELECT t.transcript_id FROM stored_transcripts t
        WHERE t.tenant = $1 AND t.{column} = {id} AND {is_visible}"
    );
    let Some(id) = statement.fetch_all(&sql).await?.pop() else { return Ok(None) };
    let mut found = read(db, &[id]).await?.pop();
    if let Some(transcript) = found.as_mut().filter(|it| it.language.is_empty()) {
        transcript.language.clone_from(&task.language);
    }
    Ok(found)
}

/// Returns the transcripts that still exist, in the order of `ids`. There must be at least one ID.
pub(super) async fn read(db: &Database, ids: &[i64]) -> Result<Vec<Transcript>, Error> {
    let of_ids = format!("WHERE transcript_id IN {}", id_list(ids));
    let sql = format!("SELECT @columns FROM stored_transcripts {of_ids}");
    let mut transcripts = BTreeMap::new();
    for TranscriptRow { transcript_id, mut transcript } in db.fetch_all(&sql, &[]).await? {
        transcript.metrics = transcript.metrics.map(with_talk_share);
        transcripts.insert(transcript_id, transcript);
    }

    let sql = format!(
        "SELECT @columns FROM stored_transcript_segments {of_ids}
         ORDER BY transcript_id, position"
    );
    for row in db.fetch_all::<SegmentRow>(&sql, &[]).await? {
        if let Some(transcript) = transcripts.get_mut(&row.transcript_id) {
            transcript.segments.push(row.segment);
        }
    }
    let sql = format!(
        "SELECT @columns FROM stored_transcript_categories {of_ids}
         ORDER BY transcript_id, category"
    );
    for row in db.fetch_all::<CategoryRow>(&sql, &[]).await? {
        if let Some(transcript) = transcripts.get_mut(&row.transcript_id) {
            transcript.categories.push(row.category);
        }
    }
    Ok(ids.iter().filter_map(|id| transcripts.remove(id)).collect())
}

/// Adds the metric that is not stored.
pub(super) fn with_talk_share(metrics: ConversationMetrics) -> ConversationMetrics {
    let talk_ms = metrics.customer_talk_ms.saturating_add(metrics.agent_talk_ms);
    let agent_talk_share = (talk_ms > 0).then(|| metrics.agent_talk_ms as f64 / talk_ms as f64);
    ConversationMetrics { agent_talk_share, ..metrics }
}
