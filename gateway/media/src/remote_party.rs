//! The state of a leg's remote party: its SDP parameters, its observed address and the time of its
//! last packet.

use std::net::SocketAddr;
use std::sync::Arc;

use crate::dtmf::{DtmfMethod, InbandTone, OFFERED_PAYLOAD_TYPE};
use crate::media_interface::{Codec, DtmfMode, EgressFilter, RtpEndpoint};
use crate::rtp::RtpHeader;
use crate::rtp_latching::RtpLatch;
use crate::transcoding::SampleRate;

/// A leg's remote party, as declared in SDP and as observed from its packets.
#[derive(Debug)]
pub(crate) struct RemoteParty {
    pub(crate) remote: RtpEndpoint,
    pub(crate) latch: RtpLatch,
    /// The time from which the RTP timeout is measured. It is the arrival time of the last valid
    /// packet or, before any has arrived, the time at which packets were first expected.
    pub(crate) last_packet_ms: u64,
    /// The source address of the remote party's RTCP packets.
    rtcp_source: Option<SocketAddr>,
    /// The last received RTP timestamp and its equivalent on the internal 8 kHz clock. They differ
    /// once the stream has used a codec with another clock rate, such as Opus.
    last_timestamps: Option<(u32, u32)>,
    /// True if the remote party has negotiated Opus at any time, so that its packets are still
    /// accepted while it changes to another codec.
    has_used_opus: bool,
    egress: Option<Arc<dyn EgressFilter>>,
    route: RtpRoute,
}

/// Where the egress filter lets RTP go. The result is stored, so that the filter does not run for
/// every packet.
#[derive(Clone, Copy, Debug)]
enum RtpRoute {
    /// The address that the latch chooses is allowed.
    Latch,
    /// The remote party sends from a blocked address, but the address in its SDP is allowed.
    Sdp,
    /// No allowed address is known.
    Blocked,
}

/// The destination address and payload format of a leg's outgoing stream.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RtpDestination {
    pub(crate) destination: SocketAddr,
    pub(crate) codec: Codec,
    pub(crate) payload_type: u8,
    pub(crate) packet_ms: u16,
    pub(crate) dtmf_payload: Option<u8>,
    pub(crate) dtmf_method: Option<DtmfMethod>,
    pub(crate) comfort_noise: bool,
}

impl RtpDestination {
    /// Returns true if audio with this in-band tone is not sent. That is so if the key press is sent
    /// in another way, because it would count twice.
    pub(crate) fn removes(&self, tone: Option<InbandTone>) -> bool {
        match (tone, self.dtmf_method) {
            (None, _) | (_, None) | (Some(InbandTone::Original), Some(DtmfMethod::Tones)) => false,
            (Some(_), Some(_)) => true,
        }
    }

    /// Returns whether the receiver takes 20 ms G.711 packets, which need no encoding or
    /// repacketization.
    pub(crate) fn is_g711_20ms(&self) -> bool {
        self.codec.is_g711() && self.packet_ms == 20
    }

    /// Returns true if a packet with this codec and payload size can be relayed to the destination
    /// without decoding or repacketizing it. Conversion between A-law and mu-law is still allowed.
    pub(crate) fn accepts_unchanged(&self, codec: Codec, payload_bytes: usize) -> bool {
        let is_same = codec == self.codec || (codec.is_g711() && self.codec.is_g711());
        let expected_bytes =
            codec.octets_per_ms().map(|octets| octets * usize::from(self.packet_ms));
        // A G.729 packet may end with two octets of comfort noise and then cannot be split (RFC
        // 3551 4.5.6).
        let is_unsplittable = codec == Codec::G729 && !payload_bytes.is_multiple_of(10);
        is_same
            && (is_unsplittable || expected_bytes.is_none_or(|expected| expected == payload_bytes))
    }
}

impl RemoteParty {
    pub(crate) fn new(now_ms: u64, remote: RtpEndpoint) -> RemoteParty {
        RemoteParty {
            remote,
            latch: RtpLatch::new(now_ms, &remote),
            last_packet_ms: now_ms,
            rtcp_source: None,
            last_timestamps: None,
            has_used_opus: remote.codec == Codec::Opus,
            egress: None,
            route: RtpRoute::Latch,
        }
    }

    /// Sets the egress filter. It does not apply to a browser, which receives only at an address
    /// from which it has sent an authenticated ICE check.
    pub(crate) fn set_egress_filter(&mut self, egress: Option<Arc<dyn EgressFilter>>) {
        self.egress = egress.filter(|_| self.remote.webrtc.is_none());
        self.check_destination();
    }

    /// Applies the egress filter to the RTP destination. Call it whenever the latch has changed.
    pub(crate) fn check_destination(&mut self) {
        self.route = match self.latch.destination() {
            Some(latched) if !self.allows(latched) && self.allows(self.remote.address) => {
                RtpRoute::Sdp
            }
            Some(latched) if !self.allows(latched) => RtpRoute::Blocked,
            Some(_) | None => RtpRoute::Latch,
        };
    }

    fn allows(&self, address: SocketAddr) -> bool {
        self.egress.as_ref().is_none_or(|egress| egress.allows(address))
    }

    fn rtp_address(&self) -> Option<SocketAddr> {
        match self.route {
            RtpRoute::Latch => self.latch.destination(),
            RtpRoute::Sdp => Some(self.remote.address),
            RtpRoute::Blocked => None,
        }
    }

    /// Applies a renegotiated SDP.
    pub(crate) fn reconnect(&mut self, now_ms: u64, remote: RtpEndpoint) {
        if !self.remote.direction.remote_sends() {
            self.last_packet_ms = now_ms;
        }
        self.latch.reconnect(now_ms, &remote);
        if remote.rtcp != self.remote.rtcp {
            self.rtcp_source = None;
        }
        self.has_used_opus |= remote.codec == Codec::Opus;
        self.remote = remote;
    }

    /// Returns the destination of the outgoing stream regardless of the media direction, or `None`
    /// while the address is unknown.
    pub(crate) fn rtp_destination(&self) -> Option<RtpDestination> {
        let destination = self.rtp_address()?;
        let RtpEndpoint { codec, payload_type, ptime_ms, dtmf_payload, comfort_noise, .. } =
            self.remote;
        let packet_ms = if ptime_ms < 10 { 20 } else { (ptime_ms / 10 * 10).min(60) };
        Some(RtpDestination {
            destination,
            codec,
            payload_type,
            packet_ms,
            dtmf_payload,
            dtmf_method: self.dtmf_method(),
            comfort_noise,
        })
    }

    /// Returns how key presses are sent to this remote party, or `None` if they cannot be sent.
    pub(crate) fn dtmf_method(&self) -> Option<DtmfMethod> {
        match (self.remote.dtmf_mode, self.remote.dtmf_payload) {
            (DtmfMode::Auto | DtmfMode::Rfc4733 | DtmfMode::AutoInfo, Some(payload_type)) => {
                Some(DtmfMethod::TelephoneEvents(payload_type))
            }
            (DtmfMode::Auto, None) | (DtmfMode::Inband, _) => {
                SampleRate::of(self.remote.codec).map(|_| DtmfMethod::Tones)
            }
            (DtmfMode::AutoInfo, None) | (DtmfMode::Info, _) => Some(DtmfMethod::Info),
            (DtmfMode::Rfc4733, None) => None,
        }
    }

    /// Returns whether a packet from this remote party holds telephone events.
    ///
    /// The payload type of either side's SDP is accepted. RFC 3264 (5.1, 6.1) says to use the one
    /// in the gateway's offer, but some endpoints use the one in their own answer, and some send
    /// telephone events although their answer omits them.
    pub(crate) fn is_telephone_event(&self, payload_type: u8, payload_bytes: usize) -> bool {
        let is_offered =
            payload_type == OFFERED_PAYLOAD_TYPE && payload_type != self.remote.payload_type;
        match self.remote.dtmf_payload {
            Some(answered) => payload_type == answered || is_offered,
            None => is_offered && payload_bytes == 4,
        }
    }

    /// Returns the codec of a payload type received from this remote party.
    pub(crate) fn codec_of(&self, payload_type: u8) -> Option<Codec> {
        match payload_type {
            theirs if theirs == self.remote.payload_type => Some(self.remote.codec),
            // Treat every dynamic payload type as Opus. The remote party may send with the type
            // from the gateway's SDP offer, which can differ from the type in its own answer (RFC
            // 3264 5.1).
            96..=127 if self.has_used_opus => Some(Codec::Opus),
            _ => Codec::from_payload_type(payload_type),
        }
    }

    /// Converts a header's RTP timestamp from the clock of `codec` to the internal 8 kHz clock. The
    /// codec's rate is a multiple of 8 kHz, so the intervals between packets are preserved, also
    /// across a change of codec.
    pub(crate) fn normalize_timestamp(&mut self, header: RtpHeader, codec: Codec) -> RtpHeader {
        let factor = (codec.units_per_ms() / 8) as i32;
        let (theirs, ours) = self.last_timestamps.unwrap_or((header.timestamp, header.timestamp));
        let step = header.timestamp.wrapping_sub(theirs) as i32 / factor;
        let timestamp = ours.wrapping_add(step as u32);
        self.last_timestamps = Some((header.timestamp, timestamp));
        RtpHeader { timestamp, ..header }
    }

    /// Undoes [`RemoteParty::normalize_timestamp`] for the most recent packet.
    pub(crate) fn restore_timestamp(&self, header: RtpHeader) -> RtpHeader {
        match self.last_timestamps {
            Some((timestamp, _)) => RtpHeader { timestamp, ..header },
            None => header,
        }
    }

    /// Returns whether RTCP from `from` can be the remote party's: the IP address must match its
    /// RTP source or its SDP. Once the address and port in the SDP have sent RTCP, other ports of that
    /// host are stray sources.
    pub(crate) fn is_rtcp_source(&self, from: SocketAddr) -> bool {
        if self.rtcp_source.is_some() && self.rtcp_source == self.remote.rtcp {
            let has_moved = self.latch.destination().is_some_and(|to| to != self.remote.address);
            if !has_moved {
                return self.rtcp_source == Some(from);
            }
        }
        let is_declared = self.remote.rtcp.is_some_and(|declared| declared.ip() == from.ip());
        is_declared
            || self.latch.destination().is_some_and(|rtp_address| rtp_address.ip() == from.ip())
    }

    /// Records the source address of the remote party's RTCP packets.
    pub(crate) fn set_rtcp_source(&mut self, from: SocketAddr) {
        self.rtcp_source = Some(from);
    }

    /// Returns the address to send RTCP to, or `None` if no RTCP should be sent.
    pub(crate) fn rtcp_destination(&self) -> Option<SocketAddr> {
        self.rtcp_address().filter(|address| self.allows(*address))
    }

    fn rtcp_address(&self) -> Option<SocketAddr> {
        let (declared, rtp_address) = (self.remote.rtcp?, self.rtp_address()?);
        if declared == self.remote.address {
            // RTCP is multiplexed on the RTP port (RFC 5761), so send it to the same address as
            // RTP.
            return Some(rtp_address);
        }
        if self.rtcp_source.is_some() || rtp_address.ip() == self.remote.address.ip() {
            return self.rtcp_source.or(Some(declared)).filter(|to| to.port() != 0);
        }
        // The remote party is behind a NAT and has sent no RTCP yet, so its RTCP port is guessed.
        // Most NATs preserve the offset between the RTP and RTCP ports.
        let distance = declared.port().wrapping_sub(self.remote.address.port());
        Some(SocketAddr::new(rtp_address.ip(), rtp_address.port().wrapping_add(distance)))
            .filter(|to| to.port() != 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rtp_latching::SDP_ONLY_MS;

    fn at(address: &str) -> SocketAddr {
        address.parse().expect("the address is valid")
    }

    fn latched_party(rtcp: Option<&str>, from: &str) -> RemoteParty {
        let remote = RtpEndpoint {
            rtcp: rtcp.map(at),
            ..RtpEndpoint::new(at("192.168.1.5:4000"), Codec::Pcma)
        };
        let mut party = RemoteParty::new(0, remote);
        for sequence in 0..5 {
            let header =
                RtpHeader { marker: false, payload_type: 8, sequence, timestamp: 0, ssrc: 1 };
            party.latch.check_source(0, at(from), header, false);
        }
        party
    }

    #[test]
    fn rtcp_is_sent_to_the_observed_address() {
        for (declared, from, to) in [
            (None, "192.168.1.5:4000", None),
            (Some("192.168.1.5:4000"), "192.168.1.5:4000", Some("192.168.1.5:4000")),
            (Some("192.168.1.5:4001"), "192.168.1.5:4000", Some("192.168.1.5:4001")),
            (Some("192.168.1.5:4000"), "203.0.113.9:61000", Some("203.0.113.9:61000")),
            (Some("192.168.1.5:4001"), "203.0.113.9:61000", Some("203.0.113.9:61001")),
        ] {
            assert_eq!(
                latched_party(declared, from).rtcp_destination(),
                to.map(at),
                "{declared:?} {from}"
            );
        }
        let mut party = latched_party(Some("192.168.1.5:4001"), "203.0.113.9:61000");
        assert!(
            party.is_rtcp_source(at("203.0.113.9:7"))
                && !party.is_rtcp_source(at("203.0.113.10:7"))
        );
        party.set_rtcp_source(at("203.0.113.9:7"));
        assert_eq!(party.rtcp_destination(), Some(at("203.0.113.9:7")));
    }

    #[test]
    fn rtcp_address_in_the_sdp_wins_over_a_stray_port() {
        let (declared, stray) = (at("192.168.1.5:4001"), at("192.168.1.5:5001"));
        let mut party = latched_party(Some("192.168.1.5:4001"), "192.168.1.5:4000");
        party.set_rtcp_source(stray);
        assert!(party.is_rtcp_source(declared));
        party.set_rtcp_source(declared);
        assert!(party.is_rtcp_source(declared) && !party.is_rtcp_source(stray));
    }

    #[test]
    fn timestamps_stay_continuous_when_the_codec_changes() {
        let endpoint = |codec| RtpEndpoint::new(at("192.168.1.5:4000"), codec);
        let mut party = RemoteParty::new(0, endpoint(Codec::Pcma));
        let (mut timestamp, mut normalized) = (u32::MAX - 1_000, Vec::new());
        for codec in [Codec::Pcma, Codec::Opus, Codec::Pcma, Codec::Opus] {
            // The first packet of each codec arrives before the SDP that announces it.
            for sequence in 0..50 {
                timestamp = timestamp.wrapping_add(20 * codec.units_per_ms());
                let header =
                    RtpHeader { marker: false, payload_type: 8, sequence, timestamp, ssrc: 1 };
                let converted = party.normalize_timestamp(header, codec);
                assert_eq!(party.restore_timestamp(converted), header);
                normalized.push(converted.timestamp);
                party.reconnect(0, endpoint(codec));
            }
        }
        assert!(normalized.windows(2).all(|pair| pair[1].wrapping_sub(pair[0]) == 160));

        party.reconnect(0, endpoint(Codec::Pcma));
        assert_eq!(party.codec_of(111), Some(Codec::Opus), "packets in flight are still played");
    }

    /// Blocks 10.0.0.0/8.
    #[derive(Debug)]
    struct DenyTen;

    impl EgressFilter for DenyTen {
        fn allows(&self, address: SocketAddr) -> bool {
            !address.to_string().starts_with("10.")
        }
    }

    #[test]
    fn egress_filter_applies_to_the_address_that_is_sent_to() {
        let (private, public) = ("10.1.1.5:4000", "203.0.113.9:4000");
        let (private_rtcp, public_rtcp) = ("10.1.1.5:4001", "203.0.113.9:4001");
        for (sdp, sdp_rtcp, source, rtp_to, rtcp_to) in [
            (private, private_rtcp, None, None, None),
            (private, private_rtcp, Some(public), Some(public), Some(public_rtcp)),
            (private, private_rtcp, Some(private), None, None),
            (public, public_rtcp, Some(private), Some(public), Some(public_rtcp)),
            (public, private_rtcp, Some(public), Some(public), None),
        ] {
            let rtcp = Some(at(sdp_rtcp));
            let mut party =
                RemoteParty::new(0, RtpEndpoint { rtcp, ..RtpEndpoint::new(at(sdp), Codec::Pcma) });
            party.set_egress_filter(Some(Arc::new(DenyTen)));
            for (sequence, from) in (0..5).zip(source.iter().cycle()) {
                let header =
                    RtpHeader { marker: false, payload_type: 8, sequence, timestamp: 0, ssrc: 1 };
                party.latch.check_source(SDP_ONLY_MS, at(from), header, false);
                party.check_destination();
            }
            assert_eq!(
                (party.rtp_destination().map(|to| to.destination), party.rtcp_destination()),
                (rtp_to.map(at), rtcp_to.map(at)),
                "{sdp} {sdp_rtcp} {source:?}"
            );
        }
    }

    #[test]
    fn no_rtcp_is_sent_to_an_unspecified_address() {
        let remote = RtpEndpoint {
            rtcp: Some(at("0.0.0.0:4001")),
            ..RtpEndpoint::new(at("0.0.0.0:4000"), Codec::Pcma)
        };
        assert_eq!(RemoteParty::new(0, remote).rtcp_destination(), None);
    }
}
