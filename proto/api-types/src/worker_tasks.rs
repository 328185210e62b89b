//! Provides metric labels and secret-free `Debug` output for the tasks that nodes send to worker
//! processes, such as HTTP lookups and text-to-speech.

use std::fmt;

use crate::v1::{
    CopyDatabaseRequest, HttpContext, HttpLookupTask, LookupError, MailState, SsoTask, TaskFailure,
    task, task_failure,
};

impl LookupError {
    /// All the reasons for which an IVR flow's HTTP lookup can fail.
    pub const ALL: [Self; 7] = [
        Self::NotFound,
        Self::TimedOut,
        Self::BadStatus,
        Self::Unreadable,
        Self::Unreachable,
        Self::Forbidden,
        Self::Incomplete,
    ];

    /// Returns the metric label for this failure.
    #[must_use]
    pub const fn label(self) -> &'static str {
        match self {
            Self::NotFound => "unknown",
            Self::TimedOut => "late",
            Self::BadStatus => "refused",
            Self::Unreadable => "unreadable",
            Self::Unreachable => "unreachable",
            Self::Forbidden => "forbidden",
            Self::Incomplete => "incomplete",
        }
    }
}

impl task::Kind {
    /// Returns the name of this kind of task, for logs and metric labels.
    #[must_use]
    pub const fn label(&self) -> &'static str {
        match self {
            Self::ExternalRouting(_) => "external_routing",
            Self::HttpLookup(_) => "http_lookup",
            Self::SynthesizeSpeech(_) => "tts",
            Self::DecodeAudio(_) => "audio_decoding",
            Self::VoicemailEmail(_) | Self::ReportEmail(_) => "email",
            Self::GetObject(_)
            | Self::PutObject(_)
            | Self::ListObjects(_)
            | Self::DeleteObject(_) => "object_store",
            Self::Webhook(_) => "webhook",
            Self::Sms(_) => "sms",
            Self::Recording(_) => "recording",
            Self::BeginSso(_) | Self::FinishSso(_) => "sso",
            Self::StoreHistory(_) => "history_export",
            Self::ExpireHistory(_) => "history_retention",
            Self::Database(_) => "history_maintenance",
            Self::QueryHistory(_) => "history_query",
            Self::Quality(_) => "quality",
            Self::Campaign(_) => "campaign",
            Self::EraseHistory(_) => "history_erasure",
            Self::Recognize(_) => "speech_recognition",
            Self::Transcription(_) => "transcription",
            Self::QueryTranscripts(_) => "transcript_query",
        }
    }
}

impl MailState {
    /// Returns whether the e-mail was not delivered and is no longer retried.
    #[must_use]
    pub const fn is_failed(self) -> bool {
        matches!(self, Self::Refused | Self::GivenUp)
    }
}

impl From<task_failure::Reason> for TaskFailure {
    fn from(reason: task_failure::Reason) -> Self {
        Self { reason: Some(reason), detail: String::new() }
    }
}

/// Implements `Debug` without any fields, for messages that contain secrets.
macro_rules! debug_without_fields {
    ($($message:ident),*) => {$(
        impl fmt::Debug for $message {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.debug_struct(stringify!($message)).finish_non_exhaustive()
            }
        }
    )*};
}

debug_without_fields!(CopyDatabaseRequest, HttpContext, HttpLookupTask, SsoTask);
