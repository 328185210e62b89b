//! Limits what anonymous chat visitors may use, per IP address and per tenant. `docs/reference/limits.md` lists
//! the limits.

use std::{
    collections::HashMap,
    hash::{BuildHasher as _, Hash, RandomState},
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use fair_share::Limits;
use proto::v1::ChatVisitor;

use super::operations::Operation;
use crate::client_limits::{ClientLimitKind, REQUEST_WINDOW, RateLimiter, client_network};

/// The visitors' part of the desk's connections. The others remain for users.
const CONNECTIONS_MAX: usize = 20_000;
/// The window of the limits on new conversations and on files.
const LONG_WINDOW: Duration = Duration::from_secs(600);
/// Maximum messages in ten seconds with one visitor token.
const MESSAGES_PER_VISITOR_MAX: u32 = 20;

// An address gets these amounts for each visitor in `--chat-visitors-per-address`.
const CONNECTIONS_PER_VISITOR: u32 = 4;
const REQUESTS_PER_VISITOR: u32 = 12;
const MESSAGES_PER_VISITOR: u32 = 2;
const FILES_PER_VISITOR: u32 = 2;

const TENANT_REQUESTS_MAX: u32 = 20_000;
const TENANT_MESSAGES_MAX: u32 = 5_000;
const TENANT_CONVERSATIONS_MAX: u32 = 5_000;
const TENANT_FILES_MAX: u32 = 2_000;
/// The concurrent long polls.
const POLLS: Limits = Limits::new(10_000, 5_000);
/// The other concurrent requests to the nodes.
const REQUESTS: Limits = Limits::new(256, 256);
/// The concurrent file transfers of one address and of all addresses, which bound the memory.
const TRANSFERS: Limits = Limits::new(3, 29);

/// A limit's answer to a request that exceeds it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Refusal {
    pub(super) limit: ClientLimitKind,
    pub(super) retry_after: Duration,
}

impl Refusal {
    pub(super) const CONNECTIONS: Self = Self::briefly(ClientLimitKind::ChatConnections);

    const fn briefly(limit: ClientLimitKind) -> Self {
        Self { limit, retry_after: Duration::from_secs(2) }
    }
}

/// The slots of an address that one request occupies.
pub(super) struct Admission {
    _request: Slot,
    _transfer: Option<Slot>,
}

/// The state of all limits on visitors.
pub(super) struct VisitorLimits {
    hasher: RandomState,
    /// True if connections come from a reverse proxy, so that they belong to no visitor's address.
    is_proxied: bool,
    connections: ConcurrencyLimiter,
    address_requests: ConcurrencyLimiter,
    transfers: ConcurrencyLimiter,
    tenant_polls: ConcurrencyLimiter,
    tenant_requests: ConcurrencyLimiter,
    visitor_messages: RateLimiter,
    requests: Rate,
    messages: Rate,
    conversations: Rate,
    files: Rate,
}

/// The rate limits on one kind of request.
struct Rate {
    limit: ClientLimitKind,
    by_address: RateLimiter,
    by_tenant: RateLimiter,
}

impl VisitorLimits {
    pub(super) fn new(visitors_per_address: u32, is_proxied: bool) -> Self {
        let rate = |limit, per_visitor: u32, per_tenant, window| Rate {
            limit,
            by_address: RateLimiter::new(visitors_per_address.saturating_mul(per_visitor), window),
            by_tenant: RateLimiter::new(per_tenant, window),
        };
        let per_address = visitors_per_address.saturating_mul(CONNECTIONS_PER_VISITOR) as usize;
        let of_all_connections = |per_key: usize| {
            let per_key = per_key.min(CONNECTIONS_MAX);
            ConcurrencyLimiter::new(Limits::new(per_key, CONNECTIONS_MAX - per_key))
        };
        Self {
            hasher: RandomState::new(),
            is_proxied,
            connections: of_all_connections(if is_proxied { CONNECTIONS_MAX } else { per_address }),
            address_requests: of_all_connections(per_address),
            transfers: ConcurrencyLimiter::new(TRANSFERS),
            tenant_polls: ConcurrencyLimiter::new(POLLS),
            tenant_requests: ConcurrencyLimiter::new(REQUESTS),
            visitor_messages: RateLimiter::new(MESSAGES_PER_VISITOR_MAX, REQUEST_WINDOW),
            requests: rate(
                ClientLimitKind::ChatRequests,
                REQUESTS_PER_VISITOR,
                TENANT_REQUESTS_MAX,
                REQUEST_WINDOW,
            ),
            messages: rate(
                ClientLimitKind::ChatMessages,
                MESSAGES_PER_VISITOR,
                TENANT_MESSAGES_MAX,
                REQUEST_WINDOW,
            ),
            conversations: rate(
                ClientLimitKind::ChatConversations,
                1,
                TENANT_CONVERSATIONS_MAX,
                LONG_WINDOW,
            ),
            files: rate(
                ClientLimitKind::ChatFiles,
                FILES_PER_VISITOR,
                TENANT_FILES_MAX,
                LONG_WINDOW,
            ),
        }
    }

    /// Counts a TCP connection as a visitor's until the slot is dropped.
    pub(super) fn acquire_connection(&self, address: IpAddr) -> Option<Slot> {
        let key = if self.is_proxied { 0 } else { self.key(client_network(address)) };
        self.connections.acquire(key)
    }

    /// Applies the limits of the visitor and of their address.
    pub(super) fn admit_address(
        &self,
        operation: Operation,
        address: IpAddr,
        visitor: &ChatVisitor,
    ) -> Result<Admission, Refusal> {
        let address = self.key(client_network(address));
        count(&self.requests.by_address, address, self.requests.limit)?;
        let request = self.address_requests.acquire(address).ok_or(Refusal::CONNECTIONS)?;
        let busy = Refusal::briefly(ClientLimitKind::ChatFiles);
        let transfer =
            operation.carries_file().then(|| self.transfers.acquire(address).ok_or(busy));
        let transfer = transfer.transpose()?;

        // The visitor's own limit comes first, so that one visitor cannot use up a shared address.
        if operation == Operation::SendMessage {
            count(&self.visitor_messages, self.key(&visitor.token), self.messages.limit)?;
        }
        if let Some(rate) = self.rate_of(operation) {
            count(&rate.by_address, address, rate.limit)?;
        }
        Ok(Admission { _request: request, _transfer: transfer })
    }

    /// Applies the tenant's limits. Hold the slot until a node has answered.
    pub(super) fn admit_tenant(&self, operation: Operation, tenant: &str) -> Result<Slot, Refusal> {
        let key = self.tenant_key(operation, tenant);
        let slot = match operation {
            Operation::WaitForMessages => self.tenant_polls.acquire(self.key(tenant)),
            _ => self.tenant_requests.acquire(self.key(tenant)),
        };
        let slot = slot.ok_or(Refusal::CONNECTIONS)?;
        let rate = self.rate_of(operation).unwrap_or(&self.requests);
        count(&rate.by_tenant, key, rate.limit)?;
        Ok(slot)
    }

    /// Takes back a request that a node has not accepted, so that invented tokens cannot use up what
    /// the tenant's visitors need.
    pub(super) fn refund_tenant(&self, operation: Operation, tenant: &str) {
        let rate = self.rate_of(operation).unwrap_or(&self.requests);
        rate.by_tenant.refund(self.tenant_key(operation, tenant));
    }

    const fn rate_of(&self, operation: Operation) -> Option<&Rate> {
        match operation {
            Operation::StartChat => Some(&self.conversations),
            Operation::SendMessage => Some(&self.messages),
            Operation::Upload | Operation::Download => Some(&self.files),
            Operation::GetSettings
            | Operation::OpenSession
            | Operation::WaitForMessages
            | Operation::SendTyping => None,
        }
    }

    /// Requests without a conversation are counted apart, so that they interrupt no chat.
    fn tenant_key(&self, operation: Operation, tenant: &str) -> u64 {
        self.key((tenant, matches!(operation, Operation::GetSettings | Operation::OpenSession)))
    }

    fn key(&self, value: impl Hash) -> u64 {
        self.hasher.hash_one(value)
    }
}

fn count(limiter: &RateLimiter, key: u64, limit: ClientLimitKind) -> Result<(), Refusal> {
    match limiter.allow(key) {
        true => Ok(()),
        false => Err(Refusal { limit, retry_after: limiter.time_to_reset() }),
    }
}

/// Counts the slots that each key holds, and refuses a key that has more than its share.
struct ConcurrencyLimiter {
    limits: Limits,
    held: Arc<Mutex<HeldSlots>>,
}

#[derive(Default)]
struct HeldSlots {
    total: usize,
    by_key: HashMap<u64, usize>,
}

/// One slot of a [`ConcurrencyLimiter`], which is released on drop.
pub(super) struct Slot {
    key: u64,
    held: Arc<Mutex<HeldSlots>>,
}

impl ConcurrencyLimiter {
    fn new(limits: Limits) -> Self {
        Self { limits, held: Arc::default() }
    }

    fn acquire(&self, key: u64) -> Option<Slot> {
        let mut held = lock(&self.held);
        if !self.limits.admits(held.by_key.get(&key).copied().unwrap_or(0), held.total) {
            return None;
        }
        held.total += 1;
        *held.by_key.entry(key).or_default() += 1;
        Some(Slot { key, held: Arc::clone(&self.held) })
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut held = lock(&self.held);
        held.total -= 1;
        if let Some(count) = held.by_key.remove(&self.key).filter(|count| *count > 1) {
            held.by_key.insert(self.key, count - 1);
        }
    }
}

fn lock(held: &Mutex<HeldSlots>) -> MutexGuard<'_, HeldSlots> {
    held.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(number: u16) -> IpAddr {
        IpAddr::from([0x2001, 0xdb8, 0, number, 0, 0, 0, 1])
    }

    fn visitor(token: &str) -> ChatVisitor {
        ChatVisitor { token: token.to_owned(), ..ChatVisitor::default() }
    }

    #[test]
    fn one_visitor_cannot_use_up_the_messages_of_a_shared_address() {
        let limits = VisitorLimits::new(25, false);
        let send =
            |token| limits.admit_address(Operation::SendMessage, address(1), &visitor(token));
        assert_eq!((0..100).filter(|_| send("flood").is_ok()).count(), 20);
        assert!(send("neighbour").is_ok());
    }

    #[test]
    fn ipv6_network_counts_as_one_address() {
        let limits = VisitorLimits::new(25, false);
        let start = |address| limits.admit_address(Operation::StartChat, address, &visitor(""));
        let hosts = (0..100).map(|host| IpAddr::from([0x2001, 0xdb8, 0, 1, 0, 0, 0, host]));
        assert_eq!(hosts.filter(|host| start(*host).is_ok()).count(), 25);
        let refusal = start(address(1)).err().expect("the network has reached its limit");
        assert_eq!(refusal.limit, ClientLimitKind::ChatConversations);
        assert!(refusal.retry_after > REQUEST_WINDOW);
        assert!(start(address(2)).is_ok());
    }

    #[test]
    fn flood_of_one_kind_leaves_other_kinds_and_tenants_alone() {
        let limits = VisitorLimits::new(25, false);
        for flood in [Operation::StartChat, Operation::OpenSession] {
            assert!((0..30_000).any(|_| limits.admit_tenant(flood, "acme").is_err()));
            assert!(limits.admit_tenant(flood, "zebra").is_ok());
            limits.refund_tenant(flood, "acme");
            assert!(limits.admit_tenant(flood, "acme").is_ok());
        }
        for operation in [Operation::SendMessage, Operation::WaitForMessages] {
            assert!(limits.admit_tenant(operation, "acme").is_ok());
        }
    }

    #[test]
    fn visitors_leave_connections_for_users() {
        for is_proxied in [false, true] {
            let limits = VisitorLimits::new(25, is_proxied);
            let mut held: Vec<_> =
                (0..200).filter_map(|_| limits.acquire_connection(address(0))).collect();
            assert_eq!(held.len(), if is_proxied { 200 } else { 100 });
            held.extend(
                (1..30_000).filter_map(|number| limits.acquire_connection(address(number))),
            );
            assert_eq!(held.len(), CONNECTIONS_MAX);
            held.clear();
            assert!(lock(&limits.connections.held).by_key.is_empty());
        }
    }
}
