//! Moves sessions away from a worker that cannot run them.
//!
//! Any worker's poll keeps a session alive, so it would otherwise stay on a worker that has lost its
//! recording store, its DNS or its route to the provider.

use std::{
    collections::HashMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use api_types::TenantName;
use proto::v1::{JobSchedule, ScheduledJob, ScheduledJobKind};

/// How long a worker leaves a tenant's polls to the others. If there are none, the tenant's other
/// sessions outlast this pause.
const POLL_PAUSE: Duration = Duration::from_secs(3);

/// What a worker's sessions and its job schedule tell each other.
#[derive(Default)]
pub(crate) struct Handover(Mutex<State>);

#[derive(Default)]
struct State {
    is_replaced: bool,
    paused_until: HashMap<TenantName, Instant>,
}

impl Handover {
    /// Takes note of a new schedule, and removes the paused polls from it.
    pub(crate) fn follow(&self, schedule: &mut JobSchedule, is_store_failing: bool) {
        let is_poll = |job: &ScheduledJob| job.kind() == ScheduledJobKind::SmsOutbox;
        let mut state = self.state();
        // The leader takes the polls from a failing worker only if it has a better one.
        state.is_replaced = is_store_failing && !schedule.jobs.iter().any(is_poll);

        state.paused_until.retain(|_, until| Instant::now() < *until);
        let is_paused = |job: &ScheduledJob| {
            state.paused_until.contains_key(&TenantName::new(&job.tenant).into_owned())
        };
        schedule.jobs.retain(|job| !(is_poll(job) && is_paused(job)));
    }

    /// Returns true if another worker can use the recording store, and this one cannot.
    pub(super) fn is_replaced(&self) -> bool {
        self.state().is_replaced
    }

    /// Lets another worker start the tenant's next session.
    pub(super) fn pause_polls(&self, tenant: &TenantName) {
        self.state().paused_until.insert(tenant.clone(), Instant::now() + POLL_PAUSE);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
