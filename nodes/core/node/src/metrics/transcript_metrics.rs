//! Metrics about the transcription of recordings and voicemail.

use prometheus_client::{
    metrics::{counter::Counter, gauge::Gauge},
    registry::Registry,
};

use super::gauge_value;

/// The state of the transcription queue, as the leader of shard 0 sees it.
#[derive(Debug, Clone, Default)]
pub struct TranscriptMetrics {
    backlog: Gauge,
    delay: Gauge,
    /// Transcripts that were completed.
    pub completed: Counter,
    /// Attempts to transcribe that failed.
    pub failures: Counter,
}

impl TranscriptMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        registry.register(
            "transcript_backlog",
            "Recordings and voicemails that wait to be transcribed. Only the leader of shard 0 \
             reports this metric, and only once it has seen a worker with an STT engine",
            self.backlog.clone(),
        );
        registry.register(
            "transcript_delay_seconds",
            "How long the oldest transcript in the backlog has waited",
            self.delay.clone(),
        );
        registry.register(
            "transcripts_completed",
            "Recordings and voicemails that have been transcribed",
            self.completed.clone(),
        );
        registry.register(
            "transcript_failures",
            "Failed attempts to transcribe a recording or a voicemail",
            self.failures.clone(),
        );
    }

    /// Reports how many transcripts are due, and how long the oldest has waited.
    pub fn set_backlog(&self, transcripts: u64, delay_ms: u64) {
        self.backlog.set(gauge_value(transcripts));
        self.delay.set(gauge_value(delay_ms / 1_000));
    }
}
