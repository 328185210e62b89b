//! Two gateways that speak gRPC to the nodes, and have no SIP or audio.

use std::{
    net::SocketAddr,
    sync::mpsc::{self, Receiver, Sender},
    time::Duration,
};

use anyhow::{Context as _, bail};
use proto::v1::{
    Command, CommandId, DeskQueue, LogInRequest, Order, Submission, SubmitRequest,
    WatchDeskRequest, WatchRequest, command, desk_client::DeskClient, outcome,
    shard_client::ShardClient, watch_reply,
};
use tests::condition_polling::wait_for;
use tokio::{runtime::Runtime, task::JoinHandle, time};
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::{Channel, Endpoint};

pub(super) const GATEWAYS: [&str; 2] = ["fake1", "fake2"];
const SHARD: u32 = 1;
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct FakeGateways {
    runtime: Runtime,
    nodes: Vec<Channel>,
    /// The index of the node that is tried first.
    leader: usize,
    last_command: u64,
    pub(super) incarnations: [u64; 2],
    watches: [Option<JoinHandle<()>>; 2],
    order_sender: Sender<Order>,
    pub(super) orders: Receiver<Order>,
}

impl FakeGateways {
    pub(super) fn attach(nodes: Vec<SocketAddr>) -> anyhow::Result<Self> {
        let runtime = Runtime::new()?;
        let mut channels = Vec::new();
        for address in nodes {
            let _context = runtime.enter();
            channels.push(Endpoint::from_shared(format!("http://{address}"))?.connect_lazy());
        }
        let (order_sender, orders) = mpsc::channel();
        let mut gateways = Self {
            runtime,
            nodes: channels,
            leader: 0,
            last_command: 0,
            incarnations: [0; 2],
            watches: [None, None],
            order_sender,
            orders,
        };
        gateways.restart(0);
        gateways.restart(1);
        Ok(gateways)
    }

    /// Starts a new process of a gateway, so that the calls of the previous one fail over.
    pub(super) fn restart(&mut self, gateway: usize) {
        if let Some(previous) = self.watches[gateway].take() {
            previous.abort();
        }
        self.incarnations[gateway] += 1;
        let request = WatchRequest {
            shard: SHARD,
            gateway: GATEWAYS[gateway].to_owned(),
            incarnation: self.incarnations[gateway],
            sip: format!("127.0.0.1:{}", 9 + gateway),
        };
        let (nodes, orders) = (self.nodes.clone(), self.order_sender.clone());
        self.watches[gateway] = Some(self.runtime.spawn(async move {
            for node in nodes.into_iter().cycle() {
                let _ = watch(node, request.clone(), orders.clone()).await;
                time::sleep(Duration::from_millis(10)).await;
            }
        }));
    }

    /// Repeats a command until the leader has decided it. Returns true if it was accepted.
    pub(super) fn submit(&mut self, kind: command::Kind) -> anyhow::Result<bool> {
        self.last_command += 1;
        let submission = Submission {
            shard: SHARD,
            id: Some(CommandId { sender: 1, number: self.last_command }),
            settled_below: self.last_command,
            command: Some(Command { kind: Some(kind) }),
            trace: None,
        };
        wait_for("the leader decides a command", || {
            let attempt = submit(self.nodes[self.leader].clone(), submission.clone());
            let result =
                self.runtime.block_on(async { time::timeout(ATTEMPT_TIMEOUT, attempt).await });
            let is_accepted = result.ok().and_then(Result::ok);
            if is_accepted.is_none() {
                self.leader = (self.leader + 1) % self.nodes.len();
            }
            is_accepted
        })
    }

    /// Returns the queues as the Supervisor page receives them.
    pub(super) fn live_queues(&self) -> anyhow::Result<Vec<DeskQueue>> {
        let mut desk = DeskClient::new(self.nodes[self.leader].clone());
        self.runtime.block_on(async {
            let login = LogInRequest {
                name: "root".into(),
                password: "root-secret".into(),
                ..LogInRequest::default()
            };
            let session = desk.log_in(login).await?.into_inner();
            let mut request = tonic::Request::new(WatchDeskRequest::default());
            request.metadata_mut().insert(mtls::SESSION_HEADER, session.token.parse()?);
            let mut updates = desk.watch_desk(request).await?.into_inner();
            loop {
                let update = updates.message().await?.context("the live stream has ended")?;
                if !update.queues.is_empty() {
                    return anyhow::Ok(update.queues);
                }
            }
        })
    }
}

/// Holds a gateway's lease and passes its orders on, for as long as the node is the leader.
async fn watch(node: Channel, request: WatchRequest, orders: Sender<Order>) -> anyhow::Result<()> {
    let mut replies = ShardClient::new(node).watch(request).await?.into_inner();
    while let Some(reply) = replies.message().await? {
        if let Some(watch_reply::Kind::Orders(batch)) = reply.kind {
            for order in batch.orders {
                orders.send(order).ok().context("the test has ended")?;
            }
        }
    }
    Ok(())
}

async fn submit(node: Channel, submission: Submission) -> anyhow::Result<bool> {
    let request = SubmitRequest { submissions: vec![submission] };
    // The stream stays open until the reply has arrived.
    let (sender, receiver) = tokio::sync::mpsc::channel(1);
    sender.send(request).await?;
    let requests = ReceiverStream::new(receiver);
    let mut replies = ShardClient::new(node).submit(requests).await?.into_inner();
    let reply = replies.message().await?.context("the stream has ended")?;
    match reply.outcomes.into_iter().next().and_then(|outcome| outcome.result) {
        Some(outcome::Result::Accepted(_)) => Ok(true),
        Some(outcome::Result::Rejection(_)) => Ok(false),
        other => bail!("the command is undecided: {other:?}"),
    }
}
