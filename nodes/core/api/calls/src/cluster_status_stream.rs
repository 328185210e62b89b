//! Implements `WatchStatus`, which streams the cluster's live status to clients.
//!
//! While this node has subscribers, it polls the cluster once a second and shares the result among
//! them. Queues are fetched only if a subscriber currently displays them.

mod paged_queue_list;

use std::{pin::Pin, sync::Arc, time::Duration};

use futures::{Stream, stream};
use node::resource_limits::{self, ResourceLimit};
use node_api::{
    cluster_overview::ClusterOverview, cluster_querier::ClusterQuerier, tenant_scope::TenantScope,
};
use proto::v1::{StatusFrame, WatchStatusRequest};
use tokio::{
    sync::{Mutex, OwnedSemaphorePermit, Semaphore, watch},
    time::{Instant, Interval, MissedTickBehavior, interval, timeout},
};
use tonic::{Code, Request, Response, Status, Streaming};

use paged_queue_list::PagedQueueList;

/// Maximum number of concurrent status streams.
const WATCHERS_MAX: usize = 256;
/// How long a polled cluster status is cached for subscribers before the cluster is polled again.
const SNAPSHOT_AGE_MAX: Duration = Duration::from_millis(900);
/// How often each `WatchStatus` subscriber is sent the cluster status.
const FRAME_INTERVAL: Duration = Duration::from_secs(1);
/// Timeout after which the shard leaders are reported as unresponsive.
const LEADER_TIMEOUT: Duration = Duration::from_secs(2);

/// The stream of cluster status updates for one `WatchStatus` subscriber.
pub(crate) type ClusterStatusStream =
    Pin<Box<dyn Stream<Item = Result<StatusFrame, Status>> + Send>>;

/// Manages the live cluster status streams of this node.
#[derive(Clone)]
pub(crate) struct ClusterStatusStreams {
    querier: ClusterQuerier,
    permits: Arc<Semaphore>,
    /// The last polled cluster status. The first subscriber that finds it outdated polls again
    /// while the others wait.
    last: Arc<Mutex<Option<Arc<ClusterStatusSnapshot>>>>,
    /// Becomes true when the node stops.
    stopping: watch::Receiver<bool>,
}

/// The cluster's status at one moment.
struct ClusterStatusSnapshot {
    /// The time at which the status poll finished. Cache age is measured from the end of the poll,
    /// so that the result of a slow poll does not expire immediately.
    polled_at: Instant,
    overview: ClusterOverview,
    queues: PagedQueueList,
    /// The reason why the cluster status is incomplete, or an empty string if it is complete.
    error: String,
}

impl ClusterStatusStreams {
    /// Creates the service. `stopping` becomes true when the node stops.
    pub(crate) fn new(querier: ClusterQuerier, stopping: watch::Receiver<bool>) -> Self {
        Self {
            querier,
            permits: Arc::new(Semaphore::new(WATCHERS_MAX)),
            last: Arc::default(),
            stopping,
        }
    }

    pub(crate) fn open(
        &self,
        request: Request<Streaming<WatchStatusRequest>>,
    ) -> Result<Response<ClusterStatusStream>, Status> {
        let scope = TenantScope::of(&request)?;
        let permit = Arc::clone(&self.permits).try_acquire_owned().map_err(|_| {
            resource_limits::reached(ResourceLimit::StatusWatchers);
            Status::resource_exhausted(format!(
                "this node already serves the maximum of {WATCHERS_MAX} live status streams; try another node"
            ))
        })?;
        let mut ticks = interval(FRAME_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let subscriber = ClusterStatusSubscriber {
            streams: self.clone(),
            scope,
            requests: Some(request.into_inner()),
            view: None,
            ticks,
            _permit: permit,
        };
        // A status update is built only when the gRPC connection can take it, so nothing is
        // buffered for a slow subscriber.
        let frames = stream::unfold(subscriber, |mut subscriber| async {
            Some((subscriber.next().await?, subscriber))
        });
        Ok(Response::new(Box::pin(frames)))
    }

    async fn snapshot(&self) -> Arc<ClusterStatusSnapshot> {
        let mut last = self.last.lock().await;
        if let Some(snapshot) =
            last.as_ref().filter(|snapshot| snapshot.polled_at.elapsed() < SNAPSHOT_AGE_MAX)
        {
            return Arc::clone(snapshot);
        }
        let snapshot = Arc::new(self.poll_cluster().await);
        *last = Some(Arc::clone(&snapshot));
        snapshot
    }

    async fn poll_cluster(&self) -> ClusterStatusSnapshot {
        let mut overview = self.querier.node_overview().await;
        let query = async {
            if !overview.all_shards_have_leaders() {
                return Err(Status::unavailable(
                    "at least one shard has no leader; check that a quorum of nodes is up",
                ));
            }
            self.querier.add_tenant_overview(&TenantScope::CLUSTER, &mut overview).await?;
            PagedQueueList::of(&self.querier, std::mem::take(&mut overview.tenants)).await
        };
        let timed_out = || {
            Status::unavailable(
                "the shard leaders do not respond; check the nodes with `cordctl node list`",
            )
        };
        let (queues, error) =
            match timeout(LEADER_TIMEOUT, query).await.unwrap_or_else(|_| Err(timed_out())) {
                Ok(queues) => (queues, String::new()),
                Err(status) => (PagedQueueList::default(), status.message().to_owned()),
            };
        ClusterStatusSnapshot { polled_at: Instant::now(), overview, queues, error }
    }
}

/// The state of one live status stream.
struct ClusterStatusSubscriber {
    streams: ClusterStatusStreams,
    scope: TenantScope,
    /// The client's requests, each of which selects the range of queues to display. It is `None`
    /// once the client has closed its side of the stream.
    requests: Option<Streaming<WatchStatusRequest>>,
    view: Option<WatchStatusRequest>,
    ticks: Interval,
    _permit: OwnedSemaphorePermit,
}

impl ClusterStatusSubscriber {
    /// Returns the next status update when it is due or the client asks for a different range of
    /// queues. Returns `None` when the node stops or the client disconnects.
    async fn next(&mut self) -> Option<Result<StatusFrame, Status>> {
        let mut stopping = self.streams.stopping.clone();
        loop {
            tokio::select! {
                view = next_request(&mut self.requests) => match view {
                    Ok(Some(view)) => {
                        self.view = Some(view);
                        self.ticks.reset();
                        break;
                    }
                    Ok(None) => self.requests = None,
                    Err(_) => return None,
                },
                _ = self.ticks.tick(), if self.view.is_some() => break,
                _ = stopping.wait_for(|stops| *stops) => return None,
            }
            if self.requests.is_none() && self.view.is_none() {
                return Some(Err(Status::invalid_argument(
                    "the client closed the status stream without sending a request",
                )));
            }
        }
        let snapshot = self.streams.snapshot().await;
        Some(self.frame(&snapshot).await)
    }

    async fn frame(&self, snapshot: &ClusterStatusSnapshot) -> Result<StatusFrame, Status> {
        let ClusterOverview { status, nodes, shards, gateways, .. } = snapshot.overview.clone();
        let mut frame =
            StatusFrame { status: Some(status), nodes, shards, gateways, ..StatusFrame::default() };
        frame.fault.clone_from(&snapshot.error);
        if snapshot.error.is_empty() {
            let view = self.view.unwrap_or_default();
            frame.queues_first = view.queues_first;
            match snapshot.queues.range(&self.streams.querier, &self.scope, view).await {
                Ok((queues, total)) => (frame.queues, frame.queues_total) = (queues, total),
                // End the stream if the requested tenant does not exist. Other errors are reported
                // inside the status update.
                Err(status) if status.code() == Code::NotFound => return Err(status),
                Err(status) => frame.fault = status.message().to_owned(),
            }
        }
        Ok(frame)
    }
}

/// Waits for the client's next request, or forever once its stream is closed.
async fn next_request(
    requests: &mut Option<Streaming<WatchStatusRequest>>,
) -> Result<Option<WatchStatusRequest>, Status> {
    match requests {
        Some(requests) => requests.message().await,
        None => std::future::pending().await,
    }
}
