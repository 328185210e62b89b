//! Reports the size of the spool, its forecast and any lost audio to the nodes.

use std::{convert::Infallible, sync::Arc, time::Duration};

use futures::future::join_all;
use mtls::GrpcChannelPool;
use proto::v1::{DataLoss, SpoolReport, shard_client::ShardClient};
use tokio::time::{Instant, sleep, timeout};

use crate::{
    cluster_config::SharedDirectory,
    cluster_config_sync::known_endpoints,
    monotonic_clock::{ClusterTimeOffset, MonotonicClock},
    observability::metrics::{DroppedAudio, GatewayMetrics},
};

/// The interval at which the spool is checked for a change of its size.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The interval at which an unchanged size is sent again, with a new forecast.
const RESEND_INTERVAL: Duration = Duration::from_secs(5);
const REPORT_TIMEOUT: Duration = Duration::from_secs(1);
/// The interval at which a growing loss is reported. Each report is an entry in the audit log.
const LOSS_INTERVAL: Duration = Duration::from_secs(60);

/// The audio that is not in the recording store when the gateway stops.
pub(super) struct AbandonedAudio {
    pub(super) recordings: usize,
    /// Its start, if any of it is in the spool.
    pub(super) from_ms: Option<u64>,
}

#[derive(Clone)]
pub(crate) struct SpoolReporter {
    pub(crate) gateway: String,
    pub(crate) channels: GrpcChannelPool,
    pub(crate) nodes: Vec<String>,
    pub(crate) directory: SharedDirectory,
    pub(crate) clock: MonotonicClock,
    pub(crate) time_offset: ClusterTimeOffset,
    pub(crate) metrics: Arc<GatewayMetrics>,
}

impl SpoolReporter {
    /// Reports each change of the spool's size.
    pub(crate) async fn run(&self) -> Infallible {
        let mut reported = None;
        let mut loss_due_at = Instant::now();
        loop {
            let bytes = self.spool_bytes();
            let dropped =
                if Instant::now() >= loss_due_at { self.dropped_since(reported) } else { None };
            let is_received =
                self.send(bytes, 0, dropped.into_iter().map(dropped_loss).collect()).await;
            if is_received && dropped.is_some() {
                reported = dropped;
                loss_due_at = Instant::now() + LOSS_INTERVAL;
            }
            let resend_at = Instant::now() + RESEND_INTERVAL;

            sleep(CHECK_INTERVAL).await;
            while is_received && self.spool_bytes() == bytes && Instant::now() < resend_at {
                sleep(CHECK_INTERVAL).await;
            }
        }
    }

    /// Sends the last report of a stopping gateway.
    pub(super) async fn report_stop(&self, abandoned: AbandonedAudio) {
        let recordings = u32::try_from(abandoned.recordings).unwrap_or(u32::MAX);
        let until_ms = self.clock.now_ms().saturating_add_signed(self.time_offset.ms());
        let left_behind = (recordings > 0).then(|| DataLoss {
            what: "recordings (in part, unless a gateway starts with its spool)".to_owned(),
            amount: recordings.into(),
            from_ms: abandoned.from_ms.unwrap_or(until_ms),
            until_ms,
            ..DataLoss::default()
        });
        let losses = self.dropped_since(None).map(dropped_loss).into_iter().chain(left_behind);
        self.send(self.spool_bytes(), recordings, losses.collect()).await;
    }

    /// Returns the current incident if it has grown since it was `reported`, and otherwise ends it.
    fn dropped_since(&self, reported: Option<DroppedAudio>) -> Option<DroppedAudio> {
        let mut dropped = self.metrics.recording.dropped();
        dropped.take_if(|it| Some(*it) == reported);
        *dropped
    }

    fn spool_bytes(&self) -> u64 {
        self.metrics.recording.spool_bytes.get().cast_unsigned()
    }

    /// Sends a report to every node, so that a gateway's last report survives the restart of a node.
    /// Returns true if any node has received it.
    async fn send(&self, bytes: u64, abandoned_recordings: u32, losses: Vec<DataLoss>) -> bool {
        let gateway = self.gateway.clone();
        let left_seconds = self.metrics.recording.spool_left_seconds.get();
        let left_ms = left_seconds.is_finite().then_some((left_seconds * 1_000.0) as u64);
        let report = SpoolReport {
            gateway,
            at_ms: self.clock.now_ms(),
            bytes,
            abandoned_recordings,
            left_ms,
            losses,
        };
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

fn dropped_loss(DroppedAudio { from_ms, until_ms, total_ms }: DroppedAudio) -> DataLoss {
    let what = "seconds of recorded audio".to_owned();
    DataLoss { what, amount: total_ms.div_ceil(1_000), from_ms, until_ms, ..DataLoss::default() }
}
