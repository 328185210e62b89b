//! The `recognize` task, which transcribes a caller's utterance and matches it with a grammar.

use proto::v1::{RecognitionResult, RecognizeRequest, TaskFailure, task_failure::Reason};

use super::{SttEngine, SttPriority, SttRequest};

impl SttEngine {
    pub(crate) async fn recognize(
        &self,
        request: RecognizeRequest,
    ) -> Result<RecognitionResult, TaskFailure> {
        let grammar = request.grammar.unwrap_or_default();
        let pairs = request.samples.as_chunks::<2>().0;
        let samples: Vec<_> = pairs.iter().map(|pair| i16::from_le_bytes(*pair)).collect();
        if let Some(embeddings) = &self.0.embeddings {
            embeddings.prefetch(&grammar);
        }
        let hints = speech_text::hints(&grammar);
        let heard = self.transcribe(SttRequest {
            samples: &samples,
            language: &grammar.language,
            hints: &hints,
            priority: SttPriority::Live,
        });
        let heard = heard.await.map_err(|error| TaskFailure {
            reason: Some(Reason::Temporary(error.to_string())),
            detail: error.to_string(),
        })?;
        // Matching a large grammar takes too long for a thread that serves other live tasks.
        let matching = move || {
            let heard =
                speech_text::Heard { text: &heard.text, is_doubtful: heard.is_doubtful(&grammar) };
            (speech_text::interpret_heard(&grammar, heard), grammar)
        };
        let matched = tokio::task::spawn_blocking(matching).await;
        let (mut result, grammar) =
            matched.map_err(|_| Reason::Permanent("matching the utterance failed".into()))?;
        if let Some(embeddings) = &self.0.embeddings {
            embeddings.suggest(&grammar, &mut result).await;
        }
        Ok(result)
    }
}
