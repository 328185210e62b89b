//! Limits the request rate of each API token with a token bucket that holds one minute's requests.
//! Each node keeps its own buckets in memory.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
};

use proto::v1::ApiToken;

const MINUTE_US: u64 = 60_000_000;
const SECOND_US: u64 = 1_000_000;

/// The time at which each bucket will be full again, in Unix microseconds, by the hash of the API
/// token. Clones share the state.
#[derive(Clone, Default)]
pub(crate) struct ApiTokenRateLimiter(Arc<Mutex<HashMap<Vec<u8>, u64>>>);

impl ApiTokenRateLimiter {
    /// Counts a request. If the bucket is empty, returns the seconds until the next request is
    /// allowed. A refused request is not counted.
    pub(crate) fn acquire(&self, token: &ApiToken, now_ms: u64) -> Result<(), u64> {
        let now_us = now_ms * 1_000;
        let capacity = u64::from(token.requests_per_minute).max(1);
        let cost_us = MINUTE_US / capacity;
        let mut buckets = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let known = buckets.get(&token.sha256).copied();
        if known.is_none() {
            // A full bucket needs no entry. This also drops the buckets of revoked tokens.
            buckets.retain(|_, full_at_us| *full_at_us > now_us);
        }
        // A clock that is set back must not block the token. After a large step, the bucket starts again.
        let empty_us = now_us + capacity * cost_us;
        let known = known.filter(|full_at_us| *full_at_us <= empty_us + MINUTE_US);
        let before_us = known.unwrap_or_default().clamp(now_us, empty_us);
        let wait_us = (before_us + cost_us).saturating_sub(empty_us);
        let after_us = if wait_us == 0 { before_us + cost_us } else { before_us };
        buckets.insert(token.sha256.clone(), after_us);
        if wait_us == 0 { Ok(()) } else { Err(wait_us.div_ceil(SECOND_US)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: u64 = 1_766_620_800_000;

    fn token(hash: u8, requests_per_minute: u32) -> ApiToken {
        ApiToken { sha256: vec![hash], requests_per_minute, ..ApiToken::default() }
    }

    #[test]
    fn bucket_allows_one_minute_at_once_and_refills_evenly() {
        for (limit, wait_seconds) in [(1, 60), (7, 9), (6_000, 1)] {
            let (limiter, crm) = (ApiTokenRateLimiter::default(), token(1, limit));
            assert!((0..limit).all(|_| limiter.acquire(&crm, NOW).is_ok()), "{limit}");
            for _ in 0..3 {
                assert_eq!(limiter.acquire(&crm, NOW), Err(wait_seconds), "{limit}");
            }
            assert_eq!(limiter.acquire(&token(2, limit), NOW), Ok(()), "tokens share no bucket");
            let refilled = NOW + 60_000_u64.div_ceil(limit.into());
            assert_eq!(limiter.acquire(&crm, refilled), Ok(()), "{limit}");
            assert!(limiter.acquire(&crm, refilled).is_err(), "{limit}");
        }
    }

    #[test]
    fn full_buckets_are_dropped() {
        let limiter = ApiTokenRateLimiter::default();
        assert_eq!(limiter.acquire(&token(1, 1), NOW), Ok(()));
        assert_eq!(limiter.acquire(&token(2, 1), NOW + 60_000), Ok(()));
        assert_eq!(limiter.0.lock().expect("the lock is not poisoned").len(), 1);
    }

    #[test]
    fn retry_time_holds_after_the_clock_is_set_back() {
        let (limiter, crm) = (ApiTokenRateLimiter::default(), token(1, 60));
        assert_eq!(limiter.acquire(&crm, NOW + 3_600_000), Ok(()));
        assert_eq!(limiter.acquire(&crm, NOW + 90_000), Ok(()));
        assert_eq!(limiter.acquire(&crm, NOW), Err(1));
        assert_eq!(limiter.acquire(&crm, NOW + 1_000), Ok(()));
    }
}
