//! Serves `/live`, which forwards `Desk.WatchDesk` updates over a WebSocket as JSON text messages.
//! If a node fails, the stream restarts on another node without closing the WebSocket.

use std::{net::IpAddr, sync::Arc, time::Duration};

use axum::{
    body::Body,
    http::{HeaderMap, HeaderValue, Request, StatusCode, header, uri::PathAndQuery},
    response::{IntoResponse as _, Response},
};
use bytes::Bytes;
use futures::{SinkExt as _, StreamExt as _};
use hyper::upgrade::{OnUpgrade, Upgraded};
use hyper_util::rt::TokioIo;
use prost::Message as _;
use prost_reflect::MessageDescriptor;
use proto::v1::WatchDeskRequest;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_tungstenite::{
    WebSocketStream,
    tungstenite::{
        Message,
        handshake::derive_accept_key,
        protocol::{CloseFrame, Role, WebSocketConfig, frame::coding::CloseCode},
    },
};
use tonic::Code;

use crate::{
    WebServerState,
    client_limits::{BrowserTabPermit, UnknownToken},
    http_listener::ConnectionPermit,
    node_client::{GrpcRequest, GrpcResponse, is_retryable},
    session_cookies,
};

/// Maximum time to send a message before the browser is considered disconnected.
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval between WebSocket pings. A browser is disconnected if it sends nothing, not even a
/// pong, between two pings.
const PING_INTERVAL: Duration = Duration::from_secs(25);
/// Delay before the update stream is reopened after a node failure.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// Maximum size of a message from the browser, which sends almost nothing on this socket.
const INCOMING_BYTES_MAX: usize = 1 << 10;
/// WebSocket close code for a session that has ended.
const SESSION_ENDED: CloseCode = CloseCode::Library(4401);

type BrowserSocket = WebSocketStream<TokioIo<Upgraded>>;

/// The live-update connection of one browser tab.
struct LiveUpdateConnection {
    desk: Arc<WebServerState>,
    grpc_request: GrpcRequest,
    descriptor: MessageDescriptor,
    unknown_token: Option<UnknownToken>,
    _permits: (ConnectionPermit, BrowserTabPermit),
}

/// The reason why a tab's update stream ended.
enum UpdateStreamEndReason {
    /// The browser disconnected.
    BrowserClosed,
    /// The session has ended or lacks permission.
    Unauthorized,
    /// The node failed or is overloaded.
    NodeLost,
}

/// Upgrades a request to a WebSocket that streams live queue and agent updates. With `?calls=true`,
/// the updates also include all calls.
pub(crate) fn open(
    desk: &Arc<WebServerState>,
    mut request: Request<Body>,
    address: IpAddr,
    connection_permit: ConnectionPermit,
) -> Response {
    let headers = request.headers();
    let Some(key) = accept_key(headers) else {
        return StatusCode::UPGRADE_REQUIRED.into_response();
    };
    if !desk.origins.is_same_origin(headers) {
        return StatusCode::FORBIDDEN.into_response();
    }
    let Some(token) = session_cookies::token(headers) else {
        return StatusCode::UNAUTHORIZED.into_response();
    };
    let admitted = desk.limits.check_rate(Some(token), address);
    let admitted = admitted.and_then(|unknown| Ok((unknown, desk.limits.acquire_tab(token)?)));
    let (unknown_token, tab_permit) = match admitted {
        Ok(admitted) => admitted,
        Err(limit) => {
            desk.metrics.record_limit_reached(limit);
            return StatusCode::TOO_MANY_REQUESTS.into_response();
        }
    };
    let Some(method) = desk.descriptors.method("Desk", "WatchDesk") else {
        return StatusCode::NOT_FOUND.into_response();
    };
    let watch_request = WatchDeskRequest { calls: request.uri().query() == Some("calls=true") };
    let grpc_request = GrpcRequest {
        path: PathAndQuery::from_static("/cordboard.v1.Desk/WatchDesk"),
        message: watch_request.encode_to_vec().into(),
        is_mutating: false,
        session: token.parse().ok(),
        browser: Some(address),
    };
    let connection = LiveUpdateConnection {
        desk: Arc::clone(desk),
        grpc_request,
        descriptor: method.output(),
        unknown_token,
        _permits: (connection_permit, tab_permit),
    };
    tokio::spawn(connection.run(hyper::upgrade::on(&mut request)));
    let switch = [
        (header::CONNECTION, HeaderValue::from_static("upgrade")),
        (header::UPGRADE, HeaderValue::from_static("websocket")),
        (header::SEC_WEBSOCKET_ACCEPT, key),
    ];
    let mut response = (StatusCode::SWITCHING_PROTOCOLS, switch).into_response();
    if request.headers().contains_key(header::SEC_WEBSOCKET_PROTOCOL) {
        // Browsers close the socket unless the response selects one of the subprotocols that they
        // offered.
        response.headers_mut().insert(
            header::SEC_WEBSOCKET_PROTOCOL,
            HeaderValue::from_static(session_cookies::PROTOCOL),
        );
    }
    response
}

/// Returns the `Sec-WebSocket-Accept` value if the request is a WebSocket handshake (RFC 6455
/// 4.2.1).
fn accept_key(headers: &HeaderMap) -> Option<HeaderValue> {
    let is_socket = headers.get(header::UPGRADE)?.as_bytes().eq_ignore_ascii_case(b"websocket");
    let key = headers.get(header::SEC_WEBSOCKET_KEY).filter(|_| is_socket)?;
    HeaderValue::from_str(&derive_accept_key(key.as_bytes())).ok()
}

impl LiveUpdateConnection {
    async fn run(self, upgrade: OnUpgrade) {
        let Ok(upgraded) = upgrade.await else { return };
        let config = WebSocketConfig::default()
            .read_buffer_size(INCOMING_BYTES_MAX)
            .write_buffer_size(0)
            .max_message_size(Some(INCOMING_BYTES_MAX))
            .max_frame_size(Some(INCOMING_BYTES_MAX));
        let mut socket =
            WebSocketStream::from_raw_socket(TokioIo::new(upgraded), Role::Server, Some(config))
                .await;
        self.desk.metrics.open_tabs.inc();
        self.follow(&mut socket).await;
        self.desk.metrics.open_tabs.dec();
    }

    async fn follow(&self, socket: &mut BrowserSocket) {
        let mut unknown_token = self.unknown_token;
        loop {
            let end = match Box::pin(self.desk.nodes.watch(&self.grpc_request)).await {
                Ok(response) => {
                    if let Some(token) = unknown_token.take() {
                        self.desk.limits.confirm_token(token);
                    }
                    self.forward_updates(socket, response).await
                }
                Err(status) => classify_error(status.code()),
            };
            match end {
                UpdateStreamEndReason::BrowserClosed => return,
                UpdateStreamEndReason::Unauthorized => {
                    let frame = CloseFrame {
                        code: SESSION_ENDED,
                        reason: "session ended; log in again".into(),
                    };
                    let _ = timeout(WRITE_TIMEOUT, socket.close(Some(frame))).await;
                    return;
                }
                UpdateStreamEndReason::NodeLost => {
                    self.desk.metrics.streams_lost.inc();
                    // Wait briefly before reconnecting to a node. The browser needs no
                    // notification, because it detects the pause in updates and warns the user
                    // itself.
                    sleep(RETRY_DELAY).await;
                }
            }
        }
    }

    async fn forward_updates(
        &self,
        socket: &mut BrowserSocket,
        mut response: GrpcResponse,
    ) -> UpdateStreamEndReason {
        let (mut next_ping, mut is_alive) = (Instant::now() + PING_INTERVAL, true);
        if let Some(update) = response.first.take()
            && !self.send_update(socket, update).await
        {
            return UpdateStreamEndReason::BrowserClosed;
        }
        loop {
            let is_open = tokio::select! {
                update = response.rest.message() => match update {
                    Ok(Some(update)) => self.send_update(socket, update).await,
                    Ok(None) => return UpdateStreamEndReason::NodeLost,
                    Err(status) => return classify_error(status.code()),
                },
                message = socket.next() => {
                    is_alive = true;
                    matches!(message, Some(Ok(message)) if !message.is_close())
                }
                () = sleep_until(next_ping) => {
                    next_ping = Instant::now() + PING_INTERVAL;
                    std::mem::replace(&mut is_alive, false) && write(socket, Message::Ping(Bytes::new())).await
                }
            };
            if !is_open {
                return UpdateStreamEndReason::BrowserClosed;
            }
        }
    }

    async fn send_update(&self, socket: &mut BrowserSocket, update: Bytes) -> bool {
        self.desk.metrics.updates.inc();
        match self.desk.json_cache.get_or_convert(&self.descriptor, &update) {
            Some(text) => write(socket, Message::text(text)).await,
            None => false,
        }
    }
}

fn classify_error(code: Code) -> UpdateStreamEndReason {
    if is_retryable(code) || code == Code::ResourceExhausted {
        UpdateStreamEndReason::NodeLost
    } else {
        UpdateStreamEndReason::Unauthorized
    }
}

async fn write(socket: &mut BrowserSocket, message: Message) -> bool {
    matches!(timeout(WRITE_TIMEOUT, socket.send(message)).await, Ok(Ok(())))
}
