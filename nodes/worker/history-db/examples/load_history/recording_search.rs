//! Stores up to a million recordings, and times their searches and the check for expired ones.

use std::time::Instant;

use api_types::{
    TenantName,
    v1::{
        HistoryVisibility, Record, RecordingExpiry, RecordingRecord, RecordingSearch,
        StoreHistoryTask, record::Kind,
    },
};
use history_db::{Database, Dialect};

use crate::{
    call_generator::{Centre, DAY_MS, LAST_DAY_MS, agent_name, dialled_number, queue_name},
    day_copies::execute,
    query_timing::{RUNS, Timing},
};

const RECORDINGS_MAX: u64 = 1_000_000;
const BATCH_RECORDINGS: u64 = 5_000;

/// Stands in for the workers. One recording in 256 gets a gap, and one in 4,096 a legal hold.
const MARK_READY: &str = "UPDATE stored_recordings SET state = 'ready',
    gap_ms = CASE WHEN recording_id LIKE '%00' THEN 2000 ELSE 0 END,
    legal_hold = CASE WHEN recording_id LIKE '%001' THEN 'case 1' END WHERE state = 'processing'";

type NamedSearch = (&'static str, RecordingSearch, Option<HistoryVisibility>);

/// One recording for each of a centre's calls, spread over a period that ends before its last day.
pub(crate) struct Recordings<'a> {
    centre: &'a Centre,
    pub(crate) count: u64,
    period_ms: u64,
}

impl<'a> Recordings<'a> {
    pub(crate) fn of(centre: &'a Centre, days: u64) -> Self {
        let count = (centre.days * centre.calls_per_day).min(RECORDINGS_MAX);
        Self { centre, count, period_ms: days * DAY_MS }
    }

    pub(crate) async fn measure(&self, db: &Database) -> Vec<Timing> {
        let runs: Vec<_> = (0..RUNS).map(|run| self.searches(run)).collect();
        let mut timings = Vec::new();
        for (index, (name, ..)) in runs[0].iter().enumerate() {
            let (mut times, mut rows) = (Vec::new(), 0);
            for (_, search, visibility) in runs.iter().map(|run| &run[index]) {
                let started = Instant::now();
                let page = db
                    .search_recordings(TenantName::DEFAULT, visibility.as_ref(), search)
                    .await
                    .unwrap();
                times.push(started.elapsed());
                rows = rows.max(page.recordings.len());
            }
            timings.push(Timing::new(name, times, rows));
        }
        let rules = RecordingExpiry { default_days: 365, ..RecordingExpiry::default() };
        let started = Instant::now();
        db.expire_recordings(TenantName::DEFAULT, &rules, LAST_DAY_MS).await.unwrap();
        timings.push(Timing::new("recordings, none expired", vec![started.elapsed()], 0));
        timings
    }

    pub(crate) async fn fill(&self, db: &Database) {
        let count = self.count;
        let mut task = StoreHistoryTask { cluster: "recordings".into(), ..Default::default() };
        for first in (0..count).step_by(BATCH_RECORDINGS as usize) {
            let record = |index| Record {
                kind: Some(Kind::Recording(self.recording(index))),
                ..Record::default()
            };
            task.records = (first..count.min(first + BATCH_RECORDINGS)).map(record).collect();
            task.previous_cursor = std::mem::replace(&mut task.cursor, first.to_string());
            assert_eq!(db.store(&task).await.unwrap(), task.cursor);
            execute(db, MARK_READY, &[]).await;
            execute(db, "DELETE FROM recording_jobs", &[]).await;
            // Autovacuum would do this while the tables grow.
            let batches = first / BATCH_RECORDINGS + 1;
            if db.dialect() == Dialect::Postgres && batches.is_power_of_two() {
                execute(db, "ANALYZE stored_recordings, recording_participants", &[]).await;
            }
        }
    }

    /// Returns a recording. One call in ten is transferred, and one in five is outbound.
    pub(crate) fn recording(&self, index: u64) -> RecordingRecord {
        let Self { centre, count, period_ms } = *self;
        let mut rng = fastrand::Rng::with_seed(index);
        let started_at_ms = LAST_DAY_MS - period_ms + index * period_ms / count;
        let parts = if rng.u8(..10) == 0 { 2 } else { 1 };
        let agents: Vec<u64> = (0..parts).map(|_| rng.u64(..centre.agents)).collect();
        RecordingRecord {
            recording: rng.u64(..),
            call: rng.u64(1..),
            call_started_at_ms: started_at_ms,
            started_at_ms,
            ended_at_ms: started_at_ms + rng.u64(30_000..600_000),
            direction: if rng.u8(..5) == 0 { "outbound" } else { "inbound" }.into(),
            caller: centre.caller(index),
            number: dialled_number(agents[0] / 10),
            queues: agents.iter().map(|agent| queue_name(agent / 10)).collect(),
            agents: agents.into_iter().map(agent_name).collect(),
            ..RecordingRecord::default()
        }
    }

    /// Returns searches for the values of one random recording.
    fn searches(&self, run: u64) -> Vec<NamedSearch> {
        let one = self.recording(fastrand::Rng::with_seed(run).u64(..self.count));
        let search = |change: &dyn Fn(&mut RecordingSearch)| {
            let mut search = RecordingSearch { page_size: 100, ..RecordingSearch::default() };
            change(&mut search);
            search
        };
        let spellings = |number: &str| api_types::number_spellings(number, None);
        let by_queue = search(&|it| it.queue.clone_from(&one.queues[0]));
        let team = |agents| Some(HistoryVisibility { agents, ..HistoryVisibility::default() });
        let busy = || team((0..20).map(agent_name).collect());
        let idle = team((0..20).map(|number| format!("new{number}")).collect());
        vec![
            ("recordings by call", search(&|it| it.call = one.call), None),
            ("recordings by caller", search(&|it| it.callers = spellings(&one.caller)), None),
            (
                "recordings by dialled number",
                search(&|it| it.numbers = spellings(&one.number)),
                None,
            ),
            ("recordings by agent", search(&|it| it.agent.clone_from(&one.agents[0])), None),
            ("recordings by queue", by_queue.clone(), None),
            ("recordings by direction", search(&|it| it.direction = "outbound".into()), None),
            ("recordings by time", search(&|it| it.until_ms = one.ended_at_ms), None),
            ("recordings with gaps", search(&|it| it.only_with_gaps = true), None),
            ("recordings with a legal hold", search(&|it| it.only_with_legal_hold = true), None),
            (
                "recordings, a deep page",
                search(&|it| it.after_started_at_ms = one.ended_at_ms),
                None,
            ),
            ("recordings of a team", search(&|_| {}), busy()),
            ("recordings of a team by queue", by_queue, busy()),
            ("recordings of a new team", search(&|_| {}), idle),
        ]
    }
}
