//! Turns the bytes of an e-mail into its text, HTML, attachments and notices.

use std::{borrow::Cow, cell::Cell, panic::catch_unwind};

use mail_parser::{AddressList, DateTime, HeaderName, Message};

use crate::{
    ATTACHMENT_BYTES_MAX, ATTACHMENTS_MAX, EMAIL_BYTES_MAX, EmailKind, TEXT_BYTES_MAX, charsets,
    classification::{classify, failed_recipient, has_failed_authentication, reported_message_ids},
    fingerprint::{fingerprint, fingerprint_of_bytes},
    html,
    mime::{MimeParts, Part},
    one_line, prefix, special_parts,
};

/// The maximum number of recipients in `to` and in `cc`, and of references.
const LIST_ITEMS_MAX: usize = 50;
/// The maximum size of an address, a message ID, a name or a file name.
const NAME_BYTES_MAX: usize = 255;
pub(crate) const SUBJECT_BYTES_MAX: usize = 500;
/// How much of the text parts and of the HTML parts is decoded. HTML can contain whole images.
const BODY_BYTES_MAX: usize = 8 << 20;
/// How many attachments that were left out get a notice with their name.
const NAMED_OMISSIONS_MAX: usize = 5;

const TRUNCATED: &str =
    "The e-mail is too large, so its end is missing. The mailbox has the whole e-mail.";
const MALFORMED: &str = "The e-mail is malformed, so parts of it may be missing or shown wrongly.";
const TOO_COMPLEX: &str = "The e-mail has too many parts or headers to be read completely. The mailbox has the whole e-mail.";
const UNKNOWN_CHARSET: &str =
    "The e-mail's character set is missing or wrong, so some characters may be wrong.";
const LONG_TEXT: &str =
    "The text is too long, so its end is missing. The mailbox has the whole e-mail.";
const LARGE_HTML: &str = "The HTML is too large, so only the plain text is shown.";
const REMOTE_IMAGES: &str = "Remote images were blocked.";
const UNREADABLE_IMAGE: &str = "An image inside the HTML could not be read.";
const FORGED: &str =
    "The sender's address has failed the mail server's checks, so it may be forged.";
const NO_SENDER: &str = "The e-mail has no valid sender address, so it cannot be answered.";
const OWN_SENDER: &str = "The e-mail is from the inbox's own address and has no Reply-To, so a reply reaches no customer.";
const UNREADABLE: &str = "The e-mail could not be read. The mailbox still has it.";

thread_local! {
    static IS_PARSING: Cell<bool> = const { Cell::new(false) };
}

/// A received e-mail. Its texts contain no control characters except line breaks and tabs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Email {
    /// 32 hexadecimal digits that identify the e-mail in any mailbox and with any transfer encoding.
    pub fingerprint: String,
    /// Who or what has sent it.
    pub kind: EmailKind,
    /// The `Message-ID` without angle brackets, or empty.
    pub message_id: String,
    /// The IDs of the e-mails that it answers or reports on, oldest first.
    pub references: Vec<String>,
    /// The subject.
    pub subject: String,
    /// The sender's address in lower case, or empty.
    pub from: String,
    /// The address in `Reply-To`, or empty.
    pub reply_to: String,
    /// The display name that belongs to [`Self::reply_address`].
    pub name: String,
    /// The recipients.
    pub to: Vec<String>,
    /// The recipients of copies.
    pub cc: Vec<String>,
    /// True if the mail server's SPF or DMARC check has failed.
    pub may_be_forged: bool,
    /// For a bounce, the address that could not be reached, or empty.
    pub failed_recipient: String,
    /// When the last mail server received it, in Unix milliseconds.
    pub received_ms: Option<u64>,
    /// The plain text, including quoted text.
    pub text: String,
    /// The sanitised HTML, or empty.
    pub html: String,
    /// The files, including inline images.
    pub attachments: Vec<Attachment>,
    /// Sentences that say what is missing or may be wrong.
    pub notices: Vec<String>,
}

/// A file of an e-mail.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Attachment {
    /// The file's name, without a folder.
    pub name: String,
    /// The media type that the sender declared.
    pub content_type: String,
    /// The ID by which the HTML refers to it, or empty.
    pub content_id: String,
    /// The content.
    pub data: Vec<u8>,
}

/// Parses an e-mail that the inbox with this address has received. If it is larger than
/// [`EMAIL_BYTES_MAX`], one further byte is enough to show that.
#[must_use]
pub fn parse(bytes: &[u8], inbox_address: &str) -> Email {
    IS_PARSING.set(true);
    let email = catch_unwind(|| Email::read(bytes, &inbox_address.to_lowercase()));
    IS_PARSING.set(false);
    email.unwrap_or_else(|_| Email::unreadable(bytes))
}

/// Returns whether [`parse`] will catch a panic of this thread. Anybody can send an e-mail, and it is
/// read again after a restart, so a defect in a parser must not stop the process.
#[must_use]
pub fn is_parser_panic() -> bool {
    IS_PARSING.get()
}

impl Email {
    /// Returns the placeholder for an e-mail that cannot be read. `identity` tells it from others.
    #[must_use]
    pub fn unreadable(identity: &[u8]) -> Self {
        let fingerprint = fingerprint_of_bytes(identity);
        Self { fingerprint, notices: vec![UNREADABLE.to_owned()], ..Self::default() }
    }

    /// Returns the address that gets the replies, or an empty text if there is none.
    #[must_use]
    pub fn reply_address(&self) -> &str {
        if self.reply_to.is_empty() { &self.from } else { &self.reply_to }
    }

    fn read(bytes: &[u8], inbox: &str) -> Self {
        let mut start = Cow::Borrowed(&bytes[..bytes.len().min(EMAIL_BYTES_MAX)]);
        if !start.trim_ascii_end().contains(&b'\n') {
            // Old Mac programs end their lines with a carriage return alone.
            start.to_mut().iter_mut().filter(|byte| **byte == b'\r').for_each(|byte| *byte = b'\n');
        }
        let (headers, mime) = MimeParts::read(&start);
        let mut email = Self::from_headers(&headers.0, inbox);
        email.fingerprint = fingerprint(&email, &headers, &mime.parts);
        email.kind = classify(&email, &headers, &mime.parts, inbox);

        let is_automatic = matches!(email.kind, EmailKind::Bounce(_) | EmailKind::AutoReply);
        if is_automatic {
            email.add_references(reported_message_ids(&mime.parts));
        }
        if matches!(email.kind, EmailKind::Bounce(_)) {
            email.failed_recipient = failed_recipient(&headers, &mime.parts);
        }
        email.may_be_forged = has_failed_authentication(&headers);

        email.notify_if(email.may_be_forged && !is_automatic, FORGED);
        let is_truncated = bytes.len() > EMAIL_BYTES_MAX;
        email.notify_if(is_truncated, TRUNCATED);
        email.notify_if(mime.is_malformed, MALFORMED);
        email.notify_if(mime.is_too_complex, TOO_COMPLEX);
        email.notify_if(email.reply_address().is_empty() && !is_automatic, NO_SENDER);
        email.notify_if(email.reply_address() == inbox && !is_automatic, OWN_SENDER);

        let is_last_cut = is_truncated && mime.parts.last().is_some_and(|part| !is_body(part));
        let (bodies, files): (Vec<_>, Vec<_>) = mime.parts.into_iter().partition(is_body);
        for explanation in files.iter().take(ATTACHMENTS_MAX).filter_map(special_parts::explanation)
        {
            email.notify_if(true, &explanation);
        }
        let mut all_files = email.add_bodies(&bodies);
        all_files.extend(files);
        email.add_attachments(all_files, is_last_cut);
        email
    }

    fn from_headers(headers: &Message<'_>, inbox: &str) -> Self {
        let from = mailboxes(headers.from()).chain(mailboxes(headers.sender())).next();
        let (from, from_name) = from.unwrap_or_default();
        // A reply to the inbox itself would come back as a new request.
        let reply_to = mailboxes(headers.reply_to()).find(|(it, _)| it != inbox && *it != from);
        let (reply_to, name) = reply_to.unwrap_or_default();
        let addresses = |list| mailboxes(list).take(LIST_ITEMS_MAX).map(|it| it.0).collect();
        let received = headers.headers().all(HeaderName::Received).next();
        let received =
            received.and_then(|it| it.value().as_received()?.date()).filter(DateTime::is_valid);

        let mut email = Self {
            message_id: headers
                .message_id()
                .filter(|id| is_message_id(id))
                .unwrap_or_default()
                .to_owned(),
            subject: one_line(headers.subject().unwrap_or_default(), SUBJECT_BYTES_MAX),
            name: if name.is_empty() { from_name } else { name },
            from,
            reply_to,
            to: addresses(headers.to()),
            cc: addresses(headers.cc()),
            received_ms: received.and_then(|it| u64::try_from(it.to_timestamp() * 1_000).ok()),
            ..Self::default()
        };
        let ids = [headers.references(), headers.in_reply_to()].into_iter().flatten();
        email.add_references(ids.flat_map(|list| list.iter()).map(str::to_owned));
        email
    }

    /// Keeps the first reference and the latest ones.
    fn add_references(&mut self, ids: impl IntoIterator<Item = String>) {
        for id in ids.into_iter().filter(|id| is_message_id(id)) {
            if !self.references.contains(&id) {
                if self.references.len() == LIST_ITEMS_MAX {
                    self.references.remove(1);
                }
                self.references.push(id);
            }
        }
    }

    /// Returns the images that are embedded in the HTML.
    fn add_bodies<'a>(&mut self, bodies: &[Part<'_>]) -> Vec<Part<'a>> {
        let has_alternative = |media_type: &str| {
            let mut parts =
                bodies.iter().filter(|it| it.is_alternative && it.media_type == media_type);
            parts.any(|part| !part.data.trim_ascii().is_empty())
        };
        let (has_plain, has_html) = (has_alternative("text/plain"), has_alternative("text/html"));
        let has_markup = bodies.iter().any(|part| part.media_type == "text/html");

        let (mut text, mut markup, mut allowed) = (String::new(), String::new(), BODY_BYTES_MAX);
        for part in bodies {
            let data = &part.data[..part.data.len().min(allowed)];
            allowed -= data.len();
            self.notify_if(data.len() < part.data.len(), LONG_TEXT);
            let (decoded, is_certain) = charsets::decode(data, part.charset.as_deref());
            self.notify_if(!is_certain, UNKNOWN_CHARSET);

            if part.media_type == "text/html" {
                if !(part.is_alternative && has_plain) {
                    text += &html::to_text(&decoded, TEXT_BYTES_MAX);
                }
                markup += &decoded;
            } else {
                let plain = match part.flowed {
                    Some(deletes_space) => join_flowed_lines(&decoded, deletes_space),
                    None => decoded,
                };
                if has_markup && !(part.is_alternative && has_html) && !plain.trim().is_empty() {
                    markup.extend([
                        "<pre>",
                        &html::escape(prefix(&plain, TEXT_BYTES_MAX)),
                        "</pre>",
                    ]);
                }
                if !plain.trim().is_empty() {
                    text.extend([&plain, "\n"]);
                }
            }
        }

        let text = without_controls(text.trim_end());
        self.notify_if(text.len() > TEXT_BYTES_MAX, LONG_TEXT);
        self.text = prefix(text.trim_start_matches('\n'), TEXT_BYTES_MAX).to_owned();
        if !has_markup {
            return Vec::new();
        }

        let sanitised = html::sanitise(&markup);
        self.notify_if(sanitised.html.is_none(), LARGE_HTML);
        self.notify_if(sanitised.had_remote_images, REMOTE_IMAGES);
        self.html = without_controls(&sanitised.html.unwrap_or_default());
        let urls = sanitised.embedded_images.iter().enumerate();
        let images =
            Vec::from_iter(urls.filter_map(|(at, url)| special_parts::embedded_image(at, url)));
        self.notify_if(images.len() < sanitised.embedded_images.len(), UNREADABLE_IMAGE);
        images
    }

    fn add_attachments(&mut self, files: Vec<Part<'_>>, is_last_cut: bool) {
        let (file_count, mut allowed, mut omitted) = (files.len(), ATTACHMENT_BYTES_MAX, 0);
        for (index, file) in files.into_iter().enumerate() {
            let name = file_name(&file, index + 1);
            let is_cut = is_last_cut && index + 1 == file_count;
            if !is_cut && file.data.len() <= allowed && self.attachments.len() < ATTACHMENTS_MAX {
                allowed -= file.data.len();
                self.attachments.push(Attachment {
                    name,
                    content_type: valid_media_type(&file.media_type).to_owned(),
                    content_id: file.content_id.filter(|id| is_message_id(id)).unwrap_or_default(),
                    data: file.data.into_owned(),
                });
                continue;
            }
            omitted += 1;
            if omitted <= NAMED_OMISSIONS_MAX {
                self.notices.push(format!(
                    "The attachment {name} is only in the mailbox, because the limit is \
                     {ATTACHMENTS_MAX} attachments with {} MB in total.",
                    ATTACHMENT_BYTES_MAX >> 20
                ));
            }
        }
        if omitted > NAMED_OMISSIONS_MAX {
            let further = omitted - NAMED_OMISSIONS_MAX;
            self.notices
                .push(format!("Further attachments that are only in the mailbox: {further}."));
        }
    }

    fn notify_if(&mut self, condition: bool, notice: &str) {
        if condition && !self.notices.iter().any(|it| it == notice) {
            self.notices.push(notice.to_owned());
        }
    }
}

/// Returns the valid addresses of a header in lower case, each with its display name.
fn mailboxes(list: Option<AddressList<'_>>) -> impl Iterator<Item = (String, String)> {
    list.into_iter().flat_map(|list| list.mailboxes()).filter_map(|mailbox| {
        // Some programs write a name and an address without angle brackets.
        let mut words = mailbox.address().or(mailbox.name())?.split_whitespace();
        let address = words.find(|word| word.contains('@') && !word.contains('"'))?.to_lowercase();
        let is_valid = address.len() <= NAME_BYTES_MAX
            && !address.contains(char::is_control)
            && address.parse::<lettre::Address>().is_ok();
        is_valid.then(|| (address, one_line(mailbox.name().unwrap_or_default(), NAME_BYTES_MAX)))
    })
}

/// Returns whether a text can stand between the angle brackets of a message ID.
pub(crate) fn is_message_id(id: &str) -> bool {
    (1..=NAME_BYTES_MAX).contains(&id.len())
        && id.bytes().all(|byte| byte.is_ascii_graphic() && !b"<>".contains(&byte))
}

fn is_body(part: &Part<'_>) -> bool {
    matches!(part.media_type.as_str(), "text/plain" | "text/html")
        && !part.is_attachment
        && (part.file_name.is_none() || part.is_alternative)
}

fn file_name(file: &Part<'_>, number: usize) -> String {
    let path = file.file_name.as_deref().unwrap_or_default();
    let name = one_line(path.rsplit(['/', '\\']).next().unwrap_or_default(), NAME_BYTES_MAX);
    if !name.trim_matches('.').is_empty() {
        return name;
    }
    let extension = match file.media_type.split_once('/').unwrap_or_default() {
        ("image", format @ ("gif" | "jpeg" | "png" | "webp")) => format,
        ("message", "rfc822" | "global") => "eml",
        ("text", "calendar") => "ics",
        ("application", "pdf") => "pdf",
        ("text" | "message" | "multipart", _) => "txt",
        _ => "bin",
    };
    format!("attachment-{number}.{extension}")
}

fn valid_media_type(media_type: &str) -> &str {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"/.+-_".contains(&byte);
    let is_valid = media_type.len() <= 100 && media_type.bytes().all(is_allowed);
    if is_valid { media_type } else { "application/octet-stream" }
}

/// Joins the lines that the sender's client has wrapped (RFC 3676).
fn join_flowed_lines(text: &str, deletes_space: bool) -> String {
    let (mut joined, mut open_depth) = (String::new(), None);
    for line in text.lines() {
        let content = line.trim_start_matches('>');
        let (marks, content) = line.split_at(line.len() - content.len());
        let content = content.strip_prefix(' ').unwrap_or(content);
        if open_depth != Some(marks.len()) {
            joined.extend(["\n", marks, if marks.is_empty() { "" } else { " " }]);
        }
        let is_wrapped = content.ends_with(' ') && content != "-- ";
        joined += &content[..content.len() - usize::from(is_wrapped && deletes_space)];
        open_depth = is_wrapped.then_some(marks.len());
    }
    joined
}

fn without_controls(text: &str) -> String {
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    text.chars()
        .filter(|c| matches!(c, '\n' | '\t') || !c.is_control() && *c != '\u{feff}')
        .collect()
}
