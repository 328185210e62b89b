//! Reads a string of digits from an utterance. An answer that contains one number of the right
//! length is that number. A wrong digit is worse than asking again, so the caller must confirm
//! anything doubtful.

use std::ops::RangeInclusive;

use crate::{
    language::{HESITATIONS, Language, WordList},
    negation::is_negation,
    number_words::{NumberWord, continues, number_word},
    tokenizer::{Boundary, Word},
};

/// The most digits of a score or a quantity. Such a short number often occurs by accident.
const SHORT_DIGITS_MAX: usize = 2;
const UNIT_SIGNS: [char; 8] = ['$', '€', '£', '₽', '%', '½', '¼', '¾'];

/// The digits of an answer.
pub(crate) struct SpokenDigits {
    pub(crate) digits: String,
    /// True if the caller need not confirm them.
    pub(crate) is_certain: bool,
}

/// Returns the digits in `text`, whose words are `words`, if their number is in `length`.
pub(crate) fn parse(
    text: &str,
    words: &[Word],
    language: Language,
    length: &RangeInclusive<usize>,
) -> Option<SpokenDigits> {
    let is_short = *length.end() <= SHORT_DIGITS_MAX;
    let mut words = words.to_vec();
    words.retain(|word| !HESITATIONS.contains(&word.text));
    if is_short {
        remove_scale(&mut words, language);
    }
    let reader = Reader { text, language, length, is_short };
    let written = reader.only_number(&words).or_else(|| reader.corrected_number(&words));
    if is_short {
        return written.or_else(|| reader.misheard_digit(&words));
    }

    // In "for five six seven", the first word may or may not be a digit.
    let heard = reader.with_homophones(&words).and_then(|words| reader.only_number(&words));
    match (written, heard) {
        (Some(written), Some(heard)) if written.digits == heard.digits => Some(written),
        (_, Some(heard)) => Some(SpokenDigits { is_certain: false, ..heard }),
        (written, None) => written,
    }
}

/// Finds the numbers in an utterance.
struct Reader<'a> {
    text: &'a str,
    language: Language,
    length: &'a RangeInclusive<usize>,
    /// True if the answer is a score or a quantity.
    is_short: bool,
}

impl Reader<'_> {
    /// Returns the only number of the right length, or else all numbers together.
    fn only_number(&self, words: &[Word]) -> Option<SpokenDigits> {
        let numbers = self.numbers(words)?;
        let all: String = numbers.iter().map(|number| number.digits.as_str()).collect();
        let all_fit = numbers.len() > 1 && self.length.contains(&all.len());
        let mut fitting = numbers.into_iter().filter(|it| self.length.contains(&it.digits.len()));
        let Some(first) = fitting.next() else {
            return all_fit.then_some(SpokenDigits { digits: all, is_certain: false });
        };
        let is_only = fitting.all(|other| other.digits == first.digits);
        is_only.then_some(SpokenDigits { is_certain: first.is_certain && !all_fit, ..first })
    }

    /// Returns the number after the caller's last self-correction, as in "123, no, sorry, 124".
    fn corrected_number(&self, words: &[Word]) -> Option<SpokenDigits> {
        let at = words
            .iter()
            .rposition(|word| self.language.vocabulary().number_corrections.contains(&word.text))?;
        Some(SpokenDigits { is_certain: false, ..self.only_number(&words[at + 1..])? })
    }

    /// Returns the numbers that are neither negated nor amounts, or `None` if one is ambiguous.
    fn numbers(&self, words: &[Word]) -> Option<Vec<SpokenDigits>> {
        let mut numbers = Vec::new();
        let mut next = 0;
        while let Some(start) = (next..words.len()).find(|&index| self.is_number(words, index)) {
            next = (start..words.len())
                .find(|&index| !self.is_number(words, index))
                .unwrap_or(words.len());
            let run = &words[start..next];

            let clause_start = words[..=start].iter().rposition(|it| it.boundary != Boundary::Word);
            let before = &words[clause_start.unwrap_or(0)..start];
            let is_negation = |word: &Word| {
                let vocabulary = self.language.vocabulary();
                is_negation(&word.text, self.language)
                    && (!vocabulary.no.contains(&word.text)
                        || vocabulary.verb_negations.contains(&word.text))
            };
            let previous = before.iter().rfind(|word| !self.language.is_stop_word(&word.text));
            if previous.is_some_and(is_negation) || self.is_amount(run) {
                continue;
            }
            let groups = match groups(run, self.language) {
                Some(groups) => groups,
                // "Let me double check" has no number.
                None if run.len() == 1 => continue,
                None => return None,
            };

            // In "I waited five minutes", the number may count something else.
            let has_unit = words.get(next).is_some_and(|word| {
                word.boundary == Boundary::Word
                    && !is_filler(&word.text, self.language)
                    && !self.language.is_stop_word(&word.text)
            });
            let mut digits = groups.concat();
            let is_repeated =
                digits.len() > *self.length.end() && groups.iter().all(|it| *it == groups[0]);
            if is_repeated {
                digits.truncate(groups[0].len());
            }
            let is_doubtful = is_repeated
                || before.iter().any(is_negation)
                || (has_unit && digits.len() <= SHORT_DIGITS_MAX);
            numbers.push(SpokenDigits { digits, is_certain: !is_doubtful });
        }
        Some(numbers)
    }

    /// Returns true if the word at `index` is part of a number.
    fn is_number(&self, words: &[Word], index: usize) -> bool {
        let word = &words[index];
        let next = words.get(index + 1).filter(|next| next.boundary == Boundary::Word);
        let previous = index.checked_sub(1).map(|previous| &words[previous]);
        let previous = previous.filter(|_| word.boundary == Boundary::Word);
        let is_among =
            |word: Option<&Word>, list| word.is_some_and(|it| WordList(list).contains(&it.text));
        let is_numeric = |word: &Word| {
            word.text.bytes().all(|byte| byte.is_ascii_digit())
                || number_word(&word.text, self.language).is_some()
        };

        let vocabulary = self.language.vocabulary();
        match (self.language, word.text.as_str()) {
            // "That one" and "one moment" are not numbers.
            (Language::English, "one") | (Language::Russian, "один" | "одна") => {
                !is_among(next, "moment second sec minute момент секунда минута")
                    && (next.is_some_and(is_numeric)
                        || !is_among(previous, "the that this no which"))
            }
            // An interjection stands alone, or before other words or a score.
            (Language::English, "oh" | "o") => {
                previous.is_some_and(is_numeric) || (!self.is_short && next.is_some_and(is_numeric))
            }
            (Language::English, "and") => {
                is_among(previous, "hundred") && next.is_some_and(is_numeric)
            }
            (Language::French, "et") => {
                is_among(previous, "vingt trente quarante cinquante soixante septante nonante")
                    && is_among(next, "un une onze")
            }
            // "Treinta y dos" is one number, but "dos y tres" is two.
            (_, text) if vocabulary.number_joiners.contains(text) => {
                let value = |word: Option<&Word>| vocabulary.numbers.get(&word?.text);
                let values = value(previous).zip(value(next));
                values.is_some_and(|(value, next)| continues(value, next, self.language))
            }
            // The article precedes a noun, or a score as in "je donne un cinq".
            (_, text) if vocabulary.articles.contains(text) => {
                previous.is_some_and(|it| vocabulary.number_joiners.contains(&it.text))
                    || next.is_none_or(|it| is_numeric(it) && !self.is_short)
            }
            _ => is_numeric(word),
        }
    }

    /// Detects prices, times, fractions, and decimal or negative numbers.
    fn is_amount(&self, run: &[Word]) -> bool {
        let (Some(first), Some(last)) = (run.first(), run.last()) else { return false };
        let (before, after) = (&self.text[..first.range.start], &self.text[last.range.end..]);
        let is_negative = before
            .strip_suffix(['-', '−'])
            .is_some_and(|rest| !rest.ends_with(char::is_alphanumeric));
        let separator = |first: &Word, second: &Word| {
            self.text.get(first.range.end..second.range.start).unwrap_or("")
        };
        let is_decimal = matches!(run, [whole, fraction]
            if matches!(separator(whole, fraction), "." | "," | "/") && fraction.text.len() != 3);
        let is_time = run.windows(2).any(|pair| separator(&pair[0], &pair[1]) == ":");
        let has_sign = before.trim_end().ends_with(UNIT_SIGNS)
            || after.trim_start().starts_with(UNIT_SIGNS)
            || self.text[first.range.start..last.range.end].contains(UNIT_SIGNS);
        is_negative || is_decimal || is_time || has_sign
    }

    /// Replaces each homophone beside a single digit with its own digit. Returns `None` if there is
    /// no such word.
    fn with_homophones(&self, words: &[Word]) -> Option<Vec<Word>> {
        let is_digit = |index: usize| {
            index < words.len()
                && self.is_number(words, index)
                && groups(&words[index..=index], self.language).is_some_and(|it| it[0].len() == 1)
        };
        let mut replaced = None;
        for (index, word) in words.iter().enumerate() {
            let is_interjection = self.language == Language::English
                && matches!(word.text.as_str(), "oh" | "o")
                && !self.is_number(words, index);
            if let Some(digit) = self
                .language
                .vocabulary()
                .homophones
                .get(&word.text)
                .or(is_interjection.then_some(0))
                && (is_digit(index + 1) || index.checked_sub(1).is_some_and(is_digit))
            {
                replaced.get_or_insert_with(|| words.to_vec())[index].text = digit.to_string();
            }
        }
        replaced
    }

    /// Returns the digit that the engine has written as another word, if that is the whole answer.
    fn misheard_digit(&self, words: &[Word]) -> Option<SpokenDigits> {
        let is_content = |word: &&Word| !is_filler(&word.text, self.language);
        let content: Vec<&Word> = words.iter().filter(is_content).collect();
        let word = match (content.as_slice(), words) {
            (&[word], _) | (_, [word]) if self.length.contains(&1) => &word.text,
            _ => return None,
        };
        // One spoken word gives an engine no context, so it prefers a frequent word such as "for".
        let same = self.language.vocabulary().homophones.get(word);
        let digit = same.or_else(|| self.language.vocabulary().near_misses.get(word))?;
        // "Thank you too" is no score.
        let is_certain = same.is_some() && words.len() == 1;
        Some(SpokenDigits { digits: digit.to_string(), is_certain })
    }
}

fn is_filler(word: &str, language: Language) -> bool {
    language.vocabulary().number_fillers.contains(word)
}

/// Removes the ending of an answer such as "nine out of ten".
fn remove_scale(words: &mut Vec<Word>, language: Language) {
    let scale = (0..words.len()).find_map(|start| {
        Some(start..start + language.vocabulary().scales.match_length(&words[start..])?)
    });
    words.drain(scale.unwrap_or_default());
}

/// Returns the digits of each number in a run of number words, or `None` if one is ambiguous.
fn groups(mut words: &[Word], language: Language) -> Option<Vec<String>> {
    let mut groups = Vec::new();
    while !words.is_empty() {
        let (group, used) = next_group(words, language)?;
        groups.push(group);
        words = &words[used..];
    }
    Some(groups)
}

/// Returns the digits of the first number in `words`, and how many words it has.
pub(crate) fn next_group(words: &[Word], language: Language) -> Option<(String, usize)> {
    let first = &words.first()?.text;
    if first.bytes().all(|byte| byte.is_ascii_digit()) {
        return Some((first.clone(), 1));
    }
    let following = |index: usize| words.get(index).filter(|w| w.boundary == Boundary::Word);
    let number_at = |index: usize| number_word(&following(index)?.text, language);
    let mut value = match number_word(first, language)? {
        NumberWord::Value(value) => value,
        NumberWord::Repeat(times) => {
            let digit = match number_at(1) {
                Some(NumberWord::Value(value)) => value,
                _ => following(1).filter(|word| word.text.len() == 1)?.text.parse().ok()?,
            };
            return (digit < 10).then(|| (digit.to_string().repeat(times), 2));
        }
        NumberWord::Hundred if language == Language::French => 100,
        NumberWord::Hundred | NumberWord::Large => return None,
    };
    let mut used = 1;
    if (1..10).contains(&value) && number_at(1) == Some(NumberWord::Hundred) {
        (value, used) = (value * 100, 2);
        match number_at(2) {
            // "Eight hundred five" may be 805 or 8005.
            Some(NumberWord::Value(1..10)) if language == Language::English => return None,
            Some(NumberWord::Value(_)) => {}
            _ if following(2).is_some_and(|word| word.text == "and") => {
                matches!(number_at(3)?, NumberWord::Value(1..)).then_some(())?;
                used = 3;
            }
            _ => {}
        }
    }

    let joiners = &language.vocabulary().number_joiners;
    loop {
        // French says "vingt et un" for 21, and "quatre-vingts" for 80.
        let index =
            used + usize::from(following(used).is_some_and(|word| joiners.contains(&word.text)));
        let Some(NumberWord::Value(next)) = number_at(index) else { break };
        // The Spanish "treinta dos" is two numbers, because 32 is "treinta y dos".
        let lacks_joiner = language != Language::French
            && joiners.first().is_some()
            && index == used
            && value % 100 != 0;
        if language == Language::French && value % 100 == 4 && next == 20 {
            value += 76;
        } else if continues(value, next, language) && !lacks_joiner {
            value += next;
        } else {
            break;
        }
        used = index + 1;
    }
    Some((value.to_string(), used))
}
