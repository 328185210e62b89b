//! Checks that the gateway has sockets left, and that it is not the only one without the nodes.

use std::{
    net::{IpAddr, SocketAddr},
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use futures::{StreamExt as _, stream::FuturesUnordered};
use proto::v1::GatewayFault;
use sip::{StartLine, Transport};
use tokio::{
    net::UdpSocket,
    time::{sleep, timeout},
};

use crate::{
    own_faults::PEER_CHECK_URI, readiness::GatewayStatus, shard_connector::has_any_leader,
    sip_listener_probe::options_request,
};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How long a lack of sockets counts, so that a full gateway does not flap with each call that ends.
const SOCKETS_HOLD_TIME: Duration = Duration::from_secs(5);

/// Runs until the gateway stops. `sip_ip` is the address on which it listens for SIP.
pub(crate) async fn run(status: Arc<GatewayStatus>, sip_ip: IpAddr) {
    tokio::join!(check_sockets(&status), check_nodes(&status, sip_ip));
}

async fn check_sockets(status: &GatewayStatus) {
    loop {
        let cause = status.media.check_headroom().err().map(|error| error.to_string());
        let pause = if cause.is_some() { SOCKETS_HOLD_TIME } else { CHECK_INTERVAL };
        status.metrics.faults.set(GatewayFault::Sockets, cause);
        sleep(pause).await;
    }
}

async fn check_nodes(status: &GatewayStatus, sip_ip: IpAddr) {
    let mut was_behind = false;
    loop {
        sleep(CHECK_INTERVAL).await;
        let is_behind =
            !has_any_leader(&status.shards) && has_peer_with_nodes(status, sip_ip).await;

        // After an election, one gateway finds the leader a moment before the others.
        let is_cut_off = std::mem::replace(&mut was_behind, is_behind) && is_behind;
        if !status.metrics.faults.is_cut_off.swap(is_cut_off, Ordering::Relaxed) && is_cut_off {
            tracing::error!(
                "refusing new calls, because only other gateways reach the nodes; check the network"
            );
        }
    }
}

async fn has_peer_with_nodes(status: &GatewayStatus, sip_ip: IpAddr) -> bool {
    let gateways =
        status.shards.load().values().find_map(|shard| shard.gateways()).unwrap_or_default();
    let addresses = gateways.iter().filter_map(|address| address.parse().ok());
    let answers: FuturesUnordered<_> = addresses.map(|peer| ask_peer(sip_ip, peer)).collect();
    let any = answers.any(|status| std::future::ready(status == Some(200)));
    timeout(CHECK_INTERVAL, any).await.unwrap_or(false)
}

/// Returns the SIP status with which a gateway answers. This gateway answers itself with 503.
async fn ask_peer(sip_ip: IpAddr, peer: SocketAddr) -> Option<u16> {
    let socket = UdpSocket::bind((sip_ip, 0)).await.ok()?;
    socket.connect(peer).await.ok()?;
    let request = options_request(Transport::Udp, socket.local_addr().ok()?, PEER_CHECK_URI, 0);
    socket.send(request.as_bytes()).await.ok()?;

    let mut response = [0; 1_024];
    let length = socket.recv(&mut response).await.ok()?;
    StartLine::read(&response[..length]).status()
}
