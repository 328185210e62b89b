//! Sends the list of calls that were refused at this gateway to two nodes, and writes a summary to the
//! process log. The summary gives only reasons and trunk names, never phone numbers or source
//! addresses.

use std::{sync::Arc, time::Duration};

use mtls::GrpcChannelPool;
use proto::v1::{GatewayRefusals, shard_client::ShardClient};
use tokio::time::{sleep, timeout};

use super::RefusedCallLog;
use crate::{
    cluster_config::SharedDirectory,
    cluster_config_sync::known_endpoints,
    monotonic_clock::{ClusterTimeOffset, MonotonicClock},
};

/// Minimum interval between reports. The first refusal after a quiet period is reported at once.
const REPORT_INTERVAL: Duration = Duration::from_secs(5);
/// Interval at which an unchanged list of refused calls is sent again, because a restarted node has
/// lost it.
const RESEND_INTERVAL: Duration = Duration::from_secs(60);
/// Timeout of a report to one node.
const REPORT_TIMEOUT: Duration = Duration::from_secs(2);
/// Number of nodes that receive each report, so that the list survives the loss of a machine that
/// runs both this gateway and a node.
const COPIES: usize = 2;

/// Keeps sending this gateway's list of refused calls, and never returns. It does not matter which
/// nodes receive the list, because a query collects the lists from all nodes.
pub(crate) async fn report_refused_calls(
    (gateway, incarnation): (String, u64),
    (nodes, channels): (Vec<String>, GrpcChannelPool),
    refused: Arc<RefusedCallLog>,
    directory: SharedDirectory,
    clock: MonotonicClock,
    time_offset: ClusterTimeOffset,
) {
    loop {
        // Wait until a call is refused or `RESEND_INTERVAL` has passed.
        let _ = timeout(RESEND_INTERVAL, refused.changed.notified()).await;
        for ((trunk, reason), times) in refused.take_unlogged() {
            let trunk = if trunk.is_empty() { "none" } else { &trunk };
            tracing::info!(
                trunk,
                reason,
                times,
                "calls were refused; run `cordctl call list --refused` for details"
            );
        }

        let mut at_ms = clock.now_ms();
        let mut refused = refused.entries(at_ms);
        let times = refused.iter_mut().flat_map(|row| [&mut row.first_ms, &mut row.last_ms]);
        for time_ms in times.chain([&mut at_ms]) {
            *time_ms = time_ms.saturating_add_signed(time_offset.ms());
        }
        if !refused.is_empty() {
            let report = GatewayRefusals { gateway: gateway.clone(), at_ms, refused, incarnation };
            send(&report, &report_endpoints(&nodes, &directory), &channels).await;
        }
        sleep(REPORT_INTERVAL).await;
    }
}

/// Returns the nodes' own addresses before those in `--nodes`, which may be other names of the same
/// nodes or of a load balancer.
fn report_endpoints(nodes: &[String], directory: &SharedDirectory) -> Vec<String> {
    let mut endpoints = known_endpoints(nodes, directory);
    if let Some(view) = directory.load().as_ref() {
        endpoints.sort_by_key(|endpoint| !view.endpoints.contains(endpoint));
    }
    endpoints
}

/// Sends a report to the first `COPIES` nodes that accept it.
async fn send(report: &GatewayRefusals, endpoints: &[String], channels: &GrpcChannelPool) {
    let mut copies = 0;
    for endpoint in endpoints {
        let mut node = ShardClient::new(channels.channel(endpoint));
        let reply = timeout(REPORT_TIMEOUT, node.note_refusals(report.clone())).await;
        copies += usize::from(matches!(reply, Ok(Ok(_))));
        if copies == COPIES {
            return;
        }
    }
}
