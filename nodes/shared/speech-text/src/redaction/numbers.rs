//! Finds the numbers of a dialogue, in numerals or words, and tells amounts from digits.

use std::ops::Range;

use super::{REDACTED, Token, foreign_numbers};
use crate::{
    language::{HESITATIONS, Language, WordList},
    number_words::{NumberWord, continues, number_word},
    tokenizer::Boundary,
};

/// The fewest digits of a card number that is in use.
pub(super) const CARD_DIGITS_MIN: usize = 14;

/// The words that may separate the digits of one number.
const CONNECTORS: WordList = WordList(
    "and then dash hyphen slash dot space ok okay yes yeah yep right next und dann strich \
     bindestrich schrägstrich punkt ja genau и потом затем дальше тире дефис дробь точка да y \
     luego sí et puis ensuite oui e poi",
);
/// The words that join the parts of one value, as in "four hundred and five".
const CONJUNCTIONS: WordList = WordList("and y et e");
/// The words that engines write instead of "one", "two", "four" and "eight".
const HOMOPHONES: WordList = WordList("won to too for ate");
/// The number words that usually mean something else when they stand alone.
const AMBIGUOUS: WordList = WordList(
    "one oh o double triple doppel zweimal dreimal один одна un une uno una once cent seize neuf \
     dos due sei meia",
);
const CURRENCY_SIGNS: [char; 7] = ['$', '€', '£', '¥', '₽', '₹', '%'];
/// The words after an amount or a quantity.
const UNITS: WordList = WordList(
    "dollar dollars buck bucks pound pounds quid euro euros cent cents pence p usd eur gbp chf \
     francs franken rupees pesos dólares céntimos centimes рубль рубля рублей копеек евро долларов \
     percent prozent процентов digit digits stellig stellige stelligen stellen ziffern dígitos \
     cifras chiffres цифры цифр second seconds minute minutes hour hours day days week weeks month \
     months year years working business times attempts tries items people miles points gb mb kwh \
     am pm sekunden minuten stunden tage tagen wochen monate monaten jahre jahren mal uhr minutos \
     horas días meses veces heures jours mois fois минут часов дня дней месяцев раза",
);
const ORDINAL_ENDINGS: WordList = WordList("st nd rd th");
/// The words before a count of digits, as in "the last four" and "the first eight".
const COUNTS: WordList =
    WordList("last first next final letzten ersten últimos derniers последние");
const MONTHS: WordList = WordList(
    "january february march april may june july august september october november december jan feb \
     apr aug sept oct nov dec januar februar märz mai juni juli oktober dezember enero febrero \
     marzo abril mayo junio julio agosto septiembre octubre noviembre diciembre janvier février \
     mars avril juin juillet août septembre octobre novembre décembre январь января февраль \
     февраля март марта апрель апреля май мая июнь июня июль июля август августа сентябрь сентября \
     октябрь октября ноябрь ноября декабрь декабря",
);
/// The words between a month and its day or year.
const DATE_WORDS: WordList = WordList("of the de del");

/// Consecutive numerals and number words of one utterance.
#[derive(Clone, Debug)]
pub(super) struct Number {
    pub(super) tokens: Range<usize>,
    /// Its bytes in the utterance.
    pub(super) bytes: Range<usize>,
    pub(super) digits: String,
    pub(super) kind: Kind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// Digits that may identify something.
    Digits,
    /// A price, a quantity or a time of day, with its currency or unit.
    Amount,
    /// A number that only its form makes a time, a price or an ordinal. An engine may also write a
    /// code in this way: "four fifteen" becomes "4:15".
    Formatted,
    /// A numeral with two decimal places, until its neighbours have decided its kind.
    Decimal,
    /// The name of a month, or the day or year beside it.
    Date,
    /// A number that an earlier pass has replaced.
    Redacted,
}

/// Returns the numbers in the order of their tokens.
pub(super) fn find(tokens: &[Token<'_>]) -> Vec<Number> {
    let mut values: Vec<Number> = Vec::new();
    let mut index = 0;
    while index < tokens.len() {
        let value = numeral(tokens, index)
            .or_else(|| cardinal(tokens, index))
            .or_else(|| homophone(tokens, index, values.last()))
            .or_else(|| month_or_placeholder(tokens, index));
        index = value.as_ref().map_or(index + 1, |value| value.tokens.end);
        values.extend(value);
    }

    mark_amounts(tokens, &mut values);
    mark_dates(tokens, &mut values);
    let mut numbers = join(tokens, values);
    numbers.retain(|number| !is_ordinary_word(tokens, number));
    numbers
}

/// Returns true for a word that does not interrupt a number.
pub(super) fn is_filler(token: &Token<'_>) -> bool {
    // An engine may write "double eight four" as "W-84".
    let is_prefix = token.text.len() == 1
        && token.text.starts_with(char::is_alphabetic)
        && token.after().starts_with('-');
    is_prefix || CONNECTORS.contains(&token.text) || HESITATIONS.contains(&token.text)
}

/// Returns true if a number's utterance has nothing else but fillers.
pub(super) fn stands_alone(tokens: &[Token<'_>], number: &Number) -> bool {
    let utterance = tokens[number.tokens.start].utterance;
    let before =
        tokens[..number.tokens.start].iter().rev().take_while(|it| it.utterance == utterance);
    let after = tokens[number.tokens.end..].iter().take_while(|it| it.utterance == utterance);
    before.chain(after).all(is_filler)
}

/// Returns true if only fillers and words such as "for" separate two numbers, which may then be one.
pub(super) fn may_be_one(tokens: &[Token<'_>], first: &Number, next: &Number) -> bool {
    let between = &tokens[first.tokens.end..next.tokens.start];
    (first.kind, next.kind) == (Kind::Digits, Kind::Digits)
        && tokens[first.tokens.start].utterance == tokens[next.tokens.start].utterance
        && between.iter().all(|it| is_filler(it) || HOMOPHONES.contains(&it.text))
}

/// Returns the bytes from one number to another, with a word such as "for" that begins or ends the utterance.
pub(super) fn possible_bytes(tokens: &[Token<'_>], first: &Number, last: &Number) -> Range<usize> {
    let is_homophone = |token: &&Token<'_>| HOMOPHONES.contains(&token.text);
    let start = first.tokens.start;
    let end = last.tokens.end;

    let before = following(tokens, start).map(|_| &tokens[start - 1]);
    let before = before.filter(is_homophone).filter(|_| following(tokens, start - 1).is_none());
    let after = following(tokens, end)
        .filter(is_homophone)
        .filter(|_| following(tokens, end + 1).is_none());
    before.map_or(first.bytes.start, |it| it.range.start)
        ..after.map_or(last.bytes.end, |it| it.range.end)
}

/// Counts a number's digits, with a word such as "for" before it, which may be a misheard digit.
pub(super) fn possible_length(tokens: &[Token<'_>], number: &Number) -> usize {
    let start = number.tokens.start;
    let has_homophone =
        following(tokens, start).is_some() && HOMOPHONES.contains(&tokens[start - 1].text);
    number.digits.len() + usize::from(has_homophone)
}

fn number(tokens: &[Token<'_>], range: Range<usize>, digits: String, kind: Kind) -> Number {
    let bytes = tokens[range.start].range.start..tokens[range.end - 1].range.end;
    Number { tokens: range, bytes, digits, kind }
}

/// Returns the token at `index` if it continues the utterance of the token before it.
fn following<'a>(tokens: &'a [Token<'a>], index: usize) -> Option<&'a Token<'a>> {
    let previous = tokens.get(index.checked_sub(1)?)?;
    tokens.get(index).filter(|token| token.utterance == previous.utterance)
}

/// Reads a numeral with its separators, such as "4539", "1,250.00" or "10:30".
fn numeral(tokens: &[Token<'_>], start: usize) -> Option<Number> {
    let digits_of =
        |token: &Token<'_>| token.written().matches(char::is_numeric).collect::<String>();
    let mut groups = vec![digits_of(&tokens[start])];
    if groups[0].is_empty() {
        return None;
    }

    let mut separators = Vec::new();
    while let Some(next) = following(tokens, start + groups.len()) {
        let gap =
            next.source.text.get(tokens[start + separators.len()].range.end..next.range.start);
        match gap {
            Some(gap @ ("." | "," | ":" | "-" | "/"))
                if next.text.starts_with(char::is_numeric) =>
            {
                separators.push(gap);
                groups.push(digits_of(next));
            }
            _ => break,
        }
    }

    let lengths: Vec<usize> = groups.iter().map(|group| group.chars().count()).collect();
    let kind = match (&separators[..], &lengths[..]) {
        ([":"], [1..=2, 2]) => Kind::Formatted,
        ([".", ","] | [",", "."], [1..=3, 3, 2]) | ([",", ",", "."], [1..=3, 3, 3, 2]) => {
            Kind::Amount
        }
        ([".", "."] | [",", ","], [1..=3, 3, 3]) if groups[2] == "000" => Kind::Amount,
        (["." | ","], [1..=6, 2]) => Kind::Decimal,
        _ => Kind::Digits,
    };
    Some(number(tokens, start..start + groups.len(), groups.concat(), kind))
}

/// Returns the meaning of a number word. Callers do not always speak the language of the call, so
/// every language is tried.
fn meaning(word: &str) -> Option<(NumberWord, Language)> {
    let languages = [Language::English, Language::German, Language::Russian];
    let known = languages.into_iter().find_map(|it| Some((number_word(word, it)?, it)));
    known.or_else(|| {
        let meaning = match word {
            "cent" | "cents" => NumberWord::Hundred,
            "mil" | "mille" => NumberWord::Large,
            _ => NumberWord::Value(foreign_numbers::value(word)?),
        };
        Some((meaning, Language::Other))
    })
}

/// Reads the words of one value, such as "seven", "double four" or "two thousand and forty-nine".
fn cardinal(tokens: &[Token<'_>], start: usize) -> Option<Number> {
    let (mut thousands, mut value) = match meaning(&tokens[start].text)?.0 {
        NumberWord::Value(value) => (0, value),
        // A lone "cents" is a currency.
        NumberWord::Hundred if tokens[start].text == "cents" => return None,
        NumberWord::Hundred => (0, 100),
        NumberWord::Large => (1_000, 0),
        NumberWord::Repeat(times) => {
            let next = following(tokens, start + 1).filter(|next| next.text.chars().count() == 1);
            let word = following(tokens, start + 1).and_then(|next| meaning(&next.text));
            let digit = match word {
                Some((NumberWord::Value(digit), _)) => digit.to_string(),
                _ => next.map(|next| next.text.clone())?,
            };
            return Some(number(tokens, start..start + 2, digit.repeat(times), Kind::Digits));
        }
    };

    let mut end = start + 1;
    loop {
        let has_conjunction =
            following(tokens, end).is_some_and(|it| CONJUNCTIONS.contains(&it.text));
        let index = end + usize::from(has_conjunction);
        let next = following(tokens, index).filter(|next| next.boundary == Boundary::Word);
        let Some((next, (word, language))) = next.and_then(|it| Some((it, meaning(&it.text)?)))
        else {
            break;
        };
        let is_french = next.text.starts_with("cent");
        match word {
            NumberWord::Large if thousands == 0 && value > 0 => {
                (thousands, value) = (u32::from(value) * 1_000, 0);
            }
            NumberWord::Hundred if (1..100).contains(&value) && !(is_french && value > 9) => {
                value *= 100;
            }
            // French says "quatre-vingt" for 80, and counts on to 19 after 60 and 80.
            NumberWord::Value(20) if value % 100 == 4 && next.text.starts_with("vingt") => {
                value += 76
            }
            NumberWord::Value(teen @ 10..=16)
                if language == Language::Other && matches!(value % 100, 60 | 80) =>
            {
                value += teen;
            }
            // "Eight hundred five" may be the start of 800 5.
            NumberWord::Value(..10)
                if language == Language::English
                    && value >= 100
                    && value % 100 == 0
                    && !has_conjunction =>
            {
                break;
            }
            NumberWord::Value(rest) if thousands > 0 && value == 0 && rest > 0 => value = rest,
            NumberWord::Value(rest) if continues(value, rest, language) => value += rest,
            _ => break,
        }
        end = index + 1;
    }
    Some(number(tokens, start..end, (thousands + u32::from(value)).to_string(), Kind::Digits))
}

/// Reads a word such as "to" that follows a single digit, or is a whole utterance.
fn homophone(tokens: &[Token<'_>], index: usize, previous: Option<&Number>) -> Option<Number> {
    let follows_digit = previous.is_some_and(|it| it.tokens.end == index && it.digits.len() == 1);
    let is_alone = following(tokens, index).is_none() && following(tokens, index + 1).is_none();
    let token = if is_alone {
        &tokens[index]
    } else {
        following(tokens, index).filter(|_| follows_digit)?
    };
    let is_group =
        |next: &Token<'_>| next.text.len() > 1 && next.text.starts_with(char::is_numeric);
    if following(tokens, index + 1).is_some_and(is_group) {
        return None;
    }

    let position = HOMOPHONES.0.split(' ').position(|word| word == token.text)?;
    let digit = ["1", "2", "2", "4", "8"][position];
    Some(number(tokens, index..index + 1, digit.to_owned(), Kind::Digits))
}

fn month_or_placeholder(tokens: &[Token<'_>], index: usize) -> Option<Number> {
    let token = &tokens[index];
    let start = token.range.start.saturating_sub(1);
    if token.source.text.get(start..).is_some_and(|text| text.starts_with(REDACTED)) {
        let bytes = start..start + REDACTED.len();
        let kind = Kind::Redacted;
        return Some(Number { tokens: index..index + 1, bytes, digits: String::new(), kind });
    }

    // The verb "may" is followed by a word, and the month by a number or the end of its clause.
    let next = following(tokens, index + 1).filter(|next| next.boundary == Boundary::Word);
    let is_verb = token.text == "may"
        && next.is_some_and(|next| {
            next.text.starts_with(char::is_alphabetic)
                && !DATE_WORDS.contains(&next.text)
                && meaning(&next.text).is_none()
        });
    let is_month = MONTHS.contains(&token.text) && !is_verb;
    is_month.then(|| number(tokens, index..index + 1, String::new(), Kind::Date))
}

/// Marks the values that have a currency or a unit, and decides what each decimal is.
fn mark_amounts(tokens: &[Token<'_>], values: &mut [Number]) {
    let is_open = |kind| matches!(kind, Kind::Digits | Kind::Decimal | Kind::Formatted);
    for value in values.iter_mut().filter(|it| is_open(it.kind)) {
        let (first, last) = (&tokens[value.tokens.start], &tokens[value.tokens.end - 1]);
        let has_sign = first.before().ends_with(CURRENCY_SIGNS)
            || last
                .after()
                .trim_start()
                .strip_prefix(CURRENCY_SIGNS)
                .is_some_and(|rest| !rest.starts_with(char::is_numeric));
        let next = following(tokens, value.tokens.end).filter(|it| it.boundary == Boundary::Word);
        let suffix = last.text.trim_start_matches(char::is_numeric);
        let has_unit = next.is_some_and(|next| UNITS.contains(&next.text))
            || (suffix != last.text && UNITS.contains(suffix))
            || last.text.starts_with("cent") && value.tokens.len() == 1;
        let is_count = following(tokens, value.tokens.start).is_some()
            && first.boundary == Boundary::Word
            && COUNTS.contains(&tokens[value.tokens.start - 1].text)
            && value.digits.len() == 1
            && next.is_none_or(|next| meaning(&next.text).is_none());
        let is_ordinal = suffix != last.text && ORDINAL_ENDINGS.contains(suffix);

        if value.digits.len() >= CARD_DIGITS_MIN {
            continue;
        }
        if has_sign || has_unit || is_count {
            value.kind = Kind::Amount;
        } else if is_ordinal {
            value.kind = Kind::Formatted;
        }
    }

    // An engine may write a card number as "45.39, 14.88, 03.43, 64.67".
    let is_adjacent = |one: &Number, next: &Number| {
        let is_numeral = |value: &Number| matches!(value.kind, Kind::Digits | Kind::Decimal);
        is_numeral(one) && is_numeral(next) && one.tokens.end == next.tokens.start
    };
    for run in values.chunk_by_mut(is_adjacent) {
        let is_card = run.iter().map(|value| value.digits.len()).sum::<usize>() >= CARD_DIGITS_MIN;
        for value in run.iter_mut().filter(|value| value.kind == Kind::Decimal) {
            value.kind = if is_card { Kind::Digits } else { Kind::Formatted };
        }
    }
}

/// Marks the day and the year that follow the name of a month.
fn mark_dates(tokens: &[Token<'_>], values: &mut [Number]) {
    let mut digits_left = 0;
    let mut end = 0;
    for value in values {
        let is_beside = following(tokens, value.tokens.start).is_some()
            && tokens[end..value.tokens.start].iter().all(|it| DATE_WORDS.contains(&it.text));
        end = value.tokens.end;
        digits_left = match value.kind {
            Kind::Date => 6,
            Kind::Digits if is_beside && is_date_part(&value.digits, digits_left) => {
                value.kind = Kind::Date;
                digits_left - value.digits.len()
            }
            _ => 0,
        };
    }
}

fn is_date_part(digits: &str, digits_left: usize) -> bool {
    digits.len() <= digits_left && (digits.len() <= 2 || is_year(digits))
}

/// Returns true for four digits that could be a year of these two centuries.
pub(super) fn is_year(digits: &str) -> bool {
    digits.len() == 4 && (digits.starts_with("19") || digits.starts_with("20"))
}

/// Joins the digits of an utterance that only fillers separate.
fn join(tokens: &[Token<'_>], values: Vec<Number>) -> Vec<Number> {
    let mut numbers: Vec<Number> = Vec::new();
    for value in values {
        match numbers.last_mut() {
            Some(last)
                if (last.kind, value.kind) == (Kind::Digits, Kind::Digits)
                    && tokens[last.tokens.start].utterance
                        == tokens[value.tokens.start].utterance
                    && tokens[last.tokens.end..value.tokens.start].iter().all(is_filler) =>
            {
                last.digits += &value.digits;
                (last.tokens.end, last.bytes.end) = (value.tokens.end, value.bytes.end);
            }
            _ => numbers.push(value),
        }
    }
    numbers
}

/// Returns true for "oh", "the one" and their like, unless the utterance has nothing else.
fn is_ordinary_word(tokens: &[Token<'_>], number: &Number) -> bool {
    let words = &tokens[number.tokens.clone()];
    let has_other_words = following(tokens, number.tokens.start).is_some()
        || following(tokens, number.tokens.end).is_some();
    let is_ambiguous = |word: &Token<'_>| {
        AMBIGUOUS.contains(&word.text) || HOMOPHONES.contains(&word.text) || is_filler(word)
    };
    // "One, yes" is a digit, but "oh, yes" is not.
    let is_read_back =
        matches!(words, [word] if word.text == "one") && stands_alone(tokens, number);
    words.len() <= 2 && has_other_words && !is_read_back && words.iter().all(is_ambiguous)
}
