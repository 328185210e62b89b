//! Tests of key presses that arrive in more than one way.

use super::*;

/// Sends a whole key press as RFC 4733 (`r`), by SIP INFO (`i`) or as tones (`t`) at each time, and
/// returns the detected digits.
fn detect(steps: &[(u64, char, char)]) -> String {
    let mut receiver = DtmfReceiver::new(0);
    let mut digits = String::new();
    for (n, &(ms, transport, key)) in (0u16..).zip(steps) {
        let header = RtpHeader { marker: true, ..header(n * 10, u32::from(n) * 8_000) };
        let event = EventPayload { digit: digit(key), end: true, duration: 480 };
        digits += &match transport {
            'r' => receive_event(&mut receiver, &Arrival { ms, header, event }),
            'i' => new_digits(receiver.receive_info(ms, digit(key), 480, true)),
            _ => new_digits(receiver.receive_audio(ms, header, &tone(key)).0),
        };
    }
    digits
}

fn tone(key: char) -> Vec<i16> {
    tones(key, 480, [0.0; 2], [-10.0; 2], 0.0).into_iter().map(|sample| sample as i16).collect()
}

#[test]
fn copies_count_once_in_any_order() {
    for transports in ["ri", "ir", "rt", "tr", "it", "ti", "rit", "tir"] {
        // With the longer delay, a copy arrives after the next key presses.
        for delay_ms in [0, 350] {
            let mut steps = Vec::new();
            for (ms, key) in (0..).step_by(150).zip("1224#".chars()) {
                let copies = (0..).zip(transports.chars());
                steps.extend(copies.map(|(n, transport)| (ms + n * delay_ms, transport, key)));
            }
            steps.sort_by_key(|(ms, ..)| *ms);
            assert_eq!(detect(&steps), "1224#", "{transports} {delay_ms}");
        }
    }
}

#[test]
fn lost_copy_loses_no_key_press() {
    assert_eq!(detect(&[(0, 'i', '2'), (200, 'r', '2'), (300, 'i', '2')]), "22");
    assert_eq!(detect(&[(0, 'r', '2'), (100, 'i', '2'), (300, 'i', '2')]), "22");
}

#[test]
fn later_key_press_in_another_way_is_no_copy() {
    assert_eq!(detect(&[(0, 'r', '2'), (1_000, 'i', '2'), (1_010, 'r', '3')]), "223");
}

#[test]
fn info_copy_may_follow_a_held_key() {
    let mut receiver = DtmfReceiver::new(0);
    let mut digits = String::new();
    for n in 1..=250 {
        let event = EventPayload { digit: digit('5'), end: n == 250, duration: n * 160 };
        let packet = Arrival { ms: u64::from(n) * 20, header: header(n, 0), event };
        digits += &receive_event(&mut receiver, &packet);
    }
    digits += &new_digits(receiver.receive_info(5_050, digit('5'), 40_000, true));
    assert_eq!(digits, "5");
}

#[test]
fn info_updates_continue_a_key_press() {
    let detect = |requests: &[(u64, u32, bool)]| {
        let mut receiver = DtmfReceiver::new(0);
        let mut receive = |&(ms, samples, has_ended): &(u64, u32, bool)| {
            new_digits(receiver.receive_info(ms, digit('5'), samples, has_ended))
        };
        requests.iter().map(&mut receive).collect::<String>()
    };
    assert_eq!(detect(&[(0, 400, false), (50, 800, false), (90, 1_100, true)]), "5");
    assert_eq!(detect(&[(0, 0, false), (90, 720, true), (200, 0, false), (290, 720, true)]), "55");
    assert_eq!(detect(&[(0, 800, false), (200, 800, false), (400, 960, false)]), "555");
    assert_eq!(detect(&[(0, 800, true), (0, 800, true)]), "55");
}

#[test]
fn tones_are_classified_as_originals_or_copies() {
    let mut receiver = DtmfReceiver::new(0);
    receiver.receive_info(0, digit('5'), 800, true);
    for (n, expected) in [(0, InbandTone::Copy), (1, InbandTone::Original)] {
        for (part, samples) in (0..).zip(tone('5').chunks(160)) {
            let header = header(n * 3 + part, u32::from(n) * 8_000 + u32::from(part) * 160);
            assert_eq!(receiver.receive_audio(100, header, samples).1, Some(expected), "{part}");
        }
    }
}

#[test]
fn echo_of_a_sent_tone_is_no_key_press() {
    for (ms, key, expected) in [(1_100, '5', ""), (1_100, '6', "6"), (1_300, '5', "5")] {
        let mut receiver = DtmfReceiver::new(0);
        receiver.expect_echo(1_000, digit('5'));
        assert_eq!(new_digits(receiver.receive_audio(ms, header(0, 0), &tone(key)).0), expected);
    }
}
