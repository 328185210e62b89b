//! Generates `nodes/desk/pages/config/schema.json`, from which the web application derives its
//! configuration forms. It has the same sections and fields as the reference page.

use serde_json::{Map, Value as Json, json};

use super::{reference_table_rows::ReferenceTableRow, value_types::remove_nulls};
use crate::{BUILT_IN_PROMPTS, DocumentKind, DocumentScope, yaml::yaml_key_aliases::ALIASES};

/// Returns the JSON with one field per line, so that a change is easy to review.
pub(super) fn to_json(sections: &[(String, Vec<ReferenceTableRow>)]) -> String {
    let kinds: Map<String, Json> = DocumentKind::user_kinds()
        .map(|kind| {
            let is_cluster_wide = kind.scope == DocumentScope::Cluster;
            let json = json!({"path": kind.cli_names[1], "isClusterWide": is_cluster_wide, "canJoinUnit": kind.can_join_unit()});
            (kind.name.to_owned(), json)
        })
        .collect();
    let former_keys: Map<String, Json> =
        ALIASES.iter().map(|(key, former)| ((*key).to_owned(), json!(former))).collect();
    let sections: Vec<String> = sections
        .iter()
        .filter(|(_, rows)| !rows.is_empty())
        .map(|(id, rows)| {
            // A key such as `to[].for` documents a part of another field.
            let rows = rows.iter().filter(|row| !row.key.contains('['));
            let fields: Vec<String> = rows.map(|row| field(row).to_string()).collect();
            format!("\"{id}\": [\n{}\n]", fields.join(",\n"))
        })
        .collect();
    format!(
        "{{\n\"kinds\": {},\n\"formerKeys\": {},\n\"builtInPrompts\": {},\n\"sections\": {{\n{}\n}}\n}}\n",
        sorted(Json::Object(kinds)),
        sorted(Json::Object(former_keys)),
        json!(BUILT_IN_PROMPTS.as_slice()),
        sections.join(",\n")
    )
}

fn field(row: &ReferenceTableRow) -> Json {
    let described = row.values.iter().flat_map(|values| values.members);
    let value_help: Map<String, Json> = described
        .filter(|value| !value.comment.is_empty())
        .map(|value| (value.name.to_owned(), json!(value.comment)))
        .collect();
    let mut json = json!({
        "key": row.key,
        "value": row.value.to_json(),
        "required": row.is_required.then_some(true),
        "default": row.default,
        "help": row.description,
        "valueHelp": (!value_help.is_empty()).then_some(value_help),
    });
    remove_nulls(&mut json);
    sorted(json)
}

/// Sorts the keys, whose order would otherwise depend on the features of `serde_json`.
fn sorted(mut json: Json) -> Json {
    json.sort_all_objects();
    json
}
