//! The `Erasure` gRPC service, which erases a person's data from every store, and the `NodeErasure`
//! service, through which it reaches the nodes' disks.
//!
//! An erasure searches all stores, commits what it found as one tombstone, and then lets each store
//! erase. The tombstone comes first, because a call can no longer be found by its number once one
//! store has erased it. `personal_data_stores.rs` lists the stores.

mod buffered_sms;
mod number_search;
mod personal_data_stores;
mod recording_report;

use std::{collections::BTreeSet, sync::Arc};

use api_types::erasure::{ERASED_CALLS_MAX, merge_calls};
use cluster_version::Feature;
use futures::future::join_all;
use proto::v1::{
    AwaitTombstoneReply, AwaitTombstoneRequest, CallerData, ErasureReply, ErasureRequest,
    ErasureState, FoundCalls, GetDocumentsRequest, NumberSearch, StoreErasure, TenantRow,
    Tombstone, directory_entry, erasure_server, node_erasure_server,
    peer_query_reply::PeerQueryResult, peer_query_request::PeerQuery,
};
use tokio::task::spawn_blocking;
use tonic::{Request, Response, Status};

use super::{
    access_control::TenantAccessLevel,
    cluster_querier::ClusterQuerier,
    config_change::{VersionedFeature, require_feature},
    idempotency_layer::ErasureReport,
    tenant_scope::TenantScope,
    voicemail_service::VoicemailService,
};
use crate::{
    audio_store::AudioStore, local_erasure::LocalErasure, task_dispatcher::TaskDispatcher,
};
use number_search::ResolvedNumber;
use personal_data_stores::{Found, StoreError};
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
    "The recordings of other people's calls in which the person took part or was mentioned.",
    "SIP traces in the gateways' memory, until newer calls replace them.",
    "Copies outside the cluster, such as e-mails and webhooks that were already sent.",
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

#[tonic::async_trait]
impl erasure_server::Erasure for ErasureService {
    async fn forget(
        &self,
        request: Request<ErasureRequest>,
    ) -> Result<Response<ErasureReply>, Status> {
        let scope = TenantScope::of(&request)?;
        TenantAccessLevel::of(&request).require_whole_tenant("the tenant's personal data")?;
        let ErasureRequest { number, dry_run } = request.into_inner();
        let (tenant, resolved) = self.resolve(&scope, number).await?;
        let ResolvedNumber { search, documents, warning } = resolved;
        let PeerQueryResult::CallerData(state) =
            self.querier.query(tenant.number, PeerQuery::CallerData(search.clone())).await?
        else {
            return Err(Status::internal("the shard leader returned an unexpected response"));
        };
        let search = NumberSearch { until_ms: state.at_ms, ..search };
        let subject = DataSubject { tenant, search, state };
        let (stores, recordings) = self.erase(&subject, dry_run).await?;
        let report = ErasureReply {
            tenant: subject.tenant.name,
            number: String::new(),
            complete: stores.iter().all(|store| store.state() != ErasureState::Incomplete),
            stores,
            documents,
            remaining: REMAINING.map(str::to_owned).into(),
            warning,
            deleted_recordings: recordings.deleted,
            kept_recordings: recordings.kept,
        };
        let without_number = ErasureReport::new(&report);
        let mut response = Response::new(ErasureReply { number: subject.search.number, ..report });
        response.extensions_mut().insert(without_number);
        Ok(response)
    }
}

#[tonic::async_trait]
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

    /// Selects the one tenant in scope, and interprets the number by its dialling rules.
    async fn resolve(
        &self,
        scope: &TenantScope,
        number: String,
    ) -> Result<(TenantRow, ResolvedNumber), Status> {
        let directory = self.querier.documents(GetDocumentsRequest::default()).await?;
        require_feature(directory.rules, VersionedFeature("erasure", Feature::Erasure))?;
        let Ok([tenant]) = <[TenantRow; 1]>::try_from(scope.filter(directory.tenants)?) else {
            return Err(Status::invalid_argument(
                "the cluster has several tenants, and an erasure covers one; select it with --tenant",
            ));
        };
        let (name, documents) = (tenant.tenant_name().wire_name().to_owned(), directory.documents);
        let resolved = spawn_blocking(move || number_search::resolve(&number, name, &documents));
        let resolved = resolved.await.map_err(|_| Status::unavailable("the node is stopping"))?;
        // The error must not quote the input, because it is written to the audit log.
        let resolved = resolved.ok_or_else(|| {
            Status::invalid_argument(
                "this is not a phone number; give 3 to 21 digits, preferably in international \
                 format with a leading +",
            )
        })?;
        Ok((tenant, resolved))
    }

    async fn erase(
        &self,
        subject: &DataSubject,
        dry_run: bool,
    ) -> Result<(Vec<StoreErasure>, RecordingReport), Status> {
        let stores = personal_data_stores::all(self);
        let searches = join_all(stores.iter().map(|store| store.find(subject))).await;
        let found: Vec<&Found> = searches.iter().flatten().collect();
        let recordings = RecordingReport::new(&found, &subject.state.active_calls);
        let (tombstone, is_truncated) = self.tombstone(subject, &found).await?;
        let tombstones = if dry_run { Vec::new() } else { self.commit(tombstone).await? };
        let mut reports = Vec::new();
        for (store, search) in stores.iter().zip(searches) {
            let count = search.as_ref().map_or(0, |found| found.count as u64);
            let has_more = search
                .as_ref()
                .is_ok_and(|it| it.truncated || is_truncated && !it.calls.is_empty());
            let result = match search {
                Ok(_) if dry_run => Ok(ErasureState::Searched),
                Ok(_) => store.erase(subject, &tombstones).await.map(|()| ErasureState::Erased),
                Err(error) => Err(error),
            };
            let (state, detail) = match result {
                Ok(_) if has_more => (
                    ErasureState::Incomplete,
                    format!("one erasure covers {ERASED_CALLS_MAX} calls; repeat it for the rest"),
                ),
                Ok(state) => (state, String::new()),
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
        };
        Ok((tombstone, is_truncated))
    }

    /// Returns the audio files of all other voicemails. Files are named by their content, so
    /// identical recordings share one, even across tenants.
    async fn audio_of_others(&self, subject: &DataSubject) -> Result<BTreeSet<String>, Status> {
        let own: BTreeSet<_> = subject.state.command.iter().flat_map(|it| &it.voicemails).collect();
        let all = VoicemailService::new(self.audio_store.clone()).all().await?.into_iter();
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
