//! Finds the addresses of a PostgreSQL server, and opens sockets to them.

use std::{
    io,
    net::SocketAddr,
    path::{Path, PathBuf},
};

use socket2::{SockRef, TcpKeepalive};
use tokio::net::{TcpStream, UnixStream, lookup_host};
use tokio_util::either::Either;

use crate::database_url::{Server, TcpSettings};

/// A TCP or Unix socket.
pub(super) type Socket = Either<TcpStream, UnixStream>;

#[derive(Clone)]
pub(super) enum Address {
    Tcp(SocketAddr, TcpSettings),
    Unix(PathBuf),
}

impl Address {
    /// Returns all addresses of a server. One name can stand for a primary and its standbys.
    pub(super) async fn resolve(server: &Server, tcp: TcpSettings) -> io::Result<Vec<Self>> {
        let Server { host, port, .. } = server;
        if server.is_unix_socket() {
            // A name in Linux's abstract namespace starts with a NUL byte.
            let folder = host.strip_prefix('@').map_or(host.clone(), |name| format!("\0{name}"));
            return Ok(vec![Self::Unix(Path::new(&folder).join(format!(".s.PGSQL.{port}")))]);
        }
        if let Some(address) = server.address {
            return Ok(vec![Self::Tcp(SocketAddr::new(address, *port), tcp)]);
        }

        let addresses = lookup_host((host.as_str(), *port)).await?;
        Ok(addresses.map(|address| Self::Tcp(address, tcp)).collect())
    }

    pub(super) async fn connect(&self) -> io::Result<Socket> {
        match self {
            Self::Unix(path) => Ok(Either::Right(UnixStream::connect(path).await?)),
            Self::Tcp(address, settings) => {
                let socket = TcpStream::connect(*address).await?;
                configure(&socket, settings)?;
                Ok(Either::Left(socket))
            }
        }
    }
}

fn configure(socket: &TcpStream, settings: &TcpSettings) -> io::Result<()> {
    socket.set_nodelay(true)?;
    if settings.user_timeout.is_some() {
        SockRef::from(socket).set_tcp_user_timeout(settings.user_timeout)?;
    }
    if !settings.uses_keepalives {
        return Ok(());
    }

    let mut keepalive = TcpKeepalive::new();
    if let Some(idle) = settings.keepalive_idle {
        keepalive = keepalive.with_time(idle);
    }
    if let Some(interval) = settings.keepalive_interval {
        keepalive = keepalive.with_interval(interval);
    }
    if let Some(count) = settings.keepalive_count {
        keepalive = keepalive.with_retries(count);
    }
    SockRef::from(socket).set_tcp_keepalive(&keepalive)
}
