//! Evaluates the part of TraceQL that the dashboards use: `{ A && B } | select(C, D)`. Anything else
//! is an error, so that no query passes unchecked.

use anyhow::{Context as _, bail};
use opentelemetry_proto::tonic::trace::v1::span::SpanKind;
use tests::servers::otlp_receiver::ReceivedTraceSpan;

/// A parsed query.
#[derive(Debug)]
pub(super) struct TraceQuery {
    conditions: Vec<Condition>,
    /// The fields that the table shows.
    columns: Vec<Field>,
}

#[derive(Debug)]
enum Condition {
    Equals(Field, String),
    IsSet(Field),
    LongerThan { ms: u64 },
    IsError,
    IsClient,
}

#[derive(Debug)]
enum Field {
    Name,
    StatusMessage,
    Attribute(String),
}

/// A span that matches, as a row of the table.
#[derive(Debug)]
pub(super) struct SpanRow {
    /// The ID of the trace to which the row links.
    pub(super) trace: String,
    pub(super) columns: Vec<Option<String>>,
}

impl TraceQuery {
    pub(super) fn parse(query: &str) -> anyhow::Result<Self> {
        let (filter, columns) = match query.split_once(" | ") {
            Some((filter, select)) => {
                let columns = between(select, "select(", ")")?.split(", ");
                (filter, columns.map(Field::parse).collect::<anyhow::Result<_>>()?)
            }
            None => (query, Vec::new()),
        };

        let conditions = between(filter, "{ ", " }")?.split(" && ").map(Condition::parse);
        Ok(Self { conditions: conditions.collect::<anyhow::Result<_>>()?, columns })
    }

    pub(super) fn rows(&self, spans: &[ReceivedTraceSpan]) -> Vec<SpanRow> {
        let matching = spans.iter().filter(|span| self.conditions.iter().all(|it| it.holds(span)));
        let row = |span: &ReceivedTraceSpan| SpanRow {
            trace: span.trace.clone(),
            columns: self.columns.iter().map(|it| it.value(span).map(str::to_owned)).collect(),
        };
        matching.map(row).collect()
    }
}

impl Condition {
    fn parse(text: &str) -> anyhow::Result<Self> {
        let words: Vec<&str> = text.splitn(3, ' ').collect();
        Ok(match words[..] {
            ["status", "=", "error"] => Self::IsError,
            ["kind", "=", "client"] => Self::IsClient,
            ["duration", ">", limit] => Self::LongerThan { ms: between(limit, "", "ms")?.parse()? },
            [field, "!=", "nil"] => Self::IsSet(Field::parse(field)?),
            [field, "=", value] => {
                Self::Equals(Field::parse(field)?, between(value, "\"", "\"")?.to_owned())
            }
            _ => bail!("the condition {text:?} is not supported"),
        })
    }

    fn holds(&self, span: &ReceivedTraceSpan) -> bool {
        let (start_ns, end_ns) = span.time_range_ns;
        match self {
            Self::Equals(field, value) => field.value(span) == Some(value.as_str()),
            Self::IsSet(field) => field.value(span).is_some(),
            Self::LongerThan { ms } => end_ns.saturating_sub(start_ns) > ms * 1_000_000,
            Self::IsError => span.error,
            Self::IsClient => span.kind == SpanKind::Client,
        }
    }
}

impl Field {
    fn parse(text: &str) -> anyhow::Result<Self> {
        Ok(match text {
            "name" => Self::Name,
            "statusMessage" => Self::StatusMessage,
            "resource.service.instance.id" => Self::Attribute("service.instance.id".to_owned()),
            _ => Self::Attribute(between(text, "span.", "")?.to_owned()),
        })
    }

    fn value<'a>(&self, span: &'a ReceivedTraceSpan) -> Option<&'a str> {
        let value = match self {
            Self::Name => span.name.as_str(),
            Self::StatusMessage => span.message.as_str(),
            Self::Attribute(name) => span.attribute(name)?,
        };
        (!value.is_empty()).then_some(value)
    }
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> anyhow::Result<&'a str> {
    let inside = text.strip_prefix(start).and_then(|rest| rest.strip_suffix(end));
    inside.with_context(|| format!("{text:?} does not have the form {start}...{end}"))
}
