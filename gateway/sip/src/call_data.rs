//! Reads what an INVITE or a REFER says about its call besides the addresses: custom headers,
//! User-to-User information (RFC 7433) and the result of STIR/SHAKEN verification.

use crate::raw_headers;
use crate::uri::{Uri, is_unsafe_char};

/// The protocol discriminator of ITU-T Q.931 for IA5 characters, with which ISDN's UUI starts.
const UUI_TEXT: u8 = 0x04;

/// Why a header's value is no text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum HeaderValueError {
    /// The value has control characters, or is not UTF-8.
    #[error("it is not printable text")]
    NotText,
    /// A User-to-User value is not in its encoding.
    #[error("it is not in hexadecimal")]
    NotHex,
    /// The message has different values for the header.
    #[error("it occurs with different values")]
    Ambiguous,
}

/// A carrier's verdict on a caller ID (3GPP TS 24.229, `verstat`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallerVerification {
    /// The signature is valid. The attestation level is `A`, `B` or `C`, if the carrier names it.
    Passed(Option<char>),
    /// The signature is invalid.
    Failed,
    /// The call has no signature.
    Unsigned,
}

/// Returns the text in a header of a request, or `None` if there is no such header. In a REFER, the
/// header components of Refer-To take precedence.
#[must_use]
pub fn header_text(request: &[u8], name: &str) -> Option<Result<String, HeaderValueError>> {
    let embedded = embedded_values(request, name);
    let values =
        if embedded.is_empty() { values(request, name).map(unfold).collect() } else { embedded };
    let first = values.first()?;
    Some(if values.iter().any(|other| other != first) {
        Err(HeaderValueError::Ambiguous)
    } else if name.eq_ignore_ascii_case("User-to-User") {
        decode_user_to_user(first)
    } else {
        printable(first)
    })
}

/// Returns the value of a header that carries `text`.
///
/// # Errors
/// Fails if the text has control characters.
pub fn header_value(name: &str, text: &str) -> Result<String, HeaderValueError> {
    let text = printable(text.as_bytes())?;
    if !name.eq_ignore_ascii_case("User-to-User") {
        return Ok(text);
    }
    let bytes = [&[UUI_TEXT], text.as_bytes()].concat();
    Ok(format!("{};encoding=hex", crate::digest_auth::hex(&bytes)))
}

/// Returns the verification result of an INVITE, if it has one. A failure in any header decides.
#[must_use]
pub fn caller_verification(invite: &[u8]) -> Option<CallerVerification> {
    let addresses =
        ["P-Asserted-Identity", "From", "f"].into_iter().flat_map(|it| values(invite, it));
    let results: Vec<Vec<u8>> = addresses
        .filter_map(verstat)
        .chain(values(invite, "X-Twilio-VerStat"))
        .map(<[u8]>::to_ascii_uppercase)
        .collect();
    if results.iter().any(|result| result.starts_with(b"TN-VALIDATION-FAILED")) {
        return Some(CallerVerification::Failed);
    }

    let Some(rest) = results.first()?.strip_prefix(b"TN-VALIDATION-PASSED") else {
        return Some(CallerVerification::Unsigned);
    };
    let headers = ["Attestation-Info", "P-Attestation-Indicator"];
    let level =
        rest.strip_prefix(b"-").or_else(|| headers.iter().find_map(|it| values(invite, it).next()));
    let level = level.and_then(<[u8]>::first).map(|it| char::from(*it).to_ascii_uppercase());
    Some(CallerVerification::Passed(level.filter(|level| ('A'..='C').contains(level))))
}

/// Returns whether an INVITE says that the emergency services are calling back (RFC 7090).
#[must_use]
pub fn is_emergency_callback(invite: &[u8]) -> bool {
    values(invite, "Priority").any(|value| value.eq_ignore_ascii_case(b"psap-callback"))
}

fn values<'a>(message: &'a [u8], name: &'a str) -> impl Iterator<Item = &'a [u8]> {
    let named =
        raw_headers::fields(message).filter(|(it, _)| it.eq_ignore_ascii_case(name.as_bytes()));
    named.map(|(_, value)| value)
}

fn embedded_values(request: &[u8], name: &str) -> Vec<Vec<u8>> {
    let refer_to = values(request, "Refer-To").chain(values(request, "r")).next();
    let headers = refer_to.and_then(Uri::split_headers).map(|(_, headers)| headers);
    let named = headers.into_iter().flatten().filter(|(it, _)| it.eq_ignore_ascii_case(name));
    named.map(|(_, value)| value.into_bytes()).collect()
}

/// Replaces each line break and the white space around it with one space (RFC 3261 7.3.1).
fn unfold(value: &[u8]) -> Vec<u8> {
    let lines: Vec<&[u8]> = value.split(|&b| b == b'\n').map(<[u8]>::trim_ascii).collect();
    lines.join(&b' ')
}

/// Finds `verstat` in an address. Carriers put it in the user part, the URI or the header's parameters,
/// but the display name is the caller's own text.
fn verstat(address: &[u8]) -> Option<&[u8]> {
    let start = raw_headers::find_unquoted(address, |b| b == b'<').unwrap_or(0);
    let mut parts = address[start..].split(|b| b";@>,".contains(b)).skip(1);
    parts.find_map(|part| {
        let (name, value) = part.trim_ascii().split_at_checked(b"verstat=".len())?;
        name.eq_ignore_ascii_case(b"verstat=").then_some(value)
    })
}

/// Decodes the first value of User-to-User.
fn decode_user_to_user(value: &[u8]) -> Result<String, HeaderValueError> {
    let value = &value[..raw_headers::list_end(value)];
    let end = raw_headers::find_unquoted(value, |b| b == b';').unwrap_or(value.len());
    let data = printable(value[..end].trim_ascii())?;
    let data = crate::digest_auth::unquote(&data);
    let encoding = raw_headers::param(&value[end..], b"encoding");

    // RFC 7434 makes hexadecimal the default, but many systems send plain text without saying so. An
    // account number of digits must not be misread.
    if !encoding.eq_ignore_ascii_case(b"hex") {
        return Ok(data);
    }

    // A discriminator is a control character, and some systems leave it out.
    match from_hex(&data).ok_or(HeaderValueError::NotHex)?.as_slice() {
        [..b' ', text @ ..] | text => printable(text),
    }
}

fn from_hex(text: &str) -> Option<Vec<u8>> {
    let digit = |byte: &u8| u8::try_from(char::from(*byte).to_digit(16)?).ok();
    let pairs = text.as_bytes().chunks(2);
    pairs.map(|pair| Some(digit(pair.first()?)? << 4 | digit(pair.get(1)?)?)).collect()
}

fn printable(bytes: &[u8]) -> Result<String, HeaderValueError> {
    // An escape in a URI that is not UTF-8 has become the replacement character.
    let is_printable = |text: &&str| !text.chars().any(|c| is_unsafe_char(c) || c == '\u{fffd}');
    str::from_utf8(bytes)
        .ok()
        .filter(is_printable)
        .map(str::to_owned)
        .ok_or(HeaderValueError::NotText)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(headers: &str) -> Vec<u8> {
        format!("INVITE sip:1@a SIP/2.0\r\n{headers}\r\n\r\nX-Body: no").into_bytes()
    }

    #[test]
    fn headers_become_text_or_an_error() {
        use HeaderValueError::{Ambiguous, NotHex, NotText};
        for (headers, expected) in [
            ("User-to-User: 04414343542d34373131;encoding=hex", Ok("ACCT-4711")),
            ("user-to-user: \"414343\" ;Encoding=HEX;purpose=isdn-uui, 42", Ok("ACC")),
            ("User-to-User: 00414343;encoding=hex", Ok("ACC")),
            ("User-to-User: 4711", Ok("4711")),
            ("User-to-User: \"a;b\";encoding=ascii", Ok("a;b")),
            ("User-to-User: 0441434;encoding=hex", Err(NotHex)),
            ("User-to-User: 04410d0a42;encoding=hex", Err(NotText)),
            ("User-to-User: 04ff;encoding=hex", Err(NotText)),
            ("Refer-To: <sip:2@a?User-to-User=0441%3Bencoding%3Dhex>\r\nUser-to-User: B", Ok("A")),
        ] {
            let text = header_text(&request(headers), "User-to-User");
            assert_eq!(text, Some(expected.map(str::to_owned)), "{headers}");
        }
        for (headers, expected) in [
            ("x-account:  Zoë,\r\n\t<b>", Ok("Zoë, <b>")),
            ("X-Account: 1\r\nX-Account: 1", Ok("1")),
            ("X-Account: 1\r\nX-Account: 2", Err(Ambiguous)),
            ("X-Account: \u{1b}[2J", Err(NotText)),
            ("r: <sip:2@a?X-Account=1%0D%0AVia%3A%20x>", Err(NotText)),
        ] {
            let text = header_text(&request(headers), "X-Account");
            assert_eq!(text, Some(expected.map(str::to_owned)), "{headers}");
        }
        assert_eq!(header_text(&request("X-Account: 1"), "X-Body"), None);
    }

    #[test]
    fn sent_text_reads_back_unchanged() {
        for name in ["User-to-User", "X-Result"] {
            for text in ["4711", "paid; \"in full\", 100 %", "Zoë"] {
                let header = format!("{name}: {}", header_value(name, text).expect("it is text"));
                assert_eq!(header_text(&request(&header), name), Some(Ok(text.to_owned())));
            }
            assert_eq!(header_value(name, "a\r\nVia: b"), Err(HeaderValueError::NotText));
        }
    }

    #[test]
    fn verification_is_read_wherever_carriers_put_it() {
        use CallerVerification::{Failed, Passed, Unsigned};
        for (headers, expected) in [
            ("From: <sip:+1;verstat=TN-Validation-Passed@a>;tag=1", Some(Passed(None))),
            ("f: <sip:+1@a;verstat=tn-validation-failed>", Some(Failed)),
            ("P-Asserted-Identity: <tel:+1;verstat=No-TN-Validation>", Some(Unsigned)),
            ("X-Twilio-VerStat: TN-Validation-Passed-B", Some(Passed(Some('B')))),
            (
                "From: <sip:1@a>;verstat=TN-Validation-Passed\r\nAttestation-Info: a",
                Some(Passed(Some('A'))),
            ),
            (
                "From: <sip:1;verstat=TN-Validation-Passed@a>\r\nX-Twilio-VerStat: TN-Validation-Failed-C",
                Some(Failed),
            ),
            ("From: \"x<;verstat=TN-Validation-Passed;\" <sip:1@a>", None),
        ] {
            assert_eq!(caller_verification(&request(headers)), expected, "{headers}");
        }
    }
}
