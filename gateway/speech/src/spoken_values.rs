//! Converts numbers, times and money into a sequence of built-in voice clips, or into text.
//!
//! The output never starts with a preposition, because the prompt that is played before it supplies
//! one: "closed until" + "June third", or "geschlossen bis zum" + "dritten Juni".

mod phrase_builder;

use std::sync::LazyLock;

pub use ::spoken_values::{Locale, SpokenValue, VALUE_CHARS_MAX, ValueError};

use crate::grammar::Grammar;
use crate::language::PerLanguage;
use crate::{Language, clip_catalogue, grammar_parser};
use phrase_builder::PhraseBuilder;

/// The build script has already refused any grammar that does not parse.
static GRAMMARS: LazyLock<PerLanguage<Grammar<'static>>> = LazyLock::new(|| {
    PerLanguage::new(|language| grammar_parser::parse(language.grammar_file()).unwrap_or_default())
});

/// Returns the names of the clips that speak a value, in order. The built-in voice has all of them.
/// If a rule of the language's grammar fails, there are none, because the rest would be a different
/// value.
pub fn to_clip_names(value: &SpokenValue, language: Language) -> Vec<String> {
    PhraseBuilder::speak(GRAMMARS.get(language), value).unwrap_or_default()
}

/// Returns a value written out in words, for TTS engines.
pub fn to_text(value: &SpokenValue, language: Language) -> String {
    let clips = to_clip_names(value, language);
    let mut text = String::new();
    for (index, name) in clips.iter().enumerate() {
        text += clip_catalogue::clip_text(language, name).unwrap_or(name);
        let Some(next) = clips.get(index + 1) else { break };
        text.push(' ');

        let mut spellings = GRAMMARS.get(language).spellings.iter();
        let spelling =
            spellings.find(|it| text.ends_with(it.ending) && it.applies_between(name, next));
        if let Some(spelling) = spelling {
            text.replace_range(text.len() - spelling.ending.len().., spelling.replacement);
        }
    }
    text
}
