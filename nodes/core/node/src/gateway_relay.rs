//! Relays requests to the gateways that hold a stream open at this node, because nodes never connect
//! to gateways.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use futures::{Stream, StreamExt as _};
use proto::v1::{GatewayCheckRequest, GatewayCheckResponse};
use tokio::sync::{mpsc, oneshot};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

/// Maximum number of gateways connected to one relay.
const GATEWAYS_MAX: usize = 1_024;
/// Maximum number of queued requests per gateway.
const QUEUED_REQUESTS_MAX: usize = 16;

/// A request with an ID, which the gateway repeats in its response.
pub trait RelayedRequest: Send + 'static {
    /// The gateway's answer.
    type Response: Send + 'static;

    /// Gives the request its ID.
    fn with_id(self, id: u64) -> Self;

    /// Returns the ID of the request that a response answers.
    fn id_of(response: &Self::Response) -> u64;
}

impl RelayedRequest for GatewayCheckRequest {
    type Response = GatewayCheckResponse;

    fn with_id(self, id: u64) -> Self {
        Self { id, ..self }
    }

    fn id_of(response: &GatewayCheckResponse) -> u64 {
        response.id
    }
}

/// A request with the channel for its response.
type PendingRequest<R> = (R, oneshot::Sender<<R as RelayedRequest>::Response>);
/// The queue of each connected gateway, by the gateway's ID.
type GatewayQueues<R> = BTreeMap<String, mpsc::Sender<PendingRequest<R>>>;

/// Relays one type of request to the gateways connected to this node. Clones share the state.
#[derive(Clone)]
pub struct GatewayRelay<R: RelayedRequest>(Arc<Mutex<GatewayQueues<R>>>);

impl<R: RelayedRequest> Default for GatewayRelay<R> {
    fn default() -> Self {
        Self(Arc::default())
    }
}

impl<R: RelayedRequest> GatewayRelay<R> {
    /// Registers a gateway until its stream ends or it reconnects. Returns the stream of requests
    /// for it, or fails if too many gateways are connected.
    pub fn register(
        &self,
        gateway: String,
        responses: impl Stream<Item = R::Response> + Send + Unpin + 'static,
    ) -> Result<ReceiverStream<Result<R, Status>>, Status> {
        let (queue, pending) = mpsc::channel(QUEUED_REQUESTS_MAX);
        let (requests, outgoing) = mpsc::channel(QUEUED_REQUESTS_MAX);

        let mut gateways = self.queues();
        gateways.retain(|_, queue| !queue.is_closed());
        if gateways.len() >= GATEWAYS_MAX && !gateways.contains_key(&gateway) {
            return Err(Status::resource_exhausted(format!(
                "this node already relays requests to {GATEWAYS_MAX} gateways; try another node"
            )));
        }
        gateways.insert(gateway, queue);
        drop(gateways);

        tokio::spawn(relay(pending, requests, responses));
        Ok(ReceiverStream::new(outgoing))
    }

    /// Returns the IDs of the registered gateways, each with whether its stream is still open.
    pub fn gateways(&self) -> Vec<(String, bool)> {
        self.queues().iter().map(|(id, queue)| (id.clone(), !queue.is_closed())).collect()
    }

    /// Sends a request to a gateway, and waits without a time limit. Returns `None` if the gateway's
    /// stream has ended.
    pub async fn ask(&self, gateway: &str, request: R) -> Option<R::Response> {
        let queue = self.queues().get(gateway).cloned()?;
        let (answer, response) = oneshot::channel();
        queue.send((request, answer)).await.ok()?;

        // A queue that is still held would keep the stream of a reconnected gateway open.
        drop(queue);
        response.await.ok()
    }

    fn queues(&self) -> MutexGuard<'_, GatewayQueues<R>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Forwards requests to one gateway, and routes each response to its requester.
async fn relay<R: RelayedRequest>(
    mut pending: mpsc::Receiver<PendingRequest<R>>,
    requests: mpsc::Sender<Result<R, Status>>,
    mut responses: impl Stream<Item = R::Response> + Unpin,
) {
    let mut open: BTreeMap<u64, oneshot::Sender<R::Response>> = BTreeMap::new();
    let mut last = 0;
    loop {
        tokio::select! {
            // The channel closes when the gateway reconnects on another stream, which ends this
            // task.
            next = pending.recv() => {
                let Some((request, answer)) = next else { return };
                last += 1;
                // Remove the requests whose requesters have timed out.
                open.retain(|_, answer| !answer.is_closed());
                open.insert(last, answer);
                if requests.try_send(Ok(request.with_id(last))).is_err() {
                    return;
                }
            }
            next = responses.next() => {
                let Some(response) = next else { return };
                if let Some(answer) = open.remove(&R::id_of(&response)) {
                    let _ = answer.send(response);
                }
            }
        }
    }
}
