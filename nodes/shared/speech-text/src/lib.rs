//! Processes the text that a speech-to-text (STT) engine returns, without I/O.
//!
//! - IVR flows use [`hints`] and [`interpret`] to turn an utterance into an intent or digits.
//! - Transcripts use [`is_hallucination`] and [`redact`].
//! - Search and categories use [`index_terms`], [`SearchQuery`] and [`contains_phrase`].
//!
//! English, German and Russian have stemming, number words and negation. In other languages, words
//! match only as they are written or with small errors. A language is an ISO 639-1 code with an
//! optional region, and an empty code means English.

mod hallucinations;
mod hint_list;
mod intent_matching;
mod language;
mod negation;
mod number_words;
mod recognition;
mod redaction;
mod search;
mod similarity;
pub mod slots;
mod spoken_digits;
mod stemming;
mod tokenizer;
mod yes_no;

pub use hallucinations::is_hallucination;
pub use hint_list::hints;
pub use recognition::interpret;
pub use redaction::{KeptNumbers, REDACTED, Utterance, redact, redact_digits};
pub use search::{QueryError, SearchQuery, contains_phrase, index_terms};
