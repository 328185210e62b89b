//! The gRPC services with which operators run a cluster: nodes, shards, tenants, upgrades, backups and checks.

mod backup_service;
mod cluster_service;
mod doctor_service;
mod tenants_service;

use std::sync::Arc;

use node::{NodeConfig, NodeContext, grpc_metadata::MESSAGE_BYTES_MAX};
use proto::v1::{
    backup_server::BackupServer, cluster_server::ClusterServer, doctor_server::DoctorServer,
    tenants_server::TenantsServer,
};
use tonic::service::RoutesBuilder;

use crate::{
    backup_service::BackupService, cluster_service::ClusterService, doctor_service::DoctorService,
    tenants_service::TenantsService,
};

/// Adds this crate's services to a node.
pub fn add_services(routes: &mut RoutesBuilder, context: &NodeContext, config: &NodeConfig) {
    let NodeContext { shards, dispatcher, audio_store, .. } = context;

    let cluster = ClusterService {
        shards: shards.clone(),
        cluster_state: context.cluster_state.clone(),
        limits: Arc::new(context.limits.clone()),
        dispatcher: dispatcher.clone(),
    };
    routes.add_service(ClusterServer::new(cluster).max_encoding_message_size(MESSAGE_BYTES_MAX));

    routes.add_service(TenantsServer::new(TenantsService::new(shards.clone(), dispatcher.clone())));

    let backup = BackupService { audio_store: audio_store.clone() };
    let backup = BackupServer::new(backup).max_decoding_message_size(MESSAGE_BYTES_MAX);
    routes.add_service(backup.max_encoding_message_size(MESSAGE_BYTES_MAX));

    let doctor = DoctorService::new(context, config);
    routes.add_service(DoctorServer::new(doctor));
}
