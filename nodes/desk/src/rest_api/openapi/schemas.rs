//! Generates the JSON Schemas of requests and responses.

use api_types::call_statistics::AGENT_STATES;
use prost_reflect::{Kind, MessageDescriptor};
use serde_json::{Map, Value, json};

use super::{descriptions::Descriptions, enums, error_responses::all_errors};
use crate::rest_api::{
    RestApi,
    fields::{Field, Format, Property, state_duration_name},
};

/// Collects the named schemas while the operations are generated.
pub(super) struct Schemas<'a> {
    api: &'a RestApi,
    pub(super) descriptions: Descriptions<'a>,
    named: Map<String, Value>,
}

impl<'a> Schemas<'a> {
    pub(super) fn new(api: &'a RestApi) -> Self {
        Self { api, descriptions: Descriptions::new(api), named: Map::new() }
    }

    /// Returns all named schemas.
    pub(super) fn finish(mut self) -> Map<String, Value> {
        let detail = self.api.pool.get_message_by_name("cordboard.v1.DocumentError");
        let detail = detail.map(|message| self.output_reference(&message));
        let codes: Vec<&str> = all_errors().map(|(_, code, _)| code).collect();
        let code = open_enum(self.define("ErrorCode", json!({ "type": "string", "enum": codes })));
        let details = "The errors in configuration documents.";
        let error = object(map([
            ("code", described(code, "The kind of error, for programs.")),
            ("message", json!({ "type": "string", "description": "What failed, and why." })),
            ("details", json!({ "type": "array", "items": detail, "description": details })),
        ]));
        self.define("Error", error);
        self.named
    }

    /// Adds a named schema, and returns a reference to it.
    pub(super) fn define(&mut self, name: &str, schema: Value) -> Value {
        let earlier = self.named.insert(name.to_owned(), schema);
        let is_unique = earlier.is_none_or(|it| it.is_null() || it == self.named[name]);
        debug_assert!(is_unique, "two different schemas are named {name}");
        reference(name)
    }

    /// Returns a reference to the schema of a message in responses.
    pub(super) fn output_reference(&mut self, message: &MessageDescriptor) -> Value {
        let name = self.schema_name(message);
        if !self.named.contains_key(&name) {
            // The placeholder ends the recursion for a message that contains itself.
            self.named.insert(name.clone(), Value::Null);
            let schema = object(self.output_properties(message));
            let schema = described(schema, &self.descriptions.of_message(message));
            self.define(&name, schema);
        }
        reference(&name)
    }

    pub(super) fn output_properties(&mut self, message: &MessageDescriptor) -> Map<String, Value> {
        let (api, mut properties) = (self.api, Map::new());
        for property in api.fields.properties(message) {
            let schema = match &property {
                Property::Field(field) => deprecated_if_replaced(self.output(field), field),
                Property::Replacement(field, _) => self.replacement(field),
                Property::Computed(metric) => {
                    json!({ "type": [metric.json_type, "null"], "description": metric.description })
                }
            };
            properties.insert(property.name().to_owned(), schema);
        }
        properties
    }

    /// Returns the schema of a response field.
    pub(super) fn output(&mut self, field: &Field) -> Value {
        let description = self.descriptions.of_field(field, false);
        if field.variable_message().is_some() && !field.is_released_as_list {
            return described(variables(), &description);
        }
        let item = match (&field.format, self.enum_reference(field)) {
            (Format::Enum(_), Some(values)) => nullable(open_enum(values)),
            (_, Some(values)) => open_enum(values),
            (Format::Object(message), None) => self.output_reference(message),
            (Format::Hex, None) => json!({ "type": "string", "pattern": "^([0-9a-f]{16})?$" }),
            (Format::Time, None) => nullable(scalar(field)),
            (_, None) => scalar(field),
        };
        let schema = if field.descriptor.is_map() {
            json!({ "type": "object", "additionalProperties": item })
        } else if field.descriptor.is_list() {
            json!({ "type": "array", "items": item })
        } else if field.descriptor.supports_presence() {
            nullable(item)
        } else {
            item
        };
        described(schema, &description)
    }

    /// Returns the schema of the property that replaces a deprecated field.
    fn replacement(&mut self, field: &Field) -> Value {
        if field.variable_message().is_some() {
            return described(variables(), &self.descriptions.of_field(field, false));
        }
        if !field.is_state_durations() {
            return self.output(field);
        }
        let duration = |state: &str| {
            let text = format!("The time in the state `{state}`.");
            let schema =
                json!({ "type": "integer", "format": "int64", "minimum": 0, "description": text });
            (state_duration_name(state), schema)
        };
        let text = "The time that an agent spent in each state.";
        let schema = object(AGENT_STATES.into_iter().map(duration).collect());
        described(self.define("StateDurations", described(schema, text)), text)
    }

    /// Returns the schema of a request field.
    pub(super) fn input(&mut self, field: &Field) -> Value {
        let description = self.descriptions.of_field(field, true);
        let text_map =
            json!({ "type": "object", "additionalProperties": { "type": ["string", "null"] } });
        let is_variables = field.variable_message().is_some();
        if field.descriptor.is_map() || is_variables && !field.is_released_as_list {
            return described(text_map, &description);
        }
        let api = self.api;
        let mut schema = match (&field.format, self.enum_reference(field)) {
            (_, Some(values)) => values,
            (Format::Object(message), None) => {
                let fields = api.fields.of(message).iter().map(|field| (field, false));
                self.input_object(&fields.collect::<Vec<_>>())
            }
            (Format::Time, None) => {
                json!({ "type": "string", "examples": ["today", "-2h", "2026-05-04T09:00:00Z"] })
            }
            (_, None) => scalar(field),
        };
        if field.descriptor.is_list() {
            schema = json!({ "type": "array", "items": schema });
        }
        if is_variables {
            schema["deprecated"] = true.into();
            schema = json!({ "anyOf": [text_map, schema] });
        }
        described(schema, &description)
    }

    /// Returns the schema of a request object. Each field comes with whether it is required.
    pub(super) fn input_object(&mut self, fields: &[(&Field, bool)]) -> Value {
        let (mut properties, mut required) = (Map::new(), Vec::new());
        for &(field, is_required) in fields {
            let schema = self.input(field);
            if is_required {
                required.push(field.name.as_str());
            }
            properties
                .insert(field.name.clone(), if is_required { schema } else { nullable(schema) });
        }
        json!({
            "type": "object",
            "properties": properties,
            "required": required,
            "additionalProperties": false,
        })
    }

    /// Returns a reference to the enum of a field whose values are a closed set.
    fn enum_reference(&mut self, field: &Field) -> Option<Value> {
        let found = enums::of_field(self.api, &self.descriptions, field)?;
        let schema = json!({ "type": "string", "enum": found.values });
        Some(self.define(&found.name, described(schema, &found.description)))
    }

    fn schema_name(&self, message: &MessageDescriptor) -> String {
        let extension = self.api.pool.get_extension_by_name("cordboard.v1.rest_schema");
        let options = message.options();
        let value = extension.map(|extension| options.get_extension(&extension).into_owned());
        let name = value.as_ref().and_then(|value| value.as_str()).filter(|name| !name.is_empty());
        name.unwrap_or(message.name()).to_owned()
    }
}

pub(super) fn reference(name: &str) -> Value {
    json!({ "$ref": format!("#/components/schemas/{name}") })
}

/// Returns the schema of a response object, in which every property is present.
pub(super) fn object(properties: Map<String, Value>) -> Value {
    let mut schema = json!({ "type": "object", "required": properties.keys().collect::<Vec<_>>() });
    schema["properties"] = properties.into();
    schema
}

pub(super) fn map<const N: usize>(entries: [(&str, Value); N]) -> Map<String, Value> {
    entries.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

fn scalar(field: &Field) -> Value {
    match (&field.format, field.descriptor.kind()) {
        (Format::Bool, _) => json!({ "type": "boolean" }),
        (Format::Integer, Kind::Uint32) => {
            json!({ "type": "integer", "format": "int64", "minimum": 0, "maximum": u32::MAX })
        }
        (Format::Integer, Kind::Uint64) => {
            json!({ "type": "integer", "format": "int64", "minimum": 0 })
        }
        (Format::Integer, _) => json!({ "type": "integer", "format": "int64" }),
        (Format::Float, _) => json!({ "type": "number" }),
        (Format::Text | Format::Tenant | Format::Enum(_), _) => json!({ "type": "string" }),
        (Format::Base64, _) => json!({ "type": "string", "contentEncoding": "base64" }),
        (Format::Id, _) => json!({ "type": "string", "pattern": "^[0-9]{1,20}$" }),
        (Format::Hex, _) => json!({ "type": "string", "pattern": "^[0-9a-fA-F]{16}$" }),
        (Format::Time, _) => json!({ "type": "string", "format": "date-time" }),
        (Format::Object(_), _) => json!({ "type": "object" }),
    }
}

fn variables() -> Value {
    json!({ "type": "object", "additionalProperties": { "type": "string" } })
}

/// Returns the schema of a response value from an enum. It allows any string, so that a generated
/// client accepts a value that a later release adds.
fn open_enum(values: Value) -> Value {
    let mut schema = json!({ "type": "string" });
    schema["anyOf"] = vec![values, json!({ "type": "string" })].into();
    schema
}

pub(super) fn nullable(mut schema: Value) -> Value {
    let null = json!({ "type": "null" });
    if let Some(target) = schema.as_object_mut().and_then(|schema| schema.remove("$ref")) {
        schema["anyOf"] = json!([{ "$ref": target }]);
    }
    if let Some(choices) = schema.get_mut("anyOf").and_then(Value::as_array_mut)
        && !choices.contains(&null)
    {
        choices.push(null);
    }
    if schema["type"].is_string() {
        schema["type"] = vec![schema["type"].take(), "null".into()].into();
    }
    schema
}

fn deprecated_if_replaced(mut schema: Value, field: &Field) -> Value {
    let Some(name) = &field.replaced_by else { return schema };
    let text = schema["description"].as_str().unwrap_or_default();
    let text = format!("Deprecated: use `{name}`. {text}");
    schema["deprecated"] = true.into();
    described(schema, text.trim_end())
}

pub(super) fn described(mut schema: Value, description: &str) -> Value {
    if !description.is_empty() {
        schema["description"] = description.into();
    }
    schema
}

/// Returns the schema of an object whose `property` says which of the named schemas it has. Each
/// variant is that property's value with the name of its schema.
pub(super) fn tagged_union(property: &str, variants: &[(&str, String)]) -> Value {
    let references: Vec<Value> = variants.iter().map(|(_, name)| reference(name)).collect();
    let mapping: Value =
        variants.iter().map(|(tag, name)| (*tag, reference(name)["$ref"].take())).collect();
    json!({ "oneOf": references, "discriminator": { "propertyName": property, "mapping": mapping } })
}

/// Converts a name such as `http-lookup` or `agent.state_changed` to a part of a schema's name.
pub(super) fn pascal_case(name: &str) -> String {
    let mut result = String::new();
    for mut letters in name.split(['-', '_', '.']).map(str::chars) {
        result.extend(letters.next().map(|first| first.to_ascii_uppercase()));
        result.extend(letters);
    }
    result
}
