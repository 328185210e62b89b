//! Search terms, queries and highlights for the full-text search of transcripts.

mod query_syntax;
mod spellings;

use std::collections::BTreeSet;

pub use self::spellings::{Hyphen, Spelling};
use self::spellings::{Speller, is_hyphenated};
use crate::{
    language::Language,
    stemming::stem,
    tokenizer::{Word, words},
};

const MAX_QUERY_CHARS: usize = 500;
const MAX_QUERY_WORDS: usize = 32;

/// A parsed query: words and quoted phrases that must occur or must not occur.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SearchQuery {
    required: Vec<Vec<Spelling>>,
    excluded: Vec<Spelling>,
}

/// Why a query is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum QueryError {
    /// The query has no letters or digits.
    #[error("the query has no words; enter at least one word to search for")]
    Empty,
    /// The query has too many characters or words.
    #[error(
        "the query is too long; use at most {MAX_QUERY_WORDS} words and {MAX_QUERY_CHARS} characters"
    )]
    TooLong,
    /// The query has an odd number of quotation marks.
    #[error("the query has an unclosed quotation mark; put one at each end of the phrase")]
    UnclosedQuote,
    /// Every word and phrase has a minus sign.
    #[error("the query only excludes words; add a word to search for, as in: cancel -appointment")]
    OnlyExclusions,
    /// `OR` lacks a word on one side, or has an exclusion there.
    #[error(
        "OR needs a space and a word or phrase without a minus sign on each side, as in: cancel OR refund"
    )]
    MisplacedOr,
    /// The query has a round bracket outside quotation marks.
    #[error(
        "brackets are not supported; remove them, because OR already joins only its neighbours, as in: cancel OR refund order"
    )]
    Brackets,
    /// A word has an asterisk.
    #[error("wildcards are not supported; type a whole word, which also finds its other forms")]
    Wildcard,
    /// The query has `NOT` or `NEAR`.
    #[error(
        "NOT and NEAR are not supported; exclude a word with a minus sign, as in -appointment, or type the word in lower case to search for it"
    )]
    UnsupportedOperator,
}

impl SearchQuery {
    /// Parses a query for transcripts in `language`.
    pub fn parse(query: &str, language: &str) -> Result<Self, QueryError> {
        let parts = query_syntax::parse(query)?;
        let language = Language::from_code(language);
        let texts = parts.required.iter().flatten().chain(&parts.excluded);
        if texts.flat_map(|text| words(text, language)).count() > MAX_QUERY_WORDS {
            return Err(QueryError::TooLong);
        }

        let mut speller = Speller::new(language);
        let mut spellings = |texts: &[&str]| -> Vec<Spelling> {
            texts.iter().flat_map(|text| speller.spellings(text)).collect()
        };
        let mut required: Vec<_> = parts.required.iter().map(|group| spellings(group)).collect();
        required.retain(|group| !group.is_empty());
        if required.is_empty() {
            return Err(QueryError::Empty);
        }
        Ok(Self { required, excluded: spellings(&parts.excluded) })
    }

    /// Returns groups of spellings, of each of which one must occur. There is at least one group,
    /// and none is empty.
    pub fn required(&self) -> &[Vec<Spelling>] {
        &self.required
    }

    /// Returns the spellings that must not occur.
    pub fn excluded(&self) -> &[Spelling] {
        &self.excluded
    }

    /// Returns the words of `text` that belong to a required spelling, as they are written there, in
    /// order and without duplicates.
    pub fn highlights(&self, text: &str, language: &str) -> Vec<String> {
        let language = Language::from_code(language);
        let words: Vec<Word> = words(text, language).collect();
        let terms: Vec<String> = words.iter().map(|word| stem(&word.text, language)).collect();
        let mut seen = BTreeSet::new();
        let mut highlights = Vec::new();
        for start in 0..terms.len() {
            let spellings = self.required.iter().flatten();
            for spelling in spellings.filter(|it| terms[start..].starts_with(&it.terms)) {
                let found = &words[start..][..spelling.terms.len()];
                let mut ranges: Vec<_> = found.iter().map(|word| word.range.clone()).collect();
                if let Some(Hyphen { position, .. }) = spelling.hyphen {
                    if !is_hyphenated(text, &found[position - 1], &found[position]) {
                        continue;
                    }
                    ranges[position - 1].end = ranges.remove(position).end;
                }
                let written = ranges.into_iter().map(|range| &text[range]);
                highlights.extend(written.filter(|word| seen.insert(*word)).map(str::to_owned));
            }
        }
        highlights
    }
}

/// Returns the stem of each word of `text`, in order. A term is never empty, and has no white
/// space or punctuation.
pub fn index_terms(text: &str, language: &str) -> Vec<String> {
    let language = Language::from_code(language);
    words(text, language).map(|word| stem(&word.text, language)).collect()
}

/// Returns true if the words of `phrase` occur consecutively in `terms`, which come from
/// [`index_terms`]. A phrase without words occurs nowhere.
pub fn contains_phrase(terms: &[String], phrase: &str, language: &str) -> bool {
    let phrase = index_terms(phrase, language);
    !phrase.is_empty() && terms.windows(phrase.len()).any(|window| window == phrase)
}
