//! Finds the stored secrets, such as API keys, that the YAML configuration refers to in HTTP
//! lookups, SSO settings, webhooks, SMS providers and inboxes.

use api_types::v1::{Document, DocumentError, MailServer, MailTlsMode, document, flow_step};

use crate::documents::{inboxes::inbox_secrets, sms::sms_secrets, webhooks::signing_keys};
use crate::model::{
    document_kinds::DocumentKind,
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
};
use crate::yaml::parse_diagnostics::{QuotedInput, path_segment};

const AUDIT_PURPOSE: &str = "audit-log";

/// A reference from a submitted configuration document to a stored secret, such as an API key.
#[derive(Debug, Clone, PartialEq)]
pub struct SecretReference {
    /// The tenant whose configuration uses the secret. It is empty for the default tenant, `main`.
    pub tenant: String,
    /// The secret's name.
    pub name: String,
    /// The warning to give if the tenant has no such secret.
    pub(crate) warning: DocumentError,
    is_signing_key: bool,
}

impl SecretReference {
    /// Returns the warning to give if the secret has this value, or `None` if the value is usable.
    #[must_use]
    pub fn warning_for(&self, value: Option<&str>) -> Option<DocumentError> {
        let Some(value) = value else { return Some(self.warning.clone()) };
        let problem = self.is_signing_key.then(|| signing_keys(value))?.err()?;
        let message =
            format!("no events will be sent, because secret {} {problem}", QuotedInput(&self.name));
        Some(DocumentError { message, ..self.warning.clone() })
    }
}

/// Returns the documents of the kinds that can refer to secrets.
pub fn documents_with_secrets(store: &DocumentStore) -> impl Iterator<Item = &Document> {
    let kinds = ["Flow", "Centre", "Webhook", "SmsProvider", "Inbox"].into_iter();
    kinds.filter_map(DocumentKind::from_name).flat_map(|kind| store.of_kind(kind)).map(|it| &**it)
}

/// Returns the tenant and name of every secret that stored documents use.
pub fn secrets_in_use(store: &DocumentStore) -> impl Iterator<Item = (&str, &str)> {
    documents_with_secrets(store).flat_map(|document| {
        secret_fields(document).into_iter().map(|(_, name)| (document.tenant.as_str(), name))
    })
}

/// One use of a secret, and where it sends the secret.
pub struct SecretDestination<'a> {
    /// The path of the field that names the secret.
    pub field: String,
    /// The secret's name.
    pub secret: &'a str,
    /// The purpose, followed by a space and the receiving server if the secret leaves the cluster.
    pub destination: String,
}

/// Returns where a document sends each of its secrets.
#[must_use]
pub fn secret_destinations(document: &Document) -> Vec<SecretDestination<'_>> {
    let describe = |(field, secret): (String, _)| {
        let (purpose, server) = destination_of(document, &field);
        let server = server_of(server.unwrap_or_default());
        let destination = format!("{purpose} {server}{}", connection_of(document, &field));
        SecretDestination { field, secret, destination: destination.trim_end().to_owned() }
    };
    secret_fields(document).into_iter().map(describe).collect()
}

/// Returns whether a secret is the signing key of a webhook that receives the audit log.
#[must_use]
pub fn signs_audit_events(store: &DocumentStore, tenant: &str, secret: &str) -> bool {
    let webhooks = store.of_kind_named("Webhook").filter(|it| it.tenant == tenant);
    webhooks
        .flat_map(|it| secret_destinations(it))
        .any(|it| it.secret == secret && it.destination == AUDIT_PURPOSE)
}

/// Returns the purpose of the secret in a field, and the URL or host that receives it.
fn destination_of<'a>(document: &'a Document, field: &str) -> (&'static str, Option<&'a str>) {
    let (purpose, server) = match &document.kind {
        Some(document::Kind::Flow(flow)) => {
            let index = field.split(['[', ']']).nth(1).and_then(|it| it.parse::<usize>().ok());
            let lookup = match index.and_then(|index| flow.steps.get(index)?.kind.as_ref()) {
                Some(flow_step::Kind::LookUp(lookup)) => lookup,
                _ => return ("lookup", None),
            };
            let is_oauth = field.split('.').nth(1) == Some("oauth");
            let oauth = lookup.oauth.as_ref().filter(|_| is_oauth);
            ("lookup", Some(oauth.map_or(&lookup.url, |oauth| &oauth.token_url)))
        }
        Some(document::Kind::Centre(centre)) => {
            ("sso", centre.log_in.as_ref().map(|it| &it.issuer))
        }
        Some(document::Kind::SmsProvider(provider)) => match field {
            "smpp.secret" => ("sms", provider.smpp.as_ref().map(|it| &it.host)),
            "http.callback.secret" => ("sms", None),
            _ => ("sms", provider.http.as_ref().map(|it| &it.url)),
        },
        Some(document::Kind::Inbox(inbox)) => match (field, inbox.email.as_ref()) {
            ("chat.identity_secret", _) | (_, None) => ("chat", None),
            ("email.imap.secret", Some(email)) => ("mail", email.imap.as_ref().map(|it| &it.host)),
            ("email.smtp.secret", Some(email)) => ("mail", email.smtp.as_ref().map(|it| &it.host)),
            (_, Some(email)) => ("mail", email.oauth.as_ref().map(|it| &it.token_url)),
        },
        Some(document::Kind::Webhook(webhook))
            if webhook.events.iter().any(|it| it.starts_with("audit.")) =>
        {
            (AUDIT_PURPOSE, None)
        }
        _ => ("webhook", None),
    };
    (purpose, server.map(String::as_str))
}

/// Returns the port and the lack of TLS of a server that is not given as a URL.
fn connection_of(document: &Document, field: &str) -> String {
    let mail = |server: &MailServer| (server.port, server.tls() != MailTlsMode::None);
    let connection = match (&document.kind, field) {
        (Some(document::Kind::SmsProvider(it)), "smpp.secret") => {
            it.smpp.as_ref().map(|smpp| (smpp.port, smpp.tls))
        }
        (Some(document::Kind::Inbox(it)), "email.imap.secret") => {
            it.email.as_ref().and_then(|email| email.imap.as_ref().map(mail))
        }
        (Some(document::Kind::Inbox(it)), "email.smtp.secret") => {
            it.email.as_ref().and_then(|email| email.smtp.as_ref().map(mail))
        }
        _ => None,
    };
    let (port, has_tls) = connection.unwrap_or((0, true));
    let port = if port == 0 { String::new() } else { format!(":{port}") };
    if has_tls { port } else { format!("{port} without TLS") }
}

/// Returns the origin of a URL, or a host name as it is.
fn server_of(address: &str) -> String {
    let origin =
        url::Url::parse(address).ok().map(|url| url.origin()).filter(url::Origin::is_tuple);
    origin.map_or_else(|| address.to_ascii_lowercase(), |origin| origin.ascii_serialization())
}

pub(crate) fn find_uses(incoming: &[ParsedDocument]) -> Vec<SecretReference> {
    let mut uses = Vec::new();
    for sourced in incoming {
        let tenant = &sourced.document.tenant;
        for (field, name) in secret_fields(&sourced.document) {
            let effect = match sourced.key.kind.name {
                "Flow" => "the HTTP lookup will fail",
                "Webhook" => "no events will be sent",
                "SmsProvider" => "the provider will not work",
                "Inbox" => "the inbox will not work",
                _ => "SSO logins will fail",
            };
            let message = format!(
                "secret {} does not exist, so {effect} unless every node has it in --secrets",
                QuotedInput(name)
            );
            let flag =
                if tenant.is_empty() { String::new() } else { format!("--tenant {tenant} ") };
            let mut allowed = format!("a secret created with `cordctl {flag}secret set {name}`");
            if sourced.key.kind.name == "Webhook" {
                allowed += ", or a signing key generated for the webhook";
            }
            let warning = field_error(sourced, &field, message, allowed);
            uses.push(SecretReference {
                tenant: tenant.clone(),
                name: name.to_owned(),
                warning,
                is_signing_key: sourced.key.kind.name == "Webhook",
            });
        }
    }
    uses
}

/// Returns the path of each field that refers to a secret, with the secret's name.
fn secret_fields(document: &Document) -> Vec<(String, &str)> {
    let mut named = Vec::new();
    match &document.kind {
        Some(document::Kind::Flow(flow)) => {
            for (index, step) in flow.steps.iter().enumerate() {
                let Some(flow_step::Kind::LookUp(lookup)) = &step.kind else { continue };
                for header in &lookup.headers {
                    named.push((
                        format!("steps[{index}].headers.{}", path_segment(&header.name)),
                        header.secret.as_str(),
                    ));
                }
                if let Some(oauth) = &lookup.oauth {
                    named.push((format!("steps[{index}].oauth.secret"), oauth.secret.as_str()));
                }
            }
        }
        Some(document::Kind::Centre(centre)) => {
            named.extend(
                centre
                    .log_in
                    .iter()
                    .map(|provider| ("sso.secret".to_owned(), provider.secret.as_str())),
            );
        }
        Some(document::Kind::Webhook(webhook)) => {
            named.push(("secret".to_owned(), webhook.secret.as_str()));
        }
        Some(document::Kind::SmsProvider(provider)) => named = sms_secrets(provider),
        Some(document::Kind::Inbox(inbox)) => named = inbox_secrets(inbox),
        _ => {}
    }
    named.retain(|(_, name)| !name.is_empty());
    named
}
