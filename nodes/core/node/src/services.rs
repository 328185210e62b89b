//! The gRPC services through which gateways, workers and other nodes reach this node. The services
//! for users are in the crates of `nodes/core/api`.

pub(crate) mod dependency_reports_service;
pub(crate) mod gateway_config_streams;
pub(crate) mod internal_query_service;
pub(crate) mod join_identity_guard;
mod presence_stream;
pub(crate) mod replica_placement_service;
pub(crate) mod shard_service;
pub(crate) mod speech_recognition_service;
pub(crate) mod tenant_move_service;
pub(crate) mod workers_service;
