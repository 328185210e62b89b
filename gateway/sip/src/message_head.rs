//! Zero-copy scan of a message's start line and a few headers before parsing, for metrics,
//! admission control and relaying. The result is neither validated nor authenticated.

use bytes::Bytes;

use crate::{
    endpoint_config::SipLimits,
    message_writer,
    public_types::TransportFlow,
    raw_headers::{self, RawHeaderName},
    response_template::ResponseTemplate,
};

/// Maximum number of header fields to scan. No legitimate request has more.
const FIELDS_MAX: usize = 256;
/// To tag of the 503 responses sent under overload. They create no dialog, so one fixed tag is
/// enough.
const OVERLOAD_TAG: &str = "busy";

/// Classification of a message by its first line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StartLine<'a> {
    /// A request, possibly with an unknown method.
    Request {
        /// The request method.
        method: &'a [u8],
        /// The Request-URI.
        uri: &'a [u8],
    },
    /// A response, with its status code and reason phrase.
    Response(&'a [u8]),
    /// A keep-alive (RFC 5626 section 4.4).
    Ping,
    /// Data that is not SIP.
    NotSip,
}

impl<'a> StartLine<'a> {
    /// Classifies a complete message by its first line.
    #[must_use]
    pub fn read(bytes: &'a [u8]) -> Self {
        let end = bytes.iter().position(|byte| *byte == b'\n').unwrap_or(bytes.len());
        let line = bytes[..end].strip_suffix(b"\r").unwrap_or(&bytes[..end]);
        if let Some(status) = line.strip_prefix(b"SIP/2.0 ") {
            return Self::Response(status);
        }
        if let Some((method, uri)) = request_line(line) {
            return Self::Request { method, uri };
        }
        let is_ping = bytes.iter().all(|byte| matches!(byte, b'\r' | b'\n' | 0))
            || bytes.starts_with(&[0, 1]);
        if is_ping { Self::Ping } else { Self::NotSip }
    }
}

impl StartLine<'_> {
    /// Returns the status code of a response.
    #[must_use]
    pub fn status(&self) -> Option<u16> {
        let Self::Response(status) = self else { return None };
        std::str::from_utf8(status.get(..3)?).ok()?.parse().ok()
    }
}

/// Returns the method and URI of a request line. Parsing is lenient so that a malformed request is
/// still recognised as a request and gets an error response (RFC 4475 3.1.2).
fn request_line(line: &[u8]) -> Option<(&[u8], &[u8])> {
    let mut words = line.split(|byte| *byte == b' ').filter(|word| !word.is_empty());
    let (method, uri) = (words.next()?, words.next()?);
    let has_sip_version = words.any(|word| word.starts_with(b"SIP/"));
    (has_sip_version && method.iter().all(|byte| raw_headers::is_token(*byte)))
        .then_some((method, uri))
}

/// The start line and routing headers of an unparsed message.
#[derive(Debug, Clone, Copy)]
pub struct MessageHead<'a> {
    /// The start line.
    pub start: StartLine<'a>,
    /// The Call-ID of a request. It is empty for responses and if the header is missing.
    pub call_id: &'a [u8],
    /// The first Route header of a request.
    pub(crate) route: Option<&'a [u8]>,
    is_in_dialog: bool,
    /// The complete message.
    pub bytes: &'a [u8],
}

impl<'a> MessageHead<'a> {
    /// Scans the start line and headers of a complete message.
    #[must_use]
    pub fn read(bytes: &'a [u8]) -> Self {
        let mut head = Self {
            start: StartLine::read(bytes),
            call_id: b"",
            route: None,
            is_in_dialog: false,
            bytes,
        };
        if !matches!(head.start, StartLine::Request { .. }) {
            return head;
        }
        for (name, value) in raw_headers::fields(bytes).take(FIELDS_MAX) {
            match raw_headers::known_header(name) {
                Some(RawHeaderName::CallId) if head.call_id.is_empty() => head.call_id = value,
                // A To tag marks an in-dialog request (RFC 3261 12.2.2). The endpoint later
                // verifies that this cluster issued the tag.
                Some(RawHeaderName::To) => head.is_in_dialog |= !raw_headers::tag(value).is_empty(),
                None if head.route.is_none() && name.eq_ignore_ascii_case(b"Route") => {
                    head.route = Some(value)
                }
                _ => {}
            }
        }
        head
    }

    /// Returns the method and Request-URI of an initial request. Returns `None` for responses,
    /// in-dialog requests and methods such as ACK and CANCEL.
    #[must_use]
    pub fn initial_request(&self) -> Option<(&'a [u8], &'a [u8])> {
        match self.start {
            StartLine::Request {
                method: b"ACK" | b"CANCEL" | b"BYE" | b"PRACK" | b"UPDATE" | b"INFO",
                ..
            } => None,
            StartLine::Request { method, uri } => (!self.is_in_dialog).then_some((method, uri)),
            StartLine::Response(_) | StartLine::Ping | StartLine::NotSip => None,
        }
    }

    /// Returns the Retry-After value of a 503 response in seconds, ignoring comments and parameters
    /// (RFC 3261 20.33), or 0 if there is none.
    #[must_use]
    pub fn retry_after_seconds(&self) -> u32 {
        if self.start.status() != Some(503) {
            return 0;
        }
        let mut fields = raw_headers::fields(self.bytes).take(FIELDS_MAX);
        let value = fields
            .find(|(name, _)| name.eq_ignore_ascii_case(b"Retry-After"))
            .map_or(&b""[..], |(_, value)| value);
        let digits = value.iter().take_while(|byte| byte.is_ascii_digit());
        digits.fold(0_u32, |sum, digit| {
            sum.saturating_mul(10).saturating_add(u32::from(digit - b'0'))
        })
    }

    /// Returns the Q.850 cause in the Reason header of a failure response (RFC 6432), a BYE or a CANCEL.
    #[must_use]
    pub fn q850_cause(&self) -> Option<u8> {
        let cause = self.reasons().find_map(|reason| reason_cause(reason, b"Q.850"))?;
        u8::try_from(cause).ok().filter(|cause| (1..=127).contains(cause))
    }

    /// Returns the fault that the Reason header of a BYE names (RFC 3326), if any.
    #[must_use]
    pub fn hangup_fault(&self) -> Option<HangupFault> {
        // No cause means a media timeout, so phones and switches name it in the text.
        let names_timeout = |reason: &[u8]| {
            let letters = reason.iter().filter(|byte| byte.is_ascii_alphabetic());
            let text: String = letters.map(|byte| char::from(byte.to_ascii_lowercase())).collect();
            ["rtptimeout", "mediatimeout", "rtpinactiv", "mediainactiv"]
                .iter()
                .any(|it| text.contains(it))
        };
        let names_failure = |reason: &[u8]| {
            matches!(reason_cause(reason, b"Q.850"), Some(27 | 34 | 38 | 41 | 42 | 44 | 47 | 102))
                || matches!(reason_cause(reason, b"SIP"), Some(408 | 500..=504))
        };
        match self.start {
            StartLine::Request { method: b"BYE", .. } if self.reasons().any(names_timeout) => {
                Some(HangupFault::MediaTimeout)
            }
            StartLine::Request { method: b"BYE", .. } => {
                self.reasons().any(names_failure).then_some(HangupFault::Network)
            }
            _ => None,
        }
    }

    /// Returns whether the P-Early-Media header of a provisional response forbids its early media
    /// (RFC 5009), or `None` if it says nothing about that.
    #[must_use]
    pub fn forbids_early_media(&self) -> Option<bool> {
        self.start.status().filter(|status| (101..200).contains(status))?;
        self.list_values(b"P-Early-Media").find_map(|direction| {
            match &direction.trim_ascii().to_ascii_lowercase()[..] {
                b"inactive" | b"recvonly" => Some(true),
                b"sendrecv" | b"sendonly" => Some(false),
                _ => None,
            }
        })
    }

    /// Returns the values of the Reason headers of a message that ends a call.
    fn reasons(&self) -> impl Iterator<Item = &[u8]> {
        let ends_call = matches!(self.start, StartLine::Request { method: b"BYE" | b"CANCEL", .. })
            || self.start.status().is_some_and(|status| status >= 400);
        ends_call.then(|| self.list_values(b"Reason")).into_iter().flatten()
    }

    fn list_values(&self, header: &'static [u8]) -> impl Iterator<Item = &[u8]> {
        raw_headers::fields(self.bytes)
            .take(FIELDS_MAX)
            .filter(move |(name, _)| name.eq_ignore_ascii_case(header))
            .flat_map(|(_, value)| raw_headers::split_list(value))
    }

    /// Returns true for a CANCEL whose Reason header says that the call was answered elsewhere:
    /// SIP cause 200 (RFC 3326 section 3.1) or Q.850 cause 26, non-selected user clearing.
    #[must_use]
    pub fn is_completed_elsewhere(&self) -> bool {
        let says_so = |reason: &[u8]| {
            let protocol = reason.split(|byte| *byte == b';').next().unwrap_or_default();
            match raw_headers::param(reason, b"cause") {
                b"200" => protocol.trim_ascii().eq_ignore_ascii_case(b"SIP"),
                b"26" => protocol.trim_ascii().eq_ignore_ascii_case(b"Q.850"),
                _ => false,
            }
        };
        matches!(self.start, StartLine::Request { method: b"CANCEL", .. })
            && raw_headers::fields(self.bytes)
                .take(FIELDS_MAX)
                .filter(|(name, _)| name.eq_ignore_ascii_case(b"Reason"))
                .any(|(_, value)| raw_headers::split_list(value).any(says_so))
    }

    /// Builds the 503 response with Retry-After that rejects this request under overload. Returns
    /// the destination and the response bytes, or `None` if the message cannot be answered, such as
    /// an ACK.
    #[must_use]
    pub fn overload_response(
        &self,
        flow: TransportFlow,
        retry_after_seconds: u32,
    ) -> Option<(TransportFlow, Bytes)> {
        // RFC 3261 17.1.1.3: an ACK is never answered.
        if !matches!(self.start, StartLine::Request { method, .. } if method != b"ACK") {
            return None;
        }
        let template = ResponseTemplate::from_malformed(self.bytes, flow, &SipLimits::default())?;
        let mut response = template.response(503, OVERLOAD_TAG);
        message_writer::field(&mut response, "Retry-After", &retry_after_seconds.to_string());
        Some((template.flow, message_writer::finish(response)))
    }
}

/// Returns the user part of the From header, which is the unauthenticated caller ID.
#[must_use]
pub fn caller_of(message: &[u8]) -> Option<&str> {
    let mut fields = raw_headers::fields(message).take(FIELDS_MAX);
    let (_, from) =
        fields.find(|(name, _)| raw_headers::known_header(name) == Some(RawHeaderName::From))?;
    user_of_address(from)
}

/// Returns the user part of the P-Called-Party-ID header, or else of the To header. On a trunk that
/// registers, this is the dialled number.
#[must_use]
pub fn called_party_of(message: &[u8]) -> Option<&str> {
    let fields = || raw_headers::fields(message).take(FIELDS_MAX);
    let called_party = fields().find(|(name, _)| name.eq_ignore_ascii_case(b"P-Called-Party-ID"));
    let (_, address) = called_party.or_else(|| {
        fields().find(|(name, _)| raw_headers::known_header(name) == Some(RawHeaderName::To))
    })?;
    user_of_address(address)
}

/// Returns the user part of a header value such as `Anna <sip:anna@host>;tag=1`.
pub(crate) fn user_of_address(address: &[u8]) -> Option<&str> {
    let uri = match address.iter().position(|byte| *byte == b'<') {
        Some(begin) => address[begin + 1..].split(|byte| *byte == b'>').next(),
        None => address.split(|byte| *byte == b';').next(),
    };
    user_of(uri?.trim_ascii())
}

/// Returns the user part of a SIP URI or the number of a tel URI, without parameters or password.
#[must_use]
pub fn user_of(uri: &[u8]) -> Option<&str> {
    let uri = std::str::from_utf8(uri).ok()?;
    let (scheme, rest) = uri.split_once(':')?;
    let user = match scheme.to_ascii_lowercase().as_str() {
        "sip" | "sips" => rest.rsplit_once('@')?.0,
        "tel" => rest,
        _ => return None,
    };
    user.split([';', ':', '?']).next()
}

/// The fault because of which a remote party has hung up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HangupFault {
    /// It received no audio.
    MediaTimeout,
    /// The network behind it has failed.
    Network,
}

/// Returns the cause in one value of a Reason header, if it is for this protocol.
fn reason_cause(reason: &[u8], protocol: &[u8]) -> Option<u16> {
    let named = reason.split(|byte| *byte == b';').next()?.trim_ascii();
    let cause = std::str::from_utf8(raw_headers::param(reason, b"cause")).ok()?.parse().ok();
    cause.filter(|_| named.eq_ignore_ascii_case(protocol))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::public_types::Transport;

    const INVITE: &str = "INVITE sip:5000@h SIP/2.0\r\nVia: SIP/2.0/UDP a;branch=z9hG4bK1\r\nv: SIP/2.0/UDP b\r\n\
        From: <sip:x@y>;tag=1\r\nTo: <sip:5000@h>\r\ni: c1\r\nCSeq: 1 INVITE\r\nX: ;tag=1\r\n\r\nTo: a;tag=1";

    fn initial_request(text: &str) -> Option<(&str, &str)> {
        let text_of = |bytes| std::str::from_utf8(bytes).expect("the slice is valid UTF-8");
        MessageHead::read(text.as_bytes())
            .initial_request()
            .map(|(method, uri)| (text_of(method), text_of(uri)))
    }

    #[test]
    fn caller_id_is_read_from_the_from_header() {
        let from = |value: &str| {
            caller_of(format!("INVITE sip:1@h SIP/2.0\r\n{value}\r\n\r\n").as_bytes())
                .map(str::to_owned)
        };
        assert_eq!(from("From: \"A <b>\" <sip:anna@h;x=1>;tag=2").as_deref(), None);
        assert_eq!(from("f: Anna <sip:anna@h;x=1>;tag=2").as_deref(), Some("anna"));
        assert_eq!(from("FROM:sip:+4930@h;tag=2").as_deref(), Some("+4930"));
        assert_eq!(from("To: <sip:anna@h>"), None);
    }

    #[test]
    fn called_party_header_takes_precedence_over_to() {
        let called_party = INVITE.replace("X: ;tag=1", "p-called-party-id: <tel:+4930>");
        assert_eq!(called_party_of(INVITE.as_bytes()), Some("5000"));
        assert_eq!(called_party_of(called_party.as_bytes()), Some("+4930"));
    }

    #[test]
    fn initial_requests_are_distinguished_from_in_dialog_requests() {
        assert_eq!(initial_request(INVITE), Some(("INVITE", "sip:5000@h")));
        assert_eq!(MessageHead::read(INVITE.as_bytes()).call_id, b"c1");
        for method in [
            "REGISTER",
            "OPTIONS",
            "SUBSCRIBE",
            "MESSAGE",
            "REFER",
            "NOTIFY",
            "FOO",
            "mad-Method%1",
        ] {
            assert_eq!(
                initial_request(&INVITE.replace("INVITE", method)).map(|(method, _)| method),
                Some(method)
            );
        }
        for method in ["ACK", "CANCEL", "BYE", "PRACK", "UPDATE", "INFO"] {
            assert_eq!(initial_request(&INVITE.replace("INVITE", method)), None, "{method}");
        }
        for to in
            ["To: <sip:5000@h>;TAG=x", "t : <sip:a@b> ;x=1;tag=y", "To: <sip:5000@h>\r\n ;tag=x"]
        {
            assert_eq!(initial_request(&INVITE.replace("To: <sip:5000@h>", to)), None, "{to}");
        }
        assert_eq!(initial_request("SIP/2.0 200 OK\r\n\r\n"), None);
        assert_eq!(
            initial_request("INVITE sip:a SIP/2.0\r\nbroken\r\n:\r\n: x"),
            Some(("INVITE", "sip:a"))
        );
    }

    #[test]
    fn malformed_request_line_is_distinguished_from_non_sip_data() {
        for noise in
            ["GET / HTTP/1.1", "GET /SIP/2.0", "hello SIP/2.0 there", "INVITE", "x", "INVITE a SIP"]
        {
            assert_eq!(
                StartLine::read(format!("{noise}\r\n\r\n").as_bytes()),
                StartLine::NotSip,
                "{noise}"
            );
        }
        for line in [
            "INVITE  sip:a@h  SIP/2.0",
            "OPTIONS sip:a@h SIP/7.0",
            "INVITE sip:a b@h SIP/2.0",
            "FOO x SIP/2.0 ",
        ] {
            let start = format!("{line}\r\n\r\n");
            assert!(
                matches!(StartLine::read(start.as_bytes()), StartLine::Request { .. }),
                "{line}"
            );
        }
        assert_eq!(StartLine::read(b"\r\n\r\n"), StartLine::Ping);
        assert_eq!(StartLine::read(&[0, 1, 0, 0, 0x21]), StartLine::Ping);
    }

    #[test]
    fn overload_response_copies_headers_and_sets_retry_after() {
        let flow = TransportFlow {
            transport: Transport::Udp,
            remote: "192.0.2.1:5062".parse().expect("the socket address is valid"),
            connection: 0,
        };
        let rejection = |text: &str| MessageHead::read(text.as_bytes()).overload_response(flow, 2);
        let (_, response) = rejection(INVITE).expect("the INVITE gets a 503 response");
        let response = std::str::from_utf8(&response).expect("the response is valid UTF-8");
        assert!(response.starts_with("SIP/2.0 503 "), "{response}");
        for part in [
            "Via: SIP/2.0/UDP b\r\n",
            "To: <sip:5000@h>;tag=busy\r\n",
            "Retry-After: 2\r\n",
            "CSeq: 1 INVITE\r\n",
        ] {
            assert!(response.contains(part), "{part} is missing from {response}");
        }
        assert!(!response.contains("X:"), "{response}");
        assert_eq!(rejection(&INVITE.replace("INVITE", "ACK")), None);
        for unanswerable in
            ["", "\r\n\r\n", "SIP/2.0 200 OK\r\n\r\n", "INVITE sip:a SIP/2.0\r\n\r\n"]
        {
            assert_eq!(rejection(unanswerable), None, "{unanswerable:?}");
        }
    }

    #[test]
    fn retry_after_is_parsed_from_503() {
        for (field, seconds) in [
            ("Retry-After: 120", 120),
            ("retry-after :18000;duration=3600", 18_000),
            ("Retry-After: 5 (busy)", 5),
            ("Retry-After: soon", 0),
            ("Retry-After: 99999999999", u32::MAX),
            ("Subject: x", 0),
        ] {
            let response = format!("SIP/2.0 503 No\r\nVia: x\r\n{field}\r\n\r\nRetry-After: 9");
            assert_eq!(
                MessageHead::read(response.as_bytes()).retry_after_seconds(),
                seconds,
                "{field}"
            );
            assert_eq!(
                MessageHead::read(response.replace("503", "486").as_bytes()).retry_after_seconds(),
                0
            );
        }
    }

    #[test]
    fn user_part_is_extracted_from_uri() {
        let users = [
            ("sip:112@h", Some("112")),
            ("sips:112;phone-context=x:pw@h;user=phone", Some("112")),
            ("TEL:112;a=b", Some("112")),
            ("sip:h", None),
            ("urn:service:sos", None),
            ("112", None),
        ];
        for (uri, expected) in users {
            assert_eq!(user_of(uri.as_bytes()), expected, "{uri}");
        }
    }
}
