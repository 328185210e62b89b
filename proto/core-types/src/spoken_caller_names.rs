//! Validates caller names for text-to-speech.

/// The maximum length of a name that is spoken by text-to-speech.
pub const SPOKEN_NAME_CHARS_MAX: usize = 64;

/// Returns whether a name is suitable for a spoken greeting: one short line that contains a letter.
#[must_use]
pub fn is_speakable_name(text: &str) -> bool {
    text.chars().count() <= SPOKEN_NAME_CHARS_MAX
        && text.chars().any(char::is_alphabetic)
        && !text.chars().any(char::is_control)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn speakable_name_is_short_and_contains_a_letter() {
        for name in ["Ada", "Анна O'Neil", "Büro & Söhne", "$(date)", &"ä".repeat(64)] {
            assert!(is_speakable_name(name), "{name}");
        }
        for other in ["", " ", "+493012345", "Ada\nLovelace", "Ada\u{7f}", &"ä".repeat(65)] {
            assert!(!is_speakable_name(other), "{other}");
        }
    }
}
