//! Caches OAuth 2.0 access tokens, so that concurrent tasks share one token request.
//!
//! A token request runs in a task of its own. It therefore completes even if the call that started
//! it has timed out, and calls keep using the old token while it is being renewed.

use std::{
    collections::BTreeMap,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use proto::v1::LookupError;
use tokio::{sync::watch, time::timeout};

use super::{
    HttpError, OAuthGrant, OutboundHttpClient, OutboundRequestContext, oauth_grant::IssuedToken,
};

/// Maximum number of cached tokens. The least recently used one is evicted.
const TOKENS_MAX: usize = 1_024;
/// Timeout for a token request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// How long no token is requested after a failure, so that a wrong setting cannot flood the token
/// endpoint.
const FAILURE_PAUSE: Duration = Duration::from_secs(5);
/// How long before its expiry a token is renewed, unless that exceeds half of its lifetime.
const RENEWAL_LEAD: Duration = Duration::from_secs(300);
/// How long before its expiry a token is no longer sent, unless that exceeds a tenth of its
/// lifetime.
const EXPIRY_MARGIN: Duration = Duration::from_secs(30);

/// The tenant and the grant. A changed client secret is a different grant, so it takes effect at
/// once.
type TokenKey = (Option<String>, OAuthGrant);

/// The access tokens of one worker, each with the time of its last use.
#[derive(Default)]
pub(crate) struct AccessTokenCache(Mutex<BTreeMap<TokenKey, (TokenSlot, Instant)>>);

/// The cache entry for one tenant and grant. Clones share the entry.
#[derive(Clone, Default)]
pub(crate) struct TokenSlot(watch::Sender<TokenState>);

#[derive(Default)]
struct TokenState {
    token: Option<CachedToken>,
    /// The error of the last token request, if it failed.
    failure: Option<HttpError>,
    is_requesting: bool,
    paused_until: Option<Instant>,
    /// The latest refresh token that the endpoint issued in place of the configured one.
    refresh_token: Option<String>,
}

struct CachedToken {
    value: String,
    renew_at: Instant,
    usable_until: Instant,
}

impl AccessTokenCache {
    pub(crate) fn slot(&self, grant: &OAuthGrant, context: &OutboundRequestContext) -> TokenSlot {
        let (key, now) = ((context.tenant.clone(), grant.clone()), Instant::now());
        let mut slots = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if slots.len() >= TOKENS_MAX && !slots.contains_key(&key) {
            let oldest = slots.values().map(|(_, used_at)| *used_at).min();
            slots.retain(|_, (_, used_at)| Some(*used_at) != oldest);
        }
        let (slot, used_at) = slots.entry(key).or_insert_with(|| (TokenSlot::default(), now));
        *used_at = now;
        slot.clone()
    }
}

impl TokenSlot {
    /// Returns an access token, and waits for the token endpoint only if no usable one is cached.
    pub(crate) async fn token(
        &self,
        grant: &OAuthGrant,
        client: &OutboundHttpClient,
        context: &OutboundRequestContext,
    ) -> Result<String, HttpError> {
        if self.0.send_if_modified(|state| state.begin_request(Instant::now())) {
            let span = telemetry::Span::child("access token", telemetry::TraceSpanKind::Internal);
            let request = self.clone().request(grant.clone(), client.clone(), context.clone());
            tokio::spawn(span.scope(request));
        }
        let mut changes = self.0.subscribe();
        loop {
            if let Some(outcome) = changes.borrow_and_update().outcome(Instant::now()) {
                return outcome;
            }
            // Waiting cannot fail, because `self` keeps the channel open.
            let _ = changes.changed().await;
        }
    }

    /// Marks a token that a server has rejected as expired, unless it was already replaced.
    pub(crate) fn discard(&self, rejected: &str) {
        self.0.send_modify(|state| state.discard(rejected, Instant::now()));
    }

    /// Suspends token requests for a while, because a server rejects even new tokens.
    pub(super) fn pause_requests(&self) {
        self.0.send_modify(|state| state.pause(Instant::now()));
    }

    async fn request(
        self,
        mut grant: OAuthGrant,
        client: OutboundHttpClient,
        context: OutboundRequestContext,
    ) {
        if let Some(configured) = &mut grant.refresh_token
            && let Some(latest) = &self.0.borrow().refresh_token
        {
            configured.clone_from(latest);
        }
        let started = Instant::now();
        let result = timeout(REQUEST_TIMEOUT, grant.request_token(&client, &context)).await;
        let result = result.unwrap_or_else(|_| {
            Err(HttpError::new(LookupError::Unreachable, "the request timed out"))
        });
        let host = grant.token_url.host_str().unwrap_or_default();
        let action = format!("cannot get an OAuth token from {host}");
        let result = result.map_err(|error| error.context(&action));
        self.0.send_modify(|state| state.finish_request(result, started, Instant::now()));
    }
}

impl TokenState {
    /// Returns whether the caller must now request a token.
    fn begin_request(&mut self, now: Instant) -> bool {
        let is_due = !self.is_requesting
            && self.paused_until.is_none_or(|until| until <= now)
            && self.token.as_ref().is_none_or(|token| token.renew_at <= now);
        self.is_requesting |= is_due;
        is_due
    }

    fn finish_request(
        &mut self,
        result: Result<IssuedToken, HttpError>,
        started: Instant,
        now: Instant,
    ) {
        self.is_requesting = false;
        match result {
            Ok(IssuedToken { access_token, lifetime, refresh_token }) => {
                self.token = Some(CachedToken {
                    value: access_token,
                    renew_at: started + (lifetime - RENEWAL_LEAD.min(lifetime / 2)),
                    usable_until: started + (lifetime - EXPIRY_MARGIN.min(lifetime / 10)),
                });
                self.refresh_token = refresh_token.or_else(|| self.refresh_token.take());
                self.failure = None;
            }
            Err(error) => {
                self.failure = Some(error);
                self.pause(now);
            }
        }
    }

    /// Returns the token or the error for a caller, or `None` if the caller must wait.
    fn outcome(&self, now: Instant) -> Option<Result<String, HttpError>> {
        match (&self.token, &self.failure) {
            (Some(token), _) if now < token.usable_until => Some(Ok(token.value.clone())),
            _ if self.is_requesting => None,
            (_, Some(error)) => Some(Err(error.clone())),
            // No better token is on its way, so let the server judge this one.
            (token, None) => token.as_ref().map(|token| Ok(token.value.clone())),
        }
    }

    fn discard(&mut self, rejected: &str, now: Instant) {
        if let Some(token) = self.token.as_mut().filter(|token| token.value == rejected) {
            (token.renew_at, token.usable_until) = (now, now);
        }
    }

    /// Starts a pause. A running pause is not extended, or steady calls could prolong it forever.
    fn pause(&mut self, now: Instant) {
        if self.paused_until.is_none_or(|until| until <= now) {
            self.paused_until = Some(now + FAILURE_PAUSE);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn issued(token: &str) -> Result<IssuedToken, HttpError> {
        let lifetime = Duration::from_secs(3_600);
        Ok(IssuedToken { access_token: token.to_owned(), lifetime, refresh_token: None })
    }

    #[test]
    fn token_is_renewed_before_expiry_and_used_while_the_endpoint_is_down() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let (mut state, down) = (TokenState::default(), HttpError::unreachable("down"));
        assert!(state.begin_request(at(0)) && !state.begin_request(at(0)));
        assert_eq!(state.outcome(at(0)), None);
        state.finish_request(issued("first"), at(0), at(1));
        assert!(!state.begin_request(at(3_299)) && state.begin_request(at(3_300)));
        assert_eq!(state.outcome(at(3_300)), Some(Ok("first".into())), "no call waits for renewal");
        state.finish_request(Err(down.clone()), at(3_300), at(3_301));
        assert!(!state.begin_request(at(3_305)));
        assert_eq!(state.outcome(at(3_569)), Some(Ok("first".into())));
        assert_eq!(state.outcome(at(3_570)), Some(Err(down)));
        assert!(state.begin_request(at(3_570)));
        assert_eq!(state.outcome(at(3_570)), None);
        state.finish_request(issued("second"), at(3_570), at(3_571));
        state.discard("first", at(3_572));
        assert!(!state.begin_request(at(3_572)), "a late rejection spares the new token");
        assert_eq!(state.outcome(at(3_572)), Some(Ok("second".into())));
    }

    #[test]
    fn steady_rejections_do_not_prolong_the_pause() {
        let start = Instant::now();
        let mut state = TokenState::default();
        state.finish_request(issued("rejected"), start, start);
        let requests = (0..=5).map(|seconds| start + Duration::from_secs(seconds)).map(|now| {
            state.discard("rejected", now);
            let is_due = now > start && state.begin_request(now);
            state.pause(now);
            is_due
        });
        assert_eq!(requests.collect::<Vec<_>>(), [false, false, false, false, false, true]);
    }
}
