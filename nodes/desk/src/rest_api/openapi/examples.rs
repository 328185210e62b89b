//! Adds examples to the OpenAPI document.
//!
//! `examples.json` has an example of each document kind under `documents`, and the request bodies
//! that need more than their required fields under `requests`. All other examples are composed from
//! their schemas and from the sample `values`, whose keys are `SCHEMA.PROPERTY` or `PROPERTY`.
//! Outside a named schema, the operation's tag takes the place of `SCHEMA`. The name of an enum
//! selects one of its values.

use anyhow::Context as _;
use serde_json::{Value, json};

use crate::rest_api::http_input::JSON;

const EXAMPLES: &str = include_str!("examples.json");
/// The depth at which the example of a schema that contains itself ends.
const DEPTH_MAX: usize = 12;

pub(super) fn add(document: &mut Value) -> anyhow::Result<()> {
    let examples: Value = serde_json::from_str(EXAMPLES).context("examples.json is not JSON")?;
    let schemas = &mut document["components"]["schemas"];
    for example in examples["documents"].as_array().into_iter().flatten() {
        let name = format!("{}Document", example["kind"].as_str().unwrap_or_default());
        if let Some(schema) = schemas.get_mut(&name) {
            schema["examples"] = json!([example]);
        }
    }
    schemas["Document"]["examples"] = schemas["QueueDocument"]["examples"].clone();

    let schemas = schemas.clone();
    let sampler = Sampler { schemas: &schemas, values: &examples["values"] };
    for section in ["paths", "webhooks"] {
        for operation in values_mut(&mut document[section]).flat_map(values_mut) {
            let id = operation["operationId"].as_str().unwrap_or_default();
            let request = examples["requests"].get(id);
            sampler.add_to_operation(operation, request);
        }
    }
    Ok(())
}

struct Sampler<'a> {
    schemas: &'a Value,
    values: &'a Value,
}

impl Sampler<'_> {
    fn add_to_operation(&self, operation: &mut Value, request: Option<&Value>) {
        let tag = operation["tags"][0].as_str().unwrap_or_default().to_owned();
        let parameters = operation.get_mut("parameters").and_then(Value::as_array_mut);
        for parameter in parameters.into_iter().flatten().filter(|it| it["required"] == true) {
            let name = parameter["name"].as_str().unwrap_or_default();
            let example = self.sample(&parameter["schema"], &tag, name, 0);
            parameter["example"] = example;
        }

        let request_types = operation.pointer_mut("/requestBody/content").into_iter();
        for body in request_types.flat_map(values_mut).filter(|it| it.get("schema").is_some()) {
            let example = request.cloned();
            body["example"] = example.unwrap_or_else(|| self.sample(&body["schema"], &tag, "", 0));
        }

        for response in values_mut(&mut operation["responses"]) {
            if let Some(body) = response.get_mut("content").and_then(|types| types.get_mut(JSON)) {
                body["example"] = self.sample(&body["schema"], &tag, "", 0);
            }
        }
    }

    /// Returns a value for the property `name` of the schema `owner`. An object gets its required
    /// properties, and a list gets one item.
    fn sample(&self, schema: &Value, owner: &str, name: &str, depth: usize) -> Value {
        let owned = self.values.get(format!("{owner}.{name}"));
        if let Some(value) = owned.or(schema.get("const")).or(schema["examples"].get(0)) {
            return value.clone();
        }
        if let Some((_, target)) = schema["$ref"].as_str().and_then(|it| it.rsplit_once('/')) {
            return self.sample(&self.schemas[target], target, name, depth);
        }
        if let Some(first) = schema["anyOf"].get(0) {
            return self.sample(first, owner, name, depth);
        }

        let known = &self.values[name];
        if let Some(values) = schema["enum"].as_array() {
            let preferred =
                values.iter().find(|value| [known, &self.values[owner]].contains(value));
            return preferred.or(values.first()).cloned().unwrap_or_default();
        }
        let pattern = schema["pattern"].as_str().unwrap_or_default();
        match schema["type"].as_str().or(schema["type"][0].as_str()).unwrap_or_default() {
            "object" if known.is_object() && schema.get("properties").is_none() => known.clone(),
            "object" => {
                let names = schema["required"].as_array().into_iter().flatten();
                let property = |name: &str| {
                    (
                        name.to_owned(),
                        self.sample(&schema["properties"][name], owner, name, depth + 1),
                    )
                };
                names.filter_map(Value::as_str).map(property).collect()
            }
            "array" if depth >= DEPTH_MAX => json!([]),
            "array" => {
                let item = self.sample(&schema["items"], owner, name, depth + 1);
                if item == "" { json!([]) } else { json!([item]) }
            }
            "string" if pattern.contains("{16}") => "00a3f19c5d7e2b48".into(),
            "string" if !pattern.is_empty() => "42".into(),
            "string" if known.is_string() => known.clone(),
            "string" if schema["format"] == "date-time" => "2026-05-04T09:00:00.000Z".into(),
            "string" => "".into(),
            "integer" if known.is_u64() => known.clone(),
            "integer" if name.ends_with("_ms") => 15_000.into(),
            "integer" => 1.into(),
            "number" => json!(0.8),
            "boolean" => known.as_bool().unwrap_or(false).into(),
            _ => Value::Null,
        }
    }
}

fn values_mut(object: &mut Value) -> impl Iterator<Item = &mut Value> {
    object.as_object_mut().into_iter().flat_map(|object| object.values_mut())
}
