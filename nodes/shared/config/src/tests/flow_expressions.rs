//! Tests the checks of expressions, tables, sub-flows and splits, and the warnings about flows.

use std::fmt::Write as _;

use api_types::v1::{ColumnType, Document, document::Kind};

use super::{check_text, file};
use crate::{DocumentStore, format_error};

const CENTRE: &str = "\
--- { kind: Queue, name: q }
--- { kind: Table, name: t, rows: { a: { queue: q, limit: 5 } } }
--- { kind: Flow, name: pin, steps: [{ ask: welcome, keep: pin, secret: true }, { ask: welcome, keep: amount }] }
";

fn flow(steps: &str) -> String {
    format!("--- {{ kind: Flow, name: f, steps: [{steps}] }}\n")
}

/// Returns an inbox that runs the flow `f`.
fn inbox(inbox_type: &str) -> String {
    format!(
        "--- {{ kind: Queue, name: c, channel: chat }}\n--- {{ kind: Inbox, name: i, type: {inbox_type}, route: {{ flow: f, queue: c }} }}\n"
    )
}

fn stored(text: &str) -> Vec<Document> {
    check_text(&[], text).unwrap_or_else(|errors| panic!("{errors}")).upserts
}

#[track_caller]
fn assert_refused(current: &[Document], text: &str, expected: &str) {
    let errors = check_text(current, text).err().unwrap_or_default();
    assert!(errors.contains(expected) && errors.lines().count() == 1, "{expected}: {errors:?}");
}

#[test]
fn mistakes_in_steps_are_named() {
    let centre = stored(CENTRE);
    let condition = |source: &str| format!("{{ when: {{ expr: \"{source}\" }}, queue: q }}");
    for (steps, expected) in [
        (condition("vars.amount > 5"), "steps[0].when.expr"),
        (condition("vars.amount"), "steps[0].when.expr"),
        (condition("vars.pin == '1'"), "which Flow pin collects as a secret"),
        (condition("queues.gone.open"), "\"gone\" does not exist"),
        (condition("schedules.gone.open"), "\"gone\" does not exist"),
        (condition("caller in tables.gone"), "\"gone\" does not exist"),
        (condition("tables.t[number].limt > 1"), "limt"),
        (condition("tables.t[number].queue > 1"), "steps[0].when.expr"),
        (condition(&"true && ".repeat(200)), "more than 1000 characters"),
        (condition(&format!("{}true{}", "!(".repeat(300), ")".repeat(300))), "steps[0].when.expr"),
        ("{ set: { data: { a: { expr: vars.pin } } } }".into(), "collects as a secret"),
        ("{ set: { priority: { expr: caller } } }".into(), "steps[0].set.priority.expr"),
        ("{ number: { expr: caller, allow: '030*' } }".into(), "is not in E.164 format"),
        ("{ sip: { expr: caller } }".into(), "an expression cannot be used here"),
        ("{ wait: 1s, otherwise: hang-up }".into(), "the step cannot fail"),
        ("{ split: [{ percent: 60, queue: q }, { percent: 50, queue: q }] }".into(), "110 percent"),
        ("{ split: [{ percent: 60, jump: gone }] }".into(), "gone"),
        ("{ call: gone }".into(), "\"gone\" does not exist"),
        ("{ call: f }".into(), "so it would recurse"),
        ("return, { queue: q }".into(), "steps[1]"),
        ("{ when: { switch: gone }, queue: q }".into(), "\"gone\" does not exist"),
        ("{ say: { text: 'Your PIN is {pin}' } }".into(), "cannot contain the secret variable pin"),
        ("{ say: 'Thanks for calling.' }".into(), "a sentence must be marked as text"),
        ("{ say: { text: { french: Bonjour } } }".into(), "is not a language code"),
        ("{ ask: welcome, keys: { 1: hang-up }, buttons: { 2: Sales } }".into(), "has no such key"),
        ("{ callback: { queue: q, at: soon } }".into(), "is not a time"),
        ("{ callback: { queue: q, number: { expr: caller } } }".into(), "has no `allow` list"),
        ("{ set: { data: { a: { expr: message.subject } } } }".into(), "variables are replicated"),
    ] {
        assert_refused(&centre, &flow(&steps), expected);
    }

    let queue = |rules: &str| format!("{{ kind: Queue, name: r, {rules} }}");
    assert_refused(
        &centre,
        &queue("leave: { when: { expr: \"caller == ''\" }, do: hang-up }"),
        "cannot read one call's data",
    );
    assert_refused(
        &centre,
        &queue("overflow: [{ after: 1s, do: { queue: { expr: caller } } }]"),
        "only a flow can compute",
    );
}

#[test]
fn sub_flows_cannot_recurse_or_nest_too_deeply() {
    let link = |from: usize, to: usize| {
        format!("--- {{ kind: Flow, name: f{from}, steps: [{{ call: f{to} }}] }}\n")
    };
    let chain: String = (0..8).map(|from| link(from, from + 1)).collect();
    let flows = stored(&format!("{chain}--- {{ kind: Flow, name: f8, steps: [return] }}"));

    assert_refused(&flows, &link(8, 0), "so it would recurse");
    assert_refused(&flows, &link(9, 0), "nested too deeply");
}

#[test]
fn columns_keep_the_spelling_of_their_cells() {
    let rows =
        "rows: { k: { a: 12, b: '+4930', c: '007', d: 1.10, e: true, f: 2.5 }, l: { a: -3 } }";
    let documents =
        stored(&format!("{{ kind: Table, name: t, columns: {{ f: decimal }}, {rows} }}"));
    let Some(Kind::Table(table)) = &documents[0].kind else { panic!("{documents:?}") };

    use ColumnType::{Boolean, Decimal, Integer, Text};
    let types: Vec<_> = table.columns.iter().map(|column| column.r#type()).collect();
    assert_eq!(types, [Integer, Text, Text, Text, Boolean, Decimal]);
    assert_eq!(table.rows[0].cells, ["12", "+4930", "007", "1.10", "true", "2.5"]);
}

#[test]
fn table_cannot_break_its_readers_or_exceed_its_limits() {
    let reader = flow("{ when: { expr: 'tables.t[number].limit > 1' }, queue: q }");
    let centre = stored(&format!("{CENTRE}{reader}"));
    let table = |fields: &str| format!("{{ kind: Table, name: t, {fields} }}");
    assert_refused(
        &centre,
        &table("rows: { a: { limit: many } }"),
        "this would break steps[0].when.expr of Flow f",
    );
    assert_refused(&centre, &table("rows: { a: { queue: q } }"), "this would break");
    assert_refused(
        &centre,
        &table("columns: { limit: integer }, rows: { a: { limit: '05' } }"),
        "column's type",
    );

    let filled = |count: usize, note: &str| {
        let mut rows = String::new();
        (0..count).for_each(|key| _ = write!(rows, "{key}: {{ limit: 1, note: {note} }}, "));
        table(&format!("rows: {{ {rows} }}"))
    };
    assert_eq!(check_text(&centre, &filled(10_000, &"a".repeat(99))).err(), None);
    assert_refused(&[], &filled(10_001, "a"), "10000");
    assert_refused(&centre, &filled(10_000, &"a".repeat(101)), "up to 1 MiB");
}

#[test]
fn new_steps_wait_for_cluster_version_16() {
    let store: DocumentStore = stored("{ kind: Queue, name: q }").into_iter().collect();
    for text in [
        flow("{ when: { expr: 'true' }, queue: q }"),
        flow("{ queue: { expr: caller } }"),
        flow("{ queue: q, otherwise: hang-up }"),
        flow("{ set: { data: { a: { expr: caller } } } }"),
        flow("{ split: [{ percent: 5, queue: q }] }"),
        flow("return"),
        "{ kind: Table, name: t }".to_owned(),
    ] {
        let files = [file("a.yaml", &text)];
        assert!(crate::check(&store, 16, &files).is_ok(), "{text}");
        let errors = crate::check(&store, 15, &files).err().unwrap_or_default();
        assert!(
            errors.iter().any(|it| format_error(it).contains("version 16")),
            "{text}: {errors:?}"
        );
    }
}

#[test]
fn language_of_a_sub_flow_is_checked_against_its_stored_callers() {
    let deep = |language| {
        format!(
            "--- {{ kind: Flow, name: deep, steps: [{{ set: {{ language: {language} }} }}] }}\n"
        )
    };
    let callers = flow("{ call: mid }, { say: { text: { en: Hello, de: Hallo } } }")
        + "--- { kind: Flow, name: mid, steps: [{ call: deep }] }\n";
    let centre = stored(&(callers + &deep("en")));
    for (language, expected) in
        [("de", &[][..]), ("es", &["customers get another language than es in Flow f"])]
    {
        let plan = check_text(&centre, &deep(language)).unwrap_or_else(|errors| panic!("{errors}"));
        assert_eq!(Vec::from_iter(plan.warnings.iter().map(|it| &it.message)), expected);
    }
}

#[test]
fn syntax_without_effect_gets_a_warning() {
    let centre = stored(CENTRE);
    let warnings = |text: &str| {
        let plan = check_text(&centre, text).unwrap_or_else(|errors| panic!("{errors}"));
        plan.warnings.into_iter().map(|it| it.message).collect::<Vec<_>>().join("\n")
    };
    for (text, expected) in [
        (
            flow("{ when: { expr: \"vars.amuont == '1'\" }, queue: q }"),
            "no flow or trunk sets the variable \"amuont\"",
        ),
        (flow("{ say: { number: balance } }"), "no flow or trunk sets the variable \"balance\""),
        (flow("{ when: { kept: { amount: '>100' } }, queue: q }"), "is not an operator"),
        (flow("{ set: { data: { a: 'x{amount}' } } }"), "{amount} is stored as it is written"),
        (
            flow("{ voicemail: { queue: q } }, { queue: q }"),
            "after their voicemail goes on to a queue",
        ),
        ("{ kind: Prompt, name: p, text: 'Hello {name}' }".into(), "{name} is not replaced"),
        (
            "{ kind: Table, name: u, rows: { Kim@example.com: {} } }".into(),
            "none matches the key Kim@",
        ),
        ("{ kind: Prompt, name: p, text: '<speak>Hello</speak>' }".into(), "SSML tags"),
        (flow("{ say: { text: 'Hello {nmae}' } }"), "sets the variable \"nmae\""),
        (flow("{ set: { language: nl } }, { queue: q }"), "no built-in voice for nl"),
        (
            flow("{ set: { language: es } }, { say: { text: Hello } }"),
            "another language than es in Flow f",
        ),
        (flow("{ when: { expr: message.verified }, queue: q }"), "no inbox runs this flow"),
        (flow("{ say: welcome }") + &inbox("api"), "flows write only in inboxes"),
        (
            flow("{ say: welcome }") + &inbox("chat, origins: ['https://a.example']"),
            "has only audio",
        ),
        (flow("{ callback: q }") + &inbox("api"), "works only for calls"),
        (
            flow("{ when: { expr: 'has(form.Ordr)' }, queue: c }") + &inbox("api"),
            "no inbox asks the question",
        ),
        (flow("{ callback: { queue: q, at: '9:00' } }"), "without telling the caller"),
        (flow("{ say: { text: 'Hi {{caller}}' } }"), "outer braces"),
        (
            flow("{ when: { expr: 'now.hour > 8' }, queue: q, otherwise: hang-up }"),
            "not the else branch",
        ),
        (
            flow("{ call: pick }, { say: { text: Hello } }")
                + "--- { kind: Flow, name: pick, steps: [{ call: es }] }\n--- { kind: Flow, name: es, steps: [{ set: { language: es } }] }",
            "another language than es in Flow f",
        ),
    ] {
        assert!(warnings(&text).contains(expected), "{text}: {}", warnings(&text));
    }
    let steps =
        "{ when: { kept: { amount: '1*' } }, queue: q }, { voicemail: { queue: q } }, hang-up";
    assert_eq!(warnings(&flow(steps)), "");
}

#[test]
fn text_queue_takes_only_the_rules_of_its_channel() {
    let queue = |rule: &str| {
        format!("{{ kind: Queue, name: c, channel: chat, overflow: [{{ after: 1m, {rule} }}] }}")
    };
    for (rule, expected) in [
        ("do: hang-up", "the action applies only to calls"),
        ("do: { move-to: q }", "the channel of queue \"q\" is voice"),
        ("when: { estimate-over: 1m }, do: { priority: 1 }", "the condition applies only to calls"),
        ("when: { expr: message.verified }, do: { priority: 1 }", "only a flow can read"),
    ] {
        assert_refused(&stored(CENTRE), &queue(rule), expected);
    }
}

#[test]
fn new_syntax_in_released_fields_waits_for_the_upgrade() {
    for text in [
        "{ kind: Queue, name: c, channel: chat, join: [{ do: { priority: 1 } }] }",
        "{ kind: Prompt, name: p, text: { fr-CA: Bonjour } }",
        "{ kind: Flow, name: f, steps: [{ set: { language: yue } }] }",
        "{ kind: Calendar, name: c, dates: { last mon of may: closed } }",
    ] {
        let check = |version| crate::check(&DocumentStore::default(), version, &[file("f", text)]);
        assert!(
            check(15).is_err_and(|it| it[0].message.contains("version 16")) && check(16).is_ok(),
            "{text}"
        );
    }
}
