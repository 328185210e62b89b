//! Loads the web server's TLS certificate and reloads it when it changes. An invalid new
//! certificate is logged, and the previous one stays in use.

use std::{
    io,
    path::PathBuf,
    sync::Arc,
    time::{Duration, SystemTime},
};

use anyhow::Context as _;
use arc_swap::ArcSwap;
use tokio::{net::TcpStream, time::sleep};
use tokio_rustls::{
    TlsAcceptor,
    rustls::{
        ServerConfig,
        pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _},
    },
    server::TlsStream,
};

use crate::cli_options::DeskConfig;

/// Interval at which the certificate files are checked for changes.
const RELOAD_INTERVAL: Duration = Duration::from_secs(5);

/// A TLS acceptor that reloads its certificate and key when their files change.
pub(crate) struct ReloadingTlsAcceptor {
    files: [PathBuf; 2],
    loaded: ArcSwap<LoadedCertificate>,
}

struct LoadedCertificate {
    config: Arc<ServerConfig>,
    expiry: Option<u64>,
}

impl ReloadingTlsAcceptor {
    /// Loads the certificate and starts watching its files. Returns `None` if no certificate is
    /// configured.
    pub(crate) fn load(config: &DeskConfig) -> anyhow::Result<Option<Arc<Self>>> {
        let Some((certificate, key)) = config.tls_certificate.clone().zip(config.tls_key.clone())
        else {
            return Ok(None);
        };
        let files = [certificate, key];
        let tls = Arc::new(Self { loaded: ArcSwap::from_pointee(load(&files)?), files });
        tokio::spawn(Arc::clone(&tls).watch());
        Ok(Some(tls))
    }

    /// Performs the server side of a TLS handshake.
    pub(crate) async fn accept(&self, stream: TcpStream) -> io::Result<TlsStream<TcpStream>> {
        let config = Arc::clone(&self.loaded.load().config);
        TlsAcceptor::from(config).accept(stream).await
    }

    /// Returns when the loaded certificate expires, in Unix seconds.
    pub(crate) fn expiry(&self) -> Option<u64> {
        self.loaded.load().expiry
    }

    async fn watch(self: Arc<Self>) {
        let mut last_modified = modification_times(&self.files);
        loop {
            sleep(RELOAD_INTERVAL).await;
            let modified = modification_times(&self.files);
            if modified == last_modified {
                continue;
            }
            last_modified = modified;
            match load(&self.files) {
                Ok(loaded) => {
                    self.loaded.store(Arc::new(loaded));
                    tracing::info!("reloaded the TLS certificate");
                }
                Err(error) => {
                    let error = format!("{error:#}");
                    tracing::error!(
                        error,
                        "cannot load the new TLS certificate; keeping the previous certificate"
                    );
                }
            }
        }
    }
}

fn modification_times(files: &[PathBuf; 2]) -> [Option<SystemTime>; 2] {
    files
        .each_ref()
        .map(|path| std::fs::metadata(path).and_then(|metadata| metadata.modified()).ok())
}

fn load([certificate, key]: &[PathBuf; 2]) -> anyhow::Result<LoadedCertificate> {
    let chain = CertificateDer::pem_file_iter(certificate)
        .and_then(Iterator::collect::<Result<Vec<_>, _>>)
        .with_context(|| format!("cannot read the TLS certificate {}", certificate.display()))?;
    let expiry = mtls::chain_expiry(&chain);
    let private_key = PrivateKeyDer::from_pem_file(key)
        .with_context(|| format!("cannot read the TLS private key {}", key.display()))?;
    let mut config = ServerConfig::builder_with_provider(Arc::new(mtls::crypto_provider()))
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(chain, private_key)
        .with_context(|| {
            format!(
                "cannot use the TLS certificate {} with the private key {}",
                certificate.display(),
                key.display()
            )
        })?;
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    Ok(LoadedCertificate { config: Arc::new(config), expiry })
}
