//! Opens connections to other nodes, and identifies the node behind an incoming connection.

use std::time::Duration;

use mtls::{AccessRole, ClusterTls, ExpectedServerIdentity, GrpcCaller};
use tokio::time::timeout;
use tonic::{
    Request, Status,
    transport::{Channel, Endpoint},
};

/// Time after which a peer that has not accepted a connection is considered unreachable.
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
/// Raft's heartbeats detect a failed node, so these pings only replace a dead connection.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(2);
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(2);

/// Configures the endpoint for a peer without connecting to it.
pub(super) fn endpoint(uri: &str) -> Result<Endpoint, tonic::transport::Error> {
    Ok(Endpoint::from_shared(uri.to_owned())?
        .connect_timeout(CONNECT_TIMEOUT)
        .tcp_nodelay(true)
        .http2_keep_alive_interval(KEEPALIVE_INTERVAL)
        .keep_alive_timeout(KEEPALIVE_TIMEOUT)
        .keep_alive_while_idle(true))
}

/// Connects to a peer and verifies that it is node `to`. The error is a message for the log.
pub(super) async fn connect(
    endpoint: &Endpoint,
    tls: &ClusterTls,
    to: u64,
) -> Result<Channel, String> {
    match timeout(
        CONNECT_TIMEOUT,
        tls.connect(endpoint, ExpectedServerIdentity::Node(format!("n{to}"))),
    )
    .await
    {
        Ok(Ok(channel)) => Ok(channel),
        Ok(Err(error)) => Err(root_cause(&error)),
        Err(_) => Err("connection timed out".into()),
    }
}

/// Returns the message of the innermost error in a chain of sources, such as a certificate problem.
/// tonic's outermost error says only "transport error".
fn root_cause(error: &dyn std::error::Error) -> String {
    let mut cause = error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    cause.to_string()
}

/// Returns the node ID in the gRPC client's certificate, or `None` if the listener does not require
/// certificates.
pub(super) fn certified_node_id<T>(request: &Request<T>) -> Result<Option<u64>, Status> {
    let Some(caller) =
        request.extensions().get::<GrpcCaller>().filter(|caller| caller.auth_required)
    else {
        return Ok(None);
    };
    let node = caller.identity.as_ref().filter(|identity| identity.role == AccessRole::Node);
    let number = node.and_then(|identity| identity.name.strip_prefix('n')?.parse().ok());
    number
        .map(Some)
        .ok_or_else(|| Status::permission_denied("this request requires a node certificate"))
}

/// Rejects a message whose sender differs from the node in the certificate.
pub(super) fn verify_sender(certified: Option<u64>, from: u64) -> Result<(), Status> {
    match certified {
        Some(number) if number != from => {
            let text =
                format!("the sender claims to be n{from}, but its certificate is for n{number}");
            Err(Status::permission_denied(text))
        }
        _ => Ok(()),
    }
}
