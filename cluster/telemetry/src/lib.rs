//! Telemetry for a process: logging, OpenTelemetry traces, resource usage metrics and the health
//! server. A telemetry failure never prevents the process from starting.

mod certificate_metrics;
mod counter_totals;
mod grpc_spans;
mod health_server;
mod log;
mod log_queue;
mod otlp_client;
mod process_metrics;
mod release;
mod span_export;
mod trace_exporter;

pub use certificate_metrics::CertificateMetrics;
pub use counter_totals::raise_counter;
pub use grpc_spans::{set_rpc_response, set_rpc_result, start_rpc_client, start_rpc_server};
pub use health_server::{HealthEndpointSource, serve_health};
pub use log::{LogFormat, flush_log, init_log, print_error};
pub use process_metrics::ProcessMetrics;
pub use release::{release, set_release};
pub use span_export::SpanExport;
pub use spans::{
    SLOW_MS, Span, SpanAttributeValue, SpanContext, TRACEPARENT, TraceSampler, TraceSpan,
    TraceSpanKind, command_span_id, is_enabled as is_tracing, samples_call, trace_id, traceparent,
};
pub use trace_exporter::{ServiceInstance, TraceExporter};
