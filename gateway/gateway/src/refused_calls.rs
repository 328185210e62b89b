//! A bounded log of the calls that were turned away at this gateway, by the gateway itself or by a
//! shard (ADR 0117). Calls from other sources than trunks, such as SIP scanners, have their own
//! table, so they can never evict the entries of trunks.

mod refusal_reason;
mod refusal_table;
mod refused_call_reporter;
#[cfg(test)]
mod tests;

use std::{
    net::IpAddr,
    sync::{Mutex, MutexGuard, PoisonError},
};

use prometheus_client::metrics::counter::Counter;
use proto::{RefusalCause, v1::RefusedCall};
use sip::{DidAndAuthLookup as _, MessageHead};
use telemetry::{SpanAttributeValue, TraceSpan, TraceSpanKind};
use tokio::sync::{Notify, mpsc};

use crate::{
    cluster_config::ClusterConfigView, monotonic_clock::MonotonicClock,
    observability::call_tracing::RefusalSpan,
};

pub(crate) use refusal_reason::RefusalReason;
pub(crate) use refusal_table::Refusal;
use refusal_table::{RefusalSummary, RefusalTable};
pub(crate) use refused_call_reporter::report_refused_calls;

/// Maximum number of entries for calls from trunks.
const TRUNK_ENTRIES_MAX: usize = 750;
/// Maximum number of entries for calls from other sources.
const OTHER_SOURCE_ENTRIES_MAX: usize = 250;
/// Maximum stored length of a dialled number.
const NUMBER_BYTES_MAX: usize = 64;

/// The placeholder for dialled numbers that are not kept.
pub(crate) const OTHER_NUMBERS: &str = "others";

/// The metrics of the refused calls, in the order of [`RefusalCause::ALL`].
type CauseCounters = [Counter; RefusalCause::ALL.len()];

/// A request that was refused before a shard had accepted its call.
pub(crate) struct RefusedInvite<'a> {
    pub(crate) source: IpAddr,
    pub(crate) head: &'a MessageHead<'a>,
    pub(crate) status: u16,
    /// The reason, unless the status explains it.
    pub(crate) reason: Option<RefusalReason>,
    /// The call's tenant, if the SIP endpoint has determined it.
    pub(crate) tenant: Option<u32>,
}

/// The refused call log that all workers share.
#[derive(Debug)]
pub(crate) struct RefusedCallLog {
    of_trunks: Mutex<RefusalTable>,
    of_other_sources: Mutex<RefusalTable>,
    changed: Notify,
    counters: CauseCounters,
    /// Queue to the OpenTelemetry exporter. The gateway exports the traces of refused INVITEs itself,
    /// because no node knows these calls.
    traces: Option<(MonotonicClock, mpsc::Sender<RefusalSpan>)>,
}

impl Default for RefusedCallLog {
    fn default() -> Self {
        Self {
            of_trunks: Mutex::new(RefusalTable::new(TRUNK_ENTRIES_MAX)),
            of_other_sources: Mutex::new(RefusalTable::new(OTHER_SOURCE_ENTRIES_MAX)),
            changed: Notify::new(),
            counters: CauseCounters::default(),
            traces: None,
        }
    }
}

impl RefusedCallLog {
    /// Creates an empty log that also sends a span for each refused INVITE to `traces`.
    pub(crate) fn new(
        counters: CauseCounters,
        clock: MonotonicClock,
        traces: Option<mpsc::Sender<RefusalSpan>>,
    ) -> Self {
        Self { counters, traces: traces.map(|traces| (clock, traces)), ..Self::default() }
    }

    /// Records a refused request if it is an initial INVITE.
    pub(crate) fn record_invite(
        &self,
        now_ms: u64,
        view: Option<&ClusterConfigView>,
        refused: &RefusedInvite<'_>,
    ) {
        let RefusedInvite { source, head, status, reason, tenant } = *refused;
        let Some((b"INVITE", uri)) = head.initial_request() else { return };
        let invite = head.bytes;
        let trunk = view.and_then(|view| view.trunk_of(source));
        let trunk = trunk.map_or("", |trunk| trunk.name.as_str());

        // During an overload, another source than a trunk is probably flooding the gateway, so no
        // time is spent on looking up its caller and number.
        let is_flood = trunk.is_empty() && reason == Some(RefusalReason::OVERLOAD);
        let lookup = view.filter(|_| !is_flood);
        let agent_tenant = lookup
            .filter(|_| trunk.is_empty())
            .and_then(|view| view.tenant_of_sip_user(sip::caller_of(invite)?));
        let dialled = lookup.and_then(|view| dialled_number(view, source, uri, invite));
        let did = lookup.zip(dialled).and_then(|(view, dialled)| view.resolve_did(dialled, source));
        let did_tenant = did.map(|(_, tenant)| tenant);

        let is_unknown_source = trunk.is_empty() && agent_tenant.is_none();
        let reason = reason.unwrap_or_else(|| RefusalReason::of_status(status, is_unknown_source));
        if let (Some((clock, traces)), Some(view)) = (&self.traces, view)
            && let Ok(permit) = traces.try_reserve()
            && let sip::WorkerThreadRoute::Call(call) = sip::peek(&view.keys, invite)
        {
            let mut span = refusal_span(clock.unix_us(), call, trunk, status, reason);
            if let Some(call_id) = sip::traceable_call_id(invite) {
                span.attributes.push(("sip.call_id", SpanAttributeValue::Text(call_id.to_owned())));
            }
            permit.send((call, span));
        }

        // Only a DID, or the number that a trunk took for one, is kept. Any other number may be that
        // of a customer whom an agent calls, and erasure does not reach this log.
        let is_unknown_did = !trunk.is_empty() && reason.cause == RefusalCause::UnknownNumber;
        let number = dialled.filter(|_| did_tenant.is_some() || is_unknown_did);
        let number = number.unwrap_or(OTHER_NUMBERS);
        let tenant = tenant.or(agent_tenant).or(did_tenant).unwrap_or(0);
        let refusal = Refusal { tenant, trunk, source, number, status, reason, has_cdr: false };
        self.record(now_ms, refusal);
    }

    /// Records a refused call.
    pub(crate) fn record(&self, now_ms: u64, refusal: Refusal<'_>) {
        let mut characters = refusal.number.char_indices();
        let end =
            characters.find(|(at, it)| it.is_control() || at + it.len_utf8() > NUMBER_BYTES_MAX);
        let number = end.map_or(refusal.number, |(at, _)| &refusal.number[..at]);
        let source = refusal.source.to_canonical();

        self.counters[refusal.reason.cause as usize].inc();
        let table = if refusal.trunk.is_empty() { &self.of_other_sources } else { &self.of_trunks };
        lock(table).add(now_ms, Refusal { number, source, ..refusal });
        self.changed.notify_one();
    }

    /// Drops the expired entries, and returns the others in their API form.
    fn entries(&self, now_ms: u64) -> Vec<RefusedCall> {
        let mut rows = Vec::new();
        for table in [&self.of_trunks, &self.of_other_sources] {
            let mut table = lock(table);
            table.expire(now_ms);
            rows.extend(table.rows());
        }
        rows
    }

    /// Returns how many calls were refused since this method was last called, for the summary in the
    /// process log.
    fn take_unlogged(&self) -> RefusalSummary {
        let mut summary = RefusalSummary::new();
        for table in [&self.of_trunks, &self.of_other_sources] {
            lock(table).take_unlogged(&mut summary);
        }
        summary
    }
}

fn lock(table: &Mutex<RefusalTable>) -> MutexGuard<'_, RefusalTable> {
    table.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Builds the only span of a refused call's trace.
fn refusal_span(
    at_us: u64,
    call: u64,
    trunk: &str,
    status: u16,
    reason: RefusalReason,
) -> TraceSpan {
    let mut attributes = vec![
        ("cordboard.call", SpanAttributeValue::Text(format!("{call:016x}"))),
        ("sip.status", SpanAttributeValue::Number(status.into())),
        ("error.type", reason.cause.name().into()),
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
        error: reason.text.to_owned(),
        attributes,
        ..TraceSpan::default()
    }
}

/// Returns the number that an INVITE with this Request-URI dials, or the URI if it has no user part.
fn dialled_number<'a>(
    view: &ClusterConfigView,
    source: IpAddr,
    uri: &'a [u8],
    invite: &'a [u8],
) -> Option<&'a str> {
    match sip::user_of(uri) {
        // A trunk that registers sends its calls to the account name.
        Some(user) if view.is_trunk_account(user, source) => {
            sip::called_party_of(invite).or(Some(user))
        }
        Some(user) => Some(user),
        None => std::str::from_utf8(uri).ok(),
    }
}
