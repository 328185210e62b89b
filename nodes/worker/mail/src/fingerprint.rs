//! The fingerprint by which an e-mail is recognised when it is read again.

use std::ops::Range;

use mail_parser::HeaderForm;
use sha2::{Digest as _, Sha256};

use crate::{
    Email,
    email::SUBJECT_BYTES_MAX,
    mime::{Headers, Part},
    one_line, prefix,
};

/// Hashes what the sender wrote, but nothing that a mail server changes when it stores or migrates
/// an e-mail. A `Message-ID` alone is not enough, because some programs always use the same one.
///
/// Stored messages are found by this value, so it must not change between releases.
pub(crate) fn fingerprint(email: &Email, headers: &Headers, parts: &[Part<'_>]) -> String {
    let date = headers.0.date().map(|date| date.to_timestamp()).unwrap_or_default();
    // Without an ID, only the delivery tells an e-mail from a later one with the same text.
    let delivery = headers.lower_case("Received").filter(|_| email.message_id.is_empty());
    let delivery: String = delivery.unwrap_or_default().split_whitespace().collect();
    let subject = headers.as_written("Subject").last().unwrap_or_default();
    let subject = one_line(&decode_word_by_word(&subject), SUBJECT_BYTES_MAX);

    let mut hash = Sha256::new();
    for field in [&email.from, &email.message_id, &subject, &date.to_string(), &delivery] {
        hash.update(field);
        hash.update("\n");
    }
    for part in parts {
        // Servers convert line breaks.
        part.data.split(u8::is_ascii_whitespace).for_each(|word| hash.update(word));
        hash.update("\n");
    }
    to_fingerprint(hash)
}

/// Returns the fingerprint of an e-mail that cannot be read.
pub(crate) fn fingerprint_of_bytes(bytes: &[u8]) -> String {
    to_fingerprint(Sha256::new_with_prefix(bytes))
}

fn to_fingerprint(hash: Sha256) -> String {
    hash.finalize().iter().take(16).map(|byte| format!("{byte:02x}")).collect()
}

/// Decodes each encoded word (RFC 2047) alone, and puts a space between it and adjacent text.
/// Stored fingerprints contain the subject in this form, which is not the one that agents see.
fn decode_word_by_word(mut rest: &str) -> String {
    let mut decoded = String::new();
    let mut follows_text = false;
    while !rest.is_empty() {
        let word = find_encoded_word(rest).unwrap_or(rest.len()..rest.len());
        let lines = rest[..word.start].lines().map(str::trim_ascii);
        for line in lines.filter(|line| !line.is_empty()) {
            decoded.extend([if decoded.is_empty() { "" } else { " " }, line]);
            follows_text = true;
        }
        let encoded = without_unpadded_end(&rest[word.clone()]);
        let parsed = HeaderForm::Text.parse(encoded.as_bytes());
        let separator = if std::mem::take(&mut follows_text) { " " } else { "" };
        decoded.extend([separator, parsed.value().as_text().unwrap_or_default()]);
        rest = &rest[word.end..];
    }
    decoded
}

fn find_encoded_word(text: &str) -> Option<Range<usize>> {
    let (start, data) = text.match_indices("=?").find_map(|(start, _)| {
        let (_charset, rest) = text[start + 2..].split_once('?')?;
        Some((start, rest.strip_prefix(['B', 'b', 'Q', 'q'])?.strip_prefix('?')?))
    })?;
    let (_, tail) = data.split_once("?=")?;
    Some(start..text.len() - tail.len())
}

/// Stored fingerprints lack the last bytes of a word in Base64 without padding.
fn without_unpadded_end(word: &str) -> String {
    match word.splitn(4, '?').collect::<Vec<_>>()[..] {
        [_, charset, "B" | "b", rest] => {
            let data = rest.strip_suffix("?=").unwrap_or(rest);
            format!("=?{charset}?B?{}?=", prefix(data, data.len() / 4 * 4))
        }
        _ => word.to_owned(),
    }
}
