//! Tests of an outgoing stream whose source changes between music and relayed legs.

use super::*;

fn incoming_header(ssrc: u32, sequence: u16, timestamp: u32) -> RtpHeader {
    RtpHeader { marker: false, payload_type: 0, sequence, timestamp, ssrc }
}

fn stream() -> OutgoingRtpStream {
    // This seed selects SSRC 7 and an initial timestamp and sequence number that wrap around soon
    // after the start.
    OutgoingRtpStream::new([0, 0, 0, 7, 0xFF, 0xFF, 0xFF, 0x00, 0xFF, 0xFE, 0, 0])
}

#[test]
fn music_is_one_talk_spurt_with_even_steps() {
    let mut out = stream();
    let headers: Vec<_> = (10..14).map(|n| out.frame(n * 160, 0)).collect();
    assert_eq!(
        headers.iter().map(|header| header.marker).collect::<Vec<_>>(),
        [true, false, false, false]
    );
    for pair in headers.windows(2) {
        assert_eq!(pair[1].sequence, pair[0].sequence.wrapping_add(1));
        assert_eq!(pair[1].timestamp, pair[0].timestamp.wrapping_add(160));
        assert_eq!((pair[0].ssrc, pair[1].ssrc), (7, 7));
    }
}

#[test]
fn stream_is_continuous_across_music_and_relay() {
    let mut out = stream();
    let mut sent = vec![out.frame(0, 0), out.frame(160, 0)];
    for n in 0..3u16 {
        sent.extend(out.relay(
            320 + u64::from(n) * 160,
            incoming_header(99, 50 + n, 1_000_000 + u32::from(n) * 160),
            8,
        ));
    }
    // Relay a second RTP source whose clock is fast, so that its packets arrive early.
    for n in 0..3u16 {
        sent.extend(out.relay(
            800 + u64::from(n),
            incoming_header(100, 7 + n, u32::from(n) * 160),
            8,
        ));
    }
    sent.push(out.frame(960, 0));
    assert_eq!(sent.len(), 9);
    for (n, pair) in sent.windows(2).enumerate() {
        assert_eq!(pair[1].sequence, pair[0].sequence.wrapping_add(1), "{n}");
        assert!((160..=480).contains(&pair[1].timestamp.wrapping_sub(pair[0].timestamp)), "{n}");
    }
    let markers: Vec<_> = sent.iter().map(|header| header.marker).collect();
    assert_eq!(markers, [true, false, true, false, false, true, false, false, true]);
}

#[test]
fn splice_keeps_timestamps_contiguous_unless_the_source_was_silent() {
    let mut out = stream();
    let mut sent = Vec::from_iter(out.relay(800, incoming_header(1, 10, 0), 0));
    out.splice(240);
    sent.extend([out.frame(1_300, 0), out.frame(1_460, 0)]);
    out.splice(240);
    sent.extend(out.relay(1_400, incoming_header(1, 14, 960), 0));
    out.splice(240);
    sent.push(out.frame(9_400, 0));
    let steps = sent
        .windows(2)
        .map(|pair| (pair[1].timestamp.wrapping_sub(pair[0].timestamp), pair[1].marker));
    assert_eq!(
        steps.collect::<Vec<_>>(),
        [(240, false), (160, false), (160, false), (8_000, true)]
    );
}

#[test]
fn loss_and_reordering_are_preserved() {
    let mut out = stream();
    let first = out.relay(0, incoming_header(1, 10, 0), 0).expect("the packet should be forwarded");
    let step = |out: &mut OutgoingRtpStream, n: u16| {
        let header = out.relay(0, incoming_header(1, 10 + n, u32::from(n) * 160), 0)?;
        Some((
            header.sequence.wrapping_sub(first.sequence),
            header.timestamp.wrapping_sub(first.timestamp),
        ))
    };
    assert_eq!(step(&mut out, 1), Some((1, 160)));
    assert_eq!(step(&mut out, 4), Some((4, 640)));
    assert_eq!(step(&mut out, 3), Some((3, 480)));
    assert_eq!(step(&mut out, 5), Some((5, 800)));
    // A packet from before the start of the relay must be dropped, because it would reuse an
    // outgoing sequence number.
    assert_eq!(out.relay(0, incoming_header(1, 9, 0u32.wrapping_sub(160)), 0), None);
}

#[test]
fn skipped_packet_leaves_no_gap() {
    let mut out = stream();
    let first = out.relay(0, incoming_header(1, 10, 0), 0).expect("the packet should be forwarded");
    out.skip(incoming_header(1, 11, 160));
    out.skip(incoming_header(1, 12, 160));
    let next =
        out.relay(0, incoming_header(1, 13, 480), 0).expect("the packet should be forwarded");
    assert_eq!(next.sequence, first.sequence.wrapping_add(1));
    assert_eq!(next.timestamp, first.timestamp.wrapping_add(480));
    assert_eq!(out.relay(0, incoming_header(1, 11, 160), 0), None);
    assert_eq!(out.frame(640, 0).sequence, next.sequence.wrapping_add(1));
}

#[test]
fn source_jump_continues_after_the_last_packet() {
    let mut out = stream();
    let before =
        out.relay(0, incoming_header(1, 10, 0), 0).expect("the packet should be forwarded");
    let after = out
        .relay(160, incoming_header(1, 40_000, 4_000_000_000), 0)
        .expect("the packet should be forwarded");
    assert_eq!(after.sequence, before.sequence.wrapping_add(1));
    assert_eq!(after.timestamp, before.timestamp.wrapping_add(160));
    assert!(after.marker);
}

#[test]
fn long_pause_advances_the_timestamp_and_sets_the_marker() {
    let mut out = stream();
    let before = out.frame(160, 0);
    out.pause();
    let after = out.frame(160 + 80_000, 0);
    assert!(after.marker);
    assert_eq!(after.sequence, before.sequence.wrapping_add(1));
    assert_eq!(after.timestamp, before.timestamp.wrapping_add(80_000));
}

#[test]
fn any_packets_in_any_order_never_panic() {
    let mut rng = fastrand::Rng::with_seed(7);
    let mut out = stream();
    for _ in 0..200_000 {
        let header = incoming_header(rng.u32(..2), rng.u16(..), rng.u32(..));
        match rng.u8(..4) {
            0 => drop(out.frame(rng.u64(..), 0)),
            1 => out.skip(header),
            2 => out.pause(),
            _ => drop(out.relay(rng.u64(..), header, 8)),
        }
    }
}
