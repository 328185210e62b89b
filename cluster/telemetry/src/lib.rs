//! Telemetry for a process: logging, OpenTelemetry traces, resource usage metrics and the health
//! server. A telemetry failure never prevents the process from starting.

mod certificate_metrics;
mod counter_totals;
mod health_server;
mod log;
mod otlp_client;
mod process_metrics;
mod trace_exporter;
mod trace_sampling;

pub use certificate_metrics::CertificateMetrics;
pub use counter_totals::raise_counter;
pub use health_server::{HealthEndpointSource, serve_health};
pub use log::{LogFormat, init_log};
pub use process_metrics::ProcessMetrics;
pub use trace_exporter::{
    ServiceInstance, SpanAttributeValue, TraceExporter, TraceSpan, TraceSpanKind,
};
pub use trace_sampling::{
    SLOW_MS, TraceSampler, command_span_id, is_sampled, trace_id, traceparent,
};
