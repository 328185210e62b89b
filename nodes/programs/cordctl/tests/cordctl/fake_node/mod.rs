//! An in-process fake node that serves fixed data through the admin gRPC services on loopback.

mod apply_validation;
mod fake_cluster_service;
mod fake_secrets_service;
mod sample_responses;

use std::{net::SocketAddr, sync::Arc};

use proto::v1::{
    admin_server::{Admin, AdminServer},
    *,
};
use tokio::{net::TcpListener, sync::Mutex};
use tokio_stream::{StreamExt as _, wrappers::TcpListenerStream};
use tonic::{Request, Response, Status as GrpcStatus, Streaming};

use sample_responses::{
    START_MS, agent, call, call_explanation, call_trace, counts, monitor, queue,
};

type RpcResult<T> = Result<Response<T>, GrpcStatus>;
type StatusFrameResult = Result<StatusFrame, GrpcStatus>;
type FakeStatusStream = tokio_stream::adapters::Chain<
    tokio_stream::Once<StatusFrameResult>,
    tokio_stream::Pending<StatusFrameResult>,
>;

/// The requests that the fake node has received.
#[derive(Default)]
pub(crate) struct ReceivedRequests {
    pub(crate) changes: Vec<ChangeAgentRequest>,
    pub(crate) applies: Vec<ApplyRequest>,
    pub(crate) restores: Vec<RestoreVersionRequest>,
    pub(crate) calls: Vec<ListCallsRequest>,
    pub(crate) actions: Vec<ActOnCallRequest>,
    pub(crate) stats: Vec<StatsRequest>,
    pub(crate) streams: Vec<StreamRecordsRequest>,
    pub(crate) nodes: Vec<ChangeNodeRequest>,
    pub(crate) shards: Vec<AddShardsRequest>,
    pub(crate) leader_transfers: Vec<MoveLeaderRequest>,
    pub(crate) upgrades: Vec<RaiseClusterVersionRequest>,
    pub(crate) secrets: Vec<SetSecretRequest>,
}

#[derive(Clone, Default)]
pub(crate) struct FakeNode {
    /// True while the gateway `g1` is drained.
    pub(crate) is_drained: Arc<std::sync::atomic::AtomicBool>,
    pub(crate) received: Arc<Mutex<ReceivedRequests>>,
    pub(crate) hangs: bool,
    /// True if call control requests, such as a transfer, fail as if their response had been lost.
    pub(crate) loses_action_responses: bool,
    /// The CDRs and events that the fake node streams, in batches of two. The cursor is the number
    /// of records already read.
    pub(crate) records: Vec<Record>,
    /// The ended calls, newest first.
    pub(crate) ended_calls: Vec<CallInfo>,
    /// Number of batches after which every record stream fails.
    pub(crate) breaks_after: Option<usize>,
    /// The configuration that the fake node serves. If it is empty, the node serves a single phone
    /// number.
    pub(crate) documents: Vec<Document>,
    /// True if `Apply` requests are validated against the configuration in `documents`, as on a
    /// real node.
    pub(crate) validates: bool,
    /// True if node n2 is down.
    pub(crate) is_n2_down: bool,
    /// True if the fake node reports a second tenant, `acme`, with its own queue, call and agent.
    pub(crate) has_second_tenant: bool,
    /// True if the fake node streams status updates for `cordctl top`, which older releases cannot.
    pub(crate) streams_status: bool,
    /// True if the node has reached its limit of open streams.
    pub(crate) is_at_stream_limit: bool,
    /// True if one shard has no leader.
    pub(crate) has_leaderless_shard: bool,
}

impl FakeNode {
    /// Serves on a free loopback port until the runtime shuts down.
    pub(crate) async fn serve(self) -> SocketAddr {
        self.serve_at("127.0.0.1:0").await
    }

    /// Serves on the given address until the runtime shuts down.
    pub(crate) async fn serve_at(self, bind_address: &str) -> SocketAddr {
        let listener = TcpListener::bind(bind_address).await.expect("the fake node binds its port");
        let address = listener.local_addr().expect("the listener has a local address");
        let server = tonic::transport::Server::builder()
            .add_service(fake_cluster_service::server(self.clone()))
            .add_service(fake_secrets_service::server(self.clone()))
            .add_service(AdminServer::new(self).max_decoding_message_size(usize::MAX));
        tokio::spawn(server.serve_with_incoming(TcpListenerStream::new(listener)));
        address
    }
}

fn expect_name(name: &str, expected: &str) -> Result<(), GrpcStatus> {
    if name == expected {
        Ok(())
    } else {
        Err(GrpcStatus::not_found(format!("there is no {name}")))
    }
}

#[tonic::async_trait]
impl Admin for FakeNode {
    async fn get_status(&self, _: Request<GetStatusRequest>) -> RpcResult<Status> {
        if self.hangs {
            std::future::pending::<()>().await;
        }
        Ok(Response::new(Status {
            is_rehearsal: false,
            cluster: "c0ffee".to_owned(),
            config_version: 3,
            nodes_up: 2,
            nodes_total: 3,
            shards_led: if self.has_leaderless_shard { 1 } else { 2 },
            shards_total: 2,
            gateways_up: 2,
            gateways_total: 2,
            calls_waiting: 2,
            calls_talking: 1,
            agents_ready: 1,
            agents_total: 2,
            at_ms: 1_700_000_000_000,
            answered_by: "n1".to_owned(),
            has_no_worker: false,
            sms_waiting: 0,
            sms_spool_left_ms: None,
            history: None,
            quarantined_tenants: Vec::new(),
            dependencies: Vec::new(),
            time_zone: "Asia/Tokyo".to_owned(),
            faults: Vec::new(),
            losses: Vec::new(),
            spool_left_ms: None,
        }))
    }
    async fn list_nodes(&self, _: Request<ListNodesRequest>) -> RpcResult<NodeList> {
        let node = |id: &str, up| NodeInfo {
            id: id.to_owned(),
            grpc: "127.0.0.1:7001".to_owned(),
            up,
            leads: 1,
            replicas: 2,
            version: "0.1.0".to_owned(),
            uptime_ms: 61_000,
        };
        Ok(Response::new(NodeList { nodes: vec![node("n1", true), node("n2", false)] }))
    }
    async fn list_shards(&self, _: Request<ListShardsRequest>) -> RpcResult<ShardList> {
        let shard = |id, leader: &str, role: &str| ShardInfo {
            id,
            leader: leader.to_owned(),
            replicas: vec!["n1".to_owned(), "n2".to_owned(), "n3".to_owned()],
            role: role.to_owned(),
            term: 2,
            ..ShardInfo::default()
        };
        Ok(Response::new(ShardList {
            shards: vec![shard(0, "n1", "directory"), shard(1, "", "tenant")],
        }))
    }
    async fn list_gateways(&self, _: Request<ListGatewaysRequest>) -> RpcResult<GatewayList> {
        let gateway = GatewayInfo {
            id: "g1".to_owned(),
            sip: "127.0.0.1:5060".to_owned(),
            up: true,
            legs: 3,
            calls: 2,
            ..GatewayInfo::default()
        };
        let other = GatewayInfo { id: "g2".to_owned(), ..gateway.clone() };
        let draining = self.is_drained.load(std::sync::atomic::Ordering::Relaxed);
        let gateway = GatewayInfo { draining, calls: if draining { 0 } else { 2 }, ..gateway };
        Ok(Response::new(GatewayList { gateways: vec![gateway, other] }))
    }
    type WatchStatusStream = FakeStatusStream;
    async fn watch_status(
        &self,
        request: Request<Streaming<WatchStatusRequest>>,
    ) -> RpcResult<Self::WatchStatusStream> {
        if !self.streams_status {
            return Err(GrpcStatus::unimplemented(""));
        }
        if self.is_at_stream_limit {
            return Err(GrpcStatus::resource_exhausted("256 watch at this node already"));
        }
        let range = request.into_inner().message().await?.unwrap_or_default();
        let queues =
            self.list_queues(Request::new(ListQueuesRequest::default())).await?.into_inner().queues;
        let frame = StatusFrame {
            status: Some(self.get_status(Request::new(GetStatusRequest {})).await?.into_inner()),
            nodes: self.list_nodes(Request::new(ListNodesRequest {})).await?.into_inner().nodes,
            shards: self.list_shards(Request::new(ListShardsRequest {})).await?.into_inner().shards,
            gateways: self
                .list_gateways(Request::new(ListGatewaysRequest {}))
                .await?
                .into_inner()
                .gateways,
            queues_total: queues.len() as u32,
            queues: queues.into_iter().take(range.queues_max as usize).collect(),
            ..StatusFrame::default()
        };
        // The stream sends one status update and then stays open, so that `cordctl top` does not
        // reconnect.
        Ok(Response::new(tokio_stream::once(Ok(frame)).chain(tokio_stream::pending())))
    }
    async fn drain_gateway(
        &self,
        request: Request<proto::v1::DrainGatewayRequest>,
    ) -> RpcResult<GatewayInfo> {
        let request = request.into_inner();
        expect_name(&request.id, "g1").or_else(|_| expect_name(&request.id, "g2"))?;
        // Gateway g2 has calls that never finish draining.
        let calls = if request.id == "g2" { 2 } else { 0 };
        let draining = !request.undo;
        self.is_drained.store(draining && calls == 0, std::sync::atomic::Ordering::Relaxed);
        Ok(Response::new(GatewayInfo {
            id: request.id,
            up: true,
            draining,
            calls,
            ..GatewayInfo::default()
        }))
    }
    async fn list_queues(&self, _: Request<ListQueuesRequest>) -> RpcResult<QueueList> {
        let second_tenant_item =
            self.has_second_tenant.then(|| QueueInfo { tenant: "acme".to_owned(), ..queue() });
        Ok(Response::new(QueueList {
            queues: [Some(queue()), second_tenant_item].into_iter().flatten().collect(),
        }))
    }
    async fn get_queue(&self, request: Request<GetQueueRequest>) -> RpcResult<QueueDetail> {
        expect_name(&request.get_ref().name, "support")?;
        let waiting = |position, call: &str, offered| WaitingCall {
            call: call.to_owned(),
            caller: "\x1b]0;owned\x07bob".to_owned(),
            waited_ms: 65_000 / u64::from(position),
            position,
            offered,
            priority: 5,
            skills: "english:50".to_owned(),
            tier: 2,
            waits_for: if offered { String::new() } else { "ben".to_owned() },
            callback: !offered,
            estimate_low_ms: u64::from(position - 1) * 5_000,
            estimate_high_ms: u64::from(position - 1) * 9_000,
        };
        Ok(Response::new(QueueDetail {
            info: Some(queue()),
            waiting: vec![
                waiting(1, "00000000deadbeef", true),
                waiting(2, "00000000deadbef0", false),
            ],
            agents: vec![agent("anna")],
        }))
    }
    async fn list_agents(&self, request: Request<ListAgentsRequest>) -> RpcResult<AgentList> {
        if !["", "support"].contains(&request.get_ref().queue.as_str()) {
            return Ok(Response::new(Default::default()));
        }
        let tenant = if self.has_second_tenant { "acme" } else { "" };
        let ben = AgentInfo { tenant: tenant.to_owned(), ..agent("ben") };
        Ok(Response::new(AgentList { agents: vec![agent("anna"), ben] }))
    }
    async fn get_agent(&self, request: Request<GetAgentRequest>) -> RpcResult<AgentInfo> {
        expect_name(&request.get_ref().name, "anna")?;
        Ok(Response::new(agent("anna")))
    }
    async fn change_agent(&self, request: Request<ChangeAgentRequest>) -> RpcResult<AgentInfo> {
        let request = request.into_inner();
        let changed = match request.change() {
            AgentChange::Ready if request.name == "ben" => {
                return Err(GrpcStatus::failed_precondition("ben is logged out; log in first"));
            }
            AgentChange::NotReady => "not-ready",
            AgentChange::LogOut => "logged-out",
            _ => "ready",
        };
        let reply = AgentInfo {
            state: changed.to_owned(),
            reason: request.reason.clone(),
            ..agent(&request.name)
        };
        self.received.lock().await.changes.push(request);
        Ok(Response::new(reply))
    }
    async fn list_rejected_calls(
        &self,
        _: Request<ListRejectedCallsRequest>,
    ) -> RpcResult<RejectedCallList> {
        Err(GrpcStatus::unimplemented("cordctl uses ListCalls"))
    }
    async fn list_calls(&self, request: Request<ListCallsRequest>) -> RpcResult<CallList> {
        let request = request.into_inner();
        self.received.lock().await.calls.push(request.clone());
        let row = RefusedCall {
            number: "4930\u{1b}[2J".to_owned(),
            source: "192.0.2.7".to_owned(),
            reason: "nobody has this number".to_owned(),
            sip_status: 404,
            times: 3,
            gateway: "g1".to_owned(),
            ..RefusedCall::default()
        };
        let refused = request.refused.then_some(row).into_iter().collect();
        if request.refused && !request.ended {
            return Ok(Response::new(CallList { refused, ..CallList::default() }));
        }
        if request.search.is_some() && self.has_second_tenant {
            return Err(GrpcStatus::invalid_argument("the cluster has several tenants"));
        }
        if request.ended && !self.ended_calls.is_empty() {
            // Like a real node, keep only the latest calls in memory, and search the rest in pages.
            let start = request.search.map_or(0, |cursor| cursor.index as usize);
            let calls: Vec<_> = self.ended_calls.iter().skip(start).take(2).cloned().collect();
            let searched = if request.search.is_some() { &self.ended_calls } else { &calls };
            let since_ms = searched.last().map_or(0, |call| call.ended_ms);
            let rest = (request.search.is_some() && start + 2 < self.ended_calls.len())
                .then(|| proto::v1::SearchCursor { shard: 1, index: start as u64 + 2 });
            return Ok(Response::new(CallList { calls, refused, since_ms, rest }));
        }
        if !["", "support"].contains(&request.queue.as_str()) {
            return Ok(Response::new(Default::default()));
        }
        let second_tenant_item = self
            .has_second_tenant
            .then(|| CallInfo { tenant: "acme".to_owned(), ..call("talking") });
        let calls = [Some(call("waiting")), second_tenant_item].into_iter().flatten().collect();
        Ok(Response::new(CallList { calls, refused, ..CallList::default() }))
    }
    async fn get_call(&self, request: Request<GetCallRequest>) -> RpcResult<CallDetail> {
        expect_name(&request.get_ref().call, "00000000deadbeef")?;
        let leg = LegInfo {
            leg: 1,
            party: "caller".to_owned(),
            state: "answered".to_owned(),
            wanted: "play music".to_owned(),
            revision: 2,
            monitor: false,
        };
        Ok(Response::new(CallDetail {
            info: Some(call("waiting")),
            legs: vec![leg],
            ..CallDetail::default()
        }))
    }
    async fn trace_call(&self, request: Request<GetCallRequest>) -> RpcResult<CallTrace> {
        expect_name(&request.get_ref().call, "00000000deadbeef")?;
        Ok(Response::new(call_trace()))
    }
    async fn explain_call(&self, request: Request<GetCallRequest>) -> RpcResult<CallExplanation> {
        expect_name(&request.get_ref().call, "00000000deadbeef")?;
        Ok(Response::new(call_explanation()))
    }
    async fn hang_up_call(&self, request: Request<HangUpCallRequest>) -> RpcResult<CallDetail> {
        expect_name(&request.get_ref().call, "00000000deadbeef")?;
        Ok(Response::new(CallDetail { info: Some(call("ended")), ..CallDetail::default() }))
    }
    async fn apply(&self, request: Request<ApplyRequest>) -> RpcResult<ApplyReply> {
        let request = request.into_inner();
        if self.validates {
            // Validation runs in `block_in_place` so that the fake, like a real node, keeps
            // answering HTTP/2 pings while it checks a large file.
            let reply = tokio::task::block_in_place(|| {
                apply_validation::validate(&self.documents, &request)
            });
            self.received.lock().await.applies.push(request);
            return Ok(Response::new(reply));
        }
        let invalid = request.files.iter().find(|file| file.text.contains("fastest"));
        let errors = invalid.map(|file| DocumentError {
            file: file.name.clone(),
            line: 12,
            document: "Queue support".to_owned(),
            field: "strategy".to_owned(),
            message: "unknown value \"fastest\"".to_owned(),
            allowed: "longest-idle".to_owned(),
        });
        let change = |action: &str, name: &str| DocumentChange {
            action: action.to_owned(),
            kind: "Queue".to_owned(),
            name: name.to_owned(),
            ..DocumentChange::default()
        };
        let errors = errors.or_else(|| {
            let is_count_confirmed = !request.prune || request.dry_run || request.remove == 1;
            (!is_count_confirmed).then(|| DocumentError {
                message: "1 would go".to_owned(),
                ..DocumentError::default()
            })
        });
        let changes = if errors.is_some() {
            Vec::new()
        } else if request.prune {
            vec![change("removed", "old"), change("kept", "night")]
        } else {
            vec![change("created", "support"), change("unchanged", "sales")]
        };
        self.received.lock().await.applies.push(request);
        Ok(Response::new(ApplyReply {
            version: 4,
            changes,
            errors: errors.into_iter().collect(),
            ..ApplyReply::default()
        }))
    }
    async fn list_schedules(
        &self,
        request: Request<ListSchedulesRequest>,
    ) -> RpcResult<ScheduleList> {
        let params = request.into_inner();
        let routes = vec![ScheduleRoute {
            number: "5000".into(),
            goes: "queue support is closed: number 0170".into(),
        }];
        let office = ScheduleInfo {
            name: "office".into(),
            title: "Bürozeiten".into(),
            because: "calendar berlin".into(),
            until_ms: START_MS + 3_600_000,
            at_ms: START_MS,
            ways: if params.name.is_empty() { Vec::new() } else { routes },
            ..ScheduleInfo::default()
        };
        Ok(Response::new(ScheduleList { schedules: vec![office] }))
    }

    async fn switch_schedule(
        &self,
        request: Request<SwitchScheduleRequest>,
    ) -> RpcResult<ScheduleInfo> {
        let SwitchScheduleRequest { name, until, until_ms } = request.into_inner();
        let closed = !until.is_empty() || until_ms > 0;
        let because = if closed { "closed by hand" } else { "the week" }.to_owned();
        Ok(Response::new(ScheduleInfo {
            name,
            open: !closed,
            because,
            at_ms: START_MS,
            ..ScheduleInfo::default()
        }))
    }

    async fn switch_queue(&self, request: Request<SwitchQueueRequest>) -> RpcResult<QueueInfo> {
        let SwitchQueueRequest { name, until, .. } = request.into_inner();
        let closed_until_ms = if until.is_empty() { 0 } else { START_MS };
        Ok(Response::new(QueueInfo {
            name,
            open: until.is_empty(),
            closed_until_ms,
            ..QueueInfo::default()
        }))
    }

    async fn delete(&self, request: Request<DeleteRequest>) -> RpcResult<ApplyReply> {
        let DeleteRequest { kind, names, .. } = request.into_inner();
        let change = |name| DocumentChange {
            action: "removed".to_owned(),
            kind: kind.clone(),
            name,
            ..DocumentChange::default()
        };
        let reference_error = names.iter().any(|name| name == "sales").then(|| DocumentError {
            document: "Number 5000".to_owned(),
            field: "route.queue".to_owned(),
            message: "needs queue sales".to_owned(),
            ..DocumentError::default()
        });
        let changes = if reference_error.is_some() {
            Vec::new()
        } else {
            names.into_iter().map(change).collect()
        };
        let errors = reference_error.into_iter().collect();
        Ok(Response::new(ApplyReply { version: 8, changes, errors, ..ApplyReply::default() }))
    }
    async fn list_versions(&self, _: Request<ListVersionsRequest>) -> RpcResult<VersionList> {
        let latest = ConfigVersion {
            number: 8,
            at_ms: START_MS,
            by: "anna".to_owned(),
            note: "night shift\x1b[2J".to_owned(),
            documents: 3,
            ..ConfigVersion::default()
        };
        let first = ConfigVersion { number: 7, ..ConfigVersion::default() };
        Ok(Response::new(VersionList { versions: vec![latest, first] }))
    }
    async fn get_version_changes(
        &self,
        request: Request<GetVersionChangesRequest>,
    ) -> RpcResult<ApplyReply> {
        let GetVersionChangesRequest { from, to } = request.into_inner();
        let field = FieldChange {
            field: "version".to_owned(),
            before: from.to_string(),
            after: to.to_string(),
        };
        let change = DocumentChange {
            action: "changed".to_owned(),
            kind: "Queue".to_owned(),
            name: "support".to_owned(),
            fields: vec![field],
            tenant: "acme".to_owned(),
            ..DocumentChange::default()
        };
        Ok(Response::new(ApplyReply { version: 8, changes: vec![change], ..ApplyReply::default() }))
    }
    async fn restore_version(
        &self,
        request: Request<RestoreVersionRequest>,
    ) -> RpcResult<ApplyReply> {
        let request = request.into_inner();
        let errors = match request.number {
            7 => Vec::new(),
            number => vec![DocumentError {
                document: format!("version {number}"),
                message: "is not kept".to_owned(),
                ..DocumentError::default()
            }],
        };
        // Like release 0.1.0, this node ignores the selected tenant.
        let changes = vec![DocumentChange {
            action: "changed".into(),
            kind: "Queue".into(),
            name: "sales".into(),
            ..DocumentChange::default()
        }];
        self.received.lock().await.restores.push(request);
        Ok(Response::new(ApplyReply { version: 9, changes, errors, ..ApplyReply::default() }))
    }
    async fn get_documents(
        &self,
        request: Request<GetDocumentsRequest>,
    ) -> RpcResult<DocumentList> {
        let request = request.into_inner();
        let number =
            Number { name: "5000".to_owned(), queue: "support".to_owned(), ..Number::default() };
        let documents = if !self.documents.is_empty() {
            self.documents.clone()
        } else if ["", "5000"].contains(&request.name.as_str()) {
            vec![Document { kind: Some(document::Kind::Number(number)), ..Document::default() }]
        } else {
            Vec::new()
        };
        let yaml = config::to_yaml(&documents);
        Ok(Response::new(DocumentList { version: 4, yaml, documents, deleted_agents: Vec::new() }))
    }
    async fn act_on_call(&self, request: Request<ActOnCallRequest>) -> RpcResult<CallDetail> {
        let request = request.into_inner();
        let refused = matches!(&request.action, Some(act_on_call_request::Action::Pull(pull)) if pull.agent == "ben");
        self.received.lock().await.actions.push(request);
        if refused {
            return Err(GrpcStatus::failed_precondition("ben is talking"));
        }
        if self.loses_action_responses {
            return Err(GrpcStatus::unavailable("the leader went away"));
        }
        Ok(Response::new(CallDetail { info: Some(call("talking")), ..CallDetail::default() }))
    }
    async fn monitor_call(&self, request: Request<MonitorCallRequest>) -> RpcResult<CallDetail> {
        let MonitorCallRequest { call: id, supervisor, mode, .. } = request.into_inner();
        let monitor = MonitorInfo { supervisor, mode, call: format!("{id:016x}"), ..monitor() };
        let (info, monitors) = (Some(call("talking")), vec![monitor]);
        Ok(Response::new(CallDetail { info, monitors, ..CallDetail::default() }))
    }
    async fn follow_agent(&self, request: Request<FollowAgentRequest>) -> RpcResult<AgentInfo> {
        let FollowAgentRequest { agent: followed, supervisor, mode, .. } = request.into_inner();
        let user = agent(&supervisor);
        let monitor =
            MonitorInfo { supervisor, mode, agent: followed, following: true, ..monitor() };
        Ok(Response::new(AgentInfo { monitoring: Some(monitor), ..user }))
    }
    async fn stop_monitoring(
        &self,
        request: Request<StopMonitoringRequest>,
    ) -> RpcResult<AgentInfo> {
        Ok(Response::new(agent(&request.get_ref().supervisor)))
    }
    async fn get_tallies(&self, _: Request<CountsRequest>) -> RpcResult<CountList> {
        Ok(Response::new(CountList::default()))
    }

    async fn add_statistics(
        &self,
        _: Request<proto::v1::AddStatisticsRequest>,
    ) -> RpcResult<proto::v1::AddStatisticsReply> {
        Err(GrpcStatus::unimplemented("cordctl imports no statistics"))
    }
    async fn get_stats(&self, request: Request<StatsRequest>) -> RpcResult<StatsReply> {
        let request = request.into_inner();
        let row = |name: &str, counts| IntervalRecord {
            subject: request.subject.clone(),
            name: name.to_owned(),
            from_ms: 1_700_000_000_000,
            until_ms: 1_700_000_900_000,
            counts: Some(counts),
            ..IntervalRecord::default()
        };
        let tenant = if self.has_second_tenant { "acme" } else { "" };
        let second_tenant_item =
            IntervalRecord { tenant: tenant.to_owned(), ..row("sales", Counts::default()) };
        let is_known = ["", "support", "sales", "anna", "5000"].contains(&request.name.as_str());
        let rows =
            if is_known { vec![row("support", counts()), second_tenant_item] } else { Vec::new() };
        let complete = request.from_ms > 1_700_000_000_000;
        self.received.lock().await.stats.push(request);
        Ok(Response::new(StatsReply { rows, at_ms: 1_700_000_900_000, complete }))
    }
    async fn resend_report(&self, request: Request<ResendReportRequest>) -> RpcResult<ReportList> {
        let mail = ReportMail {
            report: request.into_inner().name,
            to: "lead@example.com".into(),
            day: 20_811,
            state: MailState::Waiting.into(),
            ..ReportMail::default()
        };
        Ok(Response::new(ReportList { mails: vec![mail] }))
    }
    async fn list_reports(&self, _: Request<ListReportsRequest>) -> RpcResult<ReportList> {
        let mail = |to: &str, state: MailState| ReportMail {
            report: "daily".into(),
            to: to.into(),
            day: 20_811,
            state: state.into(),
            tries: 1,
            ..ReportMail::default()
        };
        let why = "550 nobody has this name".to_owned();
        let refused = ReportMail { why, ..mail("gone@example.com", MailState::Refused) };
        let new = ReportMail {
            report: "weekly".into(),
            to: "lead@example.com".into(),
            ..ReportMail::default()
        };
        Ok(Response::new(ReportList {
            mails: vec![mail("lead@example.com", MailState::Sent), refused, new],
        }))
    }
    type StreamRecordsStream =
        tokio_stream::Iter<std::vec::IntoIter<Result<RecordBatch, GrpcStatus>>>;
    async fn stream_records(
        &self,
        request: Request<StreamRecordsRequest>,
    ) -> RpcResult<Self::StreamRecordsStream> {
        if self.is_at_stream_limit {
            return Err(GrpcStatus::resource_exhausted("64 consumers read from this node already"));
        }
        let request = request.into_inner();
        let read: usize = match request.cursor.as_str() {
            "" => 0,
            cursor => cursor
                .parse()
                .map_err(|_| GrpcStatus::invalid_argument("that is no cursor of ours"))?,
        };
        let (all, mut batches) = (self.records.len(), Vec::new());
        for at in (read.min(all)..all).step_by(2) {
            let until = (at + 2).min(all);
            let cursor = until.to_string();
            batches.push(Ok(RecordBatch {
                records: self.records[at..until].to_vec(),
                cursor,
                pruned: false,
            }));
        }
        if let Some(batches_max) =
            self.breaks_after.filter(|batches_max| *batches_max < batches.len())
        {
            batches.truncate(batches_max);
            batches.push(Err(GrpcStatus::unavailable("this node is going")));
        }
        self.received.lock().await.streams.push(request);
        Ok(Response::new(tokio_stream::iter(batches)))
    }
}
