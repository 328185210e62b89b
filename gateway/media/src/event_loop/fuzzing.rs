//! Runs the event loop on the fuzzer's thread, with a simulated clock.

use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::sync::mpsc::sync_channel;
use std::sync::{Arc, LazyLock};
use std::time::Instant;

use super::{LegSocket, MediaCommand, MediaEventLoop, MediaThreadContext, SocketPoller};
use crate::call_capture::{CaptureTarget, RecordingId};
use crate::leg_table::LegWithSocket;
use crate::media_counters::MediaCounter;
use crate::media_interface::{MediaLegId, RtpEndpoint, SdesKeys};
use crate::media_leg::MediaLeg;
use crate::rtp;
use crate::rtp_ports::RtpPortPool;
use crate::srtp::SrtpSession;
use crate::thread_load::LoadMeter;
use crate::webrtc::DtlsIdentity;

const CALLER: MediaLegId = MediaLegId { call: 1, leg: 1 };
const AGENT: MediaLegId = MediaLegId { call: 1, leg: 2 };
const SUPERVISOR: MediaLegId = MediaLegId { call: 1, leg: 3 };
const TICK_MS: u64 = 20;

static IDENTITY: LazyLock<Arc<DtlsIdentity>> =
    LazyLock::new(|| Arc::new(DtlsIdentity::new().expect("a DTLS certificate can be created")));
/// The sockets of the parties and of a stray source. They are never read, and exist so that the
/// event loop sends only to this process.
static PEERS: LazyLock<[UdpSocket; 2]> = LazyLock::new(|| [bind(), bind()]);

/// The sender of a datagram.
#[derive(Clone, Copy, Debug)]
pub enum Sender {
    /// The address in the caller's SDP.
    Caller,
    /// Another port of the caller's host.
    Stray,
}

/// A recorded call whose caller is relayed to an agent and mixed for a supervisor.
pub struct FuzzedCall {
    event_loop: MediaEventLoop,
    now_ms: u64,
    /// The caller's end of the SRTP session.
    srtp: Option<SrtpSession>,
}

impl FuzzedCall {
    /// Connects a call. The parties' addresses are replaced with sockets of this process.
    pub fn new(caller: RtpEndpoint, agent: RtpEndpoint) -> Self {
        let mut event_loop = MediaEventLoop::new(context());
        let address = address_of(Sender::Caller);
        for (key, remote, heard) in [
            (CALLER, caller, vec![AGENT]),
            (AGENT, agent, vec![CALLER]),
            (SUPERVISOR, agent, vec![CALLER, AGENT]),
        ] {
            let connection = LegSocket { socket: bind(), port: 0, last_read_ms: 0 };
            let legs = vec![LegWithSocket { leg: MediaLeg::new(key, [1; 12]), connection }];
            let remote = RtpEndpoint { address, rtcp: Some(address), ..remote };
            let recording = RecordingId { tenant: 1, recording: 1 };
            let target = Some(CaptureTarget { recording, is_customer: key == CALLER });
            for command in [
                MediaCommand::AddLegs { legs },
                MediaCommand::Connect { key, remote, egress: None },
                MediaCommand::SetSources { key, prompt: None, legs: heard, key_sources: [].into() },
                MediaCommand::Capture { key, target },
            ] {
                event_loop.handle_command(0, command);
            }
        }

        let callers_keys =
            caller.srtp.map(|keys| SdesKeys { local: keys.remote, remote: keys.local, ..keys });
        Self { event_loop, now_ms: 0, srtp: callers_keys.and_then(SrtpSession::new) }
    }

    /// Encrypts a packet as the caller would, because a fuzzer cannot guess an authentication tag.
    pub fn encrypt(&mut self, packet: &[u8]) -> Option<Vec<u8>> {
        let srtp = self.srtp.as_mut()?;
        if rtp::is_rtcp(packet) { srtp.protect_rtcp(packet) } else { srtp.protect(packet) }
    }

    /// Delivers a datagram to the caller's RTP port.
    pub fn receive(&mut self, sender: Sender, datagram: &[u8]) {
        let length = datagram.len().min(self.event_loop.incoming.len());
        self.event_loop.incoming[..length].copy_from_slice(&datagram[..length]);
        let index = self.event_loop.leg_table.slot_of(CALLER);
        self.event_loop.receive(self.now_ms, index, length, address_of(sender));
    }

    /// Advances the clock by this many packet intervals, and runs the timers.
    pub fn advance(&mut self, intervals: u64) {
        if intervals > 0 {
            self.now_ms += intervals * TICK_MS;
            self.event_loop.run_iteration(self.now_ms, &[]);
        }
    }

    /// Ends the call, and returns the number of RTP packets that it accepted.
    pub fn close(mut self) -> u64 {
        for key in [CALLER, AGENT, SUPERVISOR] {
            self.event_loop.handle_command(self.now_ms, MediaCommand::Close { key });
        }
        self.event_loop.context.counters.get(MediaCounter::PacketsReceived)
    }
}

fn context() -> MediaThreadContext {
    MediaThreadContext {
        poller: SocketPoller::new().expect("a poller can be created"),
        load: LoadMeter::new(Arc::default(), 100),
        commands: sync_channel(1).1,
        wake_pending: Arc::default(),
        stop: Arc::default(),
        events: tokio::sync::mpsc::channel(1).0,
        ports: Arc::new(RtpPortPool::new(Ipv4Addr::LOCALHOST.into(), 0..=0, 0, crate::Dscp::EF)),
        counters: Arc::default(),
        captured: Arc::default(),
        identity: Arc::clone(&IDENTITY),
        rtp_timeout_ms: 1_000,
        unix_ms_at_start: 1_700_000_000_000,
        start: Instant::now(),
    }
}

fn bind() -> UdpSocket {
    UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).expect("a loopback port is free")
}

fn address_of(sender: Sender) -> SocketAddr {
    PEERS[sender as usize].local_addr().expect("the socket is bound")
}
