//! Shares a limited resource, such as database connections, between tenants (ADR 0111).
//!
//! Running work cannot be preempted, so serving waiters in a fair order is not enough: a tenant whose
//! requests hang would hold every permit. A [`FairSemaphore`] therefore also keeps permits free.
//!
//! - A tenant must leave as many permits free as it holds, up to the reserve ([`Limits::admits`]).
//! - A released permit goes to the waiting tenant that holds the fewest. Equal tenants take turns.
//! - Each tenant has a bounded queue of its own, so only the tenant that fills it is refused.
//!
//! A tenant is identified by any text, usually its name. The empty text stands for the cluster's own
//! work, which gets a share as if it were a tenant.

mod metrics;
mod semaphore;
#[cfg(test)]
mod tests;

use std::sync::Arc;

pub use self::{
    metrics::{add_sample_metrics, register_metrics},
    semaphore::{FairSemaphore, Permit, Refused},
};

tokio::task_local! {
    static CURRENT_TENANT: Arc<str>;
}

/// The size of a shared resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// The most permits that one tenant can hold.
    pub tenant_max: usize,
    /// The further permits, which only other tenants can take. Each busy tenant after the first
    /// takes at most half of those that remain, so a reserve of 4 outlasts three busy tenants.
    pub reserve: usize,
    /// The most requests of one tenant that wait for a permit.
    pub waiting_max: usize,
}

impl Limits {
    /// Returns limits under which no request is refused, for callers whose number is already bounded.
    #[must_use]
    pub const fn new(tenant_max: usize, reserve: usize) -> Self {
        Self { tenant_max, reserve, waiting_max: usize::MAX }
    }

    /// Returns the most permits that all tenants together can hold.
    #[must_use]
    pub const fn capacity(self) -> usize {
        self.tenant_max + self.reserve
    }

    /// Returns whether a tenant that holds `held` permits may take another, while all tenants
    /// together hold `held_by_all`.
    #[must_use]
    pub fn admits(self, held: usize, held_by_all: usize) -> bool {
        let free = self.capacity().saturating_sub(held_by_all);
        held < self.tenant_max && free > held.min(self.reserve)
    }
}

/// Runs `work` with `tenant` as its [`current_tenant`]. Tasks that it spawns do not inherit that.
pub fn on_behalf_of<F: Future>(tenant: &str, work: F) -> impl Future<Output = F::Output> + use<F> {
    CURRENT_TENANT.scope(Arc::from(tenant), work)
}

/// Returns the tenant for which the calling task works. It only selects a share, and must never
/// decide which data the task may access.
#[must_use]
pub fn current_tenant() -> Arc<str> {
    CURRENT_TENANT.try_with(Arc::clone).unwrap_or_default()
}
