//! The handle of a running gateway and its graceful shutdown. The `gateway_startup` module creates
//! the components.

mod gateway_startup;

use std::{
    net::SocketAddr,
    pin::pin,
    sync::{Arc, atomic::Ordering},
    thread::JoinHandle,
    time::Duration,
};

use futures::future::LocalBoxFuture;
use proto::v1::{Command, DrainGateway, command::Kind};
use tokio::{
    task::JoinSet,
    time::{Instant, sleep},
};

use crate::{
    call_recording::{RecordingThread, SpoolReporter},
    crash_report::CrashReporter,
    listening_sockets::ListeningAddresses,
    readiness::GatewayStatus,
    shard_connection::ShardConnection,
    shard_messages::{CommandUrgency, GatewayIdentity, ShardCommand},
    startup_config::GatewayConfig,
    worker_router::{SipWorkerMessage, SipWorkerRouter},
};

/// Maximum time that a stopping gateway waits for another gateway to become available for failover.
const FAILOVER_TARGET_WAIT_MS_MAX: u64 = 1_000;
/// How long before its drain timeout a stopping gateway forces its remaining calls to move, so that
/// it can still relay their audio while they do.
const FORCED_DRAIN_MS: u64 = 4_000;
/// Maximum time that a stopping gateway waits for the cluster to acknowledge the end of its call
/// legs.
const END_ACK_WAIT_MS_MAX: u64 = 2_000;
/// Delay at shutdown that lets the last SIP messages leave the sockets.
const SOCKET_FLUSH_MS: u64 = 100;
const POLL_INTERVAL_MS: u64 = 10;

/// A running gateway.
pub struct Gateway {
    bound: ListeningAddresses,
    drain_ms: u64,
    identity: GatewayIdentity,
    status: Arc<GatewayStatus>,
    router: SipWorkerRouter,
    workers: Vec<JoinHandle<()>>,
    recording: Option<RecordingThread>,
    spool_reporter: SpoolReporter,
    tasks: JoinSet<()>,
}

/// Runs a gateway until `shutdown` completes, then stops it within a bounded time.
pub async fn run(config: GatewayConfig, shutdown: impl Future<Output = ()>) -> anyhow::Result<()> {
    let mut shutdown = pin!(shutdown);
    let gateway = tokio::select! {
        started = Gateway::start(config) => started?,
        // Shutdown was requested during startup, so the gateway has no calls to drain yet.
        () = &mut shutdown => return Ok(()),
    };
    let reporter = CrashReporter {
        identity: gateway.identity.clone(),
        directory: Arc::clone(&gateway.status.directory),
        tls: gateway.status.cluster_tls.clone(),
        runtime: tokio::runtime::Handle::current(),
    };
    reporter.install();
    shutdown.await;
    gateway.stop().await;
    Ok(())
}

impl Gateway {
    /// Binds all sockets and starts the gateway. It accepts calls once it has loaded its
    /// configuration.
    // The boxed future is compiled in this crate, instead of in each crate that awaits it.
    #[inline(never)]
    pub fn start(config: GatewayConfig) -> LocalBoxFuture<'static, anyhow::Result<Self>> {
        Box::pin(gateway_startup::start(config))
    }

    /// Returns the SIP address for UDP and TCP.
    pub fn sip(&self) -> SocketAddr {
        self.bound.sip
    }

    /// Returns the listening address of a connection-oriented SIP transport.
    pub fn transport(&self, transport: sip::Transport) -> Option<SocketAddr> {
        self.bound.transport(transport)
    }

    /// Returns the address that serves `/metrics`, `/health` and `/ready`.
    pub fn http(&self) -> Option<SocketAddr> {
        self.bound.http
    }

    /// Returns the address that serves gRPC health and reflection.
    pub fn grpc(&self) -> SocketAddr {
        self.bound.grpc
    }

    /// Returns true if the gateway can take calls: it has loaded its configuration and every Raft
    /// shard has a leader.
    pub fn is_ready(&self) -> bool {
        self.status.not_ready_reasons().is_empty()
    }

    /// Returns the version of the loaded cluster configuration, or 0 if there is none.
    pub fn directory_version(&self) -> u64 {
        self.status.directory_version()
    }

    /// Shuts the gateway down gracefully. It refuses new calls and waits for existing calls to end or
    /// move to other gateways. Shortly before the drain timeout, it forces the rest to move. It then
    /// hangs up the calls that no gateway has taken, and tells the cluster that they have ended.
    /// Finally, it uses the rest of the drain timeout to
    /// upload the last recorded audio and the spool.
    pub async fn stop(mut self) {
        tracing::info!("gateway is shutting down");
        let deadline = Instant::now() + Duration::from_millis(self.drain_ms);
        self.router.broadcast(|| SipWorkerMessage::Drain);
        self.request_drain(false);
        let forced_ms = FORCED_DRAIN_MS.min(self.drain_ms / 2);
        if !self.wait_until_drained(deadline - Duration::from_millis(forced_ms)).await {
            tracing::warn!(
                "calls are still ringing, or unreachable from other gateways; forcing them to fail over"
            );
            self.request_drain(true);
            self.wait_until_drained(deadline).await;
        }

        self.router.broadcast(|| SipWorkerMessage::EndAll);
        // Give the SIP workers time to handle `EndAll` before checking how many legs remain.
        sleep(Duration::from_millis(POLL_INTERVAL_MS)).await;
        self.wait_for_no_legs(END_ACK_WAIT_MS_MAX).await;
        sleep(Duration::from_millis(SOCKET_FLUSH_MS)).await;
        self.tasks.abort_all();
        self.router.broadcast(|| SipWorkerMessage::Stop);
        let workers = std::mem::take(&mut self.workers);
        let joined = tokio::task::spawn_blocking(move || {
            workers.into_iter().for_each(|worker| drop(worker.join()))
        });
        if joined.await.is_err() {
            tracing::error!("a SIP worker did not shut down cleanly");
        }
        if let Some(recording) = self.recording {
            recording.stop(deadline, &self.spool_reporter).await;
        }
    }

    /// Asks each tenant's Raft shard to move this gateway's calls to other gateways.
    fn request_drain(&self, force: bool) {
        for shard in self.status.shards.load().values() {
            let drain = DrainGateway {
                gateway: self.identity.gateway.clone(),
                incarnation: self.identity.incarnation,
                by: "itself".to_owned(),
                force,
                ..DrainGateway::default()
            };
            let command = Command { kind: Some(Kind::DrainGateway(drain)) };
            shard.submit(ShardCommand {
                command,
                urgency: CommandUrgency::Urgent,
                worker: 0,
                ticket: None,
            });
        }
    }

    /// Waits until no legs remain, or no other gateway can take them over. Returns false if the
    /// deadline comes first.
    async fn wait_until_drained(&self, deadline: Instant) -> bool {
        let target_wait = Duration::from_millis(FAILOVER_TARGET_WAIT_MS_MAX);
        let mut give_up_at = Instant::now() + target_wait;
        while self.status.active_legs.load(Ordering::Relaxed) > 0 {
            let now = Instant::now();
            if self.status.shards.load().values().any(ShardConnection::has_failover_targets) {
                give_up_at = now + target_wait;
            }
            if now >= give_up_at || now >= deadline {
                return now >= give_up_at;
            }
            sleep(Duration::from_millis(POLL_INTERVAL_MS)).await;
        }
        true
    }

    async fn wait_for_no_legs(&self, ms_max: u64) {
        let until = Instant::now() + Duration::from_millis(ms_max);
        while self.status.active_legs.load(Ordering::Relaxed) > 0 && Instant::now() < until {
            sleep(Duration::from_millis(POLL_INTERVAL_MS)).await;
        }
    }
}
