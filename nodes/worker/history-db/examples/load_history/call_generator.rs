//! Generates the records of a contact centre whose agents each take about 100 calls a day.

use api_types::v1::{
    AgentRecord, CallDirection, CallOutcome, CallPart, CallRecord, CallSegment, CallVariable,
    DispositionRecord, Record, SegmentKind, SurveyAnswer, record::Kind,
};

const HOUR_MS: u64 = 3_600_000;
pub(crate) const DAY_MS: u64 = 24 * HOUR_MS;
/// The start of the last day of the history, which is 2026-11-30 in UTC.
pub(crate) const LAST_DAY_MS: u64 = 1_795_996_800_000;
const OPENING_MS: u64 = 5 * HOUR_MS;
const OPEN_MS: u64 = 16 * HOUR_MS;
const CALLS_PER_DAY_MAX: u64 = 200_000;

/// The size of the contact centre and of its history.
pub(crate) struct Centre {
    pub(crate) days: u64,
    pub(crate) calls_per_day: u64,
    pub(crate) agents: u64,
    pub(crate) queues: u64,
}

impl Centre {
    /// Returns the largest centre whose history of at least `contacts` calls spans a month.
    pub(crate) fn with_history(contacts: u64) -> Self {
        let calls_per_day = contacts.div_ceil(30).clamp(100, CALLS_PER_DAY_MAX);
        let agents = calls_per_day / 100;
        let days = contacts.div_ceil(calls_per_day).max(30);
        Self { days, calls_per_day, agents, queues: agents.div_ceil(10) }
    }

    /// Returns the caller of one of the last day's calls. About one call in five is a repeat call.
    pub(crate) fn caller(&self, index: u64) -> String {
        let person = fastrand::Rng::with_seed(index).u64(..2 * self.calls_per_day);
        format!("+493000{:06}", person * 7_919 % 1_000_000)
    }

    /// Returns the start of one of a day's calls.
    pub(crate) const fn offered_ms(&self, day_ms: u64, index: u64) -> u64 {
        day_ms + OPENING_MS + index * OPEN_MS / self.calls_per_day
    }

    /// Adds the records of one call: its CDR, the agent's state changes and usually a disposition.
    /// Agents take turns. They log in before their first call and log out after their last.
    pub(crate) fn add_call(&self, day_ms: u64, index: u64, records: &mut Vec<Record>) {
        let mut rng = fastrand::Rng::with_seed(day_ms + index);
        let (number, turn) = (index % self.agents, index / self.agents);
        let (agent, team) = (agent_name(number), format!("team{}", number / 20));
        let offered_ms = self.offered_ms(day_ms, index);
        // The day after the history has other callers, some of whom called the day before.
        let caller = self.caller(index + (day_ms - LAST_DAY_MS));
        let call = self.call(&mut rng, caller, offered_ms, &agent, &team);
        let mut add = |at_ms: u64, kind: Kind| {
            records.push(Record { at_ms, kind: Some(kind), ..Record::default() });
        };
        let change = |from: &str, to: &str, spent_ms: u64| {
            Kind::Agent(AgentRecord {
                agent: agent.clone(),
                team: team.clone(),
                from: from.to_owned(),
                to: to.to_owned(),
                reason: if to == "not-ready" { "coffee" } else { "" }.to_owned(),
                call: call.call,
                spent_ms,
                wrap_up_queue: if from == "wrap-up" { call.queue.clone() } else { String::new() },
                ..AgentRecord::default()
            })
        };
        let ended_ms = call.ended_ms;
        if turn == 0 {
            add(offered_ms, change("logged-out", "ready", DAY_MS - OPEN_MS - HOUR_MS));
        }
        if let Some(part) = call.parts.first() {
            add(part.from_ms - part.ring_ms, change("ready", "reserved", 0));
            add(part.from_ms, change("reserved", "talking", part.ring_ms));
            add(ended_ms, change("talking", "wrap-up", ended_ms - part.from_ms));
            add(ended_ms + 20_000, change("wrap-up", "ready", 20_000));
            if rng.u8(..10) < 8 {
                let result = DispositionRecord {
                    call: call.call,
                    agent: agent.clone(),
                    team: team.clone(),
                    result: format!("code{}", rng.u8(..20)),
                    ..DispositionRecord::default()
                };
                add(ended_ms + 10_000, Kind::Result(result));
            }
        }
        if index + self.agents >= self.calls_per_day {
            // The logout is exactly as long before the next login as that record says.
            let login_ms = self.offered_ms(day_ms, number);
            add(login_ms + OPEN_MS + HOUR_MS, change("ready", "logged-out", 0));
        } else if turn % 20 == 19 {
            add(ended_ms + 21_000, change("ready", "not-ready", 1_000));
            add(ended_ms + 141_000, change("not-ready", "ready", 120_000));
        }
        add(ended_ms, Kind::Call(call));
    }

    /// Returns a CDR. One caller in ten gives up, and one call in twenty overflows to another queue.
    fn call(
        &self,
        rng: &mut fastrand::Rng,
        caller: String,
        offered_ms: u64,
        agent: &str,
        team: &str,
    ) -> CallRecord {
        let queue_number = rng.u64(..self.queues);
        let queue = queue_name(queue_number);
        let queued_ms = offered_ms + 10_000;
        let left_ms = queued_ms + rng.u64(5_000..60_000);
        let segment = |kind: SegmentKind, from_ms: u64, until_ms: u64, result: &str| CallSegment {
            kind: kind.into(),
            from_ms,
            until_ms,
            queue: queue.clone(),
            result: result.to_owned(),
            within_threshold: kind == SegmentKind::Queue
                && result == "answered"
                && until_ms - from_ms <= 20_000,
            ..CallSegment::default()
        };
        let mut call = CallRecord {
            call: rng.u64(1..),
            sip_call_id: format!("{:032x}@carrier.example", rng.u128(..)),
            direction: CallDirection::Inbound.into(),
            caller_normal: caller.clone(),
            caller,
            number: dialled_number(queue_number),
            queue: queue.clone(),
            offered_ms,
            ended_ms: left_ms,
            waited_ms: left_ms - queued_ms,
            outcome: CallOutcome::Abandoned.into(),
            ended_by: "caller".into(),
            kept: vec![CallVariable { name: "customer".into(), value: rng.u32(..).to_string() }],
            segments: vec![segment(SegmentKind::Ivr, offered_ms, queued_ms, "completed")],
            ..CallRecord::default()
        };
        if rng.u8(..20) == 0 {
            let stay = segment(SegmentKind::Queue, queued_ms, queued_ms, "overflowed");
            call.segments.push(CallSegment { queue: queue_name(rng.u64(..self.queues)), ..stay });
        }
        if rng.u8(..10) == 0 {
            call.segments.push(segment(SegmentKind::Queue, queued_ms, left_ms, "abandoned"));
            return call;
        }
        let (ring_ms, ended_ms) = (4_000, left_ms + rng.u64(30_000..300_000));
        let with_agent = |segment: CallSegment| CallSegment { agent: agent.to_owned(), ..segment };
        call.segments.extend([
            with_agent(segment(SegmentKind::Queue, queued_ms, left_ms, "answered")),
            with_agent(segment(SegmentKind::Ring, left_ms - ring_ms, left_ms, "answered")),
            with_agent(segment(SegmentKind::Talk, left_ms, ended_ms, "completed")),
        ]);
        let (agent, team) = (agent.to_owned(), team.to_owned());
        if rng.u8(..10) == 0 {
            let (queue, agent, score) = (queue.clone(), agent.clone(), rng.u32(1..=5));
            call.surveys.push(SurveyAnswer { queue, agent, score, at_ms: ended_ms });
        }
        call.parts.push(CallPart {
            agent: agent.clone(),
            queue,
            team: team.clone(),
            from_ms: left_ms,
            until_ms: ended_ms,
            hold_ms: 0,
            ring_ms,
        });
        let outcome = CallOutcome::Completed.into();
        CallRecord { agent, team, answered_ms: left_ms, ended_ms, outcome, ..call }
    }
}

pub(crate) fn agent_name(number: u64) -> String {
    format!("agent{number}")
}

pub(crate) fn queue_name(number: u64) -> String {
    format!("queue{number}")
}

/// Returns the DID that leads to a queue.
pub(crate) fn dialled_number(queue: u64) -> String {
    format!("+498005550{queue:03}")
}
