//! `make load-acd` benchmarks a tenant's command throughput, scaling, memory per call and agent,
//! and snapshot cost. The last output line is JSON. An argument selects a single routing strategy
//! for profiling. The benchmark asserts no thresholds.
#![allow(clippy::print_stdout, reason = "this benchmark prints its results")]
#![allow(clippy::unwrap_used, reason = "the benchmark aborts if it cannot continue")]

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use acd::*;
use core_types::v1::{
    AdvanceClock, AnswerLeg, AttachGateway, ChooseAgents, EndLeg, OfferCall, SetClusterVersion,
    command::Kind,
};

const AGENTS: usize = 5_000;
const QUEUES: usize = 200;
const SKILLS: usize = 50;
const WAITING: usize = 10_000;
const COMMANDS: usize = 400_000;

/// A contact centre under constant load, in which every ended call is replaced by a new one.
struct RoutingBenchmark {
    tenant: Tenant,
    rng: fastrand::Rng,
    now: u64,
    number: u64,
    calls_created: u64,
    out: StateMachineOutput,
    /// The ringing legs that the simulated gateway has yet to answer.
    ringing: VecDeque<(u64, u32)>,
    talking: VecDeque<u64>,
    released: VecDeque<(u64, u32)>,
    spent: Duration,
    latencies_ns: Vec<u32>,
    decisions: u64,
    record_latencies: bool,
    kinds: BTreeMap<&'static str, (u64, Duration)>,
}

impl RoutingBenchmark {
    fn new(strategy: Strategy, agents: usize) -> Self {
        let mut rng = fastrand::Rng::with_seed(7);
        let skill = |number: usize| format!("skill{number:02}");
        let queue = |number: usize| format!("queue{number:03}");
        let mut documents: Vec<Document> =
            (0..SKILLS).map(|number| Document::Skill(Skill { name: skill(number) })).collect();
        for number in 0..QUEUES {
            documents.push(Document::Queue(Box::new(Queue {
                name: queue(number),
                strategy: strategy.into(),
                wait_seconds_max: 7_200,
                tiers: vec![Tier { tier: 2, after_seconds: 20 }],
                steps: vec![
                    ProgressiveStep { agents: 1, seconds: 5 },
                    ProgressiveStep { agents: 3, seconds: 10 },
                ],
                chooser: Some(ExternalRouterSettings {
                    endpoint: "http://127.0.0.1:1".to_owned(),
                    deadline_ms: 500,
                }),
                ..Queue::default()
            })));
            for variant in 0..4 {
                let skills = match variant {
                    0 | 1 => Vec::new(),
                    _ => {
                        vec![RequiredSkill {
                            skill: skill((number * 4 + variant) % SKILLS),
                            level: 30,
                        }]
                    }
                };
                documents.push(Document::Number(Number {
                    name: format!("{number:03}{variant}"),
                    queue: queue(number),
                    skills,
                    ..Number::default()
                }));
            }
        }
        for number in 0..agents {
            let mut queues: Vec<usize> = (0..4).map(|_| rng.usize(..QUEUES)).collect();
            queues.sort_unstable();
            queues.dedup();
            let mut skills: Vec<usize> = (0..8).map(|_| rng.usize(..SKILLS)).collect();
            skills.sort_unstable();
            skills.dedup();
            documents.push(Document::Agent(Agent {
                name: format!("agent{number:05}"),
                contact: format!("sip:agent{number:05}@127.0.0.1:15080"),
                queues: queues
                    .into_iter()
                    .map(|number| Membership {
                        queue: queue(number),
                        tier: 1 + rng.u32(..2),
                        weight: 1 + rng.u32(..3),
                    })
                    .collect(),
                skills: skills
                    .into_iter()
                    .map(|number| SkillLevel { skill: skill(number), level: 1 + rng.u32(..100) })
                    .collect(),
                start: StartState::Ready.into(),
                ..Agent::default()
            }));
        }
        let mut load = RoutingBenchmark {
            tenant: Tenant::new(),
            rng,
            now: 1_700_000_000_000,
            number: 0,
            calls_created: 0,
            out: StateMachineOutput::default(),
            ringing: VecDeque::new(),
            talking: VecDeque::new(),
            released: VecDeque::new(),
            spent: Duration::ZERO,
            latencies_ns: Vec::new(),
            decisions: 0,
            record_latencies: false,
            kinds: BTreeMap::new(),
        };
        // Use the latest cluster version, as any fully upgraded cluster does.
        load.apply(Kind::SetRules(SetClusterVersion { version: LATEST_VERSION }));
        load.apply(configuration(1, documents));
        load.apply(Kind::AttachGateway(AttachGateway {
            gateway: "g1".to_owned(),
            incarnation: 1,
            sip: String::new(),
        }));
        load
    }

    fn apply(&mut self, command: impl Into<Command>) {
        let command = command.into();
        self.number += 1;
        let id = CommandId { sender: 1, number: self.number };
        let entry = CommandEntry {
            at: self.now,
            id,
            acknowledged_below: self.number.saturating_sub(50),
            trace: None,
            command,
        };
        let kind = kind_of(&entry.command);
        let begin = Instant::now();
        let _ = self.tenant.apply(entry, &mut self.out);
        let spent = begin.elapsed();
        self.spent += spent;
        let kind = self.kinds.entry(kind).or_default();
        kind.0 += 1;
        kind.1 += spent;
        if self.record_latencies {
            self.latencies_ns.push(spent.as_nanos() as u32);
        }
        for (_, order) in self.out.orders.drain(..) {
            match order.want {
                Some(LegInstruction::Ring(_)) => self.ringing.push_back((order.call, order.leg)),
                Some(LegInstruction::Hear(hear)) if order.leg == 1 && !hear.legs.is_empty() => {
                    self.talking.push_back(order.call)
                }
                Some(LegInstruction::Gone(_)) => self.released.push_back((order.call, order.leg)),
                _ => {}
            }
        }
        let decided = |record: &&Record| matches!(record.kind, Some(RecordKind::Decision(_)));
        self.decisions += self.out.records.iter().filter(decided).count() as u64;
        self.out.records.clear();
        for request in std::mem::take(&mut self.out.requests) {
            let agents = request
                .candidates
                .first()
                .map(|candidate| candidate.agent.to_string())
                .into_iter()
                .collect();
            self.apply(Kind::ChooseAgents(ChooseAgents {
                call: request.call,
                ask: request.ask,
                agents,
            }));
        }
    }

    fn offer(&mut self) {
        self.calls_created += 1;
        let number = format!("{:03}{}", self.rng.usize(..QUEUES), self.rng.u8(..4));
        self.apply(Kind::OfferCall(OfferCall {
            call: self.calls_created,
            gateway: "g1".to_owned(),
            incarnation: 1,
            number,
            caller: format!("+4930{:07}", self.calls_created),
            caller_name: String::new(),
            passport: Vec::new(),
            ..OfferCall::default()
        }));
    }

    /// Acts as the gateway: reports released legs, answers ringing legs and fires due timers.
    fn run_gateway(&mut self) {
        while let Some((call, leg)) = self.released.pop_front() {
            self.apply(Kind::EndLeg(EndLeg {
                call,
                leg,
                cause: EndCause::Ordered.into(),
                sip_status: 0,
                tenure: 0,
                moved_to: Vec::new(),
                sound: None,
                ..EndLeg::default()
            }));
        }
        while let Some((call, leg)) = self.ringing.pop_front() {
            self.apply(Kind::AnswerLeg(AnswerLeg {
                call,
                leg,
                passport: Vec::new(),
                tenure: 0,
                connected_ms: 0,
            }));
        }
        while self.tenant.next_deadline().is_some_and(|at| at <= self.now) {
            self.apply(Kind::AdvanceClock(AdvanceClock {}));
        }
    }

    /// Adds calls until all agents are busy and `waiting` calls are queued.
    fn fill(&mut self, waiting: usize) {
        while (self.tenant.totals().calls_waiting as usize) < waiting {
            for _ in 0..(waiting - self.tenant.totals().calls_waiting as usize).min(5_000) {
                self.offer();
                self.run_gateway();
            }
        }
    }

    /// Ends one conversation, connects the next call and adds a new one.
    fn cycle_call(&mut self) {
        self.now += 3;
        let Some(call) = self.talking.pop_front() else { return self.offer() };
        self.apply(Kind::EndLeg(EndLeg {
            call,
            leg: 1,
            cause: EndCause::Hangup.into(),
            sip_status: 0,
            tenure: 0,
            moved_to: Vec::new(),
            sound: None,
            ..EndLeg::default()
        }));
        self.run_gateway();
        self.offer();
        self.run_gateway();
    }

    fn run(&mut self, commands: usize) -> f64 {
        (self.spent, self.decisions) = (Duration::ZERO, 0);
        self.kinds.clear();
        let first = self.number;
        while self.number - first < commands as u64 {
            self.cycle_call();
        }
        (self.number - first) as f64 / self.spent.as_secs_f64()
    }
}

fn kind_of(command: &Command) -> &'static str {
    match command {
        Kind::OfferCall(_) => "offer",
        Kind::AnswerLeg(_) => "answer",
        Kind::EndLeg(end) if end.cause() == EndCause::Hangup => "hang up",
        Kind::EndLeg(_) => "leg gone",
        Kind::AdvanceClock(_) => "clock",
        _ => "other",
    }
}

/// Returns the resident memory of this process in bytes.
fn resident_bytes() -> usize {
    let statm = std::fs::read_to_string("/proc/self/statm").unwrap_or_default();
    statm.split(' ').nth(1).and_then(|pages| pages.parse::<usize>().ok()).unwrap_or(0) * 4096
}

/// The measured memory per call and per agent, and the times taken to write and read a snapshot.
struct MemoryAndSnapshotCosts {
    call_bytes: usize,
    agent_bytes: usize,
    written: Duration,
    read: Duration,
    longest: Duration,
}

/// Measures the memory used per agent and per call, and the time to write and read a snapshot. Run
/// it before the other benchmarks, because reusing memory that they freed would make the process
/// appear to grow less.
fn measure_memory_and_snapshot() -> MemoryAndSnapshotCosts {
    let before = resident_bytes();
    let mut load = RoutingBenchmark::new(Strategy::LongestIdle, 10_000);
    let with_agents = resident_bytes();
    load.fill(90_000);
    let with_calls = resident_bytes();
    let calls = load.calls_created as usize;
    let agent_bytes = (with_agents - before) / 10_000;
    let call_bytes = (with_calls - with_agents) / calls;
    println!(
        "memory: {agent_bytes} bytes per agent (documents included), {call_bytes} per call ({calls} calls)"
    );

    let begin = Instant::now();
    load.tenant.begin_save();
    let mut longest = begin.elapsed();
    let first = longest;
    let mut slices = 1;
    let bytes = loop {
        let slice = Instant::now();
        let done = load.tenant.save_slice(4_096);
        longest = longest.max(slice.elapsed());
        slices += 1;
        if let Some(bytes) = done {
            break bytes;
        }
        load.cycle_call(); // Keep applying commands between the batches of the snapshot, as a running node does.
    };
    let written = begin.elapsed();
    let begin = Instant::now();
    let restored = Tenant::restore(&bytes).unwrap();
    let read = begin.elapsed();
    println!(
        "snapshot: {} bytes of {} calls and 10000 agents; written in {written:.0?} ({slices} slices, first {first:.1?}, longest {longest:.1?}), read in {read:.0?}",
        bytes.len(),
        restored.totals().calls_waiting + restored.totals().calls_talking,
    );
    MemoryAndSnapshotCosts { call_bytes, agent_bytes, written, read, longest }
}

fn main() {
    let rows = std::env::args().nth(1).is_none().then(measure_memory_and_snapshot);
    println!(
        "{AGENTS} agents, {SKILLS} skills, {QUEUES} queues, {WAITING} waiting; {COMMANDS} commands each"
    );
    println!(
        "{:>16} {:>12} {:>10} {:>10} {:>10} {:>10}",
        "strategy", "commands/s", "decisions", "p50 us", "p99 us", "max us"
    );
    let (mut slowest, mut worst_p99) = (f64::MAX, 0.0_f64);
    for strategy in Strategy::ALL
        .iter()
        .filter(|strategy| std::env::args().nth(1).is_none_or(|only| only == strategy.word()))
    {
        let mut load = RoutingBenchmark::new(*strategy, AGENTS);
        load.fill(WAITING);
        load.run(COMMANDS / 4);
        let per_second = load.run(COMMANDS);
        let decisions = load.decisions;
        load.record_latencies = true;
        load.run(COMMANDS / 2);
        load.latencies_ns.sort_unstable();
        let at = |share: f64| {
            f64::from(load.latencies_ns[((load.latencies_ns.len() - 1) as f64 * share) as usize])
                / 1000.0
        };
        let name = strategy.word();
        println!(
            "{name:>16} {per_second:>12.0} {decisions:>10} {:>10.2} {:>10.2} {:>10.1}",
            at(0.5),
            at(0.99),
            at(1.0)
        );
        let kinds: Vec<String> = load
            .kinds
            .iter()
            .map(|(kind, (count, spent))| {
                format!("{kind} {count} x {} ns", spent.as_nanos() as u64 / count)
            })
            .collect();
        println!("{:>16} {}", "", kinds.join(", "));
        slowest = slowest.min(per_second);
        worst_p99 = worst_p99.max(at(0.99));
        load.tenant.check().unwrap();
    }

    let Some(MemoryAndSnapshotCosts { call_bytes, agent_bytes, written, read, longest }) = rows
    else {
        return;
    };
    let mut rates = Vec::new();
    for waiting in [1_000, 10_000, 99_000] {
        let mut load = RoutingBenchmark::new(Strategy::LongestIdle, AGENTS);
        load.fill(waiting);
        load.run(COMMANDS / 4);
        let rate = load.run(COMMANDS);
        println!("{waiting:>7} waiting: {rate:.0} commands/s");
        rates.push(rate);
    }
    let growth = rates[0] / rates[2];

    println!(
        "{{\"commands_per_second\":{slowest:.0},\"apply_p99_us\":{worst_p99:.2},\"growth_100x\":{growth:.2},\"bytes_per_call\":{call_bytes},\"bytes_per_agent\":{agent_bytes},\"snapshot_write_ms\":{},\"snapshot_read_ms\":{},\"snapshot_stop_ms\":{:.1}}}",
        written.as_millis(),
        read.as_millis(),
        longest.as_secs_f64() * 1000.0,
    );
}
