//! Extracts the part of a Call-ID that may appear in OpenTelemetry traces, which hold no personal
//! data. RFC 3261, section 8.1.1.4, only recommends random Call-IDs, and some devices build them
//! from their address or the parties' numbers.

use std::net::Ipv4Addr;

use crate::raw_headers::{self, RawHeaderName};

/// Maximum length of a Call-ID in a trace.
const BYTES_MAX: usize = 128;
/// Minimum length of a name that is searched for. Shorter ones would match by chance.
const LETTERS_MIN: usize = 3;
/// Minimum length of a number that is searched for. Shorter ones are extensions.
const DIGITS_MIN: usize = 5;
/// How many final digits of a number are searched for, so that any prefix format matches.
const DIGITS_COMPARED: usize = 7;
const IDENTITY_HEADERS: [&str; 4] =
    ["p-asserted-identity", "p-preferred-identity", "remote-party-id", "diversion"];

/// Returns a message's Call-ID without its `@host` part. Returns `None` if the rest contains an IP
/// address, or a name or number of a party to the call.
#[must_use]
pub fn traceable_call_id(message: &[u8]) -> Option<&str> {
    let headers = || raw_headers::fields(message);
    let (_, call_id) = headers()
        .find(|(name, _)| raw_headers::known_header(name) == Some(RawHeaderName::CallId))?;
    let call_id = std::str::from_utf8(call_id).ok()?.split('@').next()?;
    // Base64 is common in Call-IDs. A colon could be part of an IPv6 address.
    let is_plain = |byte: u8| raw_headers::is_token(byte) || b"=/".contains(&byte);
    if call_id.is_empty() || call_id.len() > BYTES_MAX || !call_id.bytes().all(is_plain) {
        return None;
    }
    let lower_case = call_id.to_ascii_lowercase();
    let has_address = call_id
        .split(|letter: char| !letter.is_ascii_digit() && letter != '.')
        .any(|part| part.trim_matches('.').parse::<Ipv4Addr>().is_ok());
    let has_identity = headers()
        .filter(|(name, _)| is_identity_header(name))
        .any(|(_, value)| contains_identity(&lower_case, &String::from_utf8_lossy(value)));
    (!has_address && !has_identity).then_some(call_id)
}

fn is_identity_header(name: &[u8]) -> bool {
    matches!(raw_headers::known_header(name), Some(RawHeaderName::From | RawHeaderName::To))
        || IDENTITY_HEADERS.iter().any(|header| name.eq_ignore_ascii_case(header.as_bytes()))
}

/// Returns whether `call_id` contains a word of a header's display name or of its URI's user part.
fn contains_identity(call_id: &str, header: &str) -> bool {
    let header = header.to_ascii_lowercase();
    let (display_name, uri) = header.split_once('<').unwrap_or(("", header.as_str()));
    let (_, address) = uri.split_once(':').unwrap_or_default();
    let user = address.split(['@', ';', '>']).next().unwrap_or_default();
    let user = user.replace(['-', '(', ')'], "");
    let mut words = [display_name, user.as_str()]
        .into_iter()
        .flat_map(|text| text.split(|letter: char| !letter.is_ascii_alphanumeric()));
    words.any(|word| {
        if word.bytes().all(|byte| byte.is_ascii_digit()) {
            let last_digits = &word[word.len().saturating_sub(DIGITS_COMPARED)..];
            word.len() >= DIGITS_MIN && call_id.contains(last_digits)
        } else {
            word.len() >= LETTERS_MIN && call_id.contains(word)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn call_id_is_traced_only_without_personal_data() {
        let long = "c".repeat(BYTES_MAX + 1);
        for (call_id, expected) in [
            ("f81d4fae-7dec-11d0-a765-00a0c91e6bf6", Some("f81d4fae-7dec-11d0-a765-00a0c91e6bf6")),
            ("a84b4c76e66710@pc33.example.com", Some("a84b4c76e66710")),
            ("0_5000123@192.0.2.7", Some("0_5000123")),
            ("NzM0/YjE=", Some("NzM0/YjE=")),
            ("1-192.0.2.7-5060", None),
            ("1-[2001:db8::1]", None),
            ("015112345678-77@carrier.example", None),
            ("77-49301234567", None),
            ("HOPPER-77", None),
            ("77.grace", None),
            ("@host", None),
            (long.as_str(), None),
        ] {
            let message = format!(
                "INVITE sip:5000@a SIP/2.0\r\nf: \"G. Hopper\" <sip:grace@b>;tag=77\r\nTo: sip:5000@a\r\n\
                 P-Asserted-Identity: <sip:+4915112345678@b>\r\nDiversion: <tel:+49-30-123-4567>\r\n\
                 i: {call_id}\r\n\r\n"
            );
            assert_eq!(traceable_call_id(message.as_bytes()), expected, "{call_id}");
        }
        assert_eq!(traceable_call_id(b"INVITE sip:5000@a SIP/2.0\r\n\r\n"), None);
    }
}
