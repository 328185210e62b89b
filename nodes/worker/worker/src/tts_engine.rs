//! Selects the worker's text-to-speech (TTS) engine: the configured one, or else `espeak-ng` if it is
//! installed.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use clap::Args;
use reqwest::header::HeaderName;
use speech::{api_key::ApiKey, tts::TtsEngine};

use crate::http_transport::HttpTransport;

/// The flags that select the TTS engine.
#[derive(Debug, Clone, Default, Args)]
pub struct TtsConfig {
    /// Text-to-speech (TTS) command and its arguments, separated by spaces. The TTS command reads
    /// text from standard input and writes an audio file to standard output; CORDBOARD_LANGUAGE
    /// holds the language. If neither --tts-command nor --tts-url is set, the worker uses espeak-ng
    /// if it is installed.
    #[arg(long = "tts-command", env = "CORDBOARD_TTS_COMMAND", value_name = "COMMAND")]
    pub speech_command: Option<String>,
    /// Base URL of an OpenAI-compatible TTS service. The worker sends POST requests to
    /// URL/v1/audio/speech. The URL may also end in /v1, or be the full path.
    #[arg(
        long = "tts-url",
        env = "CORDBOARD_TTS_URL",
        value_name = "URL",
        conflicts_with = "speech_command"
    )]
    pub speech_url: Option<String>,
    /// File containing the API key for the TTS service.
    #[arg(
        long = "tts-key-file",
        env = "CORDBOARD_TTS_KEY_FILE",
        value_name = "FILE",
        requires = "speech_url"
    )]
    pub speech_key_file: Option<PathBuf>,
    /// HTTP header that carries the TTS service's API key, such as api-key for Azure OpenAI. By
    /// default, the key is a bearer token in Authorization.
    #[arg(long = "tts-key-header", env = "CORDBOARD_TTS_KEY_HEADER", value_name = "NAME")]
    pub speech_key_header: Option<HeaderName>,
    /// Model name to request from the TTS service.
    #[arg(
        long = "tts-model",
        env = "CORDBOARD_TTS_MODEL",
        value_name = "MODEL",
        default_value = "tts-1"
    )]
    pub speech_model: String,
    /// Voice to request from the TTS service for each language, such as en=alloy,de=nova.
    #[arg(
        long = "tts-voices",
        env = "CORDBOARD_TTS_VOICES",
        value_name = "LANGUAGE=VOICE",
        value_delimiter = ',',
        default_value = "en=alloy"
    )]
    pub speech_voices: Vec<String>,
}

impl TtsConfig {
    /// Returns whether a flag selects an engine.
    pub(crate) fn selects_engine(&self) -> bool {
        self.speech_command.iter().chain(&self.speech_url).any(|flag| !flag.trim().is_empty())
    }

    /// Returns this worker's text-to-speech engine, or `None` if it has none and must leave speech
    /// synthesis to other workers.
    pub(crate) fn engine(&self, transport: &HttpTransport) -> Option<TtsEngine> {
        if let Some(command) = &self.speech_command {
            let mut words = command.split_whitespace().map(str::to_owned);
            return Some(TtsEngine::Command { program: words.next()?, args: words.collect() });
        }
        if let Some(url) = &self.speech_url {
            let key = self.speech_key_file.as_ref().map(std::fs::read_to_string).transpose();
            let key = key
                .inspect_err(
                    |error| tracing::error!(%error, "TTS is disabled in this process: cannot read --tts-key-file"),
                )
                .ok()?;
            let client = transport.unrestricted_client().inspect_err(|error| {
                tracing::error!(%error, "TTS is disabled in this process: no HTTP client");
            });
            let client = client.ok()?;
            let voices = self.speech_voices.iter().filter_map(|voice| voice.split_once('='));
            let voices: BTreeMap<String, String> =
                voices.map(|(language, voice)| (language.to_owned(), voice.to_owned())).collect();
            let key = key.map(|key| key.trim().to_owned()).filter(|key| !key.is_empty());
            return Some(TtsEngine::Http {
                client,
                url: url.trim_end_matches('/').to_owned(),
                key: key.map(|key| ApiKey::new(key, self.speech_key_header.clone())),
                model: self.speech_model.clone(),
                voices,
            });
        }
        is_installed("espeak-ng").then_some(TtsEngine::Espeak)
    }

    /// Checks that the program of `--tts-command` exists. A worker without it would accept its
    /// share of all TTS tasks and fail each one.
    pub(crate) fn check_command(&self) -> anyhow::Result<()> {
        let program = self.speech_command.as_ref().and_then(|text| text.split_whitespace().next());
        match program {
            Some(program) if !is_installed(program) => {
                anyhow::bail!("invalid --tts-command: the program {program} was not found")
            }
            _ => Ok(()),
        }
    }
}

/// Returns whether a program exists at the given path or, if only its name is given, in `PATH`.
pub(crate) fn is_installed(program: &str) -> bool {
    if program.contains('/') {
        return Path::new(program).is_file();
    }
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).any(|folder| folder.join(program).is_file())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_tts_program_is_rejected() {
        let check = |command: &str| {
            TtsConfig { speech_command: Some(command.into()), ..TtsConfig::default() }
                .check_command()
        };
        assert!(check("sh -c true").is_ok() && check("/bin/sh").is_ok());
        for missing in ["no-such-tts-engine", "/no/such/engine"] {
            let error = check(&format!("{missing} --voice a")).expect_err("the program is missing");
            assert!(error.to_string().contains(missing), "{error}");
        }
    }
}
