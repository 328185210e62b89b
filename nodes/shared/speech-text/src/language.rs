//! The supported languages.

use crate::vocabulary::Vocabulary;

/// A language with its own rules, or any other language.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Language {
    English,
    German,
    Russian,
    French,
    Spanish,
    /// A language that has word lists but no rules of its own, with the position of its file.
    Listed(usize),
    Other,
}

/// Words in the tokenizer's normal form, separated by white space.
#[derive(Clone, Copy)]
pub(crate) struct WordList(pub(crate) &'static str);

impl WordList {
    pub(crate) fn contains(self, word: &str) -> bool {
        self.0.split_ascii_whitespace().any(|entry| entry == word)
    }

    /// Returns true if an entry is the beginning of `word`.
    pub(crate) fn contains_prefix_of(self, word: &str) -> bool {
        self.0.split_ascii_whitespace().any(|entry| word.starts_with(entry))
    }
}

/// The sounds that speakers make while they think.
pub(crate) const HESITATIONS: WordList =
    WordList("uh uhm um umm er erm ah hm hmm mm äh ähm öhm euh э ээ эээ эм мм хм");

impl Language {
    /// Parses a code such as `de` or `en-GB`.
    pub(crate) fn from_code(code: &str) -> Self {
        match code.split(['-', '_']).next().unwrap_or_default().to_ascii_lowercase().as_str() {
            "" | "en" => Self::English,
            "de" => Self::German,
            "ru" => Self::Russian,
            "fr" => Self::French,
            "es" => Self::Spanish,
            code => Vocabulary::position(code).map_or(Self::Other, Self::Listed),
        }
    }

    /// Returns the language's word lists, which are empty for [`Language::Other`].
    pub(crate) fn vocabulary(self) -> &'static Vocabulary {
        Vocabulary::at(match self {
            Self::English => Vocabulary::position("en"),
            Self::German => Vocabulary::position("de"),
            Self::Russian => Vocabulary::position("ru"),
            Self::French => Vocabulary::position("fr"),
            Self::Spanish => Vocabulary::position("es"),
            Self::Listed(position) => Some(position),
            Self::Other => None,
        })
    }

    /// Returns true for a word that a caller may leave out of a phrase or replace.
    pub(crate) fn is_stop_word(self, word: &str) -> bool {
        self.vocabulary().stop_words.contains(word) || HESITATIONS.contains(word)
    }

    /// Returns true for a word that fits any request, and so suggests no intent by itself.
    pub(crate) fn is_generic(self, word: &str) -> bool {
        self.vocabulary().generic_words.contains_prefix_of(word)
    }

    /// Returns true for an everyday word, which is more likely meant than misrecognised.
    pub(crate) fn is_common(self, word: &str) -> bool {
        self.vocabulary().common_words.contains(word)
    }
}
