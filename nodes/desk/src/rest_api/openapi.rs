//! Generates the OpenAPI 3.1 document from the routes, the RPCs' policies and the comments in the
//! `.proto` files.

mod descriptions;
mod documents;
mod enums;
mod error_responses;
mod examples;
mod schemas;
pub(super) mod single_types;
#[cfg(test)]
mod tests;
mod webhooks;

use api_types::{
    rpc_policies::{self, Role},
    token_scopes::{self, ScopeAccess},
};
use axum::http::Method;
use serde_json::{Value, json};

use super::{
    OPENAPI_OPERATION, OPENAPI_PATH, PATH_PREFIX, RestApi,
    audio::WAV,
    document_search,
    documents::{VERSION_HEADER, kinds_in_paths},
    http_input::{JSON, MERGE_PATCH, YAML},
    idempotency,
    paging::{NEXT_PAGE_TOKEN, PAGE_SIZE, PAGE_SIZE_DEFAULT, PAGE_SIZE_MAX, PAGE_TOKEN},
    recording_audio::OGG,
    routes::{Input, Location, Route, Shape},
};
use schemas::{Schemas, object, reference};

const INTRODUCTION: &str = "The REST API of the Cordboard contact centre. Each token belongs to \
    one tenant and has one role. Times are RFC 3339. Requests also accept days and local times in the \
    tenant's time zone, such as `today` or `2026-05-04T09:00`, and relative times such as `-2h`. \
    Fields that end in `_ms` are durations in milliseconds. \n\n\
    Later releases may add operations, fields and enum values, and remove none. In responses and \
    webhook events, each enum also allows any other string, so a generated client accepts later \
    values. Such a field is empty or null if it has no value. Requests and configuration documents \
    allow only the listed values, so generate the client again before you use a later one.";

pub(super) fn document(api: &RestApi) -> anyhow::Result<Value> {
    let mut schemas = Schemas::new(api);
    documents::define(&mut schemas)?;
    let webhooks = webhooks::describe(api, &mut schemas)?;
    let mut paths = json!({});
    for route in &api.routes {
        let method = route.method.as_str().to_lowercase();
        paths[format!("{PATH_PREFIX}{}", route.template)][method] = operation(&mut schemas, route);
    }
    paths[format!("{PATH_PREFIX}{OPENAPI_PATH}")]["get"] = json!({
        "operationId": OPENAPI_OPERATION,
        "summary": "Returns this OpenAPI document.",
        "tags": ["openapi"],
        "parameters": [{
            "name": "types",
            "in": "query",
            "description": "With `single`, each field has one type, as the generators for Java need.",
            "schema": { "type": "string", "enum": ["single"] },
        }],
        "security": [],
        "responses": {
            "200": { "description": "Success.", "content": content(JSON, json!({ "type": "object" })) },
        },
    });
    let bearer = json!({
        "type": "http",
        "scheme": "bearer",
        "description": "An API token from `cordctl token create NAME --role ROLE`. A token with \
                        scopes also needs the scope that an operation names. A scope such as \
                        `calls` includes `calls:read`.",
    });
    let mut document = json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Cordboard REST API",
            "version": env!("CARGO_PKG_VERSION"),
            "description": INTRODUCTION,
        },
        "security": [{ "bearer": [] }],
        "paths": paths,
        "webhooks": webhooks,
        "components": {
            "securitySchemes": { "bearer": bearer },
            "responses": error_responses::components(),
            "schemas": schemas.finish(),
        },
    });
    examples::add(&mut document)?;
    Ok(document)
}

fn operation(schemas: &mut Schemas<'_>, route: &Route) -> Value {
    let text = if route.description.is_empty() {
        schemas.descriptions.of_rpc(&route.rpc)
    } else {
        route.description.clone()
    };
    let summary = text.split_inclusive(". ").next().unwrap_or_default().trim_end();
    let policy = rpc_policies::find(route.grpc_path.path());
    let is_user =
        |role: &&Role| !matches!(role, Role::Node | Role::Gateway | Role::Desk | Role::Worker);
    let roles = policy.iter().flat_map(|policy| policy.roles).filter(is_user);
    let roles: Vec<String> = roles.map(|role| role.as_str_name().to_lowercase()).collect();
    let is_cluster_wide = policy.is_some_and(|policy| policy.cluster_wide);
    let tenant = if is_cluster_wide { ", only in the tenant `main`" } else { "" };
    let method = format!("{}/{}", route.rpc.parent_service().name(), route.rpc.name());
    let access = token_scopes::access_of(&method);
    let scopes = scope_text(&access);
    let mut operation = json!({
        "operationId": route.id,
        "summary": summary,
        "description": format!("{text}\n\nRoles: {}{tenant}.\n\n{scopes}", roles.join(", ")),
        "security": security(route, &access),
        "tags": [route.template.split('/').nth(1)],
        "x-roles": roles,
        "parameters": parameters(schemas, route),
        "responses": responses(schemas, route),
    });
    if let Some(body) = request_body(schemas, route) {
        operation["requestBody"] = body;
    }
    operation
}

fn scope_text(access: &ScopeAccess) -> String {
    match access {
        ScopeAccess::AnyOf(scopes) => {
            let names: Vec<String> = scopes.iter().map(|scope| format!("`{scope}`")).collect();
            format!("Token scope: {}.", names.join(" or "))
        }
        ScopeAccess::AnyToken => "It needs no token scope.".to_owned(),
        ScopeAccess::UnscopedOnly => "A token with scopes cannot call it.".to_owned(),
    }
}

/// Returns an operation's security requirements, of which a request must meet one.
fn security(route: &Route, access: &ScopeAccess) -> Vec<Value> {
    let mut requirements = match access {
        ScopeAccess::AnyOf(scopes) => {
            scopes.iter().map(|scope| json!({ "bearer": [scope.name()] })).collect()
        }
        ScopeAccess::AnyToken | ScopeAccess::UnscopedOnly => vec![json!({ "bearer": [] })],
    };
    // A recording link replaces the token.
    requirements.extend(route.query_names().contains(&"link").then(|| json!({})));
    requirements
}

fn parameters(schemas: &mut Schemas<'_>, route: &Route) -> Vec<Value> {
    let mut all = Vec::new();
    let mut add = |name: &str, location: &str, is_required: bool, mut schema: Value| {
        let may_be_empty = name == PAGE_TOKEN || name.eq_ignore_ascii_case(idempotency::KEY_HEADER);
        if schema["type"] == "string" && !may_be_empty {
            schema["minLength"] = 1.into();
        }
        let mut parameter = json!({ "name": name, "in": location, "required": is_required });
        if let Some(text) = schema.as_object_mut().and_then(|schema| schema.remove("description")) {
            parameter["description"] = text;
        }
        if schema["type"] == "array" {
            // Each item repeats the parameter, as in `agents=anna&agents=boris`.
            parameter["style"] = "form".into();
            parameter["explode"] = true.into();
            if schema["items"]["type"] == "string" {
                schema["items"]["minLength"] = 1.into();
            }
        }
        parameter["schema"] = schema;
        all.push(parameter);
    };
    for name in route.path_names().filter(|_| route.is_documents()) {
        let mut schema =
            json!({ "type": "string", "description": format!("The document's {name}.") });
        if name == "kind" {
            schema["enum"] = kinds_in_paths().into();
        }
        add(name, "path", true, schema);
    }
    for input in route.inputs.iter().filter(|input| input.location != Location::Body) {
        let location = if input.location == Location::Path { "path" } else { "query" };
        add(input.name(), location, input.is_required, schemas.input(&input.target.field));
    }
    if route.is_paged_by_desk() {
        let text = format!(
            "The maximum number of items. The default is {PAGE_SIZE_DEFAULT}, and a value above \
             {PAGE_SIZE_MAX} means {PAGE_SIZE_MAX}."
        );
        let size =
            json!({ "type": "integer", "minimum": 0, "maximum": u32::MAX, "description": text });
        add(PAGE_SIZE, "query", false, size);
        let text = "The `next_page_token` of the previous page. Keep the filters the same.";
        add(PAGE_TOKEN, "query", false, json!({ "type": "string", "description": text }));
    }
    if route.is_paged_by_desk() && route.is_documents() {
        for (name, kind, text) in document_search::PARAMETERS {
            add(name, "query", false, json!({ "type": kind, "description": text }));
        }
    }
    if let Some((name, _)) = route.other_format() {
        let text = format!(
            "The format of the response, instead of an `Accept` header. Without `page_size`, \
             `{name}` returns all pages."
        );
        let format = json!({ "type": "string", "enum": ["json", name], "description": text });
        add("format", "query", false, format);
    }
    for (name, text) in request_headers(route) {
        add(name, "header", false, json!({ "type": "string", "description": text }));
    }
    all
}

/// Returns the name and the description of each optional request header.
fn request_headers(route: &Route) -> Vec<(&'static str, &'static str)> {
    let mut headers = Vec::new();
    if matches!(route.shape, Shape::RecordingAudio) {
        headers.extend([
            ("Range", "One range of bytes, such as `bytes=0-65535`."),
            ("If-Range", "An ETag. If the file has changed, `Range` is ignored."),
            ("If-None-Match", "An ETag. If the file has not changed, the status is 304."),
        ]);
    }
    if route.is_one_document() {
        let if_none_match = if route.method == Method::GET {
            "An ETag. If the document has not changed, the status is 304."
        } else {
            "`*` or an ETag. If the document exists or has this ETag, the status is 412."
        };
        headers.extend([
            ("If-Match", "An ETag. If the document has changed since, the status is 412."),
            ("If-None-Match", if_none_match),
        ]);
    }
    if idempotency::applies_to(route) {
        let text = "A unique text, such as a UUID. For 24 hours, a retry with the same key gets \
                    the first response and has no further effect.";
        headers.push(("Idempotency-Key", text));
    }
    headers
}

fn request_body(schemas: &mut Schemas<'_>, route: &Route) -> Option<Value> {
    if route.is_documents() {
        let types = if route.method == Method::PUT {
            let text = "The document. `kind` and `name` may be omitted.";
            let partial = json!({ "type": "object", "not": { "required": ["kind", "name"] } });
            content(JSON, json!({ "anyOf": [reference("Document"), partial], "description": text }))
        } else if route.method == Method::PATCH {
            let text = "The keys of the document to change. Null removes a key.";
            let patch = json!({ "type": "object", "description": text });
            let mut types = content(JSON, schemas.define("DocumentPatch", patch));
            types[MERGE_PATCH] = types[JSON].clone();
            types
        } else {
            let list = json!({ "type": "array", "items": reference("Document") });
            let mut types = content(JSON, json!({ "anyOf": [reference("Document"), list] }));
            types[YAML] = json!({});
            types
        };
        return route.has_body().then(|| json!({ "required": true, "content": types }));
    }
    let inputs: Vec<&Input> = route.inputs_in(Location::Body).collect();
    let fields = inputs.iter().map(|input| (&input.target.field, input.is_required));
    let types = content(JSON, schemas.input_object(&fields.collect::<Vec<_>>()));
    let is_required = inputs.iter().any(|input| input.is_required);
    (!inputs.is_empty()).then(|| json!({ "required": is_required, "content": types }))
}

fn responses(schemas: &mut Schemas<'_>, route: &Route) -> Value {
    let token = json!({ "type": "string", "description": "Empty on the last page." });
    let is_document_read = route.is_documents() && route.method == Method::GET;
    let types = match &route.shape {
        Shape::Audio => json!({ WAV: { "schema": { "type": "string", "format": "binary" } } }),
        Shape::Attachment => content(
            super::attachments::OCTET_STREAM,
            json!({ "type": "string", "format": "binary" }),
        ),
        Shape::RecordingAudio => {
            let file = json!({ "schema": { "type": "string", "format": "binary" } });
            json!({ OGG: file, WAV: file })
        }
        Shape::Single(list) => content(JSON, schemas.output_reference(&list.item)),
        Shape::List(_) if route.is_paged_by_desk() => {
            let mut properties = schemas.output_properties(&route.rpc.output());
            properties.insert(NEXT_PAGE_TOKEN.to_owned(), token);
            content(JSON, object(properties))
        }
        Shape::Documents if route.is_paged_by_desk() => {
            let properties = [
                ("documents", json!({ "type": "array", "items": reference("Document") })),
                (
                    "version",
                    json!({ "type": "integer", "description": "The configuration version." }),
                ),
                (NEXT_PAGE_TOKEN, token),
                (
                    "total_size",
                    json!({ "type": "integer", "description": "The number of matching documents on all pages." }),
                ),
            ];
            content(JSON, object(schemas::map(properties)))
        }
        Shape::Documents if is_document_read => content(JSON, reference("Document")),
        Shape::Object | Shape::List(_) | Shape::Documents => {
            content(JSON, schemas.output_reference(&route.rpc.output()))
        }
    };
    let mut success = json!({ "description": "Success.", "content": types });
    if let Some((_, other)) = route.other_format() {
        success["content"][other] = json!({});
        success["headers"]["Link"] = header("The URL of the next page, if any.", "string");
    }
    if is_document_read {
        let text = "The configuration version, for `base_version`.";
        success["headers"][VERSION_HEADER] = header(text, "integer");
    }
    let is_recording = matches!(route.shape, Shape::RecordingAudio);
    if is_recording {
        success["headers"]["ETag"] = header("The file's version, for `If-Range`.", "string");
    }
    if route.is_one_document() && route.method != Method::DELETE {
        success["headers"]["ETag"] = header("The document's version, for `If-Match`.", "string");
    }
    if idempotency::applies_to(route) {
        let text = "True if this is the stored response to an earlier request with the same key.";
        success["headers"][idempotency::REPLAYED_HEADER] = header(text, "boolean");
        let text = "Why the `Idempotency-Key` does not protect this request, if it does not.";
        success["headers"][idempotency::IGNORED_HEADER] = header(text, "string");
    }
    let mut responses = json!({ "200": success });
    if is_recording {
        success["description"] = "The requested range of the file.".into();
        success["headers"]["Content-Range"] = header("The range and the file's size.", "string");
        responses["206"] = success.clone();
        responses["304"] = json!({ "description": "The file has not changed." });
    }
    if route.is_documents() && route.method == Method::PUT {
        success["description"] = "The document was created.".into();
        responses["201"] = success;
    }
    if is_document_read && route.is_one_document() {
        responses["304"] = json!({ "description": "The document has not changed." });
    }
    error_responses::add(&mut responses, route);
    responses
}

fn content(media_type: &str, schema: Value) -> Value {
    let mut types = json!({});
    types[media_type]["schema"] = schema;
    types
}

fn header(description: &str, json_type: &str) -> Value {
    json!({ "description": description, "schema": { "type": json_type } })
}
