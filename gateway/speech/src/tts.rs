//! Text-to-speech (TTS) engines: a local program or an HTTP service.

mod http_tts_client;

use std::collections::BTreeMap;
use std::time::Duration;

use crate::AudioClip;
use crate::api_key::ApiKey;
use crate::audio_file::{self, AudioFileError};
use crate::external_program::{self, ProgramError};

/// Time limit for one TTS request.
pub const TTS_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum size of an engine's output in bytes (ten minutes at 48 kHz).
pub const OUTPUT_BYTES_MAX: usize = 600 * 48_000 * 2;

/// Program name of the eSpeak NG engine.
const ESPEAK: &str = "espeak-ng";

/// A configured text-to-speech engine.
#[derive(Clone, Debug)]
pub enum TtsEngine {
    /// A program that reads text from stdin and writes an audio file to stdout. It gets the
    /// language in `CORDBOARD_LANGUAGE`.
    Command {
        /// The program's name or path.
        program: String,
        /// The program's arguments.
        args: Vec<String>,
    },
    /// An OpenAI-compatible service that handles `POST {url}/v1/audio/speech`.
    Http {
        /// The HTTP client, which determines the proxy and the trusted CAs.
        client: reqwest::Client,
        /// The base URL, such as `https://speech.example`, or the full URL.
        url: String,
        /// The API key, if the service needs one.
        key: Option<ApiKey>,
        /// The name of the service's TTS model.
        model: String,
        /// The service's voice name by language tag, such as `de` or `de-AT`.
        voices: BTreeMap<String, String>,
    },
    /// The locally installed `espeak-ng` program.
    Espeak,
}

/// The reason why text-to-speech failed.
#[derive(Debug, thiserror::Error)]
pub enum TtsError {
    /// The text contains no letters or digits.
    #[error("the text to speak contains no letters or digits")]
    EmptyText,
    /// The language tag is invalid.
    #[error("{0:?} is not a valid language tag; use a tag such as en or de-AT")]
    InvalidLanguage(String),
    /// No voice is configured for the language.
    #[error("the text-to-speech engine has no voice for the language {0}; add one to --tts-voices")]
    NoVoice(String),
    /// The program is missing or cannot be executed.
    #[error("cannot start the text-to-speech engine {program}: {reason}")]
    Start {
        /// The configured program name.
        program: String,
        /// The operating system's error.
        reason: std::io::Error,
    },
    /// The engine reported an error.
    #[error("the text-to-speech engine failed: {0}")]
    Failed(String),
    /// The engine took longer than [`TTS_TIMEOUT`].
    #[error("the text-to-speech engine took longer than {} s", TTS_TIMEOUT.as_secs())]
    Timeout,
    /// The output exceeded [`OUTPUT_BYTES_MAX`].
    #[error("the output of the text-to-speech engine exceeds the size limit")]
    OutputTooLarge,
    /// The output is not a readable audio file.
    #[error("the output of the text-to-speech engine {0}")]
    InvalidAudio(#[from] AudioFileError),
}

impl TtsEngine {
    /// Synthesises `text` in a language such as `en` or `de-AT`. Dropping the future stops the
    /// engine.
    pub async fn synthesize(&self, text: &str, language: &str) -> Result<AudioClip, TtsError> {
        let text = sanitize(text);
        if !text.contains(char::is_alphanumeric) {
            return Err(TtsError::EmptyText);
        }
        if !language.starts_with(char::is_alphabetic)
            || !language.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
        {
            return Err(TtsError::InvalidLanguage(language.to_owned()));
        }
        let synthesis = async {
            let output = self.run(&text, language).await?;
            let read = tokio::task::spawn_blocking(move || audio_file::decode(&output)).await;
            Ok(read.map_err(|error| TtsError::Failed(error.to_string()))??)
        };
        tokio::time::timeout(TTS_TIMEOUT, synthesis).await.unwrap_or(Err(TtsError::Timeout))
    }

    async fn run(&self, text: &str, language: &str) -> Result<Vec<u8>, TtsError> {
        match self {
            TtsEngine::Command { program, args } => {
                run_program(program, args, text, language).await
            }
            TtsEngine::Http { client, url, key, model, voices } => {
                let voice = select_voice(voices, language)
                    .ok_or_else(|| TtsError::NoVoice(language.to_owned()))?;
                http_tts_client::synthesize(client, url, key.as_ref(), model, voice, text).await
            }
            TtsEngine::Espeak => {
                let args = ["--stdin", "--stdout", "-b", "1", "-v", language].map(str::to_owned);
                // Break up `[[`, because eSpeak would interpret the text after it as phoneme codes.
                run_program(ESPEAK, &args, &text.replace("[[", "[ ["), language).await
            }
        }
    }
}

async fn run_program(
    program: &str,
    args: &[String],
    text: &str,
    language: &str,
) -> Result<Vec<u8>, TtsError> {
    let (environment, input) = ([("CORDBOARD_LANGUAGE", language)], format!("{text}\n"));
    let output =
        external_program::run(program, args, &environment, input.as_bytes(), OUTPUT_BYTES_MAX);
    output.await.map_err(|error| match error {
        ProgramError::Start(reason) => TtsError::Start { program: program.to_owned(), reason },
        ProgramError::Io(error) => TtsError::Failed(error.to_string()),
        ProgramError::OutputTooLarge => TtsError::OutputTooLarge,
        ProgramError::Exit { status, last_error_line } => {
            TtsError::Failed(last_error_line.unwrap_or_else(|| status.to_string()))
        }
    })
}

/// Replaces control characters and line breaks with spaces, because a TTS engine could interpret
/// them as commands or as the end of the input.
fn sanitize(text: &str) -> String {
    let spaced: String =
        text.chars().map(|letter| if letter.is_control() { ' ' } else { letter }).collect();
    spaced.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn select_voice<'a>(voices: &'a BTreeMap<String, String>, language: &str) -> Option<&'a str> {
    let base_language = language.split('-').next().unwrap_or(language);
    voices.get(language).or_else(|| voices.get(base_language)).map(String::as_str)
}
