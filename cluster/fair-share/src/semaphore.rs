//! The semaphore, its permits and its queues.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Instant,
};

use tokio::sync::oneshot;

use crate::{Limits, metrics};

/// A semaphore that gives each tenant a fair share of its permits. Clones share the permits.
#[derive(Debug, Clone)]
pub struct FairSemaphore {
    /// The resource's name in metrics and logs.
    resource: &'static str,
    state: Arc<Mutex<State>>,
}

/// One unit of a resource. Dropping it releases it.
#[derive(Debug)]
#[must_use]
pub struct Permit {
    semaphore: FairSemaphore,
    tenant: Arc<str>,
    /// The request's place in its tenant's queue, if it had to wait. A permit exists from the start
    /// of the wait, so that dropping it cleans up whether or not it has been granted by then.
    ticket: Option<u64>,
}

/// A tenant has used up both its share and its queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("this tenant has too many {resource} in progress; try again when some have finished")]
pub struct Refused {
    resource: &'static str,
}

#[derive(Debug)]
struct State {
    limits: Limits,
    held_by_all: usize,
    /// The tenants that hold a permit or wait for one.
    shares: BTreeMap<Arc<str>, Share>,
    /// Counts events, which gives the order of tickets and turns.
    clock: u64,
}

#[derive(Debug, Default)]
struct Share {
    held: usize,
    /// The waiting requests by their tickets.
    waiting: BTreeMap<u64, oneshot::Sender<()>>,
    /// When the tenant arrived, or last released a permit. The earliest of equal tenants goes first.
    turn: u64,
    /// True once a refusal has been logged, so that a flood is logged only once.
    was_refused: bool,
}

/// Measures a wait, however it ends.
struct WaitTimer {
    resource: &'static str,
    started: Instant,
}

impl FairSemaphore {
    /// Creates a semaphore. `resource` is a plural noun in snake case, such as `lookups`.
    #[must_use]
    pub fn new(resource: &'static str, limits: Limits) -> Self {
        debug_assert!(limits.tenant_max > 0, "a waiting tenant must get a permit eventually");
        metrics::create(resource);

        let state = State { limits, held_by_all: 0, shares: BTreeMap::new(), clock: 0 };
        Self { resource, state: Arc::new(Mutex::new(state)) }
    }

    /// Takes a permit if the tenant's share allows that now.
    #[must_use]
    pub fn try_acquire(&self, tenant: &str) -> Option<Permit> {
        let tenant = Arc::from(tenant);
        let is_granted = self.state().try_take(&tenant);
        is_granted.then(|| Permit { semaphore: self.clone(), tenant, ticket: None })
    }

    /// Waits for a permit. Dropping the future gives up its place in the queue.
    ///
    /// # Errors
    /// Fails at once if the tenant's queue is full.
    pub async fn acquire(&self, tenant: &str) -> Result<Permit, Refused> {
        let (permit, granted) = self.take_or_enqueue(Arc::from(tenant))?;
        if let Some(granted) = granted {
            let _timer = WaitTimer { resource: self.resource, started: Instant::now() };
            let outcome = granted.await;
            debug_assert!(outcome.is_ok(), "only a grant or the permit removes a ticket");
        }
        Ok(permit)
    }

    /// Returns a permit. If a receiver comes with it, it is valid only once that has completed.
    fn take_or_enqueue(
        &self,
        tenant: Arc<str>,
    ) -> Result<(Permit, Option<oneshot::Receiver<()>>), Refused> {
        let mut state = self.state();
        if state.try_take(&tenant) {
            return Ok((Permit { semaphore: self.clone(), tenant, ticket: None }, None));
        }

        let waiting = state.shares.get(&tenant).map_or(0, |share| share.waiting.len());
        if waiting >= state.limits.waiting_max {
            let share = state.shares.get_mut(&tenant);
            let is_first = share.is_some_and(|it| !std::mem::replace(&mut it.was_refused, true));
            drop(state);
            return Err(self.refuse(&tenant, is_first));
        }

        let (sender, granted) = oneshot::channel();
        let ticket = state.tick();
        state.share(&tenant).waiting.insert(ticket, sender);
        Ok((Permit { semaphore: self.clone(), tenant, ticket: Some(ticket) }, Some(granted)))
    }

    fn refuse(&self, tenant: &str, is_first: bool) -> Refused {
        let resource = self.resource;
        metrics::count_refusal(resource);
        if is_first {
            tracing::warn!(tenant, resource, "refusing a tenant's requests beyond its fair share");
        }
        Refused { resource }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the number of tenants that the semaphore remembers.
    #[cfg(test)]
    pub(crate) fn tenants(&self) -> usize {
        self.state().shares.len()
    }
}

impl State {
    /// This overtakes nobody. Every waiting tenant is over its share, because `release` grants all
    /// requests that are not.
    fn try_take(&mut self, tenant: &Arc<str>) -> bool {
        let held = self.shares.get(tenant).map_or(0, |share| share.held);
        if !self.limits.admits(held, self.held_by_all) {
            return false;
        }

        self.held_by_all += 1;
        let share = self.share(tenant);
        debug_assert!(share.waiting.is_empty(), "a tenant's requests are granted in order");
        share.held += 1;
        true
    }

    /// Withdraws a request that still waits, or else releases its permit.
    fn release(&mut self, tenant: &Arc<str>, ticket: Option<u64>) {
        let now = self.tick();
        let Some(share) = self.shares.get_mut(tenant) else { return };
        let was_waiting = ticket.is_some_and(|ticket| share.waiting.remove(&ticket).is_some());
        if !was_waiting {
            share.held -= 1;
            share.turn = now;
            self.held_by_all -= 1;
        }

        if share.held == 0 && share.waiting.is_empty() {
            self.shares.remove(tenant);
        }
        while self.grant_next().is_some() {}
    }

    /// Grants the oldest request of the waiting tenant that holds the fewest permits. If that tenant
    /// is over its share, so are all others.
    fn grant_next(&mut self) -> Option<()> {
        let waiting = self.shares.values_mut().filter(|share| !share.waiting.is_empty());
        let share = waiting.min_by_key(|share| (share.held, share.turn))?;
        if !self.limits.admits(share.held, self.held_by_all) {
            return None;
        }

        let (_, request) = share.waiting.pop_first()?;
        share.held += 1;
        self.held_by_all += 1;
        // A request that is just being dropped releases the permit itself.
        let _ = request.send(());
        Some(())
    }

    fn share(&mut self, tenant: &Arc<str>) -> &mut Share {
        let turn = self.tick();
        self.shares.entry(Arc::clone(tenant)).or_insert_with(|| Share { turn, ..Share::default() })
    }

    const fn tick(&mut self) -> u64 {
        self.clock += 1;
        self.clock
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.semaphore.state().release(&self.tenant, self.ticket);
    }
}

impl Drop for WaitTimer {
    fn drop(&mut self) {
        metrics::count_wait(self.resource, self.started.elapsed());
    }
}
