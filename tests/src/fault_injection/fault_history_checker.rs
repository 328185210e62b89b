//! Checks a fault-injection run by comparing what callers, agents and gRPC clients observed with
//! the CDRs and events that the cluster stored. Each violation names the affected party, and a
//! passing run reports how much was checked.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{bail, ensure};
use serde_json::Value;

use super::{
    fault_runner::text,
    linearizability::find_violations,
    linearizability_clients::{LinearizabilityOperation, LinearizabilityOperationKind},
    sipp_load::CallerOutcome,
};

/// Maximum number of violations to print, because one bug can cause many.
const SHOWN_MAX: usize = 30;

/// Everything that was observed during a fault run.
#[derive(Debug, Default)]
pub struct FaultRunHistory {
    /// The outcome for each SIPp caller.
    pub outcomes: BTreeMap<String, CallerOutcome>,
    /// For each test caller simulated by SIPp, the number of times that an agent answered their
    /// call.
    pub answer_counts: BTreeMap<String, u32>,
    /// Callers who stayed queued during the run and were served at the end.
    pub queued_callers: Vec<String>,
    /// The CDRs and events stored on each node, by node ID.
    pub records: BTreeMap<String, Vec<Value>>,
    /// The nodes whose disk was filled, which may have pruned their oldest records.
    pub filled_nodes: BTreeSet<String>,
    /// The timed reads and writes to check for linearizability.
    pub operations: Vec<LinearizabilityOperation>,
}

impl FaultRunHistory {
    /// Returns how many of its oldest records a node has pruned because its disk space was low.
    pub(super) fn pruned_records(&self, id: &str) -> usize {
        self.pruned_in_shard(id, true) + self.pruned_in_shard(id, false)
    }

    fn pruned_in_shard(&self, id: &str, of_directory: bool) -> usize {
        let records = self.records.get(id).filter(|_| self.filled_nodes.contains(id));
        let oldest = records.and_then(|records| records_of_shard(records, of_directory).next());
        let Some(oldest) = oldest.map(without_local_fields) else { return 0 };
        records_of_shard(self.longest_records(), of_directory)
            .position(|record| without_local_fields(record) == oldest)
            .unwrap_or_default()
    }

    fn longest_records(&self) -> &[Value] {
        self.records.values().max_by_key(|records| records.len()).map_or(&[], Vec::as_slice)
    }
}

/// Selects the records of the directory or those of the tenant's shard.
fn records_of_shard(records: &[Value], of_directory: bool) -> impl Iterator<Item = &Value> {
    records.iter().filter(move |record| (record["type"] == "audit") == of_directory)
}

/// Checks all invariants. Returns a one-line summary, or an error that lists the violations.
pub fn check_history(history: &FaultRunHistory) -> anyhow::Result<String> {
    let mut violations = Vec::new();
    let records = check_records_match(history, &mut violations)?;
    let calls: Vec<&Value> = records.iter().filter(|record| record["type"] == "call").collect();
    check_calls_end_once(&calls, &mut violations);
    check_caller_outcomes(history, &calls, &mut violations);
    check_no_overlapping_calls(&calls, &mut violations);
    check_agent_transitions(records, &mut violations);
    check_fifo_order(records, &calls, &mut violations);
    violations.extend(find_violations(&history.operations));
    if !violations.is_empty() {
        let shown: Vec<_> = violations.iter().take(SHOWN_MAX).map(String::as_str).collect();
        bail!("{} violations:\n{}", violations.len(), shown.join("\n"));
    }
    let count = |outcome: fn(&CallerOutcome) -> bool| {
        history.outcomes.values().filter(|history| outcome(history)).count()
    };
    Ok(format!(
        "history check passed: {} callers ({} served, {} rejected), {} queued callers, {} records on {} nodes ({} pruned on a full disk), {} register operations ({} with unknown outcome)",
        history.outcomes.len(),
        count(|outcome| *outcome == CallerOutcome::Done),
        count(|outcome| matches!(outcome, CallerOutcome::Refused(_))),
        history.queued_callers.len(),
        records.len(),
        history.records.len(),
        history.filled_nodes.iter().map(|id| history.pruned_records(id)).sum::<usize>(),
        history.operations.len(),
        history
            .operations
            .iter()
            .filter(|done| matches!(
                done.kind,
                LinearizabilityOperationKind::Write { confirmed: false, .. }
            ))
            .count(),
    ))
}

/// Checks that every node has stored the same CDRs and events, including any node that had to
/// recover them after its disk was wiped. Each shard is compared separately, because nodes may
/// interleave the shards' records differently.
fn check_records_match<'a>(
    history: &'a FaultRunHistory,
    violations: &mut Vec<String>,
) -> anyhow::Result<&'a [Value]> {
    let longest = history.longest_records();
    ensure!(!longest.is_empty(), "no node stored any CDRs or events");
    for of_directory in [true, false] {
        let theirs = |records: &[Value]| {
            records_of_shard(records, of_directory).map(without_local_fields).collect::<Vec<_>>()
        };
        let all = theirs(longest);
        for (id, records) in &history.records {
            let all = &all[history.pruned_in_shard(id, of_directory)..];
            let records = theirs(records);
            if records.len() != all.len() {
                violations.push(format!(
                    "{id} has {} records, expected {}",
                    records.len(),
                    all.len()
                ));
            }
            let differs = (0..records.len()).find(|&place| Some(&records[place]) != all.get(place));
            if let Some(place) = differs {
                violations.push(format!(
                    "record {place} on {id} differs between nodes: found {}, expected {:?}",
                    records[place],
                    all.get(place)
                ));
            }
        }
    }
    ensure!(
        longest.len() > 10,
        "only {} records were stored, which is too few to check",
        longest.len()
    );
    Ok(longest)
}

/// Returns a copy of a CDR or event without its `cursor` and `after_gap` fields, which may differ
/// between nodes.
fn without_local_fields(record: &Value) -> Value {
    let mut record = record.clone();
    if let Some(fields) = record.as_object_mut() {
        fields.remove("cursor");
        fields.remove("after_gap");
    }
    record
}

/// Checks that each call ends once and that its timestamps are in order.
fn check_calls_end_once(calls: &[&Value], violations: &mut Vec<String>) {
    let mut ended = BTreeSet::new();
    for call in calls {
        if !ended.insert(text(call, "call")) {
            violations.push(format!(
                "call {} from {} has ended twice",
                text(call, "call"),
                text(call, "caller")
            ));
        }
        let times =
            ["offered_at_ms", "answered_at_ms", "ended_at_ms"].map(|field| call[field].as_u64());
        let known: Vec<u64> = times.into_iter().flatten().collect();
        if !known.is_sorted() {
            violations.push(format!("the CDR's timestamps go backwards: {call}"));
        }
    }
}

/// Checks that each caller's observed outcome matches the CDRs.
fn check_caller_outcomes(
    history: &FaultRunHistory,
    calls: &[&Value],
    violations: &mut Vec<String>,
) {
    let mut by_caller: BTreeMap<&str, Vec<&Value>> = BTreeMap::new();
    for call in calls {
        by_caller.entry(text(call, "caller")).or_default().push(call);
    }
    let queued = history.queued_callers.iter().map(|caller| (caller, CallerOutcome::Done));
    for (caller, outcome) in
        history.outcomes.iter().map(|(caller, outcome)| (caller, *outcome)).chain(queued)
    {
        let cdrs = by_caller.get(caller.as_str()).map_or(&[][..], Vec::as_slice);
        let outcomes: Vec<&str> = cdrs.iter().map(|end| text(end, "outcome")).collect();
        let fits = match outcome {
            // A completed call has exactly one CDR, which names an agent.
            CallerOutcome::Done => outcomes == ["completed"] && cdrs[0]["agent"].is_string(),
            // A rejected call has either no CDR or one CDR with the outcome `refused` or `failed`.
            CallerOutcome::Refused(_) => {
                outcomes.is_empty() || outcomes == ["refused"] || outcomes == ["failed"]
            }
            // Every test call must either be rejected or end with the caller's own BYE. A call that
            // got no final response or was dropped is a violation.
            CallerOutcome::Called | CallerOutcome::Answered => false,
        };
        if !fits {
            violations.push(format!(
                "{caller}: the caller saw {outcome:?}, but the CDR outcomes are {outcomes:?}"
            ));
        }
    }
    for (caller, outcome) in &history.outcomes {
        let talks = history.answer_counts.get(caller).copied().unwrap_or_default();
        if talks > 1 || (talks == 0 && *outcome == CallerOutcome::Done) {
            violations.push(format!(
                "{caller}: {talks} agents have answered this caller, who saw {outcome:?}"
            ));
        }
    }
}

/// Checks that no agent has two calls at the same time.
fn check_no_overlapping_calls(calls: &[&Value], violations: &mut Vec<String>) {
    let mut talks: BTreeMap<&str, Vec<(u64, u64, &str)>> = BTreeMap::new();
    for call in calls {
        for part in call["parts"].as_array().into_iter().flatten() {
            let times =
                [&part["from_ms"], &part["until_ms"]].map(|time| time.as_u64().unwrap_or_default());
            talks.entry(text(part, "agent")).or_default().push((
                times[0],
                times[1],
                text(call, "call"),
            ));
        }
    }
    for (agent, mut talks) in talks {
        talks.sort_unstable();
        for pair in talks.windows(2) {
            if pair[1].0 < pair[0].1 {
                violations.push(format!(
                    "{agent} was connected to calls {} and {} at once",
                    pair[0].2, pair[1].2
                ));
            }
        }
    }
}

/// Checks that each agent state change starts from the agent's previous state.
fn check_agent_transitions(records: &[Value], violations: &mut Vec<String>) {
    let mut states: BTreeMap<&str, &str> = BTreeMap::new();
    for record in records.iter().filter(|record| record["type"] == "agent") {
        let (agent, from) = (text(record, "agent"), text(record, "from"));
        if let Some(state) = states.insert(agent, text(record, "to"))
            && state != from
        {
            violations.push(format!(
                "{agent} was {state}, but the next state change starts from {from}: {record}"
            ));
        }
    }
}

/// Checks that each queue offers calls in arrival order.
fn check_fifo_order(records: &[Value], calls: &[&Value], violations: &mut Vec<String>) {
    let arrival: BTreeMap<&str, u64> = calls
        .iter()
        .filter_map(|call| Some((text(call, "call"), call["offered_at_ms"].as_u64()?)))
        .collect();
    // For each queue, remember the most recently arrived call that has been offered to an agent, as
    // (arrival time, call ID). If an older call gets its first offer after that one, the queue
    // broke FIFO order.
    let mut latest: BTreeMap<&str, (u64, &str)> = BTreeMap::new();
    let mut offered = BTreeSet::new();
    for record in records.iter().filter(|record| record["type"] == "decision") {
        let (queue, call) = (text(record, "queue"), text(record, "call"));
        let Some(&at) = arrival.get(call) else { continue };
        if !offered.insert(call) {
            continue;
        }
        let newest = latest.entry(queue).or_insert((at, call));
        if at < newest.0 {
            violations.push(format!(
                "call {call} entered queue {queue} {} ms before call {} but was offered after it",
                newest.0 - at,
                newest.1
            ));
        } else {
            *newest = (at, call);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn call(id: &str, caller: &str, arrival: u64) -> Value {
        json!({"type": "call", "call": id, "caller": caller, "agent": "talk1", "outcome": "completed",
            "offered_at_ms": arrival, "answered_at_ms": arrival + 10, "ended_at_ms": arrival + 50,
            "parts": [{"agent": "talk1", "from_ms": arrival + 10, "until_ms": arrival + 50}]})
    }

    fn decision(id: &str) -> Value {
        json!({"type": "decision", "call": id, "queue": "talk"})
    }

    fn valid_history() -> FaultRunHistory {
        let mut records = Vec::new();
        for number in 0..10 {
            let id = format!("c{number}");
            records.push(decision(&id));
            records.push(call(&id, &format!("x-{number}"), 1_000 + number * 100));
        }
        let caller_outcomes =
            (0..10).map(|number| (format!("x-{number}"), CallerOutcome::Done)).collect();
        let answer_counts = (0..10).map(|number| (format!("x-{number}"), 1)).collect();
        let records = [("n1".to_owned(), records.clone()), ("n2".to_owned(), records)].into();
        FaultRunHistory {
            outcomes: caller_outcomes,
            answer_counts,
            records,
            ..FaultRunHistory::default()
        }
    }

    fn violations_after(change: impl Fn(&mut FaultRunHistory)) -> String {
        let mut history = valid_history();
        change(&mut history);
        check_history(&history).err().map(|error| error.to_string()).unwrap_or_default()
    }

    fn on_all_nodes(history: &mut FaultRunHistory, change: impl Fn(&mut Vec<Value>)) {
        history.records.values_mut().for_each(change);
    }

    #[test]
    fn valid_history_passes() {
        assert!(check_history(&valid_history()).is_ok());
    }

    #[test]
    fn node_with_a_full_disk_may_lack_only_its_oldest_records() {
        for (id, missing, is_valid) in [
            ("n2", 0..5, true),
            ("n1", 0..5, false),
            ("n2", 1..5, false),
            ("n2", 15..20, false),
            ("n2", 0..20, false),
        ] {
            let violations = violations_after(|history| {
                history.filled_nodes.insert("n2".to_owned());
                history.records.get_mut(id).expect("the node exists").drain(missing.clone());
            });
            assert_eq!(violations.is_empty(), is_valid, "{id} lacks {missing:?}: {violations}");
        }
    }

    /// Corrupts a valid history in several ways to show that the checker detects each violation.
    #[test]
    fn each_violation_is_detected() {
        let lost =
            violations_after(|history| on_all_nodes(history, |records| drop(records.remove(3))));
        assert!(lost.contains("x-1: the caller saw Done, but the CDR outcomes are []"), "{lost}");
        let twice = violations_after(|history| {
            on_all_nodes(history, |records| records.push(call("c1", "x-1", 9_000)))
        });
        assert!(twice.contains("has ended twice"), "{twice}");
        let hanging = violations_after(|history| {
            history.outcomes.insert("x-1".into(), CallerOutcome::Answered);
        });
        assert!(hanging.contains("x-1: the caller saw Answered"), "{hanging}");
        let two = violations_after(|history| {
            history.answer_counts.insert("x-1".into(), 2);
        });
        assert!(two.contains("2 agents have answered"), "{two}");
        let split = violations_after(|history| {
            history
                .records
                .get_mut("n2")
                .into_iter()
                .for_each(|records| records[0] = decision("other"))
        });
        assert!(split.contains("differs"), "{split}");
        let shorter = violations_after(|history| {
            drop(history.records.get_mut("n2").map(|records| records.remove(0)))
        });
        assert!(shorter.contains("expected 20"), "{shorter}");
        let overtaken =
            violations_after(|history| on_all_nodes(history, |records| records.swap(2, 4)));
        assert!(overtaken.contains("was offered after it"), "{overtaken}");
        let at_once = violations_after(|history| {
            on_all_nodes(history, |records| records[3]["parts"][0]["until_ms"] = json!(1_250))
        });
        assert!(at_once.contains("at once"), "{at_once}");
        let unchained = violations_after(|history| {
            on_all_nodes(history, |records| {
                for (from, to) in [("ready", "reserved"), ("ready", "talking")] {
                    records
                        .push(json!({"type": "agent", "agent": "talk1", "from": from, "to": to}));
                }
            });
        });
        assert!(
            unchained.contains("was reserved, but the next state change starts from ready"),
            "{unchained}"
        );
        let backwards = violations_after(|history| {
            on_all_nodes(history, |records| records[1]["answered_at_ms"] = json!(1))
        });
        assert!(backwards.contains("backwards"), "{backwards}");
    }
}
