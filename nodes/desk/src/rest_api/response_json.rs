//! Converts protobuf messages to the JSON of the REST API. Every field is present, and a message or
//! optional value that is not set is null.

use api_types::{TenantName, call_statistics::AGENT_STATES};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use jiff::Timestamp;
use prost_reflect::{DynamicMessage, MapKey, ReflectMessage as _, Value};
use proto::v1::Counts;
use serde_json::{Map, Value as Json};

use super::fields::{Field, FieldTable, Format, computed_metrics, enum_name, state_duration_name};

pub(super) fn message(fields: &FieldTable, message: &DynamicMessage) -> Json {
    let mut object = Map::new();
    add_properties(fields, message, &mut object);
    Json::Object(object)
}

fn add_properties(fields: &FieldTable, message: &DynamicMessage, object: &mut Map<String, Json>) {
    let descriptor = message.descriptor();
    for field in fields.of(&descriptor) {
        let value = message.get_field(&field.descriptor);
        if let Some(inner) = value.as_message().filter(|_| field.is_inline) {
            add_properties(fields, inner, object);
            continue;
        }
        let is_unset =
            field.descriptor.supports_presence() && !message.has_field(&field.descriptor);
        let json = if is_unset {
            Json::Null
        } else if field.variable_message().is_some() && !field.is_released_as_list {
            variables(&value)
        } else {
            to_json(fields, &field.format, &value)
        };
        if let Some(name) = &field.replaced_by {
            object.insert(name.clone(), replacement(field, &value, &json));
        }
        object.insert(field.name.clone(), json);
    }
    let metrics = computed_metrics(&descriptor);
    if !metrics.is_empty() {
        let counts: Counts = message.transcode_to().unwrap_or_default();
        object.extend(metrics.iter().map(|it| (it.name.to_owned(), (it.compute)(&counts))));
    }
}

/// Returns the usual form of a deprecated field, whose released form is `json`.
fn replacement(field: &Field, value: &Value, json: &Json) -> Json {
    if field.variable_message().is_some() {
        return variables(value);
    }
    if !field.is_state_durations() {
        return json.clone();
    }
    let duration = |index: usize| json[index].as_u64().unwrap_or(0);
    let states = AGENT_STATES.iter().enumerate();
    states.map(|(index, state)| (state_duration_name(state), duration(index))).collect()
}

/// Converts a list of call variables to an object of strings.
fn variables(list: &Value) -> Json {
    let entry = |item: &Value| {
        let text = |name| Some(item.as_message()?.get_field_by_name(name)?.as_str()?.to_owned());
        text("name").zip(text("value"))
    };
    list.as_list().unwrap_or_default().iter().filter_map(entry).collect()
}

fn to_json(fields: &FieldTable, format: &Format, value: &Value) -> Json {
    match (format, value) {
        (_, Value::List(items)) => items.iter().map(|item| to_json(fields, format, item)).collect(),
        (_, Value::Map(entries)) => {
            let entries = entries.iter();
            entries.map(|(key, value)| (key_text(key), to_json(fields, format, value))).collect()
        }
        (_, Value::Message(inner)) => message(fields, inner),
        (Format::Hex, Value::U64(0)) => "".into(),
        (Format::Hex, Value::U64(id)) => format!("{id:016x}").into(),
        (Format::Id, Value::U64(id)) => id.to_string().into(),
        (Format::Time, Value::U64(0)) => Json::Null,
        (Format::Time, Value::U64(ms)) => rfc3339(*ms).into(),
        (Format::Tenant, Value::String(name)) => TenantName::new(name).display_name().into(),
        // A value that a later release added is null too.
        (Format::Enum(enumeration), Value::EnumNumber(number)) => {
            enumeration.get_value(*number).and_then(|value| enum_name(&value)).into()
        }
        (_, Value::String(text)) => text.as_str().into(),
        (_, Value::Bytes(bytes)) => STANDARD.encode(bytes).into(),
        (_, Value::Bool(flag)) => (*flag).into(),
        (_, Value::I32(number) | Value::EnumNumber(number)) => (*number).into(),
        (_, Value::I64(number)) => (*number).into(),
        (_, Value::U32(number)) => (*number).into(),
        (_, Value::U64(number)) => (*number).into(),
        (_, Value::F32(number)) => (*number).into(),
        (_, Value::F64(number)) => (*number).into(),
    }
}

fn key_text(key: &MapKey) -> String {
    match key {
        MapKey::String(text) => text.clone(),
        MapKey::Bool(flag) => flag.to_string(),
        MapKey::I32(number) => number.to_string(),
        MapKey::I64(number) => number.to_string(),
        MapKey::U32(number) => number.to_string(),
        MapKey::U64(number) => number.to_string(),
    }
}

/// Formats Unix milliseconds. A time after the year 9999 becomes the latest time that can be
/// written.
fn rfc3339(ms: u64) -> String {
    let time = i64::try_from(ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
    format!("{:.3}", time.unwrap_or(Timestamp::MAX))
}
