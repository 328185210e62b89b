//! Redacts SIP messages for troubleshooting. SRTP keys, digest credentials and DTMF digits are
//! overwritten with `x`, so that all offsets stay the same. Callers' numbers and names can be
//! masked as well.

use std::{
    hash::{DefaultHasher, Hasher as _},
    ops::Range,
};

use crate::{leg_tag, leg_tag::ClusterSecretKeys, raw_headers};

/// Number of digits that stay visible at the end of a masked phone number, so that different
/// numbers can still be told apart.
const VISIBLE_DIGITS: usize = 2;
/// Minimum number of digits that a number must have to be masked. Shorter numbers, such as
/// extensions and version numbers, are not personal data.
const DIGITS_MIN: usize = 5;
/// SDP markers that precede SRTP key material (RFC 4568 and 4567).
const KEY_MARKERS: [&[u8]; 2] = [b"inline:", b"key-mgmt:"];
const SCHEMES: [&[u8]; 3] = [b"sip:", b"sips:", b"tel:"];

/// Returns whether a SIP message may be part of a call. Returns false for keep-alives, for REGISTER
/// and OPTIONS requests, and for their responses.
#[must_use]
pub fn is_call_related(bytes: &[u8]) -> bool {
    // A keep-alive ping has no method.
    if !bytes.first().is_some_and(u8::is_ascii_uppercase) {
        return false;
    }
    let method = if bytes.starts_with(b"SIP/") {
        let cseq = raw_headers::fields(bytes).find(|(name, _)| {
            raw_headers::known_header(name) == Some(raw_headers::RawHeaderName::CSeq)
        });
        cseq.and_then(|(_, value)| value.rsplit(u8::is_ascii_whitespace).next()).unwrap_or_default()
    } else {
        bytes.split(|byte| *byte == b' ').next().unwrap_or_default()
    };
    !matches!(method, b"REGISTER" | b"OPTIONS")
}

/// Identifies the transaction and leg of a message.
#[derive(Debug, PartialEq, Eq)]
pub struct TransactionInfo<'a> {
    /// Method of the transaction's request.
    pub method: &'a str,
    /// Status code, if the message is a response.
    pub status: Option<u16>,
    /// Hash that is equal for a request and its responses.
    pub transaction: u64,
    /// Number of the call leg that the message belongs to, or `None` if it has no tag from this
    /// cluster, as in a remote party's initial request.
    pub leg: Option<u32>,
}

/// Returns the transaction and leg of a message, or `None` if they cannot be determined.
#[must_use]
pub fn transaction_info<'a>(
    keys: &ClusterSecretKeys,
    bytes: &'a [u8],
) -> Option<TransactionInfo<'a>> {
    let (mut transaction, mut method, mut leg) = (DefaultHasher::new(), "", None);
    for (name, value) in raw_headers::fields(bytes) {
        match raw_headers::known_header(name) {
            Some(raw_headers::RawHeaderName::CallId) => transaction.write(value),
            Some(raw_headers::RawHeaderName::CSeq) => {
                transaction.write(value);
                method = std::str::from_utf8(value).ok()?.split_ascii_whitespace().nth(1)?;
            }
            Some(raw_headers::RawHeaderName::From | raw_headers::RawHeaderName::To)
                if leg.is_none() =>
            {
                leg = leg_tag::decode(keys, raw_headers::tag(value)).map(|id| id.leg);
            }
            _ => {}
        }
    }
    let status = match bytes.strip_prefix(b"SIP/2.0 ") {
        Some(rest) => Some(std::str::from_utf8(rest.get(..3)?).ok()?.parse().ok()?),
        None => None,
    };
    (!method.is_empty()).then(|| TransactionInfo {
        method,
        status,
        transaction: transaction.finish(),
        leg,
    })
}

/// Returns the message with secrets redacted. With `masked`, callers' numbers and names are
/// redacted too.
#[must_use]
pub fn redact(bytes: &[u8], masked: bool) -> Vec<u8> {
    let mut text = bytes.to_vec();
    let range_of = |part: &[u8]| {
        let from = part.as_ptr().addr() - bytes.as_ptr().addr();
        from..from + part.len()
    };
    let mut head_end = bytes.iter().position(|byte| *byte == b'\n').unwrap_or(bytes.len());
    if masked {
        mask_identities(&mut text, 0..head_end);
    }
    for (name, value) in raw_headers::fields(bytes) {
        let at = range_of(value);
        head_end = at.end;
        let is = |wanted: &[&str]| {
            wanted.iter().any(|wanted| name.eq_ignore_ascii_case(wanted.as_bytes()))
        };
        if is(&[
            "authorization",
            "proxy-authorization",
            "authentication-info",
            "proxy-authentication-info",
        ]) {
            mask(&mut text, at, |byte| byte.is_ascii_alphanumeric());
        } else if masked && is(&["identity", "y"]) {
            // The STIR/SHAKEN PASSporT token in the Identity header contains the calling and called
            // numbers (RFC 8225).
            mask(&mut text, at, |byte| byte.is_ascii_alphanumeric());
        } else if masked {
            mask_identities(&mut text, at.clone());
            if name.len() > 2 && name[1] == b'-' && matches!(name[0] | 0x20, b'x' | b'p') {
                mask_numbers(&mut text, at);
            }
        }
    }
    let body = head_end..text.len();
    if bytes.starts_with(b"INFO ") {
        // Every byte of the content is masked, because in a binary telephone event even a tab or a
        // line feed is a digit.
        let empty_line = [&b"\r\n\r\n"[..], b"\n\n"]
            .into_iter()
            .filter_map(|ending| find(bytes, ending).map(|at| at + ending.len()))
            .min();
        mask(&mut text, empty_line.unwrap_or(body.start)..body.end, |_| true);
        return text;
    }
    for line in bytes[body].split(|byte| *byte == b'\n') {
        let at = range_of(line);
        if line.starts_with(b"k=") {
            mask(&mut text, at.start + 2..at.end, |byte| !byte.is_ascii_whitespace());
        } else if let Some(key) =
            KEY_MARKERS.iter().find_map(|mark| find(line, mark).map(|key| key + mark.len()))
        {
            mask(&mut text, at.start + key..at.end, |byte| !byte.is_ascii_whitespace());
        } else if masked
            && !line.starts_with(b"a=")
            && !line.starts_with(b"m=")
            && !line.starts_with(b"c=")
        {
            mask_identities(&mut text, at.clone());
            // In the SDP origin (`o=`) line, only the user name can be a phone number, so the other
            // fields are not masked.
            let is_session = line.starts_with(b"o=");
            let end = line
                .iter()
                .position(|byte| *byte == b' ')
                .filter(|_| is_session)
                .map_or(at.end, |end| at.start + end);
            mask_numbers(&mut text, at.start..end);
        }
    }
    text
}

fn mask(text: &mut [u8], at: Range<usize>, predicate: impl Fn(u8) -> bool) {
    for byte in text[at].iter_mut().filter(|byte| predicate(**byte)) {
        *byte = b'x';
    }
}

const fn is_number_char(byte: &u8) -> bool {
    byte.is_ascii_digit() || matches!(byte, b'+' | b'-' | b'.' | b'(' | b')')
}

/// Masks the phone numbers in the SIP and tel URIs within `text[at]`, and the display names in
/// front of those URIs.
fn mask_identities(text: &mut [u8], at: Range<usize>) {
    let mut from = at.start;
    while let Some((scheme, user)) = next_uri(&text[from..at.end]) {
        let (scheme, user) = (from + scheme, from + user);
        let rest = &text[user..at.end];
        let end = rest.iter().position(|byte| b">,\" \t\r\n".contains(byte)).unwrap_or(rest.len());
        let user_len = match rest[..end].iter().position(|byte| *byte == b'@') {
            Some(end) => end,
            None if text[scheme] | 0x20 == b't' => {
                rest[..end].iter().position(|byte| *byte == b';').unwrap_or(end)
            }
            // The URI has no user part.
            None => 0,
        };
        mask_numbers(text, user..user + user_len);
        if scheme > from && text[scheme - 1] == b'<' {
            let name = text[from..scheme]
                .iter()
                .rposition(|byte| matches!(byte, b',' | b';'))
                .map_or(from, |at| from + at);
            // Mask the display name, which is the text before the `<` that opens the URI.
            mask(text, name..scheme, |byte| byte.is_ascii_alphanumeric() || !byte.is_ascii());
        }
        from = user + end;
    }
}

/// Finds the first SIP or tel URI in `text`. Returns the offset of its scheme and the offset of its
/// user part.
fn next_uri(text: &[u8]) -> Option<(usize, usize)> {
    let at = |from: usize| {
        SCHEMES.iter().find(|scheme| {
            text[from..].len() >= scheme.len()
                && text[from..from + scheme.len()].eq_ignore_ascii_case(scheme)
        })
    };
    (0..text.len()).find_map(|from| at(from).map(|scheme| (from, from + scheme.len())))
}

/// Masks the phone numbers within `text[at]` by replacing all digits except the last two with `x`.
/// Numbers with fewer than `DIGITS_MIN` digits are left unchanged.
fn mask_numbers(text: &mut [u8], at: Range<usize>) {
    let mut from = at.start;
    while from < at.end {
        let length = text[from..at.end].iter().take_while(|byte| is_number_char(byte)).count();
        let digits = text[from..from + length].iter().filter(|byte| byte.is_ascii_digit()).count();
        if digits >= DIGITS_MIN {
            let hidden = text[from..from + length].iter_mut().filter(|byte| byte.is_ascii_digit());
            hidden.take(digits - VISIBLE_DIGITS).for_each(|byte| *byte = b'x');
        }
        from += length + 1;
    }
}

fn find(text: &[u8], wanted: &[u8]) -> Option<usize> {
    text.windows(wanted.len()).position(|window| window.eq_ignore_ascii_case(wanted))
}

#[cfg(test)]
mod tests {
    use super::*;

    const INVITE: &str = "INVITE sip:+49301234567@10.0.0.1:5060 SIP/2.0\r\n\
        Via: SIP/2.0/UDP 192.0.2.7:5060;branch=z9hG4bK123456789\r\n\
        From: \"Grace Hopper\" <sip:+4915112345678@carrier.example;user=phone>;tag=987654321\r\n\
        To: Support <tel:+49-30-1234567>\r\nCall-ID: 1234567890@192.0.2.7\r\nCSeq: 1 INVITE\r\n\
        P-Charge: 4915112345678\r\nIdentity: eyJhbGciOiJFUzI1NiJ9.c2Vj;info=<https://cert.example>\r\n\
        Proxy-Authorization: Digest username=\"acme\",\r\n response=\"0123456789abcdef\"\r\n\
        Content-Type: application/sdp\r\n\r\n\
        v=0\r\no=4915112345678 1 1 IN IP4 192.0.2.7\r\nc=IN IP4 192.0.2.7\r\nm=audio 40000 RTP/SAVP 8\r\n\
        a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:d0RmdmcmVCspeEc3QGZiNWpVLFJhQX1cfHAwJSoj\r\n\
        a=key-mgmt:mikey AQAFgM0XflABAAAAAAAAAAAAAAsAyO\r\n";

    fn text(message: &str, masked: bool) -> String {
        let redacted = redact(message.as_bytes(), masked);
        assert_eq!(redacted.len(), message.len(), "redaction preserves the message length");
        String::from_utf8(redacted).expect("the redacted message should be UTF-8")
    }

    #[test]
    fn request_and_responses_share_transaction_hash() {
        let keys = ClusterSecretKeys::new(&[1; 32]);
        let tag = leg_tag::encode(&keys, crate::public_types::LegId { tenant: 1, call: 7, leg: 2 });
        let message = |first: &str, cseq: &str| {
            format!(
                "{first}\r\nCall-ID: c\r\nFrom: <sip:a@b>;tag=1\r\nTo: <sip:c@d>;tag={tag}\r\nCSeq: {cseq}\r\n\r\n"
            )
        };
        let (request, answer) =
            (message("BYE sip:x SIP/2.0", "7 BYE"), message("SIP/2.0 200 OK", "7 BYE"));
        let request_info = transaction_info(&keys, request.as_bytes())
            .expect("the request has transaction information");
        let response_info = transaction_info(&keys, answer.as_bytes())
            .expect("the response has transaction information");
        assert_eq!(
            (request_info.method, request_info.status, request_info.leg),
            ("BYE", None, Some(2))
        );
        assert_eq!(
            (response_info.status, response_info.transaction),
            (Some(200), request_info.transaction)
        );
        let other = message("INFO sip:x SIP/2.0", "8 INFO");
        assert_ne!(
            transaction_info(&keys, other.as_bytes()).map(|other| other.transaction),
            Some(request_info.transaction)
        );
        for broken in
            ["SIP/2.0 2", "SIP/2.0 200 OK\r\nCSeq: 7\r\n\r\n", "BYE sip:x SIP/2.0\r\n\r\n", ""]
        {
            assert_eq!(transaction_info(&keys, broken.as_bytes()), None, "{broken}");
        }
    }

    #[test]
    fn srtp_keys_and_credentials_are_always_redacted() {
        let redacted = text(INVITE, false);
        for secret in ["0123456789abcdef", "acme", "d0Rm", "JSoj", "AQAFg"] {
            assert!(
                !redacted.contains(secret),
                "the secret {secret} is not redacted in {redacted}"
            );
        }
        for rest in [
            "Grace Hopper",
            "+4915112345678@",
            "branch=z9hG4bK123456789",
            "AES_CM_128_HMAC_SHA1_80 inline:x",
        ] {
            assert!(redacted.contains(rest), "{rest} is missing from {redacted}");
        }
    }

    #[test]
    fn masking_hides_identities_but_keeps_routing_details() {
        let redacted = text(INVITE, true);
        for person in ["Grace", "Hopper", "Support", "15112345", "1234567@", "123456 ", "eyJh"] {
            assert!(!redacted.contains(person), "{person} is not masked in {redacted}");
        }
        let rest = [
            "INVITE sip:+xxxxxxxxx67@10.0.0.1:5060 SIP/2.0",
            "<sip:+xxxxxxxxxxx78@carrier.example;user=phone>;tag=987654321",
            "Call-ID: 1234567890@192.0.2.7",
            "branch=z9hG4bK123456789",
            "c=IN IP4 192.0.2.7\r\nm=audio 40000",
        ];
        for rest in rest {
            assert!(redacted.contains(rest), "{rest} is missing from {redacted}");
        }
        let phone =
            "INVITE sip:anna@10.0.0.9 SIP/2.0\r\nTo: <sip:5000@10.0.0.1>\r\nCSeq: 1 INVITE\r\n\r\n";
        assert_eq!(text(phone, true), phone, "agent names and extensions are not masked");
    }

    #[test]
    fn dtmf_digits_are_redacted() {
        let info = "INFO sip:a@b SIP/2.0\r\nCSeq: 2 INFO\r\n\r\nSignal= 5\r\nDuration=160\r\n";
        assert!(!text(info, false).contains('5'), "{}", text(info, false));
        let head = "INFO sip:a@b SIP/2.0\r\nContent-Type: audio/telephone-event\r\n\r\n";
        for event in 0..16 {
            let info = [head.as_bytes(), &[event, 0x8a, 3, b':']].concat();
            assert_eq!(redact(&info, false), [head.as_bytes(), b"xxxx"].concat());
        }
    }

    #[test]
    fn malformed_messages_are_redacted_without_panic() {
        for malformed in [
            "",
            "\n",
            "x",
            "SIP/2.0",
            "INVITE",
            "sip:",
            "A b\r\nFrom",
            "A b\r\nFrom:<sip:",
            "INFO \r\n\r\n",
            "k=\nk=1",
        ] {
            text(malformed, true);
            text(malformed, false);
        }
        let mut rng = fastrand::Rng::with_seed(7);
        for _ in 0..2_000 {
            let (from, until) = (rng.usize(..INVITE.len()), rng.usize(..=INVITE.len()));
            text(&INVITE[from.min(until)..from.max(until)], rng.bool());
        }
    }

    #[test]
    fn register_and_options_are_not_call_related() {
        assert!(is_call_related(INVITE.as_bytes()));
        assert!(is_call_related(b"SIP/2.0 200 OK\r\nCSeq: 7 INVITE\r\n\r\n"));
        for other in [
            "REGISTER sip:x SIP/2.0\r\n\r\n",
            "OPTIONS sip:x SIP/2.0\r\n\r\n",
            "SIP/2.0 200 OK\r\nCSeq: 1 REGISTER\r\n\r\n",
            "\r\n",
        ] {
            assert!(!is_call_related(other.as_bytes()), "{other}");
        }
    }
}
