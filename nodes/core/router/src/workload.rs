//! The workload by which the fewest-items, least-active-time and least-occupied strategies rank
//! agents.
//!
//! An agent who logs in or joins a queue is credited with the workload of the least busy member,
//! the *baseline*. Starting from zero, the newcomer would get every item.

use crate::{
    Agent, AgentKey, AgentState, Membership, QueueKey, Router, Strategy, Timestamp, WorkloadWindow,
};

/// The number of recent items that are kept for each agent, for sliding windows.
const RECENT_ITEMS_MAX: usize = 256;

const MINUTE_MS: u64 = 60_000;

/// An agent's workload since some time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Workload {
    /// The start of the period.
    pub from: Timestamp,
    /// The number of handled calls.
    pub items: u32,
    /// The time spent with customers, without hold time.
    pub active_ms: u64,
    /// The time spent on items and in wrap-up. Time with several items counts once.
    pub busy_ms: u64,
    /// The time spent on items that the agent started.
    pub outbound_ms: u64,
}

impl Workload {
    pub(crate) fn starting_at(from: Timestamp) -> Self {
        Workload { from, ..Workload::default() }
    }
}

/// The figures that the fewest-items and least-active-time strategies compare.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Load {
    /// A number of items.
    pub items: u32,
    /// The active time spent on them.
    pub active_ms: u64,
}

impl<A> Agent<A> {
    /// Adds the time since the last count to the agent's current state, and returns that time.
    pub fn count_time(&mut self, now: Timestamp) -> u64 {
        let state = self.state();
        let status = &mut self.status;
        debug_assert!(status.counted_until <= now, "time never runs backwards");
        let spent_ms = now - status.counted_until;
        status.counted_until = now;
        status.state_ms[state as usize] += spent_ms;

        let is_busy = match state {
            AgentState::Handling
            | AgentState::Held
            | AgentState::Consulting
            | AgentState::WrapUp => true,
            AgentState::LoggedOut
            | AgentState::NotReady
            | AgentState::Ready
            | AgentState::Reserved => status.works_on_conversations(),
        };
        if is_busy {
            status.shift.busy_ms += spent_ms;
            status.day.busy_ms += spent_ms;
        }
        spent_ms
    }

    /// Returns the milliseconds spent in each state between login and `now`.
    pub fn state_times(&self, now: Timestamp) -> [u64; AgentState::COUNT] {
        let mut times = self.status.state_ms;
        times[self.state() as usize] += now - self.status.counted_until;
        times
    }

    /// Counts the time for which a colleague consulted the agent.
    pub fn count_consultation(&mut self, active_ms: u64) {
        self.status.shift.active_ms += active_ms;
    }

    /// Counts the time spent on an item that the agent started.
    pub fn count_outbound(&mut self, spent_ms: u64) {
        self.status.day.outbound_ms += spent_ms;
    }

    /// Returns the agent's load in a queue's window, including their baseline.
    pub(crate) fn load(&self, member: &Membership, window: WorkloadWindow, now: Timestamp) -> Load {
        let status = &self.status;
        let own = match window {
            WorkloadWindow::Shift => {
                Load { items: status.shift.items, active_ms: status.shift.active_ms }
            }
            WorkloadWindow::Day => {
                Load { items: status.day.items, active_ms: status.day.active_ms }
            }
            WorkloadWindow::Sliding(window_ms) => {
                let from = now.saturating_sub(window_ms);
                let mut own = Load::default();
                for (_, active_ms) in status.recent_items.iter().filter(|(end, _)| *end > from) {
                    own.items += 1;
                    own.active_ms += active_ms;
                }

                // The baseline expires once the window no longer reaches back to the login.
                if status.shift.from + window_ms <= now {
                    return own;
                }
                own
            }
        };
        Load {
            items: own.items.saturating_add(member.baseline.items),
            active_ms: own.active_ms.saturating_add(member.baseline.active_ms),
        }
    }

    /// Returns the share of the agent's logged-in time that was busy, from 0 to 1000.
    pub(crate) fn occupancy(&self, window: WorkloadWindow, now: Timestamp) -> u64 {
        let workload = match window {
            WorkloadWindow::Day => self.status.day,
            // Busy time is not tracked per sliding window, so the time since login stands in.
            WorkloadWindow::Shift | WorkloadWindow::Sliding(_) => self.status.shift,
        };
        let from = workload.from.max(self.status.shift.from);
        // An agent who works in several channels can be in a pool while their busy time grows.
        let takes_text_beside_call =
            self.availability.ready.has_text() && !self.assigned().is_empty();
        let is_busy = self.status.works_on_conversations() || takes_text_beside_call;
        let uncounted_ms = if is_busy { now - self.status.counted_until } else { 0 };
        let busy_ms = workload.busy_ms + uncounted_ms;
        (busy_ms.saturating_mul(1000) / now.saturating_sub(from).max(1)).min(1000)
    }
}

impl<A: Clone, Q: Clone> Router<A, Q> {
    /// Adds a customer's item to the workload of the agent who handled it.
    pub fn count_handled(&mut self, key: AgentKey, active_ms: u64, now: Timestamp) {
        let has_sliding_window = self.longest_window_ms(&self.agents[key]) > 0;
        let status = &mut self.agents[key].status;
        for workload in [&mut status.shift, &mut status.day] {
            workload.items += 1;
            workload.active_ms += active_ms;
        }

        if has_sliding_window {
            status.recent_items.push_back((now, active_ms));
            if status.recent_items.len() > RECENT_ITEMS_MAX {
                status.recent_items.pop_front();
            }
        }
    }

    /// Restarts an agent's daily workload. Their time must have been counted up to `now`.
    pub fn begin_day(&mut self, key: AgentKey, now: Timestamp) {
        let status = &mut self.agents[key].status;
        debug_assert_eq!(status.counted_until, now, "yesterday's busy time must not count today");
        status.day = Workload::starting_at(now);
        for member in &mut status.memberships {
            if self.queues[member.queue].config.window == WorkloadWindow::Day {
                member.baseline = Load::default();
            }
        }
        self.rerank_agent(key, now);
    }

    /// Restarts the figures that cover the time since login.
    pub(crate) fn begin_shift(&mut self, key: AgentKey, now: Timestamp) {
        let status = &mut self.agents[key].status;
        status.shift = Workload::starting_at(now);
        status.state_ms = [0; AgentState::COUNT];
        status.counted_until = now;
        status.consecutive_no_answers = 0;
        // Daily occupancy counts only the busy time since the current login.
        status.day.busy_ms = 0;

        for index in 0..status.memberships.len() {
            let queue = self.agents[key].memberships()[index].queue;
            let lowest = self.lowest_load(queue, now, |other| other != key);
            self.set_baseline(key, index, lowest, now);
        }
    }

    /// Raises the load of an agent in their membership number `index` to `minimum`.
    pub(crate) fn set_baseline(
        &mut self,
        key: AgentKey,
        index: usize,
        minimum: Load,
        now: Timestamp,
    ) {
        let agent = &mut self.agents[key];
        let member = Membership { baseline: Load::default(), ..agent.memberships()[index] };
        let own = agent.load(&member, self.queues[member.queue].config.window, now);
        agent.status.memberships[index].baseline = Load {
            items: minimum.items.saturating_sub(own.items),
            active_ms: minimum.active_ms.saturating_sub(own.active_ms),
        };
    }

    /// Returns the lowest figures among a queue's logged-in members for whom `is_peer` is true.
    pub(crate) fn lowest_load(
        &self,
        key: QueueKey,
        now: Timestamp,
        is_peer: impl Fn(AgentKey) -> bool,
    ) -> Load {
        let queue = &self.queues[key];
        if !matches!(queue.config.strategy, Strategy::FewestItems | Strategy::LeastActiveTime) {
            return Load::default();
        }

        let peers = queue.members.iter().filter(|it| is_peer(**it)).map(|it| &self.agents[*it]);
        let loads = peers
            .filter(|agent| !agent.is_logged_out())
            .filter_map(|agent| Some(agent.load(agent.membership(key)?, queue.config.window, now)));
        let lower = |one: Load, other: Load| Load {
            items: one.items.min(other.items),
            active_ms: one.active_ms.min(other.active_ms),
        };
        loads.reduce(lower).unwrap_or_default()
    }

    /// Returns the next time at which an item or a baseline drops out of a sliding window.
    pub(crate) fn workload_changes_at(
        &self,
        agent: &Agent<A>,
        now: Timestamp,
    ) -> Option<Timestamp> {
        let window_ms = self.longest_window_ms(agent);
        if window_ms == 0 {
            return None;
        }

        let has_baseline = agent.memberships().iter().any(|it| it.baseline != Load::default());
        let baseline_expiry =
            Some(agent.status.shift.from + window_ms).filter(|at| has_baseline && *at > now);
        let item_expiry = agent.status.recent_items.front().map(|(end, _)| end + window_ms);
        let first = item_expiry.into_iter().chain(baseline_expiry).min()?;

        // Items drop out of the agent's shorter windows earlier, so check at least every minute.
        Some(first.min(now / MINUTE_MS * MINUTE_MS + MINUTE_MS))
    }

    /// Discards the items that are too old for every window of the agent, and re-ranks the agent.
    pub(crate) fn refresh_workload(&mut self, key: AgentKey, now: Timestamp) {
        let window_ms = self.longest_window_ms(&self.agents[key]);
        let recent_items = &mut self.agents[key].status.recent_items;
        while recent_items.front().is_some_and(|(end, _)| end + window_ms <= now) {
            recent_items.pop_front();
        }
        self.rerank_agent(key, now);
    }

    /// Returns the longest sliding window of the agent's queues, or 0 if none has one.
    fn longest_window_ms(&self, agent: &Agent<A>) -> u64 {
        let window_ms = |member: &Membership| match self.queues[member.queue].config.window {
            WorkloadWindow::Sliding(window_ms) => window_ms,
            WorkloadWindow::Shift | WorkloadWindow::Day => 0,
        };
        agent.memberships().iter().map(window_ms).max().unwrap_or(0)
    }
}
