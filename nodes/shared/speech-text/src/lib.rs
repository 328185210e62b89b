//! Processes the text that a speech-to-text (STT) engine returns, without I/O.
//!
//! - IVR flows use [`hints`] and [`interpret`] to turn an utterance into an intent, digits, a slot
//!   value or a command.
//! - With an embeddings service, an [`IntentClassifier`] adds the [`Meaning`] of an utterance.
//! - A [`ReplyIndex`] finds the saved replies for a request.
//! - Transcripts use [`is_hallucination`] and [`redact`].
//! - Summaries are checked with [`MentionedNumbers`].
//! - Search and categories use [`index_terms`], [`SearchQuery`] and [`contains_phrase`].
//!
//! Each language with a file in `languages` has yes and no, commands, number words and negation.
//! English, German and Russian also have stemming. In other languages, words match only as they are
//! written or with small errors. A language is an ISO 639-1 code with an optional region, and an
//! empty code means English.

mod choices;
mod commands;
mod hallucinations;
mod hint_list;
mod intent_decision;
mod intent_matching;
mod language;
mod meaning;
mod mentioned_numbers;
mod negation;
mod number_words;
mod recognition;
mod redaction;
mod repetition;
mod search;
mod similarity;
pub mod slots;
mod spoken_digits;
mod stemming;
mod tokenizer;
mod vocabulary;
mod yes_no;

pub use hallucinations::is_hallucination;
pub use hint_list::{expects_one_digit, hints};
pub use meaning::{Embedding, IntentClassifier, Meaning, ReplyIndex, ReplyQuestions};
pub use mentioned_numbers::MentionedNumbers;
pub use recognition::{Heard, interpret, interpret_heard, match_sentence, meaning_input};
pub use redaction::{KeptNumbers, REDACTED, Utterance, redact, redact_digits};
pub use search::{Hyphen, QueryError, SearchQuery, Spelling, contains_phrase, index_terms};
