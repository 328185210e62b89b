//! The REST API under `/api/v1/`.
//!
//! The `rest_route` options in the `.proto` files define its operations (see `rest.proto`). Each
//! request becomes one RPC, which the nodes authenticate and authorize.

mod attachments;
mod audio;
mod document_search;
mod documents;
mod errors;
mod fields;
mod http_input;
mod idempotency;
mod lists;
mod openapi;
mod paging;
mod preconditions;
mod recording_audio;
mod request_values;
mod response_json;
mod routes;
mod rpc_caller;
#[cfg(test)]
mod tests;

use std::{
    net::IpAddr,
    sync::{Arc, LazyLock, OnceLock},
};

use axum::{
    body::Body,
    http::{Method, Request, StatusCode, header},
    response::{IntoResponse as _, Response},
};
use bytes::Bytes;
use prost_reflect::{DescriptorPool, DynamicMessage};

use crate::{WebServerState, conversation_requests::may_be_large, metrics::UNKNOWN_OPERATION};
use errors::ApiError;
use fields::{Field, FieldTable};
use http_input::{HttpInput, JSON};
use idempotency::IdempotencyKey;
use routes::{Route, Shape};
use rpc_caller::RpcCaller;

/// The path prefix of the REST API.
const PATH_PREFIX: &str = "/api/v1";
/// The path of the OpenAPI document after the prefix. It needs no token.
const OPENAPI_PATH: &str = "/openapi.json";
const OPENAPI_OPERATION: &str = "get_openapi";

/// The API is built at its first request, so a desk that only serves browsers does not pay for it.
static API: LazyLock<anyhow::Result<RestApi>> = LazyLock::new(RestApi::new);

/// The definition of the REST API.
struct RestApi {
    pool: DescriptorPool,
    fields: FieldTable,
    routes: Vec<Route>,
    /// The OpenAPI document, and its variant with single types.
    openapi: [OnceLock<anyhow::Result<Bytes>>; 2],
}

impl RestApi {
    fn new() -> anyhow::Result<Self> {
        let pool = DescriptorPool::decode(api_types::proto_docs::COMMENTED_DESCRIPTORS)?;
        let fields = FieldTable::new(&pool)?;
        let routes = routes::load(&pool, &fields)?;
        Ok(Self { pool, fields, routes, openapi: Default::default() })
    }

    fn get() -> Result<&'static Self, ApiError> {
        LazyLock::force(&API)
            .as_ref()
            .map_err(|error| ApiError::internal(format!("cannot load the REST API: {error:#}")))
    }

    /// Finds a visible field by a path such as `CallInfo.state`.
    fn field(&self, path: &str) -> Option<&Field> {
        let (message, name) = path.split_once('.')?;
        let message = self.pool.get_message_by_name(&format!("cordboard.v1.{message}"))?;
        self.fields.find(&message, name).ok()
    }

    /// Returns the OpenAPI document, which is generated at its first request.
    fn openapi_json(&self, has_single_types: bool) -> Result<Bytes, ApiError> {
        let generate = || {
            let mut document = openapi::document(self)?;
            if has_single_types {
                openapi::single_types::convert(&mut document);
            }
            Ok(Bytes::from(document.to_string()))
        };
        self.openapi[usize::from(has_single_types)].get_or_init(generate).as_ref().cloned().map_err(
            |error| ApiError::internal(format!("cannot generate the OpenAPI document: {error:#}")),
        )
    }
}

/// Returns whether a URL path belongs to the REST API.
pub(crate) fn serves(path: &str) -> bool {
    path.strip_prefix(PATH_PREFIX).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Returns the response for a failed RPC, in the format of the REST API's errors.
pub(crate) fn error_response(status: tonic::Status) -> Response {
    ApiError::from(status).into_response()
}

/// Answers a REST request and counts it in the metrics.
pub(crate) async fn handle(
    desk: &Arc<WebServerState>,
    request: Request<Body>,
    address: IpAddr,
) -> Response {
    let mut operation = UNKNOWN_OPERATION;
    let result = Box::pin(respond(desk, request, address, &mut operation)).await;
    let mut response = result.unwrap_or_else(ApiError::into_response);
    response
        .headers_mut()
        .insert(header::CACHE_CONTROL, header::HeaderValue::from_static("no-store"));
    desk.metrics.record_rest_request(operation, response.status());
    response
}

/// Answers a request, and sets `operation` as soon as it is known.
async fn respond(
    desk: &Arc<WebServerState>,
    request: Request<Body>,
    address: IpAddr,
    operation: &mut &'static str,
) -> Result<Response, ApiError> {
    // Building the API on a runtime thread can delay the reply to a node's ping, and the node then
    // closes the connection that this request needs.
    let api = convert(RestApi::get).await?;
    let (mut parts, body) = request.into_parts();
    let method = if parts.method == Method::HEAD { Method::GET } else { parts.method.clone() };
    let path = parts.uri.path().strip_prefix(PATH_PREFIX).unwrap_or_default();
    if path == OPENAPI_PATH {
        *operation = OPENAPI_OPERATION;
        if method != Method::GET {
            return Err(ApiError::method_not_allowed(&method, &[&Method::GET]));
        }
        let has_single_types =
            parts.uri.query().unwrap_or_default().split('&').any(|it| it == "types=single");
        return Ok(body_response(JSON, convert(move || api.openapi_json(has_single_types)).await?));
    }
    let route = routes::find(&api.routes, &method, path)?;
    *operation = route.id.as_str();
    telemetry::Span::current().set_http_route(&parts.method, PATH_PREFIX, &route.template);
    let path = route.path_values(path);
    recording_audio::links::use_as_token(route, &mut parts);
    let (mut caller, _permit) = RpcCaller::admit(desk, route, &parts.headers, address)?;
    let is_head = parts.method == Method::HEAD;
    let limit = caller.body_limit(may_be_large(&body)).await?;
    let input = HttpInput::read(route, path?, parts, body, &limit).await?;
    let is_large = input.body.len() > crate::client_limits::REQUEST_BYTES_MAX;
    let parse = move || {
        let mut request = request_values::build(&api.fields, route, &input)?;
        let key = IdempotencyKey::read(route, &input, &mut request);
        Ok((input, request, key))
    };
    let (input, request, key) = if is_large { convert(parse).await } else { parse() }?;
    caller.idempotency_key.clone_from(&key);

    let result = call(api, desk, caller, &input, request, is_head).await;
    let mut response = result.unwrap_or_else(ApiError::into_response);
    if let Some(key) = key {
        key.add_header(&mut response);
    }
    Ok(response)
}

/// Calls the route's RPC, and converts its response.
async fn call(
    api: &'static RestApi,
    desk: &WebServerState,
    mut caller: RpcCaller,
    input: &HttpInput,
    request: DynamicMessage,
    is_head: bool,
) -> Result<Response, ApiError> {
    let route = caller.route;
    match &route.shape {
        Shape::Object => {
            let reply = caller.call(&request).await?;
            let mut reply = DynamicMessage::decode(route.rpc.output(), reply)?;
            recording_audio::links::complete_url(&mut reply, &desk.origins, &input.headers);
            Ok(object_response(api, &reply))
        }
        Shape::Single(list) => {
            let reply = caller.call(&request).await?;
            let reply = DynamicMessage::decode(route.rpc.output(), reply)?;
            let items = reply.get_field(&list.field.descriptor);
            let first = items.as_list().and_then(|items| items.first()?.as_message());
            Ok(object_response(api, first.ok_or_else(ApiError::no_such_resource)?))
        }
        Shape::List(list) => lists::serve(api, caller, list, input, request).await,
        Shape::Documents => documents::serve(api, caller, input, request).await,
        Shape::Attachment => attachments::serve(caller, &request).await,
        Shape::Audio => audio::serve(caller, &request).await,
        Shape::RecordingAudio => {
            recording_audio::serve(caller, &request, &input.headers, is_head).await
        }
    }
}

fn object_response(api: &RestApi, message: &DynamicMessage) -> Response {
    body_response(JSON, response_json::message(&api.fields, message).to_string())
}

fn body_response(content_type: &'static str, body: impl Into<Body>) -> Response {
    (StatusCode::OK, [(header::CONTENT_TYPE, content_type)], body.into()).into_response()
}

/// Runs slow work, such as the conversion of a large response, without blocking other requests.
async fn convert<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, ApiError> + Send + 'static,
) -> Result<T, ApiError> {
    let result = tokio::task::spawn_blocking(work).await;
    result.map_err(|error| ApiError::internal(format!("cannot convert the response: {error}")))?
}
