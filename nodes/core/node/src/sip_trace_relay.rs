//! Relays SIP trace requests to the gateways that hold a stream open at this node. The responses
//! are not stored.

use std::time::Duration;

use futures::{Stream, future::join_all};
use mtls::GrpcChannelPool;
use proto::v1::{GatewaySipTrace, SipTraceReply, SipTraceRequest, query_client::QueryClient};
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use crate::{
    cluster_members::ClusterMembers,
    gateway_relay::{GatewayRelay, RelayedRequest},
    grpc_metadata::{MESSAGE_BYTES_MAX, call_with_timeout},
};

/// Timeout for a gateway's response.
const GATEWAY_TIMEOUT: Duration = Duration::from_secs(1);

/// Timeout for a node to collect the responses of its gateways.
const NODE_TIMEOUT: Duration = Duration::from_secs(2);

/// Collects trace data from every node and its connected gateways, skipping nodes that do not
/// respond.
pub async fn query_all_nodes(
    members: &ClusterMembers,
    channels: &GrpcChannelPool,
    request: SipTraceRequest,
) -> Vec<(String, SipTraceReply)> {
    let pending = members.all().into_iter().map(|(_, member)| {
        let query = QueryClient::new(channels.channel(&member.endpoint));
        let (mut query, request) =
            (query.max_decoding_message_size(MESSAGE_BYTES_MAX), request.clone());
        async move {
            Some((member.id, call_with_timeout(NODE_TIMEOUT, query.recall(request)).await.ok()?))
        }
    });
    join_all(pending).await.into_iter().flatten().collect()
}

/// Relays SIP trace requests to the gateways connected to this node. Clones share the state.
#[derive(Clone, Default)]
pub struct SipTraceRelay(GatewayRelay<SipTraceRequest>);

impl RelayedRequest for SipTraceRequest {
    type Response = GatewaySipTrace;

    fn with_id(self, id: u64) -> Self {
        Self { question: id, ..self }
    }

    fn id_of(response: &GatewaySipTrace) -> u64 {
        response.question
    }
}

impl SipTraceRelay {
    /// Registers a gateway until its stream ends or it reconnects. Returns the stream of requests
    /// for it, or fails if too many gateways are connected.
    pub(crate) fn register(
        &self,
        gateway: String,
        replies: impl Stream<Item = GatewaySipTrace> + Send + Unpin + 'static,
    ) -> Result<ReceiverStream<Result<SipTraceRequest, Status>>, Status> {
        self.0.register(gateway, replies)
    }

    /// Returns each connected gateway's SIP trace of a call.
    pub(crate) async fn query_gateways(&self, request: SipTraceRequest) -> Vec<GatewaySipTrace> {
        let pending = self.0.gateways().into_iter().map(|(gateway, _)| (gateway, request.clone()));
        join_all(pending.map(|(gateway, request)| async move {
            let response = timeout(GATEWAY_TIMEOUT, self.0.ask(&gateway, request)).await;
            let no_response = || GatewaySipTrace {
                gateway,
                fault: "the gateway did not respond".to_owned(),
                ..GatewaySipTrace::default()
            };
            response.ok().flatten().unwrap_or_else(no_response)
        }))
        .await
    }
}

#[cfg(test)]
mod tests {
    use futures::StreamExt as _;
    use tokio::sync::mpsc;

    use super::*;

    #[tokio::test]
    async fn responses_reach_their_requesters_and_timeouts_are_reported() {
        let trace_relay = SipTraceRelay::default();
        let (responses, response) = mpsc::channel(4);
        let mut requests = trace_relay
            .register("g1".into(), ReceiverStream::new(response))
            .expect("the stream limit is not reached");
        let (_silent_gateway, nothing) = mpsc::channel(1);
        let _unread = trace_relay
            .register("g2".into(), ReceiverStream::new(nothing))
            .expect("the stream limit is not reached");
        tokio::spawn(async move {
            while let Some(Ok(pending)) = requests.next().await {
                let answer = GatewaySipTrace {
                    question: pending.question,
                    since_ms: pending.call,
                    ..GatewaySipTrace::default()
                };
                responses.send(answer).await.expect("the relay accepts the response");
            }
        });
        let ask = |call| {
            trace_relay.query_gateways(SipTraceRequest { call, ..SipTraceRequest::default() })
        };
        let (first, second) = tokio::join!(ask(7), ask(8));
        assert_eq!((first[0].since_ms, second[0].since_ms), (7, 8));
        assert_eq!(
            (first[1].gateway.as_str(), first[1].fault.as_str()),
            ("g2", "the gateway did not respond")
        );
    }
}
