//! Tests that the built-in voice is complete, evenly loud and fast to decode.

use std::time::{Duration, Instant};

use speech::{AudioClip, Language, builtin_voice, clip_catalogue};

/// The clips that the product or its documentation refers to by name.
const PHRASES: [&str; 32] = [
    "all-busy",
    "callback-offer",
    "callback-taken",
    "closed",
    "confirm-keys",
    "did-you-mean",
    "digit-0",
    "digit-9",
    "duty-accept",
    "goodbye",
    "leave-message",
    "message-deleted",
    "message-kept",
    "message-menu",
    "minutes",
    "new-messages",
    "no-messages",
    "not-understood",
    "number-12",
    "one-moment",
    "please-hold",
    "press-a-key",
    "say-yes-or-no",
    "sorry",
    "too-many",
    "transferring",
    "use-keypad",
    "wait-minutes",
    "welcome",
    "you-are-number",
    "your-position",
    "your-wait",
];

/// Returns the root mean square of a clip's samples.
fn rms(clip: &AudioClip) -> f64 {
    let square = |sample: &i16| f64::from(*sample).powi(2);
    (clip.samples().iter().map(square).sum::<f64>() / clip.samples().len() as f64).sqrt()
}

#[test]
fn every_clip_exists_and_has_a_similar_loudness() {
    for language in Language::ALL {
        for name in clip_catalogue::names(language) {
            let clip = builtin_voice::find(language, name)
                .unwrap_or_else(|| panic!("{language:?} has no clip named {name}"));
            assert!(
                (0.1..15.0).contains(&clip.seconds()),
                "{language:?} {name}: {} s",
                clip.seconds()
            );
            assert!(
                (1_000.0..5_000.0).contains(&rms(&clip)),
                "{language:?} {name}: {}",
                rms(&clip)
            );
        }
    }
}

#[test]
fn clips_used_by_the_product_exist() {
    for language in Language::ALL {
        let missing =
            PHRASES.into_iter().find(|name| builtin_voice::find(language, name).is_none());
        assert_eq!(missing, None, "{language:?}");
    }
    assert_eq!(builtin_voice::find(Language::ENGLISH, "nonsense"), None);
}

#[test]
fn numbers_join_without_a_gap() {
    for language in Language::ALL {
        let clip = builtin_voice::find(language, "number-5").expect("the number clip exists");
        let is_loud = |sample: &i16| sample.unsigned_abs() > 600;
        let start = clip.samples().iter().position(is_loud).expect("the clip contains speech");
        let end = clip.samples().iter().rev().position(is_loud).expect("the clip contains speech");
        assert!(
            start < 1_200 && end < 1_600,
            "{language:?}: too much silence, {start} samples before and {end} after"
        );
    }
}

#[test]
fn phrase_decodes_within_100_ms() {
    let _ = builtin_voice::find(Language::ENGLISH, "welcome");
    let started = Instant::now();
    builtin_voice::find(Language::ENGLISH, "message-menu").expect("the voicemail menu clip exists");
    assert!(started.elapsed() < Duration::from_millis(100), "{:?}", started.elapsed());
}
