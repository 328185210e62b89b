//! Implements RTP latching (symmetric RTP): a call leg learns the address from which its remote
//! party sends, and sends its own RTP there. This module performs no I/O.
//!
//! The address and port in the SDP always win. The SDP only says where a party receives (RFC 3264
//! 5.1), however: carriers may send from other ports or hosts, and phones may be behind NAT. Such a
//! source looks like a stray stream, which a carrier still sends to the port of an ended call.
//! Latching onto a stray stream would put one customer into another's call, so another source is
//! accepted only after the SDP's address has had time to send, unless NAT explains it.
//!
//! An attacker who cannot see the stream cannot hijack it. Use SRTP against attackers who can.

use std::net::{IpAddr, SocketAddr};

use crate::media_interface::RtpEndpoint;
use crate::rtp::RtpHeader;

/// How long after an SDP negotiation only the address in the SDP, or its NAT, may start a stream.
/// Audio from other sources is dropped meanwhile, so this must not be much longer than a party needs
/// to start sending.
pub const SDP_ONLY_MS: u64 = 1_000;
/// How long after an SDP negotiation a more likely source may replace the latched one. A stream
/// that starts later is a stray one.
const LEARNING_MS: u64 = 5_000;
/// The number of consecutive in-order RTP packets that an address other than the one in the SDP
/// must send before the leg latches onto it.
pub const STEADY_PACKETS: u8 = 5;
/// A candidate that has been silent for this long no longer keeps less likely sources out.
const CANDIDATE_TIMEOUT_MS: u64 = 200;
/// After this long without RTP from the remote party's known address, the leg also tries to decrypt
/// SRTP packets from other addresses. This lets it follow a party whose address has changed.
const QUIET_MS: u64 = 60;
/// The largest sequence number gap between two packets of the same stream.
const GAP_MAX: u16 = 50;

/// The result of checking the source of a valid RTP packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RtpLatchVerdict {
    /// The packet comes from the remote party.
    Accept,
    /// The packet is the remote party's first from this address, and the leg now latches onto that
    /// address.
    NewlyLatched,
    /// The packet comes from an unknown source.
    UnknownSource,
}

/// How well a source matches the signalling, from the least to the most likely source.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum SourceRank {
    OtherHost,
    SignallingHost,
    SdpHost,
    SdpAddress,
}

/// The source address, SSRC, sequence number and arrival time of a stream's latest packet.
#[derive(Clone, Copy, Debug)]
struct RtpStreamPosition {
    source: SocketAddr,
    ssrc: u32,
    sequence: u16,
    arrival_ms: u64,
}

impl RtpStreamPosition {
    /// Returns whether a packet continues this stream.
    fn is_continued_by(&self, packet: &RtpStreamPosition) -> bool {
        (1..=GAP_MAX).contains(&packet.sequence.wrapping_sub(self.sequence))
            && packet.ssrc == self.ssrc
    }
}

/// The remote party's RTP address, as declared in SDP and as observed.
#[derive(Clone, Copy, Debug)]
pub struct RtpLatch {
    sdp_address: SocketAddr,
    signalling_ip: Option<IpAddr>,
    /// False if the SDP says `recvonly` or `inactive`.
    is_sending: bool,
    /// The time of the latest SDP negotiation.
    negotiated_ms: u64,
    state: RtpLatchState,
    /// An RTP source that may replace the latched one, and the number of consecutive in-order
    /// packets that it has sent.
    candidate: Option<(RtpStreamPosition, u8)>,
}

#[derive(Clone, Copy, Debug)]
enum RtpLatchState {
    /// No packet has been accepted yet, so RTP is sent to the address in the SDP.
    Unlatched,
    /// The remote party's source address is known. This is its latest packet.
    Latched(RtpStreamPosition),
    /// The SDP was renegotiated with the same address, and no packet has been accepted since this
    /// one. The party may resume from another port of its NAT.
    Renegotiated(RtpStreamPosition),
    /// ICE selected this address, so RTP is always sent to it. Packets that pass SRTP
    /// authentication are accepted from any address.
    IceSelected(SocketAddr),
}

impl RtpLatch {
    /// Creates a latch for the remote party's SDP.
    pub fn new(now_ms: u64, remote: &RtpEndpoint) -> RtpLatch {
        RtpLatch {
            sdp_address: remote.address,
            signalling_ip: remote.signalling_ip,
            is_sending: remote.direction.remote_sends(),
            negotiated_ms: now_ms,
            state: RtpLatchState::Unlatched,
            candidate: None,
        }
    }

    /// Applies a renegotiated SDP. If its address is unchanged, RTP keeps going to the known source.
    pub fn reconnect(&mut self, now_ms: u64, remote: &RtpEndpoint) {
        let state = match self.state {
            RtpLatchState::Latched(last) | RtpLatchState::Renegotiated(last)
                if remote.address == self.sdp_address =>
            {
                RtpLatchState::Renegotiated(last)
            }
            RtpLatchState::IceSelected(address) => RtpLatchState::IceSelected(address),
            RtpLatchState::Latched(_)
            | RtpLatchState::Renegotiated(_)
            | RtpLatchState::Unlatched => RtpLatchState::Unlatched,
        };
        *self = RtpLatch { state, ..RtpLatch::new(now_ms, remote) };
    }

    /// Fixes the destination to the address that ICE selected, regardless of the SDP.
    pub fn select_by_ice(&mut self, address: SocketAddr) {
        self.state = RtpLatchState::IceSelected(address);
    }

    /// Checks the source of a valid RTP packet. A packet that SRTP has `authenticated` is accepted
    /// from any address.
    pub fn check_source(
        &mut self,
        now_ms: u64,
        from: SocketAddr,
        header: RtpHeader,
        authenticated: bool,
    ) -> RtpLatchVerdict {
        let is_known = match self.state {
            RtpLatchState::IceSelected(_) if authenticated => return RtpLatchVerdict::Accept,
            RtpLatchState::IceSelected(_) => return RtpLatchVerdict::UnknownSource,
            RtpLatchState::Latched(last) | RtpLatchState::Renegotiated(last) => last.source == from,
            RtpLatchState::Unlatched => false,
        };
        let RtpHeader { ssrc, sequence, .. } = header;
        let packet = RtpStreamPosition { source: from, ssrc, sequence, arrival_ms: now_ms };

        if is_known {
            // A stream that is still arriving here has not moved, so only a more likely source
            // remains a candidate.
            self.candidate =
                self.candidate.filter(|(other, _)| self.rank(other.source) > self.rank(from));
            self.state = RtpLatchState::Latched(packet);
            return RtpLatchVerdict::Accept;
        }
        if authenticated || from == self.sdp_address || self.is_steady(packet) {
            self.candidate = None;
            self.state = RtpLatchState::Latched(packet);
            return RtpLatchVerdict::NewlyLatched;
        }
        RtpLatchVerdict::UnknownSource
    }

    /// Returns whether a packet from this address could be the remote party's. This cheap check
    /// precedes decryption.
    pub fn could_be_remote(&self, now_ms: u64, from: SocketAddr) -> bool {
        match self.state {
            RtpLatchState::Latched(last) => {
                from == last.source
                    || from == self.sdp_address
                    || now_ms.saturating_sub(last.arrival_ms) >= QUIET_MS
            }
            RtpLatchState::Unlatched
            | RtpLatchState::Renegotiated(_)
            | RtpLatchState::IceSelected(_) => true,
        }
    }

    /// Returns the address to send to, or `None` for 0.0.0.0 (hold, RFC 3264) and port 0 (no
    /// stream).
    pub fn destination(&self) -> Option<SocketAddr> {
        match self.state {
            RtpLatchState::Latched(last) | RtpLatchState::Renegotiated(last) => Some(last.source),
            RtpLatchState::IceSelected(address) => Some(address),
            RtpLatchState::Unlatched
                if self.sdp_address.ip().is_unspecified() || self.sdp_address.port() == 0 =>
            {
                None
            }
            RtpLatchState::Unlatched => Some(self.sdp_address),
        }
    }

    /// Returns true once a new source that may latch has sent [`STEADY_PACKETS`] RTP packets in
    /// sequence. Two equally likely sources keep each other out, because either could be a stray.
    fn is_steady(&mut self, packet: RtpStreamPosition) -> bool {
        let count = match self.candidate {
            Some((last, count))
                if last.source == packet.source && last.is_continued_by(&packet) =>
            {
                count + 1
            }
            Some((last, _))
                if self.rank(last.source) > self.rank(packet.source)
                    && packet.arrival_ms < last.arrival_ms + CANDIDATE_TIMEOUT_MS =>
            {
                return false;
            }
            _ if self.may_latch(&packet) => 1,
            _ => return false,
        };
        self.candidate = Some((packet, count));
        count >= STEADY_PACKETS
    }

    /// Returns whether a source other than the SDP's address may become the remote party's.
    fn may_latch(&self, packet: &RtpStreamPosition) -> bool {
        let elapsed_ms = packet.arrival_ms.saturating_sub(self.negotiated_ms);
        // The silence of a party that is not meant to send says nothing about its address.
        let is_sdp_address_silent = self.is_sending && elapsed_ms >= SDP_ONLY_MS;
        let may_start = is_sdp_address_silent || self.is_nat_address(packet.source.ip());
        let rank = self.rank(packet.source);

        match self.state {
            RtpLatchState::Unlatched => may_start,
            // A NAT has created a new binding for the same stream.
            RtpLatchState::Latched(last) | RtpLatchState::Renegotiated(last)
                if last.is_continued_by(packet) =>
            {
                true
            }
            RtpLatchState::Latched(last) => {
                may_start && elapsed_ms < LEARNING_MS && rank > self.rank(last.source)
            }
            RtpLatchState::Renegotiated(last) => may_start && rank >= self.rank(last.source),
            RtpLatchState::IceSelected(_) => false,
        }
    }

    /// Returns whether `ip` can be the outside address of a NAT in front of the remote party.
    fn is_nat_address(&self, ip: IpAddr) -> bool {
        let sdp_ip = self.sdp_address.ip();
        let is_reachable = !is_private(sdp_ip) || self.signalling_ip == Some(sdp_ip);
        // Behind a SIP proxy, the signalling does not show the NAT, so any public address can be it.
        !is_reachable && (self.signalling_ip == Some(ip) || !is_private(ip))
    }

    fn rank(&self, source: SocketAddr) -> SourceRank {
        if source == self.sdp_address {
            SourceRank::SdpAddress
        } else if source.ip() == self.sdp_address.ip() {
            SourceRank::SdpHost
        } else if Some(source.ip()) == self.signalling_ip {
            SourceRank::SignallingHost
        } else {
            SourceRank::OtherHost
        }
    }
}

/// Returns whether an address is of the kind that hosts behind a NAT have (RFC 1918, 4193, 6598 and
/// 7335).
fn is_private(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => {
            ip.is_private() || matches!(ip.octets(), [100, 64..128, ..] | [192, 0, 0, 0..8])
        }
        IpAddr::V6(ip) => ip.is_unique_local(),
    }
}

#[cfg(test)]
mod tests;
