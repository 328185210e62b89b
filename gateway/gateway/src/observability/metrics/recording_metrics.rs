//! Call recording metrics: uploads, the spool and dropped audio.

use std::sync::{Mutex, MutexGuard, PoisonError, atomic::AtomicU64};

use prometheus_client::{
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};
use proto::v1::{RecordingGap, RecordingGapCause};

use super::Labels;

const CAUSES: [(RecordingGapCause, &str); 3] = [
    (RecordingGapCause::SpoolFull, "spool_full"),
    (RecordingGapCause::NoKey, "no_key"),
    (RecordingGapCause::NotCaptured, "not_captured"),
];

/// The audio that was dropped during one incident, summed over all recordings.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct DroppedAudio {
    pub(crate) from_ms: u64,
    pub(crate) until_ms: u64,
    pub(crate) total_ms: u64,
}

#[derive(Default)]
pub(crate) struct RecordingMetrics {
    pub(crate) active: Gauge,
    pub(crate) legs_without_store: Counter,
    pub(crate) chunks_uploaded: Counter,
    pub(crate) objects_written: Counter,
    pub(crate) chunks_spooled: Counter,
    pub(crate) upload_errors: Counter,
    pub(crate) spool_bytes: Gauge,
    pub(crate) spool_limit_bytes: Gauge,
    pub(crate) spool_left_seconds: Gauge<f64, AtomicU64>,
    dropped_seconds: Family<Labels, Counter<f64, AtomicU64>>,
    dropped: Mutex<Option<DroppedAudio>>,
}

impl RecordingMetrics {
    pub(super) fn new(registry: &mut Registry) -> Self {
        let metrics = Self::default();
        for (name, help, gauge) in [
            ("recordings", "Calls that are being recorded", &metrics.active),
            (
                "recording_spool_bytes",
                "Disk space used by recorded audio that waits for the recording store",
                &metrics.spool_bytes,
            ),
            (
                "recording_spool_limit_bytes",
                "Size limit of the recording spool, or 0 without a recording store",
                &metrics.spool_limit_bytes,
            ),
        ] {
            registry.register(name, help, gauge.clone());
        }
        for (name, help, counter) in [
            (
                "recordings_without_store",
                "Leg orders to record a call that were ignored because `--recording-store` is not set",
                &metrics.legs_without_store,
            ),
            (
                "recording_chunks_uploaded",
                "Chunks of recorded audio that were written to the recording store",
                &metrics.chunks_uploaded,
            ),
            (
                "recording_objects_written",
                "Objects that were written to the recording store: shared objects, slice keys and single chunks",
                &metrics.objects_written,
            ),
            (
                "recording_chunks_spooled",
                "Chunks of recorded audio that were spooled because the recording store failed or was too slow",
                &metrics.chunks_spooled,
            ),
            (
                "recording_upload_errors",
                "Writes to the recording store that failed",
                &metrics.upload_errors,
            ),
        ] {
            registry.register(name, help, counter.clone());
        }

        let help = "Time for which the recording spool could take all recorded audio at the current rate. It is \
                    infinite while nothing is recorded";
        metrics.spool_left_seconds.set(f64::INFINITY);
        registry.register("recording_spool_left_seconds", help, metrics.spool_left_seconds.clone());

        let help = "Recorded audio that was lost, by the `cause` label. The cause `spool_full` means that neither \
                    the recording store nor the spool took it, `no_key` means that the tenant had no recording key, \
                    and `not_captured` means that the gateway was stalled or could not keep up";
        registry.register("recording_dropped_seconds", help, metrics.dropped_seconds.clone());
        for (_, label) in CAUSES {
            metrics.dropped_seconds.get_or_create(&[("cause", label)]).inc_by(0.0);
        }
        metrics
    }

    /// Returns the current incident, which the spool's reporter ends.
    pub(crate) fn dropped(&self) -> MutexGuard<'_, Option<DroppedAudio>> {
        self.dropped.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn add_dropped(&self, gap: &RecordingGap) {
        let &RecordingGap { from_ms, until_ms, .. } = gap;
        if from_ms < until_ms {
            let mut dropped = self.dropped();
            let dropped = dropped.get_or_insert(DroppedAudio { from_ms, until_ms, total_ms: 0 });
            dropped.until_ms = dropped.until_ms.max(until_ms);
            dropped.total_ms += until_ms - from_ms;
        }

        if let Some((_, label)) = CAUSES.into_iter().find(|(cause, _)| *cause == gap.cause()) {
            let seconds = gap.until_ms.saturating_sub(gap.from_ms) as f64 / 1_000.0;
            self.dropped_seconds.get_or_create(&[("cause", label)]).inc_by(seconds);
        }
    }
}
