//! Compares a word of a phrase with a word that the engine recognised.

use crate::{language::Language, stemming::stem};

/// How well two words agree.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Similarity {
    /// The words may have been confused, but may as well be different words.
    Weak,
    /// A small recognition error, a derived word or a compound.
    Close,
    /// The same word in any grammatical form.
    Exact,
}

/// A word with the forms in which it is compared.
#[derive(Debug)]
pub(crate) struct Term {
    pub(crate) text: String,
    pub(crate) is_stop_word: bool,
    stem: String,
    phonetic_key: String,
    chars: usize,
    is_common: bool,
}

impl Term {
    pub(crate) fn new(text: String, language: Language) -> Self {
        Self {
            is_stop_word: language.is_stop_word(&text),
            stem: stem(&text, language),
            phonetic_key: phonetic_key(&text, language),
            chars: text.chars().count(),
            is_common: language.is_common(&text),
            text,
        }
    }

    /// Returns true if the words have the same stem, or sound the same.
    pub(crate) fn is_same_as(&self, other: &Self) -> bool {
        self.stem == other.stem || (self.chars >= 5 && self.phonetic_key == other.phonetic_key)
    }

    /// Compares this word of a phrase with a word that was `heard`.
    pub(crate) fn compare(&self, heard: &Self, language: Language) -> Option<Similarity> {
        if self.stem == heard.stem {
            return Some(Similarity::Exact);
        }
        if heard.is_stop_word || self.text.contains(char::is_numeric) {
            return None;
        }
        if self.is_same_as(heard) || is_derived(&self.stem, &heard.stem, language) {
            return Some(Similarity::Close);
        }
        let compound = match language {
            Language::German => self.compare_compound(heard),
            Language::English => self.begins_compound(heard).then_some(Similarity::Weak),
            Language::Russian
            | Language::French
            | Language::Spanish
            | Language::Listed(_)
            | Language::Other => None,
        };
        compound.max(self.compare_spelling(heard))
    }

    /// Finds "sales" in "salesperson". English compounds often change the meaning, as in "password".
    fn begins_compound(&self, heard: &Self) -> bool {
        self.chars >= 5 && heard.text.strip_prefix(&self.text).is_some_and(|rest| rest.len() >= 3)
    }

    /// Finds "Rechnung" in "Rechnungsfrage" and "Handyrechnung".
    fn compare_compound(&self, heard: &Self) -> Option<Similarity> {
        // The stem of a compound may be shorter than that of its last part, so the whole word is
        // searched. Stems have no umlauts.
        let word = heard.text.replace('ä', "a").replace('ö', "o").replace('ü', "u");
        if let Some(start) = word.find(&self.stem).filter(|_| self.stem.len() >= 4) {
            // A short remainder is a prefix that changes the meaning, as in "Berechnung".
            let remainder = start.max(heard.stem.len().saturating_sub(start + self.stem.len()));
            let is_compound = self.stem.len() >= 5 && remainder >= 4;
            return Some(if is_compound { Similarity::Close } else { Similarity::Weak });
        }
        (heard.stem.len() >= 5 && self.stem.contains(&heard.stem)).then_some(Similarity::Weak)
    }

    fn compare_spelling(&self, heard: &Self) -> Option<Similarity> {
        if self.chars < 4 || self.chars.abs_diff(heard.chars) > 2 {
            return None;
        }
        let distance = strsim::osa_distance(&self.text, &heard.text);
        // The first letters distinguish opposites such as "activate" and "deactivate".
        let starts_alike = self.text.chars().take(2).eq(heard.text.chars().take(2));
        match (distance, self.chars) {
            (1, 7..) | (2, 11..) if starts_alike && !heard.is_common => Some(Similarity::Close),
            (1, _) | (2, 7..) => Some(Similarity::Weak),
            _ => (self.phonetic_key == heard.phonetic_key).then_some(Similarity::Weak),
        }
    }
}

/// Detects pairs that stemming keeps apart, such as "pay" and "payment".
fn is_derived(first: &str, second: &str, language: Language) -> bool {
    let (short, long) = if first.len() < second.len() { (first, second) } else { (second, first) };
    let Some(suffix) = long.strip_prefix(short) else { return false };
    match language {
        Language::English => short.len() >= 3 && matches!(suffix, "ment" | "eri"),
        Language::German => short.len() >= 4 && suffix == "ung",
        Language::Russian => short.chars().count() >= 4 && suffix.chars().count() == 1,
        Language::French | Language::Spanish | Language::Listed(_) | Language::Other => false,
    }
}

/// Returns a spelling that is the same for words that sound alike. Unlike Soundex, it keeps the
/// vowels, because "billing" and "bowling" must differ.
fn phonetic_key(word: &str, language: Language) -> String {
    let rules: &[(&str, &str)] = match language {
        Language::English => &[
            ("ph", "f"),
            ("wr", "r"),
            ("wh", "w"),
            ("ce", "se"),
            ("ci", "si"),
            ("c", "k"),
            ("q", "k"),
            ("x", "ks"),
            ("z", "s"),
            ("y", "i"),
            ("ea", "ee"),
            ("ail", "ale"),
        ],
        Language::German => &[
            ("ph", "f"),
            ("v", "f"),
            ("ck", "k"),
            ("tz", "z"),
            ("th", "t"),
            ("ie", "i"),
            ("ai", "ei"),
            ("ä", "e"),
            ("ah", "a"),
            ("eh", "e"),
            ("oh", "o"),
            ("d", "t"),
            ("b", "p"),
            ("g", "k"),
        ],
        Language::Russian => &[
            ("сч", "щ"),
            ("ь", ""),
            ("ъ", ""),
            ("о", "а"),
            ("е", "и"),
            ("э", "и"),
            ("я", "и"),
            ("б", "п"),
            ("в", "ф"),
            ("г", "к"),
            ("д", "т"),
            ("ж", "ш"),
            ("з", "с"),
        ],
        Language::French | Language::Spanish | Language::Listed(_) | Language::Other => &[],
    };
    let key = rules.iter().fold(word.to_owned(), |key, (from, to)| key.replace(from, to));
    let mut chars: Vec<char> = key.chars().collect();
    chars
        .dedup_by(|next, previous| next == previous && !"eo".contains(*next) && !next.is_numeric());
    chars.into_iter().collect()
}
