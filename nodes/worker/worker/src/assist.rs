//! Suggests saved replies, dispositions and summaries for a dialogue (ADR 0182).
//!
//! A service receives only redacted text. The crate `history-db` runs the tasks that store results.

mod language_model;
mod matching;
mod summary_prompt;

use std::sync::Arc;

use api_types::worker_tasks::assist::Request;
use history_db::Database;
use proto::v1::{
    AssistResult, AssistTask, Dialogue, TaskFailure, assist_task::Operation, task_failure::Reason,
};
use speech_text::{KeptNumbers, Utterance, redact};
use tokio::task::spawn_blocking;

pub(crate) use self::language_model::LanguageModel;
pub use self::language_model::LanguageModelConfig;
use self::summary_prompt::Prompt;
use crate::{history_tasks::database_failure, stt::IntentEmbeddings};

/// The services with which a worker assists agents.
pub(crate) struct Assistant {
    pub(crate) embeddings: Option<Arc<IntentEmbeddings>>,
    pub(crate) model: Option<LanguageModel>,
}

impl Assistant {
    pub(crate) async fn run(
        &self,
        task: &AssistTask,
        database: Result<&Database, TaskFailure>,
    ) -> Result<AssistResult, TaskFailure> {
        let embeddings = || {
            self.embeddings
                .as_ref()
                .ok_or_else(|| failure("the worker has no --stt-embeddings-url"))
        };

        let result = match task.operation.clone().map(Request::from) {
            Some(Request::FindReplies(search, responder)) => {
                let dialogue = redacted(search.dialogue).await?;
                responder.reply(
                    matching::find_replies(embeddings()?, &dialogue, search.replies)
                        .await
                        .map_err(failure)?,
                )
            }
            Some(Request::FindDisposition(search, responder)) => {
                let dialogue = redacted(search.dialogue).await?;
                let found =
                    matching::find_disposition(embeddings()?, &dialogue, &search.dispositions)
                        .await;
                responder.reply(Vec::from_iter(found.map_err(failure)?))
            }
            Some(Request::Summarise(request, responder)) => {
                let model =
                    self.model.as_ref().ok_or_else(|| failure("the worker has no --llm-url"))?;
                let dialogue = redacted(request.dialogue).await?;
                let prompt = Prompt::new(&dialogue, &request.dispositions, &request.language);
                let answer = model.complete(&prompt).await.map_err(failure)?;
                let mut summary = prompt.parse(&answer).map_err(failure)?;
                let statements =
                    [&mut summary.reason, &mut summary.outcome, &mut summary.follow_up];
                remove_card_data(statements.into_iter().flatten().map(|it| &mut it.text));
                responder.reply(Some(summary))
            }
            Some(Request::ReviewSummary(mut review, _)) => {
                if let Some(it) = &mut review.request {
                    remove_card_data([&mut it.reason, &mut it.outcome, &mut it.follow_up]);
                }
                let task = AssistTask {
                    operation: Some(Operation::ReviewSummary(review)),
                    ..task.clone()
                };
                return database?.run_assist_task(&task).await.map_err(database_failure);
            }
            _ => return database?.run_assist_task(task).await.map_err(database_failure),
        };
        Ok(result.into_inner())
    }
}

/// Redacts a summary's fields together, because one can announce what the next one has.
fn remove_card_data<'a>(texts: impl IntoIterator<Item = &'a mut String>) {
    let texts = Vec::from_iter(texts);
    let statements = Vec::from_iter(texts.iter().map(|text| Utterance {
        is_agent: true,
        text,
        lacks_context: false,
    }));
    let redacted = redact(&statements, "", KeptNumbers { phone: true, order: true });
    texts.into_iter().zip(redacted).for_each(|(text, redacted)| *text = redacted);
}

/// Redacts messages by the rules for transcripts.
async fn redacted(dialogue: Option<Dialogue>) -> Result<Dialogue, TaskFailure> {
    let mut dialogue = dialogue.unwrap_or_default();
    if dialogue.is_redacted {
        return Ok(dialogue);
    }
    let redacting = spawn_blocking(move || {
        let kept =
            KeptNumbers { phone: dialogue.keep_phone_numbers, order: dialogue.keep_order_numbers };
        let turns = dialogue.turns.iter();
        let utterances = turns.map(|it| Utterance {
            is_agent: it.is_agent,
            text: &it.text,
            lacks_context: false,
        });
        let texts = redact(&Vec::from_iter(utterances), &dialogue.language, kept);
        dialogue.turns.iter_mut().zip(texts).for_each(|(turn, text)| turn.text = text);
        dialogue
    });
    redacting.await.map_err(|_| failure("the worker is stopping"))
}

/// The node shows the cause to the agent. It quotes neither the dialogue nor a service's response.
fn failure(cause: impl std::fmt::Display) -> TaskFailure {
    let detail = format!("{cause}");
    TaskFailure { reason: Some(Reason::Temporary(detail.clone())), detail }
}
