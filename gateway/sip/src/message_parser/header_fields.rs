//! Access to the header fields of a parsed message. Values are not validated here.

use bytes::Bytes;
use sipx_sip::{HeaderName, Headers};

use crate::raw_headers;

/// Name of a header field that the endpoint reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SipHeaderName {
    Accept,
    Allow,
    AssertedIdentity,
    Authorization,
    CalledParty,
    Contact,
    ContentEncoding,
    ContentType,
    Diversion,
    Event,
    Expires,
    HistoryInfo,
    MinExpires,
    MinSe,
    Path,
    Privacy,
    ProxyAuthenticate,
    ProxyAuthorization,
    RAck,
    RSeq,
    RecordRoute,
    ReferSub,
    ReferTo,
    ReferredBy,
    Replaces,
    Require,
    ServiceRoute,
    SessionExpires,
    Supported,
    Via,
    WwwAuthenticate,
}

impl SipHeaderName {
    fn header_name(self) -> HeaderName {
        match self {
            Self::Contact => HeaderName::Contact,
            Self::ContentType => HeaderName::ContentType,
            Self::RecordRoute => HeaderName::RecordRoute,
            Self::Require => HeaderName::Require,
            Self::SessionExpires => HeaderName::SessionExpires,
            Self::Supported => HeaderName::Supported,
            Self::Via => HeaderName::Via,
            other => HeaderName::parse(&Bytes::from_static(other.name().as_bytes())),
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Accept => "Accept",
            Self::Allow => "Allow",
            Self::AssertedIdentity => "P-Asserted-Identity",
            Self::Authorization => "Authorization",
            Self::CalledParty => "P-Called-Party-ID",
            Self::Contact => "Contact",
            Self::ContentEncoding => "Content-Encoding",
            Self::ContentType => "Content-Type",
            Self::Diversion => "Diversion",
            Self::Event => "Event",
            Self::Expires => "Expires",
            Self::HistoryInfo => "History-Info",
            Self::MinExpires => "Min-Expires",
            Self::MinSe => "Min-SE",
            Self::Path => "Path",
            Self::Privacy => "Privacy",
            Self::ProxyAuthenticate => "Proxy-Authenticate",
            Self::ProxyAuthorization => "Proxy-Authorization",
            Self::RAck => "RAck",
            Self::RSeq => "RSeq",
            Self::RecordRoute => "Record-Route",
            Self::ReferSub => "Refer-Sub",
            Self::ReferTo => "Refer-To",
            Self::ReferredBy => "Referred-By",
            Self::Replaces => "Replaces",
            Self::Require => "Require",
            Self::ServiceRoute => "Service-Route",
            Self::SessionExpires => "Session-Expires",
            Self::Supported => "Supported",
            Self::Via => "Via",
            Self::WwwAuthenticate => "WWW-Authenticate",
        }
    }
}

/// The header fields of a parsed message.
#[derive(Debug)]
pub(crate) struct HeaderFields(pub(super) Headers);

impl HeaderFields {
    /// Returns the first value of a header, unfolded.
    pub(crate) fn first(&self, field: SipHeaderName) -> Option<String> {
        self.0.value(&field.header_name()).map(|value| String::from_utf8_lossy(&value).into_owned())
    }

    /// Returns all values of a list header, split at commas outside quotes and angle brackets.
    pub(crate) fn list(&self, field: SipHeaderName) -> Vec<String> {
        let mut all = Vec::new();
        for header in self.0.get_all(&field.header_name()) {
            let value = header.value();
            all.extend(
                raw_headers::split_list(&value)
                    .map(|part| String::from_utf8_lossy(part).into_owned()),
            );
        }
        all
    }

    /// Returns the value of each occurrence of a header, without splitting it at commas. Use this
    /// for headers such as WWW-Authenticate, where commas separate the parameters of a single
    /// value.
    pub(crate) fn lines(&self, field: SipHeaderName) -> Vec<String> {
        self.0
            .get_all(&field.header_name())
            .map(|header| String::from_utf8_lossy(&header.value()).into_owned())
            .collect()
    }

    /// Returns whether a list header contains the token.
    pub(crate) fn contains_token(&self, field: SipHeaderName, token: &str) -> bool {
        self.0.get_all(&field.header_name()).any(|header| {
            raw_headers::split_list(&header.value())
                .any(|part| part.eq_ignore_ascii_case(token.as_bytes()))
        })
    }
}
