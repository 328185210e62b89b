//! Hosts shard replicas: actix actors around a sans-IO core, and the gRPC services through which the
//! cluster's other processes reach them.
//!
//! A command travels from `services::shard_service` to the [`actor`], then to the [`core`], then to Raft
//! (crate `cluster`). Committed entries are decoded and applied in [`state_machine`], and the actor
//! carries out the resulting effects. All decisions about calls are made in the crate `acd`. The
//! crate `history` stores the call records, and the crate `auth` authenticates users. Slow and
//! external work runs in the crate `worker`, which [`task_dispatcher`] sends tasks to.
//!
//! The crate `node-server` adds the features' background tasks and the API to a [`Node`].
//!
//! # Layers
//!
//! A module imports only from its own layer and the layers listed before it. A test in
//! `tests/tests/architecture/module_cycles.rs` rejects import cycles between top-level modules.
//!
//! 1. **Foundations**, which know nothing of replicas: [`monotonic_clock`], [`node_vitals`], [`resource_limits`],
//!    [`metrics`], [`cluster_members`], [`rbac`], [`grpc_metadata`], [`acd_proto_conversion`],
//!    [`refused_calls`], [`gateway_spools`], `gateway_relay`, `sip_trace_relay`, `disk_failure`,
//!    `audio_transfer`, `idempotent_attempt` and `task_dispatcher`.
//! 2. **Replicated state**, which is deterministic, and views of it: [`shard_tenants`],
//!    [`directory`], [`state_machine`], [`tenant_move_protocol`], [`membership_view`] and
//!    [`tenant_placement`].
//! 3. **This node's replicas**: [`core`], [`call_traces`], [`actor`], [`shard_actor_map`],
//!    `replica_manager` and [`local_queries`].
//! 4. **Access to the whole cluster**: [`shard_router`], `voicemail_store` and `audio_store`.
//! 5. **Background tasks** and their [`node_config`]: `config_distributor`, `placement_scheduler`,
//!    [`tenant_moves`], `local_erasure`, `record_backfill`, `audio_sync`, `quorum_recovery`,
//!    `clock_monitor` and `dependency_health`.
//! 6. **The internal gRPC services**: `services`.
//! 7. **The process**: `readiness_check`, `health_server`, `cluster_join`, `membership_sync`,
//!    `cluster_bootstrap`, `node_startup` and `node_lifecycle`.

pub mod acd_proto_conversion;
pub mod actor;
pub mod audio_store;
mod audio_sync;
pub mod audio_transfer;
pub mod call_traces;
pub mod clock_monitor;
mod cluster_bootstrap;
mod cluster_join;
pub mod cluster_members;
pub mod config_distributor;
pub mod core;
pub mod data_losses;
pub mod dependency_health;
pub mod directory;
mod disk_failure;
pub mod gateway_relay;
pub mod gateway_spools;
pub mod grpc_metadata;
mod health_server;
pub mod idempotent_attempt;
pub mod local_erasure;
pub mod local_queries;
mod membership_sync;
pub mod membership_view;
mod memory_limit;
pub mod metrics;
pub mod monotonic_clock;
pub mod node_config;
mod node_lifecycle;
mod node_startup;
pub mod node_vitals;
mod ping_pace;
pub mod placement_scheduler;
pub mod poll_timer;
pub mod quorum_recovery;
pub mod rbac;
mod readiness_check;
pub mod record_backfill;
pub mod refused_calls;
mod replica_manager;
pub mod resource_limits;
pub mod secret_encryption;
mod services;
pub mod shard_actor_map;
pub mod shard_router;
pub mod shard_tenants;
pub mod sip_trace_relay;
pub mod spooled_sms;
pub mod state_machine;
pub mod task_dispatcher;
pub mod tenant_move_protocol;
pub mod tenant_moves;
pub mod tenant_placement;
pub mod voicemail_store;

pub use cluster::{NodeIdentity, QuorumRecoveryReport, is_disk_panic};
pub use cluster_join::{EXIT_REFUSED, NodeRejected, is_refusal};
pub use disk_failure::{EXIT_DISK_FAILED, is_disk_failure};
pub use metrics::metrics_sample;
pub use node_config::{BootstrapQuorum, NodeConfig};
pub use node_lifecycle::{GrpcServer, GrpcService, Node, NodeContext, StartedNode};
pub use node_startup::random_u64;
pub use quorum_recovery::recover;
pub use shard_tenants::is_tenant_panic;
pub use task_dispatcher::EmbeddedWorkerStream;
