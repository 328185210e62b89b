//! Tests that valid audio files are decoded and that invalid ones get a specific error.

use std::f64::consts::TAU;

use speech::AudioClip;
use speech::audio_file::{self, AudioFileError};

/// One second of 440 Hz in stereo at 44.1 kHz, produced by common encoders.
const TONES: [(&str, &[u8]); 4] = [
    ("MP3", include_bytes!("../samples/tone.mp3")),
    ("FLAC", include_bytes!("../samples/tone.flac")),
    ("Vorbis", include_bytes!("../samples/tone.ogg")),
    ("Opus", include_bytes!("../samples/tone.opus")),
];

/// One second of 440 Hz in mono, written by ffmpeg or SoX in the formats of phones and browsers.
const RECORDINGS: [(&str, &[u8]); 9] = [
    ("AAC", include_bytes!("../samples/tone.m4a")),
    ("fragmented MP4", include_bytes!("../samples/fragmented.m4a")),
    ("ALAC", include_bytes!("../samples/lossless.m4a")),
    ("WebM", include_bytes!("../samples/tone.webm")),
    ("live WebM", include_bytes!("../samples/live.webm")),
    ("GSM", include_bytes!("../samples/tone.gsm")),
    ("WAV49", include_bytes!("../samples/gsm.wav")),
    ("IMA ADPCM", include_bytes!("../samples/ima-adpcm.wav")),
    ("Microsoft ADPCM", include_bytes!("../samples/ms-adpcm.wav")),
];
/// Three seconds at 22 kHz, whose first frames have a far higher bit rate than the rest.
const VBR_WITHOUT_XING: &[u8] = include_bytes!("../samples/vbr-without-xing.mp3");

/// Builds a WAV file from a format tag, bit depth, channel count, sample rate and sample data.
fn wav(kind: u16, bits: u16, channels: u16, rate: u32, data: &[u8]) -> Vec<u8> {
    let mut file = b"RIFF\0\0\0\0WAVEfmt \x10\0\0\0".to_vec();
    file.extend([kind.to_le_bytes(), channels.to_le_bytes()].concat());
    file.extend([rate, rate * u32::from(bits / 8)].map(u32::to_le_bytes).concat());
    file.extend([bits / 8 * channels, bits].map(u16::to_le_bytes).concat());
    file.extend(b"data");
    file.extend((data.len() as u32).to_le_bytes());
    file.extend(data);
    file
}

/// Generates one second of 440 Hz at `rate`, encoding each sample with `write`.
fn tone(rate: u32, write: impl Fn(f64) -> Vec<u8>) -> Vec<u8> {
    (0..rate)
        .flat_map(|n| write(0.3 * (TAU * 440.0 * f64::from(n) / f64::from(rate)).sin()))
        .collect()
}

fn sixteen(sample: f64) -> Vec<u8> {
    ((sample * 32_767.0) as i16).to_le_bytes().to_vec()
}

fn seconds(file: &[u8]) -> Result<f64, AudioFileError> {
    audio_file::decode(file).map(|clip| clip.seconds())
}

fn assert_lasts(name: &str, file: &[u8], expected: std::ops::Range<f64>) {
    let found = seconds(file);
    assert!(found.as_ref().is_ok_and(|found| expected.contains(found)), "{name}: {found:?}");
}

/// Returns the fraction of a clip's power at 440 Hz, and its RMS level relative to full scale.
fn analyze(clip: &AudioClip) -> (f64, f64) {
    let (mut sine, mut cosine, mut power) = (0.0, 0.0, 0.0);
    for (n, sample) in clip.samples().iter().enumerate() {
        let (angle, sample) = (TAU * 440.0 * n as f64 / 8_000.0, f64::from(*sample) / 32_768.0);
        (sine, cosine, power) =
            (sine + sample * angle.sin(), cosine + sample * angle.cos(), power + sample * sample);
    }
    let samples = clip.samples().len() as f64;
    ((sine * sine + cosine * cosine) * 2.0 / samples / power, (power / samples).sqrt())
}

fn assert_is_tone(name: &str, file: &[u8]) {
    let clip = audio_file::decode(file).unwrap_or_else(|error| panic!("{name} {error}"));
    let (part, loudness) = analyze(&clip);
    assert!(
        (0.95..1.1).contains(&clip.seconds()),
        "{name} has the wrong duration: {} s",
        clip.seconds()
    );
    assert!(part > 0.98, "{name}: only {part} of the power is at 440 Hz");
    assert!((0.09..0.11).contains(&loudness), "{name} has the wrong RMS level: {loudness}");
}

#[test]
fn all_supported_formats_decode_to_the_same_tone() {
    for (name, file) in TONES {
        assert_is_tone(name, file);
    }
    assert_is_tone(
        "8 bits",
        &wav(1, 8, 1, 11_025, &tone(11_025, |sample| vec![(sample * 127.0 + 128.0) as u8])),
    );
    assert_is_tone("16 bits", &wav(1, 16, 1, 8_000, &tone(8_000, sixteen)));
    assert_is_tone(
        "16 bits, stereo",
        &wav(1, 16, 2, 48_000, &tone(48_000, |sample| sixteen(sample).repeat(2))),
    );
    let whole = |sample: f64| ((sample * 2_147_483_647.0) as i32).to_le_bytes();
    assert_is_tone(
        "24 bits",
        &wav(1, 24, 1, 44_100, &tone(44_100, |sample| whole(sample)[1..].to_vec())),
    );
    assert_is_tone(
        "32 bits",
        &wav(1, 32, 1, 96_000, &tone(96_000, |sample| whole(sample).to_vec())),
    );
    assert_is_tone(
        "float",
        &wav(3, 32, 1, 48_000, &tone(48_000, |sample| (sample as f32).to_le_bytes().to_vec())),
    );
    assert_is_tone(
        "double",
        &wav(3, 64, 1, 48_000, &tone(48_000, |sample| sample.to_le_bytes().to_vec())),
    );
}

#[test]
fn recordings_from_phones_and_asterisk_are_decoded() {
    let headerless = [
        ("g722", include_bytes!("../samples/tone.g722").to_vec()),
        ("sln", tone(8_000, sixteen)),
        ("SLN16", tone(16_000, sixteen)),
        ("sln44", tone(44_100, sixteen)),
        // A file with a header keeps it, whatever its name.
        ("ulaw", wav(1, 16, 1, 8_000, &tone(8_000, sixteen))),
    ];
    for (extension, mut file) in headerless {
        audio::add_missing_header(&mut file, extension);
        assert_is_tone(extension, &file);
    }
    for (name, file) in RECORDINGS {
        // Encoders add up to two packets of silence.
        assert_lasts(name, file, 0.99..1.2);
        let clip = audio_file::decode(file).expect("the recording is decoded");
        let (part, _) = analyze(&clip.samples()[2_000..7_000].to_vec().into());
        assert!(part > 0.95, "{name}: only {part} of the power is at 440 Hz");
    }
}

#[test]
fn concatenated_files_are_decoded_completely() {
    let pcm = wav(1, 16, 1, 8_000, &tone(8_000, sixteen));
    for (name, file) in TONES.into_iter().chain(RECORDINGS).chain([("WAV", &*pcm)]) {
        let once = seconds(file).expect("the file is decoded");
        assert_lasts(name, &file.repeat(3), 3.0 * once - 0.01..3.0 * once + 0.01);
    }
    let cover = [&b"ID3\x03\0\0\0\0\x02\0"[..], &b"\xFF\xFB\x90\0".repeat(64)].concat();
    assert_lasts("two sample rates", &[TONES[0].1, &cover, VBR_WITHOUT_XING].concat(), 4.0..4.15);
    assert_lasts("Vorbis and Opus", &[TONES[2].1, TONES[3].1].concat(), 1.99..2.05);
    for (name, file) in TONES.into_iter().chain(RECORDINGS) {
        let mixed = seconds(&[file, &pcm].concat());
        assert!(!mixed.as_ref().is_ok_and(|found| *found < 1.99), "{name} and WAV: {mixed:?}");
    }
    assert_eq!(seconds(&[&pcm, TONES[2].1].concat()), Err(AudioFileError::Corrupt("WAV")));
}

#[test]
fn wrong_length_in_a_header_drops_no_audio() {
    assert_lasts("VBR", VBR_WITHOUT_XING, 3.0..3.15);
    // These streams start at the timestamp 5,000 s, like a part of a longer recording.
    assert_lasts("Ogg", include_bytes!("../samples/late-start.opus"), 0.99..1.1);
    assert_lasts("WebM", include_bytes!("../samples/late-start.webm"), 0.99..1.1);
    let mut mp3 = TONES[0].1.to_vec();
    let xing = mp3.windows(4).position(|id| id == b"Info" || id == b"Xing");
    let frame_count = xing.expect("the file has a Xing header") + 8;
    mp3[frame_count..frame_count + 4].copy_from_slice(&10_u32.to_be_bytes());
    assert_lasts("a stale Xing header", &mp3, 1.0..1.1);
    let mut flac = TONES[1].1.to_vec();
    flac[22..26].copy_from_slice(&10_000_u32.to_be_bytes());
    assert_is_tone("a stale STREAMINFO block", &flac);
    let mut unfinished = wav(1, 16, 1, 8_000, &tone(8_000, sixteen));
    unfinished[40..44].copy_from_slice(&4_000_u32.to_le_bytes());
    assert_is_tone("an unfinished WAV file", &unfinished);
}

#[test]
fn trailing_metadata_is_not_played() {
    let id3v1 = [&b"TAG"[..], &[b'x'; 125]].concat();
    for (name, file) in TONES {
        assert_is_tone(name, &[file, &id3v1].concat());
    }
    let pcm = wav(1, 16, 1, 8_000, &tone(8_000, sixteen));
    for trailer in [&b"LIST\x05\0\0\0INFOx\0acid\x02\0\0\0xx"[..], b"LIST\xFF\0\0\0INFO", &id3v1] {
        assert_eq!(seconds(&[&pcm, trailer].concat()), Ok(1.0));
    }
}

#[test]
fn damaged_section_is_not_skipped() {
    let opus = &include_bytes!("../samples/opposite-phase.opus")[..];
    let others = [("VBR", VBR_WITHOUT_XING), ("paged Opus", opus)];
    for (name, file) in TONES.into_iter().chain(others).chain(RECORDINGS.into_iter().take(6)) {
        let whole = seconds(file).expect("the file is decoded");
        for tenths in 2..9 {
            let damage = file.len() * tenths / 10..file.len() * (tenths + 1) / 10;
            let (mut zeroed, mut removed) = (file.to_vec(), file.to_vec());
            zeroed[damage.clone()].fill(0);
            removed.drain(damage);
            // Whole GSM frames can be removed without a trace.
            for damaged in [zeroed, removed].iter().take(if name == "GSM" { 1 } else { 2 }) {
                let found = seconds(damaged);
                let is_shorter = found.as_ref().is_ok_and(|found| *found < whole - 0.01);
                assert!(!is_shorter, "{name}, damaged at {tenths}/10: {found:?} of {whole} s");
            }
        }
    }
}

#[test]
fn channels_never_cancel_or_dilute_each_other() {
    for gains in [&[1.0, -1.0][..], &[1.0, -0.9], &[0.0, 1.0], &[0.0, 0.0, 1.0, 0.0, -1.0, 0.0]] {
        let frame = |sample: f64| gains.iter().flat_map(|gain| sixteen(sample * gain)).collect();
        assert_is_tone(
            &format!("{gains:?}"),
            &wav(1, 16, gains.len() as u16, 8_000, &tone(8_000, frame)),
        );
    }
    let one_of_eight = |sample: f64| [sixteen(sample / 30.0), vec![0; 14]].concat();
    assert_is_tone("a quiet channel", &wav(1, 16, 8, 8_000, &tone(8_000, one_of_eight)));
    assert_is_tone("Opus", include_bytes!("../samples/opposite-phase.opus"));
    let halves =
        [1.0, -1.0].map(|gain| tone(8_000, |sample| [sample, sample * gain].map(sixteen).concat()));
    let clip =
        audio_file::decode(&wav(1, 16, 2, 8_000, &halves.concat())).expect("the file is decoded");
    let (_, level) = analyze(&clip.samples()[9_000..].to_vec().into());
    assert!(level > 0.09, "the half in opposite phase has the level {level}");
}

#[test]
fn quiet_audio_survives_beside_loud_audio() {
    let quiet = tone(8_000, |sample| sixteen(sample / 50.0));
    let click = [30_000_i16, -30_000].map(i16::to_le_bytes).concat().repeat(80);
    let clip = audio_file::decode(&wav(1, 16, 1, 8_000, &[&click[..], &quiet, &quiet].concat()));
    let clip = clip.expect("the file is decoded");
    let (_, level) = analyze(&clip.samples()[800..].to_vec().into());
    assert!(clip.seconds() > 2.0 && level > 0.05, "{clip:?} has the level {level}");
    let loud = tone(8_000, |sample| sixteen(sample * 3.0));
    assert_lasts(
        "a quiet start",
        &wav(1, 16, 1, 8_000, &[&quiet[..], &quiet, &loud].concat()),
        3.0..3.01,
    );
    let scaled = tone(8_000, |sample| (sample as f32 * 32_767.0).to_le_bytes().to_vec());
    assert_is_tone("floats on an integer scale", &wav(3, 32, 1, 8_000, &scaled));
}

#[test]
fn audio_that_would_become_silent_is_refused() {
    // Sixteen times the sample rate turns the tone into 7,040 Hz.
    let whistle = tone(12_000, sixteen).repeat(16);
    assert_eq!(seconds(&wav(1, 16, 1, 192_000, &whistle)), Err(AudioFileError::Inaudible));
    let not_numbers = f32::NAN.to_le_bytes().repeat(8_000);
    assert!(matches!(
        seconds(&wav(3, 32, 1, 8_000, &not_numbers)),
        Err(AudioFileError::Corrupt(_))
    ));
    assert_eq!(seconds(&wav(1, 16, 1, 8_000, &[0; 16_000])), Ok(1.0), "silence is a valid prompt");
}

#[test]
fn long_file_is_refused_before_it_is_decoded() {
    // The GSM file has damage near its start, which decoding would report instead.
    let mut gsm = RECORDINGS[5].1.repeat(601);
    gsm[330] = 0;
    for file in [gsm, TONES[3].1.repeat(601), VBR_WITHOUT_XING.repeat(201)] {
        assert_eq!(seconds(&file), Err(AudioFileError::TooLong));
    }
    let tiny = wav(1, 16, 1, 8_000, &[1; 16]);
    assert_eq!(seconds(&tiny.repeat(1_001)), Err(AudioFileError::TooManyStreams));
}

#[test]
fn a_law_and_mu_law_are_decoded() {
    // Each case has a WAV format tag (6 is A-law, 7 is mu-law) and one cycle of the 1 kHz reference
    // tone from ITU-T G.711.
    for (kind, extension, wave) in [
        (6, "alaw", [0x34, 0x21, 0x21, 0x34, 0xB4, 0xA1, 0xA1, 0xB4]),
        (7, "ulaw", [0x1E, 0x0B, 0x0B, 0x1E, 0x9E, 0x8B, 0x8B, 0x9E]),
    ] {
        let clip = audio_file::decode(&wav(kind, 8, 1, 8_000, &wave.repeat(1_000)))
            .expect("the G.711 WAV file is decoded");
        let mut headerless = wave.repeat(1_000);
        audio::add_missing_header(&mut headerless, extension);
        assert_eq!(audio_file::decode(&headerless).as_ref(), Ok(&clip));
        let wave: Vec<f64> =
            clip.samples()[800..808].iter().map(|sample| f64::from(*sample)).collect();
        let expected = [-0.54, -1.3, -1.3, -0.54, 0.54, 1.3, 1.3, 0.54].map(|part| part * 3_277.0);
        assert!(
            wave.iter().zip(expected).all(|(found, wanted)| (found - wanted).abs() < 150.0),
            "{kind}: {wave:?}"
        );
    }
}

#[test]
fn other_file_with_the_name_of_a_headerless_format_is_refused() {
    for (start, error) in [
        (&b"<!DOCTYPE html>"[..], AudioFileError::NotAudio("a web page")),
        (b"%PDF-1.7", AudioFileError::NotAudio("a PDF")),
        (b"\x30\x26\xB2\x75", AudioFileError::UnsupportedFormat("a WMA")),
    ] {
        for extension in ["ulaw", "alaw", "sln", "g722"] {
            let mut file = start.repeat(2_000);
            audio::add_missing_header(&mut file, extension);
            assert_eq!(audio_file::decode(&file).as_ref().err(), Some(&error), "{extension}");
        }
    }
}

#[test]
fn encoded_wav_round_trips() {
    let clip = audio_file::decode(TONES[1].1).expect("the FLAC file should decode");
    let again = audio_file::decode(&audio_file::encode_wav(&clip))
        .expect("the encoded WAV file is decoded");
    let difference = clip.samples().iter().zip(again.samples()).map(|(a, b)| a.abs_diff(*b)).max();
    assert_eq!(clip.samples().len(), again.samples().len());
    assert!(difference < Some(40), "{difference:?}");
}

#[test]
fn wav_with_a_placeholder_length_is_decoded() {
    let clip = tone(8_000, |sample| ((sample * 32_767.0) as i16).to_le_bytes().to_vec());
    for length in [0u32, 0x7FFF_F000, u32::MAX] {
        let mut file = wav(1, 16, 1, 8_000, &clip);
        file[40..44].copy_from_slice(&length.to_le_bytes());
        assert_is_tone("a stream", &file);
    }
}

#[test]
fn id3_tags_are_skipped() {
    let tag = [&b"ID3\x04\0\0\0\0\x02\x00"[..], &[0xFF; 256], &[0; 100]].concat();
    assert_is_tone("a song", &[&tag, TONES[0].1].concat());
    let tags = b"ID3\x04\0\0\0\0\0\0".repeat(1_000_000);
    assert_eq!(audio_file::decode(&tags), Err(AudioFileError::UnknownFormat));
}

#[test]
fn errors_name_the_unsupported_file_type() {
    let error =
        |file: &[u8]| audio_file::decode(file).expect_err("the file is rejected").to_string();
    assert_eq!(error(b"%PDF-1.7 ..."), "is a PDF, not an audio file");
    assert_eq!(
        error("Grüße, bitte warten Sie einen Moment, wir sind gleich für Sie da: ü".as_bytes()),
        "is a text file, not an audio file"
    );
    assert_eq!(
        error(b"#!AMR\n"),
        "is an AMR file, which is not supported; convert it with `ffmpeg -i FILE out.wav`"
    );
    assert!(error(include_bytes!("../samples/two-tracks.webm")).starts_with("has 2 audio tracks"));
    // Silence in a file without a header must not be mistaken for GSM or MP3.
    for silence in [0x00, 0x55, 0xD5, 0xFF] {
        assert!(audio_file::decode(&[silence; 3_300]).is_err(), "{silence:x}");
    }
    assert!(error(&[0x99; 1_000]).starts_with("is not in a recognised audio format"));
    assert_eq!(error(b""), "contains no audio");
    assert_eq!(error(&wav(1, 16, 1, 8_000, &[])), "contains no audio");
    assert!(error(&wav(0x161, 16, 1, 8_000, &[1; 100])).contains("unsupported encoding"));
}

#[test]
fn truncated_file_is_reported_as_truncated() {
    // A live WebM stream declares no length, so nothing shows where it should end.
    let recordings = RECORDINGS.into_iter().filter(|(name, _)| *name != "live WebM");
    for (name, file) in TONES.into_iter().chain(recordings).chain([("VBR", VBR_WITHOUT_XING)]) {
        for fifths in 1..5 {
            let part = &file[..file.len() * fifths / 5 + 1];
            assert_eq!(
                audio_file::decode(part),
                Err(AudioFileError::Truncated),
                "{name} cut to {fifths}/5 is reported as truncated"
            );
        }
    }
    let whole = wav(1, 16, 1, 8_000, &[1; 16_000]);
    assert_eq!(audio_file::decode(&whole[..9_000]), Err(AudioFileError::Truncated));
}

#[test]
fn invalid_rate_or_channel_count_is_rejected() {
    let read = |channels, rate| audio_file::decode(&wav(1, 16, channels, rate, &[1; 40_000]));
    assert_eq!(read(10_000, 8_000), Err(AudioFileError::UnsupportedChannels(10_000)));
    assert_eq!(read(0, 8_000), Err(AudioFileError::UnsupportedChannels(0)));
    assert_eq!(read(1, 1), Err(AudioFileError::UnsupportedRate(1)));
    assert_eq!(read(1, 0), Err(AudioFileError::UnsupportedRate(0)));
}

#[test]
fn ten_minutes_are_read_and_more_are_refused() {
    let minutes = |samples: usize| audio_file::decode(&wav(7, 8, 1, 8_000, &vec![0xFF; samples]));
    assert_eq!(minutes(4_800_000).map(|clip| clip.seconds()), Ok(600.0));
    assert_eq!(minutes(4_800_400), Err(AudioFileError::TooLong));
}

#[test]
fn corrupt_files_neither_panic_nor_hang() {
    let rng = &mut fastrand::Rng::with_seed(7);
    let rounds: usize = std::env::var("ROUNDS")
        .map_or(200, |rounds| rounds.parse().expect("ROUNDS must be a number"));
    let mu_law_wav = wav(7, 8, 1, 8_000, &[0x55; 4_000]);
    for round in 0..rounds {
        // The recordings take turns, because their decoders are slow in a debug build.
        let recording = RECORDINGS[round % RECORDINGS.len()];
        for (name, file) in TONES.into_iter().chain([recording, ("WAV", &*mu_law_wav)]) {
            let mut file = file.to_vec();
            for _ in 0..rng.usize(1..20) {
                // Corrupt the header more often, because it affects decoding the most.
                let range = if rng.bool() { 200 } else { file.len() };
                let offset = rng.usize(..range);
                file[offset] = rng.u8(..);
            }
            let started = std::time::Instant::now();
            let _ = audio_file::decode(&file);
            assert!(
                started.elapsed().as_secs() < 5,
                "decoding corrupt {name} was too slow in round {round}"
            );
        }
    }
}
