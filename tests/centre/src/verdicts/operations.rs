//! The rules for the day as a whole, and for single faults.

use super::{
    Verdict,
    calls::REROUTE_MS_MAX,
    timeline::{Leg, Timeline},
};
use crate::ledger::{Event, Fault, Phone};

const ALERT_MS_MAX: u64 = 120_000;
/// The operator polls, so an election can be noticed after its fault has been repaired.
const NOTICE_MS: u64 = 5_000;

/// Everybody could play their part, and each fault met calls and ended within the business hours.
pub(super) fn day_ran_as_planned(day: &Timeline<'_>, verdict: &mut Verdict) {
    verdict.check(!day.hours.is_empty(), || "the centre never opened".to_owned());
    for entry in day.entries {
        match &entry.event {
            Event::Failed { error } => {
                verdict
                    .check(false, || format!("{} {}: {error}", entry.who, day.when(entry.at_ms)));
            }
            Event::LoggedIn { phone, .. } if *phone != Phone::Scripted => {
                let has_talked = day
                    .calls
                    .iter()
                    .any(|call| call.who == entry.who && !call.speakers().is_empty());
                verdict.check(has_talked, || format!("{} heard nobody with {phone:?}", entry.who));
            }
            _ => {}
        }
    }
    for (fault, time) in &day.faults {
        let is_audible = |call: &Leg<'_>| {
            call.time.contains(&time.start) && call.heard.iter().any(|it| it.1.start < time.start)
        };
        let is_right =
            !time.is_empty() && time.end <= day.hours.end && day.calls.iter().any(is_audible);
        verdict.check(is_right, || {
            format!("{fault:?} met no call, or did not end before the closing")
        });
    }
}

pub(super) fn routing_survives_a_hung_disk(day: &Timeline<'_>, verdict: &mut Verdict) {
    verdict.is_skipped = day.times_of(Fault::DiskHang).next().is_none();
    for time in day.times_of(Fault::DiskHang) {
        // A call that is dialled in the first moment could be committed before the disk has stopped.
        let later_calls = day.calls.iter().filter(|call| call.time.start >= time.start + 500);
        let first_ms = later_calls.filter_map(Leg::greeting).map(|(_, since_ms)| since_ms).min();
        let delay_ms = first_ms.map(|first_ms| first_ms - time.start);
        delay_ms.inspect(|ms| verdict.measure("until the first new call was routed", *ms));
        verdict.check(delay_ms.is_some_and(|delay_ms| delay_ms <= REROUTE_MS_MAX), || {
            delay_ms.map_or("no call was routed again".to_owned(), |delay_ms| {
                format!("the first new call was routed {delay_ms} ms after the disk hung")
            })
        });
    }
}

pub(super) fn refusals_raise_an_alert(day: &Timeline<'_>, verdict: &mut Verdict) {
    verdict.is_skipped = day.times_of(Fault::GatewaysCutOff).next().is_none();
    for time in day.times_of(Fault::GatewaysCutOff) {
        let callers =
            day.calls.iter().filter(|it| it.purpose.is_some() && time.contains(&it.time.start));
        let refused: Vec<_> = callers.filter(|call| call.greeting().is_none()).collect();
        let Some(first_ms) = refused.iter().map(|call| call.time.end).min() else {
            verdict.check(false, || "the fault turned nobody away".to_owned());
            continue;
        };

        let page = day.entries.iter().find(|entry| {
            matches!(&entry.event, Event::Alert { severity, .. } if severity == "critical")
                && (time.start..=first_ms + ALERT_MS_MAX).contains(&entry.at_ms)
        });
        page.inspect(|it| verdict.measure("until the alert", it.at_ms.saturating_sub(first_ms)));
        verdict.check(page.is_some(), || {
            let when = day.when(first_ms);
            format!(
                "{} callers were turned away, the first {when}, without a critical alert",
                refused.len()
            )
        });
    }
}

/// Without this rule, an alert that always fires could pass for the alert about refused callers.
pub(super) fn alerts_have_a_cause(day: &Timeline<'_>, verdict: &mut Verdict) {
    let is_explained = |at_ms| {
        day.faults.iter().any(|(_, time)| (time.start..time.end + ALERT_MS_MAX).contains(&at_ms))
    };
    let unexplained = day.entries.iter().filter_map(|entry| match &entry.event {
        Event::Alert { name, severity } if severity == "critical" && !is_explained(entry.at_ms) => {
            Some(format!("{name} {}", day.when(entry.at_ms)))
        }
        _ => None,
    });
    let unexplained: Vec<_> = unexplained.collect();
    verdict.check(unexplained.is_empty(), || unexplained.join(", "));
}

pub(super) fn elections_have_a_cause(day: &Timeline<'_>, verdict: &mut Verdict) {
    let is_explained = |at_ms: u64| {
        let mut node_faults = day.faults.iter().filter(|(fault, _)| affects_nodes(*fault));
        node_faults.any(|(_, time)| (time.start..time.end + NOTICE_MS).contains(&at_ms))
    };
    let elections =
        day.entries.iter().filter(|entry| matches!(entry.event, Event::Election { .. }));
    let unexplained: Vec<_> =
        elections.filter(|entry| !is_explained(entry.at_ms)).map(|it| day.when(it.at_ms)).collect();
    verdict.check(unexplained.is_empty(), || format!("elections {}", unexplained.join(", ")));
}

fn affects_nodes(fault: Fault) -> bool {
    match fault {
        Fault::RollingRestart
        | Fault::RollingUpgrade
        | Fault::DiskHang
        | Fault::ClockHoursAhead
        | Fault::ClockHoursBehind
        | Fault::ClockDaysAhead
        | Fault::ClockDaysBehind => true,
        Fault::GatewayDrain
        | Fault::GatewaySigterm
        | Fault::GatewaySigkill
        | Fault::DatabaseAway
        | Fault::DatabaseRestore
        | Fault::GatewaysCutOff => false,
    }
}

pub(super) fn security_review_passes(day: &Timeline<'_>, verdict: &mut Verdict) {
    for entry in day.entries {
        if let Event::Reviewed { problem } = &entry.event {
            verdict.check(problem.is_empty(), || problem.clone());
        }
    }
    verdict.is_skipped = verdict.cases == 0;
}
