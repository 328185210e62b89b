//! Defines the messages of the configuration and the Raft log, which are generated from
//! `proto/cordboard/v1/*.proto`, and computes statistics from them ([`call_statistics`]).
//!
//! The state machine needs only these, so a change to another message does not rebuild it. All other
//! crates use `api-types`, which re-exports this crate.
//!
//! The `.proto` files document the messages. `says.proto` also declares the range, default and
//! description of a configuration field, which [`Fields`] exposes.

mod alert_thresholds;
pub mod call_statistics;
mod caller_id_spellings;
mod campaign_settings;
mod carrier_profiles;
mod channel_filter;
mod channel_settings;
pub mod dial_policy;
pub mod erasure;
mod flow_steps;
pub mod language_tags;
mod leg_audio_instructions;
mod leg_quality;
mod phone_extensions;
mod phone_numbers;
mod proto_reflection;
mod raft_entry_encoding;
mod recording_policy;
mod refusal_cause;
mod retention_policy;
mod site_address;
mod slot_limits;
pub mod sms_recipient_error;
mod spoken_caller_names;
mod tenant_name;
mod time_jump;
mod transcription_policy;
pub mod trunk_variables;

pub use caller_id_spellings::caller_id_spellings;
pub use channel_settings::{
    CHAT_FORM_FIELDS, CHAT_LANGUAGE_FIELD, ConversationTimeouts, NO_INTERRUPTIONS,
};
pub use flow_steps::{
    SENTENCE_CHARS_MAX, SUB_FLOW_DEPTH_MAX, TextPiece, parse_callback_time, text_pieces,
};
pub use leg_quality::mos;
pub use phone_extensions::split_extension;
pub use phone_numbers::{
    dialled_digits, number_key, number_spellings, strip_formatting, with_plus_sign,
    without_separators,
};
pub use proto_reflection::{
    EnumValue, Field, Fields, Form, TextFormat, Value, fill_defaults, required_version,
    unsupported_fields,
};
pub use recording_policy::RecordingPolicy;
pub use refusal_cause::{REFUSAL_RETENTION_MS, RefusalCause};
pub use slot_limits::DateLimit;
pub use spoken_caller_names::{SPOKEN_NAME_CHARS_MAX, is_speakable_name};
pub use tenant_name::TenantName;

/// This crate's part of the protobuf package `cordboard.v1`.
#[allow(missing_docs, clippy::all, clippy::pedantic)]
pub mod v1 {
    include!(concat!(env!("OUT_DIR"), "/cordboard.v1.rs"));
}

#[allow(clippy::all, clippy::pedantic)]
mod generated_reflection {
    use super::v1;
    include!(concat!(env!("OUT_DIR"), "/fields.rs"));
}

impl std::fmt::Debug for v1::SecretValue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SecretValue")
    }
}

impl std::fmt::Debug for v1::CopyDatabaseRequest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CopyDatabaseRequest").finish_non_exhaustive()
    }
}

impl v1::MailState {
    /// Returns whether the e-mail was not delivered and is no longer retried.
    #[must_use]
    pub const fn is_failed(self) -> bool {
        matches!(self, Self::Refused | Self::GivenUp)
    }
}

impl v1::SmsIntent {
    /// Returns the value of a message's `intent`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Unspecified => "",
            Self::OptOut => "opt-out",
            Self::PossibleOptOut => "possible-opt-out",
            Self::OptIn => "opt-in",
            Self::Help => "help",
        }
    }
}

impl v1::UserRole {
    /// Returns true if a user with this role may listen to agents' calls.
    #[must_use]
    pub fn may_monitor(self) -> bool {
        matches!(self, Self::Supervisor | Self::Admin)
    }
}

impl From<v1::action::Kind> for v1::Action {
    fn from(kind: v1::action::Kind) -> Self {
        Self { kind: Some(kind) }
    }
}

impl From<v1::target::Kind> for v1::Target {
    fn from(kind: v1::target::Kind) -> Self {
        Self { kind: Some(kind) }
    }
}

/// Returns the name and fields of every configuration, statistics and command message.
#[must_use]
pub fn messages() -> Vec<(&'static str, &'static [Field])> {
    generated_reflection::messages()
}

/// The maximum size in bytes of an audio file uploaded with the gRPC method `Sounds.Keep`, enough
/// for ten minutes at studio quality.
pub const SOUND_FILE_BYTES_MAX: usize = 200 << 20;

/// The inter-digit timeout in milliseconds: the pause after a DTMF key that ends a caller's entry.
pub const INTER_DIGIT_TIMEOUT_MS: u64 = 3_000;

/// How long a gateway waits for the shard to commit a recording pause before it plays the agent the
/// pause tone anyway. After an outage of this length, a gateway may hold a pause that only it knows.
pub const UNCOMMITTED_PAUSE_TONE_MS: u64 = 3_000;

/// The time that a WebRTC phone has to complete ICE and DTLS. The gateway then hangs up, and the
/// shard keeps the call's ring timeout from expiring first.
pub const MEDIA_CONNECT_TIMEOUT_MS: u64 = 10_000;
