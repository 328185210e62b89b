//! Integration tests of a whole gateway, with a mock cluster on one side and literal SIP messages
//! on the other. The tests wait for conditions with a timeout instead of sleeping.

#![allow(clippy::unwrap_used, unreachable_pub)]

mod advertised_addresses;
mod agent_phones;
mod basic_calls;
mod call_recording;
mod campaign_calls;
mod cancel_reasons;
mod config_sync;
mod egress_policy;
mod failover;
mod leader_failures;
mod leg_records;
mod lost_phone_connections;
mod mock_cluster;
mod monitoring_and_lifecycle;
mod overload_protection;
mod rfc4475_torture;
mod shared_chunk_objects;
mod sip_transports;
mod speech_recognition;
mod stray_requests_over_tcp;
mod test_sip_peer;
mod trunk_calls;
mod voice_bots;

use std::time::Duration;

use gateway::{Gateway, GatewayConfig};
use mock_cluster::MockCluster;

/// Timeout that is long enough for any step on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Where the mock nodes and the gateway's own servers listen. The egress policy blocks their ports
/// for UDP too, so on the phones' address a phone could be given a blocked RTP port by chance.
const INTERNAL_ADDRESS: &str = "127.0.0.3:0";

/// Polls `condition` until it returns a value, and panics on timeout.
async fn wait_until<T>(what: &str, mut condition: impl FnMut() -> Option<T>) -> T {
    let waited = tokio::time::timeout(TIMEOUT, async {
        loop {
            if let Some(value) = condition() {
                return value;
            }
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    });
    waited.await.unwrap_or_else(|_| panic!("timed out waiting for {what}"))
}

fn config(cluster: &MockCluster) -> GatewayConfig {
    let mut config = GatewayConfig::new("g1", "127.0.0.1:0".parse().unwrap(), cluster.endpoints());
    config.grpc = INTERNAL_ADDRESS.parse().unwrap();
    config.http = Some(INTERNAL_ADDRESS.parse().unwrap());
    // A busy machine must not look like an overloaded gateway.
    config.limits.admission.delay_us_max = TIMEOUT.as_micros().try_into().unwrap();
    config.drain_ms = 100;
    config.setup_wait_ms = 10_000;
    config.lanes = 0;
    // Avoid the default RTP ports, which other processes on this machine may use.
    (config.rtp_first, config.rtp_last) = (20_000, 29_999);
    config
}

/// Starts a gateway and waits until it is ready.
async fn ready_gateway(config: GatewayConfig) -> Gateway {
    let gateway = Gateway::start(config).await.unwrap();
    let ready = async {
        while !gateway.is_ready() {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    };
    // Loading the largest configuration takes seconds of CPU time.
    tokio::time::timeout(TIMEOUT * 6, ready).await.expect("the gateway becomes ready");
    gateway
}

async fn gateway(cluster: &MockCluster) -> Gateway {
    ready_gateway(config(cluster)).await
}
