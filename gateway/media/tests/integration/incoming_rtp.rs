//! Tests of incoming traffic (DTMF with loss, unknown sources, NAT and garbage) and of port
//! allocation.

use crate::test_helpers::{
    DTMF, TestPhone, connect_legs, key, next_event, prompt, start, wait_until,
};
use media::rtp::RtpHeader;
use media::{
    Codec, MediaConfig, MediaCounter, MediaDirection, MediaError, MediaEvent, MediaPlane,
    RtpEndpoint,
};

fn digit(event: MediaEvent) -> char {
    match event {
        MediaEvent::Digit { digit, .. } => digit,
        other => panic!("{other:?}"),
    }
}

#[test]
fn each_dtmf_digit_is_reported_once_despite_loss() {
    let (plane, mut events) = start(22_200..=22_209);
    let mut phone = TestPhone::new(Codec::Pcmu);
    let port = phone.open(&plane, key(1));
    let mut rng = fastrand::Rng::with_seed(11);
    let keys = "159*#0DA";
    for expected in keys.chars() {
        let event = "0123456789*#ABCD".find(expected).expect("the character is a DTMF digit") as u8;
        let survivor = rng.usize(..8);
        let losses: Vec<bool> = (0..8).map(|n| n != survivor && rng.bool()).collect();
        phone.send_dtmf(port, event, |n| losses[n]);
        assert_eq!(digit(next_event(&mut events)), expected, "{losses:?}");
    }
    assert!(phone.receives_nothing());
    assert!(events.try_recv().is_err());
}

#[test]
fn dtmf_digit_is_reported_without_end_packets() {
    let (plane, mut events) = start(22_210..=22_219);
    let mut phone = TestPhone::new(Codec::Pcmu);
    let port = phone.open(&plane, key(1));
    phone.send_dtmf(port, 3, |n| n >= 5);
    assert_eq!(next_event(&mut events), MediaEvent::Digit { key: key(1), digit: '3' });
}

#[test]
fn unknown_sources_are_counted_and_ignored() {
    let (plane, mut events) = start(22_220..=22_229);
    let (mut a, b) = (TestPhone::new(Codec::Pcmu), TestPhone::new(Codec::Pcmu));
    let mut unknown_phone = TestPhone::at("127.0.0.2", Codec::Pcmu);
    let port = a.open(&plane, key(1));
    b.open(&plane, key(2));
    connect_legs(&plane, &[key(1), key(2)]);
    unknown_phone.send_audio(port, &[9; 160]);
    wait_until("the unknown source is counted before the leg has latched", || {
        plane.count(MediaCounter::UnknownSources) == 1
    });
    a.send_audio(port, &[1; 160]);
    assert_eq!(b.receive().payload, [1; 160]);
    // Once the leg is latched, even another port on the same host is rejected.
    let mut neighbour = TestPhone::new(Codec::Pcmu);
    neighbour.send_audio(port, &[9; 160]);
    neighbour.send_dtmf(port, 1, |_| false);
    wait_until("the unknown source is counted after the leg has latched", || {
        plane.count(MediaCounter::UnknownSources) == 10
    });
    assert!(b.receives_nothing() && events.try_recv().is_err());
    plane.set_sources(key(1), &prompt("music"));
    assert_eq!(a.receive().payload.len(), 160);
    assert!(neighbour.receives_nothing());
}

#[test]
fn phone_behind_nat_is_latched() {
    let (plane, _events) = start(22_230..=22_239);
    let mut phone = TestPhone::new(Codec::Pcma);
    let port = plane.open(key(1)).expect("an RTP port is free");
    let declared = RtpEndpoint {
        address: "192.168.17.5:4000".parse().expect("the address should parse"),
        ..phone.remote()
    };
    plane.connect(key(1), declared);
    plane.set_sources(key(1), &prompt("music"));
    assert!(phone.receives_nothing());
    wait_until("the phone behind NAT receives audio", || {
        phone.send_audio(port, &[1; 160]);
        phone.try_receive(crate::test_helpers::QUIET_PERIOD).is_some()
    });
    // After a hold and resume, the phone may send from another port.
    plane.connect(key(1), RtpEndpoint { direction: MediaDirection::RecvOnly, ..declared });
    plane.connect(key(1), declared);
    let mut moved = TestPhone::new(Codec::Pcma);
    wait_until("the phone receives audio at its new port", || {
        moved.send_audio(port, &[1; 160]);
        moved.try_receive(crate::test_helpers::QUIET_PERIOD).is_some()
    });
    phone.drain();
    assert!(phone.receives_nothing());
}

#[test]
fn garbage_is_counted_and_harmless() {
    let (plane, _events) = start(22_240..=22_249);
    let mut phone = TestPhone::new(Codec::Pcmu);
    let other = TestPhone::new(Codec::Pcmu);
    let port = phone.open(&plane, key(1));
    other.open(&plane, key(2));
    connect_legs(&plane, &[key(1), key(2)]);
    phone.send_bytes(port, &[0x80, 200, 0, 1, 0, 0, 0, 0]);
    phone.send(port, RtpHeader { marker: false, payload_type: 70, ..phone.next }, &[1; 160]);
    phone.send_bytes(port, &[]);
    phone.send_bytes(port, &[0xA5; 4_000]);
    wait_until("counted", || {
        plane.count(MediaCounter::Rtcp) == 1 && plane.count(MediaCounter::InvalidPackets) == 3
    });
    let mut rng = fastrand::Rng::with_seed(1);
    let mut buffer = vec![0u8; 2_100];
    for n in 0..20_000 {
        let length = if rng.bool() { rng.usize(..64) } else { rng.usize(..=buffer.len()) };
        rng.fill(&mut buffer[..length]);
        if length > 1 && rng.u8(..4) > 0 {
            buffer[0] = 0x80 | (buffer[0] & 0x3F);
            buffer[1] =
                rng.choice([0, 8, 13, DTMF, 0x80 | DTMF]).expect("the list should not be empty");
        }
        phone.send_bytes(port, &buffer[..length]);
        if n % 200 == 0 {
            other.drain();
            std::thread::yield_now();
        }
    }
    wait_until("audio is still relayed after the garbage", || {
        phone.next.sequence = phone.next.sequence.wrapping_add(5_000);
        phone.send_audio(port, &[42; 160]);
        // Some of the garbage is valid DTMF, which replaces the audio for a few seconds.
        let mut received =
            (0..50).map_while(|_| other.try_receive(crate::test_helpers::QUIET_PERIOD));
        received.any(|packet| packet.payload == [42; 160])
    });
}

#[test]
fn rtp_timeout_repeats_until_rtp_resumes() {
    let config =
        MediaConfig { ports: 22_250..=22_259, rtp_timeout_ms: 200, ..MediaConfig::default() };
    let (plane, mut events) = MediaPlane::start(config).expect("the media plane should start");
    let mut phone = TestPhone::new(Codec::Pcmu);
    let held = TestPhone::new(Codec::Pcmu);
    let port = phone.open(&plane, key(1));
    plane.open(key(2)).expect("an RTP port is free");
    plane.connect(key(2), RtpEndpoint { direction: MediaDirection::Inactive, ..held.remote() });
    for _ in 0..2 {
        let MediaEvent::RtpTimeout { key: event_key, for_ms } = next_event(&mut events) else {
            panic!("expected an RTP timeout event")
        };
        assert_eq!(event_key, key(1));
        assert!(for_ms >= 200);
        assert!(held.receives_nothing() && events.try_recv().is_err());
        let MediaEvent::RtpTimeout { for_ms: again_ms, .. } = next_event(&mut events) else {
            panic!("expected an RTP timeout event")
        };
        assert!(
            again_ms >= for_ms + 600,
            "the timeout at {for_ms} ms was repeated too early, at {again_ms} ms"
        );
        phone.send_audio(port, &[1; 160]);
        assert_eq!(next_event(&mut events), MediaEvent::RtpResumed { key: key(1) });
    }
}

#[test]
fn even_ports_are_allocated_first_and_freed_on_close() {
    let (plane, _events) = start(4_761..=4_765);
    let taken = std::net::UdpSocket::bind(("127.0.0.1", 4_762)).expect("the socket should bind");
    let ports: Vec<u16> =
        (1..=4).map(|leg| plane.open(key(leg)).expect("an RTP port is free")).collect();
    assert_eq!(ports, [4_764, 4_761, 4_763, 4_765]);
    assert_eq!(plane.open(key(1)).expect("an open leg keeps its port"), 4_764);
    assert!(matches!(plane.open(key(5)), Err(MediaError::NoPort)));
    drop(taken);
    assert_eq!(plane.open(key(5)).expect("the released port is available"), 4_762);
    plane.close(key(2));
    plane.close(key(2));
    assert_eq!(plane.open(key(6)).ok(), Some(4_761));
    for _ in 0..100 {
        plane.close(key(6));
        assert_eq!(plane.open(key(6)).ok(), Some(4_761), "a closed leg's port is free at once");
    }
    assert_eq!(plane.open_legs(), 5);
    drop(plane);
    let again = std::net::UdpSocket::bind(("127.0.0.1", 4_764));
    assert!(again.is_ok(), "dropping the last handle closes all sockets");
}

#[test]
fn calls_are_bridged_on_several_threads() {
    let config = MediaConfig {
        ports: 22_270..=22_299,
        threads: 3,
        packed_calls_max: 0,
        ..MediaConfig::default()
    };
    let (plane, _events) = MediaPlane::start(config).expect("the media plane should start");
    for call in 0..5 {
        let (mut a, b) = (TestPhone::new(Codec::Pcmu), TestPhone::new(Codec::Pcma));
        let keys = [1, 2].map(|leg| media::MediaLegId { call, leg });
        let port = a.open(&plane, keys[0]);
        b.open(&plane, keys[1]);
        connect_legs(&plane, &[keys[0], keys[1]]);
        wait_until("phone b receives phone a", || {
            a.send_audio(port, &[1; 160]);
            b.try_receive(crate::test_helpers::QUIET_PERIOD).is_some()
        });
    }
    assert!(matches!(
        MediaPlane::start(MediaConfig { threads: 0, ..MediaConfig::default() }),
        Err(MediaError::Config(_))
    ));
}
