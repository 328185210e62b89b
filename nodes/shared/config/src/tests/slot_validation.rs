//! Tests the slot settings of `ask` steps, and a flow's `agent-request`.

use super::{check_text, file};
use crate::{DocumentStore, to_yaml};

const CONFIG: &str = r#"
--- { kind: Queue, name: support }
--- { kind: Prompt, name: large-ok, text: "A large one?" }
---
kind: Flow
name: book
agent-request: { jump: help }
steps:
  - { ask: welcome, keep: day, type: date, dates: future, keypad-prompt: use-keypad }
  - { ask: welcome, keep: time, type: time }
  - { ask: welcome, keep: amount, type: amount }
  - ask: welcome
    keep: size
    type: choice
    choices: [small, 12, "no", { value: Große Pizza, synonyms: [big], confirm-prompt: large-ok }]
  - { ask: welcome, keep: name, type: text }
  - { ask: welcome, keep: quantity, digits: 1-2, speech: true, always-confirm: true }
  - hang-up
  - { label: help, queue: support }
"#;

#[test]
fn slots_are_parsed_and_printed() {
    let documents = check_text(&[], CONFIG).expect("the documents are valid").upserts;
    let printed = to_yaml(&documents);
    for setting in ["agent-request:", "type: date", "dates: future", "value: ", "keypad-prompt"] {
        assert!(printed.contains(setting), "{setting}: {printed}");
    }
    assert_eq!(printed.matches("digits:").count(), 1, "{printed}");
    let again = check_text(&documents, &printed).expect("the printed YAML is valid");
    assert_eq!(again.upserts, []);
}

#[test]
fn slots_and_agent_requests_need_cluster_version_15() {
    for fields in [
        "steps: [{ ask: welcome, keep: day, type: date }]",
        "steps: [{ ask: welcome, csat: 5, speech: true, always-confirm: true }]",
        "agent-request: hang-up, steps: [{ say: welcome }]",
    ] {
        let flow = file("f", &format!("{{ kind: Flow, name: f, {fields} }}"));
        let errors = crate::check(&DocumentStore::default(), 14, &[flow]).expect_err(fields);
        assert!(errors[0].message.contains("requires cluster version 15"), "{errors:?}");
    }
}

#[test]
fn invalid_slot_settings_get_one_error_that_names_the_cause() {
    for (valid, invalid, expected) in [
        ("type: time", "type: clock", "steps[1].type: "),
        ("keep: time, ", "", "does not name the variable"),
        ("type: time", "type: time, digits: 4", "steps[1].digits: the field has no effect"),
        ("type: time", "type: time, secret: true", "a slot cannot be secret"),
        ("type: time", "type: time, dates: past", "the step collects no date"),
        ("type: time", "type: time, choices: [a, b]", "the step collects no choice"),
        ("type: time", "type: time, always-confirm: true", "steps[1].always-confirm: "),
        ("type: time", "type: choice", "the step has no choices"),
        ("type: time", "type: choice, choices: [a]", "at least two choices"),
        ("[big]", "[Small!]", "\"Small!\" is already a value or a synonym"),
        ("[small,", "['?',", "\"?\" is not a valid choice"),
        ("prompt: large-ok", "prompt: other", "choices[3].confirm-prompt: prompt \"other\""),
        ("dates: future", "earliest: tomorrow", "earliest: \"tomorrow\" is not a valid limit"),
        ("dates: future", "latest: today+1000d", "latest: \"today+1000d\" is not a valid limit"),
        ("dates: future", "latest: 2027-02-30", "latest: \"2027-02-30\" is not a valid limit"),
        ("dates: future", "earliest: today, latest: today-1y", "the step would accept no value"),
        ("dates: future", "day: other", "steps[0].day: the field has no effect"),
        ("prompt: use-keypad", "prompt: other", "keypad-prompt: prompt \"other\" does not exist"),
        ("speech: true, ", "", "steps[5].always-confirm: the field has no effect"),
        ("type: date, dates: future, ", "", "steps[0].keypad-prompt: the field has no effect"),
        ("jump: help", "jump: nowhere", "agent-request: no step has the label \"nowhere\""),
        ("jump: help", "queue: support", "steps[7]: the step is unreachable"),
    ] {
        let error = check_text(&[], &CONFIG.replace(valid, invalid)).expect_err(expected);
        assert!(error.contains(expected) && error.lines().count() == 1, "{expected}: {error}");
    }
}

#[test]
fn destination_of_an_agent_request_must_exist() {
    let flow = "{ kind: Flow, name: f, agent-request: { queue: q }, steps: [{ say: welcome }] }";
    let error = check_text(&[], flow).expect_err("the queue is missing");
    assert!(error.contains("agent-request.queue: queue \"q\" does not exist"), "{error}");
}
