//! Holds one tenant's live agents, queues, calls and voicemails on this node, and passes their
//! changes to the tabs of desk servers and to the subscribers of `WatchDesk`.
//!
//! To save CPU time, each row is encoded only once. Subscribers who may see the same rows also
//! share the complete encoded message.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use bytes::{Bytes, BytesMut};
use live_views::{LiveState, Row, RowChange, Visibility};
use prost::Message as _;
use proto::v1::DeskUpdate;
use tokio::sync::{broadcast, watch};

use super::{live_update_visibility::LiveUpdateFilter, tenant_tabs::TenantTabs};

/// Maximum number of updates buffered for a subscriber. A subscriber that is further behind
/// receives the full state.
const BUFFERED_UPDATES_MAX: usize = 64;

/// What a subscriber receives about one changed row.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum SentChange {
    Nothing,
    Row(Visibility),
    /// The subscriber could see the row before, but no longer can.
    Removal,
}

/// The agents, queues, calls and voicemails that have changed since the previous update.
pub(super) struct LiveFeedUpdate {
    pub(super) number: u64,
    at_ms: u64,
    changes: Vec<RowChange>,
    /// A cache of this update's encoded messages, shared by subscribers with the same permissions.
    encoded: Mutex<HashMap<Vec<SentChange>, Bytes>>,
}

/// One lock covers the rows and the tabs, so that a tab's first rows and the changes that follow
/// them neither overlap nor leave a gap.
#[derive(Default)]
struct LiveFeedState {
    number: u64,
    rows: LiveState,
    tabs: TenantTabs,
}

/// One tenant's live agents, queues, calls and voicemails, shared by all browser sessions that
/// subscribe through this node.
pub(super) struct LiveStateFeed {
    state: Mutex<LiveFeedState>,
    updates: broadcast::Sender<Arc<LiveFeedUpdate>>,
    /// The time of the leader's last update in Unix milliseconds, or 0 before the first.
    last_update_ms: watch::Sender<u64>,
}

impl LiveStateFeed {
    pub(super) fn new() -> Self {
        Self {
            state: Mutex::default(),
            updates: broadcast::Sender::new(BUFFERED_UPDATES_MAX),
            last_update_ms: watch::Sender::new(0),
        }
    }

    pub(super) fn updates(&self) -> broadcast::Receiver<Arc<LiveFeedUpdate>> {
        self.updates.subscribe()
    }

    pub(super) fn last_update_ms(&self) -> watch::Receiver<u64> {
        self.last_update_ms.subscribe()
    }

    /// Applies an update from the leader, and passes on the resulting changes.
    pub(super) fn apply(&self, update: DeskUpdate) {
        let at_ms = update.at_ms;
        let mut guard = self.lock();
        let state = &mut *guard;
        let changes = state.rows.apply(update);

        state.tabs.subscriptions.publish(&state.rows, &changes);
        state.tabs.send_deliveries(at_ms);

        if !changes.is_empty() {
            state.number += 1;
            let update =
                LiveFeedUpdate { number: state.number, at_ms, changes, encoded: Mutex::default() };
            // Ignore the error: it only means that nobody is subscribed at the moment.
            let _ = self.updates.send(Arc::new(update));
        }
        drop(guard);
        self.last_update_ms.send_replace(at_ms);
    }

    /// Changes the tenant's tabs, and sends what results from that.
    pub(super) fn with_tabs<T>(&self, change: impl FnOnce(&mut TenantTabs, &LiveState) -> T) -> T {
        let state = &mut *self.lock();
        let result = change(&mut state.tabs, &state.rows);
        state.tabs.send_deliveries(state.rows.at_ms());
        result
    }

    /// Returns the current update number and the full state that a subscriber may see.
    pub(super) fn full_state(&self, filter: &LiveUpdateFilter) -> (u64, Bytes) {
        let state = self.lock();
        let mut message = encode_header(true, state.rows.at_ms());
        for row in state.rows.rows().filter_map(|row| filter.visibility(row).apply(row)) {
            message.extend_from_slice(row.encoded());
        }
        (state.number, message.freeze())
    }

    fn lock(&self) -> MutexGuard<'_, LiveFeedState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl LiveFeedUpdate {
    /// Returns whether this update has low priority for the subscriber, so that it may be batched
    /// with later updates.
    ///
    /// An update that removes a visible row is never batched. The batch could otherwise both
    /// remove and add the same row.
    pub(super) fn can_wait(&self, filter: &LiveUpdateFilter) -> bool {
        self.changes.iter().all(|RowChange { before, after }| {
            after.as_ref().is_some_and(|row| filter.is_secondary(row))
                || before
                    .iter()
                    .chain(after)
                    .all(|row| filter.visibility(row) == Visibility::Hidden)
        })
    }

    /// Returns the encoded update for a subscriber, or `None` if nothing visible has changed.
    pub(super) fn encoded(&self, filter: &LiveUpdateFilter) -> Option<Bytes> {
        let sent: Vec<_> = self.changes.iter().map(|change| sent_change(change, filter)).collect();
        if sent.iter().all(|sent| *sent == SentChange::Nothing) {
            return None;
        }

        let mut cache = self.encoded.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(message) = cache.get(&sent) {
            return Some(message.clone());
        }

        let mut message = encode_header(false, self.at_ms);
        for (RowChange { before, after }, sent) in self.changes.iter().zip(&sent) {
            match (sent, before, after) {
                (SentChange::Removal, Some(row), _) => message.extend(row.encode_removal()),
                (SentChange::Row(visibility), _, Some(row)) => {
                    message.extend_from_slice(visibility.apply(row).map_or(&[], |it| it.encoded()));
                }
                _ => {}
            }
        }
        let message = message.freeze();
        cache.insert(sent, message.clone());
        Some(message)
    }
}

fn sent_change<'a>(change: &'a RowChange, filter: &LiveUpdateFilter) -> SentChange {
    let seen = |row: &'a Option<Arc<Row>>| {
        let row = row.as_ref()?;
        let visibility = filter.visibility(row);
        Some((visibility, visibility.apply(row)?.encoded()))
    };
    match (seen(&change.before), seen(&change.after)) {
        // Send nothing if only fields that this subscriber cannot see have changed.
        (before, after) if before == after => SentChange::Nothing,
        (_, Some((visibility, _))) => SentChange::Row(visibility),
        (_, None) => SentChange::Removal,
    }
}

/// Encodes the start of a `DeskUpdate` update. The encoded agents, queues, calls and voicemails are
/// appended to it.
pub(super) fn encode_header(full: bool, at_ms: u64) -> BytesMut {
    BytesMut::from(
        DeskUpdate { whole: full, at_ms, ..DeskUpdate::default() }.encode_to_vec().as_slice(),
    )
}
