//! Compares the node's clock with those of the other nodes, and steers it to the agreed time.

pub mod clock_agreement;

use std::time::Duration;

use futures::future::join_all;
use mtls::GrpcChannelPool;
use proto::v1::{DescribeRequest, query_client::QueryClient};
use tokio::time::{Instant, sleep};

use crate::{
    cluster_members::ClusterMembers,
    grpc_metadata::call_with_timeout,
    monotonic_clock::{self, SLEW_US_MAX, TOLERANCE_US, difference_us, now_us},
    node_vitals::NodeVitals,
    poll_timer::next_poll,
};
use clock_agreement::{PeerClock, judge};

/// How often the node looks at its own system clock, and compares clocks while any are in doubt.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How often clocks that agree are compared.
const COMPARE_INTERVAL: Duration = Duration::from_secs(10);
/// How often the first comparison is attempted, for which a new leader waits.
const FIRST_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// The longest round trip of a usable reading, which limits its error.
const ROUND_TRIP_MAX: Duration = Duration::from_millis(500);

/// The background task that keeps a node's time right.
pub(crate) struct ClockMonitor {
    pub(crate) own_node: u64,
    pub(crate) members: ClusterMembers,
    pub(crate) channels: GrpcChannelPool,
    pub(crate) vitals: NodeVitals,
}

impl ClockMonitor {
    /// Watches the clocks until the node stops.
    pub(crate) async fn run(self) {
        let mut compared_at = Instant::now();
        let mut was_off = false;
        loop {
            match self.vitals.is_clock_checked() {
                true => next_poll(POLL_INTERVAL).await,
                false => sleep(FIRST_CHECK_INTERVAL).await,
            }

            // An idle cluster should be quiet, so a clock that behaves is rarely compared.
            let clock = self.vitals.clock();
            let is_trusted = clock.is_confirmed && !clock.is_wrong && !self.is_system_clock_off();
            if !is_trusted || compared_at.elapsed() >= COMPARE_INTERVAL {
                self.compare().await;
                compared_at = Instant::now();
            }

            let is_off = self.is_system_clock_off();
            if is_off && !was_off {
                tracing::warn!(
                    offset_seconds = self.system_offset_us() / 1_000_000,
                    "the system clock differs from the cluster's time, so this node does not use it; \
                     check NTP on this machine"
                );
            } else if was_off && !is_off {
                tracing::info!("the system clock agrees with the cluster's time again");
            }
            was_off = is_off;
        }
    }

    /// Asks the other nodes for their clocks, and corrects this node's time.
    pub(crate) async fn compare(&self) {
        let mut peers = self.members.all();
        peers.retain(|(number, _)| *number != self.own_node);
        let answers = join_all(peers.iter().map(|(_, peer)| self.read_peer(&peer.endpoint))).await;
        let is_informed = peers.is_empty() || answers.iter().any(Result::is_ok);
        let clocks: Vec<_> = answers.into_iter().flatten().flatten().collect();

        let was_confirmed = self.vitals.clock().is_confirmed;
        let verdict = judge(self.system_offset_us(), was_confirmed, &clocks);

        // Before the first check, no leader has used the time, so there is nothing to keep steady.
        let is_first = is_informed && !self.vitals.is_clock_checked();
        let slew_us_max = if is_first { TOLERANCE_US } else { SLEW_US_MAX };
        if verdict.correction_us.unsigned_abs() > slew_us_max {
            let by_seconds = verdict.correction_us / 1_000_000;
            tracing::warn!(by_seconds, "setting this node's time to that of the other nodes");
        }
        monotonic_clock::steer(verdict.correction_us, slew_us_max);

        if is_informed || self.vitals.is_clock_checked() {
            self.vitals.set_clock_verdict(verdict.is_confirmed, verdict.is_wrong);
        }
    }

    /// Returns a peer's clocks, `None` if its release does not report them, or an error if it has
    /// not answered in time.
    async fn read_peer(&self, endpoint: &str) -> Result<Option<PeerClock>, ()> {
        let mut peer = QueryClient::new(self.channels.channel(endpoint))
            .max_decoding_message_size(crate::grpc_metadata::MESSAGE_BYTES_MAX);
        let request = DescribeRequest { clock_only: true, ..DescribeRequest::default() };
        let asked_at = Instant::now();
        let answer =
            call_with_timeout(ROUND_TRIP_MAX, peer.describe(request)).await.map_err(drop)?;

        // A process that was paused finds old answers waiting, before it notices their timeouts.
        let round_trip = asked_at.elapsed();
        if round_trip > ROUND_TRIP_MAX {
            return Err(());
        }

        let read_at_us = now_us().saturating_sub(round_trip.as_micros() as u64 / 2);
        Ok(answer.clock.map(|clock| PeerClock {
            system_us: difference_us(clock.system_us, read_at_us),
            node_us: difference_us(clock.node_us, read_at_us),
            is_confirmed: clock.is_confirmed,
        }))
    }

    fn system_offset_us(&self) -> i64 {
        let clock = self.vitals.clock();
        difference_us(clock.system_us, clock.node_us)
    }

    fn is_system_clock_off(&self) -> bool {
        self.system_offset_us().unsigned_abs() > TOLERANCE_US
    }
}
