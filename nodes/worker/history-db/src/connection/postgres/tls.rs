//! TLS for PostgreSQL, which verifies the server's certificate as libpq does.
//!
//! The chain is verified whenever root certificates are configured, and the host name only with
//! `sslmode=verify-full`. The files are read for each connection, so they can be renewed.

use std::{
    fmt::Display,
    io,
    path::Path,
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
        self, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme,
        client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
        crypto::WebPkiSupportedAlgorithms,
        pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime, pem::PemObject as _},
        server::ParsedCertificate,
    },
};
use x509_cert::{Certificate, der::Decode as _};

use super::Socket;
use crate::{
    Error,
    database_url::{PostgresUrl, SslMode},
};

/// The settings for one TLS handshake.
#[derive(Clone)]
pub(super) struct TlsHandshake {
    connector: TlsConnector,
    host: String,
}

pub(super) struct TlsSocket(tokio_rustls::client::TlsStream<Socket>);

#[derive(Debug)]
struct Verifier {
    /// If there are none, the connection is encrypted but the server is not authenticated.
    trusted: Vec<CertificateDer<'static>>,
    verifies_host: bool,
    algorithms: WebPkiSupportedAlgorithms,
}

/// Fails if a certificate or key that the URL needs cannot be read.
pub(crate) fn check_certificate_files(url: &PostgresUrl) -> Result<(), Error> {
    client_config(url).map(drop)
}

impl TlsHandshake {
    pub(super) fn new(url: &PostgresUrl, host: &str) -> Result<Self, Error> {
        Ok(Self { connector: Arc::new(client_config(url)?).into(), host: host.to_owned() })
    }
}

impl TlsConnect<Socket> for TlsHandshake {
    type Stream = TlsSocket;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<TlsSocket>>;

    fn connect(self, socket: Socket) -> Self::Future {
        Box::pin(async move {
            let name = ServerName::try_from(self.host)
                .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
            self.connector.connect(name, socket).await.map(TlsSocket)
        })
    }
}

fn client_config(url: &PostgresUrl) -> Result<ClientConfig, Error> {
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let verifier = Verifier {
        trusted: trusted_certificates(url)?,
        verifies_host: url.ssl_mode == SslMode::VerifyFull,
        algorithms: provider.signature_verification_algorithms,
    };
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|error| Error::Misconfigured(error.to_string()))?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    let (Some(certificate), Some(key)) = (&url.ssl_cert, &url.ssl_key) else {
        return Ok(builder.with_no_client_auth());
    };
    let chain = read_certificates(Path::new(certificate))?;
    let key_path = Path::new(key);
    let key = PrivateKeyDer::from_pem_file(key_path).map_err(|e| unreadable(key_path, &e))?;
    builder.with_client_auth_cert(chain, key).map_err(|error| unreadable(key_path, &error))
}

fn trusted_certificates(url: &PostgresUrl) -> Result<Vec<CertificateDer<'static>>, Error> {
    let default_file = std::env::home_dir().map(|home| home.join(".postgresql/root.crt"));
    let trusted = match (url.ssl_root_cert.as_deref(), default_file) {
        _ if url.ssl_mode == SslMode::Disable => Vec::new(),
        (Some("system"), _) => rustls_native_certs::load_native_certs().certs,
        (Some(file), _) => read_certificates(Path::new(file))?,
        (None, Some(file)) if file.exists() => read_certificates(&file)?,
        (None, _) => Vec::new(),
    };
    if trusted.is_empty() && url.ssl_mode >= SslMode::VerifyCa {
        return Err(Error::Misconfigured(
            "there is no CA certificate to verify the server with; add sslrootcert=FILE to the URL, \
             or sslrootcert=system for the operating system's CAs"
                .into(),
        ));
    }
    Ok(trusted)
}

fn read_certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, Error> {
    let certificates = CertificateDer::pem_file_iter(path)
        .and_then(|certificates| certificates.collect::<Result<Vec<_>, _>>())
        .map_err(|error| unreadable(path, &error))?;
    if certificates.is_empty() {
        return Err(unreadable(path, &"it contains no PEM certificate"));
    }
    Ok(certificates)
}

fn unreadable(path: &Path, cause: &dyn Display) -> Error {
    Error::Misconfigured(format!("reading {} failed: {cause}", path.display()))
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let certificate = ParsedCertificate::try_from(end_entity)?;
        // A self-signed certificate is often its own root, which rustls would reject as a CA.
        let is_pinned = self.trusted.iter().any(|trusted| trusted[..] == end_entity[..]);
        if !self.trusted.is_empty() && !is_pinned {
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(self.trusted.iter().cloned());
            rustls::client::verify_server_cert_signed_by_trust_anchor(
                &certificate,
                &roots,
                intermediates,
                now,
                self.algorithms.all,
            )?;
        }
        if self.verifies_host {
            rustls::client::verify_server_name(&certificate, host)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        rustls::crypto::verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        rustls::crypto::verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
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
