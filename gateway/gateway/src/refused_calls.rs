//! A bounded log of the calls that the gateway refused, which have no call record in the cluster.
//! Identical refusals share one entry. Calls from unknown sources, such as SIP scanners, can never
//! evict the entries of trunks.

mod refused_call_reporter;

use std::{
    borrow::Cow,
    collections::{BTreeMap, btree_map::Entry},
    net::IpAddr,
    sync::{Mutex, PoisonError},
};

use proto::v1::RefusedCall;
use sip::MessageHead;
use telemetry::{SpanAttributeValue, TraceSpan, TraceSpanKind};
use tokio::sync::{Notify, mpsc};

use crate::{
    cluster_config::ClusterConfigView, monotonic_clock::MonotonicClock,
    observability::call_tracing::RefusalSpan,
};

pub(crate) use refused_call_reporter::report_refused_calls;

/// Maximum number of entries in the refused call log.
const ENTRIES_MAX: usize = 1_000;
/// Maximum number of entries in the refused call log from sources that are not trunks.
const UNKNOWN_SOURCE_ENTRIES_MAX: usize = 250;
/// The maximum number of different dialled numbers that the refused call log lists for one IP
/// address that is not a trunk. Its calls to further numbers are counted together in one entry.
const NUMBERS_PER_SOURCE_MAX: usize = 20;
/// Maximum stored length of a dialled number in characters.
const NUMBER_CHARS_MAX: usize = 64;

/// Placeholder that is logged instead of the dialled number when a source that is not a trunk dials
/// too many different numbers.
const OTHER_NUMBERS: &str = "others";
/// The reason that is logged for calls that overload protection (admission control) refuses.
pub(crate) const OVERLOAD: &str = "overload or rate limit reached";

/// The attributes by which refused calls are grouped.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct RefusedCallKey {
    /// The trunk's name, or empty if the source is not a trunk.
    trunk: String,
    source: IpAddr,
    number: String,
    status: u16,
    reason: &'static str,
}

#[derive(Clone, Copy, Debug)]
struct RefusedCallCounts {
    count: u64,
    /// The number of this entry's refused calls that have already been reported in the process log.
    logged: u64,
    first_ms: u64,
    last_ms: u64,
}

/// The refused call log that all workers share.
#[derive(Debug, Default)]
pub(crate) struct RefusedCallLog {
    rows: Mutex<BTreeMap<RefusedCallKey, RefusedCallCounts>>,
    changed: Notify,
    /// Queue to the OpenTelemetry exporter. The gateway exports the traces of refused calls itself,
    /// because no node knows these calls.
    traces: Option<(MonotonicClock, mpsc::Sender<RefusalSpan>)>,
}

/// The attributes by which refusals are summarised in the process log.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct RefusedCallSummaryKey {
    trunk: String,
    reason: &'static str,
}

impl RefusedCallLog {
    /// Creates an empty log that also sends a span for each refusal to `traces`.
    pub(crate) fn new(clock: MonotonicClock, traces: Option<mpsc::Sender<RefusalSpan>>) -> Self {
        Self { traces: traces.map(|traces| (clock, traces)), ..Self::default() }
    }

    /// Records that an initial INVITE was refused with `status`. `why` overrides the reason derived
    /// from the status.
    pub(crate) fn record(
        &self,
        now_ms: u64,
        view: Option<&ClusterConfigView>,
        source: IpAddr,
        invite: &[u8],
        status: u16,
        why: Option<&'static str>,
    ) {
        let Some(number) = dialled_number(invite) else { return };
        let trunk = view
            .and_then(|view| view.trunk_of(source))
            .map(|trunk| trunk.name.clone())
            .unwrap_or_default();
        let reason = why.unwrap_or_else(|| reason_of(status, trunk.is_empty()));
        if let (Some((clock, traces)), Some(view)) = (&self.traces, view)
            && let Ok(permit) = traces.try_reserve()
            && let sip::WorkerThreadRoute::Call(call) = sip::peek(&view.keys, invite)
        {
            let mut span = refusal_span(clock.unix_us(), call, &trunk, status, reason);
            if let Some(call_id) = sip::traceable_call_id(invite) {
                span.attributes.push(("sip.call_id", SpanAttributeValue::Text(call_id.to_owned())));
            }
            permit.send((call, span));
        }
        // During an overload, do not store the individual numbers that a source other than a trunk
        // dials, because it is probably flooding the gateway.
        let number =
            if reason == OVERLOAD && trunk.is_empty() { OTHER_NUMBERS.into() } else { number };
        let number =
            number.chars().filter(|char| !char.is_control()).take(NUMBER_CHARS_MAX).collect();
        self.add(
            now_ms,
            RefusedCallKey { trunk, source: source.to_canonical(), number, status, reason },
        );
        self.changed.notify_one();
    }

    fn add(&self, now_ms: u64, mut key: RefusedCallKey) {
        let mut rows = self.rows.lock().unwrap_or_else(PoisonError::into_inner);
        if !rows.contains_key(&key) && key.trunk.is_empty() {
            let of_source =
                rows.keys().filter(|row| row.trunk.is_empty() && row.source == key.source).count();
            if of_source >= NUMBERS_PER_SOURCE_MAX {
                key.number = OTHER_NUMBERS.to_owned();
            }
        }
        let first_refusal =
            RefusedCallCounts { count: 1, logged: 0, first_ms: now_ms, last_ms: now_ms };
        match rows.entry(key) {
            Entry::Occupied(mut row) => {
                let row = row.get_mut();
                (row.count, row.last_ms) = (row.count + 1, now_ms);
                return;
            }
            Entry::Vacant(row) => drop(row.insert(first_refusal)),
        }
        let unknown_sources = rows.keys().filter(|row| row.trunk.is_empty()).count();
        let evict_unknown = unknown_sources > UNKNOWN_SOURCE_ENTRIES_MAX;
        if evict_unknown || rows.len() > ENTRIES_MAX {
            let candidates = rows.iter().filter(|(row, _)| row.trunk.is_empty() == evict_unknown);
            let oldest =
                candidates.min_by_key(|(_, counts)| counts.last_ms).map(|(row, _)| row.clone());
            oldest.map(|row| rows.remove(&row));
        }
    }

    /// Returns all entries in their API form.
    fn entries(&self) -> Vec<RefusedCall> {
        let rows = self.rows.lock().unwrap_or_else(PoisonError::into_inner);
        let row = |(key, counts): (&RefusedCallKey, &RefusedCallCounts)| RefusedCall {
            number: key.number.clone(),
            source: key.source.to_string(),
            trunk: key.trunk.clone(),
            reason: key.reason.to_owned(),
            sip_status: key.status.into(),
            times: counts.count,
            first_ms: counts.first_ms,
            last_ms: counts.last_ms,
            gateway: String::new(),
        };
        rows.iter().map(row).collect()
    }

    /// Returns how many calls were refused since this method was last called, per trunk and reason,
    /// for the summary in the process log.
    fn take_unlogged(&self) -> BTreeMap<RefusedCallSummaryKey, u64> {
        let mut unlogged = BTreeMap::new();
        let mut rows = self.rows.lock().unwrap_or_else(PoisonError::into_inner);
        for (key, counts) in rows.iter_mut().filter(|(_, counts)| counts.count > counts.logged) {
            let kind = RefusedCallSummaryKey { trunk: key.trunk.clone(), reason: key.reason };
            *unlogged.entry(kind).or_default() += counts.count - counts.logged;
            counts.logged = counts.count;
        }
        unlogged
    }
}

/// Builds the only span of a refused call's trace.
fn refusal_span(at_us: u64, call: u64, trunk: &str, status: u16, reason: &str) -> TraceSpan {
    let mut attributes = vec![
        ("cordboard.call", SpanAttributeValue::Text(format!("{call:016x}"))),
        ("sip.status", SpanAttributeValue::Number(status.into())),
    ];
    if !trunk.is_empty() {
        attributes.push(("cordboard.trunk", SpanAttributeValue::Text(trunk.to_owned())));
    }
    TraceSpan {
        name: "call".to_owned(),
        kind: TraceSpanKind::Server,
        id: call,
        start_us: at_us,
        end_us: at_us,
        error: reason.to_owned(),
        attributes,
        ..TraceSpan::default()
    }
}

/// Returns a troubleshooting explanation for a SIP status.
fn reason_of(status: u16, is_unknown_source: bool) -> &'static str {
    match status {
        400 | 413 | 414 | 505 => "malformed SIP request",
        403 if is_unknown_source => "the source address matches no trunk",
        403 => "the call is not allowed on this trunk",
        404 => "the dialled number is not configured",
        415 | 488 | 606 => "no common codec or media transport",
        416 => "unsupported URI scheme",
        420 | 421 => "unsupported SIP extension",
        482 | 483 => "routing loop or too many hops",
        500..=599 => "no capacity, or the cluster is unavailable",
        _ => "refused",
    }
}

/// Returns the user part of an initial INVITE's request URI, or the whole URI if it has no user
/// part.
fn dialled_number(invite: &[u8]) -> Option<Cow<'_, str>> {
    let (method, uri) = MessageHead::read(invite).initial_request()?;
    (method == b"INVITE")
        .then(|| sip::user_of(uri).map_or_else(|| String::from_utf8_lossy(uri), Cow::Borrowed))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal_key(trunk: &str, source: u32, number: usize) -> RefusedCallKey {
        let (source, number) = (std::net::Ipv4Addr::from(source).into(), number.to_string());
        RefusedCallKey {
            trunk: trunk.to_owned(),
            source,
            number,
            status: 404,
            reason: reason_of(404, trunk.is_empty()),
        }
    }

    #[test]
    fn identical_refusals_share_one_entry() {
        let refused = RefusedCallLog::default();
        for at_ms in [5, 7, 9] {
            refused.add(at_ms, refusal_key("carrier", 1, 4930));
        }
        refused.add(8, refusal_key("carrier", 1, 4931));
        let rows = refused.entries();
        let seen = |row: &RefusedCall| (row.number.clone(), row.times, row.first_ms, row.last_ms);
        assert_eq!(
            rows.iter().map(seen).collect::<Vec<_>>(),
            [("4930".into(), 3, 5, 9), ("4931".into(), 1, 8, 8)]
        );
        assert_eq!(
            refused.take_unlogged().into_values().collect::<Vec<_>>(),
            [4],
            "the summary groups refusals by trunk and reason"
        );
        assert!(refused.take_unlogged().is_empty(), "each refusal is logged only once");
    }

    #[test]
    fn number_scan_does_not_evict_other_sources() {
        let refused = RefusedCallLog::default();
        for number in 0..ENTRIES_MAX - UNKNOWN_SOURCE_ENTRIES_MAX {
            refused.add(1, refusal_key("carrier", 1, number));
        }
        refused.add(2, refusal_key("", 2, 4930));
        for number in 0..5_000 {
            refused.add(3, refusal_key("", 3, number));
        }
        let rows = refused.entries();
        assert_eq!(
            rows.iter().filter(|row| row.trunk == "carrier").count(),
            ENTRIES_MAX - UNKNOWN_SOURCE_ENTRIES_MAX
        );
        assert!(rows.iter().any(|row| row.source == "0.0.0.2"));
        let others = rows
            .iter()
            .find(|row| row.number == OTHER_NUMBERS)
            .expect("the excess numbers share one entry");
        assert_eq!(others.times as usize, 5_000 - NUMBERS_PER_SOURCE_MAX);
    }

    #[test]
    fn entry_count_never_exceeds_the_limit() {
        let refused = RefusedCallLog::default();
        for number in 0..2 * ENTRIES_MAX {
            refused.add(number as u64, refusal_key("carrier", 1, number));
            refused.add(number as u64, refusal_key("", number as u32, number));
        }
        let rows = refused.entries();
        assert_eq!(rows.len(), ENTRIES_MAX);
        assert_eq!(
            rows.iter().filter(|row| row.trunk.is_empty()).count(),
            UNKNOWN_SOURCE_ENTRIES_MAX
        );
        assert!(
            rows.iter().all(|row| row.last_ms >= (2 * ENTRIES_MAX - ENTRIES_MAX) as u64),
            "the oldest entries are evicted"
        );
    }
}
