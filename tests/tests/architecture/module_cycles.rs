//! Checks that the top-level modules of the large crates have no import cycles, and that the
//! modules inside each layer of `config` have none.
//!
//! The check follows the `mod` declarations from `lib.rs` and resolves every path that begins with
//! `crate::` or `super::`. It ignores comments, literals and `#[cfg(test)]` code.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fs,
};

use anyhow::{Context as _, bail, ensure};

/// The import graph of a crate's top-level modules. `graph[a][b]` is the path of a file in which
/// module `a` imports module `b`.
type ImportGraph = BTreeMap<String, BTreeMap<String, String>>;

/// Returns the text of a file, given its path within the crate's `src` folder.
type SourceFileReader<'a> = &'a dyn Fn(&str) -> Option<String>;

/// The segments of a Rust path, and the name under which a `use` declaration imports it.
pub(super) type ImportedPath<'a> = (Vec<&'a str>, &'a str);

#[test]
fn large_crates_have_no_module_cycles() -> anyhow::Result<()> {
    for folder in [
        "nodes/core/node/src",
        "nodes/core/tasks/src",
        "nodes/core/api/common/src",
        "nodes/core/api/config/src",
        "gateway/gateway/src",
        "cluster/src",
        "nodes/shared/config/src",
        "nodes/worker/worker/src",
        "nodes/worker/history-db/src",
        "nodes/core/acd/src",
        "nodes/programs/cordctl/src",
    ] {
        let src = super::root().join(folder);
        let graph = import_graph(&|file| fs::read_to_string(src.join(file)).ok(), &[])?;
        ensure!(graph.len() > 5, "too few imports were found in {folder}: {graph:?}");
        if let Some(cycle) = shortest_cycle(&graph) {
            bail!("{folder} has an import cycle; move the shared item to a lower module: {cycle}");
        }
    }
    Ok(())
}

#[test]
fn layers_of_config_have_no_module_cycles() -> anyhow::Result<()> {
    let src = super::root().join("nodes/shared/config/src");
    for layer in ["values", "yaml", "model", "documents", "checks", "plans"] {
        let graph = import_graph(&|file| fs::read_to_string(src.join(file)).ok(), &[layer])?;
        ensure!(!graph.is_empty(), "no imports were found in {layer}");
        if let Some(cycle) = shortest_cycle(&graph) {
            bail!("{layer} has an import cycle; move the shared item to a lower module: {cycle}");
        }
    }
    Ok(())
}

#[test]
fn cycle_is_detected_through_every_kind_of_path() -> anyhow::Result<()> {
    for source in [
        "use crate::a::A;",
        "use crate::{c::{self, C as D}, a::{x::{Y, Z}, *},};",
        "use super::super::a;",
        "use super::{Sibling, super::a::A};",
        "mod inline { fn f() { super::super::super::a::f::<u8>() } }",
        "fn f<'a>(_: &'a str) { g('\"', '\\'', crate::a::A, \"\") }",
        "use crate::Renamed;",
        "#[cfg(test)] mod tests; use crate::a::A;",
        "#[cfg(test)] fn f() {} use crate::a::A;",
        "struct S { #[cfg(test)] x: u8, y: crate::a::A }",
    ] {
        let cycle = cycle_with(source)?;
        ensure!(cycle.as_deref() == Some("a -> b (a.rs) -> a (b/inner.rs)"), "{source}: {cycle:?}");
    }
    Ok(())
}

#[test]
fn comments_literals_and_test_code_are_not_imports() -> anyhow::Result<()> {
    for source in [
        "use crate::c::a; use super::a; pub(crate) struct S;",
        "mod inline { use super::super::a; }",
        "/// See [`crate::a`].\nstruct S; /* /* nested */ crate::a::A */",
        r##"const S: [&str; 2] = ["\" crate::a::A", r#"" crate::a::A"#];"##,
        "#[cfg(test)] use crate::{c, a};",
        "#[cfg(test)] mod tests { fn f() {} use crate::a::A; }",
        "#[cfg(test)] fn f<X, Y>() -> Result<X, Y> { crate::a::f() }",
    ] {
        let cycle = cycle_with(source)?;
        ensure!(cycle.is_none(), "{source}: {cycle:?}");
    }
    Ok(())
}

/// Runs the import cycle check on a small example crate and returns a description of any cycle. In
/// that crate, module `a` imports module `b`. The test supplies the code of `b::inner` as `source`,
/// and creates a cycle by importing `a` there.
fn cycle_with(source: &str) -> anyhow::Result<Option<String>> {
    let files = BTreeMap::from([
        ("lib.rs", "mod a; pub mod b; mod c; pub use a::{A as Renamed, Other};"),
        ("a.rs", "use crate::{b::B, c::C};"),
        ("b/mod.rs", "mod inner;"),
        ("b/inner.rs", source),
        ("c.rs", ""),
    ]);
    Ok(shortest_cycle(&import_graph(&|file| files.get(file).map(|text| (*text).to_owned()), &[])?))
}

/// Describes a shortest cycle, naming the file that contains each import.
fn shortest_cycle(graph: &ImportGraph) -> Option<String> {
    let cycle_from = |start: &String| {
        let mut seen = BTreeSet::new();
        let mut queue = VecDeque::from([(start, vec![start.clone()])]);
        while let Some((module, steps)) = queue.pop_front() {
            for (imported, file) in graph.get(module).into_iter().flatten() {
                let mut steps = steps.clone();
                steps.push(format!("{imported} ({file})"));
                if imported == start {
                    return Some(steps);
                }
                if seen.insert(imported) {
                    queue.push_back((imported, steps));
                }
            }
        }
        None
    };
    graph.keys().filter_map(cycle_from).min_by_key(Vec::len).map(|steps| steps.join(" -> "))
}

/// Returns the imports between the submodules of `root`, which is empty for the crate root.
fn import_graph(read: SourceFileReader<'_>, root: &[&str]) -> anyhow::Result<ImportGraph> {
    let file = if root.is_empty() { "lib.rs".to_owned() } else { format!("{}.rs", root.join("/")) };
    let text = read(&file).with_context(|| format!("cannot read {file}"))?;
    let tokens = without_test_code(&tokenize(&text));
    let modules: Vec<&str> =
        tokens.windows(3).filter(|it| it[0] == "mod" && it[2] == ";").map(|it| it[1]).collect();
    let mut root_names: BTreeMap<&str, &str> = modules.iter().map(|name| (*name, *name)).collect();
    for at in (0..tokens.len()).filter(|at| tokens[*at] == "use") {
        for (path, name) in parse_paths(&mut &tokens[at + 1..], Vec::new()) {
            let first = path.into_iter().find(|segment| !["crate", "self"].contains(segment));
            root_names.extend(first.filter(|it| modules.contains(it)).map(|module| (name, module)));
        }
    }
    let mut graph = ImportGraph::new();
    for module in modules {
        for (name, file) in root_names_used(read, root, &[root, &[module][..]].concat())? {
            if let Some(&imported) = root_names.get(name.as_str()).filter(|it| **it != module) {
                graph.entry(module.to_owned()).or_default().insert(imported.to_owned(), file);
            }
        }
    }
    Ok(graph)
}

/// Finds the items in `root`, such as its other modules, that `module` and its
/// submodules refer to. Returns each item's name with the file that refers to it.
fn root_names_used(
    read: SourceFileReader<'_>,
    root: &[&str],
    module: &[&str],
) -> anyhow::Result<Vec<(String, String)>> {
    let stem = module.join("/");
    let (text, file) = [format!("{stem}.rs"), format!("{stem}/mod.rs")]
        .into_iter()
        .find_map(|file| Some((read(&file)?, file)))
        .with_context(|| format!("cannot find the file of the module {stem}"))?;
    let tokens = without_test_code(&tokenize(&text));
    let mut rest = tokens.as_slice();
    // Tracks which module the parser is in. The stack has one entry per open brace, which holds the
    // module's name if the brace opens a module.
    let mut scopes: Vec<Option<&str>> = module.iter().copied().map(Some).collect();
    let mut names = Vec::new();
    loop {
        let current_module = || scopes.iter().flatten().copied().collect::<Vec<_>>();
        match *rest {
            [] => return Ok(names),
            ["mod", name, ";", ..] => {
                names.extend(root_names_used(
                    read,
                    root,
                    &[current_module(), vec![name]].concat(),
                )?);
            }
            ["mod", name, "{", ..] => {
                scopes.push(Some(name));
                rest = &rest[2..];
            }
            ["{", ..] => scopes.push(None),
            ["}", ..] => _ = scopes.pop(),
            ["crate" | "super", "::", ..] => {
                for (path, _) in parse_paths(&mut rest, Vec::new()) {
                    let resolved = resolve(current_module(), &path);
                    let name = resolved
                        .get(root.len())
                        .copied()
                        .filter(|_| resolved[..root.len()] == *root);
                    names.extend(name.map(|name| (name.to_owned(), file.clone())));
                }
                continue;
            }
            _ => {}
        }
        rest = &rest[1..];
    }
}

/// Resolves a Rust path that is written inside `module` to a path from the crate root. For example,
/// `super::x` inside `a::b` becomes `a::x`.
fn resolve<'a>(mut module: Vec<&'a str>, path: &[&'a str]) -> Vec<&'a str> {
    for &segment in path {
        match segment {
            "crate" => module.clear(),
            "super" => _ = module.pop(),
            name => module.push(name),
        }
    }
    module
}

/// Parses a Rust path or `use` tree from the start of the tokens in `rest`. Returns each full path
/// with `prefix` prepended, so `a::{b, c}` yields `a::b` and `a::c`.
pub(super) fn parse_paths<'a>(
    rest: &mut &[&'a str],
    mut prefix: Vec<&'a str>,
) -> Vec<ImportedPath<'a>> {
    while let [segment, "::", ..] = **rest
        && segment != "{"
    {
        prefix.push(segment);
        *rest = &rest[2..];
    }
    let (last, name, length) = match **rest {
        ["{", ..] => {
            let mut paths = Vec::new();
            while let ["{" | ",", ..] = **rest {
                *rest = &rest[1..];
                if rest.first() != Some(&"}") {
                    paths.extend(parse_paths(rest, prefix.clone()));
                }
            }
            *rest = &rest[1..];
            return paths;
        }
        [last, "as", name, ..] => (last, name, 3),
        [last, ..] => (last, last, 1),
        [] => return Vec::new(),
    };
    *rest = &rest[length..];
    prefix.push(last);
    vec![(prefix, name)]
}

/// Removes each item, field or statement that is marked `#[cfg(test)]`.
pub(super) fn without_test_code<'a>(mut rest: &[&'a str]) -> Vec<&'a str> {
    let mut kept = Vec::new();
    while let Some(&token) = rest.first() {
        if let Some(item) = rest.strip_prefix(&["#", "[", "cfg", "(", "test", ")", "]"]) {
            rest = &item[item_length(item)..];
        } else {
            kept.push(token);
            rest = &rest[1..];
        }
    }
    kept
}

/// Returns the number of tokens in the first item, field or statement.
fn item_length(tokens: &[&str]) -> usize {
    let (mut depth, mut is_item) = (0, false);
    for (at, &token) in tokens.iter().enumerate() {
        match token {
            "{" | "(" | "[" => depth += 1,
            "}" | ")" | "]" if depth == 0 => return at,
            "}" | ")" | "]" => depth -= 1,
            "fn" | "impl" | "struct" | "enum" | "type" | "const" | "static" => is_item = true,
            _ => {}
        }
        if depth == 0 && (token == ";" || token == "}" || token == "," && !is_item) {
            return at + 1;
        }
    }
    tokens.len()
}

/// Splits source text into words, `::` and single characters. It drops comments and literals.
pub(super) fn tokenize(mut text: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    loop {
        text = text.trim_start();
        let Some(first) = text.chars().next() else { return tokens };
        if let Some(after) = skip_comment(text).or_else(|| skip_literal(text)) {
            text = after;
            continue;
        }
        let word = text.find(|it: char| !it.is_alphanumeric() && it != '_').unwrap_or(text.len());
        let length = if text.starts_with("::") { 2 } else { word.max(first.len_utf8()) };
        let (token, after) = text.split_at(length);
        tokens.push(token);
        text = after;
    }
}

/// If `text` starts with a Rust comment, returns the text after that comment. Otherwise returns
/// `None`.
fn skip_comment(text: &str) -> Option<&str> {
    if text.starts_with("//") {
        return Some(text.split_once('\n').map_or("", |(_, after)| after));
    }
    let mut rest = text.strip_prefix("/*")?;
    while !rest.starts_with("*/") {
        rest = if rest.starts_with("/*") { skip_comment(rest)? } else { skip_char(rest)? };
    }
    Some(&rest[2..])
}

/// If `text` starts with a Rust string or character literal, returns the text after that literal.
/// Otherwise returns `None`.
fn skip_literal(text: &str) -> Option<&str> {
    if let Some(raw) = ["r", "br", "cr"].into_iter().find_map(|prefix| text.strip_prefix(prefix)) {
        let (hashes, quoted) = raw.split_at(raw.find(|it| it != '#')?);
        return Some(quoted.strip_prefix('"')?.split_once(&format!("\"{hashes}"))?.1);
    }
    if let Some(escaped) = text.strip_prefix("'\\") {
        return Some(skip_char(escaped)?.split_once('\'')?.1);
    }
    if let Some(quoted) = text.strip_prefix('\'') {
        // A single quote starts a character literal only if a closing quote follows. Otherwise, it
        // starts a lifetime or a loop label, and the result is `None`.
        return skip_char(quoted)?.strip_prefix('\'');
    }
    let mut rest = text.strip_prefix('"')?;
    while !rest.starts_with('"') {
        rest = skip_char(rest.strip_prefix('\\').unwrap_or(rest))?;
    }
    Some(&rest[1..])
}

fn skip_char(text: &str) -> Option<&str> {
    text.strip_prefix(|_: char| true)
}
