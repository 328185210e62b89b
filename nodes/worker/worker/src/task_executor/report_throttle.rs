//! Runs a tenant's reports one at a time while other tenants use the database (ADR 0111).
//!
//! A report keeps a core of the database server busy. Shares of connections cannot keep it from
//! slowing down the other tenants' searches, but leaving cores free can.

use std::{
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use api_types::worker_tasks::Budget;
use fair_share::{FairSemaphore, Limits, Permit};

/// How long a tenant counts as active after its last search or report.
const ACTIVE_TIME: Duration = Duration::from_secs(600);
/// One report for each of as many tenants as there are connections for reports.
const LIMITS: Limits = Limits::new(1, 6);

pub(super) struct ReportThrottle {
    /// The two tenants that were active last, most recent first. One of them is not the caller.
    recent: Mutex<Vec<(String, Instant)>>,
    permits: FairSemaphore,
}

impl Default for ReportThrottle {
    fn default() -> Self {
        Self { recent: Mutex::default(), permits: FairSemaphore::new("throttled_reports", LIMITS) }
    }
}

impl ReportThrottle {
    /// Waits until a task may run. A permit must be kept until the task has ended.
    pub(super) async fn admit(&self, tenant: &str, budget: Budget, now: Instant) -> Option<Permit> {
        if !matches!(budget, Budget::Query | Budget::Report) || tenant.is_empty() {
            return None;
        }
        let is_shared = self.note_activity(tenant, now);
        if budget != Budget::Report || !is_shared {
            return None;
        }
        // The queue has no limit, so nothing is refused.
        self.permits.acquire(tenant).await.ok()
    }

    /// Returns true if another tenant is active too.
    fn note_activity(&self, tenant: &str, now: Instant) -> bool {
        let mut recent = self.recent.lock().unwrap_or_else(PoisonError::into_inner);
        recent.retain(|(name, at)| name != tenant && now < *at + ACTIVE_TIME);
        recent.insert(0, (tenant.to_owned(), now));
        recent.truncate(2);
        recent.len() == 2
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn reports_take_turns_only_while_another_tenant_is_active() {
        let (throttle, start) = (ReportThrottle::default(), Instant::now());
        let admit =
            |tenant, budget, after| throttle.admit(tenant, budget, start + after).now_or_never();
        let report = |after| admit("busy", Budget::Report, after);

        // Background work and the cluster's own queries do not count.
        admit("quiet", Budget::Delivery, Duration::ZERO);
        admit("", Budget::Query, Duration::ZERO);
        let alone = [(); 3].map(|()| report(Duration::ZERO));
        assert!(alone.iter().all(Option::is_some));

        admit("quiet", Budget::Query, Duration::ZERO);
        let first = report(ACTIVE_TIME / 2);
        assert!(first.is_some() && report(ACTIVE_TIME / 2).is_none());
        assert!(admit("busy", Budget::Query, ACTIVE_TIME / 2).is_some());
        assert!(admit("quiet", Budget::Report, ACTIVE_TIME / 2).is_some());

        assert!(report(ACTIVE_TIME).is_none());
        assert!(report(2 * ACTIVE_TIME).is_some());
    }
}
