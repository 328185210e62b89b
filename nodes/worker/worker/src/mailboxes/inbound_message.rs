//! Stores a parsed e-mail as a message of a conversation.

use mail::{Email, EmailKind, split_quoted_text};
use proto::v1::{
    Channel, ConversationAttachment, ConversationMessage, ConversationMessageKind as Kind,
    Customer, EmailDetails, InboxType, MessageDeliveryState, NewMessage,
};

use super::{Mailbox, MailboxError, reply_delivery::signature};

const ANSWERED: &str = "This e-mail was answered in the mailbox before the inbox was created.";

/// What the mailbox says about an e-mail.
#[derive(Clone, Copy, Default)]
pub(super) struct Arrival {
    /// When the mail server received it, or 0 if that is not known.
    pub(super) at_ms: u64,
    /// True if it may be acknowledged.
    pub(super) is_fresh: bool,
    /// True if it needs no agent, because it was answered before the inbox existed.
    pub(super) was_answered: bool,
}

impl Mailbox<'_> {
    pub(super) async fn store_email(
        &mut self,
        email: Email,
        arrival: Arrival,
    ) -> Result<(), MailboxError> {
        let settings = &self.settings;
        let mut answered = None;
        if let Some(id) = email.references.last() {
            answered = Box::pin(self.store.referenced_reply(self.tenant, id)).await?;
        }
        let answered_text =
            answered.map(|reply| format!("{}\n{}", reply.text, signature(settings, &reply)));

        // An autoresponder that changes its address usually quotes what it answers.
        let acknowledgement = settings.acknowledgement.trim();
        let is_acknowledged = arrival.is_fresh
            && email.kind == EmailKind::Personal
            && !acknowledgement.is_empty()
            && !email.text.contains(
                acknowledgement.lines().max_by_key(|line| line.len()).unwrap_or_default(),
            );
        let outcome = match email.kind {
            EmailKind::Bounce(_) => "bounce",
            EmailKind::AutoReply | EmailKind::Own => "automatic",
            EmailKind::Personal | EmailKind::Bulk => "imported",
        };
        let mut message = NewMessage {
            inbox: self.operation.inbox.clone(),
            inbox_type: InboxType::Email.into(),
            channel: Channel::Email.into(),
            queue: self.operation.queue.clone(),
            customer: Some(customer(&email)),
            acknowledgement: (is_acknowledged && !self.operation.has_flow).then(|| {
                ConversationMessage {
                    text: acknowledgement.to_owned(),
                    ..ConversationMessage::default()
                }
            }),
            message: Some(to_message(email, answered_text.as_deref())),
            received_ms: arrival.at_ms,
            masks_card_data: self.operation.masks_card_data,
            ..NewMessage::default()
        };
        if let Some(details) = message.message.as_mut().and_then(|it| it.email.as_mut()) {
            details.awaits_acknowledgement = is_acknowledged && self.operation.has_flow;
        }
        if let Some(message) = message.message.as_mut().filter(|_| arrival.was_answered) {
            message.set_kind(Kind::Automatic);
            message.notices.push(ANSWERED.to_owned());
        }

        let stored = self.store.append(self.tenant, &self.operation.subscriptions, vec![message]);
        let stored = Box::pin(stored).await?.pop().unwrap_or_default();
        if !stored.refusal.is_empty() {
            return Err(format!("an e-mail cannot be stored: {}", stored.refusal).into());
        }
        self.count(if stored.is_duplicate { "duplicate" } else { outcome });
        Ok(())
    }
}

/// Returns the customer who gets the replies. Behind a contact form, that is not the sender.
fn customer(email: &Email) -> Customer {
    // A bounce quotes a reply, so it must be erased with that reply's customer.
    if !email.failed_recipient.is_empty() {
        return Customer { address: email.failed_recipient.clone(), ..Customer::default() };
    }
    let address = email.reply_address();
    Customer {
        // E-mails without a sender must not count as one customer's.
        address: if address.is_empty() { email.fingerprint.clone() } else { address.to_owned() },
        email: address.to_owned(),
        name: email.name.clone(),
        verified: email.reply_to.is_empty() && !email.may_be_forged,
        ..Customer::default()
    }
}

fn to_message(email: Email, answered_text: Option<&str>) -> ConversationMessage {
    let (kind, delivery, delivery_error) = match email.kind {
        EmailKind::Personal | EmailKind::Bulk => {
            (Kind::Customer, MessageDeliveryState::Unspecified, String::new())
        }
        EmailKind::AutoReply | EmailKind::Own => {
            (Kind::Automatic, MessageDeliveryState::Unspecified, String::new())
        }
        EmailKind::Bounce(reason) => (Kind::Automatic, MessageDeliveryState::Failed, reason),
    };
    let (text, quoted_text) = split_quoted_text(&email.text, answered_text);
    let attachments = email.attachments.into_iter().map(|file| ConversationAttachment {
        name: file.name,
        content_type: file.content_type,
        size: file.data.len() as u64,
        data: file.data,
        content_id: file.content_id,
        removed: false,
    });
    ConversationMessage {
        id: email.fingerprint,
        kind: kind.into(),
        text: text.to_owned(),
        attachments: attachments.collect(),
        email: Some(EmailDetails {
            message_id: email.message_id,
            references: email.references,
            subject: email.subject,
            from: email.from,
            reply_to: email.reply_to,
            to: email.to,
            cc: email.cc,
            html: email.html,
            quoted_text: quoted_text.to_owned(),
            awaits_acknowledgement: false,
        }),
        notices: email.notices,
        delivery: delivery.into(),
        delivery_error,
        ..ConversationMessage::default()
    }
}
