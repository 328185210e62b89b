//! The names and texts of the built-in voice's clips in each language, from `voices/*.txt`.

use std::collections::HashMap;
use std::sync::LazyLock;

use crate::Language;
use crate::language::PerLanguage;

type ClipTexts = HashMap<&'static str, &'static str>;

static CATALOGUES: LazyLock<PerLanguage<ClipTexts>> =
    LazyLock::new(|| PerLanguage::new(|language| parse(language.clip_texts_file())));

/// Parses a catalogue with one `name: text` entry per line. Lines that start with `#` are comments.
fn parse(text: &'static str) -> ClipTexts {
    text.lines()
        .filter(|line| !line.starts_with('#'))
        .filter_map(|line| line.split_once(": "))
        .collect()
}

/// Returns the text of a clip, or `None` if the language has no such clip.
pub fn clip_text(language: Language, name: &str) -> Option<&'static str> {
    CATALOGUES.get(language).get(canonical_name(name).as_str()).copied()
}

/// Returns the sorted names of all clips of a language.
pub fn names(language: Language) -> Vec<&'static str> {
    let mut names: Vec<_> = CATALOGUES.get(language).keys().copied().collect();
    names.sort_unstable();
    names
}

/// Resolves an alias to the name under which a voice clip is stored: `digit-7` becomes `number-7`.
/// Other names are unchanged.
pub(crate) fn canonical_name(name: &str) -> String {
    name.strip_prefix("digit-").map_or_else(|| name.to_owned(), |digit| format!("number-{digit}"))
}
