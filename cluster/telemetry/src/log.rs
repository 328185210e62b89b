//! Sets up logging to stderr, filtered by `CORDBOARD_LOG`. While tracing is on, a line that belongs
//! to a trace has the field `trace_id`.
//!
//! The lines pass through a [`LogQueue`], so a process must call [`flush_log`] before it exits.

use std::{
    fmt,
    io::{self, Write},
    sync::OnceLock,
    thread,
};

use clap::ValueEnum;
use spans::{Span, SpanContext};
use tracing::{
    Event, Level, Metadata, Subscriber,
    field::{Field, Visit},
};
use tracing_subscriber::{
    EnvFilter,
    fmt::{FmtContext, FormatEvent, FormatFields, MakeWriter, format::Writer},
    registry::LookupSpan,
    util::SubscriberInitExt as _,
};

use crate::log_queue::LogQueue;

static QUEUE: LogQueue = LogQueue::new();
/// True once a thread writes [`QUEUE`] to stderr. Commands that do not log have no such thread.
static HAS_WRITER: OnceLock<bool> = OnceLock::new();

/// The format of log lines.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum LogFormat {
    /// Human-readable text.
    #[default]
    Text,
    /// One JSON object per line, for log collectors.
    Json,
}

/// Writes to stderr through the queue. Each write is one line.
#[derive(Clone, Copy)]
struct QueuedStderr {
    is_error: bool,
}

/// Adds `trace_id` to the lines of another formatter.
struct WithTraceId<F>(F, LogFormat);

/// Finds the call ID in an event's field `call`.
struct CallField(Option<u64>);

/// Initializes logging. An existing subscriber is kept, for example when a test runs several nodes
/// in one process.
pub fn init_log(format: LogFormat) {
    // Hide raft-engine's warnings by default, because it reports a broken log batch whenever the
    // process was killed. The `cluster` crate checks the log file first and logs an accurate
    // message. html5ever would log a warning for each misplaced element of an e-mail.
    let filter = EnvFilter::try_from_env("CORDBOARD_LOG")
        .unwrap_or_else(|_| EnvFilter::new("info,raft_engine=error,html5ever=off"));
    let _ = build_subscriber(format, filter, QueuedStderr { is_error: false }).try_init();

    HAS_WRITER.get_or_init(|| {
        let write = || QUEUE.write_to(io::stderr(), report_loss);
        thread::Builder::new().name("log".to_owned()).spawn::<_, ()>(write).is_ok()
    });
}

/// Prints a message like `eprintln!`, but after the queued log lines and without blocking.
pub fn print_error(message: fmt::Arguments<'_>) {
    let _ = QueuedStderr { is_error: true }.write_all(format!("{message}\n").as_bytes());
}

/// Waits until the queued lines have been written. It gives up after a second if stderr is blocked.
pub fn flush_log() {
    QUEUE.flush();
}

/// Counts the lines that have not reached stderr.
pub(crate) fn dropped_lines() -> u64 {
    QUEUE.dropped()
}

fn report_loss(dropped: u64) {
    tracing::warn!(
        dropped,
        "dropped log lines because standard error did not take them; check the log collector"
    );
}

impl MakeWriter<'_> for QueuedStderr {
    type Writer = Self;

    fn make_writer(&self) -> Self {
        *self
    }

    fn make_writer_for(&self, metadata: &Metadata<'_>) -> Self {
        Self { is_error: *metadata.level() == Level::ERROR }
    }
}

impl Write for QueuedStderr {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        if HAS_WRITER.get() != Some(&true) {
            return io::stderr().write(line);
        }
        QUEUE.push(line, self.is_error);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn build_subscriber<W>(
    format: LogFormat,
    filter: EnvFilter,
    writer: W,
) -> Box<dyn Subscriber + Send + Sync>
where
    W: for<'a> MakeWriter<'a> + Send + Sync + 'static,
{
    let log =
        tracing_subscriber::fmt().with_env_filter(filter).with_ansi(false).with_writer(writer);
    match format {
        LogFormat::Text => Box::new(log.map_event_format(|it| WithTraceId(it, format)).finish()),
        LogFormat::Json => {
            let json =
                log.json().flatten_event(true).with_current_span(false).with_span_list(false);
            Box::new(json.map_event_format(|it| WithTraceId(it, format)).finish())
        }
    }
}

impl<S, N, F> FormatEvent<S, N> for WithTraceId<F>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
    F: FormatEvent<S, N>,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let Some(trace_id) = trace_id_of(event) else {
            return self.0.format_event(context, writer, event);
        };

        let mut line = String::new();
        self.0.format_event(context, Writer::new(&mut line), event)?;
        let line = line.trim_end();
        match self.1 {
            LogFormat::Text => writeln!(writer, "{line} trace_id={trace_id:032x}"),
            LogFormat::Json => {
                let fields = line.strip_suffix('}').unwrap_or(line);
                writeln!(writer, r#"{fields},"trace_id":"{trace_id:032x}"}}"#)
            }
        }
    }
}

/// Returns the trace ID of the call that an event names, or else that of the current span.
fn trace_id_of(event: &Event<'_>) -> Option<u128> {
    if !spans::is_enabled() {
        return None;
    }
    let mut call = CallField(None);
    event.record(&mut call);

    let of_call = call.0.map(|call| SpanContext::of_call(call, true));
    of_call.or_else(|| Span::current().context()).map(|context| context.trace_id)
}

impl Visit for CallField {
    fn record_str(&mut self, field: &Field, value: &str) {
        if field.name() == "call" {
            self.0 = u64::from_str_radix(value, 16).ok();
        }
    }

    fn record_debug(&mut self, _: &Field, _: &dyn fmt::Debug) {}
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use super::*;

    #[derive(Clone, Default)]
    struct CapturedLog(Arc<Mutex<Vec<u8>>>);

    impl Write for CapturedLog {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().expect("the mutex is not poisoned").write(bytes)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn capture_log(format: LogFormat) -> String {
        capture(format, || {
            tracing::info!(node = "n1", "it \"serves\"\nnow");
            tracing::debug!("of no interest");
        })
    }

    fn capture(format: LogFormat, write: impl FnOnce()) -> String {
        let output = CapturedLog::default();
        let writer = output.clone();
        let log = build_subscriber(format, EnvFilter::new("info"), move || writer.clone());
        tracing::subscriber::with_default(log, write);
        let bytes = output.0.lock().expect("the mutex is not poisoned").clone();
        String::from_utf8(bytes).expect("the output is valid UTF-8")
    }

    #[test]
    fn json_log_line_is_flat_object() {
        let output = capture_log(LogFormat::Json);
        assert_eq!(output.lines().count(), 1, "{output}");
        let line: serde_json::Value =
            serde_json::from_str(&output).expect("the log line is valid JSON");
        assert_eq!((&line["message"], &line["node"]), (&"it \"serves\"\nnow".into(), &"n1".into()));
        assert_eq!(
            (&line["level"], &line["target"]),
            (&"INFO".into(), &"telemetry::log::tests".into())
        );
        assert!(line["timestamp"].as_str().is_some_and(|time| time.ends_with('Z')), "{output}");
    }

    #[tokio::test]
    async fn lines_about_a_call_have_its_trace_id() {
        let sampler = spans::TraceSampler::from_env(&|_| None).expect("the sampler is enabled");
        spans::enable(spans::TracerConfig { sampler, queue_max: 0, propagates_http: true });
        let trace_id = spans::trace_id(0xab);

        let named =
            capture(LogFormat::Text, || tracing::warn!(call = "00000000000000ab", "failed"));
        assert!(named.ends_with(&format!(" trace_id={trace_id}\n")), "{named}");
        assert!(!named.contains('\u{1b}'), "{named}");

        let span = Span::of_call(0xab, "lookup", spans::TraceSpanKind::Internal);
        let scoped = span.scope(async { capture_log(LogFormat::Json) }).await;
        let line: serde_json::Value = serde_json::from_str(&scoped).expect("the line is JSON");
        assert_eq!(line["trace_id"], trace_id.as_str());
        assert!(!capture_log(LogFormat::Json).contains("trace_id"));
    }

    #[test]
    fn text_log_has_no_ansi_colours() {
        let output = capture_log(LogFormat::Text);
        assert!(
            output.contains(" INFO ")
                && output.contains("node=\"n1\"")
                && !output.contains('\u{1b}'),
            "{output}"
        );
    }
}
