//! Tests of the key presses that are sent to a remote party.

use super::*;

fn press(id: u32, key: char, ms: u32, has_ended: bool) -> KeyPress {
    KeyPress { id, digit: digit(key), is_new: true, samples: ms * 8, has_ended }
}

/// Sends all queued key presses and returns their durations in milliseconds.
fn durations(sender: &mut DtmfSender) -> Vec<u32> {
    let frames = std::iter::from_fn(|| sender.next_frame()).take(10_000);
    frames.filter(|frame| frame.ends_key_press()).map(|frame| frame.samples / 8).collect()
}

#[test]
fn burst_of_digits_becomes_separate_tones_and_events() {
    let (mut sender, digits) = (DtmfSender::default(), format!("{ALL_DIGITS}DD"));
    assert!((0..).zip(digits.chars()).all(|(id, key)| sender.push(press(id, key, 0, true))));
    let frames: Vec<DtmfFrame> = std::iter::from_fn(|| sender.next_frame()).take(999).collect();
    assert!(sender.is_finished());
    let audio: Vec<f64> = frames.iter().flat_map(|frame| frame.audio()).map(f64::from).collect();
    assert_eq!(detect_tones(&packets_of(&audio, Codec::Pcma, 160)), digits);
    let events = frames[..7].iter().filter_map(|frame| frame.event());
    assert_eq!(
        events.map(|event| (event.duration, event.end)).collect::<Vec<_>>(),
        [(160, false), (320, false), (480, false), (640, true), (640, true), (640, true)]
    );
}

#[test]
fn duration_follows_the_original_within_limits() {
    let mut sender = DtmfSender::default();
    for (id, ms) in (0..).zip([40, 160, 60_000, 60_000]) {
        sender.push(press(id, '1', ms, true));
    }
    assert_eq!(durations(&mut sender), [80, 160, 240, 2_000]);
    // A key press whose end packets are lost stops after 200 ms without news.
    sender.push(press(4, '1', 20, false));
    assert_eq!(durations(&mut sender), [220]);
}

#[test]
fn held_key_is_sent_until_it_is_released() {
    for (held_ms, sent_ms) in [(3_000, 3_000), (20_000, 8_000)] {
        let mut sender = DtmfSender::default();
        let mut ends = Vec::new();
        for ms in (20..=held_ms).step_by(20) {
            sender.push(KeyPress { is_new: ms == 20, ..press(1, '#', ms, ms == held_ms) });
            ends.extend(sender.next_frame().filter(|frame| frame.ends_key_press()));
        }
        assert_eq!(ends.iter().map(|frame| frame.samples / 8).collect::<Vec<_>>(), [sent_ms]);
    }
}

#[test]
fn full_queue_holds_32_key_presses_and_shortens_them() {
    let mut sender = DtmfSender::default();
    assert_eq!((0..100).filter(|id| sender.push(press(*id, '1', 900, true))).count(), 32);
    assert_eq!(durations(&mut sender), [&[80; 28][..], &[240, 240, 240, 900]].concat());
}
