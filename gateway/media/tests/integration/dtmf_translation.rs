//! Tests that each key press reaches a bridged leg once, in the form that its phone expects.

use std::f64::consts::TAU;

use media::rtp::RtpHeader;
use media::{
    AudioSources, Codec, DtmfMode, InfoDigit, MediaCounter, MediaEvent, MediaEventReceiver,
    MediaPlane, RtpEndpoint, g711, tone_detection,
};

use crate::test_helpers::{
    CapturedRtpPacket, DTMF, TestPhone, connect_legs, key, next_event, start, wait_until,
};

/// The digits that the tests use, with their event codes and frequencies.
const KEYS: [(char, u8, [f64; 2]); 2] = [('1', 1, [697.0, 1_209.0]), ('#', 11, [941.0, 1_477.0])];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Transport {
    Events,
    Info,
    Tones,
}

/// Whether a phone has negotiated telephone-event, and the DTMF mode of its leg.
type DtmfSettings = (bool, DtmfMode);

/// Two bridged phones, of which `sender` presses keys.
struct Bridge {
    plane: MediaPlane,
    events: MediaEventReceiver,
    sender: TestPhone,
    port: u16,
    receiver: TestPhone,
    /// The number of times that the test has waited for audio.
    waits: u8,
}

impl Bridge {
    fn new(first_port: u16, sending: DtmfSettings, receiving: DtmfSettings) -> Bridge {
        let (plane, events) = start(first_port..=first_port + 9);
        let (sender, receiver) = (TestPhone::new(Codec::Pcmu), TestPhone::new(Codec::Pcma));
        let open = |leg, phone: &TestPhone, (has_events, dtmf_mode): DtmfSettings| {
            let port = plane.open(key(leg)).expect("an RTP port is free");
            let dtmf_payload = has_events.then_some(DTMF);
            plane.connect(key(leg), RtpEndpoint { dtmf_payload, dtmf_mode, ..phone.remote() });
            port
        };
        let port = open(1, &sender, sending);
        open(2, &receiver, receiving);
        connect_legs(&plane, &[key(1), key(2)]);
        let mut bridge = Bridge { plane, events, sender, port, receiver, waits: 0 };
        bridge.wait_for_audio();
        bridge
    }

    /// Presses a key for 120 ms.
    fn press(&mut self, digit: char, transport: Transport) {
        let (_, event, hz) = KEYS.into_iter().find(|it| it.0 == digit).expect("the key is listed");
        match transport {
            Transport::Events => self.sender.send_dtmf(self.port, event, |_| false),
            Transport::Info => {
                let info = InfoDigit { digit, duration_ms: 120, has_ended: true };
                self.plane.receive_info_digit(key(1), info);
            }
            Transport::Tones => {
                let sample = |n: u32| {
                    let waves = hz.map(|hz| (TAU * hz * f64::from(n) / 8_000.0).sin());
                    g711::encode(Codec::Pcmu, (6_000.0 * (waves[0] + waves[1])) as i16)
                };
                let mut audio: Vec<u8> = (0..960).map(sample).collect();
                audio.resize(1_440, g711::silence(Codec::Pcmu));
                audio.chunks(160).for_each(|packet| self.sender.send_audio(self.port, packet));
            }
        }
    }

    /// Sends recognisable audio until it is relayed, and returns all packets that arrive until then.
    fn wait_for_audio(&mut self) -> Vec<CapturedRtpPacket> {
        self.waits += 1;
        let octet = self.waits * 8;
        let expected = [g711::convert(Codec::Pcmu, Codec::Pcma, octet); 160];
        let mut received: Vec<CapturedRtpPacket> = Vec::new();
        wait_until("the audio is relayed", || {
            self.sender.send_audio(self.port, &[octet; 160]);
            received.extend(std::iter::from_fn(|| self.receiver.poll_packet()));
            received.last().is_some_and(|packet| packet.payload == expected)
        });
        received
    }
}

/// Returns the key presses in RFC 4733 packets, as a receiver that trusts timestamps sees them.
fn event_digits(packets: &[CapturedRtpPacket]) -> Vec<(char, Transport)> {
    let events: Vec<_> = packets.iter().filter(|it| it.header.payload_type == DTMF).collect();
    let digit = |press: &[&CapturedRtpPacket]| {
        assert_eq!(press.iter().filter(|packet| packet.header.marker).count(), 1);
        assert_eq!(press.iter().filter(|packet| packet.payload[1] & 0x80 != 0).count(), 3);
        let known = KEYS.iter().find(|it| it.1 == press[0].payload[0]).expect("the key is listed");
        (known.0, Transport::Events)
    };
    events
        .chunk_by(|one, other| one.header.timestamp == other.header.timestamp)
        .map(digit)
        .collect()
}

/// Returns the key presses in audio packets, however short they are.
fn tone_digits(packets: &[CapturedRtpPacket]) -> Vec<(char, Transport)> {
    let digit = |packet: &CapturedRtpPacket| {
        let samples: Vec<i16> =
            packet.payload.iter().map(|octet| g711::decode(Codec::Pcma, *octet)).collect();
        let is_loud = |hz: &f64| tone_detection::amplitude(&samples, *hz) > 4_000.0;
        KEYS.iter().find(|it| it.2.iter().all(is_loud)).map(|it| (it.0, Transport::Tones))
    };
    let mut digits: Vec<_> =
        packets.iter().filter(|it| it.header.payload_type != DTMF).map(digit).collect();
    digits.dedup();
    digits.into_iter().flatten().collect()
}

/// Checks that the key presses of every kind of sender arrive only by the `expected` transport, in
/// one continuous RTP stream.
fn check_translation(first_port: u16, receiving: DtmfSettings, expected: Transport) {
    use Transport::{Events, Info, Tones};
    let senders: [(DtmfSettings, &[Transport]); 5] = [
        ((true, DtmfMode::Auto), &[Events]),
        ((true, DtmfMode::Auto), &[Info]),
        ((false, DtmfMode::Auto), &[Tones]),
        ((true, DtmfMode::Auto), &[Events, Info]),
        ((true, DtmfMode::Inband), &[Info, Tones, Events]),
    ];
    for (sending, transports) in senders {
        let mut bridge = Bridge::new(first_port, sending, receiving);
        let mut headers: Vec<RtpHeader> = Vec::new();
        for digit in "1##".chars() {
            transports.iter().for_each(|transport| bridge.press(digit, *transport));
            assert_eq!(next_event(&mut bridge.events), MediaEvent::Digit { key: key(1), digit });
            let packets = bridge.wait_for_audio();
            let mut arrived = [event_digits(&packets), tone_digits(&packets)].concat();
            while let Ok(event) = bridge.events.try_recv() {
                match event {
                    MediaEvent::SendInfoDigit { key: to, digit, duration_ms } => {
                        assert!(to == key(2) && duration_ms >= 100, "{event:?}");
                        arrived.push((digit, Info));
                    }
                    MediaEvent::Digit { .. } => panic!("{transports:?}: {event:?} is a duplicate"),
                    _ => {}
                }
            }
            assert_eq!(arrived, [(digit, expected)], "{transports:?}");
            headers.extend(packets.iter().map(|packet| packet.header));
        }
        for pair in headers.windows(2) {
            assert_eq!(pair[1].sequence, pair[0].sequence.wrapping_add(1), "{transports:?}");
            assert!(pair[1].timestamp.wrapping_sub(pair[0].timestamp) < 1 << 31, "{pair:?}");
        }
    }
}

#[test]
fn key_presses_become_telephone_events_where_negotiated() {
    check_translation(22_850, (true, DtmfMode::Auto), Transport::Events);
}

#[test]
fn key_presses_become_tones_without_telephone_events() {
    check_translation(22_860, (false, DtmfMode::Auto), Transport::Tones);
}

#[test]
fn key_presses_become_info_requests_in_info_mode() {
    check_translation(22_870, (true, DtmfMode::Info), Transport::Info);
}

#[test]
fn tones_are_only_audio_where_detection_is_off() {
    let modes = [DtmfMode::Rfc4733, DtmfMode::Info, DtmfMode::AutoInfo].map(|mode| (false, mode));
    for sending in modes.into_iter().chain([(true, DtmfMode::Auto)]) {
        let mut bridge = Bridge::new(22_880, sending, (true, DtmfMode::Auto));
        bridge.press('1', Transport::Tones);
        let packets = bridge.wait_for_audio();
        assert_eq!(tone_digits(&packets), [('1', Transport::Tones)], "{sending:?}");
        assert!(event_digits(&packets).is_empty() && bridge.events.try_recv().is_err());
    }
}

/// A caller who enters a secret in an IVR flow is not bridged, and may be bridged right afterwards.
#[test]
fn key_press_that_began_before_the_bridge_is_not_sent() {
    let mut bridge = Bridge::new(22_890, (true, DtmfMode::Auto), (true, DtmfMode::Auto));
    bridge.plane.set_sources(key(2), &AudioSources::default());
    // The media thread ignores this command, which shows that it has handled the previous one.
    bridge.plane.set_sources(key(9), &AudioSources::default());
    wait_until("the legs are separate", || bridge.plane.count(MediaCounter::CommandsIgnored) == 1);
    bridge.press('1', Transport::Info);
    let start = bridge.sender.next;
    bridge.sender.send_dtmf(bridge.port, 11, |n| n > 0);
    let mut digits = [(); 2].map(|()| match next_event(&mut bridge.events) {
        MediaEvent::Digit { digit, .. } => digit,
        other => panic!("{other:?}"),
    });
    digits.sort_unstable();
    assert_eq!(digits, ['#', '1']);
    connect_legs(&bridge.plane, &[key(1), key(2)]);
    bridge.sender.next = start;
    bridge.sender.send_dtmf(bridge.port, 11, |n| n == 0);
    assert!(event_digits(&bridge.wait_for_audio()).is_empty());
}

#[test]
fn events_at_48_khz_keep_their_digits_and_durations() {
    let (plane, mut events) = start(22_980..=22_989);
    let phones = [TestPhone::new(Codec::Opus), TestPhone::new(Codec::Opus)];
    let ports = [1, 2].map(|leg| plane.open(key(leg)).expect("an RTP port is free"));
    for (leg, phone) in (1..).zip(&phones) {
        plane.connect(key(leg), RtpEndpoint { dtmf_clock_factor: 6, ..phone.remote() });
    }
    connect_legs(&plane, &[key(1), key(2)]);
    // Each key is pressed twice for 100 ms, and each press is sent as its end packet only.
    for (sequence, event) in (0u16..).zip([1, 1, 11, 11]) {
        let (timestamp, [high, low]) = (u32::from(sequence) * 9_600, 4_800u16.to_be_bytes());
        let header = RtpHeader { marker: true, payload_type: DTMF, sequence, timestamp, ssrc: 7 };
        let mut ends = Vec::new();
        wait_until("the key press is relayed", || {
            if ends.is_empty() {
                phones[0].send(ports[0], header, &[event, 0x8A, high, low]);
            }
            let packets = std::iter::from_fn(|| phones[1].poll_packet());
            let events = packets.filter(|it| it.header.payload_type == DTMF);
            ends.extend(events.map(|it| it.payload).filter(|payload| payload[1] & 0x80 != 0));
            ends.len() >= 3
        });
        assert_eq!(ends, [[event, 0x8A, high, low]; 3]);
        let digit = if event == 1 { '1' } else { '#' };
        assert_eq!(next_event(&mut events), MediaEvent::Digit { key: key(1), digit });
    }
}
