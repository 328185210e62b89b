//! Compares plans for shared agents with the routing code, in seeded random centres.
//!
//! The model was developed on seeds below 100. `STAFFING_SEED` replaces the first seed.

use std::{fmt::Write as _, sync::Arc};

use api_types::v1::VisitCounts;
use history_db::planning::{Activity, ActivityCatalog, Shift};

use super::*;
use crate::{
    calendar::QUARTER_MS,
    centre::Centre,
    forecast::Quarter,
    staffing::{
        StaffingRules,
        linked::LinkedQueues,
        roster,
        sampling::{Effort, Outcomes, Sampler},
        simulation::Simulation,
        workload::Workload,
    },
};

const DATE: &str = "2027-03-02";
const CENTRES: u64 = 24;
const AGENTS: usize = 400;
const KINDS: [&str; 6] =
    ["one pool", "specialists", "chain", "random skills", "calls and chat", "calls and e-mail"];

struct RandomCentre {
    kind: &'static str,
    centre: Arc<Centre>,
    traffic: Vec<Traffic>,
    rng: Rng,
}

struct Traffic {
    /// The load at the busiest hour.
    erlangs: f64,
    busiest_hour: f64,
    aht_seconds: f64,
}

fn seeds() -> Range<u64> {
    let first = std::env::var("STAFFING_SEED").map_or(1_200, |it| it.parse().expect("a number"));
    first..first + CENTRES
}

fn pick<T: Copy>(rng: &mut Rng, choices: &[T]) -> T {
    choices[rng.usize(..choices.len())]
}

fn period() -> Range<u64> {
    calendar().period(day(DATE)..day(DATE) + 1)
}

impl RandomCentre {
    /// A steady centre is always open, and its need follows from its goals alone.
    fn new(seed: u64, is_steady: bool) -> Self {
        let mut rng = Rng::with_seed(seed);
        let kind = KINDS[seed as usize % KINDS.len()];
        let count = if kind.starts_with("calls") { rng.usize(2..=3) } else { rng.usize(2..=6) };
        let shrinkage = if is_steady { 0 } else { pick(&mut rng, &[0, 0, 15]) };

        let mut yaml = "--- { kind: Schedule, name: long, hours: [Mon-Sun 8:00-18:00] }
--- { kind: Schedule, name: short, hours: [Mon-Sun 10:00-16:00] }\n"
            .to_owned();
        let mut traffic = Vec::new();
        for queue in 0..count {
            let goal = pick(&mut rng, &[(80, 20), (80, 20), (90, 15), (70, 60)]);
            let patience =
                pick(&mut rng, &["", "patience_seconds: 120,", "patience_seconds: 400,"]);
            let (channel, (goal, seconds), patience) = match kind {
                "calls and chat" if queue == 0 => ("chat", (80, 60), patience),
                "calls and e-mail" if queue == 0 => {
                    ("email", (80, if is_steady { 3_600 } else { 14_400 }), "")
                }
                _ => ("voice", goal, patience),
            };
            let schedule = pick(&mut rng, &["schedule: long", "schedule: long", "schedule: short"]);
            let limits = if is_steady { "occupancy_max_percent: 100" } else { schedule };
            let _ = writeln!(
                yaml,
                "--- {{ kind: Queue, name: q{queue}, channel: {channel}, {patience} {limits}, \
                 service_level_goal_percent: {goal}, service_level_seconds: {seconds}, \
                 shrinkage_percent: {shrinkage} }}"
            );
            traffic.push(Traffic {
                erlangs: 1.5 * 10_f64.powf(rng.f64()),
                busiest_hour: 9.0 + 8.0 * rng.f64(),
                aht_seconds: 150.0 + 350.0 * rng.f64(),
            });
        }

        yaml += &agents(kind, &traffic, &mut rng);
        let documents = Fixture::new(DATE, &yaml).task.documents.into_iter();
        let documents = documents.filter_map(|it| match it.kind? {
            // A node does the same for a schedule without a zone.
            document::Kind::Schedule(schedule) => {
                Some(document::Kind::Schedule(acd::Schedule { zone: ZONE.into(), ..schedule }))
            }
            other => Some(other),
        });
        Self { kind, centre: Arc::new(Centre::new(documents, ZONE)), traffic, rng }
    }

    fn linked(&self, is_steady: bool) -> LinkedQueues {
        let calendar = calendar();
        let workloads = self.traffic.iter().enumerate().map(|(index, traffic)| {
            let queue = &self.centre.queues[index];
            let quarters = (day(DATE) - 2..day(DATE) + 3).flat_map(|day| calendar.quarters(day));
            let quarters = quarters.map(|start_ms| {
                let distance =
                    (calendar.slot_of(start_ms) as f64 / 4.0 - traffic.busiest_hour) / 3.0;
                let level =
                    if is_steady { 1.0 } else { 0.15 + 0.85 * (-distance * distance).exp() };
                let is_open = queue.hours.is_open(start_ms);
                let is_reachable = is_open || queue.document.channel().word() == "email";
                let aht_seconds = traffic.aht_seconds;
                let calls = f64::from(is_reachable) * level * traffic.erlangs * 900.0 / aht_seconds;
                Quarter { start_ms, calls, aht_seconds, is_open }
            });
            let rules = StaffingRules::new(&self.centre, index, &Default::default(), None);
            Workload::new(&Vec::from_iter(quarters), rules, |at_ms| calendar.day_of(at_ms))
                .expect("the load is small")
        });
        LinkedQueues::new(Arc::clone(&self.centre), 0, workloads.collect())
    }

    /// Returns shifts of two to five hours that follow the need with a random error of up to 12 %.
    fn roster(&mut self, linked: &LinkedQueues) -> Vec<Shift> {
        let needs = linked.staff_day(&period(), 4, None, None);
        let mut shifts: Vec<Shift> = Vec::new();
        for (hour, start_ms) in period().step_by(HOUR_MS as usize).enumerate() {
            let need: f64 = needs.iter().map(|queue| queue[hour].needed).sum();
            let wanted = (need * (0.88 + 0.24 * self.rng.f64())).round() as usize;
            let ends = shifts.iter_mut().map(|shift| &mut shift.activities[0].period.end);
            let mut ends: Vec<&mut u64> = ends.filter(|end| **end > start_ms).collect();
            ends.iter_mut().rev().skip(wanted).for_each(|end| **end = start_ms);
            for _ in ends.len()..wanted {
                let end_ms = start_ms + self.rng.u64(2..=5) * HOUR_MS;
                shifts.push(shift(shifts.len(), start_ms..end_ms));
            }
        }
        shifts
    }

    /// Returns the outcomes of each queue and quarter hour in the routing code.
    fn simulate(
        &self,
        linked: &LinkedQueues,
        shifts: &[Shift],
        runs: u32,
    ) -> Vec<Vec<VisitCounts>> {
        let duties = roster::duties(&self.centre, shifts, &roster::with_next_day(&period()));
        // The first queue has the longest target, and so needs the longest run.
        let simulation = Simulation::new(linked, 0, period(), &duties[0]);
        let mut totals = vec![vec![VisitCounts::default(); 96]; self.traffic.len()];
        for run in 1..=runs {
            let outcomes = simulation.run(run).expect("the configuration is valid");
            let pairs = totals.iter_mut().flatten().zip(outcomes.iter().flatten());
            pairs.for_each(|(total, counts)| total.add(counts));
        }
        totals
    }

    /// Returns true if the first agents reach every queue's goal, once the day has settled.
    fn reaches_goals(&self, linked: &LinkedQueues, agents: usize) -> bool {
        let all_day = (0..agents).map(|agent| shift(agent, roster::with_next_day(&period())));
        let runs = (60_000.0 / linked.contacts(&period())).ceil() as u32;
        let outcomes = self.simulate(linked, &Vec::from_iter(all_day), runs);
        outcomes.iter().zip(&self.centre.queues).all(|(quarters, queue)| {
            let goal = f64::from(queue.document.service_level_goal_percent) / 100.0;
            service_level(&quarters[24..]) >= Some(goal)
        })
    }
}

/// Returns agents in an order in which any first ones have about the same mix of queues.
fn agents(kind: &str, traffic: &[Traffic], rng: &mut Rng) -> String {
    let count = traffic.len();
    let chats = rng.u32(2..=3);
    let load = |queue: usize| {
        let is_chat = kind == "calls and chat" && queue == 0;
        traffic[queue].erlangs / if is_chat { chats.into() } else { 1.0 }
    };
    let total: f64 = (0..count).map(load).sum();

    let mut mix: Vec<(Vec<usize>, f64)> = Vec::new();
    let generalists = match kind {
        "one pool" => 1.0,
        "chain" | "random skills" => 0.0,
        "specialists" => pick(rng, &[0.15, 0.3, 0.5]),
        _ => pick(rng, &[0.5, 1.0]),
    };
    mix.push(((0..count).collect(), generalists * total));
    for queue in 0..count {
        let share = (1.0 - generalists) * load(queue);
        let next = (queue + 1) % count;
        match kind {
            "chain" => mix.push((vec![queue, next], share)),
            "random skills" => {
                let others = [queue, next, rng.usize(..count), rng.usize(..count)];
                mix.extend(others.map(|other| (vec![queue, other], share / 4.0)));
            }
            _ => mix.push((vec![queue], share)),
        }
    }

    let mut yaml = String::new();
    let mut given = vec![0.0; mix.len()];
    for agent in 0..AGENTS {
        let claim = |index: &usize| mix[*index].1 / (given[*index] + 0.5);
        let next = (0..mix.len()).max_by(|a, b| claim(a).total_cmp(&claim(b))).expect("a group");
        given[next] += 1.0;
        let mut queues = Vec::from_iter(mix[next].0.iter().map(|queue| format!("q{queue}")));
        queues.dedup();
        let _ = writeln!(
            yaml,
            "--- {{ kind: Agent, name: a{agent}, queues: [{}], channels: {{ chat: {chats} }} }}",
            queues.join(", ")
        );
    }
    yaml
}

fn shift(agent: usize, period: Range<u64>) -> Shift {
    let activities = vec![ActivityCatalog::new([]).activity(period, Activity::WORK)];
    Shift { day: day(DATE), agent: format!("a{agent}"), activities }
}

fn service_level(quarters: &[VisitCounts]) -> Option<f64> {
    let mut total = VisitCounts::default();
    quarters.iter().for_each(|counts| total.add(counts));
    total.service_level_permille().map(|permille| permille as f64 / 1_000.0)
}

fn share_within(errors: &[f64], limit: f64) -> f64 {
    errors.iter().filter(|error| error.abs() <= limit).count() as f64 / errors.len() as f64
}

#[test]
#[ignore = "simulates several million contacts"]
fn service_level_is_within_five_points_in_nine_of_ten_intervals() {
    let mut sampled = Vec::new();
    let mut formula = Vec::new();
    let mut strained = Vec::new();
    for seed in seeds() {
        let mut random = RandomCentre::new(seed, false);
        let linked = random.linked(false);
        let shifts = random.roster(&linked);
        let simulated = random.simulate(&linked, &shifts, 100);
        let duties = roster::duties(&random.centre, &shifts, &roster::with_next_day(&period()));

        let before = sampled.len();
        for (queue, simulated) in simulated.iter().enumerate() {
            let staff = linked.staff_day(&period(), 2, Some(&duties[0]), Some(queue));
            let runs = Effort::new(&linked).runs(linked.contacts(&period()));
            let outcomes = Sampler::new(&linked, queue, period(), &duties[0], None).play(0..runs);
            let intervals = staff[queue].iter().zip(outcomes.chunks(2)).zip(simulated.chunks(2));
            for ((staff, outcomes), simulated) in intervals {
                let levels = staff.service_level.zip(service_level(simulated));
                let Some((rough, actual)) = levels else { continue };
                let error = Outcomes::service_level(outcomes).expect("contacts") - actual;
                sampled.push(error);
                formula.push(rough - actual);
                strained.extend((0.2..0.95).contains(&actual).then_some(error));
            }
        }
        let own = &sampled[before..];
        let bias = own.iter().sum::<f64>() / own.len() as f64;
        let within = share_within(own, 0.05);
        println!(
            "{seed}, {}: {within:.2} of {} intervals, bias {bias:+.3}",
            random.kind,
            own.len()
        );
    }

    for (name, errors) in [("all", &sampled), ("20 to 95 %", &strained), ("formula", &formula)] {
        println!("{name}: {:.3} of {} within 5 points", share_within(errors, 0.05), errors.len());
    }
    assert!(share_within(&sampled, 0.05) >= 0.9);
}

#[test]
#[ignore = "simulates several million contacts"]
fn need_is_within_ten_percent_in_four_of_five_centres() {
    let mut errors = Vec::new();
    for seed in seeds() {
        let random = RandomCentre::new(seed, true);
        let linked = random.linked(true);
        let noon = period().start + 48 * QUARTER_MS;
        let staff = linked.staff_day(&(noon..noon + QUARTER_MS), 1, None, None);
        let planned: usize = staff.iter().map(|queue| queue[0].whole_needed as usize).sum();

        let is_enough = |agents: &usize| random.reaches_goals(&linked, *agents);
        let simulated = if is_enough(&planned) {
            (1..planned).rev().take_while(is_enough).last().unwrap_or(planned)
        } else {
            (planned + 1..AGENTS).find(is_enough).expect("enough agents")
        };
        println!("{seed}, {}: {planned} planned, {simulated} simulated", random.kind);
        errors.push((planned as f64 - simulated as f64) / simulated as f64);
    }

    let mean = errors.iter().map(|error| error.abs()).sum::<f64>() / errors.len() as f64;
    let within = share_within(&errors, 0.1);
    println!("{within:.3} of the centres are within 10 %, and the mean error is {mean:.3}");
    assert!(within >= 0.8 && mean <= 0.05);
}
