//! Parses, sanitises and composes the e-mails of conversations, without I/O (ADR 0144).
//!
//! [`parse`] turns any bytes into an [`Email`] in bounded time and memory, and describes whatever it
//! had to leave out in notices. [`split_quoted_text`] separates what the sender wrote from the quoted
//! text and the signature. [`Reply`] composes an answer.

mod charsets;
mod classification;
mod email;
mod fingerprint;
mod html;
mod html_tokens;
pub mod imap_syntax;
mod mime;
mod quoted_text;
mod reply;
mod special_parts;
mod transfer_encodings;

pub use self::{
    classification::EmailKind,
    email::{Attachment, Email, is_parser_panic, parse},
    quoted_text::split_quoted_text,
    reply::{ComposeError, OutgoingEmail, Quote, Reply, Topic},
};

/// How much of an e-mail is read. It holds [`ATTACHMENT_BYTES_MAX`] in Base64, and the text.
pub const EMAIL_BYTES_MAX: usize = 36 << 20;
/// The maximum total size of an e-mail's attachments.
pub const ATTACHMENT_BYTES_MAX: usize = 25 << 20;
/// The maximum number of an e-mail's attachments.
pub const ATTACHMENTS_MAX: usize = 50;
/// The maximum size of an e-mail's text, including the quoted text.
pub const TEXT_BYTES_MAX: usize = 256 << 10;
/// The maximum size of an e-mail's sanitised HTML.
pub const HTML_BYTES_MAX: usize = 512 << 10;

/// Returns the start of a text as one line without control characters.
fn one_line(text: &str, bytes_max: usize) -> String {
    // The marks that reverse the writing direction can disguise a file's extension.
    let is_gap = |c: char| {
        c.is_control()
            || c.is_whitespace()
            || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    let words = prefix(text, bytes_max).split(is_gap).filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join(" ")
}

/// Returns the longest start of a text that has at most this size.
fn prefix(text: &str, bytes_max: usize) -> &str {
    (0..=bytes_max.min(text.len())).rev().find_map(|end| text.get(..end)).unwrap_or_default()
}
