//! Keys card numbers over bad lines, and checks that the judges read them from what the phone sent, but
//! not from the finished recording.

use api_types::v1::RecordingEvent;

use super::dtmf::digit;
use super::dtmf_judges::{KEYPAD, multimon_ng, run_filter, short_window, transcode};
use super::*;
use crate::WavDecoder;

const DIGITS: usize = 16;
const KEY_INTERVAL_MS: i64 = 300;
const DURATION_MS: i64 = 5_400;

/// How the digits reach the gateway.
#[derive(Clone, Copy, Debug)]
struct Line {
    /// The length of each key press.
    tone_ms: i64,
    /// If set, the audio has only this much of the start and of the end of each tone.
    bleed_ms: Option<[i64; 2]>,
    /// Whether the gateway also gets RFC 4733 events.
    has_events: bool,
    /// How far white noise is below the two tones together.
    noise_db: f64,
    /// A format of SoX, and its level.
    codec: Option<(&'static str, u8)>,
}

const CLEAN: Line =
    Line { tone_ms: 100, bleed_ms: None, has_events: false, noise_db: 50.0, codec: None };

/// A card number as a phone sends it.
struct Keying {
    presses: Vec<(char, Period)>,
    /// The audio at 8 kHz.
    audio: Vec<i16>,
}

/// How many digits multimon-ng and the short-window detector have read correctly.
type Score = [usize; 2];

impl Keying {
    fn new(line: Line, seed: u64) -> Keying {
        let mut rng = Rng::with_seed(seed);
        let amplitude = 1_000.0 + 5_000.0 * rng.f64();
        let press = |index: usize| {
            let start = 300 + index as i64 * KEY_INTERVAL_MS + rng.i64(0..40);
            (rng.digit(10), start..start + line.tone_ms)
        };
        let presses: Vec<_> = (0..DIGITS).map(press).collect();

        // The column tone has 1.2 times the amplitude of the row tone.
        let noise = amplitude * f64::sqrt(1.22) * 10_f64.powf(-line.noise_db / 20.0);
        let is_audible = |ms: i64, press: &Period| {
            let [first, last] = line.bleed_ms.unwrap_or([line.tone_ms, 0]);
            press.contains(&ms) && (ms < press.start + first || ms >= press.end - last)
        };
        let sample = |index: i64| {
            let press = presses.iter().find(|(_, period)| is_audible(index / 8, period));
            let key = press.and_then(|(key, _)| KEYPAD.find(*key));
            let tone = key.map_or(0.0, |key| digit(key, amplitude, index as f64 / 8.0));
            let gaussian = (0..12).map(|_| rng.f64()).sum::<f64>() - 6.0;
            (tone + noise * gaussian) as i16
        };
        let mut audio: Vec<i16> = (0..DURATION_MS * 8).map(sample).collect();
        if let Some((format, level)) = line.codec {
            audio = transcode(&audio, format, level);
        }
        Keying { presses, audio }
    }

    fn packets(&self) -> Vec<SentPacket> {
        let signal = |ms: f64| self.audio.get((ms * 8.0).round() as usize).copied().unwrap_or(0);
        Phone::new(CUSTOMER, Codec::Pcmu).send(0..DURATION_MS, |ms| signal(ms).into())
    }

    /// Returns what a gateway reports about RFC 4733 events. They begin where the bleed ends, and no
    /// audio is sent until the tone returns. `arrival_ms` gives the arrival of what was sent at a time.
    fn events(
        &self,
        line: Line,
        packets: &mut Vec<SentPacket>,
        arrival_ms: impl Fn(i64) -> i64,
    ) -> Vec<RecordingEvent> {
        let [first_ms, last_ms] = line.bleed_ms.unwrap_or_default();
        let (ssrc, first_timestamp) = (packets[0].ssrc, packets[0].timestamp);
        let event = |(_, press): &(char, Period)| {
            let period = press.start + first_ms..press.end - last_ms;
            packets.retain(|it| it.sent_ms < period.start || it.sent_ms + 20 > period.end);
            RecordingEvent {
                kind: RecordingEventKind::TelephoneEvent.into(),
                channel: CUSTOMER.0.into(),
                leg: CUSTOMER.1,
                from_ms: ORIGIN.unix_ms(arrival_ms(period.end) - (period.end - period.start)),
                until_ms: ORIGIN.unix_ms(arrival_ms(period.end)),
                ssrc,
                rtp_timestamp: first_timestamp.wrapping_add(period.start as u32 * 8),
            }
        };
        self.presses.iter().map(event).collect()
    }

    /// Returns the customer's channel of the finished file at 8 kHz.
    fn record(&self, line: Line) -> Vec<i16> {
        let mut packets = self.packets();
        let events = line.has_events.then(|| self.events(line, &mut packets, |ms| ms));
        download(&packets, events.unwrap_or_default())
    }

    fn score(&self, audio: &[i16]) -> Score {
        let is_read = |(key, press): &&(char, Period)| {
            short_window(audio, press.start - 60..press.end + 60) == Some(*key)
        };
        // multimon-ng gives no times, so each key counts if its digit is anywhere in the output.
        let mut output: Vec<char> = multimon_ng(audio).chars().collect();
        let is_in_output = |(key, _): &&(char, Period)| {
            output.iter().position(|read| read == key).map(|index| output.remove(index)).is_some()
        };
        [
            self.presses.iter().filter(is_in_output).count(),
            self.presses.iter().filter(is_read).count(),
        ]
    }
}

fn download(packets: &[SentPacket], events: Vec<RecordingEvent>) -> Vec<i16> {
    let mut chunks = capture(1, 0..DURATION_MS, packets);
    for event in events {
        let index = chunks.iter().rposition(|(name, _)| name.from_ms <= event.until_ms);
        chunks[index.expect("the event is in the call")].1.events.push(event);
    }
    let (_, ogg) = assemble(assembler(DURATION_MS, Vec::new()), chunks);

    let (mut decoder, mut wav) = (WavDecoder::new(DURATION_MS as u64), Vec::new());
    decoder.push(&ogg, &mut wav).expect("the file is valid");
    decoder.finish(&mut wav).expect("the file is complete");
    let frames = wav[wav.len() - ms_to_samples(DURATION_MS) as usize * 4..].as_chunks::<4>().0;
    let left: Vec<i16> = frames.iter().map(|it| i16::from_le_bytes([it[0], it[1]])).collect();
    run_filter("sox -V1 -D -t s16 -r 16000 -c 1 - -t s16 -r 8000 -", &left)
}

/// Returns the lines, each with the percentages of the digits that the two judges must read from the
/// unprocessed audio. multimon-ng needs about 20 ms of a tone.
fn lines() -> Vec<(Line, Score)> {
    let mut lines = vec![(CLEAN, [90, 100])];
    for (bleed_ms, multimon_min) in [(10, 0), (15, 0), (20, 50)] {
        for bleed_ms in [[bleed_ms, 0], [0, bleed_ms]] {
            let line = Line { bleed_ms: Some(bleed_ms), ..CLEAN };
            lines.push((line, [multimon_min, 90]));
            lines.push((Line { has_events: true, ..line }, [multimon_min, 90]));
            lines.push((Line { has_events: true, noise_db: 6.0, ..line }, [0, 80]));
        }
    }
    for tone_ms in [40, 100] {
        let line = Line { tone_ms, ..CLEAN };
        lines.extend([6.0, 10.0].map(|noise_db| (Line { noise_db, ..line }, [80, 90])));
        for codec in [("gsm", 0), ("amr-nb", 7), ("amr-nb", 4), ("amr-nb", 0)] {
            lines.push((Line { codec: Some(codec), ..line }, [25, 75]));
        }
    }
    lines.push((Line { noise_db: 10.0, codec: Some(("amr-nb", 4)), ..CLEAN }, [50, 80]));
    lines
}

fn check_lines(lines: impl Iterator<Item = (Line, Score)>, cards: u64) {
    let mut failures = Vec::new();
    for (index, (line, percent_min)) in (0..).zip(lines) {
        let (mut sent, mut recorded) = ([0; 2], [0; 2]);
        for card in 0..cards {
            let keying = Keying::new(line, index * cards + card);
            let scores = [keying.score(&keying.audio), keying.score(&keying.record(line))];
            for judge in 0..2 {
                sent[judge] += scores[0][judge];
                recorded[judge] += scores[1][judge];
            }
        }
        let keyed = DIGITS * cards as usize;
        eprintln!("{line:?}: of {keyed} digits, {sent:?} were readable and {recorded:?} still are");
        let was_readable = (0..2).all(|judge| sent[judge] * 100 >= percent_min[judge] * keyed);
        if !was_readable || recorded != [0, 0] {
            failures.push(line);
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
}

#[test]
fn no_digit_of_a_card_can_be_read() {
    let bleed = Line { bleed_ms: Some([10, 10]), ..CLEAN };
    let lines = [
        (Line { bleed_ms: Some([20, 0]), ..CLEAN }, [50, 90]),
        (bleed, [0, 90]),
        (Line { has_events: true, noise_db: 6.0, ..bleed }, [0, 80]),
        (Line { noise_db: 6.0, ..CLEAN }, [80, 90]),
        (Line { codec: Some(("gsm", 0)), ..CLEAN }, [80, 90]),
        (Line { codec: Some(("amr-nb", 4)), ..CLEAN }, [50, 90]),
    ];
    check_lines(lines.into_iter(), 1);
}

#[test]
#[ignore = "keys ten cards over each of many lines; make nightly runs it"]
fn no_bleed_of_many_cards_can_be_read() {
    check_lines(lines().into_iter().filter(|(line, _)| line.bleed_ms.is_some()), 10);
}

#[test]
#[ignore = "keys ten cards over each of many lines; make nightly runs it"]
fn no_tone_of_many_cards_can_be_read() {
    check_lines(lines().into_iter().filter(|(line, _)| line.bleed_ms.is_none()), 10);
}

/// The network holds up the packets of one second, and delivers them together. The assembly undoes this
/// for the audio, so only their timestamps connect the events with their bleed.
#[test]
fn bleed_is_silenced_after_a_stall_of_the_network() {
    let line = Line { bleed_ms: Some([10, 10]), has_events: true, noise_db: 3.0, ..CLEAN };
    let mut keying = Keying::new(line, 1);
    let arrival_ms = |sent_ms| if (2_000..3_000).contains(&sent_ms) { 3_000 } else { sent_ms };
    keying.presses.retain(|(_, press)| (2_050..2_700).contains(&press.start));
    let mut packets = keying.packets();
    // This sender continues its audio during the events, so that the playout clock sees no break.
    let events = keying.events(line, &mut packets.clone(), arrival_ms);
    packets.iter_mut().for_each(|packet| packet.arrival_ms = arrival_ms(packet.sent_ms));

    let audio = download(&packets, events);
    assert_eq!(keying.presses.len(), 2);
    for (_, press) in &keying.presses {
        let around = &audio[(press.start - 20) as usize * 8..(press.end + 20) as usize * 8];
        assert!(peak(around) < 100, "{press:?}");
    }
}

#[test]
fn key_press_silences_only_its_own_leg_and_its_own_moment() {
    let packets =
        [CUSTOMER, AGENT].map(|leg| Phone::new(leg, Codec::Pcmu).send(0..2_000, steady_tone));
    let mut assembler = assembler(2_000, Vec::new());
    let mut chunks = capture(1, 0..2_000, &packets.concat());
    let (name, chunk) = &mut chunks[0];
    chunk.events.push(RecordingEvent {
        kind: RecordingEventKind::InfoDigit.into(),
        channel: CUSTOMER.0.into(),
        leg: CUSTOMER.1,
        from_ms: ORIGIN.unix_ms(1_000),
        until_ms: ORIGIN.unix_ms(1_100),
        ..RecordingEvent::default()
    });
    assert_eq!(assembler.push_chunk(name, chunk, &mut Vec::new()), Ok(()));

    let frames: Vec<_> = std::iter::from_fn(|| assembler.mixer.next_frame(i64::MAX)).collect();
    let [left, right] = [0, 1].map(|side| {
        let (mut upsampler, mut audio) = (Upsampler::default(), Vec::new());
        frames.iter().for_each(|it| upsampler.upsample(it[side].samples(), &mut audio));
        audio
    });
    assert_near(&loud_periods(&left, 5), &[0..920, 1_180..2_000], 5, "the customer");
    assert_near(&loud_periods(&right, 5), std::slice::from_ref(&(0..2_000)), 5, "the agent");
}
