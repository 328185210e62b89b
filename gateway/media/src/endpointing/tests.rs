use std::f32::consts::TAU;

use speech::{Language, builtin_voice};

use super::*;
use crate::voice_activity::mean_amplitude;
use crate::{Codec, g711};

const END_SILENCE_MS: u64 = 700;

fn silence(ms: usize) -> Vec<i16> {
    vec![0; ms * 8]
}

/// Returns a built-in phrase without the silence around it.
fn phrase(language: Language, name: &str) -> Vec<i16> {
    let clip = builtin_voice::find(language, name).expect("the phrase is built in");
    let is_loud = |sample: &i16| sample.unsigned_abs() > 500;
    let start = clip.samples().iter().position(is_loud).expect("the phrase is audible");
    let end = clip.samples().iter().rposition(is_loud).expect("the phrase is audible");
    clip.samples()[start..end].to_vec()
}

fn attenuated(audio: &[i16], divisor: i16) -> Vec<i16> {
    audio.iter().map(|sample| sample / divisor).collect()
}

fn tone(frequencies: &[f32], amplitude: f32, ms: usize) -> Vec<i16> {
    let wave = |n: usize, hz: f32| amplitude * (TAU * hz * n as f32 / 8_000.0).sin();
    (0..ms * 8).map(|n| frequencies.iter().map(|hz| wave(n, *hz)).sum::<f32>() as i16).collect()
}

/// Adds white noise of this amplitude, and the quantisation noise of G.711.
fn over_the_line(audio: &[i16], noise: i16) -> Vec<i16> {
    let mut rng = fastrand::Rng::with_seed(1);
    let noisy = audio.iter().map(|sample| sample.saturating_add(rng.i16(-noise..=noise)));
    noisy.map(|sample| g711::decode(Codec::Pcmu, g711::encode(Codec::Pcmu, sample))).collect()
}

/// Returns the endpointer after it has received the audio in packets of 30 ms.
fn listen(audio: &[i16], prompt_level: u32) -> Endpointer {
    let mut endpointer = Endpointer::new(END_SILENCE_MS);
    audio.chunks(240).for_each(|packet| endpointer.push(packet, prompt_level));
    endpointer
}

fn contains(audio: &[i16], part: &[i16]) -> bool {
    audio.windows(part.len()).any(|window| window == part)
}

#[test]
fn short_words_and_sentences_are_kept_whole() {
    for language in Language::ALL {
        for name in ["number-2", "number-6", "number-8", "number-9", "please-hold"] {
            for (divisor, noise) in [(1, 0), (1, 400), (10, 8)] {
                let voice = attenuated(&phrase(language, name), divisor);
                let line =
                    over_the_line(&[silence(2_010), voice.clone(), silence(900)].concat(), noise);
                let endpointer = listen(&line, 0);
                let case = format!("{language:?} {name} at 1/{divisor} with noise {noise}");
                assert_eq!(
                    endpointer.state(),
                    EndpointerState::Ended { silence_ms: 700 },
                    "{case}"
                );
                let samples = endpointer.utterance();
                assert!(contains(&samples, &line[2_010 * 8..][..voice.len()]), "{case}");
                assert!(samples.len() <= voice.len() + 700 * 8, "{case}");
            }
        }
    }
}

#[test]
fn word_without_any_audio_around_it_is_speech() {
    for language in Language::ALL {
        let voice = phrase(language, "number-9");
        let endpointer = listen(&voice, 0);
        assert!(matches!(endpointer.state(), EndpointerState::Speaking { .. }), "{language:?}");
        assert!(endpointer.utterance().starts_with(&voice), "{language:?}");
    }
}

#[test]
fn short_pause_continues_the_utterance_and_long_pause_ends_it() {
    let word = phrase(Language::ALL[0], "number-9");
    let length_ms = |pause_ms| {
        let audio = [word.clone(), silence(pause_ms), word.clone(), silence(900)].concat();
        listen(&audio, 0).utterance().len() / 8
    };
    let word_ms = word.len() / 8;
    assert!(length_ms(660) >= 2 * word_ms + 660, "{}", length_ms(660));
    assert!(length_ms(800) <= word_ms + 340, "{}", length_ms(800));
}

#[test]
fn noise_and_clicks_are_not_speech() {
    let click: Vec<i16> =
        (1..200).map(|n| if n % 7 < 3 { 30_000 / n } else { -20_000 / n }).collect();
    let clicks = [silence(1_005), click.clone(), silence(100), click, silence(500)].concat();
    for noise in [0, 8, 600, 8_000] {
        let sudden = [silence(500), over_the_line(&clicks, noise)].concat();
        assert_eq!(listen(&sudden, 0).state(), EndpointerState::Waiting, "{noise}");
    }
}

#[test]
fn tones_are_not_speech() {
    let tones: [&[f32]; 8] = [
        &[697.0, 1_209.0],
        &[941.0, 1_477.0],
        &[350.0, 440.0],
        &[440.0, 480.0],
        &[480.0, 620.0],
        &[425.0],
        &[1_100.0],
        &[2_100.0],
    ];
    for frequencies in tones {
        for ms in [45, 55, 70, 300] {
            for (amplitude, noise) in [(500.0, 8), (8_000.0, 0), (4_000.0, 400)] {
                let beeps =
                    [tone(frequencies, amplitude, ms), silence(53)].concat().repeat(300 / ms);
                let line = over_the_line(&[silence(205), beeps].concat(), noise);
                let case = format!("{frequencies:?} for {ms} ms at {amplitude}");
                assert_eq!(listen(&line, 0).state(), EndpointerState::Waiting, "{case}");
            }
        }
    }
}

#[test]
fn noise_or_busy_tone_after_the_speech_does_not_prolong_it() {
    let busy = [tone(&[425.0], 5_000.0, 240), silence(240)].concat().repeat(3);
    for after in [busy, over_the_line(&silence(1_200), 4_000)] {
        let audio = [silence(500), phrase(Language::ALL[0], "please-hold"), after].concat();
        assert!(matches!(listen(&audio, 0).state(), EndpointerState::Ended { .. }));
    }
}

#[test]
fn echo_of_the_prompt_is_not_speech_but_the_caller_is() {
    let prompt = phrase(Language::ALL[0], "please-hold");
    let levels = prompt.chunks(FRAME_SAMPLES).map(|frame| mean_amplitude(frame.iter().copied()));
    let prompt_level = levels.max().expect("the prompt has audio");
    let echo = attenuated(&prompt, 12);
    assert_eq!(listen(&echo, prompt_level).state(), EndpointerState::Waiting);
    assert_ne!(listen(&echo, 0).state(), EndpointerState::Waiting);
    assert_ne!(listen(&attenuated(&prompt, 3), prompt_level).state(), EndpointerState::Waiting);
}

#[test]
fn echo_of_the_waiting_tone_is_never_speech() {
    let tone = crate::waiting_tone::samples().repeat(2);
    let clipped: Vec<i16> = tone.iter().map(|sample| *sample.clamp(&-300, &700)).collect();
    for echo in [&tone, &clipped, &attenuated(&tone, 6)] {
        for (delay_ms, noise) in (500..520).zip([0, 8, 100].into_iter().cycle()) {
            let line = over_the_line(&[silence(delay_ms), echo.clone()].concat(), noise);
            assert_eq!(listen(&line, 0).state(), EndpointerState::Waiting, "{delay_ms}");
        }
    }
}

#[test]
fn endless_speech_is_truncated_and_endless_silence_is_not_stored() {
    let sentence = [phrase(Language::ALL[0], "please-hold"), silence(100)].concat();
    let utterance = listen(&sentence.repeat(20 * 8_000 / sentence.len()), 0).utterance();
    assert_eq!(utterance.len(), 15 * 8_000);
    assert!(listen(&silence(60_000), 0).samples.len() < 8_000);
}
