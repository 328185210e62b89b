//! Collects the live data that waits to be sent to one tab. Adding to it never blocks, so a slow
//! browser delays no other.

use std::sync::{Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use prost_reflect::MessageDescriptor;
use tokio::{sync::Notify, time::Instant};
use tonic::Status;

use super::{LiveUpdates, invalid_data};
use crate::protobuf_json;

/// The backlog at which a tab's data is dropped, and the tab starts again from the current state.
const QUEUED_BYTES_MAX: usize = 4 << 20;

/// A delivery as JSON. All its recipients share the text.
#[derive(Clone)]
pub(super) enum JsonPayload {
    Update(Bytes),
    View(Bytes),
    Heartbeat,
}

impl JsonPayload {
    /// Converts an encoded `DeskUpdate` or an encoded `ViewUpdate`, whichever is not empty.
    pub(super) fn new(live: &LiveUpdates, update: Vec<u8>, view: Vec<u8>) -> Result<Self, Status> {
        let convert = |kind: &MessageDescriptor, message: Vec<u8>| {
            let json = protobuf_json::from_protobuf(kind.clone(), message.into());
            json.map(Bytes::from).map_err(invalid_data)
        };
        match (update.is_empty(), view.is_empty()) {
            (false, _) => convert(&live.update_type, update).map(Self::Update),
            (true, false) => convert(&live.view_update_type, view).map(Self::View),
            (true, true) => Ok(Self::Heartbeat),
        }
    }
}

/// The tab has fallen too far behind, and its backlog has been dropped.
pub(super) struct Overflow;

impl From<Overflow> for Status {
    fn from(_: Overflow) -> Self {
        Self::data_loss("the browser reads its live data too slowly")
    }
}

#[derive(Default)]
pub(super) struct Outbox {
    pending: Mutex<Pending>,
    urgent: Notify,
}

#[derive(Default)]
struct Pending {
    updates: Vec<Bytes>,
    views: Vec<Bytes>,
    bytes: usize,
    /// The leader's time of the latest delivery, and when that delivery arrived.
    latest: Option<(u64, Instant)>,
}

impl Outbox {
    /// Adds a delivery to the next message.
    pub(super) fn push(
        &self,
        payload: &JsonPayload,
        at_ms: u64,
        now: Instant,
    ) -> Result<(), Overflow> {
        let pending = &mut *self.lock();
        if pending.bytes > QUEUED_BYTES_MAX {
            *pending = Pending::default();
            return Err(Overflow);
        }

        pending.latest = Some((at_ms, now));
        let (list, json) = match payload {
            JsonPayload::Update(json) => (&mut pending.updates, json),
            JsonPayload::View(json) => (&mut pending.views, json),
            JsonPayload::Heartbeat => return Ok(()),
        };
        pending.bytes += json.len();
        list.push(json.clone());
        Ok(())
    }

    /// Asks for the next message to be sent now.
    pub(super) fn flush(&self) {
        self.urgent.notify_one();
    }

    /// Waits for a call of `flush`.
    pub(super) async fn flush_requested(&self) {
        self.urgent.notified().await;
    }

    /// Returns everything that is waiting as one JSON message, unless nothing is.
    pub(super) fn take_message(&self, reconnect_ms: u64) -> Option<Bytes> {
        let Pending { updates, views, bytes, latest } = std::mem::take(&mut *self.lock());
        // Browsers set their clocks by this time, so it includes the time for which data was held.
        let (at_ms, arrived) = latest?;
        let at_ms = at_ms + arrived.elapsed().as_millis() as u64;

        let mut message =
            format!(r#"{{"at_ms":{at_ms},"reconnect_ms":{reconnect_ms}"#).into_bytes();
        message.reserve(bytes + updates.len() + views.len() + 32);
        for (start, items) in [(r#","updates":["#, updates), (r#","views":["#, views)] {
            message.extend_from_slice(start.as_bytes());
            for (index, item) in items.iter().enumerate() {
                message.extend((index > 0).then_some(b','));
                message.extend_from_slice(item);
            }
            message.push(b']');
        }
        message.push(b'}');
        Some(message.into())
    }

    fn lock(&self) -> MutexGuard<'_, Pending> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
