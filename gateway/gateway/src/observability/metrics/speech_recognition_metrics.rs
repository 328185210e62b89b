//! Speech recognition metrics: outcomes and latency.

use std::time::Duration;

use prometheus_client::{
    metrics::{counter::Counter, histogram::Histogram},
    registry::{Registry, Unit},
};
use proto::v1::RecognitionOutcome;

const OUTCOMES: [&str; 5] = ["match", "uncertain", "no-match", "no-speech", "engine-failed"];
/// Histogram buckets from the pause that ends an utterance to beyond the time limit.
const LATENCY_SECONDS: [f64; 9] = [0.8, 1.0, 1.25, 1.5, 2.0, 3.0, 4.0, 6.0, 9.0];

pub(crate) struct SpeechRecognitionMetrics {
    outcomes: [Counter; OUTCOMES.len()],
    latency: Histogram,
}

impl SpeechRecognitionMetrics {
    pub(super) fn new(registry: &mut Registry) -> Self {
        let help = "Utterances of callers in IVR flows, by the `outcome` of speech recognition. The outcome \
                    `uncertain` means that the caller must confirm the match, and `no-speech` means that the \
                    engine heard no words. The outcome `engine-failed` means that no speech-to-text engine \
                    returned a result in time";
        let outcomes = super::counters(registry, "speech_recognitions", help, "outcome", &OUTCOMES);
        let latency = Histogram::new(LATENCY_SECONDS);
        let help = "Time from the end of a caller's speech to the recognition result. It includes the pause \
                    that ends the utterance, which is 0.7 seconds, or 1.5 seconds for a string of digits";
        registry.register_with_unit("speech_recognition", help, Unit::Seconds, latency.clone());
        Self { outcomes, latency }
    }

    pub(crate) fn record(&self, outcome: RecognitionOutcome, latency: Duration) {
        let [matched, uncertain, no_match, no_speech, failed] = &self.outcomes;
        let counter = match outcome {
            RecognitionOutcome::Match => matched,
            RecognitionOutcome::Uncertain => uncertain,
            RecognitionOutcome::NoMatch => no_match,
            RecognitionOutcome::NoSpeech => no_speech,
            RecognitionOutcome::EngineFailed | RecognitionOutcome::Unspecified => failed,
        };
        counter.inc();
        self.latency.observe(latency.as_secs_f64());
    }
}
