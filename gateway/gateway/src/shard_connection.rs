//! The gateway's connection to the leader of one tenant's shard (Raft group). It retries commands
//! until they get a final reply, and routes the replies and the desired states of call legs (leg
//! orders) to the SIP workers.

mod leader_search;
mod leader_session;
mod leader_update_dispatcher;
mod log_clock;
mod pending_commands;

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicU32, AtomicU64, AtomicUsize, Ordering},
};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use mtls::GrpcChannelPool;
use proto::v1::{self, shard_client::ShardClient};
use tokio::{
    sync::{mpsc, watch},
    time::timeout,
};
use tonic::transport::Channel;

use crate::{
    monotonic_clock::MonotonicClock,
    observability::{call_tracing::CallTraceSampler, metrics::GatewayMetrics},
    shard_messages::{CallLocation, GatewayIdentity, ShardCommand},
    sip_trace::SipTraceBuffer,
    worker_router::SipWorkerRouter,
};

/// The hard limit on commands that are waiting for a reply from one shard. Above it, even commands
/// for established calls are dropped.
///
/// A call leg normally has only one or two waiting. The limit protects against a SIP peer that
/// keeps changing its session while the shard has no leader.
const PENDING_HARD_MAX: usize = 262_144;
/// The timeout for asking the shard leader which gateway owns the call that a SIP message belongs
/// to. The query is not retried here, because the sender will retransmit the message.
const LOCATE_TIMEOUT_MS: u64 = 400;

/// A handle to the connection task of one shard. It is cheap to clone.
#[derive(Clone)]
pub(crate) struct ShardConnection {
    tenant: u32,
    commands: mpsc::UnboundedSender<ShardCommand>,
    endpoints: watch::Sender<Vec<String>>,
    state: Arc<ShardConnectionState>,
    pending_max: usize,
}

/// The state that a connection task shares with its handles.
#[derive(Debug, Default)]
struct ShardConnectionState {
    pending: AtomicUsize,
    in_sync: AtomicBool,
    /// True from the leader's report that the tenant is quarantined until the next resync.
    quarantined: AtomicBool,
    /// The time of the latest message from the shard leader, in Unix milliseconds. It is updated
    /// only after the leader has sent the state of all call legs, and is 0 until that first
    /// happens.
    last_contact_ms: AtomicU64,
    /// Lease duration, after which the shard moves an unreachable gateway's legs to other gateways.
    lease_ms: AtomicU64,
    /// True while the shard is moving this gateway's calls to other gateways and sends it no new
    /// ones.
    draining: AtomicBool,
    /// Number of other gateways that could take over this gateway's calls.
    failover_targets: AtomicU32,
    /// True if another gateway has room for calls and a lesser fault.
    has_healthier_peer: AtomicBool,
    /// The SIP addresses of the gateways that are up, once the leader has sent them.
    gateways: ArcSwapOption<Vec<String>>,
    /// The channel to the current leader, if there is one.
    leader: ArcSwapOption<Channel>,
    /// How far the shard's clock is ahead of the gateway's monotonic clock, if that is known.
    clock_offset_ms: ArcSwapOption<i64>,
}

/// Tells whether the gateway's media threads are too busy for more calls.
pub(crate) type OverloadCheck = Arc<dyn Fn() -> bool + Send + Sync>;

/// Settings and shared services of a shard connection.
pub(crate) struct ShardConnectionConfig {
    pub(crate) tenant: u32,
    pub(crate) identity: GatewayIdentity,
    pub(crate) endpoints: Vec<String>,
    /// Channel pool that is shared with the other shard connections on the same thread.
    pub(crate) nodes: GrpcChannelPool,
    pub(crate) pending_max: usize,
    pub(crate) router: SipWorkerRouter,
    pub(crate) metrics: Arc<GatewayMetrics>,
    pub(crate) sip_trace: Arc<SipTraceBuffer>,
    pub(crate) traces: CallTraceSampler,
    pub(crate) clock: MonotonicClock,
    pub(crate) is_overloaded: OverloadCheck,
}

impl ShardConnection {
    /// Starts the connection task on `runtime`.
    pub(crate) fn start(
        config: ShardConnectionConfig,
        runtime: &tokio::runtime::Handle,
    ) -> anyhow::Result<Self> {
        let sender = getrandom::u64()?;
        // The channel is unbounded, but `submit` limits the number of queued commands to
        // `PENDING_HARD_MAX`.
        let (commands, incoming) = mpsc::unbounded_channel();
        let (endpoints, endpoint_updates) = watch::channel(config.endpoints.clone());
        let state = Arc::new(ShardConnectionState::default());
        let connection = Self {
            tenant: config.tenant,
            commands,
            endpoints,
            state: Arc::clone(&state),
            pending_max: config.pending_max,
        };
        runtime.spawn(leader_session::serve(config, sender, incoming, endpoint_updates, state));
        Ok(connection)
    }

    /// Returns true if new calls and registrations may be submitted. Commands of existing calls are
    /// accepted up to `PENDING_HARD_MAX`.
    pub(crate) fn has_capacity(&self) -> bool {
        self.state.pending.load(Ordering::Relaxed) < self.pending_max
    }

    /// Returns how far the shard's clock is ahead of the gateway's monotonic clock, if that is known.
    pub(crate) fn clock_offset_ms(&self) -> Option<i64> {
        self.state.clock_offset_ms.load().as_deref().copied()
    }

    /// Returns the number of commands that await a reply from the shard.
    pub(crate) fn pending(&self) -> usize {
        self.state.pending.load(Ordering::Relaxed)
    }

    /// Returns true if another gateway may have taken over this gateway's calls. The shard moves
    /// them when it loses contact with the gateway for the lease duration. To be safe, this returns
    /// true after half of that time without a message from the leader.
    pub(crate) fn is_lease_uncertain(&self, now_ms: u64) -> bool {
        let last_contact_ms = self.state.last_contact_ms.load(Ordering::Relaxed);
        let lease_ms = self.state.lease_ms.load(Ordering::Relaxed);
        last_contact_ms > 0 && now_ms.saturating_sub(last_contact_ms) > lease_ms / 2
    }

    /// Returns true while the shard is moving this gateway's calls to other gateways and sends it
    /// no new ones.
    pub(crate) fn is_draining(&self) -> bool {
        self.state.draining.load(Ordering::Relaxed)
    }

    /// Returns true if another gateway is known to be able to take over the calls.
    pub(crate) fn has_failover_targets(&self) -> bool {
        self.in_sync() && self.state.failover_targets.load(Ordering::Relaxed) > 0
    }

    /// Returns true if the leader has said that no other gateway can take calls.
    pub(crate) fn is_only_gateway(&self) -> bool {
        self.gateways().is_some() && !self.has_failover_targets()
    }

    pub(crate) fn has_healthier_peer(&self) -> bool {
        self.state.has_healthier_peer.load(Ordering::Relaxed)
    }

    /// Returns the SIP addresses of the gateways that were up at the last contact with the leader.
    pub(crate) fn gateways(&self) -> Option<Arc<Vec<String>>> {
        self.state.gateways.load_full()
    }

    /// Returns the channel to the tenant's leader, if there is one.
    pub(crate) fn leader(&self) -> Option<Channel> {
        self.state.leader.load_full().map(|leader| Channel::clone(&leader))
    }

    /// Asks the leader for the ID and SIP address of the gateway that owns a call.
    pub(crate) async fn locate(&self, call: u64) -> CallLocation {
        let Some(leader) = self.leader() else { return CallLocation::Unknown };
        let request = v1::LocateRequest { shard: self.tenant, call };
        let incoming = timeout(Duration::from_millis(LOCATE_TIMEOUT_MS), async move {
            ShardClient::new(leader).locate(request).await
        });
        match incoming.await {
            Ok(Ok(reply)) => CallLocation::from_reply(reply.into_inner()),
            Ok(Err(_)) | Err(_) => CallLocation::Unknown,
        }
    }

    /// Returns true once the current shard leader has sent the desired state of all of this
    /// gateway's call legs.
    pub(crate) fn in_sync(&self) -> bool {
        self.state.in_sync.load(Ordering::Relaxed)
    }

    /// Returns true if the shard has a leader that has quarantined the tenant.
    pub(crate) fn is_quarantined(&self) -> bool {
        self.state.quarantined.load(Ordering::Relaxed)
    }

    /// Queues a command. Returns false if the hard limit on pending commands is reached.
    pub(crate) fn submit(&self, shard_command: ShardCommand) -> bool {
        if self.state.pending.fetch_add(1, Ordering::Relaxed) >= PENDING_HARD_MAX {
            self.state.pending.fetch_sub(1, Ordering::Relaxed);
            return false;
        }
        if self.commands.send(shard_command).is_err() {
            tracing::debug!("dropped a command: the connection to its shard is closed");
        }
        true
    }

    /// Updates the node endpoints at which the leader is searched for.
    pub(crate) fn set_endpoints(&self, endpoints: &[String]) {
        self.endpoints.send_if_modified(|known| {
            let changed = known != endpoints;
            if changed {
                *known = endpoints.to_vec();
            }
            changed
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shard_messages::CommandUrgency;

    #[tokio::test]
    async fn pending_commands_are_capped_without_a_leader() {
        let (router, _boxes) = SipWorkerRouter::new(1, 1);
        let config = ShardConnectionConfig {
            tenant: 1,
            identity: GatewayIdentity { gateway: "g1".into(), incarnation: 1, sip: String::new() },
            // Without node endpoints no leader is ever found, so every command stays pending.
            endpoints: Vec::new(),
            nodes: crate::grpc_channels::node_channels(mtls::ClusterTls::off()),
            pending_max: 2,
            router,
            metrics: Arc::new(GatewayMetrics::new()),
            sip_trace: Arc::new(SipTraceBuffer::new(MonotonicClock::start(), 0, None)),
            traces: CallTraceSampler::default(),
            clock: MonotonicClock::start(),
            is_overloaded: Arc::new(|| false),
        };
        let connection = ShardConnection::start(config, &tokio::runtime::Handle::current())
            .expect("the shard connection starts");
        let command = v1::Command { kind: None };
        let shard_command =
            ShardCommand { command, urgency: CommandUrgency::Deferred, worker: 0, ticket: None };
        assert!(
            connection.has_capacity()
                && connection.submit(shard_command.clone())
                && connection.submit(shard_command.clone())
        );
        assert!(!connection.has_capacity(), "the connection has no capacity for new calls");
        let taken =
            (0..PENDING_HARD_MAX).filter(|_| connection.submit(shard_command.clone())).count();
        assert_eq!(
            (taken + 2, connection.pending()),
            (PENDING_HARD_MAX, PENDING_HARD_MAX),
            "commands of existing calls are accepted up to the hard limit"
        );
    }
}
