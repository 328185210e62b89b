//! Parses and prints `SmsProvider` and `SmsTemplate` documents, and the `sms` step of an IVR flow.

use api_types::Fields;
use api_types::v1::{
    SmppSettings, SmsCallbackSettings, SmsHttpField, SmsHttpSettings, SmsProvider, SmsStep,
    SmsTemplate,
};

use super::http_requests::{self, parse_body, parse_headers};
use crate::limits::{HEADERS_MAX, URL_CHARS_MAX};
use crate::values::{
    json_templates::expand_json,
    url_templates::{check_url_template, expand_url},
};
use crate::yaml::{
    parse_diagnostics::{ParseDiagnostics, QuotedInput},
    yaml_builder::{YamlMappingBuilder, YamlOutput},
    yaml_field_reader::{YamlFieldReader, reject_ineffective},
    yaml_tree::{YamlNode, YamlValue},
    yaml_value_readers::{read_entries, read_name, read_text},
};

/// The placeholders of an HTTP provider's request.
const PLACEHOLDERS: [&str; 5] = ["to", "to_digits", "from", "text", "id"];
const PLACEHOLDERS_ALLOWED: &str = "{to}, {to_digits}, {from}, {text}, {id}";
const SENDER_ALLOWED: &str =
    "a number such as \"+4930555000\", a short code, or a name of up to 11 letters and digits";
const SMPP_EXAMPLE: &str = "{ host: HOST, system_id: USER, secret: SECRET_NAME }";
const URL_ALLOWED: &str = "a URL such as https://sms.example.com/messages";
const SECRET_ALLOWED: &str = "the name of a secret created with `cordctl secret set`";
const TEXT_ALLOWED: &str = "text with placeholders, such as \"Hello {name}\"";

/// Returns the path of each field of a provider that names a secret, with the secret's name.
#[must_use]
pub fn sms_secrets(provider: &SmsProvider) -> Vec<(String, &str)> {
    let mut named = Vec::new();
    if let Some(smpp) = &provider.smpp {
        named.push(("smpp.secret".to_owned(), smpp.secret.as_str()));
    }
    if let Some(http) = &provider.http {
        named.push(("http.secret".to_owned(), http.secret.as_str()));
        for (key, fields) in [("headers", &http.headers), ("form", &http.form)] {
            let path = |field: &SmsHttpField| format!("http.{key}.{}", field.name);
            named.extend(fields.iter().map(|field| (path(field), field.secret.as_str())));
        }
        if let Some(callback) = &http.callback {
            named.push(("http.callback.secret".to_owned(), callback.secret.as_str()));
        }
    }
    named.retain(|(_, name)| !name.is_empty());
    named
}

pub(crate) fn parse_provider(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> SmsProvider {
    let sender = parse_sender(fields, diagnostics).unwrap_or_default();
    if fields.has("smpp") == fields.has("http") {
        let message = "the provider needs either smpp or http";
        diagnostics.report(fields.line(), "smpp", message, SMPP_EXAMPLE);
    }
    let smpp = fields.take("smpp", diagnostics).and_then(|node| parse_smpp(node, diagnostics));
    let http = fields.take("http", diagnostics).and_then(|node| parse_http(node, diagnostics));
    SmsProvider { name, sender, smpp, http, ..SmsProvider::default() }
}

pub(crate) fn parse_template(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> SmsTemplate {
    let mut template = SmsTemplate { name, ..SmsTemplate::default() };
    let (line, errors) = (fields.line_of("text"), diagnostics.errors.len());
    fields.scalar_fields(&mut template, diagnostics);
    // The shortest values show whether the template can ever be sent.
    let shortest = api_types::sms::render(&template.text, |_| Some("x".to_owned()));
    match (line, shortest.and_then(|text| api_types::sms::count_segments(&text))) {
        (None, _) => {
            diagnostics.report(fields.line(), "text", "required field is missing", TEXT_ALLOWED);
        }
        (Some(line), Err(problem)) if diagnostics.errors.len() == errors => {
            diagnostics.report(line, "text", problem, TEXT_ALLOWED);
        }
        _ => {}
    }
    template
}

/// Parses the value of an `sms` step: a template's name, or a mapping.
pub(crate) fn parse_step(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<SmsStep> {
    if let YamlValue::Map(_) = node.value {
        return parse_settings(node, path, &["template"], diagnostics);
    }
    Some(SmsStep { template: read_name(node, path, diagnostics)?, ..SmsStep::default() })
}

/// Parses a mapping that has only simple fields.
fn parse_settings<T: Fields + Default>(
    node: YamlNode,
    path: &str,
    required: &[&str],
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<T> {
    let mut fields = YamlFieldReader::new(node, path, diagnostics)?;
    for field in required.iter().filter(|field| !fields.has(field)) {
        let allowed = if *field == "secret" { SECRET_ALLOWED } else { "" };
        let path = fields.path_of(field);
        diagnostics.report(fields.line(), &path, "required field is missing", allowed);
    }
    let mut settings = T::default();
    fields.scalar_fields(&mut settings, diagnostics);
    fields.finish(diagnostics);
    Some(settings)
}

fn parse_sender(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<String> {
    let node = fields.require("sender", SENDER_ALLOWED, diagnostics)?;
    let (written, line) = read_text(node, "sender", diagnostics)?;
    let sender = api_types::without_separators(&written).unwrap_or(written);
    let digits = sender.strip_prefix('+').unwrap_or(&sender);
    let is_valid = if digits.bytes().all(|byte| byte.is_ascii_digit()) {
        (3..=15).contains(&digits.len())
    } else {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b" -.".contains(&byte);
        sender.len() <= 11 && sender.bytes().all(is_plain)
    };
    if !is_valid {
        diagnostics.report_input(line, "sender", &sender, "is not a valid sender", SENDER_ALLOWED);
    }
    Some(sender)
}

fn parse_smpp(node: YamlNode, diagnostics: &mut ParseDiagnostics<'_>) -> Option<SmppSettings> {
    let line = node.line;
    let required = ["host", "system_id", "secret"];
    let smpp: SmppSettings = parse_settings(node, "smpp", &required, diagnostics)?;
    if smpp.receiver_port != 0 && !smpp.separate_binds {
        let message = "a transceiver has no receiver bind";
        diagnostics.report(line, "smpp.receiver_port", message, "separate_binds: true");
    }
    Some(smpp)
}

fn parse_http(node: YamlNode, diagnostics: &mut ParseDiagnostics<'_>) -> Option<SmsHttpSettings> {
    let mut fields = YamlFieldReader::new(node, "http", diagnostics)?;
    let errors = diagnostics.errors.len();
    let url = fields.require("url", URL_ALLOWED, diagnostics);
    let url = url.and_then(|node| read_text(node, "http.url", diagnostics));
    if let Some((url, line)) = &url {
        let length = if url.len() > URL_CHARS_MAX { Err("is too long") } else { Ok(()) };
        // The URL is not quoted, because it may contain a password.
        if let Err(problem) = length.and(check_url_template(url)) {
            diagnostics.report(*line, "http.url", format_args!("the value {problem}"), URL_ALLOWED);
        }
    }
    let headers = parse_headers(&mut fields, diagnostics).into_iter();
    let mut http = SmsHttpSettings {
        url: url.unwrap_or_default().0,
        headers: headers
            .map(|it| SmsHttpField { name: it.name, value: it.value, secret: it.secret })
            .collect(),
        form: parse_form(&mut fields, diagnostics),
        body: parse_body(&mut fields, diagnostics),
        callback: fields.take("callback", diagnostics).and_then(|node| {
            parse_settings::<SmsCallbackSettings>(node, "http.callback", &["secret"], diagnostics)
        }),
        ..SmsHttpSettings::default()
    };
    fields.scalar_fields(&mut http, diagnostics);
    if fields.has("body") {
        let reason = "body defines the whole request body";
        reject_ineffective(&fields, "form", reason, "either form or body", diagnostics);
    }
    if fields.has("user") != fields.has("secret") {
        let message = "HTTP Basic authentication needs both user and secret";
        diagnostics.report(fields.line(), "http.secret", message, SECRET_ALLOWED);
    }
    let has_error_field = http.callback.as_ref().is_some_and(|it| !it.error_field.is_empty());
    if http.error_path.is_empty() && !has_error_field {
        let reason = "the provider's error code is not read";
        let allowed = "error_path or callback.error_field";
        for (field, codes) in [
            ("opt_out_errors", &http.opt_out_errors),
            ("invalid_number_errors", &http.invalid_number_errors),
        ] {
            if !codes.is_empty() {
                reject_ineffective(&fields, field, reason, allowed, diagnostics);
            }
        }
    }
    if diagnostics.errors.len() == errors
        && let Err(problem) = check_placeholders(&http)
    {
        diagnostics.report(fields.line(), "http", problem, PLACEHOLDERS_ALLOWED);
    }
    fields.finish(diagnostics);
    Some(http)
}

fn parse_form(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<SmsHttpField> {
    let Some(node) = fields.take("form", diagnostics) else { return Vec::new() };
    let mut form = Vec::new();
    for (path, entry) in read_entries(node, "http.form", HEADERS_MAX, diagnostics) {
        let mut field = SmsHttpField { name: entry.key, ..SmsHttpField::default() };
        if let YamlValue::Map(_) = entry.node.value {
            let Some(mut inner) = YamlFieldReader::new(entry.node, &path, diagnostics) else {
                continue;
            };
            field.secret = inner.required_name("secret", SECRET_ALLOWED, diagnostics);
            inner.finish(diagnostics);
        } else {
            field.value = read_text(entry.node, &path, diagnostics).unwrap_or_default().0;
        }
        form.push(field);
    }
    form.sort_by(|one, other| one.name.cmp(&other.name));
    form
}

/// Checks that a request uses only known placeholders, and that it has the recipient and the text.
fn check_placeholders(http: &SmsHttpSettings) -> Result<(), String> {
    let used = std::cell::RefCell::new(Vec::new());
    let note = |name: &str| {
        used.borrow_mut().push(name.to_owned());
        Some("x".to_owned())
    };
    expand_url(&http.url, note)?;
    let _ = expand_json(&http.body, note);
    for field in &http.form {
        api_types::sms::render(&field.value, note)?;
    }
    let used = used.into_inner();
    let has = |name: &str| used.iter().any(|used| used == name);
    match used.iter().find(|name| !PLACEHOLDERS.contains(&name.as_str())) {
        Some(unknown) => Err(format!("unknown placeholder {}", QuotedInput(unknown))),
        None if has("text") && (has("to") || has("to_digits")) => Ok(()),
        None => Err("the request must contain {text}, and {to} or {to_digits}".to_owned()),
    }
}

pub(crate) fn print_provider(provider: &SmsProvider) -> YamlMappingBuilder {
    let mut mapping = YamlMappingBuilder::document("SmsProvider", &provider.name)
        .text("sender", &provider.sender);
    if let Some(smpp) = &provider.smpp {
        mapping = mapping.with("smpp", print_settings(smpp));
    }
    if let Some(http) = &provider.http {
        let mut inner = YamlMappingBuilder::default()
            .text("url", &http.url)
            .map("headers", http.headers.iter().map(print_field))
            .map("form", http.form.iter().map(print_field))
            .text("body", &http.body)
            .scalar_fields(http);
        if let Some(callback) = &http.callback {
            inner = inner.with("callback", print_settings(callback));
        }
        mapping = mapping.with("http", inner.build());
    }
    mapping
}

pub(crate) fn print_step(step: &SmsStep) -> YamlOutput {
    if step.to.is_empty() && step.provider.is_empty() {
        YamlOutput::text(&step.template)
    } else {
        print_settings(step)
    }
}

fn print_settings(settings: &dyn Fields) -> YamlOutput {
    YamlMappingBuilder::default().scalar_fields(settings).build()
}

fn print_field(field: &SmsHttpField) -> (String, YamlOutput) {
    http_requests::print_field(&field.name, &field.value, &field.secret)
}
