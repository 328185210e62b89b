//! The words of each language, and the conventions in which the languages differ.

mod english;
mod french;
mod german;
mod russian;
mod spanish;

use std::{collections::HashMap, sync::OnceLock};

use super::token::Token;
use crate::language::{Language, WordList};

/// The most words that a phrase of a vocabulary has.
pub(super) const MAX_PHRASE_WORDS: usize = 5;

/// The words of one language, in the tokenizer's normal form.
pub(super) struct Vocabulary {
    /// The language whose number words and stop words apply.
    pub(super) language: Language,
    /// The tokens that phrases stand for. Commas separate the phrases.
    phrases: &'static [(&'static [Token], &'static str)],
    /// The days from Monday, the months from January, and the ordinals from "first". A slash
    /// separates the words for one value.
    weekdays: &'static str,
    months: &'static str,
    ordinals: &'static str,
    /// The endings that `*` and `~` stand for at the end of a word in the tables. A `*` also
    /// stands for no ending.
    endings: [&'static str; 2],
    /// The letters that make digits an ordinal, as in "3rd".
    pub(super) ordinal_suffixes: WordList,
    pub(super) free_text: FreeTextWords,
    index: OnceLock<HashMap<String, Vec<Token>>>,
}

/// The phrases that surround free text. Commas separate them.
pub(super) struct FreeTextWords {
    /// Words such as "well", which could also begin a name if no comma follows them.
    pub(super) interjections: &'static str,
    /// Phrases that always introduce the value, such as "I live at".
    pub(super) introductions: &'static str,
    /// Phrases such as "it is", which introduce a name or a number, but belong to a sentence.
    pub(super) weak_introductions: &'static str,
    /// The three parts of an introduction such as "my last" "name" "is".
    pub(super) qualifiers: &'static str,
    pub(super) subjects: &'static str,
    pub(super) verbs: &'static str,
    /// Phrases that follow the value, such as "please".
    pub(super) closings: &'static str,
    /// Clauses such as "no wait", after which the caller starts again.
    pub(super) corrections: &'static str,
    /// Whole answers that contain no value, such as "I do not know".
    pub(super) refusals: &'static str,
    /// The beginnings of answers such as "why do you need that?".
    pub(super) objections: &'static str,
}

/// The vocabulary of all other languages.
static DIGITS_ONLY: Vocabulary = Vocabulary {
    language: Language::Other,
    phrases: &[],
    weekdays: "",
    months: "",
    ordinals: "",
    endings: ["", ""],
    ordinal_suffixes: WordList(""),
    free_text: FreeTextWords {
        interjections: "",
        introductions: "",
        weak_introductions: "",
        qualifiers: "",
        subjects: "",
        verbs: "",
        closings: "",
        corrections: "",
        refusals: "",
        objections: "",
    },
    index: OnceLock::new(),
};

impl Vocabulary {
    /// Returns the vocabulary for a code such as `de` or `en-GB`.
    pub(super) fn of(code: &str) -> &'static Self {
        match Language::from_code(code) {
            Language::English => &english::VOCABULARY,
            Language::German => &german::VOCABULARY,
            Language::Russian => &russian::VOCABULARY,
            Language::French => &french::VOCABULARY,
            Language::Spanish => &spanish::VOCABULARY,
            Language::Listed(_) | Language::Other => &DIGITS_ONLY,
        }
    }

    /// Returns the tokens of a phrase whose words are separated by single spaces.
    pub(super) fn lookup(&self, phrase: &str) -> Option<&[Token]> {
        self.index.get_or_init(|| self.build_index()).get(phrase).map(Vec::as_slice)
    }

    /// Spells out every form of every phrase. If two forms are equal, the earlier one wins.
    fn build_index(&self) -> HashMap<String, Vec<Token>> {
        let mut index = HashMap::new();
        let mut add = |pattern: &str, tokens: &[Token]| {
            debug_assert!(pattern.split(' ').count() <= MAX_PHRASE_WORDS, "{pattern} is too long");
            for form in self.forms(pattern) {
                index.entry(form).or_insert_with(|| tokens.to_vec());
            }
        };
        for (tokens, patterns) in self.phrases {
            patterns.split(", ").for_each(|pattern| add(pattern, tokens));
        }
        let mut add_series = |series: &str, first: i64, token: fn(i64) -> Token| {
            for (value, patterns) in (first..).zip(series.split_ascii_whitespace()) {
                patterns.split('/').for_each(|pattern| add(pattern, &[token(value)]));
            }
        };
        add_series(self.weekdays, 0, Token::Weekday);
        add_series(self.months, 1, Token::Month);
        add_series(self.ordinals, 1, Token::Ordinal);
        index
    }

    fn forms(&self, pattern: &str) -> Vec<String> {
        let Some((stem, rest)) = pattern.split_once(['*', '~']) else {
            return vec![pattern.to_owned()];
        };
        let is_optional = pattern[stem.len()..].starts_with('*');
        let endings = self.endings[usize::from(!is_optional)].split_ascii_whitespace();
        let endings = endings.chain(is_optional.then_some(""));
        endings.flat_map(|ending| self.forms(&format!("{stem}{ending}{rest}"))).collect()
    }
}
