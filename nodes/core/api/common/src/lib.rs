//! What all gRPC services for users share (ADR 0150).
//!
//! - **The layers** that each request passes, in order: [`long_errors`], [`tracing_layer`], authorization
//!   with [`session_auth_layer`] and [`refusal_audit`], [`audit_layer`] and [`idempotency_layer`].
//! - **What a request may reach**: [`tenant_scope`], [`access_control`] and [`feature_gates`].
//! - **Reading the cluster**: [`cluster_querier`].

pub mod access_control;
pub mod audit_layer;
pub mod audit_records;
pub mod call_summaries;
pub mod cluster_overview;
pub mod cluster_querier;
mod display_names;
pub mod feature_gates;
pub mod grpc_errors;
pub mod idempotency_layer;
pub mod large_requests;
mod list_audit;
pub mod long_errors;
pub mod page_tokens;
pub mod read_audit;
pub mod refusal_audit;
pub mod request_times;
pub mod session_auth_layer;
pub mod stream_guard;
pub mod tenant_scope;
pub mod tracing_layer;
mod voicemail_lookup;
