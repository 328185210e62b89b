//! Assembles the gRPC services for gateways, workers and other nodes.

use std::{sync::Arc, time::Duration};

use actix::Addr;
use cluster::{PeerMessage, peer_transport::PeerService};
use proto::v1::{
    dependency_reports_server::DependencyReportsServer, query_server::QueryServer,
    shard_server::ShardServer, speech_recognition_server::SpeechRecognitionServer,
    steward_server::StewardServer, tenancy_server::TenancyServer, workers_server::WorkersServer,
};
use tokio::task::JoinSet;
use tonic::service::{Routes, RoutesBuilder};
use tonic_health::{ServingStatus, server::HealthReporter};

use super::NodeContext;
use crate::{
    actor::{DeliverRaftMessages, ShardActor},
    gateway_spools::SpoolReports,
    grpc_metadata::MESSAGE_BYTES_MAX,
    local_queries::LocalReplicaQueries,
    metrics::cluster_metrics::TransportCounters,
    node_config::NodeConfig,
    poll_timer::next_poll,
    refused_calls::RefusedCallReports,
    resource_limits::{self, ResourceLimit},
    services::{
        dependency_reports_service::DependencyReportsService,
        gateway_config_streams::GatewayConfigStreams, internal_query_service::InternalQueryService,
        join_identity_guard::JoinIdentityGuard, replica_placement_service::ReplicaPlacementService,
        shard_service::ShardService, speech_recognition_service::SpeechRecognitionService,
        tenant_move_service::TenantMoveService, workers_service::WorkersService,
    },
    shard_actor_map::ShardActorMap,
    shard_router::TenantTransferHandler,
    sip_trace_relay::SipTraceRelay,
};

/// Returns the services, and adds their health and metrics tasks to `tasks`.
pub(super) async fn build(
    config: &NodeConfig,
    context: &NodeContext,
    tasks: &mut JoinSet<()>,
) -> anyhow::Result<RoutesBuilder> {
    let mut routes = Routes::builder();
    add_standard_services(&mut routes, context, tasks).await?;
    add_raft_services(&mut routes, config, context, tasks);
    add_gateway_services(&mut routes, context);

    let workers = WorkersService {
        node_id: config.id.clone(),
        members: context.members.clone(),
        dispatcher: context.dispatcher.clone(),
    };
    routes.add_service(WorkersServer::new(workers).max_decoding_message_size(MESSAGE_BYTES_MAX));
    Ok(routes)
}

/// Adds gRPC's health and reflection services.
async fn add_standard_services(
    routes: &mut RoutesBuilder,
    context: &NodeContext,
    tasks: &mut JoinSet<()>,
) -> anyhow::Result<()> {
    // The health service reports `SERVING` by default. Report `NOT_SERVING` until the node's health
    // has been checked.
    let (reporter, health) = tonic_health::server::health_reporter();
    reporter.set_service_status("", ServingStatus::NotServing).await;
    tasks.spawn(report_health(reporter, context.queries.clone()));
    routes.add_service(health);

    let reflection = || {
        tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(proto::DESCRIPTORS)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
    };
    routes.add_service(reflection().build_v1()?);
    // Python's client and older versions of grpcurl know only this version.
    routes.add_service(reflection().build_v1alpha()?);
    Ok(())
}

/// Adds the services through which nodes replicate, place and move shards and tenants.
fn add_raft_services(
    routes: &mut RoutesBuilder,
    config: &NodeConfig,
    context: &NodeContext,
    tasks: &mut JoinSet<()>,
) {
    let NodeContext { own_node, members, owners, queries, .. } = context;

    let peers = PeerService::new(config.cluster.clone(), *own_node, deliver_to(owners.clone()), {
        let members = members.clone();
        move |node| members.get(node).map(|member| member.disk_id)
    });
    let transport_counters = TransportCounters {
        sent: context.peers.counters(),
        received: peers.counters(),
        listener: config.trust.counters(),
    };
    tasks.spawn(transport_counters.run(context.metrics.cluster.clone()));
    routes.add_service(peers.into_server());

    let placement = ReplicaPlacementService {
        cluster: config.cluster.clone(),
        shards: context.shards.clone(),
        owners: owners.clone(),
        replicas: context.replicas.clone(),
        membership: context.membership.clone(),
        cluster_state: context.cluster_state.clone(),
        silence_timeout: Duration::from_millis(config.silence_ms),
        term: Arc::default(),
        join_guard: JoinIdentityGuard::default(),
    };
    routes.add_service(StewardServer::new(placement).max_decoding_message_size(MESSAGE_BYTES_MAX));

    let tenancy = TenantMoveService(TenantTransferHandler::new(owners.clone(), queries.clone()));
    routes.add_service(TenancyServer::new(tenancy).max_decoding_message_size(MESSAGE_BYTES_MAX));
}

/// Adds the gateways' services, and the service through which nodes query what gateways reported.
fn add_gateway_services(routes: &mut RoutesBuilder, context: &NodeContext) {
    let NodeContext { members, owners, queries, directory, traces, .. } = context;
    let refused = RefusedCallReports::default();
    let spools = SpoolReports::new(context.metrics.recordings.clone());
    let trace_relay = SipTraceRelay::default();

    let vitals = context.queries.vitals().clone();
    let followers =
        GatewayConfigStreams::new(owners.clone(), members.clone(), directory.clone(), vitals);
    let shard = ShardService::new(
        context.shards.clone(),
        owners.clone(),
        followers,
        refused.clone(),
        spools.clone(),
        trace_relay.clone(),
    );
    let shard = ShardServer::new(shard).max_decoding_message_size(MESSAGE_BYTES_MAX);
    routes.add_service(shard.max_encoding_message_size(MESSAGE_BYTES_MAX));

    let reports = DependencyReportsService(context.dependencies.clone());
    let reports =
        DependencyReportsServer::new(reports).max_decoding_message_size(MESSAGE_BYTES_MAX);
    routes.add_service(reports);

    let recognition = SpeechRecognitionService::new(context.dispatcher.clone());
    routes.add_service(SpeechRecognitionServer::new(recognition));

    let query = InternalQueryService {
        queries: queries.clone(),
        refused_calls: refused,
        spools,
        trace_relay,
        traces: traces.clone(),
    };
    routes.add_service(QueryServer::new(query).max_encoding_message_size(MESSAGE_BYTES_MAX));
}

fn deliver_to(owners: ShardActorMap) -> impl Fn(u64, Vec<PeerMessage>) + Send + Sync + 'static {
    move |from, messages| {
        // A peer sends one heartbeat for all of its idle shards together. Those shards may belong
        // to any shard actor, so deliver the heartbeat to all actors.
        let (heartbeats, messages): (Vec<_>, Vec<_>) =
            messages.into_iter().partition(|message| message.beat.is_some());
        if !heartbeats.is_empty() {
            owners.all().for_each(|owner| {
                step(owner, DeliverRaftMessages { from, messages: heartbeats.clone() })
            });
        }
        for (owner, messages) in owners.split(messages, |message| message.shard) {
            step(&owner, DeliverRaftMessages { from, messages });
        }
    }
}

/// Delivers Raft messages to an actor. A full mailbox drops them, and Raft retransmits.
fn step(owner: &Addr<ShardActor>, step: DeliverRaftMessages) {
    if owner.try_send(step).is_err() {
        resource_limits::reached(ResourceLimit::Mailbox);
    }
}

async fn report_health(reporter: HealthReporter, queries: LocalReplicaQueries) {
    loop {
        let shards = queries.describe().await.map(|node| node.shards).unwrap_or_default();
        let serving = !shards.is_empty() && shards.iter().all(|shard| !shard.leader.is_empty());
        let status = if serving { ServingStatus::Serving } else { ServingStatus::NotServing };
        reporter.set_service_status("", status).await;
        next_poll(Duration::from_millis(500)).await;
    }
}
