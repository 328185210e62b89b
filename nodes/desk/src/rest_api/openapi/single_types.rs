//! Derives the variant of the OpenAPI document in which each field has one type. Generators for languages
//! without union types, such as Java, turn a choice of types into code that does not compile.

use serde_json::{Map, Value, json};

/// Replaces each choice between strings with a string, and any other choice of types with an untyped value.
pub(crate) fn convert(document: &mut Value) {
    let schemas = document["components"]["schemas"].clone();
    visit(document, &schemas);
}

fn visit(value: &mut Value, schemas: &Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| visit(item, schemas)),
        Value::Object(schema) => {
            merge_forms(schema, schemas);
            schema.values_mut().for_each(|inner| visit(inner, schemas));
        }
        _ => {}
    }
}

fn merge_forms(schema: &mut Map<String, Value>, schemas: &Value) {
    let list = |key: &str| schema.get(key).and_then(Value::as_array).map_or(&[][..], Vec::as_slice);
    let (nulls, forms): (Vec<_>, Vec<_>) =
        list("anyOf").iter().partition(|it| it["type"] == "null");
    if forms.len() < 2 && list("type").iter().filter(|it| *it != "null").count() < 2 {
        return;
    }

    let is_string = |form: &&Value| {
        let name = form["$ref"].as_str().and_then(|it| it.rsplit('/').next());
        name.map_or(*form, |name| &schemas[name])["type"] == "string"
    };
    let string = if nulls.is_empty() { json!("string") } else { json!(["string", "null"]) };
    if !forms.is_empty() && forms.iter().all(is_string) {
        schema.insert("type".to_owned(), string);
    } else {
        schema.remove("type");
        schema.remove("default");
    }
    schema.remove("anyOf");
}
