//! Reads the number that forwarded an incoming call (RDNIS) from the header Diversion (RFC 5806) or
//! History-Info (RFC 7044).

use crate::caller_identity::is_withheld_user;
use crate::endpoint_config::SipLimits;
use crate::message_parser::{Request, SipHeaderName};
use crate::uri::Uri;

/// The party that forwarded a call most recently.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForwardingParty {
    /// The user part of the party's URI, which is never empty.
    pub number: String,
    /// The E.164 form of `number`, if its `phone-context` (RFC 3966) determines it.
    pub number_in_context: Option<String>,
    /// True if the party has asked for privacy, so that `number` may be used only for routing.
    pub withheld: bool,
}

/// One value of a Diversion or History-Info header.
struct Entry<'a> {
    uri: Uri,
    /// The URI without its headers.
    address: &'a str,
    /// The headers in the URI, which follow its `?`.
    uri_headers: &'a str,
    /// The parameters that follow the URI.
    parameters: &'a str,
}

/// Returns the party that forwarded the call last. Diversion takes precedence over History-Info.
pub(crate) fn read(request: &Request, limits: &SipLimits) -> Option<Box<ForwardingParty>> {
    from_diversion(request, limits).or_else(|| from_history_info(request, limits)).map(Box::new)
}

/// Diversion lists the most recent forwarding party first.
fn from_diversion(request: &Request, limits: &SipLimits) -> Option<ForwardingParty> {
    let values = request.fields.list(SipHeaderName::Diversion);
    let entry = Entry::parse(values.first()?)?;
    let withheld = value_of(entry.parameters, ';', "privacy").is_some_and(|privacy| {
        ["full", "uri"].iter().any(|level| privacy.eq_ignore_ascii_case(level))
    });
    entry.party(withheld, limits)
}

/// History-Info lists every target of the call, oldest first.
fn from_history_info(request: &Request, limits: &SipLimits) -> Option<ForwardingParty> {
    let values = request.fields.list(SipHeaderName::HistoryInfo);
    let entries: Vec<Entry<'_>> = values.iter().filter_map(|value| Entry::parse(value)).collect();

    // A sender that leaves out the current target marks its last entry with a Reason.
    let last = entries.last().filter(|last| value_of(last.uri_headers, '&', "reason").is_some());
    let entry = last.or_else(|| {
        (1..entries.len()).rev().find_map(|at| entries[at].forwarded_by(&entries[..at]))
    })?;

    // RFC 7044 section 10.1: privacy applies to one entry or to all of them.
    let asks_for_privacy = |values: &str| {
        let mut values = values.split(';').map(str::trim);
        values.any(|it| it.eq_ignore_ascii_case("history") || it.eq_ignore_ascii_case("header"))
    };
    let withheld = value_of(entry.uri_headers, '&', "privacy").is_some_and(asks_for_privacy)
        || request.fields.lines(SipHeaderName::Privacy).iter().any(|it| asks_for_privacy(it));
    entry.party(withheld, limits)
}

impl<'a> Entry<'a> {
    /// Splits the value without the SIP parser, because many carriers do not escape the Reason header
    /// in the URI.
    fn parse(value: &'a str) -> Option<Self> {
        let (address, parameters) = match value.rsplit_once('<') {
            Some((_, rest)) => rest.split_once('>')?,
            None => value.split_once(';').unwrap_or((value, "")),
        };
        let (address, uri_headers) = address.split_once('?').unwrap_or((address, ""));
        let uri = Uri::parse(address.trim().as_bytes())?;
        Some(Self { uri, address, uri_headers, parameters })
    }

    /// Returns the earlier History-Info entry that forwarded the call to this one, if any.
    fn forwarded_by<'b>(&self, earlier: &'b [Self]) -> Option<&'b Self> {
        // `mp` names the entry that was mapped to another user. `rc` and `np` mean that the user
        // stayed the same (RFC 7044 section 10.4).
        if let Some(index) = self.parameter("mp") {
            let named = earlier.iter().find(|entry| entry.parameter("index") == Some(index));
            return named.or(earlier.last());
        }
        let is_same_user = self.parameter("rc").or(self.parameter("np")).is_some();

        // Senders that follow RFC 4244 have no such tags, but may give a `cause` (RFC 4458).
        let has_cause = value_of(self.address, ';', "cause").is_some();
        earlier.last().filter(|last| has_cause || !is_same_user && last.uri.user != self.uri.user)
    }

    fn parameter(&self, name: &str) -> Option<&'a str> {
        value_of(self.parameters, ';', name)
    }

    fn party(&self, withheld: bool, limits: &SipLimits) -> Option<ForwardingParty> {
        let number = self.uri.user_text(limits.name_bytes_max);
        let number_in_context = self.uri.number_in_context.as_deref().map(str::to_owned);
        let is_known = !number.is_empty() && !is_withheld_user(&self.uri.user);
        is_known.then_some(ForwardingParty { number, number_in_context, withheld })
    }
}

/// Returns the value of `name` in a list of `name=value` pairs, without its quotes.
fn value_of<'a>(pairs: &'a str, separator: char, name: &str) -> Option<&'a str> {
    let mut pairs = pairs.split(separator).filter_map(|pair| pair.split_once('='));
    let (_, value) = pairs.find(|(key, _)| key.trim().eq_ignore_ascii_case(name))?;
    Some(value.trim().trim_matches('"'))
}
