//! A span in progress, and the current span of a Tokio task.

use std::{
    error::Error,
    fmt::Display,
    iter::successors,
    sync::{Arc, Mutex, PoisonError},
    time::SystemTime,
};

use crate::{
    ERROR_TYPE, SpanAttributeValue, SpanContext, TraceSpan, TraceSpanKind, tracer::Tracer,
};

/// Maximum length of an error message in characters.
const ERROR_CHARS_MAX: usize = 500;

tokio::task_local! {
    static CURRENT: Span;
}

/// A handle of a span in progress. The span ends when its last handle is dropped, and is exported if
/// its trace is sampled or if it has failed. The default value records nothing.
#[derive(Clone, Debug, Default)]
pub struct Span(Option<Arc<ActiveSpan>>);

#[derive(Debug)]
struct ActiveSpan {
    context: SpanContext,
    /// `None` once the span has been discarded.
    data: Mutex<Option<TraceSpan>>,
}

impl Span {
    /// Returns the span in whose [`scope`](Self::scope) the calling task runs.
    #[must_use]
    pub fn current() -> Self {
        CURRENT.try_with(Self::clone).unwrap_or_default()
    }

    /// Starts a child of the current span. Without a current span it records nothing, so that polling
    /// and health checks produce no traces.
    #[must_use]
    pub fn child(name: impl Display, kind: TraceSpanKind) -> Self {
        let parent = Self::current().context();
        parent.map(|parent| Self::start(parent, &name, kind)).unwrap_or_default()
    }

    /// Starts a child of the current span, or a new trace if there is none.
    #[must_use]
    pub fn child_or_root(name: impl Display, kind: TraceSpanKind) -> Self {
        let Some(tracer) = Tracer::get() else { return Self::default() };
        let parent = Self::current().context().unwrap_or_else(|| {
            let (high, low) = (tracer.next_id(), tracer.next_id());
            let trace_id = (u128::from(high) << 64) | u128::from(low);
            SpanContext { trace_id, span_id: 0, is_sampled: tracer.config.sampler.samples(low) }
        });
        Self::start(parent, &name, kind)
    }

    /// Starts a child of another process's span.
    #[must_use]
    pub fn remote_child(parent: SpanContext, name: impl Display, kind: TraceSpanKind) -> Self {
        let Some(tracer) = Tracer::get() else { return Self::default() };
        let is_sampled = tracer.config.sampler.samples_child_of(parent);
        Self::start(SpanContext { is_sampled, ..parent }, &name, kind)
    }

    /// Starts a span in a call's trace. If the current span is in that trace too, it becomes the
    /// parent. Otherwise the call's root span does, and the new span links to the current one.
    ///
    /// Work for no call, whose `call` is 0, is traced like [`child_or_root`](Self::child_or_root).
    #[must_use]
    pub fn of_call(call: u64, name: impl Display, kind: TraceSpanKind) -> Self {
        let Some(tracer) = Tracer::get() else { return Self::default() };
        if call == 0 {
            return Self::child_or_root(name, kind);
        }

        let root = SpanContext::of_call(call, tracer.config.sampler.samples(call));
        let current = Self::current().context();
        let parent = current.filter(|it| it.trace_id == root.trace_id).unwrap_or(root);
        let span = Self::start(parent, &name, kind);
        span.set("cordboard.call", format!("{call:016x}"));
        if let Some(cause) = current.filter(|it| it.trace_id != root.trace_id) {
            span.link(cause);
        }
        span
    }

    /// Runs `work` with this as its current span. Tasks that it spawns do not inherit that.
    pub fn scope<F: Future>(&self, work: F) -> impl Future<Output = F::Output> + use<F> {
        CURRENT.scope(self.clone(), work)
    }

    /// Calls `work` with this as its current span.
    pub fn in_scope<T>(&self, work: impl FnOnce() -> T) -> T {
        CURRENT.sync_scope(self.clone(), work)
    }

    /// Returns the span's IDs, or `None` if it records nothing.
    #[must_use]
    pub fn context(&self) -> Option<SpanContext> {
        self.0.as_ref().map(|span| span.context)
    }

    /// Returns the `traceparent` with which another process continues the trace.
    #[must_use]
    pub fn traceparent(&self) -> Option<String> {
        self.context().as_ref().map(SpanContext::to_string)
    }

    /// Sets an attribute. Empty text is left out.
    pub fn set(&self, key: &'static str, value: impl Into<SpanAttributeValue>) {
        self.update(|span| {
            let value = value.into();
            span.attributes.retain(|(known, _)| *known != key);
            if !matches!(&value, SpanAttributeValue::Text(text) if text.is_empty()) {
                span.attributes.push((key, value));
            }
        });
    }

    /// Links the span to one in another trace.
    pub fn link(&self, other: SpanContext) {
        self.update(|span| span.links.push(other));
    }

    /// Marks the span as failed. `error_type` is one of a few fixed words, such as `timeout`.
    pub fn fail(&self, error_type: &str, message: impl Display) {
        self.set(ERROR_TYPE, error_type);
        self.update(|span| {
            span.error = message.to_string().chars().take(ERROR_CHARS_MAX).collect();
            if span.error.is_empty() {
                error_type.clone_into(&mut span.error);
            }
        });
    }

    /// Marks the span as failed with the innermost cause of a client library's error, such as
    /// "connection refused". The error's own message is left out, because it may quote a URL.
    pub fn fail_with_cause(&self, error_type: &str, error: &(dyn Error + 'static)) {
        match successors(error.source(), |cause| (*cause).source()).last() {
            Some(cause) => self.fail(error_type, cause),
            None => self.fail(error_type, ""),
        }
    }

    /// Prevents the span's export.
    pub fn discard(&self) {
        if let Some(span) = &self.0 {
            *span.data.lock().unwrap_or_else(PoisonError::into_inner) = None;
        }
    }

    /// Changes the span's data, unless it records nothing.
    pub(crate) fn update(&self, change: impl FnOnce(&mut TraceSpan)) {
        let Some(span) = &self.0 else { return };
        if let Some(data) = span.data.lock().unwrap_or_else(PoisonError::into_inner).as_mut() {
            change(data);
        }
    }

    /// Starts a child of `parent`, or a root span if the parent's span ID is 0.
    fn start(parent: SpanContext, name: &dyn Display, kind: TraceSpanKind) -> Self {
        let Some(tracer) = Tracer::get() else { return Self::default() };
        let context = SpanContext { span_id: tracer.next_id(), ..parent };
        let data = TraceSpan {
            name: name.to_string(),
            kind,
            id: context.span_id,
            parent: parent.span_id,
            start_us: now_us(),
            ..TraceSpan::default()
        };
        Self(Some(Arc::new(ActiveSpan { context, data: Mutex::new(Some(data)) })))
    }
}

impl Drop for ActiveSpan {
    fn drop(&mut self) {
        let data = self.data.get_mut().unwrap_or_else(PoisonError::into_inner).take();
        if let (Some(tracer), Some(data)) = (Tracer::get(), data)
            && (self.context.is_sampled || !data.error.is_empty())
        {
            tracer.push(self.context.trace_id, TraceSpan { end_us: now_us(), ..data });
        }
    }
}

fn now_us() -> u64 {
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    u64::try_from(now.as_micros()).unwrap_or(u64::MAX)
}
