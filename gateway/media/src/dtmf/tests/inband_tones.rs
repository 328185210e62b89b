//! Tests of in-band detection against the limits of ITU-T Q.24.

use fastrand::Rng;

use super::*;

const EXACT: [f64; 2] = [0.0, 0.0];
const NORMAL: [f64; 2] = [-10.0, -10.0];

/// Returns the digits as tones of `samples` with equally long pauses, after `lead` silent samples.
fn dial(digits: &str, lead: usize, samples: usize, errors: [f64; 2], levels: [f64; 2]) -> Vec<f64> {
    let press = |key| [tones(key, samples, errors, levels, lead as f64), vec![0.0; samples]];
    let presses = digits.chars().flat_map(press).flatten();
    std::iter::repeat_n(0.0, lead).chain(presses).chain([0.0; 480]).collect()
}

fn detect(audio: &[f64]) -> String {
    detect_tones(&packets_of(audio, Codec::Pcma, 160))
}

/// Dials random digits with the shortest tones and pauses, and every impairment at once.
fn check_impaired_digits(seeds: std::ops::Range<u64>) {
    for seed in seeds {
        let mut rng = Rng::with_seed(seed);
        // Half of the values are at a limit.
        let mut within = |low: f64, high: f64| {
            [low, high, low + rng.f64() * (high - low), low + rng.f64() * (high - low)]
                [rng.usize(..4)]
        };
        let errors = [within(-0.015, 0.015), within(-0.015, 0.015)];
        let (weaker, twist) = (within(-32.0, -12.0), within(-6.0, 8.0));
        let levels = [weaker + twist.max(0.0), weaker - twist.min(0.0)];
        let noise_db = within(-40.0, -15.0);
        let key = |_| char::from(ALL_DIGITS.as_bytes()[rng.usize(..16)]);
        let mut digits: String = (0..7).map(key).collect();
        digits.extend(digits.chars().last());
        let samples = [320, 320 + rng.usize(..500)][rng.usize(..2)];
        let mut audio = dial(&digits, rng.usize(..480), samples, errors, levels);
        let power: f64 = levels.iter().map(|level| 10f64.powf((level + noise_db) / 10.0)).sum();
        // The sum of three uniform values from -1 to 1 has a variance of 1.
        let deviation = FULL_LEVEL * (power / 2.0).sqrt();
        for sample in &mut audio {
            *sample += deviation * (2.0 * (rng.f64() + rng.f64() + rng.f64()) - 3.0);
        }
        let codec = if rng.bool() { Codec::Pcma } else { Codec::Pcmu };
        let packets = packets_of(&audio, codec, [80, 160, 160, 240, 480, 100][rng.usize(..6)]);
        assert_eq!(detect_tones(&packets), digits, "seed {seed}: {errors:?} {levels:?} {noise_db}");
    }
}

#[test]
fn digits_of_40_ms_are_detected_despite_frequency_error_twist_and_noise() {
    check_impaired_digits(0..500);
}

#[test]
#[ignore = "takes too long for make test; make nightly runs it"]
fn many_impaired_digits_are_detected() {
    check_impaired_digits(500..20_000);
}

#[test]
fn digits_are_detected_at_every_alignment() {
    for lead in 0..160 {
        assert_eq!(detect(&dial("1*DD", lead, 320, EXACT, NORMAL)), "1*DD", "{lead}");
    }
}

#[test]
fn tones_outside_the_limits_are_ignored() {
    for lead in (0..80).step_by(9) {
        assert_eq!(detect(&dial(ALL_DIGITS, lead, 23 * 8, EXACT, NORMAL)), "", "{lead}");
    }
    for errors in [[0.035, 0.0], [-0.035, 0.0], [0.0, 0.035], [0.0, -0.035]] {
        assert_eq!(detect(&dial(ALL_DIGITS, 0, 800, errors, NORMAL)), "", "{errors:?}");
    }
    for levels in [[-10.0, -24.0], [-22.0, -10.0], [-10.0, -99.0], [-55.0, -55.0]] {
        assert_eq!(detect(&dial(ALL_DIGITS, 0, 800, EXACT, levels)), "", "{levels:?}");
    }
}

#[test]
fn distortion_20_db_below_the_tones_is_tolerated() {
    let audio = dial(ALL_DIGITS, 0, 320, EXACT, NORMAL);
    let harmonics = dial(ALL_DIGITS, 0, 320, [1.0, 1.0], [-30.0, -30.0]);
    let distorted: Vec<f64> = audio.iter().zip(harmonics).map(|(one, other)| one + other).collect();
    assert_eq!(detect(&distorted), ALL_DIGITS);
}

#[test]
fn held_key_with_dropouts_is_one_digit() {
    let mut audio = dial("8", 0, 24_000, EXACT, NORMAL);
    for start in (1_000..23_000).step_by(997) {
        audio[start..start + 80].fill(0.0);
    }
    assert_eq!(detect(&audio), "8");
}

#[test]
fn digits_need_no_pause_between_different_keys() {
    let audio = "1452".chars().flat_map(|key| tones(key, 480, EXACT, NORMAL, 0.0));
    assert_eq!(detect(&audio.collect::<Vec<_>>()), "1452");
}

#[test]
fn lost_duplicated_and_reordered_packets_change_no_digit() {
    for lead in [0, 37, 80, 141] {
        let packets = packets_of(&dial("1224", lead, 640, EXACT, NORMAL), Codec::Pcmu, 160);
        let short = packets_of(&dial("1224", lead, 320, EXACT, NORMAL), Codec::Pcmu, 160);
        for at in 1..packets.len() - 3 {
            let mut lossy = packets.clone();
            lossy.remove(at);
            assert_eq!(detect_tones(&lossy), "1224", "{lead}: packet {at} is lost");
        }
        for at in 1..short.len() - 3 {
            let mut shuffled = short.clone();
            shuffled[at..at + 3].rotate_left(1 + at % 2);
            shuffled.insert(at + 3, short[at - 1].clone());
            assert_eq!(detect_tones(&shuffled), "1224", "{lead}: packet {at} is late");
        }
    }
}

#[test]
fn suppressed_silence_separates_digits() {
    let mut packets = packets_of(&dial("777", 0, 480, EXACT, NORMAL), Codec::Pcmu, 160);
    packets.retain(|(_, samples)| samples.iter().any(|sample| *sample != 0));
    (0..).zip(&mut packets).for_each(|(sequence, (header, _))| header.sequence = sequence);
    assert_eq!(detect_tones(&packets), "777");
}

#[test]
fn detection_survives_timestamp_and_ssrc_changes() {
    let changes: [fn(&mut RtpHeader); 3] = [
        |header| header.timestamp = header.timestamp.wrapping_sub(800_000),
        |header| header.sequence = header.sequence.wrapping_sub(20),
        |header| {
            *header = RtpHeader { ssrc: 9, timestamp: header.timestamp ^ (1 << 30), ..*header }
        },
    ];
    let packets = packets_of(&dial("1224", 50, 640, EXACT, NORMAL), Codec::Pcmu, 160);
    for (change, at) in changes.iter().flat_map(|it| (0..packets.len()).map(move |at| (it, at))) {
        let mut changed = packets.clone();
        changed[at..].iter_mut().for_each(|(header, _)| change(header));
        assert_eq!(detect_tones(&changed), "1224", "{at}");
    }
}

#[test]
fn less_than_20_ms_of_a_tone_passes_unnoticed() {
    for lead in 0..160 {
        let mut receiver = DtmfReceiver::new(0);
        let mut packets = packets_of(&dial("5", lead, 800, EXACT, NORMAL), Codec::Pcmu, 160);
        packets.retain(|(header, samples)| receiver.receive_audio(0, *header, samples).1.is_none());
        let leaked = packets.iter().flat_map(|(_, samples)| samples).filter(|it| **it != 0).count();
        assert!(leaked < 160, "{lead}: {leaked} samples");
    }
}
