//! The words for numbers in English, German, Russian and French.

use crate::language::Language;

/// The meaning of a number word.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NumberWord {
    /// A number below 1,000 that is written as one word.
    Value(u16),
    /// The English "hundred" or the French "cent", which multiplies the previous word.
    Hundred,
    /// "Double" or "triple", which repeats the next digit.
    Repeat(usize),
    /// A word for thousands or millions.
    Large,
}

// Each table lists values in ascending order. A slash separates the words for one value.
const ENGLISH_SMALL: &str = "zero/oh/o/nought one two three four five six seven eight nine ten \
    eleven twelve thirteen fourteen fifteen sixteen seventeen eighteen nineteen";
const ENGLISH_TENS: &str = "twenty thirty forty fifty sixty seventy eighty ninety";
const GERMAN_SMALL: &str = "null eins zwei/zwo drei vier fünf/fuenf sechs sieben acht neun zehn \
    elf zwölf/zwoelf dreizehn vierzehn fünfzehn sechzehn siebzehn achtzehn neunzehn";
const GERMAN_TENS: &str = "zwanzig dreissig vierzig fünfzig sechzig siebzig achtzig neunzig";
const RUSSIAN_SMALL: &str = "ноль/нуль один/одна/единица два/две/двойка три/тройка \
    четыре/четверка пять/пятерка шесть/шестерка семь/семерка восемь/восьмерка девять/девятка \
    десять/десятка одиннадцать двенадцать тринадцать четырнадцать пятнадцать шестнадцать \
    семнадцать восемнадцать девятнадцать";
const RUSSIAN_TENS: &str =
    "двадцать тридцать сорок пятьдесят шестьдесят семьдесят восемьдесят девяносто";
const RUSSIAN_HUNDREDS: &str =
    "сто двести триста четыреста пятьсот шестьсот семьсот восемьсот девятьсот";

const FRENCH_SMALL: &str = "zéro/zero un/une deux trois quatre cinq six sept huit neuf dix onze \
    douze treize quatorze quinze seize";
const FRENCH_TENS: &str =
    "vingt/vingts trente quarante cinquante soixante septante huitante nonante";

/// Returns the meaning of a normalised word, if it is a number word in `language`.
pub(crate) fn number_word(word: &str, language: Language) -> Option<NumberWord> {
    let value = match (language, word) {
        (Language::English, "hundred") | (Language::French, "cent" | "cents") => {
            return Some(NumberWord::Hundred);
        }
        (Language::English, "double") | (Language::German, "doppel" | "zweimal") => {
            return Some(NumberWord::Repeat(2));
        }
        (Language::English, "triple" | "treble") | (Language::German, "dreimal") => {
            return Some(NumberWord::Repeat(3));
        }
        (Language::English, "thousand" | "million")
        | (Language::German, "million" | "millionen")
        | (Language::French, "mille" | "million" | "millions")
        | (
            Language::Russian,
            "тысяча" | "тысячи" | "тысяч" | "миллион" | "миллиона" | "миллионов",
        ) => {
            return Some(NumberWord::Large);
        }
        (Language::German, _) if word.contains("tausend") => return Some(NumberWord::Large),
        (Language::English, _) => {
            position(ENGLISH_SMALL, word).or_else(|| tens(ENGLISH_TENS, word))
        }
        (Language::German, _) => german_value(word),
        (Language::Russian, _) => position(RUSSIAN_SMALL, word)
            .or_else(|| tens(RUSSIAN_TENS, word))
            .or_else(|| Some((position(RUSSIAN_HUNDREDS, word)? + 1) * 100)),
        (Language::French, _) => position(FRENCH_SMALL, word).or_else(|| tens(FRENCH_TENS, word)),
        (Language::Other, _) => None,
    };
    value.map(NumberWord::Value)
}

/// Returns true if `next` fills the trailing zeros of `value`, as in "twenty three". German puts
/// the units first, so "zwanzig drei" is two numbers.
pub(crate) fn continues(value: u16, next: u16, language: Language) -> bool {
    let room = match (value % 100, value % 10) {
        (0, _) if value > 0 => 100,
        // French counts on to 19 after 60 and 80, and says "dix-sept" for 17.
        (60 | 80, _) if language == Language::French => 20,
        (10, _) if language == Language::French => return (7..10).contains(&next),
        (20.., 0) => 10,
        _ => 0,
    };
    language != Language::German && (1..room).contains(&next)
}

fn position(table: &str, word: &str) -> Option<u16> {
    let mut entries = (0..).zip(table.split_ascii_whitespace());
    entries.find(|(_, forms)| forms.split('/').any(|form| form == word)).map(|(index, _)| index)
}

fn tens(table: &str, word: &str) -> Option<u16> {
    Some((position(table, word)? + 2) * 10)
}

/// Parses a word such as "dreihundertvierundzwanzig".
fn german_value(word: &str) -> Option<u16> {
    let Some((hundreds, rest)) = word.split_once("hundert") else {
        return german_below_100(word);
    };
    let hundreds = if hundreds.is_empty() { 1 } else { german_unit(hundreds)? };
    let rest = match rest {
        "" => 0,
        _ => german_below_100(rest.strip_prefix("und").unwrap_or(rest))?,
    };
    Some(hundreds * 100 + rest)
}

fn german_below_100(word: &str) -> Option<u16> {
    match word.split_once("und") {
        Some((unit, rest)) => Some(german_unit(unit)? + tens(GERMAN_TENS, rest)?),
        None => position(GERMAN_SMALL, word).or_else(|| tens(GERMAN_TENS, word)),
    }
}

fn german_unit(word: &str) -> Option<u16> {
    let word = if word == "ein" { "eins" } else { word };
    position(GERMAN_SMALL, word).filter(|unit| (1..10).contains(unit))
}
