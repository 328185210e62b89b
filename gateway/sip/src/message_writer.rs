//! Serializes outgoing SIP messages directly into bytes. Callers must pass values that contain no
//! CR or LF.

use bytes::Bytes;

use crate::endpoint_config::EndpointConfig;
use crate::public_types::Transport;

/// Supported methods, for the Allow header.
pub(crate) const ALLOW: &str =
    "INVITE, ACK, CANCEL, BYE, OPTIONS, INFO, UPDATE, REGISTER, REFER, PRACK";
/// Supported extensions, for the Supported header.
pub(crate) const SUPPORTED: &str = "timer, 100rel, norefersub";
/// Value of the Supported header for calls that agents place from their phones. It includes
/// `replaces`, because some phones hide their transfer button otherwise.
pub(crate) const SUPPORTED_FOR_PHONES: &str = "timer, 100rel, norefersub, replaces";
/// The cause and text of the Reason header that tells a phone that another phone took its call, so
/// that it lists no missed call (RFC 3326 section 3.1).
pub const COMPLETED_ELSEWHERE: (u16, &str) = (200, "Call completed elsewhere");

/// Writes a decimal number.
pub(crate) fn number(out: &mut Vec<u8>, value: u64) {
    let mut digits = [0u8; 20];
    let mut at = digits.len();
    let mut rest = value;
    loop {
        at -= 1;
        digits[at] = b'0' + (rest % 10) as u8;
        rest /= 10;
        if rest == 0 {
            break;
        }
    }
    out.extend_from_slice(&digits[at..]);
}

/// Writes a header field.
pub(crate) fn field(out: &mut Vec<u8>, name: &str, value: &str) {
    line(out, name, value.as_bytes());
}

/// Writes a header field whose value is given as bytes.
pub(crate) fn line(out: &mut Vec<u8>, name: impl AsRef<[u8]>, value: &[u8]) {
    out.extend_from_slice(name.as_ref());
    out.extend_from_slice(b": ");
    out.extend_from_slice(value);
    out.extend_from_slice(b"\r\n");
}

/// Finishes a message that has no body.
pub(crate) fn finish(mut out: Vec<u8>) -> Bytes {
    out.extend_from_slice(b"Content-Length: 0\r\n\r\n");
    Bytes::from(out)
}

/// Finishes a message with an SDP body, or without a body if `sdp` is empty.
pub(crate) fn finish_sdp(mut out: Vec<u8>, sdp: &[u8]) -> Bytes {
    if sdp.is_empty() {
        return finish(out);
    }
    out.extend_from_slice(b"Content-Type: application/sdp\r\nContent-Length: ");
    number(&mut out, sdp.len() as u64);
    out.extend_from_slice(b"\r\n\r\n");
    out.extend_from_slice(sdp);
    Bytes::from(out)
}

/// Finishes a message with a body of the given content type.
pub(crate) fn finish_body(mut out: Vec<u8>, content_type: &str, body: &[u8]) -> Bytes {
    field(&mut out, "Content-Type", content_type);
    out.extend_from_slice(b"Content-Length: ");
    number(&mut out, body.len() as u64);
    out.extend_from_slice(b"\r\n\r\n");
    out.extend_from_slice(body);
    Bytes::from(out)
}

/// Returns the local `host:port`, with brackets around an IPv6 address.
pub(crate) fn host_port(config: &EndpointConfig) -> String {
    format_host_port(&config.host, config.port)
}

/// Returns the local `host:port` of the TLS listener.
pub(crate) fn secure_host_port(config: &EndpointConfig) -> String {
    format_host_port(&config.host, config.tls_port)
}

fn format_host_port(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// Writes the local Via header.
pub(crate) fn via(out: &mut Vec<u8>, transport: Transport, host_port: &str, branch: &str) {
    out.extend_from_slice(b"Via: SIP/2.0/");
    out.extend_from_slice(transport.via_name().as_bytes());
    out.push(b' ');
    out.extend_from_slice(host_port.as_bytes());
    out.extend_from_slice(b";branch=");
    out.extend_from_slice(branch.as_bytes());
    out.extend_from_slice(b";rport\r\n");
}

/// Writes a quoted string (RFC 3261 25.1), omitting control characters.
pub(crate) fn quoted(out: &mut Vec<u8>, text: &str) {
    out.push(b'"');
    for c in text.chars().filter(|c| !crate::uri::is_unsafe_char(*c)) {
        if c == '"' || c == '\\' {
            out.push(b'\\');
        }
        let mut buffer = [0; 4];
        out.extend_from_slice(c.encode_utf8(&mut buffer).as_bytes());
    }
    out.push(b'"');
}

/// Writes the user part of a SIP URI, percent-encoding the bytes that RFC 3261 25.1 does not allow
/// there.
pub(crate) fn user(out: &mut Vec<u8>, text: &str) {
    escaped(out, text, b"-_.!~*'()&=+$,;?/");
}

/// Writes a text with percent escapes for all bytes except letters, digits and `marks`.
pub(crate) fn escaped(out: &mut Vec<u8>, text: &str, marks: &[u8]) {
    const HEX: &[u8; 16] = b"0123456789ABCDEF";
    for &b in text.as_bytes() {
        if b.is_ascii_alphanumeric() || marks.contains(&b) {
            out.push(b);
        } else {
            out.extend_from_slice(&[b'%', HEX[usize::from(b >> 4)], HEX[usize::from(b & 15)]]);
        }
    }
}

/// Writes a Reason header (RFC 3326) such as `SIP;cause=486;text="Busy"`, or Q.850 normal clearing
/// if there is no status.
pub(crate) fn reason(out: &mut Vec<u8>, status: u16, text: &str) {
    if status == 0 && text.is_empty() {
        return;
    }
    if (200..700).contains(&status) {
        out.extend_from_slice(b"Reason: SIP;cause=");
        number(out, u64::from(status));
    } else {
        out.extend_from_slice(b"Reason: Q.850;cause=16");
    }
    if !text.is_empty() {
        out.extend_from_slice(b";text=");
        let short: String = text.chars().take(120).collect();
        quoted(out, &short);
    }
    out.extend_from_slice(b"\r\n");
}

/// Returns the reason phrase of a status code.
pub(crate) fn reason_phrase(status: u16) -> &'static str {
    match status {
        100 => "Trying",
        180 => "Ringing",
        183 => "Session Progress",
        200 => "OK",
        202 => "Accepted",
        302 => "Moved Temporarily",
        400 => "Bad Request",
        401 => "Unauthorized",
        403 => "Forbidden",
        404 => "Not Found",
        405 => "Method Not Allowed",
        406 => "Not Acceptable",
        407 => "Proxy Authentication Required",
        408 => "Request Timeout",
        410 => "Gone",
        415 => "Unsupported Media Type",
        416 => "Unsupported URI Scheme",
        420 => "Bad Extension",
        422 => "Session Interval Too Small",
        423 => "Interval Too Brief",
        430 => "Flow Failed",
        480 => "Temporarily Unavailable",
        481 => "Call/Transaction Does Not Exist",
        482 => "Loop Detected",
        483 => "Too Many Hops",
        484 => "Address Incomplete",
        486 => "Busy Here",
        487 => "Request Terminated",
        488 => "Not Acceptable Here",
        489 => "Bad Event",
        491 => "Request Pending",
        500 => "Server Internal Error",
        501 => "Not Implemented",
        502 => "Bad Gateway",
        503 => "Service Unavailable",
        504 => "Server Time-out",
        505 => "Version Not Supported",
        513 => "Message Too Large",
        600 => "Busy Everywhere",
        603 => "Decline",
        604 => "Does Not Exist Anywhere",
        606 => "Not Acceptable",
        607 => "Unwanted",
        608 => "Rejected",
        _ => match status / 100 {
            1 => "Progress",
            2 => "OK",
            3 => "Moved",
            4 => "Refused",
            5 => "Failed",
            _ => "Declined",
        },
    }
}
