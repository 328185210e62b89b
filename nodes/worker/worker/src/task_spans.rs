//! The spans of a worker's tasks. A node sends its span's context with each task that is traced.

use api_types::worker_tasks;
use history_db::Database;
use proto::v1::{
    LookupError, StoreHistoryTask, Task, TaskFailure, record::Kind, task_failure::Reason,
};
use telemetry::{Span, SpanContext, TraceSpanKind};

/// Starts the span of a task that continues a node's trace.
pub(crate) fn start(task: &Task) -> Span {
    let Some(parent) = SpanContext::parse(&task.traceparent) else { return Span::default() };
    let label = worker_tasks::properties(task.kind.as_ref()).label;
    let span = Span::remote_child(parent, format_args!("run {label}"), TraceSpanKind::Server);
    span.set("cordboard.task", label);
    span
}

/// Marks the current span as failed, unless a lookup has merely found nothing or lacked a value. Only
/// the failure's `detail` is free of personal data.
pub(crate) fn record_failure(failure: &TaskFailure) {
    let error_type = match &failure.reason {
        Some(Reason::Http(kind)) => match LookupError::try_from(*kind).unwrap_or_default() {
            LookupError::NotFound | LookupError::Incomplete => return,
            kind => kind.label(),
        },
        Some(Reason::Permanent(_)) => "permanent",
        Some(Reason::Temporary(_)) | None => "temporary",
    };
    Span::current().fail(error_type, &failure.detail);
}

/// Stores a batch of records. One transaction serves many calls, so a batch with CDRs has a trace of
/// its own, and each of those calls gets a span that links to it.
pub(crate) async fn store_history(
    database: &Database,
    task: &StoreHistoryTask,
) -> Result<String, history_db::Error> {
    let calls = || {
        task.records.iter().filter_map(|record| match &record.kind {
            Some(Kind::Call(call)) if !record.imported => Some(call.call),
            _ => None,
        })
    };
    if !telemetry::is_tracing() || calls().next().is_none() {
        return Box::pin(database.store(task)).await;
    }

    let batch = Span::child_or_root("history batch", TraceSpanKind::Internal);
    batch.set("cordboard.records", task.records.len() as u64);
    let of_call = |call| Span::of_call(call, "store history", TraceSpanKind::Internal);
    let call_spans: Vec<Span> = batch.in_scope(|| calls().map(of_call).collect());

    let result = batch.scope(Box::pin(database.store(task))).await;
    if let Err(error) = &result {
        batch.fail("database", error);
    }
    // A batch is repeated until it is stored, and only that attempt belongs in the calls' traces.
    if result.as_ref() != Ok(&task.cursor) {
        call_spans.iter().for_each(Span::discard);
    }
    result
}
