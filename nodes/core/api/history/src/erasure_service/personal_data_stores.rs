//! The stores that hold personal data. To add one, implement [`PersonalDataStore`] and list it in
//! [`all`].

use std::{collections::BTreeSet, fmt::Display, sync::Arc, time::Duration};

use api_types::worker_tasks::{WorkerTask, erasure, recordings};
use cluster_version::Feature;
use node::{
    acd_proto_conversion::id_to_hex, directory::Directory, grpc_metadata::call_with_timeout,
    task_dispatcher::WorkerTaskError, voicemail_store::ObjectStorePrefix,
};
use node_tasks::{
    erasure_replay::erase_from_database, history_gaps::has_unreported_gap,
    recording_archive::RecordingTasks,
};
use proto::v1::{
    AwaitTombstoneRequest, EraseCaller, EraseHistoryTask, ErasedCall, ErasureState, FoundCalls,
    RetainedRecording, StoreErasure, Tombstone, command, node_erasure_client::NodeErasureClient,
};
use tokio::time::timeout;
use tonic::{Code, Status, transport::Channel};

use super::{DataSubject, ErasureService, buffered_sms::BufferedSms};

/// The time limit for reading all of a node's records.
const SCAN_TIMEOUT: Duration = Duration::from_secs(3_600);
/// The time limit for one operation on the object store.
const OBJECT_STORE_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum number of calls or files that a report names.
pub(super) const NAMES_MAX: usize = 10;
/// The name of the history database in the report.
pub(super) const DATABASE: &str = "database";

/// A place that holds personal data.
#[tonic::async_trait]
pub(super) trait PersonalDataStore: Send + Sync {
    /// Returns the store's name in the report.
    fn name(&self) -> String;

    /// Searches for the person's data, and changes nothing.
    async fn find(&self, subject: &DataSubject) -> Result<Found, StoreError>;

    /// Erases the data. `tombstones` has the tenant's earlier erasures too, which this store may
    /// have missed, so erasing must be idempotent. The last one is the current erasure.
    async fn erase(
        &self,
        subject: &DataSubject,
        tombstones: &[Arc<Tombstone>],
    ) -> Result<(), StoreError>;
}

/// What a store holds about a person. Its calls and audio files are erased from all stores.
#[derive(Default)]
pub(super) struct Found {
    /// The number of items for the report.
    pub(super) count: usize,
    pub(super) calls: Vec<ErasedCall>,
    pub(super) audio_files: Vec<String>,
    /// The call recordings that a legal hold or the minimum retention period keeps.
    pub(super) kept_recordings: Vec<RetainedRecording>,
    /// The call ID of each call recording that the erasure deletes.
    pub(super) calls_of_deleted_recordings: Vec<u64>,
    /// The number of recordings whose caller is unknown, and may be the person.
    pub(super) quarantined_recordings: u64,
    /// True if the search stopped at its limit.
    pub(super) truncated: bool,
    /// True if the index lacks recordings that a reindex will bring back.
    pub(super) is_reindex_pending: bool,
}

impl Found {
    /// Returns why erasing what was found is not enough, and what to do.
    pub(super) fn omission(&self, is_tombstone_truncated: bool) -> Option<String> {
        if self.truncated || is_tombstone_truncated && !self.calls.is_empty() {
            let max = api_types::erasure::ERASED_CALLS_MAX;
            return Some(format!("one erasure covers {max} calls; repeat it for the rest"));
        }
        self.is_reindex_pending.then(|| {
            "the recordings that a restored database has lost are still being reindexed; repeat the \
             erasure when `cordctl recording status` shows no pending reindex"
                .to_owned()
        })
    }
}

/// Why a store has erased nothing, or not everything.
pub(super) enum StoreError {
    NotConfigured(&'static str),
    /// The cause, and what to do.
    Incomplete(String),
}

/// Returns the stores in the order in which they are erased. A node keeps audio while its voicemail
/// exists, and uploads audio to the object store while it has it.
pub(super) fn all<'a>(
    service: &'a ErasureService,
    subject: &DataSubject,
    conversations: Option<Box<dyn PersonalDataStore + 'a>>,
) -> Vec<Box<dyn PersonalDataStore + 'a>> {
    let mut stores: Vec<Box<dyn PersonalDataStore + 'a>> = Vec::new();
    if subject.has_number() {
        stores.push(Box::new(Voicemails(service)));
        stores.push(Box::new(StickyRouting(service)));
    }
    for (_, member) in service.querier.shards.members().all() {
        let channel = service.querier.shards.channels().channel(&member.endpoint);
        stores.push(Box::new(NodeDisk { id: member.id, client: NodeErasureClient::new(channel) }));
    }
    if subject.has_number() {
        stores.push(Box::new(VoicemailObjects(service)));
        stores.push(Box::new(BufferedSms(service)));
    }
    stores.extend(conversations);
    stores.push(Box::new(HistoryDatabase(service)));
    stores
}

/// Reports the person's calls that are in progress, if there are any.
pub(super) fn active_calls(subject: &DataSubject) -> Option<StoreErasure> {
    let calls = &subject.state.active_calls;
    let ids: Vec<String> = calls.iter().take(NAMES_MAX).map(|call| id_to_hex(*call)).collect();
    (!calls.is_empty()).then(|| StoreErasure {
        store: "active calls".to_owned(),
        state: ErasureState::Incomplete.into(),
        found: calls.len() as u64,
        detail: format!(
            "calls that are in progress or waiting for a callback are not erased ({}); repeat the \
             erasure when they have ended",
            ids.join(", ")
        ),
    })
}

impl From<FoundCalls> for Found {
    fn from(FoundCalls { calls, truncated }: FoundCalls) -> Self {
        Self { count: calls.len(), calls, truncated, ..Self::default() }
    }
}

pub(super) fn unavailable(cause: impl Display) -> StoreError {
    StoreError::Incomplete(format!(
        "not reached ({cause}); repeat the erasure when it is available"
    ))
}

async fn forget_caller(
    service: &ErasureService,
    subject: &DataSubject,
    command: EraseCaller,
) -> Result<(), StoreError> {
    if command == EraseCaller::default() {
        return Ok(());
    }
    let submitted =
        service.querier.submit(subject.tenant.number, command::Kind::ForgetCaller(command));
    submitted.await.map_err(|status| unavailable(status.message()))
}

/// The tenant's voicemails with their pending e-mails.
struct Voicemails<'a>(&'a ErasureService);

#[tonic::async_trait]
impl PersonalDataStore for Voicemails<'_> {
    fn name(&self) -> String {
        "voicemail".to_owned()
    }

    async fn find(&self, subject: &DataSubject) -> Result<Found, StoreError> {
        let count = subject.state.command.as_ref().map_or(0, |it| it.voicemails.len());
        Ok(Found { count, audio_files: subject.state.audio_files.clone(), ..Found::default() })
    }

    async fn erase(&self, subject: &DataSubject, _: &[Arc<Tombstone>]) -> Result<(), StoreError> {
        let voicemails = subject.state.command.clone().unwrap_or_default().voicemails;
        forget_caller(self.0, subject, EraseCaller { voicemails, ..Default::default() }).await
    }
}

/// The tenant's memory of each caller's last agent.
struct StickyRouting<'a>(&'a ErasureService);

#[tonic::async_trait]
impl PersonalDataStore for StickyRouting<'_> {
    fn name(&self) -> String {
        "sticky routing".to_owned()
    }

    async fn find(&self, subject: &DataSubject) -> Result<Found, StoreError> {
        let count = subject.state.command.as_ref().map_or(0, |it| it.sticky_entries.len());
        Ok(Found { count, ..Found::default() })
    }

    async fn erase(&self, subject: &DataSubject, _: &[Arc<Tombstone>]) -> Result<(), StoreError> {
        let sticky_entries = subject.state.command.clone().unwrap_or_default().sticky_entries;
        forget_caller(self.0, subject, EraseCaller { sticky_entries, ..Default::default() }).await
    }
}

/// One node's records, its cache of ended calls and its audio files.
struct NodeDisk {
    id: String,
    client: NodeErasureClient<Channel>,
}

fn node_error(status: &Status) -> StoreError {
    // Any other code comes from the connection, and its text means nothing to a user.
    let is_answer = matches!(status.code(), Code::Internal | Code::DeadlineExceeded);
    let cause = if is_answer { status.message() } else { "the node is down" };
    StoreError::Incomplete(format!(
        "not reached ({cause}); when it is back, the node erases what the other stores found; \
         repeat the erasure then to confirm this"
    ))
}

#[tonic::async_trait]
impl PersonalDataStore for NodeDisk {
    fn name(&self) -> String {
        format!("node {}", self.id)
    }

    async fn find(&self, subject: &DataSubject) -> Result<Found, StoreError> {
        if !subject.has_number() {
            return Ok(Found::default());
        }
        let mut client = self.client.clone();
        let found =
            call_with_timeout(SCAN_TIMEOUT, client.find_calls(subject.search.clone())).await;
        found.map(Found::from).map_err(|status| node_error(&status))
    }

    async fn erase(&self, _: &DataSubject, all: &[Arc<Tombstone>]) -> Result<(), StoreError> {
        let request = AwaitTombstoneRequest { id: all.last().map_or(0, |it| it.id) };
        let mut client = self.client.clone();
        let applied = call_with_timeout(SCAN_TIMEOUT, client.await_tombstone(request)).await;
        applied.map(drop).map_err(|status| node_error(&status))
    }
}

/// The voicemail audio in the object store.
struct VoicemailObjects<'a>(&'a ErasureService);

impl VoicemailObjects<'_> {
    async fn own_folder(&self) -> Result<ObjectStorePrefix, StoreError> {
        let folder = self.0.querier.shards.queries().read_local_directory(ObjectStorePrefix::of);
        folder.await.flatten().ok_or_else(|| unavailable("this node is overloaded"))
    }

    /// Returns the wanted files that a folder contains.
    async fn stored(
        &self,
        folder: &ObjectStorePrefix,
        wanted: &BTreeSet<String>,
    ) -> Result<BTreeSet<String>, StoreError> {
        if wanted.is_empty() {
            return Ok(BTreeSet::new());
        }
        let listing = timeout(OBJECT_STORE_TIMEOUT, self.0.audio_store.object_store.list(folder));
        let listing = listing.await.unwrap_or(Err(WorkerTaskError::TimedOut));
        Ok(wanted & &listing.map_err(unavailable)?.names())
    }
}

#[tonic::async_trait]
impl PersonalDataStore for VoicemailObjects<'_> {
    fn name(&self) -> String {
        "object store".to_owned()
    }

    async fn find(&self, subject: &DataSubject) -> Result<Found, StoreError> {
        if !self.0.audio_store.object_store.is_enabled() {
            return Err(StoreError::NotConfigured("voicemail audio is kept on the nodes"));
        }
        let wanted = subject.state.audio_files.iter().cloned().collect();
        let count = self.stored(&self.own_folder().await?, &wanted).await?.len();
        Ok(Found { count, ..Found::default() })
    }

    async fn erase(&self, subject: &DataSubject, all: &[Arc<Tombstone>]) -> Result<(), StoreError> {
        let mut erased: BTreeSet<String> =
            all.iter().flat_map(|it| &it.audio_files).cloned().collect();
        if !erased.is_empty() {
            let in_use = self.0.audio_of_others(subject).await;
            erased = &erased - &in_use.map_err(|status| unavailable(status.message()))?;
        }
        let (folder, store) = (self.own_folder().await?, &self.0.audio_store.object_store);
        for name in self.stored(&folder, &erased).await? {
            let removed = timeout(OBJECT_STORE_TIMEOUT, store.remove(&folder, &name)).await;
            removed.unwrap_or(Err(WorkerTaskError::TimedOut)).map_err(unavailable)?;
        }
        let shared = self.stored(&ObjectStorePrefix::SHARED, &erased).await?;
        if shared.is_empty() {
            return Ok(());
        }
        let names: Vec<String> = shared.into_iter().take(NAMES_MAX).collect();
        Err(StoreError::Incomplete(format!(
            "an earlier release stored audio in the top-level folder, which other clusters may \
             share; delete these objects yourself and repeat the erasure: {}",
            names.join(", ")
        )))
    }
}

/// The SQL database, including call recordings with their store, the webhook outbox and the delivery log.
struct HistoryDatabase<'a>(&'a ErasureService);

impl HistoryDatabase<'_> {
    /// Writes the deletion markers of the erased recordings, and removes external parties from
    /// manifests. If that fails, the recordings' jobs do it when the store is back.
    async fn erase_from_recording_store(&self, subject: &DataSubject) -> Result<(), StoreError> {
        let (shards, dispatcher) = (self.0.querier.shards.clone(), self.0.dispatcher.clone());
        let name = subject.tenant.tenant_name().into_owned();
        let read = move |directory: &Directory| {
            (directory.cluster_version(), directory.recording_tenant(name.as_ref()))
        };
        let local = shards.queries().read_local_directory(read).await;
        let Some((cluster_version, Some(tenant))) = local else {
            return Err(unavailable("this node is overloaded"));
        };
        if !Feature::DatabaseJournal.is_enabled(cluster_version)
            || self
                .run(erasure::CountPendingRecordings(tenant.name.display_name().to_owned()))
                .await?
                == 0
        {
            return Ok(());
        }

        let tasks = RecordingTasks { shards, dispatcher };
        let not_reached = |cause: String| {
            StoreError::Incomplete(format!(
                "the recording store was not updated ({cause}); repeat the erasure when it is available"
            ))
        };
        loop {
            let batch = tasks.run_for(&tenant, None, recordings::SyncErasures(true)).await;
            match batch.map_err(|error| not_reached(error.to_string()))? {
                progress if progress.failed > 0 => return Err(not_reached(progress.error)),
                progress if progress.has_more => {}
                _ => return Ok(()),
            }
        }
    }

    async fn run<T: WorkerTask<Context = EraseHistoryTask>>(
        &self,
        step: T,
    ) -> Result<T::Output, StoreError> {
        self.0.dispatcher.run(step).await.map_err(database_error)
    }
}

fn database_error(error: WorkerTaskError) -> StoreError {
    match error {
        WorkerTaskError::NotConfigured(_) => {
            StoreError::NotConfigured("the cluster has no history database")
        }
        error => unavailable(error),
    }
}

#[tonic::async_trait]
impl PersonalDataStore for HistoryDatabase<'_> {
    fn name(&self) -> String {
        DATABASE.to_owned()
    }

    async fn find(&self, subject: &DataSubject) -> Result<Found, StoreError> {
        if !subject.has_number() {
            return Ok(Found::default());
        }
        let ErasureService { querier, dispatcher, .. } = self.0;
        let has_gap =
            has_unreported_gap(&querier.shards, dispatcher).await.map_err(database_error)?;

        let mut result = self.run(erasure::Find(subject.search.clone())).await?;
        // A worker of the previous release returns only the IDs of the recordings with a legal hold.
        if result.kept_recordings.is_empty() {
            let held = |id: &u64| RetainedRecording { id: *id, ..RetainedRecording::default() };
            result.kept_recordings = result.held_recordings.iter().map(held).collect();
        }
        let found = Found::from(result.found.unwrap_or_default());
        Ok(Found {
            count: found.count + result.campaign_contacts as usize,
            kept_recordings: result.kept_recordings,
            quarantined_recordings: result.quarantined_recordings,
            is_reindex_pending: has_gap || result.is_reindex_pending,
            calls_of_deleted_recordings: result.calls_of_deleted_recordings,
            ..found
        })
    }

    async fn erase(&self, subject: &DataSubject, all: &[Arc<Tombstone>]) -> Result<(), StoreError> {
        let calls: Vec<ErasedCall> = all.iter().flat_map(|it| &it.calls).copied().collect();
        erase_from_database(&self.0.dispatcher, subject.tenant.tenant_name(), &calls)
            .await
            .map_err(database_error)?;
        if subject.has_number() {
            self.run(erasure::EraseCampaignContacts(subject.search.clone())).await?;
        }
        self.run(erasure::Vacuum(true)).await?;
        self.erase_from_recording_store(subject).await
    }
}
