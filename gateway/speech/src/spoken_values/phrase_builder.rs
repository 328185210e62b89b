//! Divides a value into the parts that a grammar's rules speak. Signs, fractions and spelling work
//! alike in all languages, and need no rules.

use ::spoken_values::{Decimal, SpokenValue, minor_unit_digits};

use crate::grammar::Grammar;

/// Builds the sequence of clip names for one value. Its methods return `None` if a rule fails.
pub(super) struct PhraseBuilder<'a> {
    grammar: &'a Grammar<'a>,
    clips: Vec<String>,
}

impl<'a> PhraseBuilder<'a> {
    pub(super) fn speak(grammar: &'a Grammar<'a>, value: &SpokenValue) -> Option<Vec<String>> {
        let mut builder = Self { grammar, clips: Vec::new() };
        match value {
            SpokenValue::Number(number) => {
                builder.decimal(Decimal { scaled: *number, decimals: 0 })?
            }
            SpokenValue::Decimal(number) => builder.decimal(*number)?,
            SpokenValue::Digits(digits) => builder.spell(digits),
            SpokenValue::QueuePosition(position) => {
                builder.rule("position", &[(*position).into()])?
            }
            SpokenValue::Time { hour, minute } => builder.time((*hour).into(), (*minute).into())?,
            SpokenValue::Date { year, month, day } => {
                builder.date(year.map(u64::from), (*month).into(), (*day).into())?;
            }
            SpokenValue::Minutes(minutes) => builder.duration((*minutes).into())?,
            SpokenValue::Money { minor, currency } => builder.money(*minor, currency)?,
        }
        Some(builder.clips)
    }

    fn rule(&mut self, name: &str, arguments: &[u64]) -> Option<()> {
        self.clips.extend(self.grammar.clips(name, arguments)?);
        Some(())
    }

    /// Adds a number and then the digits of its fraction, as in "three point one four".
    fn decimal(&mut self, number: Decimal) -> Option<()> {
        let (whole, fraction) = number.split();
        self.sign(number.scaled);
        self.rule("number", &[whole])?;
        if !fraction.is_empty() {
            self.clips.push("point".to_owned());
            self.spell(&fraction);
        }
        Some(())
    }

    fn time(&mut self, hour: u64, minute: u64) -> Option<()> {
        if hour > 23 || minute > 59 {
            return self.numbers([hour, minute]);
        }
        self.rule("time", &[hour, minute])
    }

    fn date(&mut self, year: Option<u64>, month: u64, day: u64) -> Option<()> {
        if !(1..=12).contains(&month) || !(1..=31).contains(&day) {
            return self.numbers([day, month].into_iter().chain(year));
        }
        match year {
            Some(year) => self.rule("date-with-year", &[year, month, day]),
            None => self.rule("date", &[month, day]),
        }
    }

    fn duration(&mut self, minutes: u64) -> Option<()> {
        if minutes < 60 {
            return self.rule("minutes", &[minutes]);
        }
        self.two_units(("hours", minutes / 60), "duration-separator", ("minutes", minutes % 60))
    }

    /// Adds an amount. A currency that the grammar does not name is spelled out after the number.
    fn money(&mut self, minor: i64, currency: &str) -> Option<()> {
        let decimals = minor_unit_digits(currency);
        let units = 10_i64.pow(decimals.into());
        let [major_rule, minor_rule] =
            ["major", "minor"].map(|unit| format!("{unit}-{}", currency.to_ascii_uppercase()));
        if self.grammar.rules.contains_key(major_rule.as_str()) {
            self.sign(minor);
            return self.two_units(
                (&major_rule, (minor / units).unsigned_abs()),
                "money-separator",
                (&minor_rule, (minor % units).unsigned_abs()),
            );
        }

        self.decimal(match minor % units {
            0 => Decimal { scaled: minor / units, decimals: 0 },
            _ => Decimal { scaled: minor, decimals },
        })?;
        self.spell(currency);
        Some(())
    }

    /// Adds an amount in two units, such as euros and cents. A zero part is omitted, unless both
    /// parts are zero.
    fn two_units(
        &mut self,
        (major_rule, major): (&str, u64),
        separator_rule: &str,
        (minor_rule, minor): (&str, u64),
    ) -> Option<()> {
        match (major, minor) {
            (_, 0) => self.rule(major_rule, &[major]),
            (0, _) => self.rule(minor_rule, &[minor]),
            _ => {
                self.rule(major_rule, &[major])?;
                self.rule(separator_rule, &[])?;
                self.rule(minor_rule, &[minor])
            }
        }
    }

    fn numbers(&mut self, numbers: impl IntoIterator<Item = u64>) -> Option<()> {
        numbers.into_iter().try_for_each(|number| self.rule("number", &[number]))
    }

    fn sign(&mut self, number: i64) {
        if number < 0 {
            self.clips.push("minus".to_owned());
        }
    }

    /// Adds digits and letters one by one.
    fn spell(&mut self, text: &str) {
        self.clips.extend(text.chars().filter_map(|letter| match letter.to_ascii_lowercase() {
            digit @ '0'..='9' => Some(format!("digit-{digit}")),
            letter @ 'a'..='z' => Some(format!("letter-{letter}")),
            '+' => Some("plus".to_owned()),
            '*' => Some("star".to_owned()),
            '#' => Some("hash".to_owned()),
            _ => None,
        }));
    }
}
