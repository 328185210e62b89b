//! Tests that everything which decodes audio gets it in order and without holes.

use std::f64::consts::TAU;

use audio_codec::Encoder as _;
use audio_codec::g722::G722Encoder;
use media::rtcp::{COMPOUND_BYTES_MAX, RtcpCompoundPacket, RtcpReportBlock};
use media::rtp::RtpHeader;
use media::{Codec, MediaCounter, g711};

use crate::test_helpers::{TestPhone, connect_legs, key, start, wait_until};

const IN_ORDER: [usize; 12] = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11];
const REORDERED: [usize; 13] = [0, 1, 3, 2, 4, 6, 7, 5, 5, 8, 9, 11, 10];
/// No later packet ends the wait for the second hole.
const LOSSY: [usize; 10] = [0, 1, 2, 3, 5, 6, 7, 8, 9, 11];

/// Returns 20 ms packets of a tone that swells, so that no two are alike.
fn payloads(codec: Codec, count: usize) -> Vec<Vec<u8>> {
    let length = if codec.is_g711() { 160 } else { 320 };
    let sample = |n: usize| {
        let seconds = n as f64 / (50 * length) as f64;
        ((6_000.0 + 2_000.0 * (TAU * seconds).sin()) * (TAU * 220.0 * seconds).sin()) as i16
    };
    let mut g722 = G722Encoder::new();
    let encode = |frame: &[i16]| match codec {
        Codec::G722 => g722.encode(frame),
        _ => frame.iter().map(|sample| g711::encode(codec, *sample)).collect(),
    };
    (0..count * length).map(sample).collect::<Vec<_>>().chunks(length).map(encode).collect()
}

fn send(phone: &TestPhone, port: u16, numbers: &[usize]) {
    let payloads = payloads(phone.codec, numbers.iter().max().map_or(0, |last| last + 1));
    for number in numbers {
        let sequence = phone.next.sequence.wrapping_add(*number as u16);
        let timestamp = phone.next.timestamp + 160 * *number as u32;
        let header = RtpHeader { marker: false, sequence, timestamp, ..phone.next };
        phone.send(port, header, &payloads[*number]);
    }
}

fn has_no_hole(audio: &[i16]) -> bool {
    audio.chunks(40).skip(1).all(|part| part.iter().any(|sample| sample.abs() > 2_000))
}

#[test]
fn transcoded_audio_is_reordered_and_its_holes_are_filled() {
    let (plane, _events) = start(23_100..=23_119);
    let heard = [(1, &IN_ORDER[..]), (3, &REORDERED), (5, &LOSSY)].map(|(leg, numbers)| {
        let (speaker, listener) = (TestPhone::new(Codec::G722), TestPhone::new(Codec::Pcmu));
        let port = speaker.open(&plane, key(leg));
        listener.open(&plane, key(leg + 1));
        connect_legs(&plane, &[key(leg), key(leg + 1)]);
        send(&speaker, port, numbers);

        let packets = IN_ORDER.map(|_| listener.receive());
        for pair in packets.windows(2) {
            assert_eq!(pair[1].header.sequence, pair[0].header.sequence.wrapping_add(1));
            assert_eq!(pair[1].header.timestamp, pair[0].header.timestamp.wrapping_add(160));
        }
        let octets = packets.into_iter().flat_map(|packet| packet.payload);
        octets.map(|octet| g711::decode(Codec::Pcmu, octet)).collect::<Vec<_>>()
    });

    assert_eq!(heard[0], heard[1]);
    assert!(has_no_hole(&heard[2][4 * 160 - 40..5 * 160]));
    assert_eq!(plane.count(MediaCounter::PacketsConcealed), 2);
}

#[test]
fn voicemail_is_reordered_and_its_holes_are_filled() {
    let (plane, _events) = start(23_120..=23_129);
    let recorded = [(1, &IN_ORDER[..]), (2, &REORDERED), (3, &LOSSY)].map(|(leg, numbers)| {
        let (speaker, (to, mut chunks)) =
            (TestPhone::new(Codec::Pcma), tokio::sync::mpsc::channel(20));
        let port = speaker.open(&plane, key(leg));
        plane.record(key(leg), Some(to));
        send(&speaker, port, numbers);

        let mut audio = Vec::new();
        wait_until("the whole message", || {
            audio.extend(chunks.try_recv().unwrap_or_default());
            audio.len() == IN_ORDER.len() * 160
        });
        audio
    });

    assert_eq!(recorded[0], recorded[1]);
    assert!(has_no_hole(&recorded[2]));
}

#[test]
fn plain_relay_neither_waits_for_a_packet_nor_replaces_it() {
    let (plane, _events) = start(23_130..=23_139);
    let (speaker, listener) = (TestPhone::new(Codec::Pcmu), TestPhone::new(Codec::Pcmu));
    let port = speaker.open(&plane, key(1));
    listener.open(&plane, key(2));
    connect_legs(&plane, &[key(1), key(2)]);
    // The speaker's audio is decoded as well.
    let (to, _chunks) = tokio::sync::mpsc::channel(20);
    plane.record(key(1), Some(to));

    let numbers = [0, 1, 3, 2, 4, 6, 7, 8, 9];
    send(&speaker, port, &numbers);
    let sent = payloads(Codec::Pcmu, 10);
    for number in numbers {
        assert_eq!(listener.receive().payload, sent[number]);
    }
    assert!(listener.receives_nothing());
}

#[test]
fn opus_has_forward_error_correction_once_the_phone_reports_loss() {
    let (plane, _events) = start(23_140..=23_149);
    let (speaker, listener) = (TestPhone::new(Codec::Pcmu), TestPhone::new(Codec::Opus));
    let (port, listeners_port) = (speaker.open(&plane, key(1)), listener.open(&plane, key(2)));
    connect_legs(&plane, &[key(1), key(2)]);
    let protected_packets = |numbers: std::ops::Range<usize>| {
        send(&speaker, port, &numbers.clone().collect::<Vec<_>>());
        let packets: Vec<_> = numbers.map(|_| listener.receive()).collect();
        // The LBRR flag follows the one for voice activity (RFC 6716 4.2.3).
        let has_fec = packets.iter().filter(|packet| packet.payload[1] & 0x40 != 0);
        (has_fec.count(), packets[0].header.ssrc)
    };
    let (count, ssrc) = protected_packets(0..4);
    assert_eq!(count, 0);

    let block = Some(RtcpReportBlock { ssrc, fraction_lost: 15, ..RtcpReportBlock::default() });
    let report = RtcpCompoundPacket { ssrc: 1, sender: None, block, cname: [b'a'; 16], bye: false };
    let mut out = [0; COMPOUND_BYTES_MAX];
    let length = report.write(&mut out);
    listener.send_bytes(listeners_port, &out[..length]);
    wait_until("the report", || plane.count(MediaCounter::Rtcp) == 1);
    // The encoder protects only speech, and soon takes a steady tone for noise.
    let (count, _) = protected_packets(4..10);
    assert!(count >= 3, "{count}");
}
