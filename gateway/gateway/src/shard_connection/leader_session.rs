//! Runs the gateway's connection to one Raft shard. The task finds the shard's leader, submits
//! commands to it and receives the desired states of call legs from it. If the leader stops
//! responding, the task reconnects.

use std::{
    pin::Pin,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use futures::{Stream, StreamExt as _, TryStreamExt as _, stream};
use proto::v1::{
    Command, GatewayFault, KeepAlive, ReportGatewayOverload, SubmitReply, SubmitRequest,
    WatchReply, WatchRequest, command, shard_client::ShardClient, watch_reply::Kind,
};
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, sleep_until, timeout},
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming, transport::Channel};

use super::{
    ShardConnectionConfig, ShardConnectionState,
    leader_search::LeaderSearch,
    leader_update_dispatcher::LeaderUpdateDispatcher,
    log_clock::LogClock,
    pending_commands::{CommandReplyAction, PendingCommands},
};
use crate::{
    grpc_channels::MESSAGE_BYTES_MAX,
    shard_messages::{CommandOutcome, CommandUrgency, ShardCommand},
    worker_router::{ShardLeaderUpdate, SipWorkerMessage},
};

/// Silence after which the leader is considered lost. A leader sends a keep-alive every 300 ms.
const SILENCE_MS_MAX: u64 = 1_000;
/// How long the gateway may be out of contact before the cluster fails its calls over to other
/// gateways. This default is only used if the Raft leader runs an older release that does not send
/// a lease duration.
const DEFAULT_LEASE_MS: u32 = 3_000;
/// Capacity of the request queue of the `Submit` gRPC stream, in batches of commands.
const SUBMIT_QUEUE_MAX: usize = 64;
/// Retry delay when the request queue of the `Submit` gRPC stream, which carries commands to the
/// Raft leader, is full.
const FULL_PAUSE_MS: u64 = 2;
/// Reason for dropping the connection to the leader when a SIP worker cannot keep up with its
/// updates.
const WORKER_OVERLOADED: &str = "a SIP worker of this gateway is overloaded";
/// Maximum number of commands taken from the SIP workers' queue at once.
const RECEIVE_BATCH_MAX: usize = 512;

/// What a shard assumes about a new gateway: no overload and no fault.
const HEALTHY: (bool, GatewayFault) = (false, GatewayFault::Unspecified);

type SubmitReplies = Pin<Box<dyn Stream<Item = Result<SubmitReply, Status>> + Send>>;

/// The reason why the gRPC streams to a node were closed.
enum LeaderDisconnectReason {
    /// The node is not the leader. The value is the leader's endpoint, or empty if unknown.
    NotLeader(String),
    /// The node timed out, was unreachable or broke the stream.
    Failed(String),
    /// The shard no longer knows this gateway, which must open a new `Watch` stream to register
    /// again.
    GatewayUnregistered,
    /// Every `ShardConnection` handle has been dropped, so the connection's task must exit.
    Closed,
}

/// Runs the connection to one shard until every `ShardConnection` is dropped.
pub(super) async fn serve(
    config: ShardConnectionConfig,
    sender: u64,
    incoming: mpsc::UnboundedReceiver<ShardCommand>,
    mut endpoint_updates: watch::Receiver<Vec<String>>,
    state: Arc<ShardConnectionState>,
) {
    let pending = PendingCommands::new(config.tenant, sender, config.traces);
    let mut search = LeaderSearch::default();
    let dispatcher = LeaderUpdateDispatcher::new(config.tenant, config.router.clone());
    let received = Vec::with_capacity(RECEIVE_BATCH_MAX);
    let mut task = ShardConnectionTask {
        config,
        pending,
        dispatcher,
        incoming,
        state,
        received,
        log_clock: LogClock::default(),
        draining: false,
        reported_health: Some(HEALTHY),
        accepts_faults: false,
        up_since_ms: None,
    };
    loop {
        search.set_endpoints(endpoint_updates.borrow_and_update().clone());
        let pause = Duration::from_millis(search.backoff_ms());
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
        let Some(endpoint) = search.next() else {
            if endpoint_updates.changed().await.is_err() {
                return;
            }
            continue;
        };
        let ended = task.run_session(&endpoint, &mut search).await;
        task.state.in_sync.store(false, Ordering::Relaxed);
        // The next leader's time can be behind this one's.
        task.log_clock = LogClock::default();
        task.state.leader.store(None);
        let tenant = task.config.tenant;
        match ended {
            LeaderDisconnectReason::NotLeader(hint) => {
                tracing::debug!(tenant, endpoint, hint, "the node is not the shard leader");
                search.not_leader(&hint);
            }
            LeaderDisconnectReason::Failed(reason) => {
                tracing::debug!(tenant, endpoint, reason, "the connection to the node failed");
                search.failed(&endpoint);
            }
            LeaderDisconnectReason::GatewayUnregistered => search.not_leader(&endpoint),
            LeaderDisconnectReason::Closed => return,
        }
    }
}

/// The state of a shard connection that persists when it reconnects to another node.
struct ShardConnectionTask {
    config: ShardConnectionConfig,
    pending: PendingCommands,
    dispatcher: LeaderUpdateDispatcher,
    incoming: mpsc::UnboundedReceiver<ShardCommand>,
    state: Arc<ShardConnectionState>,
    received: Vec<ShardCommand>,
    log_clock: LogClock,
    draining: bool,
    /// The overload and the fault that the shard has been told, or `None` if it must be told again.
    reported_health: Option<(bool, GatewayFault)>,
    /// True if the shard's cluster version stores faults.
    accepts_faults: bool,
    /// Since when the shard has counted this gateway as up, as of the last resync.
    up_since_ms: Option<u64>,
}

/// The `Submit` gRPC stream to the current leader, which carries commands and their replies.
struct CommandSubmitStream {
    requests: mpsc::Sender<SubmitRequest>,
    replies: SubmitReplies,
    /// The time at which to retry sending commands to the Raft leader after the `requests` queue
    /// was found full.
    full_until: Option<Instant>,
}

impl ShardConnectionTask {
    async fn run_session(
        &mut self,
        endpoint: &str,
        search: &mut LeaderSearch,
    ) -> LeaderDisconnectReason {
        let response_timeout = Duration::from_millis(search.timeout_ms());
        let channel = self.config.nodes.channel(endpoint);
        // The Raft leader answers a new `Watch` request with a snapshot of this gateway's call
        // legs. Notify the SIP workers first, because calls that they accept from now on may be
        // missing from the snapshot.
        if !self.dispatcher.broadcast(|| ShardLeaderUpdate::SyncStarted) {
            return LeaderDisconnectReason::Failed(WORKER_OVERLOADED.to_owned());
        }
        let mut orders = match timeout(response_timeout, self.watch(channel.clone())).await {
            Ok(Ok(orders)) => orders,
            Ok(Err(status)) => return LeaderDisconnectReason::Failed(status.to_string()),
            Err(_) => return LeaderDisconnectReason::Failed("silent".to_owned()),
        };
        let mut submit_stream: Option<CommandSubmitStream> = None;
        // Start the timer that detects a dead node. A node that has accepted the `Watch` stream
        // sends keep-alives, even before it has finished registering this gateway.
        let mut silence_deadline = Instant::now() + Duration::from_millis(SILENCE_MS_MAX);
        loop {
            self.report_health();
            let wake = self
                .flush(submit_stream.as_mut())
                .map_or(silence_deadline, |due| due.min(silence_deadline));
            // Poll the leader's `Watch` stream before the silence timer, so that the timeout only
            // fires when there is nothing to read.
            let ended = tokio::select! {
                biased;
                update = orders.message() => {
                    // An update that is read after the keep-alive deadline means that this process
                    // was paused. Its calls may have failed over to other gateways since then, so
                    // reconnect instead of applying stale updates.
                    if Instant::now() >= silence_deadline && self.state.in_sync.load(Ordering::Relaxed) {
                        return LeaderDisconnectReason::Failed("the gateway process was paused for too long".to_owned());
                    }
                    silence_deadline = Instant::now() + Duration::from_millis(SILENCE_MS_MAX);
                    self.on_watch_reply(update, &channel, &mut submit_stream, search)
                }
                () = sleep_until(wake) => (Instant::now() >= silence_deadline).then(|| LeaderDisconnectReason::Failed("silent".to_owned())),
                reply = next_reply(submit_stream.as_mut()) => self.on_submit_reply(reply),
                count = self.incoming.recv_many(&mut self.received, RECEIVE_BATCH_MAX) => self.enqueue_received(count),
            };
            if let Some(ended) = ended {
                return ended;
            }
        }
    }

    async fn watch(&self, channel: Channel) -> Result<Streaming<WatchReply>, Status> {
        let identity = &self.config.identity;
        let request = WatchRequest {
            shard: self.config.tenant,
            gateway: identity.gateway.clone(),
            incarnation: identity.incarnation,
            sip: identity.sip.clone(),
        };
        let mut client = ShardClient::new(channel).max_decoding_message_size(MESSAGE_BYTES_MAX);
        Ok(client.watch(request).await?.into_inner())
    }

    fn on_watch_reply(
        &mut self,
        update: Result<Option<WatchReply>, Status>,
        channel: &Channel,
        submit_stream: &mut Option<CommandSubmitStream>,
        search: &mut LeaderSearch,
    ) -> Option<LeaderDisconnectReason> {
        let reply = match update {
            Ok(Some(reply)) => reply,
            Ok(None) => return Some(LeaderDisconnectReason::NotLeader(String::new())),
            Err(status) => return Some(LeaderDisconnectReason::Failed(status.to_string())),
        };
        let delivered = match reply.kind {
            Some(Kind::Orders(orders)) => {
                self.record_leader_contact();
                self.dispatcher.dispatch_orders(orders.orders)
            }
            Some(Kind::InSync(update)) => {
                search.found();
                let lease_ms =
                    if update.lease_ms == 0 { DEFAULT_LEASE_MS } else { update.lease_ms };
                self.state.lease_ms.store(u64::from(lease_ms), Ordering::Relaxed);
                self.state.leader.store(Some(Arc::new(channel.clone())));
                submit_stream.get_or_insert_with(|| open_submit_stream(channel.clone()));
                self.set_draining(update.draining)
                    && self.on_sync_completed()
                    && self.set_up_since(update.up_since_ms)
            }
            Some(Kind::NotLeader(not_leader)) => {
                self.state.quarantined.fetch_or(not_leader.is_quarantined, Ordering::Relaxed);
                return Some(LeaderDisconnectReason::NotLeader(not_leader.endpoint));
            }
            Some(Kind::KeepAlive(update)) => self.on_keep_alive(update),
            None => true,
        };
        // If an overloaded SIP worker missed the update, reconnect. The Raft leader then resends
        // the desired state of every call leg.
        (!delivered).then(|| LeaderDisconnectReason::Failed(WORKER_OVERLOADED.to_owned()))
    }

    /// Applies a keep-alive. Returns false if a worker's backlog is full.
    fn on_keep_alive(&mut self, update: KeepAlive) -> bool {
        self.record_leader_contact();
        self.log_clock.observe(self.config.clock.now_ms(), update.log_time_ms);
        self.state.clock_offset_ms.store(self.log_clock.offset_ms().map(Arc::new));
        self.state.failover_targets.store(update.takers, Ordering::Relaxed);
        self.state.has_healthier_peer.store(update.has_healthier_peer(), Ordering::Relaxed);
        self.accepts_faults = update.has_healthier_peer.is_some();

        if !update.gateways.is_empty() {
            let gateways: Arc<[String]> = update.gateways.as_slice().into();
            self.state.gateways.store(Some(Arc::new(update.gateways)));
            if !self.dispatcher.broadcast(|| ShardLeaderUpdate::Gateways(Arc::clone(&gateways))) {
                return false;
            }
        }
        self.set_draining(update.draining)
    }

    /// Tells the SIP workers if the shard has lost this gateway since the last resync. Returns false if a
    /// worker's backlog is full.
    fn set_up_since(&mut self, since_ms: u64) -> bool {
        let was_lost = since_ms != 0 && self.up_since_ms.is_some_and(|known| known != since_ms);
        let delivered = !was_lost || self.dispatcher.broadcast(|| ShardLeaderUpdate::WasLost);
        if delivered {
            self.up_since_ms = Some(since_ms);
        }
        delivered
    }

    /// Records that the Raft leader has just sent a message. `is_lease_uncertain` uses this time to
    /// decide whether the gateway's calls may have failed over.
    fn record_leader_contact(&self) {
        if self.state.in_sync.load(Ordering::Relaxed) {
            self.state.last_contact_ms.store(self.config.clock.now_ms(), Ordering::Relaxed);
        }
    }

    /// Records whether the Raft leader is draining this gateway (moving its calls to other
    /// gateways), and notifies the SIP workers of a change. Returns false if a worker's backlog is
    /// full.
    fn set_draining(&mut self, draining: bool) -> bool {
        if self.draining == draining {
            return true;
        }
        self.state.draining.store(draining, Ordering::Relaxed);
        tracing::info!(tenant = self.config.tenant, draining, "the gateway's drain state changed");
        let delivered = self.dispatcher.broadcast(|| ShardLeaderUpdate::Draining(draining));
        if delivered {
            self.draining = draining;
        }
        delivered
    }

    /// Tells the shard when the gateway's overload or fault begins or ends. The leader's keep-alives ensure
    /// that this runs several times a second.
    fn report_health(&mut self) {
        let overloaded = (self.config.is_overloaded)();
        let fault = if self.accepts_faults {
            self.config.metrics.faults.worst()
        } else {
            GatewayFault::Unspecified
        };
        if self.reported_health.replace((overloaded, fault)) == Some((overloaded, fault)) {
            return;
        }
        let (gateway, incarnation) =
            (self.config.identity.gateway.clone(), self.config.identity.incarnation);
        let report =
            ReportGatewayOverload { gateway, incarnation, overloaded, fault: fault.into() };
        let command = Command { kind: Some(command::Kind::ReportGatewayOverload(report)) };
        let urgency = CommandUrgency::Urgent;
        self.state.pending.fetch_add(1, Ordering::Relaxed);
        let request = ShardCommand { command, urgency, worker: 0, ticket: None };
        self.pending.submit(self.config.clock.now_ms(), request);
    }

    fn on_sync_completed(&mut self) -> bool {
        // The shard may have forgotten this gateway while it was disconnected.
        self.reported_health.take_if(|health| *health != HEALTHY);
        let now_ms = self.config.clock.now_ms();
        tracing::info!(tenant = self.config.tenant, "synchronised with the shard leader");
        self.pending.resend_all(now_ms);
        self.pending.reattached(now_ms);
        self.state.in_sync.store(true, Ordering::Relaxed);
        self.state.quarantined.store(false, Ordering::Relaxed);
        self.state.last_contact_ms.store(now_ms, Ordering::Relaxed);
        self.config.metrics.shard_sessions.inc();
        self.dispatcher.broadcast(|| ShardLeaderUpdate::SyncCompleted)
    }

    fn on_submit_reply(
        &mut self,
        reply: Option<Result<SubmitReply, Status>>,
    ) -> Option<LeaderDisconnectReason> {
        let reply = match reply {
            Some(Ok(reply)) => reply,
            Some(Err(status)) => return Some(LeaderDisconnectReason::Failed(status.to_string())),
            None => {
                return Some(LeaderDisconnectReason::Failed(
                    "the gateway's connection for sending call events to the shard leader ended"
                        .to_owned(),
                ));
            }
        };
        let now_ms = self.config.clock.now_ms();
        let mut ended = None;
        for outcome in reply.outcomes {
            match self.pending.on_outcome(now_ms, outcome) {
                CommandReplyAction::Final(request, command_outcome, took_ms, id) => {
                    self.config.metrics.record_command_latency(
                        &request,
                        took_ms,
                        self.config.traces,
                    );
                    self.config.sip_trace.record_command(id, &request, &command_outcome, took_ms);
                    self.deliver_outcome(&request, command_outcome);
                }
                CommandReplyAction::Retry => self.config.metrics.count_outcome("unavailable"),
                CommandReplyAction::NotLeader(not_leader) => {
                    ended = Some(LeaderDisconnectReason::NotLeader(not_leader.endpoint))
                }
                CommandReplyAction::Unattached => {
                    ended = Some(LeaderDisconnectReason::GatewayUnregistered)
                }
                CommandReplyAction::Unknown => {}
            }
        }
        ended
    }

    fn deliver_outcome(&self, request: &ShardCommand, command_outcome: CommandOutcome) {
        self.state.pending.fetch_sub(1, Ordering::Relaxed);
        self.config.metrics.count_outcome(match &command_outcome {
            CommandOutcome::Accepted(_) => "accepted",
            CommandOutcome::Rejected(_) => "rejected",
        });
        if let Some(ticket) = request.ticket {
            self.config.router.send(
                request.worker,
                SipWorkerMessage::Outcome { ticket, outcome: command_outcome },
            );
        }
    }

    fn enqueue_received(&mut self, count: usize) -> Option<LeaderDisconnectReason> {
        if count == 0 {
            return Some(LeaderDisconnectReason::Closed);
        }
        let now_ms = self.config.clock.now_ms();
        for request in self.received.drain(..) {
            self.pending.submit(now_ms, request);
        }
        None
    }

    /// Sends the batches of commands that are due and returns the time of the next batch.
    fn flush(&mut self, submit_stream: Option<&mut CommandSubmitStream>) -> Option<Instant> {
        let submit_stream = submit_stream?;
        loop {
            let now_ms = self.config.clock.now_ms();
            let due_ms = self.pending.due_ms(now_ms)?;
            if due_ms > now_ms {
                return Some(self.config.clock.instant_of(due_ms));
            }
            let now = Instant::now();
            if let Some(full_until) = submit_stream.full_until.filter(|until| *until > now) {
                return Some(full_until);
            }
            let Ok(permit) = submit_stream.requests.try_reserve() else {
                submit_stream.full_until = Some(now + Duration::from_millis(FULL_PAUSE_MS));
                return submit_stream.full_until;
            };
            permit.send(self.pending.next_batch(now_ms)?);
        }
    }
}

fn open_submit_stream(channel: Channel) -> CommandSubmitStream {
    let (requests, outgoing) = mpsc::channel(SUBMIT_QUEUE_MAX);
    let replies = stream::once(async move {
        let mut client = ShardClient::new(channel).max_decoding_message_size(MESSAGE_BYTES_MAX);
        client.submit(ReceiverStream::new(outgoing)).await.map(tonic::Response::into_inner)
    });
    CommandSubmitStream { requests, replies: Box::pin(replies.try_flatten()), full_until: None }
}

async fn next_reply(
    submit_stream: Option<&mut CommandSubmitStream>,
) -> Option<Result<SubmitReply, Status>> {
    match submit_stream {
        Some(submit_stream) => submit_stream.replies.next().await,
        None => std::future::pending().await,
    }
}
