//! Parses and prints the headers and the body of an HTTP request, for IVR lookups and SMS providers.

use api_types::v1::HttpHeader;

use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_builder::{YamlMappingBuilder, YamlOutput},
    yaml_field_reader::YamlFieldReader,
    yaml_tree::{YamlEntry, YamlValue},
    yaml_value_readers::{read_entries, read_text},
};
use crate::{limits, values::json_templates};

const HEADER_ALLOWED: &str = "printable ASCII text, or { secret: NAME }";
const BODY_ALLOWED: &str =
    r#"JSON text with placeholders in its strings, such as '{"filter": {"phone": "{caller}"}}'"#;
/// The HTTP headers that the HTTP client sets itself, which a document may not override.
const RESERVED_HEADERS: [&str; 5] =
    ["host", "content-length", "connection", "transfer-encoding", "upgrade"];

pub(crate) fn parse_body(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> String {
    let Some(node) = fields.take("body", diagnostics) else { return String::new() };
    let problem = match node.value {
        YamlValue::Text(body) => match json_templates::check_json_template(&body) {
            Ok(()) => return body,
            Err(problem) => problem,
        },
        YamlValue::Map(_) | YamlValue::List(_) => {
            "the body must be JSON text; put it in single quotes, or on the lines below `body: |`"
                .to_owned()
        }
        YamlValue::Null | YamlValue::Invalid => return String::new(),
    };
    diagnostics.report(node.line, &fields.path_of("body"), problem, BODY_ALLOWED);
    String::new()
}

pub(crate) fn parse_headers(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<HttpHeader> {
    let path = fields.path_of("headers");
    let Some(node) = fields.take("headers", diagnostics) else { return Vec::new() };
    let entries = read_entries(node, &path, limits::HEADERS_MAX, diagnostics);
    let mut headers: Vec<_> = entries
        .into_iter()
        .filter_map(|(path, entry)| parse_header(&path, entry, diagnostics))
        .collect();
    headers.sort_by(|one, other| one.name.cmp(&other.name));
    headers
}

fn parse_header(
    path: &str,
    YamlEntry { key, line, node }: YamlEntry,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<HttpHeader> {
    // A header name must be a token (RFC 9110 section 5.6.2).
    let is_token =
        key.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&byte));
    if key.is_empty()
        || !is_token
        || RESERVED_HEADERS.iter().any(|reserved| key.eq_ignore_ascii_case(reserved))
    {
        diagnostics.report_input(
            line,
            path,
            &key,
            "is not an HTTP header that a lookup can send",
            "header names such as Authorization, except Host and connection headers",
        );
        return None;
    }
    if let YamlValue::Map(_) = node.value {
        let mut fields = YamlFieldReader::new(node, path, diagnostics)?;
        let secret = fields.required_name("secret", HEADER_ALLOWED, diagnostics);
        fields.finish(diagnostics);
        return Some(HttpHeader { name: key, secret, ..HttpHeader::default() });
    }
    let (value, line) = read_text(node, path, diagnostics)?;
    if value.is_empty() || !value.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic()) {
        diagnostics.report_input(
            line,
            path,
            &value,
            "is not a valid HTTP header value",
            HEADER_ALLOWED,
        );
    }
    Some(HttpHeader { name: key, value, ..HttpHeader::default() })
}

/// Prints a header or a form field, which has either a value or the name of a secret.
pub(crate) fn print_field(name: &str, value: &str, secret: &str) -> (String, YamlOutput) {
    let value = match secret {
        "" => YamlOutput::text(value),
        secret => YamlMappingBuilder::default().text("secret", secret).build(),
    };
    (name.to_owned(), value)
}
