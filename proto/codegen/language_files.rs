//! Finds the data files of each language for a build script, so that no Rust code lists the
//! languages (ADR 0181). The build scripts of several crates include this module.
#![allow(clippy::print_stdout, reason = "a build script gives Cargo its instructions on stdout")]

use std::{
    env,
    error::Error,
    fs,
    path::{Path, PathBuf},
};

/// Writes the file `output` to `OUT_DIR`. It has a slice with the language tag and the contents of
/// each file `folder/TAG.extension`. `include` is `include_str` or `include_bytes`.
pub(crate) fn embed(
    folder: &str,
    extension: &str,
    include: &str,
    output: &str,
) -> Result<(), Box<dyn Error>> {
    let mut code = String::from("&[\n");
    for tag in tags(folder, extension)? {
        let path = format!("/{folder}/{tag}.{extension}");
        code +=
            &format!("({tag:?}, {include}!(concat!(env!(\"CARGO_MANIFEST_DIR\"), {path:?}))),\n");
    }
    Ok(fs::write(PathBuf::from(env::var("OUT_DIR")?).join(output), code + "]\n")?)
}

/// Returns the tags of the files `folder/TAG.extension`. English is the first, because it is the
/// fallback, and the others follow in alphabetical order.
pub(crate) fn tags(folder: &str, extension: &str) -> Result<Vec<String>, Box<dyn Error>> {
    println!("cargo:rerun-if-changed={folder}");
    let mut tags = Vec::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.extension().is_some_and(|found| found == extension) {
            tags.push(tag_of(&path)?);
        }
    }

    tags.sort_by_key(|tag| (tag != "en", tag.clone()));
    if tags.first().is_none_or(|tag| tag != "en") {
        return Err(format!("{folder}/en.{extension} is missing").into());
    }
    Ok(tags)
}

fn tag_of(path: &Path) -> Result<String, String> {
    let tag = path.file_stem().unwrap_or_default().to_string_lossy();
    let language = tag.split('-').next().unwrap_or_default();
    if (2..=3).contains(&language.len()) && language.bytes().all(|it| it.is_ascii_lowercase()) {
        Ok(tag.into_owned())
    } else {
        Err(format!("{} must be named after a language tag such as nl or pt-BR", path.display()))
    }
}
