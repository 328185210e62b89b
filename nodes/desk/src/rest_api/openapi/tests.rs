//! Tests of the OpenAPI document that need no cluster. `tests/clients` validates its examples, and
//! the end-to-end tests validate real responses and webhook deliveries.

use std::{collections::BTreeSet, sync::LazyLock};

use proto::v1::SourceFile;
use serde_json::{Value, json};

use super::enums;
use crate::rest_api::tests::{api, build, column};

static DOCUMENT: LazyLock<Value> =
    LazyLock::new(|| super::document(api()).expect("the document can be generated"));

fn schema(name: &str) -> &'static Value {
    &DOCUMENT["components"]["schemas"][name]
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

/// Returns the path, the method and the definition of each operation.
fn operations() -> impl Iterator<Item = (&'static String, &'static String, &'static Value)> {
    entries(&DOCUMENT["paths"])
        .flat_map(|(path, methods)| entries(methods).map(move |(method, it)| (path, method, it)))
}

/// Returns the values of a field that refers to an enum.
fn values_of(field: &Value) -> &'static Value {
    let target = field["$ref"].as_str().or(field["anyOf"][0]["$ref"].as_str());
    &schema(target.and_then(|it| it.rsplit('/').next()).unwrap_or_default())["enum"]
}

#[test]
fn document_has_descriptions_roles_and_errors() {
    let document = &*DOCUMENT;
    let search = &document["paths"]["/api/v1/contacts"]["get"];
    assert_eq!(search["summary"], "Searches the ended calls, newest first.");
    assert!(column(&search["parameters"], "name").starts_with(&["caller", "number"]));
    assert!(column(&search["parameters"], "description")[0].contains("caller ID"));
    assert_eq!(search["responses"]["429"]["$ref"], "#/components/responses/limit_reached");
    let put = &document["paths"]["/api/v1/config/{kind}/{name}"]["put"];
    assert_eq!(put["x-roles"], json!(["operator", "admin"]));
    assert_eq!(search["security"], json!([{ "bearer": ["history:read"] }]));
    assert!(column(&put["parameters"], "name").ends_with(&["If-Match", "If-None-Match"]));
    assert_eq!(put["responses"]["412"]["$ref"], "#/components/responses/precondition_failed");
    assert_eq!(document["components"]["securitySchemes"]["bearer"]["scheme"], "bearer");
    let ended = &document["components"]["schemas"]["CallInfo"]["properties"]["ended_at"];
    assert_eq!(ended["description"], "When the call ended. Null if it is still active.");
    let text = document.to_string();
    for reference in text.split(r##""$ref":"#"##).skip(1) {
        let pointer = reference.split('"').next().unwrap_or_default();
        assert!(document.pointer(pointer).is_some_and(Value::is_object), "{pointer}");
    }
}

#[test]
fn released_operation_ids_and_schema_names_remain() {
    let ids: BTreeSet<_> = operations().filter_map(|(.., it)| it["operationId"].as_str()).collect();
    for name in include_str!("released_names.txt").lines().filter(|line| !line.starts_with('#')) {
        assert!(ids.contains(name) || schema(name).is_object(), "{name} is gone");
    }
}

#[test]
fn enums_are_open_in_responses_and_closed_in_requests() {
    let outcome = &schema("ContactRecord")["properties"]["outcome"];
    assert_eq!(values_of(outcome), &json!(["completed", "abandoned", "refused", "failed"]));
    assert_eq!(outcome["anyOf"][1], json!({ "type": "string" }));
    let call_states = values_of(&schema("CallInfo")["properties"]["state"]);
    assert_eq!([&call_states[0], &call_states[11]], ["in-flow", "ended"]);
    let agent_states = values_of(&schema("AgentInfo")["properties"]["state"]);
    assert_eq!(agent_states, &json!(api_types::call_statistics::AGENT_STATES[..8]));

    let filters = DOCUMENT["paths"]["/api/v1/contacts"]["get"]["parameters"].as_array();
    let filter = filters.into_iter().flatten().find(|filter| filter["name"] == "outcome");
    assert_eq!(filter.map(|it| &it["schema"]), Some(&outcome["anyOf"][0]));
}

#[test]
fn every_field_whose_comment_lists_values_has_an_enum() {
    let descriptions = super::descriptions::Descriptions::new(api());
    for path in enums::string_fields() {
        let found = api().field(path).and_then(|it| enums::of_field(api(), &descriptions, it));
        assert!(found.is_some_and(|it| it.values.len() > 1), "{path} has no values");
    }

    // These name other fields, or hold free text besides their listed values.
    let open_sets = ["ended_by", "intent", "queue", "supervisor", "base_note"];
    let mut fields: Vec<(&str, &Value, &Value)> = Vec::new();
    let mut objects: Vec<&Value> =
        entries(&DOCUMENT["components"]["schemas"]).map(|(_, schema)| schema).collect();
    for (.., operation) in operations() {
        objects.push(&operation["requestBody"]["content"]["application/json"]["schema"]);
        let parameters = operation["parameters"].as_array().into_iter().flatten();
        let parameters = parameters.filter(|parameter| parameter["in"] == "query");
        fields.extend(
            parameters.map(|it| (it["name"].as_str().unwrap_or_default(), &it["schema"], it)),
        );
    }
    // Configuration documents take their enums from `schema.json`.
    objects.retain(|object| object["unevaluatedProperties"].is_null());
    let properties = objects.into_iter().flat_map(|object| entries(&object["properties"]));
    fields.extend(properties.map(|(name, property)| (name.as_str(), property, property)));

    let mut missing = Vec::new();
    for (name, schema, described) in fields {
        let schema = schema.get("items").unwrap_or(schema);
        let is_text = schema["type"] == "string" || schema["type"][0] == "string";
        let has_enum = schema["enum"].is_array() || values_of(schema).is_array();
        let text = described["description"].as_str().unwrap_or_default();
        let is_list = text.contains(" or `") && !text.contains("such as");
        if is_text && !has_enum && is_list && enums::listed_values(text).len() > 1 {
            missing.extend((!open_sets.contains(&name)).then_some((name, text)));
        }
    }
    assert!(missing.is_empty(), "add these fields to STRING_ENUMS: {missing:#?}");
}

#[test]
fn every_document_kind_has_a_schema_and_a_valid_example() {
    for kind in config::DocumentKind::user_kinds() {
        let name = format!("{}Document", kind.name);
        assert!(schema("Document")["discriminator"]["mapping"][kind.name].is_string());
        let example = &schema(&name)["examples"][0];
        assert_eq!(example["kind"], kind.name, "add an example of {name} to examples.json");
        let file = SourceFile { name, text: example.to_string() };
        assert_eq!(config::parse(&[file]).err(), None);
    }
}

#[tokio::test]
async fn the_desk_accepts_the_example_of_every_request() {
    for (path, method, operation) in operations().filter(|(.., it)| it["security"] != json!([])) {
        let mut url = path.trim_start_matches("/api/v1").to_owned();
        let mut query = Vec::new();
        let parameters = operation["parameters"].as_array().into_iter().flatten();
        for parameter in parameters.filter(|parameter| parameter["required"] == true) {
            let [name, value] = ["name", "example"].map(|it| parameter[it].as_str().unwrap_or("1"));
            assert!(!value.is_empty(), "add an example of {name} in {path} to examples.json");
            url = url.replace(&format!("{{{name}}}"), value);
            query.extend((parameter["in"] == "query").then(|| format!("{name}={value}")));
        }
        let body = operation["requestBody"]["content"]["application/json"].get("example");
        let line = format!("{} {url}?{}", method.to_uppercase(), query.join("&"));
        let result = build(&line, &body.map(Value::to_string).unwrap_or_default()).await;
        assert!(result.is_ok(), "{line}: {result:?}");
    }
}

#[test]
fn variant_for_generators_has_one_type_for_each_field() {
    fn count_choices(value: &Value) -> usize {
        let forms = value["anyOf"].as_array().into_iter().flatten().map(|it| &it["type"]);
        let types = value["type"].as_array().into_iter().flatten().chain(forms);
        let inner = value.as_array().into_iter().flatten().chain(entries(value).map(|(_, it)| it));
        usize::from(types.filter(|it| *it != "null").count() > 1)
            + inner.map(count_choices).sum::<usize>()
    }

    let mut variant = DOCUMENT.clone();
    super::single_types::convert(&mut variant);
    assert!(count_choices(&DOCUMENT) > 100);
    assert_eq!(count_choices(&variant), 0);

    let schemas = &variant["components"]["schemas"];
    assert_eq!(schemas["Work"]["properties"]["kind"]["type"], json!(["string", "null"]));
    let text = &schemas["PromptDocument"]["properties"]["text"];
    assert!(text["type"].is_null() && text["description"].is_string(), "{text}");
}
