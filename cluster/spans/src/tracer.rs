//! The tracing settings of this process, and its queue of finished spans.

use std::{
    collections::VecDeque,
    hash::{BuildHasher as _, RandomState},
    sync::{
        Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

use crate::{TraceSampler, TraceSpan, splitmix64};

static TRACER: OnceLock<Tracer> = OnceLock::new();

/// The tracing settings of a process.
#[derive(Clone, Copy, Debug)]
pub struct TracerConfig {
    /// Decides which traces are exported although nothing failed.
    pub sampler: TraceSampler,
    /// Maximum number of finished spans that wait for export. Further ones are dropped.
    pub queue_max: usize,
    /// Whether `traceparent` is read from HTTP requests, and sent with them.
    pub propagates_http: bool,
}

pub(crate) struct Tracer {
    pub(crate) config: TracerConfig,
    /// The finished spans with their trace IDs, oldest first.
    finished: Mutex<VecDeque<(u128, TraceSpan)>>,
    dropped: AtomicU64,
    /// A counter with a random start, from which IDs are generated.
    last_id: AtomicU64,
}

impl Tracer {
    /// Returns the tracer, or `None` if tracing is off.
    pub(crate) fn get() -> Option<&'static Self> {
        TRACER.get()
    }

    /// Returns a pseudo-random ID. It is never 0, which is not a valid ID.
    pub(crate) fn next_id(&self) -> u64 {
        splitmix64(self.last_id.fetch_add(1, Relaxed)).max(1)
    }

    pub(crate) fn push(&self, trace_id: u128, span: TraceSpan) {
        let mut finished = self.finished();
        if finished.len() < self.config.queue_max {
            finished.push_back((trace_id, span));
        } else {
            self.dropped.fetch_add(1, Relaxed);
        }
    }

    fn finished(&self) -> MutexGuard<'_, VecDeque<(u128, TraceSpan)>> {
        self.finished.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Turns tracing on for the rest of the process's life. A second call changes nothing.
pub fn enable(config: TracerConfig) {
    TRACER.get_or_init(|| Tracer {
        config,
        finished: Mutex::default(),
        dropped: AtomicU64::new(0),
        // The standard library seeds its hashers from the operating system.
        last_id: AtomicU64::new(RandomState::new().hash_one(0_u8)),
    });
}

/// Returns whether tracing is on, so that callers can skip work that only a span needs.
#[must_use]
pub fn is_enabled() -> bool {
    Tracer::get().is_some()
}

/// Returns whether tracing is on and this process's sampler selects a call.
#[must_use]
pub fn samples_call(call: u64) -> bool {
    Tracer::get().is_some_and(|tracer| tracer.config.sampler.samples(call))
}

/// Removes and returns up to `count_max` of the oldest finished spans, each with its trace ID.
#[must_use]
pub fn take_finished(count_max: usize) -> Vec<(u128, TraceSpan)> {
    let Some(tracer) = Tracer::get() else { return Vec::new() };
    let mut finished = tracer.finished();
    let count = finished.len().min(count_max);
    finished.drain(..count).collect()
}

/// Returns the number of spans that a full queue has dropped since the previous call.
#[must_use]
pub fn take_dropped() -> u64 {
    Tracer::get().map_or(0, |tracer| tracer.dropped.swap(0, Relaxed))
}
