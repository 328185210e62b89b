//! The built-in voice: recorded phrases and number clips in each language, so that a new cluster
//! works without a TTS engine.

use std::collections::HashMap;
use std::sync::{LazyLock, OnceLock};

use crate::language::PerLanguage;
use crate::voice_pack::VoicePack;
use crate::{AudioClip, Language, clip_catalogue};

/// Pause after a sentence in samples (0.2 s).
const SENTENCE_PAUSE: usize = crate::SAMPLE_RATE_HZ as usize / 5;
/// Pause between a phrase and the number that completes it, in samples (0.1 s).
const NUMBER_PAUSE: usize = SENTENCE_PAUSE / 2;

/// The decoded clips by name. Each is decoded on first use.
type ClipCache = HashMap<&'static str, OnceLock<AudioClip>>;

struct BuiltinVoice {
    pack: VoicePack<'static>,
    clips: ClipCache,
}

static VOICES: LazyLock<PerLanguage<BuiltinVoice>> =
    LazyLock::new(|| PerLanguage::new(BuiltinVoice::new));

/// Returns a clip by name, such as `goodbye` or `number-21`, or `None` if the language has no such
/// clip.
pub fn find(language: Language, name: &str) -> Option<AudioClip> {
    VOICES.get(language).find(language, &clip_catalogue::canonical_name(name))
}

impl BuiltinVoice {
    fn new(language: Language) -> BuiltinVoice {
        let clips = clip_catalogue::names(language).into_iter().map(|name| (name, OnceLock::new()));
        BuiltinVoice { pack: VoicePack::parse(language.voice_pack_file()), clips: clips.collect() }
    }

    fn find(&self, language: Language, name: &str) -> Option<AudioClip> {
        let cached = self.clips.get(name)?;
        if let Some(clip) = cached.get() {
            return Some(clip.clone());
        }
        let mut samples = self.pack.decode_clip(name)?.samples().to_vec();
        let pause = match clip_catalogue::clip_text(language, name)?.chars().last() {
            Some('.') => SENTENCE_PAUSE,
            Some(':') => NUMBER_PAUSE,
            _ => 0,
        };
        samples.resize(samples.len() + pause, 0);
        Some(cached.get_or_init(|| AudioClip::from(samples)).clone())
    }
}
