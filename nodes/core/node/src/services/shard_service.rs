//! The `Shard` gRPC service, through which gateways submit commands and watch the desired state of
//! their call legs. Nodes also submit commands through it on behalf of admins.

use std::{
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use actix::Addr;
use futures::{Stream, StreamExt as _, future::ready};
use mtls::{AccessRole, GrpcCaller};
use proto::v1::{
    BlfStatusList, Command, DataLoss, DirectoryView, FollowRequest, GatewayRefusals,
    GatewaySipTrace, LocateReply, LocateRequest, NotLeader, Outcome, Rejection, RejectionCode,
    ReportRefusalsReply, ReportSpoolReply, SipTraceRequest, SpoolReport, Submission, SubmitReply,
    SubmitRequest, WatchBlfRequest, WatchReply, WatchRequest, command, outcome, shard_server,
    watch_reply,
};
use tokio::{
    sync::{mpsc, oneshot},
    time::timeout,
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

use crate::{
    actor::{
        CloseSubmitStream, CloseWatchStream, OpenWatchStream, ReadLocalReplicas, STREAM_QUEUE_MAX,
        ShardActor, SubmitCommands,
    },
    core::INTERNAL_COMMAND_ERROR,
    data_losses,
    gateway_spools::SpoolReports,
    grpc_metadata::FROM_NODE_HEADER,
    ping_pace::{FastPings, PingPace},
    rbac::{is_from_node, require_caller_name, require_own_name},
    refused_calls::RefusedCallReports,
    resource_limits::{self, ResourceLimit},
    services::{gateway_config_streams::GatewayConfigStreams, presence_stream},
    shard_actor_map::ShardActorMap,
    shard_router::ShardRouter,
    sip_trace_relay::SipTraceRelay,
};

pub(super) fn overloaded() -> Status {
    resource_limits::reached(ResourceLimit::Mailbox);
    Status::unavailable("this node is overloaded; try again")
}

/// Maximum number of commands in one gRPC message of a `Submit` stream. A larger message ends the
/// stream.
pub(crate) const SUBMISSIONS_PER_MESSAGE_MAX: usize = 4_096;

/// Maximum number of agents whose busy lamp (BLF) and message waiting (MWI) state one gRPC stream
/// may watch.
const PRESENCE_AGENTS_MAX: usize = 100_000;

/// Timeout for a gateway to identify itself on a SIP trace stream.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);

/// The implementation of the `Shard` gRPC service.
#[derive(Clone)]
pub(crate) struct ShardService {
    shards: ShardRouter,
    owners: ShardActorMap,
    directory_streams: GatewayConfigStreams,
    refused: RefusedCallReports,
    spools: SpoolReports,
    trace_relay: SipTraceRelay,
    keys: Arc<AtomicU64>,
}

impl ShardService {
    /// Creates a service that forwards requests to these shard actors.
    #[must_use]
    pub(crate) fn new(
        shards: ShardRouter,
        owners: ShardActorMap,
        directory_streams: GatewayConfigStreams,
        refused_calls: RefusedCallReports,
        spools: SpoolReports,
        trace_relay: SipTraceRelay,
    ) -> Self {
        Self {
            shards,
            owners,
            directory_streams,
            refused: refused_calls,
            spools,
            trace_relay,
            keys: Arc::default(),
        }
    }

    fn next_key(&self) -> u64 {
        self.keys.fetch_add(1, Ordering::Relaxed)
    }
}

type ReplyStream<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

#[async_macros::grpc_service]
impl shard_server::Shard for ShardService {
    type SubmitStream = ReplyStream<SubmitReply>;
    type WatchStream = ReplyStream<WatchReply>;
    type FollowStream = ReplyStream<DirectoryView>;
    type WatchLampsStream = ReplyStream<BlfStatusList>;
    type RecallStream = ReplyStream<SipTraceRequest>;

    async fn submit(
        &self,
        request: Request<Streaming<SubmitRequest>>,
    ) -> Result<Response<Self::SubmitStream>, Status> {
        let from_node = is_from_node(&request, request.metadata().contains_key(FROM_NODE_HEADER));
        let mut requests = request.into_inner();
        let (replies, receiver) = mpsc::channel(STREAM_QUEUE_MAX);
        let (client, owners) = (self.next_key(), self.owners.clone());
        // Keep only a weak reference to the reply channel, and hand the strong one to the shard
        // actors with the first request. The actors can then disconnect a slow client by dropping
        // their senders.
        let (theirs, mut first) = (replies.downgrade(), Some(replies));
        tokio::spawn(async move {
            let mut submitted: Vec<Addr<ShardActor>> = Vec::new();
            'stream: while let Some(Ok(request)) = requests.next().await {
                let Some(replies) = first.take().or_else(|| theirs.upgrade()) else { break };
                if request.submissions.len() > SUBMISSIONS_PER_MESSAGE_MAX {
                    break;
                }
                let (allowed, theirs): (Vec<_>, Vec<_>) = request
                    .submissions
                    .into_iter()
                    .partition(|submission| from_node || is_allowed_for_clients(submission));
                let outcomes: Vec<_> = theirs.iter().map(internal_command_outcome).collect();
                if !outcomes.is_empty() && replies.try_send(SubmitReply { outcomes }).is_err() {
                    break;
                }
                for (owner, submissions) in
                    owners.split_by_tenant(allowed, |submission| submission.shard)
                {
                    let submit = SubmitCommands { client, replies: replies.clone(), submissions };
                    // If the shard actor's mailbox is full, end the stream. The gateway then
                    // retries, which provides back-pressure.
                    if owner.try_send(submit).is_err() {
                        resource_limits::reached(ResourceLimit::Mailbox);
                        tracing::warn!(
                            "this node is overloaded; closing a gateway's command stream so that the gateway \
                             reconnects and retries"
                        );
                        break 'stream;
                    }
                    if !submitted.contains(&owner) {
                        submitted.push(owner);
                    }
                }
            }
            // Past the mailbox's limit is safe here: this cleanup message must not be lost, and it
            // is sent only to actors that accepted a command from this stream.
            for owner in submitted {
                owner.do_send(CloseSubmitStream { client });
            }
        });
        Ok(Response::new(Box::pin(ReceiverStream::new(receiver).map(Ok))))
    }

    async fn watch(
        &self,
        request: Request<WatchRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        require_own_name(&request, AccessRole::Gateway, &request.get_ref().gateway)?;
        let _pings = PingPace::of(&request).fast();
        let request = request.into_inner();
        let (replies, receiver) = mpsc::channel(STREAM_QUEUE_MAX);
        let Some(owner) = self.owners.of_tenant(request.shard) else {
            let not_leader =
                WatchReply { kind: Some(watch_reply::Kind::NotLeader(NotLeader::default())) };
            return Ok(Response::new(Box::pin(tokio_stream::once(Ok(not_leader)))));
        };
        let key = self.next_key();
        owner.try_send(OpenWatchStream { key, request, replies }).map_err(|_| overloaded())?;
        let watched =
            GuardedWatchStream { stream: ReceiverStream::new(receiver), key, owner, _pings };
        Ok(Response::new(Box::pin(watched)))
    }

    async fn locate(
        &self,
        request: Request<LocateRequest>,
    ) -> Result<Response<LocateReply>, Status> {
        let LocateRequest { shard, call } = request.into_inner();
        let no_leader =
            || LocateReply { not_leader: Some(NotLeader::default()), ..LocateReply::default() };
        let Some(owner) = self.owners.of_tenant(shard) else {
            return Ok(Response::new(no_leader()));
        };
        let (answer, receiver) = oneshot::channel();
        let at = Box::new(move |core: &crate::core::ShardCore| {
            let _ = answer.send(if core.leads_tenant(shard) {
                let owning_gateway =
                    core.tenant(shard).and_then(|tenant| tenant.owning_gateway(call));
                let (gateway, sip) = owning_gateway.unwrap_or_default();
                LocateReply { gateway, sip, not_leader: None }
            } else {
                LocateReply {
                    not_leader: Some(core.leader_of_tenant(shard)),
                    ..LocateReply::default()
                }
            });
        });
        owner.try_send(ReadLocalReplicas { at }).map_err(|_| overloaded())?;
        Ok(Response::new(receiver.await.unwrap_or_else(|_| no_leader())))
    }

    async fn watch_lamps(
        &self,
        request: Request<WatchBlfRequest>,
    ) -> Result<Response<Self::WatchLampsStream>, Status> {
        let request = request.into_inner();
        if request.who.len() > PRESENCE_AGENTS_MAX {
            return Err(Status::invalid_argument(format!(
                "one gRPC stream can watch the busy lamp field (BLF) state of at most {PRESENCE_AGENTS_MAX} agents"
            )));
        }
        let owner = self
            .owners
            .of_tenant(request.shard)
            .ok_or_else(|| Status::unavailable("this node is not the shard leader"))?;
        let (presence_sender, receiver) = mpsc::channel(1);
        tokio::spawn(presence_stream::stream_presence(owner, request, presence_sender));
        Ok(Response::new(Box::pin(ReceiverStream::new(receiver))))
    }

    async fn follow(
        &self,
        request: Request<FollowRequest>,
    ) -> Result<Response<Self::FollowStream>, Status> {
        require_own_name(&request, AccessRole::Gateway, &request.get_ref().gateway)?;
        Ok(Response::new(Box::pin(self.directory_streams.follow(request.get_ref()))))
    }

    async fn note_refusals(
        &self,
        request: Request<GatewayRefusals>,
    ) -> Result<Response<ReportRefusalsReply>, Status> {
        require_own_name(&request, AccessRole::Gateway, &request.get_ref().gateway)?;
        self.refused.store(request.into_inner());
        Ok(Response::new(ReportRefusalsReply {}))
    }

    async fn report_spool(
        &self,
        request: Request<SpoolReport>,
    ) -> Result<Response<ReportSpoolReply>, Status> {
        require_own_name(&request, AccessRole::Gateway, &request.get_ref().gateway)?;
        let mut report = request.into_inner();
        let losses = std::mem::take(&mut report.losses);
        let source = format!("gateway {}", report.gateway);
        self.spools.store(report);
        for loss in losses {
            let loss = DataLoss { source: source.clone(), ..loss };
            data_losses::report(&self.shards, loss).await.map_err(Status::unavailable)?;
        }
        Ok(Response::new(ReportSpoolReply {}))
    }

    async fn recall(
        &self,
        request: Request<Streaming<GatewaySipTrace>>,
    ) -> Result<Response<Self::RecallStream>, Status> {
        let caller = request.extensions().get::<GrpcCaller>().cloned();
        let mut incoming = request.into_inner();
        let hello = timeout(HELLO_TIMEOUT, incoming.message()).await;
        let hello = hello.map_err(|_| {
            Status::deadline_exceeded(
                "the gateway connected to this node but did not send its gateway ID before the timeout",
            )
        })??;
        let gateway = hello
            .ok_or_else(|| {
                Status::invalid_argument(
                    "the gateway closed its gRPC stream to this node without sending its gateway ID",
                )
            })?
            .gateway;
        require_caller_name(caller.as_ref(), AccessRole::Gateway, &gateway)?;
        let answers = incoming
            .take_while(|incoming| ready(incoming.is_ok()))
            .filter_map(|incoming| ready(incoming.ok()));
        Ok(Response::new(Box::pin(self.trace_relay.register(gateway, answers)?)))
    }
}

/// Returns whether a client other than a cluster node, such as a gateway, may submit the command.
///
/// Only nodes may change the configuration or report the result of an external request. A client's
/// request to drain a gateway must name a specific gateway process (`incarnation`).
///
/// Commands that only the shard leader may generate pass this check. The leader rejects them later.
fn is_allowed_for_clients(submission: &Submission) -> bool {
    use command::Kind;
    match &submission.command {
        Some(Command {
            kind:
                Some(
                    Kind::Configure(_)
                    | Kind::ChangeDocuments(_)
                    | Kind::AnswerLookUp(_)
                    | Kind::EndMail(_)
                    | Kind::ResendMail(_)
                    | Kind::ForgetCaller(_)
                    | Kind::ChooseAgents(_)
                    | Kind::MonitorCall(_)
                    | Kind::FollowAgent(_)
                    | Kind::StopMonitoring(_)
                    | Kind::ConfirmAudit(_)
                    | Kind::OfferPermits(_)
                    | Kind::RevokePermits(_)
                    | Kind::DecidePreview(_)
                    | Kind::SetRules(_)
                    | Kind::ImportStatistics(_),
                ),
        }) => false,
        Some(Command { kind: Some(Kind::DrainGateway(drain)) }) => drain.incarnation != 0,
        Some(_) | None => true,
    }
}

fn internal_command_outcome(submission: &Submission) -> Outcome {
    let rejection =
        Rejection { code: RejectionCode::Invalid.into(), detail: INTERNAL_COMMAND_ERROR.into() };
    Outcome {
        id: submission.id,
        shard: submission.shard,
        result: Some(outcome::Result::Rejection(rejection)),
    }
}

/// A gateway's `Watch` stream, which notifies the shard actor when it is dropped. The gateway's
/// lease then starts to expire, after which its calls fail over.
struct GuardedWatchStream {
    stream: ReceiverStream<WatchReply>,
    key: u64,
    owner: Addr<ShardActor>,
    /// The gateway's lease lasts as long as this stream.
    _pings: FastPings,
}

impl Stream for GuardedWatchStream {
    type Item = Result<WatchReply, Status>;

    fn poll_next(
        mut self: Pin<&mut Self>,
        context: &mut std::task::Context<'_>,
    ) -> std::task::Poll<Option<Self::Item>> {
        Pin::new(&mut self.stream).poll_next(context).map(|reply| reply.map(Ok))
    }
}

impl Drop for GuardedWatchStream {
    fn drop(&mut self) {
        // Past the mailbox's limit is safe here: this cleanup message must not be lost, and there
        // is only one for each `Watch` stream that the actor accepted.
        self.owner.do_send(CloseWatchStream { key: self.key });
    }
}
