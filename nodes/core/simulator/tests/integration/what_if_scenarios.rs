//! Tests what-if analysis, which simulates the same day with a different routing configuration or
//! staffing.

use std::collections::BTreeSet;

use crate::simulation_fixtures::{HOUR, MINUTE, START, agent_names, agent_plan, documents};
use acd::{CallOutcome, Queue, Record, RecordKind};
use core_types::call_statistics::{AGENT_STATES, Counts};
use simulator::what_if_analysis::{
    self, RecordedAgentStateChange, ReplayCallRecord, SimulationReport, compare, from_records,
};
use simulator::{
    AgentBehaviour, AgentBreak, AgentShift, CallArrival, CallArrivalProcess, CallArrivalRates,
    CallerBehaviour, DidTraffic, DurationDistribution, RedialBehaviour, SimulationPlan,
};

/// Returns a plan for a morning with a peak, breaks, abandonment and redials.
fn morning(agents: usize) -> SimulationPlan {
    let curve = CallArrivalRates {
        from: START,
        interval_ms: 30 * MINUTE,
        calls: vec![30.0, 80.0, 120.0, 60.0, 30.0, 20.0],
        rounds: 1,
    };
    let caller_behaviour = CallerBehaviour {
        patience: DurationDistribution::Exponential { mean_ms: 90_000 },
        talk: DurationDistribution::LogNormal { mean_ms: 150_000, deviation_percent: 70 },
        population: 400,
        redial: RedialBehaviour { abandoned: 0.3, ..RedialBehaviour::default() },
        ..CallerBehaviour::default()
    };
    let agent_behaviour = AgentBehaviour { ignores: 0.02, ..AgentBehaviour::default() };
    let mut agent_plans: Vec<_> = agent_names(agents)
        .map(|name| agent_plan(name, START + 4 * HOUR, agent_behaviour.clone()))
        .collect();
    for (at, agent) in agent_plans.iter_mut().enumerate() {
        let at = START + HOUR + at as u64 * 5 * MINUTE;
        agent.shifts[0].breaks =
            vec![AgentBreak { at, length_ms: 10 * MINUTE, reason: "tea".into() }];
    }
    SimulationPlan {
        traffic: vec![DidTraffic {
            number: "8800".into(),
            arrivals: CallArrivalProcess::Poisson(curve),
            behaviour: caller_behaviour,
        }],
        agents: agent_plans,
        ..SimulationPlan::default()
    }
}

fn queue() -> Queue {
    Queue { wrap_up_seconds: 15, ring_seconds: 12, ..Queue::default() }
}

fn run(agents: usize, queue: Queue, seed: u64) -> SimulationReport {
    what_if_analysis::run(documents(agents, queue), morning(agents), seed, START + 5 * HOUR)
        .expect("the configuration is valid")
}

#[test]
fn same_seed_gives_identical_report() {
    let (first, second) = (run(12, queue(), 4), run(12, queue(), 4));
    assert_eq!(format!("{first:?}"), format!("{second:?}"));
    assert_eq!(compare(&first, &first).to_string(), compare(&second, &second).to_string());
    assert_ne!(first, run(12, queue(), 5));
}

#[test]
fn every_call_and_every_minute_is_accounted_for() {
    let report = run(12, queue(), 1);
    let all = report.total;
    assert!(all.counts.offered > 250, "{all:?}");
    assert_eq!(
        all.counts.offered,
        all.counts.answered + all.counts.abandoned + all.counts.refused + all.failed
    );
    assert_eq!((all.failed, all.unfinished, report.positions_lost), (0, 0, 0));
    assert_eq!(report.queues, [("sales".to_owned(), all.clone())]);
    assert_eq!(
        report.agents.iter().map(|agent| agent.counts.answered).sum::<u64>(),
        all.counts.answered
    );
    for what_if_analysis::AgentStatistics { name, counts } in &report.agents {
        let off = counts.time_in_ms(&["logged-out"]);
        assert_eq!(
            counts.signed_in_ms(),
            counts.time_in_ms(&AGENT_STATES) - off,
            "all logged-in time belongs to exactly one agent state"
        );
        let late = counts.signed_in_ms().abs_diff(4 * HOUR);
        assert!(
            late < HOUR / 2,
            "{name}: the logged-in time differs from the shift length by {late} ms"
        );
        assert!(
            counts.time_in_ms(&["not-ready"]) >= 10 * MINUTE,
            "{name} took the 10-minute break"
        );
    }
    // The agents' total talk time equals the callers' total talk time.
    let talked = report
        .agents
        .iter()
        .map(|agent| agent.counts.time_in_ms(&["talking", "held", "consulting"]));
    assert_eq!(talked.sum::<u64>(), all.counts.talk_ms);
}

#[test]
fn fewer_agents_give_worse_service() {
    let (many, few) = (run(20, queue(), 2), run(11, queue(), 2));
    assert!(few.total.counts.service_level_permille() < many.total.counts.service_level_permille());
    assert!(few.total.counts.abandonment_permille() > many.total.counts.abandonment_permille());
    assert!(few.total.counts.asa_ms() > many.total.counts.asa_ms());
    assert!(few.occupancy_permille() > many.occupancy_permille());
}

#[test]
fn rates_follow_the_rules_of_the_centre() {
    use core_types::v1::{Centre, ShortAbandonRule};

    let visits = |rule: ShortAbandonRule| {
        let mut documents = documents(11, queue());
        documents.retain(|document| !matches!(document, acd::Document::Centre(_)));
        let service_level_short_abandons = rule.into();
        let centre =
            Centre { name: "main".into(), service_level_short_abandons, ..Centre::default() };
        documents.push(acd::Document::Centre(centre.into()));
        let report = what_if_analysis::run(documents, morning(11), 2, START + 5 * HOUR);
        report.expect("the configuration is valid").total.counts.visits()
    };
    let [excluded, missed, met] =
        [ShortAbandonRule::Excluded, ShortAbandonRule::Missed, ShortAbandonRule::Met].map(visits);

    assert!(excluded.abandoned_short > 0);
    assert_eq!(excluded.service_level_calls(), excluded.offered - excluded.abandoned_short);
    assert_eq!(missed.service_level_calls(), missed.offered);
    assert_eq!(met.service_level_met, missed.service_level_met + met.abandoned_short);
}

#[test]
fn small_queue_limit_rejects_more_calls() {
    let (long, short) = (run(11, queue(), 2), run(11, Queue { waiting_max: 1, ..queue() }, 2));
    assert_eq!(long.total.counts.refused, 0);
    assert!(short.total.counts.refused > 10, "{:?}", short.total);
    assert!(short.total.longest_wait_ms < long.total.longest_wait_ms);
    let table = compare(&long, &short).to_string();
    let refused = table
        .lines()
        .find(|line| line.starts_with("all ") && line.contains("refused"))
        .expect("the comparison has a row for refused calls");
    assert!(refused.ends_with(&short.total.counts.refused.to_string()), "{refused}");
}

#[test]
fn callers_are_identical_under_different_policy() {
    let callers = |wrap_up_seconds| {
        let mut seen = Vec::new();
        let mut plan = morning(12);
        plan.traffic[0].behaviour.redial = RedialBehaviour::default();
        let queue = Queue { wrap_up_seconds, ..queue() };
        let mut watch = |record: &Record| {
            if let Some(RecordKind::Call(call)) = &record.kind {
                seen.push((call.offered_ms, call.caller.to_string()));
            }
        };
        what_if_analysis::run_with_observer(
            documents(12, queue),
            plan,
            6,
            START + 5 * HOUR,
            &mut watch,
        )
        .expect("the simulation plan is valid");
        seen.sort_unstable();
        seen
    };
    let calm = callers(0);
    assert!(calm.len() > 250);
    assert_eq!(calm, callers(60));
}

#[test]
fn gini_coefficient_measures_uneven_workload() {
    let agent = |name: &str, talk_ms| {
        let state_ms = vec![9_000, 0, 1_000 - talk_ms, 0, talk_ms];
        what_if_analysis::AgentStatistics {
            name: name.into(),
            counts: Counts { state_ms, ..Counts::default() },
        }
    };
    let of = |talks: &[u64]| SimulationReport {
        agents: talks.iter().map(|ms| agent("a", *ms)).collect(),
        ..SimulationReport::default()
    };
    assert_eq!(of(&[500, 500, 500, 500]).gini_permille(), Some(0));
    assert_eq!(
        of(&[0, 0, 0, 900]).gini_permille(),
        Some(750),
        "the Gini coefficient is (n - 1) / n if one of n agents does all the work"
    );
    assert_eq!(of(&[100, 300]).gini_permille(), Some(250));
    assert_eq!(of(&[0, 0]).gini_permille(), None);
    assert_eq!(of(&[]).gini_permille(), None);
}

/// Simulates a morning and returns its call records, agent state changes and report.
fn record_morning(
    agents: usize,
    seed: u64,
) -> (Vec<ReplayCallRecord>, Vec<RecordedAgentStateChange>, SimulationReport) {
    let (mut calls, mut changes) = (Vec::new(), Vec::new());
    let mut watch = |record: &Record| match &record.kind {
        Some(RecordKind::Call(call)) => calls.push(ReplayCallRecord {
            number: call.number.to_string(),
            caller: call.caller.to_string(),
            offered_ms: call.offered_ms,
            answered_ms: call.answered_ms,
            ended_ms: call.ended_ms,
            outcome: CallOutcome::from_number(call.outcome).expect("the CDR has a valid outcome"),
            agent: call.agent.to_string(),
            waited_ms: if call.answered_ms > 0 { call.answered_ms } else { call.ended_ms }
                - call.offered_ms,
        }),
        Some(RecordKind::Agent(agent)) => changes.push(RecordedAgentStateChange {
            agent: agent.agent.to_string(),
            at: record.at_ms,
            from: agent.from.to_string(),
            to: agent.to.to_string(),
            reason: agent.reason.to_string(),
        }),
        _ => {}
    };
    let report = what_if_analysis::run_with_observer(
        documents(agents, queue()),
        morning(agents),
        seed,
        START + 5 * HOUR,
        &mut watch,
    )
    .expect("the configuration is valid");
    (calls, changes, report)
}

#[test]
fn replay_approximates_recorded_statistics() {
    let (calls, changes, original) = record_morning(12, 3);
    let replay = from_records(&calls, &changes);
    let replayed =
        what_if_analysis::run(documents(12, queue()), replay.plan, 99, replay.until_ms + HOUR)
            .expect("the configuration is valid");
    let near = |what: &str, replayed: u64, original: u64, off: u64| {
        assert!(
            replayed.abs_diff(original) <= off,
            "{what}: {replayed} in the replay, but {original} in the original run"
        )
    };
    near(
        "offered",
        replayed.total.counts.offered,
        original.total.counts.offered,
        original.total.counts.offered / 50,
    );
    near(
        "answered",
        replayed.total.counts.answered,
        original.total.counts.answered,
        original.total.counts.offered / 20,
    );
    let level = |report: &SimulationReport| {
        report.total.counts.service_level_permille().expect("the report has a service level")
    };
    near("service level", level(&replayed), level(&original), 60);
    let occupancy = |report: &SimulationReport| {
        report.occupancy_permille().expect("the report has an occupancy")
    };
    near("occupancy", occupancy(&replayed), occupancy(&original), 40);
    assert!(replayed.total.counts.abandoned > 0, "some callers also abandon in the replay");
}

#[test]
fn replay_with_more_agents_reduces_abandonment() {
    let (calls, changes, original) = record_morning(11, 3);
    let abandoned = calls.iter().filter(|call| call.outcome == CallOutcome::Abandoned).count();
    assert!(abandoned > 20);
    let after = documents(25, queue());
    let replay = from_records(&calls, &changes).with_new_agents(&documents(11, queue()), &after);
    let replayed = what_if_analysis::run(after, replay.plan, 1, replay.until_ms + HOUR)
        .expect("the simulation plan is valid");
    assert_eq!(replayed.agents.len(), 25);
    assert!(
        replayed.total.counts.answered > original.total.counts.answered,
        "more agents answer more calls: {:?} compared with {:?}",
        replayed.total,
        original.total
    );
    assert!(replayed.total.counts.abandoned < abandoned as u64 / 2, "{:?}", replayed.total);
    assert!(
        replayed.total.counts.offered < original.total.counts.offered,
        "callers who are served on their first call do not redial"
    );
    let distinct_callers = |calls: &[ReplayCallRecord]| {
        calls.iter().map(|call| call.caller.clone()).collect::<BTreeSet<_>>().len()
    };
    assert!(
        replayed.total.counts.offered >= distinct_callers(&calls) as u64,
        "every recorded caller calls at least once"
    );
}

#[test]
fn replay_excludes_removed_agents() {
    let (calls, changes, original) = record_morning(12, 3);
    let replay = from_records(&calls, &changes)
        .with_new_agents(&documents(12, queue()), &documents(9, queue()));
    let replayed =
        what_if_analysis::run(documents(9, queue()), replay.plan, 1, replay.until_ms + HOUR)
            .expect("the simulation plan is valid");
    assert_eq!((replayed.agents.len(), original.agents.len()), (9, 12));
    assert!(
        replayed.total.counts.abandoned > original.total.counts.abandoned
            && replayed.occupancy_permille() > original.occupancy_permille()
    );
}

#[test]
fn recorded_redial_occurs_only_after_unserved_call() {
    let call = |minute: u64, answered: bool| ReplayCallRecord {
        number: "8800".into(),
        caller: "101".into(),
        offered_ms: START + minute * MINUTE,
        answered_ms: if answered { START + (minute + 1) * MINUTE } else { 0 },
        ended_ms: START + (minute + 2) * MINUTE,
        outcome: if answered { CallOutcome::Completed } else { CallOutcome::Abandoned },
        agent: String::new(),
        waited_ms: if answered { MINUTE } else { 2 * MINUTE },
    };
    let replay =
        from_records(&[call(0, false), call(10, false), call(20, true), call(200, true)], &[]);
    let CallArrivalProcess::Recorded(list) = &replay.plan.traffic[0].arrivals else {
        panic!("expected recorded arrivals")
    };
    assert_eq!(
        list.iter().map(|arrival| arrival.is_repeat).collect::<Vec<_>>(),
        [false, true, true, false]
    );
    let offered = |agents: usize| {
        let mut plan = replay.plan.clone();
        plan.agents = agent_names(agents)
            .map(|name| agent_plan(name, START + 5 * HOUR, AgentBehaviour::default()))
            .collect();
        what_if_analysis::run(documents(1, queue()), plan, 1, START + 5 * HOUR)
            .expect("the simulation plan is valid")
            .total
            .counts
            .offered
    };
    assert_eq!(offered(0), 4);
    assert_eq!(offered(1), 2);
}

#[test]
fn shifts_and_breaks_are_read_from_changes_of_state() {
    let change = |minute: u64, from: &str, to: &str, reason: &str| RecordedAgentStateChange {
        agent: "ann".into(),
        at: START + minute * MINUTE,
        from: from.into(),
        to: to.into(),
        reason: reason.into(),
    };
    let changes = [
        change(0, "logged-out", "not-ready", "logged-in"),
        change(1, "not-ready", "ready", "asked"),
        change(10, "ready", "reserved", ""),
        change(11, "reserved", "not-ready", "rona"),
        change(12, "not-ready", "ready", "asked"),
        change(30, "ready", "not-ready", "lunch"),
        change(60, "not-ready", "ready", "asked"),
        change(70, "ready", "reserved", ""),
        change(71, "reserved", "talking", ""),
        change(90, "talking", "logged-out", "logged-out"),
    ];
    let replay = from_records(&[], &changes);
    let [ann] = &replay.plan.agents[..] else { panic!("expected exactly one agent in the plan") };
    let pause = |minute: u64, length: u64, reason: &str| AgentBreak {
        at: START + minute * MINUTE,
        length_ms: length * MINUTE,
        reason: reason.into(),
    };
    let breaks = vec![pause(0, 1, "logged-in"), pause(30, 30, "lunch")];
    assert_eq!(ann.shifts, [AgentShift { from: START, until: START + 90 * MINUTE, breaks }]);
    assert_eq!(ann.behaviour.answer, DurationDistribution::Recorded(vec![MINUTE].into()));
    assert_eq!(ann.behaviour.ignores, 0.5);
    assert_eq!((replay.from_ms, replay.until_ms), (START, START + 90 * MINUTE));
}

#[test]
fn empty_records_give_empty_report() {
    let replay = from_records(&[], &[]);
    let report = what_if_analysis::run(documents(2, queue()), replay.plan, 1, START)
        .expect("the simulation plan is valid");
    assert_eq!(report.total.counts.offered, 0);
    assert!(report.agents.is_empty());
    assert!(compare(&report, &report).rows.iter().any(|row| row.before == "-"));
}

#[test]
fn service_level_threshold_is_inclusive() {
    // Two calls arrive together for one agent. The first is answered after 4 s, and the second
    // after the first has ended.
    let at = |talk_ms| {
        let call = |caller: &str| CallArrival {
            at: START + MINUTE,
            caller: caller.into(),
            talk_ms: Some(talk_ms),
            ..CallArrival::default()
        };
        let arrivals = CallArrivalProcess::Recorded(vec![call("101"), call("102")]);
        let caller_behaviour = CallerBehaviour {
            patience: DurationDistribution::Never,
            hangs_up_first: 1.0,
            ..CallerBehaviour::default()
        };
        let agent_behaviour = AgentBehaviour {
            answer: DurationDistribution::Exactly { ms: 4_000 },
            ..AgentBehaviour::default()
        };
        let plan = SimulationPlan {
            traffic: vec![DidTraffic {
                number: "8800".into(),
                arrivals,
                behaviour: caller_behaviour,
            }],
            agents: vec![agent_plan("a001".into(), START + HOUR, agent_behaviour)],
            ..SimulationPlan::default()
        };
        let report = what_if_analysis::run(documents(1, Queue::default()), plan, 1, START + HOUR)
            .expect("the simulation plan is valid");
        assert_eq!(report.total.counts.answered, 2);
        (report.total.counts.within_threshold, report.total.longest_wait_ms)
    };
    // The second caller waits while the first call rings (4 s) and talks (12 s), and then while
    // their own call rings (4 s). That is exactly the service level threshold of 20 s.
    assert_eq!(at(12_000), (2, 20_000));
    assert_eq!(at(12_001), (1, 20_001));
}

#[test]
fn agents_missing_from_plan_stay_logged_out() {
    let mut documents = documents(2, Queue::default());
    for document in &mut documents {
        if let acd::Document::Agent(agent) = document {
            agent.start = acd::StartState::Ready.into();
        }
    }
    let mut plan = morning(1);
    plan.agents[0].shifts[0].breaks.clear();
    let report = what_if_analysis::run(documents, plan, 1, START + HOUR)
        .expect("the simulation plan is valid");
    assert_eq!(report.agents.iter().map(|agent| agent.name.as_str()).collect::<Vec<_>>(), ["a001"]);
}

#[test]
fn abandoned_call_keeps_recorded_patience() {
    let call = |second: u64, waited_ms: u64| ReplayCallRecord {
        number: "8800".into(),
        caller: format!("1{second}"),
        offered_ms: START + second * 1_000,
        answered_ms: 0,
        ended_ms: START + second * 1_000 + waited_ms,
        outcome: CallOutcome::Abandoned,
        agent: String::new(),
        waited_ms,
    };
    let replay = from_records(&[call(0, 1_234), call(1, 77_000), call(2, 5_000)], &[]);
    let mut ends = Vec::new();
    let mut watch = |record: &Record| {
        if let Some(RecordKind::Call(call)) = &record.kind {
            ends.push(call.ended_ms - call.offered_ms);
        }
    };
    what_if_analysis::run_with_observer(
        documents(1, queue()),
        replay.plan,
        5,
        START + HOUR,
        &mut watch,
    )
    .expect("the simulation plan is valid");
    assert_eq!(ends, [1_234, 5_000, 77_000]);
}

#[test]
fn served_caller_gets_patience_above_recorded_wait() {
    let call = |at: u64, waited_ms: u64, served: bool| ReplayCallRecord {
        number: "8800".into(),
        caller: format!("1{at}"),
        offered_ms: START + at * 1_000,
        answered_ms: if served { START + at * 1_000 + waited_ms } else { 0 },
        ended_ms: START + at * 1_000 + waited_ms + u64::from(served) * MINUTE,
        outcome: if served { CallOutcome::Completed } else { CallOutcome::Abandoned },
        agent: String::new(),
        waited_ms,
    };
    let calls: Vec<ReplayCallRecord> =
        (0..100).map(|at| call(at, 1_000 + at * 900, at % 3 == 0)).collect();
    let replay = from_records(&calls, &[]);
    let mut waits = Vec::new();
    let mut watch = |record: &Record| {
        if let Some(RecordKind::Call(call)) = &record.kind {
            waits.push((call.offered_ms, call.ended_ms - call.offered_ms));
        }
    };
    what_if_analysis::run_with_observer(
        documents(1, queue()),
        replay.plan,
        5,
        START + 50 * HOUR,
        &mut watch,
    )
    .expect("the simulation plan is valid");
    waits.sort_unstable();
    assert_eq!(waits.len(), calls.len(), "every caller abandons when there are no agents");
    for (call, (_, wait)) in calls.iter().zip(&waits) {
        match call.outcome {
            CallOutcome::Abandoned => assert_eq!(*wait, call.waited_ms),
            _ => assert!(
                *wait > call.waited_ms,
                "the sampled patience {wait} exceeds the recorded wait {}",
                call.waited_ms
            ),
        }
    }
}
