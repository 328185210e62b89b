//! Reads spelled words, such as "M-I-double L", "M as in Mike" or "Mike India Lima Lima".

use std::ops::Range;

use strsim::normalized_levenshtein as similarity;

use crate::{
    language::{Language, WordList},
    tokenizer::{Boundary, Word, starts_with},
};

/// Fewer letters are more likely initials than a spelled word.
const LETTERS_MIN: usize = 3;
/// A spelled word corrects a spoken one that is at least this similar.
const SIMILARITY_MIN: f64 = 0.5;
/// The same for words with the same initial, such as "Burke" and "Berg".
const SAME_INITIAL_SIMILARITY_MIN: f64 = 0.39;
/// No word is longer, which bounds the cost of comparing them.
const LETTERS_MAX: usize = 64;

const NATO_ALPHABET: WordList = WordList(
    "alfa alpha bravo charlie delta echo foxtrot golf hotel india juliet juliett kilo lima mike \
     november oscar papa quebec romeo sierra tango uniform victor whiskey whisky xray yankee zulu",
);

const APOSTROPHES: WordList = WordList("apostrophe apostroph apostrofo apóstrofo апостроф");

/// A word of free text as it is stored, and the part of the transcript that it replaces.
pub(super) struct WrittenWord {
    pub(super) text: String,
    pub(super) range: Range<usize>,
}

/// Words that a caller has spelled.
pub(super) struct Spelled {
    /// The words in lower case.
    words: Vec<WrittenWord>,
    /// False for letters with only spaces between them, which may be an abbreviation or a postcode.
    is_certain: bool,
}

/// One letter, or a double one.
struct Letters {
    text: String,
    range: Range<usize>,
    gap: Gap,
    /// True if the caller has said more than the letter, such as its word of the alphabet.
    is_explicit: bool,
}

/// What precedes a letter, from the narrowest to the widest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Gap {
    Hyphen,
    Blank,
    Comma,
    /// The caller has said "space".
    Spoken,
}

/// Returns what is spelled at the start of `words`, and the number of those words.
pub(super) fn read(text: &str, words: &[Word], language: Language) -> Option<(Spelled, usize)> {
    let mut letters = Vec::<Letters>::new();
    let mut length = 0;
    while letters.len() < LETTERS_MAX {
        let space = language.vocabulary().spelling_spaces.match_length(&words[length..]);
        let start = length + space.filter(|_| length > 0).unwrap_or(0);
        let Some((found, count)) = read_letters(text, &words[start..], language) else { break };
        let first = &words[start];
        let last = &words[start + count - 1];
        let between = letters.last().and_then(|it| text.get(it.range.end..first.range.start));
        let gap = match between {
            _ if start > length => Gap::Spoken,
            Some("-") => Gap::Hyphen,
            // The points of "M. I. L. L." separate no more than spaces do.
            _ if first.boundary == Boundary::Clause => Gap::Comma,
            _ => Gap::Blank,
        };
        let is_explicit = count > 1 || first.text.chars().count() > 1;
        letters.push(Letters {
            text: found,
            range: first.range.start..last.range.end,
            gap,
            is_explicit,
        });
        length = start + count;
    }

    let count: usize = letters.iter().map(|it| it.text.chars().count()).sum();
    let is_certain = letters.iter().any(|it| it.is_explicit || it.gap == Gap::Hyphen);
    (count >= LETTERS_MIN).then(|| (Spelled { words: split_words(&letters), is_certain }, length))
}

impl WrittenWord {
    pub(super) fn of(text: &str, word: &Word) -> Self {
        Self { text: text[word.range.clone()].to_owned(), range: word.range.clone() }
    }
}

impl Spelled {
    /// Corrects the similar words that were `said`, and adds the spelled words that resemble none.
    /// Returns false if the letters are better kept as they are.
    pub(super) fn apply(self, said: &mut Vec<WrittenWord>) -> bool {
        let is_wanted = self.is_certain || said.is_empty();
        let mut added = Vec::new();
        let mut has_corrected = false;
        for word in self.words {
            match correct(said, &word.text) {
                true => has_corrected = true,
                false => added.push(WrittenWord { text: capitalise(&word.text), ..word }),
            }
        }
        if is_wanted || has_corrected {
            said.extend(added);
        }
        is_wanted || has_corrected
    }
}

/// Returns the letters at the start of `words`, and the number of their words.
fn read_letters(text: &str, words: &[Word], language: Language) -> Option<(String, usize)> {
    let vocabulary = language.vocabulary();
    let [first, rest @ ..] = words else { return None };
    if vocabulary.double.contains(&first.text) {
        let is_letter = |next: &&Word| !vocabulary.double.contains(&next.text);
        rest.first().filter(is_letter)?;
        return read_letters(text, rest, language)
            .map(|(letter, count)| (letter.repeat(2), count + 1));
    }

    if APOSTROPHES.contains(&first.text) {
        return Some(("'".to_owned(), 1));
    }
    let letter = first.text.chars().next().filter(|it| it.is_alphabetic())?;
    if text[first.range.clone()].chars().count() > 1 {
        let is_listed = NATO_ALPHABET.contains(&first.text)
            || vocabulary.spelling_alphabet.contains(&first.text);
        // A name such as "Victor" may precede its own spelling.
        let next_letter = rest.first().filter(|next| next.text.chars().count() == 1);
        let is_name = next_letter.is_some_and(|next| next.text.starts_with(letter));
        return (is_listed && !is_name).then(|| (letter.to_string(), 1));
    }
    if starts_with(words, "x ray") {
        return Some(("x".to_owned(), 2));
    }

    // Engines mishear letters more often than words, so the example decides.
    let example = vocabulary.spelling_examples.match_length(rest).and_then(|length| {
        let example = rest.get(length).filter(|it| it.text.chars().count() > 1)?;
        Some((example.text.chars().next()?.to_string(), length + 2))
    });
    example.or(Some((letter.to_string(), 1)))
}

/// Splits the letters at their widest gaps, unless that would leave a single letter as a word.
fn split_words(letters: &[Letters]) -> Vec<WrittenWord> {
    let widest = letters.iter().skip(1).map(|it| it.gap).max();
    let words: Vec<&[Letters]> = letters.chunk_by(|_, next| Some(next.gap) != widest).collect();
    let is_split = widest == Some(Gap::Spoken) || words.iter().all(|word| word.len() > 1);
    let join = |word: &[Letters]| {
        let range = word.first()?.range.start..word.last()?.range.end;
        Some(WrittenWord { text: word.iter().map(|it| it.text.as_str()).collect(), range })
    };
    if is_split { words } else { vec![letters] }.into_iter().filter_map(join).collect()
}

/// Replaces the word, or the two words, that `spelled` resembles most. Returns false if there is none.
fn correct(said: &mut [WrittenWord], spelled: &str) -> bool {
    let lower: Vec<String> = said.iter().map(|word| word.text.to_lowercase()).collect();
    let single = lower.iter().enumerate().map(|(at, word)| (similarity(word, spelled), at, 1));
    let pairs =
        lower.windows(2).enumerate().map(|(at, pair)| (similarity(&pair.concat(), spelled), at, 2));
    let best = pairs.chain(single).max_by(|one, other| one.0.total_cmp(&other.0));
    let is_similar = |(score, at, _): &(f64, usize, usize)| {
        let has_same_initial = lower[*at].chars().next() == spelled.chars().next();
        *score >= if has_same_initial { SAME_INITIAL_SIMILARITY_MIN } else { SIMILARITY_MIN }
    };
    let Some((_, at, count)) = best.filter(is_similar) else { return false };

    let fit = |split: &usize| {
        similarity(&lower[at], &spelled[..*split]) + similarity(&lower[at + 1], &spelled[*split..])
    };
    let splits = spelled.char_indices().map(|(split, _)| split).skip(1).filter(|_| count == 2);
    let parts = match splits.max_by(|one, other| fit(one).total_cmp(&fit(other))) {
        Some(split) => vec![&spelled[..split], &spelled[split..]],
        None => vec![spelled],
    };
    // A word that is already right keeps its capitals, as "McDonald" does.
    for (index, part) in (at..).zip(parts).filter(|(index, part)| lower[*index] != *part) {
        said[index].text = capitalise(part);
    }
    true
}

fn capitalise(word: &str) -> String {
    let capitalise = |part: &str| -> String {
        part.chars().take(1).flat_map(char::to_uppercase).chain(part.chars().skip(1)).collect()
    };
    word.split_inclusive('\'').map(capitalise).collect()
}
