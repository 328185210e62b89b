//! Limits the connections, API requests and login attempts that the web server accepts from
//! browsers. A metric counts the rejections by limit name, and `docs/reference/limits.md` lists the limits.

use std::{
    collections::{HashMap, HashSet},
    hash::{BuildHasher as _, RandomState},
    net::{IpAddr, Ipv6Addr},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use mtls::API_TOKEN_PREFIX;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::{Code, Status};

/// Maximum number of concurrent connections. A working agent's tab has a WebSocket and one or two
/// idle HTTP connections.
const CONNECTIONS_MAX: usize = 50_000;
/// Maximum number of concurrent API requests from all clients.
const REQUESTS_MAX: usize = 1_024;
/// Maximum requests in ten seconds per session. The same limit applies per IP address to requests
/// with a token that no node has accepted.
const REQUESTS_PER_SESSION_MAX: u32 = 200;
/// Maximum login attempts per user name and IP address in one minute. Without the address, anybody
/// could lock a user out. The nodes limit the guesses from all addresses together.
const LOG_INS_PER_NAME_MAX: u32 = 10;
/// Once the nodes have throttled this many logins from an IP address in one minute, its further
/// logins are refused without asking a node.
const THROTTLED_LOG_INS_PER_ADDRESS_MAX: u32 = 300;
/// Maximum number of requests without a session that are being read, wait or run.
const ANONYMOUS_REQUESTS_MAX: usize = 15_000;
/// Maximum body size of such a request, which bounds the memory of those that wait.
pub(crate) const ANONYMOUS_REQUEST_BYTES_MAX: usize = 8 << 10;
/// Maximum number of open browser tabs per session.
const TABS_PER_SESSION_MAX: u32 = 20;
/// Maximum number of clients (sessions, user names or IP addresses) that one rate limiter tracks.
/// At this number, it resets all its counters to bound its memory use.
const TRACKED_KEYS_MAX: usize = 100_000;
/// Maximum size of an API request body.
pub(crate) const REQUEST_BYTES_MAX: usize = 256 << 10;
/// Maximum time to receive an API request body.
pub(crate) const BODY_TIMEOUT: Duration = Duration::from_secs(15);
/// Maximum size of an imported file, and of an `Admin/Apply` request.
pub(crate) const LARGE_REQUEST_BYTES_MAX: usize = 8 << 20;
/// Maximum time to receive a body above `REQUEST_BYTES_MAX`, or an imported file.
pub(crate) const LARGE_BODY_TIMEOUT: Duration = Duration::from_secs(60);
/// Maximum number of concurrent requests with such a body.
const LARGE_REQUESTS_MAX: usize = 4;

pub(crate) const REQUEST_WINDOW: Duration = Duration::from_secs(10);
const LOGIN_WINDOW: Duration = Duration::from_secs(60);

/// The limit that a client exceeded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ClientLimitKind {
    Connections,
    Requests,
    SessionRequests,
    LogIns,
    Tabs,
    ChatConnections,
    ChatRequests,
    ChatMessages,
    ChatConversations,
    ChatFiles,
    ChatSize,
}

impl ClientLimitKind {
    pub(crate) const ALL: [Self; 11] = [
        Self::Connections,
        Self::Requests,
        Self::SessionRequests,
        Self::LogIns,
        Self::Tabs,
        Self::ChatConnections,
        Self::ChatRequests,
        Self::ChatMessages,
        Self::ChatConversations,
        Self::ChatFiles,
        Self::ChatSize,
    ];

    /// Returns the limit's metric label.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Connections => "connections",
            Self::Requests => "requests",
            Self::SessionRequests => "session_requests",
            Self::LogIns => "log_ins",
            Self::Tabs => "pages",
            Self::ChatConnections => "chat_connections",
            Self::ChatRequests => "chat_requests",
            Self::ChatMessages => "chat_messages",
            Self::ChatConversations => "chat_conversations",
            Self::ChatFiles => "chat_files",
            Self::ChatSize => "chat_size",
        }
    }
}

/// The state of all rate and concurrency limits.
pub(crate) struct ClientLimits {
    connections: Arc<Semaphore>,
    requests: Arc<Semaphore>,
    large_requests: Arc<Semaphore>,
    /// Held while an imported file is parsed, so that only one parser process runs at a time.
    import_parser: tokio::sync::Mutex<()>,
    /// Hashes user names and session tokens, so that they are never stored.
    hasher: RandomState,
    /// The session tokens that a node has accepted. Only these get a rate limit of their own,
    /// because a client can invent any number of other tokens.
    valid_tokens: Mutex<HashSet<u64>>,
    sessions: RateLimiter,
    /// Counts the requests with other tokens by IP address.
    unknown_tokens: RateLimiter,
    anonymous_requests: Arc<Semaphore>,
    names: RateLimiter,
    /// Counts the logins that nodes have throttled by IP address.
    throttled_logins: RateLimiter,
    open_tabs: Arc<Mutex<HashMap<u64, u32>>>,
}

impl Default for ClientLimits {
    fn default() -> Self {
        Self {
            connections: Arc::new(Semaphore::new(CONNECTIONS_MAX)),
            requests: Arc::new(Semaphore::new(REQUESTS_MAX)),
            large_requests: Arc::new(Semaphore::new(LARGE_REQUESTS_MAX)),
            import_parser: tokio::sync::Mutex::default(),
            hasher: RandomState::new(),
            valid_tokens: Mutex::default(),
            sessions: RateLimiter::new(REQUESTS_PER_SESSION_MAX, REQUEST_WINDOW),
            unknown_tokens: RateLimiter::new(REQUESTS_PER_SESSION_MAX, REQUEST_WINDOW),
            anonymous_requests: Arc::new(Semaphore::new(ANONYMOUS_REQUESTS_MAX)),
            names: RateLimiter::new(LOG_INS_PER_NAME_MAX, LOGIN_WINDOW),
            throttled_logins: RateLimiter::new(THROTTLED_LOG_INS_PER_ADDRESS_MAX, LOGIN_WINDOW),
            open_tabs: Arc::default(),
        }
    }
}

impl ClientLimits {
    /// Acquires a connection slot, which is released on drop.
    pub(crate) fn acquire_connection(&self) -> Result<OwnedSemaphorePermit, ClientLimitKind> {
        Arc::clone(&self.connections).try_acquire_owned().map_err(|_| ClientLimitKind::Connections)
    }

    /// Counts a request against the rate limit of its session or IP address. If the result is an
    /// `UnknownToken`, pass it to `confirm_token` once a node has accepted the request. A valid API
    /// token is not counted, because the nodes enforce its own limit. Neither is a request without a
    /// token, which waits in a login queue instead.
    pub(crate) fn check_rate(
        &self,
        token: Option<&str>,
        address: IpAddr,
    ) -> Result<Option<UnknownToken>, ClientLimitKind> {
        let address = self.address_key(address);
        let is_api_token = token.is_some_and(|token| token.starts_with(API_TOKEN_PREFIX));
        let (is_allowed, unknown) = match token.map(|token| self.hasher.hash_one(token)) {
            None => (true, None),
            Some(token) if self.valid_tokens().contains(&token) => {
                (is_api_token || self.sessions.allow(token), None)
            }
            Some(token) => {
                (self.unknown_tokens.allow(address), Some(UnknownToken { token, address }))
            }
        };
        if is_allowed { Ok(unknown) } else { Err(ClientLimitKind::SessionRequests) }
    }

    /// Records that a node has accepted a token. The request no longer counts against its IP
    /// address, because all agents of a company may share that address.
    pub(crate) fn confirm_token(&self, UnknownToken { token, address }: UnknownToken) {
        self.unknown_tokens.refund(address);
        self.add_valid_token(token);
    }

    /// Records a session token that a node has just issued.
    pub(crate) fn add_issued_token(&self, token: &str) {
        self.add_valid_token(self.hasher.hash_one(token));
    }

    /// Records how a node answered a request with this token. `unknown` is the result of
    /// `check_rate`. The requests of a revoked token count against their IP address again.
    pub(crate) fn note_token_result(
        &self,
        token: Option<&str>,
        unknown: Option<UnknownToken>,
        error: Option<&Status>,
    ) {
        match (token, unknown, error.map(Status::code)) {
            (Some(token), _, Some(Code::Unauthenticated))
                if token.starts_with(API_TOKEN_PREFIX) =>
            {
                self.valid_tokens().remove(&self.hasher.hash_one(token));
            }
            // A node looks a resource up only after it has accepted the token.
            (_, Some(unknown), None | Some(Code::NotFound)) => self.confirm_token(unknown),
            _ => {}
        }
    }

    fn add_valid_token(&self, token: u64) {
        let mut valid = self.valid_tokens();
        if valid.len() >= TRACKED_KEYS_MAX {
            valid.clear();
        }
        valid.insert(token);
    }

    fn valid_tokens(&self) -> MutexGuard<'_, HashSet<u64>> {
        self.valid_tokens.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn address_key(&self, address: IpAddr) -> u64 {
        self.hasher.hash_one(client_network(address))
    }

    /// Acquires a slot for an API request. Hold the permit until the request ends.
    pub(crate) fn acquire_request(&self) -> Result<OwnedSemaphorePermit, ClientLimitKind> {
        Arc::clone(&self.requests).try_acquire_owned().map_err(|_| ClientLimitKind::Requests)
    }

    /// Acquires a slot for a request that needs no session. Such requests have their own slots,
    /// because they may wait for minutes.
    pub(crate) fn acquire_anonymous_request(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.anonymous_requests).try_acquire_owned().ok()
    }

    /// Acquires a slot for a request with a large body. Hold the permit until the request ends.
    pub(crate) fn acquire_large_request(&self) -> Result<OwnedSemaphorePermit, ClientLimitKind> {
        Arc::clone(&self.large_requests).try_acquire_owned().map_err(|_| ClientLimitKind::Requests)
    }

    /// Waits until no other imported file is being parsed.
    pub(crate) async fn wait_for_import_parser(&self) -> tokio::sync::MutexGuard<'_, ()> {
        self.import_parser.lock().await
    }

    /// Counts a login attempt, and fails if a login rate limit is exceeded.
    pub(crate) fn check_login(&self, name: &str, address: IpAddr) -> Result<(), ClientLimitKind> {
        let address = self.address_key(address);
        let is_allowed = self.throttled_logins.has_room(address)
            && self.names.allow(self.hasher.hash_one((name, address)));
        if is_allowed { Ok(()) } else { Err(ClientLimitKind::LogIns) }
    }

    /// Records that a node has refused a login from this address because of too many failures.
    pub(crate) fn note_throttled_login(&self, address: IpAddr) {
        self.throttled_logins.allow(self.address_key(address));
    }

    /// Acquires a slot for an open browser tab of this session.
    pub(crate) fn acquire_tab(&self, session: &str) -> Result<BrowserTabPermit, ClientLimitKind> {
        let key = self.hasher.hash_one(session);
        let mut open_tabs = self.open_tabs.lock().unwrap_or_else(PoisonError::into_inner);
        let open = open_tabs.entry(key).or_default();
        if *open >= TABS_PER_SESSION_MAX {
            return Err(ClientLimitKind::Tabs);
        }
        *open += 1;
        Ok(BrowserTabPermit { key, open_tabs: Arc::clone(&self.open_tabs) })
    }

    /// Waits until no request is in flight.
    pub(crate) async fn wait_until_idle(&self) {
        let all = u32::try_from(REQUESTS_MAX).unwrap_or(u32::MAX);
        let _all = self.requests.acquire_many(all).await;
        let all = u32::try_from(ANONYMOUS_REQUESTS_MAX).unwrap_or(u32::MAX);
        let _anonymous = self.anonymous_requests.acquire_many(all).await;
    }
}

/// Returns the address by which a client is limited. An IPv6 client can choose any address in its /64
/// network, so that network counts as one address.
pub(crate) fn client_network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(ip) => IpAddr::V6(Ipv6Addr::from_bits(ip.to_bits() & (u128::MAX << 64))),
        ip @ IpAddr::V4(_) => ip,
    }
}

/// A session token that no node has accepted yet, and the IP address that its request was counted
/// against. Both are hashed.
#[derive(Clone, Copy)]
pub(crate) struct UnknownToken {
    token: u64,
    address: u64,
}

/// The slot of one open browser tab, which is released on drop.
pub(crate) struct BrowserTabPermit {
    key: u64,
    open_tabs: Arc<Mutex<HashMap<u64, u32>>>,
}

impl Drop for BrowserTabPermit {
    fn drop(&mut self) {
        let mut open_tabs = self.open_tabs.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(open) = open_tabs.get_mut(&self.key) {
            *open -= 1;
            if *open == 0 {
                open_tabs.remove(&self.key);
            }
        }
    }
}

/// A fixed-window rate limiter with one counter per key.
pub(crate) struct RateLimiter {
    limit: u32,
    window: Duration,
    state: Mutex<(Instant, HashMap<u64, u32>)>,
}

impl RateLimiter {
    pub(crate) fn new(limit: u32, window: Duration) -> Self {
        Self { limit, window, state: Mutex::new((Instant::now(), HashMap::new())) }
    }

    /// Counts one request from `client` and returns true if that client is still within its limit
    /// for the current time window.
    pub(crate) fn allow(&self, client: u64) -> bool {
        let mut all = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let (since, counts) = &mut *all;
        if since.elapsed() >= self.window || counts.len() >= TRACKED_KEYS_MAX {
            *since = Instant::now();
            counts.clear();
        }
        let count = counts.entry(client).or_default();
        let is_allowed = *count < self.limit;
        *count += u32::from(is_allowed);
        is_allowed
    }

    /// Returns whether `allow` would admit a request from `client`, without counting one.
    fn has_room(&self, client: u64) -> bool {
        let all = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let (since, counts) = &*all;
        since.elapsed() >= self.window
            || counts.get(&client).is_none_or(|count| *count < self.limit)
    }

    /// Returns the time until the current window ends.
    pub(crate) fn time_to_reset(&self) -> Duration {
        let all = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        self.window.saturating_sub(all.0.elapsed())
    }

    /// Takes back one request that `allow` counted.
    pub(crate) fn refund(&self, client: u64) {
        let mut all = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(count) = all.1.get_mut(&client) {
            *count = count.saturating_sub(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    #[test]
    fn login_rate_limit_applies_per_user_name_and_address() {
        let limits = ClientLimits::default();
        let address = IpAddr::from(Ipv4Addr::LOCALHOST);
        let tries = (0..50).filter(|_| limits.check_login("anna", address).is_ok()).count();
        assert_eq!(u32::try_from(tries), Ok(LOG_INS_PER_NAME_MAX));
        assert_eq!(limits.check_login("boris", address), Ok(()));
        assert_eq!(limits.check_login("anna", IpAddr::from([127, 0, 0, 2])), Ok(()));
    }

    #[test]
    fn invented_tokens_share_the_limit_of_their_network() {
        let limits = ClientLimits::default();
        let address = |host: u16| IpAddr::from([0x2001, 0xdb8, 0, 0, 0, 0, 0, host]);
        limits.add_issued_token("valid");
        let admitted = (0..1_000)
            .filter(|n| limits.check_rate(Some(&format!("forged{n}")), address(*n)).is_ok())
            .count();
        assert_eq!(u32::try_from(admitted), Ok(REQUESTS_PER_SESSION_MAX));
        assert!(limits.check_rate(Some("valid"), address(1)).is_ok());
        assert!(limits.check_rate(None, address(1)).is_ok(), "logins are counted separately");
    }

    #[test]
    fn valid_sessions_behind_one_address_have_their_own_limits() {
        let limits = ClientLimits::default();
        let address = IpAddr::from(Ipv4Addr::LOCALHOST);
        for n in 0..1_000 {
            let unknown = limits.check_rate(Some(&format!("session{n}")), address);
            limits.confirm_token(unknown.ok().flatten().expect("a new token is admitted"));
        }
        let admitted =
            (0..1_000).filter(|_| limits.check_rate(Some("session0"), address).is_ok()).count();
        assert_eq!(u32::try_from(admitted), Ok(REQUESTS_PER_SESSION_MAX));
        assert!(limits.check_rate(Some("session1"), address).is_ok());
    }

    #[test]
    fn api_token_is_exempt_only_while_the_nodes_accept_it() {
        let limits = ClientLimits::default();
        let (address, token) = (IpAddr::from(Ipv4Addr::LOCALHOST), format!("{API_TOKEN_PREFIX}1"));
        let admitted =
            || (0..1_000).filter(|_| limits.check_rate(Some(&token), address).is_ok()).count();
        let unknown = limits.check_rate(Some(&token), address);
        limits.confirm_token(unknown.ok().flatten().expect("a new token is admitted"));
        assert_eq!(admitted(), 1_000);
        limits.note_token_result(Some(&token), None, Some(&Status::unauthenticated("revoked")));
        assert_eq!(u32::try_from(admitted()), Ok(REQUESTS_PER_SESSION_MAX));
    }

    #[test]
    fn closing_a_tab_releases_its_slot() {
        let limits = ClientLimits::default();
        let mut permits: Vec<_> = (0..100).filter_map(|_| limits.acquire_tab("s").ok()).collect();
        assert_eq!(u32::try_from(permits.len()), Ok(TABS_PER_SESSION_MAX));
        permits.pop();
        assert!(limits.acquire_tab("s").is_ok() && limits.acquire_tab("another").is_ok());
        permits.clear();
        assert!(limits.open_tabs.lock().expect("the mutex is not poisoned").is_empty());
    }
}
