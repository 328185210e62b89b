//! Checks that calls go only to voice queues, and conversations only to queues of their channel.
//!
//! The channel of a queue and the type of an inbox never change, so a stored reference stays valid.

use api_types::v1::{Channel, DocumentError, Inbox, InboxType, document::Kind};

use super::pending_change::PendingConfigChange;
use crate::model::{
    document_references::references,
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
};
use crate::yaml::parse_diagnostics::QuotedInput;

const TEXT_CHANNELS: &[Channel] = &[Channel::Chat, Channel::Sms, Channel::Email];

pub(super) fn find_errors(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let mut errors = Vec::new();
    for parsed in change.incoming {
        errors.extend(changed_channel_error(change.before, parsed));
        errors.extend(queue_errors(&change.after, parsed));
        errors.extend(inbox_type_error(&change.after, parsed));
    }
    errors
}

/// Reports a new channel or type. The waiting contacts and the history would not fit it.
fn changed_channel_error(before: &DocumentStore, parsed: &ParsedDocument) -> Option<DocumentError> {
    let (noun, field, old) = match (&before.get(&parsed.key)?.kind, &parsed.document.kind) {
        (Some(Kind::Queue(old)), Some(Kind::Queue(new))) if old.channel != new.channel => {
            ("queue", "channel", old.channel().word())
        }
        (Some(Kind::Inbox(old)), Some(Kind::Inbox(new)))
            if old.r#type != new.r#type && new.r#type() != InboxType::Unspecified =>
        {
            ("inbox", "type", old.r#type().word())
        }
        _ => return None,
    };
    let message = format!("the {field} of an existing {noun} cannot be changed");
    let name = &parsed.key.name;
    let allowed =
        format!("{old}; or use another name, or first run `cordctl delete {noun} {name}`");
    Some(field_error(parsed, field, message, allowed))
}

/// Returns the channels of the queues that a field may name, or `None` if it may name any.
fn allowed_channels(kind: &Kind, field: &str) -> Option<&'static [Channel]> {
    let only_reads = field.ends_with(".of") || field.ends_with(".expr");
    match kind {
        Kind::Queue(_) | Kind::Flow(_) if only_reads => None,
        // A flow can serve every channel, and skips the queues of the others.
        Kind::Flow(_) if field.ends_with(".queue") && !field.ends_with(".voicemail.queue") => None,
        Kind::Queue(queue) => Channel::ALL.chunks(1).find(|it| it[0] == queue.channel()),
        Kind::Number(_)
        | Kind::Flow(_)
        | Kind::Caller(_)
        | Kind::Forwarding(_)
        | Kind::Campaign(_)
        | Kind::Centre(_) => Some(&[Channel::Voice]),
        Kind::Inbox(inbox) => Some(match inbox.r#type() {
            InboxType::Chat => &[Channel::Chat],
            InboxType::Sms => &[Channel::Sms],
            InboxType::Email => &[Channel::Email],
            InboxType::Api | InboxType::Voicemail | InboxType::Unspecified => TEXT_CHANNELS,
        }),
        Kind::SavedReply(_) => Some(TEXT_CHANNELS),
        Kind::Report(report) => Some(report.channel().channels()),
        Kind::SamplingRule(rule) => Some(rule.channel().channels()),
        _ => None,
    }
}

fn queue_errors(after: &DocumentStore, parsed: &ParsedDocument) -> Vec<DocumentError> {
    let document = &parsed.document;
    let queues = references(document).into_iter().filter(|reference| reference.kind == "Queue");
    let errors = queues.filter_map(|reference| {
        let channels = allowed_channels(document.kind.as_ref()?, &reference.field)?;
        let named = after.find("Queue", &document.tenant, reference.name)?;
        let Some(Kind::Queue(queue)) = &named.kind else { return None };
        (!channels.contains(&queue.channel())).then(|| {
            let (name, channel) = (QuotedInput(reference.name), queue.channel().word());
            let words: Vec<&str> = channels.iter().map(|channel| channel.word()).collect();
            let message = format!("the channel of queue {name} is {channel}");
            let mut allowed = format!("a queue with channel: {}", words.join(" or "));
            if matches!(document.kind, Some(Kind::Report(_) | Kind::SamplingRule(_))) {
                allowed += &format!("; or give this document channel: {channel} or channel: all");
            }
            field_error(parsed, &reference.field, message, allowed)
        })
    });
    errors.collect()
}

fn inbox_type_error(after: &DocumentStore, parsed: &ParsedDocument) -> Option<DocumentError> {
    let (field, name, wanted) = match parsed.document.kind.as_ref()? {
        Kind::Inbox(it) => {
            ("chat.after_hours_inbox", &it.chat.as_ref()?.after_hours_inbox, InboxType::Email)
        }
        Kind::Queue(it) => ("voicemail_inbox", &it.voicemail_inbox, InboxType::Voicemail),
        _ => return None,
    };
    let named = inbox_of(after.find("Inbox", &parsed.document.tenant, name)?.kind.as_ref()?)?;
    (named.r#type() != wanted).then(|| {
        let message =
            format!("the type of inbox {} is {}", QuotedInput(name), named.r#type().word());
        field_error(parsed, field, message, format!("an inbox with type: {}", wanted.word()))
    })
}

fn inbox_of(kind: &Kind) -> Option<&Inbox> {
    if let Kind::Inbox(inbox) = kind { Some(inbox) } else { None }
}
