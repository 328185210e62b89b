//! The `Erasure` gRPC service, which erases a person's data from every store, and the `NodeErasure`
//! service, through which it reaches the nodes' disks.
//!
//! An erasure searches all stores, commits what it found as one tombstone, and then lets each store
//! erase. The tombstone comes first, because a call can no longer be found by its number once one
//! store has erased it. `personal_data_stores.rs` lists the stores.

mod buffered_sms;
mod conversations;
mod number_search;
mod personal_data_stores;
mod recording_report;
mod spooled_sms;

use std::{collections::BTreeSet, sync::Arc};

use api_types::{
    TenantName,
    erasure::{ERASED_CALLS_MAX, merge_calls},
};
use cluster_version::Feature;
use futures::future::join_all;
use node::{
    audio_store::AudioStore, local_erasure::LocalErasure, monotonic_clock::now_us,
    task_dispatcher::TaskDispatcher,
};
use node_api::{
    access_control::TenantAccessLevel,
    cluster_querier::ClusterQuerier,
    feature_gates::{VersionedFeature, require_feature},
    idempotency_layer::ErasureReport,
    tenant_scope::TenantScope,
};
use proto::v1::{
    AwaitTombstoneReply, AwaitTombstoneRequest, CallerData, Document, EraseConversationRequest,
    EraseConversations, ErasureReply, ErasureRequest, ErasureState, FoundCalls,
    GetDocumentsRequest, NumberSearch, StoreErasure, TenantRow, Tombstone, directory_entry,
    document, erasure_server, node_erasure_server, peer_query_reply::PeerQueryResult,
    peer_query_request::PeerQuery,
};
use tokio::task::spawn_blocking;
use tonic::{Request, Response, Status};

use conversations::Conversations;
use number_search::ResolvedNumber;
use personal_data_stores::{Found, PersonalDataStore, StoreError};
use recording_report::RecordingReport;

/// The copies of personal data that no erasure reaches.
const REMAINING: [&str; 9] = [
    "Backups of the cluster and of the database that were made earlier. A restored database is \
     erased again for 35 days; after restoring the cluster too, repeat the erasure.",
    "Raft logs and snapshots, until they are compacted, and freed disk space on the nodes and the \
     database server, until it is reused.",
    "The audit chain, which cannot be changed. It records this erasure without the number.",
    "Earlier versions of configuration documents, in the configuration history.",
    "The audio of voicemails that were deleted or discarded earlier, for up to a day after they \
     were recorded.",
    "The encrypted audio of erased call recordings, until a worker has deleted it from the \
     recording store, and the chunks in the gateways' spools.",
    "The recordings of other people's calls in which the person took part or was mentioned, and \
     those that were released from quarantine, whose callers are unknown.",
    "SIP traces in the gateways' memory, until newer calls replace them.",
    "Copies outside the cluster, such as e-mails and webhooks that were already sent.",
];

/// What also remains if the person may have conversations.
const REMAINING_MESSAGES: [&str; 2] = [
    "E-mails in the inboxes' mailboxes, which Cordboard never changes and does not import again.",
    "Other people's conversations that mention, quote or were copied to the person.",
];

/// The implementation of the `Erasure` and `NodeErasure` gRPC services.
#[derive(Clone)]
pub(crate) struct ErasureService {
    querier: ClusterQuerier,
    audio_store: AudioStore,
    dispatcher: TaskDispatcher,
    local: LocalErasure,
}

/// The person whose data is erased.
struct DataSubject {
    tenant: TenantRow,
    search: NumberSearch,
    /// What the tenant's replicated state holds about the person.
    state: CallerData,
}

impl DataSubject {
    /// Returns false for a person who is known only by their conversations.
    fn has_number(&self) -> bool {
        !self.search.number.is_empty()
    }
}

/// An erasure drops the stored responses of its tenant, but a retry gets its own without the numbers.
fn repeatable_response(report: ErasureReply) -> Response<ErasureReply> {
    let anonymous =
        ErasureReply { number: String::new(), linked_numbers: Vec::new(), ..report.clone() };
    let mut response = Response::new(report);
    response.extensions_mut().insert(ErasureReport::new(&anonymous));
    response
}

#[async_macros::grpc_service]
impl erasure_server::Erasure for ErasureService {
    async fn forget(
        &self,
        request: Request<ErasureRequest>,
    ) -> Result<Response<ErasureReply>, Status> {
        let scope = TenantScope::of(&request)?;
        TenantAccessLevel::of(&request).require_whole_tenant("the tenant's personal data")?;
        let report = Box::pin(self.erase_person(&scope, request.into_inner(), false)).await?;
        Ok(repeatable_response(report))
    }

    async fn erase_conversation(
        &self,
        request: Request<EraseConversationRequest>,
    ) -> Result<Response<ErasureReply>, Status> {
        let scope = TenantScope::of(&request)?;
        TenantAccessLevel::of(&request).require_whole_tenant("erasing a conversation")?;
        let conversation = request.get_ref().conversation_id;
        if conversation == 0 {
            return Err(Status::invalid_argument("conversation_id is missing"));
        }
        let request = ErasureRequest { conversation, ..ErasureRequest::default() };
        Box::pin(self.erase_person(&scope, request, true)).await.map(repeatable_response)
    }
}

#[async_macros::grpc_service]
impl node_erasure_server::NodeErasure for ErasureService {
    async fn find_calls(
        &self,
        request: Request<NumberSearch>,
    ) -> Result<Response<FoundCalls>, Status> {
        let found = self.local.find(request.into_inner()).await;
        found.map(Response::new).map_err(|error| Status::internal(format!("{error:#}")))
    }

    async fn await_tombstone(
        &self,
        request: Request<AwaitTombstoneRequest>,
    ) -> Result<Response<AwaitTombstoneReply>, Status> {
        let applied = self.local.wait_for(request.into_inner().id).await;
        applied.map_err(|error| Status::internal(format!("{error:#}")))?;
        Ok(Response::new(AwaitTombstoneReply {}))
    }
}

impl ErasureService {
    pub(crate) fn new(
        audio_store: AudioStore,
        dispatcher: TaskDispatcher,
        local: LocalErasure,
    ) -> Self {
        let shards = audio_store.shards.clone();
        Self { querier: ClusterQuerier { shards }, audio_store, dispatcher, local }
    }

    /// Erases the person's conversations, and the data of each of their phone numbers. With
    /// `is_exact`, it erases only the request's conversation.
    async fn erase_person(
        &self,
        scope: &TenantScope,
        request: ErasureRequest,
        is_exact: bool,
    ) -> Result<ErasureReply, Status> {
        if self.dispatcher.is_rehearsal() && !request.dry_run {
            let why = "this cluster is a rehearsal, which deletes nothing; use --dry-run";
            return Err(Status::failed_precondition(why));
        }

        let selection = conversations::selection(&request)?;
        let directory = self.querier.documents(GetDocumentsRequest::default()).await?;
        require_feature(directory.rules, VersionedFeature("erasure", Feature::Erasure))?;
        let Ok([tenant]) = <[TenantRow; 1]>::try_from(scope.filter(directory.tenants)?) else {
            return Err(Status::invalid_argument(
                "the cluster has several tenants, and an erasure covers one; select it with --tenant",
            ));
        };
        let (name, documents) = (tenant.tenant_name(), Arc::new(directory.documents));

        let mut numbers = Vec::new();
        let selection = if let Some(selection) = selection {
            let feature = VersionedFeature("erasure without a number", Feature::Conversations);
            require_feature(directory.rules, feature)?;
            if is_exact {
                let feature =
                    VersionedFeature("erasing one conversation", Feature::ConversationTurns);
                require_feature(directory.rules, feature)?;
            }
            EraseConversations { is_exact, ..selection }
        } else {
            // The error must not quote the input, because it is written to the audit log.
            let resolved = resolve(request.number, name, &documents).await?.ok_or_else(|| {
                Status::invalid_argument(
                    "this is not a phone number; give 3 to 21 digits, preferably in international \
                     format with a leading +",
                )
            })?;
            let selection = conversations::of_number(&resolved.search.number);
            numbers.push(resolved);
            selection
        };
        let number = numbers.first().map(|it| it.search.number.clone()).unwrap_or_default();

        // The report of a tenant that has only calls does not mention conversations.
        let is_inbox = |it: &Document| matches!(it.kind, Some(document::Kind::Inbox(_)));
        let has_inbox = documents.iter().any(|it| it.tenant == name.wire_name() && is_inbox(it));
        let mut conversations = None;
        if Feature::Conversations.is_enabled(directory.rules) {
            let found = Conversations::search(self, name, selection).await;
            conversations =
                Some(found).filter(|it| has_inbox || numbers.is_empty() || !it.is_empty());
        }
        let mut linked_numbers =
            conversations.as_ref().map_or_else(Vec::new, |it| it.phone_numbers().to_vec());
        linked_numbers.retain(|linked| *linked != number);
        for linked in &linked_numbers {
            numbers.extend(resolve(linked.clone(), name, &documents).await?);
        }
        if numbers.is_empty() {
            let search =
                NumberSearch { tenant: name.wire_name().to_owned(), ..NumberSearch::default() };
            numbers.push(ResolvedNumber { search, documents: Vec::new(), warning: String::new() });
        }

        let of_messages = REMAINING_MESSAGES.iter().filter(|_| conversations.is_some());
        let remaining = REMAINING.iter().chain(of_messages).map(|it| (*it).to_owned()).collect();
        let tenant_name = tenant.name.clone();
        let mut report = ErasureReply {
            tenant: tenant_name,
            number,
            linked_numbers,
            remaining,
            ..Default::default()
        };

        // The conversations go last, because only they link the numbers.
        while let Some(ResolvedNumber { search, documents, warning }) = numbers.pop() {
            let subject = self.subject(tenant.clone(), search).await?;
            let conversations = conversations.take_if(|_| numbers.is_empty());
            let conversations = conversations.map(|it| Box::new(it) as Box<dyn PersonalDataStore>);
            let (stores, recordings) = self.erase(&subject, conversations, request.dry_run).await?;
            add_stores(&mut report.stores, stores);
            report.documents.extend(documents);
            report.deleted_recordings += recordings.deleted;
            report.kept_recordings.extend(recordings.kept);
            report.warning = warning;
        }
        report.complete = report.stores.iter().all(|it| it.state() != ErasureState::Incomplete);
        Ok(report)
    }

    /// Asks the tenant's shard what it holds about a number.
    async fn subject(
        &self,
        tenant: TenantRow,
        search: NumberSearch,
    ) -> Result<DataSubject, Status> {
        let state = if search.number.is_empty() {
            CallerData { at_ms: now_us() / 1_000, ..CallerData::default() }
        } else {
            let query = PeerQuery::CallerData(search.clone());
            let PeerQueryResult::CallerData(state) =
                self.querier.query(tenant.number, query).await?
            else {
                return Err(Status::internal("the shard leader returned an unexpected response"));
            };
            state
        };
        Ok(DataSubject { tenant, search: NumberSearch { until_ms: state.at_ms, ..search }, state })
    }

    async fn erase<'a>(
        &'a self,
        subject: &DataSubject,
        conversations: Option<Box<dyn PersonalDataStore + 'a>>,
        dry_run: bool,
    ) -> Result<(Vec<StoreErasure>, RecordingReport), Status> {
        // Messages move from the spool to the database, so the spool is searched and erased first.
        let mut stores = Vec::from_iter(Box::pin(spooled_sms::search(self, subject)).await);
        stores.extend(personal_data_stores::all(self, subject, conversations));

        let searches = join_all(stores.iter().map(|store| store.find(subject))).await;
        let found: Vec<&Found> = searches.iter().flatten().collect();
        let recordings = RecordingReport::new(&found, &subject.state.active_calls);
        let (tombstone, is_truncated) = self.tombstone(subject, &found).await?;
        let tombstones = if dry_run { Vec::new() } else { self.commit(tombstone).await? };
        let mut reports = Vec::new();
        for (store, search) in stores.iter().zip(searches) {
            let count = search.as_ref().map_or(0, |found| found.count as u64);
            let omission = search.as_ref().ok().and_then(|it| it.omission(is_truncated));
            let result = match search {
                Ok(_) if dry_run => Ok(ErasureState::Searched),
                Ok(_) => store.erase(subject, &tombstones).await.map(|()| ErasureState::Erased),
                Err(error) => Err(error),
            };
            let (state, detail) = match result {
                Ok(state) => {
                    omission.map_or((state, String::new()), |why| (ErasureState::Incomplete, why))
                }
                Err(StoreError::NotConfigured(why)) => (ErasureState::NotConfigured, why.into()),
                Err(StoreError::Incomplete(why)) => (ErasureState::Incomplete, why),
            };
            let (store, state) = (store.name(), state.into());
            reports.push(StoreErasure { store, state, found: count, detail });
        }
        let database = reports.iter().find(|report| report.store == personal_data_stores::DATABASE);
        let state = database.map_or(ErasureState::Incomplete, StoreErasure::state);
        reports.extend(recordings.rows(state));
        reports.extend(personal_data_stores::active_calls(subject));
        Ok((reports, recordings))
    }

    /// Combines what the stores found. The flag is true if there were too many calls.
    async fn tombstone(
        &self,
        subject: &DataSubject,
        found: &[&Found],
    ) -> Result<(Tombstone, bool), Status> {
        let mut calls = merge_calls(found.iter().flat_map(|it| &it.calls).copied().collect());
        // An active call is left alone, so that a later erasure still finds it by its number.
        calls.retain(|call| !subject.state.active_calls.contains(&call.call));
        let is_truncated = calls.len() > ERASED_CALLS_MAX;
        calls.truncate(ERASED_CALLS_MAX);
        let mut audio_files: BTreeSet<String> =
            found.iter().flat_map(|it| &it.audio_files).cloned().collect();
        if !audio_files.is_empty() {
            audio_files = &audio_files - &self.audio_of_others(subject).await?;
        }
        let id = getrandom::u64()
            .map_err(|_| Status::internal("cannot get random bytes from the operating system"))?;
        let tombstone = Tombstone {
            id: (id >> 1) | 1,
            tenant: subject.search.tenant.clone(),
            at_ms: subject.state.at_ms,
            calls,
            audio_files: audio_files.into_iter().collect(),
            is_whole_tenant: false,
        };
        Ok((tombstone, is_truncated))
    }

    /// Returns the audio files of all other voicemails. Files are named by their content, so
    /// identical recordings share one, even across tenants.
    async fn audio_of_others(&self, subject: &DataSubject) -> Result<BTreeSet<String>, Status> {
        let own: BTreeSet<_> = subject.state.command.iter().flat_map(|it| &it.voicemails).collect();
        let all = self.querier.voicemails(&TenantScope::CLUSTER).await?.into_iter();
        let others =
            all.filter(|(row, it)| row.number != subject.tenant.number || !own.contains(&it.id));
        Ok(others.flat_map(|(_, voicemail)| voicemail.sounds).collect())
    }

    /// Commits a tombstone, and returns all of its tenant's tombstones up to that one.
    async fn commit(&self, tombstone: Tombstone) -> Result<Vec<Arc<Tombstone>>, Status> {
        let id = tombstone.id;
        let entry = directory_entry::Kind::AddTombstone(tombstone);
        self.querier.commit(entry).await?;
        self.local.tombstones_until(id).await.map_err(|error| {
            Status::unavailable(format!("the erasure is incomplete: {error}; repeat it"))
        })
    }
}

/// Interprets a number by a tenant's dialling rules. Returns `None` if it is not a phone number.
async fn resolve(
    number: String,
    tenant: TenantName<&str>,
    documents: &Arc<Vec<Document>>,
) -> Result<Option<ResolvedNumber>, Status> {
    let (tenant, documents) = (tenant.into_owned(), Arc::clone(documents));
    let resolved =
        spawn_blocking(move || number_search::resolve(&number, tenant.as_ref(), &documents));
    resolved.await.map_err(|_| Status::unavailable("the node is stopping"))
}

/// Adds the results for another number to a report, in which each store has one row.
fn add_stores(report: &mut Vec<StoreErasure>, stores: Vec<StoreErasure>) {
    for store in stores {
        match report.iter_mut().find(|row| row.store == store.store) {
            Some(row) if row.state() == ErasureState::Incomplete => row.found += store.found,
            Some(row) => *row = StoreErasure { found: row.found + store.found, ..store },
            None => report.push(store),
        }
    }
}
