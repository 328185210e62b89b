//! The rules for what Cordboard must pass on or keep: messages, contacts and recordings.

use std::collections::BTreeMap;

use super::{
    Verdict,
    timeline::{Leg, Timeline},
};
use crate::ledger::{Event, Fault, Purpose};

const TIME_TOLERANCE_MS: u64 = 1_000;
/// A killed gateway loses the audio that it has not uploaded, and a hung disk delays decisions.
const FAULT_TOLERANCE_MS: u64 = 5_000;
/// How long a gateway waits for the ACK of its answer (RFC 3261 13.3.1.4).
const ACK_TIMEOUT_MS: u64 = 32_000;

/// Each message arrives, and not more often than it was sent.
pub(super) fn messages_arrive_once(day: &Timeline<'_>, verdict: &mut Verdict) {
    let mut counts = BTreeMap::<&str, (usize, usize)>::new();
    for entry in day.entries {
        match &entry.event {
            Event::Sent { text, .. } => counts.entry(text).or_default().0 += 1,
            Event::Received { text, .. } => {
                counts.entry(text).or_default().1 += 1;
                if entry.who.starts_with('+') && !text.ends_with(&entry.who) {
                    verdict.check(false, || format!("{} received {text:?}", entry.who));
                }
            }
            _ => {}
        }
    }
    for (text, (sent, received)) in counts {
        verdict.check((1..=sent).contains(&received), || {
            format!("{text:?} was sent {sent} times, and received {received} times")
        });
    }
}

pub(super) fn cases_end_as_they_should(day: &Timeline<'_>, verdict: &mut Verdict) {
    for entry in day.entries {
        if let Event::Case { name, problem } = &entry.event {
            verdict.check(problem.is_empty(), || {
                format!("{name} {}: {problem}", day.when(entry.at_ms))
            });
        }
    }
    verdict.is_skipped = verdict.cases == 0;
}

pub(super) fn contacts_are_right(day: &Timeline<'_>, verdict: &mut Verdict) {
    for call in inbound_calls(day) {
        let stored = stored(day, call);
        let [(started_ms, duration_ms, _)] = stored[..] else {
            let when = day.when(call.time.start);
            verdict.check(false, || format!("{} {when} has {} contacts", call.who, stored.len()));
            continue;
        };

        // The contact begins between dialling and the greeting. That of a callback outlasts the call.
        let tolerance_ms = tolerance_ms(day, call);
        let greeted_ms = call.greeting().map_or(call.time.start, |(_, since_ms)| since_ms);
        let starts = call.time.start - tolerance_ms..=greeted_ms + tolerance_ms;
        let end_error_ms = (started_ms + duration_ms).abs_diff(call.time.end);
        let is_end_right = end_error_ms <= tolerance_ms + ack_wait_ms(day, call)
            || call.purpose == Some(Purpose::Callback);
        verdict.check(starts.contains(&started_ms) && is_end_right, || {
            format!(
                "{} called {} for {} ms, but is stored {} with {duration_ms} ms",
                call.who,
                day.when(call.time.start),
                call.time.end - call.time.start,
                day.when(started_ms),
            )
        });
    }
}

pub(super) fn conversations_are_recorded(day: &Timeline<'_>, verdict: &mut Verdict) {
    for call in inbound_calls(day).filter(|call| !call.speakers().is_empty()) {
        let talk_ms: u64 = call.voices().map(|(_, time)| time.end - time.start).sum();
        let recorded_ms: u64 = stored(day, call).iter().map(|contact| contact.2).sum();
        verdict.check(recorded_ms > 0 && recorded_ms + tolerance_ms(day, call) >= talk_ms, || {
            let when = day.when(call.time.start);
            format!(
                "{} {when} talked for {talk_ms} ms, but {recorded_ms} ms are recorded",
                call.who
            )
        });
    }
}

pub(super) fn has_every_contact(day: &Timeline<'_>) -> bool {
    inbound_calls(day).all(|call| !stored(day, call).is_empty())
}

fn inbound_calls<'a>(day: &'a Timeline<'a>) -> impl Iterator<Item = &'a Leg<'a>> {
    day.served_calls().filter(|call| call.purpose.is_some() && call.greeting().is_some())
}

/// Returns the start, the duration and the recorded time of each contact of a call.
fn stored(day: &Timeline<'_>, leg: &Leg<'_>) -> Vec<(u64, u64, u64)> {
    let contacts = day.entries.iter().filter_map(|entry| match &entry.event {
        Event::Stored { call, started_ms, duration_ms, recorded_ms } if call == leg.id => {
            Some((*started_ms, *duration_ms, *recorded_ms))
        }
        _ => None,
    });
    contacts.collect()
}

fn tolerance_ms(day: &Timeline<'_>, call: &Leg<'_>) -> u64 {
    let faults = [Fault::GatewaySigkill, Fault::DiskHang];
    // A call's last chunk is uploaded just after its end.
    let time = call.time.start..call.time.end + TIME_TOLERANCE_MS;
    let is_hit = faults.into_iter().any(|fault| day.touches(&time, fault, FAULT_TOLERANCE_MS));
    if is_hit { FAULT_TOLERANCE_MS } else { TIME_TOLERANCE_MS }
}

/// If a gateway dies as it answers, and the caller hangs up before the failover, the next gateway cannot
/// tell that from a lost answer.
fn ack_wait_ms(day: &Timeline<'_>, call: &Leg<'_>) -> u64 {
    let is_brief = call.time.end - call.time.start < TIME_TOLERANCE_MS;
    if is_brief && day.touches(&call.time, Fault::GatewaySigkill, 0) { ACK_TIMEOUT_MS } else { 0 }
}
