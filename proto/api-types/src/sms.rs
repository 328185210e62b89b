//! The rules for the text of an SMS, which the configuration, nodes and workers share.

mod delivery;
mod encoding;
mod intent;
mod opt_out_phrases;
mod templates;
mod word_lists;

pub use core_types::sms_recipient_error::RecipientError;
pub use delivery::{Delivery, InboundPart, REASSEMBLY_MS, join_parts};
pub use encoding::{Alphabet, SEGMENTS_MAX, count_segments, decode_gsm, split, split_latin1};
pub use intent::{classify, is_answered_by_provider, is_keyword};
pub use templates::{placeholders, render};

use crate::{
    dial_policy::{has_country_code, is_premium_rate},
    number_key,
    v1::Country,
    with_plus_sign,
};

/// Returns an address from a provider in E.164 format if it has one. Providers usually leave out the
/// plus sign, so digits that the tenant's country cannot explain are read as international.
#[must_use]
pub fn normalise_number(address: &str, country: Option<&Country>) -> String {
    let key = number_key(address.trim());
    let international = || with_plus_sign(key.strip_prefix("00").unwrap_or(&key));
    let e164 = country.and_then(|country| country.to_e164(&key)).or_else(international);
    e164.unwrap_or(key)
}

/// Returns why no SMS may be sent to a number, or `None` if one may.
#[must_use]
pub fn recipient_problem(number: &str) -> Option<&'static str> {
    let is_e164 = number.strip_prefix('+').is_some_and(|digits| {
        (7..=15).contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit())
    });
    if !is_e164 || !has_country_code(number) {
        Some("the recipient is not a valid international phone number")
    } else if is_premium_rate(number) {
        Some("the recipient is a premium-rate or satellite number")
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recipient_must_be_an_ordinary_international_number() {
        assert_eq!(recipient_problem("+4915112345678"), None);
        for number in ["", "015112345678", "+49", "+49151x2345", "+499001234567"] {
            assert!(recipient_problem(number).is_some(), "{number}");
        }
    }
}
