//! Replays a real call log through the wait estimator. `docs/concepts/wait-estimates.md` describes the log and
//! has the results.
//!
//! The log supplies the positions, the working agents and the waits. Routing its calls again would
//! replace the real waits with simulated ones.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use crate::router_state::VoiceQueue;
use crate::wait_calibration::{PriorityClass, WaitEstimate, WaitSample};

const HEADER: &str = "date,arrival,type,priority,vru_time,queue_after,queue_time,outcome,service_after,service_time,agent";
const SCORED_FROM: &str = "1999-07-01";
/// The waiting time that the bank credited to its priority customers.
const BOOST_SECONDS: i64 = 90;
/// The log has no logins, so an agent counts as working for this long after a call.
const WORKING_SECONDS: i64 = 600;
const WAIT_SECONDS_MAX: i64 = 1_800;
/// The times after joining at which a caller's remaining wait is estimated.
const ESTIMATED_AFTER_SECONDS: [i64; 3] = [0, 20, 120];

/// A caller who waited. Callers sort by their position in the queue.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Caller {
    effective_join: i64,
    line: usize,
    wait: i64,
    is_boosted: bool,
    is_served: bool,
    is_scored: bool,
}

/// Events of the same second happen in this order. All times are in seconds.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    LeaveQueue(Caller),
    BeginService { agent: i64, length: i64 },
    EndService { length: i64 },
    Estimate { caller: Caller, after: i64 },
}

#[derive(Default)]
struct Score {
    calls: u64,
    within_bound: u64,
    within_minutes: u64,
    error_ms: u64,
    bound_ms: u64,
}

impl Score {
    fn add(&mut self, estimate: WaitEstimate, waited_ms: u64) {
        self.calls += 1;
        self.within_bound += u64::from(waited_ms <= estimate.high_ms);
        self.within_minutes += u64::from(waited_ms <= estimate.announced_minutes() * 60_000);
        self.error_ms += waited_ms.abs_diff(estimate.median_ms);
        self.bound_ms += estimate.high_ms;
    }

    fn mean(&self, sum: u64) -> f64 {
        sum as f64 / self.calls as f64
    }
}

fn read_events(log: &str) -> Vec<(i64, Event)> {
    let mut lines = log.lines();
    assert_eq!(lines.next(), Some(HEADER), "CALL_LOG has other columns");
    let (mut events, mut dates) = (Vec::new(), BTreeSet::new());
    for (line, text) in lines.enumerate() {
        let row: BTreeMap<&str, &str> = HEADER.split(',').zip(text.split(',')).collect();
        let number = |column: &str| -> Option<i64> {
            (!row[column].is_empty()).then(|| row[column].parse().expect(text))
        };
        // Internet support had its own agents.
        if row["type"] == "IN" || row["outcome"] == "PHANTOM" {
            continue;
        }
        dates.insert(row["date"]);
        let arrival = dates.len() as i64 * 86_400 + number("arrival").expect(text);

        if let (Some(offset), Some(wait @ 1..=WAIT_SECONDS_MAX)) =
            (number("queue_after"), number("queue_time"))
        {
            let (joined, is_boosted) = (arrival + offset, row["priority"] == "2");
            let caller = Caller {
                effective_join: joined - i64::from(is_boosted) * BOOST_SECONDS,
                line,
                wait,
                is_boosted,
                is_served: row["outcome"] == "AGENT",
                is_scored: row["date"] >= SCORED_FROM,
            };
            let times = ESTIMATED_AFTER_SECONDS.into_iter().filter(|after| *after < wait);
            events.extend(times.map(|after| (joined + after, Event::Estimate { caller, after })));
            events.push((joined + wait, Event::LeaveQueue(caller)));
        }
        if let (Some(agent), Some(offset), Some(length @ 1..)) =
            (number("agent"), number("service_after"), number("service_time"))
        {
            events.push((arrival + offset, Event::BeginService { agent, length }));
            events.push((arrival + offset + length, Event::EndService { length }));
        }
    }
    events.sort();
    events
}

/// Returns the scores by the time of the estimate and the group of callers.
fn replay(events: &[(i64, Event)], learns: bool) -> BTreeMap<(i64, &'static str), Score> {
    let mut queue = VoiceQueue::default();
    let mut waiting: BTreeMap<Caller, Option<WaitSample>> = BTreeMap::new();
    let mut working_until = BTreeMap::new();
    let mut scores: BTreeMap<_, Score> = BTreeMap::new();
    let ms = |seconds: i64| seconds.unsigned_abs() * 1_000;

    for (now, event) in events {
        match *event {
            Event::BeginService { agent, length } => {
                working_until.insert(agent, now + length + WORKING_SECONDS);
            }
            Event::EndService { length } => queue.add_handle_time(ms(length)),
            Event::LeaveQueue(caller) => {
                let sample = waiting.remove(&caller).flatten();
                if let Some(sample) = sample.filter(|_| learns && caller.is_served) {
                    queue.wait_calibration.learn(&sample, ms(caller.wait));
                }
            }
            Event::Estimate { caller, after } => {
                let calls_ahead = waiting.range(..caller).count();
                let sample = waiting.entry(caller).or_default();
                let working = working_until.values().filter(|until| *until > now).count() as u64;
                let gap_ms = queue.mean_handle_ms().and_then(|it| it.checked_div(working));
                let Some(gap_ms) = gap_ms else { continue };

                let class = PriorityClass { priority: 5, is_boosted: caller.is_boosted };
                let estimate = queue.wait_calibration.estimate(gap_ms, calls_ahead, Some(class));
                if after == 0 {
                    *sample = Some(WaitSample::new(estimate, class, calls_ahead));
                }
                if caller.is_served && caller.is_scored {
                    for group in ["all", if caller.is_boosted { "priority" } else { "regular" }] {
                        let score = scores.entry((after, group)).or_default();
                        score.add(estimate, ms(caller.wait - after));
                    }
                }
            }
        }
    }
    scores
}

#[test]
#[ignore = "needs the call log that CALL_LOG names"]
fn upper_bound_holds_for_nine_in_ten_callers_of_a_bank() {
    let path =
        std::env::var_os("CALL_LOG").expect("CALL_LOG is set; see docs/concepts/wait-estimates.md");
    // With -f, gzip passes an uncompressed file through.
    let log = Command::new("gzip").arg("-dcf").arg(path).output().expect("gzip is installed");
    assert!(log.status.success(), "{}", String::from_utf8_lossy(&log.stderr));
    let events = read_events(&String::from_utf8_lossy(&log.stdout));

    let (formula, calibrated) = (replay(&events, false), replay(&events, true));
    for (method, scores) in [("formula", &formula), ("calibrated", &calibrated)] {
        for ((after, group), score) in scores {
            eprintln!(
                "{method}, after {after} s, {group}: {} calls, {:.1}% within the bound, {:.1}% within \
                 its minutes, mean bound {:.0} s, mean error {:.1} s",
                score.calls,
                score.mean(score.within_bound) * 100.0,
                score.mean(score.within_minutes) * 100.0,
                score.mean(score.bound_ms) / 1_000.0,
                score.mean(score.error_ms) / 1_000.0,
            );
        }
    }

    for group in ["regular", "priority"] {
        let score = &calibrated[&(0, group)];
        assert!((0.88..=0.92).contains(&score.mean(score.within_bound)), "{group}");
    }
    let all = &calibrated[&(0, "all")];
    assert!(all.mean(all.error_ms) <= 52_000.0);
}
