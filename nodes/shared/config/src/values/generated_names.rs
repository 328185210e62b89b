//! Derives the names of documents from titles in any script.

use any_ascii::any_ascii;
use unicode_normalization::UnicodeNormalization as _;

use crate::limits::NAME_CHARS_MAX;

/// Maximum length of a generated login or resource name. Eight characters are reserved for the
/// numeric suffix that makes duplicate names unique.
const CHARS_MAX: usize = NAME_CHARS_MAX - 8;

/// Converts text to a slug, so that `Jürgen Groß` becomes `juergen-gross`.
#[must_use]
pub fn slug(text: &str) -> String {
    let mut ascii = comparable(text);
    if !ascii.is_ascii() {
        ascii = any_ascii(&ascii.replace('ä', "ae").replace('ö', "oe").replace('ü', "ue"));
    }
    let mut slug = String::new();
    for letter in ascii.chars().map(|letter| letter.to_ascii_lowercase()) {
        match letter {
            '\'' | '`' | '"' => {}
            _ if letter.is_ascii_alphanumeric() => slug.push(letter),
            _ if !slug.is_empty() && !slug.ends_with('-') => slug.push('-'),
            _ => {}
        }
    }
    slug.truncate(CHARS_MAX);
    slug.trim_end_matches('-').to_owned()
}

/// Returns the form in which two titles are compared, which ignores case, spacing and the way that
/// accents are encoded.
#[must_use]
pub fn comparable(title: &str) -> String {
    let words = title.split_whitespace().collect::<Vec<_>>().join(" ");
    if words.is_ascii() { words.to_ascii_lowercase() } else { words.to_lowercase().nfc().collect() }
}
