//! Applies the directory's tombstones to this node's records and audio files. It runs in the
//! background, so a node that was down during `cordctl forget` erases the data when it returns.

use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

use anyhow::Context as _;
use audio::LocalAudioFiles;
use history::RecordStore;
use proto::v1::{FoundCalls, NumberSearch, Tombstone};
use tokio::{
    sync::Mutex,
    task::spawn_blocking,
    time::{Instant, sleep},
};

use crate::{
    directory::{Directory, Tombstones},
    local_queries::LocalReplicaQueries,
    monotonic_clock::now_us,
    poll_timer::next_poll,
};

/// How often this node looks for new tombstones.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long a request waits for this node's replicas to catch up with an erasure.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(15);
const CATCH_UP_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long after an erasure a copy of its audio may still arrive from another node. A file that is
/// written later is a new recording with the same content.
const AUDIO_IN_FLIGHT_MS: u64 = 60_000;
const OVERLOADED: &str = "the node is starting or overloaded";

/// Searches and erases the personal data on this node's disk. Clones share the state.
#[derive(Clone)]
pub struct LocalErasure {
    queries: LocalReplicaQueries,
    records: RecordStore,
    audio_files: LocalAudioFiles,
    progress: Arc<Mutex<ErasureProgress>>,
    /// Allows one search at a time, because each one reads a whole shard from disk.
    search_lock: Arc<Mutex<()>>,
}

#[derive(Default)]
struct ErasureProgress {
    /// The ID of the newest tombstone that has been applied to the records.
    applied: u64,
    /// The audio files that may still be on disk, with the time of their erasure.
    audio: BTreeSet<(String, u64)>,
    /// The time of the newest tombstone whose audio files have been added to `audio`.
    audio_until_ms: u64,
}

impl LocalErasure {
    pub(crate) fn new(
        queries: LocalReplicaQueries,
        records: RecordStore,
        audio_files: LocalAudioFiles,
    ) -> Self {
        let (progress, search_lock) = Default::default();
        Self { queries, records, audio_files, progress, search_lock }
    }

    /// Applies new tombstones until the node stops.
    pub(crate) async fn run(self) {
        loop {
            if let Some(tombstones) = self.tombstones().await
                && let Err(error) = self.apply(tombstones).await
            {
                tracing::warn!(%error, "cannot erase personal data on this node; retrying");
            }
            next_poll(POLL_INTERVAL).await;
        }
    }

    /// Finds the calls whose records on this node contain a phone number.
    pub async fn find(&self, search: NumberSearch) -> anyhow::Result<FoundCalls> {
        let guard = Arc::clone(&self.search_lock).lock_owned().await;
        let name = search.tenant.clone();
        let number = move |directory: &Directory| {
            directory
                .tenants()
                .find(|row| row.tenant_name().wire_name() == name)
                .map(|row| row.number)
        };
        let skipped = match self.queries.read_local_directory(number).await.flatten() {
            Some(tenant) => self.queries.shards_without(tenant).await,
            None => Vec::new(),
        };
        let records = self.records.clone();
        let found = spawn_blocking(move || {
            let _guard = guard;
            records.find_number(&search, &skipped)
        });
        Ok(found.await??)
    }

    /// Waits until this node's directory has a tombstone, and returns all of that tenant's
    /// tombstones up to it.
    pub async fn tombstones_until(&self, id: u64) -> anyhow::Result<Vec<Arc<Tombstone>>> {
        let deadline = Instant::now() + CATCH_UP_TIMEOUT;
        loop {
            let tombstones = self.tombstones().await.unwrap_or_default();
            let list = tombstones.list();
            if let Some(last) = list.iter().rposition(|it| it.id == id) {
                let own = list[..=last].iter().filter(|it| it.tenant == list[last].tenant);
                return Ok(own.cloned().collect());
            }
            pause_before(deadline).await?;
        }
    }

    /// Waits until this node has applied a tombstone and all earlier ones of its tenant.
    pub async fn wait_for(&self, id: u64) -> anyhow::Result<()> {
        let own = self.tombstones_until(id).await?;
        let deadline = Instant::now() + CATCH_UP_TIMEOUT;
        loop {
            let in_use = self.apply(self.tombstones().await.context(OVERLOADED)?).await?;
            if !own.iter().flat_map(|it| &it.audio_files).any(|name| in_use.contains(name)) {
                return Ok(());
            }
            pause_before(deadline).await?;
        }
    }

    async fn tombstones(&self) -> Option<Tombstones> {
        self.queries.read_local_directory(|directory| directory.tombstones().clone()).await
    }

    /// Returns the audio files that remain, because a replica has not deleted their voicemail yet.
    async fn apply(&self, tombstones: Tombstones) -> anyhow::Result<BTreeSet<String>> {
        let mut progress = Arc::clone(&self.progress).lock_owned().await;
        if let Some((id, at_ms)) = tombstones.list().last().map(|it| (it.id, it.at_ms))
            && id != progress.applied
        {
            let records = self.records.clone();
            // The lock moves to the thread, which continues even if this request is cancelled.
            let applied = spawn_blocking(move || {
                records.apply_tombstones(tombstones.list())?;
                let known_ms = progress.audio_until_ms;
                let new = tombstones.audio().iter().filter(|(_, at_ms)| **at_ms > known_ms);
                progress.audio.extend(new.map(|(name, at_ms)| (name.clone(), *at_ms)));
                (progress.applied, progress.audio_until_ms) = (id, at_ms);
                anyhow::Ok(progress)
            });
            progress = applied.await??;
        }
        if progress.audio.is_empty() {
            return Ok(BTreeSet::new());
        }
        let voicemails = self.queries.voicemail_audio_times().await.context(OVERLOADED)?;
        let prompts = self.queries.read_local_directory(|it| it.required_audio().files).await;
        let (prompts, files) = (prompts.context(OVERLOADED)?, self.audio_files.clone());
        let removed = spawn_blocking(move || {
            let mut in_use = BTreeSet::new();
            for (name, erased_ms) in &progress.audio {
                let written_before =
                    UNIX_EPOCH + Duration::from_millis(erased_ms + AUDIO_IN_FLIGHT_MS);
                match voicemails.get(name) {
                    Some(left_ms) if left_ms <= erased_ms => drop(in_use.insert(name.clone())),
                    None if !prompts.contains(name) => files.remove_older(name, written_before)?,
                    // A prompt or a later voicemail has exactly the same audio.
                    _ => {}
                }
            }
            let now_ms = now_us() / 1_000;
            progress.audio.retain(|(name, erased_ms)| {
                in_use.contains(name) || now_ms < erased_ms + AUDIO_IN_FLIGHT_MS
            });
            std::io::Result::Ok(in_use)
        });
        removed.await?.context("cannot delete an audio file")
    }
}

/// Pauses before another attempt, or fails if the deadline has passed.
async fn pause_before(deadline: Instant) -> anyhow::Result<()> {
    anyhow::ensure!(Instant::now() < deadline, "the node has not caught up yet");
    sleep(CATCH_UP_POLL_INTERVAL).await;
    Ok(())
}
