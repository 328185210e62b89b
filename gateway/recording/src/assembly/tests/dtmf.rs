//! Checks that DTMF tones are removed completely, and that other audio stays.

use super::*;

pub(super) fn digit(key: usize, amplitude: f64, ms: f64) -> f64 {
    let row = [697.0, 770.0, 852.0, 941.0][key / 4];
    let column = [1_209.0, 1_336.0, 1_477.0, 1_633.0][key % 4];
    sine(row, amplitude, ms) + sine(column, amplitude * 1.2, ms)
}

#[test]
fn every_digit_is_removed_with_its_edges() {
    for seed in 0..16 {
        let mut rng = Rng::with_seed(seed);
        let codec = CODECS[seed as usize % 4];
        let amplitude = [200.0, 1_000.0, 4_000.0, 10_000.0][seed as usize / 4];
        let mut start = 1_000;
        let presses: Vec<Period> = (0..16)
            .map(|_| {
                let press = start..start + rng.i64(40..200);
                start = press.end + rng.i64(40..200);
                press
            })
            .collect();
        let speech = tone(440.0, &[100..800, start + 200..start + 700]);
        let signal = |ms: f64| match presses.iter().position(|press| press.contains(&(ms as i64))) {
            Some(key) => digit(key, amplitude, ms),
            None => speech(ms),
        };
        let packets = Phone::new(CUSTOMER, codec).send(0..8_000, signal);
        let [left, _] = mix(8_000, capture(1, 0..8_000, &packets));
        for press in presses {
            let rest = peak(part(&left, press.start - 20..press.end + 40));
            assert!(f64::from(rest) < 20.0 + amplitude / 100.0, "seed {seed} {press:?}: {rest}");
        }
        let expected = [100..800, start + 200..start + 700];
        assert_near(&loud_periods(&left, 5), &expected, 15, &format!("seed {seed}"));
    }
}

#[test]
fn fragments_between_lost_packets_are_removed() {
    let signal =
        |ms: f64| if (1_012.0..1_208.0).contains(&ms) { digit(5, 5_000.0, ms) } else { 0.0 };
    let mut packets = Phone::new(CUSTOMER, Codec::Pcmu).send(0..2_000, signal);
    packets.retain(|p| ![1_020, 1_040, 1_060, 1_100, 1_160, 1_180].contains(&p.sent_ms));
    assert_eq!(peak(&mix(2_000, capture(1, 0..2_000, &packets))[0]), 0);
}

/// A phone that sends telephone events often lets the first packet of the tone through.
#[test]
fn single_packet_of_a_tone_is_removed_while_another_leg_talks() {
    let leak = |ms: f64| if (1_000.0..1_020.0).contains(&ms) { digit(9, 5_000.0, ms) } else { 0.0 };
    let talk = Phone::new((RecordingChannel::Agent, 3), Codec::Pcma).send(0..2_000, steady_tone);
    let both = [talk.clone(), Phone::new(AGENT, Codec::Pcmu).send(0..2_000, leak)].concat();
    assert!(mix(2_000, capture(1, 0..2_000, &both)) == mix(2_000, capture(1, 0..2_000, &talk)));
}

#[test]
#[ignore = "make nightly runs it"]
fn speech_is_not_mistaken_for_tones() -> Result<(), Box<dyn std::error::Error>> {
    let text = "Hello, I am calling about order 4729 1836 50. Oh, are you sure? Well, how long \
                will all of that take? Our law firm would rather have a full refund by tomorrow.";
    let (mut total, mut removed) = (0, 0);
    for voice in ["en", "en+f2", "en+f4", "en-us+m3", "en-us+f5", "de+f3", "es+f1", "fr"] {
        let arguments = ["--stdout", "-v", voice, text];
        let wav = std::process::Command::new("espeak-ng").args(arguments).output()?.stdout;
        let speech = wav.get(44..).ok_or("espeak-ng wrote no audio")?.as_chunks().0;
        for gain in [1.0, 0.1] {
            // espeak-ng writes 22,050 samples per second.
            let sample =
                |n: usize| Some(f64::from(i16::from_le_bytes(*speech.get(n * 441 / 320)?)));
            let audio: Vec<i16> = (0..).map_while(sample).map(|s| (s * gain) as i16).collect();
            total += audio.len() as i64;
            removed += muted_length(&audio);
        }
    }
    assert!(total > ms_to_samples(120_000) && removed * 200 < total, "{removed} of {total}");
    Ok(())
}

/// The French and the Russian voice were not used to choose the limits of the remover.
#[test]
#[ignore = "needs recorded speech from `tests/packages.sh speech`; make nightly runs it"]
fn recorded_speech_is_rarely_muted() {
    let corpora = [
        "find /usr/share/asterisk/sounds/fr_CA_f_June -name '*.wav' | grep -v 'silence/\\|beep\\|tone\\|monkeys'",
        "find /usr/share/asterisk/sounds/ru_RU_f_IvrvoiceRU -name '*.wav' | grep -v 'silence/\\|beep\\|tone\\|monkeys'",
        "ls /usr/share/codec2/wav/all.wav /usr/share/codec2/wav/ve9qrp.wav /usr/share/codec2/wav/vk5qi.wav",
    ];
    for files in corpora {
        for codec in ["-t wav", "-t amr-nb -C 4"] {
            let format = codec.split(' ').nth(1).unwrap_or_default();
            let script = format!(
                "sox -V1 $({files} | sort) {codec} - | sox -V1 -t {format} - -t s16 -r 16000 -"
            );
            let audio = super::dtmf_judges::run_filter(&script, &[]);
            let total_ms = audio.len() as i64 / SAMPLES_PER_MS;
            let muted_ms = muted_length(&audio) / SAMPLES_PER_MS;
            eprintln!("{files}, {format}: {muted_ms} ms of {total_ms} ms are muted");
            assert!(total_ms > 180_000 && muted_ms * 200 < total_ms);
        }
    }
}

/// Returns how many of these samples at 16 kHz the remover silences.
fn muted_length(samples: &[i16]) -> i64 {
    let mut audio = leg_audio::LegAudio::default();
    audio.request_rate(SampleRate::Wide);
    audio.write(0, samples);

    let mut finder = dtmf_removal::ToneFinder::default();
    let (mut start, mut muted) = (0, 0);
    while audio.length() > 0 {
        let frame = start..start + ms_to_samples(60);
        finder.search(start..start + dtmf_removal::SEARCH_AHEAD, &audio);
        muted += finder.tones(frame.clone()).map(|range| range.end - range.start).sum::<i64>();
        audio.take_frame();
        start = frame.end;
    }
    muted
}
