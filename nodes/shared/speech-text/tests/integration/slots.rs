//! Tests the slot parsers on labelled answers, on generated answers and on random text.

mod held_out;
mod spelling;

use jiff::{ToSpan, civil::date};
use speech_text::slots::{Date, SlotContext, SlotType, SlotValue, parse};

const TUNING: &str = include_str!("../slots/tuning.txt");
const TYPES: [SlotType; 4] = [SlotType::Date, SlotType::Time, SlotType::Amount, SlotType::Text];
const LANGUAGES: [&str; 5] = ["en", "de", "ru", "fr", "es"];
const TODAY: Date = date(2027, 3, 3);

fn slot_type(name: &str) -> SlotType {
    let mut types = TYPES.into_iter();
    types.find(|it| format!("{it:?}").eq_ignore_ascii_case(name)).expect("the type exists")
}

fn context(language: &str, today: Date) -> SlotContext<'_> {
    SlotContext { language, today, prefers_past: false, requires_year: false, offered: "" }
}

/// Returns `VALUE`, `VALUE or ALTERNATIVE`, or `-` for no value.
fn summary(slot_type: SlotType, text: &str, context: &SlotContext<'_>) -> String {
    match parse(slot_type, text, context) {
        Some(SlotValue { value, alternative: Some(other) }) => format!("{value} or {other}"),
        Some(SlotValue { value, alternative: None }) => value,
        None => "-".to_owned(),
    }
}

/// Returns the heading, the expected summary and the text of each answer in a set.
fn labelled_answers(set: &'static str) -> Vec<(Vec<&'static str>, &'static str, &'static str)> {
    let (mut heading, mut answers) = (Vec::new(), Vec::new());
    for line in set.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if let Some(fields) = line.strip_prefix('[') {
            heading = fields.trim_end_matches(']').split(' ').collect();
        } else {
            let (expected, texts) = line.split_once(": ").expect("the line has a colon");
            answers.extend(texts.split(" | ").map(|text| (heading.clone(), expected, text)));
        }
    }
    answers
}

#[test]
fn tuning_answers_have_their_values() {
    check_labelled_answers(TUNING);
}

#[track_caller]
fn check_labelled_answers(set: &'static str) {
    let mut failures = Vec::new();
    for (heading, expected, text) in labelled_answers(set) {
        let today = heading[2].parse().expect("the heading has a date");
        let prefers_past = heading.get(3) == Some(&"past");
        let context = SlotContext { prefers_past, ..context(heading[0], today) };
        let actual = summary(slot_type(heading[1]), text, &context);
        if actual != expected {
            failures.push(format!("{heading:?} {text:?} gives {actual}, not {expected}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn answers_in_the_guide_have_their_values() {
    let guide = include_str!("../../../../../docs/guides/ivr/speech-slots.md");
    let (_, table) = guide.split_once("| Second reading |\n").expect("the guide has the table");
    let rows: Vec<&str> = table.lines().skip(1).take_while(|line| !line.is_empty()).collect();
    assert!(rows.len() > 20);
    for row in rows {
        let cells: Vec<&str> = row.split('|').map(|cell| cell.trim_matches([' ', '`'])).collect();
        let [_, name, language, text, value, second, _] = cells[..] else { panic!("{row}") };
        let expected = if second.is_empty() { value } else { &format!("{value} or {second}") };
        assert_eq!(summary(slot_type(name), text, &context(language, TODAY)), expected, "{row}");
    }
}

#[test]
fn a_correction_keeps_the_rest_of_the_offered_value() {
    for (slot_type, offered, text, expected) in [
        (SlotType::Date, "2027-05-13", "No, the 30th.", "2027-05-30"),
        (SlotType::Date, "2027-05-13", "No, June.", "2027-06-13"),
        (SlotType::Date, "2027-05-13", "No, Friday.", "2027-03-05"),
        (SlotType::Date, "2027-05-13", "That is right.", "-"),
        (SlotType::Date, "2027-03-31", "No, the 1st.", "2027-04-01"),
        (SlotType::Date, "2028-03-02", "No, April 2nd.", "2027-04-02"),
        (SlotType::Date, "1985-05-13", "No, May 30th.", "1985-05-30"),
        (SlotType::Date, "1985-05-13", "No, 1995.", "1995-05-13"),
        (SlotType::Time, "08:30", "No, in the evening.", "20:30"),
        (SlotType::Time, "20:30", "No, nine.", "21:00 or 09:00"),
        (SlotType::Time, "20:30", "No, later.", "-"),
        (SlotType::Time, "15:00", "No, half past.", "15:30"),
        (SlotType::Time, "15:00", "No, quarter to.", "14:45"),
        (SlotType::Time, "11:30", "No, an hour later.", "12:30"),
        (SlotType::Time, "15:00", "Half an hour earlier, please.", "14:30"),
        (SlotType::Time, "", "An hour later.", "-"),
        (SlotType::Text, "12 Mill Road", "No, 14.", "14 Mill Road"),
        (SlotType::Text, "12 Mill Road, Leeds", "No, Mill Lane.", "12 Mill Lane, Leeds"),
        (SlotType::Text, "12 Mill Road, Flat 3", "No, 14.", "-"),
        (SlotType::Text, "John Smith", "No, Smythe.", "John Smythe"),
        (SlotType::Text, "John Smith", "No, S-M-Y-T-H.", "John Smyth"),
        (SlotType::Text, "John Smith", "No, Jones.", "-"),
        (SlotType::Text, "John Smith", "No, it's Peter Jones.", "Peter Jones"),
        (SlotType::Text, "John Smith", "No, you misheard me.", "-"),
        (SlotType::Text, "John Smith", "Spot on.", "-"),
    ] {
        let context = SlotContext { offered, ..context("en", TODAY) };
        assert_eq!(summary(slot_type, text, &context), expected, "{text} after {offered}");
    }
}

#[test]
fn a_spanish_correction_keeps_the_rest_of_the_offered_value() {
    for (slot_type, offered, text, expected) in [
        (SlotType::Date, "2027-05-13", "El treinta.", "2027-05-30"),
        (SlotType::Date, "2027-05-13", "No, de junio.", "2027-06-13"),
        (SlotType::Time, "15:00", "No, de la mañana.", "03:00"),
        (SlotType::Time, "08:30", "No, de la noche.", "20:30"),
        (SlotType::Time, "15:00", "No, y media.", "15:30"),
        (SlotType::Time, "15:00", "No, menos cuarto.", "14:45"),
        (SlotType::Time, "11:30", "No, una hora más tarde.", "12:30"),
        (SlotType::Time, "15:00", "Media hora antes, por favor.", "14:30"),
        (SlotType::Time, "15:00", "No, mañana.", "-"),
        (SlotType::Time, "15:00", "No, en una hora y media.", "-"),
    ] {
        let context = SlotContext { offered, ..context("es", TODAY) };
        assert_eq!(summary(slot_type, text, &context), expected, "{text} after {offered}");
    }
}

#[test]
fn every_date_is_read_from_its_spoken_forms() {
    let mut random = fastrand::Rng::with_seed(67);
    for day in date(2028, 1, 1).series(1.day()).take(366) {
        let today = day - random.i32(0..365).days();
        let year = if (day.month(), day.day()) == (2, 29) { 1984 } else { random.i16(1920..2060) };
        let with_year = date(year, day.month(), day.day());
        for language in LANGUAGES {
            let year = spelling::year(language, year as usize);
            for text in spelling::dates(language, day.month() as usize, day.day() as usize) {
                let read = |text: &str| summary(SlotType::Date, text, &context(language, today));
                assert_eq!(read(&text), day.to_string(), "{text} on {today}");
                for text in [format!("{text} {year}"), format!("{text}, {}", with_year.year())] {
                    assert_eq!(read(&text), with_year.to_string(), "{text}");
                }
            }
        }
    }
}

#[test]
fn every_time_is_read_from_its_spoken_forms() {
    for (hour, minute) in (0..24).flat_map(|hour| (0..60).map(move |minute| (hour, minute))) {
        let expected = format!("{hour:02}:{minute:02}");
        for language in LANGUAGES {
            for text in spelling::times(language, hour, minute) {
                let actual = summary(SlotType::Time, &text, &context(language, TODAY));
                assert!(actual.split(" or ").any(|it| it == expected), "{text} gives {actual}");
            }
        }
    }
}

#[test]
fn amounts_are_read_from_their_spoken_forms() {
    let mut random = fastrand::Rng::with_seed(67);
    for whole in (1..200).chain((0..500).map(|_| random.usize(200..1_000_000))) {
        let cents = whole * 7 % 99 + 1;
        for (language, currency) in
            LANGUAGES.into_iter().zip(["dollars", "Euro", "рублей", "euros", "pesos con"])
        {
            let read = |text: &str| summary(SlotType::Amount, text, &context(language, TODAY));
            let text = spelling::cardinal(language, whole);
            assert_eq!(read(&text), whole.to_string(), "{text}");
            let text = format!("{text} {currency} {}", spelling::cardinal(language, cents));
            assert_eq!(read(&text), format!("{whole}.{cents:02}"), "{text}");
        }
    }
}

#[test]
fn a_weekday_is_within_a_week_on_the_requested_side_of_today() {
    let names = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];
    for today in date(2027, 12, 25).series(1.day()).take(14) {
        for (name, prefers_past) in names.iter().flat_map(|name| [(name, false), (name, true)]) {
            let context = SlotContext { prefers_past, ..context("en", today) };
            let slot = parse(SlotType::Date, name, &context).expect("a weekday is a date");
            let day: Date = slot.value.parse().expect("the value is a date");
            let days = (day - today).get_days() * if prefers_past { -1 } else { 1 };
            assert_eq!(format!("{:?}", day.weekday()), *name);
            assert!((1..=7).contains(&days), "{name} on {today} gives {day}");
        }
    }
}

#[test]
fn random_words_give_a_valid_value_or_none() {
    let mut random = fastrand::Rng::with_seed(67);
    let answers = labelled_answers(TUNING);
    let odd =
        ["0", "00", "99999999999999999999", "-", ".", ":", "$", "٣", "½", "\u{0}", "e\u{301}"];
    for language in LANGUAGES {
        let texts = answers.iter().filter(|(heading, ..)| heading[0] == language);
        let words: Vec<&str> = texts.flat_map(|(.., text)| text.split(' ')).chain(odd).collect();
        for _ in 0..2_000 {
            let mut text = String::new();
            for _ in 0..random.usize(1..9) {
                text += words[random.usize(..words.len())];
                text += [" ", " ", " ", " ", ", ", ".", "-", ""][random.usize(..8)];
            }
            let offered = ["", "12 Mill Road", "2028-02-29", "23:59"][random.usize(..4)];
            let today = [TODAY, TODAY, Date::MIN, Date::MAX][random.usize(..4)];
            let context = SlotContext {
                language,
                today,
                prefers_past: random.bool(),
                requires_year: false,
                offered,
            };
            for slot_type in TYPES {
                let Some(slot) = parse(slot_type, &text, &context) else { continue };
                assert_ne!(Some(&slot.value), slot.alternative.as_ref(), "{text}");
                for value in slot.alternative.iter().chain([&slot.value]) {
                    assert!(is_valid(slot_type, value), "{text:?} gives {value:?}");
                }
            }
        }
    }
}

fn is_valid(slot_type: SlotType, value: &str) -> bool {
    match slot_type {
        SlotType::Date => value.len() == 10 && value.parse::<Date>().is_ok(),
        SlotType::Time => value.len() == 5 && value.parse::<jiff::civil::Time>().is_ok(),
        SlotType::Amount => value.parse().is_ok_and(|amount: f64| (0.0..1e9).contains(&amount)),
        SlotType::Text => {
            (1..=200).contains(&value.chars().count()) && !value.contains(char::is_control)
        }
    }
}

/// A parser whose cost is quadratic would need minutes for each of these texts.
#[test]
fn very_long_answers_are_parsed_in_linear_time() {
    for word in ["1 ", "1.", "thousand ", "not Monday, ", "no, ", "a "] {
        let text = word.repeat(10_000);
        for slot_type in TYPES {
            let value = parse(slot_type, &text, &context("en", TODAY));
            assert!(value.is_none_or(|it| is_valid(slot_type, &it.value)), "{word}");
        }
    }
    assert_eq!(parse(SlotType::Text, &"word ".repeat(41), &context("en", TODAY)), None);
}
