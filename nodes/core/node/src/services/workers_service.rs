//! The `Workers` gRPC service, which attaches separate workers to the task dispatcher and tells them
//! the addresses of all nodes.

use std::{pin::Pin, time::Duration};

use futures::{Stream, StreamExt as _};
use mtls::GrpcCaller;
use proto::v1::{
    ClusterNodes, NodeMessage, WorkerMessage, node_message, worker_message, workers_server::Workers,
};
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

use crate::{
    cluster_members::ClusterMembers,
    ping_pace::PingPace,
    poll_timer::next_poll,
    task_dispatcher::{TaskDispatcher, WorkerStreamHandle},
};

/// Timeout for the `WorkerHello` message with which a worker must begin its stream.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);
/// Interval between checks for changes to the cluster's membership.
const MEMBERSHIP_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum length of a worker's ID in logs, in characters.
const ID_CHARS_MAX: usize = 128;
/// Number of consecutive membership checks after which a worker is told that its database is
/// refused. The delay gives a worker that is being replaced time to disconnect.
const REFUSAL_CHECKS: u32 = 3;

/// The implementation of the `Workers` gRPC service.
#[derive(Clone)]
pub(crate) struct WorkersService {
    /// This node's ID.
    pub(crate) node_id: String,
    pub(crate) members: ClusterMembers,
    pub(crate) dispatcher: TaskDispatcher,
}

#[async_macros::grpc_service]
impl Workers for WorkersService {
    type WorkStream = Pin<Box<dyn Stream<Item = Result<NodeMessage, Status>> + Send>>;

    async fn work(
        &self,
        request: Request<Streaming<WorkerMessage>>,
    ) -> Result<Response<Self::WorkStream>, Status> {
        // Workers may share a certificate, so its name need not equal the worker's ID. Log both.
        let caller = request.extensions().get::<GrpcCaller>();
        let certificate = caller.and_then(|caller| Some(caller.identity.as_ref()?.name.clone()));
        let pings = PingPace::of(&request);
        let mut incoming = request.into_inner();
        let first = timeout(HELLO_TIMEOUT, incoming.message()).await.unwrap_or(Ok(None))?;
        let Some(worker_message::Kind::Hello(hello)) = first.and_then(|first| first.kind) else {
            return Err(Status::invalid_argument("a worker's first message must be `hello`"));
        };
        let (stream, outgoing) = self.dispatcher.attach(&hello).ok_or_else(|| {
            Status::unavailable("this node is shutting down or has too many workers")
        })?;
        stream.set_pings(pings);
        let worker: String = hello.id.chars().take(ID_CHARS_MAX).collect();
        let (service, priority) = (self.clone(), hello.priority());
        tokio::spawn(async move {
            tracing::info!(worker, certificate, ?priority, "a worker connected");
            service.serve(stream, incoming).await;
            tracing::info!(worker, ?priority, "a worker disconnected");
        });
        Ok(Response::new(Box::pin(ReceiverStream::new(outgoing).map(Ok))))
    }
}

impl WorkersService {
    /// Passes the worker's messages to the dispatcher until either side ends the stream.
    async fn serve(&self, stream: WorkerStreamHandle, mut incoming: Streaming<WorkerMessage>) {
        let mut announced = None;
        self.announce_nodes(&stream, &mut announced);
        let mut refusals = 0;
        let mut check = Box::pin(next_poll(MEMBERSHIP_INTERVAL));
        while stream.is_attached() {
            tokio::select! {
                message = incoming.message() => match message {
                    Ok(Some(message)) => stream.receive(message),
                    Ok(None) | Err(_) => return,
                },
                () = &mut check => {
                    check.set(next_poll(MEMBERSHIP_INTERVAL));
                    self.announce_nodes(&stream, &mut announced);
                    refusals = announce_refusal(&stream, refusals);
                }
            }
        }
    }

    /// Sends the worker the cluster's list of nodes and what the other workers can use, unless both
    /// are unchanged since they were last sent.
    fn announce_nodes(&self, stream: &WorkerStreamHandle, announced: &mut Option<ClusterNodes>) {
        let nodes = stream.with_working_dependencies(ClusterNodes {
            sender: self.node_id.clone(),
            endpoints: self.members.endpoints(),
            ..ClusterNodes::default()
        });
        if announced.as_ref() != Some(&nodes)
            && stream.send(node_message::Kind::Nodes(nodes.clone()))
        {
            *announced = Some(nodes);
        }
    }
}

/// Tells the worker if the cluster does not use its database. `earlier` is the number of consecutive
/// checks that found this, and the result includes the current check.
fn announce_refusal(stream: &WorkerStreamHandle, earlier: u32) -> u32 {
    let Some(refusal) = stream.database_refusal() else { return 0 };
    if earlier == REFUSAL_CHECKS || earlier > REFUSAL_CHECKS && refusal.must_exit {
        stream.send(node_message::Kind::DatabaseRefusal(refusal));
    }
    earlier.saturating_add(1)
}
