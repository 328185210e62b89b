//! Tells whether a text has only the numbers of another one, in digits or in words.

use std::collections::BTreeSet;

use crate::{
    language::Language,
    number_words::{NumberWord, number_word},
    spoken_digits::next_group,
    tokenizer::words,
};

/// The numbers of a dialogue.
#[derive(Debug)]
pub struct MentionedNumbers {
    language: Language,
    numbers: BTreeSet<String>,
}

impl MentionedNumbers {
    /// Collects the numbers of some texts in one language.
    pub fn new<'a>(texts: impl IntoIterator<Item = &'a str>, language: &str) -> Self {
        let language = Language::from_code(language);
        let numbers = texts.into_iter().flat_map(|text| numbers_of(text, language));
        Self { language, numbers: numbers.map(|(number, _)| number).collect() }
    }

    /// Returns true if the dialogue has every number of `text`.
    #[must_use]
    pub fn include_those_of(&self, text: &str) -> bool {
        let mut numbers = numbers_of(text, self.language).into_iter();
        numbers.all(|(number, is_certain)| !is_certain || self.numbers.contains(&number))
    }
}

/// Returns each number, and whether it is certainly one: "one" is also a pronoun or an article.
/// A word such as "thousand" stands for itself.
fn numbers_of(text: &str, language: Language) -> Vec<(String, bool)> {
    let written = text.split(|it: char| !it.is_numeric()).filter(|it| !it.is_empty());
    let mut numbers: Vec<_> = written.map(|it| (it.to_owned(), true)).collect();

    let words: Vec<_> = words(text, language).collect();
    let mut rest = words.as_slice();
    while let [first, ..] = rest {
        let used = match (number_word(&first.text, language), next_group(rest, language)) {
            (None, _) | (Some(NumberWord::Repeat(_)), None) => 1,
            (Some(_), Some((digits, used))) => {
                let is_certain = !matches!(digits.as_str(), "0" | "1");
                numbers.push((digits, is_certain));
                used
            }
            (Some(_), None) => {
                numbers.push((first.text.clone(), true));
                1
            }
        };
        rest = &rest[used..];
    }
    numbers
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_compared_in_digits_and_in_words() {
        for (language, said, written, is_included) in [
            ("en", "I paid 25 euros.", "Paid twenty-five euros.", true),
            ("en", "I paid twenty five euros.", "Paid 25 euros.", true),
            ("en", "I paid 25 euros.", "Refund of fifty euros.", false),
            ("en", "I paid 25 euros.", "Paid 250 euros.", false),
            ("en", "I paid two euros.", "Paid two thousand euros.", false),
            ("en", "It is two thousand.", "Owes two thousand.", true),
            ("en", "It is order A17.", "Order 17.", true),
            ("en", "It is broken.", "Gets a new one, and a double check.", true),
            ("de", "Ich habe 42 Euro bezahlt.", "Zahlte zweiundvierzig Euro.", true),
            ("de", "Ich habe 42 Euro bezahlt.", "Zahlte vierzig Euro.", false),
            ("es", "Pagué treinta y dos euros.", "Quiere un reembolso de 32 euros.", true),
            ("nl", "Ik heb 42 euro betaald.", "Betaalde 43 euro.", false),
        ] {
            let numbers = MentionedNumbers::new([said], language);
            assert_eq!(numbers.include_those_of(written), is_included, "{said} {written}");
        }
    }
}
