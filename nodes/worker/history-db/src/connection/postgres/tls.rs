//! TLS for PostgreSQL. The files are read for each connection, so they can be renewed.

mod certificate_files;
mod verifier;
mod x509;

use std::{
    io,
    net::Ipv4Addr,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use futures::future::BoxFuture;
use ring::digest;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_postgres::tls::{ChannelBinding, TlsConnect};
use tokio_rustls::{
    TlsConnector,
    rustls::{
        self, ClientConfig,
        pki_types::ServerName,
        sign::SingleCertAndKey,
        version::{TLS12, TLS13},
    },
};
use x509_cert::{Certificate, der::Decode as _};

use super::socket::Socket;
use crate::{
    Error,
    database_url::{SslMode, TlsSettings},
};
pub(super) use certificate_files::CertificateFiles;
use verifier::Verifier;

/// The settings for one TLS handshake.
#[derive(Clone)]
pub(super) struct TlsHandshake {
    connector: TlsConnector,
    server_name: ServerName<'static>,
}

pub(super) struct TlsSocket(tokio_rustls::client::TlsStream<Socket>);

impl TlsHandshake {
    pub(super) fn new(settings: &TlsSettings, host: &str) -> Result<Self, Error> {
        let files = CertificateFiles::read(settings)?;
        #[expect(deprecated, reason = "`ring` builds without cmake")]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let verifier = Verifier {
            trusted: files.trusted,
            host: (settings.mode == SslMode::VerifyFull).then(|| host.to_owned()),
            algorithms: provider.signature_verification_algorithms,
        };

        let versions =
            [settings.allows_tls13.then_some(&TLS13), settings.allows_tls12.then_some(&TLS12)];
        let versions: Vec<_> = versions.into_iter().flatten().collect();
        let builder = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&versions)
            .map_err(|error| Error::Misconfigured(error.to_string()))?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier));
        let mut config = match files.client {
            Some(key) => builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(key))),
            None => builder.with_no_client_auth(),
        };
        config.enable_sni = settings.sends_server_name;
        if settings.is_direct {
            config.alpn_protocols = vec![b"postgresql".to_vec()];
        }

        // The verifier has the host, so this name is only for SNI. A host that is no valid DNS name
        // must not prevent encryption, and rustls sends no SNI for an IP address.
        let server_name = ServerName::try_from(host.to_owned())
            .unwrap_or_else(|_| ServerName::IpAddress(Ipv4Addr::UNSPECIFIED.into()));
        Ok(Self { connector: Arc::new(config).into(), server_name })
    }
}

impl TlsConnect<Socket> for TlsHandshake {
    type Stream = TlsSocket;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<TlsSocket>>;

    fn connect(self, socket: Socket) -> Self::Future {
        Box::pin(
            async move { self.connector.connect(self.server_name, socket).await.map(TlsSocket) },
        )
    }
}

impl tokio_postgres::tls::TlsStream for TlsSocket {
    fn channel_binding(&self) -> ChannelBinding {
        let certificate = self.0.get_ref().1.peer_certificates().and_then(|chain| chain.first());
        let hash = certificate.and_then(|certificate| server_end_point(certificate));
        hash.map_or_else(ChannelBinding::none, ChannelBinding::tls_server_end_point)
    }
}

/// Hashes a certificate with the hash function of its own signature (RFC 5929, section 4.1).
fn server_end_point(der: &[u8]) -> Option<Vec<u8>> {
    let signature = Certificate::from_der(der).ok()?.signature_algorithm().oid.to_string();
    // Each pair of object identifiers is RSA and ECDSA with that hash function.
    let algorithm = match signature.as_str() {
        "1.2.840.113549.1.1.11" | "1.2.840.10045.4.3.2" => &digest::SHA256,
        // SHA-1 is replaced with SHA-256.
        "1.2.840.113549.1.1.5" | "1.2.840.10045.4.1" => &digest::SHA256,
        "1.2.840.113549.1.1.12" | "1.2.840.10045.4.3.3" => &digest::SHA384,
        "1.2.840.113549.1.1.13" | "1.2.840.10045.4.3.4" => &digest::SHA512,
        _ => return None,
    };
    Some(digest::digest(algorithm, der).as_ref().to_vec())
}

impl AsyncRead for TlsSocket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(context, buffer)
    }
}

impl AsyncWrite for TlsSocket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(context)
    }
}
