//! Passes the SCIM requests under `/scim/v2` to a node, which authenticates and answers them.

use std::net::IpAddr;

use axum::{
    body::{Body, HttpBody as _, to_bytes},
    http::{HeaderName, HeaderValue, Method, Request, StatusCode, header, uri::PathAndQuery},
    response::Response,
};
use bytes::Bytes;
use mtls::API_TOKEN_PREFIX;
use prost::Message as _;
use proto::v1::{ScimRequest, ScimResponse};
use tokio::time::timeout;
use tonic::{Code, Status, metadata::AsciiMetadataValue};

use crate::{
    WebServerState,
    client_limits::{BODY_TIMEOUT, LARGE_BODY_TIMEOUT, REQUEST_BYTES_MAX, UnknownToken},
    node_client::{GrpcRequest, retry_after_seconds},
    session_cookies,
};

pub(crate) const PATH_PREFIX: &str = "/scim/v2";
/// The `operation` label of all SCIM requests in the REST API's metrics.
const OPERATION: &str = "scim";
/// The maximum size of a body. Okta sends all members of a group at once, in about 100 bytes each.
const BODY_BYTES_MAX: usize = 3 << 20;
/// The maximum length of the origin, which a response repeats in every URL.
const ORIGIN_BYTES_MAX: usize = 300;

/// Makes the RPCs of one SCIM request.
struct ScimCaller<'a> {
    desk: &'a WebServerState,
    token: AsciiMetadataValue,
    address: IpAddr,
    unknown_token: Option<UnknownToken>,
}

/// Returns whether a URL path belongs to SCIM.
pub(crate) fn serves(path: &str) -> bool {
    path.strip_prefix(PATH_PREFIX).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Answers a SCIM request and counts it in the metrics.
pub(crate) async fn handle(
    desk: &WebServerState,
    request: Request<Body>,
    address: IpAddr,
) -> Response {
    let response = match Box::pin(forward(desk, request, address)).await {
        Ok(response) => http_response(response),
        Err(status) => failure_response(&status),
    };
    desk.metrics.record_rest_request(OPERATION, response.status());
    response
}

async fn forward(
    desk: &WebServerState,
    request: Request<Body>,
    address: IpAddr,
) -> Result<ScimResponse, Status> {
    let (head, body) = request.into_parts();
    let missing_token = || {
        Status::unauthenticated(
            "the request has no API token; create one with the scope scim, and send it as \
             `Authorization: Bearer TOKEN`",
        )
    };
    let text = session_cookies::bearer_token(&head.headers);
    let text = text.filter(|text| text.starts_with(API_TOKEN_PREFIX)).ok_or_else(missing_token)?;
    let token = text.parse().map_err(|_| missing_token())?;
    let too_many = |limit| desk.too_many_requests(limit);
    let unknown_token = desk.limits.check_rate(Some(text), address).map_err(too_many)?;
    let _permit = desk.limits.acquire_request().map_err(too_many)?;
    let mut caller = ScimCaller { desk, token, address, unknown_token };

    // Only a client that may use SCIM can occupy one of the few slots for large bodies.
    let is_large = body.size_hint().upper().is_none_or(|bytes| bytes > REQUEST_BYTES_MAX as u64);
    let (body_timeout, _large_permit) = if is_large {
        let (method, path) = (Method::GET.to_string(), "/ServiceProviderConfig".to_owned());
        Box::pin(caller.call(&ScimRequest { method, path, ..ScimRequest::default() })).await?;
        (LARGE_BODY_TIMEOUT, Some(desk.limits.acquire_large_request().map_err(too_many)?))
    } else {
        (BODY_TIMEOUT, None)
    };
    let body = match timeout(body_timeout, to_bytes(body, BODY_BYTES_MAX)).await {
        Ok(Ok(body)) => body,
        Ok(Err(_)) => {
            let detail = "the body is incomplete or larger than 3 MiB; change a large group's \
                          members with PATCH";
            return Ok(scim::error_response(413, detail));
        }
        Err(_) => return Ok(scim::error_response(408, "the body did not arrive in time")),
    };

    let origin = desk.origins.own_origin(&head.headers).filter(|it| it.len() <= ORIGIN_BYTES_MAX);
    let method = if head.method == Method::HEAD { Method::GET } else { head.method };
    let request = ScimRequest {
        method: method.to_string(),
        path: head.uri.path().strip_prefix(PATH_PREFIX).unwrap_or_default().to_owned(),
        query: head.uri.query().unwrap_or_default().to_owned(),
        body: body.into(),
        base_url: format!("{}{PATH_PREFIX}", origin.unwrap_or_default()),
        by: String::new(),
    };
    let response = Box::pin(caller.call(&request)).await?;
    ScimResponse::decode(response).map_err(|_| Status::internal("the node's response is invalid"))
}

impl ScimCaller<'_> {
    async fn call(&mut self, request: &ScimRequest) -> Result<Bytes, Status> {
        let is_mutating = !scim::is_read(request);
        let path = if is_mutating {
            "/cordboard.v1.Scim/WriteScim"
        } else {
            "/cordboard.v1.Scim/ReadScim"
        };
        let request = GrpcRequest {
            path: PathAndQuery::from_static(path),
            message: request.encode_to_vec().into(),
            is_mutating,
            session: Some(self.token.clone()),
            browser: Some(self.address),
            metadata: Vec::new(),
        };
        let result = Box::pin(self.desk.nodes.send(&request)).await;
        let (token, unknown) = (self.token.to_str().ok(), self.unknown_token.take());
        self.desk.limits.note_token_result(token, unknown, result.as_ref().err());
        result?.into_single_message().await
    }
}

/// Converts an RPC's failure to a SCIM error. Status 409 is avoided, because a client takes it to
/// mean that the user already exists.
fn failure_response(status: &Status) -> Response {
    let retry = Some((header::RETRY_AFTER, retry_after_seconds(status).to_string()));
    let challenge = Some((header::WWW_AUTHENTICATE, r#"Bearer realm="cordboard""#.to_owned()));
    let (code, extra_header) = match status.code() {
        Code::InvalidArgument | Code::OutOfRange => (400, None),
        Code::Unauthenticated => (401, challenge),
        Code::PermissionDenied => (403, None),
        Code::ResourceExhausted => (429, retry),
        Code::Unimplemented
        | Code::FailedPrecondition
        | Code::Unavailable
        | Code::DeadlineExceeded
        | Code::Aborted
        | Code::Cancelled => (503, retry),
        _ => (500, None),
    };
    let detail = match status.code() {
        Code::Unimplemented => "the node does not support SCIM; upgrade every node",
        _ => status.message(),
    };
    let mut response = http_response(scim::error_response(code, detail));
    if let Some((name, value)) = extra_header {
        set_header(&mut response, name, &value);
    }
    response
}

fn http_response(ScimResponse { status, body, location, allow, .. }: ScimResponse) -> Response {
    let content_type = if body.is_empty() { "" } else { "application/scim+json" };
    let status = u16::try_from(status).ok().and_then(|code| StatusCode::from_u16(code).ok());
    let mut response = Response::new(Body::from(body));
    *response.status_mut() = status.unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    set_header(&mut response, header::CONTENT_TYPE, content_type);
    set_header(&mut response, header::CACHE_CONTROL, "no-store");
    set_header(&mut response, header::LOCATION, &location);
    set_header(&mut response, header::ALLOW, &allow);
    response
}

/// Sets a header, unless its value is empty.
fn set_header(response: &mut Response, name: HeaderName, value: &str) {
    if let Some(value) = HeaderValue::from_str(value).ok().filter(|value| !value.is_empty()) {
        response.headers_mut().insert(name, value);
    }
}
