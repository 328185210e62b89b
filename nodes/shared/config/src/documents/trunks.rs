//! Parses the YAML documents that define SIP trunks. Passwords are hashed and never stored.

use api_types::TextFormat;
use api_types::v1::{
    CarrierProfile, Document, FromUser, Trunk, TrunkHost, TrunkLogin, TrunkRegistration,
    document::Kind,
};
use cluster_version::Feature;

use super::trunk_headers::{HEADER_ALLOWED, is_custom_header, parse_headers};
use super::{phone_number_parser::parse_country, sip_credentials};
use crate::values::address_syntax::{HOST_ALLOWED, NETWORK_ALLOWED};
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    scalar_fields::read_formatted_list,
    yaml_field_reader::{YamlFieldReader, reject_ineffective},
    yaml_tree::{YamlNode, YamlValue},
    yaml_value_readers::{read_items, read_one_or_more, read_phone_number, read_text},
};
use crate::{limits, values::address_syntax};

/// The format of a trunk's address of record, as shown in errors.
const AOR_ALLOWED: &str = "sip:user@DOMAIN, such as sip:4930123@sip.example.net";
/// The codecs that a trunk can use.
pub(crate) const CODECS: [&str; 5] = ["pcmu", "pcma", "g722", "opus", "g729"];
/// The number of codecs at the start of [`CODECS`] that every cluster version supports, namely PCMU
/// and PCMA. The remaining codecs require `Feature::ExtendedMedia`.
const ORIGINAL_CODEC_COUNT: usize = 2;
/// The YAML fields of a trunk that apply only to outbound calls and are therefore rejected if the
/// trunk has no `hosts`.
const OUTBOUND_FIELDS: [&str; 14] = [
    "prefixes",
    "priority",
    "weight",
    "options_seconds",
    "login",
    "registration",
    "diversion",
    "numbers",
    "from_user",
    "preferred_identity",
    "user_phone",
    "account_header",
    "send_headers",
    "transfer",
];

pub(crate) fn parse_trunk(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Trunk {
    let (line, is_outbound) = (fields.line(), fields.has("hosts"));
    let node = fields.take("addresses", diagnostics);
    let has_addresses = node.is_some();
    let addresses =
        node.map(|node| parse_addresses(node, is_outbound, diagnostics)).unwrap_or_default();
    let hosts = fields
        .take("hosts", diagnostics)
        .map(|node| parse_hosts(node, diagnostics))
        .unwrap_or_default();
    if !is_outbound {
        if !has_addresses {
            let allowed =
                format_args!("{NETWORK_ALLOWED}; or set hosts for an outbound-only trunk")
                    .to_string();
            diagnostics.report(line, "addresses", "required field is missing", allowed);
        }
        for field in OUTBOUND_FIELDS {
            reject_ineffective(
                fields,
                field,
                "the trunk has no hosts for outbound calls",
                "only with hosts",
                diagnostics,
            );
        }
    }
    let mut trunk = Trunk {
        name,
        addresses,
        hosts,
        prefixes: parse_prefixes(fields, diagnostics),
        login: fields.take("login", diagnostics).and_then(|node| parse_login(node, diagnostics)),
        registration: fields
            .take("registration", diagnostics)
            .and_then(|node| parse_registration(node, diagnostics)),
        ..Trunk::default()
    };
    fields.field_group(1, &mut trunk, diagnostics);
    trunk.codecs = parse_codecs(fields, diagnostics);
    trunk.country = parse_country(fields, diagnostics);
    trunk.accept_headers = parse_headers("accept_headers", fields, diagnostics);
    trunk.send_headers = parse_headers("send_headers", fields, diagnostics);
    fields.scalar_fields(&mut trunk, diagnostics);
    check_account_settings(&trunk, fields, diagnostics);
    trunk
}

/// Reports the settings that need a `login`, or that the carrier of the profile cannot accept.
fn check_account_settings(
    trunk: &Trunk,
    fields: &YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    let mut report = |field: &str, message: &str, allowed: &str| {
        diagnostics.report(fields.line_of(field).unwrap_or(fields.line()), field, message, allowed);
    };
    let names_account =
        trunk.with_profile().from_user() == FromUser::Account || !trunk.account_header.is_empty();
    if names_account && trunk.login.is_none() && !trunk.hosts.is_empty() {
        let message = "the trunk's settings or its profile send the account's user name";
        report("login", message, "login with user, realm and password");
    }
    if !trunk.account_header.is_empty() && !is_custom_header(&trunk.account_header) {
        report("account_header", "this header cannot carry the user name", HEADER_ALLOWED);
    }
    if trunk.profile() == CarrierProfile::Twilio && trunk.registration.is_some() {
        let message = "Twilio's Elastic SIP Trunking does not accept registrations";
        report("registration", message, "no registration; enter the gateways as origination URIs");
    }
    if !trunk.agent_domain.is_empty() && trunk.addresses.is_empty() {
        report("agent_domain", "the trunk accepts no inbound calls", "only with addresses");
    }
}

/// Parses the source addresses of inbound calls. The list may be empty only if the trunk has
/// outbound hosts.
fn parse_addresses(
    node: YamlNode,
    is_outbound: bool,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<String> {
    let line = node.line;
    if !is_outbound && matches!(&node.value, YamlValue::List(items) if items.is_empty()) {
        diagnostics.report(
            line,
            "addresses",
            "the list of addresses is empty",
            format_args!("1 to {} addresses", limits::TRUNK_ADDRESSES_MAX),
        );
    }
    let items = read_items(node, "addresses", limits::TRUNK_ADDRESSES_MAX, diagnostics);
    read_formatted_list(items, TextFormat::Network, false, diagnostics)
}

fn parse_hosts(node: YamlNode, diagnostics: &mut ParseDiagnostics<'_>) -> Vec<TrunkHost> {
    let mut hosts: Vec<TrunkHost> = Vec::new();
    let (line, empty) =
        (node.line, matches!(&node.value, YamlValue::List(items) if items.is_empty()));
    let items = read_items(node, "hosts", limits::TRUNK_HOSTS_MAX, diagnostics);
    if empty {
        diagnostics.report(
            line,
            "hosts",
            "the list of hosts is empty",
            format_args!("1 to {} hosts", limits::TRUNK_HOSTS_MAX),
        );
    }
    for (path, item) in items {
        let line = item.line;
        let Some(host) = parse_host(item, &path, diagnostics) else { continue };
        let same = |known: &TrunkHost| {
            known.host.eq_ignore_ascii_case(&host.host)
                && (known.port, known.transport) == (host.port, host.transport)
        };
        if !host.host.is_empty() && hosts.iter().any(same) {
            diagnostics.report_input(line, &path, &host.host, "is listed twice", "each host once");
        }
        hosts.push(host);
    }
    hosts
}

fn parse_host(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<TrunkHost> {
    let mut fields = YamlFieldReader::new(node, path, diagnostics)?;
    let field = fields.path_of("host");
    let host = fields
        .require("host", HOST_ALLOWED, diagnostics)
        .and_then(|node| read_text(node, &field, diagnostics));
    let host = host.map(|(host, line)| {
        if !address_syntax::is_host(&host) {
            diagnostics.report_input(line, &field, &host, "is not a valid host", HOST_ALLOWED);
        }
        host
    });
    let mut host = TrunkHost { host: host.unwrap_or_default(), ..TrunkHost::default() };
    fields.scalar_fields(&mut host, diagnostics);
    fields.finish(diagnostics);
    Some(host)
}

fn parse_prefixes(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<String> {
    let mut prefixes: Vec<String> = Vec::new();
    let Some(node) = fields.take("prefixes", diagnostics) else { return prefixes };
    for (path, item) in read_one_or_more(node, "prefixes", limits::TRUNK_PREFIXES_MAX, diagnostics)
    {
        let line = item.line;
        let Some(prefix) = read_phone_number(item, &path, diagnostics) else { continue };
        if prefixes.contains(&prefix) {
            diagnostics.report_input(line, &path, &prefix, "is listed twice", "each prefix once");
        }
        prefixes.push(prefix);
    }
    prefixes
}

fn parse_login(node: YamlNode, diagnostics: &mut ParseDiagnostics<'_>) -> Option<TrunkLogin> {
    let mut fields = YamlFieldReader::new(node, "login", diagnostics)?;
    let user = sip_credentials::parse_login_field("user", &mut fields, diagnostics);
    let realm = sip_credentials::parse_login_field("realm", &mut fields, diagnostics);
    let line = fields.line();
    let is_complete = fields.has("password") || (fields.has("ha1_md5") && fields.has("ha1_sha256"));
    let is_kept =
        diagnostics.keeps_passwords && !fields.has("ha1_md5") && !fields.has("ha1_sha256");
    if !is_complete && !is_kept {
        diagnostics.report(
            line,
            "login.password",
            "required field is missing",
            "the password, or ha1_md5 and ha1_sha256",
        );
    }
    let (ha1_md5, ha1_sha256) =
        sip_credentials::parse_digests(&user, &realm, &mut fields, diagnostics);
    fields.finish(diagnostics);
    Some(TrunkLogin { user, realm, ha1_md5, ha1_sha256 })
}

fn parse_registration(
    node: YamlNode,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<TrunkRegistration> {
    let mut fields = YamlFieldReader::new(node, "registration", diagnostics)?;
    let path = fields.path_of("aor");
    let aor = fields
        .require("aor", AOR_ALLOWED, diagnostics)
        .and_then(|node| read_text(node, &path, diagnostics));
    let aor = aor.map(|(aor, line)| {
        if !address_syntax::is_aor(&aor) {
            diagnostics.report_input(
                line,
                &path,
                &aor,
                "is not a valid SIP address of record",
                AOR_ALLOWED,
            );
        }
        aor
    });
    let mut registration =
        TrunkRegistration { aor: aor.unwrap_or_default(), ..TrunkRegistration::default() };
    fields.scalar_fields(&mut registration, diagnostics);
    fields.finish(diagnostics);
    Some(registration)
}

/// Checks whether a trunk uses a codec that `cluster_version` does not support yet. If so, returns
/// the YAML path of the first such codec, such as `codecs[2]`, and the cluster version that it
/// needs.
pub(crate) fn unsupported_field(
    document: &Document,
    cluster_version: u32,
) -> Option<(String, u32)> {
    let Some(Kind::Trunk(trunk)) = &document.kind else { return None };
    let new = |codec: &String| !CODECS[..ORIGINAL_CODEC_COUNT].contains(&codec.as_str());
    let at = trunk
        .codecs
        .iter()
        .position(new)
        .filter(|_| !Feature::ExtendedMedia.is_enabled(cluster_version))?;
    Some((format!("codecs[{at}]"), Feature::ExtendedMedia.since()))
}

fn parse_codecs(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<String> {
    let mut codecs: Vec<String> = Vec::new();
    let Some(node) = fields.take("codecs", diagnostics) else { return codecs };
    for (path, item) in read_one_or_more(node, "codecs", CODECS.len(), diagnostics) {
        let Some((codec, line)) = read_text(item, &path, diagnostics) else { continue };
        if !CODECS.contains(&codec.as_str()) {
            diagnostics.report_unknown_value(line, &path, &codec, CODECS.join(", "));
        } else if codecs.contains(&codec) {
            diagnostics.report(
                line,
                &path,
                format_args!("{codec} is listed twice"),
                "each codec once",
            );
        }
        codecs.push(codec);
    }
    codecs
}
