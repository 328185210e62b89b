//! The contents of a span, as they are exported.

use crate::SpanContext;

/// The attribute that classifies a failed span's error.
pub const ERROR_TYPE: &str = "error.type";

/// A timed operation within a trace. It must not contain personal data.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TraceSpan {
    /// The operation's name.
    pub name: String,
    /// Whether this is an internal, server or client span.
    pub kind: TraceSpanKind,
    /// The span ID. Leave it at 0 if no other span needs to refer to this one, and the exporter
    /// will generate an ID.
    pub id: u64,
    /// The parent's span ID, or 0 for a root span.
    pub parent: u64,
    /// Start time in Unix microseconds.
    pub start_us: u64,
    /// End time in Unix microseconds.
    pub end_us: u64,
    /// The error message, or empty if the operation succeeded.
    pub error: String,
    /// The span's attributes.
    pub attributes: Vec<(&'static str, SpanAttributeValue)>,
    /// Related spans in other traces.
    pub links: Vec<SpanContext>,
}

/// The value of a span attribute.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SpanAttributeValue {
    /// A string value.
    Text(String),
    /// An integer value.
    Number(u64),
}

/// The OpenTelemetry kind of a span.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TraceSpanKind {
    /// An operation within one process.
    #[default]
    Internal,
    /// The handling of another process's request.
    Server,
    /// A request to another process.
    Client,
}

impl From<&str> for SpanAttributeValue {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

impl From<String> for SpanAttributeValue {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

impl From<u64> for SpanAttributeValue {
    fn from(number: u64) -> Self {
        Self::Number(number)
    }
}
