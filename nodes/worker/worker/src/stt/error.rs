//! The ways in which transcription fails.

use std::time::Duration;

use reqwest::StatusCode;

use super::{AUDIO_SECONDS_MAX, LIVE_RETRY_DELAY, RESPONSE_BYTES_MAX};

/// Why no engine returned a transcript. The messages contain nothing that a caller said.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum SttError {
    #[error("the audio is longer than the {AUDIO_SECONDS_MAX} s that an STT request may contain")]
    AudioTooLong,
    #[error("the STT engine did not answer within {} s", .0.as_secs())]
    Timeout(Duration),
    #[error("cannot reach the STT engine: {0}; check its URL and that it is running")]
    Unreachable(String),
    /// The engine wants no requests for this long.
    #[error("the STT engine is overloaded or its rate limit is reached; retry in {} s", .0.as_secs().max(1))]
    RateLimited(Duration),
    #[error("the STT engine answered {0}: {1}")]
    Status(StatusCode, String),
    /// The engine reported an error in a successful response, as whisper.cpp does.
    #[error("the STT engine reported an error: {0}")]
    Reported(String),
    #[error("the STT command failed: {0}")]
    Command(String),
    #[error("the STT engine's response is larger than {RESPONSE_BYTES_MAX} bytes")]
    ResponseTooLarge,
    #[error("the STT engine's response is not JSON with a `text` field; check the engine's URL")]
    InvalidResponse,
    #[error("{0}; the fallback engine failed too: {1}")]
    BothFailed(Box<SttError>, Box<SttError>),
}

impl SttError {
    /// Returns true if the engine has refused this audio or this language, and may accept the next.
    pub(super) fn concerns_only_request(&self) -> bool {
        matches!(self, Self::Status(status, _) if matches!(status.as_u16(), 400 | 413 | 422))
    }

    /// Returns the delay after which a live request may succeed, or `None` if it would fail again.
    pub(super) fn retry_delay(&self) -> Option<Duration> {
        match self {
            Self::RateLimited(delay) => Some(*delay),
            Self::Unreachable(_) => Some(LIVE_RETRY_DELAY),
            Self::Status(status, _) if status.is_server_error() => Some(LIVE_RETRY_DELAY),
            _ => None,
        }
    }

    pub(super) fn with_fallback(self, fallback: Self) -> Self {
        Self::BothFailed(Box::new(self), Box::new(fallback))
    }
}
