//! Sends Raft messages, using one task per peer node. It never waits for a slow peer: messages that
//! overflow the queue are dropped, and Raft resends them.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use mtls::ClusterTls;
use proto::v1::PeerBatch;
use proto::v1::peer_client::PeerClient as Stub;
use tokio::runtime::Handle;
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::task::JoinHandle;
use tokio::time::sleep;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::{Channel, Endpoint};

use super::BATCH_BYTES_MAX;
use super::peer_connections::{connect, endpoint};
use super::snapshot_sender::{OutgoingSnapshots, SnapshotTransfer};
use crate::PeerMessage;

/// The capacity of each peer's send queue. One item holds all Raft messages for that peer from one
/// call to [`PeerClient::send`]. When the queue is full, new messages are dropped.
const QUEUE_BURSTS_MAX: usize = 1024;
/// The maximum total size of the Raft messages queued for one peer. Further messages are dropped.
const QUEUE_BYTES_MAX: usize = 64 << 20;
/// The maximum number of message batches buffered for a peer's gRPC stream.
const BATCHES_OUT_MAX: usize = 4;
/// The size in bytes at which no more Raft messages are added to a batch. A single message may
/// exceed it.
const BATCH_BYTES_SOFT: usize = 1 << 20;
const BACKOFF_FIRST: Duration = Duration::from_millis(20);
/// Maximum delay between attempts to reconnect to a peer.
const BACKOFF_MAX: Duration = Duration::from_millis(250);
/// The number of consecutive failed connection attempts after which the reason is logged once.
const FAILURES_BEFORE_WARNING: u64 = 20;

/// This node's identity and the addresses of its peers.
#[derive(Debug, Clone)]
pub struct PeerConfig {
    /// The cluster's name.
    pub cluster: String,
    /// This node's ID.
    pub node: u64,
    /// Candidate addresses of each node as `http://host:port`, most likely first. This node's own
    /// entry is ignored.
    pub peers: BTreeMap<u64, Vec<String>>,
    /// This node's disk ID, or 0 if it has none. Peers that know a different disk ID for this node
    /// reject its messages.
    pub disk_id: u64,
}

/// The client that sends Raft messages to all other nodes. Dropping it stops its tasks.
pub struct PeerClient {
    config: PeerConfig,
    tls: ClusterTls,
    runtime: Handle,
    on_event: EventCallback,
    peers: RwLock<BTreeMap<u64, PeerTaskHandle>>,
    outgoing: OutgoingSnapshots,
    counters: Arc<PeerClientCounters>,
}

/// A transport event that must be passed on to the node's [`crate::RaftHost`] instances.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PeerTransportEvent {
    /// The connection to the node with this ID failed. Call [`crate::RaftHost::unreachable`] on
    /// every `RaftHost`.
    Unreachable(u64),
    /// A snapshot transfer ended. Call [`crate::RaftHost::snapshot_done`] on the `RaftHost` that
    /// runs the shard.
    SnapshotDone {
        /// The shard number.
        shard: u32,
        /// The recipient's node ID.
        to: u64,
        /// Whether the snapshot was delivered.
        ok: bool,
    },
}

pub(super) type EventCallback = Arc<dyn Fn(PeerTransportEvent) + Send + Sync>;

struct PeerTaskHandle {
    uris: Vec<String>,
    addresses: Arc<PeerEndpoints>,
    queue: PeerSendQueue,
    task: JoinHandle<()>,
}

/// A peer's candidate endpoints. The next one is tried when a connection fails.
struct PeerEndpoints {
    endpoints: Vec<Endpoint>,
    tried: AtomicUsize,
}

impl PeerEndpoints {
    /// Returns the endpoint to use now, or `None` if the peer has no address.
    fn current(&self) -> Option<&Endpoint> {
        self.endpoints.get(self.tried.load(Relaxed) % self.endpoints.len().max(1))
    }

    fn try_next(&self) {
        self.tried.fetch_add(1, Relaxed);
    }
}

/// The bounded queue of messages for one peer.
#[derive(Clone)]
struct PeerSendQueue {
    bursts: Sender<Vec<PeerMessage>>,
    bytes: Arc<AtomicUsize>,
}

impl PeerSendQueue {
    /// Queues a list of Raft messages for the peer. Returns false if the queue is full.
    fn push(&self, burst: Vec<PeerMessage>) -> bool {
        let size = burst_bytes(&burst);
        if self.bytes.load(Relaxed) + size > QUEUE_BYTES_MAX.max(size) {
            return false;
        }
        self.bytes.fetch_add(size, Relaxed);
        let sent = self.bursts.try_send(burst).is_ok();
        if !sent {
            self.bytes.fetch_sub(size, Relaxed);
        }
        sent
    }
}

fn burst_bytes(burst: &[PeerMessage]) -> usize {
    burst.iter().map(|message| message.raft.len()).sum()
}

impl Drop for PeerTaskHandle {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Counters of outgoing peer traffic, for metrics.
#[derive(Debug, Default)]
pub struct PeerClientCounters {
    /// Batches passed to connections.
    pub batches: AtomicU64,
    /// Raft messages sent to other nodes, summed over all batches.
    pub messages: AtomicU64,
    /// The number of Raft messages dropped because a peer's send queue was full. It does not
    /// include messages discarded while a peer was disconnected.
    pub dropped: AtomicU64,
    /// Messages dropped because they exceed [`BATCH_BYTES_MAX`].
    pub too_large: AtomicU64,
    /// Snapshots delivered.
    pub snapshots: AtomicU64,
    /// Snapshots abandoned because the peer was unreachable or stalled, or too many were pending.
    pub snapshots_abandoned: AtomicU64,
    /// Bytes of snapshots sent.
    pub snapshot_bytes: AtomicU64,
    /// Connections opened, excluding those for snapshots.
    pub connects: AtomicU64,
    /// Connections that could not be opened or broke, excluding those for snapshots.
    pub connection_failures: AtomicU64,
}

impl PeerClient {
    /// Starts one task per peer on `runtime`, without TLS. `on_event` must not block.
    ///
    /// # Errors
    /// Fails if an endpoint is not a valid URI.
    pub fn start<F>(
        config: &PeerConfig,
        runtime: &Handle,
        on_event: F,
    ) -> Result<Self, tonic::transport::Error>
    where
        F: Fn(PeerTransportEvent) + Send + Sync + 'static,
    {
        Self::start_with(config, ClusterTls::off(), runtime, on_event)
    }

    /// Starts one task per peer with the given mTLS settings, which verify each peer's identity.
    ///
    /// # Errors
    /// Fails if an endpoint is not a valid URI.
    pub fn start_with<F>(
        config: &PeerConfig,
        tls: ClusterTls,
        runtime: &Handle,
        on_event: F,
    ) -> Result<Self, tonic::transport::Error>
    where
        F: Fn(PeerTransportEvent) + Send + Sync + 'static,
    {
        let client = Self {
            config: PeerConfig { peers: BTreeMap::new(), ..config.clone() },
            tls,
            runtime: runtime.clone(),
            on_event: Arc::new(on_event),
            peers: RwLock::default(),
            outgoing: OutgoingSnapshots::new(),
            counters: Arc::default(),
        };
        client.set_peers(config.peers.clone())?;
        Ok(client)
    }

    /// Replaces the peer addresses and closes connections to peers that were removed or have moved.
    /// It is thread-safe.
    ///
    /// # Errors
    /// Fails without changing anything if an endpoint is not a valid URI.
    pub fn set_peers(
        &self,
        mut peers: BTreeMap<u64, Vec<String>>,
    ) -> Result<(), tonic::transport::Error> {
        peers.remove(&self.config.node);
        let all = |uris: &Vec<String>| {
            uris.iter().map(|uri| endpoint(uri)).collect::<Result<Vec<_>, _>>()
        };
        let endpoints = peers.values().map(all).collect::<Result<Vec<_>, _>>()?;
        let mut handles = self.peers.write().unwrap_or_else(PoisonError::into_inner);
        handles.retain(|node, handle| peers.get(node) == Some(&handle.uris));
        for ((node, uris), endpoints) in peers.into_iter().zip(endpoints) {
            handles.entry(node).or_insert_with(|| self.open(node, uris, endpoints));
        }
        Ok(())
    }

    fn open(&self, to: u64, uris: Vec<String>, endpoints: Vec<Endpoint>) -> PeerTaskHandle {
        let addresses = Arc::new(PeerEndpoints { endpoints, tried: AtomicUsize::new(0) });
        let (queue, bursts) = channel(QUEUE_BURSTS_MAX);
        let queue = PeerSendQueue { bursts: queue, bytes: Arc::default() };
        let sender = PeerSender {
            cluster: self.config.cluster.clone(),
            from: self.config.node,
            disk_id: self.config.disk_id,
            to,
            addresses: Arc::clone(&addresses),
            tls: self.tls.clone(),
            bursts,
            queued: Arc::clone(&queue.bytes),
            leftover: None,
            on_event: Arc::clone(&self.on_event),
            counters: Arc::clone(&self.counters),
        };
        PeerTaskHandle { uris, addresses, queue, task: self.runtime.spawn(sender.run()) }
    }

    /// Queues Raft messages, each for the node with the given ID, without blocking. It is
    /// thread-safe.
    pub fn send(&self, messages: Vec<(u64, PeerMessage)>) {
        let handles = self.peers.read().unwrap_or_else(PoisonError::into_inner);
        let mut bursts: Vec<(u64, Vec<PeerMessage>)> = Vec::with_capacity(handles.len());
        for (to, message) in messages {
            if !message.snapshot.is_empty() {
                self.send_snapshot(&handles, to, message);
                continue;
            }
            match bursts.iter_mut().find(|(node, _)| *node == to) {
                Some((_, burst)) => burst.push(message),
                None => bursts.push((to, vec![message])),
            }
        }
        for (to, burst) in bursts {
            let count = burst.len() as u64;
            if handles.get(&to).is_some_and(|handle| !handle.queue.push(burst)) {
                self.counters.dropped.fetch_add(count, Relaxed);
            }
        }
    }

    fn send_snapshot(
        &self,
        handles: &BTreeMap<u64, PeerTaskHandle>,
        to: u64,
        message: PeerMessage,
    ) {
        let Some((handle, endpoint)) =
            handles.get(&to).and_then(|handle| Some((handle, handle.addresses.current()?.clone())))
        else {
            (self.on_event)(PeerTransportEvent::SnapshotDone {
                shard: message.shard,
                to,
                ok: false,
            });
            return;
        };
        let queue = handle.queue.clone();
        let inline = Box::new(move |message| queue.push(vec![message]));
        let transfer = SnapshotTransfer {
            cluster: self.config.cluster.clone(),
            from: self.config.node,
            to,
            disk_id: self.config.disk_id,
            endpoint,
            tls: self.tls.clone(),
            counters: Arc::clone(&self.counters),
        };
        self.outgoing.send(&self.runtime, transfer, message, &self.on_event, inline);
    }

    /// Cancels a shard's snapshot transfers after this node has lost its leadership.
    pub fn abort_snapshots(&self, shard: u32) {
        self.outgoing.abort(shard);
    }

    /// Returns the counters of outgoing traffic.
    pub fn counters(&self) -> Arc<PeerClientCounters> {
        Arc::clone(&self.counters)
    }
}

/// The state of the task that sends to one peer.
struct PeerSender {
    cluster: String,
    from: u64,
    disk_id: u64,
    to: u64,
    addresses: Arc<PeerEndpoints>,
    tls: ClusterTls,
    bursts: Receiver<Vec<PeerMessage>>,
    /// The total size in bytes of the Raft messages queued for this peer.
    queued: Arc<AtomicUsize>,
    /// Messages that did not fit into the last batch.
    leftover: Option<std::vec::IntoIter<PeerMessage>>,
    on_event: EventCallback,
    counters: Arc<PeerClientCounters>,
}

impl PeerSender {
    async fn run(mut self) {
        let mut backoff = BACKOFF_FIRST;
        let mut failures = 0;
        loop {
            let Some(endpoint) = self.addresses.current() else { return };
            match connect(endpoint, &self.tls, self.to).await {
                Ok(channel) => {
                    self.counters.connects.fetch_add(1, Relaxed);
                    backoff = BACKOFF_FIRST;
                    failures = 0;
                    if self.exchange(channel).await {
                        return;
                    }
                }
                Err(error) if failures == FAILURES_BEFORE_WARNING => {
                    let address = endpoint.uri();
                    tracing::warn!(to = self.to, %address, %error, "cannot connect to the peer node; still trying");
                }
                Err(error) => {
                    tracing::debug!(to = self.to, %error, "cannot connect to the peer node")
                }
            }

            failures += 1;
            self.counters.connection_failures.fetch_add(1, Relaxed);
            self.addresses.try_next();
            (self.on_event)(PeerTransportEvent::Unreachable(self.to));
            sleep(backoff).await;
            backoff = (backoff * 2).min(BACKOFF_MAX);
            self.drop_queued();
        }
    }

    /// Streams queued Raft messages to the peer over `channel`. Returns true if the `PeerClient`
    /// was dropped and the task should end, or false if the stream broke.
    async fn exchange(&mut self, channel: Channel) -> bool {
        let (out, batches) = batch_channel();
        let mut stub = Stub::new(channel).max_encoding_message_size(BATCH_BYTES_MAX);
        let call = stub.exchange(ReceiverStream::new(batches));
        tokio::pin!(call);
        loop {
            let batch = tokio::select! {
                biased;
                ended = &mut call => {
                    if let Err(status) = ended {
                        let (code, reason) = (status.code(), status.message());
                        tracing::debug!(to = self.to, ?code, reason, "the Raft stream to the peer node ended");
                    }
                    return false;
                }
                batch = self.next_batch() => batch,
            };
            let Some(batch) = batch else { return true };
            self.counters.batches.fetch_add(1, Relaxed);
            self.counters.messages.fetch_add(batch.messages.len() as u64, Relaxed);
            let sent = tokio::select! {
                biased;
                sent = out.send(batch) => sent.is_ok(),
                _ = &mut call => false,
            };
            if !sent {
                return false;
            }
        }
    }

    /// Waits until Raft messages are queued for the peer, and combines as many as fit into one
    /// batch.
    async fn next_batch(&mut self) -> Option<PeerBatch> {
        let mut batch = PeerBatch {
            cluster: self.cluster.clone(),
            from: self.from,
            to: self.to,
            messages: Vec::new(),
            seal: self.disk_id,
        };
        let mut bytes = 0;
        loop {
            if self.leftover.is_none() {
                let burst = if batch.messages.is_empty() {
                    self.bursts.recv().await?
                } else {
                    match self.bursts.try_recv() {
                        Ok(burst) => burst,
                        Err(_) => return Some(batch),
                    }
                };
                self.queued.fetch_sub(burst_bytes(&burst), Relaxed);
                self.leftover = Some(burst.into_iter());
            }
            while let Some(message) = self.leftover.as_mut().and_then(Iterator::next) {
                if message.raft.len() > BATCH_BYTES_MAX - (1 << 20) {
                    self.counters.too_large.fetch_add(1, Relaxed);
                    let bytes = message.raft.len();
                    tracing::warn!(
                        to = self.to,
                        shard = message.shard,
                        bytes,
                        "dropped an oversized Raft message"
                    );
                    (self.on_event)(PeerTransportEvent::Unreachable(self.to));
                    continue;
                }
                bytes += message.raft.len() + 16;
                batch.messages.push(message);
                if bytes >= BATCH_BYTES_SOFT {
                    return Some(batch);
                }
            }
            self.leftover = None;
        }
    }

    /// Discards the messages that were queued while the peer was disconnected, because they are
    /// stale.
    fn drop_queued(&mut self) {
        self.leftover = None;
        while let Ok(burst) = self.bursts.try_recv() {
            self.queued.fetch_sub(burst_bytes(&burst), Relaxed);
        }
    }
}

fn batch_channel() -> (Sender<PeerBatch>, Receiver<PeerBatch>) {
    channel(BATCHES_OUT_MAX)
}
