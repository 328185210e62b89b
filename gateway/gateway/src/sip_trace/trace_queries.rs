//! Lets the cluster fetch the SIP trace of a call from this gateway. The gateway keeps a gRPC
//! stream open to one node and answers the queries that arrive on that stream.

use std::{sync::Arc, time::Duration};

use mtls::GrpcChannelPool;
use proto::v1::{GatewaySipTrace, shard_client::ShardClient};
use tokio::{sync::mpsc, time::sleep};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use super::SipTraceBuffer;
use crate::{
    cluster_config::SharedDirectory, cluster_config_sync::known_endpoints,
    shard_messages::GatewayIdentity,
};

/// Delay before retrying after the gRPC stream for call trace queries has failed on every node. The
/// stream always fails on nodes whose release is too old to support it.
const RETRY_DELAY: Duration = Duration::from_secs(2);
/// Maximum number of call trace responses that wait to be sent to the node.
const RESPONSES_MAX: usize = 4;

/// Answers the cluster's queries for the SIP trace of a call, and never returns. A gRPC stream to
/// any one node is enough, because the node that receives a user's query forwards it to all other
/// nodes.
pub(crate) async fn serve_trace_queries(
    identity: GatewayIdentity,
    channels: GrpcChannelPool,
    nodes: Vec<String>,
    sip_trace: Arc<SipTraceBuffer>,
    directory: SharedDirectory,
) {
    loop {
        for endpoint in known_endpoints(&nodes, &directory) {
            if let Err(status) =
                serve_via_node(&identity, &channels, &endpoint, &sip_trace, &directory).await
            {
                tracing::debug!(endpoint, %status, "cannot serve call trace requests through this node");
            }
        }
        sleep(RETRY_DELAY).await;
    }
}

async fn serve_via_node(
    identity: &GatewayIdentity,
    channels: &GrpcChannelPool,
    endpoint: &str,
    sip_trace: &Arc<SipTraceBuffer>,
    directory: &SharedDirectory,
) -> Result<(), Status> {
    let with_identity = |found: GatewaySipTrace| GatewaySipTrace {
        gateway: identity.gateway.clone(),
        sip: identity.sip.clone(),
        version: telemetry::release().to_owned(),
        ..found
    };
    let (responses, outgoing) = mpsc::channel(RESPONSES_MAX);
    // The first message on the stream only identifies this gateway to the node.
    let _ = responses.try_send(with_identity(GatewaySipTrace::default()));
    let mut queries = ShardClient::new(channels.channel(endpoint))
        .recall(ReceiverStream::new(outgoing))
        .await?
        .into_inner();
    while let Some(query) = queries.message().await? {
        let Some(keys) = directory.load().as_ref().map(|view| view.keys) else { continue };
        let sip_trace = Arc::clone(sip_trace);
        let query_id = query.question;
        let found = tokio::task::spawn_blocking(move || match &query.calls[..] {
            [] => sip_trace.call_trace(query.call, &keys, query.masked),
            calls => sip_trace.spans(calls, &keys),
        });
        let found = found.await.map_err(|error| Status::internal(error.to_string()))?;
        if responses
            .send(GatewaySipTrace { question: query_id, ..with_identity(found) })
            .await
            .is_err()
        {
            break;
        }
    }
    Ok(())
}
