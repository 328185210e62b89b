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
        ("{ kind: Prompt, name: p, text: '<speak>Hello</speak>' }".into(), "SSML tags"),
    ] {
        assert!(warnings(&text).contains(expected), "{text}: {}", warnings(&text));
    }
    let steps =
        "{ when: { kept: { amount: '1*' } }, queue: q }, { voicemail: { queue: q } }, hang-up";
    assert_eq!(warnings(&flow(steps)), "");
}
