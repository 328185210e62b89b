//! Tests the semaphore by polling its futures by hand, so that nothing depends on time.

use std::iter;

use futures::{FutureExt as _, future::BoxFuture};
use prometheus_client::{encoding::text::encode, registry::Registry};

use super::*;

type Request<'a> = BoxFuture<'a, Result<Permit, Refused>>;

const TENANTS: [&str; 5] = ["", "a", "b", "c", "d"];

fn take_all(semaphore: &FairSemaphore, tenant: &str) -> Vec<Permit> {
    iter::from_fn(|| semaphore.try_acquire(tenant)).collect()
}

fn enqueue<'a>(semaphore: &'a FairSemaphore, tenant: &'a str) -> Request<'a> {
    let mut request = semaphore.acquire(tenant).boxed();
    assert!((&mut request).now_or_never().is_none(), "the request waits");
    request
}

fn granted(request: &mut Request<'_>) -> Option<Permit> {
    request.now_or_never().map(|result| result.expect("a waiting request is never refused"))
}

#[test]
fn each_further_busy_tenant_takes_half_of_the_reserve() {
    let semaphore = FairSemaphore::new("tests", Limits::new(256, 64));
    let held = TENANTS.map(|tenant| take_all(&semaphore, tenant));
    assert_eq!(held.each_ref().map(Vec::len), [256, 32, 16, 8, 4]);
}

#[test]
fn tenants_take_turns_at_a_single_permit() {
    let semaphore = FairSemaphore::new("tests", Limits::new(1, 0));
    let first = semaphore.try_acquire("busy");
    let mut backlog = [(); 3].map(|()| enqueue(&semaphore, "busy"));
    let mut quiet = [(); 2].map(|()| enqueue(&semaphore, "quiet"));
    drop(first);

    for turn in 0..2 {
        assert!(granted(&mut quiet[turn]).is_some());
        assert!(granted(&mut backlog[turn]).is_some());
    }
}

#[test]
fn waits_and_refusals_are_counted() {
    let semaphore = FairSemaphore::new("pigeons", Limits { waiting_max: 1, ..Limits::new(1, 0) });
    let _held = semaphore.try_acquire("a");
    let waiting = enqueue(&semaphore, "a");
    assert!(matches!(semaphore.acquire("a").now_or_never(), Some(Err(_))));
    drop(waiting);

    let mut registry = Registry::default();
    register_metrics(&mut registry);
    let mut text = String::new();
    encode(&mut text, &registry).expect("the metrics are encoded");
    assert!(text.contains("fair_share_wait_seconds_count{resource=\"pigeons\"} 1"), "{text}");
    assert!(text.contains("fair_share_refusals_total{resource=\"pigeons\"} 1"), "{text}");
}

#[test]
fn current_tenant_is_that_of_the_innermost_scope() {
    let inner = on_behalf_of("a", on_behalf_of("b", async { current_tenant() }));
    assert_eq!(inner.now_or_never().as_deref(), Some("b"));
    assert_eq!(&*current_tenant(), "");
}

/// What one tenant holds and waits for, oldest first.
#[derive(Default)]
struct Client<'a> {
    held: Vec<Permit>,
    waiting: Vec<Request<'a>>,
}

#[test]
fn random_histories_keep_the_guarantees() {
    for seed in 0..300 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let limits = Limits {
            tenant_max: rng.usize(1..12),
            reserve: rng.usize(0..10),
            waiting_max: rng.usize(0..6),
        };
        let semaphore = FairSemaphore::new("tests", limits);
        let mut clients = TENANTS.map(|_| Client::default());
        let tenants = rng.usize(1..=TENANTS.len());

        for _ in 0..300 {
            let at = rng.usize(..tenants);
            let client = &mut clients[at];
            match rng.u8(..10) {
                0..6 => request(&semaphore, limits, TENANTS[at], client),
                6..9 => drop(client.held.pop()),
                _ => {}
            }
            // The withdrawn request may just have been granted, without its caller knowing.
            let client = &mut clients[rng.usize(..tenants)];
            if rng.u8(..8) == 0 && !client.waiting.is_empty() {
                drop(client.waiting.remove(rng.usize(..client.waiting.len())));
            }

            collect_grants(&mut clients, seed);
            check_shares(&clients, limits, seed);
        }

        drop(clients);
        assert_eq!(semaphore.tenants(), 0, "seed {seed}");
        assert_eq!(take_all(&semaphore, "a").len(), limits.tenant_max, "seed {seed}");
    }
}

fn request<'a>(
    semaphore: &'a FairSemaphore,
    limits: Limits,
    tenant: &'a str,
    client: &mut Client<'a>,
) {
    let mut request = semaphore.acquire(tenant).boxed();
    match (&mut request).now_or_never() {
        Some(Ok(permit)) => client.held.push(permit),
        Some(Err(_)) => assert_eq!(client.waiting.len(), limits.waiting_max),
        None => client.waiting.push(request),
    }
}

/// Checks that each tenant's requests are granted in order, and that no tenant is granted one while
/// a tenant that held fewer permits still waits.
fn collect_grants(clients: &mut [Client<'_>], seed: u64) {
    let mut held_before_grant = 0;
    for client in clients.iter_mut() {
        while let Some(permit) = client.waiting.first_mut().and_then(granted) {
            held_before_grant = held_before_grant.max(client.held.len());
            drop(client.waiting.remove(0));
            client.held.push(permit);
        }
        assert!(client.waiting.iter_mut().all(|it| granted(it).is_none()), "seed {seed}");
    }

    let mut still_waiting = clients.iter().filter(|client| !client.waiting.is_empty());
    assert!(still_waiting.all(|client| client.held.len() >= held_before_grant), "seed {seed}");
}

fn check_shares(clients: &[Client<'_>], limits: Limits, seed: u64) {
    let mut held: Vec<usize> = clients.iter().map(|client| client.held.len()).collect();
    held.sort_unstable_by(|a, b| b.cmp(a));

    // The busiest tenant leaves the whole reserve, the two busiest leave half of it, and so on.
    let mut free = limits.capacity();
    for (rank, held) in held.into_iter().enumerate() {
        assert!(held + (limits.reserve >> rank) <= free, "seed {seed}");
        free -= held;
    }

    // Nobody waits without a reason.
    for client in clients.iter().filter(|client| !client.waiting.is_empty()) {
        let held = client.held.len();
        assert!(held == limits.tenant_max || free <= held.min(limits.reserve), "seed {seed}");
        assert!(client.waiting.len() <= limits.waiting_max, "seed {seed}");
    }
}
