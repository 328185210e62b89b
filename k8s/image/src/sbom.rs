//! Writes the software bill of materials (SBOM) in the format CycloneDX 1.5.

use serde_json::{Value, json};

use crate::third_party::{Component, Source};

/// Returns the SBOM of a release with these components.
pub(crate) fn generate(version: &str, components: &[Component]) -> String {
    let sbom = json!({
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": { "component": { "type": "application", "name": "cordboard", "version": version } },
        "components": Vec::from_iter(components.iter().map(entry)),
    });
    format!("{sbom:#}\n")
}

fn entry(component: &Component) -> Value {
    let Component { source, name, version, licence, .. } = component;
    let namespace = match source {
        Source::Crate => "cargo",
        Source::Vendored => "generic",
        Source::Npm => "npm",
        Source::Debian => "deb/debian",
    };
    let encode = |part: &str| part.replace('@', "%40").replace('+', "%2B");
    let purl = format!("pkg:{namespace}/{}@{}", encode(name), encode(version));

    let mut entry = json!({ "type": "library", "name": name, "version": version, "purl": purl });
    if !licence.is_empty() {
        entry["licenses"] = json!([{ "expression": licence }]);
    }
    entry
}
