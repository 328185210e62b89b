//! The rules for the reports on call quality.

use super::{Verdict, timeline::Timeline};
use crate::ledger::Event;

const POOR_MOS_X100: u64 = 400;

/// The agents and the trunk with bad networks are rated as poor, and lead their rankings.
pub(super) fn bad_networks_are_found(day: &Timeline<'_>, verdict: &mut Verdict) {
    let bad = day.entries.iter().filter_map(|entry| match &entry.event {
        Event::BadNetwork { kind } => Some((kind, &entry.who)),
        _ => None,
    });
    verdict.is_skipped = bad.clone().next().is_none();

    for (bad_kind, who) in bad.clone() {
        let ranking = day.entries.iter().filter_map(|entry| match &entry.event {
            Event::Ranked { kind, name, mos_x100 } if kind == bad_kind => Some((name, *mos_x100)),
            _ => None,
        });
        let count = bad.clone().filter(|(kind, _)| *kind == bad_kind).count();
        let worst: Vec<_> = ranking.take(count).collect();
        let is_found = worst.iter().any(|(name, mos)| *name == who && *mos < POOR_MOS_X100);
        verdict.check(is_found, || format!("the {bad_kind} {who} is not poor among {worst:?}"));
    }
}

/// Each call that was cut off on purpose is listed once, with its cause.
pub(super) fn dropped_calls_have_their_cause(day: &Timeline<'_>, verdict: &mut Verdict) {
    for entry in day.entries {
        let Event::CutOff { cause: real_cause } = &entry.event else { continue };
        let reported = day.entries.iter().filter_map(|report| match &report.event {
            Event::ReportedDrop { caller, cause } if *caller == entry.who => Some(cause),
            _ => None,
        });
        let reported: Vec<_> = reported.collect();
        verdict.check(reported == [real_cause], || {
            format!("the call of {} has the causes {reported:?} instead of {real_cause}", entry.who)
        });
    }
    verdict.is_skipped = verdict.cases == 0;
}
