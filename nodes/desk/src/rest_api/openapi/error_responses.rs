//! Describes the error responses. There is one for each HTTP status, which lists its error codes.

use serde_json::{Map, Value, json};

use super::{content, header, schemas::reference};
use crate::rest_api::{
    errors::{ERROR_KINDS, SPECIFIC_ERRORS},
    http_input::JSON,
    idempotency,
    routes::{Route, Shape},
};

/// Returns each error's status, code and description. The usual code of a status comes first.
pub(super) fn all_errors() -> impl Iterator<Item = (u16, &'static str, &'static str)> {
    ERROR_KINDS.into_iter().chain(SPECIFIC_ERRORS)
}

/// Returns the usual error of each status, whose code names the response.
fn usual_errors() -> Vec<(u16, &'static str, &'static str)> {
    let mut errors = ERROR_KINDS.to_vec();
    errors.dedup_by_key(|(status, ..)| *status);
    errors
}

/// Returns the `responses` of the document's components.
pub(super) fn components() -> Map<String, Value> {
    let mut responses = Map::new();
    for (status, code, message) in usual_errors() {
        let errors = all_errors().filter(|(other, ..)| *other == status);
        let lines: Vec<String> =
            errors.map(|(_, code, text)| format!("- `{code}`: {text}")).collect();
        let mut types = content(JSON, reference("Error"));
        types[JSON]["example"] = json!({ "code": code, "message": message, "details": [] });

        let mut response = json!({ "description": lines.join("\n"), "content": types });
        let extra = match status {
            401 => Some(("WWW-Authenticate", header("The bearer challenge.", "string"))),
            405 => Some(("Allow", header("The methods that the path supports.", "string"))),
            416 => Some(("Content-Range", header("The size of the file.", "string"))),
            409 | 429 | 503 => Some(("Retry-After", header("The seconds to wait.", "integer"))),
            _ => None,
        };
        if let Some((name, header)) = extra {
            response["headers"][name] = header;
        }
        responses.insert(code.to_owned(), response);
    }
    responses
}

/// Adds the errors that an operation can return to its responses.
pub(super) fn add(responses: &mut Value, route: &Route) {
    let has_key = idempotency::applies_to(route);
    let is_recording = matches!(route.shape, Shape::RecordingAudio);
    for (status, code, _) in usual_errors() {
        let is_possible = match status {
            405 => false,
            408 | 413 | 415 => route.has_body(),
            410 => has_key || route.query_names().contains(&"cursor"),
            412 => route.is_one_document(),
            416 => is_recording,
            422 => has_key || route.has_body() && route.is_documents(),
            _ => true,
        };
        if is_possible {
            responses[status.to_string()] =
                json!({ "$ref": format!("#/components/responses/{code}") });
        }
    }
}
