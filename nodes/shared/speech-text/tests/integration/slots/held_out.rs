//! Runs the model-labelled answers on which the parsers were not tuned.
//! docs/guides/ivr/speech-slots.md publishes the result of their first run.

use core_types::v1::{GrammarIntent, SlotType, SpeechGrammar};

const ANSWERS: &str = include_str!("../../slots/held-out.tsv");

#[test]
fn spanish_held_out_answers_have_their_values() {
    super::check_labelled_answers(include_str!("../../slots/held-out-es.txt"));
}

#[test]
fn held_out_answers_have_their_values() {
    let mut failures = Vec::new();
    for row in ANSWERS.lines().skip(1) {
        let cells: Vec<&str> = row.split('\t').collect();
        let [language, name, today, text, expected, choices] = cells[..] else { panic!("{row}") };
        let slot_type = SlotType::from_str_name(&format!("SLOT_TYPE_{}", name.to_uppercase()));
        let choice =
            |value: &str| GrammarIntent { name: value.to_owned(), phrases: vec![value.to_owned()] };
        let grammar = SpeechGrammar {
            language: language.to_owned(),
            slot_type: slot_type.expect("the type exists").into(),
            today: today.to_owned(),
            intents: choices.split_terminator('|').map(choice).collect(),
            accepts_commands: true,
            ..SpeechGrammar::default()
        };

        let result = speech_text::interpret(&grammar, text);
        let actual = result.value + &result.intent;
        if actual != expected {
            failures.push(format!("{text:?} gives {actual:?}, not {expected:?}"));
        }
    }
    assert_eq!(ANSWERS.lines().count(), 201);
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
