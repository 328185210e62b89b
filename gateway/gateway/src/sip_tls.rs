//! Loads the certificate and trusted CAs for SIP over TLS, and reloads them when their files
//! change.

use std::{fs::Metadata, io, path::PathBuf, sync::Arc, time::Duration};

use anyhow::Context as _;
use arc_swap::ArcSwap;
use tokio::{net::TcpStream, time::sleep};
use tokio_rustls::{
    TlsAcceptor, TlsConnector,
    client::TlsStream as Outgoing,
    rustls::{
        ClientConfig, RootCertStore, ServerConfig,
        crypto::CryptoProvider,
        pki_types::{CertificateDer, PrivateKeyDer, ServerName, pem::PemObject},
        server::WebPkiClientVerifier,
    },
    server::TlsStream as Incoming,
};

use crate::{observability::metrics::GatewayMetrics, startup_config::GatewayConfig};

/// The current TLS configuration. It is cheap to clone.
#[derive(Clone)]
pub(crate) struct SipTls {
    inner: Arc<SipTlsState>,
}

struct SipTlsState {
    files: TlsFilePaths,
    loaded: ArcSwap<LoadedTlsConfigs>,
}

/// The configured paths of the certificate, key and CA files.
struct TlsFilePaths {
    certificate: PathBuf,
    key: PathBuf,
    client_ca: Option<PathBuf>,
    roots: Option<PathBuf>,
}

/// The rustls server and client configurations that were built from the certificate, key and CA
/// files.
struct LoadedTlsConfigs {
    /// Server configuration for phones and trunks, which may require a client certificate.
    phones: Arc<ServerConfig>,
    /// Server configuration for browsers, which have no client certificate.
    browsers: Arc<ServerConfig>,
    outbound: Arc<ClientConfig>,
    expiry: Option<u64>,
}

/// The modification time and size of each certificate, key and CA file, for detecting changes.
type TlsFileVersions = Vec<Option<(std::time::SystemTime, u64)>>;

impl SipTls {
    /// Reads the TLS files. Returns `None` if no certificate is configured, which disables inbound
    /// and outbound TLS.
    pub(crate) fn load(config: &GatewayConfig) -> anyhow::Result<Option<Self>> {
        let Some((certificate, key)) = config.tls_certificate.clone().zip(config.tls_key.clone())
        else {
            return Ok(None);
        };
        let (client_ca, roots) = (config.tls_client_ca.clone(), config.tls_roots.clone());
        let files = TlsFilePaths { certificate, key, client_ca, roots };
        let loaded = ArcSwap::from_pointee(load(&files)?);
        Ok(Some(Self { inner: Arc::new(SipTlsState { files, loaded }) }))
    }

    /// Polls the certificate, key and CA files for ever and reloads them when they change. Invalid
    /// files are logged once, and the previous TLS configuration stays in use.
    pub(crate) async fn watch(self, poll_ms: u64, metrics: Arc<GatewayMetrics>) {
        let mut seen = file_versions(&self.inner.files);
        loop {
            sleep(Duration::from_millis(poll_ms)).await;
            let versions = file_versions(&self.inner.files);
            if versions == seen {
                continue;
            }
            seen = versions;
            match load(&self.inner.files) {
                Ok(loaded) => {
                    self.inner.loaded.store(Arc::new(loaded));
                    metrics.certificate_reloads.inc();
                    tracing::info!("reloaded the SIP TLS certificate");
                }
                Err(error) => {
                    metrics.certificate_failures.inc();
                    let error = format!("{error:#}");
                    tracing::error!(
                        error,
                        "cannot reload the SIP TLS certificate; keeping the previous one"
                    );
                }
            }
        }
    }

    /// Performs the server side of a TLS handshake.
    pub(crate) async fn accept(
        &self,
        stream: TcpStream,
        browsers: bool,
    ) -> io::Result<Incoming<TcpStream>> {
        let loaded = self.inner.loaded.load();
        let config = if browsers { &loaded.browsers } else { &loaded.phones };
        TlsAcceptor::from(Arc::clone(config)).accept(stream).await
    }

    /// Performs the client side of a TLS handshake. The peer's certificate must match `name`, which
    /// is a host name or an IP address.
    pub(crate) async fn connect(
        &self,
        stream: TcpStream,
        name: &str,
    ) -> io::Result<Outgoing<TcpStream>> {
        let name = ServerName::try_from(name.to_owned()).map_err(io::Error::other)?;
        let config = Arc::clone(&self.inner.loaded.load().outbound);
        TlsConnector::from(config).connect(name, stream).await
    }

    /// Returns when the loaded certificate expires, in Unix seconds.
    pub(crate) fn expiry(&self) -> Option<u64> {
        self.inner.loaded.load().expiry
    }

    /// Returns true if SIP TLS clients must present a certificate.
    pub(crate) fn requires_client_certificate(&self) -> bool {
        self.inner.files.client_ca.is_some()
    }
}

/// Returns the cryptography of SIP over TLS.
pub(crate) fn crypto_provider() -> Arc<CryptoProvider> {
    Arc::new(mtls::crypto_provider())
}

fn file_versions(files: &TlsFilePaths) -> TlsFileVersions {
    let versions = |metadata: Metadata| Some((metadata.modified().ok()?, metadata.len()));
    let paths = [
        Some(&files.certificate),
        Some(&files.key),
        files.client_ca.as_ref(),
        files.roots.as_ref(),
    ];
    paths
        .into_iter()
        .flatten()
        .map(|path| std::fs::metadata(path).ok().and_then(versions))
        .collect()
}

fn load(files: &TlsFilePaths) -> anyhow::Result<LoadedTlsConfigs> {
    let chain = read_certificates(&files.certificate)?;
    let expiry = mtls::chain_expiry(&chain);
    let key = || {
        PrivateKeyDer::from_pem_file(&files.key)
            .with_context(|| format!("cannot read the TLS key {}", files.key.display()))
    };
    let server = || {
        anyhow::Ok(
            ServerConfig::builder_with_provider(crypto_provider())
                .with_safe_default_protocol_versions()?,
        )
    };
    let browsers = server()?.with_no_client_auth().with_single_cert(chain.clone(), key()?)?;
    let phones = match &files.client_ca {
        None => browsers.clone(),
        Some(path) => {
            let verifier = WebPkiClientVerifier::builder_with_provider(
                Arc::new(read_root_store(path)?),
                crypto_provider(),
            )
            .build()?;
            server()?.with_client_cert_verifier(verifier).with_single_cert(chain.clone(), key()?)?
        }
    };
    let roots = match &files.roots {
        Some(path) => read_root_store(path)?,
        None => system_roots(),
    };
    let outbound = ClientConfig::builder_with_provider(crypto_provider())
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_client_auth_cert(chain, key()?)?;
    Ok(LoadedTlsConfigs {
        phones: Arc::new(phones),
        browsers: Arc::new(browsers),
        outbound: Arc::new(outbound),
        expiry,
    })
}

/// Builds a client configuration that trusts the CAs in `roots`, or the system's, and sends no
/// client certificate.
pub(crate) fn anonymous_client_config(roots: Option<&PathBuf>) -> anyhow::Result<ClientConfig> {
    let roots = roots.map_or_else(|| Ok(system_roots()), read_root_store)?;
    let config = ClientConfig::builder_with_provider(crypto_provider())
        .with_safe_default_protocol_versions()?;
    Ok(config.with_root_certificates(roots).with_no_client_auth())
}

fn read_certificates(path: &PathBuf) -> anyhow::Result<Vec<CertificateDer<'static>>> {
    let read = CertificateDer::pem_file_iter(path).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let chain = read.with_context(|| format!("cannot read the certificate {}", path.display()))?;
    anyhow::ensure!(!chain.is_empty(), "{} contains no PEM certificate", path.display());
    Ok(chain)
}

fn read_root_store(path: &PathBuf) -> anyhow::Result<RootCertStore> {
    let mut roots = RootCertStore::empty();
    for certificate in read_certificates(path)? {
        roots
            .add(certificate)
            .with_context(|| format!("invalid CA certificate in {}", path.display()))?;
    }
    Ok(roots)
}

/// Loads the system's CA certificates. If there are none, outbound TLS connections fail.
fn system_roots() -> RootCertStore {
    let mut roots = RootCertStore::empty();
    let found = rustls_native_certs::load_native_certs();
    let (added, _) = roots.add_parsable_certificates(found.certs);
    if added == 0 {
        tracing::warn!(
            "no system CA certificates found, so outbound TLS will fail; install them or set --tls-roots"
        );
    }
    roots
}
