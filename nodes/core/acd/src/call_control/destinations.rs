//! Reads the destination of a call that the API requests, which a CRM may write in any format.

use core_types::v1::OriginateCall;
use core_types::{dialled_digits, number_spellings, split_extension};

use crate::calls;
use crate::commands::{CommandRejection, invalid};
use crate::config_document::Target;
use crate::context::Context;

/// The number of digits that can follow a plus sign (E.164 section 6).
const INTERNATIONAL_DIGITS: std::ops::RangeInclusive<usize> = 6..=15;
/// The longest number without a plus sign, which leaves room for dialling prefixes.
const DIALLED_DIGITS_MAX: usize = 24;
/// The invisible direction marks that address books put around phone numbers.
const DIRECTION_MARKS: [char; 5] = ['\u{200e}', '\u{200f}', '\u{202a}', '\u{202c}', '\u{202d}'];

pub(super) struct Destination {
    /// What an agent would dial by hand: digits, a name or a SIP address.
    pub(super) number: String,
    pub(super) e164: Option<String>,
}

/// Returns the destination of a click to call.
pub(super) fn agent_destination(
    cx: &Context,
    request: &OriginateCall,
) -> Result<Destination, CommandRejection> {
    let to = request.to.trim();
    if let Some(address) = strip_scheme(to, "sip:") {
        let (user, host) = address.split_once('@').unwrap_or(("", address));
        check_not_emergency(cx, user)?;
        let is_uri_byte = |byte: u8| byte.is_ascii_graphic() && !b"<>\"?".contains(&byte);
        if host.is_empty() || !address.bytes().all(is_uri_byte) {
            return invalid("to is not a valid SIP address; write it as sip:USER@HOST");
        }
        return Ok(Destination { number: to.to_owned(), e164: None });
    }

    // A name is dialled as it is written, even if it looks like a formatted number.
    check_not_emergency(cx, to)?;
    let target = calls::resolve_target(cx, Target::Number(to.to_owned()));
    if calls::external_address(cx, &target) != Some(to) {
        return Ok(Destination { number: to.to_owned(), e164: None });
    }

    // The tenant's own DIDs are reached without a trunk, however they are written.
    let destination = phone_number(cx, request)?;
    let spellings = number_spellings(&destination.number, request.country.as_ref());
    Ok(match spellings.into_iter().find(|spelling| cx.numbers.is_did(spelling)) {
        Some(number) => Destination { number, e164: None },
        None => destination,
    })
}

/// Returns the customer's number for a callback.
pub(super) fn callback_destination(
    cx: &Context,
    request: &OriginateCall,
) -> Result<Destination, CommandRejection> {
    // Most carriers present callers in E.164 form, by which a callback is merged with their call.
    let Destination { number, e164 } = phone_number(cx, request)?;
    Ok(Destination { number: e164.clone().unwrap_or(number), e164 })
}

fn phone_number(cx: &Context, request: &OriginateCall) -> Result<Destination, CommandRejection> {
    let written = request.to.replace(DIRECTION_MARKS, "");
    let written = written.trim();
    let written = strip_scheme(written, "tel:").unwrap_or(written);
    if split_extension(written).1.is_some() {
        return invalid("to has an extension, which cannot be dialled; send only the main number");
    }
    if written.contains(['*', '#']) {
        return invalid("to cannot contain * or #; star codes work only on the agent's phone");
    }
    let Some(number) = dialled_digits(written) else {
        return invalid(
            "to is not a phone number or a known name; write a number such as +49 30 555123",
        );
    };

    check_not_emergency(cx, &number)?;
    let is_valid = match number.strip_prefix('+') {
        Some(digits) => INTERNATIONAL_DIGITS.contains(&digits.len()) && !digits.starts_with('0'),
        None => number.len() <= DIALLED_DIGITS_MAX,
    };
    if !is_valid {
        return invalid(
            "to is not a valid phone number; write a plus sign, the country code and the national \
             number, with at most 15 digits",
        );
    }
    let e164 = request.country.as_ref().and_then(|country| country.to_e164(&number));
    Ok(Destination { number, e164 })
}

/// Refuses an emergency number, because no field of a CRM's record may call the emergency services.
fn check_not_emergency(cx: &Context, number: &str) -> Result<(), CommandRejection> {
    if cx.centre.emergency.iter().any(|emergency| emergency == number) {
        return invalid(
            "an emergency number cannot be called through the API; dial it on the phone itself",
        );
    }
    Ok(())
}

fn strip_scheme<'a>(address: &'a str, scheme: &str) -> Option<&'a str> {
    let (start, rest) = address.split_at_checked(scheme.len())?;
    start.eq_ignore_ascii_case(scheme).then_some(rest)
}
