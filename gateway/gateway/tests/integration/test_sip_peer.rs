//! Test SIP peers that send literal messages over UDP, streams and WebSockets. They have no
//! transaction layer and send only what a test specifies.

use std::{net::SocketAddr, time::Duration};

use futures::{SinkExt as _, StreamExt as _};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    net::{TcpStream, UdpSocket},
    time::timeout,
};
use tokio_tungstenite::{WebSocketStream, tungstenite};

use crate::TIMEOUT;

/// A received SIP message.
#[derive(Clone, Debug)]
pub struct ReceivedSipMessage(pub String);

impl ReceivedSipMessage {
    /// Returns the first header with this name.
    pub fn header(&self, name: &str) -> &str {
        self.headers(name).first().copied().unwrap_or_else(|| panic!("no {name} in {}", self.0))
    }

    pub fn headers(&self, name: &str) -> Vec<&str> {
        let head = self.0.split("\r\n\r\n").next().unwrap_or_default();
        head.lines()
            .filter_map(|line| line.split_once(':'))
            .filter(|(field, _)| field.trim().eq_ignore_ascii_case(name))
            .map(|(_, value)| value.trim())
            .collect()
    }

    /// Returns the URI of the Contact header.
    pub fn contact(&self) -> &str {
        self.header("Contact").split(['<', '>']).nth(1).unwrap()
    }

    /// Returns the audio port in the SDP.
    pub fn audio_port(&self) -> u16 {
        let line = self
            .0
            .lines()
            .find_map(|line| line.strip_prefix("m=audio "))
            .expect("the SDP has an m=audio line");
        line.split(' ').next().unwrap().parse().unwrap()
    }

    /// Builds a response to this request.
    pub fn response(&self, status: &str, extra_headers: &str, body: &str) -> String {
        let vias: String =
            self.headers("Via").iter().map(|via| format!("Via: {via}\r\n")).collect();
        let to = self.header("To");
        let to = if to.contains(";tag=") { to.to_owned() } else { format!("{to};tag=phone") };
        let kind = if body.is_empty() { "" } else { "Content-Type: application/sdp\r\n" };
        format!(
            "SIP/2.0 {status}\r\n{vias}From: {}\r\nTo: {to}\r\nCall-ID: {}\r\nCSeq: {}\r\n{extra_headers}{kind}Content-Length: {}\r\n\r\n{body}",
            self.header("From"),
            self.header("Call-ID"),
            self.header("CSeq"),
            body.len(),
        )
    }
}

/// A test SIP user agent with its own RTP socket.
pub struct SipPeer {
    socket: SipPeerSocket,
    pub address: SocketAddr,
    pub gateway: SocketAddr,
    pub rtp: UdpSocket,
    /// The last 200 response to an INVITE.
    pub last_ok: Option<ReceivedSipMessage>,
    received: Vec<u8>,
}

enum SipPeerSocket {
    Udp(UdpSocket),
    Stream(&'static str, Box<dyn DuplexStream>),
    WebSocket(&'static str, Box<WebSocketStream<Box<dyn DuplexStream>>>),
}

/// A bidirectional byte stream, with or without TLS.
pub trait DuplexStream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send> DuplexStream for T {}

impl SipPeer {
    pub async fn udp(gateway: SocketAddr) -> Self {
        Self::udp_from("127.0.0.1:0", gateway).await
    }

    pub async fn udp_from(local: &str, gateway: SocketAddr) -> Self {
        let socket = UdpSocket::bind(local).await.unwrap();
        let address = socket.local_addr().unwrap();
        Self::new(SipPeerSocket::Udp(socket), address, gateway).await
    }

    /// Makes the UDP port look closed to the gateway, but keeps other tests from taking it.
    pub async fn close_udp_port(&self) {
        let SipPeerSocket::Udp(socket) = &self.socket else { panic!("the peer does not use UDP") };
        socket.connect(self.rtp.local_addr().unwrap()).await.unwrap();
    }

    pub async fn tcp(gateway: SocketAddr) -> Self {
        let stream = TcpStream::connect(gateway).await.unwrap();
        let address = stream.local_addr().unwrap();
        Self::stream("TCP", stream, address, gateway).await
    }

    pub async fn stream(
        transport: &'static str,
        connection: impl DuplexStream + 'static,
        local: SocketAddr,
        gateway: SocketAddr,
    ) -> Self {
        Self::new(SipPeerSocket::Stream(transport, Box::new(connection)), local, gateway).await
    }

    pub async fn websocket(
        transport: &'static str,
        connection: WebSocketStream<Box<dyn DuplexStream>>,
        local: SocketAddr,
        gateway: SocketAddr,
    ) -> Self {
        Self::new(SipPeerSocket::WebSocket(transport, Box::new(connection)), local, gateway).await
    }

    async fn new(socket: SipPeerSocket, address: SocketAddr, gateway: SocketAddr) -> Self {
        let rtp = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        Self { socket, address, gateway, rtp, last_ok: None, received: Vec::new() }
    }

    fn transport(&self) -> &'static str {
        match self.socket {
            SipPeerSocket::Udp(_) => "UDP",
            SipPeerSocket::Stream(transport, _) | SipPeerSocket::WebSocket(transport, _) => {
                transport
            }
        }
    }

    pub async fn send(&mut self, message: &str) {
        match &mut self.socket {
            SipPeerSocket::Udp(socket) => {
                let _ = socket.send_to(message.as_bytes(), self.gateway).await.unwrap();
            }
            SipPeerSocket::Stream(_, stream) => {
                stream.write_all(message.as_bytes()).await.unwrap();
                stream.flush().await.unwrap();
            }
            SipPeerSocket::WebSocket(_, frames) => {
                frames.send(tungstenite::Message::text(message)).await.unwrap()
            }
        }
    }

    async fn next(&mut self) -> ReceivedSipMessage {
        match &mut self.socket {
            SipPeerSocket::Udp(socket) => {
                let mut buffer = vec![0; 65_536];
                let length = socket.recv(&mut buffer).await.unwrap();
                ReceivedSipMessage(String::from_utf8_lossy(&buffer[..length]).into_owned())
            }
            SipPeerSocket::WebSocket(_, frames) => loop {
                match frames.next().await.expect("the gateway has closed the WebSocket").unwrap() {
                    tungstenite::Message::Text(text) => {
                        return ReceivedSipMessage(text.to_string());
                    }
                    _ => continue,
                }
            },
            SipPeerSocket::Stream(_, stream) => loop {
                let text = String::from_utf8_lossy(&self.received).into_owned();
                if let Some((head, rest)) = text.split_once("\r\n\r\n") {
                    let length = ReceivedSipMessage(format!("{head}\r\n\r\n"))
                        .header("Content-Length")
                        .parse::<usize>()
                        .unwrap();
                    if rest.len() >= length {
                        let whole = head.len() + 4 + length;
                        self.received.drain(..whole);
                        return ReceivedSipMessage(text[..whole].to_owned());
                    }
                }
                let mut buffer = [0; 4096];
                let length = stream.read(&mut buffer).await.unwrap();
                assert!(length > 0, "the gateway has closed the connection");
                self.received.extend_from_slice(&buffer[..length]);
            },
        }
    }

    /// Returns the next message that starts with `start`, skipping others such as retransmissions
    /// and provisional responses.
    pub async fn expect(&mut self, start: &str) -> ReceivedSipMessage {
        let waited = timeout(TIMEOUT, async {
            loop {
                let message = self.next().await;
                if message.0.starts_with("SIP/2.0 200")
                    && message.header("CSeq").ends_with("INVITE")
                {
                    self.last_ok = Some(message.clone());
                }
                if message.0.starts_with(start) {
                    return message;
                }
            }
        });
        waited.await.unwrap_or_else(|_| panic!("timed out waiting for {start}"))
    }

    /// Asserts that no message starting with `start` arrives within the given time.
    pub async fn expect_none(&mut self, start: &str, within: Duration) {
        let waited = timeout(within, async {
            loop {
                let message = self.next().await;
                if message.0.starts_with(start) {
                    return message;
                }
            }
        });
        if let Ok(message) = waited.await {
            panic!("received an unexpected {start}: {}", message.0);
        }
    }

    pub fn sdp(&self) -> String {
        format!(
            "v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nc=IN IP4 127.0.0.1\r\nt=0 0\r\nm=audio {} RTP/AVP 8 0 101\r\n\
             a=rtpmap:101 telephone-event/8000\r\na=sendrecv\r\n",
            self.rtp.local_addr().unwrap().port(),
        )
    }

    fn via(&self, branch: &str) -> String {
        format!("Via: SIP/2.0/{} {};branch=z9hG4bK{branch};rport", self.transport(), self.address)
    }

    /// Builds an INVITE for `number`. The Call-ID, tag and branch are derived from `name`.
    pub fn invite(&self, name: &str, number: &str) -> String {
        let sdp = self.sdp();
        let (address, gateway) = (self.address, self.gateway);
        format!(
            "INVITE sip:{number}@{gateway} SIP/2.0\r\n{via}\r\nMax-Forwards: 70\r\n\
             From: \"Ann\" <sip:ann@{address}>;tag={name}\r\nTo: <sip:{number}@{gateway}>\r\nCall-ID: {name}@test\r\n\
             CSeq: 1 INVITE\r\nContact: <sip:ann@{address};transport={transport}>\r\nContent-Type: application/sdp\r\n\
             Content-Length: {length}\r\n\r\n{sdp}",
            via = self.via(&format!("inv{name}")),
            transport = self.transport().to_lowercase(),
            length = sdp.len(),
        )
    }

    /// Builds an in-dialog request for the call that `invite` started under the same `name`. `ok`
    /// is the gateway's 200 response to that INVITE.
    pub fn in_dialog(
        &self,
        method: &str,
        cseq: u32,
        name: &str,
        ok: &ReceivedSipMessage,
    ) -> String {
        let (address, to) = (self.address, ok.header("To"));
        format!(
            "{method} {contact} SIP/2.0\r\n{via}\r\nMax-Forwards: 70\r\nFrom: \"Ann\" <sip:ann@{address}>;tag={name}\r\n\
             To: {to}\r\nCall-ID: {name}@test\r\nCSeq: {cseq} {method}\r\nContent-Length: 0\r\n\r\n",
            contact = ok.contact(),
            via = self.via(&format!("{method}{cseq}{name}")),
        )
    }

    /// Builds the CANCEL for this peer's INVITE.
    pub fn cancel(&self, name: &str, number: &str) -> String {
        let (address, gateway) = (self.address, self.gateway);
        format!(
            "CANCEL sip:{number}@{gateway} SIP/2.0\r\n{via}\r\nMax-Forwards: 70\r\n\
             From: \"Ann\" <sip:ann@{address}>;tag={name}\r\nTo: <sip:{number}@{gateway}>\r\nCall-ID: {name}@test\r\n\
             CSeq: 1 CANCEL\r\nContent-Length: 0\r\n\r\n",
            via = self.via(&format!("inv{name}")),
        )
    }

    /// Builds the ACK for a final error response.
    pub fn ack_refusal(&self, name: &str, number: &str, refusal: &ReceivedSipMessage) -> String {
        let (address, gateway) = (self.address, self.gateway);
        format!(
            "ACK sip:{number}@{gateway} SIP/2.0\r\n{via}\r\nMax-Forwards: 70\r\n\
             From: \"Ann\" <sip:ann@{address}>;tag={name}\r\nTo: {to}\r\nCall-ID: {name}@test\r\n\
             CSeq: 1 ACK\r\nContent-Length: 0\r\n\r\n",
            via = self.via(&format!("inv{name}")),
            to = refusal.header("To"),
        )
    }

    /// Builds a REGISTER for `agent`.
    pub fn register(&self, agent: &str, cseq: u32, authorization: &str) -> String {
        let (address, gateway) = (self.address, self.gateway);
        format!(
            "REGISTER sip:{gateway} SIP/2.0\r\n{via}\r\nMax-Forwards: 70\r\nFrom: <sip:{agent}@{gateway}>;tag=r\r\n\
             To: <sip:{agent}@{gateway}>\r\nCall-ID: reg-{agent}@test\r\nCSeq: {cseq} REGISTER\r\n\
             Contact: <sip:{agent}@{address}>\r\nExpires: 300\r\n{authorization}Content-Length: 0\r\n\r\n",
            via = self.via(&format!("reg{cseq}")),
        )
    }
}
