//! Checks what a chat visitor sends, and builds the message to store.

use api_types::{CHAT_FORM_FIELDS, language_tags};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use proto::v1::{
    ChatAttachment, ChatSettings, ChatTokenClaims, ConversationAttachment, ConversationMessage,
    ConversationMessageKind as Kind, Customer, EmailDetails, SendChatMessageRequest,
    StartChatRequest,
};
use sha2::{Digest as _, Sha256};
use tonic::Status;

/// Maximum length of a visitor's message.
const TEXT_CHARS_MAX: usize = 4_000;
/// Maximum length of a name, a file name or a media type.
const NAME_BYTES_MAX: usize = 250;
/// The length of the subject that an after-hours message gets from its first line.
const SUBJECT_BYTES: usize = 100;
/// Separates the visitor's digest from their own ID in a stored message's ID.
const ID_SEPARATOR: char = ':';

/// Returns the first message of a conversation. Its notices, which only agents see, have the answers to
/// the inbox's questions, and the visitor's page and language.
pub(super) fn first_message(
    settings: &ChatSettings,
    claims: &ChatTokenClaims,
    request: &StartChatRequest,
) -> Result<ConversationMessage, Status> {
    require_text(&request.text)?;
    // A page's query may hold a session or a search.
    let page = request.page.split(['?', '#']).next().unwrap_or_default();
    let answers = settings.questions.iter().zip(&request.answers);
    let details = answers.map(|(question, answer)| (question.as_str(), answer.as_str()));
    let language = language_tags::normalise(&request.language).unwrap_or_default();
    let details = details.chain(CHAT_FORM_FIELDS.into_iter().zip([page, &language]));
    let details = details.filter(|(_, value)| !value.trim().is_empty());
    let notices =
        details.map(|(label, value)| format!("{label}: {}", one_line(value, NAME_BYTES_MAX)));
    let message = message(claims, &request.id, Kind::Customer, &request.text)?;
    Ok(ConversationMessage { notices: notices.collect(), ..message })
}

/// Returns a text, a file, the end of the chat or its rating.
pub(super) fn later_message(
    settings: &ChatSettings,
    claims: &ChatTokenClaims,
    request: SendChatMessageRequest,
) -> Result<ConversationMessage, Status> {
    let SendChatMessageRequest { id, text, attachment, ends_chat, rating, .. } = request;
    match (attachment, ends_chat, rating) {
        (None, false, 0) => {
            require_text(&text)?;
            message(claims, &id, Kind::Customer, &text)
        }
        (Some(_), false, 0) if settings.disable_attachments => {
            Err(Status::invalid_argument("this chat accepts no files"))
        }
        (Some(file), false, 0) => {
            let attachments = vec![stored_file(file)?];
            Ok(ConversationMessage { attachments, ..message(claims, &id, Kind::Customer, &text)? })
        }
        (None, true, 0) => message(claims, &id, Kind::CustomerLeft, ""),
        (None, false, 1..=5) if settings.survey.is_empty() => {
            Err(Status::invalid_argument("this chat has no survey"))
        }
        // With this ID, only the first rating of a conversation counts.
        (None, false, 1..=5) => {
            let id = format!("rating-{:x}", claims.conversation);
            Ok(ConversationMessage { rating, ..message(claims, &id, Kind::Rating, &text)? })
        }
        _ => Err(Status::invalid_argument(
            "send only one of a message, `ends_chat` and a `rating` from 1 to 5",
        )),
    }
}

/// Returns the customer. What the website has signed takes precedence over what the visitor has typed.
pub(super) fn customer(
    claims: &ChatTokenClaims,
    typed_name: &str,
    typed_email: &str,
) -> Result<Customer, Status> {
    let (typed_name, typed_email) = (one_line(typed_name, NAME_BYTES_MAX), typed_email.trim());
    if !typed_email.is_empty() && !config::is_mail_address(typed_email) {
        return Err(Status::invalid_argument("`email` is not an e-mail address; correct it"));
    }
    let either =
        |signed: &str, typed: &str| if signed.is_empty() { typed } else { signed }.to_owned();
    let (name, email) = (either(&claims.name, &typed_name), either(&claims.email, typed_email));
    Ok(Customer {
        verified: !claims.external_id.is_empty() && name == claims.name && email == claims.email,
        address: claims.address.clone(),
        name,
        email,
        phone: claims.phone.clone(),
        external_id: claims.external_id.clone(),
    })
}

/// Turns the after-hours form into an e-mail from the customer.
pub(super) fn as_email(
    customer: Customer,
    message: ConversationMessage,
) -> (Customer, ConversationMessage) {
    let address = customer.email.to_lowercase();
    let subject = one_line(message.text.trim().lines().next().unwrap_or_default(), SUBJECT_BYTES);
    let email = EmailDetails { subject, from: address.clone(), ..EmailDetails::default() };
    (Customer { address, ..customer }, ConversationMessage { email: Some(email), ..message })
}

/// Returns the ID that the visitor gave to a stored message.
pub(super) fn own_id(stored_id: &str) -> &str {
    stored_id.split_once(ID_SEPARATOR).map_or("", |(_, id)| id)
}

fn message(
    claims: &ChatTokenClaims,
    id: &str,
    kind: Kind,
    text: &str,
) -> Result<ConversationMessage, Status> {
    if !config::limits::is_name(id) {
        return Err(Status::invalid_argument("`id` needs 1 to 64 letters, digits and . _ - +"));
    }
    if text.chars().nth(TEXT_CHARS_MAX).is_some() {
        let why = format!("the text is longer than {TEXT_CHARS_MAX} characters; shorten it");
        return Err(Status::invalid_argument(why));
    }

    // A repeated ID returns the earlier message's conversation, so visitors must not share IDs.
    let visitor = URL_SAFE_NO_PAD.encode(&Sha256::digest(&claims.address)[..15]);
    Ok(ConversationMessage {
        id: format!("{visitor}{ID_SEPARATOR}{id}"),
        kind: kind.into(),
        // PostgreSQL cannot store this character.
        text: text.replace('\0', "\u{fffd}"),
        ..ConversationMessage::default()
    })
}

fn require_text(text: &str) -> Result<(), Status> {
    match text.trim().is_empty() {
        true => Err(Status::invalid_argument("`text` is empty; write a message")),
        false => Ok(()),
    }
}

fn stored_file(file: ChatAttachment) -> Result<ConversationAttachment, Status> {
    let name = one_line(file.name.rsplit(['/', '\\']).next().unwrap_or_default(), usize::MAX);
    if name.is_empty() || file.data.is_empty() {
        return Err(Status::invalid_argument("a file needs a `name`, and must not be empty"));
    }
    // A long name keeps its end, which has the extension.
    let mut ends = name.char_indices().map(|(at, _)| &name[at..]);
    Ok(ConversationAttachment {
        name: ends.find(|end| end.len() <= NAME_BYTES_MAX).unwrap_or_default().to_owned(),
        content_type: one_line(&file.content_type, NAME_BYTES_MAX),
        size: file.data.len() as u64,
        data: file.data,
        ..ConversationAttachment::default()
    })
}

/// Removes control characters, and those that reverse the text's direction to disguise a file's type.
fn one_line(text: &str, bytes_max: usize) -> String {
    let is_hidden = |it: &char| {
        it.is_control() || matches!(it, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    let mut bytes = 0;
    let fits = |it: &char| {
        bytes += it.len_utf8();
        bytes <= bytes_max
    };
    text.trim().chars().filter(|it| !is_hidden(it)).take_while(fits).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn visitor(address: &str) -> ChatTokenClaims {
        ChatTokenClaims { address: address.to_owned(), ..ChatTokenClaims::default() }
    }

    #[test]
    fn visitors_with_the_same_message_id_do_not_collide() -> Result<(), Status> {
        let id = |address| message(&visitor(address), "m1", Kind::Customer, "Hi").map(|it| it.id);
        assert_eq!(id("a")?, id("a")?);
        assert_ne!(id("a")?, id("b")?);
        assert_eq!(own_id(&id("a")?), "m1");
        Ok(())
    }

    #[test]
    fn typed_details_never_replace_signed_ones_or_count_as_verified() -> Result<(), Status> {
        let signed =
            ChatTokenClaims { external_id: "7".into(), name: "Kim".into(), ..visitor("a") };
        assert!(customer(&signed, "Other", "")?.verified);
        let mixed = customer(&signed, "Other", "kim@example.com")?;
        assert_eq!((mixed.name.as_str(), mixed.verified), ("Kim", false));
        assert!(!customer(&visitor("a"), "", "")?.verified);
        assert!(customer(&visitor("a"), "", "a@example.com\r\nBcc: b@example.com").is_err());
        Ok(())
    }

    #[test]
    fn file_name_loses_its_path_and_its_disguise() -> Result<(), Status> {
        let name = "..\\a/photo\u{202e}gpj.exe\n".to_owned();
        let file = ChatAttachment { name, data: vec![1], ..ChatAttachment::default() };
        assert_eq!(stored_file(file)?.name, "photogpj.exe");
        let name = format!("{}.pdf", "я".repeat(200));
        let file = ChatAttachment { name, data: vec![1], ..ChatAttachment::default() };
        assert_eq!(stored_file(file)?.name, format!("{}.pdf", "я".repeat(123)));
        Ok(())
    }
}
