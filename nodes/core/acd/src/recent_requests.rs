//! Remembers the idempotency keys of the calls that the API has started, so that a client's retry
//! places no second call. Unlike the reply cache, it recognises a retry that another node submits.

use std::collections::{BTreeMap, VecDeque};

use crate::snapshot_encoding::{Result, SnapshotValue};
use crate::tenant_limits::{RECENT_REQUESTS_MAX, REQUEST_RETENTION_MS};
use crate::{CallId, Timestamp};

#[derive(Clone, Debug, Default)]
pub(crate) struct RecentRequests {
    by_key: BTreeMap<u64, RecentRequest>,
    /// The keys, oldest first.
    order: VecDeque<u64>,
}

/// A request that has started a call. It contains no personal data.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RecentRequest {
    /// See `OriginateCall.request_key`.
    pub(crate) key: u64,
    /// See `OriginateCall.request_digest`.
    pub(crate) digest: u64,
    pub(crate) call: CallId,
    pub(crate) at: Timestamp,
}

impl RecentRequest {
    fn has_expired(&self, now: Timestamp) -> bool {
        self.at.saturating_add(REQUEST_RETENTION_MS) <= now
    }
}

impl RecentRequests {
    pub(crate) fn find(&self, key: u64, now: Timestamp) -> Option<&RecentRequest> {
        self.by_key.get(&key).filter(|request| !request.has_expired(now))
    }

    /// Adds the latest request, and forgets those that have expired or exceed the limit.
    pub(crate) fn insert(&mut self, request: RecentRequest) {
        while let Some(&oldest) = self.order.front()
            && (self.order.len() >= RECENT_REQUESTS_MAX || self.find(oldest, request.at).is_none())
        {
            self.order.pop_front();
            self.by_key.remove(&oldest);
        }

        if self.by_key.insert(request.key, request).is_none() {
            self.order.push_back(request.key);
        }
    }
}

impl SnapshotValue<Vec<SavedRecentRequest>> for RecentRequests {
    fn save(&self) -> Vec<SavedRecentRequest> {
        self.order.iter().filter_map(|key| self.by_key.get(key)).map(RecentRequest::save).collect()
    }

    fn restore(saved: Vec<SavedRecentRequest>) -> Result<Self> {
        let mut requests = Self::default();
        for row in saved {
            requests.insert(RecentRequest::restore(row)?);
        }
        Ok(requests)
    }
}

stored! {
    RecentRequest as SavedRecentRequest {
        key: fixed64 = 1,
        digest: fixed64 = 2,
        call: fixed64 = 3,
        at: uint64 = 4 as time,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn oldest_request_is_forgotten_at_the_limit() {
        let mut requests = RecentRequests::default();
        for key in 0..=RECENT_REQUESTS_MAX as u64 {
            requests.insert(RecentRequest { key, digest: 0, call: key, at: 0 });
        }

        assert!(requests.find(0, 0).is_none());
        assert_eq!(requests.find(1, 0).map(|request| request.call), Some(1));
        assert_eq!(requests.by_key.len(), RECENT_REQUESTS_MAX);
    }
}
