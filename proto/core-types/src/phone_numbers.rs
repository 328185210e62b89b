//! Normalizes phone numbers to E.164 using a country's dialling rules, which are supplied as data
//! ([`Country`]).

use std::iter;

use crate::v1::{Country, TrunkNumberFormat};

/// The maximum number of digits after the plus sign (E.164 section 6).
const E164_DIGITS_MAX: usize = 15;
/// The minimum number of digits in an E.164 number. Shorter numbers are extensions or local
/// services.
const E164_DIGITS_MIN: usize = 6;
/// A phone number may start with the country code but lack the plus sign. The leading digits count
/// as a country code only if at least this many digits follow them.
const BARE_DIGITS_MIN: usize = 6;
/// In countries without a national dialling prefix, a number that starts with the country code can
/// be ambiguous. With at least this many digits, it is read as international rather than local.
const LONG_DIGITS_MIN: usize = 11;
/// The separators that people and typesetters put between digits.
pub(crate) const SEPARATORS: &[char] = &[
    ' ', '-', '.', '/', '(', ')', '\u{a0}', '\u{2007}', '\u{2009}', '\u{202f}', '\u{2010}',
    '\u{2011}', '\u{2013}',
];

/// Removes spaces, brackets and similar formatting from a phone number. Hyphens, dots and all other
/// characters remain.
#[must_use]
pub fn strip_formatting(written: &str) -> String {
    // The (0) in +49 (0)30 is dialled only within the country.
    let written = if written.trim_start().starts_with('+') {
        written.replace("(0)", "")
    } else {
        written.to_owned()
    };
    written
        .chars()
        .filter(|character| !SEPARATORS.contains(character) || matches!(character, '-' | '.'))
        .collect()
}

/// Returns a phone number without its visual separators (RFC 3966 section 5.1.1), or `None` if it
/// has none or is not a number.
#[must_use]
pub fn without_separators(written: &str) -> Option<String> {
    dialled_digits(written).filter(|digits| digits != written)
}

/// Reads digits as an E.164 number whose plus sign was left out. Returns `None` for anything that
/// cannot be one, such as an extension or a number that starts with a dialling prefix.
#[must_use]
pub fn with_plus_sign(written: &str) -> Option<String> {
    let digits = dialled_digits(written).filter(|digits| !digits.starts_with(['+', '0']))?;
    (BARE_DIGITS_MIN + 1..=E164_DIGITS_MAX).contains(&digits.len()).then(|| format!("+{digits}"))
}

/// Returns the form in which the history database indexes a caller ID or a dialled number: a phone
/// number without its separators, and any other text unchanged.
#[must_use]
pub fn number_key(written: &str) -> String {
    dialled_digits(written).unwrap_or_else(|| written.to_owned())
}

/// Returns every [`number_key`] under which a phone number may have been stored, without
/// duplicates. National formats are included only if the `country` is known.
#[must_use]
pub fn number_spellings(written: &str, country: Option<&Country>) -> Vec<String> {
    let key = number_key(written.trim());
    let without_country = || match key.strip_prefix("00") {
        Some(international) => with_plus_sign(international),
        None => with_plus_sign(key.strip_prefix('+').unwrap_or(&key)),
    };
    let e164 = country.and_then(|country| country.to_e164(&key)).or_else(without_country);
    let mut spellings = vec![key];
    if let Some(international) = e164.as_deref().and_then(|e164| e164.strip_prefix('+')) {
        let prefixed = |prefix: &str| format!("{prefix}{international}");
        spellings.extend(["+", "", "00"].map(prefixed));
        if let Some(country) = country {
            spellings.extend(country.international.iter().map(|prefix| prefixed(prefix)));
            if let Some(domestic) = international.strip_prefix(&country.code.to_string()) {
                spellings.push(format!("{}{domestic}", country.national));
                // Callers may omit a national dialling prefix other than 0.
                spellings.extend((country.national != "0").then(|| domestic.to_owned()));
            }
        }
    }
    spellings.sort_unstable();
    spellings.dedup();
    spellings
}

impl Country {
    /// Returns the E.164 form of a number as dialled in this country, or `None` for an extension, a
    /// service number or a name.
    #[must_use]
    pub fn to_e164(&self, written: &str) -> Option<String> {
        let digits = dialled_digits(written)?;
        if let Some(international) = self.strip_international_prefix(&digits) {
            let own = format!("{}{}", self.code, self.national);
            // Drop a national prefix that was wrongly kept after the country code, as in +49 030.
            let international = match international.strip_prefix(&own) {
                Some(rest) if self.national == "0" => format!("{}{rest}", self.code),
                _ => international.to_owned(),
            };
            let fits = (E164_DIGITS_MIN..=E164_DIGITS_MAX).contains(&international.len())
                && !international.starts_with('0');
            return fits.then(|| format!("+{international}"));
        }
        let national = digits.strip_prefix(&self.national).filter(|_| !self.national.is_empty());
        let has_valid_length = |number: &&str| {
            (self.digits_min as usize..=self.digits_max as usize).contains(&number.len())
                && number.len() > 4
        };
        // Callers may omit a national dialling prefix other than 0, such as the 1 in the United
        // States.
        let domestic = national.or_else(|| (self.national != "0").then_some(digits.as_str()));
        let domestic =
            domestic.filter(has_valid_length).map(|number| format!("+{}{number}", self.code));
        let bare = digits.strip_prefix(&self.code.to_string()).filter(|_| national.is_none());
        let bare = bare
            .filter(|rest| rest.len() >= BARE_DIGITS_MIN)
            .filter(has_valid_length)
            .map(|_| format!("+{digits}"));
        // In countries without a national prefix, a long number that starts with the country code
        // is taken to include that code.
        if self.national.is_empty() && digits.len() >= LONG_DIGITS_MIN {
            bare.or(domestic)
        } else {
            domestic.or(bare)
        }
    }

    /// Converts a prefix as dialled in this country to the equivalent E.164 prefixes. In Germany,
    /// `030` becomes `+4930`. The international prefix `00` becomes a list of prefixes that covers
    /// all numbers outside `+49`.
    #[must_use]
    pub fn e164_prefixes(&self, written: &str) -> Vec<String> {
        let Some(digits) = dialled_digits(written) else { return Vec::new() };
        match self.strip_international_prefix(&digits) {
            Some("") => complement_prefixes(&[self.code.to_string()], "")
                .iter()
                .map(|others| format!("+{others}"))
                .collect(),
            Some(international) => vec![format!("+{international}")],
            None => {
                let national =
                    digits.strip_prefix(&self.national).filter(|_| !self.national.is_empty());
                let domestic =
                    national.or_else(|| (self.national != "0").then_some(digits.as_str()));
                domestic.map(|rest| format!("+{}{rest}", self.code)).into_iter().collect()
            }
        }
    }

    /// Returns the prefixes of this country's own numbers, in every format that can be dialled
    /// there.
    #[must_use]
    pub fn domestic_prefixes(&self) -> Vec<String> {
        let plus = "+".to_owned();
        let international = iter::once(&plus)
            .chain(&self.international)
            .map(|prefix| format!("{prefix}{}", self.code));
        let local =
            complement_prefixes(&self.international, if self.national == "0" { "0" } else { "" });
        international.chain(local).collect()
    }

    /// Formats an E.164 number in national or international form.
    #[must_use]
    pub fn format_number(&self, e164: &str, form: TrunkNumberFormat) -> String {
        if form == TrunkNumberFormat::InternationalDigits {
            return e164.trim_start_matches('+').to_owned();
        }
        let Some(international) =
            e164.strip_prefix('+').filter(|_| form == TrunkNumberFormat::National)
        else {
            return e164.to_owned();
        };
        match international.strip_prefix(&self.code.to_string()) {
            Some(rest) => format!("{}{rest}", self.national),
            None => format!(
                "{}{international}",
                self.international.first().map_or("00", String::as_str)
            ),
        }
    }

    /// Returns the digits after the plus sign or the international prefix, if the number has
    /// either.
    fn strip_international_prefix<'a>(&self, digits: &'a str) -> Option<&'a str> {
        let dialled =
            self.international.iter().filter_map(|prefix| digits.strip_prefix(prefix.as_str()));
        digits.strip_prefix('+').or_else(|| dialled.min_by_key(|rest| rest.len()))
    }
}

/// Returns the shortest digit prefixes that cover all numbers not matched by `prefixes`. Only
/// numbers that begin with `start` are considered. For example, `["49"]` with an empty `start`
/// gives 0 to 3, 40 to 48 and 5 to 9.
fn complement_prefixes(prefixes: &[String], start: &str) -> Vec<String> {
    let longer = |digit: u8| {
        let longer = format!("{start}{digit}");
        if prefixes.iter().any(|prefix| longer.starts_with(prefix.as_str())) {
            Vec::new()
        } else if prefixes.iter().any(|prefix| prefix.starts_with(&longer)) {
            complement_prefixes(prefixes, &longer)
        } else {
            vec![longer]
        }
    };
    (0..10).flat_map(longer).collect()
}

/// Returns a number's digits with an optional leading plus sign, or `None` if it contains other
/// characters.
#[must_use]
pub fn dialled_digits(written: &str) -> Option<String> {
    let compact = strip_formatting(written).replace(['-', '.'], "");
    let digits = compact.strip_prefix('+').unwrap_or(&compact);
    (!digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit())).then_some(compact)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn country(
        name: &str,
        code: u32,
        international: &str,
        national: &str,
        digits: (u32, u32),
    ) -> Country {
        let international = vec![international.to_owned()];
        let (digits_min, digits_max) = digits;
        Country {
            name: name.into(),
            code,
            international,
            national: national.into(),
            digits_min,
            digits_max,
        }
    }

    fn germany() -> Country {
        country("DE", 49, "00", "0", (5, 15))
    }

    #[test]
    fn all_formats_of_a_number_have_one_e164_form() {
        let written = [
            "+493055500",
            "0049 30 555-00",
            "030 555 00",
            "+49 (0)30 555 00",
            "+49 030 555 00",
            "(030) 555/00",
            "030\u{a0}555\u{2013}00",
            "49 30 55500",
        ];
        for number in written {
            assert_eq!(germany().to_e164(number).as_deref(), Some("+493055500"), "{number}");
        }
        assert_eq!(germany().to_e164("0033 1 23 45 67 89").as_deref(), Some("+33123456789"));
    }

    #[test]
    fn any_spelling_of_a_number_finds_the_others() {
        for written in ["+49 30 55500", " 493055500", "0049-30-55500", "(030) 555 00"] {
            assert_eq!(
                number_spellings(written, Some(&germany())),
                ["+493055500", "00493055500", "03055500", "493055500"],
                "{written}"
            );
        }
        let without_country = |written| number_spellings(written, None);
        assert_eq!(without_country("49 30 55500"), ["+493055500", "00493055500", "493055500"]);
        assert_eq!(without_country("030 55500"), ["03055500"]);
        assert_eq!(without_country("5000"), ["5000"]);
        assert_eq!(without_country("anna-b"), ["anna-b"]);
    }

    #[test]
    fn extensions_and_invalid_numbers_have_no_e164_form() {
        for number in
            ["5000", "110", "anna", "*14", "", "+", "00", "+49", "+0301234567", "4930", "030"]
        {
            assert_eq!(germany().to_e164(number), None, "{number}");
        }
    }

    #[test]
    fn numbers_are_normalised_without_a_country() {
        assert_eq!(without_separators("+49-30-555.01").as_deref(), Some("+493055501"));
        assert_eq!(with_plus_sign("33 1 23456789").as_deref(), Some("+33123456789"));
        for written in ["+493055501", "03055501", "5000", "a-1", "1234567890123456"] {
            assert_eq!((without_separators(written), with_plus_sign(written)), (None, None));
        }
    }

    #[test]
    fn prefixes_distinguish_domestic_and_foreign_numbers() {
        let germany = germany();
        assert_eq!(germany.e164_prefixes("030"), ["+4930"]);
        assert_eq!(germany.e164_prefixes("0033"), ["+33"]);
        let is_abroad = |number: &str| {
            germany.e164_prefixes("00").iter().any(|prefix| number.starts_with(prefix))
        };
        assert!(is_abroad("+33123456789") && is_abroad("+4312345678") && !is_abroad("+493055500"));
        let is_own = |number: &str| {
            germany.domestic_prefixes().iter().any(|prefix| number.starts_with(prefix))
        };
        for (number, own) in [
            ("+4930", true),
            ("004930", true),
            ("030", true),
            ("0033", false),
            ("+33", false),
            ("5000", false),
        ] {
            assert_eq!(is_own(number), own, "{number}");
        }
    }

    #[test]
    fn each_country_applies_its_own_dialling_rules() {
        let states = country("US", 1, "011", "1", (10, 10));
        for number in ["+1 212 555 1234", "1 (212) 555-1234", "212.555.1234"] {
            assert_eq!(states.to_e164(number).as_deref(), Some("+12125551234"), "{number}");
        }
        assert_eq!(states.to_e164("011 49 30 55500").as_deref(), Some("+493055500"));
        assert_eq!(
            states.to_e164("555 1234"),
            None,
            "a local number without an area code has no E.164 form"
        );
        let russia = country("RU", 7, "810", "8", (10, 10));
        for number in ["8 495 123-45-67", "+7 495 1234567", "4951234567", "74951234567"] {
            assert_eq!(russia.to_e164(number).as_deref(), Some("+74951234567"), "{number}");
        }
        let italy = country("IT", 39, "00", "", (6, 12));
        for number in ["06 1234 5678", "+39 06 12345678", "390612345678"] {
            assert_eq!(italy.to_e164(number).as_deref(), Some("+390612345678"), "{number}");
        }
    }

    #[test]
    fn dialled_prefix_converts_to_e164() {
        for (written, e164) in
            [("030", "+4930"), ("+49331888", "+49331888"), ("0043", "+43"), ("0900", "+49900")]
        {
            assert_eq!(germany().e164_prefixes(written), [e164]);
        }
        assert_eq!(germany().e164_prefixes("50"), [""; 0], "an extension has no E.164 prefix");
    }

    #[test]
    fn number_is_formatted_nationally_or_internationally() {
        let written = |e164: &str, form| germany().format_number(e164, form);
        assert_eq!(written("+493055500", TrunkNumberFormat::International), "+493055500");
        assert_eq!(written("+493055500", TrunkNumberFormat::National), "03055500");
        assert_eq!(written("+33123456789", TrunkNumberFormat::National), "0033123456789");
    }
}
