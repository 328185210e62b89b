//! Provides text-to-speech (TTS) audio of a caller's name, so that a greeting can address the
//! caller by name.
//!
//! A cluster node synthesises the name while the preceding part of the greeting plays. If the audio
//! is not ready in time, the greeting continues without it. The audio is cached in memory only.
//!
//! The read-back of a slot's text is synthesised in the same way, but is spelled instead of omitted.
//! An announcement waits for a flow's sentence, and is reported as incomplete without it.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use fair_share::{FairSemaphore, Limits};
use media::MediaPlane;
use mtls::GrpcChannelPool;
use proto::v1::{SpeakNameRequest, sounds_client::SoundsClient};
use speech::Language;
use tokio::{
    runtime::Handle,
    task::spawn_blocking,
    time::{Instant, sleep, timeout},
};

use crate::{
    audio_download::receive_audio, cluster_config::SharedDirectory,
    cluster_config_sync::known_endpoints, node_requests::NodeRotation, text_read_back,
};

/// The prefix of the keys under which the synthesised audio of caller names is stored in the
/// gateway's audio cache. A full key is `name/<language>/<name>`.
const NAME_PREFIX: &str = media::OPTIONAL_PREFIX;
/// The prefix of the keys of read-back texts.
const TEXT_PREFIX: &str = "text/";
/// A read-back is spelled if its audio takes longer than this. The announcement would skip it after
/// the prompt `did-you-mean` and a further [`media::LATE_MS_MAX`].
const READ_BACK_TIMEOUT: Duration = Duration::from_millis(3_500);
/// Maximum number of caller names whose synthesised audio is cached.
const NAMES_MAX: usize = 500;
/// The total length of the cached sentences: 20 minutes. They share the audio cache with the prompts.
const SENTENCE_SAMPLES_MAX: usize = 20 * 60 * 8_000;
/// The concurrent TTS requests. A greeting omits a name that is beyond its tenant's share.
const REQUESTS: Limits = Limits::new(64, 16);
/// The timeout for synthesising a caller's name. A greeting gives up on the name sooner, but a late
/// result is still worth caching for that caller's next call.
const TTS_TIMEOUT: Duration = Duration::from_secs(10);

/// Converts caller names to speech and caches the audio. It is cheap to clone. Its requests run on
/// the tokio runtime in which it was created.
#[derive(Clone)]
pub(crate) struct CallerNameTts {
    media: MediaPlane,
    nodes: Arc<[String]>,
    directory: SharedDirectory,
    channels: GrpcChannelPool,
    runtime: Handle,
    /// The prompt names under which synthesised caller names are cached in the media plane, oldest
    /// first.
    cached: Arc<Mutex<VecDeque<String>>>,
    /// The cached sentences with their lengths, least recently used first.
    sentences: Arc<Mutex<VecDeque<(String, usize)>>>,
    permits: FairSemaphore,
    rotation: NodeRotation,
}

impl CallerNameTts {
    pub(crate) fn new(
        media: MediaPlane,
        nodes: &[String],
        directory: SharedDirectory,
        channels: GrpcChannelPool,
    ) -> Self {
        Self {
            media,
            nodes: nodes.into(),
            directory,
            channels,
            runtime: Handle::current(),
            cached: Arc::default(),
            sentences: Arc::default(),
            permits: FairSemaphore::new("caller_names", REQUESTS),
            rotation: NodeRotation::default(),
        }
    }

    /// Returns the key under which the spoken form of a caller's name is stored in the audio cache.
    /// If the audio is not there yet, text-to-speech is started in the background.
    pub(crate) fn prompt_name(&self, tenant: u32, name: &str, language: &str) -> String {
        let prompt_name = format!("{NAME_PREFIX}{language}/{name}");
        if !self.media.reserve_prompt(&prompt_name) {
            return prompt_name;
        }
        let Some(slot) = self.permits.try_acquire(&tenant.to_string()) else {
            self.evict(&prompt_name);
            return prompt_name;
        };
        let names = self.clone();
        let reserved_name = prompt_name.clone();
        let request = SpeakNameRequest {
            name: name.to_owned(),
            language: language.to_owned(),
            tenant_number: tenant,
            is_sentence: false,
        };

        self.runtime.spawn(async move {
            let started = Instant::now();
            let audio = names.synthesize(&request).await;
            let took_ms = started.elapsed().as_millis() as u64;
            if audio.is_some() && took_ms > media::LATE_MS_MAX {
                tracing::warn!(
                    took_ms,
                    "text-to-speech for a caller's name is slow, so the greeting may omit the name; \
                     use --tts-url with a service that keeps its model loaded"
                );
            }
            match audio {
                Some(audio) if names.media.put_prompt(&reserved_name, audio.samples()) => {
                    names.cache(reserved_name)
                }
                _ => {
                    // The caller's name could not be synthesised or cached. Store empty audio, so
                    // that greetings stop waiting for the name. Then evict it, so that the next
                    // call tries again.
                    names.media.put_prompt(&reserved_name, &[]);
                    names.evict(&reserved_name);
                }
            }
            drop(slot);
        });
        prompt_name
    }

    /// Returns the key of the audio that reads a short text back, and prepares that audio in the
    /// background if it is not cached.
    pub(crate) fn read_back_prompt(&self, tenant: u32, text: &str, language: &str) -> String {
        let prompt_name = format!("{TEXT_PREFIX}{language}/{text}");
        if !self.media.reserve_prompt(&prompt_name) {
            return prompt_name;
        }
        let slot = self.permits.try_acquire(&tenant.to_string());
        let names = self.clone();
        let reserved_name = prompt_name.clone();
        let voice = Language::from_tag(language).unwrap_or(Language::ENGLISH);
        let request = SpeakNameRequest {
            name: text.to_owned(),
            language: language.to_owned(),
            tenant_number: tenant,
            is_sentence: false,
        };
        self.runtime.spawn(async move {
            let audio = match slot {
                Some(_slot) => {
                    timeout(READ_BACK_TIMEOUT, names.synthesize(&request)).await.ok().flatten()
                }
                None => None,
            };
            if audio.is_some_and(|audio| names.media.put_prompt(&reserved_name, audio.samples())) {
                return names.cache(reserved_name);
            }

            let spelled = spawn_blocking(move || text_read_back::spell(&request.name, voice)).await;
            if !names.media.put_prompt(&reserved_name, &spelled.unwrap_or_default()) {
                tracing::error!("cannot read a text back: the gateway's audio cache is full");
            }
            // The announcement holds the audio by then. A later one tries text-to-speech again.
            sleep(TTS_TIMEOUT).await;
            names.evict(&reserved_name);
        });
        prompt_name
    }

    /// Returns the key of a sentence's audio, and prepares that audio in the background if it is not cached.
    pub(crate) fn sentence_prompt(&self, tenant: u32, text: &str, language: &str) -> String {
        let prompt_name = format!("{}{tenant}/{language}/{text}", media::SENTENCE_PREFIX);
        if !self.media.reserve_prompt(&prompt_name) {
            let mut cached = self.sentences.lock().unwrap_or_else(PoisonError::into_inner);
            let used =
                cached.iter().rposition(|it| it.0 == prompt_name).and_then(|at| cached.remove(at));
            cached.extend(used);
            return prompt_name;
        }

        let names = self.clone();
        let reserved_name = prompt_name.clone();
        let request = SpeakNameRequest {
            name: text.to_owned(),
            language: language.to_owned(),
            tenant_number: tenant,
            is_sentence: true,
        };
        self.runtime.spawn(async move {
            let synthesis = async {
                let _slot = names.permits.acquire(&tenant.to_string()).await.ok()?;
                names.synthesize(&request).await
            };
            match timeout(TTS_TIMEOUT, synthesis).await.ok().flatten() {
                Some(audio) if names.media.put_prompt(&reserved_name, audio.samples()) => {
                    names.cache_sentence(reserved_name, audio.samples().len());
                }
                _ => {
                    tracing::warn!(tenant, "cannot play a flow's text: text-to-speech failed, or the audio cache is full");
                    names.media.put_prompt(&reserved_name, &[]);
                    names.evict(&reserved_name);
                }
            }
        });
        prompt_name
    }

    fn cache_sentence(&self, prompt_name: String, samples: usize) {
        let mut cached = self.sentences.lock().unwrap_or_else(PoisonError::into_inner);
        cached.push_back((prompt_name, samples));
        let mut total: usize = cached.iter().map(|it| it.1).sum();
        while total > SENTENCE_SAMPLES_MAX
            && let Some((oldest, samples)) = cached.pop_front()
        {
            total -= samples;
            self.evict(&oldest);
        }
    }

    /// Requests TTS from each node in turn and returns the first result.
    async fn synthesize(&self, request: &SpeakNameRequest) -> Option<speech::AudioClip> {
        let endpoints = known_endpoints(&self.nodes, &self.directory);
        let audio = self.rotation.ask(&endpoints, |endpoint| async move {
            let mut node = SoundsClient::new(self.channels.channel(endpoint));
            receive_audio(node.speak_name(request.clone()), TTS_TIMEOUT).await
        });
        let log = |why| tracing::debug!(why, "text-to-speech for a caller's name failed");
        audio.await.map_err(log).ok()
    }

    /// Records that the audio for a caller's name is now cached. If more than `NAMES_MAX` names are
    /// cached, the oldest one is evicted.
    fn cache(&self, prompt_name: String) {
        let mut cached = self.cached.lock().unwrap_or_else(PoisonError::into_inner);
        cached.push_back(prompt_name);
        let first = if cached.len() > NAMES_MAX { cached.pop_front() } else { None };
        drop(cached);
        first.into_iter().for_each(|first| self.evict(&first));
    }

    /// Removes a name's audio, so that its next use requests TTS again.
    fn evict(&self, prompt_name: &str) {
        self.media.retain_prompts(&|name| name != prompt_name);
    }
}
