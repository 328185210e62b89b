//! Loads the trusted CA and this process's certificate from files, and reloads them when they
//! change. Invalid files are reported and never replace a working configuration.

use std::{
    fs::Metadata,
    path::{Path, PathBuf},
    sync::{Arc, atomic::AtomicU64},
    time::{Duration, SystemTime},
};

use arc_swap::ArcSwap;
use tokio::time::sleep;
use tokio_rustls::rustls::{
    self, ClientConfig, RootCertStore, ServerConfig,
    pki_types::{CertificateDer, PrivateKeyDer, UnixTime, pem::PemObject},
    server::{NoServerSessionStorage, WebPkiClientVerifier},
    version::TLS13,
};

use crate::{
    certificate_expiry::{bundle_expiry, chain_expiry},
    certificate_identity::{AccessRole, CertificateIdentity, CertificateIdentityError},
    certificate_verifiers::{ClusterClientVerifier, ClusterServerVerifier},
};

/// Interval between checks for changed certificate files.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The ALPN protocol ID of HTTP/2.
const HTTP_2: &[u8] = b"h2";

/// Paths of the PEM files for cluster mTLS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificateFiles {
    /// The trusted CA certificates.
    pub ca: PathBuf,
    /// This process's certificate, followed by any intermediates.
    pub certificate: PathBuf,
    /// The certificate's private key.
    pub key: PathBuf,
}

impl CertificateFiles {
    /// Returns the paths that `cordboard certs` uses: `ca.pem`, with `n1.pem` and `n1.key` for a
    /// process, or `user-anna.pem` and `user-anna.key` for a user.
    #[must_use]
    pub fn in_folder(folder: &Path, name: &str, role: AccessRole) -> Self {
        let stem = if role.is_user() { format!("user-{name}") } else { name.to_owned() };
        Self {
            ca: folder.join("ca.pem"),
            certificate: folder.join(format!("{stem}.pem")),
            key: folder.join(format!("{stem}.key")),
        }
    }
}

/// An error from loading the certificate files.
#[derive(Debug, thiserror::Error)]
pub enum CertificateLoadError {
    /// A file is missing or is not valid PEM.
    #[error("{what} {path}: {why}")]
    File {
        /// What the file should contain, such as a certificate or a private key. It appears in the
        /// error message.
        what: &'static str,
        /// The file's path.
        path: PathBuf,
        /// The underlying error.
        why: String,
    },
    /// The certificate lacks a valid `cordboard://` URI, which names the cluster and the
    /// certificate's owner.
    #[error("certificate {path}: {why}")]
    Name {
        /// The certificate's path.
        path: PathBuf,
        /// The problem with the identity.
        why: CertificateIdentityError,
    },
    /// The TLS library rejected the certificate, for example because its key does not match.
    #[error("certificate {path}: {why}")]
    Tls {
        /// The certificate's path.
        path: PathBuf,
        /// The TLS library's error.
        why: String,
    },
    /// The reloaded certificate has a different identity, which requires a restart.
    #[error(
        "certificate {path} is now for {now}, but this process runs as {before}; changing identity needs a restart"
    )]
    Changed {
        /// The certificate's path.
        path: PathBuf,
        /// The identity in the new certificate.
        now: Box<CertificateIdentity>,
        /// The identity that this process runs as.
        before: Box<CertificateIdentity>,
    },
}

/// This process's mTLS configuration: the trusted CA and its own certificate, or neither if mTLS is
/// off. It is cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct ClusterTls {
    inner: Option<Arc<LoadedTlsState>>,
}

#[derive(Debug)]
struct LoadedTlsState {
    files: CertificateFiles,
    identity: CertificateIdentity,
    loaded: ArcSwap<RustlsConfigs>,
    counters: Arc<GrpcListenerCounters>,
}

/// Counters of incoming gRPC connections, for metrics.
#[derive(Debug, Default)]
pub struct GrpcListenerCounters {
    /// Connections authenticated with a client certificate.
    pub authenticated: AtomicU64,
    /// Unauthenticated connections accepted.
    pub anonymous: AtomicU64,
    /// Connections rejected because of an untrusted certificate, a failed handshake or a limit.
    pub refused: AtomicU64,
    /// Connections rejected by the limit on unauthenticated connections.
    pub anonymous_limit: AtomicU64,
    /// The number of connections that were closed or delayed by a limit on concurrent TLS
    /// handshakes.
    pub handshakes_limit: AtomicU64,
}

/// The rustls configurations built from the certificate files.
#[derive(Debug)]
pub(crate) struct RustlsConfigs {
    pub(crate) server: Arc<ServerConfig>,
    pub(crate) client: Arc<ClientConfig>,
    certificate_expiry: Option<u64>,
    ca_expiry: Option<u64>,
}

impl ClusterTls {
    /// Returns a configuration without TLS, in which traffic is unencrypted and every client may
    /// call every method.
    #[must_use]
    pub fn off() -> Self {
        Self::default()
    }

    /// Loads the certificate files.
    ///
    /// # Errors
    /// Fails with the path and the reason if a file is unusable.
    pub fn load(files: CertificateFiles) -> Result<Self, CertificateLoadError> {
        let (own, loaded) = load(&files)?;
        let loaded = ArcSwap::from_pointee(loaded);
        Ok(Self {
            inner: Some(Arc::new(LoadedTlsState {
                files,
                identity: own,
                loaded,
                counters: Arc::default(),
            })),
        })
    }

    /// Loads the certificate files if they are given, and otherwise disables mTLS.
    ///
    /// # Errors
    /// See [`ClusterTls::load`].
    pub fn from_files(files: Option<CertificateFiles>) -> Result<Self, CertificateLoadError> {
        files.map_or_else(|| Ok(Self::off()), Self::load)
    }

    /// Returns whether mTLS is enabled.
    #[must_use]
    pub const fn is_enabled(&self) -> bool {
        self.inner.is_some()
    }

    /// Returns the identity in this process's certificate.
    #[must_use]
    pub fn identity(&self) -> Option<&CertificateIdentity> {
        self.inner.as_ref().map(|inner| &inner.identity)
    }

    /// Returns the connection counters, which stay at zero if mTLS is off.
    #[must_use]
    pub fn counters(&self) -> Arc<GrpcListenerCounters> {
        self.inner.as_ref().map(|inner| Arc::clone(&inner.counters)).unwrap_or_default()
    }

    /// Returns when the loaded certificate and the CA expire, in Unix seconds, each with its label
    /// for the metrics. The times are `None` if mTLS is off.
    #[must_use]
    pub fn expiry_times(&self) -> [(&'static str, Option<u64>); 2] {
        let loaded = self.loaded();
        [
            ("cluster", loaded.as_ref().and_then(|loaded| loaded.certificate_expiry)),
            ("cluster_ca", loaded.as_ref().and_then(|loaded| loaded.ca_expiry)),
        ]
    }

    pub(crate) fn loaded(&self) -> Option<Arc<RustlsConfigs>> {
        self.inner.as_ref().map(|inner| inner.loaded.load_full())
    }

    /// Reloads the certificate files immediately.
    ///
    /// # Errors
    /// Fails if they are unusable, in which case the previous configuration stays in effect.
    pub fn reload(&self) -> Result<(), CertificateLoadError> {
        let Some(inner) = &self.inner else { return Ok(()) };
        let (now, loaded) = load(&inner.files)?;
        if now != inner.identity {
            let (path, before) =
                (inner.files.certificate.clone(), Box::new(inner.identity.clone()));
            return Err(CertificateLoadError::Changed { path, now: Box::new(now), before });
        }
        inner.loaded.store(Arc::new(loaded));
        Ok(())
    }

    /// Polls the certificate files forever and reloads them when they change. Existing connections
    /// are not affected.
    pub async fn watch(self) {
        let Some(inner) = &self.inner else { return std::future::pending().await };
        let mut seen = file_stamps(&inner.files);
        loop {
            sleep(POLL_INTERVAL).await;
            let now = file_stamps(&inner.files);
            if now == seen {
                continue;
            }
            seen = now;
            match self.reload() {
                Ok(()) => {
                    tracing::info!(own = %inner.identity, "reloaded the cluster certificates")
                }
                Err(error) => {
                    tracing::error!(%error, "cannot reload the cluster certificates; keeping the previous ones")
                }
            }
        }
    }
}

/// The modification time and size of the CA, certificate and key files. They are compared to detect
/// that a file has changed.
type FileStamps = [Option<(SystemTime, u64)>; 3];

fn file_stamps(files: &CertificateFiles) -> FileStamps {
    let of = |metadata: Metadata| Some((metadata.modified().ok()?, metadata.len()));
    [&files.ca, &files.certificate, &files.key]
        .map(|path| std::fs::metadata(path).ok().and_then(of))
}

fn load(
    files: &CertificateFiles,
) -> Result<(CertificateIdentity, RustlsConfigs), CertificateLoadError> {
    let mut roots = RootCertStore::empty();
    let bundle = certificates("CA certificate", &files.ca)?;
    let ca_expiry = bundle_expiry(&bundle);
    for root in bundle {
        roots.add(root).map_err(|why| file_error("CA certificate", &files.ca, &why))?;
    }
    let roots = Arc::new(roots);
    let chain = certificates("certificate", &files.certificate)?;
    let certificate_expiry = chain_expiry(&chain);
    let key = || {
        PrivateKeyDer::from_pem_file(&files.key).map_err(|why| file_error("key", &files.key, &why))
    };
    let path = || files.certificate.clone();
    let own = CertificateIdentity::from_certificate(&chain[0])
        .map_err(|why| CertificateLoadError::Name { path: path(), why })?;
    let tls = |why: rustls::Error| CertificateLoadError::Tls { path: path(), why: why.to_string() };

    let provider = Arc::new(crate::crypto_provider());
    let verifier =
        WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider))
            .build()
            .map_err(|why| file_error("CA certificate", &files.ca, &why))?;
    // Verify this process's own certificate against the CA. Peers would reject an invalid one
    // anyway, but the error is clearer at load time.
    verifier.verify_client_cert(&chain[0], &chain[1..], UnixTime::now()).map_err(|why| {
        CertificateLoadError::Tls {
            path: path(),
            why: format!("verification against the CA in {} failed: {why}", files.ca.display()),
        }
    })?;
    let mut server = ServerConfig::builder_with_provider(Arc::clone(&provider))
        .with_protocol_versions(&[&TLS13])
        .map_err(tls)?
        .with_client_cert_verifier(Arc::new(ClusterClientVerifier {
            chain: verifier,
            cluster: own.cluster.clone(),
        }))
        .with_single_cert(chain.clone(), key()?)
        .map_err(tls)?;
    server.alpn_protocols = vec![HTTP_2.to_vec()];
    // Disable session resumption, so that every connection presents its certificate. Connections
    // are long-lived, so this is cheap.
    server.session_storage = Arc::new(NoServerSessionStorage {});
    server.send_tls13_tickets = 0;

    let servers = ClusterServerVerifier {
        roots,
        cluster: own.cluster.clone(),
        provider: Arc::clone(&provider),
    };
    let mut client = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&TLS13])
        .map_err(tls)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(servers))
        .with_client_auth_cert(chain, key()?)
        .map_err(tls)?;
    client.alpn_protocols = vec![HTTP_2.to_vec()];
    client.enable_sni = false;
    client.resumption = rustls::client::Resumption::disabled();
    let (server, client) = (Arc::new(server), Arc::new(client));
    Ok((own, RustlsConfigs { server, client, certificate_expiry, ca_expiry }))
}

fn certificates(
    what: &'static str,
    path: &Path,
) -> Result<Vec<CertificateDer<'static>>, CertificateLoadError> {
    let read = CertificateDer::pem_file_iter(path).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let chain = read.map_err(|why| file_error(what, path, &why))?;
    if chain.is_empty() {
        return Err(file_error(what, path, &"the file contains no PEM certificate"));
    }
    Ok(chain)
}

fn file_error(what: &'static str, path: &Path, why: &impl ToString) -> CertificateLoadError {
    CertificateLoadError::File { what, path: path.to_owned(), why: why.to_string() }
}
