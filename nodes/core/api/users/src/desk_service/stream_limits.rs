//! Limits the browser tabs that receive live data through this node, in total and per user.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use auth::AuthenticatedUser;
use node::resource_limits::{self, ResourceLimit};
use tonic::Status;

/// Counts the open streams of one kind.
pub(super) struct StreamLimits {
    total_max: usize,
    per_user_max: usize,
    open: Mutex<OpenStreams>,
}

#[derive(Default)]
struct OpenStreams {
    total: usize,
    /// Clients without a session have the empty name, and no limit of their own.
    per_user: HashMap<String, usize>,
}

/// Counts one stream against the limits until it is dropped.
pub(super) struct StreamPermit {
    limits: Arc<StreamLimits>,
    name: String,
}

impl StreamLimits {
    pub(super) fn new(total_max: usize, per_user_max: usize) -> Arc<Self> {
        Arc::new(Self { total_max, per_user_max, open: Mutex::default() })
    }

    pub(super) fn acquire(
        self: &Arc<Self>,
        user: Option<&AuthenticatedUser>,
    ) -> Result<StreamPermit, Status> {
        // The names of API tokens and wallboard links are unique only within their tenant.
        let qualified = |user: &AuthenticatedUser| match user.tenant.wire_name() {
            "" => user.name.clone(),
            tenant => format!("{}@{tenant}", user.name),
        };
        let name = user.map(qualified).unwrap_or_default();

        let mut open = self.lock();
        let of_user = open.per_user.get(&name).copied().unwrap_or_default();
        if open.total >= self.total_max {
            return Err(refusal(&format!("{} desk pages are open", self.total_max)));
        }
        if of_user >= self.per_user_max && !name.is_empty() {
            return Err(refusal(&format!(
                "{name} has {of_user} browser tabs of the web application open"
            )));
        }

        open.total += 1;
        open.per_user.insert(name.clone(), of_user + 1);
        Ok(StreamPermit { limits: Arc::clone(self), name })
    }

    pub(super) fn open_streams(&self) -> usize {
        self.lock().total
    }

    fn lock(&self) -> MutexGuard<'_, OpenStreams> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for StreamPermit {
    fn drop(&mut self) {
        let mut open = self.limits.lock();
        open.total -= 1;
        if let Some(count) = open.per_user.get_mut(&self.name) {
            *count -= 1;
            if *count == 0 {
                open.per_user.remove(&self.name);
            }
        }
    }
}

fn refusal(what: &str) -> Status {
    resource_limits::reached(ResourceLimit::DeskStreams);
    Status::resource_exhausted(format!(
        "{what} on this node, which is the maximum; try another node"
    ))
}
