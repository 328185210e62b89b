use super::*;
use crate::reception_stats::RtpReceptionStats;
use crate::rtp::RtpHeader;

const CLEAN: Conditions = Conditions { codec: Codec::Pcma, round_trip_ms: 0, unix_ms: 0 };

fn header(index: u64) -> RtpHeader {
    RtpHeader {
        marker: false,
        payload_type: 8,
        sequence: 65_000_u16.wrapping_add(index as u16),
        timestamp: (index as u32 * 160).wrapping_sub(40_000),
        ssrc: 7,
    }
}

/// Rates a minute of packets. `arrival` returns when a packet arrives, given when it was sent.
fn rate(mut arrival: impl FnMut(u64) -> Option<u64>) -> (AudioRating, u64) {
    let mut packets: Vec<_> = (0..3_000).filter_map(|it| Some((arrival(it * 20)?, it))).collect();
    packets.sort_unstable();
    let (mut quality, mut stats) = (IncomingQuality::default(), RtpReceptionStats::default());
    for (now_ms, index) in packets {
        stats.record_packet(header(index), None);
        quality.receive(now_ms, header(index));
        if quality.is_interval_over(now_ms) {
            quality.end_interval(now_ms, stats.totals(), Conditions { unix_ms: now_ms, ..CLEAN });
        }
    }
    (quality.rating(stats.totals(), CLEAN), quality.late())
}

#[test]
fn mos_follows_the_e_model() {
    let mos = |missing, conditions| PacketCounts { expected: 1_000, missing }.mos_x100(conditions);
    assert_eq!(
        [0, 10, 50, 200, 1_000].map(|missing| mos(missing, CLEAN)),
        [437, 428, 384, 253, 113]
    );
    assert_eq!(mos(0, Conditions { round_trip_ms: 600, ..CLEAN }), 319);
    assert_eq!(mos(0, Conditions { codec: Codec::G729, ..CLEAN }), 403);
    assert_eq!(PacketCounts { expected: 10, missing: 5 }.mos_x100(CLEAN), 0);
}

#[test]
fn stalls_lower_the_mos_although_nothing_is_lost() {
    let (rating, late) =
        rate(|ms| Some(if ms % 1_500 >= 1_350 { ms.next_multiple_of(1_500) } else { ms }));
    assert!(late >= 150 && rating.mos_x100 < 390, "{late} late, {rating:?}");
}

#[test]
fn what_a_jitter_buffer_absorbs_does_not_count() {
    let mut rng = fastrand::Rng::with_seed(1);
    assert_eq!(rate(|ms| Some(ms + rng.u64(..=40))).1, 0, "jitter");
    assert_eq!(rate(|ms| Some(ms + ms / 4_000)).1, 0, "a slow clock");
    assert!(rate(|ms| Some(if ms < 30_000 { ms } else { ms + 300 })).1 <= 6, "a longer route");
}

#[test]
fn worst_interval_shows_a_short_outage() {
    let (rating, _) = rate(|ms| (!(21_000..22_500).contains(&ms)).then_some(ms));
    assert!(rating.mos_x100 > 400 && rating.worst_mos_x100 < 230, "{rating:?}");
    assert_eq!(rating.worst_at_ms, 25_000);
}

#[test]
fn listener_is_charged_only_with_the_loss_of_its_own_network() {
    for seed in 0..50 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let (upstream, own) = (rng.u8(..20), [0, 6][seed as usize % 2]);
        let mut order: Vec<u64> = (0..3_000).filter(|_| rng.u8(..100) >= upstream).collect();
        for at in 10..order.len() - 10 {
            if rng.u8(..20) == 0 {
                order.swap(at, at + 1);
            }
        }

        let (mut quality, mut phone) = (OutgoingQuality::default(), RtpReceptionStats::default());
        let (mut lost, mut travelling) = (0, None);
        for (count, &index) in order.iter().enumerate() {
            quality.send(header(index).sequence);
            match (10..order.len() - 10).contains(&count) && rng.u8(..100) < own {
                true => lost += 1,
                false => phone.record_packet(header(index), None),
            }
            match count % 250 {
                240 => travelling = phone.report(),
                249 => quality.read_block(&travelling.expect("packets have arrived"), CLEAN),
                _ => {}
            }
        }
        if let Some(last) = phone.report() {
            quality.read_block(&last, CLEAN);
        }

        let charged = quality.lost().expect("the phone has reported");
        assert!(charged.abs_diff(lost) <= 3, "seed {seed}: {charged} instead of {lost}");
        assert_eq!(quality.rating(CLEAN).mos_x100 < 400, own > 0, "seed {seed}");
    }
}

#[test]
fn reports_that_confirm_nothing_show_one_way_audio() {
    let no_audio_ms = |is_sender_report| {
        let mut quality = OutgoingQuality::default();
        for index in 0..1_000 {
            quality.send(index);
            if index % 250 == 249 {
                quality.read_without_block(is_sender_report);
            }
        }
        quality.rating(CLEAN).no_audio_ms
    };
    assert_eq!((no_audio_ms(true), no_audio_ms(false)), (20_000, 0));
}

#[test]
fn any_reports_never_panic() {
    let (mut rng, mut quality) = (fastrand::Rng::with_seed(3), OutgoingQuality::default());
    let mut sequence = 0_u16;
    for _ in 0..200_000 {
        let reach = [3, 200, i16::MAX][rng.usize(..3)];
        sequence = sequence.wrapping_add_signed(rng.i16(-reach..=reach));
        quality.send(sequence);
        let highest = sequence.wrapping_sub(rng.u16(..300)).into();
        let block =
            crate::rtcp::RtcpReportBlock { lost: rng.i32(..), highest, ..Default::default() };
        quality.read_block(&block, CLEAN);
        assert!(quality.rating(CLEAN).mos_x100 <= 440);
    }
}
