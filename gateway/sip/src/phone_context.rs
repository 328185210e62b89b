//! Derives the E.164 form of a local number from its `phone-context` (RFC 3966 section 5.1.5).
//!
//! The RFC does not promise that context and number add up to a valid number, and carriers send
//! national numbers with and without their dialling prefix. Whatever is doubtful gets no E.164 form
//! here, and is left to the trunk's dial plan.

use std::ops::RangeInclusive;

/// The lengths of the E.164 numbers that are derived. Shorter ones are extensions or service codes.
const E164_DIGITS: RangeInclusive<usize> = 8..=15;
/// The length of every number with the country code 1 or 7, including that code.
const ZONE_1_AND_7_DIGITS: usize = 11;
/// The minimum length of a number that includes an area code.
const NATIONAL_DIGITS_MIN: usize = 8;
/// The country codes that have two digits. 1 and 7 have one, and all others have three.
const TWO_DIGIT_CODES: [RangeInclusive<u8>; 13] = [
    20..=20,
    27..=27,
    30..=34,
    36..=36,
    39..=41,
    43..=49,
    51..=58,
    60..=66,
    81..=82,
    84..=84,
    86..=86,
    90..=95,
    98..=98,
];
/// The country codes after which a leading zero is part of the number, as in Italy.
const CODES_WITH_LEADING_ZERO: [&str; 6] = ["39", "225", "229", "241", "242", "378"];

/// Returns the value of `phone-context` in a list of parameters such as `ext=1;phone-context=+49`.
pub(crate) fn find(parameters: &[u8]) -> Option<&[u8]> {
    const NAME: &[u8] = b"phone-context=";
    parameters.split(|byte| *byte == b';').find_map(|parameter| {
        let (name, value) = parameter.split_at_checked(NAME.len())?;
        name.eq_ignore_ascii_case(NAME).then_some(value)
    })
}

/// Returns the E.164 form of `number`, if `context` is a number prefix that determines it.
pub(crate) fn to_e164(number: &[u8], context: &[u8]) -> Option<String> {
    let (number, context) = (digits(number)?, digits(context.strip_prefix(b"+")?)?);
    let country = country_code(&context)?;
    let is_national = number.len() >= NATIONAL_DIGITS_MIN;
    let is_zone_1_or_7 = country.len() == 1;
    let global = match number.strip_prefix('0') {
        Some(rest) if is_national && (rest.starts_with('0') || is_zone_1_or_7) => return None,
        Some(_) if is_national && CODES_WITH_LEADING_ZERO.contains(&country) => {
            format!("{country}{number}")
        }
        Some(rest) if is_national => format!("{country}{rest}"),
        // The number may already include the country code or the area code.
        None if is_national && (context != country || number.starts_with(country)) => return None,
        Some(_) | None => format!("{context}{number}"),
    };
    let is_complete = match is_zone_1_or_7 {
        true => global.len() == ZONE_1_AND_7_DIGITS,
        false => E164_DIGITS.contains(&global.len()),
    };
    is_complete.then(|| format!("+{global}"))
}

/// Returns the digits of `text` without visual separators, or `None` if it has other characters.
fn digits(text: &[u8]) -> Option<String> {
    let kept = text.iter().filter(|byte| !b"-.()".contains(byte));
    let digits: Option<String> =
        kept.map(|byte| byte.is_ascii_digit().then_some(char::from(*byte))).collect();
    digits.filter(|digits| !digits.is_empty())
}

fn country_code(prefix: &str) -> Option<&str> {
    if prefix.starts_with(['1', '7']) {
        return prefix.get(..1);
    }
    let first_two: u8 = prefix.get(..2)?.parse().ok().filter(|_| !prefix.starts_with('0'))?;
    let has_two_digits = TWO_DIGIT_CODES.iter().any(|codes| codes.contains(&first_two));
    prefix.get(..if has_two_digits { 2 } else { 3 })
}

#[cfg(test)]
mod tests {
    use crate::uri::Uri;

    #[test]
    fn local_number_gets_an_e164_form_only_if_its_context_determines_it() {
        for (uri, expected) in [
            ("tel:5550101;phone-context=+4930", "+49305550101"),
            ("tel:555-0101;ext=2;Phone-Context=+49-30", "+49305550101"),
            ("tel:0101;phone-context=+4930555", "+49305550101"),
            ("sip:305550101;phone-context=%2B49@host;user=phone", "+49305550101"),
            ("sip:0305550101@host;user=phone;phone-context=+49", "+49305550101"),
            ("tel:0405550101;phone-context=+4930", "+49405550101"),
            ("tel:0612345678;phone-context=+39", "+390612345678"),
            ("tel:012345678;phone-context=+353", "+35312345678"),
            ("tel:863-1234;phone-context=+1-914", "+19148631234"),
            ("tel:2125551234;phone-context=+1", "+12125551234"),
            ("tel:2125551234;phone-context=+1914", ""),
            ("tel:49305550101;phone-context=+49", ""),
            ("tel:84951234567;phone-context=+7", ""),
            ("tel:0033123456789;phone-context=+49", ""),
            ("tel:112;phone-context=+49", ""),
            ("tel:7042;phone-context=example.com", ""),
            ("tel:+49305550101;phone-context=+33", ""),
            ("sip:anna;phone-context=+4930555@host", ""),
            ("tel:5550101", ""),
        ] {
            let parsed = Uri::parse(uri.as_bytes()).expect("the URI is valid");
            assert_eq!(parsed.number_in_context.as_deref().unwrap_or_default(), expected, "{uri}");
        }
    }
}
