//! Defines the sections of `docs/reference/configuration-reference.md` for inboxes and interruption rules.

use api_types::{NO_INTERRUPTIONS, v1::Channel};

use super::{
    ConfigReferencePage,
    reference_table_rows::{row, scalar_rows, skills},
    value_types::{name, one_or_more, section, text, url, words},
};
use crate::{DocumentKind, limits};

pub(super) fn inbox(page: &mut ConfigReferencePage, kind: DocumentKind) {
    let rows = vec![
        row("route", "Inbox.route", section("inbox-route", "route")).required(),
        skills("Inbox.skills"),
        row("chat", "Inbox.chat", section("chat-settings", "chat settings")),
        row("email", "Inbox.email", section("mailbox-settings", "mailbox settings")),
    ];
    page.kind(kind, &[scalar_rows("Inbox"), rows].concat());
    page.nested("Inbox route", "InboxRoute", &scalar_rows("InboxRoute"));
    page.nested("Chat settings", "ChatSettings", &scalar_rows("ChatSettings"));

    let rows = vec![
        row("imap", "EmailSettings.imap", section("mail-server", "mail server")).required(),
        row("smtp", "EmailSettings.smtp", section("mail-server", "mail server")).required(),
        row("oauth", "EmailSettings.oauth", section("mailbox-oauth", "OAuth settings")),
    ];
    let rows = [scalar_rows("EmailSettings"), rows].concat();
    page.nested("Mailbox settings", "EmailSettings", &rows);
    page.nested("Mail server", "MailServer", &scalar_rows("MailServer"));

    let rows = vec![
        row("token_url", "MailOAuthClient.token_url", url()).required(),
        row("client", "MailOAuthClient.client", text(limits::LOGIN_CHARS_MAX)).required(),
        row("secret", "MailOAuthClient.secret", name()).required(),
    ];
    let rows = [rows, scalar_rows("MailOAuthClient")].concat();
    page.nested("Mailbox OAuth", "MailOAuthClient", &rows);
}

pub(super) fn interruption_rules(page: &mut ConfigReferencePage) {
    let rule = |channel: &Channel| {
        let others = Channel::ALL.iter().filter(|it| *it != channel).map(|it| it.word());
        let value = one_or_more(words(others.chain([NO_INTERRUPTIONS])), None);
        row(channel.word(), &format!("InterruptionRules.{}", channel.word()), value)
    };
    let rows: Vec<_> = Channel::ALL.iter().map(rule).collect();
    page.nested("Interruption rules", "InterruptionRules", &rows);
}
