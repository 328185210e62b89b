//! Handles `POST /api/SERVICE/METHOD` by translating JSON to and from the gRPC method of that name.
//! Nodes authorize each request by its session token or API token.

use std::{net::IpAddr, time::Duration};

use axum::{
    body::{Body, HttpBody as _, to_bytes},
    http::{HeaderValue, Method, Request, StatusCode, header, uri::PathAndQuery},
    response::Response,
};
use bytes::Bytes;
use futures::stream;
use prost_reflect::{MessageDescriptor, MethodDescriptor};
use proto::rest_metadata::EXPORT;
use serde_json::json;
use tokio::{task::spawn_blocking, time::timeout};
use tonic::{Code, Status};

use crate::{
    WebServerState, audio_upload,
    client_limits::{
        ANONYMOUS_REQUEST_BYTES_MAX, BODY_TIMEOUT, LARGE_BODY_TIMEOUT, LARGE_REQUEST_BYTES_MAX,
        REQUEST_BYTES_MAX,
    },
    conversation_requests::{LONG_POLL_PATHS, LONG_POLL_TIMEOUT, body_limit, may_be_large},
    login,
    metrics::ApiRequestOutcome,
    node_client::{GrpcRequest, GrpcResponse, export_mark, is_idempotent, retry_after_seconds},
    protobuf_json::{self, PACKAGE},
    session_cookies, spreadsheet_upload,
};

/// Path prefix of all API requests.
pub(crate) const PATH_PREFIX: &str = "/api/";
/// The only methods whose JSON bodies may be large, because they carry many documents.
const LARGE_METHODS: [&str; 2] = ["Admin/Apply", "FlowDrafts/SaveFlowDraft"];
/// Only `sms_callbacks` may call this method, because it limits the attempts to guess a key.
const SMS_CALLBACK: &str = "Sms/ReceiveSmsCallback";
/// The gRPC services that browsers may call. All others are internal to the cluster.
const PUBLIC_SERVICES: &[&str] = &[
    "Admin",
    "Agents",
    "Alerts",
    "Assist",
    "AssistReports",
    "Switches",
    "AuditLog",
    "Calls",
    "Campaigns",
    "Conversations",
    "Desk",
    "Erasure",
    "FlowDrafts",
    "Flows",
    "Forecasts",
    "History",
    "Messages",
    "Preferences",
    "Quality",
    "Recordings",
    "Retention",
    "Shifts",
    "Sms",
    "Sounds",
    "Staffing",
    "Tokens",
    "Transcripts",
    "Users",
    "Webhooks",
];

/// Proxies a browser's API request to a cluster node and records the outcome in the metrics.
pub(crate) async fn handle(
    desk: &WebServerState,
    request: Request<Body>,
    address: IpAddr,
) -> Response {
    let was_log_in =
        request.uri().path().strip_prefix(PATH_PREFIX).is_some_and(login::is_login_attempt);
    match proxy(desk, request, address).await {
        Ok(response) => {
            desk.metrics.record_request(ApiRequestOutcome::Done, was_log_in);
            response
        }
        Err(status) => {
            let failed =
                matches!(status.code(), Code::Unavailable | Code::Internal | Code::Unknown);
            desk.metrics.record_request(
                if failed { ApiRequestOutcome::Failed } else { ApiRequestOutcome::Refused },
                was_log_in,
            );
            error_response(desk, &status, was_log_in)
        }
    }
}

async fn proxy(
    desk: &WebServerState,
    request: Request<Body>,
    address: IpAddr,
) -> Result<Response, Status> {
    let (parts, body) = request.into_parts();

    // A spreadsheet import has no RPC of its own, and is authorized as the method that it calls.
    let name = parts.uri.path().strip_prefix(PATH_PREFIX).unwrap_or_default();
    let imported_kind = name.strip_prefix(spreadsheet_upload::PATH_PREFIX);
    let name = if imported_kind.is_some() { spreadsheet_upload::METHOD } else { name };
    let unknown = || {
        Status::unimplemented(
            "unknown API method; use /api/SERVICE/METHOD, such as /api/Admin/ListQueues",
        )
    };
    let method = find_method(desk, name).ok_or_else(unknown)?;
    telemetry::Span::current().set_http_route(&parts.method, PATH_PREFIX, name);

    let kind = parts
        .headers
        .get(header::CONTENT_TYPE)
        .and_then(|kind| kind.to_str().ok())
        .unwrap_or_default();
    let is_upload = name == audio_upload::METHOD || imported_kind.is_some();
    let content_type = if is_upload { audio_upload::CONTENT_TYPE } else { "application/json" };
    // Require a POST with a JSON or binary content type. This prevents CSRF even without the Origin
    // check, because an HTML form on another site cannot send those types.
    if parts.method != Method::POST || !kind.starts_with(content_type) {
        return Err(Status::invalid_argument(format!(
            "this API method requires a POST with Content-Type {content_type}"
        )));
    }

    // Login requests need no session, and an old session token is ignored.
    let is_anonymous = login::allows_anonymous(name);
    let is_trusted = if is_anonymous {
        desk.origins.is_same_origin(&parts.headers)
    } else {
        desk.origins.is_safe_from_forgery(&parts.headers)
    };
    if !is_trusted {
        return Err(Status::permission_denied(
            "the Origin header is missing or does not match the web application's URL; check --origin",
        ));
    }

    let token = session_cookies::token(&parts.headers).filter(|_| !is_anonymous);
    if token.is_none() && !is_anonymous {
        return Err(Status::unauthenticated(
            "the request has no session cookie or token; log in first",
        ));
    }

    // Apply the limits before the body is read, so that a rejected request costs little.
    let too_many = |limit| desk.too_many_requests(limit);
    let unknown_token = desk.limits.check_rate(token, address).map_err(too_many)?;
    let is_long_poll = LONG_POLL_PATHS.contains(&parts.uri.path());
    let _permit = match is_anonymous {
        true => {
            desk.limits.acquire_anonymous_request().ok_or_else(|| login::queue_is_full(desk))?
        }
        false if is_long_poll => desk.conversations.acquire_long_poll().map_err(too_many)?,
        false => desk.limits.acquire_request().map_err(too_many)?,
    };

    let path = PathAndQuery::try_from(format!("/{PACKAGE}.{name}"))
        .map_err(|_| Status::invalid_argument("invalid request path"))?;
    let session = token.and_then(|token| token.parse().ok());
    let grpc_request = GrpcRequest {
        path,
        message: Bytes::new(),
        is_mutating: is_mutating(&method) && !is_idempotent(&method),
        session,
        browser: Some(address),
        metadata: export_mark(parts.headers.contains_key(EXPORT)).collect(),
    };

    let query = parts.uri.query().unwrap_or_default();
    if let Some(kind) = imported_kind {
        let reply = spreadsheet_upload::import(desk, grpc_request, kind, query, body).await;
        desk.limits.note_token_result(token, unknown_token, reply.as_ref().err());
        return Ok(json_response(StatusCode::OK, reply?));
    }

    // A large configuration waits for a slot, which limits the memory that such requests hold.
    let is_large =
        LARGE_METHODS.contains(&name) && body.size_hint().lower() > REQUEST_BYTES_MAX as u64;
    let _slot = if is_large { Some(desk.admit_large_request(&grpc_request).await?) } else { None };
    let (result, cleared_cookie) = if is_upload {
        (audio_upload::upload(&desk.nodes, &grpc_request, query, body).await, None)
    } else {
        let session = grpc_request.session.clone();
        let limit = body_limit(desk, &method, may_be_large(&body), session, address).await?;
        let limits = match (is_large, is_anonymous) {
            (true, _) => (LARGE_BODY_TIMEOUT, LARGE_REQUEST_BYTES_MAX),
            (false, true) => (BODY_TIMEOUT, ANONYMOUS_REQUEST_BYTES_MAX),
            (false, false) => (limit.time_max, limit.bytes_max),
        };
        let message = read_body(&method, body, limits).await?;
        let (message, cleared_cookie) =
            login::prepare_request(desk, name, message, &parts.headers, address)?;
        let grpc_request = GrpcRequest { message, ..grpc_request };
        let result = match is_anonymous {
            true => login::send_anonymous(desk, name, &grpc_request, address).await,
            false if is_long_poll => {
                desk.nodes
                    .send_within(&grpc_request, time_limit(&method).max(Some(LONG_POLL_TIMEOUT)))
                    .await
            }
            false => desk.nodes.send_within(&grpc_request, time_limit(&method)).await,
        };
        (result, cleared_cookie)
    };
    desk.limits.note_token_result(token, unknown_token, result.as_ref().err());

    // Translate the reply to JSON. The session token of a login moves into a cookie.
    let grpc_response = result?;
    if method.is_server_streaming() {
        return Ok(ndjson_response(method.output(), grpc_response));
    }
    let message = grpc_response.into_single_message().await?;
    let (message, new_cookie) = login::prepare_response(desk, method.output().name(), message)?;
    let mut response = json_response(
        StatusCode::OK,
        protobuf_json::from_protobuf(method.output(), message).map_err(decode_error)?,
    );
    for cookie in cleared_cookie.into_iter().chain(new_cookie) {
        response.headers_mut().append(header::SET_COOKIE, cookie);
    }
    Ok(response)
}

/// Reads a JSON request body and encodes it as the method's protobuf input.
async fn read_body(
    method: &MethodDescriptor,
    body: Body,
    (time_max, bytes_max): (Duration, usize),
) -> Result<Bytes, Status> {
    let body = timeout(time_max, to_bytes(body, bytes_max)).await;
    let body = body.ok().and_then(Result::ok).ok_or_else(|| {
        let kib = bytes_max >> 10;
        Status::invalid_argument(format!(
            "the request body is larger than {kib} KiB or was not received completely"
        ))
    })?;

    // Converting a large body on a runtime thread would delay other requests.
    let (is_large, input) = (body.len() > REQUEST_BYTES_MAX, method.input());
    let convert = move || protobuf_json::to_protobuf(input, &body);
    let message = if is_large { spawn_blocking(convert).await } else { Ok(convert()) };
    message
        .map_err(|error| Status::internal(format!("cannot convert the request: {error}")))?
        .map_err(|error| Status::invalid_argument(format!("invalid JSON body: {error}")))
}

/// Looks up a method that browsers may call. The only client-streaming method allowed is the audio
/// upload.
fn find_method(desk: &WebServerState, name: &str) -> Option<MethodDescriptor> {
    let (service, method) = name.split_once('/')?;
    PUBLIC_SERVICES
        .contains(&service)
        .then(|| desk.descriptors.method(service, method))?
        .filter(|method| !method.is_client_streaming() || name == audio_upload::METHOD)
        .filter(|_| name != SMS_CALLBACK)
}

/// Returns the time that a slow RPC may take, which its REST route declares.
fn time_limit(method: &MethodDescriptor) -> Option<Duration> {
    let extension = method.parent_pool().get_extension_by_name("cordboard.v1.rest_route")?;
    let options = method.options();
    let routes = options.get_extension(&extension);
    let seconds = routes.as_list()?.first()?.as_message()?.get_field_by_name("timeout_seconds")?;
    seconds.as_u32().filter(|seconds| *seconds > 0).map(|it| Duration::from_secs(it.into()))
}

/// Returns true if the gRPC method changes state and is therefore unsafe to retry. Read-only
/// methods and logins may be retried. Completing an SSO login may not, because its OIDC
/// authorization code works only once.
fn is_mutating(method: &MethodDescriptor) -> bool {
    ![
        "Get",
        "List",
        "Explain",
        "Trace",
        "Watch",
        "Stream",
        "Fetch",
        "LogIn",
        "BeginLogIn",
        "MatchSentences",
        "PreviewSpeech",
        "SimulateStaffing",
    ]
    .iter()
    .any(|prefix| method.name().starts_with(prefix))
}

fn decode_error(error: impl Into<anyhow::Error>) -> Status {
    Status::internal(format!("cannot decode the node's response: {}", error.into()))
}

/// Streams a response as newline-delimited JSON. If the stream fails, the last line contains the
/// error.
fn ndjson_response(kind: MessageDescriptor, grpc_response: GrpcResponse) -> Response {
    let body = stream::unfold(Some(grpc_response), move |grpc_response| {
        let kind = kind.clone();
        async move {
            let mut grpc_response = grpc_response?;
            let next = match grpc_response.first.take() {
                Some(message) => Ok(Some(message)),
                None => grpc_response.rest.message().await,
            };
            let line = match next {
                Ok(message) => protobuf_json::from_protobuf(kind, message?).map_err(decode_error),
                Err(status) => Err(status),
            };
            let (mut line, rest) = match line {
                Ok(line) => (line, Some(grpc_response)),
                Err(status) => (error_json(&status).into_bytes(), None),
            };
            line.push(b'\n');
            Some((Ok::<_, std::convert::Infallible>(line), rest))
        }
    });
    let mut response = Response::new(Body::from_stream(body));
    response
        .headers_mut()
        .insert(header::CONTENT_TYPE, HeaderValue::from_static("application/x-ndjson"));
    response
}

/// Formats a gRPC error as JSON, with a message for the user and a status code for the browser's
/// JavaScript.
fn error_json(status: &Status) -> String {
    json!({ "code": format!("{:?}", status.code()), "message": status.message() }).to_string()
}

fn error_response(desk: &WebServerState, status: &Status, was_log_in: bool) -> Response {
    let code = match status.code() {
        Code::InvalidArgument | Code::OutOfRange => StatusCode::BAD_REQUEST,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::NotFound | Code::Unimplemented => StatusCode::NOT_FOUND,
        Code::FailedPrecondition | Code::AlreadyExists => StatusCode::CONFLICT,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unavailable | Code::DeadlineExceeded | Code::Aborted | Code::Cancelled => {
            StatusCode::SERVICE_UNAVAILABLE
        }
        Code::Ok | Code::Unknown | Code::Internal | Code::DataLoss => {
            StatusCode::INTERNAL_SERVER_ERROR
        }
    };
    let mut response = json_response(code, error_json(status).into_bytes());
    if code == StatusCode::TOO_MANY_REQUESTS && !was_log_in {
        response.headers_mut().insert(header::RETRY_AFTER, retry_after_seconds(status).into());
    }
    if code == StatusCode::UNAUTHORIZED
        && !was_log_in
        && let Some(cookie) = desk.origins.session_cookie("")
    {
        response.headers_mut().insert(header::SET_COOKIE, cookie);
    }
    response
}

fn json_response(code: StatusCode, text: Vec<u8>) -> Response {
    let mut response = Response::new(Body::from(text));
    *response.status_mut() = code;
    response
        .headers_mut()
        .insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

#[cfg(test)]
mod tests {
    #[test]
    fn manual_lists_the_public_services() {
        let page = include_str!("../../../docs/guides/integrators/http-api.md");
        let list = page.split_once("The services are ").and_then(|(_, rest)| rest.split_once('.'));
        let listed =
            Vec::from_iter(list.expect("the page has the list").0.split('`').skip(1).step_by(2));
        let mut public = super::PUBLIC_SERVICES.to_vec();
        public.sort_unstable();
        assert_eq!(listed, public);
    }
}
