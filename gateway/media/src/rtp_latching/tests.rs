use super::RtpLatchVerdict::{Accept, NewlyLatched, UnknownSource};
use super::*;
use crate::media_interface::{Codec, MediaDirection};

const SSRC: u32 = 7;
const CARRIER: &str = "198.51.100.7:4000";
const CARRIERS_OTHER_PORT: &str = "198.51.100.7:4002";
const OTHER_HOST: &str = "203.0.113.44:30000";
const PHONE: &str = "192.168.1.5:4000";
const NAT: &str = "203.0.113.9:61000";

fn at(address: &str) -> SocketAddr {
    address.parse().expect("the address is valid")
}

/// Returns a party with this SDP address, whose SIP messages come from the host of `signalling`.
fn party(sdp: &str, signalling: &str) -> RtpEndpoint {
    let signalling_ip = Some(at(signalling).ip());
    RtpEndpoint { signalling_ip, ..RtpEndpoint::new(at(sdp), Codec::Pcma) }
}

fn packet(ssrc: u32, sequence: u16) -> RtpHeader {
    RtpHeader { marker: false, payload_type: 0, sequence, timestamp: 0, ssrc }
}

/// Sends a packet every 20 ms from each source, which has the SSRC beside it. Returns the number of
/// packets that were accepted from each.
fn send<const N: usize>(
    latch: &mut RtpLatch,
    period_ms: std::ops::Range<u64>,
    sources: [(&str, u32); N],
) -> [usize; N] {
    let mut accepted = [0; N];
    for now_ms in period_ms.step_by(20) {
        for ((from, ssrc), count) in sources.iter().zip(&mut accepted) {
            let header = packet(*ssrc, (now_ms / 20) as u16);
            let verdict = latch.check_source(now_ms, at(from), header, false);
            *count += usize::from(verdict != UnknownSource);
        }
    }
    accepted
}

#[test]
fn stray_stream_is_never_accepted_if_the_party_starts_within_a_second() {
    for (sdp, signalling, source, stray) in [
        (CARRIER, CARRIER, CARRIER, CARRIERS_OTHER_PORT),
        (CARRIER, CARRIER, CARRIER, OTHER_HOST),
        (CARRIER, OTHER_HOST, CARRIER, OTHER_HOST),
        (CARRIER, CARRIER, CARRIERS_OTHER_PORT, OTHER_HOST),
        (PHONE, PHONE, PHONE, OTHER_HOST),
        (PHONE, NAT, NAT, "10.0.0.8:4000"),
    ] {
        let mut latch = RtpLatch::new(0, &party(sdp, signalling));
        assert_eq!(send(&mut latch, 0..1_000, [(stray, 8)]), [0], "{sdp} {stray}");
        assert_eq!(latch.destination(), Some(at(sdp)));

        let [strays, own] = send(&mut latch, 1_000..2_000, [(stray, 8), (source, SSRC)]);
        assert!(strays == 0 && own >= 46, "{sdp} {stray}: {strays} {own}");
        // The stray stream does not win while the party suppresses silence either.
        assert_eq!(send(&mut latch, 2_000..20_000, [(stray, 8)]), [0], "{sdp} {stray}");
        assert_eq!(latch.destination(), Some(at(source)));
    }
}

#[test]
fn sdp_address_replaces_any_other_source_with_its_first_packet() {
    for other in [CARRIERS_OTHER_PORT, OTHER_HOST] {
        let mut latch = RtpLatch::new(0, &party(CARRIER, CARRIER));
        assert_eq!(send(&mut latch, 0..2_000, [(other, 8)]), [46]);
        assert_eq!(latch.destination(), Some(at(other)));
        assert_eq!(send(&mut latch, 60_000..61_000, [(CARRIER, SSRC), (other, 8)]), [50, 0]);
        assert_eq!(latch.destination(), Some(at(CARRIER)));
    }
}

#[test]
fn phone_behind_nat_latches_without_waiting() {
    for (signalling, nat) in [(NAT, NAT), ("10.0.0.2:5060", NAT), ("10.9.0.1:5060", "10.9.0.1:9")] {
        let mut latch = RtpLatch::new(0, &party(PHONE, signalling));
        assert_eq!(send(&mut latch, 0..200, [(nat, SSRC)]), [6], "{signalling}");
        assert_eq!(latch.destination(), Some(at(nat)));
    }
}

#[test]
fn signalling_host_replaces_a_stray_stream_only_early_in_the_call() {
    let mut latch = RtpLatch::new(0, &party(PHONE, NAT));
    send(&mut latch, 0..200, [(OTHER_HOST, 8)]);
    assert_eq!(send(&mut latch, 200..1_200, [(NAT, SSRC), (OTHER_HOST, 8)]), [46, 4]);

    let mut latch = RtpLatch::new(0, &party(CARRIER, CARRIER));
    send(&mut latch, 0..LEARNING_MS, [(OTHER_HOST, SSRC)]);
    let sources = [(OTHER_HOST, SSRC), (CARRIERS_OTHER_PORT, 8)];
    assert_eq!(send(&mut latch, LEARNING_MS..LEARNING_MS + 1_000, sources), [50, 0]);
}

#[test]
fn equally_likely_sources_are_both_rejected() {
    let mut latch = RtpLatch::new(0, &party(CARRIER, CARRIER));
    assert_eq!(send(&mut latch, 0..3_000, [(OTHER_HOST, 1), (NAT, 2)]), [0, 0]);
}

#[test]
fn party_that_does_not_send_is_not_replaced() {
    let remote = RtpEndpoint { direction: MediaDirection::RecvOnly, ..party(CARRIER, CARRIER) };
    let mut latch = RtpLatch::new(0, &remote);
    assert_eq!(send(&mut latch, 0..10_000, [(CARRIERS_OTHER_PORT, 8)]), [0]);
}

#[test]
fn latch_follows_a_moved_stream_and_rejects_others() {
    let mut latch = RtpLatch::new(0, &party(PHONE, NAT));
    send(&mut latch, 0..200, [(NAT, SSRC)]);
    // An attacker must guess both the SSRC and the sequence number.
    for (ssrc, first) in [(SSRC, 30_000), (8, 10)] {
        for sequence in first..first + 50 {
            let verdict = latch.check_source(200, at(OTHER_HOST), packet(ssrc, sequence), false);
            assert_eq!(verdict, UnknownSource);
        }
    }
    // The phone's NAT has created a new binding, so the stream continues from another port.
    assert_eq!(send(&mut latch, 200..400, [("203.0.113.9:61100", SSRC)]), [6]);
    assert_eq!(latch.destination(), Some(at("203.0.113.9:61100")));
}

#[test]
fn echoed_packets_are_rejected_while_the_source_sends() {
    let mut latch = RtpLatch::new(0, &party(CARRIER, CARRIER));
    assert_eq!(send(&mut latch, 0..2_000, [(CARRIER, SSRC), (OTHER_HOST, SSRC)]), [100, 0]);
    assert_eq!(send(&mut latch, 2_000..4_000, [(OTHER_HOST, SSRC), (CARRIER, SSRC)]), [0, 100]);
}

#[test]
fn renegotiation_does_not_let_a_stray_stream_in() {
    let mut latch = RtpLatch::new(0, &party(CARRIER, CARRIER));
    send(&mut latch, 0..200, [(CARRIER, SSRC)]);
    latch.reconnect(200, &party(CARRIER, CARRIER));
    assert_eq!(send(&mut latch, 200..9_000, [(CARRIERS_OTHER_PORT, 8)]), [0]);

    // The stream from the former address is a stray one after the party has moved.
    latch.reconnect(9_000, &party("198.51.100.7:5000", CARRIER));
    assert_eq!(send(&mut latch, 9_000..9_500, [(CARRIER, SSRC)]), [0]);
    assert_eq!(latch.destination(), Some(at("198.51.100.7:5000")));
}

#[test]
fn phone_behind_nat_may_resume_from_another_port_after_a_renegotiation() {
    let mut latch = RtpLatch::new(0, &party(PHONE, NAT));
    send(&mut latch, 0..200, [(NAT, SSRC)]);
    latch.reconnect(200, &party(PHONE, NAT));
    assert_eq!(send(&mut latch, 200..3_000, [(OTHER_HOST, 8)]), [0]);
    assert_eq!(latch.destination(), Some(at(NAT)));
    assert_eq!(send(&mut latch, 3_000..3_200, [("203.0.113.9:62000", 9)]), [6]);
}

#[test]
fn authenticated_packet_is_accepted_from_any_address() {
    let mut latch = RtpLatch::new(0, &party(CARRIER, CARRIER));
    assert_eq!(latch.check_source(0, at(NAT), packet(SSRC, 1), true), NewlyLatched);
    assert!(latch.could_be_remote(20, at(CARRIER)));
    assert!(!latch.could_be_remote(20, at(OTHER_HOST)));
    assert!(latch.could_be_remote(100, at(OTHER_HOST)));
}

#[test]
fn ice_fixes_the_destination_and_requires_authentication() {
    let mut latch = RtpLatch::new(0, &party(PHONE, NAT));
    latch.select_by_ice(at(NAT));
    assert_eq!(latch.check_source(0, at(NAT), packet(SSRC, 1), false), UnknownSource);
    assert_eq!(latch.check_source(0, at(OTHER_HOST), packet(SSRC, 2), true), Accept);
    latch.reconnect(0, &party("10.0.0.5:9", NAT));
    assert_eq!(latch.destination(), Some(at(NAT)));
}

#[test]
fn unspecified_address_has_no_destination() {
    for sdp in ["0.0.0.0:4000", "198.51.100.7:0"] {
        assert_eq!(RtpLatch::new(0, &party(sdp, CARRIER)).destination(), None);
    }
}
