//! Judges from a worker's report whether it can do a kind of work.

use api_types::v1::{DependencyObservation, DependencyReport, WorkerCapability};

use crate::{
    DependencyKind::{
        self, LanguageModel, MasterKey, RecordingStore, Smtp, SpeechToText, TextToSpeech,
        VoicemailStore,
    },
    observation::is_failing,
    states::is_successful,
};

/// Whether one process can use a dependency. The best comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Usability {
    /// The latest use succeeded.
    Working,
    /// There has been no use, or none since a failure that is too old to rely on.
    Untried,
    /// The latest use failed.
    Failing,
}

impl Usability {
    /// Judges one dependency. `now_ms` is a time of the observation's clock.
    #[must_use]
    pub fn of(observation: &DependencyObservation, now_ms: u64) -> Self {
        if is_successful(observation) {
            Self::Working
        } else if is_failing(observation, now_ms) {
            Self::Failing
        } else {
            Self::Untried
        }
    }

    /// Judges all that a worker needs for a capability, except for the database, whose status the
    /// worker reports separately.
    #[must_use]
    pub fn for_capability(
        capability: WorkerCapability,
        report: &DependencyReport,
        now_ms: u64,
    ) -> Self {
        let of_kind = |kind: &DependencyKind| {
            let label = kind.declaration().label;
            let observations = report.observations.iter().filter(|it| it.kind == label);
            let mut all = observations.map(|it| Self::of(it, now_ms));
            match kind {
                // The worker's first report is still on its way.
                _ if report.at_ms == 0 => Some(Self::Untried),
                // Every key may be needed, but not one that no task has asked for in a long time.
                MasterKey => all.find(|it| *it == Self::Failing),
                // Of a primary and a fallback engine, one is enough.
                _ => all.min(),
            }
        };
        needed_kinds(capability).iter().filter_map(of_kind).max().unwrap_or(Self::Working)
    }
}

const fn needed_kinds(capability: WorkerCapability) -> &'static [DependencyKind] {
    match capability {
        WorkerCapability::Smtp => &[Smtp],
        WorkerCapability::Tts => &[TextToSpeech],
        WorkerCapability::ObjectStore => &[VoicemailStore],
        WorkerCapability::Recordings | WorkerCapability::SmsSpool => &[RecordingStore, MasterKey],
        WorkerCapability::LanguageModel => &[LanguageModel],
        WorkerCapability::Stt => &[SpeechToText],
        WorkerCapability::Transcription => &[SpeechToText, RecordingStore, MasterKey],
        WorkerCapability::Basic
        | WorkerCapability::Database
        | WorkerCapability::Doctor
        | WorkerCapability::Embeddings
        | WorkerCapability::PlainQueries => &[],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::HealthTracker;

    fn judge(tracker: &HealthTracker, capability: WorkerCapability, later_ms: u64) -> Usability {
        let report = tracker.report();
        Usability::for_capability(capability, &report, report.at_ms + later_ms)
    }

    #[test]
    fn failure_affects_exactly_the_work_that_needs_the_dependency() {
        use WorkerCapability as Work;
        let all = [Work::Basic, Work::Smtp, Work::Tts, Work::ObjectStore, Work::Database];
        let all = [&all[..], &[Work::Recordings, Work::Stt, Work::Transcription]].concat();
        for (kind, expected) in [
            (Smtp, &[Work::Smtp][..]),
            (TextToSpeech, &[Work::Tts]),
            (VoicemailStore, &[Work::ObjectStore]),
            (RecordingStore, &[Work::Recordings, Work::Transcription]),
            (MasterKey, &[Work::Recordings, Work::Transcription]),
            (SpeechToText, &[Work::Stt, Work::Transcription]),
        ] {
            let tracker = HealthTracker::default();
            let failing = |later_ms| {
                let is_failing = |it: &Work| judge(&tracker, *it, later_ms) == Usability::Failing;
                all.iter().copied().filter(is_failing).collect::<Vec<_>>()
            };

            tracker.record_failure(kind.single(), "refused");
            assert_eq!(failing(0), expected, "{kind:?}");
            assert!(failing(3_600_000).is_empty(), "an old failure of {kind:?} expires");
            tracker.record_success(kind.single());
            assert!(failing(0).is_empty(), "{kind:?}");
        }
    }

    #[test]
    fn one_engine_is_enough_but_every_master_key_is_needed() {
        let tracker = HealthTracker::default();
        tracker.declare(SpeechToText.named("fallback"));
        tracker.record_failure(SpeechToText.named("primary"), "refused");
        assert_eq!(judge(&tracker, WorkerCapability::Stt, 0), Usability::Untried);
        tracker.record_success(SpeechToText.named("fallback"));
        assert_eq!(judge(&tracker, WorkerCapability::Stt, 0), Usability::Working);

        tracker.record_success(MasterKey.named("own"));
        tracker.record_failure(MasterKey.named("needed"), "missing");
        assert_eq!(judge(&tracker, WorkerCapability::Recordings, 0), Usability::Failing);
        assert_eq!(judge(&tracker, WorkerCapability::Recordings, 3_600_000), Usability::Working);
    }
}
