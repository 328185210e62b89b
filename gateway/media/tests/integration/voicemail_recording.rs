//! Tests that a voicemail recording starts only after the greeting has finished playing.

use crate::test_helpers::{TIMEOUT, TestPhone, connect_legs, key, next_event, start, wait_until};
use media::{BEEP, Codec, MediaEvent, g711};
use tokio::sync::mpsc::{Receiver, channel};

/// Waits for the next chunk of recorded audio.
fn next_chunk(chunks: &mut Receiver<Vec<i16>>) -> Vec<i16> {
    let mut next = None;
    wait_until("a chunk of recorded audio", || {
        next = chunks.try_recv().ok();
        next.is_some()
    });
    next.expect("a chunk was received")
}

#[test]
fn only_the_caller_is_recorded_after_the_beep() {
    let (plane, mut events) = start(22_900..=22_909);
    let (mut caller, other) = (TestPhone::new(Codec::Pcma), TestPhone::new(Codec::Pcmu));
    let port = caller.open(&plane, key(1));
    other.open(&plane, key(2));
    connect_legs(&plane, &[key(1), key(2)]);
    caller.send_audio(port, &[1; 160]);
    assert_eq!(other.receive().payload.len(), 160);
    let (to, mut chunks) = channel(8);
    plane.announce(key(1), 1, &[BEEP.to_owned()], true);
    plane.record(key(1), Some(to));
    caller.send_audio(port, &[2; 160]);
    assert_eq!(
        next_event(&mut events),
        MediaEvent::AnnouncementFinished { key: key(1), number: 1, is_incomplete: false }
    );
    assert!(chunks.try_recv().is_err(), "nothing is recorded during the announcement");
    caller.send_audio(port, &[3; 160]);
    assert_eq!(next_chunk(&mut chunks), [g711::decode(Codec::Pcma, 3); 160]);
    // Recording continues with the next packet and stops when the leg is closed.
    caller.send_audio(port, &[4; 160]);
    assert_eq!(next_chunk(&mut chunks), [g711::decode(Codec::Pcma, 4); 160]);
    plane.close(key(1));
    let deadline = std::time::Instant::now() + TIMEOUT;
    while !chunks.is_closed() && std::time::Instant::now() < deadline {
        std::thread::yield_now();
    }
    assert!(chunks.is_closed());
}
