//! Checks a new message, and brings it into the form in which it is stored.
//!
//! A sender that can be told about a limit is refused. An inbound e-mail or SMS has already been
//! accepted by its server, so it is cut instead, and gets a notice.

use api_types::{
    card_data,
    message_limits::{
        ATTACHMENT_BYTES_MAX, ATTACHMENTS_MAX, EMAIL_HTML_BYTES_MAX, EMAIL_TEXT_BYTES_MAX,
        TEXT_BYTES_MAX,
    },
    v1::{
        Channel, ConversationMessage, ConversationMessageKind as Kind, Customer, EmailDetails,
        InboxType, NewMessage,
    },
};

use crate::{columns::stored_name, value::without_nul};

/// The most items of each list of an e-mail's headers, and the most notices.
const LIST_ITEMS_MAX: usize = 100;

const CARD_DATA_MASKED: &str = "Card data has been masked.";

/// Returns true for a message that the customer's side has sent.
pub(super) const fn is_inbound(kind: Kind) -> bool {
    matches!(kind, Kind::Customer | Kind::Automatic | Kind::CustomerLeft | Kind::Rating)
}

/// Returns true for a message that leaves the centre.
pub(super) const fn is_outbound(kind: Kind) -> bool {
    matches!(kind, Kind::Reply | Kind::AutoReply | Kind::Forward)
}

/// Returns an address in the form by which it is compared.
pub(super) fn email_key(address: &str) -> String {
    stored_name(&address.trim().to_lowercase())
}

/// Normalises a message, or returns why it is refused.
pub(super) fn normalise(new: &mut NewMessage) -> Result<(), String> {
    let (inbox_type, channel) = (new.inbox_type(), new.channel());
    let message = new.message.get_or_insert_default();
    let customer = new.customer.get_or_insert_default();
    let kind = message.kind();
    normalise_customer(customer, inbox_type);
    // An agent who types an address has not shown that they serve its owner.
    customer.verified &= is_inbound(kind);
    new.inbox = stored_name(&new.inbox);
    new.queue = stored_name(&new.queue);

    if message.id.is_empty() || kind == Kind::Unspecified {
        return Err("the message needs an ID and a kind".to_owned());
    }
    let names_sender = !new.inbox.is_empty() && !customer.address.is_empty();
    let can_start = inbox_type != InboxType::Unspecified && channel != Channel::Voice;
    let may_be_first = is_inbound(kind) || kind == Kind::Reply;
    if new.conversation == 0 && !(may_be_first && names_sender && can_start) {
        return Err("the message needs a conversation, or an inbox and a sender".to_owned());
    }
    if kind == Kind::Rating && !(1..=5).contains(&message.rating) {
        return Err("a rating must be from 1 to 5".to_owned());
    }

    let is_received = is_inbound(kind) && matches!(inbox_type, InboxType::Email | InboxType::Sms);
    let is_email = inbox_type == InboxType::Email;
    let problems = cut(message, if is_email { EMAIL_TEXT_BYTES_MAX } else { TEXT_BYTES_MAX });
    if let Some(problem) = problems.first().filter(|_| !is_received) {
        return Err(format!("{problem}; send less at a time"));
    }
    let notices = problems.iter().map(|it| format!("Part of the message is missing: {it}."));
    message.notices.extend(notices);
    if new.masks_card_data && mask_card_data(message) | card_data::mask_text(&mut customer.name) {
        message.notices.push(CARD_DATA_MASKED.to_owned());
    }

    if let Some(acknowledgement) = &mut new.acknowledgement {
        acknowledgement.attachments.clear();
        cut(acknowledgement, TEXT_BYTES_MAX);
    }
    Ok(())
}

/// Returns true if the message had any.
fn mask_card_data(message: &mut ConversationMessage) -> bool {
    let mut texts = vec![&mut message.text, &mut message.delivery_error];
    texts.extend(&mut message.notices);
    texts.extend(message.attachments.iter_mut().map(|file| &mut file.name));
    let mut has_any = false;
    if let Some(EmailDetails { subject, quoted_text, html, .. }) = &mut message.email {
        texts.extend([subject, quoted_text]);
        has_any = card_data::mask_html(html);
    }
    texts.into_iter().fold(has_any, |has_any, text| card_data::mask_text(text) || has_any)
}

/// Adds the values of a later message to what is known about a customer. Known addresses stay, so
/// that an erasure still finds them, and typed values never join verified ones.
pub(super) fn merge_customer(known: &mut Customer, new: &Customer) {
    if known.address != new.address || known.verified && !new.verified {
        return;
    }
    let is_kept = |old: &str, new: &str| old.is_empty() || old == new;
    let confirms_addresses = is_kept(&known.email, &new.email)
        && is_kept(&known.phone, &new.phone)
        && is_kept(&known.external_id, &new.external_id);
    if new.verified && !known.verified && confirms_addresses {
        return known.clone_from(new);
    }
    if !new.name.is_empty() {
        known.name.clone_from(&new.name);
    }
    let addresses = [
        (&mut known.email, &new.email),
        (&mut known.phone, &new.phone),
        (&mut known.external_id, &new.external_id),
    ];
    for (known, new) in addresses {
        if known.is_empty() {
            known.clone_from(new);
        }
    }
}

fn normalise_customer(customer: &mut Customer, inbox_type: InboxType) {
    let Customer { address, name, email, phone, external_id, verified } = customer;
    match inbox_type {
        InboxType::Email => {
            *address = email_key(address);
            // An e-mail without a sender has a made-up address.
            if address.contains('@') {
                email.clone_from(address);
            }
        }
        InboxType::Sms => {
            // A sender can also be a name or a short code.
            if address.starts_with('+') {
                phone.clone_from(address);
            }
            *verified = true;
        }
        InboxType::Api | InboxType::Chat | InboxType::Voicemail | InboxType::Unspecified => {}
    }
    *email = email_key(email);
    for text in [address, name, phone, external_id] {
        *text = stored_name(text);
    }
}

/// Cuts a message to the limits, and returns those of them that a reader would notice.
fn cut(message: &mut ConversationMessage, text_bytes_max: usize) -> Vec<String> {
    let mut problems = Vec::new();
    if cut_text(&mut message.text, text_bytes_max) {
        problems.push(format!("the text is longer than {} KiB", text_bytes_max >> 10));
    }
    for name in [&mut message.author, &mut message.author_title, &mut message.delivery_error] {
        *name = stored_name(name);
    }
    cut_list(&mut message.notices);
    if message.email.as_mut().is_some_and(cut_email) {
        problems.push("the HTML or the quoted text is too long".to_owned());
    }

    if message.attachments.len() > ATTACHMENTS_MAX {
        message.attachments.truncate(ATTACHMENTS_MAX);
        problems.push(format!("there are more than {ATTACHMENTS_MAX} attachments"));
    }
    let (count, mut free_bytes) = (message.attachments.len(), ATTACHMENT_BYTES_MAX);
    message.attachments.retain_mut(|file| {
        for name in [&mut file.name, &mut file.content_type, &mut file.content_id] {
            *name = stored_name(name);
        }
        file.size = file.data.len() as u64;
        let Some(rest) = free_bytes.checked_sub(file.data.len()) else { return false };
        free_bytes = rest;
        true
    });
    if message.attachments.len() < count {
        let mib = ATTACHMENT_BYTES_MAX >> 20;
        problems.push(format!("the attachments are larger than {mib} MiB together"));
    }
    problems
}

/// Returns true if a part of the content is lost.
fn cut_email(email: &mut EmailDetails) -> bool {
    for name in [&mut email.message_id, &mut email.subject, &mut email.from, &mut email.reply_to] {
        *name = stored_name(name);
    }
    // The latest references are those that find the thread.
    email.references.drain(..email.references.len().saturating_sub(LIST_ITEMS_MAX));
    for list in [&mut email.references, &mut email.to, &mut email.cc] {
        cut_list(list);
    }

    // Half of a sanitised document may no longer be safe, and the plain text remains.
    let is_html_too_long = email.html.len() > EMAIL_HTML_BYTES_MAX;
    if is_html_too_long {
        email.html.clear();
    }
    cut_text(&mut email.quoted_text, EMAIL_TEXT_BYTES_MAX) || is_html_too_long
}

fn cut_list(list: &mut Vec<String>) {
    list.truncate(LIST_ITEMS_MAX);
    for item in list {
        *item = stored_name(item);
    }
}

/// Replaces NUL characters as the database would. Returns true if the text was too long.
fn cut_text(text: &mut String, bytes_max: usize) -> bool {
    let is_too_long = text.len() > bytes_max;
    if is_too_long {
        text.truncate((0..=bytes_max).rfind(|end| text.is_char_boundary(*end)).unwrap_or(0));
    }
    if text.contains('\0') {
        *text = without_nul(text).into_owned();
    }
    is_too_long
}
