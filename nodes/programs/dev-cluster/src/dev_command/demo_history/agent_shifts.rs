//! The generated agents' shifts, with their logins, breaks and state changes.

use std::collections::VecDeque;

use fastrand::Rng;
use proto::v1::{AgentRecord, Record, Work, record::Kind};

use super::{DAY_MS, HOUR_MS, MINUTE_MS};

/// An agent of the demo configuration.
pub(super) struct DemoAgent {
    pub(super) name: &'static str,
    pub(super) team: &'static str,
    pub(super) queues: &'static [&'static str],
    /// The probability of a good survey score or evaluation answer.
    pub(super) quality: f64,
}

pub(super) static AGENTS: [DemoAgent; 6] = [
    DemoAgent {
        name: "anna",
        team: "north",
        queues: &["support", "sales", "billing"],
        quality: 0.93,
    },
    DemoAgent { name: "boris", team: "north", queues: &["support"], quality: 0.8 },
    DemoAgent { name: "demo1", team: "north", queues: &["support", "sales"], quality: 0.86 },
    DemoAgent { name: "demo2", team: "south", queues: &["support", "sales"], quality: 0.9 },
    DemoAgent { name: "demo3", team: "south", queues: &["support", "sales"], quality: 0.72 },
    DemoAgent { name: "demo4", team: "south", queues: &["support", "sales"], quality: 0.83 },
];

/// A planned break, which starts as soon as the agent is free.
struct Break {
    due_ms: u64,
    duration_ms: u64,
    reason: &'static str,
}

/// One agent's working day.
pub(super) struct Shift {
    pub(super) agent: &'static DemoAgent,
    state: &'static str,
    /// The time of the latest state change. Between calls, the agent has been ready since then.
    since_ms: u64,
    ends_ms: u64,
    breaks: VecDeque<Break>,
    records: Vec<Record>,
}

/// Returns who works on a day, from which hour and until which.
pub(super) fn roster(day_ms: u64, is_weekend: bool) -> Vec<(&'static DemoAgent, u64, u64)> {
    let day = usize::try_from(day_ms / DAY_MS).unwrap_or_default();
    let hours: &[(u64, u64)] = if is_weekend {
        &[(9, 16), (10, 16)]
    } else {
        &[(8, 15), (8, 16), (9, 17), (10, 18), (11, 18)]
    };
    let agents = AGENTS.iter().cycle().skip(day % AGENTS.len());
    agents.zip(hours).map(|(agent, &(from, until))| (agent, from, until)).collect()
}

/// Plans the shifts of a day. They end at `until_ms` at the latest.
pub(super) fn plan(rng: &mut Rng, day_ms: u64, is_weekend: bool, until_ms: u64) -> Vec<Shift> {
    let mut shifts = Vec::new();
    for (agent, from, until) in roster(day_ms, is_weekend) {
        let starts_ms = day_ms + from * HOUR_MS - rng.u64(..6 * MINUTE_MS);
        let ends_ms = until_ms.min(day_ms + until * HOUR_MS + rng.u64(..6 * MINUTE_MS));
        if starts_ms < ends_ms {
            shifts.push(Shift::new(rng, agent, starts_ms, ends_ms));
        }
    }
    shifts
}

impl Shift {
    fn new(rng: &mut Rng, agent: &'static DemoAgent, starts_ms: u64, ends_ms: u64) -> Self {
        let afternoon = if rng.u8(..8) == 0 { ("Training", 45) } else { ("break", 10) };
        let plan = [(90, ("break", 10)), (210, ("Lunch", 35)), (320, afternoon)];
        let breaks = plan.map(|(after_minutes, (reason, minutes))| Break {
            due_ms: starts_ms + after_minutes * MINUTE_MS + rng.u64(..40 * MINUTE_MS),
            duration_ms: minutes * MINUTE_MS * rng.u64(70..130) / 100,
            reason,
        });
        let breaks = breaks.into_iter().filter(|it| it.due_ms + HOUR_MS < ends_ms).collect();
        let (state, records) = ("logged-out", Vec::new());
        let mut shift = Self { agent, state, since_ms: starts_ms, ends_ms, breaks, records };
        shift.change(starts_ms, "ready", "", 0);
        shift
    }

    /// Returns when the agent can take a call that arrives at `at_ms`, or `None` after the shift.
    pub(super) fn free_at(&mut self, at_ms: u64) -> Option<u64> {
        while self.breaks.front().is_some_and(|next| next.due_ms <= at_ms.max(self.since_ms))
            && let Some(next) = self.breaks.pop_front()
        {
            let starts_ms = next.due_ms.max(self.since_ms + 1);
            self.change(starts_ms, "not-ready", next.reason, 0);
            self.change(starts_ms + next.duration_ms, "ready", "", 0);
        }
        Some(at_ms.max(self.since_ms + 1)).filter(|free_ms| *free_ms < self.ends_ms)
    }

    pub(super) const fn idle_since_ms(&self) -> u64 {
        self.since_ms
    }

    pub(super) fn change(&mut self, at_ms: u64, state: &'static str, reason: &str, call: u64) {
        debug_assert!(at_ms >= self.since_ms, "an agent's states must be in order");
        let change = AgentRecord {
            agent: self.agent.name.into(),
            team: self.agent.team.into(),
            from: self.state.into(),
            to: state.into(),
            reason: reason.into(),
            call,
            spent_ms: at_ms.saturating_sub(self.since_ms),
            ..AgentRecord::default()
        };
        self.records.push(Record { at_ms, kind: Some(Kind::Agent(change)), ..Record::default() });
        (self.state, self.since_ms) = (state, at_ms);
    }

    /// Makes the agent ready again. The wrap-up completes `work`.
    pub(super) fn end_wrap_up(&mut self, at_ms: u64, work: Work) {
        self.change(at_ms, "ready", "", 0);
        if let Some(Record { kind: Some(Kind::Agent(change)), .. }) = self.records.last_mut() {
            change.wrap_up_queue.clone_from(&work.queue);
            let wrap_up = Work { talk_ms: 0, hold_ms: 0, wrap_up_ms: change.spent_ms, ..work };
            change.wrap_up = Some(wrap_up.into());
        }
    }

    /// Logs the agent out, and returns the state changes of the day.
    pub(super) fn finish(mut self) -> Vec<Record> {
        self.change(self.ends_ms.max(self.since_ms + 1), "logged-out", "", 0);
        self.records
    }
}
