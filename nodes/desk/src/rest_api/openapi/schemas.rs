//! Generates the JSON Schemas of requests and responses.

use prost_reflect::{Kind, MessageDescriptor};
use serde_json::{Map, Value, json};

use super::descriptions::Descriptions;
use crate::rest_api::{
    RestApi,
    errors::ERROR_KINDS,
    fields::{Field, Format, Property, enum_names},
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
        let codes: Vec<&str> = ERROR_KINDS.iter().map(|(_, code, _)| *code).collect();
        let details = "The errors in configuration documents.";
        let error = object(map([
            ("code", json!({ "type": "string", "enum": codes })),
            ("message", json!({ "type": "string", "description": "What failed, and why." })),
            ("details", json!({ "type": "array", "items": detail, "description": details })),
        ]));
        let kinds: Vec<&str> = config::DocumentKind::user_kinds().map(|kind| kind.name).collect();
        let mut document = object(map([
            ("kind", json!({ "type": "string", "enum": kinds })),
            ("name", json!({ "type": "string" })),
        ]));
        document["additionalProperties"] = true.into();
        document["description"] = "A configuration document, with the same keys as in YAML. \
                                   `cordctl explain KIND` describes them."
            .into();
        self.named.extend(map([("Error", error), ("Document", document)]));
        self.named
    }

    /// Returns a reference to the schema of a message in responses.
    pub(super) fn output_reference(&mut self, message: &MessageDescriptor) -> Value {
        let name = self.schema_name(message);
        if !self.named.contains_key(&name) {
            // The placeholder ends the recursion for a message that contains itself.
            self.named.insert(name.clone(), Value::Null);
            let schema = object(self.output_properties(message));
            let schema = described(schema, self.descriptions.of_message(message));
            self.named.insert(name.clone(), schema);
        }
        reference(&name)
    }

    pub(super) fn output_properties(&mut self, message: &MessageDescriptor) -> Map<String, Value> {
        let (api, mut properties) = (self.api, Map::new());
        for property in api.fields.properties(message) {
            let schema = match &property {
                Property::Field(field) => self.output(field),
                Property::Computed(metric) => {
                    json!({ "type": [metric.json_type, "null"], "description": metric.description })
                }
            };
            properties.insert(property.name().to_owned(), schema);
        }
        properties
    }

    fn output(&mut self, field: &Field) -> Value {
        let item = match &field.format {
            Format::Object(message) => self.output_reference(message),
            Format::Hex => json!({ "type": "string", "pattern": "^([0-9a-f]{16})?$" }),
            Format::Time | Format::Enum(_) => nullable(scalar(field)),
            _ => scalar(field),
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
        described(schema, self.descriptions.of_field(field, false))
    }

    /// Returns the schema of a request field.
    pub(super) fn input(&self, field: &Field) -> Value {
        let mut schema = match &field.format {
            Format::Object(message) => {
                let fields = self.api.fields.of(message).iter().map(|field| (field, false));
                self.input_object(&fields.collect::<Vec<_>>())
            }
            Format::Time => {
                json!({ "type": "string", "examples": ["today", "-2h", "2026-05-04T09:00:00Z"] })
            }
            _ => scalar(field),
        };
        if field.descriptor.is_list() {
            schema = json!({ "type": "array", "items": schema });
        }
        described(schema, self.descriptions.of_field(field, true))
    }

    /// Returns the schema of a request object. Each field comes with whether it is required.
    pub(super) fn input_object(&self, fields: &[(&Field, bool)]) -> Value {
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
        (Format::Text | Format::Tenant, _) => json!({ "type": "string" }),
        (Format::Base64, _) => json!({ "type": "string", "contentEncoding": "base64" }),
        (Format::Id, _) => json!({ "type": "string", "pattern": "^[0-9]{1,20}$" }),
        (Format::Hex, _) => json!({ "type": "string", "pattern": "^[0-9a-fA-F]{16}$" }),
        (Format::Time, _) => json!({ "type": "string", "format": "date-time" }),
        (Format::Enum(enumeration), _) => {
            json!({ "type": "string", "enum": enum_names(enumeration) })
        }
        (Format::Object(_), _) => json!({ "type": "object" }),
    }
}

fn nullable(mut schema: Value) -> Value {
    if schema.get("$ref").is_some() {
        return json!({ "anyOf": [schema, { "type": "null" }] });
    }
    if schema["type"].is_string() {
        schema["type"] = vec![schema["type"].take(), "null".into()].into();
        if let Some(values) = schema.get_mut("enum").and_then(Value::as_array_mut) {
            values.push(Value::Null);
        }
    }
    schema
}

fn described(mut schema: Value, description: String) -> Value {
    if !description.is_empty() {
        schema["description"] = description.into();
    }
    schema
}
