//! Validates and compares login names, such as `Anna.Berg@example.com`.

/// The maximum length of a login name in characters, which is enough for any e-mail address.
const CHARS_MAX: usize = 256;

/// Checks the syntax of a login name.
///
/// # Errors
///
/// Returns what is wrong with it, as a predicate such as "is empty".
pub fn check_login_name(login_name: &str) -> Result<(), String> {
    if login_name.is_empty() {
        Err("is empty".to_owned())
    } else if login_name.chars().count() > CHARS_MAX {
        Err(format!("is longer than {CHARS_MAX} characters"))
    } else if login_name.trim() != login_name {
        Err("starts or ends with a space".to_owned())
    } else if login_name.contains(char::is_control) {
        Err("contains a control character".to_owned())
    } else {
        Ok(())
    }
}

/// Returns the form in which login names are compared, which ignores case.
///
/// A letter is lowercased only if uppercasing gives it back. The Kelvin sign, for example, lowercases
/// to `k`, which would let one account at an identity provider log in as another.
#[must_use]
pub fn fold_login_name(login_name: &str) -> String {
    let fold = |letter: char| {
        let lower = letter.to_lowercase().next().unwrap_or(letter);
        if lower.to_uppercase().eq([letter]) { lower } else { letter }
    };
    login_name.chars().map(fold).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn case_is_ignored_but_lookalike_letters_stay_distinct() {
        assert_eq!(fold_login_name("JÜRGEN.Иванов@Example.COM"), "jürgen.иванов@example.com");
        assert_ne!(fold_login_name("mi\u{212a}e"), "mike");
        assert_ne!(fold_login_name("m\u{130}ke"), "mike");
    }

    #[test]
    fn guest_accounts_are_valid_and_malformed_names_are_not() {
        for valid in ["o'neil+1_gmail.com#EXT#@corp.example", "CORP\\anna", "Anna Berg"] {
            assert_eq!(check_login_name(valid), Ok(()));
        }
        for invalid in ["", " anna", "an\nna", &"a".repeat(CHARS_MAX + 1)] {
            assert!(check_login_name(invalid).is_err(), "{invalid:?}");
        }
    }
}
