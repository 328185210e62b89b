//! Answers SCIM 2.0 requests (RFC 7643 and RFC 7644), without I/O.
//!
//! [`respond`] turns a request and the current configuration into a response and the configuration
//! change that makes it true. A user is an Agent document, and a group is a Group document. Each has
//! a `ScimRecord`, and documents without one are invisible to the client (ADR 0134).
//!
//! The modules `schema`, `filter`, `patch`, `projection` and `discovery` know only the protocol. The
//! others map it to documents.

mod change;
mod discovery;
mod error;
mod filter;
mod groups;
mod patch;
mod projection;
mod resources;
mod schema;
mod search;
#[cfg(test)]
mod tests;
mod users;

use std::collections::BTreeSet;

use api_types::v1::{Document, ScimAccess, ScimRequest, ScimResponse};
use config::{ConfigChangePlan, DocumentStore};
use serde_json::{Map, Value};

use change::Change;
pub use error::error_response;
use error::{Result, ScimError};
use patch::Operation;
use resources::Context;
use schema::{GROUP, ResourceType, USER};
use search::Query;

/// What the answer to a request depends on, apart from the request.
#[derive(Debug, Clone, Copy)]
pub struct Environment<'a> {
    /// The current configuration.
    pub store: &'a DocumentStore,
    /// The wire name of the client's tenant.
    pub tenant: &'a str,
    /// The current time, in Unix milliseconds.
    pub now_ms: u64,
    /// Random bits for the `id` of a new resource.
    pub random: u128,
    /// Names of deleted agents. History is stored by name, so a new agent must not get one of them.
    pub former_agents: &'a BTreeSet<String>,
    /// True if the cluster version can note a refusal in the user's document.
    pub stores_refusals: bool,
}

/// Returns whether a request cannot change anything.
#[must_use]
pub fn is_read(request: &ScimRequest) -> bool {
    request.method == "GET" || request.path.trim_end_matches('/').ends_with("/.search")
}

/// Answers a request. The response may be sent only after the plan has been committed. The plan is
/// empty if the request is a read, changes nothing or fails, except to note a refusal.
#[must_use]
pub fn respond(
    environment: Environment<'_>,
    request: &ScimRequest,
) -> (ScimResponse, ConfigChangePlan) {
    let Environment { store, tenant, now_ms, random, former_agents, stores_refusals } = environment;
    let context = Context { store, tenant, base_url: &request.base_url };
    let mut change = Change::new(context, now_ms, random, former_agents);
    match route(&mut change, request) {
        Ok(response) if is_read(request) => (response, ConfigChangePlan::default()),
        Ok(response) => {
            (ScimResponse { audit_outcome: change.summary(), ..response }, change.into_plan())
        }
        Err(error) => {
            let refused = error.refused().filter(|_| stores_refusals);
            let upserts = refused.and_then(|it| users::with_refusal(context, it)).into_iter();
            let plan = ConfigChangePlan { upserts: upserts.collect(), ..Default::default() };
            (error.into_response(), plan)
        }
    }
}

fn route(change: &mut Change<'_>, request: &ScimRequest) -> Result<ScimResponse> {
    let context = change.before;
    if config::scim_access(context.store, context.tenant) == ScimAccess::Disabled {
        return Err(ScimError::forbidden(
            "SCIM is disabled for this tenant; an admin can change `scim_access` in the settings",
        ));
    }

    let path = request.path.replace("%3A", ":").replace("%3a", ":");
    let segments: Vec<&str> = path.split('/').filter(|segment| !segment.is_empty()).collect();
    let (endpoint, rest) = segments.split_first().map_or(("", &[][..]), |(it, rest)| (*it, rest));
    let resource_type = ResourceType::ALL.into_iter().find(|it| it.is_endpoint(endpoint));
    let query = Query::from_url(&request.query)?;
    let search = |types: &[&'static ResourceType], query: &Query| {
        Ok(json_response(200, &search::list(context, types, query)?))
    };

    match (resource_type, endpoint, rest, request.method.as_str()) {
        (None, "", [], "GET") => search(&ResourceType::ALL, &query),
        (None, ".search", [], "POST") => {
            search(&ResourceType::ALL, &Query::from_body(&read_body(request)?)?)
        }
        (None, ".search", [], _) => Err(ScimError::method_not_allowed("POST")),
        (None, _, _, method) => {
            let body = discovery::get(context.base_url, endpoint, rest, &query)?;
            match method {
                "GET" => Ok(json_response(200, &body)),
                _ => Err(ScimError::method_not_allowed("GET")),
            }
        }
        (Some(of), _, [], "GET") => search(&[of], &query),
        (Some(of), _, [], "POST") => create(change, of, request, &query),
        (Some(_), _, [], _) => Err(ScimError::method_not_allowed("GET, POST")),
        (Some(of), _, [".search"], "POST") => {
            search(&[of], &Query::from_body(&read_body(request)?)?)
        }
        (Some(_), _, [".search"], _) => Err(ScimError::method_not_allowed("POST")),
        (Some(of), _, [id], _) => serve_resource(change, of, id, request, &query),
        (Some(_), ..) => Err(ScimError::no_such_path()),
    }
}

fn create(
    change: &mut Change<'_>,
    of: &'static ResourceType,
    request: &ScimRequest,
    query: &Query,
) -> Result<ScimResponse> {
    let operations = Operation::from_resource(of, &read_body(request)?)?;
    let create = if of.is(&USER) { users::create } else { groups::create };
    let document = create(change, &operations)?;
    let location = change.before.location(of, &document);
    Ok(ScimResponse { location, ..resource_response(201, change, of, &document, query) })
}

fn serve_resource(
    change: &mut Change<'_>,
    of: &'static ResourceType,
    id: &str,
    request: &ScimRequest,
    query: &Query,
) -> Result<ScimResponse> {
    let no_content = ScimResponse { status: 204, ..ScimResponse::default() };
    let stored = change.before.by_id(of, id).ok_or_else(|| ScimError::no_such_resource(of.name))?;
    let update = if of.is(&USER) { users::update } else { groups::update };

    let document = match request.method.as_str() {
        "GET" => stored.clone(),
        "PUT" => {
            let operations = Operation::from_resource(of, &read_body(request)?)?;
            update(change, stored, Map::new(), &operations)?
        }
        "PATCH" => {
            let operations = Operation::from_patch(of, &read_body(request)?)?;
            let document = update(change, stored, resources::attributes(of, stored), &operations)?;
            // A group's response would list all its members, although one was added.
            if of.is(&GROUP) && query.attributes.is_empty() {
                return Ok(no_content);
            }
            document
        }
        "DELETE" => {
            let delete = if of.is(&USER) { users::delete } else { groups::delete };
            delete(change, stored)?;
            return Ok(no_content);
        }
        _ => return Err(ScimError::method_not_allowed("DELETE, GET, PATCH, PUT")),
    };
    Ok(resource_response(200, change, of, &document, query))
}

fn resource_response(
    status: u32,
    change: &Change<'_>,
    of: &'static ResourceType,
    document: &Document,
    query: &Query,
) -> ScimResponse {
    json_response(status, &change.after().represent(of, document, &query.projection(of)))
}

fn json_response(status: u32, body: &Value) -> ScimResponse {
    ScimResponse { status, body: body.to_string(), ..ScimResponse::default() }
}

fn read_body(request: &ScimRequest) -> Result<Map<String, Value>> {
    let body = request.body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&request.body);
    match serde_json::from_slice(body) {
        Ok(Value::Object(body)) => Ok(body),
        Ok(_) => Err(ScimError::invalid_syntax("the body must be a JSON object")),
        Err(error) => Err(ScimError::invalid_syntax(format!("the body is not JSON: {error}"))),
    }
}
