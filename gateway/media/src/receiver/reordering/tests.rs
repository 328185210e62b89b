use super::*;

/// Both the sequence numbers and the timestamps wrap around early.
fn header(number: u32) -> RtpHeader {
    let (sequence, timestamp) = ((number as u16).wrapping_sub(3), (160 * number).wrapping_sub(700));
    RtpHeader { marker: false, payload_type: 0, sequence, timestamp, ssrc: 7 }
}

fn push(buffer: &mut ReorderBuffer, now_ms: u64, header: RtpHeader) -> bool {
    buffer.push(now_ms, AudioPacket { header, codec: Codec::Pcmu, payload: vec![1], tone: None })
}

/// Returns the numbers of the packets that are ready. Those of lost packets are negative.
fn ready(buffer: &mut ReorderBuffer, now_ms: u64) -> Vec<i32> {
    let number = |audio: OrderedAudio| {
        let number = audio.packet.header.timestamp.wrapping_add(700) as i32 / 160;
        if audio.lost_ms.is_some() { -number } else { number }
    };
    std::iter::from_fn(|| buffer.pop(now_ms)).map(number).collect()
}

fn receive(buffer: &mut ReorderBuffer, numbers: impl IntoIterator<Item = u32>) -> Vec<i32> {
    let arrive = |number| {
        push(buffer, 0, header(number));
        ready(buffer, 0)
    };
    numbers.into_iter().flat_map(arrive).collect()
}

#[test]
fn packets_are_put_in_order_and_duplicates_are_dropped() {
    let received = receive(&mut ReorderBuffer::default(), [1, 3, 2, 2, 6, 5, 5, 4, 1, 7]);
    assert_eq!(received, [1, 2, 3, 4, 5, 6, 7]);
}

#[test]
fn lost_packets_are_replaced_unless_the_hole_is_long() {
    let mut buffer = ReorderBuffer::default();
    assert_eq!(receive(&mut buffer, [1, 2, 5, 6, 7]), [1, 2, -3, -4, 5, 6, 7]);
    assert_eq!(receive(&mut buffer, [30, 31, 32]), [30, 31, 32]);
}

#[test]
fn wait_ends_although_no_packet_follows() {
    let mut buffer = ReorderBuffer::default();
    assert_eq!(receive(&mut buffer, [1, 2, 4]), [1, 2]);
    assert_eq!(ready(&mut buffer, WAIT_MS_MAX - 1), [0; 0]);
    assert_eq!(ready(&mut buffer, WAIT_MS_MAX), [-3, 4]);
}

#[test]
fn wait_follows_the_reordering_of_the_network() {
    let mut buffer = ReorderBuffer::default();
    assert_eq!(receive(&mut buffer, [1, 2, 4, 5, 6, 7, 3]), [1, 2, -3, 4, 5, 6, 7]);
    assert_eq!(receive(&mut buffer, [9, 10, 11, 12, 8]), [8, 9, 10, 11, 12]);

    receive(&mut buffer, 13..3_000);
    assert_eq!(receive(&mut buffer, [3_001]), [-3_000, 3_001]);
}

#[test]
fn telephone_events_and_masked_audio_are_neither_awaited_nor_replaced() {
    let mut buffer = ReorderBuffer::default();
    receive(&mut buffer, [1, 2]);
    [4, 3].into_iter().for_each(|number| buffer.push_other(0, header(number)));
    assert_eq!(receive(&mut buffer, [5]), [5]);

    buffer.push_other(0, header(6));
    assert_eq!(receive(&mut buffer, [8, 9, 10]), [8, 9, 10]);
}

#[test]
fn restarted_stream_loses_no_audio() {
    let jumps = [0, -160, -8_000, -800_000, i32::MIN, 8_000, 80_000_000].map(|it| (0, it));
    let restarts = [-20, -1_000, 1_000, i16::MIN, i16::MAX]
        .into_iter()
        .flat_map(|sequences| [0, -800_000, 80_000_000].map(|it| (sequences, it)));
    for (sequences, timestamps) in jumps.into_iter().chain(restarts) {
        let (mut buffer, mut count) = (ReorderBuffer::default(), 0);
        for number in 1..=100 {
            let mut header = header(number);
            if number > 50 {
                header.sequence = header.sequence.wrapping_add_signed(sequences);
                header.timestamp = header.timestamp.wrapping_add_signed(timestamps);
            }
            assert!(push(&mut buffer, 0, header));
            count += ready(&mut buffer, 0).len();
        }
        assert_eq!(count, 100, "{sequences} packets and {timestamps} samples");
    }
}

#[test]
fn any_packets_are_held_briefly_and_cause_bounded_work() {
    let (mut rng, mut buffer) = (fastrand::Rng::with_seed(5), ReorderBuffer::default());
    for number in 20..100_000 {
        let mut header = header(number - rng.u32(..10));
        match rng.u8(..40) {
            0 => header.sequence = rng.u16(..),
            1 => header.timestamp = rng.u32(..),
            2 => header.ssrc = rng.u32(..),
            _ => {}
        }
        match rng.u8(..10) {
            0 => buffer.push_other(0, header),
            _ => drop(push(&mut buffer, 0, header)),
        }
        assert!(ready(&mut buffer, 0).len() < 100);
        assert!(buffer.stream.iter().all(|stream| stream.held.len() <= DEPTH_MAX.into()));
    }
}
