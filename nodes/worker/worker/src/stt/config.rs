//! The flags that select the speech-to-text (STT) engines.

use std::{
    num::NonZeroU16,
    path::{Path, PathBuf},
    sync::Arc,
};

use anyhow::{Context as _, bail, ensure};
use clap::Args;
use reqwest::header::HeaderName;
use speech::api_key::ApiKey;

use super::{
    CommandEngine, Concurrency, HttpEngine, IntentEmbeddings, LIVE_TIMEOUT, SttEngine, SttMetrics,
    Transport,
};
use crate::http_transport::HttpTransport;

/// The flags that select the STT engines.
#[derive(Debug, Clone, Default, Args)]
pub struct SttConfig {
    /// URL of an OpenAI-compatible speech-to-text (STT) service, for speech in IVR flows and for
    /// transcripts. The worker sends POST requests to URL/v1/audio/transcriptions. The URL may also
    /// end in /v1, or be the full path, such as whisper.cpp's /inference.
    #[arg(long, env = "CORDBOARD_STT_URL", value_name = "URL", hide_env_values = true)]
    pub stt_url: Option<String>,
    /// Model name to request from the STT service.
    #[arg(long, env = "CORDBOARD_STT_MODEL", value_name = "MODEL", default_value = "whisper-1")]
    pub stt_model: String,
    /// File containing the API key for the STT service.
    #[arg(long, env = "CORDBOARD_STT_KEY_FILE", value_name = "FILE")]
    pub stt_key_file: Option<PathBuf>,
    /// HTTP header that carries the STT service's API key, such as api-key for Azure OpenAI. By
    /// default, the key is a bearer token in Authorization.
    #[arg(long, env = "CORDBOARD_STT_KEY_HEADER", value_name = "NAME")]
    pub stt_key_header: Option<HeaderName>,
    /// STT command and its arguments, separated by spaces, instead of --stt-url. The command reads a
    /// WAV file from standard input and writes the text to standard output; CORDBOARD_LANGUAGE holds
    /// the language.
    #[arg(long, env = "CORDBOARD_STT_COMMAND", value_name = "COMMAND")]
    pub stt_command: Option<String>,
    /// Maximum number of one tenant's utterances that the worker sends to an STT engine at once. Set
    /// it a little below what the engine can transcribe in parallel, so that other tenants find room.
    /// The default is 16 for a command and 1024 for a service.
    #[arg(long, env = "CORDBOARD_STT_CONCURRENCY", value_name = "COUNT")]
    pub stt_concurrency: Option<NonZeroU16>,
    /// Maximum number of turns of one tenant's live transcripts that the worker sends to the STT engine
    /// at once. The default is 4 for a command and 32 for a service.
    #[arg(long, env = "CORDBOARD_STT_TURN_CONCURRENCY", value_name = "COUNT")]
    pub stt_turn_concurrency: Option<NonZeroU16>,
    /// Maximum number of requests for one tenant's finished recordings and voicemail that the worker
    /// sends to the STT engine at once. They run however busy the callers keep it. The default is 2.
    #[arg(long, env = "CORDBOARD_STT_BACKLOG_CONCURRENCY", value_name = "COUNT")]
    pub stt_backlog_concurrency: Option<NonZeroU16>,
    /// URL of a second STT service, which is used when the first engine fails or is slow.
    #[arg(long, env = "CORDBOARD_STT_FALLBACK_URL", value_name = "URL", hide_env_values = true)]
    pub stt_fallback_url: Option<String>,
    /// Model name to request from the second STT service.
    #[arg(
        long,
        env = "CORDBOARD_STT_FALLBACK_MODEL",
        value_name = "MODEL",
        default_value = "whisper-1"
    )]
    pub stt_fallback_model: String,
    /// File containing the API key for the second STT service.
    #[arg(long, env = "CORDBOARD_STT_FALLBACK_KEY_FILE", value_name = "FILE")]
    pub stt_fallback_key_file: Option<PathBuf>,
    /// HTTP header that carries the second STT service's API key, such as api-key for Azure OpenAI. By
    /// default, the key is a bearer token in Authorization.
    #[arg(long, env = "CORDBOARD_STT_FALLBACK_KEY_HEADER", value_name = "NAME")]
    pub stt_fallback_key_header: Option<HeaderName>,
    /// STT command to use as the second engine, instead of --stt-fallback-url.
    #[arg(long, env = "CORDBOARD_STT_FALLBACK_COMMAND", value_name = "COMMAND")]
    pub stt_fallback_command: Option<String>,
    /// URL of an OpenAI-compatible embeddings service. With it, speech menus match what a caller
    /// says by its meaning, and not only by their phrases. It also finds the saved replies and dispositions
    /// that agents are suggested.
    #[arg(long, env = "CORDBOARD_STT_EMBEDDINGS_URL", value_name = "URL", hide_env_values = true)]
    pub stt_embeddings_url: Option<String>,
    /// Model name to request from the embeddings service.
    #[arg(
        long,
        env = "CORDBOARD_STT_EMBEDDINGS_MODEL",
        value_name = "MODEL",
        default_value = "text-embedding-3-small"
    )]
    pub stt_embeddings_model: String,
    /// File containing the API key for the embeddings service.
    #[arg(long, env = "CORDBOARD_STT_EMBEDDINGS_KEY_FILE", value_name = "FILE")]
    pub stt_embeddings_key_file: Option<PathBuf>,
    /// HTTP header that carries the embeddings service's API key, such as api-key for Azure OpenAI. By
    /// default, the key is a bearer token in Authorization.
    #[arg(long, env = "CORDBOARD_STT_EMBEDDINGS_KEY_HEADER", value_name = "NAME")]
    pub stt_embeddings_key_header: Option<HeaderName>,
}

/// The flags of one engine.
struct EngineFlags<'a> {
    /// The start of the flags' names.
    prefix: &'static str,
    url: Option<&'a str>,
    model: &'a str,
    key_file: Option<&'a Path>,
    key_header: Option<&'a HeaderName>,
    command: Option<&'a str>,
}

impl SttConfig {
    /// Returns this worker's STT engine, or `None` if no flag selects one.
    pub(crate) fn engine(
        &self,
        http: &HttpTransport,
        metrics: SttMetrics,
    ) -> anyhow::Result<Option<SttEngine>> {
        let primary = EngineFlags {
            prefix: "--stt",
            url: self.stt_url.as_deref(),
            model: &self.stt_model,
            key_file: self.stt_key_file.as_deref(),
            key_header: self.stt_key_header.as_ref(),
            command: self.stt_command.as_deref(),
        };
        let fallback = EngineFlags {
            prefix: "--stt-fallback",
            url: self.stt_fallback_url.as_deref(),
            model: &self.stt_fallback_model,
            key_file: self.stt_fallback_key_file.as_deref(),
            key_header: self.stt_fallback_key_header.as_ref(),
            command: self.stt_fallback_command.as_deref(),
        };
        let (primary, fallback) = (primary.open(http)?, fallback.open(http)?);
        ensure!(
            primary.is_some() || fallback.is_none(),
            "a fallback STT engine needs a primary engine; set --stt-url or --stt-command"
        );
        let embeddings = self.embeddings(http)?;
        let concurrency = Concurrency {
            live: self.stt_concurrency,
            turns: self.stt_turn_concurrency,
            backlog: self.stt_backlog_concurrency,
        };
        Ok(primary
            .map(|it| SttEngine::new(it, fallback, embeddings, LIVE_TIMEOUT, concurrency, metrics)))
    }

    /// Returns the embeddings service. An engine has its own instance.
    pub(crate) fn embeddings(
        &self,
        http: &HttpTransport,
    ) -> anyhow::Result<Option<Arc<IntentEmbeddings>>> {
        let url = self.stt_embeddings_url.as_deref().filter(|url| !url.trim().is_empty());
        let Some(url) = url else { return Ok(None) };
        let header = self.stt_embeddings_key_header.as_ref();
        let key = self.stt_embeddings_key_file.as_deref().map(|file| read_key(file, header));
        let key = key.transpose().context("invalid --stt-embeddings-key-file")?;
        let client = http.unrestricted_client()?;
        let embeddings = IntentEmbeddings::new(client, url, &self.stt_embeddings_model, key);
        embeddings.map(Some).context("invalid --stt-embeddings-url")
    }
}

impl EngineFlags<'_> {
    fn open(&self, http: &HttpTransport) -> anyhow::Result<Option<Transport>> {
        let prefix = self.prefix;
        let is_set = |text: &&str| !text.trim().is_empty();
        match (self.url.filter(is_set), self.command.filter(is_set)) {
            (None, None) => Ok(None),
            (Some(_), Some(_)) => {
                bail!("{prefix}-url cannot be combined with {prefix}-command; remove one of them")
            }
            (None, Some(command)) => {
                let engine = CommandEngine::new(command)
                    .with_context(|| format!("invalid {prefix}-command"))?;
                Ok(Some(Transport::Command(engine)))
            }
            (Some(url), None) => {
                let key = self.key_file.map(|file| {
                    read_key(file, self.key_header)
                        .with_context(|| format!("invalid {prefix}-key-file {}", file.display()))
                });
                let engine =
                    HttpEngine::new(http.unrestricted_client()?, url, self.model, key.transpose()?)
                        .with_context(|| format!("invalid {prefix}-url"))?;
                Ok(Some(Transport::Http(Box::new(engine))))
            }
        }
    }
}

pub(crate) fn read_key(file: &Path, header: Option<&HeaderName>) -> anyhow::Result<ApiKey> {
    let key = std::fs::read_to_string(file)?.trim().to_owned();
    ensure!(
        !key.is_empty() && key.bytes().all(|byte| byte.is_ascii_graphic()),
        "the file must contain only the API key"
    );
    Ok(ApiKey::new(key, header.cloned()))
}
