//! Which pauses of a remote party count as time without audio.

use std::net::SocketAddr;

use super::*;
use crate::media_interface::{AudioWatch, MediaDirection, MediaEvent};
use crate::rtcp::{CNAME_BYTES, RtcpCompoundPacket, RtcpSenderInfo};

const PHONE: SocketAddr =
    SocketAddr::new(std::net::IpAddr::V4(std::net::Ipv4Addr::LOCALHOST), 4_000);

/// What the phone does from second 5 to second 25. Before and after, it talks.
#[derive(Clone, Copy, Default)]
struct Pause {
    /// The phone sends its packets, but they are lost.
    is_outage: bool,
    sends_rtcp: bool,
    marks_talk_spurt: bool,
    is_hold: bool,
    is_unheard: bool,
    /// The leg comes from another gateway at second 5, with this report of silent pauses.
    failover: Option<SilenceSuppression>,
}

/// Returns the seconds without audio, and the MOS.
fn rate(pause: Pause) -> (u64, u16) {
    let mut leg = MediaLeg::new(MediaLegId { call: 1, leg: 1 }, [1; 12]);
    let endpoint = RtpEndpoint { rtcp: Some(PHONE), ..RtpEndpoint::new(PHONE, Codec::Pcma) };
    let clock = |now_ms| MediaClockReading { now_ms, unix_ms: now_ms };
    let mut sequence = 0_u16;
    for now_ms in (0..30_000).step_by(20) {
        if let Some(suppression) = pause.failover.filter(|_| now_ms == 5_000) {
            leg = MediaLeg::new(leg.key, [1; 12]);
            leg.resume(now_ms, suppression);
        }
        let is_paused = (5_000..25_000).contains(&now_ms);
        let direction =
            if is_paused && pause.is_hold { MediaDirection::SendOnly } else { endpoint.direction };
        leg.connect(now_ms, RtpEndpoint { direction, ..endpoint });

        sequence += u16::from(!is_paused || pause.is_outage);
        let marker = now_ms == 25_000 && pause.marks_talk_spurt;
        let header =
            RtpHeader { marker, payload_type: 8, sequence, timestamp: now_ms as u32 * 8, ssrc: 1 };
        if !is_paused {
            let packet = [&header.to_bytes()[..], &[0; 160]].concat();
            let received = leg.receive(now_ms, PHONE, &packet);
            leg.rtp_activity.receive(now_ms, received);
        }
        if pause.sends_rtcp && now_ms % 5_000 == 3_000 {
            let sender =
                Some(RtcpSenderInfo { ntp: 0, timestamp: 0, packets: sequence.into(), octets: 0 });
            let report = RtcpCompoundPacket {
                ssrc: 1,
                sender,
                block: None,
                cname: [b'a'; CNAME_BYTES],
                bye: false,
            };
            let mut out = [0; COMPOUND_BYTES_MAX];
            let length = report.write(&mut out);
            leg.receive_rtcp(clock(now_ms), PHONE, &out[..length]);
        }
        leg.poll_missing_audio(now_ms, !(is_paused && pause.is_unheard));
        // The shard keeps these figures if the gateway fails.
        if let Some(MediaEvent::Impaired { quality, .. }) = leg.poll_impairment(clock(now_ms)) {
            let is_mute = pause.sends_rtcp && !pause.is_outage;
            assert!(!is_mute || quality.received.no_audio_ms == 0, "at {now_ms} ms");
        }
    }
    let rating = leg.quality(clock(30_000)).expect("the leg has carried audio").received;
    ((rating.no_audio_ms + 500) / 1_000, rating.mos_x100)
}

#[test]
fn audio_that_stops_lowers_the_mos() {
    let outage = Pause { is_outage: true, ..Pause::default() };
    let moved = Pause { failover: Some(SilenceSuppression::Unseen), ..outage };
    for pause in [Pause::default(), outage, Pause { sends_rtcp: true, ..outage }, moved] {
        let (seconds, mos_x100) = rate(pause);
        assert!(seconds == 20 && mos_x100 < 250, "{seconds} s, {mos_x100}");
    }
}

#[test]
fn mute_hold_silence_suppression_and_listening_are_no_fault() {
    for (name, pause) in [
        ("mute", Pause { sends_rtcp: true, ..Pause::default() }),
        ("silence suppression", Pause { marks_talk_spurt: true, ..Pause::default() }),
        (
            "mute at a failover",
            Pause {
                sends_rtcp: true,
                failover: Some(SilenceSuppression::Unseen),
                ..Pause::default()
            },
        ),
        (
            "pause at a failover",
            Pause { failover: Some(SilenceSuppression::WithoutRtcp), ..Pause::default() },
        ),
        ("hold", Pause { is_hold: true, ..Pause::default() }),
        ("listening", Pause { is_unheard: true, ..Pause::default() }),
    ] {
        let (seconds, mos_x100) = rate(pause);
        assert!(seconds == 0 && mos_x100 > 430, "{name}: {seconds} s, {mos_x100}");
    }
}

#[test]
fn phone_that_dies_in_a_pause_after_a_failover_times_out_if_it_had_sent_rtcp() {
    for (suppression, is_timed_out) in
        [(SilenceSuppression::WithRtcp, true), (SilenceSuppression::WithoutRtcp, false)]
    {
        let mut leg = MediaLeg::new(MediaLegId { call: 1, leg: 1 }, [1; 12]);
        leg.connect(0, RtpEndpoint::new(PHONE, Codec::Pcma));
        leg.resume(0, suppression);
        leg.watcher = AudioWatcher::new(0, AudioWatch::MediaTimeout { timeout_ms: 10_000 });
        let comfort_noise =
            RtpHeader { marker: false, payload_type: 13, sequence: 1, timestamp: 0, ssrc: 1 };
        let packet = [&comfort_noise.to_bytes()[..], &[60]].concat();
        let received = leg.receive(1_000, PHONE, &packet);
        leg.rtp_activity.receive(1_000, received);
        assert!(leg.rtp_activity.suppresses_silence());
        assert_eq!(leg.poll_watch(11_000).is_some(), is_timed_out, "{suppression:?}");
    }
}
