//! A property test: random digits from senders with random faults, over a network that loses,
//! duplicates and reorders packets, are detected exactly once each.

use fastrand::Rng;

use super::*;

/// How a sender chooses RTP timestamps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Timestamps {
    Correct,
    /// Each key press has an earlier timestamp than the previous one.
    StepBack,
    /// Each copy of the end packet has a later timestamp.
    AdvanceAtEnd,
    /// Each packet has a later timestamp.
    AdvanceAlways,
    /// All key presses have the same timestamp.
    Reused,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Markers {
    First,
    Never,
    Always,
}

#[derive(Clone, Copy, Debug)]
struct Sender {
    timestamps: Timestamps,
    markers: Markers,
    start_copies: u32,
    end_copies: u32,
    /// False if the copies of the end packet share one sequence number.
    numbers_copies: bool,
    /// True if audio packets use up sequence numbers during and between key presses.
    sends_audio: bool,
    changes_ssrc: bool,
    /// The delay from the start of a key press to its copy by SIP INFO.
    info_delay_ms: Option<u64>,
}

#[derive(Clone, Copy, Debug)]
struct Network {
    loss_percent: u8,
    jitter_ms: u64,
}

#[derive(Clone, Copy, Debug)]
enum Message {
    Event(Arrival),
    Info(Digit),
}

impl Sender {
    fn random(rng: &mut Rng) -> Sender {
        use Timestamps::{AdvanceAlways, AdvanceAtEnd, Correct, Reused, StepBack};
        let timestamps = [Correct, StepBack, AdvanceAtEnd, AdvanceAlways, Reused][rng.usize(..5)];
        let mut sender = Sender {
            timestamps,
            markers: [Markers::First, Markers::Never, Markers::Always][rng.usize(..3)],
            start_copies: [1, 1, 3][rng.usize(..3)],
            end_copies: [0, 1, 3, 3][rng.usize(..4)],
            numbers_copies: timestamps == AdvanceAtEnd || timestamps == AdvanceAlways || rng.bool(),
            sends_audio: rng.bool(),
            changes_ssrc: rng.u8(..4) == 0,
            info_delay_ms: (rng.u8(..4) == 0).then(|| rng.u64(..700)),
        };
        // Without timestamps, markers and end packets, nothing would delimit a key press.
        if matches!(timestamps, AdvanceAlways | Reused) && sender.markers != Markers::First {
            sender.end_copies = 3;
        }
        sender
    }

    /// Returns the packets of one key press of `frames` times 20 ms, with their send times.
    fn press(self, key: Digit, start_ms: u64, frames: u32, next: &mut RtpHeader) -> Vec<Arrival> {
        let start = match self.timestamps {
            Timestamps::StepBack => next.timestamp.wrapping_sub(start_ms as u32 * 8),
            Timestamps::Reused => next.timestamp,
            _ => next.timestamp.wrapping_add(start_ms as u32 * 8),
        };
        let starts = (0..self.start_copies).map(|_| (1, false));
        let updates = (2..frames + u32::from(self.end_copies == 0)).map(|frame| (frame, false));
        let ends = (0..self.end_copies).map(|copy| (frames + copy, true));
        let packet = |(frame, end): (u32, bool)| {
            let is_copy = frame > frames;
            if self.numbers_copies || !is_copy {
                let audio = u16::from(self.sends_audio && frame > 1);
                next.sequence = next.sequence.wrapping_add(1 + audio);
            }
            let advance = match self.timestamps {
                Timestamps::AdvanceAtEnd => frame.saturating_sub(frames),
                Timestamps::AdvanceAlways => frame - 1,
                _ => 0,
            };
            let marker =
                self.markers == Markers::Always || (self.markers == Markers::First && frame == 1);
            Arrival {
                ms: start_ms + u64::from(frame) * 20,
                header: RtpHeader { marker, timestamp: start.wrapping_add(advance * 160), ..*next },
                event: EventPayload { digit: key, end, duration: (frame.min(frames) * 160) as u16 },
            }
        };
        starts.chain(updates).chain(ends).map(packet).collect()
    }
}

impl Network {
    /// Loses, delays and duplicates the packets of a key press, as far as a receiver can still tell
    /// key presses apart. One packet always arrives, and with one timestamp per key press any one is
    /// enough. Otherwise the packets between two presses of a key must show where the second begins.
    fn carry(self, rng: &mut Rng, sent: &[Arrival], sender: Sender, repeats: bool) -> Vec<Arrival> {
        let survivor = rng.usize(..sent.len());
        let (mut arrived, mut follows_loss) = (Vec::new(), false);
        for (n, packet) in sent.iter().enumerate() {
            let is_spare = match sender.timestamps {
                Timestamps::Correct | Timestamps::StepBack => true,
                Timestamps::AdvanceAtEnd => !(repeats && n == 0),
                Timestamps::AdvanceAlways | Timestamps::Reused => {
                    !(follows_loss || (repeats && (n == 0 || n + 1 == sent.len())))
                }
            };
            let may_be_lost = n != survivor && is_spare;
            follows_loss = may_be_lost && rng.u8(..100) < self.loss_percent;
            for _ in 0..if follows_loss { 0 } else { 1 + u8::from(rng.u8(..10) == 0) } {
                arrived.push(Arrival { ms: packet.ms + rng.u64(..=self.jitter_ms), ..*packet });
            }
        }
        arrived
    }
}

/// Runs one random call. Returns a description of it if the detected digits differ.
fn run_call(seed: u64) -> Result<(), String> {
    let rng = &mut Rng::with_seed(seed);
    let sender = Sender::random(rng);
    let network = Network {
        loss_percent: [0, 5, 20, 60][rng.usize(..4)],
        jitter_ms: [0, 30, 55][rng.usize(..3)],
    };
    let keys = &ALL_DIGITS.as_bytes()[..[2, 16][rng.usize(..2)]];
    let dialled: Vec<char> = (0..12).map(|_| char::from(keys[rng.usize(..keys.len())])).collect();
    let (mut next, mut start_ms) = (header(rng.u16(..), rng.u32(..)), 60_000);
    let mut messages = Vec::new();
    for (n, key) in dialled.iter().enumerate() {
        if sender.changes_ssrc && rng.bool() {
            next = RtpHeader { ssrc: rng.u32(..), ..header(rng.u16(..), rng.u32(..)) };
            // A new stream that follows at once could also continue the previous key press.
            start_ms += 100;
        }
        // Advancing timestamps look like new key presses after a long gap, unless the receiver has
        // seen the fault in a complete key press before.
        let shows_fault = n == 0 && sender.timestamps == Timestamps::AdvanceAlways;
        let frames = [5, 8, 2, 3, rng.u32(2..60)][rng.usize(..if shows_fault { 2 } else { 5 })];
        let network = if shows_fault { Network { loss_percent: 0, ..network } } else { network };
        let sent = sender.press(digit(*key), start_ms, frames, &mut next);
        let repeats = dialled.get(n + 1) == Some(key) || (n > 0 && dialled[n - 1] == *key);
        let arrived = network.carry(rng, &sent, sender, repeats);
        messages.extend(arrived.into_iter().map(|packet| (packet.ms, Message::Event(packet))));
        let info = sender.info_delay_ms.map(|delay_ms| start_ms + delay_ms);
        messages.extend(info.map(|ms| (ms, Message::Info(digit(*key)))));
        // The pause is long enough for the key presses to begin to arrive in order.
        let pause_frames = (40 + network.jitter_ms).div_ceil(20) + [0, 2, 40][rng.usize(..3)];
        start_ms += (u64::from(frames) + pause_frames) * 20;
        let audio = if sender.sends_audio { pause_frames as u16 } else { 0 };
        next.sequence = next.sequence.wrapping_add(audio);
    }
    messages.sort_by_key(|(ms, _)| *ms);
    let mut receiver = DtmfReceiver::new(0);
    let mut receive = |(ms, message): &(u64, Message)| match message {
        Message::Event(packet) => receive_event(&mut receiver, packet),
        Message::Info(key) => new_digits(receiver.receive_info(*ms, *key, 800, true)),
    };
    let detected: String = messages.iter().map(&mut receive).collect();
    let dialled = String::from_iter(dialled);
    match detected == dialled {
        true => Ok(()),
        false => Err(format!("seed {seed}: {dialled} became {detected}; {sender:?} {network:?}")),
    }
}

fn check_calls(seeds: std::ops::Range<u64>) {
    let failures: Vec<String> = seeds.filter_map(|seed| run_call(seed).err()).take(40).collect();
    assert!(failures.is_empty(), "{failures:#?}");
}

#[test]
fn digits_survive_faulty_senders_and_networks() {
    check_calls(0..1_500);
}

#[test]
#[ignore = "takes too long for make test; make nightly runs it"]
fn digits_survive_many_more_faulty_senders_and_networks() {
    check_calls(1_500..50_000);
}
