//! The `recognize` task, which transcribes a caller's utterance and matches it with a grammar, and
//! the `match_sentences` task, which matches typed sentences in the same way.

use std::{sync::Arc, time::Duration};

use proto::v1::{
    MatchSentencesRequest, MatchSentencesResponse, MeaningStatus, RecognitionResult,
    RecognizeRequest, SpeechGrammar, TaskFailure, task_failure::Reason,
};
use speech_text::{Heard, Meaning, meaning_input};
use tokio::{task::spawn_blocking, time::Instant};

use super::{
    SttEngine, SttPriority, SttRequest, embeddings::IntentEmbeddings, menu_cache::CachedMenu,
};

/// The longest time by which the embedding of an utterance delays the caller.
const EMBEDDING_WAIT: Duration = Duration::from_secs(1);
/// Callers wait for a new or changed menu only this long after its training has begun. The training
/// runs while the first utterance is transcribed.
const TRAINING_WAIT: Duration = Duration::from_secs(3);
/// How long matching by meaning may outlast the engines' time limit. The node waits slightly longer.
const MEANING_OVERTIME: Duration = Duration::from_millis(400);
/// How long typed sentences wait for the training, and for their embeddings. The desk waits for the
/// IVR editor's test call only slightly longer.
const TYPED_WAIT: Duration = Duration::from_secs(2);
const TYPED_WAIT_PER_SENTENCE: Duration = Duration::from_millis(200);

impl SttEngine {
    pub(crate) async fn recognize(
        &self,
        request: RecognizeRequest,
    ) -> Result<RecognitionResult, TaskFailure> {
        let grammar = request.grammar.unwrap_or_default();
        let pairs = request.samples.as_chunks::<2>().0;
        let samples: Vec<_> = pairs.iter().map(|pair| i16::from_le_bytes(*pair)).collect();
        let deadline = Instant::now() + self.0.live_timeout + MEANING_OVERTIME;
        let menu = self.0.embeddings.as_ref().and_then(|it| Some((it, it.prepare(&grammar)?)));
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
        let meaning = match menu {
            Some((embeddings, menu)) => {
                Box::pin(live_meaning(embeddings, menu, &grammar, &heard.text, deadline)).await
            }
            None => None,
        };

        // Matching a large grammar takes too long for a thread that serves other live tasks.
        let matching = spawn_blocking(move || {
            let (text, is_doubtful) = (heard.text.as_str(), heard.is_doubtful(&grammar));
            let heard = Heard { text, is_doubtful, meaning: meaning.as_ref() };
            speech_text::interpret_heard(&grammar, heard)
        });
        matching.await.map_err(|_| matching_failed())
    }

    pub(crate) fn embeddings(&self) -> Option<Arc<IntentEmbeddings>> {
        self.0.embeddings.clone()
    }
}

impl IntentEmbeddings {
    pub(crate) async fn match_sentences(
        self: &Arc<Self>,
        request: MatchSentencesRequest,
    ) -> Result<MatchSentencesResponse, TaskFailure> {
        let (grammar, sentences) = (request.grammar.unwrap_or_default(), request.sentences);
        let inputs: Vec<_> = sentences.iter().map(|it| meaning_input(&grammar, it)).collect();
        let texts: Vec<String> = inputs.iter().flatten().cloned().collect();
        let meanings = match self.prepare(&grammar) {
            Some(menu) => {
                let trained_by = Instant::now() + TYPED_WAIT;
                let embedded_by = trained_by + TYPED_WAIT_PER_SENTENCE * texts.len() as u32;
                Box::pin(self.score(menu, &grammar.language, texts, trained_by, embedded_by)).await
            }
            None => Ok(Vec::new()),
        };

        let matching = spawn_blocking(move || {
            let mut scored = meanings.iter().flatten();
            let matches = sentences.iter().zip(&inputs).map(|(sentence, input)| {
                let meaning = match &meanings {
                    Ok(_) => Ok(input.as_ref().and_then(|_| scored.next())),
                    Err(error) => Err((error.status, error.message.as_str())),
                };
                speech_text::match_sentence(&grammar, sentence, meaning)
            });
            MatchSentencesResponse { matches: matches.collect() }
        });
        matching.await.map_err(|_| matching_failed())
    }
}

/// Returns the meaning of a caller's utterance, unless it is not needed or would come too late.
async fn live_meaning(
    embeddings: &IntentEmbeddings,
    menu: CachedMenu,
    grammar: &SpeechGrammar,
    text: &str,
    deadline: Instant,
) -> Option<Meaning> {
    let texts = vec![meaning_input(grammar, text)?];
    let trained_by = deadline.min(menu.started_at + TRAINING_WAIT);
    let embedded_by = deadline.min(Instant::now() + EMBEDDING_WAIT);
    match embeddings.score(menu, &grammar.language, texts, trained_by, embedded_by).await {
        Ok(mut meanings) => meanings.pop(),
        Err(error) if error.status == MeaningStatus::UnsupportedLanguage => None,
        Err(error) => {
            tracing::warn!(error = %error.message, "cannot match an utterance by meaning");
            None
        }
    }
}

fn matching_failed() -> TaskFailure {
    Reason::Permanent("matching the utterance failed".into()).into()
}

#[cfg(test)]
mod tests;
