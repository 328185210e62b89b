//! Generates Raft writes for the benchmarks by imitating a gateway's gRPC traffic.
//!
//! Each write is a `ConfirmLeg` command, which a real gateway sends to store a call's SIP dialog
//! state. A command is retried with the same ID until its result is known. The client also keeps a
//! `Watch` stream open, so that the nodes consider the gateway alive.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use anyhow::{Context as _, bail, ensure};
use proto::v1::{
    ApplyRequest, Command, CommandId, ConfirmLeg, ListShardsRequest, OfferCall, SourceFile,
    Submission, SubmitRequest, WatchRequest, admin_client::AdminClient, command, outcome,
    shard_client::ShardClient,
};
use tokio::{
    sync::{mpsc, oneshot},
    task::JoinSet,
    time::{sleep, timeout},
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::{Channel, Endpoint};

use super::closed_loop_driver::{BenchmarkWriter, VALUE_BYTES};

/// Number of calls created in each tenant. Each benchmark write updates the SIP dialog state of one
/// of them.
const CALLS: u64 = 1_000;
/// Pause between attempts to find a leader.
const PAUSE: Duration = Duration::from_millis(10);
/// Time after which an unresponsive node is skipped.
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(300);
const READY_TIMEOUT: Duration = Duration::from_secs(90);
/// Maximum number of commands in one `SubmitRequest` gRPC message.
const MESSAGE_MAX: usize = 1_024;
/// Number of shared gRPC connections to each node. It equals the number that the etcd benchmark
/// uses, for a fair comparison.
const CONNECTIONS: usize = 8;

type CommandResultSender = oneshot::Sender<Result<(), String>>;

/// A simulated gateway with gRPC streams that submit commands (`Submit`) and receive call
/// instructions (`Watch`).
pub(super) struct FakeGateway {
    streams: Vec<SubmitStreamHandle>,
    tenants: Vec<u32>,
    _tasks: JoinSet<()>,
    random: u64,
}

/// A handle for sending commands to the Raft leader of one tenant's shard.
struct SubmitStreamHandle {
    commands: mpsc::UnboundedSender<(command::Kind, CommandResultSender)>,
}

impl FakeGateway {
    /// Sets up `tenants` tenants and connects to each as a gateway. It then creates `CALLS` inbound
    /// calls per tenant for the benchmark to update. With `streams_per_tenant` set to zero, the
    /// gateway stays idle and creates no calls.
    pub(super) async fn open(
        endpoints: &[String],
        tenants: u32,
        streams_per_tenant: usize,
    ) -> anyhow::Result<Self> {
        let tenants: Vec<u32> = (1..=tenants).collect();
        apply(endpoints, &tenants).await?;
        let random = u64::from(std::process::id()) << 24
            | u64::from(std::time::UNIX_EPOCH.elapsed()?.subsec_millis());
        let (mut streams, mut tasks) = (Vec::new(), JoinSet::new());
        let nodes = NodeGrpcChannels::new(endpoints)?;
        for _ in 0..streams_per_tenant {
            for &tenant in &tenants {
                let (commands, request) = mpsc::unbounded_channel();
                let sender =
                    random.wrapping_mul(0x9e37_79b9).wrapping_add(streams.len() as u64 + 1);
                let link = CommandSubmitSession {
                    tenant,
                    sender,
                    nodes: nodes.clone(),
                    connection: streams.len() % CONNECTIONS,
                    node_index: 0,
                    pending: BTreeMap::new(),
                };
                tasks.spawn(link.run(request));
                streams.push(SubmitStreamHandle { commands });
            }
        }
        let attached = Arc::<AtomicU64>::default();
        for &tenant in &tenants {
            tasks.spawn(watch(tenant, random, nodes.clone(), Arc::clone(&attached)));
        }
        let all = tenants.len() as u64;
        timeout(READY_TIMEOUT, async {
            while attached.load(Ordering::Relaxed) < all {
                sleep(PAUSE).await;
            }
        })
        .await
        .context("cannot attach the gateway to every tenant's shard")?;
        let gateway = Self { streams, tenants, _tasks: tasks, random };
        for stream in 0..gateway.tenants.len().min(gateway.streams.len()) {
            gateway.offer(stream, 0..CALLS).await?;
        }
        Ok(gateway)
    }

    /// Creates one inbound call for each index in `calls` by submitting `OfferCall` commands on the
    /// given gRPC stream.
    pub(super) async fn offer(
        &self,
        stream: usize,
        calls: std::ops::Range<u64>,
    ) -> anyhow::Result<()> {
        let tenant = self.tenants[stream % self.tenants.len()];
        let mut replies = Vec::new();
        for call in calls {
            let offer = OfferCall {
                call: call_id(tenant, call),
                gateway: "load".into(),
                incarnation: self.random,
                number: number(tenant),
                caller: format!("c{call}"),
                caller_name: String::new(),
                passport: vec![b'p'; VALUE_BYTES],
                ..OfferCall::default()
            };
            replies.push(self.submit(stream, command::Kind::OfferCall(offer)));
        }
        for reply_sender in replies {
            reply_sender.await?;
        }
        Ok(())
    }

    fn submit(
        &self,
        stream: usize,
        kind: command::Kind,
    ) -> impl Future<Output = anyhow::Result<()>> + use<> {
        let (reply_sender, reply_receiver) = oneshot::channel();
        let sent = self.streams[stream % self.streams.len()].commands.send((kind, reply_sender));
        async move {
            ensure!(sent.is_ok(), "the task that submits commands has stopped");
            reply_receiver.await?.map_err(anyhow::Error::msg)
        }
    }
}

impl BenchmarkWriter for FakeGateway {
    async fn write(&self, client: usize, iteration: u64) -> anyhow::Result<()> {
        let tenant = self.tenants[client % self.streams.len() % self.tenants.len()];
        let call = (client as u64).wrapping_mul(7_919).wrapping_add(iteration) % CALLS;
        let passport = vec![b'v'; VALUE_BYTES];
        let confirm = ConfirmLeg { call: call_id(tenant, call), leg: 1, passport, tenure: 0 };
        self.submit(client, command::Kind::ConfirmLeg(confirm)).await
    }
}

const fn call_id(tenant: u32, call: u64) -> u64 {
    ((tenant as u64) << 40) | (call + 1)
}

fn number(tenant: u32) -> String {
    format!("{}", 500_000 + tenant)
}

/// The gRPC connections to all nodes of the cluster. A broken connection is reopened the next time
/// it is used.
#[derive(Clone)]
struct NodeGrpcChannels {
    endpoints: Vec<String>,
    channels: Vec<Vec<Channel>>,
}

impl NodeGrpcChannels {
    fn new(endpoints: &[String]) -> anyhow::Result<Self> {
        let lazily = |endpoint: &String| {
            let endpoint = Endpoint::from_shared(format!("http://{endpoint}"))?.tcp_nodelay(true);
            anyhow::Ok((0..CONNECTIONS).map(|_| endpoint.connect_lazy()).collect())
        };
        let channels = endpoints.iter().map(lazily).collect::<Result<_, _>>()?;
        Ok(Self { endpoints: endpoints.to_vec(), channels })
    }

    fn client(&self, node_index: usize, connection: usize) -> ShardClient<Channel> {
        let channels = &self.channels[node_index % self.channels.len()];
        ShardClient::new(channels[connection % channels.len()].clone())
    }
}

/// A `Submit` gRPC stream for one tenant, together with the commands that still await an outcome.
struct CommandSubmitSession {
    tenant: u32,
    sender: u64,
    nodes: NodeGrpcChannels,
    connection: usize,
    node_index: usize,
    pending: BTreeMap<u64, (command::Kind, CommandResultSender)>,
}

impl CommandSubmitSession {
    async fn run(
        mut self,
        mut commands: mpsc::UnboundedReceiver<(command::Kind, CommandResultSender)>,
    ) {
        let mut next = 1;
        while !commands.is_closed() {
            if self.session(&mut commands, &mut next).await.is_err() {
                sleep(PAUSE).await;
            }
        }
    }

    /// Opens a gRPC `Submit` stream to one node and sends commands on it until it ends. It also
    /// selects the node to try next: the leader, if a reply named one, or else the following node.
    async fn session(
        &mut self,
        commands: &mut mpsc::UnboundedReceiver<(command::Kind, CommandResultSender)>,
        next: &mut u64,
    ) -> anyhow::Result<()> {
        let mut client = self.nodes.client(self.node_index, self.connection);
        self.node_index += 1;
        let (requests, receiver) = mpsc::channel(64);
        let mut replies = timeout(ATTEMPT_TIMEOUT, client.submit(ReceiverStream::new(receiver)))
            .await??
            .into_inner();
        let numbers: Vec<u64> = self.pending.keys().copied().collect();
        for part in numbers.chunks(MESSAGE_MAX) {
            requests.send(self.message(part)).await?;
        }
        loop {
            tokio::select! {
                queued_command = commands.recv() => {
                    let Some(queued_command) = queued_command else { return Ok(()) };
                    let mut fresh = Vec::new();
                    let mut more = Some(queued_command);
                    while let Some(queued_command) = more {
                        self.pending.insert(*next, queued_command);
                        fresh.push(*next);
                        *next += 1;
                        more = if fresh.len() < MESSAGE_MAX { commands.try_recv().ok() } else { None };
                    }
                    requests.send(self.message(&fresh)).await?;
                }
                reply = replies.message() => {
                    let reply = reply?.context("the Submit stream has ended")?;
                    for outcome in reply.outcomes {
                        self.handle_outcome(outcome)?;
                    }
                }
            }
        }
    }

    fn message(&self, numbers: &[u64]) -> SubmitRequest {
        let settled_below = self.pending.keys().next().copied().unwrap_or(0);
        let submissions = numbers.iter().filter_map(|number| {
            let (kind, _) = self.pending.get(number)?;
            Some(Submission {
                shard: self.tenant,
                id: Some(CommandId { sender: self.sender, number: *number }),
                settled_below,
                command: Some(Command { kind: Some(kind.clone()) }),
                trace: None,
            })
        });
        SubmitRequest { submissions: submissions.collect() }
    }

    fn handle_outcome(&mut self, outcome: proto::v1::Outcome) -> anyhow::Result<()> {
        let number = outcome.id.map_or(0, |id| id.number);
        match outcome.result {
            Some(outcome::Result::Accepted(_)) => self.complete(number, Ok(())),
            Some(outcome::Result::Rejection(rejection)) => {
                self.complete(number, Err(format!("{:?}: {}", rejection.code(), rejection.detail)));
            }
            Some(outcome::Result::NotLeader(hint)) => {
                if let Some(node_index) =
                    self.nodes.endpoints.iter().position(|known| *known == hint.endpoint)
                {
                    self.node_index = node_index;
                }
                bail!("the node is not the leader");
            }
            Some(outcome::Result::Unavailable(unavailable)) => {
                bail!("the command's outcome is unknown: {}", unavailable.detail)
            }
            None => {}
        }
        Ok(())
    }

    fn complete(&mut self, number: u64, result: Result<(), String>) {
        if let Some((_, reply_sender)) = self.pending.remove(&number) {
            let _ = reply_sender.send(result);
        }
    }
}

/// Keeps a `Watch` gRPC stream open to the tenant's leader, reconnecting indefinitely, so that the
/// cluster considers this gateway alive.
async fn watch(tenant: u32, incarnation: u64, nodes: NodeGrpcChannels, attached: Arc<AtomicU64>) {
    let mut is_attached = false;
    for node_index in 0..usize::MAX {
        let watched = async {
            let mut client =
                nodes.client(node_index, tenant as usize).max_decoding_message_size(usize::MAX);
            let request = WatchRequest {
                shard: tenant,
                gateway: "load".into(),
                incarnation,
                sip: "127.0.0.1:9".into(),
            };
            let mut orders = timeout(ATTEMPT_TIMEOUT, client.watch(request)).await??.into_inner();
            while let Some(reply) = orders.message().await? {
                use proto::v1::watch_reply::Kind;
                if matches!(reply.kind, Some(Kind::InSync(_)))
                    && !std::mem::replace(&mut is_attached, true)
                {
                    attached.fetch_add(1, Ordering::Relaxed);
                }
                if matches!(reply.kind, Some(Kind::NotLeader(_))) {
                    break;
                }
            }
            anyhow::Ok(())
        };
        let _ = watched.await;
        sleep(PAUSE).await;
    }
}

async fn connect(endpoint: &str) -> anyhow::Result<Channel> {
    Ok(Endpoint::from_shared(format!("http://{endpoint}"))?.tcp_nodelay(true).connect().await?)
}

/// Returns the index in `endpoints` of the shard's leader.
pub(super) async fn leader_of(endpoints: &[String], shard: u32) -> anyhow::Result<usize> {
    let found = async {
        for endpoint in endpoints.iter().cycle() {
            let request = async {
                let mut admin = AdminClient::new(connect(endpoint).await?);
                let list = admin.list_shards(ListShardsRequest {}).await?.into_inner().shards;
                let row = list.into_iter().find(|row| row.id == shard).context("no such shard")?;
                let number: usize = row.leader.trim_start_matches('n').parse()?;
                anyhow::Ok(number - 1)
            };
            if let Ok(Ok(node_index)) = timeout(ATTEMPT_TIMEOUT * 3, request).await {
                return node_index;
            }
            sleep(PAUSE).await;
        }
        0
    };
    timeout(READY_TIMEOUT, found).await.with_context(|| format!("shard {shard} has no leader"))
}

async fn apply(endpoints: &[String], tenants: &[u32]) -> anyhow::Result<()> {
    let mut text = String::new();
    for &tenant in tenants {
        let of = if tenant == 1 { String::new() } else { format!("tenant: t{tenant}\n") };
        if tenant > 1 {
            text += &format!("kind: Tenant\nname: t{tenant}\n---\n");
        }
        text += &format!(
            "kind: Number\nname: \"{}\"\nroute: {{ queue: line }}\n{of}---\n\
             kind: Queue\nname: line\nanswer: on-agent\nring_seconds: 30\n{of}---\n",
            number(tenant)
        );
    }
    let text = text.trim_end_matches("---\n").to_owned();
    let mut last = String::new();
    let applied = async {
        for endpoint in endpoints.iter().cycle() {
            let request = async {
                let mut admin = AdminClient::new(connect(endpoint).await?);
                let files = vec![SourceFile { name: "load.yaml".into(), text: text.clone() }];
                anyhow::Ok(
                    admin
                        .apply(ApplyRequest { files, by: "load".into(), ..ApplyRequest::default() })
                        .await?
                        .into_inner(),
                )
            };
            match request.await {
                Ok(reply) => return reply,
                Err(error) => last = format!("{error:#}"),
            }
            sleep(PAUSE * 10).await;
        }
        unreachable!("the endpoints are cycled forever")
    };
    let reply = timeout(READY_TIMEOUT, applied)
        .await
        .map_err(|_| anyhow::anyhow!("cannot apply the configuration: {last}"))?;
    ensure!(reply.errors.is_empty(), "{:?}", reply.errors.first());
    Ok(())
}
