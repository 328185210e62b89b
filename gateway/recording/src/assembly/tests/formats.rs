//! Checks the choice of Opus modes, the noise gate, and recordings that keep their codec.

use super::dtmf::digit;
use super::files::{channels, decode};
use super::*;
use crate::ogg::Page;
use crate::{DecodeError, OpusConverter};

const WAV_HEADER_BYTES: usize = 58;
/// The configuration numbers of RFC 6716, section 3.1.
const CELT_NARROWBAND: u8 = 19;
const SILK_WIDEBAND: u8 = 11;

/// Returns a signal that is white noise with this root mean square.
fn noise(rms: f64, seed: u64) -> impl Fn(f64) -> f64 {
    move |ms| {
        let mut rng = Rng::with_seed((ms * 16.0) as u64 * 1_000 + seed);
        (0..3).map(|_| 2.0 * rng.f64() - 1.0).sum::<f64>() * rms
    }
}

fn play(duration_ms: i64, ogg: &[u8]) -> [Vec<i16>; 2] {
    channels(&decode(duration_ms as u64, ogg).expect("the file should be valid")[44..])
}

fn encode_and_play(duration_ms: i64, packets: &[SentPacket]) -> [Vec<i16>; 2] {
    let chunks = capture(1, 0..duration_ms, packets);
    play(duration_ms, &assemble(assembler(duration_ms, vec![]), chunks).1)
}

/// Returns the packets of an Ogg file, starting with its two headers.
fn ogg_packets(mut ogg: &[u8]) -> Vec<&[u8]> {
    let mut packets = Vec::new();
    while let Ok(Some(page)) = Page::parse(ogg) {
        packets.extend(page.packets);
        ogg = &ogg[page.size_bytes..];
    }
    packets
}

/// Assembles a WAV file.
fn keep(
    duration_ms: i64,
    timeline: Vec<RecordingSpan>,
    chunks: &[Chunk],
) -> Result<Vec<u8>, AssemblyError> {
    let mut assembler = Assembler::new(&record(duration_ms, timeline), FileFormat::Wav)?;
    let mut wav = Vec::new();
    chunks.iter().try_for_each(|(name, chunk)| assembler.push_chunk(name, chunk, &mut wav))?;
    assembler.finish(&mut wav).map(|_| wav)
}

/// Returns one channel's octets in a period of a WAV file.
fn octets(wav: &[u8], channel: usize, period: Period) -> Vec<u8> {
    let data = &wav[WAV_HEADER_BYTES..][period.start as usize * 16..period.end as usize * 16];
    data.iter().skip(channel).step_by(2).copied().collect()
}

fn convert(duration_ms: u64, wav: &[u8], piece_bytes: usize) -> Result<Vec<u8>, DecodeError> {
    let (mut converter, mut ogg) = (OpusConverter::new(0, duration_ms)?, Vec::new());
    wav.chunks(piece_bytes).try_for_each(|piece| converter.push(piece, &mut ogg))?;
    converter.finish(&mut ogg).map(|()| ogg)
}

/// The decoder of cluster version 14 accepts only its own header, and packets of 60 ms.
#[test]
fn file_of_version_14_plays_and_new_files_have_its_headers() {
    let old = include_bytes!("../../../../../tests/fixtures/version-14/recording.ogg");
    let [left, right] = play(3_218, old);
    assert!(peak(&left).max(peak(&right)) > 1_000);

    let (_, new) = assemble(assembler(100, vec![]), vec![]);
    assert_eq!(ogg_packets(&new)[..2], ogg_packets(old)[..2]);
}

#[test]
fn mode_follows_the_codec_through_transfers_and_a_conference() {
    let second_leg = (CUSTOMER.0, 3);
    let packets = [
        Phone::new(CUSTOMER, Codec::Pcma).send(0..24_000, steady_tone),
        Phone::new(second_leg, Codec::G722).send(10_000..11_000, |ms| sine(6_000.0, 4_000.0, ms)),
    ];
    let (_, ogg) = assemble(assembler(24_000, vec![]), capture(1, 0..24_000, &packets.concat()));

    let mut modes: Vec<u8> = ogg_packets(&ogg)[2..].iter().map(|packet| packet[0] >> 3).collect();
    modes.dedup();
    assert_eq!(modes, [CELT_NARROWBAND, SILK_WIDEBAND, CELT_NARROWBAND]);

    // The first leg is heard throughout, and the second with all of its bandwidth.
    let [left, _] = play(24_000, &ogg);
    assert_near(&loud_periods(&left, 12), std::slice::from_ref(&(0..24_000)), 8, "first leg");
    assert!(level(part(&left, 10_300..10_700), 6_000.0) > 2_000.0);
}

#[test]
fn leg_that_changes_its_codec_keeps_its_timing() {
    let talks = [500..1_500, 8_500..9_500, 10_500..11_500];
    let packets = [(Codec::Pcmu, 0..10_000), (Codec::Opus, 10_000..12_000)]
        .map(|(codec, period)| Phone::new(CUSTOMER, codec).send(period, tone(440.0, &talks)));
    let [left, _] = encode_and_play(12_000, &packets.concat());

    let loud = loud_periods(&left, 5);
    assert_near(&loud, &talks, 12, "all");
    assert_near(&loud[..1], &talks[..1], 1, "narrowband");
}

#[test]
fn only_faint_steady_noise_becomes_silence() {
    for (rms, is_kept) in [(8.0, false), (23.0, false), (80.0, false), (130.0, true)] {
        let packets = Phone::new(CUSTOMER, Codec::Pcmu).send(0..6_000, noise(rms, 0));
        let [left, _] = encode_and_play(6_000, &packets);
        let frames = part(&left, 1_000..5_800).chunks(FRAME_SAMPLES);
        let audible = frames.filter(|frame| peak(frame) > 2).count();
        assert!(if is_kept { audible == 80 } else { audible <= 8 }, "{rms}: {audible}");
    }
}

#[test]
fn syllable_that_is_no_louder_than_the_noise_is_kept() {
    for seed in 0..24 {
        let mut rng = Rng::with_seed(seed);
        let rms = 10.0 + 50.0 * rng.f64();
        let pitch = 100.0 + 120.0 * rng.f64();
        let start = rng.i64(1_000..1_500);
        let syllable = start..start + rng.i64(120..300);

        // The four harmonics together have the power of the noise.
        let vowel = |ms| (1..=4).map(|n| sine(f64::from(n) * pitch, rms * 0.71, ms)).sum::<f64>();
        let noise = noise(rms, seed);
        let signal = |ms| noise(ms) + if syllable.contains(&(ms as i64)) { vowel(ms) } else { 0.0 };
        let packets = Phone::new(CUSTOMER, Codec::Pcma).send(0..2_400, signal);

        let [left, _] = encode_and_play(2_400, &packets);
        let around = part(&left, syllable.start - 60..syllable.end + 60);
        assert!(around.chunks(160).all(|block| peak(block) > 4), "seed {seed}");
    }
}

#[test]
fn kept_file_has_the_octets_of_the_call_except_pauses_and_digits() -> Result<(), AssemblyError> {
    for (law, format_tag) in [(Codec::Pcma, 6), (Codec::Pcmu, 7)] {
        let keyed = |ms| if (4_000.0..4_100.0).contains(&ms) { digit(5, 5_000.0, ms) } else { 0.0 };
        let talk = tone(440.0, std::slice::from_ref(&(0..3_500)));
        let customer = Phone::new(CUSTOMER, law).send(0..5_020, |ms| talk(ms) + keyed(ms));
        let agent = Phone::new(AGENT, law).send(0..5_020, |ms| sine(310.0, 3_000.0, ms));
        let mut chunks = capture(1, 0..5_020, &[agent.clone(), customer.clone()].concat());
        chunks[1].1.events.push(RecordingEvent {
            kind: RecordingEventKind::InfoDigit.into(),
            channel: AGENT.0.into(),
            leg: AGENT.1,
            from_ms: ORIGIN.unix_ms(3_000),
            until_ms: ORIGIN.unix_ms(3_100),
            ..RecordingEvent::default()
        });
        let wav = keep(5_007, vec![span(RecordingSpanKind::Pause, 1_000..2_000)], &chunks)?;
        assert_eq!((wav.len(), wav[20]), (WAV_HEADER_BYTES + 5_007 * 16, format_tag));

        let muted = [[1_000..2_000, 4_000..4_100], [1_000..2_000, 2_920..3_180]];
        for (channel, packets) in [customer, agent].into_iter().enumerate() {
            let mut expected: Vec<u8> = packets.into_iter().flat_map(|it| it.payload).collect();
            for period in &muted[channel] {
                expected[period.start as usize * 8..period.end as usize * 8]
                    .fill(g711::silence(law));
            }
            // Mu-law's negative zero is stored as its positive zero.
            let values = |octets: &[u8]| octets.iter().map(|it| g711::decode(law, *it)).collect();
            let stored: Vec<i16> = values(&octets(&wav, channel, 0..5_007));
            assert!(stored == values(&expected[..5_007 * 8]), "{law:?}, channel {channel}");
        }
    }
    Ok(())
}

#[test]
fn kept_file_has_the_customers_law_even_after_a_silent_start() -> Result<(), AssemblyError> {
    let agent = Phone::new(AGENT, Codec::Pcmu).send(20_000..21_000, steady_tone);
    let customer = Phone::new(CUSTOMER, Codec::Pcma).send(20_020..21_000, steady_tone);
    let wav = keep(21_000, vec![], &capture(1, 0..21_000, &[agent, customer.clone()].concat()))?;

    assert_eq!(octets(&wav, 0, 20_020..20_040), customer[0].payload);
    let [_, right] = play(21_000, &convert(21_000, &wav, 4_096).expect("the file is valid"));
    assert_near(&loud_periods(&right, 5), std::slice::from_ref(&(20_000..21_000)), 2, "agent");
    Ok(())
}

#[test]
fn other_codecs_long_calls_and_long_gaps_need_opus() {
    let g711 = Phone::new(CUSTOMER, Codec::Pcmu).send(0..4_000, steady_tone);
    for codec in [Codec::G722, Codec::Opus] {
        let late = Phone::new(AGENT, codec).send(3_000..3_100, steady_tone);
        let chunks = capture(1, 0..4_000, &[g711.clone(), late].concat());
        assert_eq!(keep(4_000, vec![], &chunks), Err(AssemblyError::NeedsOpus));
    }
    for duration_ms in [0, 6 * 60_000] {
        let chunks = capture(1, 0..4_000, &g711);
        assert_eq!(keep(duration_ms, vec![], &chunks), Err(AssemblyError::NeedsOpus));
    }
    assert_eq!(keep(4_000, vec![], &capture(1, 0..4_000, &[])), Err(AssemblyError::NeedsOpus));

    let starts = |ms| Assembler::new(&record(ms, vec![]), FileFormat::Wav).is_ok();
    assert!(starts(2 * 3_600_000) && !starts(2 * 3_600_000 + 1));
}

#[test]
fn conversion_gives_the_encoded_file_and_refuses_damage() -> Result<(), AssemblyError> {
    let packets = Phone::new(CUSTOMER, Codec::Pcmu).send(0..2_020, steady_tone);
    let chunks = capture(1, 0..2_020, &packets);
    let wav = keep(2_007, vec![], &chunks)?;
    let (_, encoded) = assemble(assembler(2_007, vec![]), chunks);
    for piece_bytes in [7, 961, wav.len()] {
        assert!(convert(2_007, &wav, piece_bytes).as_ref() == Ok(&encoded), "{piece_bytes}");
    }

    assert_eq!(convert(2_007, &wav[..wav.len() - 1], 999), Err(DecodeError::Truncated));
    assert_eq!(convert(2_007, &wav.repeat(2), 999), Err(DecodeError::Damaged));
    assert_eq!(convert(u64::MAX, &wav, 999), Err(DecodeError::UnknownFormat));
    assert_eq!(convert(2_007, &encoded, 999), Err(DecodeError::UnknownFormat));
    Ok(())
}
