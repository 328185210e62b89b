//! Finds the audio to play for each part of an announcement, such as a prompt, a number, a caller's
//! name or a voicemail.
//!
//! For a prompt, the first choice is the tenant's own audio in the caller's language. The second is
//! a file in the `--prompts` directory, and the last is the built-in voice.

use std::{
    collections::VecDeque,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
};

use media::MediaPlane;
use speech::{
    Language, builtin_voice,
    spoken_values::{self, Locale, SpokenValue},
};

use crate::{caller_name_tts::CallerNameTts, cluster_config::ClusterConfigView, text_read_back};

/// Prefix under which the media plane caches prompt audio that was downloaded from the cluster.
const AUDIO_PREFIX: &str = "sound/";
/// Prefix under which the media plane caches the built-in voice's clips.
const VOICE_PREFIX: &str = "voice/";
/// Marks a part of an announcement as a caller's name to be spoken by text-to-speech, as in
/// `=name:Anna`.
const CALLER_NAME_PREFIX: &str = "=name:";
/// Marks a part of an announcement as a text that the caller must hear even without text-to-speech.
const TEXT_PREFIX: &str = "=text:";
/// Marks a part of an announcement as a sentence of a flow.
const SENTENCE_PREFIX: &str = "=say:";
/// Prefix under which the media plane caches voicemail audio.
const VOICEMAIL_PREFIX: &str = "message/";
/// Maximum number of voicemails cached for replay.
const VOICEMAILS_MAX: usize = 64;

/// Resolves prompt names and manages prompt and voicemail audio in the media plane.
#[derive(Clone)]
pub(crate) struct PromptResolver {
    media: MediaPlane,
    caller_names: CallerNameTts,
    /// The cached voicemails, oldest first.
    voicemails: Arc<Mutex<VecDeque<String>>>,
    /// False until the first attempt to load the prompts has ended.
    loaded_once: Arc<AtomicBool>,
}

/// Returns true if the media plane can play this prompt audio.
pub(crate) fn is_audio_loaded(media: &MediaPlane, audio_id: &str) -> bool {
    media.has_prompt(&format!("{AUDIO_PREFIX}{audio_id}"))
}

impl PromptResolver {
    pub(crate) fn new(
        media: MediaPlane,
        caller_names: CallerNameTts,
        loaded_once: Arc<AtomicBool>,
    ) -> Self {
        Self { media, caller_names, voicemails: Arc::default(), loaded_once }
    }

    /// Caches a voicemail for playback and evicts the oldest one if the cache is full.
    pub(crate) fn cache_voicemail(&self, audio_id: &str, samples: &[i16]) {
        let name = format!("{VOICEMAIL_PREFIX}{audio_id}");
        if !self.media.put_prompt(&name, samples) {
            tracing::error!("cannot play a voicemail: the gateway's audio cache is full");
            return;
        }
        let mut voicemails = self.voicemails.lock().unwrap_or_else(PoisonError::into_inner);
        voicemails.retain(|resolved| *resolved != name);
        voicemails.push_back(name);
        if voicemails.len() > VOICEMAILS_MAX
            && let Some(first) = voicemails.pop_front()
        {
            self.media.retain_prompts(&|name| name != first);
        }
    }

    /// Returns the audio file ID if this part of an announcement is a voicemail that is not cached
    /// yet.
    pub(crate) fn missing_voicemail<'a>(&self, part: &'a str) -> Option<&'a str> {
        part.strip_prefix(VOICEMAIL_PREFIX).filter(|_| !self.media.has_prompt(part))
    }

    /// Returns true if this part of an announcement is prompt audio that is still on its way.
    pub(crate) fn is_loading(&self, part: &str) -> bool {
        !self.loaded_once.load(SeqCst)
            && part.starts_with(AUDIO_PREFIX)
            && !self.media.has_prompt(part)
    }

    /// Returns true if the media plane has the audio of a resolved part.
    pub(crate) fn can_play(&self, part: &str) -> bool {
        self.media.has_prompt(part)
    }

    /// Notes that an attempt to load the prompts has ended. Returns true if it was the first.
    pub(crate) fn finish_loading(&self) -> bool {
        !self.loaded_once.swap(true, SeqCst)
    }

    /// Returns true if the prompt audio with this ID is loaded.
    pub(crate) fn has_audio(&self, audio_id: &str) -> bool {
        is_audio_loaded(&self.media, audio_id)
    }

    /// Loads prompt audio. Returns false if the cache is full.
    pub(crate) fn load_audio(&self, audio_id: &str, samples: &[i16]) -> bool {
        self.media.put_prompt(&format!("{AUDIO_PREFIX}{audio_id}"), samples)
    }

    /// Unloads the prompt audio for which `is_wanted` returns false.
    pub(crate) fn retain_audio(&self, is_wanted: impl Fn(&str) -> bool) {
        self.media.retain_prompts(&|name| name.strip_prefix(AUDIO_PREFIX).is_none_or(&is_wanted));
    }

    /// Returns the keys of the cached audio clips to play for an announcement, in order. A part is
    /// a prompt name unless it starts with `=` (a name or value to speak), `@` (a voicemail) or `#`
    /// (a number).
    pub(crate) fn resolve_parts(
        &self,
        view: &ClusterConfigView,
        tenant: u32,
        language: &str,
        parts: &[String],
    ) -> Vec<String> {
        let tenant_language = view.languages.of_tenant(tenant);
        let tag = if language.is_empty() { tenant_language } else { language };
        let voice_language = Language::from_tag(tag).unwrap_or(Language::ENGLISH);

        let mut resolved = Vec::with_capacity(parts.len());
        for part in parts {
            if let Some(name) = part.strip_prefix(CALLER_NAME_PREFIX) {
                resolved.push(self.caller_names.prompt_name(tenant, name, tag));
            } else if let Some(text) = part.strip_prefix(SENTENCE_PREFIX) {
                resolved.push(self.caller_names.sentence_prompt(tenant, text, tag));
            } else if let Some(text) = part.strip_prefix(TEXT_PREFIX) {
                let prompt = |piece| self.caller_names.read_back_prompt(tenant, piece, tag);
                resolved.extend(text_read_back::pieces(text).into_iter().map(prompt));
            } else if let Some(input) = part.strip_prefix('=') {
                let (format, text) = input.split_once(':').unwrap_or(("digits", input));
                // The shard has usually checked the value already. It cannot check secret DTMF
                // digits, and checks nothing before cluster version 14.
                let locale = Locale::of_languages([tenant_language, tag]);
                match SpokenValue::parse(format, text, &locale) {
                    Ok(value) => resolved.extend(self.resolve_value(&value, voice_language)),
                    Err(error) => {
                        tracing::warn!(tenant, %error, "cannot read a value aloud; leaving it out");
                    }
                }
            } else if let Some(audio_id) = part.strip_prefix('@') {
                resolved.push(format!("{VOICEMAIL_PREFIX}{audio_id}"));
            } else if let Some(number) = part.strip_prefix('#') {
                // Recordings of numbers in the `--prompts` directory take precedence over the
                // built-in voice, but only if they cover the whole number.
                let has_digit = |digit: char| self.media.has_prompt(&format!("digit-{digit}"));
                let has_own = self.media.has_prompt(&format!("number-{number}"))
                    || (self.media.has_prompt("digit-0") && number.chars().all(has_digit));
                match number.parse() {
                    Ok(number) if !has_own => resolved
                        .extend(self.resolve_value(&SpokenValue::Number(number), voice_language)),
                    _ => resolved.push(part.clone()),
                }
            } else {
                resolved.push(self.resolve_prompt(view, tenant, [language, tenant_language], part));
            }
        }
        resolved
    }

    /// Returns the key of the cached audio to play for `prompt`. It prefers the tenant's own audio,
    /// then a local audio file, then the built-in voice. `languages` holds the caller's language
    /// and the tenant's default language.
    pub(crate) fn resolve_prompt(
        &self,
        view: &ClusterConfigView,
        tenant: u32,
        languages: [&str; 2],
        prompt: &str,
    ) -> String {
        let audio_id = view
            .prompts
            .audio_id(tenant, prompt, languages)
            .filter(|audio_id| !self.loaded_once.load(SeqCst) || self.has_audio(audio_id));
        if let Some(audio_id) = audio_id {
            return format!("{AUDIO_PREFIX}{audio_id}");
        }
        if self.media.has_prompt(prompt) {
            return prompt.to_owned();
        }
        let language = languages
            .into_iter()
            .find(|language| !language.is_empty())
            .and_then(Language::from_tag);
        self.builtin_clip(language.unwrap_or(Language::ENGLISH), prompt)
            .unwrap_or_else(|| prompt.to_owned())
    }

    /// Returns the clips that speak a value. If any of them is unavailable, it returns none,
    /// because the rest would be a different value.
    fn resolve_value(&self, value: &SpokenValue, language: Language) -> Vec<String> {
        let names = spoken_values::to_clip_names(value, language);
        let clips: Option<Vec<String>> =
            names.iter().map(|clip| self.builtin_clip(language, clip)).collect();
        clips.unwrap_or_else(|| {
            tracing::error!("cannot read a value aloud: the gateway's audio cache is full");
            Vec::new()
        })
    }

    /// Returns the audio cache key of one of the built-in voice's recordings, and loads the
    /// recording on first use. Returns `None` if it does not exist or cannot be cached.
    fn builtin_clip(&self, language: Language, clip: &str) -> Option<String> {
        let name = format!("{VOICE_PREFIX}{}/{clip}", language.code());
        let is_loaded = self.media.has_prompt(&name);
        (is_loaded || self.media.put_prompt(&name, builtin_voice::find(language, clip)?.samples()))
            .then_some(name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a resolver whose audio cache holds `prompts_seconds_max` seconds.
    fn resolver(prompts_seconds_max: u32) -> PromptResolver {
        let config = media::MediaConfig { prompts_seconds_max, ..media::MediaConfig::default() };
        let (media, _events) = MediaPlane::start(config).expect("the media plane starts");
        let nodes = crate::grpc_channels::node_channels(mtls::ClusterTls::off());
        PromptResolver::new(
            media.clone(),
            CallerNameTts::new(media, &[], Arc::default(), nodes),
            Arc::default(),
        )
    }

    #[tokio::test]
    async fn value_is_spoken_completely_or_not_at_all() {
        let update = proto::v1::DirectoryView { secret: vec![0; 32], ..Default::default() };
        let view = ClusterConfigView::updated(None, update);
        let view = view.unwrap().expect("the first update is applied");
        let clips = |prompts: &PromptResolver, part: &str| {
            prompts.resolve_parts(&view, 1, "en", &[part.to_owned()])
        };
        let prompts = resolver(60);
        assert_eq!(clips(&prompts, "=money:$12"), ["voice/en/number-12", "voice/en/dollars"]);
        for part in ["=time:soon", "=money:1.500 EUR", "=date:01/02/2027", "=digits:12.5"] {
            assert_eq!(clips(&prompts, part), [""; 0], "{part}");
        }
        assert_eq!(clips(&resolver(1), "=number:123456"), [""; 0], "the cache is too small");
    }

    #[tokio::test]
    async fn text_is_spelled_without_text_to_speech() {
        let update = proto::v1::DirectoryView { secret: vec![0; 32], ..Default::default() };
        let view = ClusterConfigView::updated(None, update);
        let view = view.unwrap().expect("the first update is applied");
        let prompts = resolver(60);
        let clips = prompts.resolve_parts(&view, 1, "en", &["=text:Ann".to_owned()]);
        assert_eq!(clips, ["text/en/Ann"]);
        let spelled = async {
            while !prompts.media.has_prompt("text/en/Ann") {
                tokio::task::yield_now().await;
            }
        };
        let limit = std::time::Duration::from_secs(30);
        tokio::time::timeout(limit, spelled).await.expect("the audio is cached");
    }

    #[tokio::test]
    async fn oversized_voicemail_is_not_cached_as_silence() {
        let prompts = resolver(1);
        assert!(
            prompts.load_audio("hello", &[1_000; 8_000]),
            "one second of audio fits into the cache"
        );
        assert!(!prompts.load_audio("more", &[1_000]), "no more audio fits into the cache");
        assert_eq!(
            prompts.missing_voicemail("message/said"),
            Some("said"),
            "an uncached voicemail must be fetched"
        );
        prompts.cache_voicemail("said", &[1_000; 16_000]);
        assert_eq!(
            prompts.missing_voicemail("message/said"),
            Some("said"),
            "the next playback tries again"
        );
    }
}
