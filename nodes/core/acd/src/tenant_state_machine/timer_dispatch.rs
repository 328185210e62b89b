//! Passes each timer that is due to the module that set it. Deadlines are replicated data, so
//! nothing here sleeps.

use std::collections::BTreeMap;

use cluster_version::Feature;

use crate::slab_table::{CallKey, SlabKey};
use crate::tenant_state_machine::Tenant;
use crate::timer_queue::TenantTimer;
use crate::{
    Timestamp, agents, call_control, call_recording, call_timers, conversations, ivr, queues,
    statistics, voicemail,
};

/// A margin that keeps a small timer heap from being purged too often. Stale timers are purged when
/// the heap has more than `2 * n + STALE_TIMERS_MAX` entries, where `n` is the number of timers
/// that could be active.
const STALE_TIMERS_MAX: usize = 4_096;
/// How many steps of an in-queue flow may time out at once, such as a `say` step with nothing to
/// say. A failed forward restarts that flow, so the jump limit does not end such a loop.
const INSTANT_TIMEOUTS_MAX: u32 = 30;

impl Tenant {
    /// Fires all due timers, ordered by time and then by [`TenantTimer`].
    pub(crate) fn fire_timers(&mut self) {
        // A late timer counts in the interval in which it fires, like the records that it writes.
        if (1..=self.cx.now).contains(&self.cx.statistics.interval_ends())
            && Feature::QueueVisits.is_enabled(self.cx.cluster_version)
        {
            statistics::end_interval(&mut self.cx);
        }

        let mut instant_timeouts = BTreeMap::new();
        while let Some((at, timer)) = self.cx.timers.first() {
            if at > self.cx.now {
                return;
            }
            self.cx.timers.pop();
            if !self.is_timer_current(at, timer) {
                continue;
            }
            match timer {
                TenantTimer::Interval => statistics::end_interval(&mut self.cx),
                TenantTimer::Agent(agent) => {
                    self.cx.router[agent].timer = None;
                    agents::expire_agent(&mut self.cx, agent);
                    agents::set_agent_timer(&mut self.cx, agent);
                }
                TenantTimer::Contacts(agent) => agents::expire_contacts(&mut self.cx, agent),
                TenantTimer::Call(call) => {
                    self.cx.calls[call].timer = None;
                    call_control::expire_call(&mut self.cx, call);
                    call_timers::set_call_timer(&mut self.cx, call);
                    if ivr::waiting_flow_is_due(&self.cx.calls, self.cx.now, call) {
                        let count = instant_timeouts.entry(call).or_insert(0);
                        *count += 1;
                        if *count > INSTANT_TIMEOUTS_MAX {
                            ivr::end_flow(&mut self.cx, call);
                        }
                    }
                }
                TenantTimer::Queue(queue) => {
                    self.cx.router[queue].timer = None;
                    queues::expire_queue(&mut self.cx, queue);
                }
                TenantTimer::Conversation(key) => {
                    conversations::expire_conversation(&mut self.cx, key);
                }
                TenantTimer::UnknownInbox => conversations::close_unrouted(&mut self.cx),
                TenantTimer::Sender(sender) => {
                    if let Some(check_at) = self.reply_cache.expire_if_idle(sender, self.cx.now) {
                        self.cx.timers.set(check_at, TenantTimer::Sender(sender));
                    }
                }
                TenantTimer::Voicemail => voicemail::expire_voicemails(&mut self.cx),
                // `update_monitoring` handles the deadlines after the command.
                TenantTimer::Monitoring => self.cx.parts.monitoring.timer = None,
            }
        }
    }

    /// Returns true if the call, agent or other object that owns the timer still has this deadline.
    /// Timers are never cancelled, so the heap can hold stale ones.
    fn is_timer_current(&self, at: Timestamp, timer: TenantTimer) -> bool {
        match timer {
            TenantTimer::Interval => {
                self.cx.statistics.interval_ends() == at || self.cx.statistics.day_ends() == at
            }
            TenantTimer::Agent(key) => {
                self.cx.router.agents().get(key).is_some_and(|row| row.timer == Some(at))
            }
            TenantTimer::Contacts(key) => {
                self.cx.router.agents().get(key).is_some_and(|row| row.contacts_timer == Some(at))
            }
            TenantTimer::Call(key) => {
                self.cx.calls.get(key).is_some_and(|row| row.timer == Some(at))
            }
            TenantTimer::Queue(key) => {
                self.cx.router.queues().get(key).is_some_and(|row| row.timer == Some(at))
            }
            TenantTimer::Conversation(key) => {
                self.cx.conversations.get(key).is_some_and(|row| row.timer == Some(at))
            }
            TenantTimer::UnknownInbox => self.cx.conversations.unrouted_until == Some(at),
            TenantTimer::Sender(id) => {
                self.reply_cache.rows.get(&id).is_some_and(|row| row.check_at == at)
            }
            TenantTimer::Voicemail => self.cx.parts.voicemail.timer() == Some(at),
            TenantTimer::Monitoring => self.cx.parts.monitoring.timer == Some(at),
        }
    }

    /// Discards stale timers, so that the first timer in the heap is a current one.
    pub(crate) fn prune_timers(&mut self) {
        while let Some((at, timer)) = self.cx.timers.first() {
            if self.is_timer_current(at, timer) {
                break;
            }
            self.cx.timers.pop();
        }
        let rows = self.cx.calls.len()
            + self.cx.conversations.len()
            + 2 * self.cx.router.agents().len()
            + self.cx.router.queues().len()
            + self.reply_cache.rows.len();
        if self.cx.timers.len() > 2 * rows + STALE_TIMERS_MAX {
            let mut timers = std::mem::take(&mut self.cx.timers);
            timers.retain(|std::cmp::Reverse((at, timer))| self.is_timer_current(*at, *timer));
            self.cx.timers = timers;
        }
    }

    /// Notes a jump in time to `at`, if it is one. A wrong clock may have caused it, so it costs no caller their
    /// place (ADR 0156).
    pub(crate) fn skip_time(&mut self, at: Timestamp) {
        let cx = &mut self.cx;
        let jumps = cx.time_jump.after_step(cx.now, at);
        if jumps == cx.time_jump {
            return;
        }
        cx.time_jump = jumps;

        let skipped_ms = at - cx.now;
        for key in cx.calls.keys() {
            call_timers::keep_place_over_jump(cx, key, skipped_ms);
        }
    }

    /// Postpones the timeouts of all calls, offers and voicemail e-mails by `ms`, the length of a period
    /// in which no Raft leader could process events. It scans every call, but runs only after a leader
    /// change or a clock jump.
    pub(crate) fn extend_all_deadlines(&mut self, ms: u64) {
        voicemail::extend_email_deadlines(&mut self.cx, ms);
        conversations::extend_offer_timeouts(&mut self.cx, ms);
        self.cx.parts.monitoring.extend_ring_timeouts(ms);
        for slot in 0..self.cx.calls.slots() {
            let key = CallKey::from_slot(slot);
            let Some(call) = self.cx.calls.get(key) else { continue };
            if call.orphaned_since.is_some() {
                // Give a call whose gateway was lost more time to fail over, because no gateway
                // could take it over while there was no Raft leader.
                let call = &mut self.cx.calls[key];
                call.orphaned_since = call.orphaned_since.map(|since| since.saturating_add(ms));
                call_timers::set_call_timer(&mut self.cx, key);
            }
            call_timers::extend_call_deadlines(&mut self.cx, key, ms);
            call_recording::note_outage_for_recording(&mut self.cx, key, ms);
        }
    }
}
