//! Supports changes to one document: its ETag, and JSON Merge Patch (RFC 7396).

use std::collections::HashMap;

use api_types::v1::{Document, DocumentError};
use serde::{Serialize, Serializer};
use sha2::{Digest as _, Sha256};

use super::ConfigChangePlan;
use crate::{
    checks::stored_passwords::remove_password_digests,
    documents::yaml_printer::to_json,
    limits,
    model::{
        document_kinds::{ConfigKey, DocumentKind, key},
        document_store::DocumentStore,
    },
    values::address_syntax::to_hex,
    yaml::yaml_tree::{self, YamlEntry, YamlNode, YamlValue},
};

/// The length of an ETag's hash in bytes.
const ETAG_BYTES: usize = 16;

/// Returns a document's ETag, without quotes. It is a hash of the JSON that a user reads, so it
/// reveals nothing about a password.
#[must_use]
pub fn etag(document: &Document) -> String {
    to_hex(&Sha256::digest(visible_json(document))[..ETAG_BYTES])
}

/// Returns the ETag that a plan gives to its only document, or an empty string if the plan has
/// several documents or deletes one.
#[must_use]
pub fn etag_after(stored: &DocumentStore, plan: &ConfigChangePlan) -> String {
    let ([change], []) = (plan.changes.as_slice(), plan.removals.as_slice()) else {
        return String::new();
    };
    let Some(kind) = DocumentKind::from_name(&change.kind) else { return String::new() };
    let wanted = ConfigKey::new(kind, &change.tenant, change.name.clone());
    let changed = plan.upserts.iter().find(|document| key(document).as_ref() == Some(&wanted));
    changed
        .or_else(|| stored.get(&wanted).map(|document| &**document))
        .map(etag)
        .unwrap_or_default()
}

/// Applies a JSON Merge Patch to a document, and returns the JSON of the result. The result has no
/// password digests, so that applying it as a user keeps the stored ones.
///
/// # Errors
///
/// Fails if the patch is not one JSON object.
pub fn merge_patch(document: &Document, patch: &str) -> Result<String, Vec<DocumentError>> {
    let mut target = parse_object(&visible_json(document))?;
    let mut patch = parse_object(patch)?;
    if DocumentKind::of(document).is_some_and(|(kind, _)| ["Agent", "Trunk"].contains(&kind.name)) {
        clear_null_passwords(&mut patch);
    }
    merge(&mut target, patch);
    Ok(serde_json::to_string(&AsJson(&YamlValue::Map(target))).unwrap_or_default())
}

fn visible_json(document: &Document) -> String {
    let mut visible = document.clone();
    remove_password_digests(&mut visible);
    to_json(&visible).unwrap_or_default()
}

/// Parses JSON with the YAML parser, which keeps the order of the keys. The order of an IVR flow's
/// steps, for example, is part of the document.
fn parse_object(text: &str) -> Result<Vec<YamlEntry>, Vec<DocumentError>> {
    let error = |message| vec![DocumentError { message, ..DocumentError::default() }];
    let mut nodes_left = limits::YAML_NODES_MAX;
    let mut parts = yaml_tree::parse_yaml(text, &mut nodes_left);
    match (parts.next(), parts.next()) {
        (Some(Ok(YamlNode { value: YamlValue::Map(entries), .. })), None) => Ok(entries),
        (Some(Err(cause)), _) | (_, Some(Err(cause))) => Err(error(cause.message)),
        _ => Err(error("a merge patch must be one JSON object".to_owned())),
    }
}

/// Replaces `password: null` with an empty password. A document without the key would keep the
/// stored password, although the client has asked to remove it.
fn clear_null_passwords(patch: &mut [YamlEntry]) {
    for entry in patch {
        match (entry.key.as_str(), &mut entry.node.value) {
            ("password", value @ YamlValue::Null) => *value = YamlValue::Text(String::new()),
            ("login", YamlValue::Map(login)) => clear_null_passwords(login),
            _ => {}
        }
    }
}

/// Merges two objects as in section 2 of RFC 7396. New keys follow the existing ones.
fn merge(target: &mut Vec<YamlEntry>, patch: Vec<YamlEntry>) {
    let mut positions: HashMap<String, usize> =
        target.iter().enumerate().map(|(position, entry)| (entry.key.clone(), position)).collect();
    for YamlEntry { key, line, node } in patch {
        let position = *positions.entry(key.clone()).or_insert_with(|| {
            target.push(YamlEntry { key, line, node: YamlNode { line, value: YamlValue::Null } });
            target.len() - 1
        });
        let value = &mut target[position].node.value;
        *value = match (std::mem::replace(value, YamlValue::Null), node.value) {
            (before, YamlValue::Map(changes)) => {
                let mut entries = if let YamlValue::Map(it) = before { it } else { Vec::new() };
                merge(&mut entries, changes);
                YamlValue::Map(entries)
            }
            (_, replacement) => replacement,
        };
    }
    target.retain(|entry| !matches!(entry.node.value, YamlValue::Null));
}

/// Prints a parsed value. Every scalar becomes a string, which the parser reads in the same way.
struct AsJson<'a>(&'a YamlValue);

impl Serialize for AsJson<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            YamlValue::Null | YamlValue::Invalid => serializer.serialize_none(),
            YamlValue::Text(text) => serializer.serialize_str(text),
            YamlValue::List(items) => {
                serializer.collect_seq(items.iter().map(|item| AsJson(&item.value)))
            }
            YamlValue::Map(entries) => serializer
                .collect_map(entries.iter().map(|entry| (&entry.key, AsJson(&entry.node.value)))),
        }
    }
}

#[cfg(test)]
mod tests {
    use api_types::v1::SourceFile;
    use cluster_version::LATEST_VERSION;

    use super::*;
    use crate::{ConfigSubmitter, check_as};

    fn plan(stored: &DocumentStore, text: &str) -> ConfigChangePlan {
        let files = [SourceFile { name: "test".into(), text: text.into() }];
        check_as(&ConfigSubmitter::Tenant(String::new()), stored, LATEST_VERSION, &files)
            .expect("the document is valid")
    }

    fn agent(settings: &str) -> Document {
        let text = format!("{{kind: Agent, name: anna, {settings}}}");
        plan(&DocumentStore::default(), &text).upserts.remove(0)
    }

    #[test]
    fn objects_are_merged_and_everything_else_is_replaced() {
        for (target, patch, expected) in [
            (r#"{"z":1,"a":2}"#, r#"{"m":3,"z":4}"#, r#"{"z":"4","a":"2","m":"3"}"#),
            (r#"{"a":1,"b":2}"#, r#"{"a":null,"c":null}"#, r#"{"b":"2"}"#),
            (r#"{"a":{"b":1,"c":2}}"#, r#"{"a":{"c":null,"d":3}}"#, r#"{"a":{"b":"1","d":"3"}}"#),
            (r#"{"a":[{"b":1},2]}"#, r#"{"a":[{"c":null}]}"#, r#"{"a":[{"c":null}]}"#),
            (r#"{"a":1}"#, r#"{"a":{"b":{"c":null}}}"#, r#"{"a":{"b":{}}}"#),
            (r#"{"a":{"b":1}}"#, r#"{"a":"null"}"#, r#"{"a":"null"}"#),
        ] {
            let mut merged = parse_object(target).expect("the target is an object");
            merge(&mut merged, parse_object(patch).expect("the patch is an object"));
            let printed = serde_json::to_string(&AsJson(&YamlValue::Map(merged)));
            assert_eq!(printed.expect("the result is printed"), expected);
        }
        for patch in ["", "null", "7", "{", "[{}, {}]"] {
            parse_object(patch).expect_err(patch);
        }
    }

    #[test]
    fn patch_keeps_the_password_unless_it_sets_or_removes_it() {
        let anna = agent("password: secret");
        let stored: DocumentStore = [anna.clone()].into_iter().collect();
        let changed_fields = |patch| -> Vec<String> {
            let merged = merge_patch(&anna, patch).expect("the patch is an object");
            let fields = plan(&stored, &merged).changes.into_iter().flat_map(|it| it.fields);
            fields.map(|field| format!("{}={}", field.field, field.after)).collect()
        };
        assert_eq!(changed_fields("{}"), [""; 0]);
        assert_eq!(changed_fields(r#"{"title": "Anna"}"#), ["title=Anna"]);
        assert_eq!(changed_fields(r#"{"password": "other"}"#), ["password=(changed)"]);
        assert_eq!(changed_fields(r#"{"password": null}"#), ["password="]);
    }

    #[test]
    fn etag_depends_only_on_the_visible_settings() {
        let anna = agent("title: Anna, password: one");
        assert_eq!(etag(&anna), etag(&agent("password: two, title: Anna")));
        assert_ne!(etag(&anna), etag(&agent("title: Anne, password: one")));

        let stored: DocumentStore = [anna].into_iter().collect();
        for title in ["Anna", "Anne"] {
            let plan = plan(&stored, &format!("{{kind: Agent, name: anna, title: {title}}}"));
            assert_eq!(etag_after(&stored, &plan), etag(&agent(&format!("title: {title}"))));
        }
    }
}
