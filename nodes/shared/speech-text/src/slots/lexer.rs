//! Turns a transcript into tokens.

use super::{
    numbers,
    token::{Numeral, Period, Token, Unit, number},
    vocabulary::{MAX_PHRASE_WORDS, Vocabulary},
};
use crate::{
    language::{HESITATIONS, Language},
    number_words::{NumberWord, number_word},
    tokenizer::{Boundary, words},
};

/// Longer runs of digits get this value, which is too large for every slot.
const MAX_NUMBER: i64 = 999_999_999_999;

/// A word, or the digits or letters of a word such as "3pm".
struct Piece {
    text: String,
    /// The meaning of the punctuation and symbols before the piece.
    marks: Vec<Token>,
    /// True if no space is between the piece and the digits before it.
    is_suffix: bool,
}

/// Returns the tokens of `text`, with number words combined and without fillers.
pub(super) fn tokens(text: &str, vocabulary: &Vocabulary) -> Vec<Token> {
    let pieces = pieces(text, vocabulary.language);
    let mut tokens = Vec::new();
    let mut rest = pieces.as_slice();
    while let [piece, ..] = rest {
        tokens.extend(&piece.marks);
        if piece.is_suffix
            && vocabulary.ordinal_suffixes.contains(&piece.text)
            && let Some(last) = tokens.last_mut()
            && let Token::Number(digits) = *last
        {
            *last = Token::Ordinal(digits.value);
            rest = &rest[1..];
        } else if piece.is_suffix && piece.text == "h" {
            // Engines write "14h20" in every language.
            tokens.push(Token::OClock);
            rest = &rest[1..];
        } else if let Some((meaning, length)) = longest_phrase(rest, vocabulary) {
            tokens.extend(meaning);
            rest = &rest[length..];
        } else {
            tokens.extend(word_tokens(&piece.text, vocabulary));
            rest = &rest[1..];
        }
    }

    let mut tokens = numbers::combine(&disambiguate(tokens, vocabulary), vocabulary.language);
    tokens.retain(|token| !matches!(token, Token::Filler | Token::The));
    tokens.dedup_by(|next, previous| *next == Token::Pause && *previous == Token::Pause);
    tokens
}

/// Splits `text` into pieces. The last piece is empty, and has the final punctuation.
fn pieces(text: &str, language: Language) -> Vec<Piece> {
    let is_digit = |c: char| c.is_ascii_digit();
    let mut pieces: Vec<Piece> = Vec::new();
    let mut end = 0;
    for word in words(text, language) {
        // The parts of a contraction share one range, so nothing is between them.
        let mut gap = text.get(end..word.range.start).unwrap_or("");
        let mut has_pause = word.boundary != Boundary::Word;
        end = word.range.end;

        let mut rest = word.text.as_str();
        while !rest.is_empty() {
            let is_number = rest.starts_with(is_digit);
            let (run, tail) =
                rest.split_at(rest.find(|c| is_digit(c) != is_number).unwrap_or(rest.len()));
            let previous = pieces.last().map_or("", |piece| piece.text.as_str());
            let follows_number = previous.ends_with(is_digit);
            // The points of "p.m." and "тыс." end no sentence.
            let is_abbreviation = matches!(previous, "a" | "p" | "m" | "тыс" | "руб");
            let marks = match gap.chars().collect::<Vec<_>>()[..] {
                [c @ ('.' | ',' | ':' | '/' | '-' | '–')] if follows_number && is_number => {
                    vec![Token::Separator(if c == '–' { '-' } else { c })]
                }
                [.., '-' | '−'] | [.., '-' | '−', '$' | '€' | '£']
                    if is_number && (previous.is_empty() || gap.starts_with(' ')) =>
                {
                    vec![Token::Minus]
                }
                _ => marks(gap, has_pause && !(is_abbreviation && gap.trim_end() == ".")),
            };
            let is_suffix = follows_number && matches!(gap, "" | "-");
            pieces.push(Piece { text: run.to_owned(), marks, is_suffix });
            (rest, gap, has_pause) = (tail, "", false);
        }
    }
    pieces.push(Piece { text: String::new(), marks: marks(&text[end..], true), is_suffix: false });
    pieces
}

/// Returns the tokens for the characters between two words.
fn marks(gap: &str, has_pause: bool) -> Vec<Token> {
    let symbol = gap.chars().find_map(|c| match c {
        '$' | '€' | '£' | '₽' => Some(Token::Currency),
        '¢' => Some(Token::Cents),
        '%' => Some(Token::Percent),
        _ => None,
    });
    let mut marks: Vec<Token> =
        has_pause.then_some(Token::Pause).into_iter().chain(symbol).collect();
    // A symbol belongs to the next number in ", $5", and to the previous one in "5 €, ".
    if !gap.ends_with(['$', '€', '£']) {
        marks.reverse();
    }
    marks
}

/// Returns the tokens of the longest phrase at the start of `pieces`, and its number of pieces.
fn longest_phrase<'a>(
    pieces: &[Piece],
    vocabulary: &'a Vocabulary,
) -> Option<(&'a [Token], usize)> {
    let mut phrase = String::new();
    let mut longest = None;
    for (index, piece) in pieces.iter().take(MAX_PHRASE_WORDS).enumerate() {
        if index > 0 {
            if !piece.marks.is_empty() {
                break;
            }
            phrase.push(' ');
        }
        phrase.push_str(&piece.text);
        longest = vocabulary.lookup(&phrase).map(|tokens| (tokens, index + 1)).or(longest);
    }
    longest
}

/// Returns the tokens of a word that is not in the vocabulary.
fn word_tokens(word: &str, vocabulary: &Vocabulary) -> Vec<Token> {
    if word.is_empty() || HESITATIONS.contains(word) {
        Vec::new()
    } else if word.starts_with(|c: char| c.is_ascii_digit()) {
        let value = word.parse().map_or(MAX_NUMBER, |value: i64| value.min(MAX_NUMBER));
        vec![Token::Number(Numeral { value, width: word.len() as u32, is_written: true })]
    } else if let Some(tokens) = compound(word, vocabulary) {
        tokens
    } else if vocabulary.language.is_stop_word(word) {
        vec![Token::Neutral]
    } else {
        vec![Token::Other]
    }
}

/// Reads a number word, or a compound such as "zweitausenddreihundert" or "полтретьего".
fn compound(word: &str, vocabulary: &Vocabulary) -> Option<Vec<Token>> {
    match number_word(word, vocabulary.language) {
        Some(NumberWord::Value(value)) => return Some(vec![number(value.into())]),
        Some(NumberWord::Hundred) => return Some(vec![Token::Hundred]),
        Some(NumberWord::Repeat(_) | NumberWord::Large) | None => {}
    }
    let part = |part: &str| match vocabulary.lookup(part) {
        Some(tokens) => Some(tokens.to_vec()),
        None if part.is_empty() => Some(Vec::new()),
        None => compound(part, vocabulary),
    };
    match vocabulary.language {
        Language::German => {
            let joints = "tausend hundert einhalb vormittag nachmittag mittag abend früh";
            if let Some((joint, (head, tail))) =
                joints.split(' ').find_map(|joint| Some((joint, word.split_once(joint)?)))
            {
                let tail = tail.strip_prefix("und").unwrap_or(tail);
                return Some(
                    [part(head)?, vocabulary.lookup(joint)?.to_vec(), part(tail)?].concat(),
                );
            }
            if let Some([day @ Token::Weekday(_)]) =
                word.strip_suffix("morgen").and_then(|day| vocabulary.lookup(day))
            {
                return Some(vec![*day, Token::Period(Period::Morning)]);
            }
            german_ordinal(word).map(|ordinal| vec![ordinal])
        }
        Language::Russian => match vocabulary.lookup(word.strip_prefix("пол")?)? {
            [hour @ Token::Ordinal(_)] => Some(vec![Token::Quarters(2), *hour]),
            [Token::Scales(scale)] => Some(vec![Token::Quarters(2), Token::Scale(*scale)]),
            _ => None,
        },
        Language::English
        | Language::French
        | Language::Spanish
        | Language::Listed(_)
        | Language::Other => None,
    }
}

/// Reads a regular ordinal such as "neunten" or "einundzwanzigster".
fn german_ordinal(word: &str) -> Option<Token> {
    let stem = word.strip_suffix(['n', 'm', 'r', 's']).unwrap_or(word).strip_suffix("te")?;
    match number_word(stem.strip_suffix('s').unwrap_or(stem), Language::German)? {
        NumberWord::Value(value) => Some(Token::Ordinal(value.into())),
        NumberWord::Hundred | NumberWord::Repeat(_) | NumberWord::Large => None,
    }
}

/// Replaces the tokens whose meaning depends on their neighbours.
fn disambiguate(mut tokens: Vec<Token>, vocabulary: &Vocabulary) -> Vec<Token> {
    use Token::*;
    for index in 0..tokens.len() {
        let (before, after) = (&tokens[..index], &tokens[index + 1..]);
        let token = match vocabulary.language {
            Language::Spanish => spanish_meaning(before, tokens[index], after),
            _ => tokens[index],
        };
        tokens[index] = match (before, token, after) {
            // "Fifty a month" and "$50 for two tickets" do not continue the number.
            ([.., Number(_) | Currency], Article, [Unit(_), ..])
            | ([.., Number(_) | Currency], Filler | The, [Number(_), ..]) => Neutral,
            (_, From, [Number(_), To, ..]) => Vague,
            (_, From, _) | ([.., In], At | Neutral, [Number(_) | Article, ..]) => Filler,

            (_, Article, [Unit(_) | Hundred | Scale(_) | Currency | Cents | OClock, ..]) => {
                number(1)
            }
            (_, Article, [Pause | Point | Month(_), ..])
                if matches!(vocabulary.language, Language::French | Language::Spanish) =>
            {
                number(1)
            }
            ([.., Number(_) | Point | Month(_) | Ordinal(_)], Oh, [Number(_) | Oh, ..])
            | ([.., Number(_) | Point], Oh, [Pause, ..])
            | (_, Oh, [Number(_), Number(_) | Hundred | Oh, ..]) => number(0),
            (_, Article | Oh, _) => Filler,

            ([.., Number(_) | Hundred | Quarters(_)], Scales(scale), _) => Scale(scale),
            // "Тысяч пять" means about five thousand.
            (_, Scales(scale), [count @ Number(_), ..]) => {
                let count = *count;
                tokens[index + 1] = Scale(scale);
                count
            }
            (_, Scales(_), _) => Vague,

            ([.., In, Number(_)] | [.., In, Number(_), Number(_)], DaysOrAfternoon, _)
            | (_, DaysOrAfternoon, [Ago, ..]) => Unit(self::Unit::Days),
            (_, DaysOrAfternoon, _) => Period(self::Period::Afternoon),
            (_, token, _) => token,
        };
    }
    tokens
}

/// Returns the meaning of "a", "del", "para" or a number between its neighbours.
fn spanish_meaning(before: &[Token], token: Token, after: &[Token]) -> Token {
    use Token::*;
    // The longest time is like "las dos y treinta y cinco de la tarde".
    let clause = before.iter().rev().take(9);
    let follows_time = clause
        .take_while(|it| !matches!(it, Pause | Not | Or | Correction | Neutral | Other))
        .any(|it| *it == At);
    let next = after.iter().take(4).find(|it| !matches!(it, Filler | To | In | For));

    match (before, token, after) {
        // "El cinco por la tarde" is a day, and not five in the afternoon.
        (
            [.., The | Unit(self::Unit::Days) | Weekday(_)] | [.., The, Number(_), And],
            Number(day),
            _,
        ) if matches!(next, Some(Period(_) | NamedHour(_) | At)) => Ordinal(day.value),

        // "De las dos a las cuatro" is a range, but "el 2 a las cuatro" is a day and a time.
        (_, To, [At | NamedHour(_), ..]) if !follows_time => Filler,
        (_, To, [Period(_), ..] | [Filler, Period(_), ..]) => Filler,

        ([.., Quarters(1) | Minutes], For, [At, ..]) => Before,
        // "Dos para las tres" is more likely a table for two.
        ([.., Number(minutes)], For, [At, ..]) if minutes.value % 5 == 0 => Before,

        // The numbers in "el 15 del mes", "del dos mil" and "las 5 del 3 de mayo" are separate.
        ([.., Number(_)], Of, [Unit(_), ..] | [Number(_), Scale(_), ..])
        | ([.., Number(_)], Of, [Number(_), Filler, Month(_), ..]) => Neutral,
        ([.., Number(_)], Of, [Number(_), ..]) if !follows_time => Separator('/'),
        (_, For | Of, _) => Filler,
        _ => token,
    }
}
