//! Judges a day. The verdicts depend on nothing but its ledger.

mod calls;
mod figures;
mod history;
mod old_system;
mod operations;
mod quality;
mod routing;
#[cfg(test)]
mod tests;
mod timeline;

use std::{collections::BTreeMap, fmt};

use self::timeline::Timeline;
use crate::ledger::Entry;

/// A rule checks each case that it applies to.
type Rule = fn(&Timeline<'_>, &mut Verdict);

const RULES: [(&str, Rule); 28] = [
    ("the day ran as planned", operations::day_ran_as_planned),
    ("callers are answered within 5 s", calls::callers_are_answered),
    ("no call is lost", calls::no_call_is_lost),
    ("phones can accept each offer", calls::offers_are_acceptable),
    ("audio gaps are short", calls::audio_gaps_are_short),
    ("both parties hear each other", calls::parties_hear_each_other),
    ("the centre keeps its hours", routing::hours_are_kept),
    ("waiting callers reach an agent", routing::callers_reach_an_agent),
    ("billing calls reach the skill", routing::billing_reaches_the_skill),
    ("calls overflow on time", routing::calls_overflow_on_time),
    ("transfers arrive", routing::transfers_arrive),
    ("the old system's calls go back with their data", old_system::calls_go_back),
    ("conferences join four parties", routing::conferences_are_joined),
    ("a mobile's line stays open between calls", routing::lines_stay_open),
    ("an emergency call needs no cluster", calls::emergency_call_needs_no_cluster),
    ("callbacks and the campaign call once", routing::customers_are_called_once),
    ("messages arrive once", history::messages_arrive_once),
    ("the support team's cases end as they should", history::cases_end_as_they_should),
    ("the history has each call and its times", history::contacts_are_right),
    ("the figures match an independent count", figures::figures_match_the_count),
    ("conversations are recorded", history::conversations_are_recorded),
    ("the report finds the bad networks", quality::bad_networks_are_found),
    ("dropped calls have their cause", quality::dropped_calls_have_their_cause),
    ("the audit log, secrets, units and plans pass a review", operations::security_review_passes),
    ("a hung disk stops routing for at most 5 s", operations::routing_survives_a_hung_disk),
    ("refused callers raise an alert in 2 minutes", operations::refusals_raise_an_alert),
    ("a healthy cluster pages nobody", operations::alerts_have_a_cause),
    ("a healthy cluster holds no election", operations::elections_have_a_cause),
];
const VIOLATIONS_PRINTED_MAX: usize = 8;

#[derive(Debug, Default)]
pub(crate) struct Verdict {
    rule: &'static str,
    /// The number of cases that were checked. A rule that has found none has failed.
    cases: usize,
    violations: Vec<String>,
    /// The longest time that was measured for each label.
    longest_ms: BTreeMap<String, u64>,
    /// What the reader should know even if the rule has passed.
    notes: Vec<String>,
    /// True if the rule is about a fault that this day did not have.
    is_skipped: bool,
}

pub(crate) fn judge(entries: &[Entry]) -> Vec<Verdict> {
    let timeline = Timeline::new(entries);
    let apply = |(rule, check): (&'static str, Rule)| {
        let mut verdict = Verdict { rule, ..Verdict::default() };
        check(&timeline, &mut verdict);
        verdict
    };
    RULES.into_iter().map(apply).filter(|verdict| !verdict.is_skipped).collect()
}

/// Returns whether every call has a contact, and every conversation its recording.
pub(crate) fn is_history_complete(entries: &[Entry]) -> bool {
    let timeline = Timeline::new(entries);
    let mut verdict = Verdict::default();

    history::conversations_are_recorded(&timeline, &mut verdict);
    verdict.violations.is_empty() && history::has_every_contact(&timeline)
}

impl Verdict {
    pub(crate) fn has_passed(&self) -> bool {
        self.cases > 0 && self.violations.is_empty()
    }

    fn measure(&mut self, label: &str, ms: u64) {
        let longest_ms = self.longest_ms.entry(label.to_owned()).or_default();
        *longest_ms = ms.max(*longest_ms);
    }

    fn check(&mut self, is_right: bool, violation: impl FnOnce() -> String) {
        self.cases += 1;
        if !is_right {
            self.violations.push(violation());
        }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { rule, cases, violations, .. } = self;
        let word = if self.has_passed() { "passed" } else { "FAILED" };
        writeln!(formatter, "{word}  {rule} ({} of {cases})", cases - violations.len())?;
        for (label, ms) in &self.longest_ms {
            writeln!(formatter, "        {label}: {ms} ms")?;
        }
        for line in self.notes.iter().chain(violations.iter().take(VIOLATIONS_PRINTED_MAX)) {
            writeln!(formatter, "        {line}")?;
        }
        Ok(())
    }
}
