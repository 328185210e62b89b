//! Tests applying configuration files as editors, word processors and other programs save them.

use std::{fs, path::Path};

use config::DocumentStore;
use proto::v1::{Document, SourceFile};
use tempfile::TempDir;

use super::{FakeNode, TestCluster, start_cluster_with, stderr, stdout};

fn yaml_examples(page: &str) -> impl Iterator<Item = &str> {
    page.split("```yaml\n").skip(1).filter_map(|rest| rest.split("```").next())
}

/// Returns the configuration parsed from all YAML examples in `docs/reference/configuration.md`.
fn example_documents() -> Vec<Document> {
    let page = include_str!("../../../../../docs/reference/configuration.md");
    let file = SourceFile {
        name: "configuration.md".to_owned(),
        text: yaml_examples(page).collect::<Vec<_>>().join("---\n"),
    };
    config::check(&DocumentStore::default(), u32::MAX, &[file])
        .expect("the examples are valid")
        .upserts
}

fn start_validating_cluster(documents: Vec<Document>) -> TestCluster {
    start_cluster_with(FakeNode { validates: true, documents, ..FakeNode::default() })
}

fn write_temporary_file(name: &str, bytes: &[u8]) -> (TempDir, String) {
    let folder = tempfile::tempdir().expect("the temporary directory is created");
    let path = folder.path().join(name);
    fs::write(&path, bytes).expect("the write succeeds");
    (folder, path.display().to_string())
}

fn utf16_bytes(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn each_example_of_connecting_a_carrier_or_phone_is_valid_on_its_own() {
    let pages = [
        include_str!("../../../../../docs/tutorials/connect.md"),
        include_str!("../../../../../docs/guides/telephony/connect-phones.md"),
    ];
    for page in pages {
        assert!(yaml_examples(page).next().is_some());
        for example in yaml_examples(page) {
            let file = SourceFile { name: "example.yaml".to_owned(), text: example.to_owned() };
            config::check(&DocumentStore::default(), u32::MAX, &[file]).expect(example);
        }
    }
}

#[test]
fn json_from_get_applies_as_unchanged() {
    let cluster = start_validating_cluster(example_documents());
    for command in ["get", "get agent", "get queue"] {
        let (_folder, path) = write_temporary_file(
            "all.json",
            cluster.text(&format!("{command} -o json")).as_bytes(),
        );
        let reply = cluster.json(&format!("apply --dry-run -f {path}"));
        let changes = reply["changes"].as_array().expect("the JSON value is an array");
        assert!(changes.len() > 1, "{reply}");
        assert!(changes.iter().all(|change| change["action"] == "unchanged"), "{reply}");
    }
}

#[test]
fn single_json_document_can_be_applied() {
    let cluster = start_validating_cluster(example_documents());
    for document in cluster.json("get").as_array().expect("the JSON value is an array") {
        let (_folder, path) = write_temporary_file("one.JSON", format!("{document:#}").as_bytes());
        let reply = cluster.json(&format!("apply --dry-run -f {path}"));
        assert_eq!(reply["changes"][0]["action"], "unchanged", "{reply}");
    }
}

#[test]
fn all_encodings_and_line_endings_apply_identically() {
    let plain = "kind: Queue\nname: sales # für Jürgen Groß\n---\nkind: Skill\nname: english\n";
    let latin1 = plain
        .chars()
        .map(|letter| u8::try_from(letter).expect("the character is in Latin-1"))
        .collect();
    for bytes in [
        format!("\u{feff}{plain}").into_bytes(),
        utf16_bytes(plain),
        utf16_bytes(&format!("\u{feff}{plain}")),
        latin1,
        plain.replace('\n', "\r\n").into_bytes(),
        plain.replace('\n', "\r").into_bytes(),
        plain.replace("---", "—").replace(": ", ":\u{a0}").replace("sales", "“sales”").into_bytes(),
    ] {
        let cluster = start_validating_cluster(Vec::new());
        let (_folder, path) = write_temporary_file("centre.yaml", &bytes);
        let table = cluster.text(&format!("apply -f {path}"));
        assert_eq!(
            table,
            "KIND   NAME     CHANGE\nQueue  sales    created\nSkill  english  created\n"
        );
    }
}

#[test]
fn unreadable_file_is_reported_with_cause_and_advice() {
    let cluster = start_validating_cluster(Vec::new());
    let assert_rejected = |name: &str, bytes: &[u8], expected: &[&str]| {
        let (_folder, path) = write_temporary_file(name, bytes);
        let output = cluster.run(&format!("apply -f {path}"));
        assert_ne!(output.status.code(), Some(0), "{name}");
        let message = stderr(&output);
        assert!(expected.iter().all(|word| message.contains(word)), "{message}");
    };
    assert_rejected(
        "two.yaml",
        b"name: x # Mu\xf1oz\n",
        &["\"Muñoz\" in windows-1252", "--encoding windows-1252"],
    );
    assert_rejected("book.yaml", b"PK\x03\x04....", &["is a spreadsheet", "cordctl import"]);
    assert_rejected(
        "tabs.yaml",
        b"kind: Agent\nname: anna\nqueues:\n\t- name: sales\n",
        &["tabs.yaml:4: not valid YAML: the line is indented with a tab (allowed: spaces)"],
    );
    let (_folder, path) = write_temporary_file("two.yaml", b"kind: Queue\nname: x # Mu\xf1oz\n");
    assert!(cluster.text(&format!("apply --encoding windows-1252 -f {path}")).contains("created"));
    assert_eq!(
        cluster.run(&format!("apply --encoding windows-9 -f {path}")).status.code(),
        Some(2)
    );
}

#[test]
fn empty_file_produces_a_warning() {
    let cluster = start_validating_cluster(Vec::new());
    for text in ["", "# later\n---\n", "\u{feff}\r\n"] {
        let (_folder, path) = write_temporary_file("centre.yaml", text.as_bytes());
        let output = cluster.run(&format!("apply -f {path}"));
        assert!(
            stderr(&output)
                .starts_with(&format!("warning: {path}: the file contains no documents\n")),
            "{}",
            stderr(&output)
        );
    }
}

#[test]
fn directories_are_read_and_skipped_files_are_listed() {
    let cluster = start_validating_cluster(Vec::new());
    let folder = tempfile::tempdir().expect("the temporary directory is created");
    let write = |path: &str, name: &str| {
        let path: &Path = &folder.path().join(path);
        fs::create_dir_all(path.parent().expect("the path has a parent directory"))
            .expect("the resource is created");
        fs::write(path, format!("{{\"kind\": \"Queue\", \"name\": \"{name}\"}}"))
            .expect("the write succeeds");
    };
    write("a.YAML", "a");
    write("b/c/b.Yml", "b");
    write("b/c.json", "c");
    write("d.yaml.txt", "d");
    write("..data/a.YAML", "a");
    let output = cluster.run(&format!("apply -f {}", folder.path().display()));
    assert_eq!(stdout(&output), "KIND   NAME  CHANGE\nQueue  a     created\n");
    assert!(stderr(&output).contains(": skipped: b, d.yaml.txt\n"), "{}", stderr(&output));
    let output = cluster.run(&format!("apply -R -f {}", folder.path().display()));
    assert_eq!(
        stdout(&output),
        "KIND   NAME  CHANGE\nQueue  a     created\nQueue  b     created\nQueue  c     created\n"
    );
    assert!(stderr(&output).contains(": skipped: d.yaml.txt\n"), "{}", stderr(&output));
}
