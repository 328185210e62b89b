//! Lists the third-party code in the programs: Rust crates, the C libraries that they compile, the npm
//! packages of the web application, and the scripts and icons of the manual.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::Context as _;
use serde_json::Value;

use crate::{
    notices::{BSD_LICENCE, MIT_LICENCE},
    run_command,
};

/// The beginnings of the names of files with a licence or a copyright notice.
const NOTICE_FILES: [&str; 6] =
    ["license", "licence", "copying", "copyright", "notice", "unlicense"];
/// The folders of a crate that are not compiled into a program.
const UNUSED_FOLDERS: [&str; 7] =
    ["benches", "contrib", "examples", "fuzz", "programs", "resources", "tests"];

/// A C library that a crate includes.
struct VendoredLibrary {
    in_crate: &'static str,
    name: &'static str,
    licence: &'static str,
    header: &'static str,
    /// The header's macros that make up the version.
    version_macros: &'static [&'static str],
}

const VENDORED: [VendoredLibrary; 2] = [
    VendoredLibrary {
        in_crate: "libsqlite3-sys",
        name: "sqlite",
        licence: "blessing",
        header: "sqlite3/sqlite3.h",
        version_macros: &["SQLITE_VERSION"],
    },
    VendoredLibrary {
        in_crate: "lz4-sys",
        name: "lz4",
        licence: "BSD-2-Clause",
        header: "liblz4/lib/lz4.h",
        version_macros: &["LZ4_VERSION_MAJOR", "LZ4_VERSION_MINOR", "LZ4_VERSION_RELEASE"],
    },
];

/// The crate whose scripts and styles are part of the manual's site, although only a build script runs it.
const SITE_GENERATOR: &str = "mdbook-html";
/// A script of another project in that crate: its npm name, its licence and its file. The file's first
/// comment has the version and the copyright notice.
const SITE_SCRIPTS: [(&str, &str, &str); 4] = [
    ("clipboard", "MIT", "js/clipboard.min.js"),
    ("elasticlunr", "MIT", "searcher/elasticlunr.min.js"),
    ("highlight.js", "BSD-3-Clause", "js/highlight.js"),
    ("mark.js", "MIT", "searcher/mark.min.js"),
];
/// The crate with the site's icons.
const SITE_ICONS: &str = "font-awesome-as-a-crate";

/// One piece of third-party code.
#[derive(Clone, Debug, Default)]
pub(crate) struct Component {
    pub(crate) source: Source,
    pub(crate) name: String,
    pub(crate) version: String,
    /// An SPDX expression.
    pub(crate) licence: String,
    pub(crate) authors: Vec<String>,
    /// The texts of a crate's licence files, including those of its C libraries.
    pub(crate) notices: Vec<String>,
}

/// Where a component comes from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Source {
    #[default]
    Crate,
    Vendored,
    Npm,
    Debian,
}

/// Returns the components of the programs that are built from `root`.
pub(crate) fn components(root: &Path, programs: &[&str]) -> anyhow::Result<Vec<Component>> {
    let cargo =
        |arguments: &[&str]| run_command(Command::new("cargo").current_dir(root).args(arguments));

    // Only `cargo tree` resolves the features of these programs alone.
    let mut tree = vec!["tree", "--locked", "--edges=normal", "--prefix=none"];
    tree.extend(programs.iter().flat_map(|program| ["--package", program]));
    let tree = cargo(&tree)?;
    let used: BTreeSet<(&str, &str)> = tree.lines().filter_map(name_and_version).collect();

    let metadata =
        cargo(&["metadata", "--locked", "--format-version=1", "--filter-platform=host-tuple"])?;
    let metadata: Value = serde_json::from_str(&metadata)?;
    let mut components = Vec::new();
    for package in items(&metadata["packages"]).filter(|it| !it["source"].is_null()) {
        let name = text(&package["name"]);
        if used.contains(&(name, text(&package["version"])))
            || [SITE_GENERATOR, SITE_ICONS].contains(&name)
        {
            components.extend(of_crate(package)?);
        }
    }

    let lock_file = fs::read_to_string(root.join("nodes/desk/package-lock.json"))?;
    components.extend(npm_packages(&serde_json::from_str(&lock_file)?));
    Ok(components)
}

/// Parses a line of `cargo tree`, such as `name v1.2.3 (proc-macro)`.
fn name_and_version(line: &str) -> Option<(&str, &str)> {
    let (name, rest) = line.split_once(" v")?;
    Some((name, rest.split(' ').next()?))
}

/// Returns a crate, and the other projects' libraries in it.
fn of_crate(package: &Value) -> anyhow::Result<Vec<Component>> {
    let name = text(&package["name"]);
    let folder =
        Path::new(text(&package["manifest_path"])).parent().context("a crate has no folder")?;
    let read = |file: PathBuf| fs::read(file).map(|it| String::from_utf8_lossy(&it).into_owned());
    let mut components = vec![Component {
        source: Source::Crate,
        name: name.to_owned(),
        version: text(&package["version"]).to_owned(),
        // Older manifests separate alternative licences with a slash.
        licence: Vec::from_iter(text(&package["license"]).split('/').map(str::trim)).join(" OR "),
        authors: items(&package["authors"]).map(|it| text(it).to_owned()).collect(),
        notices: notice_files(folder)?.into_iter().map(read).collect::<Result<_, _>>()?,
    }];

    for library in VENDORED.iter().filter(|it| it.in_crate == name) {
        let header = read(folder.join(library.header))?;
        let parts: Option<Vec<_>> =
            library.version_macros.iter().map(|it| macro_value(&header, it)).collect();
        let parts =
            parts.with_context(|| format!("{} of {name} has no version", library.header))?;
        components.push(Component {
            source: Source::Vendored,
            name: library.name.to_owned(),
            version: parts.join("."),
            licence: library.licence.to_owned(),
            ..Component::default()
        });
    }
    if name == SITE_GENERATOR {
        for (name, licence, file) in SITE_SCRIPTS {
            components.push(of_script(name, licence, &read(folder.join("front-end").join(file))?)?);
        }
    }
    Ok(components)
}

fn of_script(name: &str, licence: &str, script: &str) -> anyhow::Result<Component> {
    let comment = script.split_inclusive("*/").next().unwrap_or_default();
    let is_version =
        |word: &&str| word.split('.').all(|it| it.parse::<u32>().is_ok()) && word.contains('.');
    let version =
        comment.split_whitespace().map(|word| word.trim_start_matches('v')).find(is_version);
    let terms = if licence == "MIT" { MIT_LICENCE } else { BSD_LICENCE };
    Ok(Component {
        source: Source::Npm,
        name: name.to_owned(),
        version: version.with_context(|| format!("{name} has no version"))?.to_owned(),
        licence: licence.to_owned(),
        notices: vec![format!("{comment}\n\n{terms}")],
        ..Component::default()
    })
}

fn notice_files(folder: &Path) -> anyhow::Result<BTreeSet<PathBuf>> {
    let mut files = BTreeSet::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
        let is_notice = NOTICE_FILES.iter().any(|it| name.starts_with(it));
        if path.is_dir() && !UNUSED_FOLDERS.contains(&name.as_str()) {
            files.extend(notice_files(&path)?);
        } else if path.is_file() && is_notice && path.extension().is_none_or(|it| it != "rs") {
            files.insert(path);
        }
    }
    Ok(files)
}

fn macro_value<'a>(header: &'a str, name: &str) -> Option<&'a str> {
    header.lines().find_map(|line| {
        let mut words = line.strip_prefix("#define")?.split_whitespace();
        (words.next()? == name).then_some(words.next()?.trim_matches('"'))
    })
}

/// Returns the packages that are not only for development.
fn npm_packages(lock_file: &Value) -> Vec<Component> {
    let packages = lock_file["packages"].as_object().into_iter().flatten();
    let bundled = packages.filter(|(_, it)| it["dev"] != true).filter_map(|(path, package)| {
        Some(Component {
            source: Source::Npm,
            name: path.rsplit_once("node_modules/")?.1.to_owned(),
            version: text(&package["version"]).to_owned(),
            licence: text(&package["license"]).to_owned(),
            ..Component::default()
        })
    });
    bundled.collect()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}
