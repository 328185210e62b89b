//! The gRPC services for the live state: calls, agents, queues, statistics, voicemail and prompts.

mod admin_service;
mod agents_service;
mod audio_service;
mod audio_uploader;
mod business_hours_api;
mod call_monitoring_api;
mod call_record_stream;
mod calls_service;
mod cluster_status_stream;
mod gateway_drain;
mod refused_call_list;
mod remote_record_reader;
mod scheduled_reports_api;
mod statistics_api;
mod stats_breakdowns;
mod user_commands;
mod voicemail_service;

use node::{NodeContext, grpc_metadata::MESSAGE_BYTES_MAX};
use node_api_config::config_manager::ConfigManager;
use proto::v1::{
    admin_server::AdminServer, agents_server::AgentsServer, calls_server::CallsServer,
    messages_server::MessagesServer, sounds_server::SoundsServer,
};
use tokio::task::JoinSet;
use tonic::service::RoutesBuilder;

use crate::{
    admin_service::AdminService, agents_service::AgentsService, audio_service::AudioService,
    audio_uploader::AudioUploader, calls_service::CallsService,
    voicemail_service::VoicemailService,
};

/// Adds this crate's services and background tasks to a node.
pub fn add_services(
    routes: &mut RoutesBuilder,
    context: &NodeContext,
    manager: &ConfigManager,
    tasks: &mut JoinSet<()>,
) {
    let NodeContext { owners, records, audio_store, dispatcher, dependencies, .. } = context;

    let admin = AdminService::new(
        manager.clone(),
        records.clone(),
        owners.clone(),
        dispatcher.clone(),
        dependencies.clone(),
    );
    routes.add_service(AgentsServer::new(AgentsService(admin.clone())));
    routes.add_service(CallsServer::new(CallsService(admin.clone())));
    let admin = AdminServer::new(admin).max_decoding_message_size(MESSAGE_BYTES_MAX);
    routes.add_service(admin.max_encoding_message_size(MESSAGE_BYTES_MAX));

    let sounds = AudioService::new(audio_store.clone(), dispatcher.clone());
    routes.add_service(SoundsServer::new(sounds));
    routes.add_service(MessagesServer::new(VoicemailService::new(audio_store.clone())));
    let uploader = AudioUploader { audio_store: audio_store.clone() };
    tasks.spawn_on(uploader.run(), &context.io_runtime);
}
