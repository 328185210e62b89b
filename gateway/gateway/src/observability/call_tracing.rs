//! Decides which calls get an OpenTelemetry trace, and exports the traces of calls that the gateway
//! itself refuses. Traces of all other calls are built by a node after the call ends, from the SIP
//! messages that the gateways have buffered.

use std::{collections::BTreeMap, time::Duration};

use proto::v1::{Command, TraceContext, command::Kind};
use telemetry::{SLOW_MS, ServiceInstance, TraceExporter, TraceSampler, TraceSpan};
use tokio::{sync::mpsc, time::sleep};

/// Maximum number of OpenTelemetry spans of refused calls that wait for export. During a flood,
/// further calls get no trace.
const SPAN_QUEUE_MAX: usize = 1_000;
/// Interval between exports of OpenTelemetry spans.
const EXPORT_INTERVAL: Duration = Duration::from_secs(1);

/// The call ID and the span of a refused call.
pub(crate) type RefusalSpan = (u64, TraceSpan);

/// Sets up the export of traces for calls that the gateway refuses. Returns the sampler, a sender
/// for the spans to export, and a task that the caller must spawn. Returns `None` if tracing is
/// disabled. It must be called within a tokio runtime.
pub(crate) fn start_exporter(
    gateway: &str,
    otlp: Option<&str>,
) -> Option<(TraceSampler, mpsc::Sender<RefusalSpan>, impl Future<Output = ()> + use<>)> {
    let process = ServiceInstance::gateway(gateway);
    let mut traces = TraceExporter::open(process.clone(), otlp)?;
    let (refused, mut refusals) = mpsc::channel(SPAN_QUEUE_MAX);
    let sampler = traces.sampler();
    let export_task = async move {
        let mut batch = Vec::new();
        while refusals.recv_many(&mut batch, SPAN_QUEUE_MAX).await > 0 {
            traces.export(BTreeMap::from([(process.clone(), std::mem::take(&mut batch))])).await;
            sleep(EXPORT_INTERVAL).await;
        }
    };
    Some((sampler, refused, export_task))
}

/// Decides which calls get an OpenTelemetry trace. The inner sampler is `None` if tracing is
/// disabled.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CallTraceSampler(pub(crate) Option<TraceSampler>);

impl CallTraceSampler {
    /// Returns the W3C trace context to send with an `OfferCall` command, which submits a new call
    /// to the cluster. The context says whether the call is sampled. Returns `None` for other
    /// commands or if tracing is disabled.
    pub(crate) fn offer_context(self, command: &Command) -> Option<TraceContext> {
        let Some(Kind::OfferCall(offer)) = &command.kind else { return None };
        Some(TraceContext {
            traceparent: telemetry::traceparent(offer.call, self.0?.samples(offer.call)),
        })
    }

    /// Returns the command's call ID if the cluster answered so slowly that the call must be traced
    /// regardless of sampling.
    pub(crate) fn slow_call(self, command: &Command, took_ms: u64) -> Option<u64> {
        command
            .kind
            .as_ref()
            .and_then(Kind::call)
            .filter(|_| self.0.is_some() && took_ms >= SLOW_MS)
    }

    /// Returns the trace ID that links a call setup latency sample to the call's trace (a
    /// Prometheus exemplar). Returns `None` if the call is not traced.
    pub(crate) fn exemplar(self, command: &Command, took_ms: u64) -> Option<String> {
        let call = command.kind.as_ref().and_then(Kind::call)?;
        (self.0?.samples(call) || took_ms >= SLOW_MS).then(|| telemetry::trace_id(call))
    }
}
