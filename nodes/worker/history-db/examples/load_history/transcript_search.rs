//! Stores transcripts, and times their searches.
//!
//! A few thousand transcripts are stored as a worker would store them, and SQL copies those. Each has
//! 96 words, which are drawn from 5,000 by Zipf's law.

use std::time::Instant;

use api_types::{
    TenantName,
    v1::{
        GetCategoryReportRequest, HistoryPagePosition, HistoryVisibility, Record, RecordingRecord,
        SearchTranscriptsRequest, StoreHistoryTask, Transcript, TranscriptQueryTask,
        TranscriptSegment, record::Kind, transcript_query_result::Reply,
        transcript_query_task::Query,
    },
};
use history_db::{Database, Dialect, testing::TestDatabase};

use crate::{
    call_generator::{DAY_MS, LAST_DAY_MS, agent_name, queue_name},
    day_copies::execute,
    query_timing::{RUNS, Timing},
};

/// The number of transcripts that are copied.
const ORIGINALS: u64 = 2_000;
/// The number of further transcripts, on the first day, that have the word `unicorn`.
const RARE: u64 = 5;
const DAYS: u64 = 50;
const AGENTS: u64 = 200;
const VOCABULARY: f64 = 5_000.0;
const SEGMENTS: u64 = 8;
/// A time at which every job is due.
const LATER_MS: u64 = LAST_DAY_MS + DAY_MS;

/// Stands in for the workers that assemble recordings. A transcript's ID is its number.
const QUEUE_JOBS: [&str; 2] = [
    "INSERT INTO stored_transcripts (source, state, tenant, recording_id, call_id, call_started_at,
        started_at, duration_ms, queue, agent)
    SELECT 'recording', 'pending', tenant, recording_id, call_id, call_started_at, started_at, 60000,
        queue, agent FROM stored_recordings ORDER BY recording_id",
    "INSERT INTO transcript_jobs (transcript_id, tenant, source, queued_ms, due_ms)
    SELECT transcript_id, tenant, source, 0, 0 FROM stored_transcripts",
];

/// Fills an empty database with about `count` transcripts, and returns the timings.
pub(crate) async fn measure(test: &TestDatabase, count: u64) -> Vec<Timing> {
    let (db, started) = (test.open(), Instant::now());
    store_originals(&db).await;
    copy_originals(test, &db, count / ORIGINALS).await;
    println!("filled in {} s", started.elapsed().as_secs());
    let mut timings = Vec::new();
    for (name, task) in tasks() {
        let (mut times, mut rows) = (Vec::new(), 0);
        for _ in 0..RUNS {
            let started = Instant::now();
            let result = db.query_transcripts(&task).await.unwrap();
            times.push(started.elapsed());
            rows = match result.reply.unwrap() {
                Reply::Transcripts(page) => page.transcripts.len(),
                Reply::CategoryReport(report) => report.rows.len(),
                other => panic!("{other:?} was not requested"),
            };
        }
        timings.push(Timing::new(name, times, rows));
    }
    timings
}

async fn store_originals(db: &Database) {
    let record = |number: u64| {
        let day_ms =
            if number > ORIGINALS { LAST_DAY_MS - (DAYS - 1) * DAY_MS } else { LAST_DAY_MS };
        let (started_at_ms, agent) = (day_ms + number * 40_000, number % AGENTS);
        let recording = RecordingRecord {
            recording: number << 16,
            call: number << 16,
            call_started_at_ms: started_at_ms,
            started_at_ms,
            ended_at_ms: started_at_ms + 60_000,
            queues: vec![queue_name(agent / 10)],
            agents: vec![agent_name(agent)],
            ..RecordingRecord::default()
        };
        Record { kind: Some(Kind::Recording(recording)), ..Record::default() }
    };
    let records = (1..=ORIGINALS + RARE).map(record).collect();
    let (cluster, cursor) = ("transcripts".into(), "1".into());
    db.store(&StoreHistoryTask { cluster, cursor, records, ..Default::default() }).await.unwrap();
    for sql in QUEUE_JOBS {
        execute(db, sql, &[]).await;
    }
    while let Some(job) =
        db.claim_recording_transcript(TenantName::DEFAULT, LATER_MS).await.unwrap()
    {
        let transcript = transcript(job.source_id >> 16);
        assert!(db.publish_transcript(&job, &transcript, &[], LATER_MS).await.unwrap());
    }
}

/// Returns a transcript. In each, both sides say `thank you` and `you are`, but not `thank you are`.
fn transcript(number: u64) -> Transcript {
    let mut rng = fastrand::Rng::with_seed(number);
    let mut segment = |position: u64| {
        let words: Vec<String> = (0..10).map(|_| word(VOCABULARY.powf(rng.f64()) as u64)).collect();
        let opening = match position {
            0 if number > ORIGINALS => "a unicorn",
            0..4 => "thank you",
            _ => "you are",
        };
        TranscriptSegment {
            offset_ms: position * 7_000,
            duration_ms: 5_000,
            speaker: if position.is_multiple_of(2) { "customer" } else { "agent" }.into(),
            text: format!("{opening} {}", words.join(" ")),
            ..TranscriptSegment::default()
        }
    };
    Transcript {
        language: if number.is_multiple_of(10) { "de" } else { "en" }.into(),
        segments: (0..SEGMENTS).map(&mut segment).collect(),
        categories: number.is_multiple_of(20).then(|| "churn".to_owned()).into_iter().collect(),
        ..Transcript::default()
    }
}

/// Returns the word of a rank, spelled so that no stemmer changes it.
fn word(rank: u64) -> String {
    let letter = |digit: u8| char::from(b"bcfghkpqvw"[usize::from(digit - b'0')]);
    format!("z{}", rank.to_string().bytes().map(letter).collect::<String>())
}

/// Spreads copies over the days, from the oldest on, until there are `sets` sets of the originals.
async fn copy_originals(test: &TestDatabase, db: &Database, sets: u64) {
    let is_postgres = db.dialect() == Dialect::Postgres;
    let run_psql = |sql: &str| is_postgres.then(|| test.psql("cordboard", sql).unwrap());
    // Building the index once is several times faster than updating it.
    let index = run_psql("SELECT pg_get_indexdef('transcript_index_by_token'::regclass)");
    run_psql("DROP INDEX transcript_index_by_token; ANALYZE");
    for set in 1..sets {
        for sql in copy_statements(is_postgres, set, (sets - 1 - set) * DAYS / sets) {
            execute(db, &sql, &[]).await;
        }
        if set.is_multiple_of(50) {
            println!("{} transcripts are stored", set * ORIGINALS);
        }
    }
    run_psql(&format!("SET maintenance_work_mem = '1GB'; {}", index.unwrap_or_default()));
    // Autovacuum would do this while the tables grow.
    run_psql("VACUUM ANALYZE");
}

fn copy_statements(is_postgres: bool, set: u64, days_ago: u64) -> [String; 5] {
    let id = format!("transcript_id + {}", set * (ORIGINALS + RARE));
    let hex_id = |column: &str| format!("substr({column}, 1, 12) || '{set:04x}'");
    let (recording, call) = (hex_id("recording_id"), hex_id("call_id"));
    let (old_day, new_day) = (LAST_DAY_MS / DAY_MS, LAST_DAY_MS / DAY_MS - days_ago);
    let (overriding, time, tokens) = match is_postgres {
        true => (
            "OVERRIDING SYSTEM VALUE",
            format!("started_at - interval '{days_ago} days'"),
            format!("ts_delete(tokens, 'd{old_day}') || 'd{new_day}'::tsvector"),
        ),
        false => (
            "",
            format!("strftime('%Y-%m-%dT%H:%M:%fZ', started_at, '-{days_ago} days')"),
            format!("replace(tokens, ' d{old_day} ', ' d{new_day} ')"),
        ),
    };
    let originals = format!("WHERE transcript_id BETWEEN 1 AND {ORIGINALS}");
    [
        format!(
            "INSERT INTO stored_transcripts (transcript_id, recording_id, call_id, call_started_at,
                started_at, duration_ms, tenant, source, state, language, queue, agent) {overriding}
            SELECT {id}, {recording}, {call}, {time}, {time}, duration_ms, tenant, source, state,
                language, queue, agent FROM stored_transcripts {originals}"
        ),
        format!(
            "INSERT INTO stored_transcript_segments
                (transcript_id, position, offset_ms, duration_ms, tenant, speaker, text)
            SELECT {id}, position, offset_ms, duration_ms, tenant, speaker, text
            FROM stored_transcript_segments {originals}"
        ),
        format!(
            "INSERT INTO stored_transcript_categories (transcript_id, started_at, tenant, category)
            SELECT {id}, {time}, tenant, category FROM stored_transcript_categories {originals}"
        ),
        format!(
            "INSERT INTO transcript_index
                (transcript_id, started_at, tenant, language, customer_terms, agent_terms, tokens)
            SELECT {id}, {time}, tenant, language, customer_terms, agent_terms, {tokens}
            FROM transcript_index {originals}"
        ),
        format!(
            "INSERT INTO recording_participants (recording_id, started_at, tenant, kind, name)
            SELECT {recording}, {time}, tenant, 'agent', agent FROM stored_transcripts {originals}"
        ),
    ]
}

fn tasks() -> Vec<(&'static str, TranscriptQueryTask)> {
    let task = |query: Query| TranscriptQueryTask {
        tenant: "main".into(),
        language: "en".into(),
        page_size: 50,
        query: Some(query),
        ..TranscriptQueryTask::default()
    };
    let filtered = |query: &str, change: fn(&mut SearchTranscriptsRequest)| {
        let mut request = SearchTranscriptsRequest { query: query.into(), ..Default::default() };
        change(&mut request);
        task(Query::Search(request))
    };
    let search = |query: &str| filtered(query, |_| {});
    let as_team = |agents: Vec<String>| TranscriptQueryTask {
        visibility: Some(HistoryVisibility { agents, ..HistoryVisibility::default() }),
        ..search("thank")
    };
    let started_ms = LAST_DAY_MS - DAYS / 2 * DAY_MS;
    let after = Some(HistoryPagePosition { started_ms, ..HistoryPagePosition::default() });
    let report = task(Query::CategoryReport(GetCategoryReportRequest::default()));
    vec![
        ("word in all transcripts", search("thank")),
        ("word in 10%", search(&word(100))),
        ("word in 1%", search(&word(1_000))),
        ("word in the five oldest", search("unicorn")),
        ("absent word", search("absent")),
        ("common and rare word", search("thank unicorn")),
        ("four words, rarely together", search(&[90, 91, 92, 93].map(word).join(" "))),
        ("phrase in all transcripts", search("\"thank you\"")),
        ("absent phrase of common words", search("\"you thank\"")),
        ("absent phrase of common pairs", search("\"thank you are\"")),
        ("common word of one speaker", filtered("thank", |it| it.speaker = "agent".into())),
        ("common word by agent", filtered("thank", |it| it.agent = agent_name(7))),
        ("common word by category", filtered("thank", |it| it.category = "churn".into())),
        ("common word, a deep page", TranscriptQueryTask { after, ..search("thank") }),
        ("common word as a supervisor", as_team((0..20).map(agent_name).collect())),
        ("common word as a new team", as_team((0..20).map(|it| format!("new{it}")).collect())),
        ("categories of a day", TranscriptQueryTask { from_ms: LAST_DAY_MS, ..report }),
    ]
}
