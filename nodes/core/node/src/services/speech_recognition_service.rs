//! The `SpeechRecognition` gRPC service, which passes a caller's utterance from a gateway to a worker
//! that has a speech-to-text (STT) engine.

use api_types::worker_tasks::Recognize;
use prost::Message as _;
use proto::v1::{
    RecognitionOutcome, RecognitionResult, RecognizeRequest,
    speech_recognition_server::SpeechRecognition,
};
use tonic::{Request, Response, Status};

use crate::task_dispatcher::{TaskDispatcher, WorkerTaskError};

/// Maximum size of the audio in bytes: 20 seconds of 16-bit samples.
const AUDIO_BYTES_MAX: usize = 20 * 2 * audio::SAMPLE_RATE_HZ as usize;
/// Maximum size of an encoded grammar in bytes.
const GRAMMAR_BYTES_MAX: usize = 1 << 20;

/// The implementation of the `SpeechRecognition` gRPC service.
pub(crate) struct SpeechRecognitionService {
    dispatcher: TaskDispatcher,
}

impl SpeechRecognitionService {
    pub(crate) const fn new(dispatcher: TaskDispatcher) -> Self {
        Self { dispatcher }
    }
}

#[async_macros::grpc_service]
impl SpeechRecognition for SpeechRecognitionService {
    async fn recognize(
        &self,
        request: Request<RecognizeRequest>,
    ) -> Result<Response<RecognitionResult>, Status> {
        let request = request.into_inner();
        validate(&request).map_err(Status::invalid_argument)?;

        match self.dispatcher.run(Recognize(request)).await {
            Ok(result) => Ok(Response::new(result)),
            Err(error @ (WorkerTaskError::NoWorker | WorkerTaskError::NotConfigured(_))) => {
                Err(Status::failed_precondition(error.to_string()))
            }
            // The gateway tries another node, where the tenant may have some of its share left.
            Err(WorkerTaskError::OverShare(refusal)) => {
                Err(Status::resource_exhausted(refusal.to_string()))
            }
            // This is a result and not an error, because another node would use the same engines,
            // and the utterance may be what stopped the worker. The worker has logged the cause.
            Err(error) => {
                tracing::debug!(?error, "speech recognition failed");
                let outcome = RecognitionOutcome::EngineFailed.into();
                Ok(Response::new(RecognitionResult { outcome, ..RecognitionResult::default() }))
            }
        }
    }
}

fn validate(request: &RecognizeRequest) -> Result<(), &'static str> {
    let audio_bytes = request.samples.len();
    if !(1..=AUDIO_BYTES_MAX).contains(&audio_bytes) || !audio_bytes.is_multiple_of(2) {
        return Err("samples must contain up to 20 seconds of 16-bit audio at 8 kHz");
    }
    match &request.grammar {
        None => Err("grammar is required"),
        Some(grammar) if grammar.encoded_len() > GRAMMAR_BYTES_MAX => {
            Err("grammar is larger than 1 MiB; use fewer phrases")
        }
        Some(_) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use prometheus_client::metrics::gauge::Gauge;
    use proto::v1::{SpeechGrammar, TaskPriority, WorkerCapability, WorkerHello};
    use tonic::Code;

    use super::*;

    async fn recognize(dispatcher: &TaskDispatcher, bytes: usize) -> Result<i32, Code> {
        let grammar = Some(SpeechGrammar::default());
        let request = Request::new(RecognizeRequest {
            samples: vec![0; bytes].into(),
            grammar,
            tenant_number: 1,
        });
        let result = SpeechRecognitionService::new(dispatcher.clone()).recognize(request).await;
        result.map(|reply| reply.into_inner().outcome).map_err(|status| status.code())
    }

    #[tokio::test(start_paused = true)]
    async fn bad_audio_and_missing_or_silent_engines_fail_in_time() {
        let dispatcher = TaskDispatcher::new(Gauge::default(), None);
        let started = tokio::time::Instant::now();
        for bytes in [0, 3, AUDIO_BYTES_MAX + 2] {
            assert_eq!(recognize(&dispatcher, bytes).await, Err(Code::InvalidArgument));
        }
        assert_eq!(recognize(&dispatcher, AUDIO_BYTES_MAX).await, Err(Code::FailedPrecondition));
        assert_eq!(started.elapsed(), Duration::ZERO);

        let _silent_worker = dispatcher.attach(&WorkerHello {
            priority: TaskPriority::Live.into(),
            capabilities: vec![WorkerCapability::Stt.into()],
            ..WorkerHello::default()
        });
        assert_eq!(recognize(&dispatcher, 2).await, Ok(RecognitionOutcome::EngineFailed.into()));
        assert!(started.elapsed() < Duration::from_secs(7));
    }
}
