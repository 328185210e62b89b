//! Tests conference mixing and one-way supervisor monitoring. Each test phone sends a different
//! tone, which must reach exactly the intended call legs.

use std::f64::consts::TAU;

use crate::test_helpers::{
    QUIET_PERIOD, TestPhone, connect_legs, key, legs, next_event, prompt, start, wait_until,
};
use media::{
    AudioSources, Codec, MediaCounter, MediaEvent, MediaLegId, MediaPlane, g711, tone_detection,
};

const LEVEL: f64 = 4_000.0;
/// The number of most recent 20 ms frames (about a third of a second) in which test tones are
/// measured.
const ANALYSED_FRAMES: usize = 16;

/// A test phone that sends a tone with its own packet time and stores the audio that it receives.
struct ToneTestPhone {
    phone: TestPhone,
    port: u16,
    hz: f64,
    packet_samples: u32,
    samples_sent: u32,
    samples_due: u32,
    received: Vec<Vec<i16>>,
}

impl ToneTestPhone {
    fn new(plane: &MediaPlane, leg: u32, codec: Codec, hz: f64, packet_ms: u32) -> ToneTestPhone {
        let phone = TestPhone::new(codec);
        let port = phone.open(plane, key(leg));
        ToneTestPhone {
            phone,
            port,
            hz,
            packet_samples: packet_ms * 8,
            samples_sent: 0,
            samples_due: 0,
            received: Vec::new(),
        }
    }

    /// Sends 20 ms of the tone and decodes the packets that have arrived.
    fn tick(&mut self) {
        self.samples_due += 160;
        while self.samples_due >= self.packet_samples {
            self.samples_due -= self.packet_samples;
            let samples = self.samples_sent..self.samples_sent + self.packet_samples;
            let payload: Vec<u8> = samples
                .map(|n| (LEVEL * (TAU * self.hz * f64::from(n) / 8_000.0).sin()) as i16)
                .map(|sample| g711::encode(self.phone.codec, sample))
                .collect();
            self.samples_sent += self.packet_samples;
            self.phone.send(self.port, self.phone.next, &payload);
            self.phone.next.sequence = self.phone.next.sequence.wrapping_add(1);
            self.phone.next.timestamp = self.phone.next.timestamp.wrapping_add(self.packet_samples);
        }
        while let Some(packet) = self.phone.poll_packet() {
            let payload = packet.payload.iter();
            self.received
                .push(payload.map(|octet| g711::decode(self.phone.codec, *octet)).collect());
        }
    }

    /// Returns whether the most recently received audio contains the test tones in `hz` and none of
    /// the other test tones.
    fn receives_only(&self, hz: &[f64]) -> bool {
        let recent: Vec<i16> =
            self.received[self.received.len().saturating_sub(ANALYSED_FRAMES)..].concat();
        recent.len() == ANALYSED_FRAMES * 160
            && [400.0, 700.0, 1_100.0].iter().all(|tone_hz| {
                let level = tone_detection::amplitude(&recent, *tone_hz);
                if hz.contains(tone_hz) { level > 0.7 * LEVEL } else { level < 0.1 * LEVEL }
            })
    }
}

/// Runs the phones in real time until the condition holds.
fn run_until(
    what: &str,
    phones: &mut [ToneTestPhone],
    condition: impl Fn(&[ToneTestPhone]) -> bool,
) {
    let began = std::time::Instant::now();
    let mut frames = 0;
    wait_until(what, || {
        while frames <= began.elapsed().as_millis() / 20 {
            frames += 1;
            phones.iter_mut().for_each(ToneTestPhone::tick);
        }
        condition(phones)
    });
}

fn keys(legs: &[u32]) -> Vec<MediaLegId> {
    legs.iter().copied().map(key).collect()
}

#[test]
fn conference_mixes_any_g711_variant_and_packet_time() {
    let (plane, mut events) = start(22_300..=22_309);
    let mut phones = [
        ToneTestPhone::new(&plane, 1, Codec::Pcmu, 400.0, 20),
        ToneTestPhone::new(&plane, 2, Codec::Pcma, 700.0, 30),
        ToneTestPhone::new(&plane, 3, Codec::Pcma, 1_100.0, 10),
    ];
    // Two legs are bridged first, and then the third joins.
    connect_legs(&plane, &[key(1), key(2)]);
    run_until("both phones receive each other's audio", &mut phones[..2], |both| {
        !both.iter().any(|one| one.received.is_empty())
    });
    connect_legs(&plane, &keys(&[1, 2, 3]));
    connect_legs(&plane, &keys(&[1, 2, 3]));
    run_until("each phone receives audio from the other two", &mut phones, |all| {
        all[0].receives_only(&[700.0, 1_100.0])
            && all[1].receives_only(&[400.0, 1_100.0])
            && all[2].receives_only(&[400.0, 700.0])
    });
    // DTMF is also detected in a conference.
    let port = phones[2].port;
    phones[2].phone.send_dtmf(port, 5, |_| false);
    assert!(
        matches!(next_event(&mut events), MediaEvent::Digit { key: it, digit: '5', .. } if it == key(3))
    );
    // The first leg hangs up, and the others stay connected.
    plane.close(key(1));
    run_until("the two remaining phones receive each other's audio", &mut phones, |all| {
        all[1].receives_only(&[1_100.0]) && all[2].receives_only(&[700.0])
    });
    // Leg 2 is played an announcement instead of the conference. Afterwards legs 2 and 3 must still
    // receive each other's audio.
    plane.announce(key(2), 1, &["not there".to_owned()], false);
    wait_until("counted", || plane.count(MediaCounter::PromptsMissing) == 1);
    run_until("the chime has ended", &mut phones, |all| {
        all[1].receives_only(&[1_100.0]) && all[2].receives_only(&[700.0])
    });
    plane.set_sources(key(2), &AudioSources::default());
    run_until("audio flows in one direction only", &mut phones, |all| {
        all[2].receives_only(&[700.0]) && all[1].phone.receives_nothing()
    });
    plane.set_sources(key(3), &AudioSources::default());
    for tone_phone in &phones[1..] {
        wait_until("silence", || {
            tone_phone.phone.drain();
            tone_phone.phone.receives_nothing()
        });
    }
}

#[test]
fn conference_sends_a_continuous_stream_to_each_leg() {
    let (plane, _events) = start(22_310..=22_319);
    let mut phones: Vec<TestPhone> = (0..8).map(|_| TestPhone::new(Codec::Pcma)).collect();
    let ports: Vec<u16> =
        phones.iter().zip(1..).map(|(phone, leg)| phone.open(&plane, key(leg))).collect();
    plane.set_sources(key(1), &prompt("music"));
    let mut last = phones[0].receive().header;
    connect_legs(&plane, &keys(&[1, 2, 3, 4, 5, 6, 7, 8]));
    let mut markers = 0;
    for n in 0..60 {
        phones
            .iter_mut()
            .zip(&ports)
            .for_each(|(phone, port)| phone.send_audio(*port, &[0x55; 160]));
        if n == 30 {
            connect_legs(&plane, &keys(&[1, 2, 3]));
            plane.set_sources(key(8), &AudioSources::default());
        }
        let next = phones[0].receive().header;
        assert_eq!((next.ssrc, next.sequence), (last.ssrc, last.sequence.wrapping_add(1)));
        assert!((next.timestamp.wrapping_sub(last.timestamp) as i32) >= 160);
        markers += u32::from(next.marker);
        last = next;
    }
    assert_eq!(markers, 0, "the stream is continuous, so no packet has the marker bit");
    wait_until("the leg without audio sources receives nothing", || {
        phones[7].drain();
        phones[7].receives_nothing()
    });
}

/// Lets a supervisor barge in and leave while the agent talks. Returns whether the customer received
/// exactly the agent's packets, as one talk spurt with contiguous timestamps.
fn barge_is_seamless(plane: &MediaPlane) -> bool {
    let (customer, mut agent) = (TestPhone::new(Codec::Pcma), TestPhone::new(Codec::Pcma));
    customer.open(plane, key(1));
    let port = agent.open(plane, key(2));
    TestPhone::new(Codec::Pcma).open(plane, key(3));
    plane.set_sources(key(1), &legs([key(2)]));
    let began = std::time::Instant::now();
    for n in 0..24 {
        wait_until("the next packet is due", || began.elapsed().as_millis() >= u128::from(n) * 20);
        match n {
            5 => plane.set_sources(key(1), &legs([key(2), key(3)])),
            18 => plane.set_sources(key(1), &legs([key(2)])),
            _ => {}
        }
        agent.send_audio(port, &[n; 160]);
    }
    let received: Vec<_> = std::iter::from_fn(|| customer.try_receive(QUIET_PERIOD)).collect();
    (1..=3).for_each(|leg| plane.close(key(leg)));
    received.iter().map(|packet| packet.payload.clone()).eq((0..24).map(|n| vec![n; 160]))
        && received.windows(2).all(|pair| {
            let (before, after) = (pair[0].header, pair[1].header);
            after.sequence == before.sequence.wrapping_add(1)
                && after.timestamp == before.timestamp.wrapping_add(160)
                && !after.marker
        })
}

#[test]
fn barge_loses_no_audio_and_keeps_timestamps_contiguous() {
    let (plane, _events) = start(22_380..=22_389);
    // On a busy machine, a packet can miss its frame, so the test needs one undisturbed attempt.
    wait_until("a seamless barge", || barge_is_seamless(&plane));
}

#[test]
fn supervisor_monitors_silently_and_then_whispers_to_the_agent() {
    let (plane, _events) = start(22_320..=22_329);
    let mut phones = [
        ToneTestPhone::new(&plane, 1, Codec::Pcma, 400.0, 20),
        ToneTestPhone::new(&plane, 2, Codec::Pcmu, 700.0, 20),
        ToneTestPhone::new(&plane, 3, Codec::Pcma, 1_100.0, 20),
    ];
    let [caller, agent, supervisor] = [1, 2, 3].map(key);
    connect_legs(&plane, &[caller, agent]);
    plane.set_sources(supervisor, &legs([caller, agent]));
    run_until("the supervisor monitors the call", &mut phones, |all| {
        all[0].receives_only(&[700.0])
            && all[1].receives_only(&[400.0])
            && all[2].receives_only(&[400.0, 700.0])
    });
    plane.set_sources(agent, &legs([caller, supervisor]));
    let whisper_start = phones[0].received.len();
    run_until("the supervisor whispers", &mut phones, |all| {
        all[0].receives_only(&[700.0])
            && all[1].receives_only(&[400.0, 1_100.0])
            && all[2].receives_only(&[400.0, 700.0])
    });
    // The caller must not have received any of the supervisor's tone (1,100 Hz) since the whisper
    // began.
    let received = phones[0].received[whisper_start..].concat();
    assert!(tone_detection::amplitude(&received, 1_100.0) < 0.01 * LEVEL);
}
