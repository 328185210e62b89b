//! Checks JSON against the schemas of the OpenAPI document, more strictly than JSON Schema does: an
//! undocumented property is an error, and so is an unlisted value of an open enum.

use anyhow::{Context as _, bail, ensure};
use serde_json::Value;

/// Follows a `$ref`.
pub(super) fn resolve<'a>(document: &'a Value, value: &'a Value) -> &'a Value {
    let target = value["$ref"].as_str().and_then(|it| document.pointer(it.get(1..)?));
    target.unwrap_or(value)
}

pub(super) fn validate(document: &Value, schema: &Value, value: &Value) -> anyhow::Result<()> {
    let schema = resolve(document, schema);
    if let Some(property) = schema["discriminator"]["propertyName"].as_str() {
        let tag = value[property].as_str().unwrap_or_default();
        let target = schema["discriminator"]["mapping"][tag].as_str();
        let variant = target.and_then(|it| document.pointer(it.get(1..)?));
        return validate(document, variant.with_context(|| format!("unknown {property}"))?, value);
    }
    if let Some(choices) = schema["anyOf"].as_array() {
        let is_open_enum = schema.get("type").is_some();
        if is_open_enum && value.as_str().is_some_and(|text| !text.is_empty()) {
            return validate(document, &schema["anyOf"][0], value);
        }
        let results = choices.iter().map(|choice| validate(document, choice, value));
        return results.reduce(|first, second| second.or(first)).context("anyOf is empty")?;
    }

    let is_listed = schema["enum"].as_array().is_none_or(|values| values.contains(value));
    ensure!(has_type(schema, value) && is_listed, "{value} does not match {schema}");
    for item in value.as_array().into_iter().flatten() {
        validate(document, &schema["items"], item)?;
    }

    let is_any_object =
        schema.get("properties").is_none() && schema.get("additionalProperties").is_none();
    let Some(object) = value.as_object().filter(|_| !is_any_object) else { return Ok(()) };
    for name in schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str) {
        ensure!(object.contains_key(name), "{name} is missing");
    }
    for (name, value) in object {
        match schema["properties"].get(name).or_else(|| schema.get("additionalProperties")) {
            None | Some(Value::Bool(false)) => bail!("{name} is not documented"),
            Some(property) => validate(document, property, value).with_context(|| name.clone())?,
        }
    }
    Ok(())
}

fn has_type(schema: &Value, value: &Value) -> bool {
    let allows = |name: &str| match &schema["type"] {
        Value::Array(types) => types.iter().any(|known| known == name),
        single => single == name,
    };
    match value {
        Value::Null => allows("null"),
        Value::Bool(_) => allows("boolean"),
        Value::Number(number) => allows("number") || allows("integer") && !number.is_f64(),
        Value::String(_) => allows("string"),
        Value::Array(_) => allows("array"),
        Value::Object(_) => allows("object"),
    }
}
