//! Validates the YAML examples in `docs/`, and generates `docs/reference/configuration-reference.md` and
//! `docs/reference/records.md`.

mod cdr_reference_page;
mod config_reference_page;

use std::{fs, path::Path};

use api_types::proto_docs::{self, Definition};

use super::*;

const PAGE: &str = include_str!("../../../../../docs/reference/configuration.md");

pub(super) fn configuration_guide_blocks() -> Vec<(u32, String)> {
    yaml_blocks(PAGE)
}

fn yaml_blocks(page: &str) -> Vec<(u32, String)> {
    let mut blocks: Vec<(u32, String)> = Vec::new();
    let mut inside = false;
    for (line, text) in (1..).zip(page.lines()) {
        match text {
            "```yaml" => {
                inside = true;
                blocks.push((line, String::new()));
            }
            "```" => inside = false,
            _ if inside => {
                let (_, block) = blocks.last_mut().expect("a YAML code block is open");
                block.push_str(text);
                block.push('\n');
            }
            _ => {}
        }
    }
    blocks
}

#[test]
fn the_examples_of_the_configuration_guide_are_one_valid_centre() {
    let blocks = configuration_guide_blocks();
    let files: Vec<_> =
        blocks.iter().map(|(line, text)| file(&format!("block at line {line}"), text)).collect();
    let plan = check(&[], &files)
        .map_err(|errors| errors.iter().map(format_error).collect::<Vec<_>>().join("\n"))
        .unwrap_or_else(|errors| panic!("{errors}"));
    for kind in DocumentKind::user_kinds() {
        assert!(
            plan.changes.iter().any(|change| change.kind == kind.name),
            "{kind:?} has no example"
        );
    }
    // Check that each document's key has the kind and name that its YAML declared. This would fail
    // if the `KINDS` table were not in the same order as the fields of the protobuf message
    // `Document`.
    for (change, document) in plan.changes.iter().zip(&plan.upserts) {
        let key = key(document).expect("the document has a kind");
        assert_eq!((key.kind.name, &key.name), (change.kind.as_str(), &change.name));
    }
    let yaml = to_yaml(&plan.upserts);
    let again =
        check_text(&plan.upserts, &yaml).unwrap_or_else(|errors| panic!("{errors}\n{yaml}"));
    assert_eq!(again.upserts, [], "{yaml}");
}

/// Returns each YAML code block of a Markdown file in `docs/` as a source file. `PAGE#HEADING` selects
/// those from a heading on, and `PAGE<HEADING` those before it.
fn examples(selection: &str) -> Vec<SourceFile> {
    let (page, heading) = selection.split_once(['#', '<']).unwrap_or((selection, ""));
    let text =
        fs::read_to_string(path_of(page)).unwrap_or_else(|error| panic!("docs/{page}: {error}"));
    let heading =
        (1..).zip(text.lines()).find(|(_, line)| line.strip_prefix("## ") == Some(heading));
    let heading_line = heading.map_or(0, |(number, _)| number);

    yaml_blocks(&text)
        .iter()
        .filter(|(line, _)| (*line < heading_line) == selection.contains('<'))
        .map(|(line, text)| file(&format!("{page}, block at line {line}"), text))
        .collect()
}

fn path_of(page: &str) -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs").join(page)
}

#[test]
fn the_examples_of_the_routing_guide_are_one_valid_centre() {
    let files = examples("concepts/routing.md");
    assert!(files.len() > 10);
    let plan = check(&[], &files)
        .map_err(|errors| errors.iter().map(format_error).collect::<Vec<_>>().join("\n"));
    plan.unwrap_or_else(|errors| panic!("{errors}"));
}

#[test]
fn the_examples_of_other_guides_are_valid_apart_from_references_to_other_pages() {
    let is_reference = |error: &DocumentError| error.message.ends_with("\" does not exist");
    for (page, is_complete) in [
        ("reference/ivr.md<HTTP lookups (CRM integration)", true),
        ("reference/ivr.md#HTTP lookups (CRM integration)", false),
        ("reference/expressions.md", true),
        ("guides/managers/phone-numbers.md", true),
        ("guides/channels/text-flows.md", true),
        ("guides/ivr/speech.md", true),
        ("guides/ivr/speech-slots.md", true),
        ("guides/managers/voicemail.md", true),
        ("guides/supervisors/call-monitoring.md", true),
        ("guides/supervisors/staffing.md", true),
        ("guides/managers/business-units.md", true),
        ("concepts/channel-routing.md", true),
        ("guides/supervisors/queue-alerts.md", true),
        ("guides/managers/recording.md", true),
        ("guides/compliance/compliance.md", true),
        ("tutorials/from-asterisk.md", true),
        ("guides/security/sso.md", true),
        ("guides/channels/email-inbox.md", true),
        ("guides/campaigns/campaigns.md<Answering machine detection", false),
        ("guides/campaigns/campaigns.md#Answering machine detection", false),
        ("guides/campaigns/campaign-compliance.md<US and UK rules for campaigns", true),
        ("guides/campaigns/campaign-compliance.md#US and UK rules for campaigns", false),
        ("guides/supervisors/quality.md", false),
        ("guides/integrators/voice-bots.md", false),
    ] {
        let files = examples(page);
        assert!(!files.is_empty(), "{page} has no example");
        let errors = check(&[], &files).err().unwrap_or_default();
        let errors: Vec<String> = errors
            .iter()
            .filter(|error| is_complete || !is_reference(error))
            .map(format_error)
            .collect();
        assert!(errors.is_empty(), "{}", errors.join("\n"));
    }
}

/// Checks that the first release's example configurations are still valid. Users have copied them,
/// so the fixtures must never be updated.
#[test]
fn first_release_examples_still_apply() {
    let [reference, distribution, readme, demo] = [
        ("reference", include_str!("../../fixtures/reference.yaml")),
        ("distribution", include_str!("../../fixtures/distribution.yaml")),
        ("readme", include_str!("../../fixtures/readme.yaml")),
        ("demo", include_str!("../../fixtures/demo.yaml")),
    ]
    .map(|(name, text)| file(name, text));
    for files in [vec![reference.clone()], vec![reference, distribution], vec![readme], vec![demo]]
    {
        // Validate the examples at cluster version 4, which is the version of the first release.
        let plan = crate::check(&crate::DocumentStore::default(), 4, &files);
        let plan = plan.unwrap_or_else(|errors| {
            panic!("{}", errors.iter().map(format_error).collect::<Vec<_>>().join("\n"))
        });
        assert!(plan.upserts.len() > 2, "{:?}", plan.changes);
    }
}

fn definition(name: &str) -> &'static Definition {
    proto_docs::find(name).unwrap_or_else(|| panic!("{name} is not defined"))
}

/// Formats names as Markdown code spans, separated by commas.
fn quoted<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    names.into_iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ")
}

fn table_row(cells: &[&str]) -> String {
    let cells: Vec<String> = cells.iter().map(|cell| cell.replace('|', "\\|")).collect();
    format!("| {} |\n", cells.join(" | "))
}

/// Builds a Markdown list of the values that the YAML field `key` accepts, each described by its
/// comment in the `.proto` file. Returns an empty string if none of the values has a comment.
fn list_values(key: &str, values: &Definition) -> String {
    let described = values.members.iter().filter(|value| !value.comment.is_empty());
    let items: Vec<String> = described
        .map(|value| {
            let name = if values.name == "CodeAct" {
                crate::yaml::yaml_key_aliases::standard_action(value.name)
            } else {
                value.name
            };
            format!("- `{name}`: {}\n", value.comment)
        })
        .collect();
    if items.is_empty() {
        String::new()
    } else {
        format!("\nValues in `{key}`:\n\n{}", items.concat())
    }
}

#[track_caller]
fn assert_generated(page: &str, expected: &str) {
    let path = path_of(page);
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(&path, expected).expect("the page can be written");
    } else {
        assert!(
            fs::read_to_string(&path).is_ok_and(|text| text == expected),
            "{page} is out of date; run `UPDATE_GOLDEN=1 cargo test -p config reference`"
        );
    }
}

#[test]
fn the_configuration_reference_is_up_to_date() {
    assert_generated("reference/configuration-reference.md", &config_reference_page::page());
    assert_generated(
        "../nodes/desk/pages/config/schema.json",
        &config_reference_page::form_schema(),
    );
}

#[test]
fn the_record_reference_is_up_to_date() {
    assert_generated("reference/records.md", &cdr_reference_page::page());
}

/// Checks that `docs/reference/configuration-reference.md` mentions every YAML key that the parser accepts.
/// To discover those keys, the test submits an unknown key, `x`, in each mapping and reads the
/// allowed keys from the error messages.
#[test]
fn every_accepted_key_is_in_the_reference() {
    let text = "kind: Queue\nname: q\nx: 1\n---\nkind: Number\nname: n\nx: 1\nroute: { x: 1 }\n---\nkind: Agent\nname: a\n\
                x: 1\nqueues: [{ x: 1 }]\n---\nkind: Caller\nname: c\nx: 1\n---\nkind: Schedule\nname: s\nx: 1\n---\n\
                kind: Centre\nname: c\nx: 1\n---\nkind: Forwarding\nname: f\nx: 1\nrules: [{ x: 1, to: { x: 1 } }]\n---\n\
                kind: Queue\nname: r\nleave: { x: 1, when: { x: 1 }, do: x }\nkeys: { 1: x }\noverflow: [{ x: 1, do: x }]\n\
                announcements: [{ x: 1 }]\ncallback: { x: 1 }\nsticky: { x: 1 }\n---\nkind: Trunk\nname: t\nx: 1\n\
                hosts: [{ x: 1 }]\nlogin: { x: 1 }\nregistration: { x: 1 }\n";
    let more = "kind: Team\nname: t\nx: 1\n---\nkind: Region\nname: r\nx: 1\n---\nkind: Calendar\nname: c\nx: 1\n---\n\
                kind: Tenant\nname: t\nx: 1\n---\nkind: Report\nname: r\nx: 1\n---\nkind: Prompt\nname: p\nx: 1\n---\n\
                kind: Campaign\nname: c\nx: 1\nretries: [{ x: 1 }]\n---\n\
                kind: Centre\nname: d\nsso: { x: 1 }\ncodes: { '*1': x }\n---\n\
                kind: Number\nname: m\nroute: { first: [{ queue: q, x: 1 }], timed: [{ x: 1 }] }\n---\n\
                kind: Queue\nname: s\nsteps: [{ x: 1 }]\nchooser: { x: 1 }\njoin: [{ x: 1, do: x }]\n---\n\
                kind: Flow\nname: f\nx: 1\nsteps:\n- x\n- { say: { x: a }, x: 1 }\n- { ask: a, keep: k, x: 1 }\n\
                - { http-lookup: a, oauth: { x: 1 }, x: 1 }\n- { bot: a, x: 1 }\n- { set: { x: 1 } }\n- { agent: a, x: 1 }\n\
                - { voicemail: { x: 1 } }\n- { hang-up: { x: 1 } }\n";
    let errors = check(&[], &[file("f", text), file("g", more)]).expect_err("x is not a field");
    let unknown = errors.iter().filter(|error| error.message.starts_with("unknown"));
    let keys: BTreeSet<&str> = unknown.flat_map(|error| error.allowed.split(", ")).collect();
    assert!(keys.len() > 150, "{keys:?}");
    let page = config_reference_page::page();
    let missing: Vec<_> =
        keys.into_iter().filter(|key| !page.contains(&format!("`{key}`"))).collect();
    assert!(missing.is_empty(), "{missing:?}");
}
