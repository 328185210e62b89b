//! Tests the speech settings of `ask` steps, and the Category document.

use api_types::v1::{Question, document, flow_step};

use super::{check_text, file};
use crate::{DocumentStore, limits, to_yaml};

const CONFIG: &str = r#"
--- { kind: Queue, name: billing }
--- { kind: Queue, name: support }
--- { kind: Prompt, name: how-can-we-help, text: "How can we help?" }
--- { kind: Prompt, name: really, text: { en: "Do you want to cancel?" } }
---
kind: Flow
name: menu
steps:
  - { ask: welcome, keep: account, digits: 6, speech: true }
  - ask: welcome
    intents: { yes: { jump: last }, no: hang-up }
  - ask: how-can-we-help
    intents:
      billing: { phrases: [billing, invoice, "question about my bill"], queue: billing }
      support: { phrases: [support, broken, "does not work"], queue: support }
      cancel: { phrases: cancel, voicemail: { queue: billing }, confirm-prompt: really, always-confirm: true }
    keys: { 1: { queue: billing }, 2: { queue: support } }
    otherwise: hang-up
  - { label: last, ask: goodbye, csat: 5, speech: true }
--- { kind: Category, name: churn, phrases: [terminate, "too expensive"], exclude: order, speaker: customer, queues: support }
--- { kind: Centre, name: main, transcription: voicemail }
"#;

fn questions(documents: &[api_types::v1::Document]) -> Vec<&Question> {
    let steps = documents.iter().flat_map(|document| match &document.kind {
        Some(document::Kind::Flow(flow)) => flow.steps.as_slice(),
        _ => &[],
    });
    steps
        .filter_map(|step| match &step.kind {
            Some(flow_step::Kind::Ask(question)) => Some(question),
            _ => None,
        })
        .collect()
}

#[test]
fn speech_settings_are_parsed_and_printed() {
    let documents = check_text(&[], CONFIG).expect("the documents are valid").upserts;
    let [account, yes_or_no, menu, score] = questions(&documents)[..] else { panic!("4 steps") };
    assert!(account.speech && score.speech && !menu.speech);
    let names: Vec<_> = yes_or_no.intents.iter().map(|intent| intent.name.as_str()).collect();
    assert_eq!(names, ["no", "yes"]);
    assert_eq!(menu.intents[0].phrases, ["billing", "invoice", "question about my bill"]);
    let cancel = &menu.intents[1];
    assert_eq!((cancel.confirm_prompt.as_str(), cancel.always_confirm), ("really", true));
    let again = check_text(&documents, &to_yaml(&documents)).expect("the printed YAML is valid");
    assert_eq!(again.upserts, []);
}

#[test]
fn speech_settings_need_cluster_version_14() {
    let errors = crate::check(&DocumentStore::default(), 13, &[file("f", CONFIG)]);
    let errors = errors.expect_err("the fields are too new");
    for field in ["steps[0].ask", "steps[2].ask", "kind", "transcription"] {
        let is_reported = errors.iter().any(|error| {
            error.field == field && error.message.contains("requires cluster version 14")
        });
        assert!(is_reported, "{field}: {errors:?}");
    }
}

#[test]
fn invalid_speech_settings_get_one_error_that_names_the_cause() {
    let long = format!("phrases: {}", "x".repeat(limits::PHRASE_CHARS_MAX + 1));
    for (valid, invalid, expected) in [
        ("digits: 6,", "digits: 6, secret: true,", "speech cannot be combined with secret"),
        ("csat: 5,", "keys: { 1: hang-up },", "steps[3].speech: the field has no effect"),
        ("csat: 5,", "csat: 5, intents: { no: hang-up },", "cannot be combined with keep or csat"),
        ("{ yes: { jump: last }, no: hang-up }", "{}", "the mapping has no intents"),
        ("no: hang-up", "maybe: hang-up", "intents.maybe: the intent has no phrases"),
        ("no: hang-up", "no: { phrases: never }", "intents.no: the intent has no action"),
        ("jump: last", "jump: last, always-confirm: true", "always-confirm needs a prompt"),
        ("jump: last", "jump: last, queue: billing", "expected one action, found 2"),
        ("jump: last", "jump: nowhere", "no step has the label \"nowhere\""),
        ("jump: last", "queue: nobody", "intents.yes.queue: queue \"nobody\" does not exist"),
        ("broken", "Invoice!", "\"Invoice!\" is already a phrase of intent billing"),
        ("broken", "'?'", "\"?\" is not a valid phrase"),
        ("phrases: cancel", &long, "is not a valid phrase"),
        ("cancel: {", "\"a b\": {", "\"a b\" is not a valid intent name"),
        ("always-confirm", "confirm", "intents.cancel.confirm: unknown field"),
        ("prompt: really", "prompt: other", "confirm-prompt: prompt \"other\" does not exist"),
        ("steps:", "steps:\n  - set: { language: de }", "for the language de"),
        ("phrases: [terminate, \"too expensive\"], ", "", "needs at least one phrase"),
        ("terminate", "'...'", "\"...\" contains no word"),
        ("exclude: order", "exclude: Terminate", "\"Terminate\" is also in `phrases`"),
        ("queues: support", "queues: nobody", "churn: queues: queue \"nobody\" does not exist"),
    ] {
        let config = CONFIG.replace("\"How can we help?\"", "{ en: Hello, de: Hallo }");
        let error = check_text(&[], &config.replace(valid, invalid)).expect_err(expected);
        assert!(error.contains(expected) && error.lines().count() == 1, "{expected}: {error}");
    }
}

#[test]
fn intents_and_phrases_are_limited() {
    let check = |intents: usize, phrases: usize| {
        let intent = |index| {
            let phrases: Vec<_> = (0..phrases).map(|it| format!("word {index} {it}")).collect();
            format!("i{index}: {{ phrases: [{}], hang-up: true }}", phrases.join(", "))
        };
        let intents = (0..intents).map(intent).collect::<Vec<_>>().join(", ");
        let step = format!("{{ ask: welcome, intents: {{ {intents} }} }}");
        check_text(&[], &format!("{{ kind: Flow, name: f, steps: [{step}] }}")).err()
    };
    let (intents, phrases) = (limits::SPEECH_INTENTS_MAX, limits::INTENT_PHRASES_MAX);
    assert_eq!(check(intents, limits::STEP_PHRASES_MAX / intents), None);
    assert_eq!(check(1, phrases), None);
    assert!(check(intents + 1, 1).is_some_and(|error| error.contains("steps[0].intents: ")));
    assert!(check(1, phrases + 1).is_some_and(|error| error.contains("i0.phrases: ")));
    assert!(check(intents, phrases).is_some_and(|error| error.contains("all intents together")));
}

fn menu_with(settings: &str) -> String {
    let step = format!(
        "{{ ask: welcome, intents: {{ a: {{ phrases: bill, hang-up: true }} }}, {settings} }}"
    );
    format!("{{ kind: Flow, name: f, steps: [{step}] }}")
}

#[test]
fn invalid_menu_settings_get_one_error_that_names_the_cause() {
    let examples = |count: usize, letters: usize| {
        let examples: Vec<_> =
            (0..count).map(|it| format!("{it}{}", "я".repeat(letters))).collect();
        format!("out-of-scope: [{}]", examples.join(", "))
    };
    let keys_only =
        "{ kind: Flow, name: f, steps: [{ ask: welcome, keys: { 1: hang-up }, route-margin: 5 }] }";
    for (flow, expected) in [
        (menu_with("out-of-scope: Bill!"), "is already a phrase of intent a"),
        (menu_with("out-of-scope: [pizza, Pizza]"), "is already a phrase of out-of-scope"),
        (menu_with("route-threshold: 101"), "route-threshold: "),
        (
            menu_with("confirm-threshold: 61, route-threshold: 60"),
            "61 is above the route-threshold",
        ),
        (menu_with(&examples(limits::OUT_OF_SCOPE_MAX + 1, 1)), "out-of-scope: "),
        (menu_with(&examples(150, 450)), "at most 128 KiB"),
        (keys_only.to_owned(), "route-margin: the field has no effect"),
    ] {
        let error = check_text(&[], &flow).expect_err(expected);
        assert!(error.contains(expected) && error.lines().count() == 1, "{expected}: {error}");
    }
    assert_eq!(
        check_text(&[], &menu_with("confirm-threshold: 70, out-of-scope: pizza")).err(),
        None
    );
}

#[test]
fn example_sentences_and_menu_settings_need_cluster_version_15() {
    let long = menu_with("tries: 2").replace("bill", &"x".repeat(65));
    for flow in [long, menu_with("out-of-scope: pizza"), menu_with("route-margin: 5")] {
        let check = |version| crate::check(&DocumentStore::default(), version, &[file("f", &flow)]);
        let errors = check(14).expect_err(&flow);
        assert!(errors[0].message.contains("requires cluster version 15"), "{errors:?}");
        assert!(check(15).is_ok(), "{flow}");
    }
}

#[test]
fn intent_counts_as_the_exit_of_a_loop() {
    let flow = |action: &str| {
        let step = format!("label: top, ask: welcome, intents: {{ no: {action} }}");
        let steps = format!("[{{ {step}, otherwise: {{ jump: top }} }}]");
        check_text(&[], &format!("{{ kind: Flow, name: f, steps: {steps} }}")).err()
    };
    assert_eq!(flow("hang-up"), None);
    assert!(flow("{ jump: top }").is_some_and(|error| error.contains("loops forever")));
}

#[test]
fn sampling_rule_refers_to_categories() {
    let rule = |category: &str| {
        format!(
            "{CONFIG}--- {{ kind: Agent, name: lead, role: supervisor }}\n\
             --- {{ kind: EvaluationForm, name: f, sections: [{{ name: s, questions: [{{ name: q }}] }}] }}\n\
             --- {{ kind: SamplingRule, name: r, form: f, evaluators: lead, percent: 5, categories: {category} }}"
        )
    };
    assert_eq!(check_text(&[], &rule("churn")).err(), None);
    let error = check_text(&[], &rule("other")).expect_err("the category is missing");
    assert!(error.contains("r: categories: category \"other\" does not exist"), "{error}");
}
