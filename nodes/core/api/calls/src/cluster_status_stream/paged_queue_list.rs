//! Loads queues for the live cluster status one page at a time.
//!
//! A page is fetched from the tenant's shard leader when a subscriber first displays it. It is
//! cached until the cluster is polled again.

use std::{
    collections::BTreeMap,
    ops::Range,
    sync::{Arc, Mutex, PoisonError},
};

use node_api::{
    cluster_querier::ClusterQuerier,
    tenant_scope::{TenantScope, with_tenant_name},
};
use proto::v1::{
    ListQueuesRequest, QueueInfo, SomeQueuesRequest, TenantRow, Totals, WatchStatusRequest,
    peer_query_reply::PeerQueryResult, peer_query_request::PeerQuery,
};
use tokio::sync::OnceCell;
use tonic::Status;

/// The number of queues that are fetched from a tenant's shard leader in one request.
const PAGE_SIZE: u32 = 64;
/// Maximum number of queues in one status update to a subscriber.
const QUEUES_PER_FRAME_MAX: u32 = 1_000;

type QueueListPage = Arc<OnceCell<Vec<QueueInfo>>>;

/// A lazily loaded, paged list of the queues of all tenants.
#[derive(Default)]
pub(super) struct PagedQueueList {
    tenants: Vec<(TenantRow, u32)>,
    /// The pages of the queue list, keyed by tenant number and page number.
    pages: Mutex<BTreeMap<(u32, u32), QueueListPage>>,
}

impl PagedQueueList {
    /// Creates the paged list of these tenants' queues. If a tenant's shard leader runs an earlier
    /// release that reports no queue count, all queues of that tenant are fetched at once.
    pub(super) async fn of(
        querier: &ClusterQuerier,
        tenants: Vec<(TenantRow, Totals)>,
    ) -> Result<Self, Status> {
        let mut queues = Self::default();
        for (row, totals) in tenants {
            let count = match totals.queues {
                Some(count) => count,
                None => {
                    let all = fetch_queues(
                        querier,
                        &row,
                        PeerQuery::Queues(ListQueuesRequest::default()),
                    )
                    .await?;
                    for (number, page) in (0..).zip(all.chunks(PAGE_SIZE as usize)) {
                        queues.page(row.number, number).set(page.to_vec()).unwrap_or_default();
                    }
                    u32::try_from(all.len()).unwrap_or(u32::MAX)
                }
            };
            queues.tenants.push((row, count));
        }
        Ok(queues)
    }

    /// Returns the requested range of queues of the tenants in scope, and their total number of
    /// queues.
    pub(super) async fn range(
        &self,
        querier: &ClusterQuerier,
        scope: &TenantScope,
        view: WatchStatusRequest,
    ) -> Result<(Vec<QueueInfo>, u32), Status> {
        let in_scope = scope.filter(self.tenants.iter().map(|(row, _)| row.clone()).collect())?;
        let (mut visible, mut total) = (Vec::new(), 0_u32);
        let wanted = view.queues_first
            ..view.queues_first.saturating_add(view.queues_max.min(QUEUES_PER_FRAME_MAX));
        for (row, count) in self
            .tenants
            .iter()
            .filter(|(row, _)| in_scope.iter().any(|one| one.number == row.number))
        {
            let within = |at: u32| at.saturating_sub(total).min(*count);
            visible.extend(
                self.of_tenant(querier, row, within(wanted.start)..within(wanted.end)).await?,
            );
            total = total.saturating_add(*count);
        }
        Ok((visible, total))
    }

    async fn of_tenant(
        &self,
        querier: &ClusterQuerier,
        row: &TenantRow,
        wanted: Range<u32>,
    ) -> Result<Vec<QueueInfo>, Status> {
        let mut visible = Vec::new();
        for number in wanted.start / PAGE_SIZE..wanted.end.div_ceil(PAGE_SIZE) {
            let first = number * PAGE_SIZE;
            let page = self.page(row.number, number);
            let query = PeerQuery::SomeQueues(SomeQueuesRequest { first, count: PAGE_SIZE });
            let queues = page.get_or_try_init(|| fetch_queues(querier, row, query)).await?;
            let in_range = (first..).zip(queues).filter(|(at, _)| wanted.contains(at));
            visible.extend(in_range.map(|(_, queue)| queue.clone()));
        }
        Ok(visible)
    }

    fn page(&self, tenant: u32, number: u32) -> QueueListPage {
        let mut pages = self.pages.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(pages.entry((tenant, number)).or_default())
    }
}

async fn fetch_queues(
    querier: &ClusterQuerier,
    row: &TenantRow,
    query: PeerQuery,
) -> Result<Vec<QueueInfo>, Status> {
    match with_tenant_name(row, querier.query(row.number, query).await?) {
        PeerQueryResult::Queues(list) => Ok(list.queues),
        // Leadership has moved to a node with an older release that cannot list queues in pages.
        // Return no queues for now; the next status poll fetches the full list.
        _ => Ok(Vec::new()),
    }
}
