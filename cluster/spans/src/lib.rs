//! Records OpenTelemetry spans (ADR 0114). The crate `telemetry` exports them.
//!
//! A call's trace ID is derived from the call ID, so [`Span::of_call`] joins that trace in any
//! process and at any time. [`Span::scope`] makes a span the parent of those that a future starts.
//! Until [`enable`] is called, a [`Span`] is an empty value that allocates nothing.
//!
//! Names, attributes and error messages must not contain personal data.

mod context;
mod http_spans;
mod sampling;
mod span;
mod span_data;
#[cfg(test)]
mod tests;
mod tracer;

pub use context::{SpanContext, TRACEPARENT, command_span_id, splitmix64, trace_id, traceparent};
pub use sampling::{SLOW_MS, TraceSampler};
pub use span::Span;
pub use span_data::{ERROR_TYPE, SpanAttributeValue, TraceSpan, TraceSpanKind};
pub use tracer::{TracerConfig, enable, is_enabled, samples_call, take_dropped, take_finished};
