//! Runs the node role: the replicas of the crate `node`, the background tasks of `node-tasks`, and the
//! services of the API crates behind their common layers (ADR 0150).

use std::sync::Arc;

use futures::future::LocalBoxFuture;
use mtls::AuthorizationLayer;
use node::{
    EmbeddedWorkerStream, GrpcServer, GrpcService, Node, NodeConfig, NodeContext, StartedNode,
    grpc_metadata::MESSAGE_BYTES_MAX, rbac,
};
use node_api::{
    audit_layer::{AuditLayer, AuditTrailService},
    idempotency_layer::IdempotencyLayer,
    long_errors,
    refusal_audit::RefusalAudit,
    session_auth_layer::SessionAuthLayer,
    tracing_layer::TracedService,
};
use node_tasks::FeatureTasks;
use proto::v1::{audit_trail_server::AuditTrailServer, idempotency_server::IdempotencyServer};
use tonic::service::RoutesBuilder;
use tower::{Layer as _, util::MapResponse};

/// Runs a node until `stop` resolves, then transfers its Raft leaderships and shuts down.
///
/// `embedded_worker` holds the streams to a worker in the same process. It is empty if all workers
/// are separate processes.
///
/// # Errors
///
/// Fails if the node cannot start or the cluster rejects it.
// An `async fn` is compiled in each crate that awaits it, together with everything that it awaits.
#[inline(never)]
pub fn run(
    config: NodeConfig,
    embedded_worker: Vec<EmbeddedWorkerStream>,
    stop: LocalBoxFuture<'_, ()>,
) -> LocalBoxFuture<'_, anyhow::Result<()>> {
    Box::pin(run_until_stopped(config, embedded_worker, stop))
}

async fn run_until_stopped(
    config: NodeConfig,
    embedded_worker: Vec<EmbeddedWorkerStream>,
    mut stop: LocalBoxFuture<'_, ()>,
) -> anyhow::Result<()> {
    let Some(started) = Node::start(&config, embedded_worker, &mut stop).await? else {
        return Ok(());
    };
    let StartedNode { mut node, listener, endpoint, mut routes, external_requests } = started;

    let features = FeatureTasks::spawn(&config, &node.context, external_requests, &mut node.tasks);
    add_api_services(&mut routes, &mut node, &config, &features);
    let service = with_layers(routes, &node.context);
    let io_runtime = node.context.io_runtime.clone();
    let server = GrpcServer::start(config.trust.accept(listener), service, io_runtime);
    tracing::info!(node = %config.id, %endpoint, "node started");

    let rejection = tokio::select! {
        () = stop => None,
        rejection = node.rejection() => rejection,
    };

    tracing::info!("stopping the node");
    node.transfer_leaderships().await;
    features.finish().await;
    node.stop(server).await;
    rejection.map_or(Ok(()), |why| Err(why.into()))
}

fn add_api_services(
    routes: &mut RoutesBuilder,
    node: &mut Node,
    config: &NodeConfig,
    features: &FeatureTasks,
) {
    let Node { context, tasks, .. } = node;

    let manager = node_api_config::add_services(routes, context, tasks);
    node_api_calls::add_services(routes, context, &manager, tasks);
    node_api_users::add_services(routes, context, config, &manager, tasks);
    node_api_history::add_services(routes, context, config);
    node_api_channels::add_services(routes, context, config, &features.conversations);
    node_api_cluster::add_services(routes, context, config);
}

/// Puts all services behind the layers for tracing, authorization, auditing and idempotency keys.
fn with_layers(mut routes: RoutesBuilder, context: &NodeContext) -> impl GrpcService + use<> {
    let NodeContext { shards, authenticator, .. } = context;

    // Two layers have a service of their own, through which they reach the directory's leader.
    let idempotency = IdempotencyLayer::new(shards.clone(), authenticator.clone());
    routes.add_service(IdempotencyServer::new(idempotency.clone()));
    routes.add_service(AuditTrailServer::new(AuditTrailService::new(shards.clone())));

    // Authorization comes first, so that the audit layer sees only permitted requests.
    let authorization = AuthorizationLayer::new(rbac::allowed_roles)
        .with_denial_auditor(Arc::new(RefusalAudit::new(shards.clone())))
        .with_authenticator(Arc::new(SessionAuthLayer(authenticator.clone())));
    let audit = AuditLayer::new(shards.clone(), MESSAGE_BYTES_MAX);
    let handlers = idempotency.layer(routes.routes().prepare());
    let traced = TracedService(authorization.layer(audit.layer(handlers)));
    MapResponse::new(traced, long_errors::shorten)
}
