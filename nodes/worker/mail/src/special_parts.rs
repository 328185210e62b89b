//! The parts of an e-mail that an agent would not see as they are: images inside the HTML, invitations
//! and Outlook's own format.

use std::borrow::Cow;

use crate::{html::embedded_image_id, mime::Part, one_line, transfer_encodings::decode_base64};

/// How much of an invitation is searched for its summary.
const CALENDAR_BYTES_MAX: usize = 64 << 10;
const OUTLOOK_FORMAT: &str = "The sender used Outlook's rich text format, so their attachments and \
    perhaps their text are packed in winmail.dat. Open it with Outlook, or ask them to send the \
    e-mail as HTML.";

/// Turns the `data:` URL of an image into a file (RFC 2397). Returns `None` unless it is in Base64.
pub(crate) fn embedded_image(index: usize, url: &str) -> Option<Part<'static>> {
    let (header, content) = url.get("data:".len()..)?.split_once(',')?;
    let header = header.to_ascii_lowercase();
    let media_type = header.strip_suffix(";base64")?.split(';').next()?.trim().to_owned();
    let (data, _) = decode_base64(content.as_bytes());
    (!data.is_empty()).then(|| Part {
        media_type,
        charset: None,
        flowed: None,
        file_name: None,
        content_id: Some(embedded_image_id(index)),
        is_attachment: true,
        is_alternative: false,
        data: Cow::Owned(data),
    })
}

/// Returns a sentence that explains a file, if it needs one.
pub(crate) fn explanation(file: &Part<'_>) -> Option<String> {
    let is_named =
        |name: &str| file.file_name.as_ref().is_some_and(|it| it.eq_ignore_ascii_case(name));
    match file.media_type.as_str() {
        "text/calendar" | "application/ics" => Some(invitation(&file.data)),
        "application/ms-tnef" | "application/vnd.ms-tnef" => Some(OUTLOOK_FORMAT.to_owned()),
        "application/pkcs7-mime" | "application/x-pkcs7-mime" | "application/pgp-encrypted" => {
            Some(
                "The e-mail is encrypted or wrapped in a signature, so its text cannot be shown."
                    .to_owned(),
            )
        }
        _ => is_named("winmail.dat").then(|| OUTLOOK_FORMAT.to_owned()),
    }
}

/// Describes the first event of an iCalendar file (RFC 5545).
fn invitation(data: &[u8]) -> String {
    let text = String::from_utf8_lossy(&data[..data.len().min(CALENDAR_BYTES_MAX)]);
    let text = text.replace("\r\n", "\n").replace("\n ", "").replace("\n\t", "");
    let event = text.split_once("BEGIN:VEVENT").map_or("", |(_, event)| event);
    let property = |name: &str| {
        let lines = event.lines().filter_map(|line| line.strip_prefix(name));
        lines.filter(|rest| rest.starts_with([':', ';'])).find_map(|rest| rest.split_once(':'))
    };

    let summary = property("SUMMARY").map(|(_, value)| value.replace("\\n", " ").replace('\\', ""));
    let start = property("DTSTART").and_then(|(parameters, value)| {
        let date = format!("{}-{}-{}", value.get(..4)?, value.get(4..6)?, value.get(6..8)?);
        let Some((hour, minute)) = value.get(9..11).zip(value.get(11..13)) else {
            return Some(date);
        };
        let zone = parameters.split(';').find_map(|it| it.strip_prefix("TZID="));
        let zone = if value.ends_with('Z') { "UTC" } else { zone.unwrap_or_default() };
        Some(format!("{date} {hour}:{minute} {}", zone.trim_matches('"')))
    });
    let details: Vec<String> =
        [summary, start].iter().flatten().map(|it| one_line(it, 200)).collect();
    match details.is_empty() {
        true => "The e-mail has a calendar file.".to_owned(),
        false => format!("The e-mail has a calendar invitation: {}.", details.join(", ")),
    }
}
