//! Tests of RFC 4733 detection with particular faults of senders and networks.

use super::*;

/// The arrival time of the first packet, long after the leg was connected.
const START_MS: u64 = 60_000;

/// Returns the packets of key presses that each last `ms`: one every 20 ms, with the end packet
/// sent three times. The key presses are 100 ms apart.
fn dial(digits: &str, ms: u16) -> Vec<Arrival> {
    let mut packets = Vec::new();
    for (start_ms, key) in (0..).step_by(usize::from(ms) + 100).zip(digits.chars()) {
        for n in 1..=ms / 20 + 2 {
            let (end, duration) = (n >= ms / 20, n.min(ms / 20) * 160);
            let header = header((65_530 + packets.len()) as u16, 4_000_000_000 + start_ms * 8);
            packets.push(Arrival {
                ms: START_MS + u64::from(start_ms) + u64::from(n) * 20,
                header: RtpHeader { marker: n == 1, ..header },
                event: EventPayload { digit: digit(key), end, duration },
            });
        }
    }
    packets
}

fn detect(packets: &[Arrival]) -> String {
    let mut receiver = DtmfReceiver::new(0);
    packets.iter().map(|packet| receive_event(&mut receiver, packet)).collect()
}

#[test]
fn key_press_yields_one_digit_at_its_first_packet() {
    let packets = dial("5#", 100);
    assert_eq!(detect(&packets[..1]), "5");
    assert_eq!(detect(&packets[..7]), "5");
    assert_eq!(detect(&packets), "5#");
}

#[test]
fn any_single_packet_yields_the_digit() {
    for alone in dial("7", 1_200) {
        assert_eq!(detect(&[alone]), "7");
    }
}

#[test]
fn failover_during_a_key_press_does_not_repeat_it() {
    let packets = &dial("56", 1_200)[40..];
    let mut receiver = DtmfReceiver::new(packets[0].ms - 100);
    let digits: String = packets.iter().map(|it| receive_event(&mut receiver, it)).collect();
    assert_eq!(digits, "6");
}

#[test]
fn next_digit_is_detected_after_lost_end_packets() {
    let packets = dial("112", 100);
    assert_eq!(detect(&[&packets[..3], &packets[7..14], &packets[20..]].concat()), "112");
}

#[test]
fn the_same_key_twice_is_two_digits_whichever_packets_arrive() {
    for ms in [40, 80, 200] {
        let packets = dial("99", ms);
        let (first, second) = packets.split_at(packets.len() / 2);
        for (one, other) in first.iter().flat_map(|one| second.iter().map(move |it| (one, it))) {
            assert_eq!(detect(&[*one, *other]), "99", "{one:?} {other:?}");
        }
    }
}

#[test]
fn faulty_timestamps_neither_repeat_nor_lose_digits() {
    // Each function returns the timestamp of a packet from its key press and its position in it.
    let faults: [fn(u32, u32) -> u32; 7] = [
        |press, n| press * 1_600 + n.saturating_sub(4) * 160,
        |press, n| press * 1_600 + n * 160,
        |press, n| press * 1_600 + if n > 4 { 800 } else { 0 },
        |press, n| press * 16_000 + if n > 1 { 5_000 } else { 0 },
        |_, _| 1_000,
        |press, _| 100_000 - press * 160,
        |press, _| (press % 2) << 31,
    ];
    for (number, fault) in faults.into_iter().enumerate() {
        let mut packets = dial("1224#", 100);
        for (n, packet) in (0..).zip(&mut packets) {
            packet.header.timestamp = fault(n / 7, n % 7);
        }
        assert_eq!(detect(&packets), "1224#", "fault {number}");
        packets.iter_mut().for_each(|packet| packet.ms = START_MS);
        assert_eq!(detect(&packets), "1224#", "fault {number} in a burst");
    }
}

#[test]
fn constant_durations_neither_repeat_nor_lose_digits() {
    for (duration, step) in [(0, 0), (800, 0), (u16::MAX, 0), (160, 160)] {
        let mut packets = dial("1224#", 100);
        for (n, packet) in (0..).zip(&mut packets) {
            packet.event.duration = duration;
            packet.header.timestamp += n % 7 * step;
        }
        assert_eq!(detect(&packets), "1224#", "{duration}");
    }
}

#[test]
fn segmented_long_key_press_is_one_digit() {
    for (segment_samples, lost) in [(65_535, 0), (65_535, 4), (8_000, 0)] {
        let mut packets: Vec<Arrival> = Vec::new();
        let count = u32::div_ceil(segment_samples, 160);
        for (sequence, (segment, n)) in
            (0..).zip((0..3).flat_map(|segment| (1..=count).map(move |n| (segment, n))))
        {
            let header = header(sequence, 77 + segment * segment_samples);
            let duration = (n * 160).min(segment_samples) as u16;
            let packet = Arrival {
                ms: START_MS + u64::from(sequence) * 20,
                header: RtpHeader { marker: sequence == 0, ..header },
                event: EventPayload { digit: digit('0'), end: false, duration },
            };
            packets.extend((n > lost && n + lost <= count).then_some(packet));
        }
        assert_eq!(detect(&packets), "0", "{segment_samples} {lost}");
    }
}

#[test]
fn reordered_packets_do_not_duplicate_digits() {
    for late in 0..7 {
        let mut packets = dial("343", 100);
        let packet = packets.remove(late);
        packets.push(Arrival { ms: START_MS + 700, ..packet });
        assert_eq!(detect(&packets), "343", "{late}");
    }
}

#[test]
fn end_packets_may_overlap_the_next_key_press() {
    for digits in ["12", "11"] {
        let sent = dial(digits, 100);
        let order = [0, 1, 2, 3, 4, 7, 5, 8, 6, 9, 10, 11, 12, 13];
        let renumber = |(sequence, n): (u16, usize)| Arrival {
            header: RtpHeader { sequence, ..sent[n].header },
            ..sent[n]
        };
        assert_eq!(detect(&(0..).zip(order).map(renumber).collect::<Vec<_>>()), digits);
    }
}

#[test]
fn packets_that_were_reordered_before_they_were_numbered_are_one_digit() {
    for at in 1..6 {
        let mut packets = dial("55", 100);
        let (one, other) = (packets[at].event, packets[at + 1].event);
        (packets[at].event, packets[at + 1].event) = (other, one);
        assert_eq!(detect(&packets), "55", "{at}");
    }
}

#[test]
fn sequence_numbers_may_restart_for_each_key_press() {
    let mut packets = dial("1224#", 100);
    (0..7).cycle().zip(&mut packets).for_each(|(n, packet)| packet.header.sequence = n);
    assert_eq!(detect(&packets), "1224#");
}

#[test]
fn ssrc_may_change_at_any_packet() {
    for at in 0..21 {
        let mut packets = dial("552", 100);
        for RtpHeader { ssrc, sequence, timestamp, .. } in
            packets[at..].iter_mut().map(|packet| &mut packet.header)
        {
            (*ssrc, *sequence, *timestamp) = (8, sequence.wrapping_sub(9), *timestamp - 50_000);
        }
        assert_eq!(detect(&packets), "552", "{at}");
    }
}

#[test]
fn replayed_recordings_are_separate_key_presses() {
    let mut packets = Vec::new();
    for (n, key) in (0..).zip(["2", "1", "1", "2"]) {
        let delay = |packet: Arrival| Arrival { ms: packet.ms + n * 500, ..packet };
        packets.extend(dial(key, 100).into_iter().map(delay));
    }
    assert_eq!(detect(&packets), "2112");
}

#[test]
fn packed_events_are_digits_and_padding_is_not() {
    let detect = |payload: &[u8]| {
        let mut receiver = DtmfReceiver::new(0);
        let mut receive = |n| new_digits(receiver.receive_events(START_MS, header(n, 0), payload));
        (0..3).map(&mut receive).collect::<String>()
    };
    assert_eq!(detect(&[1, 0x8a, 2, 0, 2, 0x8a, 2, 0, 11, 0x8a, 2, 0]), "12#");
    assert_eq!(detect(&[1, 0x8a, 2, 0, 0, 0, 0, 0]), "1");
    assert_eq!(detect(&[1, 0x8a, 2, 0, 1, 0x8a, 2, 0]), "1");
}

#[test]
fn flash_and_other_events_are_not_digits() {
    assert_eq!(EventPayload::parse(&[16, 0x8A, 3, 0x20]), None);
    assert_eq!(EventPayload::parse(&[200, 0x8A, 3, 0x20]), None);
    assert_eq!(EventPayload::parse(&[1, 2, 3]), None);
    let star = EventPayload { digit: digit('*'), end: true, duration: 800 };
    assert_eq!(EventPayload::parse(&[10, 0x8A, 3, 0x20]), Some(star));
    assert_eq!(Digit::from_event(15).map(Digit::to_char), Some('D'));
}

#[test]
fn any_packets_in_any_order_never_panic() {
    let mut rng = fastrand::Rng::with_seed(3);
    let mut receiver = DtmfReceiver::new(0);
    let mut digits = 0;
    for now_ms in 0..10_000 {
        let timestamp = [0, 1 << 31, u32::MAX, rng.u32(..)][rng.usize(..4)];
        let header = RtpHeader { marker: rng.bool(), ..header(rng.u16(..40) << 5, timestamp) };
        let payload = [rng.u8(..2), rng.u8(..), rng.u8(..), rng.u8(..)];
        digits += new_digits(receiver.receive_events(now_ms, header, &payload)).len();
    }
    assert!((1..10_000).contains(&digits), "{digits}");
}
