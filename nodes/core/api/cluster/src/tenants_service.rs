//! The `Tenants` gRPC service, which previews, schedules and cancels the deletion of a tenant. It runs
//! on the directory's leader, so that a client sees its own change (ADR 0169).

use std::sync::Arc;

use cluster_version::Feature;
use config::{DocumentKind, DocumentStore};
use node::{
    directory::Directory,
    grpc_metadata::forwarded_not_leader_status,
    monotonic_clock::now_ms,
    rbac::requester_name,
    shard_router::{ELECTION_WAIT, ShardRouter},
    task_dispatcher::TaskDispatcher,
};
use node_api::{
    audit_records::sanitise,
    cluster_querier::ClusterQuerier,
    feature_gates::{VersionedFeature, require_cluster_feature},
    grpc_errors::{database_status, not_found_status},
    request_times::RequestTimes,
};
use node_tasks::tenant_deletion::DeletionCheck;
use proto::v1::{
    CancelTenantDeletionReply, CancelTenantDeletionRequest, ChangeTenantDeletion,
    DeleteTenantRequest, DeletedTenant, ListTenantDeletionsRequest, TenantDeletion,
    TenantDeletionList, TenantDeletionPreview, TenantRow, TenantStore, TotalsRequest,
    change_tenant_deletion::Step, directory_entry::Kind, peer_query_reply::PeerQueryResult,
    peer_query_request::PeerQuery, tenants_client::TenantsClient, tenants_server::Tenants,
};
use tonic::{Request, Response, Status};

const FEATURE: VersionedFeature = VersionedFeature("deleting a tenant", Feature::TenantDeletion);
const GRACE_PERIOD_DEFAULT_MS: u64 = 30 * 86_400_000;
const LISTED_NUMBERS_MAX: usize = 100;

/// The implementation of the `Tenants` gRPC service.
pub(crate) struct TenantsService {
    querier: ClusterQuerier,
    dispatcher: TaskDispatcher,
}

#[async_macros::grpc_service]
impl Tenants for TenantsService {
    async fn delete_tenant(
        &self,
        mut request: Request<DeleteTenantRequest>,
    ) -> Result<Response<TenantDeletionPreview>, Status> {
        request.get_mut().by = sanitise(&requester_name(&request, &request.get_ref().by));
        let shards = &self.querier.shards;
        require_cluster_feature(shards, FEATURE).await?;

        let local = |request| async { Box::pin(self.schedule(request)).await.map(Response::new) };
        let remote = |channel, request| async move {
            TenantsClient::new(channel).delete_tenant(request).await
        };
        shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }

    async fn cancel_tenant_deletion(
        &self,
        request: Request<CancelTenantDeletionRequest>,
    ) -> Result<Response<CancelTenantDeletionReply>, Status> {
        require_cluster_feature(&self.querier.shards, FEATURE).await?;
        let CancelTenantDeletionRequest { name, .. } = request.into_inner();
        self.commit(name, String::new(), Step::Cancel(true)).await?;
        Ok(Response::new(CancelTenantDeletionReply {}))
    }

    async fn list_tenant_deletions(
        &self,
        request: Request<ListTenantDeletionsRequest>,
    ) -> Result<Response<TenantDeletionList>, Status> {
        let shards = &self.querier.shards;
        // A leader of the previous release would not know the service, and has deleted nothing.
        if require_cluster_feature(shards, FEATURE).await.is_err() {
            return Ok(Response::new(TenantDeletionList::default()));
        }
        let local = |_| async { Box::pin(self.list()).await.map(Response::new) };
        let remote = |channel, request| async move {
            TenantsClient::new(channel).list_tenant_deletions(request).await
        };
        shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }
}

impl TenantsService {
    pub(crate) const fn new(shards: ShardRouter, dispatcher: TaskDispatcher) -> Self {
        Self { querier: ClusterQuerier { shards }, dispatcher }
    }

    async fn schedule(
        &self,
        request: DeleteTenantRequest,
    ) -> Result<TenantDeletionPreview, Status> {
        let DeleteTenantRequest { name, dry_run, delete_at_ms, delete_at, by } = request;
        let wanted = name.clone();
        let (mut check, documents, api_tokens) =
            self.read(move |it| find_tenant(it, &wanted)).await??;

        let times = RequestTimes::new(&self.querier.shards, api_types::TenantName::DEFAULT);
        let at_ms = match times.future("delete_at", &delete_at, delete_at_ms).await? {
            0 if check.row.delete_at_ms > 0 => check.row.delete_at_ms,
            0 => now_ms() + GRACE_PERIOD_DEFAULT_MS,
            at_ms if at_ms > now_ms() => at_ms,
            _ => {
                return Err(Status::invalid_argument(
                    "delete_at: the time has passed; use a time such as +30d",
                ));
            }
        };
        let state = if dry_run && check.row.delete_at_ms == 0 { "active" } else { "suspended" };
        check.row.delete_at_ms = at_ms;
        if !dry_run {
            check.row.deleted_by.clone_from(&by);
        }

        let history = check.history(&self.dispatcher, true).await.map_err(database_status)?;
        let deletion = describe(&check.row, state, check.waiting_for(history.as_ref()));
        let contents = self.contents(&check.row, &documents).await?;
        if !dry_run {
            self.commit(name, by, Step::ScheduleAtMs(at_ms)).await?;
        }
        Ok(TenantDeletionPreview { deletion: Some(deletion), history, api_tokens, ..contents })
    }

    /// Returns what the configuration and the shard have of a tenant.
    async fn contents(
        &self,
        row: &TenantRow,
        documents: &DocumentStore,
    ) -> Result<TenantDeletionPreview, Status> {
        let counts = DocumentKind::user_kinds()
            .map(|kind| (kind.name.to_owned(), count(documents.count(kind, &row.name))));
        let numbers = documents.of_kind_named("Number").filter(|it| it.tenant == row.name);
        let numbers = numbers.filter_map(|it| config::key(it)).map(|key| key.name);

        let live_calls = match self
            .querier
            .query(row.number, PeerQuery::Totals(TotalsRequest::default()))
            .await?
        {
            PeerQueryResult::Totals(totals) => totals.calls_waiting + totals.calls_talking,
            _ => 0,
        };
        let voicemails = self.querier.find_voicemails(std::slice::from_ref(row), 0).await?;
        Ok(TenantDeletionPreview {
            documents: counts.filter(|(_, count)| *count > 0).collect(),
            phone_numbers: numbers.take(LISTED_NUMBERS_MAX).collect(),
            live_calls,
            voicemails: count(voicemails.len()),
            ..TenantDeletionPreview::default()
        })
    }

    async fn list(&self) -> Result<TenantDeletionList, Status> {
        let read = |directory: &Directory| {
            let suspended =
                directory.suspended_tenants().map(|row| DeletionCheck::new(directory, row));
            let deleted = directory.deleted_tenants().map(|(row, it)| describe_deleted(row, it));
            (suspended.collect::<Vec<_>>(), deleted.collect::<Vec<_>>())
        };
        let (suspended, mut deletions) = self.read(read).await?;

        for check in suspended {
            let waiting_for = match check.history(&self.dispatcher, false).await {
                Ok(history) => check.waiting_for(history.as_ref()),
                Err(_) => vec!["the history database, which knows the legal holds".to_owned()],
            };
            deletions.push(describe(&check.row, "suspended", waiting_for));
        }
        deletions.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(TenantDeletionList { deletions })
    }

    async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Directory) -> T + Send + 'static,
    ) -> Result<T, Status> {
        let result = self.querier.shards.queries().read_directory_as_leader(read).await;
        result.map_err(|leader| forwarded_not_leader_status(&leader))
    }

    async fn commit(&self, tenant: String, by: String, step: Step) -> Result<(), Status> {
        let change = ChangeTenantDeletion { tenant, by, step: Some(step) };
        self.querier.commit(Kind::ChangeTenantDeletion(change)).await
    }
}

/// Returns the check of a tenant that can be deleted, the documents, and the number of its API tokens.
fn find_tenant(
    directory: &Directory,
    name: &str,
) -> Result<(DeletionCheck, Arc<DocumentStore>, u32), Status> {
    if directory.deleted_tenants().any(|(row, _)| row.name == name) {
        return Err(Status::failed_precondition("the tenant has already been deleted"));
    }
    let row = directory.tenants().find(|row| row.name == name);
    let row = row.ok_or_else(|| not_found_status("tenant", name, "tenant list"))?;
    if row.tenant_name().is_default() {
        return Err(Status::failed_precondition(
            "the default tenant manages the cluster, and cannot be deleted",
        ));
    }
    let api_tokens = count(directory.api_tokens().of_tenant(name).count());
    Ok((DeletionCheck::new(directory, row), Arc::clone(directory.document_store()), api_tokens))
}

fn describe(row: &TenantRow, state: &str, waiting_for: Vec<String>) -> TenantDeletion {
    TenantDeletion {
        name: row.name.clone(),
        state: state.to_owned(),
        delete_at_ms: row.delete_at_ms,
        requested_by: row.deleted_by.clone(),
        deleted_at_ms: 0,
        waiting_for,
    }
}

fn describe_deleted(row: &TenantRow, deleted: &DeletedTenant) -> TenantDeletion {
    let stores = deleted.pending().map(|store| match store {
        TenantStore::Shard | TenantStore::Unspecified => "its shard".to_owned(),
        TenantStore::Database => "the history database".to_owned(),
        TenantStore::Recordings => "the recording store".to_owned(),
    });
    let state = if deleted.pending.is_empty() { "deleted" } else { "deleting" };
    TenantDeletion {
        deleted_at_ms: deleted.deleted_at_ms,
        ..describe(row, state, stores.collect())
    }
}

fn count(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}
