//! SIP and tel URIs, reduced to what routing and dialogs need. The original text is preserved.

use std::net::{IpAddr, SocketAddr};

use bytes::Bytes;
use sipx_sip::Host;

use crate::public_types::Transport;
use crate::{phone_context, syntax_repair};

/// The scheme of a URI.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum UriScheme {
    Sip,
    Sips,
    Tel,
    Other,
}

/// A parsed URI.
#[derive(Debug, Clone)]
pub(crate) struct Uri {
    pub(crate) text: Bytes,
    pub(crate) scheme: UriScheme,
    /// The decoded user part or the digits of a tel URI, or empty.
    pub(crate) user: Bytes,
    /// The E.164 form of `user`, if the URI has a `phone-context` that determines it.
    pub(crate) number_in_context: Option<Box<str>>,
    /// The host, if it is an IP address.
    pub(crate) ip: Option<IpAddr>,
    pub(crate) port: Option<u16>,
    pub(crate) transport: Option<Transport>,
    /// True if the URI has the `lr` parameter for loose routing (RFC 3261 19.1.1).
    pub(crate) loose: bool,
    /// The host as text, with IPv6 addresses unbracketed, or `None` for a tel URI.
    pub(crate) host: Option<String>,
    /// The `method` parameter (RFC 3261 19.1.1).
    pub(crate) method: Option<Bytes>,
}

impl Uri {
    pub(crate) fn from_parsed(uri: &sipx_sip::Uri) -> Self {
        let scheme = match uri.scheme() {
            sipx_sip::Scheme::Sip => UriScheme::Sip,
            sipx_sip::Scheme::Sips => UriScheme::Sips,
            sipx_sip::Scheme::Tel => UriScheme::Tel,
            _ => UriScheme::Other,
        };
        let subscriber: Vec<u8> = match uri.tel_parts() {
            // RFC 3966 3: visual separators are not part of the number.
            Some(tel) => {
                tel.subscriber().iter().copied().filter(|b| !b"-.()".contains(b)).collect()
            }
            None => uri.decoded_user().unwrap_or_default(),
        };
        // RFC 3261 19.1.6: a telephone number in a user part may have its own parameters.
        let user = subscriber.split(|&b| b == b';').next().unwrap_or_default().to_vec();
        let parameters = uri.tel_parts().and_then(|tel| tel.parameters()).unwrap_or(&subscriber);
        let number_in_context = phone_context::find(parameters)
            .or_else(|| uri.params()?.value("phone-context"))
            .and_then(|context| phone_context::to_e164(&user, context))
            .map(String::into_boxed_str);
        let transport = uri.transport().and_then(|name| {
            if name.eq_ignore_ascii_case(b"udp") {
                Some(Transport::Udp)
            } else if name.eq_ignore_ascii_case(b"tcp") {
                Some(Transport::Tcp)
            } else if name.eq_ignore_ascii_case(b"tls") {
                Some(Transport::Tls)
            } else if name.eq_ignore_ascii_case(b"ws") {
                Some(Transport::Ws)
            } else {
                None
            }
        });
        Self {
            text: uri.to_bytes(),
            scheme,
            user: Bytes::from(user),
            number_in_context,
            ip: match uri.host() {
                Some(Host::Ip(ip)) => Some(*ip),
                _ => None,
            },
            port: uri.port(),
            transport,
            host: uri.host().map(|host| match host {
                Host::Ip(ip) => ip.to_string(),
                Host::Name(name) => String::from_utf8_lossy(name.as_bytes()).into_owned(),
            }),
            method: uri
                .params()
                .and_then(|params| params.value("method"))
                .map(Bytes::copy_from_slice),
            loose: uri.params().is_some_and(|params| params.contains("lr")),
        }
    }

    pub(crate) fn parse(text: &[u8]) -> Option<Self> {
        sipx_sip::Uri::parse(Bytes::copy_from_slice(text))
            .or_else(|error| sipx_sip::Uri::parse(syntax_repair::uri(text).ok_or(error)?.into()))
            .ok()
            .filter(|uri| !uri.has_headers())
            .map(|uri| Self::from_parsed(&uri))
    }

    /// Parses the URI from a name-addr or addr-spec header value.
    pub(crate) fn from_header_value(value: &[u8]) -> Option<Self> {
        address(value).map(|address| Self::from_parsed(&address.uri))
    }

    /// Parses a name-addr into its display name and URI.
    pub(crate) fn parse_name_addr(value: &[u8]) -> Option<(String, Self)> {
        let address = address(value)?;
        let name = address
            .display_name
            .as_deref()
            .map(String::from_utf8_lossy)
            .unwrap_or_default()
            .into_owned();
        Some((name, Self::from_parsed(&address.uri)))
    }

    /// Splits an address such as `<sip:bob@host?Replaces=abc>` into the plain URI and the unescaped
    /// name/value pairs after the `?` (RFC 3261 19.1.1).
    pub(crate) fn split_headers(value: &[u8]) -> Option<(Self, Vec<(String, String)>)> {
        let mut uri = address(value)?.uri;
        let headers: Vec<(String, String)> = uri.headers().map(headers).unwrap_or_default();
        for (name, _) in &headers {
            while uri.remove_header(name) {}
        }
        Some((Self::from_parsed(&uri), headers))
    }

    /// Parses the URI from a header value and removes header components, which a Request-URI must
    /// not have (RFC 3261 12.2.1.1, 19.1.1).
    pub(crate) fn parse_target(value: &[u8]) -> Option<Self> {
        if value.contains(&b'?') {
            Self::split_headers(value).map(|(uri, _)| uri)
        } else {
            Self::from_header_value(value)
        }
    }

    pub(crate) fn is_sip(&self) -> bool {
        matches!(self.scheme, UriScheme::Sip | UriScheme::Sips)
    }

    /// Returns whether this is the emergency service's URN or one below it (RFC 5031).
    pub(crate) fn is_sos(&self) -> bool {
        let service = self.text.split(|&b| b == b'.').next().unwrap_or_default();
        service.eq_ignore_ascii_case(b"urn:service:sos")
    }

    /// Returns the socket address if the host is an IP address.
    pub(crate) fn socket_addr(&self) -> Option<SocketAddr> {
        self.ip.map(|ip| SocketAddr::new(ip, self.port.unwrap_or(5060)))
    }

    /// Returns the host in URI syntax, with brackets around an IPv6 address.
    pub(crate) fn host_text(&self) -> String {
        match (self.ip, &self.host) {
            (Some(IpAddr::V6(ip)), _) => format!("[{ip}]"),
            (_, Some(host)) => host.clone(),
            (_, None) => String::new(),
        }
    }

    pub(crate) fn user_text(&self, bytes_max: usize) -> String {
        sanitize(&String::from_utf8_lossy(&self.user), bytes_max)
    }
}

fn address(value: &[u8]) -> Option<sipx_sip::headers::Address> {
    let parse = |value: &[u8]| sipx_sip::headers::Address::parse(value, "address").ok();
    parse(value).or_else(|| parse(&syntax_repair::address(value)?))
}

fn headers(params: &sipx_sip::params::Params) -> Vec<(String, String)> {
    let one = |param: &sipx_sip::params::Param| {
        let name = String::from_utf8_lossy(param.name()).into_owned();
        (name, unescape(param.value().unwrap_or_default()))
    };
    params.iter().map(one).collect()
}

/// Decodes percent escapes (RFC 3261 25.1 `escaped`) and replaces invalid UTF-8.
fn unescape(text: &[u8]) -> String {
    let mut out = Vec::with_capacity(text.len());
    let mut rest = text;
    while let Some((&b, after)) = rest.split_first() {
        let digit = |at: usize| after.get(at).and_then(|b| char::from(*b).to_digit(16));
        match (b, digit(0), digit(1)) {
            (b'%', Some(high), Some(low)) => {
                out.push((high * 16 + low) as u8);
                rest = &after[2..];
            }
            _ => {
                out.push(b);
                rest = after;
            }
        }
    }
    String::from_utf8_lossy(&out).into_owned()
}

/// Removes control characters, including CR, LF and terminal escapes, and truncates the text to
/// `bytes_max` bytes.
pub(crate) fn sanitize(text: &str, bytes_max: usize) -> String {
    let mut out = String::with_capacity(text.len().min(bytes_max));
    for c in text.chars().filter(|c| !is_unsafe_char(*c)) {
        if out.len() + c.len_utf8() > bytes_max {
            break;
        }
        out.push(c);
    }
    out
}

/// Returns whether the character is a control character, a bidirectional control or line separator
/// (UAX 9), or invisible.
pub(crate) fn is_unsafe_char(c: char) -> bool {
    c.is_control()
        || matches!(c,
            '\u{061c}' | '\u{180e}' | '\u{feff}' | '\u{00ad}'
            | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}'
            | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e007f}')
}

/// Returns whether a peer appears to be behind NAT, given the address `ip` that it advertises and
/// the address `source` that its packets come from. This is true if `ip` is private and differs
/// from `source`, or is unspecified or multicast.
#[must_use]
pub fn is_behind_nat(ip: IpAddr, source: IpAddr) -> bool {
    ip.is_unspecified() || ip.is_multicast() || (is_private(ip) && ip != source)
}

fn is_private(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => {
            let [a, b, ..] = ip.octets();
            ip.is_private()
                || ip.is_loopback()
                || ip.is_link_local()
                || (a == 100 && (64..128).contains(&b))
        }
        IpAddr::V6(ip) => {
            ip.is_loopback()
                || (ip.segments()[0] & 0xfe00) == 0xfc00
                || (ip.segments()[0] & 0xffc0) == 0xfe80
        }
    }
}
