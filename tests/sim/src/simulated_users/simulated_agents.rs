//! A simulated agent who retries state changes until they are confirmed, and who answers, rejects,
//! misses and ends calls.

use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;

use super::{AgentStateChange, CallLegKey, SimulatedUserAction};
use crate::simulation_scenario::{AgentBehaviour, MILLI, Micros, SECOND};

/// Time after which an unconfirmed state change is requested again.
const RETRY_US: Micros = 3 * SECOND;
/// Delay of a late answer, by which time the call has usually gone to another agent.
const LATE_ANSWER_US: Micros = 9 * SECOND;
/// How often a simulated agent asks to be set to ready. The request is repeated because missing a
/// call (RONA, ring no answer) can make the agent not ready.
const READY_INTERVAL_US: Micros = 4 * SECOND;

#[derive(Debug)]
pub(super) struct SimulatedAgent {
    plan: AgentBehaviour,
    rng: Rng,
    /// The agent's planned state changes, such as login or a break. The key is the due time plus a
    /// number that orders changes due at the same time.
    scheduled_changes: BTreeMap<(Micros, u8), AgentStateChange>,
    /// The state change that has been requested but not yet confirmed.
    pending_change: Option<(u64, AgentStateChange, Micros)>,
    number: u64,
    ringing: BTreeMap<CallLegKey, (Micros, Option<u32>)>,
    talking: BTreeMap<CallLegKey, Micros>,
    /// Call legs that have rung this agent's phone and have not ended.
    rung: BTreeSet<CallLegKey>,
}

impl SimulatedAgent {
    pub(super) fn new(plan: AgentBehaviour, seed: u64) -> Self {
        let salt = plan
            .name
            .bytes()
            .fold(7_u64, |salt, byte| salt.wrapping_mul(31).wrapping_add(byte.into()));
        let mut scheduled_changes = BTreeMap::from([
            ((plan.login_us, 0), AgentStateChange::LogIn),
            ((plan.login_us + 50 * MILLI, 1), AgentStateChange::Ready),
            ((plan.logout_us, 9), AgentStateChange::LogOut),
        ]);
        for (from_us, to_us) in &plan.breaks {
            scheduled_changes.insert((*from_us, 2), AgentStateChange::NotReady);
            scheduled_changes.insert((*to_us, 3), AgentStateChange::Ready);
        }
        // The agent periodically becomes ready again, in case RONA made them not ready.
        let mut at_us = plan.login_us + READY_INTERVAL_US;
        while at_us < plan.logout_us {
            if !plan.breaks.iter().any(|(from_us, to_us)| (*from_us..=*to_us).contains(&at_us)) {
                scheduled_changes.insert((at_us, 4), AgentStateChange::Ready);
            }
            at_us += READY_INTERVAL_US;
        }
        scheduled_changes.retain(|(at_us, rank), _| *at_us < plan.logout_us || *rank == 9);
        let (ringing, talking, rung) = (BTreeMap::new(), BTreeMap::new(), BTreeSet::new());
        let rng = Rng::with_seed(seed ^ salt);
        Self {
            plan,
            rng,
            scheduled_changes,
            pending_change: None,
            number: 0,
            ringing,
            talking,
            rung,
        }
    }

    pub(super) fn name(&self) -> &str {
        &self.plan.name
    }

    pub(super) fn next_us(&self) -> Option<Micros> {
        let change = self.scheduled_changes.keys().next().map(|(at_us, _)| *at_us);
        let pending = self.pending_change.map(|(_, _, since_us)| since_us + RETRY_US);
        let ringing = self.ringing.values().map(|(at_us, _)| *at_us).min();
        let talking = self.talking.values().copied().min();
        change.into_iter().chain(pending).chain(ringing).chain(talking).min()
    }

    pub(super) fn act(&mut self, now_us: Micros, actions: &mut Vec<SimulatedUserAction>) {
        while let Some(first) =
            self.scheduled_changes.first_entry().filter(|first| first.key().0 <= now_us)
        {
            let change = first.remove();
            // A scheduled change to the ready state is skipped while the agent's logout request is
            // pending.
            if change == AgentStateChange::Ready
                && self
                    .pending_change
                    .is_some_and(|(_, pending, _)| pending == AgentStateChange::LogOut)
            {
                continue;
            }
            self.request_change(now_us, change, actions);
        }
        if let Some((_, change, since_us)) = self.pending_change
            && since_us + RETRY_US <= now_us
        {
            self.request_change(now_us, change, actions);
        }
        let due: Vec<_> = self
            .ringing
            .iter()
            .filter(|(_, (at_us, _))| *at_us <= now_us)
            .map(|(leg, _)| *leg)
            .collect();
        for leg in due {
            let Some((_, reject_status)) = self.ringing.remove(&leg) else { continue };
            actions.push(reject_status.map_or(SimulatedUserAction::Answer(leg), |status| {
                SimulatedUserAction::Reject(leg, status)
            }));
        }
        let finished: Vec<_> = self
            .talking
            .iter()
            .filter(|(_, until_us)| **until_us <= now_us)
            .map(|(leg, _)| *leg)
            .collect();
        for leg in finished {
            self.talking.remove(&leg);
            actions.push(SimulatedUserAction::HangUp(leg));
        }
    }

    fn request_change(
        &mut self,
        now_us: Micros,
        change: AgentStateChange,
        actions: &mut Vec<SimulatedUserAction>,
    ) {
        self.number += 1;
        self.pending_change = Some((self.number, change, now_us));
        actions.push(SimulatedUserAction::ChangeState {
            agent: self.plan.name.clone(),
            number: self.number,
            change,
        });
    }

    pub(super) fn on_ringing(&mut self, now_us: Micros, leg: CallLegKey) {
        self.rung.insert(leg);
        let draw = self.rng.u32(0..100);
        let after_us = self.rng.u64(100 * MILLI..1_800 * MILLI);
        // An agent who is on a call rejects a second one as busy.
        if !self.talking.is_empty() {
            self.ringing.insert(leg, (now_us + 50 * MILLI, Some(486)));
        } else if draw >= self.plan.ignore_percent + self.plan.reject_percent {
            self.ringing.insert(leg, (now_us + after_us, None));
        } else if draw >= self.plan.ignore_percent {
            self.ringing
                .insert(leg, (now_us + after_us, Some([486, 603, 503][self.rng.usize(0..3)])));
        } else if draw.is_multiple_of(2) {
            // In half of the cases where the agent would miss the call, they pick up late instead,
            // usually after the queue's ring timeout has expired.
            self.ringing.insert(leg, (now_us + LATE_ANSWER_US + after_us, None));
        }
    }

    /// Lets the ringing phone respond at once. A phone that ignores the call still does so.
    pub(super) fn on_auto_answer(&mut self, now_us: Micros, leg: CallLegKey) {
        if let Some((at_us, _)) = self.ringing.get_mut(&leg) {
            *at_us = now_us + 50 * MILLI;
        }
    }

    pub(super) fn on_connected(&mut self, now_us: Micros, leg: CallLegKey) {
        if self.rung.contains(&leg) {
            self.talking.entry(leg).or_insert(now_us + self.plan.talk_us);
        }
    }

    pub(super) fn on_ended(&mut self, leg: CallLegKey) {
        self.rung.remove(&leg);
        self.ringing.remove(&leg);
        self.talking.remove(&leg);
    }

    pub(super) fn on_change_result(&mut self, now_us: Micros, number: u64, accepted: bool) {
        let Some((last, change, _)) = self.pending_change else { return };
        if last != number {
            return;
        }
        self.pending_change = None;
        if !accepted && change == AgentStateChange::Ready && now_us < self.plan.logout_us {
            // A rejected request to become ready means that the agent is not logged in, for example
            // after a configuration change, so the agent logs in again.
            self.scheduled_changes.insert((now_us + SECOND, 0), AgentStateChange::LogIn);
            self.scheduled_changes.insert((now_us + 2 * SECOND, 1), AgentStateChange::Ready);
        }
    }
}
