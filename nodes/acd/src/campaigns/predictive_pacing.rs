//! Look-ahead pacing: decides how many more contacts a predictive campaign should dial.
//!
//! The recent calls show how likely a call that has rung for some time is to be answered in each of
//! the next seconds. Pacing compares the distribution of those answers with the agents who will be
//! free by then. It adds calls until one more would be too likely to cause an abandonment.
//!
//! The calculation uses only basic floating-point operations, whose results IEEE 754 defines
//! exactly, so all replicas agree.

use std::collections::VecDeque;

use crate::snapshot::{Result, SnapshotValue};

/// The number of recent calls from which answer rates and times are estimated.
const HISTORY_CALLS: usize = 500;
/// The mean talk time is a moving average over about this many calls.
const TALK_AVERAGE_CALLS: u64 = 50;
/// The ring time is divided into this many histogram buckets.
const BUCKETS: usize = 50;
/// The look-ahead advances by this many buckets at a time.
const BUCKETS_PER_STEP: usize = 4;
/// How long an answered call can wait for an agent who is about to become free.
const ANSWER_WAIT_MS: u64 = 1_000;
/// A larger campaign is paced as several equal groups of at most this many agents or calls, which
/// bounds the time that one calculation takes.
const GROUP_SIZE_MAX: usize = 48;
/// The maximum number of ringing calls for each agent who is free or about to be.
const CALLS_PER_AGENT_MAX: usize = 10;

/// What a campaign has learnt from its recent calls.
#[derive(Clone, Debug, Default)]
pub(super) struct CallHistory {
    /// The latest dialled calls, oldest first.
    calls: VecDeque<RingResult>,
    /// The mean talk time, or 0 until a conversation has ended.
    talk_ms: u64,
    conversations: u64,
}

#[derive(Clone, Copy, Debug)]
struct RingResult {
    ring_ms: u64,
    /// True if a person answered.
    is_answered: bool,
}

/// The calls and agents of a campaign at one moment.
#[derive(Debug, Default)]
pub(super) struct PacingInput {
    pub(super) ring_ms: u64,
    /// How long each call without an agent has been ringing, in ascending order.
    pub(super) ringing_for_ms: Vec<u64>,
    /// The time until each idle agent or agent in wrap-up is free.
    pub(super) free_in_ms: Vec<u64>,
    /// The number of those agents who are needed for other calls.
    pub(super) agents_needed: usize,
    /// The number of agents in a conversation.
    pub(super) talking: usize,
    pub(super) wrap_up_ms: u64,
    /// The highest acceptable probability that a new call, if it is answered, causes an abandonment.
    pub(super) risk_max: f64,
}

impl CallHistory {
    pub(super) fn add_call(&mut self, ring_ms: u64, is_answered: bool) {
        self.calls.push_back(RingResult { ring_ms, is_answered });
        if self.calls.len() > HISTORY_CALLS {
            self.calls.pop_front();
        }
    }

    pub(super) fn add_conversation(&mut self, talk_ms: u64) {
        self.conversations = self.conversations.saturating_add(1);
        let weight = self.conversations.min(TALK_AVERAGE_CALLS);
        self.talk_ms = (self.talk_ms * (weight - 1) + talk_ms) / weight;
    }

    pub(super) fn talk_ms(&self) -> u64 {
        self.talk_ms
    }

    /// Returns the answer rate in hundredths of a percent.
    pub(super) fn answer_rate(&self) -> u32 {
        let answered = self.calls.iter().filter(|call| call.is_answered).count();
        (answered * 10_000 / self.calls.len().max(1)) as u32
    }

    /// Returns the number of calls to dial now, in addition to those that are ringing.
    pub(super) fn calls_to_add(&self, input: &PacingInput) -> usize {
        let ringing = input.ringing_for_ms.len();
        let free = input.free_in_ms.len().saturating_sub(input.agents_needed);
        let size = ringing.max(input.free_in_ms.len() + input.talking);
        let groups = size.div_ceil(GROUP_SIZE_MAX).max(1);
        let curve = AnswerCurve::new(&self.calls, input.ring_ms);
        let starts = (0..BUCKETS).step_by(BUCKETS_PER_STEP);
        let mut steps: Vec<Step> =
            starts.map(|start| self.step(start, &curve, input, groups)).collect();
        let room = (free.max(1) * CALLS_PER_AGENT_MAX).saturating_sub(ringing) / groups;
        let mut added = 0;
        while added < room && risk_of_new_call(&steps) <= input.risk_max {
            steps.iter_mut().for_each(|step| step.add_demand(step.answered_by_end));
            added += 1;
        }
        added * groups
    }

    /// Looks ahead, for one group, to the step that begins `start` buckets from now.
    fn step(&self, start: usize, curve: &AnswerCurve, input: &PacingInput, groups: usize) -> Step {
        let end = start + BUCKETS_PER_STEP;
        let horizon_ms = start as u64 * curve.bucket_ms + ANSWER_WAIT_MS;
        let free = input.free_in_ms.iter().filter(|ms| **ms <= horizon_ms).count();
        // A conversation frees its agent in time only if the wrap-up fits in too.
        let talk_left_ms = horizon_ms.saturating_sub(input.wrap_up_ms);
        let talking = if talk_left_ms > 0 && self.talk_ms > 0 { input.talking } else { 0 };
        let agents = (free + talking).saturating_sub(input.agents_needed) / groups;
        let mut step = Step {
            answered_by_end: curve.answer_probability(0, end),
            demand: (0..agents).map(|busy| if busy == 0 { 1.0 } else { 0.0 }).collect(),
        };
        for _ in 0..talking.div_ceil(groups) {
            step.add_demand(self.talk_ms as f64 / (self.talk_ms + talk_left_ms) as f64);
        }
        for ringing_ms in input.ringing_for_ms.iter().step_by(groups) {
            step.add_demand(curve.answer_probability(curve.bucket(*ringing_ms), end));
        }
        step
    }
}

/// The expected situation at the end of one step of the look-ahead.
struct Step {
    /// The probability that a call that is dialled now has been answered.
    answered_by_end: f64,
    /// Element `n` is the probability that exactly `n` agents are busy. There is one element per
    /// agent, so the sum is the probability that an agent is free.
    demand: Vec<f64>,
}

impl Step {
    /// Adds a call that occupies an agent with the given probability.
    fn add_demand(&mut self, probability: f64) {
        let mut one_fewer = 0.0;
        for share in &mut self.demand {
            (*share, one_fewer) = (*share * (1.0 - probability) + one_fewer * probability, *share);
        }
    }
}

/// Returns the probability that a new call, if it is answered, finds no agent or takes the agent
/// whom a later answer needs.
fn risk_of_new_call(steps: &[Step]) -> f64 {
    let (mut risk, mut shortage) = (0.0, 0.0_f64);
    for (index, step) in steps.iter().enumerate().rev() {
        shortage = shortage.max(1.0 - step.demand.iter().sum::<f64>());
        let earlier = index.checked_sub(1).map_or(0.0, |before| steps[before].answered_by_end);
        risk += shortage * (step.answered_by_end - earlier);
    }
    steps.last().map_or(1.0, |last| risk / last.answered_by_end)
}

/// The distribution of ring times in the recent calls.
struct AnswerCurve {
    bucket_ms: u64,
    /// The number of calls that were still ringing at the start of each bucket.
    ringing: [u32; BUCKETS + 1],
    /// The number of calls that were answered in each bucket or later.
    answered: [u32; BUCKETS + 1],
}

impl AnswerCurve {
    fn new(calls: &VecDeque<RingResult>, ring_ms: u64) -> Self {
        let bucket_ms = (ring_ms / BUCKETS as u64).max(1);
        let mut curve =
            AnswerCurve { bucket_ms, ringing: [0; BUCKETS + 1], answered: [0; BUCKETS + 1] };
        for call in calls {
            let bucket = curve.bucket(call.ring_ms);
            curve.ringing[bucket] += 1;
            curve.answered[bucket] += u32::from(call.is_answered);
        }
        for bucket in (0..BUCKETS).rev() {
            curve.ringing[bucket] += curve.ringing[bucket + 1];
            curve.answered[bucket] += curve.answered[bucket + 1];
        }
        curve
    }

    fn bucket(&self, ring_ms: u64) -> usize {
        (ring_ms / self.bucket_ms).min(BUCKETS as u64 - 1) as usize
    }

    /// Returns the probability that a call in bucket `from` is answered within `buckets` more. The
    /// history is extended by one imaginary answered call, so that little data gives careful pacing.
    fn answer_probability(&self, from: usize, buckets: usize) -> f64 {
        let until = (from + buckets).min(BUCKETS);
        let imaginary = (until - from) as f64 / (BUCKETS - from) as f64;
        let answered = f64::from(self.answered[from] - self.answered[until]);
        (answered + imaginary) / f64::from(self.ringing[from] + 1)
    }
}

stored! {
    CallHistory as SavedCallHistory {
        calls: repeated message<SavedRingResult> = 1,
        talk_ms: uint64 = 2,
        conversations: uint64 = 3,
    }
}

stored! {
    RingResult as SavedRingResult {
        ring_ms: uint64 = 1,
        is_answered: bool = 2,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a history in which `percent` of the calls were answered after 10 seconds.
    fn history(percent: u64) -> CallHistory {
        let mut history = CallHistory::default();
        for call in 0..200 {
            let is_answered = call % 100 < percent;
            history.add_call(if is_answered { 10_000 } else { 25_000 }, is_answered);
        }
        history
    }

    fn agents(count: usize, free_in_ms: u64) -> PacingInput {
        let free_in_ms = vec![free_in_ms; count];
        PacingInput { ring_ms: 25_000, free_in_ms, risk_max: 0.05, ..PacingInput::default() }
    }

    #[test]
    fn lower_answer_rate_dials_more_calls() {
        let calls = [100, 60, 30].map(|percent| history(percent).calls_to_add(&agents(10, 0)));
        assert!(calls[0] == 10 && calls[0] < calls[1] && calls[1] < calls[2], "{calls:?}");
        assert!(calls[2] < 33, "the expected answers must stay below the agents: {calls:?}");
    }

    #[test]
    fn agent_counts_only_if_free_before_the_answer() {
        assert_eq!(history(30).calls_to_add(&agents(1, 5_000)), 1);
        assert_eq!(history(30).calls_to_add(&agents(1, 15_000)), 0);
    }

    #[test]
    fn call_that_is_past_the_usual_answer_time_needs_no_agent() {
        let ringing = |ms| PacingInput { ringing_for_ms: vec![ms], ..agents(1, 0) };
        assert_eq!(history(30).calls_to_add(&ringing(2_000)), 0);
        assert_eq!(history(30).calls_to_add(&ringing(15_000)), 1);
    }

    #[test]
    fn short_conversations_are_anticipated() {
        let calls = [5_000, 600_000].map(|talk_ms| {
            let mut history = history(30);
            history.add_conversation(talk_ms);
            history.calls_to_add(&PacingInput { talking: 20, ..agents(0, 0) })
        });
        assert!(calls[0] > 0 && calls[1] == 0, "{calls:?}");
    }

    #[test]
    fn large_campaign_is_paced_in_groups() {
        let calls = history(30).calls_to_add(&agents(4_800, 0));
        assert_eq!(calls, 100 * history(30).calls_to_add(&agents(48, 0)));
    }
}
