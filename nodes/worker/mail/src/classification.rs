//! Recognises bounces, autoresponders, bulk mail and an inbox's own mail (RFC 3464 and RFC 3834).
//!
//! A mistake must never hide a customer's request. Mail that may or may not need an agent therefore
//! counts as bulk mail, which is routed but gets no acknowledgement.

use crate::{
    Email,
    mime::{Headers, Part},
    one_line,
};

/// The header that names the inbox in all mail that it sends.
pub(crate) const LOOP_HEADER: &str = "X-Loop";
/// The headers that only autoresponders set.
const AUTO_REPLY_HEADERS: [&str; 5] =
    ["X-Autoreply", "X-Autorespond", "X-Autoresponder", "X-Autoreply-From", "X-Mail-Autoreply"];
/// How autoresponders begin their subjects, before a colon. A customer may write that too, so it counts
/// only in an answer to another e-mail.
const AUTO_REPLY_SUBJECTS: [&str; 13] = [
    "out of office",
    "abwesend",
    "automatic reply",
    "auto reply",
    "auto-reply",
    "autoreply",
    "out of office autoreply",
    "automatische antwort",
    "abwesenheitsnotiz",
    "автоматический ответ",
    "автоответ",
    "réponse automatique",
    "respuesta automática",
];
/// The headers of mailing lists, newsletters and other programs.
const BULK_HEADERS: [&str; 6] = [
    "List-Id",
    "List-Unsubscribe",
    "List-Post",
    "Feedback-ID",
    "X-Auto-Response-Suppress",
    LOOP_HEADER,
];
/// Phrases in the subjects of bounces that are not in the standard format.
const BOUNCE_SUBJECTS: [&str; 12] = [
    "deliver",
    "returned",
    "failure",
    "failed",
    "rejected",
    "mail system error",
    "unzustellbar",
    "nicht zustellbar",
    "zustellung",
    "доставл",
    "доставк",
    "доставить",
];
/// Phrases with which such a bounce says that the server is still trying.
const DELAY_SUBJECTS: [&str; 5] = ["delay", "warning", "verzöger", "задерж", "отложен"];
/// How much of each part is searched for the fields of a bounce.
const REPORT_BYTES_MAX: usize = 128 << 10;

/// Who or what has sent an e-mail.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum EmailKind {
    /// A person. Only such mail may be acknowledged.
    Personal,
    /// A mailing list or a program, such as a contact form. It may need an agent.
    #[default]
    Bulk,
    /// An autoresponder, a read receipt or a report of a delay.
    AutoReply,
    /// A mail server that could not deliver an e-mail, with its reason.
    Bounce(String),
    /// The inbox itself.
    Own,
}

/// Returns the kind of an e-mail whose addresses and subject have been read.
pub(crate) fn classify(
    email: &Email,
    headers: &Headers,
    parts: &[Part<'_>],
    inbox: &str,
) -> EmailKind {
    let value = |name| headers.lower_case(name).unwrap_or_default();
    let has_any = |names: &[&str]| names.iter().any(|name| headers.lower_case(name).is_some());
    let subject = email.subject.to_lowercase();
    let subject_has = |phrases: &[&str]| phrases.iter().any(|phrase| subject.contains(phrase));
    let local_part = local_letters(&email.from);
    if email.from == inbox && value(LOOP_HEADER) == inbox {
        return EmailKind::Own;
    }

    let is_report = headers.media_type().is_some_and(|it| it == "multipart/report");
    let has_null_path = matches!(value("Return-Path").as_str(), "<>" | "<mailer-daemon>");
    let is_from_server = has_null_path || local_part == "postmaster";
    let is_bounce = local_part == "mailerdaemon"
        || value("From").contains("mailer-daemon")
        || has_any(&["X-Failed-Recipients"])
        || has_null_path && local_part == "postmaster"
        || is_from_server && subject_has(&BOUNCE_SUBJECTS)
        || (is_report || is_from_server) && parts.iter().any(is_delivery_status);
    if is_bounce {
        let actions = report_fields(parts, "Action");
        let has_failed = match actions.is_empty() {
            true => !subject_has(&DELAY_SUBJECTS),
            false => actions.iter().any(|action| action.to_ascii_lowercase().starts_with("fail")),
        };
        let mut reasons =
            ["Diagnostic-Code", "Status"].into_iter().flat_map(|it| report_fields(parts, it));
        let reason = reasons.next().unwrap_or_else(|| email.subject.clone());
        let reason = reason.split_once("; ").map_or(&*reason, |(_, text)| text);
        return if has_failed {
            EmailKind::Bounce(reason.to_owned())
        } else {
            EmailKind::AutoReply
        };
    }

    let (submitted, precedence) =
        (value("Auto-Submitted"), value("Precedence") + &value("X-Precedence"));
    let subject_label = subject.split_once(':').map_or("", |(label, _)| label.trim());
    if is_report
        || submitted.starts_with("auto-replied")
        || precedence.contains("auto_reply")
        || has_any(&AUTO_REPLY_HEADERS)
        || value("X-Apple-Action") == "vacation"
        || AUTO_REPLY_SUBJECTS.contains(&subject_label) && !email.references.is_empty()
    {
        return EmailKind::AutoReply;
    }

    let is_bulk = !submitted.is_empty() && !submitted.starts_with("no")
        || ["bulk", "list", "junk"].iter().any(|word| precedence.contains(word))
        || has_any(&BULK_HEADERS)
        || AUTO_REPLY_SUBJECTS.contains(&subject_label)
        || is_from_server
        || [&email.from, &email.reply_to].into_iter().any(|address| belongs_to_program(address))
        || email.reply_address() == inbox
        || email.from.is_empty();
    if is_bulk { EmailKind::Bulk } else { EmailKind::Personal }
}

fn belongs_to_program(address: &str) -> bool {
    let local_part = local_letters(address);
    ["noreply", "donotreply", "bounce", "mailerdaemon"].iter().any(|word| local_part.contains(word))
        || address.starts_with("owner-")
        || address.contains("-request@")
}

/// Returns the part of an address before the at sign, without separators.
fn local_letters(address: &str) -> String {
    address.split('@').next().unwrap_or_default().replace(['-', '_', '.'], "")
}

/// Returns the message IDs of the e-mails that a bounce or a receipt is about. A relay may have replaced
/// them, so they follow those of the e-mails that these answered.
pub(crate) fn reported_message_ids(parts: &[Part<'_>]) -> Vec<String> {
    let names = ["In-Reply-To", "Message-ID", "Original-Message-ID"];
    let fields = names.into_iter().flat_map(|it| report_fields(parts, it));
    fields.map(|id| id.trim_matches(['<', '>']).to_owned()).collect()
}

/// Returns the address that a bounce could not reach, in lower case, or an empty text.
pub(crate) fn failed_recipient(headers: &Headers, parts: &[Part<'_>]) -> String {
    let reported = report_fields(parts, "Final-Recipient").into_iter().next();
    let field = reported.or_else(|| headers.lower_case("X-Failed-Recipients")).unwrap_or_default();
    let address = field.rsplit(';').next().unwrap_or_default().trim_matches([' ', '<', '>']);
    address.parse::<lettre::Address>().map(|_| address.to_lowercase()).unwrap_or_default()
}

/// Returns true if the receiving server has found that the sender's domain did not send the e-mail
/// (RFC 8601). Only the first header is that server's own.
pub(crate) fn has_failed_authentication(headers: &Headers) -> bool {
    let results = headers.lower_case("Authentication-Results").unwrap_or_default();
    let has = |result: &str| results.split([';', ' ', '\t', '\r', '\n']).any(|it| it == result);
    has("dmarc=fail") || has("spf=fail") && !has("dkim=pass") && !has("dmarc=pass")
}

fn is_delivery_status(part: &Part<'_>) -> bool {
    matches!(part.media_type.as_str(), "message/delivery-status" | "message/global-delivery-status")
}

/// Returns the first values of a field that is written like a header, in any part.
fn report_fields(parts: &[Part<'_>], name: &str) -> Vec<String> {
    let mut values = Vec::new();
    for part in parts.iter().take(8) {
        let text = String::from_utf8_lossy(&part.data[..part.data.len().min(REPORT_BYTES_MAX)]);
        let unfolded = text.replace("\n ", " ").replace("\n\t", " ");
        let fields = unfolded.lines().filter_map(|line| line.split_once(':'));
        let found = fields
            .filter(|(found, _)| found.trim_start_matches(['>', ' ']).eq_ignore_ascii_case(name));
        values.extend(found.take(8).map(|(_, value)| one_line(value, 400)));
    }
    values
}
