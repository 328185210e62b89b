//! Tests how numbers, times and money are spoken in each language.

use speech::spoken_values::{Locale, SpokenValue, to_clip_names, to_text};
use speech::{Language, clip_catalogue};

fn language(tag: &str) -> Language {
    Language::from_tag(tag).expect("the language is built in")
}

fn number(number: i64) -> SpokenValue {
    SpokenValue::Number(number)
}

fn money(minor: i64, currency: &str) -> SpokenValue {
    SpokenValue::Money { minor, currency: currency.to_owned() }
}

const fn time(hour: u8, minute: u8) -> SpokenValue {
    SpokenValue::Time { hour, minute }
}

const fn date(year: Option<u16>, month: u8, day: u8) -> SpokenValue {
    SpokenValue::Date { year, month, day }
}

fn assert_verbalized(tag: &str, cases: &[(SpokenValue, &str)]) {
    for (value, expected) in cases {
        assert_eq!(to_text(value, language(tag)), *expected, "{value:?}");
    }
}

#[test]
fn values_are_verbalised_in_english() {
    assert_verbalized(
        "en",
        &[
            (number(21), "twenty-one"),
            (number(105), "one hundred and five"),
            (number(-3), "minus three"),
            (number(12_345_006), "twelve million three hundred and forty-five thousand and six"),
            (SpokenValue::QueuePosition(3), "three in line."),
            (time(0, 0), "midnight"),
            (time(12, 5), "twelve oh five p.m."),
            (time(21, 30), "nine thirty p.m."),
            (date(None, 6, 3), "June third"),
            (date(Some(2026), 12, 31), "December thirty-first twenty twenty-six"),
            (date(Some(2005), 1, 1), "January first two thousand and five"),
            (date(Some(1909), 5, 22), "May twenty-second nineteen oh nine"),
            (SpokenValue::Minutes(1), "one minute"),
            (SpokenValue::Minutes(65), "one hour and five minutes"),
            (money(520, "EUR"), "five euros and twenty cents"),
            (money(101, "GBP"), "one pound and one penny"),
            (money(99, "usd"), "ninety-nine cents"),
            (money(0, "CHF"), "zero Swiss francs"),
            (money(1_205, "SEK"), "twelve point zero five S E K"),
            (money(500, "JPY"), "five hundred J P Y"),
            (SpokenValue::Digits("+49 30-1 #B".to_owned()), "plus four nine three zero one hash B"),
        ],
    );
}

#[test]
fn values_are_verbalised_in_german() {
    assert_verbalized(
        "de",
        &[
            (number(1), "eins"),
            (number(21), "einundzwanzig"),
            (number(101), "einhunderteins"),
            (number(2_321), "zweitausenddreihunderteinundzwanzig"),
            (number(1_001_000), "eine Million eintausend"),
            (time(1, 0), "ein Uhr"),
            (time(0, 5), "null Uhr fünf"),
            (time(21, 1), "einundzwanzig Uhr eins"),
            (date(None, 6, 3), "dritten Juni"),
            (date(Some(1999), 3, 7), "siebten März neunzehnhundertneunundneunzig"),
            (date(Some(2026), 5, 21), "einundzwanzigsten Mai zweitausendsechsundzwanzig"),
            (SpokenValue::Minutes(1), "eine Minute"),
            (SpokenValue::Minutes(61), "eine Stunde und eine Minute"),
            (money(101, "EUR"), "ein Euro und ein Cent"),
            (money(10_100, "GBP"), "einhundertein Pfund"),
            (money(201, "RUB"), "zwei Rubel und eine Kopeke"),
        ],
    );
}

#[test]
fn values_are_verbalised_in_french() {
    assert_verbalized(
        "fr",
        &[
            (number(71), "soixante et onze"),
            (number(80), "quatre-vingts"),
            (number(81), "quatre-vingt-un"),
            (number(97), "quatre-vingt-dix-sept"),
            (number(200), "deux cents"),
            (number(203), "deux cent trois"),
            (number(1_000), "mille"),
            (number(80_000), "quatre-vingt mille"),
            (number(200_000_000), "deux cents millions"),
            (time(0, 0), "minuit"),
            (time(0, 5), "zéro heure cinq"),
            (time(21, 1), "vingt et une heures une"),
            (date(None, 6, 1), "premier juin"),
            (date(Some(2026), 6, 21), "vingt et un juin deux mille vingt-six"),
            (SpokenValue::Minutes(21), "vingt et une minutes"),
            (SpokenValue::Minutes(0), "zéro minute"),
            (money(8_001, "EUR"), "quatre-vingts euros et un centime"),
            (money(100_000_000, "EUR"), "un million d'euros"),
            (money(100, "GBP"), "une livre sterling"),
        ],
    );
}

#[test]
fn values_are_verbalised_in_russian() {
    assert_verbalized(
        "ru",
        &[
            (number(2), "два"),
            (number(2_000), "две тысячи"),
            (number(21_011), "двадцать одна тысяча одиннадцать"),
            (number(1_905), "тысяча девятьсот пять"),
            (number(5_000_000), "пять миллионов"),
            (time(1, 2), "один час две минуты"),
            (time(21, 0), "двадцать один час"),
            (date(None, 6, 3), "третьего июня"),
            (date(Some(2026), 12, 31), "тридцать первого декабря две тысячи двадцать шестого года"),
            (date(Some(1945), 5, 9), "девятого мая тысяча девятьсот сорок пятого года"),
            (date(Some(2000), 1, 1), "первого января двухтысячного года"),
            (SpokenValue::Minutes(2), "две минуты"),
            (SpokenValue::Minutes(5), "пять минут"),
            (SpokenValue::Minutes(21), "двадцать одна минута"),
            (SpokenValue::Minutes(11), "одиннадцать минут"),
            (money(10_203, "RUB"), "сто два рубля три копейки"),
            (money(11_200, "USD"), "сто двенадцать долларов"),
            (money(500, "EUR"), "пять евро"),
        ],
    );
}

#[test]
fn values_are_verbalised_in_spanish() {
    assert_verbalized(
        "es",
        &[
            (number(1), "uno"),
            (number(21), "veintiuno"),
            (number(100), "cien"),
            (number(101), "ciento uno"),
            (number(1_000), "mil"),
            (number(21_500), "veintiún mil quinientos"),
            (number(100_000), "cien mil"),
            (number(31_001_000), "treinta y un millones mil"),
            (time(0, 0), "las doce de la noche"),
            (time(1, 1), "la una y un minuto de la madrugada"),
            (time(9, 21), "las nueve y veintiuno de la mañana"),
            (time(12, 30), "las doce y media del mediodía"),
            (time(13, 15), "la una y cuarto de la tarde"),
            (date(None, 6, 1), "primero de junio"),
            (date(Some(2026), 12, 31), "treinta y uno de diciembre de dos mil veintiséis"),
            (SpokenValue::Minutes(21), "veintiún minutos"),
            (SpokenValue::Minutes(61), "una hora y un minuto"),
            (SpokenValue::Minutes(21 * 60), "veintiuna horas"),
            (money(0, "EUR"), "cero euros"),
            (money(101, "EUR"), "un euro con un céntimo"),
            (money(100_000_000, "EUR"), "un millón de euros"),
            (money(100_000_100, "USD"), "un millón un dólares"),
            (money(20_020_100, "GBP"), "doscientas mil doscientas una libras"),
            (money(20_000_000_000, "GBP"), "doscientos millones de libras"),
            (money(2_150, "MXN"), "veintiún pesos mexicanos con cincuenta centavos"),
            (money(-1_205, "SEK"), "menos doce coma cero cinco ese e ka"),
        ],
    );
}

#[test]
fn parsed_text_is_spoken_as_the_same_value() {
    for (tag, format, text, expected) in [
        ("en", "money", "$12.50", "twelve dollars and fifty cents"),
        ("en", "money", "500 JPY", "five hundred J P Y"),
        ("en", "money", "-1.5 KWD", "minus one point five zero zero K W D"),
        ("en", "money", "-7 SEK", "minus seven S E K"),
        ("en", "number", "42.0", "forty-two"),
        ("en", "number", "-0.05", "minus zero point zero five"),
        ("en", "time", "5:30 PM", "five thirty p.m."),
        ("de", "money", "1.200,05 EUR", "eintausendzweihundert Euro und fünf Cent"),
        ("de", "number", "12.5", "zwölf Komma fünf"),
        ("fr", "number", "-3,5", "moins trois virgule cinq"),
        ("ru", "number", "12,5", "двенадцать запятая пять"),
    ] {
        let value = SpokenValue::parse(format, text, &Locale::of_languages([tag, ""]));
        assert_eq!(value.map(|value| to_text(&value, language(tag))).as_deref(), Ok(expected));
    }
}

/// Returns the number that English clips add up to, in the way that a listener does.
fn heard_number(clips: &[String]) -> i64 {
    let (mut total, mut group) = (0, 0);
    for clip in clips {
        match clip.as_str() {
            "and" | "minus" => {}
            "thousand" => (total, group) = (total + group * 1_000, 0),
            "million" => (total, group) = (total + group * 1_000_000, 0),
            name => {
                match name.split_once('-').map(|(kind, digits)| (kind, digits.parse::<i64>())) {
                    Some(("number", Ok(number))) => group += number,
                    Some(("digit", Ok(digit))) => group = group * 10 + digit,
                    _ => panic!("{name} is not part of a number"),
                }
            }
        }
    }
    total + group
}

#[test]
fn caller_hears_the_amount_that_was_written() {
    let rng = &mut fastrand::Rng::with_seed(3);
    for _ in 0..2_000 {
        let limit = 10_i64.pow(rng.u32(1..12));
        let (sign, euros, cents) = (["", "-"][rng.usize(..2)], rng.i64(1..limit), rng.i64(0..100));
        let text = format!("{sign}{euros}{}{cents:02} EUR", [',', '.'][rng.usize(..2)]);
        let value = SpokenValue::parse("money", &text, &Locale::of_languages(["en", ""]));
        let clips = to_clip_names(&value.expect("the amount is valid"), Language::ENGLISH);
        let mut amounts = clips.split(|clip| clip.starts_with("euro") || clip.starts_with("cent"));
        let heard = [(); 2].map(|()| amounts.next().map(heard_number));
        assert_eq!(
            (clips[0] == "minus", heard),
            (sign == "-", [Some(euros), Some(cents)]),
            "{text}"
        );
    }
}

#[test]
fn every_generated_clip_name_exists() {
    let mut values: Vec<SpokenValue> =
        (0..3_000).chain((3_000..1_000_000).step_by(997)).map(number).collect();
    values.extend([i64::MIN, i64::MAX, 999_999_999, 1_000_000_000].map(number));
    values.extend(
        (0..=255).flat_map(|hour| [0, 1, 9, 15, 30, 59, 60].map(|minute| time(hour, minute))),
    );
    values.extend((0..3_000).step_by(7).map(SpokenValue::Minutes));
    values.extend((1890..2110).map(|year| date(Some(year), 1, 1)));
    values.extend((0..=40).flat_map(|day| (0..=13).map(move |month| date(None, month, day))));
    for currency in ["EUR", "USD", "GBP", "CHF", "RUB", "MXN", "SEK", "KWD", "", "Ж1"] {
        values.extend(
            (-200..30_000)
                .step_by(101)
                .chain([i64::MIN, 200_000_000])
                .map(|minor| money(minor, currency)),
        );
    }
    values.extend([
        SpokenValue::QueuePosition(0),
        SpokenValue::QueuePosition(u32::MAX),
        SpokenValue::Digits((0..255).map(char::from).collect()),
    ]);
    for language in Language::ALL {
        for value in &values {
            let clips = to_clip_names(value, language);
            assert!(!clips.is_empty(), "a rule of {language:?} fails for {value:?}");
            let missing =
                clips.into_iter().find(|name| clip_catalogue::clip_text(language, name).is_none());
            assert_eq!(missing, None, "{value:?} needs a clip that {language:?} lacks");
        }
    }
}

#[test]
fn language_is_parsed_from_its_tag() {
    assert_eq!(
        ["de-AT", "FR", "ru_RU", "es-419", "tlh", "-", ""]
            .map(|tag| Language::from_tag(tag).map(Language::code)),
        [Some("de"), Some("fr"), Some("ru"), Some("es"), None, None, None]
    );
    assert_eq!(Language::ENGLISH.code(), "en");
}

#[test]
fn all_languages_have_the_same_phrases() {
    let phrases = |language| {
        let is_phrase = |name: &&str| {
            clip_catalogue::clip_text(language, name).is_some_and(|words| words.ends_with('.'))
        };
        clip_catalogue::names(language).into_iter().filter(is_phrase).collect::<Vec<_>>()
    };
    let missing = |name: &&str| {
        Language::ALL
            .into_iter()
            .any(|language| clip_catalogue::clip_text(language, name).is_none())
    };
    let known: Vec<_> = phrases(language("de")).into_iter().filter(missing).collect();
    assert!(known.is_empty(), "{known:?}");
}
