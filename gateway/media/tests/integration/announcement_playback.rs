//! Tests that announcements play once and in order, whatever audio the call leg was receiving. It
//! also tests that a second gateway can resume a leg's audio after a failover.

use std::path::Path;

use crate::test_helpers::{TestPhone, connect_legs, key, next_event, prompt, start, wait_until};
use media::{
    AudioSources, Codec, MediaConfig, MediaCounter, MediaEvent, MediaPlane, g711, music_on_hold,
    tone_detection,
};

/// Writes a prompt file with two frames of a constant level.
fn write_prompt(folder: &Path, name: &str, level: i16) {
    let spec = hound::WavSpec {
        channels: 1,
        sample_rate: 8_000,
        bits_per_sample: 16,
        sample_format: hound::SampleFormat::Int,
    };
    let mut writer = hound::WavWriter::create(folder.join(name).with_extension("wav"), spec)
        .expect("the WAV file should be created");
    (0..320).for_each(|_| writer.write_sample(level).expect("the sample should be written"));
    writer.finalize().expect("the WAV file should be finalized");
}

fn parts(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

/// Receives `n` frames of an announcement, skipping music and silence, and returns one G.711 byte
/// per frame. That byte identifies the test prompt, because each prompt repeats a single sample
/// value.
fn receive_announcement(phone: &TestPhone, n: usize) -> Vec<u8> {
    let mut octets = Vec::new();
    wait_until("the announcement's frames", || {
        let payload = phone.receive().payload;
        let flat = payload
            .iter()
            .all(|octet| *octet == payload[0] && *octet != g711::silence(phone.codec));
        octets.extend(flat.then_some(payload[0]));
        octets.len() >= n
    });
    octets
}

#[test]
fn parts_play_once_in_order_and_music_resumes() {
    let folder = tempfile::tempdir().expect("the temporary directory should be created");
    let prompts = [
        ("position", 1_000),
        ("digit-1", 2_000),
        ("digit-2", 3_000),
        ("number-3", 4_000),
        ("thanks", 5_000),
    ];
    prompts.iter().for_each(|(name, level)| write_prompt(folder.path(), name, *level));
    let config = MediaConfig {
        ports: 22_400..=22_409,
        prompts: Some(folder.path().to_owned()),
        ..MediaConfig::default()
    };
    let (plane, _events) = MediaPlane::start(config).expect("the media plane should start");
    let phone = TestPhone::new(Codec::Pcma);
    phone.open(&plane, key(1));
    plane.set_sources(key(1), &prompt("music"));
    let before = phone.receive().header;
    plane.announce(
        key(1),
        1,
        &parts(&["position", "#12", "nobody wrote this", "#3", "#4711x", "thanks"]),
        false,
    );
    let expected: Vec<u8> = [1_000, 2_000, 3_000, 4_000, 5_000]
        .iter()
        .flat_map(|level| [g711::encode(Codec::Pcma, *level); 2])
        .collect();
    assert_eq!(receive_announcement(&phone, 10), expected);
    assert_eq!(plane.count(MediaCounter::PromptsMissing), 2);
    // Request another announcement with the ID of the previous one. It must be ignored, and the
    // music on hold must resume on the same RTP stream.
    plane.announce(key(1), 1, &parts(&["position"]), false);
    plane.set_sources(key(1), &prompt("music"));
    let mut samples = Vec::new();
    for _ in 0..25 {
        let packet = phone.receive();
        assert_eq!(packet.header.ssrc, before.ssrc);
        samples.extend(packet.payload.iter().map(|octet| g711::decode(Codec::Pcma, *octet)));
    }
    for hz in music_on_hold::DRONE_HZ {
        assert!(
            tone_detection::amplitude(&samples, hz) > 0.5 * music_on_hold::DRONE_AMPLITUDE,
            "{hz}"
        );
    }
    plane.announce(key(1), 2, &parts(&["thanks"]), false);
    assert_eq!(receive_announcement(&phone, 2), [g711::encode(Codec::Pcma, 5_000); 2]);
}

#[test]
fn pending_prompt_is_awaited_and_then_skipped() {
    let (plane, mut events) = start(22_450..=22_459);
    let phone = TestPhone::new(Codec::Pcma);
    phone.open(&plane, key(1));
    for (name, level) in [("hello", 1_000), ("moment", 3_000)] {
        assert!(plane.put_prompt(name, &[level; 320]));
    }
    assert!(
        plane.reserve_prompt("name") && !plane.reserve_prompt("name") && !plane.has_prompt("name")
    );
    let octets = |levels: &[i16]| {
        levels.iter().flat_map(|level| [g711::encode(Codec::Pcma, *level); 2]).collect()
    };
    let expected_octets: Vec<u8> = octets(&[1_000, 3_000]);
    plane.announce(key(1), 1, &parts(&["hello", "name", "moment"]), true);
    assert_eq!(
        receive_announcement(&phone, 4),
        expected_octets,
        "a prompt that is never synthesized is skipped"
    );
    assert_eq!(
        next_event(&mut events),
        MediaEvent::AnnouncementFinished { key: key(1), number: 1, is_incomplete: false }
    );
    plane.announce(key(1), 2, &parts(&["hello", "name"]), true);
    assert_eq!(receive_announcement(&phone, 2), expected_octets[..2]);
    assert_eq!(
        next_event(&mut events),
        MediaEvent::AnnouncementFinished { key: key(1), number: 2, is_incomplete: false },
        "the announcement finishes even if the skipped prompt is its last"
    );
    assert_eq!(plane.count(MediaCounter::PromptsMissing), 2);
    plane.announce(key(1), 3, &parts(&["hello", "name", "moment"]), true);
    assert_eq!(receive_announcement(&phone, 2), expected_octets[..2]);
    assert!(plane.put_prompt("name", &[2_000; 320]) && plane.has_prompt("name"));
    assert_eq!(
        receive_announcement(&phone, 4),
        octets(&[2_000, 3_000]),
        "a prompt that is synthesized in time is played"
    );
}

#[test]
fn missing_prompts_play_a_chime() {
    let (plane, _events) = start(22_410..=22_419);
    let phone = TestPhone::new(Codec::Pcmu);
    phone.open(&plane, key(1));
    // An announcement must play even on a leg that has no audio sources and whose phone has not
    // sent any RTP yet.
    plane.announce(key(1), 7, &parts(&["welcome", "#5"]), false);
    let samples: Vec<i16> = (0..25)
        .flat_map(|_| phone.receive().payload)
        .map(|octet| g711::decode(Codec::Pcmu, octet))
        .collect();
    assert_eq!(plane.count(MediaCounter::PromptsMissing), 2);
    for (half, hz) in samples.chunks(2_000).zip(music_on_hold::CHIME_HZ) {
        assert!(tone_detection::amplitude(half, hz) > 1_000.0, "{hz}");
    }
    assert!(phone.receives_nothing());
}

#[test]
fn announcement_interrupts_only_one_direction_of_a_bridge() {
    let (plane, _events) = start(22_420..=22_429);
    let (mut a, mut b) = (TestPhone::new(Codec::Pcmu), TestPhone::new(Codec::Pcmu));
    let (port_a, port_b) = (a.open(&plane, key(1)), b.open(&plane, key(2)));
    connect_legs(&plane, &[key(1), key(2)]);
    plane.announce(key(1), 1, &parts(&["no such"]), false);
    let speech = [0x11; 160];
    let (mut chimed, mut speech_resumed) = (false, false);
    wait_until("phone a receives the chime and then phone b again", || {
        a.send_audio(port_a, &[0x22; 160]);
        b.send_audio(port_b, &speech);
        assert_eq!(b.receive().payload, [0x22; 160]);
        while let Some(packet) = a.poll_packet() {
            chimed |= packet.payload != speech;
            speech_resumed |= chimed && packet.payload == speech;
        }
        speech_resumed
    });
    // Adding a source leg ends the announcement, so that the conversation is not delayed.
    plane.announce(key(1), 2, &parts(&["no such"]), false);
    plane.set_sources(key(1), &AudioSources::default());
    connect_legs(&plane, &[key(1), key(2)]);
    wait_until("phone a receives phone b again", || {
        b.send_audio(port_b, &speech);
        a.poll_packet().is_some_and(|packet| packet.payload == speech)
    });
}

#[test]
fn new_gateway_sends_first_and_relays_the_first_packet() {
    let (previous_plane, _events) = start(22_430..=22_439);
    let (mut a, b) = (TestPhone::new(Codec::Pcmu), TestPhone::new(Codec::Pcma));
    a.open(&previous_plane, key(1));
    previous_plane.set_sources(key(1), &prompt("music"));
    let before = a.receive().header;
    drop(previous_plane);
    a.drain();
    // A second media plane stands in for the gateway that takes over after a failover. It knows
    // only the phone's SDP and has received no RTP.
    let (plane, _events) = start(22_440..=22_449);
    let port = a.open(&plane, key(1));
    plane.set_sources(key(1), &prompt("music"));
    let first = a.receive().header;
    assert!(first.marker);
    assert_ne!(first.ssrc, before.ssrc);
    b.open(&plane, key(2));
    // Bridge the legs, updating leg 2 before leg 1. Commands are applied in order, so the end of
    // leg 1's music shows that both updates have taken effect.
    connect_legs(&plane, &[key(2), key(1)]);
    wait_until("the music stops", || {
        a.drain();
        a.receives_nothing()
    });
    // The phone continues the RTP stream that it was sending before the failover. The new gateway
    // must relay it from the very first packet.
    a.next.sequence = 4_711;
    a.send_audio(port, &[0x33; 160]);
    let relayed = b.receive();
    assert_eq!(relayed.payload, [g711::convert(Codec::Pcmu, Codec::Pcma, 0x33); 160]);
    assert!(relayed.header.marker);
    assert_eq!(plane.count(MediaCounter::PacketsReceived), 1);
    // Applying the same RTP parameters again, as the answer to a re-INVITE does, must not interrupt
    // the relayed stream.
    let sent = plane.count(MediaCounter::UnknownSources);
    plane.connect(key(1), a.remote());
    a.send_audio(port, &[0x34; 160]);
    assert_eq!(b.receive().header.sequence, relayed.header.sequence.wrapping_add(1));
    assert_eq!(plane.count(MediaCounter::UnknownSources), sent);
}
