//! Parses and prints the HTTP lookup step of an IVR flow.

use api_types::v1::{HttpLookupStep, HttpMethod, NamedPath};

use super::FLOW_ACTIONS;
use crate::documents::http_requests::{parse_body, parse_headers, print_field};
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_builder::{YamlMappingBuilder, YamlOutput},
    yaml_field_reader::{YamlFieldReader, reject_ineffective},
    yaml_value_readers::{read_entries, read_text},
};
use crate::{
    documents::{oauth_client, routing_rules, routing_yaml},
    limits,
    values::{time_syntax, url_templates},
};

const URL_ALLOWED: &str = "a URL such as https://crm.example.net/callers/{caller}";
const PATH_ALLOWED: &str = "a dot-separated JSON path, such as orders.0.agent";
/// The call variables that every call has. An HTTP lookup may not store response values under these
/// names.
const BUILT_IN_VARIABLES: [&str; 2] = ["caller", "number"];

pub(super) fn parse_http_lookup(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> HttpLookupStep {
    let path = fields.path_of("http-lookup");
    let (url, line) = fields.text("http-lookup", diagnostics).unwrap_or_default();
    if let Err(problem) =
        url_templates::check_url_template(&url).and_then(|()| check_url_length(&url))
        && line > 0
    {
        diagnostics.report_input(line, &path, &url, problem, URL_ALLOWED);
    }
    let otherwise = fields.path_of("otherwise");
    let lookup = HttpLookupStep {
        url,
        method: parse_method(fields, diagnostics).into(),
        headers: parse_headers(fields, diagnostics),
        oauth: oauth_client::parse_oauth(fields, diagnostics),
        send: parse_named_paths("send", fields, diagnostics, |_, _| None),
        body: parse_body(fields, diagnostics),
        within_ms: parse_timeout_ms(fields, diagnostics),
        keep: parse_named_paths("keep", fields, diagnostics, validate_keep),
        otherwise: fields.take("otherwise", diagnostics).and_then(|node| {
            routing_rules::parse_action(node, &otherwise, &FLOW_ACTIONS, diagnostics)
        }),
    };
    if matches!(lookup.method(), HttpMethod::Unspecified | HttpMethod::Get) {
        for field in ["send", "body"] {
            let allowed = "only with method: POST or PUT";
            reject_ineffective(fields, field, "a GET request has no body", allowed, diagnostics);
        }
    } else if fields.has("body") {
        let reason = "body defines the whole request body";
        reject_ineffective(fields, "send", reason, "either send or body", diagnostics);
    }
    if let Some(line) = fields.line_of("oauth")
        && lookup.headers.iter().any(|header| header.name.eq_ignore_ascii_case("authorization"))
    {
        let message = "oauth cannot be combined with an Authorization header";
        diagnostics.report(line, &fields.path_of("oauth"), message, "either oauth or the header");
    }
    if lookup.keep.is_empty() && !fields.has("keep") {
        diagnostics.report(
            fields.line(),
            &fields.path_of("keep"),
            "an HTTP lookup needs keep to store values from the response",
            PATH_ALLOWED,
        );
    }
    lookup
}

fn check_url_length(text: &str) -> Result<(), &'static str> {
    if text.len() <= limits::URL_CHARS_MAX { Ok(()) } else { Err("is too long") }
}

fn parse_method(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> HttpMethod {
    let path = fields.path_of("method");
    let Some((text, line)) = fields.text("method", diagnostics) else {
        return HttpMethod::Unspecified;
    };
    let known = HttpMethod::ALL.iter().find(|known| known.word().eq_ignore_ascii_case(&text));
    known.copied().unwrap_or_else(|| {
        diagnostics.report_unknown_value(line, &path, &text, "GET, POST, PUT");
        HttpMethod::Unspecified
    })
}

/// Parses the timeout, such as `2s` or `500ms`, into milliseconds.
fn parse_timeout_ms(fields: &mut YamlFieldReader, diagnostics: &mut ParseDiagnostics<'_>) -> u32 {
    let path = fields.path_of("within");
    let Some((text, line)) = fields.text("within", diagnostics) else { return 0 };
    let ms = match text.strip_suffix("ms") {
        Some(ms) => ms.parse().ok(),
        None => time_syntax::parse_duration(&text).and_then(|seconds| seconds.checked_mul(1_000)),
    };
    ms.filter(|ms| limits::HTTP_LOOKUP_MS.contains(ms)).unwrap_or_else(|| {
        diagnostics.report_input(line, &path, &text, "is not a valid timeout", "100ms to 10s");
        0
    })
}

/// Parses the `send` or `keep` field of an IVR HTTP lookup step. Each is a YAML map from names to
/// call variables or JSON paths.
///
/// `validate` checks each entry. For an invalid one, it returns the error message and a description
/// of the allowed values.
fn parse_named_paths(
    field: &'static str,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
    validate: fn(&str, &str) -> Option<(&'static str, &'static str)>,
) -> Vec<NamedPath> {
    let path = fields.path_of(field);
    let Some(node) = fields.take(field, diagnostics) else { return Vec::new() };
    let mut found = Vec::new();
    for (path, entry) in read_entries(node, &path, limits::CALL_VARIABLES_MAX, diagnostics) {
        let Some((value, line)) = read_text(entry.node, &path, diagnostics) else { continue };
        match validate(&entry.key, &value) {
            Some((problem, allowed)) => {
                diagnostics.report_input(line, &path, &value, problem, allowed)
            }
            None => found.push(NamedPath { name: entry.key, path: value }),
        }
    }
    found.sort_by(|one, other| one.name.cmp(&other.name));
    found
}

fn validate_keep(name: &str, path: &str) -> Option<(&'static str, &'static str)> {
    if !limits::is_name(name) || BUILT_IN_VARIABLES.contains(&name) {
        return Some((
            "cannot be stored under this variable name",
            "any valid name except caller and number",
        ));
    }
    let is_path =
        path.len() <= limits::PATH_CHARS_MAX && path.split('.').all(|part| !part.is_empty());
    (!is_path).then_some(("is not a valid JSON path", PATH_ALLOWED))
}

pub(super) fn print_http_lookup(
    mapping: YamlMappingBuilder,
    lookup: &HttpLookupStep,
) -> YamlMappingBuilder {
    let paths = |paths: &[NamedPath]| -> Vec<_> {
        paths.iter().map(|it| (it.name.clone(), YamlOutput::text(&it.path))).collect()
    };
    let within = match lookup.within_ms {
        0 => String::new(),
        ms if ms.is_multiple_of(1_000) => time_syntax::DisplayDuration(ms / 1_000).to_string(),
        ms => format!("{ms}ms"),
    };
    let mapping = mapping
        .text("http-lookup", &lookup.url)
        .text("method", &lookup.method().word().to_uppercase())
        .map(
            "headers",
            lookup.headers.iter().map(|it| print_field(&it.name, &it.value, &it.secret)),
        );
    let mapping = match &lookup.oauth {
        Some(oauth) => mapping.with("oauth", oauth_client::print_oauth(oauth)),
        None => mapping,
    };
    let mapping = mapping
        .map("send", paths(&lookup.send).into_iter())
        .text("body", &lookup.body)
        .text("within", &within)
        .map("keep", paths(&lookup.keep).into_iter());
    match &lookup.otherwise {
        Some(act) => mapping.with("otherwise", routing_yaml::print_action(act)),
        None => mapping,
    }
}
