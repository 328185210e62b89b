//! The gRPC services that change the configuration: documents, drafts of IVR flows, secrets, alert
//! settings, switches and staffing. Other API crates make their changes through the [`ConfigManager`].

mod alerts_service;
mod config_apply;
pub mod config_change;
mod config_deletion;
pub mod config_edit_permissions;
mod config_history_api;
pub mod config_manager;
mod config_precondition;
pub mod config_scopes;
mod config_validation_limiter;
mod document_changes_service;
mod emergency_warnings;
mod flow_drafts_service;
mod flows_service;
mod inbox_warnings;
mod prompt_audio_ownership;
mod prompt_audio_quota;
mod prompt_voice_warnings;
mod queue_deletion;
mod recording_readiness;
mod retention_warnings;
mod secret_destinations;
mod secrets_service;
mod staffing_service;
mod switches_service;
pub mod user_changes;

use node::NodeContext;
use proto::v1::{
    alerts_server::AlertsServer, document_changes_server::DocumentChangesServer,
    flow_drafts_server::FlowDraftsServer, flows_server::FlowsServer, secrets_server::SecretsServer,
    staffing_server::StaffingServer, switches_server::SwitchesServer,
};
use tokio::task::JoinSet;
use tonic::service::RoutesBuilder;

use crate::{
    alerts_service::AlertsService, config_manager::ConfigManager,
    document_changes_service::DocumentChangesService, flow_drafts_service::FlowDraftsService,
    flows_service::FlowsService, secrets_service::SecretsService,
    staffing_service::StaffingService, switches_service::SwitchesService,
};

/// Adds this crate's services and background tasks to a node, and returns the node's one
/// manager of configuration changes.
pub fn add_services(
    routes: &mut RoutesBuilder,
    context: &NodeContext,
    tasks: &mut JoinSet<()>,
) -> ConfigManager {
    let NodeContext { shards, audio_store, dispatcher, encryption, .. } = context;

    let manager = ConfigManager::new(audio_store.clone(), dispatcher.clone(), encryption.clone());
    tasks.spawn(manager.clone().delete_emptied_queues());
    routes.add_service(AlertsServer::new(AlertsService(manager.clone())));
    routes.add_service(DocumentChangesServer::new(DocumentChangesService(manager.clone())));
    routes.add_service(FlowDraftsServer::new(FlowDraftsService(manager.clone())));
    routes.add_service(SwitchesServer::new(SwitchesService(manager.clone())));

    let staffing = StaffingService { config: manager.clone() };
    tasks.spawn(staffing.clone().end_expired_assignments());
    routes.add_service(StaffingServer::new(staffing));

    let secrets = SecretsService { shards: shards.clone(), encryption: encryption.clone() };
    routes.add_service(SecretsServer::new(secrets));
    routes.add_service(FlowsServer::new(FlowsService::new(shards.clone(), dispatcher.clone())));
    manager
}
