//! The web server for the browser application that agents and supervisors use (the desk).
//!
//! It serves the web pages and the REST API, proxies API requests to the cluster nodes and streams
//! live updates to browsers. The nodes make all authorization decisions. The server is stateless,
//! so instances can be added or stopped at any time.

mod audio_upload;
mod cli_options;
mod client_limits;
mod conversation_requests;
mod embedded_phone;
mod health_endpoints;
mod http_listener;
mod json_api_proxy;
mod live_updates;
mod login;
mod metrics;
mod node_client;
mod protobuf_json;
mod request_spans;
mod rest_api;
mod scim_endpoint;
mod session_cookies;
mod sms_callbacks;
mod spreadsheet_upload;
mod static_assets;
mod tls;
mod turn_credentials;
mod update_json_cache;
mod web_chat;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use anyhow::Context as _;
use axum::http::uri::PathAndQuery;
use prost::Message as _;
use proto::v1::GetDocumentsRequest;
use tokio::{net::TcpListener, sync::OwnedSemaphorePermit};

pub use cli_options::DeskConfig;
use client_limits::{ClientLimitKind, ClientLimits};
use live_updates::LiveUpdates;
use metrics::DeskMetrics;
use node_client::{GrpcRequest, NodeConnectionPool};
use protobuf_json::ProtoDescriptors;
use session_cookies::OriginPolicy;
pub use spreadsheet_upload::{IMPORT_PARSER_COMMAND, run_import_parser};
use static_assets::StaticAssets;
use tls::ReloadingTlsAcceptor;
use turn_credentials::TurnCredentialIssuer;
use update_json_cache::UpdateJsonCache;

/// Maximum time that in-flight requests get to finish at shutdown.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

/// Answers a GET request for the manual at `/docs`, given the request's path and headers.
pub type Manual = fn(&str, &axum::http::HeaderMap) -> axum::http::Response<bytes::Bytes>;

/// The state that all request handlers share.
struct WebServerState {
    assets: StaticAssets,
    manual: Manual,
    chat: web_chat::WebChat,
    descriptors: ProtoDescriptors,
    json_cache: UpdateJsonCache,
    live: LiveUpdates,
    nodes: NodeConnectionPool,
    origins: OriginPolicy,
    limits: ClientLimits,
    conversations: conversation_requests::ConversationSlots,
    login_queues: login::LoginQueues,
    metrics: DeskMetrics,
    turn: Option<TurnCredentialIssuer>,
    cluster_tls: mtls::ClusterTls,
    https: Option<Arc<ReloadingTlsAcceptor>>,
    /// The JSON served at `/settings`, which holds the credentials for the public click-to-call web
    /// page.
    settings: String,
    /// The example CRM page, which only a development cluster serves.
    example_crm: Option<String>,
    /// True after a shutdown request, while load balancers may still be sending traffic.
    is_draining: AtomicBool,
}

impl WebServerState {
    /// Counts an API request that a limit rejected, and returns its error.
    fn too_many_requests(&self, limit: ClientLimitKind) -> tonic::Status {
        self.metrics.record_limit_reached(limit);
        tonic::Status::resource_exhausted("too many requests; try again in 10 seconds")
    }

    /// Reserves memory for a large request body before it is read. The user of `request` must be
    /// allowed to read the configuration, so that nobody else can occupy the few slots.
    async fn admit_large_request(
        &self,
        request: &GrpcRequest,
    ) -> Result<OwnedSemaphorePermit, tonic::Status> {
        let probe = |kind: &str| GrpcRequest {
            path: PathAndQuery::from_static("/cordboard.v1.Admin/GetDocuments"),
            message: GetDocumentsRequest { kind: kind.to_owned(), name: String::new() }
                .encode_to_vec()
                .into(),
            is_mutating: false,
            session: request.session.clone(),
            browser: request.browser,
            metadata: Vec::new(),
        };
        let may_read =
            async |kind| self.nodes.send(&probe(kind)).await?.into_single_message().await;
        // The scope `tables` reads switches too, which are small.
        if let Err(refusal) = may_read("Centre").await {
            may_read("Switch").await.map_err(|_| refusal)?;
        }
        self.limits.acquire_large_request().map_err(|limit| self.too_many_requests(limit))
    }
}

/// Returns `OpenMetrics` text with at least one series of every metric. `docs/reference/metrics.md` is
/// generated from it.
#[must_use]
pub fn metrics_sample() -> String {
    fair_share::add_sample_metrics();
    DeskMetrics::new("d1").text()
}

/// Serves browsers until `stop` completes.
///
/// # Errors
/// Fails if an address is in use, a certificate cannot be loaded or the TURN settings are invalid.
pub async fn run(
    config: DeskConfig,
    manual: Manual,
    stop: impl Future<Output = ()> + Send,
) -> anyhow::Result<()> {
    run_until(config, manual, Box::pin(stop)).await
}

#[async_macros::boxed]
async fn run_until(
    config: DeskConfig,
    manual: Manual,
    stop: futures::future::BoxFuture<'_, ()>,
) -> anyhow::Result<()> {
    let tls = ReloadingTlsAcceptor::load(&config)?;
    let origins = OriginPolicy::from_config(&config, tls.is_some())?;
    let descriptors = ProtoDescriptors::new()?;
    let desk = Arc::new(WebServerState {
        assets: StaticAssets::new(&config.phones, config.visitor.is_some())?,
        manual,
        chat: web_chat::WebChat::new(&config)?,
        live: LiveUpdates::new(&descriptors)?,
        descriptors,
        json_cache: UpdateJsonCache::default(),
        nodes: NodeConnectionPool::new(&config.nodes, &config.trust)?,
        origins,
        limits: ClientLimits::default(),
        conversations: conversation_requests::ConversationSlots::default(),
        login_queues: login::LoginQueues::new(config.nodes.len()),
        metrics: DeskMetrics::new(&config.id),
        turn: TurnCredentialIssuer::from_config(&config)?,
        cluster_tls: config.trust.clone(),
        https: tls.clone(),
        settings: config.settings(),
        example_crm: embedded_phone::example_crm(&config),
        is_draining: AtomicBool::new(false),
    });
    tokio::spawn(config.trust.clone().watch());
    let web = TcpListener::bind(config.web)
        .await
        .with_context(|| format!("cannot listen on {}", config.web))?;
    if let Some(address) = config.http {
        let listener = TcpListener::bind(address)
            .await
            .with_context(|| format!("cannot listen on {address}"))?;
        tokio::spawn(telemetry::serve_health(listener, Arc::clone(&desk), axum::Router::new()));
    }
    tracing::info!(id = config.id, web = %config.web, "desk web server started");
    let shutdown = async {
        stop.await;
        desk.is_draining.store(true, Relaxed);
        tokio::time::sleep(Duration::from_millis(config.drain_ms)).await;
    };
    http_listener::serve(web, tls, Arc::clone(&desk), shutdown).await;
    // Shutdown waits only for API requests in flight. Open WebSockets are dropped, because browsers
    // reconnect to another instance automatically.
    let _ = tokio::time::timeout(SHUTDOWN_TIMEOUT, desk.limits.wait_until_idle()).await;
    Ok(())
}
