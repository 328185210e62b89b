//! Tests the crate through its public interface.

mod dialogue;
mod digits;
mod intents;
mod meaning;
mod properties;
mod redaction;
mod search;
mod slots;

use core_types::v1::{GrammarIntent, RecognitionOutcome, SpeechGrammar};

fn grammar(language: &str, intents: &[(&str, &[&str])]) -> SpeechGrammar {
    let intent = |(name, phrases): &(&str, &[&str])| GrammarIntent {
        name: (*name).to_owned(),
        phrases: phrases.iter().map(|phrase| (*phrase).to_owned()).collect(),
    };
    let intents = intents.iter().map(intent).collect();
    SpeechGrammar { language: language.to_owned(), intents, ..SpeechGrammar::default() }
}

fn digits_grammar(language: &str, digits_min: u32, digits_max: u32) -> SpeechGrammar {
    SpeechGrammar { digits_min, digits_max, ..grammar(language, &[]) }
}

/// Returns the intent, digits or value of a match, `ANSWER?ALTERNATIVE` for an uncertain one,
/// `!COMMAND` for a command, `-` for no match and `silence` for no speech.
fn summary(grammar: &SpeechGrammar, text: &str) -> String {
    let result = speech_text::interpret(grammar, text);
    let answer = format!("{}{}{}", result.intent, result.digits, result.value);
    match result.outcome() {
        RecognitionOutcome::Match if result.command != 0 => format!("!{}", result.command().word()),
        RecognitionOutcome::Match => answer,
        RecognitionOutcome::Uncertain => format!("{answer}?{}", result.alternative),
        RecognitionOutcome::NoMatch => "-".to_owned(),
        RecognitionOutcome::NoSpeech => "silence".to_owned(),
        other => format!("{other:?}"),
    }
}

/// Checks a table with one line of `EXPECTED: UTTERANCE | UTTERANCE` for each expected summary.
#[track_caller]
fn check(grammar: &SpeechGrammar, table: &str) {
    let mut failures = Vec::new();
    for line in table.lines() {
        let (expected, utterances) = line.trim().split_once(": ").expect("the line has a colon");
        for text in utterances.split(" | ") {
            let actual = summary(grammar, text);
            if actual != expected {
                failures.push(format!("{text:?} gives {actual}, not {expected}"));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
