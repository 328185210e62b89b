//! The gateway process, which terminates SIP and RTP. All of its state can be rebuilt from the Raft
//! shards, and it makes no routing decisions.
//!
//! - A SIP worker reads from the UDP and TCP transports and feeds its leg reconciler.
//! - The leg reconciler drives the SIP endpoint and the media plane towards the desired state of
//!   each call leg.
//! - A shard connection submits commands (`Submit`) and passes the desired states of call legs
//!   (`Watch`) to the workers.
//! - The configuration sync task keeps the gateway's copy of the cluster configuration up to date
//!   (`Follow`).
//!
//! # Layers
//!
//! The top-level modules have no import cycles. A module imports only from its own layer and from
//! the layers listed before it. A type that two components exchange belongs in a layer below both.
//!
//! 1. Basic types and I/O helpers: `advertised_host`, `audio_download`, `voice_bot_result`, `cidr`,
//!    `monotonic_clock`, `dns`, `grpc_channels`, `own_faults`, `shard_messages`, `token_bucket`,
//!    `udp_transport`.
//! 2. The cluster's configuration: `did_matching`, `prompt_catalog`, `trunk_config`,
//!    `cluster_config`, `cluster_config_sync`.
//! 3. Policies and the state that they keep: `admission_control`, `egress_policy`,
//!    `registered_phones`, `trunks`.
//! 4. Facilities that the components share: `startup_config`, `advertised_addresses`,
//!    `observability`, `sip_trace`, `worker_router`.
//! 5. Components that work for the SIP workers and reply through `worker_router`:
//!    - SIP transports: `sip_tls`, `tcp_transport`, `sip_listener_probe`, `listening_sockets`.
//!    - Cluster clients: `shard_connection`, `shard_connector`, `blf`, `refused_calls`,
//!      `crash_report`.
//!    - Audio: `caller_name_tts`, `prompt_resolver`, `prompt_loader`, `voicemail`, `voice_bots`,
//!      `speech_recognition`, `call_recording`.
//! 6. Call control: `reconciler`, `sip_worker`.
//! 7. The process, which connects everything: `readiness`, `health_endpoints`, `doctor_checks`,
//!    `dependency_reports`, `fault_checks`, `process_lifecycle`.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod admission_control;
mod advertised_addresses;
mod advertised_host;
mod audio_download;
mod blf;
mod call_recording;
mod caller_name_tts;
mod cidr;
mod cluster_config;
mod cluster_config_sync;
mod crash_report;
mod dependency_reports;
mod did_matching;
mod dns;
mod doctor_checks;
mod egress_policy;
mod failover_check;
mod fault_checks;
mod grpc_channels;
mod health_endpoints;
mod listening_sockets;
mod log_throttle;
mod monotonic_clock;
mod node_requests;
mod observability;
mod own_faults;
mod process_lifecycle;
mod prompt_catalog;
mod prompt_loader;
mod prompt_resolver;
mod readiness;
mod reconciler;
mod refused_calls;
mod registered_phones;
mod shard_connection;
mod shard_connector;
mod shard_messages;
mod sip_listener_probe;
mod sip_tls;
mod sip_trace;
mod sip_worker;
mod speech_recognition;
mod startup_config;
mod tcp_transport;
mod text_read_back;
mod token_bucket;
mod trunk_config;
mod trunk_headers;
mod trunks;
mod udp_transport;
mod voice_bot_result;
mod voice_bots;
mod voicemail;
mod worker_router;

pub use admission_control::AdmissionLimits;
pub use advertised_host::{AdvertisedHost, InvalidAdvertisedAddress};
pub use observability::metrics::metrics_sample;
pub use process_lifecycle::{Gateway, run};
pub use startup_config::{GatewayConfig, GatewayLimits};
