//! Spells numbers, dates and times as callers say them, independently of the parsers' tables.

fn word(table: &str, index: usize) -> String {
    table.split_whitespace().nth(index).expect("the table has the word").to_owned()
}

/// Joins the parts that are not empty.
fn join(separator: &str, parts: &[String]) -> String {
    parts.iter().filter(|part| !part.is_empty()).cloned().collect::<Vec<_>>().join(separator)
}

/// Spells a number below one million.
pub(super) fn cardinal(language: &str, number: usize) -> String {
    let (small, tens) = match language {
        "en" => (
            "zero one two three four five six seven eight nine ten eleven twelve thirteen fourteen \
             fifteen sixteen seventeen eighteen nineteen",
            "- - twenty thirty forty fifty sixty seventy eighty ninety",
        ),
        "de" => (
            "null eins zwei drei vier fünf sechs sieben acht neun zehn elf zwölf dreizehn vierzehn \
             fünfzehn sechzehn siebzehn achtzehn neunzehn",
            "- - zwanzig dreißig vierzig fünfzig sechzig siebzig achtzig neunzig",
        ),
        "ru" => (
            "ноль один два три четыре пять шесть семь восемь девять десять одиннадцать двенадцать \
             тринадцать четырнадцать пятнадцать шестнадцать семнадцать восемнадцать девятнадцать",
            "- - двадцать тридцать сорок пятьдесят шестьдесят семьдесят восемьдесят девяносто",
        ),
        "es" => (
            "cero uno dos tres cuatro cinco seis siete ocho nueve diez once doce trece catorce \
             quince dieciséis diecisiete dieciocho diecinueve veinte veintiuno veintidós \
             veintitrés veinticuatro veinticinco veintiséis veintisiete veintiocho veintinueve",
            "- - - treinta cuarenta cincuenta sesenta setenta ochenta noventa",
        ),
        _ => (
            "zéro un deux trois quatre cinq six sept huit neuf dix onze douze treize quatorze \
             quinze seize dix-sept dix-huit dix-neuf",
            "- - vingt trente quarante cinquante soixante soixante quatre-vingt quatre-vingt",
        ),
    };
    let part = |part: usize| if part == 0 { String::new() } else { cardinal(language, part) };
    let prefix = |count: usize| match (language, count) {
        ("de", _) => part(count).replace("eins", "ein"),
        ("fr" | "es", 1) => String::new(),
        _ => part(count),
    };
    let scale = |words: &str| {
        word(words, super::LANGUAGES.iter().take_while(|it| **it != language).count())
    };
    let space = if language == "de" { "" } else { " " };
    match (language, number) {
        (_, ..20) | ("es", ..30) => word(small, number),
        ("es", ..100) => join(" y ", &[word(tens, number / 10), part(number % 10)]),
        ("es", 100) => "cien".to_owned(),
        ("es", ..1_000) => {
            let hundreds = "- ciento doscientos trescientos cuatrocientos quinientos seiscientos \
                setecientos ochocientos novecientos";
            join(" ", &[word(hundreds, number / 100), part(number % 100)])
        }
        ("de", ..100) => join("und", &[prefix(number % 10), word(tens, number / 10)]),
        ("fr", 21 | 31 | 41 | 51 | 61) => format!("{} et un", word(tens, number / 10)),
        ("fr", 71) => "soixante et onze".to_owned(),
        ("fr", 60..100) => join("-", &[word(tens, number / 10), part(number % 20)]),
        (_, ..100) => join(" ", &[word(tens, number / 10), part(number % 10)]),
        ("ru", ..1_000) => {
            let hundreds =
                "- сто двести триста четыреста пятьсот шестьсот семьсот восемьсот девятьсот";
            join(" ", &[word(hundreds, number / 100), part(number % 100)])
        }
        (_, ..1_000) => join(
            space,
            &[prefix(number / 100), scale("hundred hundert - cent"), part(number % 100)],
        ),
        _ => {
            let thousand = scale("thousand tausend тысяч mille mil");
            join(space, &[prefix(number / 1_000), thousand, part(number % 1_000)])
        }
    }
}

fn ordinal(language: &str, number: usize) -> String {
    let table = match language {
        "en" => {
            "- first second third fourth fifth sixth seventh eighth ninth tenth eleventh twelfth"
        }
        "de" => "- ersten zweiten dritten vierten fünften sechsten siebten achten",
        "ru" => "- первого второго третьего четвёртого пятого шестого седьмого восьмого",
        "es" => "- primero",
        _ => "- premier",
    };
    let regular = cardinal(language, number);
    match (language, number) {
        _ if number < table.split(' ').count() => word(table, number),
        ("en" | "ru", 21..) if number != 30 => {
            format!("{} {}", cardinal(language, number / 10 * 10), ordinal(language, number % 10))
        }
        ("en", _) => regular.replace("ty", "tie") + "th",
        ("de", ..20) => regular + "ten",
        ("de", _) => regular + "sten",
        ("ru", _) => regular.trim_end_matches('ь').to_owned() + "ого",
        _ => regular,
    }
}

pub(super) fn year(language: &str, year: usize) -> String {
    let (century, rest) = (cardinal(language, year / 100), cardinal(language, year % 100));
    match (language, year) {
        ("en", ..2000 | 2010..) => format!("{century} {rest}"),
        ("de", ..2000) => format!("{century}hundert{rest}"),
        _ => cardinal(language, year),
    }
}

pub(super) fn dates(language: &str, month: usize, day: usize) -> [String; 2] {
    let months = match language {
        "en" => {
            "January February March April May June July August September October November December"
        }
        "de" => {
            "Januar Februar März April Mai Juni Juli August September Oktober November Dezember"
        }
        "ru" => "января февраля марта апреля мая июня июля августа сентября октября ноября декабря",
        "es" => {
            "enero febrero marzo abril mayo junio julio agosto septiembre octubre noviembre diciembre"
        }
        _ => "janvier février mars avril mai juin juillet août septembre octobre novembre décembre",
    };
    let (month, ordinal) = (word(months, month - 1), ordinal(language, day));
    match language {
        "en" => [format!("the {ordinal} of {month}"), format!("{month} {day}")],
        "de" => [format!("am {ordinal} {month}"), format!("{day}. {month}")],
        "ru" => [format!("{ordinal} {month}"), format!("{day} {month}")],
        "es" => [format!("el {ordinal} de {month}"), format!("{day} de {month}")],
        _ => [format!("le {ordinal} {month}"), format!("le {day} {month}")],
    }
}

pub(super) fn times(language: &str, hour: usize, minute: usize) -> Vec<String> {
    let say = |number: usize| cardinal(language, number);
    let minutes = if minute == 0 { String::new() } else { say(minute) };
    let (this, next) = ((hour + 11) % 12 + 1, hour % 12 + 1);
    let half_day = if hour < 12 { "a.m." } else { "p.m." };
    let digital = match (language, minute) {
        ("en", 1..10) => format!("{} oh {minutes} {half_day}", say(this)),
        ("en", _) => format!("{} {minutes} {half_day}", say(this)),
        ("de", _) => format!("{} Uhr {minutes}", say(hour)),
        ("ru", ..10) => format!("{} часов {} минут", say(hour), say(minute)),
        ("ru", _) => format!("{} часов {minutes}", say(hour)),
        ("es", 1..) => format!("a las {} y {minutes}", say(hour)),
        ("es", _) => format!("a las {} horas", say(hour)),
        _ => format!("{} heures {minutes}", say(hour)),
    };
    let relative = match (language, minute) {
        (_, 0) => say(this),
        ("en", ..=30) => format!("{minutes} past {}", say(this)),
        ("en", _) => format!("{} minutes to {}", say(60 - minute), say(next)),
        ("de", 30) => format!("halb {}", say(next)),
        ("de", ..30) => format!("{minutes} nach {}", say(this)),
        ("de", _) => format!("{} vor {}", say(60 - minute), say(next)),
        ("ru", ..=30) => format!("{minutes} минут {}", ordinal(language, next)),
        ("ru", _) => format!("без {} минут {}", 60 - minute, say(next)),
        ("es", _) => format!("a las {} menos {}", say(next), say(60 - minute)),
        _ => format!("{} heures moins {}", say(next), say(60 - minute)),
    };
    vec![format!("{hour:02}:{minute:02}"), digital, relative]
}
