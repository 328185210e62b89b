//! Reports the size of the spool to the nodes, for `cordctl gateway list` and `cordctl gateway drain`.

use std::{convert::Infallible, sync::Arc, time::Duration};

use futures::future::join_all;
use mtls::GrpcChannelPool;
use proto::v1::{SpoolReport, shard_client::ShardClient};
use tokio::time::{Instant, sleep, timeout};

use crate::{
    cluster_config::SharedDirectory, cluster_config_sync::known_endpoints,
    monotonic_clock::MonotonicClock, observability::metrics::GatewayMetrics,
};

/// The interval at which the spool is checked for a change of its size.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The interval at which an unchanged size is sent again, because a restarted node has lost it.
const RESEND_INTERVAL: Duration = Duration::from_secs(30);
const REPORT_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Clone)]
pub(crate) struct SpoolReporter {
    pub(crate) gateway: String,
    pub(crate) channels: GrpcChannelPool,
    pub(crate) nodes: Vec<String>,
    pub(crate) directory: SharedDirectory,
    pub(crate) clock: MonotonicClock,
    pub(crate) metrics: Arc<GatewayMetrics>,
}

impl SpoolReporter {
    /// Reports each change of the spool's size.
    pub(crate) async fn run(&self) -> Infallible {
        loop {
            let bytes = self.spool_bytes();
            let is_received = self.send(bytes, 0).await;
            let resend_at = Instant::now() + RESEND_INTERVAL;

            sleep(CHECK_INTERVAL).await;
            while is_received && self.spool_bytes() == bytes && Instant::now() < resend_at {
                sleep(CHECK_INTERVAL).await;
            }
        }
    }

    /// Sends the last report of a stopping gateway.
    pub(super) async fn report_stop(&self, abandoned_recordings: usize) {
        let abandoned_recordings = u32::try_from(abandoned_recordings).unwrap_or(u32::MAX);
        self.send(self.spool_bytes(), abandoned_recordings).await;
    }

    fn spool_bytes(&self) -> u64 {
        self.metrics.recording.spool_bytes.get().cast_unsigned()
    }

    /// Sends a report to every node, so that a gateway's last report survives the restart of a node.
    /// Returns true if any node has received it.
    async fn send(&self, bytes: u64, abandoned_recordings: u32) -> bool {
        let gateway = self.gateway.clone();
        let report =
            SpoolReport { gateway, at_ms: self.clock.now_ms(), bytes, abandoned_recordings };
        let requests =
            known_endpoints(&self.nodes, &self.directory).into_iter().map(|endpoint| {
                let mut node = ShardClient::new(self.channels.channel(&endpoint));
                let report = report.clone();
                async move {
                    matches!(timeout(REPORT_TIMEOUT, node.report_spool(report)).await, Ok(Ok(_)))
                }
            });
        join_all(requests).await.contains(&true)
    }
}
