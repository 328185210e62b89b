//! Records the health of the dependencies that the executor uses directly, and reports the worker's
//! observations to the nodes.

use std::time::Duration;

use audio::AudioClip;
use health::{DependencyKind, HealthTracker};
use proto::v1::{SpeechTask, TaskFailure, WorkerMessage, worker_message::Kind};
use speech::tts::{TtsEngine, TtsError};
use tokio::sync::mpsc;

use super::{TaskExecutor, temporary, unsupported};

/// The time after which a cancelled request shows that the voicemail store does not answer.
const UNANSWERED_THRESHOLD: Duration = Duration::from_secs(8);

/// Sends the worker's observations to a node, until the stream ends.
pub(super) async fn send_reports(health: HealthTracker, node: mpsc::Sender<WorkerMessage>) {
    loop {
        let next_report = health.next_report_due();
        let kind = Some(Kind::Dependencies(health.report()));
        if node.send(WorkerMessage { kind }).await.is_err() {
            return;
        }
        next_report.await;
    }
}

impl TaskExecutor {
    pub(super) async fn synthesize(&self, task: &SpeechTask) -> Result<AudioClip, TaskFailure> {
        let engine = self.tts.as_ref().ok_or_else(|| unsupported("text-to-speech"))?;
        let result = engine.synthesize(&task.text, &task.language).await;

        let dependency = DependencyKind::TextToSpeech.single();
        match result.as_ref().map_err(|error| engine_failure(engine, error)) {
            Ok(_) => self.metrics.health.record_success(dependency),
            Err(Some(error)) => self.metrics.health.record_failure(dependency, &error),
            Err(None) => {}
        }
        result.map_err(temporary)
    }

    /// Runs a request to the voicemail store.
    pub(super) async fn use_voicemail_store<T>(
        &self,
        request: impl Future<Output = Result<T, object_store::Error>>,
    ) -> Result<T, TaskFailure> {
        let (health, store) = (&self.metrics.health, DependencyKind::VoicemailStore.single());
        let timeout_guard = health.watch_timeout(store.clone(), UNANSWERED_THRESHOLD);
        let result = request.await.map_err(|error| mtls::describe_transport_error(&error));
        timeout_guard.finish();

        match &result {
            Ok(_) => health.record_success(store),
            Err(error) => health.record_failure(store, error),
        }
        result.map_err(temporary)
    }
}

/// Describes a failure of the engine itself, or returns `None` if the text or its language may be
/// the cause. The engine's own message is left out, because it may quote a caller's name.
pub(super) fn engine_failure(engine: &TtsEngine, error: &TtsError) -> Option<String> {
    match (error, engine) {
        (TtsError::Start { .. } | TtsError::Timeout | TtsError::InvalidAudio(_), _) => {
            Some(error.to_string())
        }
        (TtsError::Failed(reason), TtsEngine::Http { .. }) => {
            // The reason is a connection error, or an HTTP status with the service's message.
            let cause = reason.split(':').next().unwrap_or_default();
            let is_refusal = cause.starts_with("400") || cause.starts_with("422");
            (!is_refusal).then(|| TtsError::Failed(cause.to_owned()).to_string())
        }
        // The built-in engine fails in this way for a language that it does not know.
        (TtsError::Failed(_), TtsEngine::Espeak) => None,
        (TtsError::Failed(_), _) => Some("the text-to-speech command failed".to_owned()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_language_is_no_failure_of_the_engine() {
        let unknown_voice = TtsError::Failed("the voice does not exist".to_owned());
        assert_eq!(engine_failure(&TtsEngine::Espeak, &unknown_voice), None);
        assert_eq!(engine_failure(&TtsEngine::Espeak, &TtsError::NoVoice("xx".to_owned())), None);
        assert!(engine_failure(&TtsEngine::Espeak, &TtsError::Timeout).is_some());
    }
}
