//! Finds the saved replies and the disposition whose examples resemble what the customer has said.

use std::{sync::Arc, time::Duration};

use anyhow::{Context as _, anyhow};
use proto::v1::{Dialogue, DispositionExamples, GrammarIntent, ReplyQuestions, SpeechGrammar};
use speech_text::{REDACTED, ReplyIndex};
use tokio::{
    task::spawn_blocking,
    time::{Instant, timeout},
};

use crate::stt::IntentEmbeddings;

/// The time limit, which is shorter than the task's, so that the agent learns the cause.
const TIME_MAX: Duration = Duration::from_secs(8);
/// A suggestion stays while the customer says this many further things, such as "Okay".
const RECENT_REQUESTS: usize = 3;
/// The most texts that are compared with the dispositions. The reason for a contact comes early.
const DISPOSITION_TEXTS_MAX: usize = 40;
/// A longer request is also compared sentence by sentence.
const SHORT_REQUEST_CHARS: usize = 200;
const TEXTS_PER_REQUEST_MAX: usize = 12;
const TEXT_CHARS_MAX: usize = 1_000;

/// Returns the names of up to three replies to the customer's latest request that has any.
pub(super) async fn find_replies(
    service: &IntentEmbeddings,
    dialogue: &Dialogue,
    replies: Vec<ReplyQuestions>,
) -> anyhow::Result<Vec<String>> {
    let requests: Vec<_> = requests(dialogue).into_iter().rev().take(RECENT_REQUESTS).collect();
    let texts = requests.concat();
    if texts.is_empty() {
        return Ok(Vec::new());
    }

    let replies: Vec<_> = replies.into_iter().map(|it| (it.name, it.questions)).collect();
    let examples = ReplyIndex::texts(&replies, &dialogue.language);
    let fetching = async {
        tokio::try_join!(service.embed_examples(&examples), service.embed_all(&texts, |_, _| {}))
    };
    let (examples, embeddings) = timeout(TIME_MAX, Box::pin(fetching))
        .await
        .context("the embeddings service is too slow")??;
    service.check_language(&dialogue.language).map_err(|error| anyhow!(error.message))?;

    let searching = spawn_blocking(move || {
        let index = ReplyIndex::new(&replies, examples)?;
        let mut embeddings = embeddings.into_iter();
        let mut found = requests
            .iter()
            .map(|texts| index.search(&Vec::from_iter(embeddings.by_ref().take(texts.len()))));
        found.find(|names| !names.is_empty())
    });
    Ok(searching.await?.unwrap_or_default())
}

/// Returns the disposition that fits one of the customer's requests best, if any fits.
pub(super) async fn find_disposition(
    service: &Arc<IntentEmbeddings>,
    dialogue: &Dialogue,
    dispositions: &[DispositionExamples],
) -> anyhow::Result<Option<String>> {
    // A disposition may be called "no", which a menu would take for an answer.
    let intent = |(index, it): (usize, &DispositionExamples)| GrammarIntent {
        name: index.to_string(),
        phrases: it.examples.clone(),
    };
    let intents = dispositions.iter().enumerate().map(intent).collect();
    let grammar =
        SpeechGrammar { language: dialogue.language.clone(), intents, ..SpeechGrammar::default() };
    let texts: Vec<_> =
        requests(dialogue).into_iter().flatten().take(DISPOSITION_TEXTS_MAX).collect();
    let Some(menu) = service.prepare(&grammar).filter(|_| !texts.is_empty()) else {
        return Ok(None);
    };

    let deadline = Instant::now() + TIME_MAX;
    let meanings =
        Box::pin(service.score(menu, &grammar.language, texts, deadline, deadline)).await;
    let meanings = meanings.map_err(|error| anyhow!(error.message))?;
    let best =
        meanings.iter().rev().filter_map(|it| it.plausible_intent()).max_by_key(|it| it.score);
    Ok(best.and_then(|best| {
        Some(dispositions.get(best.intent.parse::<usize>().ok()?)?.disposition.clone())
    }))
}

/// Returns the texts to compare for each stretch in which only the customer spoke or wrote.
fn requests(dialogue: &Dialogue) -> Vec<Vec<String>> {
    let stretches = dialogue.turns.chunk_by(|one, next| one.is_agent == next.is_agent);
    let texts = stretches.filter(|turns| turns.iter().all(|turn| !turn.is_agent)).map(|turns| {
        let whole = Vec::from_iter(turns.iter().map(|turn| turn.text.as_str()))
            .join("\n")
            .replace(REDACTED, "");
        let has_parts = turns.len() > 1 || whole.chars().count() > SHORT_REQUEST_CHARS;
        let sentences = whole
            .split_inclusive(['.', '?', '!', '\n'])
            .filter(|it| has_parts && it.split_whitespace().count() > 3);
        let texts = [whole.as_str()]
            .into_iter()
            .chain(sentences)
            .filter(|it| it.contains(char::is_alphabetic));
        let one_line = |text: &str| {
            Vec::from_iter(text.split_whitespace()).join(" ").chars().take(TEXT_CHARS_MAX).collect()
        };
        texts.take(TEXTS_PER_REQUEST_MAX).map(one_line).collect::<Vec<String>>()
    });
    texts.filter(|texts| !texts.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use proto::v1::DialogueTurn;

    use super::*;

    #[test]
    fn request_is_all_that_the_customer_says_between_two_answers() {
        let turns = [
            (false, "Hello."),
            (false, "My card has not arrived."),
            (true, "Its number?"),
            (false, REDACTED),
            (true, "Thanks."),
            (false, "Okay."),
        ];
        let turns =
            turns.map(|(is_agent, text)| DialogueTurn { position: 0, is_agent, text: text.into() });
        let found = requests(&Dialogue { turns: turns.into(), ..Dialogue::default() });
        assert_eq!(
            found,
            [vec!["Hello. My card has not arrived.", "My card has not arrived."], vec!["Okay."]]
        );
    }
}
