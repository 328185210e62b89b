//! Sends the deliveries for one tenant's tabs to their desk servers, each once per desk server.

use std::{
    collections::{BTreeMap, HashMap},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    },
};

use futures::{Stream, StreamExt as _};
use live_views::{LiveState, Subscriptions, TICK_INTERVAL};
use prost::Message as _;
use proto::v1::{TabBatch, TabDelivery};
use tokio::sync::mpsc;
use tokio_stream::wrappers::UnboundedReceiverStream;

use super::live_update_visibility::TabAccess;

/// The unsent data at which a desk server's stream is closed.
const QUEUED_BYTES_MAX: usize = 32 << 20;
/// The unsent data above which a desk server's stream admits no tabs and refreshes no views.
const BACKLOG_BYTES: usize = 256 << 10;

/// One tenant's tabs on this node.
#[derive(Default)]
pub(super) struct TenantTabs {
    pub(super) subscriptions: Subscriptions<TabAccess>,
    /// The streams that have tabs of this tenant, by their number.
    pub(super) streams: HashMap<u64, BatchQueue>,
    next_tick_ms: u64,
}

impl TenantTabs {
    /// Admits tabs and refreshes views, unless another desk server's stream has just done so.
    /// Returns true if more views are due.
    pub(super) fn tick(&mut self, state: &LiveState, now_ms: u64) -> bool {
        if now_ms < self.next_tick_ms {
            return false;
        }
        // Timers are not exact, and a tick that comes slightly early must not be skipped.
        self.next_tick_ms = now_ms + TICK_INTERVAL.as_millis() as u64 * 3 / 4;
        self.subscriptions.tick(state, now_ms)
    }

    pub(super) fn send_deliveries(&mut self, at_ms: u64) {
        let mut by_stream = BTreeMap::<u64, Vec<TabDelivery>>::new();
        for delivery in self.subscriptions.take_deliveries() {
            for tabs in delivery.tabs.chunk_by(|one, other| one.stream == other.stream) {
                let (update, view) = delivery.payload.clone().into_update_and_view();
                let deliveries = by_stream.entry(tabs[0].stream).or_default();
                let tabs = tabs.iter().map(|id| id.tab).collect();
                deliveries.push(TabDelivery { tabs, update, view, can_wait: delivery.can_wait });
            }
        }

        for (stream, deliveries) in by_stream {
            let queue = self.streams.get(&stream);
            debug_assert!(queue.is_some(), "a stream is registered for as long as it has tabs");
            if let Some(queue) = queue {
                queue.push(TabBatch { at_ms, deliveries, ..TabBatch::default() });
            }
        }
    }
}

/// The batches that wait to be sent to one desk server. It is bounded in bytes and never blocks,
/// so that a slow desk server delays no other.
#[derive(Clone)]
pub(super) struct BatchQueue {
    sender: mpsc::UnboundedSender<(TabBatch, usize)>,
    bytes: Arc<AtomicUsize>,
    has_overflowed: Arc<AtomicBool>,
}

impl BatchQueue {
    /// Returns a queue and the stream of its batches.
    pub(super) fn new() -> (Self, impl Stream<Item = TabBatch>) {
        let (sender, receiver) = mpsc::unbounded_channel();
        let queue = Self { sender, bytes: Arc::default(), has_overflowed: Arc::default() };

        let queued = Arc::clone(&queue.bytes);
        let batches = UnboundedReceiverStream::new(receiver).map(move |(batch, bytes)| {
            queued.fetch_sub(bytes, Relaxed);
            batch
        });
        (queue, batches)
    }

    /// Adds a batch. After one has been dropped, all later ones are too, because they build on it.
    pub(super) fn push(&self, batch: TabBatch) {
        let bytes = batch.encoded_len();
        if self.has_overflowed() || self.bytes.fetch_add(bytes, Relaxed) + bytes > QUEUED_BYTES_MAX
        {
            self.has_overflowed.store(true, Relaxed);
            return;
        }
        // An error means that the desk server has gone, which its stream's task notices.
        let _ = self.sender.send((batch, bytes));
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.has_overflowed.load(Relaxed)
    }

    pub(super) fn has_backlog(&self) -> bool {
        self.bytes.load(Relaxed) > BACKLOG_BYTES
    }

    /// Waits until the desk server has gone.
    pub(super) async fn closed(&self) {
        self.sender.closed().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_queue_that_has_dropped_a_batch_sends_no_later_one() {
        let batch = |at_ms, bytes| {
            let delivery = TabDelivery { update: vec![0; bytes], ..TabDelivery::default() };
            TabBatch { at_ms, deliveries: vec![delivery], ..TabBatch::default() }
        };
        let (queue, mut batches) = BatchQueue::new();

        queue.push(batch(1, BACKLOG_BYTES));
        assert!(queue.has_backlog());
        assert_eq!(batches.next().await.map(|batch| batch.at_ms), Some(1));
        assert!(!queue.has_backlog());

        queue.push(batch(2, QUEUED_BYTES_MAX));
        queue.push(batch(3, 1));
        assert!(queue.has_overflowed());
        drop(queue);
        assert_eq!(batches.count().await, 0);
    }
}
