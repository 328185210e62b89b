//! Converts numbers, alone or with a noun as in "two minutes", into sequences of voice clips.

use ::spoken_values::Decimal;

use crate::{Language, clip_catalogue};

/// The singular and plural clip names of a countable noun.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct CountableNoun(pub(super) &'static str, pub(super) &'static str);

pub(super) const MINUTE: CountableNoun = CountableNoun("minute", "minutes");
pub(super) const HOUR: CountableNoun = CountableNoun("hour", "hours");
const THOUSAND: CountableNoun = CountableNoun("thousand", "thousands");
const MILLION: CountableNoun = CountableNoun("million", "millions");

/// Numbers from this value up are read digit by digit.
const SPELL_FROM: u64 = 1_000_000_000;

/// Builds the sequence of clip names for one spoken value.
pub(super) struct PhraseBuilder {
    pub(super) language: Language,
    pub(super) clips: Vec<String>,
}

impl PhraseBuilder {
    pub(super) fn new(language: Language) -> PhraseBuilder {
        PhraseBuilder { language, clips: Vec::new() }
    }

    pub(super) fn add(&mut self, name: impl Into<String>) {
        self.clips.push(name.into());
    }

    /// Appends the clip `name` to the phrase if that clip exists in the current language. Returns
    /// whether it was appended.
    pub(super) fn add_if_known(&mut self, name: &str) -> bool {
        let is_known = clip_catalogue::clip_text(self.language, name).is_some();
        if is_known {
            self.add(name);
        }
        is_known
    }

    pub(super) fn signed(&mut self, number: i64) {
        if number < 0 {
            self.add("minus");
        }
        self.number(number.unsigned_abs(), None);
    }

    /// Adds a number and then the digits of its fraction, as in "three point one four".
    pub(super) fn decimal(&mut self, number: Decimal) {
        let (whole, fraction) = number.split();
        if number.scaled < 0 {
            self.add("minus");
        }
        self.number(whole, None);
        if !fraction.is_empty() {
            self.add("point");
            self.spell(&fraction);
        }
    }

    /// Adds a number in the grammatical gender of `noun`.
    pub(super) fn number(&mut self, number: u64, noun: Option<CountableNoun>) {
        if number >= SPELL_FROM {
            return self.spell(&number.to_string());
        }
        let (millions, thousands, rest) =
            (number / 1_000_000, number / 1_000 % 1_000, number % 1_000);
        if millions > 0 {
            self.count(millions, MILLION);
        }
        if thousands == 1 && matches!(self.language, Language::French | Language::Russian) {
            self.add("thousand");
        } else if thousands > 0 {
            self.count(thousands, THOUSAND);
        }
        if rest > 0 || number == 0 {
            self.below_thousand(rest, number > rest, noun);
        }
    }

    fn below_thousand(&mut self, number: u64, follows: bool, noun: Option<CountableNoun>) {
        let (hundreds, rest) = (number / 100, number % 100);
        if hundreds > 0 {
            self.add(format!("number-{}", hundreds * 100));
        }
        if rest == 0 && hundreds > 0 {
            return;
        }
        if self.language == Language::English && (hundreds > 0 || follows) {
            self.add("and");
        }
        let gender = noun.map_or("", |noun| if self.is_feminine(noun) { "-f" } else { "-m" });
        self.below_hundred(rest, gender);
    }

    /// Adds a number below 100. If it has no clip of its own, as in Russian, it is built from tens
    /// and units.
    fn below_hundred(&mut self, number: u64, gender: &str) {
        if !self.add_if_known(&format!("number-{number}{gender}"))
            && !self.add_if_known(&format!("number-{number}"))
        {
            self.add(format!("number-{}", number / 10 * 10));
            self.below_hundred(number % 10, gender);
        }
    }

    fn is_feminine(&self, noun: CountableNoun) -> bool {
        match self.language {
            Language::English => false,
            Language::German => ["minute", "hour", "million", "kopeck"].contains(&noun.0),
            Language::French => ["minute", "hour", "pound"].contains(&noun.0),
            Language::Russian => ["minute", "thousand", "kopeck"].contains(&noun.0),
        }
    }

    /// Adds a number followed by the matching form of `noun`.
    pub(super) fn count(&mut self, number: u64, noun: CountableNoun) {
        self.number(number, Some(noun));
        // French needs "de" after whole millions: "un million d'euros".
        let is_of = number > 0
            && number.is_multiple_of(1_000_000)
            && self.add_if_known(&format!("{}-of", noun.1));
        if !is_of {
            self.noun(number, noun);
        }
    }

    /// Appends the form of `noun` that agrees with `number`, such as "minute" or "minutes". Russian
    /// has a further form for numbers that end in 2 to 4. A missing form falls back to the plural
    /// and then to the singular.
    fn noun(&mut self, number: u64, noun: CountableNoun) {
        let is_one = match self.language {
            Language::English | Language::German => number == 1,
            Language::French => number < 2,
            Language::Russian => number % 10 == 1 && number % 100 != 11,
        };
        let is_few = (2..=4).contains(&(number % 10)) && !(12..=14).contains(&(number % 100));
        let _ = !is_one
            && (is_few && self.add_if_known(&format!("{}-few", noun.1))
                || self.add_if_known(noun.1))
            || self.add_if_known(noun.0);
    }

    /// Adds an amount in two units, such as euros and cents or hours and minutes. A zero part is
    /// omitted, unless both parts are zero.
    pub(super) fn major_and_minor(
        &mut self,
        (major_amount, major_unit): (u64, CountableNoun),
        (minor_amount, minor_unit): (u64, CountableNoun),
    ) {
        if major_amount > 0 || minor_amount == 0 {
            self.count(major_amount, major_unit);
        }
        if major_amount > 0 && minor_amount > 0 {
            self.add_if_known("and");
        }
        if minor_amount > 0 {
            self.count(minor_amount, minor_unit);
        }
    }

    pub(super) fn minutes(&mut self, minutes: u32) {
        let (hours, minutes) = (u64::from(minutes / 60), u64::from(minutes % 60));
        if hours > 0 {
            self.major_and_minor((hours, HOUR), (minutes, MINUTE))
        } else {
            self.count(minutes, MINUTE)
        }
    }

    /// Adds digits and letters one by one.
    pub(super) fn spell(&mut self, text: &str) {
        for letter in text.chars() {
            match letter.to_ascii_lowercase() {
                digit @ '0'..='9' => self.add(format!("digit-{digit}")),
                letter @ 'a'..='z' => self.add(format!("letter-{letter}")),
                '+' => self.add("plus"),
                '*' => self.add("star"),
                '#' => self.add("hash"),
                _ => {}
            }
        }
    }
}
