use super::*;

const LOUD: i16 = 9_000;

fn header(timestamp: u32) -> RtpHeader {
    let timestamp = timestamp.wrapping_sub(1_000);
    RtpHeader { marker: false, payload_type: 0, sequence: 0, timestamp, ssrc: 5 }
}

/// What happened to a stream that was played.
#[derive(Debug, Default)]
struct Playout {
    heard: Vec<i16>,
    late: usize,
    overflows: usize,
    /// The milliseconds of audio that remained after each frame.
    remaining_ms: Vec<usize>,
}

/// Plays a stream of a constant level. `delay_ms` returns the network's delay for the packet that
/// starts at a time, or `None` if it is not sent.
fn play(
    (seconds, packet_ms, level): (usize, usize, i16),
    mut delay_ms: impl FnMut(usize) -> Option<usize>,
) -> Playout {
    let sent = (0..2_000 * seconds).step_by(packet_ms);
    let mut packets: VecDeque<_> = sent.filter_map(|ms| Some((ms + delay_ms(ms)?, ms))).collect();
    let (mut jitter, mut playout) = (JitterBuffer::default(), Playout::default());
    for now_ms in (0..1_000 * seconds).step_by(20) {
        while let Some((_, ms)) = packets.front().copied().filter(|packet| packet.0 <= now_ms) {
            packets.pop_front();
            let result = jitter.insert(header(8 * ms as u32), &vec![level; 8 * packet_ms]);
            playout.late += usize::from(result == JitterInsertResult::Late);
            playout.overflows += usize::from(result == JitterInsertResult::Overflowed);
        }
        playout.heard.extend(jitter.next_frame());
        playout.remaining_ms.push(jitter.samples.len() / 8);
    }
    playout
}

#[test]
fn clean_line_has_no_hole_and_a_short_delay_with_any_packet_time() {
    for packet_ms in [10, 20, 30, 40, 60, 100, 200] {
        let playout = play((20, packet_ms, LOUD), |_| Some(0));
        let delay = playout.heard.iter().position(|sample| *sample != 0).expect("it is audible");
        assert!(delay <= 30 * 8, "{packet_ms} ms: {delay}");
        assert!(playout.heard[delay..].iter().all(|sample| *sample == LOUD), "{packet_ms} ms");
    }
}

#[test]
fn delay_grows_once_to_what_jitter_or_stalls_need() {
    for seed in 0..50 {
        let (mut rng, jitter_ms) = (fastrand::Rng::with_seed(seed), 20 * (1 + seed as usize % 5));
        let playout = play((60, 20, 0), |_| Some(rng.usize(..=jitter_ms)));
        assert!(playout.late <= jitter_ms / 20 && playout.overflows == 0, "seed {seed}");
        assert!(playout.remaining_ms.iter().all(|ms| *ms <= jitter_ms + 40), "seed {seed}");
    }

    let playout = play((60, 20, 0), |ms| Some(150_usize.saturating_sub((ms + 500) % 1_500)));
    assert_eq!((playout.late, playout.overflows), (1, 0));
}

#[test]
fn delay_shrinks_again_with_and_without_pauses() {
    for (level, seconds) in [(0, 12), (LOUD, 25)] {
        let stall = |ms: usize| Some(if ms < 1_000 { 0 } else { 2_000_usize.saturating_sub(ms) });
        let playout = play((seconds, 20, level), stall);
        assert!(playout.overflows > 0);
        assert!(playout.remaining_ms.last() <= Some(&25), "{level}: {:?}", playout.remaining_ms);
    }
}

#[test]
fn suppressed_silence_keeps_the_delay_and_is_not_late() {
    // The first talk spurt has a stall. Each of the others has a shorter one.
    let stall_ms = |ms: usize| if ms < 4_000 { 140_usize } else { 100 };
    let delay_ms = |ms| match ms % 4_000 {
        ..1_000 => Some(0),
        at @ ..2_000 => Some(stall_ms(ms).saturating_sub(at - 1_000)),
        _ => None,
    };
    let playout = play((40, 20, LOUD), delay_ms);
    assert_eq!((playout.late, playout.overflows), (1, 0));
    assert!(playout.heard[8 * 38_500..].iter().all(|sample| *sample == 0));
}

#[test]
fn sender_with_a_wrong_clock_needs_no_more_delay() {
    let fast = play((120, 20, 0), |ms| Some(1_000 - ms / 1_000));
    let slow = play((120, 20, 0), |ms| Some(ms / 1_000));
    for playout in [fast, slow] {
        assert!(playout.remaining_ms.iter().all(|ms| *ms <= 45) && playout.late <= 6);
    }
}

#[test]
fn any_packets_never_panic_or_exceed_the_limit() {
    let (mut rng, mut jitter, mut next) =
        (fastrand::Rng::with_seed(11), JitterBuffer::default(), 0u32);
    for _ in 0..50_000 {
        let near = next.wrapping_add(rng.u32(..400)).wrapping_sub(200);
        let timestamp = if rng.u8(..10) == 0 { rng.u32(..) } else { near };
        let samples: Vec<i16> = (0..rng.usize(..400)).map(|_| rng.i16(..)).collect();
        jitter.insert(RtpHeader { ssrc: rng.u32(..20) / 19, ..header(timestamp) }, &samples);
        next = timestamp.wrapping_add(samples.len() as u32);
        assert!(jitter.samples.len() <= BUFFERED_SAMPLES_MAX);
        jitter.next_frame();
    }
}
