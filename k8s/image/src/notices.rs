//! Writes the copyright notices and licence texts that must accompany the programs.

use std::{collections::BTreeMap, fmt::Write as _, fs, path::Path};

use anyhow::bail;

use crate::third_party::{Component, Source};

const INTRODUCTION: &str = "\
Cordboard includes the following software, each under its own licence. The source of each Rust crate is at
https://crates.io/crates/NAME/VERSION, and is used without changes. SQLite is in the public domain.
";
pub(crate) const MIT_LICENCE: &str = include_str!("mit-licence.txt");
pub(crate) const BSD_LICENCE: &str = include_str!("bsd-licence.txt");
const RULE: &str =
    "--------------------------------------------------------------------------------";

/// Returns the list of the components, and then each distinct text once, below the names of its crates.
pub(crate) fn generate(root: &Path, components: &[Component]) -> anyhow::Result<String> {
    let mut page = format!("{INTRODUCTION}\n");
    let mut texts = BTreeMap::<String, Vec<String>>::new();
    for component in components {
        let title = format!("{} {}", component.name, component.version);
        writeln!(page, "{title}: {}", component.licence)?;
        for text in notices_of(component)? {
            texts.entry(text.trim().replace("\r\n", "\n")).or_default().push(title.clone());
        }
    }

    for (text, titles) in texts {
        writeln!(page, "\n{RULE}\n{}\n{RULE}\n{text}", titles.join("\n"))?;
    }
    let web = fs::read_to_string(root.join("nodes/desk/bundle/third-party-licenses.txt"))?;
    writeln!(page, "\n{RULE}\nThe web application's libraries\n{RULE}\n{web}")?;
    Ok(page)
}

/// A crate that was published without its licence file gets the standard text, with its authors.
fn notices_of(component: &Component) -> anyhow::Result<Vec<String>> {
    if component.source != Source::Crate || !component.notices.is_empty() {
        return Ok(component.notices.clone());
    }

    let Component { name, licence, authors, .. } = component;
    let offers = |wanted: &str| licence.split(" OR ").any(|it| it == wanted);
    let holders =
        if authors.is_empty() { format!("the authors of {name}") } else { authors.join(", ") };
    let text = if offers("Apache-2.0") {
        "Licensed under the Apache License, Version 2.0, whose text is in this file."
    } else if offers("MIT") {
        MIT_LICENCE
    } else {
        bail!("the crate {name} has no licence file; add the text of {licence:?} to notices.rs");
    };
    Ok(vec![format!("Copyright (c) {holders}\n\n{text}")])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{PROGRAMS, sbom, third_party, workspace_root};

    #[test]
    fn notices_and_sbom_cover_every_kind_of_component() -> anyhow::Result<()> {
        let root = workspace_root()?;
        let components = third_party::components(&root, &PROGRAMS)?;
        let notices = generate(&root, &components)?;
        let sbom = sbom::generate("1.0.0", &components);

        for purl in [
            "cargo/tokio",
            "cargo/raft",
            "generic/sqlite@3.",
            "generic/lz4@1.",
            "npm/preact",
            "npm/yaml",
            "cargo/mdbook-html",
            "npm/highlight.js@1",
        ] {
            assert!(sbom.contains(&format!("pkg:{purl}")), "{purl}");
        }
        // These are our own crate, a test's, and a tool of the web application.
        for name in ["acd", "libfuzzer-sys", "esbuild"] {
            assert!(components.iter().all(|it| it.name != name), "{name}");
        }
        for holder in [
            "Tokio Contributors",
            "Yann Collet",
            "Jason Miller",
            "Ivan Sagalaev",
            "Font Awesome",
            "Mozilla Public License",
        ] {
            assert!(notices.contains(holder), "{holder}");
        }

        // Another C library would be missing from the SBOM.
        let is_binding = |it: &&Component| it.name.ends_with("-sys");
        let bindings = Vec::from_iter(components.iter().filter(is_binding).map(|it| &it.name));
        assert_eq!(bindings, ["libsqlite3-sys", "linux-raw-sys", "lz4-sys"]);
        Ok(())
    }

    #[test]
    fn crate_without_a_licence_file_gets_a_standard_text_or_stops_the_release() {
        let notices = |licence: &str| {
            notices_of(&Component {
                name: "tiny".into(),
                licence: licence.into(),
                ..Component::default()
            })
        };
        let text = notices("MIT").expect("the text is known").concat();
        assert!(
            text.starts_with("Copyright (c) the authors of tiny\n\nPermission is hereby"),
            "{text}"
        );
        assert!(notices("MIT AND BSD-3-Clause").is_err());
    }
}
