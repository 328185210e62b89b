//! Reads and writes the SIP headers for caller ID, privacy, call forwarding history and Replaces
//! (RFC 3323, 3325, 5806, 7044, 3891).
//!
//! This module does not decide which peers are trusted with a caller's identity. `DidAndAuthLookup`
//! and `InviteParams::identity` supply that decision.

use crate::endpoint_config::SipLimits;
use crate::message_parser::{Request, SipHeaderName};
use crate::message_writer;
use crate::public_types::{DiversionReason, InviteParams};
use crate::uri::{Uri, sanitize};

/// Host of an anonymous From header (RFC 3323 4.1.1.3).
const ANONYMOUS_HOST: &str = "anonymous.invalid";
/// Marks the user part of a SIP URI as a phone number (RFC 3261 19.1.1).
const USER_PHONE: &[u8] = b";user=phone";

/// The values that carriers put in the user part of the caller's URI when the caller ID is
/// withheld. The number 266696687 spells `anonymous` on a phone keypad.
const WITHHELD: [&str; 9] = [
    "anonymous",
    "restricted",
    "unavailable",
    "unknown",
    "private",
    "withheld",
    "blocked",
    "+266696687",
    "266696687",
];

/// Caller ID of an incoming INVITE.
pub(crate) struct CallerId {
    pub(crate) number: String,
    /// The E.164 form of `number`, if its `phone-context` determines it.
    pub(crate) number_in_context: Option<String>,
    pub(crate) name: String,
    pub(crate) withheld: bool,
}

/// Reads the caller ID from P-Asserted-Identity if the sender is trusted (RFC 3325 section 5), and
/// otherwise from From.
pub(crate) fn read_caller_id(request: &Request, trusted: bool, limits: &SipLimits) -> CallerId {
    let requests_privacy = |wanted: &str| {
        let values = request.fields.lines(SipHeaderName::Privacy);
        values
            .iter()
            .flat_map(|value| value.split(';'))
            .any(|one| one.trim().eq_ignore_ascii_case(wanted))
    };
    let from = &request.from.uri;
    let is_anonymous =
        from.host.as_deref().is_some_and(|host| host.eq_ignore_ascii_case(ANONYMOUS_HOST))
            || is_withheld_user(&from.user);
    let withheld = is_anonymous || requests_privacy("id") || requests_privacy("user");
    let caller_id = |name: &str, uri: &Uri| CallerId {
        number: uri.user_text(limits.name_bytes_max),
        number_in_context: uri.number_in_context.as_deref().map(str::to_owned),
        name: sanitize(name, limits.name_bytes_max),
        withheld,
    };
    if trusted && let Some((name, uri)) = asserted_identity(request, limits) {
        return caller_id(&name, &uri);
    }
    if is_anonymous {
        let (number, name) = Default::default();
        return CallerId { number, number_in_context: None, name, withheld };
    }
    caller_id(&request.from.name, from)
}

/// Returns whether the user part of a URI is a placeholder for a withheld number.
pub(crate) fn is_withheld_user(user: &[u8]) -> bool {
    WITHHELD.iter().any(|word| user.eq_ignore_ascii_case(word.as_bytes()))
}

/// Returns the first P-Asserted-Identity value that has a user part. The header has up to two
/// values, SIP and tel (RFC 3325 9.1).
fn asserted_identity(request: &Request, limits: &SipLimits) -> Option<(String, Uri)> {
    request.fields.list(SipHeaderName::AssertedIdentity).iter().take(2).find_map(|value| {
        Uri::parse_name_addr(value.as_bytes())
            .filter(|(_, uri)| !uri.user_text(limits.name_bytes_max).is_empty())
    })
}

/// Returns the From value of an outgoing INVITE, without its tag.
pub(crate) fn from_header(invite: &InviteParams, host_port: &str) -> Vec<u8> {
    let is_anonymous = invite.identity.withheld || invite.caller.is_empty();
    match (invite.carrier.account.as_str(), is_anonymous) {
        ("", true) => b"\"Anonymous\" <sip:anonymous@anonymous.invalid>".to_vec(),
        ("", false) => caller_name_addr(invite, host_port),
        (account, _) => {
            let mut uri = Vec::with_capacity(64);
            write_uri(&mut uri, account, host_of(invite, host_port));
            name_addr(if is_anonymous { "Anonymous" } else { &invite.caller_name }, &uri)
        }
    }
}

/// Formats the calling party as a name-addr.
fn caller_name_addr(invite: &InviteParams, host_port: &str) -> Vec<u8> {
    let mut uri = Vec::with_capacity(64);
    write_uri(&mut uri, &invite.caller, host_of(invite, host_port));
    if invite.carrier.has_user_phone && is_number(&invite.caller) {
        uri.extend_from_slice(USER_PHONE);
    }
    name_addr(&invite.caller_name, &uri)
}

fn name_addr(name: &str, uri: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(160);
    if !name.is_empty() {
        message_writer::quoted(&mut out, name);
        out.push(b' ');
    }
    out.push(b'<');
    out.extend_from_slice(uri);
    out.push(b'>');
    out
}

fn write_uri(out: &mut Vec<u8>, user: &str, host: &str) {
    out.extend_from_slice(b"sip:");
    message_writer::user(out, user);
    out.push(b'@');
    out.extend_from_slice(host.as_bytes());
}

/// Returns the host to use in an outgoing INVITE's identity headers: its `domain`, the carrier's
/// host, or the gateway's own address, `host_port`.
fn host_of<'a>(invite: &'a InviteParams, host_port: &'a str) -> &'a str {
    let hosts = [&invite.domain, &invite.carrier.host];
    hosts.into_iter().find(|host| is_host(host)).map_or(host_port, String::as_str)
}

fn is_host(text: &str) -> bool {
    let is_safe = |b: u8| b.is_ascii_alphanumeric() || b"-.:[]".contains(&b);
    !text.is_empty() && text.len() <= 255 && text.bytes().all(is_safe)
}

/// Returns the Request-URI for an outgoing INVITE. It is `target`, except that the host is replaced
/// with `InviteParams::domain` if that is set and the user part is a phone number.
pub(crate) fn request_uri(invite: &InviteParams, target: &Uri) -> Vec<u8> {
    let number = !target.user.is_empty()
        && target.user.iter().all(|b| b.is_ascii_digit() || b"+*#".contains(b));
    let mut out = Vec::with_capacity(96);
    if number && is_host(&invite.domain) {
        write_uri(&mut out, &String::from_utf8_lossy(&target.user), &invite.domain);
    } else {
        out.extend_from_slice(&target.text);
    }
    if number && invite.carrier.has_user_phone {
        out.extend_from_slice(USER_PHONE);
    }
    out
}

/// Writes the identity, history and Replaces headers of an outgoing INVITE.
pub(crate) fn write_headers(
    out: &mut Vec<u8>,
    invite: &InviteParams,
    uri: &[u8],
    host_port: &str,
    limits: &SipLimits,
) {
    if invite.identity.asserted && !invite.caller.is_empty() {
        message_writer::line(out, "P-Asserted-Identity", &caller_name_addr(invite, host_port));
    }
    if invite.carrier.has_preferred_identity && !invite.caller.is_empty() {
        message_writer::line(out, "P-Preferred-Identity", &caller_name_addr(invite, host_port));
    }
    if invite.is_emergency {
        message_writer::field(out, "Priority", "emergency");
    }
    if invite.identity.withheld {
        message_writer::field(out, "Privacy", "id");
    }
    write_history(out, invite, uri, host_port, limits);
    if !invite.replaces.is_empty() && is_valid_replaces(&invite.replaces, limits) {
        message_writer::field(out, "Replaces", &invite.replaces);
    }
}

/// Returns whether the text is a valid Replaces value, with a Call-ID and both tags (RFC 3891 6.1).
fn is_valid_replaces(text: &str, limits: &SipLimits) -> bool {
    let has = |name: &str| text.split(';').skip(1).any(|part| part.trim_start().starts_with(name));
    let is_safe =
        text.len() <= limits.uri_bytes_max && text.bytes().all(|b| (b' '..0x7f).contains(&b));
    is_safe && has("to-tag=") && has("from-tag=")
}

/// Writes the History-Info and Diversion headers of a forwarded call. History-Info lists the
/// targets oldest first, each with an index nested under the previous one (RFC 7044 9.2). Diversion
/// lists them newest first (RFC 5806).
fn write_history(
    out: &mut Vec<u8>,
    invite: &InviteParams,
    uri: &[u8],
    host_port: &str,
    limits: &SipLimits,
) {
    let host = host_of(invite, host_port);
    let mut entries: Vec<Vec<u8>> = invite
        .history
        .iter()
        .filter_map(|entry| history_uri(entry, &invite.number, host, limits))
        .collect();
    entries.dedup();
    // If the call history has too many entries, drop the oldest, because the last diversion matters
    // most.
    let entries = &entries[entries.len().saturating_sub(limits.history_max)..];
    let Some(last) = entries.len().checked_sub(1) else { return };
    let (reason, status) = diversion_reason(invite.diverted);
    let mut index = "1".to_owned();
    for (at, entry) in entries.iter().map(Vec::as_slice).chain([uri]).enumerate() {
        // Mark the last diversion in History-Info (RFC 7044 10.2). The entry that diverted the call
        // gets a Reason with the SIP status, and the new target's entry gets an `mp` parameter that
        // points back to it.
        let cause =
            status.filter(|_| at == last).map(|status| format!("?Reason=SIP%3Bcause%3D{status}"));
        let mapped_from = index
            .strip_suffix(".1")
            .filter(|_| status.is_some() && at > last)
            .map(|from| format!(";mp={from}"));
        let mapped_from = mapped_from.unwrap_or_default();
        let cause = cause.unwrap_or_default();
        let value =
            [b"<", entry, cause.as_bytes(), b">;index=", index.as_bytes(), mapped_from.as_bytes()]
                .concat();
        message_writer::line(out, "History-Info", &value);
        index.push_str(".1");
    }
    if invite.diversion {
        for (at, entry) in entries.iter().enumerate().rev() {
            let reason = if at == last { reason } else { "unknown" };
            let value =
                [b"<", entry.as_slice(), b">;reason=", reason.as_bytes(), b";counter=1"].concat();
            message_writer::line(out, "Diversion", &value);
        }
    }
}

/// Returns the Diversion reason (RFC 5806) and the matching status code (RFC 4458).
fn diversion_reason(diverted: DiversionReason) -> (&'static str, Option<u16>) {
    match diverted {
        DiversionReason::Unknown => ("unknown", None),
        DiversionReason::Always => ("unconditional", Some(302)),
        DiversionReason::Busy => ("user-busy", Some(486)),
        DiversionReason::NoAnswer => ("no-answer", Some(408)),
        DiversionReason::Unreachable => ("unavailable", Some(503)),
        DiversionReason::Deflected => ("deflection", Some(480)),
    }
}

/// Converts one entry of a call's forwarding history to a URI for the History-Info or Diversion
/// header.
///
/// A URI is kept as it is, and a phone number becomes a URI at `host`. Any other entry is an
/// internal name, which is replaced with the dialled `number` if that is a phone number.
fn history_uri(entry: &str, number: &str, host: &str, limits: &SipLimits) -> Option<Vec<u8>> {
    if entry.is_empty() || entry.len() > limits.uri_bytes_max || entry.chars().any(char::is_control)
    {
        return None;
    }
    if entry.contains(':') {
        return Uri::parse(entry.as_bytes()).map(|uri| uri.text.to_vec());
    }
    let entry = if is_number(entry) || !is_number(number) { entry } else { number };
    let mut out = Vec::with_capacity(64);
    write_uri(&mut out, entry, host);
    Some(out)
}

fn is_number(text: &str) -> bool {
    let digits = text.strip_prefix('+').unwrap_or(text);
    !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_digit() || b"*#".contains(&b))
}
