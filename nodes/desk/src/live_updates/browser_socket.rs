//! A browser's WebSocket, with small buffers, write timeouts and pings.

use std::time::Duration;

use bytes::Bytes;
use futures::{SinkExt as _, StreamExt as _};
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_tungstenite::{
    WebSocketStream,
    tungstenite::{
        Message, Utf8Bytes,
        protocol::{
            CloseFrame, Role, WebSocketConfig,
            frame::{
                Frame,
                coding::{CloseCode, Data, OpCode},
            },
        },
    },
};
use tonic::{Code, Status};

/// Maximum time to send a message before the browser is considered disconnected.
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval between WebSocket pings. A browser is disconnected if it sends nothing, not even a
/// pong, between two pings.
const PING_INTERVAL: Duration = Duration::from_secs(25);
const READ_BUFFER_BYTES: usize = 1 << 10;
/// Maximum size of a message from the browser, which is a list of views.
const INCOMING_BYTES_MAX: usize = 32 << 10;
/// The size of a fragment (RFC 6455 5.4). The write buffer never shrinks, so it stays as large as
/// the largest frame.
const FRAGMENT_BYTES: usize = 8 << 10;
/// Maximum length of the reason in a close frame (RFC 6455 5.5).
const CLOSE_REASON_BYTES_MAX: usize = 123;
/// WebSocket close code for an invalid list of views.
const INVALID_VIEWS: CloseCode = CloseCode::Library(4400);
/// WebSocket close code for a session that has ended.
const SESSION_ENDED: CloseCode = CloseCode::Library(4401);

/// The browser has closed its WebSocket, or does not respond.
pub(super) struct Disconnected;

pub(super) struct BrowserSocket {
    socket: WebSocketStream<TokioIo<Upgraded>>,
    next_ping: Instant,
    /// True if the browser has sent anything since the previous ping.
    is_alive: bool,
}

impl BrowserSocket {
    pub(super) async fn new(upgraded: Upgraded) -> Self {
        let config = WebSocketConfig::default()
            .read_buffer_size(READ_BUFFER_BYTES)
            .write_buffer_size(0)
            .max_message_size(Some(INCOMING_BYTES_MAX))
            .max_frame_size(Some(INCOMING_BYTES_MAX));
        let stream = TokioIo::new(upgraded);
        let socket = WebSocketStream::from_raw_socket(stream, Role::Server, Some(config)).await;
        Self { socket, next_ping: Instant::now() + PING_INTERVAL, is_alive: true }
    }

    /// Waits for the browser's next text message, and pings it meanwhile. It may be cancelled.
    pub(super) async fn receive(&mut self) -> Result<Utf8Bytes, Disconnected> {
        loop {
            tokio::select! {
                // After a long write, a pong that is waiting must be read before it counts as late.
                biased;
                message = self.socket.next() => {
                    self.is_alive = true;
                    match message {
                        Some(Ok(Message::Text(text))) => return Ok(text),
                        Some(Ok(message)) if !message.is_close() => {}
                        _ => return Err(Disconnected),
                    }
                }
                () = sleep_until(self.next_ping) => {
                    self.next_ping = Instant::now() + PING_INTERVAL;
                    if !std::mem::take(&mut self.is_alive) {
                        return Err(Disconnected);
                    }
                    self.send(Message::Ping(Bytes::new())).await?;
                }
            }
        }
    }

    /// Sends a message as one frame.
    pub(super) async fn send(&mut self, message: Message) -> Result<(), Disconnected> {
        let sent = timeout(WRITE_TIMEOUT, self.socket.send(message)).await;
        if matches!(sent, Ok(Ok(()))) { Ok(()) } else { Err(Disconnected) }
    }

    /// Sends a text message in fragments. It must not be cancelled.
    pub(super) async fn send_fragmented(&mut self, mut text: Bytes) -> Result<(), Disconnected> {
        let fragments = async {
            let mut opcode = Data::Text;
            while !text.is_empty() {
                let fragment = text.split_to(text.len().min(FRAGMENT_BYTES));
                let frame = Frame::message(fragment, OpCode::Data(opcode), text.is_empty());
                self.socket.send(Message::Frame(frame)).await.map_err(|_| Disconnected)?;
                opcode = Data::Continue;
            }
            Ok(())
        };
        timeout(WRITE_TIMEOUT, fragments).await.unwrap_or(Err(Disconnected))
    }

    /// Closes the socket because the client has been refused.
    pub(super) async fn refuse(&mut self, status: &Status) {
        let (code, reason) = match status.code() {
            Code::InvalidArgument => (INVALID_VIEWS, status.message()),
            _ => (SESSION_ENDED, "session ended; log in again"),
        };
        let mut length = reason.len().min(CLOSE_REASON_BYTES_MAX);
        while !reason.is_char_boundary(length) {
            length -= 1;
        }

        let frame = CloseFrame { code, reason: reason[..length].into() };
        let _ = timeout(WRITE_TIMEOUT, self.socket.close(Some(frame))).await;
    }
}
