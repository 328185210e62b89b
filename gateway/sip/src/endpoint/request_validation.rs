//! Stateless validation of incoming requests (RFC 3261 8.2) and the resulting error responses.

use super::replaces_header::REPLACES;
use super::shared_endpoint_state::SharedEndpointState;
use crate::message_parser::{Method, Request, SipHeaderName};
use crate::message_writer;
use crate::uri::UriScheme;

/// An error status and the headers that its response must carry.
pub(super) struct RequestRejection {
    pub(super) status: u16,
    pub(super) fields: Vec<(&'static str, String)>,
}

impl From<u16> for RequestRejection {
    fn from(status: u16) -> Self {
        Self { status, fields: Vec::new() }
    }
}

impl RequestRejection {
    pub(super) fn with_header(status: u16, name: &'static str, value: String) -> Self {
        Self { status, fields: vec![(name, value)] }
    }

    /// Creates a rejection with `Retry-After`, which asks the client to retry shortly (RFC 3261
    /// 14.2).
    pub(super) fn retry_later(status: u16) -> Self {
        Self::with_header(status, "Retry-After", "1".to_owned())
    }

    /// Sends this error response to `request` without creating a server transaction (RFC 3261
    /// 8.2.7).
    pub(super) fn send(&self, core: &mut SharedEndpointState, request: &Request) {
        let fields: Vec<(&str, &str)> =
            self.fields.iter().map(|(name, value)| (*name, value.as_str())).collect();
        core.respond_stateless(&request.template, self.status, &fields);
    }
}

/// Validates an initial INVITE (RFC 3261 8.2). `extra_option` is a SIP option tag that the Require
/// header may list in addition to those that are always supported. Pass an empty string for none.
pub(super) fn validate_invite(
    request: &Request,
    extra_option: &str,
) -> Result<(), RequestRejection> {
    if request.max_forwards == 0 {
        return Err(483.into());
    }
    check_scheme_and_extensions(request, extra_option)?;
    check_body_type(request)?;
    check_accept(request)
}

/// Checks the URI scheme and the required extensions, for both OPTIONS and INVITE.
fn check_scheme_and_extensions(
    request: &Request,
    extra_option: &str,
) -> Result<(), RequestRejection> {
    if request.uri.scheme == UriScheme::Other && !request.uri.is_sos() {
        return Err(416.into());
    }
    check_extensions(request, extra_option)
}

/// Rejects a request that requires an unsupported extension (RFC 3261 8.2.2.3).
fn check_extensions(request: &Request, extra_option: &str) -> Result<(), RequestRejection> {
    let unknown: Vec<String> = request
        .fields
        .list(SipHeaderName::Require)
        .into_iter()
        .filter(|option| !is_supported_option(option, extra_option))
        .collect();
    if unknown.is_empty() {
        Ok(())
    } else {
        Err(RequestRejection::with_header(420, "Unsupported", unsupported_header(&unknown)))
    }
}

/// Returns the value of the Unsupported header (RFC 3261 20.40), limited to 16 option tags.
pub(super) fn unsupported_header(unknown: &[String]) -> String {
    let short =
        |option: &&String| option.len() <= 64 && option.bytes().all(crate::raw_headers::is_token);
    unknown.iter().filter(short).take(16).map(String::as_str).collect::<Vec<_>>().join(", ")
}

fn is_supported_option(option: &str, extra_option: &str) -> bool {
    message_writer::SUPPORTED
        .split(", ")
        .chain([extra_option])
        .any(|known| known.eq_ignore_ascii_case(option))
}

fn check_body_type(request: &Request) -> Result<(), RequestRejection> {
    if request.body.is_empty() {
        return Ok(());
    }
    let encoded = request
        .fields
        .list(SipHeaderName::ContentEncoding)
        .iter()
        .any(|e| !e.eq_ignore_ascii_case("identity"));
    if encoded || !has_content_type(request, "application/sdp") {
        return Err(415.into());
    }
    Ok(())
}

/// Rejects a request whose Accept header excludes SDP (RFC 3261 8.2.3, 20.1).
fn check_accept(request: &Request) -> Result<(), RequestRejection> {
    if request.fields.lines(SipHeaderName::Accept).is_empty() {
        return Ok(());
    }
    let ranges = request.fields.list(SipHeaderName::Accept);
    let allows_sdp = |range: &String| {
        let bare = range.split(';').next().unwrap_or_default().trim();
        ["application/sdp", "application/*", "*/*"]
            .iter()
            .any(|expected| expected.eq_ignore_ascii_case(bare))
    };
    if ranges.iter().any(allows_sdp) { Ok(()) } else { Err(406.into()) }
}

/// Returns whether the body has the given media type, ignoring parameters.
pub(super) fn has_content_type(request: &Request, expected: &str) -> bool {
    if request.from_multipart {
        return expected == "application/sdp";
    }
    let value = request.fields.first(SipHeaderName::ContentType).unwrap_or_default();
    let bare = value.split(';').next().unwrap_or_default();
    let mut parts = bare.split('/').map(str::trim);
    let mut expected = expected.split('/');
    let same =
        |a: Option<&str>, b: Option<&str>| a.zip(b).is_some_and(|(a, b)| a.eq_ignore_ascii_case(b));
    same(parts.next(), expected.next())
        && same(parts.next(), expected.next())
        && parts.next().is_none()
}

/// Validates an out-of-dialog OPTIONS request.
pub(super) fn validate_options(request: &Request) -> Result<(), RequestRejection> {
    check_scheme_and_extensions(request, "")
}

/// Validates an in-dialog request. The `replaces` option is supported only for REFER.
pub(super) fn validate_in_dialog(request: &Request) -> Result<(), RequestRejection> {
    check_extensions(request, if request.method == Method::Refer { REPLACES } else { "" })
}
