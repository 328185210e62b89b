//! Defines `QueueEntry`, which holds a call's position, routing criteria and deadlines in a queue.
//!
//! The router has a copy of each queued call's `WorkItem`, and each queue indexes its callbacks. To
//! keep both valid, a method that changes them updates the index or requires a dequeued call.

use router::WorkItem;

use super::CallStore;
use crate::Timestamp;
use crate::router_state::Router;
use crate::slab_table::{AgentKey, CallKey, QueueKey};

/// A call's deadlines in a queue. It dereferences to the call's position and routing criteria.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct QueueEntry {
    pub(crate) item: WorkItem,
    /// The extra waiting time that has been credited to the call.
    pub(crate) boost_ms: u64,
    /// The time from which `excluded_agent` may be offered the call again, or `None` for never.
    pub(crate) excluded_until: Option<Timestamp>,
    /// The index of the next overflow step, which is evaluated at `step_at`.
    pub(crate) step: u16,
    pub(crate) step_at: Option<Timestamp>,
    pub(crate) tier_at: Option<Timestamp>,
    /// The time at which each of the queue's announcements is next due.
    pub(crate) announce_at: Box<[Option<Timestamp>]>,
    /// The time at which the call reaches the queue's wait limit.
    pub(crate) wait_until: Option<Timestamp>,
    /// The callback request, if the caller has hung up and waits to be called back.
    pub(crate) callback: Option<Box<CallbackRequest>>,
    /// The callback that this caller was already waiting for when they called again. If they hang
    /// up before reaching an agent, the callback is reinstated.
    pub(crate) earlier_callback: Option<Box<CallbackRequest>>,
}

impl std::ops::Deref for QueueEntry {
    type Target = WorkItem;

    fn deref(&self) -> &WorkItem {
        &self.item
    }
}

impl std::ops::DerefMut for QueueEntry {
    fn deref_mut(&mut self) -> &mut WorkItem {
        &mut self.item
    }
}

impl QueueEntry {
    /// Prevents the call from being offered to `agent`, who has just transferred it, before
    /// `until`. If the call was waiting for that agent, it no longer does.
    pub(crate) fn exclude_agent(&mut self, agent: Option<AgentKey>, until: Option<Timestamp>) {
        self.excluded_agent = agent;
        self.excluded_until = until;
        self.preferred_agent =
            self.preferred_agent.filter(|preferred| Some(preferred.agent) != agent);
    }
}

/// A caller's request to be called back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CallbackRequest {
    pub(crate) number: String,
    /// The number of times that the caller has been dialled so far.
    pub(crate) attempts: u32,
    /// The earliest time at which the caller may next be dialled.
    pub(crate) deferred_until: Option<Timestamp>,
    pub(crate) expires: Timestamp,
    /// The time that the caller has asked for, until the callback begins to wait for an agent.
    pub(crate) scheduled_for: Option<Timestamp>,
}

impl QueueEntry {
    /// Returns true for a callback whose time has not come, or whose queue has not opened since.
    pub(crate) fn is_scheduled(&self) -> bool {
        self.callback.as_ref().is_some_and(|request| request.scheduled_for.is_some())
    }
}

impl CallStore {
    /// Returns the queue entry of a call that has joined a queue.
    pub(crate) fn queue_entry(&self, key: CallKey) -> &QueueEntry {
        self[key].queue_entry().expect("the call must have joined a queue")
    }

    pub(crate) fn is_queued(&self, key: CallKey) -> bool {
        self.get(key).is_some_and(|call| call.active_queue_entry().is_some())
    }

    /// Replaces the entry of a dequeued call and updates the callback index.
    pub(crate) fn set_queue_entry(
        &mut self,
        key: CallKey,
        entry: Option<QueueEntry>,
        router: &mut Router,
    ) {
        debug_assert!(router.queued_item(key).is_none(), "the call must be dequeued first");
        if !self[key].is_ended() {
            self.unindex_callback(key, router);
        }
        self[key].queue_entry = entry.map(Box::new);
        self.index_callback(key, router);
    }

    /// Sets or clears the call's callback request and updates the callback index.
    pub(crate) fn set_callback(
        &mut self,
        key: CallKey,
        request: Option<Box<CallbackRequest>>,
        router: &mut Router,
    ) {
        self.unindex_callback(key, router);
        self.queue_entry_mut(key).callback = request;
        self.index_callback(key, router);
    }

    /// Adds the call to its queue's callbacks, if it is a callback.
    pub(crate) fn index_callback(&self, key: CallKey, router: &mut Router) {
        if let Some(entry) = self[key].queue_entry().filter(|entry| entry.callback.is_some()) {
            let is_new = router[entry.queue].callbacks.insert((self[key].caller().clone(), key));
            debug_assert!(is_new, "a callback must be indexed only once");
        }
    }

    /// Removes the call from its queue's callbacks, if it is a callback.
    pub(crate) fn unindex_callback(&self, key: CallKey, router: &mut Router) {
        if let Some(entry) = self[key].queue_entry().filter(|entry| entry.callback.is_some()) {
            let was_indexed =
                router[entry.queue].callbacks.remove(&(self[key].caller().clone(), key));
            debug_assert!(was_indexed, "every pending callback must be indexed");
        }
    }

    /// Returns a call's queue entry for modification. The call must have been removed from the
    /// queue's waiting lists first. For a call that is still waiting, use
    /// `waiting_calls::update_queue_entry`.
    ///
    /// Do not change the queue or the callback through this reference. Use `set_queue_entry` or
    /// `set_callback`, which also update the callback index.
    pub(crate) fn dequeued_entry_mut(&mut self, key: CallKey, router: &Router) -> &mut QueueEntry {
        debug_assert!(router.queued_item(key).is_none(), "the call must be dequeued first");
        self.queue_entry_mut(key)
    }

    pub(crate) fn callback_mut(&mut self, key: CallKey) -> Option<&mut CallbackRequest> {
        self.queue_entry_mut(key).callback.as_deref_mut()
    }

    /// Sets the index of the next overflow step and the time at which it is evaluated.
    pub(crate) fn schedule_overflow_step(
        &mut self,
        key: CallKey,
        step: u16,
        at: Option<Timestamp>,
    ) {
        let entry = self.queue_entry_mut(key);
        (entry.step, entry.step_at) = (step, at);
    }

    /// Postpones the end of the wait, the next overflow step and a callback's expiry.
    pub(crate) fn postpone_queue_limits(&mut self, key: CallKey, ms: u64) {
        // Every outage postpones the overflow step of a call that is ringing.
        let is_ringing = matches!(self[key].state, super::CallState::Offered(_));
        let entry = self.queue_entry_mut(key);
        let limits = [
            entry.wait_until.as_mut(),
            entry.step_at.as_mut().filter(|_| !is_ringing),
            entry.callback.as_mut().map(|callback| &mut callback.expires),
        ];
        limits.into_iter().flatten().for_each(|at| *at = at.saturating_add(ms));
    }

    pub(crate) fn schedule_next_tier(&mut self, key: CallKey, at: Option<Timestamp>) {
        self.queue_entry_mut(key).tier_at = at;
    }

    pub(crate) fn schedule_announcement(
        &mut self,
        key: CallKey,
        index: usize,
        at: Option<Timestamp>,
    ) {
        self.queue_entry_mut(key).announce_at[index] = at;
    }

    /// Removes `queue` from a call's `extra_queues` because that queue is being deleted. The call
    /// must not be waiting in that queue.
    pub(crate) fn remove_extra_queue(&mut self, key: CallKey, queue: QueueKey) {
        if self[key].queue_entry().is_some_and(|entry| entry.extra_queues.contains(&queue)) {
            self.queue_entry_mut(key).extra_queues.retain(|other| *other != queue);
        }
    }

    fn queue_entry_mut(&mut self, key: CallKey) -> &mut QueueEntry {
        self[key].queue_entry.as_deref_mut().expect("the call must have joined a queue")
    }
}
