//! Serves the embedded phone: its frame, its login pop-up, the script that controls it from another
//! web application, and the example CRM page.

use std::net::IpAddr;

use axum::{
    http::{StatusCode, header, request::Parts, uri::PathAndQuery},
    response::{Html, IntoResponse as _, Response},
};
use config::limits::is_name;
use prost::Message as _;
use proto::v1::{ListLogInsRequest, LogInList};
use tonic::Status;

use crate::{DeskConfig, WebServerState, login, node_client::GrpcRequest};

const FRAME_PATH: &str = "/embed";
const LOGIN_PATH: &str = "/embed/login";
const SCRIPT_PATH: &str = "/embed/cordboard-phone.js";
const TYPES_PATH: &str = "/embed/cordboard-phone.d.ts";
const EXAMPLE_PATH: &str = "/crm";

/// The HTML page of both the frame and the login pop-up.
const PAGE: &str = "embed.html";
const SCRIPT: &str = "cordboard-phone.js";
const TYPES: &str = include_str!("../pages/embed/cordboard-phone.d.ts");
const EXAMPLE: &str = include_str!("../pages/embed/example-crm.html");
/// The desk's address in the source of the example.
const EXAMPLE_DESK_URL: &str = "https://desk.example.com";

/// Marks a response whose Content-Security-Policy lists the origins that may frame it.
#[derive(Clone, Copy)]
pub(crate) struct MayBeFramed;

/// Returns true if [`handle`] serves this path.
pub(crate) fn serves(path: &str) -> bool {
    matches!(path, FRAME_PATH | LOGIN_PATH | SCRIPT_PATH | TYPES_PATH | EXAMPLE_PATH)
}

/// Returns the example CRM page if the desk serves the test pages of a development cluster.
pub(crate) fn example_crm(config: &DeskConfig) -> Option<String> {
    let scheme = if config.tls_certificate.is_some() { "https" } else { "http" };
    let url = config.origin.clone().unwrap_or_else(|| format!("{scheme}://{}", config.web));
    config.visitor.is_some().then(|| EXAMPLE.replace(EXAMPLE_DESK_URL, url.trim_end_matches('/')))
}

/// Answers a GET request.
pub(crate) async fn handle(desk: &WebServerState, request: &Parts, address: IpAddr) -> Response {
    let file = |name: &str| desk.assets.file(name, "no-cache", &request.headers);
    // The default policy would separate the login pop-up from the frame that waits for its token.
    let keep_opener = [("cross-origin-opener-policy", "unsafe-none")];
    match (request.uri.path(), &desk.example_crm) {
        (FRAME_PATH, _) => frame(desk, request, address).await,
        (LOGIN_PATH, _) => (keep_opener, file(PAGE)).into_response(),
        // Browsers load a module from another origin only with CORS.
        (SCRIPT_PATH, _) => {
            ([(header::ACCESS_CONTROL_ALLOW_ORIGIN, "*")], file(SCRIPT)).into_response()
        }
        (TYPES_PATH, _) => TYPES.into_response(),
        (EXAMPLE_PATH, Some(page)) => (keep_opener, Html(page.clone())).into_response(),
        _ => StatusCode::NOT_FOUND.into_response(),
    }
}

/// Serves the phone's frame, which only the origins that its tenant lists may embed.
async fn frame(desk: &WebServerState, request: &Parts, address: IpAddr) -> Response {
    let query = request.uri.query().unwrap_or_default();
    let tenant = url::form_urlencoded::parse(query.as_bytes()).find(|(name, _)| name == "tenant");
    let tenant = tenant.map(|(_, tenant)| tenant.into_owned()).unwrap_or_default();
    if !tenant.is_empty() && !is_name(&tenant) {
        return (StatusCode::BAD_REQUEST, "`tenant` is not a valid tenant name").into_response();
    }

    let origins = match embed_origins(desk, tenant, address).await {
        Ok(origins) => origins,
        Err(status) => {
            return (StatusCode::SERVICE_UNAVAILABLE, status.message().to_owned()).into_response();
        }
    };
    let policy = desk.assets.policy_for_frame(&origins);
    let Some(policy) = policy.filter(|_| !origins.is_empty()) else {
        let why = "this tenant lets no origin embed the phone; set `embed_origins` in its Centre \
                   document, which requires cluster version 15";
        return (StatusCode::FORBIDDEN, why).into_response();
    };

    let mut response = desk.assets.file(PAGE, "no-store", &request.headers);
    response.headers_mut().insert(header::CONTENT_SECURITY_POLICY, policy);
    response.extensions_mut().insert(MayBeFramed);
    response
}

/// Asks a node for the origins. The request waits in a login queue, because it has no session.
async fn embed_origins(
    desk: &WebServerState,
    tenant: String,
    address: IpAddr,
) -> Result<Vec<String>, Status> {
    let _permit =
        desk.limits.acquire_anonymous_request().ok_or_else(|| login::queue_is_full(desk))?;
    let request = GrpcRequest {
        path: PathAndQuery::from_static("/cordboard.v1.Desk/ListLogIns"),
        message: ListLogInsRequest { tenant }.encode_to_vec().into(),
        is_mutating: false,
        session: None,
        browser: Some(address),
        metadata: Vec::new(),
    };
    let response = login::send_anonymous(desk, login::LIST_PROVIDERS, &request, address).await?;
    let list = LogInList::decode(response.into_single_message().await?)
        .map_err(|error| Status::internal(format!("cannot decode the node's response: {error}")))?;
    Ok(list.embed_origins)
}
