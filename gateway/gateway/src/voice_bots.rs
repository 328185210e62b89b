//! Connects callers to external voice bots over WebSocket, using the Twilio Media Streams protocol.
//! It limits the number of concurrent sessions and reports each result to the call's SIP worker.
//!
//! Sessions run on the main Tokio runtime, so that they cannot delay SIP or media threads.

mod bot_decision_callbacks;
mod bot_liveness;
mod bot_memory_budget;
mod bot_playback;
mod bot_websocket_connector;
mod twilio_media_streams;
mod voice_bot_session;

use std::{net::SocketAddr, path::PathBuf, sync::Arc, time::Duration};

use axum::Router;
use media::{BotAudioHandle, MediaLegId};
use proto::v1::hear_audio;
use telemetry::{Span, TraceSpanKind};
use tokio::{
    runtime::Handle,
    sync::{Semaphore, mpsc},
    time::timeout,
};

use self::{
    bot_decision_callbacks::BotCallbackRegistry, bot_memory_budget::BotMemoryBudget,
    bot_websocket_connector::VoiceBotConnector, voice_bot_session::VoiceBotSession,
};
use crate::{
    cluster_config::SharedDirectory,
    dns::DnsResolver,
    egress_policy::ClusterOwnAddresses,
    observability::metrics::GatewayMetrics,
    voice_bot_result::{VoiceBotEndReason, VoiceBotResult},
    worker_router::{SipWorkerMessage, SipWorkerRouter},
};

/// Maximum number of concurrent voice bot sessions. Further callers take the fallback branch of the
/// IVR flow.
const BOT_SESSIONS_MAX: usize = 500;
/// Timeout for connecting to a voice bot, including DNS and TLS.
const CONNECT_TIMEOUT_MS: u64 = 3_000;
/// Maximum length in characters of a value that a voice bot returns.
const VALUE_CHARS_MAX: usize = 1_000;

/// A request to start a voice bot session for the caller on one call leg.
#[derive(Debug)]
pub(crate) struct VoiceBotRequest {
    pub(crate) key: MediaLegId,
    pub(crate) bot: hear_audio::VoiceBotStream,
    pub(crate) audio: BotAudioHandle,
    /// The DTMF digits that the caller presses.
    pub(crate) digits: mpsc::Receiver<char>,
}

/// Manages all voice bot sessions of the gateway.
pub(crate) struct VoiceBotManager {
    runtime: Handle,
    router: SipWorkerRouter,
    metrics: Arc<GatewayMetrics>,
    connector: VoiceBotConnector,
    permits: Semaphore,
    memory: BotMemoryBudget,
    decisions: BotCallbackRegistry,
}

/// Settings and shared services for voice bot sessions.
pub(crate) struct VoiceBotManagerConfig {
    pub(crate) router: SipWorkerRouter,
    pub(crate) metrics: Arc<GatewayMetrics>,
    pub(crate) directory: SharedDirectory,
    pub(crate) own_addresses: Arc<ClusterOwnAddresses>,
    pub(crate) resolver: Option<DnsResolver>,
    /// File with the CA certificates that are trusted for `wss://` connections to bots. If unset,
    /// the system's CAs are used.
    pub(crate) roots: Option<PathBuf>,
    /// The address of this gateway's HTTP server, to which a voice bot can post its result (the
    /// caller's intent and any collected values).
    pub(crate) http: Option<SocketAddr>,
}

impl VoiceBotManager {
    /// Creates a manager that runs its sessions on the current runtime.
    pub(crate) fn new(config: VoiceBotManagerConfig) -> Arc<Self> {
        let VoiceBotManagerConfig {
            router,
            metrics,
            directory,
            own_addresses,
            resolver,
            roots,
            http,
        } = config;
        let (connector, decisions) = (
            VoiceBotConnector::new(directory, own_addresses, resolver, roots),
            BotCallbackRegistry::new(http),
        );
        let permits = Semaphore::new(BOT_SESSIONS_MAX);
        Arc::new(Self {
            runtime: Handle::current(),
            router,
            metrics,
            connector,
            permits,
            memory: BotMemoryBudget::default(),
            decisions,
        })
    }

    /// Returns the HTTP routes that receive the bots' decisions.
    pub(crate) fn routes(self: &Arc<Self>) -> Router {
        bot_decision_callbacks::routes(Arc::clone(self))
    }

    /// Starts a voice bot session. Its result is sent to the SIP worker that owns the call leg.
    pub(crate) fn start_session(self: &Arc<Self>, call: VoiceBotRequest) {
        let manager = Arc::clone(self);
        let span = Span::of_call(call.key.call, "voice bot", TraceSpanKind::Internal);
        self.runtime.spawn(span.scope(async move { manager.run_session(call).await }));
    }

    async fn run_session(&self, call: VoiceBotRequest) {
        let (key, number) = (call.key, call.bot.number);
        let Ok(_permit) = self.permits.try_acquire() else {
            return self.report_result(key, number, VoiceBotEndReason::Full.into());
        };
        self.metrics.bots.add_sessions(1);
        let mut callback = self.decisions.register();
        let connection = timeout(
            Duration::from_millis(CONNECT_TIMEOUT_MS),
            self.connector.connect(&call.bot.url),
        )
        .await;
        match connection.unwrap_or(Err(VoiceBotEndReason::Unreachable)) {
            Ok(connection) => {
                let memory = self.memory.lease();
                let mut session =
                    VoiceBotSession::new(connection, call, memory, &self.metrics.bots);
                let result = session.run(&mut callback).await;
                self.report_result(key, number, result);
                session.close().await;
            }
            Err(reason) => self.report_result(key, number, reason.into()),
        }
        self.metrics.bots.add_sessions(-1);
    }

    fn report_result(&self, key: MediaLegId, number: u32, result: VoiceBotResult) {
        self.metrics.bots.ended(result.reason);
        let span = Span::current();
        span.set("cordboard.outcome", result.reason.as_str());
        if result.reason.is_failure() {
            span.fail(result.reason.as_str(), "");
        }

        tracing::debug!(
            call = format!("{:016x}", key.call),
            number,
            why = result.reason.as_str(),
            "a voice bot session ended"
        );
        self.router.send(
            self.router.worker_of(key.call),
            SipWorkerMessage::BotEnded { key, number, result },
        );
    }
}

impl From<VoiceBotEndReason> for VoiceBotResult {
    fn from(reason: VoiceBotEndReason) -> Self {
        Self { reason, intent: String::new(), values: Vec::new() }
    }
}
