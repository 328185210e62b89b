//! The job that deletes a tenant's shared objects when no recording needs them (ADR 0110).
//!
//! It decides without the database. A gateway stores a capture's slice key before the capture's first
//! slice, and a worker deletes the key's folder only when the recording is final. An object whose
//! recordings have no such folder is therefore not needed, and cannot even be read. That never changes
//! again, so any number of workers may run the job at once.

use std::{
    collections::HashMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, SystemTime},
};

use futures::{StreamExt as _, stream};
use history_db::recordings::{JobOutcome, JobState};
use recording::{SharedObjectName, SliceKeyName};
use tokio::sync::OnceCell;

use super::{RecordingError, TaskContext, recording_store::StoredSharedObject};

/// The time before a run, during which further recordings become final.
const INTERVAL_MS: u64 = 30_000;
/// The time between two runs for each object that is kept. It limits the cost of the listings.
const INTERVAL_MS_PER_OBJECT: u64 = 10;
/// The age before which an object is not deleted. NFS clients cache a folder for up to a minute, and
/// could show an object but not yet the key that was written before it.
const AGE_MS_MIN: u64 = 60_000;
/// The age at which a temporary file in a folder store belongs to a gateway that was killed.
const LEFTOVER_AGE_MS: u64 = 3_600_000;
const CONCURRENT_OBJECTS: usize = 16;

/// For each object that is kept, one recording that needs it.
type Users = HashMap<SharedObjectName, u64>;

/// What the previous run on this worker has kept, by tenant. An object's table is read again only when
/// the recording that needed it has become final.
#[derive(Default)]
pub(super) struct KeptObjects(Mutex<HashMap<u32, Users>>);

/// One run of the job.
struct Run<'a> {
    context: &'a TaskContext,
    /// The recordings that have a folder of chunks, in order.
    unfinished: Vec<u64>,
    previous: Users,
    /// The tenant's slice keys, which are listed only for a damaged object.
    slice_keys: OnceCell<Vec<SliceKeyName>>,
}

/// Makes sure that the job runs soon.
pub(super) async fn queue(context: &TaskContext) -> Result<(), RecordingError> {
    let (database, due_ms) = (&context.resources.database, context.now_ms() + INTERVAL_MS);
    Ok(database.queue_shared_object_deletion(context.tenant(), due_ms).await?)
}

pub(super) async fn run(context: &TaskContext) -> Result<JobOutcome, RecordingError> {
    let (resources, tenant) = (&context.resources, context.task.tenant_number);
    let newest_ms = context.now_ms().saturating_sub(AGE_MS_MIN).cast_signed();
    // The objects are listed first, so that the second listing has every key that preceded them.
    let objects = resources.store.list_shared_objects(tenant).await?;
    let unfinished = resources.store.list_chunk_folders(tenant).await?.recordings;
    let (old, recent): (Vec<_>, Vec<_>) =
        objects.into_iter().partition(|object| object.modified_ms <= newest_ms);

    let previous = resources.kept_objects.lock().remove(&tenant).unwrap_or_default();
    let run = &Run { context, unfinished, previous, slice_keys: OnceCell::new() };
    let visit = |object: StoredSharedObject| async move {
        run.delete_unless_needed(&object).await.map(|user| user.map(|user| (object.name, user)))
    };
    let mut results = stream::iter(old).map(visit).buffer_unordered(CONCURRENT_OBJECTS);

    // An object that the store refuses must not keep the others from being deleted.
    let (mut kept, mut failure) = (Users::new(), None);
    while let Some(result) = results.next().await {
        match result {
            Ok(user) => kept.extend(user),
            Err(error) => failure = Some(error),
        }
    }
    let delay_ms = INTERVAL_MS.max(kept.len() as u64 * INTERVAL_MS_PER_OBJECT);
    resources.kept_objects.lock().insert(tenant, kept);

    let leftover_ms = Duration::from_millis(context.now_ms().saturating_sub(LEFTOVER_AGE_MS));
    resources.store.remove_shared_leftovers(tenant, SystemTime::UNIX_EPOCH + leftover_ms).await;
    match failure {
        Some(error) => Err(error),
        // The next recording that becomes final queues the job again, and so does retention.
        None if recent.is_empty() => Ok(JobOutcome::Done),
        None => Ok(JobOutcome::Again { delay_ms, state: JobState::default(), error: None }),
    }
}

impl KeptObjects {
    fn lock(&self) -> MutexGuard<'_, HashMap<u32, Users>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Run<'_> {
    /// Deletes an object, or returns a recording that needs it.
    async fn delete_unless_needed(
        &self,
        object: &StoredSharedObject,
    ) -> Result<Option<u64>, RecordingError> {
        let user = self.find_user(object).await?;
        if user.is_none() {
            self.context.resources.store.delete_shared_object(object).await?;
        }
        Ok(user)
    }

    async fn find_user(&self, object: &StoredSharedObject) -> Result<Option<u64>, RecordingError> {
        let is_unfinished = |recording: &u64| self.unfinished.binary_search(recording).is_ok();
        if let Some(recording) = self.previous.get(&object.name).copied().filter(is_unfinished) {
            return Ok(Some(recording));
        }

        let resources = &self.context.resources;
        if let Some(slices) = resources.store.read_slice_table(object).await? {
            // The call that started last is likely to be the last to end.
            let needed = slices.iter().filter(|slice| is_unfinished(&slice.recording));
            return Ok(needed.min_by_key(|slice| slice.sequence).map(|slice| slice.recording));
        }

        // Without its table, the object may belong to any capture whose key covers it.
        resources.metrics.damaged_objects.inc();
        tracing::warn!(
            object = %object.name,
            "a shared object in the recording store is damaged; it is kept until the calls that may \
             have chunks in it are final"
        );
        let list_keys = || resources.store.list_slice_keys(object.name.tenant);
        let keys = self.slice_keys.get_or_try_init(list_keys).await?;
        Ok(keys.iter().find(|key| key.covers(&object.name)).map(|key| key.recording))
    }
}
