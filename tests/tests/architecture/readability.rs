//! Keeps two hard-to-read forms out of new production code: long functions without a blank line, and
//! statements such as `let (a, b) = (x, y);`.
//!
//! Older code has both, so the baseline records one total per rule, which does not change when code
//! moves. A total must match exactly. Otherwise each fix would leave room for a later violation.

use std::{
    cmp::Reverse,
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context as _, bail, ensure};

use super::{
    module_cycles::{tokenize, without_test_code},
    root,
    type_names::source_files,
};

const BASELINE_FILE: &str = "tests/tests/architecture/readability_baseline.txt";
const COMMAND: &str =
    "tests/cargo.sh nextest run -p dev-features -p tests --test architecture readability";
/// Maximum number of lines between a function's braces, if none of them is blank.
const UNBROKEN_LINES_MAX: usize = 40;
/// Maximum number of places that a failure lists for each rule.
const SUSPECTS_MAX: usize = 20;

const RULES: [Rule; 2] = [
    Rule {
        name: "long_functions_without_a_blank_line",
        advice: "A function of over 40 lines needs a blank line between its steps; add one, or split the function",
        find: unbroken_functions,
    },
    Rule {
        name: "tuple_bindings",
        advice: "`let (a, b) = (x, y);` hides which value a name gets; write one `let` for each name",
        find: tuple_bindings,
    },
];

struct Rule {
    /// The rule's key in the baseline.
    name: &'static str,
    advice: &'static str,
    find: fn(&SourceFile<'_>) -> Vec<Violation>,
}

struct SourceFile<'a> {
    path: &'a Path,
    text: &'a str,
    /// Slices of `text`, without comments, literals and `#[cfg(test)]` code.
    tokens: Vec<&'a str>,
}

struct Violation {
    path: PathBuf,
    line: usize,
    /// The function's name or the statement's pattern, which identifies it after a move.
    label: String,
}

impl<'a> SourceFile<'a> {
    fn new(path: &'a Path, text: &'a str) -> Self {
        Self { path, text, tokens: without_test_code(&tokenize(text)) }
    }

    /// Returns the byte offset of a token in the text.
    fn offset(&self, token: usize) -> usize {
        self.tokens[token].as_ptr().addr() - self.text.as_ptr().addr()
    }

    /// Returns the index of the first `wanted` token from `start` on. It skips the contents of brackets
    /// that open on the way.
    fn find(&self, start: usize, wanted: &[&str]) -> Option<usize> {
        let mut depth = 0_usize;
        for (at, token) in self.tokens.iter().enumerate().skip(start) {
            match *token {
                _ if depth == 0 && wanted.contains(token) => return Some(at),
                "(" | "[" | "{" => depth += 1,
                ")" | "]" | "}" => depth = depth.checked_sub(1)?,
                _ => {}
            }
        }
        None
    }

    /// Returns the index of the parenthesis that closes a tuple, if one starts at `open`.
    fn tuple_end(&self, open: usize) -> Option<usize> {
        self.tokens.get(open).filter(|token| **token == "(")?;
        let comma = self.find(open + 1, &[","])?;
        self.find(comma, &[")"])
    }

    fn violation(&self, token: usize, label: String) -> Violation {
        let line = self.text[..self.offset(token)].matches('\n').count() + 1;
        Violation { path: self.path.to_owned(), line, label }
    }

    /// Returns the index of each occurrence of a keyword.
    fn positions(&self, keyword: &str) -> impl Iterator<Item = usize> {
        (0..self.tokens.len()).filter(move |at| self.tokens[*at] == keyword)
    }
}

#[test]
fn production_code_matches_the_baseline() -> anyhow::Result<()> {
    let texts = production_texts()?;
    ensure!(texts.len() > 500, "only {} production files were found", texts.len());
    let files: Vec<_> = texts.iter().map(|(path, text)| SourceFile::new(path, text)).collect();
    let baseline = fs::read_to_string(root().join(BASELINE_FILE))?;
    let update = env::var("UPDATE_GOLDEN").ok();

    let mut updated = baseline.clone();
    let mut errors = Vec::new();
    for rule in &RULES {
        let violations: Vec<_> = files.iter().flat_map(rule.find).collect();
        let found = violations.len();
        let recorded = recorded_total(&baseline, rule.name)?;
        if let Err(error) = compare(rule, found, recorded, update.as_deref()) {
            let hint =
                if found > recorded { describe_suspects(rule, &violations) } else { String::new() };
            errors.push(format!("{error}{hint}"));
        }
        updated = updated
            .replace(&format!("{} {recorded}", rule.name), &format!("{} {found}", rule.name));
    }
    ensure!(errors.is_empty(), "{}", errors.join("\n\n"));

    if updated != baseline {
        fs::write(root().join(BASELINE_FILE), updated)?;
    }
    Ok(())
}

/// Returns the path within the repository and the text of each Rust file that is neither a test nor
/// an example. The most recently modified files come first.
fn production_texts() -> anyhow::Result<Vec<(PathBuf, String)>> {
    let mut files = source_files(&["rs"])?;
    files.sort_by_cached_key(|file| Reverse(fs::metadata(file).and_then(|it| it.modified()).ok()));

    let mut texts = Vec::new();
    for file in files {
        let path = file.strip_prefix(root())?;
        if is_production(path) {
            texts.push((path.to_owned(), fs::read_to_string(&file)?));
        }
    }
    Ok(texts)
}

fn is_production(path: &Path) -> bool {
    let path = format!("/{}", path.display());
    !["/tests/", "/examples/", "/tests.rs", "_tests.rs"].iter().any(|part| path.contains(part))
}

fn unbroken_functions(file: &SourceFile<'_>) -> Vec<Violation> {
    let check = |at: usize| {
        // A function pointer type has no name, and a declaration in a trait has no body.
        let name = file.tokens.get(at + 1).filter(|name| **name != "(")?;
        let open = file.find(at, &["{", ";"]).filter(|open| file.tokens[*open] == "{")?;
        let close = file.find(open + 1, &["}"])?;

        let lines: Vec<_> = file.text[file.offset(open)..=file.offset(close)].lines().collect();
        let is_long = lines.len().saturating_sub(2) > UNBROKEN_LINES_MAX;
        let has_blank_line = lines.iter().any(|line| line.trim().is_empty());
        (is_long && !has_blank_line).then(|| file.violation(at, format!("fn {name}")))
    };
    file.positions("fn").filter_map(check).collect()
}

fn tuple_bindings(file: &SourceFile<'_>) -> Vec<Violation> {
    let check = |at: usize| {
        let pattern_end = file.tuple_end(at + 1)?;
        let equals =
            file.find(pattern_end + 1, &["=", ";"]).filter(|it| file.tokens[*it] == "=")?;
        let value_end = file.tuple_end(equals + 1)?;
        // `if let` and `let ... else` test several values at once, which is allowed.
        file.tokens.get(value_end + 1).filter(|next| **next == ";")?;

        let pattern = file.tokens[at + 2..pattern_end].join(" ").replace(" ,", ",");
        Some(file.violation(at, format!("let ({})", pattern.trim_end_matches(','))))
    };
    file.positions("let").filter_map(check).collect()
}

fn recorded_total(baseline: &str, rule: &str) -> anyhow::Result<usize> {
    let total = baseline.lines().find_map(|line| line.strip_prefix(rule)?.strip_prefix(' '));
    total
        .and_then(|total| total.parse().ok())
        .with_context(|| format!("{BASELINE_FILE} needs the line `{rule} TOTAL`"))
}

/// Succeeds if the baseline may have the total `found`. `update` is the value of `UPDATE_GOLDEN`.
fn compare(rule: &Rule, found: usize, recorded: usize, update: Option<&str>) -> anyhow::Result<()> {
    if found > recorded && update != Some("raise") {
        bail!("{} rose from {recorded} to {found}. {}.", rule.name, rule.advice);
    }
    if found < recorded && update.is_none() {
        bail!(
            "{} fell from {recorded} to {found}. Record that with: UPDATE_GOLDEN=1 {COMMAND}",
            rule.name
        );
    }
    Ok(())
}

/// Lists the violations that are probably new. Only this hint uses Git.
fn describe_suspects(rule: &Rule, violations: &[Violation]) -> String {
    let (heading, suspects) = match new_violations(rule, violations).filter(|new| !new.is_empty()) {
        Some(new) => ("These are new or renamed since the baseline's last commit", new),
        None => ("These are in the most recently modified files", violations.iter().collect()),
    };

    let mut text = format!("\n{heading}:");
    for Violation { path, line, label } in suspects.into_iter().take(SUSPECTS_MAX) {
        text += &format!("\n  {}:{line}: {label}", path.display());
    }
    text
}

/// Returns the violations that the baseline's last commit did not have, or `None` without a history.
fn new_violations<'a>(rule: &Rule, violations: &'a [Violation]) -> Option<Vec<&'a Violation>> {
    let commit = git(&["log", "-1", "--format=%H", "--", BASELINE_FILE])?;
    let commit = commit.trim();
    let changed = git(&["diff", "--name-only", "--no-renames", commit, "--", "*.rs"])?
        + &git(&["ls-files", "--others", "--exclude-standard", "*.rs"])?;
    let changed: Vec<_> = changed.lines().map(Path::new).filter(|it| is_production(it)).collect();

    let mut old = Vec::new();
    for path in &changed {
        let text = git(&["show", &format!("{commit}:{}", path.display())]).unwrap_or_default();
        old.extend((rule.find)(&SourceFile::new(path, &text)));
    }

    // Each old violation accounts for one with its label: in the same file, or else in any other.
    let mut new: Vec<_> =
        violations.iter().filter(|it| changed.contains(&it.path.as_path())).collect();
    for has_moved in [false, true] {
        new.retain(|it| {
            let found = old
                .iter()
                .position(|old| old.label == it.label && (has_moved || old.path == it.path));
            found.map(|at| old.swap_remove(at)).is_none()
        });
    }
    Some(new)
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).current_dir(root()).output().ok()?;
    String::from_utf8(output.stdout).ok().filter(|_| output.status.success())
}

/// Returns the line and the label of each violation in `source`.
fn planted(find: fn(&SourceFile<'_>) -> Vec<Violation>, source: &str) -> Vec<String> {
    let violations = find(&SourceFile::new(Path::new("a.rs"), source));
    violations.iter().map(|it| format!("{}: {}", it.line, it.label)).collect()
}

#[test]
fn long_function_without_a_blank_line_is_found() {
    let body = "    step();\n".repeat(UNBROKEN_LINES_MAX + 1);
    for (source, expected) in [
        (format!("fn f() {{\n{body}}}"), "1: fn f"),
        (
            format!("impl S {{\n\npub async fn g<T>(\n_: [T; 2],\n) where T: X {{\n{body}}}\n\n}}"),
            "3: fn g",
        ),
        (format!("fn f() {{\nif x {{ g('}}', \"}}\") }} // }}\n{body}}}"), "1: fn f"),
        (format!("fn outer() {{\n\nfn inner() {{\n{body}}}\n}}"), "3: fn inner"),
        (format!("#[cfg(test)]\nmod tests;\nfn f() {{\n{body}}}"), "3: fn f"),
    ] {
        assert_eq!(planted(unbroken_functions, &source), [expected], "{source}");
    }
}

#[test]
fn short_functions_paragraphs_and_tests_are_allowed() {
    let body = "    step();\n".repeat(UNBROKEN_LINES_MAX);
    for source in [
        format!("fn f(\n    a: u8,\n) {{\n{body}}}"),
        format!("fn f() {{\n{body}\n{body}}}"),
        format!("#[cfg(test)]\nmod tests {{\nfn f() {{\n{body}{body}}}\n}}"),
        format!("fn declared();\nconst C: fn() = {{\n{body}{body}}};"),
        format!("const C: &str = r#\"fn f() {{\n{body}{body}}}\"#;"),
    ] {
        assert_eq!(planted(unbroken_functions, &source), [""; 0], "{source}");
    }
}

#[test]
fn tuple_binding_is_found_in_any_layout() {
    for source in [
        "let (a, mut b) = (x, y);",
        "let (a, mut b) = (\"(\", ';');",
        "let (a, mut b): (u8, [u8; 2]) =\n    (f(x, y), [0; 2]);",
        "let (\n    a,\n    mut b,\n) = (\n    || { g(); },\n    y, // why\n);",
    ] {
        assert_eq!(planted(tuple_bindings, source), ["1: let (a, mut b)"], "{source}");
    }
}

#[test]
fn destructuring_and_refutable_patterns_are_allowed() {
    for source in [
        "let (a, b) = f(x, y);",
        "let (a, b) = (x, y).into();",
        "let (a, b) = (self.f)(x, y);",
        "let pair = (x, y);",
        "let (a, b); c = (x, y);",
        "let (a, b) = if c { (x, y) } else { (y, x) };",
        "let (Some(a), Some(b)) = (x, y) else { return };",
        "if let (Some(a), Some(b)) = (x, y) {}",
        "// let (a, b) = (x, y);",
        "f(\"let (a, b) = (x, y);\");",
        "#[cfg(test)] fn f() { let (a, b) = (x, y); }",
    ] {
        assert_eq!(planted(tuple_bindings, source), [""; 0], "{source}");
    }
}

#[test]
fn only_tests_and_examples_are_exempt() {
    for path in ["tests/src/a.rs", "a/tests/b.rs", "a/examples/b.rs", "a/tests.rs", "a/b_tests.rs"]
    {
        assert!(!is_production(Path::new(path)), "{path}");
    }
    for path in ["a/build.rs", "a/src/menu_test.rs", "a/src/examples.rs", "a/src/contests.rs"] {
        assert!(is_production(Path::new(path)), "{path}");
    }
}

#[test]
fn ordinary_update_only_lowers_the_baseline() {
    let accepted = |update| [4, 5, 6].map(|found| compare(&RULES[0], found, 5, update).is_ok());
    assert_eq!(accepted(None), [false, true, false]);
    assert_eq!(accepted(Some("1")), [true, true, false]);
    assert_eq!(accepted(Some("raise")), [true, true, true]);
}
