//! Says why a waiting call has no offer, for `cordctl call explain`.

use router::AgentAvailability;

use super::TenantView;
use crate::CallId;
use crate::call_store::CallState;

impl TenantView<'_> {
    /// Returns the reason, or `None` unless the call waits.
    pub fn waiting_reason(&self, id: CallId) -> Option<String> {
        let router = &self.cx.router;
        let call = &self.cx.calls[self.cx.calls.find(id)?];
        let entry = call.active_queue_entry().filter(|_| call.state == CallState::Waiting)?;
        if let Some(callback) = &entry.callback
            && let Some(until) = callback.deferred_until
        {
            let minutes = until.saturating_sub(self.now).div_ceil(60_000);
            return Some(format!("the callback to {} is due in {minutes} min", callback.number));
        }

        let item = &entry.item;
        let required = router.skills().levels(entry.item.requirements);
        let queues = || item.extra_queues.iter().chain([&item.queue]);
        let count = |skills, of: fn(&router::AvailabilityCounts) -> u32| -> u32 {
            queues().map(|queue| of(&router.count_members(*queue, skills))).sum()
        };
        let ready = |it: &router::AvailabilityCounts| it.of(AgentAvailability::Ready);
        let reason = match (
            count(&[], |it| it.logged_in()),
            count(required, |it| it.logged_in()),
            count(required, ready),
        ) {
            (0, ..) => "no agent of the queue is logged in",
            (_, 0, _) => "no agent who is logged in has the skills that the call needs",
            (_, _, 0) => "no agent who may take the call is ready",
            _ => {
                "the ready agents are in a tier that has not opened yet, have just missed the call, or are kept free for other work"
            }
        };
        Some(reason.to_owned())
    }
}
