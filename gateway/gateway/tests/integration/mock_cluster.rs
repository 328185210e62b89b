//! Provides a mock cluster for gateway tests. Its nodes serve the Shard gRPC service on loopback,
//! and one of them acts as the Raft leader.
//!
//! The mock does not route calls. Each test scripts the replies to the gateway's commands and sets
//! the desired state of each call leg itself.

use std::{
    collections::{BTreeMap, HashMap},
    net::SocketAddr,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use futures::{Stream, StreamExt as _};
use proto::v1::{
    self, Accepted, Command, CommandId, DirectoryView, FollowRequest, KeepAlive, NotLeader, Order,
    Orders, Outcome, Rejection, RejectionCode, Submission, SubmitReply, SubmitRequest, WatchReply,
    WatchRequest,
    command::Kind,
    order::LegInstruction,
    outcome::Result as OutcomeResult,
    shard_server::{Shard, ShardServer},
    speech_recognition_server::{SpeechRecognition, SpeechRecognitionServer},
    watch_reply::Kind as CommandKind,
};
use tokio::{
    net::TcpListener,
    sync::{mpsc, oneshot},
    task::AbortHandle,
    time::sleep,
};
use tokio_stream::wrappers::{TcpListenerStream, UnboundedReceiverStream};
use tonic::{Request, Response, Status, Streaming};

use crate::wait_until;

const SHARD: u32 = 1;
const KEEP_ALIVE_MS: u64 = 300;

type GrpcReplyStream<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

/// A handle to the mock nodes and their shared state.
#[derive(Clone)]
pub struct MockCluster {
    inner: Arc<Mutex<MockClusterState>>,
}

#[derive(Default)]
struct MockClusterState {
    nodes: Vec<MockNode>,
    leader: Option<usize>,
    view: DirectoryView,
    /// The open streams of the `Follow` RPC, which sends the cluster configuration to gateways.
    followers: Vec<mpsc::UnboundedSender<Result<DirectoryView, Status>>>,
    follow_requests: Vec<FollowRequest>,
    /// If true, the mock nodes record the gateway's commands but do not reply to them.
    replies_withheld: bool,
    /// The codes with which to reject the next `OfferCall` commands.
    rejections: Vec<RejectionCode>,
    /// If true, the mock cluster rejects every `AnswerLeg` command with `WrongState`, as if the
    /// phone had answered too late.
    reject_answers: bool,
    orders: BTreeMap<(u64, u32), Order>,
    /// Maps a call ID to the gateway that owns the call and to the ownership epoch, which increases
    /// with each failover. Instructions for a call without an entry go to all gateways.
    owners: BTreeMap<u64, (String, u32)>,
    /// True if the gateways are being drained.
    draining: bool,
    other_gateways: u32,
    /// How far the shard's clock is ahead of the system clock. If unset, keep-alives have no time.
    clock_skew_ms: Option<i64>,
    revision: u64,
    outcomes: HashMap<(u64, u64), OutcomeResult>,
    submissions: Vec<(usize, Submission)>,
    refused: Vec<v1::RefusedCall>,
    spool: Option<v1::SpoolReport>,
    watchers: Vec<MockWatchSubscriber>,
    watches: Vec<(usize, WatchRequest)>,
    recognitions: Vec<PendingRecognition>,
}

/// A `Recognize` request that waits for the test's reply.
pub struct PendingRecognition {
    pub node: usize,
    pub request: v1::RecognizeRequest,
    pub reply: oneshot::Sender<Result<v1::RecognitionResult, Status>>,
}

struct MockNode {
    address: SocketAddr,
    server: Option<AbortHandle>,
    silent: bool,
}

struct MockWatchSubscriber {
    node: usize,
    gateway: String,
    out: mpsc::UnboundedSender<Result<WatchReply, Status>>,
}

/// The gRPC services of one mock node.
#[derive(Clone)]
struct MockShardService {
    node: usize,
    cluster: MockCluster,
}

impl MockCluster {
    /// Makes the keep-alives carry a time that is this far ahead of the system clock.
    pub fn set_clock_skew(&self, skew_ms: i64) {
        self.lock().clock_skew_ms = Some(skew_ms);
    }

    /// Starts `nodes` mock nodes, with the first as the leader.
    pub async fn start(nodes: usize) -> Self {
        let cluster = Self { inner: Arc::default() };
        for _ in 0..nodes {
            cluster.add_node().await;
        }
        let endpoints = cluster.endpoints();
        let mut inner = cluster.lock();
        inner.leader = Some(0);
        inner.view = DirectoryView {
            version: 1,
            secret: vec![9; 32],
            realm: "cordboard".into(),
            numbers: vec![v1::NumberRoute { number: "5000".into(), shard: SHARD }],
            trunks: vec![v1::TrunkAccess {
                name: "loopback".into(),
                addresses: vec!["127.0.0.0/8".into()],
            }],
            credentials: vec![],
            shards: vec![
                v1::TenantLocation { shard: 0, endpoints: endpoints.clone(), ..Default::default() },
                v1::TenantLocation { shard: SHARD, endpoints, ..Default::default() },
            ],
            rules: 7,
            ..DirectoryView::default()
        };
        drop(inner);
        cluster
    }

    async fn add_node(&self) {
        let listener = TcpListener::bind(crate::INTERNAL_ADDRESS).await.unwrap();
        let address = listener.local_addr().unwrap();
        let service = MockShardService { node: self.lock().nodes.len(), cluster: self.clone() };
        let server = tonic::transport::Server::builder()
            .add_service(SpeechRecognitionServer::new(service.clone()))
            .add_service(ShardServer::new(service))
            .serve_with_incoming(TcpListenerStream::new(listener));
        let server = tokio::spawn(server).abort_handle();
        self.lock().nodes.push(MockNode { address, server: Some(server), silent: false });
    }

    pub fn endpoints(&self) -> Vec<String> {
        self.lock().nodes.iter().map(|node| node.address.to_string()).collect()
    }

    fn lock(&self) -> MutexGuard<'_, MockClusterState> {
        self.inner.lock().unwrap()
    }

    pub fn set_other_gateways(&self, count: u32) {
        self.lock().other_gateways = count;
    }

    /// Changes the cluster configuration that gateways receive when they next open a `Follow`
    /// stream.
    pub fn edit_config(&self, change: impl FnOnce(&mut DirectoryView)) {
        change(&mut self.lock().view);
    }

    /// Sends a configuration update to every gateway that has an open `Follow` stream.
    pub fn send_config_update(&self, update: &DirectoryView) {
        self.lock().followers.retain(|follower| follower.send(Ok(update.clone())).is_ok());
    }

    /// Closes all `Follow` streams, which makes the gateways reconnect and request the
    /// configuration again.
    pub fn close_follow_streams(&self) {
        self.lock().followers.clear();
    }

    /// Returns the requests with which gateways have subscribed to the cluster configuration.
    pub fn follow_requests(&self) -> Vec<FollowRequest> {
        self.lock().follow_requests.clone()
    }

    /// Sets or clears the mock cluster's Raft leader, and ends the `Watch` streams on which the old
    /// leader sent instructions to the gateways.
    pub fn set_leader(&self, node: Option<usize>) {
        let mut inner = self.lock();
        inner.leader = node;
        let not_leader = inner.not_leader();
        for watcher in std::mem::take(&mut inner.watchers) {
            let update = CommandKind::NotLeader(not_leader.clone());
            let _ = watcher.out.send(Ok(WatchReply { kind: Some(update) }));
        }
    }

    /// Makes a node stop responding while its connections stay open, as if it were paused.
    pub fn silence_node(&self, node: usize) {
        self.lock().nodes[node].silent = true;
    }

    /// Sets whether the mock nodes withhold their replies to the gateway's commands.
    pub fn withhold_replies(&self, withhold: bool) {
        self.lock().replies_withheld = withhold;
    }

    /// Rejects the next `OfferCall` command, which submits a new call, with this code.
    pub fn reject_next_offer(&self, code: RejectionCode) {
        self.lock().rejections.push(code);
    }

    /// Sends the desired state of a call leg to the gateway, with a new, higher revision.
    pub fn order(&self, call: u64, leg: u32, desired_state: LegInstruction) {
        let mut inner = self.lock();
        inner.revision += 1;
        let owner_epoch = inner.owners.get(&call).map_or(1, |(_, owner_epoch)| *owner_epoch);
        let takeover = inner.orders.get(&(call, leg)).and_then(|known| known.takeover.clone());
        let call_recording = inner.orders.get(&(call, leg)).and_then(|known| known.call_recording);
        let revision = inner.revision;
        let order = Order {
            call,
            leg,
            revision,
            want: Some(desired_state),
            tenure: owner_epoch,
            takeover,
            call_recording,
            ..Order::default()
        };
        inner.orders.insert((call, leg), order.clone());
        inner.send_orders(&[order]);
    }

    /// Resends a leg's order with another recording state, which its later orders keep.
    pub fn order_recording(&self, call: u64, leg: u32, call_recording: Option<v1::RecordLeg>) {
        let mut inner = self.lock();
        inner.revision += 1;
        let revision = inner.revision;
        let order = inner.orders.get_mut(&(call, leg)).expect("the leg has a stored order");
        (order.revision, order.call_recording) = (revision, call_recording);
        let order = order.clone();
        inner.send_orders(&[order]);
    }

    /// Sets the gateway that owns a call. An empty name means that no gateway does.
    pub fn set_owner(&self, call: u64, gateway: &str) {
        let mut inner = self.lock();
        let owner_epoch = inner.owners.get(&call).map_or(1, |(_, owner_epoch)| *owner_epoch);
        inner.owners.insert(call, (gateway.to_owned(), owner_epoch));
    }

    /// Simulates the failover of a call to `gateway`. The new owner is sent the desired state of
    /// each call leg, with the saved SIP dialog state from `dialog_states`.
    pub fn fail_over(
        &self,
        call: u64,
        gateway: &str,
        previous_sip: &str,
        dialog_states: &[(u32, Vec<u8>)],
    ) {
        let mut inner = self.lock();
        let owner_epoch = inner.owners.get(&call).map_or(1, |(_, owner_epoch)| *owner_epoch) + 1;
        inner.owners.insert(call, (gateway.to_owned(), owner_epoch));
        for (leg, dialog_state) in dialog_states {
            inner.revision += 1;
            let revision = inner.revision;
            let Some(order) = inner.orders.get_mut(&(call, *leg)) else { continue };
            (order.revision, order.tenure) = (revision, owner_epoch);
            let (dialog_state, previous_sip) = (dialog_state.clone(), previous_sip.to_owned());
            order.takeover = Some(v1::LegFailover {
                passport: dialog_state,
                former_sip: previous_sip,
                ..v1::LegFailover::default()
            });
        }
        let orders: Vec<Order> =
            inner.orders.values().filter(|order| order.call == call).cloned().collect();
        inner.send_orders(&orders);
    }

    /// Resends the desired state of a call leg with a new SIP Path, as the cluster does when the
    /// leg's phone has registered again.
    pub fn send_phone_route(&self, call: u64, leg: u32, path: &str) {
        let mut inner = self.lock();
        inner.revision += 1;
        let revision = inner.revision;
        let order = inner.orders.get_mut(&(call, leg)).expect("the leg has a stored order");
        order.revision = revision;
        let route =
            v1::PhoneRoute { contact: "sip:agent@192.0.2.9".to_owned(), path: path.to_owned() };
        order.ways = vec![route];
        let order = order.clone();
        inner.send_orders(&[order]);
    }

    /// Returns the latest report of a gateway's recording spool.
    pub fn spool(&self) -> Option<v1::SpoolReport> {
        self.lock().spool.clone()
    }

    /// Returns the latest list of refused calls that a gateway reported.
    pub fn refused(&self) -> Vec<v1::RefusedCall> {
        self.lock().refused.clone()
    }

    /// Waits until a gateway has reported a refused call with this cause, and returns its row.
    pub async fn wait_for_refusal(&self, cause: &str) -> v1::RefusedCall {
        crate::wait_until(cause, || self.refused().into_iter().find(|row| row.cause == cause)).await
    }

    /// Instructs the gateway that took over a call to cancel a leg that the failed gateway was
    /// ringing.
    pub fn cancel_inherited_ring(
        &self,
        call: u64,
        leg: u32,
        previous_sip: &str,
        ring: v1::RingPhone,
    ) {
        self.cancel_inherited_leg(
            call,
            leg,
            previous_sip,
            v1::leg_failover::PendingInvite::Ring(ring),
        );
    }

    /// Like `cancel_inherited_ring`, for a leg that the failed gateway was ringing or dialling.
    pub fn cancel_inherited_leg(
        &self,
        call: u64,
        leg: u32,
        previous_sip: &str,
        rang: v1::leg_failover::PendingInvite,
    ) {
        let mut inner = self.lock();
        inner.revision += 1;
        let owner_epoch = inner.owners.get(&call).map_or(1, |(_, owner_epoch)| *owner_epoch);
        let takeover = Some(v1::LegFailover {
            former_sip: previous_sip.to_owned(),
            rang: Some(rang),
            ..v1::LegFailover::default()
        });
        let desired_state = Some(LegInstruction::Gone(v1::ReleaseLeg {
            sip_status: 487,
            reason: "moved".to_owned(),
        }));
        let order = Order {
            call,
            leg,
            revision: inner.revision,
            want: desired_state,
            tenure: owner_epoch,
            takeover,
            ..Order::default()
        };
        inner.orders.insert((call, leg), order.clone());
        inner.send_orders(&[order]);
    }

    /// Sends the desired state of a call leg to the named gateway only. Unlike `order`, this does
    /// not store the state, so it is never resent.
    pub fn order_on_gateway(
        &self,
        gateway: &str,
        call: u64,
        leg: u32,
        desired_state: LegInstruction,
    ) {
        let mut inner = self.lock();
        inner.revision += 1;
        let order = Order {
            call,
            leg,
            revision: inner.revision,
            want: Some(desired_state),
            ..Order::default()
        };
        for watcher in inner.watchers.iter().filter(|watcher| watcher.gateway == gateway) {
            let update = CommandKind::Orders(Orders { orders: vec![order.clone()] });
            let _ = watcher.out.send(Ok(WatchReply { kind: Some(update) }));
        }
    }

    /// Starts or stops draining the gateways.
    pub fn set_draining(&self, draining: bool) {
        self.lock().draining = draining;
    }

    /// Sends the current desired state of every call leg again.
    pub fn resend_orders(&self) {
        let inner = self.lock();
        inner.send_orders(&inner.orders.values().cloned().collect::<Vec<_>>());
    }

    /// Sends the desired state of a call leg with the given revision, which may be outdated.
    pub fn order_with_revision(
        &self,
        call: u64,
        leg: u32,
        revision: u64,
        desired_state: LegInstruction,
    ) {
        self.lock().send_orders(&[Order {
            call,
            leg,
            revision,
            want: Some(desired_state),
            ..Order::default()
        }]);
    }

    /// Makes the mock cluster forget a call leg without notifying the gateways.
    pub fn remove_order(&self, call: u64, leg: u32) {
        self.lock().orders.remove(&(call, leg));
    }

    /// Rejects all further `AnswerLeg` commands.
    pub fn refuse_answers(&self) {
        self.lock().reject_answers = true;
    }

    pub fn watches(&self) -> Vec<(usize, WatchRequest)> {
        self.lock().watches.clone()
    }

    /// Returns every command that the gateways submitted, with the index of the node that received
    /// it.
    pub fn submissions(&self) -> Vec<(usize, Submission)> {
        self.lock().submissions.clone()
    }

    /// Applies `pick` to each command that the mock cluster has received and returns the `Some`
    /// results. Retries of a command are skipped.
    pub fn find_commands<T>(&self, pick: impl Fn(&Kind) -> Option<T>) -> Vec<T> {
        let mut ids: Vec<CommandId> = Vec::new();
        let mut picked = Vec::new();
        for (_, submission) in &self.lock().submissions {
            let (Some(id), Some(Command { kind: Some(kind) })) =
                (submission.id, &submission.command)
            else {
                continue;
            };
            if !ids.contains(&id) {
                ids.push(id);
                picked.extend(pick(kind));
            }
        }
        picked
    }

    /// Waits for the first command from which `pick` extracts a value.
    pub async fn wait_for_command<T>(&self, what: &str, pick: impl Fn(&Kind) -> Option<T>) -> T {
        wait_until(what, || self.find_commands(&pick).into_iter().next()).await
    }

    /// Waits for a `Recognize` request.
    pub async fn next_recognition(&self) -> PendingRecognition {
        wait_until("a speech recognition request", || self.lock().recognitions.pop()).await
    }

    /// Waits for an `OfferCall` command.
    pub async fn wait_for_offer(&self) -> v1::OfferCall {
        self.wait_for_command("a call offer", |kind| match kind {
            Kind::OfferCall(offer) => Some(offer.clone()),
            _ => None,
        })
        .await
    }

    /// Waits for the `EndLeg` command of a leg.
    pub async fn wait_for_end(&self, call: u64, leg: u32) -> v1::EndLeg {
        self.wait_for_command("a leg end report", |kind| match kind {
            Kind::EndLeg(end) if end.call == call && end.leg == leg => Some(end.clone()),
            _ => None,
        })
        .await
    }
}

impl Drop for MockNode {
    fn drop(&mut self) {
        if let Some(server) = self.server.take() {
            server.abort();
        }
    }
}

impl MockClusterState {
    fn not_leader(&self) -> NotLeader {
        let endpoint =
            self.leader.map(|leader| self.nodes[leader].address.to_string()).unwrap_or_default();
        NotLeader {
            leader: self.leader.map(|leader| format!("n{}", leader + 1)).unwrap_or_default(),
            endpoint,
            is_quarantined: false,
        }
    }

    /// Returns the `Order` messages for calls that `gateway` owns or that have no recorded owner.
    fn orders_for(&self, gateway: &str, orders: &[Order]) -> Vec<Order> {
        let owner =
            |order: &&Order| self.owners.get(&order.call).is_none_or(|(owner, _)| owner == gateway);
        orders.iter().filter(owner).cloned().collect()
    }

    /// Returns true if a command comes from a gateway that no longer owns the call.
    fn is_stale(&self, kind: &Kind) -> bool {
        let (call, owner_epoch) = match kind {
            Kind::EndLeg(end) => (end.call, end.tenure),
            Kind::AnswerLeg(answer) => (answer.call, answer.tenure),
            Kind::ConfirmLeg(confirm) => (confirm.call, confirm.tenure),
            _ => return false,
        };
        self.owners.get(&call).is_some_and(|(_, owner)| *owner != owner_epoch)
    }

    fn send_orders(&self, orders: &[Order]) {
        for watcher in &self.watchers {
            let update =
                CommandKind::Orders(Orders { orders: self.orders_for(&watcher.gateway, orders) });
            let _ = watcher.out.send(Ok(WatchReply { kind: Some(update) }));
        }
    }

    fn handle_submission(&mut self, node: usize, submission: Submission) -> Option<Outcome> {
        let id = submission.id.unwrap();
        let kind = submission.command.clone().unwrap().kind.unwrap();
        self.submissions.push((node, submission));
        if self.leader != Some(node) {
            let result = Some(OutcomeResult::NotLeader(self.not_leader()));
            return Some(Outcome { id: Some(id), shard: SHARD, result });
        }
        if self.replies_withheld || self.nodes[node].silent {
            return None;
        }
        let rejected = match kind {
            Kind::OfferCall(_) => self.rejections.pop(),
            // This stands in for an offer, which is accepted only if it has arrived before.
            Kind::EndLeg(ref end) if end.leg == 0 => {
                let is_offer = |(node, it): &(usize, Submission)| {
                    let kind = it.command.as_ref().and_then(|command| command.kind.as_ref());
                    it.id == Some(id)
                        && matches!(kind, Some(Kind::OfferCall(_)))
                        && Some(*node) != self.leader
                };
                (!self.submissions.iter().any(is_offer)).then_some(RejectionCode::UnknownCall)
            }
            ref kind if self.is_stale(kind) => Some(RejectionCode::Stale),
            Kind::AnswerLeg(_) => self.reject_answers.then_some(RejectionCode::WrongState),
            // A gateway only reports a call leg as lost if the cluster did not list that leg, so
            // the mock always answers such a report with `UnknownCall`.
            Kind::EndLeg(ref end) if end.cause() == v1::EndCause::Lost => {
                Some(RejectionCode::UnknownCall)
            }
            _ => None,
        };
        let fresh = match rejected {
            Some(code) => {
                OutcomeResult::Rejection(Rejection { code: code.into(), detail: String::new() })
            }
            None => OutcomeResult::Accepted(Accepted::default()),
        };
        if let Kind::EndLeg(end) = kind
            && matches!(fresh, OutcomeResult::Accepted(_))
        {
            self.orders.remove(&(end.call, end.leg));
        }
        let result = self.outcomes.entry((id.sender, id.number)).or_insert(fresh).clone();
        Some(Outcome { id: Some(id), shard: SHARD, result: Some(result) })
    }
}

#[tonic::async_trait]
impl SpeechRecognition for MockShardService {
    async fn recognize(
        &self,
        request: Request<v1::RecognizeRequest>,
    ) -> Result<Response<v1::RecognitionResult>, Status> {
        let (reply, result) = oneshot::channel();
        let pending = PendingRecognition { node: self.node, request: request.into_inner(), reply };
        self.cluster.lock().recognitions.push(pending);
        result.await.map_err(|_| Status::aborted("the test has ended"))?.map(Response::new)
    }
}

#[tonic::async_trait]
impl Shard for MockShardService {
    type SubmitStream = GrpcReplyStream<SubmitReply>;
    type WatchStream = GrpcReplyStream<WatchReply>;
    type FollowStream = GrpcReplyStream<DirectoryView>;
    type WatchLampsStream = GrpcReplyStream<v1::BlfStatusList>;
    type RecallStream = GrpcReplyStream<v1::SipTraceRequest>;

    async fn submit(
        &self,
        request: Request<Streaming<SubmitRequest>>,
    ) -> Result<Response<Self::SubmitStream>, Status> {
        let (cluster, node) = (self.cluster.clone(), self.node);
        let replies = request.into_inner().map(move |batch| {
            let mut inner = cluster.lock();
            let outcomes = batch?
                .submissions
                .into_iter()
                .filter_map(|s| inner.handle_submission(node, s))
                .collect();
            Ok(SubmitReply { outcomes })
        });
        Ok(Response::new(Box::pin(replies)))
    }

    async fn watch(
        &self,
        request: Request<WatchRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let (out, replies) = mpsc::unbounded_channel();
        let request = request.into_inner();
        let gateway = request.gateway.clone();
        let silent = {
            let mut inner = self.cluster.lock();
            inner.watches.push((self.node, request));
            inner.nodes[self.node].silent
        };
        if silent {
            std::future::pending::<()>().await;
        }
        {
            let mut inner = self.cluster.lock();
            if inner.leader == Some(self.node) {
                let orders =
                    inner.orders_for(&gateway, &inner.orders.values().cloned().collect::<Vec<_>>());
                for update in [
                    CommandKind::Orders(Orders { orders }),
                    CommandKind::InSync(v1::InSync::default()),
                ] {
                    let _ = out.send(Ok(WatchReply { kind: Some(update) }));
                }
                inner.watchers.push(MockWatchSubscriber {
                    node: self.node,
                    gateway,
                    out: out.clone(),
                });
            } else {
                let update = CommandKind::NotLeader(inner.not_leader());
                let _ = out.send(Ok(WatchReply { kind: Some(update) }));
            }
        }
        let (cluster, node) = (self.cluster.clone(), self.node);
        tokio::spawn(async move {
            loop {
                sleep(Duration::from_millis(KEEP_ALIVE_MS)).await;
                let mut inner = cluster.lock();
                inner.watchers.retain(|watcher| !watcher.out.is_closed());
                if inner.leader != Some(node) || out.is_closed() {
                    return;
                }
                if !inner.nodes[node].silent
                    && inner.watchers.iter().any(|watcher| watcher.node == node)
                {
                    let _ = out.send(Ok(WatchReply {
                        kind: Some(CommandKind::KeepAlive(KeepAlive {
                            draining: inner.draining,
                            takers: inner.other_gateways,
                            gateways: vec!["192.0.2.11:5060".to_owned()],
                            log_time_ms: inner.clock_skew_ms.map_or(0, |skew_ms| {
                                crate::call_recording::unix_ms().saturating_add_signed(skew_ms)
                            }),
                            ..KeepAlive::default()
                        })),
                    }));
                }
            }
        });
        // End the gateway's `Watch` stream once it has carried a `NotLeader` message.
        let mut ended = false;
        let replies = UnboundedReceiverStream::new(replies).take_while(move |reply| {
            let keep_open = !ended;
            ended = matches!(reply, Ok(WatchReply { kind: Some(CommandKind::NotLeader(_)) }));
            std::future::ready(keep_open)
        });
        Ok(Response::new(Box::pin(replies)))
    }

    async fn note_refusals(
        &self,
        request: Request<v1::GatewayRefusals>,
    ) -> Result<Response<v1::ReportRefusalsReply>, Status> {
        self.cluster.lock().refused = request.into_inner().refused;
        Ok(Response::new(v1::ReportRefusalsReply {}))
    }

    async fn report_spool(
        &self,
        request: Request<v1::SpoolReport>,
    ) -> Result<Response<v1::ReportSpoolReply>, Status> {
        self.cluster.lock().spool = Some(request.into_inner());
        Ok(Response::new(v1::ReportSpoolReply {}))
    }

    async fn watch_lamps(
        &self,
        _: Request<v1::WatchBlfRequest>,
    ) -> Result<Response<Self::WatchLampsStream>, Status> {
        Err(Status::unimplemented("as a node of an earlier release"))
    }

    async fn recall(
        &self,
        _: Request<Streaming<v1::GatewaySipTrace>>,
    ) -> Result<Response<Self::RecallStream>, Status> {
        Err(Status::unimplemented("as a node of an earlier release"))
    }

    async fn locate(
        &self,
        request: Request<v1::LocateRequest>,
    ) -> Result<Response<v1::LocateReply>, Status> {
        let inner = self.cluster.lock();
        let owner = inner
            .owners
            .get(&request.into_inner().call)
            .map(|(gateway, _)| gateway.clone())
            .unwrap_or_default();
        let sip = inner.watches.iter().rev().find(|(_, watch)| watch.gateway == owner);
        let sip = sip.map(|(_, watch)| watch.sip.clone()).unwrap_or_default();
        Ok(Response::new(v1::LocateReply { gateway: owner, sip, not_leader: None }))
    }

    async fn follow(
        &self,
        request: Request<FollowRequest>,
    ) -> Result<Response<Self::FollowStream>, Status> {
        let mut inner = self.cluster.lock();
        if inner.view.version == 0 {
            return Err(Status::unavailable("no directory yet"));
        }
        let (out, views) = mpsc::unbounded_channel();
        let _ = out.send(Ok(inner.view.clone()));
        inner.followers.push(out);
        inner.follow_requests.push(request.into_inner());
        Ok(Response::new(Box::pin(UnboundedReceiverStream::new(views))))
    }
}
