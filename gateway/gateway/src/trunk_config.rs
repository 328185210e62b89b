//! Parses a SIP trunk's configuration into the form used for calls. Invalid addresses, hosts and
//! credentials are skipped, so a configuration mistake never grants more access.

use std::sync::Arc;

use media::DtmfMode;
use proto::v1;
use sip::{CarrierAddressing, ClientCredentials, Codec, SrtpPolicy, Transport};

use crate::{cidr::CidrBlock, dns::SipHost, trunk_headers::TrunkHeaders};

/// Default priority of a trunk. Lower values are tried first.
const PRIORITY_DEFAULT: u32 = 10;
/// Default interval between OPTIONS health checks in seconds.
const OPTIONS_SECONDS_DEFAULT: u32 = 30;
/// Default percentage of a trunk's limits up to which campaigns start calls.
const CAMPAIGN_PERCENT_DEFAULT: u32 = 80;
/// Default registration expiry in seconds.
const EXPIRES_SECONDS_DEFAULT: u32 = 300;

/// The parsed configuration of a SIP trunk.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct TrunkConfig {
    pub(crate) name: String,
    /// Source addresses from which inbound calls are accepted.
    pub(crate) source_networks: Vec<CidrBlock>,
    /// The carrier's SIP servers to which outbound calls are sent. If there are none, the trunk is
    /// inbound only.
    pub(crate) hosts: Vec<TrunkHostConfig>,
    prefixes: Vec<String>,
    /// The number prefixes that this trunk can call, converted to E.164 format.
    normalized_prefixes: Vec<String>,
    /// The country dial plan for the trunk's numbers.
    pub(crate) country: Option<Arc<v1::Country>>,
    /// True if the carrier sends E.164 numbers without the plus sign.
    inbound_e164: bool,
    /// The number format that the carrier expects on outbound calls.
    number_format: v1::TrunkNumberFormat,
    pub(crate) priority: u32,
    pub(crate) weight: u32,
    /// Maximum number of concurrent calls, or `None` for no limit.
    pub(crate) calls_max: Option<u32>,
    /// Maximum number of new calls per second, or `None` for no limit.
    pub(crate) calls_per_second_max: Option<u32>,
    /// The percentage of both limits up to which campaigns start calls.
    pub(crate) campaign_percent: u32,
    pub(crate) options_ms: u64,
    /// Credentials for the carrier's digest challenges.
    pub(crate) login: Option<ClientCredentials>,
    pub(crate) registration: Option<TrunkRegistrationConfig>,
    /// True if P-Asserted-Identity is sent on outbound calls and trusted on inbound calls.
    pub(crate) assert_identity: bool,
    /// True if a Diversion header is sent in addition to History-Info.
    pub(crate) diversion: bool,
    /// Host part of the From header and the Request-URI. If it is empty, the name of the carrier's
    /// SIP server that receives the call is used.
    pub(crate) domain: String,
    /// Codecs in order of preference. The list is never empty.
    pub(crate) codecs: Vec<Codec>,
    pub(crate) srtp: SrtpPolicy,
    pub(crate) dtmf_mode: DtmfMode,
    /// How outbound calls name the caller. The host depends on the route.
    pub(crate) addressing: CarrierAddressing,
    /// The header that carries the account's user name, with that name.
    pub(crate) account_header: Option<(String, String)>,
    /// The From domain of the agents who call from the trunk's addresses, or empty.
    pub(crate) agent_domain: String,
    pub(crate) headers: TrunkHeaders,
    /// True if a call that would leave by this trunk again is handed back with REFER or 302.
    pub(crate) takes_calls_back: bool,
    /// True if a REFER from a party on this trunk can return the call.
    pub(crate) accept_refer: bool,
}

/// One of the carrier's SIP servers for outbound calls on a trunk, with its priority and weight.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TrunkHostConfig {
    pub(crate) name: SipHost,
    pub(crate) priority: u32,
    pub(crate) weight: u32,
}

/// The address of record that a trunk registers, and the expiry to request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TrunkRegistrationConfig {
    pub(crate) aor: String,
    pub(crate) expires_seconds: u32,
}

impl TrunkConfig {
    pub(crate) fn from_proto(from: &v1::Trunk, country: Option<&Arc<v1::Country>>) -> Self {
        let from = &from.with_profile();
        let user = from.login.as_ref().map(|login| &login.user);
        let account = user.filter(|_| from.from_user() == v1::FromUser::Account);
        let account_header = user.filter(|_| !from.account_header.is_empty());

        let mut codecs: Vec<_> = from.codecs.iter().filter_map(|name| parse_codec(name)).collect();
        if codecs.is_empty() {
            codecs = vec![Codec::Pcmu, Codec::Pcma];
        }

        Self {
            name: from.name.clone(),
            source_networks: from
                .addresses
                .iter()
                .filter_map(|address| address.parse().ok())
                .collect(),
            hosts: from.hosts.iter().filter_map(TrunkHostConfig::from_proto).collect(),
            prefixes: from.prefixes.clone(),
            normalized_prefixes: country
                .map(|country| {
                    from.prefixes.iter().flat_map(|prefix| country.e164_prefixes(prefix)).collect()
                })
                .unwrap_or_default(),
            country: country.cloned(),
            inbound_e164: from.inbound_e164,
            number_format: from.numbers(),
            priority: or_default(from.priority, PRIORITY_DEFAULT),
            weight: or_default(from.weight, 1),
            calls_max: Some(from.calls_max).filter(|limit| *limit > 0),
            calls_per_second_max: Some(from.calls_per_second_max).filter(|limit| *limit > 0),
            campaign_percent: or_default(from.campaign_percent, CAMPAIGN_PERCENT_DEFAULT).min(100),
            options_ms: u64::from(or_default(from.options_seconds, OPTIONS_SECONDS_DEFAULT))
                * 1_000,
            login: from.login.as_ref().and_then(|login| parse_login(&from.name, login)),
            registration: from.registration.as_ref().map(|registration| TrunkRegistrationConfig {
                aor: registration.aor.clone(),
                expires_seconds: or_default(registration.expires_seconds, EXPIRES_SECONDS_DEFAULT),
            }),
            assert_identity: from.assert_identity,
            diversion: from.diversion,
            domain: from.domain.clone(),
            codecs,
            srtp: srtp_mode(from.srtp()),
            dtmf_mode: dtmf_mode(from.dtmf_mode()),
            addressing: CarrierAddressing {
                host: String::new(),
                account: account.cloned().unwrap_or_default(),
                has_preferred_identity: from.preferred_identity,
                has_user_phone: from.user_phone,
            },
            account_header: account_header.map(|user| (from.account_header.clone(), user.clone())),
            agent_domain: from.agent_domain.clone(),
            headers: TrunkHeaders::from_proto(from),
            takes_calls_back: from.transfer() == v1::TrunkTransfer::Refer,
            accept_refer: from.accept_refer,
        }
    }

    /// Returns the user part of the address of record that the trunk registers. Some carriers put
    /// this account name in the Request-URI of inbound calls instead of the dialled number.
    pub(crate) fn account(&self) -> Option<&str> {
        let aor = &self.registration.as_ref()?.aor;
        aor.split_once(':')?.1.split_once('@').map(|(user, _)| user)
    }

    /// Returns the E.164 form of an inbound number if this carrier leaves out the plus sign.
    pub(crate) fn restore_plus_sign(&self, number: &str) -> Option<String> {
        self.inbound_e164.then(|| proto::with_plus_sign(number)).flatten()
    }

    /// Returns the E.164 form of a caller ID that arrived on this trunk.
    pub(crate) fn caller_to_e164(&self, caller: &str) -> Option<String> {
        self.restore_plus_sign(caller).or_else(|| self.country.as_ref()?.to_e164(caller))
    }

    /// Returns true if outbound calls to `number` may use this trunk. If the trunk has a list of
    /// prefixes, the number must start with one of them, either as dialled or in E.164 format.
    pub(crate) fn matches_number(&self, number: &str) -> bool {
        if self.hosts.is_empty() || self.prefixes.is_empty() {
            return !self.hosts.is_empty();
        }
        let has_prefix = |number: &str, prefixes: &[String]| {
            prefixes.iter().any(|prefix| number.starts_with(prefix.as_str()))
        };
        let normal = || self.country.as_ref().and_then(|country| country.to_e164(number));
        has_prefix(number, &self.prefixes)
            || normal().is_some_and(|normal| has_prefix(&normal, &self.normalized_prefixes))
    }

    /// Formats a number as the carrier expects it.
    pub(crate) fn format_number(&self, number: &str) -> String {
        use v1::TrunkNumberFormat::{International, InternationalDigits, National};
        let format = self.number_format;
        let dial_plan = self.country.as_ref();
        let formatted = dial_plan
            .filter(|_| matches!(format, International | InternationalDigits | National))
            .and_then(|country| Some(country.format_number(&country.to_e164(number)?, format)));
        let digits = number.strip_prefix('+').filter(|_| format == InternationalDigits);
        formatted.unwrap_or_else(|| digits.unwrap_or(number).to_owned())
    }

    /// Returns the SIP URI of a formatted number at a host (RFC 3261 section 19.1).
    pub(crate) fn uri(&self, number: &str, name: &SipHost) -> String {
        let transport = match name.transport {
            Transport::Udp => String::new(),
            other => format!(";transport={}", other.uri_name()),
        };
        let host = if self.domain.is_empty() { name.host_port() } else { self.domain.clone() };
        format!("sip:{}@{host}{transport}", escape_user(number))
    }
}

impl TrunkHostConfig {
    fn from_proto(from: &v1::TrunkHost) -> Option<Self> {
        let transport = match from.transport() {
            v1::SipTransport::Unspecified | v1::SipTransport::Udp => Transport::Udp,
            v1::SipTransport::Tcp => Transport::Tcp,
            v1::SipTransport::Tls => Transport::Tls,
        };
        let name = SipHost {
            host: from.host.to_ascii_lowercase(),
            port: u16::try_from(from.port).ok()?,
            transport,
        };
        Some(Self {
            name,
            priority: or_default(from.priority, 1),
            weight: or_default(from.weight, 1),
        })
    }
}

/// Returns `default` if `value` is 0, which means unset.
fn or_default(value: u32, default: u32) -> u32 {
    if value == 0 { default } else { value }
}

fn parse_codec(name: &str) -> Option<Codec> {
    match name {
        "pcmu" => Some(Codec::Pcmu),
        "pcma" => Some(Codec::Pcma),
        "g722" => Some(Codec::G722),
        "opus" => Some(Codec::Opus),
        "g729" => Some(Codec::G729),
        _ => None,
    }
}

/// Converts the configured SRTP mode to the SIP endpoint's type.
pub(crate) fn srtp_mode(mode: v1::Srtp) -> SrtpPolicy {
    match mode {
        v1::Srtp::Unspecified | v1::Srtp::WithTls => SrtpPolicy::Default,
        v1::Srtp::No => SrtpPolicy::Disabled,
        v1::Srtp::Offered => SrtpPolicy::Optional,
        v1::Srtp::Required => SrtpPolicy::Required,
    }
}

fn dtmf_mode(mode: v1::DtmfMode) -> DtmfMode {
    match mode {
        v1::DtmfMode::Unspecified | v1::DtmfMode::Auto => DtmfMode::Auto,
        v1::DtmfMode::Rfc4733 => DtmfMode::Rfc4733,
        v1::DtmfMode::Inband => DtmfMode::Inband,
        v1::DtmfMode::Info => DtmfMode::Info,
        v1::DtmfMode::AutoInfo => DtmfMode::AutoInfo,
    }
}

fn parse_login(trunk: &str, login: &v1::TrunkLogin) -> Option<ClientCredentials> {
    let (Ok(md5), Ok(sha256)) =
        (login.ha1_md5.as_slice().try_into(), login.ha1_sha256.as_slice().try_into())
    else {
        tracing::warn!(
            trunk,
            "ignoring the trunk's password hash because it has the wrong length; set the password again"
        );
        return None;
    };
    Some(ClientCredentials { user: login.user.clone(), realm: login.realm.clone(), md5, sha256 })
}

/// Percent-encodes the characters that RFC 3261 section 25.1 does not allow in a URI's user part.
fn escape_user(number: &str) -> String {
    let mut user = String::with_capacity(number.len());
    for byte in number.bytes() {
        if byte.is_ascii_alphanumeric() || b"-_.!~*'()&=+$,".contains(&byte) {
            user.push(char::from(byte));
        } else {
            user.push_str(&format!("%{byte:02X}"));
        }
    }
    user
}
