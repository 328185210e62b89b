//! Minimal SIP and SDP parsing and formatting for the test phone.

use std::net::SocketAddr;

use crate::audio::test_tones::G711Law;

/// A SIP message split into start line, headers and body.
#[derive(Debug)]
pub(super) struct ParsedSipMessage<'a> {
    pub(super) start: &'a str,
    head: &'a str,
    pub(super) body: &'a str,
}

impl<'a> ParsedSipMessage<'a> {
    pub(super) fn parse(text: &'a str) -> Option<Self> {
        let (all, body) = text.split_once("\r\n\r\n")?;
        let (start, head) = all.split_once("\r\n")?;
        Some(Self { start, head, body })
    }

    /// Returns the status code of a response.
    pub(super) fn status(&self) -> Option<u16> {
        self.start.strip_prefix("SIP/2.0 ")?.split(' ').next()?.parse().ok()
    }

    /// Returns the method of a request.
    pub(super) fn method(&self) -> &'a str {
        self.start.split(' ').next().unwrap_or_default()
    }

    pub(super) fn headers(&self, name: &str) -> impl Iterator<Item = &'a str> {
        self.head.split("\r\n").filter_map(move |line| {
            let (found, value) = line.split_once(':')?;
            found.trim().eq_ignore_ascii_case(name).then(|| value.trim())
        })
    }

    pub(super) fn header(&self, name: &str) -> &'a str {
        self.headers(name).next().unwrap_or_default()
    }

    /// Returns the values of all Record-Route headers, in the order of the message.
    pub(super) fn record_routes(&self) -> Vec<String> {
        let values = self.headers("Record-Route").flat_map(|line| line.split(','));
        values.map(|route| route.trim().to_owned()).collect()
    }

    /// Returns the CSeq number and method.
    pub(super) fn cseq(&self) -> (u32, &'a str) {
        let (number, method) = self.header("CSeq").split_once(' ').unwrap_or_default();
        (number.parse().unwrap_or_default(), method.trim())
    }

    /// Returns the header lines that a SIP response must copy from this request. `tag` is added to
    /// the To header as its tag parameter.
    pub(super) fn response_headers(&self, tag: &str) -> String {
        let mut lines: String = self.headers("Via").map(|via| format!("Via: {via}\r\n")).collect();
        let to = self.header("To");
        let tag = if to.contains(";tag=") || tag.is_empty() {
            String::new()
        } else {
            format!(";tag={tag}")
        };
        lines += &format!("From: {}\r\nTo: {to}{tag}\r\n", self.header("From"));
        lines + &format!("Call-ID: {}\r\nCSeq: {}\r\n", self.header("Call-ID"), self.header("CSeq"))
    }
}

/// Returns the URI in a header value.
pub(super) fn uri(value: &str) -> &str {
    match value.split_once('<') {
        Some((_, rest)) => rest.split('>').next().unwrap_or_default(),
        None => value.split(';').next().unwrap_or_default(),
    }
}

/// Returns the user part of a URI.
pub(super) fn user(uri: &str) -> &str {
    uri.strip_prefix("sip:").and_then(|rest| rest.split_once('@')).map_or("", |(user, _)| user)
}

/// Returns the URI's host and port if they form a socket address.
pub(super) fn host(uri: &str) -> Option<SocketAddr> {
    let rest = uri.strip_prefix("sip:")?;
    let host = rest.split_once('@').map_or(rest, |(_, host)| host);
    host.split([';', '?', '>']).next()?.parse().ok()
}

/// Builds a complete message from a start line, header lines and a body.
pub(super) fn message(start: &str, lines: &str, content_type: &str, body: &str) -> String {
    let content_type =
        if body.is_empty() { String::new() } else { format!("Content-Type: {content_type}\r\n") };
    format!("{start}\r\n{lines}{content_type}Content-Length: {}\r\n\r\n{body}", body.len())
}

/// Returns an SDP body with one audio stream that offers these codecs, and DTMF events if
/// `has_events` is set.
pub(super) fn sdp(
    media: SocketAddr,
    laws: &[G711Law],
    has_events: bool,
    direction: &str,
    version: u32,
) -> String {
    let (ip, port) = (media.ip(), media.port());
    let mut formats: String = laws.iter().map(|law| format!(" {}", law.payload_type())).collect();
    let mut maps: String = laws
        .iter()
        .map(|law| format!("a=rtpmap:{} {}/8000\r\n", law.payload_type(), law.name()))
        .collect();
    if has_events {
        formats += " 101";
        maps += "a=rtpmap:101 telephone-event/8000\r\na=fmtp:101 0-15\r\n";
    }
    format!(
        "v=0\r\no=phone 1 {version} IN IP4 {ip}\r\ns=-\r\nc=IN IP4 {ip}\r\nt=0 0\r\n\
         m=audio {port} RTP/AVP{formats}\r\n{maps}a=ptime:20\r\na={direction}\r\n"
    )
}

/// Returns the RTP address in an SDP body.
pub(super) fn rtp_address(sdp: &str) -> Option<SocketAddr> {
    let line = |prefix: &str| sdp.lines().find_map(|line| line.strip_prefix(prefix));
    let ip = line("c=IN IP4 ")?.trim();
    let port = line("m=audio ")?.split(' ').next()?;
    format!("{ip}:{port}").parse().ok()
}
