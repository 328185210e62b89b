//! Binds the SIP, gRPC and HTTP listening sockets at startup.

use std::{io, net::SocketAddr};

use anyhow::Context as _;
use tokio::net::TcpListener;

use crate::{
    sip_listener_probe::ListenerProbeTarget, sip_tls::SipTls, startup_config::GatewayConfig,
    tcp_transport::SipListener, udp_transport,
};

/// Number of attempts to find an ephemeral port that is free for both UDP and TCP.
const PORT_TRIES: usize = 16;

/// The gateway's listening sockets and the TLS configuration of the SIP listeners.
pub(crate) struct ListeningSockets {
    pub(crate) udp: std::net::UdpSocket,
    /// The listeners for SIP over TCP, TLS and WebSocket.
    pub(crate) streams: Vec<SipListener>,
    pub(crate) tls: Option<SipTls>,
    pub(crate) grpc: TcpListener,
    pub(crate) http: Option<TcpListener>,
}

/// The local addresses of the [`ListeningSockets`], with the ports that the system assigned.
pub(crate) struct ListeningAddresses {
    /// The address for SIP over UDP and TCP.
    pub(crate) sip: SocketAddr,
    transports: Vec<(sip::Transport, SocketAddr)>,
    pub(crate) grpc: SocketAddr,
    pub(crate) http: Option<SocketAddr>,
}

impl ListeningSockets {
    /// Binds every configured address and loads the SIP TLS certificate.
    pub(crate) async fn bind(config: &GatewayConfig) -> anyhow::Result<Self> {
        let (udp, tcp) = bind_sip(config.sip).await?;
        let grpc = bind_tcp("gRPC", config.grpc).await?;
        let http = match config.http {
            Some(address) => Some(bind_tcp("HTTP", address).await?),
            None => None,
        };
        let tls = SipTls::load(config)?;
        let streams = bind_stream_listeners(config, tcp).await?;
        for socket in streams.iter().map(|it| (&it.socket).into()).chain([(&udp).into()]) {
            config.sip_dscp.mark(&socket).context("cannot set --sip-dscp")?;
        }
        Ok(Self { udp, streams, tls, grpc, http })
    }

    pub(crate) fn addresses(&self) -> io::Result<ListeningAddresses> {
        let address =
            |listener: &SipListener| Ok((listener.transport, listener.socket.local_addr()?));
        Ok(ListeningAddresses {
            sip: self.udp.local_addr()?,
            transports: self.streams.iter().map(address).collect::<io::Result<_>>()?,
            grpc: self.grpc.local_addr()?,
            http: self.http.as_ref().map(TcpListener::local_addr).transpose()?,
        })
    }
}

impl ListeningAddresses {
    /// Returns the address of a connection-oriented SIP transport.
    pub(crate) fn transport(&self, transport: sip::Transport) -> Option<SocketAddr> {
        self.transports.iter().find(|(other, _)| *other == transport).map(|(_, address)| *address)
    }
}

async fn bind_tcp(protocol: &str, address: SocketAddr) -> anyhow::Result<TcpListener> {
    let bound = TcpListener::bind(address).await;
    bound.with_context(|| format!("cannot listen for {protocol} on {address}"))
}

/// Binds UDP and TCP on the same port.
async fn bind_sip(address: SocketAddr) -> anyhow::Result<(std::net::UdpSocket, TcpListener)> {
    let mut tries = if address.port() == 0 { PORT_TRIES } else { 1 };
    loop {
        tries -= 1;
        let udp = udp_transport::bind(address)
            .with_context(|| format!("cannot listen for SIP over UDP on {address}"))?;
        let both = udp.local_addr()?;
        match TcpListener::bind(both).await {
            Ok(tcp) => return Ok((udp, tcp)),
            Err(error) if tries == 0 => {
                return Err(error)
                    .with_context(|| format!("cannot listen for SIP over TCP on {both}"));
            }
            Err(_) => {}
        }
    }
}

/// Binds the configured TLS and WebSocket listeners and returns them together with the TCP
/// listener.
async fn bind_stream_listeners(
    config: &GatewayConfig,
    tcp: TcpListener,
) -> anyhow::Result<Vec<SipListener>> {
    let wanted = [
        (sip::Transport::Tls, config.tls_listen),
        (sip::Transport::Ws, config.ws_listen),
        (sip::Transport::Wss, config.wss_listen),
    ];
    anyhow::ensure!(
        config.wss_listen.is_none() || config.tls_certificate.is_some(),
        "--wss-listen requires a TLS certificate; set --tls-certificate"
    );
    let mut listeners = vec![SipListener { transport: sip::Transport::Tcp, socket: tcp }];
    for (transport, address) in wanted {
        let Some(address) = address else { continue };
        let socket = bind_tcp(&format!("SIP over {}", transport.via_name()), address).await?;
        listeners.push(SipListener { transport, socket });
    }
    Ok(listeners)
}

/// Returns a health probe target for every SIP listener.
pub(crate) fn probe_targets(
    config: &GatewayConfig,
    bound: &ListeningAddresses,
    tls: Option<&SipTls>,
) -> Vec<ListenerProbeTarget> {
    let all =
        [(sip::Transport::Udp, bound.sip)].into_iter().chain(bound.transports.iter().copied());
    let target = |(transport, address)| ListenerProbeTarget {
        transport,
        address,
        requires_client_certificate: transport == sip::Transport::Tls
            && tls.is_some_and(SipTls::requires_client_certificate),
        origin: config.ws_origins.first().cloned(),
    };
    all.map(target).collect()
}
