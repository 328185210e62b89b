//! The speech-to-text (STT) engine: an HTTP service or a command, with an optional fallback engine.
//!
//! - The fallback engine gets a request when the primary engine fails, or when half of the time
//!   limit has passed without an answer. The first transcript wins.
//! - The last engine gets a live request a second time after status 429 or 5xx, or a broken
//!   connection.
//! - Callers' answers, the turns of live transcripts and the backlog each have their own limit on
//!   concurrent requests, so none of them waits for another. The last two respect `Retry-After`.
//! - Each tenant gets a fair share of each limit.

mod command_engine;
mod config;
mod doctor_checks;
mod embeddings;
mod error;
mod http_engine;
mod menu_cache;
mod metrics;
mod recognition;
mod response;
#[cfg(test)]
mod tests;

use std::{
    num::NonZeroU16,
    pin::pin,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use audio::{AudioClip, SAMPLE_RATE_HZ};
use fair_share::{FairSemaphore, Limits, current_tenant};
use health::DependencyKind;
use tokio::time::{Instant, sleep, timeout};

pub use self::config::SttConfig;
use self::{command_engine::CommandEngine, http_engine::HttpEngine};
pub(crate) use self::{
    config::read_key,
    embeddings::IntentEmbeddings,
    error::SttError,
    http_engine::{endpoint, read_body, root_cause},
    metrics::SttMetrics,
};

/// Time limit for a live request, including the fallback engine.
const LIVE_TIMEOUT: Duration = Duration::from_secs(6);
/// The delay before a live request is repeated, unless the engine sends `Retry-After`.
const LIVE_RETRY_DELAY: Duration = Duration::from_millis(200);
/// Time limit for a background request, to which twice the duration of the audio is added.
const BACKGROUND_TIMEOUT: Duration = Duration::from_secs(60);
/// Time limit for a turn of a live transcript, once it has its place in the engine.
const TURN_TIMEOUT: Duration = Duration::from_secs(30);
/// The default of `--stt-backlog-concurrency`.
const BACKLOG_REQUESTS_MAX: usize = 2;
/// The defaults of `--stt-turn-concurrency` for a command and for a service.
const TURN_PROCESSES_MAX: usize = 4;
const TURN_HTTP_REQUESTS_MAX: usize = 32;
/// The default of `--stt-concurrency` for a command, each of whose requests starts a process.
const LIVE_PROCESSES_MAX: usize = 16;
/// The default of `--stt-concurrency` for a service. It leaves the limit to the nodes.
const LIVE_HTTP_REQUESTS_MAX: usize = 1_024;
/// The requests that other tenants can send to an engine beyond each of those limits.
const RESERVED_REQUESTS: usize = 4;
/// Maximum number of times that a background request is sent to an engine that answers 429.
const RATE_LIMITED_ATTEMPTS_MAX: usize = 3;
/// The longest `Retry-After` that a background request waits for. It fails on a longer one.
const RETRY_WAIT_MAX: Duration = Duration::from_secs(10);
/// The longest time for which `Retry-After` suspends background requests.
const SUSPENSION_MAX: Duration = Duration::from_secs(600);
/// Maximum duration of a request's audio in seconds.
const AUDIO_SECONDS_MAX: usize = 600;
/// Maximum length of the hints in characters. Whisper reads only 224 tokens.
const HINT_CHARS_MAX: usize = 800;
/// Maximum size of an engine's response in bytes.
const RESPONSE_BYTES_MAX: usize = 1 << 20;

/// Who is waiting for a transcript.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SttPriority {
    /// A caller in an IVR flow.
    Live,
    /// An agent who reads a live transcript.
    Turn,
    Background,
}

/// The flags that limit one tenant's concurrent requests of each priority.
#[derive(Debug, Clone, Copy, Default)]
struct Concurrency {
    live: Option<NonZeroU16>,
    turns: Option<NonZeroU16>,
    backlog: Option<NonZeroU16>,
}

/// Audio to transcribe.
#[derive(Clone, Copy)]
pub(crate) struct SttRequest<'a> {
    /// Mono samples at 8 kHz.
    pub(crate) samples: &'a [i16],
    /// A language tag such as `en` or `de-AT`. If it is empty, the engine detects the language.
    pub(crate) language: &'a str,
    /// Words that are likely to occur.
    pub(crate) hints: &'a str,
    pub(crate) priority: SttPriority,
}

/// What an engine heard. It is personal data.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct SttText {
    pub(crate) text: String,
    /// The same text with timestamps, in order. It is empty if the engine gives no timestamps.
    pub(crate) segments: Vec<SttSegment>,
    /// The mean log probability of the text's tokens, if the engine reports it.
    pub(crate) log_probability: Option<f64>,
}

/// A part of a transcript. Its times lie within the request's audio.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SttSegment {
    pub(crate) start_ms: u64,
    pub(crate) end_ms: u64,
    pub(crate) text: String,
}

/// The worker's STT engines. Clones share the limits.
#[derive(Clone)]
pub(crate) struct SttEngine(Arc<SttEngineInner>);

struct SttEngineInner {
    primary: Backend,
    fallback: Option<Backend>,
    embeddings: Option<Arc<IntentEmbeddings>>,
    turn_permits: FairSemaphore,
    background_permits: FairSemaphore,
    backlog_requests_max: usize,
    live_timeout: Duration,
    metrics: SttMetrics,
}

/// The primary or the fallback engine.
struct Backend {
    /// `primary` or `fallback`, for metrics and logs.
    name: &'static str,
    transport: Transport,
    /// Live requests wait here instead of in the engine, which knows nothing about tenants.
    live_permits: FairSemaphore,
    /// The time before which the engine has asked not to get requests.
    suspended_until: Mutex<Instant>,
}

enum Transport {
    Http(Box<HttpEngine>),
    Command(CommandEngine),
}

/// A request in the form in which engines get it.
struct EncodedRequest {
    wav: Vec<u8>,
    duration_ms: u64,
    /// An ISO 639 code, or empty.
    language: String,
    /// One line of text.
    hints: String,
    priority: SttPriority,
}

impl SttEngine {
    fn new(
        primary: Transport,
        fallback: Option<Transport>,
        embeddings: Option<Arc<IntentEmbeddings>>,
        live_timeout: Duration,
        concurrency: Concurrency,
        metrics: SttMetrics,
    ) -> Self {
        let turns_max = match primary {
            Transport::Command(_) => limit(concurrency.turns, TURN_PROCESSES_MAX),
            Transport::Http(_) => limit(concurrency.turns, TURN_HTTP_REQUESTS_MAX),
        };
        let backlog_requests_max = limit(concurrency.backlog, BACKLOG_REQUESTS_MAX);
        let permits = |name, max| FairSemaphore::new(name, Limits::new(max, RESERVED_REQUESTS));

        let health = metrics.health.clone();
        let backend = |name, transport| {
            health.declare(DependencyKind::SpeechToText.named(name));
            Backend::new(name, transport, concurrency.live)
        };
        Self(Arc::new(SttEngineInner {
            primary: backend("primary", primary),
            fallback: fallback.map(|transport| backend("fallback", transport)),
            embeddings,
            turn_permits: permits("stt_turn_requests", turns_max),
            background_permits: permits("stt_background_requests", backlog_requests_max),
            backlog_requests_max,
            live_timeout,
            metrics,
        }))
    }

    /// Transcribes audio. Dropping the future cancels the request.
    pub(crate) async fn transcribe(&self, request: SttRequest<'_>) -> Result<SttText, SttError> {
        if request.samples.is_empty() {
            return Ok(SttText::default());
        }
        if request.samples.len() > AUDIO_SECONDS_MAX * SAMPLE_RATE_HZ as usize {
            return Err(SttError::AudioTooLong);
        }

        // Acquiring a permit cannot fail, because the queues have no limit of their own.
        let tenant = current_tenant();
        let _permit = match request.priority {
            SttPriority::Live => None,
            SttPriority::Turn => Some(self.0.turn_permits.acquire(&tenant).await),
            SttPriority::Background => Some(self.0.background_permits.acquire(&tenant).await),
        };
        let request = EncodedRequest::new(request);
        let limit = match request.priority {
            SttPriority::Live => self.0.live_timeout,
            SttPriority::Turn => TURN_TIMEOUT,
            SttPriority::Background => {
                BACKGROUND_TIMEOUT + Duration::from_millis(2 * request.duration_ms)
            }
        };
        self.ask_engines(&request, limit).await
    }

    /// Returns how many of a tenant's background requests the engine gets at once.
    pub(crate) fn backlog_requests_max(&self) -> usize {
        self.0.backlog_requests_max
    }

    async fn ask_engines(
        &self,
        request: &EncodedRequest,
        limit: Duration,
    ) -> Result<SttText, SttError> {
        let result = timeout(limit, Box::pin(self.ask_with_fallback(request, limit / 2))).await;
        result.unwrap_or(Err(SttError::Timeout(limit)))
    }

    async fn ask_with_fallback(
        &self,
        request: &EncodedRequest,
        fallback_delay: Duration,
    ) -> Result<SttText, SttError> {
        let mut primary = pin!(self.ask(&self.0.primary, request));
        let Some(fallback) = &self.0.fallback else { return primary.await };
        let mut fallback = pin!(self.ask(fallback, request));
        let primary_error = match timeout(fallback_delay, &mut primary).await {
            Ok(Ok(text)) => return Ok(text),
            Ok(Err(error)) => error,
            // The primary engine may only be slow, so its request continues.
            Err(_) => tokio::select! {
                result = &mut primary => match result {
                    Ok(text) => return Ok(text),
                    Err(error) => error,
                },
                result = &mut fallback => return match result {
                    Ok(text) => Ok(text),
                    Err(error) => primary.await.map_err(|first| first.with_fallback(error)),
                },
            },
        };
        tracing::warn!(error = %primary_error, "the primary STT engine failed; using the fallback");
        fallback.await.map_err(|error| primary_error.with_fallback(error))
    }

    /// Asks one engine. A background request is repeated if the engine asks for a short delay.
    async fn ask(&self, backend: &Backend, request: &EncodedRequest) -> Result<SttText, SttError> {
        if request.priority == SttPriority::Live {
            return self.ask_live(backend, request).await;
        }
        for _ in 0..RATE_LIMITED_ATTEMPTS_MAX {
            let delay = backend.suspension();
            if delay > RETRY_WAIT_MAX {
                break;
            }
            if !delay.is_zero() {
                sleep(delay).await;
            }
            match self.send(backend, request).await {
                Err(SttError::RateLimited(_)) => {}
                result => return result,
            }
        }
        Err(SttError::RateLimited(backend.suspension()))
    }

    /// Sends a live request, and repeats it once after a temporary failure. The primary engine is
    /// not asked again if there is a fallback engine, which is likelier to succeed.
    async fn ask_live(
        &self,
        backend: &Backend,
        request: &EncodedRequest,
    ) -> Result<SttText, SttError> {
        let started = Instant::now();
        let _permit = backend.live_permits.acquire(&current_tenant()).await;
        let error = match self.send(backend, request).await {
            Ok(text) => return Ok(text),
            Err(error) => error,
        };

        let is_last = self.0.fallback.as_ref().is_none_or(|last| last.name == backend.name);
        // A later start would leave the engine too little time, and only keep the caller waiting.
        let time_left = (self.0.live_timeout * 3 / 4).saturating_sub(started.elapsed());
        let Some(delay) = error.retry_delay().filter(|delay| is_last && *delay < time_left) else {
            return Err(error);
        };
        tracing::warn!(%error, engine = backend.name, "the STT engine failed; retrying once");
        sleep(delay).await;
        self.send(backend, request).await
    }

    async fn send(&self, backend: &Backend, request: &EncodedRequest) -> Result<SttText, SttError> {
        // A request that is cancelled early, for example by a hang-up, says nothing about the engine.
        let threshold = match request.priority {
            SttPriority::Live => self.0.live_timeout / 3,
            SttPriority::Turn | SttPriority::Background => BACKGROUND_TIMEOUT / 3,
        };
        let dependency = DependencyKind::SpeechToText.named(backend.name);
        let timeout_guard = self.0.metrics.health.watch_timeout(dependency, threshold);

        let measurement = self.0.metrics.start(backend.name, request.priority);
        let result = match &backend.transport {
            Transport::Http(engine) => engine.transcribe(request).await,
            Transport::Command(engine) => engine.transcribe(request).await,
        };
        measurement.finish(&result, request.duration_ms);
        timeout_guard.finish();
        self.0.metrics.record_health(backend.name, request.priority, &result);

        // A live request suspends background requests too, which leaves the quota to the callers.
        if let Err(SttError::RateLimited(delay)) = result {
            backend.suspend(delay);
        }
        result
    }
}

impl SttPriority {
    const fn name(self) -> &'static str {
        match self {
            Self::Live => "live",
            Self::Turn => "turn",
            Self::Background => "background",
        }
    }
}

impl Backend {
    fn new(name: &'static str, transport: Transport, concurrency: Option<NonZeroU16>) -> Self {
        let requests_max = match transport {
            Transport::Command(_) => limit(concurrency, LIVE_PROCESSES_MAX),
            Transport::Http(_) => limit(concurrency, LIVE_HTTP_REQUESTS_MAX),
        };
        let limits = Limits::new(requests_max, RESERVED_REQUESTS);
        let live_permits = FairSemaphore::new("stt_live_requests", limits);
        Self { name, transport, live_permits, suspended_until: Mutex::new(Instant::now()) }
    }

    /// Returns how long background requests must still wait.
    fn suspension(&self) -> Duration {
        let until = self.suspended_until.lock().unwrap_or_else(PoisonError::into_inner);
        until.saturating_duration_since(Instant::now())
    }

    fn suspend(&self, delay: Duration) {
        let mut until = self.suspended_until.lock().unwrap_or_else(PoisonError::into_inner);
        *until = (*until).max(Instant::now() + delay.min(SUSPENSION_MAX));
    }
}

impl EncodedRequest {
    fn new(request: SttRequest<'_>) -> Self {
        let clip = AudioClip::from(request.samples.to_vec());
        let language = request.language.split(['-', '_']).next().filter(|code| {
            (2..=3).contains(&code.len()) && code.bytes().all(|byte| byte.is_ascii_alphabetic())
        });
        let hints = request.hints.chars().take(HINT_CHARS_MAX);
        Self {
            wav: audio::encode_wav(&clip),
            duration_ms: clip.length_ms(),
            language: language.unwrap_or_default().to_ascii_lowercase(),
            hints: hints.map(|letter| if letter.is_control() { ' ' } else { letter }).collect(),
            priority: request.priority,
        }
    }
}

fn limit(flag: Option<NonZeroU16>, default: usize) -> usize {
    flag.map_or(default, |requests| requests.get().into())
}
