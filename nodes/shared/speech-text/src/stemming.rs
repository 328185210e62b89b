//! Reduces the grammatical forms of a word to one stem.
//!
//! The search index stores these stems. After a change to the rules, searches miss the affected
//! words in older transcripts.

use frostem::{Algorithm, Stemmer};

use crate::language::Language;

/// Returns the stem of a normalised word.
pub(crate) fn stem(word: &str, language: Language) -> String {
    let stem = match language {
        Language::English => snowball(Algorithm::English, english_base_form(word)),
        Language::German => german_stem(word),
        Language::Russian => russian_stem(word),
        Language::French | Language::Spanish | Language::Listed(_) | Language::Other => {
            String::new()
        }
    };
    if stem.is_empty() { word.to_owned() } else { stem }
}

fn snowball(algorithm: Algorithm, word: &str) -> String {
    Stemmer::new(algorithm).stem(word).into_owned()
}

/// Snowball does not know irregular verbs. These are frequent in service calls.
fn english_base_form(word: &str) -> &str {
    match word {
        "does" | "did" => "do",
        "paid" => "pay",
        "broke" => "broken",
        "bought" => "buy",
        "lost" => "lose",
        "sent" => "send",
        "stole" | "stolen" => "steal",
        "forgot" | "forgotten" => "forget",
        "spoke" | "spoken" => "speak",
        _ => word,
    }
}

/// Snowball keeps the affixes of "kündigt" and "gekündigt", which this function also removes.
fn german_stem(word: &str) -> String {
    let stem = snowball(Algorithm::German, word);
    let mut stem = stem.as_str();
    if let Some(verb) = stem.strip_suffix('t')
        && verb.len() >= 4
        && !verb.ends_with(['a', 'e', 'i', 'o', 'u'])
    {
        stem = verb.strip_prefix("ge").filter(|rest| rest.len() >= 4).unwrap_or(verb);
    }
    stem.strip_suffix("er").filter(|rest| rest.len() >= 4).unwrap_or(stem).to_owned()
}

/// Snowball mistakes the endings of "отмена" and "кредит" for verb endings, but not those of
/// "отмену" and "кредита". This function gives all forms of such nouns the same stem.
fn russian_stem(word: &str) -> String {
    let stem = snowball(Algorithm::Russian, word);
    if stem.chars().count() <= 3 && word.strip_prefix(&stem).is_some_and(|s| s.starts_with("ен"))
    {
        return stem + "ен";
    }
    stem.strip_suffix("ит").filter(|rest| rest.chars().count() >= 3).unwrap_or(&stem).to_owned()
}
