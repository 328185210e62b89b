//! Defines all network and storage messages, which are generated from `proto/cordboard/v1/*.proto`,
//! without services or call logic.
//!
//! The crate re-exports `core-types`, and adds the messages of the workers and the SQL features.
//! `policy.proto` declares who may call an RPC and how it is audited, which [`rpc_policies`] exposes.

pub mod audit_subject;
pub mod card_data;
pub mod contact_filters;
pub mod csv;
pub mod history_csv;
pub mod key_file;
pub mod message_limits;
pub mod proto_docs;
pub mod queries;
pub mod report_columns;
pub mod rpc_policies;
pub mod sms;
pub mod token_scopes;
mod webhook_events;
pub mod worker_tasks;

pub use core_types::*;
pub use webhook_events::WebhookEventType;

/// The protobuf messages of the package `cordboard.v1`.
#[allow(missing_docs, clippy::all, clippy::pedantic)]
pub mod v1 {
    pub use core_types::v1::*;
    include!(concat!(env!("OUT_DIR"), "/cordboard.v1.rs"));
}

#[allow(clippy::all, clippy::pedantic)]
mod generated_enum_names {
    use super::v1;
    include!(concat!(env!("OUT_DIR"), "/enum_names.rs"));
}

impl std::fmt::Debug for v1::CreatedToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CreatedToken").field("info", &self.info).finish_non_exhaustive()
    }
}

/// The gRPC metadata that marks the error for a cursor that is no longer valid. The REST API answers
/// it with status 410.
pub const GONE_METADATA: &str = "cordboard-gone";

/// The encoded `FileDescriptorSet` of all `.proto` files, for gRPC reflection.
pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/descriptors.bin"));

/// The most characters of one statement in a summary.
pub const SUMMARY_STATEMENT_CHARS_MAX: usize = 500;
