//! Runs the job that writes the live transcripts of one tenant's calls on one gateway (ADR 0182).
//!
//! Each task is one short step with the shard's current timelines. Between two steps, the calls wait
//! in memory. A worker that lacks them continues from their stored rows.

use std::{
    collections::BTreeMap,
    fmt::Display,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use api_types::TenantName;
use history_db::Database;
use proto::v1::{
    CategoryMatch, LiveRecording, LiveRecordingList, TranscriptionResult, TranscriptionTask,
};
use tokio::{
    task::spawn_blocking,
    time::{Instant, sleep_until, timeout},
};

use super::live_call::LiveCall;
use crate::{
    recordings::{ChunkFeed, RecordingArchive},
    stt::SttEngine,
};

/// How long a step waits for the recording store.
const READ_TIME_MAX: Duration = Duration::from_secs(8);
/// How long calls stay in memory without a step, for example during an election.
const IDLE_MAX: Duration = Duration::from_secs(30);
/// The turns of this many calls go to the engine before further calls are decoded.
const CALLS_PER_BATCH: usize = 16;

/// The jobs that this worker has run lately, by tenant and gateway.
#[derive(Default)]
pub(super) struct LiveJobs(Mutex<BTreeMap<(u32, String), LiveJob>>);

/// What one step works with.
pub(super) struct Step<'a> {
    pub(super) task: &'a TranscriptionTask,
    pub(super) list: &'a LiveRecordingList,
    pub(super) engine: &'a SttEngine,
    pub(super) database: &'a Database,
    pub(super) archive: &'a RecordingArchive,
    /// How long the step lasts at least.
    pub(super) duration: Duration,
}

struct LiveJob {
    feed: ChunkFeed,
    calls: BTreeMap<u64, LiveCall>,
    stepped_at: Instant,
}

impl LiveJobs {
    /// Runs one step. If it is cancelled, the next one continues from the stored rows.
    pub(super) async fn run(
        &self,
        step: Step<'_>,
    ) -> Result<TranscriptionResult, history_db::Error> {
        let key = (step.task.tenant_number, step.task.gateway.clone());
        let kept = self.jobs().remove(&key);
        if step.list.recordings.is_empty() {
            return Ok(TranscriptionResult::default());
        }

        let mut job = kept.unwrap_or_else(|| LiveJob {
            feed: step.archive.chunk_feed(step.task),
            calls: BTreeMap::new(),
            stepped_at: Instant::now(),
        });
        job.stepped_at = Instant::now();
        let result = Box::pin(job.advance(&step)).await;
        self.jobs().insert(key, job);
        result
    }

    /// Drops the audio and the unredacted text of the jobs that another worker has taken.
    pub(super) fn forget_idle(&self) {
        self.jobs().retain(|_, job| job.stepped_at.elapsed() < IDLE_MAX);
    }

    fn jobs(&self) -> MutexGuard<'_, BTreeMap<(u32, String), LiveJob>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl LiveJob {
    async fn advance(&mut self, step: &Step<'_>) -> Result<TranscriptionResult, history_db::Error> {
        let mut result = TranscriptionResult { has_more: true, ..TranscriptionResult::default() };
        self.follow_shard(step).await?;

        match timeout(READ_TIME_MAX, Box::pin(self.feed.read(step.archive, step.task))).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => count_failure(&mut result, &error),
            Err(_) => {
                count_failure(&mut result, &"the recording store is too slow for live transcripts")
            }
        }
        for (id, call) in &mut self.calls {
            let errors =
                self.feed.take(*id).into_iter().filter_map(|chunk| call.receive(chunk).err());
            errors.for_each(|error| count_failure(&mut result, &error));
        }
        self.send_turns(step).await;

        sleep_until(self.stepped_at + step.duration).await;
        for call in self.calls.values_mut() {
            call.collect(step.engine, step.task)
                .iter()
                .for_each(|error| count_failure(&mut result, error));
        }
        self.save(step).await?;
        result.matches =
            step.list.recordings.iter().filter_map(|it| self.due_alert(it, step.task)).collect();
        Ok(result)
    }

    /// Drops the calls that have ended, adds the new ones, and updates all timelines.
    async fn follow_shard(&mut self, step: &Step<'_>) -> Result<(), history_db::Error> {
        let records = step.list.recordings.iter().filter_map(|it| it.record.as_ref());
        let records: BTreeMap<_, _> = records.map(|record| (record.recording, record)).collect();
        self.calls.retain(|id, _| records.contains_key(id));
        self.feed.retain(|id| records.contains_key(&id));

        let new: Vec<u64> =
            records.keys().copied().filter(|id| !self.calls.contains_key(id)).collect();
        let stored = step.database.live_progress(TenantName::new(&step.task.tenant), &new).await?;
        let mut stored = BTreeMap::from_iter(stored);
        for (id, record) in records {
            let call = self.calls.entry(id).or_insert_with(|| {
                let call =
                    LiveCall::new(record, stored.remove(&id).unwrap_or_default(), step.task.now_ms);
                self.feed.add(id, call.received_until_ms());
                call
            });
            call.update(record);
        }
        Ok(())
    }

    /// Decodes the new audio on a blocking thread, and sends the finished turns to the engine.
    async fn send_turns(&mut self, step: &Step<'_>) {
        let due = self.calls.iter().filter(|(_, call)| call.has_unsearched_audio());
        let due: Vec<u64> = due.map(|(id, _)| *id).collect();
        let known_until_ms = step.list.known_until_ms;

        for batch in due.chunks(CALLS_PER_BATCH) {
            let calls: Vec<_> = batch.iter().filter_map(|id| self.calls.remove_entry(id)).collect();
            let search =
                move |(id, mut call): (u64, LiveCall)| (id, call.find_turns(known_until_ms), call);
            let searched =
                spawn_blocking(move || Vec::from_iter(calls.into_iter().map(search))).await;
            for (id, turns, mut call) in searched.unwrap_or_default() {
                turns
                    .into_iter()
                    .for_each(|turn| call.send(step.engine, turn, Duration::ZERO, step.task));
                self.calls.insert(id, call);
            }
        }
    }

    async fn save(&mut self, step: &Step<'_>) -> Result<(), history_db::Error> {
        let rows: Vec<_> =
            self.calls.values_mut().filter_map(|call| call.row_to_save(step.task)).collect();
        if rows.is_empty() {
            return Ok(());
        }
        let tenant = TenantName::new(&step.task.tenant);
        for id in step.database.save_live_transcripts(tenant, &rows, step.task.now_ms).await? {
            self.calls.entry(id).and_modify(LiveCall::mark_saved);
        }
        Ok(())
    }

    /// Returns the categories for which a call's agent has no alert yet.
    fn due_alert(
        &self,
        recording: &LiveRecording,
        task: &TranscriptionTask,
    ) -> Option<CategoryMatch> {
        let record = recording.record.as_ref().filter(|_| recording.has_agent)?;
        let raises_alert =
            |name: &&String| task.categories.iter().any(|it| it.alert && it.name == **name);
        let matching = self.calls.get(&record.recording)?.categories().iter().filter(raises_alert);
        let categories: Vec<_> =
            matching.filter(|it| !recording.alerted_categories.contains(it)).cloned().collect();
        (!categories.is_empty()).then_some(CategoryMatch { call: record.call, categories })
    }
}

fn count_failure(result: &mut TranscriptionResult, error: &dyn Display) {
    result.failed += 1;
    result.error = error.to_string();
}
