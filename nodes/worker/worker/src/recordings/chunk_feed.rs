//! Reads the chunks of recordings in progress as they reach the store (ADR 0182).
//!
//! Calls on one gateway share their objects, so the feed reads each group's next object once for all
//! of them. Listings are needed only for a new call, for one that is alone, and after a missing object.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures::future::join_all;
use proto::v1::{RecordingChunk, RecordingSlice, TranscriptionTask};
use recording::{
    CHUNK_MS, ChunkDecryptor, ChunkName, SharedObjectName, SliceKey, SliceKeyName,
    parse_slice_table,
};
use tokio::time::Instant;

use super::{
    RecordingArchive, RecordingError, TaskContext,
    recording_store::{RecordingStore, StoredChunk, StoredSlice},
};

/// Audio that is older than this is left to the final transcript.
pub(crate) const CATCH_UP_MS: u64 = 120_000;
/// The most objects of a group that can have such audio.
const CATCH_UP_OBJECTS: u64 = CATCH_UP_MS / CHUNK_MS + 3;
/// A recording's next own object is sought this long after the previous one.
const OWN_OBJECT_DUE: Duration = Duration::from_millis(CHUNK_MS - 300);
/// After this time without a shared object, a listing shows what the gateway has written instead.
const SHARED_OBJECT_OVERDUE: Duration = Duration::from_millis(CHUNK_MS + 1_000);
/// How long later chunks wait for a missing one.
const MISSING_CHUNK_WAIT: Duration = Duration::from_secs(5);
/// The most objects of a group, and chunks of a recording, that are handled in one step.
const OBJECTS_PER_STEP: usize = 16;
const CONCURRENT_READS: usize = 16;

/// The recordings of one tenant and gateway that are being read.
pub(crate) struct ChunkFeed {
    context: TaskContext,
    recordings: BTreeMap<u64, Followed>,
    groups: BTreeMap<u64, Group>,
}

/// A recording's position, and the chunks that have been read ahead.
struct Followed {
    /// The Unix time before which no audio is needed.
    from_ms: u64,
    /// The chunk that was taken last.
    last: Option<ChunkName>,
    /// Stored chunks. One that is damaged is empty.
    waiting: BTreeMap<ChunkName, Vec<u8>>,
    keys: BTreeMap<SliceKeyName, Arc<SliceKey>>,
    decryptor: Option<ChunkDecryptor>,
    advanced_at: Instant,
    /// When the recording's folder is listed next.
    list_at: Instant,
}

/// The position in an upload group.
struct Group {
    next: SharedObjectName,
    /// The first object that a new recording needs, if the group is already past it.
    missed_from: Option<u64>,
    /// When a listing shows whether `next` has been skipped.
    list_at: Instant,
}

/// What a listing has added to the knowledge of a recording.
#[derive(Default)]
struct FolderNews {
    chunks: Vec<(ChunkName, Vec<u8>)>,
    keys: Vec<(SliceKeyName, Arc<SliceKey>)>,
}

impl RecordingArchive {
    /// Returns an empty feed for the task's tenant.
    pub(crate) fn chunk_feed(&self, task: &TranscriptionTask) -> ChunkFeed {
        let context = self.transcription_context(task);
        ChunkFeed { context, recordings: BTreeMap::new(), groups: BTreeMap::new() }
    }
}

impl ChunkFeed {
    /// Starts to read a recording from a Unix time.
    pub(crate) fn add(&mut self, recording: u64, from_ms: u64) {
        let now = Instant::now();
        let followed = Followed {
            from_ms,
            last: None,
            waiting: BTreeMap::new(),
            keys: BTreeMap::new(),
            decryptor: None,
            advanced_at: now,
            list_at: now,
        };
        self.recordings.insert(recording, followed);
    }

    pub(crate) fn retain(&mut self, is_wanted: impl Fn(u64) -> bool) {
        self.recordings.retain(|id, _| is_wanted(*id));
        let keys = || self.recordings.values().flat_map(|recording| recording.keys.keys());
        self.groups.retain(|_, group| keys().any(|key| key.covers(&group.next)));
    }

    /// Reads what has arrived. After an error, the other recordings have still been read.
    pub(crate) async fn read(
        &mut self,
        archive: &RecordingArchive,
        task: &TranscriptionTask,
    ) -> Result<(), RecordingError> {
        if task.keys != self.context.task.keys {
            self.context = archive.transcription_context(task);
            self.recordings.values_mut().for_each(|recording| recording.decryptor = None);
        }
        for recording in self.recordings.values_mut() {
            recording.from_ms = recording.from_ms.max(task.now_ms.saturating_sub(CATCH_UP_MS));
        }

        let mut result = self.list_folders().await;
        for group in Vec::from_iter(self.groups.keys().copied()) {
            result = result.and(self.read_group(group).await);
        }
        result
    }

    /// Returns a recording's next chunks in order, each with the ID of its capture.
    pub(crate) fn take(
        &mut self,
        recording: u64,
    ) -> Vec<Result<(u64, RecordingChunk), RecordingError>> {
        let Some(followed) = self.recordings.get_mut(&recording) else { return Vec::new() };
        let chunks = std::iter::from_fn(|| {
            let (name, stored) = followed.take_next()?;
            let decryptor =
                followed.decryptor.get_or_insert_with(|| ChunkDecryptor::new(self.context.keys()));
            let chunk = decryptor.decrypt(&name, &stored);
            Some(
                chunk
                    .map(|it| (name.capture, it))
                    .map_err(|it| RecordingError::Temporary(it.to_string())),
            )
        });
        chunks.take(OBJECTS_PER_STEP).collect()
    }

    async fn list_folders(&mut self) -> Result<(), RecordingError> {
        let now = Instant::now();
        let due = self.recordings.iter().filter(|(_, it)| it.list_at <= now);
        let due: Vec<u64> = due.map(|(id, _)| *id).collect();

        let mut result = Ok(());
        for batch in due.chunks(CONCURRENT_READS) {
            let listings: Vec<_> = batch.iter().map(|id| self.list_folder(*id)).collect();
            for (id, news) in batch.iter().zip(join_all(listings).await) {
                let news = news.map_err(|error| result = Err(error)).unwrap_or_default();
                self.add_news(*id, news);
            }
        }
        result
    }

    async fn list_folder(&self, id: u64) -> Result<FolderNews, RecordingError> {
        let store = &self.context.resources.store;
        let mut news = FolderNews::default();
        let Some(followed) = self.recordings.get(&id) else { return Ok(news) };
        let mut folder = store.list_chunks(self.context.task.tenant_number, id).await?;

        folder.slice_keys.retain(|name| !followed.keys.contains_key(name));
        for name in folder.slice_keys {
            let key = SliceKey::from_bytes(&store.read_from_chunk_folder(&name.to_string()).await?);
            news.keys.extend(key.map(|key| (name, Arc::new(key))));
        }
        folder.chunks.retain(|chunk| followed.wants(&chunk.name));
        news.chunks = read_chunks(store, &folder.chunks).await?;
        Ok(news)
    }

    fn add_news(&mut self, id: u64, news: FolderNews) {
        let Some(followed) = self.recordings.get_mut(&id) else { return };
        let now = Instant::now();
        // The longer a recording has had no chunk, the less often it is listed.
        let idle_delay = (followed.advanced_at.elapsed() / 16).min(SHARED_OBJECT_OVERDUE);
        followed.list_at = now + if news.chunks.is_empty() { idle_delay } else { OWN_OBJECT_DUE };
        followed.waiting.extend(news.chunks);

        for (name, key) in news.keys {
            let first = name.first_object;
            let group = self.groups.entry(first.group).or_insert(Group {
                next: first,
                missed_from: None,
                list_at: now,
            });
            if first.number < group.next.number {
                group.missed_from = Some(group.missed_from.unwrap_or(u64::MAX).min(first.number));
            } else if first.number > group.next.number + CATCH_UP_OBJECTS {
                // The group's position came from the key of a long call.
                group.missed_from = Some(first.number - CATCH_UP_OBJECTS);
                group.next = first;
            }
            followed.keys.insert(name, key);
        }
    }

    async fn read_group(&mut self, id: u64) -> Result<(), RecordingError> {
        let Some(&Group { mut next, missed_from, mut list_at }) = self.groups.get(&id) else {
            return Ok(());
        };
        if missed_from.is_some() || list_at <= Instant::now() {
            let oldest = next.number.saturating_sub(CATCH_UP_OBJECTS);
            let number = missed_from.map_or(next.number, |number| number.max(oldest));
            let last = self.catch_up(SharedObjectName { number, ..next }).await?;
            next.number = next.number.max(last.map_or(0, |last| last + 1));
            list_at = Instant::now() + SHARED_OBJECT_OVERDUE;
        }

        for _ in 0..OBJECTS_PER_STEP {
            self.groups.insert(id, Group { next, missed_from: None, list_at });
            let Some(object) = self.context.resources.store.read_shared_object(&next).await? else {
                break;
            };
            for slice in parse_slice_table(&next, &object).unwrap_or_default() {
                let Some((name, key)) = self.wanted_chunk(&slice) else { continue };
                let bytes = object
                    .get(slice.offset as usize..)
                    .and_then(|it| it.get(..slice.length as usize));
                self.add_slice(
                    name,
                    bytes.and_then(|it| key.decrypt(&name, it)).unwrap_or_default(),
                );
            }
            next.number += 1;
            list_at = Instant::now() + SHARED_OBJECT_OVERDUE;
        }
        Ok(())
    }

    /// Reads the wanted slices of a group's recent objects from `first` on, and returns the number
    /// of the last object.
    async fn catch_up(&mut self, first: SharedObjectName) -> Result<Option<u64>, RecordingError> {
        let resources = Arc::clone(&self.context.resources);
        let range = SliceKeyName { recording: 0, capture: 0, first_object: first };
        let mut objects = resources.store.list_shared_objects_of(&range, u64::MAX).await?;
        objects.sort_by_key(|object| object.name.number);

        let members = self
            .recordings
            .values()
            .filter(|it| it.keys.keys().any(|key| key.first_object.group == first.group));
        let needed_from_ms = members.map(|it| it.from_ms).min().unwrap_or(u64::MAX);
        for object in objects.iter().rev() {
            let table = resources.store.read_slice_table(object).await?.unwrap_or_default();
            if table
                .iter()
                .map(|slice| slice.from_ms)
                .max()
                .is_some_and(|ms| ms + 2 * CHUNK_MS < needed_from_ms)
            {
                break;
            }
            let chunk = |slice: &RecordingSlice| {
                let (name, key) = self.wanted_chunk(slice)?;
                let place =
                    StoredSlice { object: *object, offset: slice.offset.into(), key: Some(key) };
                Some(StoredChunk {
                    name,
                    size_bytes: slice.length.into(),
                    modified_ms: 0,
                    slice: Some(place),
                })
            };
            let chunks: Vec<_> = table.iter().filter_map(chunk).collect();
            for (name, stored) in read_chunks(&resources.store, &chunks).await? {
                self.add_slice(name, stored);
            }
        }
        Ok(objects.last().map(|object| object.name.number))
    }

    /// Returns the name and the key of the chunk in a slice, if a recording waits for it.
    fn wanted_chunk(&self, slice: &RecordingSlice) -> Option<(ChunkName, Arc<SliceKey>)> {
        let &RecordingSlice { recording, from_ms, capture, sequence, .. } = slice;
        let name = ChunkName {
            tenant: self.context.task.tenant_number,
            recording,
            from_ms,
            capture,
            sequence,
        };
        let followed = self.recordings.get(&recording).filter(|it| it.wants(&name))?;
        let (_, key) = followed.keys.iter().find(|(key, _)| key.capture == capture)?;
        Some((name, Arc::clone(key)))
    }

    fn add_slice(&mut self, name: ChunkName, stored: Vec<u8>) {
        let Some(followed) = self.recordings.get_mut(&name.recording) else { return };
        // A chunk that is missing before this one may have an object of its own.
        if followed.waiting.is_empty() && followed.continues_with(&name) {
            followed.list_at = Instant::now() + SHARED_OBJECT_OVERDUE;
        }
        followed.waiting.insert(name, stored);
    }
}

impl Followed {
    fn wants(&self, name: &ChunkName) -> bool {
        name.from_ms + 2 * CHUNK_MS > self.from_ms
            && self.last.is_none_or(|last| *name > last)
            && !self.waiting.contains_key(name)
    }

    fn continues_with(&self, name: &ChunkName) -> bool {
        let is_next = |last: ChunkName| {
            last.capture == name.capture && last.sequence.checked_add(1) == Some(name.sequence)
        };
        name.sequence == 0 || name.from_ms <= self.from_ms || self.last.is_some_and(is_next)
    }

    fn take_next(&mut self) -> Option<(ChunkName, Vec<u8>)> {
        let (name, _) = self.waiting.first_key_value()?;
        if !self.continues_with(name) && self.advanced_at.elapsed() < MISSING_CHUNK_WAIT {
            return None;
        }
        self.from_ms = self.from_ms.max(name.from_ms);
        self.last = Some(*name);
        self.advanced_at = Instant::now();
        self.waiting.pop_first()
    }
}

async fn read_chunks(
    store: &RecordingStore,
    chunks: &[StoredChunk],
) -> Result<Vec<(ChunkName, Vec<u8>)>, RecordingError> {
    let mut read = Vec::new();
    for batch in chunks.chunks(CONCURRENT_READS) {
        let reads: Vec<_> = batch.iter().map(|chunk| store.read_chunk(chunk)).collect();
        for (chunk, stored) in batch.iter().zip(join_all(reads).await) {
            read.push((chunk.name, stored?));
        }
    }
    Ok(read)
}
