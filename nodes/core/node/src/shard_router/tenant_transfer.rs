//! Sends the steps of a tenant move to a shard's leader, on this or another node, and retries until
//! the outcome is known. Every step is idempotent.

use std::{pin::Pin, sync::Arc, time::Duration};

use futures::{Stream, TryStreamExt as _, stream};
use proto::v1::{
    Batch, FetchTenantRequest, ListCallsRequest, NotLeader, TenancyReply, TenancyRequest,
    TenantStateChunk, tenancy_client::TenancyClient,
};
use tokio::{sync::oneshot, time::timeout};
use tonic::Status;

use super::{ATTEMPT_TIMEOUT, ShardRouter, ShardUnavailable};
use crate::{
    actor::ProposeTenantPlacement, local_queries::LocalReplicaQueries,
    shard_actor_map::ShardActorMap, tenant_move_protocol,
};

/// Maximum time to wait for a shard to apply one step of a tenant move. On timeout, the reply
/// contains the tenant's unchanged status and no error.
const APPLY_TIMEOUT: Duration = Duration::from_millis(500);
/// Size in bytes of one chunk of a tenant's state, which becomes one log entry.
pub const CHUNK_BYTES: usize = 256 << 10;

/// A stream of chunks of a tenant's state.
pub type TenantChunkStream = Pin<Box<dyn Stream<Item = Result<TenantStateChunk, Status>> + Send>>;

/// Runs the steps of tenant moves on this node's replicas.
#[derive(Clone)]
pub(crate) struct TenantTransferHandler {
    owners: ShardActorMap,
    pub(super) queries: LocalReplicaQueries,
}

impl TenantTransferHandler {
    /// Creates the handler that freezes, copies, installs and drops tenants on this node's shard
    /// replicas during a tenant move.
    #[must_use]
    pub(crate) const fn new(owners: ShardActorMap, queries: LocalReplicaQueries) -> Self {
        Self { owners, queries }
    }

    /// Applies a step of a tenant move, if the request has one, and returns the tenant's status on
    /// the shard afterwards.
    ///
    /// # Errors
    ///
    /// Returns `NotLeader` if this node does not lead the shard.
    pub(crate) async fn change(&self, request: TenancyRequest) -> Result<TenancyReply, NotLeader> {
        let TenancyRequest { shard, tenant, change } = request;
        if let Some(change) = change {
            self.propose(shard, tenant_move_protocol::entry(tenant, change)).await?;
        }
        let status = self.queries.read_as_leader(shard, move |core| {
            core.tenants(shard).map(|tenants| tenants.status(tenant))
        });
        status.await?.map(tenant_move_protocol::reply).ok_or_else(NotLeader::default)
    }

    /// Streams a tenant's serialized state, starting at the requested byte offset.
    ///
    /// For a move between shards, the tenant must already be frozen. For a backup, the request sets
    /// `living` and the tenant keeps running.
    ///
    /// # Errors
    ///
    /// Returns `NotLeader` if this node does not lead the shard.
    pub(crate) async fn fetch(
        &self,
        request: FetchTenantRequest,
    ) -> Result<TenantChunkStream, NotLeader> {
        let FetchTenantRequest { shard, tenant, r#move: move_id, offset, living: is_active } =
            request;
        let state = self.queries.read_as_leader(shard, move |core| {
            let tenants = core.tenants(shard)?;
            if is_active {
                // Clone the active tenant, so that it can be serialized while the shard keeps
                // running. This is cheap, because the clone shares most of its data.
                return tenants.active(tenant).cloned().map(Arc::new);
            }
            tenants.frozen(tenant).filter(|_| tenants.status(tenant).1 == move_id)
        });
        let Some(state) = state.await? else {
            let status = Status::failed_precondition(
                "cannot copy the tenant to another shard: this shard does not hold the tenant frozen for this move",
            );
            return Ok(Box::pin(stream::iter([Err(status)])));
        };
        Ok(stream_state(state, offset))
    }

    /// Proposes a step of a move or recovery, and waits briefly for the shard to apply it.
    pub(super) async fn propose(&self, shard: u32, batch: Batch) -> Result<(), NotLeader> {
        let (done, applied) = oneshot::channel();
        let owner = self.owners.of(shard).ok_or_else(NotLeader::default)?;
        owner
            .try_send(ProposeTenantPlacement { shard, batch, done })
            .map_err(|_| NotLeader::default())?;
        match timeout(APPLY_TIMEOUT, applied).await {
            Ok(Ok(Err(leader))) => Err(leader),
            _ => Ok(()),
        }
    }
}

/// Streams a tenant's serialized state from `offset`.
///
/// It returns before the state is serialized. For a large tenant that takes longer than the
/// requester waits for a leader, and each of its retries would start the work again.
pub(super) fn stream_state(state: Arc<acd::Tenant>, offset: u64) -> TenantChunkStream {
    let saved = tokio::task::spawn_blocking(move || {
        let calls = state.view_at(0).calls(&ListCallsRequest::default()).len();
        tenant_move_protocol::chunks(state.save(), calls as u64, offset, CHUNK_BYTES)
    });
    let chunks = stream::once(saved)
        .map_ok(|chunks| stream::iter(chunks.map(Ok::<_, Status>)))
        .map_err(|_| Status::internal("cannot serialize the tenant; see the node's log"));
    Box::pin(chunks.try_flatten())
}

impl ShardRouter {
    /// Applies a tenant move step on the shard's leader and returns the tenant's status.
    ///
    /// # Errors
    /// Fails if no leader answered in time. The change may still have been applied.
    pub async fn change_tenancy(
        &self,
        request: TenancyRequest,
        wait: Duration,
    ) -> Result<TenancyReply, ShardUnavailable> {
        let local = &TenantTransferHandler::new(self.owners.clone(), self.queries.clone());
        let request = &request;
        let attempt = |endpoint: Option<String>| async move {
            Ok(match endpoint {
                None => local.change(request.clone()).await?,
                Some(endpoint) => {
                    self.tenancy_client(&endpoint).change(request.clone()).await?.into_inner()
                }
            })
        };
        self.retry_at_leader(request.shard, wait, ATTEMPT_TIMEOUT, attempt).await
    }

    /// Streams a tenant's state in chunks from the shard's leader.
    ///
    /// # Errors
    /// Fails if no leader answered in time.
    pub async fn fetch_tenant(
        &self,
        request: FetchTenantRequest,
        wait: Duration,
    ) -> Result<TenantChunkStream, ShardUnavailable> {
        let local = &TenantTransferHandler::new(self.owners.clone(), self.queries.clone());
        let attempt = |endpoint: Option<String>| async move {
            let Some(endpoint) = endpoint else { return Ok(local.fetch(request).await?) };
            let chunks = self.tenancy_client(&endpoint).fetch(request).await?.into_inner();
            Ok(Box::pin(chunks) as TenantChunkStream)
        };
        self.retry_at_leader(request.shard, wait, ATTEMPT_TIMEOUT, attempt).await
    }

    /// Returns a client for the `Tenancy` service of one node.
    pub fn tenancy_client(&self, endpoint: &str) -> TenancyClient<tonic::transport::Channel> {
        TenancyClient::new(self.channels.channel(endpoint))
    }
}
