//! Tries each speech-to-text engine for `cordctl doctor`, and for the worker's readiness.

use audio::SAMPLE_RATE_HZ;
use futures::future::join_all;
use health::{
    DependencyKind,
    checks::{Check, try_dependency},
};
use proto::v1::{CheckResult, CheckStatus};
use tokio::time::Instant;

use super::{
    Backend, EncodedRequest, IntentEmbeddings, SttEngine, SttError, SttPriority, SttRequest,
    Transport,
};

const KIND: DependencyKind = DependencyKind::SpeechToText;
const SLOW_REMEDY: &str = "Give the engine more CPU or a smaller model, or IVR flows will not understand \
                           callers in time. If it was still loading its model, run the checks again.";

impl SttEngine {
    /// Tries each engine separately, because a working fallback would hide a broken primary engine.
    pub(crate) async fn check(&self) -> Vec<CheckResult> {
        let backends = [&self.0.primary].into_iter().chain(&self.0.fallback);
        join_all(backends.map(|backend| self.check_backend(backend))).await
    }

    /// Tries the engine with this name. One that only refuses the audio is working.
    pub(crate) async fn probe(&self, name: &str) -> Result<(), String> {
        let fallback = self.0.fallback.as_ref().filter(|backend| backend.name == name);
        match send_silence(fallback.unwrap_or(&self.0.primary)).await {
            Err(error) if !error.concerns_only_request() => Err(error.to_string()),
            _ => Ok(()),
        }
    }

    async fn check_backend(&self, backend: &Backend) -> CheckResult {
        let started = Instant::now();
        let attempt = async {
            send_silence(backend).await.map_err(|error| error.to_string())?;
            Ok(format!("transcribed a second of audio in {} ms", started.elapsed().as_millis()))
        };
        let mut result = try_dependency(KIND, Box::pin(attempt)).await;

        if result.status() == CheckStatus::Ok && started.elapsed() > self.0.live_timeout {
            result = Check::Dependency(KIND).warning(&result.message, SLOW_REMEDY);
        }
        CheckResult { target: backend.name.to_owned(), ..result }
    }
}

impl IntentEmbeddings {
    pub(crate) async fn check(&self) -> CheckResult {
        let attempt = async {
            self.embed(&["test".to_owned()]).await.map_err(|error| format!("{error:#}"))?;
            Ok("fetched the embedding of a word".to_owned())
        };
        let result = try_dependency(KIND, Box::pin(attempt)).await;
        CheckResult { target: "embeddings".to_owned(), ..result }
    }
}

/// Sends one second of silence. The request bypasses the tenants' shares and the metrics.
async fn send_silence(backend: &Backend) -> Result<(), SttError> {
    let request = EncodedRequest::new(SttRequest {
        samples: &vec![0; SAMPLE_RATE_HZ as usize],
        language: "",
        hints: "",
        priority: SttPriority::Live,
    });
    let transcript = match &backend.transport {
        Transport::Http(engine) => engine.transcribe(&request).await,
        Transport::Command(engine) => engine.transcribe(&request).await,
    };
    transcript.map(drop)
}
