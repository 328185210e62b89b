//! Exports an OpenTelemetry trace for each failed or slow call, and for a sample of the other calls
//! (ADR 0060).
//!
//! Gateways and nodes keep a call's signalling spans in memory until the call ends. The leader of
//! the call's shard then collects the spans and exports them. Each process exports its other spans
//! itself (ADR 0114).

mod call_phases;
mod leg_spans;
mod trace_spans;

use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use api_types::TenantName;
use history::RecordStore;
use mtls::GrpcChannelPool;
use proto::v1::{
    AttemptStage, CallOutcome, CallRecord, CallSpan, CallSpanKind, Record, SipTraceRequest, record,
};
use telemetry::ServiceInstance;
use tokio::{
    sync::Notify,
    time::{sleep, timeout},
};

use crate::{
    cluster_members::ClusterMembers,
    core::CompletedCommand,
    monotonic_clock::now_us,
    resource_limits::{self, ResourceLimit},
    sip_trace_relay::query_all_nodes,
};

/// Maximum number of commands and routing decisions that are buffered for call traces. They take at
/// most 50 MB.
const EVENTS_MAX: usize = 400_000;
/// Maximum active calls whose sampling decision is tracked.
const CALLS_MAX: usize = 200_000;
/// Maximum ended calls that wait for their trace to be exported.
const ENDED_MAX: usize = 20_000;
/// Maximum number of calls in one request that collects trace spans from the gateways. Their export
/// stays below the 4 MiB that a collector accepts by default.
const CALLS_PER_REQUEST_MAX: usize = 500;
/// Interval at which the traces of ended calls are exported.
const EXPORT_INTERVAL: Duration = Duration::from_secs(1);
/// How long after a call's end its trace is exported, in microseconds, so that its final SIP
/// messages are included.
const EXPORT_DELAY_US: u64 = 1_000_000;
/// Maximum time that a stopping node spends exporting pending traces.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// Buffers trace data until each call ends. Clones share the buffer, and nothing is stored if
/// tracing is disabled.
#[derive(Clone, Default)]
pub struct CallTraceBuffer(Option<Arc<SharedTraceState>>);

#[derive(Default)]
struct SharedTraceState {
    state: Mutex<TraceBufferState>,
    /// Signals that the node is stopping.
    stopping: Notify,
    /// Signals that the final export round has finished.
    finished: Notify,
}

#[derive(Default)]
struct TraceBufferState {
    /// This node's trace events, by call ID.
    events: BTreeMap<u64, Vec<CallTraceEvent>>,
    /// The total number of buffered trace events of all calls, which is limited to `EVENTS_MAX`.
    event_count: usize,
    oldest: VecDeque<u64>,
    /// Active calls whose `OfferCall` command or campaign attempt this node committed.
    calls: BTreeMap<u64, TracedCall>,
    ended: VecDeque<PendingCallTrace>,
    stopping: bool,
}

struct TracedCall {
    shard: u32,
    sampled: bool,
    /// True for a campaign's attempt, where a busy or unanswered phone is an ordinary outcome.
    is_attempt: bool,
}

/// A command or routing decision that this node processed for a call.
#[derive(Clone, Copy)]
enum CallTraceEvent {
    /// A committed command, and the time in Unix microseconds at which the shard actor finished
    /// processing it.
    Command(CompletedCommand, u64),
    Decision {
        call: u64,
        at_us: u64,
        candidates: u32,
    },
}

/// An ended call whose trace has not been exported yet.
#[derive(Debug, Clone)]
struct PendingCallTrace {
    at_us: u64,
    shard: u32,
    tenant: TenantName,
    call: CallRecord,
    /// The call's stored events, which are read just before the export.
    events: Vec<Record>,
}

impl CallTraceBuffer {
    /// Creates a buffer with tracing enabled.
    #[must_use]
    pub fn enabled() -> Self {
        Self(Some(Arc::default()))
    }

    fn lock(&self) -> Option<MutexGuard<'_, TraceBufferState>> {
        self.0.as_ref().map(|shared| shared.state.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Buffers trace events for the commands and records that this node has just applied as Raft
    /// leader. Each record comes with its shard.
    ///
    /// `follower_shards` lists the shards in which this node has become a follower. Their active
    /// calls are no longer tracked.
    pub(crate) fn record_burst<'a>(
        &self,
        completed: &[CompletedCommand],
        records: impl Iterator<Item = (u32, &'a Record)>,
        follower_shards: &[u32],
        now_us: u64,
    ) {
        let Some(mut state) = self.lock() else { return };
        if !follower_shards.is_empty() {
            state.calls.retain(|_, traced| !follower_shards.contains(&traced.shard));
        }
        for completed in completed {
            state.record_command(*completed, now_us);
        }
        for (shard, record) in records {
            match &record.kind {
                Some(record::Kind::Call(call)) => {
                    state.ended(now_us, shard, TenantName::new(&record.tenant), call)
                }
                Some(record::Kind::Sound(leg)) if leg.sound.is_some_and(|it| it.is_poor()) => {
                    state.calls.get_mut(&leg.call).into_iter().for_each(|it| it.sampled = true);
                }
                Some(record::Kind::CampaignAttempt(attempt))
                    if attempt.stage() != AttemptStage::Ended =>
                {
                    let sampled = telemetry::samples_call(attempt.attempt);
                    state.track(attempt.attempt, TracedCall { shard, sampled, is_attempt: true });
                }
                Some(record::Kind::Decision(decision)) => {
                    state.push_event(CallTraceEvent::Decision {
                        call: decision.call,
                        at_us: record.at_ms * 1_000,
                        candidates: decision.candidates_total,
                    })
                }
                _ => {}
            }
        }
    }

    /// Removes and returns this node's spans for these calls.
    pub(crate) fn take_spans(&self, calls: &[u64]) -> Vec<CallSpan> {
        let Some(mut state) = self.lock() else { return Vec::new() };
        // The events can be removed, because each call's spans are requested only once.
        calls
            .iter()
            .flat_map(|call| state.remove_events(*call))
            .map(|event| event.build_span())
            .collect()
    }

    /// Exports the pending traces of ended calls at shutdown, waiting at most `SHUTDOWN_TIMEOUT`.
    /// They would otherwise be lost, because only this node has them queued.
    pub(crate) async fn finish(&self) {
        let Some(shared) = &self.0 else { return };
        if let Some(mut state) = self.lock() {
            state.stopping = true;
        }
        shared.stopping.notify_one();
        let _ = timeout(SHUTDOWN_TIMEOUT, shared.finished.notified()).await;
    }

    /// Returns whether any ended call is ready for export.
    fn is_any_due(&self, now_us: u64) -> bool {
        self.lock().is_some_and(|state| state.is_any_due(now_us))
    }

    /// Takes the ended calls whose export delay has passed off the queue. Returns those that should
    /// be traced, and discards the trace events of the others.
    fn take_due(&self, now_us: u64) -> Vec<PendingCallTrace> {
        let Some(mut state) = self.lock() else { return Vec::new() };
        let mut due = Vec::new();
        while due.len() < CALLS_PER_REQUEST_MAX
            && state.is_any_due(now_us)
            && let Some(ended) = state.ended.pop_front()
        {
            if state.should_keep(&ended.call) {
                due.push(ended);
            } else {
                state.remove_events(ended.call.call);
            }
        }
        due
    }
}

impl TraceBufferState {
    fn is_any_due(&self, now_us: u64) -> bool {
        self.ended
            .front()
            .is_some_and(|ended| self.stopping || ended.at_us + EXPORT_DELAY_US <= now_us)
    }

    fn push_event(&mut self, event: CallTraceEvent) {
        let call = event.call();
        // Many calls have only one event on this node, so allocate room for just one.
        let call_events = self.events.entry(call).or_insert_with(|| Vec::with_capacity(1));
        if call_events.is_empty() {
            self.oldest.push_back(call);
        }
        call_events.push(event);
        self.event_count += 1;
        while self.event_count > EVENTS_MAX
            && let Some(oldest) = self.oldest.pop_front()
        {
            self.remove_events(oldest);
        }
        if self.oldest.len() > 2 * self.events.len() + CALLS_MAX {
            self.oldest.retain(|call| self.events.contains_key(call));
        }
    }

    /// Removes and returns a call's events.
    fn remove_events(&mut self, call: u64) -> Vec<CallTraceEvent> {
        let event = self.events.remove(&call).unwrap_or_default();
        self.event_count -= event.len();
        event
    }

    fn track(&mut self, call: u64, traced: TracedCall) {
        if self.calls.len() < CALLS_MAX {
            self.calls.entry(call).or_insert(traced);
        }
    }

    fn record_command(&mut self, completed: CompletedCommand, finished_us: u64) {
        if completed.command == "offer_call" && completed.rejection.is_none() {
            let traced = TracedCall { shard: completed.shard, sampled: false, is_attempt: false };
            self.track(completed.call, traced);
        }

        if let Some(traced) = self.calls.get_mut(&completed.call) {
            let took_us = completed.until_us.saturating_sub(completed.from_us);
            traced.sampled |= took_us >= telemetry::SLOW_MS * 1_000
                || completed.is_failover
                || (completed.sampled && !traced.is_attempt);
        }
        self.push_event(CallTraceEvent::Command(completed, finished_us));
    }

    fn ended(&mut self, now_us: u64, shard: u32, tenant: TenantName<&str>, call: &CallRecord) {
        if self.ended.len() == ENDED_MAX {
            self.calls.remove(&call.call);
            return resource_limits::reached(ResourceLimit::Traces);
        }
        self.ended.push_back(PendingCallTrace {
            at_us: now_us,
            shard,
            tenant: tenant.into_owned(),
            call: call.clone(),
            events: Vec::new(),
        });
    }

    /// Returns whether an ended call's trace should be exported. The decision is made just before
    /// the export, because a failure may not show until the call's last leg ends.
    fn should_keep(&mut self, call: &CallRecord) -> bool {
        // Always export the trace of a call whose arrival this node did not see, because that call
        // went through a Raft leader change.
        let traced = self.calls.remove(&call.call);
        traced.is_none_or(|traced| traced.sampled || has_failed(call, traced.is_attempt))
    }
}

/// Returns whether a call counts as an error. A campaign's attempt that nobody answers has the
/// outcome `refused` too, but is none.
fn has_failed(call: &CallRecord, is_attempt: bool) -> bool {
    call.outcome() == CallOutcome::Failed
        || call.drop_cause != 0
        || (call.outcome() == CallOutcome::Refused && !is_attempt)
}

impl CallTraceEvent {
    const fn call(&self) -> u64 {
        match self {
            Self::Command(completed, _) => completed.call,
            Self::Decision { call, .. } => *call,
        }
    }

    fn build_span(&self) -> CallSpan {
        match *self {
            Self::Command(completed, finished_us) => CallSpan {
                call: completed.call,
                what: "commit".to_owned(),
                kind: CallSpanKind::Asked.into(),
                from_us: completed.from_us,
                until_us: finished_us,
                parent: completed.id,
                fault: completed
                    .rejection
                    .map(|code| code.as_str_name().to_owned())
                    .unwrap_or_default(),
                command: completed.command.to_owned(),
                is_parent_exported: completed.is_parent_exported,
                is_failover: completed.is_failover,
                ..CallSpan::default()
            },
            Self::Decision { call, at_us, candidates } => CallSpan {
                call,
                what: "decide".to_owned(),
                from_us: at_us,
                until_us: at_us,
                candidates,
                ..CallSpan::default()
            },
        }
    }
}

/// The background task that collects the spans of ended calls from all processes and exports their
/// traces.
pub(crate) struct CallTraceExporter {
    pub(crate) traces: CallTraceBuffer,
    pub(crate) exporter: telemetry::TraceExporter,
    pub(crate) records: RecordStore,
    pub(crate) members: ClusterMembers,
    pub(crate) channels: GrpcChannelPool,
}

impl CallTraceExporter {
    /// Exports the traces of ended calls until the node stops.
    pub(crate) async fn run(mut self) {
        let Some(shared) = self.traces.0.clone() else { return };
        loop {
            tokio::select! {
                () = sleep(EXPORT_INTERVAL) => {}
                () = shared.stopping.notified() => {}
            }
            while self.traces.is_any_due(now_us()) {
                let ended = self.traces.take_due(now_us());
                if !ended.is_empty() {
                    let reported = self
                        .collect_spans(ended.iter().map(|ended| ended.call.call).collect())
                        .await;
                    let ended = read_events(self.records.clone(), ended).await;
                    let spans =
                        trace_spans::build_spans(self.exporter.local_process(), &ended, reported);
                    self.exporter.export(spans).await;
                }
            }
            if self.traces.lock().is_some_and(|state| state.stopping) {
                shared.finished.notify_one();
            }
        }
    }

    /// Collects the spans of these calls from every node and gateway.
    async fn collect_spans(&self, calls: Vec<u64>) -> Vec<(ServiceInstance, Vec<CallSpan>)> {
        let request = SipTraceRequest { calls, ..SipTraceRequest::default() };
        let mut reported = Vec::new();
        for (node, reply) in query_all_nodes(&self.members, &self.channels, request).await {
            reported.push((ServiceInstance::node(node).with_version(reply.version), reply.deeds));
            reported.extend(reply.gateways.into_iter().map(|gateway_reply| {
                let gateway = ServiceInstance::gateway(gateway_reply.gateway);
                (gateway.with_version(gateway_reply.version), gateway_reply.deeds)
            }));
        }
        reported
    }
}

/// Adds each call's events from this node's disk. If they cannot be read, the trace shows only what
/// the CDR contains.
async fn read_events(
    records: RecordStore,
    mut ended: Vec<PendingCallTrace>,
) -> Vec<PendingCallTrace> {
    let read = tokio::task::spawn_blocking(move || {
        for trace in &mut ended {
            match records.call_records(trace.shard, trace.tenant.wire_name(), trace.call.call) {
                Ok(events) => trace.events = events,
                Err(error) => tracing::warn!(%error, "cannot read a call's events for its trace"),
            }
        }
        ended
    });
    read.await.unwrap_or_default()
}
