//! Queues the requests that need no session, so that a whole shift can log in at once.
//!
//! A node hashes only a few passwords at a time, and a request to it times out within seconds. The
//! desk server therefore sends a few requests and keeps the others waiting. Tenants take turns.

use std::{
    collections::HashMap,
    hash::{BuildHasher as _, Hash, RandomState},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit},
    time::timeout,
};

/// Maximum number of requests that wait or run in one lane of a queue.
const LANE_REQUESTS_MAX: usize = 10_000;
/// Maximum time that a request waits for its turn.
const WAIT_MAX: Duration = Duration::from_secs(300);

/// Limits the requests in flight, and shares that limit between lanes, such as tenants.
pub(crate) struct LoginQueue {
    in_flight: Semaphore,
    lane_in_flight_max: usize,
    hasher: RandomState,
    /// The lanes that have requests, by the hash of their key.
    lanes: Mutex<HashMap<u64, Lane>>,
}

/// The requests with one key. Only those that hold one of its permits wait for the shared limit, so
/// the length of one lane does not affect how long another waits.
struct Lane {
    permits: Arc<Semaphore>,
    requests: usize,
}

/// A request's membership of a lane, which ends on drop.
struct LanePlace<'a> {
    queue: &'a LoginQueue,
    key: u64,
    permits: Arc<Semaphore>,
}

/// The permission to send one request. Hold it until the node has responded.
pub(crate) struct LoginTurn<'a> {
    _shared: SemaphorePermit<'a>,
    _own: OwnedSemaphorePermit,
    _place: LanePlace<'a>,
}

impl LoginQueue {
    pub(crate) fn new(in_flight_max: usize, lane_in_flight_max: usize) -> Self {
        debug_assert!((1..=in_flight_max).contains(&lane_in_flight_max));
        Self {
            in_flight: Semaphore::new(in_flight_max),
            lane_in_flight_max,
            hasher: RandomState::new(),
            lanes: Mutex::default(),
        }
    }

    /// Waits for a turn in the lane `key`. Returns `None` if the lane is full or the wait is too long.
    pub(crate) async fn wait(&self, key: impl Hash) -> Option<LoginTurn<'_>> {
        let place = self.join(self.hasher.hash_one(key))?;
        let turn = async {
            let own = Arc::clone(&place.permits).acquire_owned().await.ok()?;
            let shared = self.in_flight.acquire().await.ok()?;
            Some(LoginTurn { _shared: shared, _own: own, _place: place })
        };
        timeout(WAIT_MAX, turn).await.ok()?
    }

    fn join(&self, key: u64) -> Option<LanePlace<'_>> {
        let mut lanes = self.lanes();
        let lane = lanes.entry(key).or_insert_with(|| Lane {
            permits: Arc::new(Semaphore::new(self.lane_in_flight_max)),
            requests: 0,
        });
        if lane.requests >= LANE_REQUESTS_MAX {
            return None;
        }

        lane.requests += 1;
        Some(LanePlace { queue: self, key, permits: Arc::clone(&lane.permits) })
    }

    fn lanes(&self) -> MutexGuard<'_, HashMap<u64, Lane>> {
        self.lanes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for LanePlace<'_> {
    fn drop(&mut self) {
        let mut lanes = self.queue.lanes();
        let Some(lane) = lanes.get_mut(&self.key) else { return };
        lane.requests -= 1;
        if lane.requests == 0 {
            lanes.remove(&self.key);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::{FutureExt as _, future::join_all};

    use super::*;

    #[tokio::test]
    async fn small_tenant_overtakes_the_backlog_of_a_large_one() {
        let (queue, served) = (LoginQueue::new(4, 4), Mutex::new(Vec::new()));
        let tenants = std::iter::repeat_n("large", 5_000).chain(["small"]);
        join_all(tenants.map(async |tenant| {
            let _turn = queue.wait(tenant).await.expect("the lane has room");
            served.lock().expect("the lock is not poisoned").push(tenant);
            // The first requests last until all others have arrived.
            while queue.lanes().len() < 2 && served.lock().is_ok_and(|it| it.len() <= 4) {
                tokio::task::yield_now().await;
            }
        }))
        .await;

        let served = served.into_inner().expect("the lock is not poisoned");
        assert_eq!(served.len(), 5_001);
        assert!(served[..10].contains(&"small"));
        assert!(queue.lanes().is_empty());
    }

    #[tokio::test]
    async fn stalled_lane_fills_up_without_blocking_others() {
        let queue = LoginQueue::new(4, 2);
        let running = [queue.wait("stalled").await, queue.wait("stalled").await];
        let waiting = || {
            let mut request = Box::pin(queue.wait("stalled"));
            request.as_mut().now_or_never().is_none().then_some(request)
        };
        let mut requests: Vec<_> = (0..LANE_REQUESTS_MAX).filter_map(|_| waiting()).collect();
        assert_eq!(requests.len(), LANE_REQUESTS_MAX - running.len());
        assert!(queue.wait("other").await.is_some());

        // A client that disconnects gives its place back.
        requests.pop();
        assert!(waiting().is_some());
    }
}
