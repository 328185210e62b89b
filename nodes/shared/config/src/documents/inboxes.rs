//! Parses and prints `Inbox` and `SavedReply` documents.

use std::net::IpAddr;

use api_types::v1::{
    ChatSettings, EmailSettings, Inbox, InboxRoute, InboxType, MailOAuthClient, MailServer,
    MailTlsMode, SavedReply,
};

use super::{
    oauth_client::read_secure_url, phone_number_parser::parse_skill_requirements,
    routing_yaml::print_skill_requirements, sip_credentials::parse_login_field,
};
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_builder::{YamlMappingBuilder, YamlOutput},
    yaml_field_reader::{YamlFieldReader, reject_ineffective},
};

const ROUTE_EXAMPLE: &str = "{ queue: NAME }";
const ORIGINS_EXAMPLE: &str = "the websites that show the widget, such as [https://example.com]";
const EMAIL_EXAMPLE: &str = "{ address: ADDRESS, imap: SERVER, smtp: SERVER }";
const SERVER_EXAMPLE: &str = "{ host: HOST, secret: SECRET_NAME }";
const OAUTH_EXAMPLE: &str = "{ token_url: URL, client: CLIENT_ID, secret: SECRET_NAME }";
const TOKEN_URL_ALLOWED: &str = "a URL such as https://login.example.com/oauth2/token";
const SECRET_ALLOWED: &str = "the name of a secret created with `cordctl secret set`";

/// The fields that belong to one type of inbox. A required field has the text for its error.
const TYPE_FIELDS: [(&str, InboxType, Option<&str>); 4] = [
    ("origins", InboxType::Chat, Some(ORIGINS_EXAMPLE)),
    ("chat", InboxType::Chat, None),
    ("provider", InboxType::Sms, Some("the name of an SmsProvider document")),
    ("email", InboxType::Email, Some(EMAIL_EXAMPLE)),
];

pub(crate) fn parse_inbox(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Inbox {
    let mut inbox = Inbox { name, ..Inbox::default() };
    let errors = diagnostics.errors.len();
    fields.check_required("type", "chat, sms, email, api, voicemail", diagnostics);
    fields.scalar_fields(&mut inbox, diagnostics);
    if let Some(line) = fields.line_of("origins")
        && inbox.origins.is_empty()
        && diagnostics.errors.len() == errors
    {
        diagnostics.report(line, "origins", "the list of origins is empty", ORIGINS_EXAMPLE);
    }
    if inbox.r#type() != InboxType::Unspecified {
        check_type_fields(inbox.r#type(), fields, diagnostics);
    }

    fields.check_required("route", ROUTE_EXAMPLE, diagnostics);
    inbox.route = fields.settings("route", ROUTE_EXAMPLE, diagnostics, check_route);
    if inbox.r#type() == InboxType::Voicemail {
        let reason = "nothing is sent from an inbox for voicemail";
        reject_ineffective(
            fields,
            "outbound_queues",
            reason,
            "only with another type",
            diagnostics,
        );
    }
    inbox.skills = parse_skill_requirements(fields, diagnostics);
    inbox.chat = fields.settings("chat", "{ title: Support }", diagnostics, check_chat);
    inbox.email = fields.settings("email", EMAIL_EXAMPLE, diagnostics, parse_mailbox);
    inbox
}

fn check_type_fields(
    inbox_type: InboxType,
    fields: &YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    let reason = format!("the inbox's type is {}", inbox_type.word());
    for (field, owner, required) in TYPE_FIELDS {
        if owner != inbox_type {
            let allowed = format!("only with type: {}", owner.word());
            reject_ineffective(fields, field, &reason, &allowed, diagnostics);
        } else if let Some(allowed) = required {
            fields.check_required(field, allowed, diagnostics);
        }
    }
}

fn check_route(
    _: &mut InboxRoute,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    fields.check_required("queue", "the name of a queue", diagnostics);
}

fn check_chat(
    chat: &mut ChatSettings,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    let is_rgb = |digits: &str| digits.len() == 6 && digits.bytes().all(|b| b.is_ascii_hexdigit());
    if let Some(line) = fields.line_of("colour")
        && !chat.colour.is_empty()
        && !chat.colour.strip_prefix('#').is_some_and(is_rgb)
    {
        let allowed = "a hexadecimal colour in quotes, such as \"#1d4ed8\"";
        diagnostics.report_input(line, "chat.colour", &chat.colour, "is not a colour", allowed);
    }
    if chat.identity_required {
        fields.check_required("identity_secret", SECRET_ALLOWED, diagnostics);
    }
}

fn parse_mailbox(
    email: &mut EmailSettings,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    fields.check_required("address", "an address such as support@example.com", diagnostics);
    fields.check_required("imap", SERVER_EXAMPLE, diagnostics);
    fields.check_required("smtp", SERVER_EXAMPLE, diagnostics);

    // An SMTP relay may need no login, but an IMAP server always does.
    let has_oauth = fields.has("oauth");
    email.imap = parse_server("imap", !has_oauth, fields, diagnostics);
    email.smtp = parse_server("smtp", false, fields, diagnostics);
    email.oauth = fields.settings("oauth", OAUTH_EXAMPLE, diagnostics, parse_oauth);

    for (field, server) in [("imap", &email.imap), ("smtp", &email.smtp)] {
        if let Some((server, line)) = server.as_ref().zip(fields.line_of(field))
            && server.tls() == MailTlsMode::None
            && (has_oauth || !server.secret.is_empty())
            && server.host != "localhost"
            && !server.host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
        {
            let path = format!("{}.tls", fields.path_of(field));
            let allowed = "tls or starttls, unless the host is a loopback address";
            diagnostics.report(line, &path, "the login would be sent without encryption", allowed);
        }
    }
}

fn parse_server(
    field: &'static str,
    needs_password: bool,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<MailServer> {
    fields.settings(field, SERVER_EXAMPLE, diagnostics, |_, fields, diagnostics| {
        fields.check_required("host", "a host name or an IP address", diagnostics);
        if needs_password {
            let allowed = format!("{SECRET_ALLOWED}; or set email.oauth instead");
            fields.check_required("secret", &allowed, diagnostics);
        }
    })
}

fn parse_oauth(
    oauth: &mut MailOAuthClient,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    if let Some(node) = fields.require("token_url", TOKEN_URL_ALLOWED, diagnostics) {
        let path = fields.path_of("token_url");
        oauth.token_url = read_secure_url(node, &path, TOKEN_URL_ALLOWED, diagnostics);
    }
    oauth.client = parse_login_field("client", fields, diagnostics);
    oauth.secret = fields.required_name("secret", SECRET_ALLOWED, diagnostics);
}

pub(crate) fn print_inbox(inbox: &Inbox) -> YamlMappingBuilder {
    let mapping = YamlMappingBuilder::document("Inbox", &inbox.name)
        .scalar_fields(inbox)
        .settings("route", inbox.route.as_ref())
        .map("skills", print_skill_requirements(&inbox.skills))
        .settings("chat", inbox.chat.as_ref());
    match &inbox.email {
        Some(email) => mapping.with("email", print_mailbox(email)),
        None => mapping,
    }
}

fn print_mailbox(email: &EmailSettings) -> YamlOutput {
    let mapping = YamlMappingBuilder::default()
        .scalar_fields(email)
        .settings("imap", email.imap.as_ref())
        .settings("smtp", email.smtp.as_ref());
    let Some(oauth) = &email.oauth else { return mapping.build() };
    let oauth = YamlMappingBuilder::default()
        .text("token_url", &oauth.token_url)
        .text("client", &oauth.client)
        .text("secret", &oauth.secret)
        .scalar_fields(oauth);
    mapping.with("oauth", oauth.build()).build()
}

/// Returns the path of each field of an inbox that names a secret, with the secret's name.
#[must_use]
pub fn inbox_secrets(inbox: &Inbox) -> Vec<(String, &str)> {
    let mut named: Vec<(&str, &String)> = Vec::new();
    named.extend(inbox.chat.iter().map(|chat| ("chat.identity_secret", &chat.identity_secret)));
    if let Some(email) = &inbox.email {
        named.extend(email.imap.iter().map(|imap| ("email.imap.secret", &imap.secret)));
        named.extend(email.smtp.iter().map(|smtp| ("email.smtp.secret", &smtp.secret)));
        if let Some(oauth) = &email.oauth {
            named.push(("email.oauth.secret", &oauth.secret));
            named.push(("email.oauth.refresh_token_secret", &oauth.refresh_token_secret));
        }
    }
    let named = named.into_iter().filter(|(_, name)| !name.is_empty());
    named.map(|(path, name)| (path.to_owned(), name.as_str())).collect()
}

pub(crate) fn parse_saved_reply(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> SavedReply {
    let mut reply = SavedReply { name, ..SavedReply::default() };
    let (allowed, errors) = ("the text of the reply", diagnostics.errors.len());
    fields.check_required("text", allowed, diagnostics);
    fields.scalar_fields(&mut reply, diagnostics);
    if let Some(line) = fields.line_of("text")
        && reply.text.trim().is_empty()
        && diagnostics.errors.len() == errors
    {
        diagnostics.report(line, "text", "the text is empty", allowed);
    }
    reply
}
