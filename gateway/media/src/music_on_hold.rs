//! Synthesizes the built-in music on hold and signal tones at startup. The result is identical on
//! every machine.
//!
//! The music is a seamless 24-second loop. Two background notes ([`DRONE_HZ`], at about
//! [`DRONE_AMPLITUDE`]) sound throughout, so that any quarter of a second can be recognised as the
//! music. The melody uses a pentatonic scale ([`SCALE_HZ`]) that is tuned to those notes.

use std::f64::consts::TAU;

use crate::tone_detection::SAMPLE_RATE_HZ;

/// The frequencies of the two sustained background notes (the drone) of the built-in music on hold.
pub const DRONE_HZ: [f64; 2] = [262.0, 393.0];

/// The mean amplitude of each sustained background note of the music on hold, in 16-bit PCM units.
/// The volume swells and fades by 25%.
pub const DRONE_AMPLITUDE: f64 = 700.0;

/// The notes of the melody: C5 D5 E5 G5 A5 C6.
pub const SCALE_HZ: [f64; 6] = [524.0, 589.5, 655.0, 786.0, 873.0, 1_048.0];

/// The length of the music loop in seconds.
pub const SECONDS: u32 = 24;

const NOTE_AMPLITUDE: f64 = 1_500.0;
const BEATS: usize = 48;
const BEAT_SAMPLES: usize = (SECONDS * SAMPLE_RATE_HZ) as usize / BEATS;

/// The melody of the music on hold, with one character per half-second beat. A digit is an index
/// into `SCALE_HZ`, and `_` is a rest.
const MELODY: &[u8; BEATS] = b"0_2_3__24_3_2___2_3_4__35_4_3___4_3_2__31_2_0___";

/// Returns the whole music loop as 8 kHz linear PCM.
pub fn samples() -> Vec<i16> {
    let length = (SECONDS * SAMPLE_RATE_HZ) as usize;
    let mut audio = vec![0.0f64; length];
    for (n, sample) in audio.iter_mut().enumerate() {
        let seconds = n as f64 / f64::from(SAMPLE_RATE_HZ);
        for (hz, swells) in DRONE_HZ.into_iter().zip([3.0, 4.0]) {
            // Both the tone and its slow volume swell complete a whole number of cycles per loop,
            // so the music repeats without a click.
            let swell = 1.0 + 0.25 * (TAU * swells * seconds / f64::from(SECONDS)).sin();
            *sample += DRONE_AMPLITUDE * swell * (TAU * hz * seconds).sin();
        }
    }
    for (beat, note) in MELODY.iter().enumerate() {
        if let Some(hz) = note.checked_sub(b'0').and_then(|index| SCALE_HZ.get(usize::from(index)))
        {
            pluck(&mut audio, beat * BEAT_SAMPLES, *hz);
        }
    }
    audio.into_iter().map(|sample| sample.round().clamp(-32_768.0, 32_767.0) as i16).collect()
}

/// The frequencies of the two successive notes of [`chime`].
pub const CHIME_HZ: [f64; 2] = [660.0, 880.0];

/// Returns the two-note chime that replaces an announcement whose prompts are missing.
pub fn chime() -> Vec<i16> {
    notes(&CHIME_HZ)
}

/// The frequencies of the rising confirmation tone, which plays when a feature code (star code)
/// dialled by an agent succeeds.
pub const CONFIRMATION_HZ: [f64; 3] = [524.0, 655.0, 786.0];
/// The frequency of the error tone, a low note that plays twice when a feature code (star code)
/// fails.
pub const ERROR_HZ: f64 = 220.0;

/// Returns the samples of the confirmation tone ([`CONFIRMATION_HZ`]).
pub fn confirmation_tone() -> Vec<i16> {
    notes(&CONFIRMATION_HZ)
}

/// Returns the samples of the error tone ([`ERROR_HZ`]).
pub fn error_tone() -> Vec<i16> {
    notes(&[ERROR_HZ, 0.0, ERROR_HZ])
}

/// The frequencies of the falling tone that tells an agent that the recording is paused or stopped.
pub const PAUSE_HZ: [f64; 2] = [1_048.0, 393.0];

/// Returns the samples of the pause tone ([`PAUSE_HZ`]).
pub fn pause_tone() -> Vec<i16> {
    notes(&PAUSE_HZ)
}

/// The frequency of the beep that signals the start of a recording.
pub const BEEP_HZ: f64 = 1_000.0;

/// Returns the samples of the recording beep ([`BEEP_HZ`]).
pub fn beep() -> Vec<i16> {
    notes(&[BEEP_HZ])
}

/// The frequency of the zip tone, which tells an agent that a call has been answered automatically.
pub const ZIP_TONE_HZ: f64 = 480.0;

/// Returns the samples of the zip tone ([`ZIP_TONE_HZ`]). The pause before it lets a phone that has just
/// answered open its audio.
pub fn zip_tone() -> Vec<i16> {
    notes(&[0.0, ZIP_TONE_HZ])
}

/// Synthesizes a sequence of quarter-second sine tones, one for each frequency in `hz`. A frequency
/// of 0 produces silence.
fn notes(hz: &[f64]) -> Vec<i16> {
    const NOTE_SAMPLES: usize = SAMPLE_RATE_HZ as usize / 4;
    let note = |hz: f64| {
        (0..NOTE_SAMPLES).map(move |n| {
            let edge = (n.min(NOTE_SAMPLES - n) as f64 / 160.0).min(1.0);
            (2.0 * NOTE_AMPLITUDE * edge * (TAU * hz * n as f64 / f64::from(SAMPLE_RATE_HZ)).sin())
                .round() as i16
        })
    };
    hz.iter().copied().flat_map(note).collect()
}

/// Returns the ringback tone that most countries use (ITU-T E.180): one second of [`RINGING_HZ`]
/// and four seconds of silence.
pub fn ringing() -> Vec<i16> {
    const SECOND: usize = SAMPLE_RATE_HZ as usize;
    let wave = |n: usize| (TAU * RINGING_HZ * n as f64 / f64::from(SAMPLE_RATE_HZ)).sin();
    let tone = (0..SECOND).map(|n| (2.0 * NOTE_AMPLITUDE * wave(n)).round() as i16);
    tone.chain(std::iter::repeat_n(0, 4 * SECOND)).collect()
}

/// The frequency of the ringback tone.
pub const RINGING_HZ: f64 = 425.0;

/// Mixes a soft plucked note into the music at sample `start`. A note that decays past the end of
/// the music loop wraps around to its beginning.
fn pluck(audio: &mut [f64], start: usize, hz: f64) {
    let length = audio.len();
    for n in 0..SAMPLE_RATE_HZ as usize * 2 {
        let seconds = n as f64 / f64::from(SAMPLE_RATE_HZ);
        let attack = (seconds / 0.03).min(1.0);
        let release = ((2.0 - seconds) / 0.2).min(1.0);
        let level = NOTE_AMPLITUDE * attack * release * (-2.5 * seconds).exp();
        let wave = (TAU * hz * seconds).sin()
            + 0.2 * (2.0 * TAU * hz * seconds).sin() * (-4.0 * seconds).exp();
        audio[(start + n) % length] += level * wave;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tone_detection::amplitude;

    #[test]
    fn drone_is_present_in_every_quarter_second() {
        for window in samples().as_chunks::<2_000>().0 {
            for hz in DRONE_HZ {
                assert!(amplitude(window, hz) > DRONE_AMPLITUDE * 0.6);
            }
            for hz in [325.0, 1_700.0, 2_500.0] {
                assert!(amplitude(window, hz) < DRONE_AMPLITUDE * 0.2, "{hz}");
            }
        }
    }

    #[test]
    fn melody_matches_the_score() {
        let audio = samples();
        for (beat, note) in MELODY.iter().enumerate().filter(|(_, note)| **note != b'_') {
            let start = beat * BEAT_SAMPLES;
            let level = amplitude(&audio[start..start + 2_000], SCALE_HZ[usize::from(note - b'0')]);
            assert!(level > 600.0, "the note at beat {beat} is too quiet: {level}");
        }
    }

    #[test]
    fn music_is_quiet_and_loops_seamlessly() {
        let audio = samples();
        let loudest =
            audio.iter().map(|sample| sample.unsigned_abs()).max().expect("the music is not empty");
        assert!((2_000..8_000).contains(&loudest), "{loudest}");
        let step = |n: usize| (i32::from(audio[(n + 1) % audio.len()]) - i32::from(audio[n])).abs();
        let largest = (0..audio.len() - 1).map(step).max().expect("the music is not empty");
        assert!(step(audio.len() - 1) <= largest);
        assert_eq!(audio.len() % 160, 0);
        assert_eq!(audio, samples());
    }
}
