//! Connects browsers over WebRTC, using ICE-lite (RFC 8445) and DTLS-SRTP (RFC 5764) on the leg's
//! RTP port (RFC 7983). This module performs no I/O, apart from reading randomness for the
//! handshake.
//!
//! An ICE check is only answered if it is signed with the password from the SDP. Other datagrams
//! are only accepted from addresses that have passed such a check, so unauthenticated traffic is
//! cheap to reject.

mod dtls;
#[cfg(feature = "fuzzing")]
pub(crate) mod fuzzing;
mod stun;

use std::net::SocketAddr;
use std::time::Instant;

pub(crate) use self::dtls::DtlsIdentity;
use self::dtls::{DtlsHandshake, DtlsHandshakeFailed, DtlsHandshakeResult};
use self::stun::StunBindingRequest;
use crate::media_interface::WebrtcParameters;
use crate::srtp::SrtpMasterKeys;

/// The gateway stops sending audio to a browser that has sent no valid ICE check for this long
/// (consent freshness, RFC 7675 5.1).
const CONSENT_MS: u64 = 30_000;
/// The maximum number of ICE-verified source addresses remembered per browser. It allows for a
/// laptop on a few networks, each with IPv4 and IPv6.
const ADDRESSES_MAX: usize = 8;
/// The maximum number of ICE checks verified per browser and second. A browser sends about twenty
/// per candidate pair.
const CHECKS_PER_SECOND_MAX: u32 = 200;
/// The maximum number of DTLS handshakes that one WebRTC session may start, which bounds the CPU
/// time that a browser can consume. Normally one is enough.
const HANDSHAKES_MAX: u32 = 8;
/// How long the state of a completed DTLS handshake is kept, in case its last messages were lost
/// and must be retransmitted.
const FINAL_FLIGHT_TIMEOUT_MS: u64 = 10_000;
/// A DTLS ClientHello that arrives within this time of a completed handshake is treated as a
/// delayed duplicate and starts no new handshake.
const LATE_HELLO_MS: u64 = 1_000;

/// The ICE and DTLS state of a leg whose remote party is a browser.
pub(crate) struct WebrtcSession {
    negotiated: WebrtcParameters,
    /// The addresses from which the browser passed an ICE check, oldest first.
    verified_addresses: Vec<SocketAddr>,
    /// The time of the last successful ICE check.
    checked_ms: u64,
    has_consent: bool,
    /// The rate limiter for ICE checks: the current time in whole seconds and the number of checks
    /// processed in that second.
    check_rate: (u64, u32),
    handshake: Option<Box<DtlsHandshake>>,
    handshakes_started: u32,
    /// The random value in the ClientHello of the browser's latest handshake.
    client_random: Option<[u8; 32]>,
    /// The time at which the handshake completed.
    completed_ms: Option<u64>,
    /// The result of a DTLS handshake: the browser's certificate fingerprint and the SRTP keys. The
    /// keys must not be used until the browser's SDP confirms that fingerprint.
    unverified_result: Option<DtlsHandshakeResult>,
}

impl std::fmt::Debug for WebrtcSession {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("WebrtcSession")
            .field("verified_addresses", &self.verified_addresses.len())
            .finish_non_exhaustive()
    }
}

/// The result of an authenticated ICE check.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct IceCheckResult {
    pub(crate) response: Vec<u8>,
    /// Whether the check's source address becomes the RTP destination.
    pub(crate) selects_address: bool,
}

/// The output of one DTLS handshake step.
#[derive(Debug, Default)]
pub(crate) struct DtlsHandshakeOutput {
    /// The datagrams to send to the browser.
    pub(crate) datagrams: Vec<Vec<u8>>,
    pub(crate) keys: Option<SrtpMasterKeys>,
    pub(crate) has_failed: bool,
}

impl WebrtcSession {
    pub(crate) fn new(negotiated: WebrtcParameters) -> WebrtcSession {
        WebrtcSession {
            negotiated,
            verified_addresses: Vec::new(),
            checked_ms: 0,
            has_consent: false,
            check_rate: (0, 0),
            handshake: None,
            handshakes_started: 0,
            client_random: None,
            completed_ms: None,
            unverified_result: None,
        }
    }

    /// Applies a browser's renegotiated SDP, and returns true if the current SRTP keys remain
    /// valid.
    ///
    /// A new certificate needs a new DTLS handshake (RFC 8842 4), so it resets the session. The
    /// reset is skipped if the browser started that handshake before its SDP arrived (RFC 5763
    /// 6.2).
    pub(crate) fn renew(&mut self, negotiated: WebrtcParameters) -> bool {
        let keys_unchanged = (negotiated.fingerprint, negotiated.is_dtls_client)
            == (self.negotiated.fingerprint, self.negotiated.is_dtls_client);
        let is_expected = self
            .unverified_result
            .is_some_and(|(peer_fingerprint, _)| peer_fingerprint == negotiated.fingerprint);
        let is_in_progress = self.handshake.is_some() && self.completed_ms.is_none();
        if keys_unchanged || is_expected || is_in_progress {
            self.negotiated = negotiated;
        } else {
            *self = WebrtcSession::new(negotiated);
        }
        keys_unchanged
    }

    /// Returns the SRTP keys from the DTLS handshake, provided that the browser's certificate
    /// matches the fingerprint in its SDP. The keys are returned only once.
    pub(crate) fn take_verified_keys(&mut self) -> Option<SrtpMasterKeys> {
        let negotiated = self
            .unverified_result
            .take_if(|(peer_fingerprint, _)| *peer_fingerprint == self.negotiated.fingerprint);
        negotiated.map(|(_, keys)| keys)
    }

    /// Returns whether the browser has passed an ICE check from this address.
    pub(crate) fn is_verified_address(&self, from: SocketAddr) -> bool {
        self.verified_addresses.contains(&from)
    }

    /// Returns whether the browser's consent to receive audio is still current.
    pub(crate) fn has_consent(&self) -> bool {
        self.has_consent
    }

    /// Verifies and answers an ICE check. Returns `None` if the check is unauthenticated or exceeds
    /// the rate limit.
    pub(crate) fn handle_ice_check(
        &mut self,
        now_ms: u64,
        from: SocketAddr,
        datagram: &[u8],
    ) -> Option<IceCheckResult> {
        let request = StunBindingRequest::parse(datagram)
            .filter(|request| request.is_for(&self.negotiated.user))?;
        let second = now_ms / 1_000;
        self.check_rate =
            (second, if self.check_rate.0 == second { self.check_rate.1 + 1 } else { 1 });
        if self.check_rate.1 > CHECKS_PER_SECOND_MAX
            || !request.is_authenticated_by(&self.negotiated.password)
        {
            return None;
        }
        let is_first = self.verified_addresses.is_empty();
        if !self.is_verified_address(from) {
            if self.verified_addresses.len() >= ADDRESSES_MAX {
                self.verified_addresses.remove(0);
            }
            self.verified_addresses.push(from);
        }
        (self.checked_ms, self.has_consent) = (now_ms, true);
        let response = request.success_response(from, &self.negotiated.password);
        Some(IceCheckResult { response, selects_address: is_first || request.nominates })
    }

    /// Processes a DTLS datagram. Returns `None` if its source is unverified or no handshake is
    /// active.
    pub(crate) fn handle_dtls(
        &mut self,
        (now_ms, now): (u64, Instant),
        from: SocketAddr,
        datagram: &[u8],
        identity: &DtlsIdentity,
    ) -> Option<DtlsHandshakeOutput> {
        if !self.is_verified_address(from) {
            return None;
        }
        let is_over =
            self.completed_ms.is_none_or(|completed_ms| now_ms >= completed_ms + LATE_HELLO_MS);
        if is_client_hello(datagram) && !self.negotiated.is_dtls_client && is_over {
            // A new ClientHello replaces any earlier DTLS handshake. A browser starts one whenever
            // its page is reloaded, even if its certificate is unchanged. An unfinished handshake
            // is replaced only if the random value differs, because a client repeats its ClientHello.
            let random = client_random(datagram);
            let is_from_new_page = random.is_some() && random != self.client_random;
            if self.handshake.is_none() || self.completed_ms.is_some() || is_from_new_page {
                self.start_handshake(now, identity)?;
                self.client_random = random;
            }
        }
        self.advance_handshake((now_ms, now), Some(datagram))
    }

    /// Runs the WebRTC timers. They expire the browser's ICE consent, retransmit unanswered DTLS
    /// messages, and start the DTLS handshake if the gateway is the client.
    pub(crate) fn handle_timeout(
        &mut self,
        (now_ms, now): (u64, Instant),
        identity: &DtlsIdentity,
    ) -> DtlsHandshakeOutput {
        self.has_consent &= now_ms < self.checked_ms + CONSENT_MS;
        if self
            .completed_ms
            .is_some_and(|completed_ms| now_ms >= completed_ms + FINAL_FLIGHT_TIMEOUT_MS)
        {
            self.handshake = None;
        }
        if self.negotiated.is_dtls_client
            && self.handshake.is_none()
            && self.completed_ms.is_none()
            && !self.verified_addresses.is_empty()
        {
            let _ = self.start_handshake(now, identity);
        }
        self.advance_handshake((now_ms, now), None).unwrap_or_default()
    }

    fn start_handshake(&mut self, now: Instant, identity: &DtlsIdentity) -> Option<()> {
        if self.handshakes_started >= HANDSHAKES_MAX {
            return None;
        }
        self.handshakes_started += 1;
        self.completed_ms = None;
        self.handshake =
            Some(Box::new(DtlsHandshake::new(identity, self.negotiated.is_dtls_client, now)));
        Some(())
    }

    fn advance_handshake(
        &mut self,
        (now_ms, now): (u64, Instant),
        received: Option<&[u8]>,
    ) -> Option<DtlsHandshakeOutput> {
        let mut datagrams = Vec::new();
        match self.handshake.as_mut()?.advance(now, received, &mut datagrams) {
            Ok(negotiated) => {
                if negotiated.is_some() {
                    (self.completed_ms, self.unverified_result) = (Some(now_ms), negotiated);
                }
                Some(DtlsHandshakeOutput {
                    datagrams,
                    keys: self.take_verified_keys(),
                    has_failed: false,
                })
            }
            Err(DtlsHandshakeFailed) => {
                self.handshake = None;
                // Report the DTLS error only if the handshake had not completed. After completion,
                // the negotiated SRTP keys remain valid.
                Some(DtlsHandshakeOutput {
                    datagrams,
                    keys: None,
                    has_failed: self.completed_ms.is_none(),
                })
            }
        }
    }
}

/// Returns whether a datagram is a plaintext handshake record that starts with a ClientHello (RFC
/// 6347 4.1, 4.2.2).
fn is_client_hello(datagram: &[u8]) -> bool {
    matches!(datagram, [22, _, _, 0, 0, ..]) && datagram.get(13) == Some(&1)
}

/// Returns the random value of a ClientHello, unless the datagram has a later fragment of it.
fn client_random(hello: &[u8]) -> Option<[u8; 32]> {
    // The record header has 13 bytes, the handshake header 12, and the version 2.
    let is_first_fragment = hello.get(19..22)?.iter().all(|offset| *offset == 0);
    hello.get(27..)?.first_chunk().copied().filter(|_| is_first_fragment)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::srtp::SrtpSession;

    const RTP_PACKET: [u8; 172] = {
        let mut packet = [0x55; 172];
        (packet[0], packet[1]) = (0x80, 0);
        packet
    };

    fn at(address: &str) -> SocketAddr {
        address.parse().expect("the address is valid")
    }

    fn negotiated_parameters(with: &DtlsIdentity, is_dtls_client: bool) -> WebrtcParameters {
        WebrtcParameters {
            user: *b"ouruser1",
            password: [b'p'; 32],
            fingerprint: with.fingerprint,
            is_dtls_client,
        }
    }

    /// Returns a session that has passed an ICE check from `from`.
    fn verified_session(negotiated: WebrtcParameters, from: SocketAddr) -> WebrtcSession {
        let mut browser = WebrtcSession::new(negotiated);
        let check = stun::binding_request(&negotiated.user, &negotiated.password, true);
        assert!(
            browser
                .handle_ice_check(0, from, &check)
                .expect("the ICE check should be accepted")
                .selects_address
        );
        browser
    }

    /// Exchanges datagrams between two sessions until both are idle, and returns each one's keys.
    fn run_handshake(
        ends: &mut [(WebrtcSession, &DtlsIdentity); 2],
        now: Instant,
    ) -> [Option<SrtpMasterKeys>; 2] {
        let peer_address = at("192.0.2.7:4000");
        let mut keys = [None, None];
        let mut waiting: Vec<(usize, Vec<u8>)> = Vec::new();
        for (number, (browser, identity)) in ends.iter_mut().enumerate() {
            waiting.extend(
                browser
                    .handle_timeout((0, now), identity)
                    .datagrams
                    .into_iter()
                    .map(|datagram| (1 - number, datagram)),
            );
        }
        while !waiting.is_empty() {
            let (to, datagram) = waiting.remove(0);
            let (browser, identity) = &mut ends[to];
            let Some(output) = browser.handle_dtls((0, now), peer_address, &datagram, identity)
            else {
                continue;
            };
            keys[to] = output.keys.or(keys[to]);
            waiting.extend(output.datagrams.into_iter().map(|datagram| (1 - to, datagram)));
        }
        keys
    }

    #[test]
    fn ice_check_is_answered_and_nomination_selects_the_address() {
        let identity = DtlsIdentity::new().expect("the DTLS identity is created");
        let mut browser = WebrtcSession::new(negotiated_parameters(&identity, false));
        let (first_address, second_address) = (at("192.0.2.7:4000"), at("198.51.100.9:5000"));
        let check = |nominates| stun::binding_request(b"ouruser1", &[b'p'; 32], nominates);
        assert!(!browser.has_consent() && !browser.is_verified_address(first_address));
        assert_eq!(
            browser.handle_ice_check(
                0,
                first_address,
                &stun::binding_request(b"ouruser1", b"guessed", true)
            ),
            None
        );
        assert_eq!(
            browser.handle_ice_check(
                0,
                first_address,
                &stun::binding_request(b"another1", &[b'p'; 32], true)
            ),
            None
        );
        assert!(browser.verified_addresses.is_empty());
        assert!(
            browser
                .handle_ice_check(0, first_address, &check(false))
                .expect("the ICE check should be accepted")
                .selects_address,
            "the first verified address is selected even without nomination"
        );
        assert!(
            !browser
                .handle_ice_check(10, second_address, &check(false))
                .expect("the ICE check should be accepted")
                .selects_address
        );
        assert!(
            browser
                .handle_ice_check(20, second_address, &check(true))
                .expect("the ICE check should be accepted")
                .selects_address
        );
        browser.handle_timeout((30_000, Instant::now()), &identity);
        assert!(
            browser.is_verified_address(first_address)
                && browser.is_verified_address(second_address)
                && browser.has_consent()
        );
        browser.handle_timeout((30_020, Instant::now()), &identity);
        assert!(!browser.has_consent());
    }

    #[test]
    fn ice_checks_and_addresses_are_limited() {
        let identity = DtlsIdentity::new().expect("the DTLS identity is created");
        let mut browser = WebrtcSession::new(negotiated_parameters(&identity, false));
        let check = stun::binding_request(b"ouruser1", &[b'p'; 32], false);
        let accepted = (0..1_000u16).filter(|port| {
            let from = SocketAddr::from(([192, 0, 2, 7], 1_000 + port));
            browser.handle_ice_check(5_000, from, &check).is_some()
        });
        assert_eq!(accepted.count() as u32, CHECKS_PER_SECOND_MAX);
        assert_eq!(browser.verified_addresses.len(), ADDRESSES_MAX);
        assert!(browser.handle_ice_check(6_000, at("192.0.2.7:1"), &check).is_some());
    }

    #[test]
    fn dtls_client_and_server_negotiate_matching_keys() {
        let identities =
            [(); 2].map(|()| DtlsIdentity::new().expect("the DTLS identity is created"));
        let peer_address = at("192.0.2.7:4000");
        let [one, other] = &identities;
        let mut ends = [
            (verified_session(negotiated_parameters(other, false), peer_address), one),
            (verified_session(negotiated_parameters(one, true), peer_address), other),
        ];
        let keys = run_handshake(&mut ends, Instant::now());
        let [mut server, mut client] = keys.map(|keys| {
            SrtpSession::new(keys.expect("the DTLS handshake should produce keys"))
                .expect("the SRTP keys should be valid")
        });
        let sent = server.protect(&RTP_PACKET).expect("the packet should be encrypted");
        assert_eq!(client.unprotect(&sent).as_deref(), Some(&RTP_PACKET[..]));
        let sent = client.protect(&RTP_PACKET).expect("the packet should be encrypted");
        assert_eq!(server.unprotect(&sent).as_deref(), Some(&RTP_PACKET[..]));
        // A renegotiation that only changes the ICE password keeps the SRTP keys. One that changes
        // the certificate invalidates them.
        let [(browser, _), _] = &mut ends;
        assert!(browser.renew(WebrtcParameters {
            password: [b'q'; 32],
            ..negotiated_parameters(other, false)
        }));
        assert!(!browser.renew(negotiated_parameters(one, false)));
    }

    #[test]
    fn reloaded_page_replaces_an_unfinished_handshake() {
        let [gateway, old_page, new_page] =
            &[(); 3].map(|()| DtlsIdentity::new().expect("the DTLS identity is created"));
        let (peer_address, now) = (at("192.0.2.7:4000"), Instant::now());
        let browser = || verified_session(negotiated_parameters(gateway, true), peer_address);
        let mut session = verified_session(negotiated_parameters(old_page, false), peer_address);

        // The old page is unloaded after two flights, which include the answer to a cookie.
        let mut old = browser();
        let mut flight = old.handle_timeout((0, now), old_page).datagrams;
        for _ in 0..2 {
            let replies: Vec<_> = flight
                .iter()
                .filter(|datagram| is_client_hello(datagram))
                .filter_map(|hello| session.handle_dtls((0, now), peer_address, hello, gateway))
                .flat_map(|output| output.datagrams)
                .collect();
            flight = replies
                .iter()
                .filter_map(|reply| old.handle_dtls((0, now), peer_address, reply, old_page))
                .flat_map(|output| output.datagrams)
                .collect();
        }
        assert_eq!((session.handshakes_started, session.completed_ms), (1, None));

        session.renew(negotiated_parameters(new_page, false));
        let keys = run_handshake(&mut [(session, gateway), (browser(), new_page)], now);
        assert!(keys.iter().all(Option::is_some));
    }

    #[test]
    fn wrong_certificate_or_unverified_address_gets_no_keys() {
        let identities =
            [(); 3].map(|()| DtlsIdentity::new().expect("the DTLS identity is created"));
        let peer_address = at("192.0.2.7:4000");
        let [one, other, third] = &identities;
        let mut ends = [
            (verified_session(negotiated_parameters(third, false), peer_address), one),
            (verified_session(negotiated_parameters(one, true), peer_address), other),
        ];
        assert!(run_handshake(&mut ends, Instant::now())[0].is_none());
        // The DTLS handshake has finished, but its SRTP keys must be withheld until an SDP with the
        // matching certificate fingerprint arrives.
        let [(browser, _), _] = &mut ends;
        assert!(
            browser.take_verified_keys().is_none()
                && !browser.renew(negotiated_parameters(other, false))
        );
        assert!(browser.take_verified_keys().is_some() && browser.take_verified_keys().is_none());
        let mut browser = WebrtcSession::new(negotiated_parameters(other, false));
        let hello = verified_session(negotiated_parameters(one, true), peer_address)
            .handle_timeout((0, Instant::now()), other)
            .datagrams
            .remove(0);
        assert!(is_client_hello(&hello));
        assert!(
            browser.handle_dtls((0, Instant::now()), peer_address, &hello, one).is_none(),
            "DTLS from an address without an ICE check is ignored"
        );
    }

    #[test]
    fn unfinished_handshakes_are_limited_and_garbage_is_ignored() {
        let [one, other] =
            &[(); 2].map(|()| DtlsIdentity::new().expect("the DTLS identity is created"));
        let peer_address = at("192.0.2.7:4000");
        let mut browser = verified_session(negotiated_parameters(other, false), peer_address);
        let now = Instant::now();
        let hello = verified_session(negotiated_parameters(one, true), peer_address)
            .handle_timeout((0, now), other)
            .datagrams
            .remove(0);
        let mut rng = fastrand::Rng::with_seed(11);
        for _ in 0..2_000 {
            let mut garbage = hello.clone();
            for _ in 0..rng.usize(..4) {
                let at = rng.usize(1..garbage.len());
                garbage[at] = rng.u8(..);
            }
            let _ = browser.handle_dtls(
                (0, now),
                peer_address,
                &garbage[..rng.usize(1..=garbage.len())],
                one,
            );
        }
        assert!(browser.handshakes_started <= HANDSHAKES_MAX);
    }
}
