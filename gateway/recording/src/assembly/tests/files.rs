//! Checks complete files, from the chunks to the decoded WAV.

use std::io::Write as _;
use std::process::{Command, Stdio};

use super::*;
use crate::{DecodeError, WavDecoder};

const CUSTOMER_TALKS: [Period; 2] = [500..2_000, 4_000..7_000];
const AGENT_TALKS: [Period; 2] = [1_500..3_000, 7_500..9_007];

/// Assembles 9,007 ms of conversation, which is paused from 5 s to 6 s.
fn conversation() -> (Assembly, Vec<u8>) {
    let customer = Phone::new(CUSTOMER, Codec::Pcmu).send(0..9_100, tone(440.0, &CUSTOMER_TALKS));
    let agent = Phone::new(AGENT, Codec::G722).send(0..9_100, tone(1_000.0, &AGENT_TALKS));
    let party = RecordingSpan {
        party: "alice".into(),
        channel: AGENT.0.into(),
        leg: AGENT.1,
        ..span(RecordingSpanKind::Party, 0..9_007)
    };
    let timeline = vec![party, span(RecordingSpanKind::Pause, 5_000..6_000)];
    assemble(assembler(9_007, timeline), capture(1, 0..9_100, &[customer, agent].concat()))
}

pub(super) fn decode(duration_ms: u64, ogg: &[u8]) -> Result<Vec<u8>, DecodeError> {
    let (mut decoder, mut wav) = (WavDecoder::new(duration_ms), Vec::new());
    ogg.chunks(777).try_for_each(|piece| decoder.push(piece, &mut wav))?;
    decoder.finish(&mut wav).map(|()| wav)
}

pub(super) fn channels(pcm: &[u8]) -> [Vec<i16>; 2] {
    let samples = pcm.as_chunks().0.iter().copied().map(i16::from_le_bytes);
    [0, 1].map(|channel| samples.clone().skip(channel).step_by(2).collect())
}

fn assert_is_the_conversation([left, right]: &[Vec<i16>; 2]) {
    assert_eq!(left.len() as i64, ms_to_samples(9_007));
    assert_near(&loud_periods(left, 5), &[500..2_000, 4_000..5_000, 6_000..7_000], 8, "left");
    assert_near(&loud_periods(right, 5), &AGENT_TALKS, 8, "right");
    let (left_overlap, right_overlap) = (part(left, 1_600..1_900), part(right, 1_600..1_900));
    assert!(level(left_overlap, 440.0) > 6_500.0 && level(right_overlap, 1_000.0) > 6_500.0);
    assert!(level(left_overlap, 1_000.0) < 80.0 && level(right_overlap, 440.0) < 80.0);
    for silence in [part(right, 3_500..7_400), part(left, 2_400..3_900), part(left, 5_200..5_900)] {
        assert!(peak(silence) < 16, "{}", peak(silence));
    }
}

#[test]
fn wav_has_each_party_on_its_own_channel() {
    let (assembly, ogg) = conversation();
    let wav = decode(assembly.duration_ms, &ogg).expect("the file should be valid");
    let reader = hound::WavReader::new(&wav[..]).expect("the header should be valid");
    let spec = reader.spec();
    assert_eq!((spec.channels, spec.sample_rate, spec.bits_per_sample), (2, 16_000, 16));
    assert_eq!(i64::from(reader.duration()), ms_to_samples(9_007));
    assert_is_the_conversation(&channels(&wav[44..]));
}

#[test]
#[ignore = "make nightly runs it"]
fn ffmpeg_decodes_the_same_audio() -> std::io::Result<()> {
    let (_, ogg) = conversation();
    for decoder in ["opus", "libopus"] {
        let mut ffmpeg = Command::new("ffmpeg")
            .args(["-v", "error", "-c:a", decoder, "-i", "-", "-ar", "16000", "-f", "s16le", "-"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()?;
        let (stdin, ogg) = (ffmpeg.stdin.take(), ogg.clone());
        let writer = std::thread::spawn(move || stdin.map(|mut stdin| stdin.write_all(&ogg)));
        let output = ffmpeg.wait_with_output()?;
        assert_eq!(String::from_utf8_lossy(&output.stderr), "");
        assert!(matches!(writer.join(), Ok(Some(Ok(())))));
        assert_is_the_conversation(&channels(&output.stdout));
    }
    Ok(())
}

#[test]
fn timeline_says_who_spoke_when() {
    let timeline = conversation().0.timeline;
    assert!(timeline.is_sorted_by_key(|span| span.from_ms));
    assert_eq!(timeline.len(), 7);
    let speech = |leg: mixer::LegKey, party: &str| -> Vec<Period> {
        let spans = timeline.iter().filter(|span| span.kind() == RecordingSpanKind::Speech);
        spans
            .filter(|span| (span.channel(), span.leg) == leg && span.party == party)
            .map(|span| ORIGIN.relative_ms(span.from_ms)..ORIGIN.relative_ms(span.until_ms))
            .collect()
    };
    assert_near(&speech(CUSTOMER, ""), &[500..2_000, 4_000..5_000, 6_000..7_000], 40, "customer");
    assert_near(&speech(AGENT, "alice"), &AGENT_TALKS, 40, "agent");
}

#[test]
fn silent_recordings_have_their_exact_length() {
    for duration_ms in [0, 1, 54, 60, 1_920, 4_000] {
        let (assembly, ogg) = assemble(assembler(duration_ms, vec![]), vec![]);
        let wav = decode(assembly.duration_ms, &ogg).expect("the file should be valid");
        for channel in channels(&wav[44..]) {
            assert_eq!(channel.len() as i64, ms_to_samples(duration_ms));
            assert!(peak(&channel) < 16);
        }
    }
}

#[test]
fn damaged_files_are_refused() {
    let (_, mut ogg) = assemble(assembler(3_000, vec![]), vec![]);
    assert_eq!(decode(4_000, &ogg), Err(DecodeError::Truncated));
    assert_eq!(decode(3_000, &ogg[..ogg.len() - 1]), Err(DecodeError::Truncated));
    assert_eq!(decode(3_000, &ogg.repeat(2)), Err(DecodeError::Damaged));
    assert_eq!(decode(3_000, &ogg[1..]), Err(DecodeError::UnknownFormat));
    ogg[200] ^= 1;
    assert_eq!(decode(3_000, &ogg), Err(DecodeError::Damaged));
}

#[test]
fn arbitrary_chunk_contents_still_give_a_playable_file() {
    for seed in 0..12 {
        let mut rng = Rng::with_seed(seed);
        let mut packets = Phone::new(CUSTOMER, Codec::Pcmu).send(0..1_000, |_| 0.0);
        for packet in &mut packets {
            packet.codec = CODECS[rng.usize(..4)];
            (packet.ssrc, packet.sequence) = (rng.u32(..=seed as u32), rng.u16(..8));
            packet.timestamp = rng.u32(..) >> rng.u32(..32);
            packet.payload.resize(rng.usize(..2_000) >> rng.u32(..10), 0);
            rng.fill(&mut packet.payload);
        }
        let mut chunks = capture(1, 0..1_000, &packets);
        let (name, mut chunk) = chunks[0].clone();
        (chunk.from_ms, chunk.until_ms) = ([ORIGIN.0, u64::MAX][rng.usize(..2)], rng.u64(..));
        chunk.tracks[0].arrivals_ms.fill_with(|| rng.u32(..) >> rng.u32(..32));
        chunk.dropped.push(RecordingGap { from_ms: rng.u64(..), until_ms: u64::MAX, cause: 99 });
        chunks.push((ChunkName { capture: 2, sequence: u32::MAX, ..name }, chunk));
        let (assembly, ogg) = assemble(assembler(1_000, vec![]), chunks);
        assert_eq!(decode(assembly.duration_ms, &ogg).map(|wav| wav.len()), Ok(44 + 64_000));
    }
}

#[test]
fn output_follows_the_input_closely() -> Result<(), AssemblyError> {
    let packets = Phone::new(CUSTOMER, Codec::Pcmu).send(0..60_000, |_| 0.0);
    let chunks = capture(1, 0..60_000, &packets);
    let (mut assembler, mut ogg) = (assembler(60_000, vec![]), Vec::new());
    for (name, chunk) in &chunks {
        ogg.clear();
        assembler.push_chunk(name, chunk, &mut ogg)?;
        assert!(name.sequence < 5 || !ogg.is_empty(), "chunk {}", name.sequence);
    }
    let (name, chunk) = &chunks[0];
    assert_eq!(assembler.push_chunk(name, chunk, &mut ogg), Err(AssemblyError::OutOfOrder(*name)));
    Ok(())
}
