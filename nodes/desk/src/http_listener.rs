//! Accepts HTTP connections from browsers and routes their requests to handlers.

use std::{
    convert::Infallible,
    net::{IpAddr, SocketAddr},
    pin::pin,
    sync::Arc,
    time::Duration,
};

use axum::{
    body::Body,
    http::{HeaderMap, HeaderValue, Method, Request, StatusCode, header},
    response::{IntoResponse as _, Response},
};
use hyper::{body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::{TcpListener, TcpStream},
    sync::OwnedSemaphorePermit,
    time::{sleep, timeout},
};

use crate::{
    WebServerState, embedded_phone, json_api_proxy, live_updates, rest_api, scim_endpoint,
    sms_callbacks,
    tls::ReloadingTlsAcceptor,
    web_chat::{self, VisitorConnection},
};

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum time to wait for a request's headers. An idle HTTP keep-alive connection is also closed
/// after this time.
const HEADER_TIMEOUT: Duration = Duration::from_secs(60);
const HEADER_BYTES_MAX: usize = 16 << 10;
/// Delay after a failed `accept`, for example when file descriptors run out.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(50);

/// Security headers that are added to every response that does not set them itself.
const SECURITY_HEADERS: [(&str, &str); 4] = [
    ("x-content-type-options", "nosniff"),
    ("referrer-policy", "no-referrer"),
    ("x-frame-options", "DENY"),
    ("cross-origin-opener-policy", "same-origin"),
];

/// A slot in the connection limit, held until the connection or its upgraded WebSocket closes.
pub(crate) type ConnectionPermit = Arc<OwnedSemaphorePermit>;

/// Accepts connections until `stop` completes.
pub(crate) async fn serve(
    listener: TcpListener,
    tls: Option<Arc<ReloadingTlsAcceptor>>,
    desk: Arc<WebServerState>,
    stop: impl Future<Output = ()>,
) {
    let mut stop = pin!(stop);
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            () = &mut stop => return,
        };
        let (stream, address) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                tracing::warn!(%error, "failed to accept a connection; retrying");
                sleep(ACCEPT_RETRY_DELAY).await;
                continue;
            }
        };
        match desk.limits.acquire_connection() {
            Ok(permit) => drop(tokio::spawn(handle_connection(
                stream,
                address,
                tls.clone(),
                Arc::clone(&desk),
                Arc::new(permit),
            ))),
            Err(limit) => desk.metrics.record_limit_reached(limit),
        }
    }
}

async fn handle_connection(
    stream: TcpStream,
    address: SocketAddr,
    tls: Option<Arc<ReloadingTlsAcceptor>>,
    desk: Arc<WebServerState>,
    permit: ConnectionPermit,
) {
    let _ = stream.set_nodelay(true);
    match tls {
        None => serve_http(stream, address.ip(), desk, permit).await,
        Some(tls) => match timeout(HANDSHAKE_TIMEOUT, Box::pin(tls.accept(stream))).await {
            Ok(Ok(stream)) => serve_http(stream, address.ip(), desk, permit).await,
            Ok(Err(error)) => tracing::debug!(%error, "TLS handshake failed"),
            Err(_) => tracing::debug!("TLS handshake timed out"),
        },
    }
}

async fn serve_http<S>(
    stream: S,
    address: IpAddr,
    desk: Arc<WebServerState>,
    permit: ConnectionPermit,
) where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let visitor = Arc::new(VisitorConnection::default());
    let service = service_fn(move |request: Request<Incoming>| {
        let (desk, permit) = (Arc::clone(&desk), Arc::clone(&permit));
        let visitor = Arc::clone(&visitor);
        let request = request.map(Body::new);
        let span = crate::request_spans::start(&request, desk.https.is_some());
        async move {
            let response = span.scope(route(desk, request, address, permit, &visitor)).await;
            span.set_http_status(response.status(), &[]);
            Ok::<_, Infallible>(response)
        }
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(HEADER_TIMEOUT)
        .max_buf_size(HEADER_BYTES_MAX)
        .serve_connection(TokioIo::new(stream), service)
        .with_upgrades();
    // Ignore errors, because browsers may close connections at any time.
    let _ = connection.await;
}

async fn route(
    desk: Arc<WebServerState>,
    request: Request<Body>,
    address: IpAddr,
    permit: ConnectionPermit,
    visitor: &VisitorConnection,
) -> Response {
    let address = if desk.origins.is_proxied() {
        forwarded_address(request.headers()).unwrap_or(address)
    } else {
        address
    };
    let is_get = matches!(*request.method(), Method::GET | Method::HEAD);
    let mut response = match request.uri().path() {
        "/live" if is_get => live_updates::open(&desk, request, address, permit),
        path if rest_api::serves(path) => {
            let handler = Box::pin(rest_api::handle(&desk, request, address));
            desk.metrics.rest_latency.measure(handler).await
        }
        path if scim_endpoint::serves(path) => {
            let handler = Box::pin(scim_endpoint::handle(&desk, request, address));
            desk.metrics.rest_latency.measure(handler).await
        }
        // The duration of a long poll is no latency.
        path if crate::conversation_requests::LONG_POLL_PATHS.contains(&path) => {
            Box::pin(json_api_proxy::handle(&desk, request, address)).await
        }
        path if path.starts_with(json_api_proxy::PATH_PREFIX) => {
            let handler = Box::pin(json_api_proxy::handle(&desk, request, address));
            desk.metrics.web_latency.measure(handler).await
        }
        path if path.starts_with(sms_callbacks::PATH_PREFIX) => {
            Box::pin(sms_callbacks::handle(&desk, request, address)).await
        }
        path if web_chat::serves(path) => {
            Box::pin(web_chat::handle(&desk, request, address, visitor)).await
        }
        path if is_get && embedded_phone::serves(path) => {
            let (parts, _) = request.into_parts();
            Box::pin(embedded_phone::handle(&desk, &parts, address)).await
        }
        "/settings" if is_get => (
            [(header::CONTENT_TYPE, "application/json"), (header::CACHE_CONTROL, "no-store")],
            desk.settings.clone(),
        )
            .into_response(),
        path if is_get && (path == "/docs" || path.starts_with("/docs/")) => {
            (desk.manual)(path, request.headers()).map(Body::from)
        }
        path if is_get => desk.assets.get(path, request.headers()),
        _ => StatusCode::METHOD_NOT_ALLOWED.into_response(),
    };
    for (name, value) in SECURITY_HEADERS {
        response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
    }
    if desk.origins.secure {
        let one_year = HeaderValue::from_static("max-age=31536000");
        response.headers_mut().insert(header::STRICT_TRANSPORT_SECURITY, one_year);
    }
    if response.extensions().get::<embedded_phone::MayBeFramed>().is_some() {
        response.headers_mut().remove(header::X_FRAME_OPTIONS);
    }
    response
}

/// Returns the client address from `X-Forwarded-For`. Only the last entry is trusted, because the
/// proxy itself added it.
fn forwarded_address(headers: &HeaderMap) -> Option<IpAddr> {
    let addresses = headers.get_all("x-forwarded-for").iter().next_back()?.to_str().ok()?;
    addresses.rsplit(',').next()?.trim().parse().ok()
}
