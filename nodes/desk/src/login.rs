//! Adds rate limits, queues and HttpOnly cookies to login and logout requests. Nodes authenticate
//! the users.

use std::{
    net::IpAddr,
    time::{Duration, SystemTime},
};

use api_types::TenantName;
use axum::http::{HeaderMap, HeaderValue};
use bytes::Bytes;
use config::limits::NAME_CHARS_MAX;
use fair_share::{FairSemaphore, Limits};
use prost::{DecodeError, Message};
use proto::v1::{
    BeginLogInReply, BeginLogInRequest, EndLogInRequest, EndSessionRequest, ListLogInsRequest,
    LogInRequest, Session,
};
use tokio::time::timeout;
use tonic::{Code, Status};

use crate::{
    WebServerState,
    client_limits::ClientLimitKind,
    node_client::{GrpcRequest, GrpcResponse},
    session_cookies,
};

const LOG_IN: &str = "Desk/LogIn";
/// The API method that starts a single sign-on (SSO) login at an OIDC provider. `END_SSO` completes
/// it.
const BEGIN_SSO: &str = "Desk/BeginLogIn";
const END_SSO: &str = "Desk/EndLogIn";
pub(crate) const LIST_PROVIDERS: &str = "Desk/ListLogIns";
const LOG_OUT: &str = "Desk/EndSession";
const REQUEST_RESET: &str = "Users/RequestPasswordReset";
const GET_LINK: &str = "Users/GetPasswordLink";
const USE_LINK: &str = "Users/UsePasswordLink";

/// One tenant's password logins in flight per node, which are enough to keep its two hashing threads
/// busy.
const PASSWORDS_PER_NODE: usize = 6;
/// Maximum number of one tenant's requests that wait in one queue.
const WAITING_MAX: usize = 10_000;
/// Maximum time that a request waits for its turn.
const WAIT_MAX: Duration = Duration::from_secs(300);
/// The requests in flight for each step of SSO. The reserve is large because an identity provider may
/// hang.
const SSO_LIMITS: Limits = Limits { tenant_max: 24, reserve: 72, waiting_max: WAITING_MAX };

/// Queues the requests that need no session, so that a whole shift can log in at once.
///
/// A node hashes only a few passwords at a time, and a request to it times out within seconds. The
/// desk server therefore sends a few requests, and keeps the others waiting. Each method has its own
/// queue, so that a one-time SSO code does not expire behind new logins.
pub(crate) struct LoginQueues {
    passwords: FairSemaphore,
    provider_lists: FairSemaphore,
    sso_redirects: FairSemaphore,
    sso_logins: FairSemaphore,
}

impl LoginQueues {
    pub(crate) fn new(nodes: usize) -> Self {
        let tenant_max = PASSWORDS_PER_NODE * nodes.max(1);
        let passwords = Limits { tenant_max, reserve: 2, waiting_max: WAITING_MAX };
        Self {
            passwords: FairSemaphore::new("password_logins", passwords),
            provider_lists: FairSemaphore::new("sso_provider_lists", SSO_LIMITS),
            sso_redirects: FairSemaphore::new("sso_redirects", SSO_LIMITS),
            sso_logins: FairSemaphore::new("sso_logins", SSO_LIMITS),
        }
    }
}

/// Returns true if the method can be called without a session.
pub(crate) fn allows_anonymous(method: &str) -> bool {
    matches!(
        method,
        LOG_IN | LIST_PROVIDERS | BEGIN_SSO | END_SSO | REQUEST_RESET | GET_LINK | USE_LINK
    )
}

/// Returns true if the API method submits login credentials. If such a request is rejected, the
/// browser's existing session remains valid.
pub(crate) fn is_login_attempt(method: &str) -> bool {
    matches!(method, LOG_IN | END_SSO)
}

/// Checks a login or logout request before it is forwarded to a node. Other requests pass through
/// unchanged.
///
/// Returns the message to forward and an optional `Set-Cookie` header to send on success. The
/// header deletes the session cookie after a logout, or the SSO state cookie after an SSO login.
///
/// # Errors
/// Fails after too many login attempts, or if another browser started the SSO login.
pub(crate) fn prepare_request(
    desk: &WebServerState,
    method: &str,
    message: Bytes,
    headers: &HeaderMap,
    address: IpAddr,
) -> Result<(Bytes, Option<HeaderValue>), Status> {
    match method {
        LOG_IN => {
            check_rate_limit(desk, &decode::<LogInRequest>(&message)?.name, address)?;
            Ok((message, None))
        }
        // Every account counts towards the same limit, which is therefore one per address.
        REQUEST_RESET => check_rate_limit(desk, REQUEST_RESET, address).map(|()| (message, None)),
        BEGIN_SSO => {
            let request = BeginLogInRequest {
                back: session_cookies::redirect_uri(headers),
                ..decode(&message)?
            };
            Ok((request.encode_to_vec().into(), None))
        }
        END_SSO => {
            let state = decode::<EndLogInRequest>(&message)?.state;
            // Prevent login CSRF, in which another site logs the user in to a different account
            // (RFC 6749 section 10.12).
            if session_cookies::sso_state(headers) != Some(state.as_str()) {
                return Err(Status::failed_precondition(
                    "the SSO login expired or was started in another browser; log in again",
                ));
            }
            check_rate_limit(desk, &state, address)?;
            Ok((message, desk.origins.sso_state_cookie("")))
        }
        LOG_OUT if decode::<EndSessionRequest>(&message)?.name.is_empty() => {
            Ok((message, desk.origins.session_cookie("")))
        }
        _ => Ok((message, None)),
    }
}

/// Sends a request that needs no session to a node, when it is the turn of its tenant.
pub(crate) async fn send_anonymous(
    desk: &WebServerState,
    method: &str,
    request: &GrpcRequest,
    address: IpAddr,
) -> Result<GrpcResponse, Status> {
    // The tenant is only a claim. A false one gains nothing, because that login fails.
    let (queues, message) = (&desk.login_queues, &request.message);
    let (queue, tenant, subject) = match method {
        LOG_IN => {
            let name = decode::<LogInRequest>(message)?.name;
            let (user, tenant) = name.trim().rsplit_once('@').unwrap_or((name.trim(), ""));
            (&queues.passwords, tenant.to_owned(), user.to_owned())
        }
        BEGIN_SSO => {
            (&queues.sso_redirects, decode::<BeginLogInRequest>(message)?.tenant, String::new())
        }
        END_SSO => {
            // The state has the form ID:EXPIRY:TENANT:URL:SIGNATURE.
            let state = decode::<EndLogInRequest>(message)?.state;
            let tenant = state.split(':').nth(2).unwrap_or_default().to_owned();
            (&queues.sso_logins, tenant, state)
        }
        // The name is no valid tenant name, so these requests have their own share of the queue.
        REQUEST_RESET | GET_LINK | USE_LINK => (&queues.passwords, "#links".into(), String::new()),
        _ => (&queues.provider_lists, decode::<ListLogInsRequest>(message)?.tenant, String::new()),
    };

    let tenant: String =
        TenantName::new(&tenant).wire_name().chars().take(NAME_CHARS_MAX).collect();
    let turn = timeout(WAIT_MAX, queue.acquire(&tenant)).await;
    let _turn = turn.ok().and_then(Result::ok).ok_or_else(|| queue_is_full(desk))?;
    if !is_login_attempt(method) {
        return desk.nodes.send(request).await;
    }

    // All nodes hash passwords, but a user always reaches the same one, which counts their failures.
    let result = desk.nodes.send_by_key(request, &subject).await;
    if result.as_ref().is_err_and(|status| status.code() == Code::ResourceExhausted) {
        desk.limits.note_throttled_login(address);
    }
    result
}

/// Counts a request that found no place in a login queue, and returns its error.
pub(crate) fn queue_is_full(desk: &WebServerState) -> Status {
    desk.metrics.record_limit_reached(ClientLimitKind::LogIns);
    Status::unavailable("too many logins are waiting; try again in one minute")
}

fn check_rate_limit(desk: &WebServerState, name: &str, address: IpAddr) -> Result<(), Status> {
    desk.limits.check_login(name, address).map_err(|limit| {
        desk.metrics.record_limit_reached(limit);
        Status::resource_exhausted("too many login attempts; try again in one minute")
    })
}

/// Moves the session token or the OIDC state parameter from a node's response into an HttpOnly
/// cookie, so that JavaScript never sees it. Adds TURN credentials to a session.
pub(crate) fn prepare_response(
    desk: &WebServerState,
    message_name: &str,
    message: Bytes,
) -> Result<(Bytes, Option<HeaderValue>), Status> {
    match message_name {
        "Session" => {
            let mut session: Session = decode(&message)?;
            if let Some(turn) = &desk.turn {
                // The nodes agree on their time, but nothing checks this machine's clock.
                let now = match session.at_ms {
                    0 => SystemTime::now(),
                    at_ms => SystemTime::UNIX_EPOCH + Duration::from_millis(at_ms),
                };
                turn.add_to(&mut session, now);
            }
            if !session.token.is_empty() {
                desk.limits.add_issued_token(&session.token);
            }
            // An embedded phone cannot use cookies, so its script keeps the token.
            if !session.embed_origin.is_empty() {
                return Ok((session.encode_to_vec().into(), None));
            }
            let token = std::mem::take(&mut session.token);
            let cookie = Some(token)
                .filter(|token| !token.is_empty())
                .and_then(|token| desk.origins.session_cookie(&token));
            Ok((session.encode_to_vec().into(), cookie))
        }
        "BegunLogIn" => {
            let mut begun: BeginLogInReply = decode(&message)?;
            let cookie = desk.origins.sso_state_cookie(&std::mem::take(&mut begun.state));
            Ok((begun.encode_to_vec().into(), cookie))
        }
        _ => Ok((message, None)),
    }
}

fn decode<T: Message + Default>(message: &Bytes) -> Result<T, Status> {
    let decode_error = |error: DecodeError| {
        Status::internal(format!("cannot decode the protobuf message: {error}"))
    };
    T::decode(message.clone()).map_err(decode_error)
}
