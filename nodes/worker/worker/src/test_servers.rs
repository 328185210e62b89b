//! HTTP, TLS and proxy servers on loopback for this crate's tests.

use std::{
    net::SocketAddr,
    sync::{Arc, Mutex},
};

use anyhow::Context as _;
use axum::Router;
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
use tempfile::NamedTempFile;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _, copy_bidirectional},
    net::{TcpListener, TcpStream},
};
use tokio_rustls::{
    TlsAcceptor,
    rustls::{ServerConfig, pki_types::PrivatePkcs8KeyDer},
};

use crate::{OutboundHttpConfig, http_transport::HttpTransport};

/// The `Proxy-Authorization` value for the user `me` with the password `p@ss`.
const PROXY_CREDENTIALS: &str = "Basic bWU6cEBzcw==";

pub(crate) fn transport(config: &OutboundHttpConfig) -> Arc<HttpTransport> {
    Arc::new(HttpTransport::new(config).expect("the flags are valid"))
}

pub(crate) fn direct_transport() -> Arc<HttpTransport> {
    transport(&OutboundHttpConfig::default())
}

pub(crate) async fn listen() -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a loopback port is free");
    let address = listener.local_addr().expect("the socket has a local address");
    (listener, address)
}

pub(crate) async fn serve(router: Router) -> SocketAddr {
    let (listener, address) = listen().await;
    tokio::spawn(async move { axum::serve(listener, router).await });
    address
}

/// A TLS terminator in front of another server. A private CA has issued its certificate, which is
/// valid only for `localhost`.
pub(crate) struct TlsServer {
    pub(crate) port: u16,
    pub(crate) ca_file: NamedTempFile,
}

impl TlsServer {
    pub(crate) async fn start(backend: SocketAddr) -> anyhow::Result<Self> {
        let (ca_key, key) = (KeyPair::generate()?, KeyPair::generate()?);
        let mut ca = CertificateParams::default();
        ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        ca.distinguished_name.push(DnType::CommonName, "Test CA");
        let ca_file = NamedTempFile::new()?;
        std::fs::write(&ca_file, ca.self_signed(&ca_key)?.pem())?;
        let certificate = CertificateParams::new(["localhost".to_owned()])?
            .signed_by(&key, &Issuer::new(ca, ca_key))?;
        let key = PrivatePkcs8KeyDer::from(key.serialize_der());
        let config = ServerConfig::builder_with_provider(Arc::new(mtls::crypto_provider()))
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(vec![certificate.der().clone()], key.into())?;
        let (acceptor, (listener, address)) = (TlsAcceptor::from(Arc::new(config)), listen().await);
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let handshake = acceptor.accept(client);
                tokio::spawn(async move {
                    let mut client = handshake.await?;
                    copy_bidirectional(&mut client, &mut TcpStream::connect(backend).await?).await
                });
            }
        });
        Ok(Self { port: address.port(), ca_file })
    }
}

/// An HTTP proxy that requires a password. It treats every host as 127.0.0.1.
pub(crate) struct TestProxy {
    address: SocketAddr,
    requests: Arc<Mutex<Vec<String>>>,
}

impl TestProxy {
    pub(crate) async fn start() -> Self {
        let ((listener, address), requests) = (listen().await, Arc::default());
        let proxy = Self { address, requests: Arc::clone(&requests) };
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(relay(client, Arc::clone(&requests)));
            }
        });
        proxy
    }

    /// Returns the flags for using this proxy and trusting the CA of `server`.
    pub(crate) fn flags(&self, server: &TlsServer) -> OutboundHttpConfig {
        OutboundHttpConfig {
            http_proxy: Some(format!("http://me:p%40ss@{}", self.address)),
            http_no_proxy: Vec::new(),
            http_ca_file: Some(server.ca_file.path().to_owned()),
        }
    }

    /// Removes and returns the method and the target of each connection's first request.
    pub(crate) fn take_requests(&self) -> Vec<String> {
        std::mem::take(&mut self.requests.lock().expect("the proxy has not panicked"))
    }
}

async fn relay(mut client: TcpStream, requests: Arc<Mutex<Vec<String>>>) -> anyhow::Result<()> {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        head.push(client.read_u8().await?.into());
    }
    let (request, _) = head.split_once(" HTTP/").context("the request line is invalid")?;
    requests.lock().expect("the proxy has not panicked").push(request.to_owned());
    if !head.contains(PROXY_CREDENTIALS) {
        return Ok(client.write_all(b"HTTP/1.1 407 Who\r\nContent-Length: 0\r\n\r\n").await?);
    }
    let (_, port) = request.trim_end_matches('/').rsplit_once(':').context("no port is given")?;
    let mut server = TcpStream::connect(("127.0.0.1", port.parse::<u16>()?)).await?;
    if request.starts_with("CONNECT ") {
        client.write_all(b"HTTP/1.0 200 Connection established\r\nVia: test\r\n\r\n").await?;
    } else {
        server.write_all(head.replace(PROXY_CREDENTIALS, "removed").as_bytes()).await?;
    }
    copy_bidirectional(&mut client, &mut server).await?;
    Ok(())
}
