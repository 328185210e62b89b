//! Keeps one `Live.WatchTabs` stream open for all tabs, and hands its deliveries to them.
//!
//! The node decides which tab receives what. This server converts each delivery to JSON once, and
//! keeps no copy of any tenant's data.

use std::{
    collections::HashMap,
    convert::Infallible,
    sync::{
        Arc, Mutex, MutexGuard, Once, PoisonError,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use bytes::Bytes;
use futures::stream;
use prost::Message as _;
use proto::v1::{TabBatch, TabRequest, ViewList, tab_request::Action};
use tokio::{
    sync::{mpsc, oneshot, watch},
    task::coop::consume_budget,
    time::{Instant, sleep, timeout},
};
use tonic::{Status, Streaming};

use super::{
    Client, invalid_data, is_temporary,
    outbox::{JsonPayload, Outbox},
    random, stream_ended,
};
use crate::{WebServerState, metrics::GaugeGuard};

const WATCH_TABS: &str = "/cordboard.v1.Live/WatchTabs";
/// The number of requests that wait to be sent to the node. Further tabs wait for their turn.
const QUEUED_REQUESTS_MAX: usize = 256;
/// The pause before the next attempt to open the stream.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// How often nodes of an earlier release are asked again.
const UNSUPPORTED_RETRY_DELAY: Duration = Duration::from_secs(5);
/// The time without data for any tab after which another node is tried. The node may be cut off
/// from the leaders.
const SILENCE_MAX: Duration = Duration::from_secs(10);

/// Where tabs get their data.
#[derive(Clone, Default)]
pub(super) enum Upstream {
    #[default]
    Connecting,
    Open(Arc<NodeStream>),
    /// The nodes that respond do not have `Live.WatchTabs`.
    Unsupported,
}

/// The stream that all tabs share. It is opened for the first tab.
pub(super) struct SharedStream {
    upstream: watch::Sender<Upstream>,
    started: Once,
}

impl Default for SharedStream {
    fn default() -> Self {
        Self { upstream: watch::Sender::default(), started: Once::new() }
    }
}

impl SharedStream {
    pub(super) fn subscribe(&self, desk: &Arc<WebServerState>) -> watch::Receiver<Upstream> {
        self.started.call_once(|| drop(tokio::spawn(keep_open(Arc::clone(desk)))));
        self.upstream.subscribe()
    }
}

/// Tries the nodes in turn for as long as the server runs.
async fn keep_open(desk: Arc<WebServerState>) {
    let upstream = &desk.live.shared_stream.upstream;
    let nodes = desk.nodes.node_count();
    let (mut failures, mut is_refused) = (0, false);

    // The first node is random, so that desk servers spread over the nodes.
    for turn in (random() % nodes as u64) as usize..usize::MAX {
        let (requests, mut queued) = mpsc::channel(QUEUED_REQUESTS_MAX);
        let queued = stream::poll_fn(move |context| queued.poll_recv(context));
        match desk.nodes.open_duplex(turn, WATCH_TABS, queued).await {
            Ok(response) => {
                let stream = NodeStream { requests, tabs: Mutex::default(), next_tab: 0.into() };
                let stream = Arc::new(stream);
                upstream.send_replace(Upstream::Open(Arc::clone(&stream)));
                let Err(status) = stream.receive(&desk, response.rest).await;

                let tabs = stream.tabs().len();
                tracing::info!(
                    tabs,
                    reason = status.message(),
                    "lost the stream of live data; trying the next node"
                );
                upstream.send_replace(Upstream::Connecting);
                desk.metrics.streams_lost.inc();
                (failures, is_refused) = (0, false);
            }
            Err(status) => {
                failures += 1;
                is_refused |= !is_temporary(status.code());
            }
        }

        if failures >= nodes && is_refused {
            if !matches!(*upstream.borrow(), Upstream::Unsupported) {
                tracing::warn!(
                    "no node shares one stream among tabs, so each tab gets its own; upgrade the nodes"
                );
                upstream.send_replace(Upstream::Unsupported);
            }
            (failures, is_refused) = (0, false);
            sleep(UNSUPPORTED_RETRY_DELAY).await;
        }
        sleep(RETRY_DELAY).await;
    }
}

/// One open stream to a node, and the tabs on it.
pub(super) struct NodeStream {
    requests: mpsc::Sender<Bytes>,
    tabs: Mutex<HashMap<u64, Recipient>>,
    next_tab: AtomicU64,
}

struct Recipient {
    client: Arc<Client>,
    outbox: Arc<Outbox>,
    ended: oneshot::Sender<Status>,
    /// Counts the tab as waiting until its first delivery.
    waiting: Option<GaugeGuard>,
}

/// Closes a tab on the node when it is dropped.
struct Registration<'a> {
    stream: &'a NodeStream,
    tab: u64,
}

impl NodeStream {
    /// Opens a tab on this stream and keeps its views current. Returns why the tab was closed.
    pub(super) async fn follow(
        &self,
        client: &Arc<Client>,
        outbox: &Arc<Outbox>,
        views: &mut watch::Receiver<ViewList>,
    ) -> Status {
        let tab = self.next_tab.fetch_add(1, Relaxed);
        let (ended, end) = oneshot::channel();
        let waiting = Some(GaugeGuard::new(&client.desk.metrics.waiting_tabs));
        let (client, outbox, token) =
            (Arc::clone(client), Arc::clone(outbox), client.token.clone());
        self.tabs().insert(tab, Recipient { client, outbox, ended, waiting });
        let _registration = Registration { stream: self, tab };

        let requests = async {
            self.requests.send(encode(tab, Action::Open(token))).await.ok()?;
            if !views.borrow_and_update().views.is_empty() {
                views.mark_changed();
            }
            loop {
                views.changed().await.ok()?;
                let request = encode(tab, Action::SetViews(views.borrow_and_update().clone()));
                self.requests.send(request).await.ok()?;
            }
        };
        tokio::select! {
            status = end => status.unwrap_or_else(|_| stream_ended()),
            None::<Infallible> = requests => stream_ended(),
        }
    }

    /// Hands the node's batches to the tabs until the stream fails.
    async fn receive(
        &self,
        desk: &WebServerState,
        mut batches: Streaming<Bytes>,
    ) -> Result<Infallible, Status> {
        let mut heard = Instant::now();
        loop {
            let batch = match timeout(SILENCE_MAX / 10, batches.message()).await {
                Ok(batch) => {
                    TabBatch::decode(batch?.ok_or_else(stream_ended)?).map_err(invalid_data)?
                }
                Err(_) => TabBatch::default(),
            };

            if !batch.deliveries.is_empty() || self.tabs().is_empty() {
                heard = Instant::now();
            } else if heard.elapsed() >= SILENCE_MAX {
                return Err(Status::unavailable("the node has no live data from any shard leader"));
            }
            self.dispatch(desk, batch).await?;
        }
    }

    async fn dispatch(&self, desk: &WebServerState, batch: TabBatch) -> Result<(), Status> {
        let mut deliveries = Vec::with_capacity(batch.deliveries.len());
        for delivery in batch.deliveries {
            let payload = JsonPayload::new(&desk.live, delivery.update, delivery.view)?;
            deliveries.push((delivery.tabs, payload, delivery.can_wait));
            consume_budget().await;
        }

        let (mut tabs, now) = (self.tabs(), Instant::now());
        for recipient in batch.accepted.iter().filter_map(|tab| tabs.get(tab)) {
            recipient.client.confirm_token();
        }

        for (ids, payload, _) in &deliveries {
            for tab in ids {
                let Some(recipient) = tabs.get_mut(tab) else { continue };
                recipient.waiting = None;
                if let Err(overflow) = recipient.outbox.push(payload, batch.at_ms, now) {
                    end(&mut tabs, *tab, overflow.into());
                }
            }
        }

        // Tabs are woken last, so that an agent's new state and new call arrive in one message.
        let urgent = deliveries.iter().filter(|(.., can_wait)| !can_wait).flat_map(|(ids, ..)| ids);
        urgent.filter_map(|tab| tabs.get(tab)).for_each(|recipient| recipient.outbox.flush());

        for closed in batch.closed {
            end(&mut tabs, closed.tab, Status::new(closed.code.into(), closed.message));
        }
        Ok(())
    }

    fn tabs(&self) -> MutexGuard<'_, HashMap<u64, Recipient>> {
        self.tabs.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Registration<'_> {
    fn drop(&mut self) {
        self.stream.tabs().remove(&self.tab);

        let request = encode(self.tab, Action::Close(true));
        if let Err(mpsc::error::TrySendError::Full(request)) =
            self.stream.requests.try_send(request)
        {
            let requests = self.stream.requests.clone();
            tokio::spawn(async move { requests.send(request).await });
        }
    }
}

/// Stops a tab's deliveries, and tells its task why.
fn end(tabs: &mut HashMap<u64, Recipient>, tab: u64, status: Status) {
    if let Some(recipient) = tabs.remove(&tab) {
        // An error means that the browser has just disconnected.
        let _ = recipient.ended.send(status);
    }
}

fn encode(tab: u64, action: Action) -> Bytes {
    TabRequest { tab, action: Some(action) }.encode_to_vec().into()
}
