//! Splits an e-mail into its MIME parts.
//!
//! `mail-parser` reads only the headers. An e-mail's fingerprint depends on how its parts are split,
//! so that must not change with the library's version.

use std::borrow::Cow;

use mail_parser::{Message, MessageParser};

use crate::{
    charsets,
    transfer_encodings::{decode_base64, decode_quoted_printable},
};

/// How deeply multiparts may be nested. A deeper one is kept whole, as an attachment.
const DEPTH_MAX: usize = 12;
/// The maximum number of parts, including the multiparts.
const PARTS_MAX: usize = 250;
/// How much of the headers of all parts is read.
const HEADER_BYTES_MAX: usize = 512 << 10;

/// The headers of an e-mail or a part.
pub(crate) struct Headers(pub(crate) Message<'static>);

/// A part that contains no other part.
pub(crate) struct Part<'a> {
    /// The media type in lower case.
    pub(crate) media_type: String,
    pub(crate) charset: Option<String>,
    /// For `format=flowed`, whether the space before a soft line break is deleted (RFC 3676).
    pub(crate) flowed: Option<bool>,
    pub(crate) file_name: Option<String>,
    pub(crate) content_id: Option<String>,
    pub(crate) is_attachment: bool,
    /// True within `multipart/alternative`, where the text and the HTML say the same.
    pub(crate) is_alternative: bool,
    pub(crate) data: Cow<'a, [u8]>,
}

/// The parts of an e-mail, in order.
#[derive(Default)]
pub(crate) struct MimeParts<'a> {
    pub(crate) parts: Vec<Part<'a>>,
    /// True if the structure or a transfer encoding is damaged.
    pub(crate) is_malformed: bool,
    /// True if a limit has left parts or headers unread.
    pub(crate) is_too_complex: bool,
    part_count: usize,
    header_bytes: usize,
}

impl Headers {
    /// Returns the value of a header in lower case, or `None` if the header is absent.
    pub(crate) fn lower_case(&self, name: &str) -> Option<String> {
        Some(self.as_written(name).next()?.trim().to_lowercase())
    }

    /// Returns the undecoded values of all headers with this name.
    pub(crate) fn as_written(&self, name: &str) -> impl Iterator<Item = Cow<'_, str>> {
        let headers = self.0.headers().iter().filter(|it| it.raw_name().eq_ignore_ascii_case(name));
        headers.map(|header| String::from_utf8_lossy(header.raw_value()))
    }

    /// Returns the media type in lower case.
    pub(crate) fn media_type(&self) -> Option<String> {
        let content_type = self.0.content_type()?;
        let subtype = content_type.subtype()?;
        Some(format!("{}/{}", content_type.ctype().trim(), subtype.trim()).to_ascii_lowercase())
    }

    pub(crate) fn parameter(&self, name: &str) -> Option<&str> {
        self.0.content_type()?.attribute(name)
    }
}

impl<'a> MimeParts<'a> {
    /// Returns the headers and the parts of an e-mail.
    pub(crate) fn read(email: &'a [u8]) -> (Headers, Self) {
        let mut email = email.strip_prefix(b"\xef\xbb\xbf").unwrap_or(email).trim_ascii_start();
        // An export from an mbox file begins with the envelope's sender.
        if email.starts_with(b"From ") && !email[5..].trim_ascii_start().starts_with(b":") {
            email = lines(email).next().map_or(email, |line| &email[line.len()..]);
        }

        let mut parts = Self::default();
        let (headers, body) = parts.split_headers(email);
        parts.add(&headers, body, "text/plain", 0, false);
        (headers, parts)
    }

    /// Returns the headers and the body. If the empty line between them is missing, the body begins
    /// with the first line that is no header.
    fn split_headers(&mut self, entity: &'a [u8]) -> (Headers, &'a [u8]) {
        let (mut offset, mut first_stray, mut body_start) = (0, None, None);
        for line in lines(entity) {
            if matches!(line, b"\n" | b"\r\n") {
                body_start = Some(offset + line.len());
                break;
            }
            if is_header(line) {
                // A stray line between headers is a badly folded value.
                first_stray = None;
            } else if offset == 0 || !line.starts_with(b" ") && !line.starts_with(b"\t") {
                first_stray = first_stray.or(Some(offset));
                if offset == 0 || line.starts_with(b"--") {
                    break;
                }
            }
            offset += line.len();
        }
        let end = first_stray.unwrap_or(offset);
        // The last header may be badly folded too, and then the empty line is where it belongs.
        let is_folded = body_start.is_some() && entity[..end].trim_ascii_end().ends_with(b";");
        let (end, body_start) = match first_stray.filter(|_| !is_folded) {
            Some(stray) => (stray, stray),
            None => (offset, body_start.unwrap_or(offset)),
        };
        self.is_malformed |= first_stray.is_some();

        let allowed = HEADER_BYTES_MAX.saturating_sub(self.header_bytes);
        self.is_too_complex |= end > allowed;
        self.header_bytes += end;
        let (mut text, _) = charsets::decode(&entity[..end.min(allowed)], None);
        text.push_str("\r\n\r\n");
        let parsed = MessageParser::default().parse_headers(&text).map(Message::into_owned);
        (Headers(parsed.unwrap_or_default()), &entity[body_start..])
    }

    fn add(
        &mut self,
        headers: &Headers,
        body: &'a [u8],
        default_type: &str,
        depth: usize,
        is_alternative: bool,
    ) {
        let mut media_type = headers.media_type().unwrap_or_else(|| default_type.to_owned());
        if let Some(subtype) = media_type.strip_prefix("multipart/") {
            let bodies = headers.parameter("boundary").map(|it| split_multipart(body, it));
            match bodies.filter(|bodies| !bodies.is_empty()) {
                Some(_) if depth >= DEPTH_MAX => self.is_too_complex = true,
                Some(bodies) => {
                    let is_alternative = is_alternative || subtype == "alternative";
                    let default_type =
                        if subtype == "digest" { "message/rfc822" } else { "text/plain" };
                    for entity in bodies {
                        self.part_count += 1;
                        if self.part_count > PARTS_MAX {
                            self.is_too_complex = true;
                            return;
                        }
                        let (headers, body) = self.split_headers(entity);
                        self.add(&headers, body, default_type, depth + 1, is_alternative);
                    }
                    return;
                }
                None => (self.is_malformed, media_type) = (true, "text/plain".to_owned()),
            }
        }

        let encoding = headers.lower_case("Content-Transfer-Encoding").unwrap_or_default();
        let data = if encoding.contains("base64") {
            let (data, is_valid) = decode_base64(body);
            self.is_malformed |= !is_valid;
            // Text that was never encoded has spaces between its words.
            let spaces = body.iter().filter(|byte| **byte == b' ').count();
            if !is_valid && spaces * 20 > body.len() { Cow::Borrowed(body) } else { data.into() }
        } else if encoding.contains("quoted") {
            decode_quoted_printable(body).into()
        } else {
            body.into()
        };
        let has =
            |name, value| headers.parameter(name).is_some_and(|it| it.eq_ignore_ascii_case(value));
        self.parts.push(Part {
            media_type,
            charset: headers.parameter("charset").map(str::to_owned),
            flowed: has("format", "flowed").then(|| has("delsp", "yes")),
            file_name: headers.0.attachment_name().map(str::to_owned),
            content_id: headers.0.root_part().content_id().map(str::to_owned),
            is_attachment: headers.0.content_disposition().is_some_and(|it| it.is_attachment()),
            is_alternative,
            data,
        });
    }
}

fn lines(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    bytes.split_inclusive(|byte| *byte == b'\n')
}

fn is_header(line: &[u8]) -> bool {
    let colon = line.iter().position(|byte| *byte == b':');
    let name = colon.map(|end| line[..end].trim_ascii_end()).unwrap_or_default();
    name.first().is_some_and(u8::is_ascii_alphanumeric) && name.iter().all(u8::is_ascii_graphic)
}

/// Returns the parts between the boundaries, and at most one more than `PARTS_MAX`. The last part
/// may lack its closing boundary.
fn split_multipart<'a>(body: &'a [u8], boundary: &str) -> Vec<&'a [u8]> {
    let (mut parts, mut start, mut offset) = (Vec::new(), None, 0);
    for line in lines(body) {
        let suffix = line.strip_prefix(b"--").and_then(|it| it.strip_prefix(boundary.as_bytes()));
        if let Some(suffix @ (b"" | b"--")) = suffix.map(<[u8]>::trim_ascii_end) {
            if let Some(start) = start {
                // The line break belongs to the boundary.
                let part: &[u8] = &body[start..offset];
                let part = part.strip_suffix(b"\n").unwrap_or(part);
                parts.push(part.strip_suffix(b"\r").unwrap_or(part));
            }
            if !suffix.is_empty() || parts.len() > PARTS_MAX {
                return parts;
            }
            start = Some(offset + line.len());
        }
        offset += line.len();
    }
    parts.extend(start.map(|start| &body[start..]));
    parts
}
