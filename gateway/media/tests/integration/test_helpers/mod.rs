//! Shared test helpers: a phone that sends and receives RTP on loopback, and waits with a timeout.

#![allow(dead_code, unreachable_pub, missing_docs)]

use std::net::{SocketAddr, UdpSocket};
use std::time::{Duration, Instant};

use media::rtp::{self, HEADER_BYTES, RtpHeader};
use media::{
    AudioSources, Codec, MediaConfig, MediaEventReceiver, MediaLegId, MediaPlane, RtpEndpoint,
};

/// The longest time that a test waits for a packet or condition before it fails. It is generous
/// enough for a slow machine.
pub const TIMEOUT: Duration = Duration::from_secs(20);
/// How long a socket must stay quiet before a test concludes that nothing is being sent.
pub const QUIET_PERIOD: Duration = Duration::from_millis(150);

pub const DTMF: u8 = 101;

pub fn key(leg: u32) -> MediaLegId {
    MediaLegId { call: 7, leg }
}

pub fn start(ports: std::ops::RangeInclusive<u16>) -> (MediaPlane, MediaEventReceiver) {
    start_with(1, ports)
}

pub fn start_with(
    threads: usize,
    ports: std::ops::RangeInclusive<u16>,
) -> (MediaPlane, MediaEventReceiver) {
    MediaPlane::start(MediaConfig { ports, threads, packed_calls_max: 0, ..MediaConfig::default() })
        .expect("the media plane starts")
}

/// Returns audio sources that consist of one prompt.
pub fn prompt(name: &str) -> AudioSources {
    AudioSources { prompt: Some(name.into()), ..AudioSources::default() }
}

/// Returns audio sources that consist of other legs.
pub fn legs(legs: impl IntoIterator<Item = MediaLegId>) -> AudioSources {
    AudioSources { legs: legs.into_iter().collect(), ..AudioSources::default() }
}

/// Bridges the legs so that each receives the audio of all the others.
pub fn connect_legs(plane: &MediaPlane, keys: &[MediaLegId]) {
    keys.iter().for_each(|key| plane.set_sources(*key, &legs(keys.iter().copied())));
}

pub fn wait_until(what: &str, mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !condition() {
        assert!(Instant::now() < deadline, "timed out waiting for: {what}");
        std::thread::sleep(Duration::from_millis(2));
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CapturedRtpPacket {
    pub header: RtpHeader,
    pub payload: Vec<u8>,
    pub from: SocketAddr,
}

/// A test phone with one socket and one outgoing RTP stream.
pub struct TestPhone {
    pub socket: UdpSocket,
    pub codec: Codec,
    pub next: RtpHeader,
}

impl TestPhone {
    pub fn new(codec: Codec) -> TestPhone {
        TestPhone::at("127.0.0.1", codec)
    }

    pub fn at(ip: &str, codec: Codec) -> TestPhone {
        let socket = UdpSocket::bind((ip, 0)).expect("the socket should bind");
        let ssrc =
            socket.local_addr().expect("the socket should have a local address").port().into();
        let next = RtpHeader {
            marker: true,
            payload_type: codec.payload_type(),
            sequence: 65_530,
            timestamp: 5_000,
            ssrc,
        };
        TestPhone { socket, codec, next }
    }

    pub fn address(&self) -> SocketAddr {
        self.socket.local_addr().expect("the socket should have a local address")
    }

    pub fn remote(&self) -> RtpEndpoint {
        RtpEndpoint { dtmf_payload: Some(DTMF), ..RtpEndpoint::new(self.address(), self.codec) }
    }

    pub fn open(&self, plane: &MediaPlane, key: MediaLegId) -> u16 {
        let port = plane.open(key).expect("an RTP port is free");
        plane.connect(key, self.remote());
        port
    }

    pub fn send_audio(&mut self, port: u16, payload: &[u8]) {
        self.send(port, self.next, payload);
        self.next.marker = false;
        self.next.sequence = self.next.sequence.wrapping_add(1);
        self.next.timestamp = self.next.timestamp.wrapping_add(160);
    }

    pub fn send(&self, port: u16, header: RtpHeader, payload: &[u8]) {
        let mut bytes = header.to_bytes().to_vec();
        bytes.extend_from_slice(payload);
        self.send_bytes(port, &bytes);
    }

    pub fn send_bytes(&self, port: u16, bytes: &[u8]) {
        self.socket.send_to(bytes, ("127.0.0.1", port)).expect("the packet should be sent");
    }

    /// Sends a DTMF digit as a phone does: one packet per 20 ms and three end packets, all with the
    /// start timestamp. `lost` selects the packets to drop.
    pub fn send_dtmf(&mut self, port: u16, event: u8, lost: impl Fn(usize) -> bool) {
        let timestamp = self.next.timestamp;
        for n in 0..8u16 {
            let end = if n >= 5 { 0x80 } else { 0 };
            let duration = (n.min(5) + 1) * 160;
            let header = RtpHeader { marker: n == 0, payload_type: DTMF, timestamp, ..self.next };
            let [high, low] = duration.to_be_bytes();
            if !lost(usize::from(n)) {
                self.send(port, header, &[event, end | 10, high, low]);
            }
            self.next.sequence = self.next.sequence.wrapping_add(1);
        }
        self.next.timestamp = timestamp.wrapping_add(6 * 160);
    }

    pub fn try_receive(&self, timeout: Duration) -> Option<CapturedRtpPacket> {
        self.socket.set_read_timeout(Some(timeout)).expect("the read timeout should be set");
        let mut buffer = [0; 2_048];
        let (length, from) = self.socket.recv_from(&mut buffer).ok()?;
        let packet = rtp::parse(&buffer[..length]).expect("the media plane sends only RTP");
        assert_eq!(packet.payload.len() + HEADER_BYTES, length);
        Some(CapturedRtpPacket { header: packet.header, payload: packet.payload.to_vec(), from })
    }

    pub fn receive(&self) -> CapturedRtpPacket {
        self.try_receive(TIMEOUT).expect("a packet arrives")
    }

    pub fn receives_nothing(&self) -> bool {
        self.try_receive(QUIET_PERIOD).is_none()
    }

    /// Returns a packet that has already arrived, without blocking.
    pub fn poll_packet(&self) -> Option<CapturedRtpPacket> {
        self.socket.set_nonblocking(true).expect("the socket should become non-blocking");
        let mut buffer = [0; 2_048];
        let taken = self.socket.recv_from(&mut buffer).ok();
        self.socket.set_nonblocking(false).expect("the socket should become blocking");
        let (length, from) = taken?;
        let packet = rtp::parse(&buffer[..length]).expect("the media plane sends only RTP");
        Some(CapturedRtpPacket { header: packet.header, payload: packet.payload.to_vec(), from })
    }

    /// Discards all packets that have arrived so far.
    pub fn drain(&self) {
        self.socket.set_nonblocking(true).expect("the socket should become non-blocking");
        let mut buffer = [0; 2_048];
        while self.socket.recv_from(&mut buffer).is_ok() {}
        self.socket.set_nonblocking(false).expect("the socket should become blocking");
    }
}

/// Waits for the next media event, up to the test timeout.
pub fn next_event(events: &mut MediaEventReceiver) -> media::MediaEvent {
    let mut found = None;
    wait_until("a media event", || {
        // This event comes whenever a test's phone pauses.
        found =
            events.try_recv().ok().filter(|it| !matches!(it, media::MediaEvent::Impaired { .. }));
        found.is_some()
    });
    found.expect("a match should have been found")
}
