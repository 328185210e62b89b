//! Composes the replies and acknowledgements of an inbox.

use lettre::{
    Address, Message,
    address::Envelope,
    message::{
        Body, Mailbox, MultiPart, SinglePart,
        header::{ContentTransferEncoding, ContentType, HeaderName, HeaderValue},
    },
};
use mail_parser::DateTime;

use crate::{Attachment, classification::LOOP_HEADER, email::is_message_id, one_line, prefix};

/// The maximum number of IDs in `References`.
const REFERENCES_MAX: usize = 20;
/// How much of the customer's text a reply quotes.
const QUOTE_BYTES_MAX: usize = 16 << 10;
/// The prefixes that already mark a subject as that of a reply.
const REPLY_PREFIXES: [&str; 4] = ["re:", "aw:", "отв:", "ответ:"];

/// An e-mail to a customer. No value needs to be checked or escaped first.
#[derive(Debug, Clone, Default)]
pub struct Reply {
    /// The part of its `Message-ID` before the inbox's domain.
    pub id_left: String,
    /// The inbox's address.
    pub from: String,
    /// The inbox's display name.
    pub from_name: String,
    /// The recipients.
    pub to: Vec<String>,
    /// The display name of the first recipient.
    pub to_name: String,
    /// The recipients of copies.
    pub cc: Vec<String>,
    /// The subject of the thread.
    pub subject: String,
    /// What the e-mail does with that subject.
    pub topic: Topic,
    /// The IDs of the thread's e-mails, oldest first. The last is the one that is answered.
    pub references: Vec<String>,
    /// The text.
    pub text: String,
    /// The signature, or empty.
    pub signature: String,
    /// The message that is answered.
    pub quote: Option<Quote>,
    /// The files.
    pub attachments: Vec<Attachment>,
    /// True for an acknowledgement, which tells other autoresponders not to answer (RFC 3834).
    pub is_automatic: bool,
}

/// How an e-mail relates to the earlier ones of its thread.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Topic {
    /// It answers one of them.
    #[default]
    Answer,
    /// It passes one of them on, which it quotes in full.
    Forward,
    /// It is the first.
    New,
}

/// A message that a reply quotes.
#[derive(Debug, Clone, Default)]
pub struct Quote {
    /// Its sender's address.
    pub from: String,
    /// When it arrived, in Unix milliseconds.
    pub at_ms: u64,
    /// Its text.
    pub text: String,
}

/// An e-mail that is ready for SMTP.
#[derive(Debug, Clone)]
pub struct OutgoingEmail {
    /// The envelope's sender.
    pub from: Address,
    /// The envelope's recipients.
    pub to: Vec<Address>,
    /// The headers and the body.
    pub bytes: Vec<u8>,
}

/// Why a reply cannot be composed. The messages are for the agent.
#[derive(Debug, thiserror::Error)]
pub enum ComposeError {
    /// The inbox's address is invalid.
    #[error("the inbox's address is invalid")]
    InvalidSender,
    /// A recipient's address is missing or invalid.
    #[error("a recipient has no valid e-mail address")]
    InvalidRecipient,
    /// The e-mail library has refused the headers.
    #[error("the e-mail cannot be composed: {0}")]
    Headers(#[from] lettre::error::Error),
}

impl Reply {
    /// Returns the e-mail in plain text, with its attachments.
    pub fn compose(self) -> Result<OutgoingEmail, ComposeError> {
        let from = parse_address(&self.from).ok_or(ComposeError::InvalidSender)?;
        let parse = |list: &[String]| {
            let parsed: Option<Vec<_>> = list.iter().map(|it| parse_address(it)).collect();
            parsed.ok_or(ComposeError::InvalidRecipient)
        };
        let to = parse(&self.to)?;
        let cc = parse(&self.cc)?;
        let mut recipients = [&to[..], &cc[..]].concat();
        recipients.sort_unstable();
        recipients.dedup();
        let mailbox = |name: &str, address: &Address| {
            Mailbox::new(Some(one_line(name, 200)).filter(|it| !it.is_empty()), address.clone())
        };
        let header = |name, value: &str| {
            HeaderValue::new(HeaderName::new_from_ascii_str(name), value.to_owned())
        };

        let domain = if is_message_id(from.domain()) { from.domain() } else { "cordboard.invalid" };
        let mut builder = Message::builder()
            .from(mailbox(&self.from_name, &from))
            .envelope(Envelope::new(Some(from.clone()), recipients.clone())?)
            .subject(self.reply_subject())
            .message_id(Some(format!("<{}@{domain}>", self.id_left)))
            .raw_header(header(LOOP_HEADER, from.as_ref()));
        for (index, address) in to.iter().enumerate() {
            builder = builder.to(mailbox(if index == 0 { &self.to_name } else { "" }, address));
        }
        for address in &cc {
            builder = builder.cc(mailbox("", address));
        }
        let valid = self.references.iter().filter(|id| is_message_id(id));
        let mut references: Vec<_> = valid.map(|id| format!("<{id}>")).collect();
        if let Some(answered) = references.last().cloned() {
            // The first ID identifies the thread (RFC 5537, section 3.4.4).
            references.drain(1..1 + references.len().saturating_sub(REFERENCES_MAX));
            builder = builder.in_reply_to(answered).references(references.join(" "));
        }
        if self.is_automatic {
            builder = builder
                .raw_header(header("Auto-Submitted", "auto-replied"))
                .raw_header(header("X-Auto-Response-Suppress", "All"));
        }

        let text = SinglePart::plain(self.body());
        let message = if self.attachments.is_empty() {
            builder.singlepart(text)?
        } else {
            let files = self.attachments.into_iter().map(attachment_part);
            builder
                .multipart(files.fold(MultiPart::mixed().singlepart(text), MultiPart::singlepart))?
        };
        Ok(OutgoingEmail { from, to: recipients, bytes: message.formatted() })
    }

    fn reply_subject(&self) -> String {
        let subject = one_line(&self.subject, 500);
        let lower_case = subject.to_lowercase();
        if subject.is_empty() {
            one_line(if self.from_name.is_empty() { &self.from } else { &self.from_name }, 200)
        } else if self.topic == Topic::Forward {
            format!("Fwd: {subject}")
        } else if self.topic == Topic::New
            || REPLY_PREFIXES.iter().any(|prefix| lower_case.starts_with(prefix))
        {
            subject
        } else {
            format!("Re: {subject}")
        }
    }

    fn body(&self) -> String {
        let mut body = self.text.trim_end().to_owned();
        if !self.signature.trim().is_empty() {
            body.extend(["\n\n", self.signature.trim()]);
        }
        if let Some(quote) = self.quote.as_ref().filter(|quote| !quote.text.is_empty()) {
            // The attribution has no words, because the customer's language is unknown.
            let time = DateTime::from_timestamp((quote.at_ms / 1_000).cast_signed()).to_rfc3339();
            let time = prefix(&time, 16).replace('T', " ");
            body += &format!("\n\n{time} UTC, <{}>:", one_line(&quote.from, 255));
            let bytes_max = if self.topic == Topic::Forward { usize::MAX } else { QUOTE_BYTES_MAX };
            prefix(&quote.text, bytes_max).lines().for_each(|line| body.extend(["\n> ", line]));
        }
        // A lone carriage return could end the message early on a careless SMTP server.
        body.replace("\r\n", "\n").replace('\r', "\n").replace('\0', "")
    }
}

fn parse_address(text: &str) -> Option<Address> {
    text.parse().ok().filter(|_| !text.contains(char::is_control))
}

fn attachment_part(file: Attachment) -> SinglePart {
    // Base64 keeps the bytes as they are, but the composite types must not use it.
    let media_type = one_line(&file.content_type, 100).to_ascii_lowercase();
    let is_composite = media_type.starts_with("multipart/") || media_type.starts_with("message/");
    let declared = ContentType::parse(&media_type).ok().filter(|_| !is_composite);
    let fallback =
        || ContentType::parse("application/octet-stream").unwrap_or(ContentType::TEXT_PLAIN);
    let body = Body::new_with_encoding(file.data, ContentTransferEncoding::Base64);
    let attachment = lettre::message::Attachment::new(one_line(&file.name, 255));
    attachment.body(body.unwrap_or_else(Body::new), declared.unwrap_or_else(fallback))
}
