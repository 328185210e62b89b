//! Compares and combines the retention periods of call recordings, for nodes and the history
//! database.

use std::collections::BTreeSet;

use crate::v1::{RetentionPeriod, RetentionPolicy};

impl RetentionPeriod {
    /// Returns the longer retention period together with the longer minimum.
    #[must_use]
    pub fn longest(self, other: Self) -> Self {
        let is_unlimited = self.days == 0 || other.days == 0;
        Self {
            days: if is_unlimited { 0 } else { self.days.max(other.days) },
            minimum_days: self.minimum_days.max(other.minimum_days),
        }
    }

    /// Returns true if the retention period or the minimum is shorter than the other's.
    #[must_use]
    pub fn is_shorter_than(self, other: Self) -> bool {
        self.longest(other) != self
    }
}

impl RetentionPolicy {
    /// Returns the periods of a queue. An empty or unknown name has the Centre's.
    #[must_use]
    pub fn of_queue(&self, queue: &str) -> RetentionPeriod {
        self.queues.get(queue).copied().or(self.centre).unwrap_or_default()
    }

    /// Returns the periods of a recording whose call was in these queues.
    #[must_use]
    pub fn of_recording(&self, queues: &[String]) -> RetentionPeriod {
        let periods = queues.iter().map(|queue| self.of_queue(queue));
        periods.reduce(RetentionPeriod::longest).unwrap_or_else(|| self.of_queue(""))
    }

    /// Returns the periods of a recording whose call may have been in any queue.
    #[must_use]
    pub fn of_unknown_call(&self) -> RetentionPeriod {
        self.queues.values().copied().fold(self.of_queue(""), RetentionPeriod::longest)
    }

    /// Returns true if any recording can have a minimum retention period.
    #[must_use]
    pub fn has_minimum(&self) -> bool {
        self.queues.values().chain(&self.centre).any(|period| period.minimum_days > 0)
    }

    /// Returns the policy that keeps each recording for as long as either policy does.
    #[must_use]
    pub fn longest(&self, other: &Self) -> Self {
        let period = |queue: &str| self.of_queue(queue).longest(other.of_queue(queue));
        let queues = self.queues.keys().chain(other.queues.keys());
        Self {
            centre: Some(period("")),
            queues: queues.map(|queue| (queue.clone(), period(queue))).collect(),
        }
    }

    /// Returns the queues whose periods are shorter than in `previous`. The empty name stands for
    /// the Centre, and comes first.
    #[must_use]
    pub fn shortened_queues<'a>(&'a self, previous: &'a Self) -> Vec<&'a str> {
        let named = self.queues.keys().chain(previous.queues.keys()).map(String::as_str);
        let all: BTreeSet<&str> = named.chain([""]).collect();
        let is_shorter =
            |queue: &&str| self.of_queue(queue).is_shorter_than(previous.of_queue(queue));
        all.into_iter().filter(is_shorter).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns every policy over two queues and a few periods.
    fn all_policies() -> Vec<RetentionPolicy> {
        let periods = [(0, 0), (7, 0), (90, 30)]
            .map(|(days, minimum_days)| RetentionPeriod { days, minimum_days });
        let mut policies = Vec::from(
            periods.map(|centre| RetentionPolicy { centre: Some(centre), ..Default::default() }),
        );
        for queue in ["a", "b"] {
            for (policy, period) in policies.clone().iter().flat_map(|it| periods.map(|p| (it, p)))
            {
                let mut with_queue = policy.clone();
                with_queue.queues.insert(queue.to_owned(), period);
                policies.push(with_queue);
            }
        }
        policies
    }

    #[test]
    fn every_shorter_period_is_noticed_and_the_longest_policy_prevents_it() {
        let calls = ["", "a", "b", "c", "a b", "a c", "b c"]
            .map(|names| names.split_whitespace().map(str::to_owned).collect::<Vec<_>>());
        let policies = all_policies();
        for (before, after) in policies.iter().flat_map(|a| policies.iter().map(move |b| (a, b))) {
            let (longest, mut is_shortened) = (before.longest(after), false);
            for queues in &calls {
                let (old, new) = (before.of_recording(queues), after.of_recording(queues));
                assert_eq!(longest.of_recording(queues), old.longest(new));
                is_shortened |= new.is_shorter_than(old);
            }
            assert_eq!(after.shortened_queues(before).is_empty(), !is_shortened);
        }
    }
}
