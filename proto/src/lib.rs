//! The gRPC services and messages, generated from `proto/cordboard/v1/*.proto`.
//!
//! The `.proto` files are the documentation and use the terms of `docs/concepts/glossary.md`. The messages
//! are re-exported from the `api_types` crate, which code without gRPC can use directly.
//!
//! Some types have two names: the one in the `.proto` file, such as `Kept`, and a standard one,
//! such as [`v1::CallVariable`]. Both keep working. `cordboard/v1/standard-names.txt` lists them.

#[doc(hidden)]
pub mod codec;
pub mod rest_metadata;
#[doc(hidden)]
pub mod unary;

pub use api_types::{
    DESCRIPTORS, INTER_DIGIT_TIMEOUT_MS, MEDIA_CONNECT_TIMEOUT_MS, REFUSAL_RETENTION_MS,
    RefusalCause, SOUND_FILE_BYTES_MAX, SPOKEN_NAME_CHARS_MAX, TenantName,
    UNCOMMITTED_PAUSE_TONE_MS, call_statistics, caller_id_spellings, is_speakable_name,
    language_tags, mos, sms, trunk_variables, with_plus_sign, without_separators,
};

/// Version 1 of every message and service.
#[allow(missing_docs, clippy::all, clippy::pedantic)]
pub mod v1 {
    pub use api_types::v1::*;
    tonic::include_proto!("cordboard.v1");
}
