//! Connects a gateway's WebRTC session to a simulated browser, whose datagrams a fuzzer can change.

use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use super::{DtlsHandshakeOutput, DtlsIdentity, WebrtcSession, stun};
use crate::media_interface::WebrtcParameters;
use crate::srtp::SrtpSession;

const ADDRESS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(192, 0, 2, 7)), 4_000);
const USER: [u8; 8] = *b"gateway1";
const PASSWORD: [u8; 32] = [b'p'; 32];

static GATEWAY: LazyLock<DtlsIdentity> = LazyLock::new(identity);
static BROWSER: LazyLock<DtlsIdentity> = LazyLock::new(identity);

/// A gateway and a browser that have passed each other's ICE checks. No datagram leaves the process.
pub struct FuzzedBrowser {
    gateway: WebrtcSession,
    browser: WebrtcSession,
    /// The gateway's datagrams that the browser has not read. It reads them only when it is asked for
    /// its own, because its cryptography is slow.
    to_browser: Vec<Vec<u8>>,
    from_browser: VecDeque<Vec<u8>>,
    srtp: Option<SrtpSession>,
    start: Instant,
    now_ms: u64,
}

impl FuzzedBrowser {
    /// Creates both ends. The DTLS client is the gateway or the browser.
    pub fn new(is_gateway_client: bool) -> Self {
        let mut ends = Self {
            gateway: session(&BROWSER, is_gateway_client),
            browser: session(&GATEWAY, !is_gateway_client),
            to_browser: Vec::new(),
            from_browser: VecDeque::new(),
            srtp: None,
            start: Instant::now(),
            now_ms: 0,
        };
        ends.advance(0);
        ends
    }

    /// Returns a valid ICE check.
    pub fn ice_check() -> Vec<u8> {
        stun::binding_request(&USER, &PASSWORD, true)
    }

    /// Returns the browser's next DTLS datagram. A fuzzer could not sign or encrypt one itself.
    pub fn next_datagram(&mut self) -> Option<Vec<u8>> {
        let clock = self.clock();
        self.from_browser.extend(self.browser.handle_timeout(clock, &BROWSER).datagrams);
        for datagram in self.to_browser.drain(..) {
            let output = self.browser.handle_dtls(clock, ADDRESS, &datagram, &BROWSER);
            self.from_browser.extend(output.unwrap_or_default().datagrams);
        }
        self.from_browser.pop_front()
    }

    /// Delivers a datagram to the gateway, which tells the protocols apart as in RFC 7983.
    pub fn receive(&mut self, datagram: &[u8]) {
        match (datagram.first(), &mut self.srtp) {
            (Some(0..=3), _) => drop(self.gateway.handle_ice_check(self.now_ms, ADDRESS, datagram)),
            (Some(20..=63), _) => {
                let output = self.gateway.handle_dtls(self.clock(), ADDRESS, datagram, &GATEWAY);
                self.apply(output.unwrap_or_default());
            }
            (_, Some(srtp)) if crate::rtp::is_rtcp(datagram) => drop(srtp.unprotect_rtcp(datagram)),
            (_, Some(srtp)) => drop(srtp.unprotect(datagram)),
            (_, None) => {}
        }
    }

    /// Advances the clock, and runs the gateway's timers.
    pub fn advance(&mut self, ms: u64) {
        self.now_ms += ms;
        let output = self.gateway.handle_timeout(self.clock(), &GATEWAY);
        self.apply(output);
    }

    /// Returns true if the gateway has completed a DTLS handshake.
    pub fn is_connected(&self) -> bool {
        self.srtp.is_some()
    }

    fn apply(&mut self, output: DtlsHandshakeOutput) {
        self.to_browser.extend(output.datagrams);
        if let Some(keys) = output.keys {
            self.srtp = SrtpSession::new(keys);
        }
    }

    fn clock(&self) -> (u64, Instant) {
        (self.now_ms, self.start + Duration::from_millis(self.now_ms))
    }
}

fn identity() -> DtlsIdentity {
    DtlsIdentity::new().expect("a DTLS certificate can be created")
}

fn session(peer: &DtlsIdentity, is_dtls_client: bool) -> WebrtcSession {
    let fingerprint = peer.fingerprint;
    let parameters =
        WebrtcParameters { user: USER, password: PASSWORD, fingerprint, is_dtls_client };
    let mut session = WebrtcSession::new(parameters);
    session.handle_ice_check(0, ADDRESS, &FuzzedBrowser::ice_check());
    session
}
