//! Simulates the demo centre's past: when customers call, who answers, and who calls again.
//! Times are UTC, which is within an hour of the demo centre's time zone.

use std::collections::BTreeMap;

use fastrand::Rng;
use proto::v1::{Record, record::Kind};

use super::{
    DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS,
    agent_shifts::{self, Shift},
    call_records::GeneratedCall,
};

const SEED: u64 = 44;
pub(super) const DAYS: u64 = 28;
/// The time in which the calls and shifts that are in progress at the end of the history finish.
const WIND_DOWN_MS: u64 = 40 * MINUTE_MS;
/// The mean number of new calls from Monday to Sunday.
const CALLS_PER_DAY: [u64; 7] = [140, 118, 108, 104, 92, 36, 24];
/// Each hour's share of the calls in percent, starting at `OPENING_HOUR`.
const HOUR_PERCENT: [u64; 10] = [5, 11, 16, 15, 8, 8, 13, 12, 8, 4];
const OPENING_HOUR: u64 = 8;
/// The caller of the last generated call. The web application searches for this number to find out
/// whether the history is generated (`demo-notice.tsx`).
const MARKER_CALLER: &str = "+441632960000";
/// In these British area codes, Ofcom reserves the numbers 496 0000 to 496 0999 for drama.
const AREA_CODES: [u16; 11] = [113, 114, 115, 116, 117, 118, 121, 131, 141, 151, 161];

/// A call that is going to happen.
#[derive(Clone)]
struct Arrival {
    customer: String,
    queue: &'static str,
    is_outbound: bool,
}

struct Generator {
    rng: Rng,
    arrivals: BTreeMap<u64, Arrival>,
    records: Vec<Record>,
}

/// Returns the records of the four weeks before `now_ms`.
pub(super) fn generate(now_ms: u64) -> Vec<Record> {
    let until_ms = now_ms.saturating_sub(WIND_DOWN_MS);
    let mut generator =
        Generator { rng: Rng::with_seed(SEED), arrivals: BTreeMap::new(), records: Vec::new() };
    for day in (until_ms / DAY_MS).saturating_sub(DAYS)..=until_ms / DAY_MS {
        generator.run_day(day, until_ms);
    }
    let last_inbound =
        generator.records.iter_mut().rev().find_map(|record| match &mut record.kind {
            Some(Kind::Call(call)) if call.made_by.is_empty() => Some(call),
            _ => None,
        });
    if let Some(call) = last_inbound {
        (call.caller, call.caller_normal) = (MARKER_CALLER.into(), MARKER_CALLER.into());
    }
    generator.records
}

impl Generator {
    fn run_day(&mut self, day: u64, until_ms: u64) {
        // 1 January 1970 was a Thursday.
        let (day_ms, weekday) = (day * DAY_MS, ((day + 3) % 7) as usize);
        let is_weekend = weekday >= 5;
        let (opens, closes) = if is_weekend { (9, 16) } else { (8, 18) };
        let open = day_ms + opens * HOUR_MS..until_ms.min(day_ms + closes * HOUR_MS);
        self.plan_arrivals(day_ms, CALLS_PER_DAY[weekday]);
        let mut shifts = agent_shifts::plan(&mut self.rng, day_ms, is_weekend, until_ms);
        while let Some(next) = self.arrivals.first_entry().filter(|it| *it.key() < day_ms + DAY_MS)
        {
            match next.remove_entry() {
                (at_ms, _) if !open.contains(&at_ms) => {}
                (at_ms, arrival) if arrival.is_outbound => {
                    self.call_out(at_ms, &arrival, &mut shifts)
                }
                (at_ms, arrival) => self.receive(at_ms, &arrival, &mut shifts),
            }
        }
        self.records.extend(shifts.into_iter().flat_map(Shift::finish));
    }

    fn plan_arrivals(&mut self, day_ms: u64, mean_calls: u64) {
        let calls = mean_calls * self.rng.u64(85..120) / 100;
        for (hour, percent) in (OPENING_HOUR..).zip(HOUR_PERCENT) {
            for _ in 0..(calls * percent + self.rng.u64(..100)) / 100 {
                let area = AREA_CODES[self.rng.usize(..AREA_CODES.len())];
                let customer = format!("+44{area}4960{:03}", self.rng.u16(..1_000));
                let queue = match self.rng.u8(..100) {
                    0..62 => "support",
                    62..93 => "sales",
                    _ => "billing",
                };
                let at_ms = day_ms + hour * HOUR_MS + self.rng.u64(..HOUR_MS);
                self.arrivals.insert(at_ms, Arrival { customer, queue, is_outbound: false });
            }
        }
    }

    fn receive(&mut self, at_ms: u64, arrival: &Arrival, shifts: &mut [Shift]) {
        // Only one agent serves billing, so on her days off its customers reach support.
        let is_staffed = shifts.iter_mut().any(|shift| {
            shift.agent.queues.contains(&arrival.queue)
                && shift.free_at(at_ms).is_some_and(|free_ms| free_ms < at_ms + 15 * MINUTE_MS)
        });
        let queue = if is_staffed { arrival.queue } else { "support" };
        let mut call = GeneratedCall::inbound(&mut self.rng, at_ms, &arrival.customer, queue);
        let gives_up_ms = call.now_ms() + self.rng.u64(4 * SECOND_MS..7 * MINUTE_MS);
        let Some((index, free_ms)) = first_free(shifts, queue, call.now_ms(), gives_up_ms) else {
            self.records.push(call.abandon(gives_up_ms));
            if self.rng.u8(..100) < 60 {
                let again_ms = gives_up_ms + self.rng.u64(5 * MINUTE_MS..3 * HOUR_MS);
                self.arrivals.insert(again_ms, arrival.clone());
            }
            return;
        };
        call.answer(&mut self.rng, &mut shifts[index], free_ms);
        // Transfers go to colleagues with a later shift, so the search cannot find this agent.
        let (earlier, later) = shifts.split_at_mut(index + 1);
        let mut shift = &mut earlier[index];
        if self.rng.u8(..100) < 12
            && let Some((colleague, _)) = first_free(later, queue, call.now_ms(), call.now_ms() + 1)
        {
            call.transfer(&mut self.rng, shift, later[colleague].agent.name);
            shift = &mut later[colleague];
            call.answer_transfer(&mut self.rng, shift);
        }
        let ended_ms = call.now_ms();
        let disposition = call.complete(&mut self.rng, shift, &mut self.records);
        let follow_up_ms = ended_ms + self.rng.u64(1..4) * DAY_MS + self.rng.u64(..HOUR_MS);
        if disposition == "Call back" {
            let at_ms = ended_ms + self.rng.u64(20 * MINUTE_MS..2 * HOUR_MS);
            self.arrivals.insert(at_ms, Arrival { is_outbound: true, ..arrival.clone() });
        } else if self.rng.u8(..100) < if disposition == "Complaint" { 50 } else { 12 } {
            self.arrivals.insert(follow_up_ms, arrival.clone());
        }
    }

    fn call_out(&mut self, at_ms: u64, arrival: &Arrival, shifts: &mut [Shift]) {
        if let Some((index, _)) = first_free(shifts, arrival.queue, at_ms, at_ms + 1) {
            let shift = &mut shifts[index];
            let call = GeneratedCall::outbound(&mut self.rng, at_ms, &arrival.customer, shift);
            call.complete(&mut self.rng, shift, &mut self.records);
        }
    }
}

/// Returns the shift of the queue's agent who is free first, and when. Ties go to the longest idle.
fn first_free(
    shifts: &mut [Shift],
    queue: &str,
    from_ms: u64,
    before_ms: u64,
) -> Option<(usize, u64)> {
    let members = shifts.iter_mut().enumerate().filter(|(_, it)| it.agent.queues.contains(&queue));
    let free = members
        .filter_map(|(index, shift)| Some((shift.free_at(from_ms)?, shift.idle_since_ms(), index)));
    free.min().map(|(free_ms, _, index)| (index, free_ms)).filter(|(_, ms)| *ms < before_ms)
}
