//! Checks that Rust and TypeScript code uses the standard names of protobuf types, not the released
//! names that `standard-names.txt` lists beside them.

use std::{collections::BTreeMap, fs, path::PathBuf};

use anyhow::{Context as _, ensure};

use super::module_cycles::{parse_paths, tokenize};

const NAMES_FILE: &str = "proto/cordboard/v1/standard-names.txt";
/// This test uses the released names to show that they keep working.
const EXEMPT_FILE: &str = "proto/tests/compatible.rs";

/// The standard name of each released name, which is `Message` or `Message.Nested`.
type StandardNames = BTreeMap<String, String>;

#[test]
fn code_uses_only_standard_type_names() -> anyhow::Result<()> {
    let names = standard_names()?;
    let replacements = rust_replacements(&names);

    let files = source_files(&["rs", "ts", "tsx"])?;
    ensure!(files.len() > 1_000, "only {} source files were found", files.len());
    let mut errors = Vec::new();
    for file in files.iter().filter(|file| !file.ends_with(EXEMPT_FILE)) {
        let text = fs::read_to_string(file)?;
        let found = match file.extension().is_some_and(|extension| extension == "rs") {
            true => released_rust_names(&text, &replacements),
            false => released_typescript_names(&text, &names),
        };
        errors.extend(found.iter().map(|advice| format!("{}: {advice}", file.display())));
    }
    ensure!(errors.is_empty(), "use the names in {NAMES_FILE}:\n{}", errors.join("\n"));
    Ok(())
}

#[test]
fn every_listed_type_exists_and_its_standard_name_is_free() -> anyhow::Result<()> {
    let mut schema = String::new();
    for file in source_files(&["proto"])? {
        schema += &fs::read_to_string(file)?;
    }
    let declares = |name: &str| {
        let oneof = format!("oneof {}", module_name(name));
        [format!("message {name}"), format!("enum {name}"), oneof]
            .iter()
            .any(|declaration| schema.contains(&format!("{declaration} {{")))
    };

    for (released, standard) in standard_names()? {
        ensure!(released.split('.').all(declares), "no protobuf type is named {released}");
        ensure!(!declares(&standard), "a protobuf type is already named {standard}");
    }
    Ok(())
}

#[test]
fn released_names_are_told_from_variants_and_other_types() -> anyhow::Result<()> {
    let names = standard_names()?;
    let replacements = rust_replacements(&names);
    for (source, count) in [
        ("use proto::v1::{Agent, Kept as Variable, order::{self, Want}};", 2),
        ("fn f(_: v1::Meet) -> order::Want {}", 2),
        ("use proto::v1::{ask_reply::PeerQueryResult, peer_query_reply::About};", 2),
        ("use proto::v1::*; fn f(_: Feast) { Kind::Feast }", 1),
        ("use proto::v1::*; table!(output.Choice, ..Kept::default());", 1),
        ("use tokio::time::Sleep; enum E { Meet } fn f() { Kind::Meet(\"v1::Meet\") }", 0),
    ] {
        let found = released_rust_names(source, &replacements);
        ensure!(found.len() == count, "{source}: {found:?}");
    }
    for (source, count) in [
        ("import type { Agent, Kept } from '../api/types.ts';", 1),
        ("// Generated from proto/\nexport interface Feast {}\nexport type Staff = 'A';", 2),
        ("import { Screen } from './screen.ts'; const label = 'Kept';", 0),
    ] {
        let found = released_typescript_names(source, &names);
        ensure!(found.len() == count, "{source}: {found:?}");
    }
    Ok(())
}

fn standard_names() -> anyhow::Result<StandardNames> {
    let text = fs::read_to_string(super::root().join(NAMES_FILE))?;
    let lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines
        .map(|line| {
            let (released, standard) = line.split_once(' ').context("a line needs two names")?;
            Ok((released.to_owned(), standard.trim().to_owned()))
        })
        .collect()
}

/// Returns the replacement of each forbidden pair of path segments, such as `v1::Kept`.
fn rust_replacements(names: &StandardNames) -> BTreeMap<String, String> {
    let mut replacements = BTreeMap::new();
    for (released, standard) in names {
        if let Some((message, nested)) = released.split_once('.') {
            let module = module_name(names.get(message).map_or(message, String::as_str));
            replacements.insert(format!("{module}::{nested}"), standard.clone());
        } else {
            replacements.insert(format!("v1::{released}"), standard.clone());
            replacements.insert(format!("v1::{}", module_name(released)), module_name(standard));
        }
    }
    replacements
}

fn released_rust_names(source: &str, replacements: &BTreeMap<String, String>) -> Vec<String> {
    let tokens = tokenize(source);
    let mut rest = tokens.as_slice();
    let mut pairs = Vec::new();
    let mut bare_names = Vec::new();
    while let [first, after @ ..] = rest {
        // A name after a single dot is a member, such as a variant in the table of worker tasks.
        let before = &tokens[..tokens.len() - rest.len()];
        if !before.ends_with(&["."]) || before.ends_with(&[".", "."]) {
            bare_names.push(*first);
        }
        if after.first() == Some(&"::") && first.starts_with(char::is_alphabetic) {
            for (path, _) in parse_paths(&mut rest, Vec::new()) {
                pairs.extend(path.windows(2).map(|pair| pair.join("::")));
            }
        } else {
            rest = after;
        }
    }

    // After a glob import, a type is used without ever being named in a path.
    if pairs.iter().any(|pair| pair == "v1::*") {
        let types = bare_names.iter().filter(|name| name.starts_with(char::is_uppercase));
        pairs.extend(types.map(|name| format!("v1::{name}")));
    }
    let advice = |pair: &String| Some(format!("{pair} is now {}", replacements.get(pair)?));
    pairs.iter().filter_map(advice).collect()
}

/// Finds the released names that a file imports from the generated types, or that those declare.
fn released_typescript_names(source: &str, names: &StandardNames) -> Vec<String> {
    let is_generated = source.starts_with("// Generated from proto/");
    let mut used = Vec::new();
    if is_generated {
        let declarations = source.lines().filter(|line| line.starts_with("export "));
        used.extend(declarations.filter_map(|line| line.split(' ').nth(2)));
    }
    for import in source.split(';').filter(|statement| statement.contains("/types.ts'")) {
        let list = import.rsplit_once('{').map_or("", |(_, list)| list);
        used.extend(list.split(|letter: char| !letter.is_alphanumeric()));
    }
    let advice = |name: &str| Some(format!("{name} is now {}", names.get(name)?));
    used.into_iter().filter_map(advice).collect()
}

/// Converts `AskReply` to `ask_reply`.
fn module_name(message: &str) -> String {
    let mut name = String::new();
    for letter in message.chars() {
        if letter.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_lowercase());
    }
    name
}

/// Returns the repository's files with these extensions, without build products and packages.
pub(super) fn source_files(extensions: &[&str]) -> anyhow::Result<Vec<PathBuf>> {
    let mut folders = vec![super::root()];
    let mut files = Vec::new();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.starts_with('.') || ["target", "node_modules"].contains(&name.as_str()) {
                continue;
            }
            if entry.file_type()?.is_dir() {
                folders.push(entry.path());
            } else if name.rsplit_once('.').is_some_and(|(_, end)| extensions.contains(&end)) {
                files.push(entry.path());
            }
        }
    }
    Ok(files)
}
