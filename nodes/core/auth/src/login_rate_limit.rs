//! Rate-limits failed logins. There are three limits: per user, per IP address, and per combination
//! of the two. Each node keeps its own counts in memory.
//!
//! The per-user limit does not apply to addresses from which that user has logged in before, so an
//! attacker cannot lock the user out. The limit per address grows with the number of users who log
//! in from it, so that the typing errors of a large office do not lock it out.

use std::{
    collections::HashMap,
    net::{IpAddr, Ipv6Addr},
    sync::{Arc, Mutex, PoisonError},
};

/// A token bucket that allows `burst` failures at once, and then one more every `refill_ms`
/// milliseconds.
#[derive(Debug, Clone, Copy)]
struct TokenBucketLimit {
    burst: u64,
    refill_ms: u64,
}

impl TokenBucketLimit {
    /// Returns how long a bucket needs to fill. A debt that no failures could have caused dates from a
    /// clock that was ahead, and does not count.
    fn debt_ms(self, full_at_ms: Option<&u64>, now_ms: u64) -> u64 {
        let debt_ms = full_at_ms.map_or(0, |full_at_ms| full_at_ms.saturating_sub(now_ms));
        if debt_ms > 2 * self.burst * self.refill_ms { 0 } else { debt_ms }
    }
}

/// The limit on failed logins for one user from one IP address.
const USER_AND_ADDRESS_LIMIT: TokenBucketLimit = TokenBucketLimit { burst: 10, refill_ms: 30_000 };
/// The limit on failed logins from one IP address, which all agents of a contact centre may share.
const ADDRESS_LIMIT: TokenBucketLimit = TokenBucketLimit { burst: 200, refill_ms: 1_000 };
/// The limit on failed logins for one user from all IP addresses.
const USER_LIMIT: TokenBucketLimit = TokenBucketLimit { burst: 200, refill_ms: 1_000 };
/// How long an IP address is trusted after a user has logged in from it, in milliseconds. Logins
/// from a trusted address are exempt from that user's `USER_LIMIT`.
const TRUSTED_ADDRESS_MS: u64 = 30 * 24 * 3_600_000;
/// Each time that this many users have logged in from an address, one of its failures is forgiven.
const LOGINS_PER_FORGIVEN_FAILURE: u64 = 4;
/// A user's login counts towards that only after a pause of this many milliseconds, so that an
/// attacker who has an account cannot earn guesses by logging in repeatedly.
const FORGIVENESS_PAUSE_MS: u64 = 3_600_000;
/// Maximum number of token buckets in memory. Adding another one evicts an arbitrary bucket.
const BUCKETS_MAX: usize = 50_000;
/// Maximum length of a user name in characters. Longer names are truncated.
const NAME_CHARS_MAX: usize = config::limits::NAME_CHARS_MAX;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum RateLimitKey {
    UserAndAddress(String, IpAddr),
    Address(IpAddr),
    User(String),
    /// The user has logged in successfully from this address.
    TrustedAddress(String, IpAddr),
}

/// The reason why a login was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LoginError {
    BadCredentials,
    /// The rate limit was reached, so the password was not checked.
    RateLimited {
        seconds: u64,
    },
}

/// Limits failed logins with token buckets per user and IP address. Each bucket is stored as the
/// time at which it will be full again. Clones share the state.
#[derive(Clone, Default)]
pub(crate) struct LoginRateLimiter(Arc<Mutex<HashMap<RateLimitKey, u64>>>);

/// A password attempt that has been counted as a failure in advance.
pub(crate) struct ChargedAttempt {
    name: String,
    from: IpAddr,
    limits: Vec<(RateLimitKey, TokenBucketLimit)>,
}

impl LoginRateLimiter {
    /// Counts a password attempt as a failure, or returns an error if a limit is reached. Counting
    /// it before the slow password check keeps parallel attempts within the limits.
    pub(crate) fn charge_attempt(
        &self,
        name: &str,
        from: Option<IpAddr>,
        now_ms: u64,
    ) -> Result<ChargedAttempt, LoginError> {
        let name: String = name.chars().take(NAME_CHARS_MAX).collect();
        let from = network(from);
        let trusted = RateLimitKey::TrustedAddress(name.clone(), from);
        let mut buckets = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut limits = vec![
            (RateLimitKey::UserAndAddress(name.clone(), from), USER_AND_ADDRESS_LIMIT),
            (RateLimitKey::Address(from), ADDRESS_LIMIT),
        ];
        if buckets.get(&trusted).is_none_or(|until_ms| *until_ms <= now_ms) {
            limits.push((RateLimitKey::User(name.clone()), USER_LIMIT));
        }
        let wait_ms = limits
            .iter()
            .map(|(key, limit)| wait_ms(&buckets, key, *limit, now_ms))
            .max()
            .unwrap_or_default();
        if wait_ms > 0 {
            return Err(LoginError::RateLimited { seconds: wait_ms.div_ceil(1_000) });
        }
        for (key, limit) in &limits {
            charge(&mut buckets, key.clone(), *limit, now_ms);
        }
        Ok(ChargedAttempt { name, from, limits })
    }

    /// Refunds an attempt whose password was correct, forgets the user's earlier failures at its
    /// address, and trusts that address.
    pub(crate) fn record_success(&self, attempt: ChargedAttempt, now_ms: u64) {
        let mut buckets = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        for (key, limit) in attempt.limits {
            if matches!(key, RateLimitKey::UserAndAddress(..)) {
                buckets.remove(&key);
            } else if let Some(full_at_ms) = buckets.get_mut(&key) {
                *full_at_ms = full_at_ms.saturating_sub(limit.refill_ms);
            }
        }
        trust_address(&mut buckets, attempt.name, attempt.from, now_ms);
    }

    /// Records that a user has logged in with SSO. The attempt must be refunded separately.
    pub(crate) fn record_sso_success(&self, name: &str, from: Option<IpAddr>, now_ms: u64) {
        let mut buckets = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        trust_address(&mut buckets, name.to_owned(), network(from), now_ms);
    }

    /// Charges an SSO login attempt to the IP address's limit on failed logins, or returns an error
    /// if that limit is reached. The attempt counts as a failure unless `refund` is called later.
    /// Per-user limits do not apply, because the user is not known yet.
    pub(crate) fn begin(&self, from: Option<IpAddr>, now_ms: u64) -> Result<(), LoginError> {
        let mut buckets = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let key = RateLimitKey::Address(network(from));
        let wait_ms = wait_ms(&buckets, &key, ADDRESS_LIMIT, now_ms);
        if wait_ms > 0 {
            return Err(LoginError::RateLimited { seconds: wait_ms.div_ceil(1_000) });
        }
        charge(&mut buckets, key, ADDRESS_LIMIT, now_ms);
        Ok(())
    }

    /// Removes a login attempt from the IP address's rate limit, because it succeeded or failed
    /// through no fault of the user.
    pub(crate) fn refund(&self, from: Option<IpAddr>) {
        let mut buckets = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(full_at_ms) = buckets.get_mut(&RateLimitKey::Address(network(from))) {
            *full_at_ms = full_at_ms.saturating_sub(ADDRESS_LIMIT.refill_ms);
        }
    }
}

/// Trusts the address from which a user has logged in, and forgives a part of one of its failures.
fn trust_address(
    buckets: &mut HashMap<RateLimitKey, u64>,
    name: String,
    from: IpAddr,
    now_ms: u64,
) {
    let trusted = RateLimitKey::TrustedAddress(name, from);
    let until_ms = now_ms + TRUSTED_ADDRESS_MS;
    let is_repeated =
        buckets.get(&trusted).is_some_and(|before_ms| before_ms + FORGIVENESS_PAUSE_MS > until_ms);
    put(buckets, trusted, until_ms);

    if !is_repeated && let Some(full_at_ms) = buckets.get_mut(&RateLimitKey::Address(from)) {
        let forgiven_ms = ADDRESS_LIMIT.refill_ms / LOGINS_PER_FORGIVEN_FAILURE;
        *full_at_ms = full_at_ms.saturating_sub(forgiven_ms);
    }
}

/// Returns the milliseconds until the bucket allows another attempt.
fn wait_ms(
    buckets: &HashMap<RateLimitKey, u64>,
    key: &RateLimitKey,
    limit: TokenBucketLimit,
    now_ms: u64,
) -> u64 {
    let debt_ms = limit.debt_ms(buckets.get(key), now_ms);
    (debt_ms + limit.refill_ms).saturating_sub(limit.burst * limit.refill_ms)
}

fn charge(
    buckets: &mut HashMap<RateLimitKey, u64>,
    key: RateLimitKey,
    limit: TokenBucketLimit,
    now_ms: u64,
) {
    let full_at_ms = now_ms + limit.debt_ms(buckets.get(&key), now_ms) + limit.refill_ms;
    put(buckets, key, full_at_ms);
}

fn put(buckets: &mut HashMap<RateLimitKey, u64>, key: RateLimitKey, until_ms: u64) {
    // If the map is full, evict an arbitrary token bucket. An attacker cannot predict which one,
    // because the hash map's order is random per process.
    if buckets.len() >= BUCKETS_MAX
        && !buckets.contains_key(&key)
        && let Some(other) = buckets.keys().next().cloned()
    {
        buckets.remove(&other);
    }
    buckets.insert(key, until_ms);
}

/// Reduces an IPv6 address to its /64 network, because one client controls all of it.
fn network(address: Option<IpAddr>) -> IpAddr {
    match address.unwrap_or(Ipv6Addr::UNSPECIFIED.into()).to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
        address => address,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: u64 = 1_766_620_800_000;

    fn address(number: u32) -> Option<IpAddr> {
        Some(std::net::Ipv4Addr::from_bits(0x0a00_0000 + number).into())
    }

    fn failed_login(limiter: &LoginRateLimiter, name: &str, from: u32, now_ms: u64) -> LoginError {
        limiter
            .charge_attempt(name, address(from), now_ms)
            .err()
            .unwrap_or(LoginError::BadCredentials)
    }

    fn valid_login(
        limiter: &LoginRateLimiter,
        name: &str,
        from: u32,
        now_ms: u64,
    ) -> Result<(), LoginError> {
        let attempt = limiter.charge_attempt(name, address(from), now_ms)?;
        limiter.record_success(attempt, now_ms);
        Ok(())
    }

    #[test]
    fn repeated_failures_block_even_the_correct_password() {
        let limiter = LoginRateLimiter::default();
        for _ in 0..USER_AND_ADDRESS_LIMIT.burst {
            assert_eq!(failed_login(&limiter, "anna", 1, NOW), LoginError::BadCredentials);
        }
        assert_eq!(
            valid_login(&limiter, "anna", 1, NOW),
            Err(LoginError::RateLimited { seconds: 30 })
        );
        assert_eq!(
            valid_login(&limiter, "ben", 1, NOW),
            Ok(()),
            "another user can log in from the same address"
        );
        assert_eq!(
            valid_login(&limiter, "anna", 2, NOW),
            Ok(()),
            "the same user can log in from another address"
        );
        let later = NOW + USER_AND_ADDRESS_LIMIT.refill_ms;
        assert_eq!(valid_login(&limiter, "anna", 1, later), Ok(()));
        assert_eq!(
            failed_login(&limiter, "anna", 1, later),
            LoginError::BadCredentials,
            "a successful login resets the failure count"
        );
    }

    #[test]
    fn corrected_clock_locks_nobody_out_and_keeps_the_limit() {
        let limiter = LoginRateLimiter::default();
        failed_login(&limiter, "anna", 1, NOW + 8 * 3_600_000);

        let guesses = (0..100).map(|_| failed_login(&limiter, "anna", 1, NOW));
        let checked = guesses.filter(|error| *error == LoginError::BadCredentials).count();
        assert_eq!(checked as u64, USER_AND_ADDRESS_LIMIT.burst);
    }

    #[test]
    fn one_address_cannot_try_every_user_name() {
        let limiter = LoginRateLimiter::default();
        let checked = (0..1_000)
            .filter(|name| {
                failed_login(&limiter, &name.to_string(), 1, NOW) == LoginError::BadCredentials
            })
            .count();
        assert_eq!(checked as u64, ADDRESS_LIMIT.burst);
    }

    #[test]
    fn typing_errors_do_not_lock_out_an_office() {
        let limiter = LoginRateLimiter::default();
        for number in 0..5_000 {
            let name = format!("agent{number}");
            if number % 10 == 0 {
                assert_eq!(failed_login(&limiter, &name, 1, NOW), LoginError::BadCredentials);
            }
            match number % 2 {
                0 => limiter.record_sso_success(&name, address(1), NOW),
                _ => assert_eq!(valid_login(&limiter, &name, 1, NOW), Ok(()), "{name}"),
            }
        }

        // The office has saved up nothing for a later attack.
        let guesses = (0..1_000).map(|name| failed_login(&limiter, &name.to_string(), 1, NOW));
        let checked = guesses.filter(|error| *error == LoginError::BadCredentials).count();
        assert!(checked as u64 <= ADDRESS_LIMIT.burst, "{checked}");
    }

    #[test]
    fn repeated_logins_to_one_account_earn_no_guesses() {
        let limiter = LoginRateLimiter::default();
        let checked = (0..1_000).filter(|name| {
            for _ in 0..LOGINS_PER_FORGIVEN_FAILURE {
                let _ = valid_login(&limiter, "mallory", 1, NOW);
            }
            failed_login(&limiter, &name.to_string(), 1, NOW) == LoginError::BadCredentials
        });
        assert_eq!(checked.count() as u64, ADDRESS_LIMIT.burst);
    }

    #[test]
    fn distributed_guessing_is_limited_without_locking_out_the_user() {
        let limiter = LoginRateLimiter::default();
        valid_login(&limiter, "anna", 1, NOW).expect("the user logs in before the attack");
        let checked = (2..2_000)
            .filter(|from| failed_login(&limiter, "anna", *from, NOW) == LoginError::BadCredentials)
            .count();
        assert_eq!(checked as u64, USER_LIMIT.burst);
        assert_eq!(
            valid_login(&limiter, "anna", 1, NOW),
            Ok(()),
            "the user can log in from a previously used address"
        );
        assert_eq!(
            valid_login(&limiter, "anna", 9_999, NOW),
            Err(LoginError::RateLimited { seconds: 1 })
        );
        assert_eq!(
            valid_login(&limiter, "anna", 9_999, NOW + 1_000),
            Ok(()),
            "the user can log in from a new address a second later"
        );
    }

    #[test]
    fn only_failed_sso_attempts_are_charged() {
        let limiter = LoginRateLimiter::default();
        for _ in 0..1_000 {
            limiter
                .begin(address(1), NOW)
                .expect("refunded attempts do not count towards the limit");
            limiter.refund(address(1));
        }
        let begun = (0..1_000).filter(|_| limiter.begin(address(1), NOW).is_ok()).count();
        assert_eq!(begun as u64, ADDRESS_LIMIT.burst);
        assert_eq!(
            valid_login(&limiter, "anna", 1, NOW),
            Err(LoginError::RateLimited { seconds: 1 }),
            "password logins from the same address are limited too"
        );
        assert_eq!(limiter.begin(address(2), NOW), Ok(()));
    }

    #[test]
    fn bucket_count_is_bounded() {
        let limiter = LoginRateLimiter::default();
        for from in 0..40_000 {
            failed_login(&limiter, &from.to_string(), from, NOW);
        }
        assert!(limiter.0.lock().expect("the lock is not poisoned").len() <= BUCKETS_MAX);
    }
}
