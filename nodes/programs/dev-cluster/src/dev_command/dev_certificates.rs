//! The CA and certificates of a development cluster, stored in `DIR/tls` across restarts. Anyone
//! who can read that directory has full access to the cluster.

use std::path::{Path, PathBuf};

use mtls::{
    AccessRole, CertificateFiles, ClusterTls, HostName,
    certificate_authority::CertificateAuthority,
    dev_cert_registry::{DevCertRegistration, register},
};

/// The user name in the admin certificate that `cordboard dev` and `cordctl --dev` use.
const USER: &str = "dev";
/// The development cluster's name, which equals the default of the nodes' `--cluster` flag.
const CLUSTER: &str = "cordboard";
/// Validity in days. An expired certificate is reissued at the next start.
const VALIDITY_DAYS: u32 = 365;
/// The host names at which gRPC clients reach a development cluster's nodes.
const NODE_HOSTS: [&str; 2] = ["localhost", "127.0.0.1"];

/// The mTLS certificates of a development cluster. It holds none if mTLS is disabled with `--open`.
#[derive(Debug, Clone, Default)]
pub(crate) struct DevCertificates {
    folder: Option<PathBuf>,
    /// The admin credentials of this process.
    pub(crate) admin_tls: ClusterTls,
}

impl DevCertificates {
    /// Creates the CA and the admin certificate if they are missing.
    pub(crate) fn prepare(dir: &Path, open: bool) -> anyhow::Result<Self> {
        if open {
            return Ok(Self::default());
        }
        let folder = dir.join("tls");
        if !folder.join("ca.pem").exists() {
            CertificateAuthority::create(&folder, CLUSTER)?;
        }
        let own = ClusterTls::load(ensure_certificate(&folder, USER, AccessRole::Admin)?)?;
        Ok(Self { folder: Some(folder), admin_tls: own })
    }

    /// Registers this cluster's certificate directory for its `endpoints`, so that `cordctl
    /// --endpoint` finds the certificates automatically. If that fails, it prints a warning and
    /// returns `None`.
    pub(crate) fn publish_location(&self, endpoints: &[String]) -> Option<DevCertRegistration> {
        let published = register(endpoints, self.folder.as_deref()?);
        let hint = "use `cordctl --dev DIR` instead";
        published
            .inspect_err(|error| {
                eprintln!("`cordctl --endpoint` will not find the certificates ({error}); {hint}")
            })
            .ok()
    }

    /// Returns the certificate directory.
    pub(crate) fn folder(&self) -> Option<&Path> {
        self.folder.as_deref()
    }

    /// Returns the mTLS flags for a child process, issuing its certificate if necessary.
    pub(crate) fn arguments(&self, name: &str, role: AccessRole) -> anyhow::Result<Vec<String>> {
        let Some(folder) = &self.folder else { return Ok(Vec::new()) };
        let CertificateFiles { ca, certificate, key } = ensure_certificate(folder, name, role)?;
        let flags =
            [("--cluster-ca", ca), ("--cluster-certificate", certificate), ("--cluster-key", key)];
        Ok(flags
            .into_iter()
            .flat_map(|(flag, path)| [flag.to_owned(), path.display().to_string()])
            .collect())
    }

    /// Returns the mTLS flags for the demo phones, which use the admin certificate.
    pub(crate) fn admin_arguments(&self) -> anyhow::Result<Vec<String>> {
        self.arguments(USER, AccessRole::Admin)
    }
}

/// Returns the existing certificate files if they are valid and, for a node, cover `NODE_HOSTS`.
/// Otherwise it issues new ones.
fn ensure_certificate(
    folder: &Path,
    name: &str,
    role: AccessRole,
) -> anyhow::Result<CertificateFiles> {
    let files = CertificateFiles::in_folder(folder, name, role);
    let mut is_current = ClusterTls::load(files.clone()).is_ok();
    let authority = match CertificateAuthority::open(folder) {
        // The developer has installed certificates from another CA.
        Err(_) if is_current => return Ok(files),
        opened => opened?,
    };
    let mut hosts = authority.issued_hosts(name, role);
    if role == AccessRole::Node {
        for host in NODE_HOSTS {
            let host: HostName = host.parse()?;
            is_current &= hosts.contains(&host);
            hosts.push(host);
        }
    }
    if is_current {
        return Ok(files);
    }
    Ok(authority.issue_for_hosts(name, role, VALIDITY_DAYS, &hosts)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_certificate_without_localhost_is_reissued() {
        let dir = tempfile::tempdir().expect("a temporary directory is created");
        let ca = CertificateAuthority::create(dir.path(), CLUSTER).expect("the CA is created");
        ca.issue("n1", AccessRole::Node, 1).expect("the certificate is issued");
        ensure_certificate(dir.path(), "n1", AccessRole::Node).expect("it is reissued");
        let hosts = ca.issued_hosts("n1", AccessRole::Node);
        let hosts: Vec<String> = hosts.iter().map(ToString::to_string).collect();
        assert_eq!(hosts, ["localhost", "n1", "127.0.0.1"]);
    }

    #[test]
    fn valid_certificates_are_kept_and_invalid_ones_reissued() {
        let dir = tempfile::tempdir().expect("a temporary directory is created");
        let first = DevCertificates::prepare(dir.path(), false).expect("the resource is created");
        let arguments = first.arguments("n1", AccessRole::Node).expect("the resource is created");
        let read = |name: &str| {
            std::fs::read(dir.path().join("tls").join(name))
                .expect("the certificate file is readable")
        };
        let (ca, node) = (read("ca.pem"), read("n1.pem"));
        std::fs::write(dir.path().join("tls/user-dev.key"), "no key").expect("the write succeeds");
        let again = DevCertificates::prepare(dir.path(), false)
            .expect("the certificates are prepared again");
        assert_eq!(
            again.arguments("n1", AccessRole::Node).expect("the existing certificates are reused"),
            arguments
        );
        assert_eq!((read("ca.pem"), read("n1.pem")), (ca, node));
        assert_eq!(again.admin_tls.identity().map(|own| own.role), Some(AccessRole::Admin));
        let open =
            DevCertificates::prepare(dir.path(), true).expect("preparation succeeds without TLS");
        assert!(
            open.arguments("n1", AccessRole::Node)
                .expect("the arguments are built without TLS")
                .is_empty()
                && !open.admin_tls.is_enabled()
        );
    }
}
