//! Writes and reads the transcripts of recordings in progress.
//!
//! A row is frozen once the end of its recording is stored. The final transcript reuses its settled
//! turns, and then takes their place for an hour, in which agents wrap up.

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hasher as _},
    ops::Range,
};

use api_types::{
    TenantName,
    v1::{
        AssistTask, LiveRevision, LiveTranscript, LiveTranscriptState, StoredLiveTranscript,
        Transcript, TranscriptSegment,
    },
};
use serde_json::{Value as Json, json};

use crate::{
    Database, Error, Transaction, columns,
    migrations::ASSIST_SCHEMA,
    row::NamedValues,
    statement::{Statement, hex_id_list, json_list, recording_values, with_key},
    visibility::is_recording_visible,
};

/// How long a row stays after its last change.
const KEPT_MS: u64 = 3_600_000;
/// A row that has not been written for this long has no worker.
const STALE_MS: u64 = 2 * LiveRow::REFRESH_MS;
const STALLED: &str = "no worker is transcribing this call at present";
const EXPIRED_PER_BATCH: u64 = 1_000;

/// Joins a row `l` with its recording `r`.
const WITH_RECORDING: &str = "live_transcripts l JOIN stored_recordings r
    ON r.tenant = l.tenant AND r.recording_id = l.recording_id";

/// What one side said without a long pause.
#[derive(Debug, Clone, PartialEq)]
pub struct LiveTurn {
    /// True for the agents' channel.
    pub is_agent: bool,
    /// The audio that the engine has heard, in milliseconds after the start of the recording.
    pub period_ms: Range<u64>,
    /// True if the final transcript can use its text, because no word is missing or redacted.
    pub is_settled: bool,
    /// The redacted text. A noise has none.
    pub segments: Vec<TranscriptSegment>,
}

/// A live transcript as a worker writes it.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct LiveRow {
    /// The recording's ID.
    pub recording: u64,
    /// The ID of the call that has the recording now.
    pub call: u64,
    /// When the recording began.
    pub started_ms: u64,
    /// The call's latest queue.
    pub queue: String,
    /// The call's language.
    pub language: String,
    /// The agents who have talked in the call.
    pub agents: Vec<String>,
    /// The positions at which some of them have left it.
    pub departures: Departures,
    /// The categories that match.
    pub categories: Vec<String>,
    /// Why the transcript is delayed, or an empty string.
    pub problem: String,
    /// What has been transcribed.
    pub progress: LiveProgress,
}

/// What another worker needs to continue a live transcript.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct LiveProgress {
    /// The position before which no speech waits for the engine.
    pub cursor_ms: u64,
    /// The end of the latest speech that is missing, or 0.
    pub gap_until_ms: u64,
    /// The turns, in the order in which they began.
    pub turns: Vec<LiveTurn>,
}

/// Positions in a recording, by agent.
pub type Departures = BTreeMap<String, u64>;

column_type! { Departures as Plain, parse("a JSON object", |it| serde_json::from_str(it).ok()) }

type SegmentFields = (u64, u64, String, String, String);

column_type! { Vec<LiveTurn> as Plain, parse("a JSON array of turns", parse_turns) }

sql_row! {
    impl LiveProgress {
        cursor_ms: u64,
        gap_until_ms: u64,
        turns: Vec<LiveTurn>,
    }

    struct ProgressRow { recording_id: u64 as Hex, progress: LiveProgress }

    struct RevisionRow { call_id: u64 as Hex, revision: String, has_end_record: bool }

    struct ReadRow {
        recording_id: u64 as Hex,
        started_ms: u64,
        updated_ms: u64,
        is_complete: bool,
        has_end_record: bool,
        revision: String,
        queue: String as OrDefault,
        language: String as OrDefault,
        problem: String as OrDefault,
        agents: Vec<String> as JsonText,
        departures: Departures,
        categories: Vec<String> as JsonText,
        progress: LiveProgress,
    }
}

impl LiveRow {
    /// How often a worker writes a row that has not changed. That repairs a rewind, and shows readers
    /// that the call is still followed.
    pub const REFRESH_MS: u64 = 10_000;

    fn values(&self, tenant: TenantName<&str>, now_ms: u64) -> NamedValues {
        let turns = format_turns(&self.progress.turns);
        let has_gaps = self.progress.gap_until_ms > 0;
        let revision =
            revision_of((&turns, &self.categories, &self.problem, &self.agents, has_gaps));
        let values = [
            ("call_id", columns::call_id(self.call).into()),
            ("started_ms", columns::duration(self.started_ms)),
            ("updated_ms", columns::duration(now_ms)),
            ("cursor_ms", columns::duration(self.progress.cursor_ms)),
            ("gap_until_ms", columns::duration(self.progress.gap_until_ms)),
            ("is_complete", false.into()),
            ("revision", revision.into()),
            ("queue", columns::name(&self.queue)),
            ("language", columns::name(&self.language)),
            ("problem", columns::text(&self.problem)),
            ("agents", json!(self.agents).to_string().into()),
            ("departures", json!(self.departures).to_string().into()),
            ("categories", json!(self.categories).to_string().into()),
            ("turns", turns.into()),
        ];
        recording_values(tenant, self.recording, values)
    }
}

impl Database {
    /// Writes live transcripts, and returns the IDs of those that were written. A recording whose
    /// start has not been stored yet, that has ended or that has been deleted is left out.
    #[async_macros::boxed]
    pub async fn save_live_transcripts(
        &self,
        tenant: TenantName<&str>,
        rows: &[LiveRow],
        now_ms: u64,
    ) -> Result<Vec<u64>, Error> {
        let mut tx = self.begin_for(tenant).await?.with_cached_plans();
        let sql = "SELECT recording_id FROM stored_recordings
            WHERE tenant = $1 AND recording_id BETWEEN $2 AND $2 AND state = 'recording' ORDER BY recording_id";
        let keys = rows.iter().map(|row| with_key(tenant, row.recording, [])).collect();
        let open: Vec<String> = tx.fetch_each(sql, keys).await?;
        let open: Vec<u64> = open.iter().map(|id| columns::parse_id(id)).collect();

        let rows = rows.iter().filter(|row| open.contains(&row.recording));
        let values = rows.map(|row| row.values(tenant, now_ms)).collect();
        tx.upsert("live_transcripts", &["tenant", "recording_id"], &[], values).await?;
        tx.commit().await.map(|()| open)
    }

    /// Returns what live transcription has done for those of the recordings that have a row.
    #[async_macros::boxed]
    pub async fn live_progress(
        &self,
        tenant: TenantName<&str>,
        recordings: &[u64],
    ) -> Result<Vec<(u64, LiveProgress)>, Error> {
        if recordings.is_empty() || self.schema_version().await? < ASSIST_SCHEMA {
            return Ok(Vec::new());
        }
        let sql = "SELECT @columns FROM live_transcripts
            WHERE tenant = $1 AND recording_id BETWEEN $2 AND $2 AND NOT is_complete ORDER BY recording_id";
        let keys = recordings.iter().map(|id| with_key(tenant, *id, [])).collect();
        let rows: Vec<ProgressRow> = self.fetch_each(sql, keys).await?;
        Ok(rows.into_iter().map(|row| (row.recording_id, row.progress)).collect())
    }

    /// Deletes a batch of old rows, and returns true if more may remain. A row stays while a job
    /// may reuse it, because the job counts only the turns that the row lacks.
    pub(crate) async fn expire_live_transcripts(&self, now_ms: u64) -> Result<bool, Error> {
        let old = "updated_ms < $1 AND NOT EXISTS (SELECT 1 FROM stored_transcripts t
            WHERE t.tenant = live_transcripts.tenant AND t.recording_id = live_transcripts.recording_id
                AND t.state = 'pending' AND NOT live_transcripts.is_complete)";
        let before = [columns::duration(now_ms.saturating_sub(KEPT_MS))];
        let sql = format!("SELECT 1 FROM live_transcripts WHERE {old} LIMIT 1");
        if self.schema_version().await? < ASSIST_SCHEMA
            || self.fetch_status::<i64>(&sql, &before).await?.is_empty()
        {
            return Ok(false);
        }

        let mut tx = self.begin().await?;
        let deleted = tx.delete_some("live_transcripts", old, &before, EXPIRED_PER_BATCH).await?;
        tx.commit().await.map(|()| deleted == EXPIRED_PER_BATCH)
    }
}

/// Puts a recording's final transcript in the place of its live one, if it has one.
pub(crate) async fn complete(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    recording: u64,
    transcript: &Transcript,
) -> Result<(), Error> {
    if tx.schema_version() < ASSIST_SCHEMA {
        return Ok(());
    }
    let whole = LiveTurn {
        is_agent: false,
        period_ms: 0..0,
        is_settled: false,
        segments: transcript.segments.clone(),
    };
    let turns = format_turns(&[whole]);
    let categories = json!(transcript.categories).to_string();
    let sql = "UPDATE live_transcripts SET is_complete = TRUE, gap_until_ms = 0, problem = NULL,
        revision = $3, categories = $4, turns = $5 WHERE tenant = $1 AND recording_id = $2";
    let values = [revision_of(&turns).into(), categories.into(), turns.into()];
    tx.defer(sql, &with_key(tenant, recording, values)).await
}

/// Returns the transcript of a call's latest recording, if the user may see it.
pub(super) async fn read(
    db: &Database,
    task: &AssistTask,
    call: u64,
) -> Result<Option<StoredLiveTranscript>, Error> {
    let mut statement = Statement::new(db, TenantName::new(&task.tenant));
    let call = statement.bind(columns::call_id(call));
    // A recording learns the agents of a transfer only at its end.
    let is_visible = task.visibility.as_ref().map_or("TRUE".to_owned(), |visibility| {
        let agents = statement.bind_list(&visibility.agents);
        let talking = json_list(db.dialect(), "l.agents");
        format!(
            "({} OR NOT r.has_end_record AND EXISTS (SELECT * FROM {talking} a INTERSECT SELECT * FROM {agents} b))",
            is_recording_visible(&mut statement, visibility, "l")
        )
    });
    let sql = format!(
        "SELECT @columns FROM (SELECT l.*, r.has_end_record FROM {WITH_RECORDING}
            WHERE l.tenant = $1 AND l.call_id = {call} AND {is_visible}) found
        ORDER BY started_ms DESC LIMIT 1"
    );
    let row: Option<ReadRow> = statement.fetch_by_key(&sql).await?.pop();
    Ok(row.map(|row| row.into_transcript(task)))
}

/// Returns the revision of each call's latest live transcript.
pub(super) async fn revisions(
    db: &Database,
    tenant: TenantName<&str>,
    calls: &[u64],
) -> Result<Vec<LiveRevision>, Error> {
    if calls.is_empty() {
        return Ok(Vec::new());
    }
    let sql = format!(
        "SELECT l.call_id, l.revision, r.has_end_record FROM {WITH_RECORDING}
        WHERE l.tenant = $1 AND l.call_id IN {} ORDER BY l.call_id, l.started_ms DESC",
        hex_id_list(calls)
    );
    let mut rows: Vec<RevisionRow> = db.fetch_all(&sql, &[tenant.into()]).await?;
    rows.dedup_by_key(|row| row.call_id);
    let revision = |row: RevisionRow| LiveRevision {
        call: row.call_id,
        revision: public_revision(row.revision, row.has_end_record),
    };
    Ok(rows.into_iter().map(revision).collect())
}

impl ReadRow {
    fn into_transcript(self, task: &AssistTask) -> StoredLiveTranscript {
        let left_ms =
            super::only_as_agent(task).and_then(|agent| self.departures.get(agent).copied());
        let (state, problem) = match self.problem {
            _ if self.is_complete => (LiveTranscriptState::Complete, String::new()),
            problem if self.has_end_record => (LiveTranscriptState::Finishing, problem),
            _ if task.now_ms > self.updated_ms + STALE_MS => {
                (LiveTranscriptState::Delayed, STALLED.to_owned())
            }
            problem if problem.is_empty() => (LiveTranscriptState::Live, problem),
            problem => (LiveTranscriptState::Delayed, problem),
        };
        let mut segments: Vec<_> =
            self.progress.turns.into_iter().flat_map(|turn| turn.segments).collect();
        segments.sort_by_key(|segment| segment.offset_ms);
        segments.retain(|segment| left_ms.is_none_or(|left_ms| segment.offset_ms < left_ms));

        let transcript = LiveTranscript {
            state: state.into(),
            problem,
            revision: public_revision(self.revision, self.has_end_record),
            recording_id: self.recording_id,
            started_at_ms: self.started_ms,
            segments,
            categories: if left_ms.is_none() { self.categories } else { Vec::new() },
            has_gaps: self.progress.gap_until_ms > 0,
        };
        StoredLiveTranscript {
            transcript: Some(transcript),
            agents: self.agents,
            queue: self.queue,
            language: self.language,
        }
    }
}

fn revision_of(content: impl std::hash::Hash) -> String {
    let mut hasher = DefaultHasher::new();
    content.hash(&mut hasher);
    format!("{:016x}", hasher.finish())
}

/// The end of the recording changes what readers see, but not the row.
fn public_revision(stored: String, has_ended: bool) -> String {
    if has_ended { stored + "-ended" } else { stored }
}

fn format_turns(turns: &[LiveTurn]) -> String {
    let segment = |it: &TranscriptSegment| {
        // A final transcript can name an external party by its number, which an erasure would have to find.
        let party = Some(&it.party).filter(|party| !api_types::erasure::is_external_party(party));
        json!([
            it.offset_ms,
            it.duration_ms,
            it.speaker,
            party.map_or("", String::as_str),
            columns::stored_text(&it.text)
        ])
    };
    let turn = |it: &LiveTurn| {
        json!([
            it.is_agent,
            it.period_ms.start,
            it.period_ms.end,
            it.is_settled,
            Json::from_iter(it.segments.iter().map(segment))
        ])
    };
    Json::from_iter(turns.iter().map(turn)).to_string()
}

fn parse_turns(text: &str) -> Option<Vec<LiveTurn>> {
    let turns: Vec<(bool, u64, u64, bool, Vec<SegmentFields>)> = serde_json::from_str(text).ok()?;
    let segment = |(offset_ms, duration_ms, speaker, party, text)| TranscriptSegment {
        offset_ms,
        duration_ms,
        speaker,
        party,
        text,
        highlights: Vec::new(),
    };
    let turns =
        turns.into_iter().map(|(is_agent, from_ms, until_ms, is_settled, segments)| LiveTurn {
            is_agent,
            period_ms: from_ms..until_ms,
            is_settled,
            segments: segments.into_iter().map(segment).collect(),
        });
    Some(turns.collect())
}
