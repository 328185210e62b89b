//! Opens a TCP or TLS connection to a SIP server, for calls and for `cordctl doctor`.

use std::{io, net::SocketAddr, time::Duration};

use tokio::{net::TcpStream, time::timeout};
use tokio_rustls::client::TlsStream;

use crate::{sip_tls::SipTls, startup_config::GatewayLimits};

/// Why a connection could not be opened.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConnectError {
    #[error("cannot connect: {0}")]
    Tcp(io::Error),
    #[error("the TLS handshake failed for {names}: {error}")]
    Tls { names: String, error: io::Error },
}

/// Opens a TCP connection.
pub(crate) async fn connect_tcp(
    remote: SocketAddr,
    limits: &GatewayLimits,
) -> Result<TcpStream, ConnectError> {
    let stream = within(limits.connect_ms_max, TcpStream::connect(remote)).await;
    let stream = stream.map_err(ConnectError::Tcp)?;
    let _ = stream.set_nodelay(true);
    Ok(stream)
}

/// Opens a TLS connection to a server whose certificate matches one of `names`. Each name gets a
/// handshake of its own, because a server may choose its certificate by the name that is asked for.
pub(crate) async fn connect_tls(
    tls: &SipTls,
    remote: SocketAddr,
    names: &[String],
    limits: &GatewayLimits,
) -> Result<TlsStream<TcpStream>, ConnectError> {
    let mut error = io::Error::other("the server has no name");
    for name in names {
        let stream = connect_tcp(remote, limits).await?;
        match within(limits.handshake_ms_max, tls.connect(stream, name)).await {
            Ok(stream) => return Ok(stream),
            Err(failure) => error = failure,
        }
        if error.kind() == io::ErrorKind::TimedOut {
            break;
        }
    }
    Err(ConnectError::Tls { names: names.join(", "), error })
}

async fn within<T>(limit_ms: u64, step: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    let result = timeout(Duration::from_millis(limit_ms), step).await;
    result.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
}
