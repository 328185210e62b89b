//! Parses and prints Webhook documents, and decodes their signing secrets.

use api_types::WebhookEventType;
use api_types::v1::{Document, Webhook, document::Kind};
use base64::{
    Engine as _,
    engine::general_purpose::{STANDARD, STANDARD_NO_PAD},
};
use cluster_version::Feature;
use url::Url;

use crate::limits::{self, SIGNING_KEY_BYTES, SIGNING_KEYS_MAX, URL_CHARS_MAX};
use crate::yaml::{
    parse_diagnostics::{ParseDiagnostics, QuotedInput},
    yaml_builder::{YamlMappingBuilder, print_texts},
    yaml_field_reader::YamlFieldReader,
    yaml_value_readers::{read_one_or_more, read_text},
};

const URL_ALLOWED: &str = "a URL such as https://crm.example.com/hooks/calls";
const SECRET_ALLOWED: &str = "the name of a secret created with `cordctl secret set`";
/// The prefix of a signing key in the Standard Webhooks specification.
const KEY_PREFIX: &str = "whsec_";

/// Decodes the value of a webhook's secret: one `whsec_` key, or several separated by spaces while
/// a key is being rotated.
///
/// # Errors
///
/// Returns the problem as the rest of a sentence that begins with the secret's name. It never
/// quotes the value.
pub fn signing_keys(secret: &str) -> Result<Vec<Vec<u8>>, String> {
    let decode = |key: &str| {
        let encoded = key.strip_prefix(KEY_PREFIX)?.trim_end_matches('=');
        STANDARD_NO_PAD.decode(encoded).ok().filter(|key| SIGNING_KEY_BYTES.contains(&key.len()))
    };
    match secret.split_whitespace().map(decode).collect::<Option<Vec<_>>>() {
        Some(keys) if keys.len() > SIGNING_KEYS_MAX => {
            Err(format!("contains more than {SIGNING_KEYS_MAX} signing keys"))
        }
        Some(keys) if !keys.is_empty() => Ok(keys),
        _ => Err(format!(
            "is not a signing key, which is {KEY_PREFIX} followed by {} to {} bytes in Base64",
            SIGNING_KEY_BYTES.start(),
            SIGNING_KEY_BYTES.end()
        )),
    }
}

/// Returns the scheme, host and port of a webhook's URL, to which its `Authorization` header is bound.
#[must_use]
pub fn webhook_origin(webhook: &Webhook) -> String {
    Url::parse(&webhook.url).map(|url| url.origin().ascii_serialization()).unwrap_or_default()
}

/// Returns the secret in which a new signing key is first, and the one that was first is kept.
#[must_use]
pub fn with_signing_key(stored: &str, key: &str) -> String {
    let keys = stored.split_whitespace().filter(|_| signing_keys(stored).is_ok());
    let kept = keys.filter(|other| *other != key).take(1);
    [key].into_iter().chain(kept).collect::<Vec<_>>().join(" ")
}

/// Returns the signing key that consists of these random bytes.
#[must_use]
pub fn format_signing_key(bytes: &[u8]) -> String {
    format!("{KEY_PREFIX}{}", STANDARD.encode(bytes))
}

pub(crate) fn parse_webhook(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Webhook {
    let url = parse_url(fields, diagnostics).unwrap_or_default();
    let secret = parse_secret_name(&name, fields, diagnostics).unwrap_or_default();
    Webhook { name, url, secret, events: parse_events(fields, diagnostics), ..Webhook::default() }
}

fn parse_url(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<String> {
    let (text, line) =
        read_text(fields.require("url", URL_ALLOWED, diagnostics)?, "url", diagnostics)?;
    // The URL is not quoted, because it may contain a password.
    let problem = match Url::parse(&text) {
        _ if text.len() > URL_CHARS_MAX => "the URL is too long",
        _ if text.contains(['{', '}']) => "a webhook's URL cannot contain placeholders",
        _ if text.contains(char::is_whitespace) => "the URL contains a space; write it as %20",
        Ok(url) if !url.username().is_empty() || url.password().is_some() => {
            "the URL cannot contain credentials; set an Authorization header for the webhook instead"
        }
        Ok(url) if matches!(url.scheme(), "http" | "https") => return Some(text),
        _ => "the value is not an HTTP or HTTPS URL",
    };
    diagnostics.report(line, "url", problem, URL_ALLOWED);
    None
}

fn parse_secret_name(
    webhook: &str,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<String> {
    // A webhook whose name is too long for the default must name its secret.
    let default = format!("webhook-{webhook}");
    let node = match default.len() <= limits::NAME_CHARS_MAX {
        true => fields.take("secret", diagnostics),
        false => Some(fields.require("secret", SECRET_ALLOWED, diagnostics)?),
    };
    let Some(node) = node else { return Some(default) };
    let (name, line) = read_text(node, "secret", diagnostics)?;
    let problem = if signing_keys(&name).is_ok() {
        "the value is a signing key, which does not belong in a document"
    } else if limits::is_name(&name) {
        return Some(name);
    } else {
        "the value is not a valid name"
    };
    diagnostics.report(line, "secret", problem, SECRET_ALLOWED);
    None
}

fn parse_events(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<String> {
    let known = WebhookEventType::ALL.map(WebhookEventType::name);
    let (allowed, errors) = (known.join(", "), diagnostics.errors.len());
    let Some(node) = fields.require("events", &allowed, diagnostics) else { return Vec::new() };
    let (list_line, mut events) = (node.line, Vec::new());
    for (path, item) in read_one_or_more(node, "events", known.len(), diagnostics) {
        let Some((event, line)) = read_text(item, &path, diagnostics) else { continue };
        if !known.contains(&event.as_str()) {
            let message = format_args!("unknown event {}", QuotedInput(&event));
            diagnostics.report(line, &path, message, &allowed);
        } else if events.contains(&event) {
            diagnostics.report_input(line, &path, &event, "is listed twice", "each event once");
        } else {
            events.push(event);
        }
    }
    if events.is_empty() && diagnostics.errors.len() == errors {
        diagnostics.report(list_line, "events", "the webhook needs at least one event", &allowed);
    }
    events
}

/// Returns the path and the required cluster version of the first event that `cluster_version` does
/// not support yet.
pub(crate) fn unsupported_event(
    document: &Document,
    cluster_version: u32,
) -> Option<(String, u32)> {
    let Some(Kind::Webhook(webhook)) = &document.kind else { return None };
    webhook.events.iter().enumerate().find_map(|(at, event)| {
        let feature = match event.split_once('.')?.0 {
            "alert" => Feature::Alerts,
            "audit" => Feature::AuditReview,
            "conversation" => Feature::Conversations,
            _ => return None,
        };
        (!feature.is_enabled(cluster_version)).then(|| (format!("events[{at}]"), feature.since()))
    })
}

pub(crate) fn print_webhook(webhook: &Webhook) -> YamlMappingBuilder {
    YamlMappingBuilder::document("Webhook", &webhook.name)
        .text("url", &webhook.url)
        .text("secret", &webhook.secret)
        .list("events", print_texts(&webhook.events))
}
