//! Exports the spans that this process records, in batches.

use std::time::Duration;

use spans::TracerConfig;
use tokio::{
    sync::oneshot,
    task::JoinHandle,
    time::{sleep, timeout},
};

use crate::{
    ServiceInstance, TraceExporter,
    trace_exporter::{EnvLookup, process_env},
};

/// Maximum time that a stopping process spends exporting its last spans.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// The background task that exports this process's spans. It is empty if tracing is off.
#[derive(Debug)]
pub struct SpanExport(Option<(oneshot::Sender<()>, JoinHandle<()>)>);

/// The settings of OpenTelemetry's batch span processor, from the `OTEL_BSP_*` variables.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct BatchSettings {
    delay: Duration,
    queue_max: usize,
    batch_max: usize,
}

impl SpanExport {
    /// Turns tracing on for this process if it is configured, and starts the export on the current
    /// Tokio runtime.
    #[must_use]
    pub fn start(process: ServiceInstance, otlp: Option<&str>) -> Self {
        let Some(exporter) = TraceExporter::open(process, otlp) else { return Self(None) };
        let settings = BatchSettings::from_env(&process_env);
        spans::enable(TracerConfig {
            sampler: exporter.sampler(),
            queue_max: settings.queue_max,
            propagates_http: uses_trace_context(&process_env),
        });

        let (stop, stopped) = oneshot::channel();
        Self(Some((stop, tokio::spawn(export_until_stopped(exporter, settings, stopped)))))
    }

    /// Exports the spans that are still queued, and ends the task.
    pub async fn finish(self) {
        if let Some((stop, task)) = self.0 {
            drop(stop);
            let _ = timeout(SHUTDOWN_TIMEOUT, task).await;
        }
    }
}

impl BatchSettings {
    fn from_env(env: EnvLookup<'_>) -> Self {
        let number = |name: &str, default: usize| {
            let value = env(name).and_then(|value| value.trim().parse::<usize>().ok());
            value.filter(|value| *value > 0).unwrap_or(default)
        };
        Self {
            delay: Duration::from_millis(number("OTEL_BSP_SCHEDULE_DELAY", 1_000) as u64),
            queue_max: number("OTEL_BSP_MAX_QUEUE_SIZE", 20_000),
            batch_max: number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", 512),
        }
    }
}

/// Returns whether `OTEL_PROPAGATORS` permits W3C Trace Context, the only format that is supported.
fn uses_trace_context(env: EnvLookup<'_>) -> bool {
    env("OTEL_PROPAGATORS").is_none_or(|names| {
        names.split(',').any(|name| name.trim().eq_ignore_ascii_case("tracecontext"))
    })
}

async fn export_until_stopped(
    mut exporter: TraceExporter,
    settings: BatchSettings,
    mut stopped: oneshot::Receiver<()>,
) {
    let mut is_stopping = false;
    while !is_stopping {
        is_stopping = tokio::select! {
            () = sleep(settings.delay) => false,
            _ = &mut stopped => true,
        };

        // During an outage, one batch is retried and the queue fills up behind it.
        let mut has_more = true;
        while has_more {
            let batch = spans::take_finished(settings.batch_max);
            has_more = batch.len() == settings.batch_max;
            if !batch.is_empty() {
                exporter.export_own(batch).await;
            }
        }

        let dropped = spans::take_dropped();
        if dropped > 0 {
            tracing::warn!(
                dropped,
                "dropped spans because the export queue was full; check the OTLP collector, \
                 sample fewer traces or raise OTEL_BSP_MAX_QUEUE_SIZE"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn standard_variables_configure_batches_and_propagation() {
        let env = |name: &str| match name {
            "OTEL_BSP_SCHEDULE_DELAY" => Some("250".to_owned()),
            "OTEL_BSP_MAX_QUEUE_SIZE" => Some("many".to_owned()),
            _ => Some("0".to_owned()),
        };
        let delay = Duration::from_millis(250);
        assert_eq!(
            BatchSettings::from_env(&env),
            BatchSettings { delay, ..BatchSettings::from_env(&|_| None) }
        );

        assert!(uses_trace_context(&|_| None));
        assert!(uses_trace_context(&|_| Some("baggage, tracecontext".to_owned())));
        assert!(!uses_trace_context(&|_| Some("none".to_owned())));
    }
}
