//! The grammar of times of day.

use super::{
    date,
    mentions::{Grammar, Phrase, either},
    token::{
        self, Numeral, Parsed,
        Token::{self, *},
        skip,
    },
    vocabulary::Vocabulary,
};
use crate::language::Language;

/// Times are counted in minutes since midnight.
const HOUR: i64 = 60;
const HALF_DAY: i64 = 12 * HOUR;
const DAY: i64 = 24 * HOUR;

/// Without a part of the day, a time is first read as one of the twelve hours from this one.
const DAYTIME_START: i64 = 7 * HOUR;

pub(super) struct TimeGrammar(pub(super) &'static Vocabulary);

/// What the caller has said about a time.
#[derive(Clone, Copy, Default)]
pub(super) struct TimeFields {
    clock: Option<Clock>,
    period: Option<token::Period>,
    /// A time that this one corrects. In "8 p.m., no, nine", nine is in the evening too.
    near: Option<i64>,
    change: Option<Change>,
}

/// A correction that names no hour.
#[derive(Clone, Copy)]
enum Change {
    /// The minutes after the earlier time, as in "an hour later".
    Shift(i64),
    /// The minutes after the earlier time's full hour, as in "no, half past".
    FromHour(i64),
}

/// A reading of a clock.
#[derive(Clone, Copy)]
struct Clock {
    minutes: i64,
    /// True if the reading is that of a 24-hour clock, as "15:00" and "03:00" are.
    is_24_hour: bool,
}

impl Grammar for TimeGrammar {
    type Fields = TimeFields;

    fn phrase<'a>(&self, tokens: &'a [Token]) -> Parsed<'a, Phrase<TimeFields>> {
        let language = self.0.language;
        if let Some(rest) = date::skip_date(tokens) {
            return Some((Phrase::Unrelated, rest));
        }
        if let Some((change, rest)) = change(tokens, language) {
            let fields = TimeFields { change: Some(change), ..TimeFields::default() };
            return Some((Phrase::Explicit(fields), rest));
        }
        match tokens {
            [Period(period), rest @ ..] => {
                let fields = TimeFields { period: Some(*period), ..TimeFields::default() };
                Some((Phrase::Explicit(fields), rest))
            }
            // "In ten minutes" depends on the current time, which is not known here.
            [In, Number(_), OClock | Minutes, rest @ ..] => Some((Phrase::Unusable, rest)),
            [Day(_) | Weekday(_), rest @ ..] => Some((Phrase::Unrelated, rest)),
            _ => match time_of_day(tokens, language)? {
                // "4.30" is a time here, unless it is the date in "am 2.11. um 16 Uhr".
                (Phrase::Bare(fields), rest)
                    if tokens.len() - rest.len() > 1 && !skip(rest, Pause).starts_with(&[At]) =>
                {
                    Some((Phrase::Explicit(fields), rest))
                }
                parsed => Some(parsed),
            },
        }
    }

    fn merge(first: TimeFields, second: TimeFields) -> Option<TimeFields> {
        // The period next to the clock is said last in "tonight at 8 p.m.".
        let period = second.period.or(first.period);
        let clock = either(first.clock, second.clock)?;
        // A change applies to another mention, so it is not a part of that one.
        second.change.is_none().then_some(TimeFields { clock, period, ..first })
    }

    fn complete(fields: TimeFields, neighbour: TimeFields) -> TimeFields {
        if let (None, Some(change), Some(time)) =
            (fields.clock, fields.change, times(neighbour).first())
        {
            let minutes = match change {
                Change::Shift(minutes) => time + minutes,
                Change::FromHour(minutes) => time - time % HOUR + minutes,
            };
            let clock = Some(Clock { minutes: minutes.rem_euclid(DAY), is_24_hour: true });
            return TimeFields { clock, ..fields };
        }
        match (fields.clock, neighbour.clock) {
            (None, clock) if fields.period.is_some() => TimeFields { clock, ..fields },
            (None, _) => fields,
            (Some(_), None) => TimeFields { period: fields.period.or(neighbour.period), ..fields },
            (Some(_), Some(_)) => match times(neighbour)[..] {
                [only] => TimeFields { near: fields.near.or(Some(only)), ..fields },
                _ => fields,
            },
        }
    }

    fn offered_fields(&self, value: &str) -> Option<TimeFields> {
        let time: jiff::civil::Time = value.parse().ok()?;
        let minutes = i64::from(time.hour()) * HOUR + i64::from(time.minute());
        // "No, in the morning" may move the time to the other half of the day.
        let clock = Some(Clock { minutes: minutes % HALF_DAY, is_24_hour: false });
        let period = if minutes < HALF_DAY { token::Period::Morning } else { token::Period::Pm };
        Some(TimeFields { clock, period: Some(period), ..TimeFields::default() })
    }

    fn readings(&self, fields: TimeFields) -> Vec<String> {
        times(fields).iter().map(|time| format!("{:02}:{:02}", time / HOUR, time % HOUR)).collect()
    }
}

/// Returns the tokens after a phrase that can only be a time.
pub(super) fn skip_time(tokens: &[Token], language: Language) -> Option<&[Token]> {
    match time_of_day(tokens, language)? {
        (Phrase::Explicit(_), rest) => Some(rest),
        _ => None,
    }
}

fn times(fields: TimeFields) -> Vec<i64> {
    let Some(clock) = fields.clock else { return Vec::new() };
    let from = |start: i64| (start + (clock.minutes - start).rem_euclid(HALF_DAY)).rem_euclid(DAY);
    let first_hour = fields.period.map(|period| match period {
        token::Period::Morning | token::Period::Forenoon => 0,
        token::Period::Afternoon => 9,
        token::Period::Pm => 12,
        token::Period::Evening => 13,
        token::Period::Night => 18,
    });
    match first_hour.map(|hour| from(hour * HOUR)) {
        // "15 Uhr morgens" contradicts itself, but engines do write "03:00 PM".
        Some(time) if clock.minutes >= 13 * HOUR && time != clock.minutes => Vec::new(),
        Some(time @ ..HOUR)
            if fields.period == Some(token::Period::Forenoon) && !clock.is_24_hour =>
        {
            vec![time + HALF_DAY, time]
        }
        Some(time) => vec![time],
        None if clock.is_24_hour => vec![clock.minutes],
        None => {
            let time = from(fields.near.map_or(DAYTIME_START, |near| near - HALF_DAY / 2));
            vec![time, (time + HALF_DAY) % DAY]
        }
    }
}

/// Reads "half an hour later", or "half past" or "y media" without an hour.
fn change(tokens: &[Token], language: Language) -> Parsed<'_, Change> {
    Some(match *tokens {
        [Later(unit), ref rest @ ..] => (Change::Shift(unit), rest),
        [Number(count), Later(unit), ref rest @ ..] => (Change::Shift(count.value * unit), rest),
        [Quarters(count), Later(unit), ref rest @ ..] => (Change::Shift(count * unit / 4), rest),
        [sign @ (And | Minus), Quarters(count), Pause, ..] if language == Language::Spanish => {
            (Change::FromHour(count * if sign == And { 15 } else { -15 }), &tokens[2..])
        }
        _ => match minutes(tokens)? {
            (count @ ..HOUR, [side @ (After | Before | To), rest @ ..])
                if rest.starts_with(&[Pause]) =>
            {
                (Change::FromHour(if *side == After { count } else { -count }), rest)
            }
            _ => return None,
        },
    })
}

fn time_of_day(tokens: &[Token], language: Language) -> Parsed<'_, Phrase<TimeFields>> {
    let start = skip(tokens, At);
    let (clock, rest) =
        relative_clock(start, language).or_else(|| digital_clock(start, language))?;
    let used = &start[..start.len() - rest.len()];
    let (period, rest) = match rest {
        [NamedHour(12), rest @ ..] => (Some(token::Period::Afternoon), rest),
        [NamedHour(_), rest @ ..] => (Some(token::Period::Night), rest),
        [Period(period), rest @ ..] => (Some(*period), rest),
        _ => (None, rest),
    };

    let is_marked = |token: &Token| !matches!(token, Number(_) | Pause | Separator('.' | '-'));
    let is_explicit = start.len() < tokens.len() || period.is_some() || used.iter().any(is_marked);
    let phrase = match (clock, rest) {
        // The number counts something else, as in "for two people".
        (_, [Unit(_) | Minutes | Currency | Scale(_), ..]) if used.len() == 1 => Phrase::Unrelated,
        (_, [Other, ..]) if !is_explicit && matches!(used, [Number(n)] if n.width < 3) => {
            Phrase::Unrelated
        }
        (None, _) if !is_explicit && used.len() == 1 => Phrase::Unrelated,
        (None, _) => Phrase::Unusable,
        (Some(_), _) => {
            let fields = TimeFields { clock, period, ..TimeFields::default() };
            if is_explicit { Phrase::Explicit(fields) } else { Phrase::Bare(fields) }
        }
    };
    Some((phrase, rest))
}

/// Reads a time whose minutes come first, such as "ten to five" or "halb drei". The clock is
/// `None` if there is no such time.
fn relative_clock(tokens: &[Token], language: Language) -> Parsed<'_, Option<Clock>> {
    let (offset, rest) = match tokens {
        // The Russian "без двадцати три" is 2:40, although its numbers also read as 23.
        [Minus, Number(both), rest @ ..]
            if (21..30).contains(&both.value) && hour(skip(rest, Minutes)).is_none() =>
        {
            return Some((clock(Numeral::spoken(both.value - 20), -20), skip(rest, OClock)));
        }
        [Minus, rest @ ..] => minutes(rest).map(|(minutes, rest)| (-minutes, rest))?,
        // "Half three" is 3:30, but "halb drei" and "полтретьего" are 2:30.
        [Quarters(2), rest @ ..] if language == Language::English && hour(rest).is_some() => {
            (30, rest)
        }
        [Quarters(count), rest @ ..] if hour(rest).is_some() => (count * 15 - HOUR, rest),
        _ => {
            // "Two to four" is a range, because nobody omits the word "minutes" there.
            let is_range = matches!(tokens, [Number(n), To, ..] if n.value % 5 != 0);
            let (minutes, rest) = minutes(tokens).filter(|_| !is_range)?;
            match rest {
                [After, Quarters(2), rest @ ..] => (minutes - 30, rest),
                [Before, Quarters(2), rest @ ..] => (-minutes - 30, rest),
                [After, rest @ ..] => (minutes, rest),
                [Before, At, rest @ ..] if language == Language::Spanish => (-minutes, rest),
                [Before, rest @ ..] => (-minutes, rest),
                [To, rest @ ..] if language == Language::English => (-minutes, rest),
                [Ordinal(hour), rest @ ..] if language == Language::Russian && *hour <= 12 => {
                    return Some((clock(Numeral::spoken(*hour), minutes - HOUR), rest));
                }
                _ => return None,
            }
        }
    };
    // "10 to 12:30" is a range.
    let (hour, rest) = hour(rest).filter(|(_, rest)| !matches!(rest, [Separator(_), ..]))?;
    Some((clock(hour, offset), skip(rest, OClock)))
}

/// Reads a time whose hour comes first, such as "2:30", "fourteen hundred" or "midi et quart".
fn digital_clock(tokens: &[Token], language: Language) -> Parsed<'_, Option<Clock>> {
    if let [Number(digits), rest @ ..] = tokens
        && (3..=4).contains(&digits.width)
    {
        let hour = Numeral { value: digits.value / 100, width: digits.width - 2, ..*digits };
        return Some((clock(hour, digits.value % 100), skip(rest, OClock)));
    }
    let (hour, rest) = hour(tokens)?;
    let (minutes, rest) = match rest {
        [Separator(':'), Number(minutes), Separator(':'), Number(_), rest @ ..] => {
            (minutes.value, rest)
        }
        // "10-11" is a range, but engines write "10-30" for a time.
        [Separator('-'), Number(next), ..] if next.value < 24 && next.value % 15 != 0 => (0, rest),
        [Separator(':' | '.' | ',' | '-') | Point, Number(minutes), rest @ ..]
        | [Number(minutes), rest @ ..]
            if minutes.width == 2 =>
        {
            (minutes.value, skip(rest, Minutes))
        }
        [Separator(_), Number(next), rest @ ..]
            if next.width != 2 && tokens[1] != Separator('-') =>
        {
            return Some((None, rest));
        }
        [Pause, Number(minutes), rest @ ..] if matches!(minutes.value, 15 | 25..60) => {
            (minutes.value, rest)
        }
        [Number(minutes), Minutes, rest @ ..] => (minutes.value, rest),
        _ => {
            let has_unit = rest.starts_with(&[OClock]) || matches!(tokens, [NamedHour(_), ..]);
            let rest = skip(rest, OClock);
            let offset = match rest {
                [Minus, tail @ ..] => minutes(tail).map(|(minutes, tail)| (-minutes, tail)),
                [And, tail @ ..] if matches!(tail, [Quarters(_), ..] | [_, Minutes, ..]) => {
                    minutes(tail)
                }
                // "Las tres y diez" needs no word for minutes, but "con dos niños" counts children.
                [And | With, Number(_), Other, ..] => None,
                [And | With, tail @ ..] if language == Language::Spanish => minutes(tail),
                _ if has_unit && date::skip_date(rest).is_none() => minutes(rest),
                _ => None,
            };
            offset.unwrap_or((0, rest))
        }
    };
    Some((clock(hour, minutes), skip(rest, OClock)))
}

fn hour(tokens: &[Token]) -> Parsed<'_, Numeral> {
    match tokens {
        [Number(hour), rest @ ..] => Some((*hour, rest)),
        // Noon is "012", because a leading zero marks the 24-hour clock.
        [NamedHour(hour), rest @ ..] => {
            Some((Numeral { width: 3, ..Numeral::spoken(*hour) }, rest))
        }
        _ => None,
    }
}

fn minutes(tokens: &[Token]) -> Parsed<'_, i64> {
    match tokens {
        [Number(minutes), rest @ ..] => Some((minutes.value, skip(rest, Minutes))),
        [Quarters(count), rest @ ..] => Some((count * 15, rest)),
        _ => None,
    }
}

/// Returns the time that is `offset` minutes after `hour`, if there is one.
fn clock(hour: Numeral, offset: i64) -> Option<Clock> {
    let minutes = (hour.value * HOUR + offset).rem_euclid(DAY);
    let is_24_hour = !(1..=12).contains(&hour.value) || hour.has_leading_zero();
    let is_valid = offset.abs() < HOUR && hour.value * HOUR + offset <= DAY;
    is_valid.then_some(Clock { minutes, is_24_hour })
}
