//! Settings for the gateway's gRPC connections to nodes: a generous connect timeout and fast
//! detection of dead nodes.

use std::time::Duration;

use mtls::{ClusterTls, ExpectedServerIdentity, GrpcChannelPool};

/// The timeout for connecting to a node, including DNS, TCP and TLS. It is longer than a request's
/// timeout. A slow connection attempt can therefore still complete for later requests, after the
/// first request has moved on to another node.
const CONNECT_MS_MAX: u64 = 2_000;
const PING_INTERVAL_MS: u64 = 400;
/// A session notices a silent leader by itself, so these pings only replace dead connections.
const SHARD_PING_INTERVAL_MS: u64 = 1_000;
const PING_TIMEOUT_MS: u64 = 800;
const STREAM_WINDOW_BYTES: u32 = 1 << 20;

/// Maximum size of a gRPC message from a node. One message may hold the desired state of all of a
/// tenant's call legs, or the whole cluster configuration.
pub(crate) const MESSAGE_BYTES_MAX: usize = 64 << 20;

/// Creates a pool of gRPC channels to the cluster's nodes. All tenants that use the pool share one
/// connection per node, so the number of connections and keepalive pings does not grow with the
/// number of tenants.
pub(crate) fn node_channels(tls: ClusterTls) -> GrpcChannelPool {
    channels::<PING_INTERVAL_MS>(tls)
}

/// Creates a pool like [`node_channels`] for the sessions with shard leaders.
pub(crate) fn shard_channels(tls: ClusterTls) -> GrpcChannelPool {
    channels::<SHARD_PING_INTERVAL_MS>(tls)
}

fn channels<const INTERVAL_MS: u64>(tls: ClusterTls) -> GrpcChannelPool {
    GrpcChannelPool::new(tls, ExpectedServerIdentity::AnyNode, |endpoint| {
        endpoint
            .connect_timeout(Duration::from_millis(CONNECT_MS_MAX))
            .tcp_nodelay(true)
            .http2_keep_alive_interval(Duration::from_millis(INTERVAL_MS))
            .keep_alive_timeout(Duration::from_millis(PING_TIMEOUT_MS))
            .keep_alive_while_idle(true)
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(STREAM_WINDOW_BYTES * 4)
    })
}
