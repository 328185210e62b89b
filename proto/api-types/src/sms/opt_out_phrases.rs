//! Recognises opt-outs in a person's own words (ADR 0094), with the lists of all languages at once.
//!
//! A reply is divided into clauses of lower-case words. It is a plain request if a clause is only
//! a stop word or has one of the `requests`, and nothing limits that request. Otherwise, any of
//! the `hints` sends it to the review list.

use std::sync::LazyLock;

use regex_lite::Regex;

use super::word_lists::{lines, replacements};
use crate::v1::SmsIntent;

/// Only the start of a longer reply is read, which bounds the time that matching takes.
const CHARS_MAX: usize = 1_600;

static PATTERNS: LazyLock<Patterns> = LazyLock::new(Patterns::compile);

struct Patterns {
    letters: Vec<(&'static str, &'static str)>,
    rewrites: Vec<(&'static str, &'static str)>,
    fillers: Regex,
    other_meanings: Regex,
    stop_clause: Regex,
    ambiguous_stop_clause: Regex,
    requests: Regex,
    limits: Regex,
    alternatives: Regex,
    hints: Regex,
}

struct Clause {
    /// The words with single spaces between them.
    words: String,
    is_question: bool,
}

/// Returns whether a reply is an opt-out, may be one, or is neither. A clause that is only one of the
/// `keywords` counts like STOP.
pub(super) fn classify(text: &str, keywords: &[String]) -> SmsIntent {
    let patterns = &*PATTERNS;
    let clauses = patterns.clauses(text);
    let keywords: Vec<String> = keywords.iter().map(|keyword| patterns.words(keyword)).collect();

    let is_request = |clause: &Clause| {
        let is_stop_word = patterns.stop_clause.is_match(&clause.words)
            || keywords.contains(&clause.words)
            || clauses.len() == 1 && patterns.ambiguous_stop_clause.is_match(&clause.words);
        is_stop_word && !clause.is_question || patterns.requests.is_match(&clause.words)
    };
    let requests: Vec<&Clause> = clauses.iter().filter(|clause| is_request(clause)).collect();
    let is_unlimited = requests.iter().any(|clause| !patterns.limits.is_match(&clause.words));
    let any_clause = |pattern: &Regex| clauses.iter().any(|clause| pattern.is_match(&clause.words));
    let has_keyword =
        |clause: &Clause| clause.words.split(' ').any(|word| keywords.iter().any(|it| it == word));

    if is_unlimited && !any_clause(&patterns.alternatives) {
        SmsIntent::OptOut
    } else if !requests.is_empty()
        || any_clause(&patterns.hints)
        || clauses.iter().any(has_keyword)
        || clauses.iter().any(|clause| patterns.ambiguous_stop_clause.is_match(&clause.words))
        || text.contains(['🛑', '🚫', '⛔', '🖕'])
    {
        SmsIntent::PossibleOptOut
    } else {
        SmsIntent::Unspecified
    }
}

impl Patterns {
    fn compile() -> Self {
        let any_of = |section: &str| lines(section).collect::<Vec<_>>().join("|");
        let compile = |mut pattern: String| {
            for section in ["messages", "contact", "list"] {
                pattern =
                    pattern.replace(&format!("{{{section}}}"), &format!("({})", any_of(section)));
            }
            Regex::new(&pattern.replace('(', "(?:")).expect("the built-in patterns are valid")
        };
        let anywhere = |section| compile(format!(r"\b({})\b", any_of(section)));
        let whole_clause =
            |words: &str| compile(format!("^({words})( ({words}|{}))*$", any_of("stop objects")));

        let stop_words = any_of("stop words");
        Self {
            letters: replacements("letters").collect(),
            rewrites: replacements("rewrites").collect(),
            fillers: anywhere("fillers"),
            other_meanings: anywhere("other meanings"),
            stop_clause: whole_clause(&stop_words),
            ambiguous_stop_clause: whole_clause(&format!(
                "{}|{stop_words}",
                any_of("ambiguous stop words")
            )),
            requests: anywhere("requests"),
            limits: anywhere("limits"),
            alternatives: anywhere("alternatives"),
            hints: anywhere("hints"),
        }
    }

    /// Returns the clauses that have more than fillers.
    fn clauses(&self, text: &str) -> Vec<Clause> {
        let text: String = text.chars().take(CHARS_MAX).collect();
        let text = text.replace(" - ", ",");
        let mut clauses = Vec::new();
        for part in text.split_inclusive(['.', '!', '?', ',', ';', ':', '\n', '(', ')', '–', '—'])
        {
            let clause = replace_all(self.words(part), &self.rewrites);
            let clause = self.words(&self.fillers.replace_all(&clause, " "));
            // The placeholder keeps the remaining words from forming a new phrase.
            let clause = self.other_meanings.replace_all(&clause, "_").into_owned();
            if !clause.is_empty() {
                clauses.push(Clause { words: clause, is_question: part.ends_with('?') });
            }
        }
        clauses
    }

    /// Returns the words of a text in lower case, without apostrophes and diacritics.
    fn words(&self, text: &str) -> String {
        let text: String = text.chars().flat_map(char::to_lowercase).collect();
        let text = replace_all(text.replace(['\'', '’', '`', '´'], ""), &self.letters);
        let words = text.split(|letter: char| !letter.is_alphanumeric());
        words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
    }
}

fn replace_all(text: String, replacements: &[(&str, &str)]) -> String {
    replacements.iter().fold(text, |text, (from, to)| text.replace(from, to))
}
