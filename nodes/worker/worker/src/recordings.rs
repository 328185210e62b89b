//! Runs the tasks that assemble, find, read and delete call recordings (ADR 0076 and 0084).
//!
//! The crate `history-db` holds the index and the queue of jobs, and the crate `recording` knows
//! the formats. This module moves data between them and the recording store.

mod assembly_job;
mod chunk_feed;
mod chunk_lookup;
mod conversion;
mod day_listings;
mod deletion_jobs;
mod doctor_checks;
mod file_writer;
mod first_master_key;
mod job_runner;
mod key_rotation;
mod manifest_folders;
mod manifest_jobs;
mod manifest_sync;
mod playback;
mod quarantine;
mod recording_config;
mod recording_error;
mod recording_metrics;
mod recording_store;
mod reindex;
mod scoped_holds;
mod shared_object_deletion;
mod stored_keys;
mod task_context;
mod tenant_deletion;
#[cfg(test)]
mod tests;
mod turn_reader;
mod user_changes;

use std::sync::Arc;

use api_types::worker_tasks::recordings::Request;
use history_db::{Database, conversations::MessageStore};
use object_storage::{NetworkSettings, process_environment};
use proto::v1::{
    CallRecording, LegalHoldChange, RecordingExpiry, RecordingKey, RecordingPage,
    RecordingProgress, RecordingResult, RecordingTask, StoreProbe,
};
use recording::MasterKeys;

pub(crate) use self::{
    chunk_feed::{CATCH_UP_MS, ChunkFeed},
    recording_error::RecordingError,
    recording_metrics::RecordingMetrics,
    turn_reader::TurnReader,
};
pub use self::{
    first_master_key::generate_first_master_key,
    recording_config::{RecordingConfig, create_master_key_file},
};
use self::{
    job_runner::JobRunner,
    recording_store::{EncryptedMessageObjects, RecordingStore},
    task_context::{Resources, TaskContext},
};

/// A worker's access to call recordings. Dropping it stops the running jobs.
pub(crate) struct RecordingArchive {
    resources: Arc<Resources>,
    jobs: JobRunner,
}

impl RecordingArchive {
    /// Reads the master keys and opens the store. Returns `None` if neither is configured.
    pub(crate) fn open(
        config: &RecordingConfig,
        database: Option<&Database>,
        network: NetworkSettings<'_>,
        metrics: RecordingMetrics,
    ) -> anyhow::Result<Option<Self>> {
        let Some(location) = config.store_location(database.is_some())? else { return Ok(None) };
        let master_keys = config.read_master_keys()?;
        let store = RecordingStore::open(
            location,
            config.chunk_store_location(),
            &process_environment(),
            network,
        )?;
        let (master_key, threads) = (master_keys.current().fingerprint(), config.threads());
        tracing::info!(master_key, threads, "this worker processes call recordings");
        Ok(database.map(|it| Self::new(it.clone(), store, master_keys, threads, metrics)))
    }

    fn new(
        database: Database,
        store: RecordingStore,
        master_keys: MasterKeys,
        threads: usize,
        metrics: RecordingMetrics,
    ) -> Self {
        let resources = Resources::new(database, store, master_keys, threads, metrics);
        Self { resources: Arc::new(resources), jobs: JobRunner::new(threads) }
    }

    /// Returns a store for conversations, which shares the database, the store and the master keys.
    pub(crate) fn message_store(&self) -> MessageStore {
        let objects = EncryptedMessageObjects::new(Arc::clone(&self.resources));
        MessageStore::new(self.resources.database.clone(), Arc::new(objects))
    }

    pub(crate) fn has_master_key(&self, fingerprint: &str) -> bool {
        self.resources.master_keys.find(fingerprint).is_some()
    }

    /// Records whether this worker has a master key that the cluster needs.
    pub(crate) fn check_master_key(&self, fingerprint: &str) {
        self.resources.check_master_key(fingerprint);
    }

    /// Lists a folder of each store, and then writes and deletes `object`.
    pub(crate) async fn probe_store(&self, object: Option<&StoreProbe>) -> Result<(), String> {
        let store = &self.resources.store;
        store.list_probes().await?;
        let Some(object) = object else { return Ok(()) };

        store.write_probe(object).await?;
        store.health.record_write(None);
        // `cordctl doctor` deletes a probe that is left behind.
        let _ = store.delete_probe(object).await;
        Ok(())
    }

    /// Makes the tasks skip their deletions in the store, or carry them out again.
    pub(crate) fn set_rehearsal(&self, is_rehearsal: bool) {
        self.resources.store.health.set_rehearsal(is_rehearsal);
    }

    /// Returns the markers of this worker's stores, and writes those that are missing.
    pub(crate) async fn own_store_markers(&self, database_id: &str) -> Result<Vec<String>, String> {
        let markers = self.resources.store.own_markers(database_id).await;
        markers.map_err(|error| mtls::describe_transport_error(&error))
    }

    /// Returns every marker in this worker's stores.
    pub(crate) async fn all_store_markers(&self, database_id: &str) -> Result<Vec<String>, String> {
        let markers = self.resources.store.all_markers(database_id).await;
        markers.map_err(|error| mtls::describe_transport_error(&error))
    }

    /// Expects the markers that the database has for this worker's folders.
    pub(crate) async fn recall_store_markers(&self) -> Result<(), history_db::Error> {
        self.resources.store.recall_markers(&self.resources.database).await
    }

    /// Notes the markers of this worker's folders in the database.
    pub(crate) async fn note_store_markers(&self) -> Result<(), history_db::Error> {
        self.resources.store.note_markers(&self.resources.database).await
    }

    /// Returns one of the markers that this worker's stores lack.
    pub(crate) async fn missing_store_marker(
        &self,
        markers: &[String],
    ) -> Result<Option<String>, String> {
        let missing = self.resources.store.missing_marker(markers).await;
        missing.map_err(|error| mtls::describe_transport_error(&error))
    }

    pub(crate) async fn run(
        &self,
        mut task: RecordingTask,
    ) -> Result<RecordingResult, RecordingError> {
        let Some(operation) = task.operation.take() else {
            let reason = "the worker does not support this recording task; upgrade the worker";
            return Err(RecordingError::Temporary(reason.to_owned()));
        };
        self.resources.check_master_keys(&task);
        Box::pin(self.recall_store_markers()).await?;

        let context = Arc::new(TaskContext::new(Arc::clone(&self.resources), task));
        let database = &self.resources.database;
        let tenant = context.tenant();
        let visibility = context.task.visibility.as_ref();

        let result = match Request::from(operation) {
            // Users' requests.
            Request::Search(search, responder) => {
                responder.reply(database.search_recordings(tenant, visibility, &search).await?)
            }
            Request::Get(id, responder) => {
                responder.reply(page_of(database.recording(tenant, visibility, id).await?))
            }
            Request::GetConverted(id, responder) => {
                responder.reply(page_of(Box::pin(conversion::describe(&context, id)).await?))
            }
            Request::Read(range, responder) if range.converted => {
                responder.reply(Box::pin(conversion::read(&context, &range)).await?)
            }
            Request::Read(range, responder) => {
                responder.reply(Box::pin(playback::read(&context, &range)).await?)
            }
            Request::Delete(id, responder) => {
                responder.reply(page_of(Box::pin(user_changes::delete(&context, id)).await?))
            }
            Request::ResolveQuarantine(decision, responder) => {
                responder.reply(Box::pin(quarantine::resolve(&context, &decision)).await?)
            }
            Request::DeleteTenant(_, responder) => {
                responder.reply(Box::pin(tenant_deletion::delete(&context)).await?)
            }
            Request::CompareRetention(comparison, responder) => {
                responder.reply(database.compare_retention(tenant, &comparison).await?)
            }
            Request::GetStatus(_, responder) => {
                require_manifests(&context).await?;
                let keys = manifest_jobs::key_fingerprint(&context);
                responder.reply(database.recording_status(tenant, &keys).await?)
            }

            // Legal holds. Setting a hold without a reason releases it.
            Request::SetLegalHold(change, responder) if !change.reason.is_empty() => {
                let held = Box::pin(user_changes::set_legal_hold(&context, &change)).await?;
                responder.reply((page_of(held), String::new()))
            }
            Request::SetLegalHold(change, responder) => {
                responder.reply(release_legal_hold(&context, &change).await?)
            }
            Request::ReleaseLegalHold(change, responder) => {
                responder.reply(release_legal_hold(&context, &change).await?)
            }
            Request::ListScopedHolds(_, responder) => {
                responder.reply(database.scoped_holds(tenant).await?)
            }
            Request::CreateScopedHold(hold, responder) => {
                responder.reply(Box::pin(scoped_holds::create(&context, &hold)).await?)
            }
            Request::ReleaseScopedHold(id, responder) => {
                let released = Box::pin(scoped_holds::release(&context, id)).await?;
                responder.reply(released.into_iter().collect())
            }
            Request::SyncScopedHolds(_, responder) => {
                Box::pin(scoped_holds::sync(&context)).await?;
                responder.reply(RecordingProgress::default())
            }

            // Keys.
            Request::CreateKey(version, responder) => {
                responder.reply(create_key(&context, version).await?)
            }
            Request::RewrapDataKeys(_, responder) => {
                responder.reply(key_rotation::rewrap_data_keys(&context).await?)
            }
            Request::RewrapPrivateKeys(_, responder) => {
                let master_keys = &self.resources.master_keys;
                let keys = context.task.keys.iter().map(|key| master_keys.rewrap_tenant_key(key));
                responder.reply(keys.collect::<Result<_, _>>()?)
            }
            Request::SyncKeys(_, responder) => {
                require_manifests(&context).await?;
                responder.reply(stored_keys::sync(&context).await?)
            }

            // Background work.
            Request::ListDue(_, responder) => {
                let due = database.due_recording_jobs(context.now_ms()).await?;
                let quarantined = database.quarantined_audio(context.now_ms()).await?;
                let tenants = due.tenants.iter().map(|tenant| tenant.display_name().to_owned());
                responder.reply((tenants.collect(), due.backlog, due.backlog_since_ms, quarantined))
            }
            Request::Process(_, responder) => responder.reply(self.jobs.process(&context).await?),
            Request::Expire(rules, responder) => responder.reply(expire(&context, &rules).await?),
            Request::ResumeErasures(cursor, responder) => {
                let resuming = database.resume_erasures(tenant, &cursor, context.now_ms());
                responder.reply(Box::pin(resuming).await?)
            }

            // Manifests.
            Request::RefreshManifests(_, responder) => {
                require_manifests(&context).await?;
                let keys = manifest_jobs::key_fingerprint(&context);
                let has_more = database.refresh_manifests(tenant, &keys).await?;
                responder.reply(RecordingProgress { has_more, ..RecordingProgress::default() })
            }
            Request::SyncErasures(_, responder) => {
                require_manifests(&context).await?;
                responder.reply(manifest_jobs::sync_erasures(&context).await?)
            }
            Request::Reindex(cursor, responder) => {
                require_manifests(&context).await?;
                responder.reply(Box::pin(reindex::oldest_first(&context, cursor)).await?)
            }
            Request::ReindexPeriod(period, responder) => {
                require_manifests(&context).await?;
                responder.reply(Box::pin(reindex::newest_first(&context, &period)).await?)
            }
        };
        Ok(result.into_inner())
    }
}

async fn require_manifests(context: &TaskContext) -> Result<(), RecordingError> {
    let reason = "recordings have no manifests yet; run `cordctl upgrade finish`";
    let has_manifests = context.has_manifests().await?;
    has_manifests.then_some(()).ok_or_else(|| RecordingError::Temporary(reason.to_owned()))
}

/// Creates a version of the tenant's key. Once recordings have manifests, the store keeps it too.
async fn create_key(context: &TaskContext, version: u32) -> Result<RecordingKey, RecordingError> {
    if context.has_manifests().await? {
        return stored_keys::create(context, version).await;
    }
    let master_keys = &context.resources.master_keys;
    Ok(master_keys.create_tenant_key(context.task.tenant_number, version, context.now_ms())?)
}

/// Returns the changed recording, if it exists, and the reason of the released hold.
async fn release_legal_hold(
    context: &TaskContext,
    change: &LegalHoldChange,
) -> Result<(RecordingPage, String), RecordingError> {
    let released = Box::pin(user_changes::release_legal_hold(context, change)).await?;
    let (recording, reason) = released.unzip();
    Ok((page_of(recording), reason.unwrap_or_default()))
}

/// Deletes a batch of expired recordings. After the last batch, it looks for stray chunks and
/// shared objects.
async fn expire(
    context: &TaskContext,
    rules: &RecordingExpiry,
) -> Result<RecordingProgress, RecordingError> {
    let (task, Resources { database, store, .. }) = (&context.task, &*context.resources);
    let mut progress =
        database.expire_recordings(context.tenant(), rules, context.now_ms()).await?;
    if !progress.has_more {
        match store.list_chunk_folders(task.tenant_number).await {
            Ok(folders) => {
                database.queue_stray_chunks(context.tenant(), &folders.recordings).await?;
                if folders.has_shared_objects {
                    shared_object_deletion::queue(context).await?;
                }
            }
            Err(error) => (progress.failed, progress.error) = (1, error.to_string()),
        }
    }
    Ok(progress)
}

fn page_of(recording: Option<CallRecording>) -> RecordingPage {
    RecordingPage { recordings: recording.into_iter().collect(), has_more: false }
}
