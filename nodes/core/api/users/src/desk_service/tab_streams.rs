//! Implements `Live.WatchTabs`, the stream that carries all browser tabs of one desk server
//! (ADR 0108). Each tab presents its own session, which is checked as for `WatchDesk`.

use std::{
    collections::{BTreeMap, HashMap, VecDeque, hash_map::Entry},
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use auth::{AuthenticatedUser, Authenticator};
use futures::{Stream, StreamExt as _, stream};
use live_views::{TICK_INTERVAL, TabId, validate_views};
use node::{
    rbac,
    resource_limits::{self, ResourceLimit},
};
use proto::v1::{
    ClosedTab, TabBatch, TabRequest, ViewList, live_server::Live, tab_request::Action,
};
use tokio::{
    sync::watch,
    task::yield_now,
    time::{Instant, MissedTickBehavior, interval},
};
use tonic::{Request, Response, Status, Streaming};

use super::{
    live_state_feed::LiveStateFeed,
    live_update_visibility::TabAccess,
    notices_and_wallboards::notices_for,
    now_ms,
    stream_limits::{StreamLimits, StreamPermit},
    tenant_feeds::TenantFeeds,
    tenant_tabs::BatchQueue,
};

/// Maximum number of tabs on one node. All desk servers may have chosen the same node.
const TABS_MAX: usize = 100_000;
/// Maximum number of tabs per user or wallboard link on one node.
const TABS_PER_USER_MAX: usize = 64;
/// How often each tab's session is checked.
const REVALIDATION_INTERVAL: Duration = Duration::from_secs(2);
/// The time after which a tick lets the thread's other tasks run before it serves the next tenant.
const YIELD_INTERVAL: Duration = Duration::from_millis(2);
/// How long a tick goes on refreshing views, including the time of other tasks. A busy node therefore
/// refreshes them less often.
const REFRESH_TIME_MAX: Duration = Duration::from_millis(25);
/// The method whose access policy applies to each tab.
const WATCH_DESK: &str = "/cordboard.v1.Desk/WatchDesk";

/// The implementation of the `Live` gRPC service.
#[derive(Clone)]
pub(crate) struct LiveService {
    authenticator: Authenticator,
    feeds: TenantFeeds,
    limits: Arc<StreamLimits>,
    next_stream: Arc<AtomicU64>,
    /// Becomes true when the node stops.
    stopping: watch::Receiver<bool>,
}

impl LiveService {
    pub(super) fn new(
        authenticator: Authenticator,
        feeds: TenantFeeds,
        stopping: watch::Receiver<bool>,
    ) -> Self {
        let limits = StreamLimits::new(TABS_MAX, TABS_PER_USER_MAX);
        Self { authenticator, feeds, limits, next_stream: Arc::default(), stopping }
    }

    fn authorize(&self, token: &str) -> Result<AuthenticatedUser, Status> {
        let user = self.authenticator.authenticate(token, now_ms())?;
        // An API token's requests are counted, and it is checked before each message.
        if user.is_api_token() {
            return Err(Status::permission_denied("an API token cannot open a tab; use WatchDesk"));
        }
        if !rbac::allowed_roles(WATCH_DESK).is_some_and(|roles| roles.contains(user.role)) {
            return Err(Status::permission_denied("this role may not watch live data"));
        }
        rbac::authorize_session(WATCH_DESK, &user)?;
        Ok(user)
    }
}

#[async_macros::grpc_service]
impl Live for LiveService {
    type WatchTabsStream = Pin<Box<dyn Stream<Item = Result<TabBatch, Status>> + Send>>;

    async fn watch_tabs(
        &self,
        request: Request<Streaming<TabRequest>>,
    ) -> Result<Response<Self::WatchTabsStream>, Status> {
        let (queue, batches) = BatchQueue::new();
        queue.push(TabBatch::default());

        let desk = DeskStream {
            service: self.clone(),
            number: self.next_stream.fetch_add(1, Relaxed),
            queue,
            tabs: BTreeMap::new(),
            tenants: HashMap::new(),
            accepted: Vec::new(),
            revalidation: Revalidation { started: Instant::now(), remaining: Vec::new() },
        };
        let task = tokio::spawn(desk.run(request.into_inner()));

        // The batches end when the task has dropped the queue. The task's result says why.
        let end = async { Err(task.await.unwrap_or_else(|_| node_is_stopping())) };
        Ok(Response::new(Box::pin(batches.map(Ok).chain(stream::once(end)))))
    }
}

/// The tabs of one desk server.
struct DeskStream {
    service: LiveService,
    number: u64,
    queue: BatchQueue,
    tabs: BTreeMap<u64, OpenTab>,
    /// The feed of each tenant that has tabs, and the number of those tabs.
    tenants: HashMap<u32, (Arc<LiveStateFeed>, usize)>,
    /// The tabs that have been accepted since the previous tick.
    accepted: Vec<u64>,
    revalidation: Revalidation,
}

struct OpenTab {
    user: Arc<AuthenticatedUser>,
    tenant: u32,
    feed: Arc<LiveStateFeed>,
    _permit: StreamPermit,
}

/// One pass over the sessions of all tabs, which is spread over `REVALIDATION_INTERVAL`.
struct Revalidation {
    started: Instant,
    remaining: Vec<u64>,
}

impl DeskStream {
    /// Serves the stream, and returns why it has ended.
    async fn run(mut self, mut requests: Streaming<TabRequest>) -> Status {
        let mut stopping = self.service.stopping.clone();
        let mut ticks = interval(TICK_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);

        while !self.queue.has_overflowed() {
            let request = tokio::select! {
                request = requests.message() => Some(request),
                _ = ticks.tick(), if !self.tabs.is_empty() => None,
                () = self.queue.closed() => return Status::cancelled("the desk server has gone"),
                _ = stopping.wait_for(|stops| *stops) => return node_is_stopping(),
            };
            match request {
                Some(Ok(Some(request))) => self.handle(request),
                Some(Ok(None)) => {
                    return Status::cancelled("the desk server has ended its requests");
                }
                Some(Err(status)) => return status,
                None => self.tick().await,
            }
            // Thousands of requests can arrive in one piece after another desk server has failed.
            tokio::task::coop::consume_budget().await;
        }

        resource_limits::reached(ResourceLimit::DeskUpdates);
        tracing::warn!(
            tabs = self.tabs.len(),
            "closed the live stream of a desk server that reads too slowly"
        );
        Status::resource_exhausted("the desk server reads its live data too slowly; connect again")
    }

    fn handle(&mut self, TabRequest { tab, action }: TabRequest) {
        let result = match action {
            Some(Action::Open(token)) => self.open(tab, &token),
            Some(Action::SetViews(views)) => self.set_views(tab, views),
            Some(Action::Close(_)) => {
                self.close(tab);
                Ok(())
            }
            // A later release may add actions.
            None => Ok(()),
        };
        if let Err(status) = result {
            self.refuse(tab, &status);
        }
    }

    fn open(&mut self, tab: u64, token: &str) -> Result<(), Status> {
        if self.tabs.contains_key(&tab) {
            return Err(Status::already_exists("the tab is already open; give each tab a new ID"));
        }
        let user = Arc::new(self.service.authorize(token)?);
        let tenant = self.service.authenticator.tenant_number(user.tenant.as_ref())?;
        let permit = self.service.limits.acquire(Some(&user))?;

        let (feed, count) =
            self.tenants.entry(tenant).or_insert_with(|| (self.service.feeds.feed(tenant), 0));
        *count += 1;
        let feed = Arc::clone(feed);

        let (id, notices) = (self.id(tab), notices_for(&self.service.authenticator, &user));
        feed.with_tabs(|tabs, _| {
            tabs.streams.entry(self.number).or_insert_with(|| self.queue.clone());
            tabs.subscriptions.open(id, TabAccess::new(&user));
            tabs.subscriptions.set_notices(id, notices);
        });
        self.tabs.insert(tab, OpenTab { user, tenant, feed, _permit: permit });
        self.accepted.push(tab);
        Ok(())
    }

    fn set_views(&self, tab: u64, ViewList { views }: ViewList) -> Result<(), Status> {
        // The desk server may not know yet that the node has closed the tab.
        let Some(open) = self.tabs.get(&tab) else { return Ok(()) };
        validate_views(&views).map_err(Status::invalid_argument)?;
        open.feed.with_tabs(|tabs, _| tabs.subscriptions.set_views(self.id(tab), views));
        Ok(())
    }

    fn close(&mut self, tab: u64) {
        let Some(open) = self.tabs.remove(&tab) else { return };
        let mut is_last = false;
        if let Entry::Occupied(mut entry) = self.tenants.entry(open.tenant) {
            entry.get_mut().1 -= 1;
            is_last = entry.get().1 == 0;
            if is_last {
                entry.remove();
            }
        }

        open.feed.with_tabs(|tabs, _| {
            tabs.subscriptions.close(self.id(tab));
            if is_last {
                tabs.streams.remove(&self.number);
            }
        });
    }

    /// Closes a tab, and tells the desk server why.
    fn refuse(&mut self, tab: u64, status: &Status) {
        self.close(tab);
        let closed =
            ClosedTab { tab, code: status.code().into(), message: status.message().into() };
        self.queue.push(TabBatch { closed: vec![closed], ..TabBatch::default() });
    }

    async fn tick(&mut self) {
        if !self.accepted.is_empty() {
            let accepted = std::mem::take(&mut self.accepted);
            self.queue.push(TabBatch { accepted, ..TabBatch::default() });
        }

        for tab in self.tabs_to_revalidate() {
            if let Err(status) = self.revalidate(tab) {
                self.refuse(tab, &status);
            }
        }

        if self.queue.has_backlog() {
            return;
        }
        let started = Instant::now();
        let mut yielded = started;
        let mut unfinished = VecDeque::new();
        for (feed, _) in self.tenants.values() {
            if feed.with_tabs(|tabs, state| tabs.tick(state, now_ms())) {
                unfinished.push_back(feed);
            }
            if yielded.elapsed() >= YIELD_INTERVAL {
                yield_now().await;
                yielded = Instant::now();
            }
        }

        while started.elapsed() < REFRESH_TIME_MAX
            && let Some(feed) = unfinished.pop_front()
        {
            // Offers pass between the steps.
            yield_now().await;
            if feed.with_tabs(|tabs, state| tabs.subscriptions.refresh_views(state)) {
                unfinished.push_back(feed);
            }
        }
    }

    /// Returns this tick's share of the current pass. Late ticks take more, so no check is late.
    fn tabs_to_revalidate(&mut self) -> Vec<u64> {
        let Revalidation { started, remaining } = &mut self.revalidation;
        if remaining.is_empty() && started.elapsed() >= REVALIDATION_INTERVAL {
            *started = Instant::now();
            remaining.extend(self.tabs.keys());
        }

        let time_left = REVALIDATION_INTERVAL.saturating_sub(started.elapsed());
        let ticks_left = (time_left.as_millis() / TICK_INTERVAL.as_millis()).max(1) as usize;
        remaining.split_off(remaining.len() - remaining.len().div_ceil(ticks_left))
    }

    /// Checks that a tab's session is still valid, and follows changes to its user's permissions.
    fn revalidate(&mut self, tab: u64) -> Result<(), Status> {
        let (id, authenticator) = (self.id(tab), &self.service.authenticator);
        let Some(open) = self.tabs.get_mut(&tab) else { return Ok(()) };
        let user = authenticator.reload(&open.user, now_ms())?;
        let notices = notices_for(authenticator, &user);

        open.feed.with_tabs(|tabs, _| {
            if !user.has_same_configuration(&open.user) {
                let before = std::mem::replace(&mut open.user, Arc::new(user));
                let access = TabAccess::new(&open.user);
                if !open.user.has_same_visibility(&before) {
                    tabs.subscriptions.open(id, access);
                } else if let Some(current) = tabs.subscriptions.access_mut(id) {
                    // The previous access would keep the previous configuration in memory.
                    *current = access;
                }
            }
            tabs.subscriptions.set_notices(id, notices);
        });
        Ok(())
    }

    const fn id(&self, tab: u64) -> TabId {
        TabId { stream: self.number, tab }
    }
}

impl Drop for DeskStream {
    fn drop(&mut self) {
        while let Some(tab) = self.tabs.keys().next().copied() {
            self.close(tab);
        }
    }
}

fn node_is_stopping() -> Status {
    Status::unavailable("the node is stopping; connect to another node")
}
