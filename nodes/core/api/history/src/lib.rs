//! The gRPC services for the history database: contacts, reports, recordings, transcripts,
//! evaluations, planning, webhooks, the audit log and erasure.
//!
//! The node decides what a user may see, and a worker runs the SQL.

mod audit_log_service;
mod database_service;
mod erasure_service;
pub mod history_service;
mod plain_queries;
mod planning_service;
mod quality_service;
mod recordings_service;
mod retention_service;
mod transcripts_service;
mod webhooks_service;

use node::{NodeConfig, NodeContext, grpc_metadata::MESSAGE_BYTES_MAX};
use node_tasks::{recording_archive::RecordingTasks, webhook_delivery::WebhookTasks};
use proto::v1::{
    audit_log_server::AuditLogServer, erasure_server::ErasureServer,
    forecasts_server::ForecastsServer, history_database_server::HistoryDatabaseServer,
    history_server::HistoryServer, node_erasure_server::NodeErasureServer,
    quality_server::QualityServer, recordings_server::RecordingsServer,
    retention_server::RetentionServer, shifts_server::ShiftsServer,
    transcripts_server::TranscriptsServer, webhooks_server::WebhooksServer,
};
use tonic::service::RoutesBuilder;

use crate::{
    audit_log_service::AuditLogService, database_service::DatabaseService,
    erasure_service::ErasureService, history_service::HistoryService,
    planning_service::PlanningService, quality_service::QualityService,
    recordings_service::RecordingsService, retention_service::RetentionService,
    transcripts_service::TranscriptsService, webhooks_service::WebhooksService,
};

/// Adds this crate's services to a node.
pub fn add_services(routes: &mut RoutesBuilder, context: &NodeContext, config: &NodeConfig) {
    let NodeContext { queries, shards, dispatcher, audio_store, .. } = context;

    let history = || HistoryService { queries: queries.clone(), dispatcher: dispatcher.clone() };
    plain_queries::add_routes(routes, &history());
    routes.add_service(HistoryServer::new(history()));
    let audit_log = AuditLogService { history: history(), shards: shards.clone() };
    routes.add_service(AuditLogServer::new(audit_log));
    routes.add_service(QualityServer::new(QualityService { history: history() }));
    let forecasts = ForecastsServer::new(PlanningService { history: history() });
    routes.add_service(forecasts.max_decoding_message_size(MESSAGE_BYTES_MAX));
    let shifts = ShiftsServer::new(PlanningService { history: history() });
    routes.add_service(shifts.max_decoding_message_size(MESSAGE_BYTES_MAX));

    let recordings = RecordingTasks { shards: shards.clone(), dispatcher: dispatcher.clone() };
    routes.add_service(RetentionServer::new(RetentionService::new(recordings.clone())));
    let recordings = RecordingsService::new(recordings, context.authenticator.clone());
    routes.add_service(RecordingsServer::new(recordings));
    let transcripts = TranscriptsService::new(shards.clone(), dispatcher.clone());
    routes.add_service(TranscriptsServer::new(transcripts));

    let erasure =
        ErasureService::new(audio_store.clone(), dispatcher.clone(), context.erasure.clone());
    routes.add_service(ErasureServer::new(erasure.clone()));
    routes.add_service(NodeErasureServer::new(erasure));

    let database = DatabaseService::new(shards.clone(), dispatcher.clone());
    routes.add_service(HistoryDatabaseServer::new(database));
    let webhooks = WebhookTasks::new(config, shards, dispatcher);
    routes.add_service(WebhooksServer::new(WebhooksService {
        tasks: webhooks,
        encryption: context.encryption.clone(),
    }));
}
