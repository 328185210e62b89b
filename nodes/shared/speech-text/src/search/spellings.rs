//! Lists the ways in which an engine may have written a phrase: "email" may be "e-mail", and the
//! reverse. The index stores a hyphenated word as two terms, so the query makes up the difference.

use crate::{
    language::Language,
    stemming::stem,
    tokenizer::{Word, words},
};

/// The most terms in the further spellings of one query, which bounds the size of its SQL.
const MAX_SPELLING_TERMS: usize = 200;

/// One spelling of a word or a quoted phrase.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Spelling {
    /// One or more consecutive index terms.
    pub terms: Vec<String>,
    /// The hyphen that must join two of the terms. Without it, "notable" would find "not able".
    pub hyphen: Option<Hyphen>,
}

/// A hyphen within a word of the query.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Hyphen {
    /// The index of the term after the hyphen.
    pub position: usize,
    before: String,
    first_after: char,
}

/// Lists spellings until the query's limit is reached. The typed spelling is always listed.
pub(super) struct Speller {
    language: Language,
    terms_left: usize,
}

impl Hyphen {
    /// Returns texts of which a segment with this hyphen contains one, such as `e-m`, once its ASCII
    /// letters are in lower case. SQLite cannot change the case of other letters.
    pub fn substrings(&self) -> Vec<String> {
        let Self { before, first_after, .. } = self;
        let mut letters = before.chars();
        let first = letters.next().into_iter().flat_map(char::to_uppercase);
        let capitalised: String = first.chain(letters).collect();

        let mut substrings = Vec::new();
        for before in [before, &capitalised, &before.to_uppercase()] {
            for after in [first_after.to_string(), first_after.to_uppercase().to_string()] {
                substrings.push(format!("{before}-{after}").to_ascii_lowercase());
            }
        }
        substrings.sort();
        substrings.dedup();
        substrings
    }
}

impl Speller {
    pub(super) const fn new(language: Language) -> Self {
        Self { language, terms_left: MAX_SPELLING_TERMS }
    }

    /// Returns the typed spelling, and those with one hyphen less or more.
    pub(super) fn spellings(&mut self, text: &str) -> Vec<Spelling> {
        let words: Vec<Word> = words(text, self.language).collect();
        let typed: Vec<String> = words.iter().map(|word| stem(&word.text, self.language)).collect();
        let mut spellings = Vec::new();

        for (index, pair) in words.windows(2).enumerate() {
            if is_hyphenated(text, &pair[0], &pair[1]) && self.take_terms(typed.len()) {
                let joined = stem(&format!("{}{}", pair[0].text, pair[1].text), self.language);
                let terms = [&typed[..index], &[joined], &typed[index + 2..]].concat();
                spellings.push(Spelling { terms, hyphen: None });
            }
        }
        for (index, word) in words.iter().enumerate() {
            for (split, first_after) in word.text.char_indices().skip(1) {
                if !self.take_terms(typed.len() + 1) {
                    break;
                }
                let (before, after) = word.text.split_at(split);
                let parts = [before, after].map(|part| stem(part, self.language));
                let terms = [&typed[..index], &parts, &typed[index + 1..]].concat();
                let hyphen = Hyphen { position: index + 1, before: before.to_owned(), first_after };
                spellings.push(Spelling { terms, hyphen: Some(hyphen) });
            }
        }

        if !typed.is_empty() {
            spellings.insert(0, Spelling { terms: typed, hyphen: None });
        }
        spellings
    }

    fn take_terms(&mut self, count: usize) -> bool {
        let terms_left = self.terms_left.checked_sub(count);
        self.terms_left = terms_left.unwrap_or(self.terms_left);
        terms_left.is_some()
    }
}

/// Returns true if only a hyphen separates two words of `text`.
pub(super) fn is_hyphenated(text: &str, first: &Word, second: &Word) -> bool {
    text.get(first.range.end..second.range.start) == Some("-")
}
