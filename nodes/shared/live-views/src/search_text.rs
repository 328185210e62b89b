//! Makes searches ignore case and accents. `ui/search-text.ts` does the same in the browser.

use unicode_normalization::UnicodeNormalization as _;

/// Returns a text in lower case and without accents, so that `muller` finds Müller. Apply it to both
/// the search and the text that is searched.
#[must_use]
pub fn fold_for_search(text: &str) -> String {
    let lowercase = text.to_lowercase();
    if lowercase.is_ascii() {
        return lowercase;
    }
    let mut folded = String::with_capacity(lowercase.len());
    for letter in lowercase.nfd() {
        match letter {
            // Only these combining marks are accents. Those of other scripts can be vowels.
            '\u{300}'..='\u{36f}' => {}
            // Unicode does not decompose the following letters.
            'ß' => folded.push_str("ss"),
            'æ' => folded.push_str("ae"),
            'œ' => folded.push_str("oe"),
            'đ' => folded.push('d'),
            'ı' => folded.push('i'),
            'ł' => folded.push('l'),
            'ø' => folded.push('o'),
            other => folded.push(other),
        }
    }
    folded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn case_and_accents_are_ignored() {
        assert_eq!(
            fold_for_search("Jürgen Groß, Émile García, İpek Yılmaz, Søren Łoś, Пётр, कुमार"),
            "jurgen gross, emile garcia, ipek yilmaz, soren los, петр, कुमार"
        );
    }
}
