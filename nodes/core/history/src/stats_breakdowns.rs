//! Counts dispositions, break reasons or IVR steps in a stream of records.

use std::collections::BTreeMap;

use proto::v1::{
    AgentRecord, CallOutcome, CallRecord, CountList, CountRow, DtmfCount, record::Kind,
};

/// Maximum number of rows in one response.
const ROWS_MAX: usize = 10_000;
/// Maximum number of calls with a disposition in one query.
const DISPOSITIONS_MAX: usize = 1_000_000;
/// The agent state that counts as a break.
const BREAK_STATE: &str = "not-ready";
/// The label under which all multi-digit DTMF inputs are counted. The digits themselves are hidden,
/// because they may be an account number.
const SEVERAL_DIGITS: &str = "several";

/// The subject of a breakdown: dispositions, agent breaks or IVR steps.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum StatsBreakdownKind {
    /// The dispositions that agents gave to calls.
    Dispositions,
    /// The reasons for which agents were not ready.
    Breaks,
    /// The IVR steps that callers reached.
    Steps,
}

impl StatsBreakdownKind {
    /// Returns the breakdown with this name, and the kind of record that it counts.
    ///
    /// # Errors
    ///
    /// Returns a message that lists the allowed names.
    pub fn parse(name: &str) -> Result<(Self, &'static str), String> {
        match name {
            "result" => Ok((Self::Dispositions, "result")),
            "break" => Ok((Self::Breaks, "agent")),
            "step" => Ok((Self::Steps, "call")),
            other => Err(format!("of: unknown value {other:?} (allowed: result, break, step)")),
        }
    }
}

/// Counts dispositions, agent breaks or IVR steps as it reads a stream of CDRs and events.
pub struct BreakdownCounter {
    kind: StatsBreakdownKind,
    from_ms: u64,
    until_ms: u64,
    rows: BTreeMap<(String, u32), StatsBreakdownRow>,
    /// The current break reason of each agent.
    reasons: BTreeMap<String, String>,
    /// The latest disposition of each call.
    dispositions: BTreeMap<u64, String>,
}

#[derive(Default)]
struct StatsBreakdownRow {
    count: u64,
    ms: u64,
    abandoned: u64,
    digits: BTreeMap<String, u64>,
}

impl BreakdownCounter {
    /// Creates a counter for the period `from_ms..until_ms`, which has no end if `until_ms` is 0.
    #[must_use]
    pub const fn new(of: StatsBreakdownKind, from_ms: u64, until_ms: u64) -> Self {
        Self {
            kind: of,
            from_ms,
            until_ms,
            rows: BTreeMap::new(),
            reasons: BTreeMap::new(),
            dispositions: BTreeMap::new(),
        }
    }

    /// Returns whether the counts have exceeded the size limit of a query.
    #[must_use]
    pub fn is_too_large(&self) -> bool {
        self.rows.len() > ROWS_MAX || self.dispositions.len() > DISPOSITIONS_MAX
    }

    /// Counts one record.
    pub fn add(&mut self, at_ms: u64, kind: Kind) {
        let is_within = at_ms >= self.from_ms && (self.until_ms == 0 || at_ms < self.until_ms);
        match (self.kind, kind) {
            (StatsBreakdownKind::Breaks, Kind::Agent(change)) => self.add_break(is_within, change),
            _ if !is_within => {}
            (StatsBreakdownKind::Dispositions, Kind::Result(given)) => {
                if !given.result.is_empty() {
                    self.dispositions.insert(given.call, given.result);
                } else if given.note.is_empty() && !given.answers_only {
                    self.dispositions.remove(&given.call);
                }
            }
            (StatsBreakdownKind::Steps, Kind::Call(call)) => self.add_steps(&call),
            _ => {}
        }
    }

    fn row(&mut self, name: String, step: u32) -> &mut StatsBreakdownRow {
        self.rows.entry((name, step)).or_default()
    }

    /// Processes an agent state change for the break statistics. A break is counted in full when it
    /// ends, provided that the end is within the requested period (`is_within`).
    fn add_break(&mut self, is_within: bool, change: AgentRecord) {
        let AgentRecord { agent, from, to, reason, spent_ms, .. } = change;
        if from == BREAK_STATE && is_within {
            let row = self.row(self.reasons.get(&agent).cloned().unwrap_or_default(), 0);
            (row.count, row.ms) = (row.count + 1, row.ms + spent_ms);
        }
        if to == BREAK_STATE {
            self.reasons.insert(agent, reason)
        } else {
            self.reasons.remove(&agent)
        };
    }

    fn add_steps(&mut self, call: &CallRecord) {
        for (index, step) in call.steps.iter().enumerate() {
            let is_last = index + 1 == call.steps.len();
            let row = self.row(step.flow.clone(), step.step);
            row.count += 1;
            // The caller hung up in the IVR, without reaching an agent or a queue.
            row.abandoned += u64::from(
                is_last && call.outcome() == CallOutcome::Abandoned && call.queue.is_empty(),
            );
            if !step.pressed.is_empty() {
                // After speech, `pressed` can be the name of the chosen intent.
                let is_intent =
                    !step.utterances.is_empty() && step.pressed.contains(char::is_alphabetic);
                let key = if is_intent || step.pressed.chars().count() == 1 {
                    step.pressed.as_str()
                } else {
                    SEVERAL_DIGITS
                };
                *row.digits.entry(key.to_owned()).or_default() += 1;
            }
        }
    }

    /// Returns the counts, ordered by name and step.
    #[must_use]
    pub fn into_reply(mut self) -> CountList {
        for result in std::mem::take(&mut self.dispositions).into_values() {
            self.row(result, 0).count += 1;
        }
        let tally = |((name, step), row): ((String, u32), StatsBreakdownRow)| CountRow {
            name,
            step,
            count: row.count,
            ms: row.ms,
            gave_up: row.abandoned,
            keys: row.digits.into_iter().map(|(key, count)| DtmfCount { key, count }).collect(),
        };
        CountList { tallies: self.rows.into_iter().map(tally).collect() }
    }
}

#[cfg(test)]
mod tests {
    use proto::v1::{DispositionRecord, StepRecord};

    use super::*;

    fn counted(
        of: StatsBreakdownKind,
        records: Vec<(u64, Kind)>,
    ) -> Vec<(String, u32, u64, u64, u64)> {
        let mut counter = BreakdownCounter::new(of, 100, 200);
        records.into_iter().for_each(|(at_ms, kind)| counter.add(at_ms, kind));
        let counter = counter.into_reply().tallies.into_iter();
        counter.map(|it| (it.name, it.step, it.count, it.ms, it.gave_up)).collect()
    }

    #[test]
    fn last_disposition_within_the_period_is_counted() {
        let given = |at, call, result: &str| {
            (
                at,
                Kind::Result(DispositionRecord {
                    call,
                    result: result.into(),
                    ..DispositionRecord::default()
                }),
            )
        };
        let all = [
            (99, 1, "sold"),
            (100, 2, "lost"),
            (101, 2, "sold"),
            (150, 3, "sold"),
            (199, 4, ""),
            (200, 5, "sold"),
        ];
        let rows = counted(
            StatsBreakdownKind::Dispositions,
            all.map(|(at, call, result)| given(at, call, result)).to_vec(),
        );
        assert_eq!(
            rows,
            [("sold".to_owned(), 0, 2, 0, 0)],
            "only a call's last disposition is counted"
        );
    }

    #[test]
    fn break_is_counted_with_initial_reason_and_full_duration() {
        let change = |at, from: &str, to: &str, reason: &str, spent_ms| {
            let (from, to, reason) = (from.into(), to.into(), reason.into());
            (
                at,
                Kind::Agent(AgentRecord {
                    agent: "anna".into(),
                    from,
                    to,
                    reason,
                    spent_ms,
                    ..AgentRecord::default()
                }),
            )
        };
        let rows = counted(
            StatsBreakdownKind::Breaks,
            vec![
                change(90, "ready", "not-ready", "lunch", 5),
                change(120, "not-ready", "ready", "", 30),
                change(130, "ready", "not-ready", "training", 10),
                change(150, "not-ready", "not-ready", "lunch", 20),
                change(170, "not-ready", "logged-out", "", 20),
                change(180, "logged-out", "ready", "", 10),
            ],
        );
        assert_eq!(rows, [("lunch".to_owned(), 0, 2, 50, 0), ("training".to_owned(), 0, 1, 20, 0)]);
    }

    #[test]
    fn ivr_hang_up_counts_against_the_last_step() {
        let step = |step, pressed: &str| StepRecord {
            flow: "front".into(),
            step,
            pressed: pressed.into(),
            ..StepRecord::default()
        };
        let abandoned = CallRecord {
            steps: vec![step(1, ""), step(2, "1234")],
            outcome: CallOutcome::Abandoned.into(),
            ..CallRecord::default()
        };
        let served = CallRecord { queue: "support".into(), ..abandoned.clone() };
        let rows = counted(
            StatsBreakdownKind::Steps,
            vec![(150, Kind::Call(abandoned)), (160, Kind::Call(served))],
        );
        assert_eq!(rows, [("front".to_owned(), 1, 2, 0, 0), ("front".to_owned(), 2, 2, 0, 1)]);
    }
}
