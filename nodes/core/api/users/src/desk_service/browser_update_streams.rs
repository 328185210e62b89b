//! Implements `WatchDesk`, which streams live updates to one client.
//!
//! Each stream carries everything that its user may see. A client that falls behind receives the
//! current state instead of a backlog. The web application uses `tab_streams` instead.

use std::{pin::Pin, sync::Arc, time::Duration};

use auth::{AuthenticatedUser, Authenticator};
use bytes::Bytes;
use futures::{Stream, stream};
use mtls::{AccessRole, GrpcCaller};
use node::resource_limits::{self, ResourceLimit};
use node_api::tenant_scope::TenantScope;
use prost::Message as _;
use proto::v1::{DeskNotice, DeskNotices, DeskUpdate, WatchDeskRequest};
use tokio::{
    sync::{broadcast, watch},
    time::{Instant, Interval, MissedTickBehavior, interval, sleep_until},
};
use tonic::{Request, Status};

use super::{
    live_state_feed::{LiveFeedUpdate, LiveStateFeed, encode_header},
    live_update_visibility::LiveUpdateFilter,
    notices_and_wallboards::notices_for,
    now_ms,
    stream_limits::{StreamLimits, StreamPermit},
    tenant_feeds::{LEADER_SILENCE_MAX, TenantFeeds},
};

/// Maximum number of live update streams to browsers (`WatchDesk`) on one node.
const STREAMS_MAX: usize = 5_000;
/// Maximum number of live update streams per user, which allows for several browser tabs and for
/// streams that are still closing.
const STREAMS_PER_USER_MAX: usize = 16;
/// The number of browser streams above which updates about colleagues and queues are batched, to
/// reduce load. Agents then receive them once per `COALESCE_INTERVAL`. Updates about their own
/// state and calls are never delayed.
const COALESCE_THRESHOLD: usize = 1_000;
const COALESCE_INTERVAL: Duration = Duration::from_secs(1);
/// How often a stream sends a heartbeat and revalidates its session.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(2);

/// The stream of encoded live updates for one browser tab of the desk web application.
pub(super) type EncodedUpdateStream = Pin<Box<dyn Stream<Item = Result<Bytes, Status>> + Send>>;

/// Manages this node's live update streams to the desk web application.
#[derive(Clone)]
pub(super) struct BrowserUpdateStreams {
    authenticator: Authenticator,
    feeds: TenantFeeds,
    limits: Arc<StreamLimits>,
    /// Becomes true when the node stops.
    stopping: watch::Receiver<bool>,
}

impl BrowserUpdateStreams {
    pub(super) fn new(
        authenticator: Authenticator,
        feeds: TenantFeeds,
        stopping: watch::Receiver<bool>,
    ) -> Self {
        let limits = StreamLimits::new(STREAMS_MAX, STREAMS_PER_USER_MAX);
        Self { authenticator, feeds, limits, stopping }
    }

    pub(super) fn open(
        &self,
        request: &Request<WatchDeskRequest>,
    ) -> Result<EncodedUpdateStream, Status> {
        let user = request.extensions().get::<Arc<AuthenticatedUser>>().cloned();
        let scope = TenantScope::of(request)?;
        let tenant = self.authenticator.tenant_number(scope.tenant_or_default())?;
        // Without authentication, every client sees everything.
        let caller = request.extensions().get::<GrpcCaller>().filter(|caller| caller.auth_required);
        let role = caller.map_or(AccessRole::Admin, GrpcCaller::role);
        let slot = self.limits.acquire(user.as_deref())?;
        let feed = self.feeds.feed(tenant);
        let mut heartbeats = interval(HEARTBEAT_INTERVAL);
        heartbeats.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let WatchDeskRequest { calls, all_channels } = *request.get_ref();
        let subscriber = LiveUpdateSubscriber {
            updates: feed.updates(),
            last_update_ms: feed.last_update_ms(),
            filter: LiveUpdateFilter::new(role, user.clone(), calls).with_text_queues(all_channels),
            authenticator: self.authenticator.clone(),
            stopping: self.stopping.clone(),
            feed,
            user,
            calls,
            all_channels,
            number: 0,
            started: false,
            sent_ms: 0,
            heartbeats,
            is_finished: false,
            notices: Vec::new(),
            delayed: Vec::new(),
            due: Instant::now(),
            limits: Arc::clone(&self.limits),
            _slot: slot,
        };
        let frames = stream::unfold(subscriber, |mut subscriber| async {
            Some((subscriber.next().await?, subscriber))
        });
        Ok(Box::pin(frames))
    }
}

/// The state of one browser tab's live update stream.
struct LiveUpdateSubscriber {
    feed: Arc<LiveStateFeed>,
    updates: broadcast::Receiver<Arc<LiveFeedUpdate>>,
    last_update_ms: watch::Receiver<u64>,
    stopping: watch::Receiver<bool>,
    authenticator: Authenticator,
    user: Option<Arc<AuthenticatedUser>>,
    filter: LiveUpdateFilter,
    calls: bool,
    all_channels: bool,
    /// The sequence number of the last live update that this browser has received.
    number: u64,
    started: bool,
    /// The timestamp of the last update sent to this browser, in Unix milliseconds by the shard
    /// leader's clock.
    sent_ms: u64,
    heartbeats: Interval,
    is_finished: bool,
    /// The supervisors' notices that were last sent to this subscriber.
    notices: Vec<DeskNotice>,
    /// Low-priority live updates that are held back under load, to be sent as one message at the
    /// time `due`.
    delayed: Vec<Bytes>,
    due: Instant,
    limits: Arc<StreamLimits>,
    _slot: StreamPermit,
}

impl LiveUpdateSubscriber {
    /// Waits for the next message. Returns `None` when the stream ends.
    async fn next(&mut self) -> Option<Result<Bytes, Status>> {
        if self.is_finished {
            return None;
        }
        if !self.started {
            // The first message is the full state, which is unknown until the shard leader has sent
            // its first update.
            tokio::select! {
                heard = self.last_update_ms.wait_for(|at_ms| *at_ms > 0) => drop(heard.ok()?),
                _ = self.stopping.wait_for(|stops| *stops) => return None,
            }
            self.started = true;
            return Some(Ok(self.full_state()));
        }
        let mut stopping = self.stopping.clone();
        loop {
            tokio::select! {
                update = self.updates.recv() => match update {
                    Ok(update) if update.number <= self.number => {}
                    Ok(update) => {
                        self.number = update.number;
                        if let Some(news) = update.encoded(&self.filter) {
                            self.sent_ms = *self.last_update_ms.borrow();
                            if self.delayed.is_empty() {
                                self.due = Instant::now() + COALESCE_INTERVAL;
                            }
                            self.delayed.push(news);
                            let is_busy = self.limits.open_streams() > COALESCE_THRESHOLD;
                            if !(is_busy && update.can_wait(&self.filter)) {
                                return Some(Ok(self.flush_delayed()));
                            }
                        }
                    }
                    Err(broadcast::error::RecvError::Lagged(_)) => {
                        resource_limits::reached(ResourceLimit::DeskUpdates);
                        return Some(Ok(self.full_state()));
                    }
                    Err(broadcast::error::RecvError::Closed) => return None,
                },
                () = sleep_until(self.due), if !self.delayed.is_empty() => return Some(Ok(self.flush_delayed())),
                _ = stopping.wait_for(|stops| *stops) => return None,
                _ = self.heartbeats.tick() => match self.revalidate() {
                    Err(status) => {
                        self.is_finished = true;
                        return Some(Err(status));
                    }
                    Ok(true) => return Some(Ok(self.full_state())),
                    Ok(false) => {
                        let leader_ms = *self.last_update_ms.borrow();
                        // Send the browser heartbeats only while updates arrive from the shard
                        // leader. Missing heartbeats tell the browser that its data may be stale.
                        let is_leader_active = leader_ms + LEADER_SILENCE_MAX.as_millis() as u64 > now_ms();
                        let has_new_notices = is_leader_active && self.refresh_notices();
                        if leader_ms > self.sent_ms && self.delayed.is_empty() || has_new_notices {
                            self.sent_ms = leader_ms;
                            let mut news = encode_header(false, leader_ms);
                            if has_new_notices {
                                news.extend_from_slice(&self.encode_notices());
                            }
                            return Some(Ok(news.freeze()));
                        }
                    }
                },
            }
        }
    }

    /// Reloads the supervisors' notices for this user, and returns whether they have changed.
    fn refresh_notices(&mut self) -> bool {
        let Some(user) = &self.user else { return false };
        let notices = notices_for(&self.authenticator, user);
        let has_changed = notices != self.notices;
        self.notices = notices;
        has_changed
    }

    /// Encodes the supervisors' notices so that they can be appended to an update message.
    fn encode_notices(&self) -> Vec<u8> {
        let notices = DeskNotices { notices: self.notices.clone() };
        DeskUpdate { notices: Some(notices), ..DeskUpdate::default() }.encode_to_vec()
    }

    /// Concatenates the delayed updates into one protobuf message. If an agent or queue appears
    /// twice, the client keeps the later entry.
    fn flush_delayed(&mut self) -> Bytes {
        let news = if let [one] = self.delayed.as_slice() {
            one.clone()
        } else {
            self.delayed.concat().into()
        };
        self.delayed.clear();
        news
    }

    fn full_state(&mut self) -> Bytes {
        self.delayed.clear();
        self.sent_ms = *self.last_update_ms.borrow();
        let (number, news) = self.feed.full_state(&self.filter);
        self.number = number;
        self.refresh_notices();
        if self.notices.is_empty() {
            news
        } else {
            [&*news, &self.encode_notices()].concat().into()
        }
    }

    /// Checks that the login session is still valid, and returns whether the set of agents, queues
    /// and calls that the user may see has changed.
    fn revalidate(&mut self) -> Result<bool, Status> {
        let Some(user) = &self.user else { return Ok(false) };
        let now = Arc::new(self.authenticator.reload(user, now_ms())?);
        let has_changed = !now.has_same_visibility(user);
        if has_changed {
            self.filter = LiveUpdateFilter::new(now.role, Some(Arc::clone(&now)), self.calls)
                .with_text_queues(self.all_channels);
        }
        self.user = Some(now);
        Ok(has_changed)
    }
}
